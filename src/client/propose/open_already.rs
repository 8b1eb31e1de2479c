//! Approves open proposals in place of equal new ones, of which only one could take effect.

use super::{diff::Differing, proposer::Proposer};
use crate::{
    api::{
        error::note::{ActionNote, Approval},
        report::effect::{OpenAlready, fingerprint},
    },
    client::{Client, Proposal, ProposeOptions, Result},
    control::calls,
    governance::operation::{Change, SetEntry},
    id::Id,
    key::SecretKey,
};

/// The open operations that propose these changes.
fn find(client: &mut Client, page: &str, changes: &[Change]) -> Result<OpenAlready> {
    client.call(calls::open_already(page, changes.iter().map(fingerprint).collect()))
}

impl Proposer {
    /// Approves the open operation that proposes this change, if there is one.
    ///
    /// # Errors
    /// The node's refusal.
    pub(super) fn approve_open(
        &self,
        client: &mut Client,
        change: Change,
    ) -> Result<Option<Proposal>> {
        let open = find(client, &self.page, &[change])?.operations;
        let Some(id) = open.into_iter().flatten().next() else { return Ok(None) };
        let operation = client.proposal(&self.page, id)?;
        let has_approved = operation.is_approved_by(self.key.public());
        let approval = match &self.approval {
            None => Approval::NotCast,
            Some(reason) if has_approved && reason.is_empty() => Approval::Earlier,
            Some(reason) => {
                client.approve(&self.page, &[id], reason, &self.key)?;
                Approval::Cast
            }
        };
        let (page, author) = (self.page.clone(), operation.author);
        client.show(&ActionNote::AlreadyProposed { page, proposal: id, author, approval });
        client.proposal(&self.page, id).map(Some)
    }
}

/// Open operations that propose some of the changes of a batch.
#[derive(Default)]
pub struct Approved {
    /// These changes.
    pub entries: Vec<Differing>,
    /// The targets of the ballot: their batch, or each of them.
    pub targets: Vec<Id>,
    pub operations: Vec<Id>,
    pub batch: Option<Id>,
}

/// Approves the open operations that propose some of these changes, and takes those changes out of the list.
///
/// # Errors
/// The node's refusal.
pub fn approve_some(
    client: &mut Client,
    page: &str,
    key: &SecretKey,
    options: &ProposeOptions,
    entries: &mut Vec<Differing>,
) -> Result<Approved> {
    let change = |entry: &Differing| {
        let (owner, sets) = (entry.owner.clone(), entry.after.clone());
        Change::SetEntry(SetEntry { owner, parent: Id::ZERO, sets })
    };
    let changes: Vec<Change> = entries.iter().map(change).collect();
    let OpenAlready { operations: found, batch } = find(client, page, &changes)?;
    let operations: Vec<Id> = found.iter().flatten().copied().collect();
    if operations.is_empty() {
        return Ok(Approved::default());
    }
    let targets = batch.map_or_else(|| operations.clone(), |batch| vec![batch]);
    if !options.no_vote {
        let reason = options.reason.as_deref().unwrap_or_default();
        client.approve(page, &targets, reason, key)?;
    }
    let (mut open, mut new) = (Vec::new(), Vec::new());
    for (entry, found) in std::mem::take(entries).into_iter().zip(found) {
        if found.is_some() { &mut open } else { &mut new }.push(entry);
    }
    *entries = new;
    Ok(Approved { entries: open, targets, operations, batch })
}
