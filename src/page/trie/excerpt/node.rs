//! The nodes of an excerpt. They are immutable, so excerpts of similar tries share most of them.

use std::sync::{Arc, OnceLock};

use djdns_base::id::Id;

use crate::trie::{Path, VisitedNode, leaf_hash, nibble, node_hash};

/// About the bytes of a node in the encoding of P1, without the value of a leaf.
const HIDDEN_NODE_BYTES: usize = 36;
const LEAF_BYTES: usize = 40;
const BRANCH_BYTES: usize = 5;

#[derive(Clone, Debug)]
pub enum ExcerptNode {
    /// The hash of a subtree that is left out.
    Hidden(Id),
    Leaf(Arc<ExcerptLeaf>),
    Branch(Arc<ExcerptBranch>),
}

#[derive(Debug)]
pub struct ExcerptLeaf {
    pub key: Id,
    pub value: Box<[u8]>,
    hash: Id,
}

#[derive(Debug)]
pub struct ExcerptBranch {
    /// Bit n is set if there is a child for nibble n.
    pub mask: u16,
    children: Box<[ExcerptNode]>,
    hash: Id,
    leaves: usize,
    bytes: usize,
    value_bytes: usize,
    digest: OnceLock<Id>,
}

/// The nibbles of a mask, lowest first.
pub(crate) fn nibbles_in_mask(mask: u16) -> impl Iterator<Item = usize> {
    (0..16).filter(move |n| mask & 1 << n != 0)
}

/// The [digest](ExcerptNode::digest) of a branch whose children have these digests.
pub(crate) fn branch_digest(mask: u16, children: impl Iterator<Item = Id>) -> Id {
    let children: Vec<u8> = children.flat_map(|digest| *digest.as_bytes()).collect();
    Id::hash(&[&[3], &mask.to_be_bytes(), &children])
}

impl ExcerptNode {
    pub(crate) fn new_leaf(key: Id, value: Box<[u8]>) -> ExcerptNode {
        let hash = leaf_hash(&key, &Id::hash(&[&value]));
        ExcerptNode::Leaf(Arc::new(ExcerptLeaf { key, value, hash }))
    }

    /// `children` has one node for each bit of `mask`.
    pub(crate) fn new_branch(mask: u16, children: Vec<ExcerptNode>) -> ExcerptNode {
        ExcerptNode::Branch(Arc::new(ExcerptBranch {
            mask,
            hash: node_hash(mask, children.iter().map(ExcerptNode::trie_hash)),
            leaves: children.iter().map(ExcerptNode::leaf_count).sum(),
            bytes: BRANCH_BYTES
                + children.iter().map(ExcerptNode::approximate_encoded_size).sum::<usize>(),
            value_bytes: children.iter().map(ExcerptNode::value_bytes).sum(),
            digest: OnceLock::new(),
            children: children.into(),
        }))
    }

    /// The hash of the subtree in the trie (P9).
    pub(crate) fn trie_hash(&self) -> Id {
        match self {
            ExcerptNode::Hidden(hash) => *hash,
            ExcerptNode::Leaf(leaf) => leaf.hash,
            ExcerptNode::Branch(branch) => branch.hash,
        }
    }

    /// A hash that also depends on which leaves are shown (N20).
    pub fn digest(&self) -> Id {
        match self {
            ExcerptNode::Hidden(hash) => Id::hash(&[&[4], hash.as_bytes()]),
            ExcerptNode::Leaf(leaf) => leaf.hash,
            ExcerptNode::Branch(branch) => *branch.digest.get_or_init(|| {
                branch_digest(branch.mask, branch.children.iter().map(ExcerptNode::digest))
            }),
        }
    }

    /// The number of leaves that are shown.
    pub fn leaf_count(&self) -> usize {
        match self {
            ExcerptNode::Hidden(_) => 0,
            ExcerptNode::Leaf(_) => 1,
            ExcerptNode::Branch(branch) => branch.leaves,
        }
    }

    /// About the bytes of the subtree in the encoding of P1.
    pub fn approximate_encoded_size(&self) -> usize {
        match self {
            ExcerptNode::Hidden(_) => HIDDEN_NODE_BYTES,
            ExcerptNode::Leaf(leaf) => LEAF_BYTES + leaf.value.len(),
            ExcerptNode::Branch(branch) => branch.bytes,
        }
    }

    /// The bytes of the shown values.
    pub fn value_bytes(&self) -> usize {
        match self {
            ExcerptNode::Hidden(_) => 0,
            ExcerptNode::Leaf(leaf) => leaf.value.len(),
            ExcerptNode::Branch(branch) => branch.value_bytes,
        }
    }

    /// The memory that this node alone allocates.
    pub(crate) fn own_memory(&self) -> usize {
        match self {
            ExcerptNode::Hidden(_) => 0,
            ExcerptNode::Leaf(leaf) => size_of::<ExcerptLeaf>() + leaf.value.len(),
            ExcerptNode::Branch(branch) => {
                size_of::<ExcerptBranch>() + size_of_val(&*branch.children)
            }
        }
    }

    /// The children with their nibbles. Only a branch has any.
    pub fn children(&self) -> impl Iterator<Item = (usize, &ExcerptNode)> {
        let (mask, children) = match self {
            ExcerptNode::Branch(branch) => (branch.mask, &*branch.children),
            _ => (0, &[][..]),
        };
        nibbles_in_mask(mask).zip(children)
    }

    /// The node at nibble `n` below this node, which is at `depth`. A leaf counts as its own child, because a new
    /// neighbour moves it down.
    pub(crate) fn child_at(&self, n: usize, depth: usize) -> Option<&ExcerptNode> {
        match self {
            ExcerptNode::Hidden(_) => None,
            ExcerptNode::Leaf(leaf) => (nibble(&leaf.key, depth) == n).then_some(self),
            ExcerptNode::Branch(branch) if branch.mask & 1 << n == 0 => None,
            ExcerptNode::Branch(branch) => {
                branch.children.get((branch.mask & ((1 << n) - 1)).count_ones() as usize)
            }
        }
    }

    /// The node at a path from this root.
    pub(crate) fn node_at_path(&self, path: &Path) -> Option<&ExcerptNode> {
        path.nibbles().enumerate().try_fold(self, |node, (depth, n)| node.child_at(n, depth))
    }

    /// Visits the nodes of the subtree in preorder.
    pub fn visit<'n>(&'n self, visitor: &mut dyn FnMut(VisitedNode<'n>)) {
        self.visit_nodes_not_in_base(None, 0, &mut |node| {
            visitor(match node {
                ExcerptNode::Hidden(hash) => VisitedNode::Hidden(*hash),
                ExcerptNode::Leaf(leaf) => VisitedNode::Leaf(&leaf.key, &leaf.value),
                ExcerptNode::Branch(branch) => VisitedNode::Branch(branch.mask),
            });
        });
    }

    /// Visits the nodes that `base` does not have in the same place, in preorder.
    pub(crate) fn visit_nodes_not_in_base<'n>(
        &'n self,
        base: Option<&ExcerptNode>,
        depth: usize,
        visitor: &mut dyn FnMut(&'n ExcerptNode),
    ) {
        if base == Some(self) {
            return;
        }

        visitor(self);
        for (n, child) in self.children() {
            child.visit_nodes_not_in_base(
                base.and_then(|base| base.child_at(n, depth)),
                depth + 1,
                visitor,
            );
        }
    }

    /// The same subtree, made of the nodes of `base` wherever they are equal.
    pub(crate) fn share_nodes_with(&self, base: Option<&ExcerptNode>, depth: usize) -> ExcerptNode {
        match (self, base) {
            (_, Some(base)) if base == self => base.clone(),
            (ExcerptNode::Branch(branch), Some(base)) => {
                let share = |(n, child): (usize, &ExcerptNode)| {
                    child.share_nodes_with(base.child_at(n, depth), depth + 1)
                };
                ExcerptNode::new_branch(branch.mask, self.children().map(share).collect())
            }
            _ => self.clone(),
        }
    }

    /// Replaces each leaf by the result of `replace`. A branch without any shown leaf becomes hidden.
    pub(crate) fn map_leaves(
        &self,
        replace: &dyn Fn(&ExcerptLeaf) -> Option<ExcerptNode>,
    ) -> ExcerptNode {
        let branch = match self {
            ExcerptNode::Hidden(_) => return self.clone(),
            ExcerptNode::Leaf(leaf) => return replace(leaf).unwrap_or_else(|| self.clone()),
            ExcerptNode::Branch(branch) => branch,
        };

        let children: Vec<ExcerptNode> =
            branch.children.iter().map(|child| child.map_leaves(replace)).collect();
        if children.iter().all(|child| child.leaf_count() == 0) {
            ExcerptNode::Hidden(branch.hash)
        } else if children == *branch.children {
            self.clone()
        } else {
            ExcerptNode::new_branch(branch.mask, children)
        }
    }
}

impl ExcerptLeaf {
    pub(crate) fn to_hidden_node(&self) -> ExcerptNode {
        ExcerptNode::Hidden(self.hash)
    }
}

impl PartialEq for ExcerptNode {
    fn eq(&self, other: &ExcerptNode) -> bool {
        match (self, other) {
            (ExcerptNode::Hidden(one), ExcerptNode::Hidden(other)) => one == other,
            (ExcerptNode::Leaf(one), ExcerptNode::Leaf(other)) => one.hash == other.hash,
            (ExcerptNode::Branch(one), ExcerptNode::Branch(two)) => {
                Arc::ptr_eq(one, two)
                    || (one.hash, one.leaves) == (two.hash, two.leaves)
                        && self.digest() == other.digest()
            }
            _ => false,
        }
    }
}

impl Eq for ExcerptNode {}
