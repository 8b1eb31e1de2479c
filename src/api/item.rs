//! One row of an inbox or a list: something that participants decide on with one vote.

use std::{cmp::Reverse, time::Duration};

use djdns_base::{
    id::Id,
    key::PublicKey,
    util::{sort::CompactSort, turns::select_round_robin},
};
use djdns_page::name::Owner;

use super::{
    petition::Petition,
    proposal::{Batch, Proposal, ProposalState, RivalProposal},
    report::Power,
};
use crate::limits::SHORT_LIST_ROWS;

#[derive(Clone, Copy)]
pub enum VotableItem<'r> {
    Batch(&'r Batch),
    Operation(&'r Proposal),
    Petition(&'r Petition),
}

impl<'r> VotableItem<'r> {
    /// The rows of a list, in the order in which people read them.
    pub fn list_all(
        batches: &'r [Batch],
        operations: &'r [Proposal],
        petitions: &'r [Petition],
    ) -> Vec<VotableItem<'r>> {
        let mut items = Vec::new();
        items.extend(batches.iter().map(VotableItem::Batch));
        items.extend(operations.iter().map(VotableItem::Operation));
        items.extend(petitions.iter().map(VotableItem::Petition));
        items
    }

    /// All proposals if they are few. Otherwise one screen: the most approved proposals first, and each author in turn.
    pub fn list_for_one_screen(
        batches: &'r [Batch],
        operations: &'r [Proposal],
    ) -> Vec<VotableItem<'r>> {
        let mut items = VotableItem::list_all(batches, operations, &[]);
        if items.len() <= SHORT_LIST_ROWS {
            return items;
        }

        items.sort_compact_by_cached_key(|item| Reverse(item.approving_power()));
        let chosen = select_round_robin(items.iter().map(|item| item.author()), SHORT_LIST_ROWS);
        chosen.into_iter().map(|position| items[position]).collect()
    }

    fn author(self) -> PublicKey {
        match self {
            VotableItem::Batch(batch) => batch.author,
            VotableItem::Operation(operation) => operation.author,
            VotableItem::Petition(petition) => petition.author,
        }
    }

    fn approving_power(self) -> Power {
        match self {
            VotableItem::Batch(batch) => batch.approving[0],
            VotableItem::Operation(operation) => operation.approving,
            VotableItem::Petition(_) => Power(0),
        }
    }

    pub fn id(self) -> Id {
        match self {
            VotableItem::Batch(batch) => batch.id,
            VotableItem::Operation(operation) => operation.id,
            VotableItem::Petition(petition) => petition.id,
        }
    }

    /// The id that people vote with. For one change of a batch, it is the id of the batch.
    pub fn vote_target_id(self) -> Id {
        match self {
            VotableItem::Operation(operation) => operation.deciding_batch().unwrap_or(operation.id),
            VotableItem::Batch(_) | VotableItem::Petition(_) => self.id(),
        }
    }

    /// `None` once it has ended.
    pub fn expires_in(self) -> Option<Duration> {
        match self {
            VotableItem::Batch(batch) => batch.expires_in,
            VotableItem::Operation(operation) => operation.expires_in,
            VotableItem::Petition(petition) => Some(petition.expires_in),
        }
    }

    /// Some of the proposals that cannot become final together with it.
    pub fn rivals(self) -> &'r [RivalProposal] {
        match self {
            VotableItem::Batch(batch) => &batch.rivals,
            VotableItem::Operation(operation) => &operation.rivals,
            VotableItem::Petition(_) => &[],
        }
    }

    /// Whether it is no longer offered, because an approval would apply only a part of a batch.
    pub fn is_stranded(self) -> bool {
        match self {
            VotableItem::Batch(batch) => batch.is_stranded,
            VotableItem::Operation(operation) => operation.is_stranded,
            VotableItem::Petition(_) => false,
        }
    }

    pub fn awaits_votes(self) -> bool {
        let is_open = match self {
            VotableItem::Batch(batch) => {
                batch.states.iter().any(|(state, _)| *state == ProposalState::Open)
            }
            VotableItem::Operation(operation) => operation.state == ProposalState::Open,
            VotableItem::Petition(_) => false,
        };
        is_open && !self.is_stranded()
    }

    /// The names whose records it changes if it gets its votes.
    pub fn affected_names(self) -> Vec<&'r Owner> {
        match self {
            _ if !self.awaits_votes() => Vec::new(),
            VotableItem::Batch(batch) => batch.names.iter().collect(),
            VotableItem::Operation(operation) if operation.changes_records() => {
                operation.subject.owner().into_iter().collect()
            }
            VotableItem::Operation(_) | VotableItem::Petition(_) => Vec::new(),
        }
    }
}
