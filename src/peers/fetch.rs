//! Fetches missing pages, for queries that wait (N2) and for `djdns page join`.
//!
//! If a page does not fit on the disk, its partial download is deleted. It is retried until the user forgets the page.

use std::{pin::pin, time::Duration};

use djdns_api::{
    limits::{JOIN_LOOKED_EVERY, JOIN_PATIENCE},
    page::{FetchState, JoinProgress},
    problem::FetchProgress,
};
use djdns_base::{id::Id, time::Tick};
use djdns_dns::{Fetch, MissingPage, View, fetch::FetchFuture, limits::MISS_PAGES_ON_THE_WAY_MAX};
use djdns_node::{Progress, known_seals, successors::successor_size_limit};
use djdns_os::clock;
use djdns_page::Page;
use djdns_sync::{Input, limits::ASKED_PAGE_BYTES_MAX};
use tokio::time::timeout;

use super::{
    PeersContext, PeersService, lock,
    wanted::{FetchReason, PageDemand, selection},
};
use crate::limits::PEERS_LOOK_PATIENCE;

impl Fetch for PeersService {
    fn is_worth_waiting(&self, lacking: &MissingPage) -> bool {
        if self.shared.view.load().needs_whole_page(lacking) {
            return self.shared.request_whole_page(&lacking.page);
        }
        if self.shared.view.load().is_light_copy(&lacking.page) {
            return self.shared.request_bucket(lacking);
        }
        // A stored page lacks at most its open statements. Under another name it is not fetched (P6).
        if let Some(stored) = self.shared.view.load().page(&lacking.page) {
            return stored.meta().name == lacking.name;
        }
        self.shared.request_missing_page(lacking)
    }

    fn wait(&self, lacking: MissingPage) -> FetchFuture<'_> {
        if self.shared.view.load().needs_whole_page(&lacking) {
            return Box::pin(async move { self.shared.wait_for_whole_page(&lacking).await });
        }
        if self.shared.view.load().is_light_copy(&lacking.page) {
            return Box::pin(async move { self.shared.wait_for_bucket(&lacking).await });
        }
        Box::pin(self.shared.wait_for_page(lacking.page))
    }
}

/// One waiter for a page, removed when dropped.
struct PageWaiterGuard<'s>(&'s PeersContext, Id);

impl Drop for PageWaiterGuard<'_> {
    fn drop(&mut self) {
        self.0.lock_wanted_pages().remove_waiter(&self.1);
    }
}

impl PeersService {
    /// Waits for a page as a query does, for at most `limit`. Must not be called on a thread of a runtime.
    pub fn fetch_page_with_timeout(&self, lacking: &MissingPage, limit: Duration) -> bool {
        if !self.is_worth_waiting(lacking) {
            return false;
        }
        let wait = async { timeout(limit, self.wait(lacking.clone())).await };
        self.shared.runtime.block_on(wait).unwrap_or(false)
    }

    /// Fetches the pages that `next` names, one after the other, for a person who waits. Returns the page that is still missing
    /// after `limit`. Must not be called on a thread of a runtime.
    pub fn fetch_pages_sequentially(
        &self,
        limit: Duration,
        next: &dyn Fn(&View) -> Option<MissingPage>,
    ) -> Option<MissingPage> {
        let deadline = clock::monotonic_now() + limit;
        for _ in 0..MISS_PAGES_ON_THE_WAY_MAX {
            let lacking = next(&self.shared.view.load())?;
            if self.shared.view.load().page(&lacking.page).is_none() {
                self.shared.clear_fetch_failure(&lacking.page);
                self.shared.request_page_urgently(FetchReason::Query, lacking.clone());
            }

            if !self.fetch_page_with_timeout(&lacking, deadline.since(clock::monotonic_now())) {
                break;
            }
        }
        next(&self.shared.view.load())
    }

    /// Fetches a newly trusted page, and reports the progress after some seconds.
    ///
    /// # Errors
    /// Why the page cannot be fetched.
    pub fn join(&self, lacking: &MissingPage, progress: Progress) -> Result<JoinProgress, String> {
        self.fetch_page_for_reason(FetchReason::Chosen, lacking, progress)
    }

    /// Fetches a page without trusting it, to compare it with the page that it would replace (T2).
    ///
    /// # Errors
    /// Why the page cannot be fetched.
    pub fn fetch_candidate(
        &self,
        page: &MissingPage,
        progress: Progress,
    ) -> Result<JoinProgress, String> {
        let joining = self.fetch_page_for_reason(FetchReason::Comparison, page, progress)?;

        // A candidate is not trusted, so there is no trust to withdraw after a delay.
        let delay = self.fetch_delay(&page.page).filter(|_| joining.state() == FetchState::Wanted);
        Ok(delay.map_or(joining, |cause| JoinProgress::Delayed { trusted_as: None, cause }))
    }

    /// Whether a page was fetched for a comparison, and has not expired.
    pub fn is_candidate(&self, page: &Id) -> bool {
        self.shared.lock_wanted_pages().pages_under_comparison().contains(page)
    }

    /// Fetches a successor for a person who waits. Returns whether it is stored after some seconds.
    pub fn fetch_successor(&self, old: &Page, successor: Id) -> bool {
        let shared = &self.shared;
        let demand = selection::successor_demand(old, successor)
            .with_size_limit(successor_size_limit(old).max(ASKED_PAGE_BYTES_MAX));
        shared.update_wanted_pages(|wanted| {
            wanted.request_urgently(FetchReason::Comparison, demand, clock::monotonic_now());
        });

        let deadline = clock::monotonic_now() + JOIN_PATIENCE;
        let is_stored = || shared.node.page(&successor).is_some();
        let is_complete = || is_stored() && !shared.view.load().is_page_held_back(&successor);
        while !is_complete() && clock::monotonic_now() < deadline {
            shared.wait_for_change(JOIN_LOOKED_EVERY);
        }
        is_stored()
    }

    /// Notes that the user has changed which trees are followed.
    pub fn on_trees_changed(&self) {
        self.shared.selection_due.notify_one();
    }

    fn fetch_page_for_reason(
        &self,
        reason: FetchReason,
        lacking: &MissingPage,
        progress: Progress,
    ) -> Result<JoinProgress, String> {
        let shared = &self.shared;
        shared.clear_fetch_failure(&lacking.page);
        shared.request_page_urgently(reason, lacking.clone());

        let begun = clock::monotonic_now();
        while clock::monotonic_now().since(begun) < JOIN_PATIENCE {
            if shared.node.page(&lacking.page).is_some() {
                return Ok(self.wait_for_open_proposals(lacking, begun));
            }
            if shared.node.has_light_copy(&lacking.page)
                && shared.node.light_choice(&lacking.page) == Some(true)
            {
                return Ok(JoinProgress::LightCopy);
            }
            if let Some(why) = shared.engine_status().given_up.get(&lacking.page) {
                return Err(why.clone());
            }
            if let Some(cause) = self.fetch_delay(&lacking.page) {
                return Ok(JoinProgress::Delayed { trusted_as: Some(lacking.name.clone()), cause });
            }
            let fetched = self.progress(&lacking.page).filter(|progress| progress.is_snapshot);
            let (done, total) =
                fetched.map_or((0, 0), |fetched| (fetched.fetched_thousandths, 1000));
            progress("fetching", done.into(), total);
            shared.wait_for_change(JOIN_LOOKED_EVERY);
        }
        Ok(match self.running_fetch_progress(&lacking.page) {
            running @ FetchProgress::Running { .. } => JoinProgress::Running(running),
            progress => {
                JoinProgress::Wanted { progress, unreached: shared.connectivity_problems().pop() }
            }
        })
    }

    /// Waits for the open proposals of a page, which arrive a moment after it. Commands that follow
    /// need them.
    fn wait_for_open_proposals(&self, lacking: &MissingPage, begun: Tick) -> JoinProgress {
        let is_in_step =
            || self.progress(&lacking.page).is_some_and(|progress| progress.is_in_step);
        while !is_in_step() {
            if clock::monotonic_now().since(begun) >= JOIN_PATIENCE {
                return JoinProgress::Fetched { is_in_sync: false };
            }
            self.shared.wait_for_change(JOIN_LOOKED_EVERY);
        }
        JoinProgress::Fetched { is_in_sync: true }
    }

    /// Ends the user's reasons to fetch a page. Unless another page needs it, no fetch is running when this returns.
    pub fn cancel_fetch(&self, page: &Id) {
        self.shared.lock_wanted_pages().remove_reasons(
            page,
            &[FetchReason::Chosen, FetchReason::Comparison, FetchReason::Query],
        );
        self.shared.queue.push_input(Input::Wake);
        self.shared.clear_fetch_failure(page);

        // The queue is in order, so the input above is handled first.
        let _ = self.shared.query_engine(PEERS_LOOK_PATIENCE, |_| ());
        self.shared.dht.wake();
    }

    /// Why a trusted page has not arrived, or how much of it has.
    pub fn fetch_progress(&self, page: &Id) -> FetchProgress {
        let given_up = self.shared.engine_status().given_up.get(page).cloned();
        let given_up = given_up.map(|cause| FetchProgress::Failed { cause, is_retried: false });
        given_up
            .or_else(|| self.fetch_delay(page))
            .unwrap_or_else(|| self.running_fetch_progress(page))
    }

    /// Why a wanted page is not stored yet, although peers have it.
    pub fn fetch_delay(&self, page: &Id) -> Option<FetchProgress> {
        let cause = self.shared.engine_status().stuck.get(page)?.to_text();
        Some(FetchProgress::Failed { cause, is_retried: true })
    }

    /// How far a page is whose fetch has not failed.
    fn running_fetch_progress(&self, page: &Id) -> FetchProgress {
        let unproved = known_seals::unproved_seal_problem(&self.shared.node.lock_state(), page);
        match self.progress(page) {
            Some(djdns_sync::Progress {
                fetched_bytes: bytes @ 1..,
                fetched_thousandths: thousandths,
                ..
            }) => FetchProgress::Running { bytes, thousandths },
            _ if let Some(problem) = unproved => {
                FetchProgress::Failed { cause: problem.to_string(), is_retried: false }
            }
            _ if self.shared.refused_send_problem(|_| true).is_some() => {
                FetchProgress::SendsRefused
            }
            _ if self.shared.narrow_path_problem().is_some() => FetchProgress::PacketsTooLarge,
            _ if self.is_ipv6_only_without_peers() => FetchProgress::NoIpv4,
            _ => FetchProgress::NoSource {
                connected: self.stats().connected,
                is_in_dht: self.shared.dht.is_joined(),
            },
        }
    }

    /// Requests every trusted page that is not stored here.
    pub fn fetch_anchors(&self) {
        self.shared.fetch_missing_trusted_pages();
    }

    /// The pages among these that no connected peer has. Empty if the sync engine is too busy to say.
    pub fn pages_without_peer(&self, mut pages: Vec<Id>) -> Vec<Id> {
        if pages.is_empty() {
            return pages;
        }
        let found = self.shared.query_engine(PEERS_LOOK_PATIENCE, move |engine| {
            pages.retain(|page| {
                engine.progress(page).is_none_or(|progress| progress.peers.is_empty())
            });
            pages
        });
        found.unwrap_or_default()
    }

    /// The progress of a page.
    pub fn progress(&self, page: &Id) -> Option<djdns_sync::Progress> {
        let page = *page;
        self.shared
            .query_engine(PEERS_LOOK_PATIENCE, move |engine| engine.progress(&page))
            .flatten()
    }
}

impl PeersContext {
    /// Requests a missing page as a query does. Returns whether it can be expected soon.
    pub(super) fn request_missing_page(&self, lacking: &MissingPage) -> bool {
        self.request_for_query(FetchReason::Query.demand_for_page(lacking.clone()))
    }

    /// Does the same for the whole page of a light copy.
    fn request_whole_page(&self, page: &Id) -> bool {
        // The whole page may have arrived since the query was looked up.
        let Some(copy) = self.node.light_copy(page) else { return true };
        let mut demand =
            FetchReason::Query.demand_for_page(MissingPage { page: *page, name: copy.name });
        demand.terms.needs_whole = true;
        self.request_for_query(demand)
    }

    fn request_for_query(&self, demand: PageDemand) -> bool {
        let now = clock::monotonic_now();
        let page = demand.page;
        let (is_new, may_wait) = self.update_wanted_pages(|wanted| {
            (wanted.request_for_query(demand, now), wanted.may_query_wait(&page, now))
        });
        if is_new {
            self.update_engine_status(|facts| _ = facts.given_up.remove(&page));
        }
        may_wait
    }

    /// Waits until a page is stored with its open statements. False if its search has failed, or too many queries wait.
    async fn wait_for_page(&self, page: Id) -> bool {
        if !self.lock_wanted_pages().try_add_waiter(page) {
            return false;
        }
        let _guard = PageWaiterGuard(self, page);

        loop {
            let mut arrived = pin!(self.arrived.notified());
            arrived.as_mut().enable();

            // A page is stored before its search ends.
            let is_searching = self.lock_wanted_pages().is_searching(&page, FetchReason::Query);
            let is_stored = self.view.load().page(&page).is_some();
            let is_pending =
                if is_stored { self.view.load().is_page_held_back(&page) } else { is_searching };
            if !is_pending {
                return is_stored;
            }
            arrived.await;
        }
    }

    pub fn wait_for_change(&self, time_limit: Duration) {
        let facts = lock(&self.reported.facts);
        drop(self.reported.changed.wait_timeout(facts, time_limit));
    }
}
