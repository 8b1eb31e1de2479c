//! Rows that a caller derives from the log of one page. They are a cache beside the index, and are dropped with their log.
//!
//! They are in sled if the page's index is, and the disk has room. Otherwise they are in memory. An earlier version may have
//! replaced a log and left its rows, so a caller keeps a [`Mark`](super::Mark) among them, and checks it with [`Store::has_mark`].

use std::{
    collections::BTreeMap,
    ops::Bound,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use djdns_base::{id::Id, util::mutex::lock};

use super::{
    PageLogState, Store, StoreError, WriterState,
    index::{DerivedRow, IndexFault, RecordIndex, SledIndex},
};

type MemoryRows = BTreeMap<Vec<u8>, Vec<u8>>;

/// The part of the derived rows of a log that is in memory.
#[derive(Default)]
pub(crate) struct DerivedState {
    rows: Mutex<MemoryRows>,
    /// See [`DerivedRows::lock_writer`].
    writer: Mutex<()>,
}

/// The rows of the log that a page had when this was made. Each call fails with [`StoreError::RowsGone`] once that log is
/// replaced, or the index has failed. A new value then works again, without any rows.
pub struct DerivedRows<'s> {
    owner: &'s WriterState,
    page: Id,
    log: Arc<PageLogState>,
    state: Arc<DerivedState>,
    is_on_disk: bool,
}

impl Store {
    /// The rows that are derived from the present log of a page.
    ///
    /// # Errors
    /// [`StoreError::NoSuchPage`], [`StoreError::NotRead`] or [`StoreError::Damaged`].
    pub fn derived_rows(&self, page: &Id) -> Result<DerivedRows<'_>, StoreError> {
        let owner = self.require_writer()?;
        let _same_log = owner.swapping.read().unwrap_or_else(PoisonError::into_inner);
        let log = owner.page(page)?;
        let state = match &*log {
            PageLogState::Sound { derived, .. } => derived.clone(),
            PageLogState::Damaged(fault) => return Err(fault.clone().into()),
            PageLogState::Later(_) => return Err(StoreError::NotRead),
        };

        // A failed write would disable the whole index.
        let has_database = owner.with_index(|index| Ok(index.database_for(page).is_some()));
        let is_on_disk = has_database == Some(true) && !self.is_full() && !self.has_no_free_space();
        Ok(DerivedRows { owner, page: *page, log, state, is_on_disk })
    }
}

impl DerivedRows<'_> {
    /// Whether the rows last beyond this process, and take no memory.
    pub fn is_on_disk(&self) -> bool {
        self.is_on_disk
    }

    /// Lets callers take turns if they write rows that depend on earlier rows. Readers do not wait for it.
    pub fn lock_writer(&self) -> MutexGuard<'_, ()> {
        lock(&self.state.writer)
    }

    pub fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.access(&|database| database.get_derived(&self.page, key), &|rows| {
            rows.get(key).cloned()
        })
    }

    /// At most `limit` rows with `from <= key < to`.
    pub fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        is_backwards: bool,
        limit: usize,
    ) -> Result<Vec<DerivedRow>, StoreError> {
        if from >= to {
            return Ok(Vec::new());
        }
        let on_disk =
            |database: &SledIndex| database.scan_derived(&self.page, from, to, is_backwards, limit);
        self.access(&on_disk, &|rows| {
            let mut range = rows.range::<[u8], _>((Bound::Included(from), Bound::Excluded(to)));
            let next = || if is_backwards { range.next_back() } else { range.next() };
            let found = std::iter::from_fn(next).take(limit);
            found.map(|(key, value)| (key.clone(), value.clone())).collect()
        })
    }

    /// Makes all of these changes or none. `None` removes a row. A crash may lose the last writes.
    pub fn write(&self, changes: &BTreeMap<Vec<u8>, Option<Vec<u8>>>) -> Result<(), StoreError> {
        self.access(&|database| database.write_derived(&self.page, changes), &|rows| {
            for (key, value) in changes {
                match value {
                    Some(value) => rows.insert(key.clone(), value.clone()),
                    None => rows.remove(key),
                };
            }
        })
    }

    /// Removes all rows, the lowest key first.
    pub fn clear(&self) -> Result<(), StoreError> {
        self.access(&|database| database.remove_derived(&self.page), &MemoryRows::clear)
    }

    fn access<T>(
        &self,
        on_disk: &dyn Fn(&SledIndex) -> Result<T, IndexFault>,
        in_memory: &dyn Fn(&mut MemoryRows) -> T,
    ) -> Result<T, StoreError> {
        // No row of this log is written after the rows were dropped for the next log.
        let _same_log = self.owner.swapping.read().unwrap_or_else(PoisonError::into_inner);
        if !Arc::ptr_eq(&self.owner.page(&self.page)?, &self.log) {
            return Err(StoreError::RowsGone);
        }
        if !self.is_on_disk {
            return Ok(in_memory(&mut lock(&self.state.rows)));
        }

        let call = |index: &RecordIndex| index.database_for(&self.page).map(on_disk).transpose();
        self.owner.with_index(call).flatten().ok_or(StoreError::RowsGone)
    }
}

#[cfg(test)]
mod tests {
    use std::{assert_matches, path::Path};

    use super::*;
    use crate::{
        Record,
        disk::{Disk, RealDisk},
        fake::FakeDisk,
    };

    const PAGE: Id = Id::from_bytes([1; 32]);
    const OTHER: Id = Id::from_bytes([2; 32]);

    fn open(disk: Arc<dyn Disk>, dir: &Path) -> Store {
        Store::open(disk, dir, "a test", &mut |_| {}).unwrap().0
    }

    fn found_with_rows(store: &Store, page: &Id) {
        store.found(page, [0; 8], [Record::unnamed(0, vec![0])]).unwrap();
        let rows = (1..=5).map(|byte| (vec![byte], Some(vec![10 * byte])));
        store.derived_rows(page).unwrap().write(&rows.collect()).unwrap();
    }

    fn keys(store: &Store, page: &Id) -> Vec<u8> {
        let rows = store.derived_rows(page).unwrap().scan(&[], &[255], false, 99).unwrap();
        rows.into_iter().flat_map(|(key, _)| key).collect()
    }

    #[test]
    fn rows_belong_to_one_log_on_disk_and_in_memory() {
        let dir = tempfile::tempdir().unwrap();
        let on_disk = open(Arc::new(RealDisk), dir.path());
        for store in [on_disk, open(Arc::new(FakeDisk::new()), Path::new("/data"))] {
            found_with_rows(&store, &PAGE);
            found_with_rows(&store, &OTHER);
            let rows = store.derived_rows(&PAGE).unwrap();
            rows.write(&[(vec![3], None)].into()).unwrap();
            assert_eq!(rows.get(&[2]).unwrap(), Some(vec![20]));
            let found = rows.scan(&[1], &[5], true, 2).unwrap();
            assert_eq!(found, [(vec![4], vec![40]), (vec![2], vec![20])]);
            assert_eq!(keys(&store, &PAGE), [1, 2, 4, 5]);

            let mark = store.mark(&PAGE).unwrap();
            assert!(store.has_mark(&PAGE, &mark).unwrap());
            store.replace(&PAGE, [1; 8], [Record::unnamed(0, vec![0])]).unwrap();
            assert!(!store.has_mark(&PAGE, &mark).unwrap());
            assert_matches!(rows.get(&[2]), Err(StoreError::RowsGone));
            assert_matches!(rows.write(&[(vec![9], None)].into()), Err(StoreError::RowsGone));
            assert!(keys(&store, &PAGE).is_empty());
            assert_eq!(keys(&store, &OTHER), [1, 2, 3, 4, 5]);

            store.forget(&OTHER).unwrap();
            store.found(&OTHER, [0; 8], [Record::unnamed(0, vec![0])]).unwrap();
            assert!(keys(&store, &OTHER).is_empty());
        }
    }

    #[test]
    fn rows_last_until_their_page_is_gone() {
        let dir = tempfile::tempdir().unwrap();
        let store = open(Arc::new(RealDisk), dir.path());
        found_with_rows(&store, &PAGE);
        found_with_rows(&store, &OTHER);
        let other_dir = store.page_dir(&OTHER);
        drop(store);
        std::fs::remove_dir_all(other_dir).unwrap();

        let store = open(Arc::new(RealDisk), dir.path());
        assert_eq!(keys(&store, &PAGE), [1, 2, 3, 4, 5]);
        store.found(&OTHER, [0; 8], [Record::unnamed(0, vec![0])]).unwrap();
        assert!(keys(&store, &OTHER).is_empty());
    }
}
