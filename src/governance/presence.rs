//! Presence: names the node that seals for a participant, and its delegates while it is away (G6).
//!
//! Defines the form of this statement. [`super::lending`] computes how lent power flows.

pub(crate) mod marks;

use djdns_base::{
    id::Id,
    key::{KeyRefusal, PublicKey, RawKey},
    limits::PRESENCE_BEACON_BYTES_MAX,
};
use serde::{Deserialize, Serialize};

use self::marks::PresenceMarks;
pub use self::marks::{host_address, is_name};
use crate::limits::{BASIS_POINTS, LENDING_ROWS_MAX, PRESENCE_BEACONS_MAX};

/// A presence as its participant signs it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Presence {
    pub participant: RawKey,
    /// The operation that added the participant; none for a founder. A participant that left and
    /// joined again starts fresh: presences that it signed before it left must not count again.
    pub joined_by: Vec<Id>,
    /// The participant's own counter; the highest counts.
    pub sequence: u64,
    /// The node that seals for this seat, or none.
    pub node: Vec<RawKey>,
    /// The addresses of that node, and the other text entries. The methods of this type read and write them.
    pub beacons: Vec<String>,
    /// The delegates that get the ballot power while the participant is away, in basis points of
    /// it; sorted by key.
    pub away: Vec<(RawKey, u16)>,
    /// When the absence ends, in seal time, seconds since 1970 (UTC); 0: only with a new presence.
    pub until: u64,
}

/// Why a presence is not valid on any page (G6).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PresenceRefusal {
    #[error(
        "a participant's node settings name {0} proposals that admitted the participant. The limit is 1"
    )]
    ManyJoinings(usize),
    #[error("a participant's node settings name {0} nodes. The limit is 1")]
    ManyNodes(usize),
    #[error("invalid node key: {0}")]
    Node(KeyRefusal),
    #[error(
        "a participant's node settings list {0} beacons (node addresses). The limit is {PRESENCE_BEACONS_MAX}"
    )]
    ManyBeacons(usize),
    #[error("a beacon of {0} bytes is longer than {PRESENCE_BEACON_BYTES_MAX}")]
    LongBeacon(usize),
    #[error("a participant lends power to {0} delegates. The limit is {LENDING_ROWS_MAX}")]
    ManyDelegates(usize),
    #[error("the delegates are not sorted by key or have duplicates")]
    NotSorted,
    #[error("a participant cannot lend power to itself")]
    ToSelf,
    #[error("a delegate's share is 0: leave the delegate out")]
    NoShare,
    #[error("{} % of the power is lent, which is more than 100 %", *.0 as f64 / 100.0)]
    OverAll(u32),
    #[error("the lending of power has an end date, but no delegate")]
    EndOfNothing,
}

impl Presence {
    /// A founder's presence without a node and without an absence.
    pub fn new(participant: RawKey, sequence: u64) -> Presence {
        let joined_by = Default::default();
        let node = Default::default();
        let beacons = Default::default();
        let away = Default::default();
        Presence { participant, joined_by, sequence, node, beacons, away, until: 0 }
    }

    /// Checks everything that needs no page.
    ///
    /// # Errors
    /// The first [`PresenceRefusal`] found.
    pub fn check(&self) -> Result<(), PresenceRefusal> {
        use PresenceRefusal::*;
        if self.joined_by.len() > 1 {
            return Err(ManyJoinings(self.joined_by.len()));
        }
        if self.node.len() > 1 {
            return Err(ManyNodes(self.node.len()));
        }
        self.node.iter().try_for_each(|node| PublicKey::admit(*node).map(drop)).map_err(Node)?;
        if self.beacons.len() > PRESENCE_BEACONS_MAX {
            return Err(ManyBeacons(self.beacons.len()));
        }
        let long = self.beacons.iter().find(|beacon| beacon.len() > PRESENCE_BEACON_BYTES_MAX);
        if let Some(beacon) = long {
            return Err(LongBeacon(beacon.len()));
        }
        self.check_lending()
    }

    fn check_lending(&self) -> Result<(), PresenceRefusal> {
        use PresenceRefusal::*;
        if self.away.len() > LENDING_ROWS_MAX {
            return Err(ManyDelegates(self.away.len()));
        }
        if !self.away.is_sorted_by(|a, b| a.0 < b.0) {
            return Err(NotSorted);
        }
        if self.away.iter().any(|(delegate, _)| *delegate == self.participant) {
            return Err(ToSelf);
        }
        if self.away.iter().any(|(_, share)| *share == 0) {
            return Err(NoShare);
        }
        let lent: u32 = self.away.iter().map(|(_, share)| u32::from(*share)).sum();
        if lent > u32::from(BASIS_POINTS) {
            return Err(OverAll(lent));
        }
        if self.until != 0 && self.away.is_empty() {
            return Err(EndOfNothing);
        }
        Ok(())
    }

    pub(crate) fn marks(&self) -> PresenceMarks<'_> {
        PresenceMarks::read(&self.beacons)
    }

    /// The name that the participant gives itself. It proves nothing: two may choose the same.
    pub fn name(&self) -> Option<&str> {
        self.marks().name.filter(|name| is_name(name))
    }

    /// Whether the participant has chosen a name, or to have none.
    pub fn has_chosen_name(&self) -> bool {
        self.marks().name.is_some()
    }

    /// Sets that name, or none. An empty one notes that the participant wants none.
    pub fn set_name(&mut self, name: Option<&str>) {
        self.beacons = PresenceMarks { name, ..self.marks() }.write();
    }

    /// The beacons, web addresses and host names at which the node can be called (D6).
    pub fn addresses(&self) -> Vec<String> {
        self.marks().addresses.into_iter().map(str::to_owned).collect()
    }

    /// Replaces the addresses by as many of these as fit.
    pub fn set_addresses(&mut self, addresses: &[String]) {
        let addresses = addresses.iter().map(String::as_str).collect();
        self.beacons = PresenceMarks { addresses, ..self.marks() }.write();
    }

    /// The node's host name, with its port.
    pub fn host(&self) -> Option<(&str, u16)> {
        self.marks().host()
    }

    /// Whether the participant's power is lent while the newest seal has this time (G10).
    pub(crate) fn lends_at(&self, seal_time: u64) -> bool {
        !self.away.is_empty() && (self.until == 0 || seal_time < self.until)
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;
    use crate::limits::PERSON_NAME_CHARS_MAX;

    fn key(n: u8) -> RawKey {
        SecretKey::from_seed(&[n; 32]).public().raw()
    }

    fn away(rows: &[(RawKey, u16)]) -> Presence {
        Presence { away: rows.to_vec(), ..Presence::new(key(1), 1) }
    }

    fn sorted(mut keys: Vec<RawKey>) -> Vec<RawKey> {
        keys.sort_unstable();
        keys
    }

    /// G6 accepts: a node, several delegates, all of the power or a part of it, an end.
    /// G6 refuses: lending to oneself, twice to one delegate, nothing, or more than all.
    #[test]
    fn lending_is_to_others_once_each_and_at_most_all() {
        use PresenceRefusal::*;
        let [a, b] = sorted(vec![key(2), key(3)])[..] else { unreachable!() };
        let check = |presence: &Presence, expect| assert_eq!(presence.check().err(), expect);
        check(&away(&[]), None);
        check(&away(&[(a, 6000), (b, 4000)]), None);
        check(&away(&[(a, 1)]), None);
        check(&Presence { until: 9, ..away(&[(a, 1)]) }, None);
        check(&Presence { node: vec![key(9)], ..away(&[]) }, None);
        check(&away(&[(b, 1), (a, 1)]), Some(NotSorted));
        check(&away(&[(a, 1), (a, 1)]), Some(NotSorted));
        check(&away(&[(key(1), 1)]), Some(ToSelf));
        check(&away(&[(a, 0)]), Some(NoShare));
        check(&away(&[(a, 6000), (b, 4001)]), Some(OverAll(10_001)));
        check(&Presence { until: 9, ..away(&[]) }, Some(EndOfNothing));
        check(&Presence { node: vec![key(8), key(9)], ..away(&[]) }, Some(ManyNodes(2)));
        check(&Presence { joined_by: vec![Id::ZERO], ..away(&[]) }, None);
        check(&Presence { joined_by: vec![Id::ZERO; 2], ..away(&[]) }, Some(ManyJoinings(2)));
        let weak = RawKey([0; 32]);
        check(&Presence { node: vec![weak], ..away(&[]) }, Some(Node(KeyRefusal::Weak)));
    }

    #[test]
    fn the_rows_and_beacons_of_a_presence_are_limited() {
        use PresenceRefusal::*;
        let delegates = |n: usize| {
            let keys = sorted((2..).take(n).map(key).collect());
            away(&keys.iter().map(|key| (*key, 1)).collect::<Vec<_>>()).check().err()
        };
        assert_eq!(delegates(LENDING_ROWS_MAX - 1), None);
        assert_eq!(delegates(LENDING_ROWS_MAX), None);
        assert_eq!(delegates(LENDING_ROWS_MAX + 1), Some(ManyDelegates(LENDING_ROWS_MAX + 1)));
        let beacons = |count: usize, len: usize| {
            Presence { beacons: vec!["x".repeat(len); count], ..away(&[]) }.check().err()
        };
        let most = PRESENCE_BEACONS_MAX;
        let long = PRESENCE_BEACON_BYTES_MAX;
        assert_eq!(beacons(most - 1, long - 1), None);
        assert_eq!(beacons(most, long), None);
        assert_eq!(beacons(most + 1, 1), Some(ManyBeacons(most + 1)));
        assert_eq!(beacons(1, long + 1), Some(LongBeacon(long + 1)));
    }

    #[test]
    fn a_participant_may_have_a_name() {
        let mut presence = away(&[]);
        presence.beacons = vec!["DMCT:0.5428:31415:a3f2c8b9".to_owned()];
        for name in ["ben", "Zoë O'Neil-Smith", "李雷"] {
            presence.set_name(Some(name));
            assert_eq!((presence.name(), presence.beacons.len()), (Some(name), 2));
        }
        let long = "x".repeat(PERSON_NAME_CHARS_MAX + 1);
        for odd in ["", " ben", "ben\n", "<b>", "a\u{202e}b", "did:key:z6Mk", "z6MkjMeR", &long] {
            presence.set_name(Some(odd));
            assert_eq!(presence.name(), None, "{odd:?}");
        }
        presence.set_name(None);
        assert_eq!(presence.beacons.len(), 1);
    }

    #[test]
    fn being_away_ends_with_the_seal_of_its_time() {
        let presence = Presence { until: 100, ..away(&[(key(2), 10_000)]) };
        assert_eq!([99, 100, 101].map(|time| presence.lends_at(time)), [true, false, false]);
        assert!(Presence { until: 0, ..presence }.lends_at(u64::MAX));
        assert!(!away(&[]).lends_at(0));
    }
}
