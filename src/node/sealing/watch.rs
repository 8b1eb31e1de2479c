//! Measures for how long the next seal of a page has been due with a quorum online, whatever keeps it back (S8).

use std::time::Duration;

use djdns_base::{id::Id, time::Tick};

use crate::limits::{ONLINE_SIGNAL_LIFETIME, SEAL_OVERDUE_TIME};

/// Whether a seal could be made now.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum QuorumAvailability {
    /// No change is due, or too few nodes are online.
    None,
    /// A quorum counts as online, in part by signatures that have come through peers (S3).
    QuorumHeard,
    /// This node and its peers hold a quorum.
    QuorumConnected,
}

/// The watch on the seal above `previous`. Callers pass the time.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct OverdueSealTimer {
    previous: Option<Id>,
    heard_since: Option<Tick>,
    connected_since: Option<Tick>,
}

impl OverdueSealTimer {
    pub(super) fn observe(&mut self, previous: Id, chance: QuorumAvailability, now: Tick) {
        if self.previous != Some(previous) {
            *self = OverdueSealTimer { previous: Some(previous), ..OverdueSealTimer::default() };
        }

        let since = |since: Option<Tick>, least| (chance >= least).then(|| since.unwrap_or(now));
        self.heard_since = since(self.heard_since, QuorumAvailability::QuorumHeard);
        self.connected_since = since(self.connected_since, QuorumAvailability::QuorumConnected);
    }

    /// For how long a quorum has surely been online, if the seal above `previous` is overdue.
    pub(super) fn overdue_for(&self, previous: Id, now: Tick) -> Option<Duration> {
        let connected = self.connected_since.map(|since| now.since(since));

        // A laptop counts as online for minutes after its last signature, although it may be off.
        let heard =
            self.heard_since.map(|since| now.since(since).saturating_sub(ONLINE_SIGNAL_LIFETIME));

        let online = connected.max(heard).filter(|_| self.previous == Some(previous))?;
        (online >= SEAL_OVERDUE_TIME).then_some(online)
    }
}

#[cfg(test)]
mod tests {
    use super::{Id, OverdueSealTimer, QuorumAvailability::*, Tick};

    const SEAL: Id = Id::from_bytes([1; 32]);

    /// The first minute in which the seal is overdue, after so many minutes with each chance.
    fn overdue_from(phases: &[(usize, super::QuorumAvailability)]) -> Option<u64> {
        let mut watch = OverdueSealTimer::default();
        let chances = phases.iter().flat_map(|(minutes, chance)| vec![*chance; *minutes]);

        (0..).zip(chances).find_map(|(minute, chance)| {
            let now = Tick(minute * 60_000);
            watch.observe(SEAL, chance, now);
            assert!(watch.overdue_for(Id::ZERO, now).is_none(), "a new seal ends the wait");
            watch.overdue_for(SEAL, now).map(|_| minute)
        })
    }

    /// S8 accepts: an overdue seal after five minutes with a quorum.
    #[test]
    fn a_seal_is_overdue_after_five_minutes() {
        assert_eq!(overdue_from(&[(20, QuorumConnected)]), Some(5));
        assert_eq!(overdue_from(&[(20, QuorumHeard)]), Some(11));
        assert_eq!(
            overdue_from(&[(4, QuorumConnected), (1, None), (20, QuorumConnected)]),
            Some(10)
        );
    }

    /// S8 refuses: to count the time in which a laptop was off, and its last signature was still recent.
    #[test]
    fn a_laptop_that_returns_raises_no_alarm() {
        assert!(overdue_from(&[(6, QuorumHeard), (2, QuorumConnected)]).is_none());
    }
}
