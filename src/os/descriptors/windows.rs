//! Handles on Windows.
//!
//! A child gets every inheritable handle, whatever its standard streams are. A detached daemon would so keep the output pipe of
//! the command that started it open, and the reader of that pipe would wait forever.

use std::{
    io,
    os::windows::io::{AsRawHandle, RawHandle},
    ptr,
};

use windows_sys::Win32::{
    Foundation::{HANDLE_FLAG_INHERIT, SetHandleInformation},
    System::Threading::{GetCurrentProcess, GetProcessHandleCount},
};

/// Handles are multiples of 4. This many are tried (choice: a few milliseconds, and more than a shell has open).
const CANDIDATES_MAX: usize = 16_384;

/// The same as [`keep_all_from_children`], since sockets are handles.
pub fn keep_sockets_from_children() {
    keep_all_from_children();
}

/// Makes all handles uninheritable. Call it before any thread is started.
///
/// Children can still share the standard streams, because `Command` passes duplicates.
pub fn keep_all_from_children() {
    let input = io::stdin();
    let output = io::stdout();
    let errors = io::stderr();
    for handle in [input.as_raw_handle(), output.as_raw_handle(), errors.as_raw_handle()] {
        keep(handle);
    }
    // No documented function lists the handles of a process.
    let candidates = (1..=CANDIDATES_MAX).map(|index| ptr::without_provenance_mut(4 * index));
    candidates.filter(|handle| keep(*handle)).take(open_handles()).for_each(drop);
}

/// Returns whether the handle is open.
#[expect(unsafe_code, reason = "inherited handles are known only by their numbers")]
fn keep(handle: RawHandle) -> bool {
    // SAFETY: the function changes one flag, and fails if the handle is not open.
    unsafe { SetHandleInformation(handle, HANDLE_FLAG_INHERIT, 0) != 0 }
}

#[expect(unsafe_code, reason = "std does not count handles")]
fn open_handles() -> usize {
    let mut count = 0;
    // SAFETY: the pseudo handle is always valid, and `count` outlives the call.
    unsafe { GetProcessHandleCount(GetCurrentProcess(), &mut count) };
    count as usize
}
