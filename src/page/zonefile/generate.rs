//! `$GENERATE`: one line that stands for many (BIND 9 Administrator Reference Manual, section 8.4.4).

use super::ZoneFault;
use crate::rdata::{Step, Token, Tokens};

/// The numbers of a `$GENERATE` line.
pub(super) struct GenerateRange {
    start: u32,
    stop: u32,
    step: u32,
}

impl GenerateRange {
    /// Reads `start-stop` or `start-stop/step`.
    pub(crate) fn parse(text: &str) -> Result<GenerateRange, ZoneFault> {
        let wrong = || ZoneFault::Range(text.to_owned());
        let (range, step) = text.split_once('/').unwrap_or((text, "1"));
        let (start, stop) = range.split_once('-').ok_or_else(wrong)?;
        let number = |text: &str| text.parse::<u32>().map_err(|_| wrong());
        let range =
            GenerateRange { start: number(start)?, stop: number(stop)?, step: number(step)? };
        match range.start <= range.stop && range.step > 0 && range.stop <= i32::MAX as u32 {
            true => Ok(range),
            false => Err(wrong()),
        }
    }

    /// How many lines it stands for.
    pub(crate) fn line_count(&self) -> usize {
        (self.stop - self.start) as usize / self.step as usize + 1
    }

    pub(crate) fn numbers(&self) -> impl Iterator<Item = u32> + use<> {
        (self.start..=self.stop).step_by(self.step as usize)
    }
}

/// The text of a quoted word as BIND reads it: `\"` is a quote, and all other escapes stay.
pub(super) fn unquote(raw: &[u8]) -> Vec<u8> {
    // Inside quotes, each quote follows the backslash that escapes it.
    let parts = raw.split_inclusive(|byte| *byte == b'"');
    let unescaped = parts.map(|part| match part.strip_suffix(b"\\\"") {
        Some(before) => [before, b"\""],
        None => [part, b""],
    });
    unescaped.flatten().flatten().copied().collect()
}

/// Appends the fields of expanded data, with the offset of their line.
pub(super) fn push_fields<'a>(
    data: &'a [u8],
    at: usize,
    fields: &mut Vec<Token<'a>>,
) -> Result<(), ZoneFault> {
    let mut tokens = Tokens::new(data);
    loop {
        match tokens.step() {
            Step::Token(token) => fields.push(Token { at, ..token }),
            Step::EndOfLine | Step::EndOfText => return Ok(()),
            Step::OpenQuote(_) => return Err(ZoneFault::OpenQuote),
            Step::Parenthesis(_) => return Err(ZoneFault::Parenthesis),
        }
    }
}

/// Puts the number in the place of each `$` and `${offset,width,base}`. `$$` and `\$` stand for a dollar sign.
pub(super) fn expand_template(raw: &[u8], number: u32) -> Result<Vec<u8>, ZoneFault> {
    let mut out = Vec::with_capacity(raw.len() + 4);
    let mut rest = raw;
    while let Some((&first, after)) = rest.split_first() {
        rest = after;
        match (first, after) {
            (b'\\', [b'$', after @ ..]) | (b'$', [b'$', after @ ..]) => {
                out.push(b'$');
                rest = after;
            }
            (b'\\', [escaped, after @ ..]) => {
                out.extend([b'\\', *escaped]);
                rest = after;
            }
            (b'$', [b'{', after @ ..]) => {
                let wrong = || ZoneFault::Modifier(String::from_utf8_lossy(raw).into_owned());
                let end = after.iter().position(|byte| *byte == b'}').ok_or_else(wrong)?;
                let text = str::from_utf8(&after[..end]).map_err(|_| wrong())?;
                out.extend(format_with_modifiers(text, number).ok_or_else(wrong)?.into_bytes());
                rest = &after[end + 1..];
            }
            (b'$', _) => out.extend(number.to_string().into_bytes()),
            _ => out.push(first),
        }
    }
    Ok(out)
}

/// The number after an offset, with a width and in a base: `d`, `o`, `x`, `X`, or `n` and `N` for the nibbles of a
/// reverse name.
fn format_with_modifiers(text: &str, number: u32) -> Option<String> {
    let mut parts = text.split(',');
    let offset: i64 = parts.next().filter(|text| !text.is_empty())?.parse().ok()?;
    let width = parts.next().map_or(Some(0), |text| text.parse::<usize>().ok())?;
    let value = u32::try_from(i64::from(number) + offset).ok()?;
    if width > WIDTH_MAX {
        return None;
    }
    let text = match parts.next().unwrap_or("d") {
        "d" => format!("{value:0width$}"),
        "o" => format!("{value:0width$o}"),
        "x" => format!("{value:0width$x}"),
        "X" => format!("{value:0width$X}"),
        "n" => format_as_nibble_labels(value, width),
        "N" => format_as_nibble_labels(value, width).to_ascii_uppercase(),
        _ => return None,
    };
    parts.next().is_none().then_some(text)
}

/// The hexadecimal digits from the last one on, each a label. The width counts the dots as well, so that an even one ends
/// in a dot.
fn format_as_nibble_labels(value: u32, width: usize) -> String {
    let digits = format!("{value:x}");
    let count = digits.len().max(width.div_ceil(2));
    let labels: Vec<String> =
        format!("{digits:0>count$}").chars().rev().map(String::from).collect();
    labels.join(".") + if width == 2 * count { "." } else { "" }
}

/// A name has no more octets.
const WIDTH_MAX: usize = 255;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_take_the_place_of_dollar_signs() {
        let check = |raw: &str, expect: Option<&str>| {
            let found = expand_template(raw.as_bytes(), 10).ok();
            let found = found.map(|found| String::from_utf8(found).unwrap());
            assert_eq!(found.as_deref(), expect, "{raw}");
        };
        check("host$", Some("host10"));
        check("a-$.b$", Some("a-10.b10"));
        check("cost\\$$$", Some("cost$$"));
        check("a\\.$", Some("a\\.10"));
        check("${5}", Some("15"));
        check("${-4,3}", Some("006"));
        check("${0,4,x}.${0,0,X}", Some("000a.A"));
        check("${0,0,o}", Some("12"));
        // As named-compilezone 9.18 writes it.
        check("${0,7,n}.x", Some("a.0.0.0.x"));
        check("${0,8,n}x", Some("a.0.0.0.x"));
        check("${0,0,N}", Some("A"));
        check("${-11}", None);
        check("${0,300}", None);
        check("${0,1,y}", None);
        check("${0", None);
    }

    #[test]
    fn a_range_ascends() {
        let numbers =
            |text: &str| GenerateRange::parse(text).ok().map(|range| range.numbers().collect());
        assert_eq!(numbers("1-3"), Some(vec![1, 2, 3]));
        assert_eq!(numbers("0-5/2"), Some(vec![0, 2, 4]));
        assert_eq!(GenerateRange::parse("0-5/2").map(|range| range.line_count()).ok(), Some(3));
        for wrong in ["", "1", "3-1", "1-3/0", "a-b", "-1-3", "1-4294967295"] {
            assert_eq!(numbers(wrong), None, "{wrong}");
        }
    }
}
