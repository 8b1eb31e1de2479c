//! Recognises a CORS preflight, and writes the response that permits its request (W6).
//!
//! A browser sends no cookie with a preflight, so it has no pass and cannot reach a members' service. The request that follows
//! has the pass, and the application's own CORS headers decide whether the script may read the response.

use djdns_web::http::body::{Body, from_bytes};
use hyper::{
    HeaderMap, Method, Response, StatusCode,
    header::{self, HeaderValue},
};

use crate::limits::passes::PREFLIGHT_CACHE_TIME;

pub(super) fn is_preflight(method: &Method, headers: &HeaderMap) -> bool {
    method == Method::OPTIONS
        && headers.contains_key(header::ORIGIN)
        && headers.contains_key(header::ACCESS_CONTROL_REQUEST_METHOD)
}

/// Permits what a preflight with these headers asks for.
pub(super) fn build_allow_response(request: &HeaderMap) -> Response<Body> {
    let mut response = Response::new(from_bytes(""));
    *response.status_mut() = StatusCode::NO_CONTENT;
    let headers = response.headers_mut();

    for (asked, permitted) in [
        (header::ORIGIN, header::ACCESS_CONTROL_ALLOW_ORIGIN),
        (header::ACCESS_CONTROL_REQUEST_METHOD, header::ACCESS_CONTROL_ALLOW_METHODS),
        (header::ACCESS_CONTROL_REQUEST_HEADERS, header::ACCESS_CONTROL_ALLOW_HEADERS),
    ] {
        if let Some(value) = request.get(asked) {
            headers.insert(permitted, value.clone());
        }
    }
    headers.insert(header::ACCESS_CONTROL_ALLOW_CREDENTIALS, HeaderValue::from_static("true"));
    let seconds = HeaderValue::from(PREFLIGHT_CACHE_TIME.as_secs());
    headers.insert(header::ACCESS_CONTROL_MAX_AGE, seconds);
    response
}
