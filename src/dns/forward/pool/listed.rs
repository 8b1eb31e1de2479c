//! Uses upstreams in their listed order: the first gets every query, and the others are spares.
//!
//! A spare gets a query that the upstreams before it have failed. An upstream that is down moves to the end while a spare answers.
//!
//! A block is no failure: the client gets `0.0.0.0`, NXDOMAIN, or a response with the extended error 15, 16 or 17. With validation, a
//! block in a signed zone becomes SERVFAIL if it has such an error. Without that error it looks forged, so the spare is asked. After a
//! gap of the link, a waiting query has gone to both upstreams, and the faster of them answers it.

use djdns_base::time::Tick;

use super::{Pool, Server};
use crate::{Rcode, Upstream, limits::FORWARD_FAILURES_OUTAGE, upstream::UpstreamOrder};

impl Pool {
    /// The candidates as they are listed, each once.
    fn in_listed_order(&self, candidates: &[Upstream]) -> Vec<usize> {
        let mut listed = Vec::with_capacity(candidates.len());
        for candidate in candidates {
            let is_it = |server: &Server| server.upstream == *candidate;
            let n = self.servers.iter().position(is_it).filter(|n| !listed.contains(n));
            listed.extend(n);
        }
        listed
    }

    pub(in crate::forward) fn uses_listed_order(&self) -> bool {
        self.order == UpstreamOrder::Listed
    }

    /// The candidates in their listed order. Candidates that another has replaced come last.
    pub(super) fn failover_order(&self, candidates: &[Upstream]) -> Vec<usize> {
        let listed = self.in_listed_order(candidates);
        let (mut order, replaced): (Vec<usize>, Vec<usize>) =
            listed.iter().partition(|n| !self.has_failed_over(**n, &listed));
        order.extend(replaced);
        order
    }

    /// Whether an upstream is down while another answers. In a gap of the link none answers, and a filter keeps its place.
    fn has_failed_over(&self, n: usize, listed: &[usize]) -> bool {
        let since = Tick(self.servers[n].failing_since);
        let works =
            |other: &usize| !self.is_down(*other) && self.health(*other).has_answered_since(since);
        self.is_down(n) && listed.iter().any(works)
    }

    /// SERVFAIL does not count: it comes at once, and a broken zone causes it too.
    pub(in crate::forward) fn is_down(&self, n: usize) -> bool {
        let server = &self.servers[n];
        server.failures >= FORWARD_FAILURES_OUTAGE && server.refusal != Some(Rcode::SERVFAIL)
    }

    /// The candidates that are listed before upstream `n`. If the fastest upstream is preferred, there are none.
    pub(in crate::forward) fn listed_before(
        &self,
        n: usize,
        candidates: &[Upstream],
    ) -> Vec<usize> {
        if !self.uses_listed_order() || candidates.first() == Some(&self.servers[n].upstream) {
            return Vec::new();
        }

        let mut listed = self.in_listed_order(candidates);
        listed.truncate(listed.iter().position(|other| *other == n).unwrap_or(0));
        listed
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{super::tests::answer, *};
    use crate::Upstreams;

    fn pool() -> (Pool, Vec<Upstream>) {
        let all: Vec<Upstream> = (1..=3).map(|n| Upstream::plain([192, 0, 2, n].into())).collect();
        let mut upstreams = Upstreams::new(all.clone(), Vec::new());
        upstreams.order = UpstreamOrder::Listed;

        let mut pool = Pool::new(all.clone());
        pool.configure(&upstreams);
        (pool, all)
    }

    #[test]
    fn the_first_upstream_stays_first_when_slower() {
        let (mut pool, all) = pool();
        answer(&mut pool, 0, Duration::from_millis(300));
        pool.failed(0, String::new(), 0);
        for _ in 0..200 {
            answer(&mut pool, 1, Duration::from_millis(1));
            assert_eq!(pool.order(&all, 0), [0, 1, 2]);
        }
    }

    #[test]
    fn a_rule_has_its_own_order() {
        let (mut pool, all) = pool();
        let rule = [all[2].clone(), all[0].clone(), all[2].clone()];
        assert_eq!(pool.order(&rule, 0), [2, 0]);
        assert_eq!([pool.listed_before(0, &rule), pool.listed_before(0, &all)], [vec![2], vec![]]);
    }
}
