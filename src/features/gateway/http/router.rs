//! Answers one request. Its host is looked up in the pages every time, so a vote takes effect on open connections too (W2).

use std::sync::{
    Arc, Mutex,
    atomic::{AtomicBool, Ordering::SeqCst},
};

use hyper::{
    Method, Request, Response, StatusCode,
    body::Incoming,
    header::{self, HeaderValue},
};
use tokio::{sync::Semaphore, time::timeout};

use super::{
    backend::{Backend, SiteFailure},
    cache::{self, Cache},
    files, introduction,
    isolation::{self, Reach},
    owners::{self, Owners},
    pages::{error_page, sentence},
    proxy::{self, AllowedOrigins, Route},
    public_site::{self, PublicSite},
    shared_cookies,
    visitor::{Via, Visitor},
};
use crate::{
    features::{
        gateway::{limits::WEB_FETCH_TIME, notice::Notice},
        web::{
            Destination, Lookup, WebName,
            host::{self, Target},
            http::body::Body,
        },
    },
    http::proxy::request_host,
    id::Id,
    limits::{MISS_PAGES_ON_THE_WAY_MAX, MISS_PATIENCE},
    page::{name::Name, rdata::SiteRecord},
    runtime::{spawn_blocking_with_permit, spawn_blocking},
    util::mutex::lock,
};

/// How the hosts of a connection name sites.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Naming {
    /// `NAME.localhost`, on the gateway's own port.
    Localhost,
    /// The name itself, if it is below an enabled label, on the ports 80 and 443.
    Plain,
}

pub(super) struct Router {
    backend: Arc<dyn Backend>,
    cache: Arc<Cache>,
    owners: Mutex<Owners>,
    /// Held while the owners are saved, so that an older state cannot overwrite a newer state.
    saving: Mutex<()>,
    /// Whether a thread is about to save the owners.
    is_save_due: AtomicBool,
}

impl Router {
    pub(crate) fn new(backend: Arc<dyn Backend>, owners: Owners) -> Router {
        let cache = Arc::new(Cache::new());
        let owners = Mutex::new(owners);
        Router {
            backend,
            cache,
            owners,
            saving: Mutex::default(),
            is_save_due: AtomicBool::new(false),
        }
    }

    pub(crate) async fn answer(
        self: &Arc<Self>,
        request: Request<Incoming>,
        visitor: &Visitor,
        naming: Naming,
    ) -> Response<Body> {
        // Browsers treat the address for the ports 80 and 443 as a server on the internet, unless it is a loopback address.
        let is_local =
            naming == Naming::Localhost || visitor.local.ip().to_canonical().is_loopback();
        let port = port(&request);
        let mut response = self.route(request, visitor, naming, is_local).await;
        // Error pages get the limit too, because a site can script an error page of its origin.
        if is_local {
            isolation::limit_connections(response.headers_mut(), port);
        }
        response
    }

    async fn route(
        self: &Arc<Self>,
        request: Request<Incoming>,
        visitor: &Visitor,
        naming: Naming,
        is_local: bool,
    ) -> Response<Body> {
        let Some(host) = host(&request) else {
            let text = "A request needs exactly one `Host` header.";
            return error_page(StatusCode::BAD_REQUEST, "Invalid request", text);
        };
        let target = match naming {
            Naming::Localhost => host::target(&host),
            Naming::Plain => Name::from_host(&host)
                .filter(|name| visitor.tls_name.as_ref().is_none_or(|tls| tls == name))
                .filter(|name| self.backend.is_enabled(name))
                .map(Target::Name),
        };
        let name = match target {
            Some(Target::Name(name)) => name,
            Some(own) => {
                let request = request.map(drop);
                return Box::pin(self.answer_own(own, &host, &request, visitor)).await;
            }
            None => return misdirected(naming, visitor.local.port()),
        };
        let found = match self.look_up(&name).await {
            Lookup::Found(found) => found,
            other => return not_served(&name, &other),
        };
        let is_service = matches!(found.destination, Destination::Service(_));
        let proxied = (is_service && proxy::is_proxied(request.headers()))
            .then(|| Box::new(Visitor { via: Via::Proxy, ..visitor.clone() }));
        let visitor = proxied.as_deref().unwrap_or(visitor);
        self.serve(request, &host, &name, &found, visitor, is_local).await
    }

    /// Serves a site, a service or an origin. The visitor has asked for `name`, under `host`.
    pub(crate) async fn serve(
        self: &Arc<Self>,
        request: Request<Incoming>,
        host: &str,
        name: &Name,
        found: &WebName,
        visitor: &Visitor,
        is_local: bool,
    ) -> Response<Body> {
        let is_site = matches!(found.destination, Destination::Site(_));
        let is_confined = is_site || is_local;
        let is_service = matches!(found.destination, Destination::Service(_));
        // An origin can be reached without the gateway, so it decides itself who may use it.
        let is_guarded = is_confined || is_service;
        let route = Route { backend: &*self.backend, host: name, name: found, visitor };
        let is_allowed =
            is_service && Box::pin(route.is_allowed(request.uri(), request.headers())).await;
        if is_service && !is_allowed {
            let answer = route.answer_preflight(request.method(), request.uri(), request.headers());
            if let Some(response) = Box::pin(answer).await {
                return response;
            }
        }
        let is_open = is_allowed || public_site::is_read_by_club(&request);
        if is_guarded && !is_open && isolation::is_foreign(&request, visitor.scheme) {
            return foreign();
        }
        if is_confined && isolation::is_service_worker(request.headers()) {
            return no_service_worker();
        }
        // The internet's browsers cannot be told apart, must not cause writes to the disk, and would lose their pass.
        let must_clear = !matches!(visitor.via, Via::Internet { .. })
            && self.must_clear(host, found.page, &request, visitor);
        let mut response = match &found.destination {
            Destination::Site(record) => {
                let reach = if self.backend.allows_other_hosts() {
                    Reach::of_site(request.headers(), host, visitor.scheme)
                } else {
                    Reach::OwnOrigin
                };
                let request = request.map(drop);
                self.serve_site(record, host, &request, reach).await
            }
            _ => {
                let mut request = request;
                if must_clear {
                    request.headers_mut().remove(header::COOKIE);
                }
                let mut response = Box::pin(proxy::forward(request, &route, is_allowed)).await;
                if is_confined {
                    isolation::remove_reporting(response.headers_mut());
                    let allowed = response.extensions_mut().remove::<AllowedOrigins>();
                    let origins = allowed.map(|allowed| allowed.0).unwrap_or_default();
                    isolation::confine_server(response.headers_mut(), &origins);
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
    async fn answer_own(
        &self,
        target: Target,
        host: &str,
        request: &Request<()>,
        visitor: &Visitor,
    ) -> Response<Body> {
        if isolation::is_foreign(request, visitor.scheme) {
            return foreign();
        }
        if isolation::is_service_worker(request.headers()) {
            return no_service_worker();
        }
        if let Some(refusal) = wrong_method(request) {
            return refusal;
        }
        let port = port(request);
        match target {
            Target::Preview(label) => match self.backend.proposed(&label) {
                // This version is not accepted yet, so it must not tell other hosts who looks at it.
                Some(record) => self.serve_site(&record, host, request, Reach::OwnOrigin).await,
                None => error_page(
                    StatusCode::NOT_FOUND,
                    "No such preview",
                    &Notice::NoPreview.to_string(),
                ),
            },
            Target::Introduction if request.uri().path() == "/" => {
                static LISTING: Semaphore = Semaphore::const_new(1);
                let backend = self.backend.clone();
                let names = spawn_blocking_with_permit(&LISTING, move || backend.list()).await.unwrap_or_default();
                introduction::page(&names, port, &|name| self.backend.is_enabled(name))
            }
            Target::Introduction => {
                let text = format!("The introduction is at `{}`.", host::introduction_url(port));
                error_page(StatusCode::NOT_FOUND, "No such page", &text)
            }
            _ => files::redirect(StatusCode::FOUND, &host::introduction_url(port)),
        }
    }

    /// Looks up a name. Waits for the missing pages on its way as long as a DNS query does.
    async fn look_up(&self, name: &Name) -> Lookup {
        let mut lookup = self.backend.look_up(name);
        if matches!(lookup, Lookup::PageMissing { .. }) {
            let fetch = async {
                for _ in 0..MISS_PAGES_ON_THE_WAY_MAX {
                    let Lookup::PageMissing { page, name: missing } = lookup.clone() else { break };
                    if !self.backend.fetch_page(page, missing).await {
                        break;
                    }
                    lookup = self.backend.look_up(name);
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
        reach: Reach,
    ) -> Response<Body> {
        if let Some(refusal) = wrong_method(request) {
            return refusal;
        }
        let served = match timeout(WEB_FETCH_TIME, self.backend.open_site(record)).await {
            Ok(Ok(site)) => files::serve(request, site, &self.cache).await,
            Ok(Err(failure)) => Err(failure),
            Err(_) => Err(cache::timed_out()),
        };
        let mut response = served.unwrap_or_else(|failure| site_failure(&failure));
        match request.extensions().get::<PublicSite>() {
            Some(_) => public_site::set_headers(request, &mut response, reach),
            None => isolation::confine(response.headers_mut(), reach),
        }
        shared_cookies::expire(request, host, response.headers_mut());
        response
    }

    /// Whether the browser may have data that another page stored for this host.
    fn must_clear(
        self: &Arc<Self>,
        host: &str,
        page: Id,
        request: &Request<Incoming>,
        visitor: &Visitor,
    ) -> bool {
        let headers = request.headers();
        let browser = || {
            let agent = headers.get(header::USER_AGENT).map_or(&b""[..], HeaderValue::as_bytes);
            owners::browser(visitor.scheme.as_str(), agent)
        };
        let succeeds = |old: &Id| self.backend.is_successor(old, &page);
        let mut visited = lock(&self.owners);
        let has_moved = visited.follow(host, page, &succeeds);
        let check = visited.check(host, page, isolation::is_visit(headers), &browser);
        drop(visited);

        if has_moved || check.is_changed {
            self.save_owners();
        }
        check.must_clear
    }

    /// Saves the owners in the background, so that a slow disk delays no response. If a crash comes first, the next request
    /// for the host makes the same change.
    fn save_owners(self: &Arc<Self>) {
        if self.is_save_due.swap(true, SeqCst) {
            return;
        }

        let router = self.clone();
        spawn_blocking(move || {
            let _in_order = lock(&router.saving);
            router.is_save_due.store(false, SeqCst);
            let owners = lock(&router.owners).clone();
            router.backend.save_owners(&owners);
        });
    }
}

/// The host of a request in lower case, without its port and final dot. `None` unless there is exactly one.
pub(super) fn host<B>(request: &Request<B>) -> Option<String> {
    let is_single = request.headers().get_all(header::HOST).iter().count() == 1;
    let host = request_host(request).filter(|_| is_single)?;
    Some(host.strip_suffix('.').unwrap_or(host).to_ascii_lowercase())
}

/// The port in the browser's address. It differs from the listener's port in a tunnel.
fn port<B>(request: &Request<B>) -> u16 {
    let host = request.headers().get(header::HOST).and_then(|host| host.to_str().ok());
    host.and_then(|host| host.rsplit_once(':')?.1.parse().ok()).unwrap_or(80)
}

fn wrong_method(request: &Request<()>) -> Option<Response<Body>> {
    (![Method::GET, Method::HEAD].contains(request.method())).then(|| {
        let text = "A site consists of files, and cannot receive data.";
        let mut page = error_page(StatusCode::METHOD_NOT_ALLOWED, "This site is read-only", text);
        page.headers_mut().insert(header::ALLOW, HeaderValue::from_static("GET, HEAD"));
        page
    })
}

fn misdirected(naming: Naming, port: u16) -> Response<Body> {
    let text = match naming {
        Naming::Localhost => format!(
            "On this port a site's address ends with `.localhost`, as in `http://www.ourclub.localhost:{port}/`.\n\
             `{}` lists the sites on this machine.",
            host::introduction_url(port)
        ),
        Naming::Plain => Notice::Misdirected.to_string(),
    };
    error_page(StatusCode::MISDIRECTED_REQUEST, "Wrong host name", &text)
}

fn foreign() -> Response<Body> {
    let text = "Other sites may link to this address, but may not load it or send data to it.";
    error_page(StatusCode::FORBIDDEN, "Request from another site", text)
}

fn no_service_worker() -> Response<Body> {
    let text = "A service worker could bypass the isolation of this site.";
    error_page(StatusCode::FORBIDDEN, "Service workers are not allowed", text)
}

/// The page for a name that leads nowhere.
fn not_served(name: &Name, lookup: &Lookup) -> Response<Body> {
    let (status, state, notice) = match lookup {
        Lookup::PageMissing { name: page, .. } => {
            (StatusCode::GATEWAY_TIMEOUT, "is not here yet", Notice::PageMissing(page))
        }
        Lookup::NotAWebName => (StatusCode::NOT_FOUND, "has no site", Notice::NotAWebName(name)),
        _ => (StatusCode::NOT_FOUND, "does not exist", Notice::NoSuchName),
    };
    error_page(status, &format!("{} {state}", name.to_host()), &notice.to_string())
}

fn site_failure(SiteFailure { status, reason, advice }: &SiteFailure) -> Response<Body> {
    let title = match *status {
        StatusCode::GATEWAY_TIMEOUT => "This site is not here yet",
        _ => "This site cannot be shown",
    };
    error_page(*status, title, &format!("{}\n{advice}", sentence(reason)))
}
