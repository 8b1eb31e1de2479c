//! A query: its question, its EDNS options, and what is wrong with it.
//!
//! hickory parses the message. Only fields that an answer depends on are kept. The question keeps its original spelling
//! (RFC 4343).
//!
//! Queries of other classes than IN and ANY are refused. A client subnet (RFC 7871) is ignored, and is not sent to the upstreams.

use std::net::{Ipv4Addr, SocketAddr};

use djdns_page::record::RecordType;
use hickory_proto::rr::{DNSClass, rdata::opt::EdnsOption};
use hickory_server::{net::xfer::Protocol, server::Request};

use super::{
    answer::Rcode,
    cookie::{self, Cookie},
    layout,
    query_name::QueryName,
};

/// A message that must be answered.
#[derive(Clone, Debug)]
pub struct Query<'q> {
    pub id: u16,
    /// OPCODE as sent, 0 to 15.
    pub opcode: u8,
    /// RD, which the response copies (RFC 1035 section 4.1.1). Like CD it is used only for standard queries.
    pub recursion_desired: bool,
    /// CD, which the response copies (RFC 4035 section 3.2.2).
    pub checking_disabled: bool,
    /// The question. `None` if `fault` says why, or if the opcode has no question section.
    pub question: Option<Question<'q>>,
    /// The OPT record (RFC 6891).
    pub edns: Option<Edns>,
    /// Why the message cannot be answered, whatever its question is.
    pub fault: Option<Fault>,
}

/// Errors in a message for which the response is always an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The opcode is not that of a standard query.
    Opcode,
    /// The message is cut short, or has a record in a wrong place.
    Form,
    /// It has no question, or more than one (RFC 9619).
    Questions,
    /// An EDNS option has a wrong length (RFC 6891 section 7, RFC 7873 section 5.2.2).
    Option,
    /// The EDNS version is not supported (RFC 6891 section 6.1.3).
    Version,
}

impl Fault {
    /// The response code for this error.
    pub fn rcode(self) -> Rcode {
        match self {
            Fault::Opcode => Rcode::NOTIMP,
            Fault::Form | Fault::Questions | Fault::Option => Rcode::FORMERR,
            Fault::Version => Rcode::BADVERS,
        }
    }

    /// The text of the extended error.
    pub fn text(self) -> &'static str {
        match self {
            Fault::Opcode => "only standard queries are answered",
            Fault::Form => "the message is malformed",
            Fault::Questions => "a query must have exactly one question",
            Fault::Option => "an EDNS option has a wrong length",
            Fault::Version => "only EDNS version 0 is supported",
        }
    }
}

/// The question section of a query.
#[derive(Clone, Debug)]
pub struct Question<'q> {
    /// Name, type and class exactly as they were sent.
    pub raw: &'q [u8],
    pub path: QueryName,
    pub qtype: RecordType,
    pub class: u16,
}

impl Question<'_> {
    /// Whether the question asks for records of class IN. Class ANY includes them (RFC 1035 section 3.2.5).
    pub fn includes_class_in(&self) -> bool {
        matches!(DNSClass::from(self.class), DNSClass::IN | DNSClass::ANY)
    }
}

/// Content of an OPT record (RFC 6891 section 6.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Edns {
    /// The client's UDP payload size, in octets.
    pub payload: u16,
    pub version: u8,
    /// DO, which the response copies (RFC 3225).
    pub dnssec_ok: bool,
    /// The first COOKIE option (RFC 7873 section 5.2).
    pub cookie: Option<Cookie>,
    pub keepalive: Keepalive,
    /// The query is padded, so the response is padded too (RFC 7830 section 4).
    pub padded: bool,
    /// An option has a wrong length. Its content is ignored.
    malformed: bool,
}

/// Whether the client asks how long an idle connection is kept (RFC 7828).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keepalive {
    NotAsked,
    Asked,
    /// The option has data, which is allowed only in a response (RFC 7828 section 3.2.1).
    Malformed,
}

/// Code of the edns-tcp-keepalive option (RFC 7828 section 3.1).
pub(crate) const KEEPALIVE_OPTION: u16 = 11;
/// Code of the padding option (RFC 7830 section 3).
pub(crate) const PADDING_OPTION: u16 = 12;
/// Code of the client subnet option (RFC 7871 section 6).
const SUBNET_OPTION: u16 = 8;
/// An option code without a meaning (RFC 6891 section 9).
const RESERVED_OPTION: u16 = 65_535;
const HEADER_BYTES: usize = 12;
const OPCODE_QUERY: u8 = 0;
const OPCODE_UPDATE: u8 = 5;

impl<'q> Query<'q> {
    /// Parses a message. `None` when it must not be answered: it is shorter than a header, or it is a
    /// response, and answering those could make two servers answer each other for ever.
    pub fn read(bytes: &'q [u8]) -> Option<Query<'q>> {
        let anywhere = SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0));
        let request = parse_request(bytes, anywhere, Protocol::Udp);
        Query::from_request(bytes, request.as_ref())
    }

    /// Does the same for a message that hickory has parsed already; `None`: it could not.
    pub(super) fn from_request(bytes: &'q [u8], request: Option<&Request>) -> Option<Query<'q>> {
        let header = bytes.first_chunk::<HEADER_BYTES>()?;
        if header[2] & 0x80 != 0 {
            return None;
        }
        let mut query = Query {
            id: u16::from_be_bytes([header[0], header[1]]),
            opcode: header[2] >> 3 & 0x0f,
            recursion_desired: false,
            checking_disabled: false,
            question: None,
            edns: None,
            fault: None,
        };
        if query.is_question() {
            query.recursion_desired = header[2] & 0x01 != 0;
            query.checking_disabled = header[3] & 0x10 != 0;
        }
        let is_whole = query.read_sections(header, &bytes[HEADER_BYTES..], request).is_some();
        let questions = u16::from_be_bytes([header[4], header[5]]);
        query.fault = if !query.is_question() {
            Some(Fault::Opcode)
        } else if !is_whole {
            Some(if questions > 1 { Fault::Questions } else { Fault::Form })
        } else if query.edns.is_some_and(|edns| edns.version != 0) {
            Some(Fault::Version)
        } else if query.edns.is_some_and(|edns| edns.malformed) {
            Some(Fault::Option)
        } else if questions == 0 {
            Some(Fault::Questions)
        } else {
            None
        };
        Some(query)
    }

    /// A standard query with one question, which the fast path has parsed.
    pub(super) fn from_parts(
        header: &[u8; HEADER_BYTES],
        question: Question<'q>,
        edns: Option<Edns>,
    ) -> Query<'q> {
        Query {
            id: u16::from_be_bytes([header[0], header[1]]),
            opcode: OPCODE_QUERY,
            recursion_desired: header[2] & 0x01 != 0,
            checking_disabled: header[3] & 0x10 != 0,
            question: Some(question),
            edns,
            fault: None,
        }
    }

    /// Whether this is a standard query (opcode 0).
    pub fn is_question(&self) -> bool {
        self.opcode == OPCODE_QUERY
    }

    /// Whether this is a dynamic update (RFC 2136). Its zone section is read as the question.
    pub fn is_update(&self) -> bool {
        self.opcode == OPCODE_UPDATE
    }

    /// Whether this asks for a zone transfer.
    pub fn is_transfer(&self) -> bool {
        let qtype = self.question.as_ref().map(|question| question.qtype);
        self.is_question() && matches!(qtype, Some(RecordType::AXFR | RecordType::IXFR))
    }

    /// The same query, whose question is stored in `raw`. This lets a query outlive its message.
    pub(super) fn with_question_bytes<'r>(&self, raw: &'r [u8]) -> Query<'r> {
        let Query { id, opcode, recursion_desired, checking_disabled, edns, fault, .. } = *self;
        let question = self.question.as_ref().map(|question| {
            let Question { path, qtype, class, .. } = *question;
            Question { raw, path, qtype, class }
        });
        Query { id, opcode, recursion_desired, checking_disabled, question, edns, fault }
    }

    /// Takes over question and OPT. `None` where the message is malformed.
    ///
    /// hickory tolerates an OPT that is not at the root (RFC 6891 section 6.1.1) and options that are cut short. That is
    /// checked here for messages with one additional record. Octets after the last record are ignored, as by other servers.
    fn read_sections(
        &mut self,
        header: &[u8; HEADER_BYTES],
        mut rest: &'q [u8],
        request: Option<&Request>,
    ) -> Option<()> {
        match header[4..6] {
            [0, 0] => {}
            [0, 1] => {
                let (question, after) = read_question(rest)?;
                self.question = Some(question);
                rest = after;
            }
            // More than one question (RFC 9619).
            _ => return None,
        }
        let edns = request.and_then(|request| request.edns.as_ref());
        if header[6..10] != [0; 4] || header[10] != 0 || header[11] > 1 {
            self.edns = edns.map(Edns::from_hickory);
            return request.map(|_| ());
        }
        if header[11] == 0 {
            return Some(());
        }
        let Some((opt, options)) = read_opt(rest) else {
            return request.filter(|_| edns.is_none()).map(|_| ());
        };
        self.edns = Some(match edns {
            Some(edns) => {
                let edns = Edns::from_hickory(edns);
                Edns { malformed: edns.malformed || !are_options_complete(options), ..edns }
            }
            // hickory refuses the whole message because of one option.
            None => opt,
        });
        Some(())
    }
}

/// Parses a message with hickory.
pub(super) fn parse_request(
    message: &[u8],
    from: SocketAddr,
    protocol: Protocol,
) -> Option<Request> {
    let parse = |bytes| Request::from_bytes(bytes, from, protocol).ok();
    // hickory refuses a message whose client subnet it cannot read, such as one of family 0. No answer depends on it.
    parse(message.to_vec()).or_else(|| parse(hide_client_subnet(message)?))
}

/// A copy of a message in which client subnets are unknown options. `None` if it has none.
fn hide_client_subnet(message: &[u8]) -> Option<Vec<u8>> {
    let options = layout::find_edns_options(message)?;
    let mut copy = message.to_vec();
    let mut at = options.start;
    while let Some(head) = copy.get_mut(at..options.end).and_then(<[u8]>::first_chunk_mut::<4>) {
        if head[..2] == SUBNET_OPTION.to_be_bytes() {
            head[..2].copy_from_slice(&RESERVED_OPTION.to_be_bytes());
        }
        at += head.len() + usize::from(u16::from_be_bytes([head[2], head[3]]));
    }
    (copy != message).then_some(copy)
}

fn read_question(bytes: &[u8]) -> Option<(Question<'_>, &[u8])> {
    // A compression pointer is invalid here, since no name comes before the question.
    let path = QueryName::read(bytes)?;
    let (raw, rest) = bytes.split_at_checked(path.wire().len() + 4)?;
    let (qtype, class) = raw[path.wire().len()..].split_at(2);
    let number = |bytes: &[u8]| u16::from_be_bytes([bytes[0], bytes[1]]);
    let question = Question { raw, path, qtype: RecordType(number(qtype)), class: number(class) };
    Some((question, rest))
}

/// Reads an OPT, and returns its options. They count as malformed.
fn read_opt(record: &[u8]) -> Option<(Edns, &[u8])> {
    let (head, rest) = record.split_first_chunk::<11>()?;
    let [0, 0, 41, high, low, _, version, flags, _, len_high, len_low] = *head else { return None };
    let options = rest.get(..usize::from(u16::from_be_bytes([len_high, len_low])))?;
    let payload = u16::from_be_bytes([high, low]);
    let dnssec_ok = flags & 0x80 != 0;
    let cookie = None;
    let keepalive = Keepalive::NotAsked;
    let edns =
        Edns { payload, version, dnssec_ok, cookie, keepalive, padded: false, malformed: true };
    Some((edns, options))
}

/// Whether no option is cut short.
fn are_options_complete(mut options: &[u8]) -> bool {
    while let Some((head, rest)) = options.split_first_chunk::<4>() {
        match rest.get(usize::from(u16::from_be_bytes([head[2], head[3]]))..) {
            Some(rest) => options = rest,
            None => return false,
        }
    }
    options.is_empty()
}

impl Edns {
    /// An OPT of version 0 with at most a cookie.
    pub(super) fn with_cookie(payload: u16, dnssec_ok: bool, cookie: Option<Cookie>) -> Edns {
        let keepalive = Keepalive::NotAsked;
        Edns { payload, version: 0, dnssec_ok, cookie, keepalive, padded: false, malformed: false }
    }

    fn from_hickory(edns: &hickory_proto::op::Edns) -> Edns {
        let mut read = Edns {
            payload: edns.max_payload(),
            version: edns.version(),
            dnssec_ok: edns.flags().dnssec_ok,
            cookie: None,
            keepalive: Keepalive::NotAsked,
            padded: false,
            malformed: false,
        };
        for (_, option) in edns.options().as_ref() {
            match option {
                // Only the first cookie counts (RFC 7873 section 5.2).
                EdnsOption::Unknown(cookie::OPTION, data) if read.cookie.is_none() => {
                    read.cookie = Cookie::read(data);
                    read.malformed |= read.cookie.is_none();
                }
                EdnsOption::Unknown(KEEPALIVE_OPTION, data) if data.is_empty() => {
                    read.keepalive = Keepalive::Asked;
                }
                EdnsOption::Unknown(KEEPALIVE_OPTION, _) => read.keepalive = Keepalive::Malformed,
                EdnsOption::Unknown(PADDING_OPTION, _) => read.padded = true,
                _ => {}
            }
        }
        read
    }
}
