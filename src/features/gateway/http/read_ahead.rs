//! Fetches the next parts of a large file while a visitor reads it. Otherwise each part would cost a round trip (W1).

use std::{collections::VecDeque, ops::Range, sync::Arc, time::Duration};

use djdns_os::{runtime, runtime::AbortOnDropTask};
use djdns_sites::{SiteFile, limits::SITE_FETCHES_PER_VERSION_MAX};
use tokio::time::timeout;

use super::backend::SiteFiles;

/// The least bytes per second at which parts are read ahead (choice: parts that share such a line arrive within 20 s).
const RATE_MIN: u32 = 250_000;

/// The result of reading a part of this size, and whether the part has arrived quickly enough to read ahead.
pub(super) async fn read_and_check_speed<T>(
    mut read: impl Future<Output = T> + Unpin,
    bytes: u32,
) -> (T, bool) {
    match timeout(Duration::from_secs(bytes.into()) / RATE_MIN, &mut read).await {
        Ok(result) => (result, true),
        Err(_) => (read.await, false),
    }
}

/// The fetches for one response. They end with the response.
pub(super) struct ReadAhead {
    /// The site's count of fetched parts when the response began.
    fetched_before: usize,
    /// Each fetch, with the offset at which its part ends.
    fetches: VecDeque<(u64, AbortOnDropTask<()>)>,
}

impl ReadAhead {
    pub(crate) fn new(site: &dyn SiteFiles) -> ReadAhead {
        ReadAhead { fetched_before: site.fetched_part_count(), fetches: VecDeque::new() }
    }

    /// Fetches the first parts of `rest`, which is the range that the visitor still wants.
    pub(crate) fn prefetch_next_parts(
        &mut self,
        site: &Arc<dyn SiteFiles>,
        file: SiteFile,
        rest: Range<u64>,
    ) {
        let is_local = site.fetched_part_count() == self.fetched_before;
        if is_local {
            return;
        }
        self.fetches.retain(|(end, _)| *end > rest.start);

        let mut offset = self.fetches.back().map_or(rest.start, |(end, _)| *end);
        while offset < rest.end
            && self.fetches.len() < SITE_FETCHES_PER_VERSION_MAX
            && let Some((_, range)) = site.index().locate_offset(&file, offset)
        {
            let site = site.clone();
            // The visitor's own read reports a failure.
            let fetch = runtime::spawn(async move { drop(site.read(&file, offset, 0).await) });
            offset += range.len() as u64;
            self.fetches.push_back((offset, AbortOnDropTask(fetch)));
        }
    }
}
