//! The readers of a transfer (C3). Each reader has its own patience, and the transfer ends with its last reader.
//!
//! A download takes these steps:
//!
//! 1. A player, a command, a task or a host takes a `DownloadHandle`. Its transfer counts against the limit of transfers only while it
//!    requests pieces.
//! 2. `node::space` lists the stored contents and parts of sites, and `content::budget` selects the ones to delete. The configured limits
//!    of music and sites use the same function.
//! 3. `sites::retention` and `music::node::copies` compute the priorities from the pages. Priorities are never stored.
//! 4. A node that keeps music asks its peers what they have promised (`content::claims`). `content::replicas` decides which copies it takes
//!    and drops, and `music::peers` carries that out.

use std::{
    sync::{Arc, Mutex, OnceLock},
    time::Duration,
};

use bytes::Bytes;
use djdns_base::{time::Tick, util::mutex::lock};
use djdns_content::limits::CONTENT_PIECE_BYTES;
use djdns_os::clock;
use tokio::{
    sync::{Notify, watch},
    time::sleep,
};

use super::{ContentFetchStatus, ContentTransfer, PieceRequest, Pin, Track};
use crate::{PeersContext, PeersService, limits::CONTENT_SILENCE};

/// How long a transfer goes on without a reader. A player that seeks opens another connection (choice).
const NO_READER_TIMEOUT: Duration = Duration::from_secs(5);
/// How long connected peers may take to say whether they have a content (choice).
const AVAILABILITY_TIMEOUT: Duration = Duration::from_secs(5);
/// The interval at which a reader checks its transfer (choice: a bar that moves).
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// When a transfer last gave reason to wait for it.
#[derive(Clone, Copy, Default)]
pub(super) struct TransferActivity {
    /// When a peer last had the content.
    source_at: Tick,
    /// When bytes of a piece last arrived, or the transfer last waited for a place.
    pub advanced_at: Tick,
    /// Whether all connected peers have said that they lack the content.
    pub is_absent: bool,
}

impl TransferActivity {
    /// Whether a reader gives up that has waited `since`, and waits `time_limit` for a source.
    fn has_stalled(self, since: Tick, time_limit: Duration, now: Tick) -> bool {
        let for_source =
            if self.is_absent { time_limit } else { time_limit.max(AVAILABILITY_TIMEOUT) };
        now.since(self.source_at.max(since)) > for_source
            || now.since(self.advanced_at.max(since)) > time_limit.max(CONTENT_SILENCE)
    }
}

#[derive(Debug, thiserror::Error)]
pub enum DownloadError {
    /// A later attempt may succeed.
    #[error("{0}")]
    Stalled(String),
    #[error("{0}")]
    Failed(String),
}

/// A reader's interest in a transfer.
pub struct DownloadHandle {
    pub transfer: Arc<ContentTransfer>,
    progress: watch::Receiver<ContentFetchStatus>,
}

impl DownloadHandle {
    /// [`ContentTransfer::read`], which waits at most `time_limit` for a source.
    pub async fn read(&self, at: u64, most: usize, time_limit: Duration) -> Result<Bytes, String> {
        tokio::select! {
            read = self.transfer.read(at, most) => read,
            Err(error) = self.wait_until_stored(time_limit) => Err(error.to_string()),
        }
    }

    /// Waits until the content is stored.
    pub async fn wait_until_stored(&self, time_limit: Duration) -> Result<(), DownloadError> {
        let since = clock::monotonic_now();
        loop {
            match self.check_outcome(since, time_limit) {
                Some(outcome) => return outcome,
                None => sleep(CHECK_INTERVAL).await,
            }
        }
    }

    /// [`DownloadHandle::wait_until_stored`] for a thread. `goes_on` gets the bytes that are here, and the time since any arrived.
    pub fn wait_blocking(
        &self,
        time_limit: Duration,
        goes_on: &mut dyn FnMut(u64, Duration) -> bool,
    ) -> Result<(), DownloadError> {
        let since = clock::monotonic_now();
        loop {
            if let Some(outcome) = self.check_outcome(since, time_limit) {
                return outcome;
            }

            let bytes = u64::from(self.transfer.stored_piece_count().unwrap_or(0))
                * CONTENT_PIECE_BYTES as u64;
            let advanced_at = lock(&self.transfer.activity).advanced_at.max(since);
            if !goes_on(
                bytes.min(self.transfer.track.size),
                clock::monotonic_now().since(advanced_at),
            ) {
                return Err(self.stalled_error());
            }
            clock::pause(CHECK_INTERVAL);
        }
    }

    fn check_outcome(
        &self,
        since: Tick,
        time_limit: Duration,
    ) -> Option<Result<(), DownloadError>> {
        let progress = self.progress.borrow().clone();
        let activity = *lock(&self.transfer.activity);
        // Storing a large file takes time, and needs no source.
        let is_whole =
            || self.transfer.partial.get().is_some_and(|partial| partial.pieces().is_whole());
        match progress {
            ContentFetchStatus::Done => Some(Ok(())),
            ContentFetchStatus::Failed(why) => Some(Err(DownloadError::Failed(why))),
            _ if activity.has_stalled(since, time_limit, clock::monotonic_now()) && !is_whole() => {
                Some(Err(self.stalled_error()))
            }
            _ => None,
        }
    }

    fn stalled_error(&self) -> DownloadError {
        DownloadError::Stalled(match &*self.progress.borrow() {
            ContentFetchStatus::Waiting(why) => why.clone(),
            _ => "no peer is sending the rest of the file".to_owned(),
        })
    }
}

impl ContentTransfer {
    fn new(track: Track, pin: Pin) -> ContentTransfer {
        ContentTransfer {
            track,
            pin,
            partial: OnceLock::new(),
            plan: Mutex::default(),
            state: watch::Sender::new(ContentFetchStatus::Waiting(
                "no peer has responded yet".to_owned(),
            )),
            liars: Mutex::default(),
            moved: Notify::new(),
            cancelled: Notify::new(),
            activity: Mutex::default(),
        }
    }

    pub(super) fn record_source_seen(&self) {
        let mut activity = lock(&self.activity);
        activity.source_at = clock::monotonic_now();
        activity.is_absent = false;
    }

    /// The pieces to request now.
    pub(super) fn next_requests(&self, has_place: bool, now: Tick) -> Vec<PieceRequest> {
        let Some(plan) = &mut *lock(&self.plan) else { return Vec::new() };
        if plan.peers().next().is_some() {
            self.record_source_seen();
        }
        if !has_place {
            lock(&self.activity).advanced_at = now;
            return Vec::new();
        }
        plan.next(now.0)
    }
}

impl PeersService {
    pub fn start_or_join_download(&self, track: &Track, pin: Pin) -> DownloadHandle {
        self.shared.start_or_join_download(track, pin)
    }
}

impl PeersContext {
    /// Begins to fetch a content, or joins its transfer.
    pub fn start_or_join_download(&self, track: &Track, pin: Pin) -> DownloadHandle {
        let mut running = lock(&self.transfers.running);
        let transfer = running.entry(track.content).or_insert_with(|| {
            let transfer = Arc::new(ContentTransfer::new(track.clone(), pin));
            if let Some(shared) = self.me.upgrade() {
                self.runtime.spawn(shared.drive_transfer(transfer.clone()));
            }
            transfer
        });
        DownloadHandle { transfer: transfer.clone(), progress: transfer.progress() }
    }

    async fn drive_transfer(self: Arc<Self>, transfer: Arc<ContentTransfer>) {
        let content = transfer.track.content;
        let ended = tokio::select! {
            ended = self.run_content_fetch(&transfer) => ended,
            never = self.dial_holders_while_stalled(content, || transfer.stored_piece_count()) => match never {},
            () = transfer.cancelled.notified() => Err("the fetch was stopped".to_owned()),
            () = self.wait_until_abandoned(&transfer) => Err("nothing reads it any more".to_owned()),
        };

        lock(&self.transfers.running).retain(|_, other| !Arc::ptr_eq(other, &transfer));
        transfer.set_status(match ended {
            Ok(()) => ContentFetchStatus::Done,
            Err(why) => {
                tracing::info!(content = %content.short(), "content not fetched: {why}");
                ContentFetchStatus::Failed(why)
            }
        });
    }

    /// Returns when a transfer has no reader, and no reader can join it any more.
    async fn wait_until_abandoned(&self, transfer: &ContentTransfer) {
        loop {
            transfer.state.closed().await;
            sleep(NO_READER_TIMEOUT).await;

            let mut running = lock(&self.transfers.running);
            if transfer.state.is_closed() {
                running.remove(&transfer.track.content);
                return;
            }
        }
    }
}
