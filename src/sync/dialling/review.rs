//! Applies the policy to the connected peers, and disconnects the peers that no page needs (N19).

use std::{
    collections::{BTreeMap, BTreeSet},
    mem::replace,
};

use djdns_base::{
    id::Id, key::PublicKey, time::Tick, util::sort::CompactSort,
    wire::connection_path::ConnectionPath,
};
use djdns_beacon::scope::is_global;

use super::{
    policy::{LocalPageRole, PeerDemand, SourcePeer, SourceSummary, choose_sources_to_keep},
    state::NetworkFacts,
};
use crate::{
    Pace, engine::SyncEngine, limits::*, named_nodes::NamedBy, page::PageSync,
    peer_manager::ConnectedPeer,
};

impl SyncEngine {
    /// Takes what the driver sees of the network.
    pub fn set_network_facts(&mut self, facts: NetworkFacts) {
        let now = self.manager.now.tick();
        for (key, peer) in &mut self.manager.peers {
            if facts.busy.contains(key) {
                peer.ties.busy_at = Some(now);
            }
        }

        // Only a trusted page may name web addresses and host names.
        for id in facts.trusted.difference(&self.dialler.facts.trusted) {
            if let Some(page) = self.pages.get_mut(id) {
                page.seat_calls.read_at = now;
                page.seat_calls.at = now;
                self.timers.set(*id, Some(page.next_wakeup()));
            }
        }

        if self.dialler.facts != facts {
            self.dialler.facts = facts;
            self.schedule_peer_review();
        }
    }

    /// Whether this node only reads, and no node has to find it.
    pub fn is_passive_reader(&self) -> bool {
        self.dialler.demand == PeerDemand::Settled
    }

    /// Whether this node wants peers that have none of its pages, for introductions and as relays.
    pub fn wants_relay_peers(&self) -> bool {
        !self.dialler.demand.keeps_only_needed_peers()
    }

    /// Whether the absent hosts of a page are worth a search in the DHT.
    pub fn seeks_hosts(&self, id: &Id) -> bool {
        self.pages.get(id).is_some_and(|page| {
            page.context.source_peers().count() < PAGE_SOURCES_WANTED
                && !page.supply.receives_updates()
                || page.supply.role == LocalPageRole::Reader
                    && (page.supply.distance.is_none()
                        || page.seat_calls.has_lost_hosts()
                        || page.seat_calls.check.is_stale())
        })
    }

    /// The peers whose loss may go unnoticed for half a minute, so that rare keep-alives are enough (N1).
    pub fn slow_keepalive_peers(&self) -> BTreeSet<PublicKey> {
        let watched = self.fast_keepalive_peers();
        let is_relaxed = |key: &PublicKey, peer: &ConnectedPeer| {
            let is_spare_stranger =
                peer.named_by.is_none() && !peer.ties.is_needed && peer.ties.received.is_some();
            is_spare_stranger || !watched.contains(key)
        };
        let relaxed = self.manager.peers.iter().filter(|(key, peer)| is_relaxed(key, peer));
        relaxed.map(|(key, _)| *key).collect()
    }

    /// The peers that a page needs to miss soon. The other pages of this node make no difference.
    fn fast_keepalive_peers(&self) -> BTreeSet<PublicKey> {
        let is_light = self.dialler.demand.keeps_only_needed_peers();
        let mut watched = self.fellow_members();
        let mut with_page = BTreeSet::new();

        for page in self.pages.values() {
            let is_short = !is_light && !page.supply.receives_updates();
            for key in page.context.peers.keys() {
                with_page.insert(*key);
                let is_called = self.manager.peers.get(key).is_some_and(|peer| peer.ties.is_called);
                // A member's readers look after their connections themselves.
                let is_watched =
                    if page.supply.role == LocalPageRole::Member { is_called } else { is_short };
                if is_watched {
                    watched.insert(*key);
                }
            }
        }

        // The remaining peers introduce and relay for the pages that are short of sources.
        if !is_light {
            watched.extend(self.manager.peers.keys().filter(|key| !with_page.contains(key)));
        }
        let relays = self.dialler.facts.relays.iter().filter(|(key, _)| watched.contains(key));
        let relays: Vec<PublicKey> = relays.map(|(_, relay)| *relay).collect();
        watched.extend(relays);
        watched
    }

    /// Says whether a node is a member's machine on a page where this node is one too.
    pub(super) fn fellow_member_predicate(&self) -> impl Fn(&PublicKey) -> bool + use<> {
        let own = self.pages.iter().filter(|(_, page)| page.supply.role == LocalPageRole::Member);
        let seatings: Vec<_> = own.map(|(id, _)| self.manager.named.seating(id)).collect();
        move |key| seatings.iter().any(|seating| seating.includes_node(key))
    }

    /// The connected machines of the members of this node's own pages.
    fn fellow_members(&self) -> BTreeSet<PublicKey> {
        let is_fellow_member = self.fellow_member_predicate();
        self.manager.peers.keys().copied().filter(is_fellow_member).collect()
    }

    /// Keeps a connection that a service, an agent or a request uses, as after a transfer.
    pub fn mark_connection_used(&mut self, key: &PublicKey) {
        let now = self.manager.now.tick();
        self.manager.peers.entry(*key).and_modify(|peer| peer.ties.busy_at = Some(now));
    }

    /// Events come in bursts, and one review covers them all.
    pub(crate) fn schedule_peer_review(&mut self) {
        self.dialler.review_at =
            self.dialler.review_at.min(self.manager.now.tick() + SOURCE_REVIEW_DELAY);
    }

    pub(crate) fn review_peers(&mut self) {
        self.dialler.review_at = self.manager.now.tick() + SOURCE_REVIEW_INTERVAL;
        self.promote_or_drop_visitors();

        let mut pages: Vec<(Id, LocalPageRole)> =
            self.pages.iter().map(|(id, page)| (*id, self.local_role(page))).collect();
        pages.sort_compact_by_key(|(_, role)| *role == LocalPageRole::Guest);

        let unusable = self.unusable_peers();
        let mut kept = BTreeSet::new();
        let mut hosts = BTreeSet::new();
        for (id, role) in &pages {
            let sources = self.list_page_sources(id, &unusable, &kept);
            let its_hosts = sources.iter().filter(|source| source.is_host).map(|source| source.key);
            // A page that the user did not choose may still need this node's signatures.
            if self.manager.named.has_seat(id, &self.manager.me) {
                kept.extend(its_hosts.clone());
            }
            hosts.extend(its_hosts);
            kept.extend(choose_sources_to_keep(*role, &sources));
            self.set_source_summary(id, SourceSummary::from_sources(*role, &sources));
        }

        let demand = PeerDemand::from_pages(self.pages.values().map(|page| page.supply));
        if replace(&mut self.dialler.demand, demand) != demand {
            tracing::debug!(?demand, "the need for peers has changed");
            self.dialler.connect_at = self.manager.now.tick();
        }

        self.mark_needed_peers(kept, &hosts);
        self.close_spare_peers();
        self.dial_streams();
        self.upgrade_indirect_peers();
        self.send_reports(&self.common_pages(&pages));

        // Each page has times of its own, and a review looks at all pages. Without a pause, the work would grow with their square.
        self.dialler.review_at =
            self.dialler.review_at.max(self.manager.now.tick() + SOURCE_REVIEW_DELAY);
    }

    /// The peers that are silent, and the peers whose connection is or may yet be a visit.
    fn unusable_peers(&mut self) -> BTreeSet<PublicKey> {
        let now = self.manager.now.tick();
        let mut unusable = self.manager.unresponsive_peers();
        unusable.extend(&self.dialler.facts.silent);

        for (key, peer) in &self.manager.peers {
            let ties = &peer.ties;
            let lacks_report = peer.outbound && ties.received.is_none();
            let is_undecided = lacks_report
                && !self
                    .dialler
                    .check_due_or_schedule(peer.since.tick() + FIRST_REPORT_TIMEOUT, now);
            if is_undecided || ties.is_short_term_connection() || ties.visitor_pause.is_some() {
                unusable.insert(*key);
            }
        }
        unusable
    }

    fn local_role(&self, page: &PageSync) -> LocalPageRole {
        let id = &page.context.id;
        let is_chosen = match &page.context.lookup {
            Some(lookup) => lookup.terms.is_lasting,
            None => {
                page.seat_calls.is_chosen
                    && (page.context.local.is_some() || page.light.has_light_copy())
            }
        };
        let is_followed =
            self.dialler.facts.trusted.contains(id) || is_chosen && page.parent.is_none();

        if is_chosen && self.manager.named.is_member(id, &self.manager.me) {
            LocalPageRole::Member
        } else if is_followed && page.context.policy.pace != Pace::Paused {
            LocalPageRole::Reader
        } else {
            LocalPageRole::Guest
        }
    }

    fn list_page_sources(
        &self,
        id: &Id,
        unusable: &BTreeSet<PublicKey>,
        kept: &BTreeSet<PublicKey>,
    ) -> Vec<SourcePeer> {
        let Some(page) = self.pages.get(id) else { return Vec::new() };
        let height = page.context.local_standing().map_or(page.light.height, |own| own.height);

        let mut sources = Vec::new();
        for key in page.context.source_peers().filter(|key| !unusable.contains(key)) {
            let Some(peer) = self.manager.peers.get(&key) else { continue };
            let ties = &peer.ties;
            let Some(state) = page.context.peers.get(&key) else { continue };
            if page.context.is_on_other_history(state) {
                continue;
            }

            let is_host = self.is_host(page, &key, peer);
            let claimed = ties.received.as_ref().and_then(|status| status.distance_to_host(id));
            let is_reachable = ties.received.as_ref().is_none_or(|status| status.is_reachable);
            sources.push(SourcePeer {
                key,
                way: ConnectionPath::from_address(peer.address),
                is_remote: self.is_remote_peer(peer),
                is_host,
                is_behind: state.standing.height < height
                    || page.seat_calls.check.is_host_suspect(peer.since.tick()),
                is_called: ties.is_called,
                is_recommended: page.seat_calls.recommended.contains(&key),
                is_kept: kept.contains(&key),
                distance: if is_host { Some(0) } else { claimed.map(|distance| distance.max(1)) },
                is_reachable: is_reachable || !is_global(peer.address.ip()),
                is_crowded: ties.is_crowded(),
                gave_news: peer.gave_news_at.is_some(),
                since: peer.since.tick(),
                lot: if is_host { self.manager.book.stable_random_for(&key) } else { 0 },
            });
        }
        sources
    }

    /// A light copy knows no seats, and has to believe a peer that it has called.
    pub(super) fn is_host(&self, page: &PageSync, key: &PublicKey, peer: &ConnectedPeer) -> bool {
        let id = &page.context.id;
        if page.light.has_light_copy() {
            let distance =
                peer.ties.received.as_ref().and_then(|status| status.distance_to_host(id));
            return (peer.outbound || peer.ties.is_called) && distance == Some(0);
        }
        peer.named_by.is_some() && self.manager.named.has_seat(id, key)
    }

    pub(super) fn is_remote_peer(&self, peer: &ConnectedPeer) -> bool {
        ConnectionPath::from_address(peer.address) != ConnectionPath::Udp
            || is_global(peer.address.ip()) && !self.dialler.facts.is_dht_silent
    }

    fn set_source_summary(&mut self, id: &Id, mut supply: SourceSummary) {
        let now = self.manager.now.tick();
        let Some(page) = self.pages.get_mut(id) else { return };
        let calls = &mut page.seat_calls;

        // Peers that claim a missing page have not shown that they can serve it.
        supply.has_enough &= page.context.lookup.is_none();

        // A lost source is first replaced by a referral, which costs less than a search.
        if supply.has_enough {
            calls.short_since = None;
        } else if page.supply.receives_updates()
            && supply.role == LocalPageRole::Reader
            && supply.distance.is_some()
        {
            let since = *calls.short_since.get_or_insert(now);
            supply.has_enough =
                !self.dialler.check_due_or_schedule(since + SOURCE_REPLACEMENT_TIMEOUT, now);
        }

        let before = replace(&mut page.supply, supply);
        if before.has_host != supply.has_host {
            // The checks at other hosts begin.
            calls.at = calls.at.min(now.next());
        }
        if before == supply || supply.role != LocalPageRole::Reader {
            return self.timers.set(*id, Some(page.next_wakeup()));
        }

        let has_lost_host = before.has_host && !supply.has_host;
        let has_lost_way = before.distance.is_some() && supply.distance.is_none();
        if supply.has_enough && (has_lost_host || has_lost_way) && calls.restart_at <= now {
            calls.restart_at = now + SOURCE_REPLACEMENT_TIMEOUT;
            calls.visits = 0;
            calls.visit_at = calls.visit_at.min(self.manager.jittered_deadline(VISIT_PAUSE_FIRST));
        }
        if supply.sources < before.sources.min(PAGE_SOURCES_WANTED) {
            calls.referrals_at = now;
        }
        if before.has_enough && !supply.has_enough {
            page.meet_at = now.next();
        }
        calls.at = calls.at.min(now.next());
        self.timers.set(*id, Some(page.next_wakeup()));
    }

    fn mark_needed_peers(&mut self, mut kept: BTreeSet<PublicKey>, hosts: &BTreeSet<PublicKey>) {
        let now = self.manager.now.tick();
        let demand = self.dialler.demand;
        kept.extend(self.dialler.facts.relays.values());
        kept.extend(self.needed_gateways());
        kept.extend(self.fellow_members());

        // Closing these peers would only make this node call the next nodes of its address book.
        let called =
            self.manager.peers.iter().filter(|(_, peer)| peer.ties.is_called).map(|(key, _)| *key);
        if !self.has_recommended_sources() && called.clone().count() <= PAGE_SOURCES_WANTED {
            kept.extend(called);
        }

        for (key, peer) in &mut self.manager.peers {
            let ties = &mut peer.ties;
            // All readers of one invitation have named the same node, and must not all stay there.
            let is_interchangeable =
                demand.keeps_only_needed_peers() && (hosts.contains(key) || ties.is_crowded());
            let is_pinned = peer.named_by == Some(NamedBy::User) && !is_interchangeable;
            let is_busy = ties.busy_at.is_some_and(|at| {
                !self.dialler.check_due_or_schedule(at + SPARE_PEER_IDLE_TIMEOUT, now)
            });
            let fills_place = !demand.keeps_only_needed_peers()
                && (peer.outbound || ties.is_called)
                && !ties.is_crowded();

            ties.is_needed = kept.contains(key) || is_pinned || is_busy || fills_place;
        }
    }

    /// Closes the connections that neither side needs. A machine that is not light only leaves crowded peers.
    fn close_spare_peers(&mut self) {
        let now = self.manager.now.tick();
        let mut spare = Vec::new();
        for (key, peer) in &self.manager.peers {
            if let Some(at) = self.peer_closable_at(key, peer)
                && self.dialler.check_due_or_schedule(at, now)
            {
                spare.push(*key);
            }
        }

        for key in spare {
            self.disconnect_peer(key, "this node has enough other peers");
            self.manager.book.mark_spare_until(&key, now + SPARE_PEER_PAUSE);
        }
    }

    fn peer_closable_at(&self, key: &PublicKey, peer: &ConnectedPeer) -> Option<Tick> {
        let ties = &peer.ties;
        let is_needed_by_peer =
            ties.received.as_ref().map_or(!ties.is_called, |status| status.is_needed);
        if ties.is_needed || is_needed_by_peer || !(ties.is_called || peer.outbound) {
            return None;
        }

        let mut pages = self.pages_of_peer(key).filter_map(|id| self.pages.get(&id)).peekable();
        let relieves_peer = ties.is_crowded()
            && pages.peek().is_some()
            && pages.all(|page| page.supply.receives_updates());
        if !self.dialler.demand.keeps_only_needed_peers() && !relieves_peer {
            return None;
        }

        // A command may have opened the connection, and a full node may still find a place.
        let grace = if ties.is_called && !ties.is_short_term_connection() {
            IDLE_VISIT_DURATION
        } else {
            SPARE_PEER_IDLE_TIMEOUT
        };
        Some(peer.since.tick() + grace)
    }

    /// The first of these pages that each peer has.
    fn common_pages(&self, pages: &[(Id, LocalPageRole)]) -> BTreeMap<PublicKey, Vec<Id>> {
        let mut common: BTreeMap<PublicKey, Vec<Id>> = BTreeMap::new();
        for page in pages.iter().filter_map(|(id, _)| self.pages.get(id)) {
            // The peer names the other pages on which it wants a report.
            if page.supply.role == LocalPageRole::Guest && !page.light.has_light_copy() {
                continue;
            }
            for key in page.context.peers.keys() {
                let ids = common.entry(*key).or_default();
                if ids.len() < REPORTED_PAGES_MAX {
                    ids.push(page.context.id);
                }
            }
        }
        common
    }
}
