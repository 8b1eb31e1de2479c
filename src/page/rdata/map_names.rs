//! Replaces the domain names in a record's data.

use super::{
    octets::name_len,
    schema::{self, RdataFieldKind},
    wire::RdataReader,
};
use crate::record::RecordType;

/// The type of gateway or relay that is a domain name (RFC 4025 section 2.3, RFC 8777 section 4.2.3).
const GATEWAY_TYPE_NAME: u8 = 3;

/// A record's data with its names in lower case. Records with the same result mean the same (RFC 4343).
pub fn lowercase_names(rtype: RecordType, rdata: &[u8]) -> Vec<u8> {
    map_names(rtype, rdata, &|name| Some(name.to_ascii_lowercase()))
}

/// A record's data with each name replaced by the result of `map`. Both are in wire form, and `None` keeps a name.
///
/// Data that does not parse as its type stays as it is.
pub(crate) fn map_names(
    rtype: RecordType,
    rdata: &[u8],
    map: &dyn Fn(&[u8]) -> Option<Vec<u8>>,
) -> Vec<u8> {
    let mut reader = RdataReader::new(rdata);
    let mut mapped = Vec::with_capacity(rdata.len());

    for field in schema::fields_for_type(rtype).unwrap_or_default() {
        let Ok(octets) = reader.read_field(&field.kind) else { return rdata.to_vec() };
        let (offset, count) = match (&field.kind, octets) {
            (RdataFieldKind::Name, _) => (0, 1),
            (RdataFieldKind::Names, _) => (0, usize::MAX),
            (RdataFieldKind::Gateway, [GATEWAY_TYPE_NAME, _, ..]) => (2, 1),
            (RdataFieldKind::Relay, [kind, ..]) if kind & 0x7f == GATEWAY_TYPE_NAME => (1, 1),
            _ => (0, 0),
        };

        let (head, mut rest) = octets.split_at(offset);
        mapped.extend_from_slice(head);
        for _ in 0..count {
            let Ok(length) = name_len(rest) else { break };
            let (name, after) = rest.split_at(length);
            mapped.extend(map(name).unwrap_or_else(|| name.to_vec()));
            rest = after;
        }
        mapped.extend_from_slice(rest);
    }

    mapped.extend_from_slice(&rdata[rdata.len() - reader.remaining_len()..]);
    mapped
}
