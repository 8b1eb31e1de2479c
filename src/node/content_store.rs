//! Opens the store of content, which music and the files of tasks share (C2).

use std::sync::{
    OnceLock,
    atomic::{AtomicU64, Ordering},
};

use djdns_api::failure::Failure;
use djdns_config::limits::CONTENT_STORE_BYTES;
use djdns_store::content::ContentStore;

use super::Node;

/// The store, which is opened at its first use: most commands never need it.
#[derive(Default)]
pub(super) struct LazyContentStore {
    store: OnceLock<ContentStore>,
    /// Bytes that it may have; 0 before that is known.
    max: AtomicU64,
    /// Held while a download of any kind takes space on a small disk. Lock it before the node's state.
    pub allocation: std::sync::Mutex<()>,
}

impl Node {
    /// The stored content.
    ///
    /// # Errors
    /// When its directory cannot be read, or is no longer this node's.
    pub fn content(&self) -> Result<&ContentStore, Failure> {
        self.store.check_same_dir().map_err(Failure::refused)?;
        if let Some(store) = self.content_store.store.get() {
            return Ok(store);
        }
        let max = match self.content_store.max.load(Ordering::Relaxed) {
            0 => CONTENT_STORE_BYTES,
            max => max,
        };
        let store = ContentStore::open(&self.data_dir, max, self.now())?;
        Ok(self.content_store.store.get_or_init(|| store))
    }

    /// Sets how many bytes all content may take.
    pub fn set_content_max(&self, max: u64) {
        self.content_store.max.store(max, Ordering::Relaxed);
        self.content_store.store.get().inspect(|store| store.set_max(max));
    }
}
