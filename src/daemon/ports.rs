//! Finds free ports for a daemon whose default ports belong to another program, and keeps them across restarts.
//!
//! Only defaults move. A port that the user has configured is used as it is, and reported if it is taken.

use std::{
    collections::BTreeMap,
    net::{Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
};

use djdns_api::problem::{BindFailure, BindReason};
use djdns_base::id::Id;
use djdns_config::{
    Config, Environment, content, dht, dht::DhtListen, directories, door::HttpListen,
    peers::PeerListen,
};
use djdns_dns::{ListenError, Listeners};
use djdns_http::Http;
use djdns_store::{
    Store, atomic_file,
    disk::RealDisk,
    files::{FileFormat, FileSpec, PORTS},
};
use serde::{Serialize, de::DeserializeOwned};

mod port_53;

pub use port_53::{Port53Conflicts, SECOND_LOOPBACK};

/// The names of the core's listeners. Each is the name of its setting.
pub const DNS_LISTENER: &str = "dns";
pub const PEERS_LISTENER: &str = "peers.listen";
const HTTP_LISTENER: &str = "http";
const CONTENT_LISTENER: &str = "content.listen";
const DHT_LISTENER: &str = "peers.dht";

/// The address for DNS if port 53 is taken or not permitted.
pub const DNS_FALLBACK: SocketAddr =
    SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 5300);

/// The distance between two candidates (choice: a port keeps its last digit, so no listener gets the port of another).
const CANDIDATE_PORT_STEP: u16 = 10;
/// The distance from a default to its first candidate (choice: the ports that messages advise stay free).
const FIRST_OFFSET: u16 = 100;
/// The candidates for each port (choice: all are below the ports that Linux assigns by itself).
const CANDIDATE_COUNT: u16 = 100;
/// The candidates at which a search can begin. Nodes begin at different candidates, so that a node rarely takes the ports of a
/// node that is not running.
const START_POSITION_COUNT: u8 = 16;

/// The kind of sockets that a listener needs.
#[derive(Clone, Copy)]
pub enum ListenerTransport {
    Tcp,
    Udp,
    Dns,
}

/// The ports that a node uses in place of the defaults.
#[derive(Debug, Default)]
pub struct FallbackPorts {
    by_listener: BTreeMap<String, u16>,
    /// The candidate at which a search begins. `None` if no port may move.
    start: Option<u16>,
    /// The listeners that have moved at this start, each with the port that was taken.
    moved: Vec<(&'static str, u16)>,
    pub port_53: Port53Conflicts,
}

/// The addresses of the core's listeners, except DNS. `None` stands for a default that may move.
pub struct ListenerAddresses {
    pub http: Option<HttpListen>,
    pub content: Option<HttpListen>,
    pub peers: Option<PeerListen>,
    pub dht: Option<DhtListen>,
}

impl ListenerAddresses {
    /// The settings of a configuration.
    ///
    /// The package's file for all users spells out the defaults, so these values are no choice of a user.
    pub fn new(config: &Config, env: Environment<'_>) -> ListenerAddresses {
        let is_shared = config.file == Some(directories::system_file(env));
        let is_chosen = |is_default: bool| !(is_shared && is_default);

        ListenerAddresses {
            http: config.http.filter(|at| is_chosen(*at == HttpListen::default())),
            content: config
                .content
                .listen
                .filter(|at| is_chosen(*at == HttpListen::At(content::USUAL))),
            peers: config.peers.listen.clone().filter(|at| is_chosen(*at == PeerListen::default())),
            dht: config.peers.dht.filter(|at| is_chosen(*at == DhtListen::At(dht::USUAL))),
        }
    }

    /// Whether the listener with this name is one of these, and has a default that may move.
    pub fn uses_movable_default(&self, listener: &str) -> bool {
        match listener {
            HTTP_LISTENER => self.http.is_none(),
            CONTENT_LISTENER => self.content.is_none(),
            PEERS_LISTENER => self.peers.is_none(),
            DHT_LISTENER => self.dht.is_none(),
            _ => false,
        }
    }
}

impl FallbackPorts {
    /// Reads the ports of a data directory, which need not exist. After damage, the ports are chosen again.
    pub fn load(data_dir: &Path) -> FallbackPorts {
        let hash = Id::hash(&[data_dir.as_os_str().as_encoded_bytes()]);

        FallbackPorts {
            by_listener: read_json(data_dir, PORTS),
            start: Some((hash.as_bytes()[0] % START_POSITION_COUNT).into()),
            moved: Vec::new(),
            port_53: Port53Conflicts::load(data_dir),
        }
    }

    /// The file that keeps the ports of a data directory.
    pub fn path(data_dir: &Path) -> PathBuf {
        data_dir.join(PORTS.name)
    }

    /// Logs and stores the ports that have moved at this start.
    pub fn save(&self, store: &Store) {
        self.port_53.save(store);
        if self.moved.is_empty() {
            return;
        }

        for (listener, taken) in &self.moved {
            let port = self.get(listener).unwrap_or(*taken);
            tracing::warn!("port {taken} is taken, so `{listener}` has port {port} from now on");
        }
        save_json(store, PORTS, &self.by_listener);
    }

    /// The port that a listener has in place of its default.
    pub fn get(&self, listener: &str) -> Option<u16> {
        self.by_listener.get(listener).copied()
    }

    /// Lets a listener try its default again.
    pub fn forget(&mut self, listener: &str) {
        self.by_listener.remove(listener);
    }

    /// Gives an address to each listener that has none and cannot have its default. The DHT binds later, and uses [`FallbackPorts::dht_port`].
    pub fn assign_free_ports(&mut self, configured: &mut ListenerAddresses) {
        if configured.http.is_none()
            && let Some(default) = HttpListen::default().address()
        {
            configured.http = self.choose_http(HTTP_LISTENER, default);
        }
        if configured.content.is_none() {
            configured.content = self.choose_http(CONTENT_LISTENER, content::USUAL);
        }

        let mut have_peers_moved = false;
        if configured.peers.is_none() {
            let moved = self.choose_addresses(
                PEERS_LISTENER,
                ListenerTransport::Udp,
                PeerListen::default().addresses(),
            );
            have_peers_moved = moved.is_some();
            configured.peers = moved.map(PeerListen::At);
        }

        if configured.dht.is_some() {
            self.forget(DHT_LISTENER);
            return;
        }
        // The other daemon binds the DHT's port only while it uses the DHT.
        self.choose_port(DHT_LISTENER, dht::USUAL.port(), |port| match port == dht::USUAL.port() {
            true => have_peers_moved,
            false => is_address_in_use(
                ListenerTransport::Udp,
                SocketAddr::new((*dht::USUAL.ip()).into(), port),
            ),
        });
    }

    /// The DHT's port in place of its default, after [`FallbackPorts::assign_free_ports`].
    pub(crate) fn dht_port(&self) -> Option<u16> {
        self.get(DHT_LISTENER)
    }

    /// Whether the peers have left their default port. Unlike the ports for HTTP, no other program is likely to have it.
    pub(crate) fn is_second_daemon(&self) -> bool {
        self.get(PEERS_LISTENER).is_some()
    }

    /// Keeps a port for DNS in place of port 53.
    pub(crate) fn set_dns_port(&mut self, port: u16) {
        if self.by_listener.insert(DNS_LISTENER.to_owned(), port).is_none() {
            self.moved.push((DNS_LISTENER, 53));
        }
    }

    fn choose_http(&mut self, listener: &'static str, default: SocketAddr) -> Option<HttpListen> {
        self.choose_addresses(listener, ListenerTransport::Tcp, &[default])?
            .pop()
            .map(HttpListen::At)
    }

    /// The addresses of a listener whose `defaults` have one port. `None` if it keeps these.
    pub fn choose_addresses(
        &mut self,
        listener: &'static str,
        transport: ListenerTransport,
        defaults: &[SocketAddr],
    ) -> Option<Vec<SocketAddr>> {
        let at = |port| defaults.iter().map(move |default| SocketAddr::new(default.ip(), port));
        let is_in_use = |port| at(port).any(|address| is_address_in_use(transport, address));

        let port = self.choose_port(listener, defaults.first()?.port(), is_in_use)?;
        Some(at(port).collect())
    }

    /// The port of a listener in place of `default`.
    fn choose_port(
        &mut self,
        listener: &'static str,
        default: u16,
        is_in_use: impl Fn(u16) -> bool,
    ) -> Option<u16> {
        let start = self.start?;
        let taken = match self.get(listener) {
            Some(kept) if !is_in_use(kept) => return Some(kept),
            Some(kept) => kept,
            None if is_in_use(default) => default,
            None => return None,
        };

        let mut candidates = (0..CANDIDATE_COUNT)
            .map(|n| default + FIRST_OFFSET + (start + n) % CANDIDATE_COUNT * CANDIDATE_PORT_STEP);
        if let Some(port) = candidates.find(|port| !is_in_use(*port)) {
            self.by_listener.insert(listener.to_owned(), port);
            self.moved.push((listener, taken));
        }
        self.get(listener)
    }
}

/// The content of a file, or the default if the file is missing or damaged.
fn read_json<T: DeserializeOwned + Default>(data_dir: &Path, file: &FileSpec) -> T {
    let FileFormat::Framed(magic) = file.format else { return T::default() };
    let stored = atomic_file::read(&RealDisk, &data_dir.join(file.name), &magic).ok().flatten();

    stored.and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default()
}

fn save_json(store: &Store, file: &'static FileSpec, content: &impl Serialize) {
    let content = serde_json::to_vec(content).unwrap_or_default();
    if let Err(error) = store.save(file, &content) {
        tracing::warn!("cannot save the ports: {:#}", anyhow::Error::from(error));
    }
}

/// Binds an address as its listener would, and closes it again. The listener reports any other failure.
fn is_address_in_use(transport: ListenerTransport, address: SocketAddr) -> bool {
    let reason = match transport {
        ListenerTransport::Tcp => {
            Http::bind(address).err().map(|error| BindFailure::for_tcp(address, &error).reason)
        }
        ListenerTransport::Udp => djdns_peers::sockets::bind_with_ipv4_fallback(address)
            .err()
            .map(|error| BindFailure::for_udp(address, &error).reason),
        ListenerTransport::Dns => match Listeners::bind(&[address]) {
            Err(ListenError::Taken { holder, .. }) => Some(BindReason::Taken(holder)),
            _ => None,
        },
    };

    matches!(reason, Some(BindReason::Taken(_)))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn ports(start: u16) -> FallbackPorts {
        FallbackPorts { start: Some(start), ..FallbackPorts::default() }
    }

    /// Chooses the port for HTTP while these ports are in use.
    fn choose(ports: &mut FallbackPorts, taken: &[u16]) -> Option<u16> {
        ports.choose_port(HTTP_LISTENER, 8053, |port| taken.contains(&port))
    }

    #[test]
    fn a_default_moves_only_if_it_is_taken() {
        assert_eq!(choose(&mut ports(0), &[]), None);
        assert_eq!(choose(&mut ports(0), &[8053, 8153]), Some(8163));
        assert_eq!(choose(&mut ports(3), &[8053]), Some(8183));
        assert_eq!(choose(&mut FallbackPorts::default(), &[8053]), None);
    }

    #[test]
    fn a_port_is_kept_until_it_is_taken() {
        let mut ports = ports(0);
        assert_eq!(choose(&mut ports, &[8053]), Some(8153));

        assert_eq!(choose(&mut ports, &[]), Some(8153));
        assert_eq!(choose(&mut ports, &[8153]), Some(8163));
        assert_eq!(ports.moved, [(HTTP_LISTENER, 8053), (HTTP_LISTENER, 8153)]);
    }

    #[test]
    fn a_damaged_file_has_no_ports() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join(PORTS.name);
        let FileFormat::Framed(magic) = PORTS.format else { panic!("the file is framed") };
        let bytes = atomic_file::add_header(&magic, br#"{"http":8153}"#);

        fs::write(&file, &bytes).unwrap();
        assert_eq!(FallbackPorts::load(dir.path()).get(HTTP_LISTENER), Some(8153));

        fs::write(&file, &bytes[1..]).unwrap();
        assert_eq!(FallbackPorts::load(dir.path()).get(HTTP_LISTENER), None);
    }

    #[test]
    fn defaults_in_the_shared_file_are_no_choice() {
        let mut config = Config::parse(djdns_config::EXAMPLE).unwrap();
        let defaults = |config: &Config| {
            let configured = ListenerAddresses::new(config, &|_| None);
            [HTTP_LISTENER, CONTENT_LISTENER, PEERS_LISTENER, DHT_LISTENER]
                .map(|listener| configured.uses_movable_default(listener))
        };

        config.file = Some("own.toml".into());
        assert_eq!(defaults(&config), [false; 4]);

        config.file = Some(directories::system_file(&|_| None));
        assert_eq!(defaults(&config), [true; 4]);

        config.http = Some(HttpListen::Off);
        assert_eq!(defaults(&config), [false, true, true, true]);
    }
}
