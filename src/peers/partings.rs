//! When connections with peers ended, so that reports can say when a peer was last there.

use std::collections::BTreeMap;

use djdns_base::{key::PublicKey, time::Timestamp};
use djdns_sync::limits::BOOK_MET_MAX;

/// The newest end of a connection with each peer since the start, in seconds since 1970.
#[derive(Debug, Default)]
pub(crate) struct DisconnectTimes(BTreeMap<PublicKey, Timestamp>);

impl DisconnectTimes {
    /// Notes that a connection has ended. Of too many peers, the newest stay.
    pub(crate) fn record_disconnect(&mut self, key: PublicKey, now: Timestamp) {
        self.0.insert(key, now);
        if self.0.len() > BOOK_MET_MAX {
            let oldest = self.0.iter().min_by_key(|(_, ended)| **ended).map(|(key, _)| *key);
            oldest.and_then(|oldest| self.0.remove(&oldest));
        }
    }

    /// The time for one peer.
    pub(crate) fn last_disconnect(&self, key: &PublicKey) -> Option<Timestamp> {
        self.0.get(key).copied()
    }

    /// All that are remembered.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (PublicKey, Timestamp)> {
        self.0.iter().map(|(key, ended)| (*key, *ended))
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    #[test]
    fn the_newest_partings_are_remembered() {
        let key = |n: usize| {
            let mut seed = [0; 32];
            seed[..8].copy_from_slice(&n.to_be_bytes());
            SecretKey::from_seed(&seed).public()
        };
        let mut partings = DisconnectTimes::default();
        (0..BOOK_MET_MAX).for_each(|n| partings.record_disconnect(key(n), Timestamp(n as u64)));
        partings.record_disconnect(key(0), Timestamp(9000));
        partings.record_disconnect(key(BOOK_MET_MAX), Timestamp(9001));
        let all: BTreeMap<PublicKey, Timestamp> = partings.iter().collect();
        assert_eq!(all.len(), BOOK_MET_MAX);
        assert_eq!(
            [0, 1, 2].map(|n| all.get(&key(n)).copied()),
            [Some(Timestamp(9000)), None, Some(Timestamp(2))]
        );
    }
}
