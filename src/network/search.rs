//! The probes of a port search, and the socket that remains when a probe gets through (D10).
//!
//! A symmetric router has given that socket the only port that the other router lets in. So all connections with the
//! other node use it, and it is closed when the last of them has ended.

use std::{
    collections::HashMap,
    net::{SocketAddr, SocketAddrV4, UdpSocket},
    sync::{Arc, Mutex},
};

use djdns_base::{
    key::{PublicKey, SecretKey},
    limits::PORT_SEARCH_PROBE_TIMEOUT,
    util::mutex::lock,
};
use djdns_os::{runtime, udp};
use quinn::{Endpoint, VarInt};
use tokio::time::timeout;

use super::{
    ConnectError, ListenSocket, Network, Peer,
    fault::CloseCode,
    handshake, quic,
    shared_socket::{SEARCH_PROBE, SEARCH_RESPONSE, SharedSocket},
    sockets,
};

/// The sockets that port searches have found.
#[derive(Default)]
pub(super) struct PortSearchSockets(Mutex<PortSearchSocketState>);

#[derive(Default)]
struct PortSearchSocketState {
    /// By the address of the other node.
    open: HashMap<SocketAddr, ListenSocket>,
    /// The bytes that closed sockets have received and sent.
    closed_traffic: (u64, u64),
}

/// Responds to the probes from one IP address, until it is dropped.
pub struct ProbeResponder(Arc<SharedSocket>, SocketAddrV4);

impl Drop for ProbeResponder {
    fn drop(&mut self) {
        self.0.forget_prober(*self.1.ip());
    }
}

impl PortSearchSockets {
    pub(crate) fn endpoint_for(&self, address: &SocketAddr) -> Option<Endpoint> {
        lock(&self.0).open.get(address).map(|socket| socket.endpoint.clone())
    }

    pub(crate) fn endpoints(&self) -> Vec<Endpoint> {
        lock(&self.0).open.values().map(|socket| socket.endpoint.clone()).collect()
    }

    pub(crate) fn traffic_bytes(&self) -> (u64, u64) {
        let found = lock(&self.0);
        let each = found.open.values().map(|socket| socket.shared.traffic_bytes());
        each.fold(found.closed_traffic, |sum, traffic| (sum.0 + traffic.0, sum.1 + traffic.1))
    }
}

impl PortSearchSocketState {
    fn close_socket(&mut self, address: &SocketAddr) {
        let Some(socket) = self.open.remove(address) else { return };
        socket.endpoint.close(VarInt::from_u32(CloseCode::Enough as u32), b"the socket is closed");
        let (received, sent) = socket.shared.traffic_bytes();
        self.closed_traffic = (self.closed_traffic.0 + received, self.closed_traffic.1 + sent);
    }
}

impl Network {
    /// Responds to probes from the IP address of a node, whatever their port.
    pub fn respond_to_probes(&self, from: SocketAddrV4) -> Option<ProbeResponder> {
        let socket = self.0.socket_for(from.into())?.shared.clone();
        socket.expect_prober(*from.ip());
        Some(ProbeResponder(socket, from))
    }

    /// Sends one probe from a new socket, and returns that socket if the node responds.
    pub async fn probe_from_new_socket(&self, to: SocketAddrV4) -> Option<UdpSocket> {
        // macOS does not let a connected socket name a destination, as QUIC does later.
        let socket =
            self.new_socket_for(to.into()).and_then(tokio::net::UdpSocket::from_std).ok()?;
        socket.send_to(SEARCH_PROBE, to).await.ok()?;
        let mut buffer = [0; 2 * SEARCH_RESPONSE.len()];
        let response = timeout(PORT_SEARCH_PROBE_TIMEOUT, udp::next_datagram(&socket, &mut buffer));
        let (length, from) = response.await.ok()?.ok()?;
        let is_response = from == SocketAddr::V4(to) && buffer[..length] == *SEARCH_RESPONSE;
        socket.into_std().ok().filter(|_| is_response)
    }

    /// Connects to a node from the socket whose probe it has answered. `own` is this node's key.
    pub async fn connect_from_socket(
        &self,
        socket: UdpSocket,
        own: &SecretKey,
        (address, key): (SocketAddr, PublicKey),
    ) -> Result<Peer, ConnectError> {
        let unreachable = |why: String| ConnectError::Unreachable { address, why };
        let (_, server) =
            quic(own, &self.0.bounds).map_err(|error| unreachable(error.to_string()))?;
        sockets::enlarge_buffers(&socket2::SockRef::from(&socket));
        let socket = ListenSocket::from_udp_socket(socket, own, server, self.0.clock)
            .map_err(|error| unreachable(error.to_string()))?;
        let endpoint = socket.endpoint.clone();
        let identity = socket.shared.clone();
        {
            let mut found = lock(&self.0.found.0);
            found.close_socket(&address);
            found.open.insert(address, socket);
        }
        runtime::spawn(handshake::accept_connections(
            self.0.clone(),
            endpoint.clone(),
            Some(address),
        ));
        let shared = self.0.clone();
        let (report, result) = tokio::sync::oneshot::channel();
        // A task of its own, so that the socket is closed even if the caller stops waiting.
        runtime::spawn(async move {
            let _ = report.send(handshake::connect(&shared, &[address], Some(key)).await);
            endpoint.wait_idle().await;
            let mut found = lock(&shared.found.0);
            if found.open.get(&address).is_some_and(|open| Arc::ptr_eq(&open.shared, &identity)) {
                found.close_socket(&address);
            }
        });
        result.await.unwrap_or(Err(ConnectError::Closed))
    }
}
