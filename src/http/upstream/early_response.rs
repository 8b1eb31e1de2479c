//! A connection to a server that may respond and close before it has read the whole request, as with 401 or 413.
//!
//! hyper gives a connection up at the first failed write, and so would lose that response (RFC 9112 section 9.5).

use std::{
    io::{self, ErrorKind, IoSlice},
    pin::Pin,
    task::{Context, Poll, ready},
};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// Discards what the server no longer takes, until all that it has sent is read.
pub(super) struct EarlyResponseStream<S> {
    stream: S,
    is_read_to_end: bool,
}

impl<S> EarlyResponseStream<S> {
    pub(crate) fn new(stream: S) -> EarlyResponseStream<S> {
        EarlyResponseStream { stream, is_read_to_end: false }
    }

    fn hides(&self, error: &io::Error) -> bool {
        let has_closed = matches!(
            error.kind(),
            ErrorKind::BrokenPipe | ErrorKind::ConnectionReset | ErrorKind::ConnectionAborted
        );
        has_closed && !self.is_read_to_end
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for EarlyResponseStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let free = buffer.remaining();
        let read = ready!(Pin::new(&mut self.stream).poll_read(cx, buffer));
        self.is_read_to_end |= free > 0 && buffer.remaining() == free;
        Poll::Ready(read)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for EarlyResponseStream<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Poll::Ready(match ready!(Pin::new(&mut self.stream).poll_write_vectored(cx, slices)) {
            Err(error) if self.hides(&error) => Ok(slices.iter().map(|slice| slice.len()).sum()),
            written => written,
        })
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(match ready!(Pin::new(&mut self.stream).poll_flush(cx)) {
            Err(error) if self.hides(&error) => Ok(()),
            flushed => flushed,
        })
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

    use super::*;

    #[tokio::test]
    async fn writes_fail_only_after_the_response() {
        let (proxy, mut server) = duplex(64);
        server.write_all(b"413").await.unwrap();
        drop(server);

        let mut stream = EarlyResponseStream::new(proxy);
        stream.write_all(b"upload").await.unwrap();

        let mut response = String::new();
        stream.read_to_string(&mut response).await.unwrap();
        assert_eq!(response, "413");
        assert_eq!(stream.write_all(b"more").await.unwrap_err().kind(), ErrorKind::BrokenPipe);
    }
}
