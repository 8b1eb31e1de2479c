//! Limits on connections and inbound handshakes, in total and per address (N6).
//!
//! They only count, and know neither connections nor keys. The caller supplies the time, and decides who may use the
//! reserved places (N7).

use std::{
    collections::HashMap,
    net::IpAddr,
    num::NonZeroUsize,
    sync::{Arc, Mutex, MutexGuard},
};

use djdns_base::{
    time::Tick,
    util::{
        mutex::lock,
        rate_limiter::{Rate, RateLimiter},
    },
};
use djdns_beacon::scope::{RateLimitSubnet, rate_limit_subnet};
use lru::LruCache;

use super::bounds::Bounds;
use crate::limits::{
    NETWORK_ADDRESS_HANDSHAKE_BURST, NETWORK_ADDRESS_HANDSHAKE_RATE, NETWORK_ADDRESSES_COUNTED_MAX,
    NETWORK_HANDSHAKE_BURST, NETWORK_HANDSHAKE_RATE, NETWORK_PER_ADDRESS_MAX,
    NETWORK_RESERVED_CONNECTIONS, NETWORK_RESERVED_HALF_OPEN,
};

/// The verdict on an inbound handshake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HandshakeVerdict {
    /// Continue it.
    Welcome,
    /// Send a Retry packet, so that the client validates its address (RFC 9000 section 8.1.2).
    ShowAddress,
    /// Drop it without an answer: there are too many handshakes.
    Ignore,
}

/// The counters of connections and handshakes. A clone shares them.
#[derive(Clone)]
pub(super) struct ConnectionLimits(Arc<ConnectionLimitsState>);

struct ConnectionLimitsState {
    bounds: Bounds,
    taken: Mutex<UsedSlots>,
}

struct UsedSlots {
    inbound: usize,
    outbound: usize,
    /// Reserved places in use: inbound, outbound.
    reserved: [usize; 2],
    half_open: usize,
    by_neighbourhood: HashMap<IpAddr, usize>,
    half_open_of: HashMap<IpAddr, usize>,
    handshakes: RateLimiter,
    handshakes_of: LruCache<IpAddr, RateLimiter>,
}

/// The slot of one connection, free again when dropped.
pub(super) struct ConnectionPermit {
    places: ConnectionLimits,
    outbound: bool,
    is_reserved: bool,
    neighbourhood: RateLimitSubnet,
}

/// The slot of one inbound handshake, free again when dropped.
pub(super) struct HandshakePermit(ConnectionLimits, RateLimitSubnet);

const HANDSHAKE_RATE: Rate =
    Rate::per_second(NETWORK_HANDSHAKE_BURST as u64, NETWORK_HANDSHAKE_RATE as u64);
const HANDSHAKE_RATE_PER_ADDRESS: Rate =
    Rate::per_second(NETWORK_ADDRESS_HANDSHAKE_BURST as u64, NETWORK_ADDRESS_HANDSHAKE_RATE as u64);

impl ConnectionLimits {
    pub(super) fn new(bounds: &Bounds, ticks: Tick) -> ConnectionLimits {
        let counted = NonZeroUsize::new(NETWORK_ADDRESSES_COUNTED_MAX).unwrap_or(NonZeroUsize::MIN);
        let taken = UsedSlots {
            inbound: 0,
            outbound: 0,
            reserved: [0; 2],
            half_open: 0,
            by_neighbourhood: HashMap::new(),
            half_open_of: HashMap::new(),
            handshakes: RateLimiter::new(HANDSHAKE_RATE, ticks),
            handshakes_of: LruCache::new(counted),
        };
        ConnectionLimits(Arc::new(ConnectionLimitsState {
            bounds: bounds.clone(),
            taken: Mutex::new(taken),
        }))
    }

    /// Judges an Initial packet from this address. `shown`: the address is validated.
    pub(super) fn check_handshake(
        &self,
        from: IpAddr,
        shown: bool,
        ticks: Tick,
    ) -> HandshakeVerdict {
        let bounds = &self.0.bounds;
        let mut taken = self.lock_used_slots();
        let from = rate_limit_subnet(from);
        // An address that may be spoofed is not counted, since that would block its real owner.
        if !shown {
            let easy = taken.half_open < bounds.half_open_easy
                && taken.handshakes.is_over_half_full(ticks);
            if !easy {
                return HandshakeVerdict::ShowAddress;
            }
        }
        if taken.half_open >= bounds.half_open {
            return HandshakeVerdict::Ignore;
        }
        let is_allowed = (!shown || taken.try_count_handshake(from, bounds.per_address, ticks))
            && taken.handshakes.take(ticks);
        if is_allowed { HandshakeVerdict::Welcome } else { HandshakeVerdict::Ignore }
    }

    /// Judges an Initial packet from a validated address at which a preferred node is expected. Handshakes from other
    /// addresses cannot use up its limits.
    pub(super) fn check_expected_handshake(&self, from: IpAddr, ticks: Tick) -> HandshakeVerdict {
        let bounds = &self.0.bounds;
        let mut taken = self.lock_used_slots();
        let is_allowed = taken.half_open < bounds.half_open + NETWORK_RESERVED_HALF_OPEN
            && match rate_limit_subnet(from) {
                // This machine has no limit of its own.
                None => taken.handshakes.take(ticks),
                from => taken.try_count_handshake(from, bounds.per_address, ticks),
            };
        if is_allowed { HandshakeVerdict::Welcome } else { HandshakeVerdict::Ignore }
    }

    /// Takes a reserved slot for a connection, which counts for no other limit; none: all are taken.
    pub(super) fn acquire_reserved_slot(&self, outbound: bool) -> Option<ConnectionPermit> {
        let mut taken = self.lock_used_slots();
        let count = taken.counter_mut(outbound, true);
        if *count >= NETWORK_RESERVED_CONNECTIONS {
            return None;
        }
        *count += 1;
        drop(taken);
        Some(ConnectionPermit {
            places: self.clone(),
            outbound,
            is_reserved: true,
            neighbourhood: None,
        })
    }

    /// Takes a slot for a connection; none: there are too many.
    pub(super) fn acquire_slot(&self, with: IpAddr, outbound: bool) -> Option<ConnectionPermit> {
        let bounds = &self.0.bounds;
        let neighbourhood = rate_limit_subnet(with);
        let mut taken = self.lock_used_slots();
        let (count, most) = if outbound {
            (taken.outbound, bounds.outbound)
        } else {
            (taken.inbound, bounds.inbound)
        };
        if count >= most || !taken.has_capacity_for(neighbourhood, bounds.per_address) {
            return None;
        }
        *taken.counter_mut(outbound, false) += 1;
        if let Some(ip) = neighbourhood {
            *taken.by_neighbourhood.entry(ip).or_default() += 1;
        }
        drop(taken);
        Some(ConnectionPermit { places: self.clone(), outbound, is_reserved: false, neighbourhood })
    }

    /// Takes a slot for a handshake. `from`: its address, if that is validated.
    pub(super) fn begin_handshake(&self, from: Option<IpAddr>) -> HandshakePermit {
        let from = from.and_then(rate_limit_subnet);
        let mut taken = self.lock_used_slots();
        taken.half_open += 1;
        from.into_iter().for_each(|ip| *taken.half_open_of.entry(ip).or_default() += 1);
        drop(taken);
        HandshakePermit(self.clone(), from)
    }

    /// The number of connections and handshakes.
    #[cfg(test)]
    pub(super) fn in_use(&self) -> usize {
        let taken = self.lock_used_slots();
        taken.inbound + taken.outbound + taken.reserved.iter().sum::<usize>() + taken.half_open
    }

    fn lock_used_slots(&self) -> MutexGuard<'_, UsedSlots> {
        lock(&self.0.taken)
    }
}

impl UsedSlots {
    fn has_capacity_for(&self, neighbourhood: RateLimitSubnet, most: usize) -> bool {
        neighbourhood.is_none_or(|ip| self.by_neighbourhood.get(&ip).is_none_or(|n| *n < most))
    }

    /// Counts a handshake of an address, unless it has `most` unfinished handshakes or exceeds its rate.
    fn try_count_handshake(&mut self, from: RateLimitSubnet, most: usize, ticks: Tick) -> bool {
        let Some(from) = from else { return true };
        let fresh = || RateLimiter::new(HANDSHAKE_RATE_PER_ADDRESS, ticks);
        self.half_open_of.get(&from).is_none_or(|count| *count < most.min(NETWORK_PER_ADDRESS_MAX))
            && self.handshakes_of.get_or_insert_mut(from, fresh).take(ticks)
    }

    fn counter_mut(&mut self, outbound: bool, is_reserved: bool) -> &mut usize {
        match (is_reserved, outbound) {
            (true, _) => &mut self.reserved[usize::from(outbound)],
            (false, true) => &mut self.outbound,
            (false, false) => &mut self.inbound,
        }
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        let mut taken = self.places.lock_used_slots();
        *taken.counter_mut(self.outbound, self.is_reserved) -= 1;
        decrement_count(&mut taken.by_neighbourhood, self.neighbourhood);
    }
}

impl Drop for HandshakePermit {
    fn drop(&mut self) {
        let mut taken = self.0.lock_used_slots();
        taken.half_open -= 1;
        decrement_count(&mut taken.half_open_of, self.1);
    }
}

fn decrement_count(counts: &mut HashMap<IpAddr, usize>, of: RateLimitSubnet) {
    let Some(ip) = of else { return };
    if let Some(count) = counts.get_mut(&ip) {
        *count -= 1;
        if *count == 0 {
            counts.remove(&ip);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ip(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    fn places(inbound: usize, per_address: usize) -> ConnectionLimits {
        ConnectionLimits::new(&Bounds { inbound, per_address, ..Bounds::default() }, Tick(0))
    }

    #[test]
    fn an_ipv6_64_counts_as_one_address() {
        let check = |address: &str, expect: Option<&str>| {
            assert_eq!(rate_limit_subnet(ip(address)), expect.map(ip), "{address}");
        };
        check("192.0.2.1", Some("192.0.2.1"));
        check("::ffff:192.0.2.1", Some("192.0.2.1"));
        check("2001:db8:1:2:3:4:5:6", Some("2001:db8:1:2::"));
        check("fe80::1:2", Some("fe80::1:2"));
        check("127.0.0.2", None);
        check("::1", None);
        check("::ffff:127.0.0.1", None);
    }

    /// N6 accepts: as many connections as there may be, in all and with one address.
    /// N6 refuses: one more, until one has gone.
    #[test]
    fn connections_are_limited_in_total_and_per_address() {
        let places = places(3, 2);
        let enter = |address: &str| places.acquire_slot(ip(address), false);
        let here = [enter("192.0.2.1"), enter("192.0.2.1")];
        assert!(here.iter().all(Option::is_some));
        assert!(enter("192.0.2.1").is_none(), "a third of one address");
        let third = enter("192.0.2.2");
        assert!(third.is_some());
        assert!(enter("192.0.2.3").is_none(), "a fourth in all");
        assert!(
            places.acquire_slot(ip("192.0.2.3"), true).is_some(),
            "outbound connections have their own limit"
        );
        drop(here);
        assert!(enter("192.0.2.1").is_some());
        drop(third);
        assert_eq!(places.in_use(), 0);
        assert!(places.lock_used_slots().by_neighbourhood.is_empty());
    }

    #[test]
    fn addresses_are_validated_under_load() {
        let places = places(100, 100);
        assert_eq!(
            places.check_handshake(ip("192.0.2.1"), false, Tick(0)),
            HandshakeVerdict::Welcome
        );
        let easy = Bounds::default().half_open_easy;
        let busy: Vec<HandshakePermit> = (0..easy).map(|_| places.begin_handshake(None)).collect();
        assert_eq!(
            places.check_handshake(ip("192.0.2.1"), false, Tick(0)),
            HandshakeVerdict::ShowAddress
        );
        assert_eq!(
            places.check_handshake(ip("192.0.2.1"), true, Tick(0)),
            HandshakeVerdict::Welcome
        );
        let most = Bounds::default().half_open;
        let more: Vec<HandshakePermit> =
            (easy..most).map(|_| places.begin_handshake(None)).collect();
        assert_eq!(
            places.check_handshake(ip("192.0.2.1"), true, Tick(0)),
            HandshakeVerdict::Ignore
        );
        drop((busy, more));
        assert_eq!(
            places.check_handshake(ip("192.0.2.1"), false, Tick(0)),
            HandshakeVerdict::Welcome
        );
    }

    #[test]
    fn handshakes_from_one_address_do_not_block_others() {
        let places = places(100, 100);
        let knocks = (0..1000).map(|_| places.check_handshake(ip("192.0.2.1"), true, Tick(0)));
        let welcome = knocks.filter(|verdict| *verdict == HandshakeVerdict::Welcome).count();
        assert_eq!(welcome, NETWORK_ADDRESS_HANDSHAKE_BURST as usize);
        assert_eq!(
            places.check_handshake(ip("192.0.2.2"), true, Tick(0)),
            HandshakeVerdict::Welcome
        );
        assert_eq!(
            places.check_handshake(ip("192.0.2.1"), true, Tick(1000)),
            HandshakeVerdict::Welcome
        );
    }

    /// N7 accepts: a handshake from an expected address, during a flood from a thousand addresses.
    /// N7 refuses: a flood from the expected address.
    #[test]
    fn expected_addresses_pass_a_flood() {
        let places = places(100, 100);
        let mut stalled = Vec::new();
        for n in 0..1000u32 {
            let stranger = std::net::Ipv4Addr::from_bits(n + 0x0a00_0000).into();
            if places.check_handshake(stranger, true, Tick(0)) == HandshakeVerdict::Welcome {
                stalled.push(places.begin_handshake(None));
            }
        }
        let friend = ip("192.0.2.1");
        assert_eq!(places.check_handshake(friend, false, Tick(0)), HandshakeVerdict::ShowAddress);
        assert_eq!(places.check_handshake(friend, true, Tick(0)), HandshakeVerdict::Ignore);
        let calls = (0..1000).filter(|_| {
            places.check_expected_handshake(friend, Tick(0)) == HandshakeVerdict::Welcome
        });
        assert_eq!(calls.count(), NETWORK_ADDRESS_HANDSHAKE_BURST as usize);
    }

    #[test]
    fn unfinished_handshakes_are_limited_per_address() {
        let places = places(100, 2);
        let from = ip("192.0.2.1");
        let stalled = [0; 2].map(|_| places.begin_handshake(Some(from)));
        assert_eq!(places.check_handshake(from, true, Tick(0)), HandshakeVerdict::Ignore);
        assert_eq!(places.check_expected_handshake(from, Tick(0)), HandshakeVerdict::Ignore);
        drop(stalled);
        assert_eq!(places.check_handshake(from, true, Tick(0)), HandshakeVerdict::Welcome);
        assert!(places.lock_used_slots().half_open_of.is_empty());
    }

    #[test]
    fn reserved_places_are_limited_and_freed() {
        let places = places(0, 0);
        let reserved: Vec<ConnectionPermit> =
            (0..1000).map_while(|_| places.acquire_reserved_slot(false)).collect();
        assert_eq!(reserved.len(), NETWORK_RESERVED_CONNECTIONS);
        assert!(places.acquire_reserved_slot(true).is_some(), "each direction has its own");
        drop(reserved);
        assert_eq!(places.in_use(), 0);
    }

    #[test]
    fn counted_addresses_are_limited() {
        let places = places(100, 100);
        for n in 0..10_000u32 {
            places.check_handshake(
                std::net::Ipv4Addr::from_bits(n + 0x0a00_0000).into(),
                true,
                Tick(u64::from(n)),
            );
        }
        assert_eq!(places.lock_used_slots().handshakes_of.len(), NETWORK_ADDRESSES_COUNTED_MAX);
    }
}
