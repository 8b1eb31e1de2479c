//! Compares a page with a zone file, entry by entry.

use std::collections::{BTreeMap, BTreeSet};

use super::entry;
use crate::{
    api::{change::Line, error::action::ActionError},
    governance::owners::recorded_name,
    id::Id,
    page::{
        change::ChangeKind,
        entry::{RecordSet, RecordSets},
        name::{Name, Owner},
        record::RecordType,
    },
    text::change::diff::record_texts,
};

/// One entry, before and after.
#[derive(Debug, PartialEq, Eq)]
pub struct Differing {
    pub owner: Owner,
    pub before: Vec<RecordSet>,
    /// Valid for the owner and the page (P8); empty when the entry is deleted.
    pub after: Vec<RecordSet>,
}

/// The differences between a page and a zone file.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Difference {
    /// Sorted by owner.
    pub entries: Vec<Differing>,
    /// Links to subpages that are missing from the zone file. They stay.
    pub kept: Vec<Owner>,
    /// For the entries that are not simply proposed on their newest version.
    pub constraints: BTreeMap<Owner, Constraint>,
}

/// How the change of an entry has to be proposed.
#[derive(Debug, PartialEq, Eq)]
pub struct Constraint {
    /// Adjacent entries of one group are proposed together or not at all.
    pub group: usize,
    /// The version that the change was made from. It may be an open operation (G10).
    pub parent: Id,
    /// The author's open operations that lead to `parent`. They join the batch, so that one vote covers all of them.
    pub earlier: Vec<Id>,
}

impl Difference {
    /// Whether the entry at this position belongs to the group of the entry before it.
    fn continues_group(&self, at: usize) -> bool {
        let group = |at: usize| Some(self.constraints.get(&self.entries.get(at)?.owner)?.group);
        at > 0 && group(at).is_some() && group(at) == group(at - 1)
    }

    /// How many entries are proposed with so many free slots.
    pub fn fitting(&self, slots: usize) -> usize {
        (0..=slots.min(self.entries.len())).rfind(|at| !self.continues_group(*at)).unwrap_or(0)
    }

    /// The number of groups that begin at this position or later.
    pub fn groups_from(&self, start: usize) -> usize {
        (start..self.entries.len()).filter(|at| !self.continues_group(*at)).count()
    }
}

/// Compares a page's contents with a zone file's. A file without any record of an owner leaves the owners as they are.
///
/// # Errors
/// If the file needs a change of a link.
pub fn compare(
    page: &Name,
    present: Vec<(Owner, Vec<RecordSet>)>,
    zone: Vec<(Owner, RecordSets)>,
) -> Result<Difference, ActionError> {
    let mut present: BTreeMap<Owner, Vec<RecordSet>> = present.into_iter().collect();
    if !zone.iter().any(|(owner, _)| recorded_name(owner).is_some()) {
        present.retain(|owner, _| recorded_name(owner).is_none());
    }
    let mut difference = Difference::default();
    for (owner, after) in zone {
        let before = present.remove(&owner).unwrap_or_default();
        let after = keep_link(page, &owner, &before, after.into_vec(), &mut difference.kept)?;
        if before != after {
            difference.entries.push(Differing { owner, before, after });
        }
    }
    for (owner, before) in present {
        if entry::linked(&before).is_some() {
            difference.kept.push(owner);
            continue;
        }
        difference.entries.push(Differing { owner, before, after: Vec::new() });
    }
    difference.entries.sort_unstable_by(|a, b| a.owner.cmp(&b.owner));
    difference.kept.sort_unstable();
    Ok(difference)
}

/// The record sets of a zone file for one owner, with the page's link to a subpage kept.
fn keep_link(
    page: &Name,
    owner: &Owner,
    before: &[RecordSet],
    mut after: Vec<RecordSet>,
    kept: &mut Vec<Owner>,
) -> Result<Vec<RecordSet>, ActionError> {
    let Some(present) = entry::linked(before) else { return Ok(after) };
    match entry::linked(&after) {
        Some(same) if same == present => return Ok(after),
        Some(_) => return Err(ActionError::ZoneFileRelinks { owner: owner.clone() }),
        None => {}
    }
    after.extend(before.iter().filter(|set| set.rtype == RecordType::PAGE).cloned());
    after.sort_unstable_by_key(|set| set.rtype);
    kept.push(owner.clone());
    RecordSets::admit(after, owner, page)
        .map(RecordSets::into_vec)
        .map_err(|_| ActionError::ZoneFileFillsLink { owner: owner.clone() })
}

impl Differing {
    /// Removed records, then added records.
    pub fn lines(&self) -> Vec<Line> {
        let before = record_lines(&self.owner, &self.before);
        let after = record_lines(&self.owner, &self.after);
        let line = |kind, text: &String| Line { kind: Some(kind), text: text.clone() };
        let gone = before.difference(&after).map(|text| line(ChangeKind::Removed, text));
        gone.chain(after.difference(&before).map(|text| line(ChangeKind::Added, text))).collect()
    }
}

fn record_lines(owner: &Owner, sets: &[RecordSet]) -> BTreeSet<String> {
    record_texts(owner, sets).into_iter().map(|(_, text)| text).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::page::zonefile;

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
        entry::link(&mut link, Id::hash(&[b"ff"])).unwrap();
        entries.push((Owner::parse("ff", &ct()).unwrap(), link));
        entries
    }

    fn check(before: &str, after: &str, expect: &[&str]) {
        let difference = compare(&ct(), page(before), zone(after)).unwrap();
        let lines =
            crate::util::plural::texts(difference.entries.iter().flat_map(Differing::lines));
        assert_eq!(lines, expect);
        assert_eq!(difference.kept, [Owner::parse("ff", &ct()).unwrap()]);
    }

    #[test]
    fn a_group_is_proposed_whole_or_not_at_all() {
        let mut difference = Difference::default();
        for (name, group) in [("a", 0), ("b", 1), ("c", 1), ("d", 1)] {
            let owner = Owner::parse(name, &ct()).unwrap();
            let constraint = Constraint { group, parent: Id::ZERO, earlier: Vec::new() };
            difference.constraints.insert(owner.clone(), constraint);
            difference.entries.push(Differing { owner, before: Vec::new(), after: Vec::new() });
        }
        assert_eq!([0, 1, 3, 4, 9].map(|slots| difference.fitting(slots)), [0, 1, 1, 4, 4]);
        assert_eq!([0, 1, 4].map(|start| difference.groups_from(start)), [2, 1, 0]);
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
        assert_eq!(compare(&ct(), page(""), zone(&same)), Ok(Difference::default()));
    }
}
