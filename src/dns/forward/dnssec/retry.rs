//! Decides which servers are asked again after a bogus response, and finds the upstreams that remove signatures.

use std::sync::atomic::Ordering;

use djdns_page::record::RecordType;

use super::{
    BogusError, ValidationFault, Validator,
    route::{ValidationRoute, build_dnssec_question},
};
use crate::{
    forward::{network::ForwardingState, reply::KeptResponse},
    query_name::QueryName,
};

/// The bogus responses to one query.
#[derive(Default)]
pub(crate) struct BogusResponses {
    /// The servers that are not asked again.
    pub servers: Vec<usize>,
    pub reason: Option<BogusError>,
    has_retried: bool,
}

impl Validator {
    /// Asks an upstream for the root's keys. Only their missing signatures cannot be the fault of a domain.
    pub(super) async fn probe_upstream(&self, network: &ForwardingState, upstream: usize) {
        let question = build_dnssec_question(&QueryName::ROOT, RecordType::DNSKEY);
        if let Some(kept) = network.query_one_upstream(upstream, question).await {
            self.strips[upstream].store(!has_signatures(&kept), Ordering::Relaxed);
        }
    }

    pub(super) fn record_response(
        &self,
        route: ValidationRoute<'_>,
        server: usize,
        kept: &KeptResponse,
    ) {
        if route.goes_to_upstreams() && self.strips_signatures(server) && has_signatures(kept) {
            self.strips[server].store(false, Ordering::Relaxed);
        }
    }

    /// Records that the response of a server is bogus.
    pub(super) async fn record_bogus_response(
        &self,
        route: ValidationRoute<'_>,
        rejected: &mut BogusResponses,
        server: usize,
        kept: &KeptResponse,
        bogus: BogusError,
    ) {
        let strips = || route.goes_to_upstreams() && self.strips_signatures(server);
        let is_bare =
            matches!(bogus.fault, ValidationFault::Unsigned | ValidationFault::NoTrustedKey)
                && !has_signatures(kept);

        // One address may stand for several servers, of which only one lacks the signatures.
        if bogus.fault == ValidationFault::Unsigned && !rejected.has_retried && !strips() {
            rejected.has_retried = true;
        } else {
            rejected.servers.push(server);
            if is_bare && route.goes_to_upstreams() && !strips() {
                Box::pin(self.probe_upstream(route.network, server)).await;
            }
        }

        // A server that removes signatures hides what else is wrong.
        if rejected.reason.as_ref().is_none_or(|first| first.fault == ValidationFault::Unsigned) {
            rejected.reason = Some(bogus);
        }
    }
}

fn has_signatures(kept: &KeptResponse) -> bool {
    kept.answer.iter().chain(&kept.authority).any(|record| record.rtype == RecordType::RRSIG)
}
