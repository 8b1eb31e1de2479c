//! Registers a duplicate of the socket, because tokio has to own a socket on Windows.

use std::{
    io,
    net::UdpSocket,
    sync::Arc,
    task::{Context, Poll},
};

use tokio::io::Interest;

/// Watches a non-blocking socket. The methods are described in `linux.rs`.
pub struct ReadWatch {
    socket: Arc<UdpSocket>,
    registered: Option<tokio::net::UdpSocket>,
    /// The duplicate, while it is not registered.
    spare: Option<UdpSocket>,
}

impl ReadWatch {
    pub fn new(socket: &Arc<UdpSocket>) -> io::Result<ReadWatch> {
        Ok(ReadWatch { socket: socket.clone(), registered: None, spare: Some(socket.try_clone()?) })
    }

    pub fn is_started(&self) -> bool {
        self.registered.is_some()
    }

    pub fn start(&mut self) -> io::Result<()> {
        if self.registered.is_none() {
            let socket = self.spare.take().map_or_else(|| self.socket.try_clone(), Ok)?;
            self.registered = Some(tokio::net::UdpSocket::from_std(socket)?);
        }
        Ok(())
    }

    pub fn stop(&mut self) {
        if let Some(registered) = self.registered.take() {
            self.spare = registered.into_std().ok();
        }
    }

    pub fn poll_ready(&self, context: &mut Context<'_>) -> Poll<()> {
        let registered = self.registered.as_ref();
        registered.map_or(Poll::Ready(()), |socket| socket.poll_recv_ready(context).map(drop))
    }

    pub fn try_read(&self, read: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        match &self.registered {
            Some(socket) => socket.try_io(Interest::READABLE, read),
            None => read(),
        }
    }
}
