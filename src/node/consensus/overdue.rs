//! Measures for how long the next seal of a page has been due with a quorum online, whatever keeps it back (S8).

use std::time::Duration;

use crate::{
    governance::{Governance, height::Clocks},
    id::Id,
    key::PublicKey,
    limits::{ONLINE_SIGNAL_LIFE, SEAL_OVERDUE_TIME},
    node::{Node, state::PageState},
    time::{Tick, Timestamp},
};

/// Whether a seal could be made now.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Chance {
    /// No change is due, or too few nodes are online.
    None,
    /// A quorum counts as online, in part by signatures that have come through peers (S3).
    QuorumHeard,
    /// This node and its peers hold a quorum.
    QuorumConnected,
}

/// The watch on the seal above `previous`. Callers pass the time.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SealWatch {
    previous: Option<Id>,
    heard_since: Option<Tick>,
    connected_since: Option<Tick>,
}

impl SealWatch {
    fn observe(&mut self, previous: Id, chance: Chance, now: Tick) {
        if self.previous != Some(previous) {
            *self = SealWatch { previous: Some(previous), ..SealWatch::default() };
        }

        let since = |since: Option<Tick>, least| (chance >= least).then(|| since.unwrap_or(now));
        self.heard_since = since(self.heard_since, Chance::QuorumHeard);
        self.connected_since = since(self.connected_since, Chance::QuorumConnected);
    }

    /// For how long a quorum has surely been online, if the seal above `previous` is overdue.
    fn overdue(&self, previous: Id, now: Tick) -> Option<Duration> {
        let connected = self.connected_since.map(|since| now.since(since));

        // A laptop counts as online for minutes after its last signature, although it may be off.
        let heard =
            self.heard_since.map(|since| now.since(since).saturating_sub(ONLINE_SIGNAL_LIFE));

        let online = connected.max(heard).filter(|_| self.previous == Some(previous))?;
        (online >= SEAL_OVERDUE_TIME).then_some(online)
    }
}

impl Node {
    /// Updates the watch on a page's next seal.
    pub(in crate::node) fn watch_seal(&self, entry: &mut PageState, now: Timestamp) {
        let Some(page) = &entry.governance else { return };
        let clocks = Clocks { unix: now.0, ticks: self.tick().0 };

        let chance = self.chance_of_seal(page, entry, clocks);
        entry.seal_watch.observe(page.page().seal(), chance, Tick(clocks.ticks));
    }

    /// For how long the next seal of a page has been due with a quorum online, if that is far longer than a seal takes.
    pub(crate) fn seal_overdue(&self, id: &Id) -> Option<Duration> {
        let mut state = self.state();
        let entry = state.pages.get_mut(id)?;
        let previous = entry.governance.as_ref()?.page().seal();
        entry.seal_watch.overdue(previous, self.tick())?;

        // The last check may be a minute old.
        self.watch_seal(entry, self.timestamp());
        entry.seal_watch.overdue(previous, self.tick())
    }

    fn chance_of_seal(&self, page: &Governance, entry: &PageState, now: Clocks) -> Chance {
        // An expiry alone does not count, because nodes need not agree on when an operation is old (S6).
        let is_change_due = !page.page().is_demonstration()
            && page.seating().power() > 0
            && page.has_changes_to_seal(now.unix)
            && page.check_ready(now.unix).is_ok();
        if !is_change_due {
            return Chance::None;
        }

        let own = self.key();
        let online = entry.online_now(now);
        let is_connected = |node: &PublicKey| *node == own || entry.peers.has(node);

        let mut connected = 0;
        let mut heard = 0;
        for speaker in page.speakers() {
            let power = page.page().roster().power(&speaker.participant).map_or(0, u64::from);
            if is_connected(&speaker.node) {
                connected += power;
            } else if online.nodes.contains(&speaker.node.raw()) {
                heard += power;
            }
        }

        match page.seal_quorum() {
            quorum if connected >= quorum => Chance::QuorumConnected,
            quorum if connected + heard >= quorum => Chance::QuorumHeard,
            _ => Chance::None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Chance::*, Id, SealWatch, Tick};

    const SEAL: Id = Id::from_bytes([1; 32]);

    /// The first minute in which the seal is overdue, after so many minutes with each chance.
    fn overdue_from(phases: &[(usize, super::Chance)]) -> Option<u64> {
        let mut watch = SealWatch::default();
        let chances = phases.iter().flat_map(|(minutes, chance)| vec![*chance; *minutes]);

        (0..).zip(chances).find_map(|(minute, chance)| {
            let now = Tick(minute * 60_000);
            watch.observe(SEAL, chance, now);
            assert!(watch.overdue(Id::ZERO, now).is_none(), "a new seal ends the wait");
            watch.overdue(SEAL, now).map(|_| minute)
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
