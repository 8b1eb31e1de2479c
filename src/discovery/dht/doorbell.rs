//! The keys of doorbells, under which callers announce themselves to a node that lets no connection in (D8).

use std::net::Ipv4Addr;

use djdns_base::id::Id;

use super::routing::DhtKey;
use crate::limits::{DOORBELL_RING_FUTURE_MARGIN, DOORBELL_RING_PAST_MARGIN, DOORBELL_WINDOW};

const WINDOWS_PER_HOUR: u64 = 3600 / DOORBELL_WINDOW.as_secs();

/// The key that nodes at this public address poll at this time, in seconds since 1970.
///
/// Only its last octet changes within an hour, so that the same DHT nodes store it and polling needs no lookup.
pub fn key_to_poll(ip: Ipv4Addr, unix: u64) -> DhtKey {
    let window = unix / DOORBELL_WINDOW.as_secs();
    let hour = window / WINDOWS_PER_HOUR;
    let hash = Id::hash(&[b"djdns/1/dht/call/", &ip.octets(), &hour.to_be_bytes()]);
    let mut key: DhtKey = std::array::from_fn(|n| hash.as_bytes()[n]);
    key[19] = (window % WINDOWS_PER_HOUR) as u8;
    key
}

/// The one or two keys under which a caller announces itself at this time.
pub fn keys_to_announce(ip: Ipv4Addr, unix: u64) -> Vec<DhtKey> {
    let times = [
        unix.saturating_sub(DOORBELL_RING_PAST_MARGIN.as_secs()),
        unix + DOORBELL_RING_FUTURE_MARGIN.as_secs(),
    ];
    let mut keys = times.map(|time| key_to_poll(ip, time)).to_vec();
    keys.dedup();
    keys
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::DOORBELL_POLL_INTERVAL;

    const IP: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 7);

    /// D8 accepts: a ring, if the clocks differ by up to 30 s.
    #[test]
    fn a_ring_is_heard_at_the_next_poll() {
        for rung in 3400..3800 {
            let keys = keys_to_announce(IP, rung);
            for polled in rung - 30..=rung + 30 + DOORBELL_POLL_INTERVAL.as_secs() {
                assert!(keys.contains(&key_to_poll(IP, polled)), "{rung} {polled}");
            }
            assert!(!keys.contains(&key_to_poll(IP, rung + 240)));
        }
    }

    #[test]
    fn keys_of_one_hour_are_neighbours() {
        assert_eq!(key_to_poll(IP, 3600)[..19], key_to_poll(IP, 7199)[..19]);
        assert_ne!(key_to_poll(IP, 3600)[..8], key_to_poll(IP, 7200)[..8]);
        assert_ne!(key_to_poll(IP, 3600)[..8], key_to_poll([192, 0, 2, 8].into(), 3600)[..8]);
    }
}
