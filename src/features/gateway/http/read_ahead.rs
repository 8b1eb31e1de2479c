//! Names the next parts of a large file while a visitor reads it, so that the scheduler can keep the holders' lines full (W1).

use std::{collections::VecDeque, ops::Range};

use djdns_sites::{SiteFile, limits::SITE_PARTS_AHEAD};

use super::backend::{ReadAheadGuard, SiteFiles};

/// The next parts of one response, each with the offset at which it ends. Their fetches end with the response.
#[derive(Default)]
pub(super) struct ReadAhead(VecDeque<(u64, Option<ReadAheadGuard>)>);

impl ReadAhead {
    /// Whether the response has met a missing part.
    pub(crate) fn is_active(&self) -> bool {
        !self.0.is_empty()
    }

    /// Wants the first parts of `rest`, which is the range that the visitor still has to get.
    pub(crate) fn advance(&mut self, site: &dyn SiteFiles, file: &SiteFile, rest: Range<u64>) {
        self.0.retain(|(end, _)| *end > rest.start);

        let mut offset = self.0.back().map_or(rest.start, |(end, _)| *end);
        while offset < rest.end
            && self.0.len() < SITE_PARTS_AHEAD
            && let Some((part, range)) = site.index().locate_offset(file, offset)
        {
            let length = (rest.end - offset).min(range.len() as u64);
            offset += length;
            self.0.push_back((
                offset,
                site.read_ahead(part, &(range.start..range.start + length as usize)),
            ));
        }
    }
}
