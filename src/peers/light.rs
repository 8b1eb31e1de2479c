//! Lets queries wait for the buckets of light copies (N12).
//!
//! A query without the RD flag fetches no bucket, and gets SERVFAIL if its bucket is not stored. A query that waits in vain gets
//! SERVFAIL with Extended DNS Error 14. A paused copy fetches no buckets.
//!
//! One query can need several buckets, whose combination usually shows the name to the peer. `www.foo` needs the buckets of `foo` and
//! `www.foo`, and of `*.foo` if it does not exist. A delegation needs the bucket of its nameserver, and the web gateway asks for
//! `_443._tcp.foo`. A petition needs the buckets of its names, of its key, and of up to 16 participants. Each peer sees only its share
//! of the buckets, which does not help with a single peer, or with peers that compare what they see. Large entries make buckets split,
//! and smaller buckets hide less.

use std::{
    collections::{BTreeMap, BTreeSet},
    pin::pin,
    sync::Mutex,
    time::Duration,
};

use djdns_api::limits::JOIN_PATIENCE;
use djdns_base::{id::Id, time::Tick};
use djdns_dns::{
    MissingPage, PageView, View,
    limits::{MISS_PATIENCE, MISS_WAITING_MAX},
};
use djdns_os::clock;
use djdns_page::entry_key;
use djdns_sync::{
    Pace,
    limits::{LIGHT_PENDING_NAMES_MAX, MISS_SOUGHT},
};
use tokio::{sync::Semaphore, time::timeout};

use super::{PeersContext, PeersService, lock};
use crate::limits::MISS_HOPE;

/// The buckets that queries need.
pub(super) struct WantedBuckets {
    /// By page and key.
    requested: Mutex<BTreeMap<(Id, Id), BucketRequestTimes>>,
    /// The places of the queries that wait for a bucket, or for the open statements of a page.
    pub waiting: Semaphore,
    /// The light copies whose page a connected peer has.
    served: Mutex<BTreeSet<Id>>,
}

/// When a bucket was first requested from the engine, and when a query requests it again.
struct BucketRequestTimes {
    first: Tick,
    again_at: Tick,
}

impl Default for WantedBuckets {
    fn default() -> WantedBuckets {
        let requested = Default::default();
        let served = Default::default();
        WantedBuckets { requested, waiting: Semaphore::new(MISS_WAITING_MAX), served }
    }
}

/// The key of the entry that a light copy is missing. None if no light copy is missing this name.
fn missing_entry_key(view: &View, lacking: &MissingPage) -> Option<Id> {
    let page = view.page(&lacking.page)?;
    let key = entry_key(&lacking.name.relative_to(&page.meta().name).ok()?);
    is_bucket_missing(view, &lacking.page, &key).then_some(key)
}

fn is_bucket_missing(view: &View, page: &Id, key: &Id) -> bool {
    view.page(page).and_then(PageView::buckets).is_some_and(|buckets| !buckets.covers(key))
}

impl PeersService {
    /// Fetches the buckets of these keys, and waits some seconds for them. Must not be called on a thread of a runtime.
    pub fn fetch_buckets(&self, page: &Id, keys: &[Id]) {
        let shared = &self.shared;
        let missing = keys.iter().filter(|key| is_bucket_missing(&shared.view.load(), page, key));
        missing.for_each(|key| shared.queue.push_bucket_request(*page, *key));
        let arrival = async {
            for key in keys {
                shared.wait_for_bucket_of_key(page, key).await;
            }
        };
        if shared.can_fetch_buckets(page) {
            // The caller sees which buckets are missing.
            let _ = shared.runtime.block_on(async { timeout(JOIN_PATIENCE, arrival).await });
        }
    }
}

impl PeersContext {
    /// Notes for which light copies a connected peer has the page.
    pub(super) fn set_light_copies_with_peers(&self, pages: BTreeSet<Id>) {
        *lock(&self.buckets.served) = pages;
    }

    /// Whether a peer can send buckets of a page. A node that has just started is still finding its peers.
    fn can_fetch_buckets(&self, page: &Id) -> bool {
        lock(&self.buckets.served).contains(page)
            || clock::monotonic_now() < self.node.opened_at + MISS_HOPE
    }

    async fn wait_for_bucket_of_key(&self, page: &Id, key: &Id) {
        self.wait_for_light_copies(|view| !is_bucket_missing(view, page, key)).await;
        lock(&self.buckets.requested).remove(&(*page, *key));
    }

    async fn wait_for_light_copies(&self, is_ready: impl Fn(&View) -> bool) {
        loop {
            let mut changed = pin!(self.node.light.changed.notified());
            changed.as_mut().enable();
            if is_ready(&self.view.load()) {
                return;
            }
            changed.await;
        }
    }

    /// Requests the bucket of a name. Returns whether it can be expected soon.
    pub(super) fn request_bucket(&self, lacking: &MissingPage) -> bool {
        let view = self.view.load();
        let now = clock::monotonic_now();
        let page = lacking.page;
        let Some(key) = missing_entry_key(&view, lacking) else {
            // The bucket may have arrived since the query was looked up.
            let meta = view.page(&page).filter(|page| page.is_light_copy()).map(PageView::meta);
            return meta.is_some_and(|meta| lacking.name.is_at_or_below(&meta.name));
        };
        if self.node.follow_policies.for_page(&page).pace == Pace::Paused {
            return false;
        }
        let is_within = |since: Tick, span: Duration| now < since + span;
        let mut requested = lock(&self.buckets.requested);
        if !requested.get(&(page, key)).is_some_and(|request| is_within(request.first, MISS_SOUGHT))
        {
            requested.retain(|(page, key), request| {
                is_within(request.first, MISS_SOUGHT) && is_bucket_missing(&view, page, key)
            });
            if requested.len() >= LIGHT_PENDING_NAMES_MAX {
                return false;
            }
        }
        let request = requested
            .entry((page, key))
            .or_insert(BucketRequestTimes { first: now, again_at: Tick::START });
        // The engine forgets the request if the copy is deleted and fetched again.
        if request.again_at <= now {
            request.again_at = now + MISS_PATIENCE;
            self.queue.push_bucket_request(page, key);
        }
        let is_young = is_within(request.first, MISS_HOPE);
        drop(requested);
        is_young && self.can_fetch_buckets(&page)
    }

    /// Waits until a wildcard is no longer withheld. False if that takes too long, or too many queries wait.
    pub(super) async fn wait_for_whole_page(&self, lacking: &MissingPage) -> bool {
        let Ok(_permit) = self.buckets.waiting.try_acquire() else { return false };
        let arrival = self.wait_for_light_copies(|view| !view.needs_whole_page(lacking));
        timeout(MISS_PATIENCE, arrival).await.is_ok()
    }

    /// Waits until the bucket of a name is no longer missing. False if that takes too long, or too many queries wait.
    pub(super) async fn wait_for_bucket(&self, lacking: &MissingPage) -> bool {
        let Ok(_permit) = self.buckets.waiting.try_acquire() else { return false };
        let Some(key) = missing_entry_key(&self.view.load(), lacking) else { return true };
        let arrival = self.wait_for_bucket_of_key(&lacking.page, &key);
        timeout(MISS_PATIENCE, arrival).await.is_ok()
    }
}
