//! Writes the octets of a field in presentation form.

use std::fmt::Write;

use data_encoding::{BASE32HEX_NOPAD, BASE64, HEXLOWER};

use super::{
    apl, loc,
    octets::{iter_character_strings, name_len, read_big_endian, read_ipv4, read_ipv6},
    params,
    schema::RdataFieldKind,
    text::{write_name, write_quoted, write_separator, write_word},
    timestamp::SignatureTime,
    track,
};
use crate::record::RecordType;

/// Appends one checked field, after a blank unless it is the first. `None` when the octets have no
/// text that reads back as the same octets.
pub(super) fn write_field(kind: &RdataFieldKind, octets: &[u8], out: &mut String) -> Option<()> {
    match kind {
        RdataFieldKind::U8
        | RdataFieldKind::U16
        | RdataFieldKind::U32
        | RdataFieldKind::Span
        | RdataFieldKind::Word(..) => {
            write_word(out, read_big_endian(octets));
        }
        RdataFieldKind::Time => write_word(out, SignatureTime(read_big_endian(octets))),
        RdataFieldKind::Type => write_word(out, RecordType(read_big_endian(octets) as u16)),
        RdataFieldKind::Ipv4 => write_word(out, read_ipv4(octets)?),
        RdataFieldKind::Ipv6 => write_word(out, read_ipv6(octets)?),
        RdataFieldKind::Eui(_) => write_eui(octets, out),
        RdataFieldKind::Fixed(_) | RdataFieldKind::Hex | RdataFieldKind::Digest(..) => {
            write_separator(out);
            HEXLOWER.encode_append(octets, out);
        }
        RdataFieldKind::Name => {
            write_separator(out);
            write_name(octets, out);
        }
        RdataFieldKind::Names => write_names(octets, out),
        RdataFieldKind::Text
        | RdataFieldKind::DidKey
        | RdataFieldKind::Substitution
        | RdataFieldKind::Texts(..)
        | RdataFieldKind::Prose
        | RdataFieldKind::Utf8Texts(..) => {
            iter_character_strings(octets).for_each(|text| write_quoted(text, out));
        }
        RdataFieldKind::LongText => write_quoted(octets, out),
        // Letters and digits need no quotes.
        RdataFieldKind::Tag => write_word(out, str::from_utf8(octets.get(1..)?).ok()?),
        RdataFieldKind::Opaque | RdataFieldKind::Relay => return None,
        RdataFieldKind::Base64(_) => {
            write_separator(out);
            BASE64.encode_append(octets, out);
        }
        RdataFieldKind::Salt if octets.len() == 1 => write_word(out, "-"),
        RdataFieldKind::Salt => {
            write_separator(out);
            HEXLOWER.encode_append(octets.get(1..)?, out);
        }
        RdataFieldKind::Base32 => {
            write_separator(out);
            BASE32HEX_NOPAD.encode_append(octets.get(1..)?, out);
        }
        RdataFieldKind::Types => write_type_bitmap(octets, out),
        RdataFieldKind::Location => loc::write(octets, out)?,
        RdataFieldKind::Prefixes => apl::write(octets, out)?,
        RdataFieldKind::Params => params::write(octets, out)?,
        RdataFieldKind::Gateway => write_ipseckey_gateway(octets, out)?,
        RdataFieldKind::Hip => write_host_identity(octets, out)?,
        RdataFieldKind::Track => track::write(octets, out)?,
    }
    Some(())
}

fn write_names(mut octets: &[u8], out: &mut String) {
    while let Ok(len) = name_len(octets) {
        write_separator(out);
        write_name(&octets[..len], out);
        octets = &octets[len..];
    }
}

fn write_eui(octets: &[u8], out: &mut String) {
    write_separator(out);
    for (i, octet) in octets.iter().enumerate() {
        let dash = if i == 0 { "" } else { "-" };
        // Writing into a String cannot fail.
        let _ = write!(out, "{dash}{octet:02x}");
    }
}

fn write_type_bitmap(mut octets: &[u8], out: &mut String) {
    while let [window, len, rest @ ..] = octets {
        let (bitmap, rest) = rest.split_at(rest.len().min(usize::from(*len)));
        for bit in 0..bitmap.len() * 8 {
            if bitmap[bit / 8] & 0x80 >> (bit % 8) != 0 {
                write_word(out, RecordType(u16::from(*window) << 8 | bit as u16));
            }
        }
        octets = rest;
    }
}

fn write_ipseckey_gateway(octets: &[u8], out: &mut String) -> Option<()> {
    let (head, rest) = octets.split_at_checked(2)?;
    write_word(out, head[0]);
    write_word(out, head[1]);
    let len = match head[0] {
        0 => 0,
        1 => 4,
        2 => 16,
        _ => name_len(rest).ok()?,
    };
    let (gateway, key) = rest.split_at_checked(len)?;
    match head[0] {
        0 => write_word(out, "."),
        1 => write_word(out, read_ipv4(gateway)?),
        2 => write_word(out, read_ipv6(gateway)?),
        _ => {
            write_separator(out);
            write_name(gateway, out);
        }
    }
    if !key.is_empty() {
        write_separator(out);
        BASE64.encode_append(key, out);
    }
    Some(())
}

fn write_host_identity(octets: &[u8], out: &mut String) -> Option<()> {
    let (head, rest) = octets.split_at_checked(4)?;
    let (tag, key) = rest.split_at_checked(usize::from(head[0]))?;
    write_word(out, head[1]);
    write_word(out, HEXLOWER.encode(tag));
    write_word(out, BASE64.encode(key));
    Some(())
}
