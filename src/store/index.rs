//! The index of named records: a cache that can be deleted at any time.
//!
//! It records how far each log is indexed, so that missing changes can be added and mismatches are detected.
//! Callers check every result against the log. If the operating system cannot reach the disk, the index is
//! kept in memory.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use in_memory::InMemory;
use on_disk::OnDisk;

use super::frame::LogPosition;
use super::log::Spot;
use super::report::LogFault;
use crate::id::Id;

mod flusher;
mod in_memory;
mod on_disk;

/// An open index.
pub enum Index {
    OnDisk(OnDisk),
    InMemory(InMemory),
}

/// The database failed or panicked.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct IndexFault(String);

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
pub enum Age {
    Old,
    New,
}

impl Index {
    /// Opens the index in `dir`, or creates it. Without a directory it is kept in memory.
    ///
    /// # Errors
    /// [`IndexFault`] if it is unusable. Call [`Index::delete`] and open it again.
    pub fn open(dir: Option<&Path>) -> Result<(Index, Age), IndexFault> {
        match dir {
            Some(dir) => OnDisk::open(dir).map(|(index, age)| (Index::OnDisk(index), age)),
            None => Ok((Index::InMemory(InMemory::default()), Age::New)),
        }
    }

    /// Deletes the index, if there is one.
    ///
    /// # Errors
    /// A disk error.
    pub fn delete(dir: Option<&Path>) -> io::Result<()> {
        dir.map_or(Ok(()), OnDisk::delete)
    }

    /// The position up to which each page is indexed.
    ///
    /// # Errors
    /// [`IndexFault`], after which the index is unusable. The same holds for the other calls.
    pub fn places(&self) -> Result<BTreeMap<Id, LogPosition>, IndexFault> {
        match self {
            Index::OnDisk(index) => index.places(),
            Index::InMemory(index) => Ok(index.places()),
        }
    }

    /// Adds records of `page`, whose log is then indexed up to `end`.
    pub fn add(
        &self,
        page: &Id,
        spots: &[(Id, Spot)],
        end: &LogPosition,
    ) -> Result<(), IndexFault> {
        match self {
            Index::OnDisk(index) => index.add(page, spots, end),
            Index::InMemory(index) => {
                index.add(page, spots, end);
                Ok(())
            }
        }
    }

    /// Possible locations of a record, sorted by page id.
    pub fn find(&self, id: &Id) -> Result<Vec<(Id, Spot)>, IndexFault> {
        match self {
            Index::OnDisk(index) => index.find(id),
            Index::InMemory(index) => Ok(index.find(id)),
        }
    }

    /// The ids that start with these hexadecimal digits, sorted and unique.
    pub fn ids_with_prefix(&self, prefix: &str) -> Result<Vec<Id>, IndexFault> {
        match self {
            Index::OnDisk(index) => index.ids_with_prefix(prefix),
            Index::InMemory(index) => Ok(index.ids_with_prefix(prefix)),
        }
    }

    /// Removes a page. This scans the whole index, which is acceptable because removals are rare.
    pub fn forget(&self, page: &Id) -> Result<(), IndexFault> {
        match self {
            Index::OnDisk(index) => index.forget(page),
            Index::InMemory(index) => {
                index.forget(page);
                Ok(())
            }
        }
    }
}
