//! Five daemons seal one page while people change it, and while processes, disks and the network fail.
//!
//! The first node also keeps a claimed name current, and publishes a site. It alone is restored from old backups, and loses the
//! end of its logs: a second such node would be more than the seals tolerate (S2).
//!
//! A spell of faults lasts 20 s and ends with healing. `DJDNS_FULL=1` runs thirty spells. The seed
//! fixes the random numbers, but not the timing. Odd seeds turn discovery on the local network on.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fs::{self, File},
    io::{Read, Write},
    net::{Ipv4Addr, TcpStream},
    path::PathBuf,
    time::Duration,
};

use djdns_os::clock;
use rustix::process::Signal;
use serde_json::Value;

use super::{
    firewall,
    node::{Node, PATIENCE, contacts, share_page, share_page_named},
};
use crate::support::{
    daemon::Resolver,
    lan::{Lan, Machine},
    people::address,
    random::Random,
};

/// Each person uses the node with the same number. Two approvals ratify, and four nodes seal.
const PEOPLE: [&str; 5] = ["demo:alice", "demo:bob", "demo:carol", "demo:dave", "demo:erin"];
const NODES: usize = PEOPLE.len();
const SPELL_MILLISECONDS: u64 = 20_000;
const HTTP: &str = "127.0.0.1:8053";
/// The page of the claimed name, and the page with the site. The first node seals both alone.
const OWN_PAGES: [&str; 2] = ["homelab", "blogs"];
/// Words that no log of an honest node among honest peers may have.
const ALARMS: [&str; 5] = ["violated", "provably false", "damaged", "ERROR", "panicked"];
/// How often a person tries to vote on a change that has not arrived, or has ended.
const ATTEMPTS_MAX: usize = 8;

#[derive(Clone, Copy, Debug)]
enum Fault {
    Kill,
    Restart,
    Stop,
    Partition,
    OneWay,
    Loss,
    Restore,
    ShortLogs,
}

const FAULTS: [Fault; 8] = [
    Fault::Kill,
    Fault::Restart,
    Fault::Stop,
    Fault::Partition,
    Fault::OneWay,
    Fault::Loss,
    Fault::Restore,
    Fault::ShortLogs,
];

/// A proposal that its node has acknowledged.
struct Change {
    operation: String,
    owner: String,
    address: Ipv4Addr,
    /// The ballots that are still to be cast, in order: the voter and the option of `djdns vote`.
    ballots: VecDeque<(usize, &'static str)>,
    attempts: usize,
    /// Whether it has to win once all its ballots are acknowledged.
    must_win: bool,
}

struct Soak<'a> {
    machines: &'a [Machine],
    nodes: Vec<Node>,
    node_keys: Vec<String>,
    stopped: BTreeSet<usize>,
    random: Random,
    /// The highest height that each node has shown.
    heights: [u64; NODES],
    /// The seal that any node has shown for a height.
    seals: BTreeMap<u64, String>,
    proposed: u32,
    voting: VecDeque<Change>,
    /// The names that every node has to answer in the end.
    won: BTreeMap<String, Ipv4Addr>,
    /// The last address that the claimed name was acknowledged to have, and the number of the last site.
    claimed: Option<Ipv4Addr>,
    site: u32,
    /// The user name and password for updates of the claimed name.
    login: String,
    /// The logs of the first node, with their lengths at the time of its backup.
    logs: Vec<(PathBuf, u64)>,
    /// Whether these logs were cut before the first node's last start.
    has_cut_logs: bool,
}

impl<'a> Soak<'a> {
    /// Starts the nodes, and waits for the first seal.
    fn start(machines: &'a [Machine], seed: u64) -> Soak<'a> {
        let start = |machine: &Machine| {
            let others = machines.iter().filter(|other| other.address != machine.address);
            let mut node =
                Node::new(machine, &format!("lan = {}\n{}", seed % 2 == 1, contacts(others)));
            node.run_with_http(machine, HTTP);
            node
        };
        let mut soak = Soak {
            machines,
            nodes: machines.iter().map(start).collect(),
            node_keys: Vec::new(),
            stopped: BTreeSet::new(),
            random: Random::new(seed),
            heights: [0; NODES],
            seals: BTreeMap::new(),
            proposed: 0,
            voting: VecDeque::new(),
            won: BTreeMap::new(),
            claimed: None,
            site: 0,
            login: String::new(),
            logs: Vec::new(),
            has_cut_logs: false,
        };
        share_page(&soak.nodes, &PEOPLE);
        for (node, person) in soak.nodes.iter().zip(PEOPLE) {
            let hosted = node.json(&["host", "club", "--as", person]);
            soak.node_keys.push(hosted["node"].as_str().expect("a key").to_owned());
        }
        soak.wait_for_seal_above(0);
        soak.found_own_pages();
        soak
    }

    /// Gives the first node a claimed name and a page for its site. All nodes follow both.
    fn found_own_pages(&mut self) {
        let (first, [name, site]) = (&self.nodes[0], OWN_PAGES);
        let claimed = first.json(&["name", "claim", "--page", name]);
        let secret = first.json(&["name", "secret", name]);
        let text = |value: &Value| value.as_str().expect("a text").to_owned();
        self.login = format!("{}:{}", text(&secret["id"]), text(&secret["secret"]));
        for node in &self.nodes[1..] {
            node.types(&["page", "join", name, &text(&claimed["page_id"]), "--replace"]);
        }
        share_page_named(site, &self.nodes, &PEOPLE[..1]);
        first.types(&["host", site, "--as", PEOPLE[0]]);
    }

    /// Updates the claimed name or publishes a site. The node refuses both while it may be behind.
    fn change_own_pages(&mut self) {
        if !self.is_up(0) {
            return;
        }
        self.proposed += 1;
        if self.random.percent(30) {
            let folder = self.nodes[0].file("site");
            fs::create_dir_all(&folder).expect("a folder");
            fs::write(format!("{folder}/index.html"), self.proposed.to_string()).expect("a file");
            match self.nodes[0].try_types(&[
                "site",
                "publish",
                &folder,
                "www.blogs",
                "--as",
                PEOPLE[0],
            ]) {
                Ok(_) => self.site = self.proposed,
                Err(error) => assert!(is_about_being_behind(&error), "{error}"),
            }
            return;
        }
        let (address, login) =
            (address(self.proposed), data_encoding::BASE64.encode(self.login.as_bytes()));
        let path = format!("/nic/update?hostname=homelab&myip={address}");
        let response = self.get(0, HTTP, &path, &format!("Authorization: Basic {login}"));
        match response.split_whitespace().next() {
            Some("good") => self.claimed = Some(address),
            word => assert_eq!(word, Some("911"), "{response}"),
        }
    }

    /// The body of the response to an HTTP request on a node's machine.
    fn get(&self, n: usize, server: &'static str, path: &str, header: &str) -> String {
        let stream =
            self.machines[n].spawn(move || TcpStream::connect(server)).join().expect("a socket");
        let (mut stream, mut response) = (stream.expect("it listens"), String::new());
        let request = format!("GET {path} HTTP/1.0\r\n{header}\r\n\r\n");
        stream.write_all(request.as_bytes()).expect("it reads");
        stream.read_to_string(&mut response).expect("it responds");
        response.split_once("\r\n\r\n").expect("a response").1.to_owned()
    }

    /// Backs up the first node.
    fn back_up(&mut self) {
        self.nodes[0].types(&["backup", "--keys", "--force", &self.nodes[0].file("backup")]);
        let pages = fs::read_dir(self.nodes[0].file("data/pages")).expect("it has pages");
        let logs = pages.map(|page| page.expect("a page").path().join("log"));
        self.logs =
            logs.map(|log| (log.clone(), fs::metadata(log).expect("a log").len())).collect();
    }

    /// Takes the first node back to its backup, or cuts its logs there. Before that its peers get all that it has
    /// acknowledged: a disk that loses the only copy is no fault of djdns.
    fn roll_back(&mut self, fault: Fault) {
        self.heal();
        self.wait_for_one_state();
        self.kill(0);
        if let Fault::Restore = fault {
            fs::remove_dir_all(self.nodes[0].file("data")).expect("it is removed");
            self.nodes[0].types(&[
                "restore",
                "--same-node",
                "--yes",
                &self.nodes[0].file("backup"),
            ]);
        } else {
            for (log, length) in &self.logs {
                let log = File::options().write(true).open(log).expect("a log");
                let present = log.metadata().expect("a log").len();
                log.set_len(present.min(*length)).expect("it is cut");
            }
        }
        self.heights[0] = 0;
        // It starts without a peer, so that changes arrive while it is behind.
        firewall::partition(self.machines, &[0]);
        self.revive(0);
        self.has_cut_logs = matches!(fault, Fault::ShortLogs);
        (0..3).for_each(|_| self.change_own_pages());
    }

    fn is_up(&self, n: usize) -> bool {
        self.nodes[n].daemon.is_some() && !self.stopped.contains(&n)
    }

    /// The page on a node. Checks that there is no fork, and that the height has not gone back.
    fn observe(&mut self, n: usize) -> Value {
        let page = self.nodes[n].json(&["page", "show", "club"]);
        let height = page["height"].as_u64().expect("a height");
        let seal = page["seal"].as_str().expect("a seal");
        assert!(page["forked"].is_null() && page["damaged"].is_null(), "node {n}: {page}");
        assert!(height >= self.heights[n], "node {n} was at height {}: {page}", self.heights[n]);
        self.heights[n] = height;
        let known = self.seals.entry(height).or_insert_with(|| seal.to_owned());
        assert_eq!(known, seal, "node {n} has another seal at height {height}");
        page
    }

    /// All people in a random order.
    fn shuffled(&mut self) -> [usize; NODES] {
        let mut people = std::array::from_fn(|n| n);
        (1..NODES).for_each(|n| people.swap(n, self.random.below(n + 1)));
        people
    }

    /// Proposes a new name, or an address for one of two names that several people want.
    fn propose(&mut self) {
        let [author, supporter, waverer, ..] = self.shuffled();
        if !self.is_up(author) {
            return;
        }
        self.proposed += 1;
        let is_contested = self.random.percent(25);
        let owner = match is_contested {
            true => format!("contested{}", self.random.below(2)),
            false => format!("n{}", self.proposed),
        };
        let (approval, rejection) = ((supporter, "--approve"), (supporter, "--reject"));
        let (ballots, has_enough) = match self.random.below(5) {
            0 => (vec![rejection, approval], true),
            1 => (vec![(waverer, "--reject"), (waverer, "--withdraw"), approval], true),
            2 => (vec![approval, (supporter, "--withdraw")], false),
            _ => (vec![approval], true),
        };
        let address = address(self.proposed);
        let words = ["set", "--page", "club", &owner, "A", &address.to_string()];
        let proposal = self.nodes[author]
            .try_types(&[&words[..], &["--as", PEOPLE[author], "--json"]].concat());
        let proposal: Value = match proposal {
            Ok(report) => serde_json::from_str(&report).expect("it prints JSON"),
            Err(error) => return assert!(author == 0 && is_about_being_behind(&error), "{error}"),
        };
        self.voting.push_back(Change {
            operation: proposal["id"].as_str().expect("an id").to_owned(),
            owner,
            address,
            ballots: ballots.into(),
            attempts: 0,
            must_win: has_enough && !is_contested,
        });
    }

    /// Tries the next ballot of the change that has waited longest.
    fn vote(&mut self) {
        let Some(mut change) = self.voting.pop_front() else { return };
        let (voter, option) = change.ballots[0];
        if self.is_up(voter) {
            let words = ["vote", "club", &change.operation, option, "--as", PEOPLE[voter]];
            match self.nodes[voter].try_types(&words) {
                Ok(_) => drop(change.ballots.pop_front()),
                Err(error) => {
                    assert!(!error.contains("panicked"), "{error}");
                    change.attempts += 1;
                }
            }
        }
        if change.ballots.is_empty() {
            self.won.extend(change.must_win.then_some((change.owner, change.address)));
        } else if change.must_win || change.attempts < ATTEMPTS_MAX {
            self.voting.push_back(change);
        }
    }

    /// Replaces a person's presence: with another name, and sometimes with another node.
    fn replace_presence(&mut self) {
        let [person, other, ..] = self.shuffled();
        let node = &self.node_keys[if self.random.percent(20) { other } else { person }];
        let name = format!("Person{person}v{}", self.random.below(1000));
        if self.is_up(person) {
            let words = ["host", "club", "--node", node, "--name", &name, "--as", PEOPLE[person]];
            self.nodes[person].types(&words);
        }
    }

    /// Lets people work for this long.
    fn work(&mut self, milliseconds: u64) {
        let end = clock::ticks() + milliseconds;
        while clock::ticks() < end {
            self.propose();
            self.change_own_pages();
            (0..3).for_each(|_| self.vote());
            if self.random.percent(30) {
                self.replace_presence();
            }
            let n = self.random.below(NODES);
            if self.is_up(n) {
                self.observe(n);
            }
            clock::pause(Duration::from_millis(self.random.below(300) as u64));
        }
    }

    fn signal(&self, n: usize, signal: Signal) {
        self.nodes[n].daemon.as_ref().expect("it runs").signal(signal);
    }

    /// Kills a daemon if it runs, and checks its log, which the next start overwrites.
    fn kill(&mut self, n: usize) {
        if self.is_up(n) {
            self.observe(n);
        }
        if self.nodes[n].daemon.is_some() {
            self.nodes[n].kill();
        }
        self.stopped.remove(&n);
        let log = self.nodes[n].complaints();
        // A node notices that its logs were cut if its index had been flushed after the backup.
        let is_expected =
            |line: &&str| n == 0 && self.has_cut_logs && line.contains(" was repaired. ");
        let mut lines = log.lines().filter(|line| !is_expected(line));
        let is_alarm = |line: &str| ALARMS.iter().any(|alarm| line.contains(alarm));
        assert!(!lines.any(is_alarm), "the log of node {n}:\n{log}");
    }

    /// Starts or continues a daemon that is not up.
    fn revive(&mut self, n: usize) {
        if self.stopped.remove(&n) {
            self.signal(n, Signal::CONT);
        } else if self.nodes[n].daemon.is_none() {
            self.has_cut_logs &= n != 0;
            self.nodes[n].run_with_http(&self.machines[n], HTTP);
            self.observe(n);
        }
    }

    fn inject(&mut self, fault: Fault) {
        let count = *self.random.pick(&[1, 1, 2]);
        let shuffled = self.shuffled();
        let is_of_first = matches!(fault, Fault::Restore | Fault::ShortLogs);
        let victims = if is_of_first { &[0] } else { &shuffled[..count] };
        println!("{fault:?} of {victims:?} at heights {:?}", self.heights);
        let machines = self.machines;
        for &n in victims {
            match fault {
                Fault::Kill => self.kill(n),
                Fault::Restart => {
                    self.kill(n);
                    self.revive(n);
                }
                Fault::Stop if self.is_up(n) => {
                    self.stopped.insert(n);
                    self.signal(n, Signal::STOP);
                }
                Fault::OneWay => firewall::block(&machines[n], machines),
                Fault::Stop
                | Fault::Partition
                | Fault::Loss
                | Fault::Restore
                | Fault::ShortLogs => {}
            }
        }
        match fault {
            Fault::Partition => firewall::partition(machines, victims),
            Fault::Restore | Fault::ShortLogs => self.roll_back(fault),
            Fault::Loss => {
                let percent = *self.random.pick(&[10, 25, 40]);
                machines.iter().for_each(|machine| firewall::lose(machine, percent));
            }
            _ => {}
        }
    }

    fn heal(&mut self) {
        firewall::clear(self.machines);
        (0..NODES).for_each(|n| self.revive(n));
    }

    /// Injects every kind of fault once, in a random order. Some faults overlap.
    fn spell(&mut self) {
        let mut faults = FAULTS.to_vec();
        self.back_up();
        self.work(1000);
        while !faults.is_empty() {
            let fault = faults.swap_remove(self.random.below(faults.len()));
            if self.random.percent(60) {
                self.heal();
            }
            self.inject(fault);
            self.work(SPELL_MILLISECONDS / FAULTS.len() as u64);
        }
    }

    /// Heals all faults, and waits for a new seal on every node.
    fn recover(&mut self) {
        self.heal();
        let healed = clock::ticks();
        (0..NODES).for_each(|n| drop(self.observe(n)));
        let top = self.heights.into_iter().max().expect("five nodes");
        // A quiet page gets no seal.
        self.nodes[0].types(&["host", "club", "--name", &format!("At{top}"), "--as", PEOPLE[0]]);
        self.wait_for_seal_above(top);
        println!("all nodes are above height {top} after {} ms", clock::ticks() - healed);
        self.wait_until("all ballots are cast", |soak| {
            (0..soak.voting.len()).for_each(|_| soak.vote());
            soak.voting.retain(|change| change.must_win);
            soak.voting.is_empty()
        });
    }

    fn wait_for_seal_above(&mut self, height: u64) {
        self.wait_until("every node has a new seal", |soak| {
            (0..NODES).all(|n| soak.observe(n)["height"].as_u64() > Some(height))
        });
    }

    /// Waits until all nodes have the same seal and open operations, and every ratified change is final.
    fn wait_for_one_state(&mut self) {
        self.wait_until("all nodes have one final state", |soak| {
            let fields = ["soft_entries", "seal", "state_root", "open_operations"];
            let pages = (0..NODES).map(|n| soak.observe(n));
            let states: Vec<_> = pages.map(|page| fields.map(|it| page[it].clone())).collect();
            let is_one = |page: &&str| {
                let shown = soak.nodes.iter().map(|node| node.json(&["page", "show", page]));
                let shown: Vec<Value> = shown.collect();
                assert!(shown.iter().all(|page| page["forked"].is_null()), "{shown:?}");
                shown
                    .iter()
                    .all(|page| page["soft_entries"] == 0 && page["seal"] == shown[0]["seal"])
            };
            states[0][0] == 0
                && states.iter().all(|state| *state == states[0])
                && OWN_PAGES.iter().all(is_one)
        });
    }

    fn wait_until(&mut self, goal: &str, is_reached: impl Fn(&mut Self) -> bool) {
        let end = clock::ticks() + PATIENCE.as_millis() as u64;
        while !is_reached(self) {
            assert!(clock::ticks() < end, "not in time: {goal}\n{}", self.report());
            clock::pause(Duration::from_millis(200));
        }
    }

    fn report(&self) -> String {
        let of_node = |(n, node): (usize, &Node)| {
            let shown = [&["status", "--details"][..], &["peers"], &["proposals", "club"]];
            let shown = shown.map(|words| node.says(words)).concat();
            format!("--- node {n} at height {}\n{shown}{}", self.heights[n], node.complaints())
        };
        self.nodes.iter().enumerate().map(of_node).collect()
    }

    /// Checks the DNS answers and the whole log of the page on every node.
    fn verify(&self) {
        for (n, (node, machine)) in self.nodes.iter().zip(self.machines).enumerate() {
            let server = node.daemon.as_ref().expect("it runs").dns();
            let resolver = machine.spawn(move || Resolver::new(server)).join().expect("a socket");
            for (owner, address) in &self.won {
                let answer = resolver.addresses(&format!("{owner}.club."));
                assert_eq!(answer, [*address], "{owner} on node {n}\n{}", self.report());
            }
            assert_eq!(resolver.addresses("homelab."), Vec::from_iter(self.claimed), "on node {n}");
            for page in ["club"].iter().chain(&OWN_PAGES) {
                node.types(&["page", "verify", page, "--full"]);
            }
        }
    }

    /// Checks that the first node publishes again, and that another node gets that site.
    fn verify_site(&mut self) {
        let before = self.site;
        self.wait_until("a site is published", |soak| {
            soak.change_own_pages();
            soak.site > before
        });
        self.wait_for_one_state();
        let site = self.get(1, "127.0.0.1:8055", "/", "Host: www.blogs.localhost:8055");
        assert_eq!(site, self.site.to_string());
    }
}

fn is_about_being_behind(error: &str) -> bool {
    error.contains("It seals nothing and takes no changes of the page")
}

/// S2 accepts: one seal of each height, and a new seal after every spell of faults.
/// S5 accepts: every acknowledged change with enough votes, though nodes are killed at any moment.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn five_nodes_seal_one_history_under_faults() {
    let lan = Lan::new(NODES as u8);
    let mut soak = Soak::start(&lan.machines, Random::seed(2));
    let spells = if std::env::var_os("DJDNS_FULL").is_some() { 30 } else { 1 };
    for _ in 0..spells {
        soak.spell();
        soak.recover();
    }
    soak.verify_site();
    println!(
        "{} proposals, {} must win, heights {:?}",
        soak.proposed,
        soak.won.len(),
        soak.heights
    );
    assert!(!soak.won.is_empty(), "no change got enough votes");
    soak.verify();
    (0..NODES).for_each(|n| soak.kill(n));
    soak.heal();
    soak.verify();
    soak.wait_for_one_state();
    (0..NODES).for_each(|n| soak.kill(n));
}
