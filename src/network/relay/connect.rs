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
use futures_util::{FutureExt, Stream, StreamExt, future::ready, stream};
use quinn::{Connection, Endpoint};
use tokio::time::{sleep, timeout};

use super::{
    health::{Condition, Health, Sample},
    routes::Path,
    switch::Candidate,
    wire,
};
use crate::{
    key::PublicKey,
    limits::*,
    network::{
        Network, Peer, Shared,
        connection::Live,
        connection_limits::Verdict,
        fault::{Code, close},
        handshake::{self, Relayed},
        tls,
    },
    runtime,
    sync::introduction::ConnectionPath,
    time::Tick,
    util::mutex::lock,
};

/// A lock for each node that is being called, since all calls to a node share one route.
#[derive(Default)]
pub(super) struct Calls(Mutex<HashMap<PublicKey, Weak<tokio::sync::Mutex<()>>>>);

impl Calls {
    fn of(&self, key: PublicKey) -> Arc<tokio::sync::Mutex<()>> {
        let mut calls = lock(&self.0);
        calls.retain(|_, call| call.strong_count() > 0);
        let call = calls.get(&key).and_then(Weak::upgrade).unwrap_or_default();
        calls.insert(key, Arc::downgrade(&call));
        call
    }
}

impl Path {
    /// The address of the peer outside this module.
    fn shown(&self) -> SocketAddr {
        SocketAddr::new(self.ip, 0)
    }
}

impl Network {
    /// Connects to a node through a peer that is directly connected to it. Returns the existing connection, if there is one.
    pub(crate) async fn connect_relayed(&self, key: PublicKey) -> Option<Peer> {
        let shared = &self.0;
        let call = shared.relaying.calls.of(key);
        let _turn = call.lock().await;
        let connected = || shared.table.get(&key).map(|live| live.peer.clone());
        if let Some(peer) = connected() {
            return Some(peer);
        }
        let mut candidates = shared.relaying.switch.candidates(&key);
        // One own node is tried first even if it has failed, since a stranger with a new key has never failed.
        let own = candidates.iter().copied().filter(|candidate| candidate.is_own).collect();
        let first = pin!(self.willing(own, key)).next().await;
        candidates.retain(|candidate| first.map_or(!candidate.is_own, |key| key != candidate.key));
        let relays = stream::iter(first).chain(self.willing(candidates, key));
        let mut relays = pin!(relays.take(RELAY_HANDSHAKES));
        while connected().is_none() {
            let Some(relay) = relays.next().await else { break };
            if let Some(peer) = shared.call_through(relay, key).await {
                return Some(peer);
            }
        }
        connected()
    }

    /// The candidates that agree to relay to a node, in their order.
    fn willing(
        &self,
        candidates: Vec<Candidate>,
        to: PublicKey,
    ) -> impl Stream<Item = PublicKey> + use<> {
        let network = self.clone();
        let ask = move |Candidate { key, .. }| {
            let network = network.clone();
            let request = wire::write_request(&to);
            runtime::spawn(async move {
                let answer = network.ask(&key, request, wire::ANSWER_BYTES, RELAY_PATIENCE).await;
                (answer == Ok(wire::write_answer(true))).then_some(key)
            })
        };
        let answers = stream::iter(candidates).map(ask).buffered(RELAY_ASKED);
        answers.filter_map(|answer| ready(answer.ok().flatten()))
    }

    /// The endpoint and address for another connection with a relayed peer, through the same relay (W4).
    pub(crate) fn relayed_way(&self, key: &PublicKey) -> Option<(&Endpoint, SocketAddr)> {
        let (address, _) = self.0.relaying.switch.route(self.relay_of(key)?, key)?;
        Some((&self.0.relaying.endpoint, address))
    }

    /// Checks and replaces the relay of a service connection, as for an N1 connection.
    pub(crate) fn supervise_relayed(
        &self,
        connection: Connection,
        key: PublicKey,
        is_caller: bool,
    ) {
        runtime::spawn(self.clone().supervise(connection, key, is_caller, None));
    }

    /// Checks the relay of a connection until the connection ends. `live` is `None` for a service connection.
    async fn supervise(
        self,
        connection: Connection,
        key: PublicKey,
        is_caller: bool,
        live: Option<Arc<Live>>,
    ) {
        let shared = &self.0;
        let connection = &connection;
        let give_up = || match &live {
            Some(live) => live.close(Code::Enough, NO_RELAY),
            None => close(connection, Code::Enough, NO_RELAY),
        };
        let mut health = Health::default();
        let mut down_at = Tick::START;
        let mut poor_at = Tick::START;
        while timeout(RELAY_CHECKED_EVERY, connection.closed()).await.is_err() {
            let Some(path) = shared.relaying.switch.path(connection.remote_address()) else {
                return give_up();
            };
            let now = shared.clock.now();
            let mut condition = health.check(shared.sample(connection, &path), now);
            // Only the sender sees losses. So the callee complains, with a datagram.
            while let Some(Ok(_)) = connection.read_datagram().now_or_never() {
                if is_caller && condition == Condition::Good {
                    condition = Condition::Poor;
                }
            }
            if let Some(live) = live.as_ref().filter(|_| health.is_answering()) {
                live.note_heard(now);
            }
            let (due, pause) = match condition {
                Condition::Good => continue,
                Condition::Lost => return give_up(),
                Condition::Down => (&mut down_at, RELAY_STALLED),
                Condition::Poor => (&mut poor_at, RELAY_POOR_PAUSE),
            };
            if now < *due {
                continue;
            }
            if is_caller {
                if self.replace_relay(connection, key, &path, condition).await {
                    health.relay_changed();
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
        old: &Path,
        condition: Condition,
    ) -> bool {
        let switch = &self.0.relaying.switch;
        let now = self.0.clock.now();
        if !old.is_broken {
            switch.note_failure(&old.relay);
        }
        let has_failed = |at: Tick| now < at + RELAY_AVOIDED;
        let mut candidates = switch.candidates(&key);
        candidates
            .retain(|candidate| condition == Condition::Down || !candidate.failed_at.is_some_and(has_failed));
        let relay = pin!(self.willing(candidates, key)).next().await;
        let Some((address, new)) = relay.and_then(|relay| switch.route(relay, &key)) else {
            return false;
        };
        tracing::debug!(peer = %key, old = %old.relay, new = %new.relay, ?condition, "relay replaced");
        // Any new packet moves the callee to the new relay.
        switch.repeat(address);
        let _ = connection.send_datagram(Bytes::new());
        true
    }
}

/// Why a relayed connection is closed when its relay fails.
const NO_RELAY: &str = "its relay stopped forwarding, and no other peer relays";

impl Shared {
    async fn call_through(self: &Arc<Shared>, relay: PublicKey, key: PublicKey) -> Option<Peer> {
        let relaying = &self.relaying;
        let (address, path) = relaying.switch.route(relay, &key)?;
        let place = handshake::take_place(self, Some(&key), path.shown(), true)?;
        let call =
            relaying.endpoint.connect_with(relaying.client.clone(), address, tls::SERVER_NAME);
        let Ok(Ok(connection)) = timeout(RELAY_HANDSHAKE_TIME, call.ok()?).await else {
            relaying.switch.note_failure(&relay);
            return None;
        };
        if tls::peer_of(&connection) != Ok(key) {
            close(&connection, Code::OtherNode, "another node was expected behind this relay");
            relaying.switch.note_failure(&relay);
            return None;
        }
        let peer = Peer { key, address: path.shown(), outbound: true };
        let agreed = handshake::agree(self, connection, peer, place).await;
        agreed
            .inspect_err(
                |error| tracing::debug!(%relay, %error, "a relayed connection attempt failed"),
            )
            .ok()
    }

    /// Accepts relayed connections until the network is closed. Handshakes count for the address of the relay (N6).
    pub(in crate::network) async fn accept_relayed(self: Arc<Shared>) {
        while let Some(incoming) = self.relaying.endpoint.accept().await {
            let path = self.relaying.switch.path(incoming.remote_address());
            let Some(path) = path.filter(|path| path.end == wire::End::Caller) else {
                incoming.ignore();
                continue;
            };
            // The caller's key is not proved yet, so a stranger must not get the reserve by naming an own node.
            let verdict = match path.is_own && self.relaying.switch.is_own(&path.relay) {
                true => self.places.judge_expected(path.ip, self.clock.now()),
                false => self.places.judge(path.ip, true, self.clock.now()),
            };
            if verdict != Verdict::Welcome {
                incoming.ignore();
                continue;
            }
            let half_open = self.places.begin_handshake(Some(path.ip));
            let relayed = Some(Relayed { key: path.peer, address: path.shown() });
            runtime::spawn(handshake::welcome(self.clone(), incoming, half_open, relayed));
        }
    }

    /// Starts what an accepted connection needs: a direct one carries packets, and a relayed one is checked.
    pub(in crate::network) fn begin_relaying(self: &Arc<Shared>, live: &Arc<Live>) {
        let connection = live.connection.clone();
        let Peer { key, outbound, .. } = live.peer.clone();
        if !live.peer.is_relayed() {
            return self.relaying.switch.attach(&live.peer, connection);
        }
        runtime::spawn(Network(self.clone()).supervise(
            connection,
            key,
            outbound,
            Some(live.clone()),
        ));
    }

    /// Answers a request to relay. `None`: it is another request.
    pub(in crate::network) fn serve_relay(&self, peer: &Peer, request: &[u8]) -> Option<Vec<u8>> {
        let to = wire::read_request(request)?;
        Some(wire::write_answer(!peer.is_relayed() && self.relaying.switch.open(&peer.key, to)))
    }

    /// The current address of a peer.
    pub(crate) fn address_of(&self, live: &Live) -> SocketAddr {
        let address = crate::network::canonical(live.connection.remote_address());
        match live.peer.is_relayed() {
            true => self.relaying.switch.path(address).map_or(live.peer.address, |at| at.shown()),
            false if ConnectionPath::from_address(live.peer.address) == ConnectionPath::Stream => live.peer.address,
            false => address,
        }
    }

    /// Closes all relayed connections, while the connections with their relays still carry packets.
    pub(in crate::network) async fn close_relayed(&self, why: &str) {
        let endpoint = &self.relaying.endpoint;
        let relayed = self.table.all().into_iter().filter(|live| live.peer.is_relayed());
        relayed.for_each(|live| live.close(Code::Farewell, why));
        endpoint.close((Code::Farewell as u32).into(), why.as_bytes());
        if endpoint.open_connections() > 0 {
            sleep(RELAY_FAREWELL).await;
        }
    }

    fn sample(&self, connection: &Connection, path: &Path) -> Sample {
        let stats = connection.stats();
        Sample {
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
