//! Reads sites for the gateway and for voters: from the disk, or else from peers. Every byte is verified (W1).

mod contents;
mod fetches;
pub(crate) mod hosting;
mod verified;

use std::{
    collections::HashMap,
    hash::Hash,
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
};

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use lru::LruCache;

use super::{
    File, Index, Manifest, Part, SiteRefusal,
    api::{MissingPart, SiteError},
    built_in,
    limits::{SITE_CACHED_BYTES_MAX, SITE_FETCHES_PER_SITE, SITE_OPEN_BYTES_MAX},
};
use crate::{
    daemon::handle::DaemonHandle,
    id::Id,
    node::Node,
    page::rdata::SiteRecord,
    peers::handle::PeersHandle,
    runtime::{Spawner, spawn_blocking},
    util::mutex::lock,
};

/// The sites of a daemon.
pub(crate) struct Sites {
    parts: Arc<Parts>,
    /// Open sites, and invalid sites, so that no index is checked for each request.
    open: Mutex<Cache<SiteRecord, Result<Arc<OpenSite>, SiteRefusal>>>,
    /// The versions of open proposals, by the labels of their previews.
    proposed: Mutex<HashMap<String, SiteRecord>>,
    /// The hosted versions whose last fetch failed.
    failures: Mutex<HashMap<SiteRecord, SiteError>>,
}

/// One version of a site. It stays the same while the name moves on to another version.
pub(crate) struct OpenSite {
    parts: Arc<Parts>,
    /// The root of the manifest.
    root: Id,
    index: Index,
    contents: contents::Contents,
    fetched_parts: AtomicUsize,
}

impl Sites {
    /// Starts to keep the sites of the node's pages, on the current runtime.
    pub(crate) fn start(
        runtime: &Spawner,
        node: &Arc<Node>,
        peers: &Arc<PeersHandle>,
    ) -> Arc<Sites> {
        let sites = Arc::new(Sites {
            parts: Arc::new(Parts {
                node: node.clone(),
                peers: peers.clone(),
                cached: Mutex::new(Cache::new(SITE_CACHED_BYTES_MAX)),
                verified: verified::VerifiedFiles::new(),
                fetches: fetches::Fetches::new(),
            }),
            open: Mutex::new(Cache::new(SITE_OPEN_BYTES_MAX)),
            proposed: Mutex::default(),
            failures: Mutex::default(),
        });
        hosting::start(runtime, &sites);
        sites
    }

    /// Opens a version. Fetches its manifest and its index if they are missing.
    pub(crate) async fn open(&self, record: &SiteRecord) -> Result<Arc<OpenSite>, SiteError> {
        if let Some(known) = lock(&self.open).get(record) {
            return Ok(known?);
        }
        let opened = match Box::pin(self.load(*record)).await {
            Ok(site) => Ok(Arc::new(site)),
            Err(SiteError::Invalid(refusal)) => Err(refusal),
            Err(error) => return Err(error),
        };
        let memory =
            opened.as_ref().map_or(512, |site| site.index.memory() + contents::memory(&site.index));
        lock(&self.open).insert(*record, opened.clone(), memory);
        Ok(opened?)
    }

    async fn load(&self, record: SiteRecord) -> Result<OpenSite, SiteError> {
        let manifest = self.manifest(&record).await?;
        let parts = self.parts.clone();
        let get = move |part: Part| parts.clone().get(record.root, part);
        let listed = stream::iter(manifest.index.clone()).map(get).buffered(SITE_FETCHES_PER_SITE);
        let listed: Vec<Bytes> = listed.try_collect().await?;
        let index = spawn_blocking(move || {
            let listed: Vec<&[u8]> = listed.iter().map(|bytes| &bytes[..]).collect();
            Index::admit(&record, &manifest, &listed)
        });
        let index = index.await.map_err(|_| SiteError::stopping())??;
        Ok(OpenSite {
            parts: self.parts.clone(),
            root: record.root,
            index,
            contents: Default::default(),
            fetched_parts: AtomicUsize::new(0),
        })
    }

    async fn manifest(&self, record: &SiteRecord) -> Result<Manifest, SiteError> {
        let (record, part) = (*record, Part::manifest(record)?);
        let bytes = self.parts.clone().get(record.root, part).await?;
        let manifest = spawn_blocking(move || Manifest::admit(&record, &bytes));
        Ok(manifest.await.map_err(|_| SiteError::stopping())??)
    }

    /// A part of the version whose manifest has the root `site`. Fetches it if it is missing.
    pub(crate) async fn part(&self, site: Id, part: Part) -> Result<Bytes, SiteError> {
        self.parts.clone().get(site, part).await
    }

    /// Why a version is invalid, if it was opened recently and is.
    pub(crate) fn refusal(&self, record: &SiteRecord) -> Option<SiteRefusal> {
        lock(&self.open).get(record)?.err()
    }

    /// The version of an open proposal whose preview has this label.
    pub(crate) fn proposed(&self, label: &str) -> Option<SiteRecord> {
        lock(&self.proposed).get(label).copied()
    }

    /// Makes the preview of a proposal available now. Otherwise that takes up to [`SITE_KEEPING_REST`].
    pub(crate) fn add_proposed(&self, record: SiteRecord) {
        lock(&self.proposed).insert(record.preview_label(), record);
    }
}

impl OpenSite {
    pub(crate) fn index(&self) -> &Index {
        &self.index
    }

    /// The verified file of a part. `None` if the part has to be fetched.
    pub(crate) async fn stored_part(&self, part: Part) -> Option<std::fs::File> {
        let path = self.parts.node.site_store().path(&part);
        self.parts.verified.open(part, path).await
    }

    /// How many reads have got their part from a peer.
    pub(crate) fn fetched_parts(&self) -> usize {
        self.fetched_parts.load(Relaxed)
    }

    /// Reads at most `max` bytes of a file, and at most to the end of a part. Empty at the end of the file.
    pub(crate) async fn read(
        &self,
        file: &File,
        offset: u64,
        max: usize,
    ) -> Result<Bytes, SiteError> {
        let Some((part, range)) = self.index.locate(file, offset) else { return Ok(Bytes::new()) };
        let bytes = match self.parts.local(part).await {
            Some(bytes) => bytes,
            None => {
                let bytes = Box::pin(self.parts.clone().fetch(self.root, part)).await?;
                self.fetched_parts.fetch_add(1, Relaxed);
                bytes
            }
        };
        if !file.is_large() {
            // Voters compared the hashes in the index, so other bytes are never served.
            let whole = &bytes[range.end - file.size as usize..range.end];
            if Id::hash(&[whole]) != file.hash {
                return Err(SiteRefusal::File.into());
            }
        }
        let range = range.start..range.end.min(range.start.saturating_add(max));
        // A slice would keep the whole part in the caller's cache.
        Ok(if range.len() == bytes.len() { bytes } else { Bytes::copy_from_slice(&bytes[range]) })
    }
}

/// Gets verified parts from memory, from the disk or from peers.
struct Parts {
    node: Arc<Node>,
    peers: Arc<PeersHandle>,
    cached: Mutex<Cache<Part, Bytes>>,
    verified: verified::VerifiedFiles,
    fetches: Arc<fetches::Fetches>,
}

impl Parts {
    /// A part of the site whose manifest has the root `site`.
    async fn get(self: Arc<Self>, site: Id, part: Part) -> Result<Bytes, SiteError> {
        match self.local(part).await {
            Some(bytes) => Ok(bytes),
            None => Box::pin(self.fetch(site, part)).await,
        }
    }

    /// A part from memory or from the disk.
    async fn local(&self, part: Part) -> Option<Bytes> {
        if let Some(bytes) = lock(&self.cached).get(&part) {
            return Some(bytes);
        }
        let bytes = self.stored(part).await?;
        self.remember(part, &bytes);
        Some(bytes)
    }

    fn remember(&self, part: Part, bytes: &Bytes) {
        lock(&self.cached).insert(part, bytes.clone(), bytes.len() + 256);
    }

    async fn stored(&self, part: Part) -> Option<Bytes> {
        let node = self.node.clone();
        let verified = self.verified.clone();
        let read = move || {
            let path = node.site_store().path(&part);
            verified.read(part, &path, || node.read_site_part(&part))
        };
        spawn_blocking(read).await.ok().flatten().map(Bytes::from)
    }

    /// Fetches a part and stores it if it fits, or joins the running fetch.
    async fn fetch(self: Arc<Self>, site: Id, part: Part) -> Result<Bytes, SiteError> {
        let parts = self.clone();
        let download = Box::pin(async move { parts.download(site, part).await });
        let bytes = self.fetches.clone().join(site, part, download).await?;
        self.remember(part, &bytes);
        Ok(bytes)
    }

    async fn download(&self, site: Id, part: Part) -> Result<Bytes, SiteError> {
        // Another fetch may have ended since the caller looked.
        if let Some(bytes) = self.stored(part).await {
            return Ok(bytes);
        }

        let bytes = match built_in::part(&part) {
            // Peers need a stored copy only if a club has published the same files.
            Some(bytes) if !self.node.site_store().is_kept(&part.root) => {
                return Ok(Bytes::from_static(bytes));
            }
            Some(bytes) => Bytes::from_static(bytes),
            None => {
                let peers =
                    self.peers.get().ok_or(SiteError::Unavailable(MissingPart::PeersOff))?;
                Bytes::from(peers.fetch_part(site, part).await.map_err(SiteError::Unavailable)?)
            }
        };

        let node = self.node.clone();
        let copy = bytes.clone();
        if let Ok(Err(error)) =
            spawn_blocking(move || node.write_fetched_site_part(part, &copy)).await
        {
            tracing::debug!("a part of a site is served without being stored: {error}");
        }
        Ok(bytes)
    }
}

/// Values with a limit on their memory. The least recently used value is dropped first.
struct Cache<K, V> {
    values: LruCache<K, (V, usize)>,
    bytes: usize,
    bytes_max: usize,
}

impl<K: Hash + Eq, V: Clone> Cache<K, V> {
    fn new(bytes_max: usize) -> Cache<K, V> {
        Cache { values: LruCache::unbounded(), bytes: 0, bytes_max }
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

impl DaemonHandle {
    /// The sites, which are set before any HTTP listener starts.
    pub(crate) fn sites(&self) -> Option<&Arc<Sites>> {
        self.features.cell().get()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_of_sites_drops_the_oldest_value() {
        let mut cache = Cache::new(10);
        [(1, 4), (2, 4), (2, 5)].into_iter().for_each(|(key, bytes)| cache.insert(key, key, bytes));
        assert_eq!((cache.get(&1), cache.bytes), (Some(1), 9));
        cache.insert(3, 3, 6);
        assert_eq!([1, 2, 3].map(|key| cache.get(&key)), [Some(1), None, Some(3)]);
    }
}
