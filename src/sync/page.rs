//! The sync of one page with all peers that hold it (N2 to N5).
//!
//! After every event the page is evaluated again: what to request follows from the standings of this node and its
//! peers, not from a script with steps. So a lost or late answer leaves nothing stuck. The work itself is done by
//! [`CatchUp`], [`SnapshotSync`], [`Reconciliation`] and [`WantList`].

mod arriving;
mod ladders;
mod watching;

use djdns_base::{
    id::{Id, Kind},
    key::PublicKey,
    time::Tick,
    util::sort::CompactSort,
};
use djdns_governance::{covered::is_covered, seal::SealRecord};
use djdns_page::{entry::Rdata, trie::Trie};

use super::{
    Beside, Event, LocalPage, Pace, Progress, Replica, Verdict, announce,
    catch_up::{CatchUp, CatchUpStep},
    context::PageContext,
    deferred::DeferredStatements,
    delta_codec::statement_id,
    dialling::{SeatDialSchedule, SourceSummary},
    error::SyncError,
    fork_search, future_seals,
    ladder::LadderSync,
    light::{LightSync, SnapshotNextStep},
    message::{
        CertificatesRequest, News, Notice, OpenAnswer, Parts, Request, Standing, StatementsRequest,
    },
    peer_manager::PeerManager,
    peer_state::{LocalPageState, PeerState},
    reconcile::Reconciliation,
    rounds,
    small_page::SmallPage,
    snapshot::SnapshotSync,
    stall::StallWatch,
    want_list::{WantList, ballot_targets},
};
use crate::limits::*;

/// One page.
pub(crate) struct PageSync {
    pub context: PageContext,
    pub light: LightSync,
    catch_up: CatchUp,
    snapshot: SnapshotSync,
    ladder: LadderSync,
    reconciliation: Reconciliation,
    want_list: WantList,
    is_in_step: bool,
    /// The fetch of what nodes with seats have shown, and of what other peers claim.
    seat_watch: StallWatch,
    claim_watch: StallWatch,
    /// The number of responses that have brought new statements.
    admitted: u64,
    /// With [`Pace::Every`]: until when changes are fetched, and when they are the next time.
    pull_until: Tick,
    pull_at: Tick,
    /// Bytes of the state at a seal, counted only if they are limited (N8).
    size: Option<(Id, u64)>,
    /// The seal and the limit for which "too large" was reported.
    too_large: Option<(Id, u64)>,
    /// When more peers that hold the page are looked for, in ticks, and how often that was done in a row.
    pub meet_at: Tick,
    pub meetings: u32,
    pub seat_calls: SeatDialSchedule,
    pub supply: SourceSummary,
    /// The page that links to this page (D11).
    pub parent: Option<Id>,
    /// Until when queries wait for the open statements, after the page has arrived.
    arriving_until: Tick,
    /// Until when queries wait for a host, after a stranger has sent the page (N16).
    awaits_host_until: Tick,
    /// The peers whose open set has changed while the page arrived. They may have sealed it, so their standing is requested.
    unconfirmed: Vec<PublicKey>,
}

impl PageSync {
    pub(crate) fn new(id: Id) -> PageSync {
        PageSync {
            context: PageContext::new(id),
            light: LightSync::default(),
            catch_up: CatchUp::default(),
            snapshot: SnapshotSync::default(),
            ladder: LadderSync::default(),
            reconciliation: Reconciliation::default(),
            want_list: WantList::default(),
            is_in_step: false,
            seat_watch: StallWatch::default(),
            claim_watch: StallWatch::default(),
            admitted: 0,
            pull_until: Tick::START,
            pull_at: Tick::START,
            size: None,
            too_large: None,
            meet_at: Tick::START,
            meetings: 0,
            seat_calls: SeatDialSchedule::new(),
            supply: SourceSummary::default(),
            parent: None,
            arriving_until: Tick::START,
            awaits_host_until: Tick::START,
            unconfirmed: Vec::new(),
        }
    }

    /// When the next timer of the page is due.
    pub(crate) fn next_wakeup(&self) -> Tick {
        self.context.look_at.min(self.meet_at).min(self.seat_calls.at)
    }

    /// Whether the peers of this node get the changes of the page without delay.
    pub(crate) fn forwards_changes_at_once(&self) -> bool {
        self.context.local.is_some()
            && self.context.policy.pace == Pace::Live
            && self.too_large.is_none()
    }

    /// Whether the operator chose how the page is followed.
    pub(crate) fn has_follow_policy(&self) -> bool {
        self.context.policy != PageContext::new(self.context.id).policy
    }

    /// Updates this node's standing, notifies peers of it, and requests what is missing.
    pub(crate) fn advance(&mut self, manager: &mut PeerManager, replica: &dyn Replica) {
        self.context.look_at = Tick::NEVER;
        for until in [self.arriving_until, self.awaits_host_until] {
            if until > manager.now.tick() {
                self.context.schedule_wakeup(until);
            }
        }

        rounds::exchange_seal_votes(&mut self.context, &mut self.want_list, manager, replica);
        let held = replica.held(&self.context.id);
        self.run_ladder(held.as_ref(), manager, replica);
        self.refresh_local_standing(held.as_ref(), manager, None);
        if let Some(held) = &held {
            announce::send_due_announcements(held, &mut self.context, manager);
        }

        let pulls = self.should_fetch_now(manager);
        if held.is_none() {
            self.update_known_seal(replica);
        }
        if let Some(store) =
            replica.light_store().filter(|_| held.is_none() || self.light.has_light_copy())
        {
            self.light.advance(pulls, &mut self.context, manager, store);
        }
        if !pulls {
            return;
        }

        future_seals::release_due_seals(&mut self.context, manager);
        match &held {
            Some(held) if self.check_size_limit_exceeded(held, manager, replica) => return,
            None => self.run_lookup(manager, replica),
            Some(held) => {
                self.catch_up(held, manager, replica);
                let may_begin = !self.catch_up.is_active() && !self.snapshot.has_target();
                let page = &mut self.context;
                self.reconciliation.run(may_begin, page, &self.want_list, manager);
                self.retry_deferred(manager);
                self.want_missing_log_statements(replica);
            }
        }

        self.want_list.request_missing(&mut self.context, manager);
        self.report_if_in_sync(manager, replica);

        let page = &mut self.context;
        rounds::report_synced_peers(page, &self.reconciliation, &self.want_list, manager, replica);
    }

    fn update_known_seal(&mut self, replica: &dyn Replica) {
        let page = &mut self.context;
        let wanted = page.lookup.as_ref().map(|lookup| lookup.terms.name.clone());
        let name = wanted.or_else(|| Some(replica.light_store()?.light_copy(&page.id)?.name));
        let Some(name) = name else { return };

        // The download's target and the peers' failures were judged by the previous seal.
        let known = replica.known_seal(&page.id, &name);
        if std::mem::replace(&mut page.known_seal, known) != known {
            self.snapshot.stop();
            page.peers.values_mut().for_each(PeerState::reset);
        }
    }

    /// Whether changes are to be fetched now (N8).
    fn should_fetch_now(&mut self, manager: &mut PeerManager) -> bool {
        let now = manager.now.tick();
        match self.context.policy.pace {
            Pace::Paused => false,
            Pace::Live => true,
            Pace::Every(_) if now < self.pull_until => {
                self.context.schedule_wakeup(self.pull_until);
                true
            }
            Pace::Every(span) if now >= self.pull_at => {
                self.pull_at = manager.jittered_deadline(span);
                self.pull_until = now + PULL_TIME;
                self.context.request_standings(manager);
                self.context.schedule_wakeup(self.pull_until.min(self.pull_at));
                true
            }
            Pace::Every(_) => {
                self.context.schedule_wakeup(self.pull_at);
                false
            }
        }
    }

    /// Whether the page has grown beyond its limit. If so, no more of it is fetched, and that is reported once (N8).
    fn check_size_limit_exceeded(
        &mut self,
        held: &LocalPage,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) -> bool {
        let limit = self.context.policy.bytes_max;
        self.context.is_sealed_here = limit.is_some() && held.governance.is_named(&manager.me);
        let Some(max) = limit.filter(|_| !self.context.is_sealed_here) else { return false };

        let page = held.governance.page();
        let seal = page.seal();
        let counted = self.size.filter(|(at, _)| *at == seal).map(|(_, bytes)| bytes);
        let bytes = counted.unwrap_or_else(|| total_leaf_bytes(page.state()));
        self.size = Some((seal, bytes));
        let bytes = bytes.max(replica.disk_bytes(&page.id()));
        if bytes <= max {
            self.too_large = None;
            return false;
        }

        self.stop_fetching();
        if self.too_large.replace((seal, max)) != Some((seal, max)) {
            let why = SyncError::Outgrown { bytes, max }.message();
            manager.emit_event(Event::Stuck { page: self.context.id, why });
        }
        true
    }

    /// Drops everything that is being fetched, except single statements.
    fn stop_fetching(&mut self) {
        self.catch_up.stop();
        self.snapshot.stop();
        self.reconciliation.stop();
    }

    /// Ends the search for the whole page. Its light copy stays.
    pub(crate) fn end_lookup(&mut self) {
        self.context.lookup = None;
        self.snapshot.stop();
    }

    /// Looks for a page that is wanted and not held, and fetches it from the peers that have it.
    fn run_lookup(&mut self, manager: &mut PeerManager, replica: &dyn Replica) {
        let now = manager.now.tick();
        let page = &mut self.context;
        let has_source = page.source_peers().next().is_some();
        let Some(lookup) = &mut page.lookup else { return };
        if lookup.has_timed_out(now)
            && !self.snapshot.has_genesis()
            && manager.arriving_bytes(&page.id) == 0
        {
            let why = if page.peers.is_empty() { SyncError::NoSource } else { SyncError::Withheld };
            self.snapshot.stop();
            return page.abandon_lookup(why.to_string(), manager);
        }

        let asks_now = !has_source && lookup.take_due_poll(manager);
        let wake_at = lookup.next_wakeup(now);
        let rests_until = lookup.download_paused_until(now);
        if asks_now {
            page.request_standings(manager);
        }
        wake_at.into_iter().chain(rests_until).for_each(|at| page.schedule_wakeup(at));
        if rests_until.is_some() {
            return;
        }

        if !self.snapshot.is_active() && !page.peers.is_empty() {
            self.snapshot.begin(0, replica.stashed(&page.id));
        }
        if let Some((offer, store)) = self.snapshot.target_offer().zip(replica.light_store()) {
            match self.light.choose_light_or_full(&offer, page, manager, store) {
                SnapshotNextStep::Continue => {}
                SnapshotNextStep::Wait => return,
                SnapshotNextStep::Stop => {
                    self.snapshot.stop();
                    return page.schedule_wakeup(now);
                }
            }
        }

        self.run_snapshot(None, manager, replica);
    }

    /// Brings the page to the highest seal of any peer: by replaying seals, or with a snapshot.
    fn catch_up(&mut self, held: &LocalPage, manager: &mut PeerManager, replica: &dyn Replica) {
        if self.context.local.as_ref().is_some_and(|local| local.is_forked) {
            self.catch_up.stop();
            return self.snapshot.stop();
        }
        fork_search::search_for_forks(held, &mut self.context, manager, replica);

        let mut held = held.clone();
        while !self.snapshot.is_active() {
            let page = &mut self.context;
            match self.catch_up.step(&held, page, &mut self.want_list, manager, replica) {
                CatchUpStep::Wait => return,
                CatchUpStep::Applied(peer) => {
                    let Some(next) = replica.held(&page.id) else { return };
                    self.refresh_local_standing(Some(&next), manager, Some(&peer));
                    if self.check_size_limit_exceeded(&next, manager, replica) {
                        return;
                    }
                    held = next;
                }
                CatchUpStep::TooFar => {
                    let height = held.governance.page().height();
                    self.snapshot.begin(height, replica.stashed(&page.id));
                }
            }
        }

        self.run_snapshot(Some(&held), manager, replica);
    }

    fn run_snapshot(
        &mut self,
        held: Option<&LocalPage>,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        let installed = self.snapshot.run(held, &mut self.context, manager, replica);
        if let Some(source) = installed {
            self.refresh_local_standing(
                replica.held(&self.context.id).as_ref(),
                manager,
                Some(&source),
            );
            self.context.schedule_wakeup(manager.now.tick());
        }
    }

    /// Updates this node's standing, and notifies the page's followers of the changes. `source` has the news already,
    /// so it gets only the standing.
    fn refresh_local_standing(
        &mut self,
        held: Option<&LocalPage>,
        manager: &mut PeerManager,
        source: Option<&PublicKey>,
    ) {
        let page = &mut self.context;
        let Some(held) = held else {
            if page.local.take().is_some() {
                let leave = Notice::Leave(vec![page.id]);
                for peer in page.peers.keys() {
                    manager.send_notice(peer, &leave);
                }
            }
            return;
        };

        let standing = Standing::of(held);
        let before = page.local.replace(LocalPageState::from_page(held));
        match before {
            None => self.announce_arrival(manager),
            Some(before) if before.standing == standing => {}
            Some(before) => self.announce_change(&before, held, manager, source),
        }
    }

    /// Notifies peers that follow the page of the new standing, with the ids of new statements.
    fn announce_change(
        &mut self,
        before: &LocalPageState,
        held: &LocalPage,
        manager: &mut PeerManager,
        source: Option<&PublicKey>,
    ) {
        let page = &mut self.context;
        let Some(local) = &page.local else { return };
        let previous = before.standing;
        let is_same_seal = previous.seal == local.standing.seal;

        // Statements that did not count at the last seal may count at this one, here and at peers (N3).
        let must_compare = !is_same_seal && !self.want_list.deferred.is_empty();
        for state in page.peers.values_mut() {
            // A peer that had nothing more than this node has still nothing more.
            if (state.standing.seal, state.standing.open) == (previous.seal, previous.open) {
                state.compared = Some(previous.open);
            }
            if must_compare {
                state.compared = None;
            }
        }
        if is_same_seal {
            self.want_list.deferred.on_statement_admitted();
        } else {
            self.want_list.deferred = DeferredStatements::default();
        }

        if local.is_forked && !before.is_forked {
            manager.emit_event(Event::Forked { page: page.id });
        }
        // After a decision of the operator, peers that were of no use may be of use (T4).
        if !local.forks.decisions().eq(before.forks.decisions()) {
            page.peers.values_mut().for_each(PeerState::reset);
        }
        if source.is_none() {
            self.seat_calls.allow_visit_now(manager.now.tick());
        }

        announce::announce_new_standing((previous.seal, &before.open), held, source, page, manager);
    }

    /// Records the standing of a peer.
    pub(crate) fn on_standing(
        &mut self,
        peer: &PublicKey,
        standing: Standing,
        live: bool,
        manager: &mut PeerManager,
    ) {
        self.unconfirmed.retain(|other| other != peer);
        if self.awaits_host_until > manager.now.tick() {
            self.arriving_until = manager.now.tick() + NEW_PAGE_HOLD_BACK_TIMEOUT;
        }
        let Some(state) = self.context.peers.get_mut(peer) else {
            let state = PeerState::new(standing, live, manager.now.tick());
            self.context.peers.insert(*peer, state);
            manager.audience.record_shown_page(peer, self.context.id);
            self.meetings = 0;
            self.meet_at = self.meet_at.min(manager.jittered_deadline(MEET_FIRST));
            return;
        };
        state.live = live;
        if state.update_standing(standing, manager) {
            self.want_list.on_peer_advanced(peer);
        }
    }

    /// Records the standing of a peer that follows the page as it did before, or not at all.
    pub(crate) fn on_new_standing(
        &mut self,
        peer: &PublicKey,
        standing: Standing,
        manager: &mut PeerManager,
    ) {
        let live = self.context.peers.get(peer).is_some_and(|state| state.live);
        self.on_standing(peer, standing, live, manager);
    }

    /// Takes the ids of new statements that a peer has.
    pub(crate) fn on_news(
        &mut self,
        peer: &PublicKey,
        news: &News,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        self.on_new_standing(peer, news.standing, manager);
        let page = &self.context;
        // Statements may not count at another seal: that seal is fetched first, if it is due (N3).
        let passes = page
            .peers
            .get(peer)
            .is_some_and(|state| page.exchanges_statements_with(state, manager.now));
        if passes && page.policy.pace == Pace::Live {
            self.want_list.on_news(peer, &news.ids, page, replica);
        }
    }

    /// Removes a peer that is disconnected or holds the page no longer.
    pub(crate) fn on_peer_left(&mut self, peer: &PublicKey) {
        if self.context.peers.remove(peer).is_some() {
            self.meetings = 0;
        }
        self.unconfirmed.retain(|other| other != peer);
        self.light.on_peer_left(peer);
        self.reconciliation.on_peer_left(peer);
        self.catch_up.on_peer_left(peer);
        self.want_list.on_peer_left(peer);
    }

    /// Asks each peer once for the statements that are missing from the log (T3). No peer may have them any more.
    fn want_missing_log_statements(&mut self, replica: &dyn Replica) {
        let missing = replica.missing_statements(&self.context.id);
        // One peer after the other, since the want list remembers only a few for each statement.
        if missing.first().is_none_or(|first| self.want_list.contains(first)) {
            return;
        }

        let hash = Id::hash(&missing.iter().map(|id| &id.as_bytes()[..]).collect::<Vec<_>>());
        let mut peers = self.context.peers.iter_mut();
        let unasked = peers.find(|(_, state)| state.asked_for_missing != Some(hash));
        let Some((peer, state)) = unasked else { return };
        state.asked_for_missing = Some(hash);
        let peer = *peer;
        self.want_list.add_referenced_ids(&peer, missing.iter(), &self.context, replica);
    }

    /// Requests deferred statements again, when their time has come: they may have waited for another statement.
    fn retry_deferred(&mut self, manager: &mut PeerManager) {
        let is_settled = self.want_list.is_empty() && !self.reconciliation.is_active();
        let Some(at) = self.want_list.deferred.poll_retry_time(is_settled, manager) else { return };
        let page = &mut self.context;
        if at <= manager.now.tick() {
            future_seals::recheck_listed_statements(page);
            page.peers.values_mut().for_each(|state| state.compared = None);
            page.schedule_wakeup(manager.now.tick().next());
        } else {
            page.schedule_wakeup(at);
        }
    }

    /// Hands statements of a peer to the replica. Seals among them are evidence of another history (T4).
    fn admit_statements(
        &mut self,
        peer: &PublicKey,
        statements: Vec<(Id, Vec<u8>)>,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        let page = self.context.id;
        let (records, mut statements): (Vec<_>, Vec<_>) =
            statements.into_iter().partition(|(_, bytes)| SealRecord::decode(bytes).is_ok());
        statements.sort_compact_by_key(|(_, bytes)| admission_order(bytes));
        let records = records
            .into_iter()
            .filter_map(|(id, bytes)| Some((id, SealRecord::decode(&bytes).ok()?)));
        let (record_ids, records): (Vec<Id>, Vec<SealRecord>) = records.unzip();
        let (ids, bytes): (Vec<Id>, Vec<Vec<u8>>) = statements.into_iter().unzip();

        let mut verdicts = Vec::new();
        if !bytes.is_empty() {
            verdicts.extend(ids.into_iter().zip(replica.admit(&page, peer, bytes)));
        }
        if !records.is_empty() {
            let judged = replica.forks(&page, peer, records);
            verdicts.extend(record_ids.into_iter().zip(judged));
        }

        if verdicts.iter().any(|(_, verdict)| *verdict == Verdict::New) {
            self.admitted += 1;
            self.context.reward_peer(peer, manager);
            manager.record_news_from(peer);
            self.refresh_local_standing(replica.held(&page).as_ref(), manager, Some(peer));
        }

        // Deferred after the refresh, because they were judged with all that is new.
        for (id, verdict) in verdicts {
            match verdict {
                Verdict::New | Verdict::Known => {}
                Verdict::NotNow(_) => self.want_list.deferred.defer(id, manager),
                Verdict::Fault(what) => manager.ban_for_false_data(peer, what),
            }
        }
    }

    /// Reports once that nothing is left to fetch.
    fn report_if_in_sync(&mut self, manager: &mut PeerManager, replica: &dyn Replica) {
        let page = &self.context;
        let is_idle = !self.catch_up.is_active()
            && !self.snapshot.is_active()
            && !self.reconciliation.is_active()
            && self.want_list.is_empty();
        let is_in_step = is_idle
            && !page.peers.is_empty()
            && page
                .peers
                .values()
                .all(|state| page.has_nothing_to_fetch_from(state, manager.now.unix));

        if is_in_step && !self.is_in_step {
            replica.note_in_step(&page.id);
            manager.emit_event(Event::InStep { page: page.id });
        }
        if is_in_step && self.unconfirmed.is_empty() {
            self.arriving_until = Tick::START;
        }
        if is_in_step {
            replica.note_peers_in_step(&page.id, &mut page.peers.keys());
        }
        self.is_in_step = is_in_step;
        if is_in_step && matches!(page.policy.pace, Pace::Every(_)) {
            self.pull_until = self.pull_until.min(manager.now.tick() + SETTLE_TIME);
        }
    }

    /// The standing of each peer that holds the page.
    fn peer_standings(&self, manager: &PeerManager) -> Vec<Beside> {
        let page = &self.context;
        let silent = manager.unresponsive_peers();
        let beside = |(key, state): (&PublicKey, &PeerState)| Beside {
            key: *key,
            height: state.standing.height,
            is_matched: page.has_nothing_to_fetch_from(state, manager.now.unix)
                && !page.is_on_other_history(state),
            is_elsewhere: page.is_on_other_history(state),
            is_silent: silent.contains(key),
        };
        page.peers.iter().map(beside).collect()
    }

    /// The bytes that have arrived of a snapshot, of its ladder, and of unfinished responses.
    fn fetched_bytes(&self, manager: &PeerManager) -> u64 {
        let complete = self.snapshot.progress().0 + self.ladder.received_bytes();
        complete + manager.arriving_bytes(&self.context.id)
    }

    pub(crate) fn progress(&self, manager: &PeerManager) -> Progress {
        let (_, fetched_thousandths) = self.snapshot.progress();
        Progress {
            height: self.context.local_standing().map(|ours| ours.height),
            peers: self.peer_standings(manager),
            is_in_step: self.is_in_step || self.light.is_in_step,
            is_snapshot: self.snapshot.is_active(),
            fetched_bytes: self.fetched_bytes(manager),
            fetched_thousandths,
            lacking: self.want_list.len(),
            postponed: self.context.postponed_seal(manager.now.unix),
        }
    }
}

/// Answers to requests. `None` in place of the items: the request failed.
impl PageSync {
    pub(crate) fn on_open_set_response(
        &mut self,
        peer: &PublicKey,
        asked: &Parts,
        answer: Option<OpenAnswer>,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        let page = &mut self.context;
        if self.light.take_pending_request(peer, &Request::Open(asked.clone())) {
            return self.light.on_open_set_response(peer, asked, answer, page, manager);
        }

        let open_set = |page: &PageContext| page.peers.get(peer).map(|state| state.standing.open);
        let before = open_set(page);
        let found = self.reconciliation.on_open_set_response(peer, asked, answer, page, manager);
        if open_set(page) != before
            && self.arriving_until > manager.now.tick()
            && !self.unconfirmed.contains(peer)
            && page.send_request(peer, Request::Standings(vec![page.id]), manager)
        {
            self.unconfirmed.push(*peer);
        }

        if !self.want_list.add_reconciled_ids(peer, found, page, replica) {
            self.reconciliation.on_want_list_full(peer);
        }
    }

    /// Takes a small page with its open statements (N16).
    pub(crate) fn on_small_page(
        &mut self,
        peer: &PublicKey,
        mut small: SmallPage,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        let open = std::mem::take(&mut small.statements);
        self.on_new_standing(peer, small.standing, manager);
        if self.snapshot.on_small_page(peer, small, &mut self.context, manager, replica).is_none() {
            return;
        }
        self.refresh_local_standing(replica.held(&self.context.id).as_ref(), manager, Some(peer));

        let mut statements = Vec::new();
        for Rdata(bytes) in open {
            statements.extend(statement_id(&bytes).map(|id| (id, bytes.into_vec())));
        }
        self.admit_statements(peer, statements, manager, replica);

        // A stranger's copy may be old, and has come faster than a connection to the hosts that the parent names.
        if self.parent.is_some_and(|parent| !manager.named.has_seat(&parent, peer)) {
            self.awaits_host_until = manager.now.tick()
                + (manager.round_trip_time(peer) * 4).clamp(HOST_WAIT_MIN, HOST_SEARCH_PAUSE);
        }
    }

    /// Takes an answer that is a list of items.
    pub(crate) fn on_items(
        &mut self,
        peer: &PublicKey,
        request: &Request,
        items: Option<Vec<Rdata>>,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        let page = &mut self.context;
        if self.light.take_pending_request(peer, request)
            && let Some(store) = replica.light_store()
        {
            return self.light.on_items(peer, request, items, page, manager, store);
        }

        let snapshot = &mut self.snapshot;
        match request {
            Request::Genesis(_) => snapshot.on_genesis(peer, items, page, manager, replica),
            Request::Subtrees(parts) => {
                snapshot.on_parts(peer, parts, items, page, manager, replica);
            }
            Request::Window(at) => snapshot.on_window(peer, *at, items, page, manager),
            Request::Seals(next) => self.on_seals(peer, next.above(), items, manager, replica),
            Request::Statements(named) => {
                self.on_statements(peer, named, items, manager, replica);
            }
            _ => {}
        }
    }

    /// Ends a request for seals above one that is no longer the newest here.
    pub(crate) fn on_outdated_seals(&mut self, peer: &PublicKey, above: CertificatesRequest) {
        self.catch_up.on_outdated_response(peer, above);
    }

    fn on_seals(
        &mut self,
        peer: &PublicKey,
        above: CertificatesRequest,
        items: Option<Vec<Rdata>>,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        let page = &mut self.context;
        let want_list = &mut self.want_list;
        if future_seals::on_seals(peer, above, items.as_deref(), page, want_list, manager, replica)
        {
            return;
        }

        let evidence = self.catch_up.on_seals(peer, above, items, page, manager);
        let Some(evidence) = evidence else { return };
        if fork_search::on_evidence(peer, above, evidence, page, manager, replica) {
            self.refresh_local_standing(
                replica.held(&self.context.id).as_ref(),
                manager,
                Some(peer),
            );
            self.context.back_off_peer(peer, manager);
        }
    }

    fn on_statements(
        &mut self,
        peer: &PublicKey,
        asked: &StatementsRequest,
        items: Option<Vec<Rdata>>,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        let is_answer = items.is_some();
        let page = &mut self.context;
        let received = self.want_list.on_statements(peer, asked, items, page, manager);
        let mut rest = self.catch_up.on_statements(peer, asked, received, is_answer, manager);

        // Covered operations count only with their seal, which may have been applied meanwhile.
        rest.retain(|(_, bytes)| !(asked.is_for_seal() && is_covered(bytes)));
        if !rest.is_empty() {
            let targets = ballot_targets(&rest);
            self.admit_statements(peer, rest, manager, replica);
            self.want_list.add_referenced_ids(peer, targets.iter(), &self.context, replica);
        }
        if !is_answer {
            self.context.on_peer_timeout(peer, manager);
        }
    }
}

/// Bytes of all leaves of a state.
fn total_leaf_bytes(state: &Trie) -> u64 {
    state.iter().map(|(key, value)| (key.as_bytes().len() + value.len()) as u64).sum()
}

/// The order in which statements of one answer are admitted, so that each comes after the statements that it depends
/// on: presences, then the rest by the number of their kind.
fn admission_order(bytes: &[u8]) -> u8 {
    const PRESENCE_TAG: u8 = Kind::Presence as u8;
    match bytes.get(1) {
        Some(&PRESENCE_TAG) => 0,
        Some(kind) if *kind == Kind::Ballot as u8 => 10,
        Some(kind) => *kind,
        None => u8::MAX,
    }
}
