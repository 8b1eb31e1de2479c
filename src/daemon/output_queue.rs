//! A bounded queue of messages that a thread of its own writes, so that senders never wait for the reader.

use std::{
    io,
    sync::{Arc, Condvar, Mutex, PoisonError},
    thread,
    time::Duration,
};

use djdns_base::util::mutex::lock;

/// The sending side. The thread runs until the process ends.
pub(super) struct OutputQueue(Arc<SharedOutputQueue>);

struct SharedOutputQueue {
    state: Mutex<OutputQueueState>,
    bytes_max: usize,
    filled: Condvar,
    drained: Condvar,
}

#[derive(Default)]
struct OutputQueueState {
    messages: Vec<Vec<u8>>,
    bytes: usize,
    is_writing: bool,
    dropped: DropCounts,
}

/// Numbers of messages that did not fit into the queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DropCounts {
    /// Since the start.
    pub total: u64,
    /// Since the thread last took messages. Not zero: the reader is still behind.
    pub recent: u64,
}

impl OutputQueue {
    /// Starts the thread. `write` gets the waiting messages, and the number of messages dropped after them.
    ///
    /// # Errors
    /// When no thread can be started.
    pub(crate) fn start(
        name: &str,
        bytes_max: usize,
        mut write: impl FnMut(&[Vec<u8>], u64) + Send + 'static,
    ) -> io::Result<OutputQueue> {
        let state = Default::default();
        let filled = Default::default();
        let drained = Default::default();
        let shared = Arc::new(SharedOutputQueue { state, bytes_max, filled, drained });
        let queue = OutputQueue(shared.clone());
        thread::Builder::new().name(name.to_owned()).spawn(move || {
            loop {
                let (messages, dropped) = shared.wait_and_drain();
                write(&messages, dropped);
            }
        })?;
        Ok(queue)
    }

    /// Adds a message, or counts it as dropped if the queue is full.
    pub(crate) fn push(&self, message: &[u8]) {
        let mut state = lock(&self.0.state);
        if state.bytes >= self.0.bytes_max {
            state.dropped.total += 1;
            state.dropped.recent += 1;
            return;
        }
        state.bytes += message.len();
        state.messages.push(message.to_vec());
        let is_first = state.messages.len() == 1;
        drop(state);
        if is_first {
            self.0.filled.notify_one();
        }
    }

    /// Waits until all messages are written, at most for `time_limit`.
    pub(crate) fn flush(&self, time_limit: Duration) {
        let is_busy = |state: &mut OutputQueueState| state.is_writing || !state.messages.is_empty();
        drop(self.0.drained.wait_timeout_while(lock(&self.0.state), time_limit, is_busy));
    }

    /// The numbers of dropped messages.
    pub(crate) fn drop_counts(&self) -> DropCounts {
        lock(&self.0.state).dropped
    }
}

impl SharedOutputQueue {
    /// Waits for messages, and takes all of them.
    fn wait_and_drain(&self) -> (Vec<Vec<u8>>, u64) {
        let mut state = lock(&self.state);
        state.is_writing = false;
        self.drained.notify_all();
        let state = self.filled.wait_while(state, |state| state.messages.is_empty());
        let mut state = state.unwrap_or_else(PoisonError::into_inner);
        (state.is_writing, state.bytes) = (true, 0);
        (std::mem::take(&mut state.messages), std::mem::take(&mut state.dropped.recent))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[test]
    fn a_stalled_reader_costs_messages_but_no_waiting() {
        let (wrote, written) = mpsc::channel();
        let (resume, resumed) = mpsc::channel::<()>();
        let write = move |messages: &[Vec<u8>], dropped: u64| {
            wrote.send((messages.concat(), dropped)).unwrap();
            let _ = resumed.recv();
        };
        let queue = OutputQueue::start("test", 4, write).unwrap();
        queue.push(b"a");
        assert_eq!(written.recv().unwrap(), (b"a".to_vec(), 0));
        for message in [b"bb", b"cc", b"dd", b"ee"] {
            queue.push(message);
        }
        queue.flush(Duration::from_millis(1));
        assert_eq!(queue.drop_counts(), DropCounts { total: 2, recent: 2 });
        drop(resume);
        queue.flush(Duration::from_secs(20));
        assert_eq!(written.try_recv().unwrap(), (b"bbcc".to_vec(), 2));
        assert_eq!(queue.drop_counts(), DropCounts { total: 2, recent: 0 });
    }
}
