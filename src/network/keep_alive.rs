//! Decides when a quiet connection gets a keep-alive, and when it counts as lost (N1).
//!
//! QUIC fixes its timers in the handshake, before the two nodes know how much they need each other.

use std::time::Duration;

use crate::limits::{NETWORK_HEARD_EVERY, NETWORK_KEEP_ALIVE, NETWORK_RELAXED_EXTRA};

/// The time without a packet of the peer.
#[derive(Default)]
pub(super) struct Silence {
    /// The part that is expected, because the connection was relaxed.
    excused: Duration,
    counted: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Liveness {
    Alive,
    Quiet,
    NeedsKeepAlive,
    Lost,
}

impl Silence {
    /// To be called every [`NETWORK_HEARD_EVERY`].
    pub fn check(&mut self, has_heard: bool, is_relaxed: bool, timeout: Duration) -> Liveness {
        if has_heard {
            *self = Silence::default();
            return Liveness::Alive;
        }
        if is_relaxed && self.counted.is_zero() && self.excused < NETWORK_RELAXED_EXTRA {
            self.excused += NETWORK_HEARD_EVERY;
            return Liveness::Alive;
        }

        self.counted += NETWORK_HEARD_EVERY;
        if self.counted >= timeout {
            Liveness::Lost
        } else if self.counted + NETWORK_HEARD_EVERY > NETWORK_KEEP_ALIVE.min(timeout / 3) {
            Liveness::NeedsKeepAlive
        } else {
            Liveness::Quiet
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::NETWORK_IDLE;

    fn seconds_until(verdict: Liveness, relaxed_for: u64) -> u64 {
        let mut silence = Silence::default();
        (1..99)
            .map(|n| n * 2)
            .find(|second| silence.check(false, *second <= relaxed_for, NETWORK_IDLE) == verdict)
            .unwrap()
    }

    #[test]
    fn a_relaxed_connection_waits_longer() {
        assert_eq!([0, 99].map(|span| seconds_until(Liveness::NeedsKeepAlive, span)), [4, 24]);
        assert_eq!([0, 99].map(|span| seconds_until(Liveness::Lost, span)), [16, 36]);
    }

    #[test]
    fn excused_silence_never_counts_later() {
        assert_eq!(seconds_until(Liveness::Lost, 18), 18 + 16);
    }
}
