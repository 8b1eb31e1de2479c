//! Bodies, headers and connections of HTTP, for proxies and their servers.

use tokio::io::{AsyncRead, AsyncWrite};

pub(crate) mod body;
pub(crate) mod dane;
pub(crate) mod headers;

/// A connection of any kind.
pub(crate) trait AsyncStream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> AsyncStream for S {}
