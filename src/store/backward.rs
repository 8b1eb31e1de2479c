//! Reads a log from its end, one range of changes at a time.
//!
//! Frames have no pointer to their predecessor. But no record can contain a valid frame header (see
//! [`super::frame`]), so a search finds the beginning of a frame from any offset.

use std::ops::{ControlFlow, Range};

use djdns_base::id::Id;

use super::{
    Cursor, FaultKind, Record, Store, StoreError,
    frame::FrameRecords,
    read_records,
    scan::{POINT_READ_BYTES, ScanStep},
};

impl Store {
    /// The records that were appended together with a named record. `None` unless the index finds that record.
    pub fn read_change_containing(&self, page: &Id, id: &Id) -> Option<Vec<Record>> {
        let spots = self.query_index(|index| index.find(id))?;
        let (_, spot) = spots.into_iter().find(|(of, _)| of == page)?;
        let (records, _) = self.read_change(page, Cursor::at(spot.offset)).ok()??;
        records.iter().any(|record| record.id == *id).then_some(records)
    }

    /// Identifies the log of a page. A log that replaces it has another id, and other cursors.
    ///
    /// # Errors
    /// As for [`Store::read`].
    pub fn log_id(&self, page: &Id) -> Result<u64, StoreError> {
        let [a, b, c, d, e, f, g, h, ..] =
            self.open_scan(page, POINT_READ_BYTES)?.position().digest;
        Ok(u64::from_be_bytes([a, b, c, d, e, f, g, h]))
    }

    /// Reads and checks the changes that overlap the last `bytes` before `end`, oldest first. Returns the
    /// position before the first of them.
    ///
    /// # Errors
    /// As for [`Store::read`], also if no change ends at `end`.
    pub fn read_before(
        &self,
        page: &Id,
        end: Cursor,
        bytes: u64,
        visit: &mut dyn FnMut(Record),
    ) -> Result<Cursor, StoreError> {
        let mut scan = self.open_scan(page, POINT_READ_BYTES)?;
        let first = scan.position().offset;
        scan.set_end(end.0.max(first))?;
        scan.seek_back(end.0.saturating_sub(bytes.max(1)))?;
        let start = scan.position().offset;
        read_records(&mut scan, |_, record| visit(record))?;
        Ok(if start == first { Cursor::START } else { Cursor(start) })
    }

    /// Reads and checks the changes that begin within a range, until `visit` breaks. It gets each record with the position of its
    /// change, and with its index in that change.
    ///
    /// # Errors
    /// As for [`Store::read`], also if no change begins at the start of the range.
    pub fn read_range(
        &self,
        page: &Id,
        changes: Range<Cursor>,
        visit: &mut dyn FnMut(Cursor, usize, Record) -> ControlFlow<()>,
    ) -> Result<(), StoreError> {
        let mut scan = self.open_scan(page, POINT_READ_BYTES)?;
        scan.seek(changes.start.0)?;
        while scan.position().offset < changes.end.0 {
            let ScanStep::Frame { offset, frame } = scan.next_frame()? else { break };
            for (nth, record) in FrameRecords::from_frame(frame).enumerate() {
                let Ok(record) = record else {
                    return Err(scan.fault_at_position(FaultKind::Record).into());
                };
                if visit(Cursor(offset), nth, record).is_break() {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// The position of the change that has a record. `None` if the index does not know it.
    pub fn find_change_position(&self, page: &Id, id: &Id) -> Option<Cursor> {
        let spots = self.query_index(|index| index.find(id))?;
        let mut here = spots.iter().filter(|(of, _)| of == page);
        let (_, spot) = here.find(|(_, spot)| self.record_at(page, *spot, id).is_some())?;
        Some(Cursor(spot.offset))
    }
}

#[cfg(test)]
mod tests {
    use std::{path::Path, sync::Arc};

    use super::*;
    use crate::fake::FakeDisk;

    /// Frame lengths around the size of a read put headers on the borders between reads.
    #[test]
    fn ranges_from_the_end_have_each_record_once() {
        let disk = Arc::new(FakeDisk::new());
        let page = Id::from_bytes([1; 32]);
        let (store, _) = Store::open(disk, Path::new("/data"), "a test", &mut |_| {}).unwrap();
        let record = |len| Record::unnamed(1, b"DjFr".iter().copied().cycle().take(len).collect());
        let lengths = (POINT_READ_BYTES - 90..POINT_READ_BYTES).chain([0, 3 * POINT_READ_BYTES, 1]);
        let all: Vec<Record> = lengths.map(record).collect();
        store.found(&page, [1; 8], all[..1].to_vec()).unwrap();
        all[1..].chunks(1).for_each(|change| store.append(&page, change).unwrap());
        for bytes in [0, 1, 40_000, u64::MAX] {
            let mut end = Cursor(store.bytes(&page).unwrap());
            let mut ranges = Vec::new();
            while end != Cursor::START {
                let mut range = Vec::new();
                end =
                    store.read_before(&page, end, bytes, &mut |record| range.push(record)).unwrap();
                assert!(bytes > 1 || range.len() == 1, "{} changes", range.len());
                ranges.insert(0, range);
            }
            assert!(ranges.concat() == all, "{bytes}");
        }
        let inside = Cursor(store.bytes(&page).unwrap() - 1);
        assert!(store.read_before(&page, inside, 1, &mut |_| {}).is_err());
        let before = store.log_id(&page).unwrap();
        store.replace(&page, [2; 8], all).unwrap();
        assert_ne!(store.log_id(&page).unwrap(), before);
    }
}
