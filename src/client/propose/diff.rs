//! Compares a page with a zone file, entry by entry.

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::{change::DiffLine, error::action::ActionError, text::change::diff::format_records};
use djdns_base::{key::PublicKey, util::sort::CompactSort};
use djdns_governance::owners::{OwnerRecord, owned_name_for_record};
use djdns_page::{
    change::ChangeKind,
    delta::find_record_set,
    entry::{Rdata, RecordSet, RecordSets},
    name::{Name, Owner},
    rdata::lowercase_names,
    record::RecordType,
};

use super::entry;

/// One entry, before and after.
#[derive(Debug, PartialEq, Eq)]
pub struct EntryDiff {
    pub owner: Owner,
    pub before: Vec<RecordSet>,
    /// Valid for the owner and the page (P8); empty when the entry is deleted.
    pub after: Vec<RecordSet>,
}

/// The differences between a page and a zone file.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct ZoneFileDiff {
    /// Sorted by owner. An entry of [`CurrentEntries::open`] is listed even if it equals the file.
    pub entries: Vec<EntryDiff>,
    /// Links to subpages that are missing from the zone file. They stay.
    pub kept: Vec<Owner>,
    /// The other names with records that are missing from the file, and stay.
    pub spared: Vec<Owner>,
    /// The number of names in the page.
    pub names: usize,
    /// Whether the file says nothing about the records that it lacks.
    pub only_adds: bool,
    /// The names that the author has only proposed. Their deletion loses nothing.
    pub unserved: Vec<Owner>,
}

/// A page with the open changes of an author that a zone file replaces.
pub(crate) struct CurrentEntries {
    pub entries: BTreeMap<Owner, Vec<RecordSet>>,
    /// The names of these changes, sorted.
    pub open: Vec<Owner>,
}

/// The records that a zone file deletes by lacking them. Links always stay.
#[derive(Clone, Copy)]
pub(crate) enum DeletionPolicy {
    Everything,
    /// Neither djdns's own types, nor the names that another key than `requester` owns (G15).
    Ordinary {
        requester: Option<PublicKey>,
    },
}

impl DeletionPolicy {
    /// Whether a record set stays although the file lacks it.
    fn keeps_missing_set(self, set: &RecordSet) -> bool {
        matches!(self, DeletionPolicy::Ordinary { .. }) && set.rtype.is_private()
    }

    /// Whether a file with these records of a name agrees with the served records.
    pub(crate) fn leaves_unchanged(self, served: &[RecordSet], in_file: &[RecordSet]) -> bool {
        let in_file = keep_spelling(served, in_file.to_vec());
        let stays = |set: &RecordSet| {
            in_file.contains(set) || self.keeps_missing_set(set) || set.rtype == RecordType::PAGE
        };
        in_file.iter().all(|set| served.contains(set)) && served.iter().all(stays)
    }
}

/// Compares a page's contents with a zone file's. A file without any record of an owner leaves the owners as they are.
///
/// # Errors
/// If the file needs a change of a link, or of records outside its scope.
pub(crate) fn diff_page_with_zone(
    page: &Name,
    present: CurrentEntries,
    zone: Vec<(Owner, RecordSets)>,
    scope: DeletionPolicy,
) -> Result<ZoneFileDiff, ActionError> {
    let CurrentEntries { mut entries, open } = present;
    let granted = names_with_owner(&entries, scope);
    let is_everything = matches!(scope, DeletionPolicy::Everything);
    let deletes_owners =
        is_everything && zone.iter().any(|(owner, _)| owned_name_for_record(owner).is_some());

    let names = entries.values().filter(|sets| !sets.is_empty()).count();
    let mut difference = ZoneFileDiff { names, ..ZoneFileDiff::default() };
    for (owner, after) in zone {
        let before = entries.remove(&owner).unwrap_or_default();
        let after = keep_spelling(&before, after.into_vec());
        let mut after = preserve_subpage_link(page, &owner, &before, after, &mut difference.kept)?;

        for set in before.iter().filter(|set| scope.keeps_missing_set(set)) {
            let Err(place) = after.binary_search_by_key(&set.rtype, |other| other.rtype) else {
                continue;
            };
            if find_record_set(&after, RecordType::CNAME).is_some() {
                return Err(ActionError::ZoneFileDisplaces { owner, rtype: set.rtype });
            }
            after.insert(place, set.clone());
            difference.spared.push(owner.clone());
        }

        if before != after || open.binary_search(&owner).is_ok() {
            difference.entries.push(EntryDiff { owner, before, after });
        }
    }

    for (owner, before) in entries {
        if owned_name_for_record(&owner).is_some() && !deletes_owners {
            continue;
        }
        if entry::linked_page(&before).is_some() {
            difference.kept.push(owner);
            continue;
        }

        let is_granted = std::iter::successors(Some(owner.clone()), Owner::parent)
            .any(|above| granted.contains(&above));
        let mut after = before.clone();
        after.retain(|set| is_granted || scope.keeps_missing_set(set));
        if !after.is_empty() {
            difference.spared.push(owner.clone());
        }
        if before != after || before.is_empty() {
            difference.entries.push(EntryDiff { owner, before, after });
        }
    }

    difference.entries.sort_compact_by(|a, b| a.owner.cmp(&b.owner));
    difference.kept.sort_compact();
    difference.spared.sort_compact();
    difference.spared.dedup();
    Ok(difference)
}

/// The records of a file, spelled like the present records from which they differ only in the letter case of a name.
pub(super) fn keep_spelling(present: &[RecordSet], mut in_file: Vec<RecordSet>) -> Vec<RecordSet> {
    for set in &mut in_file {
        let rtype = set.rtype;
        let Some(old) = find_record_set(present, rtype).filter(|old| old.rdata != set.rdata) else {
            continue;
        };

        let lowercase = |data: &Rdata| lowercase_names(rtype, &data.0);
        let spellings: BTreeMap<Vec<u8>, &Rdata> =
            old.rdata.iter().map(|data| (lowercase(data), data)).collect();
        for data in &mut set.rdata {
            if let Some(spelling) = spellings.get(&lowercase(data)) {
                data.clone_from(spelling);
            }
        }
        set.rdata.sort_compact();
        set.rdata.dedup();
    }
    in_file
}

/// The names that stay with the names below them, because they have an owner.
fn names_with_owner(
    entries: &BTreeMap<Owner, Vec<RecordSet>>,
    scope: DeletionPolicy,
) -> BTreeSet<Owner> {
    let mut granted = BTreeSet::new();
    let DeletionPolicy::Ordinary { requester } = scope else { return granted };

    for (owner, sets) in entries {
        if let Some(name) = owned_name_for_record(owner)
            && OwnerRecord::from_record_sets(sets)
                .is_some_and(|record| Some(record.key) != requester)
        {
            granted.insert(name);
        }
    }
    granted
}

/// The record sets of a zone file for one owner, with the page's link to a subpage kept.
fn preserve_subpage_link(
    page: &Name,
    owner: &Owner,
    before: &[RecordSet],
    mut after: Vec<RecordSet>,
    kept: &mut Vec<Owner>,
) -> Result<Vec<RecordSet>, ActionError> {
    let Some(present) = entry::linked_page(before) else { return Ok(after) };
    match entry::linked_page(&after) {
        Some(same) if same == present => return Ok(after),
        Some(_) => return Err(ActionError::ZoneFileRelinks { owner: owner.clone() }),
        None => {}
    }
    after.extend(before.iter().filter(|set| set.rtype == RecordType::PAGE).cloned());
    after.sort_compact_by_key(|set| set.rtype);
    kept.push(owner.clone());
    RecordSets::admit(after, owner, page)
        .map(RecordSets::into_vec)
        .map_err(|_| ActionError::ZoneFileFillsLink { owner: owner.clone() })
}

impl EntryDiff {
    /// Removed records, then added records.
    pub(crate) fn to_diff_lines(&self) -> Vec<DiffLine> {
        let before = format_record_lines(&self.owner, &self.before);
        let after = format_record_lines(&self.owner, &self.after);
        let line = |kind, text: &String| DiffLine { kind: Some(kind), text: text.clone() };
        let gone = before.difference(&after).map(|text| line(ChangeKind::Removed, text));
        gone.chain(after.difference(&before).map(|text| line(ChangeKind::Added, text))).collect()
    }
}

fn format_record_lines(owner: &Owner, sets: &[RecordSet]) -> BTreeSet<String> {
    format_records(owner, sets).into_iter().map(|(_, text)| text).collect()
}

#[cfg(test)]
mod tests {
    use djdns_base::id::Id;
    use djdns_page::zonefile;

    use super::*;

    fn compare(
        page: &Name,
        entries: Vec<(Owner, Vec<RecordSet>)>,
        zone: Vec<(Owner, RecordSets)>,
    ) -> Result<ZoneFileDiff, ActionError> {
        let present = CurrentEntries { entries: entries.into_iter().collect(), open: Vec::new() };
        diff_page_with_zone(page, present, zone, DeletionPolicy::Ordinary { requester: None })
    }

    fn ct() -> Name {
        Name::parse("ct").unwrap()
    }

    fn zone(text: &str) -> Vec<(Owner, RecordSets)> {
        let text = format!("$ORIGIN ct.\n$TTL 60\n{text}");
        zonefile::read(text.as_bytes(), &ct(), &mut |_| {}).unwrap().entries
    }

    /// A page with these records, and a subpage linked at `ff`.
    fn page(text: &str) -> Vec<(Owner, Vec<RecordSet>)> {
        let mut entries: Vec<_> =
            zone(text).into_iter().map(|(owner, sets)| (owner, sets.into_vec())).collect();
        let mut link = Vec::new();
        entry::link_page_id(&mut link, Id::hash(&[b"ff"])).unwrap();
        entries.push((Owner::parse("ff", &ct()).unwrap(), link));
        entries
    }

    fn check(before: &str, after: &str, expect: &[&str]) {
        let difference = compare(&ct(), page(before), zone(after)).unwrap();
        let lines = djdns_base::util::plural::to_strings(
            difference.entries.iter().flat_map(EntryDiff::to_diff_lines),
        );
        assert_eq!(lines, expect);
        assert_eq!(difference.kept, [Owner::parse("ff", &ct()).unwrap()]);
    }

    #[test]
    fn only_changed_records_are_listed() {
        check("a A 192.0.2.1\n", "a A 192.0.2.1\n", &[]);
        check("", "a A 192.0.2.1\n", &["+ a 60 A 192.0.2.1"]);
        check("a A 192.0.2.1\n", "", &["- a 60 A 192.0.2.1"]);
        check(
            "b TXT x\na A 192.0.2.1\na A 192.0.2.2\n",
            "b TXT y\na A 192.0.2.2\na 60 MX 10 b\n",
            &["- a 60 A 192.0.2.1", "+ a 60 MX 10 b.ct.", "- b 60 TXT \"x\"", "+ b 60 TXT \"y\""],
        );
        check(
            "a 60 A 192.0.2.1\n",
            "a 61 A 192.0.2.1\n",
            &["- a 60 A 192.0.2.1", "+ a 61 A 192.0.2.1"],
        );
    }

    #[test]
    fn a_link_to_a_subpage_is_never_changed() {
        let check = |text: &str, expect: fn(Owner) -> ActionError| {
            let owner = Owner::parse("ff", &ct()).unwrap();
            assert_eq!(compare(&ct(), page(""), zone(text)), Err(expect(owner)));
        };
        check("ff A 192.0.2.1\n", |owner| ActionError::ZoneFileFillsLink { owner });
        let other = Id::hash(&[b"other"]);
        check(&format!("ff TYPE65280 \\# 32 {other}\n"), |owner| ActionError::ZoneFileRelinks {
            owner,
        });
        let same = format!("ff 3600 TYPE65280 \\# 32 {}\n", Id::hash(&[b"ff"]));
        assert_eq!(
            compare(&ct(), page(""), zone(&same)),
            Ok(ZoneFileDiff { names: 1, ..ZoneFileDiff::default() })
        );
    }
}
