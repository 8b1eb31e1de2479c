//! Fetches pages that are not trusted yet, to compare them with the page that they would replace (T2).
//!
//! A candidate that is not trusted in time is removed, because the command that asked for it may have been
//! interrupted.

use std::collections::{BTreeMap, BTreeSet};

use super::{Peers, Shared, lock};
use crate::{
    api::{page::JoinProgress, report::peers::JoinState},
    clock,
    dns::Lacking,
    id::Id,
    limits::CANDIDATE_KEPT,
    node::Progress,
    sync::Input,
    time::Tick,
    util::collect::CollectTree as _,
};

/// The candidates, each with the tick at which it expires.
#[derive(Default)]
pub(super) struct Candidates(BTreeMap<Id, Tick>);

impl Candidates {
    pub(super) fn add(&mut self, page: Id, now: Tick) {
        self.0.insert(page, now + CANDIDATE_KEPT);
    }

    fn take_expired(&mut self, now: Tick) -> Vec<Id> {
        self.0.extract_if(.., |_, until| *until <= now).map(|(page, _)| page).collect()
    }

    pub(super) fn pages(&self) -> BTreeSet<Id> {
        self.0.keys().copied().collect_tree()
    }
}

impl Peers {
    /// Fetches a page without trusting it, and reports the progress after some seconds.
    ///
    /// # Errors
    /// Why the page cannot be fetched.
    pub fn fetch_candidate(
        &self,
        page: &Lacking,
        progress: Progress,
    ) -> Result<JoinProgress, String> {
        lock(&self.shared.candidates).add(page.page, clock::tick());
        let joining = self.join(page, progress)?;
        // A candidate is not trusted, so there is no trust to withdraw after a delay.
        let delay = self.fetch_delay(&page.page).filter(|_| joining.state() == JoinState::Wanted);
        Ok(delay.map_or(joining, |cause| JoinProgress::Delayed { trusted_as: None, cause }))
    }

    /// Whether a page was fetched for a comparison, and has not expired.
    pub fn is_candidate(&self, page: &Id) -> bool {
        lock(&self.shared.candidates).0.contains_key(page)
    }
}

impl Shared {
    /// Stops fetching expired candidates, and removes them unless they are used by now.
    pub(super) fn expire_candidates(&self) {
        let expired = lock(&self.candidates).take_expired(clock::tick());
        let successors = self.node.wanted_successors();
        let is_successor = |page: &Id| successors.iter().any(|(_, successor)| successor == page);

        for page in
            expired.into_iter().filter(|page| self.node.is_unused(page) && !is_successor(page))
        {
            self.queue.push(Input::Unwant { page });
            self.update_facts(|facts| {
                facts.given_up.remove(&page);
                facts.stuck.remove(&page);
            });
            self.node.remove_candidate(&page);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_candidate_expires_after_its_last_request() {
        let kept = CANDIDATE_KEPT.as_millis() as u64;
        let [early, renewed] = [b"a", b"b"].map(|name| Id::hash(&[name]));
        let mut candidates = Candidates::default();
        candidates.add(early, Tick(0));
        candidates.add(renewed, Tick(0));
        candidates.add(renewed, Tick(5));
        assert_eq!(candidates.take_expired(Tick(kept - 1)), []);
        assert_eq!(candidates.take_expired(Tick(kept)), [early]);
        assert_eq!(candidates.pages(), [renewed].into());
        assert_eq!(candidates.take_expired(Tick(kept + 5)), [renewed]);
    }
}
