//! Notices a router that gives this node another public port for each peer.
//!
//! RFC 4787 calls this address-dependent mapping, older texts a symmetric NAT. Other nodes behind routers cannot connect
//! directly to such a node, since no peer can tell them its port (N9). They connect through a relay (N11).

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, Ipv4Addr, SocketAddr},
};

use super::{Peers, Shared};
use crate::{
    limits::{PEERS_LOOK_PATIENCE, PEERS_PORT},
    sync::PeerReport,
    util::plural::joined,
};

impl Peers {
    /// [`Shared::symmetric_router`] with the peers as they are now.
    pub(super) fn symmetric_router(&self) -> Option<String> {
        let reports = self.shared.query_engine(PEERS_LOOK_PATIENCE, |engine| engine.peers());
        self.shared.symmetric_router(&reports?)
    }
}

impl Shared {
    /// A warning if the router changes ports, and forwards none to this node.
    pub(super) fn symmetric_router(&self, peers: &[PeerReport]) -> Option<String> {
        let listening = self.listen_addresses();
        let seen = peers.iter().filter_map(|peer| peer.seen_as);
        let for_ipv4 = |address: &&SocketAddr| address.is_ipv4() || address.ip().is_unspecified();
        let (ip, ports) = changed_ports(seen, listening.iter().filter(for_ipv4).count())?;
        let port = listening.first().map_or(PEERS_PORT, SocketAddr::port);
        self.mapped_address().is_none().then(|| words(ip, &ports, port))
    }
}

/// The public address that peers see with more ports than this node has sockets.
fn changed_ports(
    seen: impl Iterator<Item = SocketAddr>,
    sockets: usize,
) -> Option<(Ipv4Addr, BTreeSet<u16>)> {
    let mut ports: BTreeMap<Ipv4Addr, BTreeSet<u16>> = BTreeMap::new();
    for address in seen {
        if let IpAddr::V4(ip) = address.ip() {
            ports.entry(ip).or_default().insert(address.port());
        }
    }
    ports.into_iter().find(|(_, ports)| ports.len() > sockets.max(1))
}

fn words(ip: Ipv4Addr, ports: &BTreeSet<u16>, port: u16) -> String {
    format!(
        "this node's router gives it another port for each peer ({ip}, ports {})\n\
         Nodes behind other routers therefore connect through a relay, which is slower\n\
         For direct connections turn on UPnP in the router, forward UDP port {port} to this machine, or use IPv6",
        joined(ports.iter().take(PORTS_SHOWN), ", ")
    )
}

/// Ports named in the warning (choice: enough to see that they differ).
const PORTS_SHOWN: usize = 3;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_router_that_changes_ports_is_noticed() {
        let check = |seen: &[&str], sockets, expect: bool| {
            let addresses = seen.iter().map(|text| text.parse().unwrap());
            assert_eq!(changed_ports(addresses, sockets).is_some(), expect, "{seen:?}");
        };
        check(&[], 1, false);
        check(&["192.0.2.1:7", "192.0.2.1:7", "192.168.1.1:9"], 1, false);
        check(&["192.0.2.1:7", "192.0.2.1:8"], 1, true);
        check(&["192.0.2.1:7", "192.0.2.1:8"], 2, false);
        check(&["[2001:db8::1]:7", "[2001:db8::1]:8"], 1, false);
        let said = words(Ipv4Addr::new(192, 0, 2, 1), &[1, 2, 3, 4].into(), 31415);
        assert!(said.contains("192.0.2.1, ports 1, 2, 3)"), "{said}");
    }
}
