//! Reports how far the consensus on a seal is, and which nodes it waits for (S8).

use std::fmt;

use djdns_base::{
    key::{PublicKey, RawKey},
    time::Timestamp,
};

use super::{Electorate, RoundPhase, Rounds, sum_power_for_value};
use crate::seal::Step;

/// Awaited nodes that a line of the log names (choice: a club).
const NODES_LOGGED_MAX: usize = 8;

/// The state of the current round.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoundProgress {
    /// The share of the prevotes and precommits that a seal needs.
    pub percent: u64,
    pub awaited: AwaitedEvent,
}

/// The event that a round waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AwaitedEvent {
    /// The proposal of this node, or of a seat without a node. The turn passes on after `until`.
    Proposal { node: Option<RawKey>, until: Option<Timestamp> },
    /// A vote of any of these nodes.
    Votes(Vec<RawKey>),
}

impl Rounds {
    /// The state of the current round, by the votes that this node has.
    pub fn progress(&self, electorate: &Electorate) -> RoundProgress {
        let prevotes = self.leading_seal_power(Step::Prevote, electorate);
        let precommits = self.leading_seal_power(Step::Precommit, electorate);
        let has_begun =
            self.proposed.contains_key(&self.round) || prevotes.or(precommits).is_some();
        if !has_begun && matches!(self.phase, RoundPhase::Idle | RoundPhase::Propose) {
            let node = electorate.proposer(self.round);
            let until = self.wait_deadline();
            return RoundProgress { percent: 0, awaited: AwaitedEvent::Proposal { node, until } };
        }

        let (step, signed) = match (prevotes.unwrap_or(0), precommits) {
            (_, Some(precommits)) => (Step::Precommit, electorate.quorum + precommits),
            (all, None) if all == electorate.quorum => (Step::Precommit, all),
            (_, None) if self.phase == RoundPhase::Precommit => (Step::Precommit, 0),
            (prevotes, None) => (Step::Prevote, prevotes),
        };

        let slot = self.votes.get(&(self.round, step));
        let is_awaited = |node: &&RawKey| slot.is_none_or(|slot| !slot.contains_key(node));
        let nodes = electorate.power.keys().filter(is_awaited).copied().collect();
        RoundProgress {
            percent: signed * 50 / electorate.quorum.max(1),
            awaited: AwaitedEvent::Votes(nodes),
        }
    }

    /// The most power that has voted for one seal in a step of the current round, up to the quorum.
    fn leading_seal_power(&self, step: Step, electorate: &Electorate) -> Option<u64> {
        let slot = self.votes.get(&(self.round, step))?;
        let seals = slot.values().flatten().filter(|seal| seal.is_some());
        seals.map(|seal| sum_power_for_value(slot, seal, electorate).min(electorate.quorum)).max()
    }

    /// Writes the state of the current round for the log. Nodes have the same short keys as in `djdns peers`.
    pub(crate) fn format_round_state(
        &self,
        f: &mut fmt::Formatter<'_>,
        electorate: &Electorate,
    ) -> fmt::Result {
        let [prevotes, precommits] = [Step::Prevote, Step::Precommit]
            .map(|step| self.leading_seal_power(step, electorate).unwrap_or(0));
        let step = match self.phase {
            RoundPhase::Idle => "idle",
            RoundPhase::Propose => "proposal",
            RoundPhase::Prevote => "prevote",
            RoundPhase::Precommit | RoundPhase::Decided => "precommit",
        };
        let quorum = electorate.quorum;
        write!(f, "round {}, step {step}, ", self.round)?;
        write!(f, "prevotes {prevotes} of {quorum}, precommits {precommits} of {quorum}")?;
        if let Some((round, seal)) = self.locked {
            write!(f, ", locked on {} since round {round}", seal.short())?;
        }

        let awaited = match self.progress(electorate).awaited {
            AwaitedEvent::Proposal { node, .. } => Vec::from_iter(node),
            AwaitedEvent::Votes(nodes) => nodes,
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
