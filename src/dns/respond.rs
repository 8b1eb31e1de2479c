//! The whole path from a query to its response, without clock, lock or socket.

use super::{Answer, Query, Transport, View, response, wire};

/// Answers one DNS message.
///
/// Returns `None` for a message that must stay without a response: one shorter than a header, or itself a
/// response. Every other message gets a response, at least FORMERR. No input makes this panic.
pub fn respond(view: &View, query: &[u8], transport: Transport) -> Option<Vec<u8>> {
    let wants_ad = wire::has_ad_flag(query);
    let query = Query::read(query)?;
    let answer = Answer::of(view, &query);
    let response = response::DnsResponse::new(&query, &answer, transport, &[]);
    Some(response.with_ad_flag(answer.has_ad_flag(&query, wants_ad)).to_wire(&query))
}
