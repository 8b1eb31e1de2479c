//! Finds open operations that propose the same as new ones would.

use std::{
    cell::LazyCell,
    collections::{BTreeSet, HashMap, HashSet},
};

use djdns_api::report::effect::{OpenAlready, fingerprint};
use djdns_base::id::Id;
use djdns_governance::{
    BlockingOperation, Governance, Proposal, State, agenda, agenda::AgendaItem, operation::Change,
    statement::Statement,
};
use djdns_page::entry::RecordSets;

/// The open operations that propose the changes with these fingerprints.
pub(crate) fn find_equal_open_operations(page: &Governance, changes: &[Id]) -> OpenAlready {
    let stranded = LazyCell::new(|| agenda::stranded_operations(page, page.proposals()));
    let wanted = HashSet::<&Id>::from_iter(changes);
    let open = page.proposals().filter_map(|proposal| {
        let (change, id) = (fingerprint(&proposal.operation().change), proposal.statement().id());
        let is_equal = wanted.contains(&change)
            && can_substitute_new_operation(page, proposal)
            && (!stranded.contains(&id) || page.state(proposal) == State::Defeated);
        is_equal.then_some((change, id))
    });
    let open: HashMap<Id, Id> = open.collect();
    let mut operations: Vec<Option<Id>> =
        changes.iter().map(|change| open.get(change).copied()).collect();
    drop_partial_batch_removals(page, &mut operations);

    let all: Option<BTreeSet<Id>> = operations.iter().copied().collect();
    let is_of_these = |ids: &[Id]| all.as_ref().is_some_and(|all| all.iter().eq(ids));
    let mut batches = page.batches().filter(|batch| !page.is_batch_replaced(batch));
    let batch = batches
        .find(|statement| statement.as_batch().is_some_and(|batch| is_of_these(&batch.operations)));
    OpenAlready { operations, batch: batch.map(Statement::id) }
}

/// Forgets each found removal of a name whose batch is not found as a whole. Its author has agreed only to the whole batch.
fn drop_partial_batch_removals(page: &Governance, operations: &mut [Option<Id>]) {
    let found = BTreeSet::from_iter(operations.iter().flatten().copied());
    let mut examined: Vec<(Id, bool)> = Vec::new();

    for place in operations {
        let Some(operation) = place.and_then(|id| page.proposal(&id)) else { continue };
        if !operation.sets().is_some_and(RecordSets::is_empty) || operation.is_rejected_by_others()
        {
            continue;
        }
        let Some(batch) = agenda::batch_of(page, operation).map(Statement::id) else { continue };

        if examined.iter().all(|(id, _)| *id != batch) {
            let is_whole = AgendaItem::find(page, &batch).is_some_and(|item| {
                item.votable_operations().all(|proposal| found.contains(&proposal.statement().id()))
            });
            examined.push((batch, is_whole));
        }
        if examined.contains(&(batch, false)) {
            *place = None;
        }
    }
}

/// Whether votes on an operation do what a new operation with its change would.
///
/// An operation based on an earlier version would not take effect once that version has a successor.
fn can_substitute_new_operation(page: &Governance, proposal: &Proposal) -> bool {
    let change = &proposal.operation().change;
    let is_current = match change {
        // Changes of the roster build on each other.
        Change::SetRoster(_) => {
            matches!(
                page.find_blocking_operation(proposal),
                None | Some(BlockingOperation::OpenParent(_))
            )
        }
        _ => change.parent() == page.version(&change.register()),
    };

    // A new operation would start without the rejections.
    if proposal.is_rejected_by_others() {
        return is_current
            && matches!(page.state(proposal), State::Open | State::Passed | State::Defeated);
    }

    // A vote would bring the whole batch of a withdrawn change back into the inboxes.
    let is_given_up = page.is_abandoned(proposal)
        && (proposal.sets().is_some() || agenda::batch_of(page, proposal).is_some());
    matches!(page.state(proposal), State::Open | State::Passed) && is_current && !is_given_up
}
