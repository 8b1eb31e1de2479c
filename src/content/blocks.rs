//! Proves some blocks of a piece, so that their bytes can be used before the rest of the piece has arrived (C3).
//!
//! A proof has the hashes beside the range, from the leaves up to the piece's hash. In each row the left hash comes first.

use std::ops::Range;

use djdns_base::id::Id;
use serde::{Deserialize, Serialize};

use crate::{
    limits::{CONTENT_BLOCK_BYTES, CONTENT_PIECE_BYTES},
    tree::{Tree, hash_blocks, hash_pair, leaf_row_width, length},
};

/// Blocks of a whole piece. A `u64` has a bit for each.
pub const BLOCKS_PER_PIECE: u32 = (CONTENT_PIECE_BYTES / CONTENT_BLOCK_BYTES) as u32;
/// Bytes of the longest proof: two hashes for each row.
pub(crate) const PROOF_BYTES_MAX: usize = 2 * 32 * BLOCKS_PER_PIECE.ilog2() as usize;

/// Blocks that follow each other in one piece.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlockRange {
    pub piece: u32,
    pub first: u32,
    pub count: u32,
}

impl BlockRange {
    /// All blocks of a piece of a content of this size.
    pub fn whole(size: u64, piece: u32) -> BlockRange {
        BlockRange {
            piece,
            first: 0,
            count: length(size, piece).div_ceil(CONTENT_BLOCK_BYTES) as u32,
        }
    }

    /// Whether it has at least one block, and none beyond a piece.
    pub(crate) fn is_valid(self) -> bool {
        self.count > 0 && self.first.saturating_add(self.count) <= BLOCKS_PER_PIECE
    }

    pub fn is_whole(self, size: u64) -> bool {
        self == BlockRange::whole(size, self.piece)
    }

    /// Where its bytes lie in the piece, in a content of this size.
    pub fn bytes(self, size: u64) -> Range<usize> {
        let at = |block: u32| (block as usize * CONTENT_BLOCK_BYTES).min(length(size, self.piece));
        at(self.first)..at(self.first + self.count)
    }

    /// A bit for each block.
    pub(crate) fn mask(self) -> u64 {
        u64::MAX.unbounded_shr(BLOCKS_PER_PIECE - self.count).unbounded_shl(self.first)
    }
}

/// The hashes of the blocks of one piece.
#[derive(Debug)]
pub struct PieceLeaves(Vec<Id>);

impl PieceLeaves {
    /// Hashes a piece of a content of this size.
    pub fn new(size: u64, piece: &[u8]) -> PieceLeaves {
        let mut leaves = hash_blocks(piece, None);
        leaves.resize(leaf_row_width(size), Id::ZERO);
        PieceLeaves(leaves)
    }

    /// Appends the proof of a range.
    pub fn append_proof(&self, range: BlockRange, out: &mut Vec<u8>) {
        let mut row = self.0.clone();
        let (mut start, mut end) = (range.first as usize, (range.first + range.count) as usize);
        while row.len() > 1 {
            let beside = [(start % 2 == 1).then(|| start - 1), (end % 2 == 1).then_some(end)];
            out.extend(
                beside.into_iter().flatten().filter_map(|at| row.get(at)).flat_map(Id::as_bytes),
            );
            (row, start, end) = (hash_row(&row), start / 2, end.div_ceil(2));
        }
    }
}

/// Whether a response has the bytes of a range, followed by their proof.
pub fn verify_blocks(tree: &Tree, range: BlockRange, response: &[u8]) -> bool {
    compute_piece_hash(tree.size(), range, response)
        .is_some_and(|hash| tree.pieces().get(range.piece as usize) == Some(&hash))
}

fn compute_piece_hash(size: u64, range: BlockRange, response: &[u8]) -> Option<Id> {
    let (bytes, proof) = response.split_at_checked(range.bytes(size).len())?;
    let (proof, []) = proof.as_chunks() else { return None };
    let mut proof = proof.iter().map(|hash| Id::from_bytes(*hash));

    let mut row = hash_blocks(bytes, None);
    let mut start = range.first;
    for _ in 0..leaf_row_width(size).ilog2() {
        if start % 2 == 1 {
            row.insert(0, proof.next()?);
        }
        if row.len() % 2 == 1 {
            row.push(proof.next()?);
        }
        (row, start) = (hash_row(&row), start / 2);
    }
    row.pop().filter(|_| proof.next().is_none())
}

/// The row above a row of even length.
fn hash_row(row: &[Id]) -> Vec<Id> {
    row.as_chunks().0.iter().map(|[left, right]| hash_pair(left, right)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tree::Digester;

    fn respond(bytes: &[u8], range: BlockRange) -> Vec<u8> {
        let size = bytes.len() as u64;
        let piece = bytes.chunks(CONTENT_PIECE_BYTES).nth(range.piece as usize).unwrap();
        let mut response = piece[range.bytes(size)].to_vec();
        PieceLeaves::new(size, piece).append_proof(range, &mut response);
        response
    }

    /// C3 accepts: each range of a piece. C3 refuses: a changed byte or hash, a cut or longer response, and blocks from elsewhere.
    #[test]
    fn blocks_prove_themselves() {
        for size in [17, 5 * CONTENT_BLOCK_BYTES + 1, CONTENT_PIECE_BYTES + 3 * CONTENT_BLOCK_BYTES]
        {
            let bytes: Vec<u8> = (0..size).map(|n| (n % 251) as u8).collect();
            let mut digester = Digester::default();
            digester.update(&bytes);
            let tree = digester.finish().unwrap().tree;
            let last = BlockRange::whole(size as u64, tree.pieces().len() as u32 - 1);

            for (first, end) in (0..last.count)
                .flat_map(|first| (first + 1..=last.count).map(move |end| (first, end)))
            {
                let range = BlockRange { first, count: end - first, ..last };
                let response = respond(&bytes, range);
                assert!(verify_blocks(&tree, range, &response), "{size}: {range:?}");
                assert!(response.len() <= range.bytes(size as u64).len() + PROOF_BYTES_MAX);

                for at in [0, response.len() - 1] {
                    let mut changed = response.clone();
                    changed[at] ^= 1;
                    assert!(!verify_blocks(&tree, range, &changed), "{size}: {range:?}");
                }
                assert!(!verify_blocks(&tree, range, &response[1..]));
                assert!(!verify_blocks(&tree, range, &[&response[..], &[0; 32]].concat()));
                assert!(
                    first == 0
                        || !verify_blocks(
                            &tree,
                            BlockRange { first: first - 1, ..range },
                            &response
                        )
                );
            }
        }
    }
}
