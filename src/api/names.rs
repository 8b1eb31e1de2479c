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
    /// Which addresses it follows.
    pub scope: Scope,
    /// The addresses in its records.
    pub addresses: Vec<IpAddr>,
    /// Why the records may be out of date.
    pub trouble: Option<String>,
}
