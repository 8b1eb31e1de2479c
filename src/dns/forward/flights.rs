//! The questions in flight, so that equal questions share one upstream query.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex},
};

use djdns_base::util::mutex::lock;
use foldhash::quality::RandomState;
use tokio::sync::{oneshot, watch};

use super::{
    cache::{FailureReason, Key},
    reply::KeptResponse,
};

/// The running questions of one network.
pub(crate) struct InFlightQueries {
    /// Each question with the clients that wait for its result, apart from the client that started it.
    running: Mutex<HashMap<Key, Vec<oneshot::Sender<SharedQueryResult>>, RandomState>>,
    /// Dropped at the end, which all running questions notice.
    end: Mutex<Option<watch::Sender<()>>>,
    ended: watch::Receiver<()>,
}

/// The result of a question.
pub(crate) type SharedQueryResult = Result<Arc<KeptResponse>, NoAnswerReason>;

/// Why there is no answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum NoAnswerReason {
    /// The upstreams have responded with errors, or there is none. This is cached.
    Upstreams,
    /// The upstreams have refused, perhaps because they are busy. This is cached only briefly, and the next three are not.
    Refusal,
    /// No response has come in time.
    Timeout,
    /// No upstream can be reached, as without a route.
    Unreachable,
    /// An upstream has refused in a datagram without a question, which is easier to forge. The text names both.
    BareRefusal(String),
    /// This machine could not send the question. That does not count against the upstreams.
    Machine(String),
    /// The client's query may take no more time, or send no more questions to delegated servers.
    OverBudget,
    /// A rule's server passes this question back to djdns.
    Circle,
    /// DNSSEC validation has failed, here or at an upstream.
    Bogus(Arc<FailureReason>),
}

/// How a question gets its result.
pub(crate) enum LeaderOrFollower {
    /// By asking upstreams.
    First(InFlightQuery),
    /// From an equal question.
    Other(oneshot::Receiver<SharedQueryResult>),
}

/// A running question. It ends when this is dropped.
pub(crate) struct InFlightQuery {
    pub key: Key,
    flights: Arc<InFlightQueries>,
    is_finished: bool,
    ended: watch::Receiver<()>,
}

impl InFlightQueries {
    pub(crate) fn new() -> InFlightQueries {
        let (end, ended) = watch::channel(());
        InFlightQueries { running: Mutex::default(), end: Mutex::new(Some(end)), ended }
    }

    /// Joins a question, or starts it if it is not running. Returns `None` after [`InFlightQueries::cancel_all`].
    pub(crate) fn join_or_start(self: &Arc<Self>, key: &Key) -> Option<LeaderOrFollower> {
        if lock(&self.end).is_none() {
            return None;
        }

        let mut running = lock(&self.running);
        if let Some(waiting) = running.get_mut(key) {
            return Some(LeaderOrFollower::Other(add_waiter(waiting)));
        }

        running.insert(key.clone(), Vec::new());
        let flights = self.clone();
        let ended = self.ended.clone();
        Some(LeaderOrFollower::First(InFlightQuery {
            key: key.clone(),
            flights,
            is_finished: false,
            ended,
        }))
    }

    /// Cancels all running questions.
    pub(crate) fn cancel_all(&self) {
        *lock(&self.end) = None;
    }
}

impl InFlightQuery {
    /// A receiver for the result. It gets none after [`InFlightQueries::cancel_all`].
    pub(crate) fn subscribe(&self) -> oneshot::Receiver<SharedQueryResult> {
        add_waiter(lock(&self.flights.running).entry(self.key.clone()).or_default())
    }

    /// Runs the query, and sends its result to all clients that have joined. Returns `None` after [`InFlightQueries::cancel_all`].
    pub(crate) async fn run_and_notify_waiters(
        &mut self,
        query: impl Future<Output = SharedQueryResult>,
    ) -> Option<SharedQueryResult> {
        let result = tokio::select! {
            biased;
            result = query => result,
            _ = self.ended.changed() => return None,
        };

        // The next equal question finds the answer in the cache, or starts a new flight.
        self.is_finished = true;
        let waiters = lock(&self.flights.running).remove(&self.key);
        for waiter in waiters.into_iter().flatten() {
            // The client may have given up.
            let _ = waiter.send(result.clone());
        }
        Some(result)
    }
}

impl Drop for InFlightQuery {
    fn drop(&mut self) {
        if !self.is_finished {
            lock(&self.flights.running).remove(&self.key);
        }
    }
}

fn add_waiter(
    waiting: &mut Vec<oneshot::Sender<SharedQueryResult>>,
) -> oneshot::Receiver<SharedQueryResult> {
    let (sender, receiver) = oneshot::channel();
    waiting.push(sender);
    receiver
}
