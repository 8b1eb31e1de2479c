//! Collects what reports ask about all seats of a page, in one pass over the presences.
//!
//! A report asks many such questions, and asks them again for each open change of members. The table is made for the first
//! question, and is dropped when a presence or the roster changes. It decides nothing about seals.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::OnceLock,
};

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Timestamp,
    util::sort::CompactSort,
};
use djdns_page::genesis::Roster;

use super::{Governance, presence::Presence, statement::Statement};

/// What has been derived from the present seats of a page. Clones of the page share it.
#[derive(Default)]
pub(super) struct SeatCache {
    table: OnceLock<SeatTable>,
    /// They are needed after every change of the page, so they do not wait for the table.
    pub successors: OnceLock<Vec<EndorsedPage>>,
}

#[derive(Default)]
pub struct SeatTable {
    /// In the order of the roster.
    rows: Vec<SeatRow>,
    /// The seats that each node may sign for. A seat that is moving counts for both nodes.
    pub by_node: BTreeMap<PublicKey, NodeSeats>,
    /// The power of the seats that each node speaks for (S2).
    pub speaking: BTreeMap<PublicKey, u64>,
    /// When a participant's newest presence last named each node.
    pub named_at: BTreeMap<PublicKey, Timestamp>,
    /// The participants with the nodes that may sign for them and are their own: a sealed node, and then a newer node.
    pub own_seats: Vec<(PublicKey, PublicKey)>,
    /// The delegates that the newest presences name, also for a loan that has ended.
    pub delegates: BTreeSet<RawKey>,
    /// The nodes that the newest presences name without a loan, each with its participant. Sorted.
    owners: Vec<(PublicKey, PublicKey)>,
}

/// One participant's seat.
pub struct SeatRow {
    pub member: PublicKey,
    pub power: u32,
    /// The node that speaks for the seat, and whether that node has it as a loan.
    pub speaker: Option<(PublicKey, bool)>,
    /// The node in her newest presence, and whether that node has the seat as a loan.
    pub chosen: Option<(PublicKey, bool)>,
    /// The name that she gives herself.
    pub name: Option<Box<str>>,
    /// When she signed her newest presence, by her own clock.
    pub signed_at: Timestamp,
    /// Her own sealing node, and her further machines. The keys of further machines are unchecked.
    pub machines: Box<[PublicKey]>,
}

/// The seats that one node may sign for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeSeats {
    pub seats: usize,
    pub power: u64,
    /// The lent seats among them.
    pub borrowed: usize,
    pub borrowed_power: u64,
    /// A participant whose machine the node is.
    pub owner: Option<PublicKey>,
}

/// A page that participants endorse. It may be missing, and may be any page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EndorsedPage {
    pub page: Id,
    /// Sorted by key.
    pub endorsers: Vec<PublicKey>,
    /// The endorsers' own power on the old page. Lent votes do not count.
    pub power: u64,
}

impl Governance {
    pub fn seat_table(&self) -> &SeatTable {
        self.seat_cache.table.get_or_init(|| SeatTable::new(self))
    }

    /// The power of the seats in `roster` that each node speaks for. `roster` differs little from the sealed roster.
    pub fn voting_power_by_node(&self, roster: &Roster) -> BTreeMap<PublicKey, u64> {
        let sealed = self.page.roster();
        let mut speaking = self.seat_table().speaking.clone();
        if std::ptr::eq(sealed, roster) {
            return speaking;
        }

        for key in sealed.differing_keys(roster) {
            let Some(speaker) = self.speaker(&key) else { continue };
            let power = speaking.entry(speaker.node).or_default();
            *power += roster.power(&key).map_or(0, u64::from);
            *power -= sealed.power(&key).map_or(0, u64::from);
        }
        speaking
    }

    /// The participants whose newest presence has this machine as their own.
    pub fn members_with_machine(&self, machine: &PublicKey) -> Vec<PublicKey> {
        let owners = &self.seat_table().owners;
        let first = owners.partition_point(|(node, _)| node < machine);
        let sealing = owners[first..].iter().take_while(|(node, _)| node == machine);
        sealing
            .map(|(_, member)| *member)
            .chain(self.seating.participants_listing(machine))
            .collect()
    }
}

impl SeatTable {
    fn new(page: &Governance) -> SeatTable {
        let mut table = SeatTable::default();
        for (member, power) in page.page.roster().iter() {
            let sealed = page.sealed_presences.get(member).and_then(Statement::as_presence);
            let newer = page.presences.get(member).and_then(Statement::as_presence);
            let further = page.seating.further_machines_of(&member.raw());
            table.add_seat(*member, power, sealed, newer, further);
        }

        for (node, seats) in table.by_node.iter_mut().filter(|(_, seats)| seats.owner.is_none()) {
            seats.owner = page.seating.participants_listing(node).next();
        }
        table.owners.sort_compact();
        table
    }

    fn add_seat(
        &mut self,
        member: PublicKey,
        power: u32,
        sealed: Option<&Presence>,
        newer: Option<&Presence>,
        further: &[RawKey],
    ) {
        let named = |presence: Option<&Presence>| {
            presence.and_then(|presence| Some((presence.node()?, presence.is_seat_lent())))
        };
        let sealed_node = named(sealed);
        let newer_node = named(newer);
        let is_replaced = sealed_node.is_none() || newer.is_some_and(Presence::replaces_lost_node);
        let speaker = if is_replaced { newer_node } else { sealed_node };
        let chosen = if newer.is_some() { newer_node } else { sealed_node };

        let own = |(node, is_lent): (PublicKey, bool)| (!is_lent).then_some(node);
        let own_nodes = [sealed_node, newer_node].into_iter().flatten().filter_map(own);
        self.own_seats.extend(own_nodes.map(|node| (member, node)));
        self.owners.extend(chosen.and_then(own).map(|node| (node, member)));

        let is_moving = sealed.zip(newer).is_none_or(|(sealed, newer)| sealed.node != newer.node);
        let counted = sealed.zip(sealed_node).filter(|_| is_moving);
        for (presence, (node, is_lent)) in counted.into_iter().chain(newer.zip(newer_node)) {
            let seats = self.by_node.entry(node).or_default();
            seats.seats += 1;
            seats.power += u64::from(power);

            if is_lent {
                seats.borrowed += 1;
                seats.borrowed_power += u64::from(power);
            } else if seats.owner.is_none() || presence.lists_machine(&node) {
                seats.owner = Some(member);
            }
        }

        let newest = newer.or(sealed);
        let signed_at = Timestamp(newest.map_or(0, |presence| presence.sequence / 1000));
        if let Some((node, _)) = speaker {
            *self.speaking.entry(node).or_default() += u64::from(power);
        }
        if let Some((node, _)) = chosen {
            let named_at = self.named_at.entry(node).or_default();
            *named_at = signed_at.max(*named_at);
        }
        self.delegates
            .extend(newest.into_iter().flat_map(|presence| &presence.away).map(|(to, _)| *to));

        let further = further.iter().copied().map(PublicKey::from_prevalidated);
        let machines = chosen.and_then(own).into_iter().chain(further).collect();
        let name = newest.and_then(Presence::name).map(Box::from);
        self.rows.push(SeatRow { member, power, speaker, chosen, name, signed_at, machines });
    }

    /// In the order of the roster.
    pub fn rows(&self) -> &[SeatRow] {
        &self.rows
    }

    pub fn row(&self, member: &PublicKey) -> Option<&SeatRow> {
        let position = self.rows.binary_search_by(|row| row.member.cmp(member)).ok()?;
        Some(&self.rows[position])
    }
}
