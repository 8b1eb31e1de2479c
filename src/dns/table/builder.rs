//! Builds a table of many names.
//!
//! Names wait in heaps, each for a few hundred buckets that fit into a processor's cache together. A heap is freed once
//! its buckets are built, so that a large page is never in memory twice.

use super::{BUILT, Bucket, Hashing, RadixVec, Table, index, tag};
use crate::{dns::packed_name::PackedName, util::chunks::Chunks};

/// Buckets for each heap (choice: 4096 names, some 200 kB).
const HEAP_BUCKETS: usize = 256;
/// Names from which on heaps are allocated at once.
const HEAPS_FROM: usize = 4096;

/// Names that become a [`Table`].
pub(crate) struct Builder {
    hashing: Hashing,
    /// Buckets of the table.
    count: usize,
    /// A record is the name's bucket in the heap, its tag and its octets.
    heaps: Vec<Chunks>,
}

impl Builder {
    /// Starts a table of about this many names.
    pub(crate) fn new(names: usize) -> Builder {
        let count = names.div_ceil(BUILT).max(1);
        let heap = |_| if names > HEAPS_FROM { Chunks::large() } else { Chunks::default() };
        let heaps = (0..count.div_ceil(HEAP_BUCKETS)).map(heap).collect();
        Builder { hashing: Hashing::new(), count, heaps }
    }

    /// Adds the name that `write` appends to the octets. A later one replaces an earlier one with the same owner.
    pub(crate) fn push(&mut self, owner: &[u8], write: impl FnOnce(&mut Vec<u8>)) {
        let hash = self.hashing.hash(owner);
        let bucket = index(hash, self.count);
        self.heaps[bucket / HEAP_BUCKETS].push(|record| {
            record.extend_from_slice(&[(bucket % HEAP_BUCKETS) as u8, tag(hash)]);
            write(record);
        });
    }

    /// The table of all names.
    pub(crate) fn finish(self) -> Table {
        let mut buckets = RadixVec::new();
        let mut len = 0;
        for heap in self.heaps {
            for names in by_bucket(&heap).take(self.count - buckets.len()) {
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
                buckets.push(Bucket::of(&kept));
            }
        }
        Table { buckets, len, hashing: self.hashing }
    }
}

/// The names of each bucket with their tags, in the order in which they came.
fn by_bucket(heap: &Chunks) -> impl Iterator<Item = Vec<(u8, &[u8])>> {
    let bucket = |_| Vec::with_capacity(2 * BUILT);
    let mut buckets: Vec<Vec<(u8, &[u8])>> = (0..HEAP_BUCKETS).map(bucket).collect();
    for record in heap.iter() {
        if let [bucket, tag, name @ ..] = record {
            buckets[usize::from(*bucket)].push((*tag, name));
        }
    }
    buckets.into_iter()
}
