//! Calls the addresses of a node directly, without spoiling a later meeting through its router (D8).

use std::{
    collections::BTreeSet,
    net::{Ipv4Addr, SocketAddr, SocketAddrV4},
    sync::Arc,
};

use djdns_base::{key::PublicKey, wire::connection_path::ConnectionPath};
use djdns_beacon::limits::NETWORK_HANDSHAKE_TIME;
use djdns_network::{ConnectError, Network, Peer, PeerLook, limits::NETWORK_ADDRESSES_TRIED_MAX};
use djdns_node::root_names::local_networks;
use djdns_os::{clock, random};
use djdns_page::reverse_name;
use tokio::task::JoinSet;

use super::{PeersContext, reachability::as_public_ipv4};
use crate::{call_pauses::DialBackoffs, lock, reachability::is_global};

/// An address that only the default route leads to (RFC 5737). Nothing is sent there.
const DEFAULT_ROUTE_PROBE_ADDRESS: SocketAddr =
    SocketAddr::V4(SocketAddrV4::new(Ipv4Addr::new(192, 0, 2, 1), 9));

impl PeersContext {
    /// Connects to a node at any of its addresses. While doorbells work, a public IPv4 address is called only if it answers
    /// a probe. `is_awaited`: a person waits for the call, so no address has a pause.
    pub(super) async fn dial_directly(
        self: Arc<Self>,
        mut addresses: Vec<SocketAddr>,
        key: Option<PublicKey>,
        is_awaited: bool,
    ) -> Result<Peer, ConnectError> {
        let network = self.network().cloned().ok_or(ConnectError::Closed)?;
        addresses.truncate(NETWORK_ADDRESSES_TRIED_MAX);
        let mut calls = JoinSet::new();
        if self.dht.is_usable() {
            for address in addresses.extract_if(.., |address| as_public_ipv4(*address).is_some()) {
                let call = |address| {
                    self.clone().dial_or_await_callback(network.clone(), address, key, is_awaited)
                };
                as_public_ipv4(address).map(|address| calls.spawn(call(address)));
            }
        }
        for address in
            addresses.extract_if(.., |address| !self.try_start_dial(&network, *address, is_awaited))
        {
            network.keep_firewall_open(address);
            calls.spawn(self.clone().wait_for_inbound_connection(address, key));
        }
        if calls.is_empty() || !addresses.is_empty() {
            calls.spawn(dial_any_address(network, addresses, key));
        }
        let mut errors = Vec::new();
        while let Some(Ok(result)) = calls.join_next().await {
            match result {
                Ok(peer) => {
                    // The peer may have chosen the connection of another call.
                    calls.detach_all();
                    return Ok(peer);
                }
                Err(error) => errors.push(error),
            }
        }
        let rank = |error: &ConnectError| match error {
            ConnectError::Unreachable { .. } | ConnectError::Oneself(_) => 0,
            ConnectError::TimedOut { .. } => 1,
            _ => 2,
        };
        Err(errors.into_iter().max_by_key(rank).unwrap_or(ConnectError::Closed))
    }

    /// Calls an address if it is open or this node has no router. Otherwise opens the router, and waits for a call.
    async fn dial_or_await_callback(
        self: Arc<Self>,
        network: Network,
        to: SocketAddrV4,
        key: Option<PublicKey>,
        is_awaited: bool,
    ) -> Result<Peer, ConnectError> {
        let address = SocketAddr::V4(to);
        let is_meant = |peer: &PeerLook| key.map_or(peer.address == address, |key| key == peer.key);
        let is_direct = |peer: &PeerLook| {
            is_meant(peer) && ConnectionPath::from_address(peer.address) == ConnectionPath::Udp
        };
        let is_open = key.is_some() && network.peers().iter().any(is_direct)
            || self.try_start_dial(&network, address, is_awaited)
                && (!self.is_behind_router(to)
                    || network.probe_reachability(address, random::bytes()).await);
        if is_open {
            return network.connect(&[address], key).await;
        }

        self.punch_hole(to).await;
        self.wait_for_inbound_connection(address, key).await
    }

    async fn wait_for_inbound_connection(
        self: Arc<Self>,
        address: SocketAddr,
        key: Option<PublicKey>,
    ) -> Result<Peer, ConnectError> {
        let is_meant = |peer: &PeerLook| {
            key.map_or(peer.address == address, |key| key == peer.key)
                && ConnectionPath::from_address(peer.address) == ConnectionPath::Udp
        };
        let time = NETWORK_HANDSHAKE_TIME;
        self.wait_for_peer(is_meant, time).await.ok_or(ConnectError::TimedOut { address, time })
    }

    /// Whether an address is called now. Without the DHT a node that returns cannot ring, so calls have no pauses of their own.
    fn try_start_dial(&self, network: &Network, address: SocketAddr, is_awaited: bool) -> bool {
        if !self.dht.is_usable() || address.ip().is_loopback() {
            return true;
        }

        // A VPN has another source address than the default route.
        let source = network.source_address_for(address);
        let is_likely = is_global(&address)
            || source != network.source_address_for(DEFAULT_ROUTE_PROBE_ADDRESS)
            || reverse_name::AddressPrefix::new(address.ip(), 128).is_within(&local_networks());
        if is_likely && !self.dht.is_findable() {
            return true;
        }

        // Under one lock, or a call that runs beside this one could begin the next pause first.
        let mut pauses = lock(&self.call_pauses);
        if is_awaited {
            pauses.clear_backoffs(&[address]);
        }
        pauses.try_start_dial(address, is_likely, clock::monotonic_now())
    }

    /// Ends all pauses and rings the members' nodes, because this machine has woken up, moved, or got its network back.
    pub(super) fn reset_backoffs_and_redial(&self) {
        tracing::debug!("calling all nodes again");
        *lock(&self.call_pauses) = DialBackoffs::default();
        self.doorbell.forget_failures();
        // A relaxed connection would notice late that it has ended.
        self.network().inspect(|network| network.set_relaxed_keep_alive_peers(&BTreeSet::new()));

        let Some(shared) = self.me.upgrade() else { return };
        self.queue.try_push_closure(move |engine| {
            engine.redial_known_nodes();
            engine.web_addresses_mut().reset_backoffs();
            let Some(network) = shared.network().filter(|_| shared.dht.is_usable()) else { return };
            engine.signal_absent_members(&|key| network.is_own_node(key));
        });
    }
}

/// Connects to a node at any of its addresses. Machines in different homes often have the same private address, so that
/// another node may answer there.
async fn dial_any_address(
    network: Network,
    mut addresses: Vec<SocketAddr>,
    key: Option<PublicKey>,
) -> Result<Peer, ConnectError> {
    loop {
        let done = network.connect(&addresses, key).await;
        let wrong = match &done {
            Err(ConnectError::Oneself(at) | ConnectError::OtherNode { address: at, .. }) => *at,
            _ => return done,
        };
        let count = addresses.len();
        addresses.retain(|address| *address != wrong);
        if key.is_none() || addresses.is_empty() || addresses.len() == count {
            return done;
        }
    }
}
