//! Describes a removal and a new name with the same records as a rename.

use djdns_governance::owners::owned_name_for_record;
use djdns_page::entry::RecordSets;

use super::{domain_name_part, records};
use crate::{
    change::{EntryChange, OperationEffect, PageContext},
    sentence::{ChangeDescription, Clause},
    text::sentence::words,
};

/// The description of the renames among these effects, and the other effects.
pub(super) fn describe<'e>(
    page: &PageContext,
    effects: &'e [OperationEffect],
) -> (ChangeDescription, Vec<&'e OperationEffect>) {
    let mut description = ChangeDescription::default();
    let mut others = Vec::from_iter(effects);

    for effect in effects {
        let OperationEffect::Entry(old) = effect else { continue };
        let new = others.iter().copied().find_map(|other| match other {
            OperationEffect::Entry(new) if is_rename(&old.entry, &new.entry) => Some((other, new)),
            _ => None,
        });
        let Some((new_effect, new)) = new else { continue };
        others.retain(|other| !std::ptr::eq(*other, effect) && !std::ptr::eq(*other, new_effect));

        let from = domain_name_part(&page.name, &old.entry.owner);
        let to = domain_name_part(&page.name, &new.entry.owner);
        let clause = Clause::act(
            "rename",
            words![from, " to ", to, records::describe_removed_records(page, old)],
        );

        // The warnings about a new name hold for a renamed name too.
        let notes = records::describe(page, new, true).notes;
        description.extend(ChangeDescription { summary: None, clauses: vec![clause], notes });
    }
    (description, others)
}

fn is_rename(old: &EntryChange, new: &EntryChange) -> bool {
    let is_plain = new.after.iter().all(|set| !set.rtype.is_private());
    let is_owner_record =
        owned_name_for_record(&old.owner).or(owned_name_for_record(&new.owner)).is_some();

    old.after.is_empty()
        && !new.after.is_empty()
        && new.before.as_ref().is_some_and(RecordSets::is_empty)
        && old.before.as_ref() == Some(&new.after)
        && is_plain
        && !is_owner_record
}
