//! TLS connections to upstreams: root certificates, handshake, and errors with a remedy.
//!
//! rustls reads the wall clock itself to check the dates of certificates.

use std::{
    io,
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use djdns_base::time::Timestamp;
use djdns_os::{crypto_provider::crypto_provider, root_certificates};
use djdns_page::name::Name;
use tokio::net::TcpStream;
use tokio_rustls::{
    TlsConnector,
    client::TlsStream,
    rustls::{
        AlertDescription, CertificateError, ClientConfig, Error, RootCertStore,
        client::WebPkiServerVerifier,
        pki_types::{CertificateDer, ServerName},
    },
};

use super::{Trouble, undated};
use crate::{forward::exchange, query_name::QueryName};

/// The root certificates that this machine trusts.
#[derive(Clone, Debug)]
pub struct Roots {
    store: Arc<RootCertStore>,
    /// This machine's time servers, which resolve whatever the dates of a certificate are.
    time_servers: Arc<[Name]>,
}

impl Default for Roots {
    fn default() -> Roots {
        Roots::of([])
    }
}

impl Roots {
    /// Loads the certificates of the system, or those in `SSL_CERT_FILE` and `SSL_CERT_DIR`. Unreadable ones
    /// are skipped. The files have a few hundred kB.
    pub fn of_system() -> Roots {
        let (certificates, errors) = root_certificates::load();
        for error in errors {
            tracing::warn!(%error, "a root certificate of this machine is unusable");
        }
        Roots::of(certificates)
    }

    /// Trusts these certificates.
    pub fn of(certificates: impl IntoIterator<Item = CertificateDer<'static>>) -> Roots {
        let mut store = RootCertStore::empty();
        store.add_parsable_certificates(certificates);
        Roots { store: Arc::new(store), time_servers: Arc::default() }
    }

    /// Adds time servers to the well-known ones.
    pub fn with_time_servers(self, names: Vec<Name>) -> Roots {
        Roots { time_servers: names.into(), ..self }
    }

    /// Whether a name is that of a time server.
    pub(in crate::forward) fn is_time_server(&self, name: &QueryName) -> bool {
        undated::is_time_server(name, &self.time_servers)
    }
}

/// Whether the validity of certificates is compared with the clock.
#[derive(Clone, Copy)]
pub enum CertificateDateCheck {
    Checked,
    Ignored,
}

/// The TLS settings for one server. Remembered sessions shorten later handshakes (RFC 8446 section 2.2).
pub struct UpstreamTlsClient {
    name: Result<ServerName<'static>, String>,
    config: Result<Arc<ClientConfig>, String>,
    /// Whether the last handshake failed because of the certificate's dates.
    has_wrong_dates: AtomicBool,
}

impl UpstreamTlsClient {
    /// Expects a certificate for `name`. `alpn` has the protocols, best first (RFC 7301).
    pub fn new(
        name: &str,
        alpn: &[&[u8]],
        roots: &Roots,
        dates: CertificateDateCheck,
    ) -> UpstreamTlsClient {
        UpstreamTlsClient {
            name: ServerName::try_from(name.to_owned())
                .map_err(|_| format!("{name} is not a valid server name for a TLS certificate")),
            config: build_client_config(alpn, roots, dates),
            has_wrong_dates: AtomicBool::new(false),
        }
    }

    /// Opens a TLS connection.
    ///
    /// # Errors
    /// [`Trouble::Connect`] and [`Trouble::Machine`].
    pub async fn connect(&self, address: SocketAddr) -> Result<TlsStream<TcpStream>, Trouble> {
        let name = self.name.clone().map_err(Trouble::Connect)?;
        let config = self.config.clone().map_err(Trouble::Connect)?;
        let no_stream = |error: io::Error| match exchange::is_own(&error) {
            true => Trouble::Machine(error.to_string()),
            false => Trouble::Connect(describe_connect_error(&error)),
        };
        let stream = TcpStream::connect(address).await.map_err(no_stream)?;
        stream.set_nodelay(true).map_err(no_stream)?;
        let connector = TlsConnector::from(config);
        let stream = connector.connect(name.clone(), stream).await;
        let error = stream.as_ref().err().and_then(|error| error.get_ref()?.downcast_ref());
        let has_wrong_dates = error.and_then(undated::nearest_valid_date).is_some();
        self.has_wrong_dates.store(has_wrong_dates, Ordering::Relaxed);
        stream.map_err(|error| Trouble::Connect(describe_handshake_error(&error, &name.to_str())))
    }

    /// Whether the last handshake failed because of the certificate's dates.
    pub(crate) fn has_wrong_dates(&self) -> bool {
        self.has_wrong_dates.load(Ordering::Relaxed)
    }
}

fn build_client_config(
    alpn: &[&[u8]],
    roots: &Roots,
    dates: CertificateDateCheck,
) -> Result<Arc<ClientConfig>, String> {
    if roots.store.is_empty() {
        return Err(
            "this machine has no root certificates. Install the package ca-certificates, or set \
                    SSL_CERT_FILE"
                .to_owned(),
        );
    }
    let provider = Arc::new(crypto_provider());
    let builder = ClientConfig::builder_with_provider(provider.clone());
    let builder =
        builder.with_safe_default_protocol_versions().map_err(|error| error.to_string())?;
    let verifier = WebPkiServerVerifier::builder_with_provider(roots.store.clone(), provider);
    let verifier = verifier.build().map_err(|error| error.to_string())?;
    let builder = match dates {
        CertificateDateCheck::Checked => builder.with_webpki_verifier(verifier),
        CertificateDateCheck::Ignored => {
            let verifier = Arc::new(undated::DateIgnoringVerifier(verifier));
            builder.dangerous().with_custom_certificate_verifier(verifier)
        }
    };
    let mut config = builder.with_no_client_auth();
    config.alpn_protocols = alpn.iter().copied().map(<[u8]>::to_vec).collect();
    Ok(Arc::new(config))
}

fn describe_connect_error(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::ConnectionRefused => "nothing listens there (connection refused)".to_owned(),
        _ => format!("it cannot be reached: {error}"),
    }
}

/// Describes a failed handshake.
fn describe_handshake_error(error: &io::Error, name: &str) -> String {
    let Some(tls) = error.get_ref().and_then(|inner| inner.downcast_ref::<Error>()) else {
        return match error.kind() {
            io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset => {
                "it closed the connection instead of speaking TLS".to_owned()
            }
            _ => describe_connect_error(error),
        };
    };
    match tls {
        Error::InvalidCertificate(fault) => describe_certificate_error(fault, name),
        Error::InvalidMessage(_) | Error::InappropriateMessage { .. } => {
            "it does not speak TLS".to_owned()
        }
        Error::AlertReceived(AlertDescription::NoApplicationProtocol)
        | Error::NoApplicationProtocol => "it supports TLS, but not DNS over it".to_owned(),
        Error::AlertReceived(AlertDescription::ProtocolVersion) | Error::PeerIncompatible(_) => {
            "it supports neither TLS 1.2 nor 1.3".to_owned()
        }
        other => format!("TLS failed: {other}"),
    }
}

fn describe_certificate_error(fault: &CertificateError, name: &str) -> String {
    match fault {
        CertificateError::NotValidForNameContext { presented, .. } => {
            format!("its certificate is for {}, not {name}", format_certificate_names(presented))
        }
        CertificateError::NotValidForName => format!("its certificate is not for {name}"),
        CertificateError::ExpiredContext { time, not_after } => {
            let days = time.as_secs().saturating_sub(not_after.as_secs()) / 86_400;
            format!("its certificate expired {days} days ago. {}", clock_advice(Timestamp(time.as_secs())))
        }
        CertificateError::NotValidYetContext { time, .. } => {
            format!("its certificate is not valid yet. {}", clock_advice(Timestamp(time.as_secs())))
        }
        CertificateError::Expired => {
            "its certificate expired, if this machine's clock is right".to_owned()
        }
        CertificateError::NotValidYet => {
            "its certificate is not valid yet, if this machine's clock is right".to_owned()
        }
        // A bad signature means a certificate that names a trusted issuer but was signed with another key.
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "its certificate has no trusted issuer: it is self-signed, or the connection is intercepted"
                .to_owned()
        }
        CertificateError::Revoked => "its certificate was revoked".to_owned(),
        other => format!("its certificate is invalid: {other}"),
    }
}

fn clock_advice(now: Timestamp) -> String {
    format!(
        "This machine's clock says {now}: if that is wrong, set it. Names of time servers still resolve"
    )
}

/// The names in a certificate. rustls reports them as `DnsName("dns.example")`. They are escaped, since the
/// server chose them.
fn format_certificate_names(presented: &[String]) -> String {
    let bare = |name: &String| {
        let inside = name.split_once('(').map_or(&name[..], |(_, inside)| inside);
        inside.trim_end_matches(')').trim_matches('"').escape_default().to_string()
    };
    let mut shown: Vec<String> = presented.iter().take(NAMES_SHOWN).map(bare).collect();
    match presented.len().saturating_sub(NAMES_SHOWN) {
        0 if shown.is_empty() => "no name".to_owned(),
        0 => shown.join(", "),
        more => {
            shown.push(format!("{more} more"));
            shown.join(", ")
        }
    }
}

/// Names of a certificate that are shown (choice).
const NAMES_SHOWN: usize = 3;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_name_their_cause() {
        let check = |error: Error, expect: &str| {
            let text = describe_handshake_error(&io::Error::other(error), "dns.example");
            assert!(text.contains(expect), "{text}");
        };
        let wrong = |presented: &[&str]| {
            Error::InvalidCertificate(CertificateError::NotValidForNameContext {
                expected: ServerName::try_from("dns.example").unwrap(),
                presented: presented.iter().map(|name| format!("DnsName(\"{name}\")")).collect(),
            })
        };
        check(wrong(&["other.example"]), "is for other.example, not dns.example");
        check(wrong(&["a", "b", "c", "d", "e"]), "is for a, b, c, 2 more, not");
        check(wrong(&["\u{1b}[31m"]), "is for \\u{1b}[31m, not");
        check(wrong(&[]), "is for no name, not");
        check(Error::InvalidCertificate(CertificateError::Expired), "expired");
        check(Error::InvalidCertificate(CertificateError::UnknownIssuer), "no trusted issuer");
        let alert = AlertDescription::NoApplicationProtocol;
        check(Error::AlertReceived(alert), "not DNS over it");
    }

    #[test]
    fn missing_root_certificates_are_an_error() {
        let meeting = UpstreamTlsClient::new(
            "dns.example",
            &[b"dot"],
            &Roots::default(),
            CertificateDateCheck::Checked,
        );
        assert!(meeting.config.unwrap_err().contains("ca-certificates"));
    }
}
