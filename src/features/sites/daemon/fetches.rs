//! Fetches each part once for all its readers, and completes a part of which a visitor has read only some files (W1).

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, Weak},
    time::Duration,
};

use djdns_base::util::mutex::lock;
use djdns_content::scheduler::Urgency;
use djdns_os::{clock, runtime};
use tokio::time::sleep;

use crate::{
    SitePart,
    limits::{SITE_FETCH_LINGER, SITE_LINGERING_PARTS_MAX},
    peers::PartFetch,
};

/// The interval at which a lingering fetch is checked (choice: a stored part soon leaves the memory).
const LINGER_CHECK_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Default)]
pub(super) struct RunningFetches {
    /// The readers of a part own its fetch.
    running: Mutex<HashMap<SitePart, Weak<PartFetch>>>,
    lingering: Arc<Mutex<HashMap<SitePart, Arc<PartFetch>>>>,
}

impl RunningFetches {
    pub(super) fn find(&self, part: &SitePart) -> Option<Arc<PartFetch>> {
        lock(&self.running).get(part)?.upgrade()
    }

    pub(super) fn join_or_start(
        &self,
        part: SitePart,
        start: impl FnOnce() -> Option<PartFetch>,
    ) -> Option<Arc<PartFetch>> {
        let mut running = lock(&self.running);
        // A fetch that is over has nothing to give: its part has been dropped again, for lack of space.
        if let Some(fetch) = running.get(&part).and_then(Weak::upgrade)
            && !fetch.is_whole()
        {
            return Some(fetch);
        }

        let fetch = Arc::new(start()?);
        running.retain(|_, other| other.strong_count() > 0);
        running.insert(part, Arc::downgrade(&fetch));
        Some(fetch)
    }

    /// Fetches the rest of a part while the line is free, so that the part is stored and can be passed on.
    pub(super) fn complete_later(&self, part: SitePart, fetch: &Arc<PartFetch>) {
        let mut lingering = lock(&self.lingering);
        if fetch.is_whole()
            || lingering.len() >= SITE_LINGERING_PARTS_MAX
            || lingering.contains_key(&part)
        {
            return;
        }
        lingering.insert(part, fetch.clone());

        let want = fetch.want(&(0..part.size as usize), Urgency::Background);
        let (lingering, fetch) = (self.lingering.clone(), Arc::downgrade(fetch));
        runtime::spawn(async move {
            let mut read_at = clock::monotonic_now();
            while fetch.upgrade().is_some_and(|fetch| !fetch.is_whole())
                && clock::monotonic_now().since(read_at) < SITE_FETCH_LINGER
            {
                sleep(LINGER_CHECK_INTERVAL).await;
                if fetch.strong_count() > 1 {
                    read_at = clock::monotonic_now();
                }
            }
            drop(want);
            lock(&lingering).remove(&part);
        });
    }
}
