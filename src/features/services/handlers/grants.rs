//! Reports who holds the names of services, and whom this machine's services admit besides members.

use djdns_api::{
    grants::{GrantHolder, GrantProblem, GrantedRight},
    problem::{InternalProblem, Problem, Remedy},
};
use djdns_base::key::PublicKey;
use djdns_handlers::{
    Api,
    grants::{GrantSearch, entries_with_type},
};
use djdns_page::{rdata::ServiceRecord, record::RecordType};

use crate::node::shared_services;

pub(crate) fn collect_page_grants(search: &mut GrantSearch<'_>) {
    for page in search.pages() {
        for (owner, sets) in entries_with_type(&page, RecordType::SERVICE) {
            let Ok(name) = owner.at(page.page().name()) else { continue };
            let services = sets.as_slice().iter().filter(|set| set.rtype == RecordType::SERVICE);
            let records = services.flat_map(|set| &set.rdata);

            for record in records.filter_map(|data| ServiceRecord::from_rdata(&data.0)) {
                let right = GrantedRight::Service { name: name.clone() };
                search.add_recorded(&page, &owner, right, PublicKey::admit(record.node).ok());
            }
        }
    }
}

pub(crate) fn collect_local_grants(api: Api<'_>, search: &mut GrantSearch<'_>) {
    let services = shared_services(api.node);

    for share in services.list() {
        if share.is_public {
            let right = GrantedRight::PublicService { name: share.name.clone() };
            search.add_local(Some(share.page), right, GrantHolder::Anyone, None);
        }

        for gateway in
            share.gateways.iter().filter(|gateway| services.admits_gateway(&share, &gateway.node))
        {
            let owner = services.gateway_owner(&share, &gateway.node);
            let right = GrantedRight::Gateway {
                service: share.name.clone(),
                domain: gateway.domain.clone(),
            };
            search.add_local(Some(share.page), right, GrantHolder::Node(gateway.node), owner);
        }
    }
}

/// A problem for each gateway that a share names, but refuses.
pub(crate) fn refused_gateway_problems(api: Api<'_>) -> Vec<Problem> {
    let services = shared_services(api.node);
    let mut problems = Vec::new();

    // A missing page is a problem of its own.
    for share in services.list().iter().filter(|share| api.node.page(&share.page).is_some()) {
        let mut open = share.clone();
        open.gateways.retain(|gateway| services.admits_gateway(share, &gateway.node));

        for gateway in share.gateways.iter().filter(|gateway| !open.gateways.contains(gateway)) {
            let Some(member) = services.gateway_owner(share, &gateway.node) else { continue };
            let closed = GrantProblem::GatewayClosed {
                service: share.name.clone(),
                domain: gateway.domain.clone(),
                member,
            };
            let problem = Problem::from(InternalProblem::Grants(closed));
            problems.push(problem.with_remedy(Remedy::Share(Box::new(open.clone()))));
        }
    }

    problems
}
