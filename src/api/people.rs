//! Changes of people, and what became of a participant's own proposals.

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{
    operation::{RosterChange, SetLink},
    owners::owned_name_for_record,
};
use djdns_page::name::Owner;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    change::{ChangeDetails, EntryChange},
    prevalidated,
};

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

/// The change of one operation, without the version that it replaces.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ProposedChange {
    Entry(EntryChange),
    Link(SetLink),
    Roster(RosterChange),
}

impl ProposedChange {
    /// The changes that a retry makes again. Each change comes with whether its author still wants it.
    ///
    /// The new name of a rename always stays, or the retry would only delete the name's records.
    pub fn select_for_retry(parts: Vec<(ProposedChange, bool)>) -> Vec<ProposedChange> {
        let mut removed = Vec::new();
        for (change, is_wanted) in &parts {
            if let ProposedChange::Entry(entry) = change
                && *is_wanted
                && entry.after.is_empty()
                && owned_name_for_record(&entry.owner).is_none()
            {
                removed.extend(entry.before.clone().filter(|before| !before.is_empty()));
            }
        }

        let mut changes = Vec::new();
        for (change, is_wanted) in parts {
            let is_new_name =
                matches!(&change, ProposedChange::Entry(entry) if removed.contains(&entry.after));
            if is_wanted || is_new_name {
                changes.push(change);
            }
        }
        changes
    }
}

impl ProposalWithSetback {
    /// Whether these digits begin its id, or the id of one of its operations that have the setback.
    pub fn has_id_prefix(&self, prefix: &str) -> bool {
        self.parts.set_back.iter().chain([&self.change.id]).any(|id| id.has_hex_prefix(prefix))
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
