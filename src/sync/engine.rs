//! The synchronisation engine: passes each input to its page or peer, then updates all pages that changed.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
};

use djdns_base::{
    id::Id,
    key::PublicKey,
    time::{Moment, Tick, to_millis},
    util::rate_limiter::{Rate, RateLimiter},
    wire::connection_path::is_relayed,
};
use djdns_beacon::{Beacon, PeerSource};
use djdns_page::entry::Rdata;

use super::{
    AskFailed, Event, FollowPolicy, Input, Output, Pace, PeerReport, Progress, Replica, Stall,
    book::Book,
    context::PageContext,
    dialling::DiallerState,
    error::SyncError,
    failure_log::FailureLog,
    host_search::HostSearches,
    light_copy::{CopyPolicy, LightStore},
    long_responses,
    message::{Follow, Hello, Notice, Request},
    page::PageSync,
    page_lookup::{LookupTerms, PageLookup},
    peer_manager::{PeerManager, Penalty},
    serve::SharedPeerData,
    timers::PageTimers,
};
use crate::limits::*;

mod notices;
mod responses;

/// Synchronises pages with peers. See the [module](super).
pub struct SyncEngine {
    pub(super) manager: PeerManager,
    pub(super) beacon: Option<Beacon>,
    pub(super) pages: BTreeMap<Id, PageSync>,
    /// Pages to be updated.
    pub(super) dirty: BTreeSet<Id>,
    /// The next timer of each page. Outdated only for the pages in `dirty`.
    pub(super) timers: PageTimers,
    pub(super) handed: SharedPeerData,
    pub(super) host_searches: HostSearches,
    pub(super) dialler: DiallerState,
    /// Limits the requests for more peers, so that they do not grow with the number of pages.
    pub(super) peer_requests: RateLimiter,
    /// The last reported clock offset of most peers, and that of most trusted ones; none: no offset.
    pub(super) clock_off: [Option<i64>; 2],
    /// This machine's clock at the last comparison.
    pub(super) clock: i64,
    /// When this machine's clock is checked next.
    pub(super) clock_at: Tick,
    failure_log: FailureLog,
    has_begun: bool,
}

impl SyncEngine {
    /// An engine with an empty address book. All random choices come from the seed.
    pub fn new(me: PublicKey, seed: u64, beacon: Option<Beacon>) -> SyncEngine {
        SyncEngine::with_book(me, seed, beacon, Book::new(me, seed))
    }

    /// An engine with an existing address book.
    pub fn with_book(me: PublicKey, seed: u64, beacon: Option<Beacon>, book: Book) -> SyncEngine {
        let handed = SharedPeerData::default();
        for (key, known) in book.nodes().filter(|(_, known)| known.hows.contains(&PeerSource::Told))
        {
            handed.named_nodes().add_user_node(Some(*key), &known.addresses());
        }

        let mut manager = PeerManager::new(me, seed, book);
        manager.named = handed.named_nodes().clone();
        manager.audience = handed.audience().clone();

        SyncEngine {
            manager,
            beacon,
            pages: BTreeMap::new(),
            dirty: BTreeSet::new(),
            timers: PageTimers::default(),
            handed,
            host_searches: HostSearches::default(),
            dialler: DiallerState::new(),
            peer_requests: RateLimiter::new(
                Rate::one_per(PEER_REQUESTS_BURST, PEER_REQUESTS_INTERVAL),
                Tick::START,
            ),
            clock_off: [None; 2],
            clock: 0,
            clock_at: Tick::START,
            failure_log: FailureLog::new(),
            has_begun: false,
        }
    }

    /// Handles an event. Returns the actions for the driver, in order.
    pub fn handle(&mut self, now: Moment, input: Input, replica: &dyn Replica) -> Vec<Output> {
        self.set_now(now);
        if !self.has_begun {
            self.has_begun = true;
            self.add_stored_pages(replica);
        }

        self.handle_input(input, replica);
        self.run_due_timers(replica);
        self.update_dirty_pages(replica);
        self.run_host_searches(replica);

        self.manager.take_outputs()
    }

    /// Sets the time for reports without an event.
    pub fn set_now(&mut self, now: Moment) {
        let ticks = now.ticks.max(self.manager.now.ticks);
        self.manager.now = Moment { unix: now.unix, ticks };
    }

    /// When the driver is to send [`Input::Wake`].
    pub fn wake_at(&self) -> Option<u64> {
        let pages = self.timers.next_deadline().into_iter();
        let peers =
            self.manager.peers.values().map(|peer| peer.standings_again.min(peer.greet_again));
        let clock = (!self.manager.peers.is_empty()).then_some(self.clock_at);
        let next = pages
            .chain(peers)
            .chain(clock)
            .chain([self.dialler.connect_at, self.dialler.review_at]);
        let next = next.chain(self.manager.next_deadline()).chain(self.host_searches.next_wakeup());
        next.min().filter(|at| *at != Tick::NEVER).map(|at| at.0)
    }

    /// Sets the beacon for new connections.
    pub fn set_beacon(&mut self, beacon: Beacon) {
        let has_moved =
            self.beacon.as_ref().is_none_or(|old| old.addresses() != beacon.addresses());
        self.beacon = Some(beacon);
        if has_moved {
            self.greet_relayed_peers();
            self.schedule_peer_review();
        }
    }

    /// Whether a method other than [`SyncEngine::handle`] has left outputs, which the next input returns.
    pub fn has_outputs(&self) -> bool {
        self.manager.has_outputs()
    }

    /// The part of the engine's state that [`answer`](super::answer) needs.
    pub fn handed(&self) -> SharedPeerData {
        self.handed.clone()
    }

    /// The address book.
    pub fn book(&self) -> &Book {
        &self.manager.book
    }

    /// Why a node may not connect; none: it may.
    pub fn refuses(&self, key: &PublicKey) -> Option<String> {
        self.manager.connection_refusal_reason(key)
    }

    /// Adds all held pages.
    fn add_stored_pages(&mut self, replica: &dyn Replica) {
        let light = replica.light_store().map(LightStore::light_pages);
        for id in replica.pages().into_iter().chain(light.into_iter().flatten()) {
            self.pages.entry(id).or_insert_with(|| PageSync::new(id)).seat_calls.is_chosen =
                replica.is_chosen(&id);
            self.dirty.insert(id);
        }
    }

    fn handle_input(&mut self, input: Input, replica: &dyn Replica) {
        match input {
            Input::Joined { peer, address, outbound } => {
                self.on_peer_connected(peer, address, outbound);
                self.limit_hosts(&peer, replica);
            }
            Input::Left { peer } => {
                self.mark_needed_for_sealing(&peer, replica);
                self.on_peer_disconnected(&peer);
            }
            Input::Notice { peer, notice } => self.receive_notice(&peer, &notice, replica),
            Input::Untold { peer } => self.manager.send_standings_soon(&peer),
            Input::Unheard { peer } => self.request_standings(&peer),
            Input::Answered { ask, answer } => self.on_response(ask, answer, replica),
            Input::Misbehaved { peer, .. } => self.manager.penalize(&peer, Penalty::Misbehaved),
            Input::Changed { page } => self.on_page_changed(page, replica),
            Input::Want { page, mut terms, beacons } => {
                if let Some(lookup) = self.page_lookup(&page) {
                    terms.merge(&lookup.terms);
                }
                self.start_page_lookup(page, terms, beacons, replica);
            }
            Input::Unwant { page } => self.cancel_page_lookup(page),
            Input::FollowPolicy { page, wish } => self.set_follow_policy(page, wish, replica),
            Input::Found { beacon, how } => self.on_beacon_discovered(&beacon, how),
            Input::HeardAt { key, addresses } => {
                for address in addresses {
                    self.manager.book.hint(&key, address);
                }
            }
            Input::FoundAt { address, how } => self.on_address_discovered(address, how),
            Input::ConnectFailed { key, addresses, .. } => {
                self.dialler.connecting.retain(|address, _| !addresses.contains(address));
                if let Some(key) = &key {
                    self.mark_needed_for_sealing(key, replica);
                    self.wake_seat_dialling(key);
                }
                let now = self.manager.now;
                self.manager.book.failed(key.as_ref(), &addresses, now);
                self.dialler.connect_at = self.dialler.connect_at.min(now.tick().next());
            }
            Input::Wake => {}
        }
    }

    fn on_peer_connected(&mut self, key: PublicKey, address: SocketAddr, outbound: bool) {
        if !self.add_connected_peer(key, address, outbound) {
            return;
        }

        self.send_greeting(&key, address, true);
        self.send_standings(&key);

        let wanted = self.pages.iter().filter(|(_, page)| page.context.local.is_none());
        let wanted: Vec<Id> = wanted.map(|(id, _)| *id).take(FOLLOW_ROWS_MAX).collect();
        if !wanted.is_empty() {
            let request = Request::Standings(wanted);
            let bytes_max = request.answer_bytes_max();
            self.manager.send_request(&key, request, bytes_max);
        }
    }

    /// Notifies the address book if this node may need another node to seal a page: that node has a seat there, or carries
    /// votes as a peer.
    fn mark_needed_for_sealing(&mut self, key: &PublicKey, replica: &dyn Replica) {
        let is_needed = |(id, page): (&Id, &PageSync)| {
            let Some(held) = replica.held(id) else { return false };
            held.governance.is_named(&self.manager.me)
                && (held.governance.is_named(key) || page.context.peers.contains_key(key))
        };
        if self.manager.book.can_mark_needed(key) && self.pages.iter().any(is_needed) {
            self.manager.book.mark_needed(key);
        }
    }

    /// Handles the end of a connection.
    pub(super) fn on_peer_disconnected(&mut self, key: &PublicKey) {
        let now = self.manager.now;
        if let Some(peer) = self.manager.peers.get(key) {
            let lasted = now.tick().since(peer.since.tick());
            match peer.outbound {
                true if self.counts_as_failed_attempt(key, lasted) => {
                    self.manager.book.parted(key, 0, now);
                }
                true => self.manager.book.parted(key, to_millis(lasted), now),
                false => self.manager.book.on_inbound_closed(key),
            }
        }
        self.manager.remove_peer(key);
    }

    /// The pages that a connected peer holds.
    pub(super) fn pages_of_peer<'a>(&'a self, key: &'a PublicKey) -> impl Iterator<Item = Id> + 'a {
        let pages = self.pages.iter().filter(|(_, page)| page.context.peers.contains_key(key));
        pages.map(|(id, _)| *id)
    }

    /// Asks a peer for its standings on all pages that it holds.
    fn request_standings(&mut self, key: &PublicKey) {
        let followed: Vec<Id> = self.pages_of_peer(key).take(PAGES_TOLD_MAX).collect();
        for pages in followed.chunks(FOLLOW_ROWS_MAX) {
            let request = Request::Standings(pages.to_vec());
            let bytes_max = request.answer_bytes_max();
            self.manager.send_request(key, request, bytes_max);
        }
    }

    fn on_page_changed(&mut self, id: Id, replica: &dyn Replica) {
        if !self.pages.contains_key(&id)
            && (replica.held(&id).is_some() || self.has_light_copy(&id, replica))
        {
            let mut page = PageSync::new(id);
            page.context.request_standings(&mut self.manager);
            self.pages.insert(id, page);
        }
        if let Some(page) = self.pages.get_mut(&id) {
            page.seat_calls.is_chosen = replica.is_chosen(&id);
        }
        self.schedule_peer_review();
        self.dirty.insert(id);
    }

    fn has_light_copy(&self, id: &Id, replica: &dyn Replica) -> bool {
        replica.light_store().is_some_and(|store| store.light_copy(id).is_some())
    }

    /// Requests the bucket of a key in a light copy (N12). The next [`Input::Wake`] sends the requests.
    pub fn want_bucket(&mut self, id: Id, key: Id) {
        if let Some(page) = self.pages.get_mut(&id) {
            page.light.want_bucket(key, self.manager.now.tick());
            self.dirty.insert(id);
            self.start_host_search(id);
        }
    }

    /// The light copies among `copies` whose page a connected peer has.
    pub fn served_light_copies(&self, mut copies: BTreeSet<Id>) -> BTreeSet<Id> {
        copies.retain(|id| {
            self.pages
                .get(id)
                .is_some_and(|page| page.light.has_light_copy() && !page.context.peers.is_empty())
        });
        copies
    }

    /// Begins the lookup of a page, or replaces its terms. The next input sends the requests.
    pub fn start_page_lookup(
        &mut self,
        id: Id,
        terms: LookupTerms,
        beacons: Vec<Beacon>,
        replica: &dyn Replica,
    ) {
        for beacon in &beacons {
            self.add_beacon_to_book(beacon, PeerSource::Page, None);
        }

        let is_light = |store: &dyn LightStore| store.copy_policy(&id) == CopyPolicy::Light;
        let is_light_enough = self.has_light_copy(&id, replica)
            && (!terms.needs_whole || replica.light_store().is_some_and(is_light));
        if replica.held(&id).is_some() || is_light_enough {
            self.on_page_changed(id, replica);
            return self.manager.emit_event(Event::Ready { page: id });
        }

        let lookup = self.pages.get_mut(&id).and_then(|page| page.context.lookup.as_mut());
        if let Some(lookup) = lookup {
            lookup.set_terms(terms, self.manager.now.tick());
        } else {
            let wanted = self.pages.values().filter(|page| page.context.lookup.is_some()).count();
            if wanted >= WANTS_MAX {
                let why = SyncError::TooManyLookups.to_string();
                return self.manager.emit_event(Event::GaveUp { page: id, why });
            }

            self.manager.named.set_beacons(id, &beacons);
            self.manager.update_named_peers(&id);
            let lookup = PageLookup::new(terms, beacons, self.manager.now.tick());
            self.pages.entry(id).or_insert_with(|| PageSync::new(id)).context.lookup = Some(lookup);
            self.schedule_peer_review();
        }
        self.dirty.insert(id);
    }

    /// Ends the lookup of a page, and forgets the page unless it is held, whole or as a light copy.
    fn cancel_page_lookup(&mut self, id: Id) {
        self.schedule_peer_review();
        let Some(page) = self.pages.get_mut(&id) else { return };
        if page.light.has_light_copy() {
            page.end_lookup();
        } else if page.context.local.is_none() {
            self.pages.remove(&id);
            self.handed.withheld_pages().remove(&id);
            self.manager.forget_page_nodes(&id);
            self.dirty.remove(&id);
            self.update_page_timer(id);
        }
    }

    fn set_follow_policy(&mut self, id: Id, policy: FollowPolicy, replica: &dyn Replica) {
        self.on_page_changed(id, replica);
        let page = &mut self.pages.entry(id).or_insert_with(|| PageSync::new(id)).context;
        let was_live = page.policy.pace == Pace::Live;
        page.policy = policy;
        let live = policy.pace == Pace::Live;
        if let Some(ours) = page.local_standing().filter(|_| live != was_live) {
            self.manager.broadcast_notice(&Notice::Follow(Follow { live, standings: vec![ours] }));
        }
    }

    fn run_due_timers(&mut self, replica: &dyn Replica) {
        let now = self.manager.now.tick();
        for ask in self.manager.overdue_requests() {
            self.on_response(ask, Err(AskFailed::TimedOut), replica);
        }

        for id in self.dirty.clone() {
            self.update_page_timer(id);
        }
        let is_due = |id: &Id| self.pages.get(id).is_some_and(|page| page.context.look_at <= now);
        self.dirty.extend(self.timers.due_pages(now).into_iter().filter(is_due));

        let again = self.manager.peers.iter().filter(|(_, peer)| peer.standings_again <= now);
        let again: Vec<PublicKey> = again.map(|(key, _)| *key).collect();
        for key in again {
            let at = self.manager.jittered_deadline(TELL_AGAIN);
            if let Some(peer) = self.manager.peers.get_mut(&key) {
                peer.standings_again = at;
            }
            self.send_standings(&key);
        }

        self.resend_greetings();
        self.detect_clock_change(replica);
        if self.dialler.review_at <= now {
            self.review_peers();
        }
        self.find_more_page_peers(replica);
        if self.dialler.connect_at <= now {
            self.fill_outbound_slots();
        }
    }

    /// Updates all changed pages, until there are no more changes.
    fn update_dirty_pages(&mut self, replica: &dyn Replica) {
        for _ in 0..SETTLE_ROUNDS_MAX {
            for gone in std::mem::take(&mut self.manager.gone) {
                for id in self.pages_of_peer(&gone).collect::<Vec<Id>>() {
                    if let Some(page) = self.pages.get_mut(&id) {
                        page.on_peer_left(&gone);
                    }
                    self.dirty.insert(id);
                }
                self.dialler.connect_at =
                    self.dialler.connect_at.min(self.manager.now.tick().next());
                self.wake_seat_dialling(&gone);
                self.schedule_peer_review();
                self.handed.link_hosts().on_peer_left(&gone);
                self.compare_clocks();
            }

            for asked in std::mem::take(&mut self.manager.orphaned) {
                self.failure_log.record(&asked, AskFailed::Unreachable, self.manager.now.tick());
                self.dispatch_response(&asked, None, replica);
            }

            let dirty = std::mem::take(&mut self.dirty);
            if dirty.is_empty() && self.manager.gone.is_empty() {
                return;
            }
            for id in dirty {
                self.update_page(&id, replica);
                self.update_seat_nodes(&id, replica);
                self.update_page_timer(id);
            }
        }

        // Pages that are still changing are updated again at the next tick.
        let now = self.manager.now.tick();
        for id in std::mem::take(&mut self.dirty) {
            if let Some(page) = self.pages.get_mut(&id) {
                page.context.look_at = now.next();
            }
            self.update_page_timer(id);
        }
    }

    /// Updates the timer of a page that has changed or was removed.
    fn update_page_timer(&mut self, id: Id) {
        self.timers.set(id, self.pages.get(&id).map(PageSync::next_wakeup));
    }

    fn update_page(&mut self, id: &Id, replica: &dyn Replica) {
        let Some(page) = self.pages.get_mut(id) else { return };
        self.manager.audience.add_page(&self.manager.me, *id);
        long_responses::end_expired_waits(&mut page.context, &self.manager);

        self.manager.were_peers_busy = false;
        page.advance(&mut self.manager, replica);
        // Other pages may have taken all requests to the peers, and their responses wake only these pages.
        if self.manager.were_peers_busy {
            page.context.schedule_wakeup(self.manager.now.tick() + BUSY_PEER_RETRY);
        }

        page.update_stall_watches(&self.manager);
        page.offer_when_complete(&self.handed, &mut self.manager);

        let is_kept = page.has_follow_policy() || page.light.has_light_copy();
        let page = &page.context;

        // The list starts at a random peer, so that peers with small keys are not handed out more often.
        let count = page.peers.len();
        let keys = page.peers.keys().cycle().skip(self.manager.random_index(count)).take(count);
        let beacons = keys
            .filter_map(|key| self.manager.peers.get(key)?.beacon.as_ref())
            .filter(|beacon| !beacon.is_expired(self.manager.now.unix))
            .take(PEERS_ANSWER_MAX)
            .cloned()
            .collect();
        self.handed.set_page_beacons(*id, beacons);

        if page.look_at <= self.manager.now.tick() {
            self.dirty.insert(*id);
        }
        if page.local.is_none() && page.lookup.is_none() && !is_kept {
            self.pages.remove(id);
            self.handed.withheld_pages().remove(id);
            self.manager.forget_page_nodes(id);
            self.handed.set_page_beacons(*id, Vec::new());
        }
    }

    /// Repeats the greeting to long-lived connections, for the comparison of clocks.
    fn resend_greetings(&mut self) {
        let now = self.manager.now.tick();
        let due = self.manager.peers.iter().filter(|(_, peer)| peer.greet_again <= now);
        let due: Vec<(PublicKey, SocketAddr)> =
            due.map(|(key, peer)| (*key, peer.address)).collect();
        for (key, address) in due {
            let at = self.manager.jittered_deadline(GREET_AGAIN);
            if let Some(peer) = self.manager.peers.get_mut(&key) {
                peer.greet_again = at;
            }
            self.send_greeting(&key, address, false);
        }
    }

    /// Sends this node's beacon to the relayed peers, which then try its new addresses (N11).
    fn greet_relayed_peers(&mut self) {
        let peers = self.manager.peers.iter().map(|(key, peer)| (*key, peer.address));
        let relayed: Vec<_> = peers.filter(|(_, at)| is_relayed(*at)).collect();
        for (key, address) in relayed {
            self.send_greeting(&key, address, true);
        }
    }

    fn send_greeting(&mut self, key: &PublicKey, seen_as: SocketAddr, is_first: bool) {
        let beacon = self.beacon.iter().filter(|_| is_first);
        let hello = Hello {
            version: super::message::VERSION,
            program: concat!("djdns/", env!("CARGO_PKG_VERSION")).to_owned(),
            time: self.manager.now.unix,
            beacon: beacon.map(|beacon| Rdata(beacon.bytes().into())).collect(),
            seen_as: super::message::Address::of(seen_as),
        };
        self.manager.send_notice(key, &Notice::Hello(hello));
    }

    /// The connected peers, ordered by key.
    pub fn peers(&self) -> Vec<PeerReport> {
        let owing = self.manager.late_peers_without_progress();
        let owes = |key| owing.get(key).map(|at| to_millis(self.manager.now.tick().since(*at)));
        let peers = self.manager.peers.iter();
        peers
            .map(|(key, peer)| PeerReport { owes: owes(key), ..self.build_peer_report(key, peer) })
            .collect()
    }

    fn build_peer_report(
        &self,
        key: &PublicKey,
        peer: &super::peer_manager::ConnectedPeer,
    ) -> PeerReport {
        PeerReport {
            key: *key,
            address: peer.address,
            outbound: peer.outbound,
            how: self.manager.book.get(key).map_or(PeerSource::Inbound, |known| known.source.how),
            since: peer.since.unix,
            program: peer.program.clone(),
            beacon: peer.beacon.clone(),
            seen_as: peer.seen_as,
            pages: self.pages_of_peer(key).collect(),
            credit: peer.credit,
            faults: peer.faults.iter().map(|(what, count)| ((*what).to_owned(), *count)).collect(),
            clock_off: peer.clock.map(|clock| clock - self.manager.wall_clock_at_start()),
            asked: peer.in_flight,
            owes: None,
        }
    }

    /// Every page that is held or wanted, with the terms of its lookup if it is not held, and how many connected peers have it.
    pub fn sources(&self) -> Vec<(Id, Option<LookupTerms>, usize)> {
        let pages = self.pages.iter().map(|(id, page)| (id, &page.context));
        let terms = |page: &PageContext| page.lookup.as_ref().map(|lookup| lookup.terms.clone());
        pages.map(|(id, page)| (*id, terms(page), page.source_peers().count())).collect()
    }

    /// The pages that have not caught up with a node that has a seat for long.
    pub fn stalled_pages(&self) -> Vec<(Id, Stall)> {
        let now = self.manager.now.tick();
        self.pages.iter().filter_map(|(id, page)| Some((*id, page.find_stall(now)?))).collect()
    }

    /// The sync state of a page.
    pub fn progress(&self, id: &Id) -> Option<Progress> {
        self.pages.get(id).map(|page| page.progress(&self.manager))
    }
}
