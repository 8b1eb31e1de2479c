//! Answers the requests for the public gateway's own domain: the start page, the delivery of a pass, and players (W7).

pub(crate) mod services;
pub(crate) mod view;

use std::{net::IpAddr, sync::Arc, time::Duration};

use djdns_config::gateway::public::PublicSettings;
use djdns_handlers::Api;
use djdns_music::node::shelf_for_pages;
use djdns_os::runtime::spawn_blocking_with_permit;
use djdns_page::name::Name;
use djdns_web::{WebDestination, WebName, http::body::from_bytes};
use http_body_util::{BodyExt, Collected, Limited};
use hyper::{
    Method, Request, Response, StatusCode,
    body::Incoming,
    header::{self, HeaderValue},
};
use tokio::{sync::Semaphore, time::timeout};

use self::view::{MemberSection, StartPageData};
use super::{
    passes::{PassService, passes_from_cookies},
    players,
};
use crate::{
    dns,
    handlers::votes,
    http::{Body, Scheme, is_cross_origin},
    limits::{
        WEB_REQUEST_HEAD_TIMEOUT,
        passes::{PASS_COOKIE_GRACE, PASS_FORM_BYTES_MAX},
    },
    pass,
    pass::{Pass, PassBearer, PassRefusal},
    public::PASS_COOKIE,
};

/// Answers a request for the domain itself. `client` is the address that the limits count.
pub(super) async fn serve_domain_request(
    passes: &Arc<PassService>,
    settings: Arc<PublicSettings>,
    request: Request<Incoming>,
    client: IpAddr,
) -> Response<Body> {
    let domain = &settings.domain;
    if request.uri().path().starts_with("/rest/") {
        return players::serve_subsonic_request(passes, domain, request, client).await;
    }
    // The browser sends the pass with the requests of every site below the domain.
    if is_cross_origin(&request, Scheme::Https) {
        let text = "Other sites may link to this page, but may not load it or send data to it.";
        return view::render_error_page(StatusCode::FORBIDDEN, "Request from another site", text);
    }
    match (request.method(), request.uri().path()) {
        (&Method::GET | &Method::HEAD, "/") => {
            let bearer = passes.admit_passes(passes_from_cookies(request.headers()), None).await;
            serve_start_page(passes.clone(), settings.clone(), bearer).await
        }
        (&Method::POST, view::PASS_PATH) => exchange_pass_for_cookie(passes, domain, request).await,
        (&Method::POST, view::SIGN_OUT_PATH) => {
            redirect_with_pass_cookie("", domain, Duration::ZERO)
        }
        (&Method::GET, view::PASS_PATH | view::SIGN_OUT_PATH) => redirect_to_start_page(),
        _ => {
            let text = "This domain has only the club's start page.";
            view::render_error_page(StatusCode::NOT_FOUND, "No such page", text)
        }
    }
}

async fn serve_start_page(
    passes: Arc<PassService>,
    settings: Arc<PublicSettings>,
    bearer: Result<PassBearer, PassRefusal>,
) -> Response<Body> {
    // Guests and members wait in separate queues.
    static GUEST_PERMITS: Semaphore = Semaphore::const_new(1);
    static MEMBER_PERMITS: Semaphore = Semaphore::const_new(1);
    let queue = if bearer.is_ok() { &MEMBER_PERMITS } else { &GUEST_PERMITS };
    let collect = {
        let passes = passes.clone();
        let settings = settings.clone();
        move || collect_page_data(&passes, &settings, bearer)
    };
    let Ok(mut overview) = spawn_blocking_with_permit(queue, collect).await else {
        let text = "The log of the gateway has the cause.";
        return view::render_error_page(
            StatusCode::INTERNAL_SERVER_ERROR,
            "This page cannot be shown",
            text,
        );
    };

    if let Ok(member) = &mut overview.member {
        member.availability = services::check_services(&passes, &member.services).await;
    }
    view::render_start_page(&settings, &overview)
}

/// Collects what a visitor may see. May block.
fn collect_page_data(
    passes: &PassService,
    settings: &PublicSettings,
    bearer: Result<PassBearer, PassRefusal>,
) -> StartPageData {
    let node = &*passes.node;
    let view = passes.node.view().load_full();
    let is_site = |found: &WebName| matches!(found.destination, WebDestination::Site(_));
    let (sites, mut services): (Vec<_>, Vec<_>) =
        dns::public::list_served_names(&view, settings).into_iter().partition(is_site);
    let member = bearer.map(|bearer| {
        services.retain(|service| bearer.pages.contains(&service.page));
        let has_music = !shelf_for_pages(node, &dns::public::served_page_ids(&view, settings))
            .releases()
            .is_empty();
        let password = || {
            pass::derive_player_password(
                &node.key,
                &settings.domain,
                &bearer.key.raw(),
                bearer.issued,
            )
        };
        let waiting = votes::collect_pending_votes(Api::new(node, &passes.daemon), &bearer);
        if let Err(failure) = &waiting {
            tracing::warn!(%failure, "the start page lacks the waiting votes");
        }
        MemberSection {
            key: bearer.key,
            expires: pass::expiry_time(bearer.issued),
            services,
            availability: Vec::new(),
            password: has_music.then(password),
            waiting: waiting.ok(),
        }
    });
    StartPageData { sites, member }
}

/// Turns the pass of a link into a cookie. The start page's script has sent it from the link's fragment.
async fn exchange_pass_for_cookie(
    passes: &PassService,
    domain: &Name,
    request: Request<Incoming>,
) -> Response<Body> {
    let (head, body) = request.into_parts();
    let form =
        timeout(WEB_REQUEST_HEAD_TIMEOUT, Limited::new(body, PASS_FORM_BYTES_MAX).collect()).await;
    let form = form.ok().and_then(Result::ok).map_or_default(Collected::to_bytes);
    let field = |name: &str| {
        form_urlencoded::parse(&form).find(|(known, _)| known == name).map(|(_, value)| value)
    };
    let Some(new) = field("pass").and_then(|text| Pass::parse(text.as_bytes())) else {
        return view::render_pass_refusal(domain, PassRefusal::Invalid);
    };
    // The held pass is checked first, because the new pass may end it.
    let held = passes.admit_passes(passes_from_cookies(&head.headers), None).await;
    let bearer = match passes.admit_passes(vec![new], None).await {
        Ok(bearer) => bearer,
        Err(refusal) => return view::render_pass_refusal(domain, refusal),
    };
    // Any site can lead the browser to a link with another member's pass.
    if held.is_ok_and(|held| held.key != bearer.key) && field("replace").is_none() {
        return view::render_replace_pass_prompt(&new);
    }

    // The cookie outlasts the pass, so that the gateway can tell its holder that it has expired.
    let valid = pass::expiry_time(bearer.issued).since(passes.node.timestamp());
    redirect_with_pass_cookie(&new.to_string(), domain, valid + PASS_COOKIE_GRACE)
}

/// Sets the cookie of the pass, and leads to the start page.
fn redirect_with_pass_cookie(value: &str, domain: &Name, lifetime: Duration) -> Response<Body> {
    let cookie = format!(
        "{PASS_COOKIE}={value}; Domain={}; Path=/; Max-Age={}; Secure; HttpOnly; SameSite=Lax",
        domain.to_host(),
        lifetime.as_secs()
    );

    let mut response = redirect_to_start_page();
    if let Ok(cookie) = HeaderValue::try_from(cookie) {
        response.headers_mut().insert(header::SET_COOKIE, cookie);
    }
    response
}

fn redirect_to_start_page() -> Response<Body> {
    let mut response = Response::new(from_bytes(""));
    *response.status_mut() = StatusCode::SEE_OTHER;
    response.headers_mut().insert(header::LOCATION, HeaderValue::from_static("/"));
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}
