//! Serves the gateway on ports 80 and 443, for the labels that `djdns system https` has enabled (W3).
//!
//! The daemon has no privileges. It reads the [`settings`], and gets the ports from the port helper. DNS returns the
//! gateway's address only while the daemon has both ports.

use std::{
    fmt, io,
    net::{self, Ipv4Addr, SocketAddr},
    path::Path,
    sync::{Arc, Mutex},
};

use arc_swap::ArcSwap;
use djdns_api::{
    features::gateway::{HttpsProblem, HttpsReport},
    limits::TEXT_FILE_BYTES_MAX,
};
use djdns_base::util::mutex::lock;
use djdns_config::file;
use djdns_daemon::handle::DaemonHandle;
use djdns_dns::View;
use djdns_node::Node;
use djdns_os::{
    clock, crypto_provider::crypto_provider, platform::Platform, port_helper, runtime,
    sockets::is_address_missing,
};
use djdns_page::name::Name;
use djdns_web::WebLookupResult;
use rustls::{
    ServerConfig,
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::{OwnedSemaphorePermit, Semaphore, watch},
    task::JoinSet,
    time::{sleep, timeout},
};
use tokio_rustls::TlsAcceptor;
use zeroize::Zeroizing;

use crate::{
    http::{AsyncStream, Gateway, RequestRoute, Scheme, Visitor},
    limits::https::{
        HTTPS_ACCEPT_RETRY_DELAY, HTTPS_ADDRESS_POLL_INTERVAL, HTTPS_HANDSHAKE_TIMEOUT,
        HTTPS_HANDSHAKES_MAX,
    },
    text,
};

pub mod authority;
pub mod endpoint;
pub mod settings;

use authority::{LabelAuthority, LeafSigner};
use endpoint::GatewayEndpoint;
use settings::{HELPER_SOCKET, HttpsSettings, SETTINGS_NAME};

/// The gateway's listeners and certificates.
pub(crate) struct HttpsServer {
    gateway: Gateway,
    certificates: Arc<CertificateResolver>,
    /// Closes the open connections when a label is turned off.
    disconnect: watch::Sender<()>,
    state: Mutex<ListenerState>,
}

#[derive(Default)]
struct ListenerState {
    /// The ports, and the tasks that accept connections on them. Dropping them closes the ports.
    listening: Option<(GatewayEndpoint, JoinSet<()>)>,
    /// The configured address, if its ports could not be opened.
    closed: Option<Ipv4Addr>,
    problems: Vec<HttpsProblem>,
}

impl HttpsServer {
    /// Starts to serve, if https is set up for this node's data directory.
    pub(crate) fn start(node: &Node, gateway: Gateway) -> HttpsServer {
        let certificates =
            CertificateResolver { view: node.view().clone(), signers: ArcSwap::default() };
        let https = HttpsServer {
            gateway,
            certificates: Arc::new(certificates),
            disconnect: watch::Sender::new(()),
            state: Mutex::default(),
        };
        https.reload(node);
        https
    }

    /// Reads the settings and keys, and opens or closes the ports. Blocks.
    pub(crate) fn reload(&self, node: &Node) {
        let mut state = lock(&self.state);
        let mut problems = Vec::new();
        let dir = settings::settings_dir().ok();
        let settings = dir.as_ref().and_then(|dir| {
            load_settings_for_daemon(dir, node.data_dir())
                .map_err(|why| problems.push(why))
                .ok()
                .flatten()
        });
        let authorities = settings.iter().flat_map(|settings| &settings.authorities);
        let mut signers: Vec<LeafSigner> = authorities
            .filter_map(|authority| {
                load_signer(dir.as_ref()?, authority).map_err(|why| problems.push(why)).ok()
            })
            .collect();
        let keeps_addresses = settings.as_ref().is_some_and(|settings| settings.keeps_addresses);
        let endpoint = settings.map(|settings| settings.endpoint()).filter(|_| !signers.is_empty());
        if state.listening.as_ref().map(|(endpoint, _)| *endpoint) != endpoint {
            state.listening = endpoint.and_then(|endpoint| {
                let label = &signers.first()?.authority.label;
                Some((
                    endpoint,
                    self.open_ports(endpoint, label).map_err(|why| problems.push(why)).ok()?,
                ))
            });
        }
        let address = endpoint.map(|endpoint| endpoint.address);
        state.closed = address.filter(|_| state.listening.is_none());
        if state.listening.is_none() {
            signers.clear();
        }
        let labels: Vec<Name> =
            signers.iter().filter_map(|signer| Name::parse(&signer.authority.label).ok()).collect();
        let signers = Arc::new(signers);
        let previous = self.certificates.signers.swap(signers.clone());
        if previous.iter().any(|old| !signers.iter().any(|new| new.authority == old.authority)) {
            self.disconnect.send_replace(());
        }
        if !previous.is_empty() || !labels.is_empty() {
            let address = address.unwrap_or(Ipv4Addr::UNSPECIFIED).into();
            node.set_gateway(address, &labels, keeps_addresses);
        }
        for problem in problems.iter().filter(|problem| !state.problems.contains(problem)) {
            tracing::warn!("{problem}");
        }
        state.problems = problems;
    }

    /// The address, the labels, and what needs attention.
    pub(crate) fn report(&self) -> HttpsReport {
        let address = self.endpoint().map(|endpoint| endpoint.address);
        let signers = self.certificates.signers.load();
        HttpsReport {
            address,
            labels: signers.iter().map(|signer| signer.authority.label.clone()).collect(),
            problems: self.problems().iter().map(ToString::to_string).collect(),
        }
    }

    /// Whether the daemon has the ports, and a label to serve on them.
    pub(crate) fn is_serving(&self) -> bool {
        !self.certificates.signers.load().is_empty()
    }

    fn endpoint(&self) -> Option<GatewayEndpoint> {
        lock(&self.state).listening.as_ref().map(|(endpoint, _)| *endpoint)
    }

    pub(crate) fn problems(&self) -> Vec<HttpsProblem> {
        let mut problems = lock(&self.state).problems.clone();
        let signers = self.certificates.signers.load();
        let authorities = signers.iter().map(|signer| &signer.authority);
        let expiring =
            authorities.filter(|authority| authority.needs_renewal(clock::wall_clock_now()));
        problems.extend(expiring.map(|authority| HttpsProblem::RootExpiring {
            label: authority.label.clone(),
            expires: authority.expires.0,
        }));

        // On Linux a firewall or a container engine can lead the ports elsewhere at any time.
        if Platform::CURRENT == Platform::Linux
            && let Some(signer) = signers.first()
            && let Some(destination) =
                self.endpoint().and_then(GatewayEndpoint::find_unreachable_address)
        {
            problems.push(HttpsProblem::PortsUnavailable {
                label: signer.authority.label.clone(),
                cause: text::describe_unreachable_gateway(destination),
            });
        }
        problems
    }

    fn open_ports(
        &self,
        endpoint: GatewayEndpoint,
        label: &str,
    ) -> Result<JoinSet<()>, HttpsProblem> {
        let ports =
            port_helper::receive(Path::new(HELPER_SOCKET), endpoint.address).map_err(|error| {
                HttpsProblem::HelperSilent { label: label.to_owned(), cause: error.to_string() }
            })?;
        let ports = ports.map_err(|why| HttpsProblem::PortsUnavailable {
            label: label.to_owned(),
            cause: why.to_string(),
        })?;
        let failed =
            |error: &dyn fmt::Display| HttpsProblem::NotServed { cause: error.to_string() };
        let mut config = ServerConfig::builder_with_provider(Arc::new(crypto_provider()))
            .with_safe_default_protocol_versions()
            .map_err(|error| failed(&error))?
            .with_no_client_auth()
            .with_cert_resolver(self.certificates.clone());
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        let runtime = self.gateway.runtime();
        let _within = runtime.enter();
        let mut tasks = JoinSet::new();
        for (listener, tls) in ports.into_iter().zip([None, Some(Arc::new(config).into())]) {
            listener.set_nonblocking(true).map_err(|error| failed(&error))?;
            let listener = TcpListener::from_std(listener).map_err(|error| failed(&error))?;
            let port = PortServer { gateway: self.gateway.clone(), endpoint, tls };
            tasks.spawn(port.accept_connections(listener, self.disconnect.clone()));
        }
        Ok(tasks)
    }
}

/// Opens the ports once the machine has their address. While Windows or macOS starts, another service adds the address.
pub(crate) async fn wait_for_address(node: Arc<Node>, daemon: Arc<DaemonHandle>) {
    let is_missing = |address| {
        net::TcpListener::bind((address, 0)).is_err_and(|error| is_address_missing(&error))
    };
    let closed = || find_https_server(&daemon).and_then(|https| lock(&https.state).closed);
    while closed().is_some_and(is_missing) {
        sleep(HTTPS_ADDRESS_POLL_INTERVAL).await;
    }
    if closed().is_some() {
        runtime::spawn_blocking(move || {
            find_https_server(&daemon).map(|https| https.reload(&node))
        });
    }
}

/// The settings, unless they are for another daemon of this machine.
fn load_settings_for_daemon(
    dir: &Path,
    data_dir: &Path,
) -> Result<Option<HttpsSettings>, HttpsProblem> {
    let file = dir.join(SETTINGS_NAME);
    match HttpsSettings::load(&file) {
        Ok(settings) => Ok(settings.filter(|settings| is_same_dir(data_dir, &settings.data_dir))),
        // `system https` makes its files readable, so it has not run here.
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Ok(None),
        Err(error) => Err(HttpsProblem::SettingsUnreadable {
            file: file.display().to_string(),
            cause: error.to_string(),
        }),
    }
}

/// Whether a directory has this canonical path. The service of Windows may be denied the directories above its own, and then
/// cannot resolve its path.
fn is_same_dir(dir: &Path, canonical: &Path) -> bool {
    let lower = |path: &Path| path.to_string_lossy().to_lowercase();
    match dir.canonicalize() {
        Ok(own) => own == canonical,
        Err(_) => lower(canonical).strip_prefix(r"\\?\") == Some(&*lower(dir)),
    }
}

/// Reads the key of an authority.
fn load_signer(dir: &Path, authority: &LabelAuthority) -> Result<LeafSigner, HttpsProblem> {
    let label = &authority.label;
    let path = dir.join(format!("{}.key", authority.file_stem()));
    // ICANN may have delegated the label since the root was made.
    authority::check_label(label).map_err(|why| HttpsProblem::LabelRefused {
        label: label.clone(),
        cause: why.to_string(),
    })?;
    let unusable = |cause| HttpsProblem::KeyUnusable {
        label: label.clone(),
        file: path.display().to_string(),
        cause,
    };
    let key = file::read(&path, TEXT_FILE_BYTES_MAX)
        .map_err(|error| unusable(Some(error.to_string())))?;
    LeafSigner::new(authority.clone(), &Zeroizing::new(key)).ok_or_else(|| unusable(None))
}

/// Picks the certificate for the name that a client asks for.
struct CertificateResolver {
    view: Arc<ArcSwap<View>>,
    signers: ArcSwap<Vec<LeafSigner>>,
}

impl fmt::Debug for CertificateResolver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Certificates")
    }
}

impl ResolvesServerCert for CertificateResolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let host = hello.server_name()?.trim_end_matches('.');
        let signers = self.signers.load();
        let signer = signers.iter().find(|signer| signer.covers_host(host))?;
        match djdns_web::dns::look_up_web_name(&self.view.load(), &Name::parse(host).ok()?) {
            // A name that has just lost its site is still in caches, and gets the gateway's error page.
            WebLookupResult::Found(_) | WebLookupResult::NotAWebName => {
                signer.get_or_sign_leaf(host, clock::wall_clock_now())
            }
            WebLookupResult::NoSuchName | WebLookupResult::PageMissing { .. } => None,
        }
    }
}

/// Port 80, or port 443 with its TLS settings.
#[derive(Clone)]
struct PortServer {
    gateway: Gateway,
    endpoint: GatewayEndpoint,
    tls: Option<TlsAcceptor>,
}

impl PortServer {
    async fn accept_connections(self, listener: TcpListener, disconnect: watch::Sender<()>) {
        let handshakes = Arc::new(Semaphore::new(HTTPS_HANDSHAKES_MAX));
        while let Ok(permit) = handshakes.clone().acquire_owned().await {
            let Ok((stream, peer)) = listener.accept().await else {
                sleep(HTTPS_ACCEPT_RETRY_DELAY).await;
                continue;
            };
            let Some(local) = self
                .endpoint
                .original_destination(&stream)
                .filter(|local| is_local_client(peer, *local))
            else {
                continue;
            };
            let serving = Box::pin(self.clone().serve_connection(stream, peer, local, permit));
            let mut disconnect = disconnect.subscribe();
            runtime::spawn(async move {
                // A request that arrives after the label was turned off must not be served first.
                tokio::select! {
                    biased;
                    _ = disconnect.changed() => {}
                    () = serving => {}
                }
            });
        }
    }

    async fn serve_connection(
        self,
        stream: TcpStream,
        peer: SocketAddr,
        local: SocketAddr,
        handshake: OwnedSemaphorePermit,
    ) {
        // Without it responses are only slower.
        let _ = stream.set_nodelay(true);
        let mut is_http2 = false;
        let (stream, scheme, tls_name): (Box<dyn AsyncStream>, _, _) = match self.tls {
            None => (Box::new(stream), Scheme::Http, None),
            Some(tls) => {
                let Ok(Ok(stream)) = timeout(HTTPS_HANDSHAKE_TIMEOUT, tls.accept(stream)).await
                else {
                    return;
                };
                let name = stream.get_ref().1.server_name().and_then(|name| Name::parse(name).ok());
                is_http2 = stream.get_ref().1.alpn_protocol() == Some(&b"h2"[..]);
                (Box::new(stream), Scheme::Https, name)
            }
        };
        drop(handshake);
        let visitor = Visitor { scheme, peer, local, tls_name, via: RequestRoute::Direct };
        self.gateway.serve_connection(stream, visitor, is_http2).await;
    }
}

/// Whether a client is on this machine. Linux also delivers packets from the network to an address of `lo`, but drops
/// packets that claim a local source.
fn is_local_client(peer: SocketAddr, local: SocketAddr) -> bool {
    peer.ip() == local.ip() || peer.ip().is_loopback()
}

pub(crate) fn find_https_server(daemon: &DaemonHandle) -> Option<&HttpsServer> {
    daemon.extensions.cell().get()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_that_cannot_be_resolved_is_compared() {
        let is_same = |dir: &str| is_same_dir(Path::new(dir), Path::new(r"\\?\C:\Users\Ann\djdns"));
        assert!(is_same(r"c:\users\ann\djdns") && !is_same(r"C:\Users\Ben\djdns"));
    }

    /// W3 refuses: a connection from another machine.
    #[test]
    fn only_this_machine_may_connect() {
        let check =
            |peer: &str| is_local_client(peer.parse().unwrap(), "198.18.0.53:443".parse().unwrap());
        assert!(check("198.18.0.53:40000") && check("127.0.0.1:40000"));
        assert!(!check("192.168.1.7:40000") && !check("198.18.0.54:40000"));
    }
}
