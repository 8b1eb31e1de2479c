//! Recognises requests that come through a reverse proxy, by the host names that the operator configured.

use std::{net::IpAddr, sync::Arc};

use arc_swap::ArcSwap;
use hyper::{HeaderMap, Request, header::HeaderName};

/// The host names of reverse proxies, in lower case. Clones share them, so that a reload reaches running servers.
#[derive(Clone, Default)]
pub struct ProxyNames(Arc<ArcSwap<Vec<String>>>);

/// The extension of a request that names a reverse proxy.
#[derive(Clone, Copy)]
pub struct ReverseProxyMarker {
    /// Whether the client reached the proxy by HTTPS.
    pub is_https: bool,
}

impl ProxyNames {
    /// Replaces the names. Returns whether they changed.
    pub fn set(&self, names: Vec<String>) -> bool {
        let names = Arc::new(names);
        self.0.swap(names.clone()) != names
    }

    /// Adds [`ReverseProxyMarker`] to a request for one of these names.
    pub fn mark_if_proxied<B>(&self, request: &mut Request<B>) {
        let Some(host) = request_host(request) else { return };
        let host = host.strip_suffix('.').unwrap_or(host);
        if self.0.load().iter().any(|name| name.eq_ignore_ascii_case(host)) {
            // Each proxy of a chain appends its own scheme.
            let scheme = request.headers().get("x-forwarded-proto");
            let is_https = scheme.is_some_and(|scheme| scheme.as_bytes().starts_with(b"https"));
            request.extensions_mut().insert(ReverseProxyMarker { is_https });
        }
    }
}

/// The host that a request names, without its port.
pub fn request_host<B>(request: &Request<B>) -> Option<&str> {
    let named = match request.uri().host() {
        Some(host) => Some(host),
        None => request.headers().get(hyper::header::HOST).and_then(|host| host.to_str().ok()),
    };
    named.map(|named| match named.rsplit_once(':') {
        Some((host, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => host,
        _ => named,
    })
}

/// Whether a request has a header that reverse proxies add. Caddy, Traefik and Apache add such a header by default.
pub fn is_proxied(headers: &HeaderMap) -> bool {
    const PROXY_HEADERS: [&str; 5] =
        ["forwarded", "x-real-ip", "cf-connecting-ip", "true-client-ip", "via"];
    let mut names = headers.keys().map(HeaderName::as_str);
    names.any(|name| PROXY_HEADERS.contains(&name) || name.starts_with("x-forwarded-"))
}

/// The visitor that a reverse proxy names. The proxy writes the last entry of the header.
pub fn forwarded_for(headers: &HeaderMap) -> Option<IpAddr> {
    let last = headers.get_all("x-forwarded-for").into_iter().next_back()?;
    last.to_str().ok()?.rsplit(',').next()?.trim().parse().ok()
}
