//! Finds the seals and snapshots of a log, and the proposals that a seal has made final.

use std::{cmp::Reverse, collections::BTreeSet};

use djdns_base::{id::Id, util::sort::CompactSort};
use djdns_governance::seal::{Contents, SealRecord};

use super::{Records, convert_rows};
use crate::{
    keys::{Key, Section},
    record::{SealEntry, SnapshotEntry},
    rows::Field,
    table::{ReadError, Rows},
};

impl Records<'_> {
    /// `None` for the genesis, and for a seal that a snapshot has skipped.
    pub fn seal(&self, height: u64) -> Result<Option<SealEntry>, ReadError> {
        self.load(&Key::new(Section::Seal).number(height))
    }

    /// The seals below a height.
    pub fn seals(&self, below: u64) -> Rows<'_, SealEntry> {
        let section = Key::new(Section::Seal);
        let rows = self.backwards((section.0.clone(), section.number(below).0));
        convert_rows(rows, |(_, value)| SealEntry::decode(&value).map(Some))
    }

    /// The statements that a seal lists.
    pub fn contents(&self, seal: &SealEntry) -> Result<Contents, ReadError> {
        let bytes = self.table.find_in_log(&seal.id)?.ok_or(ReadError::Malformed)?;
        Ok(SealRecord::decode(&bytes).map_err(|_| ReadError::Malformed)?.contents)
    }

    pub fn snapshots(&self) -> Rows<'_, SnapshotEntry> {
        let rows = self.backwards(Key::new(Section::Snapshot).range());
        convert_rows(rows, |(_, value)| SnapshotEntry::decode(&value).map(Some))
    }

    /// The proposals that consist of these operations, each with its operations.
    ///
    /// First come the batches that have no other operation, newest first. Each remaining operation stands alone, the last one first.
    pub fn group_by_batch(&self, operations: &[Id]) -> Result<Vec<(Id, Vec<Id>)>, ReadError> {
        let mut left: BTreeSet<Id> = operations.iter().copied().collect();
        let mut tried = BTreeSet::new();
        let mut batches = Vec::new();

        // The operations of a batch that was taken need no lookup.
        for operation in operations {
            if !left.contains(operation) {
                continue;
            }
            for id in self.load_row(operation)?.own_batches() {
                if !tried.insert(id) {
                    continue;
                }
                let row = self.load_row(&id)?;
                let members = self.load_batch_operations(&id, &row)?;
                if members.iter().all(|member| left.contains(member)) {
                    for member in &members {
                        left.remove(member);
                    }
                    batches.push((row.origin.map(|(_, arrival)| arrival.number), id, members));
                }
            }
        }
        batches.sort_compact_by_key(|(number, ..)| Reverse(*number));

        let mut groups = Vec::from_iter(batches.into_iter().map(|(_, id, members)| (id, members)));
        for id in operations.iter().rev().filter(|id| left.contains(*id)) {
            groups.push((*id, vec![*id]));
        }
        Ok(groups)
    }
}
