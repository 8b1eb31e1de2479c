//! Measures a response while it arrives (N6). The module `long_responses` decides by these figures.

use std::time::Duration;

use djdns_base::{
    time::{Tick, to_millis},
    wire::{ResponseProgress, transfer_timeout::TransferTimeout},
};

use super::RequestId;

/// A response is long if its rest takes more than this (choice: cancelling a shorter one saves next to nothing).
const LONG_RESPONSE_THRESHOLD: Duration = Duration::from_secs(3);
/// Added to the patience for a peer's first bytes (choice: the largest request, on a slow line that it shares).
const REQUEST_SEND_ALLOWANCE: Duration = Duration::from_secs(20);

/// The measurement of one response.
#[derive(Clone, Copy, Debug)]
pub(super) struct ResponseMeter {
    progress: ResponseProgress,
    /// The last time at which nothing had arrived.
    began_at: Tick,
    /// When bytes last arrived.
    grew_at: Option<Tick>,
    /// Counts only the peer's responses. The driver's timeout counts all traffic, which a peer can fake.
    timeout: TransferTimeout,
}

/// Why a peer gets no requests for a page: they may repeat a response that is arriving.
#[derive(Clone, Copy, Debug)]
pub(super) struct ResponseWait {
    pub ask: RequestId,
    /// The bytes a second of the peer's cancelled response. `None`: the peer sends the awaited response itself.
    pub cancelled_rate: Option<u64>,
    /// When the wait ends at the latest.
    pub until: Tick,
}

impl ResponseMeter {
    pub(crate) fn new(time_limit: Duration, bytes_max: usize, now: Tick) -> ResponseMeter {
        let timeout = TransferTimeout::new(time_limit + REQUEST_SEND_ALLOWANCE, bytes_max, now);
        ResponseMeter {
            progress: ResponseProgress::default(),
            began_at: now,
            grew_at: None,
            timeout,
        }
    }

    /// Counts new bytes of any response of the same peer, because this response may be queued behind it.
    pub(crate) fn on_peer_bytes(&mut self, bytes: u64, now: Tick) {
        self.timeout.on_traffic(bytes, now);
    }

    pub(crate) fn record_progress(&mut self, progress: ResponseProgress, now: Tick) {
        if progress.received_bytes == 0 {
            self.began_at = now;
            self.grew_at = None;
        } else if progress.received_bytes != self.progress.received_bytes {
            self.grew_at = Some(now);
        }
        self.progress = progress;
    }

    pub(crate) fn received_bytes(&self) -> u64 {
        self.progress.received_bytes
    }

    pub(crate) fn last_progress_at(&self) -> Option<Tick> {
        self.grew_at
    }

    pub(crate) fn has_timed_out(&self, now: Tick) -> bool {
        self.timeout.remaining(now).is_zero()
    }

    /// The time since the response began.
    pub(crate) fn age(&self, now: Tick) -> Duration {
        now.since(self.began_at)
    }

    /// The average bytes a second since the response began.
    pub(crate) fn rate(&self, now: Tick) -> u64 {
        self.progress.received_bytes * 1000 / to_millis(self.age(now)).max(1)
    }

    /// The time that the rest takes at the average rate.
    pub(crate) fn remaining_time(&self, now: Tick) -> Duration {
        let rest = self.progress.announced_bytes.saturating_sub(self.progress.received_bytes);
        Duration::from_millis(rest.saturating_mul(1000) / self.rate(now).max(1))
    }

    pub(crate) fn is_long(&self, now: Tick) -> bool {
        self.remaining_time(now) > LONG_RESPONSE_THRESHOLD
    }
}
