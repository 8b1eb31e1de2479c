//! Reads a log from front to back and checks every frame.
//!
//! A scan distinguishes an unfinished write from damage. Each frame is written after the previous one was
//! synced, so only the last frame can be incomplete. A scan changes nothing.

use std::io;
use std::path::{Path, PathBuf};

use super::Record;
use super::disk::{Access, Disk, DiskFile};
use super::frame::{self, FILE_HEAD_BYTES, FileHead, HEAD_BYTES, Head, LogPosition, Records};
use super::report::{FaultKind, LogFault};
use super::verified::Verified;
use crate::id::Id;
use crate::limits::LOG_FRAME_BYTES_MAX;

/// Bytes per read for sequential reading, large enough to make the cost of system calls negligible.
pub(crate) const CHUNK_STREAM: usize = 1024 * 1024;
/// Bytes per read for the lookup of one record. Most frames are smaller.
pub(crate) const CHUNK_POINT: usize = 16 * 1024;

/// A log that is open for reading, with a position.
pub(crate) struct Scan {
    path: PathBuf,
    head: FileHead,
    place: LogPosition,
    window: Window,
    /// Whether everything up to the end is acknowledged. An incomplete frame is then damage.
    complete: bool,
    /// Frames before this offset are not hashed, because a CRC has shown that they are unchanged.
    verified_bytes: u64,
}

/// The result of one step.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Step<'a> {
    /// A valid frame (header, payload, digest) and its offset.
    Frame { offset: u64, frame: &'a [u8] },
    /// The end of the log.
    End,
    /// An unfinished frame starts here.
    Torn,
}

impl Scan {
    /// Opens the log of `page` at its first frame. Later appends are not visible.
    ///
    /// # Errors
    /// A fault at byte 0 if the file is not a readable log of `page`.
    pub(crate) fn open(disk: &dyn Disk, path: &Path, page: &Id, chunk: usize) -> Result<Scan, LogFault> {
        let fault = |what| LogFault { path: path.to_owned(), offset: 0, sequence: 0, what };
        let unreadable = |error: io::Error| fault(FaultKind::Unreadable(error.to_string()));
        let file = disk.open(path, Access::Read).map_err(unreadable)?;
        let length = file.length().map_err(unreadable)?;
        let mut window = Window { file, length, chunk, start: 0, bytes: Vec::new() };
        let bytes = window.get(0, FILE_HEAD_BYTES).map_err(unreadable)?;
        let head = FileHead::decode(bytes).map_err(|what| fault(FaultKind::FileHead(what)))?;
        if head.page != *page {
            return Err(fault(FaultKind::OtherPage(head.page)));
        }
        Ok(Scan {
            path: path.to_owned(),
            head,
            place: head.start(),
            window,
            complete: false,
            verified_bytes: 0,
        })
    }

    /// Ends the scan at `end`. Everything before it has to be acknowledged.
    ///
    /// # Errors
    /// A fault if the log is shorter.
    pub(crate) fn limit(&mut self, end: u64) -> Result<(), LogFault> {
        if end > self.window.length {
            return Err(self.fault(FaultKind::AcknowledgedLost));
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
            self.place = self.head.start();
            return Ok(());
        }
        self.place.offset = offset;
        if offset > self.window.length {
            return Err(self.fault(FaultKind::BehindTheEnd));
        }
        let before = offset - frame::DIGEST_BYTES as u64;
        let nonce = self.head.nonce;
        let bytes = self.get(before, frame::DIGEST_BYTES + HEAD_BYTES)?;
        let (digest, rest) =
            bytes.split_first_chunk().map_or(([0; 32], &[][..]), |(digest, rest)| (*digest, rest));
        // There is no header at the end. The next step reports an invalid one.
        let sequence = Head::decode(&nonce, rest).map_or(0, |head| head.sequence);
        self.place = LogPosition { offset, sequence, digest };
        Ok(())
    }

    /// Whether the first bytes of the log have the recorded CRC. Reports to `progress` how many bytes it has read. False after a read
    /// error, which [`Scan::step`] then locates.
    pub(crate) fn begins_with(&mut self, verified: &Verified, progress: &mut dyn FnMut(u64)) -> bool {
        if verified.bytes > self.window.length {
            return false;
        }
        let mut found = Verified { frames: verified.frames, ..Verified::default() };
        while found.bytes < verified.bytes {
            let length = (verified.bytes - found.bytes).min(CHUNK_STREAM as u64);
            let Ok(bytes @ [_, ..]) = self.window.get(found.bytes, length as usize) else {
                return false;
            };
            found.extend(bytes, 0);
            progress(found.bytes);
        }
        found == *verified
    }

    /// Moves past the frames that the log [begins with](Scan::begins_with).
    ///
    /// # Errors
    /// A fault if the log cannot be read.
    pub(crate) fn skip(&mut self, verified: &Verified) -> Result<(), LogFault> {
        self.seek(verified.bytes)?;
        self.place.sequence = verified.frames;
        Ok(())
    }

    /// Reads the verified frames without hashing them again, if the log still [begins with](Scan::begins_with) them.
    pub(super) fn rely_on(&mut self, verified: &Verified) {
        if self.begins_with(verified, &mut |_| {}) {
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
            let from = offset.saturating_sub(CHUNK_POINT as u64);
            let bytes = self.get(from, (offset - from) as usize + HEAD_BYTES)?;
            if let Some(at) = Head::find_last(&nonce, bytes) {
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
    pub(crate) fn step(&mut self) -> Result<Step<'_>, LogFault> {
        let offset = self.place.offset;
        let rest = self.window.length - offset;
        if rest == 0 {
            return Ok(Step::End);
        }
        let nonce = self.head.nonce;
        let Some(head) = Head::decode(&nonce, self.get(offset, HEAD_BYTES)?) else {
            let later = self.later_header(offset + 1)?;
            return self.torn_unless(later, FaultKind::Header);
        };
        if head.sequence != self.place.sequence {
            return Err(self.fault(FaultKind::Sequence(head.sequence)));
        }
        let length = head.frame_bytes();
        if length as u64 > rest {
            let later = self.later_header(offset + HEAD_BYTES as u64)?;
            return self.torn_unless(later, FaultKind::Content);
        }
        let place = self.place;
        let is_verified = offset + length as u64 <= self.verified_bytes;
        let follow = if is_verified { frame::follow_verified } else { frame::follow };
        let Some(next) = follow(&place, self.get(offset, length)?) else {
            // Nothing is written after an unfinished frame.
            return self.torn_unless((length as u64) < rest, FaultKind::Content);
        };
        self.place = next;
        Ok(Step::Frame { offset, frame: self.window.get(offset, length).unwrap_or_default() })
    }

    /// Reads the first record without checking its frame. A damaged length field reads at most to the end of
    /// the file.
    pub(crate) fn first_unchecked(&mut self) -> Option<Record> {
        let start = self.head.start().offset;
        let bytes = self.window.get(start, HEAD_BYTES + LOG_FRAME_BYTES_MAX).ok()?;
        Records::of(bytes).next()?.ok()
    }

    /// Creates a fault at the current position.
    pub(crate) fn fault(&self, what: FaultKind) -> LogFault {
        let LogPosition { offset, sequence, .. } = self.place;
        LogFault { path: self.path.clone(), offset, sequence, what }
    }

    /// The current position.
    pub(crate) fn place(&self) -> LogPosition {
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
    fn torn_unless(&self, followed: bool, what: FaultKind) -> Result<Step<'static>, LogFault> {
        if followed || self.complete { Err(self.fault(what)) } else { Ok(Step::Torn) }
    }

    /// Whether a valid header of a later frame exists at or after `offset`.
    fn later_header(&mut self, mut offset: u64) -> Result<bool, LogFault> {
        let nonce = self.head.nonce;
        let sequence = self.place.sequence;
        while offset < self.window.length {
            let bytes = self.get(offset, CHUNK_STREAM)?;
            if Head::find_later(&nonce, sequence, bytes).is_some() {
                return Ok(true);
            }
            // Chunks overlap, because a header may cross their border.
            let step = bytes.len().saturating_sub(HEAD_BYTES - 1).max(1);
            offset += step as u64;
        }
        Ok(false)
    }

    fn get(&mut self, offset: u64, length: usize) -> Result<&[u8], LogFault> {
        let LogPosition { offset: at, sequence, .. } = self.place;
        let path = &self.path;
        self.window.get(offset, length).map_err(|error| LogFault {
            path: path.clone(),
            offset: at,
            sequence,
            what: FaultKind::Unreadable(error.to_string()),
        })
    }
}

/// The part of the file that is in memory.
struct Window {
    file: Box<dyn DiskFile>,
    length: u64,
    chunk: usize,
    start: u64,
    bytes: Vec<u8>,
}

impl Window {
    /// Returns up to `length` bytes at `offset`, fewer at the end of the file.
    fn get(&mut self, offset: u64, length: usize) -> io::Result<&[u8]> {
        let rest = self.length.saturating_sub(offset);
        let length = rest.min(length as u64) as usize;
        let inside =
            offset >= self.start && offset + length as u64 <= self.start + self.bytes.len() as u64;
        if !inside {
            let want = rest.min(length.max(self.chunk) as u64) as usize;
            self.bytes.resize(want, 0);
            self.start = offset;
            let count = self.file.read_at(offset, &mut self.bytes);
            self.bytes.truncate(*count.as_ref().unwrap_or(&0));
            count?;
        }
        let from = (offset - self.start) as usize;
        Ok(&self.bytes[from..self.bytes.len().min(from + length)])
    }
}
