//! Registers on whose next value the nodes of a page do not agree yet (S4).
//!
//! If a proposed seal changes a register differently than a node would, the node prevotes nil and objects to that
//! register. The next proposer leaves out the registers to which enough power objects. So a register that keeps
//! changing does not keep the other changes from becoming final.

use std::collections::BTreeMap;

use djdns_base::{
    id::{Id, Kind},
    key::{RawKey, SecretKey, Signature},
    util::sort::CompactSort,
};
use djdns_page::codec;
use serde::{Deserialize, Serialize};

use super::{
    Electorate,
    place::{PageHeight, has_valid_signature, message_fingerprint},
};
use crate::operation::Register;

/// Registers in one objection (choice: 1 KiB).
const REGISTERS_MAX: usize = 32;

/// The objection of a node. The signature covers `[height, round, registers]`, of kind `objection`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedObjection {
    pub node: RawKey,
    pub round: u32,
    /// Their [names](Register::name), sorted.
    pub registers: Vec<Id>,
    pub signature: Signature,
}

/// The newest objection of each node at one height.
#[derive(Clone, Debug, Default)]
pub(crate) struct Objections(BTreeMap<RawKey, SignedObjection>);

impl SignedObjection {
    /// Signs an objection to a proposal of this round.
    pub fn sign(
        place: &PageHeight,
        round: u32,
        registers: &[Register],
        node: &SecretKey,
    ) -> SignedObjection {
        let mut registers: Vec<Id> =
            registers.iter().take(REGISTERS_MAX).map(Register::name).collect();
        registers.sort_compact();

        let body = codec::encode(&(place.height, round, &registers));
        let signature = node.sign(Kind::Objection, &place.page, &body);
        SignedObjection { node: node.public().raw(), round, registers, signature }
    }

    /// Whether the node signed it, for this height.
    pub(crate) fn is_signed(&self, place: &PageHeight) -> bool {
        let body = codec::encode(&(place.height, self.round, &self.registers));
        has_valid_signature(&self.node, Kind::Objection, place, &body, &self.signature)
    }

    /// As [`SignedVote::mark`](super::messages::SignedVote::mark).
    pub fn mark(&self) -> u64 {
        message_fingerprint(&codec::encode(&(self.node, self.round, &self.registers)))
    }
}

impl Objections {
    /// Whether this is newer than what is known of its node.
    pub(crate) fn is_news(&self, objection: &SignedObjection) -> bool {
        let known = self.0.get(&objection.node);
        objection.registers.len() <= REGISTERS_MAX
            && known.is_none_or(|known| known.round < objection.round)
    }

    /// Records an objection whose signature was checked.
    pub(crate) fn record(&mut self, objection: SignedObjection) {
        self.0.insert(objection.node, objection);
    }

    /// The newest of each node.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &SignedObjection> {
        self.0.values()
    }

    /// The registers to which so much power objects that an honest node is part of it. With less, one dishonest node
    /// could keep a register from ever becoming final.
    pub(crate) fn upheld(&self, electorate: &Electorate) -> Vec<Id> {
        let mut against: BTreeMap<Id, u64> = BTreeMap::new();
        for objection in self.0.values() {
            let power = electorate.sum_power([&objection.node]);
            for register in &objection.registers {
                *against.entry(*register).or_default() += power;
            }
        }

        let upheld = against.into_iter().filter(|(_, power)| *power >= electorate.skip());
        upheld.map(|(register, _)| register).collect()
    }
}

#[cfg(test)]
mod tests {
    use djdns_page::name::{Name, Owner};

    use super::*;

    /// S4 refuses: to leave out a register because less power than `T - q + 1` objects to it.
    #[test]
    fn one_liar_keeps_no_name_out() {
        let nodes: Vec<SecretKey> = (0..4).map(|n| SecretKey::from_seed(&[n; 32])).collect();
        let power = nodes.iter().map(|node| (node.public().raw(), 1)).collect();
        let electorate = Electorate { power, total: 4, quorum: 3, ..Electorate::default() };
        let place = PageHeight { page: Id::ZERO, height: 1, previous: Id::ZERO };
        let page = Name::parse("club").unwrap();
        let wood = Register::Entry(Owner::parse("wood.club.", &page).unwrap());
        let registers = [wood, Register::Roster];
        let mut objections = Objections::default();
        // All four object to the first register, and two of them to the second as well.
        for (n, (node, expect)) in nodes.iter().zip([0, 1, 1, 2]).enumerate() {
            let signed = SignedObjection::sign(&place, 0, &registers[..1 + n % 2], node);
            assert!(signed.is_signed(&place) && objections.is_news(&signed));
            objections.record(signed.clone());
            assert!(!objections.is_news(&signed));
            assert_eq!(objections.upheld(&electorate).len(), expect, "{n}");
        }
    }
}
