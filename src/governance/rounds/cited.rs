//! Judges the quorum of prevotes that a repeated proposal cites, after seats have changed their node (S2, S4).
//!
//! A lock can rest on the prevote of a node that is lost since. Locked nodes accept no other seal, so that prevote has to keep
//! showing the quorum. It counts for nothing else: no node locks or decides by it.

use djdns_base::{id::Id, key::RawKey};

use super::{
    Electorate, Rounds,
    moved::{CitedQuorum, MovedSeat},
    sum_power_for_value,
};
use crate::seal::Step;

impl Rounds {
    /// Notes the seats whose node is not sealed.
    pub(crate) fn set_moved_seats(&mut self, seats: Vec<MovedSeat>) {
        self.moved_seats = seats;
    }

    pub(crate) fn moved_seats(&self) -> &[MovedSeat] {
        &self.moved_seats
    }

    /// Notes whether a proposed seal is dated ahead of this node's clock.
    pub(crate) fn set_dated_ahead(&mut self, seal: Id, is_ahead: bool) {
        if is_ahead {
            self.dated_ahead.insert(seal);
        } else {
            self.dated_ahead.remove(&seal);
        }
    }

    /// Whether the newest seal names this node for a seat that has moved since.
    pub(crate) fn is_node_replaced(&self, node: &RawKey) -> bool {
        self.moved_seats.iter().any(|seat| seat.sealed_node == Some(*node))
    }

    /// Looks for a quorum of prevotes for a seal. Each seat counts once, also if both of its nodes have prevoted.
    pub(super) fn check_cited_quorum(
        &self,
        round: u32,
        seal: Id,
        electorate: &Electorate,
    ) -> CitedQuorum {
        let Some(prevotes) = self.votes.get(&(round, Step::Prevote)) else {
            return CitedQuorum::Missing;
        };
        let has_prevoted =
            |node: &RawKey| prevotes.get(node).is_some_and(|seals| seals.contains(&Some(seal)));

        let mut shown = sum_power_for_value(prevotes, &Some(seal), electorate);
        let mut unknown = 0;
        for seat in self.moved_seats.iter().filter(|seat| !has_prevoted(&seat.node)) {
            if seat.sealed_node.as_ref().is_some_and(has_prevoted) {
                shown += seat.power;
            } else {
                unknown += seat.power;
            }
        }

        // However many seats have moved, nodes that cannot stop the page must not be able to invent a quorum.
        let is_plausible = shown + unknown >= electorate.quorum && shown >= electorate.skip();

        // In a small club one member can make a quorum plausible, so no honest node may have checked the date.
        if shown >= electorate.quorum {
            CitedQuorum::Shown
        } else if is_plausible && !self.dated_ahead.contains(&seal) {
            CitedQuorum::Plausible
        } else {
            CitedQuorum::Missing
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rounds::Vote;

    const SEAL: Id = Id::from_bytes([1; 32]);
    const OLD: u8 = 9;

    fn node(n: u8) -> RawKey {
        RawKey([n; 32])
    }

    /// The quorum of these prevotes among four seats, of which the first have moved. The first seat's old node is known.
    fn judged(moved: u8, prevoters: &[u8]) -> CitedQuorum {
        judged_with_date(moved, prevoters, false)
    }

    fn judged_with_date(moved: u8, prevoters: &[u8], is_ahead: bool) -> CitedQuorum {
        let power = (0..4).map(|n| (node(n), 1)).collect();
        let electorate = Electorate { power, total: 4, quorum: 3, ..Electorate::default() };
        let seat =
            |n| MovedSeat { power: 1, node: node(n), sealed_node: (n == 0).then(|| node(OLD)) };

        let mut rounds = Rounds::new(node(100));
        rounds.set_moved_seats((0..moved).map(seat).collect());
        rounds.set_dated_ahead(SEAL, is_ahead);
        for n in prevoters {
            rounds.vote(node(*n), Vote { round: 0, step: Step::Prevote, seal: Some(SEAL) });
        }
        rounds.check_cited_quorum(0, SEAL, &electorate)
    }

    /// S2 accepts: the prevote of a replaced node, to show a cited quorum.
    /// S2 refuses: to count its seat twice.
    #[test]
    fn a_seat_shows_a_quorum_by_either_node() {
        assert_eq!(judged(1, &[OLD, 1, 2]), CitedQuorum::Shown);
        assert_eq!(judged(1, &[0, 1, 2]), CitedQuorum::Shown);
        assert_eq!(judged(1, &[OLD, 0, 1]), CitedQuorum::Missing);
        assert_eq!(judged(0, &[OLD, 1, 2]), CitedQuorum::Missing);
    }

    /// S2 refuses: a seal that is dated ahead, by a quorum that is only plausible.
    #[test]
    fn only_a_shown_quorum_vouches_for_a_date() {
        assert_eq!(judged_with_date(1, &[1, 2], true), CitedQuorum::Missing);
        assert_eq!(judged_with_date(1, &[OLD, 1, 2], true), CitedQuorum::Shown);
    }

    #[test]
    fn moved_seats_alone_make_no_quorum_plausible() {
        assert_eq!(judged(1, &[1, 2]), CitedQuorum::Plausible);
        assert_eq!(judged(4, &[3]), CitedQuorum::Missing);
    }
}
