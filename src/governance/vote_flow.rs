//! Answers questions about lent votes by key: where a vote ends up, who carries it, and whose votes are enough (G7).

use std::cmp::Reverse;

use djdns_base::{key::PublicKey, time::Timestamp, util::sort::CompactSort};

use super::{
    Governance, Proposal,
    ballot::Choice,
    lending::{CasterPower, Flow},
    presence::Presence,
    statement::Statement,
    tally::{Tally, voters_needed},
};
use crate::limits::{BASIS_POINTS, POWER_UNITS};

/// The way of one lender's vote. Shares are basis points of that vote.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VotePath {
    /// The participants who keep a share, the largest share first.
    pub ends: Vec<(PublicKey, u16)>,
    /// The lender, and the delegates who pass a share on.
    pub passed: Vec<PublicKey>,
    /// Whether a share is still being passed on after the last hop.
    pub is_stranded: bool,
}

impl Governance {
    fn key_at_position(&self, position: u32) -> PublicKey {
        self.page.roster().key_at(position as usize)
    }

    /// The presence by which a participant lends her vote now.
    pub fn lending_presence(&self, key: &PublicKey) -> Option<&Presence> {
        let presence = self.presence(key)?.as_presence()?;
        presence.lends_at(self.page.head().time).then_some(presence)
    }

    /// The participants who lend their votes.
    pub fn lenders(&self) -> impl Iterator<Item = PublicKey> {
        self.lending.lenders().map(|(position, _)| self.key_at_position(position))
    }

    /// The participants who lend a part of their votes directly to a delegate.
    pub fn lenders_to(&self, delegate: &PublicKey) -> impl Iterator<Item = PublicKey> {
        let position = self.roster_position(delegate);
        let lenders = self.lending.lenders();
        let own = lenders.filter(move |(_, rows)| {
            rows.split_among_delegates(0).any(|(to, _)| Some(to) == position)
        });
        own.map(|(lender, _)| self.key_at_position(lender))
    }

    /// When a participant last signed a ballot, by her own clock.
    pub fn last_voted(&self, key: &PublicKey) -> Timestamp {
        let ballot = self.newest_ballot.get(key).and_then(Statement::as_ballot);
        Timestamp(ballot.map_or(0, |ballot| ballot.sequence / 1000))
    }

    /// The share of a lender's vote that she lends directly to participants who pass a test, in basis points.
    pub fn directly_lent_share(
        &self,
        lender: &PublicKey,
        counts: &dyn Fn(&PublicKey) -> bool,
    ) -> u16 {
        let rows = self.roster_position(lender).and_then(|position| self.lending.rows(position));
        let rows =
            rows.into_iter().flat_map(|rows| rows.split_among_delegates(BASIS_POINTS.into()));
        rows.filter(|(to, _)| counts(&self.key_at_position(*to)))
            .map(|(_, share)| share as u16)
            .sum()
    }

    /// Follows a lender's vote to the participants who have cast a ballot or do not lend. Empty if the vote is not lent.
    pub fn trace_lent_vote(
        &self,
        lender: &PublicKey,
        has_cast: &dyn Fn(&PublicKey) -> bool,
    ) -> VotePath {
        let Some((position, power)) =
            self.roster_position(lender).zip(self.page.roster().power(lender))
        else {
            return VotePath::default();
        };
        let trace =
            self.lending.trace_power(position, |other| has_cast(&self.key_at_position(other)));

        let whole = u128::from(power) * POWER_UNITS;
        let share = |units: u64| (u128::from(units) * u128::from(BASIS_POINTS) / whole) as u16;
        let mut ends: Vec<(PublicKey, u16)> = trace
            .ends
            .iter()
            .map(|(end, units)| (self.key_at_position(*end), share(*units)))
            .collect();
        ends.sort_compact_by_key(|(_, share)| Reverse(*share));

        let passed = trace.passed.iter().map(|other| self.key_at_position(*other)).collect();
        VotePath { ends, passed, is_stranded: trace.stranded > 0 }
    }

    /// Whether a participant is asked to vote. A lender is asked only if her vote reaches no voter, or if too few
    /// participants are left to cast the ballots that a proposal needs (G8).
    pub fn should_ask_to_vote(&self, key: &PublicKey) -> bool {
        if !self.is_away(key) {
            return true;
        }

        let participants = self.page.roster().len();
        let voters = participants - self.lending.lender_count();
        voters < voters_needed(self.page.parameters(), participants)
            || self.trace_lent_vote(key, &|_| false).ends.is_empty()
    }

    /// At most `most` circles of loans: the circles that one lender's vote runs into, or else any.
    pub fn find_loan_cycles(&self, of: Option<&PublicKey>, most: usize) -> Vec<Vec<PublicKey>> {
        let circles = match of {
            Some(lender) => {
                self.lending.find_cycles(self.roster_position(lender).into_iter(), most)
            }
            None => self.lending.find_cycles(self.lending.lenders().map(|(who, _)| who), most),
        };

        let keys =
            |circle: Vec<u32>| circle.into_iter().map(|who| self.key_at_position(who)).collect();
        circles.into_iter().map(keys).collect()
    }

    /// The power of a participant's ballot if it is the only ballot.
    pub fn power_as_sole_voter(&self, key: &PublicKey) -> Option<CasterPower> {
        let position = self.roster_position(key)?;
        let mut flow = Flow::new(&self.lending);

        flow.cast(&self.lending, position, Some(Choice::Approve));
        flow.absorbed(&self.lending, position)
    }

    /// A participant's own power and the power that is lent to her, in units, while no ballot is cast.
    pub fn own_plus_borrowed_power(&self, key: &PublicKey) -> u128 {
        self.roster_position(key)
            .map_or(0, |position| self.lending.own_plus_borrowed_power(position))
    }

    /// At most `most` of these participants, ordered by the power that they carry. Of equals, a lender comes last.
    pub fn strongest_participants(
        &self,
        keys: impl Iterator<Item = PublicKey>,
        most: usize,
    ) -> Vec<PublicKey> {
        let rank = |key: PublicKey| {
            let position = self.roster_position(&key)?;
            let is_lender = self.lending.rows(position).is_some();
            Some((Reverse(self.lending.own_plus_borrowed_power(position)), is_lender, key))
        };

        let mut ranked: Vec<_> = keys.filter_map(rank).collect();
        if ranked.len() > most {
            ranked.select_nth_unstable(most);
            ranked.truncate(most);
        }
        ranked.sort_compact();
        ranked.into_iter().map(|(.., key)| key).collect()
    }

    /// The participants without a ballot on a proposal whom lent power reaches, the strongest first.
    pub fn waiting_delegates(&self, proposal: &Proposal) -> Vec<PublicKey> {
        let mut delegates = proposal.flow.waiting_delegates(&self.lending);
        delegates.sort_compact_by_key(|(_, power)| Reverse(power.own + power.lent));
        delegates.into_iter().map(|(position, _)| self.key_at_position(position)).collect()
    }

    /// The tally of a proposal after each further approval of these participants.
    pub fn tallies_after_each_approval(
        &self,
        proposal: &Proposal,
        voters: &[PublicKey],
    ) -> impl Iterator<Item = Tally> {
        let mut flow = proposal.flow.clone();
        voters.iter().filter_map(|voter| self.roster_position(voter)).map(move |position| {
            flow.cast(&self.lending, position, Some(Choice::Approve));
            flow.tally()
        })
    }

    /// The tally of these ballots, and the power of the strongest ballot in units.
    pub fn tally_choices(&self, choice_of: &dyn Fn(&PublicKey) -> Option<Choice>) -> (Tally, u64) {
        let seats = (0u32..).zip(self.page.roster().iter());
        let casts: Vec<(u32, Choice)> =
            seats.filter_map(|(position, (key, _))| Some((position, choice_of(key)?))).collect();
        let flow = Flow::count(&self.lending, casts.iter().copied());

        let powers = casts.iter().filter_map(|(who, _)| flow.absorbed(&self.lending, *who));
        (flow.tally(), powers.map(|power| power.own + power.lent).max().unwrap_or(0))
    }
}
