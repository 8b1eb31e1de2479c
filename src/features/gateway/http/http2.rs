//! Serves a connection by HTTP/2 (W2).
//!
//! Each request is given the form that it has in HTTP/1.1, so the router and the proxy know only one form. A WebSocket is
//! an extended CONNECT here (RFC 8441).

use std::{
    cell::RefCell,
    convert::Infallible,
    future::poll_fn,
    hash::{BuildHasher, RandomState},
    pin::{Pin, pin},
    sync::Arc,
    task::{Context, Poll},
};

use bytes::Bytes;
use data_encoding::BASE64;
use djdns_http::accept::ConnectionActivity;
use djdns_os::runtime;
use djdns_web::{
    http::body::{Body, BodyError},
    limits::WEB_BUFFER_BYTES,
};
use futures_util::future::BoxFuture;
use hyper::{
    Method, Request, Response, StatusCode, Uri,
    body::{Frame, Incoming, SizeHint},
    ext::Protocol,
    header::{self, HeaderValue},
    http::request,
    rt::Executor,
    server::conn::http2,
    service::service_fn,
};
use hyper_util::rt::TokioIo;
use tokio::{
    sync::{Semaphore, watch},
    time::{Sleep, sleep, timeout},
};

use super::{
    connection::GatewayConnection,
    pages::error_page,
    proxy::UpstreamPool,
    router::{GatewayRouter, HostNamingScheme},
    visitor::Visitor,
};
use crate::limits::{
    WEB_REQUEST_HEAD_TIMEOUT, WEB_STALL_TIMEOUT,
    https::{
        HTTP2_CONNECTION_WINDOW_BYTES, HTTP2_HEAD_BYTES_MAX, HTTP2_STREAM_WINDOW_BYTES,
        HTTP2_STREAMS_MAX,
    },
};

/// Answers the requests of one connection. Each stream takes a permit of `all_streams`.
pub(super) async fn serve_http2(
    router: Arc<GatewayRouter>,
    connection: GatewayConnection,
    visitor: Visitor,
    all_streams: Arc<Semaphore>,
) {
    let activity = connection.slot.activity.clone();
    let streams = StreamExecutor { open: watch::Sender::new(0), all: all_streams.clone() };
    let mut open = streams.open.subscribe();
    let upstreams = UpstreamPool::default();
    let service = service_fn(|mut request: Request<Incoming>| {
        activity.begin_request();
        request.extensions_mut().insert(upstreams.clone());
        let router = router.clone();
        let visitor = visitor.clone();
        let is_full = all_streams.available_permits() == 0;
        let answering: BoxFuture<'static, Result<Response<StallTrackingBody>, Infallible>> =
            Box::pin(async move {
                // hyper would send the body of an error page.
                let has_body = request.method() != Method::HEAD;
                let response = if is_full {
                    busy_response()
                } else {
                    serve_request(&router, request, &visitor).await
                };
                Ok(response
                    .map(|body| StallTrackingBody(if has_body { body } else { Body::default() })))
            });
        answering
    });
    let served = http2::Builder::new(streams)
        .enable_connect_protocol()
        .max_concurrent_streams(HTTP2_STREAMS_MAX)
        .max_header_list_size(HTTP2_HEAD_BYTES_MAX)
        .initial_stream_window_size(HTTP2_STREAM_WINDOW_BYTES)
        .initial_connection_window_size(HTTP2_CONNECTION_WINDOW_BYTES)
        .serve_connection(TokioIo::new(connection), service);
    let mut served = pin!(served);
    // An idle client is first asked to leave, so that it loses no request that is on its way.
    for _ in 0..2 {
        tokio::select! {
            ended = served.as_mut() => {
                if let Err(error) = ended {
                    tracing::debug!(%error, "a connection to the gateway ended");
                }
                return;
            }
            () = wait_until_idle(&mut open, &activity) => {}
        }
        served.as_mut().graceful_shutdown();
    }
}

/// Returns once a connection has had no stream for [`WEB_REQUEST_HEAD_TIMEOUT`].
async fn wait_until_idle(open: &mut watch::Receiver<usize>, activity: &ConnectionActivity) {
    while open.wait_for(|count| *count == 0).await.is_ok() {
        activity.end_response();
        activity.on_flushed();
        if !matches!(timeout(WEB_REQUEST_HEAD_TIMEOUT, open.changed()).await, Ok(Ok(()))) {
            return;
        }
    }
}

async fn serve_request(
    router: &Arc<GatewayRouter>,
    request: Request<Incoming>,
    visitor: &Visitor,
) -> Response<Body> {
    let (mut head, body) = request.into_parts();
    let fields = head.headers.iter().map(|(name, value)| name.as_str().len() + value.len());
    if fields.sum::<usize>() > WEB_BUFFER_BYTES {
        let status = StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE;
        let text = "Delete its cookies.";
        return error_page(status, "The request to this site is too large", text);
    }
    let proof = rewrite_head_to_http1(&mut head);
    let mut response = router
        .serve_request(Request::from_parts(head, body), visitor, HostNamingScheme::Plain)
        .await;
    let Some(proof) = proof else { return response };
    let is_proven = response.headers_mut().remove(header::SEC_WEBSOCKET_ACCEPT) == Some(proof);
    let switches = response.status() == StatusCode::SWITCHING_PROTOCOLS;
    if switches && is_proven {
        *response.status_mut() = StatusCode::OK;
        for name in [header::CONNECTION, header::UPGRADE, header::CONTENT_LENGTH] {
            response.headers_mut().remove(name);
        }
    } else if switches || response.status().is_success() {
        // Here every success would open the WebSocket.
        let text = "The server did not accept a WebSocket at this address.";
        return error_page(StatusCode::BAD_GATEWAY, "No WebSocket", text);
    }
    response
}

fn busy_response() -> Response<Body> {
    let text = "The programs of this machine have too many open requests.";
    error_page(StatusCode::SERVICE_UNAVAILABLE, "The gateway is busy", text)
}

/// Rewrites a head as RFC 9113 section 8 asks of an intermediary. For a WebSocket, returns the `Sec-WebSocket-Accept` with
/// which a server has to answer.
fn rewrite_head_to_http1(head: &mut request::Parts) -> Option<HeaderValue> {
    let headers = &mut head.headers;
    let authority =
        head.uri.authority().and_then(|authority| HeaderValue::from_str(authority.as_str()).ok());
    // A `Host` that differs stays, and the router refuses a request with two.
    if let Some(authority) =
        authority.filter(|authority| headers.get(header::HOST) != Some(authority))
    {
        headers.append(header::HOST, authority);
    }
    head.uri = head.uri.path_and_query().cloned().map_or_default(Uri::from);
    let crumbs: Vec<&[u8]> =
        headers.get_all(header::COOKIE).iter().map(HeaderValue::as_bytes).collect();
    if crumbs.len() > 1
        && let Ok(cookies) = HeaderValue::from_bytes(&crumbs.join(&b"; "[..]))
    {
        headers.insert(header::COOKIE, cookies);
    }
    head.extensions.get::<Protocol>().filter(|protocol| protocol.as_str() == "websocket")?;
    // The key only shows that the server knows WebSocket, so it need not be secret.
    let random = RandomState::new();
    let key = BASE64.encode([0, 1].map(|half| random.hash_one(half).to_be_bytes()).as_flattened());
    head.method = Method::GET;
    headers.insert(header::CONNECTION, HeaderValue::from_static("Upgrade"));
    headers.insert(header::UPGRADE, HeaderValue::from_static("websocket"));
    headers.insert(header::SEC_WEBSOCKET_KEY, HeaderValue::from_str(&key).ok()?);
    let digest = sha1_smol::Sha1::from(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11").digest();
    HeaderValue::from_str(&BASE64.encode(&digest.bytes())).ok()
}

tokio::task_local! {
    /// Runs while the client of this task's stream has not taken the last frame.
    static STALL: RefCell<Option<Pin<Box<Sleep>>>>;
}

/// Runs the task of each stream of one connection.
#[derive(Clone)]
struct StreamExecutor {
    open: watch::Sender<usize>,
    all: Arc<Semaphore>,
}

impl StreamExecutor {
    fn spawn_stream_task(&self, mut stream: BoxFuture<'static, ()>) {
        let open = self.open.clone();
        let permit = self.all.clone().try_acquire_owned();
        open.send_modify(|count| *count += 1);
        // Dropping a stalled stream resets it.
        let until_stalled = poll_fn(move |cx| match stream.as_mut().poll(cx) {
            Poll::Ready(()) => Poll::Ready(()),
            Poll::Pending => STALL.with(|stall| match &mut *stall.borrow_mut() {
                Some(stall) => stall.as_mut().poll(cx),
                None => Poll::Pending,
            }),
        });
        runtime::spawn(async move {
            STALL.scope(RefCell::new(None), until_stalled).await;
            open.send_modify(|count| *count -= 1);
            drop(permit);
        });
    }
}

impl<F: Future<Output = ()> + Send + 'static> Executor<F> for StreamExecutor {
    fn execute(&self, stream: F) {
        self.spawn_stream_task(Box::pin(stream));
    }
}

/// A response body that sets the [`STALL`] of its stream.
struct StallTrackingBody(Body);

impl hyper::body::Body for StallTrackingBody {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let frame = Pin::new(&mut self.0).poll_frame(cx);
        STALL.with(|stall| {
            stall.replace(frame.is_ready().then(|| Box::pin(sleep(WEB_STALL_TIMEOUT))))
        });
        frame
    }

    fn is_end_stream(&self) -> bool {
        self.0.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.0.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use djdns_web::http::body::from_bytes;
    use http_body_util::BodyExt;

    use super::*;

    #[test]
    fn a_request_gets_the_form_of_http1() {
        let request = Request::get("https://a.club/b?c").header("cookie", "a=1");
        let (mut head, ()) = request.header("cookie", "b=2").body(()).unwrap().into_parts();
        assert_eq!(rewrite_head_to_http1(&mut head), None);
        assert_eq!(head.uri, "/b?c");
        assert_eq!(head.headers["host"], "a.club");
        assert_eq!(head.headers["cookie"], "a=1; b=2");
    }

    #[tokio::test(start_paused = true)]
    async fn a_stream_that_is_not_read_is_ended() {
        let streams =
            StreamExecutor { open: watch::Sender::new(0), all: Arc::new(Semaphore::new(2)) };
        streams.execute(pending());
        streams.execute(async {
            StallTrackingBody(from_bytes("a")).frame().await;
            pending::<()>().await;
        });
        sleep(WEB_STALL_TIMEOUT / 2).await;
        assert_eq!((*streams.open.borrow(), streams.all.available_permits()), (2, 0));
        sleep(WEB_STALL_TIMEOUT).await;
        assert_eq!((*streams.open.borrow(), streams.all.available_permits()), (1, 1));
    }
}
