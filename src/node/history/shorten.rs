//! Replaces a log by a snapshot of its page and the records after it, atomically (N13).
//!
//! The new log is what a node has that installed this snapshot (N5).

use std::{collections::HashSet, sync::Arc};

use anyhow::{Context, ensure};
use djdns_api::report::history::Cause;
use djdns_base::id::{Id, Kind};
use djdns_governance::{
    Governance, chain::certificate_chain::CertificateChain, statement::Statement,
};
use djdns_store::{Mark, Record};

use crate::{
    Node, NodeState,
    log::{
        replay,
        replay::{NOTE, Note},
        rewrite::{decode_seal_record, replay_records},
    },
};

/// A page, and the end of its log at that moment.
pub struct LogCutPoint {
    page: Governance,
    certificates: CertificateChain,
    mark: Mark,
}

impl LogCutPoint {
    pub(super) fn page_id(&self) -> Id {
        self.page.page().id()
    }
}

impl Node {
    /// Notes where a log can be cut now.
    pub fn capture_cut_point(&self, id: &Id) -> Option<LogCutPoint> {
        let state = self.lock_state();
        let page = idle_page(&state, id).filter(|page| page.page().height() > 0)?.clone();
        Some(LogCutPoint {
            certificates: state.certificates(&page),
            page,
            mark: self.store.mark(id).ok()?,
        })
    }

    /// Drops the history before a cut. The node is locked only while the last records are read and the new log is written.
    ///
    /// # Errors
    /// The log is unchanged then.
    pub fn shorten_log(&self, cut: LogCutPoint) -> anyhow::Result<()> {
        let id = cut.page_id();
        let store = &self.store;
        let window = self.window_at_page(cut.page.page());
        let snapshot = Node::snapshot_records(&cut.page, cut.certificates, window.clone());
        let mut records: Vec<Record> = snapshot?.collect();
        let snapshot_bytes: usize = records.iter().map(|record| record.bytes.len()).sum();
        let is_claimed = self.name_key(&id).is_some();
        let (served, mark) = {
            let state = self.lock_state();
            let served = idle_page(&state, &id).context("the page is busy")?.clone();
            (served, self.collect_records_since(&id, &cut.mark, &mut records)?)
        };
        let (mut replayed, ..) = replay_records(&records)?;
        self.apply_late_operations(&mut replayed.page);
        ensure!(
            are_copies_equal(&replayed.page, &served),
            "the short log would lead to another state"
        );
        let mut state = self.lock_state();
        idle_page(&state, &id).context("the page is busy")?;
        self.collect_records_since(&id, &mark, &mut records)?;
        records.splice(1..1, self.local_records(&state, &id, is_claimed));
        store.replace_with_shortened_log(&id, self.new_log_nonce(), records)?;
        let held = state.entry_or_default(&id);
        held.window = Some(Arc::new(window));
        held.shortened_bytes = snapshot_bytes as u64;
        // The page may be below its size limit again.
        self.notify_change(&id);
        Ok(())
    }

    /// Appends the log's records after a mark, and the earlier statements that their seals list. Returns the new end.
    fn collect_records_since(
        &self,
        id: &Id,
        mark: &Mark,
        records: &mut Vec<Record>,
    ) -> anyhow::Result<Mark> {
        let mut later = Vec::new();
        let end = self.store.read_after(id, Some(mark), &mut |record| later.push(record))?;
        let mut present: HashSet<Id> = records.iter().map(|record| record.id).collect();
        for record in later {
            let is_plain =
                record.kind == NOTE || Kind::from_tag(record.kind).is_some_and(Kind::is_said);
            ensure!(is_plain, "a snapshot or a fork has arrived meanwhile");
            let listed = decode_seal_record(&record).map_or_default(|seal| seal.contents);
            for missing in listed.ids().filter(|listed| present.insert(**listed)) {
                records.push(self.store.find_in(id, missing)?.context("the log has a gap")?);
            }
            present.insert(record.id);
            records.push(record);
        }
        Ok(end)
    }

    /// The records that say how the page came here, and what the user decided about its forks.
    fn local_records(&self, state: &NodeState, id: &Id, is_claimed: bool) -> Vec<Record> {
        let (is_fetched, is_used) =
            state.pages.get(id).map_or((false, false), |held| (held.is_fetched, held.is_used));
        let origin = match (is_fetched, is_claimed) {
            (true, _) => Cause::Fetched,
            (false, true) => Cause::Founded,
            (false, false) => Cause::Imported,
        };
        let causes = [origin].into_iter().chain(is_used.then_some(Cause::Submitted));
        let notes = causes.map(|cause| Note::new(self.now(), cause).record());
        notes
            .chain(state.forks_of(id).decisions().map(|decision| replay::decision(&decision)))
            .collect()
    }
}

/// The page, unless something else is going on that needs its log.
fn idle_page<'s>(state: &'s NodeState, id: &Id) -> Option<&'s Governance> {
    let is_busy =
        state.is_forked(id) || state.is_in_repair(id) || state.partial_download(id).is_some();
    state.page(id).filter(|_| !is_busy)
}

/// Whether two copies have the same seal, open statements and answers.
fn are_copies_equal(replayed: &Governance, served: &Governance) -> bool {
    let open = |page: &Governance| -> HashSet<Id> {
        page.open_statements().iter().map(Statement::id).collect()
    };
    replayed.page().head() == served.page().head()
        && open(replayed).is_superset(&open(served))
        && replayed.soft_owners().eq(served.soft_owners())
        && served.soft_owners().all(|owner| replayed.ratified(owner) == served.ratified(owner))
}
