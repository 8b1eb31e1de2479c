//! Applies the rule of [`budget`] to the disk of the data directory (C2).

use std::sync::MutexGuard;

use djdns_api::space::{DiskUse, SpaceReport};
use djdns_base::util::mutex::lock;
use djdns_content::{
    budget,
    budget::{ItemKind, NoSpace, RESERVE_MAX, RetentionPriority, StoredItem},
};
use djdns_os::file_system;
use djdns_store::content::ContentStore;

use super::Node;

impl Node {
    /// A disk that reports no free space sets no limit.
    fn free_bytes(&self) -> u64 {
        file_system::free_bytes(&self.data_dir).unwrap_or(u64::MAX)
    }

    /// Whether this many bytes fit, whatever the reserve is.
    fn has_ample_space(&self, bytes: u64) -> bool {
        self.free_bytes().saturating_sub(bytes) >= 2 * RESERVE_MAX
    }

    pub fn space_report(&self, always_measures: bool) -> SpaceReport {
        let disk = (always_measures || !self.has_ample_space(0)).then(|| self.disk_use());
        SpaceReport {
            disk,
            copies: self
                .features()
                .flat_map(|feature| feature.under_replicated_pages(self))
                .collect(),
        }
    }

    fn disk_use(&self) -> DiskUse {
        let logs: u64 = self.lock_state().pages.keys().filter_map(|id| self.store.bytes(id)).sum();
        let pages = logs + self.store.index_bytes();
        let music = self.content().map_or(0, ContentStore::disk_bytes);
        let sites = self.features().map(|feature| feature.stored_bytes(self)).sum::<u64>();
        let free = self.free_bytes();
        DiskUse {
            pages,
            music,
            sites,
            free,
            reserve: budget::compute_disk_reserve(free, pages + music + sites),
        }
    }

    /// Makes space for a download. Items up to the priority `highest` give way, but only if that is enough.
    ///
    /// Hold the result until the space is taken, so that no other download counts on the same space.
    pub fn make_space(
        &self,
        bytes: u64,
        highest: RetentionPriority,
    ) -> Result<Option<MutexGuard<'_, ()>>, NoSpace> {
        if self.has_ample_space(bytes) {
            return Ok(None);
        }

        let guard = lock(&self.content_store.allocation);
        let DiskUse { free, reserve, .. } = self.disk_use();
        let lacking = reserve.saturating_add(bytes).saturating_sub(free);
        if lacking > 0 {
            let eviction =
                budget::plan_eviction(self.stored_items(), highest, lacking, reserve / 16);
            if !eviction.is_enough {
                return Err(NoSpace);
            }
            self.remove_items(&eviction.items);
        }
        Ok(Some(guard))
    }

    /// The bytes for which [`Node::make_space`] would succeed. On a large disk it counts only the free space.
    pub(crate) fn space_for_download(&self, highest: RetentionPriority) -> u64 {
        if self.has_ample_space(RESERVE_MAX) {
            return self.free_bytes().saturating_sub(RESERVE_MAX);
        }

        let DiskUse { free, reserve, .. } = self.disk_use();
        free.saturating_add(self.evictable_bytes(highest)).saturating_sub(reserve)
    }

    /// Frees as much of the reserve as caches can, after the user or another program has used it.
    ///
    /// Released files stay, because they may be last copies.
    pub fn restore_disk_reserve(&self) {
        if self.has_ample_space(0) || self.store.is_read_only() {
            return;
        }

        let _guard = lock(&self.content_store.allocation);
        let DiskUse { free, reserve, .. } = self.disk_use();
        if free < reserve {
            let eviction = budget::plan_eviction(
                self.stored_items(),
                RetentionPriority::Cached,
                reserve - free,
                reserve / 16,
            );
            self.remove_items(&eviction.items);
        }
    }

    /// Whether the disk is so full that `status` advises to free space.
    pub(super) fn is_disk_low(&self) -> bool {
        !self.has_ample_space(0) && self.disk_use().is_free_space_low()
    }

    /// The space for a page's copies, which take `kept` bytes now, if items up to the priority `highest` give way.
    ///
    /// Copies leave a second reserve for the songs, sites and pages in use.
    pub fn space_for_copies(&self, highest: RetentionPriority, kept: u64) -> u64 {
        let DiskUse { free, reserve, .. } = self.disk_use();
        let evictable = self.evictable_bytes(highest);
        free.saturating_add(evictable).saturating_add(kept).saturating_sub(2 * reserve)
    }

    fn evictable_bytes(&self, highest: RetentionPriority) -> u64 {
        let evictable = self.stored_items().into_iter().filter(|item| item.priority <= highest);
        evictable.map(|item| item.bytes).sum()
    }

    fn stored_items(&self) -> Vec<StoredItem> {
        let mut items = self.content().map_or_default(ContentStore::stored_items);
        items.extend(self.features().flat_map(|feature| feature.stored_items(self)));
        items
    }

    fn remove_items(&self, items: &[StoredItem]) {
        if self.store.check_same_dir().is_err() {
            return;
        }

        for item in items {
            match item.kind {
                ItemKind::SitePart => {
                    self.features().for_each(|feature| feature.evict_item(self, &item.id));
                }
                ItemKind::Content => {
                    if let Ok(Err(error)) = self.content().map(|store| store.evict(&item.id)) {
                        tracing::warn!(%error, "a downloaded file could not be removed");
                    }
                }
            }
        }
    }
}
