//! The index of named records: a cache that can be deleted at any time.
//!
//! It records how far each log is indexed, so that missing changes can be added and mismatches are detected.
//! Callers check every result against the log. If the operating system cannot reach the disk, the index is
//! kept in memory.
//!
//! The records of a log that is shortened are indexed in memory too, and again at each opening. They are few and soon
//! gone, and the database does not give their space back.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::Path,
    sync::Mutex,
};

use djdns_base::{id::Id, util::mutex::lock};
use in_memory::MemoryIndex;
pub(crate) use on_disk::{SledIndex, derived::DerivedRow};

use super::{frame::LogPosition, log::RecordLocation, report::LogFault};

mod flusher;
mod in_memory;
mod on_disk;

/// An open index.
pub(crate) struct RecordIndex {
    disk: Option<SledIndex>,
    memory: MemoryIndex,
    /// The pages whose logs are shortened.
    short: Mutex<BTreeSet<Id>>,
}

/// The database failed or panicked.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(crate) struct IndexFault(String);

impl From<io::Error> for IndexFault {
    fn from(error: io::Error) -> IndexFault {
        IndexFault(error.to_string())
    }
}

impl From<LogFault> for IndexFault {
    fn from(fault: LogFault) -> IndexFault {
        IndexFault(fault.to_string())
    }
}

/// Whether the index existed before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum IndexAge {
    Old,
    New,
}

impl RecordIndex {
    /// Opens the index in `dir`, or creates it. Without a directory it is kept in memory.
    ///
    /// # Errors
    /// [`IndexFault`] if it is unusable. Call [`RecordIndex::delete`] and open it again.
    pub(crate) fn open(dir: Option<&Path>) -> Result<(RecordIndex, IndexAge), IndexFault> {
        let opened = dir.map(SledIndex::open).transpose()?;
        let (disk, age) = opened.map_or((None, IndexAge::New), |(disk, age)| (Some(disk), age));
        let short =
            disk.as_ref().map(SledIndex::shortened_log_pages).transpose()?.unwrap_or_default();
        Ok((RecordIndex { disk, memory: MemoryIndex::default(), short: Mutex::new(short) }, age))
    }

    /// Whether the records of a page have to be added again at each opening.
    pub(crate) fn is_memory_only(&self, page: &Id) -> bool {
        lock(&self.short).contains(page)
    }

    /// Keeps the records of a page in memory, until the page is removed from the index. It must have none yet.
    pub(crate) fn set_memory_only(&self, page: &Id) {
        lock(&self.short).insert(*page);
    }

    /// The database, unless the records of this page are indexed in memory.
    pub(crate) fn database_for(&self, page: &Id) -> Option<&SledIndex> {
        self.disk.as_ref().filter(|_| !self.is_memory_only(page))
    }

    /// Removes the derived rows of the pages that an earlier version has removed or shortened.
    pub(crate) fn remove_stray_rows(
        &self,
        is_stored: &dyn Fn(&Id) -> bool,
    ) -> Result<(), IndexFault> {
        let Some(disk) = &self.disk else { return Ok(()) };
        for page in disk.pages_with_derived_rows()? {
            if !is_stored(&page) || self.is_memory_only(&page) {
                disk.remove_derived(&page)?;
            }
        }
        Ok(())
    }

    /// Deletes the index, if there is one.
    ///
    /// # Errors
    /// A disk error.
    pub(crate) fn delete(dir: Option<&Path>) -> io::Result<()> {
        dir.map_or(Ok(()), SledIndex::delete)
    }

    /// The space that it takes on the disk.
    pub(crate) fn disk_bytes(&self) -> u64 {
        self.disk.as_ref().map_or(0, SledIndex::disk_bytes)
    }

    /// The position up to which each page is indexed.
    ///
    /// # Errors
    /// [`IndexFault`], after which the index is unusable. The same holds for the other calls.
    pub(crate) fn indexed_positions(&self) -> Result<BTreeMap<Id, LogPosition>, IndexFault> {
        self.disk
            .as_ref()
            .map_or_else(|| Ok(self.memory.indexed_positions()), SledIndex::indexed_positions)
    }

    /// Adds records of `page`, whose log is then indexed up to `end`.
    pub(crate) fn add(
        &self,
        page: &Id,
        spots: &[(Id, RecordLocation)],
        end: &LogPosition,
    ) -> Result<(), IndexFault> {
        match &self.disk {
            Some(disk) if !self.is_memory_only(page) => disk.add(page, spots, end),
            disk => {
                self.memory.add(page, spots, end);
                disk.as_ref()
                    .map_or(Ok(()), |disk| disk.set_shortened_log_position(page, Some(end)))
            }
        }
    }

    /// Possible locations of a record, sorted by page id.
    pub(crate) fn find(&self, id: &Id) -> Result<Vec<(Id, RecordLocation)>, IndexFault> {
        let mut found = self.disk.as_ref().map_or(Ok(Vec::new()), |disk| disk.find(id))?;
        for row in self.memory.find(id) {
            found.insert(found.partition_point(|(page, _)| *page < row.0), row);
        }
        Ok(found)
    }

    /// The ids that start with these hexadecimal digits, sorted and unique.
    pub(crate) fn ids_with_prefix(&self, prefix: &str) -> Result<Vec<Id>, IndexFault> {
        let on_disk =
            self.disk.as_ref().map_or(Ok(Vec::new()), |disk| disk.ids_with_prefix(prefix));
        let mut ids = [on_disk?, self.memory.ids_with_prefix(prefix)].concat();
        ids.sort_unstable();
        ids.dedup();
        Ok(ids)
    }

    /// Removes a page with its derived rows. This scans the whole index, which is acceptable because removals are rare.
    pub(crate) fn remove_page(&self, page: &Id) -> Result<(), IndexFault> {
        self.memory.remove_page(page);
        let was_short = lock(&self.short).remove(page);
        let Some(disk) = &self.disk else { return Ok(()) };
        if was_short { disk.set_shortened_log_position(page, None) } else { disk.remove_page(page) }
    }
}
