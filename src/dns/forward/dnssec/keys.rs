//! The keys of a zone, the DS records that prove them, and the verification of signatures with them.
//!
//! A DS record with SHA-1 is ignored if the zone also has a stronger DS record. Ed448 is not supported, so its zones count as unsigned.

use djdns_page::record::RecordType;
use hickory_proto::{
    dnssec::{
        DigestType, PublicKey, TBS, Verifier,
        rdata::{DNSKEY, DNSSECRData, DS},
    },
    rr::{self, DNSClass, RData},
};

use super::{
    ValidationFault,
    budget::VerifyContext,
    record_set::{Rrsig, SignedRecordSet, to_hickory_name, to_hickory_rdata},
    short_rsa,
};
use crate::limits::{DNSSEC_RECORDS_PER_CHECK, DNSSEC_RSA_BYTES_MIN, DNSSEC_TAG_COLLISIONS_MAX};

/// The numbers of the algorithms that use RSA (RFC 8624 section 3.1).
const RSA_ALGORITHMS: [u8; 4] = [5, 7, 8, 10];

/// A key that may sign records.
#[derive(Clone)]
pub(crate) struct ZoneKey {
    pub tag: u16,
    data: DNSKEY,
}

impl ZoneKey {
    /// Reads the data of a DNSKEY record. `None` if the key is malformed, revoked or no zone key.
    pub(crate) fn from_dnskey_data(rdata: &[u8]) -> Option<ZoneKey> {
        match to_hickory_rdata(RecordType::DNSKEY, rdata.to_vec()) {
            RData::DNSSEC(DNSSECRData::DNSKEY(data)) if data.zone_key() && !data.revoke() => {
                Some(ZoneKey { tag: DNSKEY::calculate_key_tag_internal(rdata), data })
            }
            _ => None,
        }
    }

    /// The data of a DS record for this key, with SHA-256.
    pub(crate) fn to_ds_data(&self, zone: &[u8]) -> Option<Vec<u8>> {
        let hash = self.data.to_digest(&to_hickory_name(zone), DigestType::SHA256).ok()?;
        let head = [self.algorithm(), u8::from(DigestType::SHA256)];
        Some([&self.tag.to_be_bytes()[..], &head[..], hash.as_ref()].concat())
    }

    /// Whether a DS record of `zone` stands for this key.
    pub(crate) fn matches_ds(&self, digest: &DS, zone: &rr::Name) -> bool {
        digest.key_tag() == self.tag
            && u8::from(digest.algorithm()) == self.algorithm()
            && digest.covers(zone, &self.data).unwrap_or(false)
    }

    /// Whether its flags say that it signs keys rather than other records.
    pub(crate) fn is_entry_point(&self) -> bool {
        self.data.secure_entry_point()
    }

    /// Whether it is an RSA key that is too short to be trusted (RFC 3110 section 2).
    pub(crate) fn is_short_rsa(&self) -> bool {
        self.short_rsa_components().is_some()
    }

    /// The exponent and the modulus of a short key.
    fn short_rsa_components(&self) -> Option<(&[u8], &[u8])> {
        if !RSA_ALGORITHMS.contains(&self.algorithm()) {
            return None;
        }

        let parts = match self.data.public_key().public_bytes() {
            [0, high, low, rest @ ..] => {
                rest.split_at_checked(usize::from(u16::from_be_bytes([*high, *low])))
            }
            [length, rest @ ..] => rest.split_at_checked(usize::from(*length)),
            [] => None,
        };
        parts.filter(|(_, modulus)| modulus.len() < DNSSEC_RSA_BYTES_MIN)
    }

    fn algorithm(&self) -> u8 {
        u8::from(self.data.public_key().algorithm())
    }

    fn verify_signature(&self, signature: &Rrsig<'_>, records: &[rr::Record]) -> bool {
        let parsed = to_hickory_rdata(RecordType::RRSIG, signature.record.rdata.to_vec());
        let RData::DNSSEC(DNSSECRData::RRSIG(parsed)) = parsed else { return false };
        let owner = to_hickory_name(&signature.record.owner);

        if let Some((exponent, modulus)) = self.short_rsa_components() {
            let Ok(signed) = TBS::from_input(&owner, DNSClass::IN, parsed.input(), records.iter())
            else {
                return false;
            };
            return short_rsa::verify(
                self.algorithm(),
                exponent,
                modulus,
                signed.as_ref(),
                parsed.sig(),
            );
        }
        self.data.public_key().algorithm().is_supported()
            && self.data.verify_rrsig(&owner, DNSClass::IN, &parsed, records.iter()).is_ok()
    }
}

/// Reads the data of DS records, and skips unknown algorithms and digest types (RFC 4035 section 5.2).
pub(crate) fn parse_supported_ds(digests: &[Vec<u8>]) -> Vec<DS> {
    let read = |rdata: &Vec<u8>| match to_hickory_rdata(RecordType::DS, rdata.clone()) {
        RData::DNSSEC(DNSSECRData::DS(digest)) => Some(digest),
        _ => None,
    };
    let is_supported =
        |digest: &DS| digest.algorithm().is_supported() && digest.digest_type().is_supported();

    let mut supported: Vec<DS> = digests.iter().filter_map(read).filter(is_supported).collect();

    // RFC 4509 section 3.
    let is_strong = |digest: &DS| digest.digest_type() != DigestType::SHA1;
    if supported.iter().any(is_strong) {
        supported.retain(is_strong);
    }
    supported
}

/// Verifies that one of the keys of `zone` has signed a set, and returns its TTL (RFC 4035 section 5.3).
///
/// `unknown` is the fault if no signature names one of the keys.
pub(crate) fn verify_record_set(
    set: &SignedRecordSet<'_>,
    zone: &[u8],
    keys: &[ZoneKey],
    unknown: ValidationFault,
    context: VerifyContext<'_>,
) -> Result<u32, ValidationFault> {
    if set.signer_name() != Some(zone) {
        return Err(ValidationFault::Unsigned);
    }
    // A zone has no wildcard above its apex.
    if set.wildcard_encloser_label().is_some_and(|label| set.owner.suffix(label).len() < zone.len())
    {
        return Err(ValidationFault::WrongSignature);
    }

    let records = set.to_hickory_records();
    let mut faults = Vec::new();
    for signature in &set.signatures {
        let is_named =
            |key: &&ZoneKey| key.tag == signature.key && key.algorithm() == signature.algorithm;
        let named: Vec<&ZoneKey> =
            keys.iter().filter(is_named).take(DNSSEC_TAG_COLLISIONS_MAX).collect();
        if named.is_empty() {
            continue;
        }

        // The dates of a forged signature mean nothing, and must not pass for a wrong clock.
        context.work.spend(named.len() * (1 + records.len() / DNSSEC_RECORDS_PER_CHECK))?;
        if !named.iter().any(|key| key.verify_signature(signature, &records)) {
            faults.push(ValidationFault::WrongSignature);
            continue;
        }

        match signature.seconds_left(context.now) {
            Ok(left) => return Ok(set.ttl().min(signature.original_ttl).min(left)),
            Err(fault) => faults.push(fault),
        }
    }

    let by_priority =
        [ValidationFault::WrongSignature, ValidationFault::NotYetValid, ValidationFault::Expired];
    Err(by_priority.into_iter().find(|fault| faults.contains(fault)).unwrap_or(unknown))
}
