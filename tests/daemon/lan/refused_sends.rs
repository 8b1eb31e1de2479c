//! A machine whose own firewall refuses its sends says so, and a machine without a network does not.

use djdns_os::clock;

use super::{
    firewall,
    node::{Node, PATIENCE, PORT},
};
use crate::support::{daemon::back_off, lan::Lan};

const NO_DISCOVERY: &str = "lan = false\ndht = \"off\"\nport-mapping = false";
const REFUSES: &str = "this machine's system refuses to send";

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_refusal_is_named_until_sends_work() {
    let lan = Lan::new(2);
    let [ann, ben] = [0, 1].map(|n| Node::start(&lan.machines[n], NO_DISCOVERY));
    let address = format!("{}:{PORT}", lan.machines[0].address);
    firewall::refuse(&lan.machines[1], "oifname eth0");
    for command in [&["connect", &address][..], &["status"], &["peers"]] {
        let said = ben.says(command);
        assert!(said.contains(REFUSES) && said.contains("nftables"), "{said}");
        assert!(!said.contains("not running there"), "{said}");
    }
    firewall::clear(&lan.machines);
    for said in [&ann, &ben].map(|node| node.says(&["status"])) {
        assert!(!said.contains(REFUSES), "{said}");
    }
    ben.try_types(&["connect", &address]).expect("sends work");
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn refused_broadcasts_are_named() {
    let lan = Lan::new(1);
    firewall::refuse(&lan.machines[0], "oifname eth0");
    let node = Node::start(&lan.machines[0], "dht = \"off\"\nport-mapping = false");
    let wait_for = |is_named: bool| {
        let begun = clock::ticks();
        while node.says(&["status"]).contains("refuses to send the broadcasts") != is_named {
            let waited = u128::from(clock::ticks() - begun);
            assert!(waited < PATIENCE.as_millis(), "{}", node.says(&["status"]));
            back_off(begun);
        }
    };
    wait_for(true);
    firewall::clear(&lan.machines);
    wait_for(false);
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_missing_route_is_no_refusal() {
    let lan = Lan::new(1);
    lan.machines[0].ip("link set eth0 down");
    let node = Node::start(&lan.machines[0], "dht = \"off\"\nport-mapping = false");
    for address in ["192.0.2.7:31415", "[2001:db8::7]:31415"] {
        let said = node.says(&["connect", address]) + &node.says(&["status"]);
        assert!(said.contains("cannot reach") && !said.contains(REFUSES), "{said}");
    }
}
