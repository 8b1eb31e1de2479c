//! Reads what the bytes of a file decide about its response, and remembers the result, so that only the first visit pays (W2).

use std::mem;

use djdns_api::features::sites::SiteError;
use djdns_base::util::mutex::lock;
use djdns_content::scheduler::Urgency;
use djdns_os::runtime::spawn_blocking_with_permit;
use tokio::sync::Semaphore;

use super::OpenSite;
use crate::{
    SiteFile, SitePart,
    limits::{
        SITE_COMPRESSED_COPY_BYTES_MAX, SITE_CONCURRENT_UNPACKS_MAX, SITE_INSPECTED_BYTES,
        SITE_LARGE_COPIES_MAX, SITE_PARTS_AHEAD,
    },
    peers::PartRead,
    representation::{FileFormat, Representation},
};

/// About how much memory a remembered format takes.
const ENTRY_BYTES: usize = 256;

static UNPACKS: Semaphore = Semaphore::const_new(SITE_CONCURRENT_UNPACKS_MAX);
static LARGE_COPIES: Semaphore = Semaphore::const_new(SITE_LARGE_COPIES_MAX);

impl OpenSite {
    /// The format of a file. `None` for a compressed copy that must not be sent in place of its original.
    pub async fn inspect(&self, stored: Representation) -> Result<Option<FileFormat>, SiteError> {
        let is_copy = stored.original.is_some();
        if is_copy && stored.file.size > SITE_COMPRESSED_COPY_BYTES_MAX {
            return Ok(None);
        }
        if let Some(known) = lock(&self.parts.formats).get(&stored) {
            return Ok(known);
        }

        // All sites share the results, so only bytes that had the hash of their file may give one.
        match Box::pin(self.read_and_inspect(stored)).await {
            Err(SiteError::Invalid(_)) if is_copy => Ok(None),
            inspected => inspected,
        }
    }

    async fn read_and_inspect(
        &self,
        stored: Representation,
    ) -> Result<Option<FileFormat>, SiteError> {
        let file = &stored.file;
        let mut permit = None;
        let mut max = usize::MAX;
        if file.is_large() && stored.original.is_some() {
            // The parts go to the disk first, so that a slow line holds neither memory nor a permit.
            self.fetch_own_parts(file).await?;
            permit = Some(LARGE_COPIES.acquire().await);
        } else if file.is_large() {
            max = SITE_INSPECTED_BYTES;
        }
        let bytes = self.read_file_prefix(file, max).await?;

        let original_parts =
            stored.original.map(|original| self.index.own_parts(&original).to_vec());
        let parts = self.parts.clone();
        let inspect = move || {
            let _permit = permit;
            // Another visitor may have asked for the same file meanwhile.
            if let Some(known) = lock(&parts.formats).get(&stored) {
                return known;
            }
            let format = stored.inspect(&bytes, &original_parts.unwrap_or_default());
            lock(&parts.formats).insert(stored, format, ENTRY_BYTES);
            format
        };
        if stored.coding.is_none() {
            return Ok(inspect());
        }
        spawn_blocking_with_permit(&UNPACKS, inspect).await.map_err(|_| SiteError::shutting_down())
    }

    /// Fetches the missing parts of a large file, as a download does.
    async fn fetch_own_parts(&self, file: &SiteFile) -> Result<(), SiteError> {
        let whole = |part: &SitePart| 0..part.size as usize;
        let parts = self.index.own_parts(file);
        let mut ahead = Vec::new();
        for (at, part) in parts.iter().enumerate() {
            // The new guards have to exist before the old ones end their fetches.
            let next = parts[at..].iter().take(SITE_PARTS_AHEAD);
            let next = next.filter_map(|part| self.read_ahead(*part, &whole(part))).collect();
            drop(mem::replace(&mut ahead, next));

            let read = PartRead {
                range: whole(part),
                least: part.size as usize,
                urgency: Urgency::Waiting,
                has_begun: at > 0,
            };
            self.parts.fetch(self.root, *part, &read).await?;
        }
        Ok(())
    }
}
