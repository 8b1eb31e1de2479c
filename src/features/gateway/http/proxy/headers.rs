//! Rewrites the heads of proxied requests and responses (W5).
//!
//! A service sees the address that the visitor used, so its absolute links and its checks of `Origin` work. An origin has
//! virtual hosts and a certificate for its name, so it sees `https://NAME` whatever the visitor used.
//!
//! - A service gets a client address that is derived from the visitor's node key, and an origin gets `for=unknown`. Both come from the
//!   visitor's machine, so they prove nothing to a shared port.
//! - In redirects, an origin's own name or a service's `localhost` becomes the address that the browser used.
//! - `Strict-Transport-Security`, `Alt-Svc`, `Clear-Site-Data`, trailers and the `Domain` of cookies are removed.

use std::net::Ipv6Addr;

use djdns_base::key::PublicKey;
use djdns_web::http::headers::{
    FORWARDED_MEMBER, get_str, list_items, remove_hop_by_hop, remove_proxy_claims, set_header,
};
use hyper::{
    StatusCode, Uri, Version,
    header::{self, HeaderValue},
    http::{request, response},
};

/// Response headers that outlive the records of a name, or that reach other names.
const PERSISTENT_HEADERS: [&str; 5] =
    ["alt-svc", "clear-site-data", "expect-ct", "public-key-pins", "strict-transport-security"];

/// The address of one request, as the visitor and as the server know it.
pub(super) struct RequestAddresses {
    /// `http` or `https`.
    pub scheme: &'static str,
    /// The name in the visitor's address, without a final dot.
    pub host: String,
    /// The suffix after the name there, such as `.localhost:8055`. Often empty.
    pub suffix: String,
    pub is_service: bool,
    /// The client address that a service is given. The real one is a loopback address, which many services trust.
    pub client: Ipv6Addr,
    /// The member that a service is given as the holder of the request's pass.
    pub member: Option<PublicKey>,
}

impl RequestAddresses {
    /// The visitor's origin, with another name in it.
    pub(crate) fn visitor_origin(&self, host: &str) -> String {
        format!("{}://{host}{}", self.scheme, self.suffix)
    }

    pub(crate) fn is_below_localhost(&self) -> bool {
        self.suffix.starts_with(".localhost")
    }

    pub(crate) fn rewrite_request(&self, head: &mut request::Parts, is_websocket: bool) {
        head.version = Version::HTTP_11;
        head.uri = head.uri.path_and_query().cloned().map_or_default(Uri::from);
        head.extensions.clear();
        let headers = &mut head.headers;
        remove_hop_by_hop(headers, is_websocket);
        // The gateway has answered it.
        headers.remove(header::EXPECT);
        remove_proxy_claims(headers);
        let (scheme, host, client) = match self.is_service {
            true => (
                self.scheme,
                format!("{}{}", self.host, self.suffix),
                format!("\"[{}]\"", self.client),
            ),
            false => ("https", self.host.clone(), "unknown".to_owned()),
        };
        set_header(headers, "host", &host);
        set_header(headers, "forwarded", &format!("for={client};host=\"{host}\";proto={scheme}"));
        if self.is_service {
            set_header(headers, "x-forwarded-for", &self.client.to_string());
            set_header(headers, "x-forwarded-host", &host);
            set_header(headers, "x-forwarded-proto", scheme);
            if let Some(member) = self.member {
                set_header(headers, FORWARDED_MEMBER, &member.to_string());
            }
            return;
        }
        let own = self.visitor_origin(&self.host);
        for name in ["origin", "referer", "destination"] {
            let rest = get_str(headers, name).and_then(|url| url.strip_prefix(own.as_str()));
            if let Some(rest) = rest.filter(|rest| rest.is_empty() || rest.starts_with('/')) {
                let url = format!("https://{host}{rest}");
                set_header(headers, name, &url);
            }
        }
    }

    /// `is_web_name` says whether the gateway serves a host.
    pub(crate) fn rewrite_response(
        &self,
        head: &mut response::Parts,
        is_web_name: &dyn Fn(&str) -> bool,
    ) {
        head.version = Version::HTTP_11;
        let headers = &mut head.headers;
        remove_hop_by_hop(headers, head.status == StatusCode::SWITCHING_PROTOCOLS);
        for name in PERSISTENT_HEADERS {
            headers.remove(name);
        }
        // Clients of HTTP/2 refuse a repeated length, and the length of a body that cannot exist.
        let length =
            list_items(headers, header::CONTENT_LENGTH).next().map(HeaderValue::from_bytes);
        headers.remove(header::CONTENT_LENGTH);
        if let Some(Ok(length)) = length.filter(|_| head.status != StatusCode::NO_CONTENT) {
            headers.insert(header::CONTENT_LENGTH, length);
        }
        let cookies = headers.get_all(header::SET_COOKIE).iter();
        let cookies: Vec<HeaderValue> = cookies.filter_map(strip_cookie_domain).collect();
        headers.remove(header::SET_COOKIE);
        for cookie in cookies {
            headers.append(header::SET_COOKIE, cookie);
        }
        for name in ["location", "content-location"] {
            if let Some(url) = get_str(headers, name)
                .and_then(|url| self.rewrite_url_for_visitor(url, is_web_name))
            {
                set_header(headers, name, &url);
            }
        }
        // Such as `5; url=https://www.ourclub/next`.
        let refresh = get_str(headers, "refresh").and_then(|refresh| refresh.split_once('='));
        if let Some((delay, url)) = refresh
            && let Some(url) = self.rewrite_url_for_visitor(url, is_web_name)
        {
            let refresh = format!("{delay}={url}");
            set_header(headers, "refresh", &refresh);
        }
    }

    /// The URL by which the visitor reaches what the server means. `None` if it can stay.
    fn rewrite_url_for_visitor(
        &self,
        url: &str,
        is_web_name: &dyn Fn(&str) -> bool,
    ) -> Option<String> {
        let (scheme, rest) = url.split_once("//")?;
        let scheme = scheme.to_ascii_lowercase();
        let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
        let authority = authority.to_ascii_lowercase();
        let default_port = match scheme.as_str() {
            "http:" => ":80",
            "https:" => ":443",
            "" => "",
            _ => return None,
        };
        let host = authority.strip_suffix(default_port).unwrap_or(&authority).trim_end_matches('.');
        let is_own =
            host == self.host || host.strip_prefix(self.host.as_str()) == Some(&self.suffix);
        let target = match self.is_below_localhost() {
            // https works for this name, and the server may insist on it.
            false if is_own && scheme == "https:" => return None,
            _ if is_own => &self.host,
            // nginx replaces the port in `Host` by the port on which it listens.
            _ if self.is_service && scheme == "http:" && self.is_own_origin_ignoring_port(host) => {
                &self.host
            }
            // A service means its own machine, unless it hands an OAuth code to the visitor's program (RFC 8252 section 7.3).
            _ if self.is_service && is_loopback(host) && !has_oauth_code(path) => &self.host,
            true if is_web_name(host) => host,
            _ => return None,
        };
        Some(format!("{}{path}", self.visitor_origin(target)))
    }

    fn is_own_origin_ignoring_port(&self, authority: &str) -> bool {
        let rest = strip_port(authority).strip_prefix(self.host.as_str());
        rest == Some(strip_port(&self.suffix))
    }
}

fn strip_port(authority: &str) -> &str {
    authority.split_once(':').map_or(authority, |(host, _)| host)
}

fn is_loopback(authority: &str) -> bool {
    let port = |rest: &str| rest.is_empty() || rest.starts_with(':');
    let hosts = ["localhost", "127.0.0.1", "[::1]", "0.0.0.0"];
    hosts.iter().any(|host| authority.strip_prefix(host).is_some_and(port))
}

fn has_oauth_code(path: &str) -> bool {
    path.contains("?code=") || path.contains("&code=")
}

/// A cookie for its own host alone. With a `Domain`, names that belong to other people would get it too.
fn strip_cookie_domain(cookie: &HeaderValue) -> Option<HeaderValue> {
    let is_domain = |attribute: &[u8]| {
        let name = attribute.split(|byte| *byte == b'=').next().unwrap_or_default();
        name.trim_ascii().eq_ignore_ascii_case(b"domain")
    };
    let parts = cookie.as_bytes().split(|byte| *byte == b';').enumerate();
    let kept = parts.filter(|(index, part)| *index == 0 || !is_domain(part)).map(|(_, part)| part);
    HeaderValue::from_bytes(&kept.collect::<Vec<_>>().join(&b';')).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addresses(scheme: &'static str, suffix: &str, is_service: bool) -> RequestAddresses {
        let host = "www.club".to_owned();
        let client = Ipv6Addr::UNSPECIFIED;
        RequestAddresses {
            scheme,
            host,
            suffix: suffix.to_owned(),
            is_service,
            client,
            member: None,
        }
    }

    #[test]
    fn redirects_stay_reachable() {
        let check = |addresses: &RequestAddresses, url: &str, expect: Option<&str>| {
            let rewritten = addresses.rewrite_url_for_visitor(url, &|host| host == "shop.club");
            assert_eq!(rewritten.as_deref(), expect, "{url}");
        };
        let local = addresses("http", ".localhost:8055", true);
        let here = Some("http://www.club.localhost:8055/a?b");
        for start in ["https://www.club", "HTTP://WWW.club.:80", "//www.club", "http://[::1]:8096"]
        {
            check(&local, &format!("{start}/a?b"), here);
        }
        check(&local, "https://www.club.localhost:8055/a?b", here);
        check(&local, "http://www.club.localhost:8096/a?b", here);
        check(&local, "http://www.club.localhost/a?b", here);
        check(&local, "https://shop.club?a", Some("http://shop.club.localhost:8055?a"));
        let others = ["https://www.club:8443/", "https://www.club.example/", "ftp://www.club/"];
        let relative = ["/a//www.club/", "/?to=https://www.club/", "http://127.0.0.1:9/?code=1"];
        others.iter().chain(&relative).for_each(|url| check(&local, url, None));
        let secure = addresses("https", "", false);
        let plain = addresses("http", "", false);
        check(&secure, "http://www.club/a", Some("https://www.club/a"));
        check(&secure, "http://localhost/", None);
        check(&secure, "http://www.club:8096/a", None);
        check(&addresses("https", "", true), "http://www.club:8096/a", Some("https://www.club/a"));
        check(&secure, "https://shop.club/", None);
        check(&plain, "https://www.club/a", None);
    }

    #[test]
    fn cookies_lose_their_domain() {
        for (cookie, expect) in [
            ("a=1; Domain=club; Path=/", "a=1; Path=/"),
            ("a=1;\tdOMAIN =.club;domain=x;Secure", "a=1;Secure"),
            ("domain=1; Path=/domain=", "domain=1; Path=/domain="),
        ] {
            assert_eq!(strip_cookie_domain(&HeaderValue::from_static(cookie)).unwrap(), expect);
        }
    }
}
