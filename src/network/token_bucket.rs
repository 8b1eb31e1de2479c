//! A token bucket for rate limits.
//!
//! The caller supplies the time.

/// A burst size and an average rate.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rate {
    pub burst: u32,
    pub per_second: u32,
}

/// A token bucket with a [`Rate`].
#[derive(Clone, Debug)]
pub(super) struct Allowance {
    per_second: i64,
    /// In thousandths of a token.
    full: i64,
    left: i64,
    /// The last refill, in milliseconds of a monotonic clock.
    at: u64,
}

const WHOLE: i64 = 1000;
/// The most tokens whose thousandths do not overflow.
const TOKENS_MAX: u64 = 1 << 50;

impl Allowance {
    pub(super) fn new(rate: Rate, ticks: u64) -> Allowance {
        Allowance::of(rate.burst.into(), rate.per_second.into(), ticks)
    }

    /// A bucket for numbers that are too large for a [`Rate`], such as bytes.
    pub(super) fn of(burst: u64, per_second: u64, ticks: u64) -> Allowance {
        let [burst, per_second] = [burst, per_second].map(|tokens| tokens.min(TOKENS_MAX) as i64);
        Allowance { per_second, full: burst * WHOLE, left: burst * WHOLE, at: ticks }
    }

    /// The tokens of a full bucket.
    pub(super) fn burst(&self) -> u64 {
        (self.full / WHOLE) as u64
    }

    /// Whether there are so many tokens.
    pub(super) fn has(&mut self, tokens: u64, ticks: u64) -> bool {
        self.refill(ticks);
        self.left / WHOLE >= tokens as i64
    }

    /// Takes tokens that [`Allowance::has`] has found.
    pub(super) fn spend(&mut self, tokens: u64) {
        self.left -= tokens as i64 * WHOLE;
    }

    /// Takes a token. False: there is none.
    pub(super) fn take(&mut self, ticks: u64) -> bool {
        self.refill(ticks);
        let there = self.left >= WHOLE;
        if there {
            self.left -= WHOLE;
        }
        there
    }

    /// Takes a token even from an empty bucket. Returns the debt.
    pub(super) fn overdraw(&mut self, ticks: u64) -> u64 {
        self.refill(ticks);
        self.left -= WHOLE;
        (-self.left).max(0) as u64 / WHOLE as u64
    }

    /// Milliseconds until there is a token.
    pub(super) fn wait_ms(&mut self, ticks: u64) -> u64 {
        self.refill(ticks);
        let lacking = (WHOLE - self.left).max(0) as u64;
        lacking.div_ceil(self.per_second.max(1) as u64)
    }

    /// Whether the bucket is more than half full.
    pub(super) fn is_easy(&mut self, ticks: u64) -> bool {
        self.refill(ticks);
        self.left * 2 > self.full
    }

    fn refill(&mut self, ticks: u64) {
        let passed = ticks.saturating_sub(self.at).min(1_000_000_000) as i64;
        self.left = self.left.saturating_add(passed.saturating_mul(self.per_second)).min(self.full);
        self.at = self.at.max(ticks);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RATE: Rate = Rate { burst: 3, per_second: 2 };

    #[test]
    fn the_rate_applies_after_a_burst() {
        let mut allowance = Allowance::new(RATE, 1000);
        let taken =
            |allowance: &mut Allowance, ticks| (0..10).filter(|_| allowance.take(ticks)).count();
        assert_eq!(taken(&mut allowance, 1000), 3);
        assert_eq!(taken(&mut allowance, 1499), 0);
        assert_eq!(taken(&mut allowance, 1500), 1);
        assert_eq!(taken(&mut allowance, 1_000_000), 3, "a bucket holds one burst at most");
        assert_eq!(taken(&mut allowance, 0), 0, "a clock that goes back refills nothing");
    }

    #[test]
    fn wait_and_debt_are_reported() {
        let mut allowance = Allowance::new(RATE, 0);
        assert!(allowance.is_easy(0));
        assert_eq!(allowance.wait_ms(0), 0);
        let overdrawn: Vec<u64> = (0..5).map(|_| allowance.overdraw(0)).collect();
        assert_eq!(overdrawn, [0, 0, 0, 1, 2]);
        assert!(!allowance.is_easy(0));
        assert_eq!(allowance.wait_ms(0), 1500);
        assert!(allowance.take(1500));
    }
}
