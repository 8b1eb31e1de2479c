//! Reports of `djdns name`: names that this machine keeps current (U1).

use std::net::IpAddr;

use djdns_base::{id::Id, key::RawKey};
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Which addresses of this machine a name follows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Scope {
    /// The addresses at which the internet sees this machine.
    Public,
    /// The addresses of this machine in its local network.
    Lan,
}

/// Where a followed name takes its addresses from.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum AddressSource {
    Public,
    Lan,
    /// The network interface with this name, which may be absent for a while.
    Interface(String),
}

impl AddressSource {
    /// The addresses of an interface count as local.
    pub fn scope(&self) -> Scope {
        if *self == AddressSource::Public { Scope::Public } else { Scope::Lan }
    }

    pub fn interface(&self) -> Option<&str> {
        match self {
            AddressSource::Interface(name) => Some(name),
            AddressSource::Public | AddressSource::Lan => None,
        }
    }
}

impl From<Scope> for AddressSource {
    fn from(scope: Scope) -> AddressSource {
        match scope {
            Scope::Public => AddressSource::Public,
            Scope::Lan => AddressSource::Lan,
        }
    }
}

/// The page that answers for a name, unless a local name wins.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AnsweringPage {
    pub page: Name,
    /// False if the page says that the name does not exist.
    pub has_name: bool,
}

/// A name whose page has a name key on this machine.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ClaimReport {
    pub name: Name,
    pub page: Id,
    pub key: RawKey,
    pub state: ClaimState,
    /// The page directly above the name, if it is on this machine.
    pub parent: Option<Id>,
    /// The open proposal that would link the page.
    pub proposal: Option<Id>,
    pub followed: Vec<FollowedName>,
    /// The followed names that take the addresses of one interface, with its name.
    pub interfaces: Vec<(Name, String)>,
    /// Why this machine cannot change the page.
    pub trouble: Option<String>,
}

/// Whether a claimed name resolves to its page.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ClaimState {
    /// The page above links the page.
    Granted,
    /// This machine trusts the page for its name.
    Trusted,
    /// A proposal or a petition for the link is open.
    Waiting,
    /// The link was refused, removed, or never proposed.
    NotGranted,
}

/// A name that follows this machine's addresses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowedName {
    /// The name.
    pub name: Name,
    /// Which addresses it follows. Those of one interface count as [`Scope::Lan`].
    pub scope: Scope,
    /// The addresses in its records.
    pub addresses: Vec<IpAddr>,
    /// Why the records may be out of date.
    pub trouble: Option<String>,
}
