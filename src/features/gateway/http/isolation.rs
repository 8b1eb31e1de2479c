//! Keeps a stranger's code inside its own origin (W2).
//!
//! Browsers let a document from a loopback address send requests to every local port. So responses get a policy that limits
//! them to their own origin, and a site also to port 443 of other hosts. In the other direction, the gateway refuses requests
//! that another origin has caused.
//!
//! In Chromium a site can navigate only to the ports 80 and 443, to the gateway, and through a redirect. In other browsers it can
//! navigate to any port, and can reveal the user's address and probe ports by WebRTC or `<link rel="preconnect">`.

use djdns_http::is_prefetch;
use hyper::{
    HeaderMap, Method, Request,
    header::{self, HeaderName, HeaderValue},
};

use super::visitor::Scheme;

/// Any script may run, but everything that it loads, sends or submits stays at its origin.
const CSP_OWN_ORIGIN: &str = "default-src 'self' data: blob: 'unsafe-inline' 'unsafe-eval'; form-action 'self'; \
    frame-ancestors 'self'";

/// The same, and other hosts over TLS. `https://*` matches only port 443, whereas `https:` would match every local port.
const CSP_OTHER_HOSTS: &str = "default-src 'self' data: blob: 'unsafe-inline' 'unsafe-eval' https://* wss://*; \
    form-action 'self' https://*; frame-ancestors 'self'";

/// The same, but the browser uses https for `http://` addresses of other hosts. `//cdn.example/a.js` is such an address.
const CSP_UPGRADED_HOSTS: &str = "default-src 'self' data: blob: 'unsafe-inline' 'unsafe-eval' https://* wss://*; \
    form-action 'self' https://*; frame-ancestors 'self'; upgrade-insecure-requests";

/// Where a document may send requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AllowedDestinations {
    OwnOrigin,
    /// Also port 443 of any host, over TLS.
    OtherHosts,
    /// The same, also for addresses that begin with `http://`.
    UpgradedHosts,
}

impl AllowedDestinations {
    /// The reach of a site that may load from other hosts.
    ///
    /// An upgrade must spare the site's own address, which has no TLS below `.localhost`. Chromium and Firefox do that.
    pub(super) fn for_site_with_other_hosts(
        request: &HeaderMap,
        host: &str,
        scheme: Scheme,
    ) -> AllowedDestinations {
        let agent = request.get(header::USER_AGENT).and_then(|agent| agent.to_str().ok());
        let spares_localhost =
            |agent: &str| agent.contains("Chrome/") || agent.contains("Firefox/");
        let can_upgrade = matches!(scheme, Scheme::Https)
            || host.ends_with(".localhost") && agent.is_some_and(spares_localhost);
        if can_upgrade {
            AllowedDestinations::UpgradedHosts
        } else {
            AllowedDestinations::OtherHosts
        }
    }
}

const SEC_FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");
const SEC_FETCH_DEST: HeaderName = HeaderName::from_static("sec-fetch-dest");

/// Whether another origin caused this request. A link that opens a whole window does not count.
///
/// Browsers send Fetch Metadata only to secure contexts, and not with every WebSocket handshake. They send `Origin` then.
pub(crate) fn is_cross_origin<B>(request: &Request<B>, scheme: Scheme) -> bool {
    let headers = request.headers();
    let Some(site) = headers.get(SEC_FETCH_SITE) else {
        return headers.get(header::ORIGIN).is_some_and(|origin| {
            let host = origin.as_bytes().strip_prefix(scheme.as_str().as_bytes());
            let host = host.and_then(|host| host.strip_prefix(b"://"));
            host.is_none() || host != headers.get(header::HOST).map(HeaderValue::as_bytes)
        });
    };
    let is_link = request.method() == Method::GET && is_top_level_navigation(headers);
    let is_typed = site == "none" && !is_prefetch(headers);
    site != "same-origin" && !is_typed && !is_link
}

/// Whether a request loads a whole window now, or comes from a client that does not say what it is for.
pub(super) fn is_top_level_navigation(headers: &HeaderMap) -> bool {
    headers.get(SEC_FETCH_DEST).is_none_or(|destination| destination == "document")
        && !is_prefetch(headers)
}

/// Whether a request installs a service worker. A worker could make up responses without the policy, and would outlive the
/// version of the site that installed it.
pub(super) fn is_service_worker(headers: &HeaderMap) -> bool {
    headers.contains_key("service-worker")
}

/// Adds the headers that limit a response to its reach, and that keep other origins from using it.
pub(super) fn add_isolation_headers(headers: &mut HeaderMap, reach: AllowedDestinations) {
    let policy = match reach {
        AllowedDestinations::OwnOrigin => const { HeaderValue::from_static(CSP_OWN_ORIGIN) },
        AllowedDestinations::OtherHosts => const { HeaderValue::from_static(CSP_OTHER_HOSTS) },
        AllowedDestinations::UpgradedHosts => {
            const { HeaderValue::from_static(CSP_UPGRADED_HOSTS) }
        }
    };
    add_isolation_headers_with_csp(headers, policy);
}

/// [`add_isolation_headers`] for the response of a server, whose forms and scripts may also reach these origins of the gateway.
pub(super) fn add_service_isolation_headers(headers: &mut HeaderMap, origins: &[String]) {
    if origins.is_empty() {
        return add_isolation_headers(headers, AllowedDestinations::OwnOrigin);
    }
    let list = origins.join(" ");
    let sockets = list.replace("http://", "ws://");
    let wider =
        format!("connect-src 'self' data: blob: {list} {sockets}; form-action 'self' {list}");
    let policy = HeaderValue::try_from(CSP_OWN_ORIGIN.replace("form-action 'self'", &wider));
    add_isolation_headers_with_csp(
        headers,
        policy.unwrap_or(HeaderValue::from_static(CSP_OWN_ORIGIN)),
    );
}

fn add_isolation_headers_with_csp(headers: &mut HeaderMap, policy: HeaderValue) {
    // A browser enforces each policy of a response.
    headers.append(header::CONTENT_SECURITY_POLICY, policy);
    let same_origin = const { HeaderValue::from_static("same-origin") };
    let opener = const { HeaderName::from_static("cross-origin-opener-policy") };
    let resource = const { HeaderName::from_static("cross-origin-resource-policy") };
    headers.insert(opener, same_origin.clone());
    headers.insert(resource, same_origin.clone());
    headers.entry(header::REFERRER_POLICY).or_insert(same_origin);
    // Turns off `document.domain`, by which two sites could share an origin.
    let cluster = const { HeaderName::from_static("origin-agent-cluster") };
    headers.insert(cluster, const { HeaderValue::from_static("?1") });
}

/// Limits what no content security policy covers: navigations, speculative loads and WebRTC. They may go to the gateway's
/// `port` and to the default ports, so that ordinary links work. Chromium enforces this header, and Firefox ignores it.
pub(super) fn limit_connections(headers: &mut HeaderMap, port: u16) {
    let allowed = format!(
        r#"(response-origin "http://*.localhost:{port}" "http://*" "https://*" "mailto:*" "tel:*");redirects=allow"#
    );
    if let Ok(allowed) = HeaderValue::try_from(allowed) {
        headers.insert(const { HeaderName::from_static("connection-allowlist") }, allowed);
    }
}

/// Removes the headers by which a server makes the browser send requests that no policy covers.
pub(super) fn remove_reporting_headers(headers: &mut HeaderMap) {
    let reporting = ["report-to", "reporting-endpoints", "nel", "speculation-rules", "alt-svc"];
    for name in reporting
        .into_iter()
        .chain(["content-security-policy-report-only", "connection-allowlist-report-only"])
    {
        headers.remove(name);
    }
    let is_kept = |directive: &&str| !directive.trim().to_ascii_lowercase().starts_with("report-");
    let values = headers.get_all(header::CONTENT_SECURITY_POLICY).into_iter();
    let policies = values.filter_map(|value| value.to_str().ok()).flat_map(|all| all.split(','));
    let kept: Vec<String> = policies
        .map(|policy| policy.split(';').filter(is_kept).collect::<Vec<_>>().join(";"))
        .collect();
    headers.remove(header::CONTENT_SECURITY_POLICY);
    for policy in
        kept.iter().filter_map(|policy| HeaderValue::from_bytes(policy.trim().as_bytes()).ok())
    {
        headers.append(header::CONTENT_SECURITY_POLICY, policy);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_refused(method: &str, headers: &[(&str, &str)]) -> bool {
        let request = Request::builder().method(method).header("host", "a.localhost:1");
        let request = headers.iter().fold(request, |all, (name, value)| all.header(*name, *value));
        is_cross_origin(&request.body(()).unwrap(), Scheme::Http)
    }

    /// W2 accepts: a site's own requests, links from other sites, and clients that are no browsers.
    #[test]
    fn own_requests_and_links_are_served() {
        assert!(!is_refused("GET", &[]));
        assert!(!is_refused("GET", &[("origin", "http://a.localhost:1")]));
        assert!(!is_refused("POST", &[("sec-fetch-site", "same-origin"), ("origin", "null")]));
        assert!(!is_refused(
            "GET",
            &[("sec-fetch-site", "cross-site"), ("sec-fetch-dest", "document")]
        ));
    }

    /// W2 refuses: what another origin loads or submits, also below the same top-level label.
    #[test]
    fn requests_of_other_origins_are_refused() {
        let sibling = ("sec-fetch-site", "same-site");
        let window = ("sec-fetch-dest", "document");
        assert!(is_refused("POST", &[sibling, window]));
        assert!(is_refused(
            "GET",
            &[("sec-fetch-site", "none"), window, ("sec-purpose", "prefetch")]
        ));
        for destination in ["empty", "iframe", "image", "script"] {
            assert!(is_refused("GET", &[sibling, ("sec-fetch-dest", destination)]));
        }
        for origin in
            ["null", "http://b.localhost:1", "http://a.localhost:2", "https://a.localhost:1"]
        {
            assert!(is_refused("GET", &[("origin", origin)]), "{origin}");
        }
    }

    #[test]
    fn a_server_cannot_have_reports_sent() {
        let mut headers = HeaderMap::new();
        let policy = "img-src 'none'; Report-URI http://127.0.0.1:9/, report-to a";
        headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(policy));
        headers.insert("nel", HeaderValue::from_static("{}"));
        remove_reporting_headers(&mut headers);
        let left: Vec<_> = headers.values().collect();
        assert_eq!(left, ["img-src 'none'", ""]);
    }
}
