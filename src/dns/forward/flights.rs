//! Questions that are being asked, so that equal ones share one query.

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
pub struct Flights {
    /// With all who wait for the result, besides the client that asks.
    running: Mutex<HashMap<Key, Vec<oneshot::Sender<Landed>>, RandomState>>,
    /// Dropped at the end, which all running questions notice.
    end: Mutex<Option<watch::Sender<()>>>,
    ended: watch::Receiver<()>,
}

/// The result of a question.
pub type Landed = Result<Arc<Kept>, Nothing>;

/// Why there is no answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Nothing {
    /// No upstream has an answer.
    Upstreams,
    /// This machine could not send the question. That does not count against the upstreams.
    Machine(String),
    /// The client's query may send no more questions to delegated servers.
    OverBudget,
    /// DNSSEC validation has failed, here or at an upstream.
    Bogus(Arc<Rejection>),
}

/// How a question gets its result.
pub enum Joined {
    /// By asking upstreams.
    First(Flight),
    /// From an equal question.
    Other(oneshot::Receiver<Landed>),
}

/// A running question. It ends when this is dropped.
pub struct Flight {
    pub key: Key,
    flights: Arc<Flights>,
    has_landed: bool,
    ended: watch::Receiver<()>,
}

impl Flights {
    pub fn new() -> Flights {
        let (end, ended) = watch::channel(());
        Flights { running: Mutex::default(), end: Mutex::new(Some(end)), ended }
    }

    /// Joins a question, or starts it if it is not running. Returns `None` after the end.
    pub fn join(self: &Arc<Self>, key: &Key) -> Option<Joined> {
        if lock(&self.end).is_none() {
            return None;
        }
        let mut running = lock(&self.running);
        if let Some(waiting) = running.get_mut(key) {
            return Some(Joined::Other(wait_in(waiting)));
        }
        running.insert(key.clone(), Vec::new());
        let (flights, ended) = (self.clone(), self.ended.clone());
        Some(Joined::First(Flight { key: key.clone(), flights, has_landed: false, ended }))
    }

    /// Cancels all running questions.
    pub fn end(&self) {
        *lock(&self.end) = None;
    }
}

impl Flight {
    /// Waits for the result elsewhere. There is none after the end.
    pub fn subscribe(&self) -> oneshot::Receiver<Landed> {
        wait_in(lock(&self.flights.running).entry(self.key.clone()).or_default())
    }

    /// Waits for the result, and gives it to all who have joined. Returns `None` after the end.
    pub async fn land(&mut self, asking: impl Future<Output = Landed>) -> Option<Landed> {
        let landed = tokio::select! {
            biased;
            landed = asking => landed,
            _ = self.ended.changed() => return None,
        };
        // The next equal question finds the answer in the cache, or is a new one.
        self.has_landed = true;
        let waiting = lock(&self.flights.running).remove(&self.key);
        for one in waiting.into_iter().flatten() {
            // It may have given up.
            let _ = one.send(landed.clone());
        }
        Some(landed)
    }
}

impl Drop for Flight {
    fn drop(&mut self) {
        if !self.has_landed {
            lock(&self.flights.running).remove(&self.key);
        }
    }
}

fn wait_in(waiting: &mut Vec<oneshot::Sender<Landed>>) -> oneshot::Receiver<Landed> {
    let (land, landing) = oneshot::channel();
    waiting.push(land);
    landing
}
