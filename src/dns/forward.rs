//! Forwards names outside all pages to upstream resolvers, and caches the answers.
//!
//! Equal questions share one upstream query, which `policy` sends again until a response comes. If no upstream answers, clients get an
//! expired answer with a short TTL (RFC 8767), or SERVFAIL with a reason. Every client has its answer within [`FORWARD_DEADLINE`].
//!
//! [`cache`] keeps answers, [`pool`] orders the upstreams, `policy` decides about each send, and [`reply`] validates responses: these
//! four use neither clock nor socket. [`exchange`] speaks plain DNS, [`secure`] DNS over TLS and HTTPS, and `network`
//! combines them. `dnssec` validates answers if that is turned on. Nothing here knows about pages.
//!
//! The servers of delegated zones are queried in the same way, by `servers`. `bailiwick` limits their responses to their zone.
//!
//! In an outage, clients stop waiting in steps. Once three domains have had no response, and nothing else has arrived, an expired
//! answer is given at once. After 30 s of that, other names get SERVFAIL within half a second, until any response arrives. Without a
//! route to the upstreams, the expired answer or SERVFAIL comes at once. Error responses are cached for a few seconds, refusals for one. Silence is not
//! cached, and neither is a refusal that is only a header in a datagram, because that is easy to forge.

use std::{
    net::SocketAddr,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use djdns_base::{id::Id, time::Tick, util::mutex::lock};
use djdns_page::{name::Name, record::RecordType};
use futures_util::future::BoxFuture;

use super::{
    Answer, Rcode, Resolver, Source, Upstream, Upstreams,
    answer::{EDE_NO_REACHABLE_AUTHORITY, EDE_OTHER, EDE_STALE, EDE_STALE_NXDOMAIN},
    query_name::QueryName,
    service::{LookupFuture, OutsideQuery},
    zone_resolver::{AttemptBudget, DelegatedZone, ZoneError, ZoneResolver},
};
use crate::limits::*;

pub mod bailiwick;
pub(crate) mod cache;
mod circles;
pub mod dns64;
pub mod dnssec;
pub mod exchange;
mod flights;
pub mod home;
pub(crate) mod loops;
mod network;
mod policy;
pub mod pool;
mod ports;
pub mod reply;
pub mod secure;
mod servers;
mod signals;

use cache::{Freshness, Hit};
pub use network::portal::PortalUnavailable;
use network::{ForwardingState, zones::server_set_id};
pub use secure::Roots;

/// The clock and randomness that a forwarder uses.
#[derive(Clone, Copy)]
pub struct Ambient {
    /// Returns milliseconds on a monotonic clock.
    pub now: fn() -> u64,
    /// Returns unpredictable bits.
    pub random: fn() -> [u64; 5],
}

impl Ambient {
    fn current_tick(self) -> Tick {
        Tick((self.now)())
    }
}

/// Counts since the start of the process.
#[derive(Debug, Default)]
pub struct Counters {
    /// Answers from the cache.
    pub hits: AtomicU64,
    /// Questions that were sent upstream.
    pub misses: AtomicU64,
    /// Expired answers that were given because no upstream had a newer one.
    pub stale: AtomicU64,
    /// SERVFAIL answers, given when there was nothing to answer.
    pub failures: AtomicU64,
    /// Questions that shared the upstream query of an equal question.
    pub coalesced: AtomicU64,
    /// Questions that were refreshed shortly before the cached answer expired.
    pub prefetched: AtomicU64,
}

/// What validation has found in the current network.
#[derive(Debug, Default)]
pub struct ValidationFaults {
    /// The upstreams that remove signatures.
    pub stripping: Vec<Upstream>,
    /// The upstreams that forge addresses.
    pub forging: Vec<Upstream>,
    /// The upstreams that do not send the root's keys.
    pub keyless: Vec<Upstream>,
    /// Why the root's keys are rejected.
    pub root_failure: Option<dnssec::BogusError>,
    /// The number of responses with wrong or missing signatures, and the age of the last one.
    pub refused: Option<(u64, Duration)>,
}

impl ValidationFaults {
    /// Whether the answers of an upstream fail validation, whatever their domain.
    pub fn blames(&self, upstream: &Upstream) -> bool {
        [&self.stripping, &self.forging, &self.keyless].iter().any(|list| list.contains(upstream))
    }
}

/// The forwarder. Clones share their state.
#[derive(Clone)]
pub struct Forward(Arc<ForwarderState>);

struct ForwarderState {
    ambient: Ambient,
    network: Mutex<Arc<ForwardingState>>,
    /// Number of changes that invalidate answers, such as new rules.
    changes: AtomicU64,
    counters: Counters,
    dns64: dns64::Dns64State,
    /// Whether `network` is in portal mode, for readers that take no lock.
    is_portal_on: Arc<AtomicBool>,
    loop_found: tokio::sync::Notify,
}

/// Which upstreams resolve which names.
#[derive(Debug, Default)]
pub struct Rules {
    pub upstreams: Upstreams,
    /// Root certificates for upstreams over TLS and HTTPS.
    pub roots: Roots,
}

impl Forward {
    /// Creates a forwarder with these rules.
    pub fn new(rules: Rules, ambient: Ambient) -> Forward {
        let network = Mutex::new(Arc::new(ForwardingState::new(rules, ambient)));
        let changes = AtomicU64::new(0);
        let counters = Counters::default();
        let dns64 = dns64::Dns64State::default();
        let is_portal_on = Arc::default();
        let loop_found = tokio::sync::Notify::new();
        Forward(Arc::new(ForwarderState {
            ambient,
            network,
            changes,
            counters,
            dns64,
            is_portal_on,
            loop_found,
        }))
    }

    /// Replaces the rules, as after a change of the network.
    ///
    /// Names may have other answers in the new network. Connections are closed and running questions are
    /// repeated. Cached answers count as expired and are given only if no upstream answers (RFC 8767). Names
    /// for which old or new rules select upstreams are dropped from the cache.
    pub fn set_rules(&self, rules: Rules) {
        let new = ForwardingState::new(rules, self.0.ambient);
        new.inherit_cache(&self.current_network());

        self.replace_network(lock(&self.0.network), new);
    }

    /// Empties the cache, including expired answers and failures. Returns the number of removed answers.
    pub fn flush_cache(&self) -> usize {
        // It is freed here, outside its lock.
        let cache = self.current_network().take_cache();
        self.0.changes.fetch_add(1, Ordering::Relaxed);
        cache.size().0
    }

    /// Removes one name from the cache, and the answers whose aliases pass it. Returns the number of removed answers.
    pub fn flush_name(&self, name: &Name) -> usize {
        let removed = self.current_network().flush_name(name.wire());
        self.0.changes.fetch_add(1, Ordering::Relaxed);
        removed
    }

    /// Detects default upstreams that send their queries back to djdns. Call it once after each change of the rules,
    /// while the listeners are open. It takes as long as the slowest upstream.
    pub async fn find_loops(&self) {
        self.current_network().send_loop_probes().await;
        if self.upstreams().iter().any(|server| server.looped) {
            self.0.loop_found.notify_one();
        }
    }

    /// Waits until [`Forward::find_loops`] has found a loop.
    pub async fn wait_for_loop_detected(&self) {
        self.0.loop_found.notified().await;
    }

    /// The chain of trust of a name, if answers are validated.
    pub async fn chain_of_trust(&self, name: &QueryName) -> Option<dnssec::TrustChain> {
        let network = self.current_network();
        Some(Box::pin(network.validator()?.trace_chain_of_trust(&network, name)).await)
    }

    /// A delegated server for `name` that has answered for a name outside its zone, and that name.
    pub fn find_out_of_zone_answer(&self, name: &QueryName) -> Option<(Arc<str>, Name)> {
        self.current_network().find_out_of_zone_answer(name)
    }

    /// Queries authoritative servers whose zone is unknown, and follows no referral.
    async fn query_authoritative_servers(
        &self,
        wanted: &OutsideQuery,
        servers: &[SocketAddr],
    ) -> Answer<'static> {
        let scope = server_set_id(&Id::ZERO, servers);
        let zone = DelegatedZone { name: QueryName::ROOT, scope, digests: Vec::new() };
        let cached = self.current_network().find_cached_zone_answer(wanted, &zone);
        let cached = cached.filter(|hit| hit.kept.referred_zone().is_none());
        if let Some(hit) = cached.as_ref().filter(|hit| hit.freshness != Freshness::Stale) {
            return answer_from_cache(&wanted.name, hit);
        }

        let queries = AttemptBudget::new(DELEGATED_QUERIES_MAX);
        let text = match self.query_servers(wanted, &zone, servers, &queries).await {
            Ok(answer) if answer.authority.iter().all(|part| part.rtype != RecordType::NS) => {
                return answer;
            }
            Ok(_) => "the delegated server refers to other servers".to_owned(),
            Err(error) => error.to_string(),
        };

        let failed = Answer::failed(Rcode::SERVFAIL, EDE_NO_REACHABLE_AUTHORITY, text);
        cached.map_or(Answer { source: Source::Failed, ..failed }, |hit| {
            answer_from_cache(&wanted.name, &hit)
        })
    }

    /// What validation has found in the current network.
    pub fn validation_faults(&self) -> ValidationFaults {
        let network = self.current_network();
        let Some(validator) = network.validator() else { return ValidationFaults::default() };

        let servers = network.upstreams();
        let select = |is_selected: &dyn Fn(usize) -> bool| -> Vec<Upstream> {
            let selected = servers.iter().enumerate().filter(|(n, _)| is_selected(*n));
            selected.map(|(_, server)| server.upstream.clone()).collect()
        };

        let now = self.0.ambient.current_tick();
        let root_failure = validator.root_failure();
        let forgeries = lock(&validator.forgeries);
        ValidationFaults {
            stripping: select(&|n| validator.strips_signatures(n)),
            forging: select(&|n| forgeries.is_forging(n, now)),
            keyless: select(&|n| forgeries.withholds_keys(n, now)),
            root_failure,
            refused: forgeries.refusal_count_and_age(now),
        }
    }

    /// The resolvers that get a name of the home, in order. Empty if the name goes to the upstreams.
    pub fn home_resolvers(&self, name: &QueryName) -> Vec<Upstream> {
        self.current_network().home_resolvers(name)
    }

    /// The network's resolvers that would get a name with the user's consent.
    pub fn resolvers_needing_consent_for(&self, name: &QueryName) -> Vec<Upstream> {
        self.current_network().resolvers_needing_consent_for(name)
    }

    /// The network's resolvers, if they do not respond to queries for the home's names.
    pub fn unresponsive_home_resolvers(&self) -> Vec<Upstream> {
        self.current_network().unresponsive_home_resolvers()
    }

    /// The upstreams and their state.
    pub fn upstreams(&self) -> Vec<pool::Server> {
        self.current_network().upstreams()
    }

    /// Number of cached answers, and their approximate size in bytes.
    pub fn cache_size(&self) -> (usize, usize) {
        self.current_network().cache_size()
    }

    /// Counts since the start of the process.
    pub fn counters(&self) -> &Counters {
        &self.0.counters
    }

    fn current_network(&self) -> Arc<ForwardingState> {
        lock(&self.0.network).clone()
    }

    async fn answer_query(&self, wanted: &OutsideQuery) -> Answer<'static> {
        let started = self.0.ambient.current_tick();
        loop {
            let elapsed = self.0.ambient.current_tick().since(started);
            let time_left = CLIENT_TIMEOUT.saturating_sub(elapsed);
            let network = self.current_network();
            if let Some(answer) = network.answer_query(wanted, &self.0.counters, time_left).await {
                return answer;
            }

            // The flight was cancelled, as when the rules are replaced. It is repeated if there is time left.
            if time_left.is_zero() {
                let text = "the upstream resolvers changed: try again";
                let answer = Answer::failed(Rcode::SERVFAIL, EDE_OTHER, text);
                return Answer { source: Source::Failed, ..answer };
            }
        }
    }
}

/// How long a client waits. The answer must still be written and sent in time.
const CLIENT_TIMEOUT: Duration = FORWARD_DEADLINE.saturating_sub(Duration::from_millis(300));

impl Resolver for Forward {
    fn at_once(&self, wanted: &OutsideQuery) -> Option<Answer<'static>> {
        if self.0.dns64.applies_to(wanted) {
            return self.answer_cached_with_dns64(wanted);
        }
        self.current_network().answer_without_upstream(wanted, &self.0.counters)
    }

    fn epoch(&self) -> u64 {
        self.0.changes.load(Ordering::Relaxed)
    }

    fn has_other_servers(&self, name: &QueryName, target: &QueryName) -> bool {
        self.current_network().uses_different_resolvers(name, target)
    }

    fn note_given(&self, count: u64) {
        self.0.counters.hits.fetch_add(count, Ordering::Relaxed);
    }

    fn resolve(&self, wanted: OutsideQuery) -> LookupFuture<'_> {
        if self.0.dns64.applies_to(&wanted) {
            return Box::pin(self.answer_with_dns64(wanted));
        }
        Box::pin(async move { self.answer_query(&wanted).await })
    }

    fn resolve_at(&self, wanted: OutsideQuery, servers: Vec<SocketAddr>) -> LookupFuture<'_> {
        if self.current_network().has_rule(&wanted.name) {
            return self.resolve(wanted);
        }
        Box::pin(async move { self.query_authoritative_servers(&wanted, &servers).await })
    }

    fn zones(&self) -> Option<&dyn ZoneResolver> {
        Some(self)
    }
}

impl ZoneResolver for Forward {
    fn has_forwarding_rule(&self, name: &QueryName) -> bool {
        self.current_network().has_rule(name)
    }

    fn cached_response(
        &self,
        wanted: &OutsideQuery,
        zone: &DelegatedZone,
    ) -> Option<Answer<'static>> {
        let hit = self.current_network().find_cached_zone_answer(wanted, zone)?;
        Some(answer_from_cache(&wanted.name, &hit))
    }

    fn query_servers<'a>(
        &'a self,
        wanted: &'a OutsideQuery,
        zone: &'a DelegatedZone,
        servers: &'a [SocketAddr],
        queries: &'a AttemptBudget,
    ) -> BoxFuture<'a, Result<Answer<'static>, ZoneError>> {
        Box::pin(async move {
            loop {
                if let Some(result) =
                    self.current_network().query_zone(wanted, zone, servers, queries).await
                {
                    return result;
                }
            }
        })
    }
}

/// Builds the answer from a cached one. An expired answer has an EDE option that says so.
fn answer_from_cache(name: &QueryName, hit: &Hit) -> Answer<'static> {
    if hit.freshness != Freshness::Stale {
        return Answer { source: Source::Cache, ..hit.kept.answer(name, hit.age) };
    }

    let stale = hit.kept.stale(name, hit.age, FORWARD_STALE_TTL);
    let mut answer = Answer { source: Source::Stale, ..stale };
    let code = match answer.rcode {
        Rcode::NXDOMAIN => EDE_STALE_NXDOMAIN,
        _ => EDE_STALE,
    };
    answer.add_extended_error(code, "stale answer: no upstream resolver responds");
    answer
}
