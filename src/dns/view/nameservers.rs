//! The NS records of a page for a resolver that an ordinary parent zone has sent here (P8).
//!
//! Such a resolver may prefer the zone's own NS records to the parent's. With `localhost.` it would then ask itself.

use std::sync::Arc;

use djdns_page::{apex, apex::Nameservers, limits::NEGATIVE_TTL, name::Name, record::RecordType};

use super::{Authority, View};
use crate::{
    answer::{Answer, Part},
    query_name::QueryName,
    source::Source,
};

impl View {
    #[must_use]
    pub fn with_nameservers(&self, nameservers: Arc<[(Name, Nameservers)]>) -> View {
        View { nameservers, ..self.clone() }
    }

    /// Replaces the generated NS record of an answer by the page's public nameservers. Without any, the resolver gets no NS
    /// record, and keeps the parent's delegation.
    pub(crate) fn substitute_public_nameservers(&self, answer: &mut Answer<'_>, name: &QueryName) {
        let is_page = answer.source == Source::Page;
        let Some(made) =
            answer.answer.last().filter(|part| is_page && part.rtype == RecordType::NS)
        else {
            return;
        };
        let owner = made.owner.clone();
        let apex = owner.as_deref().and_then(QueryName::read).unwrap_or(*name);
        let Authority::Page(place) = self.find_authority(&apex, RecordType::NS) else { return };
        let page = place.page.meta();
        // The root has no parent.
        if page.name.is_root() {
            return;
        }

        answer.answer.pop();
        answer.authentic = false;
        let Some((_, servers)) = self.nameservers.iter().find(|(zone, _)| *zone == page.name)
        else {
            let ttl = page.absence_ttl.min(NEGATIVE_TTL.as_secs() as u32);
            return answer.authority.push(Part::made(
                owner.as_deref(),
                RecordType::SOA,
                ttl,
                &apex::soa_rdata(page.serial),
            ));
        };
        for server in servers.ns_rdata() {
            answer.answer.push(Part::made(
                owner.as_deref(),
                RecordType::NS,
                apex::MADE_TTL,
                &server,
            ));
        }
    }
}
