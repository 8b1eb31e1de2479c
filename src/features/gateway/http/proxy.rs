//! The reverse proxy: passes one request to a service or an origin, and streams both bodies (W5).
//!
//! Each connection of a visitor keeps at most one connection to a server. That connection is never used for another
//! visitor, and only while the page still has the records for which it was opened.

mod guard;
pub(crate) mod headers;

pub(super) use headers::is_proxied;

use std::{
    pin::Pin,
    sync::{Arc, Mutex},
    task::{Context, Poll},
};

use bytes::Bytes;
use http_body_util::BodyExt;
use hyper::{
    Method, Request, Response, StatusCode,
    body::{Body as _, Frame, Incoming, SizeHint},
    client::conn::http1::{self, SendRequest},
    header::{self, HeaderValue},
    upgrade::{self, OnUpgrade},
};
use hyper_util::rt::TokioIo;
use tokio::{
    io::copy_bidirectional_with_sizes,
    sync::watch,
    time::{sleep, timeout},
};

use headers::Addresses;

use super::{
    backend::Backend,
    body::{Body, BodyError, full},
    origin,
    pages::error_page,
    visitor::{Stream, Visitor},
};
use crate::{
    features::gateway::{
        Destination, Lookup, WebName,
        limits::origins::{PROXY_RESPONSE_TIMEOUT, PROXY_TUNNEL_BUFFER_BYTES},
    },
    page::name::Name,
    runtime,
    util::mutex::lock,
};

/// Where a request goes, and who sent it.
pub(super) struct Route<'a> {
    pub backend: &'a dyn Backend,
    /// The name that the visitor asked for.
    pub host: &'a Name,
    pub name: &'a WebName,
    pub visitor: &'a Visitor,
}

/// The connection to a server that one connection of a visitor used last. It is an extension of each request.
#[derive(Clone, Default)]
pub(super) struct KeptConnection(Arc<Mutex<Option<Kept>>>);

struct Kept {
    host: Name,
    name: WebName,
    sender: SendRequest<Body>,
}

/// Why a connection gave no response.
#[derive(Debug)]
enum ProxyError {
    Http(hyper::Error),
    Timeout,
    /// The response changes the protocol unasked, or has a transfer coding other than `chunked`.
    Unsupported,
}

/// Passes a request to the server of a route, and returns its response or an error page.
pub(super) async fn forward(mut request: Request<Incoming>, route: &Route<'_>) -> Response<Body> {
    if request.method() == Method::CONNECT || headers::has_other_coding(request.headers()) {
        let text =
            "The gateway supports neither CONNECT nor transfer codings other than `chunked`.";
        return error_page(StatusCode::NOT_IMPLEMENTED, "This request is not supported", text);
    }
    let addresses = route.addresses(&request);
    if addresses.is_service
        && let Some(detour) = guard::detour(&request, &addresses, &route.name.name.to_host())
    {
        return detour;
    }
    let kept = request.extensions_mut().remove::<KeptConnection>().unwrap_or_default();
    let tunnel = headers::is_websocket(request.headers()).then(|| upgrade::on(&mut request));
    let (mut head, body) = request.into_parts();
    addresses.rewrite_request(&mut head, tunnel.is_some());
    if body.size_hint().exact().is_none() {
        head.headers.insert(header::TRANSFER_ENCODING, HeaderValue::from_static("chunked"));
    }

    // A server may close a kept connection at any moment, so only a request that may be sent twice uses it.
    let is_repeatable = head.method.is_idempotent() && body.is_end_stream();
    let before = lock(&kept.0).take();
    let usable =
        before.filter(|it| is_repeatable && it.host == *route.host && it.name == *route.name);
    let mut result = None;
    if let Some(Kept { sender, .. }) = usable {
        let request = Request::from_parts(head.clone(), full(""));
        result = Some(exchange(sender, request).await);
    }
    let result = match result {
        None | Some(Err(ProxyError::Http(_))) => match Box::pin(route.connect()).await {
            Ok(stream) => {
                let body = body.map_err(BodyError::from).boxed_unsync();
                exchange_on(stream, Request::from_parts(head, body)).await
            }
            Err(page) => return *page,
        },
        Some(result) => result,
    };
    let (sender, mut response) = match result {
        Ok(exchanged) => exchanged,
        Err(error) => return error.page(route.host),
    };

    let switches = response.status() == StatusCode::SWITCHING_PROTOCOLS;
    match tunnel {
        _ if headers::has_other_coding(response.headers()) => {
            return ProxyError::Unsupported.page(route.host);
        }
        Some(visitor) if switches && headers::is_websocket(response.headers()) => {
            runtime::spawn(join(visitor, upgrade::on(&mut response)));
        }
        _ if switches => return ProxyError::Unsupported.page(route.host),
        _ => {
            let (host, name) = (route.host.clone(), route.name.clone());
            *lock(&kept.0) = Some(Kept { host, name, sender });
        }
    }
    let (mut head, body) = response.into_parts();
    addresses.rewrite_response(&mut head, &|host| route.is_web_name(host));
    Response::from_parts(head, body.map_err(BodyError::from).boxed_unsync())
}

impl Route<'_> {
    fn addresses(&self, request: &Request<Incoming>) -> Addresses {
        let host = self.host.to_host();
        // The router has checked the host, but not that a request with an absolute URL repeats it in `Host`.
        let named = request.headers().get(header::HOST).and_then(|host| host.to_str().ok());
        let authority = request.uri().authority().map(http::uri::Authority::as_str).or(named);
        let authority = authority.unwrap_or_default().to_ascii_lowercase();
        let suffix = authority.strip_prefix(host.as_str()).unwrap_or_default().to_owned();
        let is_service = matches!(self.name.destination, Destination::Service(_));
        Addresses { scheme: self.visitor.scheme.as_str(), host, suffix, is_service }
    }

    fn is_web_name(&self, host: &str) -> bool {
        Name::from_host(host)
            .is_some_and(|name| matches!(self.backend.look_up(&name), Lookup::Found(_)))
    }

    async fn connect(&self) -> Result<Box<dyn Stream>, Box<Response<Body>>> {
        match &self.name.destination {
            Destination::Service(service) => {
                self.backend.open_service(service, self.name, self.visitor).await
            }
            Destination::Origin(found) => origin::connect(self.host, &self.name.name, found).await,
            Destination::Site(_) => {
                let text = "A site has no server.";
                Err(Box::new(error_page(StatusCode::BAD_GATEWAY, "Nothing to connect to", text)))
            }
        }
    }
}

type Exchanged = Result<(SendRequest<Body>, Response<Incoming>), ProxyError>;

async fn exchange_on(stream: Box<dyn Stream>, request: Request<Body>) -> Exchanged {
    // Small devices often expect the usual spelling of header names.
    let handshake = http1::Builder::new().title_case_headers(true).handshake(TokioIo::new(stream));
    let (sender, connection) = handshake.await.map_err(ProxyError::Http)?;
    // The task ends with its sender and the last body, to which it reports its errors.
    let task = runtime::spawn(connection.with_upgrades());
    // After a timeout the task may still be waiting to write.
    exchange(sender, request).await.inspect_err(|_| task.abort())
}

/// A request body that reports its progress. hyper drops it when it is sent.
struct Upload {
    body: Body,
    awaits_visitor: watch::Sender<bool>,
}

impl hyper::body::Body for Upload {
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
/// stops reading it: the gateway then does not notice that the visitor has left.
async fn exchange(mut sender: SendRequest<Body>, request: Request<Body>) -> Exchanged {
    sender.ready().await.map_err(ProxyError::Http)?;
    let (awaits_visitor, mut progress) = watch::channel(false);
    let response =
        sender.send_request(request.map(|body| Upload { body, awaits_visitor }.boxed_unsync()));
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
    tokio::select! {
        response = response => Ok((sender, response.map_err(ProxyError::Http)?)),
        () = deadline => Err(ProxyError::Timeout),
    }
}

/// Copies a WebSocket's bytes in both directions until it ends.
async fn join(visitor: OnUpgrade, server: OnUpgrade) {
    let Ok((visitor, server)) = tokio::try_join!(visitor, server) else { return };
    let (mut visitor, mut server) = (TokioIo::new(visitor), TokioIo::new(server));
    let size = PROXY_TUNNEL_BUFFER_BYTES;
    if let Err(error) = copy_bidirectional_with_sizes(&mut visitor, &mut server, size, size).await {
        tracing::debug!(%error, "a WebSocket ended with an error");
    }
}

impl ProxyError {
    fn page(&self, host: &Name) -> Response<Body> {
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
    use futures_util::stream;
    use http_body_util::StreamBody;
    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    #[expect(clippy::disallowed_methods, reason = "the paused clock of this test")]
    async fn the_timeout_begins_after_the_upload() {
        let (gateway, _silent_server) = tokio::io::duplex(4096);
        let (begun, upload_time) = (Instant::now(), 2 * PROXY_RESPONSE_TIMEOUT);
        let upload = stream::once(async move {
            sleep(upload_time).await;
            Ok::<_, BodyError>(Frame::data(Bytes::from_static(b"late")))
        });
        let request = Request::post("/").body(StreamBody::new(upload).boxed_unsync()).unwrap();
        let error = exchange_on(Box::new(gateway), request).await.unwrap_err();
        assert_eq!(begun.elapsed(), upload_time + PROXY_RESPONSE_TIMEOUT);
        assert_eq!(error.page(&Name::root()).status(), StatusCode::GATEWAY_TIMEOUT);
    }

    #[tokio::test(start_paused = true)]
    async fn an_upload_that_is_not_read_times_out() {
        let (gateway, _silent_server) = tokio::io::duplex(4096);
        let upload =
            stream::repeat_with(|| Ok::<_, BodyError>(Frame::data(Bytes::from_static(&[0; 4096]))));
        let request = Request::post("/").body(StreamBody::new(upload).boxed_unsync()).unwrap();
        let error = exchange_on(Box::new(gateway), request).await.unwrap_err();
        assert!(matches!(error, ProxyError::Timeout), "{error:?}");
    }
}
