//! Keeps the pages in sync: runs the sync engine, the network and discovery, and transfers content.
//!
//! It makes no decision of the sync protocol, and does not know the calls of clients.
//!
//! The network and discovery are tasks of the shared runtime, which does not answer DNS. The
//! [`SyncEngine`] has a thread, because it may wait for the disk. It receives
//! events as [`Input`] and its outputs are carried out here. All protocol decisions are made in
//! [`djdns_sync`].

#![warn(clippy::unwrap_used, unreachable_pub)]

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{SocketAddr, UdpSocket},
    sync::{Arc, Condvar, Mutex, MutexGuard, OnceLock, Weak, mpsc},
    thread::JoinHandle,
    time::Duration,
};

use arc_swap::{ArcSwap, ArcSwapOption};
use djdns_api::problem::PeerProblem;
use djdns_base::{
    id::Id,
    key::PublicKey,
    time::Moment,
    util::{extensions::Extensions, message::Message, mutex::lock, opaque::OpaqueBox},
};
use djdns_beacon::Beacon;
use djdns_config::{
    connections::ConnectionSettings,
    peers::{Contact, Lan},
};
use djdns_dns::{MissingPage, View};
use djdns_network::{Bounds, Network, NetworkError, upnp::Routers};
use djdns_node::{Node, retention::policy};
use djdns_os::{clock, interfaces::NetworkChanges, runtime::Spawner};
use djdns_sync::{
    Book, Event, Input, SharedPeerData, SyncEngine,
    limits::{CONNECTIONS_PER_ADDRESS, *},
};
use tokio::sync::Notify;

use crate::limits::*;

mod address_evidence;
mod audience;
mod call_pauses;
mod calling;
mod calls;
mod connections;
mod contacts;
pub mod content;
mod cut_off;
pub mod dht;
mod doorbell;
mod driver;
mod duplicate_key;
mod endorsements;
mod engine_request;
mod fetch;
pub mod genesis_lookup;
pub mod handle;
mod holders;
pub mod hooks;
mod introductions;
mod invitations;
mod known_peers;
mod last_heard;
mod light;
pub mod limits;
mod link_hosts;
mod local_beacon;
mod log_limiter;
mod memberships;
mod page_beacons;
mod parents;
mod partings;
pub mod petition_delivery;
mod petition_polls;
mod port_mapping;
mod port_search;
mod proofs;
mod public_address;
mod queue;
mod reach;
mod reachability;
mod refused_sends;
mod relay;
mod report;
mod requests;
mod retention;
mod routes;
mod search_log;
mod sightings;
pub mod sockets;
mod symmetric_router;
mod wanted;
mod web;

use duplicate_key::DuplicateKeyDetector;
pub use known_peers::load_address_book;
pub use log_limiter::Complaint;
use log_limiter::LogLimiter;
use partings::DisconnectTimes;
use queue::EngineQueue;
use sightings::DiscoveredNodes;
use wanted::{FetchReason, WantedPages};

/// Settings for peers.
pub struct PeersOptions {
    pub contacts: Vec<Contact>,
    /// Discovery on the local network.
    pub lan: Lan,
    /// Routers to ask for a port mapping. `None` asks none.
    pub port_mapping: Option<Routers>,
    /// Limits for pages that were fetched only for queries.
    pub asked_max: policy::RetentionLimits,
    /// The DHT. `None` leaves it out.
    pub dht: Option<dht::DhtSettings>,
}

/// The running sync engine, network and discovery. Their tasks end with the runtime, after [`PeersService::stop`].
pub struct PeersService {
    pub shared: Arc<PeersContext>,
    engine: Mutex<Option<(JoinHandle<()>, mpsc::Receiver<()>)>>,
}

/// State that all parts of the driver share.
pub struct PeersContext {
    /// A reference to itself, for background tasks.
    pub me: OpaqueBox<Weak<PeersContext>>,
    pub node: Arc<Node>,
    /// The DNS view of the pages, which is read without locking the node.
    view: OpaqueBox<Arc<ArcSwap<View>>>,
    pub queue: OpaqueBox<EngineQueue>,
    pub runtime: Spawner,
    network: OpaqueBox<OnceLock<Network>>,
    discovery: OpaqueBox<Mutex<Option<djdns_discovery::Discovery>>>,
    /// The port mapping on the router.
    mapping: OpaqueBox<Mutex<Option<port_mapping::PortMapping>>>,
    public_address: public_address::ConfiguredAddress,
    /// Notified when the addresses for the beacon may have changed.
    beacon_due: Notify,
    /// This node's own beacon.
    beacon: ArcSwapOption<Beacon>,
    /// Lock nothing else while this is locked.
    wanted: Mutex<WantedPages>,
    buckets: light::WantedBuckets,
    endorsement_rounds: endorsements::EndorsementRequestRounds,
    genesis_lookups: Mutex<genesis_lookup::GenesisLookups>,
    sightings: Mutex<DiscoveredNodes>,
    partings: Mutex<DisconnectTimes>,
    /// When [`PeersContext::connect_by_key`] last failed for each node.
    failed_calls: Mutex<DisconnectTimes>,
    contacts: Mutex<Vec<Contact>>,
    /// Data of the sync engine that answers to peers need.
    handed: ArcSwap<SharedPeerData>,
    /// Peers that lied provably. Their connections are refused.
    liars: Mutex<BTreeSet<PublicKey>>,
    pub transfers: OpaqueBox<content::ContentTransfers>,
    pub extensions: Extensions,
    pub introductions: OpaqueBox<introductions::IntroductionState>,
    memberships: memberships::MembershipQueryLimiter,
    dht: OpaqueBox<dht::DhtService>,
    doorbell: OpaqueBox<doorbell::DoorbellState>,
    searches: OpaqueBox<Mutex<djdns_discovery::port_search::PortSearches>>,
    outside: OpaqueBox<reachability::ReachabilityTracker>,
    pub log_limiter: LogLimiter,
    duplicates: Mutex<DuplicateKeyDetector>,
    reported: OpaqueBox<SharedEngineStatus>,
    /// Wakes the check whether all pages fit.
    page_added: Notify,
    /// Wakes the upkeep of relaying.
    peer_joined: Notify,
    changed_pages: petition_delivery::ChangedPages,
    parent_reports: parents::ParentReports,
    proof_tasks: proofs::ProofTasks,
    /// Wakes the selection of wanted pages.
    selection_due: Notify,
    web: OpaqueBox<web::WebStreamState>,
    settings: ConnectionSettings,
    call_pauses: Mutex<call_pauses::DialBackoffs>,
    /// Wakes the queries that wait for a page.
    arrived: Notify,
}

/// Facts reported by the sync engine, with a condition variable for changes.
#[derive(Default)]
struct SharedEngineStatus {
    facts: Mutex<EngineStatus>,
    changed: Condvar,
}

#[derive(Clone, Debug, Default)]
struct EngineStatus {
    /// Why a wanted page cannot be fetched.
    given_up: BTreeMap<Id, String>,
    /// Why a page is not in sync.
    stuck: BTreeMap<Id, Message>,
    /// The difference of this clock from those of most peers, in seconds.
    clock_off: Option<i64>,
    /// Problems of discovery.
    problems: Vec<PeerProblem>,
}

impl PeersService {
    /// Starts the network, discovery and the sync engine. `known`: peers from earlier runs.
    ///
    /// # Errors
    /// When no thread can be started, or the network cannot be opened.
    pub fn start(
        runtime: &Spawner,
        node: &Arc<Node>,
        sockets: Vec<UdpSocket>,
        known: Book,
        mut options: PeersOptions,
        settings: ConnectionSettings,
        network_changes: NetworkChanges,
    ) -> Result<Arc<PeersService>, NetworkError> {
        if !settings.has_udp() {
            options = PeersOptions { lan: Lan::Off, port_mapping: None, dht: None, ..options };
        }

        let shared = Arc::new_cyclic(|me| PeersContext {
            me: OpaqueBox::new(me.clone()),
            node: node.clone(),
            view: OpaqueBox::new(node.view().clone()),
            queue: OpaqueBox::default(),
            runtime: runtime.clone(),
            network: OpaqueBox::default(),
            discovery: OpaqueBox::default(),
            mapping: OpaqueBox::default(),
            public_address: public_address::ConfiguredAddress::default(),
            beacon_due: Notify::new(),
            beacon: ArcSwapOption::empty(),
            wanted: Mutex::default(),
            buckets: light::WantedBuckets::default(),
            endorsement_rounds: endorsements::EndorsementRequestRounds::default(),
            genesis_lookups: Mutex::default(),
            sightings: Mutex::default(),
            partings: Mutex::default(),
            failed_calls: Mutex::default(),
            contacts: Mutex::default(),
            handed: ArcSwap::default(),
            liars: Mutex::default(),
            transfers: OpaqueBox::default(),
            extensions: Extensions::default(),
            introductions: OpaqueBox::default(),
            memberships: memberships::MembershipQueryLimiter::default(),
            dht: OpaqueBox::new(dht::DhtService::new(options.dht.take())),
            doorbell: OpaqueBox::default(),
            searches: OpaqueBox::default(),
            outside: OpaqueBox::default(),
            log_limiter: LogLimiter::default(),
            duplicates: Mutex::default(),
            reported: OpaqueBox::default(),
            page_added: Notify::new(),
            peer_joined: Notify::new(),
            changed_pages: petition_delivery::ChangedPages::default(),
            parent_reports: parents::ParentReports::default(),
            proof_tasks: proofs::ProofTasks::default(),
            selection_due: Notify::new(),
            web: OpaqueBox::default(),
            settings,
            call_pauses: Mutex::default(),
            arrived: Notify::new(),
        });
        let network = {
            let _inside = runtime.enter();
            let options = djdns_network::Options {
                key: node.key.clone(),
                listen: Vec::new(),
                sockets,
                ticks: clock::ticks,
                bounds: Bounds { per_address: CONNECTIONS_PER_ADDRESS, ..Bounds::default() },
                features: node.feature_list(),
            };
            Network::open(options, Arc::new(connections::PeerConnectionHandler(shared.clone())))?
        };
        for feature in hooks::features(node) {
            feature.accept_streams(node, &network);
        }
        let _ = shared.network.set(network);
        let changed = shared.clone();
        node.on_change(Box::new(move |page| changed.queue.push_page_change(*page)));
        let followed = shared.clone();
        node.follow_policies.listen(move |page, _| {
            followed.queue.push_unlimited(queue::EngineJob::PolicyChanged(*page));
            followed.dht.wake();
        });
        lock(&shared.contacts).clone_from(&options.contacts);
        // Before the first call, whose packets depend on whether the DHT is in use (D8).
        shared.start_dht();
        shared.init_beacon();
        let engine = driver::spawn_engine_thread(&shared, known)?;
        shared.fetch_missing_trusted_pages();
        shared.clone().start_background_tasks(options, network_changes);
        Ok(Arc::new(PeersService { shared, engine: Mutex::new(Some(engine)) }))
    }

    /// Closes all connections and saves the known peers. Takes a few seconds at most.
    pub fn stop(&self) {
        let shared = &self.shared;
        drop(lock(&shared.discovery).take());
        shared.queue.stop();
        let Some((thread, ended)) = lock(&self.engine).take() else { return };
        // A write that is still running ends completely or has no effect, as after a crash.
        if ended.recv_timeout(PEERS_FAREWELL) != Err(mpsc::RecvTimeoutError::Timeout) {
            let _ = thread.join();
        }
        let mapping = lock(&shared.mapping).take();
        if let Some(running) = mapping {
            shared.runtime.block_on(running.mapping.give_back());
        }
        if let Some(network) = shared.network.get() {
            shared.runtime.block_on(network.shutdown());
        }
        shared.node.save_query_times(true);
    }

    /// This node's beacon, if it has one.
    pub fn beacon(&self) -> Option<Beacon> {
        self.shared.own_beacon()
    }

    /// Replaces the configured peers and connects to them. Connections that exist stay open.
    pub fn set_contacts(&self, contacts: Vec<Contact>) {
        self.shared.set_contacts(contacts);
    }
}

impl PeersContext {
    /// Starts all background tasks besides the sync engine.
    fn start_background_tasks(
        self: Arc<Self>,
        options: PeersOptions,
        network_changes: NetworkChanges,
    ) {
        self.set_contacts(options.contacts);
        let network = self.watch_network(network_changes);
        self.clone().start_lan_discovery(options.lan, &network);
        self.start_port_mapping(options.port_mapping);
        let renewing = self.clone();
        let calling = self.clone();
        let evicting = self.clone();
        self.runtime.spawn(self.clone().test_reachability());
        self.runtime.spawn(async move { renewing.maintain_beacon(network, options.lan).await });
        self.runtime.spawn(self.clone().resolve_public_address());
        self.runtime.spawn(async move { calling.refresh_contacts().await });
        self.runtime
            .spawn(async move { evicting.enforce_page_cache_limits(options.asked_max).await });
        let runtime = self.runtime.clone();
        for feature in hooks::features(&self.node) {
            feature.start_peer_tasks(&self);
        }
        runtime.spawn(self.clone().maintain_relaying());
        runtime.spawn(proofs::run_proof_scheduler(self.clone()));
        runtime.spawn(wanted::selection::run_selection_loop(self.clone()));
        runtime.spawn(last_heard::poll_last_seen_periodically(self.me.clone()));
        runtime.spawn(self.clone().poll_petitions());
        runtime.spawn(async move { self.deliver_petitions().await });
    }

    /// Requests every trusted page that is not stored here, and every page that damage has destroyed.
    fn fetch_missing_trusted_pages(&self) {
        for lacking in self.node.pages_to_refetch() {
            self.request_page_urgently(FetchReason::Chosen, lacking);
        }
        for copy in self
            .node
            .light_copies()
            .into_iter()
            .filter(|copy| self.node.light_choice(&copy.id()) == Some(false))
        {
            self.request_page_urgently(
                FetchReason::Chosen,
                MissingPage { page: copy.id(), name: copy.name },
            );
        }
        for (name, page) in self.node.anchors() {
            if self.node.page(&page).is_none() && !self.node.is_damaged(&page) {
                self.request_page_urgently(FetchReason::Chosen, MissingPage { page, name });
            }
        }
    }

    pub fn network(&self) -> Option<&Network> {
        self.network.get()
    }

    /// The connected peers.
    pub fn connected_peers(&self) -> Vec<djdns_network::PeerLook> {
        self.network().map_or_default(Network::peers)
    }

    /// The addresses on which this node listens for peers.
    pub fn listen_addresses(&self) -> Vec<SocketAddr> {
        self.network().map_or_default(Network::addresses)
    }

    /// Whether no peer is connected.
    fn has_no_peers(&self) -> bool {
        self.network().is_none_or(|network| network.peers().is_empty())
    }

    fn lock_wanted_pages(&self) -> MutexGuard<'_, WantedPages> {
        lock(&self.wanted)
    }

    /// Changes the wanted pages from outside the sync engine's thread.
    fn update_wanted_pages<T>(&self, change: impl FnOnce(&mut WantedPages) -> T) -> T {
        let mut wanted = self.lock_wanted_pages();
        let before = wanted.next_step_at();
        let result = change(&mut wanted);
        let is_due = wanted.next_step_at() != before;
        drop(wanted);

        if is_due {
            self.queue.push_input(Input::Wake);
        }
        result
    }

    /// Wants a page for a person.
    fn request_page_urgently(&self, reason: FetchReason, page: MissingPage) {
        self.update_wanted_pages(|wanted| {
            wanted.request_urgently(reason, reason.demand_for_page(page), clock::monotonic_now());
        });
    }

    /// Forgets why a page could not be fetched.
    fn clear_fetch_failure(&self, page: &Id) {
        self.update_engine_status(|facts| {
            facts.given_up.remove(page);
            facts.stuck.remove(page);
        });
    }

    /// Changes the reported facts and wakes their waiters.
    fn update_engine_status(&self, change: impl FnOnce(&mut EngineStatus)) {
        change(&mut lock(&self.reported.facts));
        self.reported.changed.notify_all();
    }

    fn engine_status(&self) -> EngineStatus {
        lock(&self.reported.facts).clone()
    }

    /// Runs a closure on the sync engine's thread, and waits for the result up to `time_limit`.
    fn query_engine<T: Send + 'static>(
        &self,
        time_limit: Duration,
        run: impl FnOnce(&mut SyncEngine) -> T + Send + 'static,
    ) -> Option<T> {
        let (sender, result) = mpsc::sync_channel(1);
        let queued = self.queue.try_push_closure(move |engine| {
            let _ = sender.send(run(engine));
        });
        queued.then(|| result.recv_timeout(time_limit).ok())?
    }

    /// Logs and records an event of the sync engine.
    fn record_engine_event(&self, event: Event) {
        match event {
            Event::Ready { page } => {
                tracing::info!(page = %page.short(), "page fetched");
                self.lock_wanted_pages().on_stored(&page);
                self.selection_due.notify_one();
                self.page_added.notify_one();
                self.clear_fetch_failure(&page);
            }
            Event::GaveUp { page, why } => {
                tracing::info!(page = %page.short(), "page cannot be fetched: {why}");
                self.lock_wanted_pages().on_failed(&page, clock::monotonic_now());
                self.selection_due.notify_one();
                self.update_engine_status(|facts| {
                    record_page_message(&mut facts.given_up, page, why);
                });
            }
            Event::Stuck { page, why } => {
                tracing::warn!(page = %page.short(), "page is not in sync: {}", why.to_text());
                self.update_engine_status(|facts| record_page_message(&mut facts.stuck, page, why));
            }
            Event::InStep { page } => self.update_engine_status(|facts| {
                facts.stuck.remove(&page);
            }),
            Event::Lied { peer, what } => {
                if let Some(count) = self.log_limiter.count_and_check(Complaint::FalseData) {
                    tracing::warn!(%peer, count, "peer sent provably false data: {what}");
                }
                let mut liars = lock(&self.liars);
                if liars.len() < BOOK_LIARS_MAX {
                    liars.insert(peer);
                }
            }
            Event::LetGo { peer, why } => {
                if let Some(count) = self.log_limiter.count_and_check(Complaint::RefusedPeer) {
                    tracing::warn!(%peer, count, "peer is refused for a while: {why}");
                }
            }
            Event::Forked { page } => {
                tracing::warn!(page = %page.short(), "the page has two histories");
            }
            Event::ClockOff { seconds, known } => {
                self.node.record_peer_clock_offset(known);
                let off = (seconds != 0).then_some(seconds);
                self.update_engine_status(|facts| facts.clock_off = off);
            }
        }
    }
}

/// Records a sentence about a page, for at most [`PEERS_FACTS_MAX`] pages.
fn record_page_message<M>(of: &mut BTreeMap<Id, M>, page: Id, why: M) {
    if of.len() < PEERS_FACTS_MAX || of.contains_key(&page) {
        of.insert(page, why);
    }
}

/// The current time, as the sync engine takes it.
fn current_moment() -> Moment {
    Moment { unix: clock::now(), ticks: clock::ticks() }
}
