//! Stores added files in batches (C2).
//!
//! A sync waits milliseconds for the disk, and a content needs three: for its bytes, its tree and its name. A batch
//! requests the syncs of many files at the same time, so that one flush of the disk serves many of them. It does not sync
//! the whole file system, which would also wait for the writes of other programs.
//!
//! A file gets its final name only after its bytes are on disk, and the store lists it only after that name is on disk.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::{Path, PathBuf},
    sync::Arc,
    thread,
};

use djdns_base::id::Id;
use djdns_content::tree::{ContentHashes, Tree};

use super::{
    ContentError, ContentStore, IncomingFile, Pin, StoredContent, encode_tree, io_error_at,
};
use crate::{
    disk::{Access, Disk, RealDisk},
    limits::{CONTENT_BATCH_BYTES_MAX, CONTENT_BATCH_FILES_MAX, CONTENT_SYNCS_MAX},
};

/// Complete files that are not stored yet. Dropping the batch removes them.
#[derive(Default)]
pub struct StagedFileBatch {
    files: BTreeMap<Id, (IncomingFile, Tree)>,
    bytes: u64,
}

impl ContentStore {
    /// Puts a complete file into a batch, and stores the batch if it is full. A content that is here already is pinned, or
    /// replaced if it is damaged.
    ///
    /// # Errors
    /// [`ContentError`]. Files of the batch may have been dropped.
    pub fn stage(
        &self,
        batch: &mut StagedFileBatch,
        mut incoming: IncomingFile,
        now: u64,
    ) -> Result<ContentHashes, ContentError> {
        let digested = std::mem::take(&mut incoming.digester).finish().ok_or(ContentError::Size)?;
        let content = digested.content;
        let size = digested.tree.size();
        if self.get(&content).is_some() && !self.verify(&content, &mut |_| {}).unwrap_or(false) {
            self.demote(&content)?;
        }

        if self.get(&content).is_some() {
            self.pin(&content, Pin::Person)?;
        } else if !batch.files.contains_key(&content) {
            if self.make_room(batch.bytes + size).is_err() {
                // The earlier files fit, and the error names the size of this file.
                self.commit(batch, now)?;
                self.make_room(size)?;
            }
            // A batch has more files than a process may keep open.
            incoming.file = None;
            batch.files.insert(content, (incoming, digested.tree.clone()));
            batch.bytes += size;
        }
        if batch.files.len() >= CONTENT_BATCH_FILES_MAX || batch.bytes >= CONTENT_BATCH_BYTES_MAX {
            self.commit(batch, now)?;
        }
        Ok(digested)
    }

    /// Stores the files of a batch, pinned, so that they survive a crash. The batch is empty afterwards.
    ///
    /// # Errors
    /// [`ContentError`].
    pub fn commit(&self, batch: &mut StagedFileBatch, now: u64) -> Result<(), ContentError> {
        let StagedFileBatch { files, bytes } = std::mem::take(batch);
        if files.is_empty() {
            return Ok(());
        }
        // Other clients and downloads may have used the space meanwhile.
        self.make_room(bytes)?;
        let moves = files.iter().map(|(content, (incoming, tree))| PendingMove {
            from: incoming.path.clone(),
            to: self.path(content),
            tree: encode_tree(tree, Pin::Person),
        });
        move_into_place(&RealDisk, &self.dir, &moves.collect::<Vec<_>>())?;
        for (content, (_incoming, tree)) in files {
            let stored = StoredContent { tree: Arc::new(tree), pin: Pin::Person, used: now };
            self.remove_unfinished(&content);
            self.lock().insert(content, stored);
        }
        Ok(())
    }

    /// Removes what is left of a damaged or half fetched content, unless a download is using it.
    fn remove_unfinished(&self, content: &Id) {
        let contents = self.lock();
        let is_left = match contents.unfinished.get(content) {
            Some((_, user)) => user.strong_count() == 0,
            None => contents.lost.contains(content) || contents.damaged.contains(content),
        };
        drop(contents);

        if is_left {
            for ending in ["part", "have"] {
                // Opening the store removes a file that stays.
                let _ = RealDisk.remove(&self.path(content).with_extension(ending));
            }
        }
    }
}

/// A file that is written but not synced, its final path, and its encoded tree.
struct PendingMove {
    from: PathBuf,
    to: PathBuf,
    tree: Vec<u8>,
}

/// Moves files to their places in the store's directory, durably.
fn move_into_place(disk: &dyn Disk, dir: &Path, moves: &[PendingMove]) -> Result<(), ContentError> {
    let settled = write_trees(disk, moves).and_then(|()| rename_and_sync(disk, dir, moves));
    if settled.is_err() {
        // Frees the space on a full disk. After a crash, opening the store does this.
        moves.iter().for_each(|file| drop(disk.remove(&file.from.with_extension("tree"))));
    }
    settled
}

/// Writes the trees under temporary names, and syncs them and the files.
fn write_trees(disk: &dyn Disk, moves: &[PendingMove]) -> Result<(), ContentError> {
    let mut written = Vec::with_capacity(2 * moves.len());
    for file in moves {
        let path = file.from.with_extension("tree");
        let tree = disk.open(&path, Access::Create);
        tree.and_then(|tree| tree.write_at(0, &file.tree)).map_err(io_error_at(&path))?;
        written.extend([file.from.clone(), path]);
    }
    sync_in_parallel(&written, &|path| disk.open(path, Access::Write)?.sync())
}

/// Gives synced files their final names, and syncs the names.
fn rename_and_sync(disk: &dyn Disk, dir: &Path, moves: &[PendingMove]) -> Result<(), ContentError> {
    // The store's directory and its folders may be new too.
    let mut folders: BTreeSet<PathBuf> = dir.ancestors().take(2).map(Path::to_owned).collect();
    folders.remove(Path::new(""));
    for PendingMove { from, to, .. } in moves {
        let folder = to.parent().unwrap_or(dir);
        if folders.insert(folder.to_owned())
            && let Err(error) = disk.create_dir(folder)
            && error.kind() != io::ErrorKind::AlreadyExists
        {
            return Err(io_error_at(folder)(error));
        }
        let tree = disk.rename(&from.with_extension("tree"), &to.with_extension("tree"));
        tree.and_then(|()| disk.rename(from, to)).map_err(io_error_at(to))?;
    }
    sync_in_parallel(&Vec::from_iter(folders), &|folder| disk.sync_dir(folder))
}

/// Syncs all paths, on up to [`CONTENT_SYNCS_MAX`] threads.
fn sync_in_parallel(
    paths: &[PathBuf],
    sync: &(dyn Fn(&Path) -> io::Result<()> + Sync),
) -> Result<(), ContentError> {
    let sync_all = |paths: &[PathBuf]| -> Result<(), ContentError> {
        paths.iter().try_for_each(|path| sync(path).map_err(io_error_at(path)))
    };
    thread::scope(|scope| {
        let mut threads = Vec::new();
        for share in paths.chunks(paths.len().div_ceil(CONTENT_SYNCS_MAX).max(1)) {
            let builder = thread::Builder::new().name("sync".to_owned());
            match builder.spawn_scoped(scope, move || sync_all(share)) {
                Ok(thread) => threads.push(thread),
                // The process has reached its limit of threads.
                Err(_) => sync_all(share)?,
            }
        }
        threads.into_iter().try_for_each(|thread| {
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    })
}

#[cfg(test)]
mod tests;
