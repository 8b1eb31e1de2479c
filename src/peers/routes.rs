//! Reports whose node each connected peer is, and the way to it.

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::report::connections::PeerRoute;
use djdns_base::{key::PublicKey, util::sort::CompactSort, wire::connection_path::ConnectionPath};
use djdns_network::Network;

use super::PeersService;

/// Participants that are reported for one node (choice: a node may host a page for thousands).
const PARTICIPANTS_MAX: usize = 16;

impl PeersService {
    /// The connected peers, with nodes of participants first. Does not wait for the sync engine.
    pub fn routes(&self) -> Vec<PeerRoute> {
        let network = self.shared.network();
        let peers = network.map_or_default(Network::peers);
        let keys: Vec<PublicKey> = peers.iter().map(|peer| peer.key).collect();
        let participants = self.participants_by_node(&keys);
        let stream = |key: &PublicKey| {
            let peer = peers.iter().find(|peer| {
                peer.key == *key
                    && ConnectionPath::from_address(peer.address) == ConnectionPath::Stream
            })?;
            let address = self.shared.web.dialled_address(key).filter(|_| peer.outbound);
            Some(address.map_or_else(|| "https".to_owned(), String::from))
        };
        let route = |key: &PublicKey| PeerRoute {
            key: *key,
            participants: participants[key].iter().copied().collect(),
            name: None,
            stream: stream(key),
            relay: network.and_then(|network| network.relay_of(key)),
        };
        let mut routes: Vec<PeerRoute> = keys.iter().map(route).collect();
        routes.sort_compact_by_key(|route| route.participants.is_empty());
        routes
    }

    /// Whether this machine has only IPv6, and has found no peer.
    pub(super) fn is_ipv6_only_without_peers(&self) -> bool {
        self.shared.has_only_ipv6() && self.stats().connected == 0
    }

    /// For each node, the participants of stored pages who named it (S2) or list it (G6).
    fn participants_by_node(
        &self,
        nodes: &[PublicKey],
    ) -> BTreeMap<PublicKey, BTreeSet<PublicKey>> {
        let mut found: BTreeMap<PublicKey, BTreeSet<PublicKey>> =
            nodes.iter().map(|node| (*node, BTreeSet::new())).collect();
        for page in self.shared.node.pages_without_unchosen_successors() {
            // Everybody has the keys of a demonstration.
            if page.page().is_demonstration()
                || !nodes.iter().any(|node| page.seating().includes_node(node))
            {
                continue;
            }
            if self.shared.node.is_stored_only_as_subpage(&page) {
                continue;
            }
            let further = nodes.iter().flat_map(|node| {
                page.seating()
                    .participants_listing(node)
                    .map(move |participant| (participant, *node))
            });
            for (participant, node) in page.unlent_seats().chain(further) {
                if let Some(keys) =
                    found.get_mut(&node).filter(|keys| keys.len() < PARTICIPANTS_MAX)
                {
                    keys.insert(participant);
                }
            }
        }
        found
    }
}
