//! Caches checked beacons, so that each text costs only one signature check.
//!
//! It does not check their expiry.

use std::collections::HashMap;

use djdns_base::limits::PRESENCE_BEACON_BYTES_MAX;

use super::{Beacon, Code};
use crate::limits::BEACON_TEXTS_KEPT_MAX;

/// The results for the last texts read, at most [`BEACON_TEXTS_KEPT_MAX`].
#[derive(Debug, Default)]
pub struct BeaconCache {
    /// Texts read since the last turn, and those from before it, which the next turn removes.
    recent: HashMap<Box<str>, Option<Beacon>>,
    earlier: HashMap<Box<str>, Option<Beacon>>,
    read: u64,
    /// Seconds since 1970 (UTC), if known.
    now: Option<u64>,
}

impl BeaconCache {
    /// Sets the time by which [`BeaconCache::rank_beacon`] judges.
    pub fn set_time(&mut self, now: u64) {
        self.now = Some(now);
    }

    /// Orders the beacons of one node: the latest expiry is best, unless only a wrong clock explains it (D6).
    pub(crate) fn rank_beacon(&self, beacon: &Beacon) -> (bool, u64) {
        (!self.now.is_some_and(|now| beacon.is_too_far_ahead(now)), beacon.expires())
    }

    /// The long beacon in a text; `None` when it is not one.
    pub fn read(&mut self, text: &str) -> Option<Beacon> {
        let text = text.trim();
        if !text.contains('/') || text.len() > PRESENCE_BEACON_BYTES_MAX {
            return None;
        }
        if let Some(known) = self.recent.get(text) {
            return known.clone();
        }
        let known = self.earlier.remove(text).unwrap_or_else(|| {
            self.read += 1;
            match text.parse() {
                Ok(Code::Long(beacon)) => Some(beacon),
                _ => None,
            }
        });
        self.cache_result(text, known.clone());
        known
    }

    fn cache_result(&mut self, text: &str, known: Option<Beacon>) {
        if self.recent.len() >= BEACON_TEXTS_KEPT_MAX / 2 {
            self.earlier = std::mem::take(&mut self.recent);
        }
        self.recent.insert(text.into(), known);
    }

    /// The number of texts read, each of which may have cost a signature check.
    #[cfg(test)]
    pub(crate) fn read_count(&self) -> u64 {
        self.read
    }

    /// The number of cached texts.
    #[cfg(test)]
    pub fn kept(&self) -> usize {
        self.recent.len() + self.earlier.len()
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn code(expires: u64) -> String {
        let key = SecretKey::from_seed(&[1; 32]);
        Beacon::sign(&key, &["192.0.2.1:31415".parse().unwrap()], expires).unwrap().to_string()
    }

    #[test]
    fn a_beacon_of_a_wrong_clock_ranks_last() {
        let mut verified = BeaconCache::default();
        verified.set_time(1000);
        let [expired, valid, ahead] =
            [9, 2000, 1 << 32].map(|at| verified.read(&code(at)).unwrap());
        assert!([ahead, expired, valid].map(|beacon| verified.rank_beacon(&beacon)).is_sorted());
    }

    #[test]
    fn a_text_is_read_once_whatever_it_is() {
        let mut verified = BeaconCache::default();
        let good = code(9);
        let forged = code(9).replace("/", "/A");
        for _ in 0..3 {
            assert_eq!(verified.read(&good).map(|beacon| beacon.expires()), Some(9));
            assert_eq!(verified.read(&forged), None);
            assert_eq!(verified.read("DMCT:0.5428:31415:a3f2c8b9"), None);
        }
        assert_eq!((verified.read_count(), verified.kept()), (2, 2));
        assert_eq!(verified.read(&format!("/{}", "x".repeat(PRESENCE_BEACON_BYTES_MAX))), None);
        assert_eq!(verified.kept(), 2, "what is too long for a beacon is not kept");
    }

    #[test]
    fn the_cache_is_bounded_and_keeps_texts_in_use() {
        let mut verified = BeaconCache::default();
        let often = code(9);
        for n in 0..3 * BEACON_TEXTS_KEPT_MAX {
            assert!(verified.read(&often).is_some());
            verified.read(&format!("/{n}"));
            assert!(verified.kept() <= BEACON_TEXTS_KEPT_MAX, "{n}");
        }
        assert_eq!(verified.read_count(), 3 * BEACON_TEXTS_KEPT_MAX as u64 + 1);
        // Pages with as many texts as are read, one after the other.
        let mut page = || {
            let before = verified.read_count();
            (0..BEACON_TEXTS_KEPT_MAX / 2).for_each(|n| drop(verified.read(&format!("/page {n}"))));
            verified.read_count() - before
        };
        assert_eq!((page(), page()), (BEACON_TEXTS_KEPT_MAX as u64 / 2, 0));
    }
}
