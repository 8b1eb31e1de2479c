//! The tokens of one record's data, read one after the other.

use std::net::{Ipv4Addr, Ipv6Addr};

use data_encoding::HEXLOWER_PERMISSIVE;

use super::{fault::Fault, token::Token};
use crate::name::unescape;

/// The tokens of one record's data, taken one after the other.
pub(super) struct TokenCursor<'a> {
    tokens: &'a [Token<'a>],
    next: usize,
    /// Whether the last asked for was not there.
    missed: bool,
}

impl<'a> TokenCursor<'a> {
    pub(crate) fn new(tokens: &'a [Token<'a>]) -> TokenCursor<'a> {
        TokenCursor { tokens, next: 0, missed: false }
    }

    pub(crate) fn peek(&self) -> Option<Token<'a>> {
        self.tokens.get(self.next).copied()
    }

    /// How many tokens were taken.
    pub(crate) fn consumed_count(&self) -> usize {
        self.next
    }

    /// The token that an error is about: the last one taken, or the one after if it is missing.
    pub(crate) fn error_token_index(&self) -> usize {
        if self.missed { self.next } else { self.next.saturating_sub(1) }
    }

    pub(crate) fn next_token(&mut self) -> Result<Token<'a>, Fault> {
        let token = self.peek();
        self.missed = token.is_none();
        self.next += usize::from(token.is_some());
        token.ok_or(Fault::Missing)
    }

    /// A token that is plain text without escapes.
    pub(crate) fn next_plain_text(&mut self) -> Result<&'a str, Fault> {
        as_plain_text(self.next_token()?)
    }

    /// All remaining tokens, joined, as hexadecimal digits.
    pub(crate) fn parse_rest_as_hex(&mut self, out: &mut Vec<u8>) -> Result<(), Fault> {
        let text = self.join_remaining()?;
        let octets = HEXLOWER_PERMISSIVE.decode(&text);
        out.extend(octets.map_err(|_| Fault::NotHex(to_lossy_string(&text)))?);
        Ok(())
    }

    /// The octets of all remaining tokens, of which there must be one.
    pub(crate) fn join_remaining(&mut self) -> Result<Vec<u8>, Fault> {
        let mut text = self.next_token()?.raw.to_vec();
        while self.peek().is_some() {
            text.extend_from_slice(self.next_token()?.raw);
        }
        Ok(text)
    }
}

/// Appends a character-string with its length octet (RFC 1035 section 3.3).
pub(super) fn push_character_string(token: Token<'_>, out: &mut Vec<u8>) -> Result<(), Fault> {
    let start = out.len();
    out.push(0);
    push_token_bytes(token, out)?;
    let len = out.len() - start - 1;
    out[start] = u8::try_from(len).map_err(|_| Fault::StringTooLong(len))?;
    Ok(())
}

/// Appends as many character-strings as a token needs.
pub(super) fn push_character_strings(token: Token<'_>, out: &mut Vec<u8>) -> Result<(), Fault> {
    // No escape makes a text longer.
    if token.raw.len() <= STRING_BYTES_MAX {
        return push_character_string(token, out);
    }
    let mut octets = Vec::new();
    push_token_bytes(token, &mut octets)?;
    for part in octets.chunks(STRING_BYTES_MAX) {
        out.push(part.len() as u8);
        out.extend(part);
    }
    Ok(())
}

/// Octets of a character-string, whose length is one octet.
const STRING_BYTES_MAX: usize = 255;

/// Appends the octets that a token stands for.
pub(super) fn push_token_bytes(token: Token<'_>, out: &mut Vec<u8>) -> Result<(), Fault> {
    push_unescaped(token.raw, out)
}

/// Appends octets written with escapes.
pub(crate) fn push_unescaped(raw: &[u8], out: &mut Vec<u8>) -> Result<(), Fault> {
    let mut rest = raw.iter();
    while let Some(&byte) = rest.next() {
        match byte {
            b'\\' => out.push(unescape(&mut rest.by_ref().copied()).map_err(|_| Fault::BadEscape)?),
            b'"' => return Err(Fault::QuoteInside),
            _ => out.push(byte),
        }
    }
    Ok(())
}

/// A token as text, for what never needs escapes.
pub(super) fn as_plain_text(token: Token<'_>) -> Result<&str, Fault> {
    str::from_utf8(token.raw).map_err(|_| Fault::NotUtf8)
}

/// A decimal number without sign, up to `max`.
pub(super) fn parse_u32(text: &str, max: u32) -> Result<u32, Fault> {
    parse_u64(text, u64::from(max)).map(|value| value as u32)
}

/// As [`parse_u32`], for numbers of 64 bits.
pub(super) fn parse_u64(text: &str, max: u64) -> Result<u64, Fault> {
    let digits = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let value = digits.then(|| text.parse().ok()).flatten().filter(|value| *value <= max);
    value.ok_or_else(|| Fault::Number { text: text.to_owned(), max })
}

pub(super) fn parse_ipv4(text: &str) -> Result<Ipv4Addr, Fault> {
    text.parse().map_err(|_| Fault::Ipv4(text.to_owned()))
}

pub(super) fn parse_ipv6(text: &str) -> Result<Ipv6Addr, Fault> {
    text.parse().map_err(|_| Fault::Ipv6(text.to_owned()))
}

/// Octets as text for a message.
pub(super) fn to_lossy_string(raw: &[u8]) -> String {
    String::from_utf8_lossy(raw).into_owned()
}
