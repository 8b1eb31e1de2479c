//! Hides the chapter frames of ID3v2 from lofty, which parses nested chapters by recursion without a limit.
//!
//! A stack overflow cannot be caught, and djdns does not use chapters. lofty finds frames in places where a walk of the tag
//! does not, so every `CHAP` and `CTOC` in the file is examined. A hidden frame gets an unknown id. Words such as `CHAPTER`
//! in a title stay.

use std::{
    collections::BTreeSet,
    io::{self, Read, Seek, SeekFrom},
};

/// Words that stay (choice: each could begin a level of recursion, which takes up to 20 KB of stack, and several times as
/// much in an unoptimised build).
const VISIBLE_CHAPTER_IDS_MAX: usize = if djdns_base::IS_OPTIMISED { 32 } else { 8 };
/// Bytes that decide: a frame header, a group, a data length, and the header of zlib.
const LOOKAHEAD_BYTES: usize = 17;

/// A reader without deeply nested chapters. It seeks for every read, so it needs a buffer.
pub(crate) struct ChapterHidingReader<R> {
    inner: R,
    /// The offsets of the words that stay.
    kept: BTreeSet<u64>,
}

impl<R> ChapterHidingReader<R> {
    pub(crate) fn new(inner: R) -> ChapterHidingReader<R> {
        ChapterHidingReader { inner, kept: BTreeSet::new() }
    }

    /// Whether the bytes at an offset begin with a chapter's id that may not stay.
    fn must_hide(&mut self, offset: u64, bytes: &[u8]) -> bool {
        if !bytes.starts_with(b"CHAP") && !bytes.starts_with(b"CTOC") {
            return false;
        }
        let is_plain_frame = matches!(bytes, [_, _, _, _, 0, _, _, _, 0, 0, ..]);
        // Compression would conceal the inner frames. Unsynchronisation, after 0xff, would move its header.
        let may_be_compressed = bytes.iter().take(LOOKAHEAD_BYTES - 1).any(|byte| *byte == 0xff)
            || [14, 15].into_iter().any(|at| is_zlib(bytes.get(at..).unwrap_or_default()));
        if !is_plain_frame && !may_be_compressed && self.kept.len() < VISIBLE_CHAPTER_IDS_MAX {
            self.kept.insert(offset);
        }
        !self.kept.contains(&offset)
    }
}

/// RFC 1950 section 2.2.
fn is_zlib(bytes: &[u8]) -> bool {
    let &[method, flags, ..] = bytes else { return false };
    method & 0xf == 8 && u16::from_be_bytes([method, flags]).is_multiple_of(31)
}

impl<R: Read + Seek> Read for ChapterHidingReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let start = self.inner.stream_position()?;
        let mut bytes = Vec::with_capacity(buffer.len() + LOOKAHEAD_BYTES);
        (&mut self.inner).take((buffer.len() + LOOKAHEAD_BYTES) as u64).read_to_end(&mut bytes)?;
        let count = bytes.len().min(buffer.len());
        self.inner.seek(SeekFrom::Start(start + count as u64))?;
        buffer[..count].copy_from_slice(&bytes[..count]);
        for at in memchr::memchr_iter(b'C', &bytes[..count]) {
            if self.must_hide(start + at as u64, &bytes[at..]) {
                buffer[at] = b'X';
            }
        }
        Ok(count)
    }
}

impl<R: Seek> Seek for ChapterHidingReader<R> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.inner.seek(to)
    }
}
