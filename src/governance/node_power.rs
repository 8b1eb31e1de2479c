//! The power for which each node may sign (S2, T6).
//!
//! Adds up the seats of a page by the nodes that they name, and keeps the sums up to date with
//! every presence.

use djdns_base::key::{PublicKey, RawKey};
use imbl::{OrdMap, OrdSet, ordmap::DiffItem};

/// The nodes that may sign for a seat: one, or the one in its sealed presence and the one in a
/// newer.
pub(crate) type Speakers = (PublicKey, Option<PublicKey>);

/// Seats for which the same nodes may sign.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Bench {
    pub seats: usize,
    pub power: u64,
}

/// The power of all seats that name a node, by node. Cheap to clone.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SeatsByNode {
    /// A seat that two nodes may sign for is listed under both, each time with the other one
    /// second.
    benches: OrdMap<Speakers, Bench>,
    power: u64,
    /// The machines that each participant lists besides its sealing node (G6). They sign nothing.
    further: OrdMap<RawKey, Vec<RawKey>>,
    /// The same as pairs of machine and participant.
    by_machine: OrdSet<(RawKey, RawKey)>,
}

impl SeatsByNode {
    /// Adds up all seats of a page: for each its power, and the nodes that its presences name.
    pub fn of(seats: impl IntoIterator<Item = (u64, [Option<PublicKey>; 2])>) -> SeatsByNode {
        let mut seating = SeatsByNode::default();
        seats.into_iter().for_each(|(power, nodes)| seating.add_seat(nodes, power));
        seating
    }

    /// The same further machines, with these seats in place of all present seats.
    pub(super) fn with_seats(
        self,
        seats: impl IntoIterator<Item = (u64, [Option<PublicKey>; 2])>,
    ) -> SeatsByNode {
        SeatsByNode { further: self.further, by_machine: self.by_machine, ..SeatsByNode::of(seats) }
    }

    /// The power of all seats that name a node.
    pub fn power(&self) -> u64 {
        self.power
    }

    /// Whether any seat names this node.
    pub fn names(&self, node: &PublicKey) -> bool {
        self.of_node(node).next().is_some()
    }

    /// Whether a seat names this node, or a participant lists it as a further machine.
    pub fn includes_node(&self, node: &PublicKey) -> bool {
        self.names(node) || self.participants_listing(node).next().is_some()
    }

    /// The participants that list this node as a further machine.
    pub fn participants_listing(
        &self,
        node: &PublicKey,
    ) -> impl Iterator<Item = PublicKey> + use<'_> {
        let rows = self
            .by_machine
            .range((node.raw(), RawKey([0; 32]))..=(node.raw(), RawKey([u8::MAX; 32])));
        rows.map(|(_, participant)| PublicKey::from_prevalidated(*participant))
    }

    /// The further machines of all participants, sorted. A machine comes once for each participant that lists it.
    pub fn further_machines(&self) -> impl Iterator<Item = RawKey> {
        self.by_machine.iter().map(|(machine, _)| *machine)
    }

    pub(super) fn further_machines_of(&self, participant: &RawKey) -> &[RawKey] {
        self.further.get(participant).map_or(&[], Vec::as_slice)
    }

    /// Replaces the further machines of a participant.
    pub(super) fn set_further_machines(&mut self, participant: RawKey, machines: Vec<RawKey>) {
        for machine in self.further.remove(&participant).unwrap_or_default() {
            self.by_machine.remove(&(machine, participant));
        }
        if !machines.is_empty() {
            self.by_machine.extend(machines.iter().map(|machine| (*machine, participant)));
            self.further.insert(participant, machines);
        }
    }

    /// The seats that this node may sign for, together with the other node that may.
    pub fn of_node(
        &self,
        node: &PublicKey,
    ) -> impl Iterator<Item = (Option<PublicKey>, Bench)> + use<'_> {
        let node = *node;
        let from = self.benches.range((node, None)..);
        from.take_while(move |((first, _), _)| *first == node)
            .map(|((_, other), bench)| (*other, *bench))
    }

    /// The differences to a later state: each pair of nodes once, with its seats before and after.
    pub fn changes(&self, after: &SeatsByNode) -> Vec<(Speakers, Bench, Bench)> {
        let all = self.benches.diff(&after.benches).map(|item| match item {
            DiffItem::Add(speakers, bench) => (*speakers, Bench::default(), *bench),
            DiffItem::Update { old, new } => (*old.0, *old.1, *new.1),
            DiffItem::Remove(speakers, bench) => (*speakers, *bench, Bench::default()),
        });
        all.filter(|((first, other), ..)| other.is_none_or(|other| *first < other)).collect()
    }

    /// Adds a seat of this power, whose presences name these nodes.
    pub(super) fn add_seat(&mut self, nodes: [Option<PublicKey>; 2], power: u64) {
        let speakers = seat_index_keys(nodes);
        if speakers[0].is_some() {
            self.power += power;
        }
        for key in speakers.into_iter().flatten() {
            let bench = self.benches.entry(key).or_default();
            bench.seats += 1;
            bench.power += power;
        }
    }

    /// Removes such a seat. A seat that was never added is ignored: that happens between two
    /// rosters (see `Governance::advance_to_next_seal`), after which all are added up again.
    pub(super) fn remove_seat(&mut self, nodes: [Option<PublicKey>; 2], power: u64) {
        let speakers = seat_index_keys(nodes);
        if speakers[0].is_some() {
            self.power = self.power.saturating_sub(power);
        }
        for key in speakers.into_iter().flatten() {
            let Some(bench) = self.benches.get_mut(&key) else { continue };
            bench.seats -= 1;
            bench.power = bench.power.saturating_sub(power);
            if bench.seats == 0 {
                self.benches.remove(&key);
            }
        }
    }
}

/// The keys under which a seat that names these nodes is listed.
fn seat_index_keys([sealed, newer]: [Option<PublicKey>; 2]) -> [Option<Speakers>; 2] {
    match (sealed, newer) {
        (Some(one), Some(other)) if one != other => {
            [Some((one, Some(other))), Some((other, Some(one)))]
        }
        (one, other) => [one.or(other).map(|node| (node, None)), None],
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn node(n: u8) -> Option<PublicKey> {
        Some(SecretKey::from_seed(&[n; 32]).public())
    }

    /// S2: a node that no presence names any more may sign for no seat.
    #[test]
    fn seats_are_added_up_by_their_nodes() {
        let [a, b] = [1, 2].map(node);
        let rows = [(5, [a, None]), (7, [a, a]), (11, [a, b]), (13, [b, a]), (17, [None, None])];
        let mut seating = SeatsByNode::of(rows);
        let of = |seating: &SeatsByNode, node: Option<PublicKey>| -> Vec<(bool, usize, u64)> {
            let benches = seating.of_node(&node.unwrap());
            benches.map(|(other, bench)| (other.is_some(), bench.seats, bench.power)).collect()
        };
        assert_eq!(seating.power(), 36);
        assert_eq!(of(&seating, a), [(false, 2, 12), (true, 2, 24)]);
        assert_eq!(of(&seating, b), [(true, 2, 24)]);
        let before = seating.clone();
        seating.remove_seat([a, b], 11);
        seating.add_seat([b, b], 11);
        assert_eq!(seating.power(), 36);
        assert_eq!(of(&seating, b), [(false, 1, 11), (true, 1, 13)]);
        assert_eq!(before.changes(&seating).len(), 2, "of the pair, and of one alone");
        for (power, nodes) in [(5, [a, None]), (7, [a, a]), (13, [b, a]), (11, [b, b])] {
            seating.remove_seat(nodes, power);
        }
        assert_eq!(seating, SeatsByNode::default());
        seating.remove_seat([a, b], 1);
        assert_eq!(seating, SeatsByNode::default());
    }
}
