//! Hashes several small subtrees together, level by level from the leaves up.
//!
//! The hashes of one level are independent, so vector code computes 16 of them at once.

use djdns_base::id::{
    Id,
    sha256::{BatchHasher, HashEngine},
};

use super::{
    hash::NodeHashInput,
    nibble,
    node::{LeafKeyValue, hash_sorted_leaves},
};

/// The fewest leaves that are hashed by levels (choice: with fewer, most lanes stay unused).
const BATCH_HASH_LEAVES_MIN: usize = 4;

/// The leaves of a subtree, at least one, and its depth. They are sorted and distinct, and agree before that depth.
pub(crate) type SubtreeLeaves<'r> = (&'r [LeafKeyValue<'r>], usize);

/// The hash of each subtree.
pub(crate) fn subtree_hashes(subtrees: &[SubtreeLeaves]) -> Vec<Id> {
    let engine = HashEngine::fastest();
    if engine.has_lanes()
        && subtrees.iter().map(|(rows, _)| rows.len()).sum::<usize>() >= BATCH_HASH_LEAVES_MIN
    {
        return hash_level_by_level(subtrees, &mut engine.new_batch());
    }
    subtrees.iter().map(|(rows, depth)| hash_sorted_leaves(rows, *depth)).collect()
}

/// A subtree, with the index of its first leaf among all leaves. Its hash replaces the hash of that leaf.
#[derive(Clone, Copy)]
struct SubtreeSpan<'r> {
    rows: &'r [LeafKeyValue<'r>],
    depth: usize,
    first: usize,
}

fn hash_level_by_level(subtrees: &[SubtreeLeaves], batch: &mut BatchHasher) -> Vec<Id> {
    let rows = || subtrees.iter().flat_map(|(rows, _)| *rows);
    let mut hashes = Vec::new();
    rows().for_each(|(_, value)| batch.push(&[value]));
    batch.finish_into(&mut hashes);

    for ((key, _), value_hash) in rows().zip(&hashes) {
        batch.push(&[&[0], key.as_bytes(), value_hash.as_bytes()]);
    }
    batch.finish_into(&mut hashes);

    let mut spans = Vec::with_capacity(subtrees.len());
    let mut first = 0;
    for &(rows, depth) in subtrees {
        spans.push(SubtreeSpan { rows, depth, first });
        first += rows.len();
    }
    let nodes: Vec<SubtreeSpan> =
        spans.iter().copied().filter(|span| span.rows.len() > 1).collect();
    hash_nodes(&nodes, &mut hashes, batch);
    spans.iter().map(|span| hashes[span.first]).collect()
}

/// Hashes subtrees that have several leaves, after all nodes below them.
fn hash_nodes(nodes: &[SubtreeSpan], hashes: &mut [Id], batch: &mut BatchHasher) {
    if nodes.is_empty() {
        return;
    }

    let mut below = Vec::new();
    for &SubtreeSpan { rows, depth, mut first } in nodes {
        for child in rows.chunk_by(|(a, _), (b, _)| nibble(a, depth) == nibble(b, depth)) {
            if child.len() > 1 {
                below.push(SubtreeSpan { rows: child, depth: depth + 1, first });
            }
            first += child.len();
        }
    }
    hash_nodes(&below, hashes, batch);

    for node in nodes {
        let mut message = NodeHashInput::childless();
        // The first leaf of each child has the child's hash, so it is written last.
        for (n, (key, _)) in node.rows.iter().enumerate().rev() {
            message.set_child(nibble(key, node.depth), &hashes[node.first + n]);
        }
        batch.push(&[message.as_bytes()]);
    }
    let mut level = Vec::new();
    batch.finish_into(&mut level);
    for (node, hash) in nodes.iter().zip(level) {
        hashes[node.first] = hash;
    }
}

#[cfg(test)]
mod tests {
    use proptest::{
        collection::{btree_map, vec},
        prelude::*,
    };

    use super::*;

    /// Keys that differ in few nibbles, some of them at the very end.
    fn key() -> impl Strategy<Value = Id> {
        (any::<u8>(), 0..3u8, any::<u8>()).prop_map(|(second, third, last)| {
            let mut key = [0; 32];
            key[1] = second & 0xf1;
            key[2] = third;
            key[31] = last;
            Id::from_bytes(key)
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(8))]

        #[test]
        fn levels_have_the_hashes_of_single_nodes(
            tries in vec((btree_map(key(), vec(any::<u8>(), 0..150), 1..24), 0..3usize), 0..6),
        ) {
            let rows: Vec<Vec<LeafKeyValue>> = tries
                .iter()
                .map(|(leaves, _)| leaves.iter().map(|(key, value)| (key, &value[..])).collect())
                .collect();
            let subtrees: Vec<SubtreeLeaves> =
                rows.iter().zip(&tries).map(|(rows, (_, depth))| (&rows[..], *depth)).collect();
            let expected: Vec<Id> =
                subtrees.iter().map(|(rows, depth)| hash_sorted_leaves(rows, *depth)).collect();

            for engine in HashEngine::all() {
                prop_assert_eq!(&hash_level_by_level(&subtrees, &mut engine.new_batch()), &expected, "{:?}", engine);
            }
        }
    }
}
