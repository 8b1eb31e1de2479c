//! Requests about the gateway's ports 80 and 443, and the daemon's report on them (W3).

use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};

/// A request about https. The response is an [`HttpsReport`].
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum HttpsRequest {
    Report,
    /// Reads the files of `djdns system https` again, and requests the ports if they are missing.
    Reload,
}

/// The daemon's listeners on the gateway's address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HttpsReport {
    /// The address on whose ports 80 and 443 the daemon listens.
    pub address: Option<Ipv4Addr>,
    /// The top-level labels whose web names open there.
    pub labels: Vec<String>,
    /// Problems and their remedies, as sentences.
    pub problems: Vec<String>,
}
