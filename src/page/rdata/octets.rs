//! Numbers, addresses, strings and names in the octets of record data.

use std::net::{Ipv4Addr, Ipv6Addr};

use crate::{
    limits::{LABEL_BYTES_MAX, NAME_BYTES_MAX},
    name::NameRefusal,
};

/// Big-endian octets, at most four.
pub(super) fn read_big_endian(octets: &[u8]) -> u32 {
    octets.iter().fold(0, |n, octet| n << 8 | u32::from(*octet))
}

pub(super) fn read_ipv4(octets: &[u8]) -> Option<Ipv4Addr> {
    Some(<[u8; 4]>::try_from(octets).ok()?.into())
}

pub(super) fn read_ipv6(octets: &[u8]) -> Option<Ipv6Addr> {
    Some(<[u8; 16]>::try_from(octets).ok()?.into())
}

/// The character-strings in octets that were checked to consist of them.
pub(super) fn iter_character_strings(mut octets: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let (&len, rest) = octets.split_first()?;
        let (text, rest) = rest.split_at_checked(usize::from(len))?;
        octets = rest;
        Some(text)
    })
}

/// How many octets the uncompressed name at the start of `octets` has.
pub(super) fn name_len(octets: &[u8]) -> Result<usize, NameRefusal> {
    let mut at = 0;
    loop {
        match usize::from(*octets.get(at).ok_or(NameRefusal::Truncated)?) {
            0 if at >= NAME_BYTES_MAX => return Err(NameRefusal::NameTooLong),
            0 => return Ok(at + 1),
            len if len >= 0xc0 => return Err(NameRefusal::Pointer),
            len if len > LABEL_BYTES_MAX => return Err(NameRefusal::LabelTooLong(len)),
            len => at += 1 + len,
        }
    }
}
