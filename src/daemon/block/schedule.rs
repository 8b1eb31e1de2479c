//! Decides when a blocklist is checked, when its failure is worth a warning, and when a pause ends.
//!
//! All times are of the wall clock, so they hold across a sleep and a restart. A time in the future means that the clock was wrong, or
//! is. The list is then checked and the pause ends, because either could otherwise wait for years.

use std::time::Duration;

use djdns_base::time::Timestamp;
use serde::{Deserialize, Serialize};

use crate::limits::{BLOCK_CLOCK_SLACK, BLOCK_LIST_RETRY, BLOCK_LIST_STALE_AFTER};

/// The updates of one list.
#[derive(Clone, Copy, Debug)]
pub(super) struct Schedule {
    interval: Duration,
    /// When the version in use was last known to be current. `None` without such a version.
    updated: Option<Timestamp>,
    failures: Option<Failures>,
}

/// The attempts since the last success.
#[derive(Clone, Copy, Debug)]
struct Failures {
    count: u32,
    last: Timestamp,
    /// Whether a missing network explains all of them, and the user has asked for none.
    may_be_offline: bool,
}

impl Schedule {
    pub(super) fn new(interval: Duration) -> Schedule {
        Schedule { interval, updated: None, failures: None }
    }

    pub(super) fn updated(&self) -> Option<Timestamp> {
        self.updated
    }

    pub(super) fn record_success(&mut self, at: Timestamp) {
        self.updated = Some(at);
        self.failures = None;
    }

    pub(super) fn record_failure(&mut self, now: Timestamp, may_be_offline: bool) {
        let earlier = self.failures;
        self.failures = Some(Failures {
            count: earlier.map_or(1, |earlier| earlier.count.saturating_add(1)),
            last: now,
            may_be_offline: may_be_offline && earlier.is_none_or(|earlier| earlier.may_be_offline),
        });
    }

    /// The stored version cannot be used. Failures still delay the next attempt.
    pub(super) fn record_loss(&mut self) {
        self.updated = None;
    }

    /// The time until the next attempt. Zero if it is due.
    pub(super) fn time_left(&self, now: Timestamp) -> Duration {
        match (self.failures, self.updated) {
            (Some(Failures { count, last, .. }), _) => {
                rest_of_span(last, BLOCK_LIST_RETRY.nth_delay(count - 1), now)
            }
            (None, Some(updated)) => rest_of_span(updated, self.interval, now),
            (None, None) => Duration::ZERO,
        }
    }

    /// Whether the failures are those of a laptop without a network, whose list is still good.
    pub(super) fn has_harmless_failures(&self, now: Timestamp) -> bool {
        self.failures.is_some_and(|failures| failures.may_be_offline)
            && self.updated.is_some_and(|updated| now.since(updated) < BLOCK_LIST_STALE_AFTER)
    }
}

/// A time in which nothing is blocked.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Pause {
    pub from: Timestamp,
    pub until: Timestamp,
}

impl Pause {
    /// Zero once the pause has ended.
    pub(super) fn time_left(self, now: Timestamp) -> Duration {
        rest_of_span(self.from, self.until.since(self.from), now)
    }
}

fn rest_of_span(start: Timestamp, length: Duration, now: Timestamp) -> Duration {
    if start > now + BLOCK_CLOCK_SLACK {
        return Duration::ZERO;
    }
    (start + length).since(now)
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Timestamp = Timestamp(1_800_000_000);
    const HOUR: Duration = Duration::from_hours(1);
    const DAY: Duration = Duration::from_hours(24);

    fn updated_at_start() -> Schedule {
        let mut schedule = Schedule::new(DAY);
        schedule.record_success(START);
        schedule
    }

    #[test]
    fn a_list_is_due_at_first_and_then_daily() {
        assert_eq!(Schedule::new(DAY).time_left(START), Duration::ZERO);

        let mut schedule = updated_at_start();
        assert_eq!(schedule.time_left(START + HOUR), 23 * HOUR);
        assert_eq!(schedule.time_left(START + DAY), Duration::ZERO);
        // A laptop wakes up after a holiday, and checks once.
        assert_eq!(schedule.time_left(START + 20 * DAY), Duration::ZERO);
        schedule.record_success(START + 20 * DAY);
        assert_eq!(schedule.time_left(START + 20 * DAY), DAY);
    }

    #[test]
    fn retries_slow_down_until_a_success() {
        let mut schedule = updated_at_start();
        let mut now = START + DAY;
        let mut delays = Vec::new();
        for _ in 0..40 {
            schedule.record_failure(now, false);
            delays.push(schedule.time_left(now));
            now = now + schedule.time_left(now);
        }
        assert_eq!(delays[..2], [BLOCK_LIST_RETRY.first, 2 * BLOCK_LIST_RETRY.first]);
        assert_eq!(delays.last(), Some(&BLOCK_LIST_RETRY.max));

        schedule.record_success(now);
        schedule.record_failure(now, false);
        assert_eq!(schedule.time_left(now), BLOCK_LIST_RETRY.first);
    }

    #[test]
    fn a_lost_list_is_due_unless_it_keeps_failing() {
        let mut schedule = updated_at_start();
        schedule.record_loss();
        assert_eq!(schedule.time_left(START), Duration::ZERO);

        schedule.record_failure(START, false);
        schedule.record_loss();
        assert_eq!(schedule.time_left(START), BLOCK_LIST_RETRY.first);
    }

    #[test]
    fn a_clock_that_is_set_back_postpones_nothing() {
        let mut schedule = updated_at_start();
        assert!(schedule.time_left(START - Duration::from_secs(5)) > DAY);
        assert_eq!(schedule.time_left(START - 400 * DAY), Duration::ZERO);
        schedule.record_failure(START, true);
        assert_eq!(schedule.time_left(START - 400 * DAY), Duration::ZERO);

        let pause = Pause { from: START, until: START + HOUR };
        let left = [START, START + HOUR, START - DAY].map(|now| pause.time_left(now));
        assert_eq!(left, [HOUR, Duration::ZERO, Duration::ZERO]);
    }

    #[test]
    fn being_offline_is_harmless_while_the_list_is_fresh() {
        let mut schedule = updated_at_start();
        schedule.record_failure(START + DAY, true);
        assert!(schedule.has_harmless_failures(START + DAY));
        assert!(!schedule.has_harmless_failures(START + BLOCK_LIST_STALE_AFTER));

        // A later lack of network does not hide a real failure.
        schedule.record_failure(START + DAY, false);
        schedule.record_failure(START + DAY, true);
        assert!(!schedule.has_harmless_failures(START + DAY));

        let mut without_list = Schedule::new(DAY);
        without_list.record_failure(START, true);
        assert!(!without_list.has_harmless_failures(START));
    }
}
