//! A host whose clock leaps by decades, and its peer (S6).

use super::node::Node;
use crate::support::lan::Lan;

const LEAP: i64 = 43 * 365 * 86_400;

/// A host with a clock that can be set, and a peer that follows its page.
fn host_and_peer(lan: &Lan) -> (Node, Node) {
    let (host, peer) =
        (Node::start_ahead(&lan.machines[0], "", 0), Node::start(&lan.machines[1], ""));
    let create = "page create club --param seal_interval=1s --participant demo:alice -q";
    let page = host.types(&create.split(' ').collect::<Vec<_>>());
    host.types(&["page", "join", "club", page.trim(), "--replace"]);
    host.types(&["host", "club", "--as", "demo:alice"]);
    let _ = peer.try_types(&["page", "join", "club", page.trim(), "--replace"]);
    change(&host, "before", &[&peer]);
    (host, peer)
}

/// Sets an address on the host, and waits until it is final on these nodes.
#[track_caller]
fn change(host: &Node, owner: &str, nodes: &[&Node]) {
    host.types(&["set", "--page", "club", owner, "A", "192.0.2.1", "--as", "demo:alice"]);
    wait_until_final(owner, nodes);
}

#[track_caller]
fn wait_until_final(owner: &str, nodes: &[&Node]) {
    for node in nodes {
        node.types_until(&["explain", &format!("{owner}.club"), "--json"], "\"status\":\"sealed\"");
    }
}

/// S6 refuses: a seal dated by a clock that leapt, in a command without a daemon and in a daemon.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_peer_takes_seals_made_under_a_wrong_clock() {
    let lan = Lan::new(2);
    let (mut host, peer) = host_and_peer(&lan);
    host.kill();
    host.set_clock(LEAP);
    change(&host, "command", &[&host]);
    host.run(&lan.machines[0]);
    change(&host, "daemon", &[&host, &peer]);
    host.types_until(&["status"], "`djdns clock confirm`");
    host.set_clock_right();
    change(&host, "after", &[&host, &peer]);
    assert!(!host.types(&["status"]).contains("clock confirm"));
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_page_with_a_seal_dated_ahead_is_renewed() {
    let lan = Lan::new(2);
    let (host, peer) = host_and_peer(&lan);
    let refusal = host.try_types(&["page", "renew", "club"]).unwrap_err();
    assert!(refusal.contains("needs no renewal"), "{refusal}");
    host.set_clock(LEAP);
    host.types(&["clock", "confirm"]);
    change(&host, "ahead", &[&host]);
    host.set_clock_right();
    for node in [&host, &peer] {
        node.types_until(&["status"], "`djdns page renew club`");
    }
    let renewed = host.types(&["page", "renew", "club"]);
    let page = renewed.lines().next().expect("the id of the new page");
    host.types(&["host", "club", "--as", "demo:alice"]);
    let _ = peer.try_types(&["page", "join", "club", page, "--replace"]);
    change(&host, "after", &[&host, &peer]);
    peer.resolves("ahead.club", "192.0.2.1");
    for node in [&host, &peer] {
        let status = node.types(&["status"]);
        assert!(!status.contains("page renew") && !status.contains("dated"), "{status}");
    }
}

/// S4 accepts: the proposals of a host whose clock leapt, on a page that needs both hosts.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn two_hosts_seal_although_one_clock_leapt() {
    let lan = Lan::new(2);
    let (mut host, other) =
        (Node::start_ahead(&lan.machines[0], "", 0), Node::start(&lan.machines[1], ""));
    let create = "page create club --param seal_interval=1s --participant demo:alice --participant demo:bob -q";
    let page = host.types(&create.split(' ').collect::<Vec<_>>());
    for (node, person) in [(&host, "demo:alice"), (&other, "demo:bob")] {
        let _ = node.try_types(&["page", "join", "club", page.trim(), "--replace"]);
        node.types_until(&["page", "list"], "club ");
        node.types(&["host", "club", "--as", person]);
    }
    host.types_until_without(&["page", "show", "club", "--json"], "\"height\":0");
    host.kill();
    host.set_clock(LEAP);
    host.run(&lan.machines[0]);
    for owner in ["one", "two", "three"] {
        let proposed =
            host.types(&["set", "--page", "club", owner, "A", "192.0.2.1", "--as", "demo:alice"]);
        host.types(&["vote", "club", &proposed[..8], "--approve", "--as", "demo:bob"]);
        wait_until_final(owner, &[&host, &other]);
    }
}
