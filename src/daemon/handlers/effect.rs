//! Reports what an operation or a batch has changed, so that `djdns propose PAGE revert` can propose the opposite.

mod site_version;

use djdns_api::{
    change::OperationSubject,
    effect::{AppliedChanges, IrreversibleReason, LaterChange, PreviousValues},
    error::proposal::ProposalError,
    failure::Failure,
    report::effect::{ChangedEntry, changed_types, undo_entry_change},
};
use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{
    Governance,
    history::Outcome,
    operation::{Change, Register, RosterChange},
    statement::Statement,
};
use djdns_node::{Node, Progress, log::versions::EntryVersionLog, sentence};
use djdns_page::{Page, entry::RecordSets};

use self::site_version::SiteVersionMatch;
use super::operations;
use crate::limits::CONTROL_PART_BYTES;

/// Later changes of an entry that are searched for the one that blocks an undo (choice: few names change more often).
const LATER_CHANGES_MAX: usize = 32;
/// Statements that are looked up one by one (choice: a batch within the default number of slots).
const STATEMENT_LOOKUPS_MAX: usize = 300;

/// The effect of the operation or batch whose id starts with `prefix`, without its first `after` operations.
/// `prefix` may also begin the id of a site's version.
///
/// # Errors
/// [`Failure`] when none or several match, or an operation has changed nothing.
pub(crate) fn report_effect(
    node: &Node,
    page: &Governance,
    prefix: &str,
    after: usize,
    progress: Progress,
) -> Result<AppliedChanges, Failure> {
    let versions = load_versions(node, page, prefix)?;
    if versions.ids_with_prefix(prefix).is_empty()
        && let Some(version) = site_version::find_by_prefix(node, page, prefix)?
    {
        return match version {
            SiteVersionMatch::PublishedBy(id) => {
                report_effect(node, page, &id.to_string(), after, progress)
            }
            SiteVersionMatch::Earlier(effect) => Ok(*effect),
        };
    }

    let sealed_at = |id: &Id| match page.outcome(id) {
        Some(Outcome::Sealed(height)) => Some(height),
        _ => versions.sealed_height(id),
    };
    let id = find_id_by_prefix(page, &versions, prefix)?;
    let batch = versions.statement(&id).and_then(|statement| statement.as_batch());
    let ids = batch.map_or(std::slice::from_ref(&id), |batch| &batch.operations);
    let mut effect = AppliedChanges {
        page: page.page().name().clone(),
        id,
        subject: find_subject(&versions, &id),
        batch: batch.map(|batch| batch.operations.len()),
        entries: Vec::new(),
        others: Vec::new(),
        next: None,
    };
    let mut bytes = 0;
    for (nth, id) in ids.iter().enumerate().skip(after) {
        if bytes >= CONTROL_PART_BYTES {
            effect.next = Some(nth);
            break;
        }
        let Some(change) = versions.operation(id).map(|operation| &operation.change) else {
            continue;
        };
        let register = change.register();
        let is_applied = sealed_at(id).is_some() || page.chain(&register).contains(id);
        if !is_applied && batch.is_none() {
            return Err(Failure::refused(explain_nothing_to_undo(page, &versions, id)));
        }
        if !is_applied {
            continue;
        }
        // A link of a subpage is made like a change of names, but ends like a change of its owner.
        let links = |sets: &RecordSets| sets.page_link().map(|link| link.page);
        let changed = versions.entry_change(id).filter(|changed| {
            let before = changed.before.as_ref().map(links);
            matches!(change, Change::SetEntry(_))
                && before.is_none_or(|before| before == links(&changed.after))
        });
        let Some(changed) = changed else {
            let before = sealed_at(id).and_then(|height| height.checked_sub(1));
            let before = before.and_then(|height| node.page_at(page, height, progress).ok());
            let before = before.as_ref().map(Governance::page);
            let entry = versions.entry_change(id).and_then(|changed| changed.before);
            let previous = Box::new(find_previous_value(change, before, entry.as_ref()));
            let why = find_subject(&versions, id)
                .map(|subject| IrreversibleReason::NotNames(subject, previous));
            effect.others.extend(why.map(|why| (*id, why)));
            continue;
        };
        let Some(before) = changed.before else {
            effect.others.push((*id, IrreversibleReason::RecordsNotStored(changed.owner)));
            continue;
        };
        bytes += estimate_entry_bytes(&before) + estimate_entry_bytes(&changed.after);
        let before = before.into_vec();
        let after = changed.after.into_vec();
        let entry = ChangedEntry { owner: changed.owner, before, after };
        let blocking = list_blocking_changes(page, &versions, &entry, id);
        effect.entries.push((entry, blocking));
    }
    Ok(effect)
}

/// The statements with this prefix, the operations of their batches, and the newest changes of the same entries.
///
/// Reads the whole log for a large batch, and for an operation whose outcome is no longer in memory.
fn load_versions(node: &Node, page: &Governance, prefix: &str) -> Result<EntryVersionLog, Failure> {
    let stored = |id: &Id| node.stored_statement(&page.page().id(), id);
    let mut ids = node.store.ids_with_prefix(prefix).map_err(sentence)?;
    ids.truncate(STATEMENT_LOOKUPS_MAX + 1);
    let found: Vec<Statement> = ids.iter().filter_map(stored).collect();
    ids.extend(found.iter().filter_map(Statement::as_batch).flat_map(|batch| &batch.operations));
    if ids.len() > STATEMENT_LOOKUPS_MAX {
        return EntryVersionLog::read(node, page.page());
    }
    for statement in ids.clone().iter().filter_map(stored) {
        let Some(operation) = statement.as_operation() else { continue };
        if page.proposal(&statement.id()).is_none() && page.outcome(&statement.id()).is_none() {
            return EntryVersionLog::read(node, page.page());
        }
        let newest = page.version(&operation.change.register());
        let parent = |id: &Id| Some(stored(id)?.as_operation()?.change.parent());
        let later =
            std::iter::successors(Some(newest), parent).take_while(|id| *id != statement.id());
        ids.extend(later.take(LATER_CHANGES_MAX));
    }
    EntryVersionLog::read_for_operations(node, page.page(), &ids)
}

/// Bytes of an entry in a message (about).
fn estimate_entry_bytes(sets: &RecordSets) -> usize {
    let records = sets.iter().flat_map(|set| &set.rdata);
    records.map(|rdata| rdata.0.len() + 16).sum::<usize>() + 64
}

fn find_id_by_prefix(
    page: &Governance,
    versions: &EntryVersionLog,
    prefix: &str,
) -> Result<Id, Failure> {
    match &versions.ids_with_prefix(prefix)[..] {
        [id] => Ok(*id),
        [] => Err(ProposalError::NotInHistory {
            page: page.page().name().clone(),
            prefix: prefix.to_owned(),
        }
        .into()),
        [one, other, ..] => Err(Failure::refused(format!(
            "`{prefix}` matches both {one} and {other}: give more digits"
        ))),
    }
}

fn find_subject(versions: &EntryVersionLog, id: &Id) -> Option<OperationSubject> {
    let change = &versions.operation(id)?.change;
    let changed = versions.entry_change(id).filter(|_| matches!(change, Change::SetEntry(_)));
    Some(changed.map_or_else(
        || OperationSubject::of(change, None),
        |changed| OperationSubject::of_entry(&changed),
    ))
}

/// `before` is the page before the change, and `entry` the entry that it relinked, if they are known.
fn find_previous_value(
    change: &Change,
    before: Option<&Page>,
    entry: Option<&RecordSets>,
) -> PreviousValues {
    let key = match change {
        Change::SetRoster(set) => match &set.change {
            RosterChange::Remove(key) => Some(*key),
            RosterChange::SetPower(set) => Some(set.key),
            _ => None,
        },
        _ => None,
    };
    PreviousValues {
        link: entry.and_then(RecordSets::page_link).map(|link| link.page),
        power: key.and_then(|key| before?.roster().power(&PublicKey::admit(key).ok()?)),
        parameters: before.map(|page| page.parameters().clone()),
    }
}

/// Why there is nothing to undo, and what to do instead.
fn explain_nothing_to_undo(page: &Governance, versions: &EntryVersionLog, id: &Id) -> String {
    let short = id.short();
    let change = find_subject(versions, id).map_or_default(|subject| subject.to_string());
    if let Some(outcome) = page.outcome(id) {
        return format!(
            "{short} ({change}) never took effect: {outcome}. There is nothing to undo"
        );
    }
    match operations::find_operation_state(page, id) {
        Some(_) => {
            ProposalError::NotInEffect { page: page.page().name().clone(), operation: *id, change }
                .message()
                .to_text()
        }
        None => format!("{short} ({change}) never took effect. There is nothing to undo"),
    }
}

/// The changes that keep an operation from being undone, newest first. Other later changes of its entry are left out.
fn list_blocking_changes(
    page: &Governance,
    versions: &EntryVersionLog,
    undone: &ChangedEntry,
    id: &Id,
) -> Vec<LaterChange> {
    // The types that an undo would have to leave alone if the entry had these records.
    let blocked_types = |sets: &RecordSets| {
        let reverted = undo_entry_change(undone, sets.as_slice());
        match RecordSets::admit(reverted.sets, &undone.owner, page.page().name()) {
            Ok(_) => reverted.kept,
            Err(_) => changed_types(undone),
        }
    };

    let mut unexplained = blocked_types(&page.ratified(&undone.owner).0);
    let mut blocking = Vec::new();
    let mut version = page.version(&Register::Entry(undone.owner.clone()));
    while version != *id
        && !unexplained.is_empty()
        && let Some(statement) = versions.statement(&version)
        && let Some(operation) = statement.as_operation()
        && let Some(change) = versions.entry_change(&version)
        && let Some(before) = &change.before
    {
        let blocked_before = blocked_types(before);
        if unexplained.iter().any(|rtype| !blocked_before.contains(rtype)) {
            let subject = OperationSubject::of_entry(&change);
            blocking.push(LaterChange { id: version, author: statement.author(), subject });
            unexplained.retain(|rtype| blocked_before.contains(rtype));
        }
        version = operation.change.parent();
    }
    blocking
}
