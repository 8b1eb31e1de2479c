//! Validates upstream responses and keeps only the records that answer the question.
//!
//! These are the records of the queried name and of the targets of its aliases. All others are dropped, so
//! that a response cannot inject records for other names. Compressed names in record data are expanded (RFC
//! 3597 section 4), because the records are written into other messages. The module uses neither clock nor
//! socket.

use std::sync::Arc;

use djdns_page::{limits::NAME_BYTES_MAX, record::RecordType};

use crate::{
    answer::{Answer, Part, Rcode},
    layout::skip_name,
    limits::FORWARD_TTL_MAX,
    packed_name::push_record,
    query_name::{QueryName, name_len},
    source::UpstreamOrigin,
};

mod errors;

/// A question as it was sent upstream.
#[derive(Clone, Debug)]
pub struct SentQuestion {
    pub id: u16,
    /// Name, type and class. The name has random letter case (0x20).
    pub question: Vec<u8>,
}

/// Why a message is not the response to a question.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    #[error("it is not a response")]
    NoResponse,
    #[error("its message id does not match the query")]
    OtherId,
    #[error("its question section does not match the query")]
    OtherQuestion,
    #[error("it changes the letter case of the query name")]
    OtherCase,
    #[error("its records do not match the query")]
    BesideTheQuestion,
    #[error("it is a referral: this server does not resolve names for this machine")]
    Referral,
    #[error("it is malformed")]
    Malformed,
}

/// A response that matches the question.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    /// The TC bit is set: the complete response is available over TCP.
    Truncated,
    Whole(KeptResponse),
}

/// The part of a response that is kept.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeptResponse {
    pub rcode: Rcode,
    /// The AD bit: the upstream validated the answer.
    pub authentic: bool,
    pub answer: Box<[Record]>,
    /// The SOA and the denial proofs of a negative answer.
    /// A delegated server's referral has its NS records here, and then their glue.
    pub authority: Box<[Record]>,
    /// The options of the OPT record, if they have an extended error.
    pub error_options: Box<[u8]>,
    /// Whether the answer has no record of the queried type.
    pub negative: bool,
    /// The upstream that answered, once known.
    pub from: Option<Arc<str>>,
}

/// A record without compression.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// Lower-case wire form.
    pub owner: Box<[u8]>,
    pub rtype: RecordType,
    pub ttl: u32,
    pub rdata: Box<[u8]>,
}

const HEADER_BYTES: usize = 12;
/// The bit of an authoritative answer, in the third octet.
const FLAG_AA: u8 = 0x04;

/// Reads a message as the response to `asked`.
///
/// The question in the message is changed to lower case, because names in records often point into it and
/// clients should not see the random letter case.
///
/// # Errors
/// The first [`Fault`]. After [`Fault::OtherId`] and [`Fault::OtherQuestion`]
/// the genuine response may still arrive. [`Fault::OtherCase`] means a server that changes letter case, or a
/// forged response.
pub fn read(message: &mut [u8], asked: &SentQuestion) -> Result<Response, Fault> {
    match read_with_referrals(message, asked) {
        // Old servers deny a type with their NS records instead of the SOA (RFC 2308 section 2.2.1).
        Err(Fault::Referral) if message[2] & FLAG_AA != 0 => {
            Ok(Response::Whole(KeptResponse { negative: true, ..KeptResponse::default() }))
        }
        result => result,
    }
}

/// Does the same as [`read`], but NS records without an SOA are [`Fault::Referral`] even with AA.
pub(super) fn read_with_referrals(
    message: &mut [u8],
    asked: &SentQuestion,
) -> Result<Response, Fault> {
    let header = *message.first_chunk::<HEADER_BYTES>().ok_or(Fault::Malformed)?;
    // QR is set and the opcode is QUERY.
    if header[2] & 0xf8 != 0x80 {
        return Err(Fault::NoResponse);
    }
    if u16::from_be_bytes([header[0], header[1]]) != asked.id {
        return Err(Fault::OtherId);
    }
    let count = |at: usize| usize::from(u16::from_be_bytes([header[at], header[at + 1]]));
    let end = HEADER_BYTES + asked.question.len();
    match message.get(HEADER_BYTES..end).filter(|_| count(4) == 1) {
        Some(question) if question == asked.question => {}
        Some(question) if question.eq_ignore_ascii_case(&asked.question) => {
            return Err(Fault::OtherCase);
        }
        _ => return Err(Fault::OtherQuestion),
    }

    // Type and class after the name are not text.
    message[HEADER_BYTES..end.saturating_sub(4).max(HEADER_BYTES)].make_ascii_lowercase();
    let message = &*message;
    if header[2] & 0x02 != 0 {
        return Ok(Response::Truncated);
    }

    let mut at = end;
    let mut has_meta_type = false;
    let mut has_servers = false;
    let mut has_soa = false;
    let answer = read_section(message, &mut at, count(6), |rtype| {
        has_meta_type |= is_meta_type(rtype);
        true
    });
    let authority = read_section(message, &mut at, count(8), |rtype| {
        has_meta_type |= is_meta_type(rtype);
        has_servers |= rtype == RecordType::NS;
        has_soa |= rtype == RecordType::SOA;
        PROOF_TYPES.contains(&rtype)
    });
    let additional = read_section(message, &mut at, count(10), |rtype| rtype == RecordType::OPT);
    let (Some(answer), Some(authority), Some(additional)) = (answer, authority, additional) else {
        return Err(Fault::Malformed);
    };
    if has_meta_type {
        return Err(Fault::Malformed);
    }

    let extended = additional.first().map_or(0, |opt| (opt.ttl >> 24) as u16);
    let rcode = Rcode(extended << 4 | u16::from(header[3] & 0x0f));
    if rcode == Rcode::NOERROR && answer.is_empty() && has_servers && !has_soa {
        return Err(Fault::Referral);
    }

    let name = QueryName::read(&asked.question).ok_or(Fault::Malformed)?;
    let qtype = asked.question.get(name.wire().len()..).and_then(|rest| rest.first_chunk());
    let qtype = RecordType(u16::from_be_bytes(*qtype.ok_or(Fault::Malformed)?));

    // Other types at the queried name mean "no data". Filters explain a block with such a record.
    let is_about_other_names =
        !answer.is_empty() && answer.iter().all(|record| *record.owner != *name.wire());
    let names = alias_chain(&answer, name.wire());
    let answer: Box<[Record]> =
        answer.into_iter().filter(|record| is_relevant_answer(record, qtype, &names)).collect();
    if answer.is_empty() && is_about_other_names && rcode == Rcode::NOERROR {
        return Err(Fault::BesideTheQuestion);
    }

    let zones = authority_zones(&authority, &names);
    let has_queried_type = |record: &Record| record.rtype == qtype || qtype == RecordType::ANY;
    let authority = authority.into_iter().filter(|record| is_relevant_proof(record, &zones));
    let options = additional.into_iter().next().map(|opt| opt.rdata);
    let options = options.filter(|options| errors::parse_extended_errors(options).next().is_some());
    let kept = KeptResponse {
        rcode,
        authentic: header[3] & 0x20 != 0,
        negative: !answer.iter().any(has_queried_type),
        answer,
        authority: authority.collect(),
        error_options: options.unwrap_or_default(),
        from: None,
    };
    Ok(Response::Whole(kept))
}

/// The unchecked records of a response, as far as they matter below a delegation.
pub(super) struct UncheckedSections {
    /// The AA bit.
    pub is_authoritative: bool,
    pub answer: Vec<Record>,
    /// The NS records of the authority section.
    pub servers: Vec<Record>,
    /// The addresses of the additional section.
    pub addresses: Vec<Record>,
}

impl UncheckedSections {
    /// Reads a message that [`read`] has matched with `asked`.
    pub(crate) fn parse(message: &[u8], asked: &SentQuestion) -> Option<UncheckedSections> {
        let header = message.first_chunk::<HEADER_BYTES>()?;
        let count = |at: usize| usize::from(u16::from_be_bytes([header[at], header[at + 1]]));
        let is_address = |rtype| [RecordType::A, RecordType::AAAA].contains(&rtype);

        let mut at = HEADER_BYTES + asked.question.len();
        Some(UncheckedSections {
            is_authoritative: header[2] & FLAG_AA != 0,
            answer: read_section(message, &mut at, count(6), |_| true)?,
            servers: read_section(message, &mut at, count(8), |rtype| rtype == RecordType::NS)?,
            addresses: read_section(message, &mut at, count(10), is_address)?,
        })
    }
}

/// Whether a message that [`read`] has matched with `asked` has an OPT record.
pub(super) fn has_opt(message: &[u8], asked: &SentQuestion) -> bool {
    let Some(header) = message.first_chunk::<HEADER_BYTES>() else { return false };
    let count = |at: usize| usize::from(u16::from_be_bytes([header[at], header[at + 1]]));

    let mut at = HEADER_BYTES + asked.question.len();
    let records = count(6) + count(8) + count(10);
    let found = read_section(message, &mut at, records, |rtype| rtype == RecordType::OPT);
    found.is_some_and(|found| !found.is_empty())
}

/// Whether a type is a meta type, which cannot occur in answer or authority (RFC 6895 section 3.1).
fn is_meta_type(rtype: RecordType) -> bool {
    rtype == RecordType::OPT || (128..=255).contains(&rtype.0)
}

/// The name and the targets of its aliases, in order. A server that has followed them knows their end, so their number
/// has no limit but the message.
fn alias_chain(records: &[Record], name: &[u8]) -> Vec<Vec<u8>> {
    let mut names: Vec<Vec<u8>> = vec![name.to_vec()];
    while let Some(last) = names.last() {
        let alias = records
            .iter()
            .find(|record| record.rtype == RecordType::CNAME && *record.owner == last[..])
            .map(|record| record.rdata.to_ascii_lowercase());
        match alias.filter(|target| !names.contains(target)) {
            Some(target) => names.push(target),
            None => break,
        }
    }
    names
}

/// Whether a record belongs to one of these names and is an alias or has the queried type. A DNAME may also
/// be above a name. A signature counts as the type that it covers.
fn is_relevant_answer(record: &Record, qtype: RecordType, names: &[Vec<u8>]) -> bool {
    let covered = match (record.rtype, record.rdata.first_chunk()) {
        (RecordType::RRSIG, Some(covered)) => RecordType(u16::from_be_bytes(*covered)),
        (rtype, _) => rtype,
    };
    let is_asked = names.iter().any(|name| *record.owner == name[..]);
    let redirects = || names.iter().any(|name| is_below(name, &record.owner));
    match covered {
        RecordType::DNAME => is_asked || redirects(),
        RecordType::CNAME => is_asked,
        _ => is_asked && [record.rtype, covered, RecordType::ANY].contains(&qtype),
    }
}

/// The zones that may have records in the authority section. They contain one of the names, and appear as SOA
/// owner or signer (RFC 4034 section 3.1.7).
fn authority_zones(authority: &[Record], names: &[Vec<u8>]) -> Vec<Vec<u8>> {
    let zone = |record: &Record| match record.rtype {
        RecordType::SOA => Some(record.owner.to_vec()),
        RecordType::RRSIG => {
            let signer = record.rdata.get(RRSIG_SIGNER_OFFSET..)?;
            Some(signer[..name_len(signer)?].to_ascii_lowercase())
        }
        _ => None,
    };
    let is_above = |zone: &Vec<u8>| names.iter().any(|name| name == zone || is_below(name, zone));
    let mut zones: Vec<Vec<u8>> = authority.iter().filter_map(zone).filter(is_above).collect();
    zones.sort();
    zones.dedup();
    zones
}

/// Whether one of [`PROOF_TYPES`] is about a zone of the answer.
fn is_relevant_proof(record: &Record, zones: &[Vec<u8>]) -> bool {
    let is_in = |zone: &Vec<u8>| *record.owner == zone[..] || is_below(&record.owner, zone);
    match record.rtype {
        RecordType::SOA => zones.iter().any(|zone| *record.owner == zone[..]),
        _ => zones.iter().any(is_in),
    }
}

/// Offset of the signer's name in an RRSIG.
const RRSIG_SIGNER_OFFSET: usize = 18;

pub(super) fn is_below(name: &[u8], above: &[u8]) -> bool {
    let mut at = 0;
    while let Some(len @ 1..) = name.get(at).copied() {
        at += 1 + usize::from(len);
        if name.get(at..) == Some(above) {
            return true;
        }
    }
    false
}

/// The types in an authority section that a negative answer needs.
const PROOF_TYPES: [RecordType; 4] =
    [RecordType::SOA, RecordType::RRSIG, RecordType::NSEC, RecordType::NSEC3];

/// Reads the records of a section whose type `is_wanted`, and moves `at` behind it.
fn read_section(
    message: &[u8],
    at: &mut usize,
    records: usize,
    mut is_wanted: impl FnMut(RecordType) -> bool,
) -> Option<Vec<Record>> {
    let mut read = Vec::new();
    for _ in 0..records {
        let fixed = *at + skip_name(message.get(*at..)?)?;
        let head = message.get(fixed..fixed + 10)?;
        let number = |at: usize| u16::from_be_bytes([head[at], head[at + 1]]);
        let rtype = RecordType(number(0));
        let class = number(2);

        let start = fixed + 10;
        let end = start + usize::from(number(8));
        message.get(start..end)?;
        // The class of an OPT is a size.
        if is_wanted(rtype) && (class == 1 || rtype == RecordType::OPT) {
            let mut owner = read_name(message, *at)?.0;
            owner.make_ascii_lowercase();
            let ttl = u32::from_be_bytes([head[4], head[5], head[6], head[7]]);
            let rdata = read_rdata(message, start, end, rtype)?.into();
            read.push(Record { owner: owner.into(), rtype, ttl, rdata });
        }
        *at = end;
    }
    Some(read)
}

/// The parts of record data that may contain compressed names: those of RFC 3597 section 4, and others that
/// old servers compress.
enum RdataLayoutPart {
    Octets(usize),
    Text,
    Name,
}

fn rdata_layout(rtype: RecordType) -> &'static [RdataLayoutPart] {
    use RdataLayoutPart::{Name, Octets, Text};
    match rtype.0 {
        // NS, MD, MF, CNAME, MB, MG, MR, PTR, DNAME. NXT and NSEC have more data after the name.
        2..=5 | 7..=9 | 12 | 39 | 30 | 47 => &[Name],
        // SOA, MINFO, RP. SOA has more data after the names.
        6 | 14 | 17 => &[Name, Name],
        // MX, AFSDB, RT, KX.
        15 | 18 | 21 | 36 => &[Octets(2), Name],
        // PX.
        26 => &[Octets(2), Name, Name],
        // SRV.
        33 => &[Octets(6), Name],
        // NAPTR.
        35 => &[Octets(4), Text, Text, Text, Name],
        // SIG, RRSIG. The signature follows.
        24 | 46 => &[Octets(18), Name],
        _ => &[],
    }
}

fn read_rdata(message: &[u8], mut at: usize, end: usize, rtype: RecordType) -> Option<Vec<u8>> {
    let mut rdata = Vec::with_capacity(end - at);
    for field in rdata_layout(rtype) {
        let octets = match field {
            RdataLayoutPart::Octets(count) => *count,
            RdataLayoutPart::Text => 1 + usize::from(*message.get(at)?),
            RdataLayoutPart::Name => {
                let (name, next) = read_name(message, at)?;
                rdata.extend_from_slice(&name);
                at = next;
                continue;
            }
        };
        rdata.extend_from_slice(message.get(at..at + octets)?);
        at += octets;
    }

    // A name must not extend beyond the record.
    let rest = message.get(at..end)?;
    rdata.extend_from_slice(rest);
    (rdata.len() <= usize::from(u16::MAX) && has_valid_rdata_size(rtype, rest.len()))
        .then_some(rdata)
}

/// Record data with its names in lower case, as it is signed (RFC 4034 section 6.2, RFC 6840 section 5.1).
pub(super) fn canonicalize_rdata(rtype: RecordType, rdata: &[u8]) -> Vec<u8> {
    let mut data = rdata.to_vec();
    let mut at = 0;
    for field in rdata_layout(rtype).iter().filter(|_| rtype != RecordType::NSEC) {
        let Some(rest) = data.get_mut(at..) else { break };
        at += match field {
            RdataLayoutPart::Octets(count) => *count,
            RdataLayoutPart::Text => 1 + usize::from(rest.first().copied().unwrap_or_default()),
            RdataLayoutPart::Name => {
                let len = name_len(rest).unwrap_or_default();
                rest[..len].make_ascii_lowercase();
                len
            }
        };
    }
    data
}

/// Whether the data after the names has the right length. Only types with a fixed length are checked.
fn has_valid_rdata_size(rtype: RecordType, octets: usize) -> bool {
    match rtype.0 {
        // A, AAAA, and SOA after its names.
        1 => octets == 4,
        28 => octets == 16,
        6 => octets == 20,
        // NS, CNAME, PTR, MX, SRV, DNAME.
        2 | 5 | 12 | 15 | 33 | 39 => octets == 0,
        _ => true,
    }
}

/// Octets that most names have at most (choice).
const TYPICAL_NAME_BYTES: usize = 48;

/// Reads a name and returns the offset after it. Pointers have to lead backwards, which rules out loops.
fn read_name(message: &[u8], at: usize) -> Option<(Vec<u8>, usize)> {
    let mut name = Vec::with_capacity(TYPICAL_NAME_BYTES);
    let mut next = None;
    let mut from = at;
    let mut lowest = at;
    loop {
        let len = usize::from(*message.get(from)?);
        match len {
            0 => {
                name.push(0);
                return Some((name, next.unwrap_or(from + 1)));
            }
            1..=63 => {
                name.extend_from_slice(message.get(from..from + 1 + len)?);
                if name.len() >= NAME_BYTES_MAX {
                    return None;
                }
                from += 1 + len;
            }
            0xc0.. => {
                let low = usize::from(*message.get(from + 1)?);
                next.get_or_insert(from + 2);
                from = (len & 0x3f) << 8 | low;
                if from >= lowest {
                    return None;
                }
                lowest = from;
            }
            _ => return None,
        }
    }
}

impl KeptResponse {
    /// TTL of the answer: the smallest TTL of its records. For a negative answer also at most the SOA's TTL
    /// and MINIMUM (RFC 2308 section 5), and zero without an SOA.
    pub fn ttl(&self) -> u32 {
        let least = |records: &[Record]| records.iter().map(|record| record.ttl).min();
        if self.referred_zone().is_some() {
            return least(&self.authority).unwrap_or(0);
        }
        if self.is_negative() {
            let soa = self.authority.iter().find(|record| record.rtype == RecordType::SOA);
            let minimum = |soa: &Record| {
                let bytes = soa.rdata.last_chunk::<4>().copied().unwrap_or_default();
                soa.ttl.min(u32::from_be_bytes(bytes))
            };
            let aliases = least(&self.answer).unwrap_or(u32::MAX);
            return soa.map_or(0, minimum).min(aliases);
        }
        least(&self.answer).unwrap_or(0)
    }

    /// The zone that a delegated server refers to, if this is a referral.
    pub(super) fn referred_zone(&self) -> Option<&[u8]> {
        let first = self.authority.first().filter(|record| record.rtype == RecordType::NS)?;
        Some(&first.owner)
    }

    /// Subtracts the seconds that the answer spent in transit from its TTLs.
    pub fn age(&mut self, seconds: u32) {
        for record in self.answer.iter_mut().chain(&mut self.authority) {
            record.ttl = record.ttl.saturating_sub(seconds);
        }
    }

    /// Whether the name or the queried type does not exist.
    pub(crate) fn is_negative(&self) -> bool {
        self.rcode == Rcode::NXDOMAIN || self.negative || self.answer.is_empty()
    }

    /// Whether this answers the question, be it negatively.
    pub(crate) fn is_answer(&self) -> bool {
        [Rcode::NOERROR, Rcode::NXDOMAIN, Rcode::YXDOMAIN].contains(&self.rcode)
    }

    /// Approximate size in memory.
    pub fn bytes(&self) -> usize {
        let record_bytes = |record: &Record| {
            size_of::<Record>() + allocated(record.owner.len()) + allocated(record.rdata.len())
        };
        let records = self.answer.iter().chain(&self.authority).map(record_bytes).sum::<usize>();
        let options =
            if self.error_options.is_empty() { 0 } else { allocated(self.error_options.len()) };
        allocated(size_of::<KeptResponse>() + 16) + records + options
    }

    /// Builds the answer for `name`, with TTLs reduced by `age` seconds.
    pub fn answer(&self, name: &QueryName, age: u32) -> Answer<'static> {
        let ttl_max = FORWARD_TTL_MAX.as_secs() as u32;
        self.to_answer_with_ttls(name, age, |ttl| ttl.min(ttl_max).saturating_sub(age))
    }

    /// Builds the answer after its TTLs have expired, with this TTL (RFC 8767 section 4).
    pub fn stale(&self, name: &QueryName, age: u32, ttl: u32) -> Answer<'static> {
        self.to_answer_with_ttls(name, age, |_| ttl)
    }

    fn to_answer_with_ttls(
        &self,
        name: &QueryName,
        age: u32,
        ttl: impl Fn(u32) -> u32,
    ) -> Answer<'static> {
        let parts = |records: &[Record]| -> Vec<Part<'static>> {
            let same = |a: &Record, b: &Record| a.rtype == b.rtype && a.owner == b.owner;
            records.chunk_by(same).map(|set| to_answer_part(set, name, &ttl)).collect()
        };
        Answer {
            rcode: self.rcode,
            authentic: self.authentic,
            answer: parts(&self.answer),
            authority: parts(&self.authority),
            errors: self.errors_for_clients(),
            told: self.from.clone().map(|by| UpstreamOrigin { by, age }),
            ..Answer::default()
        }
    }
}

/// Heap size of an allocation: a header, and steps of 16 bytes (glibc's malloc).
pub(crate) fn allocated(bytes: usize) -> usize {
    (bytes + 8).next_multiple_of(16).max(32)
}

fn to_answer_part(set: &[Record], name: &QueryName, ttl: &impl Fn(u32) -> u32) -> Part<'static> {
    let mut records = Vec::new();
    for record in set {
        push_record(&mut records, record.rtype, ttl(record.ttl), &record.rdata);
    }
    Part {
        owner: (*set[0].owner != *name.wire()).then(|| set[0].owner.clone()),
        rtype: set[0].rtype,
        count: set.len() as u16,
        records: records.into(),
        ttl_max: u32::MAX,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn asked() -> SentQuestion {
        SentQuestion { id: 7, question: b"\x03wWw\x07eXample\0\0\x01\0\x01".to_vec() }
    }

    /// Builds a response to `asked` with these counts and sections.
    fn response(flags: [u8; 2], counts: [u8; 3], sections: &[&[u8]]) -> Vec<u8> {
        let [an, ns, ar] = counts;
        let head = [0, 7, flags[0], flags[1], 0, 1, 0, an, 0, ns, 0, ar];
        [&head[..], &asked().question, &sections.concat()].concat()
    }

    const ADDRESS: &[u8] = b"\xc0\x0c\0\x01\0\x01\0\0\x01\x2c\0\x04\xc0\0\x02\x01";
    /// www.example CNAME, with `web` and a pointer to `example`.
    const ALIAS: &[u8] = b"\xc0\x0c\0\x05\0\x01\0\0\0\x3c\0\x06\x03web\xc0\x10";
    const BAIT: &[u8] = b"\x04bank\0\0\x01\0\x01\0\0\x01\x2c\0\x04\xcb\0\x71\x01";

    fn whole(message: &[u8]) -> KeptResponse {
        match read(&mut message.to_vec(), &asked()).unwrap() {
            Response::Whole(kept) => kept,
            Response::Truncated => panic!("it is whole"),
        }
    }

    #[test]
    fn random_letter_case_is_in_no_record() {
        let kept = whole(&response([0x81, 0xa0], [1, 0, 0], &[ALIAS]));
        assert_eq!(*kept.answer[0].rdata, *b"\x03web\x07example\0");
    }

    #[test]
    fn unrelated_records_are_dropped() {
        let kept = whole(&response([0x81, 0xa0], [2, 1, 1], &[ADDRESS, BAIT, BAIT, BAIT]));
        assert_eq!(kept.answer.len(), 1);
        assert_eq!(&*kept.answer[0].owner, b"\x03www\x07example\0");
        assert_eq!((&*kept.answer[0].rdata, kept.ttl()), (&[192, 0, 2, 1][..], 300));
        assert!(kept.authentic && kept.authority.is_empty() && !kept.is_negative());
    }

    #[test]
    fn aliases_are_followed_and_expanded() {
        let target = b"\x03WEB\x07example\0\0\x01\0\x01\0\0\0\x09\0\x04\xc0\0\x02\x02";
        let kept = whole(&response([0x81, 0x80], [3, 0, 0], &[target, ALIAS, BAIT]));
        assert_eq!(kept.answer.len(), 2);
        assert_eq!(&*kept.answer[1].rdata, b"\x03web\x07example\0");
        assert_eq!(kept.ttl(), 9);
    }

    #[test]
    fn negative_ttl_comes_from_the_soa() {
        let soa = |ttl: u8, minimum: u8| {
            let data = [&b"\0\0"[..], &[0; 16], &[0, 0, 0, minimum]].concat();
            [&b"\xc0\x10\0\x06\0\x01\0\0\0"[..], &[ttl, 0, 22], &data].concat()
        };
        for (ttl, minimum, expect) in [(60, 30, 30), (20, 30, 20)] {
            let kept = whole(&response([0x81, 0x83], [0, 1, 0], &[&soa(ttl, minimum)]));
            assert_eq!(
                (kept.rcode, kept.ttl(), kept.is_negative()),
                (Rcode::NXDOMAIN, expect, true)
            );
        }
        // Without an SOA the answer is not cached.
        assert_eq!(whole(&response([0x81, 0x83], [0, 0, 0], &[])).ttl(), 0);
    }

    /// An SOA record of `owner` with empty names and numbers.
    fn soa(owner: &[u8]) -> Vec<u8> {
        [owner, b"\0\x06\0\x01\0\0\0\x3c\0\x16", &[0; 18], b"\0\0\0\x1e"].concat()
    }

    /// An RRSIG of `owner` over `covered`, signed by `signer`.
    fn signature(owner: &[u8], covered: u8, signer: &[u8]) -> Vec<u8> {
        let rdata = [&[0, covered], &[0; 16][..], signer, b"sig"].concat();
        let head = [owner, b"\0\x2e\0\x01\0\0\0\x3c\0", &[rdata.len() as u8]].concat();
        [head, rdata].concat()
    }

    #[test]
    fn only_enclosing_zones_can_deny_a_name() {
        let check = |records: &[Vec<u8>], expect: &[&[u8]]| {
            let parts: Vec<&[u8]> = records.iter().map(Vec::as_slice).collect();
            let kept = whole(&response([0x81, 0x80], [0, records.len() as u8, 0], &parts));
            let owners: Vec<&[u8]> = kept.authority.iter().map(|record| &*record.owner).collect();
            assert_eq!(owners, expect);
        };
        let example: &[u8] = b"\x07example\0";
        check(&[soa(example), soa(b"\x02ct\0")], &[example]);
        check(&[soa(b"\x05other\x07example\0")], &[]);
        check(&[soa(b"\0")], &[b"\0"]);
        // A proof inside the zone, and one about another zone. Signers of other zones do not count.
        let inside: &[u8] = b"\x01a\x07example\0";
        let proofs = [
            signature(inside, 47, example),
            signature(b"\x02ct\0", 47, example),
            signature(b"\x01a\x02ct\0", 47, b"\x02ct\0"),
        ];
        check(&proofs, &[inside]);
    }

    #[test]
    fn other_types_are_dropped_and_meta_types_refused() {
        let signed = |covered| signature(b"\xc0\x0c", covered, b"\x07example\0");
        let kept = |records: &[&[u8]]| {
            let message = response([0x81, 0x80], [records.len() as u8, 0, 0], records);
            let kept = match read(&mut message.to_vec(), &asked())? {
                Response::Whole(kept) => kept,
                Response::Truncated => panic!("it is whole"),
            };
            Ok(kept.answer.iter().map(|record| record.rtype.0).collect::<Vec<_>>())
        };
        let text = b"\xc0\x0c\0\x10\0\x01\0\0\x01\x2c\0\x02\x01a";
        assert_eq!(kept(&[ADDRESS, text, &signed(1), &signed(16)]), Ok(vec![1, 46]));
        assert_eq!(kept(&[ALIAS, &signed(5)]), Ok(vec![5, 46]));
        assert_eq!(kept(&[text]), Ok(vec![]));
        assert_eq!(kept(&[BAIT]), Err(Fault::BesideTheQuestion));
        for rtype in [41, 250] {
            let meta = [b"\0\0", &[rtype][..], b"\0\x01\0\0\0\0\0\0"].concat();
            assert_eq!(kept(&[ADDRESS, &meta]), Err(Fault::Malformed), "{rtype}");
        }
        let short = b"\xc0\x0c\0\x01\0\x01\0\0\x01\x2c\0\x02\xc0\0";
        assert_eq!(kept(&[ADDRESS, short]), Err(Fault::Malformed));
        let trailing = b"\xc0\x0c\0\x05\0\x01\0\0\0\x3c\0\x03\xc0\x10\0";
        assert_eq!(kept(&[trailing]), Err(Fault::Malformed));
    }

    /// Otherwise a response with thousands of records would take hundreds of kilobytes in the cache.
    #[test]
    fn dropped_records_take_no_memory() {
        let empty = b"\0\0\x01\0\x01\0\0\0\x3c\0\x04\xc0\0\x02\x01";
        let mut records = vec![&empty[..]; 200];
        records[7] = ADDRESS;
        let kept = whole(&response([0x81, 0x80], [200, 0, 0], &records));
        assert_eq!((kept.answer.len(), kept.negative), (1, false));
        let one = whole(&response([0x81, 0x80], [1, 0, 0], &[ADDRESS]));
        assert_eq!(kept.bytes(), one.bytes());
    }

    #[test]
    fn name_servers_with_aa_deny_the_type() {
        let server = b"\xc0\x10\0\x02\0\x01\0\0\0\x3c\0\x02\xc0\x0c";
        let kept = whole(&response([0x85, 0x80], [0, 1, 0], &[server]));
        assert!(kept.is_answer() && kept.is_negative() && kept.authority.is_empty());

        let mut referral = response([0x81, 0x80], [0, 1, 0], &[server]);
        assert_eq!(read(&mut referral, &asked()), Err(Fault::Referral));
    }

    #[test]
    fn each_mismatch_has_its_fault() {
        let good = response([0x81, 0x80], [1, 0, 0], &[ADDRESS]);
        let check = |at: usize, to: u8, expect: Fault| {
            let mut message = good.clone();
            message[at] = to;
            assert_eq!(read(&mut message.to_vec(), &asked()), Err(expect), "{at}");
        };
        check(2, 0x01, Fault::NoResponse);
        check(2, 0xa9, Fault::NoResponse);
        check(1, 8, Fault::OtherId);
        check(13, b'W', Fault::OtherCase);
        check(13, b'v', Fault::OtherQuestion);
        check(5, 0, Fault::OtherQuestion);
        check(7, 2, Fault::Malformed);
        for len in 0..good.len() {
            assert!(read(&mut good[..len].to_vec(), &asked()).is_err(), "{len}");
        }
        let cut = response([0x83, 0x80], [0, 0, 0], &[]);
        assert_eq!(read(&mut cut.to_vec(), &asked()), Ok(Response::Truncated));
    }

    #[test]
    fn pointers_must_lead_backwards() {
        let forwards = b"\xc0\x30\0\x01\0\x01\0\0\x01\x2c\0\x04\xc0\0\x02\x01";
        let message = response([0x81, 0x80], [1, 0, 0], &[forwards]);
        assert_eq!(read(&mut message.to_vec(), &asked()), Err(Fault::Malformed));
        let to_itself = b"\xc0\x1d\0\x01\0\x01\0\0\x01\x2c\0\x04\xc0\0\x02\x01";
        let message = response([0x81, 0x80], [1, 0, 0], &[to_itself]);
        assert_eq!(read(&mut message.to_vec(), &asked()), Err(Fault::Malformed));
    }

    #[test]
    fn only_dnssec_errors_are_verdicts() {
        let verdict = |rcode: u8, options: &[u8]| {
            let opt =
                [&b"\0\0\x29\x04\xd0\0\0\0\0\0"[..], &[options.len() as u8], options].concat();
            let verdict =
                whole(&response([0x81, 0x80 | rcode], [0, 0, 1], &[&opt])).validation_error();
            verdict.map(|error| (error.code, error.text.into_owned()))
        };
        let unreachable = b"\0\x0f\0\x02\0\x16";
        let expired = b"\0\x0f\0\x06\0\x07old\x1b";
        assert_eq!(verdict(2, &[&unreachable[..], expired].concat()), Some((7, "old".to_owned())));
        assert_eq!(verdict(2, unreachable), None);
        assert_eq!(verdict(2, &expired[..7]), None);
        assert_eq!(verdict(0, expired), None);
    }

    #[test]
    fn age_reduces_ttls() {
        let kept = whole(&response([0x81, 0x80], [1, 0, 0], &[ADDRESS]));
        let name = QueryName::read(b"\x03www\x07example\0").unwrap();
        let ttl = |answer: Answer<'_>| answer.answer[0].iter().map(|record| record.ttl).max();
        assert_eq!(ttl(kept.answer(&name, 100)), Some(200));
        assert_eq!(ttl(kept.answer(&name, 301)), Some(0));
        assert_eq!(ttl(kept.stale(&name, 500, 30)), Some(30));
    }
}
