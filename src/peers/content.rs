//! Moves content between this node and its peers (C3).
//!
//! [`scheduling`] requests the bytes of all songs and sites, [`arrivals`] verifies them, and [`serving`] answers peers. This file
//! fetches a file of the content store: it gets the file's tree, and stores its pieces. [`download`] has the readers of such a transfer.

pub mod arrivals;
pub mod download;
pub mod scheduling;
mod serving;

use std::{
    collections::BTreeMap,
    num::NonZeroUsize,
    sync::{
        Arc, Mutex, OnceLock, Weak,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use djdns_api::error::peer::PeerError;
use djdns_base::{
    id::Id,
    key::PublicKey,
    time::{Tick, to_millis},
};
use djdns_content::{
    first_copies::FirstCopies,
    limits::*,
    message::{HoldingOf, Request},
    pieces::Pieces,
    scheduler::Urgency,
    tree::{Tree, length},
    uploads::Uploads,
};
use djdns_os::{clock, runtime::spawn_blocking};
use djdns_page::rdata::Track;
use djdns_store::content::{Partial, Pin};
use futures_util::{StreamExt, stream};
use lru::LruCache;
use tokio::{
    sync::{Notify, watch},
    time::{sleep, timeout},
};

use self::{
    arrivals::{PieceSink, SinkOutcome},
    scheduling::{PieceDownload, SCHEDULER_INTERVAL},
};
use super::{PeersContext, PeersService, lock};
use crate::limits::*;

/// Pieces whose blocks are hashed and kept for peers (choice: 8 MiB, for as many slow peers).
const HASHED_PIECES_MAX: NonZeroUsize = NonZeroUsize::new(8).unwrap();

/// Contents that are being fetched, and what is sent and received.
pub struct ContentTransfers {
    running: Mutex<BTreeMap<Id, Arc<ContentTransfer>>>,
    work: Mutex<scheduling::ScheduledWork>,
    first_copies: Mutex<FirstCopies>,
    hashed_pieces: Mutex<LruCache<(Id, u32), Arc<serving::HashedPiece>>>,
    uploads: Mutex<Uploads>,
    /// Bytes per second that all fetches together may receive; 0 without a limit.
    download: AtomicU64,
    /// When the next piece may be requested, in milliseconds of the monotonic clock.
    next_download: Mutex<Tick>,
    /// Wakes the task that looks whether enough copies exist.
    pub copies: Notify,
    /// Changes when a peer connects, or shows a page whose files it may then be asked for (N21).
    pub sources: watch::Sender<()>,
    pub counts: TransferCounters,
}

/// Counters for metrics.
#[derive(Default)]
pub struct TransferCounters {
    pub downloaded: AtomicU64,
    pub uploaded: AtomicU64,
    /// Milliseconds from the request of the last content to its first piece.
    pub retrieval: AtomicU64,
    /// Milliseconds from the start to the first peer.
    pub discovery: AtomicU64,
}

/// A content that is being fetched.
pub struct ContentTransfer {
    pub track: Track,
    pin: Pin,
    partial: OnceLock<Arc<Partial>>,
    /// Set once the tree is known. The transfer's task owns it.
    download: OnceLock<Weak<PieceDownload>>,
    state: watch::Sender<ContentFetchStatus>,
    /// Peers that sent false pieces, and how many.
    liars: Mutex<Vec<(PublicKey, u32)>>,
    cancelled: Notify,
    activity: Mutex<download::TransferActivity>,
}

/// How far a content is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ContentFetchStatus {
    /// No peer has sent anything of it yet. The reason is a sentence.
    Waiting(String),
    /// Pieces that are here.
    Fetching(u32),
    /// The content is stored.
    Done,
    /// The content cannot be had. The reason is a sentence.
    Failed(String),
}

impl Default for ContentTransfers {
    fn default() -> ContentTransfers {
        ContentTransfers {
            running: Mutex::default(),
            work: Mutex::default(),
            first_copies: Mutex::default(),
            hashed_pieces: Mutex::new(LruCache::new(HASHED_PIECES_MAX)),
            uploads: Mutex::default(),
            download: AtomicU64::new(0),
            next_download: Mutex::default(),
            copies: Notify::new(),
            sources: watch::Sender::new(()),
            counts: TransferCounters::default(),
        }
    }
}

impl ContentTransfers {
    /// Sets how many bytes per second are sent and received.
    pub fn set_rates(&self, (upload, download): (Option<u64>, Option<u64>)) {
        lock(&self.uploads).set_rate(upload);
        self.download.store(download.unwrap_or(0), Ordering::Relaxed);
    }

    /// The time until this many more bytes may be requested.
    fn download_throttle_delay(&self, bytes: u64, now: Tick) -> Duration {
        let Some(spacing) = (bytes * 1000).checked_div(self.download.load(Ordering::Relaxed))
        else {
            return Duration::ZERO;
        };
        let mut next = lock(&self.next_download);
        let at = (*next).max(now);
        *next = at + Duration::from_millis(spacing);
        at.since(now)
    }
}

impl ContentTransfer {
    /// How far it is, now and later.
    pub fn progress(&self) -> watch::Receiver<ContentFetchStatus> {
        self.state.subscribe()
    }

    /// The peers that sent false pieces, and how many.
    pub fn liars(&self) -> Vec<(PublicKey, u32)> {
        lock(&self.liars).clone()
    }

    /// Reads bytes from this place on, at most to the end of their piece, once any are here. `urgent` bytes are fetched before all others.
    ///
    /// # Errors
    /// Why they will not come.
    async fn read(&self, at: u64, most: usize, urgent: usize) -> Result<Bytes, String> {
        let piece = u32::try_from(at / CONTENT_PIECE_BYTES as u64).unwrap_or(u32::MAX);
        let within = (at % CONTENT_PIECE_BYTES as u64) as usize;
        let length = length(self.track.size, piece).saturating_sub(within).min(most);
        let mut progress = self.progress();
        let mut want = None;

        let partial = loop {
            let download = self.running_download();
            let mut changes = download.as_deref().map(PieceDownload::changes);
            if let Some(bytes) = download
                .as_ref()
                .and_then(|download| download.read_blocks(at..at + length as u64, 1))
            {
                return Ok(bytes);
            }
            if let Some(partial) = self.partial.get().filter(|partial| partial.pieces().has(piece))
            {
                break partial.clone();
            }
            if let ContentFetchStatus::Failed(why) = &*progress.borrow_and_update() {
                return Err(why.clone());
            }

            let end = self.track.size.min(at + urgent as u64);
            want = want.or_else(|| Some(download?.want(at..end, Urgency::Waiting)));
            tokio::select! {
                changed = progress.changed() => changed.map_err(|_| "the fetch has ended".to_owned())?,
                Some(()) = async { changes.as_mut()?.changed().await.ok() } => {}
            }
        };

        let read = spawn_blocking(move || {
            let mut bytes = vec![0; length];
            partial.read_at(&mut bytes, at).ok().map(|()| Bytes::from(bytes))
        });
        read.await.ok().flatten().ok_or_else(|| "the file cannot be read".to_owned())
    }

    fn running_download(&self) -> Option<Arc<PieceDownload>> {
        self.download.get()?.upgrade()
    }

    /// The pieces that are here, once a peer has the content.
    fn stored_piece_count(&self) -> Option<u32> {
        Some(self.partial.get()?.pieces().held())
    }

    fn set_status(&self, progress: ContentFetchStatus) {
        self.state.send_if_modified(|state| {
            let is_new = *state != progress;
            *state = progress;
            is_new
        });
    }
}

impl PeersService {
    /// The transfers of content.
    pub fn transfers(&self) -> &ContentTransfers {
        &self.shared.transfers
    }

    /// The fetch of a content, if one is running.
    pub fn transfer(&self, content: &Id) -> Option<Arc<ContentTransfer>> {
        lock(&self.shared.transfers.running).get(content).cloned()
    }

    /// Stops fetching a content.
    pub fn cancel_content(&self, content: &Id) {
        if let Some(transfer) = lock(&self.shared.transfers.running).remove(content) {
            transfer.cancelled.notify_one();
        }
    }
}

/// A peer, and the pieces that it has said it has.
type KnownHolder = (PublicKey, Option<Pieces>);

/// Stores the pieces of a transfer, and reports a disk that refuses them.
struct PartialSink {
    partial: Arc<Partial>,
    status: watch::Sender<ContentFetchStatus>,
}

impl PieceSink for PartialSink {
    fn put(&self, piece: u32, bytes: &[u8]) -> SinkOutcome {
        match self.partial.put(piece, bytes) {
            Ok(true) => SinkOutcome::Stored,
            Ok(false) => SinkOutcome::False,
            Err(error) => {
                self.status.send_replace(ContentFetchStatus::Waiting(error.to_string()));
                SinkOutcome::Dropped
            }
        }
    }
}

impl PeersContext {
    /// Fetches a content.
    async fn run_content_fetch(
        self: &Arc<Self>,
        transfer: &Arc<ContentTransfer>,
    ) -> Result<(), String> {
        let begun = clock::monotonic_now();
        let listing = self.find_listing_pages(transfer.track.content).await;
        let (tree, holder) = self.obtain_hash_tree(transfer, &listing).await?;
        transfer.record_source_seen();
        let shared = self.clone();
        let fetching = transfer.clone();
        let opened = spawn_blocking(move || {
            let store = shared.node.content().map_err(|failure| failure.to_string())?;
            let is_resumed = store.unfinished(&fetching.track.content).is_some();
            let space = (!is_resumed)
                .then(|| shared.node.make_space(tree.size(), fetching.pin.evictable_priority()));
            let _space = space.transpose().map_err(|error| error.to_string())?;
            let partial = store.start_fetch_with_pin(&fetching.track.content, tree, fetching.pin);
            partial.map_err(|error| error.to_string())
        });
        let partial = opened.await.map_err(|error| error.to_string())??;
        let partial = transfer.partial.get_or_init(|| Arc::new(partial));
        self.fetch_missing_pieces(transfer, partial, holder, begun).await;

        let shared = self.clone();
        let fetching = transfer.clone();
        let finished = spawn_blocking(move || {
            let store = shared.node.content().map_err(|failure| failure.to_string())?;
            let partial = fetching
                .partial
                .get()
                .ok_or("the download cannot be finished: its temporary file is missing")?;
            let finished = store.finish_fetch(partial, fetching.pin, shared.node.now());
            finished.map_err(|error| error.to_string())
        });
        match finished.await.map_err(|error| error.to_string())?? {
            true => {
                let shared = self.clone();
                let content = transfer.track.content;
                // A slow disk delays neither the player nor the command.
                self.runtime.spawn_blocking(move || {
                    let synced = shared.node.content().map(|store| store.sync(&content));
                    if let Ok(Err(error)) = synced {
                        tracing::warn!(%error, "fetched content could not be flushed to disk");
                    }
                });
                Ok(())
            }
            false => Err(format!(
                "the page's record is false: every piece matches the record, but together they are not the \
                 content {}",
                transfer.track.content
            )),
        }
    }

    /// Returns when all pieces are stored.
    async fn fetch_missing_pieces(
        self: &Arc<Self>,
        transfer: &ContentTransfer,
        partial: &Arc<Partial>,
        holder: Option<KnownHolder>,
        begun: Tick,
    ) {
        let sink =
            Box::new(PartialSink { partial: partial.clone(), status: transfer.state.clone() });
        let download = PieceDownload::start(
            self,
            transfer.track.content,
            partial.tree.clone(),
            partial.pieces(),
            sink,
        );
        let download = Arc::new(download);
        transfer.download.get_or_init(|| Arc::downgrade(&download));
        if let Some((peer, pieces)) = holder {
            download.record_holding(peer, pieces);
        }
        let urgency =
            if transfer.pin == Pin::Copy { Urgency::Background } else { Urgency::Requested };
        let _want = download.want(0..transfer.track.size, urgency);

        let mut changes = download.changes();
        let mut reported = None;
        let mut saved_at = begun;
        loop {
            let (now, pieces, prospects) =
                (clock::monotonic_now(), partial.pieces(), download.prospects());
            transfer.record_prospects(prospects);
            *lock(&transfer.liars) = download.liars();
            if reported == Some(0) && pieces.held() > 0 {
                self.transfers
                    .counts
                    .retrieval
                    .store(to_millis(now.since(begun)), Ordering::Relaxed);
            }
            if reported.replace(pieces.held()) != reported {
                transfer.set_status(ContentFetchStatus::Fetching(pieces.held()));
            }
            if pieces.is_whole() {
                return;
            }

            if now >= saved_at + CONTENT_SAVED_EVERY {
                saved_at = now;
                let partial = partial.clone();
                let _ = spawn_blocking(move || partial.save()).await;
            }
            let _ = timeout(SCHEDULER_INTERVAL, changes.changed()).await;
        }
    }

    /// The tree of a content: from an interrupted fetch, or else from a peer.
    async fn obtain_hash_tree(
        self: &Arc<Self>,
        transfer: &ContentTransfer,
        listing: &[Id],
    ) -> Result<(Tree, Option<KnownHolder>), String> {
        let Track { root, size, content, .. } = &transfer.track;
        let known = self.node.content().ok().and_then(|store| store.unfinished(content));
        if let Some(tree) = known.filter(|tree| tree.root() == *root && tree.size() == *size) {
            return Ok((tree, None));
        }
        loop {
            let mut sources = self.transfers.sources.subscribe();
            let peers = self.content_peers(listing);
            // A silent peer must not hold up the rest. Each request has a task, so that a peer can say that it does not
            // understand it.
            let ask = |peer: PublicKey| {
                let shared = self.clone();
                let question = HoldingOf { root: *root, hashes: true };
                self.runtime.spawn(async move {
                    Some((peer, shared.request_holding(&peer, question).await?))
                })
            };
            let mut answers =
                stream::iter(peers.clone()).map(ask).buffer_unordered(CONTENT_TREE_PEERS_MAX);
            while let Some(answer) = answers.next().await {
                if let Ok(Some((peer, holding))) = answer
                    && let Some(tree) = holding.tree(root, *size)
                {
                    return Ok((tree, Some((peer, holding.pieces()))));
                }
            }
            transfer.set_status(ContentFetchStatus::Waiting(
                PeerError::NoPeerHasContent { connected: peers.len() }.message().to_text(),
            ));
            lock(&transfer.activity).is_absent = true;
            // A new peer may have it.
            sleep(SCHEDULER_INTERVAL).await;
            let _ = timeout(CONTENT_ASKED_EVERY, sources.changed()).await;
        }
    }

    pub async fn send_content_request(
        &self,
        peer: &PublicKey,
        request: &Request,
    ) -> Option<Vec<u8>> {
        let bytes = request.encode();
        let most = request.answer_bytes_max();
        self.ask_peer(peer, bytes, most, CONTENT_PATIENCE).await
    }
}
