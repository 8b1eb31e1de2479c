//! Runs the gateway: its threads, its listeners and its connections.

use std::{
    convert::Infallible,
    io,
    net::{SocketAddr, TcpListener},
    sync::Arc,
    thread,
};

use hyper::{Request, body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::{
    runtime::{self, Handle, Runtime},
    time::{sleep, timeout},
};

use super::{
    backend::Backend,
    connection::{Connection, Connections, Socket, TrackedBody},
    owners::Owners,
    proxy::KeptConnection,
    router::{Naming, Router},
    send_file::FileQueue,
    visitor::{Scheme, Stream, Visitor},
};
use crate::{
    http::Admits,
    limits::{
        HTTP_RETRY, WEB_BACKLOG, WEB_BUFFER_BYTES, WEB_CONNECTIONS_MAX, WEB_HEAD_TIME,
        WEB_THREADS_MAX,
    },
    os::sockets::{allow_absent_address, for_listening},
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

/// The gateway's threads, which end when this is dropped.
pub(crate) struct Threads(Option<Runtime>);

impl Drop for Threads {
    fn drop(&mut self) {
        // The owner may be a task of another runtime, which must not wait.
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

/// The gateway. Clones share it.
#[derive(Clone)]
pub(crate) struct Gateway {
    runtime: Handle,
    router: Arc<Router>,
    connections: Arc<Connections>,
}

impl Gateway {
    /// Starts a gateway without listeners. It has its own threads, so that requests do not delay DNS answers.
    pub fn start(backend: Arc<dyn Backend>, owners: Owners) -> io::Result<(Gateway, Threads)> {
        let threads = thread::available_parallelism().map_or(1, usize::from).min(WEB_THREADS_MAX);
        let mut builder = runtime::Builder::new_multi_thread();
        let runtime = builder.worker_threads(threads).thread_name("web").enable_all().build()?;
        let gateway = Gateway {
            runtime: runtime.handle().clone(),
            router: Arc::new(Router::new(backend, owners)),
            connections: Connections::new(WEB_CONNECTIONS_MAX),
        };
        Ok((gateway, Threads(Some(runtime))))
    }

    /// The runtime on which connections are served.
    pub fn runtime(&self) -> &Handle {
        &self.runtime
    }

    /// Serves `NAME.localhost` on a socket, to the clients that `admits` accepts.
    pub fn listen(&self, listener: TcpListener, admits: Admits) -> io::Result<()> {
        let _within = self.runtime.enter();
        let listener = tokio::net::TcpListener::from_std(listener)?;
        self.runtime.spawn(self.clone().accept(listener, admits));
        Ok(())
    }

    /// Serves names below the enabled labels on a connection to port 80 or 443, until it is closed or upgraded.
    pub async fn serve_connection(&self, io: Box<dyn Stream>, visitor: Visitor) {
        if let Ok(connection) =
            timeout(WEB_HEAD_TIME, self.connections.admit(Socket::Other(io))).await
        {
            Box::pin(converse(self.router.clone(), connection, visitor, Naming::Plain)).await;
        }
    }

    async fn accept(self, listener: tokio::net::TcpListener, admits: Admits) {
        loop {
            match listener.accept().await {
                Ok((stream, peer)) if admits(peer.ip().to_canonical()) => {
                    let Ok(local) = stream.local_addr() else { continue };
                    // The end of a response must not wait for an acknowledgement.
                    let _ = stream.set_nodelay(true);
                    let visitor = Visitor {
                        scheme: Scheme::Http,
                        peer,
                        local,
                        tls_name: None,
                        is_proxied: false,
                    };
                    let connection =
                        self.connections.admit(Socket::Tcp(stream, FileQueue::default())).await;
                    let router = self.router.clone();
                    tokio::spawn(converse(router, connection, visitor, Naming::Localhost));
                }
                Ok((_, peer)) => tracing::debug!(%peer, "a client of the gateway was rejected"),
                Err(error) => {
                    // For example, no file descriptor is free. No event announces the next free one.
                    tracing::warn!(%error, "accepting a client of the gateway failed");
                    sleep(HTTP_RETRY).await;
                }
            }
        }
    }
}

/// Answers the requests of one connection.
async fn converse(router: Arc<Router>, connection: Connection, visitor: Visitor, naming: Naming) {
    let (activity, files) = (connection.activity.clone(), connection.file_queue());
    let (router, visitor, activity) = (&router, &visitor, &activity);
    let kept = KeptConnection::default();
    let service = service_fn(move |mut request: Request<Incoming>| {
        activity.begin_request();
        if let Some(files) = &files {
            request.extensions_mut().insert(files.clone());
        }
        request.extensions_mut().insert(kept.clone());
        async move {
            let response = router.answer(request, visitor, naming).await;
            Ok::<_, Infallible>(TrackedBody::wrap(response, activity.clone()))
        }
    });
    let served = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(WEB_HEAD_TIME)
        .max_buf_size(WEB_BUFFER_BYTES)
        .serve_connection(TokioIo::new(connection), service)
        .with_upgrades();
    tokio::select! {
        biased;
        result = served => {
            if let Err(error) = result {
                tracing::debug!(%error, "a connection to the gateway ended");
            }
        }
        () = activity.evicted() => {}
    }
}
