//! Tells the watch on each page whether its next seal could be made, and reports the seals that are overdue (S8).

use std::time::Duration;

use super::watch::Chance;
use crate::{
    governance::{Governance, height::Clocks},
    id::Id,
    key::PublicKey,
    node::{Node, state::PageState},
    time::{Tick, Timestamp},
};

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
        let has_changes = !page.page().is_demonstration()
            && page.seating().power() > 0
            && page.has_changes_to_seal(now.unix);
        if !has_changes {
            return Chance::None;
        }

        // The interval between seals is measured by the seal clock, which can lag behind the machine's clock.
        if page.check_ready(self.seal_time(page, Timestamp(now.unix)).0).is_err() {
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
