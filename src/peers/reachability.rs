//! Learns this node's public address from DHT nodes, and from peers whether it can be reached there (D9).

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV4},
    sync::{Arc, Mutex, OnceLock},
};

pub(super) use djdns_api::peers::{Reachability, RouterKind};
use djdns_base::{
    key::PublicKey, limits::PEERS_PORT, time::Tick, wire::connection_path::ConnectionPath,
};
use djdns_beacon::{Beacon, limits::*};
use djdns_discovery::{
    dht::{
        Dht, is_public,
        krpc::{KrpcMessage, KrpcQuery},
    },
    limits::*,
    port_search::note::NatEndpoint,
};
use djdns_network::{Network, Peer, limits::*};
use djdns_os::{clock, random, runtime::spawn_blocking};
use djdns_page::{codec, codec::tagged};
use djdns_sync::{NetworkGroup, introduction::IntroductionLimiter, limits::*};
use futures_util::future::join_all;
use tokio::{
    sync::Notify,
    time::{sleep, timeout},
};

use super::{PeersContext, lock};
use crate::limits::*;

tagged! {
    /// The request for a probe. The answer is whether the probe was answered.
    pub(crate) enum Request {
        25 => Probe(u16),
    }
}

/// This node as the internet sees it.
#[derive(Default)]
pub(super) struct ReachabilityTracker {
    state: Mutex<ReachabilityState>,
    /// The probes that this node sends for peers.
    probes: Mutex<IntroductionLimiter>,
    /// Notified when peers or addresses change.
    changed: Notify,
}

#[derive(Default)]
struct ReachabilityState {
    seen: Option<ObservedAddress>,
    /// The address that at least two DHT nodes reported at the last check (U1).
    confirmed: Option<Ipv4Addr>,
    /// The address that peers probed last, and whether they reached it.
    tested: Option<(SocketAddr, bool)>,
    /// When that test is repeated.
    tests_at: Tick,
    /// The TTL that passes this node's routers, once it is measured.
    hops: Arc<OnceLock<u8>>,
    /// Connected peers that were probed, with their address if they answered.
    probed: BTreeMap<PublicKey, Option<SocketAddr>>,
}

/// The address of the socket for peers as DHT nodes see it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ObservedAddress {
    ip: Ipv4Addr,
    /// `None` if the router uses another port for each destination.
    port: Option<u16>,
}

impl Request {}

impl ReachabilityTracker {
    /// Notes that a peer has joined or that an address has changed.
    pub(crate) fn wake(&self) {
        self.changed.notify_one();
    }

    /// Forgets a peer whose connection has ended.
    pub(crate) fn forget_peer(&self, peer: &PublicKey) {
        lock(&self.state).probed.remove(peer);
        self.wake();
    }
}

impl PeersContext {
    pub(super) fn reachability(&self) -> Reachability {
        let (seen, tested) = {
            let state = lock(&self.outside.state);
            (state.seen, state.tested)
        };
        let beacon = self.own_beacon();
        let public = beacon.iter().flat_map(Beacon::addresses).filter(|at| is_global(at));
        let address = public.min_by_key(|address| address.is_ipv6()).copied();
        let listening = self.listen_addresses();
        let router_kind = match address {
            Some(address) if djdns_discovery::own_addresses(&listening).contains(&address) => {
                RouterKind::Open
            }
            Some(address) if self.mapped_address() == Some(address) => RouterKind::Mapped,
            _ if seen.is_some_and(|seen| seen.port.is_none()) => RouterKind::SymmetricRouter,
            _ => RouterKind::Router,
        };
        let is_reachable = tested.filter(|(at, _)| Some(*at) == address).map(|(_, result)| result);
        Reachability { address, is_reachable, router_kind, port: self.listening_port() }
    }

    /// The public address that DHT nodes see. Behind a symmetric router it has the listening port, which may be forwarded.
    pub(super) fn observed_public_address(&self) -> Option<SocketAddr> {
        let ObservedAddress { ip, port } = lock(&self.outside.state).seen?;
        Some(SocketAddr::new(ip.into(), port.unwrap_or_else(|| self.listening_port())))
    }

    /// The public address, unless it is only remembered from the last run or reported by a single DHT node.
    pub(super) fn confirmed_public_ip(&self) -> Option<Ipv4Addr> {
        lock(&self.outside.state).confirmed
    }

    /// The public address and the kind of router, if the address is confirmed.
    pub(super) fn confirmed_nat_endpoint(&self) -> Option<NatEndpoint> {
        let address = self.observed_public_address().and_then(as_public_ipv4)?;
        let state = lock(&self.outside.state);
        let is_symmetric = state.seen?.port.is_none();
        (state.confirmed == Some(*address.ip())).then_some(NatEndpoint { address, is_symmetric })
    }

    /// The port that this node announces in the DHT.
    pub(super) fn public_port(&self) -> u16 {
        let beacon = self.own_beacon();
        let mut addresses = beacon.iter().flat_map(Beacon::addresses);
        let public = addresses.find_map(|address| as_public_ipv4(*address));
        public.map_or_else(|| self.listening_port(), |address| address.port())
    }

    fn listening_port(&self) -> u16 {
        let listening = self.listen_addresses();
        listening.first().map_or(PEERS_PORT, SocketAddr::port)
    }

    /// Takes the public address of the last run, which DHT nodes confirm or correct soon.
    pub(super) fn load_stored_public_address(&self) {
        let memory = self.node.dht_memory();
        let Some(address) = memory.address else { return };
        let mut state = lock(&self.outside.state);
        state.seen = Some(ObservedAddress { ip: *address.ip(), port: Some(address.port()) });
        state.tested = memory.is_reachable.map(|result| (address.into(), result));
    }

    /// Checks the public address at intervals. Returns when no node of the DHT responds.
    pub(super) async fn watch_public_address(self: &Arc<Self>, dht: &Dht) {
        let mut checked_at = clock::now();
        let mut addresses = self.own_beacon().map(|own| own.addresses().to_vec());
        for turn in 0.. {
            let before = clock::now();
            sleep(ADDRESS_CHECK_TIMEOUT).await;
            // The monotonic clock stops while the machine sleeps.
            let now = clock::now();
            let has_slept = now.abs_diff(before) > ADDRESS_CHECK_INTERVAL.as_secs();
            let current = self.own_beacon().map(|own| own.addresses().to_vec());
            let has_moved = std::mem::replace(&mut addresses, current.clone()) != current;
            // A name that follows this machine's address has to change soon.
            let can_wait = self.dht.is_passive() && self.node.follower.is_idle();
            let interval = if can_wait { DHT_SLOT } else { ADDRESS_CHECK_INTERVAL };
            if now < checked_at + interval.as_secs() && !has_slept && !has_moved {
                continue;
            }
            checked_at = now;
            let nodes = dht.nodes().await;
            let witness = nodes.get(turn % nodes.len().clamp(1, ADDRESS_CHECK_NODES));
            let reported = self.query_observed_address(witness.copied()).await;
            let seen = lock(&self.outside.state).seen;
            let is_same = |(seen, at): (ObservedAddress, SocketAddrV4)| {
                seen.ip == *at.ip() && seen.port.is_none_or(|port| port == at.port())
            };
            let is_unconfirmed = nodes.len() > 1 && self.confirmed_public_ip().is_none();
            if (has_moved || is_unconfirmed || !seen.zip(reported).is_some_and(is_same))
                && !self.check_public_address(dht).await
                && !dht.has_joined().await
            {
                return;
            }
            if has_slept {
                self.dht.restart();
                self.doorbell.expect_callers();
            }
        }
    }

    /// Asks several DHT nodes for this node's address, and takes the result. False: no node has responded.
    pub(super) async fn check_public_address(self: &Arc<Self>, dht: &Dht) -> bool {
        let mut nodes = dht.nodes().await;
        let mut ips = BTreeSet::new();
        nodes.retain(|node| ips.insert(*node.ip()));
        nodes.truncate(ADDRESS_CHECK_NODES);
        let asked = nodes.iter().map(|node| self.query_observed_address(Some(*node)));
        let reported: Vec<SocketAddrV4> = join_all(asked).await.into_iter().flatten().collect();
        let confirmed = find_consensus_address(&reported, ADDRESS_CHECK_NODES).map(|seen| seen.ip);
        if std::mem::replace(&mut lock(&self.outside.state).confirmed, confirmed) != confirmed {
            self.node.follower.due.notify_one();
        }
        let Some(seen) = find_consensus_address(&reported, nodes.len()) else {
            return !reported.is_empty();
        };
        // The last measurement may date from a time without a way to the internet.
        lock(&self.outside.state).hops = Arc::default();
        let before = lock(&self.outside.state).seen.replace(seen);
        if before != Some(seen) {
            tracing::info!(ip = %seen.ip, port = seen.port, "DHT nodes report a new public address");
            let shared = self.clone();
            let _ = spawn_blocking(move || shared.renew_beacon()).await;
            self.save_public_address();
            self.dht.restart();
            self.doorbell.expect_callers();
        }
        true
    }

    /// Pings a DHT node from the socket for peers. The response names the source address (BEP 42).
    async fn query_observed_address(&self, node: Option<SocketAddrV4>) -> Option<SocketAddrV4> {
        let transaction: [u8; 4] = random::bytes();
        let ping = KrpcQuery::Ping.encode(&transaction, random::bytes(), true);
        let response = self.network()?.query_dht_node(node?, &ping, ADDRESS_CHECK_TIMEOUT).await?;
        djdns_discovery::dht::as_ipv4(
            KrpcMessage::decode(&response)
                .filter(|message| message.t == transaction)?
                .observed_address()?,
        )
    }

    fn save_public_address(&self) {
        let address = self.observed_public_address();
        let reachability = self.reachability();
        let is_reachable = reachability.is_reachable.filter(|_| reachability.address == address);
        let address = address.and_then(as_public_ipv4);
        self.update_stored_dht_state(|memory| {
            (memory.address, memory.is_reachable) = (address, is_reachable);
        });
    }

    /// Whether packets to an address leave this machine with a private source address.
    pub(super) fn is_behind_router(&self, towards: SocketAddrV4) -> bool {
        let source = self.network().and_then(|network| network.source_address_for(towards.into()));
        matches!(source, Some(IpAddr::V4(source)) if !is_public(source))
    }

    /// Sends a packet that passes this node's routers and little more. False: there is no router on the way.
    pub(super) async fn punch_hole(&self, towards: SocketAddrV4) -> bool {
        let Some(network) = self.network().filter(|_| self.is_behind_router(towards)) else {
            return false;
        };
        network.punch_hole(towards, self.hops_to_internet(network.clone(), towards).await);
        true
    }

    /// Measures the TTL once after each check of the public address. Routers limit their ICMP messages, so concurrent calls share it.
    pub(super) async fn hops_to_internet(&self, network: Network, towards: SocketAddrV4) -> u8 {
        let hops = lock(&self.outside.state).hops.clone();
        let measure = move || *hops.get_or_init(|| network.hops_to_internet(towards, is_public));
        spawn_blocking(measure).await.unwrap_or(PRIVATE_HOPS_MAX)
    }

    /// The addresses of reachable peers, from different address groups.
    pub(super) fn introducers(&self) -> Vec<SocketAddr> {
        lock(&self.outside.state).probed.values().flatten().copied().collect()
    }

    /// [`PeersContext::introducers`], and their addresses of the other family, for callers that have only that. It asks the sync
    /// engine, so it may block.
    pub(super) fn introducer_addresses(&self) -> Vec<SocketAddr> {
        let mut addresses = self.introducers();
        let peers = self.query_engine(PEERS_LOOK_PATIENCE, |engine| engine.peers());
        let introducers = peers.iter().flatten().filter(|peer| addresses.contains(&peer.address));
        let other_family = introducers.filter_map(|peer| {
            let is_other =
                |at: &&SocketAddr| at.is_ipv4() != peer.address.is_ipv4() && is_global(at);
            peer.beacon.as_ref()?.addresses().iter().find(is_other).copied()
        });
        addresses.extend(other_family.collect::<Vec<_>>());
        addresses
    }

    /// Finds out which peers can be reached, and lets them test this node.
    pub(super) async fn test_reachability(self: Arc<Self>) {
        loop {
            let _ = timeout(REACHABILITY_CHECK_INTERVAL, self.outside.changed.notified()).await;
            self.find_introducers().await;
            self.request_reachability_probes().await;
            sleep(DHT_LOOK_LEAST).await;
        }
    }

    async fn find_introducers(&self) {
        let Some(network) = self.network() else { return };
        let mut peers = self.public_peers();
        {
            let probed = &mut lock(&self.outside.state).probed;
            probed.retain(|key, _| peers.iter().any(|peer| peer.key == *key));
            peers.retain(|peer| !probed.contains_key(&peer.key));
        }
        for some in peers.chunks(OUTBOUND_WANTED) {
            if self.introducers().len() >= INTRODUCERS_WANTED {
                return;
            }
            let probes =
                some.iter().map(|peer| network.probe_reachability(peer.address, random::bytes()));
            for (peer, has_answered) in some.iter().zip(join_all(probes).await) {
                let groups: Vec<NetworkGroup> =
                    self.introducers().iter().map(NetworkGroup::from_address).collect();
                let is_wanted = groups.len() < INTRODUCERS_WANTED
                    && !groups.contains(&NetworkGroup::from_address(&peer.address));
                // A reachable peer that is not needed now is probed again later.
                if is_wanted || !has_answered {
                    let address = has_answered.then_some(peer.address);
                    lock(&self.outside.state).probed.insert(peer.key, address);
                }
            }
            self.dht.wake();
        }
    }

    async fn request_reachability_probes(&self) {
        let Reachability { address: Some(address), is_reachable, .. } = self.reachability() else {
            return;
        };
        if is_reachable.is_some() && clock::monotonic_now() < lock(&self.outside.state).tests_at {
            return;
        }
        // Peers probe the IP address of the connection, which says nothing about another address.
        if address.is_ipv4()
            && self.observed_public_address().is_some_and(|seen| seen.ip() != address.ip())
        {
            return;
        }
        let peers = self.public_peers().into_iter();
        let peers = peers.filter(|peer| peer.address.is_ipv4() == address.is_ipv4());
        let ask = |peer: Peer| async move {
            let request = codec::encode(&Request::Probe(address.port()));
            let answer = self.ask_peer(&peer.key, request, 8, ASK_PATIENCE).await?;
            codec::decode::<Vec<u8>>(&answer, 8).ok()?.first().map(|flag| *flag == 1)
        };
        let asked = peers.take(INTRODUCERS_WANTED).map(ask);
        let Some(result) = join_all(asked).await.into_iter().flatten().max() else { return };
        {
            let mut state = lock(&self.outside.state);
            state.tested = Some((address, result));
            state.tests_at = clock::monotonic_now() + REACHABILITY_CHECK_INTERVAL;
        }
        self.save_public_address();
        self.dht.wake();
    }

    /// The peers that are connected directly, across the internet.
    fn public_peers(&self) -> Vec<Peer> {
        let looks = self.connected_peers().into_iter();
        let public = looks.filter(|look| {
            is_global(&look.address)
                && ConnectionPath::from_address(look.address) == ConnectionPath::Udp
        });
        public
            .map(|look| Peer { key: look.key, address: look.address, outbound: look.outbound })
            .collect()
    }

    /// Probes a port at the IP address of the peer that asks. `None` if the request is malformed.
    pub(super) fn answer_probe_request(&self, peer: &PublicKey, request: &[u8]) -> Option<Vec<u8>> {
        let Request::Probe(port) = codec::decode(request, request.len()).ok()?;
        let asking = self.public_peers().into_iter().find(|known| known.key == *peer);
        let may_probe = port >= INTRODUCTION_PORT_MIN
            && lock(&self.outside.probes).try_acquire(peer, 0, clock::monotonic_now());
        let probe = |(network, asking): (&Network, Peer)| {
            let address = SocketAddr::new(asking.address.ip(), port);
            u8::from(self.runtime.block_on(network.probe_reachability(address, random::bytes())))
        };
        let result = self.network().zip(asking).filter(|_| may_probe).map(probe);
        Some(codec::encode(&Vec::from_iter(result)))
    }
}

/// The public address on which most DHT nodes agree. One report counts only if one node was asked.
fn find_consensus_address(reported: &[SocketAddrV4], asked: usize) -> Option<ObservedAddress> {
    let ip = majority(&reported.iter().map(|address| *address.ip()).collect::<Vec<_>>())?;
    let at_ip = reported.iter().filter(|address| *address.ip() == ip);
    let ports: Vec<u16> = at_ip.map(SocketAddrV4::port).collect();
    (is_public(ip) && ports.len() >= asked.min(2))
        .then(|| ObservedAddress { ip, port: majority(&ports) })
}

fn majority<T: Copy + PartialEq>(values: &[T]) -> Option<T> {
    let count = |value: &T| values.iter().filter(|other| *other == value).count();
    values.iter().copied().find(|value| 2 * count(value) > values.len())
}

/// The address, if it is a public IPv4 address.
pub(super) fn as_public_ipv4(address: SocketAddr) -> Option<SocketAddrV4> {
    match address {
        SocketAddr::V4(address) if is_public(*address.ip()) => Some(address),
        _ => None,
    }
}

/// Whether an address is routed on the internet.
pub(super) fn is_global(address: &SocketAddr) -> bool {
    djdns_discovery::dht::is_global(address.ip())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// D9 accepts: the address that most nodes report, although one of them lies.
    /// D9 refuses: a single report, a tie, and a private address.
    #[test]
    fn the_address_is_that_of_most_reports() {
        let check = |reported: &[&str], asked, expect: Option<Option<u16>>| {
            let reported: Vec<SocketAddrV4> =
                reported.iter().map(|at| at.parse().unwrap()).collect();
            let expect =
                expect.map(|port| ObservedAddress { ip: Ipv4Addr::new(192, 0, 2, 1), port });
            assert_eq!(find_consensus_address(&reported, asked), expect, "{reported:?}");
        };
        check(&["192.0.2.1:7", "192.0.2.9:7", "192.0.2.1:7"], 5, Some(Some(7)));
        check(&["192.0.2.1:7", "192.0.2.1:8", "192.0.2.1:7"], 5, Some(Some(7)));
        check(&["192.0.2.1:7", "192.0.2.1:8", "192.0.2.1:9"], 5, Some(None));
        check(&["192.0.2.1:7"], 1, Some(Some(7)));
        check(&["192.0.2.1:7"], 5, None);
        check(&["192.0.2.1:7", "192.0.2.9:7"], 2, None);
        check(&["10.0.0.1:7", "10.0.0.1:7"], 2, None);
    }

    #[test]
    fn only_a_tested_address_is_called_reachable() {
        let address = "192.0.2.1:31415".parse().ok();
        for router_kind in
            [RouterKind::Open, RouterKind::Mapped, RouterKind::Router, RouterKind::SymmetricRouter]
        {
            for is_reachable in [None, Some(false), Some(true)] {
                let words =
                    Reachability { address, is_reachable, router_kind, port: 31415 }.to_string();
                assert_eq!(
                    words.starts_with("reachable at"),
                    is_reachable == Some(true),
                    "{words}"
                );
                assert!(words.contains("192.0.2.1"), "{words}");
            }
        }
    }
}
