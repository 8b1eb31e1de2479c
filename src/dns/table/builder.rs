//! Builds a table of many names.
//!
//! Names wait in heaps, each for a few hundred buckets that fit into a processor's cache together. A heap is freed once
//! its buckets are built, so that a large page is never in memory twice.

use djdns_base::util::chunks::RecordArena;

use super::{
    INITIAL_NAMES_PER_BUCKET, NameBucket, PackedNameTable, RadixVec, TableHasher, bucket_index,
    hash_tag,
};
use crate::packed_name::PackedName;

/// Buckets for each heap (choice: 4096 names, some 200 kB).
const BUCKETS_PER_PARTITION: usize = 256;
/// Names from which on heaps are allocated at once.
const PREALLOCATE_NAMES_MIN: usize = 4096;

/// Names that become a [`PackedNameTable`].
pub(crate) struct NameTableBuilder {
    hashing: TableHasher,
    /// Buckets of the table.
    count: usize,
    /// A record is the name's bucket in the heap, its tag and its octets.
    heaps: Vec<RecordArena>,
}

impl NameTableBuilder {
    /// Starts a table of about this many names.
    pub(crate) fn new(names: usize) -> NameTableBuilder {
        let count = names.div_ceil(INITIAL_NAMES_PER_BUCKET).max(1);
        let heap = |_| {
            if names > PREALLOCATE_NAMES_MIN {
                RecordArena::with_large_chunks()
            } else {
                RecordArena::default()
            }
        };
        let heaps = (0..count.div_ceil(BUCKETS_PER_PARTITION)).map(heap).collect();
        NameTableBuilder { hashing: TableHasher::new(), count, heaps }
    }

    /// Adds the name that `write` appends to the octets. A later one replaces an earlier one with the same owner.
    pub(crate) fn push(&mut self, owner: &[u8], write: impl FnOnce(&mut Vec<u8>)) {
        let hash = self.hashing.hash(owner);
        let bucket = bucket_index(hash, self.count);
        self.heaps[bucket / BUCKETS_PER_PARTITION].push(|record| {
            record.extend_from_slice(&[(bucket % BUCKETS_PER_PARTITION) as u8, hash_tag(hash)]);
            write(record);
        });
    }

    /// The table of all names.
    pub(crate) fn finish(self) -> PackedNameTable {
        let mut buckets = RadixVec::new();
        let mut len = 0;
        for heap in self.heaps {
            for names in group_by_bucket(&heap).take(self.count - buckets.len()) {
                let mut kept: Vec<(u8, &[u8])> = Vec::with_capacity(names.len());
                let mut has_tag = [false; 256];
                for (tag, name) in names {
                    if std::mem::replace(&mut has_tag[usize::from(tag)], true) {
                        let owner = PackedName(name).owner();
                        kept.retain(|(other, at)| *other != tag || PackedName(at).owner() != owner);
                    }
                    kept.push((tag, name));
                }
                len += kept.len();
                buckets.push(NameBucket::from_names(&kept));
            }
        }
        PackedNameTable { buckets, len, hashing: self.hashing }
    }
}

/// The names of each bucket with their tags, in the order in which they came.
fn group_by_bucket(heap: &RecordArena) -> impl Iterator<Item = Vec<(u8, &[u8])>> {
    let bucket = |_| Vec::with_capacity(2 * INITIAL_NAMES_PER_BUCKET);
    let mut buckets: Vec<Vec<(u8, &[u8])>> = (0..BUCKETS_PER_PARTITION).map(bucket).collect();
    for record in heap.iter() {
        if let [bucket, tag, name @ ..] = record {
            buckets[usize::from(*bucket)].push((*tag, name));
        }
    }
    buckets.into_iter()
}
