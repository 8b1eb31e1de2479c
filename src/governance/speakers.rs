//! The nodes that speak for the seats of a page in the consensus on its next seal (S2).
//!
//! A seat votes through the node in its sealed presence. A newer presence is sealed first, so that the old node and the
//! new one never both vote at one height. A seat without a sealed node votes through its newest presence at once.

use std::{borrow::Cow, collections::BTreeMap};

use djdns_base::key::RawKey;

use super::{
    presence::{Presence, marks::PresenceMarks},
    rounds::{Electorate, moved::MovedSeat},
    seal::{SealRecord, quorum},
    *,
};

/// The node that speaks for a seat.
pub struct Speaker<'a> {
    pub participant: PublicKey,
    pub node: PublicKey,
    /// The presence that names it, if that is not sealed yet: certificates enclose it.
    pub unsealed: Option<&'a Statement>,
}

impl Presence {
    /// Whether its node votes although another one is sealed.
    pub fn replaces_lost_node(&self) -> bool {
        self.node().is_some() && self.marks().is_old_node_lost
    }

    /// Says that the sealed node is lost, so that the new node votes at once. If the old node still runs, both may vote at one height.
    pub fn set_old_node_lost(&mut self, is_old_node_lost: bool) {
        self.beacons = PresenceMarks { is_old_node_lost, ..self.marks() }.write();
    }
}

impl Governance {
    /// The node that speaks for the seat of a participant, if any does.
    pub fn speaker(&self, participant: &PublicKey) -> Option<Speaker<'_>> {
        let of = |statement: &'_ Statement| statement.as_presence().and_then(Presence::node);
        let newer = self.presences.get(participant);
        let sealed = self.sealed_presences.get(participant).and_then(of);
        let is_lost =
            || newer.and_then(Statement::as_presence).is_some_and(Presence::replaces_lost_node);
        let (node, unsealed) = match sealed {
            Some(node) if !is_lost() => (node, None),
            _ => (newer.and_then(of)?, newer),
        };
        Some(Speaker { participant: *participant, node, unsealed })
    }

    /// The nodes that speak for all seats.
    pub fn speakers(&self) -> impl Iterator<Item = Speaker<'_>> {
        self.page.roster().iter().filter_map(|(participant, _)| self.speaker(participant))
    }

    /// The seats that may have voted through a node that the newest seal does not name.
    ///
    /// That is every seat with an unsealed presence, also if it names the sealed node or none. It may have replaced a presence that
    /// named another node, and a replaced presence leaves no trace.
    pub(crate) fn moved_seats(&self) -> Vec<MovedSeat> {
        let mut seats = Vec::new();
        for participant in self.presences.keys() {
            // A member's own key stands in for a missing node. It casts no votes.
            let node = self.speaker(participant).map_or(*participant, |speaker| speaker.node);

            seats.push(MovedSeat {
                power: self.page.roster().power(participant).map_or(0, u64::from),
                node: node.raw(),
                sealed_node: self.node_declared_lost(participant).map(|node| node.raw()),
            });
        }
        seats
    }

    /// The power of the seats for which the newest seal names a node.
    pub(crate) fn sealed_power(&self, node: &RawKey) -> u64 {
        let is_named = |participant: &PublicKey| {
            let presence = self.sealed_presences.get(participant).and_then(Statement::as_presence);
            presence.is_some_and(|presence| presence.node == [*node])
        };
        let seats = self.page.roster().iter().filter(|(participant, _)| is_named(participant));
        seats.map(|(_, power)| u64::from(power)).sum()
    }

    /// Whether a node votes for a seat in place of a lost node.
    pub fn takes_over_seat(&self, node: &PublicKey) -> bool {
        self.presences.iter().any(|(participant, statement)| {
            let names_node =
                statement.as_presence().is_some_and(|presence| presence.node == [node.raw()]);
            names_node && self.node_declared_lost(participant).is_some()
        })
    }

    /// The sealed node of a participant, if she has said that it is lost.
    pub fn node_declared_lost(&self, participant: &PublicKey) -> Option<PublicKey> {
        let speaker = self.speaker(participant)?;
        self.sealed_node(participant).filter(|sealed| *sealed != speaker.node)
    }

    fn sealed_node(&self, participant: &PublicKey) -> Option<PublicKey> {
        self.sealed_presences.get(participant)?.as_presence()?.node()
    }

    /// The record of the seal above this page, with all seats in its certificate.
    pub fn with_seats<'r>(&self, record: &'r SealRecord) -> Cow<'r, SealRecord> {
        let sealed = |key: &PublicKey| self.sealed_presence(key).cloned();
        match record.certificate.with_seats(self.page(), &sealed) {
            Cow::Borrowed(_) => Cow::Borrowed(record),
            Cow::Owned(certificate) => {
                let SealRecord { seal, contents, .. } = record.clone();
                Cow::Owned(SealRecord { seal, contents, certificate })
            }
        }
    }

    /// The nodes that decide on the next seal, and whose turn it is to propose.
    pub fn electorate(&self) -> Electorate {
        let roster = self.page.roster();
        let mut power: BTreeMap<RawKey, u64> = BTreeMap::new();
        let mut sealed = Vec::new();
        let mut all = Vec::new();
        let mut sealed_power = 0;
        let mut total = 0;
        for (participant, seat) in roster.iter() {
            let speaker = self.speaker(participant);
            let node = speaker.as_ref().map(|speaker| speaker.node.raw());
            total += u64::from(seat);
            all.push((total, node));
            if let Some(node) = node {
                *power.entry(node).or_default() += u64::from(seat);
            }
            // Nodes that know different presences must pick the same seat. If its node is lost, the new node takes the turn.
            if self.sealed_node(participant).is_some() {
                sealed_power += u64::from(seat);
                sealed.push((sealed_power, node));
            }
        }
        let quorum = quorum(self.page.parameters().track2_bp, total);
        let turns = if sealed.is_empty() { all } else { sealed };
        let page = self.page.id();
        let height = self.page.height() + 1;
        Electorate { page, height, power, total, quorum, turns }
    }
}
