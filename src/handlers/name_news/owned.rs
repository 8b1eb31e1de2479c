//! Finds the names that the moderators of a page have taken from their owner (G15).
//!
//! An owner is told for 30 days, if she requested the name on this machine, or if the change is among the page's latest 256 changes. A
//! light copy notices only that a name which she requested on this machine was removed.

use std::collections::BTreeSet;

use djdns_api::{
    change::OperationSubject,
    news::NameEvent,
    petition::{Petition, PetitionPurpose},
    proposal::ProposalState,
};
use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{
    Governance,
    history::Outcome,
    operation::Register,
    owners::{OwnerRecord, nearest_owner_key, owned_name_for_record, owner_record_name},
};
use djdns_node::{Node, limits::REMOVALS_SOUGHT_MAX};
use djdns_page::{entry::RecordSets, name::Owner, origin_version};
use djdns_sync::light_copy::LightCopy;

use super::{NameDecision, decision_time, find_entry_in_light_copy};

/// The names that these keys have lost on a page. `requests` are their own.
pub(super) fn find_lost_names(
    node: &Node,
    page: &Governance,
    keys: &[PublicKey],
    requests: &[Petition],
) -> Vec<NameDecision> {
    let id = page.page().id();
    let version_of = |name: &Owner| page.version(&Register::Entry(name.clone()));
    let is_own = |sets: &RecordSets| {
        OwnerRecord::from_record_sets(sets.as_slice())
            .is_some_and(|record| keys.contains(&record.key))
    };

    // Each name with the operation that may have taken it.
    let mut lost = Vec::new();
    let mut rewritten = Vec::new();
    for name in list_candidate_names(node, page, requests) {
        let Some(record) = owner_record_name(&name, page.page().name()) else { continue };
        let is_kept = nearest_owner_key(page, &name).is_some_and(|owner| keys.contains(&owner));
        if is_kept || find_latest_granted_request(requests, id, &name).is_some_and(gives_up_name) {
            continue;
        }

        if is_own(&page.ratified(&record).0) {
            lost.push((version_of(&name), name));
        } else if version_of(&record) != origin_version(&id, &record) {
            rewritten.push((version_of(&record), name));
        }
    }

    // A damaged log is reported as a problem of the page.
    let versions: Vec<Id> = rewritten.iter().map(|(version, _)| *version).collect();
    let changes = node.find_entry_changes(page.page(), &versions).unwrap_or_default();
    for ((version, name), change) in rewritten.into_iter().zip(changes) {
        let was_own = match change.and_then(|change| change.before) {
            Some(before) => is_own(&before),
            None => find_latest_granted_request(requests, id, &name).is_some(),
        };
        if was_own {
            lost.push((version, name));
        }
    }

    let decision = |(version, name): (Id, Owner)| {
        let (event, version) = match page.ratified(&name).0.is_empty() {
            true => (NameEvent::Removed, version_of(&name)),
            false => (NameEvent::Reassigned, version),
        };
        let time = decision_time(node, page, &version);
        Some(NameDecision { name: name.at(page.page().name()).ok()?, event, version, time })
    };
    lost.into_iter().filter_map(decision).collect()
}

/// The granted names that a light copy shows as deleted. It has no history, so only the user's requests show the owner.
pub(super) fn find_lost_names_in_light_copy(
    copy: &LightCopy,
    requests: &[Petition],
) -> Vec<NameDecision> {
    let decision = |name: &Owner| {
        let request = find_latest_granted_request(requests, copy.id(), name)?;
        let entry = find_entry_in_light_copy(copy, name).filter(|entry| entry.sets.is_empty())?;
        if gives_up_name(request) || request.proposal_state != Some(ProposalState::Sealed) {
            return None;
        }

        let name = name.at(&copy.name).ok()?;
        Some(NameDecision { name, event: NameEvent::Removed, version: entry.version, time: None })
    };

    let names: BTreeSet<&Owner> = requests.iter().map(|request| &request.owner).collect();
    names.into_iter().filter_map(decision).collect()
}

/// The names that the user has requested, and the names of the page's latest changes.
fn list_candidate_names(node: &Node, page: &Governance, requests: &[Petition]) -> BTreeSet<Owner> {
    let id = page.page().id();
    let parts =
        requests.iter().filter(|request| request.page_id == id).flat_map(|request| &request.parts);
    let requested = parts.map(|part| part.owner.clone());

    let sealed = page.closed().filter(|(_, ended)| matches!(ended.outcome, Outcome::Sealed(_)));
    let sealed = sealed.take(REMOVALS_SOUGHT_MAX).filter_map(|(operation, _)| {
        match node.stored_statement(&id, operation)?.as_operation()?.change.register() {
            Register::Entry(name) => Some(name),
            Register::Roster => None,
        }
    });
    let ratified = page.soft_owners().take(REMOVALS_SOUGHT_MAX).cloned();

    requested
        .chain(sealed)
        .chain(ratified)
        .map(|name| owned_name_for_record(&name).unwrap_or(name))
        .collect()
}

/// The newest request for a name or its owner's record that has taken effect.
fn find_latest_granted_request<'r>(
    requests: &'r [Petition],
    page: Id,
    name: &Owner,
) -> Option<&'r Petition> {
    use ProposalState::{Passed, Ratified, Sealed};

    let is_meant =
        |owner: &Owner| owner == name || owned_name_for_record(owner).as_ref() == Some(name);
    let granted = requests.iter().filter(|request| {
        request.page_id == page
            && matches!(request.proposal_state, Some(Ratified | Passed | Sealed))
            && request.parts.iter().any(|part| is_meant(&part.owner))
    });
    granted.max_by_key(|request| request.created)
}

/// Whether the owner has asked to delete the name, to give it up, or to hand it over.
fn gives_up_name(request: &Petition) -> bool {
    matches!(
        request.purpose,
        PetitionPurpose::Records(OperationSubject::Entry { is_deletion: true, .. })
    ) || request.parts.iter().any(|part| owned_name_for_record(&part.owner).is_some())
}
