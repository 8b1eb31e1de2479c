//! The sharing node's HTTP proxy, which serves the streams of a share by URL (W4).
//!
//! A visitor sees an ordinary HTTP/1.1 server. Each stream keeps one connection to the
//! application, which no other stream uses. The visitor decides how long it waits: the proxy ends with its stream.

pub(crate) mod heads;
pub mod tls;

use std::{
    convert::Infallible,
    sync::{Arc, Mutex},
};

use djdns_api::features::services::{share::Proxy, visit::ServiceFault};
use djdns_base::util::mutex::lock;
use djdns_http::upstream::BackendConnection;
use djdns_page::name::Name;
use djdns_web::{
    http::{
        AsyncStream,
        body::{Body, BodyError, from_bytes},
        headers::{has_unsupported_transfer_coding, is_websocket},
    },
    limits::WEB_BUFFER_BYTES,
};
use futures_util::future::BoxFuture;
use http_body_util::BodyExt;
use hyper::{
    Method, Request, Response, StatusCode,
    body::{Body as _, Incoming},
    header::{self, HeaderValue},
    server::conn::http1,
    service::service_fn,
    upgrade::{self, OnUpgrade},
};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{DuplexStream, copy_bidirectional_with_sizes};

use self::heads::HeaderRewriter;
use super::{
    limits::{SERVICE_BUFFER_BYTES, SERVICE_REQUEST_HEAD_TIMEOUT},
    share::VisitorIdentity,
    visit::ProxyError,
};

/// The application behind one stream.
pub(crate) trait ProxiedApplication: Send + Sync + 'static {
    /// The shared name.
    fn name(&self) -> &Name;

    fn proxy_options(&self) -> &Proxy;

    /// The stream's visitor, by the present state of the page.
    fn visitor_identity(&self) -> VisitorIdentity;

    /// The hosts under which the stream's gateway serves the name. Empty for other streams.
    fn public_hosts(&self) -> Vec<String>;

    /// Opens a new connection.
    fn connect(&self) -> BoxFuture<'_, Result<Box<dyn AsyncStream>, ServiceFault>>;
}

/// The state of one stream. Its requests come one after the other.
struct ProxySession {
    application: Arc<dyn ProxiedApplication>,
    /// The connection of the last response, and whether another request may use it.
    upstream: Mutex<Option<(BackendConnection, bool)>>,
    /// The visitor's and the application's end of a WebSocket.
    tunnel: Mutex<Option<[OnUpgrade; 2]>>,
}

/// Serves one stream until it ends.
pub(crate) async fn serve_stream(stream: DuplexStream, application: Arc<dyn ProxiedApplication>) {
    let session = Arc::new(ProxySession {
        application,
        upstream: Mutex::default(),
        tunnel: Mutex::default(),
    });
    if let Err(error) = session.clone().serve_requests(stream).await {
        tracing::debug!(%error, "a stream to a shared URL ended with an error");
    }
    let Some([near, far]) = lock(&session.tunnel).take() else { return };
    if let Ok((near, far)) = tokio::try_join!(near, far) {
        let mut near = TokioIo::new(near);
        let mut far = TokioIo::new(far);
        let size = SERVICE_BUFFER_BYTES;
        let _ = copy_bidirectional_with_sizes(&mut near, &mut far, size, size).await;
    }
}

impl ProxySession {
    fn serve_requests(
        self: Arc<Self>,
        stream: DuplexStream,
    ) -> BoxFuture<'static, hyper::Result<()>> {
        let respond =
            service_fn(move |request| -> BoxFuture<'static, Result<Response<Body>, Infallible>> {
                let session = self.clone();
                Box::pin(async move {
                    Ok(session
                        .proxy_request(request)
                        .await
                        .unwrap_or_else(|error| error.to_response()))
                })
            });
        let serving = http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(SERVICE_REQUEST_HEAD_TIMEOUT)
            .max_buf_size(WEB_BUFFER_BYTES)
            .half_close(true)
            .serve_connection(TokioIo::new(stream), respond);
        Box::pin(serving.with_upgrades())
    }

    async fn proxy_request(
        &self,
        mut request: Request<Incoming>,
    ) -> Result<Response<Body>, ProxyError> {
        if request.method() == Method::CONNECT || has_unsupported_transfer_coding(request.headers())
        {
            return Err(ProxyError::Unsupported);
        }
        let application = &self.application;
        let near = is_websocket(request.headers()).then(|| upgrade::on(&mut request));
        let (mut head, body) = request.into_parts();
        let name = application.name();
        let hosts = application.public_hosts();
        let translation =
            HeaderRewriter::new(&head.headers, name, &hosts, application.proxy_options());
        translation.rewrite_request(&mut head, &application.visitor_identity(), near.is_some());
        if body.size_hint().exact().is_none() {
            head.headers.insert(header::TRANSFER_ENCODING, HeaderValue::from_static("chunked"));
        }
        let mut response = self.send_upstream(Request::from_parts(head, body)).await?;
        if has_unsupported_transfer_coding(response.headers()) {
            return Err(ProxyError::NoResponse);
        }
        if response.status() == StatusCode::SWITCHING_PROTOCOLS {
            // After any other upgrade, requests would pass without their headers being checked.
            let near =
                near.filter(|_| is_websocket(response.headers())).ok_or(ProxyError::NoResponse)?;
            *lock(&self.tunnel) = Some([near, upgrade::on(&mut response)]);
        }
        let (mut head, body) = response.into_parts();
        translation.rewrite_response(&mut head);
        Ok(Response::from_parts(head, body.map_err(BodyError::from).boxed_unsync()))
    }

    /// Sends a request on the kept connection, or on a new connection.
    async fn send_upstream(
        &self,
        request: Request<Incoming>,
    ) -> Result<Response<Incoming>, ProxyError> {
        let (head, body) = request.into_parts();
        // An application may respond before it has read an upload, whose rest would then block the connection.
        let is_reusable = body.is_end_stream();
        // It may also close a kept connection at any moment, so only a request that may be sent twice uses it.
        let is_repeatable = is_reusable && head.method.is_idempotent();
        let kept = lock(&self.upstream).take().filter(|(_, is_free)| *is_free && is_repeatable);
        if let Some((mut upstream, _)) = kept
            && let Ok(response) =
                upstream.send(Request::from_parts(head.clone(), from_bytes(""))).await
        {
            *lock(&self.upstream) = Some((upstream, true));
            return Ok(response);
        }
        let stream = self.application.connect().await.map_err(ProxyError::Connection)?;
        let mut upstream =
            BackendConnection::new(stream).await.map_err(|_| ProxyError::NoResponse)?;
        let request = Request::from_parts(head, body.map_err(BodyError::from).boxed_unsync());
        let response = upstream.send(request).await.map_err(|_| ProxyError::NoResponse)?;
        *lock(&self.upstream) = Some((upstream, is_reusable));
        Ok(response)
    }
}

impl ProxyError {
    /// The response for the visitor.
    fn to_response(&self) -> Response<Body> {
        let mut response = Response::new(from_bytes(self.to_string()));
        *response.status_mut() = match self {
            ProxyError::Unsupported => StatusCode::NOT_IMPLEMENTED,
            _ => StatusCode::BAD_GATEWAY,
        };
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
        response
    }
}
