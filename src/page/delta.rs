//! The difference between two versions of an entry, which can be applied to a third version.

use serde::{Deserialize, Serialize};

use super::{
    entry::{Rdata, RecordSet},
    record::RecordType,
};
use crate::util::sort::Order as _;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Delta {
    pub before: Vec<RecordSet>,
    pub after: Vec<RecordSet>,
}

/// The records of one type.
pub(crate) fn set_of(sets: &[RecordSet], rtype: RecordType) -> Option<&RecordSet> {
    sets.iter().find(|set| set.rtype == rtype)
}

impl Delta {
    pub fn new(before: &[RecordSet], after: &[RecordSet]) -> Delta {
        Delta { before: before.to_vec(), after: after.to_vec() }
    }

    /// The changed types.
    pub fn types(&self) -> Vec<RecordType> {
        let mut types = Vec::new();
        for set in self.before.iter().chain(&self.after) {
            if self.changes(set.rtype) && !types.contains(&set.rtype) {
                types.push(set.rtype);
            }
        }
        types
    }

    fn changes(&self, rtype: RecordType) -> bool {
        set_of(&self.before, rtype) != set_of(&self.after, rtype)
    }

    /// Whether the type had records, and all of them stay.
    fn keeps(&self, rtype: RecordType) -> bool {
        let Some(before) = set_of(&self.before, rtype) else { return false };
        let Some(after) = set_of(&self.after, rtype) else { return false };
        before.rdata.iter().all(|record| after.rdata.binary_search(record).is_ok())
    }

    /// Whether the type gets a new record, and does not only add it to its records. `set` and `add` make the same operation for
    /// the first records of a type, so these replace unless the type is in `added`.
    fn replaces(&self, rtype: RecordType, added: &[RecordType]) -> bool {
        let Some(after) = set_of(&self.after, rtype) else { return false };
        let Some(before) = set_of(&self.before, rtype) else { return !added.contains(&rtype) };

        let has_new = after.rdata.iter().any(|record| before.rdata.binary_search(record).is_err());
        has_new && !self.keeps(rtype)
    }

    /// Whether nothing of this change is left to do: each changed type is as wanted in `present`, or after a later change of the
    /// same author, or such a change has retried it, or replaced or deleted its records. The first record of a type may be an addition, so it
    /// replaces nothing.
    pub fn is_settled(&self, present: &[RecordSet], later: &[Delta]) -> bool {
        let settles = |later: &Delta, rtype| {
            later.after.is_empty() && !later.before.is_empty()
                || set_of(&later.before, rtype).is_some() && !later.keeps(rtype)
                || self.is_applied(rtype, &later.after)
                || later.changes(rtype) && self.is_retried(rtype, &later.before, &later.after)
        };

        for rtype in self.types() {
            if !self.is_applied(rtype, present) && !later.iter().any(|later| settles(later, rtype))
            {
                return false;
            }
        }
        // Without its earlier records, a deletion has no known types.
        self.before != self.after || present == self.after
    }

    /// Whether a retry on the records `before` can lead to the records `after`, as an addition or as a replacement.
    fn is_retried(&self, rtype: RecordType, before: &[RecordSet], after: &[RecordSet]) -> bool {
        let leads_there = |added: &[RecordType]| {
            self.merged(rtype, before, added).as_ref() == set_of(after, rtype)
        };
        leads_there(&[]) || leads_there(&[rtype])
    }

    /// Applies the change as its author's last word on each changed type. Only a mere addition keeps the present records.
    pub fn apply(&self, present: &mut Vec<RecordSet>) {
        for rtype in self.types() {
            let changed = self.applied(rtype, present);
            present.retain(|set| set.rtype != rtype);
            present.extend(changed);
        }
        present.order_by_key(|set| set.rtype);
    }

    /// Makes the change again. A replaced set is replaced again, and an addition or a deletion keeps the records of other changes.
    ///
    /// `added` has the types whose first records were an addition.
    pub fn merge(&self, present: &mut Vec<RecordSet>, added: &[RecordType]) {
        for rtype in self.types() {
            let merged = self.merged(rtype, present, added);
            present.retain(|set| set.rtype != rtype);
            present.extend(merged);
        }
        present.order_by_key(|set| set.rtype);
    }

    fn merged(
        &self,
        rtype: RecordType,
        present: &[RecordSet],
        added: &[RecordType],
    ) -> Option<RecordSet> {
        let before = set_of(&self.before, rtype);
        let after = set_of(&self.after, rtype);
        if self.replaces(rtype, added) {
            return after.cloned();
        }

        let present = set_of(present, rtype);
        let has = |set: Option<&RecordSet>, record: &Rdata| {
            set.is_some_and(|set| set.rdata.binary_search(record).is_ok())
        };

        let mut rdata = present.map(|set| set.rdata.clone()).unwrap_or_default();
        rdata.retain(|record| has(after, record) || !has(before, record));
        for record in after.iter().flat_map(|set| &set.rdata) {
            if !has(before, record) {
                rdata.push(record.clone());
            }
        }
        rdata.order();
        rdata.dedup();

        let ttl = match (before, after) {
            (Some(before), Some(after)) if before.ttl != after.ttl => after.ttl,
            _ => present.or(after)?.ttl,
        };
        (!rdata.is_empty()).then_some(RecordSet { rtype, ttl, rdata })
    }

    /// Whether `present` has the change of this type already.
    fn is_applied(&self, rtype: RecordType, present: &[RecordSet]) -> bool {
        self.applied(rtype, present).as_ref() == set_of(present, rtype)
    }

    fn applied(&self, rtype: RecordType, present: &[RecordSet]) -> Option<RecordSet> {
        let mut after = set_of(&self.after, rtype)?.clone();
        if self.keeps(rtype)
            && let Some(before) = set_of(&self.before, rtype)
        {
            // A record that was deleted in the meantime does not come back.
            after.rdata.retain(|record| before.rdata.binary_search(record).is_err());
            if let Some(present) = set_of(present, rtype) {
                after.rdata.extend_from_slice(&present.rdata);
            }
            after.rdata.order();
            after.rdata.dedup();
        }
        Some(after).filter(|set| !set.rdata.is_empty())
    }
}
