//! Decodes the text files of a site, which are UTF-8, or UTF-16 with a byte order mark.

use std::borrow::Cow;

/// Browsers obey a byte order mark, whatever else names an encoding.
pub(super) fn decode_text(bytes: &[u8]) -> Cow<'_, str> {
    let unit: fn([u8; 2]) -> u16 = match bytes {
        [0xff, 0xfe, ..] => u16::from_le_bytes,
        [0xfe, 0xff, ..] => u16::from_be_bytes,
        _ => return String::from_utf8_lossy(bytes),
    };
    let units: Vec<u16> = bytes[2..].as_chunks().0.iter().copied().map(unit).collect();
    String::from_utf16_lossy(&units).into()
}
