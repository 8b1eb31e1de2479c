//! Requests for content between peers, and their answers (C3).
//!
//! Their tags are in the table of `base::wire::request_kind`. Pieces travel without an encoding of their own: they are
//! long, and proved by the tree.

use djdns_base::{id::Id, limits::REQUEST_BYTES_MAX};
use djdns_page::{codec, codec::tagged, entry::Rdata};
use serde::{Deserialize, Serialize};

use super::{
    blocks::{BlockRange, PROOF_BYTES_MAX},
    pieces::Pieces,
    tree::{Tree, count},
};
use crate::limits::{
    CONTENT_BLOCK_BYTES, CONTENT_INVENTORY_MAX, CONTENT_PIECE_BYTES, CONTENT_PIECES_MAX,
    CONTENT_RUN_MAX,
};

/// Pieces of the content with this root, one after the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PieceOf {
    pub root: Id,
    /// The first one.
    pub piece: u32,
    /// At most [`CONTENT_RUN_MAX`]; the node may send fewer.
    pub count: u32,
}

/// Some blocks of the content with this root. Their proof follows them, unless they are a whole piece.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlocksOf {
    pub root: Id,
    pub range: BlockRange,
    /// Whether the asker can wait, and take the piece from another node that is fetching it now.
    pub can_wait: bool,
}

/// A question what a node has of the content with this root.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HoldingOf {
    pub root: Id,
    /// Whether the hashes of its pieces are wanted too.
    pub hashes: bool,
}

/// A question which contents of a page a node has whole.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InventoryOf {
    pub page: Id,
    /// The first eight octets of each root.
    pub roots: Rdata,
}

tagged! {
    /// A request for content.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum Request {
/// The node's pieces of a content: a [`HeldPieces`].
        14 => Holding(HoldingOf),
/// Some pieces: a [`PieceAnswer`].
        15 => Piece(PieceOf),
/// Which contents of a page the node has whole: an [`Inventory`].
        16 => Inventory(InventoryOf),
/// Some blocks of a piece: a [`PieceAnswer`].
        48 => Blocks(BlocksOf),
    }
}

/// A node's pieces of a content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldPieces {
    /// Bytes of the content; 0 if the node has nothing of it.
    pub size: u64,
    /// A bit for each piece.
    pub pieces: Rdata,
    /// The hashes of all pieces, if they were wanted.
    pub hashes: Rdata,
}

/// Which of the requested contents a node has whole.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inventory {
    /// Whether the node keeps copies for the page to which they belong.
    pub keeps: bool,
    /// A bit for each content.
    pub held: Rdata,
}

/// The answer to a request for pieces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PieceAnswer {
    /// The node does not have it.
    Absent,
    /// The node sends too much already. Milliseconds until it may send this.
    Later(u32),
    /// The node is sending this piece to another node, which can pass it on.
    Elsewhere,
    /// The bytes of the pieces, at least of the first. Or the blocks with their proof.
    Bytes(Vec<u8>),
}

impl Request {
    /// Encodes the message.
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }

    /// Reads a request. `None` if it is not one for content.
    pub fn decode(bytes: &[u8]) -> Option<Request> {
        let request = codec::decode(bytes, REQUEST_BYTES_MAX).ok()?;
        let fits = match &request {
            Request::Inventory(InventoryOf { roots, .. }) => {
                roots.0.len().is_multiple_of(8) && roots.0.len() / 8 <= CONTENT_INVENTORY_MAX
            }
            Request::Piece(pieces) => (1..=CONTENT_RUN_MAX).contains(&pieces.count),
            Request::Blocks(blocks) => blocks.range.is_valid(),
            Request::Holding(_) => true,
        };
        fits.then_some(request)
    }

    /// The maximum size of the answer.
    pub fn answer_bytes_max(&self) -> usize {
        match self {
            Request::Holding(HoldingOf { hashes: true, .. }) => CONTENT_PIECES_MAX * 33 + 64,
            Request::Holding(_) => CONTENT_PIECES_MAX / 8 + 64,
            Request::Piece(pieces) => CONTENT_PIECE_BYTES * pieces.count as usize + 1,
            Request::Inventory(_) => CONTENT_INVENTORY_MAX / 8 + 64,
            Request::Blocks(blocks) => {
                CONTENT_BLOCK_BYTES * blocks.range.count as usize + PROOF_BYTES_MAX + 1
            }
        }
    }
}

impl HeldPieces {
    /// Nothing.
    pub fn none() -> HeldPieces {
        HeldPieces { size: 0, pieces: Rdata(Box::default()), hashes: Rdata(Box::default()) }
    }

    /// These pieces of the content with this tree.
    pub fn of(tree: &Tree, pieces: &Pieces, hashes: bool) -> HeldPieces {
        let hashes = tree.pieces().iter().filter(|_| hashes).flat_map(|hash| *hash.as_bytes());
        HeldPieces {
            size: tree.size(),
            pieces: Rdata(pieces.bits().into()),
            hashes: Rdata(hashes.collect()),
        }
    }

    /// The pieces that the node has.
    pub fn pieces(&self) -> Option<Pieces> {
        Pieces::read(&self.pieces.0, count(self.size))
    }

    /// The tree, if it is that of the content with this root and size.
    pub fn tree(&self, root: &Id, size: u64) -> Option<Tree> {
        let (hashes, rest) = self.hashes.0.as_chunks();
        let hashes = hashes.iter().map(|hash| Id::from_bytes(*hash)).collect();
        let tree = Tree::new(self.size, hashes).filter(|_| rest.is_empty());
        tree.filter(|tree| tree.root() == *root && tree.size() == size)
    }
}

impl PieceAnswer {
    /// Encodes the answer.
    pub fn encode(self) -> Vec<u8> {
        // The kind stands at the end, so that no long piece is moved.
        let (mut bytes, kind) = match self {
            PieceAnswer::Absent => (Vec::new(), 0),
            PieceAnswer::Later(wait) => (wait.to_be_bytes().to_vec(), 1),
            PieceAnswer::Bytes(bytes) => (bytes, 2),
            PieceAnswer::Elsewhere => (Vec::new(), 3),
        };
        bytes.push(kind);
        bytes
    }

    /// Reads an answer. `None` if it is malformed.
    pub fn decode(mut bytes: Vec<u8>) -> Option<PieceAnswer> {
        match bytes.pop()? {
            0 if bytes.is_empty() => Some(PieceAnswer::Absent),
            1 => bytes.try_into().ok().map(|wait| PieceAnswer::Later(u32::from_be_bytes(wait))),
            2 if !bytes.is_empty() => Some(PieceAnswer::Bytes(bytes)),
            3 if bytes.is_empty() => Some(PieceAnswer::Elsewhere),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::wire::request_kind::RequestKind;

    use super::*;
    use crate::tree::Digester;

    #[test]
    fn requests_are_no_requests_of_the_sync_engine() {
        let root = Id::hash(&[b"x"]);
        for request in [
            Request::Holding(HoldingOf { root, hashes: true }),
            Request::Piece(PieceOf { root, piece: 7, count: 1 }),
            Request::Blocks(BlocksOf {
                root,
                range: BlockRange { piece: 7, first: 60, count: 4 },
                can_wait: true,
            }),
            Request::Inventory(InventoryOf { page: root, roots: Rdata([1; 16].into()) }),
        ] {
            let bytes = request.encode();
            assert!(RequestKind::Content.matches(&bytes));
            assert_eq!(Request::decode(&bytes), Some(request));
        }
        let uneven = Request::Inventory(InventoryOf { page: root, roots: Rdata([1; 9].into()) });
        assert_eq!(Request::decode(&uneven.encode()), None);
        for (first, count) in [(0, 0), (60, 5), (u32::MAX, 2)] {
            let range = BlockRange { piece: 0, first, count };
            assert_eq!(
                Request::decode(
                    &Request::Blocks(BlocksOf { root, range, can_wait: false }).encode()
                ),
                None
            );
        }
        let of_sync_engine = codec::encode(&(2u8, root));
        assert!(RequestKind::Sync.matches(&of_sync_engine));
        assert_eq!(Request::decode(&of_sync_engine), None);
    }

    #[test]
    fn a_false_tree_is_refused() {
        let mut digester = Digester::default();
        digester.update(&vec![7; CONTENT_PIECE_BYTES + 1]);
        let tree = digester.finish().unwrap().tree;
        let holding = HeldPieces::of(&tree, &Pieces::all(2), true);
        assert_eq!(holding.tree(&tree.root(), tree.size()), Some(tree.clone()));
        assert_eq!(holding.pieces(), Some(Pieces::all(2)));
        assert_eq!(holding.tree(&tree.root(), tree.size() + 1), None);
        assert_eq!(holding.tree(&Id::ZERO, tree.size()), None);
        let mut cut = holding;
        cut.hashes = Rdata(cut.hashes.0[1..].into());
        assert_eq!(cut.tree(&tree.root(), tree.size()), None);
        assert_eq!(HeldPieces::none().tree(&tree.root(), 0), None);
    }

    #[test]
    fn answers_about_a_piece_are_distinguished() {
        for answer in [
            PieceAnswer::Absent,
            PieceAnswer::Elsewhere,
            PieceAnswer::Later(900),
            PieceAnswer::Bytes(vec![1, 0, 1, 2]),
        ] {
            assert_eq!(PieceAnswer::decode(answer.clone().encode()), Some(answer));
        }
        for malformed in [vec![], vec![2], vec![0, 1], vec![0, 0], vec![7, 3]] {
            assert_eq!(PieceAnswer::decode(malformed.clone()), None, "{malformed:?}");
        }
    }
}
