//! Chunks: many small records in few allocations, which are read once and freed together.
//!
//! Later chunks are so large that the allocator gives each pages of its own. Freeing one therefore frees memory for other
//! sizes, which many small allocations of different owners would not.

use crate::util::octets;

/// Octets of the first two chunks (choice: little stays unused in a page of a million names).
const FIRST_CHUNK_BYTES: usize = 256 * 1024;
/// Octets of later chunks (choice: more than mimalloc puts on one page with others, 512 KiB).
const LATER_CHUNK_BYTES: usize = 636 * 1024;
/// Space that a chunk must have for another record (choice). A longer one makes the chunk grow.
const RECORD_HEADROOM_BYTES: usize = 1024;

/// Records in the order in which they were added.
#[derive(Clone, Default)]
pub struct RecordArena(Vec<Vec<u8>>);

impl RecordArena {
    /// Chunks that will have many records.
    pub fn with_large_chunks() -> RecordArena {
        RecordArena(vec![Vec::with_capacity(FIRST_CHUNK_BYTES)])
    }

    /// Adds the record that `write` appends.
    #[inline]
    pub fn push(&mut self, write: impl FnOnce(&mut Vec<u8>)) {
        let count = self.0.len();
        let size = |nth: usize| if nth <= 2 { FIRST_CHUNK_BYTES } else { LATER_CHUNK_BYTES };
        let has_capacity =
            |chunk: &&mut Vec<u8>| chunk.len() + RECORD_HEADROOM_BYTES <= size(count);
        let chunk = match self.0.last_mut().filter(has_capacity) {
            Some(chunk) => chunk,
            None => {
                let capacity = if count == 0 { 0 } else { size(count + 1) };
                self.0.push_mut(Vec::with_capacity(capacity))
            }
        };
        let start = chunk.len();
        chunk.extend_from_slice(&[0; 4]);
        write(chunk);
        let length = (chunk.len() - start - 4) as u32;
        octets::copy(&mut chunk[start..start + 4], &length.to_le_bytes());
        // Callers fill hundreds of chunks in turn, more than a processor reads ahead by itself.
        for ahead in [64, 128] {
            octets::prefetch(chunk.as_ptr_range().end.wrapping_add(ahead));
        }
    }

    /// Removes all records, and keeps the memory of the first chunk.
    pub fn clear(&mut self) {
        self.0.truncate(1);
        self.0.iter_mut().for_each(Vec::clear);
    }

    /// All records.
    pub fn iter(&self) -> impl Iterator<Item = &[u8]> {
        self.0.iter().flat_map(|chunk| {
            let mut rest = &chunk[..];
            std::iter::from_fn(move || {
                let (length, after) = rest.split_first_chunk()?;
                let (record, after) = after.split_at(u32::from_le_bytes(*length) as usize);
                rest = after;
                Some(record)
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_read_back_in_order() {
        let record = |n: usize| vec![n as u8; if n % 100 == 7 { 300_000 } else { n % 900 }];
        for mut chunks in [RecordArena::default(), RecordArena::with_large_chunks()] {
            (0..1000).for_each(|n| chunks.push(|out| out.extend(record(n))));
            assert!(chunks.iter().eq((0..1000).map(record)));
        }
    }
}
