//! Connections whose packets travel in a WebSocket, for networks that block UDP (N17).
//!
//! Such a connection is the same QUIC, whose TLS proves the keys. It runs on an endpoint of its own, whose socket is the
//! [`StreamSocket`]. The addresses of that socket stay in this module. Everywhere else the peer has the IP address of the
//! stream's other end, and the port [`STREAM_PORT`](djdns_base::wire::connection_path::STREAM_PORT).

pub mod dial;
mod socket;

use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use djdns_base::key::{PublicKey, SecretKey};
use djdns_beacon::limits::STREAM_IDLE_TIMEOUT;
use djdns_os::runtime;
use futures_util::{
    SinkExt as _, StreamExt as _,
    stream::{SplitSink, SplitStream},
};
use http::{HeaderValue, Request, Response, StatusCode, header};
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;
use quinn::{Endpoint, TokioRuntime, congestion::CubicConfig};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    sync::mpsc,
    time::{sleep, timeout},
};
use tokio_websockets::{Limits, Message, ServerBuilder, WebSocketStream};

use self::{
    dial::WebSocketDialer,
    socket::{StreamRegistration, StreamSocket},
};
use super::{
    Bounds, Network, NetworkError, NetworkState, Peer, build_transport_config,
    connection::PeerConnection, connection_limits::HandshakeVerdict, handshake, quic, reset, tls,
};
use crate::{fault::CloseCode, limits::*};

trait StreamIo: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> StreamIo for T {}

type WebSocket = WebSocketStream<Box<dyn StreamIo>>;

/// RFC 6455 section 1.3.
const ACCEPT_SUFFIX: &[u8] = b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
/// TCP has a slow start of its own. With a second slow start a download would wait for both (choice: half of the queue).
const INITIAL_WINDOW_BYTES: u64 = 300_000;

pub(super) struct WebSocketTransport {
    pub socket: Arc<StreamSocket>,
    pub endpoint: Endpoint,
    client: quinn::ClientConfig,
}

impl WebSocketTransport {
    pub(crate) fn new(
        key: &SecretKey,
        bounds: &Bounds,
    ) -> Result<WebSocketTransport, NetworkError> {
        let mut congestion = CubicConfig::default();
        congestion.initial_window(INITIAL_WINDOW_BYTES);
        let mut transport = build_transport_config(bounds);
        transport.congestion_controller_factory(Arc::new(congestion));
        let transport = Arc::new(transport);

        let (mut client, mut server) = quic(key, bounds)?;
        client.transport_config(transport.clone());
        server.transport_config(transport).migration(false);

        let socket = Arc::new(StreamSocket::new());
        let config = reset::endpoint_config(key, socket::ENDPOINT_ADDRESS);
        let endpoint = Endpoint::new_with_abstract_socket(
            config,
            Some(server),
            socket.clone(),
            Arc::new(TokioRuntime),
        )?;
        Ok(WebSocketTransport { socket, endpoint, client })
    }
}

impl Network {
    /// Connects to the node at a web address. Returns the existing connection, if its way is no worse.
    pub async fn connect_over_websocket(&self, dial: &WebSocketDialer) -> Result<Peer, String> {
        let shared = &self.0;
        let (websocket, ip) = dial.open().await?;
        let stream = shared.streams.socket.add_outbound(ip);
        let inner = stream.address;
        let address = shared.streams.socket.display_address(inner);
        runtime::spawn(pump_packets(shared.clone(), websocket, stream));

        let call = shared.streams.endpoint.connect_with(
            shared.streams.client.clone(),
            inner,
            tls::SERVER_NAME,
        );
        let call = call.map_err(|error| error.to_string())?;
        let Ok(Ok(connection)) = timeout(shared.bounds.handshake_time, call).await else {
            return Err("no node responds behind the web server".to_owned());
        };
        let key = tls::authenticated_peer_key(&connection).map_err(|error| error.to_string())?;
        if key == shared.me {
            return Err("this is this node's own address".to_owned());
        }

        let place = handshake::acquire_connection_permit(shared, Some(&key), address, true);
        let place = place.ok_or("this node has too many connections")?;
        let peer = Peer { key, address, outbound: true };
        handshake::complete_outbound_connection(shared, connection, peer, place)
            .await
            .map_err(|error| error.to_string())
    }

    /// Responds to a request for a stream. `visitor` is the address for which the limits count.
    pub fn accept_websocket(
        &self,
        request: Request<Incoming>,
        visitor: IpAddr,
    ) -> Response<String> {
        let response = |status, text: &str| {
            let mut response = Response::new(text.to_owned());
            *response.status_mut() = status;
            response
        };
        let Some(accept) = accept_header_for_request(&request) else {
            return response(
                StatusCode::BAD_REQUEST,
                "This is the address of a djdns node. It needs a WebSocket.\n",
            );
        };
        let Some(stream) = self.0.streams.socket.add_inbound(visitor) else {
            return response(StatusCode::SERVICE_UNAVAILABLE, "Too many streams are open.\n");
        };

        let shared = self.0.clone();
        runtime::spawn(async move {
            if let Ok(Ok(upgraded)) =
                timeout(STREAM_OPEN_TIMEOUT, hyper::upgrade::on(request)).await
            {
                let io: Box<dyn StreamIo> = Box::new(TokioIo::new(upgraded));
                pump_packets(
                    shared,
                    ServerBuilder::new().limits(websocket_limits()).serve(io),
                    stream,
                )
                .await;
            }
        });

        let mut response = response(StatusCode::SWITCHING_PROTOCOLS, "");
        let headers = response.headers_mut();
        headers.insert(header::CONNECTION, HeaderValue::from_static("Upgrade"));
        headers.insert(header::UPGRADE, HeaderValue::from_static("websocket"));
        headers.insert(header::SEC_WEBSOCKET_ACCEPT, accept);
        response
    }

    /// The endpoint and address for another connection in the stream of a peer (W4).
    pub fn websocket_endpoint_for(&self, key: &PublicKey) -> Option<(&Endpoint, SocketAddr)> {
        Some((&self.0.streams.endpoint, self.0.table.get(key)?.connection.remote_address()))
    }
}

/// `None` unless a node asks for a WebSocket. Only a browser sends an origin, and no web page may reach a node.
fn accept_header_for_request(request: &Request<Incoming>) -> Option<HeaderValue> {
    let headers = request.headers();
    let is_websocket = headers.get(header::UPGRADE)?.as_bytes().eq_ignore_ascii_case(b"websocket");
    if !is_websocket || headers.contains_key(header::ORIGIN) {
        return None;
    }

    compute_websocket_accept(headers.get(header::SEC_WEBSOCKET_KEY)?.as_bytes())
}

/// The value of `Sec-WebSocket-Accept` for a key.
fn compute_websocket_accept(key: &[u8]) -> Option<HeaderValue> {
    let digest = sha1_smol::Sha1::from([key, ACCEPT_SUFFIX].concat()).digest();
    data_encoding::BASE64.encode(&digest.bytes()).parse().ok()
}

fn websocket_limits() -> Limits {
    Limits::default().max_payload_len(Some(STREAM_PACKET_BYTES_MAX))
}

/// Accepts connections until the network is closed. Handshakes count for the visitor's address (N6).
pub(super) async fn accept_connections(shared: Arc<NetworkState>) {
    while let Some(incoming) = shared.streams.endpoint.accept().await {
        let ip = shared.streams.socket.display_address(incoming.remote_address()).ip();
        if shared.places.check_handshake(ip, true, shared.clock.now()) != HandshakeVerdict::Welcome
        {
            incoming.ignore();
            continue;
        }

        let half_open = shared.places.begin_handshake(Some(ip));
        runtime::spawn(handshake::handle_inbound_connection(
            shared.clone(),
            incoming,
            half_open,
            None,
        ));
    }
}

/// Carries packets in both directions until the stream ends, is idle, or breaks a limit.
async fn pump_packets(
    shared: Arc<NetworkState>,
    websocket: WebSocket,
    mut stream: StreamRegistration,
) {
    let address = stream.address;
    let (sink, source) = websocket.split();
    let unused = async {
        sleep(shared.bounds.handshake_time).await;
        while let Some(live) = find_connection_on_stream(&shared, address) {
            let _ = timeout(STREAM_IDLE_TIMEOUT, live.connection.closed()).await;
            // The last packets tell the peer why the connection has ended.
            sleep(NETWORK_FAREWELL).await;
        }
    };

    tokio::select! {
        _ = read_packets(&shared, source, address) => {}
        _ = write_packets(sink, &mut stream.outgoing) => {}
        () = unused => {}
    }
    tracing::debug!(other_end = %shared.streams.socket.display_address(address).ip(), "a stream has ended");
    if let Some(live) = find_connection_on_stream(&shared, address) {
        live.close(CloseCode::Enough, "its stream has ended");
    }
}

fn find_connection_on_stream(
    shared: &NetworkState,
    address: SocketAddr,
) -> Option<Arc<PeerConnection>> {
    shared
        .table
        .all_connections()
        .into_iter()
        .find(|live| live.connection.remote_address() == address)
}

async fn read_packets(
    shared: &NetworkState,
    mut source: SplitStream<WebSocket>,
    address: SocketAddr,
) -> Option<()> {
    let mut count = 0usize;
    loop {
        let message = timeout(STREAM_IDLE_TIMEOUT, source.next()).await.ok()??.ok()?;
        count = count.saturating_add(1);
        if count == STREAM_EARLY_PACKETS_MAX {
            find_connection_on_stream(shared, address)?;
        }

        if message.is_binary() {
            shared.streams.socket.deliver_packet(address, message.into_payload().into()).await;
        } else if message.is_ping() || message.is_pong() {
            // Each ping queues a response.
            sleep(Duration::from_millis(100)).await;
        } else {
            return None;
        }
    }
}

async fn write_packets(
    mut sink: SplitSink<WebSocket, Message>,
    outgoing: &mut mpsc::Receiver<Bytes>,
) -> Option<()> {
    let mut packets = Vec::new();
    while outgoing.recv_many(&mut packets, 32).await > 0 {
        let batch = async {
            for packet in packets.drain(..) {
                sink.feed(Message::binary(packet)).await?;
            }
            sink.flush().await
        };
        timeout(STREAM_IDLE_TIMEOUT, batch).await.ok()?.ok()?;
    }
    Some(())
}
