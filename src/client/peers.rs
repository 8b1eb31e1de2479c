//! Lists the daemon's peers, and connects to a peer.

use std::{net::SocketAddr, time::Duration};

use djdns_api::{
    control::calls,
    peers::PeerList,
    report::{connections::ConnectionsReport, peers as report, peers::DialledAddress},
    space::SpaceReport,
};
use djdns_base::{
    id::Id,
    key::PublicKey,
    util::{pasted, people::DisplayNames},
    wire::connection_path::ConnectionPath,
};
use djdns_beacon::{Code, web_address::WebAddress};
use djdns_config::peers::Contact;
use djdns_os::clock;

use super::{
    dht_entry,
    error::{ClientError, Result},
    key_prefix,
    session::Client,
    signing::{self, KeyNames},
};

/// This node and the nodes that it is connected to.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Peers {
    /// The key of this node.
    pub node: PublicKey,
    /// The addresses on which it listens for peers. Empty if peers are turned off.
    pub listening: Vec<SocketAddr>,
    /// Whether nodes on other networks can connect to it. `None` until that is known.
    pub is_reachable: Option<bool>,
    /// The connected peers.
    pub connected: Vec<Peer>,
    /// The number of known peers that are not connected.
    pub disconnected: usize,
    /// Peers that sent provably false data, and are not contacted again.
    pub banned: Vec<PublicKey>,
}

/// A connected peer.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Peer {
    /// Its node key.
    pub key: PublicKey,
    /// The user's name for the node, or for the participants that it hosts.
    pub name: Option<String>,
    /// Its address. `None` if the connection is relayed or uses https.
    pub address: Option<SocketAddr>,
    /// The round-trip time.
    pub round_trip: Duration,
    /// The age of the connection.
    pub connected_for: Duration,
    /// The pages that both nodes follow.
    pub pages: Vec<Id>,
    /// The program and version that it reports.
    pub program: String,
}

/// The result of [`Client::connect`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Connected {
    /// The peer's node key.
    pub key: PublicKey,
    /// Its address. `None` if the connection is relayed or uses https.
    pub address: Option<SocketAddr>,
    /// Whether it was already connected.
    pub was_connected: bool,
}

impl Client {
    /// Returns the peers of the running daemon.
    pub fn peers(&mut self) -> Result<Peers> {
        let PeerList { node, network, peers, known: disconnected, liars, .. } = self.peer_list()?;
        let known = KeyNames::load_with_key_suffixes(self);
        let connections = self.connections(known.people())?;
        Ok(Peers {
            node,
            listening: network.listening,
            is_reachable: network.reachability.is_reachable,
            connected: peers
                .into_iter()
                .map(|report| convert_peer_report(report, connections.as_ref()))
                .collect(),
            disconnected,
            banned: liars.iter().map(|liar| liar.key).collect(),
        })
    }

    /// [`Client::peers`] with all that the daemon reports.
    pub fn peer_list(&mut self) -> Result<PeerList> {
        self.call_daemon(calls::ListPeers)
    }

    /// Connects the running daemon to another node, and remembers that node.
    pub fn connect(&mut self, to: &str) -> Result<Connected> {
        let report::ConnectReport { key, address, before } = self.connect_with_report(to)?;
        let address = match address {
            DialledAddress::Socket(address) => direct_address(address),
            DialledAddress::Web(_) => None,
        };
        Ok(Connected { key, address, was_connected: before })
    }

    /// What uses the disk, and which files have too few copies among the peers.
    pub fn space_report(&mut self, always_measures: bool) -> SpaceReport {
        self.call_if_possible(calls::MeasureSpace { always_measures }).unwrap_or_default()
    }

    pub(super) fn warn_of_unsent(&self) {
        self.warn(
            "no other machine has this yet. It is sent when djdns runs here and reaches a peer",
        );
    }

    /// Says when no other machine gets the statements that were just signed. An action with many submissions says it once.
    pub(crate) fn warn_once_if_unsent(&mut self, page: Id) {
        let is_checked = clock::monotonic_now() < self.unsent_checked_until;
        if !is_checked && self.call_if_possible(calls::transfer::IsUnsent { page }).unwrap_or(false)
        {
            self.warn_of_unsent();
        }
        self.unsent_checked_until = clock::monotonic_now() + Duration::from_secs(5);
    }

    pub fn connect_with_report(&mut self, to: &str) -> Result<report::ConnectReport> {
        let named = pasted::key(to);
        if let Some(too_short) = key_prefix::prefix_too_short_error(&named) {
            return Err(too_short);
        }
        let is_key =
            PublicKey::parse(&named).is_ok() || key_prefix::parse_key_prefix(&named).is_some();
        let to = match is_key {
            true => signing::resolve_public_key(self, &named)?.to_string(),
            false => match Code::find_in_text(to) {
                Ok(code) => code.to_string(),
                Err(_) if WebAddress::looks_like_url(to) => {
                    to.parse::<WebAddress>().map_err(ClientError::invalid)?.to_string()
                }
                Err(_) => to.parse::<Contact>().map_err(ClientError::invalid)?.to_string(),
            },
        };
        if self.daemon_runs()? {
            dht_entry::permit_dht(self, None, false);
        }
        self.call_daemon(calls::ConnectPeer { to })
    }

    /// The daemon's connections, with the names that this user knows. `None` without a daemon, or if peers are off.
    pub fn connections(&mut self, known: &DisplayNames) -> Result<Option<ConnectionsReport>> {
        let connections = self.call(calls::ListConnections)?;
        Ok(connections.map(|all| all.named(|key| known.known(key).map(str::to_owned))))
    }
}

fn convert_peer_report(report: report::Peer, connections: Option<&ConnectionsReport>) -> Peer {
    let route = connections.and_then(|connections| connections.route(&report.key));
    Peer {
        key: report.key,
        name: route.and_then(|route| route.name.clone()),
        address: direct_address(report.address),
        round_trip: Duration::try_from_secs_f64(report.round_trip_seconds).unwrap_or_default(),
        connected_for: Duration::from_secs(report.connected_seconds),
        pages: report.pages.iter().map(|page| page.page_id).collect(),
        program: report.program,
    }
}

/// Without UDP a peer is reported with the address of its relay, web server or proxy.
fn direct_address(address: SocketAddr) -> Option<SocketAddr> {
    (ConnectionPath::from_address(address) == ConnectionPath::Udp).then_some(address)
}
