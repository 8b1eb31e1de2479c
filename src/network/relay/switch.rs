//! Moves relayed packets between direct connections and the endpoint for relayed connections, whose socket it is (N11).
//!
//! [`super::quota`] decides what is forwarded for peers, and [`super::routes`] where the packets of this node go.

use std::{
    collections::HashMap,
    fmt,
    io::{self, IoSliceMut},
    net::{IpAddr, SocketAddr},
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard},
    task::{Context, Poll},
    time::Duration,
};

use bytes::Bytes;
use djdns_base::{
    key::{PublicKey, RawKey},
    time::{MonotonicClock, Tick},
    util::{mutex::lock, sort::CompactSort},
    wire::{RelayLimits, connection_path::ConnectionPath},
};
use djdns_os::runtime;
use quinn::{
    AsyncUdpSocket, Connection, UdpPoller,
    udp::{RecvMeta, Transmit},
};
use tokio::sync::mpsc;

use super::{
    OwnNodePredicate,
    quota::{ForwardVerdict, RelayQuota, RelayStats},
    routes::{ENDPOINT_ADDRESS, RelayPath, RelayRouteTable},
    wire::{ConnectionSide, DatagramReassembler, RelayMessage, RelayMessageKind, UncheckedNodeKey},
};
use crate::{
    Peer,
    limits::{RELAY_CHECK_INTERVAL, RELAY_INBOX_PACKETS},
};

pub(super) struct RelaySwitch {
    clock: MonotonicClock,
    state: Mutex<RelaySwitchState>,
    /// Packets for the endpoint, with their senders.
    arriving: mpsc::Sender<(SocketAddr, Bytes)>,
    inbox: Mutex<mpsc::Receiver<(SocketAddr, Bytes)>>,
}

struct RelaySwitchState {
    carriers: HashMap<UncheckedNodeKey, DirectLink>,
    routes: RelayRouteTable,
    /// `None`: this node does not relay.
    quota: Option<RelayQuota>,
    stats: RelayStats,
    own: OwnNodePredicate,
    swept_at: Tick,
}

/// A direct connection with a peer that accepts datagrams.
struct DirectLink {
    /// The other end of its stream, if it has one (N17).
    stream_ip: Option<IpAddr>,
    key: PublicKey,
    connection: Connection,
    is_own: bool,
    /// Messages sent, modulo 256.
    sent: u8,
    /// When it last failed as a relay.
    failed_at: Option<Tick>,
}

/// A peer that may be asked to relay.
#[derive(Clone, Copy, Debug)]
pub(super) struct RelayCandidate {
    pub key: PublicKey,
    pub is_own: bool,
    pub failed_at: Option<Tick>,
}

impl DirectLink {
    fn send(&mut self, message: &RelayMessage) {
        let Some(bytes_max) = self.connection.max_datagram_size() else { return };
        self.sent = self.sent.wrapping_add(1);
        for datagram in message.to_datagrams(bytes_max, self.sent).into_iter().flatten() {
            // The relayed connection repeats what is lost.
            let _ = self.connection.send_datagram(datagram);
        }
    }

    fn ip(&self) -> IpAddr {
        self.stream_ip.unwrap_or_else(|| self.connection.remote_address().ip().to_canonical())
    }
}

impl RelaySwitch {
    pub(super) fn new(clock: MonotonicClock) -> RelaySwitch {
        let (arriving, inbox) = mpsc::channel(RELAY_INBOX_PACKETS);
        let state = RelaySwitchState {
            carriers: HashMap::new(),
            routes: RelayRouteTable::default(),
            quota: None,
            stats: RelayStats::default(),
            own: Arc::new(|_| false),
            swept_at: Tick::START,
        };
        RelaySwitch { clock, state: Mutex::new(state), arriving, inbox: Mutex::new(inbox) }
    }

    /// Handles the datagrams of a direct connection until it ends.
    pub(super) fn attach_connection(self: &Arc<RelaySwitch>, peer: &Peer, connection: Connection) {
        let key = peer.key;
        let stream_ip = (ConnectionPath::from_address(peer.address) == ConnectionPath::Stream)
            .then_some(peer.address.ip());
        let mut state = self.lock_state();
        // A connection that has been replaced already must not displace its successor.
        if connection.close_reason().is_some() {
            return;
        }
        state.detach_connection(&key);
        if connection.max_datagram_size().is_some() {
            let is_own = (state.own)(&key);
            let connection = connection.clone();
            let carrier =
                DirectLink { key, connection, stream_ip, is_own, sent: 0, failed_at: None };
            state.carriers.insert(*key.as_bytes(), carrier);
        }
        let switch = self.clone();
        runtime::spawn(async move {
            let mut reader = DatagramReassembler::default();
            while let Ok(datagram) = connection.read_datagram().await {
                reader
                    .push_datagram(&datagram)
                    .into_iter()
                    .for_each(|message| switch.on_message(&key, message));
                tokio::task::coop::consume_budget().await;
            }
            let mut state = switch.lock_state();
            let current = state.carriers.get(key.as_bytes());
            if current
                .is_some_and(|carrier| carrier.connection.stable_id() == connection.stable_id())
            {
                state.detach_connection(&key);
            }
        });
    }

    fn on_message(&self, from: &PublicKey, message: RelayMessage) {
        let mut state = self.lock_state();
        let now = self.clock.now();
        let address = match message.kind {
            RelayMessageKind::Forward(end) => {
                return state.forward_message(from, end, message, now);
            }
            RelayMessageKind::Gone => return state.routes.on_peer_unreachable(from, &message.key),
            RelayMessageKind::Deliver(ConnectionSide::Caller) => {
                state.routes.callee_address(&message.key)
            }
            RelayMessageKind::Deliver(ConnectionSide::Callee) => {
                state.admit_caller(from, message.key, now)
            }
        };
        // A full queue drops packets, as that of a socket does.
        let _ = address.map(|address| self.arriving.try_send((address, message.packet)));
    }

    /// Decides on the request of a peer to relay between it and another node. Both must be directly connected.
    pub(super) fn accept_relay_request(&self, from: &PublicKey, to: UncheckedNodeKey) -> bool {
        let mut state = self.lock_state();
        let now = self.clock.now();
        let from = *from.as_bytes();
        state.refresh_if_due(now);
        let is_own = |key| state.carriers.get(key).map(|carrier| carrier.is_own);
        let (Some(first), Some(second)) = (is_own(&from), is_own(&to)) else { return false };
        let quota = state.quota.as_mut();
        from != to && quota.is_some_and(|quota| quota.open_pair(from, to, first && second, now))
    }

    /// The peers that may relay to this node, the best first: by their last failure, then own nodes, then by round trip.
    pub(super) fn relay_candidates(&self, to: &PublicKey) -> Vec<RelayCandidate> {
        let state = self.lock_state();
        let mut all: Vec<&DirectLink> =
            state.carriers.values().filter(|carrier| carrier.key != *to).collect();
        all.sort_compact_by_cached_key(|carrier| {
            (carrier.failed_at, !carrier.is_own, carrier.connection.rtt())
        });
        all.into_iter()
            .map(|&DirectLink { key, is_own, failed_at, .. }| RelayCandidate {
                key,
                is_own,
                failed_at,
            })
            .collect()
    }

    pub(super) fn record_relay_failure(&self, relay: &PublicKey) {
        if let Some(carrier) = self.lock_state().carriers.get_mut(relay.as_bytes()) {
            carrier.failed_at = Some(self.clock.now());
        }
    }

    /// The shortest round trip to any peer, which is long if this node's own line is slow.
    pub(super) fn shortest_round_trip(&self) -> Option<Duration> {
        self.lock_state().carriers.values().map(|carrier| carrier.connection.rtt()).min()
    }

    /// Sends the packets for a callee through this relay from now on. `None`: the relay has left.
    pub(super) fn route_via_relay(
        &self,
        relay: PublicKey,
        to: &PublicKey,
    ) -> Option<(SocketAddr, RelayPath)> {
        let mut state = self.lock_state();
        let now = self.clock.now();
        state.refresh_if_due(now);
        let ip = state.carriers.get(relay.as_bytes())?.ip();
        let is_own = (state.own)(to);
        let peer = *to.as_bytes();
        let end = ConnectionSide::Callee;
        let path = RelayPath { relay, ip, peer, end, is_own, is_broken: false };
        Some((state.routes.set_callee_path(path, now), path))
    }

    /// Sends the last packet again. After many losses QUIC would wait for seconds before it sends another one.
    pub(super) fn resend_last_packet(&self, address: SocketAddr) {
        let mut state = self.lock_state();
        if let Some(last) = state.routes.get(&address).map(|route| route.last.clone()) {
            state.send_own_packet(address, last, self.clock.now());
        }
    }

    pub(super) fn path_for_address(&self, address: SocketAddr) -> Option<RelayPath> {
        Some(self.lock_state().routes.get(&address)?.path)
    }

    /// Changed limits end all pairs. Their callers ask again.
    pub(super) fn set_limits(&self, limits: Option<RelayLimits>) {
        let mut state = self.lock_state();
        if state.quota.as_ref().map(RelayQuota::limits) != limits {
            state.quota = limits.map(|limits| RelayQuota::new(limits, self.clock.now()));
        }
    }

    pub(super) fn set_own_node_predicate(&self, own: OwnNodePredicate) {
        let mut state = self.lock_state();
        if !Arc::ptr_eq(&state.own, &own) {
            state.carriers.values_mut().for_each(|carrier| carrier.is_own = own(&carrier.key));
            state.own = own;
        }
        state.refresh_pairs_and_routes(self.clock.now());
    }

    pub(super) fn is_own_node(&self, key: &PublicKey) -> bool {
        (self.lock_state().own)(key)
    }

    pub(super) fn stats(&self) -> RelayStats {
        let state = self.lock_state();
        RelayStats { pairs: state.quota.as_ref().map_or(0, RelayQuota::pair_count), ..state.stats }
    }

    fn lock_state(&self) -> MutexGuard<'_, RelaySwitchState> {
        lock(&self.state)
    }
}

impl RelaySwitchState {
    fn forward_message(
        &mut self,
        from: &PublicKey,
        end: ConnectionSide,
        message: RelayMessage,
        now: Tick,
    ) {
        let from = *from.as_bytes();
        let to = message.key;
        let bytes = message.packet.len();
        // The key counts too, so that empty packets are not free.
        let bytes = (bytes + to.len()) as u64;
        let pass =
            |quota: &mut RelayQuota| quota.admit_packet([from, to], bytes, &mut self.stats, now);
        match self.quota.as_mut().map_or(ForwardVerdict::NoPair, pass) {
            ForwardVerdict::Forward => {
                self.send_message_to(&to, RelayMessageKind::Deliver(end), from, message.packet);
            }
            ForwardVerdict::OverLimit => {}
            ForwardVerdict::NoPair => {
                self.send_message_to(&from, RelayMessageKind::Gone, to, Bytes::new());
            }
        }
    }

    /// The address of a caller behind a relay. `None`: its packets are not accepted.
    fn admit_caller(
        &mut self,
        relay: &PublicKey,
        peer: UncheckedNodeKey,
        now: Tick,
    ) -> Option<SocketAddr> {
        if let Some(address) = self.routes.caller_address(relay.as_bytes(), &peer) {
            return Some(address);
        }
        self.refresh_if_due(now);
        let ip = self.carriers.get(relay.as_bytes())?.ip();
        let is_own = (self.own)(&PublicKey::admit(RawKey(peer)).ok()?);
        let path = RelayPath {
            relay: *relay,
            ip,
            peer,
            end: ConnectionSide::Caller,
            is_own,
            is_broken: false,
        };
        self.routes.add_caller(path, now)
    }

    /// Sends a packet of this node.
    fn send_own_packet(&mut self, address: SocketAddr, packet: Bytes, now: Tick) {
        let Some(route) = self.routes.get(&address) else { return };
        (route.sent_at, route.last) = (now, packet.clone());
        let RelayPath { relay, peer, end, .. } = route.path;
        self.send_message_to(relay.as_bytes(), RelayMessageKind::Forward(end), peer, packet);
    }

    fn send_message_to(
        &mut self,
        to: &UncheckedNodeKey,
        kind: RelayMessageKind,
        key: UncheckedNodeKey,
        packet: Bytes,
    ) {
        if let Some(carrier) = self.carriers.get_mut(to) {
            carrier.send(&RelayMessage { kind, key, packet });
        }
    }

    /// Forgets a direct connection, and reports that to the nodes that reached its peer through this node.
    fn detach_connection(&mut self, key: &PublicKey) {
        if self.carriers.remove(key.as_bytes()).is_none() {
            return;
        }
        self.routes.on_relay_disconnected(key);
        let others = self.quota.as_mut().map(|quota| quota.remove_node_pairs(key.as_bytes()));
        for other in others.unwrap_or_default() {
            self.send_message_to(&other, RelayMessageKind::Gone, *key.as_bytes(), Bytes::new());
        }
    }

    /// [`RelaySwitchState::refresh_pairs_and_routes`], unless it has just run.
    fn refresh_if_due(&mut self, now: Tick) {
        if now.since(self.swept_at) >= RELAY_CHECK_INTERVAL {
            self.refresh_pairs_and_routes(now);
        }
    }

    fn refresh_pairs_and_routes(&mut self, now: Tick) {
        self.swept_at = now;
        self.routes.remove_unused(now);
        let is_own =
            |key: &UncheckedNodeKey| self.carriers.get(key).is_some_and(|carrier| carrier.is_own);
        self.quota.iter_mut().for_each(|quota| quota.refresh_pairs(is_own, now));
    }
}

impl AsyncUdpSocket for RelaySwitch {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(AlwaysWritable)
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        let packet = Bytes::copy_from_slice(transmit.contents);
        self.lock_state().send_own_packet(transmit.destination, packet, self.clock.now());
        Ok(())
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let mut inbox = lock(&self.inbox);
        let mut count = 0;
        for (buffer, meta) in buffers.iter_mut().zip(metas) {
            let Poll::Ready(Some((addr, packet))) = inbox.poll_recv(cx) else { break };
            let len = packet.len().min(buffer.len());
            buffer[..len].copy_from_slice(&packet[..len]);
            *meta = RecvMeta { addr, len, stride: len, ..RecvMeta::default() };
            count += 1;
        }
        if count == 0 { Poll::Pending } else { Poll::Ready(Ok(count)) }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(ENDPOINT_ADDRESS)
    }
}

impl fmt::Debug for RelaySwitch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Switch")
    }
}

/// A full connection drops its oldest datagrams, so sending never waits.
#[derive(Debug)]
struct AlwaysWritable;

impl UdpPoller for AlwaysWritable {
    fn poll_writable(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
