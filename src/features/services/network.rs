//! Byte streams to shared services, on QUIC connections of their own (W4).
//!
//! A service connection uses the socket, and the address or relay, of the N1 connection with the same node. So it passes the
//! routers that this connection has passed. It has its own windows, stream limit and congestion control, so that a paused film
//! cannot block page sync, and it outlasts the N1 connection.
//!
//! [`calls`] is the visitor's side and [`visitors`] the sharing side.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use djdns_base::{
    key::{PublicKey, SecretKey},
    util::extensions::Extensions,
};
use djdns_network::{
    FeatureProtocol, Network, NetworkState,
    fault::{CloseCode, close_with_code},
    hooks::NetworkFeature,
    limits::*,
    tls,
};
use djdns_page::name::Name;
use futures_util::future::BoxFuture;
use quinn::{
    ClientConfig, Connection, ConnectionId, IdleTimeout, Incoming, ServerConfig, TransportConfig,
    VarInt,
};
use quinn_proto::{ConnectionIdGenerator, RandomConnectionIdGenerator};
use tokio::{sync::watch, time::timeout};

pub(crate) use self::{socket::ServiceSocket, stream::ServiceStream};
use super::{
    StreamRefusal, StreamRequest,
    limits::{
        SERVICE_DOWNLOAD_WINDOW_BYTES, SERVICE_GATEWAY_DOWNLOAD_WINDOW_BYTES,
        SERVICE_GATEWAY_WINDOW_BYTES, SERVICE_SILENCE_TIMEOUT, SERVICE_STRANGER_WINDOW_BYTES,
        SERVICE_STREAM_CREDIT, SERVICE_UPLOAD_WINDOW_BYTES, SERVICE_WINDOW_BYTES,
    },
};
use crate::probe::ProgramState;

pub(crate) mod calls;
pub(crate) mod socket;
pub(crate) mod stream;
#[cfg(test)]
mod tests;
mod visitors;
mod window;

/// The protocol's name in the handshake. A refused handshake does not count as a fault.
const ALPN: &[u8] = b"djdns-service/1";

/// The start of the first connection id of a call. A server has to choose its transport parameters before it reads the ALPN.
const CONNECTION_ID_PREFIX: &[u8] = b"djsvc1";

/// The error code of a stream whose visitor is no longer admitted, or whose service is no longer shared.
const ERROR_CODE_REVOKED: VarInt = VarInt::from_u32(7);
/// The error code of a stream whose TCP connection or pipe has failed.
const ERROR_CODE_BROKEN: VarInt = VarInt::from_u32(8);

/// Decides on the streams of visitors, and connects them to local ports.
pub(crate) trait ServiceHost: Send + Sync + 'static {
    /// Whether a node belongs to a participant of a page on which this node shares a service. Must not block.
    fn is_participant(&self, node: &PublicKey) -> bool;

    /// The names that a service allows as origins, if the visitor is admitted.
    fn allowed_origins(
        &self,
        visitor: PublicKey,
        request: &StreamRequest,
    ) -> Result<Vec<Name>, StreamRefusal>;

    /// Whether the program of a service runs, if the visitor is admitted.
    fn probe(
        &self,
        visitor: PublicKey,
        request: StreamRequest,
    ) -> BoxFuture<'static, Result<ProgramState, StreamRefusal>>;

    /// Admits one stream, and connects to its service.
    fn connect(
        &self,
        visitor: PublicKey,
        request: StreamRequest,
    ) -> BoxFuture<'static, Result<AdmittedConnection, StreamRefusal>>;
}

/// A connection to a local service, for one stream.
pub(crate) struct AdmittedConnection {
    pub socket: ServiceSocket,
    /// Completes when the stream has to end.
    pub revoked: BoxFuture<'static, ()>,
}

/// The service connections of a node.
pub(crate) struct ServiceConnections {
    host: OnceLock<Arc<dyn ServiceHost>>,
    /// For direct connections, and for relayed connections.
    client: [ClientConfig; 2],
    gateway_client: [ClientConfig; 2],
    server: [Arc<ServerConfig>; 2],
    calls: calls::OutboundServiceDials,
    visitors: visitors::VisitorConnections,
}

impl ServiceConnections {
    fn of(network: &NetworkState) -> &ServiceConnections {
        network.feature_state.cell().get().expect("the state is made when the network opens")
    }

    pub(crate) fn new(key: &SecretKey) -> Result<ServiceConnections, tls::CryptoError> {
        let crypto = tls::PeerTlsConfigs::with_protocol(key, ALPN)?;
        let client = |is_relayed, window: u32, stream_window: u32| {
            let mut transport = transport_config(is_relayed, SERVICE_WINDOW_BYTES);
            transport
                .max_concurrent_bidi_streams(VarInt::from_u32(0))
                .receive_window(window.into())
                .stream_receive_window(stream_window.into());
            let mut config = ClientConfig::new(crypto.client.clone());
            config
                .transport_config(Arc::new(transport))
                .initial_dst_cid_provider(Arc::new(new_service_connection_id));
            config
        };
        let server = |is_relayed| {
            // The windows grow once the handshake has proved a participant's node.
            let mut transport = transport_config(is_relayed, SERVICE_STRANGER_WINDOW_BYTES);
            transport
                .max_concurrent_bidi_streams(SERVICE_STREAM_CREDIT.into())
                .stream_receive_window(SERVICE_UPLOAD_WINDOW_BYTES.into());
            let mut config = ServerConfig::with_crypto(crypto.server.clone());
            config.transport_config(Arc::new(transport));
            Arc::new(config)
        };
        Ok(ServiceConnections {
            host: OnceLock::new(),
            client: [false, true].map(|is_relayed| {
                client(is_relayed, SERVICE_WINDOW_BYTES, SERVICE_DOWNLOAD_WINDOW_BYTES)
            }),
            gateway_client: [false, true].map(|is_relayed| {
                client(
                    is_relayed,
                    SERVICE_GATEWAY_WINDOW_BYTES,
                    SERVICE_GATEWAY_DOWNLOAD_WINDOW_BYTES,
                )
            }),
            server: [false, true].map(server),
            calls: calls::OutboundServiceDials::default(),
            visitors: visitors::VisitorConnections::default(),
        })
    }

    /// The configuration for a handshake, if it is that of a service connection.
    pub(crate) fn server_config_for(
        &self,
        incoming: &Incoming,
        is_relayed: bool,
    ) -> Option<Arc<ServerConfig>> {
        let is_marked = incoming.orig_dst_cid().starts_with(CONNECTION_ID_PREFIX);
        is_marked.then(|| self.server[usize::from(is_relayed)].clone())
    }
}

/// Sets who decides on the streams of visitors. Until then their connections are refused.
pub(crate) fn set_service_host(network: &Network, host: Arc<dyn ServiceHost>) {
    let _ = ServiceConnections::of(&network.0).host.set(host);
}

/// The protocol of service connections.
pub(crate) struct ServiceProtocol;

impl NetworkFeature for ServiceProtocol {
    fn create_state(&self, key: &SecretKey, state: &Extensions) -> Result<(), tls::CryptoError> {
        let _ = state.cell().set(ServiceConnections::new(key)?);
        Ok(())
    }

    fn protocol_for(
        &self,
        network: &NetworkState,
        incoming: &Incoming,
        is_relayed: bool,
    ) -> Option<FeatureProtocol> {
        Some(FeatureProtocol {
            config: ServiceConnections::of(network).server_config_for(incoming, is_relayed)?,
            serve: |shared, connection, key, from| {
                Box::pin(visitors::serve_connection(shared, connection, key, from))
            },
        })
    }
}

fn transport_config(is_relayed: bool, window: u32) -> TransportConfig {
    let silence = VarInt::from_u32(SERVICE_SILENCE_TIMEOUT.as_millis() as u32);
    let mut transport = TransportConfig::default();
    transport
        .max_concurrent_uni_streams(VarInt::from_u32(0))
        .receive_window(window.into())
        .send_window(window.into())
        // The only datagrams are the empty ones that request another relay (N11).
        .datagram_receive_buffer_size(is_relayed.then_some(RELAY_PACKET_BYTES))
        .keep_alive_interval(Some(NETWORK_KEEP_ALIVE))
        .max_idle_timeout(Some(IdleTimeout::from(silence)));
    if is_relayed {
        transport.mtu_discovery_config(None);
    }
    transport
}

/// [`CONNECTION_ID_PREFIX`], followed by more than the 8 unpredictable bytes that RFC 9000 section 7.2 requires.
fn new_service_connection_id() -> ConnectionId {
    let random = RandomConnectionIdGenerator::new(14).generate_cid();
    ConnectionId::new(&[CONNECTION_ID_PREFIX, &random[..]].concat())
}

/// Counts the open streams of a connection. A clone shares the count.
#[derive(Clone, Default)]
struct StreamCounter(watch::Sender<usize>);

/// Counts as an open stream until it is dropped.
struct StreamGuard(StreamCounter);

impl StreamCounter {
    fn track_stream(&self) -> StreamGuard {
        self.0.send_modify(|count| *count += 1);
        StreamGuard(self.clone())
    }

    fn count(&self) -> usize {
        *self.0.borrow()
    }

    /// Closes a connection once it has had no open stream for this time. Returns when the connection has ended.
    async fn close_when_idle(self, connection: Connection, time: Duration) {
        let mut count = self.0.subscribe();
        let unused = async {
            loop {
                // The sender is `self`, so waiting cannot fail.
                drop(count.wait_for(|count| *count == 0).await);
                if timeout(time, count.changed()).await.is_err() {
                    return;
                }
            }
        };
        tokio::select! {
            () = unused => close_with_code(&connection, CloseCode::Enough, "it has no open streams"),
            _ = connection.closed() => {}
        }
    }
}

impl Drop for StreamGuard {
    fn drop(&mut self) {
        self.0.0.send_modify(|count| *count -= 1);
    }
}
