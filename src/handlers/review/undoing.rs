//! Finds the work that a proposal undoes, as an older zone file or an older folder of a site does.
//!
//! Each operation names the version that it replaces (G3), so the earlier versions of a name are a chain in the log. A proposal
//! undoes the changes since a version if it has the records of that version.
//!
//! The author has to consent, and the voters are warned, in these cases:
//!
//! - A name's records of one type return to an earlier version.
//! - A file or a batch removes a name, or a type of record, that another member has added.
//! - A file of a site returns to an earlier version, or a file that another member has added is missing.
//! - A file differs from another member's version of it, which is newer than the author's folder. Only the author knows that.
//!
//! What the author has changed on another machine counts like the work of another member. Only her own machine can tell, by the notes in
//! its log, so voters are not warned of it.
//!
//! Nothing is found if an author undoes a change that she has made on this machine, or if she has edited an old copy of the same record,
//! because the result is a new version. Neither is anything found if this machine can no longer get the earlier version of a site, or beyond
//! the `UNDONE_` limits.

use djdns_api::{change::UndoneWork, failure::Failure, timeline::ProposedEntry};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_governance::{Governance, operation::Change, owners};
use djdns_history::Records;
use djdns_node::{Node, log::versions::EntryVersionLog};
use djdns_page::{
    delta::{EntryDelta, find_record_set},
    entry::{Rdata, RecordSet, RecordSets},
    name::Owner,
    origin_version,
    record::RecordType,
};

use crate::{
    Api,
    hooks::EarlierChange,
    limits::{UNDONE_GENESIS_NAMES_MAX, UNDONE_NAMES_MAX, UNDONE_STEPS_MAX},
};

/// An open proposal, a request, or a file that is about to be proposed.
pub(super) struct CandidateChange {
    /// The people who want it: its requesters, or else its author.
    pub people: Vec<RawKey>,
    /// Whether records may be missing from it by oversight, as from a file. A command that removes records names them.
    pub is_file: bool,
    /// Whether its author is about to propose it on this machine.
    pub is_local: bool,
    /// Each entry with the version that it replaces.
    pub entries: Vec<(ProposedEntry, Id)>,
}

/// The undone work for each proposal.
pub(super) fn find_undone_work(
    api: Api<'_>,
    page: &Governance,
    proposals: &[CandidateChange],
) -> Result<Vec<Vec<UndoneWork>>, Failure> {
    let mut found = vec![Vec::new(); proposals.len()];
    if proposals.iter().all(|proposed| proposed.entries.is_empty()) {
        return Ok(found);
    }

    let records = api.node.records(&page.page().id())?;
    let mut chains = build_change_chains(api.node, &records, page, proposals)?;
    fill_oldest_records(api.node, page, &mut chains)?;

    for EntryChangeChain { proposal, entry, changes, is_owned, own_elsewhere } in &chains {
        let proposed = &proposals[*proposal];
        let counts_removals = proposed.is_file && !is_renamed(proposed, entry, &changes[0].after);

        // The undone files say more than the undone record of their site.
        let mut undone: Vec<_> = api
            .features()
            .flat_map(|feature| feature.find_reverted_files(api, changes, entry))
            .collect();
        let restored = find_undone_changes(changes, &entry.sets, counts_removals);
        undone.extend(restored.into_iter().map(|nth| (nth, Vec::new())));

        for (nth, files) in undone {
            // A member who grants a request is its author, but the work is the requester's.
            let EarlierChange { id, author, .. } = &changes[nth];
            let requester = records.proposal(id)?.and_then(|record| record.requester());
            let maker = requester.unwrap_or(*author);
            let is_of_others = !is_owned && !proposed.people.contains(&maker.raw());
            if is_of_others || own_elsewhere.contains(id) {
                record_undone_work(&mut found[*proposal], *author, &entry.owner, files);
            }
        }
    }
    Ok(found)
}

fn record_undone_work(
    all: &mut Vec<UndoneWork>,
    author: PublicKey,
    owner: &Owner,
    files: Vec<String>,
) {
    let mut of_name = all.iter_mut().rev().take_while(|work| work.owner == *owner);
    match of_name.find(|work| work.author == author) {
        Some(work) => work.add_files(files),
        None => {
            let mut work = UndoneWork::new(author, owner.clone());
            work.add_files(files);
            all.push(work);
        }
    }
}

/// The changes that have led to the version that an entry replaces, newest first. There is at least one change.
struct EntryChangeChain<'a> {
    /// The number of the entry's proposal.
    proposal: usize,
    entry: &'a ProposedEntry,
    changes: Vec<EarlierChange>,
    /// Whether the name belongs to the proposal's people. An owner decides about the changes that others have made to it.
    is_owned: bool,
    /// The changes that the author of a local proposal has made on another machine.
    own_elsewhere: Vec<Id>,
}

/// The chains in which another person or another machine may have had a part.
fn build_change_chains<'a>(
    node: &Node,
    records: &Records<'_>,
    page: &Governance,
    proposals: &'a [CandidateChange],
) -> Result<Vec<EntryChangeChain<'a>>, Failure> {
    let mut chains = Vec::new();
    let mut searched = 0;
    for (proposal, proposed) in proposals.iter().enumerate() {
        let is_own = |key: &PublicKey| proposed.people.contains(&key.raw());
        for (entry, version) in &proposed.entries {
            // The record of an owner follows its name.
            if *version == origin_version(&page.page().id(), &entry.owner)
                || owners::owned_name_for_record(&entry.owner).is_some()
            {
                continue;
            }
            let is_owned =
                owners::nearest_owner_key(page, &entry.owner).as_ref().is_some_and(is_own);
            if is_owned && !proposed.is_local {
                continue;
            }
            if searched == UNDONE_NAMES_MAX {
                return Ok(chains);
            }
            searched += 1;

            let changes = earlier_changes(node, page, *version);
            let own = changes.iter().filter(|change| proposed.is_local && is_own(&change.author));
            let mut own_elsewhere = Vec::new();
            for change in own {
                if !records.arrival(&change.id)?.is_some_and(|arrival| arrival.is_local) {
                    own_elsewhere.push(change.id);
                }
            }
            let has_others = !is_owned && changes.iter().any(|change| !is_own(&change.author));
            if has_others || !own_elsewhere.is_empty() {
                chains.push(EntryChangeChain { proposal, entry, changes, is_owned, own_elsewhere });
            }
        }
    }
    Ok(chains)
}

/// The newest changes up to a version, newest first. The earlier records of the oldest change are not filled in.
fn earlier_changes(node: &Node, page: &Governance, mut version: Id) -> Vec<EarlierChange> {
    let mut changes: Vec<EarlierChange> = Vec::new();
    while changes.len() < UNDONE_STEPS_MAX
        && let Some(statement) = node.stored_statement(&page.page().id(), &version)
        && let Some(Change::SetEntry(set)) =
            statement.as_operation().map(|operation| &operation.change)
    {
        if let Some(later) = changes.last_mut() {
            later.before = Some(set.sets.clone());
        }
        let after = set.sets.clone();
        changes.push(EarlierChange {
            id: version,
            author: statement.author(),
            before: None,
            after,
        });
        version = set.parent;
    }
    changes
}

/// Fills in the records before the oldest change of each chain, which may be the founding records.
fn fill_oldest_records(
    node: &Node,
    page: &Governance,
    chains: &mut [EntryChangeChain<'_>],
) -> Result<(), Failure> {
    if chains.is_empty() || page.page().entry_count() > UNDONE_GENESIS_NAMES_MAX {
        return Ok(());
    }

    let oldest: Vec<Id> =
        chains.iter().filter_map(|chain| Some(chain.changes.last()?.id)).collect();
    let versions = EntryVersionLog::read_for_operations(node, page.page(), &oldest)?;
    for change in chains.iter_mut().filter_map(|chain| chain.changes.last_mut()) {
        let before = versions.entry_change(&change.id).and_then(|changed| changed.before);
        change.before = before.map(RecordSets::into_vec);
    }
    Ok(())
}

/// Whether a proposal removes a name, and gives its records to another name.
fn is_renamed(proposed: &CandidateChange, entry: &ProposedEntry, present: &[RecordSet]) -> bool {
    entry.sets.is_empty() && proposed.entries.iter().any(|(other, _)| other.sets == present)
}

/// The numbers of the changes that are undone, because records of a type return to an earlier version.
fn find_undone_changes(
    changes: &[EarlierChange],
    sets: &[RecordSet],
    counts_removals: bool,
) -> Vec<usize> {
    let present = &changes[0].after;
    // Records that make room for records of another type are not missing by oversight.
    let has_new_type = sets.iter().any(|set| find_record_set(present, set.rtype).is_none());

    let mut undone = Vec::new();
    for rtype in EntryDelta::new(present, sets).types() {
        let wanted = find_record_set(sets, rtype);
        if wanted.is_none() && (!counts_removals || has_new_type) {
            continue;
        }

        // The TTL matters only if nothing else changes.
        let is_about_ttl = rdata_of_type(present, rtype) == rdata_of_type(sets, rtype);
        let differs = |first: &[RecordSet], other: &[RecordSet]| match is_about_ttl {
            true => find_record_set(first, rtype) != find_record_set(other, rtype),
            false => rdata_of_type(first, rtype) != rdata_of_type(other, rtype),
        };

        let mut since = Vec::new();
        for (nth, change) in changes.iter().enumerate() {
            let Some(before) = &change.before else { break };
            if differs(before, &change.after) {
                since.push(nth);
            }
            if !differs(before, sets) {
                undone.append(&mut since);
                break;
            }
        }
    }
    undone
}

fn rdata_of_type(sets: &[RecordSet], rtype: RecordType) -> Option<&[Rdata]> {
    find_record_set(sets, rtype).map(|set| &set.rdata[..])
}
