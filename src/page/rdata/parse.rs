//! Reads the fields of record data from tokens into wire form.

use data_encoding::{BASE32HEX_NOPAD, BASE64, HEXLOWER_PERMISSIVE};

use super::{
    Fault, RdataRefusal, apl, loc, params,
    schema::RdataFieldKind,
    timestamp, track,
    words::{
        TokenCursor, parse_ipv4, parse_ipv6, parse_u32, push_character_string,
        push_character_strings, push_token_bytes, to_lossy_string,
    },
};
use crate::{
    limits::{NAME_BYTES_MAX, RDATA_BYTES_MAX},
    name::{Name, NameRefusal, close_label, unescape},
    record::RecordType,
};

impl TokenCursor<'_> {
    /// Reads one field and appends its wire form; relative names end in `origin`.
    pub(crate) fn parse_field(
        &mut self,
        kind: &RdataFieldKind,
        origin: &Name,
        out: &mut Vec<u8>,
    ) -> Result<(), Fault> {
        match kind {
            RdataFieldKind::U8 => out.push(parse_u32(self.next_plain_text()?, 0xff)? as u8),
            RdataFieldKind::U16 => {
                out.extend((parse_u32(self.next_plain_text()?, 0xffff)? as u16).to_be_bytes());
            }
            RdataFieldKind::U32 => {
                out.extend(parse_u32(self.next_plain_text()?, u32::MAX)?.to_be_bytes());
            }
            RdataFieldKind::Span => {
                out.extend(parse_time_span(self.next_plain_text()?)?.to_be_bytes());
            }
            RdataFieldKind::Time => {
                out.extend(timestamp::parse(self.next_plain_text()?)?.to_be_bytes());
            }
            RdataFieldKind::Word(width, words) => self.parse_mnemonic(*width, words, out)?,
            RdataFieldKind::Type => {
                out.extend(self.next_plain_text()?.parse::<RecordType>()?.0.to_be_bytes());
            }
            RdataFieldKind::Ipv4 => out.extend(parse_ipv4(self.next_plain_text()?)?.octets()),
            RdataFieldKind::Ipv6 => out.extend(parse_ipv6(self.next_plain_text()?)?.octets()),
            RdataFieldKind::Eui(len) => parse_eui(self.next_plain_text()?, *len, out)?,
            RdataFieldKind::Fixed(len) => parse_fixed_hex(self.next_plain_text()?, *len, out)?,
            RdataFieldKind::Name => self.parse_name(origin, out)?,
            RdataFieldKind::Names => {
                while self.peek().is_some() {
                    self.parse_name(origin, out)?;
                }
            }
            RdataFieldKind::Text | RdataFieldKind::DidKey | RdataFieldKind::Substitution => {
                push_character_string(self.next_token()?, out)?;
            }
            RdataFieldKind::Texts(..) | RdataFieldKind::Utf8Texts(..) => {
                while self.peek().is_some() {
                    push_character_string(self.next_token()?, out)?;
                }
            }
            RdataFieldKind::Prose => {
                while self.peek().is_some() {
                    push_character_strings(self.next_token()?, out)?;
                }
            }
            RdataFieldKind::LongText => push_token_bytes(self.next_token()?, out)?,
            RdataFieldKind::Tag => push_character_string(self.next_token()?, out)?,
            RdataFieldKind::Hex | RdataFieldKind::Digest(..) => self.parse_rest_as_hex(out)?,
            RdataFieldKind::Opaque | RdataFieldKind::Relay => return Err(Fault::NoText),
            RdataFieldKind::Base64(least) => self.parse_base64(*least, out)?,
            RdataFieldKind::Salt => parse_salt(self.next_plain_text()?, out)?,
            RdataFieldKind::Base32 => parse_base32(self.next_plain_text()?, out)?,
            RdataFieldKind::Types => self.parse_type_bitmap(out)?,
            RdataFieldKind::Location => loc::parse(self, out)?,
            RdataFieldKind::Prefixes => {
                while self.peek().is_some() {
                    apl::parse(self.next_plain_text()?, out)?;
                }
            }
            RdataFieldKind::Params => params::parse(self, out)?,
            RdataFieldKind::Gateway => self.parse_ipseckey_gateway(origin, out)?,
            RdataFieldKind::Hip => self.parse_host_identity(out)?,
            RdataFieldKind::Track => track::parse(self, out)?,
        }
        Ok(())
    }

    fn parse_name(&mut self, origin: &Name, out: &mut Vec<u8>) -> Result<(), Fault> {
        Ok(parse_domain_name(self.next_token()?.raw, origin, out)?)
    }

    fn parse_mnemonic(
        &mut self,
        width: usize,
        words: &[(&str, u16)],
        out: &mut Vec<u8>,
    ) -> Result<(), Fault> {
        let text = self.next_plain_text()?;
        let known = words.iter().find(|(word, _)| word.eq_ignore_ascii_case(text));
        let max = if width == 1 { 0xff } else { 0xffff };
        let value =
            known.map_or_else(|| parse_u32(text, max), |(_, value)| Ok(u32::from(*value)))?;
        out.extend_from_slice(&value.to_be_bytes()[4 - width..]);
        Ok(())
    }

    /// All remaining tokens, joined, as base64.
    fn parse_base64(&mut self, least: usize, out: &mut Vec<u8>) -> Result<(), Fault> {
        if least == 0 && self.peek().is_none() {
            return Ok(());
        }
        out.extend(BASE64.decode(&self.join_remaining()?).map_err(|_| Fault::NotBase64)?);
        Ok(())
    }

    fn parse_type_bitmap(&mut self, out: &mut Vec<u8>) -> Result<(), Fault> {
        let mut numbers = Vec::new();
        while self.peek().is_some() {
            numbers.push(self.next_plain_text()?.parse::<RecordType>()?.0);
        }
        numbers.sort_unstable();
        for block in numbers.chunk_by(|a, b| a >> 8 == b >> 8) {
            let mut bitmap = [0u8; 32];
            block.iter().for_each(|n| bitmap[usize::from(n & 0xff) / 8] |= 0x80 >> (n & 7));
            // A block holds at least one number, so an octet is set.
            let len = bitmap.iter().rposition(|octet| *octet != 0).map_or(0, |last| last + 1);
            out.extend([(block[0] >> 8) as u8, len as u8]);
            out.extend_from_slice(&bitmap[..len]);
        }
        Ok(())
    }

    fn parse_ipseckey_gateway(&mut self, origin: &Name, out: &mut Vec<u8>) -> Result<(), Fault> {
        let kind = parse_u32(self.next_plain_text()?, 0xff)? as u8;
        out.extend([kind, parse_u32(self.next_plain_text()?, 0xff)? as u8]);
        match kind {
            0 if self.next_plain_text()? == "." => {}
            1 => out.extend(parse_ipv4(self.next_plain_text()?)?.octets()),
            2 => out.extend(parse_ipv6(self.next_plain_text()?)?.octets()),
            3 => self.parse_name(origin, out)?,
            _ => return Err(Fault::Gateway(kind)),
        }
        self.parse_base64(0, out)
    }

    fn parse_host_identity(&mut self, out: &mut Vec<u8>) -> Result<(), Fault> {
        let algorithm = parse_u32(self.next_plain_text()?, 0xff)? as u8;
        let tag_text = self.next_plain_text()?;
        let tag = HEXLOWER_PERMISSIVE
            .decode(tag_text.as_bytes())
            .map_err(|_| Fault::NotHex(tag_text.to_owned()))?;
        let key =
            BASE64.decode(self.next_plain_text()?.as_bytes()).map_err(|_| Fault::NotBase64)?;
        out.push(u8::try_from(tag.len()).map_err(|_| Fault::InnerLength)?);
        out.push(algorithm);
        out.extend(u16::try_from(key.len()).map_err(|_| Fault::InnerLength)?.to_be_bytes());
        out.extend(tag);
        out.extend(key);
        Ok(())
    }
}

/// `\# length hex…` (RFC 3597 section 5).
pub(super) fn parse_generic_rdata(
    words: &mut TokenCursor<'_>,
    out: &mut Vec<u8>,
) -> Result<(), RdataRefusal> {
    let wrong = |_| RdataRefusal::Generic;
    words.next_token().map_err(wrong)?;
    let len = parse_u32(words.next_plain_text().map_err(wrong)?, RDATA_BYTES_MAX as u32)
        .map_err(wrong)?;
    let start = out.len();
    if words.peek().is_some() {
        words.parse_rest_as_hex(out).map_err(wrong)?;
    }
    if out.len() - start == len as usize { Ok(()) } else { Err(RdataRefusal::Generic) }
}

/// Appends a name in presentation form; see [`super::push_name`].
pub(super) fn parse_domain_name(
    raw: &[u8],
    origin: &Name,
    out: &mut Vec<u8>,
) -> Result<(), NameRefusal> {
    match raw {
        b"@" => {
            out.extend_from_slice(origin.wire());
            return Ok(());
        }
        b"." => {
            out.push(0);
            return Ok(());
        }
        _ => {}
    }
    let start = out.len();
    let absolute = parse_labels(raw, out)?;
    if absolute {
        out.push(0);
    } else {
        out.extend_from_slice(origin.wire());
    }
    if out.len() - start > NAME_BYTES_MAX { Err(NameRefusal::NameTooLong) } else { Ok(()) }
}

/// Appends labels; returns whether the text ended in a dot.
fn parse_labels(raw: &[u8], out: &mut Vec<u8>) -> Result<bool, NameRefusal> {
    let mut rest = raw.iter();
    let mut open = out.len();
    out.push(0);
    while let Some(&byte) = rest.next() {
        match byte {
            b'.' => {
                close_label(out, open)?;
                if rest.as_slice().is_empty() {
                    return Ok(true);
                }
                open = out.len();
                out.push(0);
            }
            b'\\' => out.push(unescape(&mut rest.by_ref().copied())?),
            0x80.. => return Err(non_ascii_label_error(raw)),
            _ => out.push(byte),
        }
    }
    close_label(out, open).map(|()| false)
}

/// The refusal of a label in another script, with the A-label to write instead.
fn non_ascii_label_error(raw: &[u8]) -> NameRefusal {
    let text = to_lossy_string(raw);
    let a_label = idna::domain_to_ascii(&text).unwrap_or_else(|_| "none exists".to_owned());
    NameRefusal::NotAscii(text, a_label)
}

/// Seconds, or weeks, days, hours, minutes and seconds as `1w2d3h4m5s` (as BIND does).
pub(super) fn parse_time_span(text: &str) -> Result<u32, Fault> {
    let wrong = || Fault::Number { text: text.to_owned(), max: u64::from(u32::MAX) };
    time_span_to_seconds(text.as_bytes()).ok_or_else(wrong)
}

/// See [`parse_time_span`].
pub(super) fn time_span_to_seconds(text: &[u8]) -> Option<u32> {
    let mut total = 0u64;
    let mut open: Option<u64> = None;
    for byte in text {
        let unit = match byte {
            b'0'..=b'9' => {
                open = Some(open.unwrap_or(0) * 10 + u64::from(byte - b'0'));
                if open > Some(u64::from(u32::MAX)) {
                    return None;
                }
                continue;
            }
            b'w' | b'W' => 7 * 86_400,
            b'd' | b'D' => 86_400,
            b'h' | b'H' => 3600,
            b'm' | b'M' => 60,
            b's' | b'S' => 1,
            _ => return None,
        };
        total = total.checked_add(open.take()? * unit)?;
    }
    if text.is_empty() {
        return None;
    }
    u32::try_from(total + open.unwrap_or(0)).ok()
}

fn parse_eui(text: &str, len: usize, out: &mut Vec<u8>) -> Result<(), Fault> {
    let wrong = || Fault::NotEui(text.to_owned(), len);
    let start = out.len();
    for pair in text.split('-') {
        let octet = HEXLOWER_PERMISSIVE.decode(pair.as_bytes()).map_err(|_| wrong())?;
        let [octet] = octet[..] else {
            return Err(wrong());
        };
        out.push(octet);
    }
    if out.len() - start == len { Ok(()) } else { Err(wrong()) }
}

pub(super) fn parse_fixed_hex(text: &str, len: usize, out: &mut Vec<u8>) -> Result<(), Fault> {
    let wrong = || Fault::NotHexOf(text.to_owned(), len);
    let octets = HEXLOWER_PERMISSIVE.decode(text.as_bytes()).map_err(|_| wrong())?;
    if octets.len() != len {
        return Err(wrong());
    }
    out.extend(octets);
    Ok(())
}

fn parse_salt(text: &str, out: &mut Vec<u8>) -> Result<(), Fault> {
    let salt = match text {
        "-" => Vec::new(),
        _ => HEXLOWER_PERMISSIVE
            .decode(text.as_bytes())
            .map_err(|_| Fault::NotHex(text.to_owned()))?,
    };
    out.push(u8::try_from(salt.len()).map_err(|_| Fault::StringTooLong(salt.len()))?);
    out.extend(salt);
    Ok(())
}

fn parse_base32(text: &str, out: &mut Vec<u8>) -> Result<(), Fault> {
    let octets = BASE32HEX_NOPAD
        .decode(text.to_ascii_uppercase().as_bytes())
        .map_err(|_| Fault::NotBase32(text.to_owned()))?;
    out.push(u8::try_from(octets.len()).map_err(|_| Fault::StringTooLong(octets.len()))?);
    out.extend(octets);
    Ok(())
}
