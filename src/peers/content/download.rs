//! The readers of a transfer (C3). Each reader has its own patience, and the transfer ends with its last reader.

use std::{
    sync::{Arc, Mutex, OnceLock},
    time::Duration,
};

use bytes::Bytes;
use tokio::{
    sync::{Notify, watch},
    time::sleep,
};

use super::{Ask, Pin, Progress, Track, Transfer};
use crate::{
    clock,
    limits::{CONTENT_PIECE_BYTES, CONTENT_SILENCE},
    peers::{Peers, Shared},
    time::Tick,
    util::mutex::lock,
};

/// How long a transfer goes on without a reader. A player that seeks opens another connection (choice).
const LINGER: Duration = Duration::from_secs(5);
/// How long connected peers may take to say whether they have a content (choice).
const RESPONSE_PATIENCE: Duration = Duration::from_secs(5);
/// The interval at which a reader checks its transfer (choice: a bar that moves).
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// When a transfer last gave reason to wait for it.
#[derive(Clone, Copy, Default)]
pub(super) struct Activity {
    /// When a peer last had the content.
    source_at: Tick,
    /// When bytes of a piece last arrived, or the transfer last waited for a place.
    pub advanced_at: Tick,
    /// Whether all connected peers have said that they lack the content.
    pub is_absent: bool,
}

impl Activity {
    /// Whether a reader gives up that has waited `since`, and waits `patience` for a source.
    fn has_stalled(self, since: Tick, patience: Duration, now: Tick) -> bool {
        let for_source = if self.is_absent { patience } else { patience.max(RESPONSE_PATIENCE) };
        now.since(self.source_at.max(since)) > for_source
            || now.since(self.advanced_at.max(since)) > patience.max(CONTENT_SILENCE)
    }
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum DownloadError {
    /// A later attempt may succeed.
    #[error("{0}")]
    Stalled(String),
    #[error("{0}")]
    Failed(String),
}

/// A reader's interest in a transfer.
pub(crate) struct Download {
    pub transfer: Arc<Transfer>,
    progress: watch::Receiver<Progress>,
}

impl Download {
    /// [`Transfer::read`], which waits at most `patience` for a source.
    pub(crate) async fn read(
        &self,
        at: u64,
        most: usize,
        patience: Duration,
    ) -> Result<Bytes, String> {
        tokio::select! {
            read = self.transfer.read(at, most) => read,
            Err(error) = self.wait(patience) => Err(error.to_string()),
        }
    }

    /// Waits until the content is stored.
    pub(crate) async fn wait(&self, patience: Duration) -> Result<(), DownloadError> {
        let since = clock::tick();
        loop {
            match self.outcome(since, patience) {
                Some(outcome) => return outcome,
                None => sleep(CHECK_INTERVAL).await,
            }
        }
    }

    /// [`Download::wait`] for a thread. `goes_on` gets the bytes that are here, and the time since any arrived.
    pub(crate) fn wait_blocking(
        &self,
        patience: Duration,
        goes_on: &mut dyn FnMut(u64, Duration) -> bool,
    ) -> Result<(), DownloadError> {
        let since = clock::tick();
        loop {
            if let Some(outcome) = self.outcome(since, patience) {
                return outcome;
            }

            let bytes = u64::from(self.transfer.held().unwrap_or(0)) * CONTENT_PIECE_BYTES as u64;
            let advanced_at = lock(&self.transfer.activity).advanced_at.max(since);
            if !goes_on(bytes.min(self.transfer.track.size), clock::tick().since(advanced_at)) {
                return Err(self.stalled());
            }
            clock::pause(CHECK_INTERVAL);
        }
    }

    fn outcome(&self, since: Tick, patience: Duration) -> Option<Result<(), DownloadError>> {
        let progress = self.progress.borrow().clone();
        let activity = *lock(&self.transfer.activity);
        // Storing a large file takes time, and needs no source.
        let is_whole =
            || self.transfer.partial.get().is_some_and(|partial| partial.pieces().is_whole());
        match progress {
            Progress::Done => Some(Ok(())),
            Progress::Failed(why) => Some(Err(DownloadError::Failed(why))),
            _ if activity.has_stalled(since, patience, clock::tick()) && !is_whole() => {
                Some(Err(self.stalled()))
            }
            _ => None,
        }
    }

    fn stalled(&self) -> DownloadError {
        DownloadError::Stalled(match &*self.progress.borrow() {
            Progress::Waiting(why) => why.clone(),
            _ => "no peer is sending the rest of the file".to_owned(),
        })
    }
}

impl Transfer {
    fn new(track: Track, pin: Pin) -> Transfer {
        Transfer {
            track,
            pin,
            partial: OnceLock::new(),
            plan: Mutex::default(),
            state: watch::Sender::new(Progress::Waiting("no peer has responded yet".to_owned())),
            liars: Mutex::default(),
            moved: Notify::new(),
            cancelled: Notify::new(),
            activity: Mutex::default(),
        }
    }

    pub(super) fn note_source(&self) {
        let mut activity = lock(&self.activity);
        activity.source_at = clock::tick();
        activity.is_absent = false;
    }

    /// The pieces to request now.
    pub(super) fn next_requests(&self, has_place: bool, now: Tick) -> Vec<Ask> {
        let Some(plan) = &mut *lock(&self.plan) else { return Vec::new() };
        if plan.peers().next().is_some() {
            self.note_source();
        }
        if !has_place {
            lock(&self.activity).advanced_at = now;
            return Vec::new();
        }
        plan.next(now.0)
    }
}

impl Peers {
    pub(crate) fn download(&self, track: &Track, pin: Pin) -> Download {
        self.shared.download(track, pin)
    }
}

impl Shared {
    /// Begins to fetch a content, or joins its transfer.
    pub(crate) fn download(&self, track: &Track, pin: Pin) -> Download {
        let mut running = lock(&self.transfers.running);
        let transfer = running.entry(track.content).or_insert_with(|| {
            let transfer = Arc::new(Transfer::new(track.clone(), pin));
            if let Some(shared) = self.me.upgrade() {
                self.runtime.spawn(shared.drive_transfer(transfer.clone()));
            }
            transfer
        });
        Download { transfer: transfer.clone(), progress: transfer.progress() }
    }

    async fn drive_transfer(self: Arc<Self>, transfer: Arc<Transfer>) {
        let content = transfer.track.content;
        let ended = tokio::select! {
            ended = self.run(&transfer) => ended,
            never = self.seek_holders(content, || transfer.held()) => match never {},
            () = transfer.cancelled.notified() => Err("the fetch was stopped".to_owned()),
            () = self.until_abandoned(&transfer) => Err("nothing reads it any more".to_owned()),
        };

        lock(&self.transfers.running).retain(|_, other| !Arc::ptr_eq(other, &transfer));
        transfer.set(match ended {
            Ok(()) => Progress::Done,
            Err(why) => {
                tracing::info!(content = %content.short(), "content not fetched: {why}");
                Progress::Failed(why)
            }
        });
    }

    /// Returns when a transfer has no reader, and no reader can join it any more.
    async fn until_abandoned(&self, transfer: &Transfer) {
        loop {
            transfer.state.closed().await;
            sleep(LINGER).await;

            let mut running = lock(&self.transfers.running);
            if transfer.state.is_closed() {
                running.remove(&transfer.track.content);
                return;
            }
        }
    }
}
