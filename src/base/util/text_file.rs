//! Text files as UTF-8, whatever encoding and ends of lines an editor gave them.

use std::{borrow::Cow, fmt};

use encoding_rs::{Encoding, UTF_8};
use memchr::memchr;

/// Why a file is not read as text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TextFault {
    #[error("it is in UTF-32: save it as UTF-8")]
    Utf32,
    #[error("it is in UTF-16 without a byte order mark: save it as UTF-8")]
    UnmarkedUtf16,
    #[error("it is damaged UTF-16: save it as UTF-8")]
    DamagedUtf16,
    #[error("it is not valid UTF-8: save it as UTF-8")]
    NotUtf8,
}

/// The octets of a file without its byte order mark, converted from UTF-16, with lines that end in a line feed.
///
/// # Errors
/// [`TextFault`]. Octets that are not valid UTF-8 stay as they are: zone files may have them.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, [u8]>, TextFault> {
    match bytes {
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => return Err(TextFault::Utf32),
        [a, 0, b, 0, ..] | [0, a, 0, b, ..] if *a > 0 && *b > 0 => {
            return Err(TextFault::UnmarkedUtf16);
        }
        _ => {}
    }

    let (encoding, mark_bytes) = Encoding::for_bom(bytes).unwrap_or((UTF_8, 0));
    let mut text = Cow::Borrowed(&bytes[mark_bytes..]);
    if encoding != UTF_8 {
        // It allocates once, so that no part of a secret stays behind.
        let decoded = encoding.decode_without_bom_handling_and_without_replacement(&text);
        text = Cow::Owned(decoded.ok_or(TextFault::DamagedUtf16)?.into_owned().into_bytes());
    }

    // Old Macintosh programs end lines in a carriage return alone.
    if memchr(b'\n', &text).is_some() || memchr(b'\r', &text).is_none() {
        return Ok(text);
    }
    let mut text = text.into_owned();
    text.iter_mut().filter(|octet| **octet == b'\r').for_each(|octet| *octet = b'\n');
    Ok(Cow::Owned(text))
}

/// The text of a file, as [`decode`] gives it.
///
/// # Errors
/// [`TextFault`].
pub fn read(bytes: &[u8]) -> Result<String, TextFault> {
    String::from_utf8(decode(bytes)?.into_owned()).map_err(|_| TextFault::NotUtf8)
}

/// The text of a file as a browser reads it: a byte order mark decides, and damaged characters are replaced.
pub fn read_lossy(bytes: &[u8]) -> Cow<'_, str> {
    UTF_8.decode(bytes).0
}

/// A character that looks like a blank or a quote, or like nothing, and is another one. Word processors and web pages
/// have them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LookAlike(char);

/// Finds a [`LookAlike`] in a word that has no quotes of its own. Quotes count at its ends alone: an apostrophe may be part
/// of a text.
pub fn look_alike(word: &[u8]) -> Option<LookAlike> {
    if word.is_ascii() {
        return None;
    }
    let word = str::from_utf8(word).ok()?;
    let ends = [word.chars().next(), word.chars().next_back()];
    let quote = ends.into_iter().flatten().find(|letter| is_quote(*letter));
    quote
        .or_else(|| word.chars().find(|letter| is_special_blank(*letter) || is_invisible(*letter)))
        .map(LookAlike)
}

/// Finds a control character that is no blank, such as NUL or the start of a terminal's colour code.
pub fn find_control_character(word: &[u8]) -> Option<LookAlike> {
    let control =
        word.iter().find(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace())?;
    Some(LookAlike(char::from(*control)))
}

/// Finds a [`LookAlike`] in a line of words, assignments and lists.
pub fn in_line(line: &str) -> Option<LookAlike> {
    let mut words = line.split([' ', '\t', '=', ',', '[', ']']);
    words.find_map(|word| look_alike(word.as_bytes()))
}

fn is_quote(letter: char) -> bool {
    matches!(letter, '\u{2018}'..='\u{201f}' | '\u{2033}' | '\u{2036}' | '\u{ab}' | '\u{bb}')
}

/// Blanks of ASCII are plain: a word of a command line may have some.
fn is_special_blank(letter: char) -> bool {
    letter.is_whitespace() && !letter.is_ascii()
}

/// Soft hyphens, joiners, direction marks and the byte order mark.
pub(super) fn is_invisible(letter: char) -> bool {
    matches!(
        u32::from(letter),
        0xad | 0x34f | 0x61c | 0x180e | 0x200b..=0x200f | 0x202a..=0x202e | 0x2060..=0x2069 | 0xfeff
    )
}

impl fmt::Display for LookAlike {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let code = self.0 as u32;
        match self.0 {
            '\u{a0}' => {
                write!(f, "found a no-break space (U+00A0) where a plain space is expected")
            }
            '\u{1b}' => {
                write!(f, "found a terminal's colour code (U+001B): save the text without colours")
            }
            letter if is_quote(letter) => {
                write!(f, "found a curly quote (U+{code:04X}) where `\"` is expected")
            }
            letter if is_special_blank(letter) => {
                write!(f, "found an unusual space (U+{code:04X}) where a plain space is expected")
            }
            _ => write!(f, "found an invisible character (U+{code:04X}): delete it"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_encoding_gives_the_same_text() {
        let text = "Grüße 🎵\n";
        let utf16 = |octets: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(octets).collect();
        let little: Vec<u8> = utf16(u16::to_le_bytes);
        let big: Vec<u8> = utf16(u16::to_be_bytes);
        let check = |mark: &[u8], rest: &[u8]| {
            assert_eq!(read(&[mark, rest].concat()).as_deref(), Ok(text), "{mark:x?}");
            assert_eq!(read_lossy(&[mark, rest].concat()), text, "{mark:x?}");
        };
        check(b"", text.as_bytes());
        check(b"\xef\xbb\xbf", text.as_bytes());
        check(b"\xff\xfe", &little);
        check(b"\xfe\xff", &big);
    }

    #[test]
    fn what_is_no_text_is_refused_by_its_name() {
        let check = |bytes: &[u8], expect: TextFault| assert_eq!(read(bytes), Err(expect));
        check(b"\xff\xfe\0\0a\0\0\0", TextFault::Utf32);
        check(b"\0\0\xfe\xff\0\0\0a", TextFault::Utf32);
        check(b"a\0b\0", TextFault::UnmarkedUtf16);
        check(b"\0a\0b", TextFault::UnmarkedUtf16);
        check(b"\xff\xfea\0b", TextFault::DamagedUtf16);
        check(b"\xff\xfe\0\xd8a\0", TextFault::DamagedUtf16);
        check(b"Gr\xfc\xdfe", TextFault::NotUtf8);
        assert_eq!(decode(b"Gr\xfc\xdfe").as_deref(), Ok(&b"Gr\xfc\xdfe"[..]));
        assert_eq!(decode(b"\xef\xbb\xbf\xfc").as_deref(), Ok(&b"\xfc"[..]));
    }

    #[test]
    fn lines_may_end_in_a_carriage_return() {
        let check = |text: &str, expect: &str| assert_eq!(read(text.as_bytes()).unwrap(), expect);
        check("a\rb\r", "a\nb\n");
        // Readers take the return as a blank.
        check("a\r\nb\r\n", "a\r\nb\r\n");
        check("a\rb\n", "a\rb\n");
        check("", "");
    }

    #[test]
    fn look_alikes_are_named() {
        let check = |word: &str, expect: Option<&str>| {
            let said = look_alike(word.as_bytes()).map(|found| found.to_string());
            assert_eq!(said.is_some(), expect.is_some(), "{word}: {said:?}");
            let said = said.unwrap_or_default();
            assert!(said.contains(expect.unwrap_or_default()), "{word}: {said}");
        };
        check("www\u{a0}", Some("no-break space (U+00A0)"));
        check("a\u{3000}b", Some("unusual space (U+3000)"));
        check("www\u{200b}", Some("invisible character (U+200B)"));
        check("\u{201c}v=spf1", Some("curly quote (U+201C)"));
        check("letsencrypt.org\u{201d}", Some("curly quote (U+201D)"));
        check("it\u{2019}s", None);
        check("\u{202a}www", Some("invisible character (U+202A)"));
        check("bücher", None);
        check("i\u{2764}\u{fe0f}", None);
        check("é a\tb", None);
        check("é a\u{a0}b", Some("no-break space (U+00A0)"));
        check("é a\u{2003}b", Some("unusual space (U+2003)"));
        check("www", None);
        assert_eq!(look_alike(b"\xa0"), None);
    }
}
