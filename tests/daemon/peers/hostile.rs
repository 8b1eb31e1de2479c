//! A node under attack names the attackers and disconnects them, stays within its limits on memory, and
//! serves honest peers meanwhile.

use std::thread::JoinHandle;

use attacks::Target;
use djdns_api::control::calls::{ImportStagedPage, StagePage};
use djdns_base::id::Id;
use djdns_governance::limits::DUE_PER_PEER_MAX;
use djdns_network::limits::{
    NETWORK_ANSWERS_BYTES_PER_PEER, NETWORK_NOTICES_QUEUED_BYTES, NETWORK_NOTICES_TAKEN_BYTES,
    NETWORK_REQUEST_BYTES_MAX, NETWORK_STREAMS_MAX, NETWORK_WINDOW_BYTES,
    NETWORK_WORKED_ON_PER_PEER_MAX,
};
use djdns_page::{
    Page,
    entry::{Rdata, RecordSets},
    genesis::{Parameters, RawGenesis},
    limits::PIECE_BYTES_MAX,
    name::{Name, Owner},
    record::RecordType,
    roster_rows,
    trie::Path as TriePath,
};
use djdns_peers::limits::JOBS_NOTICES_BYTES_MAX;
use djdns_sync::{
    limits::{ANSWER_BYTES_MAX, DUE_MAX},
    message::Part,
};
use tokio::sync::oneshot;

use super::*;
use crate::support::{daemon::call, people};

mod attacks;

/// The longest that a change may take between honest nodes during an attack (choice: "within some seconds" on
/// a busy machine).
const SERVED_WITHIN: Duration = Duration::from_secs(5);
/// Attackers that ask for long answers and read none, at one time.
const HOARDERS: usize = 4;
/// Attackers that announce what does not exist and never answer, at one time.
const STALLERS: usize = DUE_MAX / DUE_PER_PEER_MAX + 1;

/// Two honest nodes that keep a page in step; one of them is attacked.
struct Town {
    one: Node,
    two: Node,
    target: Target,
    changes: u32,
}

/// An attack that goes on until it is ended: a disconnected attacker comes back with another key.
struct Siege {
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Siege {
    fn begin(target: &Target, attack: impl AsyncFn(&Target) + Send + 'static) -> Siege {
        let (stop, stopped) = oneshot::channel();
        let target = target.clone();
        let thread = std::thread::spawn(move || {
            let again = async {
                loop {
                    attack(&target).await;
                    tokio::time::sleep(attacks::PAUSE).await;
                }
            };
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            runtime.expect("a runtime").block_on(async {
                tokio::select! {
                    () = again => {}
                    _ = stopped => {}
                }
            });
        });
        Siege { stop: Some(stop), thread: Some(thread) }
    }

    fn goes_on(&self) -> bool {
        self.thread.as_ref().is_some_and(|thread| !thread.is_finished())
    }
}

impl Drop for Siege {
    fn drop(&mut self) {
        self.stop.take();
        let ended = self.thread.take().map(JoinHandle::join);
        assert!(std::thread::panicking() || ended.is_some_and(|ended| ended.is_ok()));
    }
}

/// A page of two participants with a seal every second, and 6 MB of text.
fn large_page() -> (Page, djdns_page::RawPage) {
    let name = Name::parse("club").unwrap();
    let roster =
        roster_rows(["alice", "bob"].map(|who| (djdns_demo::key(who).unwrap().public(), 1)));
    let parameters = Parameters { seal_interval: 1, ..Parameters::default() };
    let salt = Id::hash(&[b"a page under attack"]);
    let genesis = RawGenesis::new(name.clone(), roster, parameters, clock::now() - 10, salt);
    let entry = |owner: &str, rtype, data: Vec<u8>| {
        let owner = Owner::parse(owner, &name).unwrap();
        let sets = RecordSets::gather([(rtype, 60, data)], &owner, &name).unwrap();
        (owner, sets)
    };
    let text = |n: usize| [&[255][..], &[n as u8; 255]].concat().repeat(234);
    let texts = (0..100).map(|n| entry(&format!("text{n}"), RecordType::TXT, text(n)));
    let www = entry("www", RecordType::A, vec![192, 0, 2, 80]);
    Page::found(genesis, texts.chain([www])).unwrap()
}

impl Town {
    fn start() -> Town {
        let one = Node::start(&[]);
        let two = Node::start(&[&one.reached_at]);
        let (page, raw) = large_page();
        let id = page.id();
        let mut client = one.daemon.as_ref().unwrap().client();
        let mut stage = |part: StagePage| call(&mut client, &part).unwrap();
        stage(StagePage {
            genesis: Some(Rdata(raw.genesis.into())),
            entries: Vec::new(),
            said: Vec::new(),
        });
        for entries in raw.entries.chunks(8) {
            let entries = entries.iter().map(|entry| Rdata(entry.clone())).collect();
            stage(StagePage { genesis: None, entries, said: Vec::new() });
        }
        call(&mut client, &ImportStagedPage).unwrap();
        one.types(&["page", "join", "club", &id.to_string(), "--replace"]);
        for who in ["demo:alice", "demo:bob"] {
            one.types(&["host", "club", "--as", who]);
        }
        two.types(&["page", "join", "club", &id.to_string(), "--replace"]);
        two.answers("www.club", "192.0.2.80");
        let part = |n| {
            let path = TriePath::ROOT.child(n);
            let hash = page.state().hash_at(&path).expect("a hundred keys");
            Part { path, hash, bytes_max: PIECE_BYTES_MAX }
        };
        let other = Id::hash(&[b"another page"]);
        let owner = Owner::parse("x", &Name::root()).unwrap();
        let elsewhere = people::proposal(&other, "alice", 0, &owner, Id::ZERO, people::address(1));
        let address = one.reached_at.parse().unwrap();
        let parts = (0..16).map(part).collect();
        let target = Target { address, page: id, parts, elsewhere };
        let mut town = Town { one, two, target, changes: 0 };
        town.agree();
        town
    }

    fn status(&self, line: &str) -> usize {
        let pid = self.one.daemon.as_ref().unwrap().pid();
        let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
        let line = status.lines().find_map(|row| row.strip_prefix(line)).unwrap();
        let kib: usize = line.trim_matches([':', '\t', ' ', 'k', 'B']).parse().unwrap();
        kib * 1024
    }

    /// The attacked node's resident memory, and its peak since that was reset (proc(5)).
    fn resident(&self) -> (usize, usize) {
        (self.status("VmRSS"), self.status("VmHWM"))
    }

    fn forget_peak(&self) {
        let pid = self.one.daemon.as_ref().unwrap().pid();
        std::fs::write(format!("/proc/{pid}/clear_refs"), "5").unwrap();
    }

    /// Alice proposes on one node and Bob approves on the other. Both answer the change and seal it.
    fn agree(&mut self) {
        self.changes += 1;
        let begun = clock::ticks();
        let (name, address) = (format!("n{}", self.changes), format!("192.0.2.{}", self.changes));
        let operation = self.two.proposes("club", &["set", &name, "A", &address]);
        self.one.hears_of("club", &operation);
        self.one.types(&["vote", "club", &operation, "--approve", "--as", "demo:bob"]);
        self.two.answers(&format!("{name}.club"), &address);
        let took = Duration::from_millis(clock::ticks() - begun);
        assert!(took < SERVED_WITHIN, "a change took {took:?} under attack");
        while seal(&self.two) != seal(&self.one) || self.is_open(&operation) {
            let took = Duration::from_millis(clock::ticks() - begun);
            assert!(took < 2 * SERVED_WITHIN, "its seal took {took:?} under attack");
            clock::pause(Duration::from_millis(20));
        }
    }

    fn is_open(&self, operation: &str) -> bool {
        self.two.types(&["proposals", "club"]).contains(&operation[..8])
    }
}

/// The seal and the state root of the page.
fn seal(node: &Node) -> String {
    let shown = node.types(&["page", "show", "club", "--json"]);
    let part = |name: &str| {
        let (_, rest) = shown.split_once(&format!("\"{name}\":\"")).expect("it is shown");
        rest.split('"').next().unwrap_or_default().to_owned()
    };
    [part("seal"), part("state_root")].join(" ")
}

/// Where a penalty shows: in the log, or beside a peer in `djdns peers`.
#[derive(Clone, Copy)]
enum Named {
    InLog(&'static str),
    Beside(&'static str),
    /// None: the limits allow this.
    NoFault,
}

impl Town {
    /// During `count` attacks, the attackers are named and a change passes between honest nodes.
    #[track_caller]
    fn withstands(
        &mut self,
        count: usize,
        attack: impl AsyncFn(&Target) + Copy + Send + 'static,
        named: Named,
    ) {
        let from = self.log_length();
        let sieges: Vec<Siege> = (0..count).map(|_| Siege::begin(&self.target, attack)).collect();
        match named {
            Named::InLog(words) => self.logs(from, words),
            Named::Beside(words) => self.one.says(&["peers"], words),
            Named::NoFault => {}
        }
        self.agree();
        assert!(sieges.iter().all(Siege::goes_on));
    }

    fn log_length(&self) -> usize {
        self.one.home.errors_until("").len()
    }

    /// Waits until its log has these words, after the first `from` bytes.
    #[track_caller]
    fn logs(&self, from: usize, words: &str) {
        let begun = clock::ticks();
        while !self.one.home.errors_until("")[from..].contains(words) {
            let waited = Duration::from_millis(clock::ticks() - begun);
            assert!(waited < PATIENCE, "no peer is reported for: {words}");
            clock::pause(Duration::from_millis(10));
        }
    }
}

/// N6, T5 refuse: peers that break the rules of a connection, and peers that send what no honest peer sends.
/// Each is named. Honest peers are served before, meanwhile and afterwards (N6).
#[test]
#[ignore = "measures time: tests/run timed"]
fn hostile_peers_are_named_and_limited() {
    let mut town = Town::start();
    let (before, _) = town.resident();
    town.forget_peak();
    // These are named only after a while: they go on beside all others.
    let mut slow = vec![Siege::begin(&town.target, attacks::silent)];
    slow.push(Siege::begin(&town.target, attacks::halves));
    // As many as could fill the want list of a page.
    slow.extend((0..STALLERS).map(|_| Siege::begin(&town.target, attacks::staller)));
    let hoarders: Vec<Siege> =
        (0..HOARDERS).map(|_| Siege::begin(&town.target, attacks::hoarder)).collect();
    town.withstands(1, attacks::asker, Named::InLog("it exceeded its rate limit by"));
    town.withstands(1, attacks::searcher, Named::NoFault);
    town.withstands(1, attacks::quitter, Named::InLog("it exceeded its rate limit by"));
    town.withstands(
        1,
        attacks::opener,
        Named::InLog("closed its stream of notifications, or opened it twice"),
    );
    town.withstands(1, attacks::babbler, Named::InLog("provably false data: invalid notice"));
    town.withstands(1, attacks::talker, Named::InLog("sends more notices than are accepted"));
    town.withstands(1, attacks::rubbish, Named::InLog("provably false data: invalid response"));
    town.withstands(1, attacks::swapper, Named::InLog("was not requested"));
    town.withstands(1, attacks::carrier, Named::InLog("is for page"));
    town.withstands(1, attacks::forger, Named::InLog("the seats that signed hold 0 of 2 power"));
    town.withstands(1, attacks::repeater, Named::InLog("do not follow each other"));
    town.withstands(8, attacks::inventor, Named::Beside("does not send data that it announced"));
    town.one.says(&["peers"], "no response in time");
    // Lost packets look the same, so these are no violations.
    town.logs(0, "after a timeout: it announced a request and did not send it");
    town.logs(0, "after a timeout: it connected and sent nothing");
    assert!(hoarders.iter().chain(&slow).all(Siege::goes_on));
    let (_, peak) = town.resident();
    let grown = peak.saturating_sub(before);
    assert!(
        grown < memory_budget(),
        "{} MiB more than before, and {} may be",
        grown >> 20,
        memory_budget() >> 20
    );
    assert!(
        grown > HOARDERS * NETWORK_ANSWERS_BYTES_PER_PEER / 2,
        "no answers were hoarded: {grown}"
    );
    drop((hoarders, slow));
    town.agree();
    assert_eq!(seal(&town.one), seal(&town.two));
    for n in 1..=town.changes {
        town.one.answers(&format!("n{n}.club"), &format!("192.0.2.{n}"));
        town.two.answers(&format!("n{n}.club"), &format!("192.0.2.{n}"));
    }
}

/// The memory that all limits together allow the attackers of this test.
fn memory_budget() -> usize {
    let hoarder = NETWORK_ANSWERS_BYTES_PER_PEER;
    // Answers under way, requests, statements that are not admitted yet, and notices.
    let each = NETWORK_WINDOW_BYTES as usize
        + NETWORK_STREAMS_MAX as usize * NETWORK_REQUEST_BYTES_MAX
        + NETWORK_NOTICES_TAKEN_BYTES
        + NETWORK_NOTICES_QUEUED_BYTES;
    // Requests that wait, and the answers that are being made.
    let all = JOBS_NOTICES_BYTES_MAX + 2 * NETWORK_WORKED_ON_PER_PEER_MAX * ANSWER_BYTES_MAX;
    // At most eight others attack beside these at one time, and two more are slow.
    HOARDERS * hoarder + (HOARDERS + STALLERS + 10) * each + all
}
