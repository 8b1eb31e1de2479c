//! Checks a server's certificate against TLSA records (W5, RFC 7671). No certificate authority is trusted otherwise.
//!
//! One record that matches is enough, with any selector and matching type. Usage 3 names the server's own key or certificate, whose
//! names and dates are ignored. Usage 2 names the issuer, and the names and dates are checked. The server then has to send the issuer's
//! certificate, unless the record contains it in full. A certificate of X.509 version 1 needs TLS 1.3.

use std::sync::Arc;

use djdns_os::crypto_provider::crypto_provider;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
    client::{
        Resumption,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
        verify_server_cert_signed_by_trust_anchor, verify_server_name,
    },
    crypto::{
        WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature_with_raw_key,
    },
    pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, TrustAnchor, UnixTime},
    server::ParsedCertificate,
};

use crate::origin::{Tlsa, TlsaUsage};

/// The error for a chain in which no record names a certificate.
pub const NO_TLSA_MATCH_ERROR: CertificateError = CertificateError::ApplicationVerificationFailure;

/// The TLS settings for a server with these records. `base` is the name that has them.
pub fn client_config(
    records: &[Tlsa],
    base: ServerName<'static>,
) -> Result<Arc<ClientConfig>, Error> {
    build_client_config(Some(records.to_vec()), base)
}

/// The TLS settings for a caller that checks the certificate itself, before it sends anything. The handshake only proves that
/// the server has the certificate's key.
pub fn config_for_any_key(name: ServerName<'static>) -> Result<Arc<ClientConfig>, Error> {
    build_client_config(None, name)
}

/// The SubjectPublicKeyInfo of a certificate.
pub fn extract_public_key_info(certificate: &[u8]) -> Option<&[u8]> {
    CertificateFields::from_der(certificate).map(|fields| fields.key)
}

fn build_client_config(
    records: Option<Vec<Tlsa>>,
    base: ServerName<'static>,
) -> Result<Arc<ClientConfig>, Error> {
    let provider = Arc::new(crypto_provider());
    let algorithms = provider.signature_verification_algorithms;
    let verifier = DaneVerifier { records, base, algorithms };
    let mut config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    // A resumed session would skip the check.
    config.resumption = Resumption::disabled();
    Ok(Arc::new(config))
}

#[derive(Debug)]
struct DaneVerifier {
    /// `None` accepts every certificate.
    records: Option<Vec<Tlsa>>,
    base: ServerName<'static>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl DaneVerifier {
    fn records_with_usage(&self, usage: TlsaUsage) -> impl Iterator<Item = &Tlsa> {
        self.records.iter().flatten().filter(move |record| record.usage() == Some(usage))
    }

    fn matches_certificate(&self, usage: TlsaUsage, certificate: &[u8]) -> bool {
        CertificateFields::from_der(certificate).is_some_and(|fields| {
            self.records_with_usage(usage).any(|record| record.matches(certificate, fields.key))
        })
    }

    /// The issuers that DANE-TA records name. The server need not send one that a record holds in full (RFC 7671
    /// section 5.2.2).
    fn trust_anchors(
        &self,
        leaf: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
    ) -> RootCertStore {
        let mut anchors = RootCertStore::empty();
        let sent = issuers.iter().map(|issuer| &issuer[..]);
        let named = sent.filter(|issuer| self.matches_certificate(TlsaUsage::TrustAnchor, issuer));
        let whole =
            self.records_with_usage(TlsaUsage::TrustAnchor).filter_map(Tlsa::full_certificate);
        for certificate in named.chain(whole) {
            // A certificate that cannot be parsed is no anchor.
            let _ = anchors.add(CertificateDer::from(certificate));
        }
        // A bare key has no name, so it is tried under the issuer name of each certificate.
        for key in self
            .records_with_usage(TlsaUsage::TrustAnchor)
            .filter_map(Tlsa::full_public_key_info)
            .filter_map(parse_der_element)
        {
            for fields in
                issuers.iter().chain([leaf]).filter_map(|sent| CertificateFields::from_der(sent))
            {
                anchors.roots.push(TrustAnchor {
                    subject: fields.issuer.to_vec().into(),
                    subject_public_key_info: key.content.to_vec().into(),
                    name_constraints: None,
                });
            }
        }
        anchors
    }
}

impl ServerCertVerifier for DaneVerifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        // The record alone binds the key to the name, so names and dates are ignored (RFC 7671 section 5.1).
        if self.records.is_none() || self.matches_certificate(TlsaUsage::EndEntity, leaf) {
            return Ok(ServerCertVerified::assertion());
        }
        let anchors = self.trust_anchors(leaf, issuers);
        if anchors.is_empty() {
            return Err(NO_TLSA_MATCH_ERROR.into());
        }
        let leaf = ParsedCertificate::try_from(leaf)?;
        let algorithms = self.algorithms.all;
        verify_server_cert_signed_by_trust_anchor(&leaf, &anchors, issuers, now, algorithms)?;
        verify_server_name(&leaf, &self.base)
            .or_else(|_| verify_server_name(&leaf, server_name))?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, leaf, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = CertificateFields::from_der(leaf).ok_or(CertificateError::BadEncoding)?.key;
        let key = SubjectPublicKeyInfoDer::from(key);
        verify_tls13_signature_with_raw_key(message, &key, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Two fields of a certificate (RFC 5280 section 4.1). rustls does not give out the issuer, and does not read the
/// certificates of version 1 that many recipes for `openssl` make.
struct CertificateFields<'c> {
    /// The issuer's name, without its tag and length.
    issuer: &'c [u8],
    /// The whole SubjectPublicKeyInfo.
    key: &'c [u8],
}

impl<'c> CertificateFields<'c> {
    fn from_der(certificate: &'c [u8]) -> Option<CertificateFields<'c>> {
        const VERSION_TAG: u8 = 0xa0;
        let signed = parse_der_element(parse_der_element(certificate)?.content)?.content;
        let all =
            std::iter::successors(parse_der_element(signed), |field| parse_der_element(field.rest));
        // After the version: serial number, algorithm, issuer, validity, subject, key.
        let mut fields = all.skip(usize::from(signed.first() == Some(&VERSION_TAG)));
        Some(CertificateFields { issuer: fields.nth(2)?.content, key: fields.nth(2)?.whole })
    }
}

/// A DER element at the start of some bytes.
struct DerElement<'d> {
    whole: &'d [u8],
    content: &'d [u8],
    rest: &'d [u8],
}

fn parse_der_element(bytes: &[u8]) -> Option<DerElement<'_>> {
    let (head, length) = match *bytes {
        [_, length @ 0..=0x7f, ..] => (2, u16::from(length)),
        [_, 0x81, length, ..] => (3, u16::from(length)),
        [_, 0x82, high, low, ..] => (4, u16::from_be_bytes([high, low])),
        _ => return None,
    };
    let (whole, rest) = bytes.split_at_checked(head + usize::from(length))?;
    Some(DerElement { whole, content: &whole[head..], rest })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use proptest::prelude::*;
    use rcgen::{
        BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, date_time_ymd,
    };
    use sha2::{Digest, Sha256, Sha512};

    use super::*;

    type Certificate = CertificateDer<'static>;
    const NAME: &str = "www.club";
    const EVERY_FORM: [(u8, u8); 6] = [(0, 0), (0, 1), (0, 2), (1, 0), (1, 1), (1, 2)];

    fn authority() -> CertifiedIssuer<'static, KeyPair> {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.distinguished_name.push(DnType::CommonName, "the club's authority");
        CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap()
    }

    fn leaf(name: &str, until: i32, issuer: &CertifiedIssuer<'_, KeyPair>) -> Certificate {
        let mut params = CertificateParams::new([name.to_owned()]).unwrap();
        params.not_after = date_time_ymd(until, 1, 1);
        params.signed_by(&KeyPair::generate().unwrap(), issuer).unwrap().der().clone()
    }

    fn record(usage: u8, (selector, matching): (u8, u8), certificate: &Certificate) -> Tlsa {
        let key = ParsedCertificate::try_from(certificate).unwrap().subject_public_key_info();
        let selected = if selector == 0 { &certificate[..] } else { &key[..] };
        let data = match matching {
            0 => selected.to_vec(),
            1 => Sha256::digest(selected).to_vec(),
            _ => Sha512::digest(selected).to_vec(),
        };
        Tlsa::from_rdata(&[&[usage, selector, matching][..], &data].concat()).unwrap()
    }

    /// Checks a chain in the year 2026.
    fn accepts(record: Tlsa, chain: &[&Certificate]) -> bool {
        let base = ServerName::try_from(NAME).unwrap();
        let algorithms = crypto_provider().signature_verification_algorithms;
        let verifier = DaneVerifier { records: Some(vec![record]), base: base.clone(), algorithms };
        let issuers: Vec<Certificate> = chain[1..].iter().map(|&issuer| issuer.clone()).collect();
        let now = UnixTime::since_unix_epoch(Duration::from_secs(1_780_000_000));
        verifier.verify_server_cert(chain[0], &issuers, &base, &[], now).is_ok()
    }

    /// W5 accepts: a certificate or an issuer that a record names, by every selector and matching type.
    #[test]
    fn every_form_of_record_names_its_certificate() {
        let issuer = authority();
        let good = leaf(NAME, 2030, &issuer);
        let odd = leaf("other.club", 2020, &issuer);
        for form in EVERY_FORM {
            assert!(accepts(record(3, form, &odd), &[&odd]), "{form:?}");
            assert!(accepts(record(2, form, issuer.der()), &[&good, issuer.der()]), "{form:?}");
            assert_eq!(accepts(record(2, form, issuer.der()), &[&good]), form.1 == 0, "{form:?}");
        }
    }

    /// W5 refuses: another key, an issuer that did not sign, another name, an expired certificate, and other usages.
    #[test]
    fn other_certificates_are_refused() {
        let issuer = authority();
        let impostor = authority();
        let good = leaf(NAME, 2030, &issuer);
        let forged = leaf(NAME, 2030, &impostor);
        let other = leaf("other.club", 2030, &issuer);
        let expired = leaf(NAME, 2020, &issuer);
        for form in EVERY_FORM {
            assert!(!accepts(record(3, form, &good), &[&forged, &good]), "{form:?}");
            assert!(!accepts(record(3, form, issuer.der()), &[&good, issuer.der()]), "{form:?}");
            for bad in [&forged, &other, &expired] {
                let chain = [bad, impostor.der(), issuer.der()];
                assert!(!accepts(record(2, form, issuer.der()), &chain), "{form:?}");
            }
            for (usage, named) in [(0, issuer.der()), (1, &good), (2, &good), (4, &good)] {
                assert!(!accepts(record(usage, form, named), &[&good, issuer.der()]), "{usage}");
            }
        }
    }

    proptest! {
        #[test]
        fn any_bytes_are_read_without_a_panic(
            bytes in prop::collection::vec(prop_oneof![0u8..9, 0x80u8..0x84, any::<u8>()], 0..60),
        ) {
            prop_assert!(CertificateFields::from_der(&bytes).is_none_or(|fields| fields.key.len() < bytes.len()));
        }
    }
}
