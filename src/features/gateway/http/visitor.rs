//! A connection to the gateway, and the client at its other end.

use std::net::SocketAddr;

use tokio::io::{AsyncRead, AsyncWrite};

use crate::{features::gateway::limits::WEB_VISITOR_CHECK, http::departure, page::name::Name};

/// A connection of any kind.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// The scheme in the visitor's address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scheme {
    Http,
    Https,
}

impl Scheme {
    pub fn as_str(self) -> &'static str {
        match self {
            Scheme::Http => "http",
            Scheme::Https => "https",
        }
    }
}

/// The client of one connection.
#[derive(Clone, Debug)]
pub(crate) struct Visitor {
    pub scheme: Scheme,
    /// The visitor's end of the TCP connection.
    pub peer: SocketAddr,
    /// The gateway's end of the TCP connection.
    pub local: SocketAddr,
    /// The server name of the TLS handshake. Requests for another name are refused.
    pub tls_name: Option<Name>,
    /// Whether a reverse proxy has passed on the current request.
    pub is_proxied: bool,
}

impl Visitor {
    /// Returns soon after a program of this machine has closed the connection, also if its data is still unread.
    pub async fn until_gone(&self) {
        departure::until_closed(self.peer, self.local, WEB_VISITOR_CHECK).await;
    }
}
