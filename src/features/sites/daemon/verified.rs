//! Opens the files of parts for the gateway, which sends them without reading them (W2).
//!
//! A file is verified before it is sent. It is not hashed again for [`SITE_VERIFIED_TIME`], unless it was written or replaced.

use std::{
    fs::File,
    io::Read,
    num::NonZeroUsize,
    path::PathBuf,
    sync::{Arc, Mutex},
};

use lru::LruCache;

use crate::{
    clock,
    features::sites::{
        Part,
        limits::{SITE_VERIFIED_PARTS_MAX, SITE_VERIFIED_TIME},
    },
    os::file_system::{self, Version},
    runtime::spawn_blocking,
    time::Tick,
    util::mutex::lock,
};

/// Changes with every write to a file.
type Stamp = (Version, (i64, i64));

fn stamp(file: &File) -> Option<Stamp> {
    file_system::stamp(file).ok()
}

/// The parts that were verified recently, each with its file's stamp and the time in ticks.
#[derive(Clone)]
pub(super) struct VerifiedFiles(Arc<Mutex<LruCache<Part, (Stamp, Tick)>>>);

impl VerifiedFiles {
    pub(super) fn new() -> VerifiedFiles {
        let capacity = NonZeroUsize::new(SITE_VERIFIED_PARTS_MAX).unwrap_or(NonZeroUsize::MIN);
        VerifiedFiles(Arc::new(Mutex::new(LruCache::new(capacity))))
    }

    /// The file of a part. `None` if it is missing or damaged.
    pub(super) async fn open(&self, part: Part, path: PathBuf) -> Option<File> {
        let known = lock(&self.0).get(&part).copied();
        // The file was read a moment ago, so opening it does not wait for the disk.
        if let Some((before, at)) = known
            && clock::tick().since(at) < SITE_VERIFIED_TIME
            && let Ok(file) = File::open(&path)
            && stamp(&file) == Some(before)
        {
            return Some(file);
        }
        let verified = self.clone();
        let verify = move || {
            let file = File::open(path).ok()?;
            let (before, mut bytes) = (stamp(&file)?, vec![0; part.size as usize]);
            (&file).read_exact(&mut bytes).ok()?;
            part.proves(&bytes).then(|| {
                lock(&verified.0).put(part, (before, clock::tick()));
                file
            })
        };
        spawn_blocking(verify).await.ok().flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_changed_file_is_verified_again() {
        let dir = tempfile::tempdir().unwrap();
        let (path, other) = (dir.path().join("part"), dir.path().join("other"));
        let (verified, part) = (VerifiedFiles::new(), Part::of(b"right").unwrap());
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
