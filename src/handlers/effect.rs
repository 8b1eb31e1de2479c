//! Reports what an operation or a batch has changed, so that `djdns propose PAGE revert` can propose the opposite.

mod site_version;

use djdns_api::{
    change::OperationSubject,
    effect::{AppliedChanges, IrreversibleReason, LaterChange, PreviousValues},
    error::proposal::ProposalError,
    failure::Failure,
    report::effect::{ChangedEntry, changed_types, undo_entry_change},
};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_governance::{
    Governance,
    history::Outcome,
    operation::{Change, Register, RosterChange, SetRoster},
};
use djdns_history::{ProposalRecord, Records};
use djdns_node::{Node, Progress, log::versions::EntryVersionLog};
use djdns_page::{
    entry::RecordSets,
    genesis::{Parameters, Roster},
    origin_roster_version,
};

use self::site_version::SiteVersionMatch;
use crate::limits::CONTROL_PART_BYTES;

/// Later changes of an entry that are searched for the one that blocks an undo (choice: few names change more often).
const LATER_CHANGES_MAX: usize = 32;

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
    let records = node.records(&page.page().id())?;
    let Some(record) = find_by_prefix(&records, prefix)? else {
        return match site_version::find_by_prefix(node, &records, page, prefix)? {
            Some(SiteVersionMatch::PublishedBy(id)) => {
                report_effect(node, page, &id.to_string(), after, progress)
            }
            Some(SiteVersionMatch::Earlier(effect)) => Ok(*effect),
            None => {
                let page = page.page().name().clone();
                Err(ProposalError::NotInHistory { page, prefix: prefix.to_owned() }.into())
            }
        };
    };

    let id = record.id();
    let batch = record.statement.as_batch();
    let ids = record.operations();
    let versions = load_versions(node, page, ids.get(after..).unwrap_or_default())?;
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
        let outcome = records.outcome(id)?;
        let sealed_at = match outcome {
            Some(Outcome::Sealed(height)) => Some(height),
            _ => None,
        };
        let is_applied = sealed_at.is_some() || page.chain(&register).contains(id);
        if !is_applied && batch.is_none() {
            return Err(explain_nothing_to_undo(page, &versions, id, outcome));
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
            let mut previous = Box::<PreviousValues>::default();
            if let (Change::SetRoster(set), Some(height)) = (change, sealed_at) {
                *previous = find_previous_values(node, &records, page, set, height, progress)?;
            }
            let entry = versions.entry_change(id).and_then(|changed| changed.before);
            previous.link = entry.as_ref().and_then(RecordSets::page_link).map(|link| link.page);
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

/// These operations, and the newest changes of the same entries.
fn load_versions(
    node: &Node,
    page: &Governance,
    operations: &[Id],
) -> Result<EntryVersionLog, Failure> {
    let read_change = |id: &Id| {
        let statement = node.stored_statement(&page.page().id(), id)?;
        let change = &statement.as_operation()?.change;
        Some((change.register(), change.parent()))
    };

    let mut ids = operations.to_vec();
    for id in operations {
        let Some((register @ Register::Entry(_), _)) = read_change(id) else { continue };
        let mut version = page.version(&register);
        for _ in 0..LATER_CHANGES_MAX {
            if version == *id {
                break;
            }
            let Some((_, parent)) = read_change(&version) else { break };
            ids.push(version);
            version = parent;
        }
    }
    EntryVersionLog::read_for_operations(node, page.page(), &ids)
}

/// Bytes of an entry in a message (about).
fn estimate_entry_bytes(sets: &RecordSets) -> usize {
    let records = sets.iter().flat_map(|set| &set.rdata);
    records.map(|rdata| rdata.0.len() + 16).sum::<usize>() + 64
}

fn find_by_prefix(records: &Records<'_>, prefix: &str) -> Result<Option<ProposalRecord>, Failure> {
    let mut ids = records.ids_with_prefix(prefix);
    let Some(one) = ids.next().transpose()? else { return Ok(None) };
    if let Some(other) = ids.next().transpose()? {
        return Err(Failure::refused(format!(
            "`{prefix}` matches both {one} and {other}: give more digits"
        )));
    }
    Ok(records.proposal(&one)?)
}

fn find_subject(versions: &EntryVersionLog, id: &Id) -> Option<OperationSubject> {
    let change = &versions.operation(id)?.change;
    let changed = versions.entry_change(id).filter(|_| matches!(change, Change::SetEntry(_)));
    Some(changed.map_or_else(
        || OperationSubject::of(change, None),
        |changed| OperationSubject::of_entry(&changed),
    ))
}

/// The power or the parameters that a change of the roster has replaced under the seal of this height.
fn find_previous_values(
    node: &Node,
    records: &Records<'_>,
    page: &Governance,
    set: &SetRoster,
    height: u64,
    progress: Progress,
) -> Result<PreviousValues, Failure> {
    // `None` stands for the parameters.
    let mut member = match &set.change {
        RosterChange::Remove(key) => Some(*key),
        RosterChange::SetPower(new) => Some(new.key),
        RosterChange::SetParameters(_) => None,
        RosterChange::Add(_) | RosterChange::Replace(_) => return Ok(PreviousValues::default()),
    };
    let changed_member = member;
    let with_power = |power| PreviousValues { power: Some(power), ..PreviousValues::default() };
    let look_up =
        |member: Option<RawKey>, roster: &Roster, parameters: &Parameters| PreviousValues {
            link: None,
            power: member.and_then(|key| roster.power(&PublicKey::admit(key).ok()?)),
            parameters: Some(parameters.clone()),
        };

    let genesis = page.page().genesis();
    let mut version = set.parent;
    while let Some(record) = records.proposal(&version)?
        && let Some(Change::SetRoster(earlier)) = record.change()
    {
        match &earlier.change {
            RosterChange::Add(new) if member == Some(new.key) => return Ok(with_power(new.power)),
            RosterChange::SetPower(new) if member == Some(new.key) => {
                return Ok(with_power(new.power));
            }
            RosterChange::SetParameters(parameters) if member.is_none() => {
                return Ok(look_up(None, genesis.roster(), parameters));
            }
            RosterChange::Replace(keys) if member == Some(keys.new) => member = Some(keys.old),
            _ => {}
        }
        version = earlier.parent;
    }
    if version == origin_roster_version(&page.page().id()) {
        return Ok(look_up(member, genesis.roster(), &genesis.raw().parameters));
    }

    // The earlier changes lie in a hole of the log, and only a snapshot has their result.
    let before = node.page_at(page, height.saturating_sub(1), progress).ok();
    Ok(before.map_or_default(|before| {
        look_up(changed_member, before.page().roster(), before.page().parameters())
    }))
}

/// Why there is nothing to undo, and what to do instead.
fn explain_nothing_to_undo(
    page: &Governance,
    versions: &EntryVersionLog,
    id: &Id,
    outcome: Option<Outcome>,
) -> Failure {
    let short = id.short();
    let change = find_subject(versions, id).map_or_default(|subject| subject.to_string());
    if page.proposal(id).is_some() {
        let page = page.page().name().clone();
        return ProposalError::NotInEffect { page, operation: *id, change }.into();
    }
    let cause = outcome.map_or_default(|outcome| format!(": {outcome}"));
    Failure::refused(format!(
        "{short} ({change}) never took effect{cause}. There is nothing to undo"
    ))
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
