//! Remembers when failed proposals were first reported, so that an author who was away for weeks still reads of them.
//!
//! The date of the seal does not serve for that: it can also be weeks before the day of its signing (S6).

use std::time::Duration;

use djdns_base::{id::Id, time::Timestamp};
use djdns_node::{Node, limits::SUPERSEDED_TOLD};
use djdns_page::codec;
use djdns_store::page_files::PageFile;

/// Reports within this many seconds share a mark (choice: at most 200 marks).
const MARK_INTERVAL: Duration = Duration::from_hours(1);

/// Times, each with the height up to which the failed proposals of a page were reported then. Oldest first.
#[derive(Default)]
pub(super) struct ReportedHeights(Vec<(Timestamp, u64)>);

impl ReportedHeights {
    pub(crate) fn read(node: &Node, page: &Id) -> ReportedHeights {
        let stored = node.read_page_file(page, PageFile::Reported);
        ReportedHeights(
            stored.and_then(|bytes| codec::reader::from_slice(&bytes).ok()).unwrap_or_default(),
        )
    }

    /// The height up to which failed proposals have been reported for long enough.
    pub(crate) fn long_reported_height(&self, now: Timestamp) -> Option<u64> {
        let old = self.0.iter().filter(|(time, _)| *time + SUPERSEDED_TOLD < now);
        old.map(|(_, height)| *height).max()
    }

    /// Notes a report of the proposals that failed up to this height. Returns whether that is new.
    fn record_report(&mut self, height: u64, now: Timestamp) -> bool {
        if self.0.last().is_some_and(|(_, last)| *last >= height) {
            return false;
        }
        let old = self.long_reported_height(now);
        self.0.retain(|(_, height)| Some(*height) >= old);
        match self.0.last_mut() {
            Some((time, last)) if now < *time + MARK_INTERVAL => *last = height,
            _ => self.0.push((now, height)),
        }
        true
    }

    /// [`ReportedHeights::record_report`], and stores the result.
    pub(crate) fn record_and_save(mut self, node: &Node, page: &Id, height: u64) {
        if self.record_report(height, node.timestamp())
            && let Err(error) =
                node.save_page_file(page, PageFile::Reported, &codec::encode(&self.0))
        {
            // The proposals are then reported for longer.
            tracing::debug!(%page, "cannot save which failed proposals were reported: {error}");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_days_count_from_the_first_report() {
        let mut reported = ReportedHeights::default();
        let days = SUPERSEDED_TOLD.as_secs();
        assert_eq!(reported.long_reported_height(Timestamp(100 * days)), None);
        assert!(
            reported.record_report(5, Timestamp(1000))
                && !reported.record_report(5, Timestamp(9000))
        );
        assert!(
            reported.record_report(6, Timestamp(1001))
                && reported.record_report(9, Timestamp(9000))
        );
        let old =
            [1000, 1001, 9001].map(|time| reported.long_reported_height(Timestamp(time + days)));
        assert_eq!(old, [None, Some(6), Some(9)]);
        reported.record_report(12, Timestamp(3 * days));
        assert_eq!(reported.0, [(Timestamp(9000), 9), (Timestamp(3 * days), 12)]);
    }
}
