//! Quotas by the key and the address of a sender.

use std::{fmt, net::IpAddr};

use imbl::OrdMap;

use crate::{key::PublicKey, util::octets};

/// The source of something that waits, for quotas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// This machine's control socket. It has no address to count by, and a user who may write to it
    /// could as well remove what waits. Only the quota of the key and the container's size limit it.
    Local,
    /// A peer's address.
    Address(IpAddr),
}

/// The places that one sender may occupy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SenderQuotas {
    pub per_key: usize,
    pub per_address: usize,
}

/// The quota that is used up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OverQuota {
    Key,
    Address,
}

/// The occupied places, by key and address.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QuotaUsage {
    keys: OrdMap<PublicKey, usize>,
    addresses: OrdMap<IpAddr, usize>,
}

impl Source {
    /// The part of the address that quotas count by: all of IPv4, or the /64 that an IPv6 customer
    /// gets.
    pub fn group(self) -> Option<IpAddr> {
        match self {
            Source::Local => None,
            Source::Address(address) => Some(match address.to_canonical() {
                IpAddr::V6(address) => IpAddr::V6((address.to_bits() >> 64 << 64).into()),
                address => address,
            }),
        }
    }

    /// The octets of the address; none for this machine.
    pub fn octets(self) -> Vec<u8> {
        match self {
            Source::Local => Vec::new(),
            Source::Address(address) => octets::from_ip(address),
        }
    }

    /// Reads such octets. `None` if they are no address.
    pub fn read(octets: &[u8]) -> Option<Source> {
        if octets.is_empty() {
            Some(Source::Local)
        } else {
            octets::to_ip(octets).map(Source::Address)
        }
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Source::Local => f.write_str("local"),
            Source::Address(address) => address.fmt(f),
        }
    }
}

impl SenderQuotas {
    /// A quarter of the free places for each sender. So there is always space for another one, without removing what
    /// waits (dynamic thresholds, Choudhury and Hahne 1998).
    pub fn from_free_slots(free: usize) -> SenderQuotas {
        SenderQuotas { per_key: free / 4, per_address: free / 4 }
    }
}

impl QuotaUsage {
    /// Counts something that waits in so many places.
    pub fn add(&mut self, key: &PublicKey, source: Source, places: usize) {
        *self.keys.entry(*key).or_default() += places;
        if let Some(group) = source.group() {
            *self.addresses.entry(group).or_default() += places;
        }
    }

    /// Counts it no longer.
    pub fn remove(&mut self, key: &PublicKey, source: Source, places: usize) {
        free(&mut self.keys, key, places);
        source.group().inspect(|group| free(&mut self.addresses, group, places));
    }

    /// Checks whether a sender may occupy one more place.
    ///
    /// # Errors
    /// The quota that is used up.
    pub fn check(
        &self,
        shares: SenderQuotas,
        key: &PublicKey,
        source: Source,
    ) -> Result<(), OverQuota> {
        if self.keys.get(key).copied().unwrap_or_default() >= shares.per_key {
            return Err(OverQuota::Key);
        }
        let from_there = source.group().and_then(|group| self.addresses.get(&group).copied());
        if from_there.unwrap_or_default() >= shares.per_address && source.group().is_some() {
            return Err(OverQuota::Address);
        }
        Ok(())
    }
}

fn free<K: Ord + Clone>(counts: &mut OrdMap<K, usize>, key: &K, places: usize) {
    match counts.get_mut(key) {
        Some(count) if *count > places => *count -= places,
        _ => drop(counts.remove(key)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::SecretKey;

    fn key(n: u8) -> PublicKey {
        SecretKey::from_seed(&[n; 32]).public()
    }

    #[test]
    fn an_address_is_all_of_ipv4_or_64_bits_of_ipv6() {
        let group = |text: &str| Source::Address(text.parse().unwrap()).group().unwrap();
        assert_ne!(group("192.0.2.1"), group("192.0.2.2"));
        assert_eq!(group("192.0.2.1"), group("::ffff:192.0.2.1"));
        assert_eq!(group("2001:db8:1:2::1"), group("2001:db8:1:2:ffff::"));
        assert_ne!(group("2001:db8:1:2::1"), group("2001:db8:1:3::1"));
        assert_eq!(Source::Local.group(), None);
        for source in [Source::Local, Source::Address("192.0.2.1".parse().unwrap())] {
            assert_eq!(Source::read(&source.octets()), Some(source));
        }
        assert_eq!(Source::read(&[1; 5]), None);
    }

    /// A flood of one sender leaves places for all who come later.
    #[test]
    fn every_sender_finds_a_free_place() {
        const PLACES: usize = 1024;
        let mut tally = QuotaUsage::default();
        let mut taken = Vec::new();
        for sender in 0..10 {
            let source = Source::Address([192, 0, 2, sender].into());
            let before = taken.len();
            while tally
                .check(SenderQuotas::from_free_slots(PLACES - taken.len()), &key(sender), source)
                .is_ok()
            {
                tally.add(&key(sender), source, 1);
                taken.push((key(sender), source));
            }
            assert!(taken.len() > before + 10, "sender {sender} got {}", taken.len() - before);
        }
        assert!(taken.len() < PLACES);
        let shares = SenderQuotas::from_free_slots(PLACES - taken.len());
        let first = taken[0].1;
        assert_eq!(tally.check(shares, &key(99), first), Err(OverQuota::Address));
        assert_eq!(tally.check(shares, &key(0), Source::Local), Err(OverQuota::Key));
        taken.iter().for_each(|(key, source)| tally.remove(key, *source, 1));
        assert_eq!(tally, QuotaUsage::default());
    }
}
