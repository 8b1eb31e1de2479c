//! Connects two nodes behind routers that have no peer in common (D8).
//!
//! The caller keeps its router open, and announces itself in the DHT under the callee's doorbell. The callee polls its
//! doorbell and calls back. Meanwhile the caller tries the callee's reachable peers, which can introduce or relay.
//!
//! If the two clocks differ by more than half a minute, the call back takes 30 s longer, or only an introduction works.

use std::{
    collections::{BTreeMap, VecDeque},
    net::{SocketAddr, SocketAddrV4},
    sync::{Arc, Mutex},
    time::Duration,
};

use djdns_api::problem::PeerProblem;
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    limits::MEETING_PUNCH_DURATION,
    time::Tick,
    wire::connection_path::ConnectionPath,
};
use djdns_beacon::{Beacon, hints::ConnectionHints, limits::*};
use djdns_discovery::{
    dht::{Dht, DhtKey, JobPriority, doorbell},
    limits::*,
};
use djdns_network::{Peer, PeerLook, limits::*};
use djdns_os::{clock, runtime::spawn_blocking};
use djdns_sync::{
    introduction::{IntroductionLimiter, IntroductionTarget},
    limits::*,
};
use futures_util::future::{join_all, join3};
use tokio::{
    sync::Notify,
    time::{sleep, timeout},
};

use super::{
    PeersContext, lock,
    reachability::{Reachability, RouterKind, as_public_ipv4, is_global},
};
use crate::limits::*;

/// The salt of the item that names a node's introducers (BEP 44).
const INTRODUCERS_SALT: &[u8] = b"djdns/1/via";

/// A node that is to be met.
#[derive(Clone, Debug)]
pub(super) struct DialTarget {
    pub addresses: Vec<SocketAddr>,
    pub key: Option<PublicKey>,
}

#[derive(Default)]
pub(super) struct DoorbellState {
    /// Meetings that are under way or have failed, by the callee's public address.
    meetings: Mutex<BTreeMap<SocketAddrV4, RendezvousAttempt>>,
    /// Until when the doorbell is polled more often.
    eager_until: Mutex<Tick>,
    wake: Notify,
    /// The limits on calls back, and on calls to introducers (N9).
    calls_back: Mutex<IntroductionLimiter>,
    calls_to_introducers: Mutex<IntroductionLimiter>,
    /// The calls back of the last hour that have not led to a connection, with their ticks.
    unanswered: Mutex<VecDeque<(SocketAddrV4, Tick)>>,
    /// The callers whose ring was seen while they were connected, and when.
    served: Mutex<Vec<(SocketAddrV4, Tick)>>,
}

/// Times are ticks.
#[derive(Clone, Copy)]
struct RendezvousAttempt {
    first_at: Tick,
    last_at: Tick,
    is_running: bool,
    is_urgent: bool,
    has_key: bool,
}

impl DialTarget {
    pub(crate) fn from_beacon(beacon: &Beacon) -> DialTarget {
        DialTarget { addresses: beacon.addresses().to_vec(), key: Some(beacon.key()) }
    }

    pub(crate) fn from_address(address: SocketAddr) -> DialTarget {
        DialTarget { addresses: vec![address], key: None }
    }

    /// The address whose doorbell is rung.
    pub(crate) fn public_address(&self) -> Option<SocketAddrV4> {
        self.addresses.iter().copied().find_map(as_public_ipv4)
    }

    pub(crate) fn matches_peer(&self, peer: &PeerLook) -> bool {
        self.key.map_or_else(|| self.addresses.contains(&peer.address), |key| key == peer.key)
    }
}

impl DoorbellState {
    /// Polls more often for a while.
    pub(crate) fn expect_callers(&self) {
        *lock(&self.eager_until) = clock::monotonic_now() + DOORBELL_EAGER_TIME;
        self.wake.notify_one();
    }

    /// Registers a meeting, and returns since when the address is tried. `None` if it is under way, or too many are.
    fn begin_rendezvous(
        &self,
        address: SocketAddrV4,
        has_key: bool,
        is_urgent: bool,
        now: Tick,
    ) -> Option<Tick> {
        if !is_urgent && self.is_backing_off(address, now) {
            return None;
        }
        let mut meetings = lock(&self.meetings);
        // Anyone who knows a page can announce addresses for it. They take no capacity from nodes with a known key.
        let running =
            meetings.values().filter(|meeting| meeting.is_running && meeting.has_key == has_key);
        let before = meetings.get(&address).copied();
        let is_covered =
            |before: RendezvousAttempt| before.is_running && (before.is_urgent || !is_urgent);
        if running.count() >= MEETINGS_MAX || before.is_some_and(is_covered) {
            return None;
        }
        if meetings.len() >= MEETINGS_REMEMBERED_MAX {
            let ended = meetings.iter().filter(|(_, meeting)| !meeting.is_running);
            let oldest =
                ended.min_by_key(|(_, meeting)| meeting.last_at).map(|(address, _)| *address);
            oldest.and_then(|oldest| meetings.remove(&oldest));
        }
        let is_recent = |before: &RendezvousAttempt| now < before.last_at + 2 * DHT_SLOT;
        let first_at = before.filter(is_recent).map_or(now, |before| before.first_at);
        meetings.insert(
            address,
            RendezvousAttempt { first_at, last_at: now, is_running: true, is_urgent, has_key },
        );
        Some(first_at)
    }

    /// Whether the next meeting can wait, because that node rings when it returns.
    fn has_failed_lately(&self, address: SocketAddrV4, now: Tick) -> bool {
        lock(&self.meetings).get(&address).is_some_and(|meeting| {
            let pause = if meeting.first_at == meeting.last_at {
                MEETING_CALL_AFTER_UNREACHABLE
            } else {
                DHT_SLOT
            };
            !meeting.is_running && now < meeting.last_at + pause
        })
    }

    pub(crate) fn forget_failures(&self) {
        lock(&self.served).clear();
        lock(&self.meetings).retain(|_, meeting| meeting.is_running);
    }

    fn is_ringing(&self, address: SocketAddrV4) -> bool {
        lock(&self.meetings).get(&address).is_some_and(|meeting| meeting.is_running)
    }

    /// Whether an address has failed for longer than the announcements of a stopped node last, and was tried in this slot.
    pub(crate) fn is_backing_off(&self, address: SocketAddrV4, now: Tick) -> bool {
        lock(&self.meetings).get(&address).is_some_and(|meeting| {
            meeting.last_at >= meeting.first_at + MEETING_BACKOFF_AFTER
                && now < meeting.last_at + DHT_SLOT
        })
    }

    /// Counts a call back, and returns whether it is the first to this address. `None`: no call is made now.
    ///
    /// Addresses that keep ringing without answering are called less often, and leave half of the limit to new callers.
    fn try_start_callback(&self, caller: SocketAddrV4, own: &PublicKey, now: Tick) -> Option<bool> {
        // A ring stays in the DHT for minutes. If its caller leaves meanwhile, this node rings, and the caller calls back.
        if lock(&self.served)
            .iter()
            .any(|(to, at)| *to == caller && now < *at + MEETING_PUNCH_DURATION)
        {
            return None;
        }

        let mut calls = lock(&self.unanswered);
        calls.retain(|(_, at)| now < *at + MEETING_BACKOFF_AFTER);
        let earlier: Vec<Tick> =
            calls.iter().filter(|(to, _)| *to == caller).map(|(_, at)| *at).collect();
        let pause = if earlier.len() < CALLBACKS_BEFORE_BACKOFF {
            NETWORK_HANDSHAKE_TIME
        } else {
            DHT_SLOT
        };
        let kept = if earlier.is_empty() { 0 } else { INTRODUCTIONS_KEPT };
        let is_due = earlier.last().is_none_or(|at| now >= *at + pause);
        (is_due && lock(&self.calls_back).try_acquire(own, kept, now)).then(|| {
            calls.push_back((caller, now));
            earlier.is_empty()
        })
    }

    fn record_caller_served(&self, caller: SocketAddrV4, now: Tick) {
        let mut served = lock(&self.served);
        served.retain(|(to, at)| *to != caller && now < *at + MEETING_PUNCH_DURATION);
        served.push((caller, now));
    }

    /// Forgets the calls back to a caller that is connected now.
    pub(crate) fn on_caller_connected(&self, caller: SocketAddrV4) {
        lock(&self.unanswered).retain(|(to, _)| *to != caller);
    }

    /// The address of the latest meeting that has failed recently.
    fn last_failed_address(&self, now: Tick) -> Option<SocketAddrV4> {
        let since = now - 2 * DHT_SLOT;
        let has_failed =
            |meeting: &RendezvousAttempt| !meeting.is_running || meeting.first_at < meeting.last_at;
        let meetings = lock(&self.meetings);
        let failed =
            meetings.iter().filter(|(_, meeting)| has_failed(meeting) && meeting.last_at >= since);
        failed.max_by_key(|(_, meeting)| meeting.last_at).map(|(address, _)| *address)
    }

    fn end_rendezvous(&self, address: SocketAddrV4, has_met: bool) {
        let mut meetings = lock(&self.meetings);
        match meetings.get_mut(&address) {
            Some(meeting) if !has_met => meeting.is_running = false,
            _ => _ = meetings.remove(&address),
        }
    }
}

impl PeersContext {
    /// Tries for a minute to meet a node, in the background. `is_urgent`: a person waits for it.
    pub(super) fn start_rendezvous(&self, callee: DialTarget, is_urgent: bool) {
        let Some((shared, address)) = self.me.upgrade().zip(callee.public_address()) else {
            return;
        };
        let is_own =
            callee.key.map_or(self.observed_public_address() == Some(address.into()), |key| {
                key == self.node.key() || lock(&self.liars).contains(&key)
            });
        if is_own || address.port() < INTRODUCTION_PORT_MIN || self.is_target_connected(&callee) {
            return;
        }
        let now = clock::monotonic_now();
        if !is_urgent && self.dht.is_findable() && self.doorbell.has_failed_lately(address, now) {
            return;
        }
        let first_at =
            self.doorbell.begin_rendezvous(address, callee.key.is_some(), is_urgent, now);
        // The meeting that rings may have begun earlier, with an announced address and without the key.
        if let Some(key) = callee.key.filter(|_| self.doorbell.is_ringing(address)) {
            let offer = shared.clone().offer_port_search(key);
            self.runtime.spawn(async move { timeout(MEETING_PUNCH_DURATION, offer).await });
        }
        let Some(first_at) = first_at else { return };
        // A node that was not reached before is probably off, and each lookup costs several kB.
        let lookup_pause = match (is_urgent, first_at == now) {
            (true, _) => DOORBELL_POLL_INTERVAL,
            (false, true) => MEETING_CALL_AFTER,
            (false, false) => MEETING_PUNCH_DURATION,
        };
        let may_call = is_urgent || now >= first_at + MEETING_CALL_AFTER_UNREACHABLE;
        self.runtime.spawn(async move {
            let has_met = tokio::select! {
                () = shared.dial_until_connected(&callee, is_urgent) => true,
                () = shared.ring_and_request_introductions(&callee, address, may_call, lookup_pause) => false,
            };
            tracing::debug!(%address, has_met, "a meeting has ended");
            shared.doorbell.end_rendezvous(address, has_met);
        });
    }

    /// Whether a node is connected. Without its key, any peer behind the same router counts.
    fn is_target_connected(&self, callee: &DialTarget) -> bool {
        let own = self.observed_public_address().map(|own| own.ip());
        let is_in_same_home = |peer: &PeerLook| {
            let ip = peer.address.ip();
            callee.key.is_none()
                && ConnectionPath::from_address(peer.address) == ConnectionPath::Udp
                && own != Some(ip)
                && callee.addresses.iter().any(|at| at.ip() == ip)
        };
        self.connected_peers().iter().any(|peer| callee.matches_peer(peer) || is_in_same_home(peer))
            || callee.key.is_none() && callee.addresses.iter().any(|at| self.has_peer_at(at))
    }

    /// Returns when the node is connected. Each attempt keeps this node's router open for the call back.
    async fn dial_until_connected(&self, callee: &DialTarget, is_urgent: bool) {
        let kept = if is_urgent { 0 } else { INTRODUCTIONS_KEPT };
        while !self.is_target_connected(callee) {
            let pause = sleep(MEETING_PUNCH_INTERVAL);
            if self.dial(&callee.addresses, callee.key, kept).await.is_ok() {
                return;
            }
            pause.await;
        }
    }

    /// Returns when the time for the meeting is over. `may_call`: ordinary packets are sent if no call comes back.
    async fn ring_and_request_introductions(
        &self,
        callee: &DialTarget,
        address: SocketAddrV4,
        may_call: bool,
        lookup_pause: Duration,
    ) {
        let ring = async {
            // The keys that were rung, and this node's address at that time.
            let mut rung = Vec::new();
            loop {
                // A reachable node has answered by then.
                sleep(PROBE_TIMEOUT).await;
                let Some(dht) = &self.dht.joined_dht() else { continue };
                let own = (self.observed_public_address(), self.public_port());
                let mut keys = doorbell::keys_to_announce(*address.ip(), clock::now());
                keys.retain(|key| !rung.contains(&(*key, own)));
                if keys.is_empty() {
                    continue;
                }
                self.punch_hole(address).await;
                let rings = keys.into_iter().map(|key| async move {
                    let result = dht.announce_under_key(key, own.1, JobPriority::Urgent).await;
                    tracing::debug!(%address, ?result, "rang a doorbell");
                    result.map(|()| (key, own))
                });
                rung.extend(join_all(rings).await.into_iter().flatten());
                sleep(DOORBELL_EAGER_POLL_INTERVAL).await;
            }
        };
        let ask_around = async {
            loop {
                sleep(PROBE_TIMEOUT).await;
                let Some(dht) = self.dht.joined_dht() else { continue };
                let signer =
                    callee.key.unwrap_or_else(|| derive_introducer_item_key(address).public());
                let item = dht.get_item(&signer, INTRODUCERS_SALT).await.unwrap_or_default();
                self.connect_via_introducers(&ConnectionHints::decode(&item).introducers, callee)
                    .await;
                sleep(lookup_pause).await;
            }
        };
        // The callee's clock may be wrong, or the low TTL too low.
        let call = async {
            sleep(MEETING_CALL_AFTER).await;
            if let Some(network) = self.network().filter(|_| may_call).cloned() {
                let key = callee.key;
                self.runtime.spawn(async move { network.connect(&[address.into()], key).await });
            }
        };
        let _: Result<((), (), ()), _> =
            timeout(MEETING_PUNCH_DURATION, join3(ring, ask_around, call)).await;
    }

    /// Connects to a reader through the peers that it has published. Two readers may have no peer in common (N19).
    pub(super) async fn connect_via_published_introducers(&self, key: PublicKey) -> Option<Peer> {
        let dht = self.dht.joined_dht()?;
        if !lock(&self.doorbell.calls_to_introducers).try_acquire(
            &self.node.key(),
            INTRODUCTIONS_KEPT,
            clock::monotonic_now(),
        ) {
            return None;
        }

        let item = dht.get_item(&key, INTRODUCERS_SALT).await?;
        self.connect_via_introducers(
            &ConnectionHints::decode(&item).introducers,
            &DialTarget { addresses: Vec::new(), key: Some(key) },
        )
        .await;
        self.find_direct_or_relayed_peer(&IntroductionTarget::Key(key))
    }

    /// Connects to the reachable peers of a node, and asks them for an introduction.
    pub(super) async fn connect_via_introducers(
        &self,
        introducers: &[SocketAddr],
        callee: &DialTarget,
    ) {
        let connect = |address: SocketAddr| async move {
            let is_callable = is_global(&address) && address.port() >= INTRODUCTION_PORT_MIN;
            let is_connected =
                || self.wait_for_peer(|peer| peer.address == address, Duration::ZERO);
            let limits = &self.doorbell.calls_to_introducers;
            let may_call = || lock(limits).try_acquire(&self.node.key(), 0, clock::monotonic_now());
            if is_callable && is_connected().await.is_none() && may_call() {
                self.offer_address_to_engine(address);
                let _ = self.dial(&[address], None, INTRODUCTIONS_PER_PEER).await;
            }
            if is_connected().await.is_some() && !self.is_target_connected(callee) {
                let who = callee.key.map(IntroductionTarget::Key).or(callee
                    .addresses
                    .first()
                    .copied()
                    .map(IntroductionTarget::At));
                if let Some(who) = who {
                    self.connect_by_introduction(&who).await;
                }
            }
        };
        join_all(introducers.iter().copied().map(connect)).await;
    }

    /// Publishes the introducers under this node's key, and under its address for callers that know only that.
    pub(super) async fn publish_introducers(self: &Arc<Self>, dht: &Dht) -> Result<(), String> {
        let reachability = self.reachability();
        if self.introducers().is_empty() || reachability.is_reachable == Some(true) {
            return Ok(());
        }
        let shared = self.clone();
        let introducers = spawn_blocking(move || shared.introducer_addresses()).await;
        let introducers = introducers.map_err(|error| error.to_string())?;
        let value = ConnectionHints { introducers, ..ConnectionHints::default() }.encode();
        let by_address =
            reachability.address.and_then(as_public_ipv4).map(derive_introducer_item_key);
        for signer in [&self.node.key].into_iter().chain(&by_address) {
            dht.put_item(signer, INTRODUCERS_SALT, &value, clock::now(), JobPriority::Routine)
                .await?;
        }
        Ok(())
    }

    /// Polls this node's doorbell, and calls back. Never returns.
    pub(super) async fn poll_doorbell_and_call_back(self: &Arc<Self>, dht: &Dht) {
        self.doorbell.expect_callers();
        // The key of the last lookup, and when the lookup is repeated.
        let mut looked_up: Option<(DhtKey, Tick)> = None;
        for turn in 0..usize::MAX {
            let is_eager = clock::monotonic_now() < *lock(&self.doorbell.eager_until);
            let pause =
                if is_eager { DOORBELL_EAGER_POLL_INTERVAL } else { DOORBELL_POLL_INTERVAL };
            let _ = timeout(pause, self.doorbell.wake.notified()).await;
            if self.dht.is_passive() && clock::monotonic_now() >= *lock(&self.doorbell.eager_until)
            {
                continue;
            }

            let reachability = self.reachability();
            let Some(own) = reachability.address.and_then(as_public_ipv4) else { continue };
            // Routers that filter by IP address only pass the test too, so only a machine without a router relies on it.
            if reachability.router_kind == RouterKind::Open
                && reachability.is_reachable == Some(true)
            {
                continue;
            }
            let key = doorbell::key_to_poll(*own.ip(), clock::now());
            let now = clock::monotonic_now();
            let is_known =
                looked_up.is_some_and(|(last, until)| last[..19] == key[..19] && now < until);
            let call_back = |caller| self.call_back(caller, own);
            if !is_known || !dht.poll_recent_nodes(key, turn, call_back).await {
                looked_up = Some((key, now + DHT_SLOT));
                let _ = timeout(
                    DHT_TASK_TIME,
                    dht.find_peers_under_key(key, JobPriority::Urgent, call_back),
                )
                .await;
            }
        }
    }

    fn call_back(self: &Arc<Self>, address: SocketAddr, own: SocketAddrV4) {
        let Some(network) = self.network().cloned() else { return };
        let Some(caller) = as_public_ipv4(address) else { return };
        if caller.port() < INTRODUCTION_PORT_MIN || caller == own {
            return;
        }
        if self.has_peer_at(&address) {
            return self.doorbell.record_caller_served(caller, clock::monotonic_now());
        }
        let taken =
            self.doorbell.try_start_callback(caller, &self.node.key(), clock::monotonic_now());
        let Some(is_first) = taken else { return };
        tracing::debug!(%caller, "calling back");
        if is_first {
            // The sync engine learns that a stranger, and not the user, has named the address.
            self.offer_address_to_engine(address);
        }
        let shared = self.clone();
        self.runtime.spawn(async move {
            let call = async {
                if network.connect(&[address], None).await.is_ok() {
                    shared.doorbell.on_caller_connected(caller);
                    shared.doorbell.record_caller_served(caller, clock::monotonic_now());
                }
            };
            // A symmetric router on either side keeps the call out (D10).
            let search = async {
                sleep(PORT_SEARCH_READ_INTERVAL).await;
                if !shared.has_peer_at(&address) {
                    shared.read_search_note(caller).await;
                }
            };
            tokio::join!(call, search);
        });
    }

    /// A node that was found and not reached, while a page has no peer.
    pub(super) fn unreachable_node_problem(&self) -> Option<PeerProblem> {
        let failed = self
            .doorbell
            .last_failed_address(clock::monotonic_now())
            .filter(|_| self.dht.has_page_without_peers());
        failed.map(|address| diagnose_unreachable_node(address, &self.reachability()))
    }
}

/// Why the node at an address may not answer.
fn diagnose_unreachable_node(address: SocketAddrV4, own: &Reachability) -> PeerProblem {
    let ip = *address.ip();
    if own.is_reachable == Some(true) {
        return PeerProblem::NodeOff { ip };
    }
    let is_own_router_symmetric = own.router_kind == RouterKind::SymmetricRouter;
    PeerProblem::NodeUnreached { ip, is_own_router_symmetric, port: own.port }
}

/// The key that signs the introducers of the node at an address. Anyone can derive it, so the item is only a hint.
fn derive_introducer_item_key(address: SocketAddrV4) -> SecretKey {
    let ip = address.ip().octets();
    let port = address.port().to_be_bytes();
    SecretKey::from_seed(Id::hash(&[b"djdns/1/dht/via/", &ip, &port]).as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// D8 refuses: more meetings than the limit, and a second meeting with one address.
    #[test]
    fn announced_addresses_leave_capacity_for_friends() {
        let doorbell = DoorbellState::default();
        let at = |n: u32| SocketAddrV4::new((0xc000_0200 + n).into(), 31415);
        let begun = (0..1000)
            .filter(|n| doorbell.begin_rendezvous(at(*n), false, false, Tick(0)).is_some());
        assert_eq!(begun.count(), MEETINGS_MAX);
        assert_eq!(doorbell.begin_rendezvous(at(5000), true, false, Tick(7)), Some(Tick(7)));
        assert_eq!(doorbell.begin_rendezvous(at(5000), true, false, Tick(8)), None);
        doorbell.end_rendezvous(at(5000), false);
        assert_eq!(doorbell.begin_rendezvous(at(5000), true, false, Tick(9)), Some(Tick(7)));
        for n in 6000..7000 {
            doorbell.begin_rendezvous(at(n), true, false, Tick(10));
            doorbell.end_rendezvous(at(n), false);
        }
        assert_eq!(lock(&doorbell.meetings).len(), MEETINGS_REMEMBERED_MAX);
    }

    #[test]
    fn advice_follows_a_failed_meeting() {
        let doorbell = DoorbellState::default();
        let at = "192.0.2.7:31415".parse().unwrap();
        doorbell.begin_rendezvous(at, true, true, Tick(0));
        assert_eq!(doorbell.last_failed_address(Tick(1)), None, "the first attempt is under way");
        doorbell.end_rendezvous(at, false);
        assert_eq!(doorbell.last_failed_address(Tick(2)), Some(at));
        assert_eq!(doorbell.last_failed_address(Tick(3 * DHT_SLOT.as_millis() as u64)), None);
        doorbell.begin_rendezvous(at, true, true, Tick(3));
        assert_eq!(doorbell.last_failed_address(Tick(4)), Some(at), "a retry keeps the advice");
        doorbell.end_rendezvous(at, true);
        assert_eq!(doorbell.last_failed_address(Tick(5)), None);

        let said = |is_reachable, router_kind| {
            diagnose_unreachable_node(
                at,
                &Reachability { address: None, is_reachable, router_kind, port: 4242 },
            )
            .to_string()
        };
        for (router_kind, cause) in
            [(RouterKind::Router, "its router"), (RouterKind::SymmetricRouter, "this router")]
        {
            let said = said(Some(false), router_kind);
            assert!(said.contains(cause) && said.contains("forward UDP port 4242"), "{said}");
        }
        assert_eq!(
            said(Some(true), RouterKind::Mapped),
            "the node at 192.0.2.7 does not respond, and may be off"
        );
    }

    /// D8 refuses: calls back beyond the limits of N9, and meetings at a high rate after an hour of failures.
    #[test]
    fn addresses_that_never_answer_cost_little() {
        let doorbell = DoorbellState::default();
        let own = SecretKey::from_seed(&[1; 32]).public();
        let at = |n: u32| SocketAddrV4::new((0xc000_0200 + n).into(), 31415);
        let mut calls = 0;
        let mut meetings = 0;
        for now in (0..6 * 3_600_000).step_by(15_000) {
            calls += usize::from(doorbell.try_start_callback(at(0), &own, Tick(now)).is_some());
            meetings += usize::from(
                doorbell.begin_rendezvous(at(0), true, false, Tick(now)).is_some()
                    && now > 3_600_000,
            );
            doorbell.end_rendezvous(at(0), false);
        }
        assert!(
            calls <= 6 * (CALLBACKS_BEFORE_BACKOFF + 4) && meetings <= 20,
            "{calls} {meetings}"
        );
        let now = 6 * 3_600_000;
        assert!(
            doorbell.begin_rendezvous(at(0), true, true, Tick(now)).is_some(),
            "a person does not wait"
        );
        let flood =
            (1..1000).filter(|n| doorbell.try_start_callback(at(*n), &own, Tick(now)).is_some());
        assert!((1..=INTRODUCTIONS_PER_PEER).contains(&(flood.count() as u64)));
    }
}
