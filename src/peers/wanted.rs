//! The table of wanted pages: for each page its reasons, their limits, and the next try (N2).
//!
//! The reasons include followed trees (N14), successors (G16), and pages that are compared before they are trusted (T2).
//!
//! Queries, commands and [`selection`] add reasons and end them. [`WantedPages::step`] turns the running reasons of a page into
//! the terms of one lookup, so that no reason can narrow or cancel the lookup of another reason. Times are arguments.

mod reason;
pub(super) mod selection;
#[cfg(test)]
mod tests;

use std::collections::HashMap;

pub(super) use self::reason::{Demand, Reason};
use crate::{id::Id, limits::*, page::name::Name, sync::LookupTerms, time::Tick, util::sort::Order as _};

#[derive(Default)]
pub(super) struct WantedPages {
    pages: HashMap<Id, Entry>,
    /// The pages that a person compares, also after they have arrived, and until when.
    compared: HashMap<Id, Tick>,
    /// The page of each waiting query.
    waiting: Vec<Id>,
    /// When the next step is due.
    step_at: Option<Tick>,
}

#[derive(Default)]
struct Entry {
    /// One row for each reason and name. A link under a wrong name delays no other link to the page (P6).
    rows: Vec<Row>,
    /// The terms of the running lookup.
    terms: Option<LookupTerms>,
    /// Whether a person has asked again, so that the lookup gets its terms again.
    is_urged: bool,
    /// The most bytes that the lookup has received.
    bytes: u64,
}

struct Row {
    reason: Reason,
    terms: LookupTerms,
    state: State,
    /// When the lookup was last requested, and when it began or received more bytes.
    requested_at: Tick,
    progressed_at: Tick,
    failures: u32,
    /// Its position among the pages of the followed trees.
    rank: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Due,
    Running,
    /// It has failed, and is not tried again before this time.
    Resting(Tick),
}

impl Row {
    fn is_searching(&self) -> bool {
        self.state == State::Running || self.state == State::Due && self.reason != Reason::Tree
    }

    fn fail(&mut self, now: Tick) {
        self.state = State::Resting(now + self.reason.backoff().pause(self.failures));
        self.failures = self.failures.saturating_add(1);
    }

    fn start(&mut self, now: Tick) {
        self.state = State::Running;
        self.progressed_at = now;
    }

    /// When its state changes without an event.
    fn deadline(&self) -> Option<Tick> {
        match self.state {
            State::Due => None,
            State::Running => Some(self.progressed_at + self.reason.timeout()?),
            State::Resting(until) => Some(until + self.reason.remembered_for()),
        }
    }

    /// Returns false if the row has ended.
    fn advance(&mut self, now: Tick) -> bool {
        if self.deadline().is_some_and(|at| at <= now) {
            match self.state {
                State::Resting(_) if self.reason.is_retried() => self.state = State::Due,
                State::Resting(_) => return false,
                _ => self.fail(now),
            }
        }
        if self.state == State::Due && self.reason != Reason::Tree {
            self.start(now);
        }
        true
    }
}

impl WantedPages {
    /// Wants a page for a person, who does not wait for the end of a pause.
    pub(crate) fn urge(&mut self, reason: Reason, demand: Demand, now: Tick) {
        if reason == Reason::Comparison {
            self.compared.insert(demand.page, now + CANDIDATE_KEPT);
        }
        if reason == Reason::Query {
            self.make_room(&demand.terms.name, now);
        }
        self.pages.entry(demand.page).or_default().is_urged |= reason != Reason::Query;
        self.request(reason, demand, now);
    }

    /// Wants a page for a DNS query. Returns whether a new search begins.
    pub(crate) fn query(&mut self, demand: Demand, now: Tick) -> bool {
        let is_same =
            |row: &&Row| row.reason == Reason::Query && row.terms.name == demand.terms.name;
        let is_due = match self.rows(&demand.page).iter().find(is_same) {
            Some(row) => matches!(row.state, State::Resting(until) if until <= now),
            None => true,
        };

        let is_new = is_due && self.make_room(&demand.terms.name, now);
        if is_new {
            self.request(Reason::Query, demand, now);
        }
        is_new
    }

    /// Replaces the pages of a reason. The most important pages come first.
    pub(crate) fn select(&mut self, reason: Reason, demands: Vec<Demand>, now: Tick) {
        for row in self.pages.values_mut().flat_map(|entry| &mut entry.rows) {
            if row.reason == reason {
                row.rank = usize::MAX;
                self.step_at = Some(now);
            }
        }
        for (rank, demand) in demands.into_iter().enumerate() {
            self.row(reason, demand, now).rank = rank;
        }

        // A reason that is not retried keeps its pause, so that the next selection can leave the page out.
        let is_remembered =
            |row: &Row| matches!(row.state, State::Resting(_)) && !reason.is_retried();
        for entry in self.pages.values_mut() {
            entry
                .rows
                .retain(|row| row.reason != reason || row.rank != usize::MAX || is_remembered(row));
        }
    }

    /// Ends these reasons for a page. Its lookup continues if it has another reason.
    pub(crate) fn end(&mut self, page: &Id, reasons: &[Reason]) {
        if let Some(entry) = self.pages.get_mut(page) {
            entry.rows.retain(|row| !reasons.contains(&row.reason));
            self.step_at = Some(Tick::START);
        }
    }

    /// Ends all reasons for a page that is stored now.
    pub(crate) fn on_stored(&mut self, page: &Id) {
        if self.pages.remove(page).is_some() {
            self.step_at = Some(Tick::START);
        }
    }

    /// Notes that a lookup has ended without its page. A reason that has come since gets its own try.
    pub(crate) fn on_failed(&mut self, page: &Id, now: Tick) {
        let Some(entry) = self.pages.get_mut(page) else { return };
        entry.terms = None;
        for row in entry.rows.iter_mut().filter(|row| row.state == State::Running) {
            row.fail(now);
        }
        self.step_at = Some(now);
    }

    /// Notes that the sync engine has lost its lookups.
    pub(crate) fn on_restart(&mut self) {
        for entry in self.pages.values_mut() {
            entry.terms = None;
        }
        self.step_at = Some(Tick::START);
    }

    pub(crate) fn step_at(&self) -> Option<Tick> {
        self.step_at
    }

    /// Returns the lookups whose terms have changed. `None` ends a lookup. `fetched` gives the received bytes of a page that a
    /// connected peer has.
    pub(crate) fn step(
        &mut self,
        fetched: &dyn Fn(&Id) -> Option<u64>,
        now: Tick,
    ) -> Vec<(Id, Option<LookupTerms>)> {
        if self.step_at.is_none_or(|at| at > now) {
            return Vec::new();
        }

        for (id, entry) in &mut self.pages {
            let bytes =
                entry.terms.as_ref().map_or(0, |_| entry.bytes.max(fetched(id).unwrap_or(0)));
            if bytes > entry.bytes {
                for row in &mut entry.rows {
                    row.progressed_at = now;
                }
            }
            entry.bytes = bytes;
            entry.rows.retain_mut(|row| row.advance(now));
        }
        self.forget_failures(Reason::Query, MISS_REMEMBERED_MAX);
        self.forget_failures(Reason::Subpage, SUBPAGE_LINKS_MAX);
        let has_queue = self.start_tree_pages(fetched, now);

        let mut changes = Vec::new();
        for (id, entry) in &mut self.pages {
            let mut terms = None;
            for row in entry.rows.iter().filter(|row| row.state == State::Running) {
                terms.get_or_insert_with(|| row.terms.clone()).merge(&row.terms);
            }
            if std::mem::take(&mut entry.is_urged) || terms != entry.terms {
                entry.terms.clone_from(&terms);
                changes.push((*id, terms));
            }
        }
        self.pages.retain(|_, entry| !entry.rows.is_empty());

        let deadlines = self.pages.values().flat_map(|entry| &entry.rows).filter_map(Row::deadline);
        self.step_at = deadlines.chain(has_queue.then_some(now + TREE_SOURCE_TIMEOUT)).min();
        changes
    }

    /// Starts a few pages of trees, untried pages first. Returns whether more pages wait.
    fn start_tree_pages(&mut self, fetched: &dyn Fn(&Id) -> Option<u64>, now: Tick) -> bool {
        let mut lookups = TREE_LOOKUPS_MAX;
        let mut downloads = TREE_DOWNLOADS_MAX;
        let mut due = Vec::new();
        for (id, entry) in &mut self.pages {
            for row in entry.rows.iter_mut().filter(|row| row.reason == Reason::Tree) {
                if row.state == State::Due {
                    due.push(row);
                } else if row.state == State::Running {
                    // A page that no peer sends keeps its lookup, but delays no other page.
                    let timeout =
                        if fetched(id).is_some() { ASK_PATIENCE } else { TREE_SOURCE_TIMEOUT };
                    downloads =
                        downloads.saturating_sub((now < row.progressed_at + timeout).into());
                    lookups = lookups.saturating_sub(1);
                }
            }
        }

        for _ in 0..downloads.min(lookups) {
            let Some(next) = (0..due.len()).min_by_key(|n| (due[*n].failures, due[*n].rank)) else {
                break;
            };
            due.swap_remove(next).start(now);
        }
        !due.is_empty()
    }

    /// Returns whether a search for a query can begin. If all places are taken, the oldest search of the parent with the most
    /// searches gives way, so that the dead links of one page block no other page.
    fn make_room(&mut self, name: &Name, now: Tick) -> bool {
        let rows = self.pages.values_mut().flat_map(|entry| &mut entry.rows);
        let mut searches: Vec<&mut Row> =
            rows.filter(|row| row.reason == Reason::Query && row.is_searching()).collect();
        if searches.len() < MISS_SOUGHT_MAX {
            return true;
        }

        let parents: Vec<Option<Name>> =
            searches.iter().map(|row| row.terms.name.parent()).collect();
        let unrelated = |n: usize| parents.iter().filter(|parent| **parent != parents[n]).count();
        let Some(oldest) =
            (0..parents.len()).min_by_key(|n| (unrelated(*n), searches[*n].requested_at))
        else {
            return false;
        };

        // It gives way to a sibling only once its first query has timed out.
        let gives_way = parents[oldest] != name.parent()
            || searches[oldest].requested_at + MISS_PATIENCE <= now;
        if gives_way {
            searches[oldest].fail(now);
        }
        gives_way
    }

    /// Keeps the failures of a reason whose pauses end last.
    fn forget_failures(&mut self, reason: Reason, count_max: usize) {
        let end = |row: &Row| match row.state {
            State::Resting(until) if row.reason == reason => Some(until),
            _ => None,
        };
        let mut ends: Vec<Tick> =
            self.pages.values().flat_map(|entry| &entry.rows).filter_map(end).collect();
        let Some(excess) = ends.len().checked_sub(count_max + 1) else { return };

        ends.order();
        for entry in self.pages.values_mut() {
            entry.rows.retain(|row| end(row).is_none_or(|until| until > ends[excess]));
        }
    }

    /// Whether a query may wait for a page: its search is young, and few queries wait.
    pub(crate) fn may_wait(&self, page: &Id, now: Tick) -> bool {
        let is_young = |row: &Row| {
            row.reason == Reason::Query && row.is_searching() && now < row.requested_at + MISS_HOPE
        };
        self.rows(page).iter().any(is_young) && self.has_capacity(page)
    }

    fn has_capacity(&self, page: &Id) -> bool {
        self.waiting.len() < MISS_WAITING_MAX
            && self.waiting.iter().filter(|id| *id == page).count() < MISS_WAITING_PER_PAGE_MAX
    }

    /// Counts a waiting query, unless too many wait. [`WantedPages::leave`] has to follow.
    pub(crate) fn enter(&mut self, page: Id) -> bool {
        let has_capacity = self.has_capacity(&page);
        self.waiting.extend(has_capacity.then_some(page));
        has_capacity
    }

    pub(crate) fn leave(&mut self, page: &Id) {
        if let Some(position) = self.waiting.iter().position(|id| id == page) {
            self.waiting.swap_remove(position);
        }
    }

    pub(crate) fn is_searching(&self, page: &Id, reason: Reason) -> bool {
        self.rows(page).iter().any(|row| row.reason == reason && row.is_searching())
    }

    /// The pages with a lookup.
    pub(crate) fn searched(&self) -> Vec<Id> {
        self.pages_with(&Row::is_searching)
    }

    /// The pages that have failed lately for a reason.
    pub(crate) fn resting(&self, reason: Reason) -> Vec<Id> {
        self.pages_with(&|row| row.reason == reason && matches!(row.state, State::Resting(_)))
    }

    pub(crate) fn compared(&self) -> Vec<Id> {
        self.compared.keys().copied().collect()
    }

    /// Ends the comparisons that no command has asked for lately, and returns their pages.
    pub(crate) fn end_comparisons(&mut self, now: Tick) -> Vec<Id> {
        let mut ended = self.compared();
        ended.retain(|page| self.compared[page] <= now);
        for page in &ended {
            self.compared.remove(page);
            self.end(page, &[Reason::Comparison]);
        }
        ended
    }

    fn pages_with(&self, is_meant: &dyn Fn(&Row) -> bool) -> Vec<Id> {
        self.pages
            .iter()
            .filter(|(_, entry)| entry.rows.iter().any(is_meant))
            .map(|(id, _)| *id)
            .collect()
    }

    fn rows(&self, page: &Id) -> &[Row] {
        self.pages.get(page).map_or(&[], |entry| &entry.rows)
    }

    fn request(&mut self, reason: Reason, demand: Demand, now: Tick) {
        let row = self.row(reason, demand, now);
        row.state = State::Due;
        row.requested_at = now;
    }

    /// Adds a row, or updates its terms.
    fn row(&mut self, reason: Reason, Demand { page, terms }: Demand, now: Tick) -> &mut Row {
        self.step_at = Some(Tick::START);
        let rows = &mut self.pages.entry(page).or_default().rows;
        let Some(position) =
            rows.iter().position(|row| row.reason == reason && row.terms.name == terms.name)
        else {
            return rows.push_mut(Row {
                reason,
                terms,
                state: State::Due,
                requested_at: now,
                progressed_at: now,
                failures: 0,
                rank: 0,
            });
        };

        rows[position].terms = terms;
        &mut rows[position]
    }
}
