//! What a member has to know or do about the successors of her page (G16).

use djdns_base::id::Id;
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use crate::{
    shares::PowerShares,
    successors::{Succession, Successor},
};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RenewalProblem {
    /// The old page's name, and how commands select that page.
    pub name: Name,
    pub selector: String,
    pub state: RenewalState,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RenewalState {
    /// This many successors wait for the user's decision.
    Offered(usize),
    /// Every successor that waits leaves the user out.
    LeftOut,
    /// The same, and the club has gone on with this successor.
    LeftBehind(Id),
    /// Most of the power has moved to a successor that the user has declined.
    Deserted,
    /// The user has switched to a page, and this equal page comes first.
    EqualRival(Id),
    /// The user has switched, but more power endorses a rival.
    StrongerRival,
    /// The user has switched, but the old page lacks her endorsement.
    NotEndorsed,
    /// Too few members of the successor with this name have switched for its first seal.
    TooFewSwitched { successor: Name, shares: PowerShares, hosted: u64, quorum: u64 },
    /// The old page has changed this many names, and the successor has not.
    MissedChanges(usize),
    /// The old page has lost this many members, and the successor has not.
    MissedRemovals(usize),
}

impl RenewalProblem {
    /// The problems of one page. A user who is not a member has none.
    pub fn find_all(succession: &Succession) -> Vec<RenewalProblem> {
        let chosen = succession.chosen_successor().filter(|_| succession.is_member());
        let mut states = Vec::new();

        match succession.undecided_successors().count() {
            0 if succession.is_deserted() => states.push(RenewalState::Deserted),
            0 => {}
            1 if let Some(rival) = succession
                .undecided_successors()
                .find(|rival| Some(rival.power) == chosen.map(|own| own.power)) =>
            {
                states.push(RenewalState::EqualRival(rival.page));
            }
            _ if chosen.is_some() => states.push(RenewalState::StrongerRival),
            _ if succession.undecided_successors().all(Successor::leaves_user_out) => {
                let club = succession
                    .undecided_successors()
                    .find(|candidate| succession.can_rejoin(candidate));
                states.push(club.map_or(RenewalState::LeftOut, |rejoinable| {
                    RenewalState::LeftBehind(rejoinable.page)
                }));
            }
            count => states.push(RenewalState::Offered(count)),
        }

        if let Some(chosen) = chosen.filter(|chosen| !chosen.leaves_user_out())
            && let Some(stored) = &chosen.stored
        {
            if !chosen.is_endorsed_by_user {
                states.push(RenewalState::NotEndorsed);
            }
            if stored.height == 0 && stored.hosted_power < stored.quorum {
                states.push(RenewalState::TooFewSwitched {
                    successor: stored.name.clone(),
                    shares: stored.shares,
                    hosted: stored.hosted_power,
                    quorum: stored.quorum,
                });
            }
        }
        if succession.missed_changes > 0 {
            states.push(RenewalState::MissedChanges(succession.missed_changes));
        }
        if succession.missed_removals.count > 0 {
            states.push(RenewalState::MissedRemovals(succession.missed_removals.count));
        }

        let problem = |state| RenewalProblem {
            name: succession.name.clone(),
            selector: succession.selector.clone(),
            state,
        };
        states.into_iter().map(problem).collect()
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::{id::Id, key::SecretKey};

    use super::*;
    use crate::successors::{Successor, TruncatedList};

    /// A member's view of missing successors with these powers. She has switched to the successor with the power `chosen`.
    fn succession(powers: &[u8], chosen: Option<u8>) -> Succession {
        let successor = |power: &u8| Successor {
            page: Id::hash(&[&[*power]]),
            endorsers: TruncatedList::new([], 0),
            power: u64::from(*power),
            is_endorsed_by_user: chosen == Some(*power),
            is_declined: false,
            stored: None,
        };

        Succession {
            page: Id::ZERO,
            name: Name::parse("club").unwrap(),
            selector: "club".to_owned(),
            shares: PowerShares::of([1; 12]),
            total_power: 12,
            track1_power: 4,
            track2_power: 9,
            hearing: crate::reader_news::MemberActivity::unknown(
                12,
                &djdns_page::genesis::Parameters::default(),
            ),
            is_light: false,
            successors: TruncatedList::new(powers.iter().map(successor), 4),
            switched_to: chosen.map(|power| Id::hash(&[&[power]])),
            own_keys: vec![SecretKey::from_seed(&[1; 32]).public()],
            missed_changes: 0,
            missed_removals: TruncatedList::new([], 0),
        }
    }

    fn states(succession: &Succession) -> Vec<RenewalState> {
        RenewalProblem::find_all(succession).into_iter().map(|problem| problem.state).collect()
    }

    #[test]
    fn after_a_switch_only_a_stronger_rival_is_offered() {
        assert_eq!(states(&succession(&[4, 1], None)), [RenewalState::Offered(2)]);
        assert!(states(&succession(&[4, 1], Some(4))).is_empty());
        assert_eq!(states(&succession(&[4, 1], Some(1))), [RenewalState::StrongerRival]);
    }

    #[test]
    fn a_reader_has_no_problem_of_a_member() {
        assert!(states(&Succession { own_keys: Vec::new(), ..succession(&[4], None) }).is_empty());
    }
}
