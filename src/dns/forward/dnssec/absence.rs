//! Decides what the verified NSEC and NSEC3 records of one zone prove about a name.
//!
//! All proofs of absence are decided here: RFC 4035 section 5.4, RFC 5155 section 8, and RFC 6840 section 4.

use data_encoding::BASE32_DNSSEC;
use hickory_proto::{
    dnssec::rdata::{DNSSECRData, NSEC, NSEC3},
    rr::{Name, RData, Record, RecordType, RecordTypeSet},
};

use crate::{Rcode, limits::DNSSEC_ITERATIONS_MAX};

/// The types that an online signer lists for a name without records. 128 is NXNAME (RFC 9824).
const TYPES_WITHOUT_DATA: [RecordType; 3] =
    [RecordType::RRSIG, RecordType::NSEC, RecordType::Unknown(128)];

/// What the records prove about a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProvenExistence {
    /// The name exists, or a wildcard stands for it.
    Exists,
    /// The name has NS records.
    Delegation,
    Absent,
    /// An unsigned delegation may be at or above the name, or the proof is too costly to check.
    Open,
    Unproven,
}

/// The NSEC records, and the NSEC3 records with the hashes of their owners.
pub(crate) struct DenialProofs<'r> {
    zone: Name,
    plain: Vec<(&'r Name, &'r NSEC)>,
    /// They all have the same parameters.
    hashed: Vec<(Vec<u8>, &'r NSEC3)>,
}

impl<'r> DenialProofs<'r> {
    pub(crate) fn new(records: &'r [Record], zone: Name) -> DenialProofs<'r> {
        let mut proofs = DenialProofs { zone, plain: Vec::new(), hashed: Vec::new() };
        for record in records {
            match &record.data {
                RData::DNSSEC(DNSSECRData::NSEC(data)) => proofs.plain.push((&record.name, data)),
                RData::DNSSEC(DNSSECRData::NSEC3(data))
                    if record.name.base_name() == proofs.zone =>
                {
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

    /// The most rounds of hashing that the denial of a name with so many labels takes.
    pub(crate) fn max_denial_hash_rounds(&self, labels: usize) -> usize {
        let Some((_, data)) = self.hashed.first().filter(|_| !self.is_too_costly()) else {
            return 0;
        };

        // Each name up to the apex, the next closer name, and the wildcard twice.
        let names = labels.saturating_sub(self.zone.iter().len()) + 4;
        names * (usize::from(data.iterations()) + 1)
    }

    /// Why a name has no records of a type. The unsigned `rcode` counts only in an opt-out range.
    pub(crate) fn prove_denial(
        &self,
        name: &Name,
        qtype: RecordType,
        rcode: Rcode,
    ) -> ProvenExistence {
        match self.prove_nsec_denial(name, qtype) {
            ProvenExistence::Unproven => self.prove_nsec3_denial(name, qtype, rcode),
            presence => presence,
        }
    }

    /// What the records say about a name whose parent is known to exist (RFC 4035 section 5.3.4, RFC 5155 section 8.8).
    pub(crate) fn prove_next_closer(&self, name: &Name) -> ProvenExistence {
        if self.find_covering_nsec(name).is_some_and(|(_, next)| !name.zone_of(next)) {
            return ProvenExistence::Absent;
        }
        if self.is_too_costly() {
            return ProvenExistence::Open;
        }

        match self.find_covering_nsec3(name) {
            Some(data) if data.opt_out() => ProvenExistence::Open,
            Some(_) => ProvenExistence::Absent,
            None => ProvenExistence::Unproven,
        }
    }

    fn prove_nsec_denial(&self, name: &Name, qtype: RecordType) -> ProvenExistence {
        let presence = self.prove_nsec_exact_name(name, qtype);
        let Some((owner, next)) =
            self.find_covering_nsec(name).filter(|_| presence == ProvenExistence::Absent)
        else {
            return presence;
        };

        // The closest encloser is the deepest name that is also above one end of the gap.
        let mut next_closer = name.clone();
        let mut encloser = name.base_name();
        while !encloser.zone_of(owner) && !encloser.zone_of(next) {
            next_closer = encloser;
            encloser = next_closer.base_name();
        }
        apply_wildcard_proof(self.prove_nsec_exact_name(&next_closer.into_wildcard(), qtype))
    }

    /// What the NSEC records say about exactly this name.
    fn prove_nsec_exact_name(&self, name: &Name, qtype: RecordType) -> ProvenExistence {
        if let Some((_, data)) = self.plain.iter().find(|(owner, _)| *owner == name) {
            return prove_type_absent(data.type_set(), qtype);
        }

        match self.find_covering_nsec(name) {
            // An empty non-terminal has no record of its own.
            Some((_, next)) if name.zone_of(next) => ProvenExistence::Exists,
            Some(_) => ProvenExistence::Absent,
            None => ProvenExistence::Unproven,
        }
    }

    fn prove_nsec3_denial(&self, name: &Name, qtype: RecordType, rcode: Rcode) -> ProvenExistence {
        if self.is_too_costly() {
            return ProvenExistence::Open;
        }
        if let Some(data) = self.find_matching_nsec3(name) {
            return prove_type_absent(data.type_set(), qtype);
        }

        let Some(next_closer) = self.find_next_closer(name) else {
            return ProvenExistence::Unproven;
        };
        let Some(gap) = self.find_covering_nsec3(&next_closer) else {
            return ProvenExistence::Unproven;
        };

        let wildcard = next_closer.into_wildcard();
        let by_wildcard = match self.find_matching_nsec3(&wildcard) {
            Some(data) => apply_wildcard_proof(prove_type_absent(data.type_set(), qtype)),
            None if self.find_covering_nsec3(&wildcard).is_some() => ProvenExistence::Absent,
            None => ProvenExistence::Unproven,
        };

        if !gap.opt_out() {
            return by_wildcard;
        }
        // Unsigned delegations and the empty names above them have no NSEC3, so only NXDOMAIN has to deny the wildcard.
        if rcode == Rcode::NXDOMAIN && by_wildcard != ProvenExistence::Absent {
            return ProvenExistence::Unproven;
        }
        ProvenExistence::Open
    }

    /// The name right below the closest encloser that has an NSEC3 record (RFC 5155 section 8.3).
    fn find_next_closer(&self, name: &Name) -> Option<Name> {
        let mut next_closer = name.clone();
        while next_closer != self.zone && !next_closer.is_root() {
            let encloser = next_closer.base_name();
            match self.find_matching_nsec3(&encloser) {
                Some(data) if data.is_ancestor_delegation() => return None,
                Some(_) => return Some(next_closer),
                None => next_closer = encloser,
            }
        }
        None
    }

    /// The ends of the NSEC gap that has the name. A record at a delegation or DNAME says nothing about names below it.
    fn find_covering_nsec(&self, name: &Name) -> Option<(&Name, &Name)> {
        let covers = |(owner, data): &&(&Name, &NSEC)| {
            is_in_gap(*owner, name, data.next_domain_name())
                && !(data.is_ancestor_delegation() && owner.zone_of(name))
        };
        self.plain.iter().find(covers).map(|(owner, data)| (*owner, data.next_domain_name()))
    }

    fn find_covering_nsec3(&self, name: &Name) -> Option<&NSEC3> {
        let hash = self.nsec3_hash(name)?;
        let covers = |(owner, data): &&(Vec<u8>, &NSEC3)| {
            is_in_gap(&owner[..], &hash[..], data.next_hashed_owner_name())
        };
        self.hashed.iter().find(covers).map(|(_, data)| *data)
    }

    fn find_matching_nsec3(&self, name: &Name) -> Option<&NSEC3> {
        let hash = self.nsec3_hash(name)?;
        self.hashed.iter().find(|(owner, _)| *owner == hash).map(|(_, data)| *data)
    }

    fn nsec3_hash(&self, name: &Name) -> Option<Vec<u8>> {
        let (_, data) = self.hashed.first()?;
        let hash = data.hash_algorithm().hash(data.salt(), name, data.iterations()).ok()?;
        Some(hash.as_ref().to_vec())
    }

    fn is_too_costly(&self) -> bool {
        self.hashed.first().is_some_and(|(_, data)| data.iterations() > DNSSEC_ITERATIONS_MAX)
    }
}

/// What the types of a name prove about a type that it is said to lack. A DNAME affects only the names below it.
fn prove_type_absent(types: &RecordTypeSet, qtype: RecordType) -> ProvenExistence {
    if types.contains(qtype) || types.contains(RecordType::CNAME) {
        return ProvenExistence::Unproven;
    }
    if qtype == RecordType::ANY && types.iter().any(|rtype| !TYPES_WITHOUT_DATA.contains(&rtype)) {
        return ProvenExistence::Unproven;
    }

    // At a zone cut, the parent knows only about the DS, and the child about all other types.
    let is_apex = types.contains(RecordType::SOA);
    let is_delegation = types.contains(RecordType::NS) && !is_apex;
    match qtype {
        RecordType::DS if is_apex => ProvenExistence::Unproven,
        RecordType::DS if is_delegation => ProvenExistence::Delegation,
        _ if is_delegation => ProvenExistence::Unproven,
        _ => ProvenExistence::Exists,
    }
}

/// What the presence of a wildcard means for a name that it stands for. A wildcard delegates nothing (RFC 4592 section 4.2).
fn apply_wildcard_proof(presence: ProvenExistence) -> ProvenExistence {
    match presence {
        ProvenExistence::Delegation => ProvenExistence::Exists,
        presence => presence,
    }
}

/// Whether a value lies in a gap of a chain, whose last link leads back to the first.
fn is_in_gap<T: Ord + ?Sized>(from: &T, value: &T, to: &T) -> bool {
    if from < to { from < value && value < to } else { from < value || value < to }
}
