//! The sentences about peers, and about how other nodes find and reach this node.

use std::{
    fmt::{self, Display, Formatter},
    net::SocketAddr,
};

use djdns_base::{util::plural::format_count, wire::connection_path::ConnectionPath};

use super::display_domain;
use crate::{
    peers::{
        DhtState, DhtStatus, NetworkStatus, PeerSummary, PortMapping, Reachability, RouterKind,
        RouterPorts,
    },
    report::{
        connections::{ConnectionsReport, PeerRoute},
        peers::{DialledAddress, Peer},
    },
};

/// Says that no peer is connected, and how peers are found.
pub fn describe_no_peers(network: &NetworkStatus) -> String {
    let lan = if network.is_on_lan {
        "Peers on this network are found automatically"
    } else {
        "Discovery on this network is off"
    };
    let elsewhere = if network.is_in_dht() {
        "The DHT is searched for the other nodes of your pages. They connect while they are online"
    } else {
        "To connect to another node, run `djdns beacon --long` there and `djdns connect` with its output here"
    };
    format!("no peer is connected. {lan}\n{elsewhere}")
}

impl Peer {
    /// The address for people. The port of a relay or of a stream's other end is only a mark, so it is left out.
    pub fn display_address(&self) -> String {
        match ConnectionPath::from_address(self.address) {
            ConnectionPath::Relay => format!("relay {}", display_host(self.address)),
            ConnectionPath::Stream => display_host(self.address),
            ConnectionPath::Udp => self.address.to_string(),
        }
    }
}

/// An address without its port.
pub fn display_host(address: SocketAddr) -> String {
    match address {
        SocketAddr::V4(address) => address.ip().to_string(),
        SocketAddr::V6(address) => format!("[{}]", address.ip()),
    }
}

impl Display for DialledAddress {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            DialledAddress::Socket(address) => address.fmt(f),
            DialledAddress::Web(address) => address.fmt(f),
        }
    }
}

impl PeerSummary {
    /// The number of connected peers, and how many pages are in sync with them.
    pub fn line(&self) -> String {
        let peers = format_count(self.connected, "peer");
        match (self.connected, self.pages) {
            (0, _) => describe_no_peers(&self.network),
            (_, 0) => format!("connected to {peers}, without a page in common"),
            (_, all) if all == self.pages_in_step => format!("in sync with {peers}"),
            (_, all) => {
                format!("connected to {peers}; {} of {all} pages are in sync", self.pages_in_step)
            }
        }
    }

    pub fn router(&self) -> Option<String> {
        self.network.router.as_ref().map(RouterPorts::to_string)
    }

    /// `None` if the DHT is off.
    pub fn dht(&self) -> Option<String> {
        self.network.dht.as_ref().map(DhtStatus::to_string)
    }

    /// Why the router has opened no port. `None` unless it was asked and has failed.
    pub fn router_failure(&self) -> Option<String> {
        match self.network.router.as_ref()? {
            router @ RouterPorts { ipv4: PortMapping::Failed { .. }, pinhole: None } => {
                Some(router.to_string())
            }
            _ => None,
        }
    }

    /// Why the DHT is not joined. `None` unless joining has failed.
    pub fn dht_failure(&self) -> Option<String> {
        let dht = self.network.dht.as_ref()?;
        match dht.state {
            DhtState::Idle | DhtState::Joining | DhtState::Joined { .. } => None,
            DhtState::Silent | DhtState::NoBootstrap | DhtState::Unbound { .. } => {
                Some(format!("the DHT is {dht}"))
            }
        }
    }

    /// The facts that nodes that are no peers can learn about this node, as clauses.
    pub fn seen_by_strangers(&self) -> Vec<String> {
        let mut facts = Vec::new();
        if self.network.is_on_lan {
            facts.push(
                "on this network, that djdns runs here, with the key and beacon of this node"
                    .to_owned(),
            );
        }
        if let Some(DhtStatus { state: DhtState::Joined { announced, sought, .. }, .. }) =
            &self.network.dht
        {
            let listed = |pages: &[String], what: &str| match pages {
                [] => String::new(),
                [one] => format!(", that it {what} {}", display_domain(one)),
                [one, rest @ ..] => {
                    format!(", that it {what} {} and {} more", display_domain(one), rest.len())
                }
            };
            let has = listed(announced, "has");
            let looks = listed(sought, "looks for");
            facts.push(format!("in the DHT, the address, key and beacon of this node{has}{looks}"));
        }
        facts
    }
}

impl Display for RouterPorts {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match (&self.ipv4, self.pinhole) {
            (PortMapping::At(address), None) => {
                write!(f, "the router forwards {address} to this node")?;
            }
            (PortMapping::At(address), _) => {
                write!(f, "the router forwards {address} to this node, and ")?;
            }
            (_, Some(_)) => write!(f, "the router forwards no IPv4 port, but ")?,
            (PortMapping::Asking, _) => write!(f, "asking the router to open a port")?,
            (PortMapping::Failed { cause }, _) => {
                write!(f, "no port was opened on the router: {cause}")?;
            }
        }
        self.pinhole.map_or(Ok(()), |address| write!(f, "its IPv6 firewall is open for {address}"))
    }
}

/// A clause that follows "DHT:".
impl Display for DhtStatus {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.state {
            DhtState::Idle => write!(f, "not joined until you invite, join, host or connect"),
            DhtState::Joining => write!(f, "joining"),
            DhtState::Joined { nodes, .. } => {
                write!(f, "joined; {} known", format_count(*nodes, "node"))
            }
            DhtState::Silent => write!(f, "not joined: no DHT node responds"),
            DhtState::NoBootstrap => write!(
                f,
                "not joined: the upstream resolvers do not resolve the names of the DHT's bootstrap nodes"
            ),
            DhtState::Unbound { address, cause } => write!(
                f,
                "not joined: UDP address {address} cannot be used: {cause}. Choose another address with `--dht`"
            ),
        }?;
        self.serves_at
            .map_or(Ok(()), |port| write!(f, ", and this node answers at UDP port {port}"))
    }
}

/// One line with the result and its reason.
impl Display for Reachability {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Some(address) = self.address else {
            return write!(f, "no public address is known yet");
        };
        let ip = address.ip();
        let port = self.port;
        match (self.is_reachable, self.router_kind) {
            (Some(true), _) => write!(f, "reachable at {address}"),
            (_, RouterKind::SymmetricRouter) => write!(
                f,
                "not reachable at {ip}: the router uses another port for each peer, so friends behind routers may need a relay"
            ),
            (None, RouterKind::Mapped) => {
                write!(f, "the router forwards {address}; no peer has tested that yet")
            }
            (None, _) => {
                write!(f, "at {address}; no peer has tested yet whether it is reachable there")
            }
            (Some(false), RouterKind::Router) => write!(
                f,
                "not reachable at {address}: the router lets no connection in, so this node connects \
                 to friends on request"
            ),
            (Some(false), RouterKind::Open | RouterKind::Mapped) => write!(
                f,
                "not reachable at {address}: a firewall or another router blocks UDP port {port}, so this node \
                 connects to friends on request"
            ),
        }
    }
}

impl ConnectionsReport {
    /// "direct", or "relayed by" and the name of the relay.
    pub fn way(&self, route: &PeerRoute) -> String {
        match &route.relay {
            Some(relay) => format!("relayed by {}", self.name(relay)),
            None if let Some(stream) = &route.stream => format!("over {stream}"),
            None => "direct".to_owned(),
        }
    }

    /// The first `count` peers with their ways, in a line. `None` without peers.
    pub fn summary(&self, count: usize) -> Option<String> {
        let one = |route: &PeerRoute| format!("{}: {}", self.name(&route.key), self.way(route));
        let mut listed: Vec<String> = self.routes.iter().take(count).map(one).collect();
        let more = self.routes.len() - listed.len();
        listed.extend((more > 0).then(|| format!("{more} more, see `djdns peers`")));
        (!listed.is_empty()).then(|| listed.join("; "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_are_summed_up_in_a_sentence() {
        let line = |connected, pages, pages_in_step| {
            PeerSummary { connected, pages, pages_in_step, ..PeerSummary::default() }.line()
        };
        assert_eq!(line(1, 0, 0), "connected to 1 peer, without a page in common");
        assert_eq!(line(1, 2, 2), "in sync with 1 peer");
        assert_eq!(line(3, 3, 2), "connected to 3 peers; 2 of 3 pages are in sync");
    }
}
