//! Changes of people, and what became of a participant's own proposals.

use std::collections::BTreeMap;

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::operation::{RosterChange, SetLink};
use djdns_page::{intent::NameIntent, name::Owner, record::RecordType};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{change::ChangeDetails, prevalidated};

/// An operation or a batch with a setback, as its author has to know it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ProposalWithSetback {
    /// The id of the page.
    pub page: Id,
    /// The proposal, with its id, its author and its votes.
    pub change: ChangeDetails,
    pub setback: ProposalSetback,
    /// The other proposal that has caused the setback, if it is stored here.
    pub cause: Option<ChangeDetails>,
    /// The old and the new name, if the cause is a part of a rename.
    pub cause_rename: Option<(Owner, Owner)>,
    pub parts: BatchOutcomeCounts,
}

/// What has become of the operations of a batch. Empty for an operation outside batches.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct BatchOutcomeCounts {
    /// The first operations that have a setback.
    pub set_back: Vec<Id>,
    /// The number of its changes of names, and how many of them are in effect.
    pub total: usize,
    pub in_effect: usize,
    /// The names that need no retry, because the author has withdrawn their changes, or has changed them again.
    pub settled: Vec<Owner>,
}

/// Why a proposal has failed, or is further from its goal than its author expects. "The cause" is [`ProposalWithSetback::cause`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ProposalSetback {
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
    /// It is a batch that is no longer offered, because one of its changes was withdrawn or has failed.
    Incomplete,
    /// It is a batch of which some changes are in effect, and the other changes need votes.
    PartlyInEffect,
}

/// What the author of a failed proposal meant.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Intent {
    Names {
        intent: NameIntent,
        /// The types whose first records she has added, and not set.
        added_types: Vec<RecordType>,
        /// The failed operations that are still open, and that she still approves.
        open: BTreeMap<Id, Owner>,
    },
    /// She has approved these requests, so the change is their authors'.
    Requests(Vec<Id>),
    Link(SetLink),
    /// In the order in which the changes build on each other.
    Roster(Vec<RosterChange>),
}

impl ProposalWithSetback {
    /// Whether these digits begin its id, the id of its request, or the id of one of its operations that have the setback.
    pub fn has_id_prefix(&self, prefix: &str) -> bool {
        let own = [self.change.id, self.change.shown_id()];
        self.parts.set_back.iter().chain(&own).any(|id| id.has_hex_prefix(prefix))
    }

    /// Whether it helps to propose the change again. Rejections stand while the rejected proposal is open.
    pub fn is_retry_useful(&self) -> bool {
        let is_open = self.change.tense == super::change::ChangeTense::Wants;
        self.can_retry() && !(is_open && self.setback == ProposalSetback::Rejected)
    }

    /// Whether the change can be proposed again.
    pub fn can_retry(&self) -> bool {
        !self.setback.awaits_votes() && self.setback != ProposalSetback::AuthorLeft
    }
}

impl ProposalSetback {
    /// Whether the proposal needs nothing but votes.
    pub fn awaits_votes(self) -> bool {
        matches!(
            self,
            ProposalSetback::NeedsMoreVotes
                | ProposalSetback::VoteWithdrawn
                | ProposalSetback::PartlyInEffect
        )
    }
}

/// Keys, and the names that their owners give themselves.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ChosenNames(
    #[serde(deserialize_with = "prevalidated::named_keys")] pub Vec<(PublicKey, String)>,
);
