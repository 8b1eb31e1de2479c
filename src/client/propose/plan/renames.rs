//! Keeps an open rename whole. Without its new name it would only delete the old name.

use djdns_api::control::calls;
use djdns_page::{name::Owner, renaming::open::Rename};

use super::{
    EditPlan,
    steps::{EntryPlanStep, NameEdit},
};
use crate::{Client, Result};

/// The author's open rename that has this old or new name.
pub(super) fn fetch_open_rename(
    client: &mut Client,
    plan: &EditPlan,
    owner: &Owner,
) -> Result<Option<Rename>> {
    let Some(author) = plan.author() else { return Ok(None) };
    client.call(calls::plan::FindOpenRename { page: plan.page.id, author, owner: owner.clone() })
}

/// If the steps only take changes back, and among them half of a rename, adds the steps that take back the rest. Returns that rename.
pub(super) fn take_back_whole_rename(
    client: &mut Client,
    plan: &EditPlan,
    edits: &[NameEdit<'_>],
    steps: &mut Vec<EntryPlanStep>,
) -> Result<Option<Rename>> {
    // A zone file says what becomes of both names.
    if steps.iter().any(EntryPlanStep::changes_records) || edits.iter().any(|edit| edit.is_whole) {
        return Ok(None);
    }

    let top = steps.iter().map(|step| &step.change.owner).min_by_key(|owner| owner.label_count());
    let Some(top) = top else { return Ok(None) };
    let Some(rename) = fetch_open_rename(client, plan, top)? else { return Ok(None) };

    let mut rest = rename.names.clone();
    rest.retain(|owner| steps.iter().all(|step| step.change.owner != *owner));
    for (owner, draft) in rest.iter().zip(plan.fetch_entry_drafts(client, &rest)?) {
        // A name that only points to the renamed name keeps her other changes.
        let mut sets = draft.ratified.clone();
        if !rename.moves(owner) {
            sets = draft.records().to_vec();
            rename.restore_targets(&plan.page.name, &mut sets);
        }
        steps.push(EntryPlanStep {
            earlier_reason: String::new(),
            ..EntryPlanStep::new(owner, draft, sets)
        });
    }
    Ok(Some(rename))
}
