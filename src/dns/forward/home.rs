//! Decides which names belong to the home network, and which resolvers get them.
//!
//! Any network can announce any resolver and search domain. So only names that the public DNS cannot have belong to the home.
//!
//! The home's names are single labels that are no public top-level domains, names in the customary private domains, private reverse
//! names, and names in an announced search domain that passes `is_home_domain`. If the network has no resolver at a local address, they
//! are forwarded like all other names. A network's resolver that is no upstream gets no other queries, except for DNS64, in portal
//! mode, and for the host name of an encrypted upstream.

use std::{collections::HashSet, sync::LazyLock};

use djdns_page::name::Name;
use foldhash::quality::RandomState;

use crate::{
    Upstream, Upstreams, icann,
    query_name::QueryName,
    special,
    upstream::{Transport, home_network::HomeNetwork},
};

/// Domains below a public top-level domain that belong to the home if the network announces them: the domain of FRITZ!Box
/// routers, and that of RFC 9665.
const HOME_DOMAINS_IF_ANNOUNCED: [&str; 2] = ["fritz.box", "service.arpa"];
/// Top-level domains outside the public DNS that never belong to a network.
const NEVER_HOME_TLDS: [&str; 5] = ["alt", "example", "invalid", "localhost", "onion"];

/// The zones that belong to the home in every network.
static FIXED_HOME_ZONES: LazyLock<Vec<Name>> = LazyLock::new(|| {
    let customary = special::HOME_DOMAINS.iter().filter_map(|zone| Name::parse(zone).ok());
    customary.chain(special::local_network_zones()).collect()
});

impl HomeNetwork {
    pub(crate) fn zones(&self) -> impl Iterator<Item = &Name> {
        self.domains.iter().chain(FIXED_HOME_ZONES.iter())
    }
}

/// Whether a search domain may give its names to the network's resolver.
pub fn is_home_domain(domain: &Name) -> bool {
    let Some(top) = domain.labels().next_back() else { return false };
    if !icann::is_delegated(top) {
        return !NEVER_HOME_TLDS.iter().any(|label| label.as_bytes() == top);
    }

    let announced = HOME_DOMAINS_IF_ANNOUNCED.iter().filter_map(|zone| Name::parse(zone).ok());
    announced.chain(FIXED_HOME_ZONES.iter().cloned()).any(|zone| domain.is_at_or_below(&zone))
}

/// The zones of a [`HomeNetwork`], for fast lookups.
#[derive(Debug, Default)]
pub(crate) struct HomeZones(HashSet<Box<[u8]>, RandomState>);

impl HomeZones {
    pub(crate) fn new(network: &HomeNetwork) -> HomeZones {
        HomeZones(network.zones().map(|zone| zone.wire().into()).collect())
    }

    /// Whether this name in wire form is the apex of a zone.
    pub(crate) fn has_apex(&self, wire: &[u8]) -> bool {
        self.0.contains(wire)
    }

    /// Whether a name is in one of the zones, or is a single label that the public DNS does not have.
    pub(crate) fn contains(&self, name: &QueryName) -> bool {
        if name.labels() == 1 {
            return !icann::is_delegated(&name.owner(0, 1)[1..]);
        }
        (0..name.labels()).any(|label| self.has_apex(name.suffix(label)))
    }
}

/// The resolvers for the home's names, in the order in which they are asked.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct HomeResolvers {
    /// Default upstreams in this network, such as a Pi-hole.
    pub nearby: Vec<Upstream>,
    /// The network's own resolvers that are no upstreams.
    pub announced: Vec<Upstream>,
    /// Default upstreams on this machine. They may be proxies for a public resolver, and get no special names.
    pub loopback: Vec<Upstream>,
}

impl HomeResolvers {
    /// Whether a resolver of this network may be asked.
    pub(crate) fn has_any(&self) -> bool {
        !self.nearby.is_empty() || !self.announced.is_empty()
    }
}

impl Upstreams {
    /// The network's resolvers that are no default upstreams.
    fn other_network_resolvers(&self) -> Vec<Upstream> {
        let resolvers = self.home.resolvers.iter();
        resolvers.filter(|resolver| !self.usual().contains(resolver)).cloned().collect()
    }

    pub fn is_any_default_encrypted(&self) -> bool {
        self.usual().iter().any(|upstream| upstream.transport != Transport::Plain)
    }

    /// The setting `network-resolver`, or its default.
    pub fn may_use_network_resolver(&self) -> bool {
        self.home.consent.unwrap_or(!self.is_any_default_encrypted())
    }

    /// The network's resolvers that may be asked beside the default upstreams.
    pub(super) fn allowed_network_resolvers(&self) -> Vec<Upstream> {
        if self.may_use_network_resolver() { self.other_network_resolvers() } else { Vec::new() }
    }

    /// The network's resolvers that are not asked, because upstreams are encrypted and the user has not decided.
    pub(super) fn resolvers_awaiting_consent(&self) -> Vec<Upstream> {
        let is_open = self.home.consent.is_none() && self.is_any_default_encrypted();
        if is_open { self.other_network_resolvers() } else { Vec::new() }
    }

    pub(super) fn home_resolvers(&self) -> HomeResolvers {
        let mut resolvers = HomeResolvers::default();
        for upstream in self.usual() {
            if self.home.nearby.contains(upstream) {
                resolvers.nearby.push(upstream.clone());
            } else if upstream.address.ip().to_canonical().is_loopback() {
                resolvers.loopback.push(upstream.clone());
            }
        }

        resolvers.announced = self.allowed_network_resolvers();
        resolvers.announced.retain(|resolver| self.home.nearby.contains(resolver));
        resolvers
    }

    /// The zones whose names are forwarded although they are special. Empty if no resolver of this network may be asked.
    pub fn network_zones(&self) -> Vec<Name> {
        if !self.home_resolvers().has_any() {
            return Vec::new();
        }
        self.home.zones().cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(text: &str) -> Name {
        Name::parse(text).unwrap()
    }

    fn list(text: &str) -> Vec<Upstream> {
        text.split_whitespace().map(|word| word.parse().unwrap()).collect()
    }

    /// These upstreams, in a network that announces its router and a public resolver.
    fn at_home(defaults: &str, consent: Option<bool>) -> Upstreams {
        let mut upstreams = Upstreams::new(list(defaults), Vec::new());
        upstreams.home = HomeNetwork {
            resolvers: list("192.168.1.1 198.51.100.53"),
            nearby: list("192.168.1.1 192.168.1.2"),
            consent,
            ..HomeNetwork::default()
        };
        upstreams
    }

    #[test]
    fn no_search_domain_captures_public_names() {
        for domain in ["lan", "a.lan", "speedport.ip", "fritz.box", "corp.local", "a.home.arpa"] {
            assert!(is_home_domain(&name(domain)), "{domain}");
        }
        let public = [".", "com", "bank.com", "box", "arpa", "in-addr.arpa", "8.in-addr.arpa"];
        for domain in public.into_iter().chain(["onion", "djdns.alt", "bank.example"]) {
            assert!(!is_home_domain(&name(domain)), "{domain}");
        }
    }

    #[test]
    fn the_home_has_its_zones_and_single_labels() {
        let network = HomeNetwork { domains: vec![name("fritz.box")], ..HomeNetwork::default() };
        let zones = HomeZones::new(&network);
        let contains = |text: &str| zones.contains(&QueryName::from(&name(text)));

        for text in ["nas", "tv.lan", "tv.home.arpa", "fritz.box", "5.1.168.192.in-addr.arpa"] {
            assert!(contains(text), "{text}");
        }
        for text in [".", "com", "tv", "lan.com", "my.box", "a.ourclub", "8.8.8.8.in-addr.arpa"] {
            assert!(!contains(text), "{text}");
        }
    }

    #[test]
    fn only_nearby_resolvers_get_the_homes_names() {
        let check = |defaults: &str, nearby: &str, announced: &str, loopback: &str| {
            let expect = HomeResolvers {
                nearby: list(nearby),
                announced: list(announced),
                loopback: list(loopback),
            };
            assert_eq!(at_home(defaults, None).home_resolvers(), expect, "{defaults}");
        };

        check("192.0.2.53", "", "192.168.1.1", "");
        check("192.168.1.2 192.0.2.53", "192.168.1.2", "192.168.1.1", "");
        check("192.168.1.1 198.51.100.53", "192.168.1.1", "", "");
        check("127.0.0.1:5335", "", "192.168.1.1", "127.0.0.1:5335");
    }

    #[test]
    fn encrypted_upstreams_need_consent() {
        let check = |defaults: &str, consent, is_asked: bool, is_open: bool| {
            let upstreams = at_home(defaults, consent);
            assert_eq!(!upstreams.allowed_network_resolvers().is_empty(), is_asked);
            assert_eq!(!upstreams.network_zones().is_empty(), is_asked);
            assert_eq!(!upstreams.resolvers_awaiting_consent().is_empty(), is_open);
        };

        check("192.0.2.53", None, true, false);
        check("192.0.2.53", Some(false), false, false);
        check("tls://192.0.2.1 192.0.2.53", None, false, true);
        check("tls://192.0.2.1", Some(true), true, false);
        check("tls://192.0.2.1", Some(false), false, false);
    }
}
