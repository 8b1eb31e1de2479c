//! A service that a machine shares under one name, and the file that stores it (W4).

use std::fmt;

use djdns_base::{id::Id, key::PublicKey};
use djdns_page::{name::Name, web_host::is_valid_gateway_domain};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::features::services::url::{ServiceUrl, UrlHost};

/// A service that this machine shares under one name of one page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Share {
    /// The name under which it is shared.
    pub name: Name,
    /// The page that has the name, and whose participants are admitted. The node fills it in.
    pub page: Id,
    /// The TCP port on the loopback address. It is 0 for a URL.
    pub port: u16,
    /// Whether every node is admitted, and not only the nodes of the page's participants.
    pub is_public: bool,
    /// A page above the name, whose participants are admitted too. The page of a claimed name has no other participant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub club: Option<Id>,
    /// Set if the share is a URL. This node is then an HTTP proxy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proxy: Option<Proxy>,
    /// Whether this node never tries the service.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unchecked: bool,
    /// Whether the owner consents that the application lets visitors in without its login. Otherwise such a service is closed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allows_skipped_login: bool,
    /// Other names of the page whose web pages may send requests to this service, and which its own web pages may reach.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub allowed_origins: Vec<Name>,
    /// The public gateways that may serve it to the internet: to members with a pass, or to everybody if it is public.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gateways: Vec<AdmittedGateway>,
}

/// A public gateway that a service admits. Its owner can read and alter all that passes through it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdmittedGateway {
    /// The domain below which the gateway serves the name.
    pub domain: Name,
    /// The key of the gateway's node.
    pub node: PublicKey,
}

impl AdmittedGateway {
    /// Reads `DOMAIN=KEY`, as `Display` writes it.
    pub fn parse(text: &str) -> Option<AdmittedGateway> {
        let (domain, node) = text.split_once('=')?;
        let domain = Name::parse(domain).ok().filter(is_valid_gateway_domain)?;
        Some(AdmittedGateway { domain, node: PublicKey::parse(node).ok()? })
    }

    /// The host under which the gateway serves a name.
    #[doc(hidden)]
    pub fn host_for_name(&self, name: &Name) -> String {
        format!("{}.{}", name.to_host(), self.domain.to_host())
    }
}

impl fmt::Display for AdmittedGateway {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.domain.to_host(), self.node)
    }
}

/// How the sharing node passes requests to a URL.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Proxy {
    /// The application's server.
    pub url: ServiceUrl,
    /// The header `Host` that the application gets, in place of the name in the visitor's address.
    pub host: Option<String>,
    /// Whether `Forwarded` and `X-Forwarded-*` are left out.
    pub omits_forwarding: bool,
    /// The SHA-256 of the server's public key, in lower-case hex. Without it, an https server needs a certificate that this
    /// machine trusts. The node fills it in when a URL without such a certificate is first shared.
    pub pin: Option<String>,
}

impl Proxy {
    /// The default options for a URL.
    pub fn to(url: ServiceUrl) -> Proxy {
        Proxy { url, host: None, omits_forwarding: false, pin: None }
    }

    /// These options, and besides them the URL's own host, no forwarding headers, or both.
    #[doc(hidden)]
    pub fn with_header_options(&self, own_host: bool, no_forwarding: bool) -> Proxy {
        let host = own_host.then(|| self.url.authority()).or_else(|| self.host.clone());
        Proxy { host, omits_forwarding: self.omits_forwarding || no_forwarding, ..self.clone() }
    }

    /// Whether the options remove the signs by which applications tell remote visitors from local users.
    #[doc(hidden)]
    pub fn hides_visitors(&self) -> bool {
        self.omits_forwarding || self.host.is_some()
    }

    #[doc(hidden)]
    pub fn has_valid_host(&self) -> bool {
        self.host.as_deref().is_none_or(|host| UrlHost::parse_with_port(host).is_ok())
    }

    #[doc(hidden)]
    pub fn has_valid_pin(&self) -> bool {
        let is_digit = |byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        self.pin
            .as_deref()
            .is_none_or(|pin| self.url.is_tls && pin.len() == 64 && pin.bytes().all(is_digit))
    }
}

impl Share {
    /// A TCP port of the loopback address, for the page's participants.
    pub fn of_port(name: Name, port: u16) -> Share {
        Share {
            name,
            page: Id::ZERO,
            port,
            is_public: false,
            club: None,
            proxy: None,
            is_unchecked: false,
            allows_skipped_login: false,
            allowed_origins: Vec::new(),
            gateways: Vec::new(),
        }
    }

    /// A web application at a URL, for the page's participants.
    pub fn of_url(name: Name, proxy: Proxy) -> Share {
        Share { proxy: Some(proxy), ..Share::of_port(name, 0) }
    }

    /// The URL that is shared, or that a shared port has if it speaks HTTP.
    #[doc(hidden)]
    pub fn url(&self) -> ServiceUrl {
        self.proxy
            .as_ref()
            .map_or_else(|| ServiceUrl::for_localhost(self.port), |proxy| proxy.url.clone())
    }

    /// The pages whose participants are admitted.
    #[doc(hidden)]
    pub fn admitted_pages(&self) -> impl Iterator<Item = Id> + use<> {
        [self.page].into_iter().chain(self.club)
    }

    /// Whether this share differs from `old` only by admitting fewer visitors.
    #[doc(hidden)]
    pub fn only_restricts_access(&self, old: &Share) -> bool {
        let widened = Share {
            is_public: old.is_public,
            club: old.club,
            gateways: old.gateways.clone(),
            ..self.clone()
        };
        let has_no_new_gateway = self.gateways.iter().all(|gateway| old.gateways.contains(gateway));
        self != old
            && widened == *old
            && (old.is_public || !self.is_public)
            && self.club.is_none_or(|club| old.club == Some(club))
            && has_no_new_gateway
    }
}
