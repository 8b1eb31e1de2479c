//! Measures for how long the next seal of a page has been due with a quorum online, whatever keeps it back (S8).

use std::time::Duration;

use crate::{
    governance::{Governance, height::Clocks},
    id::Id,
    key::PublicKey,
    limits::SEAL_OVERDUE_TIME,
    node::{Node, state::PageState},
    time::{Tick, Timestamp},
};

/// The wait for the seal above `previous`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Due {
    previous: Id,
    since: Tick,
}

/// The watch on one page. Callers pass the time.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SealWatch(Option<Due>);

impl SealWatch {
    /// Notes whether the seal above `previous` is due, with a quorum online.
    fn observe(&mut self, previous: Id, could_seal: bool, now: Tick) {
        let running = self.0.filter(|due| due.previous == previous);
        self.0 = could_seal.then(|| running.unwrap_or(Due { previous, since: now }));
    }

    /// For how long the seal above `previous` has been overdue.
    fn overdue_for(&self, previous: Id, now: Tick) -> Option<Duration> {
        let due = self.0.filter(|due| due.previous == previous)?;
        now.since(due.since).checked_sub(SEAL_OVERDUE_TIME)
    }
}

impl Node {
    /// Updates the watch on a page's next seal.
    pub(in crate::node) fn watch_seal(&self, entry: &mut PageState, now: Timestamp) {
        let Some(page) = &entry.governance else { return };
        let clocks = Clocks { unix: now.0, ticks: self.tick().0 };

        let could_seal = is_change_due(page, now) && {
            let online = entry.online_now(clocks);
            self.has_quorum(page, &|node| online.nodes.contains(&node.raw()))
        };
        entry.seal_watch.observe(page.page().seal(), could_seal, Tick(clocks.ticks));
    }

    /// For how long the next seal of a page has been due with a quorum online, if that is far longer than a seal takes.
    pub(crate) fn seal_overdue(&self, id: &Id) -> Option<Duration> {
        let now = self.timestamp();
        let state = self.state();
        let entry = state.pages.get(id)?;
        let page = entry.governance.as_ref().filter(|page| is_change_due(page, now))?;
        let overdue_for = entry.seal_watch.overdue_for(page.page().seal(), self.tick())?;

        // A laptop counts as online for minutes after its last signature, so it has to have signed since the seal is overdue.
        let signers: Vec<&PublicKey> =
            entry.attestations.online_since((now - overdue_for).0).collect();
        let is_online = |node: &PublicKey| entry.peers.has(node) || signers.contains(&node);
        self.has_quorum(page, &is_online).then_some(overdue_for + SEAL_OVERDUE_TIME)
    }

    /// Whether this node and the nodes that are online hold a quorum.
    fn has_quorum(&self, page: &Governance, is_online: &dyn Fn(&PublicKey) -> bool) -> bool {
        let own = self.key();

        let mut power = 0;
        for speaker in page.speakers().filter(|it| it.node == own || is_online(&it.node)) {
            power += page.page().roster().power(&speaker.participant).map_or(0, u64::from);
        }
        power >= page.seal_quorum()
    }
}

/// Whether a seal is due that would do more than expire operations. Nodes need not agree on when an operation is old (S6).
fn is_change_due(page: &Governance, now: Timestamp) -> bool {
    !page.page().is_demonstration()
        && page.seating().power() > 0
        && page.has_changes_to_seal(now.0)
        && page.check_ready(now.0).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SEAL: Id = Id::from_bytes([1; 32]);

    fn minute(count: u64) -> Tick {
        Tick(count * 60_000)
    }

    #[test]
    fn a_seal_is_overdue_after_five_minutes() {
        let mut watch = SealWatch::default();
        for count in 0..=7 {
            watch.observe(SEAL, true, minute(count));
            assert_eq!(watch.overdue_for(SEAL, minute(count)).is_some(), count >= 5);
        }

        assert_eq!(watch.overdue_for(Id::ZERO, minute(7)), None, "a new seal has arrived");
    }

    #[test]
    fn the_wait_begins_again_without_a_quorum() {
        let mut watch = SealWatch::default();
        watch.observe(SEAL, true, minute(0));
        watch.observe(SEAL, false, minute(4));
        watch.observe(SEAL, true, minute(5));

        assert_eq!(watch.overdue_for(SEAL, minute(9)), None);
        assert_eq!(watch.overdue_for(SEAL, minute(10)), Some(Duration::ZERO));
    }
}
