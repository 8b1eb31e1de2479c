//! The file of trusted pages, for callers that must know of its damage or of a full disk.

use super::{
    Store, atomic_file,
    files::{ANCHORS, FileLossKind, ledger::FileOnDisk},
    report::{StoreError, io_error_context},
};

impl Store {
    /// The bytes of the last [`Store::set_anchors`], or none.
    ///
    /// # Errors
    /// [`StoreError::AnchorsDamaged`], or a disk error.
    pub fn anchors(&self) -> Result<Vec<u8>, StoreError> {
        let path = self.dir.join(ANCHORS.name);
        match FileOnDisk::read(&*self.disk, &path, ANCHORS) {
            FileOnDisk::Sound(bytes) => Ok(bytes[atomic_file::HEAD_BYTES..].to_vec()),
            FileOnDisk::Lost(FileLossKind::Missing) => Ok(Vec::new()),
            FileOnDisk::Lost(FileLossKind::Unreadable(why)) => {
                Err(io_error_context("read", &path)(std::io::Error::other(why)))
            }
            FileOnDisk::Lost(_) => Err(StoreError::AnchorsDamaged(path)),
        }
    }

    /// Replaces the anchors durably.
    ///
    /// # Errors
    /// [`StoreError`]. The old anchors are still there.
    pub fn set_anchors(&self, anchors: &[u8]) -> Result<(), StoreError> {
        self.require_writer()?;
        self.record_disk_full_status(self.save(ANCHORS, anchors))
    }
}
