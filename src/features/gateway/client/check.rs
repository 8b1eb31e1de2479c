//! Checks the set-up of the public gateway on the way that a phone takes: DNS, the reverse proxy, the certificate and the pages (W6).

use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr, ToSocketAddrs},
    time::Duration,
};

use http_body_util::{BodyExt, Limited};
use hyper::{Request, header};
use rustls::pki_types::UnixTime;
use tokio::{net::TcpStream, time::timeout};

use crate::{
    beacon::scope::is_global,
    client::{Client, ClientError, Result},
    clock,
    features::{
        gateway::{
            api::public::{Finding, PublicReport, SetupError, Verdict},
            calls,
            limits::public::{CHECK_CONNECT_TIME, CHECK_RESPONSE_TIME},
            public::{NODE_PATH, PublicSettings},
        },
        services::{http::tls, url::Host, visit::ServiceFault},
        web::http::body::full,
    },
    http::upstream::BackendConnection,
    os::{interfaces, sockets},
    page::name::Name,
    runtime::SharedRuntime,
};

const HTTPS_PORT: u16 = 443;

impl Client {
    /// The settings and the state of this machine's public gateway.
    ///
    /// # Errors
    /// If the configuration has no `[gateway]`.
    pub(crate) fn public_gateway(&mut self) -> Result<Box<PublicReport>> {
        let report = self.call(calls::public_gateway())?;
        report.ok_or_else(|| ClientError::refused(SetupError::NotConfigured))
    }

    /// Runs the steps of the check, and passes on each result. A step that depends on a failed step is left out.
    pub(crate) fn check_gateway(
        &mut self,
        report: &PublicReport,
        found: &mut dyn FnMut(Finding),
    ) -> Result<()> {
        let wanted = report.settings.listen;
        let listener = match &report.listener {
            Some(Ok(address)) if *address == wanted || wanted.port() == 0 => {
                Finding::Listens(*address)
            }
            Some(Err(failure)) => Finding::NotBound(failure.clone()),
            _ if self.daemon_runs()? => Finding::NeedsRestart,
            _ => Finding::NoDaemon,
        };
        // The other steps take time.
        self.disconnect();
        let listens = listener.verdict() == Verdict::Ok;
        found(listener);
        let dns = check_dns(&report.settings);
        found(dns.clone());
        if let Finding::Resolves(addresses) = dns {
            let runtime = SharedRuntime::start().map_err(ClientError::refused)?;
            let proxy = runtime.spawner().block_on(find_proxy(&addresses));
            found(proxy.clone());
            let address = match proxy {
                Finding::ProxyAnswers(address) => Some(address),
                Finding::ProxyOnlyHere(_) => Some((Ipv4Addr::LOCALHOST, HTTPS_PORT).into()),
                _ => None,
            };
            if let Some(address) = address.filter(|_| listens) {
                let visit = timeout_within(Box::pin(visit(report, address)));
                found(runtime.spawner().block_on(visit).unwrap_or_else(|| {
                    let cause = "the request timed out".to_owned();
                    Finding::NoCertificate { host: report.settings.domain.to_host(), cause }
                }));
            }
        }
        report.pages.iter().cloned().map(Finding::Page).for_each(&mut *found);
        report.uncertifiable_hosts().into_iter().map(Finding::Uncertifiable).for_each(found);
        Ok(())
    }

    /// This machine's address on the internet, as peers see it or as its route to the internet has it.
    pub(crate) fn internet_address(&mut self) -> Option<IpAddr> {
        let seen = self.peer_list().ok().and_then(|list| list.network.reachability.address);
        let own = || interfaces::default_routes()[0]?.source.map(IpAddr::V4);
        let is_usable = |address: &IpAddr| is_global(*address);
        seen.map(|address| address.ip().to_canonical())
            .filter(is_usable)
            .or_else(own)
            .filter(is_usable)
    }
}

async fn timeout_within(visit: impl Future<Output = Finding>) -> Option<Finding> {
    timeout(CHECK_RESPONSE_TIME, visit).await.ok()
}

/// Resolves the domain, and a name below it that only a wildcard can match.
fn check_dns(settings: &PublicSettings) -> Finding {
    let resolve = |host: &str| {
        let found = (format!("{host}."), 0).to_socket_addrs().into_iter().flatten();
        let mut addresses: Vec<IpAddr> = found.map(|address| address.ip()).collect();
        addresses.sort_unstable();
        addresses.dedup();
        addresses
    };
    let domain = settings.domain.to_host();
    let addresses = resolve(&domain);
    if addresses.is_empty() {
        return Finding::NoAddress(domain);
    }
    for page in &settings.pages {
        let below = resolve(&format!("djdns-check.{}", settings.host(page)));
        if below.is_empty() {
            return Finding::NoAddress(format!("*.{domain}"));
        }
        if below != addresses {
            return Finding::WildcardDiffers(below);
        }
    }
    Finding::Resolves(addresses)
}

async fn connect(address: SocketAddr) -> std::result::Result<TcpStream, String> {
    match timeout(CHECK_CONNECT_TIME, sockets::connect(address)).await {
        Ok(connected) => connected.map_err(|error| error.kind().to_string()),
        Err(_) => Err("no response".to_owned()),
    }
}

/// Tries the first address of the domain. Many routers do not lead their own public address back into the home.
async fn find_proxy(addresses: &[IpAddr]) -> Finding {
    let loopback = SocketAddr::from((Ipv4Addr::LOCALHOST, HTTPS_PORT));
    let address = addresses.first().map_or(loopback, |ip| SocketAddr::new(*ip, HTTPS_PORT));
    let Err(cause) = connect(address).await else { return Finding::ProxyAnswers(address) };
    match connect(loopback).await {
        Ok(_) => Finding::ProxyOnlyHere(address),
        Err(_) => Finding::NoProxy { address, cause },
    }
}

/// Asks the domain for its node key. This makes the proxy get the certificate.
async fn visit(report: &PublicReport, address: SocketAddr) -> Finding {
    let domain: &Name = &report.settings.domain;
    let host = domain.to_host();
    let name = Host::Name(domain.clone());
    let socket = match connect(address).await {
        Ok(socket) => socket,
        Err(cause) => return Finding::NoProxy { address, cause },
    };
    let now = UnixTime::since_unix_epoch(Duration::from_secs(clock::now()));
    let stream = match tls::handshake(socket, &name, None, now).await {
        Ok(stream) => stream,
        Err(ServiceFault::Handshake(cause)) => return Finding::NoCertificate { host, cause },
        Err(_) => return Finding::Untrusted(host),
    };
    let request = Request::get(NODE_PATH).header(header::HOST, &host).body(full(""));
    let (Ok(request), Ok(mut upstream)) = (request, BackendConnection::new(stream).await) else {
        return Finding::OtherServer(None);
    };
    let Ok(response) = upstream.send(request).await else { return Finding::OtherServer(None) };
    let status = response.status().as_u16();
    let key = report.node.to_string();
    let body = Limited::new(response.into_body(), key.len()).collect().await;
    if body.is_ok_and(|body| body.to_bytes() == key) {
        return Finding::Certified(host);
    }
    Finding::OtherServer(Some(status))
}
