//! Failures to reach other nodes.

use djdns_base::key::PublicKey;
use djdns_beacon::Short;

use crate::{failure::Failure, peers::DhtStatus};

/// Why another node or its data is not reached.
#[derive(Clone, Debug)]
pub enum PeerError {
    /// The node has no known address.
    NoAddress { node: Option<PublicKey> },
    /// The DHT has an address at which the node does not respond.
    Silent { node: Short, address: String },
    /// A short beacon needs discovery. `dht` is the state of the DHT, unless that is off too.
    DiscoveryOff { node: Short, dht: Option<DhtStatus> },
    /// Discovery found no node with this beacon.
    NotFound { node: Short },
    /// No connected peer has a file.
    NoPeerHasContent { connected: usize },
}

impl From<PeerError> for Failure {
    fn from(error: PeerError) -> Failure {
        Failure::unreachable(error)
    }
}
