//! A stream to a service that fails as soon as the pass for which it was opened has ended (W6).

use std::{
    io,
    pin::Pin,
    task::{Context, Poll},
};

use djdns_web::http::AsyncStream;
use futures_util::future::BoxFuture;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

pub(crate) struct PassBoundStream {
    /// The stream and the end of its pass. `None` after that end.
    open: Option<(Box<dyn AsyncStream>, BoxFuture<'static, ()>)>,
}

impl PassBoundStream {
    pub(crate) fn new(
        stream: Box<dyn AsyncStream>,
        ended: BoxFuture<'static, ()>,
    ) -> PassBoundStream {
        PassBoundStream { open: Some((stream, ended)) }
    }

    fn stream_unless_expired(
        &mut self,
        cx: &mut Context<'_>,
    ) -> io::Result<Pin<&mut Box<dyn AsyncStream>>> {
        self.open.take_if(|(_, ended)| ended.as_mut().poll(cx).is_ready());
        let (stream, _) = self.open.as_mut().ok_or(io::ErrorKind::ConnectionAborted)?;
        Ok(Pin::new(stream))
    }
}

impl AsyncRead for PassBoundStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.stream_unless_expired(cx)?.poll_read(cx, buffer)
    }
}

impl AsyncWrite for PassBoundStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.stream_unless_expired(cx)?.poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream_unless_expired(cx)?.poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream_unless_expired(cx)?.poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt, duplex},
        time::sleep,
    };

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_waiting_read_fails_when_the_pass_ends() {
        let (near, mut service) = duplex(16);
        let mut stream =
            PassBoundStream::new(Box::new(near), Box::pin(sleep(Duration::from_secs(9))));
        service.write_u8(7).await.unwrap();
        assert_eq!(stream.read_u8().await.unwrap(), 7);
        assert_eq!(stream.read_u8().await.unwrap_err().kind(), io::ErrorKind::ConnectionAborted);
        assert!(stream.write_u8(1).await.is_err() && service.read_u8().await.is_err());
    }
}
