//! Finds out where a web name leads.

use super::{
    Destination, Lookup, WebName,
    origin::{Origin, Tlsa},
};
use crate::{
    dns::{
        Answer, Rcode, Source, View, answer::Part, query_name::QueryName, referral::find_alias_target, suffix,
        view::Authority,
    },
    id::Id,
    limits::CNAME_CHAIN_MAX,
    page::{
        name::Name,
        rdata::{ServiceRecord, SiteRecord},
        record::RecordType,
    },
    util::octets,
};

/// The labels before a name at which its TLSA records for https are (RFC 6698 section 3).
pub(crate) const HTTPS_PORT: &[u8] = b"\x04_443\x04_tcp";

/// Looks up where a name leads. Follows links, wildcards and aliases, as long as they stay in the pages.
pub(crate) fn look_up(view: &View, name: &Name) -> Lookup {
    look_up_path(view, &QueryName::from(name))
}

pub(crate) fn look_up_path(view: &View, asked: &QueryName) -> Lookup {
    let answer = Answer::look_up(view, asked, RecordType::SITE);
    if answer.source != Source::Page {
        return Lookup::NoSuchName;
    }
    let mut target = *asked;
    for _ in 0..CNAME_CHAIN_MAX {
        let Some(next) = find_alias_target(&answer, &target, asked) else { break };
        target = next;
    }
    if let Some(missing) = missing_page(view, &answer, &target) {
        return missing;
    }
    if answer.rcode == Rcode::NXDOMAIN {
        return Lookup::NoSuchName;
    }
    if let Some(site) = data_of(&answer, RecordType::SITE).find_map(SiteRecord::from_rdata) {
        return found(view, &target, Destination::Site(site));
    }
    let services = Answer::look_up(view, &target, RecordType::SERVICE);
    if let Some(service) = data_of(&services, RecordType::SERVICE).find_map(ServiceRecord::from_rdata) {
        return found(view, &target, Destination::Service(service));
    }
    // The page of an alias may pin a key itself. Otherwise the records of the target count.
    origin(view, asked, &target)
        .or_else(|| (target.wire() != asked.wire()).then(|| origin(view, &target, &target))?)
        .unwrap_or(Lookup::NotAWebName)
}

/// The origin with the TLSA records of `name` and the addresses of `target`, if both exist.
fn origin(view: &View, name: &QueryName, target: &QueryName) -> Option<Lookup> {
    let port = QueryName::read(&[HTTPS_PORT, name.wire()].concat())?;
    let answer = Answer::look_up(view, &port, RecordType::TLSA);
    if let Some(lacking) = answer.lacking {
        return Some(Lookup::PageMissing { page: lacking.page, name: lacking.name });
    }
    let tlsa: Vec<Tlsa> = data_of(&answer, RecordType::TLSA).filter_map(Tlsa::read).collect();
    if tlsa.is_empty() {
        return None;
    }
    let mut addresses = Vec::new();
    for rtype in [RecordType::A, RecordType::AAAA] {
        let answer = Answer::look_up(view, target, rtype);
        addresses.extend(data_of(&answer, rtype).filter_map(octets::to_ip));
    }
    (!addresses.is_empty())
        .then(|| found(view, name, Destination::Origin(Origin { addresses, tlsa })))
}

/// The data of an answer's records of one type.
fn data_of<'a>(answer: &'a Answer<'_>, rtype: RecordType) -> impl Iterator<Item = &'a [u8]> {
    let parts = answer.answer.iter().filter(move |part| part.rtype == rtype);
    parts.flat_map(Part::iter).map(|record| record.rdata)
}

/// The page that a failed answer needs. `target` is the last name on its way.
fn missing_page(view: &View, answer: &Answer<'_>, target: &QueryName) -> Option<Lookup> {
    if let Some(lacking) = answer.lacking.clone() {
        return Some(Lookup::PageMissing { page: lacking.page, name: lacking.name });
    }
    // An answer does not name a damaged page.
    let real = suffix::strip(target).unwrap_or(*target);
    let Authority::Missing(label, page, _) = view.find_authority(target, RecordType::A) else { return None };
    Some(Lookup::PageMissing { page, name: QueryName::read(real.suffix(label))?.to_name() })
}

pub(crate) fn found(view: &View, name: &QueryName, destination: Destination) -> Lookup {
    match view.find_authority(name, RecordType::A) {
        // Only the built-in page of `localhost.` has no id.
        Authority::Page(found) if found.page.meta().id != Id::ZERO => {
            let name = suffix::strip(name).unwrap_or(*name).to_name();
            Lookup::Found(WebName { name, page: found.page.meta().id, destination })
        }
        _ => Lookup::NotAWebName,
    }
}
