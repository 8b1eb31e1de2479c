//! Proposals and batches with their votes.
//!
//! The fields that serde skips repeat other fields for the library's users. [`crate::text::proposal`] fills them in.

use std::time::Duration;

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_governance::{State, ballot::Choice, history::Outcome, operation::Track, reason::Reason};
use djdns_history::Fate;
use djdns_page::name::Owner;
use serde::{Deserialize, Serialize};

use super::{
    change::{ChangeDetails, DiffLine, OperationSubject},
    fate::FateDetails,
    quorum::{QuorumObstacle, QuorumWarning},
    report::{Away, Power},
};
use crate::problem::Problem;

/// A proposed change of a page. The protocol calls it an operation.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Proposal {
    /// The id to vote on.
    pub id: Id,
    /// 1 for a change of names; 2 for a change of participants, parameters or a link, which needs more votes.
    pub track: u8,
    /// The proposer.
    pub author: PublicKey,
    /// The request that it carries out. Commands show and take this id in place of its own.
    pub request: Option<Id>,
    /// The one person who has asked for it, if this node has checked it against her signed request.
    pub requester: Option<PublicKey>,
    /// The changed name, relative to the page. `None` for a change of participants or parameters.
    #[serde(skip)]
    pub name: Option<String>,
    /// The change in one line.
    #[serde(skip)]
    pub summary: String,
    /// The records. A line starts with `-` (removed), `+` (added) or two spaces (unchanged, or a note).
    /// The files of a site follow, where `~` marks a changed file.
    #[serde(skip)]
    pub diff: Vec<String>,
    /// How far the proposal is.
    pub state: ProposalState,
    /// Why it has this state, as a sentence.
    #[serde(skip)]
    pub reason: String,
    /// The power that approves.
    pub approving: Power,
    /// The power that rejects.
    pub rejecting: Power,
    /// The approving power that it needs.
    pub required: Power,
    /// The fewest additional votes that would be enough, if that is known.
    pub votes_needed: Option<usize>,
    /// The time until an open proposal expires. This time passes only while the page is sealed.
    pub expires_in: Option<Duration>,
    /// The votes so far.
    pub votes: Vec<Vote>,
    /// The reason of each of `votes`, with its words and marks apart.
    #[doc(hidden)]
    pub vote_reasons: Vec<Reason>,
    /// Some of the proposals that cannot become final together with this one.
    #[serde(skip)]
    pub conflicts: Vec<Id>,
    /// A warning for the participants, before the change takes effect.
    #[serde(skip)]
    pub warning: Option<String>,
    #[doc(hidden)]
    pub subject: OperationSubject,
    /// The changed records and files. The records themselves could be too large for a list of proposals.
    #[doc(hidden)]
    pub lines: Vec<DiffLine>,
    #[doc(hidden)]
    pub cause: FateDetails,
    #[doc(hidden)]
    pub rivals: Vec<RivalProposal>,
    #[doc(hidden)]
    pub abstaining: Power,
    #[doc(hidden)]
    pub total: Power,
    /// The number of keys that approve, and the required number.
    #[doc(hidden)]
    pub approvers: u32,
    #[doc(hidden)]
    pub approvers_needed: usize,
    /// When an open proposal expires, in the page's seal time (G10).
    #[doc(hidden)]
    pub expires_at: Option<Timestamp>,
    /// The first participants without a vote, the most powerful first, and the number of the rest.
    #[doc(hidden)]
    pub awaited: Vec<PublicKey>,
    #[doc(hidden)]
    pub awaited_more: usize,
    #[doc(hidden)]
    pub awaited_away: Vec<Away>,
    /// When the next seal is due, if the proposal waits for it and the page can be sealed.
    #[doc(hidden)]
    pub seal_due: Option<Timestamp>,
    #[doc(hidden)]
    pub delay: Option<FinalityDelay>,
    #[doc(hidden)]
    pub quorum_warning: Option<QuorumWarning>,
    /// What it would do to other answers, unless a batch decides it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[doc(hidden)]
    pub side_effects: Vec<super::side_effect::SideEffect>,
    /// The batch by which people vote on it together with other names.
    #[doc(hidden)]
    pub batch: Option<Id>,
    /// Whether it is no longer offered, because it would take a name from a batch that is in effect. The explanation of a
    /// name also sets it if `batch` is no longer offered.
    #[doc(hidden)]
    pub is_stranded: bool,
}

/// One participant's vote on a proposal.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Vote {
    /// The participant.
    pub voter: PublicKey,
    /// The participant's choice.
    pub choice: Choice,
    /// The participant's own power.
    pub power: Power,
    /// The power that other participants lent to the voter.
    pub lent: Power,
    /// The voter's reason, which may be empty.
    pub reason: String,
}

/// Proposals of one author that are voted on together.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Batch {
    /// The id that votes on all its proposals.
    pub id: Id,
    /// The proposer.
    pub author: PublicKey,
    /// The request that it carries out. Commands show and take this id in place of its own.
    pub request: Option<Id>,
    /// The one person who has asked for it, if this node has checked it against her signed request.
    pub requester: Option<PublicKey>,
    /// The number of its proposals in each state.
    pub states: Vec<(ProposalState, usize)>,
    /// The fewest additional votes that would be enough for all its proposals, if that is known.
    pub votes_needed: Option<usize>,
    /// The time until its first open proposal expires.
    pub expires_in: Option<Duration>,
    /// The lowest and the highest approving and rejecting power among its proposals.
    #[doc(hidden)]
    pub approving: [Power; 2],
    #[doc(hidden)]
    pub rejecting: [Power; 2],
    /// When its first open proposal expires, in the page's seal time.
    #[doc(hidden)]
    pub expires_at: Option<Timestamp>,
    /// Its first proposals.
    #[doc(hidden)]
    pub first: Vec<Proposal>,
    /// Some of the proposals that change one of its names.
    #[doc(hidden)]
    pub rivals: Vec<RivalProposal>,
    /// Whether it is no longer offered, because one of its changes has failed.
    #[doc(hidden)]
    pub is_stranded: bool,
    /// What its open proposals would do to other answers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[doc(hidden)]
    pub side_effects: Vec<super::side_effect::SideEffect>,
    /// The first names whose changes wait for votes. Only the list of a page's open proposals has them.
    #[doc(hidden)]
    pub names: Vec<Owner>,
}

/// Proposals and batches of one page.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ProposalList {
    /// The page's name.
    pub page: String,
    /// The batches.
    pub batches: Vec<Batch>,
    /// The proposals outside batches. From `Client::batch`, the proposals of that batch.
    pub proposals: Vec<Proposal>,
    /// The number of proposals that are not listed.
    pub more: usize,
}

/// The state of a [`Proposal`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProposalState {
    /// It needs more votes.
    Open,
    /// Its author withdrew the approval, and no other participant approves.
    Withdrawn,
    /// A change of names with enough votes. It is served, but not final yet.
    Ratified,
    /// Any other change with enough votes. It takes effect when it is final.
    Passed,
    /// It has enough votes, but a conflicting proposal has more.
    Outvoted,
    /// It can no longer get enough votes.
    Defeated,
    /// It builds on a change that this node does not have.
    Waiting,
    /// Its author used its slot for another proposal.
    Displaced,
    /// It can never take effect.
    Faulty,
    /// It took effect and is final.
    Sealed,
    /// A conflicting proposal became final.
    Superseded,
    /// It did not get enough votes in time.
    Expired,
    /// A change of participants or parameters made it impossible.
    Dropped,
    /// The node does not know the state.
    Unknown,
}

impl From<&Fate> for ProposalState {
    fn from(fate: &Fate) -> ProposalState {
        match fate {
            Fate::Pending(State::Open) => ProposalState::Open,
            Fate::Pending(State::Ratified) => ProposalState::Ratified,
            Fate::Pending(State::Passed) => ProposalState::Passed,
            Fate::Pending(State::Outvoted(_)) => ProposalState::Outvoted,
            Fate::Pending(State::Defeated) => ProposalState::Defeated,
            Fate::Pending(State::Waiting) => ProposalState::Waiting,
            Fate::Pending(State::Displaced(_)) => ProposalState::Displaced,
            Fate::Pending(State::Faulty(_)) => ProposalState::Faulty,
            Fate::Withdrawn => ProposalState::Withdrawn,
            Fate::Ended(Outcome::Sealed(_)) => ProposalState::Sealed,
            Fate::Ended(Outcome::Superseded { .. }) => ProposalState::Superseded,
            Fate::Ended(Outcome::Expired(_)) => ProposalState::Expired,
            Fate::Ended(Outcome::AuthorGone(_) | Outcome::Impossible(_)) => ProposalState::Dropped,
            Fate::Unknown => ProposalState::Unknown,
        }
    }
}

/// Why an accepted proposal is not final yet.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum FinalityDelay {
    /// Too few newcomers have named a node for a handover (G14), or for another addition (G4).
    Unhosted,
    Obstacle(Box<QuorumObstacle>),
    /// The seal is due in this many seconds, by the page's clock (S6).
    NotDue(u64),
    /// This node recovers its earlier votes before it signs.
    Recalling,
    Imminent,
    /// The progress of the seal, or why the node holds the seal back.
    Sealing(Box<Problem>),
}

/// A proposal that cannot become final together with another proposal.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RivalProposal {
    pub id: Id,
    pub author: PublicKey,
    /// See the fields of [`Proposal`].
    pub request: Option<Id>,
    pub requester: Option<PublicKey>,
    pub subject: OperationSubject,
    /// The batch that it is a part of.
    pub batch: Option<Id>,
}

impl RivalProposal {
    /// The id under which lists show it.
    pub fn listed_id(&self) -> Id {
        self.batch.unwrap_or(self.id)
    }

    /// The id that people read.
    pub fn shown_id(&self) -> Id {
        self.request.unwrap_or(self.listed_id())
    }
}

/// The proposals of one page that a user has voted on. `changes` has the newest vote first.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct VotedProposals {
    pub page_id: Id,
    pub changes: Vec<ChangeDetails>,
    pub list: ProposalList,
    /// Whether she has voted on further proposals.
    pub has_more: bool,
}

impl ProposalState {
    /// The state in JSON.
    #[doc(hidden)]
    pub fn as_str(self) -> &'static str {
        match self {
            ProposalState::Open => "open",
            ProposalState::Withdrawn => "withdrawn",
            ProposalState::Ratified => "ratified",
            ProposalState::Passed => "passed",
            ProposalState::Outvoted => "outvoted",
            ProposalState::Defeated => "defeated",
            ProposalState::Waiting => "waiting",
            ProposalState::Displaced => "displaced",
            ProposalState::Faulty => "faulty",
            ProposalState::Sealed => "sealed",
            ProposalState::Superseded => "superseded",
            ProposalState::Expired => "expired",
            ProposalState::Dropped => "dropped",
            ProposalState::Unknown => "unknown",
        }
    }

    /// Whether the proposal has enough votes, and waits for a seal.
    #[doc(hidden)]
    pub fn awaits_seal(self) -> bool {
        matches!(self, ProposalState::Ratified | ProposalState::Passed)
    }

    /// Whether the proposal has enough votes, or is final.
    #[doc(hidden)]
    pub fn is_accepted(self) -> bool {
        self.awaits_seal() || self == ProposalState::Sealed
    }

    /// Whether the proposal is neither accepted nor waiting for votes.
    #[doc(hidden)]
    pub fn has_failed(self) -> bool {
        !self.is_accepted()
            && !matches!(
                self,
                ProposalState::Open | ProposalState::Waiting | ProposalState::Unknown
            )
    }

    /// Whether the proposal has ended without a decision against it, so that it can be made again.
    #[doc(hidden)]
    pub fn has_lapsed(self) -> bool {
        matches!(self, ProposalState::Superseded | ProposalState::Expired | ProposalState::Dropped)
    }
}

impl Proposal {
    /// The id that people read.
    #[doc(hidden)]
    pub fn shown_id(&self) -> Id {
        self.request.unwrap_or(self.id)
    }

    /// Whether it is on track 1.
    #[doc(hidden)]
    pub fn changes_records(&self) -> bool {
        self.track == Track::One as u8
    }

    /// The batch that decides it, while it needs votes.
    #[doc(hidden)]
    pub fn deciding_batch(&self) -> Option<Id> {
        self.batch.filter(|_| self.state == ProposalState::Open)
    }

    /// The height of the seal at which it ended.
    #[doc(hidden)]
    pub fn end_height(&self) -> Option<u64> {
        let Fate::Ended(outcome) = self.cause.fate else { return None };
        Some(outcome.height())
    }

    #[doc(hidden)]
    pub fn is_approved_by(&self, key: PublicKey) -> bool {
        self.votes.iter().any(|vote| vote.voter == key && vote.choice == Choice::Approve)
    }
}

impl Batch {
    /// The id that people read.
    #[doc(hidden)]
    pub fn shown_id(&self) -> Id {
        self.request.unwrap_or(self.id)
    }

    /// The number of its proposals.
    #[doc(hidden)]
    pub fn size(&self) -> usize {
        self.states.iter().map(|(_, count)| count).sum()
    }
}

/// The proposals of a list, and the first proposals of its batches.
pub fn all_proposals_mut<'a>(
    batches: &'a mut [Batch],
    proposals: &'a mut [Proposal],
) -> impl Iterator<Item = &'a mut Proposal> {
    proposals.iter_mut().chain(batches.iter_mut().flat_map(|batch| &mut batch.first))
}

/// Whether one of these changes has enough votes, and waits for a seal.
pub fn any_awaits_seal(batches: &[Batch], proposals: &[Proposal]) -> bool {
    let mut states = batches.iter().flat_map(|batch| &batch.states);
    states.any(|(state, _)| state.awaits_seal())
        || proposals.iter().any(|proposal| proposal.state.awaits_seal())
}

/// The ids to vote on: first of the batches, and then of the proposals.
pub fn vote_target_ids<'a>(
    batches: &'a [Batch],
    proposals: &'a [Proposal],
) -> impl Iterator<Item = Id> + 'a {
    batches.iter().map(|batch| batch.id).chain(proposals.iter().map(|proposal| proposal.id))
}
