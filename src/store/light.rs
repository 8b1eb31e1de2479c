//! The files of light copies, in the directory `light` (N12).
//!
//! Each file is replaced atomically. Peers can supply its content again, so a damaged file counts as missing.

use super::{
    Store,
    atomic_file::{self, Magic},
    report::{StoreError, io_error_context},
};

const LIGHT_DIR: &str = "light";
const MAGIC: Magic = *b"djdnslc1";

impl Store {
    /// The names of all files, including files that a crash left unfinished.
    pub fn list_light_files(&self) -> Vec<String> {
        self.disk.list(&self.dir.join(LIGHT_DIR)).unwrap_or_default()
    }

    /// The content of a file. None if it is missing, damaged or unreadable.
    pub fn read_light_file(&self, name: &str) -> Option<Vec<u8>> {
        let path = self.dir.join(LIGHT_DIR).join(name);
        let content = atomic_file::read(&*self.disk, &path, &MAGIC).ok()?;
        if content.is_none() {
            tracing::warn!("{} is damaged, and is fetched again", path.display());
        }
        content
    }

    /// Replaces a file durably. The caller writes one file at a time.
    ///
    /// # Errors
    /// A disk error. The old content remains.
    pub fn set_light_file(&self, name: &str, content: &[u8]) -> Result<(), StoreError> {
        self.require_writer()?;
        let dir = self.ensure_dir(LIGHT_DIR)?;
        atomic_file::write(&*self.disk, &dir, name, &MAGIC, content)
    }

    /// Removes files durably.
    ///
    /// # Errors
    /// A disk error.
    pub fn remove_light_files(&self, names: &[String]) -> Result<(), StoreError> {
        if names.is_empty() {
            return Ok(());
        }
        self.require_writer()?;
        let dir = self.dir.join(LIGHT_DIR);
        for name in names {
            atomic_file::remove_if_exists(&*self.disk, &dir.join(name))?;
        }
        self.disk.sync_dir(&dir).map_err(io_error_context("sync", &dir))
    }
}
