//! Connects to the nodes that have seats on a page, even if strangers hold all places (N7).
//!
//! A stranger that withholds news looks like an honest peer of a quiet page. Only the nodes with seats are known to be
//! no invention of an attacker. They stay connected to each other. They cannot hold all followers of a large page, so a
//! follower visits one from time to time, and keeps a few of the peers that it recommends.

use std::time::Duration;

use super::{
    How, Pace, Replica, book::Known, engine::SyncEngine, message::Request, named_nodes::NamedBy,
    peer_manager::Peer,
};
use crate::{
    beacon::Beacon, id::Id, key::PublicKey, limits::*, time::Tick, util::backoff::Backoff,
};

impl SyncEngine {
    /// Updates the named nodes of a page that has changed.
    pub(super) fn note_seats(&mut self, id: &Id, replica: &dyn Replica) {
        let now = self.manager.now.tick();
        let Some(page) = self.pages.get_mut(id) else { return };
        let (standing, calls) = (page.context.standing(), &mut page.seat_calls);
        if calls.standing == standing {
            return;
        }
        let is_new = std::mem::replace(&mut calls.standing, standing).is_none();
        let wait = if is_new { Duration::from_millis(1) } else { BEACONS_READ_AFTER };
        calls.read_at = calls.read_at.min(now + wait);
        calls.at = calls.at.min(now + wait);
        match replica.held(id) {
            Some(held) => self.manager.named.set_seats(*id, held.governance.seating().clone()),
            None => self.manager.named.remove_page(id),
        }
        self.manager.update_names(id);
    }

    /// Wakes the pages that have a seat or a recommendation for a node that connected, left, failed or moved.
    pub(super) fn wake_seat_calls(&mut self, key: &PublicKey) {
        let soon = self.manager.now.tick().next();
        for (id, page) in &mut self.pages {
            let calls = &mut page.seat_calls;
            if calls.recommended.contains(key) || self.manager.named.has_seat(id, key) {
                calls.at = calls.at.min(soon);
                self.timers.set(*id, Some(page.wake_at()));
            }
        }
    }

    /// Makes the calls and requests of a page that are due.
    pub(super) fn call_seats(&mut self, id: &Id, replica: &dyn Replica) {
        let now = self.manager.now.tick();
        let Some(page) = self.pages.get(id).filter(|page| page.seat_calls.at <= now) else {
            return;
        };
        let mut next = Tick::NEVER;
        if page.context.local.is_some() {
            self.connecting.retain(|_, (_, until)| *until > now);
            let read_at = self.read_beacons(id, replica);
            next = read_at.min(match self.manager.named.has_seat(id, &self.manager.me) {
                true => self.call_other_seats(id, replica.is_chosen(id)),
                false => self.visit(id).min(self.call_recommended(id)),
            });
        }
        if let Some(page) = self.pages.get_mut(id) {
            page.seat_calls.at = next.max(now.next());
            self.timers.set(*id, Some(page.wake_at()));
        }
    }

    /// Adds the beacons of a page to the address book, if that is due. Returns when it is due next.
    fn read_beacons(&mut self, id: &Id, replica: &dyn Replica) -> Tick {
        let Some(calls) = self.pages.get_mut(id).map(|page| &mut page.seat_calls) else {
            return Tick::NEVER;
        };
        if calls.read_at > self.manager.now.tick() {
            return calls.read_at;
        }
        let read_at = self.manager.after(VISIT_PAUSE_MAX);
        calls.read_at = read_at;
        let beacons = replica.beacons(id);
        self.manager.named.set_beacons(*id, &beacons);
        self.manager.update_names(id);
        beacons.iter().for_each(|beacon| self.hear(beacon, How::Page, None));
        read_at
    }

    /// Calls other nodes with seats while too few are connected. Returns when to try again.
    ///
    /// A page that the user did not choose shares the places and the calls of visits (N2).
    fn call_other_seats(&mut self, id: &Id, is_chosen: bool) -> Tick {
        let (now, named) = (self.manager.now, self.manager.named.clone());
        let has_seat = |key: &PublicKey| named.has_seat(id, key);
        let links = self.links();
        let outbound = links.iter().filter(|link| link.outbound).filter_map(|link| link.key);
        let missing = SEAT_PEERS_WANTED.saturating_sub(outbound.filter(has_seat).count());
        if missing == 0 {
            return Tick::NEVER;
        }
        let free = VISITED_MAX.saturating_sub(self.visited() + self.connecting.len());
        let (missing, reserved) =
            if is_chosen { (missing, 0) } else { (missing.min(free), SEAT_CALLS_RESERVED) };
        if missing == 0 {
            return self.manager.after(VISIT_PAUSE_FIRST * 8);
        }
        let is_wanted = |key: Option<&PublicKey>, _: &_| key.is_some_and(has_seat);
        let chosen = self.manager.book.candidates_among(&links, missing, now, is_wanted);
        if chosen.is_empty() {
            return self.manager.book.next_try_among(&links, now, is_wanted).unwrap_or(Tick::NEVER);
        }
        for candidate in chosen {
            let known = candidate.key.and_then(|key| self.manager.book.get(&key));
            if known.is_some_and(|known| known.met > 0) || self.may_call(reserved) {
                self.try_connect(candidate.key, candidate.addresses);
            }
        }
        self.manager.after(CONNECT_PAUSE)
    }

    /// The number of outbound peers that a page names.
    fn visited(&self) -> usize {
        let is_visited =
            |peer: &&Peer| peer.outbound && matches!(peer.named_by, Some(NamedBy::Page(_)));
        self.manager.peers.values().filter(is_visited).count()
    }

    /// Calls a node with a seat if none is connected, and asks a connected one for peers. Returns when to continue.
    fn visit(&mut self, id: &Id) -> Tick {
        let (now, named) = (self.manager.now, self.manager.named.clone());
        let has_seat = |key: &PublicKey| named.has_seat(id, key);
        let peers = self.manager.peers.iter().filter(|(_, peer)| peer.named_by.is_some());
        let connected: Vec<PublicKey> = peers.map(|(key, _)| *key).filter(has_seat).collect();
        if !connected.is_empty() {
            return self.ask_for_peers(id, connected);
        }
        let Some(page) = self.pages.get_mut(id) else { return Tick::NEVER };
        let (is_paused, calls) = (page.context.policy.pace == Pace::Paused, &mut page.seat_calls);
        let since = calls.connected_at.take();
        if since.is_some_and(|since| now.tick().since(since) >= VISIT_PAUSE_MAX) {
            calls.visits = 0;
        }
        if calls.visit_at > now.tick() {
            return calls.visit_at;
        }
        let pause = Backoff::new(VISIT_PAUSE_FIRST, VISIT_PAUSE_MAX).pause(calls.visits);
        let next = self.manager.after(pause);
        (calls.visit_at, calls.visits) = (next, calls.visits.saturating_add(1));
        let is_calling =
            self.connecting.values().any(|(key, _)| key.as_ref().is_some_and(has_seat));
        if is_paused || is_calling || self.visited() >= VISITED_MAX {
            return next;
        }
        let is_wanted = |key: Option<&PublicKey>, _: &_| key.is_some_and(has_seat);
        let links = self.links();
        if let Some(candidate) = self.manager.book.candidates_among(&links, 1, now, is_wanted).pop()
            && self.may_call(SEAT_CALLS_RESERVED)
        {
            self.try_connect(candidate.key, candidate.addresses);
        }
        next
    }

    /// Asks one of these nodes with seats for peers, if that is due. Returns when it is due next.
    fn ask_for_peers(&mut self, id: &Id, connected: Vec<PublicKey>) -> Tick {
        let now = self.manager.now.tick();
        let Some(page) = self.pages.get_mut(id) else { return Tick::NEVER };
        let (is_live, calls) = (page.context.policy.pace == Pace::Live, &mut page.seat_calls);
        if calls.connected_at.is_none() {
            (calls.connected_at, calls.ask_at) = (Some(now), now + VISIT_ASK_AFTER);
        }
        if calls.ask_at > now {
            return calls.ask_at;
        }
        let next = self.manager.after(VISIT_PAUSE_MAX);
        calls.ask_at = next;
        if is_live
            && self.is_visiting(id)
            && let Some(peer) = self.manager.best(connected)
            && self.may_call(SEAT_CALLS_RESERVED)
        {
            let request = Request::Peers(*id);
            let bytes_max = request.answer_bytes_max();
            self.manager.ask(&peer, request, bytes_max);
        }
        next
    }

    /// Whether this node has no seat on a page, and enough peers there that have none either. Then it calls the nodes
    /// with seats only for visits.
    fn is_visiting(&self, id: &Id) -> bool {
        let has_seat = |key: &PublicKey| self.manager.named.has_seat(id, key);
        let peers = self.pages.get(id).into_iter().flat_map(|page| page.context.peers.keys());
        !has_seat(&self.manager.me)
            && peers.filter(|key| !has_seat(key)).nth(PAGE_SOURCES_WANTED - 1).is_some()
    }

    /// The known nodes that are called only for visits. Followers that filled their places with these nodes would keep
    /// replacing each other there.
    pub(super) fn only_visited(&self) -> Vec<PublicKey> {
        let pages: Vec<&Id> = self.pages.keys().filter(|id| self.is_visiting(id)).collect();
        let is_listed = |known: &Known| known.how() == How::Page;
        let nodes = self.manager.book.nodes().filter(|(_, known)| is_listed(known));
        let has_seat =
            |key: &PublicKey| pages.iter().any(|id| self.manager.named.has_seat(id, key));
        nodes.map(|(key, _)| *key).filter(has_seat).collect()
    }

    /// Takes the beacons that a peer passed on as a recommendation, if the peer has a seat. One of them replaces the
    /// recommended peer that gave no news for the longest time.
    pub(super) fn note_recommended(&mut self, id: &Id, by: &PublicKey, mut beacons: Vec<Beacon>) {
        let named = &self.manager.named;
        if !named.has_seat(id, by) || !self.is_visiting(id) {
            return;
        }
        let peers = &self.manager.peers;
        beacons.retain(|one| !named.has_seat(id, &one.key()) && !peers.contains_key(&one.key()));
        let Some(page) = self.pages.get_mut(id).filter(|_| !beacons.is_empty()) else { return };
        let calls = &mut page.seat_calls;
        if calls.recommended.len() >= RECOMMENDED_WANTED {
            let news_at = |key: &PublicKey| peers.get(key).and_then(|peer| peer.gave_news_at);
            let worst = calls.recommended.iter().copied().min_by_key(news_at);
            calls.recommended.retain(|key| Some(*key) != worst);
        }
        calls.spare = beacons;
        calls.at = calls.at.min(self.manager.now.tick().next());
        self.timers.set(*id, Some(page.wake_at()));
    }

    /// Calls recommended nodes while too few are connected. Returns when to try again.
    fn call_recommended(&mut self, id: &Id) -> Tick {
        let links = self.links();
        let is_linked = |key: &PublicKey| links.iter().any(|link| link.key == Some(*key));
        if let Some(page) = self.pages.get_mut(id) {
            page.seat_calls.recommended.retain(is_linked);
        }
        while let Some(calls) = self.pages.get(id).map(|page| &page.seat_calls)
            && calls.recommended.len() < RECOMMENDED_WANTED
            && !calls.spare.is_empty()
            && self.recommended().count() < RECOMMENDED_MAX
        {
            if !self.may_call(SEAT_CALLS_RESERVED) {
                return self.manager.after(CONNECT_REST);
            }
            let turn = self.manager.chance();
            let Some(calls) = self.pages.get_mut(id).map(|page| &mut page.seat_calls) else {
                break;
            };
            let beacon = calls.spare.swap_remove((turn % calls.spare.len() as u64) as usize);
            let key = beacon.key();
            if !is_linked(&key) && self.manager.refuses(&key).is_none() {
                calls.recommended.push_back(key);
                self.try_connect(Some(key), beacon.addresses().to_vec());
            }
        }
        Tick::NEVER
    }

    /// The recommended nodes of all pages.
    pub(super) fn recommended(&self) -> impl Iterator<Item = &PublicKey> {
        self.pages.values().flat_map(|page| &page.seat_calls.recommended)
    }

    /// Takes a token for a call or a request, if more than `reserved` are left.
    fn may_call(&mut self, reserved: u64) -> bool {
        self.seat_tokens.take_above(reserved, self.manager.now.tick())
    }
}
