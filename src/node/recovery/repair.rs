//! Repairs a page whose log is damaged, from the rest of that log and from peers (T3).
//!
//! The log is copied aside and cut at its last whole seal. The page is then served from there as
//! stale, and the node neither votes nor attests. Later seals come from the damaged log, with the
//! statements that peers supply, or from peers like the seals of any page that is behind. At the
//! highest height of the damaged log its open statements are admitted again, and the repair ends.
//!
//! Damage to the genesis, to the first snapshot or below the known seal leaves nothing to serve. If only the votes for a final change
//! are damaged, the page works, but `djdns page verify --full` fails and other nodes reject its bundles until a peer supplies the votes.

use std::{collections::HashSet, mem::take, sync::Arc};

use djdns_api::{
    failure::Failure,
    problem::{Problem, ProblemKind, StorageProblem},
    report::history::Cause,
};
use djdns_base::{
    id::{Id, Kind},
    key::PublicKey,
    util::sort::CompactSort,
};
use djdns_governance::{
    Governance, limits::DUE_PER_PEER_MAX, seal::SealRecord, statement::Statement,
};
use djdns_page::genesis::Genesis;
use djdns_store::{Cursor, Record, StoreError};
use djdns_sync::Verdict;

use super::{
    PageRecoveryState,
    damage::{describe_fault, is_repairable},
};
use crate::{
    Node, NodeState, ReopenError,
    append_seal::{AppendError, SealOrigin},
    import::is_irrelevant_ballot,
    log::{
        append::PendingAppend,
        repair::RepairState,
        replay::{Note, REPAIR_RECORD_KIND},
        rewrite::height_after_record,
    },
};

pub(crate) mod gaps;
mod split;

use split::{SplitLog, split_damaged_log};

/// Open statements that are stored again as one change (choice: 16 MiB at most, if all are operations).
const READMIT_BATCH_SIZE: usize = 256;

impl Node {
    /// Replaces a damaged log by its whole part. Returns whether it did.
    pub(crate) fn begin_repair(&self, id: &Id, error: &ReopenError) -> bool {
        if !is_repairable(error, self.stored_genesis(id).as_ref()) {
            return false;
        }
        let begun = self.store.salvage_log(id).and_then(|salvaged| {
            let SplitLog { whole, local, repair } =
                split_damaged_log(id, salvaged, &describe_fault(error));

            // Below its known seal, a page would follow keys that have lost their power (T9).
            let known =
                self.lock_state().known_seals.row(id).repair_floor().map(|known| known.height);
            if whole.is_empty() || whole.iter().rev().find_map(height_after_record) < known {
                return Ok(false);
            }
            let records = whole.into_iter().chain(local).chain(repair.to_records());
            self.store.replace_damaged_log(id, self.new_log_nonce(), records).map(|()| true)
        });
        begun.unwrap_or_else(|error| {
            let error = anyhow::Error::from(error);
            tracing::warn!(page = %id, "the damaged log cannot be repaired: {error:#}");
            false
        })
    }

    /// Stores the first records of a page that is not held. They replace a damaged log of which no
    /// state is left, and the repair continues from them.
    ///
    /// # Errors
    /// As [`Store::found`](djdns_store::Store::found).
    pub(crate) fn create_page_log(
        &self,
        id: &Id,
        records: impl IntoIterator<Item = Record>,
    ) -> Result<(), StoreError> {
        let (fault, begun) = {
            let state = self.lock_state();
            let recovery = state.recovery(id);
            let fault = recovery.and_then(|recovery| recovery.damage.as_ref()?.repairable_fault());
            (fault, recovery.and_then(|recovery| recovery.repair.clone()))
        };
        let records = records.into_iter();
        match (fault, begun) {
            (Some(fault), _) => {
                let SplitLog { local, repair, .. } =
                    split_damaged_log(id, self.store.salvage_log(id)?, &fault);
                let records = records.chain(local).chain(repair.to_records());
                self.store.replace_damaged_log(id, self.new_log_nonce(), records)?;
                let mut state = self.lock_state();
                state.notices.retain(|notice| notice.page != Some(*id));
                let recovery = &mut state.entry_or_default(id).recovery;
                recovery.damage = None;
                recovery.repair = Some(repair);
                Ok(())
            }
            (None, Some(repair)) => {
                self.store.replace(id, self.new_log_nonce(), records.chain(repair.to_records()))
            }
            (None, None) => self.store.found(id, self.new_log_nonce(), records),
        }
    }

    /// Applies the seals of a damaged log as far as their statements are here, and ends the repair
    /// if the page has regained its height. Does nothing for other pages.
    pub(crate) fn continue_repair(&self, id: &Id) {
        while self.apply_salvaged_seal(id) {}
        let passed = self.lock_state().take_overtaken_seals(id, &self.key());
        let Some((contradicting, is_complete)) = passed else { return };
        // The lowest seal that differs is the evidence (T4).
        let unknown = contradicting.iter().find(|record| !self.knows_seal(id, &record.seal.id()));
        unknown.into_iter().for_each(|record| drop(self.accept_fork_evidence(id, record)));
        if !is_complete {
            return;
        }
        let evidence = self.lock_state().repair_mut(id).map(|repair| take(&mut repair.evidence));
        evidence.iter().flatten().for_each(|record| drop(self.accept_fork_evidence(id, record)));
        if let Err(error) = self.end_repair(&mut self.lock_state(), id) {
            let error = anyhow::Error::from(error);
            tracing::warn!(page = %id, "the repair cannot be completed: {error:#}");
        }
    }

    /// [`Node::continue_repair`] once a peer or a bundle has nothing more for the page.
    pub(crate) fn on_source_exhausted(&self, id: &Id) {
        if let Some(repair) = self.lock_state().repair_mut(id) {
            repair.is_incomplete = false;
        }
        self.continue_repair(id);
    }

    /// Applies the next seal of the damaged log, or drops it if it is invalid. Returns whether it
    /// did either.
    fn apply_salvaged_seal(&self, id: &Id) -> bool {
        let mut state = self.lock_state();
        let Some(held) = state.pages.get(id) else { return false };
        let (Some(page), Some(repair)) = (&held.governance, &held.recovery.repair) else {
            return false;
        };
        let height = page.page().height() + 1;
        let next = repair.seals.range((height, Id::ZERO)..).next();
        let next = next.filter(|((found, _), _)| *found == height);
        let next = next.map(|(key, record)| (*key, record.clone()));
        let logged = self.statement_lookup(page);
        let listed = next.iter().flat_map(|(_, record)| record.contents.ids());
        let missing = listed.filter(|id| repair.statement(id).is_none() && logged(id).is_none());
        let missing: Vec<Id> = missing.take(DUE_PER_PEER_MAX).copied().collect();
        let next = next.filter(|_| missing.is_empty());
        let Some(repair) = state.repair_mut(id) else { return false };
        repair.missing = missing;
        let Some((key, record)) = next else { return false };
        let note = Note::new(self.now(), Cause::Repaired);
        match self.append_seal(&mut state, id, &record, SealOrigin::Received(Vec::new()), &note) {
            Ok(()) => {}
            Err(error @ (AppendError::Refused(_) | AppendError::DecidedAgainst(_))) => {
                tracing::info!(page = %id, height, "a seal of the damaged log is dropped: {error}");
            }
            Err(error) => {
                tracing::warn!(page = %id, height, "the repair cannot continue: {error}");
                return false;
            }
        }
        state.repair_mut(id).is_some_and(|repair| repair.seals.remove(&key).is_some())
    }

    /// Admits the open statements of the damaged log, and removes the repair from the new log.
    fn end_repair(&self, state: &mut NodeState, id: &Id) -> Result<(), StoreError> {
        let Some(repair) = state.repair_mut(id) else { return Ok(()) };
        let is_new = |statement: &&Statement| {
            self.store.find_in(id, &statement.id()).is_ok_and(|found| found.is_none())
        };
        let mut statements: Vec<Statement> =
            repair.statements().iter().filter(is_new).cloned().collect();
        // Whether a ballot is of any use shows only after all operations.
        statements.sort_compact_by_key(|statement| statement.kind() == Kind::Ballot);
        let note = Note::new(self.now(), Cause::Repaired).record();
        for part in statements.chunks(READMIT_BATCH_SIZE) {
            let Some(page) = state.page(id) else { return Ok(()) };
            let mut pending = PendingAppend::new(page.clone(), state.certificates(page));
            for statement in part {
                if !is_irrelevant_ballot(&pending.page, statement, &HashSet::new()) {
                    // Seals have ended the statements that are refused.
                    let _ = pending.add_statement(statement, false);
                }
            }
            if !pending.records.is_empty() {
                pending.records.insert(0, note.clone());
                self.store.append(id, &pending.records)?;
                self.publish_changed_page(state, pending.page, &pending.changed);
            }
        }
        let mut records = Vec::new();
        self.store.read(id, Cursor::START, &mut |record| records.push(record))?;
        records.retain(|record| record.kind != REPAIR_RECORD_KIND);
        self.store.replace(id, self.new_log_nonce(), records)?;
        state.entry_or_default(id).recovery.repair = None;
        let Some(page) = state.page(id).cloned() else { return Ok(()) };
        tracing::info!(page = %id, "{} is repaired", page.page().name());
        if state.is_shown {
            self.view.store(Arc::new(self.view.load().without_trouble(id)));
        }
        self.publish_changed_page(state, page, &[]);
        self.mark_stale_if_unhealthy(state, id);
        Ok(())
    }

    /// The statements that stored seals of a page list and that are not here.
    pub fn statements_missing_for_repair(&self, id: &Id) -> Vec<Id> {
        self.lock_state().recovery(id).map_or_default(PageRecoveryState::missing_statements)
    }

    /// Takes the [missing statements](Node::statements_missing_for_repair) that a peer or a bundle has. Returns a
    /// verdict for each missing statement, and none for the other statements.
    ///
    /// A seal vouches for them, so their authors need not take part any longer.
    pub(crate) fn accept_missing_statements<'b>(
        &self,
        id: &Id,
        statements: impl Iterator<Item = &'b [u8]>,
    ) -> Vec<Option<Verdict>> {
        let missing: HashSet<Id> = self.statements_missing_for_repair(id).into_iter().collect();
        if missing.is_empty() {
            return vec![None; statements.count()];
        }
        let mut found = Vec::new();
        let take = |bytes: &[u8]| {
            let is_missing = |statement: &Statement| {
                statement.page() == *id && missing.contains(&statement.id())
            };
            Statement::reopen(bytes).ok().filter(is_missing)?;
            Some(match Statement::admit(bytes) {
                Ok(statement) => {
                    found.push(statement);
                    Verdict::New
                }
                Err(refusal) => Verdict::Fault(refusal.to_string()),
            })
        };
        let verdicts = statements.map(take).collect();
        let mut state = self.lock_state();
        let is_gap = |statement: &mut Statement| {
            state.recovery(id).is_some_and(|recovery| recovery.gaps.contains(&statement.id()))
        };
        let for_gaps = found.extract_if(.., is_gap).collect();
        self.fill_gaps(&mut state, id, for_gaps);
        if let Some(repair) = state.repair_mut(id) {
            found.into_iter().for_each(|statement| repair.salvage_statement(statement));
        }
        drop(state);
        self.continue_repair(id);
        verdicts
    }

    /// The message about a page that is being repaired.
    pub fn repair_refusal(&self, id: &Id) -> Option<Failure> {
        self.lock_state().repair_refusal(id)
    }

    /// The pages that are being repaired.
    pub fn repair_problems(&self) -> Vec<Problem> {
        let state = self.lock_state();
        state.pages.keys().filter_map(|id| state.repair_problem(id)).collect()
    }

    /// The fault of a page that is being repaired, and the height that it has to regain.
    pub fn repair_target(&self, id: &Id) -> Option<(String, u64)> {
        let state = self.lock_state();
        let RepairState { height, fault, .. } = state.recovery(id)?.repair.as_ref()?;
        Some((fault.clone(), *height))
    }

    /// Continues the repair of a page that was just read, and reports it to the operator.
    pub(crate) fn resume_repairs(&self, id: &Id) {
        let Some(fault) = self.lock_state().repair_mut(id).map(|repair| repair.fault.clone())
        else {
            return;
        };
        self.continue_repair(id);
        if let Some(message) = self.repair_refusal(id) {
            return tracing::warn!("{message}");
        }
        let Some(page) = self.page(id) else { return };
        let name = page.page().name().clone();
        let fault = fault.to_string();
        self.add_problem(StorageProblem::PageRepaired { page: *id, name, fault });
    }

    /// The genesis at the start of a page's log, if it is readable. Its hash proves it (P6).
    pub(super) fn stored_genesis(&self, id: &Id) -> Option<Genesis> {
        let genesis = Genesis::decode(&self.store.first_unchecked(id)?.bytes).ok()?;
        (genesis.id() == *id).then_some(genesis)
    }
}

impl NodeState {
    /// Whether a page has yet to regain the height of its damaged log.
    pub fn is_in_repair(&self, id: &Id) -> bool {
        self.recovery(id).is_some_and(|recovery| recovery.repair.is_some())
    }

    fn repair_mut(&mut self, id: &Id) -> Option<&mut RepairState> {
        self.pages.get_mut(id)?.recovery.repair.as_mut()
    }

    /// Removes the seals of a damaged log at heights that the page has reached through peers.
    /// Returns them, and whether the repair may end.
    fn take_overtaken_seals(&mut self, id: &Id, me: &PublicKey) -> Option<(Vec<SealRecord>, bool)> {
        self.repair_mut(id)?;
        let page = self.page(id)?;
        let height = page.page().height();
        let has_peers = page.seats().any(|(_, node)| node != *me);
        let repair = self.repair_mut(id)?;
        let ahead = repair.seals.split_off(&(height + 1, Id::ZERO));
        let passed = std::mem::replace(&mut repair.seals, ahead);
        // Another node may have a lost statement, which a new one of its author would contradict (G11).
        let is_complete = height >= repair.height && !(repair.is_incomplete && has_peers);
        Some((passed.into_values().collect(), is_complete))
    }

    /// See [`Node::repair_refusal`].
    pub fn repair_refusal(&self, id: &Id) -> Option<Failure> {
        self.repair_problem(id).map(Failure::from)
    }

    fn repair_problem(&self, id: &Id) -> Option<Problem> {
        let held = self.pages.get(id)?;
        let repair = held.recovery.repair.as_ref()?;
        let fault = repair.fault.to_string();
        let lost_height = repair.height;
        let Some(page) = held.governance.as_ref().map(Governance::page) else {
            return Some(Problem::new(ProblemKind::PageRefetching { page: *id, fault }));
        };
        let height = page.height();
        let page = page.name().clone();
        let kind = ProblemKind::PageInRepair { page, fault, height, lost_height };
        Some(Problem::new(kind))
    }
}
