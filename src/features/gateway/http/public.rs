//! Answers the requests that a reverse proxy passes on from the internet (W6).
//!
//! The proxy forwards any `Host`, may run as root, and sends the requests of many visitors on one connection. So each request is
//! judged by itself, and its rights come only from its pass.
//!
//! At the start page and for music, a member is recognised by her IP address, once she has opened a site or service with her pass from
//! there. The Caddyfile compresses a site's text, scripts, WebAssembly and fonts, and a service's HTML of known length.

mod expiring;
pub(super) mod links;
mod manifest;
pub(crate) mod queue;
mod schedule;

use std::{net::IpAddr, sync::Arc};

use async_trait::async_trait;
use djdns_base::{id::Id, key::PublicKey};
use djdns_beacon::{scope::rate_limit_subnet, web_address};
use djdns_config::gateway::public::{PublicHost, PublicSettings};
use djdns_network::Network;
use djdns_page::name::Name;
use djdns_web::{
    WebDestination, WebName,
    http::body::{Body, from_bytes},
};
pub(super) use expiring::PassBoundStream;
use hyper::{
    HeaderMap, Request, Response, StatusCode, Uri,
    body::Incoming,
    header::{self, HeaderValue},
};
pub(super) use queue::{CurrentRequestTicket, connections_max};

use self::{
    links::PublicHostLookup,
    queue::{IncomingRequestInfo, QueueTicket, RequestQueue},
    schedule::{RequestSender, RequestTarget},
};
use super::{
    pages::error_page,
    public_site::PublicSiteExtension,
    router::{self, GatewayRouter},
    visitor::{PassHolder, RequestRoute, Visitor},
};
use crate::{
    pass::PassRefusal,
    public::{CERTIFICATE_APPROVAL_PATH, NODE_KEY_PATH, PASS_COOKIE},
};

/// The daemon, as the public gateway sees it. No method may block.
#[async_trait]
pub(crate) trait PublicBackend: Send + Sync + 'static {
    /// `None` after a reload has removed the section.
    fn settings(&self) -> Option<Arc<PublicSettings>>;

    fn node_key(&self) -> PublicKey;

    /// The network that takes the streams of other nodes (N17).
    fn network(&self) -> Option<&Network>;

    /// The site or service of a name, if it is served.
    fn look_up_served_name(&self, settings: &PublicSettings, name: &Name) -> Option<WebName>;

    /// The member of this page whose valid pass a request has.
    async fn find_pass_holder(
        &self,
        settings: &PublicSettings,
        headers: &HeaderMap,
        page: Id,
    ) -> Result<PassHolder, PassRefusal>;

    /// Answers a request for the bare domain.
    async fn serve_domain_request(
        &self,
        settings: Arc<PublicSettings>,
        request: Request<Incoming>,
        client: IpAddr,
    ) -> Response<Body>;
}

pub(super) struct PublicRouter {
    router: Arc<GatewayRouter>,
    backend: Arc<dyn PublicBackend>,
    queue: Arc<RequestQueue>,
}

impl PublicRouter {
    pub(crate) fn new(
        router: Arc<GatewayRouter>,
        backend: Arc<dyn PublicBackend>,
        connections: usize,
    ) -> PublicRouter {
        PublicRouter { router, backend, queue: RequestQueue::new(connections) }
    }

    pub(crate) async fn serve_request(
        &self,
        request: Request<Incoming>,
        proxy: &Visitor,
    ) -> Response<Body> {
        let (Some(settings), Some(host)) =
            (self.backend.settings(), router::normalize_request_host(&request))
        else {
            return misdirected_response();
        };
        let client = client_address(request.headers(), proxy.peer.ip());
        match settings.parse_host(&host) {
            Some(PublicHost::Domain) if request.uri().path() == NODE_KEY_PATH => {
                plain_text_response(StatusCode::OK, self.backend.node_key().to_string())
            }
            Some(PublicHost::Domain)
                if request.uri().path() == web_address::DEFAULT_PATH
                    && let Some(network) = self.backend.network() =>
            {
                network.accept_websocket(request, client).map(from_bytes)
            }
            Some(PublicHost::Domain) => {
                let arrival = IncomingRequestInfo::new(&request, proxy);
                let entering = self.queue.wait_for_admission(
                    &arrival,
                    self.queue.client_for_address(client),
                    RequestTarget::Domain,
                );
                let Some(_ticket) = entering.await else { return busy_response() };
                self.backend.serve_domain_request(settings, request, client).await
            }
            Some(PublicHost::Name(name)) => {
                self.serve_web_name(settings, &name, request, proxy, client).await
            }
            // The proxy's own question is the only request that it does not mark as forwarded.
            None if request.uri().path() == CERTIFICATE_APPROVAL_PATH
                && !djdns_http::proxy::is_proxied(request.headers()) =>
            {
                self.approve_certificate(&settings, request.uri())
            }
            None => misdirected_response(),
        }
    }

    /// Answers Caddy's `ask`. An authority limits the certificates of a domain, so made-up names must not use them up.
    fn approve_certificate(&self, settings: &PublicSettings, uri: &Uri) -> Response<Body> {
        let mut fields = uri.query().unwrap_or_default().split('&');
        let host = fields.find_map(|field| field.strip_prefix("domain=")).unwrap_or_default();
        match settings.parse_host(&host.to_ascii_lowercase()) {
            Some(PublicHost::Domain) => plain_text_response(StatusCode::OK, "yes\n"),
            Some(PublicHost::Name(name))
                if self.backend.look_up_served_name(settings, &name).is_some() =>
            {
                plain_text_response(StatusCode::OK, "yes\n")
            }
            _ => plain_text_response(StatusCode::NOT_FOUND, "no\n"),
        }
    }

    async fn serve_web_name(
        &self,
        settings: Arc<PublicSettings>,
        name: &Name,
        mut request: Request<Incoming>,
        proxy: &Visitor,
        address: IpAddr,
    ) -> Response<Body> {
        let Some(found) = self.backend.look_up_served_name(&settings, name) else {
            let text = format!("`{}` lists the club's sites.", settings.start_page_url());
            return error_page(StatusCode::NOT_FOUND, "The club has no such site", &text);
        };
        let arrival = IncomingRequestInfo::new(&request, proxy);
        let admitting =
            self.check_pass_and_enqueue(&settings, &found, request.headers(), &arrival, address);
        let Some((ticket, holder)) = admitting.await else { return busy_response() };
        if let Some(others) = cookies_without_pass(request.headers()) {
            request.headers_mut().remove(header::COOKIE);
            request.headers_mut().extend(others.map(|others| (header::COOKIE, others)));
        }
        let is_service = matches!(found.destination, WebDestination::Service(_));
        let host = settings.host_for_name(name);
        *request.uri_mut() = request.uri().path_and_query().cloned().map_or_default(Uri::from);
        djdns_web::http::headers::set_header(request.headers_mut(), "host", &host);
        let hosts = self.public_host_lookup(settings);
        if !is_service {
            request.extensions_mut().insert(PublicSiteExtension { hosts: hosts.clone() });
        } else if djdns_web::http::headers::get_str(request.headers(), "accept")
            .is_some_and(|accept| accept.contains("text/html"))
        {
            // The links of a compressed document could not be rewritten.
            request.headers_mut().remove(header::ACCEPT_ENCODING);
        }
        let members_host = (is_service && holder.is_ok()).then(|| host.clone());
        let via = RequestRoute::Internet { holder, address };
        let visitor = Visitor { via, ..proxy.clone() };
        let serving =
            Box::pin(self.router.serve_web_name(request, &host, name, &found, &visitor, false));
        let mut response =
            if is_service { ticket.await_service_response(serving).await } else { serving.await };
        if is_service {
            // All hosts below the domain share the browser's cache. A site could read a cached response past the check of origins.
            let initiator = HeaderValue::from_static("sec-fetch-site, origin");
            response.headers_mut().append(header::VARY, initiator);
        }
        if members_host.is_some() {
            // A shared cache ignores cookies, and would give a member's response to visitors without a pass.
            let private = HeaderValue::from_static("private");
            response.headers_mut().append(header::CACHE_CONTROL, private);
        }
        links::rewrite_redirect(response.headers_mut(), &hosts);
        if is_service || links::is_too_large_to_measure(response.headers()) {
            links::rewrite_document(&mut response, hosts, members_host);
        }
        response
    }

    /// Checks the pass of a request, and waits until the request may begin. `None`: the queue has refused it.
    async fn check_pass_and_enqueue(
        &self,
        settings: &PublicSettings,
        found: &WebName,
        headers: &HeaderMap,
        arrival: &IncomingRequestInfo,
        address: IpAddr,
    ) -> Option<(Arc<QueueTicket>, Result<PassHolder, PassRefusal>)> {
        let mut holder = Err(PassRefusal::Absent);
        if cookies_without_pass(headers).is_some() {
            let sender = self.queue.client_for_address(address);
            let _checking =
                self.queue.wait_for_admission(arrival, sender, RequestTarget::Check).await?;
            holder = self.backend.find_pass_holder(settings, headers, found.page).await;
        }
        if holder.is_ok() {
            self.queue.record_member_address(address);
        }

        let client = holder
            .as_ref()
            .map_or(RequestSender::Guest(address), |holder| RequestSender::Member(holder.key));
        let ticket = self.queue.wait_for_admission(arrival, client, arrival.target(found)).await?;
        if ticket.is_late && holder.is_ok() {
            holder = self.backend.find_pass_holder(settings, headers, found.page).await;
        }
        Some((ticket, holder))
    }

    fn public_host_lookup(&self, settings: Arc<PublicSettings>) -> PublicHostLookup {
        let backend = self.backend.clone();
        Arc::new(move |name: &Name| {
            backend.look_up_served_name(&settings, name).map(|_| settings.host_for_name(name))
        })
    }
}

/// The visitor's IPv4 address or IPv6 /64.
fn client_address(headers: &HeaderMap, peer: IpAddr) -> IpAddr {
    rate_limit_subnet(djdns_http::proxy::forwarded_for(headers).unwrap_or(peer)).unwrap_or(peer)
}

/// If a request has a pass, its other cookies as one header, or `Some(None)` without other cookies.
fn cookies_without_pass(headers: &HeaderMap) -> Option<Option<HeaderValue>> {
    let values = headers.get_all(header::COOKIE).into_iter();
    let cookies = values.flat_map(|all| all.as_bytes().split(|byte| *byte == b';'));
    let is_pass = |cookie: &&[u8]| {
        cookie.split(|byte| *byte == b'=').next().map(<[u8]>::trim_ascii)
            == Some(PASS_COOKIE.as_bytes())
    };
    let (passes, others): (Vec<&[u8]>, Vec<&[u8]>) =
        cookies.map(<[u8]>::trim_ascii).partition(is_pass);
    let others = HeaderValue::from_bytes(&others.join(&b"; "[..])).ok();
    (!passes.is_empty()).then(|| others.filter(|others| !others.is_empty()))
}

fn plain_text_response(status: StatusCode, text: impl Into<String>) -> Response<Body> {
    let mut response = Response::new(from_bytes(text.into()));
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("text/plain"));
    response
}

fn misdirected_response() -> Response<Body> {
    let text = "This gateway serves only the names of its club, below its own domain.";
    error_page(StatusCode::MISDIRECTED_REQUEST, "Wrong host name", text)
}

fn busy_response() -> Response<Body> {
    let text = "Too many requests are waiting, from your address or from all visitors.\nTry again in a minute.";
    let mut page = error_page(StatusCode::SERVICE_UNAVAILABLE, "The gateway is busy", text);
    page.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from_static("60"));
    page
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(name: &'static str, values: &[&str]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for value in values {
            headers.append(name, HeaderValue::from_str(value).unwrap());
        }
        headers
    }

    #[test]
    fn every_copy_of_the_pass_is_removed() {
        let left = |values: &[&str]| cookies_without_pass(&headers("cookie", values));
        assert_eq!(left(&["a=1"]), None);
        assert_eq!(left(&["__Secure-djdns-pass=x"]), Some(None));
        let both = left(&["__Secure-djdns-pass=x; a=1", "b=2;__Secure-djdns-pass =y"]);
        assert_eq!(both.flatten().unwrap(), "a=1; b=2");
    }

    #[test]
    fn only_the_proxy_names_the_client() {
        let peer = IpAddr::from([127, 0, 0, 1]);
        let client =
            |values: &[&str]| client_address(&headers("x-forwarded-for", values), peer).to_string();
        assert_eq!(client(&["192.0.2.1", "192.0.2.2, 2001:db8::7"]), "2001:db8::");
        assert_eq!(client(&["192.0.2.1, nonsense"]), "127.0.0.1");
    }
}
