//! Decides whether the next seal of a page waits for the open statements of peers (S4). Callers pass the time.
//!
//! A proposed seal brings the approvals that it lists, but not the ballots that have taken them back since. A node that
//! returns would prevote before those ballots arrive, and so make a withdrawn change final.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::{id::Id, key::PublicKey, time::Tick};
use djdns_governance::Governance;

use crate::limits::{SYNC_WAIT_INTERVAL, SYNC_WAIT_TIME};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PeerSyncStatus {
    Synced,
    Syncing,
    /// A whole wait has not brought its statements. It is not awaited again until it has been in sync.
    TimedOut,
}

/// The wait of one page.
#[derive(Debug, Default)]
pub(super) struct SyncWait {
    /// The connected peers. None until the sync engine reports them.
    peers: Option<BTreeMap<PublicKey, PeerSyncStatus>>,
    /// The newest seal. The fields below are about the seal above it.
    seal: Option<Id>,
    /// The peers that have brought round messages. The sync engine may not have reported them yet.
    senders: BTreeSet<PublicKey>,
    /// When the last wait began.
    began: Option<Tick>,
    /// Whether that wait has neither succeeded nor timed out.
    is_waiting: bool,
}

impl SyncWait {
    /// Takes the connected peers, each with whether its open statements are here.
    pub(crate) fn update(&mut self, reported: &[(PublicKey, bool)]) {
        let before = self.peers.take().unwrap_or_default();

        let mut peers = BTreeMap::new();
        for (peer, is_synced) in reported {
            let sync = match before.get(peer) {
                _ if *is_synced => PeerSyncStatus::Synced,
                Some(PeerSyncStatus::TimedOut) => PeerSyncStatus::TimedOut,
                _ => PeerSyncStatus::Syncing,
            };
            peers.insert(*peer, sync);
        }

        // A sender that has left can deliver nothing more.
        self.senders.retain(|sender| peers.contains_key(sender) || !before.contains_key(sender));
        self.peers = Some(peers);
    }

    /// Notes a peer that has brought round messages. It is awaited even if it has no seat.
    pub(crate) fn record_sender(&mut self, page: &Governance, peer: PublicKey) {
        self.reset_on_new_seal(page.page().seal());
        if self.peers.is_some() {
            self.senders.insert(peer);
        }
    }

    /// Whether a new proposal, or a prevote for one, has to wait now.
    pub(crate) fn must_wait(&mut self, page: &Governance, now: Tick) -> bool {
        self.reset_on_new_seal(page.page().seal());
        self.must_wait_for(|peer| page.is_named(peer), now)
    }

    /// Notes that a proposal or a prevote waits. Returns whether that begins a wait.
    pub(crate) fn begin(&mut self, now: Tick) -> bool {
        if self.began.is_none_or(|began| began + SYNC_WAIT_INTERVAL <= now) {
            self.began = Some(now);
        }
        !std::mem::replace(&mut self.is_waiting, true)
    }

    /// When the current wait times out, if that is after `now`.
    pub(crate) fn deadline(&self, now: Tick) -> Option<Tick> {
        let end = self.began? + SYNC_WAIT_TIME;
        (self.is_waiting && end > now).then_some(end)
    }

    /// Begins again at each height.
    fn reset_on_new_seal(&mut self, seal: Id) {
        if self.seal != Some(seal) {
            *self = SyncWait { peers: self.peers.take(), seal: Some(seal), ..SyncWait::default() };
        }
    }

    fn must_wait_for(&mut self, has_seat: impl Fn(&PublicKey) -> bool, now: Tick) -> bool {
        let Some(peers) = &mut self.peers else { return false };
        let age = self.began.map(|began| now.since(began));
        let has_timed_out = age.is_some_and(|age| age >= SYNC_WAIT_TIME);

        // A peer that never gets in sync, for example on another history, must not delay every seal.
        if self.is_waiting && has_timed_out {
            for sync in peers.values_mut().filter(|sync| **sync == PeerSyncStatus::Syncing) {
                *sync = PeerSyncStatus::TimedOut;
            }
            self.senders.retain(|sender| peers.contains_key(sender));
        }

        let is_awaited = |peer: &PublicKey| self.senders.contains(peer) || has_seat(peer);
        let is_syncing = self.senders.iter().any(|sender| !peers.contains_key(sender))
            || peers
                .iter()
                .any(|(peer, sync)| *sync == PeerSyncStatus::Syncing && is_awaited(peer));
        let is_paused = has_timed_out && age.is_some_and(|age| age < SYNC_WAIT_INTERVAL);

        let applies = is_syncing && !is_paused;
        self.is_waiting &= applies && !has_timed_out;
        applies
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn key(n: u8) -> PublicKey {
        SecretKey::from_seed(&[n; 32]).public()
    }

    /// Whether a prevote waits in this second. Only the first peer has a seat.
    fn waits(wait: &mut SyncWait, second: u64) -> bool {
        let now = Tick(second * 1000);
        let applies = wait.must_wait_for(|peer| *peer == key(1), now);
        if applies {
            wait.begin(now);
        }
        applies
    }

    #[test]
    fn only_seats_and_senders_are_awaited() {
        let mut wait = SyncWait::default();
        assert!(!waits(&mut wait, 0));

        wait.update(&[(key(1), false), (key(2), false)]);
        assert!(waits(&mut wait, 0));
        assert_eq!(wait.deadline(Tick(0)), Some(Tick::START + SYNC_WAIT_TIME));
        wait.update(&[(key(1), true), (key(2), false)]);
        assert!(!waits(&mut wait, 1));
        assert_eq!(wait.deadline(Tick(1000)), None);

        // The request of a new peer can be faster than the sync engine's report.
        wait.senders.insert(key(3));
        wait.update(&[(key(1), true)]);
        assert!(waits(&mut wait, 2));
        wait.update(&[(key(1), true), (key(3), false)]);
        assert!(waits(&mut wait, 3));
        wait.update(&[(key(1), true)]);
        assert!(!waits(&mut wait, 4));
    }

    #[test]
    fn a_peer_that_never_syncs_is_awaited_once() {
        let mut wait = SyncWait::default();
        let mut seconds = Vec::new();
        for second in 0..100 {
            wait.update(&[(key(1), false)]);
            seconds.extend(waits(&mut wait, second).then_some(second));
        }
        assert_eq!(seconds, [0, 1, 2, 3, 4]);

        wait.reset_on_new_seal(Id::ZERO);
        assert!(!waits(&mut wait, 100));
    }

    #[test]
    fn new_peers_cannot_prolong_the_wait() {
        let mut wait = SyncWait::default();
        let mut seconds = Vec::new();
        for second in 0..40 {
            let stranger = key(2 + second as u8);
            wait.update(&[(stranger, false)]);
            wait.senders.insert(stranger);
            seconds.extend(waits(&mut wait, second).then_some(second));
        }
        assert_eq!(seconds, [0, 1, 2, 3, 4, 30, 31, 32, 33, 34]);
    }
}
