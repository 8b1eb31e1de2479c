//! The headers by which a site at the public gateway differs from a site on a member's machine (W6).
//!
//! On a member's machine, a site's address and files would tell other pages which clubs the visitor has. At the public gateway
//! they are no secret. So other hosts get a `Referer`, and the club's other sites may use the files.

use djdns_web::http::{
    body::Body,
    headers::{get_str, list_items, set_header},
};
use hyper::{
    HeaderMap, Method, Request, Response, StatusCode,
    header::{self, HeaderValue},
};

use super::{
    isolation::{self, AllowedDestinations},
    public::links::PublicHostLookup,
};
use crate::public::COMPRESS_HEADER;

const RESOURCE_POLICY_HEADER: &str = "cross-origin-resource-policy";

/// An extension of each request for a site at the public gateway.
#[derive(Clone)]
pub(super) struct PublicSiteExtension {
    pub hosts: PublicHostLookup,
}

/// Whether a page below the gateway's domain reads a file of a public site. A browser without Fetch Metadata does not tell.
pub(super) fn is_request_from_sibling_site<B>(request: &Request<B>) -> bool {
    request.extensions().get::<PublicSiteExtension>().is_some()
        && [Method::GET, Method::HEAD].contains(request.method())
        && request.headers().get("sec-fetch-site").is_none_or(|site| site == "same-site")
}

/// [`isolation::add_isolation_headers`] for the response of a public site, which also gets its headers for compression.
pub(super) fn set_headers(
    request: &Request<()>,
    response: &mut Response<Body>,
    reach: AllowedDestinations,
) {
    let status = response.status();
    let headers = response.headers_mut();

    let origin_only = HeaderValue::from_static("strict-origin-when-cross-origin");
    headers.entry(header::REFERRER_POLICY).or_insert(origin_only);
    // Only the site's `_headers` can have set this policy so far.
    let is_shared = !headers.contains_key(RESOURCE_POLICY_HEADER);
    isolation::add_isolation_headers(headers, reach);
    if is_shared {
        set_header(headers, RESOURCE_POLICY_HEADER, "same-site");
        // Fonts, modules and `fetch` need CORS.
        set_header(headers, "access-control-allow-origin", "*");
    }

    let is_compressed = should_compress(request, status, headers);
    if is_compressed {
        set_header(headers, COMPRESS_HEADER, "1");
    }

    // A strong tag names exact bytes, which the proxy changes. Caddy would also add a suffix to it, and never get a 304.
    let Some(weak) = get_str(headers, "etag").map(|tag| format!("W/{tag}")) else { return };
    let mut known = list_items(request.headers(), header::IF_NONE_MATCH);
    if is_compressed || known.any(|tag| tag == weak.as_bytes()) {
        set_header(headers, "etag", &weak);
    }
}

/// Whether the proxy should compress a response. Caddy 2.6 would also compress a range, and give HEAD a false length.
fn should_compress(request: &Request<()>, status: StatusCode, headers: &HeaderMap) -> bool {
    let mut codings = list_items(request.headers(), header::ACCEPT_ENCODING);
    request.method() == Method::GET
        && codings.any(|coding| coding.starts_with(b"gzip") || coding.starts_with(b"zstd"))
        && status != StatusCode::PARTIAL_CONTENT
        && !headers.contains_key(header::CONTENT_ENCODING)
        && get_str(headers, "content-type").is_some_and(is_compressible)
}

fn is_compressible(media_type: &str) -> bool {
    let essence = media_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
    let subtype = essence.rsplit(['/', '+']).next().unwrap_or_default();
    essence.starts_with("text/")
        || ["bmp", "javascript", "json", "otf", "ttf", "wasm", "x-icon", "xml"].contains(&subtype)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use djdns_page::name::Name;

    use super::*;

    type Fields<'a> = &'a [(&'static str, &'static str)];

    const GZIP: (&str, &str) = ("accept-encoding", "br, gzip");

    fn request(method: &str, fields: Fields<'_>) -> Request<()> {
        let site = PublicSiteExtension { hosts: Arc::new(|_: &Name| None) };
        let mut request = Request::builder().method(method).extension(site);
        for (name, value) in fields {
            request = request.header(*name, *value);
        }
        request.body(()).unwrap()
    }

    fn sent(request: &Request<()>, status: u16, fields: Fields<'_>) -> HeaderMap {
        let mut response = Response::builder().status(status).header("etag", "\"1\"");
        for (name, value) in fields {
            response = response.header(*name, *value);
        }
        let mut response = response.body(Body::default()).unwrap();
        set_headers(request, &mut response, AllowedDestinations::OwnOrigin);
        response.headers().clone()
    }

    /// W6 refuses: pages of other domains, data that is sent, and every page on a member's machine.
    #[test]
    fn only_the_club_reads_the_files_of_a_site() {
        let sibling = ("sec-fetch-site", "same-site");
        assert!(is_request_from_sibling_site(&request("GET", &[sibling])));
        assert!(!is_request_from_sibling_site(&request("POST", &[sibling])));
        assert!(!is_request_from_sibling_site(&request(
            "GET",
            &[("sec-fetch-site", "cross-site")]
        )));

        let mut local = request("GET", &[sibling]);
        local.extensions_mut().clear();
        assert!(!is_request_from_sibling_site(&local));
    }

    #[test]
    fn a_site_can_keep_its_files_and_its_address() {
        let open = sent(&request("GET", &[]), 200, &[]);
        assert_eq!(open[RESOURCE_POLICY_HEADER], "same-site");
        assert_eq!(open["referrer-policy"], "strict-origin-when-cross-origin");

        let own = [(RESOURCE_POLICY_HEADER, "same-origin"), ("referrer-policy", "no-referrer")];
        let closed = sent(&request("GET", &[]), 200, &own);
        assert_eq!(closed[RESOURCE_POLICY_HEADER], "same-origin");
        assert_eq!(closed["referrer-policy"], "no-referrer");
        assert!(!closed.contains_key("access-control-allow-origin"));
    }

    #[test]
    fn whole_text_is_compressed_with_a_weak_tag() {
        let svg = ("content-type", "image/svg+xml");
        let compressed = sent(&request("GET", &[GZIP]), 200, &[svg]);
        assert!(compressed.contains_key(COMPRESS_HEADER));
        assert_eq!(compressed["etag"], "W/\"1\"");

        let unchanged = sent(&request("GET", &[GZIP, ("if-none-match", "W/\"1\"")]), 304, &[]);
        assert_eq!(unchanged["etag"], "W/\"1\"");

        for headers in [
            sent(&request("GET", &[]), 200, &[svg]),
            sent(&request("HEAD", &[GZIP]), 200, &[svg]),
            sent(&request("GET", &[GZIP]), 206, &[svg]),
            sent(&request("GET", &[GZIP]), 200, &[svg, ("content-encoding", "br")]),
            sent(&request("GET", &[GZIP]), 200, &[("content-type", "application/epub+zip")]),
        ] {
            assert!(!headers.contains_key(COMPRESS_HEADER), "{headers:?}");
            assert_eq!(headers["etag"], "\"1\"");
        }
    }
}
