//! The standard streams on Windows.

#![expect(unsafe_code, reason = "std can neither replace a standard stream nor inspect a pipe")]

use std::{
    fs::File,
    io,
    os::windows::io::{AsHandle, AsRawHandle, IntoRawHandle},
    ptr::null_mut,
    time::Duration,
};

use windows_sys::Win32::{
    Storage::FileSystem::{FILE_TYPE_PIPE, GetFileType},
    System::{
        Console::{STD_OUTPUT_HANDLE, SetStdHandle},
        Pipes::PeekNamedPipe,
        Threading::Sleep,
    },
};

use crate::windows::{check, owned};

/// A second handle to a standard stream.
pub(super) fn duplicate(stream: &impl AsHandle) -> io::Result<File> {
    stream.as_handle().try_clone_to_owned().map(File::from)
}

/// Shows the reader of standard output the end of the data. Later output is discarded.
pub fn close_output() -> io::Result<()> {
    let sink = File::options().write(true).open("NUL")?;
    let output = io::stdout().lock();
    let before = output.as_raw_handle();
    // SAFETY: the new handle stays open until the process ends.
    check(unsafe { SetStdHandle(STD_OUTPUT_HANDLE, sink.into_raw_handle()) })?;
    // One handle may serve several streams, as after `2>&1`.
    if ![io::stdin().as_raw_handle(), io::stderr().as_raw_handle()].contains(&before) {
        // SAFETY: std looks the handle up for each write, and the lock excludes a write in progress.
        drop(unsafe { owned(before) });
    }
    Ok(())
}

/// Whether standard input is a pipe.
pub fn is_input_piped() -> bool {
    // SAFETY: the function accepts any handle.
    unsafe { GetFileType(io::stdin().as_raw_handle()) == FILE_TYPE_PIPE }
}

/// Waits until standard input, which is a pipe, has data or is closed. Returns false after the timeout.
pub fn wait_for_input(timeout: Duration) -> bool {
    let is_ready = || {
        let input = io::stdin().as_raw_handle();
        let mut bytes = 0;
        // SAFETY: only `bytes` is written, and the other pointers may be null.
        let is_open =
            unsafe { PeekNamedPipe(input, null_mut(), 0, null_mut(), &mut bytes, null_mut()) };
        is_open == 0 || bytes > 0
    };
    is_ready() || {
        // An anonymous pipe signals no event.
        // SAFETY: the function has no preconditions.
        unsafe { Sleep(timeout.as_millis().try_into().unwrap_or(u32::MAX)) };
        is_ready()
    }
}
