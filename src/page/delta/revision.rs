//! A name as its author has revised it in a form, and how that combines with the changes of other members.
//!
//! She has decided on each record that her open change or her input adds or removes, and on each TTL that they change. All other records
//! and TTLs stay as they are now.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{
    delta::find_record_set,
    entry::{Rdata, RecordSet},
    record::RecordType,
    zonefile::TTL_DEFAULT,
};

/// The state of a name from which a revision starts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevisionBasis {
    pub served: Vec<RecordSet>,
    /// The records that the author sees: the served records with her open change.
    pub shown: Vec<RecordSet>,
}

/// The records that an author has seen, and the records that she wants.
#[derive(Clone, Debug)]
pub struct Revision {
    pub basis: RevisionBasis,
    pub wanted: Vec<RecordSet>,
}

/// Another member has changed records of this type that the author changes too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RevisionConflict(pub RecordType);

impl Revision {
    /// The present records with the author's decisions.
    pub fn merge(&self, present: &[RecordSet]) -> Result<Vec<RecordSet>, RevisionConflict> {
        let all = self.basis.served.iter().chain(&self.basis.shown).chain(&self.wanted);
        let types: BTreeSet<RecordType> = all.chain(present).map(|set| set.rtype).collect();

        let mut merged = Vec::new();
        for rtype in types {
            let versions = SetVersions {
                served: find_record_set(&self.basis.served, rtype),
                shown: find_record_set(&self.basis.shown, rtype),
                wanted: find_record_set(&self.wanted, rtype),
                present: find_record_set(present, rtype),
            };
            if versions.has_record_conflict() || versions.has_ttl_conflict() {
                return Err(RevisionConflict(rtype));
            }

            let rdata = versions.merge_records();
            if !rdata.is_empty() {
                merged.push(RecordSet { rtype, ttl: versions.merge_ttl(), rdata });
            }
        }
        Ok(merged)
    }
}

/// The versions of one record set.
struct SetVersions<'a> {
    served: Option<&'a RecordSet>,
    shown: Option<&'a RecordSet>,
    wanted: Option<&'a RecordSet>,
    present: Option<&'a RecordSet>,
}

fn records_of(set: Option<&RecordSet>) -> &[Rdata] {
    set.map_or(&[], |set| &set.rdata)
}

fn has_record(set: Option<&RecordSet>, record: &Rdata) -> bool {
    records_of(set).binary_search(record).is_ok()
}

impl SetVersions<'_> {
    fn has_decided_on(&self, record: &Rdata) -> bool {
        let is_shown = has_record(self.shown, record);
        is_shown != has_record(self.served, record) || is_shown != has_record(self.wanted, record)
    }

    fn merge_records(&self) -> Vec<Rdata> {
        let hers = records_of(self.wanted).iter().filter(|record| self.has_decided_on(record));
        let others = records_of(self.present).iter().filter(|record| !self.has_decided_on(record));
        let merged: BTreeSet<&Rdata> = hers.chain(others).collect();
        merged.into_iter().cloned().collect()
    }

    /// Whether a record that she removes or replaces is gone, and the other member has done something else with it than she does.
    fn has_record_conflict(&self) -> bool {
        let is_gone =
            |record: &&Rdata| !has_record(self.wanted, record) && !has_record(self.present, record);
        let is_foreign = |record: &Rdata| {
            [self.served, self.shown, self.wanted].iter().all(|set| !has_record(*set, record))
        };
        let is_pending =
            |record: &Rdata| !has_record(self.shown, record) && !has_record(self.present, record);

        let known = records_of(self.served).iter().chain(records_of(self.shown));
        let gone: Vec<&Rdata> = known.filter(is_gone).collect();
        let is_replaced = !gone.is_empty() && records_of(self.present).iter().any(is_foreign);

        let was_served_and_shown =
            |record: &&Rdata| has_record(self.served, record) && has_record(self.shown, record);
        let revives =
            gone.iter().any(was_served_and_shown) && records_of(self.wanted).iter().any(is_pending);
        is_replaced || revives
    }

    /// The TTL that she wants, if she has chosen it.
    fn chosen_ttl(&self) -> Option<u32> {
        let mut earlier = self.served.iter().chain(&self.shown).map(|set| set.ttl).peekable();
        let wanted = self.wanted?.ttl;
        let is_chosen = match earlier.peek() {
            Some(_) => earlier.any(|ttl| ttl != wanted),
            None => wanted != TTL_DEFAULT,
        };
        is_chosen.then_some(wanted)
    }

    fn merge_ttl(&self) -> u32 {
        let kept = self.present.or(self.wanted).map_or(TTL_DEFAULT, |set| set.ttl);
        self.chosen_ttl().unwrap_or(kept)
    }

    fn has_ttl_conflict(&self) -> bool {
        if self.chosen_ttl().is_none() {
            return false;
        }
        let Some(present) = self.present else {
            // The records whose TTL she changes are gone.
            return self.served.is_some() && self.merge_records().is_empty();
        };
        [self.served, self.shown, self.wanted].iter().flatten().all(|set| set.ttl != present.ttl)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A set of addresses such as `12/60`: the records 1 and 2, with a TTL of 60. An empty text is no set.
    fn sets(text: &str) -> Vec<RecordSet> {
        let (records, ttl) = text.split_once('/').unwrap_or((text, "3600"));
        let rdata: Vec<Rdata> =
            records.bytes().map(|last| Rdata([10, 0, 0, last].into())).collect();
        let set = RecordSet { rtype: RecordType::A, ttl: ttl.parse().unwrap(), rdata };
        Vec::from_iter((!text.is_empty()).then_some(set))
    }

    fn check([served, shown, wanted, present]: [&str; 4], expected: Option<&str>) {
        let basis = RevisionBasis { served: sets(served), shown: sets(shown) };
        let merged = Revision { basis, wanted: sets(wanted) }.merge(&sets(present));
        assert_eq!(merged.ok(), expected.map(sets), "{served} {shown} {wanted} {present}");
    }

    #[test]
    fn without_other_changes_she_gets_what_she_sees() {
        check(["12", "12", "13/60", "12"], Some("13/60"));
        check(["1", "2", "3", "2"], Some("3"));
        check(["1", "2", "1", "2"], Some("1"));
        check(["", "", "1", ""], Some("1"));
        check(["1", "1", "", "1"], Some(""));
    }

    #[test]
    fn what_she_left_alone_stays_as_another_member_set_it() {
        check(["12", "12", "13", "124/60"], Some("134/60"));
        check(["12", "12", "13", "2"], Some("3"));
        check(["1", "1", "1", ""], Some(""));
        check(["1", "1", "1/60", "12"], Some("12/60"));
        check(["", "", "1", "2/60"], Some("12/60"));
    }

    #[test]
    fn her_open_change_counts_after_it_has_lost() {
        check(["1", "12", "123", "14"], Some("1234"));
        check(["1", "1/60", "12/60", "1"], Some("12/60"));
    }

    #[test]
    fn the_same_change_is_no_conflict() {
        check(["1", "1", "2", "2"], Some("2"));
        check(["12", "12", "1", "1"], Some("1"));
        check(["1", "1", "1/60", "1/60"], Some("1/60"));
    }

    #[test]
    fn another_change_of_what_she_changes_is_a_conflict() {
        check(["1", "1", "2", "3"], None);
        check(["1", "1", "2", ""], None);
        check(["1", "1", "", "3"], None);
        check(["1", "2", "2", "3"], None);
        check(["1", "1", "1/60", "1/300"], None);
        check(["1", "1", "1/60", ""], None);
    }
}
