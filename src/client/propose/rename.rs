//! Moves the records of a name to a free name of the same page.

use std::collections::BTreeMap;

use djdns_api::{
    control::calls,
    error::plan::{PlanError, PlanNote},
    text::display_domain,
};
use djdns_base::util::{message::message, plural::to_strings, sort::CompactSort};
use djdns_governance::owners::owned_name_for_record;
use djdns_page::{
    entry::RecordSet,
    name::{Name, Owner},
    rdata::ServiceRecord,
    record::RecordType,
    relations::find_targets_in_page,
    renaming,
};

use super::{
    batch::{ProposedBatch, format_first_names},
    entry::{self, EntryRecordSets},
    plan::{EditPlan, NameEdit, OpenChange},
    removal::{is_below, served_or_open_names_below},
    typed,
};
use crate::{Client, ClientError, ProposeOptions, Result};

/// The old and the new name of a rename, as whole names.
struct RenamePlan<'a> {
    plan: &'a EditPlan,
    old: Name,
    new: Name,
    /// What an author without a vote has requested together with the old name.
    requested: BTreeMap<Owner, EntryRecordSets>,
}

/// The records of one name, on their way to another name.
pub(super) struct RecordMove {
    pub from: Owner,
    pub to: Owner,
    pub sets: EntryRecordSets,
}

/// All that a rename changes.
pub(super) struct RenameChanges {
    pub moves: Vec<RecordMove>,
    /// The edits of the names that point to a moved name.
    pub references: Vec<NameEdit<'static>>,
    /// The warning about the names below the old name that stay.
    pub note: Option<PlanNote>,
}

/// Proposes one batch that renames a name, with its wildcard and its service names such as `_smb._tcp`.
/// The records that point to them get the new names.
pub fn rename(
    client: &mut Client,
    old: &Name,
    new: &str,
    options: &ProposeOptions,
) -> Result<ProposedBatch> {
    let (page, mut from) = client.find_page_for_name(old, options)?;
    let (to, is_whole) = entry::parse_owner(&page.name, new)?;
    if !is_whole && new.contains('.') {
        return Err(ClientError::invalid(format!(
            "the new name has to end in {}",
            display_domain(&page.name)
        )));
    }

    let mut plan = EditPlan::for_page(client, &page.selector, options)?;
    plan.require_vote(client)?;
    let state = plan.fetch_name_state(client, &from)?;
    plan.options.reason.get_or_insert(state.reason);

    // A second rename of the old name corrects the first.
    if let OpenChange::Rename(open) = state.open_change
        && open.to != to
    {
        from = open.to;
    }

    let sets = plan.fetch_records(client, std::slice::from_ref(&from))?.concat();
    submit_rename(client, &plan, &from, &to, sets, |client, edits| plan.change_names(client, edits))
}

/// Plans a rename that gives the new name the records `sets`, and passes its edits to `submit`.
pub(super) fn submit_rename<T>(
    client: &mut Client,
    plan: &EditPlan,
    from: &Owner,
    to: &Owner,
    sets: EntryRecordSets,
    submit: impl FnOnce(&mut Client, &[NameEdit<'_>]) -> Result<T>,
) -> Result<T> {
    let RenameChanges { moves, references, note } = plan_rename(client, plan, from, to, sets)?;
    let mut edits: Vec<NameEdit<'_>> = moves.iter().flat_map(RecordMove::to_edits).collect();
    for reference in references {
        edits.push(reference);
    }
    let result = submit(client, &edits)?;

    if let Some(note) = note {
        client.warn(note);
    }
    Ok(result)
}

/// Finds the names that move with `from`, and the names that point to them.
pub(super) fn plan_rename(
    client: &mut Client,
    plan: &EditPlan,
    from: &Owner,
    to: &Owner,
    sets: EntryRecordSets,
) -> Result<RenameChanges> {
    let rename = RenamePlan {
        plan,
        old: from.at(&plan.page.name).map_err(ClientError::invalid)?,
        new: to.at(&plan.page.name).map_err(ClientError::invalid)?,
        requested: plan.fetch_requested_records(client, from)?,
    };

    rename.check_movable_records(client, from, to, &sets)?;
    let (mut moves, staying) = rename.partition_names_below(client, from)?;
    moves.insert(0, RecordMove { from: from.clone(), to: to.clone(), sets });
    let (sources, targets) = rename.find_references(client, &moves)?;
    let names = rename.map_to_whole_names(moves.iter().map(|step| &step.from).chain(&targets));
    moves.iter_mut().for_each(|record_move| rewrite_targets(&mut record_move.sets, &names));

    let mut references = Vec::new();
    for source in sources {
        let names = names.clone();
        let edit = NameEdit::new(source, move |sets| {
            rewrite_targets(sets, &names);
            Ok(())
        });
        references.push(NameEdit { group: Some(0), ..edit });
    }

    let note = (!staying.is_empty()).then(|| PlanNote::NotRenamed {
        below: rename.old,
        names: format_first_names(to_strings(&staying).iter().map(String::as_str)),
    });
    Ok(RenameChanges { moves, references, note })
}

impl RenamePlan<'_> {
    /// Checks that the records of the old name can stand at the new name.
    fn check_movable_records(
        &self,
        client: &mut Client,
        from: &Owner,
        to: &Owner,
        sets: &[RecordSet],
    ) -> Result<()> {
        if sets.is_empty() {
            return Err(ClientError::not_found(format!(
                "{} has no name `{from}`",
                display_domain(&self.plan.page.name)
            )));
        }
        if from == to {
            return Err(ClientError::Unchanged { name: from.to_string() });
        }

        for set in sets {
            // The node shares its own service under the new name too, once it sees the batch.
            if set.rtype == RecordType::SERVICE && leads_to_own_node(client, set) {
                continue;
            }
            if set.rtype.is_private() {
                return Err(ClientError::refused(
                    message!("`{from}` has a {} record, which belongs to this name", set.rtype)
                        .step("Set it up again under the new name, or make the new name an alias"),
                ));
            }
            typed::check_record_can_answer(client, self.plan, to, set.rtype, &set.rdata[0])?;
        }
        Ok(())
    }

    /// The names below the old name that move with it, and the names that stay.
    fn partition_names_below(
        &self,
        client: &mut Client,
        top: &Owner,
    ) -> Result<(Vec<RecordMove>, Vec<Owner>)> {
        let mut moves = Vec::new();
        let mut staying = Vec::new();

        // The other names of a page do not belong to the page's own name.
        if top.is_apex() {
            return Ok((moves, staying));
        }

        let mut below = served_or_open_names_below(client, self.plan, top)?;
        below.extend(self.requested.keys().filter(|name| is_below(name, top)).cloned());
        below.sort_compact();
        below.dedup();

        for (from, sets) in below.iter().zip(self.fetch_records(client, &below)?) {
            if sets.is_empty() {
                continue;
            }

            let is_bound = sets.iter().any(|set| set.rtype.is_private());
            match self
                .map_to_new_name(from)
                .filter(|_| is_wildcard_or_service_of(from, top) && !is_bound)
            {
                Some(to) if self.is_name_unused(client, &to)? => {
                    moves.push(RecordMove { from: from.clone(), to, sets });
                }
                _ => staying.push(from.clone()),
            }
        }
        Ok((moves, staying))
    }

    /// The records of these names, with the author's open proposals or requests.
    fn fetch_records(&self, client: &mut Client, owners: &[Owner]) -> Result<Vec<EntryRecordSets>> {
        let records = owners.iter().zip(self.plan.fetch_records(client, owners)?);
        Ok(records
            .map(|(owner, sets)| self.requested.get(owner).cloned().unwrap_or(sets))
            .collect())
    }

    fn is_name_unused(&self, client: &mut Client, owner: &Owner) -> Result<bool> {
        Ok(self.fetch_records(client, std::slice::from_ref(owner))?.concat().is_empty())
    }

    /// The name that takes the place of a name below the old name. `None` if it would be too long.
    fn map_to_new_name(&self, owner: &Owner) -> Option<Owner> {
        let page = &self.plan.page.name;
        let name = renaming::rebase_name(&owner.at(page).ok()?, &self.old, &self.new)?;
        name.relative_to(page).ok()
    }

    /// The old and the new whole name of each of these names.
    fn map_to_whole_names<'o>(&self, owners: impl Iterator<Item = &'o Owner>) -> Vec<(Name, Name)> {
        let page = &self.plan.page.name;
        let whole = |owner: &Owner| {
            Some((owner.at(page).ok()?, self.map_to_new_name(owner)?.at(page).ok()?))
        };
        owners.filter_map(whole).collect()
    }

    /// The other names whose served or proposed records point to a moved name. Also their targets, for some of which only a moved wildcard answers.
    fn find_references(
        &self,
        client: &mut Client,
        moves: &[RecordMove],
    ) -> Result<(Vec<Owner>, Vec<Owner>)> {
        let page = &self.plan.page;
        let moved: Vec<Owner> = moves.iter().map(|step| step.from.clone()).collect();
        let is_in_move =
            |owner: &Owner| moves.iter().any(|step| [&step.from, &step.to].contains(&owner));

        let mut sources = Vec::new();
        let mut targets = Vec::new();
        let call = calls::plan::ListReferencesToMove {
            page: page.id,
            author: self.plan.author(),
            targets: moved.clone(),
        };
        for (reference, is_foreign) in client.call(call)? {
            if is_foreign && !is_in_move(&reference.source) {
                let found = Box::new((page.name.clone(), reference));
                return Err(PlanError::ForeignReference(found).into());
            }
            sources.push(reference.source);
            targets.push(reference.target);
        }

        let mut open = self.plan.names_with_open_changes(client)?;
        open.extend(self.requested.keys().cloned());
        for (owner, sets) in open.iter().zip(self.fetch_records(client, &open)?) {
            for target in find_targets_in_page(&page.name, &sets) {
                let is_covered = || {
                    let mut above = std::iter::successors(target.parent(), Owner::parent);
                    let wildcards = moved.iter().filter(|name| name.is_wildcard());
                    above.any(|above| {
                        wildcards.clone().any(|name| name.parent().as_ref() == Some(&above))
                    })
                };
                if moved.contains(&target)
                    || is_covered() && self.is_name_unused(client, &target)?
                {
                    sources.push(owner.clone());
                    targets.push(target);
                }
            }
        }

        sources.retain(|source| !is_in_move(source));
        sources.sort_compact();
        sources.dedup();
        Ok((sources, targets))
    }
}

/// Lets records that point to an old name point to its new name.
fn rewrite_targets(sets: &mut [RecordSet], names: &[(Name, Name)]) {
    for set in sets {
        for (old, new) in names {
            renaming::replace_name_in_set(set, old, new);
        }
    }
}

/// Whether a set of SERVICE records names only this machine.
fn leads_to_own_node(client: &mut Client, set: &RecordSet) -> bool {
    let Some(own) = client.node_key() else { return false };
    let is_own = |record: ServiceRecord| record.node == own.raw();
    set.rdata.iter().all(|data| ServiceRecord::from_rdata(&data.0).is_some_and(is_own))
}

/// Whether a name below `top` is its wildcard or one of its service names, and so no name of its own.
fn is_wildcard_or_service_of(name: &Owner, top: &Owner) -> bool {
    let mut labels = name.labels().take(name.label_count() - top.label_count());
    owned_name_for_record(name).is_none()
        && labels.all(|label| label == b"*" || label.starts_with(b"_"))
}

impl RecordMove {
    /// All edits of a rename are in one group, so they get their slots together.
    fn to_edits(&self) -> [NameEdit<'_>; 2] {
        let take = NameEdit::new(self.to.clone(), |sets| {
            if !sets.is_empty() {
                return Err(ClientError::refused(
                    message!("`{}` exists already", self.to).step("Delete it first").joined(". "),
                ));
            }
            sets.clone_from(&self.sets);
            Ok(())
        });
        let leave = NameEdit::new(self.from.clone(), |sets| entry::delete_records(sets, None));

        [take, leave].map(|edit| NameEdit { group: Some(0), ..edit })
    }
}
