//! The hashes of leaves and nodes (P9), which take half of the time to read a large page.

use std::{array, sync::LazyLock};

use djdns_base::{
    id::{
        Id,
        sha256::{Block, HashEngine, Midstate, pad},
    },
    util::octets,
};

/// Blocks of SHA-256 that a node takes.
const SHA256_BLOCKS_PER_NODE: usize = 9;
/// Octets of a node: its tag and 16 hashes.
const NODE_BYTES: usize = 1 + 16 * 32;

/// A node without children. Most nodes have two or three, and so begin as this one does.
struct ChildlessNodeHashState {
    blocks: [Block; SHA256_BLOCKS_PER_NODE],
    /// The state before each block.
    states: [Midstate; SHA256_BLOCKS_PER_NODE],
}

static CHILDLESS: LazyLock<ChildlessNodeHashState> = LazyLock::new(|| {
    let mut blocks = [[0; 64]; SHA256_BLOCKS_PER_NODE];
    pad(&mut blocks, &[&[1], &empty_hash().as_bytes().repeat(16)]);
    ChildlessNodeHashState {
        blocks,
        states: array::from_fn(|n| Midstate::INITIAL.absorb_blocks(&blocks[..n])),
    }
});

pub(crate) fn leaf_hash(key: &Id, value_hash: &Id) -> Id {
    HashEngine::fastest().hash(&[&[0], key.as_bytes(), value_hash.as_bytes()])
}

pub(crate) fn empty_hash() -> Id {
    Id::hash(&[&[2]])
}

/// H(0x01, 16 children), where `children` are those of the set bits in `mask`.
pub(crate) fn node_hash(mask: u16, children: impl IntoIterator<Item = Id>) -> Id {
    let mut message = NodeHashInput::childless();
    let mut left = mask;
    for child in children.into_iter().take(mask.count_ones() as usize) {
        message.set_child(left.trailing_zeros() as usize, &child);
        left &= left - 1;
    }

    let same = child_offset(mask.trailing_zeros() as usize) / 64;
    HashEngine::fastest().hash_padded(&message.0, NODE_BYTES, CHILDLESS.states[same], same)
}

/// The octets that are hashed for a node, followed by their padding.
pub(crate) struct NodeHashInput([Block; SHA256_BLOCKS_PER_NODE]);

impl NodeHashInput {
    #[inline(always)]
    pub(crate) fn childless() -> NodeHashInput {
        NodeHashInput(CHILDLESS.blocks)
    }

    #[inline(always)]
    pub(crate) fn set_child(&mut self, nibble: usize, hash: &Id) {
        octets::copy(&mut self.0.as_flattened_mut()[child_offset(nibble)..][..32], hash.as_bytes());
    }

    /// The octets without padding.
    pub(crate) fn as_bytes(&self) -> &[u8] {
        &self.0.as_flattened()[..NODE_BYTES]
    }
}

#[inline(always)]
fn child_offset(nibble: usize) -> usize {
    1 + 32 * nibble
}

#[cfg(test)]
mod tests {
    use sha2::{Digest, Sha256};

    use super::*;

    #[test]
    fn every_engine_hashes_a_node_alike() {
        for nibble in 0..16 {
            let mut message = NodeHashInput::childless();
            message.set_child(nibble, &Id::ZERO);
            let expected = Sha256::digest(message.as_bytes());

            let same = child_offset(nibble) / 64;
            for engine in HashEngine::all() {
                let found =
                    engine.hash_padded(&message.0, NODE_BYTES, CHILDLESS.states[same], same);
                assert_eq!(found.as_bytes()[..], expected[..], "{engine:?}, {nibble}");
            }
        }
    }

    #[test]
    fn every_node_has_the_hash_of_its_definition() {
        let empty = empty_hash();
        let child = |n: u8| Id::from_bytes([n; 32]);
        for mask in 0..=u16::MAX {
            let has = |n: &u8| mask & 1 << n != 0;
            let mut expect = Sha256::new_with_prefix([1]);
            (0..16).for_each(|n| expect.update(if has(&n) { child(n) } else { empty }.as_bytes()));
            let found = node_hash(mask, (0..16).filter(has).map(child));
            assert_eq!(found.as_bytes()[..], expect.finalize()[..], "{mask:b}");
        }
    }
}
