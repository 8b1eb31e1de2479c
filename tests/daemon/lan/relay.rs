//! Nodes that cannot connect directly, and the nodes that relay for them (N11).

use std::{
    fs,
    io::{Read, Write},
    net::TcpStream,
    os::unix::fs::PermissionsExt,
    process::Command,
};

use super::{
    content::noise,
    firewall,
    node::{Node, contacts, share_page, wait_for, wait_until_connected},
};
use crate::support::{
    homes::{Internet, Router},
    lan::{Lan, Machine},
    tools::tool,
};
use rustix::process::Signal;

const QUIET: &str = "lan = false\nport-mapping = false";
const METRICS: &str = "127.0.0.1:8053";
const OWN: &str = "djdns_relay_forwarded_bytes_total{nodes=\"own\"}";
const STRANGERS: &str = "djdns_relay_forwarded_bytes_total{nodes=\"strangers\"}";

/// Starts a node that serves its metrics.
fn start(machine: &Machine, settings: &str) -> Node {
    let mut node = Node::new(machine, &format!("{QUIET}\n{settings}"));
    node.run_with_http(machine, METRICS);
    node
}

fn metric(machine: &Machine, name: &str) -> u64 {
    let text = machine.spawn(|| {
        let (mut stream, mut text) = (TcpStream::connect(METRICS)?, String::new());
        stream.write_all(b"GET /metrics HTTP/1.0\r\nHost: localhost\r\n\r\n")?;
        stream.read_to_string(&mut text).map(|_| text)
    });
    let text = text.join().expect("it ends").expect("the node answers");
    let value = text.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok());
    value.unwrap_or_else(|| panic!("no {name} in {text}"))
}

fn ip(machine: &Machine, words: &str) {
    let status = Command::new(tool("ip")).args(machine.inside()).args(words.split(' ')).status();
    assert!(status.expect("it starts").success(), "{words}");
}

/// Runs a command that proposes a change, and approves the change.
fn decide(node: &Node, words: &[&str]) {
    let said = node.types(&[words, &["--page", "club", "--as", "demo:alice", "--json"]].concat());
    let (_, operation) = said.split_once("\"operation\":{\"id\":\"").expect("it is proposed");
    node.types(&["vote", "club", &operation[..8], "--as", "demo:bob"]);
}

/// Adds a song on one node, and fetches it on the other.
fn pass_song(from: &Node, to: &Node, bytes: usize) {
    let (file, out, song) = (from.file("Noise.wav"), to.file("out.wav"), noise(bytes));
    fs::write(&file, &song).expect("it is written");
    let add = ["track", "add", &file, "--page", "club", "--as", "demo:alice", "-q"];
    from.types(&["vote", "club", from.types(&add).trim(), "--as", "demo:bob"]);
    to.types_until(&["track", "list"], "Noise");
    to.types(&["track", "get", "noise", "-o", &out]);
    assert!(fs::read(&out).expect("it has arrived") == song);
}

/// N11 accepts: a page, a seal, a song and a task through a stranger that has no page, on a path of the least size.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn everything_works_through_a_stranger() {
    let mut internet = Internet::new();
    let server = internet.machine();
    let homes = [Router::Cone, Router::Symmetric].map(|kind| internet.home(1, kind));
    ip(&homes[1].machines[0], "ip link set eth0 mtu 1280");
    let stranger = start(&server, "relay-stranger-pair-rate = \"200K\"");
    let nodes = homes.each_ref().map(|home| start(&home.machines[0], &contacts([&server])));
    nodes.iter().for_each(|node| wait_until_connected(node, &stranger));
    let [ann, eve] = &nodes;
    // The router shows the stranger another port than this one.
    assert!(ann.types(&["connect", &homes[1].address().to_string()]).contains("through a relay"));
    share_page(&nodes, &["demo:alice", "demo:bob"]);
    ann.types(&["host", "club", "--as", "demo:alice"]);
    eve.types(&["host", "club", "--as", "demo:bob"]);
    let proposed =
        ann.types(&["set", "--page", "club", "www", "A", "192.0.2.1", "--as", "demo:alice"]);
    wait_for("the vote", || {
        eve.try_types(&["vote", "club", &proposed[..8], "--as", "demo:bob"]).is_ok()
    });
    for node in &nodes {
        node.types_until(&["explain", "www.club", "--json"], "\"status\":\"sealed\"");
    }

    pass_song(ann, eve, 600_000);
    assert!(metric(&server, STRANGERS) > 600_000);
    assert!(metric(&server, "djdns_relay_dropped_bytes_total") > 0);

    if cfg!(not(feature = "portable")) {
        let (program, input) = (eve.file("twice.sh"), ann.file("part"));
        fs::write(&program, "#!/bin/sh\ncat input input\n").expect("it is written");
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).expect("it is there");
        fs::write(&input, "ha").expect("it is written");
        let new = ["agent", "new", "eve", "--only-from=anyone", "--capability", "twice"];
        decide(eve, &[&new[..], &["--run", &program]].concat());
        ann.types_until(&["agent", "find", "twice"], "eve.club");
        assert_eq!(ann.types(&["agent", "ask", "twice", "--input", &input]), "haha");
    }

    assert_eq!(metric(&homes[1].machines[0], "djdns_peers_relayed"), 1);
    assert_eq!(metric(&server, OWN), 0);
    assert!(!stranger.types(&["page", "list"]).contains("club"));
    for node in &nodes {
        let beacon = node.types(&["beacon", "--long", "--json"]);
        assert!(!beacon.contains(&server.address.to_string()), "{beacon}");
    }
    internet.expect_no_strays();
}

/// N11 accepts: the hosts of the relay's own page beyond the limits for strangers. They find each other without a command.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn own_nodes_are_not_limited_as_strangers() {
    let mut internet = Internet::new();
    let server = internet.machine();
    let homes = [(); 2].map(|()| internet.home(1, Router::Symmetric));
    let relay = start(&server, "relay-stranger-rate = \"1K\"");
    let [ann, ben] = homes.each_ref().map(|home| start(&home.machines[0], &contacts([&server])));
    // Ben gets the page from the relay.
    let nodes = [ann, relay, ben];
    share_page(&nodes, &["demo:alice", "demo:bob"]);
    nodes[0].types(&["host", "club", "--as", "demo:alice"]);
    nodes[2].types(&["host", "club", "--as", "demo:bob"]);
    // Until the relay knows both hosts, it counts their traffic as strangers' traffic.
    for host in [&nodes[0], &nodes[2]] {
        nodes[1].types_until(&["page", "show", "club", "--json"], &host.key());
    }
    pass_song(&nodes[0], &nodes[2], 2_000_000);
    assert!(metric(&server, OWN) > 1_900_000);
    internet.expect_no_strays();
}

/// N11 accepts: another relay after the first was turned off, and a direct connection once the firewall allows it.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn relays_give_way_to_a_direct_connection() {
    let lan = Lan::new(4);
    let [first, second, left, right] = &lan.machines[..] else { unreachable!() };
    firewall::block(left, [right]);
    firewall::block(right, [left]);
    let relays = [start(first, ""), start(second, "relay = false")];
    let nodes = [left, right].map(|machine| start(machine, &contacts([first, second])));
    for relay in &relays {
        nodes.iter().for_each(|node| wait_until_connected(node, relay));
    }
    nodes[0].types(&["connect", &nodes[1].key()]);
    assert_eq!([first, second].map(|at| metric(at, "djdns_relay_pairs")), [1, 0]);
    for (relay, is_on) in [(&relays[1], true), (&relays[0], false)] {
        relay.configure(&format!("{QUIET}\nrelay = {is_on}"));
        relay.daemon.as_ref().expect("it runs").signal(Signal::HUP);
        // The second relay has to be on before the first is off.
        relay.types_until(&["logs"], "configuration reloaded");
    }
    share_page(&nodes, &["demo:alice", "demo:bob"]);
    wait_for("the other relay", || metric(second, STRANGERS) > 0);
    wait_for("the end of the first relay", || metric(first, "djdns_relay_pairs") == 0);
    firewall::clear(&lan.machines);
    wait_until_connected(&nodes[0], &nodes[1]);
    drop(relays);
    pass_song(&nodes[0], &nodes[1], 100_000);
}
