//! Lent seats: the mark in a presence, and the power that each node signs for (G6, S2).
//!
//! A lent seat names the node of another participant, and seals like any other seat. The mark only says that the node is not
//! the participant's machine, so that the node gets none of her other rights.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::key::{PublicKey, RawKey};
use serde::{Deserialize, Serialize};

pub use super::seat_table::{NodeSeats, SeatRow};
use super::{
    Governance, Proposal, State,
    ballot::Choice,
    lending::{Flow, Lending, Row, Rows},
    presence::{
        Presence,
        marks::{LentSeat, PresenceMarks},
    },
    seal::quorum,
    speakers::Speaker,
    statement::Statement,
};

impl Presence {
    /// The delegate to whom the seat is lent. `None` if the node is the participant's own choice, or if there is no node.
    pub fn seat_lent_to(&self) -> Option<RawKey> {
        let LentSeat { node, delegate } = self.marks().lent_seat?;

        // Version 0.4 keeps the mark when it names another node.
        (self.node == [node]).then_some(delegate)
    }

    /// Whether the seat names a node only as a loan.
    pub fn is_seat_lent(&self) -> bool {
        self.seat_lent_to().is_some()
    }

    /// Marks the present node as a loan to a delegate, or removes the mark.
    pub fn set_seat_lent_to(&mut self, delegate: Option<RawKey>) {
        let loan = self.node.first().copied().zip(delegate);
        let lent_seat = loan.map(|(node, delegate)| LentSeat { node, delegate });
        self.beacons = PresenceMarks { lent_seat, ..self.marks() }.write();
    }

    /// Whether the loan of the vote has reached its end, so that a lent seat is due to return.
    pub fn has_loan_ended(&self, seal_time: u64) -> bool {
        self.until != 0 && self.until <= seal_time
    }

    /// The sealing node, unless the seat is lent.
    pub fn own_node(&self) -> Option<PublicKey> {
        self.node().filter(|_| !self.is_seat_lent())
    }
}

/// The worst that one node can do with the seats that it signs for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum SingleNodeRisk {
    /// No seal is possible without the node.
    Stall,
    /// The node can complete two different seals of one height.
    Fork,
    /// The node needs no other signature.
    SealAlone,
}

impl SingleNodeRisk {
    /// The risk of a node with this power. `None` if the page is safe from it.
    pub fn for_power(power: u64, quorum: u64, total: u64) -> Option<SingleNodeRisk> {
        if power >= quorum {
            Some(SingleNodeRisk::SealAlone)
        } else if power + total >= 2 * quorum {
            Some(SingleNodeRisk::Fork)
        } else if power + quorum > total {
            Some(SingleNodeRisk::Stall)
        } else {
            None
        }
    }
}

impl Governance {
    /// The power that a seal needs.
    pub fn seal_quorum(&self) -> u64 {
        quorum(self.page.parameters().track2_bp, self.page.roster().total())
    }

    /// Whether a participant's newest presence lends her seat.
    pub fn is_seat_lent(&self, participant: &PublicKey) -> bool {
        let presence = self.presence(participant).and_then(Statement::as_presence);
        presence.is_some_and(Presence::is_seat_lent)
    }

    /// [`Governance::seats`] without the lent seats.
    pub fn unlent_seats(&self) -> impl Iterator<Item = (PublicKey, PublicKey)> {
        self.seat_table().own_seats.iter().copied()
    }

    /// Whether a node is the sealing node or a further machine of a participant. A loan does not make it so.
    pub fn is_members_machine(&self, node: &PublicKey) -> bool {
        self.seating.participants_listing(node).next().is_some()
            || self.seating.names(node) && self.unlent_seats().any(|(_, own)| own == *node)
    }

    /// [`Governance::speakers`] with the lent seats last, so that the first seat of a node is its owner's.
    pub fn speakers_owners_first(&self) -> impl Iterator<Item = Speaker<'_>> {
        let speakers = |is_lent: bool| {
            let rows = self.seat_table().rows().iter();
            let rows = rows.filter(move |row| row.chosen.is_some_and(|(_, lent)| lent) == is_lent);
            rows.filter_map(|row| self.speaker(&row.member))
        };
        speakers(false).chain(speakers(true))
    }

    /// The seats of each node. A seat that is moving counts for both nodes.
    pub fn seats_by_node(&self) -> BTreeMap<PublicKey, NodeSeats> {
        self.seat_table().by_node.clone()
    }

    /// A copy of the loans, in which `members` lend by these rows.
    fn simulate_lending(
        &self,
        members: &BTreeSet<PublicKey>,
        lends_to: &[(PublicKey, u16)],
    ) -> Lending {
        let positions: BTreeSet<u32> =
            members.iter().filter_map(|key| self.roster_position(key)).collect();
        let rows = lends_to.iter().map(|(to, bp)| Row { to: self.roster_position(to), bp: *bp });
        let rows = Rows::new(rows);
        let changed = positions.iter().filter_map(|position| Some((*position, rows.clone()?)));
        let others = self.lending.lenders().filter(|(lender, _)| !positions.contains(lender));
        let others = others.map(|(lender, rows)| (lender, rows.clone()));

        let powers = self.page.roster().iter().map(|(_, power)| power).collect();
        Lending::from_rows(powers, others.chain(changed))
    }

    /// The open operations that would have enough votes if `members` lent by these rows.
    pub fn proposals_passing_if_lent(
        &self,
        members: &BTreeSet<PublicKey>,
        lends_to: &[(PublicKey, u16)],
    ) -> Vec<&Proposal> {
        let lending = std::cell::LazyCell::new(|| self.simulate_lending(members, lends_to));

        // A count visits every lender, and the operations of a batch have the same ballots.
        let mut tallies = BTreeMap::new();

        let mut passing = Vec::new();
        for proposal in self.proposals().filter(|proposal| self.state(proposal) == State::Open) {
            let votes = proposal.cast().filter(|(_, cast)| cast.choice != Choice::Withdraw);
            let ballots: Vec<(u32, Choice)> = votes
                .filter_map(|(voter, cast)| Some((self.roster_position(voter)?, cast.choice)))
                .collect();
            let tally =
                tallies.entry(ballots).or_insert_with_key(|ballots: &Vec<(u32, Choice)>| {
                    Flow::count(&lending, ballots.iter().copied()).tally()
                });

            let track = proposal.operation().change.track();
            if tally.is_eligible(track, self.page.parameters(), self.page.roster().len()) {
                passing.push(proposal);
            }
        }
        passing
    }

    /// The power that `voters` would cast together if `members` lent by these rows in place of their own, in units (G7).
    ///
    /// Without rows, the power that reaches the members abstains, as it does once they have left.
    pub fn power_cast_if_lent(
        &self,
        members: &BTreeSet<PublicKey>,
        lends_to: &[(PublicKey, u16)],
        voters: impl Iterator<Item = PublicKey>,
    ) -> u128 {
        let lending = self.simulate_lending(members, lends_to);
        let voters = voters.filter(|voter| !members.contains(voter));
        let ballots =
            voters.filter_map(|voter| Some((self.roster_position(&voter)?, Choice::Approve)));
        Flow::count(&lending, ballots).tally().approve
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn key(n: u8) -> RawKey {
        SecretKey::from_seed(&[n; 32]).public().raw()
    }

    /// The presence of participant 1, who lends her seat to participant 2 and node 102.
    fn loan(sequence: u64) -> Presence {
        let mut presence = Presence { node: vec![key(102)], ..Presence::new(key(1), sequence) };
        presence.set_seat_lent_to(Some(key(2)));
        presence
    }

    #[test]
    fn a_mark_counts_only_for_its_node() {
        let lent = loan(1);
        assert_eq!(lent.check(), Ok(()));
        assert_eq!(lent.seat_lent_to(), Some(key(2)));
        assert_eq!(lent.own_node(), None);
        assert!(lent.machines().is_empty());

        let moved = Presence { node: vec![key(101)], ..lent.clone() };
        assert_eq!(moved.own_node(), moved.node());
    }

    #[test]
    fn a_merge_moves_the_mark_with_the_node() {
        let mut first = Presence { node: vec![key(101)], ..Presence::new(key(1), 1) };
        first.stamp_changes(&Presence::new(key(1), 0));

        let mut lent = Presence { sequence: 2, node: vec![key(102)], ..first.clone() };
        lent.set_seat_lent_to(Some(key(2)));
        lent.stamp_changes(&first);

        let unaware = Presence { sequence: 3, ..first };
        assert_eq!(unaware.merge_with_older(&lent).seat_lent_to(), Some(key(2)));
    }

    #[test]
    fn the_risk_grows_with_the_power() {
        let risks = [30, 31, 39, 40, 69, 70].map(|power| SingleNodeRisk::for_power(power, 70, 100));
        let [stall, fork, alone] =
            [SingleNodeRisk::Stall, SingleNodeRisk::Fork, SingleNodeRisk::SealAlone].map(Some);
        assert_eq!(risks, [None, stall, stall, fork, fork, alone]);
    }
}
