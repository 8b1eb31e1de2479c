//! Replaces peers that were of no use, so that silent ones cannot surround this node (N7).
//!
//! An attacker with many keys can fill the places of a node, say that nothing is new, and stay. So a peer that gave
//! no news for long leaves its place to another node: an outbound one from time to time, an inbound one when all places
//! are taken. A named node always gets the place of a stranger, and some inbound places rotate among newcomers.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    time::Duration,
};

use super::{
    How, Output,
    book::{Group, Known, Link},
    engine::{Replacement, SyncEngine},
    named_nodes::NamedBy,
    page::Page,
    peer_manager::{Peer, PeerManager},
};
use crate::{
    beacon::scope::is_global,
    id::Id,
    key::PublicKey,
    limits::*,
    time::Tick,
    util::{collect::CollectTree as _, sort::Order as _},
};

/// Why a peer is disconnected for a new peer.
const REPLACED: &str = "this node connected to another peer instead";

impl PeerManager {
    /// The number of peers that this node connected to.
    pub fn outbound(&self) -> usize {
        self.peers.values().filter(|peer| peer.outbound).count()
    }

    /// Notes that a peer was the first to give this node something new.
    pub fn gave_news(&mut self, key: &PublicKey) {
        let now = self.now.tick();
        self.peers.get_mut(key).into_iter().for_each(|peer| peer.gave_news_at = Some(now));
    }

    /// Updates who names the connected peers, after the nodes of a page have changed.
    pub fn update_names(&mut self, page: &Id) {
        for (key, peer) in &mut self.peers {
            let is_outdated = match peer.named_by {
                Some(by) => by == NamedBy::Page(*page) && !self.named.page_names(page, key),
                None => self.named.page_names(page, key),
            };
            if is_outdated {
                peer.named_by = self.named.named_by(Some(key), &peer.address);
            }
        }
    }

    /// Forgets the nodes of a page that is neither held nor wanted any more.
    pub fn forget_names(&mut self, page: &Id) {
        self.named.remove_page(page);
        self.update_names(page);
    }

    /// Adds a node that the user named. It may be connected already.
    pub fn name_by_user(&mut self, key: Option<PublicKey>, addresses: &[SocketAddr]) {
        self.named.add_user_node(key, addresses);
        for (key, peer) in &mut self.peers {
            if self.named.is_named_by_user(Some(key), &peer.address) {
                peer.named_by = Some(NamedBy::User);
            }
        }
    }

    /// The inbound peer that gives way to a new node from this network; none: the new node is refused.
    pub fn gives_way(&mut self, network: Group, named_by: Option<NamedBy>) -> Option<PublicKey> {
        let turn = self.chance();
        let inbound = self.peers.iter().filter(|(_, peer)| !peer.outbound);
        let sizes = count(inbound.clone().map(|(_, peer)| Group::of(&peer.address)));
        let size = |network: Group| sizes.get(&network).copied().unwrap_or(0);
        let strangers = inbound.filter(|(_, peer)| peer.named_by.is_none());
        let strangers = strangers.map(|(key, peer)| (*key, peer, size(Group::of(&peer.address))));
        // A stranger of the largest network that has had time to prove its use, and has not done so.
        let useless = strangers.clone().filter(|(_, peer, peers)| {
            peer.gave_news_at.is_none() && self.is_proved(peer) && *peers > size(network)
        });
        let useless = lowest(useless.map(|(key, _, peers)| (Reverse(peers), key)), turn);
        useless.or_else(|| match named_by {
            Some(by) => {
                let ranks = strangers.map(|(key, peer, n)| ((peer.gave_news_at, Reverse(n)), key));
                lowest(ranks, turn).or_else(|| self.named_that_gives_way(by, turn))
            }
            None => self.oldest_newcomer(network),
        })
    }

    /// The oldest of the newest inbound strangers, if it has had its time. A network gets one of these places.
    fn oldest_newcomer(&self, network: Group) -> Option<PublicKey> {
        let strangers =
            self.peers.iter().filter(|(_, one)| !one.outbound && one.named_by.is_none());
        let mut newcomers: Vec<(&PublicKey, &Peer)> = strangers.collect();
        newcomers.order_by_key(|(_, peer)| Reverse(peer.since.tick()));
        newcomers.truncate(NEWCOMER_PLACES);
        let has_place = newcomers.iter().any(|(_, peer)| Group::of(&peer.address) == network);
        let (key, oldest) = newcomers.last()?;
        (!has_place && self.has_lasted(oldest, NEWCOMER_TIME)).then_some(**key)
    }

    /// An inbound peer of the page with the most places, so that a page with many nodes cannot shut out another page.
    fn named_that_gives_way(&self, new: NamedBy, turn: u64) -> Option<PublicKey> {
        let inbound = self.peers.iter().filter(|(_, peer)| !peer.outbound);
        let sizes = count(inbound.clone().map(|(_, peer)| peer.named_by));
        let size = |by: Option<NamedBy>| sizes.get(&by).copied().unwrap_or(0);
        let larger = inbound.filter(|(_, peer)| size(peer.named_by) > size(Some(new)) + 1);
        let rank = |peer: &Peer| (Reverse(size(peer.named_by)), peer.gave_news_at);
        lowest(larger.map(|(key, peer)| (rank(peer), *key)), turn)
    }

    /// Whether a peer is connected for long enough to be judged.
    fn is_proved(&self, peer: &Peer) -> bool {
        self.has_lasted(peer, TURNOVER_EVERY)
    }

    fn has_lasted(&self, peer: &Peer, span: Duration) -> bool {
        self.now.tick().since(peer.since.tick()) >= span
    }

    fn outbound_strangers(&self) -> impl Iterator<Item = (&PublicKey, &Peer)> + Clone {
        self.peers.iter().filter(|(_, peer)| peer.outbound && peer.named_by.is_none())
    }

    /// The strangers that stay without news, because they introduce and relay: this node reached them on the internet,
    /// each in another network. Peers that gave news come first, then the oldest connections.
    fn helpers(&self) -> BTreeMap<Group, PublicKey> {
        let silent = self.silent();
        let mut strangers: Vec<(&PublicKey, &Peer)> = self.outbound_strangers().collect();
        strangers.retain(|(key, peer)| is_global(peer.address.ip()) && !silent.contains(key));
        strangers.order_by_key(|(_, peer)| (peer.gave_news_at.is_none(), peer.since.tick()));
        let mut helpers = BTreeMap::new();
        for (key, peer) in strangers {
            if helpers.len() < HELPERS_KEPT {
                helpers.entry(Group::of(&peer.address)).or_insert(*key);
            }
        }
        helpers
    }

    /// The outbound peer that gave no news for the longest time. Those that the operator or a page named stay, and those
    /// that are `needed`.
    fn least_useful(&mut self, needed: &BTreeSet<PublicKey>) -> Option<PublicKey> {
        let turn = self.chance();
        let is_configured =
            |key: &PublicKey| self.book.get(key).is_none_or(|known| known.source.how == How::Told);
        let judged = self.peers.iter().filter(|(key, peer)| {
            let stays = peer.named_by.is_some() || is_configured(key) || needed.contains(*key);
            peer.outbound && self.is_proved(peer) && !stays
        });
        lowest(judged.map(|(key, peer)| (peer.gave_news_at, *key)), turn)
    }
}

/// How often each item occurs.
fn count<T: Ord>(items: impl Iterator<Item = T>) -> BTreeMap<T, usize> {
    let mut counts = BTreeMap::new();
    items.for_each(|item| *counts.entry(item).or_default() += 1);
    counts
}

/// A peer with the lowest rank. `turn` chooses among equal ranks.
fn lowest<R: Ord>(peers: impl Iterator<Item = (R, PublicKey)>, turn: u64) -> Option<PublicKey> {
    let peers: Vec<(R, PublicKey)> = peers.collect();
    let least = peers.iter().map(|(rank, _)| rank).min()?;
    let equal: Vec<_> = peers.iter().filter(|(rank, _)| rank == least).collect();
    equal.get((turn % equal.len() as u64) as usize).map(|(_, key)| *key)
}

impl SyncEngine {
    /// Whether a node of the DHT, where any machine can announce some, is called now. Beyond the default places that is a
    /// named node, a missing helper, or any node while a page has no source.
    pub(super) fn has_capacity_for_found(
        &self,
        key: Option<&PublicKey>,
        at: &[SocketAddr],
    ) -> bool {
        let Some(address) = at.first() else { return false };
        let taken = self.manager.outbound() + self.connecting.len();
        if taken < OUTBOUND_WANTED
            || self.manager.named.named_by(key, address).is_some()
            || self.needs_helper_at(address)
        {
            return true;
        }
        let lacks_source =
            |page: &Page| page.context.local.is_none() || page.context.peers.is_empty();
        // Strangers without a common page will give way.
        let idle = self.manager.outbound_strangers().filter(|(key, peer)| {
            self.manager.has_lasted(peer, NEWCOMER_TIME) && self.pages_of(key).next().is_none()
        });
        self.pages.values().any(lacks_source) && taken - idle.count() < OUTBOUND_STRANGERS_MAX
    }

    /// Whether helpers are missing, and a node at this address could be one.
    fn needs_helper_at(&self, address: &SocketAddr) -> bool {
        let called = self.connecting.keys().filter(|at| is_global(at.ip())).map(Group::of);
        let networks: BTreeSet<Group> =
            self.manager.helpers().into_keys().chain(called).collect_tree();
        is_global(address.ip())
            && networks.len() < HELPERS_KEPT
            && !networks.contains(&Group::of(address))
    }

    /// Disconnects the least useful stranger with a common page for a recommended peer, even if the stranger is new.
    /// Otherwise each visit would add a connection.
    pub(super) fn replace_by_recommended(&mut self, new: &PublicKey) {
        if self.manager.outbound() <= OUTBOUND_WANTED || !self.recommended().any(|key| key == new) {
            return;
        }
        let needed = self.needed();
        let is_spare =
            |key: &PublicKey| !needed.contains(key) && self.pages_of(key).next().is_some();
        let spare = self.manager.outbound_strangers().filter(|(key, _)| is_spare(key));
        let worst = spare.min_by_key(|(_, peer)| (peer.gave_news_at, peer.since.tick()));
        if let Some(old) = worst.map(|(key, _)| *key) {
            self.close(old, REPLACED);
        }
    }

    /// Closes an outbound connection with a stranger if there are too many: first one without a common page. The newest
    /// peer stays.
    pub(super) fn limit_strangers(&mut self, newest: &PublicKey) {
        if self.manager.outbound_strangers().count() <= OUTBOUND_STRANGERS_MAX {
            return;
        }
        let needed = self.needed();
        let others = self.manager.outbound_strangers().filter(|(key, _)| *key != newest);
        let worst = others.min_by_key(|(key, peer)| {
            let has_page = self.pages_of(key).next().is_some();
            (needed.contains(key), has_page, peer.gave_news_at, peer.since.tick())
        });
        if let Some(old) = worst.map(|(key, _)| *key) {
            self.close(old, "this node has enough other peers");
        }
    }

    /// Whether the end of an outbound connection after `lasted` milliseconds counts as a failed attempt. A full node has
    /// probably given the place to the next newcomer, and this node does not need it.
    pub(super) fn backs_off(&self, key: &PublicKey, lasted: Duration) -> bool {
        lasted < STRANGER_LASTED
            && self.manager.outbound() > OUTBOUND_WANTED / 2
            && self.manager.peers.get(key).is_some_and(|peer| peer.named_by.is_none())
            && !self.few_sources().any(|source| source == key)
    }

    /// Connects to one more node from time to time, to replace the least useful outbound peer. `links` are the existing
    /// connections. If there are more than are wanted, the least useful one leaves at once.
    pub(super) fn turn_over(&mut self, links: &[Link]) {
        let now = self.manager.now;
        if self.manager.outbound() > OUTBOUND_WANTED {
            if let Some(old) = self.least_useful() {
                self.close(old, "this node has enough other peers");
            }
            return;
        }
        if self.turnover_at > now.tick() {
            return;
        }
        let is_first = self.turnover_at == Tick::START;
        self.turnover_at = self.manager.after(TURNOVER_EVERY);
        self.replacement = None;
        if is_first {
            return;
        }
        let Some(old) = self.least_useful() else { return };
        let is_cut_off = self.manager.peers.values().all(|peer| peer.is_named != Some(true));
        for candidate in self.candidates(links, CONNECTS_AT_ONCE) {
            let Some(new) = candidate.key else { continue };
            // A node that is always full is tried ever more rarely, because many others try it as well. Silent peers may be
            // all that this node has, until it reaches one that a page names.
            let known = self.manager.book.get(&new);
            let is_named = known.is_some_and(|known| known.how() == How::Page);
            let most = if is_cut_off && is_named { 1 } else { TURNOVER_DOUBLINGS_MAX };
            let failures = known.map_or(0, Known::failures);
            if self.manager.chance().is_multiple_of(1 << failures.min(most)) {
                self.replacement = Some(Replacement { new, old });
                return self.try_connect(Some(new), candidate.addresses);
            }
        }
    }

    /// The outbound peer that is missed least.
    fn least_useful(&mut self) -> Option<PublicKey> {
        let needed = self.needed();
        self.manager.least_useful(&needed)
    }

    /// The strangers that stay without news: the few sources of a page, recommended peers and helpers.
    fn needed(&self) -> BTreeSet<PublicKey> {
        let needed = self.few_sources().chain(self.recommended()).copied();
        needed.chain(self.manager.helpers().into_values()).collect_tree()
    }

    /// The peers of the pages that have few.
    fn few_sources(&self) -> impl Iterator<Item = &PublicKey> {
        let pages = self.pages.values().map(|page| &page.context.peers);
        pages.filter(|peers| peers.len() <= PAGE_SOURCES_WANTED).flat_map(BTreeMap::keys)
    }

    pub(super) fn close(&mut self, peer: PublicKey, why: &str) {
        self.manager.push(Output::Close { peer, why: why.to_owned() });
        self.parted(&peer);
    }

    /// Closes the connection that a new outbound peer replaces.
    pub(super) fn replaced_by(&mut self, new: &PublicKey) {
        let Some(replacement) = self.replacement.take_if(|replacement| replacement.new == *new)
        else {
            return;
        };
        self.close(replacement.old, REPLACED);
    }
}
