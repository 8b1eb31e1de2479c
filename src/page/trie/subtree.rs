//! Subtrees: a node, or neighbours in a bucket that stand for a node of the trie without buckets.

use std::sync::Arc;

use djdns_base::id::Id;

use super::{
    nibble,
    node::{LeafBucket, LeafKeyValue, SubtreeSize, TrieNode, hash_sorted_leaves},
    shape::build_subtree,
};

/// All leaves below one place of a trie, at least one. Its depth is known to the caller.
#[derive(Clone, Copy)]
pub(crate) enum Subtree<'t> {
    Node(&'t Arc<TrieNode>),
    /// The leaves of a bucket from the first place to before the second.
    Part(&'t LeafBucket, usize, usize),
}

impl<'t> Subtree<'t> {
    /// The bucket with all of its leaves, if they are in one.
    fn as_bucket_range(self) -> Option<(&'t LeafBucket, usize, usize)> {
        match self {
            Subtree::Part(bucket, from, to) => Some((bucket, from, to)),
            Subtree::Node(node) => match &**node {
                TrieNode::Bucket(bucket) => Some((bucket, 0, bucket.len())),
                TrieNode::Branch(_) => None,
            },
        }
    }

    pub(crate) fn size(self) -> SubtreeSize {
        match self {
            Subtree::Node(node) => node.size(),
            Subtree::Part(bucket, from, to) => bucket.size_of_range(from, to),
        }
    }

    pub(crate) fn hash(self, depth: usize) -> Id {
        match self {
            Subtree::Node(node) => node.hash(),
            Subtree::Part(bucket, from, to) => {
                hash_sorted_leaves(&bucket.leaves_in_range(from, to).collect::<Vec<_>>(), depth)
            }
        }
    }

    /// Its only leaf; `None` if there are several.
    pub(crate) fn single_leaf(self) -> Option<LeafKeyValue<'t>> {
        let (bucket, from, to) = self.as_bucket_range()?;
        (to - from == 1).then(|| bucket.leaf_at(from))
    }

    /// The part with this nibble at `depth`. A single leaf is below itself.
    pub(crate) fn child(self, n: usize, depth: usize) -> Option<Subtree<'t>> {
        let Some((bucket, from, to)) = self.as_bucket_range() else {
            let Subtree::Node(node) = self else { return None };
            let TrieNode::Branch(branch) = &**node else { return None };
            return branch.child(n).map(Subtree::Node);
        };
        let first = bucket.nibble_lower_bound(from, to, depth, n);
        let end = bucket.nibble_lower_bound(first, to, depth, n + 1);
        (first < end).then_some(Subtree::Part(bucket, first, end))
    }

    /// The parts that exist, with their nibbles at `depth`.
    pub(crate) fn children(self, depth: usize) -> ChildIter<'t> {
        ChildIter { tree: self, depth, next: 0 }
    }

    /// Bit n is set when there is a part for nibble n at `depth`.
    pub(crate) fn child_mask(self, depth: usize) -> u16 {
        if let Subtree::Node(node) = self
            && let TrieNode::Branch(branch) = &**node
        {
            return branch.mask();
        }
        self.children(depth).fold(0, |mask, (n, _)| mask | 1 << n)
    }

    /// Its own node.
    pub(crate) fn to_node(self, depth: usize) -> Arc<TrieNode> {
        match self {
            Subtree::Node(node) => node.clone(),
            Subtree::Part(bucket, from, to) => {
                build_subtree(&bucket.leaves_in_range(from, to).collect::<Vec<_>>(), depth)
            }
        }
    }

    /// The hash of a branch at `depth` without its child for `nibble`: the set bits and hashes of the others.
    pub(crate) fn sibling_hashes(self, nibble: usize, depth: usize) -> (u16, Vec<Id>) {
        let others = self.children(depth).filter(|(n, _)| *n != nibble);
        others.fold((0, Vec::new()), |(mask, mut hashes), (n, child)| {
            hashes.push(child.hash(depth + 1));
            (mask | 1 << n, hashes)
        })
    }

    /// All leaves, in the order of their keys.
    pub(crate) fn iter_leaves(self) -> LeafIter<'t> {
        LeafIter::new(vec![self])
    }
}

/// The parts of a subtree by the next nibble.
pub(crate) struct ChildIter<'t> {
    tree: Subtree<'t>,
    depth: usize,
    /// The next nibble of a branch, or the next place in a bucket.
    next: usize,
}

impl<'t> Iterator for ChildIter<'t> {
    type Item = (usize, Subtree<'t>);

    fn next(&mut self) -> Option<(usize, Subtree<'t>)> {
        if let Some((bucket, from, to)) = self.tree.as_bucket_range() {
            let first = from.max(self.next);
            let key = (first < to).then(|| bucket.leaf_at(first).0)?;
            let n = nibble(key, self.depth);
            let is_same = |at: &usize| nibble(bucket.leaf_at(*at).0, self.depth) == n;
            self.next = (first + 1..to).take_while(is_same).last().unwrap_or(first) + 1;
            return Some((n, Subtree::Part(bucket, first, self.next)));
        }
        let Subtree::Node(node) = self.tree else { return None };
        let TrieNode::Branch(branch) = &**node else { return None };
        let n = (self.next..16).find(|n| branch.has_child(*n))?;
        self.next = n + 1;
        Some((n, Subtree::Node(branch.child(n)?)))
    }
}

/// The leaves of some subtrees.
pub(crate) struct LeafIter<'t> {
    /// Subtrees that follow, the next one last.
    later: Vec<Subtree<'t>>,
    bucket: Option<(&'t LeafBucket, usize, usize)>,
}

impl<'t> LeafIter<'t> {
    /// The leaves of these subtrees, starting with the last.
    pub(crate) fn new(later: Vec<Subtree<'t>>) -> LeafIter<'t> {
        LeafIter { later, bucket: None }
    }
}

impl<'t> Iterator for LeafIter<'t> {
    type Item = LeafKeyValue<'t>;

    fn next(&mut self) -> Option<LeafKeyValue<'t>> {
        loop {
            if let Some((bucket, at, to)) = &mut self.bucket
                && at < to
            {
                *at += 1;
                return Some(bucket.leaf_at(*at - 1));
            }
            let next = self.later.pop()?;
            self.bucket = next.as_bucket_range();
            if let Subtree::Node(node) = next
                && let TrieNode::Branch(branch) = &**node
            {
                self.later.extend(branch.children().iter().rev().map(Subtree::Node));
            }
        }
    }
}
