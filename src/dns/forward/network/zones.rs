//! Questions to the servers of delegated zones. They share the cache and the running questions with upstreams, under
//! keys that have a scope.
//!
//! When a page changes a delegation's NS records or their addresses, the answers that were cached from the old servers are no longer
//! used. An answer that was reached through a public alias can stay for up to 10 s longer.

use std::{net::SocketAddr, sync::Arc};

use djdns_base::{id::Id, time::Tick, util::mutex::lock};
use djdns_page::{name::Name, record::RecordType};

use super::{ForwardingState, cache_key_for, question_for_key};
use crate::{
    Answer, OutsideQuery, Source,
    answer::{EDE_NO_REACHABLE_AUTHORITY, ExtendedError},
    forward::{
        cache::{FailureReason, Freshness, Hit, Key},
        dnssec::{SignedDelegation, ValidationRoute, WorkBudget},
        flights::{LeaderOrFollower, NoAnswerReason, SharedQueryResult},
        policy::QueryPurpose,
        servers::ServerSet,
    },
    limits::ZONE_SERVER_SETS_MAX,
    query_name::QueryName,
    zone_resolver::{AttemptBudget, DelegatedZone, ZoneError},
};

impl ForwardingState {
    /// The cached answer of a zone, or its referral to a zone that has the name. The newest wins, unless it is stale.
    pub(crate) fn find_cached_zone_answer(
        &self,
        wanted: &OutsideQuery,
        zone: &DelegatedZone,
    ) -> Option<Hit> {
        let name = &wanted.name;
        let lowest = usize::from(wanted.qtype == RecordType::DS);
        let cuts = lowest..name.cut_at(zone.name.wire())?;
        let referrals =
            cuts.map(|label| referral_key(name.suffix(label), zone, wanted.checking_disabled));
        let keys = referrals.chain([cache_key_for(wanted).with_scope(&zone.scope)]);

        let now = (self.ambient.now)();
        let mut cache = lock(&self.cache);
        let hits = keys.filter_map(|key| cache.find(&key, now));
        hits.min_by_key(|hit| (hit.freshness == Freshness::Stale, hit.age))
    }

    /// Queries some servers of a zone. `None` means that the caller has to try again: the network was replaced, or the
    /// query that sent an equal question has given up.
    pub(crate) async fn query_zone(
        self: &Arc<Self>,
        wanted: &OutsideQuery,
        zone: &DelegatedZone,
        addresses: &[SocketAddr],
        queries: &AttemptBudget,
    ) -> Option<Result<Answer<'static>, ZoneError>> {
        if queries.is_spent() {
            return Some(Err(ZoneError::OverBudget));
        }

        // A failure counts only for these servers: the zone may have others.
        let set = server_set_id(&zone.scope, addresses);
        let servers = self.zone_servers(set, zone, addresses);
        let flight_key = cache_key_for(wanted).with_scope(&set);
        if let Some(error) = self.cached_failure(&flight_key) {
            return Some(Err(error));
        }

        let result = match self.flights.join_or_start(&flight_key)? {
            LeaderOrFollower::Other(receiver) => receiver.await.ok()?,
            LeaderOrFollower::First(mut flight) => {
                let query = self.clone().query_zone_and_cache(
                    cache_key_for(wanted),
                    zone.clone(),
                    set,
                    servers.clone(),
                    queries.clone(),
                );
                let running = Box::pin(async move { flight.run_and_notify_waiters(query).await });
                match self.find_cached_zone_answer(wanted, zone) {
                    // The refresh continues after the client has received the stale answer.
                    Some(_) => tokio::spawn(running)
                        .await
                        .unwrap_or(Some(Err(NoAnswerReason::Upstreams)))?,
                    None => running.await?,
                }
            }
        };

        match result {
            Ok(kept) => {
                Some(Ok(Answer { source: Source::Forwarded, ..kept.answer(&wanted.name, 0) }))
            }
            Err(NoAnswerReason::OverBudget) => None,
            Err(NoAnswerReason::Bogus(rejection)) => {
                Some(Err(ZoneError::Bogus(rejection.error.clone())))
            }
            Err(_) => Some(Err(ZoneError::Servers(servers.describe_errors()))),
        }
    }

    /// Why a question has failed, if it must not be repeated yet (RFC 9520).
    fn cached_failure(&self, key: &Key) -> Option<ZoneError> {
        let mut cache = lock(&self.cache);
        if !cache.has_failed(key, (self.ambient.now)()) {
            return None;
        }

        let error = cache.last_rejection(key)?.error.clone();
        Some(match error.code {
            EDE_NO_REACHABLE_AUTHORITY => ZoneError::Servers(error.text.into_owned()),
            _ => ZoneError::Bogus(error),
        })
    }

    async fn query_zone_and_cache(
        self: Arc<Self>,
        key: Key,
        zone: DelegatedZone,
        set: Id,
        servers: Arc<ServerSet>,
        queries: AttemptBudget,
    ) -> SharedQueryResult {
        let response = match &self.validator {
            Some(validator) if !zone.digests.is_empty() && !key.checking_disabled => {
                let delegated =
                    SignedDelegation { zone: &zone, servers: &servers, queries: &queries };
                let work = WorkBudget::default();
                let route =
                    ValidationRoute { network: &self, delegated: Some(delegated), work: &work };
                Box::pin(validator.resolve_via_route(route, &key)).await
            }
            _ => {
                let purpose = QueryPurpose::Delegation(&queries);
                let response = servers
                    .query_until_answered(&servers.query_order(), &question_for_key(&key), purpose)
                    .await;
                response.map(|(_, kept)| kept)
            }
        };
        let result = response.map(Arc::new);

        let now = (self.ambient.now)();
        let mut cache = lock(&self.cache);
        match &result {
            Ok(kept) => match kept.referred_zone() {
                Some(cut) => {
                    cache.keep(referral_key(cut, &zone, key.checking_disabled), kept.clone(), now);
                }
                None => cache.keep(key.with_scope(&zone.scope), kept.clone(), now),
            },
            // Another query may have the budget for this question.
            Err(NoAnswerReason::OverBudget) => {}
            Err(NoAnswerReason::Bogus(rejection)) => {
                cache.record_rejection(key.with_scope(&set), rejection.clone(), Tick(now));
            }
            Err(_) => {
                let error = ExtendedError {
                    code: EDE_NO_REACHABLE_AUTHORITY,
                    text: servers.describe_errors().into(),
                };
                cache.record_rejection(
                    key.with_scope(&set),
                    Arc::new(FailureReason { error, by: None }),
                    Tick(now),
                );
            }
        }
        result
    }

    /// The servers with their statistics. Zones share none, so that a broken zone cannot slow down another.
    fn zone_servers(
        &self,
        set: Id,
        zone: &DelegatedZone,
        addresses: &[SocketAddr],
    ) -> Arc<ServerSet> {
        let create =
            || Arc::new(ServerSet::for_zone(&zone.name.to_name(), addresses, self.ambient));
        let mut sets = lock(&self.zone_servers);
        let servers = sets.get_or_insert(set, create).clone();

        if sets.len() > ZONE_SERVER_SETS_MAX {
            sets.pop_lru();
        }
        servers
    }

    /// A server of a zone above `name` that has answered for a name outside that zone, and that name.
    pub(crate) fn find_out_of_zone_answer(&self, name: &QueryName) -> Option<(Arc<str>, Name)> {
        let sets = lock(&self.zone_servers);
        // The last used servers come first. Others may belong to an earlier delegation.
        let (_, servers) = sets.iter().find(|(_, servers)| servers.is_zone_at_or_above(name))?;
        servers.find_out_of_zone_answer()
    }
}

/// Identifies some servers of a zone.
pub(crate) fn server_set_id(scope: &Id, addresses: &[SocketAddr]) -> Id {
    Id::hash(&[scope.as_bytes(), format!("{addresses:?}").as_bytes()])
}

/// The key of a zone's referral to `cut`. It has the type OPT, for which no client can ask.
///
/// A signed zone's referral for a query with CD is not validated, so other queries must not use it.
fn referral_key(cut: &[u8], zone: &DelegatedZone, checking_disabled: bool) -> Key {
    let key = Key {
        name: cut.into(),
        qtype: RecordType::OPT.0,
        dnssec_ok: false,
        checking_disabled: checking_disabled && !zone.digests.is_empty(),
    };
    key.with_scope(&zone.scope)
}
