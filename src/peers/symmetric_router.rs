//! Notices a router that gives this node another public port for each peer.
//!
//! RFC 4787 calls this address-dependent mapping, older texts a symmetric NAT. No peer can tell other nodes behind routers
//! the port of such a node (N9). They connect through a relay (N11), or else by a port search (D10).

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, Ipv4Addr, SocketAddr},
};

use djdns_api::problem::PeerProblem;
use djdns_base::limits::PEERS_PORT;
use djdns_sync::PeerReport;

use super::PeersContext;

impl PeersContext {
    /// A warning if the router changes ports, and forwards none to this node.
    pub(super) fn symmetric_nat_warning(&self, peers: &[PeerReport]) -> Option<PeerProblem> {
        let listening = self.listen_addresses();
        let seen = peers.iter().filter_map(|peer| peer.seen_as);
        let for_ipv4 = |address: &&SocketAddr| address.is_ipv4() || address.ip().is_unspecified();
        let (ip, ports) =
            find_address_with_extra_ports(seen, listening.iter().filter(for_ipv4).count())?;
        let port = listening.first().map_or(PEERS_PORT, SocketAddr::port);
        let seen_ports = ports.into_iter().take(PORTS_SHOWN).collect();
        self.mapped_address().is_none().then_some(PeerProblem::SymmetricRouter {
            ip,
            seen_ports,
            port,
        })
    }
}

/// The public address that peers see with more ports than this node has sockets.
fn find_address_with_extra_ports(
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

/// Ports named in the warning (choice: enough to see that they differ).
const PORTS_SHOWN: usize = 3;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_router_that_changes_ports_is_noticed() {
        let check = |seen: &[&str], sockets, expect: bool| {
            let addresses = seen.iter().map(|text| text.parse().unwrap());
            assert_eq!(
                find_address_with_extra_ports(addresses, sockets).is_some(),
                expect,
                "{seen:?}"
            );
        };
        check(&[], 1, false);
        check(&["192.0.2.1:7", "192.0.2.1:7", "192.168.1.1:9"], 1, false);
        check(&["192.0.2.1:7", "192.0.2.1:8"], 1, true);
        check(&["192.0.2.1:7", "192.0.2.1:8"], 2, false);
        check(&["[2001:db8::1]:7", "[2001:db8::1]:8"], 1, false);
    }
}
