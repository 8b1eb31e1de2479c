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
use quinn::{
    AsyncUdpSocket, Connection, UdpPoller,
    udp::{RecvMeta, Transmit},
};
use tokio::sync::mpsc;

use super::{
    OwnNodes,
    quota::{Quota, RelayLimits, RelayStats, Verdict},
    routes::{LOCAL, Path, Routes},
    wire::{End, KeyBytes, Kind, Message, Reader},
};
use crate::{
    key::{PublicKey, RawKey},
    limits::{RELAY_CHECKED_EVERY, RELAY_INBOX_PACKETS},
    network::Peer,
    runtime,
    sync::introduction::ConnectionPath,
    time::{Clock, Tick},
    util::{mutex::lock, sort::Order as _},
};

pub(super) struct Switch {
    clock: Clock,
    state: Mutex<State>,
    /// Packets for the endpoint, with their senders.
    arriving: mpsc::Sender<(SocketAddr, Bytes)>,
    inbox: Mutex<mpsc::Receiver<(SocketAddr, Bytes)>>,
}

struct State {
    carriers: HashMap<KeyBytes, Carrier>,
    routes: Routes,
    /// `None`: this node does not relay.
    quota: Option<Quota>,
    stats: RelayStats,
    own: OwnNodes,
    swept_at: Tick,
}

/// A direct connection with a peer that accepts datagrams. Released nodes accept none, and so get nothing.
struct Carrier {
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
pub(super) struct Candidate {
    pub key: PublicKey,
    pub is_own: bool,
    pub failed_at: Option<Tick>,
}

impl Carrier {
    fn send(&mut self, message: &Message) {
        let Some(bytes_max) = self.connection.max_datagram_size() else { return };
        self.sent = self.sent.wrapping_add(1);
        for datagram in message.write(bytes_max, self.sent).into_iter().flatten() {
            // The relayed connection repeats what is lost.
            let _ = self.connection.send_datagram(datagram);
        }
    }

    fn ip(&self) -> IpAddr {
        self.stream_ip.unwrap_or_else(|| self.connection.remote_address().ip().to_canonical())
    }
}

impl Switch {
    pub(super) fn new(clock: Clock) -> Switch {
        let (arriving, inbox) = mpsc::channel(RELAY_INBOX_PACKETS);
        let state = State {
            carriers: HashMap::new(),
            routes: Routes::default(),
            quota: None,
            stats: RelayStats::default(),
            own: Arc::new(|_| false),
            swept_at: Tick::START,
        };
        Switch { clock, state: Mutex::new(state), arriving, inbox: Mutex::new(inbox) }
    }

    /// Handles the datagrams of a direct connection until it ends.
    pub(super) fn attach(self: &Arc<Switch>, peer: &Peer, connection: Connection) {
        let key = peer.key;
        let stream_ip = (ConnectionPath::from_address(peer.address) == ConnectionPath::Stream).then_some(peer.address.ip());
        let mut state = self.state();
        // A connection that has been replaced already must not displace its successor.
        if connection.close_reason().is_some() {
            return;
        }
        state.detach(&key);
        if connection.max_datagram_size().is_some() {
            let is_own = (state.own)(&key);
            let connection = connection.clone();
            let carrier = Carrier { key, connection, stream_ip, is_own, sent: 0, failed_at: None };
            state.carriers.insert(*key.as_bytes(), carrier);
        }
        let switch = self.clone();
        runtime::spawn(async move {
            let mut reader = Reader::default();
            while let Ok(datagram) = connection.read_datagram().await {
                reader.read(&datagram).into_iter().for_each(|message| switch.take(&key, message));
                tokio::task::coop::consume_budget().await;
            }
            let mut state = switch.state();
            let current = state.carriers.get(key.as_bytes());
            if current.is_some_and(|carrier| carrier.connection.stable_id() == connection.stable_id()) {
                state.detach(&key);
            }
        });
    }

    fn take(&self, from: &PublicKey, message: Message) {
        let mut state = self.state();
        let now = self.clock.now();
        let address = match message.kind {
            Kind::Forward(end) => return state.forward(from, end, message, now),
            Kind::Gone => return state.routes.gone(from, &message.key),
            Kind::Deliver(End::Caller) => state.routes.callee(&message.key),
            Kind::Deliver(End::Callee) => state.caller(from, message.key, now),
        };
        // A full queue drops packets, as that of a socket does.
        let _ = address.map(|address| self.arriving.try_send((address, message.packet)));
    }

    /// Decides on the request of a peer to relay between it and another node. Both must be directly connected.
    pub(super) fn open(&self, from: &PublicKey, to: KeyBytes) -> bool {
        let mut state = self.state();
        let now = self.clock.now();
        let from = *from.as_bytes();
        state.sweep(now);
        let is_own = |key| state.carriers.get(key).map(|carrier| carrier.is_own);
        let (Some(first), Some(second)) = (is_own(&from), is_own(&to)) else { return false };
        let quota = state.quota.as_mut();
        from != to && quota.is_some_and(|quota| quota.open(from, to, first && second, now))
    }

    /// The peers that may relay to this node, the best first: by their last failure, then own nodes, then by round trip.
    pub(super) fn candidates(&self, to: &PublicKey) -> Vec<Candidate> {
        let state = self.state();
        let mut all: Vec<&Carrier> = state.carriers.values().filter(|carrier| carrier.key != *to).collect();
        all.order_by_key(|carrier| (carrier.failed_at, !carrier.is_own, carrier.connection.rtt()));
        all.into_iter()
            .map(|&Carrier { key, is_own, failed_at, .. }| Candidate { key, is_own, failed_at })
            .collect()
    }

    pub(super) fn note_failure(&self, relay: &PublicKey) {
        if let Some(carrier) = self.state().carriers.get_mut(relay.as_bytes()) {
            carrier.failed_at = Some(self.clock.now());
        }
    }

    /// The shortest round trip to any peer, which is long if this node's own line is slow.
    pub(super) fn shortest_round_trip(&self) -> Option<Duration> {
        self.state().carriers.values().map(|carrier| carrier.connection.rtt()).min()
    }

    /// Sends the packets for a callee through this relay from now on. `None`: the relay has left.
    pub(super) fn route(&self, relay: PublicKey, to: &PublicKey) -> Option<(SocketAddr, Path)> {
        let mut state = self.state();
        let now = self.clock.now();
        state.sweep(now);
        let ip = state.carriers.get(relay.as_bytes())?.ip();
        let is_own = (state.own)(to);
        let peer = *to.as_bytes();
        let end = End::Callee;
        let path = Path { relay, ip, peer, end, is_own, is_broken: false };
        Some((state.routes.set_callee(path, now), path))
    }

    /// Sends the last packet again. After many losses QUIC would wait for seconds before it sends another one.
    pub(super) fn repeat(&self, address: SocketAddr) {
        let mut state = self.state();
        if let Some(last) = state.routes.get(&address).map(|route| route.last.clone()) {
            state.send(address, last, self.clock.now());
        }
    }

    pub(super) fn path(&self, address: SocketAddr) -> Option<Path> {
        Some(self.state().routes.get(&address)?.path)
    }

    /// Changed limits end all pairs. Their callers ask again.
    pub(super) fn set_limits(&self, limits: Option<RelayLimits>) {
        let mut state = self.state();
        if state.quota.as_ref().map(Quota::limits) != limits {
            state.quota = limits.map(|limits| Quota::new(limits, self.clock.now()));
        }
    }

    pub(super) fn set_own_nodes(&self, own: OwnNodes) {
        let mut state = self.state();
        if !Arc::ptr_eq(&state.own, &own) {
            state.carriers.values_mut().for_each(|carrier| carrier.is_own = own(&carrier.key));
            state.own = own;
        }
        state.refresh(self.clock.now());
    }

    pub(super) fn is_own(&self, key: &PublicKey) -> bool {
        (self.state().own)(key)
    }

    pub(super) fn stats(&self) -> RelayStats {
        let state = self.state();
        RelayStats { pairs: state.quota.as_ref().map_or(0, Quota::pairs), ..state.stats }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }
}

impl State {
    fn forward(&mut self, from: &PublicKey, end: End, message: Message, now: Tick) {
        let from = *from.as_bytes();
        let to = message.key;
        let bytes = message.packet.len();
        // The key counts too, so that empty packets are not free.
        let bytes = (bytes + to.len()) as u64;
        let pass = |quota: &mut Quota| quota.pass([from, to], bytes, &mut self.stats, now);
        match self.quota.as_mut().map_or(Verdict::NoPair, pass) {
            Verdict::Forward => self.send_to(&to, Kind::Deliver(end), from, message.packet),
            Verdict::OverLimit => {}
            Verdict::NoPair => self.send_to(&from, Kind::Gone, to, Bytes::new()),
        }
    }

    /// The address of a caller behind a relay. `None`: its packets are not accepted.
    fn caller(&mut self, relay: &PublicKey, peer: KeyBytes, now: Tick) -> Option<SocketAddr> {
        if let Some(address) = self.routes.caller(relay.as_bytes(), &peer) {
            return Some(address);
        }
        self.sweep(now);
        let ip = self.carriers.get(relay.as_bytes())?.ip();
        let is_own = (self.own)(&PublicKey::admit(RawKey(peer)).ok()?);
        let path = Path { relay: *relay, ip, peer, end: End::Caller, is_own, is_broken: false };
        self.routes.add_caller(path, now)
    }

    /// Sends a packet of this node.
    fn send(&mut self, address: SocketAddr, packet: Bytes, now: Tick) {
        let Some(route) = self.routes.get(&address) else { return };
        (route.sent_at, route.last) = (now, packet.clone());
        let Path { relay, peer, end, .. } = route.path;
        self.send_to(relay.as_bytes(), Kind::Forward(end), peer, packet);
    }

    fn send_to(&mut self, to: &KeyBytes, kind: Kind, key: KeyBytes, packet: Bytes) {
        if let Some(carrier) = self.carriers.get_mut(to) {
            carrier.send(&Message { kind, key, packet });
        }
    }

    /// Forgets a direct connection, and reports that to the nodes that reached its peer through this node.
    fn detach(&mut self, key: &PublicKey) {
        if self.carriers.remove(key.as_bytes()).is_none() {
            return;
        }
        self.routes.relay_left(key);
        let others = self.quota.as_mut().map(|quota| quota.leave(key.as_bytes()));
        for other in others.unwrap_or_default() {
            self.send_to(&other, Kind::Gone, *key.as_bytes(), Bytes::new());
        }
    }

    /// [`State::refresh`], unless it has just run.
    fn sweep(&mut self, now: Tick) {
        if now.since(self.swept_at) >= RELAY_CHECKED_EVERY {
            self.refresh(now);
        }
    }

    fn refresh(&mut self, now: Tick) {
        self.swept_at = now;
        self.routes.sweep(now);
        let is_own = |key: &KeyBytes| self.carriers.get(key).is_some_and(|carrier| carrier.is_own);
        self.quota.iter_mut().for_each(|quota| quota.refresh(is_own, now));
    }
}

impl AsyncUdpSocket for Switch {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(AlwaysWritable)
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        let packet = Bytes::copy_from_slice(transmit.contents);
        self.state().send(transmit.destination, packet, self.clock.now());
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
        Ok(LOCAL)
    }
}

impl fmt::Debug for Switch {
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
