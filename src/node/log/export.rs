//! Reads the log of a page in parts, for a bundle.

use std::ops::ControlFlow;

use djdns_api::{failure::Failure, page::BundlePart};
use djdns_base::id::Id;
use djdns_page::entry::Rdata;
use djdns_store::Cursor;

use super::{replay, snapshot::to_bundle_record};
use crate::{Node, sentence};

/// Bits of a place in a log that number the records of one change.
const RECORD_BITS: u32 = 24;

impl Node {
    /// Identifies the log of a page. A log that replaces it has another id.
    ///
    /// # Errors
    /// [`Failure`] when the log cannot be read.
    pub fn log_id(&self, page: &Id) -> Result<u64, Failure> {
        self.store.log_id(page).map_err(sentence)
    }

    /// About `size` bytes of a page's bundle. `from` is 0, or the place that the last part named.
    ///
    /// # Errors
    /// [`Failure`] when the log cannot be read.
    pub fn read_bundle_part(
        &self,
        page: &Id,
        from: u64,
        size: usize,
    ) -> Result<BundlePart, Failure> {
        let first = Cursor::at(from >> RECORD_BITS);
        let skipped = (from & ((1 << RECORD_BITS) - 1)) as usize;
        let changes = first..Cursor::at(self.store.bytes(page).unwrap_or(u64::MAX));

        let mut records = Vec::new();
        let mut bytes = 0;
        let mut next = None;
        let read = self.store.read_range(page, changes, &mut |change, nth, record| {
            if change == first && nth < skipped || replay::is_local(record.kind) {
                return ControlFlow::Continue(());
            }
            if bytes >= size {
                next = Some(change.offset() << RECORD_BITS | nth as u64);
                return ControlFlow::Break(());
            }
            let record = to_bundle_record(record);
            bytes += record.bytes.len();
            records.push((record.kind, Rdata(record.bytes.into())));
            ControlFlow::Continue(())
        });
        read.map_err(sentence)?;
        Ok((records, next))
    }
}
