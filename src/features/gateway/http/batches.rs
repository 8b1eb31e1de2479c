//! Collects the frames of an HTTP/2 connection, so that they fill TLS records and share system calls.
//!
//! h2 flushes after each frame of 16 KiB. With its header that frame is too long for one TLS record, so it would cost two
//! records and a system call. Here a flush only wakes the task. h2 reads whenever its task runs, and that read sends the rest.

use std::{
    io::{self, IoSlice},
    mem,
    pin::Pin,
    task::{Context, Poll},
};

use djdns_web::http::AsyncStream;
use tokio::io::{AsyncRead, AsyncWrite, BufWriter, ReadBuf};

use crate::limits::https::HTTP2_BATCH_BYTES;

/// A stream that sends its frames when the buffer is full, or when h2 has no more.
pub(super) struct BatchingStream {
    stream: BufWriter<Box<dyn AsyncStream>>,
    /// Whether there was a write since the last flush. Waking the task for every flush would never let it sleep.
    is_written: bool,
}

impl BatchingStream {
    pub(crate) fn new(stream: Box<dyn AsyncStream>) -> BatchingStream {
        BatchingStream {
            stream: BufWriter::with_capacity(HTTP2_BATCH_BYTES, stream),
            is_written: false,
        }
    }
}

impl AsyncRead for BatchingStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        // A full socket wakes the task again, and must not delay the client's requests.
        let _ = Pin::new(&mut self.stream).poll_flush(cx)?;
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl AsyncWrite for BatchingStream {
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
        self.is_written = true;
        Pin::new(&mut self.stream).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if mem::take(&mut self.is_written) {
            cx.waker().wake_by_ref();
        }
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bytes::Bytes;
    use djdns_os::runtime;
    use hyper::{Request, Response};
    use tokio::{io::duplex, time::timeout};

    use super::*;

    /// The paused clock reaches the deadline as soon as all tasks sleep.
    #[tokio::test(start_paused = true)]
    async fn the_end_of_a_response_is_sent() {
        let lengths = [1, 20_000, 3 * HTTP2_BATCH_BYTES + 1];
        let (near, far) = duplex(1000);
        runtime::spawn(async move {
            let mut server =
                h2::server::handshake(BatchingStream::new(Box::new(near))).await.unwrap();
            for length in lengths {
                let (_, mut respond) = server.accept().await.unwrap().unwrap();
                let mut body = respond.send_response(Response::new(()), false).unwrap();
                body.send_data(Bytes::from(vec![7; length]), true).unwrap();
            }
            server.accept().await;
        });
        // With these windows the client sends nothing that would wake the server.
        let mut builder = h2::client::Builder::new();
        builder.initial_window_size(1 << 24).initial_connection_window_size(1 << 24);
        let (mut client, connection) = builder.handshake::<_, Bytes>(far).await.unwrap();
        runtime::spawn(connection);
        for length in lengths {
            let request = Request::get("https://a.club/").body(()).unwrap();
            let (response, _) = client.send_request(request, true).unwrap();
            let receive = async {
                let mut body = response.await.unwrap().into_body();
                let mut received = 0;
                while let Some(bytes) = body.data().await {
                    received += bytes.unwrap().len();
                }
                received
            };
            assert_eq!(timeout(Duration::from_secs(1), receive).await, Ok(length));
        }
    }
}
