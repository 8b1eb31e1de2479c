//! Decides when a transfer between two nodes has timed out (N6). Callers pass the time.
//!
//! A transfer has no fixed deadline, because a line may be of any speed. It times out when its connection has carried nothing
//! for a while, or less than [`TRANSFER_BYTES_PER_SECOND_MIN`]. The whole connection counts, because the transfer may be
//! queued behind others.

use std::time::Duration;

use crate::{
    limits::{ASKS_PER_PEER_MAX, TRANSFER_BYTES_PER_SECOND_MIN},
    time::Tick,
};

/// Earlier traffic lets a pause last so many times the patience (choice: two lost packets in a row, behind a queue of seconds).
const PAUSE_FACTOR_MAX: u32 = 3;

/// The timeout of one transfer.
#[derive(Clone, Copy, Debug)]
pub struct TransferTimeout {
    /// The longest time without any traffic.
    pause_max: Duration,
    deadline: Tick,
    /// No traffic extends the deadline beyond this, so that a peer cannot keep a transfer open with other traffic.
    latest: Tick,
}

impl TransferTimeout {
    /// Begins a transfer of at most `bytes_max`, which times out after `time_limit` unless there is traffic.
    pub fn new(time_limit: Duration, bytes_max: usize, now: Tick) -> TransferTimeout {
        let deadline = now + time_limit;
        let shared_bytes = (bytes_max as u64).saturating_mul(ASKS_PER_PEER_MAX as u64);
        let latest = deadline + time_at_minimum_rate(shared_bytes);

        TransferTimeout { pause_max: time_limit.saturating_mul(PAUSE_FACTOR_MAX), deadline, latest }
    }

    /// Counts the bytes that the connection has carried since the last call.
    pub fn on_traffic(&mut self, bytes: u64, now: Tick) {
        let earned = self.deadline + time_at_minimum_rate(bytes);
        self.deadline = earned.min(now + self.pause_max).min(self.latest);
    }

    /// The time until it times out without further traffic. Zero: it has timed out.
    pub fn remaining(&self, now: Tick) -> Duration {
        self.deadline.since(now)
    }
}

/// The time that these bytes take at the least rate.
pub fn time_at_minimum_rate(bytes: u64) -> Duration {
    Duration::from_millis(bytes.saturating_mul(1000) / TRANSFER_BYTES_PER_SECOND_MIN)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The second in which a transfer times out, within a day.
    fn timeout_second(bytes_max: usize, bytes_in_second: impl Fn(u64) -> u64) -> Option<u64> {
        let mut timeout = TransferTimeout::new(Duration::from_secs(10), bytes_max, Tick::START);
        (1..86_400).find(|second| {
            let now = Tick(second * 1000);
            timeout.on_traffic(bytes_in_second(*second), now);
            timeout.remaining(now).is_zero()
        })
    }

    /// N6 accepts: a transfer at the least rate, and one with pauses.
    #[test]
    fn steady_traffic_never_times_out() {
        assert_eq!(timeout_second(usize::MAX, |_| 1000), None);
        assert_eq!(timeout_second(usize::MAX, |at| if at % 9 == 0 { 9000 } else { 0 }), None);
    }

    /// N6 refuses: silence, also after a burst, and less than the least rate.
    #[test]
    fn silence_and_a_trickle_time_out() {
        assert_eq!(timeout_second(usize::MAX, |_| 0), Some(10));
        assert_eq!(timeout_second(usize::MAX, |at| if at == 5 { 1 << 30 } else { 0 }), Some(35));
        assert_eq!(timeout_second(usize::MAX, |_| 500), Some(20));
    }

    /// N6 refuses: a transfer that does not end on a busy connection.
    #[test]
    fn other_traffic_extends_by_a_bounded_time() {
        assert_eq!(timeout_second(1000, |_| 1 << 20), Some(18));
    }
}
