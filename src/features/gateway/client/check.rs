//! Checks the set-up of the public gateway on the way that a phone takes: DNS, the reverse proxy, the certificate and the pages (W6).

use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr, ToSocketAddrs},
    time::Duration,
};

use djdns_api::features::services::{url::UrlHost, visit::ServiceFault};
use djdns_base::util::sort::CompactSort;
use djdns_beacon::scope::is_global;
use djdns_client::{Client, ClientError, Result};
use djdns_config::gateway::public::PublicSettings;
use djdns_http::upstream::BackendConnection;
use djdns_os::{clock, interfaces, runtime::SharedRuntime, sockets};
use djdns_page::name::Name;
use djdns_services::http::tls;
use djdns_web::http::body::from_bytes;
use http_body_util::{BodyExt, Limited};
use hyper::{Request, header};
use rustls::pki_types::UnixTime;
use tokio::{net::TcpStream, time::timeout};

use crate::{
    api::public::{PublicGatewayReport, SetupCheckResult, SetupCheckSeverity, SetupError},
    calls,
    limits::public::{CHECK_CONNECT_TIMEOUT, CHECK_RESPONSE_TIMEOUT},
    public::NODE_KEY_PATH,
};

const HTTPS_PORT: u16 = 443;

/// The settings and the state of this machine's public gateway.
///
/// # Errors
/// If the configuration has no `[gateway]`.
pub(crate) fn public_gateway_report(client: &mut Client) -> Result<Box<PublicGatewayReport>> {
    let report = client.call(calls::ReadPublicGateway)?;
    report.ok_or_else(|| ClientError::refused(SetupError::NotConfigured))
}

/// Runs the steps of the check, and passes on each result. A step that depends on a failed step is left out.
pub(crate) fn check_gateway(
    client: &mut Client,
    report: &PublicGatewayReport,
    found: &mut dyn FnMut(SetupCheckResult),
) -> Result<()> {
    let wanted = report.settings.listen;
    let listener = match &report.listener {
        Some(Ok(address)) if *address == wanted || wanted.port() == 0 => {
            SetupCheckResult::Listens(*address)
        }
        Some(Err(failure)) => SetupCheckResult::NotBound(failure.clone()),
        _ if client.daemon_runs()? => SetupCheckResult::NeedsRestart,
        _ => SetupCheckResult::NoDaemon,
    };
    // The other steps take time.
    client.disconnect();
    let listens = listener.severity() == SetupCheckSeverity::Ok;
    found(listener);
    let dns = check_dns(&report.settings);
    found(dns.clone());
    if let SetupCheckResult::Resolves(addresses) = dns {
        let runtime = SharedRuntime::start().map_err(ClientError::refused)?;
        let proxy = runtime.spawner().block_on(check_reverse_proxy(&addresses));
        found(proxy.clone());
        let address = match proxy {
            SetupCheckResult::ProxyAnswers(address) => Some(address),
            SetupCheckResult::ProxyOnlyHere(_) => Some((Ipv4Addr::LOCALHOST, HTTPS_PORT).into()),
            _ => None,
        };
        if let Some(address) = address.filter(|_| listens) {
            let visit = run_check_with_timeout(Box::pin(check_https_request(report, address)));
            found(runtime.spawner().block_on(visit).unwrap_or_else(|| {
                let cause = "the request timed out".to_owned();
                SetupCheckResult::NoCertificate { host: report.settings.domain.to_host(), cause }
            }));
        }
    }
    report.pages.iter().cloned().map(SetupCheckResult::Page).for_each(&mut *found);
    report.uncertifiable_hosts().into_iter().map(SetupCheckResult::Uncertifiable).for_each(found);
    Ok(())
}

/// This machine's address on the internet, as peers see it or as its route to the internet has it.
pub(crate) fn find_public_ip(client: &mut Client) -> Option<IpAddr> {
    let seen = client.peer_list().ok().and_then(|list| list.network.reachability.address);
    let own = || interfaces::default_routes()[0]?.source.map(IpAddr::V4);
    let is_usable = |address: &IpAddr| is_global(*address);
    seen.map(|address| address.ip().to_canonical()).filter(is_usable).or_else(own).filter(is_usable)
}

async fn run_check_with_timeout(
    visit: impl Future<Output = SetupCheckResult>,
) -> Option<SetupCheckResult> {
    timeout(CHECK_RESPONSE_TIMEOUT, visit).await.ok()
}

/// Resolves the domain, and a name below it that only a wildcard can match.
fn check_dns(settings: &PublicSettings) -> SetupCheckResult {
    let resolve = |host: &str| {
        let found = (format!("{host}."), 0).to_socket_addrs().into_iter().flatten();
        let mut addresses: Vec<IpAddr> = found.map(|address| address.ip()).collect();
        addresses.sort_compact();
        addresses.dedup();
        addresses
    };
    let domain = settings.domain.to_host();
    let addresses = resolve(&domain);
    if addresses.is_empty() {
        return SetupCheckResult::NoAddress(domain);
    }
    for page in &settings.pages {
        let below = resolve(&format!("djdns-check.{}", settings.host_for_name(page)));
        if below.is_empty() {
            return SetupCheckResult::NoAddress(format!("*.{domain}"));
        }
        if below != addresses {
            return SetupCheckResult::WildcardDiffers(below);
        }
    }
    SetupCheckResult::Resolves(addresses)
}

async fn connect(address: SocketAddr) -> std::result::Result<TcpStream, String> {
    match timeout(CHECK_CONNECT_TIMEOUT, sockets::connect(address)).await {
        Ok(connected) => connected.map_err(|error| error.kind().to_string()),
        Err(_) => Err("no response".to_owned()),
    }
}

/// Tries the first address of the domain. Many routers do not lead their own public address back into the home.
async fn check_reverse_proxy(addresses: &[IpAddr]) -> SetupCheckResult {
    let loopback = SocketAddr::from((Ipv4Addr::LOCALHOST, HTTPS_PORT));
    let address = addresses.first().map_or(loopback, |ip| SocketAddr::new(*ip, HTTPS_PORT));
    let Err(cause) = connect(address).await else { return SetupCheckResult::ProxyAnswers(address) };
    match connect(loopback).await {
        Ok(_) => SetupCheckResult::ProxyOnlyHere(address),
        Err(_) => SetupCheckResult::NoProxy { address, cause },
    }
}

/// Asks the domain for its node key. This makes the proxy get the certificate.
async fn check_https_request(
    report: &PublicGatewayReport,
    address: SocketAddr,
) -> SetupCheckResult {
    let domain: &Name = &report.settings.domain;
    let host = domain.to_host();
    let name = UrlHost::Name(domain.clone());
    let socket = match connect(address).await {
        Ok(socket) => socket,
        Err(cause) => return SetupCheckResult::NoProxy { address, cause },
    };
    let now = UnixTime::since_unix_epoch(Duration::from_secs(clock::now()));
    let stream = match tls::handshake(socket, &name, None, now).await {
        Ok(stream) => stream,
        Err(ServiceFault::Handshake(cause)) => {
            return SetupCheckResult::NoCertificate { host, cause };
        }
        Err(_) => return SetupCheckResult::Untrusted(host),
    };
    let request = Request::get(NODE_KEY_PATH).header(header::HOST, &host).body(from_bytes(""));
    let (Ok(request), Ok(mut upstream)) = (request, BackendConnection::new(stream).await) else {
        return SetupCheckResult::OtherServer(None);
    };
    let Ok(response) = upstream.send(request).await else {
        return SetupCheckResult::OtherServer(None);
    };
    let status = response.status().as_u16();
    let key = report.node.to_string();
    let body = Limited::new(response.into_body(), key.len()).collect().await;
    if body.is_ok_and(|body| body.to_bytes() == key) {
        return SetupCheckResult::Certified(host);
    }
    SetupCheckResult::OtherServer(Some(status))
}
