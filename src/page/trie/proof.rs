//! Proofs of presence and absence under a state root (P9).
//!
//! A proof is checked without the trie. It contains the end of the key's path: the key's own leaf,
//! nothing, or a single other leaf whose key shares the path so far.

use djdns_base::id::Id;
use serde::{Deserialize, Serialize};

use super::{DEPTH_MAX, empty_hash, leaf_hash, nibble, node_hash};

/// Why a proof is not valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProofRefusal {
    #[error("the Merkle proof is malformed: its path is longer than a key")]
    TooLong,
    #[error(
        "the Merkle proof is malformed: a tree node has a different number of children and hashes"
    )]
    Siblings,
    #[error(
        "the Merkle proof is malformed: a tree node has fewer than two children, or only one leaf"
    )]
    NotCompact,
    #[error("the proof contains nothing but a hash")]
    Nothing,
    #[error("the Merkle proof ends at an item that is unrelated to the requested key")]
    ForeignLeaf,
    #[error("the proof does not match the page's contents: it leads to another root hash")]
    OtherRoot,
    #[error("the proof is for another value")]
    OtherValue,
}

/// The nodes on the way from the root to the place of a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proof {
    pub(super) steps: Vec<ProofStep>,
    /// Empty, or the key and the value's hash of the leaf that ends the path.
    pub(super) end: Vec<Id>,
}

/// One node of the path: all its children but the one that the path takes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ProofStep {
    pub(super) others: u16,
    pub(super) siblings: Vec<Id>,
}

impl Proof {
    pub(super) fn new(steps: Vec<ProofStep>, end: Option<(Id, Id)>) -> Proof {
        Proof { steps, end: end.into_iter().flat_map(|(key, value)| [key, value]).collect() }
    }

    /// Checks that under `root` the key has exactly this value (`None`: has none).
    ///
    /// # Errors
    /// Any [`ProofRefusal`].
    pub fn check(&self, root: &Id, key: &Id, value: Option<&[u8]>) -> Result<(), ProofRefusal> {
        let shown = self.proven_value_hash(root, key)?;
        if shown == value.map(|value| Id::hash(&[value])) {
            return Ok(());
        }
        Err(ProofRefusal::OtherValue)
    }

    /// The hash of the key's value under `root`; `None` when the proof shows its absence.
    fn proven_value_hash(&self, root: &Id, key: &Id) -> Result<Option<Id>, ProofRefusal> {
        if self.steps.len() > DEPTH_MAX {
            return Err(ProofRefusal::TooLong);
        }
        let (mut hash, shown) = match self.end.as_slice() {
            [] => (None, None),
            [leaf, value] if leaf == key => (Some(leaf_hash(leaf, value)), Some(*value)),
            [leaf, value] if (0..self.steps.len()).all(|d| nibble(leaf, d) == nibble(key, d)) => {
                (Some(leaf_hash(leaf, value)), None)
            }
            _ => return Err(ProofRefusal::ForeignLeaf),
        };
        for (depth, step) in self.steps.iter().enumerate().rev() {
            hash = Some(step.node_hash_with_child(nibble(key, depth), hash)?);
        }
        if hash.unwrap_or_else(empty_hash) != *root {
            return Err(ProofRefusal::OtherRoot);
        }
        Ok(shown)
    }
}

impl ProofStep {
    /// The node's hash, given the child that the path takes.
    fn node_hash_with_child(&self, taken: usize, child: Option<Id>) -> Result<Id, ProofRefusal> {
        let others = self.others & !(1 << taken);
        if others != self.others || others.count_ones() as usize != self.siblings.len() {
            return Err(ProofRefusal::Siblings);
        }
        if self.siblings.is_empty() && child.is_none() {
            return Err(ProofRefusal::NotCompact);
        }
        let before = (others & ((1 << taken) - 1)).count_ones() as usize;
        let (left, right) = self.siblings.split_at(before);
        let mask = others | u16::from(child.is_some()) << taken;
        Ok(node_hash(mask, left.iter().copied().chain(child).chain(right.iter().copied())))
    }
}
