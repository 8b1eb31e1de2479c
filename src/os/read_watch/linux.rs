//! Registers the descriptor of the socket itself.

use std::{
    io,
    net::UdpSocket,
    sync::Arc,
    task::{Context, Poll},
};

use tokio::io::{Interest, unix::AsyncFd};

/// Watches a non-blocking socket.
pub struct ReadWatch {
    socket: Arc<UdpSocket>,
    registered: Option<AsyncFd<Arc<UdpSocket>>>,
}

impl ReadWatch {
    /// A watch that is not started. A socket can have only one.
    pub fn new(socket: &Arc<UdpSocket>) -> io::Result<ReadWatch> {
        Ok(ReadWatch { socket: socket.clone(), registered: None })
    }

    pub fn is_started(&self) -> bool {
        self.registered.is_some()
    }

    /// Registers the socket with the current runtime, unless it is registered.
    #[expect(unsafe_code, reason = "tokio has no safe way to register a descriptor")]
    pub fn start(&mut self) -> io::Result<()> {
        if self.registered.is_none() {
            let socket = self.socket.clone();
            // SAFETY: the `Arc` keeps the descriptor open and the same for as long as it is registered.
            let registered = unsafe { AsyncFd::register_with_interest(socket, Interest::READABLE) };
            self.registered = Some(registered?);
        }
        Ok(())
    }

    pub fn stop(&mut self) {
        self.registered = None;
    }

    /// Ready if a datagram may be waiting, and so always if the watch is not started.
    pub fn poll_ready(&self, context: &mut Context<'_>) -> Poll<()> {
        let registered = self.registered.as_ref();
        registered.map_or(Poll::Ready(()), |socket| socket.poll_read_ready(context).map(drop))
    }

    /// Calls `read` if a datagram may be waiting. After `WouldBlock`, the watch waits for the next datagram.
    pub fn try_read(&self, read: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        match &self.registered {
            Some(socket) => socket.try_io(Interest::READABLE, |_| read()),
            None => read(),
        }
    }
}
