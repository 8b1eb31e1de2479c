//! Removes pages that were fetched only for queries when they exceed their limits (N2).
//!
//! [`crate::node::retention`] chooses which.

use std::{collections::BTreeSet, sync::Arc};

use super::Shared;
use crate::{
    clock, id::Id, limits::EVICTION_LOOKED_EVERY, node::retention::policy::RetentionLimits,
    runtime::spawn_blocking, util::collect::CollectTree as _,
};

impl Shared {
    /// Checks the limits at intervals, and after each new page.
    pub(crate) async fn limit_pages(self: Arc<Self>, bounds: RetentionLimits) {
        loop {
            let added = self.page_added.notified();
            let _ = tokio::time::timeout(clock::until_next(EVICTION_LOOKED_EVERY), added).await;
            let again = self.clone();
            // Removing pages waits for the disk.
            let _ = spawn_blocking(move || again.evict(bounds)).await;
        }
    }

    fn evict(&self, bounds: RetentionLimits) {
        self.node.restore_disk_reserve();

        let mut searching = BTreeSet::new();
        searching.extend(self.node.wanted_successors().into_iter().map(|(_, successor)| successor));

        // The command that asked for a comparison may have been interrupted.
        let uncompared = self.change_wanted(|wanted| wanted.end_comparisons(clock::tick()));
        searching.extend(self.wanted().searched());
        for page in uncompared.iter().filter(|page| !searching.contains(page)) {
            self.forget_failure(page);
            self.node.remove_unused_comparison_page(page);
        }

        searching.extend(self.wanted().compared());
        let queried = self.view.load().take_asked();
        for page in self.node.evict_with_queried_pages(&queried, bounds, &searching) {
            self.update_facts(|facts| {
                facts.stuck.remove(&page);
            });
        }

        // Queries are answered from disk meanwhile.
        if !queried.is_empty() && !self.is_alone() {
            let view = self.view.load();
            let is_stale = |id: &Id| view.page(id).is_some_and(|page| !page.meta().fresh);
            let queried = queried.iter().map(|id| (*id, is_stale(id))).collect_tree();
            self.queue.run(move |engine| engine.on_pages_queried(queried));
        }
    }
}
