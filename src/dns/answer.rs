//! The answer to a query: response code, record sets and extended errors.
//!
//! An answer borrows the record sets of the view. `lookup` makes it, [`super::wire`] writes it as a
//! message, and [`super::Face`] passes it to hickory-server.

use std::borrow::Cow;

use djdns_base::id::Id;
use djdns_page::{name::Name, record::RecordType};

pub use super::rcode::Rcode;
use super::{
    local::Asker,
    packed_name::{Prebuilt, Record, push_record, records},
    query::Query,
    query_name::{QueryName, name_len},
    source::{Source, UpstreamOrigin},
};
use crate::limits::EDE_TEXT_BYTES_MAX;

/// The answer to one query.
#[derive(Clone, Debug, Default)]
pub struct Answer<'v> {
    pub rcode: Rcode,
    /// AA: the queried name is answered from a page, and not by a referral.
    pub authoritative: bool,
    /// AD: the records are validated by DNSSEC, or sealed in a page (T8). A response has the flag only if the client
    /// asks for it, and nothing is left `outside`.
    pub authentic: bool,
    /// RA: this server resolves names outside the pages.
    pub recursive: bool,
    pub answer: Vec<Part<'v>>,
    pub authority: Vec<Part<'v>>,
    pub additional: Vec<Part<'v>>,
    /// Number of leading record sets in `additional` that a referral needs: glue below the zone cut. If they
    /// do not fit, TC is set (RFC 9471 section 3).
    pub needed: usize,
    /// Extended errors (RFC 8914), for clients that use EDNS.
    pub errors: Vec<ExtendedError>,
    /// The name to forward: the queried name, or the target of an alias that leads out of the pages.
    pub outside: Option<QueryName>,
    /// The page that is authoritative for a name on the way, and is not held here.
    pub lacking: Option<MissingPage>,
    pub source: Source,
    /// The upstream resolver that the answer comes from.
    pub told: Option<UpstreamOrigin>,
    /// For whom the names behind the aliases are looked up.
    pub asker: Asker,
}

/// A page that a link or an anchor leads to, and that is not held here.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MissingPage {
    pub page: Id,
    /// The name that the page must have (P6).
    pub name: Name,
}

/// One record set of an answer.
#[derive(Clone, Debug)]
pub struct Part<'v> {
    /// The owner in lower-case wire form; `None` is the name in the question.
    pub owner: Option<Box<[u8]>>,
    pub rtype: RecordType,
    pub count: u16,
    /// The records in prebuilt form.
    pub records: Cow<'v, [u8]>,
    /// Upper limit for the TTLs, in seconds.
    pub ttl_max: u32,
}

/// An extended error: a code and a text (RFC 8914).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExtendedError {
    pub code: u16,
    pub text: Cow<'static, str>,
}

impl ExtendedError {
    /// Whether the error marks an answer that may be outdated (T6).
    pub fn is_stale(&self) -> bool {
        [EDE_STALE, EDE_STALE_NXDOMAIN].contains(&self.code)
    }
}

pub const EDE_OTHER: u16 = 0;
pub(super) const EDE_STALE: u16 = 3;
pub(super) const EDE_CACHED_ERROR: u16 = 13;
pub(super) const EDE_NOT_READY: u16 = 14;
pub(super) const EDE_BLOCKED: u16 = 15;
pub const EDE_PROHIBITED: u16 = 18;
pub(super) const EDE_STALE_NXDOMAIN: u16 = 19;
pub(super) const EDE_NO_REACHABLE_AUTHORITY: u16 = 22;
pub(super) const EDE_NOT_AUTHORITATIVE: u16 = 20;
pub const EDE_NOT_SUPPORTED: u16 = 21;
/// This server made the answer itself (IANA registry of extended DNS errors).
pub(super) const EDE_SYNTHESIZED: u16 = 29;
pub(super) const EDE_INVALID_TYPE: u16 = 30;

pub const CLASS_IN: u16 = 1;
/// Text of the extended error for a page that may be outdated (T6).
pub(super) const STALE_PAGE_TEXT: &str =
    "this page may be outdated: too few nodes confirm its version";
/// Text of the extended error for a name outside the pages, by servers without a resolver.
pub const NOT_ASKED: &str = "no page has this name, and the query is not forwarded upstream";
/// The pseudo-type NXNAME. It exists neither in records nor in queries (RFC 9824 section 3.5).
pub(super) const NXNAME: RecordType = RecordType(128);

impl<'v> Answer<'v> {
    /// Appends the answer for `name`, to which the aliases in `self` lead. AD stays only if both parts were
    /// validated.
    #[must_use]
    pub(crate) fn followed_by(mut self, found: Answer<'v>, name: &QueryName) -> Answer<'v> {
        let named =
            |part: Part<'v>| Part { owner: part.owner.or(Some(name.wire().into())), ..part };
        (self.rcode, self.source, self.told) = (found.rcode, found.source, found.told);
        self.lacking = found.lacking;
        self.authentic &= found.authentic;
        self.needed += if self.additional.is_empty() { found.needed } else { 0 };
        self.additional.extend(found.additional.into_iter().map(named));
        self.answer.extend(found.answer.into_iter().map(named));
        self.authority.extend(found.authority.into_iter().map(named));
        self.errors.extend(found.errors);
        self
    }

    /// The refusal that a DNS client gets instead of a link. A link has a page id, with which the client could copy the page, and
    /// learn the ids of its neighbours (N15).
    pub(super) fn refuse_link(&self) -> Option<Answer<'static>> {
        let has_link = self.answer.iter().any(|part| part.rtype == RecordType::PAGE);
        (has_link && self.source == Source::Page).then(|| Answer {
            recursive: self.recursive,
            ..Answer::failed(Rcode::REFUSED, EDE_PROHIBITED, "page ids are not served over DNS")
        })
    }

    /// Whether the response to a query has AD. The client has to ask by AD or DO (RFC 6840 section 5.7).
    pub(super) fn has_ad_flag(&self, query: &Query<'_>, wants_ad: bool) -> bool {
        let is_asked = wants_ad || query.edns.is_some_and(|edns| edns.dnssec_ok);
        self.authentic && is_asked && self.outside.is_none()
    }

    /// An answer without records: a response code and the extended error that explains it (RFC 8914).
    pub fn failed(rcode: Rcode, code: u16, text: impl Into<Cow<'static, str>>) -> Answer<'v> {
        let mut answer = Answer { rcode, ..Answer::default() };
        answer.add_extended_error(code, text);
        answer
    }

    pub(super) fn add_extended_error(&mut self, code: u16, text: impl Into<Cow<'static, str>>) {
        let mut text = text.into();
        if text.len() > EDE_TEXT_BYTES_MAX {
            let end = text.floor_char_boundary(EDE_TEXT_BYTES_MAX);
            text.to_mut().truncate(end);
        }
        self.errors.push(ExtendedError { code, text });
    }
}

impl<'v> Part<'v> {
    /// A record set that is stored in a page.
    pub fn held(owner: Option<&[u8]>, set: Prebuilt<'v>, ttl_max: u32) -> Part<'v> {
        let owner = owner.map(Box::from);
        let records = Cow::Borrowed(set.records);
        Part { owner, rtype: set.rtype, count: set.count, records, ttl_max }
    }

    /// A record that this server makes itself, such as an SOA.
    pub fn made(owner: Option<&[u8]>, rtype: RecordType, ttl: u32, rdata: &[u8]) -> Part<'v> {
        let mut records = Vec::with_capacity(rdata.len() + super::packed_name::RECORD_HEAD);
        push_record(&mut records, rtype, ttl, rdata);
        let owner = owner.map(Box::from);
        Part { owner, rtype, count: 1, records: Cow::Owned(records), ttl_max: u32::MAX }
    }

    /// The records, with their TTLs limited to `ttl_max`.
    pub fn iter(&self) -> impl Iterator<Item = Record<'_>> {
        let cap = |record: Record<'_>| record.ttl.min(self.ttl_max);
        records(&self.records).map(move |record| Record { ttl: cap(record), ..record })
    }
}

/// Offset of the target name in the data of a record, for types whose target needs addresses.
pub(crate) fn target_at(rtype: RecordType, rdata: &[u8]) -> Option<usize> {
    let at = match rtype {
        RecordType::NS | RecordType::CNAME | RecordType::DNAME | RecordType::PTR => 0,
        RecordType::MX | RecordType::SVCB | RecordType::HTTPS => 2,
        RecordType::SRV => 6,
        _ => return None,
    };
    name_len(rdata.get(at..)?).map(|_| at)
}
