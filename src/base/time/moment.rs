//! A reading of both clocks.

use super::{Tick, Timestamp};

/// The time by the two clocks of a driver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Moment {
    /// The machine's clock, in seconds since 1970 (UTC). It may be wrong, and may jump.
    pub unix: u64,
    /// A monotonic clock, in milliseconds. All timeouts use it.
    pub ticks: u64,
}

impl Moment {
    pub fn tick(self) -> Tick {
        Tick(self.ticks)
    }

    pub fn timestamp(self) -> Timestamp {
        Timestamp(self.unix)
    }
}
