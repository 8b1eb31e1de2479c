//! Nodes in homes, behind routers that translate addresses (N9).

use std::{
    net::{IpAddr, SocketAddr, UdpSocket},
    time::Duration,
};

use djdns_os::clock;

use super::node::Node;
use crate::support::{
    homes::{Internet, Router},
    lan::Machine,
};

/// The default port for peers.
const PORT: u16 = 31415;

const ZONE: &str = "$TTL 60\nwww A 192.0.2.80\n";

/// Settings of a node that knows these others.
fn knowing(others: &[&Machine]) -> String {
    let contacts: Vec<String> =
        others.iter().map(|other| format!("\"{}:{PORT}\"", other.address)).collect();
    format!("lan = false\nport-mapping = false\ncontact = [{}]", contacts.join(", "))
}

/// The key of a node.
fn key_of(node: &Node) -> String {
    let shown = node.types(&["peers", "--json"]);
    let (_, key) = shown.split_once("\"node\":\"").expect("its key");
    key.split('"').next().unwrap_or_default().to_owned()
}

/// Answers one datagram on this machine with the address from which it came.
fn mirror(machine: &Machine) -> SocketAddr {
    let (ready, is_ready) = std::sync::mpsc::channel();
    machine.spawn(move || {
        let socket = UdpSocket::bind(("0.0.0.0", PORT)).expect("the port is free there");
        ready.send(()).expect("the test waits");
        let (_, from) = socket.recv_from(&mut [0; 8]).expect("a datagram");
        socket.send_to(from.to_string().as_bytes(), from).expect("it is sent");
    });
    is_ready.recv().expect("it starts");
    (machine.address, PORT).into()
}

/// The network of these tests is as they need it: a router keeps or changes the port that others see.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn routers_show_one_port_or_several() {
    let mut internet = Internet::new();
    let servers = [internet.machine(), internet.machine()];
    for kind in [Router::Cone, Router::Symmetric] {
        let home = internet.home(1, kind);
        let mirrors = [mirror(&servers[0]), mirror(&servers[1])];
        let seen = home.machines[0].spawn(move || {
            let socket = UdpSocket::bind(("0.0.0.0", PORT)).expect("the port is free there");
            socket.set_read_timeout(Some(Duration::from_secs(10))).expect("a time");
            mirrors.map(|mirror| {
                socket.send_to(b"?", mirror).expect("there is a way");
                let mut answer = [0; 64];
                let length = socket.recv(&mut answer).expect("the mirror answers");
                let answer = String::from_utf8_lossy(&answer[..length]).into_owned();
                answer.parse::<SocketAddr>().expect("an address")
            })
        });
        let seen = seen.join().expect("it ends");
        assert_eq!(seen.map(|address| address.ip()), [IpAddr::from(home.address()); 2]);
        match kind {
            Router::Cone => assert_eq!(seen.map(|address| address.port()), [PORT; 2]),
            Router::Symmetric => assert_ne!(seen[0], seen[1]),
        }
    }
    internet.expect_no_strays();
    let away = servers[0].spawn(|| {
        let socket = UdpSocket::bind("0.0.0.0:0").expect("a port");
        socket.send_to(b"?", "198.18.0.1:9").expect("it goes to the hub");
    });
    away.join().expect("it ends");
    while internet.strays() == 0 {
        clock::pause(Duration::from_millis(10));
    }
}

/// N9 accepts: two nodes behind routers that a common neighbour introduces. They go on without it.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn two_homes_meet_through_a_neighbour() {
    let mut internet = Internet::new();
    let server = internet.machine();
    let homes = [internet.home(1, Router::Cone), internet.home(1, Router::Cone)];
    let hotel = internet.home(1, Router::Cone);
    let mut common = Node::start(&server, &knowing(&[]));
    let [mut ann, ben] =
        homes.each_ref().map(|home| Node::start(&home.machines[0], &knowing(&[&server])));
    for node in [&ann, &ben] {
        node.types_until(&["peers", "--json"], &server.address.to_string());
    }
    ann.types(&["connect", &key_of(&ben)]);
    let page = ben.founds("club", ZONE);
    ann.types(&["page", "join", "club", &page, "--replace"]);
    ann.resolves("www.club", "192.0.2.80");
    for (node, other) in [(&ann, &homes[1]), (&ben, &homes[0])] {
        let peers = node.types_until(&["peers", "--json"], &other.address().to_string());
        assert!(peers.contains("\"found\":\"exchange\""), "{peers}");
    }
    // Elsewhere the node remembers the other one, whose router does not know the new address.
    ann.kill();
    ann.run(&hotel.machines[0]);
    ann.types_until(&["peers", "--json"], &homes[1].address().to_string());
    ben.types_until(&["peers", "--json"], &hotel.address().to_string());
    common.kill();
    ann.types_until_without(&["peers", "--json"], &server.address.to_string());
    let second = ben.founds("second", ZONE);
    ann.types(&["page", "join", "second", &second]);
    ann.resolves("www.second", "192.0.2.80");
    internet.expect_no_strays();
}

/// N9 refuses: a node whose router changes its port. Only its own reports say so. Without a relay no
/// connection is made.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_symmetric_router_is_named() {
    let mut internet = Internet::new();
    let servers = [internet.machine(), internet.machine()];
    let homes = [internet.home(1, Router::Cone), internet.home(1, Router::Symmetric)];
    let settings = format!("{}\nrelay = false", knowing(&[]));
    let _common = servers.each_ref().map(|server| Node::start(server, &settings));
    let contacts = knowing(&[&servers[0], &servers[1]]);
    let [ann, ben] = homes.each_ref().map(|home| Node::start(&home.machines[0], &contacts));
    let said = "another port for each peer";
    ben.types_until(&["peers"], said);
    assert!(ben.types_until(&["status"], said).contains("through a relay"));
    let refused = ann.try_types(&["connect", &key_of(&ben)]).expect_err("there is no way");
    assert!(refused.contains("could introduce it"), "{refused}");
    ann.types_until(&["peers", "--json"], &servers[1].address.to_string());
    assert!(!ann.types(&["status", "--details"]).contains(said));
    internet.expect_no_strays();
}
