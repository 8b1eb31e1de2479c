//! The hashes of leaves and nodes (P9), which take half of the time to read a large page.

use std::{array, sync::LazyLock};

use crate::{
    id::{Id, Midstate, pad},
    util::octets,
};

/// Blocks of SHA-256 that a node takes.
const BLOCKS: usize = 9;

/// A node without children. Most nodes have two or three, and so begin as this one does.
struct Childless {
    blocks: [[u8; 64]; BLOCKS],
    /// The state before each block.
    states: [Midstate; BLOCKS],
}

static CHILDLESS: LazyLock<Childless> = LazyLock::new(|| {
    let mut blocks = [[0; 64]; BLOCKS];
    pad(&mut blocks, &[&[1], &empty_hash().as_bytes().repeat(16)]);
    Childless { blocks, states: array::from_fn(|n| Midstate::INITIAL.after(&blocks[..n])) }
});

pub fn leaf_hash(key: &Id, value_hash: &Id) -> Id {
    Midstate::INITIAL.finish(pad(&mut [[0; 64]; 2], &[&[0], key.as_bytes(), value_hash.as_bytes()]))
}

pub fn empty_hash() -> Id {
    Id::hash(&[&[2]])
}

/// H(0x01, 16 children), where `children` are those of the set bits in `mask`.
pub fn node_hash(mask: u16, children: impl IntoIterator<Item = Id>) -> Id {
    let first_octet = |mask: u16| 1 + 32 * mask.trailing_zeros() as usize;
    let (mut blocks, mut left) = (CHILDLESS.blocks, mask);
    for child in children.into_iter().take(mask.count_ones() as usize) {
        octets::copy(&mut blocks.as_flattened_mut()[first_octet(left)..][..32], child.as_bytes());
        left &= left - 1;
    }
    let same = first_octet(mask) / 64;
    CHILDLESS.states[same].finish(&blocks[same..])
}

#[cfg(test)]
mod tests {
    use sha2::{Digest, Sha256};

    use super::*;

    #[test]
    fn every_node_has_the_hash_of_its_definition() {
        let (empty, child) = (empty_hash(), |n: u8| Id::from_bytes([n; 32]));
        for mask in 0..=u16::MAX {
            let has = |n: &u8| mask & 1 << n != 0;
            let mut expect = Sha256::new_with_prefix([1]);
            (0..16).for_each(|n| expect.update(if has(&n) { child(n) } else { empty }.as_bytes()));
            let found = node_hash(mask, (0..16).filter(has).map(child));
            assert_eq!(found.as_bytes()[..], expect.finalize()[..], "{mask:b}");
        }
    }
}
