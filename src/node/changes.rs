//! Counts the changes of pages and their inboxes, so that a client can wait for the next change.

use std::{
    sync::{Condvar, Mutex, PoisonError},
    time::Duration,
};

use djdns_base::util::mutex::lock;

#[derive(Default)]
pub struct ChangeCounter {
    count: Mutex<u64>,
    raised: Condvar,
}

impl ChangeCounter {
    /// Counts a change. The node may be locked.
    pub(crate) fn increment(&self) {
        *lock(&self.count) += 1;
        self.raised.notify_all();
    }

    /// Returns the count once it differs from `known`, or after `timeout`.
    pub fn wait_for_change(&self, known: Option<u64>, timeout: Duration) -> u64 {
        let is_known = |count: &mut u64| Some(*count) == known;
        let waited = self.raised.wait_timeout_while(lock(&self.count), timeout, is_known);
        let (count, _) = waited.unwrap_or_else(PoisonError::into_inner);
        *count
    }
}
