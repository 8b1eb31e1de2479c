//! Flushes the index shortly after a write. The thread sleeps for as long as nothing is written.

use std::{
    io,
    sync::{Arc, Condvar, Mutex, PoisonError},
    thread::{self, JoinHandle},
    time::Duration,
};

use crate::mutex::lock;

/// The flushing thread, which ends when this is dropped.
pub struct Flusher {
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
}

#[derive(Default)]
struct Shared {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum State {
    #[default]
    Flushed,
    Written,
    Stopped,
}

impl Flusher {
    /// Starts a thread that calls `flush` when `delay` has passed since the first write after the previous call.
    pub fn start(delay: Duration, flush: Box<dyn Fn() + Send>) -> io::Result<Flusher> {
        let shared = Arc::new(Shared::default());
        let waiting = shared.clone();
        let thread = thread::Builder::new().name("index".to_owned()).spawn(move || {
            while waiting.next_flush(delay) {
                flush();
            }
        })?;
        Ok(Flusher { shared, thread: Some(thread) })
    }

    /// Schedules a flush. Call it after the write.
    pub fn written(&self) {
        let mut state = lock(&self.shared.state);
        if *state == State::Flushed {
            *state = State::Written;
            self.shared.changed.notify_one();
        }
    }
}

impl Shared {
    /// Waits until a flush is due. Returns false if the thread is to end.
    fn next_flush(&self, delay: Duration) -> bool {
        let state = self.changed.wait_while(lock(&self.state), |state| *state == State::Flushed);
        let state = state.unwrap_or_else(PoisonError::into_inner);
        let state = self.changed.wait_timeout_while(state, delay, |state| *state != State::Stopped);
        let (mut state, _) = state.unwrap_or_else(PoisonError::into_inner);
        let is_due = *state != State::Stopped;
        if is_due {
            *state = State::Flushed;
        }
        is_due
    }
}

impl Drop for Flusher {
    fn drop(&mut self) {
        *lock(&self.shared.state) = State::Stopped;
        self.shared.changed.notify_one();
        if let Some(thread) = self.thread.take() {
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
        let flusher = Flusher::start(Duration::ZERO, flush).unwrap();
        for _ in 0..3 {
            flusher.written();
            flushes.recv().unwrap();
        }
        drop(flusher);
        assert_eq!(flushes.iter().count(), 0);
    }

    #[test]
    fn closing_does_not_wait_for_the_delay() {
        let (flushed, flushes) = mpsc::channel();
        let flush = Box::new(move || flushed.send(()).unwrap());
        let flusher = Flusher::start(Duration::from_secs(86_400), flush).unwrap();
        flusher.written();
        drop(flusher);
        assert_eq!(flushes.iter().count(), 0);
    }
}
