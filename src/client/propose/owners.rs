//! Keeps the records of owners in step with the proposals of participants (G15).

use std::collections::{BTreeMap, BTreeSet};

use super::diff::{Difference, Differing};
use crate::{
    api::request::Draft,
    client::{Client, Result, signing},
    governance::{
        operation::{Change, SetEntry},
        owners::{direct, record_name, recorded_name},
    },
    key::PublicKey,
    page::{
        name::{Name, Owner},
        origin_version,
    },
};

/// Names in one draft request, each with the record of its owner (choice: the response stays far below the limit of a message).
const NAMES_ASKED: usize = 256;

/// The deletion of the owner's record that goes with a change. `draft` has the changed entry, and then that record.
pub(super) fn ended_record(draft: &Draft, change: &Change) -> Option<SetEntry> {
    let [(version, before), (parent, record)] = &draft.entries[..] else { return None };
    // The deletion would need fewer votes than the removal of a link, and could pass without it.
    let Change::SetEntry(SetEntry { owner: name, sets, .. }) = change else { return None };

    let has_records = !sets.is_empty();
    let is_original = *version == origin_version(&draft.page, name);
    let is_ended =
        !record.is_empty() && direct::ends_record(!before.is_empty(), has_records, is_original);
    let owner = record_name(name, &draft.name).filter(|_| is_ended)?;
    Some(SetEntry { owner, parent: *parent, sets: Vec::new() })
}

/// Adds the removal of the owners of removed names, and keeps the dates in the records of the other owners.
pub(super) fn follow(
    client: &mut Client,
    page: &str,
    name: &Name,
    author: &PublicKey,
    difference: &mut Difference,
) -> Result<()> {
    let entries = &mut difference.entries;
    for entry in entries.iter_mut().filter(|entry| recorded_name(&entry.owner).is_some()) {
        entry.after = direct::rewritten(&entry.before, std::mem::take(&mut entry.after));
    }
    entries.retain(|entry| recorded_name(&entry.owner).is_none() || entry.before != entry.after);
    let written: BTreeSet<&Owner> = entries.iter().map(|entry| &entry.owner).collect();
    let candidates: Vec<(&Differing, Owner)> = entries
        .iter()
        .filter(|entry| entry.before.is_empty() != entry.after.is_empty())
        .filter_map(|entry| Some((entry, record_name(&entry.owner, name)?)))
        .filter(|(entry, record)| entry.after.is_empty() || !written.contains(record))
        .collect();
    let mut ended = BTreeMap::new();
    for part in candidates.chunks(NAMES_ASKED) {
        let names = part.iter().flat_map(|(entry, record)| [entry.owner.clone(), record.clone()]);
        let draft = signing::drafted(client, page, author, names.collect(), 0)?;
        for ((entry, record), read) in part.iter().zip(draft.entries.chunks(2)) {
            let [(version, _), (_, before)] = read else { continue };
            let is_original = *version == origin_version(&draft.page, &entry.owner);
            if !before.is_empty()
                && direct::ends_record(
                    !entry.before.is_empty(),
                    !entry.after.is_empty(),
                    is_original,
                )
            {
                let (owner, before) = (record.clone(), before.clone());
                ended.insert(entry.owner.clone(), Differing { owner, before, after: Vec::new() });
            }
        }
    }
    // Each removal follows its name, so that both get a slot.
    let records: BTreeSet<Owner> = ended.values().map(|record| record.owner.clone()).collect();
    for entry in std::mem::take(entries).into_iter().filter(|entry| !records.contains(&entry.owner))
    {
        let record = ended.remove(&entry.owner);
        entries.extend([entry].into_iter().chain(record));
    }
    Ok(())
}
