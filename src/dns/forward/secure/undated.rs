//! Resolves the names of time servers while the clock is too wrong for an upstream's certificate.
//!
//! A machine without a clock battery needs DNS to set its clock, and the clock to check certificates. For these names
//! alone, the certificate is checked at a date within its validity: issuer, name and signatures still have to be right.
//! An attacker with an expired certificate and its key can redirect the time service, as any attacker on the path can
//! by forging NTP.

use std::sync::{Arc, LazyLock};

use djdns_page::name::Name;
use tokio_rustls::rustls::{
    CertificateError, DigitallySignedStruct, Error, SignatureScheme,
    client::{
        WebPkiServerVerifier,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    },
    pki_types::{CertificateDer, ServerName, UnixTime},
};

use crate::query_name::QueryName;

/// The defaults of operating systems and routers, with the names below them.
static WELL_KNOWN_TIME_SERVERS: LazyLock<Vec<Name>> = LazyLock::new(|| {
    let names = [
        "pool.ntp.org",
        "ntp.ubuntu.com",
        "ntp-bootstrap.ubuntu.com",
        "time.android.com",
        "time.apple.com",
        "time.aws.com",
        "time.cloudflare.com",
        "time.google.com",
        "time1.google.com",
        "time2.google.com",
        "time3.google.com",
        "time4.google.com",
        "time.nist.gov",
        "time.windows.com",
    ];
    names.into_iter().filter_map(|name| Name::parse(name).ok()).collect()
});

/// Whether a name is a well-known time server, or a time server that this machine is `configured` to use.
pub(crate) fn is_time_server(name: &QueryName, configured: &[Name]) -> bool {
    WELL_KNOWN_TIME_SERVERS.iter().any(|known| name.cut_at(known.wire()).is_some())
        || configured.iter().any(|server| server.wire() == name.wire())
}

/// The valid date that is closest to the rejected one, if a certificate was rejected for its dates.
pub(crate) fn nearest_valid_date(error: &Error) -> Option<UnixTime> {
    match error {
        Error::InvalidCertificate(
            CertificateError::NotValidYetContext { not_before: date, .. }
            | CertificateError::ExpiredContext { not_after: date, .. },
        ) => Some(*date),
        _ => None,
    }
}

/// Verifies a chain at a date at which all of its certificates are valid.
#[derive(Debug)]
pub(crate) struct DateIgnoringVerifier(pub Arc<WebPkiServerVerifier>);

/// Certificates of a chain that may each move the date (choice: public chains have three).
const DATE_ADJUSTMENTS_MAX: usize = 6;

impl ServerCertVerifier for DateIgnoringVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verify = |date| self.0.verify_server_cert(end_entity, intermediates, name, ocsp, date);
        let mut result = verify(now);
        for _ in 0..DATE_ADJUSTMENTS_MAX {
            let Some(date) = result.as_ref().err().and_then(nearest_valid_date) else { break };
            result = verify(date);
        }
        result
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_verify_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_time_servers_count() {
        let name = |text: &str| Name::parse(text).unwrap();
        let check =
            |text: &str| is_time_server(&QueryName::from(&name(text)), &[name("corp.example")]);
        assert!(check("0.debian.pool.ntp.org") && check("corp.example"));
        assert!(
            !check("www.corp.example") && !check("pool.ntp.org.example") && !check("google.com")
        );
    }
}
