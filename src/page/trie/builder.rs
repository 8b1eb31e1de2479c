//! Builds a trie from leaves in any order, hashing every node once.
//!
//! Leaves wait in heaps by the first byte of their keys. Each heap fits into a processor's cache, and is freed once its
//! part of the trie is built, so that a large page is never in memory twice.

use std::sync::Arc;

use djdns_base::{id::Id, util::chunks::RecordArena};

use super::{
    Trie, build_subtree,
    edit::build_from_children,
    nibble,
    node::{LeafKeyValue, TrieNode},
};

/// Leaves from which on there are several heaps (choice: fewer are sorted at once as fast).
const PARTITION_LEAVES_MIN: usize = 4096;

/// Leaves from which on a heap is split again (choice: a megabyte of them).
const PARTITION_SPLIT_LEAVES: usize = 10_000;

/// Leaves that become a [`Trie`].
#[derive(Default)]
pub struct Builder {
    /// One heap, or one for each first byte. A record is a key and its value.
    heaps: Vec<RecordArena>,
    len: usize,
}

impl Builder {
    /// Adds a leaf, whose value is the concatenation of `parts`. Of equal keys the later leaf counts.
    pub fn push(&mut self, key: Id, parts: &[&[u8]]) {
        if self.len == PARTITION_LEAVES_MIN {
            self.split_into_partitions();
        }
        self.len += 1;
        if self.heaps.is_empty() {
            self.heaps.push(RecordArena::default());
        }
        let first = usize::from(key.as_bytes()[0]);
        let at = if self.heaps.len() == 1 { 0 } else { first };
        self.heaps[at].push(|record| {
            record.extend_from_slice(key.as_bytes());
            parts.iter().for_each(|part| record.extend_from_slice(part));
        });
    }

    /// How many leaves were added.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether no leaf was added.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    fn split_into_partitions(&mut self) {
        let mut heaps: Vec<RecordArena> =
            (0..256).map(|_| RecordArena::with_large_chunks()).collect();
        for record in self.heaps.iter().flat_map(RecordArena::iter) {
            heaps[usize::from(record[0])].push(|to| to.extend_from_slice(record));
        }
        self.heaps = heaps;
    }

    /// The trie of all leaves.
    pub fn finish(self) -> Trie {
        if self.heaps.len() <= 1 {
            return Trie {
                root: self.heaps.into_iter().next().and_then(|heap| build_from_partition(&heap, 0)),
            };
        }
        let mut heaps = self.heaps.into_iter();
        // All heaps are split into the same parts: new ones would cost page faults for every heap.
        let mut parts: [RecordArena; 16] = Default::default();
        let mut subtree = |heap: RecordArena| match heap.iter().nth(PARTITION_SPLIT_LEAVES) {
            Some(_) => build_from_large_partition(&heap, 2, &mut parts),
            None => build_from_partition(&heap, 2),
        };
        let children = (0..16).map(|_| join_children(heaps.by_ref().take(16).map(&mut subtree), 1));
        Trie { root: join_children(children, 0) }
    }
}

/// The subtree at `depth` with the child of each nibble.
fn join_children(
    parts: impl Iterator<Item = Option<Arc<TrieNode>>>,
    depth: usize,
) -> Option<Arc<TrieNode>> {
    let mut mask = 0;
    let mut children = Vec::with_capacity(16);
    for (n, part) in parts.enumerate() {
        mask |= u16::from(part.is_some()) << n;
        children.extend(part);
    }
    (mask != 0).then(|| build_from_children(mask, children, depth))
}

/// The key of a record.
fn record_key(record: &[u8]) -> Id {
    record.first_chunk().map_or(Id::ZERO, |key| Id::from_bytes(*key))
}

/// As [`build_from_partition`], for a heap that is larger than a processor's cache. It is copied into a part for each nibble.
fn build_from_large_partition(
    heap: &RecordArena,
    depth: usize,
    parts: &mut [RecordArena; 16],
) -> Option<Arc<TrieNode>> {
    parts.iter_mut().for_each(RecordArena::clear);
    for record in heap.iter() {
        parts[nibble(&record_key(record), depth)].push(|to| to.extend_from_slice(record));
    }
    join_children(parts.iter().map(|part| build_from_partition(part, depth + 1)), depth)
}

/// The subtree at `depth` of the leaves in a heap, which agree before it.
fn build_from_partition(heap: &RecordArena, depth: usize) -> Option<Arc<TrieNode>> {
    let keys: Vec<Id> = heap.iter().map(record_key).collect();
    let rows: Vec<LeafKeyValue> =
        keys.iter().zip(heap.iter().map(|record| &record[32..])).collect();
    let mut rows = sort_leaves(&rows);
    rows.dedup_by(|later, earlier| {
        let is_same = later.0 == earlier.0;
        if is_same {
            *earlier = *later;
        }
        is_same
    });
    (!rows.is_empty()).then(|| build_subtree(&rows, depth))
}

/// Leaves in the order of their keys. The later of two equal keys stays behind the earlier.
fn sort_leaves<'r>(rows: &[LeafKeyValue<'r>]) -> Vec<LeafKeyValue<'r>> {
    // Numbers sort several times as fast: the first octets of a key, then its place.
    let places = rows.len().next_power_of_two() as u64 - 1;
    let head = |key: &Id| key.as_bytes().first_chunk().map_or(0, |head| u64::from_be_bytes(*head));
    let number = |(n, (key, _)): (usize, &LeafKeyValue)| head(key) & !places | n as u64;
    let mut numbers: Vec<u64> = rows.iter().enumerate().map(number).collect();
    numbers.sort_unstable();
    let mut rows: Vec<LeafKeyValue> =
        numbers.iter().map(|number| rows[(number & places) as usize]).collect();
    // This is one pass, unless different keys begin alike.
    rows.sort_by_key(|(key, _)| *key);
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    /// P9 accepts: leaves in any order, also many in two heaps, and many of one key.
    #[test]
    fn full_heaps_are_split() {
        let key = |n: u32| {
            let mut key = *Id::hash(&[&n.to_be_bytes()]).as_bytes();
            key[0] = 7 + (n % 2) as u8;
            Id::from_bytes(key)
        };
        let mut builder = Builder::default();
        let mut expect = Trie::default();
        for n in 0..2 * PARTITION_SPLIT_LEAVES as u32 + 9 {
            builder.push(key(n), &[&n.to_be_bytes()]);
            builder.push(key(1), &[b"later", &n.to_be_bytes()]);
            expect.insert(key(n), n.to_be_bytes());
        }
        let last = 2 * PARTITION_SPLIT_LEAVES as u32 + 8;
        expect.insert(key(1), [&b"later"[..], &last.to_be_bytes()].concat());
        assert_eq!(builder.finish().root(), expect.root());
    }
}
