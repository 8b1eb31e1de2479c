//! Points on the wall clock.

use std::{
    fmt,
    ops::{Add, Sub},
    time::Duration,
};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A date and time, in seconds since 1970 (UTC). It is stored and sent as that number. Arithmetic saturates.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    JsonSchema,
)]
#[serde(transparent)]
pub struct Timestamp(pub u64);

impl Timestamp {
    /// A deadline that has always passed.
    #[doc(hidden)]
    pub const EPOCH: Timestamp = Timestamp(0);
    /// A deadline that never comes.
    #[doc(hidden)]
    pub const NEVER: Timestamp = Timestamp(u64::MAX);

    /// The time that has passed since `earlier`. Zero if `earlier` is later, as after the clock was set back.
    pub fn since(self, earlier: Timestamp) -> Duration {
        Duration::from_secs(self.0.saturating_sub(earlier.0))
    }

    /// The time between the two, whichever is earlier.
    #[doc(hidden)]
    pub fn abs_diff(self, other: Timestamp) -> Duration {
        Duration::from_secs(self.0.abs_diff(other.0))
    }

    /// The earliest later point.
    #[doc(hidden)]
    pub fn next(self) -> Timestamp {
        Timestamp(self.0.saturating_add(1))
    }

    /// The time since then, for people: `3 minutes ago`.
    #[doc(hidden)]
    pub fn format_ago(self, now: Timestamp) -> String {
        format!("{} ago", super::lasted(now.since(self).as_secs()))
    }

    /// For a sentence: "18 January 2027, 09:30 UTC".
    #[doc(hidden)]
    pub fn in_words(self) -> String {
        super::to_calendar(self.0).strftime("%-d %B %Y, %H:%M UTC").to_string()
    }
}

/// In UTC as in RFC 3339, without fractions of a second.
impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&super::date(self.0))
    }
}

impl Add<Duration> for Timestamp {
    type Output = Timestamp;

    fn add(self, duration: Duration) -> Timestamp {
        Timestamp(self.0.saturating_add(duration.as_secs()))
    }
}

impl Sub<Duration> for Timestamp {
    type Output = Timestamp;

    fn sub(self, duration: Duration) -> Timestamp {
        Timestamp(self.0.saturating_sub(duration.as_secs()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timestamp_has_the_bytes_of_its_number() {
        let seconds = 1_700_000_000_u64;
        assert_eq!(rmp_serde::to_vec(&Timestamp(seconds)).ok(), rmp_serde::to_vec(&seconds).ok());
        assert_eq!(serde_json::to_string(&Timestamp(seconds)).unwrap(), "1700000000");
    }
}
