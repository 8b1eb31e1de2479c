//! The token bucket behind every rate limit.
//!
//! Times are arguments. The arithmetic is exact: frequent calls lose no fraction
//! of a token.

use std::time::Duration;

use crate::time::Tick;

/// A burst size and an average rate.
#[derive(Clone, Copy, Debug)]
pub struct Rate {
    burst: u64,
    /// The tokens that are added in each period.
    tokens: u64,
    period_ms: u64,
}

impl Rate {
    /// `burst` tokens immediately, then `tokens` per second.
    pub const fn per_second(burst: u64, tokens: u64) -> Rate {
        Rate { burst, tokens, period_ms: 1000 }
    }

    /// `burst` tokens immediately, then one token per `period`, which counts as at least a millisecond.
    pub const fn one_per(burst: u64, period: Duration) -> Rate {
        let period_ms = period.as_millis() as u64;
        Rate { burst, tokens: 1, period_ms: if period_ms == 0 { 1 } else { period_ms } }
    }
}

/// A token bucket that refills at a [`Rate`].
#[derive(Clone, Copy, Debug)]
pub struct RateLimiter {
    rate: Rate,
    /// Tokens multiplied by the period, so that each millisecond adds a whole number. Negative: a debt.
    level: i128,
    refilled_at: Tick,
}

impl RateLimiter {
    /// A full bucket.
    pub fn new(rate: Rate, now: Tick) -> RateLimiter {
        let empty = RateLimiter::empty(rate, now);
        RateLimiter { level: empty.tokens_to_level(rate.burst), ..empty }
    }

    /// An empty bucket.
    pub fn empty(rate: Rate, now: Tick) -> RateLimiter {
        RateLimiter { rate, level: 0, refilled_at: now }
    }

    /// The tokens of a full bucket.
    pub fn burst(&self) -> u64 {
        self.rate.burst
    }

    /// The latest time at which the bucket was checked.
    pub fn last_used(&self) -> Tick {
        self.refilled_at
    }

    /// Takes a token. Returns false if the bucket has none.
    pub fn take(&mut self, now: Tick) -> bool {
        self.try_take_above_reserve(0, now)
    }

    /// Takes a token if `reserved` tokens remain afterwards.
    pub fn try_take_above_reserve(&mut self, reserved: u64, now: Tick) -> bool {
        let is_allowed = self.has(reserved.saturating_add(1), now);
        self.spend(is_allowed.into());
        is_allowed
    }

    /// Whether the bucket holds at least this many tokens.
    pub fn has(&mut self, tokens: u64, now: Tick) -> bool {
        self.refill(now) >= self.tokens_to_level(tokens)
    }

    /// Whether the bucket is full, and so equal to a new one.
    pub fn is_full(&mut self, now: Tick) -> bool {
        self.has(self.rate.burst, now)
    }

    /// Whether the bucket is more than half full.
    pub fn is_over_half_full(&mut self, now: Tick) -> bool {
        self.refill(now) > self.tokens_to_level(self.rate.burst) / 2
    }

    /// Takes tokens without a check. Missing tokens become a debt.
    pub fn spend(&mut self, tokens: u64) {
        self.level = self.level.saturating_sub(self.tokens_to_level(tokens));
    }

    /// Returns tokens that were spent but not used.
    pub fn refund(&mut self, tokens: u64) {
        self.level = self.level.saturating_add(self.tokens_to_level(tokens));
    }

    /// Takes a token even from an empty bucket. Returns the debt in whole tokens.
    pub fn take_with_debt(&mut self, now: Tick) -> u64 {
        self.refill(now);
        self.spend(1);
        u64::try_from(self.level.min(0).unsigned_abs() / u128::from(self.rate.period_ms))
            .unwrap_or(u64::MAX)
    }

    /// The time until the bucket holds this many tokens. For 0 tokens: until the debt is paid.
    pub fn wait(&mut self, tokens: u64, now: Tick) -> Duration {
        let missing =
            self.tokens_to_level(tokens).saturating_sub(self.refill(now)).max(0).unsigned_abs();
        let millis = missing.div_ceil(self.rate.tokens.max(1).into());
        Duration::from_millis(u64::try_from(millis).unwrap_or(u64::MAX))
    }

    /// Adds the tokens since the last refill. Returns the new level.
    fn refill(&mut self, now: Tick) -> i128 {
        let elapsed = i128::from(now.0.saturating_sub(self.refilled_at.0));
        let added = elapsed.saturating_mul(self.rate.tokens.into());
        self.level = self.level.saturating_add(added).min(self.tokens_to_level(self.rate.burst));
        self.refilled_at = self.refilled_at.max(now);
        self.level
    }

    /// Converts tokens to the unit of `level`.
    fn tokens_to_level(&self, tokens: u64) -> i128 {
        i128::from(tokens).saturating_mul(self.rate.period_ms.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RATE: Rate = Rate::per_second(3, 2);

    fn drain(limiter: &mut RateLimiter, now: u64) -> usize {
        (0..10).filter(|_| limiter.take(Tick(now))).count()
    }

    #[test]
    fn the_rate_applies_after_a_burst() {
        for rate in [RATE, Rate::one_per(3, Duration::from_millis(500))] {
            let mut limiter = RateLimiter::new(rate, Tick(1000));
            assert_eq!(drain(&mut limiter, 1000), 3);
            assert_eq!(drain(&mut limiter, 1499), 0);
            assert_eq!(drain(&mut limiter, 1500), 1);
            assert_eq!(drain(&mut limiter, 1_000_000), 3, "a bucket holds one burst at most");
            assert_eq!(drain(&mut limiter, 0), 0, "a clock that goes back refills nothing");
            assert_eq!(limiter.last_used(), Tick(1_000_000));
        }
    }

    #[test]
    fn frequent_calls_lose_no_tokens() {
        let mut limiter = RateLimiter::empty(Rate::per_second(2, 7), Tick(0));
        assert_eq!((0..=10_000).filter(|now| limiter.take(Tick(*now))).count(), 70);
    }

    #[test]
    fn reserved_tokens_stay_in_the_bucket() {
        let mut limiter = RateLimiter::new(RATE, Tick(0));
        assert_eq!((0..10).filter(|_| limiter.try_take_above_reserve(2, Tick(0))).count(), 1);
        assert!(!limiter.is_full(Tick(499)));
        assert_eq!(drain(&mut limiter, 499), 2);
        assert!(limiter.is_full(Tick(1500)));
    }

    #[test]
    fn wait_and_debt_are_reported() {
        let mut limiter = RateLimiter::new(RATE, Tick(0));
        assert!(limiter.is_over_half_full(Tick(0)));
        assert_eq!(limiter.wait(1, Tick(0)), Duration::ZERO);
        let debts: Vec<u64> = (0..5).map(|_| limiter.take_with_debt(Tick(0))).collect();
        assert_eq!(debts, [0, 0, 0, 1, 2]);
        assert!(!limiter.is_over_half_full(Tick(0)));
        assert_eq!([0, 1].map(|tokens| limiter.wait(tokens, Tick(0)).as_millis()), [1000, 1500]);
        limiter.refund(1);
        assert!(!limiter.take(Tick(999)) && limiter.take(Tick(1000)));
    }

    #[test]
    fn extreme_numbers_do_not_overflow() {
        let mut limiter = RateLimiter::new(Rate::per_second(u64::MAX, u64::MAX), Tick(0));
        limiter.spend(u64::MAX);
        assert!(!limiter.take(Tick(0)) && limiter.is_full(Tick(u64::MAX)));
        let mut stopped = RateLimiter::new(Rate::per_second(1, 0), Tick(0));
        assert_eq!((drain(&mut stopped, 0), drain(&mut stopped, u64::MAX)), (1, 0));
    }
}
