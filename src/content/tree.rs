//! The hash tree of a content: SHA-256 over blocks of 16 KiB (BEP 52).
//!
//! Missing leaves of the last piece are zeroes, and so are those that fill the tree up to a power of two.

use djdns_base::id::{Id, sha256::HashEngine};

use super::digest::ContentHasher;
use crate::limits::{CONTENT_BLOCK_BYTES, CONTENT_BYTES_MAX, CONTENT_PIECE_BYTES};

/// Blocks of a whole piece.
const BLOCKS_PER_PIECE: usize = CONTENT_PIECE_BYTES / CONTENT_BLOCK_BYTES;

/// The hashes of a content: one for each piece, and those above them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tree {
    size: u64,
    pieces: Vec<Id>,
    root: Id,
}

/// The hashes that name and prove a content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ContentHashes {
    /// SHA-256 of all bytes.
    pub content: Id,
    pub tree: Tree,
}

/// Hashes content that arrives in order.
#[derive(Default)]
pub struct Digester {
    content: ContentHasher,
    pieces: Vec<Id>,
    /// The hashes of the blocks of the next piece.
    leaves: Vec<Id>,
    /// The beginning of the next block.
    block: Vec<u8>,
    size: u64,
}

impl Tree {
    /// The tree over these pieces of a content of this size. `None` if their number does not fit, or the size is 0 or
    /// more than [`CONTENT_BYTES_MAX`].
    pub fn new(size: u64, pieces: Vec<Id>) -> Option<Tree> {
        let fits = (1..=CONTENT_BYTES_MAX).contains(&size) && pieces.len() == count(size) as usize;
        fits.then(|| Tree { size, root: root_from_pieces(&pieces), pieces })
    }

    /// Bytes of the content.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// The root, as a TRACK record names it.
    pub fn root(&self) -> Id {
        self.root
    }

    /// The hashes of the pieces.
    pub fn pieces(&self) -> &[Id] {
        &self.pieces
    }

    /// Whether these are the bytes of a piece.
    pub fn proves(&self, piece: u32, bytes: &[u8]) -> bool {
        self.verify_piece_and_digest(piece, bytes, None)
    }

    /// As [`Tree::proves`], and goes on with the hash of the whole content, if that has come to this piece.
    pub fn verify_piece_and_digest(
        &self,
        piece: u32,
        bytes: &[u8],
        content: Option<&mut ContentHasher>,
    ) -> bool {
        let is_single = self.pieces.len() == 1;
        bytes.len() == length(self.size, piece)
            && self.pieces.get(piece as usize) == Some(&hash_piece(bytes, is_single, content))
    }
}

impl Digester {
    /// Takes the next bytes.
    pub fn update(&mut self, mut bytes: &[u8]) {
        self.size += bytes.len() as u64;
        if !self.block.is_empty() {
            let taken = bytes.len().min(CONTENT_BLOCK_BYTES - self.block.len());
            self.block.extend_from_slice(&bytes[..taken]);
            bytes = &bytes[taken..];
            if self.block.len() == CONTENT_BLOCK_BYTES {
                let block = std::mem::take(&mut self.block);
                self.add(&block);
            }
        }
        let (blocks, rest) = bytes.split_at(bytes.len() - bytes.len() % CONTENT_BLOCK_BYTES);
        self.block.extend_from_slice(rest);
        blocks.chunks(CONTENT_PIECE_BYTES).for_each(|blocks| self.add(blocks));
    }

    /// The hashes. `None` if there were no bytes, or too many.
    pub fn finish(mut self) -> Option<ContentHashes> {
        let block = std::mem::take(&mut self.block);
        if !block.is_empty() {
            self.add(&block);
        }
        self.pieces.push(piece_root_from_blocks(self.leaves, self.pieces.is_empty()));
        let content = self.content.finish();
        Some(ContentHashes { content, tree: Tree::new(self.size, self.pieces)? })
    }

    fn add(&mut self, blocks: &[u8]) {
        for leaf in hash_blocks(blocks, Some(&mut self.content)) {
            if self.leaves.len() == BLOCKS_PER_PIECE {
                self.pieces.push(piece_root_from_blocks(std::mem::take(&mut self.leaves), false));
            }
            self.leaves.push(leaf);
        }
    }
}

/// The number of pieces of a content.
pub fn count(size: u64) -> u32 {
    u32::try_from(size.div_ceil(CONTENT_PIECE_BYTES as u64)).unwrap_or(u32::MAX)
}

/// Bytes of a piece; 0 if the content has no such piece.
pub fn length(size: u64, piece: u32) -> usize {
    let before = u64::from(piece) * CONTENT_PIECE_BYTES as u64;
    size.saturating_sub(before).min(CONTENT_PIECE_BYTES as u64) as usize
}

/// The root of a content that has one piece.
pub fn single_piece_root(bytes: &[u8]) -> Id {
    hash_piece(bytes, true, None)
}

/// The hash of a piece. Goes on with the hash of the whole content as well, if that is given.
fn hash_piece(bytes: &[u8], single: bool, content: Option<&mut ContentHasher>) -> Id {
    piece_root_from_blocks(hash_blocks(bytes, content), single)
}

/// The hash of each block. Continues the hash of the whole content as well, if that is given.
pub(crate) fn hash_blocks(bytes: &[u8], content: Option<&mut ContentHasher>) -> Vec<Id> {
    let engine = HashEngine::fastest();
    match content {
        Some(content) if !engine.has_lanes() => {
            return bytes
                .chunks(CONTENT_BLOCK_BYTES)
                .map(|block| content.update_and_hash_part(block))
                .collect();
        }
        Some(content) => content.update(bytes),
        None => {}
    }
    engine.hash_chunks(bytes, CONTENT_BLOCK_BYTES)
}

/// The hash above the blocks of a piece. The tree of a content with a `single` piece is no larger than it needs to be.
fn piece_root_from_blocks(mut leaves: Vec<Id>, single: bool) -> Id {
    let width = if single { leaves.len().next_power_of_two() } else { BLOCKS_PER_PIECE };
    leaves.resize(width, Id::ZERO);
    padded_merkle_root(leaves, Id::ZERO)
}

fn root_from_pieces(pieces: &[Id]) -> Id {
    let empty = padded_merkle_root(vec![Id::ZERO; BLOCKS_PER_PIECE], Id::ZERO);
    padded_merkle_root(pieces.to_vec(), empty)
}

/// The leaves below the hash of each piece, with those that fill the tree.
pub(crate) fn leaf_row_width(size: u64) -> usize {
    length(size, 0).div_ceil(CONTENT_BLOCK_BYTES).next_power_of_two()
}

pub(crate) fn hash_pair(left: &Id, right: &Id) -> Id {
    Id::hash(&[left.as_bytes(), right.as_bytes()])
}

/// The hash above a row, which `filler` completes to a power of two.
fn padded_merkle_root(mut row: Vec<Id>, mut filler: Id) -> Id {
    while row.len() > 1 {
        row =
            row.chunks(2).map(|pair| hash_pair(&pair[0], pair.get(1).unwrap_or(&filler))).collect();
        filler = hash_pair(&filler, &filler);
    }
    row.first().copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The bytes of a sample: octet n is n * 7 + n / 256 + n / 65536, so that pieces differ.
    fn sample(size: usize) -> Vec<u8> {
        (0..size).map(|n| (n * 7 + n / 256 + n / 65536) as u8).collect()
    }

    fn digest(bytes: &[u8], step: usize) -> ContentHashes {
        let mut digester = Digester::default();
        bytes.chunks(step).for_each(|part| digester.update(part));
        digester.finish().unwrap()
    }

    /// C1 accepts: roots that libtorrent 2 computes for files around every border (`tests/support/roots.py` prints them).
    #[test]
    fn roots_equal_those_of_libtorrent() {
        for line in include_str!("roots.txt").lines().filter(|line| !line.starts_with('#')) {
            let (size, root) = line.split_once(' ').unwrap();
            let bytes = sample(size.parse().unwrap());
            assert_eq!(digest(&bytes, 100_000).tree.root().to_string(), root, "{size}");
        }
    }

    /// C1 refuses: a piece that is changed, cut, or belongs elsewhere; a content without bytes.
    #[test]
    fn each_piece_proves_itself() {
        let bytes = sample(2 * CONTENT_PIECE_BYTES + 5);
        let ContentHashes { content, tree } = digest(&bytes, 4096);
        assert_eq!(content, Id::hash(&[&bytes]));
        let pieces: Vec<&[u8]> = bytes.chunks(CONTENT_PIECE_BYTES).collect();
        for (n, piece) in pieces.iter().enumerate() {
            assert!(tree.proves(n as u32, piece), "{n}");
            assert!(!tree.proves(n as u32, &piece[..piece.len() - 1]), "{n}");
        }
        let mut changed = pieces[1].to_vec();
        changed[77] ^= 1;
        assert!(!tree.proves(1, &changed) && !tree.proves(0, pieces[1]) && !tree.proves(3, b""));
        assert_eq!(Tree::new(tree.size(), tree.pieces().to_vec()).as_ref(), Some(&tree));
        assert_eq!(Tree::new(tree.size(), tree.pieces()[1..].to_vec()), None);
        assert_eq!(Digester::default().finish(), None);
        assert_eq!(Tree::new(CONTENT_BYTES_MAX + 1, vec![Id::ZERO]), None);
    }
}
