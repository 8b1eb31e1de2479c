//! Maps the addresses of the endpoint for relayed connections to relays and peers (N11).
//!
//! A caller has one address for each peer, and changes the relay behind it. A callee has one address for each peer and relay.
//! So a change of the relay reaches the callee as a migration (RFC 9000 section 9), which only the caller's keys can cause.
//! Times are arguments, in milliseconds of a monotonic clock.

use std::{
    collections::{BTreeMap, HashMap},
    net::{IpAddr, Ipv6Addr, SocketAddr},
};

use bytes::Bytes;
use djdns_base::{key::PublicKey, time::Tick};

use super::wire::{ConnectionSide, UncheckedNodeKey};
use crate::limits::{RELAY_CALLERS_MAX, RELAY_ROUTE_EXPIRY, RELAY_STRANGER_CALLERS_MAX};

/// The address of the endpoint. All addresses are of the discard prefix (RFC 6666), which leads to no machine.
pub(super) const ENDPOINT_ADDRESS: SocketAddr = virtual_address(0);

const fn virtual_address(number: u64) -> SocketAddr {
    SocketAddr::new(IpAddr::V6(Ipv6Addr::from_bits(0x100 << 112 | number as u128)), 1)
}

/// The way to a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RelayPath {
    pub relay: PublicKey,
    /// The IP address of the relay.
    pub ip: IpAddr,
    pub peer: UncheckedNodeKey,
    /// Which end the peer is.
    pub end: ConnectionSide,
    /// Whether the peer is a node of this node's pages.
    pub is_own: bool,
    /// Whether the relay has left, or has reported that it does not forward.
    pub is_broken: bool,
}

pub(super) struct RelayRoute {
    pub path: RelayPath,
    /// When the last packet was sent, and that packet.
    pub sent_at: Tick,
    pub last: Bytes,
}

#[derive(Default)]
pub(super) struct RelayRouteTable {
    all: HashMap<SocketAddr, RelayRoute>,
    /// Peers that this node called.
    callees: HashMap<UncheckedNodeKey, SocketAddr>,
    /// Peers that called this node, by relay and peer.
    callers: BTreeMap<(UncheckedNodeKey, UncheckedNodeKey), SocketAddr>,
    issued: u64,
}

impl RelayRouteTable {
    pub(super) fn get(&mut self, address: &SocketAddr) -> Option<&mut RelayRoute> {
        self.all.get_mut(address)
    }

    /// Sets the way to a peer that this node calls. Returns the address of the peer.
    pub(super) fn set_callee_path(&mut self, path: RelayPath, now: Tick) -> SocketAddr {
        let known = self.callee_address(&path.peer);
        if let Some((address, route)) = known.and_then(|at| Some((at, self.all.get_mut(&at)?))) {
            (route.path, route.sent_at) = (path, now);
            return address;
        }
        let address = self.add(path, now);
        self.callees.insert(path.peer, address);
        address
    }

    pub(super) fn callee_address(&self, peer: &UncheckedNodeKey) -> Option<SocketAddr> {
        self.callees.get(peer).copied()
    }

    /// The address of a known caller from which a packet has arrived through this relay.
    pub(super) fn caller_address(
        &mut self,
        relay: &UncheckedNodeKey,
        peer: &UncheckedNodeKey,
    ) -> Option<SocketAddr> {
        let address = *self.callers.get(&(*relay, *peer))?;
        self.all.get_mut(&address)?.path.is_broken = false;
        Some(address)
    }

    /// Adds a caller. `None`: there are too many of its kind behind the relay.
    pub(super) fn add_caller(&mut self, path: RelayPath, now: Tick) -> Option<SocketAddr> {
        let relay = *path.relay.as_bytes();
        let behind = self.callers.range((relay, [0; 32])..=(relay, [u8::MAX; 32]));
        let behind = behind.filter_map(|(_, address)| self.all.get(address));
        let strangers = behind.clone().filter(|route| !route.path.is_own).count();
        if behind.count() >= RELAY_CALLERS_MAX
            || !path.is_own && strangers >= RELAY_STRANGER_CALLERS_MAX
        {
            return None;
        }
        let address = self.add(path, now);
        self.callers.insert((relay, path.peer), address);
        Some(address)
    }

    /// Notes that a relay does not forward to a peer.
    pub(super) fn on_peer_unreachable(&mut self, relay: &PublicKey, peer: &UncheckedNodeKey) {
        let caller = self.callers.get(&(*relay.as_bytes(), *peer));
        for address in caller.into_iter().chain(self.callees.get(peer)) {
            let route = self.all.get_mut(address).filter(|route| route.path.relay == *relay);
            route.into_iter().for_each(|route| route.path.is_broken = true);
        }
    }

    /// Notes that the connection with a relay has ended.
    pub(super) fn on_relay_disconnected(&mut self, relay: &PublicKey) {
        let through = self.all.values_mut().filter(|route| route.path.relay == *relay);
        through.for_each(|route| route.path.is_broken = true);
    }

    /// Forgets the routes that no connection uses.
    pub(super) fn remove_unused(&mut self, now: Tick) {
        self.all.retain(|_, route| now.since(route.sent_at) < RELAY_ROUTE_EXPIRY);
        self.callees.retain(|_, address| self.all.contains_key(address));
        self.callers.retain(|_, address| self.all.contains_key(address));
    }

    fn add(&mut self, path: RelayPath, now: Tick) -> SocketAddr {
        self.issued += 1;
        let address = virtual_address(self.issued);
        self.all.insert(address, RelayRoute { path, sent_at: now, last: Bytes::new() });
        address
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn path(relay: u8, peer: u8, is_own: bool) -> RelayPath {
        let relay = SecretKey::from_seed(&[relay; 32]).public();
        RelayPath {
            relay,
            ip: ENDPOINT_ADDRESS.ip(),
            peer: [peer; 32],
            end: ConnectionSide::Caller,
            is_own,
            is_broken: false,
        }
    }

    /// N11 refuses: more strangers through one relay than the limit. Own nodes and other relays are not affected.
    #[test]
    fn callers_are_limited_for_each_relay() {
        let mut routes = RelayRouteTable::default();
        let mut add = |relay, is_own, peers: std::ops::Range<u8>| {
            peers.filter_map(|peer| routes.add_caller(path(relay, peer, is_own), Tick(0))).count()
        };
        assert_eq!(add(1, false, 0..100), RELAY_STRANGER_CALLERS_MAX);
        assert_eq!(add(1, true, 100..200), RELAY_CALLERS_MAX - RELAY_STRANGER_CALLERS_MAX);
        assert_eq!(add(2, false, 0..1), 1);
        routes.remove_unused(Tick(RELAY_ROUTE_EXPIRY.as_millis() as u64));
        assert!(routes.all.is_empty() && routes.callers.is_empty());
    }

    /// N11 refuses: the report of a relay about a route through another relay.
    #[test]
    fn only_its_relay_breaks_a_route() {
        let mut routes = RelayRouteTable::default();
        let old = path(1, 9, false);
        let new = path(2, 9, false);
        let address = routes.set_callee_path(old, Tick(0));
        assert_eq!(routes.set_callee_path(new, Tick(0)), address);
        routes.on_peer_unreachable(&old.relay, &old.peer);
        routes.on_relay_disconnected(&old.relay);
        assert!(!routes.get(&address).unwrap().path.is_broken);
        routes.on_peer_unreachable(&new.relay, &new.peer);
        assert!(routes.get(&address).unwrap().path.is_broken);
    }
}
