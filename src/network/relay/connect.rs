//! Opens and accepts relayed connections, and replaces their relays (N11).
//!
//! The caller chooses the relay. It changes the relay under the running connection, so that no request is lost.

use std::{
    collections::HashMap,
    net::SocketAddr,
    pin::pin,
    sync::{Arc, Mutex, Weak},
};

use bytes::Bytes;
use djdns_base::{
    key::PublicKey, time::Tick, util::mutex::lock, wire::connection_path::ConnectionPath,
};
use djdns_os::runtime;
use futures_util::{FutureExt, Stream, StreamExt, future::ready, stream};
use quinn::{Connection, Endpoint};
use tokio::time::{sleep, timeout};

use super::{
    health::{HealthSample, RelayCondition, RelayHealthMonitor},
    routes::RelayPath,
    switch::RelayCandidate,
    wire,
};
use crate::{
    Network, NetworkState, Peer,
    connection::PeerConnection,
    connection_limits::HandshakeVerdict,
    fault::{CloseCode, close_with_code},
    handshake,
    handshake::RelayOrigin,
    limits::*,
    tls,
};

/// A lock for each node that is being called, since all calls to a node share one route.
#[derive(Default)]
pub(super) struct DialLocks(Mutex<HashMap<PublicKey, Weak<tokio::sync::Mutex<()>>>>);

impl DialLocks {
    fn lock_for(&self, key: PublicKey) -> Arc<tokio::sync::Mutex<()>> {
        let mut calls = lock(&self.0);
        calls.retain(|_, call| call.strong_count() > 0);
        let call = calls.get(&key).and_then(Weak::upgrade).unwrap_or_default();
        calls.insert(key, Arc::downgrade(&call));
        call
    }
}

impl RelayPath {
    /// The address of the peer outside this module.
    fn display_address(&self) -> SocketAddr {
        SocketAddr::new(self.ip, 0)
    }
}

impl Network {
    /// Connects to a node through a peer that is directly connected to it. Returns the existing connection, if there is one.
    pub async fn connect_relayed(&self, key: PublicKey) -> Option<Peer> {
        let shared = &self.0;
        let call = shared.relaying.calls.lock_for(key);
        let _turn = call.lock().await;
        let connected = || shared.table.get(&key).map(|live| live.peer.clone());
        if let Some(peer) = connected() {
            return Some(peer);
        }
        let mut candidates = shared.relaying.switch.relay_candidates(&key);
        // One own node is tried first even if it has failed, since a stranger with a new key has never failed.
        let own = candidates.iter().copied().filter(|candidate| candidate.is_own).collect();
        let first = pin!(self.find_willing_relays(own, key)).next().await;
        candidates.retain(|candidate| first.map_or(!candidate.is_own, |key| key != candidate.key));
        let relays = stream::iter(first).chain(self.find_willing_relays(candidates, key));
        let mut relays = pin!(relays.take(RELAY_HANDSHAKE_ATTEMPTS));
        while connected().is_none() {
            let Some(relay) = relays.next().await else { break };
            if let Some(peer) = shared.dial_through_relay(relay, key).await {
                return Some(peer);
            }
        }
        connected()
    }

    /// The candidates that agree to relay to a node, in their order.
    fn find_willing_relays(
        &self,
        candidates: Vec<RelayCandidate>,
        to: PublicKey,
    ) -> impl Stream<Item = PublicKey> + use<> {
        let network = self.clone();
        let ask = move |RelayCandidate { key, .. }| {
            let network = network.clone();
            let request = wire::write_request(&to);
            runtime::spawn(async move {
                let answer =
                    network.ask(&key, request, wire::ANSWER_BYTES, RELAY_REQUEST_TIMEOUT).await;
                (answer == Ok(wire::write_answer(true))).then_some(key)
            })
        };
        let answers = stream::iter(candidates).map(ask).buffered(RELAY_PARALLEL_REQUESTS);
        answers.filter_map(|answer| ready(answer.ok().flatten()))
    }

    /// The endpoint and address for another connection with a relayed peer, through the same relay (W4).
    pub fn relayed_endpoint_for(&self, key: &PublicKey) -> Option<(&Endpoint, SocketAddr)> {
        let (address, _) = self.0.relaying.switch.route_via_relay(self.relay_of(key)?, key)?;
        Some((&self.0.relaying.endpoint, address))
    }

    /// Checks and replaces the relay of a service connection, as for an N1 connection.
    pub fn supervise_service_connection(
        &self,
        connection: Connection,
        key: PublicKey,
        is_caller: bool,
    ) {
        runtime::spawn(self.clone().supervise_relay(connection, key, is_caller, None));
    }

    /// Checks the relay of a connection until the connection ends. `live` is `None` for a service connection.
    async fn supervise_relay(
        self,
        connection: Connection,
        key: PublicKey,
        is_caller: bool,
        live: Option<Arc<PeerConnection>>,
    ) {
        let shared = &self.0;
        let connection = &connection;
        let give_up = || match &live {
            Some(live) => live.close(CloseCode::Enough, NO_RELAY_REASON),
            None => close_with_code(connection, CloseCode::Enough, NO_RELAY_REASON),
        };
        let mut health = RelayHealthMonitor::default();
        let mut down_at = Tick::START;
        let mut poor_at = Tick::START;
        while timeout(RELAY_CHECK_INTERVAL, connection.closed()).await.is_err() {
            let Some(path) = shared.relaying.switch.path_for_address(connection.remote_address())
            else {
                return give_up();
            };
            let now = shared.clock.now();
            let mut condition = health.check(shared.sample_relay_health(connection, &path), now);
            // Only the sender sees losses. So the callee complains, with a datagram.
            while let Some(Ok(_)) = connection.read_datagram().now_or_never() {
                if is_caller && condition == RelayCondition::Good {
                    condition = RelayCondition::Poor;
                }
            }
            if let Some(live) = live.as_ref().filter(|_| health.is_all_acknowledged()) {
                live.record_peer_activity(now);
            }
            let (due, pause) = match condition {
                RelayCondition::Good => continue,
                RelayCondition::Lost => return give_up(),
                RelayCondition::Down => (&mut down_at, RELAY_STALL_TIMEOUT),
                RelayCondition::Poor => (&mut poor_at, RELAY_BETTER_SEARCH_PAUSE),
            };
            if now < *due {
                continue;
            }
            if is_caller {
                if self.replace_relay(connection, key, &path, condition).await {
                    health.on_relay_changed();
                }
            } else if !path.is_broken {
                let _ = connection.send_datagram(Bytes::new());
            }
            *due = shared.clock.now() + pause;
        }
    }

    /// Moves a connection to another relay. False: there is none. A poor relay is left only for one that has not failed.
    async fn replace_relay(
        &self,
        connection: &Connection,
        key: PublicKey,
        old: &RelayPath,
        condition: RelayCondition,
    ) -> bool {
        let switch = &self.0.relaying.switch;
        let now = self.0.clock.now();
        if !old.is_broken {
            switch.record_relay_failure(&old.relay);
        }
        let has_failed = |at: Tick| now < at + RELAY_FAILURE_BACKOFF;
        let mut candidates = switch.relay_candidates(&key);
        candidates.retain(|candidate| {
            condition == RelayCondition::Down || !candidate.failed_at.is_some_and(has_failed)
        });
        let relay = pin!(self.find_willing_relays(candidates, key)).next().await;
        let Some((address, new)) = relay.and_then(|relay| switch.route_via_relay(relay, &key))
        else {
            return false;
        };
        tracing::debug!(peer = %key, old = %old.relay, new = %new.relay, ?condition, "relay replaced");
        // Any new packet moves the callee to the new relay.
        switch.resend_last_packet(address);
        let _ = connection.send_datagram(Bytes::new());
        true
    }
}

/// Why a relayed connection is closed when its relay fails.
const NO_RELAY_REASON: &str = "its relay stopped forwarding, and no other peer relays";

impl NetworkState {
    async fn dial_through_relay(
        self: &Arc<NetworkState>,
        relay: PublicKey,
        key: PublicKey,
    ) -> Option<Peer> {
        let relaying = &self.relaying;
        let (address, path) = relaying.switch.route_via_relay(relay, &key)?;
        let place =
            handshake::acquire_connection_permit(self, Some(&key), path.display_address(), true)?;
        let call =
            relaying.endpoint.connect_with(relaying.client.clone(), address, tls::SERVER_NAME);
        let Ok(Ok(connection)) = timeout(RELAY_HANDSHAKE_TIMEOUT, call.ok()?).await else {
            relaying.switch.record_relay_failure(&relay);
            return None;
        };
        if tls::authenticated_peer_key(&connection) != Ok(key) {
            close_with_code(
                &connection,
                CloseCode::OtherNode,
                "another node was expected behind this relay",
            );
            relaying.switch.record_relay_failure(&relay);
            return None;
        }
        let peer = Peer { key, address: path.display_address(), outbound: true };
        let agreed = handshake::complete_outbound_connection(self, connection, peer, place).await;
        agreed
            .inspect_err(
                |error| tracing::debug!(%relay, %error, "a relayed connection attempt failed"),
            )
            .ok()
    }

    /// Accepts relayed connections until the network is closed. Handshakes count for the address of the relay (N6).
    pub(crate) async fn accept_relayed(self: Arc<NetworkState>) {
        while let Some(incoming) = self.relaying.endpoint.accept().await {
            let path = self.relaying.switch.path_for_address(incoming.remote_address());
            let Some(path) = path.filter(|path| path.end == wire::ConnectionSide::Caller) else {
                incoming.ignore();
                continue;
            };
            // The caller's key is not proved yet, so a stranger must not get the reserve by naming an own node.
            let verdict = match path.is_own && self.relaying.switch.is_own_node(&path.relay) {
                true => self.places.check_expected_handshake(path.ip, self.clock.now()),
                false => self.places.check_handshake(path.ip, true, self.clock.now()),
            };
            if verdict != HandshakeVerdict::Welcome {
                incoming.ignore();
                continue;
            }
            let half_open = self.places.begin_handshake(Some(path.ip));
            let relayed = Some(RelayOrigin { key: path.peer, address: path.display_address() });
            runtime::spawn(handshake::handle_inbound_connection(
                self.clone(),
                incoming,
                half_open,
                relayed,
            ));
        }
    }

    /// Starts what an accepted connection needs: a direct one carries packets, and a relayed one is checked.
    pub(crate) fn start_relay_tasks(self: &Arc<NetworkState>, live: &Arc<PeerConnection>) {
        let connection = live.connection.clone();
        let Peer { key, outbound, .. } = live.peer.clone();
        if !live.peer.is_relayed() {
            return self.relaying.switch.attach_connection(&live.peer, connection);
        }
        runtime::spawn(Network(self.clone()).supervise_relay(
            connection,
            key,
            outbound,
            Some(live.clone()),
        ));
    }

    /// Answers a request to relay. `None`: it is another request.
    pub(crate) fn answer_relay_request(&self, peer: &Peer, request: &[u8]) -> Option<Vec<u8>> {
        let to = wire::read_request(request)?;
        Some(wire::write_answer(
            !peer.is_relayed() && self.relaying.switch.accept_relay_request(&peer.key, to),
        ))
    }

    /// The current address of a peer.
    pub fn peer_address(&self, live: &PeerConnection) -> SocketAddr {
        let address = crate::unmap_ipv4_address(live.connection.remote_address());
        match live.peer.is_relayed() {
            true => self
                .relaying
                .switch
                .path_for_address(address)
                .map_or(live.peer.address, |at| at.display_address()),
            false if ConnectionPath::from_address(live.peer.address) == ConnectionPath::Stream => {
                live.peer.address
            }
            false => address,
        }
    }

    /// Closes all relayed connections, while the connections with their relays still carry packets.
    pub(crate) async fn close_relayed_connections(&self, why: &str) {
        let endpoint = &self.relaying.endpoint;
        let relayed =
            self.table.all_connections().into_iter().filter(|live| live.peer.is_relayed());
        relayed.for_each(|live| live.close(CloseCode::Farewell, why));
        endpoint.close((CloseCode::Farewell as u32).into(), why.as_bytes());
        if endpoint.open_connections() > 0 {
            sleep(RELAY_CLOSE_TIMEOUT).await;
        }
    }

    fn sample_relay_health(&self, connection: &Connection, path: &RelayPath) -> HealthSample {
        let stats = connection.stats();
        HealthSample {
            sent_frames: stats.frame_tx.ping + stats.frame_tx.stream + stats.frame_tx.datagram,
            acks: stats.frame_rx.acks,
            sent_packets: stats.path.sent_packets,
            lost_packets: stats.path.lost_packets,
            round_trip: stats.path.rtt,
            direct_round_trip: self.relaying.switch.shortest_round_trip().unwrap_or_default(),
            is_broken: path.is_broken,
        }
    }
}
