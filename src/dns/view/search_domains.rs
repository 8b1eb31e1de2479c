//! Keeps the names of pages from the network's resolver, also after a stub resolver has appended a search domain.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use djdns_page::{icann, name::Name, outside_use::OutsideUse, record::RecordType};

use super::{Authority, View};
use crate::{
    Rcode, forward::home::HomeZones, query_name::QueryName, suffix,
    upstream::home_network::HomeNetwork,
};

/// The domains that clients may append to a name, and whose names may reach the network's resolver.
#[derive(Default)]
pub struct SearchDomains {
    home: HomeZones,
    /// Only names below a page's name count, because `berlin.example.net` may exist beside a page `berlin`. Public suffixes are left
    /// out, or a network could block `www.berlin.com`.
    public: Vec<Name>,
    /// In portal mode a page's own name counts too, or the login page would take its place.
    is_portal_on: Arc<AtomicBool>,
}

impl SearchDomains {
    pub fn new(network: &HomeNetwork, is_portal_on: Arc<AtomicBool>) -> SearchDomains {
        let public =
            network.public_domains.iter().filter(|it| !is_public_suffix(it)).cloned().collect();
        SearchDomains { home: HomeZones::new(network), public, is_portal_on }
    }

    /// Whether the labels of a name from `cut` on may have been appended.
    fn may_begin_at(&self, name: &QueryName, cut: usize) -> bool {
        let wire = name.suffix(cut);
        self.home.has_apex(wire)
            || self.public.iter().any(|domain| domain.wire() == wire)
                && (cut > 1 || self.is_portal_on.load(Ordering::Relaxed))
    }
}

/// Whether anyone can register names right below a domain, as below `com` and `co.uk`.
fn is_public_suffix(domain: &Name) -> bool {
    psl::domain(domain.to_host().as_bytes()).is_none()
}

impl View {
    #[must_use]
    pub fn with_search_domains(&self, search_domains: Arc<SearchDomains>) -> View {
        View { search_domains, ..self.clone() }
    }

    /// Whether a query is for a page's name with a search domain appended, as `www.ourclub.lan`. The network
    /// would learn the name, and could answer in place of the page.
    pub fn is_page_name_with_search_domain(&self, name: &QueryName, qtype: RecordType) -> bool {
        let mut cuts =
            (1..name.labels()).filter(|cut| self.search_domains.may_begin_at(name, *cut));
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

    /// The response code for a name in the hierarchy of a trusted subpage whose root is not trusted, as `mail.ct` is beside `ff.ct`.
    /// No upstream resolver knows such a name, unless a rule or the network says so. `None` for other names.
    pub(crate) fn deny_name_beside_subpage(&self, name: &QueryName) -> Option<Rcode> {
        let top = name.suffix(name.labels().checked_sub(1)?);
        if self.root.is_some() || icann::is_delegated(&top[1..top.len() - 1]) {
            return None;
        }

        let has_anchor_below = |above: &[u8]| {
            let mut anchors = self.anchors.keys().filter_map(|anchor| QueryName::read(anchor));
            anchors.any(|anchor| anchor.cut_at(above).is_some())
        };
        let is_denied = has_anchor_below(top)
            && OutsideUse::for_name(&name.to_name()).is_none()
            && !self.is_in_network_zone(name)
            && !self.special.is_excepted(name);

        // NXDOMAIN would deny the names below it too (RFC 8020).
        is_denied
            .then(|| if has_anchor_below(name.wire()) { Rcode::NOERROR } else { Rcode::NXDOMAIN })
    }

    /// Whether a name belongs to this network and is reserved for such use. Any other search domain may be a page's name.
    pub(crate) fn is_reserved_for_network(&self, name: &QueryName) -> bool {
        self.is_in_network_zone(name) && OutsideUse::for_name(&name.to_name()).is_some()
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::id::Id;

    use super::*;
    use crate::{Answer, Special};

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
    fn names_beside_a_subpage_stay_here() {
        let mut view = View::new();
        for page in ["ff.ct", "example.org", "lab.corp"] {
            view = view.with_anchor(&name(page), Id::hash(&[page.as_bytes()]));
        }

        for (text, rcode) in [("mail.ct", Rcode::NXDOMAIN), ("ct", Rcode::NOERROR)] {
            let answer = Answer::look_up(&view, &QueryName::from(&name(text)), RecordType::A);
            assert_eq!((answer.rcode, answer.outside.is_some()), (rcode, false), "{text}");
        }
        for text in [".", "www.mesh", "other.org"] {
            assert!(is_forwarded(&view, text), "{text}");
        }
        assert_eq!(view.deny_name_beside_subpage(&QueryName::from(&name("www.corp"))), None);
        assert!(is_forwarded(&view.with_special(Special::except([name("ct")])), "mail.ct"));
        assert!(is_forwarded(&view.with_network_zones([name("ct")].into()), "mail.ct"));
    }

    #[test]
    fn a_public_search_domain_keeps_names_below_a_page() {
        let public_domains = ["example.net", "com", "co.uk", "github.io"].map(name).into();
        let network = HomeNetwork { public_domains, ..HomeNetwork::default() };
        let is_portal_on = Arc::new(AtomicBool::new(false));
        let view = View::new().with_anchor(&name("ourclub"), Id::hash(&[b"ourclub".as_slice()]));
        let view =
            view.with_search_domains(Arc::new(SearchDomains::new(&network, is_portal_on.clone())));

        assert!(!is_forwarded(&view, "www.ourclub.example.net"));
        for text in [
            "ourclub.example.net",
            "www.example.net",
            "www.ourclub.com",
            "www.ourclub.co.uk",
            "a.ourclub.github.io",
        ] {
            assert!(is_forwarded(&view, text), "{text}");
        }
        let with_rule = view.with_special(Special::except([name("ourclub.example.net")]));
        assert!(is_forwarded(&with_rule, "www.ourclub.example.net"));

        is_portal_on.store(true, Ordering::Relaxed);
        assert!(!is_forwarded(&view, "ourclub.example.net"));
        assert!(is_forwarded(&view, "login.example.net"));
    }

    #[test]
    fn a_search_domain_does_not_get_lost_pages() {
        let view = View::new().with_lost_anchors(true);
        let view = view.with_network_zones([name("ourclub"), name("lan")].into());

        assert!(!is_forwarded(&view, "www.ourclub"));
        assert!(is_forwarded(&view, "tv.lan"));
    }
}
