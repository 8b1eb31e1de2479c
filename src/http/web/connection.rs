//! Bounds the gateway's connections: their number, and how long a client may stall a response.
//!
//! At the limit, the oldest connection without a request is closed. If every connection has a request, new clients wait.

use std::{
    collections::BTreeMap,
    io::{self, IoSlice},
    pin::Pin,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU8, Ordering::Relaxed},
    },
    task::{Context, Poll, ready},
};

use bytes::Bytes;
use hyper::{
    Response, StatusCode,
    body::{Frame, SizeHint},
};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
    sync::{Notify, OwnedSemaphorePermit, Semaphore},
    time::{Sleep, sleep, timeout},
};

use super::{
    body::{Body, BodyError},
    send_file::FileQueue,
    visitor::Stream,
};
use crate::{
    limits::{HTTP_RETRY, WEB_STALL_TIME},
    mutex::lock,
};

/// The connection waits for a request.
const IDLE: u8 = 0;
/// A request is being answered, or the connection was upgraded.
const BUSY: u8 = 1;
/// The end of the response is in the write buffer.
const FLUSHING: u8 = 2;

/// What one connection is doing.
#[derive(Default)]
pub(super) struct Activity {
    state: AtomicU8,
    evict: Notify,
}

impl Activity {
    pub fn begin_request(&self) {
        self.state.store(BUSY, Relaxed);
    }

    /// Completes when the connection has to make way for a new client.
    pub async fn evicted(&self) {
        loop {
            self.evict.notified().await;
            // A request may have arrived in the meantime.
            if self.is_idle() {
                return;
            }
        }
    }

    fn is_idle(&self) -> bool {
        self.state.load(Relaxed) == IDLE
    }
}

/// All open connections.
pub(super) struct Connections {
    permits: Arc<Semaphore>,
    /// Oldest first.
    open: Mutex<BTreeMap<u64, Arc<Activity>>>,
}

impl Connections {
    pub fn new(max: usize) -> Arc<Connections> {
        Arc::new(Connections { permits: Arc::new(Semaphore::new(max)), open: Mutex::default() })
    }

    /// Waits until there is capacity for this connection.
    pub async fn admit(self: &Arc<Self>, io: Socket) -> Connection {
        let permit = loop {
            if self.permits.available_permits() == 0
                && let Some(idle) = lock(&self.open).values().find(|open| open.is_idle())
            {
                idle.evict.notify_one();
            }
            // A busy connection may become idle without releasing its permit.
            if let Ok(Ok(permit)) = timeout(HTTP_RETRY, self.permits.clone().acquire_owned()).await
            {
                break permit;
            }
        };
        let activity = Arc::<Activity>::default();
        let mut open = lock(&self.open);
        let number = open.last_key_value().map_or(0, |(last, _)| last + 1);
        open.insert(number, activity.clone());
        Connection { io, activity, stall: None, number, all: self.clone(), _permit: permit }
    }
}

/// The stream of a connection.
pub(super) enum Socket {
    /// Unencrypted, so files are sent directly.
    Tcp(TcpStream, FileQueue),
    Other(Box<dyn Stream>),
}

impl Socket {
    fn stream(&mut self) -> Pin<&mut dyn Stream> {
        let stream: &mut dyn Stream = match self {
            Socket::Tcp(stream, _) => stream,
            Socket::Other(stream) => &mut **stream,
        };
        Pin::new(stream)
    }
}

/// An admitted connection. It keeps its permit after an upgrade, too.
pub(super) struct Connection {
    io: Socket,
    pub activity: Arc<Activity>,
    /// Runs while the client reads nothing.
    stall: Option<Pin<Box<Sleep>>>,
    number: u64,
    all: Arc<Connections>,
    _permit: OwnedSemaphorePermit,
}

impl Drop for Connection {
    fn drop(&mut self) {
        lock(&self.all.open).remove(&self.number);
    }
}

/// What follows the status line of the response to a request that cannot be parsed.
const UNPARSED: &str = "\r\nconnection: close\r\ncontent-type: text/plain\r\ncontent-length: 39\r\n\
    content-security-policy: default-src 'none'; sandbox\r\n\r\n\
    The request is malformed or too large.\n";

impl Connection {
    /// The queue by which this connection sends files directly, if it can.
    pub fn file_queue(&self) -> Option<FileQueue> {
        match &self.io {
            Socket::Tcp(_, files) => Some(files.clone()),
            Socket::Other(_) => None,
        }
    }

    /// Turns a write that has been pending for too long into an error.
    fn watch<T>(
        &mut self,
        cx: &mut Context<'_>,
        write: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if write.is_ready() {
            self.stall = None;
            return write;
        }
        let stall = self.stall.get_or_insert_with(|| Box::pin(sleep(WEB_STALL_TIME)));
        stall.as_mut().poll(cx).map(|()| Err(io::ErrorKind::TimedOut.into()))
    }

    /// Replaces the response that hyper itself sends to a request that it cannot parse.
    ///
    /// That response has no content security policy. A site could provoke it with a long URL, and run scripts in it (W2).
    fn write_refusal(&mut self, cx: &mut Context<'_>, response: &[u8]) -> Poll<io::Result<usize>> {
        let status_line = response.split(|byte| *byte == b'\r').next().unwrap_or_default();
        let refusal = [status_line, UNPARSED.as_bytes()].concat();
        // The connection ends here, so a partial write is not continued.
        let write = self.io.stream().poll_write(cx, &refusal);
        self.watch(cx, write).map_ok(|_| response.len())
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.io.stream().poll_read(cx, buffer)
    }
}

impl AsyncWrite for Connection {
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
        if let (true, Some(first)) = (self.activity.is_idle(), slices.first()) {
            return self.write_refusal(cx, first);
        }
        let write = match &mut self.io {
            Socket::Tcp(stream, files) => files.poll_write(stream, cx, slices),
            other => other.stream().poll_write_vectored(cx, slices),
        };
        self.watch(cx, write)
    }

    fn is_write_vectored(&self) -> bool {
        match &self.io {
            // A `FileQueue` depends on it.
            Socket::Tcp(..) => true,
            Socket::Other(stream) => stream.is_write_vectored(),
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flush = self.io.stream().poll_flush(cx);
        ready!(self.watch(cx, flush))?;
        // hyper flushes the stream only when its own buffer is empty.
        let _ = self.activity.state.compare_exchange(FLUSHING, IDLE, Relaxed, Relaxed);
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let shutdown = self.io.stream().poll_shutdown(cx);
        self.watch(cx, shutdown)
    }
}

/// A response body that tells its connection when it has ended.
pub(super) struct TrackedBody {
    body: Body,
    /// `None` for an upgrade, after which the connection stays busy.
    activity: Option<Arc<Activity>>,
}

impl TrackedBody {
    pub fn wrap(response: Response<Body>, activity: Arc<Activity>) -> Response<TrackedBody> {
        let activity = (response.status() != StatusCode::SWITCHING_PROTOCOLS).then_some(activity);
        response.map(|body| TrackedBody { body, activity })
    }
}

impl Drop for TrackedBody {
    fn drop(&mut self) {
        if let Some(activity) = &self.activity {
            activity.state.store(FLUSHING, Relaxed);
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
    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt, duplex},
        time::Instant,
    };

    use super::*;

    #[tokio::test(start_paused = true)]
    #[expect(clippy::disallowed_methods, reason = "the paused clock of this test")]
    async fn a_client_that_reads_nothing_is_disconnected() {
        let (server, mut client) = duplex(1);
        let mut connection = Connections::new(1).admit(Socket::Other(Box::new(server))).await;
        connection.activity.begin_request();
        let began = Instant::now();
        let read_once = async {
            sleep(WEB_STALL_TIME / 2).await;
            client.read_u8().await.unwrap();
        };
        let (written, ()) = tokio::join!(connection.write_all(b"abc"), read_once);
        assert_eq!(written.unwrap_err().kind(), io::ErrorKind::TimedOut);
        assert_eq!(began.elapsed().as_secs(), WEB_STALL_TIME.as_secs() * 3 / 2);
    }

    #[tokio::test(start_paused = true)]
    async fn only_an_idle_connection_makes_way() {
        let all = Connections::new(2);
        let admit = || all.admit(Socket::Other(Box::new(duplex(1).0)));
        let (busy, idle) = (admit().await, admit().await);
        busy.activity.begin_request();
        let evicted = async move {
            idle.activity.evicted().await;
            drop(idle);
        };
        let (third, ()) = tokio::join!(admit(), evicted);
        third.activity.begin_request();
        assert!(timeout(WEB_STALL_TIME, admit()).await.is_err());
    }
}
