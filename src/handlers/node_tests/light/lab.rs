//! A node with a sync engine, and peers that answer it from whole pages, in virtual time.

use std::{
    net::SocketAddr,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    time::Moment,
};
use djdns_beacon::PeerSource;
use djdns_dns::{Answer, MissingPage, answer::Part, query_name::QueryName};
use djdns_governance::{
    ballot::{Ballot, Choice},
    operation::{Change, Operation, Register, SetEntry},
    presence::Presence,
    statement::{Body, Statement},
};
use djdns_node::{Node, env::Environment, log::replay::PageLog};
use djdns_page::{
    Page, RawPage,
    entry::RecordSets,
    entry_key,
    genesis::{Parameters, RawGenesis},
    name::{Name, Owner},
    record::RecordType,
    roster_rows,
};
use djdns_store::fake::{Bytes, FakeDisk, Names, Survival};
use djdns_sync::{
    AskFailed, Event, Input, LookupTerms, Output, SharedPeerData, SourceReport, SyncEngine,
    message::Request,
};

const BEGIN: u64 = 1_795_132_800;

/// An owner as text, with the type and data of one record.
pub(crate) type Record = (String, RecordType, Vec<u8>);
/// Changes the response of a peer. None: the peer is silent.
pub(crate) type Fault = Box<dyn Fn(&Request, Vec<u8>) -> Option<Vec<u8>>>;

pub(crate) fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

pub(crate) fn founder() -> SecretKey {
    SecretKey::from_seed(&[1; 32])
}

/// The names `n0`, `n1` and so on, each with an address.
pub(crate) fn hosts(count: u32) -> Vec<Record> {
    (0..count).map(|n| (format!("n{n}"), RecordType::A, n.to_be_bytes().to_vec())).collect()
}

fn entry(page: &Name, (owner, rtype, data): Record) -> (Owner, RecordSets) {
    let owner = Owner::parse(&owner, page).unwrap();
    let sets = RecordSets::gather([(rtype, 300, data)], &owner, page).unwrap();
    (owner, sets)
}

pub(crate) fn found(page: &str, records: Vec<Record>) -> (Id, RawPage) {
    let roster = roster_rows([(founder().public(), 1)]);
    let genesis = RawGenesis::new(name(page), roster, Parameters::default(), BEGIN, Id::ZERO);
    let entries = records.into_iter().map(|record| entry(&name(page), record));
    let (page, raw) = Page::found(genesis, entries).unwrap();
    (page.id(), raw)
}

pub(crate) fn hold(node: &Node, raw: &RawPage) {
    node.admit_page(PageLog { raw: raw.clone(), ..PageLog::default() }, &mut |_, _, _| {}).unwrap();
}

/// A request with its round trip, its peer, and the bytes of request and response.
pub(crate) struct Exchange {
    pub round: usize,
    pub peer: usize,
    pub request: Request,
    pub bytes: usize,
}

pub(crate) struct Lab {
    /// Milliseconds since [`BEGIN`].
    clock: Arc<AtomicU64>,
    pub page: Id,
    pub peers: Vec<Arc<Node>>,
    pub faults: Vec<Option<Fault>>,
    pub disk: FakeDisk,
    pub node: Arc<Node>,
    pub engine: SyncEngine,
    pub events: Vec<Event>,
    pub exchanges: Vec<Exchange>,
    /// The peers that the node has disconnected.
    pub closed: Vec<PublicKey>,
    /// Whether small pages are requested, and how the first response is changed.
    pub has_small_pages: bool,
    pub forge: Option<fn(&mut djdns_sync::SmallPage)>,
    rounds: usize,
}

fn open(disk: &FakeDisk, number: u8, clock: &Arc<AtomicU64>) -> Arc<Node> {
    let [time, ticks] = [clock.clone(), clock.clone()];
    let env = Environment {
        disk: Arc::new(disk.clone()),
        milliseconds: Arc::new(move || BEGIN * 1000 + time.load(Ordering::Relaxed)),
        ticks: Arc::new(move || ticks.load(Ordering::Relaxed)),
        random: Arc::new(move || [number; 32]),
        demonstration: false,
        ends_with_process: false,
        features: djdns_base::features::FeatureList::EMPTY,
    };
    let node = Node::open_in(env, Path::new("/data"), "a test", &mut |_, _, _| {}).unwrap();
    node.view();
    node
}

fn engine(node: &Node) -> SyncEngine {
    SyncEngine::new(node.key(), 1, None)
}

impl Lab {
    /// Peers that have the page `ct`, and a node that trusts it and is not connected yet.
    pub(crate) fn new(peers: u8, records: Vec<Record>) -> Lab {
        let clock = Arc::default();
        let disk = FakeDisk::new();
        let (page, raw) = found("ct", records);
        let peers: Vec<_> = (0..peers).map(|n| open(&FakeDisk::new(), 20 + n, &clock)).collect();
        let node = open(&disk, 10, &clock);
        peers.iter().for_each(|peer| hold(peer, &raw));
        for one in peers.iter().chain([&node]) {
            one.set_anchor(&name("ct"), Some(page)).unwrap();
        }
        let faults = peers.iter().map(|_| None).collect();
        let engine = engine(&node);
        let events = Default::default();
        let exchanges = Default::default();
        Lab {
            clock,
            page,
            peers,
            faults,
            disk,
            node,
            engine,
            events,
            exchanges,
            closed: Vec::new(),
            has_small_pages: false,
            forge: None,
            rounds: 0,
        }
    }

    /// [`Lab::new`], where the first peer has sealed the page and the node has a light copy from it.
    pub(crate) fn with_light_copy(peers: u8, records: Vec<Record>) -> Lab {
        let mut lab = Lab::new(peers, records);
        lab.host(0, 1);
        lab.node.set_light_choice(&lab.page, Some(true)).unwrap();
        lab.connect(0);
        lab.want(LookupTerms::for_chosen_page);
        assert!(lab.node.has_light_copy(&lab.page));
        lab
    }

    /// The same, but a query has brought the page, and the user has not chosen its copy.
    pub(crate) fn with_unchosen_light_copy(records: Vec<Record>) -> Lab {
        let mut lab = Lab::new(1, records);
        lab.host(0, 1);
        // The choice stands in for a size that would take long to build.
        lab.node.set_light_choice(&lab.page, Some(true)).unwrap();
        lab.connect(0);
        lab.want(LookupTerms::for_query);
        lab.node.set_light_choice(&lab.page, None).unwrap();
        assert!(lab.node.has_light_copy(&lab.page));
        lab
    }

    pub(crate) fn height(&self) -> u64 {
        self.node.light_copy(&self.page).unwrap().seal.newest.height
    }

    /// Starts the node again from its disk, without connections.
    pub(crate) fn restart(&mut self) {
        self.disk = self.disk.reboot(Survival { bytes: Bytes::Kept, names: Names::Kept });
        self.node = open(&self.disk, 10, &self.clock);
        self.engine = engine(&self.node);
    }

    /// Lets a peer seal the page, by a presence with this sequence number.
    pub(crate) fn host(&mut self, peer: usize, sequence: u64) {
        let node = vec![self.peers[peer].key().raw()];
        let presence = Presence { node, ..Presence::new(founder().public().raw(), sequence) };
        self.seal(
            peer,
            &[Statement::sign(&self.page, Body::Presence(presence), &founder()).unwrap()],
        );
    }

    fn seal(&mut self, peer: usize, statements: &[Statement]) {
        let height = |node: &Node| node.page(&self.page).unwrap().page().height();
        let node = &self.peers[peer];
        let before = height(&self.peers[peer]);
        node.submit(statements).unwrap();
        self.clock.fetch_add(61_000, Ordering::Relaxed);
        node.seal_due();
        assert_eq!(height(node), before + 1);
    }

    /// Seals a new address of a name on a peer, or the name's deletion. The node does not run meanwhile.
    pub(crate) fn change(&mut self, peer: usize, owner: &str, last: Option<u8>) {
        let page = self.peers[peer].page(&self.page).unwrap();
        let author = founder().public();
        let record = (owner.to_owned(), RecordType::A, vec![192, 0, 2, last.unwrap_or(0)]);
        let (owner, sets) = entry(&name("ct"), record);
        let parent = page.version(&Register::Entry(owner.clone()));
        let sets = last.map_or_else(Vec::new, |_| sets.into_vec());
        let change = Change::SetEntry(SetEntry { owner, parent, sets });
        let slot = crate::node_tests::first_free_slot(&page, &author);
        let base = page.page().seal();
        let operation = Operation { author: author.raw(), slot, base, change };
        let operation =
            Statement::sign(&self.page, Body::Operation(operation), &founder()).unwrap();
        let rows = vec![(operation.id(), Choice::Approve)];
        let sequence = self.node.milliseconds();
        let ballot = Ballot { voter: author.raw(), sequence, rows, reason: String::new() };
        let ballot = Statement::sign(&self.page, Body::Ballot(ballot), &founder()).unwrap();
        self.seal(peer, &[operation, ballot]);
    }

    pub(crate) fn connect(&mut self, peer: usize) {
        let address = SocketAddr::from(([10, peer as u8, 0, 1], 31_415));
        self.run(Input::Joined { peer: self.peers[peer].key(), address, outbound: true });
    }

    /// Calls a peer, which reports its distance to a host. `outbound`: whether the node's own handshake wins.
    pub(crate) fn call(&mut self, peer: usize, distance: u8, outbound: bool) {
        let key = self.peers[peer].key();
        let address = SocketAddr::from(([10, peer as u8, 0, 1], 31_415));
        self.handle(Input::FoundAt { address, how: PeerSource::Page });
        self.run(Input::Joined { peer: key, address, outbound });

        let mut report = SourceReport { sequence: 1, ..SourceReport::default() };
        report.status.distances.push((self.page, distance));
        self.engine.on_report(&key, report);
    }

    pub(crate) fn want(&mut self, terms: fn(Name) -> LookupTerms) {
        self.run(Input::Want { page: self.page, terms: terms(name("ct")), beacons: Vec::new() });
    }

    /// Lets time pass, with the timers of the node.
    pub(crate) fn wait(&mut self, seconds: u64) {
        let end = self.node.tick().0 + seconds * 1000;
        while self.node.tick().0 < end {
            let next = self.engine.wake_at().unwrap_or(end).clamp(self.node.tick().0 + 1, end);
            self.clock.store(next, Ordering::Relaxed);
            self.run(Input::Wake);
        }
    }

    /// Lets time pass without the node's timers. The peers attest their seals at the end.
    pub(crate) fn skip(&mut self, seconds: u64) {
        self.clock.fetch_add(seconds * 1000, Ordering::Relaxed);
        self.peers.iter().for_each(|peer| peer.seal_due());
    }

    /// Passes an input to the engine, and answers its requests until there are no more.
    pub(crate) fn run(&mut self, input: Input) {
        let mut outputs = self.handle(input);
        while !outputs.is_empty() {
            self.rounds += 1;
            assert!(self.rounds < 100_000, "the engine does not come to rest");
            let inputs: Vec<Input> =
                outputs.into_iter().filter_map(|output| self.execute(output)).collect();
            outputs = inputs.into_iter().flat_map(|input| self.handle(input)).collect();
        }
    }

    fn handle(&mut self, input: Input) -> Vec<Output> {
        let now = Moment { unix: self.node.now(), ticks: self.node.tick().0 };
        self.engine.handle(now, input, &*self.node)
    }

    fn execute(&mut self, output: Output) -> Option<Input> {
        match output {
            Output::SendRequest { ask, peer, request: bytes, .. } => {
                let peer = self.peers.iter().position(|node| node.key() == peer).unwrap();
                let from = SocketAddr::from(([10, 9, 0, 1], 1));
                let request =
                    djdns_sync::decode_underlying_request(&bytes).expect("the ladders are small");
                if self.has_small_pages
                    && let Some(whole) = self.engine.small_page_request(ask, &*self.node)
                {
                    let response = djdns_sync::small_page_response(
                        &self.node.key(),
                        &whole,
                        &*self.peers[peer],
                    )
                    .unwrap();
                    let mut small = djdns_page::codec::decode(&response, response.len()).unwrap();
                    self.forge.take().inspect(|forge| forge(&mut small));
                    self.engine.on_small_page(ask, &djdns_page::codec::encode(&small), &*self.node);
                    self.exchanges.push(Exchange {
                        round: self.rounds,
                        peer,
                        request,
                        bytes: response.len(),
                    });
                    return Some(Input::Wake);
                }
                let handed = SharedPeerData::default();
                for page in djdns_sync::Replica::pages(&*self.peers[peer]) {
                    handed.audience().add_page(&self.peers[peer].key(), page);
                }
                let answer =
                    djdns_sync::answer(&self.node.key(), from, &bytes, &*self.peers[peer], &handed);
                let answer = match &self.faults[peer] {
                    Some(fault) => fault(&request, answer.unwrap()),
                    None => answer,
                };
                let bytes = bytes.len() + answer.as_ref().map_or(0, Vec::len);
                self.exchanges.push(Exchange { round: self.rounds, peer, request, bytes });
                answer.map(|answer| Input::Answered { ask, answer: Ok(answer) })
            }
            Output::Connect { addresses, key } => Some(Input::ConnectFailed {
                key,
                addresses,
                why: AskFailed::Unreachable.to_string(),
            }),
            Output::Event(event) => {
                self.events.push(event);
                None
            }
            Output::Close { peer, .. } => {
                self.closed.push(peer);
                None
            }
            // The peers have no engines, and only respond.
            Output::SendNotice { .. }
            | Output::Report { .. }
            | Output::Ring(_)
            | Output::Stream { .. }
            | Output::Upgrade { .. }
            | Output::Resolve { .. } => None,
        }
    }

    /// Fetches the buckets that a query needs, as far as peers send them. Returns the names of these buckets.
    pub(crate) fn fetch(&mut self, asked: &str, rtype: RecordType) -> Vec<String> {
        let path = QueryName::from(&name(asked));
        let mut fetched = Vec::new();
        loop {
            let view = self.node.view().load_full();
            let lacking = Answer::look_up(&view, &path, rtype).lacking;
            let Some(MissingPage { page, name: missing }) = lacking
                .filter(|link| view.is_light_copy(&link.page) && !view.needs_whole_page(link))
            else {
                return fetched;
            };
            if fetched.contains(&missing.to_string()) {
                return fetched;
            }
            fetched.push(missing.to_string());
            let owner = missing.relative_to(&view.page(&page).unwrap().meta().name).unwrap();
            self.engine.set_now(Moment { unix: self.node.now(), ticks: self.node.tick().0 });
            self.engine.want_bucket(page, entry_key(&owner));
            self.run(Input::Wake);
        }
    }

    /// The response code, the last octet of the address if any, and `stale` if the answer is marked so.
    pub(crate) fn ask(&mut self, asked: &str) -> String {
        self.fetch(asked, RecordType::A);
        let view = self.node.view().load_full();
        let answer = Answer::look_up(&view, &QueryName::from(&name(asked)), RecordType::A);
        let octet =
            answer.answer.iter().flat_map(Part::iter).map(|record| record.rdata[3].to_string());
        let stale =
            answer.errors.iter().filter(|error| error.is_stale()).map(|_| "stale".to_owned());
        [answer.rcode.to_string()]
            .into_iter()
            .chain(octet)
            .chain(stale)
            .collect::<Vec<_>>()
            .join(" ")
    }

    /// The peers that were caught lying.
    pub(crate) fn liars(&self) -> Vec<usize> {
        let lied = |key| {
            self.events
                .iter()
                .any(|event| matches!(event, Event::Lied { peer, .. } if *peer == key))
        };
        (0..self.peers.len()).filter(|n| lied(self.peers[*n].key())).collect()
    }
}
