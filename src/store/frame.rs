//! Binary format of a page's log: a file header, then one frame per change.
//!
//! ```text
//! file header   "djdnslog" | version u32 | page id 32 | nonce 8 | SHA-256 of these, first 8
//! frame         header | payload | chain digest 32
//! frame header  "DjFr" | payload bytes u32 | sequence u64 | SHA-256(nonce, these), first 8
//! payload       records: kind u8 | named u8 (0, 1) | length u32 | id 32 if named | bytes
//! chain digest  SHA-256(previous chain digest, frame header, payload)
//! ```
//! Integers are little-endian. The first previous chain digest is the SHA-256 of the file header. The nonce
//! is random and never leaves the machine, so no record can contain a valid frame header of this log. Reading
//! and writing are in [`super::log`].

use djdns_base::id::Id;

use super::Record;
use crate::limits::LOG_FRAME_BYTES_MAX;

/// Octets of the file header.
pub(crate) const FILE_HEAD_BYTES: usize = 8 + 4 + 32 + 8 + 8;
/// Octets of a frame header.
pub(crate) const FRAME_HEAD_BYTES: usize = 4 + 4 + 8 + 8;
/// Octets of the chain digest at the end of a frame.
pub(crate) const DIGEST_BYTES: usize = 32;

const FILE_MAGIC: [u8; 8] = *b"djdnslog";
const FORMAT_VERSION: u32 = 1;
const FRAME_MAGIC: [u8; 4] = *b"DjFr";
const RECORD_WITHOUT_ID: u8 = 0;
const RECORD_WITH_ID: u8 = 1;

/// A position between two frames, with all that the next frame depends on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LogPosition {
    /// Octets of the log before this position.
    pub offset: u64,
    /// Sequence number of the next frame, starting at 0.
    pub sequence: u64,
    /// Chain digest of everything before this position.
    pub digest: [u8; 32],
}

/// The size of an encoded position.
pub(crate) const POSITION_BYTES: usize = 8 + 8 + DIGEST_BYTES;

impl LogPosition {
    /// Its form in the index.
    pub(crate) fn encode(&self) -> [u8; POSITION_BYTES] {
        let mut bytes = [0; POSITION_BYTES];
        bytes[..8].copy_from_slice(&self.offset.to_be_bytes());
        bytes[8..16].copy_from_slice(&self.sequence.to_be_bytes());
        bytes[16..].copy_from_slice(&self.digest);
        bytes
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<LogPosition> {
        let (offset, rest) = bytes.split_first_chunk()?;
        let (sequence, digest) = rest.split_first_chunk()?;
        Some(LogPosition {
            offset: u64::from_be_bytes(*offset),
            sequence: u64::from_be_bytes(*sequence),
            digest: digest.try_into().ok()?,
        })
    }
}

/// The content of the file header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FileHead {
    pub page: Id,
    pub nonce: [u8; 8],
}

/// A valid frame header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FrameHead {
    pub payload_bytes: usize,
    pub sequence: u64,
}

/// Why the file header is invalid.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize, thiserror::Error,
)]
pub enum FileHeadFault {
    #[error("it is not a djdns log")]
    NoLog,
    #[error("it has format {0}, which this version of djdns cannot read")]
    Format(u32),
    #[error("its header is damaged")]
    Damaged,
}

impl FileHead {
    /// Encodes the header.
    pub(crate) fn encode(&self) -> [u8; FILE_HEAD_BYTES] {
        let mut bytes = [0; FILE_HEAD_BYTES];
        bytes[..8].copy_from_slice(&FILE_MAGIC);
        bytes[8..12].copy_from_slice(&FORMAT_VERSION.to_le_bytes());
        bytes[12..44].copy_from_slice(self.page.as_bytes());
        bytes[44..52].copy_from_slice(&self.nonce);
        let check = short_hash(&[&bytes[..52]]);
        bytes[52..].copy_from_slice(&check);
        bytes
    }

    /// Decodes the header at the start of `bytes`.
    ///
    /// # Errors
    /// [`FileHeadFault`], also if `bytes` is too short.
    pub(crate) fn decode(bytes: &[u8]) -> Result<FileHead, FileHeadFault> {
        let bytes: &[u8; FILE_HEAD_BYTES] = bytes.first_chunk().ok_or(FileHeadFault::NoLog)?;
        if bytes[..8] != FILE_MAGIC {
            return Err(FileHeadFault::NoLog);
        }
        if bytes[52..] != short_hash(&[&bytes[..52]]) {
            return Err(FileHeadFault::Damaged);
        }
        let version = u32::from_le_bytes(to_array(&bytes[8..12]));
        if version != FORMAT_VERSION {
            return Err(FileHeadFault::Format(version));
        }
        let page = Id::from_bytes(to_array(&bytes[12..44]));
        Ok(FileHead { page, nonce: to_array(&bytes[44..52]) })
    }

    /// The nonce in the header at the start of `bytes`, without any check.
    pub(crate) fn nonce_unchecked(bytes: &[u8]) -> Option<[u8; 8]> {
        bytes.get(44..52).map(to_array)
    }

    /// The position of the first frame.
    pub(crate) fn first_frame_position(&self) -> LogPosition {
        let digest = *Id::hash(&[&self.encode()]).as_bytes();
        LogPosition { offset: FILE_HEAD_BYTES as u64, sequence: 0, digest }
    }
}

impl FrameHead {
    fn encode(&self, nonce: &[u8; 8]) -> [u8; FRAME_HEAD_BYTES] {
        let mut bytes = [0; FRAME_HEAD_BYTES];
        bytes[..4].copy_from_slice(&FRAME_MAGIC);
        // Callers limit frames to far less than 4 GiB.
        bytes[4..8].copy_from_slice(&(self.payload_bytes as u32).to_le_bytes());
        bytes[8..16].copy_from_slice(&self.sequence.to_le_bytes());
        let check = short_hash(&[nonce, &bytes[..16]]);
        bytes[16..].copy_from_slice(&check);
        bytes
    }

    /// Decodes the frame header at the start of `bytes`, if it is valid.
    pub(crate) fn decode(nonce: &[u8; 8], bytes: &[u8]) -> Option<FrameHead> {
        let bytes: &[u8; FRAME_HEAD_BYTES] = bytes.first_chunk()?;
        if bytes[..4] != FRAME_MAGIC || bytes[16..] != short_hash(&[nonce, &bytes[..16]]) {
            return None;
        }
        let payload_bytes = u32::from_le_bytes(to_array(&bytes[4..8])) as usize;
        let sequence = u64::from_le_bytes(to_array(&bytes[8..16]));
        (payload_bytes <= LOG_FRAME_BYTES_MAX).then_some(FrameHead { payload_bytes, sequence })
    }

    /// Octets of the whole frame.
    pub(crate) fn frame_bytes(&self) -> usize {
        FRAME_HEAD_BYTES + self.payload_bytes + DIGEST_BYTES
    }

    /// Offset of the first valid frame header with a later sequence number.
    pub(crate) fn find_later(nonce: &[u8; 8], sequence: u64, bytes: &[u8]) -> Option<usize> {
        let later = |at: &usize| {
            bytes[*at..].starts_with(&FRAME_MAGIC)
                && FrameHead::decode(nonce, &bytes[*at..])
                    .is_some_and(|head| head.sequence > sequence)
        };
        (0..bytes.len()).find(later)
    }

    /// Offset of the last valid frame header.
    pub(crate) fn find_last(nonce: &[u8; 8], bytes: &[u8]) -> Option<usize> {
        let mut found = memchr::memmem::rfind_iter(bytes, &FRAME_MAGIC);
        found.find(|at| FrameHead::decode(nonce, &bytes[*at..]).is_some())
    }
}

/// Builds a frame in the buffer from which it is written.
pub(crate) struct FrameBuilder {
    bytes: Vec<u8>,
}

impl FrameBuilder {
    /// Creates a frame without records. `payload_bytes` is the expected size.
    pub(crate) fn with_capacity(payload_bytes: usize) -> FrameBuilder {
        let mut bytes = Vec::with_capacity(FRAME_HEAD_BYTES + payload_bytes + DIGEST_BYTES);
        bytes.resize(FRAME_HEAD_BYTES, 0);
        FrameBuilder { bytes }
    }

    /// Octets of the payload so far.
    pub(crate) fn payload_bytes(&self) -> usize {
        self.bytes.len() - FRAME_HEAD_BYTES
    }

    /// Appends a record.
    pub(crate) fn push(&mut self, record: &Record) {
        let named = if record.is_named() { RECORD_WITH_ID } else { RECORD_WITHOUT_ID };
        self.bytes.extend([record.kind, named]);
        // If the length overflows at 4 GiB, the payload is over its limit anyway.
        self.bytes.extend((record.bytes.len() as u32).to_le_bytes());
        if record.is_named() {
            self.bytes.extend(record.id.as_bytes());
        }
        self.bytes.extend(&record.bytes);
    }

    /// Completes the frame for the position `place`. Returns it with the position after it.
    pub(crate) fn finish(mut self, nonce: &[u8; 8], place: &LogPosition) -> (Vec<u8>, LogPosition) {
        let head = FrameHead { payload_bytes: self.payload_bytes(), sequence: place.sequence };
        self.bytes[..FRAME_HEAD_BYTES].copy_from_slice(&head.encode(nonce));
        let digest = chain_digest(&place.digest, &self.bytes);
        self.bytes.extend(digest);
        let offset = place.offset + self.bytes.len() as u64;
        (self.bytes, LogPosition { offset, sequence: place.sequence + 1, digest })
    }
}

/// Octets of `record` in a payload.
pub(crate) fn record_bytes(record: &Record) -> usize {
    6 + if record.is_named() { 32 } else { 0 } + record.bytes.len()
}

/// The position after a whole frame, or `None` if its chain digest is wrong.
pub(crate) fn verify_and_advance(place: &LogPosition, frame: &[u8]) -> Option<LogPosition> {
    let (content, digest) = frame.split_last_chunk::<DIGEST_BYTES>()?;
    advance_unchecked(place, frame).filter(|_| *digest == chain_digest(&place.digest, content))
}

/// The position after a whole frame that is known to be valid.
pub(super) fn advance_unchecked(place: &LogPosition, frame: &[u8]) -> Option<LogPosition> {
    let offset = place.offset + frame.len() as u64;
    Some(LogPosition { offset, sequence: place.sequence + 1, digest: *frame.last_chunk()? })
}

/// Iterates over the records of a payload, and stops after an invalid one.
pub(crate) struct FrameRecords<'a> {
    rest: &'a [u8],
}

/// The payload contains an invalid record, although its digest is right.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BadRecord;

impl<'a> FrameRecords<'a> {
    /// The records of a whole frame.
    pub(crate) fn from_frame(frame: &'a [u8]) -> FrameRecords<'a> {
        let end = frame.len().saturating_sub(DIGEST_BYTES);
        FrameRecords::from_payload(frame.get(FRAME_HEAD_BYTES..end).unwrap_or_default())
    }

    /// The records in a part of a payload that begins with one.
    pub(crate) fn from_payload(rest: &'a [u8]) -> FrameRecords<'a> {
        FrameRecords { rest }
    }

    fn take_bytes(&mut self, count: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.rest.split_at_checked(count)?;
        self.rest = rest;
        Some(taken)
    }

    fn parse_record(&mut self) -> Option<Record> {
        let head = self.take_bytes(6)?;
        let length = u32::from_le_bytes(to_array(&head[2..6])) as usize;
        let id = match head[1] {
            RECORD_WITHOUT_ID => Id::ZERO,
            RECORD_WITH_ID => Id::from_bytes(to_array(self.take_bytes(32)?)),
            _ => return None,
        };
        Some(Record { kind: head[0], id, bytes: self.take_bytes(length)?.to_vec() })
    }
}

impl Iterator for FrameRecords<'_> {
    type Item = Result<Record, BadRecord>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.is_empty() {
            return None;
        }
        let record = self.parse_record();
        if record.is_none() {
            self.rest = &[];
        }
        Some(record.ok_or(BadRecord))
    }
}

fn chain_digest(before: &[u8; 32], content: &[u8]) -> [u8; 32] {
    *Id::hash(&[before, content]).as_bytes()
}

fn short_hash(parts: &[&[u8]]) -> [u8; 8] {
    to_array(&Id::hash(parts).as_bytes()[..8])
}

/// Copies `slice`, which has to have the length `N`.
fn to_array<const N: usize>(slice: &[u8]) -> [u8; N] {
    let mut array = [0; N];
    array.copy_from_slice(slice);
    array
}

#[cfg(test)]
mod tests {
    use super::*;

    const NONCE: [u8; 8] = *b"noncense";

    fn head() -> FileHead {
        FileHead { page: Id::hash(&[b"page"]), nonce: NONCE }
    }

    fn frame(records: &[Record]) -> (Vec<u8>, LogPosition) {
        let mut builder = FrameBuilder::with_capacity(0);
        records.iter().for_each(|record| builder.push(record));
        builder.finish(&NONCE, &head().first_frame_position())
    }

    fn records() -> Vec<Record> {
        vec![
            Record { kind: 1, id: Id::hash(&[b"a"]), bytes: b"first".to_vec() },
            Record { kind: 9, id: Id::ZERO, bytes: Vec::new() },
            Record { kind: 2, id: Id::hash(&[b"b"]), bytes: vec![7; 300] },
        ]
    }

    #[test]
    fn frame_round_trip() {
        let (bytes, end) = frame(&records());
        let header = FrameHead::decode(&NONCE, &bytes).expect("the header is right");
        assert_eq!(header.frame_bytes(), bytes.len());
        assert_eq!(verify_and_advance(&head().first_frame_position(), &bytes), Some(end));
        let read: Result<Vec<Record>, BadRecord> = FrameRecords::from_frame(&bytes).collect();
        assert_eq!(read, Ok(records()));
        let expected: usize = records().iter().map(record_bytes).sum();
        assert_eq!(header.payload_bytes, expected);
    }

    #[test]
    fn flipped_bits_of_a_frame_are_detected() {
        let (bytes, _) = frame(&records());
        for bit in 0..bytes.len() * 8 {
            let mut bad = bytes.clone();
            bad[bit / 8] ^= 1 << (bit % 8);
            let sound = FrameHead::decode(&NONCE, &bad).is_some()
                && verify_and_advance(&head().first_frame_position(), &bad).is_some();
            assert!(!sound, "bit {bit}");
        }
    }

    #[test]
    fn damaged_file_headers_are_detected() {
        let bytes = head().encode();
        assert_eq!(FileHead::decode(&bytes), Ok(head()));
        for bit in 0..bytes.len() * 8 {
            let mut bad = bytes;
            bad[bit / 8] ^= 1 << (bit % 8);
            assert!(FileHead::decode(&bad).is_err(), "bit {bit}");
        }
        for length in 0..bytes.len() {
            assert!(FileHead::decode(&bytes[..length]).is_err(), "{length} bytes");
        }
    }

    #[test]
    fn newer_format_has_its_own_error() {
        let mut bytes = head().encode();
        bytes[8] = 2;
        let check = short_hash(&[&bytes[..52]]);
        bytes[52..].copy_from_slice(&check);
        assert_eq!(FileHead::decode(&bytes), Err(FileHeadFault::Format(2)));
    }

    #[test]
    fn invalid_records_are_refused() {
        let check = |payload: &[u8]| {
            let bytes = [&[0; FRAME_HEAD_BYTES], payload, &[0; DIGEST_BYTES]].concat();
            assert!(
                FrameRecords::from_frame(&bytes).any(|record| record == Err(BadRecord)),
                "{payload:?}"
            );
        };
        check(&[1]);
        check(&[1, 2, 0, 0, 0, 0]);
        check(&[1, 0, 5, 0, 0, 0, 1]);
        check(&[1, 1, 0, 0, 0, 0, 1, 2, 3]);
        check(&[1, 0, 255, 255, 255, 255]);
    }

    #[test]
    fn frame_header_needs_the_nonce() {
        let (bytes, _) = frame(&records());
        assert_eq!(FrameHead::decode(b"another1", &bytes), None);
        let later =
            [b"torn".to_vec(), FrameHead { payload_bytes: 3, sequence: 5 }.encode(&NONCE).to_vec()];
        assert_eq!(FrameHead::find_later(&NONCE, 4, &later.concat()), Some(4));
        assert_eq!(FrameHead::find_later(&NONCE, 5, &later.concat()), None);
        assert_eq!(FrameHead::find_later(b"another1", 4, &later.concat()), None);
    }
}
