//! A token bucket that can reserve some tokens (N7).

use std::time::Duration;

/// A token bucket.
pub struct Tokens {
    burst: u64,
    /// Milliseconds for each new token.
    every: u64,
    left: u64,
    /// The last refill, in ticks.
    since: u64,
}

impl Tokens {
    pub fn new(burst: u64, every: Duration) -> Tokens {
        Tokens { burst, every: every.as_millis() as u64, left: burst, since: 0 }
    }

    /// Takes a token if more than `reserved` are left.
    pub fn take(&mut self, reserved: u64, now: u64) -> bool {
        let more = now.saturating_sub(self.since) / self.every;
        self.since += more * self.every;
        self.left = (self.left + more).min(self.burst);
        let has_token = self.left > reserved;
        self.left -= u64::from(has_token);
        has_token
    }
}
