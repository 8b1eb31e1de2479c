//! Tracks searches for pages that queries need and that are not stored here (N2).
//!
//! All queries for a page share one search. The number of searches, waiting queries and remembered
//! failures is limited. This module is pure: times are arguments.

use std::collections::{BTreeMap, BTreeSet};

use tokio::sync::watch;

use crate::{id::Id, limits::*, page::name::Name, time::Tick, util::collect::CollectTree as _};

/// All searches, running and failed.
#[derive(Debug, Default)]
pub struct MissingPages {
    pages: BTreeMap<Id, Search>,
    /// The number of waiting queries for all pages.
    waiting: usize,
    /// The searches that have given way to other searches, until [`MissingPages::overdue`] returns them.
    displaced: Vec<Id>,
}

/// The search for one page.
#[derive(Debug)]
struct Search {
    /// Receives true when the page is stored, and false when the search has failed.
    outcome: watch::Sender<Option<bool>>,
    waiting: usize,
    /// The name under which the page was wanted last.
    name: Option<Name>,
    /// When the search started.
    started: Tick,
    /// Whether the search is running.
    is_running: bool,
    /// The number of failures in a row, and the tick before which no new search starts.
    failures: u32,
    not_before: Tick,
}

/// The result of requesting a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wanted {
    /// A new search has to be started.
    pub is_new: bool,
    /// The query may wait, because the search is young and there is space.
    pub may_wait: bool,
}

impl MissingPages {
    /// Requests a page that is not stored here.
    pub fn want(&mut self, page: Id, now: Tick) -> Wanted {
        let is_new = self.may_start(&page, now);
        if is_new {
            self.begin(page, now);
        }
        let may_wait = self.pages.get(&page).is_some_and(|search| search.may_wait(now));
        Wanted { is_new, may_wait: may_wait && self.waiting < MISS_WAITING_MAX }
    }

    /// [`MissingPages::want`] for the page of a link, which the links of other pages cannot block.
    pub(crate) fn want_linked(&mut self, page: Id, name: &Name, now: Tick) -> Wanted {
        // Any page can link this id under a wrong name, where the search has to fail (P6).
        if let Some(search) =
            self.pages.get_mut(&page).filter(|search| search.name.as_ref() != Some(name))
        {
            search.is_running = false;
            search.not_before = Tick::START;
        }

        let is_due = self
            .pages
            .get(&page)
            .is_none_or(|search| !search.is_running && search.not_before <= now);
        if is_due && let Some(other) = self.search_to_displace(name, now) {
            self.failed(&other, now);
            self.displaced.push(other);
        }

        let wanted = self.want(page, now);
        if wanted.is_new {
            self.displaced.retain(|other| *other != page);
            self.pages.entry(page).and_modify(|search| search.name = Some(name.clone()));
        }
        wanted
    }

    /// If all places are taken: the oldest search of the parent with the most searches. It gives way to a sibling only once
    /// its first query has given up.
    fn search_to_displace(&self, name: &Name, now: Tick) -> Option<Id> {
        let running = || self.pages.iter().filter(|(_, search)| search.is_running);
        if running().count() < MISS_SOUGHT_MAX {
            return None;
        }

        let mut by_parent: BTreeMap<Option<Name>, Vec<(Tick, Id)>> = BTreeMap::new();
        for (page, search) in running() {
            let parent = search.name.as_ref().and_then(Name::parent);
            by_parent.entry(parent).or_default().push((search.started, *page));
        }

        let (parent, searches) =
            by_parent.into_iter().max_by_key(|(_, searches)| searches.len())?;
        let (started, oldest) = searches.into_iter().min()?;
        Some(oldest).filter(|_| parent != name.parent() || started + MISS_PATIENCE <= now)
    }

    /// Registers a waiting query. Returns `None` if waiting makes no sense or there is no space.
    /// Every successful call needs a call of [`MissingPages::leave`].
    pub fn enter(&mut self, page: &Id, now: Tick) -> Option<watch::Receiver<Option<bool>>> {
        let has_capacity = self.waiting < MISS_WAITING_MAX;
        let search =
            self.pages.get_mut(page).filter(|search| has_capacity && search.may_wait(now))?;
        search.waiting += 1;
        self.waiting += 1;
        Some(search.outcome.subscribe())
    }

    /// Removes a waiting query.
    pub fn leave(&mut self, page: &Id) {
        self.waiting = self.waiting.saturating_sub(1);
        if let Some(search) = self.pages.get_mut(page) {
            search.waiting = search.waiting.saturating_sub(1);
        }
    }

    /// Ends the search for a page that is stored now.
    pub fn found(&mut self, page: &Id) {
        if let Some(search) = self.pages.remove(page) {
            search.outcome.send_replace(Some(true));
        }
    }

    /// Records that the search has failed. The pause before the next one doubles.
    pub fn failed(&mut self, page: &Id, now: Tick) {
        let Some(search) = self.pages.get_mut(page).filter(|search| search.is_running) else {
            return;
        };
        search.is_running = false;
        let pause = MISS_RETRY_FIRST * (1 << search.failures.min(16));
        search.not_before = now + pause.min(MISS_RETRY_MAX);
        search.failures = search.failures.saturating_add(1);
        search.outcome.send_replace(Some(false));
    }

    /// Ends a search without a pause before the next one.
    pub(crate) fn cancel(&mut self, page: &Id) {
        if let Some(search) = self.pages.remove(page) {
            search.outcome.send_replace(Some(false));
        }
    }

    /// Ends the pause after a failed search, or prolongs a running search, because a person wants the page now.
    pub(crate) fn renew(&mut self, page: &Id, now: Tick) {
        if let Some(search) = self.pages.get_mut(page) {
            search.not_before = Tick::START;
            search.started = now;
        }
    }

    /// The pages with a running search.
    pub fn searching(&self) -> BTreeSet<Id> {
        self.pages
            .iter()
            .filter(|(_, search)| search.is_running)
            .map(|(page, _)| *page)
            .collect_tree()
    }

    /// Ends searches that took too long, and returns their pages.
    pub fn overdue(&mut self, now: Tick) -> Vec<Id> {
        let is_over = |search: &Search| search.is_running && now >= search.started + MISS_SOUGHT;
        let over = self.pages.iter().filter(|(_, search)| is_over(search));
        let over: Vec<Id> = over.map(|(page, _)| *page).collect();
        over.iter().for_each(|page| self.failed(page, now));
        over.into_iter().chain(self.displaced.drain(..)).collect()
    }

    /// When [`MissingPages::overdue`] next has a result.
    pub fn next(&self) -> Option<Tick> {
        let running = self.pages.values().filter(|search| search.is_running);
        running.map(|search| search.started + MISS_SOUGHT).min()
    }

    fn may_start(&self, page: &Id, now: Tick) -> bool {
        let running = || self.pages.values().filter(|search| search.is_running).count();
        match self.pages.get(page) {
            Some(search) if search.is_running || now < search.not_before => false,
            _ => running() < MISS_SOUGHT_MAX,
        }
    }

    fn begin(&mut self, page: Id, now: Tick) {
        let outcome = watch::Sender::new(None);
        let search = self.pages.entry(page).or_insert(Search {
            outcome,
            waiting: 0,
            name: None,
            started: now,
            is_running: true,
            failures: 0,
            not_before: Tick::START,
        });
        (search.started, search.is_running) = (now, true);
        search.outcome.send_replace(None);
        self.forget(page);
    }

    /// Forgets failed searches if there are too many, those first that may be repeated soonest.
    fn forget(&mut self, newest: Id) {
        while self.pages.len() > MISS_REMEMBERED_MAX {
            let idle = self.pages.iter().filter(|(page, search)| {
                !search.is_running && search.waiting == 0 && **page != newest
            });
            let first = idle.min_by_key(|(_, search)| search.not_before).map(|(page, _)| *page);
            if first.and_then(|page| self.pages.remove(&page)).is_none() {
                return;
            }
        }
    }
}

impl Search {
    fn may_wait(&self, now: Tick) -> bool {
        let is_young = now < self.started + MISS_HOPE;
        self.is_running && is_young && self.waiting < MISS_WAITING_PER_PAGE_MAX
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn page(n: usize) -> Id {
        Id::hash(&[&n.to_be_bytes()])
    }

    fn wanted(is_new: bool, may_wait: bool) -> Wanted {
        Wanted { is_new, may_wait }
    }

    #[test]
    fn queries_for_one_page_share_a_search() {
        let mut missing = MissingPages::default();
        assert_eq!(missing.want(page(1), Tick(0)), wanted(true, true));
        assert_eq!(missing.want(page(1), Tick(1)), wanted(false, true));
        let heard: Vec<_> = (0..MISS_WAITING_PER_PAGE_MAX)
            .map(|_| missing.enter(&page(1), Tick(1)).expect("there is room"))
            .collect();
        assert!(missing.enter(&page(1), Tick(1)).is_none());
        assert_eq!(missing.want(page(1), Tick(1)), wanted(false, false));
        assert_eq!(missing.want(page(2), Tick(1)), wanted(true, true), "another page has room");
        missing.found(&page(1));
        assert!(heard.iter().all(|heard| *heard.borrow() == Some(true)));
        heard.iter().for_each(|_| missing.leave(&page(1)));
        assert_eq!(missing.waiting, 0);
    }

    #[test]
    fn the_number_of_waiting_queries_is_limited() {
        let mut missing = MissingPages::default();
        let pages = MISS_WAITING_MAX / MISS_WAITING_PER_PAGE_MAX + 1;
        let mut held = Vec::new();
        for n in 0..pages {
            missing.want(page(n), Tick(0));
            held.extend(
                (0..MISS_WAITING_PER_PAGE_MAX).map_while(|_| missing.enter(&page(n), Tick(0))),
            );
        }
        assert_eq!(held.len(), MISS_WAITING_MAX);
        // The search starts all the same.
        assert_eq!(missing.want(page(99), Tick(0)), wanted(true, false));
    }

    #[test]
    fn pauses_between_failed_searches_grow() {
        let mut missing = MissingPages::default();
        let (first, most) = (MISS_RETRY_FIRST.as_millis(), MISS_RETRY_MAX.as_millis());
        let mut now = 0;
        let mut pauses = Vec::new();
        for _ in 0..12 {
            assert_eq!(missing.want(page(1), Tick(now)), wanted(true, true));
            missing.failed(&page(1), Tick(now));
            assert_eq!(missing.want(page(1), Tick(now)), wanted(false, false));
            let until = missing.pages[&page(1)].not_before;
            assert_eq!(
                missing.want(page(1), until - Duration::from_millis(1)),
                wanted(false, false)
            );
            pauses.push(until.since(Tick(now)).as_millis());
            now = until.0;
        }
        assert_eq!((pauses[0], pauses[1], pauses[11]), (first, 2 * first, most));
    }

    #[test]
    fn a_search_outlasts_the_waiting_queries() {
        let mut missing = MissingPages::default();
        missing.want(page(1), Tick(0));
        let hope = MISS_HOPE.as_millis() as u64;
        assert_eq!(missing.want(page(1), Tick(hope - 1)), wanted(false, true));
        assert_eq!(missing.want(page(1), Tick(hope)), wanted(false, false));
        let end = missing.next().unwrap();
        assert!(
            missing.overdue(end - Duration::from_millis(1)).is_empty()
                && missing.pages[&page(1)].is_running
        );
        assert_eq!(missing.overdue(end), [page(1)]);
        assert!(!missing.pages[&page(1)].is_running && missing.next().is_none());
    }

    fn name(text: &str) -> Name {
        Name::parse(text).unwrap()
    }

    #[test]
    fn dead_links_block_no_other_page() {
        let mut missing = MissingPages::default();
        for n in 0..200 {
            missing.want_linked(page(n), &name(&format!("n{n}.dead")), Tick(n as u64));
        }
        assert_eq!(missing.overdue(Tick(200)), []);

        assert_eq!(missing.want_linked(page(900), &name("ff.ct"), Tick(200)), wanted(true, true));
        assert_eq!(
            missing.want_linked(page(901), &name("sibling.dead"), Tick(4000)),
            wanted(true, true)
        );
        assert_eq!(missing.overdue(Tick(4000)), [page(0), page(1)]);
        assert_eq!(missing.searching().len(), MISS_SOUGHT_MAX);
    }

    #[test]
    fn a_link_under_a_wrong_name_does_not_block_its_page() {
        let mut missing = MissingPages::default();
        missing.want_linked(page(1), &name("wrong.other"), Tick(0));
        missing.failed(&page(1), Tick(0));

        assert_eq!(
            missing.want_linked(page(1), &name("wrong.other"), Tick(1)),
            wanted(false, false)
        );
        assert_eq!(missing.want_linked(page(1), &name("ff.ct"), Tick(1)), wanted(true, true));
    }

    #[test]
    fn searches_and_remembered_failures_are_limited() {
        let mut missing = MissingPages::default();
        let begun =
            (0..MISS_SOUGHT_MAX + 5).filter(|n| missing.want(page(*n), Tick(0)).is_new).count();
        assert_eq!(begun, MISS_SOUGHT_MAX);
        for n in 0..MISS_REMEMBERED_MAX + 100 {
            missing.want(page(n), Tick(0));
            missing.failed(&page(n), Tick(0));
        }
        assert!(missing.pages.len() <= MISS_REMEMBERED_MAX);
    }
}
