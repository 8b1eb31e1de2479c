//! The newest signature time of each credential, so that a restart does not let old updates be replayed (U3).
//!
//! The file is an array of slots of 16 bytes: a hash of the key's name, and the time. A slot is overwritten in place. That
//! is atomic, because no slot crosses a sector. A damaged slot matches no key, and is reused.

use std::{
    io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
};

use djdns_base::{time::Timestamp, util::mutex::lock};
use djdns_store::disk::{Access, Disk, DiskFile};

use super::limits::UPDATE_KEYS_MAX;
use djdns_store::files::UPDATE_TIMES;

const FILE: &str = UPDATE_TIMES.name;
const SLOT_BYTES: usize = 16;

/// The content of a slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SignatureTimeMark {
    pub slot: usize,
    pub key: u64,
    /// Seconds since 1970 (UTC), by the client's clock.
    pub time: Timestamp,
}

/// The file. It is created by the first write.
pub(crate) struct SignatureTimeFile {
    disk: Arc<dyn Disk>,
    directory: PathBuf,
    file: Mutex<Option<Box<dyn DiskFile>>>,
    at_start: Vec<SignatureTimeMark>,
}

impl SignatureTimeFile {
    /// Reads the file in a data directory, if it exists.
    ///
    /// # Errors
    /// The disk's.
    pub(crate) fn open(disk: Arc<dyn Disk>, directory: &Path) -> io::Result<SignatureTimeFile> {
        let path = directory.join(FILE);
        let file = disk.exists(&path)?.then(|| disk.open(&path, Access::Write)).transpose()?;
        let mut bytes = Vec::new();
        if let Some(file) = &file {
            bytes.resize(UPDATE_KEYS_MAX * SLOT_BYTES, 0);
            let length = file.read_at(0, &mut bytes)?;
            bytes.truncate(length);
        }
        let mark = |(slot, bytes): (usize, &[u8; SLOT_BYTES])| {
            let both = u128::from_be_bytes(*bytes);
            SignatureTimeMark { slot, key: (both >> 64) as u64, time: Timestamp(both as u64) }
        };
        let at_start = bytes.as_chunks().0.iter().enumerate().map(mark).collect();
        let directory = directory.to_owned();
        let file = Mutex::new(file);
        Ok(SignatureTimeFile { disk, directory, file, at_start })
    }

    /// The slots as they were when the file was opened.
    pub(crate) fn initial_marks(&self) -> &[SignatureTimeMark] {
        &self.at_start
    }

    /// Writes a slot. It survives a crash of the process, and after [`SignatureTimeFile::sync`] a power failure.
    ///
    /// # Errors
    /// The disk's.
    pub(crate) fn write(&self, mark: &SignatureTimeMark) -> io::Result<()> {
        let mut open = lock(&self.file);
        let file = match open.take() {
            Some(file) => file,
            None => {
                let file = self.disk.open(&self.directory.join(FILE), Access::Create)?;
                self.disk.sync_dir(&self.directory)?;
                file
            }
        };
        let both = u128::from(mark.key) << 64 | u128::from(mark.time.0);
        open.insert(file).write_at((mark.slot * SLOT_BYTES) as u64, &both.to_be_bytes())
    }

    /// Syncs all slots.
    ///
    /// # Errors
    /// The disk's.
    pub(crate) fn sync(&self) -> io::Result<()> {
        lock(&self.file).as_ref().map_or(Ok(()), |file| file.sync())
    }
}
