//! Changes of people, and what became of a participant's own proposals.

use serde::{Deserialize, Serialize};

use super::{
    calls::declare_calls,
    change::{Change, EntryChange},
};
use crate::{
    control::request::{Answer, Request},
    governance::operation::{RosterChange, SetLink},
    id::Id,
    key::RawKey,
};

/// A request about the people of pages, and their proposals.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum PeopleRequest {
    /// The open and the recently ended proposals of these keys, on all pages.
    OwnProposals { authors: Vec<RawKey>, only_setbacks: bool },
    /// The version of the roster on which a change builds (G4). With `is_independent` it waits for no vote on another change.
    RosterParent { page: Id, author: RawKey, change: RosterChange, is_independent: bool },
    /// The changes of an operation or a batch.
    Changes { page: Id, id: Id },
}

/// The response to a [`PeopleRequest`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum PeopleAnswer {
    OwnProposals(Vec<OwnProposal>),
    RosterParent(Id),
    Changes(Vec<ProposedChange>),
}

// Version 0.3 does not know these calls.
declare_calls! {
    within Request::People, Answer::People;
    /// Replies with what became of the proposals of these keys, and why.
    own_proposals(authors: Vec<RawKey>, only_setbacks: bool) -> Vec<OwnProposal>
        = PeopleRequest::OwnProposals { authors, only_setbacks }, PeopleAnswer::OwnProposals(all) => all;
    roster_parent(page: Id, author: RawKey, change: RosterChange, is_independent: bool) -> Id
        = PeopleRequest::RosterParent { page, author, change, is_independent }, PeopleAnswer::RosterParent(parent) => parent;
    proposed_changes(page: Id, id: Id) -> Vec<ProposedChange>
        = PeopleRequest::Changes { page, id }, PeopleAnswer::Changes(changes) => changes;
}

/// An operation or a batch, as its author has to know it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OwnProposal {
    /// The id of the page.
    pub page: Id,
    /// The proposal, with its id, its author and its votes.
    pub change: Change,
    pub standing: Standing,
    /// The other proposal that has caused a [`Setback`], if it is stored here.
    pub cause: Option<Change>,
    /// When a proposal that waits for votes expires, in seconds since 1970.
    pub expires: Option<u64>,
}

/// How far a proposal is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Standing {
    /// It waits for votes.
    Open,
    /// It has its votes, and is not final yet.
    Accepted,
    Final,
    Setback(Setback),
}

/// Why a proposal has failed, or is further from its goal than its author expects. "The cause" is [`OwnProposal::cause`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Setback {
    /// The cause has changed the participants or rules, and more votes are missing than before.
    NeedsMoreVotes,
    /// A participant has taken a vote back, and votes are missing.
    VoteWithdrawn,
    /// It has its votes, but builds on the cause, which still needs votes.
    Blocked,
    /// Too many participants voted against it.
    Rejected,
    /// It conflicts with the cause, which has its votes and takes precedence.
    Outranked,
    /// It conflicts with the cause, which has become final.
    Superseded,
    /// It builds on the cause, which has failed.
    ParentFailed,
    /// It did not get its votes in time.
    Expired,
    /// It had its votes, but was not sealed in time.
    NotSealedInTime,
    /// It is not valid with the present participants, rules or records.
    Impossible,
    /// Its author's key no longer takes part.
    AuthorLeft,
    /// The cause has the same author and the same slot (P5).
    Displaced,
}

/// The change of one operation, without the version that it replaces.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ProposedChange {
    Entry(EntryChange),
    Link(SetLink),
    Roster(RosterChange),
}

impl OwnProposal {
    pub fn setback(&self) -> Option<Setback> {
        match self.standing {
            Standing::Setback(setback) => Some(setback),
            _ => None,
        }
    }

    /// Whether it helps to propose the change again.
    pub fn can_retry(&self) -> bool {
        self.setback()
            .is_some_and(|setback| !setback.awaits_votes() && setback != Setback::AuthorLeft)
    }
}

impl Setback {
    /// Whether the proposal needs nothing but votes.
    pub fn awaits_votes(self) -> bool {
        matches!(self, Setback::NeedsMoreVotes | Setback::VoteWithdrawn)
    }
}
