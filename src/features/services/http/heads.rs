//! Rewrites the heads of requests and responses on the sharing node (W4).
//!
//! A visitor can write any bytes into a stream, so only the proven node key is trusted. An admitted gateway may also tell its
//! visitors apart.

use std::net::Ipv6Addr;

use hyper::{
    HeaderMap, StatusCode, Uri, Version, header,
    http::{request, response},
};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::{
    features::{
        services::{
            share::{Identity, Proxy},
            url::Host,
            visitor_address::{address_behind_gateway, visitor_address},
        },
        web::http::headers::{FORWARDED_MEMBER, remove_claims, remove_hop_by_hop, set, text},
    },
    key::PublicKey,
    page::name::Name,
};

/// The address of one request, as the visitor and as the application know it.
pub(crate) struct Translation<'a> {
    proxy: &'a Proxy,
    /// Such as `https://films.ourclub`.
    visitor_origin: String,
    /// The scheme and host that the application is told.
    scheme: &'static str,
    host: String,
}

impl<'a> Translation<'a> {
    /// For a request with these headers to the service `name`, which the visitor's gateway may serve under `public_hosts`.
    pub(crate) fn new(
        headers: &HeaderMap,
        name: &Name,
        public_hosts: &[String],
        proxy: &'a Proxy,
    ) -> Translation<'a> {
        let is_https = text(headers, "x-forwarded-proto") == Some("https");
        let scheme = if is_https { "https" } else { "http" };
        let claimed = text(headers, "host").filter(|host| Host::with_port(host).is_ok());
        let claimed = claimed.map_or_else(|| name.to_host(), str::to_ascii_lowercase);
        let visitor_origin = format!("{scheme}://{claimed}");
        let (scheme, host) = match &proxy.host {
            Some(host) => (proxy.url.scheme(), host.clone()),
            None if is_host_of(&claimed, name) || public_hosts.contains(&claimed) => {
                (scheme, claimed)
            }
            // Any other host could select another virtual host of the server, or pass for a local user's request.
            None => (scheme, name.to_host()),
        };
        Translation { proxy, visitor_origin, scheme, host }
    }

    /// Replaces all that a request says about its sender with what is known of the visitor.
    pub(crate) fn rewrite_request(
        &self,
        head: &mut request::Parts,
        visitor: &Identity,
        is_websocket: bool,
    ) {
        head.version = Version::HTTP_11;
        head.uri = head.uri.path_and_query().cloned().map(Uri::from).unwrap_or_default();
        head.extensions.clear();
        let headers = &mut head.headers;
        remove_hop_by_hop(headers, is_websocket);
        // This node has answered it.
        headers.remove(header::EXPECT);

        let client = client_address(headers, visitor);
        let holder = pass_holder(headers, visitor);
        remove_claims(headers);

        let Translation { scheme, host, .. } = self;
        set(headers, "host", host);
        // Applications compare these headers with `Host`. Another site's origin stays as it is.
        for name in ["origin", "referer", "destination"] {
            let rest = text(headers, name).and_then(|url| url.strip_prefix(&self.visitor_origin));
            if let Some(rest) = rest.filter(|rest| rest.is_empty() || rest.starts_with('/')) {
                let url = format!("{scheme}://{host}{rest}");
                set(headers, name, &url);
            }
        }
        if !self.proxy.omits_forwarding {
            set(
                headers,
                "forwarded",
                &format!("for=\"[{client}]\";host=\"{host}\";proto={scheme}"),
            );
            set(headers, "x-forwarded-for", &client.to_string());
            set(headers, "x-forwarded-host", host);
            set(headers, "x-forwarded-proto", scheme);
            if let Some(holder) = holder {
                set(headers, FORWARDED_MEMBER, &holder.to_string());
            }
        }
        // An application that admits a node must not admit its guests by mistake.
        let node_header = match visitor {
            Identity { is_guest: true, .. } => "djdns-guest-node",
            Identity { is_gateway: true, .. } => "djdns-gateway-node",
            _ => "djdns-node",
        };
        set(headers, node_header, &visitor.node.to_string());
        if let Some(member) = visitor.member {
            set(headers, "djdns-member", &member.to_string());
        }
        if let Some(name) = &visitor.name {
            set(headers, "djdns-display-name", &percent_encoded(name));
        }
    }

    /// Points redirects to the application's own address at the visitor's address.
    pub(crate) fn rewrite_response(&self, head: &mut response::Parts) {
        head.version = Version::HTTP_11;
        let headers = &mut head.headers;
        remove_hop_by_hop(headers, head.status == StatusCode::SWITCHING_PROTOCOLS);
        for name in ["location", "content-location"] {
            if let Some(path) = text(headers, name).and_then(|url| self.own_path(url)) {
                let url = format!("{}{path}", self.visitor_origin);
                set(headers, name, &url);
            }
        }
        let refresh = text(headers, "refresh").and_then(|refresh| refresh.split_once('='));
        if let Some((delay, url)) = refresh
            && let Some(path) = self.own_path(url)
        {
            let refresh = format!("{delay}={}{path}", self.visitor_origin);
            set(headers, "refresh", &refresh);
        }
    }

    /// The rest of an absolute URL after its host, if it names this application.
    pub(crate) fn own_path<'u>(&self, url: &'u str) -> Option<&'u str> {
        let (scheme, rest) = url.split_once("//")?;
        let default_port = match scheme.to_ascii_lowercase().as_str() {
            "http:" => ":80",
            "https:" => ":443",
            "" => "",
            _ => return None,
        };
        let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
        let short = authority.strip_suffix(default_port).unwrap_or(authority);
        let is_named = |own: &str| [authority, short].iter().any(|candidate| candidate.eq_ignore_ascii_case(own));
        (is_named(&self.host) || is_named(&self.proxy.url.authority())).then_some(path)
    }
}

/// Whether a gateway serves the name under this host.
fn is_host_of(authority: &str, name: &Name) -> bool {
    let Ok((host, _)) = Host::with_port(authority) else { return false };
    let suffixes = ["", ".localhost", ".djdns.alt", ".djdns.alt.localhost"];
    host.to_string().strip_prefix(&name.to_host()).is_some_and(|rest| suffixes.contains(&rest))
}

/// The visitor's address for the application. Only an admitted gateway opens a stream with the gateway flag.
fn client_address(headers: &HeaderMap, visitor: &Identity) -> Ipv6Addr {
    let node = visitor.node.raw();
    let stated = text(headers, "x-forwarded-for").and_then(|address| address.parse().ok());

    match stated {
        Some(stated) if visitor.is_gateway => address_behind_gateway(&node, stated),
        _ => visitor_address(&node),
    }
}

/// The member whose pass a gateway says that it has checked.
fn pass_holder(headers: &HeaderMap, visitor: &Identity) -> Option<PublicKey> {
    if !visitor.is_gateway || visitor.is_guest {
        return None;
    }
    PublicKey::parse(text(headers, FORWARDED_MEMBER)?).ok()
}

fn percent_encoded(text: &str) -> String {
    const ESCAPED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    utf8_percent_encode(text, ESCAPED).to_string()
}

#[cfg(test)]
mod tests {
    use hyper::Request;

    use super::*;
    use crate::key::SecretKey;

    fn proxy() -> Proxy {
        Proxy::to("http://10.0.0.5:8080".parse().unwrap())
    }

    fn visitor() -> Identity {
        let [node, member] = [1, 2].map(|seed| SecretKey::from_seed(&[seed; 32]).public());
        Identity {
            node,
            is_guest: false,
            is_gateway: false,
            member: Some(member),
            name: Some("Zoë B".to_owned()),
        }
    }

    fn passed(proxy: &Proxy, visitor: &Identity, sent: &[(&str, &str)]) -> HeaderMap {
        let request =
            sent.iter().fold(Request::get("/"), |builder, (name, value)| builder.header(*name, *value));
        let (mut head, ()) = request.body(()).unwrap().into_parts();
        let name = Name::parse("films.club").unwrap();
        Translation::new(&head.headers, &name, &[], proxy)
            .rewrite_request(&mut head, visitor, false);
        head.headers
    }

    /// W4 refuses: identity and forwarding headers of the visitor, in every spelling.
    #[test]
    fn a_visitor_cannot_forge_an_identity() {
        let names = "Djdns-Node djdns_member DJDNS.Member djdns~display-name X_Forwarded_For \
                     x.forwarded.for Forwarded X-Real-IP Remote_User Tailscale-User-Login";
        let mut sent: Vec<_> = names.split(' ').map(|name| (name, "forged")).collect();
        sent.push(("Connection", "djdns-node, x-forwarded-for"));
        let proxy = proxy();
        let visitor = visitor();
        let headers = passed(&proxy, &visitor, &sent);
        assert_eq!(headers, passed(&proxy, &visitor, &[]));
        assert_eq!(headers["djdns-node"], visitor.node.to_string());
        assert_eq!(headers["djdns-display-name"], "Zo%C3%AB%20B");
        assert_eq!(headers["x-forwarded-for"], visitor_address(&visitor.node.raw()).to_string());
    }

    /// W4 accepts: the visitors of an admitted gateway. W4 refuses: the same statements from any other node.
    #[test]
    fn only_a_gateway_tells_its_visitors_apart() {
        let member = SecretKey::from_seed(&[3; 32]).public().to_string();
        let seen = |visitor: &Identity, address: &str| {
            let sent = [("x-forwarded-for", address), (FORWARDED_MEMBER, member.as_str())];
            passed(&proxy(), visitor, &sent)
        };

        let gateway = Identity { is_gateway: true, member: None, name: None, ..visitor() };
        let first = seen(&gateway, "3d00::1");
        assert_ne!(first["x-forwarded-for"], seen(&gateway, "3d00::2")["x-forwarded-for"]);
        assert_eq!(first[FORWARDED_MEMBER], member);
        assert!(!first.contains_key("djdns-member"));

        let guest = Identity { is_guest: true, ..gateway };
        assert!(!seen(&guest, "3d00::1").contains_key(FORWARDED_MEMBER));
        assert_eq!(seen(&visitor(), "3d00::1"), passed(&proxy(), &visitor(), &[]));
    }

    #[test]
    fn a_csrf_token_is_no_identity() {
        let sent = [("x-authentik-csrf", "token"), ("x-authentik-username", "ann")];
        let headers = passed(&proxy(), &visitor(), &sent);
        assert_eq!(headers["x-authentik-csrf"], "token");
        assert!(!headers.contains_key("x-authentik-username"));
    }

    #[test]
    fn a_visitor_cannot_choose_another_host() {
        let host = |claimed| passed(&proxy(), &visitor(), &[("host", claimed)])["host"].clone();
        assert_eq!(host("films.club.localhost:8055"), "films.club.localhost:8055");
        for claimed in ["localhost", "router.lan", "films.club.example", "films.club:1@a", "a\"b"] {
            assert_eq!(host(claimed), "films.club", "{claimed}");
        }
    }

    #[test]
    fn only_the_own_origin_follows_the_host() {
        let proxy = proxy().varied(true, true);
        let origin = |origin| {
            let sent = [("host", "films.club"), ("x-forwarded-proto", "https"), ("origin", origin)];
            let headers = passed(&proxy, &visitor(), &sent);
            assert!(!headers.contains_key("forwarded"));
            headers["origin"].clone()
        };
        assert_eq!(origin("https://films.club"), "http://10.0.0.5:8080");
        assert_eq!(origin("https://films.club.example"), "https://films.club.example");
    }
}
