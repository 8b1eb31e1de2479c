//! The reverse proxy: passes one request to a service or an origin, and streams both bodies (W5).
//!
//! Each connection of a visitor keeps a few connections to servers. They are never used for another visitor, and only while
//! the page still has the records for which they were opened. They end with the visitor's connection.
//!
//! Bodies are never changed or buffered. Like Caddy 2.6, the proxy corrects the untidy responses of printers and cameras. If a server
//! refuses an upload early, as with 401 or 413, the visitor gets that response, and the rest of the upload is discarded.

mod allowed;
mod guard;
pub(crate) mod headers;
mod preflight;
mod tunnel;

use std::{
    pin::Pin,
    sync::{Arc, Mutex},
    task::{Context, Poll, ready},
};

pub(super) use allowed::AllowedOrigins;
use bytes::Bytes;
use djdns_base::{key::PublicKey, util::mutex::lock};
use djdns_http::upstream::BackendConnection;
use djdns_os::runtime;
use djdns_page::name::Name;
use djdns_web::{
    WebDestination, WebLookupResult, WebName,
    http::{
        AsyncStream,
        body::{Body, BodyError, from_bytes},
        headers::{has_unsupported_transfer_coding, is_websocket},
    },
};
use headers::RequestAddresses;
use http_body_util::BodyExt;
use hyper::{
    HeaderMap, Method, Request, Response, StatusCode, Uri,
    body::{Body as _, Frame, Incoming, SizeHint},
    header::{self, HeaderValue},
    upgrade,
};
use tokio::{
    sync::{Notify, Semaphore, watch},
    time::{sleep, timeout},
};

use super::{
    backend::GatewayBackend, origin, pages::error_page, public::PassBoundStream, visitor::Visitor,
};
use crate::limits::origins::{
    PROXY_BURST_MAX, PROXY_BURST_WINDOW, PROXY_IDLE_CONNECTIONS_MAX, PROXY_RESPONSE_TIMEOUT,
};

/// Where a request goes, and who sent it.
pub(super) struct ProxyRoute<'a> {
    pub backend: &'a dyn GatewayBackend,
    /// The name that the visitor asked for.
    pub host: &'a Name,
    pub name: &'a WebName,
    pub visitor: &'a Visitor,
}

/// The connections to servers of one connection of a visitor. It is an extension of each request.
#[derive(Clone, Default)]
pub(super) struct UpstreamPool(Arc<UpstreamPoolState>);

struct UpstreamPoolState {
    idle: Mutex<Vec<IdleUpstream>>,
    /// With HTTP/2 a browser sends a hundred requests at once, and each needs a connection to the server.
    burst: Semaphore,
    used: Notify,
}

struct IdleUpstream {
    host: Name,
    name: WebName,
    /// The member for whose pass it was opened. A reverse proxy sends the requests of many visitors on one connection.
    holder: Option<PublicKey>,
    upstream: BackendConnection,
}

impl Default for UpstreamPoolState {
    fn default() -> UpstreamPoolState {
        UpstreamPoolState {
            idle: Mutex::default(),
            burst: Semaphore::new(PROXY_BURST_MAX),
            used: Notify::new(),
        }
    }
}

impl UpstreamPool {
    /// Returns once a request has been passed to a server.
    pub(crate) async fn wait_until_used(&self) {
        self.0.used.notified().await;
    }

    /// Ends the kept connections.
    pub(crate) fn close_idle(&self) {
        lock(&self.0.idle).clear();
    }

    /// Runs an exchange once fewer than [`PROXY_BURST_MAX`] have just begun.
    async fn run_with_burst_limit<T>(&self, mut exchange: impl Future<Output = T> + Unpin) -> T {
        self.0.used.notify_one();
        let turn = self.0.burst.acquire().await;
        let early = timeout(PROXY_BURST_WINDOW, &mut exchange).await;
        drop(turn);
        match early {
            Ok(exchanged) => exchanged,
            Err(_) => exchange.await,
        }
    }
}

/// Why a connection gave no response.
#[derive(Debug)]
enum ProxyError {
    Http(hyper::Error),
    Timeout,
    /// The response changes the protocol unasked, or has a transfer coding other than `chunked`.
    Unsupported,
}

/// Passes a request to the server of a route, and returns its response or an error page. `is_allowed` is the result of
/// [`ProxyRoute::is_allowed_cross_origin`].
pub(super) async fn forward_request(
    request: Request<Incoming>,
    route: &ProxyRoute<'_>,
    is_allowed: bool,
) -> Response<Body> {
    let addresses = route.request_addresses(request.uri(), request.headers());
    if addresses.is_service
        && let Some(detour) =
            guard::intercept_request(&request, &addresses, &route.name.name.to_host(), is_allowed)
    {
        return detour;
    }
    let is_window = addresses.is_service && allowed::is_document_or_worker(request.headers());
    let responding = Box::pin(rewrite_and_send(request, route, &addresses));
    if is_window {
        return route.with_allowed_origins(&addresses, responding).await;
    }
    responding.await
}

async fn rewrite_and_send(
    mut request: Request<Incoming>,
    route: &ProxyRoute<'_>,
    addresses: &RequestAddresses,
) -> Response<Body> {
    if request.method() == Method::CONNECT || has_unsupported_transfer_coding(request.headers()) {
        let text =
            "The gateway supports neither CONNECT nor transfer codings other than `chunked`.";
        return error_page(StatusCode::NOT_IMPLEMENTED, "This request is not supported", text);
    }
    let upstreams = request.extensions_mut().remove::<UpstreamPool>().unwrap_or_default();
    let tunnel = is_websocket(request.headers()).then(|| upgrade::on(&mut request));
    let (mut head, body) = request.into_parts();
    addresses.rewrite_request(&mut head, tunnel.is_some());
    if body.size_hint().exact().is_none() {
        head.headers.insert(header::TRANSFER_ENCODING, HeaderValue::from_static("chunked"));
    }
    let sending = Box::pin(route.send(Request::from_parts(head, body), &upstreams));
    let StartedExchange { upstream, mut response, upload } =
        match upstreams.run_with_burst_limit(sending).await {
            Ok(exchanged) => exchanged,
            Err(page) => return *page,
        };

    let holder = route.visitor.pass_holder().map(|holder| holder.key);
    let switches = response.status() == StatusCode::SWITCHING_PROTOCOLS;
    let kept = match tunnel {
        _ if has_unsupported_transfer_coding(response.headers()) => {
            return ProxyError::Unsupported.to_error_page(route.host);
        }
        Some(near) if switches && is_websocket(response.headers()) => {
            let ends = [near, upgrade::on(&mut response)];
            runtime::spawn(tunnel::run_websocket_tunnel(ends, upstream, route.visitor.clone()));
            None
        }
        _ if switches => return ProxyError::Unsupported.to_error_page(route.host),
        _ => Some(IdleUpstream {
            host: route.host.clone(),
            name: route.name.clone(),
            holder,
            upstream,
        }),
    };
    // A guest's connection ends with its response, since only open requests count towards the limits of guests.
    let is_guest = route.visitor.lacks_pass();
    let upstreams = if is_guest { UpstreamPool::default() } else { upstreams };
    let (mut head, body) = response.into_parts();
    addresses.rewrite_response(&mut head, &|host| route.is_web_name(host));
    let download = UpstreamResponseBody { body, has_ended: false, upload, kept, upstreams };
    Response::from_parts(head, download.boxed_unsync())
}

impl ProxyRoute<'_> {
    fn request_addresses(&self, uri: &Uri, headers: &HeaderMap) -> RequestAddresses {
        let host = self.host.to_host();
        // The router has checked the host, but not that a request with an absolute URL repeats it in `Host`.
        let named = headers.get(header::HOST).and_then(|host| host.to_str().ok());
        let authority = uri.authority().map(http::uri::Authority::as_str).or(named);
        let authority = authority.unwrap_or_default().to_ascii_lowercase();
        let suffix = authority.strip_prefix(host.as_str()).unwrap_or_default().to_owned();
        let is_service = matches!(self.name.destination, WebDestination::Service(_));
        let scheme = self.visitor.scheme.as_str();
        let client = self.backend.visitor_address(self.visitor);
        RequestAddresses {
            scheme,
            host,
            suffix,
            is_service,
            client,
            member: self.visitor.member_key(),
        }
    }

    fn is_web_name(&self, host: &str) -> bool {
        Name::from_host(host).is_some_and(|name| {
            matches!(self.backend.look_up_name(&name), WebLookupResult::Found(_))
        })
    }

    /// Sends a request on a kept connection or on a new one. The error is a page for the visitor.
    async fn send(
        &self,
        request: Request<Incoming>,
        upstreams: &UpstreamPool,
    ) -> Result<StartedExchange, Box<Response<Body>>> {
        let page = |error: ProxyError| Box::new(error.to_error_page(self.host));
        let (head, body) = request.into_parts();
        // A server may close a kept connection at any moment, so only a request that may be sent twice uses it.
        let is_repeatable = head.method.is_idempotent() && body.is_end_stream();
        let kept = lock(&upstreams.0.idle).pop();
        let holder = self.visitor.pass_holder().map(|holder| holder.key);
        let usable = kept.filter(|connection| {
            is_repeatable
                && connection.host == *self.host
                && connection.name == *self.name
                && connection.holder == holder
        });
        if let Some(IdleUpstream { upstream, .. }) = usable {
            match send_request(upstream, Request::from_parts(head.clone(), from_bytes(""))).await {
                Err(ProxyError::Http(_)) => {}
                result => return result.map_err(page),
            }
        }
        let stream = Box::pin(self.connect()).await?;
        let body = body.map_err(BodyError::from).boxed_unsync();
        exchange_on_new_stream(stream, Request::from_parts(head, body)).await.map_err(page)
    }

    async fn connect(&self) -> Result<Box<dyn AsyncStream>, Box<Response<Body>>> {
        match &self.name.destination {
            WebDestination::Service(service) => {
                let stream = self.backend.open_service(service, self.name, self.visitor).await?;
                let Some(holder) = self.visitor.pass_holder() else { return Ok(stream) };
                Ok(Box::new(PassBoundStream::new(stream, (holder.ended)())))
            }
            WebDestination::Origin(found) => {
                origin::connect(self.host, &self.name.name, found).await
            }
            WebDestination::Site(_) => {
                let text = "A site has no server.";
                Err(Box::new(error_page(StatusCode::BAD_GATEWAY, "Nothing to connect to", text)))
            }
        }
    }
}

/// A request whose response has begun.
struct StartedExchange {
    upstream: BackendConnection,
    response: Response<Incoming>,
    /// Closed once the request's body is sent.
    upload: watch::Receiver<bool>,
}

async fn exchange_on_new_stream(
    stream: Box<dyn AsyncStream>,
    request: Request<Body>,
) -> Result<StartedExchange, ProxyError> {
    send_request(BackendConnection::new(stream).await.map_err(ProxyError::Http)?, request).await
}

/// A response body that owns its connection. After a complete exchange the connection is kept, and otherwise it ends.
struct UpstreamResponseBody {
    body: Incoming,
    has_ended: bool,
    upload: watch::Receiver<bool>,
    kept: Option<IdleUpstream>,
    upstreams: UpstreamPool,
}

impl Drop for UpstreamResponseBody {
    fn drop(&mut self) {
        let is_complete =
            (self.has_ended || self.body.is_end_stream()) && self.upload.has_changed().is_err();
        let mut idle = lock(&self.upstreams.0.idle);
        if is_complete && idle.len() < PROXY_IDLE_CONNECTIONS_MAX {
            idle.extend(self.kept.take());
        }
    }
}

impl hyper::body::Body for UpstreamResponseBody {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        loop {
            let frame = ready!(Pin::new(&mut self.body).poll_frame(cx));
            self.has_ended = frame.is_none();
            // HTTP/2 would pass trailers on, whose fields nothing has checked.
            if !matches!(&frame, Some(Ok(frame)) if frame.is_trailers()) {
                return Poll::Ready(frame.map(|frame| frame.map_err(BodyError::from)));
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// A request body that reports its progress. hyper drops it when it is sent.
struct TrackedUploadBody {
    body: Body,
    awaits_visitor: watch::Sender<bool>,
}

impl hyper::body::Body for TrackedUploadBody {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let frame = Pin::new(&mut self.body).poll_frame(cx);
        self.awaits_visitor.send_replace(frame.is_pending());
        frame
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// Sends a request, and waits for the head of its response. The timeout begins after the upload, or when the server
/// stops reading it.
async fn send_request(
    mut upstream: BackendConnection,
    request: Request<Body>,
) -> Result<StartedExchange, ProxyError> {
    let (awaits_visitor, mut progress) = watch::channel(false);
    let request = request.map(|body| TrackedUploadBody { body, awaits_visitor }.boxed_unsync());
    let deadline = async {
        loop {
            match timeout(PROXY_RESPONSE_TIMEOUT, progress.changed()).await {
                Ok(Ok(())) => {}
                Ok(Err(_)) => return sleep(PROXY_RESPONSE_TIMEOUT).await,
                Err(_) if *progress.borrow() => {}
                Err(_) => return,
            }
        }
    };
    let response = tokio::select! {
        response = upstream.send(request) => response.map_err(ProxyError::Http)?,
        () = deadline => return Err(ProxyError::Timeout),
    };
    Ok(StartedExchange { upstream, response, upload: progress })
}

impl ProxyError {
    fn to_error_page(&self, host: &Name) -> Response<Body> {
        tracing::debug!(error = ?self, "a server behind the gateway gave no response");
        let host = host.to_host();
        let text = match self {
            ProxyError::Timeout => {
                let minutes = PROXY_RESPONSE_TIMEOUT.as_secs() / 60;
                let text =
                    format!("{host} got the request, and sent no response in {minutes} minutes.");
                let title = "The server does not answer";
                return error_page(StatusCode::GATEWAY_TIMEOUT, title, &text);
            }
            ProxyError::Http(error) if error.is_parse() => {
                format!(
                    "{host} answered, but not with valid HTTP.\nIt may expect another protocol."
                )
            }
            ProxyError::Http(_) => {
                format!("The connection to {host} ended before a response came.")
            }
            ProxyError::Unsupported => {
                format!(
                    "{host} answered with a protocol or a transfer coding that was not requested."
                )
            }
        };
        error_page(StatusCode::BAD_GATEWAY, "The server sent no valid response", &text)
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use futures_util::stream;
    use http_body_util::StreamBody;
    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    #[expect(clippy::disallowed_methods, reason = "the paused clock of this test")]
    async fn the_timeout_begins_after_the_upload() {
        let (gateway, _silent_server) = tokio::io::duplex(4096);
        let begun = Instant::now();
        let upload_time = 2 * PROXY_RESPONSE_TIMEOUT;
        let upload = stream::once(async move {
            sleep(upload_time).await;
            Ok::<_, BodyError>(Frame::data(Bytes::from_static(b"late")))
        });
        let request = Request::post("/").body(StreamBody::new(upload).boxed_unsync()).unwrap();
        let error = exchange_on_new_stream(Box::new(gateway), request).await.err().unwrap();
        assert_eq!(begun.elapsed(), upload_time + PROXY_RESPONSE_TIMEOUT);
        assert_eq!(error.to_error_page(&Name::root()).status(), StatusCode::GATEWAY_TIMEOUT);
    }

    #[tokio::test(start_paused = true)]
    async fn an_upload_that_is_not_read_times_out() {
        let (gateway, _silent_server) = tokio::io::duplex(4096);
        let upload =
            stream::repeat_with(|| Ok::<_, BodyError>(Frame::data(Bytes::from_static(&[0; 4096]))));
        let request = Request::post("/").body(StreamBody::new(upload).boxed_unsync()).unwrap();
        let error = exchange_on_new_stream(Box::new(gateway), request).await.err().unwrap();
        assert_matches!(error, ProxyError::Timeout);
    }
}
