//! Tells the watch on each page whether its next seal could be made, and reports the seals that are overdue (S8).

use std::time::Duration;

use djdns_base::{
    id::Id,
    key::PublicKey,
    time::{Tick, Timestamp},
};
use djdns_governance::{Governance, height::Clocks};

use super::{sealer::Sealer, watch::QuorumAvailability};
use crate::{Node, state::PageState};

impl Node {
    /// For how long the next seal of a page has been due with a quorum online, if that is far longer than a seal takes.
    pub fn seal_overdue_for(&self, id: &Id) -> Option<Duration> {
        Sealer::new(self, &mut self.lock_state(), *id).overdue_for()
    }
}

impl Sealer<'_> {
    /// Updates the watch on the next seal.
    pub(crate) fn update_overdue_timer(&mut self, now: Timestamp) {
        let Some(entry) = self.state.pages.get(&self.id) else { return };
        let Some(page) = &entry.governance else { return };
        let clocks = Clocks { unix: now.0, ticks: self.node.tick().0 };

        let previous = page.page().seal();
        let chance = self.assess_quorum_availability(page, entry, clocks);
        self.sealing_state_mut().watch.observe(previous, chance, Tick(clocks.ticks));
    }

    fn overdue_for(&mut self) -> Option<Duration> {
        let node = self.node;
        let previous = self.state.page(&self.id)?.page().seal();
        self.sealing_state_mut().watch.overdue_for(previous, node.tick())?;

        // The last check may be a minute old.
        self.update_overdue_timer(node.timestamp());
        self.sealing_state_mut().watch.overdue_for(previous, node.tick())
    }

    fn assess_quorum_availability(
        &self,
        page: &Governance,
        entry: &PageState,
        now: Clocks,
    ) -> QuorumAvailability {
        // An expiry alone does not count, because nodes need not agree on when an operation is old (S6).
        let has_changes = !page.page().is_demonstration()
            && page.seating().power() > 0
            && page.has_changes_to_seal(now.unix);
        if !has_changes {
            return QuorumAvailability::None;
        }

        // The interval between seals is measured by the seal clock, which can lag behind the machine's clock.
        if page.check_ready(self.node.seal_time(page, Timestamp(now.unix)).0).is_err() {
            return QuorumAvailability::None;
        }

        let own = self.node.key();
        let online = entry.sealing.peers.online_nodes(&entry.attestations, now);
        let is_connected =
            |node: &PublicKey| *node == own || entry.sealing.peers.is_connected(node);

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
            quorum if connected >= quorum => QuorumAvailability::QuorumConnected,
            quorum if connected + heard >= quorum => QuorumAvailability::QuorumHeard,
            _ => QuorumAvailability::None,
        }
    }
}
