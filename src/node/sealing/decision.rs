//! Decides what a node does for the next seal of a page, or why it waits (S3, S5, S6).
//!
//! The reason for a wait serves `status`, the log and the simulator.

use std::fmt;

use djdns_api::problem::HeldBack;
use djdns_governance::{lent_seats::SingleNodeRisk, sealing::Unready};

/// The part that a node has in the next seal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum SealRole {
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
pub(super) struct SealSituation {
    /// Whether its seats have moved to a successor of the page (G16).
    pub is_renewed: bool,
    /// Whether two seals contradict each other, and the operator has not decided (T4).
    pub is_forked: bool,
    /// Whether the operator has chosen the next seal (T4).
    pub awaits_chosen_seal: bool,
    /// Whether the page has yet to regain the height of its damaged log (T3).
    pub is_in_repair: bool,
    /// Whether it is a copy with the power to fork the page, and its user has not said which machine stays (S5).
    pub is_stopped_copy: bool,
    /// Why the height cannot be opened from the vote journal (S5).
    pub journal_fault: Option<HeldBack>,
    pub role: SealRole,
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
pub(super) struct SealDecision {
    pub rounds: RoundsChange,
    /// Why it neither proposes nor votes. Without a reason, it takes every step that the rounds allow.
    pub wait: Option<SealWaitReason>,
}

/// Why a node does nothing for the next seal of a page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SealWaitReason {
    /// Its members have moved to a successor of the page (G16).
    Renewed,
    /// Two seals of the page contradict each other (T4).
    Forked,
    /// The seal that the operator has chosen is not here yet (T4).
    AwaitsChosenSeal,
    /// The page has not regained the height of its damaged log (T3).
    InRepair,
    /// It is a copy with the power to fork the page, and waits for its user (S5).
    Copied,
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

impl SealWaitReason {
    /// Whether the page itself has to recover first.
    pub(super) fn is_for_recovery(&self) -> bool {
        matches!(
            self,
            SealWaitReason::Forked | SealWaitReason::AwaitsChosenSeal | SealWaitReason::InRepair
        )
    }
}

impl SealRole {
    pub(super) fn new(power: u64, quorum: u64, total: u64) -> SealRole {
        match SingleNodeRisk::for_power(power, quorum, total) {
            Some(SingleNodeRisk::SealAlone) => SealRole::Alone,
            _ if power == 0 => SealRole::Follower,
            _ => SealRole::Voter,
        }
    }
}

/// Decides what a node does now.
pub(super) fn decide_next_action(situation: &SealSituation) -> SealDecision {
    if let Some(reason) = reason_to_stay_out(situation) {
        return SealDecision { rounds: RoundsChange::Keep, wait: Some(reason) };
    }
    let wait = reason_to_wait(situation);

    // A voter opens the rounds even if it waits, so that it asks its peers and passes on their votes.
    let may_start = match situation.role {
        SealRole::Follower => false,
        SealRole::Voter => true,
        SealRole::Alone => wait.is_none(),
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
    let refusal = situation.refused_proposal.clone().map(SealWaitReason::HeldBack);
    SealDecision { rounds, wait: wait.or(refusal) }
}

/// Why a node has no part in the next seal, whatever its role.
fn reason_to_stay_out(situation: &SealSituation) -> Option<SealWaitReason> {
    if situation.is_renewed {
        Some(SealWaitReason::Renewed)
    } else if situation.is_forked {
        Some(SealWaitReason::Forked)
    } else if situation.awaits_chosen_seal {
        Some(SealWaitReason::AwaitsChosenSeal)
    } else if situation.is_in_repair {
        Some(SealWaitReason::InRepair)
    } else if situation.is_stopped_copy {
        Some(SealWaitReason::Copied)
    } else {
        situation.journal_fault.clone().map(SealWaitReason::HeldBack)
    }
}

fn reason_to_wait(situation: &SealSituation) -> Option<SealWaitReason> {
    match situation.role {
        SealRole::Alone if situation.is_behind => Some(SealWaitReason::Behind),
        SealRole::Alone if situation.is_starting => Some(SealWaitReason::Starting),
        SealRole::Voter if situation.may_fork => {
            Some(SealWaitReason::HeldBack(HeldBack::KeyUsedTwice))
        }
        SealRole::Voter if !situation.has_responses && situation.is_restored => {
            Some(SealWaitReason::HeldBack(HeldBack::Restored))
        }
        SealRole::Voter if !situation.has_responses => Some(SealWaitReason::AwaitsResponses),
        SealRole::Voter | SealRole::Alone if situation.lacks_witnesses => {
            Some(SealWaitReason::AwaitsWitnesses)
        }
        SealRole::Voter | SealRole::Alone | SealRole::Follower => None,
    }
}

/// For the log.
impl fmt::Display for SealWaitReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SealWaitReason::Renewed => f.write_str("its members have moved to a successor"),
            SealWaitReason::Forked => f.write_str("the page is forked"),
            SealWaitReason::AwaitsChosenSeal => f.write_str("the chosen seal is not here yet"),
            SealWaitReason::InRepair => f.write_str("the page is being repaired"),
            SealWaitReason::Copied => f.write_str("its data directory is a copy"),
            SealWaitReason::Behind => f.write_str("a peer may have later seals"),
            SealWaitReason::Starting => f.write_str("no peer has been in sync since the start"),
            SealWaitReason::AwaitsResponses => {
                f.write_str("peers have not shown its earlier votes yet")
            }
            SealWaitReason::AwaitsWitnesses => {
                f.write_str("too few nodes have shown their own votes")
            }
            SealWaitReason::HeldBack(reason) => write!(f, "it is held back ({reason:?})"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DUE: SealSituation = SealSituation {
        is_renewed: false,
        is_forked: false,
        awaits_chosen_seal: false,
        is_in_repair: false,
        is_stopped_copy: false,
        journal_fault: None,
        role: SealRole::Voter,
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
    fn check(situation: SealSituation, rounds: RoundsChange, wait: Option<SealWaitReason>) {
        assert_eq!(decide_next_action(&situation), SealDecision { rounds, wait });
    }

    #[test]
    fn a_voter_that_waits_still_opens_the_rounds() {
        let unanswered = SealSituation { has_responses: false, ..DUE };
        let held_back = |reason| Some(SealWaitReason::HeldBack(reason));

        check(DUE, RoundsChange::Start, None);
        check(unanswered.clone(), RoundsChange::Start, Some(SealWaitReason::AwaitsResponses));
        let restored = SealSituation { is_restored: true, ..unanswered };
        check(restored, RoundsChange::Start, held_back(HeldBack::Restored));
        let doubled = SealSituation { may_fork: true, ..DUE };
        check(doubled, RoundsChange::Start, held_back(HeldBack::KeyUsedTwice));
    }

    #[test]
    fn a_sole_sealer_waits_only_for_its_own_page() {
        let alone = SealSituation { role: SealRole::Alone, has_responses: false, ..DUE };

        check(alone.clone(), RoundsChange::Start, None);
        let behind = SealSituation { is_behind: true, ..alone.clone() };
        check(behind, RoundsChange::Keep, Some(SealWaitReason::Behind));
        let starting = SealSituation { is_starting: true, ..alone };
        check(starting, RoundsChange::Keep, Some(SealWaitReason::Starting));
    }

    #[test]
    fn a_replacement_waits_also_if_it_seals_alone() {
        let voter = SealSituation { lacks_witnesses: true, ..DUE };
        let alone = SealSituation { role: SealRole::Alone, ..voter.clone() };

        check(voter, RoundsChange::Start, Some(SealWaitReason::AwaitsWitnesses));
        check(alone, RoundsChange::Keep, Some(SealWaitReason::AwaitsWitnesses));
    }

    #[test]
    fn no_role_takes_part_on_a_stopped_page() {
        let voted = HeldBack::VotedAlready { voted: 3, height: 1 };

        for role in [SealRole::Follower, SealRole::Voter, SealRole::Alone] {
            // Each fact outranks those before it.
            let mut situation =
                SealSituation { role, has_responses: false, is_behind: true, ..DUE };
            situation.journal_fault = Some(voted.clone());
            check(
                situation.clone(),
                RoundsChange::Keep,
                Some(SealWaitReason::HeldBack(voted.clone())),
            );
            situation.is_stopped_copy = true;
            check(situation.clone(), RoundsChange::Keep, Some(SealWaitReason::Copied));
            situation.is_in_repair = true;
            check(situation.clone(), RoundsChange::Keep, Some(SealWaitReason::InRepair));
            situation.awaits_chosen_seal = true;
            check(situation.clone(), RoundsChange::Keep, Some(SealWaitReason::AwaitsChosenSeal));
            situation.is_forked = true;
            check(situation.clone(), RoundsChange::Keep, Some(SealWaitReason::Forked));
            situation.is_renewed = true;
            check(situation, RoundsChange::Keep, Some(SealWaitReason::Renewed));
        }
    }

    #[test]
    fn unknown_facts_are_no_reason_to_wait() {
        check(SealSituation::default(), RoundsChange::Keep, None);
    }

    #[test]
    fn a_refused_proposal_stops_no_rounds() {
        for role in [SealRole::Voter, SealRole::Alone] {
            let refused =
                SealSituation { role, refused_proposal: Some(HeldBack::ClockAhead), ..DUE };
            check(
                refused,
                RoundsChange::Start,
                Some(SealWaitReason::HeldBack(HeldBack::ClockAhead)),
            );
        }
    }

    #[test]
    fn rounds_rest_without_a_reason_for_a_seal() {
        let idle = |unready| SealSituation { is_due: false, unready: Some(unready), ..DUE };

        check(idle(Unready::Nothing), RoundsChange::Rest, None);
        check(idle(Unready::TooEarly(9)), RoundsChange::Keep, None);
        check(SealSituation { only_expires_by_file: true, ..DUE }, RoundsChange::Rest, None);
        let follower = SealSituation { role: SealRole::Follower, has_responses: false, ..DUE };
        check(follower, RoundsChange::Keep, None);
    }
}
