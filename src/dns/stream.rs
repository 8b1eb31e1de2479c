//! DNS over TCP and TLS (RFC 1035 section 4.2.2, RFC 7766, RFC 7858), with pipelined queries.
//!
//! A client may send many queries at a time, and gets each answer as soon as it is ready. Answers from pages
//! do not wait for forwarded queries. Each connection is one task, and each forwarded query another. Their
//! numbers are limited, and every wait has a deadline: a client that is idle, or slow to write or to read, is
//! disconnected.

use std::{io, net::SocketAddr, ops::ControlFlow, pin::Pin, sync::Arc, time::Duration};

use bytes::{Buf, BytesMut};
use tokio::{
    io::{self as tokio_io, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::Semaphore,
    task::{JoinSet, yield_now},
    time::{Sleep, sleep, timeout},
};

use super::{
    Service,
    connection_limit::ConnectionLimit,
    encrypted::{Handshaker, Session, TcpProtocol, doh},
    options::Client,
    service::{Begun, Finished, Started, Via},
    shutdown::Shutdown,
    transfer::Transfer,
};
use crate::limits::{
    DNS_FAREWELL, DNS_FAREWELL_SENDING, DNS_TCP_ACCEPT_PAUSE, DNS_TCP_IDLE, DNS_TCP_IN_FLIGHT_MAX,
    DNS_TCP_MESSAGE, DNS_TCP_UNREAD_BYTES,
};

/// Octets per read: a few dozen queries in one system call (choice).
const READ_BYTES: usize = 4096;
/// Octets of the length before each message.
const LENGTH: usize = 2;

/// A listening TCP socket.
pub(super) struct StreamListener {
    pub(super) listener: TcpListener,
    pub(super) protocol: TcpProtocol,
    pub(super) service: Service,
    pub(super) connection_limit: ConnectionLimit,
    /// Permits for queries that are forwarded.
    pub(super) waiting: Arc<Semaphore>,
}

impl StreamListener {
    /// Accepts connections until the server shuts down, then finishes open queries.
    pub(super) async fn answer(self, mut shutdown: Shutdown) {
        let mut connections = JoinSet::new();
        let mut refusals = 0;
        loop {
            let accepted = tokio::select! {
                accepted = self.listener.accept() => accepted,
                Some(_) = connections.join_next() => continue,
                () = shutdown.begun() => break,
            };
            match accepted {
                Ok((stream, from)) => {
                    self.spawn_connection(&mut connections, stream, from, &shutdown);
                }
                Err(error) if is_client_error(&error) => {}
                Err(error) => {
                    refusals += 1;
                    self.on_accept_error(&error, refusals).await;
                }
            }
        }

        drop(self.listener);
        let ended = async { while connections.join_next().await.is_some() {} };
        let _ = timeout(DNS_FAREWELL + DNS_FAREWELL_SENDING, ended).await;
        // Connections that have not finished are aborted.
        connections.shutdown().await;
    }

    fn spawn_connection(
        &self,
        connections: &mut JoinSet<()>,
        stream: TcpStream,
        from: SocketAddr,
        shutdown: &Shutdown,
    ) {
        // Each answer is written whole, so Nagle's algorithm would only delay it.
        let _ = stream.set_nodelay(true);
        let session = Session {
            service: self.service.clone(),
            client: Client { address: from.ip(), transport: self.protocol.transport() },
            slot: self.connection_limit.enter(),
            waiting: self.waiting.clone(),
            shutdown: shutdown.clone(),
        };

        match &self.protocol {
            TcpProtocol::Dns => connections.spawn(serve(session, stream)),
            TcpProtocol::Tls(handshaker) => {
                connections.spawn(serve_by_tls(session, stream, handshaker.clone()))
            }
            TcpProtocol::Https(handshaker) => {
                connections.spawn(doh::serve(session, stream, handshaker.clone()))
            }
        };
    }

    /// Handles a failed accept, for example without free file descriptors. One connection is evicted, and the
    /// next attempt waits, since the listener stays ready and would be polled in a busy loop. The log has the
    /// 1st, 2nd, 4th, 8th … failure.
    async fn on_accept_error(&self, error: &io::Error, refusals: u64) {
        if refusals.is_power_of_two() {
            tracing::warn!(%error, refusals, "could not accept a TCP connection");
        }
        self.connection_limit.dismiss();
        sleep(DNS_TCP_ACCEPT_PAUSE).await;
    }
}

/// Whether an accept failed because the client had closed the connection already.
fn is_client_error(error: &io::Error) -> bool {
    use io::ErrorKind::{ConnectionAborted, ConnectionReset, Interrupted};
    matches!(error.kind(), ConnectionAborted | ConnectionReset | Interrupted)
}

/// Serves a TCP connection.
async fn serve(session: Session, mut stream: TcpStream) {
    let (read, write) = stream.split();
    Connection::new(session, false).serve(read, write).await;
}

/// Does the TLS handshake, and serves the connection.
async fn serve_by_tls(session: Session, stream: TcpStream, handshaker: Handshaker) {
    if let Some(stream) = handshaker.accept_tls(stream, handshaker.tls.dot(), &session).await {
        let (read, write) = tokio_io::split(stream);
        Connection::new(session, true).serve(read, write).await;
    }
}

struct Connection {
    session: Session,
    /// The writer buffers, and sends only after a flush.
    is_buffered: bool,
    /// The writer has data that is not flushed.
    needs_flush: bool,
    /// Received octets that are not processed yet.
    received: BytesMut,
    /// Answers that are not written yet.
    unread: BytesMut,
    /// Octets of `unread` that the client must take before its deadline; 0: there is no deadline.
    due: usize,
    in_flight: JoinSet<Finished>,
    /// The zone transfer that is being sent. No query is read until it ends.
    transfer: Option<Box<Transfer>>,
    /// No more queries are read: the client closed its side, or the server is closing.
    is_closing: bool,
    state: State,
}

/// State of a connection that its deadlines and its eviction depend on.
#[derive(Clone, Copy, PartialEq, Eq)]
struct State {
    expecting: Expecting,
    /// The client is waiting for an answer.
    owed: bool,
}

/// The server's expectation of the client.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Expecting {
    /// The client is waiting for an answer, or no more queries are read.
    Nothing,
    /// The rest of a message.
    Message,
    /// The next query.
    Query,
}

impl Expecting {
    fn timeout(self) -> Duration {
        match self {
            Expecting::Message => DNS_TCP_MESSAGE,
            Expecting::Nothing | Expecting::Query => DNS_TCP_IDLE,
        }
    }
}

/// An event on a connection.
enum Event {
    Written(io::Result<usize>),
    /// All buffered data is flushed.
    Flushed(io::Result<()>),
    Resolved(Option<Finished>),
    Received(io::Result<usize>),
    Stopping,
    /// A deadline has passed, or the connection is evicted.
    Close,
}

impl Connection {
    fn new(session: Session, is_buffered: bool) -> Connection {
        Connection {
            session,
            is_buffered,
            needs_flush: false,
            received: BytesMut::new(),
            unread: BytesMut::new(),
            due: 0,
            in_flight: JoinSet::new(),
            transfer: None,
            is_closing: false,
            state: State { expecting: Expecting::Query, owed: false },
        }
    }

    /// Serves the connection until the client closes it, a deadline passes, or it is evicted.
    async fn serve(mut self, mut read: impl AsyncRead + Unpin, mut write: impl AsyncWrite + Unpin) {
        let read_timer = sleep(DNS_TCP_IDLE);
        let write_timer = sleep(DNS_TCP_MESSAGE);
        let mut shutdown = self.session.shutdown.clone();
        let stop = shutdown.begun();
        tokio::pin!(read_timer, write_timer, stop);

        loop {
            let has_received = self.answer_received();
            let is_sending = self.continue_transfer();
            self.set_deadlines(has_received, read_timer.as_mut(), write_timer.as_mut());
            if self.is_closing && !self.state.owed {
                break;
            }

            if has_received || is_sending {
                // Lets other tasks run between the queries of a busy client.
                yield_now().await;
            }
            if is_sending && self.transfer.is_none() {
                // Queries behind the transfer may be in the buffer already, and cause no new event.
                continue;
            }

            let open = !self.is_closing && self.may_write();
            let may_finish = self.may_write() && self.transfer.is_none();
            let has_unsent = self.has_unsent();
            let event = tokio::select! {
                event = write_or_flush(&mut write, &self.unread), if has_unsent => event,
                Some(resolved) = self.in_flight.join_next(), if may_finish => {
                    Event::Resolved(resolved.ok())
                }
                received = receive(&mut read, &mut self.received), if open => {
                    Event::Received(received)
                }
                () = &mut read_timer, if self.state.expecting != Expecting::Nothing => Event::Close,
                () = &mut write_timer, if self.due > 0 => Event::Close,
                () = self.session.slot.dismissed() => Event::Close,
                () = &mut stop, if !self.is_closing => Event::Stopping,
            };
            if self.handle(event).is_break() {
                return;
            }
        }

        // Sends the TLS close_notify, which may block.
        let _ = timeout(DNS_TCP_MESSAGE, write.shutdown()).await;
    }

    /// Restarts the deadlines when a message has arrived, when the expectation has changed, and when the
    /// client has taken all octets that were due.
    fn set_deadlines(
        &mut self,
        has_received: bool,
        mut read_timer: Pin<&mut Sleep>,
        mut write_timer: Pin<&mut Sleep>,
    ) {
        let has_unsent = self.has_unsent();
        let owed = has_unsent || !self.in_flight.is_empty();
        let open = !self.is_closing && self.may_write();
        let expecting = match (open, self.received.is_empty(), owed) {
            (true, false, _) => Expecting::Message,
            (true, true, false) => Expecting::Query,
            _ => Expecting::Nothing,
        };
        let state = State { expecting, owed };

        if has_received || state.expecting != self.state.expecting {
            read_timer.set(sleep(expecting.timeout()));
        }
        if has_received || state != self.state {
            self.session.slot.active(owed);
        }

        if expecting == Expecting::Query {
            // Frees the buffers, since most connections are idle most of the time.
            self.received = BytesMut::new();
            self.unread = BytesMut::new();
        }
        if self.due == 0 && has_unsent {
            self.due = self.unread.len().max(1);
            write_timer.set(sleep(DNS_TCP_MESSAGE));
        }
        self.state = state;
    }

    /// Handles an event. Breaks when the connection must be closed.
    fn handle(&mut self, event: Event) -> ControlFlow<()> {
        match event {
            Event::Written(Ok(len @ 1..)) => {
                self.unread.advance(len);
                self.due = self.due.saturating_sub(len);
                self.needs_flush = self.is_buffered;
            }
            Event::Flushed(Ok(())) => {
                self.needs_flush = false;
                self.due = 0;
            }
            Event::Resolved(Some(finished)) => self.send(finished),
            Event::Received(Ok(0)) | Event::Stopping => self.is_closing = true,
            Event::Received(Ok(_)) | Event::Resolved(None) => {}
            Event::Written(_) | Event::Flushed(Err(_)) | Event::Received(Err(_)) | Event::Close => {
                return ControlFlow::Break(());
            }
        }
        ControlFlow::Continue(())
    }

    /// Answers complete messages while there is space for answers. True if there was one.
    fn answer_received(&mut self) -> bool {
        let mut has_received = false;
        while self.may_write()
            && self.transfer.is_none()
            && let Some(message) = next_message(&mut self.received)
        {
            has_received = true;
            self.answer(&message);
        }
        has_received
    }

    /// Writes more messages of the current zone transfer while there is space. True if there was one.
    fn continue_transfer(&mut self) -> bool {
        let Some(mut transfer) = self.transfer.take() else { return false };
        while self.may_write() {
            let Some(message) = self.session.service.next_of(&mut transfer) else { return true };
            push(&mut self.unread, &message);
        }
        self.transfer = Some(transfer);
        true
    }

    /// Answers a query at once, or as a task. If too many are waiting, the answer is SERVFAIL. Queries behind it are read
    /// in either case.
    fn answer(&mut self, message: &[u8]) {
        let Session { service, client, waiting, shutdown, .. } = &self.session;
        if let Some(answer) = service.answer_fast(message, *client) {
            return push(&mut self.unread, &answer);
        }

        match service.begin(message, *client, Via::Stream) {
            Begun::Silence(_) => {}
            Begun::Now(answer, _) => push(&mut self.unread, &answer),
            Begun::Transfer(transfer) => self.transfer = Some(transfer),
            Begun::WouldBlock(blocked) => {
                let may_wait = self.in_flight.len() < DNS_TCP_IN_FLIGHT_MAX;
                let permit = if may_wait { waiting.clone().try_acquire_owned().ok() } else { None };
                match blocked.start(permit, shutdown) {
                    Started::Now(finished) => self.send(finished),
                    Started::Later(answering) => drop(self.in_flight.spawn(answering)),
                }
            }
        }
    }

    fn send(&mut self, finished: Finished) {
        match finished {
            Finished::Response(answer, _) => push(&mut self.unread, &answer),
            Finished::Transfer(transfer) => self.transfer = Some(transfer),
        }
    }

    /// Whether there is data that the client has not taken.
    fn has_unsent(&self) -> bool {
        !self.unread.is_empty() || self.needs_flush
    }

    /// Whether there is space for one more answer.
    fn may_write(&self) -> bool {
        self.unread.len() < DNS_TCP_UNREAD_BYTES
    }
}

/// Removes one complete message from the received octets.
fn next_message(received: &mut BytesMut) -> Option<BytesMut> {
    let length = usize::from(u16::from_be_bytes(*received.first_chunk::<LENGTH>()?));
    if received.len() < LENGTH + length {
        return None;
    }
    received.advance(LENGTH);
    Some(received.split_to(length))
}

/// Appends an answer with its length. An answer never exceeds 65535 octets.
fn push(unread: &mut BytesMut, answer: &[u8]) {
    if let Ok(length @ 1..) = u16::try_from(answer.len()) {
        unread.extend_from_slice(&length.to_be_bytes());
        unread.extend_from_slice(answer);
    }
}

/// Writes data, or flushes when all is written.
async fn write_or_flush(write: &mut (impl AsyncWrite + Unpin), unread: &[u8]) -> Event {
    match unread {
        [] => Event::Flushed(write.flush().await),
        unread => Event::Written(write.write(unread).await),
    }
}

async fn receive(
    read: &mut (impl AsyncRead + Unpin),
    received: &mut BytesMut,
) -> io::Result<usize> {
    received.reserve(READ_BYTES);
    read.read_buf(received).await
}
