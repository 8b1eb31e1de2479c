//! Answers one request. Its host is looked up in the pages every time, so a vote takes effect on open connections too (W2).
//!
//! A request for which a page has to be fetched first may not see the changes that are not final yet. An alias of a service redirects
//! to the service's own name, and plain http below an enabled label redirects a service's visitor to https.

use std::sync::{
    Arc, Mutex,
    atomic::{AtomicBool, Ordering::SeqCst},
};

use djdns_base::{id::Id, util::mutex::lock};
use djdns_dns::limits::{MISS_PAGES_ON_THE_WAY_MAX, MISS_PATIENCE};
use djdns_http::proxy::{is_proxied, request_host};
use djdns_os::runtime::{spawn_blocking, spawn_blocking_with_permit};
use djdns_page::{name::Name, rdata::SiteRecord};
use djdns_web::{
    WebDestination, WebLookupResult, WebName, host, host::LocalhostTarget, http::body::Body,
};
use hyper::{
    Method, Request, Response, StatusCode,
    body::Incoming,
    header::{self, HeaderValue},
};
use tokio::{sync::Semaphore, time::timeout};

use super::{
    backend::{GatewayBackend, NameAbsence, SiteFailure},
    cache::SiteFileCache,
    files, introduction,
    isolation::{self, AllowedDestinations},
    owners::{self, HostOwners},
    pages::{error_page, format_as_sentence},
    proxy::{self, AllowedOrigins, ProxyRoute},
    public_site::{self, PublicSiteExtension},
    shared_cookies,
    visitor::{RequestRoute, Visitor},
};
use crate::notice::GatewayNotice;

/// How the hosts of a connection name sites.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HostNamingScheme {
    /// `NAME.localhost`, on the gateway's own port.
    Localhost,
    /// The name itself, if it is below an enabled label, on the ports 80 and 443.
    Plain,
}

pub(super) struct GatewayRouter {
    backend: Arc<dyn GatewayBackend>,
    cache: Arc<SiteFileCache>,
    owners: Mutex<HostOwners>,
    /// Held while the owners are saved, so that an older state cannot overwrite a newer state.
    saving: Mutex<()>,
    /// Whether a thread is about to save the owners.
    is_save_due: AtomicBool,
}

impl GatewayRouter {
    pub(crate) fn new(backend: Arc<dyn GatewayBackend>, owners: HostOwners) -> GatewayRouter {
        let cache = Arc::new(SiteFileCache::new());
        let owners = Mutex::new(owners);
        GatewayRouter {
            backend,
            cache,
            owners,
            saving: Mutex::default(),
            is_save_due: AtomicBool::new(false),
        }
    }

    pub(crate) async fn serve_request(
        self: &Arc<Self>,
        request: Request<Incoming>,
        visitor: &Visitor,
        naming: HostNamingScheme,
    ) -> Response<Body> {
        // Browsers treat the address for the ports 80 and 443 as a server on the internet, unless it is a loopback address.
        let is_local = naming == HostNamingScheme::Localhost
            || visitor.local.ip().to_canonical().is_loopback();
        let port = request_port(&request);
        let mut response = self.route_request(request, visitor, naming, is_local).await;
        // Error pages get the limit too, because a site can script an error page of its origin.
        if is_local {
            isolation::limit_connections(response.headers_mut(), port);
        }
        response
    }

    async fn route_request(
        self: &Arc<Self>,
        request: Request<Incoming>,
        visitor: &Visitor,
        naming: HostNamingScheme,
        is_local: bool,
    ) -> Response<Body> {
        let Some(host) = normalize_request_host(&request) else {
            let text = "A request needs exactly one `Host` header.";
            return error_page(StatusCode::BAD_REQUEST, "Invalid request", text);
        };
        let target = match naming {
            HostNamingScheme::Localhost => host::parse_localhost_target(&host),
            HostNamingScheme::Plain => Name::from_host(&host)
                .filter(|name| visitor.tls_name.as_ref().is_none_or(|tls| tls == name))
                .filter(|name| self.backend.is_https_enabled(name))
                .map(LocalhostTarget::Name),
        };
        let name = match target {
            Some(LocalhostTarget::Name(name)) => name,
            Some(own) => {
                let request = request.map(drop);
                return Box::pin(self.serve_builtin_host(own, &host, &request, visitor)).await;
            }
            None => return misdirected_response(naming, visitor.local.port()),
        };
        let found = match self.look_up_name(&name).await {
            WebLookupResult::Found(found) => found,
            other => return unserved_name_page(&*self.backend, &name, &other),
        };
        let is_service = matches!(found.destination, WebDestination::Service(_));
        let proxied = (is_service && is_proxied(request.headers()))
            .then(|| Box::new(Visitor { via: RequestRoute::Proxy, ..visitor.clone() }));
        let visitor = proxied.as_deref().unwrap_or(visitor);
        self.serve_web_name(request, &host, &name, &found, visitor, is_local).await
    }

    /// Serves a site, a service or an origin. The visitor has asked for `name`, under `host`.
    pub(crate) async fn serve_web_name(
        self: &Arc<Self>,
        request: Request<Incoming>,
        host: &str,
        name: &Name,
        found: &WebName,
        visitor: &Visitor,
        is_local: bool,
    ) -> Response<Body> {
        let is_site = matches!(found.destination, WebDestination::Site(_));
        let is_confined = is_site || is_local;
        let is_service = matches!(found.destination, WebDestination::Service(_));
        // An origin can be reached without the gateway, so it decides itself who may use it.
        let is_guarded = is_confined || is_service;
        let route = ProxyRoute { backend: &*self.backend, host: name, name: found, visitor };
        let is_allowed = is_service
            && Box::pin(route.is_allowed_cross_origin(request.uri(), request.headers())).await;
        if is_service && !is_allowed {
            let answer = route.answer_preflight(request.method(), request.uri(), request.headers());
            if let Some(response) = Box::pin(answer).await {
                return response;
            }
        }
        let is_open = is_allowed || public_site::is_request_from_sibling_site(&request);
        if is_guarded && !is_open && isolation::is_cross_origin(&request, visitor.scheme) {
            return cross_origin_refusal();
        }
        if is_confined && isolation::is_service_worker(request.headers()) {
            return service_worker_refusal();
        }
        // The internet's browsers cannot be told apart, must not cause writes to the disk, and would lose their pass.
        let must_clear = !matches!(visitor.via, RequestRoute::Internet { .. })
            && self.must_clear_site_data(host, found.page, &request, visitor);
        let mut response = match &found.destination {
            WebDestination::Site(record) => {
                let reach = if self.backend.allows_other_hosts() {
                    AllowedDestinations::for_site_with_other_hosts(
                        request.headers(),
                        host,
                        visitor.scheme,
                    )
                } else {
                    AllowedDestinations::OwnOrigin
                };
                let request = request.map(drop);
                self.serve_site(record, host, &request, reach).await
            }
            _ => {
                let mut request = request;
                if must_clear {
                    request.headers_mut().remove(header::COOKIE);
                }
                let mut response =
                    Box::pin(proxy::forward_request(request, &route, is_allowed)).await;
                if is_confined {
                    isolation::remove_reporting_headers(response.headers_mut());
                    let allowed = response.extensions_mut().remove::<AllowedOrigins>();
                    let origins = allowed.map_or_default(|allowed| allowed.0);
                    isolation::add_service_isolation_headers(response.headers_mut(), &origins);
                }
                response
            }
        };
        if must_clear {
            let all = HeaderValue::from_static("\"cache\", \"cookies\", \"storage\"");
            response.headers_mut().insert("clear-site-data", all);
            response
                .headers_mut()
                .insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
        }
        response
    }

    /// Answers for a host that is not a name of a page.
    async fn serve_builtin_host(
        &self,
        target: LocalhostTarget,
        host: &str,
        request: &Request<()>,
        visitor: &Visitor,
    ) -> Response<Body> {
        if isolation::is_cross_origin(request, visitor.scheme) {
            return cross_origin_refusal();
        }
        if isolation::is_service_worker(request.headers()) {
            return service_worker_refusal();
        }
        if let Some(refusal) = reject_wrong_method(request) {
            return refusal;
        }
        let port = request_port(request);
        match target {
            LocalhostTarget::Preview(label) => match self.backend.find_previewed_site(&label) {
                // This version may not be accepted, so it must not tell other hosts who looks at it.
                Some(record) => {
                    self.serve_site(&record, host, request, AllowedDestinations::OwnOrigin).await
                }
                None => error_page(
                    StatusCode::NOT_FOUND,
                    "No such preview",
                    &GatewayNotice::NoPreview.to_string(),
                ),
            },
            LocalhostTarget::Introduction if request.uri().path() == "/" => {
                static LISTING: Semaphore = Semaphore::const_new(1);
                let backend = self.backend.clone();
                let names = spawn_blocking_with_permit(&LISTING, move || backend.list_web_names())
                    .await
                    .unwrap_or_default();
                introduction::render_page(&names, port, &|name| self.backend.is_https_enabled(name))
            }
            LocalhostTarget::Introduction => {
                let text = format!("The introduction is at `{}`.", host::introduction_url(port));
                error_page(StatusCode::NOT_FOUND, "No such page", &text)
            }
            _ => files::redirect_response(StatusCode::FOUND, &host::introduction_url(port)),
        }
    }

    /// Looks up a name. Waits for the missing pages on its way as long as a DNS query does.
    async fn look_up_name(&self, name: &Name) -> WebLookupResult {
        let mut lookup = self.backend.look_up_name(name);
        if matches!(lookup, WebLookupResult::PageMissing { .. }) {
            let fetch = async {
                for _ in 0..MISS_PAGES_ON_THE_WAY_MAX {
                    let WebLookupResult::PageMissing { page, name: missing } = lookup.clone()
                    else {
                        break;
                    };
                    if !self.backend.fetch_page(page, missing).await {
                        break;
                    }
                    lookup = self.backend.look_up_name(name);
                }
            };
            let _ = Box::pin(timeout(MISS_PATIENCE, fetch)).await;
        }
        lookup
    }

    async fn serve_site(
        &self,
        record: &SiteRecord,
        host: &str,
        request: &Request<()>,
        reach: AllowedDestinations,
    ) -> Response<Body> {
        if let Some(refusal) = reject_wrong_method(request) {
            return refusal;
        }
        let served = match self.backend.open_site(record).await {
            Ok(site) => files::serve_file(request, site, &self.cache).await,
            Err(failure) => Err(failure),
        };
        let mut response = served.unwrap_or_else(|failure| site_failure_page(&failure));
        match request.extensions().get::<PublicSiteExtension>() {
            Some(_) => public_site::set_headers(request, &mut response, reach),
            None => isolation::add_isolation_headers(response.headers_mut(), reach),
        }
        shared_cookies::expire_domain_cookies(request, host, response.headers_mut());
        response
    }

    /// Whether the browser may have data that another page stored for this host.
    fn must_clear_site_data(
        self: &Arc<Self>,
        host: &str,
        page: Id,
        request: &Request<Incoming>,
        visitor: &Visitor,
    ) -> bool {
        let headers = request.headers();
        let browser = || {
            let agent = headers.get(header::USER_AGENT).map_or(&b""[..], HeaderValue::as_bytes);
            owners::identify_browser(visitor.scheme.as_str(), agent)
        };
        let succeeds = |old: &Id| self.backend.is_successor(old, &page);
        let mut visited = lock(&self.owners);
        let has_moved = visited.transfer_to_successor(host, page, &succeeds);
        let check =
            visited.record_visit(host, page, isolation::is_top_level_navigation(headers), &browser);
        drop(visited);

        if has_moved || check.is_changed {
            self.save_host_owners();
        }
        check.must_clear
    }

    /// Saves the owners in the background, so that a slow disk delays no response. If a crash comes first, the next request
    /// for the host makes the same change.
    fn save_host_owners(self: &Arc<Self>) {
        if self.is_save_due.swap(true, SeqCst) {
            return;
        }

        let router = self.clone();
        spawn_blocking(move || {
            let _in_order = lock(&router.saving);
            router.is_save_due.store(false, SeqCst);
            let owners = lock(&router.owners).clone();
            router.backend.save_host_owners(&owners);
        });
    }
}

/// The host of a request in lower case, without its port and final dot. `None` unless there is exactly one.
pub(super) fn normalize_request_host<B>(request: &Request<B>) -> Option<String> {
    let is_single = request.headers().get_all(header::HOST).iter().count() == 1;
    let host = request_host(request).filter(|_| is_single)?;
    Some(host.strip_suffix('.').unwrap_or(host).to_ascii_lowercase())
}

/// The port in the browser's address. It differs from the listener's port in a tunnel.
fn request_port<B>(request: &Request<B>) -> u16 {
    let host = request.headers().get(header::HOST).and_then(|host| host.to_str().ok());
    host.and_then(|host| host.rsplit_once(':')?.1.parse().ok()).unwrap_or(80)
}

fn reject_wrong_method(request: &Request<()>) -> Option<Response<Body>> {
    (![Method::GET, Method::HEAD].contains(request.method())).then(|| {
        let text = "A site consists of files, and cannot receive data.";
        let mut page = error_page(StatusCode::METHOD_NOT_ALLOWED, "This site is read-only", text);
        page.headers_mut().insert(header::ALLOW, HeaderValue::from_static("GET, HEAD"));
        page
    })
}

fn misdirected_response(naming: HostNamingScheme, port: u16) -> Response<Body> {
    let text = match naming {
        HostNamingScheme::Localhost => format!(
            "On this port a site's address ends with `.localhost`, as in `http://www.ourclub.localhost:{port}/`.\n\
             `{}` lists the sites on this machine.",
            host::introduction_url(port)
        ),
        HostNamingScheme::Plain => GatewayNotice::Misdirected.to_string(),
    };
    error_page(StatusCode::MISDIRECTED_REQUEST, "Wrong host name", &text)
}

fn cross_origin_refusal() -> Response<Body> {
    let text = "Other sites may link to this address, but may not load it or send data to it.";
    error_page(StatusCode::FORBIDDEN, "Request from another site", text)
}

fn service_worker_refusal() -> Response<Body> {
    let text = "A service worker could bypass the isolation of this site.";
    error_page(StatusCode::FORBIDDEN, "Service workers are not allowed", text)
}

/// The page for a name that leads nowhere.
fn unserved_name_page(
    backend: &dyn GatewayBackend,
    name: &Name,
    lookup: &WebLookupResult,
) -> Response<Body> {
    let (status, state, notice) = match lookup {
        WebLookupResult::PageMissing { name: page, .. } => {
            (StatusCode::GATEWAY_TIMEOUT, "is not here yet", GatewayNotice::PageMissing(page))
        }
        WebLookupResult::NotAWebName => {
            (StatusCode::NOT_FOUND, "has no site", GatewayNotice::NotAWebName(name))
        }
        _ => match backend.explain_absence(name) {
            NameAbsence::NoPage => {
                (StatusCode::NOT_FOUND, "does not exist", GatewayNotice::NoSuchName)
            }
            NameAbsence::NotInPage => {
                (StatusCode::NOT_FOUND, "does not exist", GatewayNotice::NotInPage)
            }
            NameAbsence::Proposed => {
                (StatusCode::NOT_FOUND, "waits for votes", GatewayNotice::OnlyProposed)
            }
        },
    };
    error_page(status, &format!("{} {state}", name.to_host()), &notice.to_string())
}

fn site_failure_page(SiteFailure { status, reason, advice }: &SiteFailure) -> Response<Body> {
    let title = match *status {
        StatusCode::GATEWAY_TIMEOUT => "This site is not here yet",
        _ => "This site cannot be shown",
    };
    error_page(*status, title, &format!("{}\n{advice}", format_as_sentence(reason)))
}
