//! QUIC connections between nodes, through routers, relays and WebSockets (N1, N6).
//!
//! It carries bytes, and does not know what a request means, except its own request to relay.
//!
//! A connection carries requests, answers and notices as bytes; a [`ConnectionHandler`] gives them their meaning.
//! Data only travels in answers, and the peer that sent the request sets their maximum length. Notices are short.
//! The caller supplies the clock, so that tests control it; timeouts use tokio.
//!
//! ```text
//! one connection for two nodes
//!   one stream each way        notices, in order, each at most 64 KiB
//!   one stream per request     a request of at most 64 KiB; its answer, or why there is none
//! ```

#![warn(clippy::unwrap_used, unreachable_pub)]

use std::{
    collections::BTreeSet,
    net::{IpAddr, SocketAddr, UdpSocket},
    pin::pin,
    sync::{Arc, Mutex, atomic::AtomicU64},
    time::Duration,
};

use djdns_base::{
    features::FeatureList,
    key::{PublicKey, SecretKey},
    time::{MonotonicClock, Tick},
    util::{extensions::Extensions, sort::CompactSort},
    wire::{ResponseProgress, connection_path::is_relayed},
};
use djdns_beacon::limits::INTRODUCTION_PORT_MIN;
use djdns_os::runtime;
use futures_util::future::BoxFuture;
use quinn::{Endpoint, IdleTimeout, TokioRuntime, TransportConfig, VarInt};
use tokio::{sync::Semaphore, time::timeout};

pub use self::{
    bounds::Bounds,
    fault::{AskError, CloseReason, ConnectError, Misbehaviour, NetworkError},
};
use self::{
    connection_limits::ConnectionLimits, fault::CloseCode, hooks::NetworkFeature,
    shared_socket::SharedSocket, table::ConnectionTable,
};
use crate::limits::{
    NETWORK_ANSWER_BYTES_MAX, NETWORK_FAREWELL, NETWORK_HEARD_EVERY, NETWORK_KEEP_ALIVE,
    NETWORK_LONG_ANSWERS_MAX, NETWORK_STREAM_WINDOW_BYTES, NETWORK_STREAMS_MAX,
    NETWORK_UNACKNOWLEDGED_BYTES, NETWORK_WAITING_BYTES, NETWORK_WAITING_BYTES_ALL,
    NETWORK_WAITING_MAX, NETWORK_WINDOW_BYTES, NETWORK_WORKED_ON_MAX, RELAXED_KEEP_ALIVE_EXTRA,
    RELAY_RECEIVE_BUFFER_BYTES, RELAY_SEND_BUFFER_BYTES,
};

mod bounds;
mod connection;
pub(crate) mod connection_limits;
pub mod fault;
mod handshake;
pub mod hooks;
mod keep_alive;
pub mod limits;
mod news;
mod packet_size;
mod punch;
mod refused;
pub mod relay;
mod reset;
mod search;
mod shared_socket;
mod size_probe;
mod slow_readers;
mod sockets;
pub mod stream;
mod table;
pub mod testing;
#[cfg(test)]
mod tests;
pub mod tls;
mod transfer;
pub mod upnp;
pub mod wire;

/// Takes how much of an answer has arrived.
pub type ProgressCallback<'a> = &'a (dyn Fn(ResponseProgress) + Sync);

/// A connected node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    /// Its node key, proved by the TLS handshake.
    pub key: PublicKey,
    /// Its address when the connection was made. A relayed peer has the IP address of its relay, and the port 0 (N11).
    pub address: SocketAddr,
    /// Whether this node opened the connection.
    pub outbound: bool,
}

impl Peer {
    /// Whether the connection goes through a relay (N11).
    pub fn is_relayed(&self) -> bool {
        is_relayed(self.address)
    }
}

/// Handles connections, notices and requests of peers.
///
/// `joined`, `closed`, `told` and `misbehaved` are called one at a time, in order, and must not block. Between
/// `joined` and `closed` of a peer there is exactly one connection with it.
pub trait ConnectionHandler: Send + Sync + 'static {
    /// Decides whether a node may connect.
    fn admits(&self, key: &PublicKey, from: SocketAddr) -> bool;
    /// Whether a node may use the reserved places, which strangers cannot take (N7). The key of a node that is being
    /// called may be unknown.
    fn prefers(&self, _key: Option<&PublicKey>, _address: SocketAddr) -> bool {
        false
    }
    /// Whether a preferred node is likely to call from this IP address. Its handshakes pass a flood of other handshakes.
    fn expects(&self, _ip: IpAddr) -> bool {
        false
    }
    /// A peer is connected.
    fn joined(&self, peer: &Peer);
    /// The connection with a peer has ended.
    fn closed(&self, key: &PublicKey, why: &CloseReason) {
        self.left(key, &why.to_string());
    }
    /// [`ConnectionHandler::closed`] for handlers that need the reason only as text.
    fn left(&self, _key: &PublicKey, _why: &str) {}
    /// A peer sent a notice: 1 to [`NETWORK_NOTICE_BYTES_MAX`](crate::limits::NETWORK_NOTICE_BYTES_MAX)
    /// bytes.
    fn told(&self, key: &PublicKey, notice: Vec<u8>);
    /// Whether all other traffic may overtake the answer to this request. It must not block.
    fn is_bulk_request(&self, _request: &[u8]) -> bool {
        false
    }
    /// Answers a request of 1 to [`NETWORK_REQUEST_BYTES_MAX`](crate::limits::NETWORK_REQUEST_BYTES_MAX) bytes.
    /// Called on a thread where it may block. None: the request is not understood.
    fn asked(&self, peer: &Peer, request: Vec<u8>) -> Option<Vec<u8>>;
    /// A peer violated the protocol, and its connection is closed.
    fn misbehaved(&self, key: &PublicKey, what: Misbehaviour);
}

/// The settings of a [`Network`].
pub struct Options {
    /// The node key.
    pub key: SecretKey,
    /// Addresses to listen on, and to connect from. `[::]` accepts IPv4 as well.
    pub listen: Vec<SocketAddr>,
    /// Sockets that are bound already, for example by systemd.
    pub sockets: Vec<UdpSocket>,
    /// A monotonic clock, in milliseconds.
    pub ticks: fn() -> u64,
    pub bounds: Bounds,
    pub features: FeatureList,
}

/// Statistics of one connection.
#[derive(Clone, Debug)]
pub struct PeerLook {
    pub key: PublicKey,
    /// Its current address, which may have changed since it connected.
    pub address: SocketAddr,
    pub outbound: bool,
    pub round_trip: Duration,
    /// Received UDP payload.
    pub bytes_in: u64,
    /// Sent UDP payload.
    pub bytes_out: u64,
    /// Sent packets that were lost.
    pub lost_packets: u64,
    /// The age of the connection.
    pub connected: Duration,
    /// The time since the last packet arrived, measured every
    /// [`NETWORK_HEARD_EVERY`].
    pub silent: Duration,
}

impl PeerLook {
    /// Whether the connection goes through a relay (N11).
    pub fn is_relayed(&self) -> bool {
        is_relayed(self.address)
    }
}

/// The connections of a node. A clone shares them.
#[derive(Clone)]
pub struct Network(pub Arc<NetworkState>);

/// A feature's protocol, whose connections share the sockets of peers.
pub struct FeatureProtocol {
    pub config: Arc<quinn::ServerConfig>,
    pub serve: ServeConnectionFn,
}

/// Serves a connection after its handshake has proved the other node's key.
type ServeConnectionFn =
    fn(Arc<NetworkState>, quinn::Connection, PublicKey, SocketAddr) -> BoxFuture<'static, ()>;

/// The state that all connections share.
pub struct NetworkState {
    me: PublicKey,
    handler: Arc<dyn ConnectionHandler>,
    pub bounds: Bounds,
    clock: MonotonicClock,
    client: quinn::ClientConfig,
    sockets: Vec<ListenSocket>,
    found: search::PortSearchSockets,
    places: ConnectionLimits,
    pub table: ConnectionTable,
    relaying: relay::RelayTransport,
    streams: stream::WebSocketTransport,
    features: FeatureList,
    pub feature_state: Extensions,
    /// Requests being handled.
    worked_on: Arc<Semaphore>,
    /// Bytes of answers being sent.
    answers: Arc<Semaphore>,
    /// Answers longer than [`NETWORK_ANSWER_BYTES_USUAL`](crate::limits::NETWORK_ANSWER_BYTES_USUAL) being sent.
    long_answers: Arc<Semaphore>,
    /// When the last slow reader was disconnected, in milliseconds of the clock.
    let_go_at: AtomicU64,
    /// The last address to which only small packets have passed, and when that was found.
    narrow_path: Mutex<Option<(IpAddr, Tick)>>,
}

/// A socket that accepts and opens connections.
struct ListenSocket {
    address: SocketAddr,
    /// Whether it handles both IPv4 and IPv6.
    both: bool,
    endpoint: Endpoint,
    shared: Arc<SharedSocket>,
}

impl Network {
    /// Binds the sockets, and accepts connections in tasks of the current tokio runtime.
    ///
    /// # Errors
    /// If an address cannot be bound. Then none stays bound.
    pub fn open(
        options: Options,
        handler: Arc<dyn ConnectionHandler>,
    ) -> Result<Network, NetworkError> {
        let Options { key, listen, mut sockets, ticks, bounds, features } = options;
        let clock = MonotonicClock(ticks);
        sockets.extend(sockets::bind(&listen)?);
        if sockets.is_empty() {
            return Err(NetworkError::NoAddress);
        }
        let (client, server) = quic(&key, &bounds)?;
        let sockets: Result<Vec<ListenSocket>, std::io::Error> = sockets
            .into_iter()
            .map(|socket| ListenSocket::from_udp_socket(socket, &key, server.clone(), clock))
            .collect();
        let feature_state = Extensions::default();
        for feature in features.parts::<dyn NetworkFeature>() {
            feature.create_state(&key, &feature_state)?;
        }
        let (table, news) = ConnectionTable::new(key.public());
        let shared = Arc::new(NetworkState {
            me: key.public(),
            handler: handler.clone(),
            places: ConnectionLimits::new(&bounds, clock.now()),
            answers: Arc::new(Semaphore::new(bounds.answers_bytes)),
            relaying: relay::RelayTransport::new(&key, &bounds, clock)?,
            streams: stream::WebSocketTransport::new(&key, &bounds)?,
            features,
            feature_state,
            bounds,
            clock,
            client,
            sockets: sockets?,
            found: search::PortSearchSockets::default(),
            table,
            worked_on: Arc::new(Semaphore::new(NETWORK_WORKED_ON_MAX)),
            long_answers: Arc::new(Semaphore::new(NETWORK_LONG_ANSWERS_MAX)),
            let_go_at: AtomicU64::new(0),
            narrow_path: Mutex::default(),
        });
        runtime::spawn(table::dispatch_events(handler, news));
        for listening in &shared.sockets {
            runtime::spawn(handshake::accept_connections(
                shared.clone(),
                listening.endpoint.clone(),
                None,
            ));
        }
        runtime::spawn(shared.clone().accept_relayed());
        runtime::spawn(stream::accept_connections(shared.clone()));
        Ok(Network(shared))
    }

    /// The addresses of the listening sockets.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        self.0.sockets.iter().map(|socket| socket.address).collect()
    }

    /// Connects to a node at the first of its addresses that answers. At most eight are tried. Returns the existing
    /// connection, if there is a direct one. A relayed one is replaced (N11).
    ///
    /// # Errors
    /// [`ConnectError`], also if the node has another key than the `expected` one.
    pub async fn connect(
        &self,
        addresses: &[SocketAddr],
        expected: Option<PublicKey>,
    ) -> Result<Peer, ConnectError> {
        handshake::connect(&self.0, addresses, expected).await
    }

    /// Queues a notice. Notices arrive in order. False: the node is not connected, its queue is full, or the notice is
    /// empty or too long.
    pub fn tell(&self, to: &PublicKey, notice: Vec<u8>) -> bool {
        self.0.table.get(to).is_some_and(|live| live.queue_notice(notice))
    }

    /// Sends a request and waits for its answer. Dropping the future cancels the request at the peer as well.
    ///
    /// It times out when the connection carries nothing for `time_limit`, or less than about a kilobyte a second.
    ///
    /// # Errors
    /// [`AskError`], also for an answer longer than `answer_bytes_max` or
    /// [`NETWORK_ANSWER_BYTES_MAX`].
    pub async fn ask(
        &self,
        to: &PublicKey,
        request: Vec<u8>,
        answer_bytes_max: usize,
        time_limit: Duration,
    ) -> Result<Vec<u8>, AskError> {
        self.request_with_progress(to, request, answer_bytes_max, time_limit, &|_| {}).await
    }

    /// [`Network::ask`] that reports each part of the answer.
    pub async fn request_with_progress(
        &self,
        to: &PublicKey,
        request: Vec<u8>,
        answer_bytes_max: usize,
        time_limit: Duration,
        on_progress: ProgressCallback<'_>,
    ) -> Result<Vec<u8>, AskError> {
        let live = self.0.table.get(to).ok_or(AskError::NotConnected)?;
        let answer_bytes_max = answer_bytes_max.min(NETWORK_ANSWER_BYTES_MAX);

        let asking = pin!(live.send_request(&self.0, &request, answer_bytes_max, on_progress));
        let bytes_max = request.len() + answer_bytes_max;
        let answer =
            transfer::run_with_min_rate(&live.connection, time_limit, bytes_max, asking).await;
        answer.unwrap_or_else(|| {
            self.0.test_packet_size(self.0.peer_address(&live), Some(*to));
            Err(AskError::TimedOut(time_limit))
        })
    }

    /// Closes the connection with a node, and sends it the reason.
    pub fn close(&self, key: &PublicKey, why: &str) {
        if let Some(live) = self.0.table.get(key) {
            live.close(CloseCode::Enough, why);
        }
    }

    /// Sets the peers that get keep-alives only as often as routers need them.
    pub fn set_relaxed_keep_alive_peers(&self, peers: &BTreeSet<PublicKey>) {
        for live in self.0.table.all_connections() {
            live.set_relaxed_keep_alive(peers.contains(&live.peer.key));
        }
    }

    /// The bytes that all sockets have received and sent.
    pub fn traffic_bytes(&self) -> (u64, u64) {
        let each = self.0.sockets.iter().map(|socket| socket.shared.traffic_bytes());
        each.fold(self.0.found.traffic_bytes(), |sum, traffic| {
            (sum.0 + traffic.0, sum.1 + traffic.1)
        })
    }

    /// All peers, ordered by key.
    pub fn peers(&self) -> Vec<PeerLook> {
        let ticks = self.0.clock.now();
        let mut peers: Vec<PeerLook> = self
            .0
            .table
            .all_connections()
            .iter()
            .map(|live| live.snapshot_stats(self.0.peer_address(live), ticks))
            .collect();
        peers.sort_compact_by_key(|peer| peer.key);
        peers
    }

    /// Closes all connections and accepts no more. Waits up to [`NETWORK_FAREWELL`] until the peers are notified.
    pub async fn shutdown(&self) {
        self.0.table.close();
        self.0.close_relayed_connections("the node shuts down").await;
        for live in self.0.table.all_connections() {
            live.close(CloseCode::Farewell, "the node shuts down");
        }
        let mut endpoints = self.0.found.endpoints();
        endpoints.push(self.0.streams.endpoint.clone());
        endpoints.extend(self.0.sockets.iter().map(|listening| listening.endpoint.clone()));
        for endpoint in &endpoints {
            endpoint.close(VarInt::from_u32(CloseCode::Farewell as u32), b"the node shuts down");
        }
        let idle = async {
            for endpoint in &endpoints {
                endpoint.wait_idle().await;
            }
        };
        // Peers that were not notified in time find out by their idle timeout.
        let _ = timeout(NETWORK_FAREWELL, idle).await;
    }
}

impl NetworkState {
    /// The socket from which to connect to an address.
    pub fn endpoint_for(&self, address: SocketAddr) -> Option<Endpoint> {
        let listening = || self.socket_for(address).map(|socket| socket.endpoint.clone());
        self.found.endpoint_for(&address).or_else(listening)
    }

    fn socket_for(&self, address: SocketAddr) -> Option<&ListenSocket> {
        let fit = |socket: &&ListenSocket| {
            sockets::score_socket_for_address(socket.address, socket.both, address)
        };
        let fitting = self.sockets.iter().filter(|socket| fit(socket).is_some());

        // The first socket is the socket whose port other nodes learn. They call back no port of another service, such as 443.
        fitting
            .rev()
            .max_by_key(|socket| (fit(socket), socket.address.port() >= INTRODUCTION_PORT_MIN))
    }
}

impl ListenSocket {
    fn from_udp_socket(
        socket: UdpSocket,
        key: &SecretKey,
        server: quinn::ServerConfig,
        clock: MonotonicClock,
    ) -> Result<ListenSocket, std::io::Error> {
        let address = socket.local_addr()?;
        let both = address.is_ipv6() && !socket2::SockRef::from(&socket).only_v6()?;
        let config = reset::endpoint_config(key, address);
        let runtime = Arc::new(TokioRuntime);
        let shared = Arc::new(SharedSocket::new(socket, clock)?);
        let endpoint =
            Endpoint::new_with_abstract_socket(config, Some(server), shared.clone(), runtime)?;
        Ok(ListenSocket { address, both, endpoint, shared })
    }
}

/// The QUIC configurations for connecting and listening with a node key.
///
/// # Errors
/// If TLS rejects the key, which is a bug of this program.
pub fn quic(
    key: &SecretKey,
    bounds: &Bounds,
) -> Result<(quinn::ClientConfig, quinn::ServerConfig), tls::CryptoError> {
    let crypto = tls::PeerTlsConfigs::new(key)?;
    let transport = Arc::new(build_transport_config(bounds));
    let mut client = quinn::ClientConfig::new(crypto.client);
    client.transport_config(transport.clone());
    let mut server = quinn::ServerConfig::with_crypto(crypto.server);
    server
        .transport_config(transport)
        .max_incoming(NETWORK_WAITING_MAX)
        .incoming_buffer_size(NETWORK_WAITING_BYTES)
        .incoming_buffer_size_total(NETWORK_WAITING_BYTES_ALL);
    Ok((client, server))
}

/// The QUIC limits for a peer. Connections survive a change of address (RFC 9000 section 9).
fn build_transport_config(bounds: &Bounds) -> TransportConfig {
    // Both timers are only a fallback for `keep_alive`.
    let longest = NETWORK_KEEP_ALIVE + RELAXED_KEEP_ALIVE_EXTRA + NETWORK_HEARD_EVERY;
    let idle = VarInt::from_u32(
        bounds.idle.saturating_add(longest).as_millis().min(u128::from(u32::MAX)) as u32,
    );
    let mut transport = TransportConfig::default();
    transport
        .max_concurrent_bidi_streams(VarInt::from_u32(NETWORK_STREAMS_MAX))
        // One for notices, and a second one so that a violation is detected.
        .max_concurrent_uni_streams(VarInt::from_u32(2))
        .stream_receive_window(VarInt::from_u32(NETWORK_STREAM_WINDOW_BYTES))
        .receive_window(VarInt::from_u32(NETWORK_WINDOW_BYTES))
        .send_window(NETWORK_UNACKNOWLEDGED_BYTES)
        // Datagrams carry relayed packets (N11).
        .datagram_receive_buffer_size(Some(RELAY_RECEIVE_BUFFER_BYTES))
        .datagram_send_buffer_size(RELAY_SEND_BUFFER_BYTES)
        .max_idle_timeout(Some(IdleTimeout::from(idle)))
        .keep_alive_interval(Some(longest));
    transport
}

/// Converts an IPv4-mapped IPv6 address, as sockets for both families report it, to IPv4.
fn unmap_ipv4_address(address: SocketAddr) -> SocketAddr {
    match address.ip().to_canonical() {
        ip if ip == address.ip() => address,
        ip => SocketAddr::new(ip, address.port()),
    }
}
