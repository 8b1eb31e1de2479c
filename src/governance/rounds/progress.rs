//! Reports how far the consensus on a seal is, and which nodes it waits for (S8).

use super::{Electorate, Phase, Rounds, support};
use crate::{governance::seal::Step, key::RawKey, time::Timestamp};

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
        let best_support = |step| {
            let slot = self.votes.get(&(self.round, step))?;
            let seals = slot.values().flatten().filter(|seal| seal.is_some());
            seals.map(|seal| support(slot, seal, electorate).min(electorate.quorum)).max()
        };
        let prevotes = best_support(Step::Prevote);
        let precommits = best_support(Step::Precommit);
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
}
