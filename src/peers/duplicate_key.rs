//! Detects two nodes with the same key, which happens when a data directory is copied.
//!
//! Each of them then closes the other's connections, and neither sees why. This node notices it in
//! two ways: it receives a beacon that its key signed and it did not make, or peers replace its
//! connection although it opened no other. Only the holder of the key can sign such a beacon, and
//! beacons of an earlier run expire before those of this one. For other keys, this node sees
//! connections that replace each other from two addresses in turn.
//!
//! This module is pure: times are arguments.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    net::SocketAddr,
};

use djdns_api::problem::PeerProblem;
use djdns_base::{
    key::PublicKey,
    time::{Tick, Timestamp},
};
use djdns_beacon::Beacon;

use crate::limits::*;

/// Evidence of duplicate keys.
#[derive(Debug, Default)]
pub(crate) struct DuplicateKeyDetector {
    /// The latest expiry of this node's beacons since its start, in seconds since 1970. Then the
    /// addresses in them.
    latest: u64,
    addresses: BTreeSet<SocketAddr>,
    own: Option<DuplicateNode>,
    /// When peers replaced this node's connection by another with its key.
    replacements: VecDeque<Tick>,
    others: BTreeMap<PublicKey, ConnectionOrigins>,
}

/// Another node with this node's key.
#[derive(Debug)]
struct DuplicateNode {
    at: Option<SocketAddr>,
    /// When it was noticed last.
    received: Tick,
}

/// The addresses from which a key connected, the newest last.
#[derive(Debug, Default)]
struct ConnectionOrigins {
    addresses: VecDeque<SocketAddr>,
    /// Whether its last connection was replaced by another.
    is_replaced: bool,
    /// When a connection from an earlier address replaced one from another address.
    returns: VecDeque<Tick>,
    /// When it connected last.
    connected: Tick,
}

impl DuplicateKeyDetector {
    /// Records a beacon that this node signed.
    pub(crate) fn on_own_beacon_signed(&mut self, beacon: &Beacon) {
        self.latest = self.latest.max(beacon.expires());
        if self.addresses.len() + beacon.addresses().len() > DOUBLE_ADDRESSES_MAX {
            self.addresses.clear();
        }
        self.addresses.extend(beacon.addresses());
    }

    /// Checks a received beacon with this node's key. Returns a warning at the first sign of a
    /// duplicate. `now` is in seconds since 1970.
    pub(crate) fn on_own_key_beacon_received(
        &mut self,
        beacon: &Beacon,
        now: Timestamp,
        ticks: Tick,
    ) -> Option<PeerProblem> {
        let elsewhere = *beacon.addresses().iter().find(|at| !self.addresses.contains(at))?;
        let is_known = self.own_duplicate(ticks).is_some();
        // Both nodes may have started within the same second.
        let is_newer = beacon.expires() >= self.latest && beacon.check_time(now.0).is_ok();
        if !is_newer && !is_known {
            return None;
        }
        self.own = Some(DuplicateNode { at: Some(elsewhere), received: ticks });
        (!is_known).then(|| self.own_warning(ticks)).flatten()
    }

    /// Records that a peer replaced this node's connection by another with the same key. Returns a
    /// warning at the first sign of a duplicate.
    pub(crate) fn on_connection_replaced(&mut self, ticks: Tick) -> Option<PeerProblem> {
        let is_known = self.own_duplicate(ticks).is_some();
        push_recent_time(&mut self.replacements, DOUBLE_PUSHES, ticks);
        if self.replacements.len() < DOUBLE_PUSHES {
            return None;
        }
        let at = self.own_duplicate(ticks).and_then(|duplicate| duplicate.at);
        self.own = Some(DuplicateNode { at, received: ticks });
        (!is_known).then(|| self.own_warning(ticks)).flatten()
    }

    /// Records that a peer's connection ended, and whether another replaced it.
    pub(crate) fn on_peer_disconnected(&mut self, key: &PublicKey, is_replaced: bool) {
        if let Some(origins) = self.others.get_mut(key) {
            origins.is_replaced = is_replaced;
        }
    }

    /// Records a connection. Returns a warning at the first sign that two nodes have the key.
    pub(crate) fn on_peer_connected(
        &mut self,
        key: &PublicKey,
        at: SocketAddr,
        ticks: Tick,
    ) -> Option<PeerProblem> {
        if !self.others.contains_key(key) && self.others.len() >= DOUBLES_WATCHED_MAX {
            let oldest = self.others.iter().min_by_key(|(_, origins)| origins.connected);
            let oldest = oldest.map(|(key, _)| *key);
            oldest.and_then(|oldest| self.others.remove(&oldest));
        }
        let origins = self.others.entry(*key).or_default();
        let before = origins.suggests_several_nodes(ticks);
        origins.record_connection(at, ticks);
        (!before).then(|| origins.duplicate_warning(key, ticks)).flatten()
    }

    /// All current warnings.
    pub(crate) fn warnings(&self, ticks: Tick) -> Vec<PeerProblem> {
        let others =
            self.others.iter().filter_map(|(key, origins)| origins.duplicate_warning(key, ticks));
        self.own_warning(ticks).into_iter().chain(others.take(DOUBLES_TOLD)).collect()
    }

    fn own_duplicate(&self, ticks: Tick) -> Option<&DuplicateNode> {
        self.own.as_ref().filter(|duplicate| is_recent(duplicate.received, ticks))
    }

    fn own_warning(&self, ticks: Tick) -> Option<PeerProblem> {
        Some(PeerProblem::OwnKeyUsedTwice { at: self.own_duplicate(ticks)?.at })
    }
}

impl ConnectionOrigins {
    fn record_connection(&mut self, at: SocketAddr, ticks: Tick) {
        self.connected = ticks;
        let is_replacing = std::mem::take(&mut self.is_replaced);
        if self.addresses.back() == Some(&at) {
            return;
        }
        if is_replacing && self.addresses.contains(&at) {
            push_recent_time(&mut self.returns, DOUBLE_RETURNS, ticks);
        }
        self.addresses.retain(|address| *address != at);
        self.addresses.push_back(at);
        if self.addresses.len() > DOUBLE_PLACES_MAX {
            self.addresses.pop_front();
        }
    }

    fn suggests_several_nodes(&self, ticks: Tick) -> bool {
        self.returns.len() >= DOUBLE_RETURNS
            && self.returns.back().is_some_and(|last| is_recent(*last, ticks))
    }

    fn duplicate_warning(&self, key: &PublicKey, ticks: Tick) -> Option<PeerProblem> {
        let mut newest = self.addresses.iter().rev();
        let one = newest.next()?;
        let other = newest.next()?;
        self.suggests_several_nodes(ticks)
            .then_some(PeerProblem::KeyUsedTwice { key: *key, at: [*one, *other] })
    }
}

/// Adds a time, and keeps at most `most` recent ones.
fn push_recent_time(times: &mut VecDeque<Tick>, most: usize, ticks: Tick) {
    times.push_back(ticks);
    times.retain(|time| is_recent(*time, ticks));
    while times.len() > most {
        times.pop_front();
    }
}

fn is_recent(time: Tick, ticks: Tick) -> bool {
    ticks.since(time) <= DOUBLE_REMEMBERED
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    const NOW: u64 = 1_000_000;

    fn at(n: u8) -> SocketAddr {
        SocketAddr::from(([192, 0, 2, n], 31415))
    }

    fn beacon(n: u8, expires: u64) -> Beacon {
        Beacon::sign(&SecretKey::from_seed(&[1; 32]), &[at(n)], expires).unwrap()
    }

    fn later() -> u64 {
        DOUBLE_REMEMBERED.as_millis() as u64 + 1
    }

    #[test]
    fn a_foreign_beacon_with_the_own_key_is_a_duplicate() {
        let check = |n, expires, expect: bool| {
            let mut keys = DuplicateKeyDetector::default();
            keys.on_own_beacon_signed(&beacon(1, NOW + 1000));
            let warning =
                keys.on_own_key_beacon_received(&beacon(n, expires), Timestamp(NOW), Tick(0));
            assert_eq!(warning.is_some(), expect, "{n} {expires}");
            assert_eq!(keys.warnings(Tick(0)).len(), usize::from(expect));
        };
        check(2, NOW + 1001, true);
        check(2, NOW + 1000, true);
        // A beacon of an earlier run, from any address.
        check(2, NOW + 999, false);
        // A beacon of a run whose clock was ahead.
        check(1, NOW + 1001, false);
        check(2, NOW + djdns_beacon::limits::BEACON_LIFE_MAX.as_secs() + 1, false);
    }

    #[test]
    fn a_duplicate_is_logged_once_and_shown_until_gone() {
        let mut keys = DuplicateKeyDetector::default();
        keys.on_own_beacon_signed(&beacon(1, NOW));
        let warning =
            keys.on_own_key_beacon_received(&beacon(2, NOW + 1), Timestamp(NOW), Tick(0)).unwrap();
        assert_eq!(warning, PeerProblem::OwnKeyUsedTwice { at: Some(at(2)) });
        // The duplicate is still noticed after this node has signed a newer beacon.
        keys.on_own_beacon_signed(&beacon(1, NOW + 2));
        let almost = later() - 1;
        assert_eq!(
            keys.on_own_key_beacon_received(&beacon(2, NOW + 1), Timestamp(NOW), Tick(almost)),
            None
        );
        assert_eq!(keys.warnings(Tick(almost + almost)).len(), 1);
        assert!(keys.warnings(Tick(almost + later())).is_empty(), "it was stopped");
        assert_eq!(
            keys.on_own_key_beacon_received(
                &beacon(2, NOW + 1),
                Timestamp(NOW),
                Tick(almost + later())
            ),
            None
        );
    }

    #[test]
    fn repeatedly_replaced_connections_are_a_duplicate() {
        let mut keys = DuplicateKeyDetector::default();
        let warnings = (0..4)
            .filter_map(|n| keys.on_connection_replaced(Tick(n * 30_000)))
            .collect::<Vec<_>>();
        assert_eq!(warnings.len(), 1, "{warnings:?}");
        let mut rarely = DuplicateKeyDetector::default();
        assert!((0..4).all(|n| rarely.on_connection_replaced(Tick(n * later())).is_none()));
    }

    #[test]
    fn alternating_addresses_are_two_nodes() {
        let key = SecretKey::from_seed(&[2; 32]).public();
        let check = |addresses: &[u8], is_replaced, step: u64, expect: usize| {
            let mut keys = DuplicateKeyDetector::default();
            let mut warnings = Vec::new();
            for (n, address) in addresses.iter().enumerate() {
                warnings.extend(keys.on_peer_connected(&key, at(*address), Tick(n as u64 * step)));
                keys.on_peer_disconnected(&key, is_replaced);
            }
            assert_eq!(warnings.len(), expect, "{addresses:?} {warnings:?}");
            assert_eq!(keys.warnings(Tick(addresses.len() as u64 * step)).len(), expect);
        };
        check(&[1, 2, 1, 2, 1, 2], true, 30_000, 1);
        // These are one node: it returns after hours, loses its connection often, or changes its
        // address.
        check(&[1, 2, 1, 2, 1, 2], true, later(), 0);
        check(&[1, 2, 1, 2, 1, 2], false, 30_000, 0);
        check(&[1, 1, 1, 1, 1, 1], true, 30_000, 0);
        check(&[1, 2, 3, 4, 5, 6], true, 30_000, 0);
        check(&[1, 2, 1, 3], true, 30_000, 0);
    }

    #[test]
    fn the_number_of_watched_keys_is_limited() {
        let mut keys = DuplicateKeyDetector::default();
        for n in 0..=DOUBLES_WATCHED_MAX {
            let key = SecretKey::from_seed(&[n as u8; 32]).public();
            keys.on_peer_connected(&key, at(1), Tick(n as u64));
            assert!(keys.others.len() <= DOUBLES_WATCHED_MAX);
        }
    }
}
