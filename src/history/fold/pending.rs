//! Collects the rows of a fold, and writes them so that no crash leaves a table that seems complete and is not.
//!
//! A few rows are written in one step with the new progress. Many rows are written in parts. The first part then removes the
//! progress, and the last part writes it: after a crash in between, the log is folded from its start.

use std::collections::BTreeSet;

use djdns_governance::limits::BATCH_ROWS_MAX;

use crate::{
    keys::{Key, Section},
    rows::{Field, Progress},
    table::{ReadError, RowChanges, Scan, Table},
};

/// The rows that wait in memory beyond a seal (choice: about 10 MB. The more are sorted together, the fewer parts of the table are
/// rewritten).
const SEALED_ROWS_MAX: usize = if cfg!(test) { 50 } else { 65_536 };
/// The rows that wait in memory at any time. An operation has five until its batch and its seal leave two, so the largest batch fits.
const PENDING_ROWS_MAX: usize = 6 * BATCH_ROWS_MAX;
/// The rows of one write (choice: the table serves no other thread meanwhile, for some milliseconds).
const WRITE_ROWS_MAX: usize = if cfg!(test) { 20 } else { 1024 };

/// A table with the changes that are not written yet.
pub(super) struct PendingRows<'t> {
    pub(super) table: &'t dyn Table,
    changes: RowChanges,
}

impl<'t> PendingRows<'t> {
    pub(super) fn new(table: &'t dyn Table) -> PendingRows<'t> {
        PendingRows { table, changes: RowChanges::new() }
    }

    pub(super) fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, ReadError> {
        match self.changes.get(key) {
            Some(value) => Ok(value.clone()),
            None => self.table.get(key),
        }
    }

    pub(super) fn load<T: Field>(&self, key: &Key) -> Result<Option<T>, ReadError> {
        T::load(&|key| self.get(key), key)
    }

    /// The keys of a section, in order.
    pub(super) fn keys(&self, section: Section) -> Result<BTreeSet<Vec<u8>>, ReadError> {
        let (from, to) = Key::new(section).range();
        let mut keys = BTreeSet::new();
        for row in Scan::forwards(self.table, (from.clone(), to.clone())) {
            keys.insert(row?.0);
        }
        for (key, value) in self.changes.range(from..to) {
            if value.is_some() {
                keys.insert(key.clone());
            } else {
                keys.remove(key);
            }
        }
        Ok(keys)
    }

    pub(super) fn put(&mut self, key: Key, value: Vec<u8>) {
        self.changes.insert(key.0, Some(value));
    }

    /// Removes a row that was put once. If it still waits here, the table never learns of it.
    pub(super) fn remove(&mut self, key: Key) {
        if self.changes.remove(&key.0).flatten().is_none() {
            self.changes.insert(key.0, None);
        }
    }

    /// Writes the rows if they take much memory.
    pub(super) fn write_if_full(&mut self) -> Result<(), ReadError> {
        if self.changes.len() < PENDING_ROWS_MAX {
            return Ok(());
        }
        self.write_in_parts()
    }

    /// [`PendingRows::write_if_full`] at a moment when few of the rows are going to change again.
    pub(super) fn write_after_seal(&mut self) -> Result<(), ReadError> {
        if self.changes.len() < SEALED_ROWS_MAX {
            return Ok(());
        }
        self.write_in_parts()
    }

    /// Writes the remaining rows, and the progress that they complete.
    pub(super) fn commit(mut self, progress: &Progress) -> Result<(), ReadError> {
        if self.changes.len() > WRITE_ROWS_MAX {
            self.write_in_parts()?;
        }
        self.put(Key::new(Section::Progress), progress.encode_with_format());
        self.table.write(&self.changes)
    }

    fn write_in_parts(&mut self) -> Result<(), ReadError> {
        // The progress has the lowest key, so its removal is in the first part.
        self.changes.insert(Key::new(Section::Progress).0, None);

        let mut part = RowChanges::new();
        while let Some((key, value)) = self.changes.pop_first() {
            part.insert(key, value);
            if part.len() == WRITE_ROWS_MAX || self.changes.is_empty() {
                self.table.write(&std::mem::take(&mut part))?;
            }
        }
        Ok(())
    }
}
