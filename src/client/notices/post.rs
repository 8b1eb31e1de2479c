//! Posts a notice to an ntfy topic: the text is the body, and the title is a header.

use std::{
    net::{SocketAddr, ToSocketAddrs},
    time::Duration,
};

use anyhow::{Context, anyhow, ensure};
use bytes::Bytes;
use djdns_api::text::news::Notice;
use djdns_base::util::message::message;
use djdns_dns::forward::secure::{CertificateDateCheck, Roots, UpstreamTlsClient};
use http::{HeaderValue, Request, StatusCode, Uri, header};
use http_body_util::Full;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    time::timeout,
};

use crate::{ClientError, Result};

/// The time for a connection to one address, and for the response (choice).
const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
/// The most addresses of a server that are tried (choice).
const ADDRESSES_MAX: usize = 4;

trait HttpStream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send> HttpStream for T {}

/// An ntfy topic, with the header for a server that needs an access token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NtfyTopic {
    pub url: Uri,
    authorization: Option<HeaderValue>,
}

impl NtfyTopic {
    pub fn new(url: &str, token: Option<&str>) -> Result<NtfyTopic> {
        Ok(NtfyTopic {
            url: parse_topic_url(url)?,
            authorization: token.map(bearer_header).transpose()?,
        })
    }
}

fn bearer_header(token: &str) -> Result<HeaderValue> {
    let is_word = !token.is_empty() && token.bytes().all(|byte| byte.is_ascii_graphic());
    let header = HeaderValue::try_from(format!("Bearer {token}")).ok().filter(|_| is_word);
    let mut header = header.ok_or_else(|| {
        ClientError::invalid(
            message!("this is not an access token of ntfy")
                .cause("A token is one word that begins with tk_"),
        )
    })?;

    header.set_sensitive(true);
    Ok(header)
}

/// Reads the address of a topic.
pub(super) fn parse_topic_url(url: &str) -> Result<Uri> {
    let is_usable = |url: &Uri| {
        matches!(url.scheme_str(), Some("http" | "https"))
            && url.authority().is_some_and(|server| !server.as_str().contains('@'))
            && url.path() != "/"
    };
    url.parse().ok().filter(is_usable).ok_or_else(|| {
        ClientError::invalid(
            message!("this is not the address of an ntfy topic").cause(
                "An address looks like https://ntfy.sh/TOPIC, and has no user name or password",
            ),
        )
    })
}

pub(super) fn post_notice(topic: &NtfyTopic, notice: &Notice) -> anyhow::Result<()> {
    let url = &topic.url;
    let is_https = url.scheme_str() == Some("https");
    let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
    let port = url.port_u16().unwrap_or(if is_https { 443 } else { 80 });
    let addresses = (host, port).to_socket_addrs().context("its name does not resolve")?;
    let protocols: [&[u8]; 1] = [b"http/1.1"];
    let tls = is_https.then(|| {
        UpstreamTlsClient::new(host, &protocols, &Roots::of_system(), CertificateDateCheck::Checked)
    });
    let mut request = Request::post(url.path_and_query().map_or("/", |path| path.as_str()))
        .header(header::HOST, url.authority().map_or("", |server| server.as_str()))
        .header(header::CONNECTION, "close")
        .header(header::CONTENT_TYPE, "text/plain; charset=utf-8")
        .header("Title", notice.title().as_bytes())
        .body(Full::new(Bytes::from(notice.text.clone())))?;
    if let Some(authorization) = &topic.authorization {
        request.headers_mut().insert(header::AUTHORIZATION, authorization.clone());
    }
    if let Some(link) = &notice.link {
        // The app opens this address when the notice is tapped.
        request.headers_mut().insert("click", link.parse()?);
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let status = runtime.block_on(Box::pin(async {
        let mut stream: anyhow::Result<Box<dyn HttpStream>> = Err(anyhow!("it has no address"));
        for address in addresses.take(ADDRESSES_MAX) {
            let attempt = timeout(CONNECT_TIMEOUT, Box::pin(connect(address, tls.as_ref()))).await;
            stream = attempt.unwrap_or_else(|_| Err(anyhow!("it cannot be reached")));
            if stream.is_ok() {
                break;
            }
        }
        let response = timeout(RESPONSE_TIMEOUT, send_http_request(stream?, request)).await;
        response.map_err(|_| anyhow!("it did not respond in time"))?
    }))?;
    ensure!(status.is_success(), "it responded with {status}");
    Ok(())
}

async fn connect(
    address: SocketAddr,
    tls: Option<&UpstreamTlsClient>,
) -> anyhow::Result<Box<dyn HttpStream>> {
    let stream: Box<dyn HttpStream> = match tls {
        Some(tls) => Box::new(tls.connect(address).await?),
        None => Box::new(TcpStream::connect(address).await?),
    };
    Ok(stream)
}

async fn send_http_request(
    stream: Box<dyn HttpStream>,
    request: Request<Full<Bytes>>,
) -> anyhow::Result<StatusCode> {
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    // Its errors reach the sender.
    tokio::spawn(connection);
    Ok(sender.send_request(request).await?.status())
}
