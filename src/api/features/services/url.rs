//! The URL of a shared service, and the addresses to which it may lead (W4).

use std::{
    fmt,
    fmt::{Display, Formatter},
    net::IpAddr,
    str::FromStr,
};

use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use url::Host;

/// Where the sharing node reaches a web application: `http://HOST:PORT` or `https://HOST:PORT`, without a path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub struct ServiceUrl {
    #[doc(hidden)]
    pub is_tls: bool,
    #[doc(hidden)]
    pub host: UrlHost,
    #[doc(hidden)]
    pub port: u16,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UrlHost {
    Address(IpAddr),
    Name(Name),
}

/// Why a text is no [`ServiceUrl`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum InvalidUrl {
    /// It begins with neither `http://` nor `https://`.
    #[error("a URL begins with http:// or https://, as in http://192.168.1.20:8123")]
    Scheme,
    /// It has a path, a query or a fragment.
    #[error("a whole server is shared, so leave out the path of the URL")]
    Path,
    /// It has a user name or a password.
    #[error("every visitor would get this login, so leave out the user and password of the URL")]
    Login,
    /// Its host or port is malformed.
    #[error(
        "expected a host name or an IP address, and a port from 1 to 65535, as in nas.lan:5000 or [fd00::5]:80"
    )]
    Authority,
}

impl UrlHost {
    /// Reads `HOST` or `HOST:PORT`.
    pub fn parse_with_port(authority: &str) -> Result<(UrlHost, Option<u16>), InvalidUrl> {
        let (host, port) = match authority.rsplit_once(':').filter(|_| !authority.ends_with(']')) {
            Some((host, port)) => {
                let is_decimal = port.bytes().all(|byte| byte.is_ascii_digit());
                let port = port.parse().ok().filter(|port| is_decimal && *port != 0);
                (host, Some(port.ok_or(InvalidUrl::Authority)?))
            }
            None => (authority, None),
        };
        Ok((UrlHost::parse(&host.to_ascii_lowercase()).ok_or(InvalidUrl::Authority)?, port))
    }

    fn parse(host: &str) -> Option<UrlHost> {
        // A host is passed on as it is written, so other spellings are refused, such as `127.1` and `n%61s`.
        match Host::parse(host) {
            Ok(Host::Ipv6(address)) => Some(UrlHost::Address(address.to_canonical())),
            Ok(Host::Ipv4(_)) => host.parse().ok().map(UrlHost::Address),
            // A stored share may have a label that only looks like Punycode.
            Ok(Host::Domain(_)) | Err(url::ParseError::IdnaError) => {
                Name::from_host(host.strip_suffix('.').unwrap_or(host)).map(UrlHost::Name)
            }
            Err(_) => None,
        }
    }

    /// Whether this is `localhost` or a name below it.
    pub fn is_localhost(&self) -> bool {
        matches!(self, UrlHost::Name(name) if name.labels().last() == Some(&b"localhost"[..]))
    }
}

impl Display for UrlHost {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            UrlHost::Address(IpAddr::V6(address)) => write!(f, "[{address}]"),
            UrlHost::Address(address) => write!(f, "{address}"),
            UrlHost::Name(name) => f.write_str(&name.to_host()),
        }
    }
}

impl ServiceUrl {
    /// A port of this machine, at either loopback address.
    pub(crate) fn for_localhost(port: u16) -> ServiceUrl {
        let name = Name::from_host("localhost").expect("this is a host name");
        ServiceUrl { is_tls: false, host: UrlHost::Name(name), port }
    }

    #[doc(hidden)]
    pub fn scheme(&self) -> &'static str {
        if self.is_tls { "https" } else { "http" }
    }

    /// The host and port as a browser writes them in the header `Host`.
    #[doc(hidden)]
    pub fn authority(&self) -> String {
        if self.port == default_port(self.is_tls) {
            return self.host.to_string();
        }
        format!("{}:{}", self.host, self.port)
    }

    /// Where this server would offer TLS.
    #[doc(hidden)]
    pub fn with_tls(&self) -> ServiceUrl {
        let port = if self.port == default_port(false) { default_port(true) } else { self.port };
        ServiceUrl { is_tls: true, host: self.host.clone(), port }
    }
}

fn default_port(is_tls: bool) -> u16 {
    if is_tls { 443 } else { 80 }
}

/// Only the host is read by the crate `url`. Its whole parser would hide a path such as `/a/..` and the spelling of a host, which
/// are refused here.
impl FromStr for ServiceUrl {
    type Err = InvalidUrl;

    fn from_str(text: &str) -> Result<ServiceUrl, InvalidUrl> {
        let (scheme, rest) = text.split_once("://").ok_or(InvalidUrl::Scheme)?;
        let is_tls = scheme.eq_ignore_ascii_case("https");
        if !is_tls && !scheme.eq_ignore_ascii_case("http") {
            return Err(InvalidUrl::Scheme);
        }
        let authority = rest.strip_suffix('/').unwrap_or(rest);
        if authority.contains(['/', '?', '#']) {
            return Err(InvalidUrl::Path);
        }
        if authority.contains('@') {
            return Err(InvalidUrl::Login);
        }
        let (host, port) = UrlHost::parse_with_port(authority)?;
        Ok(ServiceUrl { is_tls, host, port: port.unwrap_or(default_port(is_tls)) })
    }
}

impl Display for ServiceUrl {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", self.scheme(), self.authority())
    }
}

impl TryFrom<String> for ServiceUrl {
    type Error = InvalidUrl;

    fn try_from(text: String) -> Result<ServiceUrl, InvalidUrl> {
        text.parse()
    }
}

impl From<ServiceUrl> for String {
    fn from(url: ServiceUrl) -> String {
        url.to_string()
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn a_label_may_only_look_like_punycode() {
        assert_matches!(UrlHost::parse("xn--a.lan"), Some(UrlHost::Name(_)));
    }

    #[test]
    fn urls_have_one_spelling() {
        for (text, expect) in [
            ("HTTP://NAS.lan.:80/", "http://nas.lan"),
            ("https://192.168.1.20:8443", "https://192.168.1.20:8443"),
            ("https://[FD00::5]", "https://[fd00::5]"),
            ("http://[::ffff:10.0.0.1]:443", "http://10.0.0.1:443"),
        ] {
            let url: ServiceUrl = text.parse().unwrap();
            assert_eq!((url.to_string().as_str(), expect.parse()), (expect, Ok(url)));
        }
    }

    #[test]
    fn malformed_urls_are_refused() {
        let check = |error, texts: &str| {
            for text in texts.split(' ') {
                assert_eq!(text.parse::<ServiceUrl>(), Err(error), "{text}");
            }
        };
        check(InvalidUrl::Scheme, "nas:80 ftp://nas //nas http:nas");
        check(InvalidUrl::Path, "http://nas/app http://nas/a/.. http://nas?token=1 http://nas/#a");
        check(InvalidUrl::Login, "http://ann:secret@nas");
        check(
            InvalidUrl::Authority,
            "http:// http://nas:0 http://nas:+1 http://nas:65536 http://::1 http://[fe80::1%eth0] \
             http://127.1 http://0x7f000001 http://n%61s http://bücher.lan http://*.lan http://a\nb",
        );
    }
}
