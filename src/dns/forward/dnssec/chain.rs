//! Walks from a trust anchor down to a name, and caches the verified keys and delegations on the way.
//!
//! The queries for several labels are sent at once, and their responses are verified from the top down. Each name has a lock,
//! so that the answers that need one zone share its queries. A walk that holds a lock waits only for names above it.

use std::{ops::RangeInclusive, pin::pin, sync::Arc, time::Duration};

use futures_util::{StreamExt, future::maybe_done, stream::FuturesOrdered};
use tokio::sync::OwnedMutexGuard;

use super::{
    Bogus, Fault, Link, Trust,
    budget::Context,
    record_set::RecordSet,
    retry::Rejected,
    route::{Response, Route},
    validator::{Cut, Validator},
    zone::{Below, Zone},
};
use crate::{
    dns::{forward::reply::Kept, query_name::QueryName},
    limits::{DNSSEC_LABELS_AT_ONCE, FORWARD_FAILURE_TTL, FORWARD_PROBE_EVERY, FORWARD_TTL_MAX},
    page::record::RecordType,
    util::mutex::lock,
};

/// What is expected of the name that a walk leads to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Goal {
    /// Signatures name it as their zone, so every zone on the way should have keys.
    Signer,
    /// It may be in an unsigned zone.
    AnyName,
}

/// The queries that are sent for a name before the zone above it is verified.
#[derive(Clone, Copy)]
enum Queries {
    /// For a trust anchor.
    Keys,
    Digests,
    Both,
}

/// The unverified responses for a name, or the result that another walk has cached meanwhile.
struct Prefetched {
    /// Other walks wait for the result while this is held.
    _lock: OwnedMutexGuard<()>,
    cached: Option<Result<Cut, Bogus>>,
    digests: Option<Response>,
    keys: Option<Response>,
}

impl Validator {
    pub(super) fn context<'a>(&self, route: Route<'a>) -> Context<'a> {
        Context { now: (self.settings.clock)(), work: route.work }
    }

    /// The label of a name at which its chain of trust begins, and the DS data of that zone. `None` if the name is exempt.
    pub(super) fn anchor<'a>(
        &'a self,
        route: Route<'a>,
        name: &QueryName,
    ) -> Option<(usize, &'a [Vec<u8>])> {
        let (label, Trust::Anchor(digests)) = self.settings.closest(name) else { return None };

        match route.delegated {
            Some(it) => Some((name.cut_at(it.zone.name.wire()).unwrap_or(0), &it.zone.digests[..])),
            None => Some((label, &digests[..])),
        }
    }

    /// The signed zone that has a name, or `None` if the name needs no signature. `links` gets the zones on the way.
    pub(super) async fn zone_of(
        &self,
        route: Route<'_>,
        name: &QueryName,
        goal: Goal,
        mut links: Option<&mut Vec<Link>>,
    ) -> Result<Option<Arc<Zone>>, Bogus> {
        let Some((top, anchor)) = self.anchor(route, name) else { return Ok(None) };
        let mut zone: Option<Arc<Zone>> = None;
        let mut pending = FuturesOrdered::new();
        let mut expects_unsigned = goal == Goal::AnyName;

        for label in (0..=top).rev() {
            let here = name.suffix(label);
            let cached =
                if pending.is_empty() { self.cached(&route.cache_key(here)) } else { None };

            if cached.is_none() && pending.is_empty() {
                let batch = batch(label, name.labels(), expects_unsigned);
                let lowest = *batch.start();
                for next in batch.rev() {
                    let queries = if next == top {
                        Queries::Keys
                    } else if next == lowest && goal == Goal::AnyName {
                        Queries::Digests
                    } else {
                        Queries::Both
                    };
                    pending.push_back(Box::pin(self.prefetch(route, name.suffix(next), queries)));
                }
                expects_unsigned = false;
            }

            let cut = match cached {
                Some(cut) => cut?,
                None => {
                    let prefetched = pending.next().await.expect("a batch has its first label");
                    Box::pin(self.cut(route, here, zone.as_deref(), anchor, prefetched)).await?
                }
            };
            zone = match cut {
                Cut::None => continue,
                Cut::Unsigned => None,
                Cut::Signed(below) => Some(below),
            };

            if let Some((links, here)) = links.as_mut().zip(QueryName::read(here)) {
                let keys = zone.as_ref().map(|zone| zone.tags()).unwrap_or_default();
                links.push(Link { zone: here.to_name(), keys });
            }
            if zone.is_none() {
                break;
            }
        }
        Ok(zone)
    }

    /// Takes the lock of a name, and sends its queries.
    async fn prefetch(&self, route: Route<'_>, name: &[u8], queries: Queries) -> Prefetched {
        let guard = self.lock_of(route.cache_key(name)).lock_owned().await;
        let cached = self.cached(&route.cache_key(name));
        let mut prefetched = Prefetched { _lock: guard, cached, digests: None, keys: None };
        if prefetched.cached.is_some() {
            return prefetched;
        }

        let name = QueryName::read(name).unwrap_or(QueryName::ROOT);
        match queries {
            Queries::Keys => {
                prefetched.keys = Some(route.ask(&name, RecordType::DNSKEY, &[]).await);
            }
            Queries::Digests => {
                prefetched.digests = Some(route.ask(&name, RecordType::DS, &[]).await);
            }
            Queries::Both => {
                let (digests, keys) = Box::pin(ask_both(route, &name)).await;
                prefetched.digests = Some(digests);
                prefetched.keys = keys;
            }
        }
        prefetched
    }

    /// Verifies and caches which zone begins at a name whose parent is in `above`. Without that zone, `anchor` proves its keys.
    async fn cut(
        &self,
        route: Route<'_>,
        name: &[u8],
        above: Option<&Zone>,
        anchor: &[Vec<u8>],
        mut prefetched: Prefetched,
    ) -> Result<Cut, Bogus> {
        if let Some(cut) = prefetched.cached.take() {
            return cut;
        }

        let name = QueryName::read(name).unwrap_or(QueryName::ROOT);
        let verified = self.verify_cut(route, &name, above, anchor, &mut prefetched).await;

        // The spent budget of one question says nothing about this zone.
        if verified.is_err() && route.work.is_spent() {
            return verified.map(|(cut, _)| cut);
        }

        let lifetime = match &verified {
            Ok((_, ttl)) => Duration::from_secs(u64::from(*ttl)).min(FORWARD_TTL_MAX),
            Err(bogus) => match bogus.fault {
                // The zone above may have a new key, with which the name is tried again.
                Fault::UnknownKey(_) => Duration::ZERO,
                Fault::Unanswered => FORWARD_PROBE_EVERY,
                _ => FORWARD_FAILURE_TTL,
            },
        };

        let cut = verified.map(|(cut, _)| cut);
        if name.labels() == 0 {
            // Other problems name the upstreams that are silent or remove signatures.
            let is_own = |bogus: &Bogus| !matches!(bogus.fault, Fault::Unanswered | Fault::Unsigned);
            *lock(&self.root_failure) = cut.clone().err().filter(is_own);
        }
        self.store(route.cache_key(name.wire()), cut.clone(), lifetime);
        cut
    }

    /// The result of [`Validator::cut`] and its TTL.
    async fn verify_cut(
        &self,
        route: Route<'_>,
        name: &QueryName,
        above: Option<&Zone>,
        anchor: &[Vec<u8>],
        prefetched: &mut Prefetched,
    ) -> Result<(Cut, u32), Bogus> {
        let (below, ttl) = match above {
            Some(above) => self.below(route, name, above, prefetched.digests.take()).await?,
            None => (Below::Signed(anchor.to_vec()), u32::MAX),
        };
        let digests = match below {
            Below::Inside => return Ok((Cut::None, ttl)),
            Below::Unsigned => return Ok((Cut::Unsigned, ttl)),
            Below::Signed(digests) => digests,
        };

        let verify = |kept: &Kept| Zone::from_keys(name, &digests, kept, self.context(route));
        let keys = prefetched.keys.take();
        let (zone, keys_ttl) = self.ask(route, name, RecordType::DNSKEY, keys, verify).await?;

        if let Some(zone) = zone.as_ref().filter(|zone| zone.may_sign_weakly()) {
            let verify = |kept: &Kept| zone.signs_weakly(kept, self.context(route));
            if Box::pin(self.ask(route, name, RecordType::SOA, None, verify)).await? {
                return Ok((Cut::Unsigned, ttl.min(keys_ttl)));
            }
        }

        let cut = zone.map_or(Cut::Unsigned, |zone| Cut::Signed(Arc::new(zone)));
        Ok((cut, ttl.min(keys_ttl)))
    }

    /// What `above` says about the DS records of a name, and for how many seconds.
    pub(super) async fn below(
        &self,
        route: Route<'_>,
        name: &QueryName,
        above: &Zone,
        prefetched: Option<Response>,
    ) -> Result<(Below, u32), Bogus> {
        let verify = |kept: &Kept| above.below(name, kept, self.context(route));
        self.ask(route, name, RecordType::DS, prefetched, verify).await
    }

    /// Asks one server after the other until a response is verified.
    async fn ask<T>(
        &self,
        route: Route<'_>,
        name: &QueryName,
        qtype: RecordType,
        mut prefetched: Option<Response>,
        verify: impl Fn(&Kept) -> Result<T, Bogus>,
    ) -> Result<T, Bogus> {
        let mut rejected = Rejected::default();
        loop {
            let response = match prefetched.take() {
                Some(response) => response,
                None => route.ask(name, qtype, &rejected.servers).await,
            };
            let Ok((server, kept)) = response else { break };

            self.note_response(route, server, &kept);
            let bogus = match verify(&kept) {
                Ok(verified) => return Ok(verified),
                Err(bogus) if route.work.is_spent() => return Err(bogus),
                Err(bogus) => bogus,
            };
            self.reject(route, &mut rejected, server, &kept, bogus).await;
        }
        Err(rejected.reason.unwrap_or_else(|| Bogus::new(name.wire(), qtype, Fault::Unanswered)))
    }
}

/// The labels of a name whose queries are sent together, from `first` down.
///
/// Most unsigned zones begin right below a top-level domain, so queries for deeper names would be wasted.
fn batch(first: usize, labels: usize, expects_unsigned: bool) -> RangeInclusive<usize> {
    let lowest = if expects_unsigned { first.min(labels.saturating_sub(2)) } else { 0 };
    lowest.max((first + 1).saturating_sub(DNSSEC_LABELS_AT_ONCE))..=first
}

/// Asks for the DS and DNSKEY records of a name at once. It does not wait for the keys of a name that has no DS.
async fn ask_both(route: Route<'_>, name: &QueryName) -> (Response, Option<Response>) {
    let mut digests = pin!(route.ask(name, RecordType::DS, &[]));
    let mut keys = pin!(maybe_done(route.ask(name, RecordType::DNSKEY, &[])));

    let response = tokio::select! {
        biased;
        response = &mut digests => response,
        () = &mut keys => digests.await,
    };
    if has_digests(&response, name) {
        keys.as_mut().await;
    }
    (response, keys.take_output())
}

fn has_digests(response: &Response, name: &QueryName) -> bool {
    let Ok((_, kept)) = response else { return false };
    RecordSet::find(&kept.answer, name.wire(), RecordType::DS).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batches_are_bounded() {
        assert_eq!(batch(3, 3, false), 0..=3);
        assert_eq!(batch(34, 34, false), 35 - DNSSEC_LABELS_AT_ONCE..=34);

        // From the root to the second level, or else only the first unknown label.
        assert_eq!(batch(5, 5, true), 3..=5);
        assert_eq!(batch(2, 5, true), 2..=2);
        assert_eq!(batch(0, 0, true), 0..=0);
    }
}
