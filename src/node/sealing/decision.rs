//! Decides what a node does for the next seal of a page, or why it waits (S3, S5, S6).
//!
//! The reason for a wait serves `status`, the log and the simulator.

use std::fmt;

use crate::{
    api::problem::HeldBack,
    governance::{lent_seats::SingleNodeRisk, sealing::Unready},
};

/// The part that a node has in the next seal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Role {
    /// No seat votes through it. It passes on the votes of other nodes (S9).
    #[default]
    Follower,
    /// It seals together with other nodes.
    Voter,
    /// Its seats hold a quorum (S7).
    Alone,
}

/// What a node knows about the next seal, and about itself.
///
/// A node learns these facts in their order: about the page, about its journal, at the open height, and from the rounds. The
/// default of a fact is no reason to wait, so a node that cannot open the height leaves the later facts out.
#[derive(Clone, Debug, Default)]
pub(super) struct Situation {
    /// Whether its seats have moved to a successor of the page (G16).
    pub is_renewed: bool,
    /// Whether two seals contradict each other, and the operator has not decided (T4).
    pub is_forked: bool,
    /// Whether the operator has chosen the next seal (T4).
    pub awaits_chosen_seal: bool,
    /// Whether the page has yet to regain the height of its damaged log (T3).
    pub is_in_repair: bool,
    /// Why the height cannot be opened from the vote journal (S5).
    pub journal_fault: Option<HeldBack>,
    pub role: Role,
    /// Whether the caller has found a seal due, by this node's own state and clock.
    pub is_due: bool,
    /// Why no seal is due by the seal clock.
    pub unready: Option<Unready>,
    /// Whether a file stands in for a peer, and a seal would do nothing but expire operations (S10).
    pub only_expires_by_file: bool,
    /// Whether a peer may have seals that this node has lost.
    pub is_behind: bool,
    /// Whether the node has just started, and no peer is in sync yet.
    pub is_starting: bool,
    /// Whether enough peers have shown which votes of this node they have.
    pub has_responses: bool,
    /// Whether the node was restored from a backup, and has not had these responses since.
    pub is_restored: bool,
    /// Whether it replaces a lost node with the power to fork the page, and too few other nodes have shown their own votes.
    pub lacks_witnesses: bool,
    /// Whether its key has voted twice in one step, and has the power to fork the page.
    pub may_fork: bool,
    /// Why it has not signed the seal that it was to propose.
    pub refused_proposal: Option<HeldBack>,
}

/// What happens to the rounds of the next seal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RoundsChange {
    Start,
    /// They pause, unless a seal may be decided elsewhere.
    Rest,
    Keep,
}

/// What a node does for the next seal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Decision {
    pub rounds: RoundsChange,
    /// Why it neither proposes nor votes. Without a reason, it takes every step that the rounds allow.
    pub wait: Option<SealWait>,
}

/// Why a node does nothing for the next seal of a page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SealWait {
    /// Its members have moved to a successor of the page (G16).
    Renewed,
    /// Two seals of the page contradict each other (T4).
    Forked,
    /// The seal that the operator has chosen is not here yet (T4).
    AwaitsChosenSeal,
    /// The page has not regained the height of its damaged log (T3).
    InRepair,
    /// It seals alone, and a peer may have later seals (S5).
    Behind,
    /// It seals alone, and waits for a peer that is in sync, for a short time after its start (S5).
    Starting,
    /// It waits for peers to show which votes of its key they have (S5).
    AwaitsResponses,
    /// It replaces a lost node with the power to fork the page, and waits for more nodes to show their own votes (S5).
    AwaitsWitnesses,
    /// The reason needs the user's attention.
    HeldBack(HeldBack),
}

impl SealWait {
    /// Whether the page itself has to recover first.
    pub(super) fn is_for_recovery(&self) -> bool {
        matches!(self, SealWait::Forked | SealWait::AwaitsChosenSeal | SealWait::InRepair)
    }
}

impl Role {
    pub(super) fn new(power: u64, quorum: u64, total: u64) -> Role {
        match SingleNodeRisk::for_power(power, quorum, total) {
            Some(SingleNodeRisk::SealAlone) => Role::Alone,
            _ if power == 0 => Role::Follower,
            _ => Role::Voter,
        }
    }
}

/// Decides what a node does now.
pub(super) fn decide(situation: &Situation) -> Decision {
    if let Some(reason) = reason_to_stay_out(situation) {
        return Decision { rounds: RoundsChange::Keep, wait: Some(reason) };
    }
    let wait = reason_to_wait(situation);

    // A voter opens the rounds even if it waits, so that it asks its peers and passes on their votes.
    let may_start = match situation.role {
        Role::Follower => false,
        Role::Voter => true,
        Role::Alone => wait.is_none(),
    };

    // By file, each seal takes a tour of all machines. The next seal with contents applies the expiries.
    let rounds = if situation.only_expires_by_file {
        RoundsChange::Rest
    } else if situation.is_due && may_start {
        RoundsChange::Start
    } else if situation.unready == Some(Unready::Nothing) {
        RoundsChange::Rest
    } else {
        RoundsChange::Keep
    };

    // A refused proposal stops no rounds: they go on, and the proposal is tried again.
    let refusal = situation.refused_proposal.clone().map(SealWait::HeldBack);
    Decision { rounds, wait: wait.or(refusal) }
}

/// Why a node has no part in the next seal, whatever its role.
fn reason_to_stay_out(situation: &Situation) -> Option<SealWait> {
    if situation.is_renewed {
        Some(SealWait::Renewed)
    } else if situation.is_forked {
        Some(SealWait::Forked)
    } else if situation.awaits_chosen_seal {
        Some(SealWait::AwaitsChosenSeal)
    } else if situation.is_in_repair {
        Some(SealWait::InRepair)
    } else {
        situation.journal_fault.clone().map(SealWait::HeldBack)
    }
}

fn reason_to_wait(situation: &Situation) -> Option<SealWait> {
    match situation.role {
        Role::Alone if situation.is_behind => Some(SealWait::Behind),
        Role::Alone if situation.is_starting => Some(SealWait::Starting),
        Role::Voter if situation.may_fork => Some(SealWait::HeldBack(HeldBack::KeyUsedTwice)),
        Role::Voter if !situation.has_responses && situation.is_restored => {
            Some(SealWait::HeldBack(HeldBack::Restored))
        }
        Role::Voter if !situation.has_responses => Some(SealWait::AwaitsResponses),
        Role::Voter | Role::Alone if situation.lacks_witnesses => Some(SealWait::AwaitsWitnesses),
        Role::Voter | Role::Alone | Role::Follower => None,
    }
}

/// For the log.
impl fmt::Display for SealWait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SealWait::Renewed => f.write_str("its members have moved to a successor"),
            SealWait::Forked => f.write_str("the page is forked"),
            SealWait::AwaitsChosenSeal => f.write_str("the chosen seal is not here yet"),
            SealWait::InRepair => f.write_str("the page is being repaired"),
            SealWait::Behind => f.write_str("a peer may have later seals"),
            SealWait::Starting => f.write_str("no peer has been in sync since the start"),
            SealWait::AwaitsResponses => f.write_str("peers have not shown its earlier votes yet"),
            SealWait::AwaitsWitnesses => f.write_str("too few nodes have shown their own votes"),
            SealWait::HeldBack(reason) => write!(f, "it is held back ({reason:?})"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DUE: Situation = Situation {
        is_renewed: false,
        is_forked: false,
        awaits_chosen_seal: false,
        is_in_repair: false,
        journal_fault: None,
        role: Role::Voter,
        is_due: true,
        unready: None,
        only_expires_by_file: false,
        is_behind: false,
        is_starting: false,
        has_responses: true,
        is_restored: false,
        lacks_witnesses: false,
        may_fork: false,
        refused_proposal: None,
    };

    #[track_caller]
    fn check(situation: Situation, rounds: RoundsChange, wait: Option<SealWait>) {
        assert_eq!(decide(&situation), Decision { rounds, wait });
    }

    #[test]
    fn a_voter_that_waits_still_opens_the_rounds() {
        let unanswered = Situation { has_responses: false, ..DUE };
        let held_back = |reason| Some(SealWait::HeldBack(reason));

        check(DUE, RoundsChange::Start, None);
        check(unanswered.clone(), RoundsChange::Start, Some(SealWait::AwaitsResponses));
        let restored = Situation { is_restored: true, ..unanswered };
        check(restored, RoundsChange::Start, held_back(HeldBack::Restored));
        let doubled = Situation { may_fork: true, ..DUE };
        check(doubled, RoundsChange::Start, held_back(HeldBack::KeyUsedTwice));
    }

    #[test]
    fn a_sole_sealer_waits_only_for_its_own_page() {
        let alone = Situation { role: Role::Alone, has_responses: false, ..DUE };

        check(alone.clone(), RoundsChange::Start, None);
        let behind = Situation { is_behind: true, ..alone.clone() };
        check(behind, RoundsChange::Keep, Some(SealWait::Behind));
        let starting = Situation { is_starting: true, ..alone };
        check(starting, RoundsChange::Keep, Some(SealWait::Starting));
    }

    #[test]
    fn a_replacement_waits_also_if_it_seals_alone() {
        let voter = Situation { lacks_witnesses: true, ..DUE };
        let alone = Situation { role: Role::Alone, ..voter.clone() };

        check(voter, RoundsChange::Start, Some(SealWait::AwaitsWitnesses));
        check(alone, RoundsChange::Keep, Some(SealWait::AwaitsWitnesses));
    }

    #[test]
    fn no_role_takes_part_on_a_stopped_page() {
        let voted = HeldBack::VotedAlready { voted: 3, height: 1 };

        for role in [Role::Follower, Role::Voter, Role::Alone] {
            // Each fact outranks those before it.
            let mut situation = Situation { role, has_responses: false, is_behind: true, ..DUE };
            situation.journal_fault = Some(voted.clone());
            check(situation.clone(), RoundsChange::Keep, Some(SealWait::HeldBack(voted.clone())));
            situation.is_in_repair = true;
            check(situation.clone(), RoundsChange::Keep, Some(SealWait::InRepair));
            situation.awaits_chosen_seal = true;
            check(situation.clone(), RoundsChange::Keep, Some(SealWait::AwaitsChosenSeal));
            situation.is_forked = true;
            check(situation.clone(), RoundsChange::Keep, Some(SealWait::Forked));
            situation.is_renewed = true;
            check(situation, RoundsChange::Keep, Some(SealWait::Renewed));
        }
    }

    #[test]
    fn unknown_facts_are_no_reason_to_wait() {
        check(Situation::default(), RoundsChange::Keep, None);
    }

    #[test]
    fn a_refused_proposal_stops_no_rounds() {
        for role in [Role::Voter, Role::Alone] {
            let refused = Situation { role, refused_proposal: Some(HeldBack::ClockAhead), ..DUE };
            check(refused, RoundsChange::Start, Some(SealWait::HeldBack(HeldBack::ClockAhead)));
        }
    }

    #[test]
    fn rounds_rest_without_a_reason_for_a_seal() {
        let idle = |unready| Situation { is_due: false, unready: Some(unready), ..DUE };

        check(idle(Unready::Nothing), RoundsChange::Rest, None);
        check(idle(Unready::TooEarly(9)), RoundsChange::Keep, None);
        check(Situation { only_expires_by_file: true, ..DUE }, RoundsChange::Rest, None);
        let follower = Situation { role: Role::Follower, has_responses: false, ..DUE };
        check(follower, RoundsChange::Keep, None);
    }
}
