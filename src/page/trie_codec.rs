//! Compact encoding of parts of a trie, without anything that the reader can compute (N3, N5).
//!
//! A part is a list of its nodes in preorder. The key of an entry's leaf is the hash of its owner, so it is left out.
//! So is the version of an entry that has not changed since the genesis. Owners and record sets are encoded as the
//! difference to those of the last leaf.
//!
//! ```text
//! node   0 hash | 1 mask | 2 key value | 3 owner sets | 4 version owner sets
//! value  length bytes                  owner, sets  equal length bytes
//! ```
//! Hash, key and version have 32 octets, a mask has 2, big-endian. A length is a LEB128 number: 7 bits in each octet,
//! the lowest first, with the highest bit set if more follow. `equal` is the length of the common prefix with the
//! last owner or record sets. Each part has exactly one valid encoding. The hashes are verified elsewhere.

use std::ops::Range;

use djdns_base::id::{Id, sha256::BatchHasher};

use super::push_owner_key;
use crate::{
    Page,
    entry::Rdata,
    limits::ENTRY_BYTES_MAX,
    trie::{Nodes, Part, Path, Piece, ProofRefusal, Trie, VisitedNode},
};

/// Why an encoded part is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PartsRefusal {
    #[error("the page data is cut off in the middle of a tree node")]
    Truncated,
    #[error("the page data has a tree node of unknown kind {0}")]
    UnknownKind(u8),
    #[error("a length in the page data is not in its shortest form, or is too large")]
    Length,
    #[error("the page data is malformed: a tree node is not in its shortest form")]
    SecondSpelling,
    #[error("a part of the page data is too large: it has more than {0} bytes")]
    TooLarge(usize),
}

const TAG_HIDDEN: u8 = 0;
const TAG_BRANCH: u8 = 1;
const TAG_LEAF: u8 = 2;
const TAG_ORIGIN_ENTRY: u8 = 3;
const TAG_ENTRY: u8 = 4;

/// Bytes that each node counts in addition to its value.
const NODE_OVERHEAD_BYTES: usize = 36;

/// Uncompressed bytes that a reader decodes ahead, to hash their keys together (choice: several hundred names).
const READ_AHEAD_BYTES: usize = 64 * 1024;

/// The last leaf, to which the next one is compared.
#[derive(Default)]
struct PreviousLeaf {
    owner: Vec<u8>,
    sets: Vec<u8>,
}

/// Encodes a part.
pub fn write(piece: &Piece) -> Vec<u8> {
    let mut writer = TrieEncoder::default();
    piece.parts().iter().for_each(|part| writer.write_node(part.visited()));
    writer.out
}

/// Encodes [`Trie::piece`], or nothing if the path leads to no node.
pub fn write_piece(trie: &Trie, path: &Path, bytes_max: usize) -> Option<Vec<u8>> {
    TrieEncoder::default().encode_piece(trie, path, bytes_max)
}

/// [`write_piece`] of a page's state. Its keys were checked when the page was built, so they are not hashed again.
pub fn write_state_piece(page: &Page, path: &Path, bytes_max: usize) -> Option<Vec<u8>> {
    TrieEncoder { has_checked_keys: true, ..TrieEncoder::default() }.encode_piece(
        page.state(),
        path,
        bytes_max,
    )
}

#[derive(Default)]
struct TrieEncoder {
    out: Vec<u8>,
    last: PreviousLeaf,
    /// Whether the key of every entry is known to be the hash of its owner.
    has_checked_keys: bool,
}

impl TrieEncoder {
    fn encode_piece(mut self, trie: &Trie, path: &Path, bytes_max: usize) -> Option<Vec<u8>> {
        let is_there = trie.visit_piece(path, bytes_max, &mut |node| self.write_node(node));
        is_there.then_some(self.out)
    }

    fn write_node(&mut self, node: VisitedNode) {
        let TrieEncoder { out, last, has_checked_keys } = self;
        match node {
            VisitedNode::Hidden(hash) => {
                out.push(TAG_HIDDEN);
                out.extend(hash.as_bytes());
            }
            VisitedNode::Branch(mask) => {
                out.push(TAG_BRANCH);
                out.extend(mask.to_be_bytes());
            }
            VisitedNode::Leaf(key, value) => write_leaf(key, value, *has_checked_keys, last, out),
        }
    }
}

fn write_leaf(
    key: &Id,
    value: &[u8],
    is_key_checked: bool,
    last: &mut PreviousLeaf,
    out: &mut Vec<u8>,
) {
    let parts =
        if is_key_checked { Page::split_entry(value) } else { Page::entry_parts(key, value) };
    let Some((owner, version, sets)) = parts else {
        out.push(TAG_LEAF);
        out.extend(key.as_bytes());
        write_length(value.len(), out);
        return out.extend(value);
    };
    match version == Id::ZERO {
        true => out.push(TAG_ORIGIN_ENTRY),
        false => {
            out.push(TAG_ENTRY);
            out.extend(version.as_bytes());
        }
    }
    write_delta_from_previous(&mut last.owner, owner, out);
    write_delta_from_previous(&mut last.sets, sets, out);
}

fn write_delta_from_previous(last: &mut Vec<u8>, next: &[u8], out: &mut Vec<u8>) {
    let equal = last.iter().zip(next).take_while(|(a, b)| a == b).count();
    write_length(equal, out);
    write_length(next.len() - equal, out);
    out.extend(&next[equal..]);
    last.truncate(equal);
    last.extend(&next[equal..]);
}

/// Writes a length.
pub fn write_length(mut n: usize, out: &mut Vec<u8>) {
    while n > 0x7f {
        out.push(n as u8 | 0x80);
        n >>= 7;
    }
    out.push(n as u8);
}

/// Decodes a part with at most this number of uncompressed bytes.
///
/// # Errors
/// Any [`PartsRefusal`].
pub fn read(bytes: &[u8], bytes_max: usize) -> Result<Piece, PartsRefusal> {
    let mut reader = PartReader::new(bytes, bytes_max);
    let mut parts = Vec::new();
    while let Some(node) = reader.read_next()? {
        parts.push(Part::of(node));
    }
    Ok(Piece::of_parts(parts))
}

/// Decodes only the leaves of a part with at most this number of uncompressed bytes.
///
/// # Errors
/// Any [`PartsRefusal`].
pub fn read_leaves(bytes: &[u8], bytes_max: usize) -> Result<Vec<(Id, Rdata)>, PartsRefusal> {
    let mut reader = PartReader::new(bytes, bytes_max);
    let mut leaves = Vec::new();
    while let Some(node) = reader.read_next()? {
        if let VisitedNode::Leaf(key, value) = node {
            leaves.push((*key, Rdata(value.into())));
        }
    }
    Ok(leaves)
}

/// Why an encoded part is not the requested one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PieceRefusal {
    #[error(transparent)]
    Encoding(#[from] PartsRefusal),
    #[error(transparent)]
    Proof(#[from] ProofRefusal),
}

/// Decodes the nodes of a part one after the other, in the same memory.
pub struct PartReader<'b> {
    rest: &'b [u8],
    bytes_max: usize,
    /// Uncompressed bytes so far.
    shown: usize,
    last: PreviousLeaf,
    /// Nodes that were decoded ahead, and how many of them were returned.
    nodes: Vec<DecodedNode>,
    returned: usize,
    /// The values of the leaves among these nodes.
    values: Vec<u8>,
    /// The keys of the entries among these nodes, and how many of them were returned.
    keys: Vec<Id>,
    returned_keys: usize,
    /// The error that follows these nodes.
    refusal: Option<PartsRefusal>,
}

/// A node that was decoded ahead. A range is the place of its value.
enum DecodedNode {
    Inner(VisitedNode<'static>),
    Leaf(Id, Range<usize>),
    /// A leaf whose key is the hash of its owner.
    Entry(Range<usize>),
}

impl Nodes for PartReader<'_> {
    type Refusal = PieceRefusal;

    fn next_node(&mut self) -> Result<Option<VisitedNode<'_>>, PieceRefusal> {
        Ok(self.read_next()?)
    }
}

impl<'b> PartReader<'b> {
    /// Begins a part with at most this number of uncompressed bytes.
    pub fn new(bytes: &'b [u8], bytes_max: usize) -> PartReader<'b> {
        PartReader {
            rest: bytes,
            bytes_max,
            shown: 0,
            last: PreviousLeaf::default(),
            nodes: Vec::new(),
            returned: 0,
            values: Vec::new(),
            keys: Vec::new(),
            returned_keys: 0,
            refusal: None,
        }
    }

    fn read_next(&mut self) -> Result<Option<VisitedNode<'_>>, PartsRefusal> {
        if self.returned == self.nodes.len() && self.refusal.is_none() {
            self.decode_ahead();
        }
        let Some(node) = self.nodes.get(self.returned) else {
            return self.refusal.map_or(Ok(None), Err);
        };

        self.returned += 1;
        Ok(Some(match node {
            DecodedNode::Inner(node) => *node,
            DecodedNode::Leaf(key, value) => {
                VisitedNode::Leaf(key, &self.values[value.start..value.end])
            }
            DecodedNode::Entry(value) => {
                self.returned_keys += 1;
                let key = &self.keys[self.returned_keys - 1];
                VisitedNode::Leaf(key, &self.values[value.start..value.end])
            }
        }))
    }

    /// Replaces the decoded nodes with the next nodes, up to the first error.
    fn decode_ahead(&mut self) {
        self.nodes.clear();
        self.values.clear();
        self.returned = 0;
        self.returned_keys = 0;

        let mut batch = BatchHasher::default();
        let end = self.shown.saturating_add(READ_AHEAD_BYTES);
        while self.shown < end
            && let [kind, rest @ ..] = self.rest
        {
            self.rest = rest;
            match self.decode_node(*kind, &mut batch) {
                Ok(node) => self.nodes.push(node),
                Err(refusal) => {
                    self.refusal = Some(refusal);
                    break;
                }
            }
        }
        batch.finish_into(&mut self.keys);
    }

    /// Reads a node of this kind. The key of an entry is added to `keys`.
    fn decode_node(
        &mut self,
        kind: u8,
        keys: &mut BatchHasher,
    ) -> Result<DecodedNode, PartsRefusal> {
        let PartReader { rest, last, values, .. } = self;
        let start = values.len();
        let node = match kind {
            TAG_HIDDEN => DecodedNode::Inner(VisitedNode::Hidden(read_id(rest)?)),
            TAG_BRANCH => {
                let mask = take_bytes(rest, 2)?;
                DecodedNode::Inner(VisitedNode::Branch(u16::from_be_bytes([mask[0], mask[1]])))
            }
            TAG_LEAF => {
                let key = read_id(rest)?;
                let length = read_length(rest)?;
                let value = take_bytes(rest, length)?;
                if Page::entry_parts(&key, value).is_some() {
                    return Err(PartsRefusal::SecondSpelling);
                }
                values.extend_from_slice(value);
                DecodedNode::Leaf(key, start..values.len())
            }
            TAG_ORIGIN_ENTRY | TAG_ENTRY => {
                let version = if kind == TAG_ENTRY { read_id(rest)? } else { Id::ZERO };
                if kind == TAG_ENTRY && version == Id::ZERO {
                    return Err(PartsRefusal::SecondSpelling);
                }
                read_delta_from_previous(&mut last.owner, rest)?;
                read_delta_from_previous(&mut last.sets, rest)?;
                let written = Page::write_entry_value(&last.owner, &version, &last.sets, values);
                written.ok_or(PartsRefusal::Length)?;
                push_owner_key(keys, &last.owner);
                DecodedNode::Entry(start..values.len())
            }
            kind => return Err(PartsRefusal::UnknownKind(kind)),
        };

        self.shown += NODE_OVERHEAD_BYTES + self.values.len() - start;
        if self.shown > self.bytes_max {
            return Err(PartsRefusal::TooLarge(self.bytes_max));
        }
        Ok(node)
    }
}

fn read_delta_from_previous(last: &mut Vec<u8>, rest: &mut &[u8]) -> Result<(), PartsRefusal> {
    let equal = read_length(rest)?;
    let length = read_length(rest)?;
    let new = take_bytes(rest, length)?;
    if equal > last.len() || equal + length > ENTRY_BYTES_MAX {
        return Err(PartsRefusal::Length);
    }
    if !new.is_empty() && last.get(equal) == new.first() {
        return Err(PartsRefusal::SecondSpelling);
    }
    last.truncate(equal);
    last.extend(new);
    Ok(())
}

/// Reads a length below 2^28.
pub fn read_length(rest: &mut &[u8]) -> Result<usize, PartsRefusal> {
    let mut length = 0;
    for at in 0..4 {
        let octet = take_bytes(rest, 1)?[0];
        length |= usize::from(octet & 0x7f) << (7 * at);
        match octet {
            0 if at > 0 => return Err(PartsRefusal::Length),
            0..=0x7f => return Ok(length),
            _ => {}
        }
    }
    Err(PartsRefusal::Length)
}

pub(super) fn read_id(rest: &mut &[u8]) -> Result<Id, PartsRefusal> {
    let octets = take_bytes(rest, 32)?;
    octets.try_into().map(Id::from_bytes).map_err(|_| PartsRefusal::Truncated)
}

pub fn take_bytes<'b>(rest: &mut &'b [u8], count: usize) -> Result<&'b [u8], PartsRefusal> {
    let (taken, after) = rest.split_at_checked(count).ok_or(PartsRefusal::Truncated)?;
    *rest = after;
    Ok(taken)
}

#[cfg(test)]
mod tests;
