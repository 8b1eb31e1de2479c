//! A simulated node: a real node on an in-memory disk, with its sync engine.

mod exchange;
pub(crate) mod late;
pub(crate) mod watch;

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    net::{Ipv4Addr, SocketAddr},
    path::Path,
    sync::{
        Arc, Mutex,
        atomic::{AtomicI64, AtomicU64, Ordering},
    },
    time::Duration,
};

use djdns_api::problem::{ProblemKind, StorageProblem};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    util::mutex::lock,
};
use djdns_beacon::Beacon;
use djdns_node::{Node, env::Environment};
use djdns_store::{
    Notice,
    fake::{Bytes, FakeDisk, Names, Survival},
};
use djdns_sync::{Book, Replica, RequestId, SyncEngine};

use self::{late::LateMessages, watch::VoteRuleChecker};
use super::{byzantine::ByzantineBehaviour, people::SIMULATION_START_TIME};

pub(crate) const DATA_DIR: &str = "/data";
const PORT: u16 = 31415;
/// Lifetime of its beacon, which is renewed after half of that time (choice: longer than most scenarios).
const BEACON_LIFETIME: Duration = Duration::from_hours(60 * 24);

/// A node of the simulation.
pub(crate) struct SimulatedNode {
    pub name: String,
    /// The plan in the scenario that created it.
    pub plan: String,
    pub people: Vec<String>,
    pub address: SocketAddr,
    pub is_reachable: bool,
    pub is_honest: bool,
    pub deception: ByzantineBehaviour,
    /// `None` while it is stopped.
    pub node: Option<Arc<Node>>,
    pub machine: SyncEngine,
    /// Number of starts and stops. Messages to an earlier run are dropped.
    pub life: u32,
    pub disk: FakeDisk,
    pub key: PublicKey,
    /// The address book, which survives restarts.
    pub book: Book,
    pub connected: BTreeSet<PublicKey>,
    /// Statements that it acknowledged to participants, by page.
    pub acknowledged: BTreeMap<Id, BTreeSet<Id>>,
    /// The highest seal of each page that it has served.
    pub highest: BTreeMap<Id, u64>,
    /// Time of the pending wake-up.
    pub waking: Option<u64>,
    pub late: LateMessages,
    pub watch: RefCell<VoteRuleChecker>,
    /// The peer of each unanswered request about the rounds.
    asked_for_rounds: BTreeMap<RequestId, PublicKey>,
    /// Changed pages that were not processed yet.
    changed: Arc<Mutex<BTreeSet<Id>>>,
    clock: SkewedClock,
    seed: u64,
}

/// The virtual clock with the error of this node.
#[derive(Clone)]
struct SkewedClock {
    ticks: Arc<AtomicU64>,
    /// Seconds by which the clock is ahead.
    skew: Arc<AtomicI64>,
}

impl SkewedClock {
    fn milliseconds(&self) -> u64 {
        let now = SIMULATION_START_TIME * 1000 + self.ticks.load(Ordering::Relaxed);
        now.saturating_add_signed(self.skew.load(Ordering::Relaxed) * 1000)
    }
}

impl SimulatedNode {
    /// Creates a stopped node. Its address depends on `number`.
    pub(crate) fn new(
        name: &str,
        number: u32,
        ticks: &Arc<AtomicU64>,
        skew: i64,
        seed: u64,
    ) -> SimulatedNode {
        let address = Ipv4Addr::from(0x0a01_0000 + number);
        let secret = Arc::new(SecretKey::from_seed(&derive_key_seed(name, seed)));
        let key = secret.public();
        SimulatedNode {
            name: name.to_owned(),
            plan: name.to_owned(),
            people: Vec::new(),
            address: SocketAddr::from((address, PORT)),
            is_reachable: true,
            is_honest: true,
            deception: ByzantineBehaviour::new_honest(secret),
            node: None,
            machine: SyncEngine::new(key, seed, None),
            life: 0,
            disk: FakeDisk::new(),
            key,
            book: Book::new(key, seed),
            connected: BTreeSet::new(),
            acknowledged: BTreeMap::new(),
            highest: BTreeMap::new(),
            waking: None,
            late: LateMessages::default(),
            watch: RefCell::new(VoteRuleChecker::new(key)),
            asked_for_rounds: BTreeMap::new(),
            changed: Arc::default(),
            clock: SkewedClock { ticks: ticks.clone(), skew: Arc::new(AtomicI64::new(skew)) },
            seed,
        }
    }

    /// The environment of the node, with this disk.
    fn environment(&self, disk: &FakeDisk) -> Environment {
        let clock = self.clock.clone();
        let name = self.name.clone();
        let seed = self.seed;
        let ticks = clock.ticks.clone();
        let drawn = AtomicU64::new(u64::from(self.life) << 32);
        Environment {
            disk: Arc::new(disk.clone()),
            milliseconds: Arc::new(move || clock.milliseconds()),
            ticks: Arc::new(move || ticks.load(Ordering::Relaxed)),
            random: Arc::new(move || match drawn.fetch_add(1, Ordering::Relaxed) {
                0 => derive_key_seed(&name, seed),
                n => {
                    let seed = seed.to_be_bytes();
                    *Id::hash(&[b"random", &seed, name.as_bytes(), &n.to_be_bytes()]).as_bytes()
                }
            }),
            demonstration: false,
            ends_with_process: false,
            features: djdns_base::features::FeatureList::EMPTY,
        }
    }

    /// Opens the node on a disk.
    fn open_node(&self, disk: &FakeDisk) -> Result<Arc<Node>, String> {
        let environment = self.environment(disk);
        let node =
            Node::open_in(environment, Path::new(DATA_DIR), "the simulation", &mut |_, _, _| {});
        let node = node.map_err(|error| format!("{}: {error:#}", self.name))?;
        invariant_logs_are_whole(&self.name, &node)?;
        match node.key() == self.key {
            true => Ok(node),
            false => Err(format!("the key of node {} changed when the node started", self.name)),
        }
    }

    /// The node as it would start from a copy of its disk.
    ///
    /// # Errors
    /// Why it does not start, or starts with damage.
    pub(crate) fn open_from_disk_copy(&self) -> Result<Arc<Node>, String> {
        self.open_node(&self.disk.reboot(Survival { bytes: Bytes::Kept, names: Names::Kept }))
    }

    /// Checks every state that the crashed disk may have: the node has to start from it without losing data.
    ///
    /// # Errors
    /// The state in which that fails.
    pub(crate) fn check_crash_recovery(&self) -> Result<(), String> {
        for survival in Survival::all() {
            let found = self.open_node(&self.disk.reboot(survival));
            let kept = found.and_then(|node| invariant_nothing_acknowledged_is_lost(self, &node));
            kept.map_err(|why| format!("{why} (after a crash that left {survival:?})"))?;
        }
        Ok(())
    }

    /// Starts the node.
    ///
    /// # Errors
    /// Why it failed, as a sentence.
    pub(crate) fn start(&mut self) -> Result<(), String> {
        let node = self.open_node(&self.disk)?;
        let changed = self.changed.clone();
        node.on_change(Box::new(move |page| {
            lock(&changed).insert(*page);
        }));
        self.watch.get_mut().on_node_start(&node, &self.disk);
        self.asked_for_rounds.clear();
        self.node = Some(node);
        let book = std::mem::replace(&mut self.book, Book::new(self.key, self.seed));
        let chance = self.seed ^ (u64::from(self.life) << 40);
        self.machine =
            SyncEngine::with_book(self.key, chance ^ self.random_seed(), self.beacon(), book);
        self.life += 1;
        self.waking = None;
        Ok(())
    }

    /// Moves the clock by this many seconds.
    pub(crate) fn shift_clock(&self, seconds: i64) {
        self.clock.skew.fetch_add(seconds, Ordering::Relaxed);
    }

    /// Clears the address book.
    pub(crate) fn clear_address_book(&mut self) {
        self.book = Book::new(self.key, self.seed);
    }

    /// Stops the node. With `survival` its disk keeps only what a crash would leave.
    pub(crate) fn stop(&mut self, survival: Option<Survival>) {
        self.node = None;
        self.book = self.machine.book().clone();
        self.life += 1;
        self.connected.clear();
        if let Some(survival) = survival {
            self.disk = self.disk.reboot(survival);
        }
    }

    /// A number that makes its random choices differ from those of other nodes.
    fn random_seed(&self) -> u64 {
        match self.address.ip() {
            std::net::IpAddr::V4(address) => u64::from(u32::from(address)),
            std::net::IpAddr::V6(_) => 0,
        }
    }

    /// Its signed beacon.
    pub(crate) fn beacon(&self) -> Option<Beacon> {
        let key = SecretKey::from_seed(&derive_key_seed(&self.name, self.seed));
        let elapsed = self.clock.ticks.load(Ordering::Relaxed) / 1000;
        let renewed = elapsed - elapsed % (BEACON_LIFETIME.as_secs() / 2);
        Beacon::sign(
            &key,
            &[self.address],
            SIMULATION_START_TIME + renewed + BEACON_LIFETIME.as_secs(),
        )
        .ok()
    }

    /// Returns the pages that have changed since the last call.
    pub(crate) fn take_changed_pages(&self) -> BTreeSet<Id> {
        std::mem::take(&mut *lock(&self.changed))
    }
}

/// The first random value of a node, which becomes its key.
fn derive_key_seed(name: &str, seed: u64) -> [u8; 32] {
    // The key does not depend on the seed, so that beacons in pages stay valid.
    let _ = seed;
    *Id::hash(&[b"djdns/world/node/", name.as_bytes()]).as_bytes()
}

/// Each step of an honest node keeps the rules of the rounds.
///
/// # Errors
/// The first rule that it has broken.
pub(crate) fn invariant_steps_keep_the_rules(member: &SimulatedNode) -> Result<(), String> {
    let watch = member.watch.borrow();
    watch.first_violation().map_or(Ok(()), |violation| Err(format!("{} {violation}", member.name)))
}

/// No crash and no peer damages a log. A repair would hide that from the other invariants.
///
/// # Errors
/// The damage that a node found at its start.
pub(crate) fn invariant_logs_are_whole(name: &str, node: &Node) -> Result<(), String> {
    let damaged = node.damaged().into_iter().map(|damage| damage.sentence);
    let has_gaps = |id: &Id| !node.statements_missing_for_repair(id).is_empty();
    let gaps = Replica::pages(node).into_iter().filter(has_gaps);
    let gaps =
        gaps.map(|id| format!("the log of page {id} is missing statements that its seals list"));
    // A crash may leave a torn end, a leftover or an outdated index. The store mends these, and nothing is lost.
    let is_damage = |kind: &ProblemKind| match kind {
        ProblemKind::Storage(StorageProblem::Logs(notice)) => {
            matches!(notice, Notice::Damaged { .. })
        }
        _ => true,
    };
    let repaired = node.damage_problems().into_iter().filter(|problem| is_damage(&problem.kind));
    let repairs =
        node.repair_problems().into_iter().chain(repaired).map(|problem| problem.to_string());
    let mut faults = damaged.chain(repairs).chain(gaps);
    faults.next().map_or(Ok(()), |fault| Err(format!("{name} starts with damage: {fault}")))
}

/// Acknowledged statements and served heights survive crashes and restarts.
///
/// # Errors
/// The change that was lost.
pub(crate) fn invariant_nothing_acknowledged_is_lost(
    member: &SimulatedNode,
    node: &Node,
) -> Result<(), String> {
    for (page, statements) in &member.acknowledged {
        for id in statements {
            if node.stored(page, id).is_none() {
                return Err(format!(
                    "node {} lost statement {id}, which it had acknowledged",
                    member.name
                ));
            }
        }
    }
    for (page, highest) in &member.highest {
        let height = node.page(page).map(|page| page.page().height());
        if height < Some(*highest) {
            return Err(format!(
                "node {} lost seals: it is at height {height:?}, but had reached {highest}",
                member.name
            ));
        }
    }
    Ok(())
}
