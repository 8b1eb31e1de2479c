//! Fills the outbound places from the address book, and tracks the attempts (N7).

use std::{collections::BTreeSet, net::SocketAddr};

use djdns_base::{key::PublicKey, time::Tick};
use djdns_beacon::{PeerSource, scope::is_global};

use super::{inbound::InboundAdmission, policy::LocalPageRole, state::PeerLinkState};
use crate::{
    Output,
    book::{Candidate, Link},
    engine::SyncEngine,
    limits::*,
};

impl SyncEngine {
    /// Calls the known nodes again, because the earlier calls have failed on another way.
    pub fn redial_known_nodes(&mut self) {
        self.manager.book.reset_backoffs();
        self.dialler.connecting.clear();
        self.dialler.has_called = false;
        self.dialler.connect_at = self.manager.now.tick();
    }

    /// Opens more connections while there are too few.
    pub(crate) fn fill_outbound_slots(&mut self) {
        let now = self.manager.now;
        self.dialler.connecting.retain(|_, (_, until)| *until > now.tick());
        let links = self.connections_and_attempts();

        // At the start many nodes are tried in parallel, because the pages may be outdated.
        let at_once = if self.dialler.has_called { CONNECTS_AT_ONCE } else { OUTBOUND_WANTED };
        let lacking = self.missing_outbound_count(&links).min(at_once);
        if lacking == 0 {
            self.dialler.connect_at = self.manager.jittered_deadline(CONNECT_REST);
            self.rotate_outbound_peer(&links);
            self.dial_members();
            return self.dial_user_nodes();
        }
        let chosen = self.choose_dial_candidates(&links, lacking);
        let waits = self.manager.book.next_try(&links, now).map_or(Tick::NEVER, Tick);
        let rest = self.manager.jittered_deadline(CONNECT_REST);
        let soon = self.manager.jittered_deadline(CONNECT_PAUSE);
        self.dialler.connect_at =
            if chosen.is_empty() { rest.min(waits.max(now.tick().next())) } else { soon };
        self.dialler.has_called |= !chosen.is_empty();
        for candidate in chosen {
            let known = candidate.key.and_then(|key| self.manager.book.get(&key));
            let is_trial =
                known.is_some_and(|known| known.met == 0 && known.source.how != PeerSource::Told);
            if !is_trial || self.dialler.trials.take(now.tick()) {
                self.try_connect(candidate.key, candidate.addresses);
            }
        }
    }

    /// The number of peers of its own choice that this node lacks.
    fn missing_outbound_count(&self, links: &[Link]) -> usize {
        if !self.dialler.demand.keeps_only_needed_peers() {
            return OUTBOUND_WANTED
                .saturating_sub(links.iter().filter(|link| link.outbound).count());
        }
        if self.has_recommended_sources() {
            return 0;
        }

        let called = self.manager.peers.values().filter(|peer| peer.ties.is_called).count();
        PAGE_SOURCES_WANTED.saturating_sub(called + self.dialler.connecting.len())
    }

    /// Whether each page that this node reads has a host, or the peers that a host has recommended.
    pub(super) fn has_recommended_sources(&self) -> bool {
        let mut pages =
            self.pages.values().filter(|page| page.supply.role == LocalPageRole::Reader);
        pages.all(|page| {
            page.supply.has_host && !page.light.has_light_copy()
                || page.seat_calls.recommended.len() >= RECOMMENDED_PEERS_PER_PAGE
        })
    }

    /// Chooses nodes for the default outbound places.
    pub(super) fn choose_dial_candidates(
        &mut self,
        links: &[Link],
        count: usize,
    ) -> Vec<Candidate> {
        let now = self.manager.now;
        let is_light = self.dialler.demand.keeps_only_needed_peers();
        let is_direct = !self.may_dial_indirectly(None, &[]);
        let has_served_page = self.pages.values().any(|page| page.supply.receives_updates());

        let mut unwanted = self.visit_only_nodes();
        for (key, known) in self.manager.book.nodes() {
            let is_spare =
                known.is_spare(now.tick()) && (is_light || has_served_page && known.is_crowded());
            if is_spare
                || is_direct
                    && known.is_unreachable()
                    && !self.may_dial_indirectly(Some(key), &known.addresses())
            {
                unwanted.insert(*key);
            }
        }

        let is_wanted =
            |key: Option<&PublicKey>, _: &_| key.is_none_or(|key| !unwanted.contains(key));
        self.manager.book.candidates(links, count, now, is_wanted)
    }

    /// Calls the machines of this node's clubs, if it fills no places from the address book.
    fn dial_members(&mut self) {
        if self.dialler.demand.keeps_only_needed_peers() {
            let is_member = self.fellow_member_predicate();
            self.dial_wanted_nodes(OUTBOUND_WANTED, &|key, _| key.is_some_and(&is_member));
        }
    }

    /// Calls nodes that the user named, although all outbound places are taken.
    fn dial_user_nodes(&mut self) {
        let named = self.manager.named.clone();
        if !named.has_user_nodes() {
            return;
        }

        // A reader's inviter is only one source among many.
        let mut spare = BTreeSet::new();
        if self.dialler.demand.keeps_only_needed_peers() {
            spare = self.visit_only_nodes();
            spare.extend(
                self.manager
                    .book
                    .nodes()
                    .filter(|(_, known)| known.is_crowded())
                    .map(|(key, _)| *key),
            );
        }

        let is_wanted = |key: Option<&PublicKey>, at: &SocketAddr| {
            named.is_named_by_user(key, at) && key.is_none_or(|key| !spare.contains(key))
        };
        self.dial_wanted_nodes(USER_PEERS_WANTED, &is_wanted);
    }

    /// Calls wanted nodes until this node has so many outbound connections with them.
    fn dial_wanted_nodes(
        &mut self,
        count: usize,
        is_wanted: &dyn Fn(Option<&PublicKey>, &SocketAddr) -> bool,
    ) {
        let now = self.manager.now;
        let links = self.connections_and_attempts();
        let is_called = |link: &&Link| link.outbound && is_wanted(link.key.as_ref(), &link.address);
        let missing = count.saturating_sub(links.iter().filter(is_called).count());
        if missing == 0 {
            return;
        }
        for candidate in self.manager.book.candidates(&links, missing, now, is_wanted) {
            self.try_connect(candidate.key, candidate.addresses);
        }
        let next = self.manager.book.next_retry_matching(&links, now, is_wanted);
        self.dialler.connect_at = self.dialler.connect_at.min(next.unwrap_or(Tick::NEVER));
    }

    /// The existing connections, and the attempts.
    pub(super) fn connections_and_attempts(&self) -> Vec<Link> {
        let peers = self.manager.peers.iter().map(|(key, peer)| Link {
            key: Some(*key),
            address: peer.address,
            outbound: peer.outbound,
        });
        let tried = self.dialler.connecting.iter().map(|(address, (key, _))| Link {
            key: *key,
            address: *address,
            outbound: true,
        });
        peers.chain(tried).collect()
    }

    /// Calls a node, unless it is being called.
    pub(crate) fn try_connect(&mut self, key: Option<PublicKey>, addresses: Vec<SocketAddr>) {
        if let Some(node) = &key {
            if self.dialler.connecting.values().any(|(other, _)| *other == key) {
                return;
            }
            self.resolve_name_for_dial(node);
        }
        self.begin_attempt(key, addresses);
    }

    /// Calls a node, even while a call to an earlier address of it waits for its timeout.
    pub(crate) fn try_new_address(&mut self, key: PublicKey, addresses: Vec<SocketAddr>) {
        self.begin_attempt(Some(key), addresses);
    }

    fn begin_attempt(&mut self, key: Option<PublicKey>, addresses: Vec<SocketAddr>) {
        let Some(first) = addresses.first().copied() else { return };
        let is_reserved = self.may_use_reserved_attempts(key.as_ref(), &first);
        // Any beacon can claim the address of a named node, so an attempt for a stranger does not block it.
        let blocks = |(other, _): &(Option<PublicKey>, Tick)| {
            !is_reserved || self.may_use_reserved_attempts(other.as_ref(), &first)
        };
        let is_tried = self.dialler.connecting.get(&first).is_some_and(blocks);
        let most = CONNECTING_MAX + if is_reserved { RESERVED_CONNECT_ATTEMPTS } else { 0 };
        if is_tried || self.dialler.connecting.len() >= most {
            return;
        }
        let until = self.manager.now.tick() + CONNECT_PATIENCE;
        self.dialler.connecting.insert(first, (key, until));
        self.manager.push_output(Output::Connect { addresses, key });
    }

    /// Whether a node may use the reserved attempts: it is named or recommended.
    fn may_use_reserved_attempts(&self, key: Option<&PublicKey>, address: &SocketAddr) -> bool {
        self.manager.named.named_by(key, address).is_some()
            || self.recommended_nodes().any(|other| Some(other) == key)
    }

    /// Removes the attempts to connect to a node that is connected now. Returns whether there was an attempt.
    fn end_attempts(&mut self, key: &PublicKey, address: SocketAddr, outbound: bool) -> bool {
        let count = self.dialler.connecting.len();
        self.dialler.connecting.retain(|at, (other, _)| *other != Some(*key) && *at != address);
        // The address book takes an unknown node for the user's choice. But it may have evicted a stranger during the
        // attempt, and discovery also calls strangers on the internet without the engine.
        if outbound
            && (self.dialler.connecting.len() < count || is_global(address.ip()))
            && self.manager.book.get(key).is_none()
            && !self.manager.named.is_named_by_user(Some(key), &address)
        {
            self.manager.book.hear_place(address, PeerSource::Dht);
        }
        self.dialler.connecting.len() < count
    }

    /// Adds a node that has connected, in either direction. Returns false if it is refused.
    pub(crate) fn add_connected_peer(
        &mut self,
        key: PublicKey,
        address: SocketAddr,
        outbound: bool,
    ) -> bool {
        let mut ties = PeerLinkState {
            is_called: self.end_attempts(&key, address, outbound),
            ..PeerLinkState::default()
        };
        self.manager.remove_peer(&key);

        let mut refusal = self.manager.connection_refusal_reason(&key);
        if refusal.is_none() && !outbound {
            match self.admit_inbound_peer(&key, address) {
                InboundAdmission::Place => {}
                InboundAdmission::Visit(pause) => ties.visitor_pause = Some(pause),
                InboundAdmission::Refused => {
                    refusal = Some("this node is full, try again in a moment".to_owned());
                }
            }
        }
        if let Some(why) = refusal {
            let now = self.manager.now;
            self.manager.push_output(Output::Close { peer: key, why });
            self.manager.book.failed(Some(&key), &[], now);
            self.manager.book.failed(None, &[address], now);
            return false;
        }

        self.manager.add_peer(key, address, outbound, ties);
        if outbound {
            self.close_replaced_peer(&key);
            self.limit_strangers(&key);
        }
        self.wake_seat_dialling(&key);
        self.schedule_peer_review();
        true
    }
}
