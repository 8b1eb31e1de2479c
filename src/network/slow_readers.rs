//! Disconnects slow readers when the memory for answers is used up (N6).
//!
//! The peer that has read nothing of its answers for longest loses its connection, so that peers which request much
//! and read nothing do not block the others. A slow line is not misbehaviour: the peer may connect again.

use std::{
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicU32, AtomicU64, Ordering},
    },
    time::Duration,
};

use djdns_base::time::Tick;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::sleep,
};

use super::{NetworkState, fault::CloseCode};
use crate::limits::{NETWORK_ANSWER_BYTES_USUAL, NETWORK_UNREAD_LOOK, NETWORK_UNREAD_PRESSED};

/// Measures whether a peer reads its answers.
#[derive(Default)]
pub(super) struct PeerReadProgress {
    /// Answers being sent.
    pub(super) under_way: AtomicU32,
    /// The long answers among them.
    long_under_way: AtomicU32,
    /// When the peer last read part of an answer, or when the first one began, in milliseconds of the network's clock.
    read_at: AtomicU64,
}

/// Marks an answer as being sent, until dropped.
pub(super) struct ResponseSendGuard<'r> {
    reading: &'r PeerReadProgress,
    is_long: bool,
}

impl PeerReadProgress {
    pub(super) fn begin_response(&self, bytes: usize, ticks: Tick) -> ResponseSendGuard<'_> {
        if self.under_way.fetch_add(1, Ordering::Relaxed) == 0 {
            self.read_at.store(ticks.0, Ordering::Relaxed);
        }

        let is_long = bytes > NETWORK_ANSWER_BYTES_USUAL;
        self.long_under_way.fetch_add(is_long.into(), Ordering::Relaxed);
        ResponseSendGuard { reading: self, is_long }
    }

    pub(super) fn record_read(&self, ticks: Tick) {
        self.read_at.fetch_max(ticks.0, Ordering::Relaxed);
    }

    /// The time since the peer last read part of an answer; none: no answer is being sent.
    pub(super) fn time_since_last_read(&self, ticks: Tick) -> Option<Duration> {
        let is_sent = self.under_way.load(Ordering::Relaxed) > 0;
        is_sent.then(|| ticks.since(Tick(self.read_at.load(Ordering::Relaxed))))
    }
}

impl Drop for ResponseSendGuard<'_> {
    fn drop(&mut self) {
        self.reading.under_way.fetch_sub(1, Ordering::Relaxed);
        self.reading.long_under_way.fetch_sub(self.is_long.into(), Ordering::Relaxed);
    }
}

impl NetworkState {
    /// Waits for memory. If that takes long, slow readers are disconnected one after the other.
    pub(super) async fn reserve_response_memory(
        &self,
        of: &Arc<Semaphore>,
        permits: u32,
    ) -> Option<OwnedSemaphorePermit> {
        let needs_long_place = Arc::ptr_eq(of, &self.long_answers);
        let mut acquire = pin!(of.clone().acquire_many_owned(permits));
        loop {
            tokio::select! {
                biased;
                permit = &mut acquire => return permit.ok(),
                () = sleep(NETWORK_UNREAD_LOOK) => self.disconnect_slowest_reader(needs_long_place),
            }
        }
    }

    /// Disconnects the slowest reader that holds the needed capacity, at most one every [`NETWORK_UNREAD_LOOK`], however many requests wait.
    fn disconnect_slowest_reader(&self, needs_long_place: bool) {
        let ticks = self.clock.now();
        let last = self.let_go_at.load(Ordering::Relaxed);
        let is_early = ticks < Tick(last) + NETWORK_UNREAD_LOOK;
        let claim =
            || self.let_go_at.compare_exchange(last, ticks.0, Ordering::Relaxed, Ordering::Relaxed);
        if is_early || claim().is_err() {
            return;
        }
        let unread = |reading: &PeerReadProgress| {
            let holds_it = !needs_long_place || reading.long_under_way.load(Ordering::Relaxed) > 0;
            reading
                .time_since_last_read(ticks)
                .filter(|unread| holds_it && *unread >= NETWORK_UNREAD_PRESSED)
        };
        let lives = self.table.all_connections();
        let longest = lives.iter().filter_map(|live| Some((unread(&live.reading)?, live)));
        if let Some((_, live)) = longest.max_by_key(|(unread, _)| *unread) {
            live.close(
                CloseCode::Enough,
                "it does not read its responses, and other peers need the memory",
            );
        }
    }
}
