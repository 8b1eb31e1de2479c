//! Decides when a quiet connection gets a keep-alive, and when it counts as lost (N1).
//!
//! QUIC fixes its timers in the handshake, before the two nodes know how much they need each other.

use std::time::Duration;

use crate::limits::{
    NETWORK_HEARD_EVERY, NETWORK_KEEP_ALIVE, NETWORK_REBINDING_GAP, RELAXED_KEEP_ALIVE_EXTRA,
    RELAXED_KEEP_ALIVE_STEP,
};

/// The time without a packet of the peer.
#[derive(Default)]
pub(super) struct KeepAliveTimer {
    /// The part that is expected, because the connection was relaxed.
    excused: Duration,
    counted: Duration,
    /// How much less is excused, because a router on the way forgets sooner.
    shortened: Duration,
    /// The time since the address of either side last changed.
    since_migration: Option<Duration>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Liveness {
    Alive,
    Quiet,
    NeedsKeepAlive,
    Lost,
}

impl KeepAliveTimer {
    /// Notes that the address of either side has changed.
    ///
    /// A machine that moves does so once. A router that forgets its mapping gives each keep-alive a new port, and the
    /// validation of that path costs as much as a hundred keep-alives.
    pub(crate) fn on_migration(&mut self) {
        let previous = self.since_migration.replace(Duration::ZERO);
        if previous.is_some_and(|ago| NETWORK_REBINDING_GAP.contains(&ago)) {
            self.shortened = RELAXED_KEEP_ALIVE_EXTRA.min(self.shortened + RELAXED_KEEP_ALIVE_STEP);
        }
    }

    /// To be called every [`NETWORK_HEARD_EVERY`].
    pub(crate) fn check_liveness(
        &mut self,
        has_heard: bool,
        is_relaxed: bool,
        timeout: Duration,
    ) -> Liveness {
        if let Some(ago) = &mut self.since_migration {
            *ago += NETWORK_HEARD_EVERY;
        }
        if has_heard {
            self.excused = Duration::ZERO;
            self.counted = Duration::ZERO;
            return Liveness::Alive;
        }

        let is_excused = self.excused + self.shortened < RELAXED_KEEP_ALIVE_EXTRA;
        if is_relaxed && self.counted.is_zero() && is_excused {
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
        let mut silence = KeepAliveTimer::default();
        (1..99)
            .map(|n| n * 2)
            .find(|second| {
                silence.check_liveness(false, *second <= relaxed_for, NETWORK_IDLE) == verdict
            })
            .unwrap()
    }

    #[test]
    fn a_relaxed_connection_waits_longer() {
        assert_eq!([0, 99].map(|span| seconds_until(Liveness::NeedsKeepAlive, span)), [4, 24]);
        assert_eq!([0, 99].map(|span| seconds_until(Liveness::Lost, span)), [16, 36]);
    }

    /// The migrations in an hour behind a router with this memory, and the last pause between keep-alives, in seconds.
    fn behind_router(memory: u64, moves_at: u64) -> (u32, u64) {
        let mut silence = KeepAliveTimer::default();
        let mut migrations = 0;
        let mut sent_at = 0;
        let mut pause = 0;
        for now in (2..3600).step_by(2) {
            let has_heard = now == sent_at + 2;
            if has_heard && pause > memory || now == moves_at {
                migrations += 1;
                silence.on_migration();
            }
            if silence.check_liveness(has_heard, true, NETWORK_IDLE) == Liveness::NeedsKeepAlive {
                pause = now - sent_at;
                sent_at = now;
            }
        }
        (migrations, pause)
    }

    #[test]
    fn keep_alives_adapt_to_a_forgetful_router() {
        assert_eq!(behind_router(30, 0), (0, 26));
        assert_eq!(behind_router(30, 500), (1, 26), "a move changes nothing");
        assert_eq!(behind_router(20, 0), (2, 18));
        assert_eq!(behind_router(12, 0), (3, 10));
    }

    #[test]
    fn excused_silence_never_counts_later() {
        assert_eq!(seconds_until(Liveness::Lost, 18), 18 + 16);
    }
}
