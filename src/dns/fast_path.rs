//! The fast path: answers common queries by copying prebuilt records, without allocating.
//!
//! A query is common if it has one question of class IN, and no OPT or one with at most a cookie. Its answer
//! must come from one page: records without targets, a wildcard, NODATA, NXDOMAIN or a referral. Or its name is blocked. Every other
//! query is left to [`Answer`](super::Answer). Both say the same, which a property test and a fuzz target check.

mod blocked;
mod opt;

use std::ptr;

pub(super) use blocked::answer_if_blocked;
use djdns_base::{id::Id, util::octets};
use djdns_os::limits::UDP_ANSWER_BYTES_MAX;
use djdns_page::{
    apex,
    limits::{NAME_BYTES_MAX, NEGATIVE_TTL},
    record::RecordType,
};
pub(super) use opt::{CookieOption, EMPTY_OPT_BYTES, QueryOpt, begins_with_cookie};

use super::{
    Rcode, Source,
    additional::{Glue, find_glue},
    answer::{CLASS_IN, EDE_STALE, EDE_STALE_NXDOMAIN, STALE_PAGE_TEXT},
    batch::Room,
    forward::loops,
    names::NameCompressor,
    packed_name::{PackedName, Prebuilt, RECORD_HEAD},
    query::{Edns, Query, Question},
    query_name::QueryName,
    suffix,
    view::{AuthoritativePage, Authority, PageView, UNTRUSTED_PATH_TTL, View},
};
use crate::limits::{ADDITIONAL_SETS_MAX, UDP_ANSWER_BYTES_PLAIN};

/// A written answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WrittenAnswer {
    /// Its length in octets.
    pub len: usize,
    pub rcode: Rcode,
    pub source: Source,
}

pub(super) const HEADER_BYTES: usize = 12;
const FLAG_RD: u8 = 0x01;
const FLAG_AD: u8 = 0x20;
const FLAG_CD: u8 = 0x10;
const FLAG_QR: u8 = 0x80;
/// Maximum of labels in a name (choice: more take the time of a search).
const LABELS_MAX: usize = 60;

/// A common query.
pub(super) struct SimpleQuery<'q> {
    pub(super) header: &'q [u8; HEADER_BYTES],
    pub(super) path: &'q QueryName,
    /// Name, type and class as they were sent.
    pub(super) raw: &'q [u8],
    pub(super) qtype: RecordType,
    pub(super) opt: Option<QueryOpt>,
    /// Whether the answer may be as long as its buffer.
    pub(super) is_on_stream: bool,
}

/// Result of the fast path.
pub(super) enum FastPathOutcome {
    Written(WrittenAnswer),
    /// No page is authoritative for the name.
    Outside,
    /// The query is left to the general path.
    Unsupported,
    /// The answer does not fit.
    TooLong,
}

/// A page's data for a name.
enum PageLookupResult<'v> {
    Records(Prebuilt<'v>),
    /// NODATA or NXDOMAIN.
    Nothing(Rcode),
    /// A referral: the label of the zone cut, its NS and its DS records.
    Elsewhere(usize, Prebuilt<'v>, Option<Prebuilt<'v>>),
    /// The root page does not have this top-level domain, and the public DNS may.
    Outside,
    Unsupported,
}

/// Position of a name in a page.
#[derive(Clone, Copy)]
struct NamePosition<'v> {
    page: &'v PageView,
    /// Index of the label at which the page's name begins.
    cut: usize,
    /// Upper limit for TTLs, in seconds.
    ttl_max: u32,
    recursive: bool,
}

/// Writes the answer to a common UDP query. `recursive` is the RA flag. Cookies are not answered. `path` and
/// `buffer` are scratch space, whose content is overwritten.
pub fn answer(
    view: &View,
    message: &[u8],
    recursive: bool,
    path: &mut QueryName,
    buffer: &mut Room,
) -> Option<WrittenAnswer> {
    let query = SimpleQuery::parse(message, path)?;
    match try_fast_path(view, &query, recursive, buffer) {
        FastPathOutcome::Written(written) => Some(written),
        _ => None,
    }
}

/// [`answer`] for a query that is parsed already.
pub(super) fn try_fast_path<const CAPACITY: usize>(
    view: &View,
    query: &SimpleQuery<'_>,
    recursive: bool,
    buffer: &mut [u8; CAPACITY],
) -> FastPathOutcome {
    try_fast_path_at(view, view.find_authority(query.path, query.qtype), query, recursive, buffer)
}

/// [`try_fast_path`] for a query whose place is known.
#[inline(always)]
pub(super) fn try_fast_path_at<const CAPACITY: usize>(
    view: &View,
    place: Authority<'_>,
    query: &SimpleQuery<'_>,
    recursive: bool,
    buffer: &mut [u8; CAPACITY],
) -> FastPathOutcome {
    if loops::is_probe(query.path) || view.local().may_replace_page_name(query.path) {
        return FastPathOutcome::Unsupported;
    }
    let found = match place {
        Authority::Page(found) => found,
        Authority::Nowhere => return FastPathOutcome::Outside,
        Authority::Missing(..) => return FastPathOutcome::Unsupported,
    };
    let AuthoritativePage { page, cut, ttl_max, first } = found;
    if !page.meta().fresh && view.trouble(&page.meta().id).is_some() {
        return FastPathOutcome::Unsupported;
    }
    let at = NamePosition { page, cut, ttl_max, recursive };
    let data = look_up_in_page(page, query, cut, first);
    // A light copy is sure only of the records right below its apex. Other names need more buckets (N12).
    if page.is_light_copy() {
        let is_entry =
            cut == 1 && matches!((first, &data), (Some(Some(_)), PageLookupResult::Records(_)));
        if !(is_entry && page.has_data_for_owner(query.path.owner(0, 1))) {
            return FastPathOutcome::Unsupported;
        }
    }
    let rcode = match data {
        PageLookupResult::Records(_) | PageLookupResult::Elsewhere(..) => Rcode::NOERROR,
        PageLookupResult::Nothing(rcode) => rcode,
        PageLookupResult::Outside => return FastPathOutcome::Outside,
        PageLookupResult::Unsupported => return FastPathOutcome::Unsupported,
    };
    // The servers of a delegated zone are asked for clients that want recursion.
    if recursive
        && query.header[2] & FLAG_RD != 0
        && matches!(data, PageLookupResult::Elsewhere(..))
    {
        return FastPathOutcome::Unsupported;
    }
    let Some(len) = write_answer(query, at, data, rcode, buffer) else {
        return FastPathOutcome::TooLong;
    };
    // Only the built-in page of `localhost.` has no id.
    let is_made = page.meta().id == Id::ZERO;
    let source = if is_made { Source::Special } else { Source::Page };
    FastPathOutcome::Written(WrittenAnswer { len, rcode, source })
}

/// Writes the answer, if it fits.
#[inline(always)]
fn write_answer<const CAPACITY: usize>(
    query: &SimpleQuery<'_>,
    at: NamePosition<'_>,
    data: PageLookupResult<'_>,
    rcode: Rcode,
    buffer: &mut [u8; CAPACITY],
) -> Option<usize> {
    let stale = opt::stale_error(at.page.meta().fresh, rcode);
    let opt_len = query.opt.as_ref().map_or(0, |opt| opt.answer_len(stale));
    let limit = query.answer_size_limit().checked_sub(opt_len)?;
    let mut writer = AnswerWriter { buffer, at: HEADER_BYTES, limit };
    writer.push(query.raw)?;
    let (answers, authority, additional) = match data {
        PageLookupResult::Records(set) => {
            writer.write_records(set, None, at.ttl_max)?;
            (set.count, 0, 0)
        }
        PageLookupResult::Nothing(_) => {
            writer.write_soa(query.path, at)?;
            (0, 1, 0)
        }
        PageLookupResult::Elsewhere(label, servers, signer) => {
            let pointer = (label > 0).then(|| compression_pointer(query.path, label));
            let signer = signer.filter(|_| query.opt.is_some_and(|opt| opt.dnssec_ok));
            let start = writer.at;
            writer.write_records(servers, pointer, at.ttl_max)?;
            if let Some(signer) = signer {
                writer.write_records(signer, pointer, at.ttl_max)?;
            }
            let addresses = writer.write_glue(query, at, label, servers, start)?;
            (0, servers.count + signer.map_or(0, |signer| signer.count), addresses)
        }
        PageLookupResult::Outside | PageLookupResult::Unsupported => return None,
    };
    writer.limit += opt_len;
    if let Some(opt) = &query.opt {
        writer.write_opt(opt, stale)?;
    }
    let is_authoritative = !matches!(data, PageLookupResult::Elsewhere(..));
    let [_, _, asked, flags, ..] = *query.header;
    // Only for clients that ask by AD or DO (T8; RFC 6840 section 5.7).
    let is_authentic = (flags & FLAG_AD != 0 || query.opt.is_some_and(|opt| opt.dnssec_ok))
        && is_authoritative
        && at.page.is_answer_authentic(query.path, at.cut, at.ttl_max);
    let additional = additional + u16::from(query.opt.is_some());
    let [answers, authority, additional] =
        [answers.to_be_bytes(), authority.to_be_bytes(), additional.to_be_bytes()];
    let header = [
        query.header[0],
        query.header[1],
        FLAG_QR | u8::from(is_authoritative) << 2 | asked & FLAG_RD,
        u8::from(at.recursive) << 7 | u8::from(is_authentic) << 5 | flags & FLAG_CD | rcode.0 as u8,
        0,
        1,
        answers[0],
        answers[1],
        authority[0],
        authority[1],
        additional[0],
        additional[1],
    ];
    *writer.buffer.first_chunk_mut()? = header;
    Some(writer.at)
}

/// Looks up the name in its page.
#[inline(always)]
fn look_up_in_page<'v>(
    page: &'v PageView,
    query: &SimpleQuery<'_>,
    cut: usize,
    mut first: Option<Option<PackedName<'v>>>,
) -> PageLookupResult<'v> {
    let path = query.path;
    if cut == 0 {
        // A page's SOA and NS are made by this server, and the root's missing DNSKEY is forwarded.
        return match query.qtype {
            RecordType::SOA | RecordType::NS | RecordType::DNSKEY => PageLookupResult::Unsupported,
            qtype => select_exact_records(page.node(b""), qtype),
        };
    }
    for label in (0..cut).rev() {
        let node = first.take().unwrap_or_else(|| page.node(path.owner(label, cut)));
        let Some(node) = node else {
            return look_up_wildcard(page, query, label + 1, cut);
        };
        if node.is_delegation() && !(label == 0 && query.qtype == RecordType::DS) {
            let servers = node.get(RecordType::NS);
            return servers.map_or(PageLookupResult::Unsupported, |servers| {
                PageLookupResult::Elsewhere(label, servers, node.get(RecordType::DS))
            });
        }
        if label > 0 && node.is_subtree_alias() {
            return PageLookupResult::Unsupported;
        }
        if label == 0 {
            return select_records(node, query.qtype);
        }
    }
    PageLookupResult::Unsupported
}

/// The name does not exist. Its closest encloser begins at label `encloser` (RFC 4592 section 3.3.1).
fn look_up_wildcard<'v>(
    page: &'v PageView,
    query: &SimpleQuery<'_>,
    encloser: usize,
    cut: usize,
) -> PageLookupResult<'v> {
    let wildcard = match query.path.owner(encloser, cut) {
        [] => page.node(b"\x01*"),
        above => {
            let mut owner = [0; 2 + NAME_BYTES_MAX];
            owner[..2].copy_from_slice(b"\x01*");
            owner[2..2 + above.len()].copy_from_slice(above);
            page.node(&owner[..2 + above.len()])
        }
    };
    if let Some(node) = wildcard {
        return select_records(node, query.qtype);
    }
    match page.meta().name.is_root() && encloser == cut {
        // Names below the suffix are never forwarded.
        true if suffix::strip(query.path).is_some() => PageLookupResult::Unsupported,
        true => PageLookupResult::Outside,
        false => PageLookupResult::Nothing(Rcode::NXDOMAIN),
    }
}

#[inline]
fn select_records(node: PackedName<'_>, qtype: RecordType) -> PageLookupResult<'_> {
    match node.is_alias() && qtype != RecordType::CNAME {
        true => PageLookupResult::Unsupported,
        false => select_exact_records(Some(node), qtype),
    }
}

#[inline]
fn select_exact_records(node: Option<PackedName<'_>>, qtype: RecordType) -> PageLookupResult<'_> {
    match node.and_then(|node| node.get(qtype)) {
        Some(_) if needs_additional_section(qtype) => PageLookupResult::Unsupported,
        Some(set) => PageLookupResult::Records(set),
        None => PageLookupResult::Nothing(Rcode::NOERROR),
    }
}

/// Whether records of this type have targets whose addresses go into the additional section.
#[inline]
fn needs_additional_section(qtype: RecordType) -> bool {
    matches!(
        qtype,
        RecordType::NS | RecordType::MX | RecordType::SRV | RecordType::SVCB | RecordType::HTTPS
    )
}

impl<'q> SimpleQuery<'q> {
    #[inline(always)]
    pub(super) fn parse(message: &'q [u8], path: &'q mut QueryName) -> Option<SimpleQuery<'q>> {
        let header = message.first_chunk::<HEADER_BYTES>()?;
        // QR must be 0, while AA, TC and RD are ignored. One question, and at most one other record, the OPT.
        let counts = &header[4..];
        if header[2] & 0xf8 != 0 || counts[..7] != [0, 1, 0, 0, 0, 0, 0] || counts[7] > 1 {
            return None;
        }
        if !path.read_into(&message[HEADER_BYTES..]) {
            return None;
        }
        let name = path.wire().len();
        let (raw, rest) = message[HEADER_BYTES..].split_at_checked(name + 4)?;
        let qtype = RecordType(u16::from_be_bytes([raw[name], raw[name + 1]]));
        // The general path refuses to serve a link.
        if raw[name + 2..] != CLASS_IN.to_be_bytes()
            || !qtype.is_data()
            || qtype == RecordType::PAGE
        {
            return None;
        }
        let opt = match (counts[7], rest) {
            (0, []) => None,
            (1, record) => Some(QueryOpt::parse(record)?),
            _ => return None,
        };
        let query = SimpleQuery { header, path, raw, qtype, opt, is_on_stream: false };
        (query.path.labels() <= LABELS_MAX).then_some(query)
    }

    /// The same query for the general path, without parsing it again.
    pub(super) fn to_query(&self) -> Query<'q> {
        let question =
            Question { raw: self.raw, path: *self.path, qtype: self.qtype, class: CLASS_IN };
        let edns = self.opt.map(|opt| Edns::with_cookie(opt.payload, opt.dnssec_ok, opt.cookie));
        Query::from_parts(self.header, question, edns)
    }

    /// Maximum length of the answer in octets.
    #[inline]
    pub(super) fn answer_size_limit(&self) -> usize {
        if self.is_on_stream {
            return u16::MAX.into();
        }
        let plain = UDP_ANSWER_BYTES_PLAIN;
        usize::from(self.opt.map_or(plain, |opt| opt.payload.clamp(plain, UDP_ANSWER_BYTES_MAX)))
    }
}

/// A compression pointer to the queried name from this label on (RFC 1035 section 4.1.4).
#[inline]
fn compression_pointer(path: &QueryName, label: usize) -> [u8; 2] {
    let before = path.wire().len() - path.suffix(label).len();
    (0xc000 | (HEADER_BYTES + before) as u16).to_be_bytes()
}

/// Writes an answer into a buffer.
struct AnswerWriter<'r, const CAPACITY: usize> {
    buffer: &'r mut [u8; CAPACITY],
    at: usize,
    limit: usize,
}

impl<const CAPACITY: usize> AnswerWriter<'_, CAPACITY> {
    /// Appends octets; `None` when they do not fit.
    #[inline(always)]
    fn push(&mut self, bytes: &[u8]) -> Option<()> {
        let end = self.at + bytes.len();
        if end > self.limit {
            return None;
        }
        octets::copy(self.buffer.get_mut(self.at..end)?, bytes);
        self.at = end;
        Some(())
    }

    /// Appends prebuilt records. Their owner is the queried name, or the name that the pointer leads to.
    #[inline(always)]
    fn write_records(
        &mut self,
        set: Prebuilt<'_>,
        owner: Option<[u8; 2]>,
        ttl_max: u32,
    ) -> Option<()> {
        let mut start = self.at;
        self.push(set.records)?;
        if owner.is_none() && ttl_max >= UNTRUSTED_PATH_TTL {
            return Some(());
        }
        while let Some(record) = self.buffer[start..self.at].first_chunk_mut::<RECORD_HEAD>() {
            if let Some(owner) = owner {
                record[..2].copy_from_slice(&owner);
            }
            let ttl = u32::from_be_bytes([record[6], record[7], record[8], record[9]]);
            record[6..10].copy_from_slice(&ttl.min(ttl_max).to_be_bytes());
            start += RECORD_HEAD + usize::from(u16::from_be_bytes([record[10], record[11]]));
        }
        Some(())
    }

    /// Appends the glue of the name servers that were written at `start`. Returns the number of records.
    fn write_glue(
        &mut self,
        query: &SimpleQuery<'_>,
        at: NamePosition<'_>,
        label: usize,
        servers: Prebuilt<'_>,
        start: usize,
    ) -> Option<u16> {
        let real = suffix::strip(query.path);
        let cut = real.as_ref().unwrap_or(query.path).suffix(label);
        let mut found = find_glue(at.page, servers, cut).peekable();
        if found.peek().is_none() {
            return Some(0);
        }
        let mut names = NameCompressor::new();
        names.remember_labels(&self.buffer[..self.at], HEADER_BYTES);
        names.remember_labels(&self.buffer[..self.at], start + RECORD_HEAD);
        let mut written = [&[][..]; ADDITIONAL_SETS_MAX];
        let mut sets = 0;
        let mut records = 0;
        for Glue { name, set, .. } in found {
            let is_written = written[..sets].iter().any(|written| ptr::eq(*written, set.records));
            if is_written || sets == written.len() {
                continue;
            }
            (written[sets], sets, records) = (set.records, sets + 1, records + set.count);
            self.write_records_with_owner(&mut names, &name, set, at.ttl_max)?;
        }
        Some(records)
    }

    /// Appends prebuilt records with this owner name.
    fn write_records_with_owner(
        &mut self,
        names: &mut NameCompressor,
        name: &QueryName,
        set: Prebuilt<'_>,
        ttl_max: u32,
    ) -> Option<()> {
        let start = self.at;
        let owner = names.compress(&self.buffer[..start], name.wire());
        for (n, record) in set.iter().enumerate() {
            match owner.pointer_for_repeats(start).filter(|_| n > 0) {
                Some(pointer) => self.push(&pointer)?,
                None => {
                    self.push(owner.own)?;
                    self.push(owner.pointer())?;
                }
            }
            self.push(&set.rtype.0.to_be_bytes())?;
            self.push(&CLASS_IN.to_be_bytes())?;
            self.push(&record.ttl.min(ttl_max).to_be_bytes())?;
            self.push(&(record.rdata.len() as u16).to_be_bytes())?;
            self.push(record.rdata)?;
        }
        names.remember_labels(&self.buffer[..self.at], start);
        Some(())
    }

    /// Appends the page's SOA, which limits how long the negative answer may be cached (RFC 2308).
    #[inline(always)]
    fn write_soa(&mut self, path: &QueryName, at: NamePosition<'_>) -> Option<()> {
        // The root's name is shorter than a pointer.
        match at.cut > 0 && at.cut == path.labels() {
            true => self.push(&[0])?,
            false => self.push(&compression_pointer(path, at.cut))?,
        }
        let minimum = (NEGATIVE_TTL.as_secs() as u32).min(apex::MADE_TTL);
        let ttl = minimum.min(at.page.meta().absence_ttl).min(at.ttl_max);
        let rdata = apex::soa_rdata(at.page.meta().serial);
        self.push(&[0, RecordType::SOA.0 as u8, 0, CLASS_IN as u8])?;
        self.push(&ttl.to_be_bytes())?;
        self.push(&(rdata.len() as u16).to_be_bytes())?;
        self.push(&rdata)
    }
}
