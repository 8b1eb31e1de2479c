//! Keeps a node that may be behind on a page from sealing it, and from acknowledging changes of it (S5).
//!
//! After a restore, a peer may have later seals and statements of this node. The same holds when a log ends below a seal in
//! the vote journal. A new seal would fork the page, and a new change would be dropped. The page is still served.
//!
//! The node still takes presences, so that participants can name a node.
//!
//! A change of the owner or the permissions of `node.key` looks like a copy. While the node waits, a dynamic update gets SERVFAIL, or `911`
//! in dyndns2, so that its sender tries again.

use djdns_api::{
    failure::Failure,
    problem::{Problem, ProblemKind, Remedy},
    text::display_domain,
};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::message::message};
use djdns_governance::{Governance, height::OpenHeight};
use djdns_store::{StoreError, Vote, files};

use crate::{Node, NodeState, sealing::Sealer, sentence};

impl Node {
    /// Notes for good that this node has, or learns of, a peer.
    pub fn record_has_had_peer(&self) {
        if !std::mem::replace(&mut self.lock_state().doubts.has_had_peer, true)
            && let Err(error) = self.store.save(files::MET, &[])
        {
            tracing::debug!("cannot save that this node has had a peer: {}", sentence(error));
            self.store.save_later(files::MET, &[]);
        }
    }

    /// Ends the state on all pages if no other node can have more, so that a first peer does not stop them later.
    pub fn clear_doubts_if_always_alone(&self) {
        let doubts = &mut self.lock_state().doubts;
        let pages: Vec<Id> =
            doubts.pages.keys().copied().filter(|id| doubts.is_log_doubted(id)).collect();
        if doubts.has_had_peer || pages.is_empty() {
            return;
        }

        for page in pages {
            doubts.set_log_doubt(page, None);
        }
        doubts.save_log_doubts(&self.store);
    }

    /// Reads the vote journal of a page when the page first names this node.
    pub(crate) fn compare_log_with_journal(&self, state: &mut NodeState, page: &Governance) {
        let id = page.page().id();
        let key = self.key();
        let store = &self.store;
        if state.entry_or_default(&id).sealing.voted_height().is_some() || !page.is_named(&key) {
            return;
        }
        // Sealing reports a damaged journal.
        let sealed = store.vote(&id, &key.raw()).ok().flatten().map(|vote| vote.height);
        let open = store.open_height(&id, &key.raw()).ok().flatten();
        let open = open.as_deref().and_then(OpenHeight::read_journal_height);
        let voted = sealed.max(open.map(|open| open.saturating_sub(1))).unwrap_or(0);
        state.entry_or_default(&id).sealing.record_voted_height(voted);
        if self.lost_seal_height(state, page).is_some() && state.doubts.doubt_log(id) {
            state.doubts.save_log_doubts(&self.store);
        }
    }

    /// Why this node neither seals a page nor takes changes of it.
    pub fn behind_refusal(&self, state: &NodeState, page: &Governance) -> Option<Failure> {
        let problem = self.copy_problem(state, page).or_else(|| self.behind_problem(state, page));
        problem.map(Failure::from)
    }

    /// Why this node may lack seals or statements of its own on a page.
    pub fn behind_problem(&self, state: &NodeState, page: &Governance) -> Option<Problem> {
        let id = page.page().id();
        let name = page.page().name();
        let held = state.pages.get(&id)?;
        let is_short = self.lost_seal_height(state, page);
        // Enough nodes of the page have answered before a node votes with them.
        let is_uncompared = state.doubts.has_had_peer
            && state.doubts.is_log_doubted(&id)
            && !held.sealing.was_cleared_to_vote();
        if is_short.is_none() && !is_uncompared
            || page.page().is_demonstration()
            || !page.is_named(&self.key())
        {
            return None;
        }
        let height = page.page().height();
        let kind = ProblemKind::PageBehind { page: name.clone(), height, signed_height: is_short };
        let problem = Problem::new(kind);
        if is_short.is_none() && self.seals_alone(page) {
            return Some(problem.with_remedy(Remedy::ConfirmPage { page: name.clone() }));
        }
        Some(problem)
    }

    /// Notes that a peer fetches a page from this node.
    pub(crate) fn record_fetching_peer(&self, id: &Id, peer: &PublicKey) {
        let doubts = &mut self.lock_state().doubts;
        if doubts.record_fetching_peer(id, *peer) {
            doubts.save_log_doubts(&self.store);
        }
    }

    /// Ends the state if one of these peers, which have nothing more for the page, has a copy of its own.
    pub(crate) fn on_peers_in_sync(&self, id: &Id, peers: &mut dyn Iterator<Item = &PublicKey>) {
        let mut state = self.lock_state();
        let Some(page) = state.page(id).filter(|_| state.doubts.is_log_doubted(id)) else { return };
        let counts =
            |peer: &&PublicKey| state.doubts.is_independent_witness(id, peer, page.is_named(peer));
        if peers.filter(counts).count() > 0
            && self.lost_seal_height(&state, page).is_none()
            && self.journal_newest_seal(page).is_ok()
        {
            state.doubts.set_log_doubt(*id, None);
            state.entry_or_default(id).sealing.clear_wait();
            self.notify_secondaries(id);
            state.doubts.save_log_doubts(&self.store);
        }
    }

    /// Ends the state, because the user says that no other node has more. That also lets a copy sign the page. Returns whether this
    /// node was waiting.
    ///
    /// # Errors
    /// If the journal knows better, other nodes seal the page too, or the disk fails. The node then still waits.
    pub fn confirm_not_behind(&self, page: &Governance) -> Result<bool, Failure> {
        let mut state = self.lock_state();
        let id = page.page().id();
        let behind = self.behind_problem(&state, page);
        if let Some(problem) = &behind
            && self.lost_seal_height(&state, page).is_some()
        {
            return Err(problem.clone().into());
        }

        let was_stopped = self.confirm_page_of_copy(&mut state, page)?;
        if behind.is_none() {
            return Ok(was_stopped);
        }
        if !self.seals_alone(page) {
            // The copy needs a peer for its next seal anyway, and that peer ends the rest of its wait.
            if was_stopped {
                return Ok(true);
            }
            return Err(Failure::refused(
                message!(
                    "other nodes seal {} too, so only they can show that this node is up to date",
                    display_domain(page.page().name())
                )
                .step("Start djdns, and keep it running until another node of the page is online"),
            ));
        }

        self.journal_newest_seal(page).map_err(sentence)?;
        state.doubts.end_log_doubt_durably(&self.store, id).map_err(sentence)?;
        self.notify_secondaries(&id);
        state.entry_or_default(&id).sealing.schedule_seal(Some(Timestamp::EPOCH));
        Sealer::new(self, &mut state, id).seal_if_due(self.timestamp());
        Ok(true)
    }

    /// Adds the newest seal to the vote journal of a sole sealer. A restored journal lacks the seals that came back from
    /// peers, and would not show it if the log lost them again. Other sealers store their open height before they vote.
    fn journal_newest_seal(&self, page: &Governance) -> Result<(), StoreError> {
        let id = page.page().id();
        let key = self.key().raw();
        let head = page.page().head();
        // Sealing reports a damaged journal.
        let Ok(vote) = self.store.vote(&id, &key) else { return Ok(()) };
        if vote.map_or(0, |vote| vote.height) < head.height && self.seals_alone(page) {
            self.store.note_vote(&id, &key, Vote { height: head.height, seal: head.seal })?;
        }
        Ok(())
    }

    /// The height of a seal that the vote journal knows of and the log lacks.
    fn lost_seal_height(&self, state: &NodeState, page: &Governance) -> Option<u64> {
        let id = page.page().id();
        let height = page.page().height();
        let voted = state.sealing_state(&id)?.voted_height().filter(|voted| *voted > height)?;
        // The vote may belong to a history that the user has rejected (T4). Then other nodes seal the page.
        let forks = state.forks_of(&id);
        let is_rejected = forks.decisions().any(|decision| decision.height <= voted)
            && (forks.decided(height + 1).is_some() || !self.seals_alone(page));
        (!is_rejected).then_some(voted)
    }

    fn seals_alone(&self, page: &Governance) -> bool {
        let electorate = page.electorate();
        electorate.power.get(&self.key().raw()).is_some_and(|power| *power >= electorate.quorum)
    }
}
