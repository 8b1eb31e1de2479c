//! Keeps the records of owners in step with the proposals of participants (G15).

use std::collections::BTreeSet;

use djdns_governance::owners::{direct, owned_name_for_record, owner_record_name};
use djdns_page::{name::Owner, origin_version};

use super::{EditPlan, steps::EntryPlanStep};
use crate::{Client, Result};

/// Keeps the dates in the records of owners that a zone file or a revert writes.
pub(super) fn preserve_owner_dates(steps: &mut [EntryPlanStep]) {
    for EntryPlanStep { change, .. } in steps {
        if owned_name_for_record(&change.owner).is_some() {
            change.after =
                direct::rewrite_owner_record(&change.before, std::mem::take(&mut change.after));
        }
    }
}

/// Removes the owner of each removed name, and withdraws that removal if the name stays after all.
pub(super) fn sync_owner_removals(
    client: &mut Client,
    plan: &EditPlan,
    steps: Vec<EntryPlanStep>,
) -> Result<Vec<EntryPlanStep>> {
    let written: BTreeSet<&Owner> = steps.iter().map(|step| &step.change.owner).collect();

    let mut places = Vec::new();
    let mut records = Vec::new();
    for (place, EntryPlanStep { change, replaces, .. }) in steps.iter().enumerate() {
        if (change.before.is_empty() != change.after.is_empty() || !replaces.is_empty())
            && let Some(record) = owner_record_name(&change.owner, &plan.page.name)
            && (change.after.is_empty() || !written.contains(&record))
        {
            places.push(place);
            records.push(record);
        }
    }

    let mut added = Vec::new();
    let mut followed = BTreeSet::new();
    for ((place, record), draft) in
        places.into_iter().zip(&records).zip(plan.fetch_entry_drafts(client, &records)?)
    {
        let EntryPlanStep { change, parent, group, .. } = &steps[place];
        if draft.ratified.is_empty() {
            // The requester does not get a name that her moderator has taken back.
            let is_taken_back = plan.revises(&change.owner) && change.after.is_empty();
            if let Some((grant, _)) = draft.grant.clone().filter(|_| is_taken_back) {
                let step = EntryPlanStep::new(record, draft, Vec::new());
                added.push((place, EntryPlanStep { replaces: vec![grant], ..step }));
            }
            continue;
        }

        let is_original = *parent == origin_version(&plan.page.id, &change.owner);
        let after = if direct::ends_owner_record(
            !change.before.is_empty(),
            !change.after.is_empty(),
            is_original,
        ) {
            Vec::new()
        } else if draft.records().is_empty() {
            draft.ratified.clone()
        } else {
            continue;
        };

        // A name and its record get their slots together. Callers count their own groups from 0.
        let group = group.or(Some(usize::MAX - place));
        added.push((place, EntryPlanStep { group, ..EntryPlanStep::new(record, draft, after) }));
        followed.insert(record);
    }

    let mut all = Vec::new();
    let mut added = added.into_iter().peekable();
    for (place, step) in steps.into_iter().enumerate() {
        if let Some((_, record)) = added.next_if(|(after, _)| *after == place) {
            all.push(EntryPlanStep { group: record.group, ..step });
            all.push(record);
        } else if !followed.contains(&step.change.owner) {
            all.push(step);
        }
    }
    Ok(all)
}
