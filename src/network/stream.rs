//! Connections whose packets travel in a WebSocket, for networks that block UDP (N17).
//!
//! Such a connection is the same QUIC, whose TLS proves the keys. It runs on an endpoint of its own, whose socket is the
//! [`StreamSocket`]. The addresses of that socket stay in this module. Everywhere else the peer has the IP address of the
//! stream's other end, and the port [`STREAM_PORT`](crate::sync::introduction::STREAM_PORT).

pub(crate) mod dial;
mod socket;

use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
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
    dial::Dial,
    socket::{Registered, StreamSocket},
};
use super::{
    Bounds, Network, NetworkError, Peer, Shared, connection::Live, connection_limits::Verdict,
    handshake, quic, reset, tls, transport,
};
use crate::{
    key::{PublicKey, SecretKey},
    limits::*,
    network::fault::Code,
    runtime,
};

trait Io: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Io for T {}

type WebSocket = WebSocketStream<Box<dyn Io>>;

/// RFC 6455 section 1.3.
const ACCEPT_SUFFIX: &[u8] = b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
/// TCP has a slow start of its own. With a second slow start a download would wait for both (choice: half of the queue).
const INITIAL_WINDOW_BYTES: u64 = 300_000;

pub(super) struct Streams {
    pub socket: Arc<StreamSocket>,
    pub endpoint: Endpoint,
    client: quinn::ClientConfig,
}

impl Streams {
    pub(crate) fn new(key: &SecretKey, bounds: &Bounds) -> Result<Streams, NetworkError> {
        let mut congestion = CubicConfig::default();
        congestion.initial_window(INITIAL_WINDOW_BYTES);
        let mut transport = transport(bounds);
        transport.congestion_controller_factory(Arc::new(congestion));
        let transport = Arc::new(transport);

        let (mut client, mut server) = quic(key, bounds)?;
        client.transport_config(transport.clone());
        server.transport_config(transport).migration(false);

        let socket = Arc::new(StreamSocket::new());
        let config = reset::endpoint_config(key, socket::LOCAL);
        let endpoint = Endpoint::new_with_abstract_socket(
            config,
            Some(server),
            socket.clone(),
            Arc::new(TokioRuntime),
        )?;
        Ok(Streams { socket, endpoint, client })
    }
}

impl Network {
    /// Connects to the node at a web address. Returns the existing connection, if its way is no worse.
    pub(crate) async fn connect_by_stream(&self, dial: &Dial) -> Result<Peer, String> {
        let shared = &self.0;
        let (websocket, ip) = dial.open().await?;
        let stream = shared.streams.socket.add_outbound(ip);
        let inner = stream.address;
        let address = shared.streams.socket.shown(inner);
        runtime::spawn(carry(shared.clone(), websocket, stream));

        let call = shared.streams.endpoint.connect_with(
            shared.streams.client.clone(),
            inner,
            tls::SERVER_NAME,
        );
        let call = call.map_err(|error| error.to_string())?;
        let Ok(Ok(connection)) = timeout(shared.bounds.handshake_time, call).await else {
            return Err("no node responds behind the web server".to_owned());
        };
        let key = tls::peer_of(&connection).map_err(|error| error.to_string())?;
        if key == shared.me {
            return Err("this is this node's own address".to_owned());
        }

        let place = handshake::take_place(shared, Some(&key), address, true);
        let place = place.ok_or("this node has too many connections")?;
        let peer = Peer { key, address, outbound: true };
        handshake::agree(shared, connection, peer, place).await.map_err(|error| error.to_string())
    }

    /// Responds to a request for a stream. `visitor` is the address for which the limits count.
    pub(crate) fn accept_stream(
        &self,
        request: Request<Incoming>,
        visitor: IpAddr,
    ) -> Response<String> {
        let response = |status, text: &str| {
            let mut response = Response::new(text.to_owned());
            *response.status_mut() = status;
            response
        };
        let Some(accept) = accept_header(&request) else {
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
                let io: Box<dyn Io> = Box::new(TokioIo::new(upgraded));
                carry(shared, ServerBuilder::new().limits(limits()).serve(io), stream).await;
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
    pub(crate) fn stream_way(&self, key: &PublicKey) -> Option<(&Endpoint, SocketAddr)> {
        Some((&self.0.streams.endpoint, self.0.table.get(key)?.connection.remote_address()))
    }
}

/// `None` unless a node asks for a WebSocket. Only a browser sends an origin, and no web page may reach a node.
fn accept_header(request: &Request<Incoming>) -> Option<HeaderValue> {
    let headers = request.headers();
    let is_websocket = headers.get(header::UPGRADE)?.as_bytes().eq_ignore_ascii_case(b"websocket");
    if !is_websocket || headers.contains_key(header::ORIGIN) {
        return None;
    }

    accept_value(headers.get(header::SEC_WEBSOCKET_KEY)?.as_bytes())
}

/// The value of `Sec-WebSocket-Accept` for a key.
fn accept_value(key: &[u8]) -> Option<HeaderValue> {
    let digest = sha1_smol::Sha1::from([key, ACCEPT_SUFFIX].concat()).digest();
    data_encoding::BASE64.encode(&digest.bytes()).parse().ok()
}

fn limits() -> Limits {
    Limits::default().max_payload_len(Some(STREAM_PACKET_BYTES_MAX))
}

/// Accepts connections until the network is closed. Handshakes count for the visitor's address (N6).
pub(super) async fn accept(shared: Arc<Shared>) {
    while let Some(incoming) = shared.streams.endpoint.accept().await {
        let ip = shared.streams.socket.shown(incoming.remote_address()).ip();
        if shared.places.judge(ip, true, shared.clock.now()) != Verdict::Welcome {
            incoming.ignore();
            continue;
        }

        let half_open = shared.places.begin_handshake(Some(ip));
        runtime::spawn(handshake::welcome(shared.clone(), incoming, half_open, None));
    }
}

/// Carries packets in both directions until the stream ends, is idle, or breaks a limit.
async fn carry(shared: Arc<Shared>, websocket: WebSocket, mut stream: Registered) {
    let address = stream.address;
    let (sink, source) = websocket.split();
    let unused = async {
        sleep(shared.bounds.handshake_time).await;
        while let Some(live) = connection_in(&shared, address) {
            let _ = timeout(STREAM_IDLE, live.connection.closed()).await;
            // The last packets tell the peer why the connection has ended.
            sleep(NETWORK_FAREWELL).await;
        }
    };

    tokio::select! {
        _ = read(&shared, source, address) => {}
        _ = write(sink, &mut stream.outgoing) => {}
        () = unused => {}
    }
    tracing::debug!(other_end = %shared.streams.socket.shown(address).ip(), "a stream has ended");
    if let Some(live) = connection_in(&shared, address) {
        live.close(Code::Enough, "its stream has ended");
    }
}

fn connection_in(shared: &Shared, address: SocketAddr) -> Option<Arc<Live>> {
    shared.table.all().into_iter().find(|live| live.connection.remote_address() == address)
}

async fn read(
    shared: &Shared,
    mut source: SplitStream<WebSocket>,
    address: SocketAddr,
) -> Option<()> {
    let mut count = 0usize;
    loop {
        let message = timeout(STREAM_IDLE, source.next()).await.ok()??.ok()?;
        count = count.saturating_add(1);
        if count == STREAM_EARLY_PACKETS_MAX {
            connection_in(shared, address)?;
        }

        if message.is_binary() {
            shared.streams.socket.deliver(address, message.into_payload().into()).await;
        } else if message.is_ping() || message.is_pong() {
            // Each ping queues a response.
            sleep(Duration::from_millis(100)).await;
        } else {
            return None;
        }
    }
}

async fn write(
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
        timeout(STREAM_IDLE, batch).await.ok()?.ok()?;
    }
    Some(())
}
