//! Counts the votes of one height. The count is kept apart from the rounds' own, so that a fault there cannot hide itself.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::key::{PublicKey, RawKey};
use djdns_governance::{
    Governance,
    rounds::{Electorate, Vote, messages::RoundMessages},
    seal::Step,
    statement::Statement,
};

/// The nodes that have cast each vote.
#[derive(Default)]
pub(crate) struct HeightVoteTally(BTreeMap<Vote, BTreeSet<RawKey>>);

/// The seats of a page, with every node that has spoken for them at one height (S2).
#[derive(Default)]
pub(crate) struct SeatRegistry {
    seats: BTreeMap<PublicKey, SeatPowerAndNodes>,
    quorum: u64,
}

#[derive(Default)]
struct SeatPowerAndNodes {
    power: u64,
    nodes: BTreeSet<RawKey>,
}

impl HeightVoteTally {
    pub(crate) fn new(messages: &RoundMessages) -> HeightVoteTally {
        let mut votes = HeightVoteTally::default();
        votes.add(messages);
        votes
    }

    pub(crate) fn add(&mut self, messages: &RoundMessages) {
        for signed in &messages.votes {
            if let Some(vote) = signed.vote() {
                self.0.entry(vote).or_default().insert(signed.node);
            }
        }
    }

    /// The different votes, by round and step.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = Vote> {
        self.0.keys().copied()
    }

    /// The votes of one node, by round and step.
    pub(crate) fn cast_by(&self, node: &RawKey) -> Vec<Vote> {
        self.iter().filter(|vote| self.0[vote].contains(node)).collect()
    }

    /// The power of the nodes that have cast any vote of a kind.
    pub(crate) fn power_of_matching(
        &self,
        electorate: &Electorate,
        is_counted: &dyn Fn(&Vote) -> bool,
    ) -> u64 {
        self.voters(is_counted).into_iter().filter_map(|node| electorate.power.get(node)).sum()
    }

    /// The same without one node.
    pub(crate) fn power_of_others(
        &self,
        node: &RawKey,
        electorate: &Electorate,
        is_counted: &dyn Fn(&Vote) -> bool,
    ) -> u64 {
        let mut voters = self.voters(is_counted);
        voters.remove(node);
        voters.into_iter().filter_map(|node| electorate.power.get(node)).sum()
    }

    fn voters(&self, is_counted: &dyn Fn(&Vote) -> bool) -> BTreeSet<&RawKey> {
        let mut voters = BTreeSet::new();
        for (_, nodes) in self.0.iter().filter(|(vote, _)| is_counted(vote)) {
            voters.extend(nodes);
        }
        voters
    }

    /// The votes for a seal that have a quorum in this step, newest first.
    pub(crate) fn votes_with_quorum(&self, step: Step, electorate: &Electorate) -> Vec<Vote> {
        let for_seals = self.iter().rev().filter(|vote| vote.step == step && vote.seal.is_some());
        let has_quorum = |vote: &Vote| {
            self.power_of_matching(electorate, &|other| other == vote) >= electorate.quorum
        };
        for_seals.filter(has_quorum).collect()
    }
}

impl SeatRegistry {
    /// Adds the nodes that speak for the seats now, and their sealed nodes.
    pub(crate) fn add_current_speakers(&mut self, page: &Governance) {
        self.quorum = page.seal_quorum();

        for (participant, power) in page.page().roster().iter() {
            let seat = self.seats.entry(*participant).or_default();
            seat.power = power.into();
            seat.nodes.extend(page.speaker(participant).map(|speaker| speaker.node.raw()));

            let sealed = page.sealed_presence(participant).and_then(Statement::as_presence);
            seat.nodes.extend(sealed.and_then(|presence| presence.node.first()));
        }
    }

    /// Whether seats with a quorum have cast this vote, each through any of its nodes.
    pub(crate) fn has_quorum_for(&self, vote: &Vote, votes: &HeightVoteTally) -> bool {
        let Some(voters) = votes.0.get(vote) else { return false };
        let seats = self.seats.values().filter(|seat| !seat.nodes.is_disjoint(voters));
        seats.map(|seat| seat.power).sum::<u64>() >= self.quorum
    }
}
