//! The content codings in which a site may store a file, unpacked as browsers unpack them (W2).

use std::io::{self, BufRead, Read};

use flate2::bufread::GzDecoder;
use ruzstd::decoding::StreamingDecoder;

/// Bytes that the decoder of Brotli reads at a time.
const BROTLI_BUFFER_BYTES: usize = 8192;
/// The first byte of a Brotli stream with a window of up to 1 GiB (RFC 9841), which browsers refuse too.
const BROTLI_LARGE_WINDOW: u8 = 0x11;
/// The largest window of Zstandard that browsers accept (RFC 9659).
const ZSTANDARD_WINDOW_BYTES_MAX: u64 = 8 << 20;

/// A compression that `Content-Encoding` can name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ContentCoding {
    Brotli,
    Zstandard,
    Gzip,
}

/// Why a compressed copy cannot stand for its file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CopyFault {
    /// It unpacks to other bytes.
    Different,
    /// It is damaged, or has a form that some browsers do not unpack.
    Unreadable,
}

impl ContentCoding {
    /// All codings, in the order of preference.
    pub const ALL: [ContentCoding; 3] =
        [ContentCoding::Brotli, ContentCoding::Zstandard, ContentCoding::Gzip];

    /// The coding that a value of `Content-Encoding` names.
    pub fn from_name(name: &[u8]) -> Option<ContentCoding> {
        Self::ALL.into_iter().find(|coding| name.eq_ignore_ascii_case(coding.name().as_bytes()))
    }

    /// The name in HTTP.
    pub fn name(self) -> &'static str {
        match self {
            ContentCoding::Brotli => "br",
            ContentCoding::Zstandard => "zstd",
            ContentCoding::Gzip => "gzip",
        }
    }

    /// The extension of a compressed copy.
    pub fn extension(self) -> &'static str {
        match self {
            ContentCoding::Brotli => "br",
            ContentCoding::Zstandard => "zst",
            ContentCoding::Gzip => "gz",
        }
    }

    /// The decoder of the first stream in `packed`. It leaves further streams unread, as Chromium does with gzip.
    pub(crate) fn open_decoder<'a>(
        self,
        packed: &'a mut dyn BufRead,
    ) -> io::Result<Box<dyn Read + 'a>> {
        Ok(match self {
            ContentCoding::Brotli => {
                let first = packed.fill_buf()?.first().copied();
                Box::new(decode_brotli(first.as_slice(), packed)?)
            }
            ContentCoding::Zstandard => Box::new(
                StreamingDecoder::new_with_max_window_size(packed, ZSTANDARD_WINDOW_BYTES_MAX)
                    .map_err(io::Error::other)?,
            ),
            ContentCoding::Gzip => Box::new(GzDecoder::new(packed)),
        })
    }

    /// Checks that every browser unpacks a copy to its file. `read_file` reads as many bytes as the file has, and says whether they
    /// are the file's. So no copy causes more work than the size of its file.
    pub(crate) fn check_copy(
        self,
        packed: &mut dyn BufRead,
        read_file: &mut dyn FnMut(&mut dyn Read) -> io::Result<bool>,
    ) -> Result<(), CopyFault> {
        let unreadable = |_: io::Error| CopyFault::Unreadable;
        let mut decoder = self.open_decoder(packed).map_err(unreadable)?;
        let has_file = read_file(&mut decoder).map_err(unreadable)?;
        // The decoder of Brotli reads ahead, and reports the bytes after its stream only when its end is read again.
        for _ in 0..2 {
            if decoder.read(&mut [0]).map_err(unreadable)? > 0 {
                return Err(CopyFault::Different);
            }
        }
        drop(decoder);

        // Browsers disagree about the bytes after the first stream.
        if !packed.fill_buf().map_err(unreadable)?.is_empty() {
            return Err(CopyFault::Unreadable);
        }
        if has_file { Ok(()) } else { Err(CopyFault::Different) }
    }
}

/// Whether a file begins as gzip does.
pub(crate) fn is_gzip(head: &[u8]) -> bool {
    head.starts_with(b"\x1f\x8b")
}

/// The decoder for a file that begins with `head`.
pub(crate) fn decode_brotli<'a>(
    head: &[u8],
    file: &'a mut dyn Read,
) -> io::Result<brotli_decompressor::Decompressor<&'a mut dyn Read>> {
    if head.first() == Some(&BROTLI_LARGE_WINDOW) {
        return Err(io::ErrorKind::InvalidData.into());
    }
    Ok(brotli_decompressor::Decompressor::new(file, BROTLI_BUFFER_BYTES))
}

#[cfg(test)]
pub(crate) mod tests {
    use std::io::Write;

    use super::*;

    /// `Monday`, as the programs `brotli` and `zstd` compress it.
    const BROTLI: &[u8] = b"\x8f\x02\x80Monday\x03";
    const ZSTANDARD: &[u8] = b"\x28\xb5\x2f\xfd\x00\x58\x31\x00\x00Monday";

    pub(crate) fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        encoder.write_all(bytes).unwrap();
        encoder.finish().unwrap()
    }

    fn check(coding: ContentCoding, mut packed: &[u8], file: &str) -> Result<(), CopyFault> {
        coding.check_copy(&mut packed, &mut |unpacked| {
            let mut bytes = Vec::new();
            unpacked.take(file.len() as u64).read_to_end(&mut bytes)?;
            Ok(bytes == file.as_bytes())
        })
    }

    #[test]
    fn a_copy_has_all_of_its_file_and_no_more() {
        let copies = [BROTLI.to_vec(), ZSTANDARD.to_vec(), gzip(b"Monday")];
        for (coding, packed) in ContentCoding::ALL.into_iter().zip(copies) {
            assert_eq!(check(coding, &packed, "Monday"), Ok(()), "{coding:?}");
            for file in ["Friday", "Mon", "Mondays", ""] {
                assert_eq!(check(coding, &packed, file), Err(CopyFault::Different), "{coding:?}");
            }
            for damaged in [&packed[..packed.len() - 1], &packed.repeat(2), b""] {
                let checked = check(coding, damaged, "Monday");
                assert_eq!(checked, Err(CopyFault::Unreadable), "{coding:?} {damaged:x?}");
            }
        }
    }

    #[test]
    fn forms_that_browsers_refuse_are_no_copies() {
        let members = [gzip(b"Mon"), gzip(b"day")].concat();
        assert_eq!(check(ContentCoding::Gzip, &members, "Monday"), Err(CopyFault::Unreadable));

        // The sixth byte is the size of the window: 16 MiB.
        let mut wide = ZSTANDARD.to_vec();
        wide[5] = 0x70;
        assert_eq!(check(ContentCoding::Zstandard, &wide, "Monday"), Err(CopyFault::Unreadable));
    }
}
