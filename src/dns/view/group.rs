//! Looks up the names of several queries together.
//!
//! A lookup waits for memory twice: for its bucket, and for the name in it. Each step is taken for all names before the
//! next one, so that the processor waits for all of them together (group prefetching). Names in the page of an earlier
//! name also skip the walk from the anchor.

use djdns_base::util::octets;
use djdns_page::record::RecordType;

use super::{AuthoritativePage, Authority, PageView, View};
use crate::{query_name::QueryName, suffix, table::StagedLookup};

/// Lookups in one view. [`BatchLookup::start_lookup`] is called for each name, then [`BatchLookup::prefetch_names`], then [`BatchLookup::finish_lookup`].
pub(crate) struct BatchLookup<'v> {
    view: &'v View,
    /// The page that the last walk ended in, if the walk of every name below it passes it.
    last: Option<ReachedPage<'v>>,
    begun: [Option<PartialLookup<'v>>; BatchLookup::NAMES_MAX],
}

/// A page, with the TTL limit of the way to it.
#[derive(Clone, Copy)]
struct ReachedPage<'v> {
    page: &'v PageView,
    name: &'v [u8],
    labels: usize,
    ttl_max: u32,
}

/// A lookup of the label right before a page's name, which begins at label `cut`.
#[derive(Clone, Copy)]
struct PartialLookup<'v> {
    page: &'v PageView,
    ttl_max: u32,
    cut: usize,
    probe: StagedLookup<'v>,
}

impl<'v> BatchLookup<'v> {
    /// Names in a group (choice: about the loads that a processor has under way).
    pub(crate) const NAMES_MAX: usize = 16;

    pub(crate) fn new(view: &'v View) -> BatchLookup<'v> {
        BatchLookup { view, last: None, begun: [None; BatchLookup::NAMES_MAX] }
    }

    /// Begins the lookup of name number `n`, if its page is known.
    #[inline]
    pub(crate) fn start_lookup(&mut self, n: usize, path: &QueryName) {
        let Some(ReachedPage { page, name, labels, ttl_max }) = self.last else { return };
        let cut = path.labels().saturating_sub(labels);
        if cut > 0 && octets::bytes_equal(path.suffix(cut), name) {
            let probe = page.nodes.start_lookup(path.owner(cut - 1, cut));
            probe.prefetch_bucket();
            self.begun[n] = Some(PartialLookup { page, ttl_max, cut, probe });
        }
    }

    /// Loads the names of all lookups that have begun.
    #[inline]
    pub(crate) fn prefetch_names(&mut self) {
        for begun in &mut self.begun {
            let Some(PartialLookup { probe, .. }) = begun else { continue };
            probe.choose_candidate();
            probe.prefetch_candidate();
        }
    }

    /// Ends the lookup of name number `n`, with the result of [`View::find_authority`].
    #[inline]
    pub(crate) fn finish_lookup(
        &mut self,
        n: usize,
        path: &QueryName,
        qtype: RecordType,
    ) -> Authority<'v> {
        if let Some(PartialLookup { page, ttl_max, cut, probe }) = self.begun[n].take() {
            let first = probe.finish(path.owner(cut - 1, cut));
            if first.is_none_or(|node| node.link().is_none()) {
                return Authority::Page(AuthoritativePage {
                    page,
                    cut,
                    ttl_max,
                    first: Some(first),
                });
            }
        }
        self.find_and_remember_page(path, qtype)
    }

    fn find_and_remember_page(&mut self, path: &QueryName, qtype: RecordType) -> Authority<'v> {
        let place = self.view.find_authority(path, qtype);
        if let Authority::Page(AuthoritativePage { page, cut, ttl_max, first: Some(_) }) = place {
            let name = page.meta.name.wire();
            let labels = path.labels() - cut;
            // Names below the page take another way if the suffix, an anchor or an allowed name may lie there too.
            let is_only_way = path.suffix(cut) == name
                && !suffix::SUFFIX.ends_with(name)
                && self.view.anchor_depths >> labels <= 1
                && self.view.allowed.iter().all(|allowed| allowed.wire().len() <= name.len());
            if is_only_way {
                self.last = Some(ReachedPage { page, name, labels, ttl_max });
            }
        }
        place
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::id::Id;
    use djdns_page::{
        entry::RecordSets,
        name::{Name, Owner},
        record::PageLink,
    };
    use proptest::{collection::vec, prelude::*, sample::select};

    use super::*;
    use crate::view::PageMeta;

    const PAGES: [&str; 8] =
        ["", "ct.", "a.ct.", "a.a.ct.", "com.", "a.com.", "alt.", "djdns.alt."];

    fn name(text: &str) -> Name {
        Name::parse(if text.is_empty() { "." } else { text }).unwrap()
    }

    fn id(text: &str) -> Id {
        Id::hash(&[text.as_bytes()])
    }

    /// Pages with the name `www`, each behind a soft link. Anchors lead to pages that are missing.
    fn view(anchors: &[&str], allowed: &[&str]) -> View {
        let mut view = View::new().with_anchor(&Name::root(), id(""));
        for (n, text) in (0..).zip(PAGES) {
            let meta = PageMeta {
                name: name(text),
                id: id(text),
                serial: 1,
                fresh: n != 2,
                absence_ttl: 9,
            };
            view = view.with_page(meta, []);
            let mut put = |page: &str, owner: &str, rtype, data| {
                let owner = Owner::parse(owner, &name(page)).unwrap();
                let sets = RecordSets::gather([(rtype, 3600, data)], &owner, &name(page)).unwrap();
                view = view.with_entries(&id(page), [(&owner, &sets, Some(300 - n))]);
            };
            put(text, "www", RecordType::A, vec![192, 0, 2, 1]);
            if let Some((label, above)) = text.split_once('.') {
                let link = PageLink { page: id(text), beacons: vec![] };
                put(above, label, RecordType::PAGE, link.to_rdata().unwrap());
            }
        }
        let view = view.allowing(allowed.iter().map(|text| name(text)));
        anchors.iter().fold(view, |view, text| view.with_anchor(&name(text), id("missing")))
    }

    fn shown(place: Authority<'_>) -> String {
        match place {
            Authority::Page(AuthoritativePage { page, cut, ttl_max, first }) => {
                let first = first.map(|node| node.map(|node| node.0));
                format!("{} {cut} {ttl_max} {first:?}", page.meta.name)
            }
            Authority::Missing(label, id, _) => format!("{label} {id}"),
            Authority::Nowhere => String::new(),
        }
    }

    proptest! {
        #[test]
        fn a_group_finds_the_places_of_single_walks(
            anchors in vec(select(&["x.ct.", "www.a.ct.", "x."][..]), 0..2),
            allowed in vec(select(&["com.", "www.com.", "a.com."][..]), 0..2),
            groups in vec(vec((
                select(&["", "www.", "x.", "x.www.", "localhost."][..]),
                select(&PAGES[..]),
                select(&["", "", "djdns.alt."][..]),
                select(&[RecordType::A, RecordType::PAGE, RecordType::BEACON][..]),
            ), 1..=BatchLookup::NAMES_MAX), 1..12),
        ) {
            let view = view(&anchors, &allowed);
            let mut group = BatchLookup::new(&view);
            for queries in groups {
                let path = |(a, b, c, _): &(&str, &str, &str, _)| QueryName::from(&name(&[*a, b, c].concat()));
                queries.iter().enumerate().for_each(|(n, query)| group.start_lookup(n, &path(query)));
                group.prefetch_names();
                for (n, query) in queries.iter().enumerate() {
                    let path = path(query);
                    let qtype = query.3;
                    prop_assert_eq!(shown(group.finish_lookup(n, &path, qtype)), shown(view.find_authority(&path, qtype)));
                }
            }
        }
    }
}
