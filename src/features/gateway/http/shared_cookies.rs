//! Expires the cookies that another name may have set for a domain above a site (W2).
//!
//! Behind a reverse proxy some cookies may be missed. An open tab can also set them again, and a service then receives them.

use djdns_base::util::sort::CompactSort;
use djdns_http::proxy::is_proxied;
use hyper::{
    HeaderMap, Request,
    header::{self, HeaderValue},
};

use super::isolation::is_top_level_navigation;
use crate::limits::{
    WEB_COOKIE_EXPIRY_BYTES_MAX, WEB_COOKIE_PATH_BYTES_MAX, WEB_PROXIED_EXPIRY_BYTES_MAX,
};

/// The bytes of a header line besides its value.
const HEADER_OVERHEAD_BYTES: usize = "set-cookie: \r\n".len();

/// Expires the cookies of a request that have a `Domain`, before the site's scripts can read them.
///
/// A script on any other name below that domain may have set them. A request does not say which of its cookies have a
/// `Domain`, so each cookie is expired for each domain and path that it can have. The host's own cookies stay.
///
/// Not all lines may fit. A name that is sent twice comes first, since one of its cookies hides the site's own. Then short
/// paths come before long paths.
pub(super) fn expire_domain_cookies<B>(request: &Request<B>, host: &str, response: &mut HeaderMap) {
    let headers = request.headers();
    if !headers.contains_key(header::COOKIE) || !is_top_level_navigation(headers) {
        return;
    }

    let names = cookie_names(headers);
    let (repeated, single): (Vec<&[&str]>, Vec<&[&str]>) =
        names.chunk_by(|a, b| a == b).partition(|copies| copies.len() > 1);
    let domains = cookie_domains(host);
    let mut bytes_left = if is_proxied(headers) {
        WEB_PROXIED_EXPIRY_BYTES_MAX
    } else {
        WEB_COOKIE_EXPIRY_BYTES_MAX
    };

    for group in [repeated, single] {
        for path in cookie_paths(request.uri().path()) {
            let cookies = domains.iter().flat_map(|domain| {
                group.iter().map(move |copies| format_expired_cookie(copies[0], domain, path))
            });
            for cookie in cookies {
                let Some(rest) = bytes_left.checked_sub(HEADER_OVERHEAD_BYTES + cookie.len())
                else {
                    return;
                };
                bytes_left = rest;
                if let Ok(cookie) = HeaderValue::from_bytes(cookie.as_bytes()) {
                    response.append(header::SET_COOKIE, cookie);
                }
            }
        }
    }
}

/// The sorted names of the cookies that can have a `Domain`.
fn cookie_names(headers: &HeaderMap) -> Vec<&str> {
    let lines = headers.get_all(header::COOKIE).into_iter();
    let cookies = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let pairs = cookies.filter_map(|cookie| str::from_utf8(cookie).ok()?.split_once('='));

    let mut names: Vec<&str> = pairs.map(|(name, _)| name.trim_ascii()).collect();
    names.retain(|name| !name.starts_with("__Host-"));
    names.sort_compact();
    names
}

/// The host and its parents, first the domain for which most names can set cookies. Browsers accept no cookie for a single label.
fn cookie_domains(host: &str) -> Vec<&str> {
    let all = std::iter::successors(Some(host), |domain| Some(domain.split_once('.')?.1));
    let mut domains: Vec<&str> = all.filter(|domain| domain.contains('.')).collect();
    domains.reverse();
    domains
}

/// The cookie paths that match a request's path, shortest first.
fn cookie_paths(path: &str) -> Vec<&str> {
    let ends = path.match_indices('/').flat_map(|(slash, _)| [slash, slash + 1]);
    let ends = ends.chain([path.len()]).filter(|end| (1..=WEB_COOKIE_PATH_BYTES_MAX).contains(end));

    let mut paths: Vec<&str> = ends.map(|end| &path[..end]).collect();
    paths.dedup();
    paths
}

fn format_expired_cookie(name: &str, domain: &str, path: &str) -> String {
    // A browser ignores a line for such a name unless it has the attribute.
    let secure = if name.starts_with("__Secure-") { "; Secure" } else { "" };
    format!("{name}=; Domain={domain}; Path={path}; Max-Age=0{secure}")
}

#[cfg(test)]
mod tests {
    use super::*;

    const POST: &str = "/blog/2026/05/summer-party/";

    fn lines(host: &str, path: &str, headers: &[(&str, &str)]) -> Vec<String> {
        let request = headers
            .iter()
            .fold(Request::get(path), |builder, (name, value)| builder.header(*name, *value));
        let mut response = HeaderMap::new();
        expire_domain_cookies(&request.body(()).unwrap(), host, &mut response);
        response.values().map(|line| line.to_str().unwrap().to_owned()).collect()
    }

    fn proxied(cookies: &str) -> Vec<String> {
        let headers = [("cookie", cookies), ("x-forwarded-for", "192.0.2.1")];
        lines("www.ourclub.club.example", POST, &headers)
    }

    #[test]
    fn cookies_expire_for_each_domain_and_path() {
        let expired = lines("www.club.localhost", "/d/", &[("cookie", "a=1; __Host-b=2")]);
        assert_eq!(expired.len(), 6, "{expired:?}");
        assert_eq!(expired[0], "a=; Domain=club.localhost; Path=/; Max-Age=0");
        assert_eq!(expired[5], "a=; Domain=www.club.localhost; Path=/d/; Max-Age=0");

        let expired = lines("club.localhost", "/", &[("cookie", "__Secure-a=1")]);
        assert_eq!(expired, ["__Secure-a=; Domain=club.localhost; Path=/; Max-Age=0; Secure"]);
    }

    /// W6 refuses: a name that would expire the pass if Unicode spaces were trimmed.
    #[test]
    fn a_cookie_expires_under_its_exact_name() {
        let line = HeaderValue::from_bytes("a=1; \u{a0}__Secure-djdns-pass=1".as_bytes()).unwrap();
        let headers = HeaderMap::from_iter([(header::COOKIE, line)]);
        assert_eq!(cookie_names(&headers), ["a", "\u{a0}__Secure-djdns-pass"]);
    }

    #[test]
    fn a_head_for_a_reverse_proxy_stays_small() {
        let expired = proxied("theme=dark; language=en; consent=no");
        let bytes: usize = expired.iter().map(|line| HEADER_OVERHEAD_BYTES + line.len()).sum();
        assert!(bytes <= WEB_PROXIED_EXPIRY_BYTES_MAX, "{bytes}");
        assert_eq!(expired.iter().filter(|line| line.contains("Path=/;")).count(), 9);
    }

    #[test]
    fn a_cookie_that_hides_another_expires_first() {
        let expired = proxied("id=evil; theme=dark; language=en; id=good");
        let deepest = format!("id=; Domain=club.example; Path={POST}; Max-Age=0");
        assert!(expired.contains(&deepest), "{expired:?}");
    }
}
