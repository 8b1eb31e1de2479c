//! When connections with peers ended, so that reports can say when a peer was last there.

use std::collections::BTreeMap;

use crate::{key::PublicKey, limits::BOOK_MET_MAX, time::Timestamp};

/// The newest end of a connection with each peer since the start, in seconds since 1970.
#[derive(Debug, Default)]
pub(crate) struct Partings(BTreeMap<PublicKey, Timestamp>);

impl Partings {
    /// Notes that a connection has ended. Of too many peers, the newest stay.
    pub(crate) fn note(&mut self, key: PublicKey, now: Timestamp) {
        self.0.insert(key, now);
        if self.0.len() > BOOK_MET_MAX {
            let oldest = self.0.iter().min_by_key(|(_, ended)| **ended).map(|(key, _)| *key);
            oldest.and_then(|oldest| self.0.remove(&oldest));
        }
    }

    /// The time for one peer.
    pub(crate) fn of(&self, key: &PublicKey) -> Option<Timestamp> {
        self.0.get(key).copied()
    }

    /// All that are remembered.
    pub(crate) fn all(&self) -> impl Iterator<Item = (PublicKey, Timestamp)> {
        self.0.iter().map(|(key, ended)| (*key, *ended))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::SecretKey;

    #[test]
    fn the_newest_partings_are_remembered() {
        let key = |n: usize| {
            let mut seed = [0; 32];
            seed[..8].copy_from_slice(&n.to_be_bytes());
            SecretKey::from_seed(&seed).public()
        };
        let mut partings = Partings::default();
        (0..BOOK_MET_MAX).for_each(|n| partings.note(key(n), Timestamp(n as u64)));
        partings.note(key(0), Timestamp(9000));
        partings.note(key(BOOK_MET_MAX), Timestamp(9001));
        let all: BTreeMap<PublicKey, Timestamp> = partings.all().collect();
        assert_eq!(all.len(), BOOK_MET_MAX);
        assert_eq!(
            [0, 1, 2].map(|n| all.get(&key(n)).copied()),
            [Some(Timestamp(9000)), None, Some(Timestamp(2))]
        );
    }
}
