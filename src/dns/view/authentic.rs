//! Decides which answers from pages get the AD flag (T8; RFC 4035 section 3.1.6 leaves that to local policy).
//!
//! Every page and link from the anchor on has to be real, fresh and sealed, and no soft change may bear on the name.

use djdns_base::id::Id;
use djdns_page::limits::NAME_BYTES_MAX;

use super::{HashMap, PageView, View, child_counts::parent_owner};
use crate::query_name::QueryName;

/// The TTL limit of a way through a page that is stale or not real. It limits no TTL, but only a way without any limit is
/// authentic.
pub(crate) const UNTRUSTED_PATH_TTL: u32 = u32::MAX - 1;

/// What is known about the origin of a page.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PageProvenance {
    /// Its log or its freshness is not checked yet, or it is built in.
    #[default]
    Unverified,
    /// Its keys are public (P6).
    Demonstration,
    Real,
}

/// The origin of a page, and its entries that are not sealed.
#[derive(Clone, Default)]
pub(super) struct PageTrustState {
    pub(super) kind: PageProvenance,
    /// The soft entries, deletions included, and the names above them.
    soft: HashMap<Box<[u8]>, UnsealedMarks>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct UnsealedMarks {
    is_soft: bool,
    /// The number of soft entries below the name.
    below: u32,
}

impl PageTrustState {
    /// Records whether the entry at an owner is soft.
    pub(super) fn mark_unsealed(&mut self, owner: &[u8], is_soft: bool) {
        if self.marks_at(owner).is_soft == is_soft {
            return;
        }
        self.set_marks(owner, UnsealedMarks { is_soft, ..self.marks_at(owner) });
        for above in std::iter::successors(parent_owner(owner), |name| parent_owner(name)) {
            let soft = self.marks_at(above);
            let below = if is_soft { soft.below + 1 } else { soft.below - 1 };
            self.set_marks(above, UnsealedMarks { below, ..soft });
        }
    }

    fn marks_at(&self, owner: &[u8]) -> UnsealedMarks {
        self.soft.get(owner).copied().unwrap_or_default()
    }

    fn set_marks(&mut self, owner: &[u8], soft: UnsealedMarks) {
        if soft == UnsealedMarks::default() {
            self.soft.remove(owner);
        } else {
            self.soft.insert(owner.into(), soft);
        }
    }
}

impl View {
    /// Records the origin of a page whose log is verified.
    #[must_use]
    pub fn with_page_provenance(&self, page: &Id, kind: PageProvenance) -> View {
        self.with_page_modified(page, |page| page.trust.kind = kind)
    }
}

impl PageView {
    pub fn provenance(&self) -> PageProvenance {
        self.trust.kind
    }

    #[inline]
    pub(super) fn is_trusted(&self) -> bool {
        self.trust.kind == PageProvenance::Real && self.meta.fresh
    }

    /// Whether the page's answer for a name is authentic. `cut` and `ttl_max` come from the walk to the page.
    #[inline]
    pub(crate) fn is_answer_authentic(&self, name: &QueryName, cut: usize, ttl_max: u32) -> bool {
        if !self.is_trusted() || ttl_max != u32::MAX {
            return false;
        }
        match self.buckets() {
            // Without all buckets, a wildcard or an absent name is a guess (N12).
            Some(buckets) => {
                buckets.is_complete()
                    || self.node(name.owner(0, cut)).is_some_and(|node| !node.is_empty())
            }
            None => self.trust.soft.is_empty() || self.is_answer_sealed(name, cut),
        }
    }

    /// Whether the answer for a name is the same without the soft changes.
    fn is_answer_sealed(&self, name: &QueryName, cut: usize) -> bool {
        // Whether the last name on the way may exist only because of a soft entry below it.
        let mut is_doubtful = false;
        for label in (0..cut).rev() {
            let owner = name.owner(label, cut);
            let soft = self.trust.marks_at(owner);
            if soft.is_soft {
                return false;
            }
            let Some(node) = self.node(owner) else {
                let above = name.owner(label + 1, cut);
                let mut wildcard = [0; 2 + NAME_BYTES_MAX];
                wildcard[..2].copy_from_slice(b"\x01*");
                wildcard[2..2 + above.len()].copy_from_slice(above);
                let wildcard = self.trust.marks_at(&wildcard[..2 + above.len()]);
                return !is_doubtful && soft.below == 0 && wildcard == UnsealedMarks::default();
            };
            is_doubtful = node.is_empty() && soft.below > 0;
        }
        !is_doubtful && (cut > 0 || !self.trust.marks_at(b"").is_soft)
    }
}

#[cfg(test)]
mod tests {
    use djdns_page::{
        entry::RecordSets,
        name::{Name, Owner},
        record::RecordType,
    };

    use super::*;
    use crate::{Answer, PageMeta, Transport, fast_path, query_name::QueryName, respond};

    fn name(text: &str) -> Name {
        Name::parse(text).unwrap()
    }

    fn id(page: &str) -> Id {
        Id::from_bytes([page.len() as u8; 32])
    }

    fn with_page(view: &View, page: &str, kind: PageProvenance) -> View {
        let meta =
            PageMeta { name: name(page), id: id(page), serial: 1, fresh: true, absence_ttl: 60 };
        view.with_page(meta, []).with_page_provenance(&id(page), kind)
    }

    /// Sets the record of an owner in `page`, or deletes it.
    fn with(
        view: &View,
        (page, owner): (&str, &str),
        record: Option<(RecordType, Vec<u8>)>,
        is_soft: bool,
    ) -> View {
        let owner = Owner::parse(owner, &name(page)).unwrap();
        let sets = record.map_or(RecordSets::NONE, |(rtype, data)| {
            RecordSets::gather([(rtype, 300, data)], &owner, &name(page)).unwrap()
        });
        view.with_entries(&id(page), [(&owner, &sets, is_soft.then_some(60))])
    }

    fn address() -> Option<(RecordType, Vec<u8>)> {
        Some((RecordType::A, vec![192, 0, 2, 1]))
    }

    fn alias(target: &str) -> Option<(RecordType, Vec<u8>)> {
        Some((RecordType::CNAME, name(target).wire().to_vec()))
    }

    fn club() -> View {
        let view = View::new().with_anchor(&name("ours"), id("ours"));
        let view = with_page(&view, "ours", PageProvenance::Real);
        let view = with(&view, ("ours", "www"), address(), false);
        with(&view, ("ours", "a.hosts"), address(), false)
    }

    /// The AD flag for a query with these flags. The fast path has to write the same response.
    fn flag(view: &View, text: &str, flags: u8) -> bool {
        let head = [0, 7, 1, flags, 0, 1, 0, 0, 0, 0, 0, 0];
        let query = [&head[..], name(text).wire(), &[0, 1, 0, 1]].concat();
        let response = respond(view, &query, Transport::Udp).unwrap();
        let (mut asked, mut fast) = (QueryName::ROOT, [0; _]);
        let written = fast_path::answer(view, &query, false, &mut asked, &mut fast);
        assert!(written.is_none() || fast[..4] == response[..4], "{text}");
        response[3] & 0x20 != 0
    }

    fn has_ad(view: &View, text: &str) -> bool {
        flag(view, text, 0x20)
    }

    /// T8 accepts: a sealed answer of a real, fresh page.
    /// T8 refuses: a stale page, a demonstration, and a query without AD or DO.
    #[test]
    fn only_real_and_fresh_pages_are_authentic() {
        let view = club();
        assert!(["www.ours", "absent.ours", "ours"].iter().all(|text| has_ad(&view, text)));
        assert!(has_ad(&view, "www.ours.djdns.alt"));
        assert!(!flag(&view, "www.ours", 0), "the client has to ask");
        assert!(!has_ad(&view, "localhost"));
        assert!(!has_ad(&view.with_fresh(&id("ours"), false), "www.ours"));
        for kind in [PageProvenance::Demonstration, PageProvenance::Unverified] {
            assert!(!has_ad(&view.with_page_provenance(&id("ours"), kind), "www.ours"));
        }
    }

    #[test]
    fn every_link_has_to_be_sealed_fresh_and_real() {
        let link = || Some((RecordType::PAGE, id("sub.ours").as_bytes().to_vec()));
        let view = with_page(&club(), "sub.ours", PageProvenance::Real);
        let view = with(&view, ("sub.ours", "www"), address(), false);
        assert!(!has_ad(&with(&view, ("ours", "sub"), link(), true), "www.sub.ours"));
        let view = with(&view, ("ours", "sub"), link(), false);
        assert!(has_ad(&view, "www.sub.ours"));
        assert!(!has_ad(&view.with_fresh(&id("ours"), false), "www.sub.ours"));
        let below_demonstration =
            view.with_page_provenance(&id("ours"), PageProvenance::Demonstration);
        assert!(!has_ad(&below_demonstration, "www.sub.ours"));
        let anchored = below_demonstration.with_anchor(&name("sub.ours"), id("sub.ours"));
        assert!(has_ad(&anchored, "www.sub.ours"));
    }

    #[test]
    fn soft_change_affects_only_its_own_answers() {
        let names = ["ours", "www.ours", "hosts.ours", "a.hosts.ours", "b.hosts.ours", "x.ours"];
        let check = |owner: &str, record: Option<(RecordType, Vec<u8>)>, expect: &[&str]| {
            let soft = with(&club(), ("ours", owner), record.clone(), true);
            let without: Vec<&str> =
                names.into_iter().filter(|name| !has_ad(&soft, name)).collect();
            assert_eq!(without, expect, "{owner}");
            let sealed = with(&soft, ("ours", owner), record, false);
            assert!(sealed.page(&id("ours")).unwrap().trust.soft.is_empty());
        };
        check("@", address(), &["ours"]);
        check("www", address(), &["www.ours"]);
        check("www", None, &["www.ours"]);
        check("_acme.www", address(), &[]);
        check("*", address(), &["x.ours"]);
        check("b.hosts", address(), &["hosts.ours", "b.hosts.ours"]);
        check("a.hosts", None, &["hosts.ours", "a.hosts.ours", "b.hosts.ours"]);
    }

    #[test]
    fn alias_is_as_authentic_as_its_target() {
        let check = |view: &View, target: &str| {
            has_ad(&with(view, ("ours", "to"), alias(target), false), "to.ours")
        };
        assert!(check(&club(), "www.ours"));
        assert!(!check(&with(&club(), ("ours", "www"), address(), true), "www.ours"));
        for target in ["www.example.org", "printer.local", "localhost", "to.ours"] {
            assert!(!check(&club(), target), "{target}");
        }
        let servers = Some((RecordType::NS, name("ns.example.org").wire().to_vec()));
        assert!(!has_ad(&with(&club(), ("ours", "far"), servers, false), "www.far.ours"));
    }

    #[test]
    fn root_servers_are_public_unless_a_root_is_chosen() {
        for (kind, is_forwarded) in
            [(PageProvenance::Demonstration, true), (PageProvenance::Real, false)]
        {
            let view = with_page(&View::new().with_anchor(&Name::root(), id(".")), ".", kind);
            for qtype in [RecordType::NS, RecordType::SOA] {
                let answer = Answer::look_up(&view, &QueryName::ROOT, qtype);
                assert_eq!((answer.outside.is_some(), answer.answer.len()), (is_forwarded, 1));
            }
        }
    }
}
