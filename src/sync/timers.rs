//! The next timer of each page, ordered by time, so that an event does not visit every page.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::{id::Id, time::Tick};

/// At most one time for each page.
#[derive(Default)]
pub(crate) struct PageTimers {
    by_page: BTreeMap<Id, Tick>,
    by_time: BTreeSet<(Tick, Id)>,
}

impl PageTimers {
    /// Replaces the timer of a page. `None` removes it.
    pub(crate) fn set(&mut self, page: Id, at: Option<Tick>) {
        let before = match at {
            Some(at) => self.by_page.insert(page, at),
            None => self.by_page.remove(&page),
        };
        if before != at {
            before.inspect(|before| _ = self.by_time.remove(&(*before, page)));
            self.by_time.extend(at.map(|at| (at, page)));
        }
    }

    /// The earliest time.
    pub(crate) fn next_deadline(&self) -> Option<Tick> {
        self.by_time.first().map(|(at, _)| *at)
    }

    /// The pages whose time has come, in the order of their ids.
    pub(crate) fn due_pages(&self, now: Tick) -> BTreeSet<Id> {
        self.by_time.iter().take_while(|(at, _)| *at <= now).map(|(_, page)| *page).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_has_only_its_last_timer() {
        let [one, two] = [1, 2].map(|n| Id::from_bytes([n; 32]));
        let mut timers = PageTimers::default();
        timers.set(one, Some(Tick(5)));
        timers.set(two, Some(Tick(7)));
        timers.set(one, Some(Tick(9)));
        assert_eq!(timers.next_deadline(), Some(Tick(7)));
        assert_eq!([6, 7, 9].map(|now| timers.due_pages(Tick(now)).len()), [0, 1, 2]);
        timers.set(two, None);
        assert_eq!(
            (timers.next_deadline(), timers.due_pages(Tick(9))),
            (Some(Tick(9)), BTreeSet::from([one]))
        );
    }
}
