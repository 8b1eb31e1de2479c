//! Calls the addresses of a node directly, without spoiling a later meeting through its router (D8).

use std::{
    net::{SocketAddr, SocketAddrV4},
    sync::Arc,
};

use tokio::task::JoinSet;

use super::{Shared, reachability::public_v4};
use crate::{
    key::PublicKey,
    limits::{NETWORK_ADDRESSES_TRIED_MAX, NETWORK_HANDSHAKE_TIME},
    network::{ConnectError, Network, Peer, PeerLook},
    random,
};

impl Shared {
    /// Connects to a node at any of its addresses. While doorbells work, a public IPv4 address is called only if it answers
    /// a probe.
    pub(super) async fn call_directly(
        self: Arc<Self>,
        mut addresses: Vec<SocketAddr>,
        key: Option<PublicKey>,
    ) -> Result<Peer, ConnectError> {
        let network = self.network().cloned().ok_or(ConnectError::Closed)?;
        addresses.truncate(NETWORK_ADDRESSES_TRIED_MAX);
        let mut calls = JoinSet::new();
        if self.dht.is_usable() {
            for address in addresses.extract_if(.., |address| public_v4(*address).is_some()) {
                let call = |address| self.clone().call_if_open(network.clone(), address, key);
                public_v4(address).map(|address| calls.spawn(call(address)));
            }
        }
        if calls.is_empty() || !addresses.is_empty() {
            calls.spawn(call_any(network, addresses, key));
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
    async fn call_if_open(
        self: Arc<Self>,
        network: Network,
        to: SocketAddrV4,
        key: Option<PublicKey>,
    ) -> Result<Peer, ConnectError> {
        let (address, time) = (SocketAddr::V4(to), NETWORK_HANDSHAKE_TIME);
        let is_meant = |peer: &PeerLook| key.map_or(peer.address == address, |key| key == peer.key);
        let is_direct = |peer: &PeerLook| is_meant(peer) && !peer.is_relayed();
        if !self.is_behind_router(to) || key.is_some() && network.peers().iter().any(is_direct) {
            return network.connect(&[address], key).await;
        }
        if network.probe(address, random::bytes()).await {
            return network.connect(&[address], key).await;
        }
        self.open_router(to).await;
        self.wait_for_peer(is_meant, time).await.ok_or(ConnectError::TimedOut { address, time })
    }
}

/// Connects to a node at any of its addresses. Machines in different homes often have the same private address, so that
/// another node may answer there.
async fn call_any(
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
