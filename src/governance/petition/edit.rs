//! The change that a petition requests, as opposed to the whole entry that it holds (G13).
//!
//! The entry may change while the petition waits. So a petition says in its message which record sets its author changed,
//! and only these changes are applied to the present entry. `Edit::infer` finds them for a petition that does not say so.

use std::collections::BTreeSet;

use djdns_base::util::sort::CompactSort;
use djdns_page::{
    delta::find_record_set, entry::RecordSet, record::RecordType, zonefile::TTL_DEFAULT,
};
use serde::{Deserialize, Serialize};

/// The changes that a petition requests, by ascending record type. The records are in the petition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Edit(pub(super) Vec<RecordSetEdit>);

/// The change of one record set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RecordSetEdit {
    pub rtype: RecordType,
    /// The positions of the added records in the petition's set. `None` replaces or deletes the set.
    pub added: Option<Vec<usize>>,
    /// Whether the author chose the TTL. Otherwise an existing set keeps its TTL.
    pub sets_ttl: bool,
}

/// A version of an entry, as a host knows it.
pub struct EntryVersion {
    pub sets: Vec<RecordSet>,
    /// Whether it was written after the petition arrived.
    pub is_later: bool,
}

impl Edit {
    pub const NONE: Edit = Edit(Vec::new());

    /// The edit that makes `after` from `before`. With `adds`, a new set is added to a set that appears meanwhile.
    pub fn from_diff(before: &[RecordSet], after: &[RecordSet], adds: bool) -> Edit {
        let types: BTreeSet<RecordType> = before.iter().chain(after).map(|set| set.rtype).collect();
        let step = |rtype| {
            let old = find_record_set(before, rtype);
            let new = find_record_set(after, rtype);
            let old_data = old.map_or(&[][..], |old| &old.rdata);
            let grown = new.filter(|new| {
                (adds || old.is_some()) && old_data.iter().all(|data| new.rdata.contains(data))
            });
            let added = grown.map(|new| {
                (0..new.rdata.len()).filter(|n| !old_data.contains(&new.rdata[*n])).collect()
            });
            let old_ttl = old.map_or(TTL_DEFAULT, |old| old.ttl);
            let sets_ttl = new.is_some_and(|new| new.ttl != old_ttl);
            (old != new).then_some(RecordSetEdit { rtype, added, sets_ttl })
        };
        Edit(types.into_iter().filter_map(step).collect())
    }

    /// One edit for several edits in a row, each with the record sets of its petition. `result` are the record sets after all of them.
    ///
    /// A type that any edit replaces stays replaced. So the result is the same if an earlier edit is granted after all.
    pub fn combine(edits: &[(&Edit, &Vec<RecordSet>)], result: &[RecordSet]) -> Edit {
        let mut steps: Vec<RecordSetEdit> = Vec::new();
        for (edit, asked) in edits {
            for step in &edit.0 {
                let step = step.rebase(asked, result);
                match steps.binary_search_by_key(&step.rtype, |earlier| earlier.rtype) {
                    Ok(place) => steps[place].merge_later_edit(step),
                    Err(place) => steps.insert(place, step),
                }
            }
        }
        Edit(steps)
    }

    /// The present entry with the requested changes. `asked` are the record sets of the petition.
    pub fn apply(&self, asked: &[RecordSet], present: &[RecordSet]) -> Vec<RecordSet> {
        let mut sets = present.to_vec();
        for RecordSetEdit { rtype, added, sets_ttl } in &self.0 {
            sets.retain(|set| set.rtype != *rtype);
            let Some(new) = find_record_set(asked, *rtype) else { continue };
            let old = find_record_set(present, *rtype);
            let rdata = match added {
                None => new.rdata.clone(),
                Some(added) => {
                    let added = added.iter().filter_map(|n| new.rdata.get(*n));
                    let all = old.into_iter().flat_map(|old| &old.rdata).chain(added);
                    Vec::from_iter(all.cloned().collect::<BTreeSet<_>>())
                }
            };
            let ttl = old.filter(|_| !sets_ttl).map_or(new.ttl, |old| old.ttl);
            sets.extend((!rdata.is_empty()).then_some(RecordSet { rtype: *rtype, ttl, rdata }));
        }
        sets.sort_compact_by_key(|set| set.rtype);
        sets
    }

    /// Finds the edit of a petition that states none. `versions` begins with the present entry, and goes back as far as the
    /// log does. `is_complete` reports afterwards whether it has reached the first version.
    ///
    /// The author saw the newest earlier version from which one command leads to `asked`. Returns `None` if the petition
    /// might remove records that its author did not see.
    pub fn infer(
        asked: &[RecordSet],
        versions: impl IntoIterator<Item = EntryVersion>,
        is_complete: impl FnOnce() -> bool,
    ) -> Option<Edit> {
        let mut present = None;
        let mut newest = None;
        for EntryVersion { sets, is_later } in versions {
            let present = present.get_or_insert_with(|| sets.clone());
            if is_later {
                continue;
            }
            let edit = Edit::from_diff(&sets, asked, false);
            if edit.is_one_command(asked) {
                return edit.reject_if_ambiguous(asked, &sets, present);
            }
            newest.get_or_insert((edit, sets));
        }
        let present = present?;
        // No version fits. If the first version was reached, the author saw the newest earlier version.
        match newest.filter(|_| is_complete()) {
            Some((edit, seen)) => edit.reject_if_ambiguous(asked, &seen, &present),
            None => {
                let edit = Edit::from_diff(&present, asked, false);
                let is_harmless = |step: &RecordSetEdit| {
                    step.added.is_some() || find_record_set(&present, step.rtype).is_none()
                };
                edit.0.iter().all(is_harmless).then_some(edit)
            }
        }
    }

    /// Whether one `set`, `add` or `delete` makes this edit.
    fn is_one_command(&self, asked: &[RecordSet]) -> bool {
        match &self.0[..] {
            [] => false,
            [RecordSetEdit { added: Some(added), .. }] => added.len() <= 1,
            [RecordSetEdit { rtype, .. }] => {
                find_record_set(asked, *rtype).is_none_or(|set| set.rdata.len() == 1)
            }
            _ => asked.is_empty(),
        }
    }

    /// `set` and `add` make the same new record set, but differ once other records of that type have appeared.
    fn reject_if_ambiguous(
        self,
        asked: &[RecordSet],
        seen: &[RecordSet],
        present: &[RecordSet],
    ) -> Option<Edit> {
        let is_ambiguous = |RecordSetEdit { rtype, .. }: &RecordSetEdit| {
            let now = find_record_set(present, *rtype);
            find_record_set(seen, *rtype).is_none()
                && now.is_some()
                && now != find_record_set(asked, *rtype)
        };
        (!self.0.iter().any(is_ambiguous)).then_some(self)
    }
}

impl RecordSetEdit {
    /// The same step for a petition that has the record sets `to` in place of `from`.
    fn rebase(&self, from: &[RecordSet], to: &[RecordSet]) -> RecordSetEdit {
        let (Some(added), Some(from), Some(to)) =
            (&self.added, find_record_set(from, self.rtype), find_record_set(to, self.rtype))
        else {
            return RecordSetEdit { added: None, ..self.clone() };
        };

        let records = added.iter().filter_map(|place| from.rdata.get(*place));
        let places = records.filter_map(|record| to.rdata.iter().position(|rdata| rdata == record));
        RecordSetEdit { added: Some(places.collect()), ..self.clone() }
    }

    /// Includes a later step of the same type and petition.
    fn merge_later_edit(&mut self, later: RecordSetEdit) {
        self.sets_ttl |= later.sets_ttl;
        self.added = self.added.take().zip(later.added).map(|(mut added, more)| {
            added.extend(more);
            added.sort_compact();
            added.dedup();
            added
        });
    }
}

#[cfg(test)]
mod tests {
    use djdns_page::entry::Rdata;

    use super::*;

    /// Record sets from a text such as `a12 t3/60`: A records 1 and 2, and the TXT record 3 with a TTL of 60.
    fn sets(text: &str) -> Vec<RecordSet> {
        let set = |word: &str| {
            let (word, ttl) = word
                .split_once('/')
                .map_or((word, TTL_DEFAULT), |(word, ttl)| (word, ttl.parse().unwrap()));
            let rtype = if word.starts_with('a') { RecordType::A } else { RecordType::TXT };
            RecordSet {
                rtype,
                ttl,
                rdata: word.bytes().skip(1).map(|n| Rdata([n].into())).collect(),
            }
        };
        text.split_whitespace().map(set).collect()
    }

    /// G13 accepts: only the requested change, whatever has happened to the entry since.
    #[test]
    fn a_stated_edit_changes_only_what_was_requested() {
        for (seen, asked, adds, present, expect) in [
            ("", "t1", false, "a1", "a1 t1"),
            ("", "a2", false, "a1/60", "a2/60"),
            ("", "a2", true, "a1/60", "a12/60"),
            ("a1", "a13", true, "a2 t1", "a23 t1"),
            ("a1 t1", "a2 t1", false, "a1", "a2"),
            ("a1 t1", "t1", false, "a1 t2", "t2"),
            ("a1", "", false, "a1 t1", "t1"),
            ("a1", "a1/60", false, "a12", "a12/60"),
            ("a1", "a1/60", false, "t1", "t1"),
        ] {
            let edit = Edit::from_diff(&sets(seen), &sets(asked), adds);
            assert_eq!(edit.apply(&sets(asked), &sets(present)), sets(expect), "{seen} to {asked}");
        }
    }

    /// G13 accepts: one edit for two changes in a row, on an entry that has changed since.
    #[test]
    fn a_combined_edit_does_what_its_edits_do_in_a_row() {
        for (first, second, present, expect) in [
            ("a13", "a123", "a4", "a234"),
            ("a13", "a12", "a13", "a12"),
            ("a2", "a23", "a4", "a23"),
            ("a1 t1", "a2", "a1 t1", "a2"),
        ] {
            let first = sets(first);
            let second = sets(second);
            let earlier = Edit::from_diff(&sets("a1"), &first, false);
            let later = Edit::from_diff(&first, &second, false);

            let edit = Edit::combine(&[(&earlier, &first), (&later, &second)], &second);
            assert_eq!(edit.apply(&second, &sets(present)), sets(expect));
        }
    }

    /// G13 refuses: a petition without an edit that might remove records which its author did not see.
    #[test]
    fn an_edit_is_inferred_from_earlier_versions() {
        // The versions are newest first. `!` marks those written after the petition arrived.
        for (asked, versions, is_complete, expect) in [
            ("t1", &["a1", ""][..], true, Some("a1 t1")),
            ("t1", &["!a1 t1", "!a1", ""], true, Some("a1 t1")),
            ("t1", &["a1 t1", "a1", ""], true, Some("t1")),
            ("a2", &["a1", ""], true, Some("a2")),
            ("a2", &["!a1", ""], true, None),
            ("a13", &["a12", "a1"], true, Some("a123")),
            ("", &["!a1 t1", "a1"], true, Some("t1")),
            ("a2 t2", &["a1 t1"], true, Some("a2 t2")),
            ("t1", &["a1"], false, None),
            ("a1 t1", &["!a1"], false, Some("a1 t1")),
        ] {
            let version = |text: &&str| EntryVersion {
                sets: sets(text.trim_start_matches('!')),
                is_later: text.starts_with('!'),
            };
            let edit = Edit::infer(&sets(asked), versions.iter().map(version), || is_complete);
            let after = edit.map(|edit| edit.apply(&sets(asked), &version(&versions[0]).sets));
            assert_eq!(after, expect.map(sets), "{asked} on {versions:?}");
        }
    }
}
