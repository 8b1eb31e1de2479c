//! Reports how far the next seal of a page is, and what holds it back (S8).

use djdns_api::problem::{Problem, ProblemKind};
use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::rounds::{progress::RoundProgress, waiting::OnlineNodes};

use super::{
    decision::SealWaitReason,
    sealer::{Sealer, read_clocks},
};
use crate::{Node, NodeState};

impl Node {
    /// Why pages that this node could seal are not sealed.
    pub fn held(&self) -> Vec<(Id, String)> {
        let state = self.lock_state();
        let why = |id: &Id| Some((*id, wait_problem(self, &state, id)?.to_string()));
        state.pages.keys().filter_map(why).collect()
    }

    /// Why a page that this node could seal is not sealed.
    pub fn seal_held_back_problem(&self, id: &Id) -> Option<Problem> {
        wait_problem(self, &self.lock_state(), id)
    }

    /// Why this node does nothing for the next seal of a page.
    pub fn seal_wait_reason(&self, id: &Id) -> Option<SealWaitReason> {
        self.lock_state().sealing_state(id)?.wait.clone()
    }

    /// How far the next seal of a page is. None if this node follows no consensus there.
    pub fn seal_progress(&self, id: &Id) -> Option<RoundProgress> {
        let mut state = self.lock_state();
        let page = state.page(id)?.clone();
        Some(Sealer::new(self, &mut state, *id).open_height(&page)?.progress())
    }

    /// The nodes of a page that are online. None if no peer of the page was connected since the start.
    pub fn online_sealers(&self, id: &Id) -> Option<OnlineNodes> {
        let state = self.lock_state();
        let entry = state.pages.get(id).filter(|entry| entry.sealing.peers.has_had_peer())?;
        Some(entry.sealing.peers.online_nodes(&entry.attestations, read_clocks(self)))
    }

    /// Nodes that voted for two seals of this page, each with the newest such height, since this node started.
    pub fn double_voters(&self, id: &Id) -> Vec<(PublicKey, u64)> {
        let state = self.lock_state();
        state
            .sealing_state(id)
            .into_iter()
            .flat_map(|sealing| sealing.contradicting.clone())
            .collect()
    }

    /// The nodes that voted for two seals at one height, since this node started.
    pub fn double_vote_problems(&self) -> Vec<Problem> {
        let mut problems = Vec::new();
        for entry in self.lock_state().pages.values() {
            let Some(page) = &entry.governance else { continue };
            for (&node, &height) in &entry.sealing.contradicting {
                let page = page.page().name().clone();
                problems.push(Problem::new(ProblemKind::NodeVotedTwice { node, page, height }));
            }
        }
        problems
    }
}

/// Why a node does nothing for the next seal of a page, unless the wait ends by itself within moments, is the members'
/// wish, or has a report of its own.
pub(crate) fn wait_problem(node: &Node, state: &NodeState, id: &Id) -> Option<Problem> {
    let page = state.page(id)?;
    match state.sealing_state(id)?.wait.clone()? {
        SealWaitReason::HeldBack(reason) => Some(reason.into_problem(page.page().name())),
        SealWaitReason::Copied => node.copy_problem(state, page),
        SealWaitReason::Behind => node.behind_problem(state, page),
        SealWaitReason::Renewed | SealWaitReason::Starting | SealWaitReason::AwaitsResponses => {
            None
        }
        SealWaitReason::Forked | SealWaitReason::AwaitsChosenSeal | SealWaitReason::InRepair => {
            None
        }
        SealWaitReason::AwaitsWitnesses => None,
    }
}
