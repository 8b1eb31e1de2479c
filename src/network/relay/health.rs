//! Decides from the counters of a relayed connection whether its relay works (N11).
//!
//! Only acknowledgements of the peer count, which a relay cannot forge. Times are arguments, in milliseconds of a monotonic
//! clock.

use std::time::Duration;

use djdns_base::time::Tick;

use crate::limits::*;

/// The counters of a relayed connection at one moment.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct HealthSample {
    /// Sent frames that the peer has to acknowledge.
    pub sent_frames: u64,
    /// Received acknowledgements.
    pub acks: u64,
    pub sent_packets: u64,
    pub lost_packets: u64,
    pub round_trip: Duration,
    /// The shortest round trip to a directly connected peer.
    pub direct_round_trip: Duration,
    /// Whether the relay has left, or has reported that it does not forward.
    pub is_broken: bool,
}

/// The condition of a relay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RelayCondition {
    Good,
    /// It delays packets, or drops many.
    Poor,
    /// Nothing passes.
    Down,
    /// Nothing has passed for [`RELAY_OUTAGE_TIMEOUT`].
    Lost,
}

#[derive(Default)]
pub(super) struct RelayHealthMonitor {
    last: HealthSample,
    /// Since when an acknowledgement is missing, and since when the relay is down.
    waiting_since: Option<Tick>,
    down_since: Option<Tick>,
    /// Consecutive checks with a long round trip.
    slow: u32,
    /// When the count of losses began, and the counters then.
    window: Option<(Tick, HealthSample)>,
}

impl RelayHealthMonitor {
    pub(super) fn check(&mut self, sample: HealthSample, now: Tick) -> RelayCondition {
        let last = std::mem::replace(&mut self.last, sample);
        let has_lasted = |since: Tick, time: Duration| now.since(since) >= time;
        if sample.acks > last.acks {
            self.waiting_since = None;
            // The round trip is an average, which falls slowly after a change to a faster relay.
            let is_slow = sample.round_trip > RELAY_EXCESS_DELAY_MAX + sample.direct_round_trip * 2
                && sample.round_trip > last.round_trip * 9 / 10;
            self.slow = if is_slow { self.slow + 1 } else { 0 };
        } else if sample.sent_frames > last.sent_frames {
            self.waiting_since.get_or_insert(now);
        }
        if sample.is_broken
            || self.waiting_since.is_some_and(|at| has_lasted(at, RELAY_STALL_TIMEOUT))
        {
            (self.slow, self.window) = (0, None);
            let is_lost = has_lasted(*self.down_since.get_or_insert(now), RELAY_OUTAGE_TIMEOUT);
            return if is_lost { RelayCondition::Lost } else { RelayCondition::Down };
        }
        self.down_since = None;
        let (since, first) = *self.window.get_or_insert((now, sample));
        let sent = sample.sent_packets.saturating_sub(first.sent_packets);
        let lost = sample.lost_packets.saturating_sub(first.lost_packets);
        let is_counted =
            sent >= RELAY_LOSS_SAMPLE_PACKETS && has_lasted(since, RELAY_LOSS_SAMPLE_TIME);
        if is_counted {
            self.window = Some((now, sample));
        }
        let is_lossy = is_counted && lost * 100 >= sent * RELAY_LOSS_PERCENT;
        if is_lossy || self.slow >= RELAY_DELAY_CHECKS {
            RelayCondition::Poor
        } else {
            RelayCondition::Good
        }
    }

    /// Forgets the delays and losses of the last relay.
    pub(super) fn on_relay_changed(&mut self) {
        (self.slow, self.window) = (0, None);
    }

    /// Whether the peer has acknowledged all that was sent.
    pub(super) fn is_all_acknowledged(&self) -> bool {
        self.waiting_since.is_none() && self.down_since.is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first condition that is not good within a minute, and its second.
    fn first_trouble(sample: impl Fn(u64) -> HealthSample) -> Option<(RelayCondition, u64)> {
        let mut health = RelayHealthMonitor::default();
        let mut all =
            (1..60).map(|second| (health.check(sample(second), Tick(second * 1000)), second));
        all.find(|(condition, _)| *condition != RelayCondition::Good)
    }

    fn busy(second: u64) -> HealthSample {
        let count = second * 10;
        let round_trip = Duration::from_millis(300);
        let counted = HealthSample { sent_frames: count, acks: count, ..HealthSample::default() };
        HealthSample { sent_packets: count, round_trip, ..counted }
    }

    /// N11 accepts: a relay of an idle connection, one that loses a few packets, and one behind a slow line.
    #[test]
    fn a_working_relay_is_kept() {
        let long = Duration::from_secs(2);
        assert_eq!(first_trouble(|_| busy(1)), None);
        assert_eq!(first_trouble(|at| HealthSample { lost_packets: at, ..busy(at) }), None);
        let far = |at| HealthSample { round_trip: long, direct_round_trip: long / 2, ..busy(at) };
        assert_eq!(first_trouble(far), None);
    }

    /// N11 refuses: a relay that drops everything, drops much, delays, or has left.
    #[test]
    fn a_failing_relay_is_noticed_in_seconds() {
        let silent = |at: u64| HealthSample { acks: at.min(2), ..busy(at) };
        assert_eq!(first_trouble(silent), Some((RelayCondition::Down, 7)));
        let lossy = |at| HealthSample { lost_packets: at * 3, ..busy(at) };
        assert_eq!(first_trouble(lossy), Some((RelayCondition::Poor, 6)));
        let slow = |at| HealthSample { round_trip: Duration::from_secs(2), ..busy(at) };
        assert_eq!(first_trouble(slow), Some((RelayCondition::Poor, 3)));
        let mut health = RelayHealthMonitor::default();
        let left = HealthSample { is_broken: true, ..busy(1) };
        assert_eq!(health.check(left, Tick(0)), RelayCondition::Down);
        assert_eq!(
            health.check(left, Tick(RELAY_OUTAGE_TIMEOUT.as_millis() as u64)),
            RelayCondition::Lost
        );
    }
}
