//! Requests about shared services, and the messages of a pipe (W4).

use std::io;

use serde::{Deserialize, Serialize};

use crate::{
    control::{read_message, write_message},
    id::Id,
    key::RawKey,
    os::{
        control_socket::Stream,
        tcp_owner::{self, ListenerId},
    },
    page::name::Name,
};

/// A local port that this machine shares under one name of one page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Share {
    pub(crate) name: Name,
    pub(crate) page: Id,
    pub(crate) port: u16,
    /// Whether nodes of other people than the page's participants are admitted.
    pub(crate) is_public: bool,
}

/// Fails if a djdns process has the port. Both the daemon and the command check this, since a daemon without privileges
/// cannot see the sockets of another user's console.
pub(crate) fn refuse_own_port(port: u16) -> Result<(), String> {
    match tcp_owner::loopback_listeners(port).any(ListenerId::is_of_this_program) {
        false => Ok(()),
        true => Err(format!(
            "port {port} belongs to djdns itself, and cannot be shared\n\
             Visitors would get the rights of this machine's users. Give the port of another program"
        )),
    }
}

/// A request about services.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum ServiceRequest {
    /// Finds the page of a name, and checks that the port can be shared there. Changes nothing.
    Check { name: Name, port: u16, is_public: bool },
    /// Shares a port, in place of an earlier share of that name.
    Share(Share),
    /// Ends a share and its open streams. The answer has the removed share.
    Unshare { name: Name },
    /// All shares.
    List,
    /// Opens a stream to the service of a name. After the answer, the connection carries [`PipeMessage`]s.
    Pipe { name: Name },
}

/// A share, and whether visitors can use it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ShareReport {
    pub(crate) share: Share,
    /// `None` if the page is not stored here.
    pub(crate) page_name: Option<Name>,
    /// The key of this node.
    pub(crate) node: RawKey,
    /// Whether the name leads to this node, by a ratified SERVICE record of the share's page.
    pub(crate) is_named: bool,
    /// Whether a program listens on the port.
    pub(crate) is_listening: bool,
}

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

    pub fn try_clone(&self) -> io::Result<PipeEnd> {
        self.0.try_clone().map(PipeEnd)
    }

    pub fn send(&mut self, message: &PipeMessage) -> io::Result<()> {
        write_message(&mut self.0, message)
    }

    /// `None` once the other end has closed the connection.
    pub fn receive(&mut self) -> io::Result<Option<PipeMessage>> {
        read_message(&mut self.0)
    }

    /// Closes the connection for all clones, which wakes their threads.
    pub fn close(&self) {
        self.0.shut_down();
    }
}
