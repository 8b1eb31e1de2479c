//! Numbers of bytes, as people write them.

use serde::Deserialize;

/// Units of bytes, each 1024 of the one before.
const SIZE_UNITS: [(&str, u64); 4] =
    [("T", 1 << 40), ("G", 1 << 30), ("M", 1 << 20), ("K", 1 << 10)];

/// A number of bytes in the configuration; 0 for `none`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct Size(pub u64);

impl TryFrom<String> for Size {
    type Error = String;

    fn try_from(text: String) -> Result<Size, String> {
        size(&text).map(Size)
    }
}

/// Reads a number of bytes: `500000`, `500K`, `20M`, `1.5 GB`; 0 for `none`.
///
/// # Errors
/// A sentence.
pub fn size(text: &str) -> Result<u64, String> {
    if text == "none" {
        return Ok(0);
    }
    parse_byte_size(text).filter(|bytes| *bytes > 0).ok_or_else(|| {
        format!(
            "`{text}` is not a size: expected bytes, such as 500000, 500K, 20M or 1G, or `none`"
        )
    })
}

fn parse_byte_size(text: &str) -> Option<u64> {
    let text = text.to_ascii_lowercase();
    // `1.5` lacks its unit, and would be rounded to two bytes.
    if text.contains('.') && !text.contains(['k', 'm', 'g', 't']) {
        return None;
    }
    // `size_words` writes this word.
    let text = text.strip_suffix("bytes").unwrap_or(&text);
    parse_size::Config::new().with_binary().parse_size(text).ok()
}

/// Writes a number of bytes in the largest unit that needs no fraction.
pub fn size_words(bytes: u64) -> String {
    djdns_base::util::plural::format_in_whole_unit(bytes, &SIZE_UNITS, " bytes")
}
