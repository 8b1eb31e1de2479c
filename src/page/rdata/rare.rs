//! The text of record types that few zones still have, as BIND 9.18 reads it. They are written as octets (RFC 3597).

use data_encoding::{BASE64, HEXLOWER_PERMISSIVE};

use super::{
    fault::Fault,
    parse,
    words::{Words, ipv4, ipv6, lossy, number, string},
};
use crate::page::{name::Name, record::RecordType};

/// Reads the data of such a type; `None` for all others.
pub(super) fn read(
    rtype: RecordType,
    words: &mut Words<'_>,
    origin: &Name,
    out: &mut Vec<u8>,
) -> Option<Result<(), Fault>> {
    Some(match rtype.0 {
        11 => services(words, out),
        22 => network_address(words, out),
        34 => switch_address(words, out),
        38 => split_address(words, origin, out),
        40 => numbers(words, &[0xff; 3], out).and_then(|()| octets(words, out)),
        104 | 106 => numbers(words, &[0xffff], out).and_then(|()| locator(words, out)),
        259 => numbers(words, &[u32::MAX, u32::MAX, 0xff], out)
            .and_then(|()| string(words.take()?, out))
            .and_then(|()| octets(words, out)),
        260 => relay(words, origin, out),
        _ => return None,
    })
}

/// Appends numbers up to these limits, each in as many octets as its limit has.
fn numbers(words: &mut Words<'_>, limits: &[u32], out: &mut Vec<u8>) -> Result<(), Fault> {
    for limit in limits {
        let value = number(words.plain()?, *limit)?.to_be_bytes();
        out.extend_from_slice(&value[limit.leading_zeros() as usize / 8..]);
    }
    Ok(())
}

/// Base64 to the end; `-` for nothing.
fn octets(words: &mut Words<'_>, out: &mut Vec<u8>) -> Result<(), Fault> {
    match &words.joined()?[..] {
        b"-" => {}
        text => out.extend(BASE64.decode(text).map_err(|_| Fault::NotBase64)?),
    }
    Ok(())
}

/// WKS: an address, a protocol, and ports as a bitmap (RFC 1035 section 3.4.2).
fn services(words: &mut Words<'_>, out: &mut Vec<u8>) -> Result<(), Fault> {
    out.extend(ipv4(words.plain()?)?.octets());
    let protocol = words.plain()?;
    let known = [("tcp", 6), ("udp", 17)].into_iter();
    let known = known.filter(|(name, _)| name.eq_ignore_ascii_case(protocol)).map(|entry| entry.1).next();
    out.push(known.map_or_else(|| number(protocol, 0xff).map(|n| n as u8), Ok)?);
    let start = out.len();
    while words.peek().is_some() {
        let service = words.plain()?;
        let known = SERVICES.iter().find(|(name, _)| name.eq_ignore_ascii_case(service));
        let port = known.map_or_else(|| number(service, 0xffff), |(_, port)| Ok(*port))? as usize;
        out.resize(out.len().max(start + port / 8 + 1), 0);
        out[start + port / 8] |= 0x80 >> (port % 8);
    }
    Ok(())
}

/// Services that WKS records name (IANA "Service Name and Transport Protocol Port Number Registry").
const SERVICES: [(&str, u32); 12] = [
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
fn network_address(words: &mut Words<'_>, out: &mut Vec<u8>) -> Result<(), Fault> {
    let text = words.plain()?;
    let digits = text.strip_prefix("0x").or(text.strip_prefix("0X")).unwrap_or(text);
    hex(&digits.replace('.', ""), out)
}

/// ATMA: a number after `+`, or an address in hexadecimal.
fn switch_address(words: &mut Words<'_>, out: &mut Vec<u8>) -> Result<(), Fault> {
    let text = words.plain()?;
    match text.strip_prefix('+') {
        Some(digits) if digits.bytes().all(|byte| byte.is_ascii_digit()) => {
            out.push(1);
            out.extend_from_slice(digits.as_bytes());
            Ok(())
        }
        _ => {
            out.push(0);
            hex(&text.replace('.', ""), out)
        }
    }
}

/// A6: the length of the prefix, the rest of the address, and the name that has the prefix (RFC 2874 section 3.1).
fn split_address(words: &mut Words<'_>, origin: &Name, out: &mut Vec<u8>) -> Result<(), Fault> {
    let prefix = number(words.plain()?, 128)?;
    out.push(prefix as u8);
    if prefix < 128 {
        let mut address = ipv6(words.plain()?)?.octets();
        let first = prefix as usize / 8;
        address[first] &= 0xff >> (prefix % 8);
        out.extend_from_slice(&address[first..]);
    }
    if prefix > 0 {
        parse::name(words.take()?.raw, origin, out)?;
    }
    Ok(())
}

/// NID and L64: four groups of hexadecimal digits (RFC 6742 sections 2.1 and 2.3).
fn locator(words: &mut Words<'_>, out: &mut Vec<u8>) -> Result<(), Fault> {
    let text = words.plain()?;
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
fn relay(words: &mut Words<'_>, origin: &Name, out: &mut Vec<u8>) -> Result<(), Fault> {
    out.push(number(words.plain()?, 0xff)? as u8);
    let discovery = number(words.plain()?, 1)? as u8;
    let kind = number(words.plain()?, 127)? as u8;
    out.push(discovery << 7 | kind);
    match kind {
        0 if words.plain()? == "." => {}
        1 => out.extend(ipv4(words.plain()?)?.octets()),
        2 => out.extend(ipv6(words.plain()?)?.octets()),
        3 => parse::name(words.take()?.raw, origin, out)?,
        _ => return Err(Fault::Gateway(kind)),
    }
    Ok(())
}

fn hex(digits: &str, out: &mut Vec<u8>) -> Result<(), Fault> {
    let octets = HEXLOWER_PERMISSIVE.decode(digits.as_bytes());
    out.extend(octets.map_err(|_| Fault::NotHex(lossy(digits.as_bytes())))?);
    Ok(())
}
