//! Walks from a trust anchor down to a name, and caches the verified keys and delegations on the way.
//!
//! The queries for several labels are sent at once, and their responses are verified from the top down. Each name has a lock,
//! so that the answers that need one zone share its queries. A walk that holds a lock waits only for names above it.
//!
//! With an empty cache, a signed name behind up to three aliases takes two round trips, and an unsigned zone below a signed domain up
//! to two more.

use std::{ops::RangeInclusive, pin::pin, sync::Arc, time::Duration};

use djdns_base::util::mutex::lock;
use djdns_page::record::RecordType;
use futures_util::{StreamExt, future::maybe_done, stream::FuturesOrdered};
use tokio::sync::OwnedMutexGuard;

use super::{
    BogusError, DomainTrust, TrustChainLink, ValidationFault,
    budget::VerifyContext,
    record_set::SignedRecordSet,
    retry::BogusResponses,
    route::{ServerResponse, ValidationRoute},
    validator::{Validator, ZoneCut},
    zone::{DelegationStatus, VerifiedZone},
};
use crate::{
    forward::reply::KeptResponse,
    limits::{
        DNSSEC_PARALLEL_LABELS_MAX, FORWARD_FAILURE_TTL, FORWARD_PROBE_EVERY, FORWARD_TTL_MAX,
    },
    query_name::QueryName,
};

/// What is expected of the name that a walk leads to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum WalkGoal {
    /// Signatures name it as their zone, so every zone on the way should have keys.
    Signer,
    /// It may be in an unsigned zone.
    AnyName,
}

/// The queries that are sent for a name before the zone above it is verified.
#[derive(Clone, Copy)]
enum PrefetchQueries {
    /// For a trust anchor.
    Keys,
    Digests,
    Both,
}

/// The unverified responses for a name, or the result that another walk has cached meanwhile.
struct PrefetchedResponses {
    /// Other walks wait for the result while this is held.
    _lock: OwnedMutexGuard<()>,
    cached: Option<Result<ZoneCut, BogusError>>,
    digests: Option<ServerResponse>,
    keys: Option<ServerResponse>,
}

impl Validator {
    pub(super) fn verify_context<'a>(&self, route: ValidationRoute<'a>) -> VerifyContext<'a> {
        VerifyContext { now: (self.settings.clock)(), work: route.work }
    }

    /// The label of a name at which its chain of trust begins, and the DS data of that zone. `None` if the name is exempt.
    pub(super) fn find_trust_anchor<'a>(
        &'a self,
        route: ValidationRoute<'a>,
        name: &QueryName,
    ) -> Option<(usize, &'a [Vec<u8>])> {
        let (label, DomainTrust::Anchor(digests)) = self.settings.find_closest_trust_setting(name)
        else {
            return None;
        };

        match route.delegated {
            Some(it) => Some((name.cut_at(it.zone.name.wire()).unwrap_or(0), &it.zone.digests[..])),
            None => Some((label, &digests[..])),
        }
    }

    /// The signed zone that has a name, or `None` if the name needs no signature. `links` gets the zones on the way.
    pub(super) async fn find_signed_zone(
        &self,
        route: ValidationRoute<'_>,
        name: &QueryName,
        goal: WalkGoal,
        mut links: Option<&mut Vec<TrustChainLink>>,
    ) -> Result<Option<Arc<VerifiedZone>>, BogusError> {
        let Some((top, anchor)) = self.find_trust_anchor(route, name) else { return Ok(None) };
        let mut zone: Option<Arc<VerifiedZone>> = None;
        let mut pending = FuturesOrdered::new();
        let mut expects_unsigned = goal == WalkGoal::AnyName;

        for label in (0..=top).rev() {
            let here = name.suffix(label);
            let cached = if pending.is_empty() {
                self.cached_zone_cut(&route.cache_key(here))
            } else {
                None
            };

            if cached.is_none() && pending.is_empty() {
                let batch = prefetch_label_range(label, name.labels(), expects_unsigned);
                let lowest = *batch.start();
                for next in batch.rev() {
                    let queries = if next == top {
                        PrefetchQueries::Keys
                    } else if next == lowest && goal == WalkGoal::AnyName {
                        PrefetchQueries::Digests
                    } else {
                        PrefetchQueries::Both
                    };
                    pending.push_back(Box::pin(self.prefetch_ds_and_keys(
                        route,
                        name.suffix(next),
                        queries,
                    )));
                }
                expects_unsigned = false;
            }

            let cut = match cached {
                Some(cut) => cut?,
                None => {
                    let prefetched = pending.next().await.expect("a batch has its first label");
                    Box::pin(self.verify_and_cache_zone_cut(
                        route,
                        here,
                        zone.as_deref(),
                        anchor,
                        prefetched,
                    ))
                    .await?
                }
            };
            zone = match cut {
                ZoneCut::None => continue,
                ZoneCut::Unsigned => None,
                ZoneCut::Signed(below) => Some(below),
            };

            if let Some((links, here)) = links.as_mut().zip(QueryName::read(here)) {
                let keys = zone.as_ref().map_or_default(|zone| zone.key_tags());
                links.push(TrustChainLink { zone: here.to_name(), keys });
            }
            if zone.is_none() {
                break;
            }
        }
        Ok(zone)
    }

    /// Takes the lock of a name, and sends its queries.
    async fn prefetch_ds_and_keys(
        &self,
        route: ValidationRoute<'_>,
        name: &[u8],
        queries: PrefetchQueries,
    ) -> PrefetchedResponses {
        let guard = self.fetch_lock_for(route.cache_key(name)).lock_owned().await;
        let cached = self.cached_zone_cut(&route.cache_key(name));
        let mut prefetched =
            PrefetchedResponses { _lock: guard, cached, digests: None, keys: None };
        if prefetched.cached.is_some() {
            return prefetched;
        }

        let name = QueryName::read(name).unwrap_or(QueryName::ROOT);
        match queries {
            PrefetchQueries::Keys => {
                prefetched.keys =
                    Some(route.query_with_signatures(&name, RecordType::DNSKEY, &[]).await);
            }
            PrefetchQueries::Digests => {
                prefetched.digests =
                    Some(route.query_with_signatures(&name, RecordType::DS, &[]).await);
            }
            PrefetchQueries::Both => {
                let (digests, keys) = Box::pin(query_ds_and_dnskey(route, &name)).await;
                prefetched.digests = Some(digests);
                prefetched.keys = keys;
            }
        }
        prefetched
    }

    /// Verifies and caches which zone begins at a name whose parent is in `above`. Without that zone, `anchor` proves its keys.
    async fn verify_and_cache_zone_cut(
        &self,
        route: ValidationRoute<'_>,
        name: &[u8],
        above: Option<&VerifiedZone>,
        anchor: &[Vec<u8>],
        mut prefetched: PrefetchedResponses,
    ) -> Result<ZoneCut, BogusError> {
        if let Some(cut) = prefetched.cached.take() {
            return cut;
        }

        let name = QueryName::read(name).unwrap_or(QueryName::ROOT);
        let verified = self.verify_zone_cut(route, &name, above, anchor, &mut prefetched).await;

        // The spent budget of one question says nothing about this zone.
        if verified.is_err() && route.work.is_exhausted() {
            return verified.map(|(cut, _)| cut);
        }

        let lifetime = match &verified {
            Ok((_, ttl)) => Duration::from_secs(u64::from(*ttl)).min(FORWARD_TTL_MAX),
            Err(bogus) => match bogus.fault {
                // The zone above may have a new key, with which the name is tried again.
                ValidationFault::UnknownKey(_) => Duration::ZERO,
                ValidationFault::Unanswered => FORWARD_PROBE_EVERY,
                _ => FORWARD_FAILURE_TTL,
            },
        };

        let cut = verified.map(|(cut, _)| cut);
        if name.labels() == 0 {
            // Other problems name the upstreams that are silent or remove signatures.
            let is_own = |bogus: &BogusError| {
                !matches!(bogus.fault, ValidationFault::Unanswered | ValidationFault::Unsigned)
            };
            *lock(&self.root_failure) = cut.clone().err().filter(is_own);
        }
        self.cache_zone_cut(route.cache_key(name.wire()), cut.clone(), lifetime);
        cut
    }

    /// The result of [`Validator::verify_and_cache_zone_cut`] and its TTL.
    async fn verify_zone_cut(
        &self,
        route: ValidationRoute<'_>,
        name: &QueryName,
        above: Option<&VerifiedZone>,
        anchor: &[Vec<u8>],
        prefetched: &mut PrefetchedResponses,
    ) -> Result<(ZoneCut, u32), BogusError> {
        let (below, ttl) = match above {
            Some(above) => {
                self.query_delegation_status(route, name, above, prefetched.digests.take()).await?
            }
            None => (DelegationStatus::Signed(anchor.to_vec()), u32::MAX),
        };
        let digests = match below {
            DelegationStatus::Inside => return Ok((ZoneCut::None, ttl)),
            DelegationStatus::Unsigned => return Ok((ZoneCut::Unsigned, ttl)),
            DelegationStatus::Signed(digests) => digests,
        };

        let verify = |kept: &KeptResponse| {
            VerifiedZone::from_dnskey_response(name, &digests, kept, self.verify_context(route))
        };
        let keys = prefetched.keys.take();
        let (zone, keys_ttl) =
            self.query_until_verified(route, name, RecordType::DNSKEY, keys, verify).await?;

        if let Some(zone) = zone.as_ref().filter(|zone| zone.may_sign_with_short_key()) {
            let verify = |kept: &KeptResponse| {
                zone.signs_only_with_short_key(kept, self.verify_context(route))
            };
            if Box::pin(self.query_until_verified(route, name, RecordType::SOA, None, verify))
                .await?
            {
                return Ok((ZoneCut::Unsigned, ttl.min(keys_ttl)));
            }
        }

        let cut = zone.map_or(ZoneCut::Unsigned, |zone| ZoneCut::Signed(Arc::new(zone)));
        Ok((cut, ttl.min(keys_ttl)))
    }

    /// What `above` says about the DS records of a name, and for how many seconds.
    pub(super) async fn query_delegation_status(
        &self,
        route: ValidationRoute<'_>,
        name: &QueryName,
        above: &VerifiedZone,
        prefetched: Option<ServerResponse>,
    ) -> Result<(DelegationStatus, u32), BogusError> {
        let verify =
            |kept: &KeptResponse| above.verify_ds_response(name, kept, self.verify_context(route));
        self.query_until_verified(route, name, RecordType::DS, prefetched, verify).await
    }

    /// Asks one server after the other until a response is verified.
    async fn query_until_verified<T>(
        &self,
        route: ValidationRoute<'_>,
        name: &QueryName,
        qtype: RecordType,
        mut prefetched: Option<ServerResponse>,
        verify: impl Fn(&KeptResponse) -> Result<T, BogusError>,
    ) -> Result<T, BogusError> {
        let mut rejected = BogusResponses::default();
        loop {
            let response = match prefetched.take() {
                Some(response) => response,
                None => route.query_with_signatures(name, qtype, &rejected.servers).await,
            };
            let Ok((server, kept)) = response else { break };

            self.record_response(route, server, &kept);
            let bogus = match verify(&kept) {
                Ok(verified) => return Ok(verified),
                Err(bogus) if route.work.is_exhausted() => return Err(bogus),
                Err(bogus) => bogus,
            };
            self.record_bogus_response(route, &mut rejected, server, &kept, bogus).await;
        }
        Err(rejected
            .reason
            .unwrap_or_else(|| BogusError::new(name.wire(), qtype, ValidationFault::Unanswered)))
    }
}

/// The labels of a name whose queries are sent together, from `first` down.
///
/// Most unsigned zones begin right below a top-level domain, so queries for deeper names would be wasted.
fn prefetch_label_range(
    first: usize,
    labels: usize,
    expects_unsigned: bool,
) -> RangeInclusive<usize> {
    let lowest = if expects_unsigned { first.min(labels.saturating_sub(2)) } else { 0 };
    lowest.max((first + 1).saturating_sub(DNSSEC_PARALLEL_LABELS_MAX))..=first
}

/// Asks for the DS and DNSKEY records of a name at once. It does not wait for the keys of a name that has no DS.
async fn query_ds_and_dnskey(
    route: ValidationRoute<'_>,
    name: &QueryName,
) -> (ServerResponse, Option<ServerResponse>) {
    let mut digests = pin!(route.query_with_signatures(name, RecordType::DS, &[]));
    let mut keys = pin!(maybe_done(route.query_with_signatures(name, RecordType::DNSKEY, &[])));

    let response = tokio::select! {
        biased;
        response = &mut digests => response,
        () = &mut keys => digests.await,
    };
    if has_ds_records(&response, name) {
        keys.as_mut().await;
    }
    (response, keys.take_output())
}

fn has_ds_records(response: &ServerResponse, name: &QueryName) -> bool {
    let Ok((_, kept)) = response else { return false };
    SignedRecordSet::find(&kept.answer, name.wire(), RecordType::DS).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batches_are_bounded() {
        assert_eq!(prefetch_label_range(3, 3, false), 0..=3);
        assert_eq!(prefetch_label_range(34, 34, false), 35 - DNSSEC_PARALLEL_LABELS_MAX..=34);

        // From the root to the second level, or else only the first unknown label.
        assert_eq!(prefetch_label_range(5, 5, true), 3..=5);
        assert_eq!(prefetch_label_range(2, 5, true), 2..=2);
        assert_eq!(prefetch_label_range(0, 0, true), 0..=0);
    }
}
