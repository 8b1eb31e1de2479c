//! Remembers when each page that was fetched for queries was queried last.
//!
//! The times are written at most once an hour, as a text with one line for each page:
//!
//! ```text
//! <page id> <milliseconds since 1970 (UTC)>
//! ```
//! After a crash a page seems to have been queried up to an hour too early, or just now.

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::problem::StorageProblem;
use djdns_base::{id::Id, time::Tick};
use djdns_store::{Store, StoreError, files};

use crate::limits::EVICTION_SAVED_EVERY;

/// The time of the last query of each page.
#[derive(Debug, Default)]
pub struct LastQueryTimes {
    rows: BTreeMap<Id, u64>,
    /// When the times were written last.
    saved: Tick,
    /// Whether a time has changed since.
    is_changed: bool,
}

impl LastQueryTimes {
    /// Reads the stored times. If they are damaged, every page counts as queried just now, and a
    /// message is returned.
    pub fn open(store: &Store, now: Tick) -> (LastQueryTimes, Option<StorageProblem>) {
        let read = parse_times(&store.load(files::ASKED));
        let warning = read.as_ref().err().map(|&line| StorageProblem::QueryTimesDamaged { line });
        (LastQueryTimes { rows: read.unwrap_or_default(), saved: now, is_changed: false }, warning)
    }

    /// Notes that the pages in `queried` were queried now. Pages in `here` without a time start with
    /// this one, and all others are forgotten. A time in the future was written while the clock was
    /// wrong, and becomes now.
    pub(crate) fn record_queries(&mut self, queried: &BTreeSet<Id>, here: &BTreeSet<Id>, now: u64) {
        let before = self.rows.len();
        self.rows.retain(|page, _| here.contains(page));
        self.is_changed |= before != self.rows.len();
        for page in here {
            let at = self.rows.entry(*page).or_insert(u64::MAX);
            if queried.contains(page) || *at > now {
                *at = now;
                self.is_changed = true;
            }
        }
    }

    /// Forgets a removed page.
    pub fn forget(&mut self, page: &Id) {
        self.is_changed |= self.rows.remove(page).is_some();
    }

    /// When a page was queried last, in milliseconds since 1970 (UTC).
    pub fn time_for_page(&self, page: &Id) -> Option<u64> {
        self.rows.get(page).copied()
    }

    /// Writes the times if they have changed, and an hour has passed or `at_once` is set.
    ///
    /// # Errors
    /// [`StoreError`]; the next call tries again.
    pub fn save(&mut self, store: &Store, now: Tick, at_once: bool) -> Result<(), StoreError> {
        let is_due = now.since(self.saved) >= EVICTION_SAVED_EVERY;
        if !self.is_changed || !is_due && !at_once {
            return Ok(());
        }
        self.saved = now;
        store.save(files::ASKED, &encode_times(&self.rows))?;
        self.is_changed = false;
        Ok(())
    }
}

fn encode_times(rows: &BTreeMap<Id, u64>) -> Vec<u8> {
    rows.iter().map(|(page, at)| format!("{page} {at}\n")).collect::<String>().into_bytes()
}

/// Reads the lines that [`encode_times`] wrote. The error is the number of the first invalid line.
fn parse_times(bytes: &[u8]) -> Result<BTreeMap<Id, u64>, usize> {
    let text = str::from_utf8(bytes).map_err(|_| 1usize)?;
    let row = |line: &str| {
        let (page, at) = line.split_once(' ')?;
        Some((Id::from_hex(page)?, at.parse().ok()?))
    };
    text.lines().enumerate().map(|(n, line)| row(line).ok_or(n + 1)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(n: u8) -> Id {
        Id::hash(&[&[n]])
    }

    #[test]
    fn times_are_read_back_and_a_bad_line_is_named() {
        let rows: BTreeMap<Id, u64> = (1..4).map(|n| (page(n), u64::from(n) << 40)).collect();
        assert_eq!(parse_times(&encode_times(&rows)), Ok(rows));
        assert_eq!(parse_times(b""), Ok(BTreeMap::new()));
        for line in ["nonsense".to_owned(), format!("{} x", page(1)), format!("{} -1", page(1))] {
            assert_eq!(
                parse_times(format!("{} 5\n{line}\n", page(2)).as_bytes()),
                Err(2),
                "{line}"
            );
        }
    }

    #[test]
    fn a_new_page_and_a_future_time_count_as_now() {
        let mut queried = LastQueryTimes::default();
        let all: BTreeSet<Id> = [page(1), page(2)].into();
        queried.record_queries(&BTreeSet::new(), &all, 100);
        assert!(queried.is_changed);
        queried.is_changed = false;
        queried.record_queries(&BTreeSet::new(), &all, 150);
        assert!(!queried.is_changed, "nothing is written without queries");
        queried.record_queries(&[page(2), page(9)].into(), &all, 200);
        assert_eq!(
            [1, 2, 9].map(|n| queried.time_for_page(&page(n))),
            [Some(100), Some(200), None]
        );
        // The clock was wrong, and is set right.
        queried.record_queries(&BTreeSet::new(), &[page(2)].into(), 150);
        assert_eq!([1, 2].map(|n| queried.time_for_page(&page(n))), [None, Some(150)]);
        queried.forget(&page(2));
        queried.record_queries(&BTreeSet::new(), &[page(2)].into(), 300);
        assert_eq!(queried.time_for_page(&page(2)), Some(300));
    }
}
