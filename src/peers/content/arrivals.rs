//! Verifies the bytes that peers send for one content, and keeps the blocks of unfinished pieces for its readers (C3).

use std::{collections::BTreeMap, ops::Range, sync::Mutex};

use bytes::Bytes;
use djdns_base::{key::PublicKey, util::mutex::lock};
use djdns_content::{
    blocks::{BLOCKS_PER_PIECE, BlockRange, verify_blocks},
    limits::{CONTENT_BLOCK_BYTES, CONTENT_PIECE_BYTES},
    scheduler::{Fetch, Outcome},
    tree::Tree,
};
use tokio::sync::watch;

/// Where the whole pieces of a content go.
pub trait PieceSink: Send + Sync {
    /// Verifies and stores a piece. May block.
    fn put(&self, piece: u32, bytes: &[u8]) -> SinkOutcome;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SinkOutcome {
    Stored,
    False,
    /// The disk has refused it.
    Dropped,
}

pub(super) struct Arrivals {
    pub tree: Tree,
    sink: Box<dyn PieceSink>,
    /// The verified blocks of unfinished pieces, counted from the beginning of the content.
    blocks: Mutex<BTreeMap<u32, Bytes>>,
    /// Held while a response is stored, so that exactly one response completes a piece.
    storing: Mutex<()>,
    pub changed: watch::Sender<()>,
    /// The peers that have sent false bytes, and how often.
    pub liars: Mutex<BTreeMap<PublicKey, u32>>,
}

impl Arrivals {
    pub(super) fn new(tree: Tree, sink: Box<dyn PieceSink>) -> Arrivals {
        let changed = watch::Sender::new(());
        Arrivals {
            tree,
            sink,
            blocks: Mutex::default(),
            storing: Mutex::default(),
            changed,
            liars: Mutex::default(),
        }
    }

    /// Verifies and keeps the bytes of a response. May block.
    pub(super) fn store_response(&self, fetch: &Fetch, response: Bytes) -> Outcome {
        let outcome = match fetch.range.is_whole(self.tree.size()) {
            true => self.store_pieces(fetch, &response),
            false => self.store_blocks(fetch.range, &response),
        };
        if let Outcome::False(stored) = outcome {
            *lock(&self.liars).entry(fetch.peer).or_default() += 1;
            let (peer, root, piece) =
                (fetch.peer, self.tree.root().short(), fetch.range.piece + stored);
            tracing::warn!(%peer, %root, piece, "a peer sent an invalid piece of content");
        }

        self.changed.send_replace(());
        outcome
    }

    /// The verified bytes at the beginning of a range, if they are at least `least`.
    pub(super) fn read_blocks(&self, range: Range<u64>, least: usize) -> Option<Bytes> {
        let block_bytes = CONTENT_BLOCK_BYTES as u64;
        let blocks = lock(&self.blocks);
        let numbers = (range.start / block_bytes) as u32..range.end.div_ceil(block_bytes) as u32;
        let run: Vec<&[u8]> = numbers.map_while(|number| Some(&blocks.get(&number)?[..])).collect();

        let skipped = (range.start % block_bytes) as usize;
        let length = run
            .iter()
            .map(|block| block.len())
            .sum::<usize>()
            .saturating_sub(skipped)
            .min((range.end - range.start) as usize);
        (length >= least.max(1)).then(|| Bytes::from(run.concat()).slice(skipped..skipped + length))
    }

    fn store_pieces(&self, fetch: &Fetch, response: &[u8]) -> Outcome {
        let _storing = lock(&self.storing);
        let mut stored = 0;
        for bytes in response.chunks(CONTENT_PIECE_BYTES).take(fetch.pieces as usize) {
            match self.put_piece(fetch.range.piece + stored, bytes) {
                SinkOutcome::Stored => stored += 1,
                SinkOutcome::False => return Outcome::False(stored),
                SinkOutcome::Dropped => return Outcome::Dropped,
            }
        }
        Outcome::Stored(stored)
    }

    fn store_blocks(&self, range: BlockRange, response: &Bytes) -> Outcome {
        if !verify_blocks(&self.tree, range, response) {
            return Outcome::False(0);
        }
        let base = range.piece * BLOCKS_PER_PIECE;
        let bytes = &response[..range.bytes(self.tree.size()).len()];
        let new: BTreeMap<u32, Bytes> = (base + range.first..)
            .zip(bytes.chunks(CONTENT_BLOCK_BYTES).map(|block| response.slice_ref(block)))
            .collect();

        let _storing = lock(&self.storing);
        let mut blocks = lock(&self.blocks);
        let numbers = base..base + BlockRange::whole(self.tree.size(), range.piece).count;
        let whole: Option<Vec<Bytes>> =
            numbers.map(|number| new.get(&number).or(blocks.get(&number)).cloned()).collect();
        let Some(whole) = whole else {
            blocks.extend(new);
            return Outcome::Stored(1);
        };

        drop(blocks);
        // If the piece is not stored, the new blocks stay missing. So a later response completes it again.
        match self.put_piece(range.piece, &whole.concat()) {
            SinkOutcome::Stored => Outcome::Stored(1),
            SinkOutcome::False => Outcome::False(0),
            SinkOutcome::Dropped => Outcome::Dropped,
        }
    }

    fn put_piece(&self, piece: u32, bytes: &[u8]) -> SinkOutcome {
        let outcome = self.sink.put(piece, bytes);
        if outcome == SinkOutcome::Stored {
            lock(&self.blocks).retain(|number, _| number / BLOCKS_PER_PIECE != piece);
        }
        outcome
    }
}
