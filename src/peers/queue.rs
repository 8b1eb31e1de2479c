//! The queue of the sync engine's thread: events in order, and closures that read its state.
//!
//! Events that must not be lost are always accepted. There is at most one for each connection and
//! running request, and these have limits of their own. Notices of peers are dropped when too many
//! wait. The peers concerned are asked for their state as soon as there is space again.

use std::{
    collections::{BTreeSet, VecDeque},
    sync::{Condvar, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::sync::oneshot;

use crate::{
    id::Id,
    key::PublicKey,
    limits::{JOBS_LOOKS_MAX, JOBS_NOTICES_BYTES_MAX},
    sync::{AskId, Input, SourceReport, ResponseProgress, SyncEngine},
    util::mutex::lock,
};

/// A job for the sync engine's thread.
pub(crate) enum Job {
    Input(Input),
    /// A page was changed on this node.
    Changed(Id),
    /// The sync settings of a page were changed, or the engine does not know them yet (N8).
    PolicyChanged(Id),
    /// A peer has sent a page in response to this request (N16).
    SmallPage(AskId, Vec<u8>),
    /// A part of the response to a request has arrived. The engine says whether the request continues.
    Progress {
        ask: AskId,
        progress: ResponseProgress,
        goes_on: oneshot::Sender<bool>,
    },
    /// The report of a peer, with its length (N19).
    Report(PublicKey, SourceReport, usize),
    /// The engine is new, and does not know which page links to each page.
    FindParents,
    /// A light copy needs the bucket of this key.
    Bucket {
        page: Id,
        key: Id,
    },
    /// Runs a closure on the engine.
    Run(Box<dyn FnOnce(&mut SyncEngine) + Send>),
    /// Ends the thread.
    Stop,
}

/// The queue, shared by all threads.
#[derive(Default)]
pub(crate) struct Queue {
    state: Mutex<State>,
    added: Condvar,
}

#[derive(Default)]
struct State {
    jobs: VecDeque<Job>,
    /// The bytes of waiting notices, and the number of waiting closures.
    notices: usize,
    closures: usize,
    dropped: u64,
    /// Peers whose notices were dropped since they were last asked.
    unheard: BTreeSet<PublicKey>,
}

impl State {
    /// Subtracts a notice that left the queue. When half of the space is free, the peers whose
    /// notices were dropped are asked for their state.
    fn taken(&mut self, bytes: usize) {
        self.notices -= bytes.min(self.notices);
        if self.notices <= JOBS_NOTICES_BYTES_MAX / 2 {
            let unheard = std::mem::take(&mut self.unheard);
            let unheard = unheard.into_iter().map(|peer| Job::Input(Input::Unheard { peer }));
            self.jobs.extend(unheard);
        }
    }
}

impl Queue {
    /// Adds an event. A notice may be dropped.
    pub(crate) fn push(&self, input: Input) {
        let bytes = notice_bytes(&input);
        let mut state = self.state();
        if bytes > 0 && state.notices + bytes > JOBS_NOTICES_BYTES_MAX {
            state.dropped += 1;
            if let Input::Told { peer, .. } = &input {
                state.unheard.insert(*peer);
            }
            if state.dropped.is_power_of_two() {
                tracing::warn!(
                    dropped = state.dropped,
                    "notifications from peers were dropped: this node's queue is full"
                );
            }
            return;
        }
        state.notices += bytes;
        self.put(state, Job::Input(input));
    }

    /// Adds a change of a page, unless the same change is among the newest jobs.
    pub(crate) fn changed(&self, page: Id) {
        let state = self.state();
        let is_queued = state
            .jobs
            .iter()
            .rev()
            .take(CHANGES_LOOKED_AT)
            .any(|job| matches!(job, Job::Changed(queued) if *queued == page));
        if !is_queued {
            self.put(state, Job::Changed(page));
        }
    }

    /// Adds a report, which counts as a notice. Returns false if too many notices are waiting.
    pub(crate) fn report(&self, peer: PublicKey, report: SourceReport, bytes: usize) -> bool {
        let mut state = self.state();
        if state.notices + bytes > JOBS_NOTICES_BYTES_MAX {
            return false;
        }
        state.notices += bytes;
        self.put(state, Job::Report(peer, report, bytes));
        true
    }

    /// Runs a closure that must not be lost, such as the result of a call.
    pub(crate) fn complete(&self, run: impl FnOnce(&mut SyncEngine) + Send + 'static) {
        let mut state = self.state();
        state.closures += 1;
        self.put(state, Job::Run(Box::new(run)));
    }

    /// Adds a job that has no limit here.
    pub(super) fn add(&self, job: Job) {
        self.put(self.state(), job);
    }

    /// Requests the bucket of a key in a light copy.
    pub(crate) fn want_bucket(&self, page: Id, key: Id) {
        self.put(self.state(), Job::Bucket { page, key });
    }

    /// Runs a closure on the engine. Returns false if too many are waiting.
    pub(crate) fn run(&self, run: impl FnOnce(&mut SyncEngine) + Send + 'static) -> bool {
        let mut state = self.state();
        if state.closures >= JOBS_LOOKS_MAX {
            return false;
        }
        state.closures += 1;
        self.put(state, Job::Run(Box::new(run)));
        true
    }

    /// Ends the thread. Waiting jobs are discarded.
    pub(crate) fn stop(&self) {
        let mut state = self.state();
        state.jobs.clear();
        self.put(state, Job::Stop);
    }

    /// Takes the next job. Returns `None` if none arrives within `patience`.
    pub(crate) fn next(&self, patience: Duration) -> Option<Job> {
        let state = self.state();
        let waited = self.added.wait_timeout_while(state, patience, |state| state.jobs.is_empty());
        let (mut state, _) = waited.unwrap_or_else(PoisonError::into_inner);
        let job = state.jobs.pop_front()?;
        match &job {
            Job::Input(input) => state.taken(notice_bytes(input)),
            Job::Report(.., bytes) => state.taken(*bytes),
            Job::Run(_) => state.closures = state.closures.saturating_sub(1),
            _ => {}
        }
        Some(job)
    }

    fn put(&self, mut state: MutexGuard<'_, State>, job: Job) {
        state.jobs.push_back(job);
        drop(state);
        self.added.notify_one();
    }

    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }
}

/// The number of newest jobs that are searched for the same change (choice: more than change at
/// once).
const CHANGES_LOOKED_AT: usize = 64;

fn notice_bytes(input: &Input) -> usize {
    match input {
        Input::Told { notice, .. } => notice.len().max(1),
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::SecretKey;

    const NOW: Duration = Duration::ZERO;

    #[test]
    fn only_notices_are_dropped() {
        let queue = Queue::default();
        let peer = SecretKey::from_seed(&[1; 32]).public();
        let notice = || Input::Told { peer, notice: vec![0; JOBS_NOTICES_BYTES_MAX / 4] };
        for _ in 0..8 {
            queue.push(notice());
            queue.push(Input::Left { peer });
        }
        let waiting: Vec<Job> = std::iter::from_fn(|| queue.next(NOW)).collect();
        let notices = waiting.iter().filter(|job| matches!(job, Job::Input(Input::Told { .. })));
        let unheard = waiting.iter().filter(|job| matches!(job, Job::Input(Input::Unheard { .. })));
        // The peer whose notices were dropped is asked once.
        assert_eq!((notices.count(), unheard.count(), waiting.len()), (4, 1, 13));
        queue.push(notice());
        assert!(queue.next(NOW).is_some(), "there is room again");
    }

    #[test]
    fn repeated_changes_of_a_page_are_queued_once() {
        let queue = Queue::default();
        let [one, other] = [1u8, 2].map(|n| Id::hash(&[&[n]]));
        [one, one, other, one].into_iter().for_each(|page| queue.changed(page));
        assert_eq!(std::iter::from_fn(|| queue.next(NOW)).count(), 2);
        queue.changed(one);
        assert!(queue.next(NOW).is_some());
    }

    #[test]
    fn stop_discards_waiting_jobs() {
        let queue = Queue::default();
        (0..3).for_each(|_| queue.push(Input::Wake));
        queue.stop();
        assert!(matches!(queue.next(NOW), Some(Job::Stop)));
        assert!(queue.next(NOW).is_none());
    }
}
