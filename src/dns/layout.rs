//! Finds the parts of a DNS message without parsing it.

use std::ops::Range;

use djdns_page::record::RecordType;

pub(super) const HEADER_BYTES: usize = 12;
/// Offsets of the header's counts.
pub(super) const QDCOUNT_OFFSET: usize = 4;
pub(super) const ANCOUNT_OFFSET: usize = 6;
pub(super) const NSCOUNT_OFFSET: usize = 8;
pub(super) const ARCOUNT_OFFSET: usize = 10;
/// Octets of a record without its owner and data.
const RECORD_FIXED_BYTES: usize = 10;

/// Length of a name that may end in a compression pointer. Pointers are not followed, so loops are harmless.
pub(super) fn skip_name(bytes: &[u8]) -> Option<usize> {
    let mut at = 0;
    loop {
        match usize::from(*bytes.get(at)?) {
            0 => return Some(at + 1),
            len if len >= 0xc0 => return (at + 2 <= bytes.len()).then_some(at + 2),
            len if len > 63 => return None,
            len => at += 1 + len,
        }
    }
}

/// Reads a record count from the header.
pub(super) fn read_record_count(response: &[u8], at: usize) -> u16 {
    response.get(at..at + 2).map_or(0, |two| u16::from_be_bytes([two[0], two[1]]))
}

/// Offset of the first record.
pub(super) fn question_end(response: &[u8]) -> Option<usize> {
    let mut at = HEADER_BYTES;
    for _ in 0..read_record_count(response, QDCOUNT_OFFSET) {
        at += skip_name(response.get(at..)?)? + 4;
    }
    Some(at)
}

/// The TTL of the record at `at`, and the offset after the record.
pub(super) fn ttl_at(response: &[u8], at: usize) -> Option<(u32, usize)> {
    let fixed = at + skip_name(response.get(at..)?)?;
    let head = response.get(fixed..)?.first_chunk::<RECORD_FIXED_BYTES>()?;
    let ttl = u32::from_be_bytes([head[4], head[5], head[6], head[7]]);
    Some((ttl, fixed + head.len() + usize::from(u16::from_be_bytes([head[8], head[9]]))))
}

pub(super) fn has_type(message: &[u8], at: usize, rtype: RecordType) -> bool {
    let field = message.get(at..).and_then(skip_name).map(|name| at + name);
    field.and_then(|at| message.get(at..at + 2)) == Some(&rtype.0.to_be_bytes())
}

/// Position of the options in a message's first OPT. The message may end before them.
pub(super) fn find_edns_options(message: &[u8]) -> Option<Range<usize>> {
    let mut at = question_end(message)?;
    let counts = [ANCOUNT_OFFSET, NSCOUNT_OFFSET, ARCOUNT_OFFSET]
        .map(|counter| u32::from(read_record_count(message, counter)));
    for _ in 0..counts.iter().sum::<u32>() {
        let (_, end) = ttl_at(message, at)?;
        if has_type(message, at, RecordType::OPT) {
            return Some(at + skip_name(&message[at..])? + RECORD_FIXED_BYTES..end);
        }
        at = end;
    }
    None
}
