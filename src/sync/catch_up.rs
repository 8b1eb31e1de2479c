//! Applies the next seals of a page one by one, when this node is a few seals behind (N3).
//!
//! A seal's certificate is checked before any statement that it lists is requested. So an invented seal causes no
//! requests for statements that do not exist.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use djdns_base::{
    id::Id,
    key::{KnownKeys, PublicKey},
    time::Tick,
};
use djdns_governance::{
    Refusal, covered::BatchCoverage, limits::*, seal::SealRecord, statement::Statement,
};
use djdns_page::entry::Rdata;

use super::{
    FetchedSeal, LocalPage, Replica,
    context::PageContext,
    delta_codec::statement_id,
    error::SyncError,
    fork_search,
    future_seals::hold_back_seals,
    message::{CertificatesRequest, Request, StatementsRequest},
    peer_manager::PeerManager,
    peer_state::{PeerState, is_seal_due},
    seal_delta,
    seals::{check_next_seal, listed_statement_ids, read_seals, statement_kind},
    want_list::WantList,
};
use crate::limits::*;

/// The catch-up of one page.
#[derive(Default)]
pub(crate) struct CatchUp {
    batch: Option<SealBatch>,
    /// Peers that still owe the seals above a height, and were so late that another peer was asked.
    overtaken: BTreeMap<PublicKey, u64>,
}

/// The result of [`CatchUp::step`].
pub(crate) enum CatchUpStep {
    /// It waits for an answer, or there is nothing to fetch.
    Wait,
    /// It applied a seal that this peer gave.
    Applied(PublicKey),
    /// This node is too far behind to replay seals: it needs a snapshot (N5).
    TooFar,
}

/// Consecutive seals from one peer, requested or being applied.
struct SealBatch {
    peer: PublicKey,
    /// The height above which they were requested.
    above: u64,
    /// Whether the request is still in flight.
    is_asked: bool,
    /// When its response becomes late.
    late_at: Tick,
    records: VecDeque<SealRecord>,
    /// The seal whose certificate was checked. The fields below are about its statements.
    checked: Option<Id>,
    /// The missing statements, each with the peer that was asked for it and when its answer is late.
    lacking: BTreeMap<Id, Option<(PublicKey, Tick)>>,
    /// The received statements, each with its sender.
    received: BTreeMap<Id, (Statement, PublicKey)>,
    /// Statements that came along with the seals.
    attached: BTreeMap<Id, Vec<u8>>,
    /// Peers that have none of the missing statements.
    peers_without: BTreeSet<PublicKey>,
}

impl SealBatch {
    fn new(peer: PublicKey, above: u64, late_at: Tick) -> SealBatch {
        SealBatch {
            peer,
            above,
            is_asked: true,
            late_at,
            records: VecDeque::new(),
            checked: None,
            lacking: BTreeMap::new(),
            received: BTreeMap::new(),
            attached: BTreeMap::new(),
            peers_without: BTreeSet::new(),
        }
    }

    /// Whether it waits for the answer of this peer.
    fn awaits_response(&self, peer: &PublicKey, above: CertificatesRequest) -> bool {
        self.is_asked && self.peer == *peer && self.above == above.height
    }

    /// Adds a missing statement. Its id does not cover its signature, so the signature is checked now, while the sender
    /// is known.
    fn add_statement(&mut self, id: Id, bytes: &[u8], from: PublicKey) -> Result<(), String> {
        let statement = Statement::admit_listed(&KnownKeys::default(), bytes)
            .map_err(|why| format!("the statement {}: {why}", id.short()))?;
        self.lacking.remove(&id);
        self.received.insert(id, (statement, from));
        Ok(())
    }

    /// Adds the missing statements that came with the seals.
    fn add_attached_statements(&mut self) -> Result<(), String> {
        let lacking: Vec<Id> = self.lacking.keys().copied().collect();
        for id in lacking {
            let Some(bytes) = self.attached.remove(&id) else { continue };
            self.add_statement(id, &bytes, self.peer)?;
        }
        Ok(())
    }

    /// Checks the operations that came without a signature, once all batches of their seal are here. Those that no
    /// batch proves are missing again: their sender may have them from a seal of another history.
    ///
    /// # Errors
    /// The sender of the seal itself sent such an operation.
    fn check_unsigned_operations(
        &mut self,
        record: &SealRecord,
        replica: &dyn Replica,
    ) -> Result<(), String> {
        let has_covered = || self.received.values().any(|(statement, _)| statement.is_covered());
        if !self.lacking.is_empty() || !has_covered() {
            return Ok(());
        }

        let find = |id: &Id| match self.received.get(id) {
            Some((batch, _)) => Some(batch.clone()),
            None => Statement::reopen(&replica.stored(&record.seal.page, id)?).ok(),
        };
        let support = record.contents.batches.iter().chain(&record.contents.ballots);
        let cover =
            BatchCoverage::new(&record.contents, &support.filter_map(find).collect::<Vec<_>>());

        let unproved = self.received.extract_if(.., |_, (statement, _)| {
            statement.is_covered() && !cover.covers_operation(statement)
        });
        for (id, (_, from)) in unproved {
            if from == self.peer {
                return Err(format!("the statement {}: {}", id.short(), Refusal::NotCovered));
            }
            self.peers_without.insert(from);
            self.lacking.insert(id, None);
        }
        Ok(())
    }

    /// Starts to collect the statements that a checked seal lists.
    ///
    /// # Errors
    /// A statement that came with the seals is invalid.
    fn begin_seal(
        &mut self,
        record: &SealRecord,
        page: &Id,
        replica: &dyn Replica,
    ) -> Result<(), String> {
        self.checked = Some(record.seal.id());
        self.lacking = listed_statement_ids(&record.contents)
            .filter(|id| replica.stored(page, id).is_none())
            .map(|id| (*id, None))
            .collect();
        self.received.clear();
        self.peers_without.clear();

        self.add_attached_statements()
    }
}

impl CatchUp {
    pub(crate) fn is_active(&self) -> bool {
        self.batch.is_some()
    }

    /// The number of statements that have arrived for the next seal.
    pub(crate) fn received_statement_count(&self) -> usize {
        self.batch.as_ref().map_or(0, |batch| batch.received.len())
    }

    /// Drops the seals that are being applied or requested.
    pub(crate) fn stop(&mut self) {
        self.batch = None;
    }

    pub(crate) fn on_peer_left(&mut self, peer: &PublicKey) {
        self.overtaken.remove(peer);
    }

    /// Applies the next seal, or asks the best peer that is ahead for more.
    pub(crate) fn step(
        &mut self,
        held: &LocalPage,
        page: &mut PageContext,
        want_list: &mut WantList,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) -> CatchUpStep {
        if let Some(batch) = &self.batch {
            if !batch.is_asked {
                return self.apply_next_seal(held, page, want_list, manager, replica);
            }
            if batch.late_at > manager.now.tick() {
                page.schedule_wakeup(batch.late_at);
                return CatchUpStep::Wait;
            }
        }

        let is_late = self.batch.is_some();
        self.request_seals(held, is_late, page, manager)
    }

    /// Asks a peer for the next seals. `is_late` means that another peer was asked before, and its response is late.
    fn request_seals(
        &mut self,
        held: &LocalPage,
        is_late: bool,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) -> CatchUpStep {
        let Some(ours) = page.local_standing() else { return CatchUpStep::Wait };
        let now = manager.now.tick();
        let unix = manager.now.unix;
        let is_ahead = |state: &PeerState| {
            state.standing.height > ours.height
                && !state.has_future_seal(unix)
                && state.avoided_until <= now
        };
        let mut peers = page.available_peers(now, is_ahead);
        if is_late {
            let late = manager.late_peers();
            peers.retain(|peer| !late.contains_key(peer) && !self.overtaken.contains_key(peer));
        }

        // A snapshot skips the votes, so every peer is asked for the seals first (N18).
        let may_have_seals = |peer: &PublicKey| {
            page.peers.get(peer).is_some_and(|state| state.no_seals != Some(ours.height))
        };
        if peers.iter().any(may_have_seals) {
            peers.retain(may_have_seals);
        }
        let Some(peer) = manager.choose_best_peer(peers) else { return CatchUpStep::Wait };
        let Some(state) = page.peers.get(&peer) else { return CatchUpStep::Wait };

        let behind = state.standing.height - ours.height;
        let has_no_seals = state.no_seals == Some(ours.height);
        if !is_late && (behind > SEALS_REPLAYED_MAX as u64 || has_no_seals) {
            return CatchUpStep::TooFar;
        }

        let next = seal_delta::build_request(&held.governance);
        let late_at = manager.late_at(&peer);
        if page.send_request(&peer, Request::Seals(next), manager) {
            let before = self.batch.replace(SealBatch::new(peer, ours.height, late_at));
            self.overtaken.extend(before.map(|batch| (batch.peer, batch.above)));
            page.schedule_wakeup(late_at);
        }
        CatchUpStep::Wait
    }

    /// Handles a response with the next seals. Returns them if they were requested as evidence of a fork instead (T4).
    /// `items` is `None` if the request failed.
    pub(crate) fn on_seals(
        &mut self,
        peer: &PublicKey,
        above: CertificatesRequest,
        items: Option<Vec<Rdata>>,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) -> Option<Vec<Rdata>> {
        // The first response counts. Every response with a very large seal is late, so waiting for the newest request never ends.
        if items.as_ref().is_some_and(|items| !items.is_empty())
            && let Some(batch) =
                self.batch.as_mut().filter(|batch| batch.awaits_response(&batch.peer, above))
            && self.overtaken.remove(peer).is_some()
        {
            self.overtaken.insert(std::mem::replace(&mut batch.peer, *peer), batch.above);
        }

        let Some(batch) = self.batch.as_mut().filter(|batch| batch.awaits_response(peer, above))
        else {
            let is_overtaken = self.overtaken.remove(peer).is_some();
            let is_evidence = page.local_standing().is_some_and(|ours| above.height < ours.height);
            if items.is_none() && (is_overtaken || is_evidence) {
                page.on_peer_timeout(peer, manager);
            }
            return if is_evidence && !is_overtaken { items } else { None };
        };
        let Some(items) = items else {
            // The response of an overtaken peer may still be arriving.
            let owing = self.overtaken.extract_if(.., |_, height| *height == above.height).next();
            self.batch =
                owing.map(|(owing, height)| SealBatch::new(owing, height, manager.now.tick()));
            page.on_peer_timeout(peer, manager);
            return None;
        };

        if items.is_empty() {
            // The peer may have fetched a snapshot at a higher seal, and then has no seals below that.
            self.batch = None;
            if let Some(state) = page.peers.get_mut(peer) {
                state.no_seals = Some(above.height);
            }
            return None;
        }

        let (attached, records): (Vec<Rdata>, Vec<Rdata>) =
            items.into_iter().partition(|item| statement_kind(&item.0).is_some());
        match read_seals(&page.id, above.height, &records) {
            Ok(records) => {
                batch.is_asked = false;
                batch.records = records;
                let with_id = |item: Rdata| Some((statement_id(&item.0)?, item.0.into_vec()));
                batch.attached = attached.into_iter().filter_map(with_id).collect();
            }
            Err(what) => {
                self.batch = None;
                manager.ban_for_false_data(peer, what);
            }
        }
        None
    }

    /// Ends a request whose response is no longer needed, because the page has moved on since.
    pub(crate) fn on_outdated_response(&mut self, peer: &PublicKey, above: CertificatesRequest) {
        self.batch.take_if(|batch| batch.awaits_response(peer, above));
        self.overtaken.remove(peer);
    }

    /// Checks and applies the next seal, once all statements that it lists are here.
    fn apply_next_seal(
        &mut self,
        held: &LocalPage,
        page: &mut PageContext,
        want_list: &mut WantList,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) -> CatchUpStep {
        let Some(batch) = &mut self.batch else { return CatchUpStep::Wait };
        let height = held.governance.page().height();
        let newest = held.governance.page().seal();
        while batch.records.front().is_some_and(|record| record.seal.height <= height) {
            batch.records.pop_front();
        }
        let Some(record) = batch.records.front().cloned() else {
            self.batch = None;
            page.schedule_wakeup(manager.now.tick());
            return CatchUpStep::Wait;
        };
        let peer = batch.peer;
        let seal = record.seal.id();

        // The seal has to continue this node's history.
        if record.seal.height != height + 1 || record.seal.previous != newest {
            self.batch = None;
            if record.seal.height == height + 1 {
                fork_search::request_evidence(&peer, height, seal, page, manager);
            }
            page.back_off_peer(&peer, manager);
            return CatchUpStep::Wait;
        }
        if !held.forks.allow(record.seal.height, &seal) {
            self.batch = None;
            let why = SyncError::DecidedAgainst { height: record.seal.height }.to_string();
            fork_search::back_off_forked_peer(&peer, &why, page, manager);
            // Another peer may have the seal that was chosen.
            page.schedule_wakeup(manager.now.tick());
            return CatchUpStep::Wait;
        }

        // Its certificate is checked once, before any statement is requested.
        if batch.checked != Some(seal) {
            if let Err(why) = check_next_seal(&record, &held.governance) {
                self.batch = None;
                manager
                    .ban_for_false_data(&peer, format!("the seal at height {}: {why}", height + 1));
                return CatchUpStep::Wait;
            }
            if !is_seal_due(record.seal.time, manager.now.unix) {
                let records = std::mem::take(&mut batch.records);
                self.batch = None;
                hold_back_seals(&peer, &records, page, want_list, manager, replica);
                return CatchUpStep::Wait;
            }
            if let Err(why) = batch.begin_seal(&record, &page.id, replica) {
                self.batch = None;
                manager.ban_for_false_data(&peer, why);
                return CatchUpStep::Wait;
            }
        }

        if let Err(why) = batch.check_unsigned_operations(&record, replica) {
            self.batch = None;
            manager.ban_for_false_data(&peer, why);
            return CatchUpStep::Wait;
        }
        if !batch.lacking.is_empty() {
            self.request_missing_statements(&record, page, manager);
            return CatchUpStep::Wait;
        }

        let received = std::mem::take(&mut batch.received).into_values();
        let statements = received.map(|(statement, _)| statement.bytes().to_vec()).collect();
        batch.records.pop_front();
        let sealed = FetchedSeal { record: record.encode(), statements };

        match replica.follow(&page.id, &peer, vec![sealed]) {
            Ok(_) => {
                want_list.remove(listed_statement_ids(&record.contents));
                page.reward_peer(&peer, manager);
                manager.record_news_from(&peer);
                CatchUpStep::Applied(peer)
            }
            Err(refused) => {
                self.batch = None;
                page.on_peer_data_refused(&peer, refused, manager);
                CatchUpStep::Wait
            }
        }
    }

    /// Requests the statements that the seal lists and that are missing, in parts from all peers that have the seal.
    fn request_missing_statements(
        &mut self,
        record: &SealRecord,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) {
        let height = record.seal.height;
        // A peer may have the operations of a batch only without their signatures.
        let for_seal: &[Id] = if record.contents.batches.is_empty() { &[] } else { &[Id::ZERO] };

        loop {
            let now = manager.now.tick();
            if let Some(at) = page.rate_limited_until(now) {
                return page.schedule_wakeup(at);
            }

            let ids_max =
                page.rows_max(STATEMENT_BYTES_LIKELY, STATEMENTS_IDS_MAX - for_seal.len());
            let Some(batch) = &mut self.batch else { return };
            let ids: Vec<Id> = batch
                .lacking
                .iter()
                .filter(|(_, asked)| asked.is_none_or(|(_, late_at)| late_at <= now))
                .map(|(id, _)| *id)
                .take(ids_max)
                .collect();
            if ids.is_empty() {
                let late_at = batch.lacking.values().flatten().map(|(_, late_at)| *late_at).min();
                if let Some(at) = late_at {
                    page.schedule_wakeup(at);
                }
                return;
            }

            let mut excluded = batch.peers_without.clone();
            let is_retry = ids.iter().any(|id| batch.lacking.get(id).is_some_and(Option::is_some));
            if is_retry {
                excluded.extend(manager.late_peers().into_keys());
            }
            let mut peers = page.available_peers(now, |state| state.standing.height >= height);
            peers.retain(|peer| !excluded.contains(peer));

            let Some(peer) = manager.choose_best_peer(peers.iter().copied()) else {
                let is_waiting = batch.lacking.values().any(Option::is_some)
                    || page.peers.values().any(|state| state.wait.is_some());
                // No peer has them. Nodes that have the state do not need them, so the state is fetched instead.
                if peers.is_empty() && !is_waiting {
                    let source = batch.peer;
                    self.batch = None;
                    if let Some(ours) = page.local_standing()
                        && let Some(state) = page.peers.get_mut(&source)
                    {
                        state.no_seals = Some(ours.height);
                    }
                    page.back_off_peer(&source, manager);
                }
                return page.schedule_wakeup(now + Duration::from_secs(1));
            };

            let request = Request::Statements(StatementsRequest {
                page: page.id,
                ids: [for_seal, &ids].concat(),
            });
            if !page.send_request(&peer, request, manager) {
                return page.schedule_wakeup(now + Duration::from_secs(1));
            }

            let late_at = manager.late_at(&peer);
            batch.lacking.extend(ids.into_iter().map(|id| (id, Some((peer, late_at)))));
        }
    }

    /// Takes the received statements that a seal lists. Returns the remaining statements.
    pub(crate) fn on_statements(
        &mut self,
        peer: &PublicKey,
        asked: &StatementsRequest,
        received: Vec<(Id, Vec<u8>)>,
        is_answer: bool,
        manager: &mut PeerManager,
    ) -> Vec<(Id, Vec<u8>)> {
        let Some(batch) = &mut self.batch else { return received };
        let was_asked =
            |id: &Id| matches!(batch.lacking.get(id), Some(Some((asked, _))) if asked == peer);
        let for_seal: Vec<Id> = asked.ids.iter().filter(|id| was_asked(id)).copied().collect();

        // The response to any earlier request counts too, or its statements would travel again.
        let (sealed, rest): (Vec<_>, Vec<_>) =
            received.into_iter().partition(|(id, _)| batch.lacking.contains_key(id));
        if is_answer && sealed.is_empty() && !for_seal.is_empty() {
            batch.peers_without.insert(*peer);
        }

        for (id, bytes) in sealed {
            if let Err(why) = batch.add_statement(id, &bytes, *peer) {
                manager.ban_for_false_data(peer, why);
                break;
            }
        }

        // The statements that are still missing can be requested again.
        for id in for_seal {
            if let Some(asked) = batch.lacking.get_mut(&id) {
                *asked = None;
            }
        }
        rest
    }
}
