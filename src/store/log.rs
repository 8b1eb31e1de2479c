//! The write-ahead log of a page.
//!
//! Opening checks every frame, unless a CRC shows that it is unchanged since it was last hashed. A frame is written only after
//! the previous one was synced, and is acknowledged only after its own fsync.

use std::path::{Path, PathBuf};

use djdns_base::id::Id;

use super::{
    LOG_FILE, Progress, Record,
    atomic_file::{NEW_SUFFIX, remove_if_exists},
    disk::{Access, Disk, DiskFile},
    frame::{self, FileHead, FrameBuilder, FrameRecords, LogPosition},
    report::{FaultKind, LogFault, StoreError, io_error_context},
    scan::{LogScanner, SEQUENTIAL_READ_BYTES, ScanStep},
    verified::VerifiedPrefix,
};
use crate::limits::{
    LOG_FOUNDING_FRAME_BYTES, LOG_FRAME_BYTES_MAX, LOG_VERIFY_MARK_INTERVAL_BYTES,
};

/// An open log that is valid up to its end.
#[derive(Debug)]
pub(crate) struct WriteAheadLog {
    path: PathBuf,
    head: FileHead,
    end: LogPosition,
    poisoned: bool,
    /// The bytes that were valid when the log was opened or founded.
    verified: VerifiedPrefix,
}

/// The findings of [`WriteAheadLog::open`] besides the log.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct LogOpenReport {
    /// Octets after the end, left by an unfinished write.
    pub torn_bytes: u64,
    /// Whether the position in question is a position of this log.
    pub passes: bool,
    /// Length, number of frames and CRC of the valid part.
    pub verified: VerifiedPrefix,
    /// Bytes of the valid part that no earlier opening had verified.
    pub hashed_bytes: u64,
}

/// The location of a record in a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RecordLocation {
    /// Offset of its frame.
    pub offset: u64,
    /// Number of records before it in the frame.
    pub position: u32,
}

impl WriteAheadLog {
    /// Opens the log and checks every frame, except in `earlier` if that is unchanged. It repairs nothing, see [`WriteAheadLog::truncate_to_end`].
    ///
    /// # Errors
    /// The first fault.
    pub(crate) fn open(
        disk: &dyn Disk,
        path: &Path,
        page: &Id,
        known: Option<LogPosition>,
        earlier: VerifiedPrefix,
        progress: &mut dyn FnMut(Progress),
    ) -> Result<(WriteAheadLog, LogOpenReport), LogFault> {
        let mut scan = LogScanner::open(disk, path, page, SEQUENTIAL_READ_BYTES)?;
        let total = scan.length();
        let mut reported = 0;
        let mut passes = known.is_none_or(|known| known == scan.position());
        let mut report =
            |done_bytes| progress(Progress { page: *page, done_bytes, total_bytes: total });
        let mut verified = VerifiedPrefix::default();
        verified.extend(&scan.head().encode(), 0);
        if earlier.bytes > verified.bytes && scan.matches_verified_prefix(&earlier, &mut report) {
            if let Some(known) = known.filter(|known| known.offset <= earlier.bytes) {
                scan.seek(known.offset)?;
                passes |= scan.position().digest == known.digest;
            }
            scan.skip_verified_prefix(&earlier)?;
            (verified, reported) = (earlier, earlier.bytes);
        }
        let skipped = verified.bytes;
        while let ScanStep::Frame { offset, frame } = scan.next_frame()? {
            verified.extend(frame, 1);
            if FrameRecords::from_frame(frame).any(|record| record.is_err()) {
                let sequence = scan.position().sequence - 1;
                let path = path.to_owned();
                return Err(LogFault { path, offset, sequence, what: FaultKind::Record });
            }
            passes |= known == Some(scan.position());
            if scan.position().offset >= reported + SEQUENTIAL_READ_BYTES as u64 {
                reported = scan.position().offset;
                report(reported);
            }
        }
        let end = scan.position();
        let log = WriteAheadLog {
            path: path.to_owned(),
            head: scan.head(),
            end,
            poisoned: false,
            verified,
        };
        let torn_bytes = total - end.offset;
        let hashed_bytes = end.offset - skipped;
        Ok((log, LogOpenReport { torn_bytes, passes, verified, hashed_bytes }))
    }

    /// Writes a new log to `path` in frames of moderate size, and syncs it once at the end. Returns the
    /// locations of its named records. The caller moves the file into place.
    ///
    /// # Errors
    /// [`StoreError`] if a record is too large or the disk fails. Part of the file may exist then.
    pub(crate) fn create(
        disk: &dyn Disk,
        path: &Path,
        head: FileHead,
        records: impl IntoIterator<Item = Record>,
    ) -> Result<(WriteAheadLog, Vec<(Id, RecordLocation)>), StoreError> {
        let file = disk.open(path, Access::Create).map_err(io_error_context("create", path))?;
        let mut founding = NewLogWriter {
            path,
            file,
            head,
            end: head.first_frame_position(),
            named: Vec::new(),
            verified: VerifiedPrefix::default(),
        };
        founding.write(0, &head.encode())?;
        founding.verified.extend(&head.encode(), 0);
        let new_frame = || FrameBuilder::with_capacity(LOG_FOUNDING_FRAME_BYTES);
        let mut frame = new_frame();
        let mut position = 0;
        for record in records {
            let bytes = frame::record_bytes(&record);
            if position > 0 && frame.payload_bytes() + bytes > LOG_FOUNDING_FRAME_BYTES {
                founding.write_frame(std::mem::replace(&mut frame, new_frame()))?;
                // The disk works while the next frames are hashed.
                founding.file.begin_sync();
                position = 0;
            }
            if bytes > LOG_FRAME_BYTES_MAX {
                return Err(StoreError::TooLarge(bytes));
            }
            founding.index_record(&record, position);
            frame.push(&record);
            position += 1;
        }
        if position > 0 {
            founding.write_frame(frame)?;
        }
        founding.file.sync().map_err(io_error_context("sync", path))?;
        let NewLogWriter { end, named, verified, .. } = founding;
        Ok((WriteAheadLog { path: path.to_owned(), head, end, poisoned: false, verified }, named))
    }

    /// Appends records as one frame, atomically and durably.
    ///
    /// # Errors
    /// [`StoreError::TooLarge`], [`StoreError::DiskFull`] and other disk errors. Nothing is changed then.
    /// [`StoreError::Poisoned`] if that cannot be guaranteed.
    pub(crate) fn append(&mut self, disk: &dyn Disk, records: &[Record]) -> Result<(), StoreError> {
        if self.poisoned {
            return Err(StoreError::Poisoned { path: self.path.clone() });
        }
        let bytes = records.iter().map(frame::record_bytes).sum();
        if bytes > LOG_FRAME_BYTES_MAX {
            return Err(StoreError::TooLarge(bytes));
        }
        let mut frame = FrameBuilder::with_capacity(bytes);
        records.iter().for_each(|record| frame.push(record));
        let (bytes, end) = frame.finish(&self.head.nonce, &self.end);
        let file =
            disk.open(&self.path, Access::Write).map_err(io_error_context("open", &self.path))?;
        let written = file
            .write_at(self.end.offset, &bytes)
            .map_err(io_error_context("write to", &self.path))
            .and_then(|()| file.sync().map_err(io_error_context("sync", &self.path)));
        match written {
            Ok(()) => self.end = end,
            Err(_) => self.roll_back_failed_write(&*file),
        }
        written
    }

    /// Removes everything after the end, durably.
    ///
    /// # Errors
    /// [`StoreError`] if the disk fails.
    pub(crate) fn truncate_to_end(&self, disk: &dyn Disk) -> Result<(), StoreError> {
        let file =
            disk.open(&self.path, Access::Write).map_err(io_error_context("open", &self.path))?;
        file.truncate(self.end.offset).map_err(io_error_context("truncate", &self.path))?;
        file.sync().map_err(io_error_context("sync", &self.path))
    }

    /// Makes the log refuse changes until it is opened again.
    pub(crate) fn poison(&mut self) {
        self.poisoned = true;
    }

    /// The position of the next frame.
    pub(crate) fn end(&self) -> LogPosition {
        self.end
    }

    /// Records the frames that the log was founded with as verified, if they are many.
    pub(super) fn save_verified(&self, disk: &dyn Disk, dir: &Path) {
        if self.verified.bytes >= LOG_VERIFY_MARK_INTERVAL_BYTES {
            // If this fails, the next opening only takes longer.
            let _ = self.verified.write(disk, dir);
        }
    }

    /// Sets the path after the file was moved.
    pub(crate) fn with_path(self, path: PathBuf) -> WriteAheadLog {
        WriteAheadLog { path, ..self }
    }

    /// Removes a frame whose write failed. If that fails too, the log is poisoned: the unacknowledged frame
    /// might be valid at the next opening.
    fn roll_back_failed_write(&mut self, file: &dyn DiskFile) {
        let undone = file.truncate(self.end.offset).and_then(|()| file.sync());
        self.poisoned = undone.is_err();
    }
}

/// Temporary path of a log that will replace the one in the page's directory.
pub(crate) fn temp_path(dir: &Path) -> PathBuf {
    dir.join(format!("{LOG_FILE}{NEW_SUFFIX}"))
}

/// Removes the temporary file of an interrupted replacement.
///
/// # Errors
/// A disk error.
pub(crate) fn remove_temp_file(disk: &dyn Disk, dir: &Path) -> Result<(), StoreError> {
    remove_if_exists(disk, &temp_path(dir))
}

/// The named records of the frame at `offset`.
pub(crate) fn locate_named_records(
    offset: u64,
    frame: &[u8],
) -> impl Iterator<Item = (Id, RecordLocation)> {
    let ids = FrameRecords::from_frame(frame).map_while(Result::ok).map(|record| record.id);
    (0u32..)
        .zip(ids)
        .filter(|(_, id)| *id != Id::ZERO)
        .map(move |(position, id)| (id, RecordLocation { offset, position }))
}

/// A log that is being created.
struct NewLogWriter<'a> {
    path: &'a Path,
    file: Box<dyn DiskFile>,
    head: FileHead,
    end: LogPosition,
    named: Vec<(Id, RecordLocation)>,
    verified: VerifiedPrefix,
}

impl NewLogWriter<'_> {
    fn index_record(&mut self, record: &Record, position: u32) {
        if record.is_named() {
            self.named.push((record.id, RecordLocation { offset: self.end.offset, position }));
        }
    }

    fn write_frame(&mut self, frame: FrameBuilder) -> Result<(), StoreError> {
        let (bytes, end) = frame.finish(&self.head.nonce, &self.end);
        self.write(self.end.offset, &bytes)?;
        self.verified.extend(&bytes, 1);
        self.end = end;
        Ok(())
    }

    fn write(&self, offset: u64, bytes: &[u8]) -> Result<(), StoreError> {
        self.file.write_at(offset, bytes).map_err(io_error_context("write to", self.path))
    }
}
