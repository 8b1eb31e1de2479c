//! Authenticates peers by their node keys, with mutual TLS 1.3 (N1).
//!
//! Both sides present a certificate with an Ed25519 key, and the handshake proves that they have its secret half. That
//! key is the identity, so names, dates and issuer of the certificate are ignored. Session resumption and early data
//! are off: each connection is authenticated from scratch, and no data can be replayed.

use std::sync::Arc;

use djdns_base::key::{KeyRefusal, PublicKey, RawKey, SecretKey};
use djdns_os::crypto_provider::crypto_provider;
use quinn::crypto::rustls::{QuicClientConfig, QuicServerConfig};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, OtherError,
    PeerIncompatible, SignatureScheme,
    client::{
        Resumption,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    },
    crypto::{CryptoProvider, verify_tls13_signature_with_raw_key},
    pki_types::{
        CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer, ServerName, SubjectPublicKeyInfoDer,
        UnixTime,
    },
    server::{
        NoServerSessionStorage, ParsedCertificate,
        danger::{ClientCertVerified, ClientCertVerifier},
    },
    version::TLS13,
};

/// The protocol's name in the handshake (RFC 7301, N1).
pub(crate) const ALPN: &[u8] = b"djdns/2";

/// A host name for APIs that require one. It is not sent.
pub const SERVER_NAME: &str = "djdns";

/// The PKCS#8 header of a 32-byte Ed25519 seed (RFC 8410 section 7).
const PKCS8_HEADER: [u8; 16] =
    [0x30, 0x2e, 2, 1, 0, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 4, 0x22, 4, 0x20];
/// The SubjectPublicKeyInfo header of a 32-byte Ed25519 key (RFC 8410 section 4).
const SPKI_HEADER: [u8; 12] = [0x30, 0x2a, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 3, 0x21, 0];

/// Why a certificate does not identify a node.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IdentityRefusal {
    #[error("the peer sent {0} TLS certificates instead of one")]
    Certificates(usize),
    #[error("the peer's TLS certificate cannot be parsed")]
    Unreadable,
    #[error("the key in the peer's TLS certificate is not an Ed25519 key")]
    OtherKind,
    #[error(transparent)]
    Key(#[from] KeyRefusal),
}

/// The TLS configurations for connecting and listening.
pub struct PeerTlsConfigs {
    pub client: Arc<QuicClientConfig>,
    pub server: Arc<QuicServerConfig>,
}

/// Why TLS cannot be configured with a node key, which is a bug of this program.
#[derive(Debug, thiserror::Error)]
pub enum CryptoError {
    #[error("cannot create a certificate for the node key")]
    Certificate(#[from] rcgen::Error),
    #[error("cannot configure TLS with the node key")]
    Tls(#[from] Error),
    #[error("the cipher for QUIC's initial packets is missing")]
    Cipher(#[from] quinn::crypto::rustls::NoInitialCipherSuite),
}

impl PeerTlsConfigs {
    pub(super) fn new(key: &SecretKey) -> Result<PeerTlsConfigs, CryptoError> {
        PeerTlsConfigs::with_protocol(key, ALPN)
    }

    /// The configurations for the protocol with this name in the handshake.
    pub fn with_protocol(key: &SecretKey, protocol: &[u8]) -> Result<PeerTlsConfigs, CryptoError> {
        let provider = Arc::new(crypto_provider());
        let verifier = Arc::new(NodeKeyVerifier(provider.clone()));
        let certificate = build_self_signed_certificate(key)?;
        let pkcs8 = || PrivateKeyDer::Pkcs8(to_pkcs8(key));
        let mut client = rustls::ClientConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(&[&TLS13])?
            .dangerous()
            .with_custom_certificate_verifier(verifier.clone())
            .with_client_auth_cert(vec![certificate.clone()], pkcs8())?;
        client.alpn_protocols = vec![protocol.to_vec()];
        client.enable_sni = false;
        client.resumption = Resumption::disabled();
        let mut server = rustls::ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])?
            .with_client_cert_verifier(verifier)
            .with_single_cert(vec![certificate], pkcs8())?;
        server.alpn_protocols.clone_from(&client.alpn_protocols);
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;
        Ok(PeerTlsConfigs {
            client: Arc::new(QuicClientConfig::try_from(client)?),
            server: Arc::new(QuicServerConfig::try_from(server)?),
        })
    }
}

/// The self-signed certificate of a node key. It is deterministic.
fn build_self_signed_certificate(key: &SecretKey) -> Result<CertificateDer<'static>, rcgen::Error> {
    let pair = rcgen::KeyPair::try_from(&to_pkcs8(key))?;
    Ok(rcgen::CertificateParams::default().self_signed(&pair)?.der().clone())
}

fn to_pkcs8(key: &SecretKey) -> PrivatePkcs8KeyDer<'static> {
    [&PKCS8_HEADER[..], &key.seed()].concat().into()
}

/// The node key in a certificate chain, which must be a single certificate (N1).
///
/// # Errors
/// [`IdentityRefusal`].
pub(crate) fn identity(certificates: &[CertificateDer<'_>]) -> Result<PublicKey, IdentityRefusal> {
    let [certificate] = certificates else {
        return Err(IdentityRefusal::Certificates(certificates.len()));
    };
    let spki = extract_spki(certificate)?;
    let raw = spki.strip_prefix(&SPKI_HEADER).and_then(|raw| <[u8; 32]>::try_from(raw).ok());
    Ok(PublicKey::admit(RawKey(raw.ok_or(IdentityRefusal::OtherKind)?))?)
}

fn extract_spki(
    certificate: &CertificateDer<'_>,
) -> Result<SubjectPublicKeyInfoDer<'static>, IdentityRefusal> {
    let parsed = ParsedCertificate::try_from(certificate);
    Ok(parsed.map_err(|_| IdentityRefusal::Unreadable)?.subject_public_key_info())
}

/// The node key that the peer of a connection has proved to own.
pub fn authenticated_peer_key(
    connection: &quinn::Connection,
) -> Result<PublicKey, IdentityRefusal> {
    let identity_of_peer = connection.peer_identity();
    let certificates =
        identity_of_peer.and_then(|any| any.downcast::<Vec<CertificateDer<'static>>>().ok());
    identity(&certificates.unwrap_or_default())
}

/// Accepts every peer that proves to own the key in its certificate.
#[derive(Debug)]
struct NodeKeyVerifier(Arc<CryptoProvider>);

impl NodeKeyVerifier {
    fn check_certificate(
        &self,
        one: &CertificateDer<'_>,
        more: &[CertificateDer<'_>],
    ) -> Result<(), Error> {
        let count = 1 + more.len();
        let who = if count > 1 {
            Err(IdentityRefusal::Certificates(count))
        } else {
            identity(std::slice::from_ref(one))
        };
        let refusal = |why| CertificateError::Other(OtherError(Arc::new(why)));
        who.map(|_| ()).map_err(|why| Error::InvalidCertificate(refusal(why)))
    }
}

/// The methods that rustls declares in both verifier traits, without a common supertrait.
macro_rules! signature_methods {
    () => {
        fn verify_tls12_signature(
            &self,
            _message: &[u8],
            _certificate: &CertificateDer<'_>,
            _signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            Err(Error::PeerIncompatible(PeerIncompatible::Tls13RequiredForQuic))
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            let spki = extract_spki(certificate)
                .map_err(|_| Error::InvalidCertificate(CertificateError::BadEncoding))?;
            let algorithms = &self.0.signature_verification_algorithms;
            verify_tls13_signature_with_raw_key(message, &spki, signature, algorithms)
        }

        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            vec![SignatureScheme::ED25519]
        }
    };
}

impl ServerCertVerifier for NodeKeyVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.check_certificate(end_entity, intermediates).map(|()| ServerCertVerified::assertion())
    }

    signature_methods!();
}

impl ClientCertVerifier for NodeKeyVerifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.check_certificate(end_entity, intermediates).map(|()| ClientCertVerified::assertion())
    }

    signature_methods!();
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// The verifier for peers, for tests that connect without a node.
    pub(crate) fn verifier() -> Arc<dyn ServerCertVerifier> {
        Arc::new(NodeKeyVerifier(Arc::new(crypto_provider())))
    }

    fn alice() -> SecretKey {
        SecretKey::from_seed(&[1; 32])
    }

    /// N1 accepts: one certificate of an Ed25519 key, which is the identity.
    #[test]
    fn certificates_are_deterministic() {
        let certificate = build_self_signed_certificate(&alice()).unwrap();
        assert_eq!(identity(std::slice::from_ref(&certificate)), Ok(alice().public()));
        assert_eq!(build_self_signed_certificate(&alice()).unwrap(), certificate);
    }

    /// N1 refuses: no certificate, two of them, another kind of key, a weak key, malformed bytes.
    #[test]
    fn other_certificates_are_refused() {
        let good = build_self_signed_certificate(&alice()).unwrap();
        let other = rcgen::KeyPair::generate().unwrap();
        let other = rcgen::CertificateParams::default().self_signed(&other).unwrap();
        let mut weak = good.to_vec();
        let at = weak.windows(12).position(|part| part == SPKI_HEADER).unwrap() + SPKI_HEADER.len();
        weak[at..at + 32].fill(0);
        let check = |certificates: &[CertificateDer<'_>], expect: IdentityRefusal| {
            assert_eq!(identity(certificates), Err(expect));
        };
        check(&[], IdentityRefusal::Certificates(0));
        check(&[good.clone(), good.clone()], IdentityRefusal::Certificates(2));
        check(&[other.der().clone()], IdentityRefusal::OtherKind);
        check(&[weak.into()], IdentityRefusal::Key(KeyRefusal::Weak));
        check(&[good[..good.len() - 1].to_vec().into()], IdentityRefusal::Unreadable);
    }
}
