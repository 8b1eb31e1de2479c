//! Problems with connections to other nodes.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use djdns_base::key::PublicKey;
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

/// Why other nodes are not found or not reached.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum PeerProblem {
    /// Another node has this node's key.
    OwnKeyUsedTwice { at: Option<SocketAddr> },
    /// Two other nodes have one key.
    KeyUsedTwice { key: PublicKey, at: [SocketAddr; 2] },
    /// The router gives this node another public port for each peer, so connections often need a relay. The node listens on `port`.
    SymmetricRouter { ip: Ipv4Addr, seen_ports: Vec<u16>, port: u16 },
    /// A node was found in the DHT, and does not respond although this node can be reached.
    NodeOff { ip: Ipv4Addr },
    /// A node was found in the DHT, and neither node reaches the other. This node listens on `port`.
    NodeUnreached { ip: Ipv4Addr, is_own_router_symmetric: bool, port: u16 },
    /// This machine has only IPv6, and has found no peer.
    NoIpv4,
    /// A way to find nodes on the local network does not work.
    DiscoveryFailed { cause: String },
    /// The host name of the setting `public-address` has no usable address.
    PublicAddressUnresolved { name: Name },
    /// This machine's system refuses to send to another node. `is_on_link` means that the node is on the local network.
    SendsRefused { to: IpAddr, is_on_link: bool, cause: String },
    /// The way to another node drops packets of the size that QUIC needs.
    PacketsTooLarge { to: IpAddr },
    /// This machine's system refuses the broadcasts that find nodes on the local network.
    BroadcastsRefused { cause: String },
    /// Neither the DHT nor any peer responds. `web_failure` has a web address that has failed too, with the cause.
    CutOff { has_resolver: bool, web_failure: Option<String> },
    /// The address of the setting `web-listen` cannot be bound.
    WebListenerUnbound { address: SocketAddr, cause: String },
    /// No UDP leaves this network, and no machine of a page responds outside it. `web_failure` is as in `CutOffNetworks`.
    PageCutOff { page: Name, web_failure: Option<String> },
    /// The addresses of this host in a page differ from its settings.
    HostAddressOutdated { page: Name },
}
