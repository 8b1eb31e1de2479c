//! Connects to the nodes that have seats on a page, even if strangers hold all places (N7).
//!
//! A stranger that withholds news looks like an honest peer of a quiet page. Only the nodes with seats are known to be
//! no invention of an attacker. They stay connected to each other. They cannot hold all followers of a large page, so a
//! follower visits one from time to time, and keeps a few of the peers that it recommends.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use djdns_base::{id::Id, key::PublicKey, time::Tick, util::backoff::Backoff};
use djdns_beacon::{Beacon, PeerSource, find_host_names, find_web_addresses};

use super::{policy::LocalPageRole, turnover::pick_lowest_ranked};
use crate::{
    Output, Pace, Replica,
    book::{KnownNode, WebAddressSource},
    engine::SyncEngine,
    limits::*,
    message::Request,
    named_nodes::NamedBy,
    peer_manager::ConnectedPeer,
};

impl SyncEngine {
    /// Updates the named nodes of a page that has changed.
    pub(crate) fn update_seat_nodes(&mut self, id: &Id, replica: &dyn Replica) {
        let now = self.manager.now.tick();
        let Some(page) = self.pages.get_mut(id) else { return };
        let standing = page.context.local_standing();
        let calls = &mut page.seat_calls;
        if calls.standing == standing {
            return;
        }
        let is_new = std::mem::replace(&mut calls.standing, standing).is_none();
        let wait = if is_new { Duration::from_millis(1) } else { BEACON_REREAD_DELAY };
        calls.read_at = calls.read_at.min(now + wait);
        calls.at = calls.at.min(now + wait);
        match replica.held(id) {
            Some(held) => self.manager.named.set_seats(*id, held.governance.seating().clone()),
            None => self.manager.named.remove_page(id),
        }
        self.manager.update_named_peers(id);
        self.schedule_peer_review();
    }

    /// Wakes the pages that have a seat or a recommendation for a node that connected, left, failed or moved.
    pub(crate) fn wake_seat_dialling(&mut self, key: &PublicKey) {
        let soon = self.manager.now.tick().next();
        for (id, page) in &mut self.pages {
            let calls = &mut page.seat_calls;
            if self.manager.peers.contains_key(key) {
                calls.check.on_connected(key, &mut |span| self.manager.jittered_deadline(span));
            }
            if calls.recommended.contains(key)
                || calls.calling.contains(key)
                || self.manager.named.has_seat(id, key)
            {
                calls.at = calls.at.min(soon);
                self.timers.set(*id, Some(page.next_wakeup()));
            }
        }
    }

    /// Makes the calls and requests of a page that are due.
    pub(crate) fn dial_seat_nodes(&mut self, id: &Id, replica: &dyn Replica) {
        let now = self.manager.now.tick();
        let Some(page) = self.pages.get(id).filter(|page| page.seat_calls.at <= now) else {
            return;
        };
        let mut next = Tick::NEVER;
        if page.context.local.is_some() {
            self.dialler.connecting.retain(|_, (_, until)| *until > now);
            let read_at = self.load_page_beacons(id, replica);
            next = read_at.min(match self.manager.named.has_seat(id, &self.manager.me) {
                true => self.dial_more_seat_nodes(id, replica.is_chosen(id)),
                false => self
                    .contact_seat_node(id)
                    .min(self.dial_referred_nodes(id))
                    .min(self.cross_check_other_host(id, replica)),
            });
        } else if page.light.has_light_copy() {
            next = self.dial_referred_nodes(id).min(self.cross_check_other_host(id, replica));
        }
        if let Some(page) = self.pages.get_mut(id) {
            page.seat_calls.at = next.max(now.next());
            self.timers.set(*id, Some(page.next_wakeup()));
        }
    }

    /// Adds the beacons of a page to the address book, if that is due. Returns when it is due next.
    fn load_page_beacons(&mut self, id: &Id, replica: &dyn Replica) -> Tick {
        let Some(calls) = self.pages.get_mut(id).map(|page| &mut page.seat_calls) else {
            return Tick::NEVER;
        };
        if calls.read_at > self.manager.now.tick() {
            return calls.read_at;
        }
        let read_at = self.manager.jittered_deadline(VISIT_PAUSE_MAX);
        calls.read_at = read_at;
        let beacons = replica.beacons(id);
        self.manager.named.set_beacons(*id, &beacons);
        self.manager.update_named_peers(id);
        beacons.iter().for_each(|beacon| self.add_beacon_to_book(beacon, PeerSource::Page, None));

        // Any page can be linked, so only a trusted page may steer this node's proxy and resolver.
        if self.dialler.facts.trusted.contains(id)
            && let Some(held) = replica.held(id)
        {
            for address in find_web_addresses(&held.governance) {
                self.web_addresses_mut().add(address, WebAddressSource::Club);
            }
            let host_names = find_host_names(&held.governance);
            self.pages.entry(*id).and_modify(|page| page.seat_calls.host_names = host_names);
            return self.resolve_host_names(id);
        }
        read_at
    }

    /// Requests the addresses of the absent hosts that have a host name. Returns when the page is read next.
    fn resolve_host_names(&mut self, id: &Id) -> Tick {
        let Some(page) = self.pages.get_mut(id) else { return Tick::NEVER };
        let calls = &mut page.seat_calls;
        if page.supply.receives_updates() && !calls.has_lost_hosts() {
            return calls.read_at;
        }

        for (node, name, port) in calls.host_names.clone() {
            if node == self.manager.me || self.manager.peers.contains_key(&node) {
                continue;
            }
            self.manager.push_output(Output::Resolve { name, port });

            // The network or the resolver may not be up yet.
            if page.supply.sources == 0 {
                calls.read_at = self.manager.jittered_deadline(BEACON_REREAD_DELAY);
            }
        }
        calls.read_at
    }

    /// Resolves the host name of a node that is being called, because its address in dynamic DNS may have changed.
    pub(super) fn resolve_name_for_dial(&mut self, key: &PublicKey) {
        let trusted = self.dialler.facts.trusted.iter().filter_map(|id| self.pages.get(id));
        let mut names = trusted.flat_map(|page| &page.seat_calls.host_names);
        if let Some((_, name, port)) = names.find(|(node, ..)| node == key).cloned() {
            self.manager.push_output(Output::Resolve { name, port });
        }
    }

    /// Calls other nodes with seats while too few are connected. Returns when to try again.
    ///
    /// A page that the user did not choose shares the places and the calls of visits (N2).
    fn dial_more_seat_nodes(&mut self, id: &Id, is_chosen: bool) -> Tick {
        let now = self.manager.now;
        let named = self.manager.named.clone();
        let has_seat = |key: &PublicKey| named.has_seat(id, key);
        let links = self.connections_and_attempts();
        let outbound = links.iter().filter(|link| link.outbound).filter_map(|link| link.key);
        let missing = SEAT_PEERS_WANTED.saturating_sub(outbound.filter(has_seat).count());
        if missing == 0 {
            return Tick::NEVER;
        }
        let free = OUTBOUND_SEAT_PEERS_MAX
            .saturating_sub(self.count_named_outbound_peers() + self.dialler.connecting.len());
        let (missing, reserved) =
            if is_chosen { (missing, 0) } else { (missing.min(free), SEAT_CALLS_RESERVED) };
        if missing == 0 {
            return self.manager.jittered_deadline(VISIT_PAUSE_FIRST * 8);
        }
        let is_wanted = |key: Option<&PublicKey>, _: &_| key.is_some_and(has_seat);
        let chosen = self.manager.book.candidates(&links, missing, now, is_wanted);
        if chosen.is_empty() {
            return self
                .manager
                .book
                .next_retry_matching(&links, now, is_wanted)
                .unwrap_or(Tick::NEVER);
        }
        for candidate in chosen {
            let known = candidate.key.and_then(|key| self.manager.book.get(&key));
            if known.is_some_and(|known| known.met > 0) || self.try_take_dial_token(reserved) {
                self.try_connect(candidate.key, candidate.addresses);
            }
        }
        self.manager.jittered_deadline(CONNECT_PAUSE)
    }

    /// The number of outbound peers that a page names.
    fn count_named_outbound_peers(&self) -> usize {
        let is_visited = |peer: &&ConnectedPeer| {
            peer.outbound && matches!(peer.named_by, Some(NamedBy::Page(_)))
        };
        self.manager.peers.values().filter(is_visited).count()
    }

    /// Calls a node with a seat if none is connected, and asks a connected one for peers. Returns when to continue.
    fn contact_seat_node(&mut self, id: &Id) -> Tick {
        let now = self.manager.now;
        let named = self.manager.named.clone();
        let has_seat = |key: &PublicKey| named.has_seat(id, key);
        let peers = self.manager.peers.iter().filter(|(_, peer)| peer.named_by.is_some());
        let connected: Vec<PublicKey> = peers.map(|(key, _)| *key).filter(has_seat).collect();
        if !connected.is_empty() {
            return self.request_peers(id, connected);
        }
        let Some(page) = self.pages.get_mut(id) else { return Tick::NEVER };
        let is_paused = page.context.policy.pace == Pace::Paused;
        let calls = &mut page.seat_calls;
        let since = calls.connected_at.take();
        if since.is_some_and(|since| now.tick().since(since) >= VISIT_PAUSE_MAX) {
            calls.visits = 0;
        }
        let can_wait = page.supply.receives_updates()
            || page.supply.role == LocalPageRole::Guest && page.supply.sources > 0;
        let visit_at =
            if can_wait { calls.visit_at.max(calls.paused_until) } else { calls.visit_at };
        if visit_at > now.tick() {
            return visit_at;
        }
        let pause = Backoff::new(VISIT_PAUSE_FIRST, VISIT_PAUSE_MAX).nth_delay(calls.visits);
        let next = self.manager.jittered_deadline(pause);
        (calls.visit_at, calls.visits) = (next, calls.visits.saturating_add(1));
        calls.failed_visits = calls.failed_visits.saturating_add(1);
        let is_calling =
            self.dialler.connecting.values().any(|(key, _)| key.as_ref().is_some_and(has_seat));
        if is_paused || is_calling || self.count_named_outbound_peers() >= OUTBOUND_SEAT_PEERS_MAX {
            return next;
        }
        self.dial_unconnected_host(id, &has_seat);
        next
    }

    /// Takes the pages that queries have used, each with whether it is stale.
    pub fn on_pages_queried(&mut self, queried: BTreeMap<Id, bool>) {
        let now = self.manager.now.tick();
        for (id, is_stale) in queried {
            let Some(page) = self.pages.get_mut(&id) else { continue };
            let calls = &mut page.seat_calls;
            if calls.check.on_queried(is_stale, now) {
                calls.at = calls.at.min(now.next());
                self.timers.set(id, Some(page.next_wakeup()));
            }
            if page.context.peers.is_empty() {
                self.start_host_search(id);
            }
        }
    }

    /// Keeps a page that is in use from depending on one host. Returns when to continue.
    fn cross_check_other_host(&mut self, id: &Id, replica: &dyn Replica) -> Tick {
        let now = self.manager.now.tick();
        let Some(page) = self.pages.get_mut(id) else { return Tick::NEVER };
        let calls = &mut page.seat_calls;

        // A whole copy without a host makes visits instead.
        let is_visiting =
            !page.light.has_light_copy() && !page.supply.has_host && !calls.check.is_stale();
        if is_visiting || page.context.policy.pace == Pace::Paused {
            return Tick::NEVER;
        }

        let is_followed = page.supply.role != LocalPageRole::Guest;
        let due_at =
            calls.check.due_at(is_followed, &mut |span| self.manager.jittered_deadline(span));
        let due_at = due_at.max(calls.paused_until);
        if due_at > now {
            return due_at;
        }

        if calls.check.begin_step(now) && calls.check.is_stale() {
            self.start_host_search(*id);
        }
        let hosts = self.undialled_hosts(id, replica);
        let called = self.dial_unconnected_host(id, &|key| hosts.contains(key));
        tracing::debug!(page = %id.short(), ?called, "checking the page at another host");

        let Some(page) = self.pages.get_mut(id) else { return Tick::NEVER };
        let check = &mut page.seat_calls.check;
        let asks = check.end_step(called, now, &mut |span| self.manager.jittered_deadline(span));
        let due_at = check.due_at(is_followed, &mut |span| self.manager.jittered_deadline(span));
        if asks {
            self.request_other_hosts(id);
        }
        due_at
    }

    /// The hosts of a page that its running check has not called, as far as this node could call them.
    fn undialled_hosts(&self, id: &Id, replica: &dyn Replica) -> BTreeSet<PublicKey> {
        let Some(page) = self.pages.get(id) else { return BTreeSet::new() };
        let calls = &page.seat_calls;

        let seating = self.manager.named.seating(id);
        let known = self.manager.book.nodes().map(|(key, _)| *key);
        let named = calls.host_names.iter().map(|(key, ..)| *key);
        let mut hosts: BTreeSet<PublicKey> =
            known.chain(named).filter(|key| seating.names(key)).collect();

        // A light copy knows no seats, but referrals name hosts, and its seal names the signers.
        let copy = replica.light_store().and_then(|store| store.light_copy(id));
        hosts.extend(copy.iter().flat_map(|copy| copy.seal.signing_nodes()));
        hosts.extend(calls.hosts.iter().map(Beacon::key));

        hosts.retain(|key| !calls.check.has_called(key));
        hosts
    }

    /// Asks a peer of the page and a peer of its parent for the page's nodes. A stuck host still knows the other hosts.
    fn request_other_hosts(&mut self, id: &Id) {
        let parent = self.pages.get(id).and_then(|page| page.parent);
        for asked in [Some(*id), parent].into_iter().flatten() {
            let Some(page) = self.pages.get(&asked) else { continue };
            let named = &self.manager.named;
            let sources = page.context.source_peers();
            let peer = sources.max_by_key(|key| named.is_named_by_page(&asked, key));

            if let Some(peer) = peer
                && self.peer_requests.take(self.manager.now.tick())
            {
                let request = Request::Peers(*id);
                let bytes_max = request.answer_bytes_max();
                self.manager.send_request(&peer, request, bytes_max);
            }
        }
    }

    /// Calls a host that is not connected, if possible a host that has places and has not failed. Returns that host.
    fn dial_unconnected_host(
        &mut self,
        id: &Id,
        is_host: &dyn Fn(&PublicKey) -> bool,
    ) -> Option<PublicKey> {
        let now = self.manager.now;
        let turn = self.manager.next_random();
        let calls = &self.pages.get(id)?.seat_calls;
        let book = &self.manager.book;

        let mut hosts = Vec::new();
        for (key, known) in book.nodes().filter(|(key, _)| is_host(key)) {
            let Some(address) = known.addresses().first().copied() else { continue };
            // The book counts a visit as a failure, but visits have pauses of their own.
            if known.is_crowded() {
                hosts.push((1, *key));
            } else if !book.is_paused(Some(key), &address, now) {
                hosts.push((known.failures().min(1), *key));
            }
        }

        // These hosts get into the book only by a call.
        let referred = calls.hosts.iter().map(Beacon::key);
        let named = calls.host_names.iter().map(|(key, ..)| *key);
        let unknown = referred.chain(named).filter(|key| is_host(key) && book.get(key).is_none());
        hosts.extend(unknown.map(|key| (1, key)));

        hosts.retain(|(_, key)| {
            !self.manager.peers.contains_key(key)
                && self.manager.connection_refusal_reason(key).is_none()
        });
        let key = pick_lowest_ranked(hosts.into_iter(), turn)?;
        let beacon = calls.hosts.iter().find(|host| host.key() == key).cloned();
        if !self.try_take_dial_token(SEAT_CALLS_RESERVED) {
            return None;
        }

        if let Some(beacon) = beacon {
            self.add_beacon_to_book(&beacon, PeerSource::Exchange, None);
        }
        let addresses = self.manager.book.get(&key).map_or_default(KnownNode::addresses);
        self.try_connect(Some(key), addresses);
        Some(key)
    }

    /// Takes the pause that a full host asks for.
    pub(super) fn pause_host_calls(&mut self, host: &PublicKey, pause: Duration) {
        let until = self.manager.jittered_deadline(pause);
        for (id, page) in &mut self.pages {
            if self.manager.named.has_seat(id, host) {
                page.seat_calls.paused_until = until;
            }
        }
    }

    /// Asks one of these nodes with seats for peers, if that is due. Returns when it is due next.
    fn request_peers(&mut self, id: &Id, connected: Vec<PublicKey>) -> Tick {
        let now = self.manager.now.tick();
        let Some(page) = self.pages.get_mut(id) else { return Tick::NEVER };
        let is_live = page.context.policy.pace == Pace::Live;
        let calls = &mut page.seat_calls;
        calls.failed_visits = 0;
        if calls.connected_at.is_none() {
            (calls.connected_at, calls.ask_at) = (Some(now), now + VISIT_PEER_REQUEST_DELAY);
        }
        if calls.ask_at > now {
            return calls.ask_at;
        }
        let next = self.manager.jittered_deadline(VISIT_PAUSE_MAX);
        calls.ask_at = next;

        // Referrals name only reachable readers, and a page that has no way to a host needs the others too.
        let is_wanted = !page.supply.has_host && !page.supply.receives_updates();
        if is_live
            && is_wanted
            && let Some(peer) = self.manager.choose_best_peer(connected)
            && self.try_take_dial_token(SEAT_CALLS_RESERVED)
        {
            let request = Request::Peers(*id);
            let bytes_max = request.answer_bytes_max();
            self.manager.send_request(&peer, request, bytes_max);
        }
        next
    }

    /// The known nodes that are called only for visits. Readers that filled their places with these nodes would crowd them.
    pub(super) fn visit_only_nodes(&self) -> BTreeSet<PublicKey> {
        let pages = self.pages.iter().filter(|(_, page)| {
            page.supply.role != LocalPageRole::Member && page.supply.has_enough
        });
        let seatings: Vec<_> = pages.map(|(id, _)| self.manager.named.seating(id)).collect();
        // Another page may need these hosts: they introduce the machines of their subpages.
        let is_pinned = |known: &KnownNode| {
            !self.dialler.demand.keeps_only_needed_peers()
                && (known.hows.contains(&PeerSource::Told) || !known.is_crowded())
        };

        let nodes =
            self.manager.book.nodes().filter(|(_, known)| !is_pinned(known)).map(|(key, _)| *key);
        nodes.filter(|key| seatings.iter().any(|seating| seating.names(key))).collect()
    }

    /// Takes the peers of a node with a seat as its referral, if the page needs no other search (D5).
    pub(crate) fn record_recommended_peers(
        &mut self,
        id: &Id,
        by: &PublicKey,
        beacons: Vec<Beacon>,
    ) {
        let named = &self.manager.named;
        if named.has_seat(id, by) && self.pages.get(id).is_some_and(|page| page.supply.has_enough) {
            let (hosts, readers) =
                beacons.into_iter().partition(|beacon| named.has_seat(id, &beacon.key()));
            self.record_referral(id, by, hosts, readers);
        }
    }

    /// Takes a referral. The readers that a node with a seat names are *recommended*, and one of them replaces the recommended
    /// peer that gave no news for the longest time.
    pub(super) fn record_referral(
        &mut self,
        id: &Id,
        by: &PublicKey,
        hosts: Vec<Beacon>,
        readers: Vec<Beacon>,
    ) {
        let now = self.manager.now.tick();
        let is_recommended = self.manager.named.has_seat(id, by);
        let Some(page) = self.pages.get_mut(id) else { return };
        let calls = &mut page.seat_calls;

        // A stranger must not displace the readers that a host has named.
        if !is_recommended
            && calls.is_spare_recommended
            && !calls.spare.is_empty()
            && calls.spare_until > now
        {
            return;
        }

        let may_rotate = calls.rotate_at <= now || page.supply.distance.is_none();
        if is_recommended && may_rotate && !readers.is_empty() {
            calls.rotate_at = now + PEER_ROTATION_INTERVAL_MIN;
            if calls.recommended.len() >= RECOMMENDED_PEERS_PER_PAGE {
                let news_at = |key: &PublicKey| {
                    self.manager.peers.get(key).and_then(|peer| peer.gave_news_at)
                };
                let worst = calls.recommended.iter().copied().min_by_key(news_at);
                calls.recommended.retain(|key| Some(*key) != worst);
            }
        }

        // The last node is called first. Further hosts are only for a page with few reachable readers.
        let has_places = |host: &&Beacon| {
            self.manager.book.get(&host.key()).is_none_or(|known| !known.is_crowded())
        };
        calls.spare =
            hosts.iter().filter(has_places).cloned().chain(readers.into_iter().rev()).collect();
        calls.spare_until = now + REFERRAL_LIFETIME;
        calls.is_spare_recommended = is_recommended;
        if !hosts.is_empty() {
            calls.hosts = hosts;
        }
        calls.at = calls.at.min(now.next());
        self.timers.set(*id, Some(page.next_wakeup()));
    }

    /// Calls referred nodes while the page lacks good sources or recommended peers. Returns when to try again.
    fn dial_referred_nodes(&mut self, id: &Id) -> Tick {
        let now = self.manager.now.tick();
        let links = self.connections_and_attempts();
        let is_linked = |key: &PublicKey| links.iter().any(|link| link.key == Some(*key));
        let recommended = self.recommended_nodes().count();
        let Some(page) = self.pages.get_mut(id) else { return Tick::NEVER };
        let calls = &mut page.seat_calls;

        // A new peer counts as called until it has had time to become a source.
        let peers = &self.manager.peers;
        let is_new = |key: &PublicKey| {
            peers
                .get(key)
                .is_none_or(|peer| now.since(peer.since.tick()) < VISIT_PEER_REQUEST_DELAY)
        };
        let is_source = |key: &PublicKey| {
            page.context.peers.contains_key(key)
                && peers.get(key).is_some_and(|peer| !peer.ties.is_short_term_connection())
        };
        calls.calling.retain(|key| is_linked(key) && is_new(key));
        calls.recommended.retain(|key| calls.calling.contains(key) || is_source(key));
        if calls.spare_until <= now {
            calls.spare.clear();
        }

        // Beside a host, the recommended peers of one page are enough for all pages.
        let most =
            if page.supply.has_host { RECOMMENDED_PEERS_PER_PAGE } else { RECOMMENDED_PEERS_MAX };
        let wants_recommended = calls.is_spare_recommended
            && (page.supply.role == LocalPageRole::Reader || !page.supply.has_host)
            && recommended < most;
        let mut chosen = Vec::new();
        loop {
            let is_further_host = page.supply.has_host
                && calls
                    .spare
                    .last()
                    .is_some_and(|next| self.manager.named.has_seat(id, &next.key()));
            let lacks_recommended = wants_recommended
                && !is_further_host
                && calls.recommended.len() < RECOMMENDED_PEERS_PER_PAGE;
            let lacks_sources = page.supply.role == LocalPageRole::Reader
                && page.supply.good_sources + calls.calling.len() < PAGE_SOURCES_WANTED;
            let Some(beacon) = calls.spare.pop_if(|_| lacks_recommended || lacks_sources) else {
                break;
            };
            let key = beacon.key();

            if !is_linked(&key) && self.manager.connection_refusal_reason(&key).is_none() {
                if !self.dialler.seat_tokens.try_take_above_reserve(SEAT_CALLS_RESERVED, now) {
                    calls.spare.push(beacon);
                    break;
                }
                calls.calling.push(key);
                chosen.push(beacon);
            } else if !is_source(&key) {
                continue;
            }
            if lacks_recommended && !calls.recommended.contains(&key) {
                calls.recommended.push_back(key);
            }
        }

        let next = match (calls.calling.is_empty(), calls.spare.is_empty()) {
            (false, _) => now + VISIT_PEER_REQUEST_DELAY,
            (true, false) => now + SEAT_CALLS_INTERVAL,
            (true, true) => Tick::NEVER,
        };
        for beacon in chosen {
            self.add_beacon_to_book(&beacon, PeerSource::Exchange, None);
            self.try_connect(Some(beacon.key()), beacon.addresses().to_vec());
        }
        next
    }

    /// The recommended nodes of all pages.
    pub(super) fn recommended_nodes(&self) -> impl Iterator<Item = &PublicKey> {
        self.pages.values().flat_map(|page| &page.seat_calls.recommended)
    }

    /// Takes a token for a call or a request, if more than `reserved` are left.
    fn try_take_dial_token(&mut self, reserved: u64) -> bool {
        self.dialler.seat_tokens.try_take_above_reserve(reserved, self.manager.now.tick())
    }
}
