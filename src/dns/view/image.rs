//! File image of a page, from which a restarted server can answer at once.
//!
//! It has the page's properties, and the buckets of its table as they are in memory:
//!
//! ```text
//! version u8, fresh u8 (0, 1), name length u8, name, page id 32, serial u32, absence TTL u32,
//! seeds u64 2, number of buckets u32, end offset u32 per bucket, the buckets
//! ```
//!
//! Integers are little-endian. The caller stores the image, and checks its integrity and age. No input
//! makes this panic. Names hash differently on 32 and 64 bits, so a move between them invalidates an image.

use bytes::Bytes;
use djdns_base::id::Id;
use djdns_page::{
    entry::{EntryRef, RecordSets, Records},
    name::{Name, Owner},
};

use super::{
    PageMeta, PageView,
    child_counts::{ChildCounts, count_at_parent, visit_parents_bottom_up},
};
use crate::{
    packed_name::PackedName,
    table::{HasherSeeds, PackedNameTable},
};

const VERSION: u8 = 1;

/// Why an image cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ImageFault {
    #[error("its format version {0} is not supported")]
    Version(u8),
    #[error("its header is malformed")]
    Head,
    #[error("its names are malformed")]
    Names,
}

/// The image of a page, in parts.
pub struct Image<'v> {
    head: Vec<u8>,
    nodes: &'v PackedNameTable,
}

impl Image<'_> {
    /// The parts, in order.
    pub fn parts(&self) -> impl Iterator<Item = &[u8]> {
        std::iter::once(&self.head[..]).chain(self.nodes.buckets())
    }
}

impl PageView {
    /// Makes the image; `None` when the names take 4 GiB or more. `fresh` is stored as given, because after a
    /// restart the node has no attestations yet.
    pub fn image(&self, fresh: bool) -> Option<Image<'_>> {
        let PageMeta { name, id, serial, absence_ttl, .. } = &self.meta;
        let mut head = vec![VERSION, u8::from(fresh), name.wire().len() as u8];
        head.extend_from_slice(name.wire());
        head.extend_from_slice(id.as_bytes());
        head.extend([*serial, *absence_ttl].map(u32::to_le_bytes).as_flattened());
        head.extend(self.nodes.seeds().map(u64::to_le_bytes).as_flattened());
        let count = u32::try_from(self.nodes.buckets().len()).ok()?;
        head.extend_from_slice(&count.to_le_bytes());
        let mut end = 0u32;
        for bucket in self.nodes.buckets() {
            end = end.checked_add(u32::try_from(bucket.len()).ok()?)?;
            head.extend_from_slice(&end.to_le_bytes());
        }
        Some(Image { head, nodes: &self.nodes })
    }

    /// Reads an image. The page refers to `octets`, which stay in memory as long as any part is used.
    ///
    /// # Errors
    /// The first [`ImageFault`].
    pub fn of_image(octets: &Bytes) -> Result<PageView, ImageFault> {
        let mut rest = &octets[..];
        match take_bytes(&mut rest).ok_or(ImageFault::Head)? {
            [VERSION] => {}
            [version] => return Err(ImageFault::Version(version)),
        }
        let (meta, seeds, ends) = read_header(&mut rest).ok_or(ImageFault::Head)?;
        let first = octets.len() - rest.len();
        let mut start = 0;
        let mut buckets = Vec::with_capacity(ends.len());
        for end in ends.iter().map(|end| u32::from_le_bytes(*end) as usize) {
            if end < start || end > rest.len() {
                return Err(ImageFault::Names);
            }
            buckets.push(octets.slice(first + start..first + end));
            start = end;
        }
        let is_all = start == rest.len();
        let nodes =
            is_all.then(|| PackedNameTable::from_buckets(seeds, buckets.into_iter())).flatten();
        Ok(PageView::new(meta, nodes.ok_or(ImageFault::Names)?))
    }

    /// Number of existing names, without an apex that has no records.
    pub fn names(&self) -> usize {
        self.nodes.len()
    }

    /// Whether the page is exactly what these entries build. The encoded entries have no TTL cap. Owners must be unique.
    pub fn holds_encoded<'e>(
        &self,
        encoded: impl Iterator<Item = EntryRef<'e>>,
        entries: impl IntoIterator<Item = (Owner, RecordSets, Option<u32>)>,
    ) -> bool {
        let mut counts = ChildCounts::new();
        let mut names = 0;
        let mut built = Vec::new();
        let mut holds = |owner: &[u8], sets: &dyn Records, ttl_cap: Option<u32>| {
            count_at_parent(&mut counts, owner);
            names += 1;
            built.clear();
            PackedName::build_into(&mut built, owner, 0, sets, ttl_cap.unwrap_or(u32::MAX));
            self.node(owner).is_some_and(|node| node.has_same_records(PackedName(&built)))
        };
        let mut encoded = encoded.filter(|entry| !entry.is_empty());
        let mut entries = entries.into_iter().filter(|(_, sets, _)| !sets.is_empty());
        encoded.all(|entry| holds(entry.owner, &entry, None))
            && entries.all(|(owner, sets, ttl_cap)| holds(owner.wire(), &sets, ttl_cap))
            && self.has_consistent_child_counts(counts, names)
    }

    /// Whether there are `names` names with records and the empty non-terminals above them, each with the
    /// right number of children.
    fn has_consistent_child_counts(&self, counts: ChildCounts, mut names: usize) -> bool {
        let mut children = 0u64;
        let held = visit_parents_bottom_up(counts, |owner, count| {
            let node = self.node(owner).filter(|node| node.children() == count)?;
            children += u64::from(count);
            names += usize::from(node.is_empty());
            Some(node.is_empty())
        });
        // There is no other name, and no other name with children.
        held.is_some()
            && self.names() == names
            && self.nodes().map(|node| u64::from(node.children())).sum::<u64>() == children
    }
}

type BucketEndOffsets<'o> = &'o [[u8; 4]];

/// Reads everything between the version and the buckets.
fn read_header<'o>(rest: &mut &'o [u8]) -> Option<(PageMeta, HasherSeeds, BucketEndOffsets<'o>)> {
    let [fresh @ 0..=1, name] = take_bytes(rest)? else { return None };
    let (wire, after) = rest.split_at_checked(usize::from(name))?;
    *rest = after;
    let name = Name::from_wire(wire).ok().filter(|name| name.wire() == wire)?;
    let id = Id::from_bytes(take_bytes(rest)?);
    let [serial, absence_ttl] = [take_bytes(rest)?, take_bytes(rest)?].map(u32::from_le_bytes);
    let seeds = [take_bytes(rest)?, take_bytes(rest)?].map(u64::from_le_bytes);
    let count = u32::from_le_bytes(take_bytes(rest)?) as usize;
    let (ends, after) = rest.split_at_checked(count.checked_mul(size_of::<u32>())?)?;
    *rest = after;
    let meta = PageMeta { name, id, serial, fresh: fresh == 1, absence_ttl };
    Some((meta, seeds, ends.as_chunks().0))
}

fn take_bytes<const N: usize>(rest: &mut &[u8]) -> Option<[u8; N]> {
    let (taken, after) = rest.split_first_chunk()?;
    *rest = after;
    Some(*taken)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use djdns_page::{
        entry::{Rdata, RecordSet},
        record::RecordType,
    };
    use proptest::prelude::*;

    use super::*;
    use crate::View;

    fn name() -> Name {
        Name::parse("ct").unwrap()
    }

    fn meta() -> PageMeta {
        let id = Id::from_bytes([7; 32]);
        PageMeta { name: name(), id, serial: 9, fresh: true, absence_ttl: 60 }
    }

    /// Owner names with few labels, so that some are above others.
    fn owners() -> impl Strategy<Value = Owner> {
        let labels = prop::collection::vec("[a-c*]|[a-z]{1,9}", 1..4);
        labels.prop_filter_map("a valid owner", |labels| {
            Owner::parse(&labels.join("."), &name()).ok()
        })
    }

    fn values() -> impl Strategy<Value = RecordSets> {
        let owner = Owner::parse("x", &name()).unwrap();
        let data = prop::collection::btree_set(any::<[u8; 4]>(), 1..4);
        let set = (1u32..9000, data).prop_map(|(ttl, data)| RecordSet {
            rtype: RecordType::A,
            ttl,
            rdata: data.into_iter().map(|data| Rdata(data.into())).collect(),
        });
        prop::option::of(set).prop_map(move |set| {
            RecordSets::admit(set.into_iter().collect(), &owner, &name()).unwrap()
        })
    }

    fn octets(page: &PageView) -> Bytes {
        page.image(page.meta.fresh).unwrap().parts().collect::<Vec<_>>().concat().into()
    }

    type Entries = BTreeMap<Vec<u8>, (Owner, RecordSets, Option<u32>)>;

    /// A page that is built by inserting these entries one by one.
    fn build_page(changes: &[(Owner, RecordSets, Option<u32>)]) -> (PageView, Entries) {
        let mut view = View::new().with_page(meta(), []);
        let mut entries = Entries::new();
        for (owner, sets, cap) in changes {
            view = view.with_entries(&meta().id, [(owner, sets, *cap)]);
            entries.insert(owner.wire().to_vec(), (owner.clone(), sets.clone(), *cap));
        }
        (view.page(&meta().id).unwrap().clone(), entries)
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        #[ignore = "computes for long: tests/run heavy"]
        fn a_page_read_from_its_image_is_the_same(
            changes in prop::collection::vec((owners(), values(), prop::option::of(1u32..99)), 0..300),
            later in prop::collection::vec((owners(), values()), 0..40),
        ) {
            let (page, entries) = build_page(&changes);
            let read = PageView::of_image(&octets(&page)).unwrap();
            prop_assert_eq!(read.meta(), page.meta());
            prop_assert_eq!(octets(&read), octets(&page));
            prop_assert!(page.nodes().all(|node| read.node(node.owner()).unwrap() == node));
            prop_assert_eq!(read.nodes().count(), page.nodes().count());
            prop_assert!(read.holds_encoded([].into_iter(), entries.values().cloned()));
            let change = |page: PageView| {
                let view = View::new().with_built(page);
                later.iter().fold(view, |view, (owner, sets)| {
                    view.with_entries(&meta().id, [(owner, sets, None)])
                })
            };
            let (here, there) = (change(page), change(read));
            let [here, there] = [&here, &there].map(|view| view.page(&meta().id).unwrap());
            prop_assert!(here.nodes().all(|node| there.node(node.owner()).unwrap() == node));
            prop_assert_eq!(here.names(), there.names());
        }

        #[test]
        fn a_page_with_one_different_entry_is_not_the_same(
            changes in prop::collection::vec((owners(), values(), prop::option::of(1u32..99)), 1..60),
            at in any::<prop::sample::Index>(),
        ) {
            let (page, entries) = build_page(&changes);
            let owner = at.get(&changes).0.wire();
            let (_, sets, cap) = &entries[owner];
            let check = |sets: RecordSets, cap: Option<u32>, is_same: bool| {
                let mut other = entries.clone();
                let held = other.get_mut(owner).unwrap();
                (held.1, held.2) = (sets, cap);
                prop_assert_eq!(page.holds_encoded([].into_iter(), other.into_values()), is_same);
                Ok(())
            };
            check(sets.clone(), *cap, true)?;
            let at_other = Owner::parse("x", &name()).unwrap();
            let data = [(RecordType::AAAA, 60, vec![1; 16])];
            check(RecordSets::gather(data, &at_other, &name()).unwrap(), *cap, false)?;
            check(RecordSets::NONE, *cap, sets.is_empty())?;
            let shown = |set: &RecordSet, cap: Option<u32>| set.ttl.min(cap.unwrap_or(u32::MAX));
            let is_same = sets.iter().all(|set| shown(set, *cap) == shown(set, Some(1)));
            check(sets.clone(), Some(1), is_same)?;
        }

        #[test]
        fn any_octets_are_refused_or_written_again_unchanged(
            changes in prop::collection::vec((owners(), values(), prop::option::of(1u32..99)), 0..60),
            flips in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..4),
            cut in prop::option::of(any::<prop::sample::Index>()),
        ) {
            let mut read = octets(&build_page(&changes).0).to_vec();
            if let Some(cut) = cut {
                read.truncate(cut.index(read.len()));
            }
            let length = read.len();
            for (at, value) in flips.iter().filter(|_| length > 0) {
                read[at.index(length)] = *value;
            }
            if let Ok(page) = PageView::of_image(&read.clone().into()) {
                prop_assert_eq!(&octets(&page)[..], &read[..]);
                page.nodes().for_each(|node| {
                    node.sets().flat_map(|set| set.iter()).for_each(drop);
                    node.link();
                });
            }
        }
    }

    #[test]
    fn an_image_with_another_version_or_cut_is_refused() {
        let owner = Owner::parse("www", &name()).unwrap();
        let data = (RecordType::A, 60, vec![192, 0, 2, 1]);
        let sets = RecordSets::gather([data], &owner, &name()).unwrap();
        let octets = octets(&PageView::build(meta(), [(owner, sets)]));
        for cut in 0..octets.len() {
            assert!(PageView::of_image(&octets.slice(..cut)).is_err(), "{cut}");
        }
        let mut other = octets.to_vec();
        other[0] = 2;
        let refused = PageView::of_image(&other.into()).err();
        assert_eq!(refused, Some(ImageFault::Version(2)));
        let longer = [&octets[..], &[0]].concat();
        assert_eq!(PageView::of_image(&longer.into()).err(), Some(ImageFault::Names));
    }
}
