//! Decides when the notices of one channel are sent, and when they become a summary.

use std::time::Duration;

use djdns_base::{time::Tick, util::backoff::Backoff};

/// More new items than this are a flood (choice: a desktop shows about three notices at once).
const INDIVIDUAL_NOTICES_MAX: usize = 3;
/// The time without a new item after which items are sent (choice: the parts of a proposal arrive together).
const DEBOUNCE_DELAY: Duration = Duration::from_secs(2);
/// The longest delay of a few items, and of a flood that continues (choice).
const DELAY_MAX: Duration = Duration::from_secs(5);
const FLOOD_DELAY_MAX: Duration = Duration::from_secs(60);
/// Two limits, each as a burst of notices and the time that earns one more notice. The first limit ends a slow flood. The
/// second allows 240 notices a day, and ntfy's public server takes 250.
const RATE_LIMITS: [(u32, Duration); 2] =
    [(10, Duration::from_mins(1)), (60, Duration::from_mins(8))];
/// The same for other members' decisions, which then wait for one digest (choice: a club's evening, and four digests a day).
const DECISIONS_RATE_LIMIT: (u32, Duration) = (3, Duration::from_hours(6));
/// The first and the longest pause after a failure (choice: at login, the desktop is ready within seconds).
const RETRY_DELAY_MIN: Duration = Duration::from_secs(4);
const RETRY_DELAY_MAX: Duration = Duration::from_secs(300);

#[derive(Debug, PartialEq, Eq)]
pub(super) enum SendAction {
    Idle,
    /// Decide again after this time.
    Wait(Duration),
    SendEach,
    SendSummary,
}

#[derive(Default)]
pub(super) struct NoticeThrottle {
    /// The number of unsent items, and when the first and the last of them arrived.
    unsent: usize,
    first: Tick,
    last: Tick,
    /// When each of the [`RATE_LIMITS`] has its whole burst again.
    restored: [Tick; 2],
    decisions_restored: Tick,
    /// The pause after the last failure, or 0, and its end.
    pause: Duration,
    retry: Tick,
}

impl NoticeThrottle {
    /// The step for this number of unsent items. With `is_last` no later step follows, so nothing waits for more items.
    pub(crate) fn next_action(&mut self, unsent: usize, now: Tick, is_last: bool) -> SendAction {
        if self.unsent == 0 {
            self.first = now;
        }
        if unsent > self.unsent {
            self.last = now;
        }
        self.unsent = unsent;
        if unsent == 0 {
            return SendAction::Idle;
        }
        let is_flood = unsent > INDIVIDUAL_NOTICES_MAX;
        let latest = self.first + if is_flood { FLOOD_DELAY_MAX } else { DELAY_MAX };
        let due =
            latest.min(self.last + DEBOUNCE_DELAY).max(self.retry).max(self.earliest_send_time(1));
        if now < due && !is_last {
            SendAction::Wait(due.since(now))
        } else if is_flood || now < self.earliest_send_time(unsent as u32) {
            SendAction::SendSummary
        } else {
            SendAction::SendEach
        }
    }

    /// When the limits allow this number of notices, which is at most a burst.
    fn earliest_send_time(&self, notices: u32) -> Tick {
        let limits = RATE_LIMITS.into_iter().zip(self.restored);
        let times =
            limits.map(|((burst, interval), restored)| restored - (burst - notices) * interval);
        times.max().unwrap_or_default()
    }

    /// Counts a notice that covered this number of items.
    pub(crate) fn record_sent(&mut self, items: usize, now: Tick) {
        for ((_, interval), restored) in RATE_LIMITS.into_iter().zip(&mut self.restored) {
            *restored = now.max(*restored) + interval;
        }
        (self.unsent, self.pause) = (self.unsent.saturating_sub(items), Duration::ZERO);
    }

    /// Whether other members' decisions wait for the next digest.
    pub(crate) fn should_defer_decisions(&self, now: Tick) -> bool {
        let (burst, interval) = DECISIONS_RATE_LIMIT;
        now + (burst - 1) * interval < self.decisions_restored
    }

    /// Counts a notice about such decisions.
    pub(crate) fn record_decisions_sent(&mut self, now: Tick) {
        self.decisions_restored = now.max(self.decisions_restored) + DECISIONS_RATE_LIMIT.1;
    }

    /// Delays the next attempt. Returns whether the attempt before had worked.
    pub(crate) fn record_failure(&mut self, now: Tick) -> bool {
        let is_first = self.pause.is_zero();
        self.pause = Backoff::new(RETRY_DELAY_MIN, RETRY_DELAY_MAX).next_delay(self.pause);
        self.retry = now + self.pause;
        is_first
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The second and the number of items of each notice, when an item arrives in each second that `arrives` accepts.
    fn notices(seconds: u64, arrives: impl Fn(u64) -> bool) -> Vec<(u64, usize)> {
        let mut pace = NoticeThrottle::default();
        let mut unsent = 0;
        let mut notices = Vec::new();
        for second in 0..seconds {
            unsent += usize::from(arrives(second));
            let sizes = match pace.next_action(unsent, Tick(second * 1000), false) {
                SendAction::SendEach => vec![1; unsent],
                SendAction::SendSummary => vec![unsent],
                SendAction::Idle | SendAction::Wait(_) => Vec::new(),
            };
            for size in sizes {
                pace.record_sent(size, Tick(second * 1000));
                unsent -= size;
                notices.push((second, size));
            }
        }
        notices
    }

    #[test]
    fn a_busy_page_sends_a_digest_every_six_hours() {
        let mut pace = NoticeThrottle::default();
        let mut sent = Vec::new();
        for minute in 0..13 * 60 {
            let now = Tick::START + Duration::from_mins(minute);
            if !pace.should_defer_decisions(now) {
                pace.record_decisions_sent(now);
                sent.push(minute);
            }
        }
        assert_eq!(sent, [0, 1, 2, 360, 720]);
    }

    #[test]
    fn a_few_items_are_sent_one_by_one() {
        assert_eq!(notices(60, |second| second < 2), [(3, 1), (3, 1)]);
    }

    #[test]
    fn a_flood_becomes_one_summary() {
        assert_eq!(notices(100, |second| second < 40), [(41, 40)]);
    }

    #[test]
    fn a_day_has_at_most_240_notices() {
        for interval in [1, 3, 10, 100] {
            let count = notices(86_400, |second| second % interval == 0).len();
            assert!((200..=240).contains(&count), "{count}");
        }
    }

    #[test]
    fn failures_lengthen_the_pause() {
        let mut pace = NoticeThrottle::default();
        assert_eq!(pace.next_action(1, Tick(0), true), SendAction::SendEach);
        assert!(pace.record_failure(Tick(0)) && !pace.record_failure(Tick(0)));
        assert_eq!(pace.next_action(1, Tick(0), false), SendAction::Wait(2 * RETRY_DELAY_MIN));
    }
}
