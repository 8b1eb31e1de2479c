//! Where the queries of one validation go: to the upstreams, or to the servers of a zone below a page.

use std::time::Duration;

use super::budget::WorkBudget;
use crate::{
    dns::{
        answer::CLASS_IN,
        forward::{
            exchange::Question, flights::NoAnswer, network::Network, policy::Purpose, reply::Kept,
            servers::Servers,
        },
        query_name::QueryName,
        zone_resolver::{Budget, Zone},
    },
    limits::{DELEGATED_QUERY_LIFETIME, QUERY_LIFETIME},
    page::record::RecordType,
};

/// The index of a server and its response, or why there is none.
pub(crate) type Response = Result<(usize, Kept), NoAnswer>;

#[derive(Clone, Copy)]
pub(crate) struct Route<'a> {
    pub network: &'a Network,
    /// `None` for the upstreams.
    pub delegated: Option<Delegated<'a>>,
    pub work: &'a WorkBudget,
}

/// A delegated zone that has DS records, and its servers.
#[derive(Clone, Copy)]
pub(crate) struct Delegated<'a> {
    pub zone: &'a Zone,
    pub servers: &'a Servers,
    pub queries: &'a Budget,
}

impl<'a> Route<'a> {
    pub(crate) fn upstreams(network: &'a Network, work: &'a WorkBudget) -> Route<'a> {
        Route { network, delegated: None, work }
    }

    pub(crate) fn is_upstreams(self) -> bool {
        self.delegated.is_none()
    }

    /// How long one query may take.
    pub(crate) fn query_lifetime(self) -> Duration {
        if self.is_upstreams() { QUERY_LIFETIME } else { DELEGATED_QUERY_LIFETIME }
    }

    /// Asks for records with their signatures. `skipped` has the indexes of servers that are not asked.
    pub(crate) async fn ask(self, name: &QueryName, qtype: RecordType, skipped: &[usize]) -> Response {
        let question = question(name, qtype);
        let Some(Delegated { servers, queries, .. }) = self.delegated else {
            return self.network.ask(name.wire(), &question, skipped).await;
        };

        let mut order = servers.order();
        order.retain(|n| !skipped.contains(n));
        Box::pin(servers.ask(&order, &question, Purpose::Delegation(queries))).await
    }

    /// Whether the servers can answer for a name.
    pub(crate) fn serves(self, name: &QueryName) -> bool {
        self.delegated.is_none_or(|delegation| name.cut_at(delegation.zone.name.wire()).is_some())
    }

    /// The key under which the zone cut at a name is cached. It changes with the delegations that lead there.
    pub(crate) fn cache_key(self, name: &[u8]) -> Box<[u8]> {
        match self.delegated {
            Some(it) => [name, it.zone.scope.as_bytes()].concat().into(),
            None => name.into(),
        }
    }
}

/// A question for signatures. CD keeps a validating upstream from withholding the records that show the reason (RFC 6840
/// section 5.9).
pub(crate) fn question(name: &QueryName, qtype: RecordType) -> Question {
    let raw = [name.wire(), &qtype.0.to_be_bytes(), &CLASS_IN.to_be_bytes()].concat().into();
    Question { raw, dnssec_ok: true, checking_disabled: true }
}
