//! A zone with verified keys, and the checks of its records. They use neither a clock nor the network.

use hickory_proto::{dnssec::rdata::DS, rr};

use super::{
    Bogus, Fault,
    absence::{Presence, Proofs},
    budget::Context,
    keys::{self, ZoneKey, supported_digests},
    record_set::{RecordSet, hickory_name},
};
use crate::{
    dns::{
        Rcode,
        forward::reply::{Kept, Record},
        query_name::QueryName,
    },
    limits::{DNSSEC_HASHES_PER_CHECK, DNSSEC_KEY_BYTES_MAX, DNSSEC_KEYS_MAX, DNSSEC_PROOFS_MAX},
    page::{name::Name, record::RecordType},
};

/// A zone whose keys are verified.
pub(crate) struct Zone {
    pub name: Name,
    keys: Vec<ZoneKey>,
    /// The keys for data, if all of them are short. The zone may sign its data with them, or with its entry keys.
    short_keys: Vec<ZoneKey>,
}

/// A verified part of an answer.
pub(crate) struct Verified {
    /// Seconds for which the records and their signatures last.
    pub ttl: u32,
    /// What the proofs say about the name. Records of the name itself need none.
    pub presence: Presence,
    /// The records of the authority section that were needed.
    pub proofs: Vec<Record>,
}

/// What a zone says about a name right below one of its names.
pub(crate) enum Below {
    /// The name is no zone cut.
    Inside,
    /// An unsigned zone begins there, or may begin there.
    Unsigned,
    /// A signed zone begins there. This is the data of its DS records.
    Signed(Vec<Vec<u8>>),
}

impl Zone {
    /// Verifies the response to a DNSKEY query by the data of the zone's DS records. Returns the zone and its TTL.
    ///
    /// The zone is `None` if it counts as unsigned, because its algorithms or key sizes are not supported.
    pub(crate) fn from_keys(
        name: &QueryName,
        digests: &[Vec<u8>],
        kept: &Kept,
        context: Context<'_>,
    ) -> Result<(Option<Zone>, u32), Bogus> {
        let bogus = |fault| Bogus::new(name.wire(), RecordType::DNSKEY, fault);
        let digests = supported_digests(digests);
        if digests.is_empty() {
            return Ok((None, u32::MAX));
        }

        let set = RecordSet::find(&kept.answer, name.wire(), RecordType::DNSKEY);
        let set = set.ok_or_else(|| bogus(Fault::NoTrustedKey))?;
        let bytes: usize = set.records.iter().map(|record| record.rdata.len()).sum();
        if bytes > DNSSEC_KEY_BYTES_MAX || set.records.len().max(digests.len()) > DNSSEC_KEYS_MAX {
            return Err(bogus(Fault::TooLarge));
        }

        let owner = hickory_name(name.wire());
        let keys: Vec<ZoneKey> =
            set.records.iter().filter_map(|record| ZoneKey::read(&record.rdata)).collect();

        // Every DS has to prove a short key. Otherwise an attacker could hide the long key of a zone that has both.
        let proves_short_key =
            |digest: &DS| keys.iter().any(|key| key.is_short() && key.matches(digest, &owner));
        if digests.iter().all(proves_short_key) {
            return Ok((None, set.ttl()));
        }

        let (mut short_keys, keys): (Vec<ZoneKey>, Vec<ZoneKey>) =
            keys.into_iter().partition(ZoneKey::is_short);
        let is_proved = |key: &&ZoneKey| digests.iter().any(|digest| key.matches(digest, &owner));
        let proved: Vec<ZoneKey> = keys.iter().filter(is_proved).cloned().collect();
        let ttl = keys::verify(&set, name.wire(), &proved, Fault::NoTrustedKey, context)
            .map_err(bogus)?;

        // The set is verified now, so an attacker has neither added nor removed a key.
        let has_long_data_key = keys.iter().any(|key| !key.is_entry_point());
        short_keys.retain(|key| !key.is_entry_point() && !has_long_data_key);
        Ok((Some(Zone { name: name.to_name(), keys, short_keys }), ttl))
    }

    /// Whether only [`Zone::signs_weakly`] can tell if the zone counts as signed.
    pub(crate) fn may_sign_weakly(&self) -> bool {
        !self.short_keys.is_empty()
    }

    /// Reads the response to a SOA query for the zone. Returns whether only a short key has signed the SOA.
    pub(crate) fn signs_weakly(&self, kept: &Kept, context: Context<'_>) -> Result<bool, Bogus> {
        let soa = RecordSet::find(&kept.answer, self.name.wire(), RecordType::SOA);
        let soa =
            soa.ok_or_else(|| Bogus::new(self.name.wire(), RecordType::SOA, Fault::Unsigned))?;
        let Err(bogus) = self.verify_literal(&soa, context) else { return Ok(false) };

        let verified = keys::verify(&soa, self.name.wire(), &self.short_keys, bogus.fault, context);
        verified.map(|_| true).map_err(|fault| soa.bogus(fault))
    }

    /// The tags of its keys.
    pub(crate) fn tags(&self) -> Vec<u16> {
        self.keys.iter().map(|key| key.tag).collect()
    }

    /// Reads the response to a DS query for a name. Returns the result and its TTL.
    pub(crate) fn below(
        &self,
        name: &QueryName,
        kept: &Kept,
        context: Context<'_>,
    ) -> Result<(Below, u32), Bogus> {
        if let Some(set) = RecordSet::find(&kept.answer, name.wire(), RecordType::DS) {
            let ttl = self.verify_literal(&set, context)?;
            let digests: Vec<Vec<u8>> =
                set.records.iter().map(|record| record.rdata.to_vec()).collect();
            if supported_digests(&digests).is_empty() {
                return Ok((Below::Unsigned, ttl));
            }
            return Ok((Below::Signed(digests), ttl));
        }

        if let Some(alias) = RecordSet::find(&kept.answer, name.wire(), RecordType::CNAME) {
            return Ok((Below::Inside, self.verify(&alias, &kept.authority, context)?.ttl));
        }

        // Only the lack of a DS matters here, and not whether the name exists.
        let denial = self.deny(name, RecordType::DS, Rcode::NOERROR, &kept.authority, context)?;
        let below = match denial.presence {
            Presence::Delegation | Presence::Open => Below::Unsigned,
            _ => Below::Inside,
        };
        Ok((below, denial.ttl.min(kept.ttl())))
    }

    /// Verifies a record set. If it comes from a wildcard, `authority` has to prove that no closer name exists.
    pub(crate) fn verify(
        &self,
        set: &RecordSet<'_>,
        authority: &[Record],
        context: Context<'_>,
    ) -> Result<Verified, Bogus> {
        let ttl = self.verify_signature(set, context)?;
        let Some(encloser) = set.encloser() else {
            return Ok(Verified { ttl, presence: Presence::Exists, proofs: Vec::new() });
        };

        let sets = self.proofs(authority);
        let ttl = ttl.min(self.verify_all(&sets, context)?);

        let records: Vec<rr::Record> = sets.iter().flat_map(RecordSet::converted).collect();
        let proofs = Proofs::new(&records, hickory_name(self.name.wire()));
        match proofs.of_next_closer(&hickory_name(set.owner.suffix(encloser - 1))) {
            Presence::Unproven => Err(set.bogus(Fault::NoProof)),
            presence => Ok(Verified { ttl, presence, proofs: copies(&sets, ttl) }),
        }
    }

    /// Verifies that a name, or its records of a type, do not exist. The result says which of the two is proved.
    pub(crate) fn deny(
        &self,
        name: &QueryName,
        qtype: RecordType,
        rcode: Rcode,
        authority: &[Record],
        context: Context<'_>,
    ) -> Result<Verified, Bogus> {
        let soa = RecordSet::find(authority, self.name.wire(), RecordType::SOA);
        let sets: Vec<RecordSet<'_>> = soa.into_iter().chain(self.proofs(authority)).collect();
        let ttl = self.verify_all(&sets, context)?;

        let records: Vec<rr::Record> = sets.iter().flat_map(RecordSet::converted).collect();
        let proofs = Proofs::new(&records, hickory_name(self.name.wire()));
        let checks = proofs.hashes_for_denial(name.labels()) / DNSSEC_HASHES_PER_CHECK;
        context.work.spend(checks).map_err(|fault| Bogus::new(name.wire(), qtype, fault))?;

        match proofs.of_denial(&hickory_name(name.wire()), qtype.0.into(), rcode) {
            Presence::Unproven => Err(Bogus::new(name.wire(), qtype, Fault::NoProof)),
            presence => Ok(Verified { ttl, presence, proofs: copies(&sets, ttl) }),
        }
    }

    /// Verifies the sets of a proof, and returns their smallest TTL.
    fn verify_all(&self, sets: &[RecordSet<'_>], context: Context<'_>) -> Result<u32, Bogus> {
        let mut ttl = u32::MAX;
        for set in sets {
            ttl = ttl.min(self.verify_literal(set, context)?);
        }
        Ok(ttl)
    }

    /// Verifies a set that must not come from a wildcard. The NSEC of a wildcard would deny any name that it is moved to.
    fn verify_literal(&self, set: &RecordSet<'_>, context: Context<'_>) -> Result<u32, Bogus> {
        if set.encloser().is_some() {
            return Err(set.bogus(Fault::FromWildcard));
        }
        self.verify_signature(set, context)
    }

    fn verify_signature(&self, set: &RecordSet<'_>, context: Context<'_>) -> Result<u32, Bogus> {
        let unknown = Fault::UnknownKey(self.name.clone());
        let result = keys::verify(set, self.name.wire(), &self.keys, unknown, context);
        result.map_err(|fault| set.bogus(fault))
    }

    /// The NSEC and NSEC3 sets that name this zone as their signer.
    fn proofs<'r>(&self, authority: &'r [Record]) -> Vec<RecordSet<'r>> {
        let is_proof =
            |record: &Record| [RecordType::NSEC, RecordType::NSEC3].contains(&record.rtype);
        let mut sets = RecordSet::all(authority, DNSSEC_PROOFS_MAX, is_proof);
        sets.retain(|set| set.signer() == Some(self.name.wire()));
        sets
    }
}

fn copies(sets: &[RecordSet<'_>], ttl: u32) -> Vec<Record> {
    sets.iter().flat_map(|set| set.copy(ttl)).collect()
}
