//! Remembers when failed proposals were first reported, so that an author who was away for weeks still reads of them.
//!
//! The date of the seal does not serve for that: it can also be weeks before the day of its signing (S6).

use crate::{
    id::Id,
    limits::SUPERSEDED_TOLD,
    node::{Node, sentence},
    page::codec,
    store::page_files::PageFile,
};

/// Reports within this many seconds share a mark (choice: at most 200 marks).
const MARK_SECONDS: u64 = 3600;

/// Times, each with the height up to which the failed proposals of a page were reported then. Oldest first.
#[derive(Default)]
pub(super) struct Reported(Vec<(u64, u64)>);

impl Reported {
    pub fn read(node: &Node, page: &Id) -> Reported {
        let stored = node.store.page_file(page, PageFile::Reported);
        Reported(
            stored.and_then(|bytes| codec::reader::from_slice(&bytes).ok()).unwrap_or_default(),
        )
    }

    /// The height up to which failed proposals have been reported for long enough.
    pub fn old_height(&self, now: u64) -> Option<u64> {
        let old =
            self.0.iter().filter(|(time, _)| time.saturating_add(SUPERSEDED_TOLD.as_secs()) < now);
        old.map(|(_, height)| *height).max()
    }

    /// Notes a report of the proposals that failed up to this height. Returns whether that is new.
    fn mark(&mut self, height: u64, now: u64) -> bool {
        if self.0.last().is_some_and(|(_, last)| *last >= height) {
            return false;
        }
        let old = self.old_height(now);
        self.0.retain(|(_, height)| Some(*height) >= old);
        match self.0.last_mut() {
            Some((time, last)) if now < time.saturating_add(MARK_SECONDS) => *last = height,
            _ => self.0.push((now, height)),
        }
        true
    }

    /// [`Reported::mark`], and stores the result.
    pub fn save(mut self, node: &Node, page: &Id, height: u64) {
        if self.mark(height, node.now())
            && let Err(error) =
                node.store.set_page_file(page, PageFile::Reported, Some(&codec::encode(&self.0)))
        {
            // The proposals are then reported for longer.
            tracing::debug!(%page, "cannot save which failed proposals were reported: {}", sentence(error));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_days_count_from_the_first_report() {
        let (mut reported, days) = (Reported::default(), SUPERSEDED_TOLD.as_secs());
        assert_eq!(reported.old_height(100 * days), None);
        assert!(reported.mark(5, 1000) && !reported.mark(5, 9000));
        assert!(reported.mark(6, 1001) && reported.mark(9, 9000));
        let old = [1000, 1001, 9001].map(|time| reported.old_height(time + days));
        assert_eq!(old, [None, Some(6), Some(9)]);
        reported.mark(12, 3 * days);
        assert_eq!(reported.0, [(9000, 9), (3 * days, 12)]);
    }
}
