//! A connection of the gateway: tracks whether it is idle, and bounds how long a client may stall a response.

use std::{
    io::{self, IoSlice},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
    time::Duration,
};

use bytes::Bytes;
use djdns_http::accept::{ConnectionActivity, HttpConnectionSlot};
use djdns_web::http::{
    AsyncStream,
    body::{Body, BodyError},
};
use hyper::{
    Response, StatusCode,
    body::{Frame, SizeHint},
};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
    time::{Sleep, sleep},
};

use super::{public::CurrentRequestTicket, send_file::SendfileQueue};
use crate::limits::{WEB_LINGER_TIME, WEB_STALL_TIMEOUT, public::PUBLIC_STALL_TIMEOUT};

/// The stream of a connection.
pub(super) enum ConnectionStream {
    /// Unencrypted, so files are sent directly.
    Tcp(TcpStream, SendfileQueue),
    Other(Box<dyn AsyncStream>),
    /// Carries HTTP/2, which also writes between requests.
    Http2(Box<dyn AsyncStream>),
}

impl ConnectionStream {
    fn stream(&mut self) -> Pin<&mut dyn AsyncStream> {
        let stream: &mut dyn AsyncStream = match self {
            ConnectionStream::Tcp(stream, _) => stream,
            ConnectionStream::Other(stream) | ConnectionStream::Http2(stream) => &mut **stream,
        };
        Pin::new(stream)
    }
}

/// An admitted connection. It keeps its slot after an upgrade, too.
pub(super) struct GatewayConnection {
    io: ConnectionStream,
    pub slot: HttpConnectionSlot,
    /// Runs while the client reads nothing.
    stall: Option<Pin<Box<Sleep>>>,
    /// How long the client had read nothing when `stall` began.
    stalled: Duration,
    /// Runs once the last response is sent, until the client closes too.
    linger: Option<Pin<Box<Sleep>>>,
    /// Set at the public gateway.
    pub ticket: Option<CurrentRequestTicket>,
}

/// The text after the status line of the response to a request that cannot be parsed.
const BAD_REQUEST_RESPONSE_TAIL: &str = "\r\nconnection: close\r\ncontent-type: text/plain\r\ncontent-length: 39\r\n\
    content-security-policy: default-src 'none'; sandbox\r\n\r\n\
    The request is malformed or too large.\n";

impl GatewayConnection {
    pub(crate) fn new(io: ConnectionStream, slot: HttpConnectionSlot) -> GatewayConnection {
        GatewayConnection {
            io,
            slot,
            stall: None,
            stalled: Duration::ZERO,
            linger: None,
            ticket: None,
        }
    }

    /// A connection of the public gateway's reverse proxy.
    pub(crate) fn for_public_gateway(
        io: ConnectionStream,
        slot: HttpConnectionSlot,
    ) -> GatewayConnection {
        GatewayConnection {
            ticket: Some(CurrentRequestTicket::default()),
            ..GatewayConnection::new(io, slot)
        }
    }

    /// The queue by which this connection sends files directly, if it can.
    pub(crate) fn file_queue(&self) -> Option<SendfileQueue> {
        match &self.io {
            ConnectionStream::Tcp(_, files) => Some(files.clone()),
            ConnectionStream::Other(_) | ConnectionStream::Http2(_) => None,
        }
    }

    /// Turns a write that has been pending for too long into an error.
    fn enforce_write_timeout<T>(
        &mut self,
        cx: &mut Context<'_>,
        write: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if write.is_ready() {
            self.stall = None;
            self.stalled = Duration::ZERO;
            return write;
        }

        loop {
            let stall = self.stall.get_or_insert_with(|| Box::pin(sleep(WEB_STALL_TIMEOUT)));
            ready!(stall.as_mut().poll(cx));
            self.stall = None;
            self.stalled += WEB_STALL_TIMEOUT;

            // A reverse proxy reads nothing of a response while it sends the same browser other responses.
            let may_wait = self.stalled < PUBLIC_STALL_TIMEOUT
                && self.ticket.as_ref().is_some_and(|ticket| !ticket.is_blocking_others());
            if !may_wait {
                return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
            }
        }
    }

    /// Discards what the client still sends, until it closes.
    ///
    /// Closing with unread data would reset the connection, and the client would lose the response that has refused its upload
    /// (RFC 9112 section 9.6).
    fn poll_linger(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let deadline = self.linger.get_or_insert_with(|| Box::pin(sleep(WEB_LINGER_TIME)));
        let mut bytes = [0; 16 * 1024];

        while deadline.as_mut().poll(cx).is_pending() {
            let mut discarded = ReadBuf::new(&mut bytes);
            let read = ready!(self.io.stream().poll_read(cx, &mut discarded));
            if read.is_err() || discarded.filled().is_empty() {
                break;
            }
        }
        Poll::Ready(())
    }

    /// Replaces the response that hyper itself sends to a request that it cannot parse.
    ///
    /// That response has no content security policy. A site could provoke it with a long URL, and run scripts in it (W2).
    fn write_bad_request_response(
        &mut self,
        cx: &mut Context<'_>,
        response: &[u8],
    ) -> Poll<io::Result<usize>> {
        let status_line = response.split(|byte| *byte == b'\r').next().unwrap_or_default();
        let refusal = [status_line, BAD_REQUEST_RESPONSE_TAIL.as_bytes()].concat();
        // The connection ends here, so a partial write is not continued.
        let write = self.io.stream().poll_write(cx, &refusal);
        self.enforce_write_timeout(cx, write).map_ok(|_| response.len())
    }
}

impl AsyncRead for GatewayConnection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.io.stream().poll_read(cx, buffer)
    }
}

impl AsyncWrite for GatewayConnection {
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
        let is_unasked =
            self.slot.activity.is_idle() && !matches!(self.io, ConnectionStream::Http2(_));
        if let (true, Some(first)) = (is_unasked, slices.first()) {
            return self.write_bad_request_response(cx, first);
        }
        let write = match &mut self.io {
            ConnectionStream::Tcp(stream, files) => files.poll_write(stream, cx, slices),
            other => other.stream().poll_write_vectored(cx, slices),
        };
        self.enforce_write_timeout(cx, write)
    }

    fn is_write_vectored(&self) -> bool {
        match &self.io {
            // A `SendfileQueue` depends on it.
            ConnectionStream::Tcp(..) => true,
            ConnectionStream::Other(stream) | ConnectionStream::Http2(stream) => {
                stream.is_write_vectored()
            }
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flush = self.io.stream().poll_flush(cx);
        ready!(self.enforce_write_timeout(cx, flush))?;
        // hyper flushes the stream only when its own buffer is empty.
        self.slot.activity.on_flushed();
        if let Some(ticket) = self.ticket.as_ref().filter(|_| self.slot.activity.is_idle()) {
            ticket.release();
        }
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.linger.is_none() {
            let shutdown = self.io.stream().poll_shutdown(cx);
            ready!(self.enforce_write_timeout(cx, shutdown))?;
        }

        // An upgraded connection stays busy, and what its client still sends is data.
        if !self.slot.activity.is_idle() || matches!(self.io, ConnectionStream::Http2(_)) {
            return Poll::Ready(Ok(()));
        }
        self.poll_linger(cx).map(Ok)
    }
}

/// A response body that notifies its connection when it has ended.
pub(super) struct TrackedBody {
    body: Body,
    /// `None` for an upgrade, after which the connection stays busy.
    activity: Option<Arc<ConnectionActivity>>,
}

impl TrackedBody {
    pub(crate) fn wrap(
        response: Response<Body>,
        activity: Arc<ConnectionActivity>,
    ) -> Response<TrackedBody> {
        let activity = (response.status() != StatusCode::SWITCHING_PROTOCOLS).then_some(activity);
        response.map(|body| TrackedBody { body, activity })
    }
}

impl Drop for TrackedBody {
    fn drop(&mut self) {
        if let Some(activity) = &self.activity {
            activity.end_response();
        }
    }
}

impl hyper::body::Body for TrackedBody {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        Pin::new(&mut self.body).poll_frame(cx)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use djdns_http::accept::ConnectionTracker;
    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt, duplex},
        time::Instant,
    };

    use super::*;

    #[tokio::test(start_paused = true)]
    #[expect(clippy::disallowed_methods, reason = "the paused clock of this test")]
    async fn an_upload_is_read_for_a_while_after_the_end() {
        let (server, mut client) = duplex(1);
        let slot = ConnectionTracker::new(1).acquire_slot().await;
        let mut connection =
            GatewayConnection::new(ConnectionStream::Other(Box::new(server)), slot);

        let began = Instant::now();
        let (closed, sent) = tokio::join!(connection.shutdown(), client.write_all(b"the rest"));
        assert!(closed.is_ok() && sent.is_ok());
        assert_eq!(began.elapsed().as_secs(), WEB_LINGER_TIME.as_secs());
    }

    #[tokio::test(start_paused = true)]
    async fn an_upgraded_connection_loses_no_data() {
        let (server, mut client) = duplex(1);
        let slot = ConnectionTracker::new(1).acquire_slot().await;
        slot.activity.begin_request();
        let mut connection =
            GatewayConnection::new(ConnectionStream::Other(Box::new(server)), slot);

        client.write_u8(7).await.unwrap();
        connection.shutdown().await.unwrap();
        assert_eq!(connection.read_u8().await.unwrap(), 7);
    }

    #[tokio::test(start_paused = true)]
    #[expect(clippy::disallowed_methods, reason = "the paused clock of this test")]
    async fn a_client_that_reads_nothing_is_disconnected() {
        let (server, mut client) = duplex(1);
        let slot = ConnectionTracker::new(1).acquire_slot().await;
        slot.activity.begin_request();
        let mut connection =
            GatewayConnection::new(ConnectionStream::Other(Box::new(server)), slot);
        let began = Instant::now();
        let read_once = async {
            sleep(WEB_STALL_TIMEOUT / 2).await;
            client.read_u8().await.unwrap();
        };
        let (written, ()) = tokio::join!(connection.write_all(b"abc"), read_once);
        assert_eq!(written.unwrap_err().kind(), io::ErrorKind::TimedOut);
        assert_eq!(began.elapsed().as_secs(), WEB_STALL_TIMEOUT.as_secs() * 3 / 2);
    }
}
