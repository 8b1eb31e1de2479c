//! Where the queries of one validation go: to the upstreams, or to the servers of a zone below a page.

use std::time::Duration;

use djdns_page::record::RecordType;

use super::budget::WorkBudget;
use crate::{
    answer::CLASS_IN,
    forward::{
        exchange::Question, flights::NoAnswerReason, network::ForwardingState,
        policy::QueryPurpose, reply::KeptResponse, servers::ServerSet,
    },
    limits::{DELEGATED_QUERY_TIMEOUT, UPSTREAM_QUERY_TIMEOUT},
    query_name::QueryName,
    zone_resolver::{AttemptBudget, DelegatedZone},
};

/// The index of a server and its response, or why there is none.
pub(crate) type ServerResponse = Result<(usize, KeptResponse), NoAnswerReason>;

#[derive(Clone, Copy)]
pub(crate) struct ValidationRoute<'a> {
    pub network: &'a ForwardingState,
    /// `None` for the upstreams.
    pub delegated: Option<SignedDelegation<'a>>,
    pub work: &'a WorkBudget,
}

/// A delegated zone that has DS records, and its servers.
#[derive(Clone, Copy)]
pub(crate) struct SignedDelegation<'a> {
    pub zone: &'a DelegatedZone,
    pub servers: &'a ServerSet,
    pub queries: &'a AttemptBudget,
}

impl<'a> ValidationRoute<'a> {
    pub(crate) fn for_upstreams(
        network: &'a ForwardingState,
        work: &'a WorkBudget,
    ) -> ValidationRoute<'a> {
        ValidationRoute { network, delegated: None, work }
    }

    pub(crate) fn goes_to_upstreams(self) -> bool {
        self.delegated.is_none()
    }

    /// How long one query may take.
    pub(crate) fn query_timeout(self) -> Duration {
        if self.goes_to_upstreams() { UPSTREAM_QUERY_TIMEOUT } else { DELEGATED_QUERY_TIMEOUT }
    }

    /// Asks for records with their signatures. `skipped` has the indexes of servers that are not asked.
    pub(crate) async fn query_with_signatures(
        self,
        name: &QueryName,
        qtype: RecordType,
        skipped: &[usize],
    ) -> ServerResponse {
        let question = build_dnssec_question(name, qtype);
        let Some(SignedDelegation { servers, queries, .. }) = self.delegated else {
            return self.network.query_upstreams(name.wire(), &question, skipped).await;
        };

        let mut order = servers.query_order();
        order.retain(|n| !skipped.contains(n));
        Box::pin(servers.query_until_answered(&order, &question, QueryPurpose::Delegation(queries)))
            .await
    }

    /// Whether the servers can answer for a name.
    pub(crate) fn can_answer_for(self, name: &QueryName) -> bool {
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
pub(crate) fn build_dnssec_question(name: &QueryName, qtype: RecordType) -> Question {
    let raw = [name.wire(), &qtype.0.to_be_bytes(), &CLASS_IN.to_be_bytes()].concat().into();
    Question { raw, dnssec_ok: true, checking_disabled: true }
}
