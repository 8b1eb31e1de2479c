//! Removes pages that were fetched only for queries when they exceed their limits (N2).
//!
//! [`djdns_node::retention`] chooses which.

use std::{collections::BTreeSet, sync::Arc};

use djdns_base::id::Id;
use djdns_node::retention::policy::RetentionLimits;
use djdns_os::{clock, runtime::spawn_blocking};

use super::PeersContext;
use crate::limits::EVICTION_LOOKED_EVERY;

impl PeersContext {
    /// Checks the limits at intervals, and after each new page.
    pub(crate) async fn enforce_page_cache_limits(self: Arc<Self>, bounds: RetentionLimits) {
        loop {
            let added = self.page_added.notified();
            let _ =
                tokio::time::timeout(clock::time_until_next_multiple(EVICTION_LOOKED_EVERY), added)
                    .await;
            let again = self.clone();
            // Removing pages waits for the disk.
            let _ = spawn_blocking(move || again.evict_cached_pages(bounds)).await;
        }
    }

    fn evict_cached_pages(&self, bounds: RetentionLimits) {
        self.node.restore_disk_reserve();

        let mut searching = BTreeSet::new();
        searching.extend(self.node.wanted_successors().into_iter().map(|(_, successor)| successor));

        // The command that asked for a comparison may have been interrupted.
        let uncompared =
            self.update_wanted_pages(|wanted| wanted.expire_comparisons(clock::monotonic_now()));
        searching.extend(self.lock_wanted_pages().pages_being_searched());
        for page in uncompared.iter().filter(|page| !searching.contains(page)) {
            self.clear_fetch_failure(page);
            self.node.remove_unused_comparison_page(page);
        }

        searching.extend(self.lock_wanted_pages().pages_under_comparison());
        let queried = self.view.load().take_asked();
        for page in self.node.evict(&queried, bounds, &searching) {
            self.update_engine_status(|facts| {
                facts.stuck.remove(&page);
            });
        }

        // Queries are answered from disk meanwhile.
        if !queried.is_empty() && !self.has_no_peers() {
            let view = self.view.load();
            let is_stale = |id: &Id| view.page(id).is_some_and(|page| !page.meta().fresh);
            let queried = queried.iter().map(|id| (*id, is_stale(id))).collect();
            self.queue.try_push_closure(move |engine| engine.on_pages_queried(queried));
        }
    }
}
