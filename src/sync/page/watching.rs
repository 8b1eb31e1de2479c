//! Finds out whether a page lacks something that a peer has shown (N3).

use djdns_base::{key::PublicKey, time::Tick};

use super::PageSync;
use crate::{
    Pace,
    peer_manager::PeerManager,
    peer_state::PeerState,
    stall,
    stall::{MissingDataKind, ProgressCounters, Stall},
};

impl PageSync {
    /// Updates the watches on the page's progress.
    pub(crate) fn update_stall_watches(&mut self, manager: &PeerManager) {
        // The user's limits and a fork stop a page on purpose, and have reports of their own.
        let is_followed = self.context.policy.pace != Pace::Paused && self.too_large.is_none();
        let local = self.context.local.as_ref().filter(|local| is_followed && !local.is_forked);
        let Some(height) = local.map(|local| local.standing.height) else {
            self.seat_watch.clear();
            return self.claim_watch.clear();
        };

        let bytes = self.fetched_bytes(manager);
        let parts = bytes + self.catch_up.received_statement_count() as u64;
        let arrivals = ProgressCounters { height, parts, admitted: self.admitted };

        // Any peer can claim changes, so that counts only while no node with a seat can be asked.
        let has_seat = |peer: &PublicKey| manager.named.has_seat(&self.context.id, peer);
        let (shown, claimed) = if self.context.peers.keys().any(has_seat) {
            self.claim_watch.clear();
            (self.missing_data_shown_by_seat(manager), None)
        } else {
            (None, self.missing_data_claimed_by_peer(height, manager.now.unix))
        };

        let now = manager.now.tick();
        let page = &mut self.context;
        let is_fetching = page.policy.pace == Pace::Live || now < self.pull_until;
        for (watch, missing) in [(&mut self.seat_watch, shown), (&mut self.claim_watch, claimed)] {
            match missing {
                Some((peer, lack)) if is_fetching => {
                    watch.on_data_missing(peer, lack, arrivals, now);
                    page.schedule_wakeup(now + stall::CHECK_INTERVAL);
                }
                Some(_) => watch.on_nothing_missing(arrivals, |_| false),
                None => watch.on_nothing_missing(arrivals, |peer| page.peers.contains_key(peer)),
            }
        }
    }

    /// The fetch that has made no progress for long. The word of a node with a seat comes before a claim.
    pub(crate) fn find_stall(&self, now: Tick) -> Option<Stall> {
        self.seat_watch.current_stall(now).or_else(|| self.claim_watch.current_stall(now))
    }

    /// What a node with a seat has shown, and is missing here.
    fn missing_data_shown_by_seat(
        &self,
        manager: &PeerManager,
    ) -> Option<(PublicKey, MissingDataKind)> {
        let page = &self.context;
        let ours = page.local_standing()?;
        let announcers = self.want_list.announcers();

        let mut statements = None;
        for (peer, state) in &page.peers {
            let is_ahead = has_due_seal_above(state, ours.height, manager.now.unix);
            let has_more = state.standing.seal == ours.seal
                && (!state.has_nothing_beyond(&ours) || announcers.contains(peer));
            if !(is_ahead || has_more) || !manager.named.has_seat(&page.id, peer) {
                continue;
            }

            if is_ahead {
                return Some((*peer, MissingDataKind::Seal));
            }
            statements.get_or_insert((*peer, MissingDataKind::Statements));
        }
        statements
    }

    /// What any peer claims: a higher seal, or else statements that no peer has delivered. Where a response is stuck, the news of
    /// a later seal is often stuck behind it.
    fn missing_data_claimed_by_peer(
        &self,
        height: u64,
        unix: u64,
    ) -> Option<(PublicKey, MissingDataKind)> {
        // A peer that has shown another history has nothing for this node.
        let ahead = self.context.peers.iter().find(|(_, state)| {
            has_due_seal_above(state, height, unix) && state.avoided_until == Tick::START
        });
        match ahead {
            Some((peer, _)) => Some((*peer, MissingDataKind::Seal)),
            None => Some((*self.want_list.announcers().first()?, MissingDataKind::Statements)),
        }
    }
}

fn has_due_seal_above(peer: &PeerState, height: u64, unix: u64) -> bool {
    peer.standing.height > height && !peer.has_future_seal(unix)
}
