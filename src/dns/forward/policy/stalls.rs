//! Keeps the time in which djdns has had no processor from counting against a server.
//!
//! A busy or swapping machine wakes a query late. Meanwhile its sends may not have left, and no response was read. If that time counted,
//! a filter that answers at once would lose its names to the spare, or be taken for dead. So the waits that judge a server stand still for
//! as long as the query's timer is late. Resends keep their times, because an early copy does no harm.

use std::{mem, time::Duration};

use djdns_base::time::Tick;

use super::{RetryAction, RetryState};
use crate::limits::OVERLOAD_CHECK_INTERVAL;

impl RetryState<'_> {
    /// Moves the waits that judge a server by the time that the last [`RetryAction::Wait`] has overrun.
    pub(super) fn discount_stall(&mut self, now: Tick) {
        let stall = now.since(mem::replace(&mut self.wake_at, Tick::NEVER));
        if stall.is_zero() {
            return;
        }

        self.stalled += stall;
        self.handover_at += stall;
        // The client of a lookup does not wait any longer. Other queries end with a verdict on their server.
        if !self.is_lookup() {
            self.deadline += stall;
        }
        for exchange in self.targets.iter_mut().filter_map(|target| target.exchange.as_mut()) {
            exchange.overdue_at += stall;
        }
    }

    /// Plans the next wake-up, and returns the wait for it.
    pub(super) fn wait_until(&mut self, wake_at: Tick, now: Tick) -> RetryAction {
        self.wake_at = wake_at.min(now + self.longest_wait());
        RetryAction::Wait(self.wake_at.since(now))
    }

    /// Only the part of a stall that overruns a wait is seen. TCP makes no progress without this process, so the waits are short while
    /// it races a spare.
    fn longest_wait(&self) -> Duration {
        let first = self.targets.first().and_then(|target| target.exchange.as_ref());
        let is_racing =
            self.handover_at != Tick::NEVER && first.is_some_and(|first| first.adds_tcp);
        if is_racing { OVERLOAD_CHECK_INTERVAL } else { Duration::MAX }
    }
}
