//! Ranks one or many operations. The changes that matter most are listed, and the rest is counted by kind.

use std::collections::HashMap;

use djdns_api::{
    change::{
        CacheTimeChanges, EffectKind, EntryChange, EntryEffect, OperationEffect, OperationsSummary,
    },
    limits::{REVIEW_PARTS_MAX, REVIEW_VALUES_MAX},
};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    util::sort::CompactSort,
};
use djdns_governance::{
    Governance,
    operation::Change,
    owners::{OwnerRecord, owned_name_for_record},
    presence::Presence,
    statement::Statement,
};
use djdns_page::{
    entry::{RecordSet, RecordSets, rdata_for_type},
    name::Owner,
    origin_version,
    rdata::ServiceRecord,
    record::RecordType,
};

use super::{ChangeDescriber, KnownOperation, members, roster};

/// The types that say where a name leads.
const DESTINATION_TYPES: [RecordType; 11] = [
    RecordType::A,
    RecordType::AAAA,
    RecordType::CNAME,
    RecordType::MX,
    RecordType::SRV,
    RecordType::PTR,
    RecordType::HTTPS,
    RecordType::SVCB,
    RecordType::SITE,
    RecordType::SERVICE,
    RecordType::AGENT,
];

/// The changed entries by name. Empty unless a record of an owner is among them.
type ChangedEntries<'a> = HashMap<&'a Owner, &'a EntryChange>;

/// Whether a change only moves the date in the record of an owner forward, as each request of that owner does (G15).
fn is_bookkeeping(found: &KnownOperation) -> bool {
    let KnownOperation::Entry(entry) = found else { return false };
    let read = |sets: &RecordSets| {
        OwnerRecord::from_record_sets(sets.as_slice())
            .filter(|record| record.to_record_sets() == sets.as_slice())
    };
    let before = || OwnerRecord::from_record_sets(entry.known_before().as_slice());
    owned_name_for_record(&entry.owner).is_some()
        && entry.known_before().as_slice().len() == 1
        && before().zip(read(&entry.after)).is_some_and(|(a, b)| a.key == b.key && a.date <= b.date)
}

/// `None` if the operation is unknown, or changes only music.
fn classify_effect(found: &KnownOperation, changed: &ChangedEntries<'_>) -> Option<EffectKind> {
    let entry = match found {
        KnownOperation::Entry(entry) => entry,
        KnownOperation::Other(_) => return Some(EffectKind::Governance),
        KnownOperation::Unknown => return None,
    };
    if let Some(name) = owned_name_for_record(&entry.owner) {
        let goes_with = |name: &&EntryChange| {
            let is_new =
                |entry: &EntryChange| entry.before.as_ref().is_some_and(RecordSets::is_empty);
            is_new(entry) && is_new(name) || entry.after.is_empty() && name.after.is_empty()
        };
        let is_routine = changed.get(&name).is_some_and(goes_with);
        return Some(if is_routine { EffectKind::Ownership } else { EffectKind::Delegation });
    }
    let types = entry.changed_types();
    let with_other_records = entry.types_with_other_records();
    let has = |meant: &[RecordType]| with_other_records.iter().any(|rtype| meant.contains(rtype));
    let EntryChange { owner, before, after } = entry;
    Some(match before {
        Some(_) if !types.is_empty() && types.iter().copied().all(RecordType::is_music) => {
            return None;
        }
        Some(_) if !types.is_empty() && with_other_records.is_empty() => EffectKind::CacheTime,
        _ if has(&[RecordType::PAGE, RecordType::NS, RecordType::DNAME]) => EffectKind::Delegation,
        _ if owner.is_wildcard() => EffectKind::Wildcard,
        _ if after.is_empty() => EffectKind::Removal,
        None => EffectKind::Replacement,
        Some(before) if !before.is_empty() && has(&DESTINATION_TYPES) => EffectKind::Redirection,
        Some(before) if !before.is_empty() => EffectKind::Replacement,
        _ if has(&[RecordType::SITE, RecordType::SERVICE, RecordType::AGENT]) => {
            EffectKind::Publication
        }
        _ => EffectKind::Addition,
    })
}

pub(super) fn rank_operations(
    reviewer: &ChangeDescriber<'_>,
    author: &PublicKey,
    all: &[KnownOperation],
) -> OperationsSummary {
    let entries = all.iter().filter_map(|found| match found {
        KnownOperation::Entry(entry) => Some(entry),
        _ => None,
    });
    let mut changed = ChangedEntries::new();
    if entries.clone().any(|entry| owned_name_for_record(&entry.owner).is_some()) {
        changed.extend(entries.clone().map(|entry| (&entry.owner, entry)));
    }
    let is_only_bookkeeping = all.iter().all(is_bookkeeping);
    let counted = all.iter().filter(|found| is_only_bookkeeping || !is_bookkeeping(found));
    let mut ranked: Vec<(EffectKind, &KnownOperation)> = counted
        .clone()
        .filter_map(|found| Some((classify_effect(found, &changed)?, found)))
        .collect();
    let cache_times = take_cache_time_changes(&mut ranked);

    // A new key or rule must not hide among many removals or admissions.
    let is_cut = ranked.len() > REVIEW_PARTS_MAX;
    ranked.sort_compact_by_cached_key(|(kind, found)| match found {
        KnownOperation::Entry(entry) => {
            (*kind, false, Some(entry.owner.wire().get(1..).unwrap_or_default()))
        }
        _ => (*kind, is_cut && members::is_routine(found), None),
    });
    // A batch of people lists everyone, with one outlook for all.
    let everyone = members::list_member_effects(reviewer, all);
    if everyone.is_some() {
        ranked.clear();
    }

    let (listed, unlisted) = ranked.split_at(ranked.len().min(REVIEW_PARTS_MAX));
    let listed = listed.iter().filter_map(|(_, found)| match found {
        KnownOperation::Entry(entry) => {
            Some(OperationEffect::Entry(entry_effect(reviewer, author, entry)))
        }
        KnownOperation::Other(statement) => roster::describe_roster_effect(reviewer, statement),
        KnownOperation::Unknown => None,
    });
    let mut operations = OperationsSummary {
        count: counted.count(),
        listed: everyone.unwrap_or_else(|| listed.collect()),
        unlisted: unlisted.chunk_by(|a, b| a.0 == b.0).map(|run| (run[0].0, run.len())).collect(),
        cache_times,
        music: Default::default(),
        unknown: all.iter().filter(|found| matches!(found, KnownOperation::Unknown)).count(),
        foreign: 0,
    };
    let entries = Vec::from_iter(entries);
    for feature in reviewer.api.features() {
        feature.summarize_batch(reviewer.page, &entries, &mut operations);
    }
    operations
}

/// Sums up the new TTLs of existing record sets, if several names have any. It then removes the operations that change nothing else.
fn take_cache_time_changes(
    ranked: &mut Vec<(EffectKind, &KnownOperation)>,
) -> Option<CacheTimeChanges> {
    let mut names = 0;
    let mut ttls = Vec::new();
    for (_, found) in ranked.iter() {
        let KnownOperation::Entry(entry) = found else { continue };
        let is_retimed = |set: &&RecordSet| {
            entry.known_before().get(set.rtype).is_some_and(|old| old.ttl != set.ttl)
        };

        let known = ttls.len();
        ttls.extend(entry.after.iter().filter(is_retimed).map(|set| set.ttl));
        names += usize::from(ttls.len() > known);
    }
    if names < 2 {
        return None;
    }

    ranked.retain(|(kind, _)| *kind != EffectKind::CacheTime);
    Some(CacheTimeChanges { names, shortest: *ttls.iter().min()?, longest: *ttls.iter().max()? })
}

fn entry_effect(
    reviewer: &ChangeDescriber<'_>,
    author: &PublicKey,
    entry: &EntryChange,
) -> EntryEffect {
    let linked = entry.after.page_link().and_then(|link| reviewer.api.node.page(&link.page));
    let nodes_only_in = |sets: &RecordSets, other: &RecordSets| -> Vec<RawKey> {
        let services = rdata_for_type(sets.as_slice(), RecordType::SERVICE);
        let changed = services.filter(|record| {
            rdata_for_type(other.as_slice(), RecordType::SERVICE).all(|kept| kept != *record)
        });
        changed
            .take(REVIEW_VALUES_MAX)
            .filter_map(ServiceRecord::from_rdata)
            .map(|service| service.node)
            .collect()
    };
    let before = entry.known_before();
    let after = &entry.after;
    let nodes = nodes_only_in(before, after).into_iter().chain(nodes_only_in(after, before));
    EntryEffect {
        entry: entry.clone(),
        linked_participants: linked.map(|page| page.page().roster().len()),
        hosts: nodes
            .filter_map(|node| Some((node, find_node_owner(reviewer.page, author, node)?)))
            .collect(),
        restores_service: after.get(RecordType::SERVICE).is_some()
            && has_lost_service(reviewer, &entry.owner),
    }
}

/// Whether the last sealed change of a name has removed a SERVICE record, or may have in a part of the history that is not stored.
fn has_lost_service(reviewer: &ChangeDescriber<'_>, owner: &Owner) -> bool {
    let page = reviewer.page.page();
    if page.entry(owner).is_some_and(|entry| entry.sets.get(RecordType::SERVICE).is_some()) {
        return false;
    }

    let origin = origin_version(&page.id(), owner);
    let find_change = |version: Id| {
        let statement = reviewer.api.node.stored_statement(&page.id(), &version)?;
        Some(statement.as_operation()?.change.clone())
    };
    let last = page.version(owner);
    match find_change(last).map(|change| change.parent()) {
        Some(before) => match find_change(before) {
            Some(Change::SetEntry(set)) => {
                set.sets.iter().any(|set| set.rtype == RecordType::SERVICE)
            }
            Some(_) => false,
            None => before != origin,
        },
        None => last != origin,
    }
}

/// The participant who hosts the page on a node, or else lists it as a further machine. The author comes first.
fn find_node_owner(page: &Governance, author: &PublicKey, node: RawKey) -> Option<RawKey> {
    let own = page.presence(author).and_then(Statement::as_presence).and_then(Presence::own_node);
    if own.is_some_and(|own| own.raw() == node) {
        return Some(author.raw());
    }
    let mut naming = page.hosted().filter(|(_, named)| named.raw() == node);
    if let Some((owner, _)) = naming.find(|(key, _)| !page.is_seat_lent(key)) {
        return Some(owner.raw());
    }

    let lists_node = |statement: &&Statement| {
        statement.as_presence().is_some_and(|own| own.further_machines().contains(&node))
    };
    let listing: Vec<PublicKey> =
        page.presences().filter(lists_node).map(Statement::author).collect();
    match listing[..] {
        _ if listing.contains(author) => Some(author.raw()),
        [only] => Some(only.raw()),
        _ => None,
    }
}
