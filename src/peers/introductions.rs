//! Connects to nodes behind routers, with the help of common neighbours (N9).
//!
//! [`djdns_sync::introduction`] has the messages, the limits, and when an introduced node is called.

use std::{
    net::SocketAddr,
    sync::{Arc, Mutex},
    time::Duration,
};

use djdns_base::{key::PublicKey, wire::connection_path::ConnectionPath};
use djdns_beacon::{Beacon, PeerSource};
use djdns_network::{ConnectError, Peer, PeerLook};
use djdns_os::clock;
use djdns_sync::{
    introduction::{
        ANSWER_BYTES_MAX, DialStep, IntroducedNode, IntroductionLimiter, IntroductionRequest,
        IntroductionTarget,
    },
    limits::*,
};
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{sleep, timeout},
};

use super::{PeersContext, lock, reachability::as_public_ipv4};
use crate::limits::*;

/// How long an introduction waits for the sync engine (choice: it holds a worker that requests for pages need).
const BEACONS_TIMEOUT: Duration = Duration::from_millis(100);

/// The introductions in which this node takes part.
#[derive(Default)]
pub struct IntroductionState {
    /// Those that it asks for. It counts them for itself.
    wanted: Mutex<IntroductionLimiter>,
    /// Those that it makes, by the peer that asks.
    made: Mutex<IntroductionLimiter>,
    /// Those that peers make of it.
    received: Mutex<IntroductionLimiter>,
    /// Changes with each new connection.
    joined: watch::Sender<()>,
}

impl IntroductionState {
    /// Waits until a node connects.
    pub async fn wait_for_next_connection(&self) {
        // The sender is part of `self`.
        let _ = self.joined.subscribe().changed().await;
    }

    /// Wakes those that wait for a node to connect.
    pub(crate) fn on_peer_connected(&self) {
        self.joined.send_replace(());
    }
}

impl PeersContext {
    /// Connects to a node, directly, by an introduction, or else through a relay (N11). `kept`: the introductions that are not used for it.
    pub(super) async fn dial(
        &self,
        addresses: &[SocketAddr],
        key: Option<PublicKey>,
        kept: u64,
    ) -> Result<Peer, ConnectError> {
        self.dial_with_direct_timeout(addresses, key, kept, INTRODUCTION_AFTER).await
    }

    /// [`PeersContext::dial`], which asks for the introduction after `direct_timeout`.
    pub(super) async fn dial_with_direct_timeout(
        &self,
        addresses: &[SocketAddr],
        key: Option<PublicKey>,
        kept: u64,
        direct_timeout: Duration,
    ) -> Result<Peer, ConnectError> {
        let shared = self.me.upgrade().ok_or(ConnectError::Closed)?;
        if let Some(peer) =
            key.and_then(|key| self.find_direct_or_relayed_peer(&IntroductionTarget::Key(key)))
        {
            return Ok(peer);
        }
        let is_awaited = kept < INTRODUCTIONS_KEPT;
        // A task of its own: the peer may have chosen this connection already when another one is found.
        let mut direct =
            self.runtime.spawn(shared.dial_directly(addresses.to_vec(), key, is_awaited));
        let early = timeout(direct_timeout, &mut direct).await.ok();
        let is_settled = match &early {
            Some(Ok(Ok(_) | Err(ConnectError::Refused { .. } | ConnectError::Full(_)))) => true,
            Some(Ok(Err(ConnectError::Oneself(_)))) => key.is_none(),
            _ => false,
        };
        let who = key
            .map(IntroductionTarget::Key)
            .or_else(|| addresses.first().copied().map(IntroductionTarget::At));
        if let Some(who) = who.filter(|_| !is_settled)
            && let Some(peer) = self.introduce_with_reserve(&who, kept).await
        {
            return Ok(peer);
        }
        let ended = match early {
            Some(ended) => ended,
            None => direct.await,
        };
        ended.unwrap_or(Err(ConnectError::Closed))
    }

    /// Asks the connected peers to introduce a node, and connects to it.
    pub(super) async fn connect_by_introduction(&self, who: &IntroductionTarget) -> Option<Peer> {
        self.introduce_with_reserve(who, 0).await
    }

    async fn introduce_with_reserve(&self, who: &IntroductionTarget, kept: u64) -> Option<Peer> {
        if let Some(peer) = self.find_direct_or_relayed_peer(who) {
            return Some(peer);
        }
        if self.directly_connected_peers().is_empty() {
            return None;
        }
        if self.take_introduction_permit(kept) {
            return self.connect_via_neighbours(who, true).await;
        }
        // Calls to strangers may have used up the introductions. A relay needs none.
        let (IntroductionTarget::Key(key), network) = (who, self.network()?) else { return None };
        network.is_own_node(key).then_some(())?;
        network.connect_relayed(*key).await
    }

    /// Tries to replace a relay or a stream by UDP: at these addresses, and for a relay also by an introduction (N11).
    pub(super) async fn try_upgrade_to_udp(
        self: Arc<Self>,
        key: PublicKey,
        addresses: Vec<SocketAddr>,
    ) {
        if !self.settings.has_udp() {
            return;
        }

        let who = IntroductionTarget::Key(key);
        let is_relayed =
            || self.find_direct_or_relayed_peer(&who).is_some_and(|peer| peer.is_relayed());
        while is_relayed() && !self.take_introduction_permit(INTRODUCTIONS_KEPT) {
            sleep(INTRODUCTIONS_PER_PEER_EVERY).await;
        }
        if self.find_direct_or_relayed_peer(&who).is_none() {
            return;
        }

        let direct = self.runtime.spawn(self.clone().dial_directly(addresses, Some(key), false));
        if !matches!(timeout(INTRODUCTION_AFTER, direct).await, Ok(Ok(Ok(_)))) && is_relayed() {
            self.connect_via_neighbours(&who, false).await;
        }
    }

    /// Counts an introduction that this node asks for.
    fn take_introduction_permit(&self, kept: u64) -> bool {
        lock(&self.introductions.wanted).try_acquire(&self.node.key(), kept, clock::monotonic_now())
    }

    /// The peers that may make introductions. A relayed peer does not see the address of this node.
    fn directly_connected_peers(&self) -> Vec<PublicKey> {
        let peers = self.connected_peers().into_iter();
        peers.filter(|look| !look.is_relayed()).map(|look| look.key).collect()
    }

    /// Asks the neighbours for a node, and calls it. `may_relay`: a relay is tried after the first failure.
    async fn connect_via_neighbours(
        &self,
        who: &IntroductionTarget,
        mut may_relay: bool,
    ) -> Option<Peer> {
        let mut neighbours = self.directly_connected_peers().into_iter();
        let request = IntroductionRequest::Meet(*who).encode();
        let mut asking = JoinSet::new();
        let mut called = Vec::new();
        while called.len() < INTRODUCTION_ADDRESSES {
            while asking.len() < INTRODUCTION_ASKED
                && let Some(neighbour) = neighbours.next()
            {
                let shared = self.me.upgrade()?;
                let request = request.clone();
                // A task of its own: a peer that does not understand the request must be able to say so.
                let asked = self
                    .runtime
                    .spawn(async move { shared.request_introduction(&neighbour, request).await });
                asking.spawn_on(asked, &self.runtime);
            }
            let Ok(Ok(Some((neighbour, found)))) = asking.join_next().await? else { continue };
            let key = found.key;
            let is_meant = who.matches(&key, found.address) || who.shares_router(found.address);
            if !is_meant || !self.may_connect(&key) {
                continue;
            }
            if !called.contains(&found.address) && self.may_dial_introduced_node(&neighbour, &found)
            {
                tracing::debug!(node = %found.key, by = %neighbour.key, "introduced");
                called.push(found.address);
                if let Some(peer) = self.dial_introduced_node(&neighbour.key, found).await {
                    return Some(peer);
                }
            }
            if std::mem::take(&mut may_relay)
                && let Some(peer) = self.network()?.connect_relayed(key).await
            {
                return Some(peer);
            }
        }
        None
    }

    async fn request_introduction(
        &self,
        neighbour: &PublicKey,
        request: Vec<u8>,
    ) -> Option<(PeerLook, IntroducedNode)> {
        let time_limit = INTRODUCTION_PATIENCE;
        let answer = self.ask_peer(neighbour, request, ANSWER_BYTES_MAX, time_limit).await?;
        let found = IntroducedNode::decode_response(&answer)?;
        Some((self.find_direct_peer_matching(|look| look.key == *neighbour)?, found))
    }

    /// Calls an introduced node until it is connected, by a call of this side or of the other.
    async fn dial_introduced_node(
        &self,
        neighbour: &PublicKey,
        node: IntroducedNode,
    ) -> Option<Peer> {
        let IntroducedNode { key, beacon, address } = node;
        if let Some(beacon) = beacon {
            let introducer = Some(*neighbour);
            self.queue.try_push_closure(move |engine| {
                engine.add_beacon_to_book(&beacon, PeerSource::Exchange, introducer);
            });
        }
        // Both sides open their routers before an ordinary packet of the other side arrives (D8).
        if let Some(public) = as_public_ipv4(address)
            && self.punch_hole(public).await
        {
            sleep(INTRODUCTION_HEAD_START).await;
        }
        let mut joined = self.introductions.joined.subscribe();
        let mut has_called = false;
        let mut calls =
            lock(&self.introductions.wanted).start_dialling(&key, clock::monotonic_now());
        loop {
            joined.borrow_and_update();
            if let Some(peer) = self.find_direct_peer(&IntroductionTarget::Key(key)) {
                return Some(peer);
            }
            match calls.next_step(clock::monotonic_now()) {
                // A relayed peer is in no hurry, and QUIC repeats the first call's packets.
                DialStep::Call
                    if has_called
                        && self
                            .find_direct_or_relayed_peer(&IntroductionTarget::Key(key))
                            .is_some() => {}
                DialStep::Call => {
                    has_called = true;
                    let network = self.network()?.clone();
                    self.runtime.spawn(async move {
                        if let Err(error) = network.connect(&[address], Some(key)).await {
                            tracing::debug!(%error, "an introduced node does not respond");
                        }
                    });
                }
                DialStep::Wait(wait) => {
                    let _ = timeout(wait, joined.changed()).await;
                }
                DialStep::GiveUp => return None,
            }
        }
    }

    /// Whether this node calls one that a neighbour has introduced.
    fn may_dial_introduced_node(&self, neighbour: &PeerLook, node: &IntroducedNode) -> bool {
        ConnectionPath::from_address(neighbour.address) == ConnectionPath::Udp
            && self.may_connect(&node.key)
            && node.may_be_dialled(neighbour.address)
    }

    fn may_connect(&self, key: &PublicKey) -> bool {
        *key != self.node.key() && !lock(&self.liars).contains(key)
    }

    /// Answers a request for an introduction. `None` if it is malformed.
    pub(super) fn answer_introduction_request(
        &self,
        peer: &PublicKey,
        request: &[u8],
    ) -> Option<Vec<u8>> {
        let introduced = match IntroductionRequest::decode(request)? {
            IntroductionRequest::Meet(who) => self.make_introduction(peer, &who),
            IntroductionRequest::Call(node) => {
                self.receive_introduction(peer, node);
                None
            }
        };
        Some(IntroducedNode::encode_response(introduced.as_ref()))
    }

    /// Introduces two connected peers to each other.
    fn make_introduction(
        &self,
        asking: &PublicKey,
        who: &IntroductionTarget,
    ) -> Option<IntroducedNode> {
        if !lock(&self.introductions.made).try_acquire(asking, 0, clock::monotonic_now()) {
            return None;
        }
        let exact = self.find_direct_peer_matching(|look| {
            who.matches(&look.key, look.address) && look.key != *asking
        });
        let wanted = exact.or_else(|| self.only_peer_at_public_ip(who));
        let wanted = wanted.filter(|look| look.key != *asking)?;
        let asking = self.find_direct_peer_matching(|look| look.key == *asking)?;
        let is_liar = |look: &PeerLook| lock(&self.liars).contains(&look.key);
        if is_liar(&wanted) || is_liar(&asking) {
            return None;
        }
        let [wanted, asking] = self.attach_beacons([wanted, asking]);
        let shared = self.me.upgrade()?;
        let to = wanted.key;
        let call = IntroductionRequest::Call(asking).encode();
        self.runtime.spawn(async move {
            let time_limit = INTRODUCTION_PATIENCE;
            shared.ask_peer(&to, call, ANSWER_BYTES_MAX, time_limit).await
        });
        Some(wanted)
    }

    /// The directly connected peer at the public IP address of `who`, unless there are several.
    fn only_peer_at_public_ip(&self, who: &IntroductionTarget) -> Option<PeerLook> {
        let mut peers = self.network()?.peers();
        peers.retain(|look| !look.is_relayed() && who.shares_router(look.address));
        peers.pop().filter(|_| peers.is_empty())
    }

    /// Calls a node that a neighbour has introduced, at the same time as that node calls this one.
    fn receive_introduction(&self, neighbour: &PublicKey, node: IntroducedNode) {
        let Some(neighbour) = self.find_direct_peer_matching(|look| look.key == *neighbour) else {
            return;
        };
        let may_take = || {
            lock(&self.introductions.received).try_acquire(
                &neighbour.key,
                0,
                clock::monotonic_now(),
            )
        };
        if let Some(shared) = self.me.upgrade()
            && self.may_dial_introduced_node(&neighbour, &node)
            && may_take()
        {
            self.runtime
                .spawn(async move { shared.dial_introduced_node(&neighbour.key, node).await });
        }
    }

    /// Adds the beacons of peers, unless the sync engine is busy.
    fn attach_beacons(&self, peers: [PeerLook; 2]) -> [IntroducedNode; 2] {
        let keys = peers.each_ref().map(|peer| peer.key);
        let known = self.query_engine(BEACONS_TIMEOUT, move |engine| {
            keys.map(|key| engine.book().get(&key)?.beacon.clone())
        });
        let beacon_of = |key: &PublicKey| -> Option<Beacon> {
            known.iter().flatten().flatten().find(|beacon| beacon.key() == *key).cloned()
        };
        peers.map(|look| IntroducedNode {
            key: look.key,
            beacon: beacon_of(&look.key),
            address: look.address,
        })
    }

    /// Waits until such a peer is directly connected.
    pub(super) async fn wait_for_peer(
        &self,
        is_meant: impl Fn(&PeerLook) -> bool,
        time_limit: Duration,
    ) -> Option<Peer> {
        let mut joined = self.introductions.joined.subscribe();
        let mut found = None;
        let is_there = joined.wait_for(|()| {
            found = self.find_direct_peer_matching(&is_meant);
            found.is_some()
        });
        drop(timeout(time_limit, is_there).await);
        found.map(|look| Peer { key: look.key, address: look.address, outbound: look.outbound })
    }

    /// A directly connected node.
    fn find_direct_peer(&self, who: &IntroductionTarget) -> Option<Peer> {
        self.find_direct_or_relayed_peer(who).filter(|peer| !peer.is_relayed())
    }

    pub(super) fn find_direct_or_relayed_peer(&self, who: &IntroductionTarget) -> Option<Peer> {
        let look = self
            .network()?
            .peers()
            .into_iter()
            .find(|look| who.matches(&look.key, look.address))?;
        Some(Peer { key: look.key, address: look.address, outbound: look.outbound })
    }

    /// A directly connected peer. Relayed peers take no part in introductions.
    fn find_direct_peer_matching(&self, is_meant: impl Fn(&PeerLook) -> bool) -> Option<PeerLook> {
        self.network()?.peers().into_iter().find(|look| !look.is_relayed() && is_meant(look))
    }
}
