//! A descriptor that another thread makes readable.

use std::{
    io,
    os::fd::{AsFd, BorrowedFd, OwnedFd},
};

use rustix::io::{read, write};

/// An eventfd(2) on Linux, and a pair of sockets elsewhere. No call blocks.
pub(super) struct PollableEvent {
    reader: OwnedFd,
    /// `None` if the reader is also written to.
    writer: Option<OwnedFd>,
}

impl PollableEvent {
    #[cfg(all(target_os = "linux", not(feature = "portable")))]
    pub(crate) fn new() -> io::Result<PollableEvent> {
        use rustix::event::{EventfdFlags, eventfd};
        let reader = eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK)?;
        Ok(PollableEvent { reader, writer: None })
    }

    #[cfg(any(not(target_os = "linux"), feature = "portable"))]
    pub(crate) fn new() -> io::Result<PollableEvent> {
        let (reader, writer) = std::os::unix::net::UnixStream::pair()?;
        reader.set_nonblocking(true)?;
        writer.set_nonblocking(true)?;
        Ok(PollableEvent { reader: reader.into(), writer: Some(writer.into()) })
    }

    /// Makes the descriptor readable.
    pub(crate) fn set(&self) {
        // If the buffer is full, the descriptor is readable anyway.
        let _ = write(self.writer.as_ref().unwrap_or(&self.reader), &1_u64.to_ne_bytes());
    }

    /// Undoes earlier calls of [`PollableEvent::set`].
    pub(crate) fn clear(&self) {
        let _ = read(&self.reader, &mut [0_u8; 2048]);
    }
}

impl AsFd for PollableEvent {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.reader.as_fd()
    }
}
