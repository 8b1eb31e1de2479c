//! The effect of undoing a proposal, as plain data.

use djdns_base::{id::Id, key::RawKey};
use serde::{Deserialize, Serialize};

use super::change::ChangeDetails;

/// A proposal or batch, and the step that undoes it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct UndoCandidate {
    pub page: Id,
    pub proposal: ChangeDetails,
    pub step: UndoStep,
}

/// The step that undoes a proposal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum UndoStep {
    /// It is open, and no other member has voted for it. The author withdraws the vote.
    Withdraw,
    /// It is open, and other members have voted for it, so it stays open. The author votes against it.
    VoteAgainst,
    /// It has passed. The author proposes the opposite, except for `kept` names, which were changed again since.
    Revert {
        kept: usize,
    },
    Impossible(UndoBlocker),
}

/// Why a proposal cannot be undone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum UndoBlocker {
    NeverPassed,
    AlreadyUndone,
    /// Later proposals have changed the same records.
    /// It has the change that blocks the undo, if that is known.
    ChangedSince(Option<Id>),
    /// This machine does not have the records from before the proposal.
    HistoryMissing,
    /// It admitted this member.
    Admitted(RawKey),
    /// It removed this member.
    Removed(RawKey),
    /// It changed rules, power, a member's key or a link.
    NotNames,
}
