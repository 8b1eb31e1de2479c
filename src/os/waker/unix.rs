//! Wakes a thread through an [`PollableEvent`].

use std::{
    io,
    net::UdpSocket,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    io::Errno,
};

use crate::event::PollableEvent;

/// Wakes the thread that has the [`Waiter`]. Dropping it stops that thread.
pub struct Waker(Arc<WakeState>);

/// The side that waits.
pub struct Waiter(Arc<WakeState>);

/// A [`Waiter`], followed by the sockets that it waits for.
pub struct SocketSet<'s>(Vec<PollFd<'s>>);

struct WakeState {
    event: PollableEvent,
    is_stopped: AtomicBool,
}

/// Creates both sides.
pub fn pair() -> io::Result<(Waker, Waiter)> {
    let signal =
        Arc::new(WakeState { event: PollableEvent::new()?, is_stopped: AtomicBool::new(false) });
    Ok((Waker(signal.clone()), Waiter(signal)))
}

impl Waker {
    /// Ends the current or the next wait. Does not block.
    pub fn wake(&self) {
        self.0.event.set();
    }
}

impl Drop for Waker {
    fn drop(&mut self) {
        self.0.is_stopped.store(true, Ordering::SeqCst);
        self.wake();
    }
}

impl Waiter {
    /// Waits for a datagram, a wake-up or the timeout, and may return earlier. Returns false once the [`Waker`] is dropped.
    pub fn wait(&mut self, socket: &UdpSocket, timeout: Option<Duration>) -> bool {
        let timeout = timeout.and_then(|span| Timespec::try_from(span).ok());
        let WakeState { event, is_stopped } = &*self.0;
        let mut ready = [PollFd::new(socket, PollFlags::IN), PollFd::new(event, PollFlags::IN)];
        // After an interruption nothing is ready.
        let _ = poll(&mut ready, timeout.as_ref());
        if !ready[1].revents().is_empty() {
            event.clear();
        }
        !is_stopped.load(Ordering::SeqCst)
    }

    /// Prepares for waiting for several sockets.
    pub fn with<'s>(&'s self, sockets: &mut dyn Iterator<Item = &'s UdpSocket>) -> SocketSet<'s> {
        let mut polled = vec![PollFd::new(&self.0.event, PollFlags::IN)];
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
