//! The table of wanted pages: for each page its reasons, their limits, and the next try (N2).
//!
//! The reasons include followed trees (N14), successors (G16), and pages that are compared before they are trusted (T2).
//!
//! Queries, commands and [`selection`] add reasons and end them. [`WantedPages::take_lookup_changes`] turns the running reasons of a page into
//! the terms of one lookup, so that no reason can narrow or cancel the lookup of another reason. Times are arguments.
//!
//! Each reason gives a size limit and a retry policy, and every pause comes from `util::backoff`. A small page arrives in one response (N16).

mod reason;
pub(super) mod selection;
#[cfg(test)]
mod tests;

use std::collections::HashMap;

use djdns_api::limits::CANDIDATE_PAGE_RETENTION;
use djdns_base::{id::Id, time::Tick, util::sort::CompactSort};
use djdns_dns::limits::*;
use djdns_node::limits::*;
use djdns_page::name::Name;
use djdns_sync::{LookupTerms, limits::*};

pub(super) use self::reason::{FetchReason, PageDemand};
use crate::limits::*;

#[derive(Default)]
pub(super) struct WantedPages {
    pages: HashMap<Id, WantedPageEntry>,
    /// The pages that a person compares, also after they have arrived, and until when.
    compared: HashMap<Id, Tick>,
    /// The page of each waiting query.
    waiting: Vec<Id>,
    /// When the next step is due.
    step_at: Option<Tick>,
}

#[derive(Default)]
struct WantedPageEntry {
    /// One row for each reason and name. A link under a wrong name delays no other link to the page (P6).
    rows: Vec<FetchRequest>,
    /// The terms of the running lookup.
    terms: Option<LookupTerms>,
    /// Whether a person has asked again, so that the lookup gets its terms again.
    is_urged: bool,
    /// The most bytes that the lookup has received.
    bytes: u64,
}

struct FetchRequest {
    reason: FetchReason,
    terms: LookupTerms,
    state: FetchRequestState,
    /// When the lookup was last requested, and when it began or received more bytes.
    requested_at: Tick,
    progressed_at: Tick,
    failures: u32,
    /// Its position among the pages of the followed trees.
    rank: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FetchRequestState {
    Due,
    Running,
    /// It has failed, and is not tried again before this time.
    Resting(Tick),
}

impl FetchRequest {
    fn is_searching(&self) -> bool {
        self.state == FetchRequestState::Running
            || self.state == FetchRequestState::Due && self.reason != FetchReason::Tree
    }

    fn record_failure(&mut self, now: Tick) {
        self.state =
            FetchRequestState::Resting(now + self.reason.backoff().nth_delay(self.failures));
        self.failures = self.failures.saturating_add(1);
    }

    fn start(&mut self, now: Tick) {
        self.state = FetchRequestState::Running;
        self.progressed_at = now;
    }

    /// When its state changes without an event.
    fn deadline(&self) -> Option<Tick> {
        match self.state {
            FetchRequestState::Due => None,
            FetchRequestState::Running => Some(self.progressed_at + self.reason.timeout()?),
            FetchRequestState::Resting(until) => Some(until + self.reason.failure_retention()),
        }
    }

    /// Returns false if the row has ended.
    fn advance(&mut self, now: Tick) -> bool {
        if self.deadline().is_some_and(|at| at <= now) {
            match self.state {
                FetchRequestState::Resting(_) if self.reason.retries_automatically() => {
                    self.state = FetchRequestState::Due;
                }
                FetchRequestState::Resting(_) => return false,
                _ => self.record_failure(now),
            }
        }
        if self.state == FetchRequestState::Due && self.reason != FetchReason::Tree {
            self.start(now);
        }
        true
    }
}

impl WantedPages {
    /// Wants a page for a person, who does not wait for the end of a pause.
    pub(crate) fn request_urgently(&mut self, reason: FetchReason, demand: PageDemand, now: Tick) {
        if reason == FetchReason::Comparison {
            self.compared.insert(demand.page, now + CANDIDATE_PAGE_RETENTION);
        }
        if reason == FetchReason::Query {
            self.make_room_for_search(&demand.terms.name, now);
        }
        self.pages.entry(demand.page).or_default().is_urged |= reason != FetchReason::Query;
        self.request_page(reason, demand, now);
    }

    /// Wants a page for a DNS query. Returns whether a new search begins.
    pub(crate) fn request_for_query(&mut self, demand: PageDemand, now: Tick) -> bool {
        let is_same = |row: &&FetchRequest| {
            row.reason == FetchReason::Query && row.terms.name == demand.terms.name
        };
        let is_due = match self.requests_for_page(&demand.page).iter().find(is_same) {
            Some(row) => matches!(row.state, FetchRequestState::Resting(until) if until <= now),
            None => true,
        };

        let is_new = is_due && self.make_room_for_search(&demand.terms.name, now);
        if is_new {
            self.request_page(FetchReason::Query, demand, now);
        }
        is_new
    }

    /// Replaces the pages of a reason. The most important pages come first.
    pub(crate) fn replace_pages_for_reason(
        &mut self,
        reason: FetchReason,
        demands: Vec<PageDemand>,
        now: Tick,
    ) {
        for row in self.pages.values_mut().flat_map(|entry| &mut entry.rows) {
            if row.reason == reason {
                row.rank = usize::MAX;
                self.step_at = Some(now);
            }
        }
        for (rank, demand) in demands.into_iter().enumerate() {
            self.upsert_request(reason, demand, now).rank = rank;
        }

        // A reason that is not retried keeps its pause, so that the next selection can leave the page out.
        let is_remembered = |row: &FetchRequest| {
            matches!(row.state, FetchRequestState::Resting(_)) && !reason.retries_automatically()
        };
        for entry in self.pages.values_mut() {
            entry
                .rows
                .retain(|row| row.reason != reason || row.rank != usize::MAX || is_remembered(row));
        }
    }

    /// Ends these reasons for a page. Its lookup continues if it has another reason.
    pub(crate) fn remove_reasons(&mut self, page: &Id, reasons: &[FetchReason]) {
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
        for row in entry.rows.iter_mut().filter(|row| row.state == FetchRequestState::Running) {
            row.record_failure(now);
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

    pub(crate) fn next_step_at(&self) -> Option<Tick> {
        self.step_at
    }

    /// Returns the lookups whose terms have changed. `None` ends a lookup. `fetched` gives the received bytes of a page that a
    /// connected peer has.
    pub(crate) fn take_lookup_changes(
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
        self.prune_failures(FetchReason::Query, MISS_REMEMBERED_MAX);
        self.prune_failures(FetchReason::Subpage, SUBPAGE_LINKS_MAX);
        let has_queue = self.start_tree_pages(fetched, now);

        let mut changes = Vec::new();
        for (id, entry) in &mut self.pages {
            let mut terms = None;
            for row in entry.rows.iter().filter(|row| row.state == FetchRequestState::Running) {
                terms.get_or_insert_with(|| row.terms.clone()).merge(&row.terms);
            }
            if std::mem::take(&mut entry.is_urged) || terms != entry.terms {
                entry.terms.clone_from(&terms);
                changes.push((*id, terms));
            }
        }
        self.pages.retain(|_, entry| !entry.rows.is_empty());

        let deadlines =
            self.pages.values().flat_map(|entry| &entry.rows).filter_map(FetchRequest::deadline);
        self.step_at = deadlines.chain(has_queue.then_some(now + TREE_SOURCE_TIMEOUT)).min();
        changes
    }

    /// Starts a few pages of trees, untried pages first. Returns whether more pages wait.
    fn start_tree_pages(&mut self, fetched: &dyn Fn(&Id) -> Option<u64>, now: Tick) -> bool {
        let mut lookups = TREE_LOOKUPS_MAX;
        let mut downloads = TREE_DOWNLOADS_MAX;
        let mut due = Vec::new();
        for (id, entry) in &mut self.pages {
            for row in entry.rows.iter_mut().filter(|row| row.reason == FetchReason::Tree) {
                if row.state == FetchRequestState::Due {
                    due.push(row);
                } else if row.state == FetchRequestState::Running {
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
    fn make_room_for_search(&mut self, name: &Name, now: Tick) -> bool {
        let rows = self.pages.values_mut().flat_map(|entry| &mut entry.rows);
        let mut searches: Vec<&mut FetchRequest> =
            rows.filter(|row| row.reason == FetchReason::Query && row.is_searching()).collect();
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
            searches[oldest].record_failure(now);
        }
        gives_way
    }

    /// Keeps the failures of a reason whose pauses end last.
    fn prune_failures(&mut self, reason: FetchReason, count_max: usize) {
        let end = |row: &FetchRequest| match row.state {
            FetchRequestState::Resting(until) if row.reason == reason => Some(until),
            _ => None,
        };
        let mut ends: Vec<Tick> =
            self.pages.values().flat_map(|entry| &entry.rows).filter_map(end).collect();
        let Some(excess) = ends.len().checked_sub(count_max + 1) else { return };

        ends.sort_compact();
        for entry in self.pages.values_mut() {
            entry.rows.retain(|row| end(row).is_none_or(|until| until > ends[excess]));
        }
    }

    /// Whether a query may wait for a page: its search is young, and few queries wait.
    pub(crate) fn may_query_wait(&self, page: &Id, now: Tick) -> bool {
        let is_young = |row: &FetchRequest| {
            row.reason == FetchReason::Query
                && row.is_searching()
                && now < row.requested_at + MISS_HOPE
        };
        self.requests_for_page(page).iter().any(is_young) && self.has_waiter_capacity(page)
    }

    fn has_waiter_capacity(&self, page: &Id) -> bool {
        self.waiting.len() < MISS_WAITING_MAX
            && self.waiting.iter().filter(|id| *id == page).count() < MISS_WAITING_PER_PAGE_MAX
    }

    /// Counts a waiting query, unless too many wait. [`WantedPages::remove_waiter`] has to follow.
    pub(crate) fn try_add_waiter(&mut self, page: Id) -> bool {
        let has_capacity = self.has_waiter_capacity(&page);
        self.waiting.extend(has_capacity.then_some(page));
        has_capacity
    }

    pub(crate) fn remove_waiter(&mut self, page: &Id) {
        if let Some(position) = self.waiting.iter().position(|id| id == page) {
            self.waiting.swap_remove(position);
        }
    }

    pub(crate) fn is_searching(&self, page: &Id, reason: FetchReason) -> bool {
        self.requests_for_page(page).iter().any(|row| row.reason == reason && row.is_searching())
    }

    /// The pages with a lookup.
    pub(crate) fn pages_being_searched(&self) -> Vec<Id> {
        self.pages_with_request(&FetchRequest::is_searching)
    }

    /// The pages that have failed lately for a reason.
    pub(crate) fn pages_in_backoff(&self, reason: FetchReason) -> Vec<Id> {
        self.pages_with_request(&|row| {
            row.reason == reason && matches!(row.state, FetchRequestState::Resting(_))
        })
    }

    pub(crate) fn pages_under_comparison(&self) -> Vec<Id> {
        self.compared.keys().copied().collect()
    }

    /// Ends the comparisons that no command has asked for lately, and returns their pages.
    pub(crate) fn expire_comparisons(&mut self, now: Tick) -> Vec<Id> {
        let mut ended = self.pages_under_comparison();
        ended.retain(|page| self.compared[page] <= now);
        for page in &ended {
            self.compared.remove(page);
            self.remove_reasons(page, &[FetchReason::Comparison]);
        }
        ended
    }

    fn pages_with_request(&self, is_meant: &dyn Fn(&FetchRequest) -> bool) -> Vec<Id> {
        self.pages
            .iter()
            .filter(|(_, entry)| entry.rows.iter().any(is_meant))
            .map(|(id, _)| *id)
            .collect()
    }

    fn requests_for_page(&self, page: &Id) -> &[FetchRequest] {
        self.pages.get(page).map_or(&[], |entry| &entry.rows)
    }

    fn request_page(&mut self, reason: FetchReason, demand: PageDemand, now: Tick) {
        let row = self.upsert_request(reason, demand, now);
        row.state = FetchRequestState::Due;
        row.requested_at = now;
    }

    /// Adds a row, or updates its terms.
    fn upsert_request(
        &mut self,
        reason: FetchReason,
        PageDemand { page, terms }: PageDemand,
        now: Tick,
    ) -> &mut FetchRequest {
        self.step_at = Some(Tick::START);
        let rows = &mut self.pages.entry(page).or_default().rows;
        let Some(position) =
            rows.iter().position(|row| row.reason == reason && row.terms.name == terms.name)
        else {
            return rows.push_mut(FetchRequest {
                reason,
                terms,
                state: FetchRequestState::Due,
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
