//! An answer as a hickory message, cut to the length that the client accepts.
//!
//! Records that do not fit are left out one by one, and TC is set. Additional records are left out first, as whole sets.
//!
//! Addresses keep the order that the page or the upstream gives them, and are not rotated. The length counts after compression, which
//! covers owners, and the names in CNAME, MX, NS, PTR and SOA records.

use djdns_os::limits::UDP_ANSWER_BYTES_MAX;
use djdns_page::record::RecordType;
use hickory_proto::{
    ProtoError,
    op::{Edns, EmitAndCount, MessageType, Metadata, OpCode, ResponseCode, emit_message_parts},
    rr::{Name, RData, Record, rdata::opt::EdnsOption::Unknown},
    serialize::binary::{BinDecoder, BinEncodable, BinEncoder},
};
use hickory_server::zone_handler::{MessageResponse, MessageResponseBuilder, Queries};

use super::{
    answer::{Answer, Part},
    convert::{read_name, to_hickory_rdata},
    query::{PADDING_OPTION, Query},
    query_name::name_len,
    source::Source,
    wire::{EDE_OPTION, EdnsOption, Transport},
};
use crate::limits::DNS_PADDING_BLOCK;

mod long;

pub(super) use long::COMPRESSED_NAMES_MAX;
use long::{RawQuestionSection, RecordSection, SHORT_RECORDS_MAX};

const HEADER_BYTES: usize = 12;
/// Octets of an OPT without options.
const EMPTY_OPT_BYTES: usize = 11;
/// Octets of a record without its owner and data.
const RECORD_FIXED_BYTES: usize = 10;
/// Octets of an option without its data.
const OPTION_HEADER_BYTES: usize = 4;
/// Name suffixes that later names can point to. hickory's encoder keeps 64, and the response builder takes one place.
const BUILDER_SUFFIXES_MAX: usize = 63;

/// The response to a query.
pub(super) struct DnsResponse {
    metadata: Metadata,
    answer: Vec<Record>,
    authority: Vec<Record>,
    additional: Vec<Record>,
    edns: Option<Edns>,
    /// Whether it has so many records or octets that only [`DnsResponse::to_wire`] surely fits them into the client's size.
    is_long: bool,
    /// Upper bound of the different suffixes of its names.
    suffixes: usize,
    pub(super) source: Source,
}

impl DnsResponse {
    /// Converts an answer. If the client uses EDNS, `options` come before the extended errors.
    pub(super) fn new(
        query: &Query<'_>,
        answer: &Answer<'_>,
        transport: Transport,
        options: &[EdnsOption],
    ) -> DnsResponse {
        let mut metadata =
            Metadata::new(query.id, MessageType::Response, OpCode::from_u8(query.opcode));
        metadata.authoritative = answer.authoritative;
        metadata.recursion_desired = query.recursion_desired;
        metadata.recursion_available = answer.recursive && query.is_question();
        metadata.checking_disabled = query.checking_disabled;
        metadata.response_code =
            ResponseCode::from((answer.rcode.0 >> 4) as u8, (answer.rcode.0 & 15) as u8);
        let question = query.question.as_ref();
        let asked = question.map_or(&[0][..], |question| question.path.wire());
        let max = transport.answer_bytes_max(query);
        let mut free_bytes = max - HEADER_BYTES - question.map_or(0, |question| question.raw.len());
        let edns = query.edns.map(|edns| {
            free_bytes -= EMPTY_OPT_BYTES;
            let is_padded = transport.is_encrypted() && edns.padded;
            build_opt(edns.dnssec_ok, options, answer, is_padded, &mut free_bytes)
        });
        let read = |parts: &[Part<'_>]| {
            let count = parts.iter().map(|part| usize::from(part.count)).sum();
            // A record takes a quarter of a kilobyte, and an iterator would reserve space for four.
            let mut records = Vec::with_capacity(count);
            parts.iter().for_each(|part| append_hickory_records(part, asked, &mut records));
            records
        };
        let needed: usize =
            answer.additional[..answer.needed].iter().map(|part| usize::from(part.count)).sum();
        let parts = answer.answer.iter().chain(&answer.authority).chain(&answer.additional);
        let records: usize = parts.clone().map(|part| usize::from(part.count)).sum();
        let octets_max: usize = parts.clone().map(|part| max_encoded_len(part, asked.len())).sum();
        let surely_fits = octets_max <= free_bytes;
        let mut response = DnsResponse {
            metadata,
            answer: read(&answer.answer),
            authority: read(&answer.authority),
            additional: read(&answer.additional),
            edns,
            is_long: records > SHORT_RECORDS_MAX || !surely_fits,
            suffixes: count_labels(asked) + parts.map(count_compressible_labels).sum::<usize>(),
            source: answer.source,
        };
        if !surely_fits {
            response.truncate_to_fit(asked, free_bytes, needed);
        }
        response
    }

    /// Sets AD.
    pub(super) fn with_ad_flag(mut self, has_ad: bool) -> DnsResponse {
        self.metadata.authentic_data = has_ad;
        self
    }

    /// Whether TC is set.
    pub(super) fn is_truncated(&self) -> bool {
        self.metadata.truncation
    }

    /// Whether [`DnsResponse::to_wire`] may compress more names than hickory's response builder.
    pub(super) fn has_many_names(&self) -> bool {
        self.is_long || self.suffixes > BUILDER_SUFFIXES_MAX
    }

    /// Leaves out what does not fit into `free_bytes` after the question. The first `needed` additional records are
    /// glue that a resolver cannot do without (RFC 9471).
    fn truncate_to_fit(&mut self, asked: &[u8], free_bytes: usize, needed: usize) {
        // hickory compresses only names of the same spelling, and the owner after an alias is in lower case.
        for record in &mut self.answer {
            if let RData::CNAME(target) = &mut record.data {
                target.0 = target.0.to_lowercase();
            }
        }

        let mut bytes = Vec::new();
        let mut encoder = new_primed_encoder(&mut bytes, read_name(asked).as_ref());
        // The question's type and class, so that names have the offsets that they will have in the message.
        let _ = encoder.emit_u32(0);
        let limit = encoder.offset() + free_bytes;

        for section in [&mut self.answer, &mut self.authority] {
            if self.metadata.truncation {
                section.clear();
                continue;
            }
            let fitting = RecordSection(section).emit_up_to_limit(&mut encoder, limit);
            self.metadata.truncation = fitting < section.len();
            section.truncate(fitting);
        }
        if self.metadata.truncation {
            return self.additional.clear();
        }

        let fitting = RecordSection(&self.additional).emit_up_to_limit(&mut encoder, limit);
        let is_one_set = |record: &Record, other: &Record| {
            record.name == other.name && record.record_type() == other.record_type()
        };
        let mut kept = 0;
        for set in self.additional.chunk_by(is_one_set) {
            if kept + set.len() > fitting {
                break;
            }
            kept += set.len();
        }
        self.additional.truncate(kept);
        // The referral is usable without this glue. A resolver that needs it asks again over TCP.
        self.metadata.truncation = kept < needed;
    }

    /// The message from hickory-server's response builder.
    pub(super) fn build_hickory_message<'q>(
        &'q self,
        queries: &'q Queries,
    ) -> MessageResponse<
        'q,
        'q,
        impl Iterator<Item = &'q Record> + Send + 'q,
        impl Iterator<Item = &'q Record> + Send + 'q,
        impl Iterator<Item = &'q Record> + Send + 'q,
        impl Iterator<Item = &'q Record> + Send + 'q,
    > {
        MessageResponseBuilder::new(queries, self.edns.as_ref()).build(
            self.metadata,
            &self.answer,
            &self.authority,
            [],
            &self.additional,
        )
    }

    /// Writes the message as the response to this query.
    pub(super) fn to_wire(&self, query: &Query<'_>) -> Vec<u8> {
        let raw = query.question.as_ref().map_or(&[][..], |question| question.raw);
        let asked = query.question.as_ref().and_then(|question| read_name(question.path.wire()));
        let sections = [&self.answer, &self.authority, &self.additional];
        let question = (raw, asked.as_ref());
        let edns = self.edns.as_ref();
        let written = match self.is_long {
            true => emit_message(
                &self.metadata,
                question,
                sections.map(|records| RecordSection(records)),
                edns,
            ),
            false => {
                emit_message(&self.metadata, question, sections.map(|records| records.iter()), edns)
            }
        };
        written.unwrap_or_default()
    }
}

/// An empty question section.
pub(super) fn empty_question_section() -> Option<Queries> {
    Queries::read(&mut BinDecoder::new(&[]), 0).ok()
}

/// Writes a message that has records in its answer section alone: part of a zone transfer, or a NOTIFY. Names are
/// compressed against the question as it is spelled, so that names in record data keep their case.
pub(super) fn write_answer_only_message(
    metadata: &Metadata,
    question: &[u8],
    answers: &[Record],
    edns: Option<&Edns>,
) -> Result<Vec<u8>, ProtoError> {
    let sections = [answers, &[], &[]].map(<[Record]>::iter);
    emit_message(metadata, (question, read_name(question).as_ref()), sections, edns)
}

/// Writes a message with the question as it was received. Later names point to the question if they end in `asked`.
fn emit_message(
    metadata: &Metadata,
    (question, asked): (&[u8], Option<&Name>),
    [mut answer, mut authority, mut additional]: [impl EmitAndCount; 3],
    edns: Option<&Edns>,
) -> Result<Vec<u8>, ProtoError> {
    let (_, bytes) = encode_and_pad(asked, edns, |encoder| {
        emit_message_parts(
            metadata,
            &mut RawQuestionSection(question),
            &mut answer,
            &mut authority,
            &mut additional,
            edns,
            None,
            encoder,
        )
    })?;
    Ok(bytes)
}

/// Lets `emit` write a message whose names are compressed against `asked`, and pads the message if its OPT asks for that.
pub(super) fn encode_and_pad<T>(
    asked: Option<&Name>,
    edns: Option<&Edns>,
    emit: impl FnOnce(&mut BinEncoder<'_>) -> Result<T, ProtoError>,
) -> Result<(T, Vec<u8>), ProtoError> {
    let mut bytes = Vec::with_capacity(512);
    let mut encoder = new_primed_encoder(&mut bytes, asked);
    encoder.set_offset(0);
    let header = emit(&mut encoder)?;

    if let Some(options) = edns.and_then(padded_options_len) {
        pad_message(&mut bytes, options);
    }
    Ok((header, bytes))
}

/// An encoder that has written the queried name after the header. hickory 0.26.3 itself does not compress owner names
/// against the question.
fn new_primed_encoder<'b>(bytes: &'b mut Vec<u8>, asked: Option<&Name>) -> BinEncoder<'b> {
    bytes.resize(HEADER_BYTES, 0);
    let mut encoder = BinEncoder::new(bytes);
    encoder.set_offset(HEADER_BYTES);
    // A name is shorter than any limit of the encoder.
    let _ = asked.map(|name| name.emit(&mut encoder));
    encoder
}

/// Pads a message to a multiple of the block length (RFC 8467 section 4.1). It ends with an empty padding option, in an
/// OPT with `options` octets of them.
fn pad_message(bytes: &mut Vec<u8>, options: usize) {
    let padded = bytes.len().next_multiple_of(DNS_PADDING_BLOCK).min(u16::MAX.into());
    let padding = padded - bytes.len();
    let own = bytes.len() - 2;
    let all = bytes.len() - options - 2;
    for (at, len) in [(own, padding), (all, options + padding)] {
        bytes[at..at + 2].copy_from_slice(&(len as u16).to_be_bytes());
    }
    bytes.resize(padded, 0);
}

/// Octets of the options, if they end with padding.
fn padded_options_len(edns: &Edns) -> Option<usize> {
    let options = edns.options().as_ref();
    matches!(options.last(), Some((_, Unknown(PADDING_OPTION, _)))).then(|| {
        options.iter().map(|(_, option)| OPTION_HEADER_BYTES + usize::from(option.len())).sum()
    })
}

/// Upper bound of the octets that these records take.
fn max_encoded_len(part: &Part<'_>, asked: usize) -> usize {
    let owner = part.owner.as_ref().map_or(asked, |owner| owner.len());
    usize::from(part.count) * (owner + RECORD_FIXED_BYTES) + part.records.len()
}

/// The labels in the owner of these records, and in the names of their data that are compressed.
fn count_compressible_labels(part: &Part<'_>) -> usize {
    let in_data = |rdata: &[u8]| match part.rtype {
        RecordType::CNAME | RecordType::NS | RecordType::PTR => count_labels(rdata),
        RecordType::MX => rdata.get(2..).map_or(0, count_labels),
        RecordType::SOA => {
            let mailbox = name_len(rdata).and_then(|len| rdata.get(len..));
            count_labels(rdata) + mailbox.map_or(0, count_labels)
        }
        _ => 0,
    };
    let in_owner = part.owner.as_deref().map_or(0, count_labels);
    in_owner + part.iter().map(|record| in_data(record.rdata)).sum::<usize>()
}

fn count_labels(mut name: &[u8]) -> usize {
    let mut labels = 0;
    while let [length @ 1..=u8::MAX, rest @ ..] = name {
        name = rest.get(usize::from(*length)..).unwrap_or_default();
        labels += 1;
    }
    labels
}

fn append_hickory_records(part: &Part<'_>, asked: &[u8], to: &mut Vec<Record>) {
    // Names in a view are valid, so this never fails.
    let Some(name) = read_name(part.owner.as_deref().unwrap_or(asked)) else { return };
    let record = |record: super::packed_name::Record<'_>| {
        Record::from_rdata(name.clone(), record.ttl, to_hickory_rdata(part.rtype, record.rdata))
    };
    to.extend(part.iter().map(record));
}

/// The OPT with these options, and then the extended errors (RFC 8914 section 2), as far as there is space.
fn build_opt(
    dnssec_ok: bool,
    options: &[EdnsOption],
    answer: &Answer<'_>,
    is_padded: bool,
    free_bytes: &mut usize,
) -> Edns {
    let mut edns = Edns::new();
    edns.set_max_payload(UDP_ANSWER_BYTES_MAX).set_version(0).set_dnssec_ok(dnssec_ok);
    let mut push = |code: u16, data: Vec<u8>| {
        if let Some(left) = free_bytes.checked_sub(OPTION_HEADER_BYTES + data.len()) {
            *free_bytes = left;
            edns.options_mut().insert(Unknown(code, data));
        }
    };
    for option in options {
        push(option.code, option.data.clone());
    }
    for error in &answer.errors {
        push(EDE_OPTION, [&error.code.to_be_bytes()[..], error.text.as_bytes()].concat());
    }
    if is_padded {
        push(PADDING_OPTION, Vec::new());
    }
    edns
}

/// Writes the whole response to `query`.
pub fn write(query: &Query<'_>, answer: &Answer<'_>, transport: Transport) -> Vec<u8> {
    write_with(query, answer, transport, &[])
}

/// Writes the whole response to `query`. If the client uses EDNS, `options` come before the extended errors.
pub(crate) fn write_with(
    query: &Query<'_>,
    answer: &Answer<'_>,
    transport: Transport,
    options: &[EdnsOption],
) -> Vec<u8> {
    DnsResponse::new(query, answer, transport, options)
        .with_ad_flag(answer.has_ad_flag(query, true))
        .to_wire(query)
}
