//! Replaces peers that were of no use, so that silent ones cannot surround this node (N7).
//!
//! An attacker with many keys can fill the places of a node, say that nothing is new, and stay. So an outbound peer that
//! gave no news for long leaves its place to another node from time to time.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    time::Duration,
};

use djdns_base::{id::Id, key::PublicKey, time::Tick, util::sort::CompactSort};
use djdns_beacon::{PeerSource, scope::is_global};

use super::state::PeerReplacement;
use crate::{
    Output,
    book::{KnownNode, Link, NetworkGroup},
    engine::SyncEngine,
    limits::*,
    named_nodes::NamedBy,
    page::PageSync,
    peer_manager::{ConnectedPeer, PeerManager},
};

/// Why a peer is disconnected for a new peer.
const REPLACED_REASON: &str = "this node connected to another peer instead";

impl PeerManager {
    /// The number of peers that this node connected to.
    pub(crate) fn outbound_count(&self) -> usize {
        self.peers.values().filter(|peer| peer.outbound).count()
    }

    /// Notes that a peer was the first to give this node something new.
    pub(crate) fn record_news_from(&mut self, key: &PublicKey) {
        let now = self.now.tick();
        self.peers.get_mut(key).into_iter().for_each(|peer| peer.gave_news_at = Some(now));
    }

    /// Updates who names the connected peers, after the nodes of a page have changed.
    pub(crate) fn update_named_peers(&mut self, page: &Id) {
        for (key, peer) in &mut self.peers {
            let is_outdated = match peer.named_by {
                Some(by) => by == NamedBy::Page(*page) && !self.named.is_named_by_page(page, key),
                None => self.named.is_named_by_page(page, key),
            };
            if is_outdated {
                peer.named_by = self.named.named_by(Some(key), &peer.address);
            }
        }
    }

    /// Forgets the nodes of a page that is neither held nor wanted any more.
    pub(crate) fn forget_page_nodes(&mut self, page: &Id) {
        self.named.remove_page(page);
        self.audience.remove_page(page);
        self.update_named_peers(page);
    }

    /// Adds a node that the user named. It may be connected already.
    pub(crate) fn add_user_named_node(&mut self, key: Option<PublicKey>, addresses: &[SocketAddr]) {
        self.named.add_user_node(key, addresses);
        for (key, peer) in &mut self.peers {
            if self.named.is_named_by_user(Some(key), &peer.address) {
                peer.named_by = Some(NamedBy::User);
            }
        }
    }

    /// Whether a peer is connected for long enough to be judged.
    fn is_past_trial_period(&self, peer: &ConnectedPeer) -> bool {
        self.has_been_connected_for(peer, TURNOVER_EVERY)
    }

    fn has_been_connected_for(&self, peer: &ConnectedPeer, span: Duration) -> bool {
        self.now.tick().since(peer.since.tick()) >= span
    }

    fn outbound_strangers(&self) -> impl Iterator<Item = (&PublicKey, &ConnectedPeer)> + Clone {
        self.peers.iter().filter(|(_, peer)| peer.outbound && peer.named_by.is_none())
    }

    /// The strangers that stay without news, because they introduce and relay: this node reached them on the internet,
    /// each in another network. Peers that gave news come first, then the oldest connections.
    fn relay_helpers(&self) -> BTreeMap<NetworkGroup, PublicKey> {
        let silent = self.unresponsive_peers();
        let mut strangers: Vec<(&PublicKey, &ConnectedPeer)> = self.outbound_strangers().collect();
        strangers.retain(|(key, peer)| is_global(peer.address.ip()) && !silent.contains(key));
        strangers.sort_compact_by_cached_key(|(_, peer)| {
            (peer.gave_news_at.is_none(), peer.since.tick())
        });
        let mut helpers = BTreeMap::new();
        for (key, peer) in strangers {
            if helpers.len() < RETAINED_STRANGER_PEERS {
                helpers.entry(NetworkGroup::from_address(&peer.address)).or_insert(*key);
            }
        }
        helpers
    }

    /// The outbound peer that gave no news for the longest time. Those that the operator or a page named stay, and those
    /// that are `needed`.
    fn least_useful_peer(&mut self, needed: &BTreeSet<PublicKey>) -> Option<PublicKey> {
        let turn = self.next_random();
        let is_configured = |key: &PublicKey| {
            self.book.get(key).is_none_or(|known| known.source.how == PeerSource::Told)
        };
        let judged = self.peers.iter().filter(|(key, peer)| {
            let stays = peer.named_by.is_some() || is_configured(key) || needed.contains(*key);
            peer.outbound && self.is_past_trial_period(peer) && !stays
        });
        pick_lowest_ranked(judged.map(|(key, peer)| (peer.gave_news_at, *key)), turn)
    }
}

/// A peer with the lowest rank. `turn` chooses among equal ranks.
pub(super) fn pick_lowest_ranked<R: Ord>(
    peers: impl Iterator<Item = (R, PublicKey)>,
    turn: u64,
) -> Option<PublicKey> {
    let peers: Vec<(R, PublicKey)> = peers.collect();
    let least = peers.iter().map(|(rank, _)| rank).min()?;
    let equal: Vec<_> = peers.iter().filter(|(rank, _)| rank == least).collect();
    equal.get((turn % equal.len() as u64) as usize).map(|(_, key)| *key)
}

impl SyncEngine {
    /// Whether a node of the DHT, where any machine can announce some, is called now. Beyond the default places that is a
    /// named node, a missing helper, or any node while a page has no source.
    pub(super) fn has_capacity_for_dht_node(
        &self,
        key: Option<&PublicKey>,
        at: &[SocketAddr],
    ) -> bool {
        let Some(address) = at.first() else { return false };
        let taken = self.manager.outbound_count() + self.dialler.connecting.len();
        let has_place =
            self.wants_relay_peers() && (taken < OUTBOUND_WANTED || self.needs_helper_at(address));
        if has_place || self.manager.named.named_by(key, address).is_some() {
            return true;
        }
        let lacks_source =
            |page: &PageSync| page.context.local.is_none() || page.context.peers.is_empty();
        // Strangers without a common page will give way.
        let idle = self.manager.outbound_strangers().filter(|(key, peer)| {
            self.manager.has_been_connected_for(peer, IDLE_VISIT_DURATION)
                && self.pages_of_peer(key).next().is_none()
        });
        self.pages.values().any(lacks_source) && taken - idle.count() < OUTBOUND_STRANGERS_MAX
    }

    /// Whether helpers are missing, and a node at this address could be one.
    fn needs_helper_at(&self, address: &SocketAddr) -> bool {
        let called = self
            .dialler
            .connecting
            .keys()
            .filter(|at| is_global(at.ip()))
            .map(NetworkGroup::from_address);
        let networks: BTreeSet<NetworkGroup> =
            self.manager.relay_helpers().into_keys().chain(called).collect();
        is_global(address.ip())
            && networks.len() < RETAINED_STRANGER_PEERS
            && !networks.contains(&NetworkGroup::from_address(address))
    }

    /// Closes an outbound connection with a stranger if there are too many: first one without a common page. The newest
    /// peer stays.
    pub(super) fn limit_strangers(&mut self, newest: &PublicKey) {
        if self.manager.outbound_strangers().count() <= OUTBOUND_STRANGERS_MAX {
            return;
        }
        let needed = self.protected_peers();
        let others = self.manager.outbound_strangers().filter(|(key, _)| *key != newest);
        let worst = others.min_by_key(|(key, peer)| {
            let has_page = self.pages_of_peer(key).next().is_some();
            (needed.contains(key), has_page, peer.gave_news_at, peer.since.tick())
        });
        if let Some(old) = worst.map(|(key, _)| *key) {
            self.disconnect_peer(old, "this node has enough other peers");
        }
    }

    /// Whether the end of an outbound connection after `lasted` milliseconds counts as a failed attempt. A full node has
    /// probably given the place to the next newcomer, and this node does not need it.
    pub(crate) fn counts_as_failed_attempt(&self, key: &PublicKey, lasted: Duration) -> bool {
        if self.manager.peers.get(key).is_some_and(|peer| peer.ties.is_short_term_connection()) {
            return true;
        }
        lasted < STRANGER_CONNECTION_TIME_MIN
            && self.manager.outbound_count() > OUTBOUND_WANTED / 2
            && self.manager.peers.get(key).is_some_and(|peer| peer.named_by.is_none())
            && !self.scarce_source_peers().any(|source| source == key)
    }

    /// Connects to one more node from time to time, to replace the least useful outbound peer. `links` are the existing
    /// connections. If there are more than are wanted, the least useful one leaves at once.
    pub(super) fn rotate_outbound_peer(&mut self, links: &[Link]) {
        let now = self.manager.now;
        // A light node closes its spare connections in the review, and needs all others.
        if self.manager.outbound_count() > OUTBOUND_WANTED
            && !self.dialler.demand.keeps_only_needed_peers()
        {
            if let Some(old) = self.least_useful_peer() {
                self.disconnect_peer(old, "this node has enough other peers");
            }
            return;
        }
        if self.dialler.turnover_at > now.tick() {
            return;
        }
        let is_first = self.dialler.turnover_at == Tick::START;
        self.dialler.turnover_at = self.manager.jittered_deadline(TURNOVER_EVERY);
        self.dialler.replacement = None;
        if is_first
            || self.dialler.demand.keeps_only_needed_peers() && self.has_recommended_sources()
        {
            return;
        }
        let Some(old) = self.least_useful_peer() else { return };
        let is_cut_off = self.manager.peers.values().all(|peer| peer.is_named != Some(true));
        for candidate in self.choose_dial_candidates(links, CONNECTS_AT_ONCE) {
            let Some(new) = candidate.key else { continue };
            // A node that is always full is tried ever more rarely, because many others try it as well. Silent peers may be
            // all that this node has, until it reaches one that a page names.
            let known = self.manager.book.get(&new);
            let is_named = known.is_some_and(|known| known.how() == PeerSource::Page);
            let most = if is_cut_off && is_named { 1 } else { TURNOVER_DOUBLINGS_MAX };
            let failures = known.map_or(0, KnownNode::failures);
            if self.manager.next_random().is_multiple_of(1 << failures.min(most)) {
                self.dialler.replacement = Some(PeerReplacement { new, old });
                return self.try_connect(Some(new), candidate.addresses);
            }
        }
    }

    /// The outbound peer that is missed least.
    fn least_useful_peer(&mut self) -> Option<PublicKey> {
        let needed = self.protected_peers();
        self.manager.least_useful_peer(&needed)
    }

    /// The strangers that stay without news: the few sources of a page, recommended peers, relays, gateways and helpers.
    fn protected_peers(&self) -> BTreeSet<PublicKey> {
        let mut needed: BTreeSet<PublicKey> = self.recommended_nodes().copied().collect();
        needed.extend(self.dialler.facts.relays.values());
        needed.extend(self.needed_gateways());
        if self.wants_relay_peers() {
            needed.extend(self.scarce_source_peers());
            needed.extend(self.manager.relay_helpers().into_values());
        }
        needed
    }

    /// The peers of the pages that have few.
    fn scarce_source_peers(&self) -> impl Iterator<Item = &PublicKey> {
        let pages = self.pages.values().map(|page| &page.context.peers);
        pages.filter(|peers| peers.len() <= PAGE_SOURCES_WANTED).flat_map(BTreeMap::keys)
    }

    pub(crate) fn disconnect_peer(&mut self, peer: PublicKey, why: &str) {
        self.manager.push_output(Output::Close { peer, why: why.to_owned() });
        self.on_peer_disconnected(&peer);
    }

    /// Closes the connection that a new outbound peer replaces.
    pub(super) fn close_replaced_peer(&mut self, new: &PublicKey) {
        let Some(replacement) =
            self.dialler.replacement.take_if(|replacement| replacement.new == *new)
        else {
            return;
        };
        self.disconnect_peer(replacement.old, REPLACED_REASON);
    }
}
