//! Keeps other sites from driving a service through the visitor's browser (W5).
//!
//! The visitor's node key admits each request, and many services have no login. The router refuses what another origin
//! loads or submits (W2). This module covers the three ways that are left.

use djdns_web::http::body::{Body, from_bytes};
use hyper::{
    Request, Response, StatusCode,
    header::{self, HeaderValue},
};
use maud::html;

use super::headers::RequestAddresses;
use crate::http::pages::render_page_with_script;

const SCRIPT: &str = include_str!("guard.js");

/// The response to a request that must not reach the service yet. `name` is the name that has the SERVICE record.
/// `is_allowed` tells that the service allows the origin that has caused the request.
pub(super) fn intercept_request<B>(
    request: &Request<B>,
    addresses: &RequestAddresses,
    name: &str,
    is_allowed: bool,
) -> Option<Response<Body>> {
    let headers = request.headers();
    let host = addresses.host.as_str();
    let path = request.uri().path_and_query().map_or("/", |path| path.as_str());
    // The owner of an alias could first serve a script under it, and then point it at the service.
    if host.strip_suffix(".djdns.alt").unwrap_or(host) != name {
        return Some(redirect_response(&format!("{}{path}", addresses.visitor_origin(name))));
    }
    let Some(site) = headers.get("sec-fetch-site") else {
        // Over plain http a browser does not say which site has caused a request.
        let agent = headers.get(header::USER_AGENT).map(HeaderValue::as_bytes);
        let is_browser = agent.is_some_and(|agent| agent.starts_with(b"Mozilla/"));
        let is_plain = addresses.scheme == "http" && !addresses.is_below_localhost();
        return (is_browser && is_plain)
            .then(|| redirect_response(&format!("https://{host}{path}")));
    };
    let is_foreign = site != "same-origin" && site != "none" && !is_allowed;
    is_foreign.then(|| render_cross_site_prompt(host, &addresses.visitor_origin(host), path))
}

fn redirect_response(url: &str) -> Response<Body> {
    let mut response = Response::new(from_bytes(""));
    *response.status_mut() = StatusCode::TEMPORARY_REDIRECT;
    if let Ok(url) = HeaderValue::from_bytes(url.as_bytes()) {
        response.headers_mut().insert(header::LOCATION, url);
    }
    response
}

/// The page for a link from another site, since a GET can be an action too. The front page opens without a question, by a
/// second request: the service's own redirects then no longer count as the other site's.
fn render_cross_site_prompt(host: &str, origin: &str, path: &str) -> Response<Body> {
    let url = format!("{origin}{path}");
    let title = format!("Open {host}?");
    let content = html! {
        h1 { (title) }
        p { "Another site has sent you to this address of a shared service:" }
        p { code { (url) } }
        p { "The service takes the request as yours. Continue only if you expected this." }
        p { a href=(url) { "Continue" } }
    };
    if path != "/" {
        return render_page_with_script(StatusCode::FORBIDDEN, &title, &content, SCRIPT);
    }
    let content = html! {
        noscript { meta http-equiv="refresh" content="0; url=/"; }
        p { a href=(url) { "Open " (host) } }
    };
    render_page_with_script(StatusCode::OK, host, &content, SCRIPT)
}
