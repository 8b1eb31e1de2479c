//! Answers the requests of peers for content (C3). Unfinished contents are served too, as far as they are here.

use std::sync::{Arc, atomic::Ordering};

use djdns_base::{id::Id, key::PublicKey, util::mutex::lock};
use djdns_content::{
    blocks::{BlockRange, PieceLeaves},
    claims,
    claims::{ClaimsResponse, FileClaim},
    limits::CONTENT_BYTES_MAX,
    message::{
        BlocksOf, HeldPieces, HoldingOf, Inventory, InventoryOf, PieceAnswer, PieceOf, Request,
    },
    pieces::Pieces,
    tree::{Tree, count, length},
};
use djdns_os::clock;
use djdns_page::{codec, entry::Rdata};
use djdns_store::content::{ContentStore, DamagedContent};

use super::ContentTransfer;
use crate::{PeersContext, hooks};

/// A piece that peers are fetching block by block.
pub(super) struct HashedPiece {
    bytes: Vec<u8>,
    leaves: PieceLeaves,
}

impl PeersContext {
    /// Answers a request for content. `None` if it is malformed.
    pub(crate) fn answer_content_request(
        &self,
        peer: &PublicKey,
        request: &[u8],
    ) -> Option<Vec<u8>> {
        if let Some(files) = claims::decode_request(request) {
            return Some(codec::encode(&self.build_claims_response(&files)));
        }

        Some(match Request::decode(request)? {
            Request::Holding(HoldingOf { root, hashes }) => codec::encode(
                &self
                    .local_piece_availability(peer, &root, hashes)
                    .unwrap_or_else(HeldPieces::none),
            ),
            Request::Piece(wanted) => self.answer_piece_request(peer, wanted).encode(),
            Request::Blocks(wanted) => self.answer_blocks_request(peer, wanted).encode(),
            Request::Inventory(files) => codec::encode(&self.build_inventory_response(&files)),
        })
    }

    fn build_claims_response(&self, files: &InventoryOf) -> ClaimsResponse {
        let offer = hooks::content_offer(&self.node, &files.page);
        let stored = self.node.content().map_or_default(ContentStore::claims_for_peers);
        let stored = offer.add_declined_claims(stored);

        let (heads, _) = files.roots.0.as_chunks::<8>();
        let claim = |head: &[u8; 8]| stored.get(head).copied().unwrap_or(FileClaim::Absent) as u8;
        ClaimsResponse {
            copies: u32::try_from(offer.copies).unwrap_or(u32::MAX),
            room: offer.room.min(CONTENT_BYTES_MAX),
            claims: Rdata(heads.iter().map(claim).collect()),
        }
    }

    /// Which of these files this node has whole, also in its cache.
    fn build_inventory_response(&self, files: &InventoryOf) -> Inventory {
        let offer = hooks::content_offer(&self.node, &files.page);
        let stored = self.node.content().map_or_default(ContentStore::claims_for_peers);

        let (heads, _) = files.roots.0.as_chunks::<8>();
        let mut held = Pieces::none(heads.len() as u32);
        for (position, head) in (0..).zip(heads) {
            if stored.contains_key(head) {
                held.insert(position);
            }
        }
        Inventory { keeps: offer.copies > 0 && !offer.is_full, held: Rdata(held.bits().into()) }
    }

    fn local_piece_availability(
        &self,
        peer: &PublicKey,
        root: &Id,
        hashes: bool,
    ) -> Option<HeldPieces> {
        if let Some((_, held)) = self.node.content().ok()?.by_root(root) {
            return Some(HeldPieces::of(&held.tree, &Pieces::all(count(held.tree.size())), hashes));
        }
        if let Some(size) = self.find_part_size(peer, root) {
            let tree = Tree::new(size.into(), vec![*root])?;
            return Some(HeldPieces::of(&tree, &Pieces::all(1), hashes));
        }
        let transfer = self.find_transfer_by_root(root)?;
        let partial = transfer.partial.get()?;
        Some(HeldPieces::of(&partial.tree, &partial.pieces(), hashes))
    }

    fn answer_piece_request(&self, peer: &PublicKey, wanted: PieceOf) -> PieceAnswer {
        let PieceOf { root, piece, count } = wanted;
        let Some(size) = self.find_size_if_held(peer, &root, piece) else {
            return PieceAnswer::Absent;
        };
        let bytes = (piece..piece + count).map(|piece| length(size, piece)).sum();
        self.send_within_limit(peer, bytes, || self.read_pieces(&root, piece, count))
    }

    fn answer_blocks_request(&self, peer: &PublicKey, wanted: BlocksOf) -> PieceAnswer {
        let BlocksOf { root, range, can_wait } = wanted;
        let Some(size) = self.find_size_if_held(peer, &root, range.piece) else {
            return PieceAnswer::Absent;
        };
        if range.first + range.count > BlockRange::whole(size, range.piece).count {
            return PieceAnswer::Absent;
        }
        if can_wait
            && !lock(&self.transfers.first_copies).reserve(
                *peer,
                root,
                range,
                clock::monotonic_now(),
            )
        {
            return PieceAnswer::Elsewhere;
        }

        self.send_within_limit(peer, range.bytes(size).len(), || {
            if range.is_whole(size) {
                return self.read_pieces(&root, range.piece, 1);
            }
            let piece = self.load_hashed_piece(root, size, range.piece)?;
            let mut response = piece.bytes.get(range.bytes(size))?.to_vec();
            piece.leaves.append_proof(range, &mut response);
            Some(response)
        })
    }

    fn send_within_limit(
        &self,
        peer: &PublicKey,
        bytes: usize,
        read: impl FnOnce() -> Option<Vec<u8>>,
    ) -> PieceAnswer {
        if let Err(wait) = lock(&self.transfers.uploads).take(peer, bytes, clock::ticks()) {
            return PieceAnswer::Later(wait);
        }
        let Some(bytes) = read() else { return PieceAnswer::Absent };
        self.transfers.counts.uploaded.fetch_add(bytes.len() as u64, Ordering::Relaxed);
        PieceAnswer::Bytes(bytes)
    }

    /// The size of a content, if this node has one of its pieces, and the peer may have it.
    fn find_size_if_held(&self, peer: &PublicKey, root: &Id, piece: u32) -> Option<u64> {
        let stored = self
            .node
            .content()
            .ok()
            .and_then(|store| store.by_root(root))
            .map(|(_, held)| held.tree.size());
        let size =
            stored.or_else(|| self.find_part_size(peer, root).map(u64::from)).or_else(|| {
                let partial = self.find_transfer_by_root(root)?.partial.get()?.clone();
                partial.pieces().has(piece).then(|| partial.tree.size())
            });
        size.filter(|size| piece < count(*size))
    }

    /// The size of a content of one piece that a feature offers to a peer.
    fn find_part_size(&self, peer: &PublicKey, root: &Id) -> Option<u32> {
        hooks::features(&self.node).find_map(|feature| feature.piece_size(&self.node, peer, root))
    }

    /// A piece with the hashes of its blocks. A slow peer asks for one piece up to 64 times.
    fn load_hashed_piece(&self, root: Id, size: u64, piece: u32) -> Option<Arc<HashedPiece>> {
        if let Some(known) = lock(&self.transfers.hashed_pieces).get(&(root, piece)) {
            return Some(known.clone());
        }

        let bytes = self.read_pieces(&root, piece, 1)?;
        let hashed = Arc::new(HashedPiece { leaves: PieceLeaves::new(size, &bytes), bytes });
        lock(&self.transfers.hashed_pieces).put((root, piece), hashed.clone());
        Some(hashed)
    }

    /// Some pieces, as far as this node has them.
    fn read_pieces(&self, root: &Id, piece: u32, count: u32) -> Option<Vec<u8>> {
        let whole =
            match self.node.content().map(|store| store.read_verified_pieces(root, piece, count)) {
                Ok(Ok(bytes)) => bytes,
                Ok(Err(DamagedContent)) => {
                    // The check of the copies fetches the damaged pieces again.
                    self.transfers.copies.notify_one();
                    None
                }
                Err(_) => None,
            };
        whole
            .or_else(|| {
                let mut features = hooks::features(&self.node).filter(|_| piece == 0);
                features.find_map(|feature| feature.read_piece(&self.node, root))
            })
            .or_else(|| {
                let arriving = self.find_transfer_by_root(root)?;
                let partial = arriving.partial.get()?;
                let parts = (piece..piece + count).map_while(|piece| partial.piece(piece));
                Some(parts.collect::<Vec<_>>().concat()).filter(|bytes| !bytes.is_empty())
            })
    }

    /// The content with this root, if it is being fetched.
    fn find_transfer_by_root(&self, root: &Id) -> Option<Arc<ContentTransfer>> {
        lock(&self.transfers.running)
            .values()
            .find(|transfer| transfer.track.root == *root)
            .cloned()
    }
}
