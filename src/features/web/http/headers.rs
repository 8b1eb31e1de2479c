//! Reads and removes the headers that every proxy has to handle.

use hyper::{
    HeaderMap,
    header::{self, HeaderName, HeaderValue},
};

/// Headers about one connection (RFC 9110 section 7.6.1). Without `Trailer`, hyper sends no trailer fields.
const HOP_BY_HOP: [&str; 9] = [
    "connection",
    "keep-alive",
    "proxy-authenticate",
    "proxy-authorization",
    "proxy-connection",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];

/// Beginnings of the headers in which a proxy describes its client or the original request. Servers trust them.
const PROXY_HEADER_PREFIXES: [&str; 13] = [
    "cf-connecting-ip",
    "client-ip",
    "forwarded",
    "proxy",
    "remote-",
    "true-client-ip",
    "x-client-ip",
    "x-cluster-client-ip",
    "x-forwarded",
    "x-original-",
    "x-real-ip",
    "x-remote-",
    "x-rewrite-url",
];

/// Beginnings of the headers in which djdns and other proxies name a user.
const IDENTITY_HEADER_PREFIXES: [&str; 7] = [
    "cf-access-",
    "djdns-",
    "tailscale-",
    "x-auth-request-",
    "x-authentik-",
    "x-goog-authenticated-user-",
    "x-webauth-",
];

/// authentik's own pages send their CSRF token in this header.
const AUTHENTIK_CSRF: &str = "x-authentik-csrf";

/// The header in which a public gateway names the member whose pass a request has. A gateway removes the
/// visitor's headers with this beginning, so no visitor can forge it.
pub const FORWARDED_MEMBER: &str = "x-forwarded-member";

/// Removes the headers that an application may read as a proxy's statement about the visitor.
pub fn remove_proxy_claims(headers: &mut HeaderMap) {
    let claims: Vec<HeaderName> =
        headers.keys().filter(|name| is_proxy_claim(name)).cloned().collect();
    for name in claims {
        headers.remove(name);
    }
}

fn is_proxy_claim(name: &HeaderName) -> bool {
    // CGI, PHP and their heirs turn `-`, `.` and other signs into `_`.
    let name = name.as_str().replace(|sign: char| !sign.is_ascii_alphanumeric(), "-");
    name != AUTHENTIK_CSRF
        && PROXY_HEADER_PREFIXES
            .iter()
            .chain(&IDENTITY_HEADER_PREFIXES)
            .any(|beginning| name.starts_with(beginning))
}

pub fn get_str<'h>(headers: &'h HeaderMap, name: &str) -> Option<&'h str> {
    str::from_utf8(headers.get(name)?.as_bytes()).ok()
}

pub fn set_header(headers: &mut HeaderMap, name: &'static str, value: &str) {
    match HeaderValue::from_bytes(value.as_bytes()) {
        Ok(value) => headers.insert(name, value),
        Err(_) => headers.remove(name),
    };
}

/// The items of a header that is a list.
pub fn list_items(headers: &HeaderMap, name: HeaderName) -> impl Iterator<Item = &[u8]> {
    let values = headers.get_all(name).into_iter();
    values.flat_map(|value| value.as_bytes().split(|byte| *byte == b',')).map(<[u8]>::trim_ascii)
}

/// Whether a head is part of a WebSocket handshake. Other upgrades, such as `h2c`, would carry requests past the gateway.
pub fn is_websocket(headers: &HeaderMap) -> bool {
    list_items(headers, header::CONNECTION).any(|item| item.eq_ignore_ascii_case(b"upgrade"))
        && list_items(headers, header::UPGRADE).any(|item| item.eq_ignore_ascii_case(b"websocket"))
}

/// Whether a body has a transfer coding that hyper does not undo.
pub fn has_unsupported_transfer_coding(headers: &HeaderMap) -> bool {
    list_items(headers, header::TRANSFER_ENCODING)
        .any(|item| !item.eq_ignore_ascii_case(b"chunked"))
}

pub fn remove_hop_by_hop(headers: &mut HeaderMap, is_websocket: bool) {
    if headers.contains_key(header::TRANSFER_ENCODING) {
        headers.remove(header::CONTENT_LENGTH);
    }
    let named = list_items(headers, header::CONNECTION)
        .filter_map(|name| HeaderName::from_bytes(name).ok());
    for name in named.collect::<Vec<_>>() {
        headers.remove(name);
    }
    for name in HOP_BY_HOP {
        headers.remove(name);
    }
    if is_websocket {
        set_header(headers, "connection", "Upgrade");
        set_header(headers, "upgrade", "websocket");
    }
}
