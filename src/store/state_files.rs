//! The released calls for single small files. They report damage, and leave the rest to their caller.
//!
//! The node uses [`super::files`] instead, which handles damage by the class of each file.

use std::path::{Path, PathBuf};

use super::{
    Store,
    atomic_file::{self, NEW_SUFFIX},
    disk::Disk,
    files::{self, FileHooks, FileLossKind, FileSpec, ledger::FileOnDisk},
    report::{StoreError, io_error_context},
};
use crate::hooks::Features;

/// One of these files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StateFile {
    /// Known peers.
    Peers,
    /// The follow policy of each page.
    Wishes,
    /// When pages that were fetched for a query were last queried.
    Asked,
    /// The pages of whose content copies are kept.
    Keeps,
    /// The user's setting for announcing each page.
    Announced,
    /// Nodes of the DHT.
    Dht,
}

impl StateFile {
    fn file_spec(self) -> &'static FileSpec {
        match self {
            StateFile::Peers => files::PEERS,
            StateFile::Wishes => files::FOLLOW_POLICIES,
            StateFile::Asked => files::ASKED,
            StateFile::Keeps => Features::KEEPS_FILE,
            StateFile::Announced => files::ANNOUNCED,
            StateFile::Dht => files::DHT,
        }
    }
}

impl Store {
    /// A directory in the data directory, which is created durably if it is missing.
    pub(super) fn ensure_dir(&self, name: &str) -> Result<PathBuf, StoreError> {
        let dir = self.dir.join(name);
        if !self.disk.exists(&dir).map_err(io_error_context("look for", &dir))? {
            self.disk.create_dir(&dir).map_err(io_error_context("create", &dir))?;
            self.disk.sync_dir(&self.dir).map_err(io_error_context("sync", &self.dir))?;
        }
        Ok(dir)
    }

    /// The content that was written last, or none.
    ///
    /// # Errors
    /// [`StoreError::NoteDamaged`], after which [`Store::set_note`] starts with an empty file, or a disk
    /// error.
    pub fn note(&self, note: StateFile) -> Result<Vec<u8>, StoreError> {
        let file = note.file_spec();
        self.read_file(file, |path| StoreError::NoteDamaged { path, held: file.holds })
    }

    /// Replaces the content durably.
    ///
    /// # Errors
    /// [`StoreError`]. The old content remains, unless only the last sync failed.
    pub fn set_note(&self, note: StateFile, content: &[u8]) -> Result<(), StoreError> {
        self.save(note.file_spec(), content)
    }

    /// The bytes of the last [`Store::set_anchors`], or none.
    ///
    /// # Errors
    /// [`StoreError::AnchorsDamaged`], or a disk error.
    pub fn anchors(&self) -> Result<Vec<u8>, StoreError> {
        self.read_file(files::ANCHORS, StoreError::AnchorsDamaged)
    }

    /// Replaces the anchors durably.
    ///
    /// # Errors
    /// [`StoreError`]. The old anchors are still there.
    pub fn set_anchors(&self, anchors: &[u8]) -> Result<(), StoreError> {
        self.require_writer()?;
        self.record_disk_full_status(self.save(files::ANCHORS, anchors))
    }

    pub(crate) fn read_file(
        &self,
        file: &FileSpec,
        damaged: impl FnOnce(PathBuf) -> StoreError,
    ) -> Result<Vec<u8>, StoreError> {
        let path = self.dir.join(file.name);
        match FileOnDisk::read(&*self.disk, &path, file) {
            FileOnDisk::Sound(bytes) => Ok(bytes[atomic_file::HEAD_BYTES..].to_vec()),
            FileOnDisk::Lost(FileLossKind::Missing) => Ok(Vec::new()),
            FileOnDisk::Lost(FileLossKind::Unreadable(why)) => {
                Err(io_error_context("read", &path)(std::io::Error::other(why)))
            }
            FileOnDisk::Lost(_) => Err(damaged(path)),
        }
    }
}

/// Removes the temporary files of interrupted writes.
///
/// # Errors
/// A disk error.
pub(crate) fn remove_temp_files(disk: &dyn Disk, dir: &Path) -> Result<(), StoreError> {
    let is_ours =
        |name: &String| name.strip_suffix(NEW_SUFFIX).and_then(FileSpec::for_path).is_some();
    for name in disk.list(dir).map_err(io_error_context("list", dir))?.into_iter().filter(is_ours) {
        let new = dir.join(name);
        disk.remove(&new).map_err(io_error_context("remove", &new))?;
    }
    Ok(())
}
