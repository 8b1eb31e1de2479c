//! Transports and their limits, and what can be read from a written response.

use djdns_os::limits::UDP_ANSWER_BYTES_MAX;
use djdns_page::record::RecordType;

pub use super::response::write;
use super::{
    layout::{
        ANCOUNT_OFFSET, ARCOUNT_OFFSET, HEADER_BYTES, NSCOUNT_OFFSET, has_type, question_end,
        read_record_count, skip_name, ttl_at,
    },
    query::Query,
};
use crate::limits::UDP_ANSWER_BYTES_PLAIN;

/// Transport of a message, which limits its length.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transport {
    Udp,
    /// TCP without TLS.
    Stream,
    /// TLS (RFC 7858).
    Tls,
    /// HTTPS (RFC 8484).
    Https,
    /// QUIC (RFC 9250).
    Quic,
}

impl Transport {
    /// All of them, in the order of their declaration.
    pub const ALL: [Transport; 5] =
        [Transport::Udp, Transport::Stream, Transport::Tls, Transport::Https, Transport::Quic];

    /// The name in metrics and logs.
    pub fn word(self) -> &'static str {
        match self {
            Transport::Udp => "udp",
            Transport::Stream => "tcp",
            Transport::Tls => "dot",
            Transport::Https => "doh",
            Transport::Quic => "doq",
        }
    }

    /// Whether the transport is encrypted, so that messages are padded to hide their length.
    pub fn is_encrypted(self) -> bool {
        matches!(self, Transport::Tls | Transport::Https | Transport::Quic)
    }

    /// Whether the edns-tcp-keepalive option applies (RFC 7828). HTTP and QUIC have idle timeouts of their
    /// own.
    pub(crate) fn has_keepalive(self) -> bool {
        matches!(self, Transport::Stream | Transport::Tls)
    }

    /// Maximum length of the response in octets. Over UDP it is the client's payload size, but at least 512
    /// (RFC 6891 section 6.2.3) and at most a size that is never fragmented.
    pub fn answer_bytes_max(self, query: &Query<'_>) -> usize {
        match (self, query.edns) {
            (Transport::Udp, None) => usize::from(UDP_ANSWER_BYTES_PLAIN),
            (Transport::Udp, Some(edns)) => {
                usize::from(edns.payload.clamp(UDP_ANSWER_BYTES_PLAIN, UDP_ANSWER_BYTES_MAX))
            }
            _ => usize::from(u16::MAX),
        }
    }
}

/// An option of an OPT record (RFC 6891 section 6.1.2).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EdnsOption {
    pub code: u16,
    pub data: Vec<u8>,
}

/// Truncates a response: only the header, with TC set, and the question of `question` octets stay.
pub(super) fn truncate(response: &mut Vec<u8>, question: usize) {
    response.truncate(HEADER_BYTES + question);
    if let Some(counts) = response.get_mut(ANCOUNT_OFFSET..HEADER_BYTES) {
        counts.fill(0);
        response[FLAGS_OFFSET] |= FLAG_TC;
    }
}

const FLAGS_OFFSET: usize = 2;
const FLAG_TC: u8 = 0x02;
/// The code of extended errors (RFC 8914 section 2).
pub(super) const EDE_OPTION: u16 = 15;

/// Lifetime of a response in seconds: the smallest TTL of the answer section. For a negative answer it is at most the
/// SOA's TTL and MINIMUM (RFC 8484 section 5.1, RFC 2308 section 5). 0 without either.
pub(crate) fn smallest_ttl(response: &[u8]) -> u32 {
    let Some(mut at) = question_end(response) else { return 0 };
    for counter in [ANCOUNT_OFFSET, NSCOUNT_OFFSET] {
        let mut smallest = None;
        for _ in 0..read_record_count(response, counter) {
            let Some((mut ttl, end)) = ttl_at(response, at) else { return 0 };
            if has_type(response, at, RecordType::SOA)
                && let Some(minimum) = response[..end].last_chunk()
            {
                ttl = ttl.min(u32::from_be_bytes(*minimum));
            }
            smallest = Some(smallest.map_or(ttl, |smallest: u32| smallest.min(ttl)));
            at = end;
        }
        if let Some(ttl) = smallest {
            return ttl;
        }
    }
    0
}

/// Offset of the last record.
pub(super) fn last_record_offset(response: &[u8]) -> Option<usize> {
    let mut at = question_end(response)?;
    let counts = [ANCOUNT_OFFSET, NSCOUNT_OFFSET, ARCOUNT_OFFSET]
        .map(|counter| u32::from(read_record_count(response, counter)));
    let records: u32 = counts.iter().sum();
    for _ in 1..records {
        (_, at) = ttl_at(response, at)?;
    }
    (records > 0).then_some(at)
}

/// Offset of the TSIG record, if the message has one. The outer `None`: the records do not fill the message exactly, or
/// a TSIG record is not the last additional record (RFC 8945 section 5.2).
pub(super) fn find_tsig_offset(message: &[u8]) -> Option<Option<usize>> {
    message.get(..HEADER_BYTES)?;
    let mut at = question_end(message)?;
    let counts = [ANCOUNT_OFFSET, NSCOUNT_OFFSET, ARCOUNT_OFFSET]
        .map(|counter| u32::from(read_record_count(message, counter)));
    let mut found = None;
    for _ in 0..counts.iter().sum::<u32>() {
        if found.is_some() {
            return None;
        }
        found = has_type(message, at, RecordType::TSIG).then_some(at);
        (_, at) = ttl_at(message, at)?;
    }
    (at == message.len() && (found.is_none() || counts[2] > 0)).then_some(found)
}

/// Adds `change` to the number of additional records.
pub(super) fn adjust_additional_count(message: &mut [u8], change: i16) {
    let changed = read_record_count(message, ARCOUNT_OFFSET).saturating_add_signed(change);
    if let Some(field) = message.get_mut(ARCOUNT_OFFSET..HEADER_BYTES) {
        field.copy_from_slice(&changed.to_be_bytes());
    }
}

/// Offsets of the TTLs of all records but an OPT.
pub(super) fn ttl_offsets(response: &[u8]) -> Option<Box<[u16]>> {
    let mut at = question_end(response)?;
    let mut offsets = Vec::new();
    while at < response.len() {
        let rtype = at + skip_name(&response[at..])?;
        if response.get(rtype..rtype + 2)? != RecordType::OPT.0.to_be_bytes() {
            offsets.push(u16::try_from(rtype + 4).ok()?);
        }
        (_, at) = ttl_at(response, at)?;
    }
    Some(offsets.into())
}

/// Whether a message has the AD flag.
pub(super) fn has_ad_flag(message: &[u8]) -> bool {
    message.get(3).is_some_and(|flags| flags & 0x20 != 0)
}
