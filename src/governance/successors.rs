//! Endorsements: a participant names the page that is to take the place of this page, as a text entry of its presence (G16).
//!
//! Nodes treat the entry like any other text. It needs no seal, and changes nothing on the page.
//!
//! A renewal takes these steps:
//!
//! 1. `client::pages::renew` founds the successor, and endorses it. A light copy requests endorsements with `sync::endorsements` (G17).
//! 2. `node::successors` tracks the endorsed pages and the user's decisions, and `comparison` compares the two pages.
//! 3. `client::pages::successors` switches when the user agrees, and `handlers::carry_over` moves what the machine has bound to the
//!    old page. A genesis does not name its predecessor, so `node::predecessors` stores it.

use std::{cmp::Reverse, collections::BTreeMap};

use djdns_base::{id::Id, key::PublicKey, util::sort::CompactSort};

pub use super::seat_table::EndorsedPage;
use super::{
    Governance,
    presence::{
        Presence,
        marks::{Endorsement, PresenceMarks},
    },
};
use crate::limits::PRESENCE_BEACONS_MAX;

pub mod comparison;
pub mod readers;

impl Presence {
    /// The page that the participant endorses as the successor.
    pub fn successor(&self) -> Option<Id> {
        self.endorsement()?.successor
    }

    /// Endorses a page, or withdraws the endorsement. Does nothing if all entries of the presence are taken.
    pub fn set_successor(&mut self, successor: Option<Id>) {
        if self.successor() != successor {
            self.write_endorsement(Endorsement { successor, stamp: self.sequence });
        }
    }

    /// Takes the endorsement of an older presence, unless this presence has changed it later.
    pub(super) fn merge_endorsement(&mut self, older: &Presence) {
        let is_newer =
            |old: &Endorsement| self.endorsement().is_none_or(|own| own.stamp < old.stamp);
        if let Some(endorsement) = older.endorsement().filter(is_newer) {
            self.write_endorsement(endorsement);
        }
    }

    /// Drops the endorsement if the presence has too many entries. Only addresses matter less.
    pub(super) fn drop_surplus_endorsement(&mut self) {
        if self.beacons.len() > PRESENCE_BEACONS_MAX {
            self.beacons = PresenceMarks { endorsement: None, ..self.marks() }.write();
        }
    }

    fn endorsement(&self) -> Option<Endorsement> {
        self.marks().endorsement
    }

    fn write_endorsement(&mut self, endorsement: Endorsement) {
        self.beacons = PresenceMarks { endorsement: Some(endorsement), ..self.marks() }.write();
        self.drop_surplus_endorsement();
    }
}

impl Governance {
    /// The endorsed successors of this page, the most power first.
    pub fn endorsed_successors(&self) -> Vec<EndorsedPage> {
        self.seat_cache.successors.get_or_init(|| self.count_endorsements()).clone()
    }

    fn count_endorsements(&self) -> Vec<EndorsedPage> {
        let mut by_page: BTreeMap<Id, EndorsedPage> = BTreeMap::new();
        for statement in self.presences() {
            let Some(page) = statement.as_presence().and_then(Presence::successor) else {
                continue;
            };
            let author = statement.author();
            let Some(power) = self.page().roster().power(&author) else { continue };

            let empty = EndorsedPage { page, endorsers: Vec::new(), power: 0 };
            let endorsed = by_page.entry(page).or_insert(empty);
            endorsed.endorsers.push(author);
            endorsed.power += u64::from(power);
        }
        by_page.remove(&self.page().id());

        let mut successors: Vec<EndorsedPage> = by_page.into_values().collect();
        for endorsed in &mut successors {
            endorsed.endorsers.sort_compact();
        }
        successors.sort_compact_by_key(|endorsed| (Reverse(endorsed.power), endorsed.page));
        successors
    }

    /// The page that a participant endorses.
    pub fn successor_endorsed_by(&self, participant: &PublicKey) -> Option<Id> {
        self.presence(participant)?.as_presence()?.successor()
    }

    /// The successor that is endorsed by every participant whose seat names this node.
    pub fn endorsed_by_seats_of(&self, node: &PublicKey) -> Option<Id> {
        let seats = self.seats().filter(|(_, named)| named == node);
        let mut endorsed = seats.map(|(participant, _)| self.successor_endorsed_by(&participant));

        let first = endorsed.next()??;
        endorsed.all(|page| page == Some(first)).then_some(first)
    }
}

#[cfg(test)]
mod tests;
