//! Referrals of pages to other servers, which are asked for clients that want recursion.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use super::{
    Answer, Rcode, Resolver, View, Wanted, answer::Part, follow::alias, query_name::QueryName,
    suffix,
};
use crate::{limits::DELEGATED_SERVERS_MAX, page::record::RecordType};

/// A name below a zone cut in a page.
pub(super) struct Referral {
    pub(super) name: QueryName,
    /// The delegated zone.
    pub(super) zone: QueryName,
    servers: Vec<QueryName>,
    /// Addresses of the servers that the page has.
    glue: Vec<IpAddr>,
}

impl Referral {
    /// Whether an answer ends with a referral. Names below [`suffix::SUFFIX`] are unknown to other servers.
    pub(super) fn is_in(answer: &Answer<'_>, asked: &QueryName) -> bool {
        let has = |rtype| answer.authority.iter().any(|part| part.rtype == rtype);
        answer.rcode == Rcode::NOERROR
            && has(RecordType::NS)
            && !has(RecordType::SOA)
            && suffix::strip(asked).is_none()
    }

    /// Takes the referral out of the answer to a query for `asked`.
    pub(super) fn take(answer: &mut Answer<'_>, asked: &QueryName) -> Option<Referral> {
        if !Referral::is_in(answer, asked) {
            return None;
        }
        let mut name = *asked;
        for _ in 0..answer.answer.len() {
            match alias(answer, &name, asked) {
                Some(target) => name = target,
                None => break,
            }
        }
        let cut = answer.authority.iter().find(|part| part.rtype == RecordType::NS)?;
        let zone = cut.owner.as_deref().map_or(Some(*asked), QueryName::read)?;
        let servers = cut.iter().filter_map(|server| QueryName::read(server.rdata)).collect();
        let glue = answer.additional.iter().flat_map(addresses).collect();
        answer.authority.clear();
        answer.additional.clear();
        answer.needed = 0;
        Some(Referral { name, zone, servers, glue })
    }

    /// The failure to answer with, if the first address of a server has to come from a bucket that a light copy is
    /// missing (N12).
    pub(super) fn missing_bucket<'v>(&self, view: &'v View) -> Option<Answer<'v>> {
        let servers =
            self.servers.iter().take(DELEGATED_SERVERS_MAX).filter(|_| self.glue.is_empty());
        let mut answers = servers.map(|server| Answer::look_up(view, server, RecordType::A));
        let leads_on = |it: &Answer<'_>| {
            !it.answer.is_empty() || it.outside.is_some() || it.lacks_bucket(view)
        };
        answers.find(leads_on).filter(|answer| answer.lacks_bucket(view))
    }

    /// Addresses of the zone's servers: those that the page has, or else those of their names. Servers below another
    /// zone cut are left out, for two zones could lead to each other.
    pub(super) async fn addresses(&self, view: &View, outside: &dyn Resolver) -> Vec<SocketAddr> {
        let mut found = self.glue.clone();
        for server in self.servers.iter().take(DELEGATED_SERVERS_MAX) {
            if !found.is_empty() {
                break;
            }
            let answer = Answer::look_up(view, server, RecordType::A);
            found.extend(answer.answer.iter().flat_map(addresses));
            if let Some(name) = answer.outside {
                let (dnssec_ok, checking_disabled) = (false, false);
                let wanted = Wanted { name, qtype: RecordType::A, dnssec_ok, checking_disabled };
                found.extend(outside.resolve(wanted).await.answer.iter().flat_map(addresses));
            }
        }
        found.truncate(DELEGATED_SERVERS_MAX);
        found.into_iter().map(|ip| SocketAddr::new(ip, DNS_PORT)).collect()
    }
}

const DNS_PORT: u16 = 53;

/// The addresses in a record set.
fn addresses(part: &Part<'_>) -> Vec<IpAddr> {
    let address = |rdata: &[u8]| -> Option<IpAddr> {
        match part.rtype {
            RecordType::A => Some(Ipv4Addr::from(<[u8; 4]>::try_from(rdata).ok()?).into()),
            RecordType::AAAA => Some(Ipv6Addr::from(<[u8; 16]>::try_from(rdata).ok()?).into()),
            _ => None,
        }
    };
    part.iter().filter_map(|record| address(record.rdata)).collect()
}
