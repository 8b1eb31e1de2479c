//! The peers of a node, and how other nodes find and reach it.

use std::net::{SocketAddr, SocketAddrV4};

use djdns_base::{key::PublicKey, util::serde_text};
use serde::{Deserialize, Serialize};

use super::{
    problem::Problem,
    report::peers::{Liar, Peer},
};

/// The connected peers, and the peers that are banned.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PeerList {
    /// The key of this node, and the short form of its beacon (D1).
    pub node: PublicKey,
    pub beacon: Option<String>,
    pub network: NetworkStatus,
    pub peers: Vec<Peer>,
    /// The number of known peers that are not connected.
    pub known: usize,
    pub liars: Vec<Liar>,
    /// The problems that concern no single page.
    pub problems: Vec<Problem>,
}

/// The part of a node's status about peers.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PeerSummary {
    pub network: NetworkStatus,
    pub connected: usize,
    /// Pages that a connected peer follows, and how many of these pages are in sync with all such peers.
    pub pages: usize,
    pub pages_in_step: usize,
}

/// How other nodes find and reach this node.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct NetworkStatus {
    #[serde(with = "serde_text::addresses")]
    pub listening: Vec<SocketAddr>,
    /// Whether nodes on this network find each other.
    pub is_on_lan: bool,
    /// `None` if nothing was requested from the router, or nothing is needed.
    pub router: Option<RouterPorts>,
    /// `None` if the DHT is off.
    pub dht: Option<DhtStatus>,
    pub reachability: Reachability,
}

/// The ports that the router has opened (D7).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RouterPorts {
    pub ipv4: PortMapping,
    /// The address for which its IPv6 firewall is open.
    pub pinhole: Option<SocketAddr>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum PortMapping {
    Asking,
    At(SocketAddr),
    Failed { cause: String },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DhtStatus {
    pub state: DhtState,
    /// The UDP port at which this node answers queries.
    pub serves_at: Option<u16>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum DhtState {
    /// The user has not permitted it yet.
    Idle,
    Joining,
    /// With the names of the pages that are announced, and that are looked for.
    Joined {
        nodes: usize,
        announced: Vec<String>,
        sought: Vec<String>,
    },
    /// No node responds.
    Silent,
    /// The names of the bootstrap nodes do not resolve.
    NoBootstrap,
    Unbound {
        address: SocketAddrV4,
        cause: String,
    },
}

/// Whether other nodes can connect to this node (D9).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reachability {
    /// The public address.
    pub address: Option<SocketAddr>,
    /// `None` before a peer has tested it.
    pub is_reachable: Option<bool>,
    pub router_kind: RouterKind,
    /// The port on which this node listens.
    pub port: u16,
}

/// The kind of router between this node and the internet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum RouterKind {
    /// The machine has the public address itself, or the user has configured it.
    Open,
    /// A router that has granted a port mapping.
    Mapped,
    #[default]
    Router,
    SymmetricRouter,
}

impl NetworkStatus {
    pub fn is_in_dht(&self) -> bool {
        matches!(self.dht, Some(DhtStatus { state: DhtState::Joined { .. }, .. }))
    }
}

impl Reachability {
    /// Whether the node was reached, or nothing is known to be in the way.
    pub fn is_likely_reachable(&self) -> bool {
        let is_open = self.address.is_some()
            && matches!(self.router_kind, RouterKind::Open | RouterKind::Mapped);
        self.is_reachable.unwrap_or(is_open)
    }
}
