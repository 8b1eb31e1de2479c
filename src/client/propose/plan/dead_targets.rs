//! Warns an author of the aliases and other records that her change leaves without a target.

use djdns_api::{control::calls, error::plan::PlanNote, text::display_domain};
use djdns_base::util::{plural::format_count, sort::CompactSort};
use djdns_page::relations::{NameReference, find_references, loses_addresses};

use super::EditPlan;
use crate::{Client, propose::diff::EntryDiff};

/// The most references that get a warning of their own (choice: half a screen).
const WARNINGS_MAX: usize = 10;

pub(super) fn warn_of_dangling_references(
    client: &mut Client,
    plan: &EditPlan,
    changes: &[&EntryDiff],
) {
    let mut targets = Vec::new();
    for change in changes.iter().filter(|change| loses_addresses(&change.before, &change.after)) {
        targets.push(change.owner.clone());
    }
    if targets.is_empty() {
        return;
    }

    // The change is made already, so this remark must not fail.
    let call = calls::plan::ListReferences { page: plan.page.id, targets };
    let mut found = client.call_if_possible(call).unwrap_or_default();
    found.retain(|reference| survives_changes(reference, plan, changes));
    found.sort_compact();

    let page = &plan.page.name;
    for reference in found.iter().take(WARNINGS_MAX) {
        client.warn(PlanNote::DeadTarget(page.clone(), reference.clone()));
    }
    if found.len() > WARNINGS_MAX {
        let more = format_count(found.len() - WARNINGS_MAX, "more record");
        client.warn(format!("{more} of {} lose their targets too", display_domain(page)));
    }
}

/// Whether a served reference is still there after these changes.
fn survives_changes(reference: &NameReference, plan: &EditPlan, changes: &[&EntryDiff]) -> bool {
    let Some(change) = changes.iter().find(|change| change.owner == reference.source) else {
        return true;
    };
    find_references(&plan.page.name, &change.owner, &change.after).contains(reference)
}
