//! Reports on what operations changed, to undo them, and on open operations that propose the same.

use std::collections::BTreeSet;

use djdns_base::{id::Id, util::sort::CompactSort};
use djdns_governance::operation::Change;
use djdns_page::{
    codec,
    entry::{Rdata, RecordSet},
    name::Owner,
    record::RecordType,
};
use serde::{Deserialize, Serialize};

/// An entry that an operation has changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangedEntry {
    pub owner: Owner,
    pub before: Vec<RecordSet>,
    pub after: Vec<RecordSet>,
}

/// An entry without a change.
#[derive(Debug, PartialEq, Eq)]
pub struct RevertedEntry {
    pub sets: Vec<RecordSet>,
    /// Types whose records were changed again since. They stay.
    pub kept: Vec<RecordType>,
}

/// Takes a change out of the present records of an entry. Later changes stay.
pub fn undo_entry_change(changed: &ChangedEntry, now: &[RecordSet]) -> RevertedEntry {
    let mut undone = RevertedEntry { sets: now.to_vec(), kept: Vec::new() };
    for rtype in changed_types(changed) {
        let of = |sets: &[RecordSet]| sets.iter().find(|set| set.rtype == rtype).cloned();
        let before = of(&changed.before);
        let after = of(&changed.after);
        let now = of(now);
        if now == before {
            continue;
        }
        let Some(set) = undo_record_set_change(before, after, now) else {
            undone.kept.push(rtype);
            continue;
        };
        undone.sets.retain(|set| set.rtype != rtype);
        undone.sets.extend(set);
    }
    undone.sets.sort_compact_by_key(|set| set.rtype);
    undone
}

/// The types that a change touched.
pub fn changed_types(changed: &ChangedEntry) -> Vec<RecordType> {
    let ChangedEntry { before, after, .. } = changed;
    let gone = before.iter().filter(|set| !after.contains(set));
    let new = after.iter().filter(|set| !before.contains(set));
    let types: BTreeSet<RecordType> = gone.chain(new).map(|set| set.rtype).collect();
    types.into_iter().collect()
}

/// The records of one type without a change; `None` if a later change touched the same ones.
fn undo_record_set_change(
    before: Option<RecordSet>,
    after: Option<RecordSet>,
    now: Option<RecordSet>,
) -> Option<Option<RecordSet>> {
    if now == after {
        return Some(before);
    }
    let after = after?;
    let mut now = now?;
    let ttl = before.as_ref().map_or(after.ttl, |before| before.ttl);
    if ttl != after.ttl {
        (now.ttl == after.ttl).then_some(())?;
        now.ttl = ttl;
    }
    let before: Vec<Rdata> = before.map_or_else(Vec::new, |before| before.rdata);
    let added = |rdata: &&Rdata| !before.contains(rdata);
    let removed = |rdata: &&Rdata| !after.rdata.contains(rdata);
    let is_there = |rdata: &Rdata| now.rdata.contains(rdata);
    if !after.rdata.iter().filter(added).all(is_there)
        || before.iter().filter(removed).any(is_there)
    {
        return None;
    }
    let stays = |rdata: &&Rdata| before.contains(rdata) || !after.rdata.contains(rdata);
    let mut rdata: BTreeSet<Rdata> = now.rdata.iter().filter(stays).cloned().collect();
    rdata.extend(before.iter().filter(removed).cloned());
    now.rdata = rdata.into_iter().collect();
    // The change left other records of this type, which were removed later.
    (!now.rdata.is_empty()).then_some(Some(now))
}

/// Open operations that propose the same changes as new ones would.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenAlready {
    /// For each change, the operation that proposes it.
    pub operations: Vec<Option<Id>>,
    /// The batch of exactly these operations.
    pub batch: Option<Id>,
}

/// The hash of a change without the version that it replaces.
pub fn fingerprint(change: &Change) -> Id {
    let mut change = change.clone();
    match &mut change {
        Change::SetEntry(set) => set.parent = Id::ZERO,
        Change::SetLink(link) => link.parent = Id::ZERO,
        Change::SetRoster(set) => set.parent = Id::ZERO,
    }
    Id::hash(&[&codec::encode(&change)])
}

#[cfg(test)]
mod tests {
    use djdns_governance::operation::SetEntry;
    use djdns_page::name::Name;

    use super::*;

    #[test]
    fn a_fingerprint_ignores_only_the_version() {
        let of = |owner: &str, parent: &[u8]| {
            let owner = Owner::parse(owner, &Name::root()).unwrap();
            fingerprint(&Change::SetEntry(SetEntry {
                owner,
                parent: Id::hash(&[parent]),
                sets: Vec::new(),
            }))
        };
        assert_eq!(of("a", b"1"), of("a", b"2"));
        assert_ne!(of("a", b"1"), of("b", b"1"));
    }
}
