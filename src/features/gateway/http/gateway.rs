//! Runs the gateway: its listeners and its connections.

use std::{
    convert::Infallible,
    io,
    net::{SocketAddr, TcpListener},
    sync::Arc,
};

use djdns_http::{
    Admits, RunningServer,
    accept::{AcceptedConnection, ConnectionTracker, HttpAcceptor},
};
use djdns_os::{
    runtime::Spawner,
    sockets::{allow_absent_address, for_listening, limit_unsent},
};
use djdns_web::{http::AsyncStream, limits::WEB_BUFFER_BYTES};
use futures_util::future::BoxFuture;
use hyper::{Request, body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use socket2::{SockRef, TcpKeepalive};
use tokio::{net::TcpStream, sync::Semaphore, time::timeout};

use super::{
    backend::GatewayBackend,
    batches::BatchingStream,
    connection::{ConnectionStream, GatewayConnection, TrackedBody},
    http2,
    owners::HostOwners,
    proxy::UpstreamPool,
    public::{self, PublicBackend, PublicRouter},
    router::{GatewayRouter, HostNamingScheme},
    send_file::SendfileQueue,
    visitor::{RequestRoute, Scheme, Visitor},
};
use crate::limits::{
    WEB_BACKLOG, WEB_CONNECTIONS_MAX, WEB_REQUEST_HEAD_TIMEOUT, WEB_UNSENT_BYTES_MAX,
    WEB_VISITOR_CHECK_INTERVAL, https::HTTP2_ALL_STREAMS_MAX,
};

/// Binds a socket for [`Gateway::listen`].
pub(crate) fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = for_listening(address)?;
    if !address.ip().is_loopback() {
        allow_absent_address(&socket, address)?;
    }
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    socket.listen(WEB_BACKLOG)?;
    Ok(socket.into())
}

/// The gateway. Clones share it.
#[derive(Clone)]
pub(crate) struct Gateway {
    runtime: Spawner,
    router: Arc<GatewayRouter>,
    connections: Arc<ConnectionTracker>,
    http2_streams: Arc<Semaphore>,
}

impl Gateway {
    /// Creates a gateway without listeners.
    pub(crate) fn new(
        runtime: &Spawner,
        backend: Arc<dyn GatewayBackend>,
        owners: HostOwners,
    ) -> Gateway {
        Gateway {
            runtime: runtime.clone(),
            router: Arc::new(GatewayRouter::new(backend, owners)),
            connections: ConnectionTracker::new(WEB_CONNECTIONS_MAX),
            http2_streams: Arc::new(Semaphore::new(HTTP2_ALL_STREAMS_MAX)),
        }
    }

    /// The runtime on which connections are served.
    pub(crate) fn runtime(&self) -> &Spawner {
        &self.runtime
    }

    /// Serves `NAME.localhost` on a socket, to the clients that `admits` accepts.
    pub(crate) fn listen(
        &self,
        listener: TcpListener,
        admits: Admits,
    ) -> io::Result<RunningServer> {
        let router = self.router.clone();
        let server = HttpAcceptor {
            name: "the gateway",
            admits,
            connections: self.connections.clone(),
            converse: Box::new(move |AcceptedConnection { stream, peer, local, slot }| {
                let visitor = prepare_connection(&stream, Scheme::Http, peer, local);
                limit_unsent(&stream, WEB_UNSENT_BYTES_MAX);
                let connection = GatewayConnection::new(
                    ConnectionStream::Tcp(stream, SendfileQueue::default()),
                    slot,
                );
                let answering = ConnectionRouter::Own(router.clone(), HostNamingScheme::Localhost);
                Box::pin(serve_http1(answering, connection, visitor))
            }),
        };
        server.start(&self.runtime, listener)
    }

    /// Serves the public gateway on a socket, to the reverse proxies that `admits` accepts. It has connections of its own.
    pub(crate) fn listen_public(
        &self,
        listener: TcpListener,
        admits: Admits,
        backend: Arc<dyn PublicBackend>,
    ) -> io::Result<RunningServer> {
        let connections = public::connections_max();
        let router = Arc::new(PublicRouter::new(self.router.clone(), backend, connections));
        let server = HttpAcceptor {
            name: "the public gateway",
            admits,
            connections: ConnectionTracker::new(connections),
            converse: Box::new(move |AcceptedConnection { stream, peer, local, slot }| {
                let visitor = prepare_connection(&stream, Scheme::Https, peer, local);
                // Otherwise the kernel would take whole photos, which the queue no longer counts.
                limit_unsent(&stream, WEB_UNSENT_BYTES_MAX);
                // Files are not sent directly, because their links may be rewritten.
                let connection = GatewayConnection::for_public_gateway(
                    ConnectionStream::Other(Box::new(stream)),
                    slot,
                );
                Box::pin(serve_http1(ConnectionRouter::Public(router.clone()), connection, visitor))
            }),
        };
        server.start(&self.runtime, listener)
    }

    /// Serves names below the enabled labels on a connection to port 80 or 443, until it is closed or upgraded.
    pub(crate) async fn serve_connection(
        &self,
        io: Box<dyn AsyncStream>,
        visitor: Visitor,
        is_http2: bool,
    ) {
        let Ok(slot) = timeout(WEB_REQUEST_HEAD_TIMEOUT, self.connections.acquire_slot()).await
        else {
            return;
        };
        let activity = slot.activity.clone();
        let router = self.router.clone();
        let conversation: BoxFuture<'static, ()> = if is_http2 {
            let connection = GatewayConnection::new(
                ConnectionStream::Http2(Box::new(BatchingStream::new(io))),
                slot,
            );
            Box::pin(http2::serve_http2(router, connection, visitor, self.http2_streams.clone()))
        } else {
            let connection = GatewayConnection::new(ConnectionStream::Other(io), slot);
            Box::pin(serve_http1(
                ConnectionRouter::Own(router, HostNamingScheme::Plain),
                connection,
                visitor,
            ))
        };
        activity.run_until_evicted(conversation).await;
    }
}

/// Prepares an accepted connection, and describes its client.
fn prepare_connection(
    stream: &TcpStream,
    scheme: Scheme,
    peer: SocketAddr,
    local: SocketAddr,
) -> Visitor {
    // The end of a response must not wait for an acknowledgement.
    let _ = stream.set_nodelay(true);
    if !peer.ip().to_canonical().is_loopback() {
        // Another machine may vanish without closing the connection.
        let probes = TcpKeepalive::new().with_time(WEB_VISITOR_CHECK_INTERVAL);
        let _ = SockRef::from(stream)
            .set_tcp_keepalive(&probes.with_interval(WEB_VISITOR_CHECK_INTERVAL / 4));
    }
    Visitor { scheme, peer, local, tls_name: None, via: RequestRoute::Direct }
}

/// The router of a connection.
enum ConnectionRouter {
    Own(Arc<GatewayRouter>, HostNamingScheme),
    Public(Arc<PublicRouter>),
}

/// Answers the requests of one connection by HTTP/1.1.
async fn serve_http1(router: ConnectionRouter, connection: GatewayConnection, visitor: Visitor) {
    let activity = connection.slot.activity.clone();
    let files = connection.file_queue();
    let router = &router;
    let visitor = &visitor;
    let activity = &activity;
    let upstreams = &UpstreamPool::default();
    let ticket = connection.ticket.clone();
    let service = service_fn(move |mut request: Request<Incoming>| {
        activity.begin_request();
        if let Some(files) = &files {
            request.extensions_mut().insert(files.clone());
        }
        if let Some(ticket) = &ticket {
            request.extensions_mut().insert(ticket.clone());
        }
        request.extensions_mut().insert(upstreams.clone());
        async move {
            let response = match router {
                ConnectionRouter::Own(router, naming) => {
                    router.serve_request(request, visitor, *naming).await
                }
                ConnectionRouter::Public(router) => {
                    Box::pin(router.serve_request(request, visitor)).await
                }
            };
            Ok::<_, Infallible>(TrackedBody::wrap(response, activity.clone()))
        }
    });
    let served = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(WEB_REQUEST_HEAD_TIMEOUT)
        .max_buf_size(WEB_BUFFER_BYTES)
        .serve_connection(TokioIo::new(connection), service)
        .with_upgrades();
    // hyper reads nothing while a server takes no more of an upload, and so does not notice that the visitor has left.
    let gone = async {
        upstreams.wait_until_used().await;
        Box::pin(visitor.wait_until_disconnected()).await;
    };
    tokio::select! {
        biased;
        ended = served => {
            if let Err(error) = ended {
                tracing::debug!(%error, "a connection to the gateway ended");
            }
        }
        () = gone => {}
    }
}
