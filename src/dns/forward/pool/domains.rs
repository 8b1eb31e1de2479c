//! Tells an upstream that is down from a domain that is down.
//!
//! A healthy upstream stays silent about a domain whose own servers are gone, and a browser asks for three types at once. So
//! failures add up to an outage only if they concern different domains, or if the upstream cannot be reached at all.

use djdns_base::time::Tick;

use super::{Pool, Server};
use crate::{
    Rcode, Upstream,
    forward::exchange::Question,
    limits::{FORWARD_FAILURES_OUTAGE, LASTING_OUTAGE_AFTER, OUTAGE_DOMAINS_MIN},
    query_name::QueryName,
};

/// How a query has failed at an upstream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::forward) enum UpstreamFailureKind {
    Silence,
    /// The query has not reached it, so any other name would have failed too.
    Unreachable,
    /// An error response with its code, or an invalid response.
    Response(Option<Rcode>),
    /// An error response that may be forged. It is shown to the user, but adds nothing to an outage.
    BareRefusal(Rcode),
}

/// The domains that have failed at one upstream.
#[derive(Clone, Debug, Default)]
pub(super) struct FailedDomains {
    /// At most [`OUTAGE_DOMAINS_MIN`], in wire form.
    known: Vec<Box<[u8]>>,
    /// Whether a failure did not depend on the name.
    has_all: bool,
}

impl FailedDomains {
    fn add(&mut self, domain: &[u8]) {
        if !self.indicates_outage() && !self.known.iter().any(|known| **known == *domain) {
            self.known.push(domain.into());
        }
    }

    fn indicates_outage(&self) -> bool {
        self.has_all || self.known.len() >= OUTAGE_DOMAINS_MIN
    }
}

impl Pool {
    /// Records a failure, as [`Pool::failed`] does. The count stays below [`FORWARD_FAILURES_OUTAGE`] while only a few domains fail.
    /// Without a question it is the failure of a probe.
    pub(in crate::forward) fn record_failure(
        &mut self,
        n: usize,
        failure: UpstreamFailureKind,
        question: Option<&Question>,
        why: String,
        now: Tick,
    ) -> bool {
        let domain = match question {
            Some(question) => self.domain_to_blame(n, question, failure),
            // All probes count as one domain.
            None => Some(QueryName::ROOT.wire().into()),
        };
        let refusal = match failure {
            UpstreamFailureKind::Silence | UpstreamFailureKind::Unreachable => None,
            UpstreamFailureKind::Response(rcode) => rcode,
            UpstreamFailureKind::BareRefusal(rcode) => Some(rcode),
        };

        // Error responses have shown that the upstream is there, so they are no evidence of silence.
        let server = &mut self.servers[n];
        if server.refusal.is_some() && refusal.is_none() {
            server.failed = FailedDomains::default();
        }
        match (failure, domain) {
            (UpstreamFailureKind::Unreachable, _) => server.failed.has_all = true,
            (UpstreamFailureKind::BareRefusal(_), _) | (_, None) => {}
            (_, Some(domain)) => server.failed.add(&domain),
        }
        if let UpstreamFailureKind::Response(_) = failure {
            server.timed_out = FailedDomains::default();
        }
        server.last_failure = Some(failure);
        let is_outage = server.failed.indicates_outage();

        let is_news = self.failed(n, why, now.0);
        let server = &mut self.servers[n];
        server.refusal = refusal;
        if !is_outage {
            server.failures = server.failures.min(FORWARD_FAILURES_OUTAGE - 1);
        }
        is_news
    }

    /// Records a lookup that has run its whole time, in which the upstream has sent nothing.
    pub(in crate::forward) fn record_timeout(&mut self, n: usize, question: &Question) {
        if let Some(domain) = self.domain_to_blame(n, question, UpstreamFailureKind::Silence) {
            self.servers[n].timed_out.add(&domain);
        }
    }

    /// Records a response that is neither an answer nor a failure of the upstream. It ends the upstream's silence.
    pub(in crate::forward) fn record_response(&mut self, n: usize, now: Tick) {
        self.servers[n].health.on_response(now);
        self.servers[n].timed_out = FailedDomains::default();
        if let Some(UpstreamFailureKind::Silence | UpstreamFailureKind::Unreachable) =
            self.servers[n].last_failure
        {
            self.clear_failures(n);
        }
    }

    /// Records a bare refusal. Returns true if the upstream does nothing else: it has never answered, or not for three domains.
    pub(in crate::forward) fn record_bare_refusal(
        &mut self,
        n: usize,
        question: &Question,
    ) -> bool {
        if let Some(domain) = self.domain_to_blame(n, question, UpstreamFailureKind::Response(None))
        {
            self.servers[n].refused.add(&domain);
        }
        self.servers[n].round_trip.is_none() || self.servers[n].refused.indicates_outage()
    }

    pub(super) fn clear_failures(&mut self, n: usize) {
        let server = &mut self.servers[n];
        server.failures = 0;
        server.refusal = None;
        server.last_failure = None;
        server.failed = FailedDomains::default();
        server.refused = FailedDomains::default();
        server.timed_out = FailedDomains::default();
    }

    /// The domain that a failure counts for. `None` if the upstream may merely drop queries of this type.
    fn domain_to_blame(
        &self,
        n: usize,
        question: &Question,
        failure: UpstreamFailureKind,
    ) -> Option<Box<[u8]>> {
        let server = &self.servers[n];
        if failure == UpstreamFailureKind::Silence
            && server.health.may_drop_query_type(question.qtype())
        {
            return None;
        }

        // The upstream of a rule may serve only one domain.
        let name = QueryName::read(&question.raw)?;
        let label = if server.is_only_for_rules { 0 } else { name.labels().saturating_sub(2) };
        Some(name.suffix(label).into())
    }

    /// Whether none of the candidates answers any more. Clients then get expired answers at once.
    pub(in crate::forward) fn are_all_unresponsive(&self, candidates: &[Upstream]) -> bool {
        let is_silent = |server: &Server| {
            server.failures >= FORWARD_FAILURES_OUTAGE && server.refusal.is_none()
        };
        let mut servers =
            self.servers.iter().filter(|server| candidates.contains(&server.upstream));
        !candidates.is_empty() && servers.all(is_silent)
    }

    /// Whether the candidates have been gone for so long that clients should not wait for them.
    pub(in crate::forward) fn has_lasting_outage(
        &self,
        candidates: &[Upstream],
        now: Tick,
    ) -> bool {
        let mut has_outage = false;
        for server in &self.servers {
            if !candidates.contains(&server.upstream) {
                continue;
            }

            // A server without a route fails at once, so no client waits for it.
            let is_gone = server.timed_out.indicates_outage()
                && server.health.time_since_response(now) >= LASTING_OUTAGE_AFTER;
            if !is_gone && server.last_failure != Some(UpstreamFailureKind::Unreachable) {
                return false;
            }
            has_outage |= is_gone;
        }
        has_outage
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use djdns_page::name::Name;

    use super::{super::tests::answer, *};
    use crate::Upstreams;

    fn upstream() -> [Upstream; 1] {
        [Upstream::plain([192, 0, 2, 1].into())]
    }

    /// Fails three lookups of a name, and returns whether the upstream is silent then.
    fn visit(pool: &mut Pool, name: &str, failure: UpstreamFailureKind) -> bool {
        let raw = [Name::parse(name).unwrap().wire(), &[0, 1, 0, 1]].concat().into();
        let question = Question { raw, dnssec_ok: false, checking_disabled: false };
        for _ in 0..6 {
            pool.record_failure(0, failure, Some(&question), String::new(), Tick(0));
        }
        pool.are_all_unresponsive(&upstream())
    }

    #[test]
    fn an_outage_needs_different_domains() {
        let mut pool = Pool::new(upstream());
        for name in ["www.dead.example", "cdn.dead.example", "dead.example", "gone.example"] {
            assert!(!visit(&mut pool, name, UpstreamFailureKind::Silence), "{name}");
        }
        assert!(visit(&mut pool, "third.example", UpstreamFailureKind::Silence));
        assert!(!pool.are_all_unresponsive(&[]));

        answer(&mut pool, 0, Duration::from_millis(1));
        assert!(!visit(&mut pool, ".", UpstreamFailureKind::Silence));
    }

    #[test]
    fn an_unreachable_upstream_is_down_for_any_name() {
        let mut pool = Pool::new(upstream());
        assert!(visit(&mut pool, "dead.example", UpstreamFailureKind::Unreachable));
        assert!(visit(&mut pool, "dead.example", UpstreamFailureKind::Silence));
    }

    #[test]
    fn error_responses_are_no_evidence_of_silence() {
        let mut pool = Pool::new(upstream());
        for name in ["a.example", "b.example", "c.example"] {
            assert!(!visit(&mut pool, name, UpstreamFailureKind::Response(Some(Rcode::SERVFAIL))));
        }
        assert!(!visit(&mut pool, "dead.example", UpstreamFailureKind::Silence));
    }

    #[test]
    fn the_upstream_of_a_rule_counts_names() {
        let rule = (Name::parse("corp.example").unwrap(), upstream().to_vec());
        let mut pool = Pool::new(upstream());
        pool.configure(&Upstreams::new(Vec::new(), vec![rule]));

        let names = ["a.corp.example", "b.corp.example", "c.corp.example"];
        assert_eq!(
            names.map(|name| visit(&mut pool, name, UpstreamFailureKind::Silence)),
            [false, false, true]
        );
    }
}
