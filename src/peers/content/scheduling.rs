//! Carries out what [`djdns_content::scheduler`] decides: the requests for all songs and sites that are being fetched (C3).

use std::{
    collections::BTreeMap,
    ops::Range,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use bytes::Bytes;
use djdns_base::{id::Id, key::PublicKey, util::mutex::lock};
use djdns_content::{
    limits::CONTENT_PATIENCE,
    message::{BlocksOf, HeldPieces, HoldingOf, PieceAnswer, PieceOf, Request},
    pieces::Pieces,
    scheduler::{
        Action, ContentId, Fetch, Outcome, Prospects, RequestId, Scheduler, Urgency, WantId,
    },
    tree::Tree,
};
use djdns_os::{clock, runtime::spawn_blocking};
use djdns_page::codec;
use tokio::{
    sync::{oneshot, watch},
    task::AbortHandle,
    time::{sleep, timeout},
};

use super::arrivals::{Arrivals, PieceSink};
use crate::PeersContext;

/// The interval at which the scheduler looks at the time (choice: a fraction of its shortest pause).
pub const SCHEDULER_INTERVAL: Duration = Duration::from_millis(200);
/// How long it is remembered which peers have a group (choice: a person reads a page, and follows a link).
const GROUP_LINGER: Duration = Duration::from_secs(30);

/// The scheduler, and what its ids stand for.
#[derive(Default)]
pub(super) struct ScheduledWork {
    scheduler: Scheduler,
    arrivals: BTreeMap<ContentId, Arc<Arrivals>>,
    tasks: BTreeMap<RequestId, AbortHandle>,
}

/// A content whose wanted bytes are being fetched. Dropping it ends its requests.
pub struct PieceDownload {
    peers: Arc<PeersContext>,
    id: ContentId,
    arrivals: Arc<Arrivals>,
}

/// A reader's interest in some bytes, until it is dropped.
pub struct WantGuard {
    peers: Arc<PeersContext>,
    id: WantId,
}

impl PieceDownload {
    /// `group` is what the pages list: the content itself, or the manifest of its site.
    pub fn start(
        peers: &Arc<PeersContext>,
        group: Id,
        tree: Tree,
        have: Pieces,
        sink: Box<dyn PieceSink>,
    ) -> PieceDownload {
        let arrivals = Arc::new(Arrivals::new(tree, sink));
        let mut work = lock(&peers.transfers.work);
        let (id, is_new_group) =
            work.scheduler.open(group, arrivals.tree.size(), have, clock::monotonic_now());
        work.arrivals.insert(id, arrivals.clone());
        drop(work);

        if is_new_group {
            peers.runtime.spawn(peers.clone().watch_group(group));
        }
        PieceDownload { peers: peers.clone(), id, arrivals }
    }

    pub fn want(&self, bytes: Range<u64>, urgency: Urgency) -> WantGuard {
        let id = self.peers.schedule(|work| work.scheduler.add_want(self.id, bytes, urgency));
        WantGuard { peers: self.peers.clone(), id }
    }

    /// The verified bytes at the beginning of a range in an unfinished piece, if they are at least `least`.
    pub fn read_blocks(&self, range: Range<u64>, least: usize) -> Option<Bytes> {
        self.arrivals.read_blocks(range, least)
    }

    /// Changes after each response.
    pub fn changes(&self) -> watch::Receiver<()> {
        self.arrivals.changed.subscribe()
    }

    pub fn prospects(&self) -> Prospects {
        lock(&self.peers.transfers.work).scheduler.prospects(self.id)
    }

    pub(super) fn record_holding(&self, peer: PublicKey, pieces: Option<Pieces>) {
        self.peers.schedule(|work| {
            work.scheduler.record_holding(self.id, peer, pieces, clock::monotonic_now());
        });
    }

    /// The peers that have sent false bytes, and how often.
    pub(super) fn liars(&self) -> Vec<(PublicKey, u32)> {
        lock(&self.arrivals.liars).clone().into_iter().collect()
    }
}

impl Drop for PieceDownload {
    fn drop(&mut self) {
        self.peers.schedule(|work| {
            work.scheduler.close(self.id, clock::monotonic_now());
            work.arrivals.remove(&self.id);
        });
    }
}

impl Drop for WantGuard {
    fn drop(&mut self) {
        lock(&self.peers.transfers.work).scheduler.remove_want(self.id);
    }
}

impl PeersContext {
    /// Reports an event to the scheduler, and starts or stops the requests that follow from it.
    fn schedule<T>(self: &Arc<Self>, report: impl FnOnce(&mut ScheduledWork) -> T) -> T {
        let mut work = lock(&self.transfers.work);
        let result = report(&mut work);
        self.carry_out_actions(&mut work);
        result
    }

    fn carry_out_actions(self: &Arc<Self>, work: &mut ScheduledWork) {
        // A peer answers in the order of the streams, so each task lets the one before it open its stream first.
        let mut turn: Option<oneshot::Receiver<()>> = None;
        for action in work.scheduler.poll(clock::monotonic_now()) {
            match action {
                Action::Cancel(id) => work.tasks.remove(&id).iter().for_each(AbortHandle::abort),
                Action::Survey { id, peer, content } => {
                    let Some(arrivals) = work.arrivals.get(&content) else { continue };
                    self.runtime.spawn(self.clone().survey(id, peer, arrivals.clone()));
                }
                Action::Fetch(id, fetch) => {
                    let Some(arrivals) = work.arrivals.get(&fetch.content).cloned() else {
                        continue;
                    };
                    let (own_turn, next_turn) = oneshot::channel();
                    let (peers, earlier) = (self.clone(), turn.replace(next_turn));
                    let task = self.runtime.spawn(async move {
                        if let Some(earlier) = earlier {
                            let _ = earlier.await;
                        }
                        drop(own_turn);
                        let outcome = peers.fetch_bytes(id, fetch, arrivals).await;
                        peers.schedule(|work| {
                            work.tasks.remove(&id);
                            work.scheduler.end_fetch(id, outcome, clock::monotonic_now());
                        });
                    });
                    work.tasks.insert(id, task.abort_handle());
                }
            }
        }
    }

    /// Tells the scheduler which peers may be asked for a group, until the group has had no content for a while.
    async fn watch_group(self: Arc<Self>, group: Id) {
        let listing = self.find_listing_pages(group).await;
        let mut sources = self.transfers.sources.subscribe();
        let mut used_at = clock::monotonic_now();
        loop {
            let peers = self.content_peers(&listing).into_iter().collect();
            let has_ended = self.schedule(|ScheduledWork { scheduler, .. }| {
                let now = clock::monotonic_now();
                scheduler.set_peers(&group, &peers, now);
                if scheduler.has_contents(&group) {
                    used_at = now;
                }

                let has_ended = now.since(used_at) > GROUP_LINGER;
                if has_ended {
                    scheduler.remove_group(&group);
                }
                has_ended
            });
            if has_ended {
                return;
            }
            let _ = timeout(SCHEDULER_INTERVAL, sources.changed()).await;
        }
    }

    async fn survey(self: Arc<Self>, id: RequestId, peer: PublicKey, arrivals: Arc<Arrivals>) {
        let holding = self
            .request_holding(&peer, HoldingOf { root: arrivals.tree.root(), hashes: false })
            .await;
        let pieces = holding
            .filter(|holding| holding.size == arrivals.tree.size())
            .and_then(|holding| holding.pieces());
        self.schedule(|work| work.scheduler.end_survey(id, pieces, clock::monotonic_now()));
    }

    pub(super) async fn request_holding(
        &self,
        peer: &PublicKey,
        question: HoldingOf,
    ) -> Option<HeldPieces> {
        let response = self.send_content_request(peer, &Request::Holding(question)).await?;
        codec::decode(&response, response.len()).ok()
    }

    async fn fetch_bytes(&self, id: RequestId, fetch: Fetch, arrivals: Arc<Arrivals>) -> Outcome {
        let Fetch { peer, range, pieces, can_wait, .. } = fetch;
        let (root, size) = (arrivals.tree.root(), arrivals.tree.size());
        let delay = self
            .transfers
            .download_throttle_delay(fetch.bytes(size) as u64, clock::monotonic_now());
        // Even a sleep without length lasts until the timer's next millisecond.
        if !delay.is_zero() {
            sleep(delay).await;
        }

        let request = if range.is_whole(size) && !can_wait {
            Request::Piece(PieceOf { root, piece: range.piece, count: pieces })
        } else {
            Request::Blocks(BlocksOf { root, range, can_wait })
        };
        let on_progress =
            |_| lock(&self.transfers.work).scheduler.record_bytes(id, clock::monotonic_now());
        let response = self
            .ask_peer_with_progress(
                &peer,
                request.encode(),
                request.answer_bytes_max(),
                CONTENT_PATIENCE,
                &on_progress,
            )
            .await;

        match response.and_then(PieceAnswer::decode) {
            None => Outcome::Failed,
            Some(PieceAnswer::Absent) => Outcome::Absent,
            Some(PieceAnswer::Elsewhere) if can_wait => Outcome::Elsewhere,
            Some(PieceAnswer::Elsewhere) => Outcome::Failed,
            Some(PieceAnswer::Later(wait)) => Outcome::Later(Duration::from_millis(wait.into())),
            Some(PieceAnswer::Bytes(bytes)) => {
                self.transfers.counts.downloaded.fetch_add(bytes.len() as u64, Ordering::Relaxed);
                spawn_blocking(move || arrivals.store_response(&fetch, bytes.into()))
                    .await
                    .unwrap_or(Outcome::Dropped)
            }
        }
    }
}
