//! Which versions of sites the gateway serves as previews (W2).
//!
//! The preview of a proposal ends with the proposal. No event ends the preview of a version in a list of versions, so it expires.

use std::collections::HashMap;

use djdns_base::time::Tick;
use djdns_page::rdata::SiteRecord;
use lru::LruCache;

use crate::limits::{SITE_PREVIEW_TTL, SITE_VERSIONS_MAX};

/// The versions that have a preview, by its label.
pub(crate) struct Previews {
    proposed: HashMap<String, SiteRecord>,
    /// Each with the time at which it was last listed.
    listed: LruCache<String, (SiteRecord, Tick)>,
}

impl Default for Previews {
    fn default() -> Previews {
        // A cache with a capacity would allocate all of it at once.
        Previews { proposed: HashMap::new(), listed: LruCache::unbounded() }
    }
}

impl Previews {
    pub(crate) fn find(&self, label: &str, now: Tick) -> Option<SiteRecord> {
        let listed = self.listed.peek(label).filter(|(_, at)| now.since(*at) < SITE_PREVIEW_TTL);
        self.proposed.get(label).or(listed.map(|(record, _)| record)).copied()
    }

    /// Adds the version of an open proposal, until the next check of the proposals.
    pub(crate) fn add_proposed(&mut self, record: SiteRecord) {
        self.proposed.insert(record.preview_label(), record);
    }

    /// Adds a version that the user sees in a list of versions.
    pub(crate) fn add_listed(&mut self, record: SiteRecord, now: Tick) {
        self.listed.put(record.preview_label(), (record, now));
        if self.listed.len() > SITE_VERSIONS_MAX {
            self.listed.pop_lru();
        }
    }

    pub(super) fn proposed_labels(&self) -> Vec<String> {
        self.proposed.keys().cloned().collect()
    }

    /// Applies a check of the proposals. `earlier` has the labels from before the check, because later ones may be newer than `open`.
    pub(super) fn replace_proposed(
        &mut self,
        earlier: &[String],
        open: HashMap<String, SiteRecord>,
    ) {
        for label in earlier {
            self.proposed.remove(label);
        }
        self.proposed.extend(open);
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::id::Id;

    use super::*;

    fn record(number: usize) -> SiteRecord {
        let root = Id::hash(&[number.to_string().as_bytes()]);
        SiteRecord { root, manifest_bytes: 1, files: 1, bytes: 1 }
    }

    #[test]
    fn a_listed_version_stays_until_it_expires() {
        let mut previews = Previews::default();
        let start = Tick(0);
        previews.add_proposed(record(1));
        previews.add_listed(record(2), start);
        previews.replace_proposed(&previews.proposed_labels(), HashMap::new());

        assert_eq!(previews.find(&record(1).preview_label(), start), None);
        assert_eq!(previews.find(&record(2).preview_label(), start), Some(record(2)));
        assert_eq!(previews.find(&record(2).preview_label(), start + SITE_PREVIEW_TTL), None);
    }

    #[test]
    fn the_version_that_was_listed_first_gives_way() {
        let mut previews = Previews::default();
        for number in 0..=SITE_VERSIONS_MAX {
            previews.add_listed(record(number), Tick(number as u64));
        }

        let now = Tick(SITE_VERSIONS_MAX as u64);
        assert_eq!(previews.find(&record(0).preview_label(), now), None);
        assert_eq!(previews.find(&record(1).preview_label(), now), Some(record(1)));
    }
}
