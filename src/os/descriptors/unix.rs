//! File descriptors on Unix.
//!
//! Descriptors that this program opens have FD_CLOEXEC from the start. Inherited descriptors never have it, such as the
//! DNS sockets that systemd passes. Standard input, output and error are left alone.

use std::{
    fs,
    os::fd::{BorrowedFd, RawFd},
};

use rustix::{
    io::{FdFlags, fcntl_setfd},
    net::sockopt::socket_type,
};

/// Sets FD_CLOEXEC on all sockets. Call it before any thread is started.
pub fn keep_sockets_from_children() {
    close_on_exec(|fd| socket_type(fd).is_ok());
}

/// Sets FD_CLOEXEC on all descriptors. Call it before any thread is started.
pub fn keep_all_from_children() {
    close_on_exec(|_| true);
}

#[expect(unsafe_code, reason = "inherited descriptors are known only by their numbers")]
fn close_on_exec(is_meant: fn(BorrowedFd<'_>) -> bool) {
    for number in candidates().into_iter().filter(|number| *number > 2) {
        // SAFETY: the number is not -1, and is only passed to getsockopt and fcntl, which fail with EBADF if it is not
        // open. No other thread can open or close it meanwhile.
        let fd = unsafe { BorrowedFd::borrow_raw(number) };
        if is_meant(fd) {
            // It fails only if the descriptor is not open.
            let _ = fcntl_setfd(fd, FdFlags::CLOEXEC);
        }
    }
}

/// The numbers of the open descriptors; without their list, all numbers below the default limit on open files.
fn candidates() -> Vec<RawFd> {
    let is_native = cfg!(all(target_os = "linux", not(feature = "portable")));
    let list = if is_native { "/proc/self/fd" } else { "/dev/fd" };
    let Ok(entries) = fs::read_dir(list) else { return (0..1024).collect() };
    entries.flatten().filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect()
}
