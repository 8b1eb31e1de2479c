//! Finds out where a web name leads.

pub mod listing;

use djdns_base::{id::Id, util::octets};
use djdns_dns::{
    Answer, Rcode, Source, View, answer::Part, limits::CNAME_CHAIN_MAX, query_name::QueryName,
    referral::find_alias_target, suffix, view::Authority,
};
use djdns_page::{
    name::Name,
    rdata::{ServiceRecord, SiteRecord},
    record::RecordType,
};

use super::{
    WebDestination, WebLookupResult, WebName,
    origin::{Tlsa, TlsaOrigin},
};

/// The labels before a name at which its TLSA records for https are (RFC 6698 section 3).
pub const HTTPS_TLSA_PREFIX: &[u8] = b"\x04_443\x04_tcp";

/// Looks up where a name leads. Follows links, wildcards and aliases, as long as they stay in the pages.
pub fn look_up_web_name(view: &View, name: &Name) -> WebLookupResult {
    look_up_query_name(view, &QueryName::from(name))
}

pub fn look_up_query_name(view: &View, asked: &QueryName) -> WebLookupResult {
    let answer = Answer::look_up(view, asked, RecordType::SITE);
    if answer.source != Source::Page {
        return WebLookupResult::NoSuchName;
    }
    let mut target = *asked;
    for _ in 0..CNAME_CHAIN_MAX {
        let Some(next) = find_alias_target(&answer, &target, asked) else { break };
        target = next;
    }
    if let Some(missing) = find_missing_page(view, &answer, &target) {
        return missing;
    }
    if answer.rcode == Rcode::NXDOMAIN {
        return WebLookupResult::NoSuchName;
    }
    if let Some(site) = rdata_of_type(&answer, RecordType::SITE).find_map(SiteRecord::from_rdata) {
        return build_found_result(view, &target, WebDestination::Site(site));
    }
    let services = Answer::look_up(view, &target, RecordType::SERVICE);
    if let Some(service) =
        rdata_of_type(&services, RecordType::SERVICE).find_map(ServiceRecord::from_rdata)
    {
        return build_found_result(view, &target, WebDestination::Service(service));
    }
    // The page of an alias may pin a key itself. Otherwise the records of the target count.
    look_up_tlsa_origin(view, asked, &target)
        .or_else(|| {
            (target.wire() != asked.wire()).then(|| look_up_tlsa_origin(view, &target, &target))?
        })
        .unwrap_or(WebLookupResult::NotAWebName)
}

/// The origin with the TLSA records of `name` and the addresses of `target`, if both exist.
fn look_up_tlsa_origin(
    view: &View,
    name: &QueryName,
    target: &QueryName,
) -> Option<WebLookupResult> {
    let port = QueryName::read(&[HTTPS_TLSA_PREFIX, name.wire()].concat())?;
    let answer = Answer::look_up(view, &port, RecordType::TLSA);
    if let Some(lacking) = answer.lacking {
        return Some(WebLookupResult::PageMissing { page: lacking.page, name: lacking.name });
    }
    let tlsa: Vec<Tlsa> =
        rdata_of_type(&answer, RecordType::TLSA).filter_map(Tlsa::from_rdata).collect();
    if tlsa.is_empty() {
        return None;
    }
    let mut addresses = Vec::new();
    for rtype in [RecordType::A, RecordType::AAAA] {
        let answer = Answer::look_up(view, target, rtype);
        addresses.extend(rdata_of_type(&answer, rtype).filter_map(octets::to_ip));
    }
    (!addresses.is_empty()).then(|| {
        build_found_result(view, name, WebDestination::Origin(TlsaOrigin { addresses, tlsa }))
    })
}

/// The data of an answer's records of one type.
fn rdata_of_type<'a>(answer: &'a Answer<'_>, rtype: RecordType) -> impl Iterator<Item = &'a [u8]> {
    let parts = answer.answer.iter().filter(move |part| part.rtype == rtype);
    parts.flat_map(Part::iter).map(|record| record.rdata)
}

/// The page that a failed answer needs. `target` is the last name on its way.
fn find_missing_page(
    view: &View,
    answer: &Answer<'_>,
    target: &QueryName,
) -> Option<WebLookupResult> {
    if let Some(lacking) = answer.lacking.clone() {
        return Some(WebLookupResult::PageMissing { page: lacking.page, name: lacking.name });
    }
    // An answer does not name a damaged page.
    let real = suffix::strip(target).unwrap_or(*target);
    let Authority::Missing(label, page, _) = view.find_authority(target, RecordType::A) else {
        return None;
    };
    Some(WebLookupResult::PageMissing {
        page,
        name: QueryName::read(real.suffix(label))?.to_name(),
    })
}

pub(crate) fn build_found_result(
    view: &View,
    name: &QueryName,
    destination: WebDestination,
) -> WebLookupResult {
    match view.find_authority(name, RecordType::A) {
        // Only the built-in page of `localhost.` has no id.
        Authority::Page(found) if found.page.meta().id != Id::ZERO => {
            let name = suffix::strip(name).unwrap_or(*name).to_name();
            WebLookupResult::Found(WebName { name, page: found.page.meta().id, destination })
        }
        _ => WebLookupResult::NotAWebName,
    }
}
