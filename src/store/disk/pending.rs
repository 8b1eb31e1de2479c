//! Times the calls to the disk that have not returned. A disk that hangs gives no error, so only another thread can report it.

use std::{
    collections::BTreeMap,
    sync::{Mutex, OnceLock},
    time::Duration,
};

use djdns_base::{time::Tick, util::mutex::lock};

/// The calls of [`RealDisk`](super::RealDisk) and its files in this process.
pub static DISK_CALLS: PendingCalls = PendingCalls::new();

/// Calls that have begun and not ended, at most one for each thread.
pub struct PendingCalls {
    clock: OnceLock<fn() -> Tick>,
    /// When each call began, by a number that grows with each call.
    starts: Mutex<BTreeMap<u64, Tick>>,
}

/// A call, until this is dropped.
pub(super) struct PendingCall<'a> {
    calls: &'a PendingCalls,
    number: u64,
}

impl PendingCalls {
    const fn new() -> PendingCalls {
        PendingCalls { clock: OnceLock::new(), starts: Mutex::new(BTreeMap::new()) }
    }

    /// Times all later calls by this clock. Until then, nothing is recorded.
    pub fn start_timing(&self, clock: fn() -> Tick) {
        self.clock.get_or_init(|| clock);
    }

    /// For how long the oldest call has not returned.
    pub fn longest_wait(&self) -> Duration {
        let Some(clock) = self.clock.get() else { return Duration::ZERO };
        let oldest = lock(&self.starts).values().next().copied();
        oldest.map_or(Duration::ZERO, |start| clock().since(start))
    }

    pub(super) fn begin(&self) -> Option<PendingCall<'_>> {
        let now = self.clock.get()?();

        let mut starts = lock(&self.starts);
        let number = starts.last_key_value().map_or(0, |(newest, _)| newest + 1);
        starts.insert(number, now);
        Some(PendingCall { calls: self, number })
    }
}

impl Drop for PendingCall<'_> {
    fn drop(&mut self) {
        lock(&self.calls.starts).remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;

    #[test]
    fn only_a_call_that_has_not_returned_counts() {
        static SECONDS: AtomicU64 = AtomicU64::new(0);
        let calls = PendingCalls::new();
        calls.start_timing(|| Tick(SECONDS.load(Ordering::Relaxed) * 1000));

        let first = calls.begin();
        SECONDS.store(10, Ordering::Relaxed);
        let second = calls.begin();
        SECONDS.store(30, Ordering::Relaxed);
        drop(calls.begin());
        assert_eq!(calls.longest_wait(), Duration::from_secs(30));

        drop(first);
        assert_eq!(calls.longest_wait(), Duration::from_secs(20));
        drop(second);
        assert_eq!(calls.longest_wait(), Duration::ZERO);
    }
}
