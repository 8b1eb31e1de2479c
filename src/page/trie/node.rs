//! Nodes: branches, and buckets that hold some dozen leaves in one piece.
//!
//! This is a burst trie (Heinz, Zobel and Williams, 2002): a bucket that is full bursts into a branch. Which nodes are
//! buckets depends on the contents alone. Hashes are the same as in a trie without buckets, and so peers see none of
//! them.

use std::sync::Arc;

use djdns_base::id::Id;

use super::{leaf_hash, nibble, node_hash};

/// Most leaves in a bucket (choice: a change hashes all of them, and a page of a million names has 15 in each).
pub(crate) const BUCKET_LEAVES_MAX: usize = 32;
/// Bytes of values in a bucket with several leaves (choice: a change copies them).
pub(crate) const BUCKET_VALUE_BYTES_MAX: usize = 8 * 1024;

/// A leaf: its key and value.
pub(crate) type LeafKeyValue<'t> = (&'t Id, &'t [u8]);

#[derive(Clone)]
pub(crate) enum TrieNode {
    Bucket(LeafBucket),
    Branch(BranchNode),
}

/// All leaves of a small subtree, in the order of their keys.
#[derive(Clone)]
pub(crate) struct LeafBucket {
    hash: Id,
    places: Box<[KeyOffset]>,
    values: Box<[u8]>,
}

/// A key, and the end of its value.
#[derive(Clone, Copy)]
pub(crate) struct KeyOffset {
    pub key: Id,
    pub end: u32,
}

/// A subtree that is too large for a bucket.
#[derive(Clone)]
pub(crate) struct BranchNode {
    hash: Id,
    /// The leaves below it, and the bytes of their values.
    pub size: SubtreeSize,
    /// Bit n is set when there is a child for nibble n.
    pub mask: u16,
    /// The children that exist, in the order of their nibbles.
    pub children: Vec<Arc<TrieNode>>,
}

/// The size of a subtree.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct SubtreeSize {
    pub leaves: usize,
    pub bytes: usize,
}

impl SubtreeSize {
    /// Whether a bucket can hold this much. A single leaf always has a bucket.
    pub(crate) fn fits_in_bucket(self) -> bool {
        self.leaves <= 1 || self.leaves <= BUCKET_LEAVES_MAX && self.bytes <= BUCKET_VALUE_BYTES_MAX
    }
}

impl std::iter::Sum for SubtreeSize {
    fn sum<I: Iterator<Item = SubtreeSize>>(sizes: I) -> SubtreeSize {
        sizes.fold(SubtreeSize::default(), |all, size| SubtreeSize {
            leaves: all.leaves + size.leaves,
            bytes: all.bytes + size.bytes,
        })
    }
}

impl TrieNode {
    pub(crate) fn hash(&self) -> Id {
        match self {
            TrieNode::Bucket(bucket) => bucket.hash,
            TrieNode::Branch(branch) => branch.hash,
        }
    }

    pub(crate) fn size(&self) -> SubtreeSize {
        match self {
            TrieNode::Bucket(bucket) => bucket.size_of_range(0, bucket.len()),
            TrieNode::Branch(branch) => branch.size,
        }
    }

    /// The key of the leftmost leaf: it shares its first nibbles with all other leaves below.
    pub(crate) fn first_key(&self) -> &Id {
        let mut node = self;
        loop {
            match node {
                TrieNode::Bucket(bucket) => return &bucket.places[0].key,
                TrieNode::Branch(branch) => node = &branch.children[0],
            }
        }
    }
}

impl LeafBucket {
    /// A bucket of these leaves, at least one, whose hash is known.
    pub(crate) fn with_known_hash(hash: Id, rows: &[LeafKeyValue]) -> LeafBucket {
        let mut values = Vec::with_capacity(rows.iter().map(|(_, value)| value.len()).sum());
        let place = |(key, value): &LeafKeyValue| {
            values.extend_from_slice(value);
            KeyOffset { key: **key, end: values.len() as u32 }
        };
        let places = rows.iter().map(place).collect();
        LeafBucket { hash, places, values: values.into() }
    }

    /// A bucket of these leaves, at least one, whose hash is known. Each is a key and the end of its value in `values`; the
    /// first value begins at `start`.
    pub(crate) fn from_keys_and_values(
        hash: Id,
        leaves: &[(Id, usize)],
        start: usize,
        values: &[u8],
    ) -> LeafBucket {
        let place = |(key, end): &(Id, usize)| KeyOffset { key: *key, end: (end - start) as u32 };
        let end = leaves.last().map_or(start, |(_, end)| *end);
        LeafBucket {
            hash,
            places: leaves.iter().map(place).collect(),
            values: values[start..end].into(),
        }
    }

    /// The number of leaves.
    pub(crate) fn len(&self) -> usize {
        self.places.len()
    }

    pub(crate) fn leaf_at(&self, at: usize) -> LeafKeyValue<'_> {
        (
            &self.places[at].key,
            &self.values[self.value_start_offset(at)..self.places[at].end as usize],
        )
    }

    pub(crate) fn leaves_in_range(
        &self,
        from: usize,
        to: usize,
    ) -> impl DoubleEndedIterator<Item = LeafKeyValue<'_>> {
        (from..to).map(|at| self.leaf_at(at))
    }

    /// The size of some of its leaves.
    pub(crate) fn size_of_range(&self, from: usize, to: usize) -> SubtreeSize {
        SubtreeSize {
            leaves: to - from,
            bytes: self.value_start_offset(to) - self.value_start_offset(from),
        }
    }

    /// The place of a key, or the one that it would have.
    pub(crate) fn binary_search_key(&self, key: &Id) -> Result<usize, usize> {
        self.places.binary_search_by(|place| place.key.cmp(key))
    }

    /// The first place whose key has at least this nibble, among neighbours that agree before it.
    pub(crate) fn nibble_lower_bound(
        &self,
        from: usize,
        to: usize,
        depth: usize,
        n: usize,
    ) -> usize {
        from + self.places[from..to].partition_point(|place| nibble(&place.key, depth) < n)
    }

    fn value_start_offset(&self, at: usize) -> usize {
        at.checked_sub(1).map_or(0, |before| self.places[before].end as usize)
    }
}

impl BranchNode {
    pub(crate) fn new(mask: u16, children: Vec<Arc<TrieNode>>) -> BranchNode {
        let hash = node_hash(mask, children.iter().map(|child| child.hash()));
        BranchNode::with_known_hash(hash, mask, children)
    }

    /// A branch whose hash is known.
    pub(crate) fn with_known_hash(hash: Id, mask: u16, children: Vec<Arc<TrieNode>>) -> BranchNode {
        let size = children.iter().map(|child| child.size()).sum();
        BranchNode { hash, size, mask, children }
    }

    pub(crate) fn recompute_hash_and_size(&mut self) {
        self.hash = node_hash(self.mask, self.children.iter().map(|child| child.hash()));
        self.size = self.children.iter().map(|child| child.size()).sum();
    }

    pub(crate) fn mask(&self) -> u16 {
        self.mask
    }

    pub(crate) fn children(&self) -> &[Arc<TrieNode>] {
        &self.children
    }

    pub(crate) fn child(&self, nibble: usize) -> Option<&Arc<TrieNode>> {
        self.has_child(nibble).then(|| &self.children[self.child_index(nibble)])
    }

    pub(crate) fn has_child(&self, nibble: usize) -> bool {
        self.mask & 1 << nibble != 0
    }

    /// The index of the child for `nibble`, or the one that it would have.
    pub(crate) fn child_index(&self, nibble: usize) -> usize {
        (self.mask & ((1 << nibble) - 1)).count_ones() as usize
    }
}

/// The hash at `depth` of sorted, distinct leaves, at least one, that agree before it.
pub(crate) fn hash_sorted_leaves(rows: &[LeafKeyValue], depth: usize) -> Id {
    let mut hashes = [Id::ZERO; BUCKET_LEAVES_MAX];
    let hash = |(key, value): &LeafKeyValue| leaf_hash(key, &Id::hash(&[value]));
    match hashes.get_mut(..rows.len()) {
        Some(hashes) => {
            hashes.iter_mut().zip(rows).for_each(|(place, row)| *place = hash(row));
            combine_leaf_hashes(rows, hashes, depth)
        }
        None => combine_leaf_hashes(rows, &rows.iter().map(hash).collect::<Vec<_>>(), depth),
    }
}

/// [`hash_sorted_leaves`] of leaves with these hashes.
fn combine_leaf_hashes(rows: &[LeafKeyValue], hashes: &[Id], depth: usize) -> Id {
    if let [one] = hashes {
        return *one;
    }
    let mut mask = 0;
    let mut children = [Id::ZERO; 16];
    let mut from = 0;
    let mut count = 0;
    for group in rows.chunk_by(|(a, _), (b, _)| nibble(a, depth) == nibble(b, depth)) {
        mask |= 1 << nibble(group[0].0, depth);
        children[count] = combine_leaf_hashes(group, &hashes[from..from + group.len()], depth + 1);
        from += group.len();
        count += 1;
    }
    node_hash(mask, children[..count].iter().copied())
}
