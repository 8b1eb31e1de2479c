//! Moves content between this node and its peers (C3).
//!
//! [`djdns_content::fetch`] decides which peer sends which piece. Each content has a task of its own, which asks, checks
//! and stores. Unfinished contents are served as well, as far as they are here.

pub mod download;

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex, OnceLock,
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
    claims,
    claims::{ClaimsResponse, FileClaim},
    fetch::{Fetch, Outcome, PieceRequest},
    limits::*,
    message::{HeldPieces, HoldingOf, Inventory, InventoryOf, PieceAnswer, PieceOf, Request},
    pieces::Pieces,
    tree::{Tree, count, length},
    uploads::Uploads,
};
use djdns_os::{clock, runtime::spawn_blocking};
use djdns_page::{codec, entry::Rdata, rdata::Track};
use djdns_store::content::{ContentStore, DamagedContent, Partial, Pin};
use futures_util::{StreamExt, stream};
use tokio::{
    sync::{Notify, Semaphore, watch},
    task::JoinSet,
    time::{sleep, timeout},
};

use super::{PeersContext, PeersService, ability::RequestFamily, hooks, lock};
use crate::limits::*;

/// Contents that are being fetched, and what is sent and received.
pub struct ContentTransfers {
    running: Mutex<BTreeMap<Id, Arc<ContentTransfer>>>,
    places: Arc<Semaphore>,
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
    partial: OnceLock<Partial>,
    plan: Mutex<Option<Fetch>>,
    state: watch::Sender<ContentFetchStatus>,
    /// Peers that sent false pieces, and how many.
    liars: Mutex<BTreeMap<PublicKey, u32>>,
    /// Wakes the task when a reader has moved.
    moved: Notify,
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
            places: Arc::new(Semaphore::new(CONTENT_FETCHES_MAX)),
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
    pub fn download_throttle_delay(&self, bytes: u64, now: Tick) -> Duration {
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
        lock(&self.liars).iter().map(|(peer, count)| (*peer, *count)).collect()
    }

    /// Reads bytes from this place on, at most to the end of their piece, once they are here. The pieces from there on
    /// are fetched first.
    ///
    /// # Errors
    /// Why they will not come.
    pub async fn read(self: &Arc<ContentTransfer>, at: u64, most: usize) -> Result<Bytes, String> {
        let piece = u32::try_from(at / CONTENT_PIECE_BYTES as u64).unwrap_or(u32::MAX);
        let within = (at % CONTENT_PIECE_BYTES as u64) as usize;
        let length = length(self.track.size, piece).saturating_sub(within).min(most);
        let mut progress = self.progress();
        let is_here = || self.partial.get().is_some_and(|partial| partial.pieces().has(piece));
        while !is_here() {
            if let Some(plan) = &mut *lock(&self.plan) {
                plan.read_from(piece);
            }
            self.moved.notify_one();
            if let ContentFetchStatus::Failed(why) = &*progress.borrow_and_update() {
                return Err(why.clone());
            }
            progress.changed().await.map_err(|_| "the fetch has ended".to_owned())?;
        }
        let transfer = self.clone();
        let read = spawn_blocking(move || {
            let mut bytes = vec![0; length];
            let partial = transfer.partial.get()?;
            partial.read_at(&mut bytes, at).ok().map(|()| Bytes::from(bytes))
        });
        read.await.ok().flatten().ok_or_else(|| "the file cannot be read".to_owned())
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

impl PeersContext {
    /// Fetches a content.
    async fn run_content_fetch(
        self: &Arc<Self>,
        transfer: &Arc<ContentTransfer>,
    ) -> Result<(), String> {
        let begun = clock::monotonic_now();
        let listing = self.find_listing_pages(transfer.track.content).await;
        let tree = self.obtain_hash_tree(transfer, &listing).await?;
        transfer.record_source_seen();
        let shared = self.clone();
        let fetching = transfer.clone();
        let opened = spawn_blocking(move || {
            let store = shared.node.content().map_err(|failure| failure.message)?;
            let is_resumed = store.unfinished(&fetching.track.content).is_some();
            let space = (!is_resumed)
                .then(|| shared.node.make_space(tree.size(), fetching.pin.evictable_priority()));
            let _space = space.transpose().map_err(|error| error.to_string())?;
            let partial = store.start_fetch_with_pin(&fetching.track.content, tree, fetching.pin);
            partial.map_err(|error| error.to_string())
        });
        let partial = opened.await.map_err(|error| error.to_string())??;
        *lock(&transfer.plan) = Some(Fetch::new(partial.pieces()));
        let partial = transfer.partial.get_or_init(|| partial);
        transfer.set_status(ContentFetchStatus::Fetching(partial.pieces().held()));
        let mut asked_at = None;
        let mut saved_at = begun;
        let mut tasks: JoinSet<()> = JoinSet::new();
        let mut requests: JoinSet<()> = JoinSet::new();
        let mut place = None;
        while !partial.pieces().is_whole() {
            let now = clock::monotonic_now();
            if asked_at.is_none_or(|at| now >= at + CONTENT_ASKED_EVERY) {
                asked_at = Some(now);
                self.request_piece_availability(transfer, &listing, &mut tasks);
            }
            if now >= saved_at + CONTENT_SAVED_EVERY {
                saved_at = now;
                let fetching = transfer.clone();
                tasks.spawn(async move {
                    let _ = spawn_blocking(move || fetching.partial.get().map(Partial::save)).await;
                });
            }

            place = place.or_else(|| self.transfers.places.try_acquire().ok());
            for ask in transfer.next_requests(place.is_some(), now) {
                let shared = self.clone();
                let fetching = transfer.clone();
                requests.spawn(async move { shared.fetch_piece(&fetching, ask, begun).await });
            }
            // A download without a source must not delay other downloads.
            place = place.filter(|_| !requests.is_empty());

            // A reader, the end of a request or a new peer change what is requested next.
            tokio::select! {
                _ = tasks.join_next(), if !tasks.is_empty() => {}
                _ = requests.join_next(), if !requests.is_empty() => {}
                () = transfer.moved.notified() => {}
                () = sleep(Duration::from_millis(200)) => {}
            }
        }
        tasks.shutdown().await;
        requests.shutdown().await;
        drop(place);
        let shared = self.clone();
        let fetching = transfer.clone();
        let finished = spawn_blocking(move || {
            let store = shared.node.content().map_err(|failure| failure.message)?;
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

    /// The tree of a content: from an interrupted fetch, or else from a peer.
    async fn obtain_hash_tree(
        self: &Arc<Self>,
        transfer: &ContentTransfer,
        listing: &[Id],
    ) -> Result<Tree, String> {
        let Track { root, size, content, .. } = &transfer.track;
        let known = self.node.content().ok().and_then(|store| store.unfinished(content));
        if let Some(tree) = known.filter(|tree| tree.root() == *root && tree.size() == *size) {
            return Ok(tree);
        }
        loop {
            let mut sources = self.transfers.sources.subscribe();
            let peers = self.content_peers(listing);
            // A silent peer must not hold up the rest. Each request has a task, so that a peer can say that it does not
            // understand it.
            let ask = |peer: PublicKey| {
                let shared = self.clone();
                let request = Request::Holding(HoldingOf { root: *root, hashes: true });
                self.runtime
                    .spawn(async move { shared.send_content_request(&peer, &request).await })
            };
            let mut answers =
                stream::iter(peers.clone()).map(ask).buffer_unordered(CONTENT_TREE_PEERS_MAX);
            while let Some(answer) = answers.next().await {
                let answer = answer.ok().flatten();
                let holding =
                    answer.and_then(|bytes| codec::decode::<HeldPieces>(&bytes, bytes.len()).ok());
                if let Some(tree) = holding.and_then(|holding| holding.tree(root, *size)) {
                    return Ok(tree);
                }
            }
            transfer.set_status(ContentFetchStatus::Waiting(
                PeerError::NoPeerHasContent { connected: peers.len() }.to_string(),
            ));
            lock(&transfer.activity).is_absent = true;
            // A new peer may have it.
            sleep(CONTENT_FAST).await;
            let _ = timeout(CONTENT_ASKED_EVERY, sources.changed()).await;
        }
    }

    /// Asks the peers what they have of a content.
    fn request_piece_availability(
        self: &Arc<Self>,
        transfer: &Arc<ContentTransfer>,
        listing: &[Id],
        tasks: &mut JoinSet<()>,
    ) {
        let peers = self.content_peers(listing);
        if let Some(plan) = &mut *lock(&transfer.plan) {
            let left: Vec<PublicKey> =
                plan.peers().filter(|peer| !peers.contains(peer)).copied().collect();
            left.iter().for_each(|peer| plan.peer_left(peer));
        }
        for peer in peers {
            let shared = self.clone();
            let fetching = transfer.clone();
            tasks.spawn(async move {
                let root = fetching.track.root;
                let request = Request::Holding(HoldingOf { root, hashes: false });
                let answer = shared.send_content_request(&peer, &request).await;
                let holding =
                    answer.and_then(|bytes| codec::decode::<HeldPieces>(&bytes, bytes.len()).ok());
                let whole = count(fetching.track.size);
                let pieces = holding.and_then(|holding| holding.pieces());
                if let Some(pieces) = pieces.filter(|pieces| pieces.count() == whole)
                    && let Some(plan) = &mut *lock(&fetching.plan)
                {
                    plan.peer_has(peer, pieces);
                }
            });
        }
    }

    async fn fetch_piece(
        self: Arc<Self>,
        transfer: &Arc<ContentTransfer>,
        ask: PieceRequest,
        begun: Tick,
    ) {
        let wait = self
            .transfers
            .download_throttle_delay(CONTENT_PIECE_BYTES as u64, clock::monotonic_now());
        // Even a sleep without length lasts until the timer's next millisecond.
        if !wait.is_zero() {
            sleep(wait).await;
        }
        let request = Request::Piece(PieceOf {
            root: transfer.track.root,
            piece: ask.piece,
            count: ask.count,
        });
        // On a slow line a piece takes longer than a reader waits without news.
        let on_progress = |_| lock(&transfer.activity).advanced_at = clock::monotonic_now();
        let answer = self
            .request_if_supported_with_progress(
                &ask.peer,
                RequestFamily::Content,
                request.encode(),
                request.answer_bytes_max(),
                CONTENT_PATIENCE,
                &on_progress,
            )
            .await;
        let outcome = match answer.and_then(PieceAnswer::decode) {
            None => Outcome::Failed,
            Some(PieceAnswer::Absent) => Outcome::Absent,
            Some(PieceAnswer::Later(wait)) => Outcome::Later(wait.into()),
            Some(PieceAnswer::Bytes(bytes)) => {
                self.transfers.counts.downloaded.fetch_add(bytes.len() as u64, Ordering::Relaxed);
                let fetching = transfer.clone();
                let stored = spawn_blocking(move || {
                    let partial = fetching.partial.get()?;
                    let parts = bytes.chunks(CONTENT_PIECE_BYTES).take(ask.count as usize);
                    let mut stored = 0;
                    for (piece, bytes) in (ask.piece..).zip(parts) {
                        match partial.put(piece, bytes) {
                            Ok(true) => stored += 1,
                            Ok(false) => return Some(Ok(Outcome::False(stored))),
                            Err(error) => return Some(Err(error)),
                        }
                    }
                    Some(Ok(Outcome::Stored(stored)))
                });
                match stored.await {
                    Ok(Some(Ok(outcome))) => {
                        if let Outcome::False(stored) = outcome {
                            self.record_corrupt_piece(transfer, &ask.peer, ask.piece + stored);
                        }
                        outcome
                    }
                    Ok(Some(Err(error))) => {
                        transfer.set_status(ContentFetchStatus::Waiting(error.to_string()));
                        // The disk may have space again later.
                        sleep(CONTENT_REST).await;
                        Outcome::Dropped
                    }
                    _ => Outcome::Dropped,
                }
            }
        };
        let now = clock::monotonic_now();
        let held = lock(&transfer.plan).as_mut().map(|plan| {
            plan.ended(ask, outcome, now.0);
            plan.have().held()
        });
        if let Outcome::Stored(stored) | Outcome::False(stored) = outcome {
            if stored > 0 {
                lock(&transfer.activity).advanced_at = now;
            }
            if held == Some(stored) {
                self.transfers
                    .counts
                    .retrieval
                    .store(to_millis(now.since(begun)), Ordering::Relaxed);
            }
            transfer.set_status(ContentFetchStatus::Fetching(held.unwrap_or_default()));
        }
    }

    fn record_corrupt_piece(&self, transfer: &ContentTransfer, peer: &PublicKey, piece: u32) {
        *lock(&transfer.liars).entry(*peer).or_default() += 1;
        let content = transfer.track.content.short();
        tracing::warn!(%peer, %content, piece, "a peer sent an invalid piece of content");
    }

    pub async fn send_content_request(
        &self,
        peer: &PublicKey,
        request: &Request,
    ) -> Option<Vec<u8>> {
        let bytes = request.encode();
        let most = request.answer_bytes_max();
        self.request_if_supported(peer, RequestFamily::Content, bytes, most, CONTENT_PATIENCE).await
    }

    /// Answers a request for content. `None` if it is malformed.
    pub(super) fn answer_content_request(
        &self,
        peer: &PublicKey,
        request: &[u8],
    ) -> Option<Vec<u8>> {
        if let Some(files) = claims::decode_request(request) {
            return Some(codec::encode(&self.build_claims_response(&files)));
        }

        Some(match Request::decode(request)? {
            Request::Holding(HoldingOf { root, hashes }) => codec::encode(
                &self.local_piece_availability(&root, hashes).unwrap_or_else(HeldPieces::none),
            ),
            Request::Piece(wanted) => self.answer_piece_request(peer, wanted).encode(),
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

    fn local_piece_availability(&self, root: &Id, hashes: bool) -> Option<HeldPieces> {
        if let Some((_, held)) = self.node.content().ok()?.by_root(root) {
            return Some(HeldPieces::of(&held.tree, &Pieces::all(count(held.tree.size())), hashes));
        }
        if let Some(size) =
            hooks::features(&self.node).find_map(|feature| feature.piece_size(&self.node, root))
        {
            let tree = Tree::new(size.into(), vec![*root])?;
            return Some(HeldPieces::of(&tree, &Pieces::all(1), hashes));
        }
        let transfer = self.find_transfer_by_root(root)?;
        let partial = transfer.partial.get()?;
        Some(HeldPieces::of(&partial.tree, &partial.pieces(), hashes))
    }

    fn answer_piece_request(&self, peer: &PublicKey, wanted: PieceOf) -> PieceAnswer {
        let PieceOf { root, piece, count } = wanted;
        let size = hooks::features(&self.node)
            .find_map(|feature| feature.piece_size(&self.node, &root))
            .filter(|_| piece == 0);
        let bytes = size.map_or(CONTENT_PIECE_BYTES * count as usize, |size| size as usize);
        if let Err(wait) = lock(&self.transfers.uploads).take(peer, bytes, clock::ticks()) {
            return PieceAnswer::Later(wait);
        }
        let whole = match self
            .node
            .content()
            .map(|store| store.read_verified_pieces(&root, piece, count))
        {
            Ok(Ok(bytes)) => bytes,
            Ok(Err(DamagedContent)) => {
                // The check of the copies fetches the damaged pieces again.
                self.transfers.copies.notify_one();
                None
            }
            Err(_) => None,
        };
        let bytes = whole
            .or_else(|| {
                let size = size?;
                hooks::features(&self.node)
                    .find_map(|feature| feature.read_piece(&self.node, root, size))
            })
            .or_else(|| {
                let arriving = self.find_transfer_by_root(&root)?;
                let partial = arriving.partial.get()?;
                let parts = (piece..piece + count).map_while(|piece| partial.piece(piece));
                Some(parts.collect::<Vec<_>>().concat()).filter(|bytes| !bytes.is_empty())
            });
        let sent = bytes.as_ref().map_or(0, Vec::len) as u64;
        self.transfers.counts.uploaded.fetch_add(sent, Ordering::Relaxed);
        bytes.map_or(PieceAnswer::Absent, PieceAnswer::Bytes)
    }

    /// The content with this root, if it is being fetched.
    fn find_transfer_by_root(&self, root: &Id) -> Option<Arc<ContentTransfer>> {
        lock(&self.transfers.running)
            .values()
            .find(|transfer| transfer.track.root == *root)
            .cloned()
    }
}
