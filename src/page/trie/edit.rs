//! Inserts, removes and joins leaves and subtrees.

use std::sync::Arc;

use djdns_base::id::Id;

use super::{
    nibble,
    node::{BranchNode, LeafKeyValue, SubtreeSize, TrieNode},
    shape::build_subtree,
    subtree::Subtree,
};

/// The subtree at `depth` with these children, at least one.
pub(crate) fn build_from_children(
    mask: u16,
    children: Vec<Arc<TrieNode>>,
    depth: usize,
) -> Arc<TrieNode> {
    if children.iter().map(|child| child.size()).sum::<SubtreeSize>().fits_in_bucket() {
        let rows: Vec<LeafKeyValue> =
            children.iter().flat_map(|child| Subtree::Node(child).iter_leaves()).collect();
        return build_subtree(&rows, depth);
    }
    Arc::new(TrieNode::Branch(BranchNode::new(mask, children)))
}

/// Inserts a leaf below `node` at `depth`; returns whether the key is new.
pub(crate) fn insert(node: &mut Arc<TrieNode>, row: LeafKeyValue, depth: usize) -> bool {
    if let TrieNode::Bucket(bucket) = &**node {
        let place = bucket.binary_search_key(row.0);
        let (Ok(at) | Err(at)) = place;
        let after = at + usize::from(place.is_ok());
        let rows = bucket
            .leaves_in_range(0, at)
            .chain([row])
            .chain(bucket.leaves_in_range(after, bucket.len()));
        *node = build_subtree(&rows.collect::<Vec<_>>(), depth);
        return place.is_err();
    }
    let TrieNode::Branch(branch) = Arc::make_mut(node) else {
        unreachable!("buckets returned above")
    };
    let nibble = nibble(row.0, depth);
    let place = branch.child_index(nibble);
    let is_new = if branch.has_child(nibble) {
        insert(&mut branch.children[place], row, depth + 1)
    } else {
        branch.mask |= 1 << nibble;
        branch.children.insert(place, build_subtree(&[row], depth + 1));
        true
    };
    rehash_and_collapse(node, depth);
    is_new
}

/// Removes a key that exists; returns the rest of the subtree.
pub(crate) fn remove(mut node: Arc<TrieNode>, key: &Id, depth: usize) -> Option<Arc<TrieNode>> {
    if let TrieNode::Bucket(bucket) = &*node {
        let rows: Vec<LeafKeyValue> =
            bucket.leaves_in_range(0, bucket.len()).filter(|(other, _)| *other != key).collect();
        return (!rows.is_empty()).then(|| build_subtree(&rows, depth));
    }
    let TrieNode::Branch(branch) = Arc::make_mut(&mut node) else { return None };
    let nibble = nibble(key, depth);
    let place = branch.child_index(nibble);
    match remove(branch.children.remove(place), key, depth + 1) {
        Some(rest) => branch.children.insert(place, rest),
        None => branch.mask &= !(1 << nibble),
    }
    rehash_and_collapse(&mut node, depth);
    Some(node)
}

/// Computes the hash and size of a branch whose children changed, and makes it a bucket if it fits.
fn rehash_and_collapse(node: &mut Arc<TrieNode>, depth: usize) {
    let TrieNode::Branch(branch) = Arc::make_mut(node) else { return };
    branch.recompute_hash_and_size();
    if branch.size.fits_in_bucket() {
        let rows: Vec<LeafKeyValue> = Subtree::Node(node).iter_leaves().collect();
        *node = build_subtree(&rows, depth);
    }
}

/// Adds the subtree `new`, which belongs at depth `at` or below it, to `node` at `depth`. Of equal keys the new one
/// counts.
pub(crate) fn insert_subtree(
    node: Option<&Arc<TrieNode>>,
    new: &Arc<TrieNode>,
    at: usize,
    depth: usize,
) -> Arc<TrieNode> {
    let Some(node) = node else {
        return match depth == at || new.size().leaves == 1 {
            true => new.clone(),
            false => {
                let below = insert_subtree(None, new, at, depth + 1);
                build_from_children(1 << nibble(new.first_key(), depth), vec![below], depth)
            }
        };
    };
    let is_bucket = |node: &Arc<TrieNode>| matches!(**node, TrieNode::Bucket(_));
    if is_bucket(node) && is_bucket(new) {
        let mut rows: std::collections::BTreeMap<&Id, &[u8]> =
            Subtree::Node(node).iter_leaves().collect();
        rows.extend(Subtree::Node(new).iter_leaves());
        return build_subtree(&rows.into_iter().collect::<Vec<_>>(), depth);
    }
    if depth >= at && node.hash() == new.hash() {
        return new.clone();
    }
    let mut mask = 0;
    let mut children = Vec::with_capacity(16);
    // Above its own depth, the new subtree has one child: itself.
    let is_above = depth < at;
    for n in 0..16 {
        let old = Subtree::Node(node).child(n, depth).map(|child| child.to_node(depth + 1));
        let added = match is_above {
            true => (nibble(new.first_key(), depth) == n).then(|| (new.clone(), at)),
            false => Subtree::Node(new)
                .child(n, depth)
                .map(|child| (child.to_node(depth + 1), depth + 1)),
        };
        let child = match added {
            Some((added, at)) => Some(insert_subtree(old.as_ref(), &added, at, depth + 1)),
            None => old,
        };
        mask |= u16::from(child.is_some()) << n;
        children.extend(child);
    }
    children.shrink_to_fit();
    build_from_children(mask, children, depth)
}
