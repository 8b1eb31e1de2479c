//! Reads a log from front to back and checks every frame.
//!
//! A scan distinguishes an unfinished write from damage. Each frame is written after the previous one was
//! synced, so only the last frame can be incomplete. A scan changes nothing.

use std::{
    io,
    path::{Path, PathBuf},
};

use djdns_base::id::Id;

use super::{
    Record,
    disk::{Access, Disk, DiskFile},
    frame::{
        self, FILE_HEAD_BYTES, FRAME_HEAD_BYTES, FileHead, FrameHead, FrameRecords, LogPosition,
    },
    report::{FaultKind, LogFault},
    verified::VerifiedPrefix,
};
use crate::limits::LOG_FRAME_BYTES_MAX;

/// Bytes per read for sequential reading, large enough to make the cost of system calls negligible.
pub(crate) const SEQUENTIAL_READ_BYTES: usize = 1024 * 1024;
/// Bytes per read for the lookup of one record. Most frames are smaller.
pub(crate) const POINT_READ_BYTES: usize = 16 * 1024;

/// A log that is open for reading, with a position.
pub(crate) struct LogScanner {
    path: PathBuf,
    head: FileHead,
    place: LogPosition,
    window: ReadBuffer,
    /// Whether everything up to the end is acknowledged. An incomplete frame is then damage.
    complete: bool,
    /// Frames before this offset are not hashed, because a CRC has shown that they are unchanged.
    verified_bytes: u64,
}

/// The result of one step.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ScanStep<'a> {
    /// A valid frame (header, payload, digest) and its offset.
    Frame { offset: u64, frame: &'a [u8] },
    /// The end of the log.
    End,
    /// An unfinished frame starts here.
    Torn,
}

impl LogScanner {
    /// Opens the log of `page` at its first frame. Later appends are not visible.
    ///
    /// # Errors
    /// A fault at byte 0 if the file is not a readable log of `page`.
    pub(crate) fn open(
        disk: &dyn Disk,
        path: &Path,
        page: &Id,
        chunk: usize,
    ) -> Result<LogScanner, LogFault> {
        let fault = |what| LogFault { path: path.to_owned(), offset: 0, sequence: 0, what };
        let unreadable = |error: io::Error| fault(FaultKind::Unreadable(error.to_string()));
        let file = disk.open(path, Access::Read).map_err(unreadable)?;
        let length = file.length().map_err(unreadable)?;
        let mut window = ReadBuffer { file, length, chunk, start: 0, bytes: Vec::new() };
        let bytes = window.read_at(0, FILE_HEAD_BYTES).map_err(unreadable)?;
        let head = FileHead::decode(bytes).map_err(|what| fault(FaultKind::FileHead(what)))?;
        if head.page != *page {
            return Err(fault(FaultKind::OtherPage(head.page)));
        }
        Ok(LogScanner {
            path: path.to_owned(),
            head,
            place: head.first_frame_position(),
            window,
            complete: false,
            verified_bytes: 0,
        })
    }

    /// Ends the scan at `end`. Everything before it has to be acknowledged.
    ///
    /// # Errors
    /// A fault if the log is shorter.
    pub(crate) fn set_end(&mut self, end: u64) -> Result<(), LogFault> {
        if end > self.window.length {
            return Err(self.fault_at_position(FaultKind::AcknowledgedLost));
        }
        self.window.length = end;
        self.complete = true;
        Ok(())
    }

    /// Moves to the frame at `offset`, or to the end.
    ///
    /// # Errors
    /// A fault if the log ends before `offset`.
    pub(crate) fn seek(&mut self, offset: u64) -> Result<(), LogFault> {
        if offset <= FILE_HEAD_BYTES as u64 {
            self.place = self.head.first_frame_position();
            return Ok(());
        }
        self.place.offset = offset;
        if offset > self.window.length {
            return Err(self.fault_at_position(FaultKind::BehindTheEnd));
        }
        let before = offset - frame::DIGEST_BYTES as u64;
        let nonce = self.head.nonce;
        let bytes = self.read_at(before, frame::DIGEST_BYTES + FRAME_HEAD_BYTES)?;
        let (digest, rest) =
            bytes.split_first_chunk().map_or(([0; 32], &[][..]), |(digest, rest)| (*digest, rest));
        // There is no header at the end. The next step reports an invalid one.
        let sequence = FrameHead::decode(&nonce, rest).map_or(0, |head| head.sequence);
        self.place = LogPosition { offset, sequence, digest };
        Ok(())
    }

    /// Whether the first bytes of the log have the recorded CRC. Reports to `progress` how many bytes it has read. False after a read
    /// error, which [`LogScanner::next_frame`] then locates.
    pub(crate) fn matches_verified_prefix(
        &mut self,
        verified: &VerifiedPrefix,
        progress: &mut dyn FnMut(u64),
    ) -> bool {
        if verified.bytes > self.window.length {
            return false;
        }
        let mut found = VerifiedPrefix { frames: verified.frames, ..VerifiedPrefix::default() };
        while found.bytes < verified.bytes {
            let length = (verified.bytes - found.bytes).min(SEQUENTIAL_READ_BYTES as u64);
            let Ok(bytes @ [_, ..]) = self.window.read_at(found.bytes, length as usize) else {
                return false;
            };
            found.extend(bytes, 0);
            progress(found.bytes);
        }
        found == *verified
    }

    /// Moves past the frames that the log [begins with](LogScanner::matches_verified_prefix).
    ///
    /// # Errors
    /// A fault if the log cannot be read.
    pub(crate) fn skip_verified_prefix(
        &mut self,
        verified: &VerifiedPrefix,
    ) -> Result<(), LogFault> {
        self.seek(verified.bytes)?;
        self.place.sequence = verified.frames;
        Ok(())
    }

    /// Reads the verified frames without hashing them again, if the log still [begins with](LogScanner::matches_verified_prefix) them.
    pub(super) fn trust_verified_prefix(&mut self, verified: &VerifiedPrefix) {
        if self.matches_verified_prefix(verified, &mut |_| {}) {
            self.verified_bytes = verified.bytes;
        }
    }

    /// Moves to the last frame that begins at or before `offset`, or to the first frame.
    ///
    /// # Errors
    /// A fault if the log cannot be read.
    pub(crate) fn seek_back(&mut self, mut offset: u64) -> Result<(), LogFault> {
        let nonce = self.head.nonce;
        while offset > FILE_HEAD_BYTES as u64 {
            let from = offset.saturating_sub(POINT_READ_BYTES as u64);
            let bytes = self.read_at(from, (offset - from) as usize + FRAME_HEAD_BYTES)?;
            if let Some(at) = FrameHead::find_last(&nonce, bytes) {
                return self.seek(from + at as u64);
            }
            offset = from;
        }
        self.seek(0)
    }

    /// Reads and checks one frame, and moves past it.
    ///
    /// # Errors
    /// A fault if the frame is invalid and is not an unfinished last write.
    pub(crate) fn next_frame(&mut self) -> Result<ScanStep<'_>, LogFault> {
        let offset = self.place.offset;
        let rest = self.window.length - offset;
        if rest == 0 {
            return Ok(ScanStep::End);
        }
        let nonce = self.head.nonce;
        let Some(head) = FrameHead::decode(&nonce, self.read_at(offset, FRAME_HEAD_BYTES)?) else {
            let later = self.has_later_frame_header(offset + 1)?;
            return self.classify_invalid_frame(later, FaultKind::Header);
        };
        if head.sequence != self.place.sequence {
            return Err(self.fault_at_position(FaultKind::Sequence(head.sequence)));
        }
        let length = head.frame_bytes();
        if length as u64 > rest {
            let later = self.has_later_frame_header(offset + FRAME_HEAD_BYTES as u64)?;
            return self.classify_invalid_frame(later, FaultKind::Content);
        }
        let place = self.place;
        let is_verified = offset + length as u64 <= self.verified_bytes;
        let follow = if is_verified { frame::advance_unchecked } else { frame::verify_and_advance };
        let Some(next) = follow(&place, self.read_at(offset, length)?) else {
            // Nothing is written after an unfinished frame.
            return self.classify_invalid_frame((length as u64) < rest, FaultKind::Content);
        };
        self.place = next;
        Ok(ScanStep::Frame {
            offset,
            frame: self.window.read_at(offset, length).unwrap_or_default(),
        })
    }

    /// Reads the first record without checking its frame. A damaged length field reads at most to the end of
    /// the file.
    pub(crate) fn read_first_record_unchecked(&mut self) -> Option<Record> {
        let start = self.head.first_frame_position().offset;
        let bytes = self.window.read_at(start, FRAME_HEAD_BYTES + LOG_FRAME_BYTES_MAX).ok()?;
        FrameRecords::from_frame(bytes).next()?.ok()
    }

    /// Creates a fault at the current position.
    pub(crate) fn fault_at_position(&self, what: FaultKind) -> LogFault {
        let LogPosition { offset, sequence, .. } = self.place;
        LogFault { path: self.path.clone(), offset, sequence, what }
    }

    /// The current position.
    pub(crate) fn position(&self) -> LogPosition {
        self.place
    }

    /// The file header.
    pub(crate) fn head(&self) -> FileHead {
        self.head
    }

    /// Bytes that are visible to this scan.
    pub(crate) fn length(&self) -> u64 {
        self.window.length
    }

    /// Treats an invalid frame as an unfinished write, unless something follows it or everything is known to
    /// be acknowledged.
    fn classify_invalid_frame(
        &self,
        followed: bool,
        what: FaultKind,
    ) -> Result<ScanStep<'static>, LogFault> {
        if followed || self.complete {
            Err(self.fault_at_position(what))
        } else {
            Ok(ScanStep::Torn)
        }
    }

    /// Whether a valid header of a later frame exists at or after `offset`.
    fn has_later_frame_header(&mut self, mut offset: u64) -> Result<bool, LogFault> {
        let nonce = self.head.nonce;
        let sequence = self.place.sequence;
        while offset < self.window.length {
            let bytes = self.read_at(offset, SEQUENTIAL_READ_BYTES)?;
            if FrameHead::find_later(&nonce, sequence, bytes).is_some() {
                return Ok(true);
            }
            // Chunks overlap, because a header may cross their border.
            let step = bytes.len().saturating_sub(FRAME_HEAD_BYTES - 1).max(1);
            offset += step as u64;
        }
        Ok(false)
    }

    fn read_at(&mut self, offset: u64, length: usize) -> Result<&[u8], LogFault> {
        let LogPosition { offset: at, sequence, .. } = self.place;
        let path = &self.path;
        self.window.read_at(offset, length).map_err(|error| LogFault {
            path: path.clone(),
            offset: at,
            sequence,
            what: FaultKind::Unreadable(error.to_string()),
        })
    }
}

/// The part of the file that is in memory.
struct ReadBuffer {
    file: Box<dyn DiskFile>,
    length: u64,
    chunk: usize,
    start: u64,
    bytes: Vec<u8>,
}

impl ReadBuffer {
    /// Returns up to `length` bytes at `offset`, fewer at the end of the file.
    fn read_at(&mut self, offset: u64, length: usize) -> io::Result<&[u8]> {
        let rest = self.length.saturating_sub(offset);
        let length = rest.min(length as u64) as usize;
        let inside =
            offset >= self.start && offset + length as u64 <= self.start + self.bytes.len() as u64;
        if !inside {
            let want = rest.min(length.max(self.chunk) as u64) as usize;
            // Optimised for size, `resize` writes each byte by itself.
            if self.bytes.len() < want {
                self.bytes = vec![0; want];
            }
            self.bytes.truncate(want);
            self.start = offset;
            let count = self.file.read_at(offset, &mut self.bytes);
            self.bytes.truncate(*count.as_ref().unwrap_or(&0));
            count?;
        }
        let from = (offset - self.start) as usize;
        Ok(&self.bytes[from..self.bytes.len().min(from + length)])
    }
}
