//! Verifies small zones that are signed here. `tests/suites/dnssec` compares whole hierarchies with Unbound.

use std::assert_matches;

use data_encoding::BASE32_DNSSEC;
use djdns_base::time::Timestamp;
use ed25519_dalek::{Signer, SigningKey};
use hickory_proto::dnssec::{Nsec3HashAlgorithm, rdata::DNSKEY};
use sha2::{Digest, Sha256};

use super::{
    absence::ProvenExistence,
    budget::VerifyContext,
    record_set::{SignedRecordSet, to_hickory_name},
    zone::{DelegationStatus, VerifiedZone},
    *,
};
use crate::{
    Rcode,
    forward::reply::{KeptResponse, Record},
};

const ED25519: u8 = 15;
const DAY: i64 = 86_400;

fn now() -> Timestamp {
    Timestamp(1_800_000_000)
}

fn context() -> VerifyContext<'static> {
    VerifyContext { now: now(), work: Box::leak(Box::default()) }
}

fn path(text: &str) -> QueryName {
    QueryName::from(&Name::parse(text).unwrap())
}

/// A zone with one key.
struct Signing(&'static str, SigningKey);

impl Signing {
    fn new(zone: &'static str, seed: u8) -> Signing {
        Signing(zone, SigningKey::from_bytes(&[seed; 32]))
    }

    fn key(&self) -> Vec<u8> {
        [&[1, 1, 3, ED25519][..], self.1.verifying_key().as_bytes()].concat()
    }

    fn tag(&self) -> [u8; 2] {
        DNSKEY::calculate_key_tag_internal(&self.key()).to_be_bytes()
    }

    fn digest(&self, algorithm: u8) -> Vec<u8> {
        let digest = Sha256::digest([path(self.0).wire(), &self.key()].concat());
        [&self.tag()[..], &[algorithm, 2], &digest].concat()
    }

    /// Sorted records and their signature, which lasts for two days around `shift` seconds from now.
    fn sign_set(&self, owner: &str, rtype: RecordType, set: &[Vec<u8>], shift: i64) -> Vec<Record> {
        let name = path(owner);
        let zone = path(self.0);
        let date = |days: i64| ((now().0 as i64 + shift + days * DAY) as u32).to_be_bytes();
        let labels = name.labels() as u8 - u8::from(owner.starts_with('*'));
        let code = rtype.0.to_be_bytes();
        let seconds = 300u32.to_be_bytes();
        let head: [&[u8]; 7] =
            [&code, &[ED25519, labels], &seconds, &date(1), &date(-1), &self.tag(), zone.wire()];
        let head = head.concat();

        let mut signed = head.clone();
        for rdata in set {
            let len = (rdata.len() as u16).to_be_bytes();
            let parts: [&[u8]; 6] = [name.wire(), &code, &[0, 1], &seconds, &len, rdata];
            signed.extend(parts.concat());
        }
        let signature = [&head[..], &self.1.sign(&signed).to_bytes()].concat();

        let record = |rtype, rdata: &[u8]| Record {
            owner: name.wire().into(),
            rtype,
            ttl: 300,
            rdata: rdata.into(),
        };
        let mut records: Vec<Record> = set.iter().map(|rdata| record(rtype, &rdata[..])).collect();
        records.push(record(RecordType::RRSIG, &signature[..]));
        records
    }

    fn sign_at(&self, owner: &str, rtype: RecordType, rdata: &[u8], shift: i64) -> Vec<Record> {
        self.sign_set(owner, rtype, &[rdata.to_vec()], shift)
    }

    fn sign(&self, owner: &str, rtype: RecordType, rdata: &[u8]) -> Vec<Record> {
        self.sign_at(owner, rtype, rdata, 0)
    }

    fn gap(&self, owner: &str, next: &str, types: &[RecordType]) -> Vec<Record> {
        self.sign(owner, RecordType::NSEC, &[path(next).wire(), &bitmap(types)[..]].concat())
    }

    /// An NSEC3 record of the root zone that covers only the hash of `name`, or matches it if it has types.
    fn hashed(&self, name: &str, types: &[RecordType], opt_out: bool) -> Vec<Record> {
        let hash =
            Nsec3HashAlgorithm::SHA1.hash(&[], &to_hickory_name(path(name).wire()), 0).unwrap();
        let mut owner = hash.as_ref().to_vec();
        let mut next = owner.clone();
        next[16..].fill(0xff);
        if types.is_empty() {
            owner[16..].fill(0);
        }

        let rdata =
            [&[1, u8::from(opt_out), 0, 0, 0, 20][..], &next[..], &bitmap(types)[..]].concat();
        self.sign(&BASE32_DNSSEC.encode(&owner), RecordType::NSEC3, &rdata)
    }

    /// A signed set of this key and others.
    fn keys_with(&self, others: &[Vec<u8>]) -> KeptResponse {
        let mut all = [&[self.key()][..], others].concat();
        all.sort();
        answer(self.sign_set(self.0, RecordType::DNSKEY, &all, 0))
    }

    fn denial(&self, rcode: Rcode, gaps: &[Vec<Record>]) -> KeptResponse {
        let soa = self.sign(self.0, RecordType::SOA, &[&[0; 21][..], &[60]].concat());
        KeptResponse {
            rcode,
            authority: [soa, gaps.concat()].concat().into(),
            ..KeptResponse::default()
        }
    }

    fn keys(&self) -> KeptResponse {
        answer(self.sign(self.0, RecordType::DNSKEY, &self.key()))
    }

    /// The zone, if these DS records prove its keys.
    fn open(
        &self,
        digests: &[Vec<u8>],
        keys: &KeptResponse,
    ) -> Result<Option<VerifiedZone>, ValidationFault> {
        let result = VerifiedZone::from_dnskey_response(&path(self.0), digests, keys, context());
        result.map(|(zone, _)| zone).map_err(|bogus| bogus.fault)
    }
}

/// The type bitmap of NSEC and NSEC3 records, for types below 256.
fn bitmap(types: &[RecordType]) -> Vec<u8> {
    let Some(highest) = types.iter().max() else { return Vec::new() };
    let mut bits = vec![0u8; usize::from(highest.0 / 8) + 1];
    for rtype in types {
        bits[usize::from(rtype.0 / 8)] |= 0x80u8 >> (rtype.0 % 8);
    }
    [vec![0, bits.len() as u8], bits].concat()
}

/// An RSA key of 768 bits. The flags are 256 for a key that signs data, or 257.
fn short_key(flags: u16) -> Vec<u8> {
    [&flags.to_be_bytes()[..], &[3, 8, 3, 1, 0, 1][..], &[0xc1; 96][..]].concat()
}

/// What the records prove about a name and type in the root zone.
fn deny(
    name: &str,
    qtype: RecordType,
    rcode: Rcode,
    gaps: &[Vec<Record>],
) -> Option<ProvenExistence> {
    let (signing, zone) = root();
    let kept = signing.denial(rcode, gaps);
    zone.verify_denial(&path(name), qtype, rcode, &kept.authority, context())
        .ok()
        .map(|verified| verified.presence)
}

fn answer(records: Vec<Record>) -> KeptResponse {
    KeptResponse { answer: records.into(), ..KeptResponse::default() }
}

fn root() -> (Signing, VerifiedZone) {
    let signing = Signing::new(".", 1);
    let zone = signing.open(&[signing.digest(ED25519)], &signing.keys()).unwrap().unwrap();
    (signing, zone)
}

fn verify(
    zone: &VerifiedZone,
    records: &[Record],
    authority: &[Record],
) -> Result<ProvenExistence, ValidationFault> {
    let set = SignedRecordSet::find(records, &records[0].owner, records[0].rtype).unwrap();
    zone.verify_record_set(&set, authority, context())
        .map(|verified| verified.presence)
        .map_err(|bogus| bogus.fault)
}

#[test]
fn each_wrong_signature_has_its_fault() {
    let (signing, zone) = root();
    let at = |shift| signing.sign_at("www", RecordType::A, &[192, 0, 2, 1], shift);
    assert_eq!(verify(&zone, &at(0), &[]), Ok(ProvenExistence::Exists));
    assert_eq!(verify(&zone, &at(-2 * DAY), &[]), Err(ValidationFault::Expired));
    assert_eq!(verify(&zone, &at(2 * DAY), &[]), Err(ValidationFault::NotYetValid));
    assert_eq!(verify(&zone, &at(0)[..1], &[]), Err(ValidationFault::Unsigned));
    let mut forged = at(0);
    forged[0].rdata[3] = 66;
    assert_eq!(verify(&zone, &forged, &[]), Err(ValidationFault::WrongSignature));
    let other = Signing::new(".", 2).sign("www", RecordType::A, &[192, 0, 2, 1]);
    assert_eq!(verify(&zone, &other, &[]), Err(ValidationFault::UnknownKey(Name::root())));
}

#[test]
fn ttl_ends_with_the_signature() {
    let (signing, zone) = root();
    let records = signing.sign_at("www", RecordType::A, &[192, 0, 2, 1], 100 - DAY);
    let set = SignedRecordSet::find(&records, &records[0].owner, RecordType::A).unwrap();
    assert!(zone.verify_record_set(&set, &[], context()).unwrap().ttl <= 100);
}

#[test]
fn names_in_record_data_are_signed_in_lower_case() {
    let (signing, zone) = root();
    let mut records = signing.sign("www", RecordType::CNAME, b"\x03web\0");
    records[0].rdata.make_ascii_uppercase();
    assert_eq!(verify(&zone, &records, &[]), Ok(ProvenExistence::Exists));
}

#[test]
fn keys_need_an_anchor_and_a_signature() {
    let (signing, _) = root();
    let fault = |kept: &KeptResponse| signing.open(&[signing.digest(ED25519)], kept).err();
    assert_eq!(fault(&Signing::new(".", 2).keys()), Some(ValidationFault::NoTrustedKey));
    assert_eq!(
        fault(&answer(signing.keys().answer[..1].to_vec())),
        Some(ValidationFault::Unsigned)
    );
}

#[test]
fn child_is_unsigned_only_by_a_proof() {
    let (signing, zone) = root();
    let child = Signing::new("org", 3);
    let below = |kept: &KeptResponse| {
        zone.verify_ds_response(&path("org"), kept, context()).map(|(status, _)| status)
    };
    let digest = |algorithm| answer(signing.sign("org", RecordType::DS, &child.digest(algorithm)));
    let Ok(DelegationStatus::Signed(digests)) = below(&digest(ED25519)) else {
        panic!("it is signed")
    };
    let keys = |of: &Signing| child.open(&digests, &of.keys());
    assert_eq!(keys(&child).unwrap().unwrap().key_tags(), [u16::from_be_bytes(child.tag())]);
    assert_eq!(keys(&Signing::new("org", 4)).err(), Some(ValidationFault::NoTrustedKey));
    assert!(matches!(below(&digest(200)), Ok(DelegationStatus::Unsigned)));
    let denial = |owner: &str, rtype| {
        below(&signing.denial(Rcode::NOERROR, &[signing.gap(owner, "zz", &[rtype])]))
    };
    assert!(matches!(denial("org", RecordType::NS), Ok(DelegationStatus::Unsigned)));
    assert!(matches!(denial("org", RecordType::A), Ok(DelegationStatus::Inside)));
    assert!(denial("uk", RecordType::NS).is_err());
    assert!(below(&signing.denial(Rcode::NOERROR, &[])).is_err());
    assert!(below(&KeptResponse::default()).is_err());
}

#[test]
fn wildcard_needs_a_proof_that_no_name_is_closer() {
    let (signing, zone) = root();
    let expanded = |name: &str| {
        let records = signing.sign("*.w", RecordType::A, &[192, 0, 2, 1]).into_iter();
        records
            .map(|record| Record { owner: path(name).wire().into(), ..record })
            .collect::<Vec<_>>()
    };
    let gap = signing.gap("*.w", "x.m.w", &[RecordType::A]);
    assert_eq!(verify(&zone, &expanded("*.w"), &[]), Ok(ProvenExistence::Exists));
    assert_eq!(verify(&zone, &expanded("a.w"), &gap), Ok(ProvenExistence::Absent));
    assert_eq!(verify(&zone, &expanded("b.a.w"), &gap), Ok(ProvenExistence::Absent));
    for (name, proof) in [("a.w", &[][..]), ("z.w", &gap), ("m.w", &gap), ("a.m.w", &gap)] {
        assert_eq!(verify(&zone, &expanded(name), proof), Err(ValidationFault::NoProof), "{name}");
    }
}

#[test]
fn denial_needs_both_gaps() {
    let (signing, zone) = root();
    let gaps =
        [signing.gap(".", "a", &[RecordType::SOA]), signing.gap("a", "m", &[RecordType::NS])];
    let deny = |name: &str, gaps: &[Vec<Record>]| {
        let kept = signing.denial(Rcode::NXDOMAIN, gaps);
        zone.verify_denial(&path(name), RecordType::A, kept.rcode, &kept.authority, context())
            .is_ok()
    };
    assert!(deny("b", &gaps));
    assert!(!deny("b", &gaps[1..]), "a wildcard may exist");
    assert!(!deny("z", &gaps));
    assert!(!deny("www.a", &gaps), "the name is below a delegation");
}

#[test]
fn clock_may_be_off_by_a_tenth_of_the_lifetime() {
    let (signing, zone) = root();
    let at = |shift| signing.sign_at("www", RecordType::A, &[192, 0, 2, 1], shift);
    let limit = DAY + 2 * DAY / 10;

    for (sign, fault) in [(1, ValidationFault::NotYetValid), (-1, ValidationFault::Expired)] {
        assert_eq!(verify(&zone, &at(sign * limit), &[]), Ok(ProvenExistence::Exists));
        assert_eq!(verify(&zone, &at(sign * (limit + 1)), &[]), Err(fault));

        let mut forged = at(sign * limit);
        forged[0].rdata[3] = 66;
        assert_eq!(verify(&zone, &forged, &[]), Err(ValidationFault::WrongSignature));
    }
}

#[test]
fn clock_skew_is_between_an_hour_and_a_day() {
    let (signing, _) = root();
    let left = |lifetime: i64, expired_since: i64| {
        let expires = now().0 as i64 - expired_since;
        let mut records = signing.sign("www", RecordType::A, &[192, 0, 2, 1]);
        records[1].rdata[8..12].copy_from_slice(&(expires as u32).to_be_bytes());
        records[1].rdata[12..16].copy_from_slice(&((expires - lifetime) as u32).to_be_bytes());

        let set = SignedRecordSet::find(&records, &records[0].owner, RecordType::A).unwrap();
        set.signatures[0].seconds_left(now()).ok()
    };

    assert_eq!(left(60, 3590), Some(10));
    assert_eq!(left(60, 3601), None);
    assert_eq!(left(100 * DAY, DAY - 10), Some(10));
    assert_eq!(left(100 * DAY, DAY + 1), None);
    assert_eq!(left(-1, 0), None);
}

#[test]
fn short_key_counts_only_if_every_ds_proves_one() {
    let zone = Signing::new("org", 3);
    let short = keys::ZoneKey::from_dnskey_data(&short_key(257))
        .unwrap()
        .to_ds_data(path("org").wire())
        .unwrap();
    let long = zone.digest(ED25519);
    let only_short = answer(zone.sign("org", RecordType::DNSKEY, &short_key(257)));
    let is_signed = |digests: Vec<Vec<u8>>, keys: &KeptResponse| {
        zone.open(&digests, keys).map(|opened| opened.is_some())
    };

    assert_eq!(is_signed(vec![short.clone()], &only_short), Ok(false));
    assert_eq!(is_signed(vec![long.clone()], &only_short), Err(ValidationFault::NoTrustedKey));

    let both = vec![short, long];
    assert_eq!(is_signed(both.clone(), &only_short), Err(ValidationFault::NoTrustedKey));
    assert_eq!(is_signed(both, &zone.keys_with(&[short_key(257)])), Ok(true));
}

#[test]
fn short_data_key_counts_only_in_a_verified_set() {
    let zone = Signing::new("org", 3);
    let is_signed = |keys: &KeptResponse| {
        zone.open(&[zone.digest(ED25519)], keys)
            .map(|opened| !opened.unwrap().may_sign_with_short_key())
    };
    let mut long = Signing::new("org", 4).key();
    long[1] = 0;

    assert_eq!(is_signed(&zone.keys_with(&[short_key(256)])), Ok(false));

    let both = zone.keys_with(&[short_key(256), long.clone()]);
    assert_eq!(is_signed(&both), Ok(true));

    let hidden = both.answer.iter().filter(|record| record.rdata[..] != long[..]).cloned();
    assert_eq!(is_signed(&answer(hidden.collect())), Err(ValidationFault::WrongSignature));
}

#[test]
fn dname_hides_only_the_names_below_it() {
    let (signing, _) = root();
    let types = [RecordType::A, RecordType::DNAME];
    let plain = vec![signing.gap("d", "m", &types)];
    let hashed = vec![
        signing.hashed("d", &types, false),
        signing.hashed("x.d", &[], false),
        signing.hashed("*.d", &[], false),
    ];

    for gaps in [plain, hashed] {
        assert_eq!(deny("d", RecordType::MX, Rcode::NOERROR, &gaps), Some(ProvenExistence::Exists));
        assert_eq!(deny("d", RecordType::A, Rcode::NOERROR, &gaps), None);
        assert_eq!(deny("x.d", RecordType::A, Rcode::NXDOMAIN, &gaps), None);
    }
}

#[test]
fn proof_decides_between_nxdomain_and_no_data() {
    let (signing, _) = root();
    let gaps = [
        signing.gap(".", "a.empty", &[RecordType::NS, RecordType::SOA]),
        signing.gap("a.empty", "to", &[RecordType::A]),
        signing.gap("to", "u", &[RecordType::CNAME]),
        signing.gap("u", "*.w", &[RecordType::NS]),
        signing.gap("*.w", ".", &[RecordType::A]),
    ];

    for rcode in [Rcode::NOERROR, Rcode::NXDOMAIN] {
        for (name, qtype, expect) in [
            ("b", RecordType::A, Some(ProvenExistence::Absent)),
            ("b.empty", RecordType::A, Some(ProvenExistence::Absent)),
            ("empty", RecordType::A, Some(ProvenExistence::Exists)),
            ("a.empty", RecordType::MX, Some(ProvenExistence::Exists)),
            ("x.w", RecordType::MX, Some(ProvenExistence::Exists)),
            ("u", RecordType::DS, Some(ProvenExistence::Delegation)),
            ("a.empty", RecordType::A, None),
            ("x.w", RecordType::A, None),
            ("to", RecordType::A, None),
            ("u", RecordType::A, None),
            (".", RecordType::DS, None),
        ] {
            assert_eq!(deny(name, qtype, rcode, &gaps), expect, "{name} {qtype}");
        }
    }
}

#[test]
fn any_is_denied_only_for_a_name_without_data() {
    let (signing, _) = root();
    let with_types = |types: &[RecordType]| {
        deny("a", RecordType::ANY, Rcode::NOERROR, &[signing.gap("a", "m", types)])
    };

    assert_eq!(with_types(&[RecordType::A, RecordType::RRSIG, RecordType::NSEC]), None);
    assert_eq!(with_types(&[RecordType::RRSIG, RecordType::NSEC]), Some(ProvenExistence::Exists));
}

#[test]
fn dname_above_a_trust_anchor_is_ignored() {
    let (signing, _) = root();
    let kept = answer(signing.sign("corp.org", RecordType::DNAME, path("other.org").wire()));
    let is_redirected = |top: usize| {
        let name = path("www.in.corp.org");
        let found =
            steps::split_at_aliases(&kept, &name, RecordType::A, |_| top, |_, _| false).unwrap();
        matches!(found.first(), Some(steps::AnswerStep::Dname(..)))
    };

    assert!(is_redirected(2));
    assert!(!is_redirected(1));
}

#[test]
fn nsec_of_a_wildcard_cannot_be_moved() {
    let (signing, _) = root();
    let mut gap = signing.gap("*.w", "z", &[RecordType::A]);
    for record in &mut gap {
        record.owner = path("real.w").wire().into();
    }
    assert_eq!(deny("real.w", RecordType::MX, Rcode::NOERROR, &[gap]), None);
}

#[test]
fn opt_out_nxdomain_has_to_deny_the_wildcard() {
    let (signing, _) = root();
    let apex = signing.hashed(".", &[RecordType::NS, RecordType::SOA], true);
    let gap = signing.hashed("x", &[], true);
    let with_wildcard = |types: &[RecordType]| {
        let gaps = [apex.clone(), gap.clone(), signing.hashed("*", types, true)];
        deny("x", RecordType::A, Rcode::NXDOMAIN, &gaps)
    };

    assert_eq!(with_wildcard(&[]), Some(ProvenExistence::Open));
    assert_eq!(with_wildcard(&[RecordType::A]), None);

    let gaps = [apex, gap];
    assert_eq!(deny("x", RecordType::A, Rcode::NXDOMAIN, &gaps), None);
    assert_eq!(deny("x", RecordType::DS, Rcode::NOERROR, &gaps), Some(ProvenExistence::Open));
    assert_eq!(deny("x", RecordType::DS, Rcode::NOERROR, &gaps[1..]), None);
}

#[test]
fn deepest_anchor_or_exemption_counts() {
    let text = format!("in.corp.org. DS 1 13 2 {}", "ab".repeat(32));
    let mut settings = ValidationSettings::new(Some(&text), now).unwrap();
    settings.exempt_domain(&Name::parse("corp.org").unwrap());

    assert_eq!(
        settings.find_closest_trust_setting(&path("www.org")),
        (2, &DomainTrust::Anchor(anchors::built_in_root_anchors()))
    );
    assert_eq!(
        settings.find_closest_trust_setting(&path("www.corp.org")),
        (1, &DomainTrust::Exempt)
    );
    assert_matches!(
        settings.find_closest_trust_setting(&path("www.in.corp.org")),
        (1, DomainTrust::Anchor(_))
    );
}

#[test]
fn only_names_without_a_public_owner_are_private() {
    for name in ["nas.lan", "nas", "nas.fritz.box", "nas.home.arpa", "1.1.168.192.in-addr.arpa"] {
        assert!(is_private_name(&path(name)), "{name}");
    }
    for name in [".", "org", "www.example.org", "my.box", "www.newexample", "1.1.1.1.in-addr.arpa"]
    {
        assert!(!is_private_name(&path(name)), "{name}");
    }
}

#[test]
fn an_unused_short_key_leaves_a_zone_signed() {
    let signing = Signing::new("org", 3);
    let zone = signing
        .open(&[signing.digest(ED25519)], &signing.keys_with(&[short_key(256)]))
        .unwrap()
        .unwrap();
    let signs_weakly = |soa: &[Record]| {
        zone.signs_only_with_short_key(&answer(soa.to_vec()), context())
            .map_err(|bogus| bogus.fault)
    };

    let mut soa = signing.sign("org", RecordType::SOA, &[0; 22]);
    assert_eq!(signs_weakly(&soa), Ok(false));
    assert_eq!(signs_weakly(&soa[..1]), Err(ValidationFault::Unsigned));

    // The signature only claims to be made by the short key.
    let mut forged = soa[1].rdata.to_vec();
    forged[2] = short_key(256)[3];
    forged[16..18]
        .copy_from_slice(&DNSKEY::calculate_key_tag_internal(&short_key(256)).to_be_bytes());
    soa[1].rdata = forged.into();
    assert_eq!(signs_weakly(&soa), Err(ValidationFault::WrongSignature));
}

#[test]
fn old_dates_do_not_excuse_a_wrong_signature() {
    let (signing, zone) = root();
    let mut records = signing.sign_at("time", RecordType::A, &[192, 0, 2, 1], -9 * DAY);
    assert_eq!(verify(&zone, &records, &[]), Err(ValidationFault::Expired));

    records[0].rdata = vec![192, 0, 2, 66].into();
    assert_eq!(verify(&zone, &records, &[]), Err(ValidationFault::WrongSignature));
}

#[test]
fn a_sha1_digest_does_not_count_beside_sha256() {
    let signing = Signing::new("org", 3);
    let hash = sha1_smol::Sha1::from([path("org").wire(), &signing.key()].concat()).digest();
    let digests = [
        [&signing.tag()[..], &[ED25519, 1], &hash.bytes()].concat(),
        Signing::new("org", 4).digest(ED25519),
    ];

    assert!(signing.open(&digests[..1], &signing.keys()).unwrap().is_some());
    assert_eq!(signing.open(&digests, &signing.keys()).err(), Some(ValidationFault::NoTrustedKey));
}

#[test]
fn all_sets_of_a_question_share_one_budget() {
    let (signing, zone) = root();
    let records = signing.sign("www", RecordType::A, &[192, 0, 2, 1]);
    let set = SignedRecordSet::find(&records, path("www").wire(), RecordType::A).unwrap();

    let question = context();
    for _ in 0..crate::limits::DNSSEC_SIGNATURE_CHECKS_MAX {
        assert!(zone.verify_record_set(&set, &[], question).is_ok());
    }
    assert_eq!(
        zone.verify_record_set(&set, &[], question).err().unwrap().fault,
        ValidationFault::TooLarge
    );
    assert!(zone.verify_record_set(&set, &[], context()).is_ok());
}

#[test]
fn a_zone_cannot_sign_a_wildcard_above_its_apex() {
    let signing = Signing::new("sub.w", 2);
    let zone = signing.open(&[signing.digest(ED25519)], &signing.keys()).unwrap().unwrap();
    let gap = signing.gap("*.sub.w", "z.sub.w", &[RecordType::A]);
    let expand = |wildcard: &str| {
        let mut records = signing.sign(wildcard, RecordType::A, &[192, 0, 2, 1]);
        for record in &mut records {
            record.owner = path("a.sub.w").wire().into();
        }
        verify(&zone, &records, &gap)
    };
    assert_eq!(expand("*.sub.w"), Ok(ProvenExistence::Absent));
    assert_eq!(expand("*.w"), Err(ValidationFault::WrongSignature));
}
