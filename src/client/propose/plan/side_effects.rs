//! Tells an author what her change does to the answers of other names, and offers to keep a wildcard's records.

use djdns_api::{
    control::calls,
    side_effect::{SideEffect, SideEffectKind},
    text::side_effect::describe_keep_offer,
};
use djdns_base::id::Id;
use djdns_page::{
    entry::RecordSet,
    name::{Name, Owner},
    relations::add_compatible_sets,
};

use super::{
    EditFn, EditPlan,
    steps::{self, NameEdit},
};
use crate::{Client, ClientError, Proposal, Result, propose::entry::EntryRecordSets};

/// The records of a wildcard that names can keep as their own.
struct KeepOffer {
    wildcard: Name,
    records: Vec<(Owner, Vec<RecordSet>)>,
}

/// The side effects of giving these names these records, together with these open operations.
///
/// Call it before the change is submitted, because a change may take effect at once.
pub(crate) fn find_side_effects<'c>(
    client: &mut Client,
    page: Id,
    changes: impl IntoIterator<Item = (&'c Owner, &'c EntryRecordSets)>,
    operations: Vec<Id>,
) -> Result<Vec<SideEffect>> {
    let changes: Vec<_> =
        changes.into_iter().map(|(owner, sets)| (owner.clone(), sets.clone())).collect();
    if changes.is_empty() {
        return Ok(Vec::new());
    }
    client.call(calls::plan::FindSideEffects { page, changes, operations })
}

pub(crate) fn report_side_effects(client: &Client, effects: &[SideEffect]) {
    for effect in effects {
        match effect.to_warning() {
            Some(warning) => client.warn(warning),
            None => client.show_hint(effect.to_text()),
        }
    }
}

/// Changes one name. If that takes a wildcard's records from names, the user is offered to keep them in the same change.
pub(crate) fn change_name_with_offer(
    client: &mut Client,
    plan: &EditPlan,
    owner: &Owner,
    edit: EditFn<'_>,
) -> Result<Proposal> {
    if !client.can_offer() {
        return plan.change_name(client, owner, edit);
    }
    let Some(KeepOffer { wildcard, records: mut kept }) =
        find_records_to_keep(client, plan, owner, edit)?
    else {
        return plan.change_name(client, owner, edit);
    };
    let (facts, question) = describe_keep_offer(&plan.page.name, &wildcard, &kept);
    if !client.offer(&facts, &question)? {
        return plan.change_name(client, owner, edit);
    }

    let place = kept.iter().position(|(name, _)| name == owner);
    let own = place.map_or_default(|place| kept.remove(place).1);
    let edit_and_keep = |sets: &mut EntryRecordSets| {
        edit(sets)?;
        add_compatible_sets(sets, &own);
        Ok(())
    };
    if kept.is_empty() {
        return plan.change_name(client, owner, &edit_and_keep);
    }

    let mut edits = vec![NameEdit::new(owner.clone(), edit_and_keep)];
    for (name, offered) in kept {
        edits.push(NameEdit::new(name, move |sets| {
            add_compatible_sets(sets, &offered);
            Ok(())
        }));
    }
    for edit in &mut edits {
        edit.group = Some(0);
    }

    let batch = plan.change_names(client, &edits)?;
    let first = batch.proposals.first().ok_or(ClientError::UnexpectedResponse)?;
    let proposal = client.fetch_proposal(&plan.page.selector, *first)?;
    Ok(Proposal { side_effects: batch.side_effects, ..proposal })
}

/// The records that names would lose by an edit, and that they can have as their own.
fn find_records_to_keep(
    client: &mut Client,
    plan: &EditPlan,
    owner: &Owner,
    edit: EditFn<'_>,
) -> Result<Option<KeepOffer>> {
    let steps = steps::build_steps(client, plan, &[NameEdit::new(owner.clone(), edit)])?;
    let Some(step) = steps.first() else { return Ok(None) };
    let after = &step.change.after;

    let to_owner = |name: &Name| name.relative_to(&plan.page.name).map_err(ClientError::invalid);
    let mut offer: Option<KeepOffer> = None;
    for effect in find_side_effects(client, plan.page.id, [(owner, after)], Vec::new())? {
        // One new name and its new ancestors all had the same wildcard.
        let SideEffectKind::WildcardLost { wildcard, types } = effect.kind else { continue };
        let mut owners = vec![to_owner(&wildcard)?];
        for name in &effect.names {
            owners.push(to_owner(name)?);
        }

        let drafts = plan.fetch_entry_drafts(client, &owners)?;
        let mut lost = drafts.first().ok_or(ClientError::UnexpectedResponse)?.ratified.clone();
        lost.retain(|set| types.contains(&set.rtype) && !set.rtype.is_private());

        for (name, draft) in owners.into_iter().zip(&drafts).skip(1) {
            let own = if name == *owner { &after[..] } else { draft.records() };
            let mut sets = own.to_vec();
            add_compatible_sets(&mut sets, &lost);
            sets.retain(|set| !own.contains(set));
            if !sets.is_empty() {
                let new = || KeepOffer { wildcard: wildcard.clone(), records: Vec::new() };
                offer.get_or_insert_with(new).records.push((name, sets));
            }
        }
    }
    Ok(offer)
}
