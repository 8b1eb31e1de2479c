//! Decides when each missing page of a followed tree is requested (N14). Times are arguments.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    id::Id, limits::*, page::name::Name, sync::arrival::LookupState, time::Tick,
    util::collect::CollectTree as _,
};

/// A page, and the name of a link to it. A link under a wrong name delays no other link to that page.
pub(super) type Link = (Id, Name);

#[derive(Default)]
pub(super) struct Schedule {
    running: BTreeMap<Link, Attempt>,
    retries: BTreeMap<Link, Retry>,
}

struct Attempt {
    state: LookupState,
    /// The most bytes that have arrived, and when that number last grew.
    bytes: u64,
    progressed_at: Tick,
}

#[derive(Default)]
struct Retry {
    failures: u32,
    at: Tick,
}

/// The lookups to end and to begin.
#[derive(Debug, Default)]
pub(super) struct Step {
    pub cancel: Vec<Link>,
    pub request: BTreeSet<Link>,
}

impl Attempt {
    fn has_failed(&self, now: Tick) -> bool {
        matches!(self.state, LookupState::Ended | LookupState::TooLarge { .. })
            || self.progressed_at + MISS_SOUGHT <= now
    }

    /// A page that no peer sends keeps its lookup, but delays no other page.
    fn takes_place(&self, now: Tick) -> bool {
        let timeout =
            if self.state == LookupState::Searching { TREE_SOURCE_TIMEOUT } else { ASK_PATIENCE };
        now < self.progressed_at + timeout
    }
}

impl Schedule {
    pub fn running(&self) -> Vec<Link> {
        self.running.keys().cloned().collect()
    }

    pub fn on_state(&mut self, page: &Link, state: LookupState, now: Tick) {
        let Some(attempt) = self.running.get_mut(page) else { return };
        attempt.state = state;

        if let LookupState::Downloading { bytes } = state
            && bytes > attempt.bytes
        {
            attempt.bytes = bytes;
            attempt.progressed_at = now;
        }
    }

    /// `missing` has the most important pages first.
    pub fn step(&mut self, missing: &[Link], now: Tick) -> Step {
        let wanted: BTreeSet<&Link> = missing.iter().collect_tree();
        let mut step = Step::default();

        for (page, _) in self
            .running
            .extract_if(.., |page, attempt| !wanted.contains(page) || attempt.has_failed(now))
        {
            let retry = self.retries.entry(page.clone()).or_default();
            retry.at = now + (TREE_RETRY * (1 << retry.failures.min(16))).min(TREE_RETRY_MAX);
            retry.failures += 1;
            step.cancel.push(page);
        }
        self.retries.retain(|page, _| wanted.contains(page));

        let taken = self.running.values().filter(|attempt| attempt.takes_place(now)).count();
        let free =
            TREE_DOWNLOADS_MAX.saturating_sub(taken).min(TREE_LOOKUPS_MAX - self.running.len());
        let untried = missing.iter().filter(|page| !self.retries.contains_key(page));
        let due = missing
            .iter()
            .filter(|page| self.retries.get(page).is_some_and(|retry| retry.at <= now));
        step.request = untried
            .chain(due)
            .filter(|page| !self.running.contains_key(page))
            .take(free)
            .cloned()
            .collect_tree();

        for page in &step.request {
            self.running.insert(
                page.clone(),
                Attempt { state: LookupState::Searching, bytes: 0, progressed_at: now },
            );
        }
        step
    }

    /// When the next step is due, unless a page changes before.
    pub fn wake_at(&self, now: Tick) -> Option<Tick> {
        match self.running.is_empty() {
            true => self.retries.values().map(|retry| retry.at).min(),
            false => Some(now + TREE_SOURCE_TIMEOUT),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pages(count: u32) -> Vec<Link> {
        (0..count).map(|n| (Id::hash(&[&n.to_be_bytes()]), Name::root())).collect()
    }

    #[test]
    fn dead_links_do_not_keep_other_pages_from_their_turn() {
        let missing = pages(200);
        let mut schedule = Schedule::default();
        let mut requests = Vec::new();

        for second in 0..240 {
            requests.extend(schedule.step(&missing, Tick(second * 1000)).request);
            assert!(schedule.running().len() <= TREE_LOOKUPS_MAX);
        }
        assert_eq!(BTreeSet::from_iter(&requests[..200]).len(), 200);
    }

    #[test]
    fn a_stalled_download_is_retried_after_a_pause() {
        let missing = pages(1);
        let mut schedule = Schedule::default();
        schedule.step(&missing, Tick::START);

        let mut now = Tick::START + MISS_SOUGHT;
        schedule.on_state(&missing[0], LookupState::Downloading { bytes: 9 }, now);
        assert_eq!(schedule.step(&missing, now).cancel, []);

        now += MISS_SOUGHT;
        schedule.on_state(&missing[0], LookupState::Downloading { bytes: 9 }, now);
        assert_eq!(schedule.step(&missing, now).cancel, missing);
        assert_eq!(schedule.wake_at(now), Some(now + TREE_RETRY));
        assert_eq!(schedule.step(&missing, now + TREE_RETRY).request.len(), 1);

        schedule.step(&[], now + TREE_RETRY);
        assert_eq!(schedule.wake_at(now), None);
    }
}
