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
    ///
    /// Remedy: Stop one of the nodes, and give it a new key as the message says.
    OwnKeyUsedTwice { at: Option<SocketAddr> },
    /// Two other nodes have one key.
    ///
    /// Remedy: Have one of the nodes stopped, and given a new key as the message says.
    KeyUsedTwice { key: PublicKey, at: [SocketAddr; 2] },
    /// The router gives this node another public port for each peer, so connections often need a relay. The node listens on `port`.
    ///
    /// Remedy: Turn on UPnP in the router, forward the UDP port to this machine, or use IPv6.
    SymmetricRouter { ip: Ipv4Addr, seen_ports: Vec<u16>, port: u16 },
    /// A node was found in the DHT, and does not respond although this node can be reached.
    ///
    /// Remedy: Ask whether that machine is on.
    NodeOff { ip: Ipv4Addr },
    /// A node was found in the DHT, and neither node reaches the other. This node listens on `port`.
    ///
    /// Remedy: If that machine is on, forward the UDP port to this machine in your router.
    NodeUnreached { ip: Ipv4Addr, is_own_router_symmetric: bool, port: u16 },
    /// This machine has only IPv6, and has found no peer.
    ///
    /// Remedy: Run `djdns connect ADDRESS` with a node that has IPv6.
    NoIpv4,
    /// A way to find nodes on the local network does not work.
    ///
    /// Remedy: Follow the message, which has the error.
    DiscoveryFailed { cause: String },
    /// The host name of the setting `public-address` has no usable address.
    ///
    /// Remedy: Check the name and its DNS records.
    PublicAddressUnresolved { name: Name },
    /// This machine's system refuses to send to another node. `is_on_link` means that the node is on the local network.
    ///
    /// Remedy: Allow djdns to send UDP in the firewall or VPN. On macOS, also allow it the local network.
    SendsRefused { to: IpAddr, is_on_link: bool, cause: String },
    /// The way to another node drops packets of the size that QUIC needs.
    ///
    /// Remedy: Raise the MTU of the VPN or the router to at least 1280, or sync over https with `djdns connect https://DOMAIN`.
    PacketsTooLarge { to: IpAddr },
    /// This machine's system refuses the broadcasts that find nodes on the local network.
    ///
    /// Remedy: Allow them in the firewall, or set `peers.lan` to `false`.
    BroadcastsRefused { cause: String },
    /// Neither the DHT nor any peer responds. `web_failure` has a web address that has failed too, with the cause.
    ///
    /// Remedy: Sync over https with `djdns connect https://DOMAIN`. If the network has a proxy, set `peers.proxy`.
    CutOff { has_resolver: bool, web_failure: Option<String> },
    /// The address of the setting `web-listen` cannot be bound.
    ///
    /// Remedy: Choose another address in `peers.web-listen`.
    WebListenerUnbound { address: SocketAddr, cause: String },
    /// No UDP leaves this network, and no machine of a page responds outside it. `web_failure` is as in `CutOffNetworks`.
    ///
    /// Remedy: Sync over https with `djdns connect https://DOMAIN`. If the network has a proxy, set `peers.proxy`.
    PageCutOff { page: Name, web_failure: Option<String> },
    /// The addresses of this host in a page differ from its settings.
    ///
    /// Remedy: Run `djdns host PAGE`, which writes the addresses into the page.
    HostAddressOutdated { page: Name },
}
