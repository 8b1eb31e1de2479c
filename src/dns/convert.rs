//! Converts names and records between wire form and hickory's types.

use djdns_page::{name::Name, record::RecordType};
use hickory_proto::{
    rr::{
        self, RData, Record,
        rdata::{CNAME, MX, NS, NULL, PTR, SOA},
    },
    serialize::binary::{BinDecodable, BinDecoder, BinEncodable, BinEncoder, NameEncoding},
};

/// Reads the name at the start of `wire`, and keeps its letter case.
pub(super) fn read_name(wire: &[u8]) -> Option<rr::Name> {
    rr::Name::read(&mut BinDecoder::new(wire)).ok()
}

/// The name in lower case.
pub fn from_hickory_name(name: &rr::Name) -> Option<Name> {
    let mut wire = Vec::with_capacity(name.len() + 1);
    for label in name {
        wire.push(u8::try_from(label.len()).ok()?);
        wire.extend_from_slice(label);
    }
    wire.push(0);
    Name::from_wire(&wire).ok()
}

/// The data of a record. Names that may be compressed (RFC 3597 section 4) are read, everything else is copied.
pub(super) fn to_hickory_rdata(rtype: RecordType, rdata: &[u8]) -> RData {
    let code = rr::RecordType::from(rtype.0);
    let target = || read_name(rdata);
    let read = match rtype {
        RecordType::CNAME => target().map(|name| RData::CNAME(CNAME(name))),
        RecordType::NS => target().map(|name| RData::NS(NS(name))),
        RecordType::PTR => target().map(|name| RData::PTR(PTR(name))),
        RecordType::MX => decode_exact::<MX>(rdata).map(RData::MX),
        RecordType::SOA => decode_exact::<SOA>(rdata).map(RData::SOA),
        _ if rdata.is_empty() => Some(RData::Update0(code)),
        _ => None,
    };
    read.unwrap_or_else(|| RData::Unknown { code, rdata: NULL::with(rdata.to_vec()) })
}

/// Reads a value that takes all of `wire`.
fn decode_exact<'w, T: BinDecodable<'w>>(wire: &'w [u8]) -> Option<T> {
    let mut decoder = BinDecoder::new(wire);
    let value = T::read(&mut decoder).ok()?;
    decoder.is_empty().then_some(value)
}

/// A record of class IN.
pub(super) fn to_hickory_record(
    owner: &[u8],
    rtype: RecordType,
    ttl: u32,
    rdata: &[u8],
) -> Option<Record> {
    Some(Record::from_rdata(read_name(owner)?, ttl, to_hickory_rdata(rtype, rdata)))
}

/// The wire form without name compression.
pub fn encode_uncompressed(value: &dyn BinEncodable) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut encoder = BinEncoder::new(&mut bytes);
    encoder.set_name_encoding(NameEncoding::Uncompressed);
    value.emit(&mut encoder).ok()?;
    // An encoder reserves 512 octets.
    bytes.shrink_to_fit();
    Some(bytes)
}
