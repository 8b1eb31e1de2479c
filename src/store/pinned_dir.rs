//! Keeps a store from writing into another directory that has taken the path of its own, as when a disk is mounted there.
//!
//! Files are opened by their paths, and the lock covers only the directory that was opened.

use std::{
    fs::Metadata,
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use djdns_os::file_system;

use super::{
    Store,
    disk::{Access, Disk, DiskFile},
};

/// A directory as it was when it was locked. While the lock's file is open, no other directory can get its number.
pub(super) struct PinnedDir {
    path: PathBuf,
    own: Metadata,
}

impl PinnedDir {
    pub(crate) fn new(path: PathBuf) -> Option<PinnedDir> {
        let own = path.metadata().ok()?;
        Some(PinnedDir { path, own })
    }

    /// Fails if the path leads to another directory, or nowhere. Other errors may pass, and fail the write anyway.
    fn check_unchanged(&self) -> io::Result<()> {
        let is_own = match self.path.metadata() {
            Ok(present) => file_system::is_same_file(&self.own, &present),
            Err(error) => error.kind() != io::ErrorKind::NotFound,
        };
        if is_own {
            return Ok(());
        }

        Err(io::Error::other(format!(
            "{} is gone or another directory, as when a disk is mounted or unmounted there",
            self.path.display()
        )))
    }
}

/// A disk that refuses changes while another directory has the path of `dir`.
pub(super) struct PinnedDisk {
    pub disk: Arc<dyn Disk>,
    pub dir: Arc<PinnedDir>,
}

impl Disk for PinnedDisk {
    fn open(&self, path: &Path, access: Access) -> io::Result<Box<dyn DiskFile>> {
        if access != Access::Read {
            self.dir.check_unchanged()?;
        }
        self.disk.open(path, access)
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        self.dir.check_unchanged()?;
        self.disk.create_dir(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.disk.sync_dir(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.dir.check_unchanged()?;
        self.disk.rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.dir.check_unchanged()?;
        self.disk.remove(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        self.disk.list(path)
    }

    fn free(&self, path: &Path) -> io::Result<u64> {
        self.disk.free(path)
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        self.disk.exists(path)
    }

    fn on_host(&self, path: &Path) -> Option<PathBuf> {
        self.disk.on_host(path)
    }
}

impl Store {
    /// Fails if the data directory is no longer at its path. Call it before a write that bypasses the store.
    pub fn check_same_dir(&self) -> io::Result<()> {
        let pinned = self.owner.as_ref().and_then(|owner| owner.pinned.as_deref());
        pinned.map_or(Ok(()), PinnedDir::check_unchanged)
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::fs;

    use djdns_base::id::Id;

    use super::*;
    use crate::disk::RealDisk;

    #[test]
    fn a_store_never_writes_into_another_directory() {
        let top = tempfile::tempdir().unwrap();
        let [data, other, aside] = ["data", "other", "aside"].map(|name| top.path().join(name));
        let open =
            |dir: &Path| Store::open(Arc::new(RealDisk), dir, "a test", &mut |_| {}).unwrap().0;
        open(&other).set_anchors(b"other").unwrap();
        let store = open(&data);

        fs::rename(&data, &aside).unwrap();
        fs::rename(&other, &data).unwrap();
        assert!(store.check_same_dir().is_err());
        assert!(store.set_anchors(b"own").is_err());
        assert!(store.found(&Id::from_bytes([1; 32]), [0; 8], []).is_err());

        fs::rename(&data, &other).unwrap();
        fs::rename(&aside, &data).unwrap();
        store.set_anchors(b"own").unwrap();
        assert_eq!(open(&other).anchors().unwrap(), b"other");
    }
}
