//! Finds the changes that a failed proposal has left undone.

use std::collections::BTreeSet;

use crate::{
    api::{change::EntryChange, people::ProposedChange, request::Failure},
    daemon::handlers::superseded::last_choices,
    governance::{
        Governance, agenda::is_in_effect, ballot::Choice, history::Outcome, lineage::Hindrance,
        operation::Change, statement::Statement,
    },
    id::Id,
    limits::SOFT_CHAIN_MAX,
    node::{Node, log::versions::Versions},
    page::{delta::Delta, entry::RecordSets},
    util::sort::Order as _,
};

/// The change of an operation, or the changes of a batch in the order in which they build on each other.
pub(super) fn changes(
    node: &Node,
    page: &Governance,
    id: Id,
) -> Result<Vec<ProposedChange>, Failure> {
    let missing = || Failure::not_found("the proposal is no longer stored on this machine");
    let statement = node.stored_statement(&page.page().id(), &id).ok_or_else(missing)?;
    let mut ids = statement.as_batch().map_or(vec![id], |batch| batch.operations.clone());
    let versions = Versions::of(node, page.page(), &ids)?;
    let parent = |id: &Id| Some(versions.operation(id)?.change.parent());
    ids.order_by_key(|id| std::iter::successors(Some(*id), parent).count());

    if statement.as_batch().is_some() {
        // A change that took effect may have been undone since, and must not come back with the rest of the batch.
        ids.retain(|id| !is_in_effect(page, id));
        remove_withdrawn(node, &statement, &mut ids);
    }

    let change = |id: &Id| {
        Some(match &versions.operation(id)?.change {
            Change::SetEntry(_) => {
                let change = versions.changed(id)?;
                let winner = own_winner(node, page, versions.statement(id)?);
                let correction = winner.and_then(|winner| correction(page, &change, &winner));
                ProposedChange::Entry(correction.unwrap_or(change))
            }
            Change::SetLink(link) => ProposedChange::Link(link.clone()),
            Change::SetRoster(set) => ProposedChange::Roster(set.change.clone()),
        })
    };
    ids.iter().map(|id| change(id).ok_or_else(missing)).collect()
}

/// Leaves out the operations that the author has withdrawn. If she has withdrawn all, a co-author is asking.
fn remove_withdrawn(node: &Node, batch: &Statement, ids: &mut Vec<Id>) {
    let all = BTreeSet::from_iter(ids.iter().copied());
    let votes = last_choices(node, &batch.page(), &batch.author(), &all);

    let is_wanted = |id: &Id| votes.get(id).is_none_or(|vote| vote.choice != Choice::Withdraw);
    if ids.iter().any(is_wanted) {
        ids.retain(is_wanted);
    }
}

/// The operation that took the place of a failed operation, if both have the same author.
fn own_winner(node: &Node, page: &Governance, failed: &Statement) -> Option<Statement> {
    let open = page.proposal(&failed.id()).and_then(|open| page.hindrance(open));
    let mut id = match open {
        Some(Hindrance::Rival(rival)) => rival,
        _ => match page.outcome(&failed.id())? {
            Outcome::Superseded { by, .. } => by,
            _ => return None,
        },
    };

    // A seal can apply a chain of operations, of which only the first is the rival.
    let version = failed.as_operation()?.change.parent();
    for _ in 0..SOFT_CHAIN_MAX {
        let winner = node.stored_statement(&failed.page(), &id)?;
        id = winner.as_operation()?.change.parent();
        if id == version {
            return Some(winner).filter(|winner| winner.author() == failed.author());
        }
    }
    None
}

/// A change as the correction of its author's earlier change, whose records it was meant to replace.
fn correction(page: &Governance, change: &EntryChange, earlier: &Statement) -> Option<EntryChange> {
    let Change::SetEntry(earlier) = &earlier.as_operation()?.change else { return None };
    let admit = |sets| RecordSets::admit(sets, &change.owner, page.page().name()).ok();

    let mut after = earlier.sets.clone();
    Delta::new(change.before.as_ref()?.as_slice(), change.after.as_slice()).apply(&mut after);

    Some(EntryChange {
        owner: change.owner.clone(),
        before: Some(admit(earlier.sets.clone())?),
        after: admit(after).unwrap_or_else(|| change.after.clone()),
    })
}
