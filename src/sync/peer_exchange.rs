//! Greetings, clock comparison and peer exchange (D5, D6).

use djdns_base::{
    id::Id,
    key::PublicKey,
    util::{backoff::Backoff, sort::CompactSort},
    wire::connection_path::ConnectionPath,
};
use djdns_beacon::{Beacon, PeerSource};

use super::{
    Event, Replica,
    engine::SyncEngine,
    message::{Hello, Request},
};
use crate::limits::*;

impl SyncEngine {
    /// Handles the greeting of a peer.
    pub(super) fn on_greeting(&mut self, key: &PublicKey, hello: &Hello, replica: &dyn Replica) {
        let now = self.manager.now;
        let beacon = match hello.beacon.first().map(|bytes| Beacon::admit(&bytes.0)).transpose() {
            Ok(beacon) => beacon,
            Err(why) => {
                return self.manager.ban_for_false_data(key, format!("invalid beacon: {why}"));
            }
        };
        if beacon.as_ref().is_some_and(|beacon| beacon.key() != *key) {
            return self
                .manager
                .ban_for_false_data(key, "its greeting contains the beacon of another node");
        }
        let Some(peer) = self.manager.peers.get_mut(key) else { return };
        // Computed once for each connection, so that repeated greetings cost nothing.
        let is_named = || {
            let mut held = self.pages.keys().filter_map(|id| replica.held(id));
            held.any(|held| held.governance.is_named(key))
        };
        peer.is_named.get_or_insert_with(is_named);
        peer.greeted = true;
        peer.program = hello.program.clone();
        peer.seen_as = hello
            .seen_as
            .read()
            .filter(|_| ConnectionPath::from_address(peer.address) == ConnectionPath::Udp);
        let ticks = (now.ticks / 1000) as i64;
        peer.clock = Some(i64::try_from(hello.time).unwrap_or(i64::MAX) - ticks);
        if let Some(beacon) = beacon {
            peer.beacon = Some(beacon.clone());
            self.handed.link_hosts().on_beacon(&beacon, now);
            self.add_beacon_to_book(&beacon, PeerSource::Inbound, None);
        }
        let followed: Vec<Id> = self.pages_of_peer(key).collect();
        self.dirty.extend(followed);
        self.compare_clocks();
        self.report_peer_time(replica);
    }

    /// Detects that this machine's clock was set, and compares it with the peers' clocks, whose times are kept
    /// relative to ticks. After a suspend, in which ticks may stop, this clock seems to be ahead until the old
    /// connections have timed out.
    pub(super) fn detect_clock_change(&mut self, replica: &dyn Replica) {
        let now = self.manager.now.tick();
        if self.clock_at <= now {
            self.clock_at = now + CLOCK_LOOK;
        }
        let clock = self.manager.wall_clock_at_start();
        if clock.abs_diff(self.clock) >= CLOCK_STEP.as_secs() {
            self.clock = clock;
            // Seals that were held back may be due by the new time (T7).
            self.dirty.extend(self.pages.keys());
            self.compare_clocks();
            self.report_peer_time(replica);
        }
    }

    /// Passes on the median time of the peers (S6). Keys cost nothing, so inbound peers that no seat names count only
    /// while there is no other peer.
    fn report_peer_time(&self, replica: &dyn Replica) {
        let clocks = |only_known: bool| -> Vec<i64> {
            let peers = self.manager.peers.values();
            let counted =
                peers.filter(|peer| !only_known || peer.outbound || peer.is_named == Some(true));
            counted.filter_map(|peer| peer.clock).collect()
        };
        let known = Some(clocks(true)).filter(|known| !known.is_empty());
        let mut clocks = known.unwrap_or_else(|| clocks(false));
        clocks.sort_compact();
        if let Some(median) = clocks.get(clocks.len() / 2) {
            let time = median.saturating_add((self.manager.now.ticks / 1000) as i64);
            replica.note_peer_time(time.try_into().unwrap_or(0));
        }
    }

    /// Reports when this clock differs from the clocks of most peers in the same direction, when the difference
    /// changes, and when it ends.
    pub(super) fn compare_clocks(&mut self) {
        let found = [self.majority_clock_offset(false), self.majority_clock_offset(true)];
        let is_news = |(found, said): (&Option<i64>, &Option<i64>)| match (found, said) {
            (Some(found), Some(said)) => found.abs_diff(*said) >= CLOCK_STEP.as_secs(),
            (found, said) => found.is_some() != said.is_some(),
        };
        if found.iter().zip(&self.clock_off).any(is_news) {
            self.clock_off = found;
            let [seconds, known] = found.map(|seconds| seconds.unwrap_or(0));
            self.manager.emit_event(Event::ClockOff { seconds, known });
        }
    }

    /// The median clock offset, if most peers are off in the same direction. With `only_known`, inbound peers count
    /// only if a seat of a held page names them. Keys cost nothing, so an attacker with many of them could stop the
    /// sealing.
    fn majority_clock_offset(&self, only_known: bool) -> Option<i64> {
        let own = self.manager.wall_clock_at_start();
        let peers = self.manager.peers.values();
        let asked =
            peers.filter(|peer| !only_known || peer.outbound || peer.is_named == Some(true));
        let clocks = asked.filter_map(|peer| peer.clock);
        let mut off: Vec<i64> = clocks.map(|clock| clock.saturating_sub(own)).collect();
        off.sort_compact();
        let limit = CLOCK_OFF_MAX.as_secs() as i64;
        let most = off.len() / 2 + 1;
        let ahead = off.iter().filter(|seconds| **seconds > limit).count();
        let behind = off.iter().filter(|seconds| **seconds < -limit).count();
        let is_off = off.len() >= 2 && ahead.max(behind) >= most;
        is_off.then(|| off[off.len() / 2])
    }

    /// Looks for more peers that hold a page. If there are few, they are asked for more peers. If there are none, the
    /// nodes that the page itself names are tried (D6).
    pub(super) fn find_more_page_peers(&mut self, replica: &dyn Replica) {
        let now = self.manager.now.tick();
        for id in self.timers.due_pages(now) {
            self.dial_seat_nodes(&id, replica);
            let Some(page) = self.pages.get_mut(&id).filter(|page| page.meet_at <= now) else {
                continue;
            };
            let span = Backoff::new(MEET_INTERVAL, MEET_INTERVAL_MAX).nth_delay(page.meetings);
            page.meetings += 1;
            page.meet_at = self.manager.jittered_deadline(span);
            self.timers.set(id, Some(page.next_wakeup()));
            let peers: Vec<PublicKey> = page.context.source_peers().collect();
            let is_linked = page.parent.is_some();
            let is_missing = page.context.lookup.is_some();
            let is_member = self.manager.named.is_member(&id, &self.manager.me);
            if is_linked && peers.len() < PAGE_SOURCES_WANTED && self.lacks_host(&id) {
                // A reader of a thousand pages cannot stay connected to all their hosts, and visits them in turn.
                if !is_missing && !replica.is_chosen(&id) && !self.peer_requests.take(now) {
                    continue;
                }
                self.start_host_search(id);
            }
            if peers.is_empty() {
                self.dial_known_page_nodes(&id, replica);
                continue;
            }
            if peers.len() < PAGE_SOURCES_WANTED
                && (is_member || self.wants_relay_peers())
                && self.peer_requests.take(now)
                && let Some(peer) = self.manager.choose_best_peer(peers)
            {
                let request = Request::Peers(id);
                let bytes_max = request.answer_bytes_max();
                self.manager.send_request(&peer, request, bytes_max);
            }
        }
    }

    /// Connects to nodes that hold a page according to the page itself, or to a link to it.
    fn dial_known_page_nodes(&mut self, id: &Id, replica: &dyn Replica) {
        let Some(page) = self.pages.get(id) else { return };
        let beacons = match &page.context.lookup {
            Some(lookup) => lookup.beacons.clone(),
            None => replica.beacons(id),
        };
        if page.context.local.is_some()
            || page.context.lookup.is_some()
            || page.light.has_light_copy()
        {
            self.manager.named.set_beacons(*id, &beacons);
        }
        let mut tried = 0;
        for beacon in beacons {
            let key = beacon.key();
            self.add_beacon_to_book(&beacon, PeerSource::Page, None);
            let is_there = self.manager.peers.contains_key(&key);
            let is_refused = self.manager.connection_refusal_reason(&key).is_some();
            if !is_there && !is_refused && tried < KNOWN_TRIED_MAX {
                tried += 1;
                self.try_connect(Some(key), beacon.addresses().to_vec());
            }
        }
    }

    /// Takes beacons of nodes that follow a page; none: the request failed.
    pub(super) fn on_peers(&mut self, peer: &PublicKey, request: &Request, answer: Option<&[u8]>) {
        let Some(answer) = answer else { return };
        let items = match request.read_items(answer) {
            Ok(items) => items,
            Err(why) => {
                return self.manager.ban_for_false_data(peer, format!("invalid response: {why}"));
            }
        };
        let mut beacons = Vec::new();
        for item in items {
            match Beacon::admit(&item.0) {
                Ok(beacon) if beacon.is_expired(self.manager.now.unix) => {}
                Ok(beacon) => {
                    self.add_beacon_to_book(&beacon, PeerSource::Exchange, Some(*peer));
                    beacons.push(beacon);
                }
                Err(why) => {
                    return self.manager.ban_for_false_data(
                        peer,
                        format!("it forwarded an invalid beacon: {why}"),
                    );
                }
            }
        }
        if let Request::Peers(page) = request {
            self.on_hosts(page, peer, &beacons);
            self.record_recommended_peers(page, peer, beacons);
        }
    }
}
