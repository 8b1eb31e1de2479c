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
    encrypted::{ClientSession, Handshaker, TcpProtocol, doh},
    options::Client,
    service::{CompletedResponse, MessageDispatch, QueryStartOutcome, TransportKind},
    shutdown::ShutdownSignal,
    transfer::Transfer,
};
use crate::limits::{
    DNS_FAREWELL, DNS_FAREWELL_SENDING, DNS_TCP_ACCEPT_PAUSE, DNS_TCP_IDLE, DNS_TCP_IN_FLIGHT_MAX,
    DNS_TCP_MESSAGE, DNS_TCP_UNREAD_BYTES,
};

/// Octets per read: a few dozen queries in one system call (choice).
const READ_BYTES: usize = 4096;
/// Octets of the length before each message.
const LENGTH_PREFIX_BYTES: usize = 2;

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
    pub(super) async fn accept_connections(self, mut shutdown: ShutdownSignal) {
        let mut connections = JoinSet::new();
        let mut refusals = 0;
        loop {
            let accepted = tokio::select! {
                accepted = self.listener.accept() => accepted,
                Some(_) = connections.join_next() => continue,
                () = shutdown.wait_for_start() => break,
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
        shutdown: &ShutdownSignal,
    ) {
        // Each answer is written whole, so Nagle's algorithm would only delay it.
        let _ = stream.set_nodelay(true);
        let session = ClientSession {
            service: self.service.clone(),
            client: Client { address: from.ip(), transport: self.protocol.transport() },
            slot: self.connection_limit.acquire_slot(),
            waiting: self.waiting.clone(),
            shutdown: shutdown.clone(),
        };

        match &self.protocol {
            TcpProtocol::Dns => connections.spawn(serve_tcp(session, stream)),
            TcpProtocol::Tls(handshaker) => {
                connections.spawn(serve_tls(session, stream, handshaker.clone()))
            }
            TcpProtocol::Https(handshaker) => {
                connections.spawn(doh::serve_connection(session, stream, handshaker.clone()))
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
        self.connection_limit.evict_one();
        sleep(DNS_TCP_ACCEPT_PAUSE).await;
    }
}

/// Whether an accept failed because the client had closed the connection already.
fn is_client_error(error: &io::Error) -> bool {
    use io::ErrorKind::{ConnectionAborted, ConnectionReset, Interrupted};
    matches!(error.kind(), ConnectionAborted | ConnectionReset | Interrupted)
}

/// Serves a TCP connection.
async fn serve_tcp(session: ClientSession, mut stream: TcpStream) {
    let (read, write) = stream.split();
    StreamConnection::new(session, false).serve(read, write).await;
}

/// Does the TLS handshake, and serves the connection.
async fn serve_tls(session: ClientSession, stream: TcpStream, handshaker: Handshaker) {
    if let Some(stream) = handshaker.accept_tls(stream, handshaker.tls.dot_config(), &session).await
    {
        let (read, write) = tokio_io::split(stream);
        StreamConnection::new(session, true).serve(read, write).await;
    }
}

struct StreamConnection {
    session: ClientSession,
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
    in_flight: JoinSet<CompletedResponse>,
    /// The zone transfer that is being sent. No query is read until it ends.
    transfer: Option<Box<Transfer>>,
    /// No more queries are read: the client closed its side, or the server is closing.
    is_closing: bool,
    state: DeadlineState,
}

/// State of a connection that its deadlines and its eviction depend on.
#[derive(Clone, Copy, PartialEq, Eq)]
struct DeadlineState {
    expecting: ExpectedInput,
    /// The client is waiting for an answer.
    owed: bool,
}

/// The server's expectation of the client.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ExpectedInput {
    /// The client is waiting for an answer, or no more queries are read.
    Nothing,
    /// The rest of a message.
    Message,
    /// The next query.
    Query,
}

impl ExpectedInput {
    fn timeout(self) -> Duration {
        match self {
            ExpectedInput::Message => DNS_TCP_MESSAGE,
            ExpectedInput::Nothing | ExpectedInput::Query => DNS_TCP_IDLE,
        }
    }
}

/// An event on a connection.
enum StreamEvent {
    Written(io::Result<usize>),
    /// All buffered data is flushed.
    Flushed(io::Result<()>),
    Resolved(Option<CompletedResponse>),
    Received(io::Result<usize>),
    Stopping,
    /// A deadline has passed, or the connection is evicted.
    Close,
}

impl StreamConnection {
    fn new(session: ClientSession, is_buffered: bool) -> StreamConnection {
        StreamConnection {
            session,
            is_buffered,
            needs_flush: false,
            received: BytesMut::new(),
            unread: BytesMut::new(),
            due: 0,
            in_flight: JoinSet::new(),
            transfer: None,
            is_closing: false,
            state: DeadlineState { expecting: ExpectedInput::Query, owed: false },
        }
    }

    /// Serves the connection until the client closes it, a deadline passes, or it is evicted.
    async fn serve(mut self, mut read: impl AsyncRead + Unpin, mut write: impl AsyncWrite + Unpin) {
        let read_timer = sleep(DNS_TCP_IDLE);
        let write_timer = sleep(DNS_TCP_MESSAGE);
        let mut shutdown = self.session.shutdown.clone();
        let stop = shutdown.wait_for_start();
        tokio::pin!(read_timer, write_timer, stop);

        loop {
            let has_received = self.answer_buffered_messages();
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

            let open = !self.is_closing && self.has_room_for_answer();
            let may_finish = self.has_room_for_answer() && self.transfer.is_none();
            let has_unsent = self.has_unsent();
            let event = tokio::select! {
                event = write_or_flush(&mut write, &self.unread), if has_unsent => event,
                Some(resolved) = self.in_flight.join_next(), if may_finish => {
                    StreamEvent::Resolved(resolved.ok())
                }
                received = receive(&mut read, &mut self.received), if open => {
                    StreamEvent::Received(received)
                }
                () = &mut read_timer, if self.state.expecting != ExpectedInput::Nothing => StreamEvent::Close,
                () = &mut write_timer, if self.due > 0 => StreamEvent::Close,
                () = self.session.slot.wait_for_eviction() => StreamEvent::Close,
                () = &mut stop, if !self.is_closing => StreamEvent::Stopping,
            };
            if self.handle_event(event).is_break() {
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
        let open = !self.is_closing && self.has_room_for_answer();
        let expecting = match (open, self.received.is_empty(), owed) {
            (true, false, _) => ExpectedInput::Message,
            (true, true, false) => ExpectedInput::Query,
            _ => ExpectedInput::Nothing,
        };
        let state = DeadlineState { expecting, owed };

        if has_received || state.expecting != self.state.expecting {
            read_timer.set(sleep(expecting.timeout()));
        }
        if has_received || state != self.state {
            self.session.slot.record_activity(owed);
        }

        if expecting == ExpectedInput::Query {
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
    fn handle_event(&mut self, event: StreamEvent) -> ControlFlow<()> {
        match event {
            StreamEvent::Written(Ok(len @ 1..)) => {
                self.unread.advance(len);
                self.due = self.due.saturating_sub(len);
                self.needs_flush = self.is_buffered;
            }
            StreamEvent::Flushed(Ok(())) => {
                self.needs_flush = false;
                self.due = 0;
            }
            StreamEvent::Resolved(Some(finished)) => self.queue_response(finished),
            StreamEvent::Received(Ok(0)) | StreamEvent::Stopping => self.is_closing = true,
            StreamEvent::Received(Ok(_)) | StreamEvent::Resolved(None) => {}
            StreamEvent::Written(_)
            | StreamEvent::Flushed(Err(_))
            | StreamEvent::Received(Err(_))
            | StreamEvent::Close => {
                return ControlFlow::Break(());
            }
        }
        ControlFlow::Continue(())
    }

    /// Answers complete messages while there is space for answers. True if there was one.
    fn answer_buffered_messages(&mut self) -> bool {
        let mut has_received = false;
        while self.has_room_for_answer()
            && self.transfer.is_none()
            && let Some(message) = take_next_message(&mut self.received)
        {
            has_received = true;
            self.answer_message(&message);
        }
        has_received
    }

    /// Writes more messages of the current zone transfer while there is space. True if there was one.
    fn continue_transfer(&mut self) -> bool {
        let Some(mut transfer) = self.transfer.take() else { return false };
        while self.has_room_for_answer() {
            let Some(message) = self.session.service.next_of(&mut transfer) else { return true };
            push_with_length_prefix(&mut self.unread, &message);
        }
        self.transfer = Some(transfer);
        true
    }

    /// Answers a query at once, or as a task. If too many are waiting, the answer is SERVFAIL. Queries behind it are read
    /// in either case.
    fn answer_message(&mut self, message: &[u8]) {
        let ClientSession { service, client, waiting, shutdown, .. } = &self.session;
        if let Some(answer) = service.answer_by_fast_path(message, *client) {
            return push_with_length_prefix(&mut self.unread, &answer);
        }

        match service.dispatch_message(message, *client, TransportKind::Stream) {
            MessageDispatch::Silence(_) => {}
            MessageDispatch::Now(answer, _) => push_with_length_prefix(&mut self.unread, &answer),
            MessageDispatch::Transfer(transfer) => self.transfer = Some(transfer),
            MessageDispatch::WouldBlock(blocked) => {
                let may_wait = self.in_flight.len() < DNS_TCP_IN_FLIGHT_MAX;
                let permit = if may_wait { waiting.clone().try_acquire_owned().ok() } else { None };
                match blocked.start(permit, shutdown) {
                    QueryStartOutcome::Now(finished) => self.queue_response(finished),
                    QueryStartOutcome::Later(answering) => drop(self.in_flight.spawn(answering)),
                }
            }
        }
    }

    fn queue_response(&mut self, finished: CompletedResponse) {
        match finished {
            CompletedResponse::Response(answer, _) => {
                push_with_length_prefix(&mut self.unread, &answer);
            }
            CompletedResponse::Transfer(transfer) => self.transfer = Some(transfer),
        }
    }

    /// Whether there is data that the client has not taken.
    fn has_unsent(&self) -> bool {
        !self.unread.is_empty() || self.needs_flush
    }

    /// Whether there is space for one more answer.
    fn has_room_for_answer(&self) -> bool {
        self.unread.len() < DNS_TCP_UNREAD_BYTES
    }
}

/// Removes one complete message from the received octets.
fn take_next_message(received: &mut BytesMut) -> Option<BytesMut> {
    let length = usize::from(u16::from_be_bytes(*received.first_chunk::<LENGTH_PREFIX_BYTES>()?));
    if received.len() < LENGTH_PREFIX_BYTES + length {
        return None;
    }
    received.advance(LENGTH_PREFIX_BYTES);
    Some(received.split_to(length))
}

/// Appends an answer with its length. An answer never exceeds 65535 octets.
fn push_with_length_prefix(unread: &mut BytesMut, answer: &[u8]) {
    if let Ok(length @ 1..) = u16::try_from(answer.len()) {
        unread.extend_from_slice(&length.to_be_bytes());
        unread.extend_from_slice(answer);
    }
}

/// Writes data, or flushes when all is written.
async fn write_or_flush(write: &mut (impl AsyncWrite + Unpin), unread: &[u8]) -> StreamEvent {
    match unread {
        [] => StreamEvent::Flushed(write.flush().await),
        unread => StreamEvent::Written(write.write(unread).await),
    }
}

async fn receive(
    read: &mut (impl AsyncRead + Unpin),
    received: &mut BytesMut,
) -> io::Result<usize> {
    received.reserve(READ_BYTES);
    read.read_buf(received).await
}
