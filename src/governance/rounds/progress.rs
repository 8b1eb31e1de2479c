//! Reports how far the consensus on a seal is, and which nodes it waits for (S8).

use std::fmt;

use super::{Electorate, Phase, Rounds, support};
use crate::{
    governance::seal::Step,
    key::{PublicKey, RawKey},
    time::Timestamp,
};

/// Awaited nodes that a line of the log names (choice: a club).
const NODES_LOGGED_MAX: usize = 8;

/// The state of the current round.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Progress {
    /// The share of the prevotes and precommits that a seal needs.
    pub percent: u64,
    pub awaited: Awaited,
}

/// The event that a round waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Awaited {
    /// The proposal of this node, or of a seat without a node. The turn passes on after `until`.
    Proposal { node: Option<RawKey>, until: Option<Timestamp> },
    /// A vote of any of these nodes.
    Votes(Vec<RawKey>),
}

impl Rounds {
    /// The state of the current round, by the votes that this node has.
    pub(crate) fn progress(&self, electorate: &Electorate) -> Progress {
        let prevotes = self.best_support(Step::Prevote, electorate);
        let precommits = self.best_support(Step::Precommit, electorate);
        let has_begun =
            self.proposed.contains_key(&self.round) || prevotes.or(precommits).is_some();
        if !has_begun && matches!(self.phase, Phase::Idle | Phase::Propose) {
            let node = electorate.proposer(self.round);
            let until = self.waits_until();
            return Progress { percent: 0, awaited: Awaited::Proposal { node, until } };
        }

        let (step, signed) = match (prevotes.unwrap_or(0), precommits) {
            (_, Some(precommits)) => (Step::Precommit, electorate.quorum + precommits),
            (all, None) if all == electorate.quorum => (Step::Precommit, all),
            (_, None) if self.phase == Phase::Precommit => (Step::Precommit, 0),
            (prevotes, None) => (Step::Prevote, prevotes),
        };

        let slot = self.votes.get(&(self.round, step));
        let is_awaited = |node: &&RawKey| slot.is_none_or(|slot| !slot.contains_key(node));
        let nodes = electorate.power.keys().filter(is_awaited).copied().collect();
        Progress { percent: signed * 50 / electorate.quorum.max(1), awaited: Awaited::Votes(nodes) }
    }

    /// The most power that has voted for one seal in a step of the current round, up to the quorum.
    fn best_support(&self, step: Step, electorate: &Electorate) -> Option<u64> {
        let slot = self.votes.get(&(self.round, step))?;
        let seals = slot.values().flatten().filter(|seal| seal.is_some());
        seals.map(|seal| support(slot, seal, electorate).min(electorate.quorum)).max()
    }

    /// Writes the state of the current round for the log. Nodes have the same short keys as in `djdns peers`.
    pub(crate) fn describe(
        &self,
        f: &mut fmt::Formatter<'_>,
        electorate: &Electorate,
    ) -> fmt::Result {
        let [prevotes, precommits] = [Step::Prevote, Step::Precommit]
            .map(|step| self.best_support(step, electorate).unwrap_or(0));
        let step = match self.phase {
            Phase::Idle => "idle",
            Phase::Propose => "proposal",
            Phase::Prevote => "prevote",
            Phase::Precommit | Phase::Decided => "precommit",
        };
        let quorum = electorate.quorum;
        write!(f, "round {}, step {step}, ", self.round)?;
        write!(f, "prevotes {prevotes} of {quorum}, precommits {precommits} of {quorum}")?;
        if let Some((round, seal)) = self.locked {
            write!(f, ", locked on {} since round {round}", seal.short())?;
        }

        let awaited = match self.progress(electorate).awaited {
            Awaited::Proposal { node, .. } => Vec::from_iter(node),
            Awaited::Votes(nodes) => nodes,
        };
        let named = awaited.iter().take(NODES_LOGGED_MAX);
        let mut names: Vec<String> =
            named.filter_map(|node| Some(PublicKey::admit(*node).ok()?.stub())).collect();
        if awaited.len() > NODES_LOGGED_MAX {
            names.push(format!("and {} more", awaited.len() - NODES_LOGGED_MAX));
        }

        if names.is_empty() { Ok(()) } else { write!(f, ", waits for {}", names.join(" ")) }
    }
}
