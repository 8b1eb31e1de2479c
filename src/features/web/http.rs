//! Bodies, headers and connections of HTTP, for proxies and their servers.

use tokio::io::{AsyncRead, AsyncWrite};

pub mod body;
pub mod dane;
pub mod headers;

/// A connection of any kind.
pub trait AsyncStream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> AsyncStream for S {}
