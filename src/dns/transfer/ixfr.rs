//! The history of a page's sealed states, from which IXFR differences are computed (RFC 1995).
//!
//! States are persistent maps: a kept state costs only what has changed since, and a running transfer keeps
//! its state at no extra cost. Differences are computed on request. Only states sealed since the start of the
//! process are known, so a secondary with an older one gets the whole page.

use std::sync::Arc;

use djdns_base::id::Id;
use djdns_diagnostics::secondary::is_newer_serial;
use djdns_page::{Page, name::Name, trie::Trie};

use crate::limits::{TRANSFER_PAST_BYTES_MAX, TRANSFER_PAST_MAX, TRANSFER_PATH_BYTES};

/// The newest sealed state of a page, and earlier ones within limits.
#[derive(Clone)]
pub(crate) struct ZoneHistory {
    name: Name,
    now: SealedZone,
    /// Earlier states, oldest first.
    past: Vec<PastZoneState>,
    /// Highest serial of another history of the page that a secondary may hold.
    other: Option<u32>,
    /// Whether the states have the names of the subpages too, so that links are not delegated.
    pub(super) has_subpages: bool,
}

/// The state of a page at one seal.
#[derive(Clone)]
pub struct SealedZone {
    /// The SOA serial: the seal's height (P8), except for a public domain.
    pub serial: u32,
    pub state: Trie,
}

#[derive(Clone)]
struct PastZoneState {
    sealed: SealedZone,
    /// Estimated size of what differs from the next state.
    bytes: usize,
}

/// The changes that a client with an older serial has to receive.
pub(crate) enum IxfrDiff {
    Nothing,
    /// The client's state, and the keys of the entries that differ from it.
    Changes(SealedZone, Arc<[Id]>),
    /// The client's state is unknown, or too much has changed.
    Everything,
}

impl ZoneHistory {
    /// Creates the history of a page that starts with this state.
    pub(crate) fn new(name: Name, now: SealedZone) -> ZoneHistory {
        ZoneHistory { name, now, past: Vec::new(), other: None, has_subpages: false }
    }

    /// Marks serials up to `other` as possibly from another history.
    #[must_use]
    pub(crate) fn above_other(self, other: Option<u32>) -> ZoneHistory {
        let newer = |serial: u32| self.other.is_none_or(|before| is_newer_serial(serial, before));
        ZoneHistory { other: other.filter(|serial| newer(*serial)).or(self.other), ..self }
    }

    /// Adds the newest state. A serial that does not increase means another history, for example after the
    /// page was removed and added again: earlier states are dropped.
    #[must_use]
    pub(crate) fn sealed(&self, new: SealedZone) -> ZoneHistory {
        if new.serial == self.now.serial && new.state.root() == self.now.state.root() {
            return self.clone();
        }
        if !is_newer_serial(new.serial, self.now.serial) {
            let zone = ZoneHistory::new(self.name.clone(), new).above_other(self.other);
            return zone.above_other(Some(self.now.serial));
        }
        let mut bytes = 0;
        self.now.state.diff(&new.state, &mut |change| {
            bytes += TRANSFER_PATH_BYTES + change.left.map_or(0, <[u8]>::len);
        });
        let mut past = self.past.clone();
        past.push(PastZoneState { sealed: self.now.clone(), bytes });
        let mut kept = 0;
        let mut sum = 0;
        for one in past.iter().rev().take(TRANSFER_PAST_MAX) {
            sum += one.bytes;
            if sum > TRANSFER_PAST_BYTES_MAX {
                break;
            }
            kept += 1;
        }
        past.drain(..past.len() - kept);
        ZoneHistory { name: self.name.clone(), now: new, past, ..*self }
    }

    /// The page's name.
    pub(crate) fn name(&self) -> &Name {
        &self.name
    }

    /// The newest seal.
    pub(crate) fn now(&self) -> &SealedZone {
        &self.now
    }

    /// The changes that a client with this serial lacks.
    pub(crate) fn since(&self, serial: u32) -> IxfrDiff {
        // RFC 1995 section 2: nothing if the client's serial is the same or newer.
        if serial == self.now.serial || is_newer_serial(serial, self.now.serial) {
            return IxfrDiff::Nothing;
        }
        if self.other.is_some_and(|other| !is_newer_serial(serial, other)) {
            return IxfrDiff::Everything;
        }
        let Some(past) = self.past.iter().find(|past| past.sealed.serial == serial) else {
            return IxfrDiff::Everything;
        };
        let mut keys = Vec::new();
        past.sealed.state.diff(&self.now.state, &mut |change| {
            let is_entry = |value: Option<&[u8]>| value.and_then(Page::entry_of).is_some();
            if is_entry(change.left) || is_entry(change.right) {
                keys.push(change.key);
            }
        });
        // IXFR sends old and new records, so with half of the page changed it is as long as AXFR.
        match keys.len() > 1 && keys.len() > self.now.state.len() / 2 {
            true => IxfrDiff::Everything,
            false => IxfrDiff::Changes(past.sealed.clone(), keys.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use djdns_page::{
        entry::{Entry, RecordSets},
        name::Owner,
    };

    use super::*;

    /// Builds a state with one address per entry.
    fn state(rows: &[(&str, u8)]) -> Trie {
        let page = Name::parse("ct").unwrap();
        Trie::from_pairs(rows.iter().map(|(label, octet)| {
            let owner = Owner::parse(label, &page).unwrap();
            let data = vec![192, 0, 2, *octet];
            let loose = [(djdns_page::record::RecordType::A, 60, data)];
            let sets = RecordSets::gather(loose, &owner, &page).unwrap();
            let entry = Entry::initial(owner.clone(), sets);
            let leaf: Box<[u8]> = [&[0][..], &entry].concat().into();
            (djdns_page::entry_key(&owner), leaf)
        }))
    }

    fn sealed(serial: u32, rows: &[(&str, u8)]) -> SealedZone {
        SealedZone { serial, state: state(rows) }
    }

    /// Number of changed entries, or -1 if the whole page is sent.
    fn since(zone: &ZoneHistory, serial: u32) -> isize {
        match zone.since(serial) {
            IxfrDiff::Nothing => 0,
            IxfrDiff::Changes(_, keys) => keys.len() as isize,
            IxfrDiff::Everything => -1,
        }
    }

    /// Serials of a rejected branch may be in use at a secondary.
    #[test]
    fn serials_of_another_history_get_the_whole_page() {
        let rows = |n: u8| [("a", 1), ("b", 1), ("c", 1), ("d", n)];
        let page = Name::parse("ct").unwrap();
        let old = ZoneHistory::new(page.clone(), sealed(5, &rows(1)));
        // Either the branch was replaced here, or the history was created with that knowledge.
        let back = old.sealed(sealed(2, &rows(2)));
        let rebuilt = ZoneHistory::new(page, sealed(2, &rows(2))).above_other(Some(5));
        for zone in [back, rebuilt] {
            let zone = (3..=8).fold(zone, |zone, n| zone.sealed(sealed(n, &rows(n as u8))));
            assert_eq!([4, 5, 6, 7, 8].map(|serial| since(&zone, serial)), [-1, -1, 1, 1, 0]);
            let zone = zone.clone().above_other(Some(3)).above_other(None);
            assert_eq!(since(&zone, 5), -1, "it is not forgotten");
        }
    }

    #[test]
    fn changes_are_known_for_kept_states_only() {
        let zone = ZoneHistory::new(Name::parse("ct").unwrap(), sealed(4, &[("a", 1), ("b", 1)]));
        let zone = zone.sealed(sealed(5, &[("a", 2), ("b", 1), ("c", 1), ("d", 1)]));
        let zone = zone.sealed(sealed(7, &[("a", 2), ("b", 1), ("c", 3), ("d", 1)]));
        let check =
            |serial: u32, expect: isize| assert_eq!(since(&zone, serial), expect, "{serial}");
        check(7, 0);
        check(8, 0);
        check(5, 1);
        check(6, -1);
        check(3, -1);
        // More than half of the entries.
        check(4, -1);
    }

    #[test]
    fn serials_wrap_around() {
        let rows = [("a", 1), ("b", 1)];
        let zone = ZoneHistory::new(Name::root(), sealed(u32::MAX, &rows));
        let zone = zone.sealed(sealed(0, &[("a", 1), ("b", 2)]));
        assert_eq!((since(&zone, u32::MAX), since(&zone, 0), since(&zone, 1)), (1, 0, 0));
    }

    #[test]
    fn serial_that_does_not_increase_drops_history() {
        let zone = ZoneHistory::new(Name::root(), sealed(1, &[("a", 1), ("b", 1)]));
        let zone = zone.sealed(sealed(2, &[("a", 1), ("b", 2)]));
        let zone = zone.sealed(sealed(2, &[("a", 1), ("b", 3)]));
        assert_eq!(since(&zone, 1), -1);
    }

    #[test]
    fn kept_states_are_limited() {
        let mut zone = ZoneHistory::new(Name::root(), sealed(1, &[("a", 1), ("b", 1)]));
        for serial in 2..TRANSFER_PAST_MAX as u32 + 3 {
            zone = zone.sealed(sealed(serial, &[("a", 1), ("b", serial as u8)]));
        }
        assert_eq!(zone.past.len(), TRANSFER_PAST_MAX);
        assert_eq!((since(&zone, 1), since(&zone, 2)), (-1, 1));
    }
}
