//! Connects to an origin by TLS: never without checking its TLSA records, and never to this machine (W5).

use std::{
    io,
    net::{IpAddr, SocketAddr},
};

use djdns_http::upload_socket::ResetOnDropSocket;
use djdns_page::name::Name;
use djdns_web::{
    http::{AsyncStream, body::Body, dane},
    limits::ORIGIN_KEEPALIVE,
    origin::{TlsaOrigin, is_never_remote},
};
use futures_util::{StreamExt, stream::FuturesUnordered};
use hyper::{Response, StatusCode};
use rustls::{CertificateError, pki_types::ServerName};
use socket2::{SockRef, TcpKeepalive};
use tokio::{
    net::TcpStream,
    time::{sleep, timeout},
};
use tokio_rustls::TlsConnector;

use super::pages::error_page;
use crate::{
    limits::origins::{ORIGIN_ADDRESSES_MAX, ORIGIN_ATTEMPT_DELAY, ORIGIN_CONNECT_TIMEOUT},
    notice::GatewayNotice,
};

const HTTPS_PORT: u16 = 443;

/// Why there is no connection to an origin.
#[derive(Debug)]
enum OriginError {
    NoUsableRecord,
    /// The name cannot be written in a TLS handshake.
    NotAHostName,
    OwnAddress(IpAddr),
    Unreachable(IpAddr, io::Error),
    Timeout,
    Certificate(IpAddr, CertificateError),
    Handshake(IpAddr, io::Error),
}

/// Connects to the origin of `host`. `base` is the name that has the TLSA records.
///
/// # Errors
/// The error page.
pub(super) async fn connect(
    host: &Name,
    base: &Name,
    origin: &TlsaOrigin,
) -> Result<Box<dyn AsyncStream>, Box<Response<Body>>> {
    let connected = timeout(ORIGIN_CONNECT_TIMEOUT, connect_to_any(host, base, origin)).await;
    connected.unwrap_or(Err(OriginError::Timeout)).map_err(|error| {
        tracing::debug!(?error, "cannot connect to an origin");
        Box::new(error.to_error_page(host, base))
    })
}

/// Tries the addresses in turn, without waiting for a slow one to fail (RFC 8305 section 5).
async fn connect_to_any(
    host: &Name,
    base: &Name,
    origin: &TlsaOrigin,
) -> Result<Box<dyn AsyncStream>, OriginError> {
    if origin.tlsa.iter().all(|record| record.usage().is_none()) {
        return Err(OriginError::NoUsableRecord);
    }
    let base = server_name(base)?;
    let server_name = server_name(host)?;
    let config =
        dane::client_config(&origin.tlsa, base).map_err(|_| OriginError::NoUsableRecord)?;
    let connector = TlsConnector::from(config);
    let mut addresses = alternate_families(&origin.addresses).into_iter();
    let mut attempts = FuturesUnordered::new();
    let mut failure = OriginError::Timeout;
    loop {
        if let Some(address) = addresses.next() {
            attempts.push(connect_to_address(&connector, server_name.clone(), address));
        }
        let finished = tokio::select! {
            finished = attempts.next() => finished,
            () = sleep(ORIGIN_ATTEMPT_DELAY), if addresses.len() > 0 => continue,
        };
        match finished {
            Some(Ok(stream)) => return Ok(stream),
            Some(Err(error)) if error.stage_reached() > failure.stage_reached() => failure = error,
            Some(Err(_)) => {}
            None => return Err(failure),
        }
    }
}

fn server_name(name: &Name) -> Result<ServerName<'static>, OriginError> {
    ServerName::try_from(name.to_host()).map_err(|_| OriginError::NotAHostName)
}

/// The first addresses, IPv6 and IPv4 in turn.
fn alternate_families(addresses: &[IpAddr]) -> Vec<IpAddr> {
    let (v6, v4): (Vec<IpAddr>, Vec<IpAddr>) =
        addresses.iter().map(IpAddr::to_canonical).partition(IpAddr::is_ipv6);
    let pairs = (0..ORIGIN_ADDRESSES_MAX).flat_map(|index| [v6.get(index), v4.get(index)]);
    pairs.flatten().copied().take(ORIGIN_ADDRESSES_MAX).collect()
}

async fn connect_to_address(
    connector: &TlsConnector,
    name: ServerName<'static>,
    address: IpAddr,
) -> Result<Box<dyn AsyncStream>, OriginError> {
    if is_never_remote(address) || djdns_os::interfaces::is_local(address) {
        return Err(OriginError::OwnAddress(address));
    }
    let connecting = TcpStream::connect(SocketAddr::new(address, HTTPS_PORT));
    let stream = connecting.await.map_err(|error| OriginError::Unreachable(address, error))?;
    // The address may have come to this machine since the check.
    if stream.local_addr().is_ok_and(|local| local.ip() == address) {
        return Err(OriginError::OwnAddress(address));
    }
    // The connection also works without these two.
    let _ = stream.set_nodelay(true);
    let _ =
        SockRef::from(&stream).set_tcp_keepalive(&TcpKeepalive::new().with_time(ORIGIN_KEEPALIVE));
    match Box::pin(connector.connect(name, ResetOnDropSocket::from(stream))).await {
        Ok(stream) => Ok(Box::new(stream)),
        Err(error) => Err(match error.get_ref().and_then(|inner| inner.downcast_ref()) {
            Some(rustls::Error::InvalidCertificate(why)) => {
                OriginError::Certificate(address, why.clone())
            }
            _ => OriginError::Handshake(address, error),
        }),
    }
}

impl OriginError {
    /// How far an attempt got. The visitor sees the error of the attempt that got furthest.
    fn stage_reached(&self) -> u8 {
        match self {
            OriginError::NoUsableRecord | OriginError::NotAHostName | OriginError::Timeout => 0,
            OriginError::OwnAddress(_) => 1,
            OriginError::Unreachable(..) => 2,
            OriginError::Handshake(..) => 3,
            OriginError::Certificate(..) => 4,
        }
    }

    /// The error page, with the status that RFC 9209 section 2.3 recommends.
    fn to_error_page(&self, host: &Name, base: &Name) -> Response<Body> {
        let name = host;
        let host = host.to_host();
        let show = GatewayNotice::ShowTlsa(base);
        let (title, text) = match self {
            OriginError::NoUsableRecord => (
                "The server cannot be checked",
                format!(
                    "{host} has no TLSA record that djdns can use, so its server was not contacted.\n\
                     A record needs usage 2 or 3, selector 0 or 1, and matching type 0, 1 or 2 with data of that \
                     length. {show}"
                ),
            ),
            OriginError::NotAHostName => (
                "The server cannot be checked",
                format!("{host} has characters that are not allowed in a TLS server name."),
            ),
            OriginError::OwnAddress(address) => (
                "This name points at your own machine",
                GatewayNotice::OwnAddress(name, *address).to_string(),
            ),
            OriginError::Unreachable(address, error) => (
                "The server cannot be reached",
                format!("The connection to {host} at {address}, port 443, failed: {error}."),
            ),
            OriginError::Timeout => (
                "The server does not answer",
                format!(
                    "{host} did not answer within {} seconds.",
                    ORIGIN_CONNECT_TIMEOUT.as_secs()
                ),
            ),
            OriginError::Certificate(address, why) => (
                "The server does not match its TLSA record",
                format!(
                    "The certificate of the server at {address} {}. Your request was not sent.\n\
                     Either another server answers in place of {host}, or the certificate has changed and the \
                     participants of the page have to vote on a new record. {show}",
                    describe_certificate_error(why)
                ),
            ),
            OriginError::Handshake(address, error) => (
                "The server cannot be checked",
                format!("The TLS handshake with {host} at {address} failed: {error}."),
            ),
        };
        let status = match self {
            OriginError::Timeout => StatusCode::GATEWAY_TIMEOUT,
            _ => StatusCode::BAD_GATEWAY,
        };
        error_page(status, title, &text)
    }
}

fn describe_certificate_error(why: &CertificateError) -> String {
    use CertificateError::{
        BadSignature, Expired, ExpiredContext, NotValidForName, NotValidForNameContext,
        NotValidYet, NotValidYetContext, UnknownIssuer,
    };
    match why {
        _ if *why == dane::NO_TLSA_MATCH_ERROR => "is not the one that the record names".to_owned(),
        UnknownIssuer | BadSignature => "is not signed by the key that the record names".to_owned(),
        Expired | ExpiredContext { .. } => "has expired".to_owned(),
        NotValidYet | NotValidYetContext { .. } => "is not valid yet".to_owned(),
        NotValidForName | NotValidForNameContext { .. } => "is for another name".to_owned(),
        _ => format!("is invalid ({why})"),
    }
}
