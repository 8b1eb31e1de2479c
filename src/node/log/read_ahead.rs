//! Reads checkpoints on another thread while the store opens its index and verifies the logs, which takes about as long.

use std::{
    collections::BTreeMap,
    path::Path,
    sync::Arc,
    thread::{self, JoinHandle},
};

use djdns_base::id::Id;
use djdns_store::{Mark, Store, disk::Disk};

use super::checkpoint::ReplayCheckpoint;
use crate::limits::CHECKPOINT_BYTES_MAX;

/// Checkpoints by page. None is compared with its log yet.
pub(crate) type Checkpoints = BTreeMap<Id, (Mark, ReplayCheckpoint)>;

/// Reads the checkpoints of one data directory.
pub struct CheckpointPrefetcher(JoinHandle<Checkpoints>);

impl CheckpointPrefetcher {
    /// Begins to read the checkpoints, if there are any. With `skips_images` it leaves out pages with an image, because they are
    /// served before their logs are read. A checkpoint that is not read here is read when it is needed.
    pub fn begin(
        disk: Arc<dyn Disk>,
        dir: &Path,
        skips_images: bool,
    ) -> Option<CheckpointPrefetcher> {
        let store = Store::open_read_only(disk, dir).ok()?;
        let mut pages = store.pages().ok()?;
        pages.retain(|page| {
            store.has_checkpoint(page) && !(skips_images && store.image_mark(page).is_some())
        });
        if pages.is_empty() {
            return None;
        }
        let read = move |page: Id| {
            let (mark, bytes) = store.read_checkpoint(&page, CHECKPOINT_BYTES_MAX)?;
            let mut free = u64::MAX;
            Some((page, (mark, ReplayCheckpoint::decode(&bytes, &mut free)?)))
        };
        let thread = thread::Builder::new().spawn(|| pages.into_iter().filter_map(read).collect());
        thread.ok().map(CheckpointPrefetcher)
    }

    /// Waits for the checkpoints.
    pub fn finish(self) -> Checkpoints {
        self.0.join().unwrap_or_default()
    }
}
