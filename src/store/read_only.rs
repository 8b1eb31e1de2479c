//! Data directories on a file system that has become read-only, as after errors of a memory card.
//!
//! Such a directory is opened without repairs and with an index in memory, and all changes are refused. That lasts
//! until it is opened again, because the logs may end in unfinished writes that were not removed.

use std::{
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use super::{
    Store,
    disk::{Access, Disk, DiskFile},
    files::ANCHORS,
    report::StoreError,
};

/// A disk that refuses every change.
pub(super) struct ReadOnlyDisk(pub Arc<dyn Disk>);

fn read_only_error<T>() -> io::Result<T> {
    Err(io::Error::new(io::ErrorKind::ReadOnlyFilesystem, StoreError::ReadOnly.to_string()))
}

impl Disk for ReadOnlyDisk {
    fn open(&self, path: &Path, access: Access) -> io::Result<Box<dyn DiskFile>> {
        if access == Access::Read { self.0.open(path, access) } else { read_only_error() }
    }

    fn create_dir(&self, _: &Path) -> io::Result<()> {
        read_only_error()
    }

    fn sync_dir(&self, _: &Path) -> io::Result<()> {
        Ok(())
    }

    fn rename(&self, _: &Path, _: &Path) -> io::Result<()> {
        read_only_error()
    }

    fn remove(&self, _: &Path) -> io::Result<()> {
        read_only_error()
    }

    fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        self.0.list(path)
    }

    fn free(&self, path: &Path) -> io::Result<u64> {
        self.0.free(path)
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        self.0.exists(path)
    }

    /// None, so that the index is kept in memory.
    fn on_host(&self, _: &Path) -> Option<PathBuf> {
        None
    }
}

/// Whether the file system refuses to open a file of this data directory for writing.
pub(super) fn is_read_only(disk: &dyn Disk, dir: &Path) -> bool {
    let opened = disk.open(&dir.join(ANCHORS.name), Access::Write);
    opened.is_err_and(|error| error.kind() == io::ErrorKind::ReadOnlyFilesystem)
}

/// Whether a change failed because the file system is read-only.
pub(super) fn is_read_only_error(error: &StoreError) -> bool {
    matches!(error, StoreError::Io { source, .. } if source.kind() == io::ErrorKind::ReadOnlyFilesystem)
}

/// The result of a repair that a read-only directory can do without: whether it was made.
pub(crate) fn ignore_read_only_error(repair: Result<(), StoreError>) -> Result<bool, StoreError> {
    match repair {
        Err(error) if is_read_only_error(&error) => Ok(false),
        repair => repair.map(|()| true),
    }
}

impl Store {
    /// Whether changes are refused because the file system is read-only, or was when the store was opened.
    pub fn is_read_only(&self) -> bool {
        is_read_only(&*self.disk, &self.dir)
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::fs;

    use djdns_base::id::Id;

    use super::*;
    use crate::{Record, disk::RealDisk};

    #[test]
    fn a_read_only_directory_is_read_but_not_changed() {
        let dir = tempfile::tempdir().unwrap();
        let open = |disk: Arc<dyn Disk>| Store::open(disk, dir.path(), "a test", &mut |_| {});
        let page = Id::from_bytes([1; 32]);
        let id = Id::from_bytes([2; 32]);
        let record = Record { kind: 1, id, bytes: b"kept".to_vec() };
        let (store, _) = open(Arc::new(RealDisk)).unwrap();
        store.found(&page, [0; 8], [record.clone()]).unwrap();
        store.set_anchors(b"anchors").unwrap();
        assert!(!store.is_read_only());
        // The remains of interrupted writes.
        let log = store.log_path(&page);
        drop(store);
        fs::write(&log, [fs::read(&log).unwrap(), vec![7; 5]].concat()).unwrap();
        for name in ["anchors.new", "peers.new", "pages/.new-x", &format!("pages/{page}/log.new")] {
            fs::write(dir.path().join(name), "half").unwrap();
        }
        let (store, notices) = open(Arc::new(ReadOnlyDisk(Arc::new(RealDisk)))).unwrap();
        assert_eq!(notices, []);
        assert!(store.is_read_only());
        assert_eq!(store.find(&id).unwrap(), Some(record.clone()));
        assert_eq!(store.anchors().unwrap(), b"anchors");
        assert_matches!(store.append(&page, &[record]), Err(StoreError::ReadOnly));
        assert_matches!(store.set_anchors(b"other"), Err(StoreError::ReadOnly));
    }
}
