//! The HTTP server's accept loop, ranges and metrics, the client for shared services, and outgoing connections with their proxies.
//!
//! It does not know pages: its caller supplies every response.
//!
//! Its content comes from [`StatusProvider`] and is built for each request. It runs on the shared runtime, so that
//! requests do not delay DNS answers. The number of connections is limited. Each gets one answer, within
//! [`HTTP_CONNECTION_TIME`].
//!
//! A page's id lets its holder copy the page. So only an [`Audience::Operator`] gets the console, and ids in metrics and health.
//!
//! Only requests that name this machine are answered. Otherwise a web site could read the status through a
//! browser on this machine, with a name that resolves to 127.0.0.1 (DNS rebinding). hyper's HTTP/1 is enough
//! for a few pages, without a framework.

#![warn(clippy::unwrap_used, unreachable_pub)]

use std::{
    convert::Infallible,
    io,
    net::{IpAddr, SocketAddr, TcpListener},
    sync::Arc,
    time::Duration,
};

use futures_util::future::BoxFuture;
use http_body_util::{BodyExt, Full, Limited};
use hyper::{
    Method, Request, Response, StatusCode,
    body::{Bytes, Incoming},
    header::{self, HeaderValue},
    server::conn::http1,
    service::service_fn,
};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::{sync::Semaphore, task::AbortHandle, time::timeout};

pub mod accept;
pub mod connect;
pub mod departure;
pub mod limits;
pub mod metrics;
pub mod proxy;
pub mod proxy_url;
pub mod range;
pub mod upload_socket;
pub mod upstream;

use std::fmt;

use accept::{AcceptedConnection, ConnectionTracker, HttpAcceptor};
use djdns_os::{
    runtime::{SharedRuntime, Spawner, spawn_blocking_with_permit},
    sockets::{allow_absent_address, for_listening},
};
use metrics::Family;
use proxy::ReverseProxyMarker;
pub use proxy::{ProxyNames, request_host};

use crate::limits::{
    HTTP_BACKLOG, HTTP_BODY_BYTES_MAX, HTTP_CONNECTION_TIME, HTTP_CONNECTIONS_MAX, HTTP_HEAD_TIME,
    HTTP_HEADERS_MAX, HTTP_REQUEST_BYTES_MAX,
};

/// The header `Server` of the console and the status server. A daemon recognises their ports by it, if another account runs them.
pub const SERVER_NAME: &str = "djdns";

/// The content of the HTTP server, built on request.
pub trait StatusProvider: Send + Sync {
    /// Whether the program that has connected from `peer` to `local` may send commands to the daemon.
    fn is_operator(&self, peer: SocketAddr, local: SocketAddr) -> bool;
    /// All metrics.
    fn metrics(&self, audience: Audience) -> Vec<Family>;
    /// The health of the node.
    fn health(&self, audience: Audience) -> Health;
    /// A page of the console. `None`: the server has none at this path.
    fn console(&self, request: &PageRequest<'_>) -> Option<Response<Full<Bytes>>>;
}

/// Who gets a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Audience {
    /// An account that may use the control socket, which gives it every page id anyway.
    Operator,
    /// Another account, another machine, or the visitor of a reverse proxy.
    Public,
}

/// The extension of a request that has the two ends of its connection.
#[derive(Clone, Copy)]
struct ConnectionEnds {
    peer: SocketAddr,
    local: SocketAddr,
}

/// A request for a page.
#[derive(Clone, Copy, Debug)]
pub struct PageRequest<'r> {
    /// Without the first slash.
    pub path: &'r str,
    pub query: &'r str,
    /// The name of this machine in the browser's address, without the port.
    pub host: &'r str,
}

/// A web site, which may take its time for an answer.
pub trait SiteHandler: Send + Sync + 'static {
    fn handle_request(&self, request: &Request<Bytes>, here: IpAddr) -> Response<Full<Bytes>>;

    /// The largest body that a request with this head may have.
    fn body_bytes_max(&self, _head: &Request<()>) -> usize {
        HTTP_BODY_BYTES_MAX
    }
}

/// The site of a [`StatusProvider`].
struct StatusSite(Arc<dyn StatusProvider>);

impl SiteHandler for StatusSite {
    fn handle_request(&self, request: &Request<Bytes>, here: IpAddr) -> Response<Full<Bytes>> {
        answer_status_request(request, here, &*self.0)
    }
}

/// The health of the node, with remedies for problems.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Health {
    /// Whether the node works. A health check may restart it otherwise.
    pub serves: bool,
    /// A summary, followed by what needs attention.
    pub words: Vec<String>,
    /// The same as JSON.
    pub json: String,
}

/// Decides whether a client may connect.
pub type Admits = Arc<dyn Fn(IpAddr) -> bool + Send + Sync>;

/// A bound socket that is not served yet.
pub struct Http {
    pub listener: TcpListener,
    pub routes: PreSiteRoutes,
}

/// The routes that a server handles before its site.
#[derive(Clone, Default)]
pub struct PreSiteRoutes {
    pub names: ProxyNames,
    endpoint: Option<Arc<dyn FeatureEndpoint>>,
}

/// A protocol that a feature serves on some paths. Its requests do not reach the site.
pub trait FeatureEndpoint: Send + Sync {
    fn serves_path(&self, path: &str) -> bool;

    fn handle_request<'a>(
        &'a self,
        request: &'a Request<Bytes>,
        client: IpAddr,
    ) -> EndpointFuture<'a>;
}

/// The response of an [`FeatureEndpoint`], once it is known.
pub type EndpointFuture<'a> = BoxFuture<'a, Response<Full<Bytes>>>;

/// A running HTTP server, which stops when this is dropped.
pub struct RunningServer {
    address: SocketAddr,
    accepting: AbortHandle,
    /// The runtime of a server that runs outside of a daemon.
    runtime: Option<SharedRuntime>,
}

impl Http {
    /// Binds the socket.
    ///
    /// # Errors
    /// If the address is not available.
    pub fn bind(address: SocketAddr) -> io::Result<Http> {
        let socket = for_listening(address)?;
        allow_absent_address(&socket, address)?;
        socket.set_nonblocking(true)?;
        socket.bind(&address.into())?;
        socket.listen(HTTP_BACKLOG)?;
        Ok(Http { listener: socket.into(), routes: PreSiteRoutes::default() })
    }

    /// Also answers requests for these names of reverse proxies.
    pub fn with_proxy_names(mut self, names: ProxyNames) -> Http {
        self.routes.names = names;
        self
    }

    /// Also serves the paths of an endpoint.
    pub fn with_endpoint(mut self, endpoint: Arc<dyn FeatureEndpoint>) -> Http {
        self.routes.endpoint = Some(endpoint);
        self
    }

    /// Serves the status to clients that `admits` accepts.
    pub fn serve_status(
        self,
        runtime: &Spawner,
        shown: Arc<dyn StatusProvider>,
        admits: Admits,
    ) -> io::Result<RunningServer> {
        self.serve_site(runtime, Arc::new(StatusSite(shown)), admits, HTTP_CONNECTION_TIME)
    }

    /// Serves a site to clients that `admits` accepts. Each request may take as long as `time_limit`.
    ///
    /// # Errors
    /// If the socket cannot be registered with the runtime.
    pub fn serve_site(
        self,
        runtime: &Spawner,
        site: Arc<dyn SiteHandler>,
        admits: Admits,
        time_limit: Duration,
    ) -> io::Result<RunningServer> {
        let Http { listener, routes } = self;
        let server = HttpAcceptor {
            name: "the HTTP server",
            admits,
            connections: ConnectionTracker::new(HTTP_CONNECTIONS_MAX),
            converse: Box::new(move |client| {
                Box::pin(serve_connection(client, site.clone(), routes.clone(), time_limit))
            }),
        };
        server.start(runtime, listener)
    }
}

impl RunningServer {
    /// Starts a server on a runtime that ends with it.
    pub fn start_on_own_runtime(
        start: impl FnOnce(&Spawner) -> io::Result<RunningServer>,
    ) -> io::Result<RunningServer> {
        let runtime = SharedRuntime::start()?;
        let mut serving = start(runtime.spawner())?;
        serving.runtime = Some(runtime);
        Ok(serving)
    }

    /// The address of the server.
    pub fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for RunningServer {
    fn drop(&mut self) {
        self.accepting.abort();
    }
}

/// Answers one request.
async fn serve_connection(
    client: AcceptedConnection,
    site: Arc<dyn SiteHandler>,
    routes: PreSiteRoutes,
    time_limit: Duration,
) {
    let AcceptedConnection { stream, peer: client, local: here, slot } = client;
    let service = service_fn(|mut request: Request<Incoming>| {
        slot.activity.begin_request();
        routes.names.mark_if_proxied(&mut request);
        request.extensions_mut().insert(ConnectionEnds { peer: client, local: here });
        let site = site.clone();
        let endpoint = routes.endpoint.clone();
        let [here, client] = [here, client].map(|address| address.ip().to_canonical());
        async move {
            let mut response = dispatch_request(site, endpoint, request, here, client).await;
            response.headers_mut().insert(header::SERVER, HeaderValue::from_static(SERVER_NAME));
            Ok::<_, Infallible>(response)
        }
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(HTTP_HEAD_TIME)
        .max_headers(HTTP_HEADERS_MAX)
        .max_buf_size(HTTP_REQUEST_BYTES_MAX)
        .keep_alive(false)
        .serve_connection(TokioIo::new(stream), service);
    match timeout(time_limit, connection).await {
        Ok(Ok(())) => {}
        Ok(Err(error)) => tracing::debug!(%error, "a client of the HTTP server disconnected"),
        Err(_) => tracing::debug!("a client of the HTTP server timed out"),
    }
}

/// Asks a site on a thread of its own, so that a page of much does not delay a health check.
async fn dispatch_request(
    site: Arc<dyn SiteHandler>,
    endpoint: Option<Arc<dyn FeatureEndpoint>>,
    request: Request<Incoming>,
    here: IpAddr,
    client: IpAddr,
) -> Response<Full<Bytes>> {
    let (parts, body) = request.into_parts();
    let head = Request::from_parts(parts, ());
    let bytes_max = site.body_bytes_max(&head);
    let Ok(body) = Limited::new(body, bytes_max).collect().await else {
        let words = format!("The body has more than {bytes_max} bytes.\n");
        return plain_text_response(StatusCode::PAYLOAD_TOO_LARGE, words);
    };
    let request = head.map(|()| body.to_bytes());
    if let Some(endpoint) = endpoint.filter(|endpoint| endpoint.serves_path(request.uri().path())) {
        return endpoint.handle_request(&request, client).await;
    }
    static HANDLER_PERMITS: Semaphore = Semaphore::const_new(HTTP_CONNECTIONS_MAX);
    let answered =
        spawn_blocking_with_permit(&HANDLER_PERMITS, move || site.handle_request(&request, here))
            .await;
    answered.unwrap_or_else(|error| {
        tracing::error!(%error, "an HTTP request failed");
        plain_text_response(StatusCode::INTERNAL_SERVER_ERROR, HandlerPanicError.to_string())
    })
}

/// The body of the response when a [`SiteHandler`] has panicked.
pub(crate) struct HandlerPanicError;

fn answer_status_request<B>(
    request: &Request<B>,
    here: IpAddr,
    shown: &dyn StatusProvider,
) -> Response<Full<Bytes>> {
    if let Some(refused) = refuse_bad_host_or_prefetch(request, here) {
        return refused;
    }
    if ![Method::GET, Method::HEAD].contains(request.method()) {
        let mut response =
            plain_text_response(StatusCode::METHOD_NOT_ALLOWED, "Use GET.\n".to_owned());
        response.headers_mut().insert(header::ALLOW, HeaderValue::from_static("GET, HEAD"));
        return response;
    }

    let audience = find_audience(request, shown);
    match request.uri().path() {
        "/metrics" => {
            let text = metrics::text(&shown.metrics(audience));
            build_response(StatusCode::OK, metrics::CONTENT_TYPE, text)
        }
        "/health" => {
            let Health { serves, words, json } = shown.health(audience);
            let status = if serves { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
            if request.uri().query() == Some("format=json") {
                return build_response(status, "application/json", json + "\n");
            }
            plain_text_response(status, words.join("\n") + "\n")
        }
        _ if audience == Audience::Public => {
            plain_text_response(StatusCode::FORBIDDEN, ConsoleRefusal.to_string())
        }
        path => {
            if is_cross_site_embed(request) {
                let words = "Other web sites may link to this page, but not load it.\n";
                return plain_text_response(StatusCode::FORBIDDEN, words.to_owned());
            }
            let asked = PageRequest {
                path: path.strip_prefix('/').unwrap_or(path),
                query: request.uri().query().unwrap_or_default(),
                host: request_host(request).unwrap_or_default(),
            };
            shown.console(&asked).unwrap_or_else(|| {
                let words = "Not found. Use /, /metrics or /health.\n";
                plain_text_response(StatusCode::NOT_FOUND, words.to_owned())
            })
        }
    }
}

/// The body of the response to a request for the console from [`Audience::Public`].
pub(crate) struct ConsoleRefusal;

fn find_audience<B>(request: &Request<B>, shown: &dyn StatusProvider) -> Audience {
    // A reverse proxy may run as root or in the daemon's account, and still speaks for others.
    let is_proxied = request.extensions().get::<ReverseProxyMarker>().is_some()
        || proxy::is_proxied(request.headers());
    match request.extensions().get::<ConnectionEnds>() {
        Some(ends) if !is_proxied && shown.is_operator(ends.peer, ends.local) => Audience::Operator,
        _ => Audience::Public,
    }
}

/// Whether another web site loads a page as a part of its own, by which it could keep this machine busy (Fetch Metadata).
/// A link to the page is fine.
fn is_cross_site_embed<B>(request: &Request<B>) -> bool {
    let is = |name: &str, values: &[&[u8]]| {
        request.headers().get(name).is_none_or(|value| values.contains(&value.as_bytes()))
    };
    !is("sec-fetch-site", &[b"none", b"same-origin"]) && !is("sec-fetch-dest", &[b"document"])
}

/// Whether a browser loads a page in advance. Any web site can cause that, and Chromium then sends `Sec-Fetch-Site: none`
/// as if the user had typed the address.
pub fn is_prefetch(headers: &hyper::HeaderMap) -> bool {
    headers.contains_key("sec-purpose")
}

/// Refuses requests that do not name this machine or name several, and prefetches.
pub fn refuse_bad_host_or_prefetch<B>(
    request: &Request<B>,
    here: IpAddr,
) -> Option<Response<Full<Bytes>>> {
    if request.headers().get_all(header::HOST).iter().nth(1).is_some() {
        // Programs would disagree on which of them counts (RFC 9112 section 3.2).
        let words = "The request has more than one Host header.\n";
        return Some(plain_text_response(StatusCode::BAD_REQUEST, words.to_owned()));
    }
    if is_prefetch(request.headers()) {
        return Some(plain_text_response(
            StatusCode::FORBIDDEN,
            "This page is not loaded in advance.\n".to_owned(),
        ));
    }
    (!is_host_allowed(request, here)).then(|| {
        plain_text_response(StatusCode::MISDIRECTED_REQUEST, WRONG_HOST_MESSAGE.to_owned())
    })
}

pub const WRONG_HOST_MESSAGE: &str = "Wrong host name. Use localhost or the address of this machine.\n\
    The name of a reverse proxy has to be listed in `http-names` in the daemon's configuration.\n";

/// Whether the request names this machine: `localhost`, the address of the connection, or a configured reverse
/// proxy. The port may differ, for example in a tunnel.
pub fn is_host_allowed<B>(request: &Request<B>, here: IpAddr) -> bool {
    if request.extensions().get::<ReverseProxyMarker>().is_some() {
        return true;
    }
    let Some(host) = request_host(request) else { return false };
    let inside = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
    match inside.unwrap_or(host).parse::<IpAddr>() {
        Ok(address) => {
            let address = address.to_canonical();
            address == here || here.is_loopback() && address.is_loopback()
        }
        Err(_) => host.eq_ignore_ascii_case("localhost"),
    }
}

pub fn plain_text_response(status: StatusCode, text: String) -> Response<Full<Bytes>> {
    build_response(status, "text/plain; charset=utf-8", text)
}

fn build_response(
    status: StatusCode,
    content_type: &'static str,
    body: String,
) -> Response<Full<Bytes>> {
    let policy = "default-src 'none'; style-src 'unsafe-inline'";
    build_uncached_response(status, content_type, policy, Full::new(body.into()))
}

/// A response that a browser neither stores nor takes for another type. `policy` is its Content-Security-Policy.
pub fn build_uncached_response<B>(
    status: StatusCode,
    content_type: &'static str,
    policy: &'static str,
    body: B,
) -> Response<B> {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    let headers = [
        (header::CONTENT_TYPE, content_type),
        (header::CACHE_CONTROL, "no-store"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::CONTENT_SECURITY_POLICY, policy),
    ];
    for (name, value) in headers {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}

impl fmt::Display for HandlerPanicError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "The response could not be created. See `djdns logs` for the cause.")
    }
}

impl fmt::Display for ConsoleRefusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "Only the daemon's account and group may open this console, on the daemon's machine.\n\
             With such an account, you can also run `djdns open`. /health and /metrics are open to you."
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Sample(bool);

    impl StatusProvider for Sample {
        fn is_operator(&self, peer: SocketAddr, _: SocketAddr) -> bool {
            peer.ip().is_loopback()
        }

        fn metrics(&self, _: Audience) -> Vec<Family> {
            vec![Family::counter("x_total", "X.").is(1.0)]
        }

        fn health(&self, _: Audience) -> Health {
            let words = vec!["all is <well>".to_owned(), "note".to_owned()];
            Health { serves: self.0, words, json: "{}".to_owned() }
        }

        fn console(&self, request: &PageRequest<'_>) -> Option<Response<Full<Bytes>>> {
            request.path.is_empty().then(|| plain_text_response(StatusCode::OK, String::new()))
        }
    }

    fn request_from(peer: &str) -> hyper::http::request::Builder {
        let local = "127.0.0.1:8053".parse().unwrap();
        Request::builder().extension(ConnectionEnds { peer: peer.parse().unwrap(), local })
    }

    #[test]
    fn only_an_operator_gets_the_console() {
        let check = |peer: &str, header: &str, path: &str, expect: u16| {
            let request = request_from(peer).uri(path).header("host", "localhost");
            let request = request.header(header, "192.0.2.1").body(()).unwrap();
            let found =
                answer_status_request(&request, "127.0.0.1".parse().unwrap(), &Sample(true));
            assert_eq!(found.status().as_u16(), expect, "{peer} {header} {path}");
        };
        check("127.0.0.1:9", "x-other", "/", 200);
        check("127.0.0.1:9", "x-forwarded-for", "/", 403);
        check("192.0.2.1:9", "x-other", "/", 403);
        check("192.0.2.1:9", "x-other", "/health", 200);
        check("192.0.2.1:9", "x-other", "/metrics", 200);
    }

    fn asked(method: &str, path: &str, host: Option<&str>, serves: bool) -> u16 {
        let mut request = request_from("127.0.0.1:9").method(method).uri(path);
        if let Some(host) = host {
            request = request.header("host", host);
        }
        let here = "127.0.0.1".parse().unwrap();
        answer_status_request(&request.body(()).unwrap(), here, &Sample(serves)).status().as_u16()
    }

    #[test]
    fn each_path_has_its_answer() {
        let check = |method: &str, path: &str, serves: bool, expect: u16| {
            let found = asked(method, path, Some("localhost:8053"), serves);
            assert_eq!(found, expect, "{method} {path}");
        };
        check("GET", "/", true, 200);
        check("GET", "/", false, 200);
        check("HEAD", "/metrics?x=y", true, 200);
        check("GET", "/health", true, 200);
        check("GET", "/health", false, 503);
        check("GET", "/metrics/", true, 404);
        check("GET", "/../etc/passwd", true, 404);
        check("POST", "/metrics", true, 405);
        check("DELETE", "/nothing", true, 405);
    }

    #[test]
    fn only_requests_for_this_machine_are_answered() {
        let check = |host: Option<&str>, expect: u16| {
            assert_eq!(asked("GET", "/health", host, true), expect, "{host:?}");
        };
        for host in ["localhost", "LocalHost:8053", "127.0.0.1", "127.0.0.1:9", "[::1]:8053"] {
            check(Some(host), 200);
        }
        for host in ["evil.example", "localhost.evil.example", "192.0.2.1:8053", "", "[::2]", "::x"]
        {
            check(Some(host), 421);
        }
        check(None, 421);
        let absolute = Request::builder().uri("http://evil.example/health");
        let request = absolute.header("host", "localhost").body(()).unwrap();
        let here = "127.0.0.1".parse().unwrap();
        assert_eq!(answer_status_request(&request, here, &Sample(true)).status().as_u16(), 421);
    }

    #[test]
    fn other_web_sites_lead_here_but_load_nothing() {
        let check = |site: &str, dest: &str, expect: u16| {
            let request = request_from("127.0.0.1:9").uri("/").header("host", "localhost");
            let request = request.header("sec-fetch-site", site).header("sec-fetch-dest", dest);
            let here = "127.0.0.1".parse().unwrap();
            let found = answer_status_request(&request.body(()).unwrap(), here, &Sample(true))
                .status()
                .as_u16();
            assert_eq!(found, expect, "{site} {dest}");
        };
        check("none", "document", 200);
        check("same-origin", "empty", 200);
        check("cross-site", "document", 200);
        check("cross-site", "image", 403);
        check("same-site", "iframe", 403);
        check("cross-site", "empty", 403);
    }

    #[test]
    fn several_host_headers_are_a_bad_request() {
        let request = |hosts: &[&str]| {
            let request = Request::builder().uri("/health");
            let request = hosts.iter().fold(request, |request, host| request.header("host", *host));
            let here = "127.0.0.1".parse().unwrap();
            answer_status_request(&request.body(()).unwrap(), here, &Sample(true)).status().as_u16()
        };
        assert_eq!(request(&["localhost"]), 200);
        assert_eq!(request(&["localhost", "localhost"]), 400);
        assert_eq!(request(&["localhost", "evil.example"]), 400);
    }

    fn serve(http: Http) -> RunningServer {
        let start = |runtime: &Spawner| {
            http.serve_status(runtime, Arc::new(Sample(true)), Arc::new(|_| true))
        };
        RunningServer::start_on_own_runtime(start).unwrap()
    }

    #[test]
    fn proxies_and_long_cookies_are_accepted() {
        use std::io::{Read, Write};
        let names = ProxyNames::default();
        let http =
            Http::bind("127.0.0.1:0".parse().unwrap()).unwrap().with_proxy_names(names.clone());
        let serving = serve(http);
        let status = |host: &str, cookie_bytes: usize| {
            let mut stream = std::net::TcpStream::connect(serving.address()).unwrap();
            let cookie = "x".repeat(cookie_bytes);
            let request =
                format!("GET /health HTTP/1.1\r\nHost: {host}\r\nCookie: a={cookie}\r\n\r\n");
            stream.write_all(request.as_bytes()).unwrap();
            let mut response = String::new();
            stream.read_to_string(&mut response).unwrap();
            response[9..12].to_owned()
        };
        assert_eq!(status("localhost", 32 * 1024), "200");
        assert_eq!(status("dns.example", 1), "421");
        assert!(names.set(vec!["dns.example".to_owned()]));
        assert_eq!(status("DNS.example:8443", 1), "200");
        assert_eq!(status("www.dns.example", 1), "421");
    }

    #[test]
    fn silent_clients_make_way_for_requests() {
        use std::io::{Read, Write};
        let http = Http::bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let serving = serve(http);
        let connect = || {
            let stream = std::net::TcpStream::connect(serving.address()).unwrap();
            stream.set_read_timeout(Some(HTTP_HEAD_TIME / 2)).unwrap();
            stream
        };
        let mut silent: Vec<_> = (0..2 * HTTP_CONNECTIONS_MAX).map(|_| connect()).collect();
        let ask = |mut stream: std::net::TcpStream| {
            stream.write_all(b"GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n").unwrap();
            let mut said = String::new();
            stream.read_to_string(&mut said).expect("silent clients do not delay it");
            assert!(said.starts_with("HTTP/1.1 200"), "{said}");
        };
        ask(connect());
        // The newest silent connection was kept, and is answered when it sends a request.
        silent.pop().into_iter().for_each(ask);
    }
}
