//! Incremental counting of attestations (T6): the cost grows with the changes, not with the seats.
//!
//! The result is the freshness that [`Attestations::picture`] gives.

use std::collections::{BTreeMap, BTreeSet};

use imbl::ordmap::DiffItem;

use super::{
    picture::{Freshness, judge_freshness, rank_seals_by_support},
    *,
};
use crate::node_power::{Bench, SeatsByNode};

/// The power behind each seal, for the attestations of one page at one time.
#[derive(Clone, Debug, Default)]
pub struct Count {
    field: Attestations,
    seating: SeatsByNode,
    now: u64,
    /// The counted attestation of each node, and the time at which it changes by itself.
    counted: BTreeMap<PublicKey, CountedAttestation>,
    turns: BTreeSet<(u64, PublicKey)>,
    named: BTreeMap<(u64, Id), u64>,
    /// The number of attestations and seats counted so far. Seats of the same nodes count as one.
    work: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct CountedAttestation {
    word: Option<SealClaim>,
    turn: Option<u64>,
}

/// Nodes that may speak for seats, with those seats.
type SeatGroup = (PublicKey, Option<PublicKey>, Bench);

impl Count {
    /// Whether the page is fresh at `now`, in seconds since 1970, and why. Counts only the changes
    /// since the last call; everything, if the clock was set back.
    pub fn freshness(&mut self, field: &Attestations, page: &Governance, now: u64) -> Freshness {
        self.update_incrementally(field, page, now);
        let best = rank_seals_by_support(page, &self.named).into_iter().next();
        judge_freshness(page, best.as_ref())
    }

    fn update_incrementally(&mut self, field: &Attestations, page: &Governance, now: u64) {
        if now < self.now {
            *self = Count { work: self.work, ..Count::default() };
        }
        let over = self.turns.iter().take_while(|(at, _)| *at <= now);
        let mut nodes: BTreeSet<PublicKey> = over.map(|(_, node)| *node).collect();
        self.field.collect_changed_nodes(field, &mut nodes);
        (self.field, self.now) = (field.clone(), now);
        for ((one, other), before, after) in self.seating.changes(page.seating()) {
            self.remove_seats((one, other, before));
            self.add_seats((one, other, after));
        }
        self.seating = page.seating().clone();
        nodes.iter().for_each(|node| self.recount_node(node));
    }

    /// Counts the current attestation of a node.
    fn recount_node(&mut self, node: &PublicKey) {
        self.work += 1;
        let turn = self.field.next_validity_change(node, self.now);
        let counted = CountedAttestation { word: self.field.valid_claim_at(node, self.now), turn };
        let before = self.counted.get(node).copied();
        before.and_then(|counted| counted.turn).map(|at| self.turns.remove(&(at, *node)));
        self.turns.extend(turn.map(|at| (at, *node)));
        let benches = self.seating.of_node(node).map(|(other, bench)| (*node, other, bench));
        let benches: Vec<SeatGroup> = benches.collect();
        benches.iter().for_each(|seats| self.remove_seats(*seats));
        match counted {
            CountedAttestation { word: None, turn: None } => self.counted.remove(node),
            counted => self.counted.insert(*node, counted),
        };
        benches.iter().for_each(|seats| self.add_seats(*seats));
    }

    fn add_seats(&mut self, seats: SeatGroup) {
        self.work += 1;
        let power = seats.2.power;
        if let Some(seal) = self.attested_seal(seats).filter(|_| power > 0) {
            *self.named.entry(seal).or_default() += power;
        }
    }

    fn remove_seats(&mut self, seats: SeatGroup) {
        let power = seats.2.power;
        let Some(seal) = self.attested_seal(seats).filter(|_| power > 0) else { return };
        if let Some(named) = self.named.get_mut(&seal) {
            *named -= power;
            if *named == 0 {
                self.named.remove(&seal);
            }
        }
    }

    /// The attested seal for these seats.
    fn attested_seal(&self, (one, other, _): SeatGroup) -> Option<(u64, Id)> {
        let word = |node: PublicKey| Some((self.counted.get(&node)?.word?, node));
        let words = word(one).into_iter().chain(other.and_then(word));
        let (word, _) = words.max_by_key(SealClaim::seat_priority_key)?;
        Some((word.height, word.seal))
    }
}

impl Attestations {
    /// Collects the nodes whose attestations differ between the two.
    fn collect_changed_nodes(&self, after: &Attestations, nodes: &mut BTreeSet<PublicKey>) {
        nodes.extend(self.heard.diff(&after.heard).map(|item| match item {
            DiffItem::Add(node, _) | DiffItem::Remove(node, _) => *node,
            DiffItem::Update { new: (node, _), .. } => *node,
        }));
        let certified = [&self.certified, &after.certified].map(Option::as_ref);
        let is_same = match certified {
            [Some(one), Some(other)] => one.head == other.head && one.nodes.ptr_eq(&other.nodes),
            [one, other] => one.is_none() && other.is_none(),
        };
        if !is_same {
            nodes.extend(
                certified.into_iter().flatten().flat_map(|certificate| certificate.nodes.iter()),
            );
        }
    }

    /// The time after `now` at which this node's attestation starts to count or expires.
    fn next_validity_change(&self, node: &PublicKey, now: u64) -> Option<u64> {
        let over = |time: u64| time.saturating_add(ATTESTATION_LIFE.as_secs());
        let heard = self.latest_for_node(node).flat_map(|said| [said.time(), over(said.time())]);
        let commit = self.commit_claim(node).map(|word| word.time);
        let commit = commit.map(|time| [time.saturating_sub(SEAL_AHEAD.as_secs()), over(time)]);
        heard.chain(commit.into_iter().flatten()).filter(|at| *at > now).min()
    }
}

#[cfg(test)]
mod tests;
