//! The readers of a transfer (C3). Each reader has its own patience, and the transfer ends with its last reader.
//!
//! A download takes these steps:
//!
//! 1. A player, a command, a task or a host takes a `DownloadHandle`. The scheduler fetches what a player reads before the rest.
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
use djdns_content::{
    limits::{CONTENT_BLOCK_BYTES, CONTENT_PATIENCE, CONTENT_PIECE_BYTES},
    scheduler::{Prospects, Urgency},
};
use djdns_os::clock;
use tokio::{
    sync::{Notify, watch},
    time::sleep,
};

use super::{ContentFetchStatus, ContentTransfer, Pin, Track, scheduling::WantGuard};
use crate::{PeersContext, PeersService};

/// How long a transfer goes on without a reader. A player that seeks opens another connection (choice).
const NO_READER_TIMEOUT: Duration = Duration::from_secs(5);
/// How long connected peers may take to say whether they have a content (choice).
const AVAILABILITY_TIMEOUT: Duration = Duration::from_secs(5);
/// The interval at which a reader checks its transfer (choice: a bar that moves).
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Bytes at a player's position that go before all others (choice: a song plays on while a page loads).
const URGENT_BYTES: usize = 4 * CONTENT_BLOCK_BYTES;
/// Bytes after a player's position that go before other downloads (choice: more than a window).
const AHEAD_BYTES: u64 = 8 * CONTENT_PIECE_BYTES as u64;

/// When a transfer last gave reason to wait for it.
#[derive(Clone, Copy, Default)]
pub(super) struct TransferActivity {
    /// When a peer last had the content.
    source_at: Tick,
    /// When bytes last arrived from such a peer, and when one last left.
    advanced_at: Tick,
    source_left_at: Tick,
    /// Whether all connected peers have said that they lack the content.
    pub is_absent: bool,
}

impl TransferActivity {
    /// Whether a reader gives up that has waited `since`, and waits `time_limit` for a source.
    fn has_stalled(self, since: Tick, time_limit: Duration, now: Tick) -> bool {
        let for_source = match self.is_absent {
            // The line may come back.
            _ if self.advanced_at.min(self.source_left_at) > since => {
                time_limit.max(CONTENT_PATIENCE)
            }
            true => time_limit,
            false => time_limit.max(AVAILABILITY_TIMEOUT),
        };
        now.since(self.source_at.max(since)) > for_source
            || now.since(self.advanced_at.max(since)) > time_limit.max(CONTENT_PATIENCE)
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
    /// The piece that was read last, and the want for what follows it.
    ahead: Mutex<Option<(u64, Option<WantGuard>)>>,
}

impl DownloadHandle {
    /// Reads bytes from this place on, at most to the end of their piece. Waits at most `time_limit` for a source.
    pub async fn read(&self, at: u64, most: usize, time_limit: Duration) -> Result<Bytes, String> {
        // The first block goes alone, so that a song starts soon.
        let urgent = if lock(&self.ahead).is_some() { URGENT_BYTES } else { 1 };
        let bytes = tokio::select! {
            read = self.transfer.read(at, most, urgent) => read?,
            Err(error) = self.wait_until_stored(time_limit) => return Err(error.to_string()),
        };

        let mut ahead = lock(&self.ahead);
        let piece = at / CONTENT_PIECE_BYTES as u64;
        if ahead.as_ref().is_none_or(|(last, _)| *last != piece) {
            let rest = at..self.transfer.track.size.min(at + AHEAD_BYTES);
            *ahead = Some((
                piece,
                self.transfer
                    .running_download()
                    .map(|download| download.want(rest, Urgency::Ahead)),
            ));
        }
        Ok(bytes)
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
            download: OnceLock::new(),
            state: watch::Sender::new(ContentFetchStatus::Waiting(
                "no peer has responded yet".to_owned(),
            )),
            liars: Mutex::default(),
            cancelled: Notify::new(),
            activity: Mutex::default(),
        }
    }

    pub(super) fn record_source_seen(&self) {
        let mut activity = lock(&self.activity);
        activity.source_at = clock::monotonic_now();
        activity.is_absent = false;
    }

    pub(super) fn record_prospects(&self, prospects: Prospects) {
        if prospects.has_source {
            self.record_source_seen();
        }
        let mut activity = lock(&self.activity);
        (activity.advanced_at, activity.source_left_at) =
            (prospects.advanced_at, prospects.source_left_at);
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
        DownloadHandle {
            transfer: transfer.clone(),
            progress: transfer.progress(),
            ahead: Mutex::default(),
        }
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
