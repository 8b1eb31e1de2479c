//! Finds the change to undo for a version of a site, as `djdns site versions` lists it (W1).

use std::collections::BTreeSet;

use djdns_api::{
    change::{EntryChange, OperationSubject},
    effect::AppliedChanges,
    failure::Failure,
    report::effect::ChangedEntry,
    text::change::full_name,
};
use djdns_base::{id::Id, util::sort::CompactSort};
use djdns_governance::{Governance, history::Outcome, operation::Register};
use djdns_history::Records;
use djdns_node::{Node, log::versions::EntryVersionLog};
use djdns_page::{entry::RecordSets, record::RecordType};

pub(super) enum SiteVersionMatch {
    /// The version is served or was never served, and this operation has published it.
    PublishedBy(Id),
    /// The version was served earlier. The effect leads from it to the served records, so undoing brings it back.
    Earlier(Box<AppliedChanges>),
}

/// `None` if the log has no version whose id starts with `prefix`.
pub(super) fn find_by_prefix(
    node: &Node,
    records: &Records<'_>,
    page: &Governance,
    prefix: &str,
) -> Result<Option<SiteVersionMatch>, Failure> {
    let is_meant =
        |sets: &RecordSets| sets.site_record().is_some_and(|site| site.root.has_hex_prefix(prefix));

    let mut owners = BTreeSet::new();
    for row in records.with_site_root(prefix) {
        let (_, operation) = row?;
        let record = records.proposal(&operation)?;
        owners.extend(record.and_then(|record| Some(record.change()?.register())));
    }
    if owners.is_empty() {
        let initial = node.find_initial_owners(page.page(), &is_meant)?;
        owners.extend(initial.into_iter().map(Register::Entry));
    }

    let mut ids = Vec::new();
    for record in owners.iter().flat_map(|register| records.on_register(register)) {
        ids.push(record?.id());
    }
    ids.sort_compact();
    let versions = EntryVersionLog::read_for_operations(node, page.page(), &ids)?;

    // The operations that have published or replaced the version.
    let mut applied: Vec<(Id, EntryChange)> = Vec::new();
    let mut proposed = None;
    for id in ids {
        let Some(change) = versions.entry_change(&id) else { continue };
        if is_meant(change.known_before()) == is_meant(&change.after) {
            continue;
        }

        let is_sealed = matches!(records.outcome(&id)?, Some(Outcome::Sealed(_)));
        let is_ratified = page.chain(&Register::Entry(change.owner.clone())).contains(&id);
        if is_sealed || is_ratified {
            applied.push((id, change));
        } else if is_meant(&change.after) {
            proposed = Some(id);
        }
    }

    let Some((_, first)) = applied.first() else {
        return Ok(proposed.map(SiteVersionMatch::PublishedBy));
    };
    if let Some((_, other)) = applied.iter().find(|(_, other)| other.owner != first.owner) {
        let [one, other] =
            [first, other].map(|change| full_name(page.page().name(), &change.owner));
        return Err(Failure::refused(format!(
            "`{prefix}` is a version of both {one} and {other}\nGive the id of the proposal instead, which the page's history has"
        )));
    }

    let owner = first.owner.clone();
    let newest = page.version(&Register::Entry(owner.clone()));
    let served = page.ratified(&owner).0;
    if is_meant(&served) {
        let parent = |id: &Id| Some(versions.operation(id)?.change.parent());
        let mut chain = std::iter::successors(Some(newest), parent);
        let publication = chain.find(|id| applied.iter().any(|(other, _)| other == id));
        return Ok(publication.map(SiteVersionMatch::PublishedBy));
    }

    // Only the site goes back. The other records of the name stay as they are now.
    let with_version = if is_meant(&first.after) { &first.after } else { first.known_before() };
    let mut before = served.as_slice().to_vec();
    before.retain(|set| set.rtype != RecordType::SITE);
    before.extend(with_version.get(RecordType::SITE).cloned());

    let subject = OperationSubject::Entry {
        owner: owner.clone(),
        is_deletion: served.is_empty(),
        set: vec![RecordType::SITE],
        removed: Vec::new(),
    };
    let entry = ChangedEntry { owner, before, after: served.into_vec() };
    Ok(Some(SiteVersionMatch::Earlier(Box::new(AppliedChanges {
        page: page.page().name().clone(),
        id: newest,
        subject: Some(subject),
        batch: None,
        entries: vec![(entry, Vec::new())],
        others: Vec::new(),
        next: None,
    }))))
}
