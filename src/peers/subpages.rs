//! Fetches the small subpages of the pages that this node hosts (U1), and the pages above them (D11).
//!
//! [`crate::node::retention`] chooses them. The search for a missing subpage lasts as long as its link.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
};

use tokio::{sync::Notify, time::sleep};

use super::{Shared, lock, moment};
use crate::{
    clock,
    id::Id,
    limits::{MISS_SOUGHT, PEERS_LOOK_PATIENCE, SUBPAGE_LINKS_MAX, SUBPAGE_REST, SUBPAGE_RETRY},
    runtime::spawn_blocking,
    sync::{Input, Want},
    time::Tick,
    util::collect::CollectTree as _,
};

/// The state of the task that fetches subpages.
#[derive(Default)]
pub(super) struct SubpageFetcher {
    /// Notified when a page has changed, or a search has ended.
    pub due: Notify,
    /// Subpages that were too large or invalid, and when each is requested again.
    refused: Mutex<BTreeMap<Id, Tick>>,
}

impl Shared {
    /// Chooses the subpages again after each change of a page.
    pub(super) async fn keep_subpages(self: Arc<Self>) {
        loop {
            let shared = self.clone();
            let pass = spawn_blocking(move || {
                shared.request_subpages();
                shared.follow_parents()
            });
            let has_open_work = pass.await.unwrap_or_default();
            sleep(SUBPAGE_REST).await;
            let has_retries = !lock(&self.subpages.refused).is_empty();
            tokio::select! {
                () = self.subpages.due.notified() => {}
                () = sleep(SUBPAGE_RETRY), if has_retries => {}
                () = sleep(MISS_SOUGHT), if has_open_work => {}
            }
        }
    }

    /// Notes that the search for a page has failed.
    pub(super) fn subpage_failed(&self, page: Id) {
        if !self.node.is_kept_subpage(&page) {
            return;
        }
        let mut refused = lock(&self.subpages.refused);
        // Beyond the limit, the page keeps its place until the next change.
        if refused.len() < SUBPAGE_LINKS_MAX {
            refused.insert(page, clock::tick() + SUBPAGE_RETRY);
            self.subpages.due.notify_one();
        }
    }

    fn request_subpages(&self) {
        let refused: BTreeSet<Id> = {
            let mut refused = lock(&self.subpages.refused);
            refused.retain(|_, retry_at| *retry_at > clock::tick());
            refused.keys().copied().collect_tree()
        };
        let links = self.node.links_of_hosted_pages();
        self.handed.load().link_hosts().set_links(links.iter().map(|link| link.page), moment());
        let missing = self.node.choose_subpages(links, &refused);
        let Some(sources) = self.query_engine(PEERS_LOOK_PATIENCE, |engine| engine.sources())
        else {
            return self.subpages.due.notify_one();
        };
        let wanted: BTreeMap<Id, Want> =
            sources.into_iter().filter_map(|(page, why, _)| Some((page, why?))).collect_tree();
        let queried = self.missing().searching();
        for (&page, why) in &wanted {
            let is_needed = queried.contains(&page) || missing.iter().any(|link| link.page == page);
            if *why == Want::Link && !is_needed {
                self.queue.push(Input::Unwant { page });
            }
        }
        for link in missing {
            if wanted.get(&link.page).is_none_or(|why| *why == Want::Resolve) {
                self.queue.want(link, Want::Link);
            }
        }
    }
}
