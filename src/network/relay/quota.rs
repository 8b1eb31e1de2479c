//! Decides for which pairs of nodes a relay forwards, and how much (N11).
//!
//! Pairs of the relay's own nodes and pairs with a stranger have separate totals, so that strangers take nothing from the own
//! nodes. A part of each total is reserved for light traffic, so that one download does not stop the votes of other pairs.
//! Times are arguments, in milliseconds of a monotonic clock.
//!
//! A rate counts both directions together. The unused part of the daily limit carries over, so after a quiet day a relay can forward
//! twice that limit. When many pairs of strangers download through one relay, their songs slow down, and may time out once the daily
//! limit is used up.

use std::collections::BTreeMap;

use djdns_base::{
    time::Tick,
    util::rate_limiter::{Rate, RateLimiter},
    wire::RelayLimits,
};

use super::wire::UncheckedNodeKey;
use crate::limits::*;

/// The traffic that a relay has forwarded since its start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RelayStats {
    /// Pairs for which it forwards now.
    pub pairs: usize,
    pub own_bytes: u64,
    pub stranger_bytes: u64,
    /// Bytes that exceeded a limit.
    pub dropped_bytes: u64,
}

/// The verdict on a packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ForwardVerdict {
    Forward,
    OverLimit,
    /// Neither node has asked for this pair.
    NoPair,
}

/// The pairs of a relay, and its totals.
pub(super) struct RelayQuota {
    limits: RelayLimits,
    /// By the node that asked, and the other node.
    pairs: BTreeMap<(UncheckedNodeKey, UncheckedNodeKey), RelayedPair>,
    own: Vec<RateLimiter>,
    strangers: Vec<RateLimiter>,
}

struct RelayedPair {
    is_own: bool,
    rate: Option<RateLimiter>,
    light: RateLimiter,
    used_at: Tick,
}

const DAY_SECONDS: u64 = 86_400;

fn new_rate_limiter(rate: u64, now: Tick) -> Option<RateLimiter> {
    (rate > 0).then(|| RateLimiter::new(Rate::per_second(rate.max(RELAY_BURST_MIN), rate), now))
}

fn new_pair_rate_limiter(limits: &RelayLimits, is_own: bool, now: Tick) -> Option<RateLimiter> {
    new_rate_limiter(if is_own { limits.pair_rate } else { limits.stranger_pair_rate }, now)
}

impl RelayedPair {
    fn is_expired(&self, now: Tick) -> bool {
        now.since(self.used_at) >= RELAY_ROUTE_EXPIRY
    }
}

impl RelayQuota {
    pub(super) fn new(limits: RelayLimits, now: Tick) -> RelayQuota {
        let daily = limits.stranger_daily;
        let daily = (daily > 0)
            .then(|| RateLimiter::new(Rate::per_second(daily, daily.div_ceil(DAY_SECONDS)), now));
        RelayQuota {
            limits,
            pairs: BTreeMap::new(),
            own: new_rate_limiter(limits.rate, now).into_iter().collect(),
            strangers: new_rate_limiter(limits.stranger_rate, now)
                .into_iter()
                .chain(daily)
                .collect(),
        }
    }

    pub(super) fn limits(&self) -> RelayLimits {
        self.limits
    }

    pub(super) fn pair_count(&self) -> usize {
        self.pairs.len()
    }

    /// Adds a pair at the request of `from`. False: that node has too many. A pair counts only for the node that asked, so
    /// that strangers cannot use up the pairs of another node.
    pub(super) fn open_pair(
        &mut self,
        from: UncheckedNodeKey,
        to: UncheckedNodeKey,
        is_own: bool,
        now: Tick,
    ) -> bool {
        if let Some(pair) = find_pair(&mut self.pairs, from, to) {
            pair.used_at = now;
            return true;
        }
        let opened = self.pairs.range((from, [0; 32])..=(from, [u8::MAX; 32]));
        let strangers = opened.clone().filter(|(_, pair)| !pair.is_own).count();
        if opened.count() >= RELAY_PAIRS_MAX || !is_own && strangers >= RELAY_STRANGER_PAIRS_MAX {
            return false;
        }
        let light = RateLimiter::new(Rate::per_second(RELAY_LIGHT_BURST, RELAY_LIGHT_RATE), now);
        let rate = new_pair_rate_limiter(&self.limits, is_own, now);
        self.pairs.insert((from, to), RelayedPair { is_own, rate, light, used_at: now });
        true
    }

    /// Counts a packet between two nodes.
    pub(super) fn admit_packet(
        &mut self,
        [from, to]: [UncheckedNodeKey; 2],
        bytes: u64,
        stats: &mut RelayStats,
        now: Tick,
    ) -> ForwardVerdict {
        let Some(pair) = find_pair(&mut self.pairs, from, to) else {
            return ForwardVerdict::NoPair;
        };
        pair.used_at = now;
        let (totals, forwarded) = match pair.is_own {
            true => (&mut self.own, &mut stats.own_bytes),
            false => (&mut self.strangers, &mut stats.stranger_bytes),
        };
        let is_light = pair.light.has(bytes, now);
        let fits = |total: &mut RateLimiter| {
            let reserved = if is_light { 0 } else { total.burst() / RELAY_LIGHT_RESERVE_DIVISOR };
            total.has(bytes + reserved, now)
        };
        if !(pair.rate.iter_mut().all(|rate| rate.has(bytes, now)) && totals.iter_mut().all(fits)) {
            stats.dropped_bytes += bytes;
            return ForwardVerdict::OverLimit;
        }
        let light = is_light.then_some(&mut pair.light);
        totals
            .iter_mut()
            .chain(&mut pair.rate)
            .chain(light)
            .for_each(|limiter| limiter.spend(bytes));
        *forwarded += bytes;
        ForwardVerdict::Forward
    }

    /// Removes the pairs of a node that has left. Returns the other node of each.
    pub(super) fn remove_node_pairs(&mut self, node: &UncheckedNodeKey) -> Vec<UncheckedNodeKey> {
        let left = self.pairs.extract_if(.., |(from, to), _| from == node || to == node);
        left.map(|((from, to), _)| if from == *node { to } else { from }).collect()
    }

    /// Forgets unused pairs, and decides again which pairs are of own nodes.
    pub(super) fn refresh_pairs(&mut self, is_own: impl Fn(&UncheckedNodeKey) -> bool, now: Tick) {
        self.pairs.retain(|_, pair| !pair.is_expired(now));
        for ((from, to), pair) in &mut self.pairs {
            let is_own = is_own(from) && is_own(to);
            if is_own != pair.is_own {
                (pair.is_own, pair.rate) =
                    (is_own, new_pair_rate_limiter(&self.limits, is_own, now));
            }
        }
    }
}

fn find_pair(
    pairs: &mut BTreeMap<(UncheckedNodeKey, UncheckedNodeKey), RelayedPair>,
    one: UncheckedNodeKey,
    other: UncheckedNodeKey,
) -> Option<&mut RelayedPair> {
    let key = if pairs.contains_key(&(one, other)) { (one, other) } else { (other, one) };
    pairs.get_mut(&key)
}

#[cfg(test)]
mod tests {
    use djdns_beacon::limits::{
        RELAY_PAIR_RATE, RELAY_RATE, RELAY_STRANGER_DAILY_BYTES, RELAY_STRANGER_PAIR_RATE,
        RELAY_STRANGER_RATE,
    };

    use super::*;

    const LIMITS: RelayLimits = RelayLimits {
        rate: RELAY_RATE,
        pair_rate: RELAY_PAIR_RATE,
        stranger_rate: RELAY_STRANGER_RATE,
        stranger_pair_rate: RELAY_STRANGER_PAIR_RATE,
        stranger_daily: RELAY_STRANGER_DAILY_BYTES,
    };

    fn node(n: u16) -> UncheckedNodeKey {
        let mut key = [0; 32];
        key[..2].copy_from_slice(&n.to_be_bytes());
        key
    }

    /// Sends packets until one is dropped. Returns the forwarded bytes.
    fn flood(quota: &mut RelayQuota, pair: [u16; 2], now: u64) -> u64 {
        let mut stats = RelayStats::default();
        while quota.admit_packet(pair.map(node), 1024, &mut stats, Tick(now))
            == ForwardVerdict::Forward
        {}
        stats.own_bytes + stats.stranger_bytes
    }

    /// N11 accepts: a pair of own nodes at its full rate, while a thousand strangers send all that they can.
    #[test]
    fn strangers_take_nothing_from_own_nodes() {
        let mut quota = RelayQuota::new(LIMITS, Tick(0));
        let strangers = 10..1010;
        assert!(strangers.clone().all(|n| quota.open_pair(node(n), node(1), false, Tick(0))));
        assert!(quota.open_pair(node(1), node(2), true, Tick(0)));
        for now in [0, 1000, 2000] {
            let taken: u64 = strangers.clone().map(|n| flood(&mut quota, [n, 1], now)).sum();
            assert_eq!(taken, RELAY_STRANGER_RATE);
            assert_eq!(flood(&mut quota, [2, 1], now), RELAY_PAIR_RATE);
        }
    }

    /// N11 accepts: light traffic of strangers after downloads have used up the day's bytes.
    #[test]
    fn downloads_leave_capacity_for_votes() {
        let daily = 64 << 20;
        let mut quota = RelayQuota::new(RelayLimits { stranger_daily: daily, ..LIMITS }, Tick(0));
        assert!([1, 3].iter().all(|n| quota.open_pair(node(*n), node(n + 1), false, Tick(0))));
        assert_eq!(flood(&mut quota, [1, 2], 0), RELAY_STRANGER_PAIR_RATE);
        let taken: u64 = (1..1000).map(|second| flood(&mut quota, [1, 2], second * 1000)).sum();
        assert!((daily * 3 / 4..daily).contains(&taken), "{taken}");
        assert_eq!(flood(&mut quota, [3, 4], 999_000), RELAY_LIGHT_BURST);
    }

    /// N11 refuses: packets of a pair that was not requested, has left or was unused, and too many pairs of one node.
    #[test]
    fn pairs_are_limited_and_forgotten() {
        let mut quota = RelayQuota::new(LIMITS, Tick(0));
        let mut stats = RelayStats::default();
        assert_eq!(
            quota.admit_packet([1, 2].map(node), 1, &mut stats, Tick(0)),
            ForwardVerdict::NoPair
        );
        let mut open = |is_own, to: std::ops::Range<u16>| {
            to.filter(|n| quota.open_pair(node(1), node(*n), is_own, Tick(0))).count()
        };
        assert_eq!(open(false, 2..100), RELAY_STRANGER_PAIRS_MAX);
        assert_eq!(open(true, 100..200), RELAY_PAIRS_MAX - RELAY_STRANGER_PAIRS_MAX);
        assert_eq!(quota.remove_node_pairs(&node(2)), [node(1)]);
        assert_eq!(
            quota.admit_packet([1, 2].map(node), 1, &mut stats, Tick(0)),
            ForwardVerdict::NoPair
        );
        assert_eq!(flood(&mut quota, [3, 1], 1), RELAY_STRANGER_PAIR_RATE);
        let later = RELAY_ROUTE_EXPIRY.as_millis() as u64;
        quota.refresh_pairs(|_| true, Tick(later));
        assert_eq!(quota.pair_count(), 1);
        assert_eq!(flood(&mut quota, [3, 1], later), RELAY_PAIR_RATE, "it has joined a page");
    }
}
