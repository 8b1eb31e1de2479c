//! Decides which servers are asked again after a bogus response, and finds the upstreams that remove signatures.

use std::sync::atomic::Ordering;

use super::{
    Bogus, Fault, Validator,
    route::{Route, question},
};
use crate::{
    dns::{
        forward::{network::Network, reply::Kept},
        query_name::QueryName,
    },
    page::record::RecordType,
};

/// The bogus responses to one query.
#[derive(Default)]
pub(crate) struct Rejected {
    /// The servers that are not asked again.
    pub servers: Vec<usize>,
    pub reason: Option<Bogus>,
    has_retried: bool,
}

impl Validator {
    /// Asks an upstream for the root's keys. Only their missing signatures cannot be the fault of a domain.
    pub(super) async fn probe_upstream(&self, network: &Network, upstream: usize) {
        let question = question(&QueryName::ROOT, RecordType::DNSKEY);
        if let Some(kept) = network.ask_one(upstream, question).await {
            self.strips[upstream].store(!has_signatures(&kept), Ordering::Relaxed);
        }
    }

    pub(super) fn note_response(&self, route: Route<'_>, server: usize, kept: &Kept) {
        if route.is_upstreams() && self.strips(server) && has_signatures(kept) {
            self.strips[server].store(false, Ordering::Relaxed);
        }
    }

    /// Records that the response of a server is bogus.
    pub(super) async fn reject(
        &self,
        route: Route<'_>,
        rejected: &mut Rejected,
        server: usize,
        kept: &Kept,
        bogus: Bogus,
    ) {
        let strips = || route.is_upstreams() && self.strips(server);
        let is_bare =
            matches!(bogus.fault, Fault::Unsigned | Fault::NoTrustedKey) && !has_signatures(kept);

        // One address may stand for several servers, of which only one lacks the signatures.
        if bogus.fault == Fault::Unsigned && !rejected.has_retried && !strips() {
            rejected.has_retried = true;
        } else {
            rejected.servers.push(server);
            if is_bare && route.is_upstreams() && !strips() {
                Box::pin(self.probe_upstream(route.network, server)).await;
            }
        }

        // A server that removes signatures hides what else is wrong.
        if rejected.reason.as_ref().is_none_or(|first| first.fault == Fault::Unsigned) {
            rejected.reason = Some(bogus);
        }
    }
}

fn has_signatures(kept: &Kept) -> bool {
    kept.answer.iter().chain(&kept.authority).any(|record| record.rtype == RecordType::RRSIG)
}
