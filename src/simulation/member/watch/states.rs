//! The rare states of a height that a run counts. A rule is tested only by runs that reach the state for which it exists.

/// A state that few heights reach by themselves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RareState {
    /// A node has had different prevotes of one round.
    SplitPrevotes,
    /// A node has had precommits for two seals.
    TwoLocks,
    /// A node has refused a proposal because of its lock.
    LockKept,
    /// A node has voted for another seal than that of its lock.
    LockEnded,
    /// A quorum of prevotes has reached a node after its round.
    LateQuorum,
    /// A quorum of precommits has reached a node after its round.
    LateCommit,
    /// A node has lost power right after a vote.
    CrashAfterVote,
    /// A peer has shown a node a vote of its own that it had forgotten.
    VoteRecalled,
    /// A machine that signs for 2q - T or more has been lost.
    LargeShareLost,
}

impl RareState {
    pub(crate) const ALL: [RareState; 9] = [
        RareState::SplitPrevotes,
        RareState::TwoLocks,
        RareState::LockKept,
        RareState::LockEnded,
        RareState::LateQuorum,
        RareState::LateCommit,
        RareState::CrashAfterVote,
        RareState::VoteRecalled,
        RareState::LargeShareLost,
    ];

    /// Its name in the output of `djdns simulate`.
    pub(crate) fn name(self) -> &'static str {
        match self {
            RareState::SplitPrevotes => "split_prevotes",
            RareState::TwoLocks => "two_locks",
            RareState::LockKept => "lock_kept",
            RareState::LockEnded => "lock_ended",
            RareState::LateQuorum => "late_quorum",
            RareState::LateCommit => "late_commit",
            RareState::CrashAfterVote => "crash_after_vote",
            RareState::VoteRecalled => "vote_recalled",
            RareState::LargeShareLost => "large_share_lost",
        }
    }
}
