//! How the packets of a connection travel, as the port in the address of its peer shows.

use std::net::SocketAddr;

/// The port in the address of a peer whose packets travel in a stream (N17). No service has it.
pub const STREAM_PORT: u16 = 4;

/// How the packets of a connection travel. A connection replaces a connection of an earlier way.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ConnectionPath {
    Relay,
    Stream,
    /// Only such a peer can be called at its address, and sees the address of this node.
    Udp,
}

impl ConnectionPath {
    pub fn from_address(peer: SocketAddr) -> ConnectionPath {
        match peer.port() {
            0 => ConnectionPath::Relay,
            STREAM_PORT => ConnectionPath::Stream,
            _ => ConnectionPath::Udp,
        }
    }
}

/// Whether the address of a peer is that of its relay, which the port 0 marks (N11). No node can be called there.
pub fn is_relayed(address: SocketAddr) -> bool {
    ConnectionPath::from_address(address) == ConnectionPath::Relay
}
