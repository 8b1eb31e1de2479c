//! Finds the rename in an author's open batch.

use djdns_base::key::PublicKey;
use djdns_governance::{
    Governance, Proposal, agenda, agenda::AgendaItem, operation::Register,
    owners::owned_name_for_record,
};
use djdns_page::{
    entry::RecordSet,
    name::Owner,
    renaming::open::{ChangeGroup, EntryChange, Rename},
};

use super::entries::{author_vote_reason, find_open_operations, is_wanted_part};

/// The open rename of this author that has `owner` as its old or its new name.
pub(super) fn find_open_rename(
    page: &Governance,
    author: &PublicKey,
    owner: &Owner,
) -> Option<Rename> {
    let operation = find_open_operations(page, author, owner).pop()?;
    let batch = agenda::batch_of(page, operation).filter(|batch| batch.author() == *author)?;
    let item = AgendaItem::find(page, &batch.id())?;

    let wanted = item.operations.iter().filter(|part| is_wanted_part(page, &item, part, author));
    let group = ChangeGroup {
        page: page.page().name(),
        changes: wanted.filter_map(|part| to_entry_change(page, part)).collect(),
        is_import: author_vote_reason(operation, author).marks.is_import,
    };
    group.find_rename(owner, &|owner| list_proposed_versions(page, author, owner))
}

/// `None` for the record of an owner, which only follows its name.
fn to_entry_change<'p>(page: &Governance, operation: &'p Proposal) -> Option<EntryChange<'p>> {
    let Register::Entry(owner) = operation.register() else { return None };
    if owned_name_for_record(&owner).is_some() {
        return None;
    }
    let before = page.ratified(&owner).0.into_vec();
    Some(EntryChange { owner, before, after: operation.sets()?.as_slice() })
}

fn list_proposed_versions(
    page: &Governance,
    author: &PublicKey,
    owner: &Owner,
) -> Vec<Vec<RecordSet>> {
    let register = Register::Entry(owner.clone());
    let own = page.proposals_on(&register).filter(|own| own.statement().author() == *author);
    let versions = own.filter_map(Proposal::sets).filter(|sets| !sets.is_empty());
    versions.map(|sets| sets.as_slice().to_vec()).collect()
}
