//! Appends a seal to the log of its page, after every statement that it lists (S1).
//!
//! Seals that this node decides, seals of peers and seals from a damaged log all take this way. A
//! log that lacks a listed statement cannot be replayed.

use std::{cell::OnceCell, collections::HashMap, sync::Arc};

use djdns_base::id::Id;
use djdns_governance::{
    Governance,
    limits::SEAL_BYTES_MAX,
    seal::{Certificate, Seal, SealRecord},
    sealing::{SealProposal, SealRefusal},
    statement::Statement,
};
use djdns_page::{Page, name::Owner};
use djdns_store::{Record, limits::LOG_FOUNDING_FRAME_BYTES};

use super::{
    NodeState, flow,
    log::{append::PendingAppend, replay::Note},
    sentence,
};
use crate::Node;

/// The facts that are known about a seal before it is appended.
pub(super) enum SealOrigin<'a> {
    /// This node has judged it, and counted its precommits.
    Decided(&'a SealProposal),
    /// It has to be checked. These statements came with it, with valid signatures.
    Received(Vec<Statement>),
}

/// Why a seal was not appended. Nothing has changed.
#[derive(Debug, thiserror::Error)]
pub(super) enum AppendError {
    #[error("the page {0} is not here")]
    NoPage(Id),
    #[error("the page is forked: it has two conflicting seals (T4)")]
    Forked,
    #[error("you chose another seal at height {0} (T4)")]
    DecidedAgainst(u64),
    #[error(transparent)]
    Refused(#[from] SealRefusal),
    #[error(
        "its record has {0} bytes, and the limit is {SEAL_BYTES_MAX}: too many of its signers have no final node settings"
    )]
    TooLarge(usize),
    /// The disk fails, or the page would need too much memory.
    #[error("{0}")]
    Disk(String),
}

impl Node {
    /// Stores the next seal of a page as one change, and shows the page under it.
    pub(super) fn append_seal(
        &self,
        state: &mut NodeState,
        id: &Id,
        record: &SealRecord,
        origin: SealOrigin,
        note: &Note,
    ) -> Result<(), AppendError> {
        let page = state.page(id).cloned().ok_or(AppendError::NoPage(*id))?;
        if state.is_forked(id) {
            return Err(AppendError::Forked);
        }
        if !state.forks_of(id).allow(record.seal.height, &record.seal.id()) {
            return Err(AppendError::DecidedAgainst(record.seal.height));
        }

        let (decided, received) = match origin {
            SealOrigin::Decided(proposal) => (Some(proposal), Vec::new()),
            SealOrigin::Received(received) => (None, received),
        };
        let mut received: HashMap<Id, Statement> =
            received.into_iter().map(|statement| (statement.id(), statement)).collect();

        let logged = self.statement_lookup(&page);
        let mut pending = PendingAppend::new(page.clone(), state.certificates(&page));
        let mut listed: HashMap<Id, Statement> = HashMap::new();
        // The records before the first statement that does not count. They are valid in a log without the seal.
        let mut independent = 0;
        let mut has_refusal = false;
        for wanted in record.contents.ids() {
            if listed.contains_key(wanted) {
                continue;
            }
            if let Some(statement) = logged(wanted) {
                listed.insert(*wanted, statement);
            } else if let Some(statement) =
                received.remove(wanted).or_else(|| state.find_in_memory_statement(id, wanted))
            {
                // It is written even if it does not count here, since the seal lists it.
                has_refusal |= pending.add_statement(&statement, true).is_err();
                if !has_refusal {
                    independent = pending.records.len();
                }
                listed.insert(*wanted, statement);
            } else if decided.is_some() {
                // The check of a received seal reports this after the faults of its certificate.
                return Err(SealRefusal::Missing(*wanted).into());
            }
        }

        let find = |id: &Id| listed.get(id).cloned();
        match decided {
            Some(proposal) => pending.add_decided_seal(record, proposal, &find),
            None => pending.add_seal(record, &find)?,
        }

        // No node could read a larger record again.
        let record_bytes = pending.records.last().map_or(0, |record| record.bytes.len());
        if record_bytes > SEAL_BYTES_MAX {
            return Err(AppendError::TooLarge(record_bytes));
        }

        let fits = self.check_memory_for_change(state, pending.page.page(), &pending.records);
        fits.map_err(|refusal| AppendError::Disk(refusal.to_string()))?;
        for frame in split_into_frames(pending.records, independent) {
            let records: Vec<Record> = [note.record()].into_iter().chain(frame).collect();
            let appended = self.store.append(id, &records);
            appended.map_err(|error| AppendError::Disk(sentence(error).to_string()))?;
        }
        flow::log_stored_seal(record, decided.is_some());

        state.entry_or_default(id).certificates = Some(pending.certificates);
        self.publish_sealed_page(
            state,
            pending.page,
            (&record.seal, &record.certificate),
            &pending.changed,
        );
        Ok(())
    }

    /// Shows a page under a new seal.
    pub(crate) fn publish_sealed_page(
        &self,
        state: &mut NodeState,
        page: Governance,
        (seal, certificate): (&Seal, &Certificate),
        owners: &[Owner],
    ) {
        let id = page.page().id();
        let held = state.entry_or_default(&id);
        held.below = held.governance.as_ref().map(|before| before.page().clone());
        held.sealing.on_new_seals_above(held.below.as_ref().map(Page::height));
        held.attestations.sealed(&page, seal, certificate);

        if state.is_shown {
            let serial = page.page().height() as u32;
            let absence_ttl = page.page().parameters().soft_ttl_max;
            self.view.store(Arc::new(self.view.load().with_seal(&id, serial, absence_ttl)));
        }
        self.publish_changed_page(state, page, owners);
    }

    /// Finds statements in the log of a page. Open statements are there, and are taken from memory.
    pub(super) fn statement_lookup(
        &self,
        page: &Governance,
    ) -> impl Fn(&Id) -> Option<Statement> + use<'_> {
        let id = page.page().id();
        let page = page.clone();

        // Most callers need no statement, and a page may have a hundred thousand.
        let open: OnceCell<HashMap<Id, Statement>> = OnceCell::new();
        let store = &self.store;
        move |wanted| {
            let stored = || Statement::reopen(&store.find_in(&id, wanted).ok()??.bytes).ok();
            open.get_or_init(|| page.said()).get(wanted).cloned().or_else(stored)
        }
    }
}

/// Splits the records of a seal into frames. Only a very large seal has several frames, which end within the first
/// `independent` records.
fn split_into_frames(records: Vec<Record>, independent: usize) -> Vec<Vec<Record>> {
    let total: usize = records.iter().map(|record| record.bytes.len()).sum();
    if total <= SEAL_BYTES_MAX / 2 {
        return vec![records];
    }

    let mut frames = Vec::new();
    let mut frame = Vec::new();
    let mut bytes = 0;
    for (position, record) in records.into_iter().enumerate() {
        if position <= independent && bytes >= LOG_FOUNDING_FRAME_BYTES {
            frames.push(std::mem::take(&mut frame));
            bytes = 0;
        }
        bytes += record.bytes.len();
        frame.push(record);
    }

    frames.push(frame);
    frames
}

impl NodeState {
    /// A statement that may be only in memory: one that a proposed seal lists (S4), one from a
    /// damaged log, one that became evidence while a seal was applied (G11), or one that arrived late (G10).
    pub(super) fn find_in_memory_statement(&self, page: &Id, id: &Id) -> Option<Statement> {
        let held = self.pages.get(page)?;
        let proposed = held.sealing.open_height().and_then(|height| height.listed(id));
        let pairs = held.governance.iter().flat_map(Governance::evidence);
        let mut evidence = pairs.flat_map(|(_, (first, other))| [first, other]);
        let salvaged = || held.recovery.salvaged_statement(id);
        let is_wanted = |found: &&Statement| found.id() == *id;
        let late = || held.late.iter().find(is_wanted);
        proposed.or_else(salvaged).or_else(|| evidence.find(is_wanted)).or_else(late).cloned()
    }
}
