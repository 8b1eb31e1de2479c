//! The state trie (P9): a persistent Merkle trie of radix 16 with one root for one content.
//!
//! Keys are hashes, so the shape depends on the contents alone and not on the order of insertion.
//! It is cheap to clone; a change copies one path. Nodes exchange it in pieces (N5).
//!
//! ```text
//! leaf = H(0x00, key, H(value))    node = H(0x01, 16 children)    empty = H(0x02)
//! ```
//! A subtree with only one leaf is that leaf, at any depth.

use std::sync::Arc;

use djdns_base::id::Id;

mod builder;
mod edit;
mod excerpt;
mod fetch;
mod hash;
mod levels;
mod node;
mod part;
pub mod partial;
mod piece;
mod proof;
mod shape;
mod subtree;

pub use builder::Builder;
use edit::{insert, insert_subtree, remove};
pub use excerpt::Excerpt;
pub(super) use excerpt::{ExcerptNode, branch_digest, nibbles_in_mask};
pub use fetch::{Fetch, FetchedLeaves, WHOLE, Want};
use hash::{empty_hash, leaf_hash, node_hash};
use node::{LeafKeyValue, TrieNode};
pub(crate) use part::{Part, VisitedNode};
pub use piece::Path;
pub(crate) use piece::{Nodes, Piece};
pub(crate) use proof::Proof;
pub use proof::ProofRefusal;
use shape::build_subtree;
use subtree::{LeafIter, Subtree};

/// Nibbles of a key, and so the greatest depth of a leaf.
pub(super) const DEPTH_MAX: usize = 64;

/// A map from 32 byte keys to bytes with a Merkle root.
#[derive(Clone, Default)]
pub struct Trie {
    root: Option<Arc<TrieNode>>,
}

/// A value that stays readable when its trie changes.
pub struct SharedValue(Arc<TrieNode>, usize);

impl SharedValue {
    /// The value.
    pub fn value(&self) -> &[u8] {
        match &*self.0 {
            TrieNode::Bucket(bucket) => bucket.leaf_at(self.1).1,
            // Only leaves are shared.
            TrieNode::Branch(_) => &[],
        }
    }
}

/// One difference between two tries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Difference<'a> {
    pub key: Id,
    pub left: Option<&'a [u8]>,
    pub right: Option<&'a [u8]>,
}

impl Trie {
    /// The trie of these pairs. Of equal keys the later pair counts. Hashes every node once.
    pub fn from_pairs(pairs: impl IntoIterator<Item = (Id, Box<[u8]>)>) -> Trie {
        let mut builder = Builder::default();
        pairs.into_iter().for_each(|(key, value)| builder.push(key, &[&value]));
        builder.finish()
    }

    /// Adds a subtree that belongs at `depth` or below. Of equal keys the new one counts.
    fn insert_subtree(&mut self, depth: usize, node: &Arc<TrieNode>) {
        self.root = Some(insert_subtree(self.root.as_ref(), node, depth, 0));
    }

    /// How many keys there are.
    pub fn len(&self) -> usize {
        self.root.as_ref().map_or(0, |root| root.size().leaves)
    }

    /// The bytes of all values.
    pub fn bytes(&self) -> usize {
        self.root.as_ref().map_or(0, |root| root.size().bytes)
    }

    /// Whether there is no key.
    pub fn is_empty(&self) -> bool {
        self.root.is_none()
    }

    /// The root hash: equal for equal contents, and only for them.
    pub fn root(&self) -> Id {
        self.root.as_ref().map_or_else(empty_hash, |node| node.hash())
    }

    /// The value of `key`.
    pub fn get(&self, key: &Id) -> Option<&[u8]> {
        let mut node = self.root.as_ref()?;
        for depth in 0.. {
            match &**node {
                TrieNode::Bucket(bucket) => {
                    return bucket.binary_search_key(key).ok().map(|place| bucket.leaf_at(place).1);
                }
                TrieNode::Branch(branch) => node = branch.child(nibble(key, depth))?,
            }
        }
        None
    }

    /// Sets the value of `key`.
    pub fn insert(&mut self, key: Id, value: impl Into<Box<[u8]>>) {
        let value = value.into();
        match &mut self.root {
            None => self.root = Some(build_subtree(&[(&key, &value)], 0)),
            Some(root) => drop(insert(root, (&key, &value), 0)),
        }
    }

    /// Removes `key`; returns whether it was there.
    pub fn remove(&mut self, key: &Id) -> bool {
        if self.get(key).is_none() {
            return false;
        }
        self.root = self.root.take().and_then(|root| remove(root, key, 0));
        true
    }

    /// All pairs, in the order of their keys.
    pub fn iter(&self) -> impl Iterator<Item = (&Id, &[u8])> {
        LeafIter::new(self.root.iter().map(Subtree::Node).collect())
    }

    /// All values, in the order of their keys.
    pub fn shared(&self) -> impl Iterator<Item = SharedValue> {
        let mut later: Vec<&Arc<TrieNode>> = self.root.iter().collect();
        let buckets = std::iter::from_fn(move || {
            loop {
                let node = later.pop()?;
                match &**node {
                    TrieNode::Bucket(bucket) => return Some((node, bucket.len())),
                    TrieNode::Branch(branch) => later.extend(branch.children().iter().rev()),
                }
            }
        });
        buckets.flat_map(|(node, len)| (0..len).map(|at| SharedValue(node.clone(), at)))
    }

    /// All pairs after this key, in the order of their keys; all pairs for `None`.
    pub fn after(&self, key: Option<&Id>) -> impl Iterator<Item = (&Id, &[u8])> {
        LeafIter::new(
            self.root.as_ref().map_or_else(Vec::new, |root| subtrees_after_key(root, key)),
        )
    }

    /// Reports every key on which two tries differ, descending only where hashes differ.
    pub fn diff<'a>(&'a self, right: &'a Trie, report: &mut dyn FnMut(Difference<'a>)) {
        let root = |trie: &'a Trie| trie.root.as_ref().map(Subtree::Node);
        diff_subtrees(root(self), root(right), 0, report);
    }

    /// A proof that `key` has its value, or has none, under [`Trie::root`].
    pub fn prove(&self, key: &Id) -> Proof {
        let mut steps = Vec::new();
        let mut next = self.root.as_ref().map(Subtree::Node);
        while let Some(tree) = next
            && tree.single_leaf().is_none()
        {
            let depth = steps.len();
            let nibble = nibble(key, steps.len());
            let (others, siblings) = tree.sibling_hashes(nibble, depth);
            steps.push(proof::ProofStep { others, siblings });
            next = tree.child(nibble, depth);
        }
        let end =
            next.and_then(Subtree::single_leaf).map(|(key, value)| (*key, Id::hash(&[value])));
        Proof::new(steps, end)
    }
}

/// The subtrees that contain all keys after this one, in reverse order.
fn subtrees_after_key<'n>(root: &'n Arc<TrieNode>, key: Option<&Id>) -> Vec<Subtree<'n>> {
    let Some(key) = key else { return vec![Subtree::Node(root)] };
    let mut later = Vec::new();
    let mut next = Some(root);
    for depth in 0.. {
        match next.map(|node| &**node) {
            Some(TrieNode::Branch(branch)) => {
                let nibble = nibble(key, depth);
                let before = branch.child_index(nibble) + usize::from(branch.has_child(nibble));
                later.extend(branch.children()[before..].iter().rev().map(Subtree::Node));
                next = branch.child(nibble);
            }
            Some(TrieNode::Bucket(bucket)) => {
                let from =
                    bucket.binary_search_key(key).map_or_else(|place| place, |place| place + 1);
                later.push(Subtree::Part(bucket, from, bucket.len()));
                break;
            }
            None => break,
        }
    }
    later
}

#[inline]
fn nibble(key: &Id, depth: usize) -> usize {
    let byte = key.as_bytes()[depth / 2];
    usize::from(if depth.is_multiple_of(2) { byte >> 4 } else { byte & 15 })
}

fn diff_subtrees<'a>(
    left: Option<Subtree<'a>>,
    right: Option<Subtree<'a>>,
    depth: usize,
    report: &mut dyn FnMut(Difference<'a>),
) {
    if let (Some(Subtree::Node(left)), Some(Subtree::Node(right))) = (left, right)
        && left.hash() == right.hash()
    {
        return;
    }
    let is_small = |tree: Option<Subtree>| tree.is_none_or(|tree| tree.size().fits_in_bucket());
    if is_small(left) && is_small(right) || left.is_none() || right.is_none() {
        return diff_leaves(left, right, report);
    }
    for n in 0..16 {
        let below = |tree: Option<Subtree<'a>>| tree?.child(n, depth);
        diff_subtrees(below(left), below(right), depth + 1, report);
    }
}

/// Compares two subtrees leaf by leaf.
fn diff_leaves<'a>(
    left: Option<Subtree<'a>>,
    right: Option<Subtree<'a>>,
    report: &mut dyn FnMut(Difference<'a>),
) {
    let rows = |tree: Option<Subtree<'a>>| LeafIter::new(tree.into_iter().collect()).peekable();
    let mut left = rows(left);
    let mut right = rows(right);
    loop {
        let key: &Id = match (left.peek(), right.peek()) {
            (Some((a, _)), Some((b, _))) => (*a).min(*b),
            (Some((key, _)), None) | (None, Some((key, _))) => key,
            (None, None) => return,
        };
        let value = |row: Option<LeafKeyValue<'a>>| row.map(|(_, value)| value);
        let found = (left.next_if(|row| row.0 == key), right.next_if(|row| row.0 == key));
        let left = value(found.0);
        let right = value(found.1);
        if left != right {
            report(Difference { key: *key, left, right });
        }
    }
}

#[cfg(test)]
mod tests;
