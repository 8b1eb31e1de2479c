//! A network of sync engines in virtual time. Its cost for each message does not depend on the number of nodes.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BinaryHeap, HashMap},
    net::SocketAddr,
    rc::Rc,
};

use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    time::{Moment, to_millis},
};
use djdns_beacon::{Beacon, PeerSource, limits::BEACON_LIFE};
use djdns_discovery::limits::DOORBELL_POLL_INTERVAL;
use djdns_sync::{
    Book, Event, Input, NetworkFacts, Output, SharedPeerData, SourceReport, SyncEngine, answer,
    limits::{PACKET_BESIDE_BYTES, PACKET_BYTES, PEERS_ANSWER_MAX},
    message::{Address, Follow, Hello, Notice, Request, Standing, VERSION},
};

use super::{
    super::{people::SIMULATION_START_TIME, rng::SeededRng},
    page::{ChangeStage, HOST_COUNT, PrecomputedPage, SinglePageReplica},
};

/// One-way latency between two nodes, in ms: least and most (choice: within a city, and between continents).
const LATENCY_RANGE_MS: (u64, u64) = (5, 150);
/// Time after which a connection attempt to a wrong address fails, in ms (choice, as in the other simulations).
const CONNECT_TIMEOUT_MS: u64 = 3_000;
/// Time within which all nodes start, in ms (choice).
pub(crate) const START_WINDOW_MS: u64 = 60_000;
/// Random nodes that each one knows at first, as from the DHT (choice: one answer of it).
const INITIAL_KNOWN_NODES: usize = 8;
/// Different lists of beacons that withholding nodes hand out (choice).
const DECOY_BEACON_LISTS: usize = 64;

/// The bytes of a handshake with its search for the largest packet, and of a call without a response (as captured).
const HANDSHAKE_BYTES: u64 = 18_000;
const FAILED_CALL_BYTES: u64 = 2_500;
/// One of so many readers is not behind a router, as in `benches/readers.py`.
const READERS_PER_REACHABLE: usize = 10;

/// Messages of a node, and their bytes with packet headers.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct NodeTraffic {
    pub messages: u64,
    pub sent: u64,
    pub received: u64,
}

/// How the newest change reached a node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ChangeArrival {
    pub hops: u32,
    /// In ms of virtual time.
    pub at: u64,
}

/// One node.
pub(crate) struct ScaleNode {
    pub key: PublicKey,
    pub address: SocketAddr,
    pub beacon: Beacon,
    /// None: an attacker, which has an old state, hands out beacons of other attackers, and sends nothing new.
    pub engine: Option<SyncEngine>,
    pub replica: SinglePageReplica,
    /// Connected nodes, and whether this node opened the connection.
    pub links: BTreeMap<usize, bool>,
    pub arrival: Option<ChangeArrival>,
    /// All messages, and those about changes.
    pub all: NodeTraffic,
    pub changes: NodeTraffic,
    /// Announcements of a change that was here already.
    pub repeated: u64,
    /// Bytes of handshakes, keep-alives and discovery, in both directions.
    pub upkeep: u64,
    pub is_reachable: bool,
    wakes_at: u64,
}

impl ScaleNode {
    pub(crate) fn is_settled(&self) -> bool {
        self.engine.as_ref().is_some_and(SyncEngine::is_passive_reader)
    }

    /// Tells the engine what the daemon's driver would tell it.
    fn update_engine_like_driver(&mut self) {
        if let Some(engine) = &mut self.engine {
            engine.set_network_facts(NetworkFacts {
                is_reachable: self.is_reachable,
                ..NetworkFacts::default()
            });
        }
    }
}

enum ScaleEvent {
    Input(usize, Input),
    Wake(usize),
    Notice { from: usize, to: usize, notice: Vec<u8> },
    Request { from: usize, to: usize, ask: u64, request: Vec<u8> },
    Answered { from: usize, to: usize, ask: u64, answer: Vec<u8> },
    Joined { from: usize, to: usize },
    Report { from: usize, to: usize, report: Vec<u8> },
}

/// A scheduled event: its time, its number, and its place in [`ScaleNetwork::slots`].
type EventQueueEntry = Reverse<(u64, u64, usize)>;

/// The nodes, with all messages under way.
pub(crate) struct ScaleNetwork {
    pub page: Rc<PrecomputedPage>,
    pub nodes: Vec<ScaleNode>,
    pub chance: SeededRng,
    /// Virtual time in ms.
    pub now: u64,
    /// Honest nodes that were reported as liars. There must be none.
    pub accused: u64,
    /// The change that spreads now.
    pub spreading: ChangeStage,
    keys: HashMap<PublicKey, usize>,
    addresses: HashMap<SocketAddr, usize>,
    queue: BinaryHeap<EventQueueEntry>,
    slots: Vec<Option<ScaleEvent>>,
    free: Vec<usize>,
    sequence: u64,
    decoys: Vec<SharedPeerData>,
}

fn moment_at(now: u64) -> Moment {
    Moment { unix: SIMULATION_START_TIME + now / 1000, ticks: now }
}

fn node_secret_key(n: usize) -> SecretKey {
    SecretKey::from_seed(Id::hash(&[b"djdns/scale/node/", &(n as u64).to_be_bytes()]).as_bytes())
}

/// The address of an honest node, in one of 25,600 networks.
fn honest_address(n: usize, seed: u64) -> [u8; 4] {
    let network = SeededRng::new(seed ^ (n as u64) << 20).next_u64().to_be_bytes();
    let [.., high, low] = (n as u32).to_be_bytes();
    [11 + network[0] % 100, network[1], high, low]
}

fn make_address_and_beacon(key: &SecretKey, ip: [u8; 4]) -> Result<(SocketAddr, Beacon), String> {
    let address = SocketAddr::from((ip, djdns_base::limits::PEERS_PORT));
    let beacon = Beacon::sign(key, &[address], SIMULATION_START_TIME + BEACON_LIFE.as_secs());
    beacon.map(|beacon| (address, beacon)).map_err(|why| why.to_string())
}

/// Bytes on the wire.
pub(crate) fn size_on_wire(bytes: usize) -> u64 {
    let bytes = bytes as u64;
    bytes + bytes.div_ceil(PACKET_BYTES).max(1) * PACKET_BESIDE_BYTES
}

/// Whether a message is about changes: news, or a request for statements, seals, votes or parts of the open set.
fn is_about_changes(message: &[u8], is_notice: bool) -> bool {
    match message.get(1) {
        Some(4) => is_notice,
        Some(6..=8 | 13) => !is_notice,
        _ => false,
    }
}

impl ScaleNetwork {
    /// Honest nodes, of which the first ones host the page.
    ///
    /// # Errors
    /// Why the page could not be made, as a sentence.
    pub(crate) fn new(count: usize, seed: u64) -> Result<ScaleNetwork, String> {
        if count <= HOST_COUNT {
            return Err(format!("{count} nodes are too few: {HOST_COUNT} of them host the page"));
        }
        let hosts = (0..HOST_COUNT).map(|n| {
            let key = node_secret_key(n);
            let (_, beacon) = make_address_and_beacon(&key, honest_address(n, seed))?;
            Ok((key, beacon))
        });
        let hosts: Vec<(SecretKey, Beacon)> = hosts.collect::<Result<_, String>>()?;
        let mut network = ScaleNetwork {
            page: Rc::new(PrecomputedPage::new(&hosts)?),
            nodes: Vec::new(),
            chance: SeededRng::new(seed),
            now: 0,
            accused: 0,
            spreading: ChangeStage::Proposed,
            keys: HashMap::new(),
            addresses: HashMap::new(),
            queue: BinaryHeap::new(),
            slots: Vec::new(),
            free: Vec::new(),
            sequence: 0,
            decoys: Vec::new(),
        };
        for n in 0..count {
            network.add_node(honest_address(n, seed), true)?;
        }
        Ok(network)
    }

    /// Adds a node. One that is not honest withholds all news.
    ///
    /// # Errors
    /// Why its beacon is invalid, as a sentence.
    pub(crate) fn add_node(&mut self, ip: [u8; 4], is_honest: bool) -> Result<usize, String> {
        let n = self.nodes.len();
        let secret = node_secret_key(n);
        let (address, beacon) = make_address_and_beacon(&secret, ip)?;
        let key = secret.public();
        let chance = self.chance.next_u64();
        self.keys.insert(key, n);
        self.addresses.insert(address, n);
        self.nodes.push(ScaleNode {
            key,
            address,
            engine: is_honest.then(|| SyncEngine::new(key, chance, Some(beacon.clone()))),
            beacon,
            replica: SinglePageReplica::new(key, self.page.clone()),
            links: BTreeMap::new(),
            arrival: None,
            all: NodeTraffic::default(),
            changes: NodeTraffic::default(),
            repeated: 0,
            upkeep: 0,
            is_reachable: true,
            wakes_at: u64::MAX,
        });
        self.nodes[n].update_engine_like_driver();
        Ok(n)
    }

    /// Puts most readers behind routers.
    pub(crate) fn put_readers_behind_routers(&mut self) {
        for (n, node) in self.nodes.iter_mut().enumerate().skip(HOST_COUNT) {
            node.is_reachable = n.is_multiple_of(READERS_PER_REACHABLE);
            node.update_engine_like_driver();
        }
    }

    /// Starts all honest nodes one after the other. Each knows some random nodes.
    pub(crate) fn start_honest_nodes(&mut self) {
        for n in 0..self.nodes.len() {
            if self.nodes[n].engine.is_some() {
                let wait = self.chance.next_below(START_WINDOW_MS);
                self.introduce_random_peers(n, wait);
            }
        }
    }

    /// Gives a node some random peers after a while.
    pub(crate) fn introduce_random_peers(&mut self, n: usize, wait: u64) {
        for _ in 0..INITIAL_KNOWN_NODES {
            let other = self.chance.next_below(self.nodes.len() as u64) as usize;
            let beacon = self.nodes[other].beacon.clone();
            self.schedule_event(
                wait,
                ScaleEvent::Input(n, Input::Found { beacon, how: PeerSource::Dht }),
            );
        }
    }

    /// Lets a node find the beacon of another one.
    pub(crate) fn deliver_beacon(&mut self, n: usize, to: usize, how: PeerSource) {
        let beacon = self.nodes[n].beacon.clone();
        self.deliver_input(to, Input::Found { beacon, how });
    }

    /// Makes the lists of beacons that attackers hand out, from nodes `first` on.
    pub(crate) fn make_decoy_beacon_lists(&mut self, first: usize) {
        let count = self.nodes.len().saturating_sub(first) as u64;
        for _ in 0..DECOY_BEACON_LISTS {
            let some =
                (0..PEERS_ANSWER_MAX).map(|_| first + self.chance.next_below(count) as usize);
            let beacons = some.map(|n| self.nodes[n].beacon.clone()).collect();
            let handed = SharedPeerData::default();
            handed.set_page_beacons(self.page.id, beacons);
            self.decoys.push(handed);
        }
    }

    /// Ends a node's connections. It restarts with its address book.
    pub(crate) fn restart_node(&mut self, n: usize, downtime: u64) {
        for other in self.nodes[n].links.keys().copied().collect::<Vec<_>>() {
            self.disconnect_nodes(n, other);
        }
        let chance = self.chance.next_u64();
        let node = &mut self.nodes[n];
        let book = node.engine.as_ref().map(|engine| engine.book().clone());
        let book = book.unwrap_or_else(|| Book::new(node.key, chance));
        let beacon = Some(node.beacon.clone());
        node.engine = Some(SyncEngine::with_book(node.key, chance, beacon, book));
        node.update_engine_like_driver();
        node.wakes_at = u64::MAX;
        self.schedule_event(downtime, ScaleEvent::Input(n, Input::Wake));
    }

    /// Lets a node have a change, as from a local user.
    pub(crate) fn inject_change(&mut self, n: usize, stage: ChangeStage) {
        self.spreading = stage;
        for node in &mut self.nodes {
            (node.arrival, node.repeated) = (None, 0);
            (node.all, node.changes) = Default::default();
        }
        self.nodes[n].replica.originate_stage(stage);
        let page = self.page.id;
        self.deliver_input(n, Input::Changed { page });
    }

    /// Runs until `end`, in ms of virtual time.
    pub(crate) fn run_until(&mut self, end: u64) {
        while let Some(Reverse((at, _, slot))) = self.queue.peek().copied()
            && at <= end
        {
            self.queue.pop();
            self.now = at;
            self.free.push(slot);
            if let Some(happening) = self.slots.get_mut(slot).and_then(Option::take) {
                self.handle_event(happening);
            }
        }
        self.now = end;
    }

    fn schedule_event(&mut self, wait: u64, happening: ScaleEvent) {
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() - 1
        });
        self.slots[slot] = Some(happening);
        self.sequence += 1;
        self.queue.push(Reverse((self.now + wait, self.sequence, slot)));
    }

    /// One-way latency between two nodes, in ms. It is always the same, so messages stay in order.
    pub(crate) fn latency(&self, a: usize, b: usize) -> u64 {
        let pair = (a.min(b) as u64) << 32 | a.max(b) as u64;
        SeededRng::new(pair).next_between(LATENCY_RANGE_MS.0, LATENCY_RANGE_MS.1)
    }

    fn are_connected(&self, a: usize, b: usize) -> bool {
        self.nodes[a].links.contains_key(&b)
    }

    /// Counts a message, and schedules its arrival.
    fn send_message(
        &mut self,
        from: usize,
        to: usize,
        (bytes, is_change): (usize, bool),
        what: ScaleEvent,
    ) {
        let bytes = size_on_wire(bytes);
        let count = |traffic: &mut NodeTraffic, sent, received| {
            traffic.messages += u64::from(sent > 0);
            traffic.sent += sent;
            traffic.received += received;
        };
        for (node, sent, received) in [(from, bytes, 0), (to, 0, bytes)] {
            let node = &mut self.nodes[node];
            count(&mut node.all, sent, received);
            if is_change {
                count(&mut node.changes, sent, received);
            }
        }
        self.schedule_event(self.latency(from, to), what);
    }

    fn handle_event(&mut self, happening: ScaleEvent) {
        match happening {
            ScaleEvent::Input(n, input) => self.deliver_input(n, input),
            ScaleEvent::Wake(n) => {
                if self.nodes[n].wakes_at <= self.now {
                    self.nodes[n].wakes_at = u64::MAX;
                    self.deliver_input(n, Input::Wake);
                }
            }
            ScaleEvent::Notice { from, to, notice } if self.are_connected(to, from) => {
                if is_about_changes(&notice, true)
                    && self.nodes[to].replica.stage() >= self.spreading
                {
                    self.nodes[to].repeated += 1;
                }
                let peer = self.nodes[from].key;
                self.deliver_input(to, Input::Notice { peer, notice });
            }
            ScaleEvent::Request { from, to, ask, request } if self.are_connected(to, from) => {
                self.handle_request(from, to, ask, &request);
            }
            ScaleEvent::Answered { from, to, ask, answer } if self.are_connected(to, from) => {
                self.deliver_input(to, Input::Answered { ask, answer: Ok(answer) });
            }
            ScaleEvent::Notice { .. }
            | ScaleEvent::Request { .. }
            | ScaleEvent::Answered { .. } => {}
            ScaleEvent::Joined { from, to } => self.connect_nodes(from, to),
            ScaleEvent::Report { from, to, report } => self.deliver_report(from, to, &report),
        }
    }

    fn handle_request(&mut self, from: usize, to: usize, ask: u64, request: &[u8]) {
        let asker = &self.nodes[from];
        let node = &self.nodes[to];
        let handed = match &node.engine {
            Some(engine) => engine.handed(),
            None => self.decoys.get(to % DECOY_BEACON_LISTS).cloned().unwrap_or_default(),
        };
        let answer = answer(&asker.key, asker.address, request, &node.replica, &handed);
        let answer = answer.unwrap_or_default();
        let size = (answer.len(), is_about_changes(request, false));
        self.send_message(to, from, size, ScaleEvent::Answered { from: to, to: from, ask, answer });

        if let Ok(Request::Rounds(_)) = Request::decode(request) {
            self.deliver_input(to, Input::Changed { page: self.page.id });
        }
    }

    /// Connects two nodes.
    pub(crate) fn connect_nodes(&mut self, from: usize, to: usize) {
        if from == to || self.are_connected(from, to) {
            return;
        }
        self.nodes[from].links.insert(to, true);
        self.nodes[to].links.insert(from, false);
        for (one, other, outbound) in [(from, to, true), (to, from, false)] {
            self.nodes[one].upkeep += HANDSHAKE_BYTES;
            let peer = self.nodes[other].key;
            let address = self.nodes[other].address;
            if self.are_connected(one, other) {
                self.deliver_input(one, Input::Joined { peer, address, outbound });
            }
        }
    }

    fn disconnect_nodes(&mut self, closer: usize, other: usize) {
        self.nodes[closer].links.remove(&other);
        if self.nodes[other].links.remove(&closer).is_some() {
            let peer = self.nodes[closer].key;
            let wait = self.latency(closer, other);
            self.schedule_event(wait, ScaleEvent::Input(other, Input::Left { peer }));
        }
    }

    /// Passes input to a node, and executes the output.
    fn deliver_input(&mut self, n: usize, input: Input) {
        let now = self.now;
        let node = &mut self.nodes[n];
        let Some(engine) = &mut node.engine else {
            return self.handle_input_as_attacker(n, &input);
        };
        let outputs = engine.handle(moment_at(now), input, &node.replica);
        if let Some(at) = engine.wake_at()
            && at < node.wakes_at
        {
            let at = at.max(now + 1);
            node.wakes_at = at;
            self.schedule_event(at - now, ScaleEvent::Wake(n));
        }
        let replica = &self.nodes[n].replica;
        if replica.stage() >= self.spreading && self.nodes[n].arrival.is_none() {
            let giver = replica.source_peer().and_then(|giver| self.keys.get(&giver));
            let hops = giver.and_then(|giver| self.nodes[*giver].arrival).map(|at| at.hops + 1);
            self.nodes[n].arrival = Some(ChangeArrival { hops: hops.unwrap_or(0), at: now });
        }
        outputs.into_iter().for_each(|output| self.execute_output(n, output));
    }

    fn node_at(&self, addresses: &[SocketAddr]) -> Option<usize> {
        addresses.iter().find_map(|address| self.addresses.get(address)).copied()
    }

    /// A node behind a router needs an introduction by a common peer (N9).
    fn can_reach(&self, from: usize, to: usize) -> bool {
        let caller = &self.nodes[from];
        let callee = &self.nodes[to];
        let may_ask =
            |engine: &SyncEngine| engine.may_dial_indirectly(Some(&callee.key), &[callee.address]);
        callee.is_reachable
            || caller.engine.as_ref().is_some_and(may_ask)
                && callee.links.keys().any(|peer| caller.links.contains_key(peer))
    }

    fn deliver_report(&mut self, from: usize, to: usize, report: &[u8]) {
        let Some(report) = SourceReport::decode(report).filter(|_| self.are_connected(to, from))
        else {
            return;
        };
        let peer = self.nodes[from].key;
        if let Some(engine) = &mut self.nodes[to].engine {
            engine.set_now(moment_at(self.now));
            engine.on_report(&peer, report);
            self.deliver_input(to, Input::Wake);
        }
    }

    fn execute_output(&mut self, n: usize, output: Output) {
        match output {
            Output::SendNotice { peer, notice } => {
                if let Some(&to) = self.keys.get(&peer) {
                    let size = (notice.len(), is_about_changes(&notice, true));
                    self.send_message(n, to, size, ScaleEvent::Notice { from: n, to, notice });
                }
            }
            Output::SendRequest { ask, peer, request, .. } => {
                if let Some(&to) = self.keys.get(&peer) {
                    let size = (request.len(), is_about_changes(&request, false));
                    self.send_message(
                        n,
                        to,
                        size,
                        ScaleEvent::Request { from: n, to, ask, request },
                    );
                }
            }
            Output::Connect { addresses, key } => {
                let to = self.node_at(&addresses).filter(|to| self.can_reach(n, *to));
                match to.filter(|to| key.is_none_or(|key| self.nodes[*to].key == key)) {
                    // A handshake takes three messages.
                    Some(to) => {
                        let wait = 3 * self.latency(n, to);
                        self.schedule_event(wait, ScaleEvent::Joined { from: n, to });
                    }
                    None => {
                        self.nodes[n].upkeep += FAILED_CALL_BYTES;
                        let why = "no node answers there".to_owned();
                        let failed = Input::ConnectFailed { key, addresses, why };
                        self.schedule_event(CONNECT_TIMEOUT_MS, ScaleEvent::Input(n, failed));
                    }
                }
            }
            Output::Ring(callee) => {
                let polls =
                    |to: &usize| !self.nodes[*to].is_reachable && !self.nodes[*to].is_settled();
                if let Some(to) = self.node_at(&callee.addresses).filter(polls) {
                    let wait = to_millis(DOORBELL_POLL_INTERVAL);
                    self.schedule_event(wait, ScaleEvent::Joined { from: n, to });
                }
            }
            // This network has no relays, streams or host names.
            Output::Stream { .. } | Output::Upgrade { .. } | Output::Resolve { .. } => {}
            Output::Report { peer, report } => {
                if let Some(&to) = self.keys.get(&peer) {
                    // The response is one more packet.
                    let size = (report.len() + size_on_wire(1) as usize, false);
                    self.send_message(n, to, size, ScaleEvent::Report { from: n, to, report });
                }
            }
            Output::Close { peer, .. } => {
                if let Some(&other) = self.keys.get(&peer) {
                    self.disconnect_nodes(n, other);
                }
            }
            Output::Event(Event::Lied { peer, .. } | Event::LetGo { peer, .. }) => {
                let accused = self.keys.get(&peer).map(|accused| &self.nodes[*accused]);
                self.accused += u64::from(accused.is_some_and(|node| node.engine.is_some()));
            }
            Output::Event(_) => {}
        }
    }

    /// The behaviour of an attacker: it greets each peer, and says that it holds the page in its old state.
    fn handle_input_as_attacker(&mut self, n: usize, input: &Input) {
        let Input::Joined { peer, address, .. } = input else { return };
        let Some(&to) = self.keys.get(peer) else { return };
        let node = &self.nodes[n];
        let hello = Hello {
            version: VERSION,
            program: concat!("djdns/", env!("CARGO_PKG_VERSION")).to_owned(),
            time: SIMULATION_START_TIME + self.now / 1000,
            beacon: vec![djdns_page::entry::Rdata(node.beacon.bytes().into())],
            seen_as: Address::of(*address),
        };
        let held = djdns_sync::Replica::held(&node.replica, &self.page.id);
        let standings = held.iter().map(Standing::of).collect();
        for notice in [Notice::Hello(hello), Notice::Follow(Follow { live: true, standings })] {
            let notice = notice.encode();
            let size = (notice.len(), false);
            self.send_message(n, to, size, ScaleEvent::Notice { from: n, to, notice });
        }

        // It claims to be the best source that a reader could have.
        let mut report = SourceReport { sequence: 1, ..SourceReport::default() };
        report.status.is_reachable = true;
        report.status.is_needed = true;
        report.status.distances.push((self.page.id, 1));
        self.execute_output(n, Output::Report { peer: *peer, report: report.encode() });
    }
}
