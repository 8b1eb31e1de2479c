//! Runs work in a new network namespace, which only Linux has (network_namespaces(7)).

use std::{io, panic, thread};

/// Runs `work` on a thread in an empty namespace. The programs that it starts run there too.
///
/// The namespace and its interfaces last as long as the sockets that `work` has opened.
///
/// # Errors
/// Without `CAP_SYS_ADMIN`, and on other systems.
pub fn run_in_new<T: Send>(work: impl FnOnce() -> T + Send) -> io::Result<T> {
    let ended = thread::scope(|scope| scope.spawn(|| enter_new().map(|()| work())).join());
    ended.unwrap_or_else(|payload| panic::resume_unwind(payload))
}

#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "std cannot make a namespace")]
fn enter_new() -> io::Result<()> {
    use rustix::thread::{UnshareFlags, unshare_unsafe};

    // SAFETY: the thread still shares its file descriptors with the other threads.
    unsafe { unshare_unsafe(UnshareFlags::NEWNET) }.map_err(io::Error::from)
}

#[cfg(not(target_os = "linux"))]
fn enter_new() -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
