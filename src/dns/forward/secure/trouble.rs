//! The errors of encrypted upstreams.

use std::time::Duration;

use crate::forward::reply::Fault;

/// Why there is no answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Trouble {
    /// A clause about the server.
    #[error("{0}")]
    Connect(String),
    /// This machine caused the error.
    #[error("this machine cannot connect: {0}")]
    Machine(String),
    #[error("it did not respond in time")]
    Silence,
    #[error("it closed the connection without a response")]
    Closed,
    #[error("it closed the connection in the middle of a response")]
    Cut,
    #[error("it sends responses that match no query")]
    Unasked,
    #[error("its response is invalid: {0}")]
    Fault(Fault),
    /// `pause` is how long it wants to be left alone.
    #[error("it is overloaded, or limits this machine's queries (HTTP status {status})")]
    Overload { status: u16, pause: Option<Duration> },
    #[error("it fails with HTTP status {0}")]
    ServerStatus(u16),
    #[error("it responds with HTTP status {0} instead of 200. Check the path of its URL")]
    Status(u16),
    #[error("it responds with `{0}` instead of application/dns-message. Check the path of its URL")]
    ContentType(String),
    #[error("its response is longer than a DNS message")]
    TooLong,
    #[error("HTTP/2 failed: {0}")]
    Http(String),
}

impl Trouble {
    /// Whether the connection failed, so that a new one may help.
    pub(super) fn is_connection_lost(&self) -> bool {
        matches!(self, Trouble::Closed | Trouble::Cut | Trouble::Http(_))
    }
}
