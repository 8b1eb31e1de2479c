//! Decides which seals the replacement of a lost node may sign, if that node could complete two seals of one height (S5).
//!
//! Any two quorums may share only the lost node's seats, so no other node protects the page from what these seats have forgotten. The
//! replacement therefore asks the other nodes for their own votes. Once *witnesses* with T - q + 1 have responded, every quorum has one
//! of them.
//!
//! The lost node's precommit may still lie in a mailbox. So a seal of some round binds the replacement, unless one of these holds:
//!
//! 1. Witnesses with T - q + 1 had not prevoted it when they first responded. The lost node has then seen no quorum for it.
//! 2. Witnesses with T - q + 1 have left that round without precommitting it. It can get no quorum of precommits any more.
//! 3. A witness has precommitted another seal in a later round. That seal had a quorum of prevotes, which a decision would have prevented.
//!
//! Votes for no seal are always safe, and take the witnesses to later rounds. So rule 2 ends every binding that has no lock behind it.

use std::collections::BTreeMap;

use djdns_base::{id::Id, key::RawKey};
use serde::{Deserialize, Serialize};

use super::{Vote, permit::VotingPermit};
use crate::{limits::ROUNDS_KEPT, seal::Step};

/// The nodes that can be witnesses.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct WitnessTable {
    /// The power of each node, without the seats that have forgotten their votes.
    pub power: BTreeMap<RawKey, u64>,
    /// T - q + 1.
    pub needed: u64,
}

/// The nodes that have shown their own votes at one height.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Witnesses(Vec<Witness>);

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Witness {
    node: RawKey,
    /// The rounds and seals of its prevotes at its first response.
    prevotes: Vec<(u32, Id)>,
    /// At that response, it may have dropped its votes of the rounds below this one.
    first_kept_round: u32,
    /// Its newest precommit for a seal. None or one.
    lock: Vec<(u32, Id)>,
    /// It casts no more precommits in the rounds below this one.
    open_round: u32,
}

impl Witnesses {
    /// Records a response with all votes that a node has of its own. `newest_round` is the highest round of any vote that it has.
    pub(crate) fn record_response(&mut self, node: RawKey, own_votes: &[Vote], newest_round: u32) {
        let index = match self.0.binary_search_by_key(&node, |witness| witness.node) {
            Ok(index) => index,
            Err(index) => {
                self.0.insert(index, Witness::new(node, own_votes, newest_round));
                index
            }
        };

        let witness = &mut self.0[index];
        for vote in own_votes {
            let is_precommit = vote.step == Step::Precommit;
            witness.open_round =
                vote.round.saturating_add(is_precommit.into()).max(witness.open_round);

            let lock = vote.seal.filter(|_| is_precommit).map(|seal| (vote.round, seal));
            if lock > witness.lock() {
                witness.lock = lock.into_iter().collect();
            }
        }
    }

    pub(crate) fn has_response_from(&self, node: &RawKey) -> bool {
        self.0.binary_search_by_key(node, |witness| witness.node).is_ok()
    }

    /// Whether every quorum has a witness that has responded.
    pub(crate) fn are_enough(&self, table: &WitnessTable) -> bool {
        self.enough_agree(table, &|_| true)
    }

    pub(crate) fn compute_permit(&self, table: &WitnessTable) -> VotingPermit {
        // No witness may be able to name a seal of an old round, so these rounds have to be over.
        let first_kept_round = self.0.iter().map(|witness| witness.first_kept_round).max();
        if !self.enough_agree(table, &|witness| Some(witness.open_round) >= first_kept_round) {
            return VotingPermit::NoSeal;
        }

        let mut permit = VotingPermit::AnySeal;
        for (round, seal) in
            self.0.iter().flat_map(|witness| witness.prevotes.iter().chain(&witness.lock))
        {
            if self.is_seal_ruled_out(table, *round, *seal) {
                continue;
            }
            permit = if permit.allows(*seal) {
                VotingPermit::Only(*seal)
            } else {
                return VotingPermit::NoSeal;
            };
        }
        permit
    }

    /// The newest precommit for a seal that any witness has shown.
    pub(crate) fn newest_lock(&self) -> Option<(u32, Id)> {
        self.0.iter().filter_map(Witness::lock).max()
    }

    /// The nodes whose response could widen the permit: they have not responded, or not since other witnesses have left a round.
    pub(crate) fn awaited_nodes(&self, table: &WitnessTable) -> Vec<RawKey> {
        let newest_round = self.0.iter().map(|witness| witness.open_round).max();
        let are_enough = self.are_enough(table);

        let mut awaited: Vec<RawKey> =
            table.power.keys().filter(|node| !self.has_response_from(node)).copied().collect();
        for witness in &self.0 {
            if are_enough && Some(witness.open_round) < newest_round {
                awaited.push(witness.node);
            }
        }
        awaited
    }

    /// The three rules of the module's header.
    fn is_seal_ruled_out(&self, table: &WitnessTable, round: u32, seal: Id) -> bool {
        let has_not_prevoted = |witness: &Witness| {
            witness.first_kept_round <= round && !witness.prevotes.contains(&(round, seal))
        };
        let has_left_round = |witness: &Witness| {
            let may_have_precommitted =
                witness.lock().is_some_and(|lock| lock.0 >= round && lock.1 == seal);
            witness.open_round > round && !may_have_precommitted
        };
        let mut locks = self.0.iter().filter_map(Witness::lock);

        self.enough_agree(table, &has_not_prevoted)
            || self.enough_agree(table, &has_left_round)
            || locks.any(|(lock_round, locked)| lock_round > round && locked != seal)
    }

    fn enough_agree(&self, table: &WitnessTable, agrees: &dyn Fn(&Witness) -> bool) -> bool {
        let agreeing = self.0.iter().filter(|witness| agrees(witness));
        let power: u64 = agreeing.filter_map(|witness| table.power.get(&witness.node)).sum();
        power >= table.needed
    }
}

impl Witness {
    fn new(node: RawKey, own_votes: &[Vote], newest_round: u32) -> Witness {
        let prevotes = own_votes.iter().filter(|vote| vote.step == Step::Prevote);

        Witness {
            node,
            prevotes: prevotes.filter_map(|vote| Some((vote.round, vote.seal?))).collect(),
            // A node can be one round above the newest vote that it has.
            first_kept_round: newest_round.saturating_add(1).saturating_sub(ROUNDS_KEPT),
            lock: Vec::new(),
            open_round: 0,
        }
    }

    fn lock(&self) -> Option<(u32, Id)> {
        self.lock.first().copied()
    }
}

#[cfg(test)]
mod tests {
    use super::{VotingPermit::*, *};

    const A: Id = Id::from_bytes([1; 32]);
    const B: Id = Id::from_bytes([2; 32]);

    fn prevote(round: u32, seal: impl Into<Option<Id>>) -> Vote {
        Vote { round, step: Step::Prevote, seal: seal.into() }
    }

    fn precommit(round: u32, seal: impl Into<Option<Id>>) -> Vote {
        Vote { round, step: Step::Precommit, seal: seal.into() }
    }

    /// The permit after these responses, on a page of seven seats of which the lost node had three. The other nodes are 0 to 3.
    fn permit(responses: &[(u8, &[Vote])]) -> VotingPermit {
        let power = (0..4).map(|node| (RawKey([node; 32]), 1)).collect();
        let mut witnesses = Witnesses::default();
        for (node, votes) in responses {
            let newest_round = votes.iter().map(|vote| vote.round).max().unwrap_or(0);
            witnesses.record_response(RawKey([*node; 32]), votes, newest_round);
        }
        witnesses.compute_permit(&WitnessTable { power, needed: 3 })
    }

    /// S5 refuses: a vote for a seal before witnesses with T - q + 1 have responded.
    #[test]
    fn every_quorum_needs_a_witness() {
        assert_eq!(permit(&[(0, &[]), (1, &[])]), NoSeal);
        assert_eq!(permit(&[(0, &[]), (1, &[]), (1, &[]), (9, &[])]), NoSeal);
        assert_eq!(permit(&[(0, &[]), (1, &[]), (2, &[])]), AnySeal);
    }

    /// S5 refuses: another seal than the one that the lost and the silent seats could have completed.
    #[test]
    fn a_silent_seat_may_have_prevoted() {
        let for_a = [prevote(0, A)];
        assert_eq!(permit(&[(0, &for_a), (1, &[]), (2, &[])]), Only(A));
        assert_eq!(permit(&[(0, &for_a), (1, &[]), (2, &[]), (3, &[])]), AnySeal);
        assert_eq!(permit(&[(0, &for_a), (1, &[]), (2, &[]), (3, &for_a)]), Only(A));
    }

    #[test]
    fn a_prevote_after_the_response_binds_nothing() {
        let late = [prevote(0, A), precommit(0, A)];
        assert_eq!(permit(&[(0, &[]), (1, &[]), (2, &[]), (0, &late), (1, &late)]), AnySeal);
    }

    /// S5 accepts: any seal, once the witnesses have left the rounds in doubt.
    #[test]
    fn leaving_a_round_ends_its_doubt() {
        let split: [(u8, &[Vote]); 3] = [(0, &[prevote(0, A)]), (1, &[prevote(1, B)]), (2, &[])];
        let then =
            |votes: &[Vote]| permit(&[&split[..], &[(0, votes), (1, votes), (2, votes)]].concat());

        assert_eq!(permit(&split), NoSeal);
        assert_eq!(then(&[prevote(1, None)]), Only(B));
        assert_eq!(then(&[precommit(1, None)]), AnySeal);
    }

    #[test]
    fn a_lock_binds_until_a_later_lock() {
        let locked = [prevote(0, A), precommit(0, A), precommit(1, None)];
        let left = [precommit(1, None)];
        assert_eq!(permit(&[(0, &locked), (1, &left), (2, &left)]), Only(A));

        let locked_later = [prevote(1, B), precommit(1, B)];
        assert_eq!(permit(&[(0, &locked), (1, &locked_later), (2, &left)]), Only(B));
    }

    #[test]
    fn rounds_that_a_witness_has_dropped_have_to_end() {
        let ahead = [prevote(9, None)];
        assert_eq!(permit(&[(0, &ahead), (1, &[]), (2, &[])]), NoSeal);
        assert_eq!(permit(&[(0, &ahead), (1, &ahead), (2, &ahead)]), AnySeal);

        // The first witness may have prevoted the seal that the second has locked since.
        let locked = [precommit(0, A), prevote(9, None)];
        assert_eq!(permit(&[(0, &ahead), (1, &[]), (2, &[]), (1, &locked), (2, &ahead)]), Only(A));
    }
}
