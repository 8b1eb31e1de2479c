//! TLS to the server of a URL share, whose key is pinned or has a certificate that this machine trusts (W4).

use std::sync::LazyLock;

use data_encoding::HEXLOWER;
use djdns_api::features::services::{url::UrlHost, visit::ServiceFault};
use djdns_os::{crypto_provider::crypto_provider, root_certificates, runtime::spawn_blocking};
use djdns_web::http::dane;
use rustls::{
    CertificateError, RootCertStore,
    client::{verify_server_cert_signed_by_trust_anchor, verify_server_name},
    pki_types::{CertificateDer, ServerName, UnixTime},
    server::ParsedCertificate,
};
use sha2::{Digest, Sha256};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::{TlsConnector, client::TlsStream};

/// Connects by TLS. Nothing is sent to a server that fails the check. `now` is for the dates of a certificate without a pin.
pub async fn handshake<S: AsyncRead + AsyncWrite + Unpin>(
    socket: S,
    host: &UrlHost,
    pin: Option<&str>,
    now: UnixTime,
) -> Result<TlsStream<S>, ServiceFault> {
    fn to_tls_fault(error: impl ToString) -> ServiceFault {
        ServiceFault::Handshake(error.to_string())
    }
    let name = match host {
        UrlHost::Address(address) => ServerName::from(*address),
        UrlHost::Name(name) => ServerName::try_from(name.to_host()).map_err(to_tls_fault)?,
    };
    let config = dane::config_for_any_key(name.clone()).map_err(to_tls_fault)?;
    let connecting = TlsConnector::from(config).connect(name.clone(), socket);
    let stream = Box::pin(connecting).await.map_err(to_tls_fault)?;
    let chain = stream.get_ref().1.peer_certificates().unwrap_or_default().to_vec();
    let key = chain.first().and_then(|leaf| dane::extract_public_key_info(leaf));
    let key =
        key.ok_or_else(|| to_tls_fault(rustls::Error::from(CertificateError::BadEncoding)))?;
    let hash = HEXLOWER.encode(&Sha256::digest(key));
    let is_expected = match pin {
        Some(pin) => pin == hash,
        None => spawn_blocking(move || is_certificate_trusted(&chain, &name, now))
            .await
            .unwrap_or(false),
    };
    if is_expected { Ok(stream) } else { Err(ServiceFault::OtherKey(hash)) }
}

/// Whether an authority that this machine trusts has certified the name. The first call reads the authorities' files.
fn is_certificate_trusted(
    chain: &[CertificateDer<'_>],
    name: &ServerName<'_>,
    now: UnixTime,
) -> bool {
    static ROOTS: LazyLock<RootCertStore> = LazyLock::new(|| {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(root_certificates::load().0);
        roots
    });
    let Some((leaf, issuers)) = chain.split_first() else { return false };
    let algorithms = crypto_provider().signature_verification_algorithms.all;
    ParsedCertificate::try_from(leaf).is_ok_and(|leaf| {
        verify_server_name(&leaf, name).is_ok()
            && verify_server_cert_signed_by_trust_anchor(&leaf, &ROOTS, issuers, now, algorithms)
                .is_ok()
    })
}
