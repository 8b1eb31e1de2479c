//! Reads beacons and addresses of peers from stored pages (D6).

use std::net::IpAddr;

use djdns_base::{id::Id, util::octets};
use djdns_beacon::{Beacon, beacons_at, beacons_of, beacons_of_link};
use djdns_dns::{Answer, answer::Part, query_name::QueryName};
use djdns_node::{Node, select::find_answering_page};
use djdns_page::{
    name::{Name, Owner},
    record::RecordType,
};

/// The peers that may have a missing page: the peers that its link names, then the peers of the
/// parent page.
pub(super) fn beacons_for_missing_page(node: &Node, name: &Name, page: &Id) -> Vec<Beacon> {
    let view = node.view().load_full();
    let above = view.walk(name).last().and_then(|above| node.page(&above.meta().id));
    let Some(above) = above else { return node.beacons_for_light_copy(name, page) };
    let owner = name.relative_to(above.page().name()).ok();
    let labels = std::iter::successors(owner, Owner::parent);
    let links = labels.filter_map(|owner| above.ratified(&owner).0.page_link());
    let link = links.into_iter().find(|link| link.page == *page);
    let verified = &mut node.verified_beacons();
    let mut beacons = link.map_or_else(Vec::new, |link| beacons_of_link(&link, verified));
    beacons.extend(beacons_of(&above, verified));
    beacons
}

/// The addresses at a name in the stored pages, IPv6 first. If the name is outside the pages,
/// or an alias leads outside, returns the name to resolve elsewhere.
pub(super) fn addresses_at_name(node: &Node, name: &Name) -> Result<Vec<IpAddr>, Name> {
    let view = node.view().load_full();
    let Some(path) = QueryName::read(name.wire()) else { return Err(name.clone()) };
    let mut addresses = Vec::new();
    for rtype in [RecordType::AAAA, RecordType::A] {
        let answer = Answer::look_up(&view, &path, rtype);
        if let Some(outside) = answer.outside {
            return Err(outside.to_name());
        }
        let parts = answer.answer.iter().filter(|part| part.rtype == rtype);
        addresses
            .extend(parts.flat_map(Part::iter).filter_map(|record| octets::to_ip(record.rdata)));
    }
    Ok(addresses)
}

/// The beacons in BEACON records at a name.
pub(super) fn beacons_at_name(node: &Node, name: &Name) -> Vec<Beacon> {
    let view = node.view().load_full();
    let found = find_answering_page(node, &view, name);
    let verified = &mut node.verified_beacons();
    found.map_or_else(Vec::new, |(page, owner)| beacons_at(&page, &owner, verified))
}
