//! Nodes of different networks find each other by a DHT that the test starts (D3, D4).

use djdns_base::{id::Id, key::SecretKey, time::MonotonicClock};
use djdns_beacon::{Short, limits::BEACON_PHASES};
use djdns_discovery::{
    dht::{Dht, DhtRole, topic::Topic},
    limits::DHT_SLOT,
};
use djdns_os::clock;

use super::node::Node;
use crate::support::{
    homes::{Internet, Router},
    lan::Machine,
};

const PORT: u16 = 6881;

/// A node of the DHT that knows nothing of djdns, but perhaps another one of the DHT.
fn plain_dht(machine: &Machine, other: Option<&Machine>) -> Dht {
    let address = ([0, 0, 0, 0], PORT).into();
    let seed = Id::hash(&[&machine.address.octets()]);
    let nodes = other.iter().map(|other| (other.address, PORT).into()).collect();
    let start = machine.spawn(move || {
        let dht = Dht::bind(address, DhtRole::Server, seed, MonotonicClock(clock::ticks));
        let dht = dht.expect("the port is free there");
        dht.set_bootstrap_nodes(nodes);
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("it starts");
        runtime.block_on(dht.has_joined());
        dht
    });
    start.join().expect("it starts")
}

/// Settings of a node that knows this node of the DHT, and no peer.
fn knows(dht: &Machine) -> String {
    format!("lan = false\nport-mapping = false\ndht-bootstrap = [\"{}:{PORT}\"]", dht.address)
}

/// D3 accepts: a page that is found in another home, although no address was typed.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_page_is_found_in_another_home() {
    let mut internet = Internet::new();
    let public = internet.machine();
    let homes = [internet.home(1, Router::Cone), internet.home(1, Router::Cone)];
    let _neighbour = Node::start(&public, "port-mapping = false");
    let met = format!("lan = false\nport-mapping = false\ncontact = [\"{}\"]", public.address);
    let [ann, ben] = homes.each_ref().map(|home| Node::start(&home.machines[0], &met));
    let page = ann.founds("club", "www A 192.0.2.80\n");
    ann.types(&["page", "follow", "club", "--announce"]);
    ann.types_until(&["status", "--details"], "that it has club");
    let begun = clock::ticks();
    ben.types(&["page", "join", "club", &page, "--replace"]);
    ben.resolves("www.club", "192.0.2.80");
    let took = clock::ticks() - begun;
    assert!(took < 10_000, "{took} ms");
    let peers = ben.types(&["peers"]);
    assert!(peers.contains(&homes[0].address().to_string()), "{peers}");
    internet.expect_no_strays();
}

/// D3 accepts: a node that moved since the page was copied, found by the key that the page names.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn nodes_of_an_old_page_are_found_where_they_are_now() {
    let mut internet = Internet::new();
    let dht = internet.machine();
    let _dht = plain_dht(&dht, None);
    let [before, now, other] = [internet.machine(), internet.machine(), internet.machine()];
    let mut ann = Node::start(&before, &knows(&dht));
    let page = ann.founds("club", "www A 192.0.2.80\n");
    ann.types(&["host", "club", "--as", "demo:alice"]);
    let mut ben = Node::start(&other, &knows(&dht));
    ben.types(&["page", "join", "club", &page, "--replace"]);
    ben.resolves("www.club", "192.0.2.80");
    // Either of them may have found the other.
    let found = [&ann, &ben].map(|node| node.types(&["peers"])).concat();
    assert!(found.contains("  dht  "), "{found}");
    ben.kill();
    ann.kill();
    ann.run(&now);
    ann.types_until(&["peers"], "DHT: joined");
    ben.run(&other);
    ben.types_until(&["peers"], &now.address.to_string());
    internet.expect_no_strays();
}

/// D4 accepts: nodes that know nothing of each other but the time.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn nodes_meet_in_the_slot_of_the_moment() {
    let mut internet = Internet::new();
    let dht = internet.machine();
    let _dht = plain_dht(&dht, None);
    let machines = [internet.machine(), internet.machine()];
    // It is the last quarter of a slot, and the phase of both nodes has passed.
    let slot = DHT_SLOT.as_secs();
    let ahead = (slot * 7 / 4 - clock::now() % slot) % slot;
    let is_early = |seed: &[u8; 32]| {
        let key = SecretKey::from_seed(seed).public();
        u32::from(Short::of(&key, 1).phase()) < BEACON_PHASES / 2
    };
    let mut seeds = (1..=255).map(|n| [n; 32]).filter(is_early);
    let nodes = machines.each_ref().map(|machine| {
        let seed = seeds.next().expect("half of them are early");
        Node::start_with_key(machine, &knows(&dht), &seed, ahead as i64)
    });
    nodes[1].types_until(&["peers"], &machines[0].address.to_string());
    // Either of them may have found the other.
    let found = nodes.each_ref().map(|node| node.types(&["peers"])).concat();
    assert!(found.contains("  dht  "), "{found}");
    internet.expect_no_strays();
}

/// D1 accepts: a short beacon from paper, which leads to its node by the DHT.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_short_beacon_finds_its_node() {
    let mut internet = Internet::new();
    let dht = internet.machine();
    let _dht = plain_dht(&dht, None);
    let machines = [internet.machine(), internet.machine()];
    let [ann, ben] = machines.each_ref().map(|machine| Node::start(machine, &knows(&dht)));
    ann.types_until(&["peers"], "DHT: joined");
    let said = ann.types(&["beacon"]);
    let short = said.split_whitespace().find(|word| word.starts_with("DMCT:")).expect("a beacon");
    let id: Short = short.parse().expect("it is short");
    // Another node is announced by the same id, and has another key.
    let claiming = internet.machine();
    let _other = Node::start(&claiming, "lan = false\nport-mapping = false\ndht = \"off\"");
    let claims = plain_dht(&claiming, Some(&dht));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
    runtime.expect("a runtime").block_on(async {
        assert!(claims.has_joined().await);
        claims.announce(Topic::Node(id.id()), id.port()).await.expect("it is stored");
    });
    ben.types_until(&["peers"], "DHT: joined");
    let connected = ben.types(&["connect", short]);
    assert!(connected.contains(&machines[0].address.to_string()), "{connected}");
    internet.expect_no_strays();
}

/// D3 accepts: a start without any network, and then one.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn the_dht_is_joined_once_there_is_a_network() {
    let mut internet = Internet::new();
    let dht = internet.machine();
    let _dht = plain_dht(&dht, None);
    let home = internet.home(1, Router::Cone);
    home.machines[0].unplug();
    let node = Node::start(&home.machines[0], &knows(&dht));
    node.types_until(&["peers"], "DHT: not joined");
    home.machines[0].plug();
    node.types_until(&["peers"], "DHT: joined");
    internet.expect_no_strays();
}
