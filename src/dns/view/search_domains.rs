//! Keeps the names of pages from the network's resolver, also after a stub resolver has appended a search domain.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use super::{Authority, View};
use crate::{
    dns::{
        forward::home::HomeZones, query_name::QueryName, suffix,
        upstream::home_network::HomeNetwork,
    },
    page::{name::Name, outside_use::OutsideUse, record::RecordType},
};

/// The domains that clients may append to a name, and whose names may reach the network's resolver.
#[derive(Default)]
pub(crate) struct SearchDomains {
    home: HomeZones,
    /// They count only in portal mode. At other times a network could use them to block public names.
    public: Vec<Name>,
    is_portal_on: Arc<AtomicBool>,
}

impl SearchDomains {
    pub(crate) fn new(network: &HomeNetwork, is_portal_on: Arc<AtomicBool>) -> SearchDomains {
        let public = network.public_domains.clone();
        SearchDomains { home: HomeZones::new(network), public, is_portal_on }
    }

    fn contains(&self, wire: &[u8]) -> bool {
        self.home.has_apex(wire)
            || self.is_portal_on.load(Ordering::Relaxed)
                && self.public.iter().any(|domain| domain.wire() == wire)
    }
}

impl View {
    #[must_use]
    pub(crate) fn with_search_domains(&self, search_domains: Arc<SearchDomains>) -> View {
        View { search_domains, ..self.clone() }
    }

    /// Whether a query is for a page's name with a search domain appended, as `www.ourclub.lan`. The network
    /// would learn the name, and could answer in place of the page.
    pub(crate) fn is_page_name_with_search_domain(
        &self,
        name: &QueryName,
        qtype: RecordType,
    ) -> bool {
        let mut cuts =
            (1..name.labels()).filter(|cut| self.search_domains.contains(name.suffix(*cut)));
        let follows_page_name = |cut: usize| {
            name.graft(cut, Name::root().wire()).is_some_and(|first| self.is_page_name(&first))
        };

        // The labels of a reverse name are digits, which a page may have as its name.
        qtype != RecordType::PTR && cuts.any(follows_page_name) && !self.special.is_excepted(name)
    }

    /// Whether a page decides about a name, whether or not the name exists.
    fn is_page_name(&self, name: &QueryName) -> bool {
        if suffix::strip(name).is_some() {
            return true;
        }

        match self.walk_to_authority(name, RecordType::A, |_| ()) {
            Authority::Page(found) if found.page.meta().name.is_root() => {
                found.page.node(name.owner(name.labels() - 1, name.labels())).is_some()
            }
            Authority::Page(_) | Authority::Missing(..) => true,
            Authority::Nowhere => false,
        }
    }

    /// Whether a name belongs to this network and is reserved for such use. Any other search domain may be a page's name.
    pub(in crate::dns) fn is_reserved_for_network(&self, name: &QueryName) -> bool {
        self.is_in_network_zone(name) && OutsideUse::for_name(&name.to_name()).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        dns::{Answer, Rcode, Special},
        id::Id,
    };

    fn name(text: &str) -> Name {
        Name::parse(text).unwrap()
    }

    fn is_forwarded(view: &View, text: &str) -> bool {
        let answer = Answer::look_up(view, &QueryName::from(&name(text)), RecordType::A);
        answer.outside.is_some()
    }

    #[test]
    fn page_names_with_a_search_domain_stay_here() {
        let network = HomeNetwork { domains: vec![name("guest.lan")], ..HomeNetwork::default() };
        let view = View::new().with_anchor(&name("ourclub"), Id::hash(&[b"ourclub".as_slice()]));
        let view = view.with_search_domains(Arc::new(SearchDomains::new(&network, Arc::default())));

        for text in ["ourclub.lan", "www.ourclub.lan", "a.ourclub.guest.lan", "a.djdns.alt.lan"] {
            let answer = Answer::look_up(&view, &QueryName::from(&name(text)), RecordType::A);
            assert_eq!(answer.rcode, Rcode::NXDOMAIN, "{text}");
            assert!(answer.outside.is_none(), "{text}");
        }
        for text in ["tv.lan", "ourclub.tv.lan", "ourclub.com", "lan"] {
            assert!(is_forwarded(&view, text), "{text}");
        }

        let with_rule = view.with_special(Special::except([name("ourclub.lan")]));
        assert!(is_forwarded(&with_rule, "ourclub.lan"));
    }

    #[test]
    fn public_search_domains_count_in_portal_mode() {
        let network =
            HomeNetwork { public_domains: vec![name("hotel.com")], ..HomeNetwork::default() };
        let is_portal_on = Arc::new(AtomicBool::new(false));
        let view = View::new().with_anchor(&name("ourclub"), Id::hash(&[b"ourclub".as_slice()]));
        let view =
            view.with_search_domains(Arc::new(SearchDomains::new(&network, is_portal_on.clone())));
        assert!(is_forwarded(&view, "www.ourclub.hotel.com"));

        is_portal_on.store(true, Ordering::Relaxed);
        assert!(!is_forwarded(&view, "www.ourclub.hotel.com"));
        assert!(is_forwarded(&view, "login.hotel.com"));
    }

    #[test]
    fn a_search_domain_does_not_get_lost_pages() {
        let view = View::new().with_lost_anchors(true);
        let view = view.with_network_zones([name("ourclub"), name("lan")].into());

        assert!(!is_forwarded(&view, "www.ourclub"));
        assert!(is_forwarded(&view, "tv.lan"));
    }
}
