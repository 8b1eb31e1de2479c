//! Finds the members who have stopped voting, by the outcome of a vote (G12).
//!
//! Their machines may stay on, so nothing calls them absent. A missing ballot alone shows nothing, because no one has to vote on a
//! change that has passed. A change of members that expired with most of the power behind it shows whose ballots the page lacks.

use std::collections::BTreeSet;

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};

use super::{
    Governance, ballot::Choice, history::Outcome, operation::Track, statement::Statement,
    tally::Tally,
};

/// Who has not voted since a change of members was proposed that then expired.
#[derive(Debug)]
pub struct Turnout {
    /// The last tally of that change.
    pub expired: Tally,
    /// The time of the seal that it was based on.
    pub since: Timestamp,
    /// The members without a ballot since then, except for lenders and newcomers.
    pub silent: BTreeSet<PublicKey>,
    /// Whether all other members together have too few votes to change the members.
    pub is_locked: bool,
}

/// A change of members that more than half of the power approved, and that has expired.
struct ExpiredChange {
    tally: Tally,
    outcome: Outcome,
    base_time: Timestamp,
}

impl Governance {
    /// `None` unless silent members carry two thirds of the votes that the page can do without, or lock it.
    ///
    /// `expired` has the expired changes of members, newest first, each with the time of the seal that it is based on.
    pub fn turnout(&self, expired: &[(Id, Timestamp)]) -> Option<Turnout> {
        let change = self.last_expired_change(expired)?;

        let mut voters = BTreeSet::new();
        let mut silent = BTreeSet::new();
        for (key, _) in self.page.roster().iter() {
            let is_newcomer = || {
                let admission = self.joined_by(key).and_then(|id| self.outcome(&id));
                admission.is_some_and(|outcome| outcome.height() > change.outcome.height())
            };
            if self.has_voted_since(key, &change) {
                voters.insert(*key);
            } else if self.is_away(key) {
                // Her delegate answers for her vote.
            } else if is_newcomer() {
                voters.insert(*key);
            } else {
                silent.insert(*key);
            }
        }

        let (votes, _) = self.tally_choices(&|key| voters.contains(key).then_some(Choice::Approve));
        let needed = votes.needed(Track::Two, self.page.parameters());
        let is_locked = votes.approve < needed;

        let carried: u128 = silent.iter().map(|key| self.own_plus_borrowed_power(key)).sum();
        let is_dangerous = is_locked || 3 * carried >= 2 * (votes.total - needed);
        if silent.is_empty() || !is_dangerous {
            return None;
        }
        Some(Turnout { expired: change.tally, since: change.base_time, silent, is_locked })
    }

    fn last_expired_change(&self, expired: &[(Id, Timestamp)]) -> Option<ExpiredChange> {
        let parameters = self.page.parameters();
        let lacked_votes = |tally: &Tally| {
            2 * tally.approve > tally.total
                && tally.approve < tally.needed(Track::Two, parameters)
                && !tally.is_defeated(Track::Two, parameters)
        };

        expired.iter().find_map(|(id, base_time)| {
            let ended = self.ended(id)?;
            let tally = ended.tally.filter(lacked_votes)?;
            Some(ExpiredChange { tally, outcome: ended.outcome, base_time: *base_time })
        })
    }

    fn has_voted_since(&self, key: &PublicKey, change: &ExpiredChange) -> bool {
        let Some(ballot) = self.newest_ballot.get(key).and_then(Statement::as_ballot) else {
            return false;
        };

        // The voter's clock may be behind the seal's, so a ballot on what expired with the change counts whatever its date.
        self.last_voted(key) > change.base_time
            || ballot.rows.iter().any(|(target, _)| self.outcome(target) == Some(change.outcome))
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;
    use djdns_page::{
        Page,
        genesis::{Parameters, RawGenesis},
        name::Name,
        roster_rows,
    };

    use super::*;
    use crate::{
        ballot::Ballot, history::EndedOperation, limits::POWER_UNITS, presence::Presence,
        statement::Body,
    };

    const PROPOSED: u64 = 1_000_000;

    fn key(n: u8) -> SecretKey {
        SecretKey::from_seed(&[n; 32])
    }

    /// Five delegates with one lender each. A change has expired, for which so many of the ten votes were cast.
    fn town(approve: u128, reject: u128) -> Governance {
        let roster = roster_rows((0..10).map(|n| (key(n).public(), 1)));
        let name = Name::parse("town").unwrap();
        let genesis = RawGenesis::new(name, roster, Parameters::default(), 1, Id::ZERO);
        let mut page = Governance::new(Page::found(genesis, []).unwrap().0);

        for n in 5..10 {
            let mut loan = Presence::new(key(n).public().raw(), 1);
            loan.away = vec![(key(n - 5).public().raw(), 10_000)];
            let loan = Statement::sign(&page.page.id(), Body::Presence(loan), &key(n)).unwrap();
            page.admit(&loan).unwrap();
        }

        let [approve, reject, total] = [approve, reject, 10].map(|votes| votes * POWER_UNITS);
        let tally = Some(Tally { approve, reject, total, approvers: 3 });
        page.past
            .note(Id::ZERO, EndedOperation { outcome: Outcome::Expired(2), author: None, tally });
        page
    }

    fn vote(page: &mut Governance, voters: &[u8], target: Id, time: u64) {
        for n in voters {
            let voter = key(*n);
            let rows = vec![(target, Choice::Approve)];
            let ballot = Ballot {
                voter: voter.public().raw(),
                sequence: time * 1000,
                rows,
                reason: String::new(),
            };
            let ballot = Statement::sign(&page.page.id(), Body::Ballot(ballot), &voter).unwrap();
            page.newest_ballot.insert(voter.public(), ballot);
        }
    }

    /// The number of silent members, and whether they lock the page.
    fn silence(page: &Governance) -> Option<(usize, bool)> {
        let turnout = page.turnout(&[(Id::ZERO, Timestamp(PROPOSED))])?;
        Some((turnout.silent.len(), turnout.is_locked))
    }

    #[test]
    fn the_warning_shrinks_as_delegates_vote_again() {
        let other = Id::hash(&[b"another proposal"]);
        let mut page = town(6, 0);
        vote(&mut page, &[0, 1, 2], Id::ZERO, PROPOSED - 5);
        vote(&mut page, &[3, 4], other, PROPOSED);
        assert_eq!(silence(&page), Some((2, true)));

        vote(&mut page, &[3], other, PROPOSED + 1);
        assert_eq!(silence(&page), Some((1, false)));

        vote(&mut page, &[4], other, PROPOSED + 1);
        assert_eq!(silence(&page), None);
    }

    #[test]
    fn a_lender_who_votes_herself_unlocks_the_page() {
        let mut page = town(6, 0);
        vote(&mut page, &[0, 1, 2, 9], Id::ZERO, PROPOSED + 1);
        assert_eq!(silence(&page), Some((2, false)));
    }

    /// G12 refuses: a warning after a change that lacked a majority, that was rejected, or that changed a name.
    #[test]
    fn only_a_majority_for_a_member_change_warns() {
        assert!(silence(&town(6, 0)).is_some());
        assert_eq!(silence(&town(5, 0)), None);
        assert_eq!(silence(&town(6, 4)), None);
        assert!(town(6, 0).turnout(&[]).is_none());
    }
}
