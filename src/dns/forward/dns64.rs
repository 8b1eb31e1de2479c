//! DNS64: without an IPv4 route, names that have only IPv4 addresses get IPv6 addresses that lead through the network's NAT64.
//!
//! The addresses are made here, from answers that are already validated (RFC 6147 section 5.5). The cache has only the true
//! records, so a new route or prefix takes effect at once. The prefix is discovered when the first name needs it, by asking the
//! network's resolver and then the upstreams for `ipv4only.arpa` (RFC 7050, RFC 8880).
//!
//! Router advertisements are not read for a prefix. Addresses of pages and of local names are not translated.

use std::{
    net::Ipv6Addr,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use djdns_base::{
    time::Tick,
    util::{mutex::lock, plural::to_strings},
};
use djdns_page::record::RecordType;
use tokio::time::timeout;

use super::{
    CLIENT_TIMEOUT, Forward,
    cache::Key,
    network::{ForwardingState, question_for_key},
    reply::KeptResponse,
};
use crate::{
    Answer, OutsideQuery, Rcode, Resolver, Source, Upstream,
    answer::EDE_NO_REACHABLE_AUTHORITY,
    limits::{
        DNS64_REFRESH_MAX, DNS64_REFRESH_MIN, DNS64_REFRESH_WITHOUT_PREFIX, FORWARD_STALE_AFTER,
    },
    query_name::QueryName,
};

mod synthesis;

pub(crate) use synthesis::Nat64Prefix;
use synthesis::{
    has_translatable_address, lacks_ipv6, parse_reverse_name, synthesize_aaaa,
    synthesize_reverse_cname,
};

const IPV4ONLY_ARPA: &[u8] = b"\x08ipv4only\x04arpa\0";

/// The state of DNS64.
#[derive(Default)]
pub(super) struct Dns64State {
    lacks_ipv4_route: AtomicBool,
    known: Mutex<Option<DiscoveredPrefixes>>,
    /// Held during a discovery.
    discovering: tokio::sync::Mutex<()>,
}

/// The prefixes of a network. There are none without NAT64.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Nat64Prefixes {
    pub prefixes: Vec<Nat64Prefix>,
    /// The resolver that has named them.
    pub from: Option<Arc<str>>,
}

/// The result of the last discovery.
struct DiscoveredPrefixes {
    nat64: Arc<Nat64Prefixes>,
    /// The result counts only in this epoch of the forwarder. Each change of the network begins a new epoch.
    epoch: u64,
    refresh_at: Tick,
}

/// What DNS64 does for a name that has only IPv4 addresses.
pub enum Dns64Use {
    Synthesized(Arc<Nat64Prefixes>),
    /// No prefix is known, and these resolvers may not be asked yet.
    AwaitingConsent(Vec<Upstream>),
}

impl Dns64State {
    /// Whether the answer to a query may be made here. A client that validates itself gets the true records.
    #[inline]
    pub(crate) fn applies_to(&self, wanted: &OutsideQuery) -> bool {
        [RecordType::AAAA, RecordType::PTR].contains(&wanted.qtype)
            && self.is_needed()
            && !wanted.checking_disabled
    }

    fn is_needed(&self) -> bool {
        self.lacks_ipv4_route.load(Ordering::Relaxed)
    }
}

impl Forward {
    /// Records that this machine's routes or addresses have changed. The prefix is discovered again.
    pub fn on_routes_changed(&self, has_ipv4_route: bool) {
        self.0.dns64.lacks_ipv4_route.store(!has_ipv4_route, Ordering::Relaxed);
        self.0.changes.fetch_add(1, Ordering::Relaxed);
    }

    /// [`Resolver::at_once`] with DNS64.
    pub(super) fn answer_cached_with_dns64(
        &self,
        wanted: &OutsideQuery,
    ) -> Option<Answer<'static>> {
        if let Some(address) = reverse_query_address(wanted)
            && let Some(alias) = synthesize_reverse_cname(address, &self.current_nat64()?.prefixes)
        {
            return Some(alias);
        }

        let network = self.current_network();
        let answer = network.answer_without_upstream(wanted, &self.0.counters)?;
        if wanted.qtype != RecordType::AAAA || !lacks_ipv6(&answer) {
            return Some(answer);
        }

        let nat64 = self.current_nat64()?;
        if nat64.prefixes.is_empty() {
            return Some(answer);
        }
        let ipv4 = network.answer_without_upstream(
            &OutsideQuery { qtype: RecordType::A, ..*wanted },
            &self.0.counters,
        )?;
        Some(synthesize_or_pass_error(answer, ipv4, &nat64))
    }

    /// [`Resolver::resolve`] with DNS64. All steps share one timeout.
    pub(super) async fn answer_with_dns64(&self, wanted: OutsideQuery) -> Answer<'static> {
        let started = self.0.ambient.current_tick();
        let time_left =
            || CLIENT_TIMEOUT.saturating_sub(self.0.ambient.current_tick().since(started));

        if let Some(address) = reverse_query_address(&wanted) {
            let reverse = async {
                match synthesize_reverse_cname(
                    address,
                    &self.get_or_discover_nat64().await.prefixes,
                ) {
                    Some(alias) => alias,
                    None => self.answer_query(&wanted).await,
                }
            };
            return timeout(time_left(), Box::pin(reverse))
                .await
                .unwrap_or_else(|_| timeout_answer());
        }

        let answer = Box::pin(self.answer_query(&wanted)).await;
        if wanted.qtype != RecordType::AAAA || !lacks_ipv6(&answer) {
            return answer;
        }

        // An expired answer shows that the discovery would wait for a silent upstream.
        let wait = match answer.source {
            Source::Stale => time_left().min(FORWARD_STALE_AFTER),
            _ => time_left(),
        };
        let Ok(nat64) = timeout(wait, self.get_or_discover_nat64()).await else {
            // Without an SOA the client does not cache the denial.
            return Answer { authority: Vec::new(), authentic: false, ..answer };
        };
        if nat64.prefixes.is_empty() {
            return answer;
        }

        let for_ipv4 = OutsideQuery { qtype: RecordType::A, ..wanted };
        match timeout(time_left(), Box::pin(self.answer_query(&for_ipv4))).await {
            Ok(ipv4) => synthesize_or_pass_error(answer, ipv4, &nat64),
            Err(_) => timeout_answer(),
        }
    }

    /// Resolves the IPv6 addresses of a name, and returns the part that DNS64 has in them.
    pub async fn check_dns64_use(&self, name: &QueryName) -> Option<Dns64Use> {
        let qtype = RecordType::AAAA;
        let wanted =
            OutsideQuery { name: *name, qtype, dnssec_ok: false, checking_disabled: false };
        if !self.0.dns64.is_needed() {
            return None;
        }

        let denial = Box::pin(self.answer_query(&wanted)).await;
        if !lacks_ipv6(&denial) {
            return None;
        }

        let nat64 = self.get_or_discover_nat64().await;
        let ipv4 =
            Box::pin(self.answer_query(&OutsideQuery { qtype: RecordType::A, ..wanted })).await;
        if !has_translatable_address(&ipv4) {
            return None;
        }
        if !nat64.prefixes.is_empty() {
            return Some(Dns64Use::Synthesized(nat64));
        }

        let resolvers = self.current_network().resolvers_needing_consent();
        (!resolvers.is_empty()).then_some(Dns64Use::AwaitingConsent(resolvers))
    }

    /// The resolvers of an IPv6-only network that may not be asked yet, unless an upstream has named a prefix.
    pub fn dns64_resolvers_needing_consent(&self) -> Vec<Upstream> {
        let has_prefix =
            self.last_discovered_nat64().is_some_and(|nat64| !nat64.prefixes.is_empty());
        if has_prefix || !self.0.dns64.is_needed() {
            return Vec::new();
        }

        // A machine without any network has no IPv4 route either.
        let mut resolvers = self.current_network().resolvers_needing_consent();
        resolvers.retain(|resolver| resolver.address.is_ipv6());
        resolvers
    }

    fn last_discovered_nat64(&self) -> Option<Arc<Nat64Prefixes>> {
        let known = lock(&self.0.dns64.known);
        known.as_ref().filter(|known| known.epoch == self.epoch()).map(|known| known.nat64.clone())
    }

    /// The prefixes, if this network's are known. Outdated prefixes are used while they are discovered again.
    fn current_nat64(&self) -> Option<Arc<Nat64Prefixes>> {
        let now = self.0.ambient.current_tick();
        let mut known = lock(&self.0.dns64.known);
        let known = known.as_mut().filter(|known| known.epoch == self.epoch())?;

        if now >= known.refresh_at {
            // The discovery replaces this time.
            known.refresh_at = now + DNS64_REFRESH_MAX;
            tokio::spawn(self.clone().discover_nat64(true));
        }
        Some(known.nat64.clone())
    }

    /// The prefixes of this network. Their discovery continues if the caller gives up.
    async fn get_or_discover_nat64(&self) -> Arc<Nat64Prefixes> {
        match self.current_nat64() {
            Some(nat64) => nat64,
            None => tokio::spawn(self.clone().discover_nat64(false)).await.unwrap_or_default(),
        }
    }

    async fn discover_nat64(self, is_refresh: bool) -> Arc<Nat64Prefixes> {
        let _turn = self.0.dns64.discovering.lock().await;
        let epoch = self.epoch();
        let previous = self.last_discovered_nat64();
        if let Some(nat64) = previous.as_ref().filter(|_| !is_refresh) {
            return nat64.clone();
        }

        let (nat64, lifetime) = match Box::pin(query_nat64_prefixes(&self.current_network())).await
        {
            Some((nat64, lifetime)) => (Arc::new(nat64), lifetime),
            None => (previous.unwrap_or_default(), DNS64_REFRESH_MIN),
        };

        let refresh_at = self.0.ambient.current_tick() + lifetime;
        let known = DiscoveredPrefixes { nat64: nat64.clone(), epoch, refresh_at };
        let before = lock(&self.0.dns64.known).replace(known);
        if !nat64.prefixes.is_empty()
            && before.is_none_or(|previous| previous.nat64.prefixes != nat64.prefixes)
        {
            let prefixes = to_strings(&nat64.prefixes).join(", ");
            tracing::info!("there is no IPv4 route, so DNS64 makes addresses in {prefixes}");
        }
        nat64
    }
}

/// Returns the prefixes and their lifetime. `None` if a resolver that may have a prefix does not respond.
async fn query_nat64_prefixes(network: &ForwardingState) -> Option<(Nat64Prefixes, Duration)> {
    // Only a query without CD gets made addresses, which cannot be validated.
    let qtype = RecordType::AAAA.0;
    let key = Key { name: IPV4ONLY_ARPA.into(), qtype, dnssec_ok: false, checking_disabled: false };
    let question = question_for_key(&key);

    let mut has_failed = false;
    if network.has_resolver_for_dns64() {
        let response = network.query_dns64_resolvers(&question).await;
        if let Some(found) = response.as_ref().and_then(read_prefixes) {
            return Some(found);
        }
        has_failed = response.is_none();
    }

    let (_, kept) = network.query_upstreams(IPV4ONLY_ARPA, &question, &[]).await.ok()?;
    let absent = (Nat64Prefixes::default(), DNS64_REFRESH_WITHOUT_PREFIX);
    read_prefixes(&kept).or((!has_failed).then_some(absent))
}

fn read_prefixes(kept: &KeptResponse) -> Option<(Nat64Prefixes, Duration)> {
    let prefixes = Nat64Prefix::find_all_in_answer(kept);
    if prefixes.is_empty() {
        return None;
    }

    let ttl = Duration::from_secs(kept.ttl().into());
    let nat64 = Nat64Prefixes { prefixes, from: kept.from.clone() };
    Some((nat64, ttl.clamp(DNS64_REFRESH_MIN, DNS64_REFRESH_MAX)))
}

/// The IPv6 address whose name a query asks for.
fn reverse_query_address(wanted: &OutsideQuery) -> Option<Ipv6Addr> {
    if wanted.qtype != RecordType::PTR {
        return None;
    }
    parse_reverse_name(&wanted.name)
}

/// The answer for a name without IPv6 addresses. If its IPv4 addresses are bogus or unavailable, the client gets that error.
fn synthesize_or_pass_error(
    denial: Answer<'static>,
    ipv4: Answer<'static>,
    nat64: &Nat64Prefixes,
) -> Answer<'static> {
    if ipv4.rcode == Rcode::SERVFAIL {
        return ipv4;
    }
    synthesize_aaaa(&denial, ipv4, &nat64.prefixes).unwrap_or(denial)
}

fn timeout_answer() -> Answer<'static> {
    let text = "timeout while looking up the records for DNS64";
    let answer = Answer::failed(Rcode::SERVFAIL, EDE_NO_REACHABLE_AUTHORITY, text);
    Answer { source: Source::Failed, ..answer }
}
