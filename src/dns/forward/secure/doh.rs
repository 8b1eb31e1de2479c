//! DNS over HTTPS (RFC 8484) with HTTP/2: one POST per question, many on one connection.
//!
//! GET would put the question into the URL, which servers log and which is a third longer. Its advantage,
//! HTTP caches, does not exist on a direct connection. Requests have no cookies and no user agent.

use std::time::Duration;

use bytes::Bytes;
use h2::client::{self, Connection, SendRequest};
use http::{HeaderMap, Request, Response, StatusCode, Uri, header};
use tokio::io::{AsyncRead, AsyncWrite};

use super::{Activity, Trouble};
use crate::{
    forward::{
        exchange::{Question, heard},
        reply::KeptResponse,
    },
    limits::{SECURE_HEADERS_BYTES_MAX, SECURE_WAITING_MAX},
};

/// Content type of DNS messages (RFC 8484 section 6).
const DNS_MESSAGE_CONTENT_TYPE: &str = "application/dns-message";

/// Builds the URL for questions.
///
/// # Errors
/// A sentence, if the parts form no valid URL.
pub(crate) fn build_query_url(host: &str, port: u16, path: &str) -> Result<Uri, String> {
    let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
    let authority = if port == 443 { host } else { format!("{host}:{port}") };
    let url = Uri::builder().scheme("https").authority(authority).path_and_query(path).build();
    url.map_err(|error| format!("its URL is invalid: {error}"))
}

/// Starts HTTP/2 on a stream. Returns the sender, and the connection task that has to run meanwhile.
///
/// # Errors
/// [`Trouble::Http`].
pub(crate) async fn start_http2<S: AsyncRead + AsyncWrite + Unpin>(
    stream: S,
) -> Result<(SendRequest<Bytes>, Connection<S, Bytes>), Trouble> {
    let mut builder = client::Builder::new();
    builder.enable_push(false).max_header_list_size(SECURE_HEADERS_BYTES_MAX);
    builder.initial_max_send_streams(SECURE_WAITING_MAX);
    builder.handshake(stream).await.map_err(|error| from_h2_error(&error))
}

/// Sends one question and returns the answer.
///
/// # Errors
/// [`Trouble`].
pub(crate) async fn send_query(
    send: SendRequest<Bytes>,
    url: &Uri,
    question: &Question,
    activity: &Activity,
) -> Result<KeptResponse, Trouble> {
    // With id 0, equal questions have equal bytes (RFC 8484 section 4.1).
    let (message, asked) = question.padded(0);
    let request = build_request(url, message.len())?;
    let mut send = send.ready().await.map_err(|error| from_h2_error(&error))?;
    let (response, mut body) =
        send.send_request(request, false).map_err(|error| from_h2_error(&error))?;
    body.send_data(message.into(), true).map_err(|error| from_h2_error(&error))?;
    let response = response.await.map_err(|error| from_h2_error(&error))?;
    activity.record_response();
    check_response(&response)?;
    let age = http_cache_age(response.headers());
    let mut content = read_body(response.into_body()).await?;
    let mut kept = heard(&mut content, &asked).map_err(Trouble::Fault)?;
    kept.age(age);
    Ok(kept)
}

/// Builds the head of a request for a message of this length.
pub(crate) fn build_request(url: &Uri, length: usize) -> Result<Request<()>, Trouble> {
    let request = Request::post(url.clone())
        .header(header::ACCEPT, DNS_MESSAGE_CONTENT_TYPE)
        .header(header::CONTENT_TYPE, DNS_MESSAGE_CONTENT_TYPE)
        .header(header::CONTENT_LENGTH, length)
        .body(());
    request.map_err(|error| Trouble::Connect(error.to_string()))
}

/// Checks that the response contains a DNS message. A DNS error comes with status 200 too (RFC 8484 section
/// 4.2.1). Other statuses have no message, and redirects are not followed.
pub(crate) fn check_response<B>(response: &Response<B>) -> Result<(), Trouble> {
    let status = response.status().as_u16();
    match response.status() {
        StatusCode::OK => {}
        StatusCode::TOO_MANY_REQUESTS => {
            let pause = retry_after(response.headers()).unwrap_or_default();
            return Err(Trouble::Overload { status, pause: Some(pause) });
        }
        // Without a time it may concern only this name.
        StatusCode::SERVICE_UNAVAILABLE => {
            return Err(Trouble::Overload { status, pause: retry_after(response.headers()) });
        }
        other if other.is_server_error() => return Err(Trouble::ServerStatus(status)),
        _ => return Err(Trouble::Status(status)),
    }
    let content_type = response.headers().get(header::CONTENT_TYPE);
    let content_type = content_type.and_then(|value| value.to_str().ok()).unwrap_or_default();
    let bare = content_type.split(';').next().unwrap_or_default().trim();
    match bare.eq_ignore_ascii_case(DNS_MESSAGE_CONTENT_TYPE) {
        true => Ok(()),
        false => Err(Trouble::ContentType(bare.chars().take(CONTENT_TYPE_CHARS_SHOWN).collect())),
    }
}

/// The pause that a server asks for (RFC 9110 section 10.2.3). A date is compared with the server's own clock.
fn retry_after(headers: &HeaderMap) -> Option<Duration> {
    let text = |name| headers.get(name)?.to_str().ok();
    let date = |name| httpdate::parse_http_date(text(name)?).ok();
    match text(header::RETRY_AFTER)?.trim().parse() {
        Ok(seconds) => Some(Duration::from_secs(seconds)),
        Err(_) => date(header::RETRY_AFTER)?.duration_since(date(header::DATE)?).ok(),
    }
}

/// Characters of a wrong content type that are shown (choice).
const CONTENT_TYPE_CHARS_SHOWN: usize = 40;

/// Seconds that an HTTP cache has kept the answer (RFC 8484 section 5.1, RFC 9111 section 5.1).
pub(crate) fn http_cache_age(headers: &HeaderMap) -> u32 {
    let age = headers.get(header::AGE).and_then(|value| value.to_str().ok());
    age.map_or(0, |text| text.trim().parse().unwrap_or(0))
}

/// Reads the body, up to the size of a DNS message.
async fn read_body(mut body: h2::RecvStream) -> Result<Vec<u8>, Trouble> {
    let mut content = Vec::new();
    while let Some(part) = body.data().await {
        let part = part.map_err(|_| Trouble::Cut)?;
        let _ = body.flow_control().release_capacity(part.len());
        if content.len() + part.len() > usize::from(u16::MAX) {
            return Err(Trouble::TooLong);
        }
        content.extend_from_slice(&part);
    }
    Ok(content)
}

fn from_h2_error(error: &h2::Error) -> Trouble {
    match error.is_io() || error.is_go_away() && error.is_remote() {
        true => Trouble::Closed,
        false => Trouble::Http(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn url_has_port_and_brackets_where_needed() {
        let check = |host, port, expect: &str| {
            assert_eq!(build_query_url(host, port, "/dns-query").unwrap().to_string(), expect);
        };
        check("dns.example", 443, "https://dns.example/dns-query");
        check("dns.example", 8443, "https://dns.example:8443/dns-query");
        check("2001:db8::1", 443, "https://[2001:db8::1]/dns-query");
    }

    #[test]
    fn only_dns_messages_with_status_200_are_read() {
        let response = |status: u16, content_type: &str| {
            let response = Response::builder().status(status);
            check_response(&response.header("content-type", content_type).body(()).unwrap())
        };
        assert!(response(200, "application/dns-message").is_ok());
        assert!(response(200, "Application/DNS-message; charset=x").is_ok());
        assert_matches!(response(200, "text/html"), Err(Trouble::ContentType(_)));
        assert_matches!(response(302, DNS_MESSAGE_CONTENT_TYPE), Err(Trouble::Status(302)));
        assert_matches!(response(502, "text/html"), Err(Trouble::ServerStatus(502)));
    }

    #[test]
    fn an_overloaded_server_names_its_pause() {
        let pause = |status: u16, retry_after: &str| {
            let response = Response::builder()
                .status(status)
                .header("date", "Tue, 05 Jan 2027 10:00:00 GMT")
                .header("retry-after", retry_after);
            match check_response(&response.body(()).unwrap()) {
                Err(Trouble::Overload { pause, .. }) => pause.map(|pause| pause.as_secs()),
                other => panic!("{other:?}"),
            }
        };
        assert_eq!(pause(429, "60"), Some(60));
        assert_eq!(pause(503, "Tue, 05 Jan 2027 10:02:00 GMT"), Some(120));
        assert_eq!([pause(429, "soon"), pause(503, "soon")], [Some(0), None]);
    }
}
