//! What the queries return: the record of a proposal, votes, seals, snapshots and presences.

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_governance::{
    Governance, ballot::Choice, history::Outcome, operation::Change,
    petition::citation::RequestCitation, reason::Reason, statement::Statement,
};

use crate::fate::Fate;

/// Where a statement or a seal stands in this node's log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Arrival {
    /// How many records of any kind are before it.
    pub number: u64,
    /// The offset of its change in the log.
    pub position: u64,
    /// The height of the page before it.
    pub height: u64,
    /// When this node has stored it, if the log says so.
    pub time: Option<Timestamp>,
    /// Whether it was submitted on this machine.
    pub is_local: bool,
}

/// An operation or a batch, and what has happened to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProposalRecord {
    pub statement: Statement,
    pub arrival: Arrival,
    /// The batches of its author that list this operation, newest first.
    pub batches: Vec<Id>,
    pub author_vote: Option<Vote>,
    /// The request that its author has last cited in an approval, also if she has withdrawn since. It is only her claim (G13).
    pub request: Option<RequestCitation>,
    /// The voters who have approved a retry of it, or of one of its batches.
    pub retried_by: Vec<PublicKey>,
    /// `None` until it ends. A batch ends with its last operation, and has the outcome of the first that has failed, if any.
    pub outcome: Option<Outcome>,
}

impl ProposalRecord {
    pub fn id(&self) -> Id {
        self.statement.id()
    }

    pub fn author(&self) -> PublicKey {
        self.statement.author()
    }

    /// The person whose request it carries out.
    pub fn requester(&self) -> Option<PublicKey> {
        self.request.as_ref().map(|request| request.requester)
    }

    /// The operations of a batch, or the operation itself.
    pub fn operations(&self) -> Vec<Id> {
        self.statement.as_batch().map_or_else(|| vec![self.id()], |batch| batch.operations.clone())
    }

    /// `None` for a batch.
    pub fn change(&self) -> Option<&Change> {
        Some(&self.statement.as_operation()?.change)
    }

    /// The version that an operation replaces.
    pub fn builds_on(&self) -> Option<Id> {
        self.change().map(Change::parent)
    }

    /// An open batch has the fate of its first open operation.
    pub fn fate(&self, page: &Governance) -> Fate {
        if let Some(open) = self.operations().iter().find_map(|id| page.proposal(id)) {
            return Fate::of_open(page, open);
        }

        // The page may be newer than the record.
        self.outcome.or_else(|| page.outcome(&self.id())).map_or(Fate::Unknown, Fate::Ended)
    }
}

/// One row of a ballot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Vote {
    pub voter: PublicKey,
    /// The operation or batch that the row names.
    pub target: Id,
    pub choice: Choice,
    pub sequence: u64,
    pub ballot: Id,
    pub reason: Reason,
}

impl Vote {
    /// Whether the voter has approved in place of proposing the same.
    pub fn is_coauthor(&self) -> bool {
        self.choice == Choice::Approve && self.reason.marks.is_coauthor
    }
}

/// A seal in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SealEntry {
    pub id: Id,
    pub height: u64,
    pub time: Timestamp,
    pub arrival: Arrival,
    /// Whether it applies neither an operation nor a presence.
    pub is_empty: bool,
}

/// A presence in the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PresenceRecord {
    pub statement: Statement,
    pub arrival: Arrival,
}

/// A snapshot in the log (N5). The log lacks the seals above the height of its arrival, up to its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotEntry {
    pub seal: Id,
    pub height: u64,
    /// The offset of the change with its first part.
    pub start: u64,
    /// The place of the record that completes it.
    pub arrival: Arrival,
}
