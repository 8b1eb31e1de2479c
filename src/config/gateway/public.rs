//! The settings of the public gateway, and the addresses that follow from them (W6).

use std::net::SocketAddr;

use djdns_page::{name::Name, web_host::is_certifiable};
use serde::{Deserialize, Serialize};

/// The section `[gateway]`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublicSettings {
    pub domain: Name,
    /// The pages whose names are served.
    pub pages: Vec<Name>,
    /// The address for the reverse proxy.
    pub listen: SocketAddr,
}

/// What a host asks the public gateway for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PublicHost {
    /// The bare domain.
    Domain,
    /// A name at or below one of the pages. It need not exist.
    Name(Name),
}

impl PublicSettings {
    /// The meaning of a host in lower case. `None` for every foreign host.
    pub fn parse_host(&self, host: &str) -> Option<PublicHost> {
        let before = host.strip_suffix(&self.domain.to_host())?;
        if before.is_empty() {
            return Some(PublicHost::Domain);
        }
        let name = Name::from_host(before.strip_suffix('.')?)?;
        self.pages.iter().any(|page| name.is_at_or_below(page)).then_some(PublicHost::Name(name))
    }

    /// The host of a name at this gateway.
    pub fn host_for_name(&self, name: &Name) -> String {
        format!("{}.{}", name.to_host(), self.domain.to_host())
    }

    /// The host of a name, if no public authority gives it a certificate.
    pub fn uncertifiable_host(&self, name: &Name) -> Option<String> {
        if is_certifiable(name) && is_certifiable(&self.domain) {
            return None;
        }
        Some(self.host_for_name(name))
    }

    /// The URL of a site or a service.
    pub fn url_for_name(&self, name: &Name) -> String {
        format!("https://{}/", self.host_for_name(name))
    }

    /// The URL of the club's start page.
    pub fn start_page_url(&self) -> String {
        start_page_url(&self.domain)
    }
}

/// The URL of the start page at a domain.
pub fn start_page_url(domain: &Name) -> String {
    format!("https://{}/", domain.to_host())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings() -> PublicSettings {
        let [domain, page] = ["club.example", "ourclub"].map(|name| Name::parse(name).unwrap());
        PublicSettings { domain, pages: vec![page], listen: ([127, 0, 0, 1], 8056).into() }
    }

    /// W6 accepts: the domain, and a page's names below it.
    #[test]
    fn a_name_has_a_host_below_the_domain() {
        let www = Name::parse("www.ourclub").unwrap();
        assert_eq!(settings().url_for_name(&www), "https://www.ourclub.club.example/");
        assert_eq!(settings().parse_host("www.ourclub.club.example"), Some(PublicHost::Name(www)));
        assert_eq!(settings().parse_host("club.example"), Some(PublicHost::Domain));
    }

    /// W6 refuses: other pages, other domains, and the hosts of this machine's own gateway.
    #[test]
    fn foreign_hosts_have_no_meaning() {
        let hosts = "www.other.club.example www.ourclub www.ourclub.localhost localhost 127.0.0.1 \
                     ourclubclub.example .club.example *.ourclub.club.example djdns.club.example \
                     www.ourclub.djdns.alt.club.example www.ourclub.club.example.evil.example";
        for host in hosts.split(' ') {
            assert_eq!(settings().parse_host(host), None, "{host}");
        }
    }
}
