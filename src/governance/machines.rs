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

pub use super::presence::marks::{ListedMachine, MachineLane};
use super::presence::{
    Presence,
    marks::{ChangeStamps, PresenceMarks},
};
use crate::limits::PRESENCE_BEACONS_MAX;

/// The machines of one participant: a presence also needs entries for the name, the stamps and a lost node.
pub const MACHINES_MAX: usize = PRESENCE_BEACONS_MAX - 3;
/// The removals that a presence lists: as many as fit into one entry.
const REMOVALS_MAX: usize = 8;
/// The distance between two sequences of one machine (choice: sequences are milliseconds, and a vote takes about as long).
pub const SEQUENCE_STEP: u64 = 64;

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

impl ChangeStamps {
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
    stamps: ChangeStamps,
}

impl MachineList {
    /// Reads the entries of a presence. Without stamps, the presence itself has changed every part.
    pub fn from_presence(presence: &Presence) -> MachineList {
        let PresenceMarks { mut machines, stamps, .. } = presence.marks();
        machines.truncate(MACHINES_MAX);

        let all = presence.sequence;
        let unstamped =
            ChangeStamps { sealing: all, name: all, lending: all, ..ChangeStamps::default() };
        MachineList { machines, stamps: stamps.unwrap_or(unstamped) }
    }

    /// Replaces the entries of a presence with this list.
    pub fn write_to_presence(mut self, presence: &mut Presence) {
        let ChangeStamps { removals, forgotten, .. } = &mut self.stamps;
        while removals.len() > REMOVALS_MAX
            && let Some((stamp, prefix)) = removals.iter().map(|(node, at)| (*at, *node)).min()
        {
            removals.remove(&prefix);
            *forgotten = stamp.max(*forgotten);
        }
        self.machines.sort_compact_by_key(|machine| (machine.added, machine.node));
        let MachineList { machines, stamps } = self;
        presence.beacons =
            PresenceMarks { machines, stamps: Some(stamps), ..presence.marks() }.write();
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
        let mut stamps = ChangeStamps {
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
        let listed = self.marks().machines.into_iter();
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
        self.marks().stamps.is_some()
    }

    /// Stamps the parts in which this presence differs from the presence that it was made from.
    pub fn stamp_changes(&mut self, before: &Presence) {
        let mut list = MachineList::from_presence(self);
        let ChangeStamps { sealing, name, lending, .. } = &mut list.stamps;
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
        self.set_seat_lent_to(from.seat_lent_to());
        self.set_old_node_lost(from.replaces_lost_node());
        self.set_addresses(&from.addresses());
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
