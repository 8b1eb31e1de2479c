//! Fills gaps: ballots and batches that a stored seal lists and that its log lacks (S1).
//!
//! A log with gaps replays, so its page keeps its newest state. But the page fails `djdns page
//! verify --full`, and its bundles are refused, until a peer has sent the statements.

use std::{
    collections::{BTreeMap, BTreeSet, HashSet},
    sync::Arc,
};

use djdns_base::id::{Id, Kind};
use djdns_governance::{Governance, limits::DUE_PER_PEER_MAX, statement::Statement};
use djdns_store::{Cursor, Record};

use crate::{
    Node, NodeState,
    log::rewrite::{decode_seal_record, replay_records},
    publish::{built, with_page},
    statement_to_record,
};

/// Finds the gaps of a log while it is read.
#[derive(Default)]
pub(crate) struct GapFinder {
    seen: HashSet<Id>,
    gaps: BTreeSet<Id>,
}

impl GapFinder {
    /// Continues after a checkpoint of this page. A seal may also list a ballot from before that does not count any more, so a
    /// gap is certain only if the whole log was read.
    pub(crate) fn from_checkpoint(page: &Governance) -> GapFinder {
        let seen = page.open_statements().iter().map(Statement::id).collect();
        GapFinder { seen, gaps: BTreeSet::new() }
    }

    pub(crate) fn has_gaps(&self) -> bool {
        !self.gaps.is_empty()
    }

    /// Takes the next record of the log.
    pub(crate) fn scan_record(&mut self, record: &Record) {
        if matches!(Kind::from_tag(record.kind), Some(Kind::Ballot | Kind::Batch)) {
            self.seen.insert(record.id);
        } else if let Some(seal) = decode_seal_record(record) {
            let listed = seal.contents.batches.iter().chain(&seal.contents.ballots);
            let missing = listed.filter(|id| !self.seen.contains(*id));
            self.gaps.extend(missing.take(DUE_PER_PEER_MAX - self.gaps.len()));
        }
    }

    /// The first gaps. Later gaps are found at the next start.
    pub(crate) fn into_gaps(self) -> BTreeSet<Id> {
        self.gaps
    }
}

impl Node {
    /// Moves the statements into their gaps that arrived after their seals.
    pub(crate) fn fill_gaps_from_log(&self, id: &Id) {
        let mut state = self.lock_state();
        let Some(recovery) = state.recovery(id) else { return };
        let stored = |gap: &Id| Statement::reopen(&self.store.find_in(id, gap).ok()??.bytes).ok();
        let statements = recovery.gaps.iter().filter_map(stored).collect();
        self.fill_gaps(&mut state, id, statements);
    }

    /// Rewrites a page's log with these statements before the seals that list them.
    pub(super) fn fill_gaps(&self, state: &mut NodeState, id: &Id, statements: Vec<Statement>) {
        if statements.is_empty() {
            return;
        }
        let count = statements.len();
        match self.rewrite_log_with_statements(state, id, statements) {
            Ok(()) => {
                tracing::info!(page = %id, count, "proposals and votes that were missing \
                    from the page's log were added");
            }
            Err(error) => {
                tracing::warn!(page = %id, "cannot save the proposals and votes that were missing \
                    from the page's log: {error:#}");
            }
        }
    }

    fn rewrite_log_with_statements(
        &self,
        state: &mut NodeState,
        id: &Id,
        statements: Vec<Statement>,
    ) -> anyhow::Result<()> {
        let filled: BTreeSet<Id> = statements.iter().map(Statement::id).collect();
        let mut waiting: BTreeMap<Id, Statement> =
            statements.into_iter().map(|statement| (statement.id(), statement)).collect();
        let mut records = Vec::new();
        self.store.read(id, Cursor::START, &mut |next| {
            let listed = decode_seal_record(&next).map_or_default(|seal| seal.contents);
            records.extend(
                listed
                    .ids()
                    .filter_map(|id| waiting.remove(id))
                    .map(|statement| statement_to_record(&statement)),
            );
            if !filled.contains(&next.id) {
                records.push(next);
            }
        })?;
        // A ballot may also count on an operation that is still open, so the page is replayed.
        let page = replay_records(&records)?.0.page;
        self.store.replace(id, self.new_log_nonce(), records)?;
        state.entry_or_default(id).recovery.gaps.retain(|gap| !filled.contains(gap));
        if state.is_shown {
            self.view.store(Arc::new(with_page(&self.view.load(), built(&page), &page)));
        }
        self.publish_changed_page(state, page, &[]);
        self.restore_late_operations(state, id);
        Ok(())
    }
}
