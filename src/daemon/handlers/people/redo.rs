//! Finds the changes that a failed proposal has left undone.

use std::collections::BTreeSet;

use djdns_api::{change::EntryChange, failure::Failure, people::ProposedChange};
use djdns_base::{id::Id, util::sort::CompactSort};
use djdns_governance::{
    BlockingOperation, Governance, agenda::is_in_effect, ballot::Choice, history::Outcome,
    limits::SOFT_CHAIN_MAX, operation::Change, statement::Statement,
};
use djdns_node::{Node, log::versions::EntryVersionLog};
use djdns_page::{delta::EntryDelta, entry::RecordSets};

use crate::handlers::last_votes::read_last_choices;

/// The change of an operation, or the changes of a batch in the order in which they build on each other.
pub(super) fn list_changes_to_redo(
    node: &Node,
    page: &Governance,
    id: Id,
) -> Result<Vec<ProposedChange>, Failure> {
    let missing = || Failure::not_found("the proposal is no longer stored on this machine");
    let statement = node.stored_statement(&page.page().id(), &id).ok_or_else(missing)?;
    let mut ids = statement.as_batch().map_or(vec![id], |batch| batch.operations.clone());
    let versions = EntryVersionLog::read_for_operations(node, page.page(), &ids)?;
    let parent = |id: &Id| Some(versions.operation(id)?.change.parent());
    ids.sort_compact_by_cached_key(|id| std::iter::successors(Some(*id), parent).count());

    let mut withdrawn = BTreeSet::new();
    if statement.as_batch().is_some() {
        // A change that took effect may have been undone since, and must not come back with the rest of the batch.
        ids.retain(|id| !is_in_effect(page, id));
        withdrawn = withdrawn_parts(node, &statement, &ids);
    }

    let change = |id: &Id| {
        Some(match &versions.operation(id)?.change {
            Change::SetEntry(_) => {
                let change = versions.entry_change(id)?;
                let winner = find_winner_by_same_author(node, page, versions.statement(id)?);
                let correction =
                    winner.and_then(|winner| rebase_as_correction(page, &change, &winner));
                ProposedChange::Entry(correction.unwrap_or(change))
            }
            Change::SetLink(link) => ProposedChange::Link(link.clone()),
            Change::SetRoster(set) => ProposedChange::Roster(set.change.clone()),
        })
    };

    let mut parts = Vec::new();
    for id in &ids {
        let is_wanted = !withdrawn.contains(id);
        match change(id) {
            Some(change) => parts.push((change, is_wanted)),
            None if is_wanted => return Err(missing()),
            None => {}
        }
    }
    Ok(ProposedChange::select_for_retry(parts))
}

/// The operations that the author has withdrawn. Empty if she has withdrawn all, because then a co-author is asking.
fn withdrawn_parts(node: &Node, batch: &Statement, ids: &[Id]) -> BTreeSet<Id> {
    let all = BTreeSet::from_iter(ids.iter().copied());
    let votes = read_last_choices(node, &batch.page(), &batch.author(), &all);

    let mut withdrawn = all.clone();
    withdrawn.retain(|id| votes.get(id).is_some_and(|vote| vote.choice == Choice::Withdraw));
    if withdrawn == all {
        withdrawn.clear();
    }
    withdrawn
}

/// The operation that took the place of a failed operation, if both have the same author.
fn find_winner_by_same_author(
    node: &Node,
    page: &Governance,
    failed: &Statement,
) -> Option<Statement> {
    let open = page.proposal(&failed.id()).and_then(|open| page.find_blocking_operation(open));
    let mut id = match open {
        Some(BlockingOperation::Rival(rival)) => rival,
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
fn rebase_as_correction(
    page: &Governance,
    change: &EntryChange,
    earlier: &Statement,
) -> Option<EntryChange> {
    let Change::SetEntry(earlier) = &earlier.as_operation()?.change else { return None };
    let admit = |sets| RecordSets::admit(sets, &change.owner, page.page().name()).ok();

    let mut after = earlier.sets.clone();
    EntryDelta::new(change.before.as_ref()?.as_slice(), change.after.as_slice()).apply(&mut after);

    Some(EntryChange {
        owner: change.owner.clone(),
        before: Some(admit(earlier.sets.clone())?),
        after: admit(after).unwrap_or_else(|| change.after.clone()),
    })
}
