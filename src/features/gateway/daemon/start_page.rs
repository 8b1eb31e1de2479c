//! Answers the requests for the public gateway's own domain: the start page, the delivery of a pass, and players (W7).

mod services;
mod view;

use std::{net::IpAddr, sync::Arc, time::Duration};

use http_body_util::{BodyExt, Collected, Limited};
use hyper::{
    Method, Request, Response, StatusCode,
    body::Incoming,
    header::{self, HeaderValue},
};
use tokio::{sync::Semaphore, time::timeout};

use self::view::{Member, Overview};
use super::{
    passes::{Passes, in_cookies},
    players,
};
use crate::{
    daemon::handlers::Api,
    features::{
        gateway::{
            dns,
            handlers::votes,
            http::{Body, Scheme, is_foreign},
            limits::{
                WEB_HEAD_TIME,
                passes::{PASS_COOKIE_GRACE, PASS_FORM_BYTES_MAX},
            },
            pass::{self, Bearer, Pass, PassRefusal},
            public::{PASS_COOKIE, PublicSettings},
        },
        web::{Destination, WebName, http::body::full},
    },
    page::name::Name,
    runtime::spawn_blocking_with_permit,
};

/// Answers a request for the domain itself. `client` is the address that the limits count.
pub(super) async fn answer(
    passes: &Arc<Passes>,
    settings: Arc<PublicSettings>,
    request: Request<Incoming>,
    client: IpAddr,
) -> Response<Body> {
    let domain = &settings.domain;
    if request.uri().path().starts_with("/rest/") {
        return players::answer(passes, domain, request, client).await;
    }
    // The browser sends the pass with the requests of every site below the domain.
    if is_foreign(&request, Scheme::Https) {
        let text = "Other sites may link to this page, but may not load it or send data to it.";
        return view::failure(StatusCode::FORBIDDEN, "Request from another site", text);
    }
    match (request.method(), request.uri().path()) {
        (&Method::GET | &Method::HEAD, "/") => {
            let bearer = passes.admit(in_cookies(request.headers()), None).await;
            start_page(passes.clone(), settings.clone(), bearer).await
        }
        (&Method::POST, view::PASS_PATH) => take_pass(passes, domain, request).await,
        (&Method::POST, view::SIGN_OUT_PATH) => with_cookie("", domain, Duration::ZERO),
        (&Method::GET, view::PASS_PATH | view::SIGN_OUT_PATH) => to_start_page(),
        _ => {
            let text = "This domain has only the club's start page.";
            view::failure(StatusCode::NOT_FOUND, "No such page", text)
        }
    }
}

async fn start_page(
    passes: Arc<Passes>,
    settings: Arc<PublicSettings>,
    bearer: Result<Bearer, PassRefusal>,
) -> Response<Body> {
    // Guests and members wait in separate queues.
    static FOR_GUESTS: Semaphore = Semaphore::const_new(1);
    static FOR_MEMBERS: Semaphore = Semaphore::const_new(1);
    let queue = if bearer.is_ok() { &FOR_MEMBERS } else { &FOR_GUESTS };
    let collect = {
        let passes = passes.clone();
        let settings = settings.clone();
        move || overview(&passes, &settings, bearer)
    };
    let Ok(mut overview) = spawn_blocking_with_permit(queue, collect).await else {
        let text = "The log of the gateway has the cause.";
        return view::failure(StatusCode::INTERNAL_SERVER_ERROR, "This page cannot be shown", text);
    };

    if let Ok(member) = &mut overview.member {
        member.availability = services::check(&passes, &member.services).await;
    }
    view::start_page(&settings, &overview)
}

/// Collects what a visitor may see. May block.
fn overview(
    passes: &Passes,
    settings: &PublicSettings,
    bearer: Result<Bearer, PassRefusal>,
) -> Overview {
    let node = &*passes.node;
    let view = passes.node.view().load_full();
    let is_site = |found: &WebName| matches!(found.destination, Destination::Site(_));
    let (sites, mut services): (Vec<_>, Vec<_>) =
        dns::public::list(&view, settings).into_iter().partition(is_site);
    let member = bearer.map(|bearer| {
        services.retain(|service| bearer.pages.contains(&service.page));
        let has_music = !node.shelf_of(&dns::public::pages(&view, settings)).releases().is_empty();
        let password =
            || pass::password(&node.key, &settings.domain, &bearer.key.raw(), bearer.issued);
        let waiting = votes::waiting(Api::new(node, &passes.daemon), &bearer);
        if let Err(failure) = &waiting {
            tracing::warn!(failure = %failure.message, "the start page lacks the waiting votes");
        }
        Member {
            key: bearer.key,
            expires: pass::expiry(bearer.issued),
            services,
            availability: Vec::new(),
            password: has_music.then(password),
            waiting: waiting.ok(),
        }
    });
    Overview { sites, member }
}

/// Turns the pass of a link into a cookie. The start page's script has sent it from the link's fragment.
async fn take_pass(passes: &Passes, domain: &Name, request: Request<Incoming>) -> Response<Body> {
    let (head, body) = request.into_parts();
    let form = timeout(WEB_HEAD_TIME, Limited::new(body, PASS_FORM_BYTES_MAX).collect()).await;
    let form = form.ok().and_then(Result::ok).map(Collected::to_bytes).unwrap_or_default();
    let field = |name: &str| {
        form_urlencoded::parse(&form).find(|(known, _)| known == name).map(|(_, value)| value)
    };
    let Some(new) = field("pass").and_then(|text| Pass::parse(text.as_bytes())) else {
        return view::refused(domain, PassRefusal::Invalid);
    };
    // The held pass is checked first, because the new pass may end it.
    let held = passes.admit(in_cookies(&head.headers), None).await;
    let bearer = match passes.admit(vec![new], None).await {
        Ok(bearer) => bearer,
        Err(refusal) => return view::refused(domain, refusal),
    };
    // Any site can lead the browser to a link with another member's pass.
    if held.is_ok_and(|held| held.key != bearer.key) && field("replace").is_none() {
        return view::confirmation(&new);
    }

    // The cookie outlasts the pass, so that the gateway can tell its holder that it has expired.
    let valid = pass::expiry(bearer.issued).since(passes.node.timestamp());
    with_cookie(&new.to_string(), domain, valid + PASS_COOKIE_GRACE)
}

/// Sets the cookie of the pass, and leads to the start page.
fn with_cookie(value: &str, domain: &Name, lifetime: Duration) -> Response<Body> {
    let cookie = format!(
        "{PASS_COOKIE}={value}; Domain={}; Path=/; Max-Age={}; Secure; HttpOnly; SameSite=Lax",
        domain.to_host(),
        lifetime.as_secs()
    );

    let mut response = to_start_page();
    if let Ok(cookie) = HeaderValue::try_from(cookie) {
        response.headers_mut().insert(header::SET_COOKIE, cookie);
    }
    response
}

fn to_start_page() -> Response<Body> {
    let mut response = Response::new(full(""));
    *response.status_mut() = StatusCode::SEE_OTHER;
    response.headers_mut().insert(header::LOCATION, HeaderValue::from_static("/"));
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}
