//! Answers this machine's programs with the gateway's address for the web names of the pages (W5).

pub(crate) mod public;

use std::net::IpAddr;

use djdns_dns::{
    Answer, Query, Source, View, answer::Part, query_name::QueryName, view::Authority,
};
use djdns_page::{apex, record::RecordType};
use djdns_web::{WebLookupResult, dns::look_up_query_name};

use super::limits::origins::GATEWAY_ANSWER_TTL;

/// The answer for a program on this machine that asks for the address of a web name below an enabled label: the
/// gateway's address, and no other address or HTTPS record. `None` for every other query.
pub(crate) fn gateway_answer(
    view: &View,
    query: &Query<'_>,
    client: IpAddr,
) -> Option<Answer<'static>> {
    let (gateway, _) = view.gateway()?;
    let question = query.question.as_ref().filter(|_| query.fault.is_none())?;
    let name = &question.path;
    let qtype = question.qtype;
    if !question.includes_class_in() || !view.may_answer_with_gateway(name, qtype, client) {
        return None;
    }
    match look_up_query_name(view, name) {
        WebLookupResult::Found(_) if view.keeps_web_addresses() && has_address(view, name) => {
            return None;
        }
        WebLookupResult::Found(_) => {}
        WebLookupResult::PageMissing { page, name } if view.is_light_copy(&page) => {
            return Some(Answer::for_missing_bucket(page, name));
        }
        _ => return None,
    }
    let Authority::Page(found) = view.find_authority(name, qtype) else { return None };
    let ttl = GATEWAY_ANSWER_TTL.min(found.ttl_max);
    let mut answer = Answer { authoritative: true, source: Source::Page, ..Answer::default() };
    match (qtype, gateway) {
        (RecordType::A, IpAddr::V4(ip)) => {
            answer.answer.push(Part::made(None, qtype, ttl, &ip.octets()));
        }
        (RecordType::AAAA, IpAddr::V6(ip)) => {
            answer.answer.push(Part::made(None, qtype, ttl, &ip.octets()));
        }
        _ => {
            let zone = (found.cut > 0).then(|| name.suffix(found.cut));
            let soa = apex::soa_rdata(found.page.meta().serial);
            answer.authority.push(Part::made(zone, RecordType::SOA, ttl, &soa));
        }
    }
    Some(answer)
}

/// Whether the pages give a name an address of either family, also through an alias.
fn has_address(view: &View, name: &QueryName) -> bool {
    [RecordType::A, RecordType::AAAA].into_iter().any(|rtype| {
        let answer = Answer::look_up(view, name, rtype);
        answer.answer.iter().any(|part| part.rtype == rtype)
    })
}

#[cfg(test)]
mod tests;
