//! Reads what is left of a damaged log, and replaces the log while keeping a copy of it.
//!
//! Each frame ends with the digest on which the next frame builds, so the frames after a fault can
//! still be checked one by one.

use std::{
    io::ErrorKind,
    path::{Path, PathBuf},
};

use djdns_base::{id::Id, limits::TOO_LARGE_MESSAGE};

use super::{
    Record, Store, atomic_file,
    disk::Access,
    frame::{self, DIGEST_BYTES, FileHead, FrameHead, FrameRecords, LogPosition},
    report::{StoreError, io_error_context},
    scan::SEQUENTIAL_READ_BYTES,
};
use crate::limits::{DAMAGED_LOGS_KEPT, REPAIRABLE_LOG_BYTES_MAX};

/// The start of the name of a damaged log in its page's directory. A number follows.
const DAMAGED_PREFIX: &str = "log.damaged-";

/// The records of a log, as far as they can be read.
#[derive(Debug, Default)]
pub struct SalvagedRecords {
    /// The records before the first fault.
    pub whole: Vec<Record>,
    /// The records from there on, each with whether its frame matches its checksum.
    pub later: Vec<(Record, bool)>,
    /// Whether any frame is damaged.
    pub has_fault: bool,
}

impl Store {
    /// Reads all of a page's log that is readable, whether it is damaged or not.
    ///
    /// # Errors
    /// A disk error.
    pub fn salvage_log(&self, page: &Id) -> Result<SalvagedRecords, StoreError> {
        let path = self.log_path(page);
        let io = io_error_context("read", &path);
        let file = self.disk.open(&path, Access::Read).map_err(&io)?;
        let length =
            Some(file.length().map_err(&io)?).filter(|length| *length < REPAIRABLE_LOG_BYTES_MAX);
        let Some(length) = length.and_then(|length| usize::try_from(length).ok()) else {
            let why = format!(
                "the repair of this log is {TOO_LARGE_MESSAGE}. Use a 64-bit system for it"
            );
            return Err(io(std::io::Error::new(ErrorKind::OutOfMemory, why)));
        };
        let mut bytes = vec![0; length];
        let count = file.read_at(0, &mut bytes).map_err(&io)?;
        Ok(salvage_records(page, &bytes[..count]))
    }

    /// Copies a page's log aside, and then replaces it like [`Store::replace`], even if it is
    /// damaged.
    ///
    /// # Errors
    /// As [`Store::replace`].
    pub fn replace_damaged_log(
        &self,
        page: &Id,
        nonce: [u8; 8],
        records: impl IntoIterator<Item = Record>,
    ) -> Result<(), StoreError> {
        let dir = self.page_dir(page);
        let names = self.disk.list(&dir).map_err(io_error_context("list", &dir))?;
        let number = |name: &String| name.strip_prefix(DAMAGED_PREFIX)?.parse().ok();
        let mut earlier: Vec<u64> = names.iter().filter_map(number).collect();
        earlier.sort();
        let path = |number: u64| dir.join(format!("{DAMAGED_PREFIX}{number}"));
        let copy = path(earlier.last().map_or(1, |last| last.saturating_add(1)));
        let copied = self.copy_file(&self.log_path(page), &copy);
        let copied =
            copied.and_then(|()| self.disk.sync_dir(&dir).map_err(io_error_context("sync", &dir)));
        if copied.is_err() {
            // Frees the space on a full disk.
            let _ = self.disk.remove(&copy);
        }
        self.record_disk_full_status(copied.and_then(|()| {
            self.try_replace_log(page, nonce, records, super::replace::LogReplaceReason::Damaged)
        }))?;
        for number in earlier.into_iter().rev().skip(DAMAGED_LOGS_KEPT - 1) {
            // The next repair tries again.
            let _ = self.disk.remove(&path(number));
        }
        Ok(())
    }

    /// Copies the log of a page that is about to be removed. The copy replaces an earlier one of that page.
    ///
    /// # Errors
    /// A disk error.
    pub fn back_up_contradicted_log(&self, page: &Id) -> Result<PathBuf, StoreError> {
        let copy = self.dir.join(format!("{page}.contradicted"));
        atomic_file::remove_if_exists(&*self.disk, &copy)?;

        self.copy_file(&self.log_path(page), &copy)?;
        self.disk.sync_dir(&self.dir).map_err(io_error_context("sync", &self.dir))?;
        Ok(copy)
    }

    fn copy_file(&self, from: &Path, to: &Path) -> Result<(), StoreError> {
        let source = self.disk.open(from, Access::Read).map_err(io_error_context("read", from))?;
        let copy = self.disk.open(to, Access::Create).map_err(io_error_context("create", to))?;
        let mut buffer = vec![0; SEQUENTIAL_READ_BYTES];
        let mut offset = 0;
        loop {
            let count =
                source.read_at(offset, &mut buffer).map_err(io_error_context("read", from))?;
            if count == 0 {
                return copy.sync().map_err(io_error_context("sync", to));
            }
            copy.write_at(offset, &buffer[..count]).map_err(io_error_context("write to", to))?;
            offset += count as u64;
        }
    }
}

fn salvage_records(page: &Id, log: &[u8]) -> SalvagedRecords {
    let mut salvaged = SalvagedRecords::default();
    let Some(nonce) = FileHead::nonce_unchecked(log) else { return salvaged };
    let mut place = FileHead { page: *page, nonce }.first_frame_position();
    while let Some(rest) = log.get(place.offset as usize..).filter(|rest| !rest.is_empty()) {
        let frame = FrameHead::decode(&nonce, rest).and_then(|head| rest.get(..head.frame_bytes()));
        let next = frame.and_then(|frame| frame::verify_and_advance(&place, frame));
        let records =
            frame.and_then(|frame| FrameRecords::from_frame(frame).collect::<Result<_, _>>().ok());
        if let (Some(next), Some::<Vec<Record>>(records)) = (next, records) {
            match salvaged.has_fault {
                false => salvaged.whole.extend(records),
                true => salvaged.later.extend(records.into_iter().map(|record| (record, true))),
            }
            place = next;
            continue;
        }
        salvaged.has_fault = true;
        let length = FrameHead::find_later(&nonce, place.sequence, &rest[1..]).map(|at| at + 1);
        let damaged = FrameRecords::from_frame(&rest[..length.unwrap_or(rest.len())]);
        salvaged.later.extend(damaged.map_while(Result::ok).map(|record| (record, false)));
        let Some(length) = length else { break };
        let offset = place.offset as usize + length;
        let digest = log[..offset].last_chunk::<DIGEST_BYTES>().copied().unwrap_or_default();
        let sequence = FrameHead::decode(&nonce, &log[offset..]).map_or(0, |head| head.sequence);
        place = LogPosition { offset: offset as u64, sequence, digest };
    }
    salvaged
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::fake::FakeDisk;

    const PAGE: Id = Id::from_bytes([7; 32]);

    fn record(n: u8) -> Record {
        Record::unnamed(n, vec![n; 20])
    }

    /// A store with one page of five changes, each with one record.
    fn store() -> (FakeDisk, Store) {
        let disk = FakeDisk::new();
        let opened = Store::open(Arc::new(disk.clone()), Path::new("/d"), "a test", &mut |_| {});
        let (store, _) = opened.unwrap();
        store.found(&PAGE, [1; 8], [record(0)]).unwrap();
        (1..5).for_each(|n| store.append(&PAGE, &[record(n)]).unwrap());
        (disk, store)
    }

    #[test]
    fn one_flipped_bit_costs_one_record_at_most() {
        let (disk, store) = store();
        let log = disk.bytes(&store.log_path(&PAGE));
        let all: Vec<Record> = (0..5).map(record).collect();
        assert_eq!(salvage_records(&PAGE, &log).whole, all);
        // Without its nonce no frame can be recognised.
        for at in (0..log.len()).filter(|at| !(44..52).contains(at)) {
            let mut damaged = log.clone();
            damaged[at] ^= 1;
            let SalvagedRecords { whole, later, .. } = salvage_records(&PAGE, &damaged);
            assert!(all.starts_with(&whole), "{at}");
            assert!(later.iter().all(|(record, is_checked)| !is_checked || all.contains(record)));
            let found = whole.iter().chain(later.iter().map(|(record, _)| record));
            assert!(found.filter(|record| all.contains(record)).count() >= 4, "{at}");
        }
        (0..log.len())
            .for_each(|end| assert!(all.starts_with(&salvage_records(&PAGE, &log[..end]).whole)));
    }

    #[test]
    fn the_newest_damaged_logs_are_kept() {
        let (disk, store) = store();
        let copy = |n: usize| store.page_dir(&PAGE).join(format!("{DAMAGED_PREFIX}{n}"));
        for n in 1..=DAMAGED_LOGS_KEPT + 2 {
            let before = disk.bytes(&store.log_path(&PAGE));
            store.replace_damaged_log(&PAGE, [n as u8; 8], [record(9)]).unwrap();
            assert_eq!(disk.bytes(&copy(n)), before);
        }
        let is_kept = |n: &usize| store.disk.exists(&copy(*n)).unwrap();
        let kept: Vec<usize> = (1..=DAMAGED_LOGS_KEPT + 2).filter(is_kept).collect();
        assert_eq!(kept, (3..=DAMAGED_LOGS_KEPT + 2).collect::<Vec<_>>());
    }
}
