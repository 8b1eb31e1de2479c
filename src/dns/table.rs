//! Hash table of the names in a page, packed into few allocations.
//!
//! A page may have a million names. One allocation for each would take several times their size, and each
//! lookup would follow several pointers. Here a bucket holds some two dozen names in one piece. Buckets are
//! split and merged one at a time (linear hashing: Litwin, VLDB 1980), so that a change moves at most two
//! buckets. Clones share their buckets: a change copies one bucket and the path to it.

use std::{
    hash::{BuildHasher, Hasher},
    hint::select_unpredictable,
    mem,
};

use bytes::Bytes;
use djdns_base::util::octets;
use foldhash::{
    SharedSeed,
    quality::{FoldHasher, RandomState},
};

use super::packed_name::PackedName;

mod builder;
mod radix_vec;

pub(crate) use builder::NameTableBuilder;
use radix_vec::RadixVec;

/// A map from owner names to packed names.
#[derive(Clone)]
pub(crate) struct PackedNameTable {
    /// Never empty.
    buckets: RadixVec<NameBucket>,
    len: usize,
    hashing: TableHasher,
}

/// Hasher of a table. Its seeds are random and secret, because the names come from other people.
#[derive(Clone)]
struct TableHasher {
    seeds: HasherSeeds,
    shared: SharedSeed,
}

/// The seeds of a table's hasher.
pub(crate) type HasherSeeds = [u64; 2];

/// Packed names in one piece. Numbers are little-endian:
///
/// ```text
/// number of names u16, one tag octet per name, one end offset u32 per name, the names
/// ```
///
/// The octets may be a slice of a larger allocation, which lives as long as any slice of it.
#[derive(Clone)]
struct NameBucket(Bytes);

/// A lookup in steps, between which other lookups can go on.
#[derive(Clone, Copy)]
pub(super) struct StagedLookup<'t> {
    bucket: &'t NameBucket,
    tag: u8,
    /// The first name with that tag, after [`StagedLookup::choose_candidate`].
    candidate: Option<PackedName<'t>>,
}

/// Names per bucket in a new table (choice: their tags fit in one cache line with the rest).
const INITIAL_NAMES_PER_BUCKET: usize = 16;
/// Limits for the average number of names per bucket (choice: a change copies a page of memory).
const NAMES_PER_BUCKET_MAX: usize = 24;
const NAMES_PER_BUCKET_MIN: usize = 8;

const BUCKET_HEADER_BYTES: usize = 2;
const END_OFFSET_BYTES: usize = 4;

impl PackedNameTable {
    /// An empty table.
    pub(crate) fn new() -> PackedNameTable {
        let empty = NameBucket::from_names(&[]);
        PackedNameTable {
            buckets: RadixVec::from_iter([empty]),
            len: 0,
            hashing: TableHasher::new(),
        }
    }

    /// Builds a table from packed names. A later one replaces an earlier one with the same owner.
    pub(crate) fn from_packed_names(nodes: impl Iterator<Item = Vec<u8>>) -> PackedNameTable {
        let nodes: Vec<Vec<u8>> = nodes.collect();
        let mut builder = NameTableBuilder::new(nodes.len());
        for node in &nodes {
            builder.push(PackedName(node).owner(), |octets| octets.extend_from_slice(node));
        }
        builder.finish()
    }

    /// Rebuilds a table from the buckets of [`PackedNameTable::buckets`]. `None` when they are invalid: each name must
    /// be in its bucket, and only once.
    pub(crate) fn from_buckets(
        seeds: HasherSeeds,
        buckets: impl Iterator<Item = Bytes>,
    ) -> Option<PackedNameTable> {
        let hashing = TableHasher::from_seeds(seeds);
        let buckets: RadixVec<NameBucket> = buckets.map(NameBucket).collect();
        let mut len = 0;
        let count = buckets.len();
        for (place, bucket) in buckets.iter().enumerate() {
            let is_here = |tag_here, owner: &[u8]| {
                let hash = hashing.hash(owner);
                bucket_index(hash, count) == place && hash_tag(hash) == tag_here
            };
            len += bucket.validate(is_here)?;
        }
        (count > 0).then_some(PackedNameTable { buckets, len, hashing })
    }

    /// Number of names.
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// The seeds, for [`PackedNameTable::from_buckets`].
    pub(crate) fn seeds(&self) -> HasherSeeds {
        self.hashing.seeds
    }

    /// The octets of each bucket, for [`PackedNameTable::from_buckets`].
    pub(crate) fn buckets(&self) -> impl ExactSizeIterator<Item = &[u8]> {
        self.buckets.iter().map(|bucket| &bucket.0[..])
    }

    /// Finds the name with this owner (lower-case wire form).
    #[inline]
    pub(crate) fn get(&self, owner: &[u8]) -> Option<PackedName<'_>> {
        let mut probe = self.start_lookup(owner);
        probe.choose_candidate();
        probe.finish(owner)
    }

    /// Begins [`PackedNameTable::get`], without reading the bucket.
    #[inline(always)]
    pub(super) fn start_lookup(&self, owner: &[u8]) -> StagedLookup<'_> {
        let hash = self.hashing.hash(owner);
        let bucket = &self.buckets[bucket_index(hash, self.buckets.len())];
        StagedLookup { bucket, tag: hash_tag(hash), candidate: None }
    }

    /// All names, unordered.
    pub(crate) fn iter(&self) -> impl Iterator<Item = PackedName<'_>> {
        self.buckets
            .iter()
            .flat_map(|bucket| bucket.tagged_names().map(|(_, node)| PackedName(node)))
    }

    /// Inserts a name, or replaces the one with the same owner.
    pub(crate) fn insert(&mut self, node: &[u8]) {
        let owner = PackedName(node).owner();
        let hash = self.hashing.hash(owner);
        let place = bucket_index(hash, self.buckets.len());
        let bucket = &self.buckets[place];
        let known = bucket.find(hash_tag(hash), owner).map(|(n, _)| n);
        let mut kept: Vec<(u8, &[u8])> = bucket.tagged_names().collect();
        match known {
            Some(n) => kept[n] = (hash_tag(hash), node),
            None => kept.push((hash_tag(hash), node)),
        }
        let bucket = NameBucket::from_names(&kept);
        self.buckets[place] = bucket;
        if known.is_none() {
            self.len += 1;
            if self.len > NAMES_PER_BUCKET_MAX * self.buckets.len() {
                self.split_bucket();
            }
        }
    }

    /// Removes the name with this owner, if there is one.
    pub(crate) fn remove(&mut self, owner: &[u8]) {
        let hash = self.hashing.hash(owner);
        let place = bucket_index(hash, self.buckets.len());
        let bucket = &self.buckets[place];
        let Some((n, _)) = bucket.find(hash_tag(hash), owner) else { return };
        let mut kept: Vec<(u8, &[u8])> = bucket.tagged_names().collect();
        kept.swap_remove(n);
        let bucket = NameBucket::from_names(&kept);
        self.buckets[place] = bucket;
        self.len -= 1;
        if self.buckets.len() > 1 && self.len < NAMES_PER_BUCKET_MIN * self.buckets.len() {
            self.merge_last_bucket();
        }
    }

    /// Sets the number of children of a name. False when the name does not exist.
    pub(crate) fn set_child_count(&mut self, owner: &[u8], children: u32) -> bool {
        let hash = self.hashing.hash(owner);
        let place = bucket_index(hash, self.buckets.len());
        let bucket = &mut self.buckets[place];
        let Some((n, node)) = bucket.find(hash_tag(hash), owner) else { return false };
        if node.children() == children {
            return true;
        }
        let end = bucket.end_offset(n);
        let start = end - node.octets().len();
        bucket.modify_in_place(|octets| {
            PackedName::set_child_count(&mut octets[start..end], children);
        });
        true
    }

    /// Adds a bucket, and moves half of the names of another one to it.
    fn split_bucket(&mut self) {
        let new = self.buckets.len();
        let source = bucket_index(new as u64, new);
        let parted = self.buckets[source].clone();
        let hash = |node: &[u8]| self.hashing.hash(PackedName(node).owner());
        let (stay, go): (Vec<_>, Vec<_>) = parted
            .tagged_names()
            .partition(|(_, node)| bucket_index(hash(node), new + 1) == source);
        self.buckets[source] = NameBucket::from_names(&stay);
        self.buckets.push(NameBucket::from_names(&go));
    }

    /// Removes the last bucket, and moves its names back to the one that it was split from.
    fn merge_last_bucket(&mut self) {
        let Some(last) = self.buckets.pop() else { return };
        let left = self.buckets.len();
        let source = bucket_index(left as u64, left);
        let both = self.buckets[source].clone();
        let all: Vec<_> = both.tagged_names().chain(last.tagged_names()).collect();
        self.buckets[source] = NameBucket::from_names(&all);
    }
}

impl Default for PackedNameTable {
    fn default() -> PackedNameTable {
        PackedNameTable::new()
    }
}

impl<'t> StagedLookup<'t> {
    /// Brings the tags and offsets of a typical bucket into the processor's cache.
    #[inline]
    pub(super) fn prefetch_bucket(&self) {
        octets::prefetch_first_and_last(
            &self.bucket.0[..self
                .bucket
                .0
                .len()
                .min(BUCKET_HEADER_BYTES + (1 + END_OFFSET_BYTES) * INITIAL_NAMES_PER_BUCKET)],
        );
    }

    /// Chooses the candidate by its tag.
    #[inline(always)]
    pub(super) fn choose_candidate(&mut self) {
        let (tags, ends, nodes) = self.bucket.split_sections();
        // Other octets follow the tags, so a fixed number can be compared without a branch.
        let first = match self.bucket.0[BUCKET_HEADER_BYTES..].first_chunk() {
            Some(octets) if tags.len() <= 32 => find_tag(octets, self.tag),
            _ => memchr::memchr(self.tag, tags).unwrap_or(tags.len()),
        };
        self.candidate =
            (first < tags.len()).then(|| PackedName(name_bytes_at(ends, nodes, first)));
    }

    /// Brings the candidate into the processor's cache.
    #[inline]
    pub(super) fn prefetch_candidate(&self) {
        octets::prefetch_first_and_last(self.candidate.map_or(&[], |candidate| candidate.0));
    }

    /// Ends the lookup, after [`StagedLookup::choose_candidate`].
    #[inline(always)]
    pub(super) fn finish(&self, owner: &[u8]) -> Option<PackedName<'t>> {
        match octets::bytes_equal(self.candidate?.owner(), owner) {
            true => self.candidate,
            false => self.bucket.find(self.tag, owner).map(|(_, node)| node),
        }
    }
}

/// The index of the first octet that is `tag`, or 32.
#[inline]
fn find_tag(octets: &[u8; 32], tag: u8) -> usize {
    const ONE_IN_EACH_BYTE: u64 = 0x0101_0101_0101_0101;
    let mut bits = 0;
    for (n, word) in octets.as_chunks().0.iter().enumerate() {
        let differences = u64::from_le_bytes(*word) ^ (ONE_IN_EACH_BYTE * u64::from(tag));
        // Marks the first zero octet, and perhaps later octets. The product gathers the marks in its top octet.
        let marks =
            (differences.wrapping_sub(ONE_IN_EACH_BYTE) & !differences) >> 7 & ONE_IN_EACH_BYTE;
        bits |= ((marks.wrapping_mul(0x0102_0408_1020_4080) >> 56) as u32) << (8 * n);
    }
    bits.trailing_zeros() as usize
}

impl TableHasher {
    fn new() -> TableHasher {
        let number = || RandomState::default().hash_one(0u8);
        TableHasher::from_seeds([number(), number()])
    }

    fn from_seeds(seeds: HasherSeeds) -> TableHasher {
        TableHasher { seeds, shared: SharedSeed::from_u64(seeds[1]) }
    }

    #[inline]
    fn hash(&self, owner: &[u8]) -> u64 {
        let mut hasher = FoldHasher::with_seed(self.seeds[0], &self.shared);
        hasher.write(owner);
        hasher.finish()
    }
}

/// The bucket of a hash, out of `count` (linear hashing): its low bits, with one bit less where that bucket
/// does not exist yet.
#[inline]
fn bucket_index(hash: u64, count: usize) -> usize {
    let mask = count.next_power_of_two() - 1;
    let index = hash as usize & mask;
    select_unpredictable(index < count, index, index & (mask >> 1))
}

/// One octet of a hash, which rules out most other names of a bucket without reading them.
#[inline]
fn hash_tag(hash: u64) -> u8 {
    (hash >> 56) as u8
}

impl NameBucket {
    fn from_names(nodes: &[(u8, &[u8])]) -> NameBucket {
        let octets: usize = nodes.iter().map(|(_, node)| node.len()).sum();
        let mut bytes =
            Vec::with_capacity(BUCKET_HEADER_BYTES + nodes.len() * (1 + END_OFFSET_BYTES) + octets);
        bytes.extend_from_slice(&(nodes.len() as u16).to_le_bytes());
        bytes.extend(nodes.iter().map(|(tag, _)| *tag));
        let mut end = 0;
        for (_, node) in nodes {
            end += node.len() as u32;
            bytes.extend_from_slice(&end.to_le_bytes());
        }
        nodes.iter().for_each(|(_, node)| bytes.extend_from_slice(node));
        NameBucket(bytes.into())
    }

    /// Splits a bucket into tags, end offsets, and names.
    #[inline]
    fn split_sections(&self) -> (&[u8], &[[u8; END_OFFSET_BYTES]], &[u8]) {
        let count = usize::from(u16::from_le_bytes([self.0[0], self.0[1]]));
        let (tags, rest) = self.0[BUCKET_HEADER_BYTES..].split_at(count);
        let (ends, nodes) = rest.split_at(END_OFFSET_BYTES * count);
        (tags, ends.as_chunks().0, nodes)
    }

    /// Number of names, if the bucket is as [`NameBucket::from_names`] writes it and each name belongs here.
    fn validate(&self, is_here: impl Fn(u8, &[u8]) -> bool) -> Option<usize> {
        let (count, rest) = self.0.split_first_chunk()?;
        let count = usize::from(u16::from_le_bytes(*count));
        let (tags, rest) = rest.split_at_checked(count)?;
        let (ends, nodes) = rest.split_at_checked(END_OFFSET_BYTES * count)?;
        let ends = ends.as_chunks::<END_OFFSET_BYTES>().0;
        let mut start = 0;
        for (n, tag) in tags.iter().enumerate() {
            let node = PackedName::parse(nodes.get(start..end_offset_at(ends, n))?)?;
            // Rejects duplicates, because the first would hide the other.
            if !is_here(*tag, node.owner()) || self.find(*tag, node.owner())?.0 != n {
                return None;
            }
            start = end_offset_at(ends, n);
        }
        (start == nodes.len()).then_some(count)
    }

    /// Changes the octets in place, or copies them if another table shares them.
    fn modify_in_place(&mut self, change: impl FnOnce(&mut [u8])) {
        let mut octets = match mem::take(&mut self.0).try_into_mut() {
            Ok(octets) => octets,
            Err(shared) => shared[..].into(),
        };
        change(&mut octets);
        self.0 = octets.freeze();
    }

    /// The name with this owner, and its index in the bucket.
    #[inline]
    fn find(&self, tag: u8, owner: &[u8]) -> Option<(usize, PackedName<'_>)> {
        let (tags, ends, nodes) = self.split_sections();
        let node = |n| (n, PackedName(name_bytes_at(ends, nodes, n)));
        memchr::memchr_iter(tag, tags).map(node).find(|(_, node)| node.owner() == owner)
    }

    fn tagged_names(&self) -> impl Iterator<Item = (u8, &[u8])> {
        let (tags, ends, nodes) = self.split_sections();
        tags.iter().enumerate().map(move |(n, tag)| (*tag, name_bytes_at(ends, nodes, n)))
    }

    /// End offset of a name, from the start of the names.
    #[inline]
    fn end_offset(&self, n: usize) -> usize {
        let (tags, ends, _) = self.split_sections();
        BUCKET_HEADER_BYTES + (1 + END_OFFSET_BYTES) * tags.len() + end_offset_at(ends, n)
    }
}

#[inline]
fn end_offset_at(ends: &[[u8; END_OFFSET_BYTES]], n: usize) -> usize {
    u32::from_le_bytes(ends[n]) as usize
}

#[inline]
fn name_bytes_at<'b>(ends: &[[u8; END_OFFSET_BYTES]], nodes: &'b [u8], n: usize) -> &'b [u8] {
    let start = n.checked_sub(1).map_or(0, |before| end_offset_at(ends, before));
    &nodes[start..end_offset_at(ends, n)]
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use djdns_page::entry::RecordSets;
    use proptest::prelude::*;

    use super::*;

    fn node(owner: &[u8], children: u32) -> Vec<u8> {
        PackedName::build(owner, children, &RecordSets::NONE, 0)
    }

    fn owner(n: u16) -> Vec<u8> {
        let label = format!("n{n}");
        [&[label.len() as u8], label.as_bytes()].concat()
    }

    /// Every name is in its bucket, and their number is right.
    fn invariant(table: &PackedNameTable, expect: &BTreeMap<Vec<u8>, u32>) {
        assert_eq!(table.len, expect.len());
        assert_eq!(table.iter().count(), expect.len());
        for (owner, children) in expect {
            let found = table.get(owner).map(|node| (node.owner().to_vec(), node.children()));
            assert_eq!(found, Some((owner.clone(), *children)));
        }
        let count = table.buckets.len();
        assert!(
            table.len <= NAMES_PER_BUCKET_MAX * count
                && (count == 1 || table.len >= NAMES_PER_BUCKET_MIN * count)
        );
    }

    proptest! {
        #[test]
        fn a_table_has_the_last_version_of_each_name(
            built in prop::collection::vec((0u16..400, 0u32..9), 0..400),
            deeds in prop::collection::vec((0u16..400, prop::option::weighted(0.6, 0u32..9)), 0..600),
        ) {
            let first = built.iter().map(|(n, children)| node(&owner(*n), *children));
            let mut table = PackedNameTable::from_packed_names(first);
            let mut expect: BTreeMap<Vec<u8>, u32> =
                built.iter().map(|(n, children)| (owner(*n), *children)).collect();
            let before = (table.clone(), expect.clone());
            for (n, children) in deeds {
                match children {
                    Some(children) if children % 3 == 0 => {
                        let is_known = expect.contains_key(&owner(n));
                        prop_assert_eq!(table.set_child_count(&owner(n), children), is_known);
                        expect.entry(owner(n)).and_modify(|known| *known = children);
                    }
                    Some(children) => {
                        table.insert(&node(&owner(n), children));
                        expect.insert(owner(n), children);
                    }
                    None => {
                        table.remove(&owner(n));
                        expect.remove(&owner(n));
                    }
                }
            }
            invariant(&table, &expect);
            // A clone keeps its content.
            for (owner, children) in &before.1 {
                prop_assert_eq!(before.0.get(owner).map(PackedName::children), Some(*children));
            }
        }
    }

    #[test]
    fn buckets_are_split_and_merged_with_their_names() {
        let mut table = PackedNameTable::new();
        let mut expect = BTreeMap::new();
        for n in 0..5000 {
            table.insert(&node(&owner(n), u32::from(n)));
            expect.insert(owner(n), u32::from(n));
        }
        invariant(&table, &expect);
        assert!(table.buckets.len() > 200);
        for n in 0..4990 {
            table.remove(&owner(n));
            expect.remove(&owner(n));
        }
        invariant(&table, &expect);
        assert_eq!(table.buckets.len(), 1);
        assert!(table.get(&owner(1)).is_none());
    }
}
