//! One row of an inbox or a list: something that participants decide on with one vote.

use std::{cmp::Reverse, time::Duration};

use super::{
    petition::Petition,
    proposal::{Batch, Proposal, ProposalState, Rival},
    report::Power,
};
use crate::{
    id::Id,
    key::PublicKey,
    limits::SHORT_LIST_ROWS,
    page::name::Owner,
    util::{sort::Order as _, turns::in_turns},
};

#[derive(Clone, Copy)]
pub(crate) enum Item<'r> {
    Batch(&'r Batch),
    Operation(&'r Proposal),
    Petition(&'r Petition),
}

impl<'r> Item<'r> {
    /// The rows of a list, in the order in which people read them.
    pub(crate) fn all(
        batches: &'r [Batch],
        operations: &'r [Proposal],
        petitions: &'r [Petition],
    ) -> Vec<Item<'r>> {
        let mut items = Vec::new();
        items.extend(batches.iter().map(Item::Batch));
        items.extend(operations.iter().map(Item::Operation));
        items.extend(petitions.iter().map(Item::Petition));
        items
    }

    /// All proposals if they are few. Otherwise one screen: the most approved proposals first, and each author in turn.
    pub(crate) fn short_list(batches: &'r [Batch], operations: &'r [Proposal]) -> Vec<Item<'r>> {
        let mut items = Item::all(batches, operations, &[]);
        if items.len() <= SHORT_LIST_ROWS {
            return items;
        }

        items.order_by_key(|item| Reverse(item.approving()));
        let chosen = in_turns(items.iter().map(|item| item.author()), SHORT_LIST_ROWS);
        chosen.into_iter().map(|position| items[position]).collect()
    }

    fn author(self) -> PublicKey {
        match self {
            Item::Batch(batch) => batch.author,
            Item::Operation(operation) => operation.author,
            Item::Petition(petition) => petition.author,
        }
    }

    fn approving(self) -> Power {
        match self {
            Item::Batch(batch) => batch.approving[0],
            Item::Operation(operation) => operation.approving,
            Item::Petition(_) => Power(0),
        }
    }

    pub(crate) fn id(self) -> Id {
        match self {
            Item::Batch(batch) => batch.id,
            Item::Operation(operation) => operation.id,
            Item::Petition(petition) => petition.id,
        }
    }

    /// The id that people vote with. For one change of a batch, it is the id of the batch.
    pub(crate) fn voted_id(self) -> Id {
        match self {
            Item::Operation(operation) => operation.deciding_batch().unwrap_or(operation.id),
            Item::Batch(_) | Item::Petition(_) => self.id(),
        }
    }

    /// `None` once it has ended.
    pub(crate) fn expires_in(self) -> Option<Duration> {
        match self {
            Item::Batch(batch) => batch.expires_in,
            Item::Operation(operation) => operation.expires_in,
            Item::Petition(petition) => Some(petition.expires_in),
        }
    }

    /// Some of the proposals that cannot become final together with it.
    pub(crate) fn rivals(self) -> &'r [Rival] {
        match self {
            Item::Batch(batch) => &batch.rivals,
            Item::Operation(operation) => &operation.rivals,
            Item::Petition(_) => &[],
        }
    }

    /// Whether it is no longer offered, because an approval would apply only a part of a batch.
    pub(crate) fn is_stranded(self) -> bool {
        match self {
            Item::Batch(batch) => batch.is_stranded,
            Item::Operation(operation) => operation.is_stranded,
            Item::Petition(_) => false,
        }
    }

    pub(crate) fn awaits_votes(self) -> bool {
        let is_open = match self {
            Item::Batch(batch) => batch.states.iter().any(|(state, _)| *state == ProposalState::Open),
            Item::Operation(operation) => operation.state == ProposalState::Open,
            Item::Petition(_) => false,
        };
        is_open && !self.is_stranded()
    }

    /// The names whose records it changes if it gets its votes.
    pub(crate) fn awaited_names(self) -> Vec<&'r Owner> {
        match self {
            _ if !self.awaits_votes() => Vec::new(),
            Item::Batch(batch) => batch.names.iter().collect(),
            Item::Operation(operation) if operation.changes_records() => {
                operation.subject.owner().into_iter().collect()
            }
            Item::Operation(_) | Item::Petition(_) => Vec::new(),
        }
    }
}
