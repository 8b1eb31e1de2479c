//! Runs the fetches of parts: each part once, a few for each site, and only while a caller waits for them (W1).

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, Weak},
};

use bytes::Bytes;
use djdns_api::features::sites::SiteError;
use djdns_base::{id::Id, util::mutex::lock};
use djdns_os::runtime;
use futures_util::future::BoxFuture;
use tokio::{
    sync::{Semaphore, watch},
    time::sleep,
};

use crate::{
    SitePart,
    limits::{SITE_FETCH_LINGER, SITE_FETCHES_MAX, SITE_FETCHES_PER_VERSION_MAX},
};

type PartFetchResult = Result<Bytes, SiteError>;

pub(super) struct PartFetchCoordinator {
    /// The result of each running fetch. Its callers hold the receivers.
    running: Mutex<HashMap<SitePart, watch::Sender<Option<PartFetchResult>>>>,
    /// The permits of each version that has running or waiting fetches.
    sites: Mutex<HashMap<Id, Weak<Semaphore>>>,
    all: Arc<Semaphore>,
}

impl PartFetchCoordinator {
    pub(crate) fn new() -> Arc<PartFetchCoordinator> {
        let all = Arc::new(Semaphore::new(SITE_FETCHES_MAX));
        Arc::new(PartFetchCoordinator { running: Mutex::default(), sites: Mutex::default(), all })
    }

    /// Waits for the running fetch of a part, or else runs `download` in its turn.
    pub(crate) async fn join_or_start(
        self: Arc<Self>,
        site: Id,
        part: SitePart,
        download: BoxFuture<'static, PartFetchResult>,
    ) -> PartFetchResult {
        let running = lock(&self.running).get(&part).map(watch::Sender::subscribe);
        let mut fetched = match running {
            Some(fetched) => fetched,
            None => {
                let of_site = self.site_semaphore(site).acquire_owned().await;
                let permits = (of_site, self.all.clone().acquire_owned().await);
                let mut running = lock(&self.running);
                let start = || {
                    let fetches = self.clone();
                    let result = watch::Sender::new(None);
                    let shared = result.clone();
                    runtime::spawn(async move {
                        fetches.run_fetch(part, download, &result).await;
                        drop(permits);
                    });
                    shared
                };
                running.entry(part).or_insert_with(start).subscribe()
            }
        };
        let result = fetched.wait_for(Option::is_some).await.ok().and_then(|result| result.clone());
        result.unwrap_or_else(|| Err(SiteError::shutting_down()))
    }

    fn site_semaphore(&self, site: Id) -> Arc<Semaphore> {
        let mut sites = lock(&self.sites);
        sites.retain(|_, permits| permits.strong_count() > 0);
        sites.get(&site).and_then(Weak::upgrade).unwrap_or_else(|| {
            let permits = Arc::new(Semaphore::new(SITE_FETCHES_PER_VERSION_MAX));
            sites.insert(site, Arc::downgrade(&permits));
            permits
        })
    }

    /// Runs a fetch until it ends, or has been without a caller for [`SITE_FETCH_LINGER`].
    async fn run_fetch(
        &self,
        part: SitePart,
        download: BoxFuture<'static, PartFetchResult>,
        result: &watch::Sender<Option<PartFetchResult>>,
    ) {
        let abandoned = async {
            loop {
                result.closed().await;
                sleep(SITE_FETCH_LINGER).await;
                // Callers subscribe under this lock.
                let mut running = lock(&self.running);
                if result.is_closed() {
                    running.remove(&part);
                    return;
                }
            }
        };
        tokio::select! {
            fetched = download => {
                lock(&self.running).remove(&part);
                result.send_replace(Some(fetched));
            }
            () = abandoned => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{future::pending, time::Duration};

    use futures_util::future::join_all;
    use tokio::time::timeout;

    use super::*;

    const MOMENT: Duration = Duration::from_millis(1);

    fn id(byte: u8) -> Id {
        Id::from_bytes([byte; 32])
    }

    #[tokio::test(start_paused = true)]
    async fn an_absent_site_holds_few_permits_briefly() {
        let fetches = PartFetchCoordinator::new();
        let part = |byte| SitePart { root: id(byte), size: 1 };
        let absent = (0..40)
            .map(|byte| fetches.clone().join_or_start(id(1), part(byte), Box::pin(pending())));
        let mut absent = Box::pin(join_all(absent));
        assert!(timeout(MOMENT, &mut absent).await.is_err());
        let other =
            fetches.clone().join_or_start(id(2), part(99), Box::pin(async { Ok(Bytes::new()) }));
        assert_eq!(timeout(MOMENT, other).await, Ok(Ok(Bytes::new())));
        sleep(2 * SITE_FETCH_LINGER).await;
        assert_eq!(lock(&fetches.running).len(), SITE_FETCHES_PER_VERSION_MAX);
        drop(absent);
        sleep(SITE_FETCH_LINGER + MOMENT).await;
        assert!(lock(&fetches.running).is_empty());
        assert_eq!(fetches.all.available_permits(), SITE_FETCHES_MAX);
    }
}
