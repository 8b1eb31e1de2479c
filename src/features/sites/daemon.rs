//! Reads sites for the gateway and for voters: from the disk, or else from peers. Every byte is verified (W1).

pub(crate) mod contents;
mod fetches;
mod formats;
pub(crate) mod hosting;
mod previews;
mod verified;

use std::{
    collections::HashMap,
    hash::Hash,
    ops::Range,
    sync::{Arc, Mutex},
};

use bytes::Bytes;
use djdns_api::features::sites::{MissingPart, SiteError, SiteRefusal};
use djdns_base::{id::Id, util::mutex::lock};
use djdns_content::{limits::CONTENT_BLOCK_BYTES, scheduler::Urgency};
use djdns_daemon::handle::DaemonHandle;
use djdns_node::Node;
use djdns_os::{
    clock,
    runtime::{Spawner, spawn_blocking},
};
use djdns_page::rdata::SiteRecord;
use djdns_peers::{content::scheduling::WantGuard, handle::PeersHandle};
use futures_util::{StreamExt, TryStreamExt, stream};
use lru::LruCache;

use super::{
    Manifest, SiteFile, SiteIndex, SitePart, built_in,
    limits::{
        SITE_CACHED_BYTES_MAX, SITE_FORMATS_BYTES_MAX, SITE_OPEN_BYTES_MAX, SITE_PARTS_AHEAD,
    },
};
use crate::{
    node::{read_site_part, site_store, write_fetched_site_part},
    peers::{PartFetch, PartRead},
    representation::{FileFormat, Representation},
};

/// Bytes for which a response waits once it has begun (choice: a video plays on while a page loads).
const STREAMED_BYTES_MIN: usize = 4 * CONTENT_BLOCK_BYTES;

/// The sites of a daemon.
pub struct SiteManager {
    parts: Arc<PartLoader>,
    /// Open sites, and invalid sites, so that no index is checked for each request.
    open: Mutex<SizedLruCache<SiteRecord, Result<Arc<OpenSite>, SiteRefusal>>>,
    previews: Mutex<previews::Previews>,
    /// The hosted versions whose last fetch failed.
    failures: Mutex<HashMap<SiteRecord, SiteError>>,
}

/// One version of a site. It stays the same while the name moves on to another version.
pub struct OpenSite {
    parts: Arc<PartLoader>,
    /// The root of the manifest.
    root: Id,
    index: SiteIndex,
    contents: contents::LazyRulesAndHosts,
}

impl SiteManager {
    /// Starts to keep the sites of the node's pages, on the current runtime.
    pub fn start(
        runtime: &Spawner,
        node: &Arc<Node>,
        peers: &Arc<PeersHandle>,
    ) -> Arc<SiteManager> {
        let sites = Arc::new(SiteManager {
            parts: Arc::new(PartLoader {
                node: node.clone(),
                peers: peers.clone(),
                cached: Mutex::new(SizedLruCache::new(SITE_CACHED_BYTES_MAX)),
                formats: Mutex::new(SizedLruCache::new(SITE_FORMATS_BYTES_MAX)),
                verified: verified::VerifiedFiles::new(),
                fetches: fetches::RunningFetches::default(),
            }),
            open: Mutex::new(SizedLruCache::new(SITE_OPEN_BYTES_MAX)),
            previews: Mutex::default(),
            failures: Mutex::default(),
        });
        hosting::start_hosting_tasks(runtime, &sites);
        sites
    }

    /// Opens a version. Fetches its manifest and its index if they are missing.
    pub async fn open_version(&self, record: &SiteRecord) -> Result<Arc<OpenSite>, SiteError> {
        if let Some(known) = lock(&self.open).get(record) {
            return Ok(known?);
        }
        let opened = match Box::pin(self.load_version(*record)).await {
            Ok(site) => Ok(Arc::new(site)),
            Err(SiteError::Invalid(refusal)) => Err(refusal),
            Err(error) => return Err(error),
        };
        let memory = opened.as_ref().map_or(512, |site| {
            site.index.memory_bytes() + contents::estimate_memory_bytes(&site.index)
        });
        lock(&self.open).insert(*record, opened.clone(), memory);
        Ok(opened?)
    }

    async fn load_version(&self, record: SiteRecord) -> Result<OpenSite, SiteError> {
        let manifest = self.fetch_manifest(&record).await?;
        let parts = self.parts.clone();
        let get = move |part: SitePart| parts.clone().get_or_fetch(record.root, part);
        let listed = stream::iter(manifest.index.clone()).map(get).buffered(SITE_PARTS_AHEAD);
        let listed: Vec<Bytes> = listed.try_collect().await?;
        let index = spawn_blocking(move || {
            let listed: Vec<&[u8]> = listed.iter().map(|bytes| &bytes[..]).collect();
            SiteIndex::decode_and_check(&record, &manifest, &listed)
        });
        let index = index.await.map_err(|_| SiteError::shutting_down())??;
        Ok(OpenSite {
            parts: self.parts.clone(),
            root: record.root,
            index,
            contents: Default::default(),
        })
    }

    async fn fetch_manifest(&self, record: &SiteRecord) -> Result<Manifest, SiteError> {
        let part = SitePart::for_manifest(record)?;
        let record = *record;
        let bytes = self.parts.clone().get_or_fetch(record.root, part).await?;
        let manifest = spawn_blocking(move || Manifest::decode_and_check(&record, &bytes));
        Ok(manifest.await.map_err(|_| SiteError::shutting_down())??)
    }

    /// A part of the version whose manifest has the root `site`. Fetches it if it is missing.
    pub(crate) async fn fetch_part(&self, site: Id, part: SitePart) -> Result<Bytes, SiteError> {
        self.parts.clone().get_or_fetch(site, part).await
    }

    /// Why a version is invalid, if it was opened recently and is.
    pub fn cached_refusal(&self, record: &SiteRecord) -> Option<SiteRefusal> {
        lock(&self.open).get(record)?.err()
    }

    /// The version whose preview has this label.
    pub fn find_by_preview_label(&self, label: &str) -> Option<SiteRecord> {
        lock(&self.previews).find(label, clock::monotonic_now())
    }

    /// Makes the preview of a proposal available now. Otherwise that takes up to [`SITE_CLEANUP_INTERVAL_MIN`].
    pub(crate) fn register_preview(&self, record: SiteRecord) {
        lock(&self.previews).add_proposed(record);
    }

    /// Makes the preview of any version available for a while.
    pub(crate) fn register_listed_preview(&self, record: SiteRecord) {
        lock(&self.previews).add_listed(record, clock::monotonic_now());
    }
}

impl OpenSite {
    pub fn index(&self) -> &SiteIndex {
        &self.index
    }

    /// The verified file of a part. `None` if the part has to be fetched.
    pub async fn open_stored_part(&self, part: SitePart) -> Option<std::fs::File> {
        let path = site_store(&self.parts.node).path(&part);
        self.parts.verified.open(part, path).await
    }

    /// Reads at most `max` bytes of a file, and at most to the end of a part. `None` if that part has to be fetched.
    pub async fn read_stored_range(
        &self,
        file: &SiteFile,
        offset: u64,
        max: usize,
    ) -> Result<Option<Bytes>, SiteError> {
        let Some((part, range)) = self.locate_checked_range(file, offset, max) else {
            return Ok(Some(Bytes::new()));
        };
        let Some(bytes) = self.parts.get_local(part).await else { return Ok(None) };

        // A slice would keep the whole part in the caller's cache.
        let bytes =
            if range.len() == bytes.len() { bytes } else { Bytes::copy_from_slice(&bytes[range]) };
        check_and_cut(file, bytes, offset, max).map(Some)
    }

    /// The same from peers. Of a large file it returns the first bytes that arrive. `has_begun`: a visitor has got earlier bytes.
    pub async fn fetch_range(
        &self,
        file: &SiteFile,
        offset: u64,
        max: usize,
        has_begun: bool,
    ) -> Result<Bytes, SiteError> {
        let Some((part, range)) = self.locate_checked_range(file, offset, max) else {
            return Ok(Bytes::new());
        };
        let least = match file.is_large() {
            true => range.len().min(if has_begun { STREAMED_BYTES_MIN } else { 1 }),
            false => range.len(),
        };

        let bytes = self
            .parts
            .fetch(
                self.root,
                part,
                &PartRead { range, least, urgency: Urgency::Waiting, has_begun },
            )
            .await?;
        let bytes =
            if bytes.len() == part.size as usize { bytes } else { Bytes::copy_from_slice(&bytes) };
        check_and_cut(file, bytes, offset, max)
    }

    /// Fetches a range of a missing part after all bytes for which a person waits, until the result is dropped.
    pub fn read_ahead(&self, part: SitePart, range: &Range<usize>) -> Option<PartReadAhead> {
        if self.parts.has(&part) || built_in::find_part(&part).is_some() {
            return None;
        }
        let fetch = self.parts.join_or_start_fetch(self.root, part).ok()?;
        // The blocks of a part stay in memory until it is whole.
        let rest = fetch.want(&(0..part.size as usize), Urgency::Background);
        Some(PartReadAhead { _wants: [fetch.want(range, Urgency::Ahead), rest], _fetch: fetch })
    }

    /// The bytes that are needed for a read. A small file is checked as a whole.
    fn locate_checked_range(
        &self,
        file: &SiteFile,
        offset: u64,
        max: usize,
    ) -> Option<(SitePart, Range<usize>)> {
        let (part, range) = self.index.locate_offset(file, offset)?;
        Some(match file.is_large() {
            true => (part, range.start..range.end.min(range.start.saturating_add(max))),
            false => (part, range.end - file.size as usize..range.end),
        })
    }
}

/// Turns the bytes of [`OpenSite::locate_checked_range`] into those of the read.
fn check_and_cut(
    file: &SiteFile,
    bytes: Bytes,
    offset: u64,
    max: usize,
) -> Result<Bytes, SiteError> {
    if file.is_large() {
        return Ok(bytes);
    }
    // Voters compared the hashes in the index, so other bytes are never served.
    if Id::hash(&[&bytes]) != file.hash {
        return Err(SiteRefusal::File.into());
    }
    let start = offset as usize;
    Ok(bytes.slice(start..bytes.len().min(start.saturating_add(max))))
}

/// Keeps a part on its way to a reader.
pub struct PartReadAhead {
    _wants: [WantGuard; 2],
    _fetch: Arc<PartFetch>,
}

/// Gets verified parts from memory, from the disk or from peers.
struct PartLoader {
    node: Arc<Node>,
    peers: Arc<PeersHandle>,
    /// All visitors share this memory.
    cached: Mutex<SizedLruCache<SitePart, Bytes>>,
    /// The results of [`OpenSite::inspect`].
    formats: Mutex<SizedLruCache<Representation, Option<FileFormat>>>,
    verified: verified::VerifiedFiles,
    fetches: fetches::RunningFetches,
}

impl PartLoader {
    /// A part of the site whose manifest has the root `site`.
    async fn get_or_fetch(self: Arc<Self>, site: Id, part: SitePart) -> Result<Bytes, SiteError> {
        match self.get_local(part).await {
            Some(bytes) => Ok(bytes),
            None => Box::pin(self.fetch_whole(site, part, Urgency::Waiting)).await,
        }
    }

    /// Whether a part is on the disk or in memory.
    fn has(&self, part: &SitePart) -> bool {
        site_store(&self.node).has(part) || lock(&self.cached).get(part).is_some()
    }

    /// A part from memory or from the disk.
    async fn get_local(&self, part: SitePart) -> Option<Bytes> {
        if let Some(bytes) = lock(&self.cached).get(&part) {
            return Some(bytes);
        }
        if self.fetches.find(&part).is_some_and(|fetch| !fetch.is_whole())
            && !site_store(&self.node).has(&part)
        {
            return None;
        }
        let bytes = self.read_from_disk(part).await?;
        self.add_to_cache(part, &bytes);
        Some(bytes)
    }

    fn add_to_cache(&self, part: SitePart, bytes: &Bytes) {
        lock(&self.cached).insert(part, bytes.clone(), bytes.len() + 256);
    }

    async fn read_from_disk(&self, part: SitePart) -> Option<Bytes> {
        let node = self.node.clone();
        let verified = self.verified.clone();
        let read = move || {
            let path = site_store(&node).path(&part);
            verified.read(part, &path, || read_site_part(&node, &part))
        };
        spawn_blocking(read).await.ok().flatten().map(Bytes::from)
    }

    async fn fetch_whole(
        self: &Arc<Self>,
        site: Id,
        part: SitePart,
        urgency: Urgency,
    ) -> Result<Bytes, SiteError> {
        let size = part.size as usize;
        self.fetch(site, part, &PartRead { range: 0..size, least: size, urgency, has_begun: false })
            .await
    }

    /// Fetches bytes of a part. The part is stored once it is whole, if it fits.
    async fn fetch(
        self: &Arc<Self>,
        site: Id,
        part: SitePart,
        read: &PartRead,
    ) -> Result<Bytes, SiteError> {
        if let Some(bytes) = built_in::find_part(&part).map(Bytes::from_static) {
            // Peers need a stored copy only if a club has published the same files.
            if site_store(&self.node).is_retained(&part.root) {
                let (parts, copy) = (self.clone(), bytes.clone());
                let _ = spawn_blocking(move || parts.store(part, &copy)).await;
            }
            return Ok(bytes.slice(read.range.clone()));
        }
        loop {
            // Another fetch may have ended since the last look.
            if self.has(&part)
                && let Some(bytes) = self.get_local(part).await
            {
                return Ok(bytes.slice(read.range.clone()));
            }

            let fetch = self.join_or_start_fetch(site, part)?;
            if let Some(bytes) = fetch.read(read).await.map_err(SiteError::Unavailable)? {
                self.fetches.complete_later(part, &fetch);
                return Ok(bytes);
            }
        }
    }

    fn join_or_start_fetch(
        self: &Arc<Self>,
        site: Id,
        part: SitePart,
    ) -> Result<Arc<PartFetch>, SiteError> {
        let peers = self.peers.get().ok_or(SiteError::Unavailable(MissingPart::PeersOff))?;
        let start = || {
            let parts = Arc::downgrade(self);
            let store = move |bytes: &Bytes| {
                if let Some(parts) = parts.upgrade() {
                    parts.store(part, bytes);
                }
            };
            PartFetch::start(peers, site, part, Box::new(store))
        };
        Ok(self.fetches.join_or_start(part, start).ok_or(SiteRefusal::Manifest)?)
    }

    /// Keeps the verified bytes of a part: on the disk, or else in memory. May block.
    fn store(&self, part: SitePart, bytes: &Bytes) {
        if let Err(error) = write_fetched_site_part(&self.node, part, bytes) {
            tracing::debug!("a part of a site is served without being stored: {error}");
        }
        // A film that is read ahead must not displace the parts that visitors have asked for.
        if !site_store(&self.node).has(&part) {
            self.add_to_cache(part, bytes);
        }
    }
}

/// Values with a limit on their memory. The least recently used value is dropped first.
struct SizedLruCache<K, V> {
    values: LruCache<K, (V, usize)>,
    bytes: usize,
    bytes_max: usize,
}

impl<K: Hash + Eq, V: Clone> SizedLruCache<K, V> {
    fn new(bytes_max: usize) -> SizedLruCache<K, V> {
        SizedLruCache { values: LruCache::unbounded(), bytes: 0, bytes_max }
    }

    fn get(&mut self, key: &K) -> Option<V> {
        self.values.get(key).map(|(value, _)| value.clone())
    }

    fn insert(&mut self, key: K, value: V, bytes: usize) {
        self.bytes += bytes;
        self.bytes -= self.values.put(key, (value, bytes)).map_or(0, |(_, replaced)| replaced);
        while self.bytes > self.bytes_max
            && let Some((_, (_, dropped))) = self.values.pop_lru()
        {
            self.bytes -= dropped;
        }
    }
}

/// The sites, which are set before any HTTP listener starts.
pub fn find_site_manager(daemon: &DaemonHandle) -> Option<&Arc<SiteManager>> {
    daemon.extensions.cell().get()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_of_sites_drops_the_oldest_value() {
        let mut cache = SizedLruCache::new(10);
        [(1, 4), (2, 4), (2, 5)].into_iter().for_each(|(key, bytes)| cache.insert(key, key, bytes));
        assert_eq!((cache.get(&1), cache.bytes), (Some(1), 9));
        cache.insert(3, 3, 6);
        assert_eq!([1, 2, 3].map(|key| cache.get(&key)), [Some(1), None, Some(3)]);
    }
}
