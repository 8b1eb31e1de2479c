//! Finds out whether a page lacks something that a node with a seat has shown (N3).

use super::Page;
use crate::{
    key::PublicKey,
    sync::{
        Pace,
        peer_manager::PeerManager,
        stall::{self, Lack, Stall},
    },
    time::Tick,
};

impl Page {
    /// Updates the watch on the page's progress.
    pub(in crate::sync) fn watch_progress(&mut self, manager: &PeerManager) {
        // The user's limits and a fork stop a page on purpose, and have reports of their own.
        let is_followed = self.context.policy.pace != Pace::Paused && self.too_large.is_none();
        let local = self.context.local.as_ref().filter(|local| is_followed && !local.is_forked);
        let Some(height) = local.map(|local| local.standing.height) else {
            return self.stall_watch.clear();
        };

        let now = manager.now.tick();
        let is_fetching = self.context.policy.pace == Pace::Live || now < self.pull_until;
        match self.lack(manager) {
            Some((peer, lack)) if is_fetching => {
                self.stall_watch.on_lacking(peer, lack, now);
                self.context.wake(now + stall::LOOK_INTERVAL);
            }
            Some(_) => self.stall_watch.on_nothing_shown(height, |_| false),
            None => {
                let peers = &self.context.peers;
                self.stall_watch.on_nothing_shown(height, |peer| peers.contains_key(peer));
            }
        }
    }

    /// The fetch that has made no progress for long.
    pub(in crate::sync) fn stall(&self, now: Tick) -> Option<Stall> {
        self.stall_watch.stall(now)
    }

    /// What a node with a seat has shown, and is missing here. The claim of any other peer proves nothing.
    fn lack(&self, manager: &PeerManager) -> Option<(PublicKey, Lack)> {
        let page = &self.context;
        let ours = page.standing()?;
        let height = ours.height;
        let announcers = self.want_list.announcers();

        let bytes = self.snapshot.progress().0 + self.ladder.received_bytes();
        let parts = bytes + self.catch_up.received_statements() as u64;
        let lack = Lack { height, is_seal: false, parts, admitted: self.admitted };

        let mut statements = None;
        for (peer, state) in &page.peers {
            let is_ahead = state.standing.height > height && !state.is_early(manager.now.unix);
            let has_more = state.standing.seal == ours.seal
                && (!state.has_nothing_beyond(&ours) || announcers.contains(peer));
            if !(is_ahead || has_more) || !manager.named.has_seat(&page.id, peer) {
                continue;
            }

            if is_ahead {
                return Some((*peer, Lack { is_seal: true, ..lack }));
            }
            statements.get_or_insert((*peer, lack));
        }
        statements
    }
}
