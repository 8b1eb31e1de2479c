//! Handles the requests from which a client plans a change of names.
//!
//! This is the second step of a change of names:
//!
//! 1. A face or a feature makes an `EditPlan` (`client::propose::plan`), which chooses a name key, a proposal or a request.
//! 2. This module drafts each entry with the author's open changes. The client applies the caller's edit, and finds the operations that the
//!    result replaces.
//! 3. `client::propose::base` causes a seal if the newest seal is old, or if slots have to be freed.
//! 4. The client submits the withdrawal, the operations, their batch and the approval together, to `Node::try_submit`.

mod entries;
mod equal_grants;
mod next_seal;
mod renames;

use djdns_api::{
    control::calls::plan as calls,
    error::plan::PlanError,
    failure::Failure,
    plan::{PageToChange, RecordLocation},
};
use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{
    Governance, State, agenda,
    operation::Register,
    owners::{nearest_owner_key, owned_name_for_record},
};
use djdns_node::{
    Node, petitions::inbox::objections::is_outdated_grant, select::find_answering_page,
};
use djdns_page::{
    change::RecordUpdate,
    delta::{EntryDelta, find_record_set},
    entry::RecordSets,
    name::{Name, Owner},
    outside_use::is_reverse_zone,
    record::RecordType,
    relations::{NameReference, find_occluding_type},
};

use super::{Api, references::NameReferences, registry::Handlers, side_effects};

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::LocatePage { page, key }| locate_named_page(cx.api, page, key));
    handlers.add(|cx, calls::LocateName { name }| {
        cx.api.fetch_linked_pages(&name.to_string())?;
        let (page, _) = find_page_and_owner(cx.node, &name)?;
        Ok(describe_target_page(cx.api, &page, cx.node.name_selector(page.page()), None))
    });
    handlers.add(|cx, calls::LocateRecord { name, rtype }| {
        cx.api.fetch_linked_pages(&name.to_string())?;
        locate_record(cx.node, &name, rtype)
    });
    handlers.add(|cx, calls::DraftEntries { page, author, owners, retried }| {
        let page = require_stored_page(cx.node, &page)?;
        let mut open = Vec::new();
        for owner in &owners {
            open.extend(page.proposals_on(&Register::Entry(owner.clone())));
        }
        let mut stranded = agenda::stranded_operations(&page, open);
        stranded.extend(retried);
        Ok(owners
            .iter()
            .map(|owner| entries::draft_entry(&page, &stranded, author, owner))
            .collect())
    });
    handlers.add(|cx, calls::AssessNextSeal { page, author }| {
        Ok(next_seal::assess_next_seal(cx.api, &require_stored_page(cx.node, &page)?, &author))
    });
    handlers.add(|cx, calls::ListReferences { page, targets }| {
        let references = NameReferences::from_page(&require_stored_page(cx.node, &page)?);
        Ok(targets.iter().flat_map(|target| references.find_by_target(target)).cloned().collect())
    });
    handlers.add(|cx, calls::ListReferencesToMove { page, author, targets }| {
        Ok(list_references_to_move(&require_stored_page(cx.node, &page)?, author, &targets))
    });
    handlers.add(|cx, calls::FindSideEffects { page, changes, operations }| {
        // A light copy does not show which names exist.
        let Some(page) = cx.node.page(&page) else { return Ok(Vec::new()) };
        let mut entries = side_effects::list_open_changes(&page, &operations);
        for (owner, sets) in changes {
            let sets = RecordSets::admit(sets, &owner, page.page().name());
            entries.push((owner, sets.map_err(Failure::refused)?));
        }
        Ok(side_effects::compare_with_served(cx.node, &page).find_side_effects(&entries))
    });
    handlers.add(|cx, calls::SelectHiddenNames { page, origin, mut owners }| {
        let page = cx.node.page(&page);
        owners.retain(|owner| is_hidden(cx.node, page.as_ref(), &origin, owner));
        Ok(owners)
    });
    handlers.add(|cx, calls::WriteEntries { page, changes }| {
        write_with_name_key(cx.node, &page, &changes)
    });

    register_open_change_calls(handlers);
}

/// The calls about the changes that an author has open already.
fn register_open_change_calls(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ListOpenNames { page, author }| {
        Ok(entries::names_with_open_changes(&require_stored_page(cx.node, &page)?, &author))
    });
    handlers.add(|cx, calls::ListRestOfBatches { page, author, replaced }| {
        let page = require_stored_page(cx.node, &page)?;
        Ok(entries::find_remaining_batch_parts(&page, &author, &replaced))
    });
    handlers.add(|cx, calls::FindOpenRename { page, author, owner }| {
        Ok(renames::find_open_rename(&require_stored_page(cx.node, &page)?, &author, &owner))
    });
    handlers.add(|cx, calls::ListRowsToReplace { page, author, replaced, moved }| {
        Ok(require_stored_page(cx.node, &page)?.replacement_ballot_rows(&author, &replaced, &moved))
    });
    handlers.add(|cx, calls::ListOutdatedGrants { page, author }| {
        Ok(outdated_grants(cx.node, &require_stored_page(cx.node, &page)?, &author))
    });
    handlers.add(|cx, calls::ListEqualGrants { voters }| {
        Ok(equal_grants::list_owed_votes(cx.node, &voters))
    });
    handlers.add(|cx, calls::ListRefusedAdmissions { voters }| {
        Ok(super::petitions::list_refused_admissions(cx.node, &voters))
    });
}

fn require_stored_page(node: &Node, page: &Id) -> Result<Governance, Failure> {
    node.page(page).map_or_else(|| node.select(&page.to_string()), Ok)
}

/// The page that answers for a name, and the name's owner in it.
fn find_page_and_owner(node: &Node, name: &Name) -> Result<(Governance, Owner), Failure> {
    let Some((page, owner)) = find_answering_page(node, &node.view().load(), name) else {
        return Err(PlanError::NoPage { name: name.clone() }.into());
    };

    for above in std::iter::successors(Some(owner.clone()), Owner::parent) {
        if page.ratified(&above).0.page_link().is_some() {
            let missing = above.at(page.page().name()).map_err(Failure::refused)?;
            return Err(PlanError::PageMissing { name: name.clone(), page: missing }.into());
        }
    }
    Ok((page, owner))
}

/// The entry of a name, unless another record would hide a record of this type there.
pub fn locate_record(
    node: &Node,
    name: &Name,
    rtype: RecordType,
) -> Result<RecordLocation, Failure> {
    let (page, owner) = find_page_and_owner(node, name)?;
    for above in std::iter::successors(Some(owner.clone()), Owner::parent) {
        if let Some(by) =
            find_occluding_type(&above, page.ratified(&above).0.as_slice(), &owner, rtype)
        {
            let at = above.at(page.page().name()).map_err(Failure::refused)?;
            return Err(PlanError::Hidden { name: name.clone(), at, by }.into());
        }
    }
    Ok(RecordLocation {
        page: page.page().id(),
        selector: node.name_selector(page.page()),
        sets: page.ratified(&owner).0.into_vec(),
        owner,
        is_claimed: node.name_key(&page.page().id()).is_some(),
    })
}

fn locate_named_page(
    api: Api<'_>,
    selector: String,
    key: Option<PublicKey>,
) -> Result<PageToChange, Failure> {
    let failure = match api.select_or_fetch_page(&selector) {
        Ok(page) => return Ok(describe_target_page(api, &page, selector, key)),
        Err(failure) => failure,
    };

    // A light copy is enough for a request.
    let copy = api.node.select_light_copy(&selector).ok_or(failure)?;
    Ok(PageToChange {
        id: copy.id(),
        name: copy.name.clone(),
        selector,
        is_claimed: false,
        takes_part: false,
        lacks_daemon: api.daemon.is_none(),
    })
}

fn describe_target_page(
    api: Api<'_>,
    page: &Governance,
    selector: String,
    key: Option<PublicKey>,
) -> PageToChange {
    let id = page.page().id();
    let roster = page.page().roster();
    let name_key = api.node.name_key(&id).filter(|_| roster.len() == 1);
    let is_hosted_elsewhere = || page.hosted().any(|(_, node)| node != api.node.key());

    PageToChange {
        id,
        name: page.page().name().clone(),
        selector,
        is_claimed: name_key.is_some_and(|key| roster.power(&key.public_key()).is_some()),
        takes_part: key.is_some_and(|key| roster.power(&key).is_some()),
        lacks_daemon: api.daemon.is_none()
            && !page.page().is_demonstration()
            && is_hosted_elsewhere(),
    }
}

fn list_references_to_move(
    page: &Governance,
    author: Option<PublicKey>,
    targets: &[Owner],
) -> Vec<(NameReference, bool)> {
    let references = NameReferences::from_page_of_any_size(page);
    let is_foreign = |reference: &NameReference| {
        let owner = nearest_owner_key(page, &reference.source);
        owner.is_some() && owner != author && owner != nearest_owner_key(page, &reference.target)
    };

    let mut found: Vec<&NameReference> =
        targets.iter().flat_map(|target| references.find_by_target(target)).collect();
    for above in targets.iter().filter(|target| target.is_wildcard()).filter_map(Owner::parent) {
        // The wildcard answers for a name if no name with records lies between them.
        let is_covered = |reference: &&NameReference| {
            let mut path = std::iter::successors(Some(reference.target.clone()), Owner::parent);
            reference.target != above
                && path.find(|name| *name == above || !page.ratified(name).0.is_empty()).as_ref()
                    == Some(&above)
        };
        found.extend(references.iter().filter(is_covered));
    }
    found.into_iter().map(|reference| (reference.clone(), is_foreign(reference))).collect()
}

/// Whether a linked page or the public DNS answers for a name. `page` is `None` for a light copy.
fn is_hidden(node: &Node, page: Option<&Governance>, origin: &Name, owner: &Owner) -> bool {
    // The record of an owner is read from the page, and not by DNS.
    if owned_name_for_record(owner).is_some() {
        return false;
    }

    let mut above = std::iter::successors(owner.parent(), Owner::parent);
    let is_below_link =
        page.is_some_and(|page| above.any(|above| page.ratified(&above).0.page_link().is_some()));

    // Whether the root page answers a reverse name depends on the entry that it is about to get.
    let is_public =
        |name: Name| !is_reverse_zone(&name) && node.view().load().hides_root_name(&name);
    is_below_link || origin.is_root() && owner.at(origin).is_ok_and(is_public)
}

fn outdated_grants(node: &Node, page: &Governance, author: &PublicKey) -> Vec<Id> {
    let mut operations = Vec::new();
    for proposal in page.proposals() {
        // A withdrawn operation gives up its slot, and its rejections would be forgotten with it.
        if proposal.statement().author() == *author
            && !proposal.is_rejected()
            && page.state(proposal) != State::Ratified
            && is_outdated_grant(node, proposal)
        {
            operations.push(proposal.statement().id());
        }
    }
    operations
}

/// Changes entries with the name key, and returns their operations.
///
/// Only the changed types are written, so that a dynamic update of another type is not lost.
fn write_with_name_key(
    node: &Node,
    page: &Id,
    changes: &[(Owner, EntryDelta)],
) -> Result<Vec<Id>, Failure> {
    let origin = require_stored_page(node, page)?.page().name().clone();
    let key = node.name_key(page);

    let mut updates = Vec::new();
    for (owner, delta) in changes {
        let name = owner.at(&origin).map_err(Failure::refused)?;
        let is_followed = key.as_ref().is_some_and(|key| key.followed_names().contains_key(&name));
        if is_followed && delta.changes_addresses() {
            return Err(PlanError::FollowsMachine { name }.into());
        }

        // Deletions come first, because an update ignores an alias beside other records.
        for rtype in delta.types() {
            updates.push(RecordUpdate::DeleteSet(name.clone(), rtype));
        }
        for rtype in delta.types() {
            let Some(set) = find_record_set(&delta.after, rtype) else { continue };
            for data in &set.rdata {
                updates.push(RecordUpdate::Add {
                    name: name.clone(),
                    rtype,
                    ttl: set.ttl,
                    rdata: data.0.to_vec(),
                });
            }
        }
    }
    node.apply_own_changes(page, &updates).map_err(Failure::refused)?;

    let page = require_stored_page(node, page)?;
    Ok(changes.iter().map(|(owner, _)| page.version(&Register::Entry(owner.clone()))).collect())
}
