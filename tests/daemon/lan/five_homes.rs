//! Homes with default settings, around a DHT of real libtorrent nodes. Only one test names an address (D3, D4, D8).

use std::{thread, time::Duration};

use djdns_os::clock;

use super::node::{Node, PATIENCE, contacts, wait_until_connected};
use crate::support::{
    homes::{Home, Internet, Router},
    miniupnpd::{Miniupnpd, Offer},
    public_dht::PublicDht,
};

/// The longest time from `djdns join` until the page is there.
const MEETING: Duration = Duration::from_secs(60);
const ADDRESS: &str = "192.0.2.80";
const FRIENDS: [&str; 5] = ["ann", "ben", "cleo", "dan", "eve"];
/// A part of the notice that a node prints when it enters the DHT.
const NOTICE: &str = "dht = \"off\"";

fn laptop(home: &Home, dht: &PublicDht) -> Node {
    Node::start_with_resolver(&home.machines[0], dht, "", &[])
}

/// Makes a key, and returns its public half.
fn new_key(node: &Node, name: &str) -> String {
    node.json(&["key", "new", name])["key"].as_str().expect("a key").to_owned()
}

/// Founds `ourclub` alone, with an address at `www`. Returns what `djdns page join` printed.
fn found_alone(node: &Node) -> String {
    node.types(&["key", "new", "ann"]);
    let page = node.types(&["page", "create", "ourclub", "--participant", "ann", "-q"]);
    let said = node.says(&["page", "join", "ourclub", page.trim()]);
    node.types(&["set", "--page", "ourclub", "www", "A", ADDRESS]);
    said
}

fn invitation(node: &Node) -> String {
    node.types(&["page", "invite", "ourclub"]).trim().to_owned()
}

/// Repeats a command until it prints `expect`, for at most [`MEETING`] after the tick `begun`.
#[track_caller]
fn within_a_minute(begun: u64, node: &Node, words: &[&str], expect: &str) {
    within(MEETING, begun, node, words, expect);
}

#[track_caller]
fn within(time_limit: Duration, begun: u64, node: &Node, words: &[&str], expect: &str) {
    loop {
        let said = node.says(words);
        let waited = Duration::from_millis(clock::ticks() - begun);
        assert!(
            waited < time_limit,
            "`djdns {}` does not print `{expect}` in time: {said}\n{}{}",
            words.join(" "),
            node.says(&["peers"]),
            node.complaints()
        );
        if said.contains(expect) {
            return;
        }
        clock::pause(Duration::from_millis(250));
    }
}

/// Follows the page of an invitation.
#[track_caller]
fn follow(node: &Node, line: &str) {
    let begun = clock::ticks();
    node.types(&["join", line, "--only-follow"]);
    within_a_minute(begun, node, &["resolve", "www.ourclub", "--offline"], ADDRESS);
    println!("the page arrived after {} ms", clock::ticks() - begun);
}

/// The story of the README. Cleo's router offers UPnP, and Eve's is symmetric.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn five_friends_share_a_page_without_any_setting() {
    let mut internet = Internet::new();
    let dht = PublicDht::start(&mut internet);
    let homes = FRIENDS
        .map(|name| internet.home(1, if name == "eve" { Router::Symmetric } else { Router::Cone }));
    let _upnp = Miniupnpd::start(&homes[2], Offer::All);
    let nodes = homes.each_ref().map(|home| laptop(home, &dht));
    let [ann, ben, cleo, _, eve] = &nodes;
    let friends = || nodes.iter().zip(FRIENDS);

    let keys: Vec<String> = friends().map(|(node, name)| new_key(node, name)).collect();
    // The default interval would only add a minute of waiting.
    let mut create = vec!["page", "create", "ourclub", "--param", "seal_interval=1s", "-q"];
    create.extend(keys.iter().flat_map(|key| ["--participant", key]));
    let page = ann.types(&create);
    let begun = clock::ticks();
    thread::scope(|scope| {
        for (node, name) in friends() {
            let page = page.trim();
            scope.spawn(move || {
                node.types(&["page", "join", "ourclub", page]);
                within_a_minute(begun, node, &["page", "show", "ourclub"], page);
                println!("{name} has the page after {} ms", clock::ticks() - begun);
                node.types(&["host", "ourclub", "--as", name]);
            });
        }
    });

    let proposed = ann.types(&["set", "--page", "ourclub", "www", "A", ADDRESS, "--as", "ann"]);
    let proposal = &proposed[..8];
    ben.types_until(&["proposals", "ourclub"], proposal);
    ben.types(&["vote", "ourclub", proposal, "--as", "ben"]);
    for node in &nodes {
        node.resolves("www.ourclub", ADDRESS);
        node.types_until(&["explain", "www.ourclub", "--json"], "\"status\":\"sealed\"");
    }

    cleo.types_until(&["status", "--details"], &format!("reachable at {}", homes[2].address()));
    eve.types_until(&["status", "--json"], "\"reachable\":false");
    eve.types(&["key", "name", "cleo", &keys[2]]);
    eve.types_until(&["peers"], "  cleo  ");
    // Eve and Ann can meet only through Cleo's node.
    wait_until_connected(ann, cleo);
    wait_until_connected(eve, cleo);
    eve.types(&["connect", &ann.key()]);
    eve.types_until(&["peers"], "relayed by cleo");
    for node in &nodes {
        let status = node.types_until(&["status", "--json"], "\"unsealed\":[]");
        assert!(!status.contains('<'), "raw XML: {status}");
    }
    internet.expect_no_strays();
}

/// D8 accepts: two homes without an open port, and without any third djdns.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn two_closed_homes_meet_within_a_minute() {
    let mut internet = Internet::new();
    let dht = PublicDht::start(&mut internet);
    let homes = [(); 2].map(|()| internet.home(1, Router::Cone));
    let [ann, ben] = homes.each_ref().map(|home| laptop(home, &dht));
    found_alone(&ann);
    follow(&ben, &invitation(&ann));
    wait_until_connected(&ann, &ben);
    ben.types_until(&["status", "--json"], "\"reachable\":false");
    internet.expect_no_strays();
}

/// D8 accepts: a configured contact behind a closed router. The nodes share no page, so only the doorbell connects them.
///
/// The advice about a contact that is off takes a minute, so it is checked only with `DJDNS_FULL=1`.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_configured_contact_is_rung() {
    let mut internet = Internet::new();
    let dht = PublicDht::start(&mut internet);
    let homes = [(); 2].map(|()| internet.home(1, Router::Cone));
    let [mut ann, mut ben] = homes.each_ref().map(|home| laptop(home, &dht));
    for node in [&ann, &ben] {
        found_alone(node);
    }
    ann.types_until(&["peers"], "DHT: joined");
    ben.configure(&contacts([&homes[0].router]));
    ben.kill();
    ben.run_with_resolver(&homes[1].machines[0], &dht, &[]);
    within_a_minute(clock::ticks(), &ben, &["peers"], &ann.key());
    if std::env::var_os("DJDNS_FULL").is_some() {
        ann.kill();
        ben.kill();
        ben.run_with_resolver(&homes[1].machines[0], &dht, &[]);
        within(MEETING + PATIENCE, clock::ticks(), &ben, &["peers"], "forward UDP port 31415");
        for command in ["peers", "status"] {
            let said = ben.types_until(&[command], "forward UDP port 31415");
            assert!(said.contains(&format!("{} does not respond", homes[0].address())), "{said}");
        }
    }
    internet.expect_no_strays();
}

/// D4 accepts: an invitation whose author is off, while another member is on.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn an_invitation_works_while_its_author_is_off() {
    let mut internet = Internet::new();
    let dht = PublicDht::start(&mut internet);
    let homes = [(); 3].map(|()| internet.home(1, Router::Cone));
    let [mut ann, ben, cleo] = homes.each_ref().map(|home| laptop(home, &dht));
    found_alone(&ann);
    let line = invitation(&ann);
    follow(&ben, &line);
    ann.kill();
    follow(&cleo, &line);
    internet.expect_no_strays();
}

/// D3 refuses: the DHT for a node that only answers queries, has no peers, or is told to stay out.
/// D3 accepts: the DHT once the user shares a page, with one notice.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_node_enters_the_dht_only_for_its_user() {
    let mut internet = Internet::new();
    let dht = PublicDht::start(&mut internet);
    let homes = [(); 4].map(|()| internet.home(1, Router::Cone));
    let start = |n: usize, settings, options| {
        Node::start_with_resolver(&homes[n].machines[0], &dht, settings, options)
    };
    let mut trying = start(0, "", &[]);
    let apart = [start(1, "", &["--listen", "off"]), start(2, "dht = \"off\"", &[])];
    let mut inviting = start(3, "", &[]);

    trying.resolves("brickwindows.ff.ct", "192.0.2.42");
    trying.resolves("www.example.com", "192.0.2.250");
    let change = ["set", "--page", "ff.ct", "new", "A", ADDRESS, "--as", "demo:alice"];
    for words in [&change[..], &["host", "ff.ct", "--as", "demo:alice"], &["status"], &["peers"]] {
        trying.types(words);
    }
    trying.kill();
    trying.run_with_resolver(&homes[0].machines[0], &dht, &[]);
    for node in &apart {
        let said = found_alone(node)
            + &node.says(&["host", "ourclub"])
            + &node.says(&["page", "invite", "ourclub"]);
        assert!(said.contains("DJDNS:OURCLUB/") && !said.contains(NOTICE), "{said}");
    }

    // The nodes above have had at least as much time as this one needs.
    let mut said = found_alone(&inviting) + &inviting.says(&["page", "invite", "ourclub"]);
    inviting.types_until(&["peers"], "DHT: joined");
    assert!(dht.was_contacted_by(homes[3].address()));
    assert!(dht.names_queried_by(homes[3].address()).contains(&"dht.libtorrent.org".to_owned()));
    assert_eq!(said.matches(NOTICE).count(), 1, "{said}");
    said = inviting.says(&["host", "ourclub"]);
    inviting.kill();
    inviting.run_with_resolver(&homes[3].machines[0], &dht, &[]);
    inviting.types_until(&["peers"], "DHT: joined");
    said += &inviting.says(&["page", "invite", "ourclub"]);
    assert!(!said.contains(NOTICE), "{said}");

    for home in &homes[..3] {
        let names = dht.names_queried_by(home.address());
        assert!(
            !names.iter().any(|name| name.contains("torrent") || name.contains("dht")),
            "{names:?}"
        );
        assert!(!dht.was_contacted_by(home.address()), "{}", home.address());
    }
    internet.expect_no_strays();
}
