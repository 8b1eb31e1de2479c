//! Points on the monotonic clock.

use std::{
    ops::{Add, AddAssign, Sub},
    time::Duration,
};

use super::to_millis;

/// A point on the monotonic clock, in milliseconds. It is for timeouts and rates, and means nothing after a restart.
///
/// Unlike an `Instant`, any value can be made, so tests and simulations choose the time. Arithmetic saturates.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Tick(pub u64);

impl Tick {
    /// The start of the clock. A deadline with this value is due.
    pub const START: Tick = Tick(0);
    /// A deadline that never comes.
    pub const NEVER: Tick = Tick(u64::MAX);

    /// The earliest later point. A deadline with this value is not due yet, so it cannot cause a busy loop.
    pub fn next(self) -> Tick {
        Tick(self.0.saturating_add(1))
    }

    /// The time that has passed since `earlier`. Zero if `earlier` is later.
    pub fn since(self, earlier: Tick) -> Duration {
        Duration::from_millis(self.0.saturating_sub(earlier.0))
    }
}

/// The source of [`Tick`]s that a driver was given: a function that returns milliseconds.
#[derive(Clone, Copy, Debug)]
pub struct MonotonicClock(pub fn() -> u64);

impl MonotonicClock {
    pub fn now(self) -> Tick {
        Tick((self.0)())
    }
}

impl Add<Duration> for Tick {
    type Output = Tick;

    fn add(self, duration: Duration) -> Tick {
        Tick(self.0.saturating_add(to_millis(duration)))
    }
}

impl AddAssign<Duration> for Tick {
    fn add_assign(&mut self, duration: Duration) {
        *self = *self + duration;
    }
}

impl Sub<Duration> for Tick {
    type Output = Tick;

    fn sub(self, duration: Duration) -> Tick {
        Tick(self.0.saturating_sub(to_millis(duration)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arithmetic_saturates() {
        let second = Duration::from_secs(1);
        assert_eq!(Tick(500) + second, Tick(1500));
        assert_eq!(Tick::NEVER + second, Tick::NEVER);
        assert_eq!(Tick(1) + Duration::MAX, Tick::NEVER);
        assert_eq!(Tick(500) - second, Tick::START);
        assert_eq!(Tick(1500).since(Tick(500)), second);
        assert_eq!(Tick(500).since(Tick(1500)), Duration::ZERO);
    }
}
