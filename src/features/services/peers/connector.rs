//! Connects to the port or the URL of a share, and checks each connection's address (W4).
//!
//! Every user who may run commands on the daemon may share a URL. The daemon makes the connection, so a firewall sees the daemon's
//! user.

use std::{
    io,
    net::{IpAddr, SocketAddr, ToSocketAddrs},
    num::NonZeroUsize,
    sync::{Arc, Mutex, OnceLock},
    time::Duration,
};

use arc_swap::ArcSwap;
use djdns_api::features::services::{
    share::Proxy,
    url::{ServiceUrl, UrlHost},
    visit::ServiceFault,
};
use djdns_base::util::{mutex::lock, octets, sort::CompactSort};
use djdns_dns::{Answer, OutsideQuery, Source, View, query_name::QueryName};
use djdns_http::upload_socket::ResetOnDropSocket;
use djdns_node::Node;
use djdns_os::{
    clock, interfaces, port_helper,
    runtime::{spawn_blocking, spawn_blocking_with_permit},
    sockets, tcp_owner,
    tcp_owner::ListenerId,
};
use djdns_page::{name::Name, record::RecordType};
use djdns_web::{http::AsyncStream, limits::ORIGIN_KEEPALIVE, origin::is_never_remote};
use lru::LruCache;
use rustls::pki_types::UnixTime;
use socket2::{SockRef, TcpKeepalive};
use tokio::{
    net::{TcpSocket, TcpStream},
    sync::Semaphore,
    time::timeout,
};

use crate::{
    http::tls,
    limits::{
        SERVICE_ADDRESSES_MAX, SERVICE_CONNECT_TIMEOUT, SERVICE_LOOKUPS_MAX,
        SERVICE_REQUEST_TIMEOUT, SERVICES_MAX,
    },
    node::{UpstreamResolveFn, shared_services, visits::conditions::find_network_address},
};

/// Opens the connections of shares. A clone shares what is known about listeners.
#[derive(Clone)]
pub(crate) struct ShareConnector {
    view: Arc<ArcSwap<View>>,
    resolver: Arc<OnceLock<UpstreamResolveFn>>,
    /// The listener that was checked last at each address, and whether it is one of djdns.
    checked: Arc<Mutex<LruCache<SocketAddr, (ListenerId, bool)>>>,
    /// Whether connections to loopback come from another address of this machine, and no others are made.
    avoids_loopback: bool,
}

impl ShareConnector {
    pub(crate) fn new(node: &Node) -> ShareConnector {
        let addresses = NonZeroUsize::new(SERVICES_MAX).unwrap_or(NonZeroUsize::MIN);
        ShareConnector {
            view: node.view().clone(),
            resolver: shared_services(node).resolver.clone(),
            checked: Arc::new(Mutex::new(LruCache::new(addresses))),
            avoids_loopback: false,
        }
    }

    /// A connector that shows how a server on loopback treats other machines.
    pub(crate) fn avoiding_loopback(&self) -> ShareConnector {
        ShareConnector { avoids_loopback: true, ..self.clone() }
    }

    async fn connect(&self, address: SocketAddr) -> io::Result<TcpStream> {
        if self.avoids_loopback {
            connect_from_network_address(address).await
        } else {
            sockets::connect(address).await
        }
    }

    /// Connects to a port of the loopback address.
    pub(crate) async fn open_port(&self, port: u16) -> Result<TcpStream, ServiceFault> {
        for address in tcp_owner::loopback(port) {
            if let Ok(socket) = self.connect(address).await {
                return self.check_new_connection(socket, address).await;
            }
        }
        Err(ServiceFault::NotListening)
    }

    /// Connects to the server of a URL, with TLS if the URL has `https`.
    pub(crate) async fn open_url(
        &self,
        proxy: &Proxy,
    ) -> Result<Box<dyn AsyncStream>, ServiceFault> {
        let opening = async {
            let socket = self.connect_to_any_address(&proxy.url).await?;
            // Another machine can vanish without closing its connections.
            let keepalive = TcpKeepalive::new().with_time(ORIGIN_KEEPALIVE);
            let _ = SockRef::from(&socket).set_tcp_keepalive(&keepalive);
            let socket = ResetOnDropSocket::from(socket);
            if !proxy.url.is_tls {
                return Ok::<Box<dyn AsyncStream>, ServiceFault>(Box::new(socket));
            }
            let now = UnixTime::since_unix_epoch(Duration::from_secs(clock::now()));
            Ok(Box::new(tls::handshake(socket, &proxy.url.host, proxy.pin.as_deref(), now).await?))
        };
        let opened = timeout(SERVICE_REQUEST_TIMEOUT, Box::pin(opening)).await;
        opened.unwrap_or_else(|_| Err(unreachable_fault(&io::ErrorKind::TimedOut.into())))
    }

    /// Checks where a URL leads now, without a connection.
    pub(crate) async fn check_url(&self, url: &ServiceUrl) -> Result<(), ServiceFault> {
        for address in self.permitted_addresses(url).await? {
            if is_local_address(address.ip()) {
                self.reject_djdns_port(address).await?;
            }
        }
        Ok(())
    }

    async fn connect_to_any_address(&self, url: &ServiceUrl) -> Result<TcpStream, ServiceFault> {
        let mut fault = ServiceFault::NoAddress;
        for address in self.permitted_addresses(url).await? {
            let connected = timeout(SERVICE_CONNECT_TIMEOUT, self.connect(address)).await;
            match connected.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
                Ok(socket) => return self.check_new_connection(socket, address).await,
                Err(error) => fault = unreachable_fault(&error),
            }
        }
        Err(fault)
    }

    /// The permitted addresses of a URL, IPv4 first.
    async fn permitted_addresses(&self, url: &ServiceUrl) -> Result<Vec<SocketAddr>, ServiceFault> {
        let all = match &url.host {
            UrlHost::Address(address) => vec![*address],
            host if host.is_localhost() => {
                tcp_owner::loopback(0).map(|address| address.ip()).to_vec()
            }
            UrlHost::Name(name) => self.resolve_host(name).await?,
        };
        let (mut permitted, forbidden): (Vec<IpAddr>, Vec<IpAddr>) = all
            .iter()
            .map(IpAddr::to_canonical)
            .partition(|address| is_permitted_address(*address));
        if permitted.is_empty() {
            let first = forbidden.first().copied();
            return Err(first.map_or(ServiceFault::NoAddress, ServiceFault::ForbiddenAddress));
        }
        // The sockets of the https gateway may be with its helper, which runs as another user.
        let gateway = self.view.load().gateway().map(|(address, _)| address);
        if gateway.is_some_and(|gateway| permitted.contains(&gateway)) {
            return Err(ServiceFault::OwnPort(url.port));
        }
        permitted.sort_compact_by_key(IpAddr::is_ipv6);
        permitted.truncate(SERVICE_ADDRESSES_MAX);
        Ok(permitted.into_iter().map(|address| SocketAddr::new(address, url.port)).collect())
    }

    async fn resolve_host(&self, name: &Name) -> Result<Vec<IpAddr>, ServiceFault> {
        static LOOKUP_PERMITS: Semaphore = Semaphore::const_new(SERVICE_LOOKUPS_MAX);
        let view = self.view.load_full();
        let resolver = self.resolver.clone();
        let name = name.clone();
        let found = spawn_blocking_with_permit(&LOOKUP_PERMITS, move || {
            resolve_outside_pages(&name, &view, resolver.get())
        })
        .await;
        found.unwrap_or(Err(ServiceFault::NoAddress))
    }

    /// Checks a new connection, before anything is sent.
    async fn check_new_connection(
        &self,
        socket: TcpStream,
        to: SocketAddr,
    ) -> Result<TcpStream, ServiceFault> {
        // djdns may have taken the port after it was shared. Its ports trust connections from this machine.
        if is_local_address(to.ip()) || socket.local_addr().is_ok_and(|from| from.ip() == to.ip()) {
            self.reject_djdns_port(to).await?;
        }
        let _ = socket.set_nodelay(true);
        Ok(socket)
    }

    async fn reject_djdns_port(&self, address: SocketAddr) -> Result<(), ServiceFault> {
        match self.is_port_of_djdns(address).await {
            Ok(false) => Ok(()),
            Ok(true) => Err(ServiceFault::OwnPort(address.port())),
            Err(error) => {
                tracing::debug!(%address, %error, "cannot tell which program has a shared port");
                Err(ServiceFault::UnknownOwner)
            }
        }
    }

    async fn is_port_of_djdns(&self, address: SocketAddr) -> io::Result<bool> {
        // The gateway of another daemon on this machine has no listener at its address, because a rule redirects its ports.
        if !address.ip().is_loopback() && port_helper::is_gateway(address.ip()) {
            return Ok(true);
        }
        // A program that serves a single connection has closed its listener by now.
        let Some(listener) = tcp_owner::listener(address)? else { return Ok(false) };
        let known = lock(&self.checked).get(&address).copied();
        if let Some((_, is_own)) = known.filter(|(checked, _)| *checked == listener) {
            return Ok(is_own);
        }
        let is_own = spawn_blocking(move || listener.is_of_this_program()).await?;
        if is_own {
            tracing::warn!(%address, "a shared port now belongs to djdns itself, so its visitors are refused");
        }
        lock(&self.checked).put(address, (listener, is_own));
        Ok(is_own)
    }
}

/// Connects to the listener at a loopback address, from an address of this machine that is not loopback.
async fn connect_from_network_address(address: SocketAddr) -> io::Result<TcpStream> {
    let find_ends = move || {
        let source = find_network_address(address.ip()).filter(|_| address.ip().is_loopback())?;
        // Windows does not connect from that address to loopback. But another program may have the port at that address.
        let direct = SocketAddr::new(source, address.port());
        let is_same_listener =
            tcp_owner::listener(direct).ok()? == Some(tcp_owner::listener(address).ok()??);
        Some((source, if is_same_listener { direct } else { address }))
    };
    let (source, target) =
        spawn_blocking(find_ends).await?.ok_or(io::ErrorKind::AddrNotAvailable)?;

    let socket = if source.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.bind(SocketAddr::new(source, 0))?;
    // A firewall may drop such packets.
    timeout(SERVICE_CONNECT_TIMEOUT, socket.connect(target)).await?
}

/// The addresses of a host name. Blocks. Fails if a page answers for the name or for an alias on its way, since a vote could
/// repoint it. Only the daemon's resolver shows those aliases, so the system's resolver gets only the names that are left.
fn resolve_outside_pages(
    name: &Name,
    view: &View,
    resolver: Option<&UpstreamResolveFn>,
) -> Result<Vec<IpAddr>, ServiceFault> {
    let is_in_page =
        |name: &QueryName| Answer::look_up(view, name, RecordType::A).source == Source::Page;
    let asked = QueryName::from(name);
    let mut addresses = Vec::new();
    let mut is_left = true;
    if is_in_page(&asked) {
        return Err(ServiceFault::NameInPage);
    }
    for qtype in [RecordType::A, RecordType::AAAA] {
        let mut answer = Answer::look_up(view, &asked, qtype);
        if let Some(follow) = resolver.filter(|_| answer.outside.is_some()) {
            let wanted =
                OutsideQuery { name: asked, qtype, dnssec_ok: false, checking_disabled: false };
            (answer, is_left) = (follow(view, answer, wanted), false);
        }
        for part in &answer.answer {
            let data = || part.iter().map(|record| record.rdata);
            if part.rtype == qtype {
                addresses.extend(data().filter_map(octets::to_ip));
            } else if part.rtype == RecordType::CNAME
                && data().filter_map(QueryName::read).any(|alias| is_in_page(&alias))
            {
                return Err(ServiceFault::NameInPage);
            }
        }
    }
    if is_left && addresses.is_empty() {
        // Such as a name below `.local`. The final dot turns off the search list, which could lead into a page.
        let found = (format!("{}.", name.to_host()), 0).to_socket_addrs();
        addresses.extend(found.into_iter().flatten().map(|address| address.ip()));
    }
    Ok(addresses)
}

fn is_local_address(address: IpAddr) -> bool {
    address.is_loopback() || interfaces::is_local(address)
}

fn unreachable_fault(error: &io::Error) -> ServiceFault {
    ServiceFault::Unreachable(error.kind().to_string())
}

/// Whether a share may lead to an address. A link-local address is another machine in each network, and clouds hand out
/// credentials there.
fn is_permitted_address(address: IpAddr) -> bool {
    address.to_canonical().is_loopback() || !is_never_remote(address)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// W4 refuses: link-local, multicast and unspecified addresses, also in IPv4-mapped form.
    #[test]
    fn a_share_leads_to_no_link_local_address() {
        let leads = |text: &str| is_permitted_address(text.parse().unwrap());
        let refused =
            "169.254.7.7 ::ffff:169.254.7.7 ::169.254.7.7 fe80::1 0.0.0.0 :: 224.0.0.1 ff02::1";
        assert_eq!(refused.split(' ').find(|text| leads(text)), None);
        assert!("127.0.0.1 ::1 192.168.1.20 fd00::5".split(' ').all(leads));
    }
}
