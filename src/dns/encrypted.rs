//! Encrypted transports: DNS over TLS (RFC 7858), HTTPS (RFC 8484) and QUIC (RFC 9250).
//!
//! Answers are the same as over UDP and TCP. All connections share one limit, each connection has a limit of
//! open queries, and every wait has a deadline. hickory-server's loops have no such limits, and are not used.

use std::{
    io,
    net::{SocketAddr, TcpListener, UdpSocket},
    sync::Arc,
};

use tokio::{
    io::{AsyncRead, AsyncWrite},
    sync::{OwnedSemaphorePermit, Semaphore},
    time::timeout,
};
use tokio_rustls::{TlsAcceptor, rustls::ServerConfig, server::TlsStream};

use super::{
    Service, Transport,
    bind::{self, ListenError},
    connection_limit::{ConnectionLimit, ConnectionSlot},
    options::Client,
    service::{MessageDispatch, QueryStartOutcome, TransportKind},
    shutdown::ShutdownSignal,
};
use crate::limits::{DNS_TLS_HANDSHAKE, DNS_TLS_HANDSHAKES_MAX};

mod cork;
pub(super) mod doh;
pub(super) mod doq;
mod tls;
mod write_timeout;

pub use doh::PATH as DOH_PATH;
pub use tls::{Tls, TlsError};

/// Addresses of the encrypted listeners, by protocol. With port 0 the system chooses a port.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Places {
    pub dot: Vec<SocketAddr>,
    pub doh: Vec<SocketAddr>,
    pub doq: Vec<SocketAddr>,
}

impl Places {
    /// All addresses.
    pub fn all(&self) -> impl Iterator<Item = SocketAddr> + '_ {
        self.dot.iter().chain(&self.doh).chain(&self.doq).copied()
    }

    pub fn is_empty(&self) -> bool {
        self.all().next().is_none()
    }
}

/// Bound sockets that are not served yet.
#[derive(Debug, Default)]
pub struct EncryptedListeners {
    pub(super) dot: Vec<TcpListener>,
    pub(super) doh: Vec<TcpListener>,
    pub(super) doq: Vec<UdpSocket>,
}

impl EncryptedListeners {
    /// Binds all addresses.
    ///
    /// # Errors
    /// The first [`ListenError`]; no socket stays bound then.
    pub fn bind(places: &Places) -> Result<EncryptedListeners, ListenError> {
        type BindResult<T> = Result<Vec<T>, ListenError>;
        let tcp = |places: &[SocketAddr]| -> BindResult<TcpListener> {
            places.iter().map(|address| bind::bind_tcp(*address)).collect()
        };
        let udp = |address: &SocketAddr| Ok(bind::bind_one_udp(*address, false)?.0);
        Ok(EncryptedListeners {
            dot: tcp(&places.dot)?,
            doh: tcp(&places.doh)?,
            doq: places.doq.iter().map(udp).collect::<BindResult<_>>()?,
        })
    }

    /// The addresses, with the ports that the system chose.
    pub fn places(&self) -> Places {
        let tcp = |sockets: &[TcpListener]| {
            sockets.iter().filter_map(|socket| socket.local_addr().ok()).collect()
        };
        let doq = self.doq.iter().filter_map(|socket| socket.local_addr().ok());
        Places { dot: tcp(&self.dot), doh: tcp(&self.doh), doq: doq.collect() }
    }
}

/// A client's connection, with everything needed to serve it.
pub(super) struct ClientSession {
    pub(super) service: Service,
    pub(super) client: Client,
    pub(super) slot: ConnectionSlot,
    /// Permits for queries that are forwarded.
    pub(super) waiting: Arc<Semaphore>,
    pub(super) shutdown: ShutdownSignal,
}

/// Does TLS handshakes, a limited number at a time. Cheap to clone.
#[derive(Clone)]
pub(super) struct Handshaker {
    pub(super) tls: Tls,
    handshakes: ConnectionLimit,
}

impl Handshaker {
    pub(super) fn new(tls: Tls) -> Handshaker {
        Handshaker { tls, handshakes: ConnectionLimit::new(DNS_TLS_HANDSHAKES_MAX) }
    }

    /// Does the TLS handshake. `None` when it fails, takes too long, or the connection is evicted.
    pub(super) async fn accept_tls<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        stream: S,
        config: Arc<ServerConfig>,
        session: &ClientSession,
    ) -> Option<TlsStream<S>> {
        let handshake = timeout(DNS_TLS_HANDSHAKE, TlsAcceptor::from(config).accept(stream));
        match self.await_unless_evicted(handshake, session).await? {
            Ok(Ok(stream)) => Some(stream),
            Ok(Err(error)) => {
                tracing::debug!(%error, from = %session.client.address, "TLS handshake failed");
                None
            }
            Err(_) => None,
        }
    }

    /// Waits for a handshake, unless the connection is evicted or the server shuts down.
    pub(super) async fn await_unless_evicted<T>(
        &self,
        handshake: impl Future<Output = T>,
        session: &ClientSession,
    ) -> Option<T> {
        let slot = self.handshakes.acquire_slot();
        let mut shutdown = session.shutdown.clone();
        tokio::select! {
            met = handshake => Some(met),
            () = slot.wait_for_eviction() => None,
            () = session.slot.wait_for_eviction() => None,
            () = shutdown.wait_for_start() => None,
        }
    }
}

/// State that all streams of a connection share. Each stream has one query. Cheap to clone.
#[derive(Clone)]
struct StreamContext {
    service: Service,
    client: Client,
    waiting: Arc<Semaphore>,
    shutdown: ShutdownSignal,
    /// Permits for writing an answer.
    turns: Arc<Semaphore>,
}

/// An answer, with the permit to send it.
struct AnswerWithPermit {
    bytes: Vec<u8>,
    turn: OwnedSemaphorePermit,
}

impl StreamContext {
    /// Allows `turns` answers that wait to be sent.
    fn for_session(session: &ClientSession, turns: usize) -> StreamContext {
        StreamContext {
            service: session.service.clone(),
            client: session.client,
            waiting: session.waiting.clone(),
            shutdown: session.shutdown.clone(),
            turns: Arc::new(Semaphore::new(turns)),
        }
    }

    /// Answers a message. Waits while too many answers of this client are unsent.
    ///
    /// # Errors
    /// Why the message gets no response.
    async fn answer_message(&self, message: &[u8]) -> Result<AnswerWithPermit, &'static str> {
        let turn = self.acquire_send_permit().await?;
        if let Some(bytes) = self.service.answer_by_fast_path(message, self.client) {
            return Ok(AnswerWithPermit { bytes, turn });
        }
        let waiting =
            match self.service.dispatch_message(message, self.client, TransportKind::Request) {
                MessageDispatch::Silence(reason) => return Err(reason),
                MessageDispatch::Transfer(_) => return Err("zone transfers need TCP"),
                MessageDispatch::Now(bytes, _) => return Ok(AnswerWithPermit { bytes, turn }),
                MessageDispatch::WouldBlock(waiting) => waiting,
            };
        match waiting.start(self.waiting.clone().try_acquire_owned().ok(), &self.shutdown) {
            QueryStartOutcome::Now(finished) => {
                Ok(AnswerWithPermit { bytes: finished.into_response().0, turn })
            }
            QueryStartOutcome::Later(answering) => {
                drop(turn);
                let (bytes, _) = answering.await.into_response();
                Ok(AnswerWithPermit { bytes, turn: self.acquire_send_permit().await? })
            }
        }
    }

    async fn acquire_send_permit(&self) -> Result<OwnedSemaphorePermit, &'static str> {
        // The semaphore is never closed.
        self.turns.clone().acquire_owned().await.map_err(|_| "the connection is closing")
    }
}

/// The protocol on a TCP socket.
pub(super) enum TcpProtocol {
    Dns,
    Tls(Handshaker),
    Https(Handshaker),
}

impl TcpProtocol {
    pub(super) fn transport(&self) -> Transport {
        match self {
            TcpProtocol::Dns => Transport::Stream,
            TcpProtocol::Tls(_) => Transport::Tls,
            TcpProtocol::Https(_) => Transport::Https,
        }
    }
}

/// Hands the socket to the tokio runtime.
pub(super) fn into_tokio_listener(socket: TcpListener) -> io::Result<tokio::net::TcpListener> {
    socket.set_nonblocking(true)?;
    tokio::net::TcpListener::from_std(socket)
}
