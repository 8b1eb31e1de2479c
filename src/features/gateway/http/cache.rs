//! Keeps verified bytes of files in memory, so that a repeated request needs no disk access, hash or other thread.

use std::sync::Mutex;

use bytes::Bytes;
use djdns_base::{id::Id, util::mutex::lock};
use djdns_sites::SiteFile;
use hyper::StatusCode;
use lru::LruCache;

use super::backend::{SiteFailure, SiteFiles};
use crate::limits::WEB_CACHE_BYTES;

/// About how much memory an entry takes besides its bytes.
const ENTRY_OVERHEAD_BYTES: usize = 192;

/// The bytes that one file has in one part. The root of the part is in the key, so that a false index cannot put other bytes
/// under another site's file hash.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct FileBlockKey {
    part: Id,
    file: Id,
    length: usize,
    /// Where the bytes end in the part.
    end: usize,
}

struct CachedBlocks {
    recent: LruCache<FileBlockKey, Bytes, foldhash::fast::RandomState>,
    bytes: usize,
}

pub(super) struct SiteFileCache(Mutex<CachedBlocks>);

impl SiteFileCache {
    pub(crate) fn new() -> SiteFileCache {
        let recent = LruCache::unbounded_with_hasher(Default::default());
        SiteFileCache(Mutex::new(CachedBlocks { recent, bytes: 0 }))
    }

    /// The bytes of a file from `from` to before `end`, or to the end of the part that has `from`.
    ///
    /// `None` for a missing part of a large file, whose bytes are passed on as they arrive.
    pub(crate) async fn read(
        &self,
        site: &dyn SiteFiles,
        file: &SiteFile,
        (from, end): (u64, u64),
    ) -> Result<Option<Bytes>, SiteFailure> {
        let Some((part, rest)) = site.index().locate_offset(file, from) else {
            return Ok(Some(Bytes::new()));
        };
        // A large file has whole parts. A small file lies within one part.
        let skipped = if file.is_large() { rest.start } else { from as usize };
        let key = FileBlockKey {
            part: part.root,
            file: file.hash,
            length: skipped + rest.len(),
            end: rest.end,
        };
        let cached = lock(&self.0).recent.get(&key).cloned();
        let block = match cached {
            Some(block) => Some(block),
            None => Box::pin(self.load_block(site, file, from - skipped as u64, key)).await?,
        };
        let wanted = usize::try_from(end - from).unwrap_or(usize::MAX);
        Ok(block.map(|block| block.slice(skipped..skipped + wanted.min(rest.len()))))
    }

    async fn load_block(
        &self,
        site: &dyn SiteFiles,
        file: &SiteFile,
        start: u64,
        key: FileBlockKey,
    ) -> Result<Option<Bytes>, SiteFailure> {
        let block = match site.read_stored(file, start, key.length).await? {
            Some(block) => block,
            None if file.is_large() => return Ok(None),
            None => site.fetch(file, start, key.length, false).await?,
        };
        if block.len() != key.length {
            return Err(SiteFailure {
                status: StatusCode::BAD_GATEWAY,
                reason: "a file does not have the size that the site's index states".to_owned(),
                advice: "The publisher has to publish the site again.".to_owned(),
            });
        }
        // Such a file would displace all other files, and then its own beginning.
        if file.size > WEB_CACHE_BYTES as u64 {
            return Ok(Some(block));
        }
        let mut blocks = lock(&self.0);
        if blocks.recent.put(key, block.clone()).is_none() {
            blocks.bytes += key.length + ENTRY_OVERHEAD_BYTES;
        }
        while blocks.bytes > WEB_CACHE_BYTES
            && let Some((oldest, _)) = blocks.recent.pop_lru()
        {
            blocks.bytes -= oldest.length + ENTRY_OVERHEAD_BYTES;
        }
        Ok(Some(block))
    }
}
