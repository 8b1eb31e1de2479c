//! The real clocks. Governance, sync, the store and DNS get the time as an argument.

#![expect(clippy::disallowed_methods, reason = "the only real clock")]

pub mod origins;

use std::{
    thread,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use djdns_base::time::{Tick, Timestamp};

/// Seconds since 1970 (UTC), or 0 if the clock is before that.
pub fn now() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs())
}

/// The present on the wall clock.
pub fn wall_clock_now() -> Timestamp {
    Timestamp(now())
}

/// Milliseconds since 1970 (UTC), or 0 if the clock is before that.
pub fn milliseconds() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as u64)
}

/// Milliseconds on a monotonic clock, since its first use.
pub fn ticks() -> u64 {
    elapsed_since_first_use().as_millis() as u64
}

/// The present on the monotonic clock.
pub fn monotonic_now() -> Tick {
    Tick(ticks())
}

/// The time until [`ticks`] is a multiple of `interval`. Periodic tasks that pause so long wake the process together.
pub fn time_until_next_multiple(interval: Duration) -> Duration {
    let interval = interval.as_millis() as u64;
    Duration::from_millis(interval - ticks() % interval)
}

/// Microseconds on the same clock.
pub fn microseconds() -> u64 {
    elapsed_since_first_use().as_micros() as u64
}

fn elapsed_since_first_use() -> Duration {
    static STARTED_AT: std::sync::OnceLock<std::time::Instant> = std::sync::OnceLock::new();
    STARTED_AT.get_or_init(std::time::Instant::now).elapsed()
}

/// Microseconds of CLOCK_MONOTONIC, which service managers use to order events (sd_notify(3)).
pub fn monotonic_microseconds() -> u64 {
    origins::monotonic().as_micros() as u64
}

/// The present on a monotonic clock that starts at the boot and includes sleep. It cannot be compared with [`monotonic_now`].
pub fn boot_clock_now() -> Tick {
    Tick::START + origins::since_boot()
}

/// Checks that the clock is not before 1970, which means that it was never set.
///
/// # Errors
/// A sentence for the operator.
pub fn check_clock() -> anyhow::Result<()> {
    check_time(SystemTime::now())
}

fn check_time(now: SystemTime) -> anyhow::Result<()> {
    match now.duration_since(UNIX_EPOCH) {
        Ok(_) => Ok(()),
        Err(_) => anyhow::bail!(
            "this machine's clock is before 1970. Seals and ballots need the right time: set the clock"
        ),
    }
}

/// Sleeps. Only for conditions that no event announces.
pub fn pause(span: Duration) {
    thread::sleep(span);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resident_memory_is_plausible() {
        let bytes = crate::process::resident_bytes().unwrap();
        assert!(bytes > 100_000 && bytes < 1 << 40, "{bytes}");
    }

    #[test]
    fn clock_before_1970_is_an_error() {
        assert!(check_time(UNIX_EPOCH).is_ok());
        let error = check_time(UNIX_EPOCH - Duration::from_secs(1)).unwrap_err();
        assert!(error.to_string().contains("set the clock"));
    }
}
