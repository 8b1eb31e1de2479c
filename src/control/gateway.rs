//! What the daemon reports about its web gateway (W2).

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

/// The answer to [`Request::Gateway`](super::request::Request::Gateway).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GatewayReport {
    /// The address at which `NAME.localhost` is served. `None` if it is off.
    pub(crate) address: Option<SocketAddr>,
}
