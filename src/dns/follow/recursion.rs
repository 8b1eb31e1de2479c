//! Resolves a name below an NS delegation: finds the addresses of the zone's servers, and follows their referrals (RFC 1034
//! section 5.3.3).
//!
//! Servers whose addresses are known are queried first. The others are looked up one by one, while no answer has come.
//! The forwarder sends each query and caches its response.
//!
//! Queries do not ask for recursion, so a delegation to djdns itself fails without a loop.
//!
//! A rule for the delegated name replaces the page's servers. A client that does not ask for recursion gets only the page's NS records,
//! as a referral. So does an updater that signs its query with a secret for that name.

use std::{
    net::{IpAddr, SocketAddr},
    pin::pin,
    sync::Arc,
    time::Duration,
};

use arc_swap::ArcSwap;
use futures_util::{StreamExt, stream::FuturesUnordered};
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

use super::follow_aliases_within_limits;
use crate::{
    Answer, Fetch, OutsideQuery, Rcode, Resolver, Source, View,
    limits::*,
    referral::{NameServerTarget, Referral, extract_addresses, is_host_or_link_local},
    zone_resolver::AttemptBudget,
};

mod error;

use error::DelegationError;

const DNS_PORT: u16 = 53;
/// How long all steps below one delegation may take.
const DELEGATION_TIMEOUT: Duration = DELEGATION_TOTAL_TIMEOUT.saturating_sub(FORWARD_FAREWELL);

/// Fetches the pages that have the names of servers.
#[derive(Clone, Copy)]
pub struct ServerPageFetcher<'a> {
    pub fetch: &'a dyn Fetch,
    /// Where fetched pages appear.
    pub views: &'a ArcSwap<View>,
}

/// The sources and the limits of one client's query.
#[derive(Clone)]
pub(super) struct RecursionContext<'a> {
    pub resolver: &'a dyn Resolver,
    pages: Option<ServerPageFetcher<'a>>,
    pub deadline: Instant,
    queries: AttemptBudget,
    lookups: AttemptBudget,
    /// The zones that wait for the address that is being looked up.
    waiting: Vec<&'a Referral>,
}

impl<'a> RecursionContext<'a> {
    pub(crate) fn new(
        resolver: &'a dyn Resolver,
        pages: Option<ServerPageFetcher<'a>>,
        deadline: Instant,
    ) -> RecursionContext<'a> {
        RecursionContext {
            resolver,
            pages,
            deadline,
            queries: AttemptBudget::new(DELEGATED_QUERIES_MAX),
            lookups: AttemptBudget::new(SERVER_LOOKUPS_MAX),
            waiting: Vec::new(),
        }
    }

    /// The same limits, with the shorter deadline of a delegation that is followed from now on.
    pub(crate) fn with_delegation_deadline(&self) -> RecursionContext<'a> {
        RecursionContext {
            deadline: self.deadline.min(sleep(DELEGATION_TIMEOUT).deadline()),
            ..self.clone()
        }
    }

    /// Follows a page's referral down to the zone that answers.
    pub(crate) async fn follow_referral(
        &self,
        view: &View,
        wanted: OutsideQuery,
        mut referral: Referral,
    ) -> Answer<'static> {
        if self.resolver.zones().is_some_and(|zones| zones.has_forwarding_rule(&wanted.name)) {
            return self.resolver.resolve(wanted).await;
        }

        while referral.depth <= REFERRALS_MAX {
            let response = match self.query_zone_or_use_stale(view, &wanted, &referral).await {
                Ok(response) => response,
                Err(error) => return error.into_servfail(&referral.zone),
            };
            match referral.next_referral(view, &response) {
                Some(next) => referral = next,
                None => return referral.finalize_answer(response),
            }
        }
        DelegationError::TooDeep.into_servfail(&referral.zone)
    }

    /// The response of one zone. A stale response is used if no new response comes soon (RFC 8767).
    async fn query_zone_or_use_stale(
        &self,
        view: &View,
        wanted: &OutsideQuery,
        referral: &Referral,
    ) -> Result<Answer<'static>, DelegationError> {
        let asking = Box::pin(self.query_zone(view, wanted, referral));
        let Some(zones) = self.resolver.zones() else {
            return match asking.await {
                // It may have a rule for the name.
                Err(_) => Ok(self.resolver.resolve_at(*wanted, Vec::new()).await),
                response => response,
            };
        };

        let stale_at = self.deadline - DELEGATION_TIMEOUT.saturating_sub(FORWARD_STALE_AFTER);
        match zones.cached_response(wanted, &referral.zone) {
            None => asking.await,
            Some(fresh) if fresh.source != Source::Stale => Ok(fresh),
            Some(stale) => match timeout_at(stale_at, asking).await {
                Ok(Ok(response)) => Ok(response),
                _ => Ok(stale),
            },
        }
    }

    /// Queries the servers of a zone as their addresses become known, until one of them responds.
    async fn query_zone(
        &self,
        view: &View,
        wanted: &OutsideQuery,
        referral: &Referral,
    ) -> Result<Answer<'static>, DelegationError> {
        let mut search = self.start_server_search(view, referral);
        let mut queries = FuturesUnordered::new();
        let mut lookups = FuturesUnordered::new();
        let mut deadline = pin!(sleep_until(self.deadline));

        loop {
            let servers = search.take_new_addresses();
            if !servers.is_empty() {
                queries.push(self.query_servers(wanted, referral, servers));
            } else if let Some(target) = search.unknown.pop() {
                lookups.push(self.resolve_server_addresses(view, referral, target));
            } else if queries.is_empty() && lookups.is_empty() {
                return Err(search.error);
            }

            tokio::select! {
                biased;
                Some(result) = queries.next() => match result {
                    Ok(response) => return Ok(response),
                    Err(error) => search.error.keep_more_informative(error),
                },
                Some(result) = lookups.next() => search.add_lookup_result(result),
                () = &mut deadline => {
                    search.error.keep_more_informative(DelegationError::Timeout);
                    return Err(search.error);
                }
                () = sleep(SERVER_LOOKUP_DELAY), if !search.unknown.is_empty() => {}
            }
        }
    }

    async fn query_servers(
        &self,
        wanted: &OutsideQuery,
        referral: &Referral,
        servers: Vec<SocketAddr>,
    ) -> Result<Answer<'static>, DelegationError> {
        match self.resolver.zones() {
            Some(zones) => {
                Ok(zones.query_servers(wanted, &referral.zone, &servers, &self.queries).await?)
            }
            None => Ok(self.resolver.resolve_at(*wanted, servers).await),
        }
    }

    /// Starts with the addresses from pages, glue and the cache.
    fn start_server_search<'r>(&self, view: &View, referral: &'r Referral) -> ServerSearch<'r> {
        let mut search = ServerSearch::new(referral);
        for target in &referral.targets {
            search.add_lookup_result(Ok(target.addresses.clone()));
            if target.is_final {
                continue;
            }

            let mut zones = self.waiting.iter().copied().chain([referral]);
            if let Some(result) = self.cached_addresses(view, target) {
                search.add_lookup_result(result);
            } else if zones.any(|zone| zone.is_responsible_for(view, &target.name)) {
                search.error.keep_more_informative(DelegationError::Circle(target.name.to_name()));
            } else {
                search.unknown.push(target);
            }
        }

        // Glue may be outdated, but servers without any address are more promising.
        search.unknown.sort_by_key(|target| !target.addresses.is_empty());
        search.unknown.reverse();
        search
    }

    /// The result of [`RecursionContext::resolve_server_addresses`], if it is cached and has no alias to follow.
    fn cached_addresses(
        &self,
        view: &View,
        target: &NameServerTarget,
    ) -> Option<Result<Vec<IpAddr>, DelegationError>> {
        let wanted = address_query(target);
        let mut begun = Answer::look_up(view, &target.name, target.rtype);
        let answer = match Referral::take_from_answer(view, &mut begun, &target.name) {
            Some(referral) => resolve_from_cache(
                view,
                &OutsideQuery { name: referral.name, ..wanted },
                referral,
                self.resolver,
            )?,
            None => self.resolver.at_once(&OutsideQuery { name: begun.outside?, ..wanted })?,
        };

        if answer.answer.iter().any(|part| part.rtype != target.rtype) {
            return None;
        }
        Some(addresses_from_answer(answer, target))
    }

    /// Resolves the name of a server like any other name.
    async fn resolve_server_addresses(
        &self,
        view: &View,
        referral: &Referral,
        target: &NameServerTarget,
    ) -> Result<Vec<IpAddr>, DelegationError> {
        if self.waiting.len() >= SERVER_LOOKUP_DEPTH_MAX || !self.lookups.spend() {
            return Err(DelegationError::TooManyLookups);
        }

        let newer = timeout(MISS_PATIENCE, self.fetch_pages(view, target)).await.ok().flatten();
        let view = newer.as_deref().unwrap_or(view);
        let fetched = NameServerTarget::from_pages(view, &target.name, target.rtype).addresses;
        if newer.is_some() && !fetched.is_empty() {
            return Ok(fetched);
        }

        let mut nested: RecursionContext<'_> = self.clone();
        nested.waiting.push(referral);
        let begun = Answer::look_up(view, &target.name, target.rtype);
        let answer = follow_aliases_within_limits(view, begun, address_query(target), nested).await;
        addresses_from_answer(answer, target)
    }

    /// Fetches the missing pages on the way to a server's name. Returns the view that has them, if any were missing.
    async fn fetch_pages(&self, view: &View, target: &NameServerTarget) -> Option<Arc<View>> {
        let ServerPageFetcher { fetch, views } = self.pages?;
        target.find_missing_page(view)?;

        for _ in 0..MISS_PAGES_ON_THE_WAY_MAX {
            let Some(lacking) = target.find_missing_page(&views.load_full()) else { break };
            if !fetch.is_worth_waiting(&lacking) || !fetch.wait(lacking).await {
                break;
            }
        }
        Some(views.load_full())
    }
}

/// The result of [`RecursionContext::follow_referral`], if it needs no waiting.
pub(super) fn resolve_from_cache(
    view: &View,
    wanted: &OutsideQuery,
    mut referral: Referral,
    resolver: &dyn Resolver,
) -> Option<Answer<'static>> {
    let zones = resolver.zones()?;
    if zones.has_forwarding_rule(&wanted.name) {
        return resolver.at_once(wanted);
    }

    while referral.depth <= REFERRALS_MAX {
        let response = zones
            .cached_response(wanted, &referral.zone)
            .filter(|response| response.source != Source::Stale)?;
        match referral.next_referral(view, &response) {
            Some(next) => referral = next,
            None => return Some(referral.finalize_answer(response)),
        }
    }
    None
}

fn address_query(target: &NameServerTarget) -> OutsideQuery {
    OutsideQuery {
        name: target.name,
        qtype: target.rtype,
        dnssec_ok: false,
        checking_disabled: false,
    }
}

fn addresses_from_answer(
    mut answer: Answer<'_>,
    target: &NameServerTarget,
) -> Result<Vec<IpAddr>, DelegationError> {
    match answer.rcode {
        Rcode::NOERROR | Rcode::NXDOMAIN => {
            // Another server has answered, and only a page may lead to a local address.
            let found = extract_addresses(&answer.answer, target.rtype).into_iter();
            let (local, remote): (Vec<IpAddr>, Vec<IpAddr>) =
                found.partition(|ip| is_host_or_link_local(*ip));
            match local.first() {
                Some(ip) if remote.is_empty() => Err(DelegationError::Forbidden(*ip)),
                _ => Ok(remote),
            }
        }
        _ => Err(DelegationError::Lookup {
            server: target.name.to_name(),
            cause: answer.errors.pop(),
        }),
    }
}

/// The search for a server of one zone that responds.
struct ServerSearch<'r> {
    referral: &'r Referral,
    addresses: Vec<SocketAddr>,
    /// How many of the addresses are being queried, or have been.
    taken: usize,
    /// The servers to look up, the next one last.
    unknown: Vec<&'r NameServerTarget>,
    /// The error to report if no server responds.
    error: DelegationError,
}

impl<'r> ServerSearch<'r> {
    fn new(referral: &'r Referral) -> ServerSearch<'r> {
        let error = match referral.is_truncated {
            true => DelegationError::TooManyServers,
            false => DelegationError::NoAddress,
        };
        ServerSearch { referral, addresses: Vec::new(), taken: 0, unknown: Vec::new(), error }
    }

    fn add_lookup_result(&mut self, lookup: Result<Vec<IpAddr>, DelegationError>) {
        let found = match lookup {
            Ok(found) => found,
            Err(error) => return self.error.keep_more_informative(error),
        };

        for ip in found {
            let address = SocketAddr::new(ip.to_canonical(), DNS_PORT);
            if !self.referral.allows_address(ip) {
                self.error.keep_more_informative(DelegationError::Forbidden(ip));
            } else if self.addresses.len() < ZONE_ADDRESSES_MAX
                && !self.addresses.contains(&address)
            {
                self.addresses.push(address);
            }
        }
    }

    /// The addresses that were added since the last call. They are sorted, so that equal sets share their statistics.
    fn take_new_addresses(&mut self) -> Vec<SocketAddr> {
        let mut new = self.addresses[self.taken..].to_vec();
        self.taken = self.addresses.len();
        new.sort();
        new
    }
}
