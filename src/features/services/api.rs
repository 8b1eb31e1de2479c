//! Reports about shared services, and the messages of a pipe (W4).

use std::net::SocketAddr;

use djdns_api::{
    features::services::{share::Share, url::UrlHost, visit::ServiceFault},
    trace::ServiceMachine,
};
use djdns_base::{id::Id, key::RawKey};
use djdns_os::{interfaces, tcp_owner, tcp_owner::ListenerId};
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use super::visit::Visit;

/// Why a request about services fails.
#[derive(Debug)]
pub(crate) enum ShareError {
    NoNodeKey,
    /// The root, or a wildcard.
    UnusableName(Name),
    PageMissing(Name),
    NoPage(Name),
    /// No stored page links the page of this name.
    NoClub(Name),
    Demonstration {
        name: Name,
        page: Name,
    },
    /// An allowed origin is a wildcard, or belongs to another page than the share.
    ForeignOrigin {
        origin: Name,
        page: Name,
    },
    TooManyOrigins,
    TooManyGateways,
    InvalidGateway,
    PortZero,
    OwnPort(u16),
    PortAndUrl,
    InvalidHost,
    InvalidPin,
    /// The URL leads to where no share may lead.
    Fault(Box<Share>, ServiceFault),
    /// The server of an https URL does not show its certificate.
    NothingToPin(Box<Share>, ServiceFault),
    /// Another page has the name than a moment ago.
    Moved(Name),
    IsSite(Name),
    TooMany,
    NotShared(Name),
    NoSuchName(Name),
    NotAService(Name),
}

/// Fails if a djdns process has the port. Both the daemon and the command check this, since a daemon without privileges
/// cannot see the sockets of another user's console.
pub(crate) fn reject_djdns_port(share: &Share) -> Result<(), ShareError> {
    if local_listeners(share).any(ListenerId::is_of_this_program) {
        return Err(ShareError::OwnPort(share.url().port));
    }
    Ok(())
}

/// The sockets of this machine to which a share leads, in the order in which they are tried. May block.
pub(crate) fn local_listeners(share: &Share) -> impl Iterator<Item = ListenerId> {
    let url = share.url();
    let addresses = match url.host {
        UrlHost::Address(address) if interfaces::is_local(address) => {
            vec![SocketAddr::new(address, url.port)]
        }
        host if host.is_localhost() => tcp_owner::loopback(url.port).to_vec(),
        _ => Vec::new(),
    };
    addresses.into_iter().filter_map(|address| tcp_owner::listener(address).ok()?)
}

/// A share, and whether visitors can use it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ShareReport {
    pub(crate) share: Share,
    /// `None` if the page is not stored here.
    pub(crate) page_name: Option<Name>,
    /// The key of this node.
    pub node: RawKey,
    /// Whether the name leads to this node, by a ratified SERVICE record of the share's page.
    pub is_named: bool,
    /// Whether a program listens on the port. For a URL: whether no connection is known to have failed.
    pub(crate) is_listening: bool,
    /// The result of a trial. `None` for requests without a trial, and for a share that is never tried.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) visit: Option<Visit>,
}

/// A service that a page names.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NamedService {
    pub(crate) name: Name,
    pub(crate) page: Id,
    pub(crate) machine: ServiceMachine,
}
