//! Reads checkpoints on another thread while the store verifies the checksums of the logs, which takes about as long.

use std::{
    collections::BTreeMap,
    path::Path,
    sync::{Arc, mpsc},
    thread::{self, JoinHandle},
};

use super::checkpoint::Checkpoint;
use crate::{
    id::Id,
    limits::CHECKPOINT_BYTES_MAX,
    store::{Mark, Store, disk::Disk},
};

/// Checkpoints by page. None is compared with its log yet.
pub(crate) type Checkpoints = BTreeMap<Id, (Mark, Checkpoint)>;

/// Reads the checkpoints of one data directory. Its thread starts with the first page.
pub(crate) struct ReadAhead<'a> {
    disk: Arc<dyn Disk>,
    dir: &'a Path,
    last: Option<Id>,
    thread: Option<(mpsc::Sender<Id>, JoinHandle<Checkpoints>)>,
}

impl<'a> ReadAhead<'a> {
    pub fn new(disk: Arc<dyn Disk>, dir: &'a Path) -> ReadAhead<'a> {
        ReadAhead { disk, dir, last: None, thread: None }
    }

    /// Begins to read the checkpoint of a page, unless this was just called for the page. If that fails, the checkpoint is
    /// read when it is needed.
    pub fn begin(&mut self, page: Id) {
        if self.last.replace(page) == Some(page) {
            return;
        }
        if self.thread.is_none() {
            self.thread = self.start();
        }
        if let Some((pages, _)) = &self.thread {
            let _ = pages.send(page);
        }
    }

    fn start(&self) -> Option<(mpsc::Sender<Id>, JoinHandle<Checkpoints>)> {
        let store = Store::open_read_only(self.disk.clone(), self.dir).ok()?;
        let (sender, pages) = mpsc::channel();
        let read = move |page: Id| {
            let ((mark, bytes), mut free) =
                (store.checkpoint(&page, CHECKPOINT_BYTES_MAX)?, u64::MAX);
            Some((page, (mark, Checkpoint::decode(&bytes, &mut free)?)))
        };
        let thread = thread::Builder::new().spawn(move || pages.iter().filter_map(read).collect());
        Some((sender, thread.ok()?))
    }

    /// Waits for the checkpoints.
    pub fn finish(self) -> Checkpoints {
        let Some((pages, thread)) = self.thread else { return Checkpoints::new() };
        drop(pages);
        thread.join().unwrap_or_default()
    }
}
