//! A participant's machines, as text entries of its presence, and the merge of two presences (G6).
//!
//! Nodes treat these entries like any other text, so they change neither which presence is valid nor which presence counts.
//! A *stamp* is the sequence of the presence that made a change.

use std::collections::BTreeMap;

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    util::sort::CompactSort,
};

use super::{presence::Presence, speakers::OLD_NODE_LOST};
use crate::limits::PRESENCE_BEACONS_MAX;

/// The machines of one participant: a presence also needs entries for the name, the stamps and `old-node-lost`.
pub const MACHINES_MAX: usize = PRESENCE_BEACONS_MAX - 3;
/// The removals that a presence lists: as many as fit into one entry.
const REMOVALS_MAX: usize = 8;
/// The distance between two sequences of one machine (choice: sequences are milliseconds, and a vote takes about as long).
pub const SEQUENCE_STEP: u64 = 64;

const MACHINE_ENTRY_PREFIX: &str = "machine:";
const STAMPS_ENTRY_PREFIX: &str = "changed:";

/// A machine's position on a circle of 65536 points. It selects the machine's slots (P5) and sequences (G11).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MachineLane(u16);

impl MachineLane {
    /// The lane of a machine that is not listed.
    pub fn for_unlisted_machine(page: &Id, participant: &RawKey, node: &RawKey) -> MachineLane {
        let hash = Id::hash(&[&node.0, &participant.0, page.as_bytes()]);
        MachineLane(u16::from_le_bytes([hash.as_bytes()[2], hash.as_bytes()[3]]))
    }

    /// The lane of a machine that signs on top of this presence.
    pub fn for_machine(page: &Id, presence: &Presence, node: &RawKey) -> MachineLane {
        let listed = MachineList::from_presence(presence).get(node).map(|machine| machine.lane);
        listed
            .unwrap_or_else(|| MachineLane::for_unlisted_machine(page, &presence.participant, node))
    }

    /// The first of `count` slots that the machine tries.
    pub(crate) fn first_slot(self, count: u32) -> u32 {
        ((u64::from(self.0) * u64::from(count)) >> u16::BITS) as u32
    }

    /// The machine's smallest sequence that is at least `least`.
    pub fn next_sequence(self, least: u64) -> u64 {
        let ahead =
            (self.sequence_residue() + SEQUENCE_STEP - least % SEQUENCE_STEP) % SEQUENCE_STEP;
        least.saturating_add(ahead)
    }

    fn sequence_residue(self) -> u64 {
        (u64::from(self.0) * SEQUENCE_STEP) >> u16::BITS
    }

    /// A lane in the middle quarter of the widest gap between the taken lanes. This lane selects the point there, so that
    /// machines which are added without knowing each other get different lanes.
    pub fn pick_in_widest_gap(self, taken: &[MachineLane]) -> MachineLane {
        let gap_after = |lane: &MachineLane| {
            let distances = taken.iter().map(|next| next.0.wrapping_sub(lane.0));
            (distances.filter(|distance| *distance > 0).min().unwrap_or(u16::MAX), lane.0)
        };
        let Some((gap, start)) = taken.iter().map(gap_after).max() else { return self };
        MachineLane(start.wrapping_add(gap / 8 * 3 + self.0 % (gap / 4 + 1)))
    }
}

/// A machine that a presence lists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedMachine {
    pub node: RawKey,
    pub lane: MachineLane,
    /// The stamps of its addition and of its name.
    pub added: u64,
    pub named: u64,
    pub name: String,
}

impl ListedMachine {
    fn parse(entry: &str) -> Option<ListedMachine> {
        let mut words = entry.strip_prefix(MACHINE_ENTRY_PREFIX)?.splitn(5, ' ');
        Some(ListedMachine {
            node: RawKey(*Id::from_hex(words.next()?)?.as_bytes()),
            lane: MachineLane(words.next()?.parse().ok()?),
            added: words.next()?.parse().ok()?,
            named: words.next()?.parse().ok()?,
            name: words.next().filter(|name| super::presence::is_name(name))?.to_owned(),
        })
    }

    fn to_entry(&self) -> String {
        let ListedMachine { node, lane, added, named, name } = self;
        format!(
            "{MACHINE_ENTRY_PREFIX}{} {} {added} {named} {name}",
            Id::from_bytes(node.0),
            lane.0
        )
    }
}

/// When the parts of a presence were last changed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct PresenceChangeStamps {
    sealing: u64,
    name: u64,
    lending: u64,
    /// The newest removal that is no longer listed.
    forgotten: u64,
    /// By the first 8 octets of the removed node's key.
    removals: BTreeMap<u64, u64>,
}

impl PresenceChangeStamps {
    fn parse(entry: &str) -> Option<PresenceChangeStamps> {
        let mut words = entry.strip_prefix(STAMPS_ENTRY_PREFIX)?.split(' ');
        let mut stamp = || words.next()?.parse::<u64>().ok();
        let sealing = stamp()?;
        let name = stamp()?;
        let lending = stamp()?;
        let forgotten = stamp()?;
        let removal = |word: &str| {
            let (node, stamp) = word.split_once('=')?;
            Some((u64::from_str_radix(node, 16).ok()?, stamp.parse().ok()?))
        };
        Some(PresenceChangeStamps {
            sealing,
            name,
            lending,
            forgotten,
            removals: words.filter_map(removal).collect(),
        })
    }

    fn to_entry(&self) -> String {
        let PresenceChangeStamps { sealing, name, lending, forgotten, removals } = self;
        let mut words =
            vec![format!("{STAMPS_ENTRY_PREFIX}{sealing} {name} {lending} {forgotten}")];
        words.extend(removals.iter().map(|(node, stamp)| format!("{node:016x}={stamp}")));
        words.join(" ")
    }

    fn removal_stamp(&self, node: &RawKey) -> Option<u64> {
        self.removals.get(&key_prefix(node)).copied()
    }

    fn add_removal(&mut self, prefix: u64, stamp: u64) {
        let newest = self.removals.entry(prefix).or_default();
        *newest = stamp.max(*newest);
    }
}

fn key_prefix(node: &RawKey) -> u64 {
    node.0.first_chunk().map_or(0, |octets| u64::from_be_bytes(*octets))
}

/// The machines and stamps of a presence.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MachineList {
    /// Oldest first.
    pub machines: Vec<ListedMachine>,
    stamps: PresenceChangeStamps,
}

impl MachineList {
    /// Reads the entries of a presence. Without stamps, the presence itself has changed every part.
    pub fn from_presence(presence: &Presence) -> MachineList {
        let entries = || presence.beacons.iter().map(String::as_str);
        let all = presence.sequence;
        let unstamped = PresenceChangeStamps {
            sealing: all,
            name: all,
            lending: all,
            ..PresenceChangeStamps::default()
        };
        MachineList {
            machines: entries().filter_map(ListedMachine::parse).take(MACHINES_MAX).collect(),
            stamps: entries().find_map(PresenceChangeStamps::parse).unwrap_or(unstamped),
        }
    }

    /// Replaces the entries of a presence with this list.
    pub fn write_to_presence(mut self, presence: &mut Presence) {
        let PresenceChangeStamps { removals, forgotten, .. } = &mut self.stamps;
        while removals.len() > REMOVALS_MAX
            && let Some((stamp, prefix)) = removals.iter().map(|(node, at)| (*at, *node)).min()
        {
            removals.remove(&prefix);
            *forgotten = stamp.max(*forgotten);
        }
        self.machines.sort_compact_by_key(|machine| (machine.added, machine.node));
        let entries = &mut presence.beacons;
        entries.retain(|entry| {
            !entry.starts_with(MACHINE_ENTRY_PREFIX) && !entry.starts_with(STAMPS_ENTRY_PREFIX)
        });
        entries.push(self.stamps.to_entry());
        entries.extend(self.machines.iter().map(ListedMachine::to_entry));
        presence.drop_surplus_endorsement();
        // Other software may have filled the presence. Naming a sealing node must not fail for that.
        presence.beacons.truncate(PRESENCE_BEACONS_MAX);
    }

    pub fn get(&self, node: &RawKey) -> Option<&ListedMachine> {
        self.machines.iter().find(|machine| machine.node == *node)
    }

    /// Whether a node was removed, and not added again.
    pub fn is_removed(&self, node: &RawKey) -> bool {
        self.stamps.removal_stamp(node).is_some() && self.get(node).is_none()
    }

    /// Adds a machine, with another lane or a numbered name if a listed machine has the same. Returns `false` if the list is full.
    pub fn insert(&mut self, mut machine: ListedMachine) -> bool {
        if self.machines.len() >= MACHINES_MAX {
            return false;
        }
        let lanes: Vec<MachineLane> = self.machines.iter().map(|other| other.lane).collect();
        if lanes.iter().any(|lane| lane.sequence_residue() == machine.lane.sequence_residue()) {
            machine.lane = machine.lane.pick_in_widest_gap(&lanes);
        }
        // The number has to fit into the longest name.
        let stem: String =
            machine.name.chars().take(crate::limits::PERSON_NAME_CHARS_MAX - 2).collect();
        let mut number = 1;
        while self.machines.iter().any(|other| is_same_name(&other.name, &machine.name)) {
            number += 1;
            machine.name = format!("{stem}-{number}");
        }
        self.machines.push(machine);
        true
    }

    /// Removes a node, which need not be listed. No merge brings it back, unless it is added after `stamp`.
    pub fn remove(&mut self, node: &RawKey, stamp: u64) {
        self.machines.retain(|machine| machine.node != *node);
        self.stamps.add_removal(key_prefix(node), stamp);
    }

    /// The machines of both lists that neither has removed, and the newer stamps.
    fn union(&self, newer: &MachineList) -> MachineList {
        let one = &self.stamps;
        let other = &newer.stamps;
        let mut stamps = PresenceChangeStamps {
            sealing: one.sealing.max(other.sealing),
            name: one.name.max(other.name),
            lending: one.lending.max(other.lending),
            forgotten: one.forgotten.max(other.forgotten),
            removals: one.removals.clone(),
        };
        other.removals.iter().for_each(|(prefix, stamp)| stamps.add_removal(*prefix, *stamp));
        let mut machines: BTreeMap<RawKey, ListedMachine> = BTreeMap::new();
        for (list, opposite) in [(self, newer), (newer, self)] {
            for machine in &list.machines {
                let is_removed =
                    stamps.removal_stamp(&machine.node).is_some_and(|at| at >= machine.added);
                let may_be_forgotten = machine.added < opposite.stamps.forgotten
                    && opposite.get(&machine.node).is_none();
                let is_renamed =
                    machines.get(&machine.node).is_some_and(|other| other.named > machine.named);
                if !is_removed && !may_be_forgotten && !is_renamed {
                    machines.insert(machine.node, machine.clone());
                }
            }
        }
        let mut machines: Vec<ListedMachine> = machines.into_values().collect();
        machines.sort_compact_by_key(|machine| machine.added);
        let mut union = MachineList { machines: Vec::new(), stamps };
        for machine in machines {
            union.insert(machine);
        }
        union
    }
}

/// Whether two names of machines differ at most in case.
pub fn is_same_name(one: &str, other: &str) -> bool {
    one.to_lowercase() == other.to_lowercase()
}

impl Presence {
    /// The listed machines other than the sealing node.
    pub fn further_machines(&self) -> Vec<RawKey> {
        let listed = self.beacons.iter().filter_map(|entry| ListedMachine::parse(entry));
        let nodes = listed.take(MACHINES_MAX).map(|machine| machine.node);
        nodes.filter(|node| !self.node.contains(node)).collect()
    }

    /// The sealing node, unless the seat is lent, and the further machines.
    pub fn machines(&self) -> Vec<PublicKey> {
        let further = self.further_machines().into_iter().flat_map(PublicKey::admit);
        self.own_node().into_iter().chain(further).collect()
    }

    /// Whether the list of machines has this node.
    pub fn lists_machine(&self, node: &PublicKey) -> bool {
        MachineList::from_presence(self).get(&node.raw()).is_some()
    }

    /// Whether the presence was signed by a version that lists machines.
    pub fn has_stamps(&self) -> bool {
        self.beacons.iter().any(|entry| entry.starts_with(STAMPS_ENTRY_PREFIX))
    }

    /// Stamps the parts in which this presence differs from the presence that it was made from.
    pub fn stamp_changes(&mut self, before: &Presence) {
        let mut list = MachineList::from_presence(self);
        let PresenceChangeStamps { sealing, name, lending, .. } = &mut list.stamps;
        for (stamp, is_same) in
            [sealing, name, lending].into_iter().zip(self.compare_settings(before))
        {
            if !is_same {
                *stamp = self.sequence;
            }
        }
        list.write_to_presence(self);
    }

    /// Whether two presences differ at most in their sequences and stamps.
    pub fn has_same_settings(&self, other: &Presence) -> bool {
        self.compare_settings(other) == [true; 3]
            && self.successor() == other.successor()
            && MachineList::from_presence(self).machines
                == MachineList::from_presence(other).machines
    }

    /// Whether the sealing node, the name and the lending are the same.
    fn compare_settings(&self, other: &Presence) -> [bool; 3] {
        [
            self.node == other.node && self.seat_lent_to() == other.seat_lent_to(),
            self.chosen_name() == other.chosen_name(),
            (&self.away, self.until) == (&other.away, other.until),
        ]
    }

    /// The name as [`Presence::set_name`] takes it.
    fn chosen_name(&self) -> Option<&str> {
        self.has_chosen_name().then(|| self.name().unwrap_or_default())
    }

    /// Takes the sealing node of another presence, with its stamp.
    pub fn copy_sealing_node_from(&mut self, from: &Presence) {
        self.node.clone_from(&from.node);
        self.set_addresses(&from.addresses());
        self.set_seat_lent_to(from.seat_lent_to());
        self.beacons.retain(|entry| entry != OLD_NODE_LOST);
        self.beacons.extend(from.replaces_lost_node().then(|| OLD_NODE_LOST.to_owned()));
        let mut list = MachineList::from_presence(self);
        list.stamps.sealing = MachineList::from_presence(from).stamps.sealing;
        list.write_to_presence(self);
    }

    /// This presence with the changes of an older presence that its signer did not know.
    ///
    /// In each part the later change wins, but a removal wins over everything that the removed machine did meanwhile.
    pub fn merge_with_older(&self, older: &Presence) -> Presence {
        let old = MachineList::from_presence(older);
        let new = MachineList::from_presence(self);
        let mut union = old.union(&new);
        let names_removed = |presence: &Presence, list: &MachineList| {
            presence.node.iter().any(|node| {
                union.is_removed(node)
                    && union.stamps.removal_stamp(node) > list.stamps.removal_stamp(node)
            })
        };
        let is_old_removed = names_removed(older, &old);
        let is_new_removed = names_removed(self, &new);
        let mut merged = self.clone();
        if is_new_removed && !is_old_removed {
            merged.copy_sealing_node_from(older);
            union.stamps.sealing = union.stamps.sealing.saturating_add(1);
        } else if is_old_removed == is_new_removed && old.stamps.sealing > new.stamps.sealing {
            merged.copy_sealing_node_from(older);
        }
        if old.stamps.name > new.stamps.name {
            merged.set_name(older.chosen_name());
        }
        if old.stamps.lending > new.stamps.lending {
            (merged.away, merged.until) = (older.away.clone(), older.until);
        }
        union.write_to_presence(&mut merged);
        merged.merge_endorsement(older);
        merged
    }
}

#[cfg(test)]
mod tests;
