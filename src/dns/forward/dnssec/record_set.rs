//! A record set of a response with its signatures, and its conversion for hickory.

use djdns_base::time::Timestamp;
use djdns_page::record::RecordType;
use hickory_proto::{
    rr::{self, RData, rdata::NULL},
    serialize::binary::{BinDecoder, Restrict},
};

use super::{BogusError, ValidationFault};
use crate::{
    convert::read_name,
    forward::reply::{Record, canonicalize_rdata},
    limits::{DNSSEC_SIGNATURES_MAX, DNSSEC_SKEW_MAX, DNSSEC_SKEW_MIN},
    query_name::{QueryName, name_len},
};

/// The records of one owner and type. There is at least one.
pub(crate) struct SignedRecordSet<'r> {
    pub owner: QueryName,
    pub rtype: RecordType,
    pub records: Vec<&'r Record>,
    /// The signatures by the deepest zone that can have the records.
    pub signatures: Vec<Rrsig<'r>>,
}

/// An RRSIG record (RFC 4034 section 3.1).
pub(crate) struct Rrsig<'r> {
    pub record: &'r Record,
    covered: RecordType,
    pub algorithm: u8,
    /// The labels of the owner that was signed, without a wildcard.
    labels: usize,
    pub original_ttl: u32,
    /// Seconds since 1970, modulo 2³².
    expires: u32,
    begins: u32,
    pub key: u16,
    /// In any letter case.
    signer: &'r [u8],
}

impl<'r> Rrsig<'r> {
    fn parse(record: &'r Record) -> Option<Rrsig<'r>> {
        let (head, rest) = record.rdata.split_first_chunk::<18>()?;
        let number = |at: usize| [head[at], head[at + 1], head[at + 2], head[at + 3]];
        Some(Rrsig {
            record,
            covered: RecordType(u16::from_be_bytes([head[0], head[1]])),
            algorithm: head[2],
            labels: usize::from(head[3]),
            original_ttl: u32::from_be_bytes(number(4)),
            expires: u32::from_be_bytes(number(8)),
            begins: u32::from_be_bytes(number(12)),
            key: u16::from_be_bytes([head[16], head[17]]),
            signer: rest.get(..name_len(rest)?)?,
        })
    }

    /// For how many seconds it may be cached. The clocks of signer and validator may differ by a tenth of its lifetime.
    pub(crate) fn seconds_left(&self, now: Timestamp) -> Result<u32, ValidationFault> {
        // Serial number arithmetic (RFC 4034 section 3.1.5).
        let between = |from: u32, to: u32| i64::from(to.wrapping_sub(from).cast_signed());
        let lifetime = between(self.begins, self.expires);
        let skew = (lifetime / 10).clamp(DNSSEC_SKEW_MIN, DNSSEC_SKEW_MAX);
        let left = between(now.0 as u32, self.expires);

        if lifetime < 0 || left < -skew {
            return Err(ValidationFault::Expired);
        }
        if between(now.0 as u32, self.begins) > skew {
            return Err(ValidationFault::NotYetValid);
        }

        let left = if left > 0 { left } else { left + skew };
        Ok(left as u32)
    }
}

impl<'r> SignedRecordSet<'r> {
    /// Finds a set in a section of a response.
    pub(crate) fn find(
        section: &'r [Record],
        owner: &[u8],
        rtype: RecordType,
    ) -> Option<SignedRecordSet<'r>> {
        let of_type = |rtype| {
            section.iter().filter(move |record| record.rtype == rtype && *record.owner == *owner)
        };
        let records: Vec<&Record> = of_type(rtype).collect();
        records.first()?;
        let owner = QueryName::read(owner)?;
        // A DS belongs to the zone above its owner.
        let is_above = |signature: &Rrsig<'_>| {
            let cut = owner.cut_at(&signature.signer.to_ascii_lowercase());
            cut.is_some_and(|cut| cut > 0 || rtype != RecordType::DS)
        };
        let mut signatures: Vec<Rrsig<'r>> = of_type(RecordType::RRSIG)
            .filter_map(Rrsig::parse)
            .filter(|signature| signature.covered == rtype && is_above(signature))
            .collect();
        let rank = |signature: &Rrsig<'_>| (signature.signer.len(), signature.labels);
        let best = signatures.iter().map(rank).max();
        signatures.retain(|signature| Some(rank(signature)) == best);
        signatures.truncate(DNSSEC_SIGNATURES_MAX);
        Some(SignedRecordSet { owner, rtype, records, signatures })
    }

    /// The first `most` sets of a section for whose records `is_wanted` holds.
    pub(crate) fn find_all(
        section: &'r [Record],
        most: usize,
        is_wanted: impl Fn(&Record) -> bool,
    ) -> Vec<SignedRecordSet<'r>> {
        let mut sets: Vec<SignedRecordSet<'r>> = Vec::new();
        for record in
            section.iter().filter(|record| record.rtype != RecordType::RRSIG && is_wanted(record))
        {
            let is_its = |set: &SignedRecordSet<'_>| {
                set.rtype == record.rtype && *set.owner.wire() == *record.owner
            };
            if sets.len() < most && !sets.iter().any(is_its) {
                sets.extend(SignedRecordSet::find(section, &record.owner, record.rtype));
            }
        }
        sets
    }

    /// The zone that the signatures name.
    pub(crate) fn signer_name(&self) -> Option<&[u8]> {
        let wire = self.owner.wire();
        Some(&wire[wire.len() - self.signatures.first()?.signer.len()..])
    }

    /// If the records were made from a wildcard, the label of the owner at which the wildcard's parent begins.
    pub(crate) fn wildcard_encloser_label(&self) -> Option<usize> {
        let label = self.owner.labels().checked_sub(self.signatures.first()?.labels)?;
        (label > usize::from(self.owner.wire().starts_with(b"\x01*"))).then_some(label)
    }

    /// The smallest TTL, in seconds.
    pub(crate) fn ttl(&self) -> u32 {
        self.records.iter().map(|record| record.ttl).min().unwrap_or_default()
    }

    /// Copies the records and signatures, with at most this TTL.
    pub(crate) fn copy_with_max_ttl(&self, ttl: u32) -> impl Iterator<Item = Record> {
        let signatures = self.signatures.iter().map(|signature| signature.record);
        let all = self.records.iter().copied().chain(signatures);
        all.map(move |record| Record { ttl: ttl.min(record.ttl), ..record.clone() })
    }

    pub(crate) fn to_bogus_error(&self, fault: ValidationFault) -> BogusError {
        BogusError::new(self.owner.wire(), self.rtype, fault)
    }

    /// The records for hickory, in canonical form and without their signatures.
    pub(crate) fn to_hickory_records(&self) -> Vec<rr::Record> {
        let mut data: Vec<Vec<u8>> = self
            .records
            .iter()
            .map(|record| canonicalize_rdata(record.rtype, &record.rdata))
            .collect();
        data.sort();
        data.dedup();

        let name = to_hickory_name(self.owner.wire());
        let ttl = self.ttl();
        data.into_iter()
            .map(|data| {
                rr::Record::from_rdata(name.clone(), ttl, to_hickory_rdata(self.rtype, data))
            })
            .collect()
    }
}

/// Converts a name that is known to be valid.
pub(crate) fn to_hickory_name(wire: &[u8]) -> rr::Name {
    read_name(wire).unwrap_or_else(rr::Name::root)
}

/// Parses the types that the validator reads. Other data stays as it was signed, whatever hickory thinks of it.
pub(crate) fn to_hickory_rdata(rtype: RecordType, data: Vec<u8>) -> RData {
    use rr::RecordType::{DNSKEY, DS, NSEC, NSEC3, RRSIG};
    let code = rr::RecordType::from(rtype.0);
    if data.is_empty() {
        return RData::Update0(code);
    }
    let read = || RData::read(&mut BinDecoder::new(&data), code, Restrict::new(data.len() as u16));
    let parsed = matches!(code, DNSKEY | DS | NSEC | NSEC3 | RRSIG).then(read);
    parsed.and_then(Result::ok).unwrap_or_else(|| RData::Unknown { code, rdata: NULL::with(data) })
}
