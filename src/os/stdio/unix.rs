//! The standard streams on Unix.

use std::{
    fs::File,
    io,
    os::{fd::AsFd, unix::fs::FileTypeExt},
    time::Duration,
};

use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    io::Errno,
};

/// A second handle to a standard stream.
pub(super) fn duplicate(stream: &impl AsFd) -> io::Result<File> {
    stream.as_fd().try_clone_to_owned().map(File::from)
}

/// Shows the reader of standard output the end of the data. Later output is discarded.
pub fn close_output() -> io::Result<()> {
    // A socket may be standard input as well, and would stay open. This fails for other files.
    let _ = rustix::net::shutdown(io::stdout(), rustix::net::Shutdown::Write);
    Ok(rustix::stdio::dup2_stdout(File::options().write(true).open("/dev/null")?)?)
}

/// Whether standard input is a pipe.
pub fn is_input_piped() -> bool {
    duplicate(&io::stdin())
        .and_then(|input| input.metadata())
        .is_ok_and(|input| input.file_type().is_fifo())
}

/// Waits until standard input has data or is closed. Returns false after the timeout or a signal.
pub fn wait_for_input(timeout: Duration) -> bool {
    let stdin = io::stdin();
    let timeout = Timespec::try_from(timeout).ok();
    let ready = poll(&mut [PollFd::new(&stdin, PollFlags::IN)], timeout.as_ref());
    !matches!(ready, Ok(0) | Err(Errno::INTR))
}
