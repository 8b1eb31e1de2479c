//! When a fetched page is complete, so that queries and peers may get it (N2).

use super::PageSync;
use crate::{
    Event, Pace,
    limits::NEW_PAGE_HOLD_BACK_TIMEOUT,
    message::{Follow, Notice},
    peer_manager::PeerManager,
    serve::SharedPeerData,
};

impl PageSync {
    /// Whether the page is being fetched, or has just arrived and a peer has more. If nodes with seats are connected, one of
    /// them is enough, so that a silent stranger delays no answer.
    pub(crate) fn is_arriving(&self, manager: &PeerManager) -> bool {
        let page = &self.context;
        if page.lookup.is_some() {
            return true;
        }
        if self.arriving_until.max(self.awaits_host_until) <= manager.now.tick()
            || page.peers.is_empty()
        {
            return false;
        }

        let seal = page.local_standing().map(|ours| ours.seal);
        let mut hosts = page.peers.iter().filter(|(key, _)| manager.named.has_seat(&page.id, key));
        let matches_host = hosts.any(|(key, state)| {
            !self.unconfirmed.contains(key)
                && Some(state.standing.seal) == seal
                && page.has_nothing_to_fetch_from(state, manager.now.unix)
        });
        !matches_host || !self.want_list.is_empty()
    }

    /// Notifies peers that the page is held here from now on.
    pub(super) fn announce_arrival(&mut self, manager: &mut PeerManager) {
        self.stop_fetching();
        let Some(follow) = self.follow_notice() else { return };
        if self.context.lookup.take().is_none() {
            return manager.broadcast_notice(&follow);
        }

        self.arriving_until = manager.now.tick() + NEW_PAGE_HOLD_BACK_TIMEOUT;
        manager.emit_event(Event::Ready { page: self.context.id });

        // The peers without the page are notified when it has its open statements.
        for peer in self.context.peers.keys() {
            manager.send_notice(peer, &follow);
        }
    }

    /// Withholds a fetched page from peers until it has its open statements (N2).
    ///
    /// A peer that fetched it earlier would be in step with this node, and would deny the names that are not final yet.
    pub(crate) fn offer_when_complete(&self, handed: &SharedPeerData, manager: &mut PeerManager) {
        let id = self.context.id;
        if self.context.lookup.is_some() {
            handed.withheld_pages().insert(id);
            return;
        }

        let is_withheld = handed.withheld_pages().contains(&id);
        if !is_withheld || self.is_arriving(manager) {
            return;
        }

        handed.withheld_pages().remove(&id);
        if let Some(follow) = self.follow_notice() {
            manager.broadcast_notice(&follow);
        }
    }

    /// The notice that this node holds the page. `None` if it does not.
    fn follow_notice(&self) -> Option<Notice> {
        let live = self.context.policy.pace == Pace::Live;
        Some(Notice::Follow(Follow { live, standings: vec![self.context.local_standing()?] }))
    }
}
