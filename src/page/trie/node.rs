//! Nodes: branches, and buckets that hold some dozen leaves in one piece.
//!
//! This is a burst trie (Heinz, Zobel and Williams, 2002): a bucket that is full bursts into a branch. Which nodes are
//! buckets depends on the contents alone. Hashes are the same as in a trie without buckets, and so peers see none of
//! them.

use std::sync::Arc;

use super::{leaf_hash, nibble, node_hash};
use crate::id::Id;

/// Most leaves in a bucket (choice: a change hashes all of them, and a page of a million names has 15 in each).
pub(crate) const BUCKET_LEAVES: usize = 32;
/// Bytes of values in a bucket with several leaves (choice: a change copies them).
pub(crate) const BUCKET_BYTES: usize = 8 * 1024;

/// A leaf: its key and value.
pub(crate) type Row<'t> = (&'t Id, &'t [u8]);

#[derive(Clone)]
pub(crate) enum Node {
    Bucket(Bucket),
    Branch(Branch),
}

/// All leaves of a small subtree, in the order of their keys.
#[derive(Clone)]
pub(crate) struct Bucket {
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
pub(crate) struct Branch {
    hash: Id,
    /// The leaves below it, and the bytes of their values.
    pub size: Size,
    /// Bit n is set when there is a child for nibble n.
    pub mask: u16,
    /// The children that exist, in the order of their nibbles.
    pub children: Vec<Arc<Node>>,
}

/// The size of a subtree.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Size {
    pub leaves: usize,
    pub bytes: usize,
}

impl Size {
    /// Whether a bucket can hold this much. A single leaf always has a bucket.
    pub(crate) fn fits(self) -> bool {
        self.leaves <= 1 || self.leaves <= BUCKET_LEAVES && self.bytes <= BUCKET_BYTES
    }
}

impl std::iter::Sum for Size {
    fn sum<I: Iterator<Item = Size>>(sizes: I) -> Size {
        sizes.fold(Size::default(), |all, size| Size {
            leaves: all.leaves + size.leaves,
            bytes: all.bytes + size.bytes,
        })
    }
}

impl Node {
    pub(crate) fn hash(&self) -> Id {
        match self {
            Node::Bucket(bucket) => bucket.hash,
            Node::Branch(branch) => branch.hash,
        }
    }

    pub(crate) fn size(&self) -> Size {
        match self {
            Node::Bucket(bucket) => bucket.size(0, bucket.len()),
            Node::Branch(branch) => branch.size,
        }
    }

    /// The key of the leftmost leaf: it shares its first nibbles with all other leaves below.
    pub(crate) fn first_key(&self) -> &Id {
        let mut node = self;
        loop {
            match node {
                Node::Bucket(bucket) => return &bucket.places[0].key,
                Node::Branch(branch) => node = &branch.children[0],
            }
        }
    }
}

impl Bucket {
    /// A bucket of these leaves, at least one, whose hash is known.
    pub(crate) fn hashed(hash: Id, rows: &[Row]) -> Bucket {
        let mut values = Vec::with_capacity(rows.iter().map(|(_, value)| value.len()).sum());
        let place = |(key, value): &Row| {
            values.extend_from_slice(value);
            KeyOffset { key: **key, end: values.len() as u32 }
        };
        let places = rows.iter().map(place).collect();
        Bucket { hash, places, values: values.into() }
    }

    /// A bucket of these leaves, at least one, whose hash is known. Each is a key and the end of its value in `values`; the
    /// first value begins at `start`.
    pub(crate) fn placed(hash: Id, leaves: &[(Id, usize)], start: usize, values: &[u8]) -> Bucket {
        let place = |(key, end): &(Id, usize)| KeyOffset { key: *key, end: (end - start) as u32 };
        let end = leaves.last().map_or(start, |(_, end)| *end);
        Bucket {
            hash,
            places: leaves.iter().map(place).collect(),
            values: values[start..end].into(),
        }
    }

    /// The number of leaves.
    pub(crate) fn len(&self) -> usize {
        self.places.len()
    }

    pub(crate) fn row(&self, at: usize) -> Row<'_> {
        (&self.places[at].key, &self.values[self.start(at)..self.places[at].end as usize])
    }

    pub(crate) fn rows(&self, from: usize, to: usize) -> impl DoubleEndedIterator<Item = Row<'_>> {
        (from..to).map(|at| self.row(at))
    }

    /// The size of some of its leaves.
    pub(crate) fn size(&self, from: usize, to: usize) -> Size {
        Size { leaves: to - from, bytes: self.start(to) - self.start(from) }
    }

    /// The place of a key, or the one that it would have.
    pub(crate) fn search(&self, key: &Id) -> Result<usize, usize> {
        self.places.binary_search_by(|place| place.key.cmp(key))
    }

    /// The first place whose key has at least this nibble, among neighbours that agree before it.
    pub(crate) fn first_with(&self, from: usize, to: usize, depth: usize, n: usize) -> usize {
        from + self.places[from..to].partition_point(|place| nibble(&place.key, depth) < n)
    }

    fn start(&self, at: usize) -> usize {
        at.checked_sub(1).map_or(0, |before| self.places[before].end as usize)
    }
}

impl Branch {
    pub(crate) fn new(mask: u16, children: Vec<Arc<Node>>) -> Branch {
        let hash = node_hash(mask, children.iter().map(|child| child.hash()));
        Branch::hashed(hash, mask, children)
    }

    /// A branch whose hash is known.
    pub(crate) fn hashed(hash: Id, mask: u16, children: Vec<Arc<Node>>) -> Branch {
        let size = children.iter().map(|child| child.size()).sum();
        Branch { hash, size, mask, children }
    }

    pub(crate) fn refresh(&mut self) {
        self.hash = node_hash(self.mask, self.children.iter().map(|child| child.hash()));
        self.size = self.children.iter().map(|child| child.size()).sum();
    }

    pub(crate) fn mask(&self) -> u16 {
        self.mask
    }

    pub(crate) fn children(&self) -> &[Arc<Node>] {
        &self.children
    }

    pub(crate) fn child(&self, nibble: usize) -> Option<&Arc<Node>> {
        self.has(nibble).then(|| &self.children[self.place(nibble)])
    }

    pub(crate) fn has(&self, nibble: usize) -> bool {
        self.mask & 1 << nibble != 0
    }

    /// The index of the child for `nibble`, or the one that it would have.
    pub(crate) fn place(&self, nibble: usize) -> usize {
        (self.mask & ((1 << nibble) - 1)).count_ones() as usize
    }
}

/// The hash at `depth` of sorted, distinct leaves, at least one, that agree before it.
pub(crate) fn rows_hash(rows: &[Row], depth: usize) -> Id {
    let mut hashes = [Id::ZERO; BUCKET_LEAVES];
    let hash = |(key, value): &Row| leaf_hash(key, &Id::hash(&[value]));
    match hashes.get_mut(..rows.len()) {
        Some(hashes) => {
            hashes.iter_mut().zip(rows).for_each(|(place, row)| *place = hash(row));
            joined_hash(rows, hashes, depth)
        }
        None => joined_hash(rows, &rows.iter().map(hash).collect::<Vec<_>>(), depth),
    }
}

/// [`rows_hash`] of leaves with these hashes.
fn joined_hash(rows: &[Row], hashes: &[Id], depth: usize) -> Id {
    if let [one] = hashes {
        return *one;
    }
    let mut mask = 0;
    let mut children = [Id::ZERO; 16];
    let mut from = 0;
    let mut count = 0;
    for group in rows.chunk_by(|(a, _), (b, _)| nibble(a, depth) == nibble(b, depth)) {
        mask |= 1 << nibble(group[0].0, depth);
        children[count] = joined_hash(group, &hashes[from..from + group.len()], depth + 1);
        from += group.len();
        count += 1;
    }
    node_hash(mask, children[..count].iter().copied())
}
