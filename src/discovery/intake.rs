//! Admits beacons from the local network, with limits on signature checks and remembered nodes (D2, N6).
//!
//! The limits keep a machine on that network from exhausting this node. The time is an argument.

use std::{collections::BTreeMap, net::IpAddr};

use djdns_base::{
    id::Id,
    key::PublicKey,
    time::{Tick, Timestamp},
    util::rate_limiter::{Rate, RateLimiter},
};
use djdns_beacon::{Beacon, limits::*};

use crate::limits::*;

/// Signature checks for all sources together, and for one source.
const SIGNATURE_CHECK_RATE: Rate =
    Rate::per_second(LAN_CHECKED_PER_SECOND_MAX, LAN_CHECKED_PER_SECOND_MAX);
const SIGNATURE_CHECK_RATE_PER_SOURCE: Rate =
    Rate::per_second(LAN_CHECKED_PER_SOURCE_MAX, LAN_CHECKED_PER_SOURCE_MAX);

/// The recently received beacons, and the rate limits of signature checks.
pub(crate) struct BeaconIntake {
    me: PublicKey,
    /// By the hash of the beacon, so that the signature of a known beacon is not checked again.
    heard: BTreeMap<Id, KnownBeacon>,
    sources: BTreeMap<IpAddr, RateLimiter>,
    all_sources: RateLimiter,
}

struct KnownBeacon {
    beacon: Beacon,
    /// When it came last, and when it was last reported.
    at: Tick,
    reported_at: Tick,
}

/// The result of [`BeaconIntake::receive_beacon`].
#[derive(Debug, PartialEq)]
pub(crate) enum IntakeOutcome {
    /// Not a beacon, or one that is expired, outdated, or above the rate limit.
    Refused,
    /// A beacon with this node's own key: its own one, or that of a copy of the node.
    Own(Beacon),
    /// A known beacon, returned again if the last report is long ago.
    Known(Option<Beacon>),
    /// The beacon of a new node, or a new beacon of a known one.
    New(Beacon),
}

impl BeaconIntake {
    pub(crate) fn new(me: PublicKey) -> BeaconIntake {
        let all_sources = RateLimiter::new(SIGNATURE_CHECK_RATE, Tick::START);
        BeaconIntake { me, heard: BTreeMap::new(), sources: BTreeMap::new(), all_sources }
    }

    /// The number of remembered nodes.
    pub(crate) fn len(&self) -> usize {
        self.heard.len()
    }

    /// Takes the bytes of a beacon. `source` is the sender, if known. `now` is in seconds since 1970, `ticks` in
    /// milliseconds.
    pub(crate) fn receive_beacon(
        &mut self,
        bytes: &[u8],
        source: Option<IpAddr>,
        now: Timestamp,
        ticks: Tick,
    ) -> IntakeOutcome {
        if bytes.len() > BEACON_BYTES_MAX {
            return IntakeOutcome::Refused;
        }
        let digest = Id::hash(&[bytes]);
        if let Some(heard) = self.heard.get_mut(&digest) {
            return heard.on_received_again(now, ticks);
        }
        if !self.allow_signature_check(source, ticks) {
            return IntakeOutcome::Refused;
        }
        match Beacon::admit(bytes) {
            Ok(beacon) if beacon.key() == self.me => IntakeOutcome::Own(beacon),
            Ok(beacon) if !beacon.is_expired(now.0) => {
                self.store_beacon(digest, beacon, now, ticks)
            }
            _ => IntakeOutcome::Refused,
        }
    }

    /// Remembers a beacon in place of an older one of its node. If there are too many, the one that came longest ago is
    /// forgotten.
    fn store_beacon(
        &mut self,
        digest: Id,
        beacon: Beacon,
        now: Timestamp,
        ticks: Tick,
    ) -> IntakeOutcome {
        // A beacon dated too far ahead, by a clock that was wrong once, does not outrank a valid one.
        let rank = |beacon: &Beacon| (beacon.check_time(now.0).is_ok(), beacon.expires());
        let same = self.heard.iter().find(|(_, heard)| heard.beacon.key() == beacon.key());
        let same = same.map(|(digest, heard)| (*digest, rank(&heard.beacon)));
        if let Some((old, held)) = same {
            // An outdated beacon was sent again.
            if held > rank(&beacon) {
                return IntakeOutcome::Refused;
            }
            self.heard.remove(&old);
        }
        if self.heard.len() >= LAN_NEIGHBOURS_MAX {
            let oldest = self.heard.iter().min_by_key(|(_, heard)| heard.at);
            let oldest = oldest.map(|(digest, _)| *digest);
            oldest.and_then(|oldest| self.heard.remove(&oldest));
        }
        self.heard
            .insert(digest, KnownBeacon { beacon: beacon.clone(), at: ticks, reported_at: ticks });
        IntakeOutcome::New(beacon)
    }

    /// Whether the limits of this source and of all sources allow one more signature check.
    fn allow_signature_check(&mut self, source: Option<IpAddr>, ticks: Tick) -> bool {
        let Some(source) = source else {
            return self.all_sources.take(ticks);
        };
        if !self.sources.contains_key(&source) && self.sources.len() >= LAN_SOURCES_MAX {
            let oldest = self.sources.iter().min_by_key(|(_, limiter)| limiter.last_used());
            let oldest = oldest.map(|(source, _)| *source);
            oldest.and_then(|oldest| self.sources.remove(&oldest));
        }
        let full = RateLimiter::new(SIGNATURE_CHECK_RATE_PER_SOURCE, ticks);
        let limiter = self.sources.entry(source).or_insert(full);
        limiter.take(ticks) && self.all_sources.take(ticks)
    }
}

impl KnownBeacon {
    fn on_received_again(&mut self, now: Timestamp, ticks: Tick) -> IntakeOutcome {
        if self.beacon.is_expired(now.0) {
            return IntakeOutcome::Refused;
        }
        self.at = ticks;
        let is_due = ticks >= self.reported_at + LAN_TOLD_AGAIN;
        if is_due {
            self.reported_at = ticks;
        }
        IntakeOutcome::Known(is_due.then(|| self.beacon.clone()))
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn key(n: u32) -> SecretKey {
        let mut seed = [0; 32];
        seed[..4].copy_from_slice(&n.to_be_bytes());
        SecretKey::from_seed(&seed)
    }

    fn beacon(n: u32, expires: u64) -> Beacon {
        Beacon::sign(&key(n), &["192.0.2.1:31415".parse().unwrap()], expires).unwrap()
    }

    fn intake() -> BeaconIntake {
        BeaconIntake::new(key(0).public())
    }

    /// D2 accepts: a signed beacon of another node, and a newer one of the same node.
    /// D2 refuses: malformed, expired and outdated beacons, and this node's own.
    #[test]
    fn new_and_changed_beacons_are_reported() {
        let mut intake = intake();
        let first = beacon(1, 1000);
        let newer = beacon(1, 2000);
        let mut check = |bytes: &[u8], now, ticks, expect| {
            assert_eq!(intake.receive_beacon(bytes, None, now, ticks), expect);
        };
        check(first.bytes(), Timestamp(0), Tick(0), IntakeOutcome::New(first.clone()));
        check(first.bytes(), Timestamp(0), Tick(1), IntakeOutcome::Known(None));
        let later = LAN_TOLD_AGAIN.as_millis() as u64;
        check(first.bytes(), Timestamp(0), Tick(later), IntakeOutcome::Known(Some(first.clone())));
        check(newer.bytes(), Timestamp(0), Tick(later), IntakeOutcome::New(newer.clone()));
        check(first.bytes(), Timestamp(0), Tick(later), IntakeOutcome::Refused);
        check(newer.bytes(), Timestamp(2000), Tick(later), IntakeOutcome::Refused);
        check(beacon(2, 1000).bytes(), Timestamp(2000), Tick(later), IntakeOutcome::Refused);
        check(
            beacon(0, 1000).bytes(),
            Timestamp(0),
            Tick(later),
            IntakeOutcome::Own(beacon(0, 1000)),
        );
        check(b"", Timestamp(0), Tick(later), IntakeOutcome::Refused);
        check(&[0; BEACON_BYTES_MAX + 1], Timestamp(0), Tick(later), IntakeOutcome::Refused);
        let mut forged = beacon(3, 1000).bytes().to_vec();
        *forged.last_mut().unwrap() ^= 1;
        check(&forged, Timestamp(0), Tick(later), IntakeOutcome::Refused);
    }

    #[test]
    fn the_oldest_of_too_many_nodes_is_forgotten() {
        let mut intake = intake();
        let most = LAN_NEIGHBOURS_MAX as u32;
        for n in 1..=most + 1 {
            let beacon = beacon(n, 1000);
            let ticks = u64::from(n) * 1000;
            assert_eq!(
                intake.receive_beacon(beacon.bytes(), None, Timestamp(0), Tick(ticks)),
                IntakeOutcome::New(beacon)
            );
            assert_eq!(intake.len(), LAN_NEIGHBOURS_MAX.min(n as usize));
        }
        let ticks = u64::from(most) * 2000;
        assert_eq!(
            intake.receive_beacon(beacon(2, 1000).bytes(), None, Timestamp(0), Tick(ticks)),
            { IntakeOutcome::Known(Some(beacon(2, 1000))) }
        );
        assert_eq!(
            intake.receive_beacon(beacon(1, 1000).bytes(), None, Timestamp(0), Tick(ticks)),
            { IntakeOutcome::New(beacon(1, 1000)) }
        );
    }

    #[test]
    fn signature_checks_are_limited_per_source() {
        let mut intake = intake();
        let loud = "192.0.2.66".parse().ok();
        let quiet = "192.0.2.7".parse().ok();
        let share = LAN_CHECKED_PER_SOURCE_MAX;
        let taken = |intake: &mut BeaconIntake, n, source, ticks| {
            intake.receive_beacon(beacon(n, 1000).bytes(), source, Timestamp(0), ticks)
                != IntakeOutcome::Refused
        };
        let count = (1..1000).filter(|n| taken(&mut intake, *n, loud, Tick(0))).count();
        assert_eq!(count as u64, share);
        assert!(taken(&mut intake, 1001, quiet, Tick(0)));
        // Malformed beacons count as well.
        let mut garbage = |n: u8| intake.receive_beacon(&[n; 100], quiet, Timestamp(0), Tick(0));
        assert!((0..200).all(|n| garbage(n) == IntakeOutcome::Refused));
        assert!(!taken(&mut intake, 1002, quiet, Tick(0)));
        assert!(taken(&mut intake, 1002, quiet, Tick(1000)));
    }

    #[test]
    fn signature_checks_are_limited_in_total() {
        let mut intake = intake();
        let garbage = |intake: &mut BeaconIntake, n: u32| {
            intake.receive_beacon(
                &n.to_be_bytes(),
                Some(IpAddr::from(n.to_be_bytes())),
                Timestamp(0),
                Tick(0),
            )
        };
        (0..10_000).for_each(|n| assert_eq!(garbage(&mut intake, n), IntakeOutcome::Refused));
        assert_eq!(intake.sources.len(), LAN_SOURCES_MAX);
        let honest = beacon(1, 1000);
        let source = "192.0.2.7".parse().ok();
        assert_eq!(
            intake.receive_beacon(honest.bytes(), source, Timestamp(0), Tick(0)),
            IntakeOutcome::Refused
        );
        assert_eq!(
            intake.receive_beacon(honest.bytes(), source, Timestamp(0), Tick(1000)),
            IntakeOutcome::New(honest)
        );
    }
}
