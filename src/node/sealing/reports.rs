//! Reports how far the next seal of a page is, and what holds it back (S8).

use super::{
    decision::SealWait,
    sealer::{Sealer, machine_clocks},
};
use crate::{
    api::problem::{HeldBack, Problem, ProblemKind},
    governance::{
        Governance,
        rounds::{progress::RoundProgress, waiting::OnlineNodes},
    },
    id::Id,
    key::PublicKey,
    node::{Node, State},
};

impl Node {
    /// Why pages that this node could seal are not sealed.
    pub fn held(&self) -> Vec<(Id, String)> {
        let state = self.state();
        let why = |id: &Id| Some((*id, wait_problem(self, &state, id)?.to_string()));
        state.pages.keys().filter_map(why).collect()
    }

    /// Why a page that this node could seal is not sealed.
    pub fn held_back(&self, id: &Id) -> Option<String> {
        self.held_back_problem(id).map(|problem| problem.to_string())
    }

    /// The same as data.
    pub(crate) fn held_back_problem(&self, id: &Id) -> Option<Problem> {
        wait_problem(self, &self.state(), id)
    }

    /// Why this node does nothing for the next seal of a page.
    pub(crate) fn seal_wait(&self, id: &Id) -> Option<SealWait> {
        self.state().sealing(id)?.wait.clone()
    }

    /// How far the next seal of a page is. None if this node follows no consensus there.
    pub(crate) fn seal_progress(&self, id: &Id) -> Option<RoundProgress> {
        let mut state = self.state();
        let page = state.page(id)?.clone();
        Some(Sealer::new(self, &mut state, *id).open_height(&page)?.progress())
    }

    /// The nodes of a page that are online. None if no peer of the page was connected since the start.
    pub(crate) fn online_sealers(&self, id: &Id) -> Option<OnlineNodes> {
        let state = self.state();
        let entry = state.pages.get(id).filter(|entry| entry.sealing.peers.has_met())?;
        Some(entry.sealing.peers.online(&entry.attestations, machine_clocks(self)))
    }

    /// Nodes that voted for two seals of this page, each with the newest such height, since this node started.
    pub(crate) fn contradicting_at(&self, id: &Id) -> Vec<(PublicKey, u64)> {
        let state = self.state();
        state.sealing(id).into_iter().flat_map(|sealing| sealing.contradicting.clone()).collect()
    }

    /// The nodes that voted for two seals at one height, since this node started.
    pub(crate) fn voting_problems(&self) -> Vec<Problem> {
        let mut problems = Vec::new();
        for entry in self.state().pages.values() {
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
pub(in crate::node) fn wait_problem(node: &Node, state: &State, id: &Id) -> Option<Problem> {
    let page = state.page(id)?;
    match state.sealing(id)?.wait.clone()? {
        SealWait::HeldBack(reason) => Some(reason.into_problem(page)),
        SealWait::Behind => node.behind_problem(state, page),
        SealWait::Renewed | SealWait::Starting | SealWait::AwaitsResponses => None,
        SealWait::Forked | SealWait::AwaitsChosenSeal | SealWait::InRepair => None,
        SealWait::AwaitsWitnesses => None,
    }
}

impl HeldBack {
    pub(super) fn into_problem(self, page: &Governance) -> Problem {
        Problem::new(ProblemKind::SealHeldBack { page: page.page().name().clone(), reason: self })
    }
}
