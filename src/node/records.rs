//! Keeps the records of each page's past, which `djdns_history` folds from its log.
//!
//! The rows remember up to which mark of the log they are complete. One step brings them from there to the log's end. Each query
//! takes that step first, and the daemon takes it in the background as a log grows. So an append does not wait for it, a start
//! reads no row, and a crash, a deleted index or another version's changes only leave more to fold.

mod comparison;

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::{error::files::describe_chain, failure::Failure, report::history::Cause};
use djdns_base::{id::Id, time::Timestamp};
use djdns_governance::{Governance, history::Outcome};
use djdns_history::{Fold, ReadError, Records, Row, RowChanges, Table};
use djdns_store::{DerivedRows, Mark, Store, StoreError};

pub use comparison::compare_with_replay;

use crate::{
    Node, ReopenError,
    limits::RECORDS_BACKLOG_BYTES,
    log::{
        events,
        replay::{self, Check, Note, Step},
    },
    memory, sentence,
};

/// The rows and the log of a page. A page without a log, such as a light copy, has no rows.
struct PageTable<'n> {
    store: &'n Store,
    page: Id,
    rows: Option<DerivedRows<'n>>,
}

impl Node {
    /// The records of a page's past, up to the end of its log. The node must not be locked.
    ///
    /// # Errors
    /// [`Failure`] when the log cannot be read.
    pub fn records(&self, page: &Id) -> Result<Records<'_>, Failure> {
        // The second attempt has the new log, or has its rows in memory if the index has failed.
        let table = self.fold_to_end(page).or_else(|_| self.fold_to_end(page))?;
        Ok(Records::new(Box::new(table)))
    }

    /// Whether [`Node::extend_changed_records`] has pages to look at.
    pub fn has_changed_records(&self) -> bool {
        self.watchlists.records.has_pending_pages()
    }

    /// Extends the records of the pages whose logs have grown enough, so that no query has much to fold.
    pub fn extend_changed_records(&self) {
        let pages = self.watchlists.records.take_pending_pages(&self.lock_state());
        for page in &pages {
            if let Err(error) = self.extend_records(page) {
                // The page may be gone. Otherwise the next query reports the error.
                tracing::debug!(%page, "cannot extend the records of the page's past: {error}");
            }
        }
    }

    fn extend_records(&self, page: &Id) -> Result<(), Failure> {
        // Rows in memory would grow with the page's age, so only a query makes them.
        let table = PageTable::open(&self.store, page)?;
        if !table.rows.as_ref().is_some_and(DerivedRows::is_on_disk) {
            return Ok(());
        }

        let mark = Fold::resume(&table)?.and_then(|fold| Mark::from_bytes(fold.mark()));
        let end = self.store.mark(page).map_err(sentence)?;
        if end.offset().abs_diff(mark.map_or(0, Mark::offset)) >= RECORDS_BACKLOG_BYTES {
            self.fold_to_end(page)?;
        }
        events::extend_waypoints(self, *page)
    }

    fn fold_to_end(&self, id: &Id) -> Result<PageTable<'_>, ReadError> {
        let table = PageTable::open(&self.store, id)?;
        if let Some(rows) = &table.rows {
            let _one_at_a_time = rows.lock_writer();
            self.fold_new_records(&table, rows)?;
        }
        Ok(table)
    }

    fn fold_new_records(&self, table: &PageTable, rows: &DerivedRows) -> Result<(), ReadError> {
        let id = &table.page;

        // A change reaches the log and the page under one lock.
        let state = self.lock_state();
        let page = state.page(id).cloned();
        let end = self.store.mark(id).map_err(to_read_error)?;
        drop(state);

        let resumed = Fold::resume(table)?;
        let mark = resumed.as_ref().and_then(|fold| Mark::from_bytes(fold.mark()));
        let (mut fold, after) = match resumed.zip(mark) {
            Some((fold, mark)) if mark == end => {
                if page.as_ref().is_none_or(|page| fold.has_outcomes_of(page)) {
                    return Ok(());
                }
                (fold, Some(mark))
            }
            Some((fold, mark)) if self.store.has_mark(id, &mark).map_err(to_read_error)? => {
                (fold, Some(mark))
            }
            // The rows are of another log or version, or a crash has interrupted a long fold.
            _ => {
                rows.clear().map_err(to_read_error)?;
                (Fold::begin(table), None)
            }
        };

        let mut folded = Ok(());
        let read = self.store.read_changes(id, after.as_ref(), end.offset(), &mut |at, record| {
            let note = (record.kind == replay::NOTE).then(|| Note::read(&record.bytes)).flatten();
            if let Some(note) = note {
                fold.add_note(Timestamp(note.time), note.cause() == Some(Cause::Submitted));
            } else if folded.is_ok() {
                folded = fold.add_record(at.offset(), record.kind, &record.bytes);
            }
        });
        read.map_err(to_read_error)?;
        folded?;

        let replay = |wanted: &BTreeSet<Id>| match &page {
            Some(page) if self.has_memory_for_replay(page) => self
                .replay_outcomes(id, wanted)
                .map_err(|error| ReadError::Storage(describe_chain(&error))),
            _ => Ok(BTreeMap::new()),
        };
        fold.finish(page.as_ref(), end.to_bytes(), &replay)
    }

    /// Whether a second copy of a page fits in a 32-bit process.
    fn has_memory_for_replay(&self, page: &Governance) -> bool {
        let log_bytes = self.store.bytes(&page.page().id()).unwrap_or(0);
        let needed = memory::estimate_for_page(page.page()) + memory::estimate_for_log(log_bytes);
        let budget = self.memory_budget(&self.lock_state(), None);
        budget.is_none_or(|budget| budget.check(needed).is_ok())
    }

    /// How these operations have ended, by a replay of the whole log.
    fn replay_outcomes(
        &self,
        page: &Id,
        wanted: &BTreeSet<Id>,
    ) -> Result<BTreeMap<Id, Outcome>, ReopenError> {
        let mut outcomes = BTreeMap::new();
        let mut watch = |step: Step| {
            let (Step::Sealed(before, _, after) | Step::Jumped(before, _, after)) = step;
            for id in before.proposals().map(|open| open.statement().id()) {
                if wanted.contains(&id) {
                    outcomes.extend(after.outcome(&id).map(|outcome| (id, outcome)));
                }
            }
            Ok(())
        };
        let log = self.read_whole(page)?;
        replay::reopen_watched(&log, Check::Trusted, &mut |_, _, _| {}, &mut watch)?;
        Ok(outcomes)
    }
}

impl<'n> PageTable<'n> {
    fn open(store: &'n Store, page: &Id) -> Result<PageTable<'n>, ReadError> {
        let rows = match store.derived_rows(page) {
            Err(StoreError::NoSuchPage(_)) => None,
            rows => Some(rows.map_err(to_read_error)?),
        };
        Ok(PageTable { store, page: *page, rows })
    }
}

impl Table for PageTable<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, ReadError> {
        self.rows.as_ref().map_or(Ok(None), |rows| rows.get(key).map_err(to_read_error))
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        is_backwards: bool,
        limit: usize,
    ) -> Result<Vec<Row>, ReadError> {
        let Some(rows) = &self.rows else { return Ok(Vec::new()) };
        rows.scan(from, to, is_backwards, limit).map_err(to_read_error)
    }

    fn write(&self, changes: &RowChanges) -> Result<(), ReadError> {
        self.rows.as_ref().map_or(Ok(()), |rows| rows.write(changes).map_err(to_read_error))
    }

    fn find_in_log(&self, id: &Id) -> Result<Option<Vec<u8>>, ReadError> {
        let found = self.store.find_in(&self.page, id).map_err(to_read_error)?;

        // A log that has replaced this one may lack the record, which is no damage.
        if found.is_none() {
            self.get(&[])?;
        }
        Ok(found.map(|record| record.bytes))
    }
}

fn to_read_error(error: StoreError) -> ReadError {
    ReadError::Storage(describe_chain(&error))
}

#[cfg(test)]
mod tests;
