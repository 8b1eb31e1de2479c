//! The difference between two versions of an entry, which can be applied to a third version.

pub mod revision;

use serde::{Deserialize, Serialize};

use super::{
    entry::{Rdata, RecordSet},
    record::RecordType,
};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct EntryDelta {
    pub before: Vec<RecordSet>,
    pub after: Vec<RecordSet>,
}

/// The records of one type.
pub fn find_record_set(sets: &[RecordSet], rtype: RecordType) -> Option<&RecordSet> {
    sets.iter().find(|set| set.rtype == rtype)
}

impl EntryDelta {
    pub fn new(before: &[RecordSet], after: &[RecordSet]) -> EntryDelta {
        EntryDelta { before: before.to_vec(), after: after.to_vec() }
    }

    /// The changed types.
    pub fn types(&self) -> Vec<RecordType> {
        let mut types = Vec::new();
        for set in self.before.iter().chain(&self.after) {
            if self.changes_type(set.rtype) && !types.contains(&set.rtype) {
                types.push(set.rtype);
            }
        }
        types
    }

    /// Whether it changes the addresses of the name, or makes the name an alias.
    pub fn changes_addresses(&self) -> bool {
        let types = [RecordType::A, RecordType::AAAA, RecordType::CNAME];
        types.into_iter().any(|rtype| self.changes_type(rtype))
    }

    fn changes_type(&self, rtype: RecordType) -> bool {
        find_record_set(&self.before, rtype) != find_record_set(&self.after, rtype)
    }

    /// Whether the type had records, and all of them stay.
    pub fn keeps_all_records(&self, rtype: RecordType) -> bool {
        let Some(before) = find_record_set(&self.before, rtype) else { return false };
        let Some(after) = find_record_set(&self.after, rtype) else { return false };
        before.rdata.iter().all(|record| after.rdata.binary_search(record).is_ok())
    }

    /// Whether the type gets a new record, and does not only add it to its records. `set` and `add` make the same operation for
    /// the first records of a type, so these replace unless the type is in `added`.
    fn replaces_records(&self, rtype: RecordType, added: &[RecordType]) -> bool {
        let Some(after) = find_record_set(&self.after, rtype) else { return false };
        let Some(before) = find_record_set(&self.before, rtype) else {
            return !added.contains(&rtype);
        };

        let has_new = after.rdata.iter().any(|record| before.rdata.binary_search(record).is_err());
        has_new && !self.keeps_all_records(rtype)
    }

    /// Whether nothing of this change is left to do: each changed type is as wanted in `present`, or after a later change of the
    /// same author, or such a change has retried it, or replaced or deleted its records. The first record of a type may be an addition, so it
    /// replaces nothing.
    pub fn is_settled(&self, present: &[RecordSet], later: &[EntryDelta]) -> bool {
        let settles = |later: &EntryDelta, rtype| {
            later.after.is_empty() && !later.before.is_empty()
                || find_record_set(&later.before, rtype).is_some()
                    && !later.keeps_all_records(rtype)
                || self.is_applied_for_type(rtype, &later.after)
                || later.changes_type(rtype)
                    && self.could_retry_produce(rtype, &later.before, &later.after)
        };

        for rtype in self.types() {
            if !self.is_applied_for_type(rtype, present)
                && !later.iter().any(|later| settles(later, rtype))
            {
                return false;
            }
        }
        // Without its earlier records, a deletion has no known types.
        self.before != self.after || present == self.after
    }

    /// Whether a retry on the records `before` can lead to the records `after`, as an addition or as a replacement.
    fn could_retry_produce(
        &self,
        rtype: RecordType,
        before: &[RecordSet],
        after: &[RecordSet],
    ) -> bool {
        let leads_there = |added: &[RecordType]| {
            self.record_set_after_merge(rtype, before, added).as_ref()
                == find_record_set(after, rtype)
        };
        leads_there(&[]) || leads_there(&[rtype])
    }

    /// Applies the change as its author's last word on each changed type. Only a mere addition keeps the present records.
    pub fn apply(&self, present: &mut Vec<RecordSet>) {
        for rtype in self.types() {
            let changed = self.record_set_after_apply(rtype, present);
            present.retain(|set| set.rtype != rtype);
            present.extend(changed);
        }
        present.sort_by_key(|set| set.rtype);
    }

    /// Makes the change again. A replaced set is replaced again, and an addition or a deletion keeps the records of other changes.
    ///
    /// `added` has the types whose first records were an addition.
    pub fn merge(&self, present: &mut Vec<RecordSet>, added: &[RecordType]) {
        for rtype in self.types() {
            let merged = self.record_set_after_merge(rtype, present, added);
            present.retain(|set| set.rtype != rtype);
            present.extend(merged);
        }
        present.sort_by_key(|set| set.rtype);
    }

    fn record_set_after_merge(
        &self,
        rtype: RecordType,
        present: &[RecordSet],
        added: &[RecordType],
    ) -> Option<RecordSet> {
        let before = find_record_set(&self.before, rtype);
        let after = find_record_set(&self.after, rtype);
        if self.replaces_records(rtype, added) {
            return after.cloned();
        }

        let present = find_record_set(present, rtype);
        let has = |set: Option<&RecordSet>, record: &Rdata| {
            set.is_some_and(|set| set.rdata.binary_search(record).is_ok())
        };

        let mut rdata = present.map_or_default(|set| set.rdata.clone());
        rdata.retain(|record| has(after, record) || !has(before, record));
        for record in after.iter().flat_map(|set| &set.rdata) {
            if !has(before, record) {
                rdata.push(record.clone());
            }
        }
        rdata.sort();
        rdata.dedup();

        let ttl = match (before, after) {
            (Some(before), Some(after)) if before.ttl != after.ttl => after.ttl,
            _ => present.or(after)?.ttl,
        };
        (!rdata.is_empty()).then_some(RecordSet { rtype, ttl, rdata })
    }

    /// Whether `present` has the change of this type already.
    fn is_applied_for_type(&self, rtype: RecordType, present: &[RecordSet]) -> bool {
        self.record_set_after_apply(rtype, present).as_ref() == find_record_set(present, rtype)
    }

    fn record_set_after_apply(
        &self,
        rtype: RecordType,
        present: &[RecordSet],
    ) -> Option<RecordSet> {
        let mut after = find_record_set(&self.after, rtype)?.clone();
        if self.keeps_all_records(rtype)
            && let Some(before) = find_record_set(&self.before, rtype)
        {
            // A record that was deleted in the meantime does not come back.
            after.rdata.retain(|record| before.rdata.binary_search(record).is_err());
            if let Some(present) = find_record_set(present, rtype) {
                after.rdata.extend_from_slice(&present.rdata);
            }
            after.rdata.sort();
            after.rdata.dedup();
        }
        Some(after).filter(|set| !set.rdata.is_empty())
    }
}
