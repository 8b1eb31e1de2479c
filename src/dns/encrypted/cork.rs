//! A TCP stream that collects small writes, as with TCP_CORK (tcp(7)).
//!
//! The answers of a connection, each in a TLS record of its own, then take one system call and one packet together.

use std::{
    io, mem,
    pin::{Pin, pin},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll, ready},
};

use djdns_base::util::mutex::lock;
use djdns_os::sockets;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
};

/// Bytes that wait at most (choice: the longest TLS record; a slow client then blocks further answers).
const BUFFERED_BYTES_MAX: usize = 16 * 1024;

/// A corked TCP stream. Bytes leave it in [`CorkHandle::run_and_flush`] and when there are too many.
pub(super) struct CorkedStream(Arc<CorkHandle>);

/// The cork of a [`CorkedStream`] stream.
pub(super) struct CorkHandle(Mutex<CorkBuffer>);

struct CorkBuffer {
    stream: TcpStream,
    held: Vec<u8>,
    /// Whether writes are held back.
    is_corked: bool,
    /// Whether bytes were read and nothing was sent since.
    owes_ack: bool,
}

impl CorkedStream {
    /// A stream that is not corked yet.
    pub(super) fn new(stream: TcpStream) -> CorkedStream {
        let line = CorkBuffer { stream, held: Vec::new(), is_corked: false, owes_ack: false };
        CorkedStream(Arc::new(CorkHandle(Mutex::new(line))))
    }

    /// Its cork, which holds bytes back from now on.
    pub(super) fn start_corking(&self) -> Arc<CorkHandle> {
        self.0.lock_buffer().is_corked = true;
        self.0.clone()
    }
}

impl CorkHandle {
    fn lock_buffer(&self) -> MutexGuard<'_, CorkBuffer> {
        lock(&self.0)
    }

    /// Waits for `work`, and sends the held bytes whenever it can write no more.
    pub(super) async fn run_and_flush<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        std::future::poll_fn(|context| {
            loop {
                let before = self.lock_buffer().held.len();
                if let Poll::Ready(done) = work.as_mut().poll(context) {
                    return Poll::Ready(done);
                }
                if self.lock_buffer().held.len() == before {
                    break;
                }
            }
            let mut line = self.lock_buffer();
            // A broken connection ends the work when it reads.
            let _ = line.poll_send(context);
            line.send_quick_ack();
            Poll::Pending
        })
        .await
    }
}

impl CorkBuffer {
    /// Acknowledges received bytes immediately, unless an answer has done so.
    ///
    /// Clients with Nagle's algorithm send the body of a POST only once its headers are acknowledged. Linux would wait
    /// 40 ms for an answer to carry that ACK (RFC 1122 section 4.2.3.2).
    fn send_quick_ack(&mut self) {
        if mem::take(&mut self.owes_ack) {
            sockets::acknowledge_now(&self.stream);
        }
    }

    /// Sends all held bytes.
    fn poll_send(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut sent = 0;
        let result = loop {
            if sent == self.held.len() {
                break Poll::Ready(Ok(()));
            }
            match Pin::new(&mut self.stream).poll_write(context, &self.held[sent..]) {
                Poll::Ready(Ok(0)) => break Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                Poll::Ready(Ok(count)) => sent += count,
                Poll::Ready(Err(error)) => break Poll::Ready(Err(error)),
                Poll::Pending => break Poll::Pending,
            }
        };
        self.held.drain(..sent);
        self.owes_ack &= sent == 0;
        if matches!(result, Poll::Ready(Err(_))) {
            self.held = Vec::new();
        }
        result
    }
}

impl Drop for CorkHandle {
    /// Sends what fits into the system's buffer.
    fn drop(&mut self) {
        let line = self.0.get_mut().unwrap_or_else(PoisonError::into_inner);
        let held = mem::take(&mut line.held);
        if !held.is_empty() {
            let _ = line.stream.try_write(&held);
        }
    }
}

impl AsyncRead for CorkedStream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let mut line = self.0.lock_buffer();
        let read = ready!(Pin::new(&mut line.stream).poll_read(context, into));
        line.owes_ack = true;
        Poll::Ready(read)
    }
}

impl AsyncWrite for CorkedStream {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let mut line = self.0.lock_buffer();
        if !line.is_corked {
            return Pin::new(&mut line.stream).poll_write(context, bytes);
        }
        if line.held.len() >= BUFFERED_BYTES_MAX {
            ready!(line.poll_send(context))?;
        }
        line.held.extend_from_slice(bytes);
        Poll::Ready(Ok(bytes.len()))
    }

    /// An alert is written once, with the records before it.
    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let mut line = self.0.lock_buffer();
        if !line.is_corked {
            return Pin::new(&mut line.stream).poll_write_vectored(context, parts);
        }
        if line.held.len() >= BUFFERED_BYTES_MAX {
            ready!(line.poll_send(context))?;
        }
        parts.iter().for_each(|part| line.held.extend_from_slice(part));
        Poll::Ready(Ok(parts.iter().map(|part| part.len()).sum()))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut line = self.0.lock_buffer();
        ready!(line.poll_send(context))?;
        Pin::new(&mut line.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod tests {
    use futures_util::FutureExt;
    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt},
        net::TcpListener,
    };

    use super::*;

    #[tokio::test]
    async fn half_a_request_is_acknowledged_at_once() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (stream, _) = listener.accept().await.unwrap();
        // Linux delays ACKs like this once a connection has carried an answer.
        stream.set_quickack(false).unwrap();
        client.write_all(b"head").await.unwrap();
        stream.readable().await.unwrap();
        let mut corked = CorkedStream::new(stream);
        let cork = corked.start_corking();
        let mut request = [0; 8];
        assert!(cork.run_and_flush(corked.read_exact(&mut request)).now_or_never().is_none());
        assert!(request.starts_with(b"head"));
        assert!(cork.lock_buffer().stream.quickack().unwrap());
    }
}
