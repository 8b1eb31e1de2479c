//! Priorities of threads: quality-of-service classes on macOS, priority levels on Windows. POSIX has none for single threads.

use std::{io, time::Duration};

/// These systems have no timer slack that new threads inherit, so this has no effect.
pub struct TimerSlack;

impl TimerSlack {
    pub fn set(_: Duration) -> TimerSlack {
        TimerSlack
    }
}

/// Gives the calling thread precedence over the other threads. The system chooses its processor.
pub fn claim_processor(_: usize) {
    if let Err(error) = set_priority(true) {
        tracing::debug!(%error, "cannot raise a DNS worker's priority; responses may be slower");
    }
}

/// Permanently lowers the priority of the calling thread. On Windows the threads that it starts have the default priority.
pub fn lower_priority() -> io::Result<()> {
    set_priority(false)
}

#[cfg(target_os = "macos")]
#[expect(unsafe_code, reason = "std cannot set the class of a thread")]
fn set_priority(is_high: bool) -> io::Result<()> {
    use libc::qos_class_t::{QOS_CLASS_USER_INITIATED, QOS_CLASS_UTILITY};
    let class = if is_high { QOS_CLASS_USER_INITIATED } else { QOS_CLASS_UTILITY };
    // SAFETY: the function takes no pointer.
    match unsafe { libc::pthread_set_qos_class_self_np(class, 0) } {
        0 => Ok(()),
        code => Err(io::Error::from_raw_os_error(code)),
    }
}

#[cfg(windows)]
#[expect(unsafe_code, reason = "std cannot set the priority of a thread")]
fn set_priority(is_high: bool) -> io::Result<()> {
    use windows_sys::Win32::System::Threading::{
        GetCurrentThread, SetThreadPriority, THREAD_PRIORITY_ABOVE_NORMAL,
        THREAD_PRIORITY_BELOW_NORMAL,
    };
    let level = if is_high { THREAD_PRIORITY_ABOVE_NORMAL } else { THREAD_PRIORITY_BELOW_NORMAL };
    // SAFETY: the functions take no pointer, and the pseudo handle needs no closing.
    crate::windows::check(unsafe { SetThreadPriority(GetCurrentThread(), level) })
}

#[cfg(not(any(target_os = "macos", windows)))]
fn set_priority(_: bool) -> io::Result<()> {
    Err(io::Error::new(io::ErrorKind::Unsupported, "threads have no priorities on this system"))
}
