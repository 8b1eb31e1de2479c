//! An honest machine in the simulation of laptops: its [`Rounds`], and what it stores across a shutdown (S5, S9).

use std::collections::BTreeSet;

use djdns_base::{id::Id, key::RawKey};
use djdns_governance::{
    rounds::{Action, Electorate, Judgement, RoundProposal, Rounds, Vote, waiting::OnlineNodes},
    seal::Step,
};

/// A message, with the node that signed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ConsensusMessage {
    Proposal { node: RawKey, round: u32, valid_round: Option<u32>, seal: Id },
    Vote(Vote, RawKey),
}

impl ConsensusMessage {
    /// A prevote and a precommit.
    pub(crate) fn prevote_and_precommit(
        node: RawKey,
        round: u32,
        seal: Option<Id>,
    ) -> [ConsensusMessage; 2] {
        [Step::Prevote, Step::Precommit]
            .map(|step| ConsensusMessage::Vote(Vote { round, step, seal }, node))
    }

    fn new_proposal(node: RawKey, proposed: RoundProposal) -> ConsensusMessage {
        let RoundProposal { round, valid_round, seal } = proposed;
        ConsensusMessage::Proposal { node, round, valid_round, seal }
    }
}

pub(crate) struct SimulatedLaptop {
    rounds: Rounds,
    messages: BTreeSet<ConsensusMessage>,
    /// Whether `rounds` has to be rebuilt from what was stored.
    was_off: bool,
    /// Whether it has the ratified change, and the seal.
    pub has_change: bool,
    pub has_seal: bool,
}

impl SimulatedLaptop {
    pub(crate) fn new(key: RawKey, has_change: bool) -> SimulatedLaptop {
        let rounds = Rounds::new(key);
        let messages = BTreeSet::new();
        SimulatedLaptop { rounds, messages, was_off: false, has_change, has_seal: false }
    }

    pub(crate) fn messages(&self) -> impl Iterator<Item = ConsensusMessage> {
        self.messages.iter().copied()
    }

    pub(crate) fn wake_at(&self) -> Option<u64> {
        self.rounds.wake_at()
    }

    /// Its round, and the seal that was proposed to it there.
    pub(crate) fn round_and_proposal(&self) -> (u32, Option<Id>) {
        let present = self.rounds.round();
        let proposed = self.messages.iter().find_map(|message| match message {
            ConsensusMessage::Proposal { round, seal, .. } if *round == present => Some(*seal),
            _ => None,
        });
        (present, proposed)
    }

    /// Stops the machine. It keeps its messages, and the next start rebuilds the rounds from them.
    pub(crate) fn shut_down(&mut self) {
        self.was_off = true;
    }

    /// Takes the change and the seal from its peers, and continues from what it has stored.
    pub(crate) fn start(&mut self, has_change: bool, has_seal: bool, electorate: &Electorate) {
        self.has_change |= has_change;
        self.has_seal |= has_seal;
        if !std::mem::take(&mut self.was_off) || self.has_seal {
            return;
        }
        let me = self.rounds.me();
        let memory = self.rounds.memory();
        let wait = self.rounds.current_wait();
        self.rounds = Rounds::restore(me, memory);
        for message in std::mem::take(&mut self.messages) {
            self.store_if_useful(&message, electorate);
        }
        self.rounds.resume(memory.round, wait);
    }

    /// Takes messages and applies the rules. Returns whether anything changed, and the seal if it was decided.
    pub(crate) fn process_messages<'m>(
        &mut self,
        messages: impl Iterator<Item = &'m ConsensusMessage>,
        online: &OnlineNodes,
        now: u64,
        electorate: &Electorate,
    ) -> (bool, Option<Id>) {
        if self.has_seal {
            return (false, None);
        }
        let me = self.rounds.me();
        let round = self.rounds.round();
        let mut is_changed = false;
        for message in messages {
            is_changed |=
                !self.messages.contains(message) && self.store_if_useful(message, electorate);
        }
        self.rounds.record_online_nodes(online, now / 1000, electorate);
        if self.has_change && electorate.power.contains_key(&me) {
            self.rounds.start(now);
        }
        for seal in self.rounds.wanted(electorate) {
            self.rounds.judge(seal, Judgement::Fresh);
        }
        if self.rounds.is_to_propose(electorate) {
            let proposed = self.rounds.propose(Id::hash(&[&me.0, &round.to_be_bytes()]));
            self.messages.insert(ConsensusMessage::new_proposal(me, proposed));
        }
        for action in self.rounds.step(now, electorate) {
            is_changed |= self.messages.insert(match action {
                Action::Vote(vote) => ConsensusMessage::Vote(vote, me),
                Action::Propose(proposed) => ConsensusMessage::new_proposal(me, proposed),
                Action::Decide { seal, .. } => {
                    self.has_seal = true;
                    return (true, Some(seal));
                }
            });
        }
        let rounds = &self.rounds;
        if rounds.round() != round {
            self.messages.retain(|message| match message {
                ConsensusMessage::Proposal { round, .. } => *round >= rounds.round(),
                ConsensusMessage::Vote(vote, _) => rounds.keeps(vote.round),
            });
        }
        (is_changed || rounds.round() != round || rounds.is_to_propose(electorate), None)
    }

    /// Keeps a message if the rounds have a use for it.
    fn store_if_useful(&mut self, message: &ConsensusMessage, electorate: &Electorate) -> bool {
        let is_kept = match *message {
            ConsensusMessage::Proposal { node, round, valid_round, seal } => {
                self.rounds.proposal(node, RoundProposal { round, valid_round, seal }, electorate)
            }
            ConsensusMessage::Vote(vote, node) if node == self.rounds.me() => {
                let is_kept = self.rounds.keeps(vote.round);
                if is_kept {
                    self.rounds.recall(vote);
                }
                is_kept
            }
            ConsensusMessage::Vote(vote, node) => {
                let is_new = self.rounds.vote(node, vote);
                let present = self.rounds.round();
                if is_new && vote.round > present {
                    let is_passed = |old: &Vote| (present + 1..vote.round).contains(&old.round);
                    self.messages.retain(
                        |message| !matches!(message, ConsensusMessage::Vote(old, of) if *of == node && is_passed(old)),
                    );
                }
                is_new
            }
        };
        is_kept && self.messages.insert(*message)
    }
}
