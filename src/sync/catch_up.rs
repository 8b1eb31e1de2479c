//! Applies the next seals of a page one by one, when this node is a few seals behind (N3).
//!
//! A seal's certificate is checked before any statement that it lists is requested. So an invented seal causes no
//! requests for statements that do not exist.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use super::{
    LocalPage, Replica, Sealed,
    context::PageContext,
    delta_codec::statement_id,
    error::SyncError,
    fork_search,
    future_seals::hold,
    message::{CertificatesRequest, Request, StatementsRequest},
    peer_manager::PeerManager,
    peer_state::{PeerState, is_due},
    seal_delta,
    seals::{check, kind_of, listed, read_seals},
    want_list::WantList,
};
use crate::{
    governance::{Refusal, covered::Cover, seal::SealRecord, statement::Statement},
    id::Id,
    key::{KnownKeys, PublicKey},
    limits::*,
    page::entry::Rdata,
    time::Tick,
};

/// The catch-up of one page.
#[derive(Default)]
pub struct CatchUp {
    batch: Option<Batch>,
    /// Peers that were late with the next seals, so that another one was asked, and that still owe the answer.
    overtaken: BTreeSet<PublicKey>,
}

/// The result of [`CatchUp::step`].
pub enum Step {
    /// It waits for an answer, or there is nothing to fetch.
    Wait,
    /// It applied a seal that this peer gave.
    Applied(PublicKey),
    /// This node is too far behind to replay seals: it needs a snapshot (N5).
    TooFar,
}

/// Consecutive seals from one peer, requested or being applied.
struct Batch {
    peer: PublicKey,
    /// The height above which they were requested.
    above: u64,
    /// Whether the answer is still under way, and when it is late.
    is_asked: bool,
    late_at: Tick,
    records: VecDeque<SealRecord>,
    /// The seal whose certificate was checked. The fields below are about its statements.
    checked: Option<Id>,
    /// The missing statements, each with the peer that was asked for it and when its answer is late.
    lacking: BTreeMap<Id, Option<(PublicKey, Tick)>>,
    /// The received statements, each with its sender.
    came: BTreeMap<Id, (Statement, PublicKey)>,
    /// Statements that came along with the seals.
    given: BTreeMap<Id, Vec<u8>>,
    /// Peers that have none of the missing statements.
    without: BTreeSet<PublicKey>,
}

impl Batch {
    fn new(peer: PublicKey, above: u64, late_at: Tick) -> Batch {
        Batch {
            peer,
            above,
            is_asked: true,
            late_at,
            records: VecDeque::new(),
            checked: None,
            lacking: BTreeMap::new(),
            came: BTreeMap::new(),
            given: BTreeMap::new(),
            without: BTreeSet::new(),
        }
    }

    /// Whether it waits for the answer of this peer.
    fn awaits(&self, peer: &PublicKey, above: CertificatesRequest) -> bool {
        self.is_asked && self.peer == *peer && self.above == above.height
    }

    /// Takes a missing statement. Its signature is checked while it is known which peer sent it: the id does not
    /// include that.
    fn take(&mut self, id: Id, bytes: &[u8], from: PublicKey) -> Result<(), String> {
        let statement = Statement::admit_listed(&KnownKeys::default(), bytes)
            .map_err(|why| format!("the statement {}: {why}", id.short()))?;
        self.lacking.remove(&id);
        self.came.insert(id, (statement, from));
        Ok(())
    }

    /// Takes missing statements from the statements that came with the seals.
    fn take_given(&mut self) -> Result<(), String> {
        let lacking: Vec<Id> = self.lacking.keys().copied().collect();
        for id in lacking {
            let Some(bytes) = self.given.remove(&id) else { continue };
            self.take(id, &bytes, self.peer)?;
        }
        Ok(())
    }

    /// Checks the operations that came without a signature, once all batches of their seal are here. Those that no
    /// batch proves are missing again: their sender may have them from a seal of another history.
    ///
    /// # Errors
    /// The sender of the seal itself sent such an operation.
    fn check_covered(&mut self, record: &SealRecord, replica: &dyn Replica) -> Result<(), String> {
        if !self.lacking.is_empty() || !self.came.values().any(|(it, _)| it.is_covered()) {
            return Ok(());
        }
        let find = |id: &Id| match self.came.get(id) {
            Some((batch, _)) => Some(batch.clone()),
            None => Statement::reopen(&replica.stored(&record.seal.page, id)?).ok(),
        };
        let support = record.contents.batches.iter().chain(&record.contents.ballots);
        let cover = Cover::new(&record.contents, &support.filter_map(find).collect::<Vec<_>>());
        let unproved = self.came.extract_if(.., |_, (it, _)| it.is_covered() && !cover.proves(it));
        for (id, (_, from)) in unproved {
            if from == self.peer {
                return Err(format!("the statement {}: {}", id.short(), Refusal::NotCovered));
            }
            self.without.insert(from);
            self.lacking.insert(id, None);
        }
        Ok(())
    }
}

impl CatchUp {
    pub fn is_active(&self) -> bool {
        self.batch.is_some()
    }

    /// Drops the seals that are being applied or requested.
    pub fn stop(&mut self) {
        self.batch = None;
    }

    pub fn on_left(&mut self, peer: &PublicKey) {
        self.overtaken.remove(peer);
    }

    /// Applies the next seal, or asks the best peer that is ahead for more.
    pub fn step(
        &mut self,
        held: &LocalPage,
        page: &mut PageContext,
        want_list: &mut WantList,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) -> Step {
        let late_at = match &self.batch {
            Some(batch) if !batch.is_asked => {
                return self.apply_next(held, page, want_list, manager, replica);
            }
            batch => batch.as_ref().map(|batch| batch.late_at),
        };
        let now = manager.now.tick();
        if let Some(at) = late_at.filter(|at| *at > now) {
            page.wake(at);
            return Step::Wait;
        }
        self.ask_seals(held, late_at.is_some(), page, manager)
    }

    /// Asks a peer for the next seals. `is_late`: another one was asked before, and its answer is late.
    fn ask_seals(
        &mut self,
        held: &LocalPage,
        is_late: bool,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) -> Step {
        let Some(ours) = page.standing() else { return Step::Wait };
        let (now, unix) = (manager.now.tick(), manager.now.unix);
        let is_ahead = |state: &PeerState| {
            state.standing.height > ours.height
                && !state.is_early(unix)
                && state.avoided_until <= now
        };
        let mut peers = page.available(now, is_ahead);
        if is_late {
            let late = manager.late();
            peers.retain(|peer| !late.contains_key(peer) && !self.overtaken.contains(peer));
        }
        let Some(peer) = manager.best(peers) else { return Step::Wait };
        let Some(state) = page.peers.get(&peer) else { return Step::Wait };
        let behind = state.standing.height - ours.height;
        let has_no_seals = state.no_seals == Some(ours.height);
        if !is_late && (behind > SEALS_REPLAYED_MAX as u64 || has_no_seals) {
            return Step::TooFar;
        }
        let next = seal_delta::request(&held.governance);
        let late_at = manager.late_at(&peer);
        if page.ask(&peer, Request::Seals(next), manager) {
            let before = self.batch.replace(Batch::new(peer, ours.height, late_at));
            self.overtaken.extend(before.map(|batch| batch.peer));
            page.wake(late_at);
        }
        Step::Wait
    }

    /// Takes the next seals; `items` is none after a failure. Returns them if they were requested as evidence of a
    /// fork instead (T4).
    pub fn on_seals(
        &mut self,
        peer: &PublicKey,
        above: CertificatesRequest,
        items: Option<Vec<Rdata>>,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) -> Option<Vec<Rdata>> {
        let Some(batch) = self.batch.as_mut().filter(|batch| batch.awaits(peer, above)) else {
            let is_overtaken = self.overtaken.remove(peer);
            let is_evidence = page.standing().is_some_and(|ours| above.height < ours.height);
            if items.is_none() && (is_overtaken || is_evidence) {
                page.timed_out(peer, manager);
            }
            return items.filter(|_| is_evidence && !is_overtaken);
        };
        let Some(items) = items else {
            self.batch = None;
            page.timed_out(peer, manager);
            return None;
        };
        if items.is_empty() {
            // It may have taken over the state at a higher seal: then it has that state, and no seals below it.
            self.batch = None;
            if let Some(state) = page.peers.get_mut(peer) {
                state.no_seals = Some(above.height);
            }
            return None;
        }
        let (given, records): (Vec<Rdata>, Vec<Rdata>) =
            items.into_iter().partition(|item| kind_of(&item.0).is_some());
        match read_seals(&page.id, above.height, &records) {
            Ok(records) => {
                (batch.is_asked, batch.records) = (false, records);
                let row = |item: Rdata| Some((statement_id(&item.0)?, item.0.into_vec()));
                batch.given = given.into_iter().filter_map(row).collect();
            }
            Err(what) => {
                self.batch = None;
                manager.lied(peer, what);
            }
        }
        None
    }

    /// Ends a request whose answer is of no use, because the page has moved on since.
    pub fn on_outdated(&mut self, peer: &PublicKey, above: CertificatesRequest) {
        self.batch.take_if(|batch| batch.awaits(peer, above));
        self.overtaken.remove(peer);
    }

    /// Checks and applies the next seal, once all statements that it lists are here.
    fn apply_next(
        &mut self,
        held: &LocalPage,
        page: &mut PageContext,
        want_list: &mut WantList,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) -> Step {
        let Some(batch) = &mut self.batch else { return Step::Wait };
        let (height, newest) = (held.governance.page().height(), held.governance.page().seal());
        while batch.records.front().is_some_and(|record| record.seal.height <= height) {
            batch.records.pop_front();
        }
        let Some(record) = batch.records.front().cloned() else {
            self.batch = None;
            page.wake(manager.now.tick());
            return Step::Wait;
        };
        let (peer, seal) = (batch.peer, record.seal.id());
        if record.seal.height != height + 1 || record.seal.previous != newest {
            self.batch = None;
            if record.seal.height == height + 1 {
                fork_search::ask_evidence(&peer, height, seal, page, manager);
            }
            page.back_off(&peer, manager);
            return Step::Wait;
        }
        if !held.forks.allow(record.seal.height, &seal) {
            self.batch = None;
            let why = SyncError::DecidedAgainst { height: record.seal.height }.to_string();
            fork_search::avoid(&peer, &why, page, manager);
            // Another peer may have the seal that was chosen.
            page.wake(manager.now.tick());
            return Step::Wait;
        }
        if batch.checked != Some(seal) {
            if let Err(why) = check(&record, &held.governance) {
                self.batch = None;
                manager.lied(&peer, format!("the seal at height {}: {why}", height + 1));
                return Step::Wait;
            }
            if !is_due(record.seal.time, manager.now.unix) {
                let records = std::mem::take(&mut batch.records);
                self.batch = None;
                hold(&peer, &records, page, want_list, manager, replica);
                return Step::Wait;
            }
            let is_lacking = |id: &&Id| replica.stored(&page.id, id).is_none();
            let lacking = listed(&record.contents).filter(is_lacking).map(|id| (*id, None));
            batch.lacking = lacking.collect();
            batch.checked = Some(seal);
            batch.came.clear();
            batch.without.clear();
            if let Err(why) = batch.take_given() {
                self.batch = None;
                manager.lied(&peer, why);
                return Step::Wait;
            }
        }
        if let Err(why) = batch.check_covered(&record, replica) {
            self.batch = None;
            manager.lied(&peer, why);
            return Step::Wait;
        }
        if !batch.lacking.is_empty() {
            self.ask_lacking(&record, page, manager);
            return Step::Wait;
        }
        let came = std::mem::take(&mut batch.came).into_values();
        let statements = came.map(|(statement, _)| statement.bytes().to_vec()).collect();
        batch.records.pop_front();
        let sealed = Sealed { record: record.encode(), statements };
        match replica.follow(&page.id, &peer, vec![sealed]) {
            Ok(_) => {
                page.reward(&peer, manager);
                manager.gave_news(&peer);
                Step::Applied(peer)
            }
            Err(refused) => {
                self.batch = None;
                page.refused(&peer, refused, manager);
                Step::Wait
            }
        }
    }

    /// Requests the statements that the seal lists and that are missing, in parts from all peers that stand there.
    fn ask_lacking(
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
            if let Some(at) = page.blocked_until(now) {
                return page.wake(at);
            }
            let most = page.rows_max(STATEMENT_BYTES_LIKELY, STATEMENTS_IDS_MAX - for_seal.len());
            let Some(batch) = &mut self.batch else { return };
            let is_open = |asked: &Option<(PublicKey, Tick)>| asked.is_none_or(|(_, at)| at <= now);
            let unasked = batch.lacking.iter().filter(|(_, asked)| is_open(asked));
            let ids: Vec<Id> = unasked.map(|(id, _)| *id).take(most).collect();
            if ids.is_empty() {
                let late_at = batch.lacking.values().flatten().map(|(_, late_at)| *late_at).min();
                return late_at.into_iter().for_each(|at| page.wake(at));
            }
            let mut without = batch.without.clone();
            if ids.iter().any(|id| batch.lacking.get(id).is_some_and(Option::is_some)) {
                without.extend(manager.late().into_keys());
            }
            let mut peers = page.available(now, |state| state.standing.height >= height);
            peers.retain(|peer| !without.contains(peer));
            let Some(peer) = manager.best(peers.iter().copied()) else {
                let is_waiting = batch.lacking.values().any(Option::is_some);
                // No peer has them. Nodes that have the state do not need them, so the state is fetched instead.
                if peers.is_empty() && !is_waiting {
                    let giver = batch.peer;
                    self.batch = None;
                    let ours = page.standing();
                    if let (Some(state), Some(ours)) = (page.peers.get_mut(&giver), ours) {
                        state.no_seals = Some(ours.height);
                    }
                    page.back_off(&giver, manager);
                }
                return page.wake(now + Duration::from_secs(1));
            };
            let request = Request::Statements(StatementsRequest {
                page: page.id,
                ids: [for_seal, &ids].concat(),
            });
            if !page.ask(&peer, request, manager) {
                return page.wake(now + Duration::from_secs(1));
            }
            let late_at = manager.late_at(&peer);
            batch.lacking.extend(ids.into_iter().map(|id| (id, Some((peer, late_at)))));
        }
    }

    /// Takes the received statements that a seal lists. Returns the remaining statements.
    pub fn on_statements(
        &mut self,
        peer: &PublicKey,
        asked: &StatementsRequest,
        came: Vec<(Id, Vec<u8>)>,
        is_answer: bool,
        manager: &mut PeerManager,
    ) -> Vec<(Id, Vec<u8>)> {
        let Some(batch) = &mut self.batch else { return came };
        let was_asked =
            |id: &Id| matches!(batch.lacking.get(id), Some(Some((asked, _))) if asked == peer);
        let ours: Vec<Id> = asked.ids.iter().filter(|id| was_asked(id)).copied().collect();
        let (sealed, rest): (Vec<_>, Vec<_>) =
            came.into_iter().partition(|(id, _)| ours.binary_search(id).is_ok());
        if is_answer && sealed.is_empty() && !ours.is_empty() {
            batch.without.insert(*peer);
        }
        for (id, bytes) in sealed {
            if let Err(why) = batch.take(id, &bytes, *peer) {
                manager.lied(peer, why);
                break;
            }
        }
        for id in ours {
            if let Some(asked) = batch.lacking.get_mut(&id) {
                *asked = None;
            }
        }
        rest
    }
}
