//! Writes the answer for a blocked name without allocating. A household's resolver blocks a large part of its queries.

use std::net::IpAddr;

use djdns_page::record::RecordType;

use super::{AnswerWriter, FLAG_CD, FLAG_QR, FLAG_RD, HEADER_BYTES, SimpleQuery, WrittenAnswer};
use crate::{
    Rcode, Source, View,
    answer::{CLASS_IN, EDE_BLOCKED},
    batch::Room,
    limits::OWN_NAME_TTL,
    local::{Asker, BLOCKED_TEXT, Place, Verdict},
    suffix,
};

const FLAG_AA: u8 = 0x04;

/// Answers a common query for a name outside the pages, if the user or a list blocks it.
#[inline(never)]
pub(crate) fn answer_if_blocked(
    view: &View,
    query: &SimpleQuery<'_>,
    client: IpAddr,
    recursive: bool,
    buffer: &mut Room,
) -> Option<WrittenAnswer> {
    let [id_high, id_low, asked, flags, ..] = *query.header;
    let asker = Asker::of_client(client, asked & FLAG_RD != 0, false);
    let verdict = view.local().decide(query.path, query.qtype, Place::Outside, asker);
    if !matches!(verdict, Verdict::Blocked(None)) || suffix::strip(query.path).is_some() {
        return None;
    }

    let has_address = query.qtype == RecordType::A;
    let mut writer = AnswerWriter { buffer, at: 0, limit: query.answer_size_limit() };
    writer.push(&[id_high, id_low, FLAG_QR | FLAG_AA | asked & FLAG_RD])?;
    writer.push(&[u8::from(recursive) << 7 | flags & FLAG_CD])?;
    writer.push(&[0, 1, 0, u8::from(has_address), 0, 0, 0, u8::from(query.opt.is_some())])?;
    writer.push(query.raw)?;

    if has_address {
        writer.push(&[0xc0, HEADER_BYTES as u8, 0, RecordType::A.0 as u8, 0, CLASS_IN as u8])?;
        writer.push(&OWN_NAME_TTL.to_be_bytes())?;
        writer.push(&[0, 4, 0, 0, 0, 0])?;
    }
    if let Some(opt) = &query.opt {
        writer.write_opt(opt, Some((EDE_BLOCKED, BLOCKED_TEXT)))?;
    }
    Some(WrittenAnswer { len: writer.at, rcode: Rcode::NOERROR, source: Source::Blocked })
}
