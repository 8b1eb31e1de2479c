//! Failures to reach other nodes.

use std::net::SocketAddr;

use crate::{beacon::Short, control::request::Failure, key::PublicKey, page::name::Name};

/// Why another node or its data is not reached.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum PeerError {
    /// The node has no known address.
    NoAddress { node: Option<PublicKey> },
    /// The DHT has an address at which the node does not respond.
    Silent { node: Short, address: String },
    /// A short beacon needs discovery. `dht` is the state of the DHT, unless that is off too.
    DiscoveryOff { node: Short, dht: Option<String> },
    /// Discovery found no node with this beacon.
    NotFound { node: Short },
    /// A machine with only IPv6 has no peer.
    NoIpv4,
    /// No connected peer has a file.
    NoPeerHasContent { connected: usize },
    /// No connected peer has a page.
    NoPeerHasPage { connected: u64, is_in_dht: bool },
    /// A trusted page cannot be fetched now.
    FetchDelayed { name: Name, cause: String },
    /// Another node has this node's key.
    OwnKeyDuplicated { address: Option<SocketAddr> },
    /// Two other nodes have one key.
    KeyDuplicated { key: PublicKey, one: SocketAddr, other: SocketAddr },
}

impl From<PeerError> for Failure {
    fn from(error: PeerError) -> Failure {
        Failure::unreachable(error)
    }
}
