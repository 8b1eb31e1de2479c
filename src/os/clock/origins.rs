//! Clocks whose origin the standard library hides.

use std::time::Duration;

#[cfg(unix)]
use rustix::time::{ClockId, clock_gettime};

/// The time by which service managers order events (sd_notify(3)). On Linux it stops while the machine sleeps.
pub fn monotonic() -> Duration {
    #[cfg(unix)]
    return read(ClockId::Monotonic);
    #[cfg(windows)]
    since_boot()
}

/// The time since the boot, including sleep.
#[cfg(target_os = "linux")]
pub(crate) fn since_boot() -> Duration {
    read(ClockId::Boottime)
}

/// The time since the boot, including sleep. Unlike `Instant`, CLOCK_MONOTONIC of macOS counts it (clock_gettime(3)).
#[cfg(target_os = "macos")]
pub(crate) fn since_boot() -> Duration {
    read(ClockId::Monotonic)
}

/// The time since the boot, including sleep and hibernation.
#[cfg(windows)]
#[expect(unsafe_code, reason = "std hides the time since the boot")]
pub(crate) fn since_boot() -> Duration {
    // SAFETY: the function has no preconditions.
    Duration::from_millis(unsafe {
        windows_sys::Win32::System::SystemInformation::GetTickCount64()
    })
}

#[cfg(unix)]
fn read(clock: ClockId) -> Duration {
    let time = clock_gettime(clock);
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}
