//! Flushes the index shortly after a write. It has a thread only while a flush is pending.

use std::{
    sync::{Arc, Condvar, Mutex, PoisonError},
    thread::{self, JoinHandle},
    time::Duration,
};

use djdns_base::util::mutex::lock;

/// Schedules flushes. Dropping it cancels a pending flush, and waits for a running one.
pub(crate) struct Flusher {
    shared: Arc<FlusherShared>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

struct FlusherShared {
    delay: Duration,
    flush: Box<dyn Fn() + Send + Sync>,
    state: Mutex<FlushState>,
    stopped: Condvar,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum FlushState {
    /// There is no thread.
    Flushed,
    Written,
    Flushing,
    Stopped,
}

impl Flusher {
    /// `flush` is called when `delay` has passed since the first write after the previous call.
    pub(crate) fn new(delay: Duration, flush: Box<dyn Fn() + Send + Sync>) -> Flusher {
        let state = Mutex::new(FlushState::Flushed);
        let stopped = Condvar::new();
        Flusher {
            shared: Arc::new(FlusherShared { delay, flush, state, stopped }),
            thread: Mutex::default(),
        }
    }

    /// Schedules a flush. Call it after the write.
    pub(crate) fn schedule_flush(&self) {
        let mut state = lock(&self.shared.state);
        if *state == FlushState::Flushed {
            let shared = self.shared.clone();
            let thread = thread::Builder::new();
            // Without a thread the next write tries again.
            let Ok(thread) = thread.name("index".to_owned()).spawn(move || shared.run()) else {
                return;
            };
            *lock(&self.thread) = Some(thread);
        }
        *state = FlushState::Written;
    }
}

impl FlusherShared {
    /// Flushes until nothing was written during a flush.
    fn run(&self) {
        let mut state = lock(&self.state);
        while *state == FlushState::Written {
            let waited = self
                .stopped
                .wait_timeout_while(state, self.delay, |state| *state != FlushState::Stopped);
            (state, _) = waited.unwrap_or_else(PoisonError::into_inner);
            if *state == FlushState::Stopped {
                return;
            }
            *state = FlushState::Flushing;
            drop(state);
            (self.flush)();
            state = lock(&self.state);
        }
        if *state == FlushState::Flushing {
            *state = FlushState::Flushed;
        }
    }
}

impl Drop for Flusher {
    fn drop(&mut self) {
        *lock(&self.shared.state) = FlushState::Stopped;
        self.shared.stopped.notify_one();
        if let Some(thread) = lock(&self.thread).take() {
            let _ = thread.join();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[test]
    fn only_writes_lead_to_a_flush() {
        let (flushed, flushes) = mpsc::channel();
        let flush = Box::new(move || flushed.send(()).unwrap());
        let flusher = Flusher::new(Duration::ZERO, flush);
        for _ in 0..3 {
            flusher.schedule_flush();
            flushes.recv().unwrap();
        }
        drop(flusher);
        assert_eq!(flushes.iter().count(), 0);
    }

    #[test]
    fn closing_does_not_wait_for_the_delay() {
        let (flushed, flushes) = mpsc::channel();
        let flush = Box::new(move || flushed.send(()).unwrap());
        let flusher = Flusher::new(Duration::from_secs(86_400), flush);
        flusher.schedule_flush();
        drop(flusher);
        assert_eq!(flushes.iter().count(), 0);
    }
}
