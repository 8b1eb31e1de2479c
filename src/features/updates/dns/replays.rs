//! Remembers the signatures of recent updates, so that no update is applied twice (U3).
//!
//! A signature is valid for minutes, and anyone who saw the message can send it again. Each credential has a window: the
//! signatures of its last seconds, and a floor below which every signature time counts as seen. After a restart the
//! floor is above the newest time on disk. The time is an argument, in seconds since 1970.

use std::{collections::BTreeMap, net::IpAddr};

use djdns_base::{id::Id, time::Timestamp};
use djdns_dns::limits::TSIG_FUDGE;
use djdns_page::name::Name;

use crate::{
    UpdateRefusal,
    limits::{
        UPDATE_KEYS_MAX, UPDATE_REORDERING_WINDOW, UPDATE_RETRANSMISSION_WINDOW,
        UPDATE_SIGNATURES_MAX,
    },
    store::SignatureTimeMark,
};

/// The sender's address, and its port if the message came over UDP.
pub(crate) type SenderAddress = (IpAddr, Option<u16>);

/// A valid signature.
pub(super) struct UpdateSignature {
    /// A hash of the key's name.
    key: u64,
    stamp: SignatureFingerprint,
}

/// The time of a signature, and the start of its MAC.
type SignatureFingerprint = (Timestamp, [u8; 16]);

/// The server's verdict on a signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReplayVerdict {
    New,
    /// The client has not received the response. It gets the same one again.
    Retransmission,
    Replay,
    /// Too many credentials are in use.
    Full,
}

/// The windows of all credentials. The index of a window is its slot on disk.
pub(super) struct ReplayGuard {
    windows: Vec<ReplayWindow>,
}

#[derive(Default)]
struct ReplayWindow {
    key: u64,
    /// Earlier signature times are refused.
    floor: Timestamp,
    /// The newest signature time.
    newest: Timestamp,
    /// The newest time that is written to the file.
    written: Timestamp,
    /// The newest time that is synced to disk.
    synced: Timestamp,
    /// `Some` for updates over UDP, which may be retransmitted.
    seen: BTreeMap<SignatureFingerprint, Option<Box<LastUdpUpdate>>>,
    /// The signature that was admitted last.
    last: SignatureFingerprint,
}

struct LastUdpUpdate {
    source: SenderAddress,
    received: Timestamp,
    /// `None` while the update is being applied.
    result: Option<Result<(), UpdateRefusal>>,
}

impl UpdateSignature {
    pub(super) fn new(key: &Name, time: Timestamp, mac: &[u8]) -> UpdateSignature {
        let hash = Id::hash(&[key.wire()]);
        let key = hash.as_bytes().first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes));
        UpdateSignature { key, stamp: (time, mac.first_chunk().copied().unwrap_or_default()) }
    }
}

impl ReplayWindow {
    /// Drops the signatures before `floor`, and refuses their times from now on.
    fn raise_floor(&mut self, floor: Timestamp) {
        if floor > self.floor {
            self.floor = floor;
            self.seen = self.seen.split_off(&(floor, [0; 16]));
        }
    }

    /// Whether the window protects nothing: its signatures have expired, or were accepted while the clock was far ahead.
    fn is_obsolete(&self, now: Timestamp) -> bool {
        self.newest.abs_diff(now) > 2 * TSIG_FUDGE
    }
}

impl ReplayGuard {
    /// Starts with the marks on disk, which are in the order of their slots.
    pub(super) fn new(marks: &[SignatureTimeMark]) -> ReplayGuard {
        let window = |&SignatureTimeMark { key, time, .. }: &SignatureTimeMark| ReplayWindow {
            key,
            floor: time.next(),
            newest: time,
            written: time,
            ..ReplayWindow::default()
        };
        ReplayGuard { windows: marks.iter().map(window).collect() }
    }

    /// Classifies a signature, and remembers it if it is new.
    pub(super) fn classify_and_record(
        &mut self,
        signature: &UpdateSignature,
        source: SenderAddress,
        now: Timestamp,
    ) -> ReplayVerdict {
        let Some(slot) = self.find_or_allocate_slot(signature.key, now) else {
            return ReplayVerdict::Full;
        };
        let window = &mut self.windows[slot];
        let stamp = signature.stamp;
        match window.seen.get(&stamp) {
            None if stamp.0 >= window.floor => {}
            // A client may retry from another port or over TCP, but then it has sent no other update in between.
            Some(Some(first))
                if first.source.0 == source.0
                    && (first.source.1 == source.1 || window.last == stamp)
                    && first.received.abs_diff(now) <= UPDATE_RETRANSMISSION_WINDOW =>
            {
                return ReplayVerdict::Retransmission;
            }
            _ => return ReplayVerdict::Replay,
        }
        let datagram =
            source.1.map(|_| Box::new(LastUdpUpdate { source, received: now, result: None }));
        window.seen.insert(stamp, datagram);
        (window.last, window.newest) = (stamp, window.newest.max(stamp.0));
        window.raise_floor(window.newest - UPDATE_REORDERING_WINDOW);
        self.evict_oldest_signatures();
        ReplayVerdict::New
    }

    /// The slot of a key. A key without one gets an obsolete slot, or a new one.
    fn find_or_allocate_slot(&mut self, key: u64, now: Timestamp) -> Option<usize> {
        let own = self.find_slot(key);
        if own.is_some_and(|slot| !self.windows[slot].is_obsolete(now)) {
            return own;
        }
        let obsolete = || self.windows.iter().position(|window| window.is_obsolete(now));
        let slot = own.or_else(obsolete).unwrap_or(self.windows.len());
        let window = ReplayWindow { key, ..ReplayWindow::default() };
        match self.windows.get_mut(slot) {
            Some(old) => *old = window,
            None if slot < UPDATE_KEYS_MAX => self.windows.push(window),
            None => return None,
        }
        Some(slot)
    }

    fn find_slot(&self, key: u64) -> Option<usize> {
        self.windows.iter().position(|window| window.key == key)
    }

    /// Keeps the limit of signatures: the credential with the most loses its oldest second.
    fn evict_oldest_signatures(&mut self) {
        if self.windows.iter().map(|window| window.seen.len()).sum::<usize>()
            > UPDATE_SIGNATURES_MAX
            && let Some(largest) = self.windows.iter_mut().max_by_key(|window| window.seen.len())
            && let Some(&(oldest, _)) = largest.seen.keys().next()
        {
            largest.raise_floor(oldest.next());
        }
    }

    /// Keeps the result of an update for its retransmissions.
    pub(super) fn record_result(
        &mut self,
        signature: &UpdateSignature,
        result: &Result<(), UpdateRefusal>,
    ) {
        let window = self.windows.iter_mut().find(|window| window.key == signature.key);
        if let Some(Some(datagram)) =
            window.and_then(|window| window.seen.get_mut(&signature.stamp))
        {
            datagram.result = Some(result.clone());
        }
    }

    /// The result for a retransmission. `None` while the update is being applied.
    pub(super) fn cached_result(
        &self,
        signature: &UpdateSignature,
    ) -> Option<Result<(), UpdateRefusal>> {
        let window = self.find_slot(signature.key).map(|slot| &self.windows[slot]);
        match window.and_then(|window| window.seen.get(&signature.stamp)) {
            Some(Some(datagram)) => datagram.result.clone(),
            // It was dropped while the retransmission waited.
            _ => Some(Err(UpdateRefusal::Busy)),
        }
    }

    /// The mark that has to be written before this update is applied, if the file does not cover it yet.
    pub(super) fn mark_to_write(&self, signature: &UpdateSignature) -> Option<SignatureTimeMark> {
        let slot = self.find_slot(signature.key)?;
        let ReplayWindow { key, newest, written, .. } = self.windows[slot];
        (written < signature.stamp.0).then_some(SignatureTimeMark { slot, key, time: newest })
    }

    /// The written mark, if it has to be synced for this update.
    pub(super) fn mark_to_sync(&self, signature: &UpdateSignature) -> Option<SignatureTimeMark> {
        let slot = self.find_slot(signature.key)?;
        let ReplayWindow { key, written, synced, .. } = self.windows[slot];
        (synced < signature.stamp.0).then_some(SignatureTimeMark { slot, key, time: written })
    }

    pub(super) fn on_mark_written(&mut self, mark: &SignatureTimeMark) {
        if let Some(window) =
            self.windows.get_mut(mark.slot).filter(|window| window.key == mark.key)
        {
            window.written = mark.time;
        }
    }

    pub(super) fn on_mark_synced(&mut self, mark: &SignatureTimeMark) {
        if let Some(window) =
            self.windows.get_mut(mark.slot).filter(|window| window.key == mark.key)
        {
            window.synced = window.synced.max(mark.time);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{ReplayVerdict::*, *};

    const NOW: u64 = 1_700_000_000;
    const HOME: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(192, 0, 2, 1));
    const TCP: SenderAddress = (HOME, None);

    fn signature(key: &str, time: u64, mac: u128) -> UpdateSignature {
        UpdateSignature::new(&Name::parse(key).unwrap(), Timestamp(time), &mac.to_be_bytes())
    }

    #[test]
    fn a_retransmission_differs_from_a_replay() {
        let mut replays = ReplayGuard::new(&[]);
        let mut check = |mac, source, now, expect| {
            assert_eq!(
                replays.classify_and_record(&signature("k", NOW, mac), source, Timestamp(now)),
                expect,
                "{source:?}"
            );
        };
        let udp = |port| (HOME, Some(port));
        check(1, udp(7), NOW, New);
        check(1, udp(7), NOW + 3, Retransmission);
        check(1, udp(8), NOW + 3, Retransmission);
        check(1, TCP, NOW + 3, Retransmission);
        check(1, ([192, 0, 2, 9].into(), Some(7)), NOW, Replay);
        check(2, TCP, NOW, New);
        check(2, TCP, NOW, Replay);
        check(1, udp(7), NOW + 6, Retransmission);
        check(1, udp(8), NOW + 6, Replay);
        check(1, udp(7), NOW + 1 + UPDATE_RETRANSMISSION_WINDOW.as_secs(), Replay);
    }

    #[test]
    fn each_key_has_its_own_floor() {
        let mut replays = ReplayGuard::new(&[]);
        let mut admit = |key, time, mac| {
            replays.classify_and_record(&signature(key, time, mac), TCP, Timestamp(NOW))
        };
        let oldest = NOW - UPDATE_REORDERING_WINDOW.as_secs();
        assert_eq!(admit("a", NOW, 1), New);
        assert_eq!(admit("a", oldest, 2), New);
        assert_eq!(admit("a", oldest - 1, 3), Replay);
        assert_eq!(admit("b", NOW - 200, 1), New);
    }

    #[test]
    fn a_wrong_clock_does_not_block_a_key_forever() {
        let mut replays = ReplayGuard::new(&[]);
        let future = NOW + 86_400;
        assert_eq!(
            replays.classify_and_record(&signature("k", future, 1), TCP, Timestamp(future)),
            New
        );
        let mark = replays.mark_to_write(&signature("k", future, 1)).unwrap();
        let mut replays = ReplayGuard::new(&[mark]);
        assert_eq!(replays.classify_and_record(&signature("k", NOW, 2), TCP, Timestamp(NOW)), New);
        assert_eq!(
            replays.mark_to_write(&signature("k", NOW, 2)),
            Some(SignatureTimeMark { time: Timestamp(NOW), ..mark })
        );
    }

    #[test]
    fn a_flood_is_bounded_and_forgets_no_replay() {
        let mut replays = ReplayGuard::new(&[]);
        assert_eq!(
            replays.classify_and_record(&signature("quiet", NOW - 5, 0), TCP, Timestamp(NOW)),
            New
        );
        let key = signature("flood", 0, 0).key;
        let flood = |n: usize| {
            let time = NOW + (n * 3 / UPDATE_SIGNATURES_MAX) as u64;
            UpdateSignature { key, stamp: (Timestamp(time), (n as u128).to_be_bytes()) }
        };
        for n in 0..UPDATE_SIGNATURES_MAX + 100 {
            assert_eq!(replays.classify_and_record(&flood(n), TCP, Timestamp(NOW)), New);
        }
        let kept: usize = replays.windows.iter().map(|window| window.seen.len()).sum();
        assert!(kept <= UPDATE_SIGNATURES_MAX, "{kept}");
        assert_eq!(replays.classify_and_record(&flood(0), TCP, Timestamp(NOW)), Replay);
        assert_eq!(
            replays.classify_and_record(&signature("quiet", NOW - 5, 1), TCP, Timestamp(NOW)),
            New
        );
    }

    #[test]
    fn slots_of_expired_keys_are_reused() {
        let marks = (0..UPDATE_KEYS_MAX).map(|slot| SignatureTimeMark {
            slot,
            key: slot as u64,
            time: Timestamp(NOW),
        });
        let mut replays = ReplayGuard::new(&marks.collect::<Vec<_>>());
        assert_eq!(replays.classify_and_record(&signature("k", NOW, 1), TCP, Timestamp(NOW)), Full);
        let later = NOW + 3600;
        assert_eq!(
            replays.classify_and_record(&signature("k", later, 1), TCP, Timestamp(later)),
            New
        );
        assert_eq!(replays.mark_to_write(&signature("k", later, 1)).unwrap().slot, 0);
    }
}
