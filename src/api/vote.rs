//! The data of a vote. One call prepares the ballot, and a second call casts it.

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{owners::direct::OwnerRecordChange, reason::ReasonMarks};
use serde::{Deserialize, Serialize};

use super::{
    draft::{Draft, PageSelector},
    petition::Petition,
    proposal::{ProposalList, ProposalState},
    report::machines::PageMachines,
    sentence::ReviewPayload,
};
use crate::people::ChosenNames;

/// Asks for the votes on some proposals and batches.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TallyRequest {
    pub page: PageSelector,
    pub targets: Vec<Id>,
    /// `None` if the tally is not shown to a person.
    pub names: Option<NameScope>,
}

/// The people whose names a reader needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NameScope {
    /// The people of the page, unless a proposal may name a person from another page.
    Mentioned,
    /// The people of all pages.
    All,
}

/// The data that a voter needs to sign a ballot.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct BallotDraft {
    /// For each prefix the id of an operation, or the id of a batch for all its operations.
    pub targets: Vec<Id>,
    /// The changes of owners' records that belong to the targets (G15).
    pub companions: Vec<OwnerRecordChange>,
    /// The targets that an approval does not cover as a whole, with the operations that it covers.
    pub remainders: Vec<(Id, Vec<Id>)>,
    pub cautions: Vec<VoteCaution>,
    /// The targets that their authors have taken back, each with its author.
    pub taken_back: Vec<(Id, PublicKey)>,
    /// The voter's own batches that she has corrected, each with the later batch.
    pub own_corrections: Vec<(Id, Id)>,
    /// The proposals in the place of replaced targets that the voter has made or has voted on.
    pub replacements: Vec<BatchReplacement>,
    /// The operations that the voter has dropped from her own batches among the targets.
    pub dropped: Vec<Id>,
    /// The marks in the voter's present approvals, each with the covered operations that have it.
    pub marks: Vec<(ReasonMarks, Vec<Id>)>,
    pub draft: Draft,
}

/// A batch, and a batch or operation that its author has put in its place.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct BatchReplacement {
    pub batch: Id,
    pub later: Id,
    pub author: PublicKey,
}

/// What a voter has to know about a target, because of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum VoteCaution {
    /// The target is only one of the operations of this batch.
    Part { target: Id, batch: Id },
    /// The author has corrected the target. An approval covers only the changes that the later batch shares with it.
    Corrected { target: Id, later: Id },
    /// This batch has lost a change, and an approval covers its other `changes`.
    Remainder { target: Id, changes: usize },
    /// This batch has lost a change that its rest may need, and gets no approval.
    Incomplete(Id),
    /// This operation could take a name from a batch that is in effect, and gets no approval.
    WouldSplit(Id),
    /// The target changes a name of an earlier target of the same vote, and gets no approval.
    Conflict { target: Id, rival: Id },
}

impl VoteCaution {
    pub fn target(self) -> Id {
        match self {
            VoteCaution::Part { target, .. }
            | VoteCaution::Corrected { target, .. }
            | VoteCaution::Remainder { target, .. }
            | VoteCaution::Incomplete(target)
            | VoteCaution::WouldSplit(target)
            | VoteCaution::Conflict { target, .. } => target,
        }
    }
}

/// Why an id takes no vote.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum NotVotableReason {
    Closed { id: Id, state: ProposalState },
    Petition(Box<Petition>),
}

/// The votes on the targets of a [`TallyRequest`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TallyReport {
    /// Whether no other machine gets the ballots now.
    pub is_unsent: bool,
    /// What the voter has to sign too, because the ballots approve removals.
    pub ends: Vec<crate::grants::WaitingEnds>,
    pub list: ProposalList,
    pub overview: Option<TallyOverview>,
}

/// The data that is needed to show a tally to a person.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TallyOverview {
    pub names: ChosenNames,
    /// Whether `names` covers all pages.
    pub has_all_names: bool,
    pub reviews: ReviewPayload,
    /// The progress of the next seal, if an accepted change waits for it.
    pub machines: Option<PageMachines>,
}
