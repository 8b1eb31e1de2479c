//! Two nodes on loopback keep pages and ballots in step, and either works without the other.

use std::{
    net::Ipv4Addr,
    process::{Command, Stdio},
    time::Duration,
};

use djdns_api::control::calls::ListPeers;
use djdns_base::key::SecretKey;
use djdns_beacon::Beacon;
use djdns_os::clock;

use crate::support::daemon::{Daemon, Home, PATIENCE, back_off, program};

mod crowded;
mod flow;
mod hostile;
mod joining;
mod light;
mod messages;
mod problems;
mod replacing;
mod reports;
mod requests;
mod unchosen;

const ZONE: &str = "$TTL 60\nwww A 192.0.2.80\n";

/// A node, and the address where peers reach it.
struct Node {
    home: Home,
    daemon: Option<Daemon>,
    reached_at: String,
}

impl Node {
    /// Starts a node that knows only these peers.
    fn start(peers: &[&str]) -> Node {
        let mut node =
            Node { home: Home::new(), daemon: None, reached_at: "127.0.0.1:0".to_owned() };
        node.run(peers);
        node
    }

    /// Starts it again with the same data.
    fn run(&mut self, peers: &[&str]) {
        let settings = "[peers]\nlan = false\nport-mapping = false\ndht = \"off\"\n";
        let config = self.home.write("djdns.toml", settings);
        let mut command = self.home.serve_with_peers();
        command.args(["--listen", &self.reached_at, "--config"]).arg(config);
        // Timeouts of peers are no warnings.
        command.arg("-v");
        for peer in peers {
            command.args(["--peer", peer]);
        }
        let daemon = self.home.start_as(&mut command);
        let peers = daemon.call(&ListPeers).expect("peers are on");
        self.reached_at = peers.network.listening[0].to_string();
        self.daemon = Some(daemon);
    }

    fn kill(&mut self) {
        self.daemon.take().expect("it runs").kill();
    }

    /// Stops it, so that its peers notice at once.
    fn end(&mut self) {
        self.daemon.take().expect("it runs").terminate();
    }

    /// Runs a command there. Returns its output, or its error when it failed.
    fn try_types(&self, words: &[&str]) -> Result<String, String> {
        let mut command = self.home.program(&program());
        command.arg("--data-dir").arg(self.home.data_dir()).args(words).stderr(Stdio::piped());
        let output = command.output().expect("the program starts");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
    }

    #[track_caller]
    fn types(&self, words: &[&str]) -> String {
        self.try_types(words).unwrap_or_else(|said| panic!("djdns {}: {said}", words.join(" ")))
    }

    /// Founds a page and trusts it. Returns its id.
    fn founds(&self, name: &str, zone: &str) -> String {
        self.founds_with(name, zone, &[])
    }

    fn founds_with(&self, name: &str, zone: &str, more: &[&str]) -> String {
        let file = self.home.write("zone", zone).display().to_string();
        let founded = ["page", "create", name, "--zone", &file, "--participant", "demo:alice"];
        let id = self.types(&[&founded[..], &["--participant", "demo:bob", "-q"], more].concat());
        let id = id.trim().to_owned();
        self.types(&["page", "join", name, &id, "--replace"]);
        id
    }

    /// Alice proposes this change. Returns its id.
    fn proposes(&self, page: &str, change: &[&str]) -> String {
        let command = match change {
            ["set" | "add" | "delete", ..] => [change, &["--page", page]].concat(),
            _ => [&["propose", page], change].concat(),
        };
        let said = self.types(&[&command[..], &["--as", "demo:alice"]].concat());
        said.lines().next().expect("an id").to_owned()
    }

    /// Alice and Bob propose and approve this change.
    fn changes(&self, page: &str, change: &[&str]) {
        let operation = self.proposes(page, change);
        self.types(&["vote", page, &operation[..8], "--approve", "--as", "demo:bob"]);
    }

    /// The id of a page's newest seal.
    fn seal_of(&self, page: &str) -> String {
        let shown = self.types(&["page", "show", page]);
        let line = shown.lines().find_map(|line| line.strip_prefix("seal id "));
        line.expect("it has one").trim().to_owned()
    }

    /// Asks its DNS until this is the answer. Returns how long that took.
    #[track_caller]
    fn answers(&self, name: &str, expect: &str) -> Duration {
        let expect: Ipv4Addr = expect.parse().expect("an address");
        let resolver = self.daemon.as_ref().expect("it runs").resolver();
        let begun = clock::ticks();
        loop {
            let found = resolver.addresses(name);
            let waited = Duration::from_millis(clock::ticks() - begun);
            if found == [expect] {
                return waited;
            }
            let peers = || self.try_types(&["peers"]);
            assert!(waited < PATIENCE, "{name} has {found:?}, not {expect}: {:?}", peers());
            clock::pause(Duration::from_millis(10));
        }
    }

    /// Runs a command until it prints this.
    #[track_caller]
    fn says(&self, words: &[&str], expect: &str) {
        let begun = clock::ticks();
        loop {
            let said = self.try_types(words);
            if said.as_ref().is_ok_and(|said| said.contains(expect)) {
                return;
            }
            let waited = Duration::from_millis(clock::ticks() - begun);
            assert!(waited < PATIENCE, "{}: not {expect}: {said:?}", words.join(" "));
            back_off(begun);
        }
    }

    /// Waits until it holds an operation.
    #[track_caller]
    fn hears_of(&self, page: &str, operation: &str) {
        let begun = clock::ticks();
        while !self.types(&["proposals", page]).contains(&operation[..8]) {
            let waited = Duration::from_millis(clock::ticks() - begun);
            assert!(waited < PATIENCE, "it does not hear of {operation}");
            back_off(begun);
        }
    }
}

#[test]
fn a_page_resolves_on_a_peer_after_its_founder_ends() {
    vote_and_lose_the_founder();
}

#[test]
#[ignore = "measures time: tests/run timed"]
fn a_ballot_reaches_a_peer_within_a_second() {
    let waited = vote_and_lose_the_founder();
    assert!(waited < Duration::from_secs(1), "it took {waited:?}");
}

/// Returns how long a ballot took to the other node.
fn vote_and_lose_the_founder() -> Duration {
    // Both times the restarted node makes the connection: its peer notices the loss at once.
    let two = Node::start(&[]);
    let mut one = Node::start(&[&two.reached_at]);
    let page = one.founds("club", ZONE);
    let said = two.types(&["page", "join", "club", &page, "--replace"]);
    assert!(said.contains("fetched: the page is here"), "{said}");
    two.answers("www.club.", "192.0.2.80");
    let operation = one.proposes("club", &["set", "new", "A", "192.0.2.81"]);
    two.hears_of("club", &operation);
    two.types(&["vote", "club", &operation[..8], "--approve", "--as", "demo:bob"]);
    two.answers("new.club.", "192.0.2.81");
    let waited = one.answers("new.club.", "192.0.2.81");

    // One node ends, and the other takes changes alone. Both have them when the first is back.
    one.kill();
    let said = two.proposes("club", &["set", "alone", "A", "192.0.2.82"]);
    two.types(&["vote", "club", &said[..8], "--approve", "--as", "demo:bob"]);
    two.answers("alone.club.", "192.0.2.82");
    one.run(&[&two.reached_at]);
    one.answers("alone.club.", "192.0.2.82");
    one.answers("www.club.", "192.0.2.80");
    waited
}

/// N2 accepts: a question about a page that is missing here, as is its parent, which a page here links. Both
/// are kept current from then on.
/// N2 refuses: a page that no page links; and a thousand names that their parent does not link.
#[test]
fn a_missing_linked_page_is_fetched_and_answered() {
    fetch_linked_pages();
}

#[test]
#[ignore = "measures time: tests/run timed"]
fn linked_pages_arrive_within_five_seconds() {
    let waited = fetch_linked_pages();
    assert!(waited < Duration::from_secs(5), "it took {waited:?}");
}

/// Returns how long the first answer took.
fn fetch_linked_pages() -> Duration {
    let one = Node::start(&[]);
    let deep = one.founds("deep.sub.above", ZONE);
    let below = one.founds("sub.above", &format!("{ZONE}deep PAGE {deep}\n"));
    let other = one.founds("other", ZONE);
    let above = one.founds("above", &format!("$TTL 60\nsub PAGE {below}\n"));
    let mut two = Node::start(&[&one.reached_at]);
    let said = two.types(&["page", "join", "above", &above]);
    assert!(said.contains("fetched: the page is here"), "{said}");
    let waited = two.answers("www.deep.sub.above.", "192.0.2.80");

    for (page, name) in [("deep.sub.above", "new.deep.sub.above."), ("sub.above", "new.sub.above.")]
    {
        let said = one.proposes(page, &["set", "new", "A", "192.0.2.81"]);
        one.types(&["vote", page, &said[..8], "--approve", "--as", "demo:bob"]);
        two.answers(name, "192.0.2.81");
    }
    let pages = two.types(&["page", "list", "--details"]);
    assert!(pages.contains("deep.sub.above") && !pages.contains(&other[..8]), "{pages}");
    for n in 0..1000 {
        let resolver = two.daemon.as_ref().expect("it runs").resolver();
        assert!(resolver.addresses(&format!("www.none{n}.above.")).is_empty());
    }
    assert_eq!(two.types(&["page", "list", "--details"]), pages, "nothing came of it");
    // After a restart the reason for keeping each page is known: a key of this machine takes part in one, and
    // the page above is kept for that one.
    let shows = |two: &Node, name: &str, expect: &str| {
        let said = two.types(&["page", "show", name]);
        assert!(said.contains(expect), "{name}: not {expect}: {said}");
    };
    assert_eq!(pages.matches("fetched on demand").count(), 2, "{pages}");
    shows(&two, "deep.sub.above", "is removed only to free space");
    two.proposes("deep.sub.above", &["set", "newer", "A", "192.0.2.82"]);
    two.kill();
    two.run(&[&one.reached_at]);
    shows(&two, "above", "it is trusted here");
    shows(&two, "sub.above", "it links to another stored page");
    shows(&two, "deep.sub.above", "a user of this machine is a participant");
    waited
}

#[test]
fn a_failed_connection_is_explained() {
    let one = Node::start(&[]);
    let check = |to: &str, expect: &str| {
        let said = one.try_types(&["connect", to]).expect_err("no node is there");
        assert!(said.contains(expect) && super::commands::is_one_message(&said), "{to}: {said}");
    };
    check(&one.reached_at, "is this node itself");
    check("127.0.0.1:9", "127.0.0.1:9");
    check("DMCT:0.5428:31415", "the beacon is cut off");
    check("https://127.0.0.1:9", "cannot connect to https://127.0.0.1:9");
    check("DMCT:0.5428:31415:a3f2c8b9", "Discovery on this network is off");
    let two = Node::start(&[]);
    let beacon = two.types(&["beacon", "--long"]);
    let long = beacon.split_whitespace().find(|word| word.contains('/')).expect("a beacon");
    let own = two.try_types(&["connect", long]).expect_err("it is itself");
    assert!(own.contains("this node's own"), "{own}");
    let met = one.types(&["connect", long]);
    assert!(met.contains("is connected at 127.0.0.1:"), "{met}");
    // Tables name a peer by the beginning of its key.
    let beginning = &met["did:key:".len()..][..12];
    let again = one.types(&["connect", beginning]);
    assert!(again.contains("was already connected"), "{again}");
    assert!(one.types(&["status", "--details"]).contains("connected to 1 peer"));
    assert!(one.types(&["peers"]).contains(&two.reached_at));
}

/// G13 accepts: a stranger's petition reaches the hosts of the page, and the decision comes back.
#[test]
fn a_petition_reaches_the_hosts_and_is_answered() {
    let one = Node::start(&[]);
    let page = one.founds("club", ZONE);
    ["demo:alice", "demo:bob"].iter().for_each(|who| _ = one.types(&["host", "club", "--as", who]));
    let two = Node::start(&[&one.reached_at]);
    two.types(&["page", "join", "club", &page, "--replace"]);
    two.says(&["attestations", "club"], "fresh");
    two.types(&["key", "new", "zoe"]);
    let asks = |name: &str| {
        let words = ["request", "club", "set", name, "A", "192.0.2.7", "--words", "please"];
        let said = two.types(&[&words[..], &["--as", "zoe"]].concat());
        said.trim().to_owned()
    };
    let (taken, refused) = (asks("friend"), asks("www2"));
    one.says(&["requests", "club"], &taken[..8]);
    one.says(&["requests", "club"], &refused[..8]);
    two.says(&["request", "status", &taken], "waiting");
    one.types(&["propose", "club", "--from-request", &taken, "--as", "demo:alice"]);
    one.types(&[
        "requests",
        "club",
        &refused,
        "--refuse",
        "--reason",
        "that is ours",
        "--as",
        "demo:bob",
    ]);
    two.says(&["request", "status", &taken], "proposed by a member");
    two.says(&["request", "status", &refused], "that is ours");
    // Forgetting a page removes its petitions.
    two.types(&["page", "forget", "club", "--yes"]);
    let said = two.try_types(&["request", "status", &taken]).expect_err("it is forgotten");
    assert!(said.contains("no request here starts with"), "{said}");
}

/// N10 accepts: a page that a peer has founded with a key of this machine. It is offered until it is fetched.
#[test]
fn a_participant_is_offered_the_page_of_a_peer() {
    let (one, mut two) = (Node::start(&[]), Node::start(&[]));
    let key = two.types(&["key", "new", "ben", "-q"]);
    let key = key.split_whitespace().find(|word| word.starts_with("did:key:")).expect("a key");
    let founded =
        ["page", "create", "ourclub", "--participant", "demo:alice", "--participant", key];
    let id = one.types(&[&founded[..], &["-q"]].concat()).trim().to_owned();
    let other = one.founds("others", ZONE);
    let inbox = |two: &Node| two.types(&["inbox"]);
    assert_eq!(inbox(&two), "", "no peer is connected");
    two.end();
    two.run(&[&one.reached_at]);
    let command = format!("djdns page join ourclub {id}");
    two.says(&["inbox"], &format!("you are a participant of ourclub, which a peer has: {command}"));
    assert!(!inbox(&two).contains(&other), "ben takes no part in it");
    let shown = two.types(&["inbox", "--json"]);
    assert!(shown.contains("\"offered\"") && shown.contains(&id), "{shown}");
    two.types(&command.split(' ').skip(1).collect::<Vec<_>>());
    assert!(!inbox(&two).contains("which a peer has"), "it is here now");
}

/// D6 accepts: a connection to a node whose beacon is in a page, by name.
#[test]
fn connect_takes_the_name_of_a_beacon() {
    let one = Node::start(&[]);
    let page = one.founds("club", ZONE);
    let publish = ["beacon", "publish", "club", "--owner", "home", "--as", "demo:alice"];
    let said = one.types(&publish);
    let operation = said.lines().next().expect("an id");
    one.types(&["vote", "club", &operation[..8], "--approve", "--as", "demo:bob"]);
    let drawn = one.types(&["beacon", "--qr"]);
    assert!(drawn.lines().count() > 20 && drawn.contains("DMCT:"), "{drawn}");
    let two = Node::start(&[]);
    let bundle = one.home.write("club.bundle", "").display().to_string();
    one.types(&["page", "export", "club", "--format", "bundle", "-o", &bundle]);
    two.types(&["page", "carry", &bundle]);
    two.types(&["page", "join", "club", &page, "--replace"]);
    let met = two.types(&["connect", "home.club"]);
    assert!(met.contains("connected") && met.contains(&one.reached_at), "{met}");
    let other = "5f".repeat(32);
    let said =
        two.try_types(&["page", "carry", &bundle, "--id", &other]).expect_err("another page");
    assert!(said.contains("another page than you expect") && said.contains(&page), "{said}");
}

/// D1 refuses: a beacon that has expired, was cut off or changed, or stands for another node.
#[test]
fn a_bad_beacon_or_page_name_is_explained() {
    let (one, two) = (Node::start(&[]), Node::start(&[]));
    let at = [two.reached_at.parse().expect("an address")];
    let stranger = SecretKey::from_seed(&[7; 32]);
    let signed = |expires| Beacon::sign(&stranger, &at, expires).expect("a beacon").to_string();
    let (expired, foreign) = (signed(1_700_000_000), signed(clock::now() + 3600));
    let check = |words: &[&str], expect: &str| {
        let said = one.try_types(words).expect_err("it is refused");
        assert!(
            said.contains(expect) && super::commands::is_one_message(&said),
            "{words:?}: {said}"
        );
    };
    check(&["connect", &expired], "expired on 2023-11-14");
    check(&["connect", &foreign], "and not did:key:");
    let at = foreign.len() - 20;
    let other = if foreign[at..].starts_with('A') { "B" } else { "A" };
    let changed = format!("{}{other}{}", &foreign[..at], &foreign[at + 1..]);
    // An unreadable beacon is a usage error.
    let broken = [(&foreign[..at], "is cut off or damaged"), (&changed, "was modified")];
    for (code, expect) in broken {
        let said = one.try_types(&["connect", code]).expect_err("it is refused");
        assert!(said.contains(expect), "{code}: {said}");
    }
    // A page has one name only.
    let page = two.founds("club", ZONE);
    one.types(&["connect", &two.reached_at]);
    check(&["page", "join", "shop", &page, "--replace"], "club");
}

/// T2: trust in a mistyped page id, which no node has, is taken back.
#[test]
fn trust_in_a_page_that_is_not_here_is_taken_back() {
    let node = Node::start(&[]);
    let wrong = "11".repeat(32);
    node.types(&["page", "join", "club", &wrong, "--replace"]);
    assert!(node.types(&["status"]).contains("11111111"));
    assert!(node.try_types(&["page", "forget", "club"]).is_err(), "nothing of it is here");
    node.types(&["page", "forget", "club", "--untrust"]);
    assert!(!node.types(&["status", "--details"]).contains("11111111"));
    assert!(node.try_types(&["page", "forget", "club", "--untrust"]).is_err());
}

/// T2: a trusted page that was forgotten is fetched again, unless the trust was removed with it.
#[test]
fn a_forgotten_page_that_is_trusted_comes_back() {
    let one = Node::start(&[]);
    let page = one.founds("club", ZONE);
    let two = Node::start(&[&one.reached_at]);
    two.types(&["page", "join", "club", &page, "--replace"]);
    two.says(&["page", "list"], "club ");
    two.types(&["page", "forget", "club", "--yes"]);
    two.says(&["page", "list"], "club ");
    two.types(&["page", "forget", "club", "--yes", "--untrust"]);
    two.says(&["status", "--details"], "connected to 1 peer");
    assert!(!two.types(&["page", "list"]).contains("club "));
}

/// `djdns connect` finds a node by a name whose address is in a page here, and in no other DNS.
#[test]
fn connect_takes_a_name_from_a_page() {
    let one = Node::start(&[]);
    let two = Node::start(&[]);
    let (_, port) = one.reached_at.rsplit_once(':').expect("a port");
    two.founds("club", "$TTL 60\nnode A 127.0.0.1\nmail MX 5 node\n");
    let said = two.types(&["connect", &format!("node.club:{port}")]);
    assert!(said.contains(&one.reached_at), "{said}");
    for nowhere in ["mail.club", "none.club"] {
        let said = two.try_types(&["connect", nowhere]).expect_err("no node is there");
        assert!(said.contains("no page here has a BEACON or an address there"), "{said}");
    }
}

/// T4: a copied data directory seals a second time. A node that learns of both seals stops, and goes on with
/// the branch that its operator chooses, though the evidence remains.
#[test]
fn each_node_resolves_a_fork_for_itself() {
    let mut one = Node::start(&[]);
    let page = one.founds_with("club", ZONE, &["--param", "seal_interval=1"]);
    for who in ["demo:alice", "demo:bob"] {
        one.types(&["host", "club", "--as", who]);
    }
    one.says(&["page", "show", "club"], "height 1, ");
    one.end();
    let mut twin = Node { home: Home::new(), daemon: None, reached_at: "127.0.0.1:0".to_owned() };
    let [from, to] = [&one, &twin].map(|node| node.home.data_dir());
    assert!(Command::new("cp").arg("-r").args([from, to]).status().expect("cp runs").success());
    one.run(&[]);
    let three = Node::start(&[&one.reached_at]);
    three.types(&["page", "join", "club", &page, "--replace"]);
    three.says(&["page", "show", "club"], "height 1, ");
    one.changes("club", &["set", "www", "A", "192.0.2.1"]);
    three.says(&["page", "show", "club"], "height 2, ");
    one.end();
    twin.run(&[]);
    twin.types(&["machines", "--old-machine", "gone"]);
    twin.changes("club", &["set", "www", "A", "192.0.2.2"]);
    twin.says(&["page", "show", "club"], "height 2, ");
    twin.types(&["connect", &three.reached_at]);
    for node in [&twin, &three] {
        node.says(&["status"], "club is forked: at height 2");
    }
    let seal = three.seal_of("club");
    assert!(three.types(&["page", "choose", "club", &seal]).contains("which this machine has"));
    // The other node has shown its seal again by now. Its own operator decides there.
    twin.says(&["status"], "club is forked: at height 2");
    assert!(!three.types(&["status"]).contains("is forked"));
    // The chosen seal may come from the other node before this one answers.
    let chosen = twin.types(&["page", "choose", "club", &seal, "--yes"]);
    assert!(!chosen.contains("which this machine has"), "{chosen}");
    twin.answers("www.club.", "192.0.2.1");
    twin.says(&["page", "show", "club"], "height 2, ");
    twin.changes("club", &["set", "new", "A", "192.0.2.3"]);
    three.answers("new.club.", "192.0.2.3");
    for node in [&twin, &three] {
        node.says(&["page", "show", "club"], "height 3, ");
        assert!(!node.types(&["status"]).contains("is forked"));
    }
}
