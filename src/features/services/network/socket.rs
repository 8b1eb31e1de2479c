//! The sharing node's end of a stream: a connection to a shared port, or to the proxy of a URL (W4).

use std::{
    io,
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

use djdns_os::runtime::AbortOnDropTask;
use tokio::{
    io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf},
    net::TcpStream,
};

/// The local end of an admitted stream.
pub(crate) enum ServiceSocket {
    Port(TcpStream),
    /// The task serves the other end.
    Proxy {
        stream: DuplexStream,
        _task: AbortOnDropTask<()>,
    },
}

trait AsyncReadWrite: AsyncRead + AsyncWrite + Unpin {}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncReadWrite for S {}

impl ServiceSocket {
    /// Makes closing the socket send a reset instead of an orderly end. The proxy's messages show where they end.
    pub(super) fn reset_on_close(&self) {
        if let ServiceSocket::Port(socket) = self {
            let _ = socket2::SockRef::from(socket).set_linger(Some(Duration::ZERO));
        }
    }

    fn stream(&mut self) -> Pin<&mut dyn AsyncReadWrite> {
        let stream: &mut dyn AsyncReadWrite = match self {
            ServiceSocket::Port(socket) => socket,
            ServiceSocket::Proxy { stream, .. } => stream,
        };
        Pin::new(stream)
    }
}

impl AsyncRead for ServiceSocket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.stream().poll_read(cx, buffer)
    }
}

impl AsyncWrite for ServiceSocket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.stream().poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream().poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream().poll_shutdown(cx)
    }
}
