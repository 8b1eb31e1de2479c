//! The text of record types that few zones still have, as BIND 9.18 reads it. They are written as octets (RFC 3597).

use data_encoding::{BASE64, HEXLOWER_PERMISSIVE};

use super::{
    fault::Fault,
    parse,
    words::{
        TokenCursor, parse_ipv4, parse_ipv6, parse_u32, push_character_string, to_lossy_string,
    },
};
use crate::{name::Name, record::RecordType};

/// Reads the data of such a type; `None` for all others.
pub(super) fn parse_rare_type(
    rtype: RecordType,
    words: &mut TokenCursor<'_>,
    origin: &Name,
    out: &mut Vec<u8>,
) -> Option<Result<(), Fault>> {
    Some(match rtype.0 {
        11 => parse_wks(words, out),
        22 => parse_nsap(words, out),
        34 => parse_atma(words, out),
        38 => parse_a6(words, origin, out),
        40 => parse_numbers(words, &[0xff; 3], out).and_then(|()| parse_base64_or_dash(words, out)),
        104 | 106 => {
            parse_numbers(words, &[0xffff], out).and_then(|()| parse_nid_or_l64(words, out))
        }
        259 => parse_numbers(words, &[u32::MAX, u32::MAX, 0xff], out)
            .and_then(|()| push_character_string(words.next_token()?, out))
            .and_then(|()| parse_base64_or_dash(words, out)),
        260 => parse_amtrelay(words, origin, out),
        _ => return None,
    })
}

/// Appends numbers up to these limits, each in as many octets as its limit has.
fn parse_numbers(
    words: &mut TokenCursor<'_>,
    limits: &[u32],
    out: &mut Vec<u8>,
) -> Result<(), Fault> {
    for limit in limits {
        let value = parse_u32(words.next_plain_text()?, *limit)?.to_be_bytes();
        out.extend_from_slice(&value[limit.leading_zeros() as usize / 8..]);
    }
    Ok(())
}

/// Base64 to the end; `-` for nothing.
fn parse_base64_or_dash(words: &mut TokenCursor<'_>, out: &mut Vec<u8>) -> Result<(), Fault> {
    match &words.join_remaining()?[..] {
        b"-" => {}
        text => out.extend(BASE64.decode(text).map_err(|_| Fault::NotBase64)?),
    }
    Ok(())
}

/// WKS: an address, a protocol, and ports as a bitmap (RFC 1035 section 3.4.2).
fn parse_wks(words: &mut TokenCursor<'_>, out: &mut Vec<u8>) -> Result<(), Fault> {
    out.extend(parse_ipv4(words.next_plain_text()?)?.octets());
    let protocol = words.next_plain_text()?;
    let known = [("tcp", 6), ("udp", 17)].into_iter();
    let known =
        known.filter(|(name, _)| name.eq_ignore_ascii_case(protocol)).map(|entry| entry.1).next();
    out.push(known.map_or_else(|| parse_u32(protocol, 0xff).map(|n| n as u8), Ok)?);
    let start = out.len();
    while words.peek().is_some() {
        let service = words.next_plain_text()?;
        let known = WKS_SERVICES.iter().find(|(name, _)| name.eq_ignore_ascii_case(service));
        let port =
            known.map_or_else(|| parse_u32(service, 0xffff), |(_, port)| Ok(*port))? as usize;
        out.resize(out.len().max(start + port / 8 + 1), 0);
        out[start + port / 8] |= 0x80 >> (port % 8);
    }
    Ok(())
}

/// Services that WKS records name (IANA "Service Name and Transport Protocol Port Number Registry").
const WKS_SERVICES: [(&str, u32); 12] = [
    ("ftp", 21),
    ("ssh", 22),
    ("telnet", 23),
    ("smtp", 25),
    ("time", 37),
    ("domain", 53),
    ("tftp", 69),
    ("finger", 79),
    ("http", 80),
    ("pop3", 110),
    ("nntp", 119),
    ("ntp", 123),
];

/// NSAP: `0x` and hexadecimal digits, with dots anywhere (RFC 1706 section 7).
fn parse_nsap(words: &mut TokenCursor<'_>, out: &mut Vec<u8>) -> Result<(), Fault> {
    let text = words.next_plain_text()?;
    let digits = text.strip_prefix("0x").or(text.strip_prefix("0X")).unwrap_or(text);
    parse_hex(&digits.replace('.', ""), out)
}

/// ATMA: a number after `+`, or an address in hexadecimal.
fn parse_atma(words: &mut TokenCursor<'_>, out: &mut Vec<u8>) -> Result<(), Fault> {
    let text = words.next_plain_text()?;
    match text.strip_prefix('+') {
        Some(digits) if digits.bytes().all(|byte| byte.is_ascii_digit()) => {
            out.push(1);
            out.extend_from_slice(digits.as_bytes());
            Ok(())
        }
        _ => {
            out.push(0);
            parse_hex(&text.replace('.', ""), out)
        }
    }
}

/// A6: the length of the prefix, the rest of the address, and the name that has the prefix (RFC 2874 section 3.1).
fn parse_a6(words: &mut TokenCursor<'_>, origin: &Name, out: &mut Vec<u8>) -> Result<(), Fault> {
    let prefix = parse_u32(words.next_plain_text()?, 128)?;
    out.push(prefix as u8);
    if prefix < 128 {
        let mut address = parse_ipv6(words.next_plain_text()?)?.octets();
        let first = prefix as usize / 8;
        address[first] &= 0xff >> (prefix % 8);
        out.extend_from_slice(&address[first..]);
    }
    if prefix > 0 {
        parse::parse_domain_name(words.next_token()?.raw, origin, out)?;
    }
    Ok(())
}

/// NID and L64: four groups of hexadecimal digits (RFC 6742 sections 2.1 and 2.3).
fn parse_nid_or_l64(words: &mut TokenCursor<'_>, out: &mut Vec<u8>) -> Result<(), Fault> {
    let text = words.next_plain_text()?;
    let wrong = || Fault::NotHexOf(text.to_owned(), 8);
    let groups: Vec<&str> = text.split(':').collect();
    if groups.len() != 4 {
        return Err(wrong());
    }
    for group in groups {
        let is_group = (1..=4).contains(&group.len());
        let value = u16::from_str_radix(group, 16).ok().filter(|_| is_group);
        out.extend(value.ok_or_else(wrong)?.to_be_bytes());
    }
    Ok(())
}

/// AMTRELAY: precedence, discovery bit, type, and an address or a name (RFC 8777 section 4.3.1).
fn parse_amtrelay(
    words: &mut TokenCursor<'_>,
    origin: &Name,
    out: &mut Vec<u8>,
) -> Result<(), Fault> {
    out.push(parse_u32(words.next_plain_text()?, 0xff)? as u8);
    let discovery = parse_u32(words.next_plain_text()?, 1)? as u8;
    let kind = parse_u32(words.next_plain_text()?, 127)? as u8;
    out.push(discovery << 7 | kind);
    match kind {
        0 if words.next_plain_text()? == "." => {}
        1 => out.extend(parse_ipv4(words.next_plain_text()?)?.octets()),
        2 => out.extend(parse_ipv6(words.next_plain_text()?)?.octets()),
        3 => parse::parse_domain_name(words.next_token()?.raw, origin, out)?,
        _ => return Err(Fault::Gateway(kind)),
    }
    Ok(())
}

fn parse_hex(digits: &str, out: &mut Vec<u8>) -> Result<(), Fault> {
    let octets = HEXLOWER_PERMISSIVE.decode(digits.as_bytes());
    out.extend(octets.map_err(|_| Fault::NotHex(to_lossy_string(digits.as_bytes())))?);
    Ok(())
}
