//! Finds peers of other networks by the DHT, and lets them find this node (D3, D4).
//!
//! One task joins the DHT, once that is permitted, and then does what [`Agenda`] decides. Only pages that a person uses are
//! looked for, and never because of a DNS query: the DHT shows strangers who looks for what.
//!
//! Nodes with a public address also serve the DHT, so djdns nodes can form a DHT of their own.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    io,
    net::{SocketAddr, SocketAddrV4},
    num::NonZeroUsize,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use djdns_api::{peers, peers::DhtState};
use djdns_base::{
    id::Id,
    key::PublicKey,
    limits::{DHT_PORT, MEETING_PUNCH_DURATION, PEERS_PORT},
    time::{MonotonicClock, Tick},
    util::backoff::Backoff,
};
use djdns_beacon::{Short, limits::*};
use djdns_config::dht::{DhtListen, DhtNode};
use djdns_discovery::{
    dht::{Dht, DhtRole, agenda::Agenda, is_public},
    limits::*,
};
use djdns_node::dht_memory::DhtMemory;
use djdns_os::{clock, random, runtime::spawn_blocking};
use djdns_sync::limits::*;
use lru::LruCache;
use tokio::{
    sync::{Notify, watch},
    task::JoinSet,
    time::{sleep, timeout},
};

use super::{PeersContext, current_moment, lock};
use crate::limits::*;

mod entry;
mod ipv6;
mod tasks;
#[cfg(test)]
mod tests;

pub use entry::BootstrapResolver;

/// The settings of the DHT.
pub struct DhtSettings {
    pub address: SocketAddrV4,
    /// Whether a person chose the address. Else another port is used if this one is taken.
    pub is_chosen: bool,
    pub nodes: Vec<DhtNode>,
}

impl DhtSettings {
    /// The settings of the section `[peers]`. `None` if the DHT is off.
    pub fn from_config(peers: &djdns_config::peers::Peers) -> Option<DhtSettings> {
        let (address, is_chosen) = match peers.dht_door() {
            Some(DhtListen::Off) => return None,
            Some(DhtListen::At(address)) => (address, true),
            None => (djdns_config::dht::USUAL, false),
        };
        Some(DhtSettings { address, is_chosen, nodes: peers.dht_nodes() })
    }

    /// These settings with a port that the daemon has found in place of the default.
    pub fn with_fallback_port(self, port: Option<u16>) -> DhtSettings {
        let Some(port) = port else { return self };
        let address = SocketAddrV4::new(*self.address.ip(), port);
        DhtSettings { address, is_chosen: false, ..self }
    }
}

/// The running DHT, and what it knows.
pub(crate) struct DhtService {
    /// `None` if the DHT is off.
    settings: Option<DhtSettings>,
    upstreams: watch::Sender<Option<BootstrapResolver>>,
    /// Wakes the task when there may be something to do.
    wake: Notify,
    wake_ipv6: Notify,
    /// Pages that a person wants now.
    hurried: Mutex<BTreeSet<Id>>,
    /// Whether all announcements and searches are to be repeated now.
    must_restart: AtomicBool,
    /// Addresses from slots that answered no probe, and until when they are skipped.
    silent: Mutex<LruCache<SocketAddr, Tick>>,
    state: Mutex<DhtServiceState>,
}

#[derive(Clone, Default)]
struct DhtServiceState {
    /// `None` while no node of the DHT responds.
    dht: Option<Dht>,
    /// Nodes of the DHT that have responded.
    nodes: Vec<SocketAddrV4>,
    /// Nodes of the DHT from the last invitation.
    hinted: Vec<SocketAddrV4>,
    /// Pages from the last invitations, with the nodes that invited.
    inviters: VecDeque<(Id, PublicKey)>,
    /// The page of the last invitation, and when that was accepted.
    last_invited: Option<(Id, Tick)>,
    /// The port at which this node answers queries, if it does.
    serves_at: Option<u16>,
    /// When the first attempt to join began. `None` without permission.
    entering_since: Option<Tick>,
    /// Why it is not joined.
    trouble: Option<DhtState>,
    /// Pages that are announced, and pages that are looked for, by name.
    announced: Vec<String>,
    sought: Vec<String>,
    /// Whether a page that a person uses has no peer.
    is_isolated: bool,
    /// Whether this node only reads, and has the sources that it needs (N19).
    is_settled: bool,
    /// Whether all of the user's pages that lack peers are announced.
    is_findable: bool,
    /// The public addresses in the beacons of peers, which may be connected at other addresses or through a relay.
    peer_addresses: BTreeMap<SocketAddr, PublicKey>,
}

impl Default for DhtService {
    fn default() -> DhtService {
        DhtService::new(None)
    }
}

impl DhtService {
    pub(super) fn new(settings: Option<DhtSettings>) -> DhtService {
        let capacity = NonZeroUsize::new(DHT_CACHED_MAX).unwrap_or(NonZeroUsize::MIN);
        DhtService {
            settings,
            upstreams: watch::Sender::new(None),
            wake: Notify::new(),
            wake_ipv6: Notify::new(),
            hurried: Mutex::default(),
            must_restart: AtomicBool::new(false),
            silent: Mutex::new(LruCache::new(capacity)),
            state: Mutex::default(),
        }
    }

    /// Looks again at what there is to do.
    pub(crate) fn wake(&self) {
        self.wake.notify_one();
    }

    /// Looks for a page immediately.
    pub(crate) fn search_page_now(&self, page: Id) {
        lock(&self.hurried).insert(page);
        self.wake();
    }

    /// Repeats all announcements and searches, because this node has moved or was offline.
    pub(super) fn restart(&self) {
        self.must_restart.store(true, Ordering::Relaxed);
        lock(&self.silent).clear();
        self.wake();
    }

    /// Notes an invitation: its DHT nodes, and the node that is looked for while the page has no peer.
    pub(super) fn record_invitation(
        &self,
        page: Id,
        inviter: Option<PublicKey>,
        nodes: Vec<SocketAddrV4>,
    ) {
        let mut state = lock(&self.state);
        state.hinted = nodes;
        state.last_invited = Some((page, clock::monotonic_now()));
        if let Some(row) = inviter.map(|inviter| (page, inviter)) {
            state.inviters.retain(|known| *known != row);
            state.inviters.push_front(row);
            state.inviters.truncate(MEETINGS_MAX);
        }
    }

    /// Whether an invitation to a page has just been accepted. The page may have to arrive before the user can trust it.
    pub(super) fn has_recent_invitation(&self, page: &Id) -> bool {
        let last = lock(&self.state).last_invited;
        let now = clock::monotonic_now();
        last.is_some_and(|(id, at)| {
            id == *page && now < at + MEETING_PUNCH_DURATION + PORT_SEARCH_TIMEOUT
        })
    }

    fn state(&self) -> DhtServiceState {
        lock(&self.state).clone()
    }

    /// The DHT, while its nodes respond.
    pub(super) fn joined_dht(&self) -> Option<Dht> {
        lock(&self.state).dht.clone()
    }

    /// Whether it is in use.
    pub(crate) fn is_joined(&self) -> bool {
        lock(&self.state).dht.is_some()
    }

    /// Whether the first attempt to join began less than `span` ago, and has not failed.
    pub(super) fn is_bootstrapping(&self, span: Duration) -> bool {
        let state = lock(&self.state);
        let is_recent = |since| clock::monotonic_now() < since + span;
        self.settings.is_some()
            && state.trouble.is_none()
            && state.entering_since.is_some_and(is_recent)
    }

    /// Whether doorbells work, or are about to (D8).
    pub(super) fn is_usable(&self) -> bool {
        self.is_joined() || self.is_bootstrapping(DHT_BOOTSTRAP_TIMEOUT)
    }

    /// The peer whose beacon has this public address.
    pub(super) fn peer_at(&self, address: &SocketAddr) -> Option<PublicKey> {
        lock(&self.state).peer_addresses.get(address).copied()
    }

    /// Why the last attempt to join has found no node.
    pub(super) fn join_failure_reason(&self) -> Option<DhtState> {
        let state = lock(&self.state);
        let is_silence =
            |trouble: &DhtState| matches!(trouble, DhtState::Silent | DhtState::NoBootstrap);
        state.trouble.clone().filter(|trouble| state.dht.is_none() && is_silence(trouble))
    }

    /// Whether the absent nodes of the user's pages find this node when they return.
    pub(super) fn is_findable(&self) -> bool {
        let state = lock(&self.state);
        state.dht.is_some() && state.is_findable
    }

    /// Whether a page that a person uses has no peer.
    pub(super) fn has_page_without_peers(&self) -> bool {
        lock(&self.state).is_isolated
    }

    pub(super) fn set_settled(&self, is_settled: bool) {
        if std::mem::replace(&mut lock(&self.state).is_settled, is_settled) != is_settled {
            self.wake();
        }
    }

    /// Whether no node has to find this node, so that it polls neither its doorbell nor its address (D8, D9).
    pub(super) fn is_passive(&self) -> bool {
        let state = lock(&self.state);
        state.is_settled && !state.is_isolated
    }

    /// The state of the DHT. `None` if it is off.
    pub(crate) fn report(&self) -> Option<peers::DhtStatus> {
        self.settings.as_ref()?;
        let DhtServiceState {
            dht,
            nodes,
            serves_at,
            entering_since,
            trouble,
            announced,
            sought,
            ..
        } = self.state();
        let state = match (dht, trouble) {
            (Some(_), _) => DhtState::Joined { nodes: nodes.len(), announced, sought },
            (None, Some(trouble)) => trouble,
            (None, None) if entering_since.is_some() => DhtState::Joining,
            (None, None) => DhtState::Idle,
        };
        Some(peers::DhtStatus { state, serves_at })
    }
}

impl PeersContext {
    /// Starts the task that joins the DHT and uses it, unless the DHT is off.
    pub(super) fn start_dht(self: &Arc<Self>) {
        let Some(settings) = &self.dht.settings else { return };
        if self.may_use_dht(settings) {
            lock(&self.dht.state).entering_since = Some(clock::monotonic_now());
            self.load_stored_public_address();
            let invitations = self.node.dht_memory().invitations;
            lock(&self.dht.state).inviters = invitations
                .iter()
                .map(|invitation| (invitation.page, invitation.inviter))
                .collect();
        }
        let shared = self.clone();
        self.runtime.spawn(async move {
            if let Some(settings) = &shared.dht.settings {
                tokio::join!(shared.run_dht(settings), shared.run_ipv6_dht(settings));
            }
        });
    }

    async fn run_dht(self: &Arc<Self>, settings: &DhtSettings) {
        let mut bound: Option<(Dht, DhtRole)> = None;
        let mut rest = DHT_REST;
        let mut has_joined = false;
        loop {
            let role = choose_dht_role(settings);
            let may_use = self.may_use_dht(settings);
            if bound.take_if(|(_, before)| *before != role).is_some() {
                // Its thread frees the port.
                sleep(DHT_LOOK_LEAST).await;
            }
            if bound.is_none() && (may_use || role != DhtRole::Client) {
                bound = self.bind_dht(settings, role).await.map(|dht| (dht, role));
            }
            if let Some((dht, _)) = bound.as_ref().filter(|_| may_use) {
                lock(&self.dht.state).entering_since.get_or_insert_with(clock::monotonic_now);
                if self.join_dht_via_known_nodes(settings, dht).await
                    || self.join_dht_via_bootstrap_hosts(settings, dht).await
                {
                    rest = DHT_REST;
                    if std::mem::replace(&mut has_joined, true) {
                        self.reset_backoffs_and_redial();
                    }
                    self.use_dht_until_unresponsive(settings, dht).await;
                    lock(&self.dht.state).dht = None;
                }
                lock(&self.dht.state).trouble.get_or_insert(DhtState::Silent);
            }
            sleep(DHT_LOOK_LEAST).await;
            let _ = timeout(rest, self.dht.wake.notified()).await;
            rest = Backoff::new(DHT_REST, DHT_REST_MAX).next_delay(rest);
        }
    }

    /// Binds the DHT's socket. If the default port is taken, it gets another port.
    async fn bind_dht(&self, settings: &DhtSettings, role: DhtRole) -> Option<Dht> {
        let bind = |address: SocketAddrV4| {
            Dht::bind(
                address.into(),
                role,
                Id::from_bytes(random::bytes()),
                MonotonicClock(clock::ticks),
            )
        };
        let bound = match bind(settings.address) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse && !settings.is_chosen => {
                bind(SocketAddrV4::new(*settings.address.ip(), 0))
            }
            bound => bound,
        };
        match bound {
            Ok(dht) => {
                let (port, serves) = dht.serving().await;
                lock(&self.dht.state).serves_at = serves.then_some(port);
                Some(dht)
            }
            Err(error) => {
                lock(&self.dht.state).trouble =
                    Some(DhtState::Unbound { address: settings.address, cause: error.to_string() });
                None
            }
        }
    }

    /// Uses the DHT until its nodes stop responding.
    async fn use_dht_until_unresponsive(self: &Arc<Self>, settings: &DhtSettings, dht: &Dht) {
        let nodes = dht.nodes().await;
        tracing::info!(nodes = nodes.len(), "joined the DHT");
        {
            let mut state = lock(&self.dht.state);
            (state.nodes, state.trouble) = (nodes, None);
        }
        // Announcements and rings need the public port.
        self.check_public_address(dht).await;
        lock(&self.dht.state).dht = Some(dht.clone());
        self.reported.changed.notify_all();
        tokio::select! {
            () = self.run_dht_agenda(dht) => {}
            () = self.watch_public_address(dht) => {}
            () = self.poll_doorbell_and_call_back(dht) => {}
            () = self.maintain_dht_nodes(settings, dht) => {}
        }
        lock(&self.dht.state).trouble = Some(DhtState::Silent);
    }

    async fn run_dht_agenda(self: &Arc<Self>, dht: &Dht) {
        let mut agenda = Agenda::new(&Short::of(&self.node.key(), 0), current_moment());
        let mut tasks = JoinSet::new();
        let mut counts_before = BTreeMap::new();
        let mut introducers_before = Vec::new();
        loop {
            let shared = self.clone();
            let Ok(facts) = spawn_blocking(move || shared.collect_agenda_inputs()).await else {
                return;
            };
            let Some((facts, counts)) = facts else {
                sleep(DHT_LOOK_LEAST).await;
                continue;
            };
            if self.dht.must_restart.swap(false, Ordering::Relaxed) {
                agenda.restart(current_moment());
                self.reset_backoffs_and_redial();
            }
            for page in &facts.pages {
                if counts.get(&page.page) < counts_before.get(&page.page) {
                    agenda.on_peer_lost(page, current_moment());
                }
            }
            for page in std::mem::take(&mut *lock(&self.dht.hurried)) {
                agenda.hurry(&page);
            }
            counts_before = counts;
            // A reachable node publishes no introducers.
            let is_reachable = self.reachability().is_reachable == Some(true);
            let introducers = if is_reachable { Vec::new() } else { self.introducers() };
            // One published introducer is enough for a node that few will look for.
            let is_findable =
                introducers.iter().any(|address| introducers_before.contains(address));
            if !self.dht.is_passive() || !is_findable {
                if introducers.iter().any(|address| !introducers_before.contains(address)) {
                    agenda.republish();
                }
                introducers_before = introducers;
            }
            agenda.set_reachable(self.reachability().is_likely_reachable());
            for task in
                agenda.next(current_moment(), &facts, DHT_TASKS_MAX.saturating_sub(tasks.len()))
            {
                tasks.spawn(self.clone().execute_dht_task(dht.clone(), task));
            }
            sleep(DHT_LOOK_LEAST).await;
            tokio::select! {
                () = self.dht.wake.notified() => {}
                done = tasks.join_next(), if !tasks.is_empty() => {
                    let done = std::iter::successors(done, |_| tasks.try_join_next());
                    done.flatten().flatten().for_each(|task| agenda.on_announce_failed(task, current_moment()));
                }
                () = sleep(agenda.wait(current_moment()).min(DHT_LOOK)) => {}
            }
        }
    }

    /// Remembers nodes of the DHT. While it seems to be a private DHT, looks for the way into the public DHT.
    async fn maintain_dht_nodes(&self, settings: &DhtSettings, dht: &Dht) {
        let mut saves_at = Tick::START;
        let mut searches_at = Tick::START;
        let mut permission = self.node.dht_memory().permission;
        loop {
            let now = clock::monotonic_now();
            let nodes = dht.nodes().await;
            let count = nodes.len();
            let is_small = is_private_dht(&nodes);
            let before = std::mem::replace(&mut permission, self.node.dht_memory().permission);
            if is_small && (now >= searches_at || before != permission) {
                searches_at = now + DHT_REJOIN_INTERVAL;
                self.join_dht_via_known_nodes(settings, dht).await;
                if is_private_dht(&dht.nodes().await) {
                    self.join_dht_via_bootstrap_hosts(settings, dht).await;
                }
                lock(&self.dht.state).trouble = None;
                if dht.nodes().await.len() > count {
                    saves_at = now;
                    self.dht.restart();
                }
                self.try_dht_nodes_as_peers(&dht.nodes().await);
            }
            let mut nodes = dht.nodes().await;
            lock(&self.dht.state).nodes.clone_from(&nodes);
            if now >= saves_at && !nodes.is_empty() {
                saves_at = now + DHT_SAVED_EVERY;
                nodes.truncate(DHT_REMEMBERED_MAX);
                self.update_stored_dht_state(|memory| memory.nodes = nodes);
            }
            sleep(if is_small { DHT_REST } else { DHT_LOOK }).await;
        }
    }

    /// Tries nodes of the DHT as peers if they have djdns' default port for it.
    fn try_dht_nodes_as_peers(&self, nodes: &[SocketAddrV4]) {
        for node in nodes.iter().filter(|node| node.port() == DHT_PORT).take(OUTBOUND_WANTED) {
            self.offer_address_to_engine(SocketAddr::new((*node.ip()).into(), PEERS_PORT));
        }
    }

    pub(super) fn update_stored_dht_state(&self, change: impl FnOnce(&mut DhtMemory)) {
        if let Err(error) = self.node.update_dht_memory(change) {
            tracing::warn!("cannot save the state of the DHT: {error}");
        }
    }

    /// Nodes of the DHT for an invitation.
    pub(super) fn dht_nodes_for_invitation(&self) -> Vec<SocketAddrV4> {
        let public = self.dht.state().nodes.into_iter().filter(|node| is_public(*node.ip()));
        public.take(INVITATION_DHT_NODES).collect()
    }
}

/// Whether the known nodes are few, or djdns nodes only.
fn is_private_dht(nodes: &[SocketAddrV4]) -> bool {
    nodes.len() < DHT_BUCKET_SIZE || nodes.iter().all(|node| node.port() == DHT_PORT)
}

/// A node answers queries at an address that a person chose, or at a public address.
fn choose_dht_role(settings: &DhtSettings) -> DhtRole {
    let is_public = || entry::own_dht_addresses(settings.address).into_iter().any(is_public);
    match settings.address.ip().is_unspecified() {
        true if !is_public() => DhtRole::Client,
        true if !settings.is_chosen || settings.address == djdns_config::dht::USUAL => {
            DhtRole::ServerForDjdns
        }
        _ => DhtRole::Server,
    }
}
