//! Referrals to the name servers of a zone, with the addresses that pages and glue give them.
//!
//! A referral comes from a page, or from a server that a page has delegated to. This module sends nothing.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use djdns_base::id::Id;
use djdns_page::record::RecordType;

use super::{
    Answer, Rcode, Source, View,
    answer::{MissingPage, Part},
    query_name::QueryName,
    suffix,
    view::{AuthoritativePage, Authority},
    zone_resolver::DelegatedZone,
};
use crate::limits::{SERVER_ADDRESSES_MAX, ZONE_SERVERS_MAX};

/// A zone cut above a name.
pub(super) struct Referral {
    pub name: QueryName,
    pub zone: DelegatedZone,
    /// Every name server for IPv4, then every name server for IPv6.
    pub targets: Vec<NameServerTarget>,
    /// Whether servers beyond [`ZONE_SERVERS_MAX`] were left out.
    pub is_truncated: bool,
    /// Referrals between the page and this zone.
    pub depth: usize,
    /// Whether the page's DS records are authentic (T8), so that validated answers get AD.
    is_authentic: bool,
    /// Labels of the zone that the page delegates.
    page_cut: usize,
}

/// One address family of a name server.
pub(super) struct NameServerTarget {
    pub name: QueryName,
    pub rtype: RecordType,
    /// From a page, or from glue.
    pub addresses: Vec<IpAddr>,
    /// Whether a lookup could find no other addresses.
    pub is_final: bool,
}

impl Referral {
    /// Whether an answer ends with a referral. Names below [`suffix::SUFFIX`] are unknown to other servers.
    pub(crate) fn is_in_answer(answer: &Answer<'_>, asked: &QueryName) -> bool {
        let has = |rtype| answer.authority.iter().any(|part| part.rtype == rtype);
        answer.rcode == Rcode::NOERROR
            && has(RecordType::NS)
            && !has(RecordType::SOA)
            && suffix::strip(asked).is_none()
    }

    /// Takes a page's referral out of the answer to a query for `asked`.
    pub(crate) fn take_from_answer(
        view: &View,
        answer: &mut Answer<'_>,
        asked: &QueryName,
    ) -> Option<Referral> {
        let referral = Referral::from_answer(view, answer, asked, None)?;

        answer.authority.clear();
        answer.additional.clear();
        answer.needed = 0;
        Some(referral)
    }

    /// The referral in a response of this zone's servers.
    pub(crate) fn next_referral(&self, view: &View, response: &Answer<'_>) -> Option<Referral> {
        if !response.answer.is_empty() {
            return None;
        }
        Referral::from_answer(view, response, &self.name, Some(self))
    }

    fn from_answer(
        view: &View,
        answer: &Answer<'_>,
        asked: &QueryName,
        parent: Option<&Referral>,
    ) -> Option<Referral> {
        let (zone, mut servers) = extract_delegation(answer, asked)?;
        let is_truncated = servers.len() > ZONE_SERVERS_MAX;
        servers.truncate(ZONE_SERVERS_MAX);
        servers.sort_by(|server, other| server.wire().cmp(other.wire()));

        let mut scope = zone.wire().to_vec();
        let mut targets = Vec::new();
        for rtype in [RecordType::A, RecordType::AAAA] {
            for server in &servers {
                let mut target = NameServerTarget::from_pages(view, server, rtype);
                match parent {
                    None => {
                        target.add_glue(&answer.additional, asked);
                        target.write(&mut scope);
                    }
                    Some(parent) => {
                        // A server's glue differs between responses, so it is no part of the scope.
                        target.write(&mut scope);
                        if parent.is_responsible_for(view, server) {
                            target.add_glue(&answer.authority, asked);
                        }
                    }
                }
                targets.push(target);
            }
        }

        let (digests, is_authentic) = match parent {
            None => {
                let of_page = Answer::look_up(view, &zone, RecordType::DS);
                (extract_ds_data(&of_page.answer), of_page.authentic)
            }
            Some(parent) => (extract_ds_data(&answer.authority), parent.is_authentic),
        };
        for digest in &digests {
            scope.extend((digest.len() as u16).to_be_bytes());
            scope.extend_from_slice(digest);
        }

        let aliases =
            std::iter::successors(Some(*asked), |name| find_alias_target(answer, name, asked));
        let above = parent.map_or(Id::ZERO, |parent| parent.zone.scope);
        Some(Referral {
            name: aliases.take(answer.answer.len() + 1).last()?,
            zone: DelegatedZone {
                name: zone,
                scope: Id::hash(&[above.as_bytes(), &scope]),
                digests,
            },
            targets,
            is_truncated,
            depth: parent.map_or(0, |parent| parent.depth + 1),
            is_authentic,
            page_cut: parent.map_or(zone.labels(), |parent| parent.page_cut),
        })
    }

    /// The final response of this zone's servers, with AD only if the page vouches for their keys.
    pub(crate) fn finalize_answer(&self, response: Answer<'static>) -> Answer<'static> {
        // The signatures of a stale answer may have expired.
        let is_fresh = response.source != Source::Stale;
        Answer { authentic: response.authentic && self.is_authentic && is_fresh, ..response }
    }

    /// Whether a name is in this zone, and not in a page that is trusted for a part of it.
    pub(crate) fn is_responsible_for(&self, view: &View, name: &QueryName) -> bool {
        name.cut_at(self.zone.name.wire()).is_some()
            && matches!(view.find_authority(name, RecordType::A), Authority::Page(at) if name.labels() - at.cut < self.page_cut)
    }

    /// Whether queries may go to an address. Only a page may lead to this machine or its link.
    pub(crate) fn allows_address(&self, address: IpAddr) -> bool {
        let address = address.to_canonical();
        let is_unicast =
            !address.is_multicast() && !address.is_unspecified() && address != Ipv4Addr::BROADCAST;
        is_unicast && (self.depth == 0 || !is_host_or_link_local(address))
    }
}

/// Whether an address is of this machine or its link.
pub(super) fn is_host_or_link_local(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(ip) => ip.is_loopback() || ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_loopback() || ip.is_unicast_link_local(),
    }
}

impl NameServerTarget {
    /// What the pages have about a name server: its addresses, or glue below a delegation.
    pub(crate) fn from_pages(view: &View, name: &QueryName, rtype: RecordType) -> NameServerTarget {
        let answer = Answer::look_up(view, name, rtype);
        let is_delegated = Referral::is_in_answer(&answer, name);
        let is_final = !is_delegated && answer.outside.is_none() && answer.rcode != Rcode::SERVFAIL;

        let mut found = extract_addresses(&answer.answer, rtype);
        if is_delegated && let Authority::Page(at) = view.find_authority(name, rtype) {
            let glue = at.page.node(name.owner(0, at.cut)).and_then(|node| node.get(rtype));
            found = extract_addresses(&glue.map(|set| Part::held(None, set, at.ttl_max)), rtype);
        }
        NameServerTarget { name: *name, rtype, addresses: found, is_final }
    }

    /// The page, or the bucket of a light copy (N12), that is missing for [`NameServerTarget::from_pages`].
    pub(crate) fn find_missing_page(&self, view: &View) -> Option<MissingPage> {
        let answer = Answer::look_up(view, &self.name, self.rtype);
        if Referral::is_in_answer(&answer, &self.name)
            && let Authority::Page(AuthoritativePage { page, cut, .. }) =
                view.find_authority(&self.name, self.rtype)
            && !page.has_data_for_owner(self.name.owner(0, cut))
        {
            return Some(MissingPage { page: page.meta().id, name: self.name.to_name() });
        }
        answer.lacking
    }

    /// Takes the addresses from a section of the answer to `asked`, unless a page knows better.
    fn add_glue(&mut self, section: &[Part<'_>], asked: &QueryName) {
        if !self.is_final && self.addresses.is_empty() {
            let is_own = |part: &&Part<'_>| {
                part.owner.as_deref().unwrap_or(asked.wire()) == self.name.wire()
            };
            self.addresses = extract_addresses(section.iter().filter(is_own), self.rtype);
        }
    }

    fn write(&self, scope: &mut Vec<u8>) {
        scope.extend_from_slice(self.name.wire());
        scope.push(self.addresses.len() as u8);
        for address in &self.addresses {
            match address {
                IpAddr::V4(ip) => scope.extend(ip.octets()),
                IpAddr::V6(ip) => scope.extend(ip.octets()),
            }
        }
    }
}

/// The zone that an answer to `asked` refers to, and its name servers: at most one more than are used.
pub fn extract_delegation(
    answer: &Answer<'_>,
    asked: &QueryName,
) -> Option<(QueryName, Vec<QueryName>)> {
    if !Referral::is_in_answer(answer, asked) {
        return None;
    }

    let cut = answer.authority.iter().find(|part| part.rtype == RecordType::NS)?;
    let zone = cut.owner.as_deref().map_or(Some(*asked), QueryName::read)?;
    let servers = cut.iter().filter_map(|server| QueryName::read(server.rdata));
    Some((zone, servers.take(ZONE_SERVERS_MAX + 1).collect()))
}

/// The data of the DS records in a section, sorted.
fn extract_ds_data(section: &[Part<'_>]) -> Vec<Vec<u8>> {
    let records = section.iter().filter(|part| part.rtype == RecordType::DS).flat_map(Part::iter);
    let mut digests: Vec<Vec<u8>> = records.map(|record| record.rdata.to_vec()).collect();
    digests.sort();
    digests
}

/// The first addresses of one family in the record sets of a name server.
pub(super) fn extract_addresses<'a, 'v: 'a>(
    parts: impl IntoIterator<Item = &'a Part<'v>>,
    rtype: RecordType,
) -> Vec<IpAddr> {
    let address = |rdata: &[u8]| -> Option<IpAddr> {
        match rtype {
            RecordType::A => Some(Ipv4Addr::from(<[u8; 4]>::try_from(rdata).ok()?).into()),
            _ => Some(Ipv6Addr::from(<[u8; 16]>::try_from(rdata).ok()?).into()),
        }
    };

    let records = parts.into_iter().filter(|part| part.rtype == rtype).flat_map(Part::iter);
    records.filter_map(|record| address(record.rdata)).take(SERVER_ADDRESSES_MAX).collect()
}

/// The target of the alias at `name`, in an answer to a query for `asked`.
pub fn find_alias_target(
    found: &Answer<'_>,
    name: &QueryName,
    asked: &QueryName,
) -> Option<QueryName> {
    let is_its = |part: &&Part<'_>| {
        let owner = part.owner.as_deref().unwrap_or(asked.wire());
        part.rtype == RecordType::CNAME && owner == name.wire()
    };
    let alias = found.answer.iter().find(is_its)?;
    QueryName::read(alias.iter().next()?.rdata)
}
