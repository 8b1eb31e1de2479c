//! Applies edits to drafts, and finds the earlier operations that each result replaces.

use djdns_api::plan::EntryDraft;
use djdns_base::id::Id;
use djdns_page::{
    delta::{EntryDelta, find_record_set},
    entry::RecordSet,
    name::Owner,
    record::RecordType,
};

use super::{EditFn, EditPlan};
use crate::{
    Client, ErrorKind, Result,
    propose::{diff::EntryDiff, entry, entry::EntryRecordSets},
};

type BoxedEdit<'e> = Box<dyn Fn(&mut EntryRecordSets) -> Result<()> + 'e>;

/// The wanted change of one name.
pub struct NameEdit<'e> {
    pub owner: Owner,
    pub edit: BoxedEdit<'e>,
    /// Adjacent edits of one group are proposed together or not at all.
    pub group: Option<usize>,
    /// Whether the edit states all ordinary records of the name, as a zone file does.
    pub is_whole: bool,
    /// Another participant's open operation that the edit needs, with its records. The change waits for that operation.
    pub after: Option<(Id, EntryRecordSets)>,
}

impl<'e> NameEdit<'e> {
    pub fn new(
        owner: Owner,
        edit: impl Fn(&mut EntryRecordSets) -> Result<()> + 'e,
    ) -> NameEdit<'e> {
        NameEdit { owner, edit: Box::new(edit), group: None, is_whole: false, after: None }
    }

    /// Makes the same difference, also if the name has changed in the meantime.
    pub(crate) fn from_diff(EntryDiff { owner, before, after }: EntryDiff) -> NameEdit<'e> {
        let delta = EntryDelta { before, after };
        NameEdit::new(owner, move |sets| {
            delta.apply(sets);
            Ok(())
        })
    }
}

/// What happens to one entry.
pub(super) struct EntryPlanStep {
    /// From the records of `parent` to the whole result. Both are equal if the step only withdraws.
    pub change: EntryDiff,
    pub parent: Id,
    pub group: Option<usize>,
    /// The author's earlier operations that the step includes or overrides.
    pub replaces: Vec<Id>,
    /// The operations among these that have not failed.
    pub included: Vec<Id>,
    /// The author's open operation that has this result already.
    pub kept: Option<Id>,
    /// The types whose first records the step adds, and does not set.
    pub added_types: Vec<RecordType>,
    /// Whether her open operations mark a type as added that is no longer in `added_types`.
    pub has_stale_mark: bool,
    /// Her own words for her open change of the entry.
    pub earlier_reason: String,
}

impl EntryPlanStep {
    pub(crate) fn new(owner: &Owner, draft: EntryDraft, after: EntryRecordSets) -> EntryPlanStep {
        let kept = draft.complete.filter(|_| draft.records() == after && after != draft.ratified);
        let mut replaces = draft.included.clone();
        replaces.retain(|id| Some(*id) != kept);

        // The reason for a removal is no reason for the name to stay, nor the other way round.
        let is_same_kind = draft.records().is_empty() == after.is_empty();
        let earlier_reason = if is_same_kind { draft.reason } else { String::new() };

        let change = EntryDiff { owner: owner.clone(), before: draft.ratified, after };
        EntryPlanStep {
            change,
            parent: draft.version,
            group: None,
            replaces,
            included: draft.included,
            kept,
            added_types: Vec::new(),
            has_stale_mark: false,
            earlier_reason,
        }
    }

    pub(crate) fn changes_records(&self) -> bool {
        self.change.before != self.change.after
    }
}

/// The steps for the edits that change or withdraw something, in their order.
pub(super) fn build_steps(
    client: &mut Client,
    plan: &EditPlan,
    edits: &[NameEdit<'_>],
) -> Result<Vec<EntryPlanStep>> {
    let owners: Vec<Owner> = edits.iter().map(|edit| edit.owner.clone()).collect();

    let mut steps = Vec::new();
    for (edit, mut draft) in edits.iter().zip(plan.fetch_entry_drafts(client, &owners)?) {
        if let Some((version, records)) = &edit.after {
            draft = EntryDraft::unchanged(*version, records.clone());
        }

        let after = apply_edit_to_draft(plan, &edit.owner, &draft, &edit.edit)?;
        let mut settled = find_obsolete_failures(plan, edit, &draft, &after);
        if let Some((grant, granted)) = draft.grant.as_ref().filter(|_| plan.revises(&edit.owner)) {
            if *granted == after {
                continue;
            }
            settled.push(*grant);
        }
        let added_types = find_added_types(plan, edit, &draft, &after);
        let has_stale_mark = draft.added_types.iter().any(|rtype| !added_types.contains(rtype));

        let mut step = EntryPlanStep {
            group: edit.group,
            added_types,
            has_stale_mark,
            ..EntryPlanStep::new(&edit.owner, draft, after)
        };
        step.replaces.extend(settled);
        if step.changes_records() || !step.replaces.is_empty() {
            steps.push(step);
        }
    }
    Ok(steps)
}

/// The types that the served entry lacks, and whose records in `after` all come from additions.
fn find_added_types(
    plan: &EditPlan,
    edit: &NameEdit<'_>,
    draft: &EntryDraft,
    after: &EntryRecordSets,
) -> Vec<RecordType> {
    let mut types = Vec::new();
    for set in after {
        // A retry cannot put such a record beside the winner's record.
        let is_single = matches!(set.rtype, RecordType::CNAME | RecordType::DNAME);
        if is_single
            || set.rtype.is_private()
            || find_record_set(&draft.ratified, set.rtype).is_some()
        {
            continue;
        }

        let adds = plan.added_types.contains(&set.rtype);
        let is_added = match find_record_set(draft.records(), set.rtype) {
            None => adds,
            Some(pending) => {
                let has_new = set.rdata.iter().any(|record| !pending.rdata.contains(record));
                draft.added_types.contains(&set.rtype)
                    && (adds || !has_new && !adds_record_type(edit, draft, set.rtype))
            }
        };
        if is_added {
            types.push(set.rtype);
        }
    }
    types
}

/// Whether an edit by itself gives the served entry records of a type, as a `set` of the records that she has added does.
fn adds_record_type(edit: &NameEdit<'_>, draft: &EntryDraft, rtype: RecordType) -> bool {
    let mut sets = draft.ratified.clone();
    (edit.edit)(&mut sets).is_ok() && find_record_set(&sets, rtype).is_some()
}

/// The author's failed operations that an edit makes pointless. All other failures are still reported to her.
fn find_obsolete_failures(
    plan: &EditPlan,
    edit: &NameEdit<'_>,
    draft: &EntryDraft,
    after: &EntryRecordSets,
) -> Vec<Id> {
    let mut settled = Vec::new();
    for (id, failed) in &draft.failed {
        // The edit overrides the failed change if its result is the same with that change.
        let mut sets = draft.records().to_vec();
        failed.apply(&mut sets);
        let is_overridden = (edit.edit)(&mut sets).is_ok() && sets == *after;

        let is_restated = edit.is_whole && !failed.types().into_iter().any(RecordType::is_private);
        let is_retried = plan.retried.contains_key(id);
        if is_overridden || is_restated || is_retried || failed.is_settled(after, &[]) {
            settled.push(*id);
        }
    }
    settled
}

/// The whole entry after an edit.
pub(super) fn apply_edit_to_draft(
    plan: &EditPlan,
    owner: &Owner,
    draft: &EntryDraft,
    edit: EditFn<'_>,
) -> Result<EntryRecordSets> {
    let page = &plan.page.name;
    if plan.revises(owner) {
        let mut sets = draft.shown_records().to_vec();
        edit(&mut sets)?;
        return entry::validate_records(page, owner, &draft.ratified, sets);
    }

    let Some(pending) = &draft.pending else {
        return entry::apply_edit(page, owner, &draft.ratified, edit);
    };
    let check = |sets| entry::validate_records(page, owner, &draft.ratified, sets);

    let alone = entry::apply_edit(page, owner, &draft.ratified, edit);

    let mut sets = pending.clone();
    let edited = edit(&mut sets);
    let is_refused = edited.as_ref().is_err_and(|error| error.kind() != ErrorKind::NotFound);

    let conflict = match edited.and_then(|()| check(sets)) {
        Ok(mut sets) => {
            // Records that take the place of her own deletion keep the served TTL, unless the edit gives a TTL.
            for set in sets.iter_mut().filter(|set| find_record_set(pending, set.rtype).is_none()) {
                if let Some(same) = find_record_set(alone.as_deref().unwrap_or_default(), set.rtype)
                {
                    set.ttl = same.ttl;
                }
            }
            return Ok(sets);
        }
        Err(error) => error,
    };
    let Ok(alone) = alone else { return Err(conflict) };

    // An edit that refuses the proposed records, as for a taken name, must not replace them. Only a link excludes all other
    // records, so there the later change stays.
    let adds_link =
        |sets: &[RecordSet]| entry::linked_page(sets) != entry::linked_page(&draft.ratified);
    if is_refused && !adds_link(pending) && !adds_link(&alone) {
        return Err(conflict);
    }

    // The edit names a served record that her open change removes, or its result excludes that change. She means the served
    // records.
    let mut merged = pending.clone();
    let delta = EntryDelta::new(&draft.ratified, &alone);
    match has_new_records(&draft.ratified, &alone) {
        true => delta.apply(&mut merged),
        false => delta.merge(&mut merged, &[]),
    }

    let is_ambiguous = find_record_set(&merged, RecordType::SITE)
        .and(find_record_set(&merged, RecordType::SERVICE))
        .is_some();
    match check(merged) {
        Ok(merged) if !is_ambiguous => Ok(merged),
        _ => Ok(alone),
    }
}

/// Whether `after` has a record that `before` lacks. A mere deletion takes the place of no proposed record.
fn has_new_records(before: &[RecordSet], after: &[RecordSet]) -> bool {
    after.iter().any(|set| {
        let known = find_record_set(before, set.rtype).map_or(&[][..], |known| &known.rdata);
        set.rdata.iter().any(|record| !known.contains(record))
    })
}
