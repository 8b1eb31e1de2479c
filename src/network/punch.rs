//! Reachability probes, and hole punching with a low TTL so that the packet does not reach the peer's router (D8, D9).
//!
//! A Linux router without an input filter remembers a packet that nothing inside asked for. When its own machine then
//! calls that sender, the router finds the port taken and chooses another, and the two nodes cannot meet.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, UdpSocket},
    time::Duration,
};

use djdns_os::udp;
use tokio::time::timeout;

use super::Network;
use crate::limits::{HOP_TIMEOUT, PRIVATE_HOPS_MAX, PROBE_TIMEOUT, PROBE_TRIES};

/// Servers ignore shorter packets of an unknown version (RFC 9000 section 5.2.2).
const PROBE_BYTES: usize = 1200;
/// A long header with a version that is reserved to force version negotiation (RFC 9000 section 15).
const PROBE_HEADER: [u8; 5] = [0xc0, 0x1a, 0x2a, 0x3a, 0x4a];

impl Network {
    /// Whether a QUIC server answers at an address although it has sent nothing to the source. The probe leaves from a
    /// new port, and asks for version negotiation, for which the server keeps no state.
    pub async fn probe_reachability(&self, address: SocketAddr, nonce: [u8; 8]) -> bool {
        let Ok(socket) =
            self.new_connected_socket(address).and_then(tokio::net::UdpSocket::from_std)
        else {
            return false;
        };
        let mut probe = [&PROBE_HEADER[..], &[8], &nonce, &[0]].concat();
        probe.resize(PROBE_BYTES, 0);
        // Version 0, and the two connection ids swapped.
        let expected = [&[0, 0, 0, 0, 0, 8][..], &nonce].concat();
        let mut response = [0; 64];
        for _ in 0..PROBE_TRIES {
            if socket.send(&probe).await.is_err() {
                return false;
            }
            let received = udp::next_response(&socket, &mut response);
            if let Ok(received) = timeout(PROBE_TIMEOUT, received).await {
                return received.is_ok() && response[1..].starts_with(&expected);
            }
        }
        false
    }

    /// Opens this node's routers for packets from an address. `ttl` is that of [`Network::hops_to_internet`].
    pub fn punch_hole(&self, address: SocketAddrV4, ttl: u8) {
        let sent =
            self.0.socket_for(address.into()).map(|own| own.shared.send_with_ttl(address, ttl));
        if let Some(Err(error)) = sent {
            tracing::debug!(%address, %error, "cannot send a hole-punching packet");
        }
    }

    /// Lets a call from an IPv6 address pass this network's firewall, by sending one octet.
    pub fn keep_firewall_open(&self, address: SocketAddr) {
        if let Some(own) = self.0.socket_for(address).filter(|_| address.is_ipv6()) {
            own.shared.confirm_refusal(address);
        }
    }

    /// Sends a KRPC query from the socket for peers, and returns the response.
    pub async fn query_dht_node(
        &self,
        node: SocketAddrV4,
        query: &[u8],
        time_limit: Duration,
    ) -> Option<Vec<u8>> {
        self.0.socket_for(node.into())?.shared.send_krpc_query(node, query, time_limit).await
    }

    /// The address of this machine from which packets to an address leave. `None` if there is no route.
    pub fn source_address_for(&self, address: SocketAddr) -> Option<IpAddr> {
        Some(self.new_connected_socket(address).ok()?.local_addr().ok()?.ip())
    }

    /// The lowest TTL with which a packet passes all routers that have private addresses. Blocks for a moment.
    pub fn hops_to_internet(&self, towards: SocketAddrV4, is_public: fn(Ipv4Addr) -> bool) -> u8 {
        let mut last_private = 1;
        for ttl in 2..=PRIVATE_HOPS_MAX {
            match self.find_router_at_hop(towards, ttl) {
                Ok(Some(router)) if is_public(router) => return ttl,
                Ok(Some(_)) => last_private = ttl,
                Ok(None) | Err(_) => {}
            }
        }
        last_private + 1
    }

    /// The router that reports the end of a packet with this TTL, as in traceroute.
    fn find_router_at_hop(&self, towards: SocketAddrV4, ttl: u8) -> io::Result<Option<Ipv4Addr>> {
        let socket = self.new_connected_socket(towards.into())?;
        udp::router_at(&socket, ttl, HOP_TIMEOUT)
    }

    /// A socket with a new port, connected to an address.
    fn new_connected_socket(&self, address: SocketAddr) -> io::Result<UdpSocket> {
        let socket = self.new_socket_for(address)?;
        socket.connect(address)?;
        Ok(socket)
    }

    /// A socket with a new port, at the IP address on which this node listens for an address.
    pub(super) fn new_socket_for(&self, address: SocketAddr) -> io::Result<UdpSocket> {
        let own = self.0.socket_for(address).ok_or(io::ErrorKind::AddrNotAvailable)?;
        let ip = match (own.address.ip(), address) {
            (ip, _) if !ip.is_unspecified() => ip,
            (_, SocketAddr::V4(_)) => Ipv4Addr::UNSPECIFIED.into(),
            (_, SocketAddr::V6(_)) => Ipv6Addr::UNSPECIFIED.into(),
        };
        let socket = UdpSocket::bind((ip, 0))?;
        socket.set_nonblocking(true)?;
        Ok(socket)
    }
}
