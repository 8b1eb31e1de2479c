//! DNS over HTTPS (RFC 8484) with HTTP/2: one query per request, many requests per connection.
//!
//! Only what the RFC requires is implemented: GET, HEAD and POST on one path, and a cache lifetime in each
//! response. There are no CORS headers, so that scripts in web pages cannot read the responses.

use std::{future::poll_fn, sync::Arc, time::Duration};

use bytes::Bytes;
use data_encoding::BASE64URL_NOPAD;
use futures_util::{StreamExt, stream::FuturesUnordered};
use h2::{
    Reason, RecvStream,
    server::{Connection, SendResponse},
};
use http::{HeaderValue, Method, Request, Response, StatusCode, header, request::Parts};
use tokio::{
    net::TcpStream,
    sync::OwnedSemaphorePermit,
    time::{sleep, timeout},
};
use tokio_rustls::server::TlsStream;

use super::{
    AnswerWithPermit, ClientSession, Handshaker, StreamContext,
    cork::{CorkHandle, CorkedStream},
    write_timeout::WriteTimeout,
};
use crate::{
    limits::{
        DNS_HTTP_REFUSED_BYTES_MAX, DNS_HTTP_TURNS, DNS_STREAM_QUERY_BYTES_MAX, DNS_STREAMS_MAX,
        DNS_TCP_IDLE, DNS_TCP_MESSAGE, SECURE_HEADERS_BYTES_MAX,
    },
    wire::smallest_ttl,
};

/// The path that accepts queries.
pub const PATH: &str = "/dns-query";

/// The content type of a DNS message (RFC 8484 section 6).
const DNS_MESSAGE_CONTENT_TYPE: &str = "application/dns-message";

type Http2Connection = Connection<WriteTimeout<TlsStream<CorkedStream>>, Bytes>;

/// Serves a connection until the client closes it, it is evicted, or the server shuts down.
pub(crate) async fn serve_connection(
    mut session: ClientSession,
    stream: TcpStream,
    handshaker: Handshaker,
) {
    let Some((mut line, cork)) = perform_handshakes(stream, &handshaker, &session).await else {
        return;
    };
    let streams = StreamContext::for_session(&session, DNS_HTTP_TURNS);
    let mut in_flight = FuturesUnordered::new();
    let mut shutdown = session.shutdown.clone();
    let stop = shutdown.wait_for_start();
    let idle = sleep(DNS_TCP_IDLE);
    tokio::pin!(stop, idle);
    let mut is_last = false;
    loop {
        let step = async {
            tokio::select! {
                biased;
                Some(()) = in_flight.next() => {
                    session.slot.record_activity(!in_flight.is_empty());
                    idle.set(sleep(idle_timeout(is_last)));
                }
                asked = line.accept() => {
                    let Some(Ok((request, respond))) = asked else { return false };
                    in_flight.push(answer_request(streams.clone(), request, respond));
                    session.slot.record_activity(true);
                }
                () = session.slot.wait_for_eviction() => return false,
                () = &mut stop, if !is_last => {
                    is_last = true;
                    line.graceful_shutdown();
                }
                () = &mut idle, if in_flight.is_empty() => {
                    if is_last {
                        return false;
                    }
                    is_last = true;
                    line.graceful_shutdown();
                    idle.set(sleep(idle_timeout(is_last)));
                }
            }
            true
        };
        if !cork.run_and_flush(step).await {
            return;
        }
    }
}

/// How long a connection may stay idle, or after GOAWAY how long it may take to finish.
fn idle_timeout(is_last: bool) -> Duration {
    if is_last { DNS_TCP_MESSAGE } else { DNS_TCP_IDLE }
}

/// Does the TLS handshake, in which the client must choose HTTP/2 (RFC 9113 section 3.2), and then that of
/// HTTP/2.
async fn perform_handshakes(
    stream: TcpStream,
    handshaker: &Handshaker,
    session: &ClientSession,
) -> Option<(Http2Connection, Arc<CorkHandle>)> {
    let stream = CorkedStream::new(stream);
    let config = handshaker.tls.current_configs().doh.clone();
    let stream = handshaker.accept_tls(stream, config, session).await?;
    if stream.get_ref().1.alpn_protocol() != Some(b"h2") {
        return None;
    }
    let mut builder = h2::server::Builder::new();
    builder
        .max_concurrent_streams(DNS_STREAMS_MAX)
        .max_header_list_size(SECURE_HEADERS_BYTES_MAX)
        .max_concurrent_reset_streams(DNS_STREAMS_MAX as usize);
    let cork = stream.get_ref().0.start_corking();
    let handshake = timeout(DNS_TCP_MESSAGE, builder.handshake(WriteTimeout::new(stream)));
    let handshake = cork.run_and_flush(handshaker.await_unless_evicted(handshake, session));
    Some((handshake.await?.ok()?.ok()?, cork))
}

/// Answers one request. Errors are ignored, because the client has gone or does not read.
async fn answer_request(
    streams: StreamContext,
    request: Request<RecvStream>,
    respond: SendResponse<Bytes>,
) {
    let (head, mut body) = request.into_parts();
    // HEAD gets the headers alone (RFC 9110 section 9.3.2).
    let is_bare = head.method == Method::HEAD;
    match read_dns_message(&head, &mut body).await {
        Ok(message) => match streams.answer_message(&message).await.ok() {
            Some(answered) => send_answer(respond, answered, is_bare).await,
            None => send_error(respond, &DohError::NO_QUESTION, is_bare),
        },
        Err(refusal) => {
            send_error(respond, &refusal, is_bare);
            // If the stream closed while the client is still sending, the client would lose the response.
            let _ = timeout(DNS_TCP_MESSAGE, discard_body(body)).await;
        }
    }
}

async fn discard_body(mut body: RecvStream) {
    let mut left = DNS_HTTP_REFUSED_BYTES_MAX;
    while let Some(Ok(part)) = body.data().await {
        let _ = body.flow_control().release_capacity(part.len());
        let Some(less) = left.checked_sub(part.len()) else { return };
        left = less;
    }
}

/// An HTTP error: its status and its text.
#[derive(Debug, PartialEq, Eq)]
struct DohError(StatusCode, &'static str);

impl DohError {
    const NO_QUESTION: DohError =
        DohError(StatusCode::BAD_REQUEST, "The content is not a DNS query.\n");
    const TOO_LONG: DohError =
        DohError(StatusCode::PAYLOAD_TOO_LARGE, "The DNS query is too long.\n");
    const INCOMPLETE_BODY: DohError =
        DohError(StatusCode::REQUEST_TIMEOUT, "The DNS query is incomplete.\n");
}

/// Reads the DNS message of a request.
async fn read_dns_message(head: &Parts, body: &mut RecvStream) -> Result<Vec<u8>, DohError> {
    if !is_post(head)? {
        return decode_query_string(head.uri.query().unwrap_or_default());
    }
    timeout(DNS_TCP_MESSAGE, read_body(body)).await.unwrap_or(Err(DohError::INCOMPLETE_BODY))
}

/// True for POST, false for GET and HEAD.
fn is_post(head: &Parts) -> Result<bool, DohError> {
    if head.uri.path() != PATH {
        return Err(DohError(StatusCode::NOT_FOUND, "DNS queries are answered at /dns-query.\n"));
    }
    if [Method::GET, Method::HEAD].contains(&head.method) {
        return Ok(false);
    }
    if head.method != Method::POST {
        let words = "Use GET or POST.\n";
        return Err(DohError(StatusCode::METHOD_NOT_ALLOWED, words));
    }
    let header = |name| head.headers.get(name).and_then(|value: &HeaderValue| value.to_str().ok());
    let kind = header(header::CONTENT_TYPE).unwrap_or_default();
    let bare = kind.split(';').next().unwrap_or_default().trim();
    if !bare.eq_ignore_ascii_case(DNS_MESSAGE_CONTENT_TYPE) {
        let words = "POST needs the content type application/dns-message.\n";
        return Err(DohError(StatusCode::UNSUPPORTED_MEDIA_TYPE, words));
    }
    let length = header(header::CONTENT_LENGTH).and_then(|text| text.parse::<u64>().ok());
    match length.is_some_and(|length| length > DNS_STREAM_QUERY_BYTES_MAX as u64) {
        true => Err(DohError::TOO_LONG),
        false => Ok(true),
    }
}

/// Reads the DNS message from the query string of a URL (RFC 8484 section 4.1.1).
fn decode_query_string(query: &str) -> Result<Vec<u8>, DohError> {
    let words = "GET needs the parameter `dns`: the query in base64url without padding.\n";
    let none = DohError(StatusCode::BAD_REQUEST, words);
    let Some(text) = query.split('&').find_map(|pair| pair.strip_prefix("dns=")) else {
        return Err(none);
    };
    match BASE64URL_NOPAD.decode(text.as_bytes()) {
        Ok(message) if message.len() > DNS_STREAM_QUERY_BYTES_MAX => Err(DohError::TOO_LONG),
        Ok(message) => Ok(message),
        Err(_) => Err(none),
    }
}

/// Reads the whole body.
async fn read_body(body: &mut RecvStream) -> Result<Vec<u8>, DohError> {
    let mut content = Vec::new();
    while let Some(part) = body.data().await {
        // The client has closed the stream, and reads no response.
        let part = part.map_err(|_| DohError::INCOMPLETE_BODY)?;
        let _ = body.flow_control().release_capacity(part.len());
        if content.len() + part.len() > DNS_STREAM_QUERY_BYTES_MAX {
            return Err(DohError::TOO_LONG);
        }
        content.extend_from_slice(&part);
    }
    Ok(content)
}

/// An answer in the buffers of HTTP/2, with its permit, which is released when the answer is sent.
struct BufferedResponse {
    bytes: Vec<u8>,
    _turn: OwnedSemaphorePermit,
}

impl AsRef<[u8]> for BufferedResponse {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

async fn send_answer(mut respond: SendResponse<Bytes>, answered: AnswerWithPermit, is_bare: bool) {
    let AnswerWithPermit { bytes, turn } = answered;
    let head = Response::builder()
        .header(header::CONTENT_TYPE, DNS_MESSAGE_CONTENT_TYPE)
        .header(header::CONTENT_LENGTH, bytes.len())
        .header(header::CACHE_CONTROL, format!("max-age={}", smallest_ttl(&bytes)));
    let Ok(head) = head.body(()) else { return };
    let Ok(mut body) = respond.send_response(head, is_bare) else { return };
    if is_bare {
        return;
    }
    let mut rest = Bytes::from_owner(BufferedResponse { bytes, _turn: turn });
    let sending = async {
        while !rest.is_empty() {
            body.reserve_capacity(rest.len());
            let Some(Ok(capacity)) = poll_fn(|context| body.poll_capacity(context)).await else {
                return;
            };
            let part = rest.split_to(capacity.min(rest.len()));
            if body.send_data(part, rest.is_empty()).is_err() {
                return;
            }
        }
    };
    if timeout(DNS_TCP_MESSAGE, sending).await.is_err() {
        respond.send_reset(Reason::CANCEL);
    }
}

fn send_error(mut respond: SendResponse<Bytes>, refusal: &DohError, is_bare: bool) {
    let DohError(status, words) = refusal;
    let mut head = Response::builder()
        .status(status)
        .header(header::CONTENT_TYPE, "text/plain")
        .header(header::CONTENT_LENGTH, words.len());
    if *status == StatusCode::METHOD_NOT_ALLOWED {
        head = head.header(header::ALLOW, "GET, HEAD, POST");
    }
    let Ok(head) = head.body(()) else { return };
    if let Ok(mut body) = respond.send_response(head, is_bare)
        && !is_bare
    {
        let _ = body.send_data(Bytes::from_static(words.as_bytes()), true);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_has_a_query_or_gets_an_error_status() {
        let check = |method: &str, path: &str, kind: &str, length: usize, expect: u16| {
            let request = Request::builder().method(method).uri(format!("https://localhost{path}"));
            let request = request.header("content-type", kind).header("content-length", length);
            let found = is_post(&request.body(()).unwrap().into_parts().0);
            let status = found.map_or_else(|refusal| refusal.0.as_u16(), |_| 200);
            assert_eq!(status, expect, "{method} {path} {kind} {length}");
        };
        let most = DNS_STREAM_QUERY_BYTES_MAX;
        check("POST", PATH, DNS_MESSAGE_CONTENT_TYPE, most, 200);
        check("POST", PATH, "Application/DNS-message; x=y", 29, 200);
        check("POST", PATH, DNS_MESSAGE_CONTENT_TYPE, most + 1, 413);
        check("POST", PATH, "text/plain", 29, 415);
        check("POST", PATH, "", 29, 415);
        check("POST", "/", DNS_MESSAGE_CONTENT_TYPE, 29, 404);
        check("GET", "/dns-query?dns=AAAA", "", 0, 200);
        check("GET", "/dns-query/", "", 0, 404);
        check("PUT", PATH, DNS_MESSAGE_CONTENT_TYPE, 29, 405);
        check("HEAD", PATH, "", 0, 200);
        check("HEAD", "/", "", 0, 404);
    }

    #[test]
    fn the_query_in_a_url_is_unpadded_base64url() {
        let check = |query: &str, expect: Result<&[u8], u16>| {
            let found = decode_query_string(query).map_err(|refusal| refusal.0.as_u16());
            assert_eq!(found.as_deref(), expect.as_ref().copied(), "{query}");
        };
        check("dns=-_8", Ok(&[0xfb, 0xff]));
        check("x=y&dns=AAAA&dns=BBBB", Ok(&[0, 0, 0]));
        check("dns=", Ok(&[]));
        for query in ["", "dns", "dns=+/8", "dns=-_8=", "dns=A", "DNS=AAAA"] {
            check(query, Err(400));
        }
        let text = |len| format!("dns={}", BASE64URL_NOPAD.encode(&vec![0; len]));
        assert!(decode_query_string(&text(DNS_STREAM_QUERY_BYTES_MAX)).is_ok());
        assert_eq!(
            decode_query_string(&text(DNS_STREAM_QUERY_BYTES_MAX + 1)),
            Err(DohError::TOO_LONG)
        );
    }
}
