//! Numbers of bytes, as people write them.

use serde::Deserialize;

/// Units of bytes, each 1024 of the one before.
const SIZES: [(&str, u64); 4] = [("T", 1 << 40), ("G", 1 << 30), ("M", 1 << 20), ("K", 1 << 10)];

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

/// Reads a number of bytes: `500000`, `500K`, `20M`, `1G`; 0 for `none`.
///
/// # Errors
/// A sentence.
pub fn size(text: &str) -> Result<u64, String> {
    if text == "none" {
        return Ok(0);
    }
    let unit = SIZES.iter().find_map(|(word, unit)| Some((text.strip_suffix(word)?, *unit)));
    let (digits, unit) = unit.unwrap_or((text, 1));
    let is_whole = digits.bytes().all(|byte| byte.is_ascii_digit());
    let bytes = digits.parse::<u64>().ok().filter(|_| is_whole).and_then(|n| n.checked_mul(unit));
    bytes.filter(|bytes| *bytes > 0).ok_or_else(|| {
        format!(
            "`{text}` is not a size: expected bytes, such as 500000, 500K, 20M or 1G, or `none`"
        )
    })
}

/// Writes a number of bytes in the largest unit that needs no fraction.
pub fn size_words(bytes: u64) -> String {
    crate::util::plural::in_whole_unit(bytes, &SIZES, " bytes")
}
