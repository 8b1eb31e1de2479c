//! Reads what the verified NSEC and NSEC3 records of one zone say about a name.
//!
//! hickory does not tell whether a name is a delegation, calls a denial secure where opt-out leaves it open (RFC 5155 section 9.2),
//! and rejects some answers from wildcards.

use data_encoding::BASE32_DNSSEC;
use hickory_proto::{
    dnssec::rdata::{DNSSECRData, NSEC, NSEC3},
    rr::{Name, RData, Record, RecordType},
};

use crate::limits::DNSSEC_ITERATIONS_MAX;

/// What the records prove about a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    Exists,
    /// The name has NS records.
    Delegation,
    Absent,
    /// An unsigned delegation may be at or above the name, or the proof is too costly to check.
    Open,
    Unproven,
}

/// The NSEC records, and the NSEC3 records with the hashes of their owners.
pub struct Proofs<'r> {
    plain: Vec<(&'r Name, &'r NSEC)>,
    /// They all have the same parameters.
    hashed: Vec<(Vec<u8>, &'r NSEC3)>,
}

impl<'r> Proofs<'r> {
    pub fn new(records: &'r [Record]) -> Proofs<'r> {
        let mut proofs = Proofs { plain: Vec::new(), hashed: Vec::new() };
        for record in records {
            match &record.data {
                RData::DNSSEC(DNSSECRData::NSEC(data)) => proofs.plain.push((&record.name, data)),
                RData::DNSSEC(DNSSECRData::NSEC3(data)) => {
                    let is_alike = proofs.hashed.first().is_none_or(|(_, first)| {
                        (first.salt(), first.iterations()) == (data.salt(), data.iterations())
                    });
                    let label = record.name.iter().next().filter(|_| is_alike);
                    let hash = label.and_then(|label| BASE32_DNSSEC.decode(label).ok());
                    proofs.hashed.extend(hash.map(|hash| (hash, data)));
                }
                _ => {}
            }
        }
        proofs
    }

    /// What the records say about a name of `zone`. For NSEC3 this is the closest encloser proof (RFC 5155 section 8.3).
    pub fn of_name(&self, name: &Name, zone: &Name) -> Presence {
        if let Some((_, data)) = self.plain.iter().find(|(owner, _)| *owner == name) {
            return existing(data.type_set().contains(RecordType::NS));
        }
        if self.hashed.is_empty() {
            // An empty non-terminal has no record of its own.
            return if self.covering(name).is_some() {
                Presence::Absent
            } else {
                Presence::Unproven
            };
        }
        if self.is_too_costly() {
            return Presence::Open;
        }
        if let Some(data) = self.matching(name) {
            return existing(data.type_set().contains(RecordType::NS));
        }
        let mut next_closer = name.clone();
        while next_closer != *zone && !next_closer.is_root() {
            let encloser = next_closer.base_name();
            match self.matching(&encloser) {
                Some(data) if data.is_ancestor_delegation() => break,
                None if encloser != *zone => next_closer = encloser,
                _ => return self.of_next_closer(&next_closer),
            }
        }
        Presence::Unproven
    }

    /// What the records say about a name whose parent is known to exist (RFC 4035 section 5.3.4, RFC 5155 section 8.8).
    pub fn of_next_closer(&self, name: &Name) -> Presence {
        if self.covering(name).is_some_and(|data| !name.zone_of(data.next_domain_name())) {
            return Presence::Absent;
        }
        if self.is_too_costly() {
            return Presence::Open;
        }
        let Some(hash) = self.hash(name) else { return Presence::Unproven };
        let covers = |(owner, data): &&(Vec<u8>, &NSEC3)| {
            is_between(&owner[..], &hash[..], data.next_hashed_owner_name())
        };
        match self.hashed.iter().find(covers) {
            Some((_, data)) if data.opt_out() => Presence::Open,
            Some(_) => Presence::Absent,
            None => Presence::Unproven,
        }
    }

    /// The NSEC record whose gap has the name. A record at a delegation or DNAME says nothing about names below it.
    fn covering(&self, name: &Name) -> Option<&NSEC> {
        let covers = |(owner, data): &&(&Name, &NSEC)| {
            is_between(*owner, name, data.next_domain_name())
                && !(data.is_ancestor_delegation() && owner.zone_of(name))
        };
        self.plain.iter().find(covers).map(|(_, data)| *data)
    }

    fn matching(&self, name: &Name) -> Option<&NSEC3> {
        let hash = self.hash(name)?;
        self.hashed.iter().find(|(owner, _)| *owner == hash).map(|(_, data)| *data)
    }

    fn hash(&self, name: &Name) -> Option<Vec<u8>> {
        let (_, data) = self.hashed.first()?;
        let hash = data.hash_algorithm().hash(data.salt(), name, data.iterations()).ok()?;
        Some(hash.as_ref().to_vec())
    }

    fn is_too_costly(&self) -> bool {
        self.hashed.first().is_some_and(|(_, data)| data.iterations() > DNSSEC_ITERATIONS_MAX)
    }
}

fn existing(has_servers: bool) -> Presence {
    if has_servers { Presence::Delegation } else { Presence::Exists }
}

/// Whether a value lies in a gap of a chain, whose last link leads back to the first.
fn is_between<T: Ord + ?Sized>(from: &T, value: &T, to: &T) -> bool {
    if from < to { from < value && value < to } else { from < value || value < to }
}
