//! Inserts, removes and joins leaves and subtrees.

use std::sync::Arc;

use super::{
    DEPTH_MAX, nibble,
    node::{Branch, Node, Row, Size},
    shape::build,
    subtree::Subtree,
};
use crate::id::Id;

/// The subtree at `depth` with these children, at least one.
pub(crate) fn join(mask: u16, children: Vec<Arc<Node>>, depth: usize) -> Arc<Node> {
    if children.iter().map(|child| child.size()).sum::<Size>().fits() {
        let rows: Vec<Row> =
            children.iter().flat_map(|child| Subtree::Node(child).rows()).collect();
        return build(&rows, depth);
    }
    Arc::new(Node::Branch(Branch::new(mask, children)))
}

/// Inserts a leaf below `node` at `depth`; returns whether the key is new.
pub(crate) fn insert(node: &mut Arc<Node>, row: Row, depth: usize) -> bool {
    debug_assert!(depth <= DEPTH_MAX);
    if let Node::Bucket(bucket) = &**node {
        let place = bucket.search(row.0);
        let (Ok(at) | Err(at)) = place;
        let after = at + usize::from(place.is_ok());
        let rows = bucket.rows(0, at).chain([row]).chain(bucket.rows(after, bucket.len()));
        *node = build(&rows.collect::<Vec<_>>(), depth);
        return place.is_err();
    }
    let Node::Branch(branch) = Arc::make_mut(node) else { unreachable!("buckets returned above") };
    let nibble = nibble(row.0, depth);
    let place = branch.place(nibble);
    let is_new = if branch.has(nibble) {
        insert(&mut branch.children[place], row, depth + 1)
    } else {
        branch.mask |= 1 << nibble;
        branch.children.insert(place, build(&[row], depth + 1));
        true
    };
    settle(node, depth);
    is_new
}

/// Removes a key that exists; returns the rest of the subtree.
pub(crate) fn remove(mut node: Arc<Node>, key: &Id, depth: usize) -> Option<Arc<Node>> {
    if let Node::Bucket(bucket) = &*node {
        let rows: Vec<Row> =
            bucket.rows(0, bucket.len()).filter(|(other, _)| *other != key).collect();
        return (!rows.is_empty()).then(|| build(&rows, depth));
    }
    let Node::Branch(branch) = Arc::make_mut(&mut node) else { return None };
    let nibble = nibble(key, depth);
    let place = branch.place(nibble);
    match remove(branch.children.remove(place), key, depth + 1) {
        Some(rest) => branch.children.insert(place, rest),
        None => branch.mask &= !(1 << nibble),
    }
    settle(&mut node, depth);
    Some(node)
}

/// Computes the hash and size of a branch whose children changed, and makes it a bucket if it fits.
fn settle(node: &mut Arc<Node>, depth: usize) {
    let Node::Branch(branch) = Arc::make_mut(node) else { return };
    branch.refresh();
    if branch.size.fits() {
        let rows: Vec<Row> = Subtree::Node(node).rows().collect();
        *node = build(&rows, depth);
    }
}

/// Adds the subtree `new`, which belongs at depth `at` or below it, to `node` at `depth`. Of equal keys the new one
/// counts.
pub(crate) fn graft(node: Option<&Arc<Node>>, new: &Arc<Node>, at: usize, depth: usize) -> Arc<Node> {
    let Some(node) = node else {
        return match depth == at || new.size().leaves == 1 {
            true => new.clone(),
            false => {
                let below = graft(None, new, at, depth + 1);
                join(1 << nibble(new.first_key(), depth), vec![below], depth)
            }
        };
    };
    let is_bucket = |node: &Arc<Node>| matches!(**node, Node::Bucket(_));
    if is_bucket(node) && is_bucket(new) {
        let mut rows: std::collections::BTreeMap<&Id, &[u8]> = Subtree::Node(node).rows().collect();
        rows.extend(Subtree::Node(new).rows());
        return build(&rows.into_iter().collect::<Vec<_>>(), depth);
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
            Some((added, at)) => Some(graft(old.as_ref(), &added, at, depth + 1)),
            None => old,
        };
        mask |= u16::from(child.is_some()) << n;
        children.extend(child);
    }
    children.shrink_to_fit();
    join(mask, children, depth)
}
