//! Requests a blocklist from its server, by djdns's own resolver and proxy settings.
//!
//! A redirect never leads from https to http, or from the internet into a private network. Only the server that the user has named
//! gets the URL's login.

use std::{
    io::{self, ErrorKind, Read},
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context as _, ensure};
use djdns_api::block::{BlockListFault, BlockListFaultKind as Kind};
use djdns_base::{time::Tick, util::octets};
use djdns_beacon::scope::is_global;
use djdns_dns::{Answer, Forward, OutsideQuery, answer::Part, follow, query_name::QueryName};
use djdns_http::{connect, proxy_url::ProxyUrl};
use djdns_node::Node;
use djdns_os::{
    clock,
    runtime::{self, AbortOnDropTask, Spawner},
};
use djdns_page::{name::Name, record::RecordType};
use http_body_util::BodyExt as _;
use hyper::{
    Request, Response, StatusCode, Uri,
    body::{Body as _, Bytes, Incoming},
    client::conn::http1,
    header::{self, HeaderName},
};
use hyper_util::rt::TokioIo;
use percent_encoding::percent_decode_str;
use serde::{Deserialize, Serialize};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    time::timeout,
};
use url::{Position, Url};

use crate::limits::{
    BLOCK_DOWNLOAD_RATE_MIN, BLOCK_DOWNLOAD_REDIRECTS_MAX, BLOCK_DOWNLOAD_SILENCE,
    BLOCK_DOWNLOAD_TIME_MAX, BLOCK_LIST_VERSION_BYTES_MAX,
};

/// What tells one version of a list from the next.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ListVersion {
    /// The server's `ETag`, or the length and the time of a file.
    pub tag: Option<String>,
    /// The server's `Last-Modified`.
    pub modified: Option<String>,
}

#[derive(Clone)]
pub(super) struct Downloader {
    pub node: Arc<Node>,
    pub forward: Forward,
    /// The runtime to which the forwarder's sockets and timers belong.
    pub dns_runtime: Spawner,
    pub runtime: Spawner,
}

/// The body of a response. Reading it blocks, and fails if it is cut or too slow.
pub(super) struct Download {
    pub version: ListVersion,
    pub length: Option<u64>,
    body: Incoming,
    unread: Bytes,
    received: u64,
    began: Tick,
    runtime: Spawner,
    _connection: Connection,
}

type Connection = AbortOnDropTask<hyper::Result<()>>;

trait HttpStream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send> HttpStream for T {}

/// One request of a chain of redirects.
struct Hop {
    url: Url,
    /// Whether a server on the internet has led here.
    is_public_only: bool,
}

impl Downloader {
    /// Blocks until the head of the response has arrived. `None` if the server still has the `known` version.
    pub(super) fn open(
        &self,
        url: &Url,
        known: &ListVersion,
        proxy: Option<ProxyUrl>,
    ) -> Result<Option<Download>, BlockListFault> {
        // A task does this, because threads that the caller starts would inherit its low priority.
        let (downloader, url, known) = (self.clone(), url.clone(), known.clone());
        let task = self.runtime.spawn(async move {
            Box::pin(downloader.follow_redirects(&url, &known, proxy.as_ref())).await
        });
        self.runtime
            .block_on(task)
            .map_err(|error| BlockListFault::new(Kind::Unreachable, error))?
    }

    async fn follow_redirects(
        &self,
        first: &Url,
        known: &ListVersion,
        proxy: Option<&ProxyUrl>,
    ) -> Result<Option<Download>, BlockListFault> {
        let mut hop = Hop { url: first.clone(), is_public_only: false };
        for _ in 0..=BLOCK_DOWNLOAD_REDIRECTS_MAX {
            let exchange = Box::pin(self.exchange(&hop, first, known, proxy));
            let (response, connection, is_public) = timeout(BLOCK_DOWNLOAD_SILENCE, exchange)
                .await
                .map_err(|_| BlockListFault::new(Kind::Unreachable, "no response"))?
                .map_err(|error| BlockListFault::new(Kind::Unreachable, format!("{error:#}")))?;

            let status = response.status();
            if status == StatusCode::OK {
                return Ok(Some(Download::new(response, connection, self.runtime.clone())));
            }
            if status == StatusCode::NOT_MODIFIED && *known != ListVersion::default() {
                return Ok(None);
            }
            let location = read_header(&response, header::LOCATION);
            let Some(location) = location.filter(|_| status.is_redirection()) else {
                return Err(BlockListFault::new(Kind::HttpStatus, status));
            };
            hop = hop
                .redirect(location, is_public)
                .map_err(|cause| BlockListFault::new(Kind::Redirect, cause))?;
        }
        Err(BlockListFault::new(Kind::Redirect, "there are too many"))
    }

    /// Sends one request. Also returns whether the server may be on the internet.
    async fn exchange(
        &self,
        hop: &Hop,
        first: &Url,
        known: &ListVersion,
        proxy: Option<&ProxyUrl>,
    ) -> anyhow::Result<(Response<Incoming>, Connection, bool)> {
        let (tcp, is_public) = self.connect(hop, proxy).await?;
        let stream: Box<dyn HttpStream> = if hop.url.scheme() == "https" {
            Box::new(Box::pin(connect::start_tls(hop.host(), tcp)).await?)
        } else {
            Box::new(tcp)
        };

        let (mut sender, connection) =
            http1::Builder::new().title_case_headers(true).handshake(TokioIo::new(stream)).await?;
        let connection = AbortOnDropTask(runtime::spawn(connection));
        let response = sender.send_request(build_request(&hop.url, first, known)?).await?;
        Ok((response, connection, is_public))
    }

    async fn connect(
        &self,
        hop: &Hop,
        proxy: Option<&ProxyUrl>,
    ) -> anyhow::Result<(TcpStream, bool)> {
        let server = hop.url.host_str().unwrap_or_default();
        let target: Uri = format!("https://{server}:{}", hop.port()).parse()?;
        let proxy = connect::choose_proxy(proxy, &target).filter(|_| !hop.is_plainly_private());
        let Some(proxy) = proxy else { return self.connect_directly(hop).await };

        let proxied = async {
            let tunnel = connect::open_proxy_tunnel(&proxy, target).await;
            tunnel.map(|tcp| (tcp, true)).map_err(|error| format!("the proxy: {error:#}"))
        };
        let direct = async { self.connect_directly(hop).await.map_err(|error| error.to_string()) };
        connect::prefer_proxy(Box::pin(proxied), Box::pin(direct)).await.map_err(anyhow::Error::msg)
    }

    async fn connect_directly(&self, hop: &Hop) -> anyhow::Result<(TcpStream, bool)> {
        let mut ips = match hop.host().parse::<IpAddr>() {
            Ok(ip) => vec![ip],
            Err(_) => self.resolve(hop.host()).await?,
        };
        ips.retain(|ip| !hop.is_public_only || is_global(ip.to_canonical()));
        ensure!(!ips.is_empty(), "it redirects into a private network");

        let addresses = ips.into_iter().map(|ip| SocketAddr::new(ip, hop.port())).collect();
        let tcp = connect::connect_to_any(addresses).await?;
        let is_public = is_global(tcp.peer_addr()?.ip().to_canonical());
        Ok((tcp, is_public))
    }

    /// The addresses of a host, with the two families in turn. No list applies to it.
    async fn resolve(&self, host: &str) -> anyhow::Result<Vec<IpAddr>> {
        let name = Name::from_host(host.trim_end_matches('.')).context("its name is not valid")?;
        let [ipv4, ipv6] = [RecordType::A, RecordType::AAAA].map(|qtype| {
            self.dns_runtime.spawn(self.clone().look_up(QueryName::from(&name), qtype))
        });
        let (ipv4, ipv6) = (ipv4.await?, ipv6.await?);

        let mut ips = Vec::new();
        for turn in 0..ipv4.len().max(ipv6.len()) {
            ips.extend(ipv4.get(turn).into_iter().chain(ipv6.get(turn)).copied());
        }
        ensure!(!ips.is_empty(), "{host} does not resolve");

        // A connection to the address of a blocked name would reach this machine.
        ips.retain(|ip| !ip.is_unspecified());
        ensure!(!ips.is_empty(), "{host} is blocked");
        Ok(ips)
    }

    async fn look_up(self, name: QueryName, qtype: RecordType) -> Vec<IpAddr> {
        let view = self.node.view().load_full();
        let mut answer = Answer::look_up(&view, &name, qtype);
        if follow::continues_outside_pages(&answer, &name) {
            let wanted = OutsideQuery { name, qtype, dnssec_ok: false, checking_disabled: false };
            answer = follow::follow_aliases(&view, answer, wanted, &self.forward, None).await;
        }

        let sets = answer.answer.iter().filter(|set| set.rtype == qtype);
        sets.flat_map(Part::iter).filter_map(|record| octets::to_ip(record.rdata)).collect()
    }
}

impl Hop {
    /// An IPv6 address has no brackets here.
    fn host(&self) -> &str {
        self.url.host_str().unwrap_or_default().trim_matches(['[', ']'])
    }

    fn port(&self) -> u16 {
        self.url.port_or_known_default().unwrap_or_default()
    }

    /// Whether the URL alone shows that its server is not on the internet.
    fn is_plainly_private(&self) -> bool {
        match self.host().parse::<IpAddr>() {
            Ok(ip) => !is_global(ip.to_canonical()),
            Err(_) => self.host().trim_end_matches('.').rsplit('.').next() == Some("localhost"),
        }
    }

    /// The next request. `is_public` says whether this request's server may be on the internet.
    fn redirect(&self, location: &str, is_public: bool) -> Result<Hop, &'static str> {
        let url = self.url.join(location).map_err(|_| "its target is not a URL")?;
        let next = Hop { url, is_public_only: self.is_public_only || is_public };
        match (self.url.scheme(), next.url.scheme()) {
            (_, "https") | ("http", "http") => {}
            (_, "http") => return Err("it leads from https to http"),
            _ => return Err("its target is neither https nor http"),
        }
        if next.is_public_only && next.is_plainly_private() {
            return Err("it leads into a private network");
        }
        Ok(next)
    }
}

fn build_request(url: &Url, first: &Url, known: &ListVersion) -> anyhow::Result<Request<String>> {
    let mut request = Request::get(&url[Position::BeforePath..Position::AfterQuery])
        .header(header::HOST, &url[Position::BeforeHost..Position::AfterPort])
        .header(header::USER_AGENT, concat!("djdns/", env!("CARGO_PKG_VERSION")))
        .header(header::ACCEPT, "*/*")
        .header(header::ACCEPT_ENCODING, "gzip");
    if let Some(tag) = &known.tag {
        request = request.header(header::IF_NONE_MATCH, tag);
    }
    if let Some(modified) = &known.modified {
        request = request.header(header::IF_MODIFIED_SINCE, modified);
    }

    let login = format!("{}:{}", first.username(), first.password().unwrap_or_default());
    if login != ":" && url.origin() == first.origin() {
        let login = data_encoding::BASE64.encode(&Vec::from_iter(percent_decode_str(&login)));
        request = request.header(header::AUTHORIZATION, format!("Basic {login}"));
    }
    Ok(request.body(String::new())?)
}

fn read_header(response: &Response<Incoming>, name: HeaderName) -> Option<&str> {
    response.headers().get(name)?.to_str().ok()
}

/// How long a download may wait for its next bytes. It has to keep up a least rate, so that a trickle ends early too.
fn patience(elapsed: Duration, received: u64) -> Duration {
    let earned = Duration::from_secs(received / BLOCK_DOWNLOAD_RATE_MIN);
    let allowed = (BLOCK_DOWNLOAD_SILENCE + earned).min(BLOCK_DOWNLOAD_TIME_MAX);
    allowed.saturating_sub(elapsed).min(BLOCK_DOWNLOAD_SILENCE)
}

impl Download {
    fn new(response: Response<Incoming>, connection: Connection, runtime: Spawner) -> Download {
        let [tag, modified] = [header::ETAG, header::LAST_MODIFIED].map(|name| {
            let value = read_header(&response, name)?;
            (value.len() <= BLOCK_LIST_VERSION_BYTES_MAX).then(|| value.to_owned())
        });
        Download {
            version: ListVersion { tag, modified },
            length: response.body().size_hint().exact(),
            body: response.into_body(),
            unread: Bytes::new(),
            received: 0,
            began: clock::monotonic_now(),
            runtime,
            _connection: connection,
        }
    }
}

impl Read for Download {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.unread.is_empty() {
            let wait = patience(clock::monotonic_now().since(self.began), self.received);
            if wait.is_zero() {
                return Err(ErrorKind::TimedOut.into());
            }

            let body = &mut self.body;
            match self.runtime.block_on(async { timeout(wait, body.frame()).await }) {
                Ok(Some(Ok(frame))) => self.unread = frame.into_data().unwrap_or_default(),
                Ok(Some(Err(_))) => return Err(ErrorKind::UnexpectedEof.into()),
                Ok(None) => return Ok(0),
                Err(_) => return Err(ErrorKind::TimedOut.into()),
            }
            self.received += self.unread.len() as u64;
        }

        let count = buffer.len().min(self.unread.len());
        buffer[..count].copy_from_slice(&self.unread.split_to(count));
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_redirect_never_weakens_the_request() {
        for (from, is_public, to, is_followed) in [
            ("https://a.example/x", true, "/y", true),
            ("http://a.example/x", true, "https://b.example/y", true),
            ("https://a.example/x", true, "http://a.example/y", false),
            ("http://a.example/x", true, "file:///lists/ads.txt", false),
            ("http://a.example/x", true, "http://192.168.1.1/", false),
            ("http://a.example/x", true, "http://[::ffff:127.0.0.1]/", false),
            ("http://a.example/x", true, "http://app.localhost./", false),
            ("http://nas.lan/x", false, "http://192.168.1.1/", true),
        ] {
            let hop = Hop { url: from.parse().unwrap(), is_public_only: false };
            assert_eq!(hop.redirect(to, is_public).is_ok(), is_followed, "{from} to {to}");
        }
    }

    #[test]
    fn only_the_named_server_gets_the_login() {
        let first: Url = "https://ann:se%40cret@a.example/x".parse().unwrap();
        let login = |url: &str| {
            let request = build_request(&url.parse().unwrap(), &first, &ListVersion::default());
            request.unwrap().headers().get(header::AUTHORIZATION).cloned()
        };
        assert_eq!(login("https://a.example/y").unwrap(), "Basic YW5uOnNlQGNyZXQ=");
        assert_eq!(login("https://b.example/y"), None);
    }

    #[test]
    fn every_download_ends() {
        let minute = Duration::from_mins(1);
        assert_eq!(patience(minute, 100 * BLOCK_DOWNLOAD_RATE_MIN), BLOCK_DOWNLOAD_SILENCE);
        assert_eq!(patience(minute, 1000), Duration::ZERO);
        assert_eq!(patience(BLOCK_DOWNLOAD_TIME_MAX, 1 << 30), Duration::ZERO);
    }
}
