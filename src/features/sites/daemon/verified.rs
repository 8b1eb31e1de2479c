//! Remembers which files of parts were verified, so that each download does not hash them again (W2).
//!
//! A file is verified before it is sent. It is not hashed again for [`SITE_VERIFICATION_TTL`], unless it was written or replaced.
//! Bytes that are read into memory meanwhile are also compared with a CRC-32 of the verified bytes.

use std::{
    fs::File,
    io::Read,
    num::NonZeroUsize,
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
};

use djdns_base::{time::Tick, util::mutex::lock};
use djdns_os::{clock, file_system, file_system::FileVersion, runtime::spawn_blocking};
use lru::LruCache;

use crate::{
    SitePart,
    limits::{SITE_VERIFICATION_TTL, SITE_VERIFIED_PARTS_MAX},
};

/// Changes with every write to a file.
type FileChangeStamp = (FileVersion, (i64, i64));

fn read_change_stamp(file: &File) -> Option<FileChangeStamp> {
    file_system::stamp(file).ok()
}

/// The state of a file when it was verified.
#[derive(Clone, Copy)]
struct VerifiedFileState {
    stamp: FileChangeStamp,
    crc: u32,
    at: Tick,
}

/// The parts that were verified recently.
#[derive(Clone)]
pub(super) struct VerifiedFiles(Arc<Mutex<LruCache<SitePart, VerifiedFileState>>>);

impl VerifiedFiles {
    pub(super) fn new() -> VerifiedFiles {
        let capacity = NonZeroUsize::new(SITE_VERIFIED_PARTS_MAX).unwrap_or(NonZeroUsize::MIN);
        VerifiedFiles(Arc::new(Mutex::new(LruCache::new(capacity))))
    }

    /// The file of a part. `None` if it is missing or damaged.
    pub(super) async fn open(&self, part: SitePart, path: PathBuf) -> Option<File> {
        // A recently verified file was read a moment ago, so opening it does not wait for the disk.
        if let Some((file, _)) = self.open_unchanged(&part, &path) {
            return Some(file);
        }

        let verified = self.clone();
        let verify = move || {
            let file = File::open(path).ok()?;
            let before = read_change_stamp(&file)?;
            let bytes = read_part(&file, &part).filter(|bytes| part.matches_bytes(bytes))?;
            verified.record_verified(part, before, &bytes);
            Some(file)
        };
        spawn_blocking(verify).await.ok().flatten()
    }

    /// The bytes of a part. Unless its file was verified recently and is unchanged, `verify` reads and verifies them. Blocks.
    pub(super) fn read(
        &self,
        part: SitePart,
        path: &Path,
        verify: impl FnOnce() -> Option<Vec<u8>>,
    ) -> Option<Vec<u8>> {
        if let Some((file, crc)) = self.open_unchanged(&part, path)
            && let Some(bytes) = read_part(&file, &part)
            && crc32fast::hash(&bytes) == crc
        {
            return Some(bytes);
        }

        let before = File::open(path).ok().and_then(|file| read_change_stamp(&file));
        let bytes = verify();
        match before.zip(bytes.as_deref()) {
            Some((before, bytes)) => self.record_verified(part, before, bytes),
            None => drop(lock(&self.0).pop(&part)),
        }
        bytes
    }

    /// The file of a part and the CRC of its bytes, if it was verified recently and has not been written since.
    fn open_unchanged(&self, part: &SitePart, path: &Path) -> Option<(File, u32)> {
        let known = lock(&self.0).get(part).copied();
        let known =
            known.filter(|known| clock::monotonic_now().since(known.at) < SITE_VERIFICATION_TTL)?;
        let file =
            File::open(path).ok().filter(|file| read_change_stamp(file) == Some(known.stamp))?;
        Some((file, known.crc))
    }

    /// `stamp` is from before the bytes were read.
    fn record_verified(&self, part: SitePart, stamp: FileChangeStamp, bytes: &[u8]) {
        let verification =
            VerifiedFileState { stamp, crc: crc32fast::hash(bytes), at: clock::monotonic_now() };
        lock(&self.0).put(part, verification);
    }
}

fn read_part(file: &File, part: &SitePart) -> Option<Vec<u8>> {
    // Unlike `read_exact`, this does not fill the buffer with zeros first.
    let mut bytes = Vec::with_capacity(part.size as usize);
    let count = file.take(part.size.into()).read_to_end(&mut bytes).ok()?;
    (count == part.size as usize).then_some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unchanged_part_is_hashed_once() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("part");
        let part = SitePart::from_bytes(b"right").unwrap();
        let verified = VerifiedFiles::new();
        let hashed = std::cell::Cell::new(0);
        let verify = || {
            hashed.set(hashed.get() + 1);
            std::fs::read(&path).ok().filter(|bytes| part.matches_bytes(bytes))
        };

        std::fs::write(&path, "right").unwrap();
        for _ in 0..3 {
            assert_eq!(verified.read(part, &path, verify).unwrap(), b"right");
        }
        assert_eq!(hashed.get(), 1);

        // A failing disk changes bytes, and leaves the stamp as it is.
        std::fs::write(&path, "wrong").unwrap();
        verified.record_verified(
            part,
            read_change_stamp(&File::open(&path).unwrap()).unwrap(),
            b"right",
        );
        assert_eq!(verified.read(part, &path, verify), None);
        assert!(verified.open_unchanged(&part, &path).is_none());
    }

    #[tokio::test]
    async fn a_changed_file_is_verified_again() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("part");
        let other = dir.path().join("other");
        let verified = VerifiedFiles::new();
        let part = SitePart::from_bytes(b"right").unwrap();
        assert!(verified.open(part, path.clone()).await.is_none());
        std::fs::write(&path, "right").unwrap();
        assert!(verified.open(part, path.clone()).await.is_some());
        std::fs::write(&other, "wrong").unwrap();
        // Windows identifies a file by its times, and both files may have been written in one tick of its clock.
        file_system::open_to_sync(&other).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
        std::fs::rename(&other, &path).unwrap();
        assert!(verified.open(part, path).await.is_none());
    }
}
