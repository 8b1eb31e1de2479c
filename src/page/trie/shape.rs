//! Builds a subtree from sorted leaves: first its shape, then the hashes of all its buckets, then its nodes.

use std::sync::Arc;

use super::{
    levels::{SubtreeLeaves, subtree_hashes},
    nibble,
    node::{BUCKET_LEAVES_MAX, BranchNode, LeafBucket, LeafKeyValue, SubtreeSize, TrieNode},
};

/// The subtree at `depth` of sorted, distinct leaves, at least one, that agree before it.
pub(crate) fn build_subtree(rows: &[LeafKeyValue], depth: usize) -> Arc<TrieNode> {
    let mut shape = SubtreeShape::default();
    shape.add_subtree(rows, depth);
    let hashes = subtree_hashes(&shape.buckets);

    let mut buckets = shape.buckets.iter().zip(hashes);
    let mut nodes: Vec<Arc<TrieNode>> = Vec::new();
    for mask in shape.masks {
        if mask == 0 {
            let bucket =
                buckets.next().map(|((rows, _), hash)| LeafBucket::with_known_hash(hash, rows));
            nodes.extend(bucket.map(|bucket| Arc::new(TrieNode::Bucket(bucket))));
        } else {
            let children = nodes.drain(nodes.len() - mask.count_ones() as usize..).collect();
            nodes.push(Arc::new(TrieNode::Branch(BranchNode::new(mask, children))));
        }
    }
    nodes.swap_remove(0)
}

/// The nodes of a subtree before they are hashed, so that all its buckets can be hashed together.
#[derive(Default)]
struct SubtreeShape<'r> {
    /// The mask of each branch, or 0 for a bucket. Children come before their parent.
    masks: Vec<u16>,
    buckets: Vec<SubtreeLeaves<'r>>,
}

impl<'r> SubtreeShape<'r> {
    fn add_subtree(&mut self, rows: &'r [LeafKeyValue<'r>], depth: usize) {
        let bytes = || rows.iter().map(|(_, value)| value.len()).sum();
        if rows.len() <= BUCKET_LEAVES_MAX
            && (SubtreeSize { leaves: rows.len(), bytes: bytes() }).fits_in_bucket()
        {
            self.masks.push(0);
            return self.buckets.push((rows, depth));
        }

        let mut mask = 0;
        for group in rows.chunk_by(|(a, _), (b, _)| nibble(a, depth) == nibble(b, depth)) {
            mask |= 1 << nibble(group[0].0, depth);
            self.add_subtree(group, depth + 1);
        }
        self.masks.push(mask);
    }
}
