//! The certificate authority of one top-level label: a root, an intermediate, and leaves on demand (W3).
//!
//! The root's key exists only inside [`LabelAuthority::create`]. Both certificates carry the name constraints, because Java
//! ignores the constraints of a root.

use std::{
    num::NonZeroUsize,
    sync::{Arc, Mutex},
    time::Duration,
};

use data_encoding::{BASE64, HEXLOWER};
use djdns_base::{time::Timestamp, util::mutex::lock};
use djdns_daemon::certificate::{encode_pem, matches_key};
use djdns_page::{
    icann,
    outside_use::{RESERVED_TLDS, is_tld_accepted_by_browsers},
};
use lru::LruCache;
use rcgen::{
    BasicConstraints, CertificateParams, CidrSubnet, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, GeneralSubtree, IsCa, Issuer, KeyPair, KeyUsagePurpose,
    NameConstraints,
};
use rustls::{
    crypto::ring::sign::any_ecdsa_type,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject},
    sign::CertifiedKey,
};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use crate::limits::https::{
    HTTPS_LEAF_BACKDATING, HTTPS_LEAF_LIFETIME, HTTPS_LEAVES_MAX, HTTPS_ROOT_BACKDATING,
    HTTPS_ROOT_LIFETIME, HTTPS_ROOT_RENEWAL_WINDOW,
};

/// Checks that a root may be made for this label, which is in lower case and has no dot.
pub fn check_label(label: &str) -> Result<(), String> {
    if !is_tld_accepted_by_browsers(label) {
        return Err(format!(
            "browsers accept no certificate for names below `{label}`\n\
             A label needs a letter, and may have only letters, digits and inner hyphens"
        ));
    }
    if icann::is_delegated(label.as_bytes()) {
        return Err(format!(
            "`{label}` is a top-level domain of the public DNS, so djdns makes no root for it\n\
             Such a root could sign certificates for every public site below `{label}`"
        ));
    }
    if RESERVED_TLDS.contains(&label) {
        return Err(format!(
            "`{label}` is reserved for other uses, so djdns makes no root for it\n\
             Such a root could sign certificates for servers that are not in any page"
        ));
    }
    Ok(())
}

/// The public part of a label's authority.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LabelAuthority {
    pub label: String,
    /// Distinguishes it from earlier authorities of the label, whose roots stay in Firefox profiles.
    pub id: String,
    /// The end of its validity.
    pub expires: Timestamp,
    /// The certificates, as DER in base64.
    pub root: String,
    pub intermediate: String,
}

impl LabelAuthority {
    /// Creates an authority. Also returns the intermediate's key, in PEM.
    pub fn create(
        label: &str,
        now: Timestamp,
    ) -> Result<(LabelAuthority, Zeroizing<String>), String> {
        check_label(label)?;
        let create = || {
            let root_key = KeyPair::generate()?;
            let key = KeyPair::generate()?;
            let mut authority = LabelAuthority {
                label: label.to_owned(),
                id: HEXLOWER.encode(&Sha256::digest(root_key.public_key_raw())[..4]),
                expires: now + HTTPS_ROOT_LIFETIME,
                root: String::new(),
                intermediate: String::new(),
            };
            let root = authority.certificate_params("root", 1);
            authority.root = BASE64.encode(root.self_signed(&root_key)?.der());
            let mut intermediate = authority.certificate_params("intermediate", 0);
            intermediate.use_authority_key_identifier_extension = true;
            let intermediate = intermediate.signed_by(&key, &Issuer::new(root, root_key))?;
            authority.intermediate = BASE64.encode(intermediate.der());
            Ok((authority, Zeroizing::new(encode_pem("PRIVATE KEY", key.serialized_der()))))
        };
        create().map_err(|error: rcgen::Error| format!("cannot create a certificate: {error}"))
    }

    /// How its files are named. The name has the id, so that a key is never taken for another certificate's.
    pub fn file_stem(&self) -> String {
        format!("{}-{}", self.label, self.id)
    }

    /// The root in PEM.
    pub fn root_pem(&self) -> String {
        encode_pem("CERTIFICATE", &decode_certificate(&self.root))
    }

    /// Whether it expires soon, or is not valid yet because the clock was wrong when it was made.
    pub fn needs_renewal(&self, now: Timestamp) -> bool {
        now < self.valid_from() || now + HTTPS_ROOT_RENEWAL_WINDOW > self.expires
    }

    fn valid_from(&self) -> Timestamp {
        self.expires - (HTTPS_ROOT_LIFETIME + HTTPS_ROOT_BACKDATING)
    }

    /// The contents of the root or the intermediate. `depth` is the number of authorities allowed below it.
    fn certificate_params(&self, role: &str, depth: u8) -> CertificateParams {
        let mut params = CertificateParams::default();
        // A common name has at most 64 characters (RFC 5280 appendix A.1).
        let name = format!("djdns {role} for {:.32} {}", self.label, self.id);
        params.distinguished_name = subject_name();
        params.distinguished_name.push(DnType::CommonName, name);
        set_validity(&mut params, self.valid_from(), self.expires);
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(depth));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        params.name_constraints = Some(NameConstraints {
            permitted_subtrees: vec![GeneralSubtree::DnsName(self.label.clone())],
            excluded_subtrees: vec![
                GeneralSubtree::IpAddress(CidrSubnet::V4([0; 4], [0; 4])),
                GeneralSubtree::IpAddress(CidrSubnet::V6([0; 16], [0; 16])),
            ],
        });
        params
    }
}

fn decode_certificate(base64: &str) -> CertificateDer<'static> {
    BASE64.decode(base64.as_bytes()).unwrap_or_default().into()
}

fn subject_name() -> DistinguishedName {
    let mut name = DistinguishedName::new();
    name.push(DnType::OrganizationName, "djdns");
    name
}

fn set_validity(params: &mut CertificateParams, begins: Timestamp, ends: Timestamp) {
    let moment = |time: Timestamp| rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(time.0);
    (params.not_before, params.not_after) = (moment(begins), moment(ends));
}

/// An intermediate with its key, and the leaves that it has signed.
pub(crate) struct LeafSigner {
    pub authority: LabelAuthority,
    issuer: Issuer<'static, KeyPair>,
    /// By host name, each with the time at which it was made.
    leaves: Mutex<LruCache<String, (Timestamp, Arc<CertifiedKey>)>>,
}

impl LeafSigner {
    /// `None` if `key_pem` is not the key of the intermediate.
    pub(crate) fn new(authority: LabelAuthority, key_pem: &[u8]) -> Option<LeafSigner> {
        let key = KeyPair::try_from(&PrivateKeyDer::from_pem_slice(key_pem).ok()?).ok()?;
        matches_key(&decode_certificate(&authority.intermediate), &key).then_some(())?;
        let issuer = Issuer::new(authority.certificate_params("intermediate", 0), key);
        let leaves = Mutex::new(LruCache::new(NonZeroUsize::new(HTTPS_LEAVES_MAX)?));
        Some(LeafSigner { authority, issuer, leaves })
    }

    /// Whether a host name in lower case is the label or is below it.
    pub(crate) fn covers_host(&self, host: &str) -> bool {
        host.rsplit('.').next() == Some(&self.authority.label)
    }

    /// The certificate chain and key for a host name that the caller has checked.
    pub(crate) fn get_or_sign_leaf(&self, host: &str, now: Timestamp) -> Option<Arc<CertifiedKey>> {
        let mut leaves = lock(&self.leaves);
        if let Some((made, leaf)) = leaves.get(host)
            && (*made..*made + HTTPS_LEAF_LIFETIME / 2).contains(&now)
        {
            return Some(leaf.clone());
        }
        let leaf = Arc::new(self.sign_leaf(host, now)?);
        leaves.put(host.to_owned(), (now, leaf.clone()));
        Some(leaf)
    }

    fn sign_leaf(&self, host: &str, now: Timestamp) -> Option<CertifiedKey> {
        // The serial number is derived from the key, so each leaf has a key of its own.
        let key = KeyPair::generate().ok()?;
        let mut params = CertificateParams::new([host.to_owned()]).ok()?;
        params.distinguished_name = subject_name();
        let begins = now - HTTPS_LEAF_BACKDATING;
        set_validity(&mut params, begins, now + HTTPS_LEAF_LIFETIME);
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        params.use_authority_key_identifier_extension = true;
        let leaf = params.signed_by(&key, &self.issuer).ok()?;
        let chain = vec![leaf.der().clone(), decode_certificate(&self.authority.intermediate)];
        let key = any_ecdsa_type(&PrivateKeyDer::Pkcs8(key.serialize_der().into())).ok()?;
        Some(CertifiedKey::new(chain, key))
    }
}

#[cfg(test)]
mod tests {
    use djdns_os::crypto_provider::crypto_provider;
    use rustls::{
        RootCertStore,
        client::{verify_server_cert_signed_by_trust_anchor, verify_server_name},
        pki_types::{ServerName, UnixTime},
        server::ParsedCertificate,
    };

    use super::*;

    const NOW: u64 = 1_800_000_000;
    const DAY: u64 = 86_400;

    fn signer() -> LeafSigner {
        let (authority, key) = LabelAuthority::create("ourclub", Timestamp(NOW)).unwrap();
        LeafSigner::new(authority, key.as_bytes()).unwrap()
    }

    /// Verifies a leaf made at [`NOW`], as a client does at `time`.
    fn verify(
        signer: &LeafSigner,
        host: &str,
        time: u64,
        roots: &RootCertStore,
    ) -> Result<(), String> {
        let leaf = signer.get_or_sign_leaf(host, Timestamp(NOW)).unwrap();
        let parsed = ParsedCertificate::try_from(&leaf.cert[0]).unwrap();
        let time = UnixTime::since_unix_epoch(Duration::from_secs(time));
        let algorithms = crypto_provider().signature_verification_algorithms.all;
        verify_server_cert_signed_by_trust_anchor(&parsed, roots, &leaf.cert[1..], time, algorithms)
            .and_then(|()| verify_server_name(&parsed, &ServerName::try_from(host).unwrap()))
            .map_err(|error| format!("{error:?}"))
    }

    fn roots(signer: &LeafSigner) -> RootCertStore {
        let mut roots = RootCertStore::empty();
        roots.add(decode_certificate(&signer.authority.root)).unwrap();
        roots
    }

    /// W3 accepts: a leaf for the label or a name below it, for one day.
    #[test]
    fn leaves_below_the_label_are_valid_for_a_day() {
        let signer = signer();
        let roots = roots(&signer);
        for host in ["ourclub", "www.ourclub", "a.b.ourclub"] {
            assert!(signer.covers_host(host));
            assert_eq!(verify(&signer, host, NOW + DAY, &roots), Ok(()), "{host}");
        }
        let late = verify(&signer, "www.ourclub", NOW + DAY + 1, &roots).unwrap_err();
        assert!(late.contains("Expired"), "{late}");
    }

    /// W3 refuses: a leaf for another name or for an address, also by a client that ignores the root's constraints.
    #[test]
    fn the_intermediate_signs_nothing_else() {
        let signer = signer();
        let mut unconstrained = roots(&signer);
        assert!(unconstrained.roots[0].name_constraints.take().is_some());
        for host in ["bank.example", "www.notourclub", "ourclub.com", "192.0.2.1", "2001:db8::1"] {
            assert!(!signer.covers_host(host));
            let why = verify(&signer, host, NOW, &unconstrained).unwrap_err();
            assert!(why.contains("NameConstraintViolation"), "{host}: {why}");
        }
    }

    /// W3 refuses: a root for a label of ICANN, a reserved label, or a label that browsers do not take for a name.
    #[test]
    fn some_labels_get_no_root() {
        for label in ["com", "xn--p1ai", "arpa", "localhost", "lan", "", "a.b", "*", "53", "0x1f"] {
            assert!(LabelAuthority::create(label, Timestamp(NOW)).is_err(), "{label}");
        }
        for label in ["ct", "our-club", "4x4", "xn--mller-kva"] {
            assert_eq!(check_label(label), Ok(()));
        }
    }

    #[test]
    fn a_leaf_is_replaced_before_it_expires() {
        let signer = signer();
        let leaf = |now| signer.get_or_sign_leaf("www.ourclub", Timestamp(now)).unwrap();
        let first = leaf(NOW);
        assert!(Arc::ptr_eq(&first, &leaf(NOW + DAY / 2 - 1)));
        let second = leaf(NOW + DAY / 2);
        assert_ne!(first.cert[0], second.cert[0]);
        // The clock was set back.
        assert_ne!(second.cert[0], leaf(NOW).cert[0]);
    }

    #[test]
    fn the_key_of_another_authority_is_refused() {
        let (_, key) = LabelAuthority::create("ourclub", Timestamp(NOW)).unwrap();
        assert!(LeafSigner::new(signer().authority, key.as_bytes()).is_none());
    }
}
