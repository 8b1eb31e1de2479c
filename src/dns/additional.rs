//! Fills the additional section: glue, and addresses of the targets of MX, SRV and similar records.
//!
//! The addresses come from pages and never through a CNAME. They are dropped first when a response is too
//! long.

use djdns_page::record::RecordType;

use super::{
    answer::{Answer, Part, target_at},
    packed_name::Prebuilt,
    query_name::QueryName,
    view::{AuthoritativePage, Authority, PageView, View},
};
use crate::limits::ADDITIONAL_SETS_MAX;

const ADDRESS_TYPES: [RecordType; 2] = [RecordType::A, RecordType::AAAA];

/// An address record set that goes with a referral (glue).
pub(crate) struct Glue<'v> {
    /// The name server.
    pub name: QueryName,
    pub set: Prebuilt<'v>,
    /// The name server is below the zone cut, so a resolver cannot find its address otherwise (RFC 9471).
    pub needed: bool,
}

/// The addresses of a delegation's name servers that are in the delegating page, needed glue first. A server
/// that is listed twice yields its addresses twice.
pub(crate) fn find_glue<'v>(
    page: &'v PageView,
    servers: Prebuilt<'v>,
    cut: &[u8],
) -> impl Iterator<Item = Glue<'v>> {
    let targets = move || servers.iter().filter_map(|server| QueryName::read(server.rdata));
    let of = move |needed| {
        let targets = targets().filter(move |target| target.cut_at(cut).is_some() == needed);
        targets.flat_map(move |name| {
            let label = name.cut_at(page.meta().name.wire());
            // Below a PAGE link the subpage is authoritative, and may have other addresses.
            let label = label.filter(|label| *label > 0 && !is_linked(page, &name, *label));
            let node = label.and_then(|label| page.node(name.owner(0, label)));
            let sets = ADDRESS_TYPES.into_iter().filter_map(move |rtype| node?.get(rtype));
            sets.map(move |set| Glue { name, set, needed })
        })
    };
    [true, false].into_iter().flat_map(of)
}

/// Adds the records that [`find_glue`] finds.
pub(crate) fn add_glue<'v>(
    answer: &mut Answer<'v>,
    page: &'v PageView,
    ttl_max: u32,
    servers: Prebuilt<'v>,
    cut: &[u8],
) {
    for Glue { name, set, needed } in find_glue(page, servers, cut) {
        push_record_set(answer, &name, set, ttl_max);
        if needed {
            answer.needed = answer.additional.len();
        }
    }
}

/// Adds the addresses of the targets of NS, MX, SRV, SVCB or HTTPS records (RFC 1035 section 3.3.9, RFC 2782,
/// RFC 9460 section 4.1).
pub(crate) fn add_target_addresses<'v>(
    view: &'v View,
    answer: &mut Answer<'v>,
    set: Prebuilt<'v>,
    owner: &QueryName,
) {
    if [RecordType::CNAME, RecordType::DNAME, RecordType::PTR].contains(&set.rtype) {
        return;
    }
    for record in set.iter() {
        let Some(at) = target_at(set.rtype, record.rdata) else { return };
        let Some(mut target) = QueryName::read(&record.rdata[at..]) else { return };
        let is_service = [RecordType::SVCB, RecordType::HTTPS].contains(&set.rtype);
        if target.labels() == 0 && is_service && record.rdata[..2] != [0, 0] {
            target = *owner; // RFC 9460 section 2.5.2: "." means this very name.
        }
        // A cache would keep the page's address in place of the local one.
        if view.local().may_replace_page_name(&target) {
            continue;
        }
        let Authority::Page(found) = view.find_authority(&target, RecordType::A) else { continue };
        let AuthoritativePage { page, cut, ttl_max, .. } = found;
        let occluded = |label| {
            let node = page.node(target.owner(label, cut));
            // A light copy fetches no bucket for this section: the peer would learn more about the query (N12).
            !page.has_data_for_owner(target.owner(label, cut))
                || node.is_some_and(|node| node.is_delegation() || node.is_subtree_alias())
        };
        if !(0..cut).any(occluded) {
            let node = page.node(target.owner(0, cut));
            for set in ADDRESS_TYPES.into_iter().filter_map(|rtype| node?.get(rtype)) {
                push_record_set(answer, &target, set, ttl_max);
            }
        }
    }
}

/// Adds a record set, unless it is there already or the section is full.
fn push_record_set<'v>(answer: &mut Answer<'v>, name: &QueryName, set: Prebuilt<'v>, ttl_max: u32) {
    let same =
        |part: &Part<'_>| part.rtype == set.rtype && part.owner.as_deref() == Some(name.wire());
    if answer.additional.len() < ADDITIONAL_SETS_MAX && !answer.additional.iter().any(same) {
        answer.additional.push(Part::held(Some(name.wire()), set, ttl_max));
    }
}

fn is_linked(page: &PageView, target: &QueryName, label: usize) -> bool {
    page.node(target.owner(label - 1, label)).is_some_and(|node| node.link().is_some())
}
