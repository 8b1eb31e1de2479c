//! Remembers where the records of large frames lie, with a hash of each.
//!
//! A frame has one digest, so a lookup has to read all of it. A batch is one frame, and peers ask for each of its
//! operations. With the extents of a frame that was checked, a lookup reads and checks only its own record.

use std::collections::BTreeMap;

use djdns_base::id::Id;

use super::{
    Record,
    disk::DiskFile,
    frame::{FRAME_HEAD_BYTES, FrameRecords, record_bytes},
    log::RecordLocation,
};
use crate::limits::LOG_EXTENTS_MAX;

/// The place of a record in its frame, and the hash of its octets there.
#[derive(Clone, Copy)]
pub(crate) struct RecordExtent {
    start: u32,
    len: u32,
    hash: Id,
}

/// The extents of frames, by page and offset. Those of a log that was replaced since fail their check.
#[derive(Default)]
pub(crate) struct ExtentCache {
    frames: BTreeMap<(Id, u64), Vec<RecordExtent>>,
    /// The number of extents that were added since `frames` was empty.
    count: usize,
}

impl RecordExtent {
    /// The extents of all records in a frame whose digest is right.
    pub(crate) fn from_frame(frame: &[u8]) -> Vec<RecordExtent> {
        let mut end = FRAME_HEAD_BYTES;
        let extent = |record: Record| {
            let start = end;
            let len = record_bytes(&record);
            end += len;
            RecordExtent {
                start: start as u32,
                len: len as u32,
                hash: Id::hash(&[&frame[start..end]]),
            }
        };
        FrameRecords::from_frame(frame).map_while(Result::ok).map(extent).collect()
    }

    /// Reads the record from the frame at this offset of a log, if it is still there and unchanged.
    pub(crate) fn read_record(&self, log: &dyn DiskFile, frame: u64) -> Option<Record> {
        let mut bytes = vec![0; self.len as usize];
        let count = log.read_at(frame + u64::from(self.start), &mut bytes).ok()?;
        (Id::hash(&[&bytes[..count]]) == self.hash)
            .then(|| FrameRecords::from_payload(&bytes).next()?.ok())?
    }
}

impl ExtentCache {
    /// The extent of a record, if its frame is remembered.
    pub(crate) fn get(&self, page: &Id, spot: RecordLocation) -> Option<RecordExtent> {
        self.frames.get(&(*page, spot.offset))?.get(spot.position as usize).copied()
    }

    /// Remembers a frame. If there is no space, all others are forgotten.
    pub(crate) fn insert(&mut self, page: &Id, frame: u64, extents: Vec<RecordExtent>) {
        if self.count + extents.len() > LOG_EXTENTS_MAX {
            *self = ExtentCache::default();
        }
        self.count += extents.len();
        self.frames.insert((*page, frame), extents);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extents_are_remembered_up_to_a_limit() {
        let page = Id::ZERO;
        let extent = RecordExtent { start: 0, len: 0, hash: Id::ZERO };
        let mut extents = ExtentCache::default();
        for (frame, count, has_first) in
            [(0, LOG_EXTENTS_MAX - 1, true), (1, 1, true), (2, 1, false)]
        {
            extents.insert(&page, frame, vec![extent; count]);
            let has = |offset| extents.get(&page, RecordLocation { offset, position: 0 }).is_some();
            assert_eq!((has(0), has(frame)), (has_first, true));
        }
    }
}
