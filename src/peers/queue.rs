//! The queue of the sync engine's thread: events in order, and closures that read its state.
//!
//! Events that must not be lost are always accepted. There is at most one for each connection and
//! running request, and these have limits of their own. Notices of peers are dropped when too many
//! wait. The peers concerned are asked for their state as soon as there is space again.

use std::{
    collections::{BTreeSet, VecDeque},
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use djdns_base::{id::Id, key::PublicKey, util::mutex::lock, wire::ResponseProgress};
use djdns_sync::{Input, RequestId, SourceReport, SyncEngine};
use tokio::sync::oneshot;

use crate::limits::{JOBS_LOOKS_MAX, JOBS_NOTICES_BYTES_MAX};

/// A job for the sync engine's thread.
pub(crate) enum EngineJob {
    Input(Input),
    /// A page was changed on this node.
    Changed(Id),
    /// The sync settings of a page were changed, or the engine does not know them yet (N8).
    PolicyChanged(Id),
    /// A peer has sent a page in response to this request (N16).
    SmallPage(RequestId, Vec<u8>),
    /// A part of the response to a request has arrived. The engine says whether the request continues.
    Progress {
        ask: RequestId,
        /// It grows while the job waits. By an old figure, a busy engine would take the response for stalled.
        progress: Arc<Mutex<ResponseProgress>>,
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
pub struct EngineQueue {
    state: Mutex<EngineQueueState>,
    added: Condvar,
}

#[derive(Default)]
struct EngineQueueState {
    jobs: VecDeque<EngineJob>,
    /// The bytes of waiting notices, and the number of waiting closures.
    notices: usize,
    closures: usize,
    dropped: u64,
    /// Peers whose notices were dropped since they were last asked.
    unheard: BTreeSet<PublicKey>,
}

impl EngineQueueState {
    /// Subtracts a notice that left the queue. When half of the space is free, the peers whose
    /// notices were dropped are asked for their state.
    fn on_notice_dequeued(&mut self, bytes: usize) {
        self.notices -= bytes.min(self.notices);
        if self.notices <= JOBS_NOTICES_BYTES_MAX / 2 {
            let unheard = std::mem::take(&mut self.unheard);
            let unheard = unheard.into_iter().map(|peer| EngineJob::Input(Input::Unheard { peer }));
            self.jobs.extend(unheard);
        }
    }
}

impl EngineQueue {
    /// Adds an event. A notice may be dropped.
    pub fn push_input(&self, input: Input) {
        let bytes = notice_bytes(&input);
        let mut state = self.lock_state();
        if bytes > 0 && state.notices + bytes > JOBS_NOTICES_BYTES_MAX {
            state.dropped += 1;
            if let Input::Notice { peer, .. } = &input {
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
        self.push_locked(state, EngineJob::Input(input));
    }

    /// Adds a change of a page, unless the same change is among the newest jobs.
    pub(crate) fn push_page_change(&self, page: Id) {
        let state = self.lock_state();
        let is_queued = state
            .jobs
            .iter()
            .rev()
            .take(DEDUP_WINDOW_JOBS)
            .any(|job| matches!(job, EngineJob::Changed(queued) if *queued == page));
        if !is_queued {
            self.push_locked(state, EngineJob::Changed(page));
        }
    }

    /// Adds a report, which counts as a notice. Returns false if too many notices are waiting.
    pub(crate) fn push_report(&self, peer: PublicKey, report: SourceReport, bytes: usize) -> bool {
        let mut state = self.lock_state();
        if state.notices + bytes > JOBS_NOTICES_BYTES_MAX {
            return false;
        }
        state.notices += bytes;
        self.push_locked(state, EngineJob::Report(peer, report, bytes));
        true
    }

    /// Runs a closure that must not be lost, such as the result of a call.
    pub(crate) fn push_required_closure(&self, run: impl FnOnce(&mut SyncEngine) + Send + 'static) {
        let mut state = self.lock_state();
        state.closures += 1;
        self.push_locked(state, EngineJob::Run(Box::new(run)));
    }

    /// Adds a job that has no limit here.
    pub(super) fn push_unlimited(&self, job: EngineJob) {
        self.push_locked(self.lock_state(), job);
    }

    /// Requests the bucket of a key in a light copy.
    pub(crate) fn push_bucket_request(&self, page: Id, key: Id) {
        self.push_locked(self.lock_state(), EngineJob::Bucket { page, key });
    }

    /// Runs a closure on the engine. Returns false if too many are waiting.
    pub(crate) fn try_push_closure(
        &self,
        run: impl FnOnce(&mut SyncEngine) + Send + 'static,
    ) -> bool {
        let mut state = self.lock_state();
        if state.closures >= JOBS_LOOKS_MAX {
            return false;
        }
        state.closures += 1;
        self.push_locked(state, EngineJob::Run(Box::new(run)));
        true
    }

    /// Ends the thread. Waiting jobs are discarded.
    pub fn stop(&self) {
        let mut state = self.lock_state();
        state.jobs.clear();
        self.push_locked(state, EngineJob::Stop);
    }

    /// Takes the next job. Returns `None` if none arrives within `time_limit`.
    pub(crate) fn pop_with_timeout(&self, time_limit: Duration) -> Option<EngineJob> {
        let state = self.lock_state();
        let waited =
            self.added.wait_timeout_while(state, time_limit, |state| state.jobs.is_empty());
        let (mut state, _) = waited.unwrap_or_else(PoisonError::into_inner);
        let job = state.jobs.pop_front()?;
        match &job {
            EngineJob::Input(input) => state.on_notice_dequeued(notice_bytes(input)),
            EngineJob::Report(.., bytes) => state.on_notice_dequeued(*bytes),
            EngineJob::Run(_) => state.closures = state.closures.saturating_sub(1),
            _ => {}
        }
        Some(job)
    }

    fn push_locked(&self, mut state: MutexGuard<'_, EngineQueueState>, job: EngineJob) {
        state.jobs.push_back(job);
        drop(state);
        self.added.notify_one();
    }

    fn lock_state(&self) -> MutexGuard<'_, EngineQueueState> {
        lock(&self.state)
    }
}

/// The number of newest jobs that are searched for the same change (choice: more than change at
/// once).
const DEDUP_WINDOW_JOBS: usize = 64;

fn notice_bytes(input: &Input) -> usize {
    match input {
        Input::Notice { notice, .. } => notice.len().max(1),
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    const NOW: Duration = Duration::ZERO;

    #[test]
    fn only_notices_are_dropped() {
        let queue = EngineQueue::default();
        let peer = SecretKey::from_seed(&[1; 32]).public();
        let notice = || Input::Notice { peer, notice: vec![0; JOBS_NOTICES_BYTES_MAX / 4] };
        for _ in 0..8 {
            queue.push_input(notice());
            queue.push_input(Input::Left { peer });
        }
        let waiting: Vec<EngineJob> = std::iter::from_fn(|| queue.pop_with_timeout(NOW)).collect();
        let notices =
            waiting.iter().filter(|job| matches!(job, EngineJob::Input(Input::Notice { .. })));
        let unheard =
            waiting.iter().filter(|job| matches!(job, EngineJob::Input(Input::Unheard { .. })));
        // The peer whose notices were dropped is asked once.
        assert_eq!((notices.count(), unheard.count(), waiting.len()), (4, 1, 13));
        queue.push_input(notice());
        assert!(queue.pop_with_timeout(NOW).is_some(), "there is room again");
    }

    #[test]
    fn repeated_changes_of_a_page_are_queued_once() {
        let queue = EngineQueue::default();
        let [one, other] = [1u8, 2].map(|n| Id::hash(&[&[n]]));
        [one, one, other, one].into_iter().for_each(|page| queue.push_page_change(page));
        assert_eq!(std::iter::from_fn(|| queue.pop_with_timeout(NOW)).count(), 2);
        queue.push_page_change(one);
        assert!(queue.pop_with_timeout(NOW).is_some());
    }

    #[test]
    fn stop_discards_waiting_jobs() {
        let queue = EngineQueue::default();
        (0..3).for_each(|_| queue.push_input(Input::Wake));
        queue.stop();
        assert!(matches!(queue.pop_with_timeout(NOW), Some(EngineJob::Stop)));
        assert!(queue.pop_with_timeout(NOW).is_none());
    }
}
