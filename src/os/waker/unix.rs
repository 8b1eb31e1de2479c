//! Wakes a thread through a pair of Unix sockets.

use std::{
    io::{self, Read, Write},
    net::UdpSocket,
    os::unix::net::UnixStream,
    time::Duration,
};

use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    io::Errno,
};

/// Wakes the thread that has the [`Waiter`]. Dropping it stops that thread.
pub(crate) struct Waker(UnixStream);

/// The side that waits.
pub(crate) struct Waiter(UnixStream);

/// A [`Waiter`], followed by the sockets that it waits for.
pub(crate) struct SocketSet<'s>(Vec<PollFd<'s>>);

/// Creates both sides.
pub(crate) fn pair() -> io::Result<(Waker, Waiter)> {
    let (waker, waiter) = UnixStream::pair()?;
    waker.set_nonblocking(true)?;
    Ok((Waker(waker), Waiter(waiter)))
}

impl Waker {
    /// Ends the current or the next wait. Does not block.
    pub fn wake(&self) {
        // If the stream is full, the thread wakes anyway.
        let _ = (&self.0).write(&[0]);
    }
}

impl Waiter {
    /// Waits for a datagram, a wake-up or the timeout, and may return earlier. Returns false once the [`Waker`] is dropped.
    pub fn wait(&mut self, socket: &UdpSocket, timeout: Option<Duration>) -> bool {
        let timeout = timeout.and_then(|span| Timespec::try_from(span).ok());
        let mut ready = [PollFd::new(socket, PollFlags::IN), PollFd::new(&self.0, PollFlags::IN)];
        // After an interruption nothing is ready.
        let _ = poll(&mut ready, timeout.as_ref());
        let is_woken = !ready[1].revents().is_empty();
        !(is_woken && matches!(self.0.read(&mut [0; 2048]), Ok(0)))
    }

    /// Prepares for waiting for several sockets.
    pub fn with<'s>(&'s self, sockets: &mut dyn Iterator<Item = &'s UdpSocket>) -> SocketSet<'s> {
        let mut polled = vec![PollFd::new(&self.0, PollFlags::IN)];
        polled.extend(sockets.map(|socket| PollFd::new(socket, PollFlags::IN)));
        SocketSet(polled)
    }
}

impl SocketSet<'_> {
    /// Waits for a datagram, and may return earlier. Returns false after a wake-up, after the [`Waker`] is dropped, and if the
    /// system cannot wait.
    #[inline]
    pub fn wait(&mut self) -> bool {
        matches!(poll(&mut self.0, None), Ok(_) | Err(Errno::INTR))
            && self.0[0].revents().is_empty()
    }

    /// Whether the last wait found a datagram or an error at the socket with this index.
    #[inline]
    pub fn is_ready(&self, index: usize) -> bool {
        !self.0[index + 1].revents().is_empty()
    }
}
