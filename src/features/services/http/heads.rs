//! Rewrites the heads of requests and responses on the sharing node (W4).
//!
//! A visitor can write any bytes into a stream, so only the proven node key is trusted. An admitted gateway may also tell its
//! visitors apart.

use std::net::Ipv6Addr;

use djdns_api::features::services::{share::Proxy, url::UrlHost};
use djdns_base::key::PublicKey;
use djdns_page::name::Name;
use djdns_web::http::headers::{
    FORWARDED_MEMBER, get_str, remove_hop_by_hop, remove_proxy_claims, set_header,
};
use hyper::{
    HeaderMap, StatusCode, Uri, Version, header,
    http::{request, response},
};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::{
    share::VisitorIdentity,
    visitor_address::{address_behind_gateway, visitor_address},
};

/// The address of one request, as the visitor and as the application know it.
pub(crate) struct HeaderRewriter<'a> {
    proxy: &'a Proxy,
    /// Such as `https://films.ourclub`.
    visitor_origin: String,
    /// The scheme and host that the application is told.
    scheme: &'static str,
    host: String,
}

impl<'a> HeaderRewriter<'a> {
    /// For a request with these headers to the service `name`, which the visitor's gateway may serve under `public_hosts`.
    pub(crate) fn new(
        headers: &HeaderMap,
        name: &Name,
        public_hosts: &[String],
        proxy: &'a Proxy,
    ) -> HeaderRewriter<'a> {
        let is_https = get_str(headers, "x-forwarded-proto") == Some("https");
        let scheme = if is_https { "https" } else { "http" };
        let claimed =
            get_str(headers, "host").filter(|host| UrlHost::parse_with_port(host).is_ok());
        let claimed = claimed.map_or_else(|| name.to_host(), str::to_ascii_lowercase);
        let visitor_origin = format!("{scheme}://{claimed}");
        let (scheme, host) = match &proxy.host {
            Some(host) => (proxy.url.scheme(), host.clone()),
            None if is_gateway_host_for(&claimed, name) || public_hosts.contains(&claimed) => {
                (scheme, claimed)
            }
            // Any other host could select another virtual host of the server, or pass for a local user's request.
            None => (scheme, name.to_host()),
        };
        HeaderRewriter { proxy, visitor_origin, scheme, host }
    }

    /// Replaces all that a request says about its sender with what is known of the visitor.
    pub(crate) fn rewrite_request(
        &self,
        head: &mut request::Parts,
        visitor: &VisitorIdentity,
        is_websocket: bool,
    ) {
        head.version = Version::HTTP_11;
        head.uri = head.uri.path_and_query().cloned().map_or_default(Uri::from);
        head.extensions.clear();
        let headers = &mut head.headers;
        remove_hop_by_hop(headers, is_websocket);
        // This node has answered it.
        headers.remove(header::EXPECT);

        let client = client_address(headers, visitor);
        let holder = pass_holder(headers, visitor);
        remove_proxy_claims(headers);

        let HeaderRewriter { scheme, host, .. } = self;
        set_header(headers, "host", host);
        // Applications compare these headers with `Host`. Another site's origin stays as it is.
        for name in ["origin", "referer", "destination"] {
            let rest =
                get_str(headers, name).and_then(|url| url.strip_prefix(&self.visitor_origin));
            if let Some(rest) = rest.filter(|rest| rest.is_empty() || rest.starts_with('/')) {
                let url = format!("{scheme}://{host}{rest}");
                set_header(headers, name, &url);
            }
        }
        if !self.proxy.omits_forwarding {
            set_header(
                headers,
                "forwarded",
                &format!("for=\"[{client}]\";host=\"{host}\";proto={scheme}"),
            );
            set_header(headers, "x-forwarded-for", &client.to_string());
            set_header(headers, "x-forwarded-host", host);
            set_header(headers, "x-forwarded-proto", scheme);
            if let Some(holder) = holder {
                set_header(headers, FORWARDED_MEMBER, &holder.to_string());
            }
        }
        // An application that admits a node must not admit its guests by mistake.
        let node_header = match visitor {
            VisitorIdentity { is_guest: true, .. } => "djdns-guest-node",
            VisitorIdentity { is_gateway: true, .. } => "djdns-gateway-node",
            _ => "djdns-node",
        };
        set_header(headers, node_header, &visitor.node.to_string());
        if let Some(member) = visitor.member {
            set_header(headers, "djdns-member", &member.to_string());
        }
        if let Some(name) = &visitor.name {
            set_header(headers, "djdns-display-name", &percent_encoded(name));
        }
    }

    /// Points redirects to the application's own address at the visitor's address.
    pub(crate) fn rewrite_response(&self, head: &mut response::Parts) {
        head.version = Version::HTTP_11;
        let headers = &mut head.headers;
        remove_hop_by_hop(headers, head.status == StatusCode::SWITCHING_PROTOCOLS);
        for name in ["location", "content-location"] {
            if let Some(path) = get_str(headers, name).and_then(|url| self.strip_own_origin(url)) {
                let url = format!("{}{path}", self.visitor_origin);
                set_header(headers, name, &url);
            }
        }
        let refresh = get_str(headers, "refresh").and_then(|refresh| refresh.split_once('='));
        if let Some((delay, url)) = refresh
            && let Some(path) = self.strip_own_origin(url)
        {
            let refresh = format!("{delay}={}{path}", self.visitor_origin);
            set_header(headers, "refresh", &refresh);
        }
    }

    /// The rest of an absolute URL after its host, if it names this application.
    pub(crate) fn strip_own_origin<'u>(&self, url: &'u str) -> Option<&'u str> {
        let (scheme, rest) = url.split_once("//")?;
        let default_port = match scheme.to_ascii_lowercase().as_str() {
            "http:" => ":80",
            "https:" => ":443",
            "" => "",
            _ => return None,
        };
        let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
        let short = authority.strip_suffix(default_port).unwrap_or(authority);
        let is_named = |own: &str| {
            [authority, short].iter().any(|candidate| candidate.eq_ignore_ascii_case(own))
        };
        (is_named(&self.host) || is_named(&self.proxy.url.authority())).then_some(path)
    }
}

/// Whether a gateway serves the name under this host.
fn is_gateway_host_for(authority: &str, name: &Name) -> bool {
    let Ok((host, _)) = UrlHost::parse_with_port(authority) else { return false };
    let suffixes = ["", ".localhost", ".djdns.alt", ".djdns.alt.localhost"];
    host.to_string().strip_prefix(&name.to_host()).is_some_and(|rest| suffixes.contains(&rest))
}

/// The visitor's address for the application. Only an admitted gateway opens a stream with the gateway flag.
fn client_address(headers: &HeaderMap, visitor: &VisitorIdentity) -> Ipv6Addr {
    let node = visitor.node.raw();
    let stated = get_str(headers, "x-forwarded-for").and_then(|address| address.parse().ok());

    match stated {
        Some(stated) if visitor.is_gateway => address_behind_gateway(&node, stated),
        _ => visitor_address(&node),
    }
}

/// The member whose pass a gateway says that it has checked.
fn pass_holder(headers: &HeaderMap, visitor: &VisitorIdentity) -> Option<PublicKey> {
    if !visitor.is_gateway || visitor.is_guest {
        return None;
    }
    PublicKey::parse(get_str(headers, FORWARDED_MEMBER)?).ok()
}

fn percent_encoded(text: &str) -> String {
    const ESCAPED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    utf8_percent_encode(text, ESCAPED).to_string()
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;
    use hyper::Request;

    use super::*;

    fn proxy() -> Proxy {
        Proxy::to("http://10.0.0.5:8080".parse().unwrap())
    }

    fn visitor() -> VisitorIdentity {
        let [node, member] = [1, 2].map(|seed| SecretKey::from_seed(&[seed; 32]).public());
        VisitorIdentity {
            node,
            is_guest: false,
            is_gateway: false,
            member: Some(member),
            name: Some("Zoë B".to_owned()),
        }
    }

    fn passed(proxy: &Proxy, visitor: &VisitorIdentity, sent: &[(&str, &str)]) -> HeaderMap {
        let request = sent
            .iter()
            .fold(Request::get("/"), |builder, (name, value)| builder.header(*name, *value));
        let (mut head, ()) = request.body(()).unwrap().into_parts();
        let name = Name::parse("films.club").unwrap();
        HeaderRewriter::new(&head.headers, &name, &[], proxy)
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
        let seen = |visitor: &VisitorIdentity, address: &str| {
            let sent = [("x-forwarded-for", address), (FORWARDED_MEMBER, member.as_str())];
            passed(&proxy(), visitor, &sent)
        };

        let gateway = VisitorIdentity { is_gateway: true, member: None, name: None, ..visitor() };
        let first = seen(&gateway, "3d00::1");
        assert_ne!(first["x-forwarded-for"], seen(&gateway, "3d00::2")["x-forwarded-for"]);
        assert_eq!(first[FORWARDED_MEMBER], member);
        assert!(!first.contains_key("djdns-member"));

        let guest = VisitorIdentity { is_guest: true, ..gateway };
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
        let proxy = proxy().with_header_options(true, true);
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
