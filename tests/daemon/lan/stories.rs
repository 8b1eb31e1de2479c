//! Pages on several machines of a local network, with real daemons.

use std::{fs, net::UdpSocket};

use super::node::{Node, PORT};
use crate::support::{lan::Lan, relay::Relay};

const ZONE: &str = "$TTL 60\nwww A 192.0.2.80\n";

/// Two laptops on one network without internet: a page founded on one resolves on the other.
fn two_laptops(peers: &str, meet: impl Fn(&Node, &Node)) {
    let lan = Lan::new(2);
    let [one, two] = &lan.machines[..] else { unreachable!() };
    let (one, two) = (Node::start(one, peers), Node::start(two, peers));
    meet(&one, &two);
    let page = one.founds("club", ZONE);
    // The page is trusted before it is here, so the node looks for it.
    let _ = two.try_types(&["page", "join", "club", &page, "--replace"]);
    two.resolves("www.club", "192.0.2.80");
}

fn wait_for_each_other(one: &Node, two: &Node) {
    for node in [one, two] {
        node.types_until(&["peers", "--json"], "\"connected_seconds\"");
    }
}

/// D2 accepts: DNS-SD alone.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn two_laptops_meet_by_dns_sd_alone() {
    two_laptops("lan = \"dns-sd\"", wait_for_each_other);
}

/// D2 accepts: the broadcast alone.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn two_laptops_meet_by_broadcast_alone() {
    two_laptops("lan = \"broadcast\"", wait_for_each_other);
}

/// D1 accepts: a long beacon, which connects by itself.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn two_laptops_meet_by_a_long_beacon_alone() {
    two_laptops("lan = false", |one, two| {
        let beacon = one.types(&["beacon", "--long"]);
        let code = beacon.split_whitespace().find(|word| word.starts_with("DMCT:"));
        two.types(&["connect", code.expect("a beacon")]);
        wait_for_each_other(one, two);
    });
}

/// The server of a zone that a page delegates is asked on another machine.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_delegated_zone_is_resolved_by_its_server() {
    let lan = Lan::new(2);
    let [host, laptop] = &lan.machines[..] else { unreachable!() };
    let (ready, is_ready) = std::sync::mpsc::channel();
    let server = host.spawn(move || {
        let socket = UdpSocket::bind("0.0.0.0:53").expect("port 53 is free there");
        ready.send(()).expect("the test waits");
        let mut query = [0; 512];
        let (len, from) = socket.recv_from(&mut query).expect("it is asked");
        // An address for the question, which the header and an OPT of 11 octets surround.
        let question = &query[12..len - 11];
        let head = [query[0], query[1], 0x84, 0, 0, 1, 0, 1, 0, 0, 0, 0];
        let record = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 192, 0, 2, 81];
        socket.send_to(&[&head[..], question, &record].concat(), from).expect("it is sent");
        query[2] & 1
    });
    is_ready.recv().expect("the server starts");
    let node = Node::start(laptop, "lan = false");
    node.founds("club", &format!("$TTL 60\nlab NS ns.lab\nns.lab A {}\n", host.address));
    node.resolves("www.lab.club", "192.0.2.81");
    assert_eq!(
        server.join().expect("it answers"),
        0,
        "without RD, so that nothing can go in circles"
    );
}

/// Only one of the two can connect, and the line loses every fifth datagram.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_page_arrives_over_a_lossy_one_way_line() {
    let lan = Lan::apart(2);
    let [host, laptop] = &lan.machines[..] else { unreachable!() };
    let relay = Relay::start(&lan, laptop, host, PORT, 20, 1);
    let one = Node::start(host, "lan = false");
    let two = Node::start(laptop, &format!("lan = false\ncontact = [\"{}\"]", relay.address));
    let page = one.founds("club", ZONE);
    let _ = two.try_types(&["page", "join", "club", &page, "--replace"]);
    two.resolves("www.club", "192.0.2.80");
    change(&one, &two, "new", "192.0.2.81");
    one.resolves("new.club", "192.0.2.81");
    two.resolves("new.club", "192.0.2.81");
}

/// Alice proposes a name on one node, Bob approves it on another.
fn change(alice: &Node, bob: &Node, owner: &str, address: &str) {
    agree([(alice, "demo:alice"), (bob, "demo:bob")], owner, address);
}

/// One person proposes a name on a node, the other approves it on another. Two people propose on the two
/// sides, because two changes by one author from the same seal leave only the newer.
fn agree([author, other]: [(&Node, &str); 2], owner: &str, address: &str) {
    let proposed = ["set", "--page", "club", owner, "A", address, "--as", author.1, "-q"];
    let operation = author.0.types(&proposed);
    let operation = operation.lines().next().expect("an id").trim().to_owned();
    other.0.types_until(&["proposals", "club"], &operation[..8]);
    other.0.types(&["vote", "club", &operation, "--as", other.1]);
}

/// Three nodes of one network that hold the page `club`, founded on the first.
fn three(lan: &Lan) -> [Node; 3] {
    let [one, two, three] = &lan.machines[..] else { unreachable!() };
    let nodes = [one, two, three].map(|machine| Node::start(machine, ""));
    let page = nodes[0].founds("club", ZONE);
    for node in &nodes[1..] {
        let _ = node.try_types(&["page", "join", "club", &page, "--replace"]);
        node.resolves("www.club", "192.0.2.80");
    }
    nodes
}

/// Waits until all of them have the same seal and state.
#[track_caller]
fn end_equal(nodes: &[Node]) {
    let state = nodes[0].state_of("club");
    nodes.iter().for_each(|node| assert_eq!(node.state_of("club"), state));
}

/// With a cable pulled, names still resolve. Changes from both sides meet when it is back.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn changes_on_both_sides_of_a_cut_cable_meet() {
    let lan = Lan::new(3);
    let nodes = three(&lan);
    lan.machines[0].unplug();
    nodes[0].resolves("www.club", "192.0.2.80");
    change(&nodes[1], &nodes[2], "there", "192.0.2.82");
    nodes[2].resolves("there.club", "192.0.2.82");
    agree([(&nodes[0], "demo:bob"), (&nodes[0], "demo:alice")], "here", "192.0.2.83");
    lan.machines[0].plug();
    for node in &nodes {
        node.resolves("there.club", "192.0.2.82");
        node.resolves("here.club", "192.0.2.83");
    }
    end_equal(&nodes);
}

/// Five nodes that all know only the first one. The others go on after it is killed, and nothing is lost when
/// all of them are killed and started again.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn nodes_go_on_without_the_first_one() {
    let lan = Lan::new(5);
    let first = lan.machines[0].address;
    let met = format!("lan = false\ncontact = [\"{first}:{PORT}\"]");
    let mut nodes: Vec<Node> = vec![Node::start(&lan.machines[0], "lan = false")];
    let page = nodes[0].founds("club", ZONE);
    nodes.extend(lan.machines[1..].iter().map(|machine| Node::start(machine, &met)));
    for node in &nodes[1..] {
        let _ = node.try_types(&["page", "join", "club", &page, "--replace"]);
        node.resolves("www.club", "192.0.2.80");
    }
    // They learn of each other from the first.
    for node in &nodes[1..] {
        for other in lan.machines[1..].iter().map(|machine| machine.address.to_string()) {
            if !node.is_at(&other) {
                node.types_until(&["peers"], &format!(" {other}:"));
            }
        }
    }
    nodes[0].kill();
    change(&nodes[1], &nodes[4], "new", "192.0.2.84");
    nodes[1..].iter().for_each(|node| node.resolves("new.club", "192.0.2.84"));
    nodes[1..].iter_mut().for_each(Node::kill);
    for (node, machine) in nodes.iter_mut().zip(&lan.machines) {
        node.run(machine);
    }
    nodes.iter().for_each(|node| node.resolves("new.club", "192.0.2.84"));
    end_equal(&nodes);
}

/// Five nodes, one of which can only connect outward, over a line that loses every fifth datagram. Three and
/// two of them are parted and take different changes. They meet again, and are all killed and started again.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn five_nodes_end_equal_after_a_partition() {
    let lan = Lan::with_one_apart(4);
    let (others, apart) = lan.machines.split_at(4);
    let relay = Relay::start(&lan, &apart[0], &others[0], PORT, 20, 7);
    let mut nodes: Vec<Node> = others.iter().map(|machine| Node::start(machine, "")).collect();
    let calls = format!("lan = false\ncontact = [\"{}\"]", relay.address);
    nodes.push(Node::start(&apart[0], &calls));
    let page = nodes[0].founds("club", ZONE);
    for node in &nodes[1..] {
        let _ = node.try_types(&["page", "join", "club", &page, "--replace"]);
        node.resolves("www.club", "192.0.2.80");
    }
    lan.part(&[2, 3]);
    agree([(&nodes[4], "demo:alice"), (&nodes[1], "demo:bob")], "here", "192.0.2.85");
    agree([(&nodes[2], "demo:bob"), (&nodes[3], "demo:alice")], "there", "192.0.2.86");
    for (node, side) in nodes.iter().zip([0, 0, 1, 1, 0]) {
        node.resolves("www.club", "192.0.2.80");
        let (name, address) = [("here.club", "192.0.2.85"), ("there.club", "192.0.2.86")][side];
        node.resolves(name, address);
    }
    lan.heal(&[2, 3]);
    let all_know = |nodes: &[Node]| {
        for node in nodes {
            node.resolves("here.club", "192.0.2.85");
            node.resolves("there.club", "192.0.2.86");
        }
    };
    all_know(&nodes);
    nodes.iter_mut().for_each(Node::kill);
    for (node, machine) in nodes.iter_mut().zip(&lan.machines) {
        node.run(machine);
    }
    all_know(&nodes);
    change(&nodes[4], &nodes[3], "last", "192.0.2.87");
    nodes.iter().for_each(|node| node.resolves("last.club", "192.0.2.87"));
    end_equal(&nodes);
}

/// T7: one of three clocks is three hours off. Its node reports that, stays in step, and does not disturb the
/// others.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_node_with_a_wrong_clock_stays_in_step() {
    // Clocks are compared in whole seconds, so exactly three hours may be reported as two.
    for off in [3 * 3600 + 30, -3 * 3600 - 30] {
        let lan = Lan::new(3);
        let [one, two, three] = &lan.machines[..] else { unreachable!() };
        let mut nodes: Vec<Node> = [one, two].map(|machine| Node::start(machine, "")).into();
        nodes.push(Node::start_ahead(three, "", off));
        let page = nodes[0].founds("club", ZONE);
        for node in &nodes[1..] {
            let _ = node.try_types(&["page", "join", "club", &page, "--replace"]);
            node.resolves("www.club", "192.0.2.80");
        }
        let how = if off > 0 { "3 hours ahead of" } else { "3 hours behind" };
        nodes[2].types_until(&["status"], how);
        for node in &nodes[..2] {
            assert!(!node.types(&["status"]).contains("clock is"), "theirs are right");
        }
        change(&nodes[0], &nodes[1], "right", "192.0.2.88");
        nodes.iter().for_each(|node| node.resolves("right.club", "192.0.2.88"));
        change(&nodes[1], &nodes[2], "wrong", "192.0.2.89");
        nodes.iter().for_each(|node| node.resolves("wrong.club", "192.0.2.89"));
        nodes[2].set_clock_right();
        nodes[2].types_until_without(&["status"], how);
        change(&nodes[2], &nodes[0], "later", "192.0.2.90");
        nodes.iter().for_each(|node| node.resolves("later.club", "192.0.2.90"));
        end_equal(&nodes);
    }
}

/// A page's log is damaged on one of three nodes: it reports that, goes on with its other pages, and repairs
/// the page from its peers without a command. It keeps the damaged log.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_damaged_page_is_fetched_from_the_others_again() {
    let lan = Lan::new(3);
    let mut nodes = three(&lan);
    let page = nodes[0].types(&["page", "show", "club", "--json"]);
    let (_, page) = page.split_once("\"page_id\":\"").expect("it is shown");
    let page = page.split('"').next().unwrap_or_default().to_owned();
    let other = nodes[1].founds("other", ZONE);
    nodes[1].kill();
    nodes[1].spoils(&page);
    let log = nodes[1].file(&format!("data/pages/{page}/log"));
    let damaged = fs::read(&log).expect("the log");
    change(&nodes[0], &nodes[2], "new", "192.0.2.91");
    nodes[1].run(&lan.machines[1]);
    nodes[1].resolves("www.other", "192.0.2.80");
    nodes[1].resolves("new.club", "192.0.2.91");
    nodes[1].resolves("www.club", "192.0.2.80");
    nodes[1].types_until_without(&["status"], "being repaired");
    assert!(nodes[1].complaints().contains("damaged"), "{}", nodes[1].complaints());
    nodes[1].types(&["page", "verify", "club", "--full"]);
    assert_eq!(fs::read(format!("{log}.damaged-1")).expect("the damaged log is kept"), damaged);
    end_equal(&nodes);
    assert_ne!(page, other);
}

/// Two machines with a copied data directory, and so with one node key, each report the other's address.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn two_nodes_with_one_key_report_each_other() {
    let lan = Lan::new(2);
    let [first, second] = &lan.machines[..] else { unreachable!() };
    let mut one = Node::start(first, "");
    one.kill();
    let two = one.copied_to(second);
    one.run(first);
    for (node, other) in [(&one, second), (&two, first)] {
        for command in ["status", "peers"] {
            let said = node.types_until(&[command], "another node uses this node's key");
            assert!(said.contains(&format!("{}", other.address)), "{said}");
        }
    }
}
