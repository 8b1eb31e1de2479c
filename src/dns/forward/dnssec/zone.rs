//! A zone with verified keys, and the checks of its records. They use neither a clock nor the network.

use djdns_page::{name::Name, record::RecordType};
use hickory_proto::{dnssec::rdata::DS, rr};

use super::{
    BogusError, ValidationFault,
    absence::{DenialProofs, ProvenExistence},
    budget::VerifyContext,
    keys::{self, ZoneKey, parse_supported_ds},
    record_set::{SignedRecordSet, to_hickory_name},
};
use crate::{
    Rcode,
    forward::reply::{KeptResponse, Record},
    limits::{DNSSEC_HASHES_PER_CHECK, DNSSEC_KEY_BYTES_MAX, DNSSEC_KEYS_MAX, DNSSEC_PROOFS_MAX},
    query_name::QueryName,
};

/// A zone whose keys are verified.
pub(crate) struct VerifiedZone {
    pub name: Name,
    keys: Vec<ZoneKey>,
    /// The keys for data, if all of them are short. The zone may sign its data with them, or with its entry keys.
    short_keys: Vec<ZoneKey>,
}

/// A verified part of an answer.
pub(crate) struct VerifiedRecords {
    /// Seconds for which the records and their signatures last.
    pub ttl: u32,
    /// What the proofs say about the name. Records of the name itself need none.
    pub presence: ProvenExistence,
    /// The records of the authority section that were needed.
    pub proofs: Vec<Record>,
}

/// What a zone says about a name right below one of its names.
pub(crate) enum DelegationStatus {
    /// The name is no zone cut.
    Inside,
    /// An unsigned zone begins there, or may begin there.
    Unsigned,
    /// A signed zone begins there. This is the data of its DS records.
    Signed(Vec<Vec<u8>>),
}

impl VerifiedZone {
    /// Verifies the response to a DNSKEY query by the data of the zone's DS records. Returns the zone and its TTL.
    ///
    /// The zone is `None` if it counts as unsigned, because its algorithms or key sizes are not supported.
    pub(crate) fn from_dnskey_response(
        name: &QueryName,
        digests: &[Vec<u8>],
        kept: &KeptResponse,
        context: VerifyContext<'_>,
    ) -> Result<(Option<VerifiedZone>, u32), BogusError> {
        let bogus = |fault| BogusError::new(name.wire(), RecordType::DNSKEY, fault);
        let digests = parse_supported_ds(digests);
        if digests.is_empty() {
            return Ok((None, u32::MAX));
        }

        let set = SignedRecordSet::find(&kept.answer, name.wire(), RecordType::DNSKEY);
        let set = set.ok_or_else(|| bogus(ValidationFault::NoTrustedKey))?;
        let bytes: usize = set.records.iter().map(|record| record.rdata.len()).sum();
        if bytes > DNSSEC_KEY_BYTES_MAX || set.records.len().max(digests.len()) > DNSSEC_KEYS_MAX {
            return Err(bogus(ValidationFault::TooLarge));
        }

        let owner = to_hickory_name(name.wire());
        let keys: Vec<ZoneKey> = set
            .records
            .iter()
            .filter_map(|record| ZoneKey::from_dnskey_data(&record.rdata))
            .collect();

        // Every DS has to prove a short key. Otherwise an attacker could hide the long key of a zone that has both.
        let proves_short_key = |digest: &DS| {
            keys.iter().any(|key| key.is_short_rsa() && key.matches_ds(digest, &owner))
        };
        if digests.iter().all(proves_short_key) {
            return Ok((None, set.ttl()));
        }

        let (mut short_keys, keys): (Vec<ZoneKey>, Vec<ZoneKey>) =
            keys.into_iter().partition(ZoneKey::is_short_rsa);
        let is_proved =
            |key: &&ZoneKey| digests.iter().any(|digest| key.matches_ds(digest, &owner));
        let proved: Vec<ZoneKey> = keys.iter().filter(is_proved).cloned().collect();
        let ttl = keys::verify_record_set(
            &set,
            name.wire(),
            &proved,
            ValidationFault::NoTrustedKey,
            context,
        )
        .map_err(bogus)?;

        // The set is verified now, so an attacker has neither added nor removed a key.
        let has_long_data_key = keys.iter().any(|key| !key.is_entry_point());
        short_keys.retain(|key| !key.is_entry_point() && !has_long_data_key);
        Ok((Some(VerifiedZone { name: name.to_name(), keys, short_keys }), ttl))
    }

    /// Whether only [`VerifiedZone::signs_only_with_short_key`] can tell if the zone counts as signed.
    pub(crate) fn may_sign_with_short_key(&self) -> bool {
        !self.short_keys.is_empty()
    }

    /// Reads the response to a SOA query for the zone. Returns whether only a short key has signed the SOA.
    pub(crate) fn signs_only_with_short_key(
        &self,
        kept: &KeptResponse,
        context: VerifyContext<'_>,
    ) -> Result<bool, BogusError> {
        let soa = SignedRecordSet::find(&kept.answer, self.name.wire(), RecordType::SOA);
        let soa = soa.ok_or_else(|| {
            BogusError::new(self.name.wire(), RecordType::SOA, ValidationFault::Unsigned)
        })?;
        let Err(bogus) = self.verify_non_wildcard(&soa, context) else { return Ok(false) };

        let verified =
            keys::verify_record_set(&soa, self.name.wire(), &self.short_keys, bogus.fault, context);
        verified.map(|_| true).map_err(|fault| soa.to_bogus_error(fault))
    }

    /// The tags of its keys.
    pub(crate) fn key_tags(&self) -> Vec<u16> {
        self.keys.iter().map(|key| key.tag).collect()
    }

    /// Reads the response to a DS query for a name. Returns the result and its TTL.
    pub(crate) fn verify_ds_response(
        &self,
        name: &QueryName,
        kept: &KeptResponse,
        context: VerifyContext<'_>,
    ) -> Result<(DelegationStatus, u32), BogusError> {
        if let Some(set) = SignedRecordSet::find(&kept.answer, name.wire(), RecordType::DS) {
            let ttl = self.verify_non_wildcard(&set, context)?;
            let digests: Vec<Vec<u8>> =
                set.records.iter().map(|record| record.rdata.to_vec()).collect();
            if parse_supported_ds(&digests).is_empty() {
                return Ok((DelegationStatus::Unsigned, ttl));
            }
            return Ok((DelegationStatus::Signed(digests), ttl));
        }

        if let Some(alias) = SignedRecordSet::find(&kept.answer, name.wire(), RecordType::CNAME) {
            return Ok((
                DelegationStatus::Inside,
                self.verify_record_set(&alias, &kept.authority, context)?.ttl,
            ));
        }

        // Only the lack of a DS matters here, and not whether the name exists.
        let denial =
            self.verify_denial(name, RecordType::DS, Rcode::NOERROR, &kept.authority, context)?;
        let below = match denial.presence {
            ProvenExistence::Delegation | ProvenExistence::Open => DelegationStatus::Unsigned,
            _ => DelegationStatus::Inside,
        };
        Ok((below, denial.ttl.min(kept.ttl())))
    }

    /// Verifies a record set. If it comes from a wildcard, `authority` has to prove that no closer name exists.
    pub(crate) fn verify_record_set(
        &self,
        set: &SignedRecordSet<'_>,
        authority: &[Record],
        context: VerifyContext<'_>,
    ) -> Result<VerifiedRecords, BogusError> {
        let ttl = self.verify_signature(set, context)?;
        let Some(encloser) = set.wildcard_encloser_label() else {
            return Ok(VerifiedRecords {
                ttl,
                presence: ProvenExistence::Exists,
                proofs: Vec::new(),
            });
        };

        let sets = self.find_nsec_sets(authority);
        let ttl = ttl.min(self.verify_proof_sets(&sets, context)?);

        let records: Vec<rr::Record> =
            sets.iter().flat_map(SignedRecordSet::to_hickory_records).collect();
        let proofs = DenialProofs::new(&records, to_hickory_name(self.name.wire()));
        match proofs.prove_next_closer(&to_hickory_name(set.owner.suffix(encloser - 1))) {
            ProvenExistence::Unproven => Err(set.to_bogus_error(ValidationFault::NoProof)),
            presence => Ok(VerifiedRecords { ttl, presence, proofs: copy_records(&sets, ttl) }),
        }
    }

    /// Verifies that a name, or its records of a type, do not exist. The result says which of the two is proved.
    pub(crate) fn verify_denial(
        &self,
        name: &QueryName,
        qtype: RecordType,
        rcode: Rcode,
        authority: &[Record],
        context: VerifyContext<'_>,
    ) -> Result<VerifiedRecords, BogusError> {
        let soa = SignedRecordSet::find(authority, self.name.wire(), RecordType::SOA);
        let sets: Vec<SignedRecordSet<'_>> =
            soa.into_iter().chain(self.find_nsec_sets(authority)).collect();
        let ttl = self.verify_proof_sets(&sets, context)?;

        let records: Vec<rr::Record> =
            sets.iter().flat_map(SignedRecordSet::to_hickory_records).collect();
        let proofs = DenialProofs::new(&records, to_hickory_name(self.name.wire()));
        let checks = proofs.max_denial_hash_rounds(name.labels()) / DNSSEC_HASHES_PER_CHECK;
        context.work.spend(checks).map_err(|fault| BogusError::new(name.wire(), qtype, fault))?;

        match proofs.prove_denial(&to_hickory_name(name.wire()), qtype.0.into(), rcode) {
            ProvenExistence::Unproven => {
                Err(BogusError::new(name.wire(), qtype, ValidationFault::NoProof))
            }
            presence => Ok(VerifiedRecords { ttl, presence, proofs: copy_records(&sets, ttl) }),
        }
    }

    /// Verifies the sets of a proof, and returns their smallest TTL.
    fn verify_proof_sets(
        &self,
        sets: &[SignedRecordSet<'_>],
        context: VerifyContext<'_>,
    ) -> Result<u32, BogusError> {
        let mut ttl = u32::MAX;
        for set in sets {
            ttl = ttl.min(self.verify_non_wildcard(set, context)?);
        }
        Ok(ttl)
    }

    /// Verifies a set that must not come from a wildcard. The NSEC of a wildcard would deny any name that it is moved to.
    fn verify_non_wildcard(
        &self,
        set: &SignedRecordSet<'_>,
        context: VerifyContext<'_>,
    ) -> Result<u32, BogusError> {
        if set.wildcard_encloser_label().is_some() {
            return Err(set.to_bogus_error(ValidationFault::FromWildcard));
        }
        self.verify_signature(set, context)
    }

    fn verify_signature(
        &self,
        set: &SignedRecordSet<'_>,
        context: VerifyContext<'_>,
    ) -> Result<u32, BogusError> {
        let unknown = ValidationFault::UnknownKey(self.name.clone());
        let result = keys::verify_record_set(set, self.name.wire(), &self.keys, unknown, context);
        result.map_err(|fault| set.to_bogus_error(fault))
    }

    /// The NSEC and NSEC3 sets that name this zone as their signer.
    fn find_nsec_sets<'r>(&self, authority: &'r [Record]) -> Vec<SignedRecordSet<'r>> {
        let is_proof =
            |record: &Record| [RecordType::NSEC, RecordType::NSEC3].contains(&record.rtype);
        let mut sets = SignedRecordSet::find_all(authority, DNSSEC_PROOFS_MAX, is_proof);
        sets.retain(|set| set.signer_name() == Some(self.name.wire()));
        sets
    }
}

fn copy_records(sets: &[SignedRecordSet<'_>], ttl: u32) -> Vec<Record> {
    sets.iter().flat_map(|set| set.copy_with_max_ttl(ttl)).collect()
}
