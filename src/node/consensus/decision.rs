//! Decides what a node does for the next seal of a page, or why it waits (S3, S5, S6).
//!
//! The reason for a wait serves `status`, the log and the simulator.

use std::fmt;

use crate::{
    api::problem::HeldBack,
    governance::{lent_seats::Risk, sealing::Unready},
};

/// The part that a node has in the next seal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// No seat votes through it. It passes on the votes of other nodes (S9).
    Follower,
    /// It seals together with other nodes.
    Voter,
    /// Its seats hold a quorum (S7).
    Alone,
}

/// What a node knows about the next seal, and about itself.
#[derive(Clone, Copy, Debug)]
pub(super) struct Situation {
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
    /// Whether its key has voted twice in one step, and has the power to fork the page.
    pub may_fork: bool,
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
    /// It seals alone, and a peer may have later seals (S5).
    Behind,
    /// It seals alone, and waits for a peer that is in sync, for a short time after its start (S5).
    Starting,
    /// It waits for peers to show which votes of its key they have (S5).
    AwaitsResponses,
    /// The reason needs the user's attention.
    HeldBack(HeldBack),
}

impl Role {
    pub(super) fn new(power: u64, quorum: u64, total: u64) -> Role {
        match Risk::with_power(power, quorum, total) {
            Some(Risk::SealAlone) => Role::Alone,
            _ if power == 0 => Role::Follower,
            _ => Role::Voter,
        }
    }
}

/// Decides what a node does now.
pub(super) fn decide(situation: &Situation) -> Decision {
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

    Decision { rounds, wait }
}

fn reason_to_wait(situation: &Situation) -> Option<SealWait> {
    match situation.role {
        Role::Alone if situation.is_behind => Some(SealWait::Behind),
        Role::Alone if situation.is_starting => Some(SealWait::Starting),
        Role::Voter if situation.may_fork => Some(SealWait::HeldBack(HeldBack::KeyUsedTwice)),
        Role::Voter if situation.has_responses => None,
        Role::Voter if situation.is_restored => Some(SealWait::HeldBack(HeldBack::Restored)),
        Role::Voter => Some(SealWait::AwaitsResponses),
        Role::Alone | Role::Follower => None,
    }
}

/// For the log.
impl fmt::Display for SealWait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SealWait::Renewed => f.write_str("its members have moved to a successor"),
            SealWait::Behind => f.write_str("a peer may have later seals"),
            SealWait::Starting => f.write_str("no peer has been in sync since the start"),
            SealWait::AwaitsResponses => f.write_str("peers have not shown its earlier votes yet"),
            SealWait::HeldBack(reason) => write!(f, "it is held back ({reason:?})"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DUE: Situation = Situation {
        role: Role::Voter,
        is_due: true,
        unready: None,
        only_expires_by_file: false,
        is_behind: false,
        is_starting: false,
        has_responses: true,
        is_restored: false,
        may_fork: false,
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
        check(unanswered, RoundsChange::Start, Some(SealWait::AwaitsResponses));
        let restored = Situation { is_restored: true, ..unanswered };
        check(restored, RoundsChange::Start, held_back(HeldBack::Restored));
        let doubled = Situation { may_fork: true, ..DUE };
        check(doubled, RoundsChange::Start, held_back(HeldBack::KeyUsedTwice));
    }

    #[test]
    fn a_sole_sealer_waits_only_for_its_own_page() {
        let alone = Situation { role: Role::Alone, has_responses: false, ..DUE };

        check(alone, RoundsChange::Start, None);
        check(Situation { is_behind: true, ..alone }, RoundsChange::Keep, Some(SealWait::Behind));
        let starting = Situation { is_starting: true, ..alone };
        check(starting, RoundsChange::Keep, Some(SealWait::Starting));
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
