//! A node of an excerpt or a piece, owned or borrowed (P9).

use djdns_base::id::Id;

use crate::{codec::tagged, entry::Rdata};

tagged! {
    /// A node of an excerpt.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum Part {
        /// The hash of a subtree that is left out.
        0 => Hidden(Id),
        /// A branch: bit n is set when there is a child for nibble n. The children follow.
        1 => Branch(u16),
        /// The key and value of a leaf.
        2 => Leaf((Id, Rdata)),
    }
}

/// A node of a piece, as [`super::Trie::visit_piece`] shows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VisitedNode<'t> {
    /// The hash of a subtree that is left out.
    Hidden(Id),
    /// A branch: bit n is set when there is a child for nibble n. The children follow.
    Branch(u16),
    /// The key and value of a leaf.
    Leaf(&'t Id, &'t [u8]),
}

impl Part {
    /// A copy of a node.
    pub fn of(node: VisitedNode) -> Part {
        match node {
            VisitedNode::Hidden(hash) => Part::Hidden(hash),
            VisitedNode::Branch(mask) => Part::Branch(mask),
            VisitedNode::Leaf(key, value) => Part::Leaf((*key, Rdata(value.into()))),
        }
    }

    /// The node, without a copy of it.
    pub(crate) fn visited(&self) -> VisitedNode<'_> {
        match self {
            Part::Hidden(hash) => VisitedNode::Hidden(*hash),
            Part::Branch(mask) => VisitedNode::Branch(*mask),
            Part::Leaf((key, Rdata(value))) => VisitedNode::Leaf(key, value),
        }
    }
}
