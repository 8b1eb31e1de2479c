//! Cuts the chunks of a download into lines of text, in any encoding and with any ends of lines.
//!
//! The result does not depend on where the chunks end.

use std::mem;

use djdns_base::util::text_file::{self, TextFault};
use encoding_rs::{Decoder, Encoding, UTF_8};
use memchr::{memchr, memchr2};

use super::refusal::ListRefusal;
use crate::limits::BLOCK_LINE_BYTES_MAX;

/// How files of gzip, zip, xz, Zstandard, bzip2 and 7-Zip begin.
const ARCHIVE_MARKS: [&[u8]; 6] =
    [b"\x1f\x8b", b"PK\x03\x04", b"\xfd7zX", b"\x28\xb5\x2f\xfd", b"BZh9", b"7z\xbc\xaf"];
/// The bytes that tell archives and encodings apart.
const HEAD_BYTES: usize = 4;

pub(super) struct Line<'a> {
    /// From 1.
    pub(super) number: u64,
    pub(super) text: &'a str,
    /// The line is too long, and `text` is only its beginning.
    pub(super) is_cut: bool,
}

type LineSink<'a> = &'a mut dyn FnMut(Line<'_>) -> Result<(), ListRefusal>;

#[derive(Default)]
pub(super) struct LineReader {
    head: Vec<u8>,
    utf16: Option<Decoder>,
    splitter: Splitter,
}

impl LineReader {
    pub(super) fn feed(&mut self, mut chunk: &[u8], sink: LineSink<'_>) -> Result<(), ListRefusal> {
        if self.head.len() < HEAD_BYTES {
            let head;
            (head, chunk) = chunk.split_at(chunk.len().min(HEAD_BYTES - self.head.len()));
            self.head.extend_from_slice(head);
            if self.head.len() < HEAD_BYTES {
                return Ok(());
            }
            self.read_head(sink)?;
        }
        self.decode(chunk, sink)
    }

    pub(super) fn finish(mut self, sink: LineSink<'_>) -> Result<(), ListRefusal> {
        if self.head.len() < HEAD_BYTES {
            self.read_head(sink)?;
        }
        self.splitter.end_line(b"", sink)
    }

    fn read_head(&mut self, sink: LineSink<'_>) -> Result<(), ListRefusal> {
        let head = self.head.clone();
        if ARCHIVE_MARKS.iter().any(|mark| head.starts_with(mark)) {
            return Err(ListRefusal::Compressed);
        }
        // The head may end inside a character, so it cannot show that UTF-16 is damaged.
        if let Err(fault @ (TextFault::Utf32 | TextFault::UnmarkedUtf16)) = text_file::decode(&head)
        {
            return Err(ListRefusal::Encoding(fault));
        }

        let (encoding, mark_bytes) = Encoding::for_bom(&head).unwrap_or((UTF_8, 0));
        self.utf16 = (encoding != UTF_8).then(|| encoding.new_decoder_without_bom_handling());
        self.decode(&head[mark_bytes..], sink)
    }

    fn decode(&mut self, mut chunk: &[u8], sink: LineSink<'_>) -> Result<(), ListRefusal> {
        let Some(decoder) = &mut self.utf16 else { return self.splitter.feed(chunk, sink) };
        let mut text = [0; 4096];
        while !chunk.is_empty() {
            let (_, read, written, _) = decoder.decode_to_utf8(chunk, &mut text, false);
            self.splitter.feed(&text[..written], sink)?;
            chunk = &chunk[read..];
        }
        Ok(())
    }
}

#[derive(Default)]
struct Splitter {
    /// The beginning of a line that the last chunk did not end. One byte more than the limit shows that it is too long.
    unfinished: Vec<u8>,
    lines: u64,
    /// A line feed directly after a carriage return ends no further line.
    is_after_return: bool,
}

impl Splitter {
    fn feed(&mut self, mut text: &[u8], sink: LineSink<'_>) -> Result<(), ListRefusal> {
        if memchr(0, text).is_some() {
            return Err(ListRefusal::Binary);
        }
        while let Some((first, rest)) = text.split_first() {
            if mem::take(&mut self.is_after_return) && *first == b'\n' {
                text = rest;
            } else if let Some(end) = memchr2(b'\n', b'\r', text) {
                self.end_line(&text[..end], sink)?;
                self.is_after_return = text[end] == b'\r';
                text = &text[end + 1..];
            } else {
                self.keep(text);
                break;
            }
        }
        Ok(())
    }

    fn keep(&mut self, part: &[u8]) {
        let room = BLOCK_LINE_BYTES_MAX + 1 - self.unfinished.len();
        self.unfinished.extend_from_slice(&part[..part.len().min(room)]);
    }

    fn end_line(&mut self, last_part: &[u8], sink: LineSink<'_>) -> Result<(), ListRefusal> {
        let mut bytes = last_part;
        if !self.unfinished.is_empty() {
            self.keep(last_part);
            bytes = &self.unfinished;
        }
        let is_cut = bytes.len() > BLOCK_LINE_BYTES_MAX;
        let bytes = &bytes[..bytes.len().min(BLOCK_LINE_BYTES_MAX)];

        // A comment in another encoding does not spoil the name before it.
        let repaired;
        let text = if let Ok(text) = str::from_utf8(bytes) {
            text
        } else {
            repaired = String::from_utf8_lossy(bytes).into_owned();
            &repaired
        };
        self.lines += 1;
        let result = sink(Line { number: self.lines, text, is_cut });
        self.unfinished.clear();
        result
    }
}
