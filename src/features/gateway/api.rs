//! The daemon's report on its web gateway (W2).

use std::net::SocketAddr;

use djdns_base::id::Id;
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

pub(crate) mod public;

/// Where the web gateway listens.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GatewayReport {
    /// The address at which `NAME.localhost` is served. `None` if it is off.
    pub address: Option<SocketAddr>,
}

/// A site or a service of a stored page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WebLink {
    pub name: Name,
    /// The id of the page that has the name.
    pub page: Id,
    pub(crate) is_service: bool,
    /// The address at the gateway's own port. `None` if the gateway is off.
    pub(crate) url: Option<String>,
}
