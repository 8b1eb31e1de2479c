//! The listener to which any web server can pass the streams of this node (N17). It serves nothing else.

use std::{
    convert::Infallible,
    future::ready,
    io,
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

use djdns_beacon::scope::is_global;
use djdns_http::{
    RunningServer,
    accept::{AcceptedConnection, ConnectionTracker, HttpAcceptor},
    proxy::forwarded_for,
};
use djdns_network::{Network, limits::*};
use djdns_os::runtime::Spawner;
use hyper::{Request, body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use tokio::time::timeout;

/// The smallest buffer that hyper allows.
const REQUEST_HEAD_BYTES_MAX: usize = 8192;

pub(super) fn start(
    runtime: &Spawner,
    network: Network,
    address: SocketAddr,
) -> io::Result<RunningServer> {
    let server = HttpAcceptor {
        name: "streams",
        // Only the web server may say who its visitor is.
        admits: Arc::new(|server: IpAddr| !is_global(server.to_canonical())),
        connections: ConnectionTracker::new(UNCONNECTED_STREAMS_MAX),
        converse: Box::new(move |client| Box::pin(serve_connection(network.clone(), client))),
    };

    let listener = std::net::TcpListener::bind(address)?;
    listener.set_nonblocking(true)?;
    server.start(runtime, listener)
}

async fn serve_connection(
    network: Network,
    AcceptedConnection { stream, peer, slot: _slot, .. }: AcceptedConnection,
) {
    let _ = stream.set_nodelay(true);
    let respond = move |request: Request<Incoming>| {
        let visitor = forwarded_for(request.headers()).unwrap_or(peer.ip());
        ready(Ok::<_, Infallible>(network.accept_websocket(request, visitor)))
    };

    // An upgrade ends this future, and the stream continues.
    let connection = http1::Builder::new()
        .max_buf_size(REQUEST_HEAD_BYTES_MAX)
        .serve_connection(TokioIo::new(stream), service_fn(respond));
    let _ = timeout(STREAM_OPEN_TIMEOUT, connection.with_upgrades()).await;
}
