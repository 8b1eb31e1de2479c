//! The questions in flight, so that equal questions share one upstream query.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex},
};

use foldhash::quality::RandomState;
use tokio::sync::{oneshot, watch};

use super::{
    cache::{Key, Rejection},
    reply::Kept,
};
use crate::util::mutex::lock;

/// The running questions of one network.
pub(crate) struct Flights {
    /// Each question with the clients that wait for its result, apart from the client that started it.
    running: Mutex<HashMap<Key, Vec<oneshot::Sender<FlightResult>>, RandomState>>,
    /// Dropped at the end, which all running questions notice.
    end: Mutex<Option<watch::Sender<()>>>,
    ended: watch::Receiver<()>,
}

/// The result of a question.
pub(crate) type FlightResult = Result<Arc<Kept>, NoAnswer>;

/// Why there is no answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum NoAnswer {
    /// The upstreams have responded with errors, or there is none. Unlike the next three, this is cached.
    Upstreams,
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
    /// DNSSEC validation has failed, here or at an upstream.
    Bogus(Arc<Rejection>),
}

/// How a question gets its result.
pub(crate) enum Joined {
    /// By asking upstreams.
    First(Flight),
    /// From an equal question.
    Other(oneshot::Receiver<FlightResult>),
}

/// A running question. It ends when this is dropped.
pub(crate) struct Flight {
    pub key: Key,
    flights: Arc<Flights>,
    is_finished: bool,
    ended: watch::Receiver<()>,
}

impl Flights {
    pub(crate) fn new() -> Flights {
        let (end, ended) = watch::channel(());
        Flights { running: Mutex::default(), end: Mutex::new(Some(end)), ended }
    }

    /// Joins a question, or starts it if it is not running. Returns `None` after [`Flights::end`].
    pub(crate) fn join(self: &Arc<Self>, key: &Key) -> Option<Joined> {
        if lock(&self.end).is_none() {
            return None;
        }

        let mut running = lock(&self.running);
        if let Some(waiting) = running.get_mut(key) {
            return Some(Joined::Other(add_waiter(waiting)));
        }

        running.insert(key.clone(), Vec::new());
        let flights = self.clone();
        let ended = self.ended.clone();
        Some(Joined::First(Flight { key: key.clone(), flights, is_finished: false, ended }))
    }

    /// Cancels all running questions.
    pub(crate) fn end(&self) {
        *lock(&self.end) = None;
    }
}

impl Flight {
    /// A receiver for the result. It gets none after [`Flights::end`].
    pub(crate) fn subscribe(&self) -> oneshot::Receiver<FlightResult> {
        add_waiter(lock(&self.flights.running).entry(self.key.clone()).or_default())
    }

    /// Runs the query, and sends its result to all clients that have joined. Returns `None` after [`Flights::end`].
    pub(crate) async fn run(&mut self, query: impl Future<Output = FlightResult>) -> Option<FlightResult> {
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

impl Drop for Flight {
    fn drop(&mut self) {
        if !self.is_finished {
            lock(&self.flights.running).remove(&self.key);
        }
    }
}

fn add_waiter(waiting: &mut Vec<oneshot::Sender<FlightResult>>) -> oneshot::Receiver<FlightResult> {
    let (sender, receiver) = oneshot::channel();
    waiting.push(sender);
    receiver
}
