//! Caches what was found in the founding or the snapshots of a log.
//!
//! These records can have many megabytes, and an open console repeats the same requests every few seconds.

use std::collections::BTreeMap;

use djdns_base::id::Id;
use djdns_page::{entry::RecordSets, name::Owner};

use crate::limits::LOG_CACHED_VERSIONS_BYTES_MAX;

/// A page and the id of its log. A log only grows, and a log that replaces it has another id.
pub(super) type LogKey = (Id, u64);

/// About the memory of a cached version without its record data, and of a record without its data.
const VERSION_BYTES: usize = 512;
const RECORD_BYTES: usize = 32;

/// Results of reading logs. A full cache is emptied.
#[derive(Default)]
pub(crate) struct LogLookupCache {
    /// The records of versions that no operation of the log wrote.
    versions: BTreeMap<(LogKey, Owner, Id), RecordSets>,
    version_bytes: usize,
}

impl LogLookupCache {
    pub(super) fn entry_version(
        &self,
        log: LogKey,
        owner: &Owner,
        version: Id,
    ) -> Option<RecordSets> {
        self.versions.get(&(log, owner.clone(), version)).cloned()
    }

    pub(super) fn cache_entry_version(
        &mut self,
        log: LogKey,
        owner: Owner,
        version: Id,
        sets: RecordSets,
    ) {
        let records = sets.iter().flat_map(|set| &set.rdata);
        let bytes = VERSION_BYTES + records.map(|data| RECORD_BYTES + data.0.len()).sum::<usize>();
        if self.version_bytes + bytes > LOG_CACHED_VERSIONS_BYTES_MAX {
            self.versions.clear();
            self.version_bytes = 0;
        }
        self.version_bytes += bytes;
        self.versions.insert((log, owner, version), sets);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_kept_per_log_and_are_bounded() {
        let mut lookups = LogLookupCache::default();
        let owner = Owner::apex();
        let fitting = (LOG_CACHED_VERSIONS_BYTES_MAX / VERSION_BYTES) as u64;
        for log in 0..=fitting {
            lookups.cache_entry_version((Id::ZERO, log), owner.clone(), Id::ZERO, RecordSets::NONE);
        }
        assert!(lookups.entry_version((Id::ZERO, fitting), &owner, Id::ZERO).is_some());
        assert!(lookups.entry_version((Id::ZERO, 0), &owner, Id::ZERO).is_none());
    }
}
