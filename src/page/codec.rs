//! Strict MessagePack (P1): each value has exactly one encoding.
//!
//! MessagePack has several encodings of most values, and serde accepts bytes after a value. So a
//! scan of the raw bytes first refuses every second encoding and names it, and only then serde
//! reads. The decoded value must encode to the same bytes again.

pub mod fields;
pub mod reader;

use std::io;

use serde::{Serialize, de::DeserializeOwned};

use crate::limits::CODEC_DEPTH_MAX;

/// Why bytes are not the one encoding of a value (P1).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CodecRefusal {
    #[error("{len} bytes are more than the {max} allowed here")]
    Oversize { len: usize, max: usize },
    #[error("the data ends at byte {0}, in the middle of a value")]
    Truncated(usize),
    #[error("{0} extra bytes follow the value")]
    TrailingBytes(usize),
    #[error("byte {0}: an integer or a length is not in its shortest form")]
    WideInteger(usize),
    #[error("byte {0}: maps are not allowed")]
    Map(usize),
    #[error("byte {0}: floating-point numbers are not allowed")]
    Float(usize),
    #[error("byte {0}: nil, extension and reserved markers are not allowed")]
    ForeignMarker(usize),
    #[error("byte {0}: nested deeper than {CODEC_DEPTH_MAX} levels")]
    TooDeep(usize),
    #[error("unexpected structure: {0}")]
    Shape(String),
    #[error("the encoding is not canonical")]
    NotCanonical,
}

/// Encodes a value. Structures become arrays; [`decode`] lists what it accepts back.
///
/// # Panics
/// Never for the types of this crate: all of them encode into memory.
pub fn encode<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    // rmp_serde compiles this serializer for the elements of every list anyway. `to_vec` would add a second serializer.
    let mut serializer = rmp_serde::Serializer::new(Vec::new());

    // Only a failing writer or a type without a known length can fail, and neither occurs.
    value.serialize(&mut serializer).expect("plain data encodes into memory");
    serializer.into_inner()
}

/// Decodes exactly one value from exactly these bytes.
///
/// # Errors
/// Any [`CodecRefusal`]; a success implies `encode(&value) == bytes`.
pub fn decode<T: Serialize + DeserializeOwned>(
    bytes: &[u8],
    max: usize,
) -> Result<T, CodecRefusal> {
    if bytes.len() > max {
        return Err(CodecRefusal::Oversize { len: bytes.len(), max });
    }
    check_canonical_encoding(bytes)?;
    let value: T =
        reader::from_slice(bytes).map_err(|error| CodecRefusal::Shape(error.to_string()))?;
    let mut rest = ComparingWriter(bytes);
    match rmp_serde::encode::write(&mut rest, &value) {
        Ok(()) if rest.0.is_empty() => Ok(value),
        _ => Err(CodecRefusal::NotCanonical),
    }
}

/// A writer that accepts exactly these bytes: it compares a million entries without copying any.
struct ComparingWriter<'a>(&'a [u8]);

impl io::Write for ComparingWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0 = self.0.strip_prefix(bytes).ok_or(io::ErrorKind::InvalidData)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Declares an enum that is encoded as `[tag, body]`, with explicit `u8` tags (P1).
#[macro_export]
macro_rules! tagged {
    ($(#[$meta:meta])* $visibility:vis enum $name:ident { $($(#[$doc:meta])* $tag:literal => $variant:ident($body:ty),)+ }) => {
        $(#[$meta])*
        $visibility enum $name { $($(#[$doc])* $variant($body),)+ }

        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                match self { $($name::$variant(body) => ($tag as u8, body).serialize(serializer),)+ }
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                struct TaggedVisitor;
                impl<'de> serde::de::Visitor<'de> for TaggedVisitor {
                    type Value = $name;
                    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                        f.write_str(concat!("a tagged ", stringify!($name)))
                    }
                    fn visit_seq<A: serde::de::SeqAccess<'de>>(self, mut seq: A) -> Result<$name, A::Error> {
                        use serde::de::Error;
                        let no_body = || A::Error::custom(concat!(stringify!($name), " without a body"));
                        match seq.next_element::<u8>()? {
                            $(Some($tag) => Ok($name::$variant(seq.next_element()?.ok_or_else(no_body)?)),)+
                            Some(tag) => Err(A::Error::custom(format!(
                                concat!("{} is not a kind of ", stringify!($name)), tag
                            ))),
                            None => Err(no_body()),
                        }
                    }
                }
                deserializer.deserialize_tuple(2, TaggedVisitor)
            }
        }
    };
}
pub use tagged;

/// Checks one value, and refuses every marker or width with a shorter encoding.
fn check_canonical_encoding(bytes: &[u8]) -> Result<(), CodecRefusal> {
    let mut scanner = CanonicalScanner { bytes, at: 0 };
    scanner.scan_value()?;
    match bytes.len() - scanner.at {
        0 => Ok(()),
        rest => Err(CodecRefusal::TrailingBytes(rest)),
    }
}

struct CanonicalScanner<'a> {
    bytes: &'a [u8],
    at: usize,
}

impl CanonicalScanner<'_> {
    /// Checks one value, with an explicit stack of the elements that each open array still needs.
    fn scan_value(&mut self) -> Result<(), CodecRefusal> {
        let mut open = [0u32; CODEC_DEPTH_MAX];
        let mut depth = 0;
        loop {
            let start = self.at;
            let mut elements = self.scan_element(start)?;
            if elements > 0 {
                if depth == CODEC_DEPTH_MAX {
                    return Err(CodecRefusal::TooDeep(start));
                }
                open[depth] = elements;
                depth += 1;
                continue;
            }
            // The value is complete, and perhaps the arrays around it too.
            while elements == 0 && depth > 0 {
                open[depth - 1] -= 1;
                elements = open[depth - 1];
                depth -= usize::from(elements == 0);
            }
            if depth == 0 {
                return Ok(());
            }
        }
    }

    /// Consumes one marker with its payload; returns how many elements it opens (arrays only).
    #[inline]
    fn scan_element(&mut self, start: usize) -> Result<u32, CodecRefusal> {
        match self.read_number(1)? as u8 {
            0x00..=0x7f | 0xe0..=0xff | 0xc2 | 0xc3 => Ok(0),
            0x80..=0x8f | 0xde | 0xdf => Err(CodecRefusal::Map(start)),
            marker @ 0x90..=0x9f => Ok(u32::from(marker & 0x0f)),
            marker @ 0xa0..=0xbf => self.skip(u64::from(marker & 0x1f)),
            0xc4 => self.scan_length_prefixed(start, 1, 0),
            0xc5 => self.scan_length_prefixed(start, 2, 0x100),
            0xc6 => self.scan_length_prefixed(start, 4, 0x1_0000),
            0xca | 0xcb => Err(CodecRefusal::Float(start)),
            0xcc => self.scan_unsigned(start, 1, 0x80),
            0xcd => self.scan_unsigned(start, 2, 0x100),
            0xce => self.scan_unsigned(start, 4, 0x1_0000),
            0xcf => self.scan_unsigned(start, 8, 0x1_0000_0000),
            0xd9 => self.scan_length_prefixed(start, 1, 0x20),
            0xda => self.scan_length_prefixed(start, 2, 0x100),
            0xdb => self.scan_length_prefixed(start, 4, 0x1_0000),
            0xdc => self.scan_unsigned(start, 2, 0x10).map(|_| self.last_read_number(2)),
            0xdd => self.scan_unsigned(start, 4, 0x1_0000).map(|_| self.last_read_number(4)),
            _ => Err(CodecRefusal::ForeignMarker(start)),
        }
    }

    /// A big-endian number of `width` bytes that must be at least `least`, or it is too wide.
    #[inline]
    fn scan_unsigned(
        &mut self,
        start: usize,
        width: usize,
        least: u64,
    ) -> Result<u32, CodecRefusal> {
        if self.read_number(width)? < least {
            return Err(CodecRefusal::WideInteger(start));
        }
        Ok(0)
    }

    #[inline]
    fn scan_length_prefixed(
        &mut self,
        start: usize,
        width: usize,
        least: u64,
    ) -> Result<u32, CodecRefusal> {
        self.scan_unsigned(start, width, least)?;
        let len = self.last_read_number(width);
        self.skip(u64::from(len))
    }

    /// The number of `width` bytes just consumed.
    #[inline]
    fn last_read_number(&self, width: usize) -> u32 {
        self.bytes[self.at - width..self.at].iter().fold(0, |n, byte| n << 8 | u32::from(*byte))
    }

    #[inline]
    fn read_number(&mut self, width: usize) -> Result<u64, CodecRefusal> {
        let end = self.at + width;
        let field =
            self.bytes.get(self.at..end).ok_or(CodecRefusal::Truncated(self.bytes.len()))?;
        self.at = end;
        Ok(field.iter().fold(0, |n, byte| n << 8 | u64::from(*byte)))
    }

    #[inline]
    fn skip(&mut self, len: u64) -> Result<u32, CodecRefusal> {
        if len > (self.bytes.len() - self.at) as u64 {
            return Err(CodecRefusal::Truncated(self.bytes.len()));
        }
        self.at += len as usize;
        Ok(0)
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    type Sample = (u8, Vec<(u32, String)>);

    fn check(bytes: &[u8], expect: CodecRefusal) {
        assert_eq!(decode::<Sample>(bytes, 1024), Err(expect), "{bytes:02x?}");
    }

    /// P1 accepts: the bytes that encoding made.
    #[test]
    fn what_was_encoded_is_decoded() {
        let value: Sample = (7, vec![(1, "a".into()), (70_000, "b".repeat(40))]);
        assert_eq!(decode(&encode(&value), 1024), Ok(value));
    }

    /// P1 refuses: every other encoding of the same value.
    #[test]
    fn every_second_spelling_is_refused_by_its_name() {
        check(&[0x92, 1, 0x90, 0], CodecRefusal::TrailingBytes(1));
        check(&[0x92, 0xcc, 1, 0x90], CodecRefusal::WideInteger(1));
        check(&[0x92, 1, 0xdc, 0, 0], CodecRefusal::WideInteger(2));
        check(&[0x92, 1, 0x80], CodecRefusal::Map(2));
        check(&[0x92, 1, 0xca, 0, 0, 0, 0], CodecRefusal::Float(2));
        check(&[0x92, 1, 0xc0], CodecRefusal::ForeignMarker(2));
        check(&[0x92, 1], CodecRefusal::Truncated(2));
        check(&[0x92, 1, 0x91, 0x92, 1, 0xd9, 1, 65], CodecRefusal::WideInteger(5));
        check(&[0x91; 40], CodecRefusal::TooDeep(CODEC_DEPTH_MAX));
        let oversize = decode::<Sample>(&[0; 9], 8);
        assert_eq!(oversize, Err(CodecRefusal::Oversize { len: 9, max: 8 }));
    }

    /// P1 refuses: bytes that end anywhere inside of a marker's length.
    #[test]
    fn a_marker_cut_short_is_refused_whatever_it_is() {
        for marker in 0..=u8::MAX {
            for len in 0..8 {
                let mut bytes = vec![marker];
                bytes.resize(1 + len, 0xff);
                assert!(decode::<Sample>(&bytes, 1024).is_err(), "{bytes:02x?}");
            }
        }
        check(&[0xdd], CodecRefusal::Truncated(1));
        check(&[0xdc, 0], CodecRefusal::Truncated(2));
    }

    #[test]
    fn another_shape_is_refused() {
        assert_matches!(decode::<Sample>(&[0x91, 1], 64), Err(CodecRefusal::Shape(_)));
        assert_matches!(decode::<Sample>(&[0x93, 1, 0x90, 1], 64), Err(CodecRefusal::Shape(_)));
    }

    /// P1 accepts: text of every width of its length.
    /// P1 refuses: the same text with its length a width wider.
    #[test]
    fn text_has_the_narrowest_length_that_fits() {
        for (len, marker) in [(31, 0xbf), (32, 0xd9), (255, 0xd9), (256, 0xda), (65_536, 0xdb)] {
            let text = "x".repeat(len);
            let bytes = encode(&text);
            assert_eq!(bytes[0], marker, "{len}");
            assert_eq!(decode(&bytes, bytes.len()), Ok(text));
        }
        let wide = [&[0xdb, 0, 0, 0xff, 0xff][..], &[b'x'; 65_535]].concat();
        assert_eq!(decode::<String>(&wide, wide.len()), Err(CodecRefusal::WideInteger(0)));
    }
}
