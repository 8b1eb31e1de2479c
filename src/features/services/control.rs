//! A connection of the control socket that has become a pipe to a service.

use std::io;

use djdns_api::control::{read_message, write_message};
use djdns_os::control_socket::Stream;
use serde::{Deserialize, Serialize};

/// A message of a pipe, in either direction.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum PipeMessage {
    Data(#[serde(with = "serde_bytes")] Vec<u8>),
    /// No more data follows in this direction.
    End,
    /// From the daemon: the service accepts no more data.
    Stopped,
    /// From the daemon: the stream has failed.
    Failed(String),
}

/// One end of a control connection that has become a pipe. It has no timeout.
pub(crate) struct PipeEnd(Stream);

impl PipeEnd {
    pub(crate) fn new(stream: Stream) -> io::Result<PipeEnd> {
        stream.clear_timeout()?;
        Ok(PipeEnd(stream))
    }

    pub(crate) fn try_clone(&self) -> io::Result<PipeEnd> {
        self.0.try_clone().map(PipeEnd)
    }

    pub(crate) fn send(&mut self, message: &PipeMessage) -> io::Result<()> {
        write_message(&mut self.0, message)
    }

    /// `None` once the other end has closed the connection.
    pub(crate) fn receive(&mut self) -> io::Result<Option<PipeMessage>> {
        read_message(&mut self.0)
    }

    /// Closes the connection for all clones, which wakes their threads.
    pub(crate) fn close(&self) {
        self.0.shut_down();
    }
}
