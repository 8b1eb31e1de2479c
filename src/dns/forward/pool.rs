//! Orders the upstreams: the fastest first and recently failed ones last, or as they are listed.
//!
//! The module only keeps statistics and sends nothing. `now` is in milliseconds.

use std::{borrow::Cow, net::SocketAddr, time::Duration};

use djdns_base::time::Tick;

use super::policy::ServerHealth;
use crate::{Rcode, Upstream, Upstreams, limits::*, upstream::UpstreamOrder};

mod domains;
mod listed;

use domains::FailedDomains;
pub(super) use domains::UpstreamFailureKind;

/// An upstream and its statistics.
#[derive(Clone, Debug)]
pub struct Server {
    /// Displayed as in the configuration.
    pub upstream: Upstream,
    pub address: SocketAddr,
    /// Smoothed round-trip time: each new sample weighs an eighth, as in TCP (RFC 6298). `None` before the
    /// first answer.
    pub round_trip: Option<Duration>,
    /// Failures since the last answer. They stay below [`FORWARD_FAILURES_OUTAGE`] while only one or two domains fail.
    pub failures: u32,
    /// Time of the first of these failures, in milliseconds.
    pub failing_since: u64,
    /// The last failure, as a clause whose subject is "it". It stays after later answers.
    pub last_error: Option<String>,
    /// The response code, if the last failure was an error response. The upstream is then reachable, but
    /// fails on the name or refuses this machine.
    pub refusal: Option<Rcode>,
    /// Whether its queries come back to djdns. It then gets only the names of its rules.
    pub looped: bool,
    /// Time of the last failure.
    failed_at: Tick,
    /// Answers of other upstreams since this one was asked first or measured.
    unmeasured: u32,
    /// Whether it is asked first in order to measure it again.
    is_tried: bool,
    health: ServerHealth,
    /// Since its last answer.
    last_failure: Option<UpstreamFailureKind>,
    /// The domains that have failed since its last answer.
    failed: FailedDomains,
    /// The domains that it has refused with a bare header since its last answer.
    refused: FailedDomains,
    /// The domains whose lookups have run their whole time since its last response.
    timed_out: FailedDomains,
    /// Whether it is no default upstream.
    is_only_for_rules: bool,
}

/// All upstreams in the order of the configuration.
#[derive(Clone, Debug, Default)]
pub struct Pool {
    servers: Vec<Server>,
    order: UpstreamOrder,
}

impl Pool {
    /// Creates a pool without statistics. Methods refer to upstreams by index.
    pub fn new(upstreams: impl IntoIterator<Item = Upstream>) -> Pool {
        let server = |upstream: Upstream| Server {
            address: upstream.address,
            upstream,
            round_trip: None,
            failures: 0,
            failing_since: 0,
            last_error: None,
            refusal: None,
            looped: false,
            failed_at: Tick::START,
            unmeasured: 0,
            is_tried: false,
            health: ServerHealth::default(),
            last_failure: None,
            failed: FailedDomains::default(),
            refused: FailedDomains::default(),
            timed_out: FailedDomains::default(),
            is_only_for_rules: false,
        };
        Pool { servers: upstreams.into_iter().map(server).collect(), order: UpstreamOrder::Fastest }
    }

    /// Takes the order and the roles of the upstreams from their settings.
    pub(super) fn configure(&mut self, upstreams: &Upstreams) {
        self.order = upstreams.order;
        for server in &mut self.servers {
            server.is_only_for_rules = !upstreams.usual().contains(&server.upstream);
        }
    }

    /// All upstreams with their statistics.
    pub fn servers(&self) -> &[Server] {
        &self.servers
    }

    /// The indexes of these upstreams.
    pub(super) fn indexes_of(&self, upstreams: &[Upstream]) -> Vec<usize> {
        (0..self.servers.len()).filter(|n| upstreams.contains(&self.servers[*n].upstream)).collect()
    }

    /// The candidates whose queries do not come back to djdns.
    pub(super) fn without_looped<'a>(&self, candidates: &'a [Upstream]) -> Cow<'a, [Upstream]> {
        let mut usable = Cow::Borrowed(candidates);
        for server in self.servers.iter().filter(|server| server.looped) {
            usable.to_mut().retain(|candidate| *candidate != server.upstream);
        }
        usable
    }

    /// Returns the order in which to ask the candidates.
    ///
    /// Failed upstreams come last for a time that grows with each failure. An upstream that was not measured
    /// during [`FORWARD_UNMEASURED_MAX`] answers of others comes first once, since it may have become the
    /// fastest.
    pub fn order(&mut self, candidates: &[Upstream], now: u64) -> Vec<usize> {
        if self.order == UpstreamOrder::Listed {
            return self.failover_order(candidates);
        }

        let now = Tick(now);
        let mut ranked: Vec<(bool, Duration, usize)> = self
            .servers
            .iter()
            .enumerate()
            .filter(|(_, server)| candidates.contains(&server.upstream))
            .map(|(n, server)| {
                (server.is_backing_off(now), server.round_trip.unwrap_or_default(), n)
            })
            .collect();
        ranked.sort();
        let mut order: Vec<usize> = ranked.into_iter().map(|(_, _, n)| n).collect();

        let is_due = |n: &&usize| {
            let server = &self.servers[**n];
            server.unmeasured >= FORWARD_UNMEASURED_MAX && !server.is_backing_off(now)
        };
        if let Some(due) = order.iter().find(is_due).copied() {
            order.retain(|n| *n != due);
            order.insert(0, due);
            self.servers[due].unmeasured = 0;
            self.servers[due].is_tried = true;
        }
        order
    }

    pub(super) fn health(&self, n: usize) -> &ServerHealth {
        &self.servers[n].health
    }

    pub(super) fn health_mut(&mut self, n: usize) -> &mut ServerHealth {
        &mut self.servers[n].health
    }

    /// How long a query to this upstream may be unanswered before that counts as a failure. A slow link is no failure.
    pub(super) fn failure_timeout(&self, n: usize) -> Duration {
        let round_trip = self.servers[n].round_trip.unwrap_or_default();
        (round_trip * 2).clamp(FORWARD_ATTEMPT, UPSTREAM_QUERY_TIMEOUT / 2)
    }

    /// How long to wait before the second upstream is asked as well: the shortest pause that the retry policy has for one of them.
    pub(crate) fn hedge_after(&self, order: &[usize]) -> Duration {
        let works = |n: &&usize| self.servers.get(**n).is_some_and(|server| server.failures == 0);
        let pauses = order.iter().filter(works).map(|n| self.health(*n).first_retry_delay());
        pauses.fold(FORWARD_HEDGE_MAX, Duration::min)
    }

    /// Records an answer and its duration. `delay` is the part of the time that was not spent on lost sends.
    /// Returns true if the upstream was reported as silent before.
    pub fn record_answer(&mut self, n: usize, took: Duration, delay: Duration) -> bool {
        for other in &mut self.servers {
            other.unmeasured = other.unmeasured.saturating_add(1);
        }

        let Some(server) = self.servers.get_mut(n) else { return false };
        let smoothed = match server.round_trip {
            Some(round_trip) if !server.is_tried => (round_trip * 7 + took) / 8,
            _ => took,
        };
        server.round_trip = Some(smoothed);
        server.mark_measured();

        let was_reported = server.failures >= FORWARD_FAILURES_TOLD && server.refusal.is_none();
        server.health.record_latency(delay);
        self.clear_failures(n);
        was_reported
    }

    /// Records that another upstream answered first. This one takes at least `after`.
    pub(crate) fn outrun(&mut self, n: usize, after: Duration) {
        if let Some(server) = self.servers.get_mut(n) {
            let longer = |round_trip: Duration| round_trip.max((round_trip * 7 + after) / 8);
            server.round_trip = Some(server.round_trip.map_or(after, longer));
            server.mark_measured();
        }
    }

    /// Records a failure. Returns true if it should be reported.
    pub fn failed(&mut self, n: usize, why: String, now: u64) -> bool {
        let Some(server) = self.servers.get_mut(n) else { return false };
        if server.failures == 0 {
            server.failing_since = now;
        }
        server.refusal = None;
        server.mark_measured();
        server.failures = server.failures.saturating_add(1);
        server.last_error = Some(why);
        server.failed_at = Tick(now);

        server.failures == FORWARD_FAILURES_TOLD
    }

    /// Records a loop. Returns the upstream if this is new.
    pub fn loops(&mut self, n: usize) -> Option<&Upstream> {
        let server = self.servers.get_mut(n).filter(|server| !server.looped)?;
        server.looped = true;
        Some(&server.upstream)
    }
}

impl Server {
    /// The current problem, as a clause whose subject is "it". `None` if the last question was answered, or
    /// if there was none.
    pub fn trouble(&self) -> Option<&str> {
        if self.looped {
            return Some("it forwards queries back to djdns");
        }
        if self.failures == 0 {
            return None;
        }
        self.last_error.as_deref()
    }

    fn mark_measured(&mut self) {
        self.unmeasured = 0;
        self.is_tried = false;
    }

    fn is_backing_off(&self, now: Tick) -> bool {
        let backoff = FORWARD_REST * self.failures.min(BACKOFF_FAILURES_MAX);
        self.failures > 0 && now < self.failed_at + backoff
    }
}

/// Consecutive failures that extend the pause (choice).
const BACKOFF_FAILURES_MAX: u32 = 30;

#[cfg(test)]
mod tests {
    use super::*;

    fn pool(count: u8) -> Pool {
        Pool::new((1..=count).map(|n| Upstream::plain([127, 0, 0, n].into())))
    }

    pub(super) fn answer(pool: &mut Pool, n: usize, took: Duration) -> bool {
        pool.record_answer(n, took, took)
    }

    fn order(pool: &mut Pool, now: u64) -> Vec<usize> {
        let all: Vec<Upstream> =
            pool.servers().iter().map(|server| server.upstream.clone()).collect();
        pool.order(&all, now)
    }

    #[test]
    fn fastest_comes_first_and_failed_last() {
        let mut pool = pool(3);
        assert_eq!(order(&mut pool, 0), [0, 1, 2]);
        for (n, took) in [(0, 30), (1, 10), (2, 20)] {
            answer(&mut pool, n, Duration::from_millis(took));
        }
        let rest = FORWARD_REST.as_millis() as u64;
        assert_eq!(order(&mut pool, 0), [1, 2, 0]);
        pool.failed(1, String::new(), 1000);
        assert_eq!(order(&mut pool, 1000), [2, 0, 1]);
        assert_eq!(order(&mut pool, 1000 + rest), [1, 2, 0]);
        pool.failed(1, String::new(), 1000);
        assert_eq!(order(&mut pool, 1000 + rest), [2, 0, 1]);
        answer(&mut pool, 1, Duration::from_millis(10));
        assert_eq!(order(&mut pool, 1000), [1, 2, 0]);
        pool.outrun(1, Duration::from_millis(400));
        assert_eq!(order(&mut pool, 1000), [2, 0, 1]);
    }

    #[test]
    fn slow_upstream_is_measured_again() {
        let mut pool = pool(2);
        answer(&mut pool, 0, Duration::from_millis(10));
        pool.outrun(1, Duration::from_millis(400));
        let firsts = |pool: &mut Pool| {
            let ask = |_| {
                let first = order(pool, 0)[0];
                let slow = first == 1;
                answer(pool, 0, Duration::from_millis(10));
                if slow {
                    pool.outrun(1, Duration::from_millis(50));
                }
                usize::from(slow)
            };
            (0..10 * FORWARD_UNMEASURED_MAX).map(ask).sum::<usize>()
        };
        assert!((9..=10).contains(&firsts(&mut pool)));
        assert_eq!(pool.servers()[1].round_trip, Some(Duration::from_millis(400)));
        while order(&mut pool, 0)[0] == 0 {
            answer(&mut pool, 0, Duration::from_millis(10));
        }
        answer(&mut pool, 1, Duration::from_millis(5));
        assert_eq!(order(&mut pool, 0), [1, 0]);
        // A paused upstream is not measured.
        for _ in 0..FORWARD_UNMEASURED_MAX {
            answer(&mut pool, 1, Duration::from_millis(5));
        }
        pool.failed(0, String::new(), 0);
        for _ in 0..FORWARD_UNMEASURED_MAX {
            answer(&mut pool, 1, Duration::from_millis(5));
        }
        assert_eq!(order(&mut pool, 0), [1, 0]);
    }

    #[test]
    fn looping_upstream_is_left_out() {
        let upstream = |text: &str| text.parse::<Upstream>().unwrap();
        let plain = upstream("192.0.2.1:853");
        let tls = upstream("tls://192.0.2.1#dns.example");
        let mut pool = Pool::new([plain.clone(), tls.clone()]);
        assert_eq!(pool.order(std::slice::from_ref(&tls), 0), [1]);
        pool.failed(1, "it is silent".to_owned(), 0);
        assert_eq!((pool.servers()[0].failures, pool.servers()[1].failures), (0, 1));
        assert_eq!(pool.loops(0), Some(&plain));
        assert_eq!(pool.loops(0), None);
        let troubles: Vec<_> = pool.servers().iter().map(Server::trouble).collect();
        assert_eq!(troubles, [Some("it forwards queries back to djdns"), Some("it is silent")]);
        assert_eq!(*pool.without_looped(&[plain, tls.clone()]), [tls]);
    }

    #[test]
    fn failures_keep_their_start_until_an_answer() {
        let mut pool = pool(1);
        pool.failed(0, "it is silent".to_owned(), 1000);
        pool.failed(0, "it answered REFUSED".to_owned(), 3000);
        pool.servers[0].refusal = Some(Rcode::REFUSED);
        let server = pool.servers()[0].clone();
        assert_eq!((server.failures, server.failing_since), (2, 1000));
        assert_eq!(server.refusal, Some(Rcode::REFUSED));
        answer(&mut pool, 0, Duration::from_millis(1));
        assert_eq!(pool.servers()[0].refusal, None);
        pool.failed(0, "it is silent".to_owned(), 5000);
        assert_eq!((pool.servers()[0].failing_since, pool.servers()[0].refusal), (5000, None));
    }

    #[test]
    fn silence_and_recovery_are_reported_once() {
        let mut pool = pool(1);
        let silent = || "it is silent".to_owned();
        let took = Duration::from_millis(1);
        assert!(!pool.failed(0, silent(), 0));
        assert!(!answer(&mut pool, 0, took), "it was not reported");
        let reported = [0, 1, 2].map(|now| pool.failed(0, silent(), now));
        assert_eq!(reported, [false, true, false]);
        assert_eq!([answer(&mut pool, 0, took), answer(&mut pool, 0, took)], [true, false]);
        // A late answer counts too.
        pool.failed(0, silent(), 0);
        answer(&mut pool, 0, FORWARD_ATTEMPT * 2);
        assert_eq!(pool.servers()[0].trouble(), None);
        // An error response is not silence.
        pool.failed(0, silent(), 0);
        pool.failed(0, silent(), 0);
        pool.servers[0].refusal = Some(Rcode::REFUSED);
        assert!(!answer(&mut pool, 0, took));
    }

    #[test]
    fn second_is_asked_after_twice_the_fastest_time() {
        let mut pool = pool(2);
        assert_eq!(pool.hedge_after(&[0]), FORWARD_HEDGE_MAX);
        answer(&mut pool, 0, Duration::from_millis(80));
        assert_eq!(pool.hedge_after(&[0]), Duration::from_millis(160));
        answer(&mut pool, 1, Duration::from_millis(300));
        assert_eq!(pool.hedge_after(&[1, 0]), Duration::from_millis(160));
        for _ in 0..100 {
            answer(&mut pool, 0, Duration::from_millis(1));
        }
        assert_eq!(pool.hedge_after(&[0]), FORWARD_HEDGE_MIN);
    }
}
