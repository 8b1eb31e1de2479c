//! Exponential backoff: the pauses between the retries of anything.

use std::time::Duration;

/// Pauses that double after each failure, up to a maximum.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    pub first: Duration,
    pub max: Duration,
}

impl Backoff {
    pub const fn new(first: Duration, max: Duration) -> Backoff {
        Backoff { first, max }
    }

    /// The pause that follows this many earlier pauses.
    pub fn nth_delay(self, earlier: u32) -> Duration {
        self.first.saturating_mul(2u32.saturating_pow(earlier)).min(self.max)
    }

    /// The pause that follows `previous`, which is zero at first.
    pub fn next_delay(self, previous: Duration) -> Duration {
        previous.saturating_mul(2).max(self.first).min(self.max)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_the_maximum() {
        let backoff = Backoff::new(Duration::from_secs(5), Duration::from_secs(30));
        let mut pause = Duration::ZERO;
        for (earlier, seconds) in [(0, 5), (1, 10), (2, 20), (3, 30), (u32::MAX, 30)] {
            pause = backoff.next_delay(pause);
            assert_eq!([pause, backoff.nth_delay(earlier)], [Duration::from_secs(seconds); 2]);
        }
    }
}
