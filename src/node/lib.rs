//! The pages of one data directory: their logs, the seals that this node signs, and the view that DNS serves.
//!
//! It opens no connection, answers no call, and never has an identity key.
//!
//! Every change takes one path: it is checked on a copy of the page's state, appended to the log
//! and synced, and only then shown. If a step fails, the copy is dropped and nothing has changed.
//! DNS queries read the view and never wait for a change.

#![warn(clippy::unwrap_used, unreachable_pub)]

use std::{
    collections::BTreeMap,
    mem,
    mem::ManuallyDrop,
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, MutexGuard, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use alarm::{SealWakeSignal, StateGuard};
use anchors::Anchors;
use arc_swap::ArcSwap;
use bytes::Bytes;
use djdns_api::{
    error::{files::describe_chain, seal::SealError},
    failure::Failure,
    problem::{Problem, StorageProblem},
};
use djdns_base::{
    features::FeatureList,
    id::Id,
    key::{KnownKeys, PublicKey, SecretKey},
    limits::PAGES_MEMORY_MAX,
    time::{Tick, Timestamp, to_millis},
    util::{extensions::Extensions, mutex::lock, opaque::OpaqueBox},
};
use djdns_beacon::BeaconCache;
use djdns_dns::{Trouble, View};
use djdns_governance::{Governance, statement::Statement};
use djdns_os::clock;
use djdns_page::name::Owner;
use djdns_store::{Notice, Record, Store, StoreError, files};
use env::Environment;
use follow_policy::FollowPolicies;
use load::PendingLoads;
use log::read_ahead::{CheckpointPrefetcher, Checkpoints};
use petitions::{inbox::Inboxes, outbox::Outboxes};
use publish::{built, with_entries, with_page};
use retention::last_queried::LastQueryTimes;
use seal_time::ClockState;
use sealing::startup_delay::StartupDelay;
use state::NodeState;

mod add_page;
pub mod addresses;
mod alarm;
pub mod anchors;
mod announced;
mod append_seal;
mod changes;
mod content_store;
mod copied_home;
mod demo_lifetime;
pub mod dht_memory;
mod directory;
mod doubts;
mod entry_index;
pub mod env;
pub mod export_snapshot;
pub mod flow;
pub mod follow_policy;
pub mod follower;
pub mod freshness;
pub mod history;
pub mod hooks;
pub mod import;
pub mod install_snapshot;
pub mod key;
pub mod known_seals;
mod last_heard;
mod late;
pub mod light;
pub mod limits;
pub mod links;
mod listened;
pub mod liveness;
mod load;
pub mod log;
pub mod memory;
pub mod name_keys;
pub mod name_path;
mod name_source;
mod open;
mod own_nodes;
pub mod page_index;
mod partial_state;
pub mod petitions;
pub mod predecessors;
pub mod publish;
pub mod records;
pub mod recovery;
mod remote;
mod remove_page;
mod reported_parents;
pub mod retention;
mod role;
pub mod root_names;
mod seal_clock;
mod seal_time;
pub mod sealing;
pub mod select;
pub mod side_effects;
mod space;
pub mod state;
mod stored_files;
pub mod submit;
pub mod successors;
mod task_failures;
pub mod testing;
pub mod transferred;
mod unconfirmed;
pub mod verify;
pub mod visit;
mod watchlists;
mod window;

pub(crate) use add_page::check_no_demonstration;
pub use name_path::pages_towards;
pub(crate) use open::ReopenError;

/// Reports progress of long work: a label, the amount done, the total.
pub type Progress<'a> = &'a mut dyn FnMut(&str, u64, u64);

/// The pages of one data directory.
pub struct Node {
    pub data_dir: PathBuf,
    pub store: OpaqueBox<Store>,
    pub env: Environment,
    /// Bytes of memory for all pages, if there is a limit.
    memory_max: Option<u64>,
    /// The node key, which signs seals (P4).
    pub key: SecretKey,
    /// When the node was opened, by [`clock::boot_clock_now`].
    started: Tick,
    clock: ClockState,
    /// Keeps pages from being sealed right after a start (S5).
    startup_delay: Mutex<StartupDelay>,
    /// Whether `key` is the node's own, and no random replacement for an unusable one.
    has_key: bool,
    /// Pages whose log had a torn end at the start, with the message about it.
    cut: BTreeMap<Id, Notice>,
    /// Not freed where the node lives as long as its process: a million names take a second. The
    /// store is dropped, so that its index is flushed.
    state: OpaqueBox<Mutex<ManuallyDrop<NodeState>>>,
    /// Wakes the thread that seals.
    pub alarm: SealWakeSignal,
    /// Wakes the clients that wait for a change.
    pub change_counter: Arc<changes::ChangeCounter>,
    /// The served view. Replaced only while `state` is locked, so that no change of it is lost.
    pub view: OpaqueBox<ManuallyDrop<Arc<ArcSwap<View>>>>,
    /// Whether `view` is built. Its readers must not lock `state`, which is held while a change is synced.
    has_view: AtomicBool,
    /// Petitions to pages that this node hosts. Lock it before `state`, never after.
    pub(crate) inboxes: OpaqueBox<Inboxes>,
    /// Petitions to pages that other nodes host. Lock it like `inboxes`, and after them.
    pub outboxes: OpaqueBox<Outboxes>,
    /// Keys of participants with admitted statements since the start.
    known_keys: Mutex<Arc<KnownKeys>>,
    /// Called when a page has changed.
    listener: OnceLock<Listener>,
    /// Called when a page has changed or was removed, for secondaries.
    secondaries: OnceLock<Listener>,
    /// How each page is followed (N8).
    pub follow_policies: FollowPolicies,
    /// The files of light copies (N12).
    pub light: OpaqueBox<light::LightCopyDiskState>,
    pub extensions: Extensions,
    content_store: OpaqueBox<content_store::LazyContentStore>,
    announced: announced::AnnounceSettings,
    predecessors: predecessors::PredecessorCache,
    name_keys: name_keys::NameKeyCache,
    pub follower: follower::AddressFollower,
    addresses: addresses::AddressCache,
    subpages: retention::subpages::RetainedSubpages,
    trees: retention::trees::FollowedTrees,
    reported_parents: reported_parents::ReportedParents,
    successors: successors::SuccessorState,
    own_nodes: Mutex<own_nodes::OwnNodesCache>,
    watchlists: watchlists::Watchlists,
    dht_memory: dht_memory::DhtMemoryCache,
    unconfirmed: unconfirmed::UnconfirmedAccess,
    /// Pages that are answered from an image while their log is not read yet.
    pub loading: PendingLoads,
    /// Checkpoints that were read at the start, until their pages are loaded.
    pub checkpoints: OpaqueBox<Mutex<Checkpoints>>,
    /// When each page that was fetched for queries was queried last.
    last_queried: Mutex<LastQueryTimes>,
    /// Verified beacons of pages. Lock nothing else while this is locked.
    verified: Mutex<BeaconCache>,
    /// The results of lookups in the logs. Lock nothing else while this is locked.
    log_lookups: OpaqueBox<Mutex<log::lookups::LogLookupCache>>,
    /// When the node was opened, in milliseconds of the monotonic clock.
    pub opened_at: Tick,
}

/// How much is read when a data directory is opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoadMode {
    /// Every log is read.
    Whole,
    /// Pages with an image are shown from it, and their logs are read later.
    ByImages,
}

/// Receives the id of a changed page. The node is locked meanwhile, so it must not call the node.
pub(crate) type Listener = Box<dyn Fn(&Id) + Send + Sync>;

/// Something that the node has found in its data directory.
pub struct NodeNotice {
    /// The page that it is about, if any.
    pub page: Option<Id>,
    pub problem: Problem,
}

impl From<StorageProblem> for NodeNotice {
    fn from(problem: StorageProblem) -> NodeNotice {
        NodeNotice { page: None, problem: problem.into() }
    }
}

impl NodeNotice {
    fn from_store_notice(notice: &Notice) -> NodeNotice {
        let page = match notice {
            Notice::TornTail { page, .. } | Notice::Damaged { page, .. } => Some(*page),
            _ => None,
        };
        NodeNotice { page, problem: StorageProblem::Logs(notice.clone()).into() }
    }
}

impl Node {
    /// Opens a data directory, and creates it if there is none. An empty one gets the
    /// demonstration. `holder` names this process to another one that tries to open the directory.
    ///
    /// # Errors
    /// When another process holds the directory, or the disk fails.
    pub fn open(
        features: FeatureList,
        data_dir: &Path,
        holder: &str,
        progress: Progress,
    ) -> anyhow::Result<Arc<Node>> {
        clock::check_clock()?;
        Node::open_in(Environment::real(features), data_dir, holder, progress)
    }

    /// [`Node::open`] for a daemon: pages with an image are shown from it at once. Their logs are
    /// read by [`Node::finish_loading`]; until then these pages are answered and cannot be changed.
    ///
    /// # Errors
    /// As [`Node::open`].
    pub fn open_to_serve(
        features: FeatureList,
        data_dir: &Path,
        holder: &str,
        progress: Progress,
    ) -> anyhow::Result<Arc<Node>> {
        clock::check_clock()?;
        let env = Environment::real(features);
        Node::open_with_mode(env, data_dir, holder, LoadMode::ByImages, PAGES_MEMORY_MAX, progress)
    }

    /// [`Node::open`] with the given clock, randomness and disk.
    ///
    /// # Errors
    /// As [`Node::open`].
    pub fn open_in(
        env: Environment,
        data_dir: &Path,
        holder: &str,
        progress: Progress,
    ) -> anyhow::Result<Arc<Node>> {
        Node::open_with_mode(env, data_dir, holder, LoadMode::Whole, PAGES_MEMORY_MAX, progress)
    }

    pub fn open_with_mode(
        env: Environment,
        data_dir: &Path,
        holder: &str,
        opening: LoadMode,
        memory_max: Option<u64>,
        progress: Progress,
    ) -> anyhow::Result<Arc<Node>> {
        let disk = env.disk.clone();
        let mut images = BTreeMap::new();
        let by_images = matches!(opening, LoadMode::ByImages);
        let mut read_ahead = None;
        let mut takes =
            |page: &Id, octets: Bytes| load::load_page_image(&mut images, page, &octets);
        let (store, notices) = Store::open_with(
            disk.clone(),
            data_dir,
            holder,
            if by_images { Some(&mut takes) } else { None },
            &mut || {
                // With a memory limit, the pages are read one by one.
                if memory_max.is_none() {
                    read_ahead = CheckpointPrefetcher::begin(disk.clone(), data_dir, by_images);
                }
            },
            &mut |at| progress("checking logs", at.done_bytes, at.total_bytes),
        )?;
        let cut = notices.iter().filter_map(|notice| match notice {
            Notice::TornTail { page, .. } => Some((*page, notice.clone())),
            _ => None,
        });
        let cut = cut.collect();
        // `Node::mark_damaged` reports a damaged page with its name.
        let is_other = |notice: &&Notice| !matches!(notice, Notice::Damaged { .. });
        let mut notices: Vec<NodeNotice> =
            notices.iter().filter(is_other).map(NodeNotice::from_store_notice).collect();
        notices.extend(
            store.check_files().into_iter().map(StorageProblem::File).map(NodeNotice::from),
        );
        store.migrate(&hooks::list_migration_steps(env.features));
        let anchors_bytes = store.load(files::ANCHORS);
        let anchors = match anchors::parse_anchors(&anchors_bytes) {
            Ok(anchors) => anchors,
            Err(_) => {
                store.quarantine_file(files::ANCHORS)?;
                Anchors::new()
            }
        };
        let (policies, damaged) = FollowPolicies::load(&store)?;
        notices.extend(damaged.map(NodeNotice::from));
        let opened_at = Tick((env.ticks)());
        let (last_queried, damaged) = LastQueryTimes::open(&store, opened_at);
        notices.extend(damaged.map(NodeNotice::from));
        let (seal_clock, damaged) = seal_time::load_seal_clock(&store, &env);
        notices.extend(damaged.map(NodeNotice::from));
        let extensions = Extensions::default();
        for feature in env.features.parts::<dyn hooks::NodeFeature>() {
            feature.open_state(&store, &extensions);
        }
        let unconfirmed = unconfirmed::UnconfirmedAccess::load(&store);
        // Only sealing needs the key. No participant names a replacement, so it signs nothing.
        let (key, has_key) = match key::load_or_create(&env, data_dir) {
            Ok(key) => (key, true),
            Err(error) if error.is::<SealError>() || store.is_read_only() => {
                notices.push(StorageProblem::NoNodeKey { cause: error.to_string() }.into());
                (SecretKey::from_seed(&(env.random)()), false)
            }
            Err(error) => return Err(error),
        };
        // The inventory learns of a new key.
        notices.extend(
            store.check_files().into_iter().map(StorageProblem::File).map(NodeNotice::from),
        );
        let view = View::new().with_lost_anchors(store.is_file_lost(files::ANCHORS));
        let loading = PendingLoads::new(images.keys().copied());
        let mut state = NodeState {
            anchors,
            notices,
            history: history::settings::HistorySettings::open(&store),
            known_seals: known_seals::table::KnownSealTable::open(&store),
            ..NodeState::default()
        };
        images.into_iter().for_each(|(id, image)| state.entry_or_default(&id).image = Some(image));
        let node = Arc::new(Node {
            data_dir: data_dir.to_owned(),
            key,
            has_key,
            cut,
            started: clock::boot_clock_now(),
            clock: ClockState::new(seal_clock, &env),
            startup_delay: Mutex::default(),
            store: OpaqueBox::new(store),
            env,
            memory_max,
            state: OpaqueBox::new(Mutex::new(ManuallyDrop::new(state))),
            alarm: SealWakeSignal::default(),
            change_counter: Arc::default(),
            view: OpaqueBox::new(ManuallyDrop::new(Arc::new(ArcSwap::from_pointee(view)))),
            has_view: AtomicBool::new(false),
            inboxes: OpaqueBox::default(),
            outboxes: OpaqueBox::default(),
            known_keys: Mutex::default(),
            listener: OnceLock::new(),
            secondaries: OnceLock::new(),
            follow_policies: policies,
            light: OpaqueBox::default(),
            announced: announced::AnnounceSettings::default(),
            predecessors: predecessors::PredecessorCache::default(),
            name_keys: name_keys::NameKeyCache::default(),
            follower: follower::AddressFollower::default(),
            addresses: addresses::AddressCache::default(),
            subpages: retention::subpages::RetainedSubpages::default(),
            trees: retention::trees::FollowedTrees::default(),
            reported_parents: reported_parents::ReportedParents::default(),
            successors: successors::SuccessorState::default(),
            own_nodes: Mutex::default(),
            watchlists: watchlists::Watchlists::default(),
            dht_memory: dht_memory::DhtMemoryCache::default(),
            unconfirmed,
            extensions,
            content_store: OpaqueBox::default(),
            loading,
            checkpoints: OpaqueBox::new(Mutex::new(
                read_ahead.map_or_default(CheckpointPrefetcher::finish),
            )),
            last_queried: Mutex::new(last_queried),
            verified: Mutex::default(),
            log_lookups: OpaqueBox::default(),
            opened_at,
        });
        node.load_doubts()?;
        node.load_light_copies();
        node.load_pages(progress)?;
        node.close_unconfirmed_access();
        // A damaged page does not take its checkpoint.
        lock(&node.checkpoints).clear();
        if node.env.demonstration
            && anchors_bytes.is_empty()
            && !node.store.is_file_lost(files::ANCHORS)
            && !node.has_real_use_begun()
            && node.is_fresh_data_directory()?
        {
            node.install_demonstration()?;
        }
        if !node.is_loading_demonstration() {
            node.stop_leftover_demonstration();
        }
        Ok(node)
    }

    /// The served view. It is built at the first call, since a command that founds or lists pages
    /// never needs it. Later calls wait for no change.
    pub fn view(&self) -> &Arc<ArcSwap<View>> {
        if self.has_view.load(Ordering::Acquire) {
            return &self.view;
        }

        let mut state = self.lock_state();
        if !state.is_shown {
            // The view has no pages yet, but may have settings for special names and allowed
            // top-level domains.
            let settings = View::clone(&self.view.load());
            let anchored = state
                .anchors
                .iter()
                .fold(settings, |view, (name, page)| view.with_anchor(name, *page));
            let now = self.timestamp();
            let copies = state.light.copies.values();
            let anchored = copies.fold(anchored, |view, copy| {
                light::update_view_with_copy(&view, &state.light, None, copy, now)
            });
            let view = state
                .stored_pages()
                .fold(anchored, |view, (_, page)| with_page(&view, built(page), page));
            let damaged =
                state.pages.iter().filter(|(_, page)| page.recovery.is_damaged_or_in_repair());
            let view = damaged.fold(view, |view, (id, _)| view.with_trouble(id, Trouble::Damaged));
            let images = state.pages.values_mut().filter_map(|page| page.image.take());
            let view = images.fold(view, |view, image| view.with_built(image));
            self.view.store(Arc::new(view));
            state.is_shown = true;
            for id in state.stored_pages().map(|(id, _)| *id).collect::<Vec<Id>>() {
                self.update_stale_status(&mut state, &id, now);
                self.mark_stale_if_unhealthy(&state, &id);
            }
        }
        self.has_view.store(true, Ordering::Release);
        &self.view
    }

    /// Calls `listener` for every page with new statements, a new seal or a fork; false if there is
    /// a listener already.
    pub fn on_change(&self, listener: Listener) -> bool {
        self.listener.set(listener).is_ok()
    }

    /// [`Node::on_change`] for secondaries, which also hear of removed pages.
    pub fn on_change_for_secondaries(&self, listener: Listener) -> bool {
        self.secondaries.set(listener).is_ok()
    }

    pub(crate) fn notify_change(&self, page: &Id) {
        self.watchlists.add(*page);
        if let Some(listener) = self.listener.get() {
            listener(page);
        }
        self.notify_secondaries(page);
        self.change_counter.increment();
    }

    pub(crate) fn notify_secondaries(&self, page: &Id) {
        if let Some(listener) = self.secondaries.get() {
            listener(page);
        }
    }

    /// Beacons of pages whose signatures were checked before.
    pub fn verified_beacons(&self) -> MutexGuard<'_, BeaconCache> {
        let mut verified = lock(&self.verified);
        verified.set_time(self.now());
        verified
    }

    /// Seconds since 1970 (UTC), by this node's clock.
    pub fn now(&self) -> u64 {
        self.env.now()
    }

    /// [`Node::now`] with its type.
    pub fn timestamp(&self) -> Timestamp {
        Timestamp(self.now())
    }

    /// When the node was opened, by the present clock. It may have been set since.
    pub fn started_at(&self) -> Timestamp {
        let age = to_millis(clock::boot_clock_now().since(self.started));
        Timestamp(self.milliseconds().saturating_sub(age) / 1000)
    }

    /// Milliseconds of the monotonic clock.
    pub fn tick(&self) -> Tick {
        Tick((self.env.ticks)())
    }

    /// The time since the node was opened.
    pub fn uptime(&self) -> Duration {
        self.tick().since(self.opened_at)
    }

    /// Milliseconds since 1970 (UTC), by this node's clock.
    pub fn milliseconds(&self) -> u64 {
        (self.env.milliseconds)()
    }

    /// The node's public key, which participants name for their seats.
    pub fn key(&self) -> PublicKey {
        self.key.public()
    }

    /// 32 unpredictable octets.
    pub fn random(&self) -> [u8; 32] {
        (self.env.random)()
    }

    /// Random bytes that distinguish the records of one log from the records of another log.
    pub fn new_log_nonce(&self) -> [u8; 8] {
        let [a, b, c, d, e, f, g, h, ..] = (self.env.random)();
        [a, b, c, d, e, f, g, h]
    }

    /// The data directory.
    pub fn data_dir(&self) -> &Path {
        &self.data_dir
    }

    pub fn lock_state(&self) -> StateGuard<'_> {
        // A panic while the state was locked leaves it whole: values are replaced, never edited.
        StateGuard::lock(&self.state, &self.alarm)
    }

    /// Adds a problem that stays until the node stops, and returns whether it is new.
    pub fn add_problem(&self, problem: impl Into<Problem>) -> bool {
        let problem = problem.into();
        let mut state = self.lock_state();
        let is_new = state.notices.iter().all(|notice| notice.problem != problem);
        state.notices.extend(is_new.then_some(NodeNotice { page: None, problem }));
        is_new
    }

    /// Messages for the operator.
    pub fn notices(&self) -> Vec<String> {
        self.lock_state().notices.iter().map(|notice| notice.problem.to_string()).collect()
    }

    /// [`Node::notices`] without those about damaged pages: a command that needs such a page
    /// reports it itself.
    pub fn notices_except_damage(&self) -> Vec<String> {
        let state = self.lock_state();
        let is_damage = |notice: &&NodeNotice| {
            notice
                .page
                .and_then(|page| state.pages.get(&page))
                .is_some_and(|page| page.recovery.is_damaged())
        };
        let notices = state.notices.iter().filter(|notice| !is_damage(notice));
        notices.map(|notice| notice.problem.to_string()).collect()
    }

    /// The notice about a torn end of the page's log, if it was cut at the start.
    pub(crate) fn torn_log_notice(&self, id: &Id) -> Option<Notice> {
        self.cut.get(id).cloned()
    }

    /// The key that participants name for their seats; none if the node's key is unusable.
    pub fn nameable_key(&self) -> Option<PublicKey> {
        self.has_key.then(|| self.key.public())
    }

    /// The trusted pages by name (T2).
    pub fn anchors(&self) -> Anchors {
        self.lock_state().anchors.clone()
    }

    /// All pages, in the order of their ids.
    pub fn pages(&self) -> Vec<Governance> {
        self.lock_state().stored_pages().map(|(_, page)| page.clone()).collect()
    }

    /// The page with this id.
    pub fn page(&self, id: &Id) -> Option<Governance> {
        self.lock_state().page(id).cloned()
    }

    pub(crate) fn cache_author_keys(&self, statements: &[Statement]) {
        let mut known = lock(&self.known_keys);
        let known = Arc::make_mut(&mut known);
        statements.iter().for_each(|statement| known.learn(statement.author()));
    }

    /// Keys of participants whose statements were admitted before.
    pub fn known_keys(&self) -> Arc<KnownKeys> {
        lock(&self.known_keys).clone()
    }

    /// Puts a stored page into the state, in place of its older version.
    pub(crate) fn put_page(&self, state: &mut NodeState, mut page: Governance) {
        let id = page.page().id();
        page.record_arrival_times(self.now(), &|operation| {
            petitions::requested::statement_stored_at(self, &id, operation)
        });

        state.directory.put(page.page().id(), page.page().name(), self.tick());
        self.watchlists.add(page.page().id());
        self.compare_log_with_journal(state, &page);
        state.history.record_log_growth(page.page().id());
        let held = state.entry_or_default(&page.page().id());
        held.sealing.on_page_changed(page.is_named(&self.key.public()));
        for feature in self.features() {
            feature.on_page_stored(self, state, &id, Some(&page));
        }
        let held = state.entry_or_default(&id);
        held.governance = Some(page);
        held.changed_at = self.timestamp();
        held.open_set = None;
        held.missing_parents = None;
    }

    /// Shows a stored page whose answers have changed at these owners.
    pub fn publish_changed_page(&self, state: &mut NodeState, page: Governance, changed: &[Owner]) {
        if state.is_shown {
            self.view.store(Arc::new(with_entries(&self.view.load(), &page, changed)));
        }
        let id = page.page().id();
        self.put_page(state, page);
        self.maintain_freshness(state, &id, self.timestamp());
        self.notify_change(&id);
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if !self.env.ends_with_process {
            drop(mem::take(&mut *self.lock_state()));
            self.view.store(Arc::new(View::new()));
        }
    }
}

pub(crate) fn statement_to_record(statement: &Statement) -> Record {
    Record { kind: statement.kind() as u8, id: statement.id(), bytes: statement.bytes().to_vec() }
}

/// An error of the store with its causes.
pub fn sentence(error: StoreError) -> Failure {
    Failure::refused(describe_chain(&error))
}
