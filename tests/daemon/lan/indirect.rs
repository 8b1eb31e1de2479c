//! What a node reports about nodes that it hears of only through other peers (S8).

use super::{
    firewall,
    node::{Node, contacts, share_page},
};
use crate::support::lan::Lan;

const PEOPLE: [&str; 3] = ["demo:alice", "demo:bob", "demo:carol"];
/// How a page's report marks a missing node.
const MISSING: &str = "\"there\":false";

/// S8 accepts: a node that was never connected, while its seals arrive.
/// S8 refuses: the same node, once a seal is overdue.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_node_heard_through_a_peer_is_not_missing() {
    let lan = Lan::new(3);
    let [hub, left, right] = &lan.machines[..] else { unreachable!() };
    firewall::block(left, [right]);
    firewall::block(right, [left]);
    let leaf = format!("lan = false\n{}", contacts([hub]));
    let mut nodes = vec![
        Node::start_ahead(hub, "lan = false\nrelay = false", 0),
        Node::start_ahead(left, &leaf, 0),
        Node::start_ahead(right, &leaf, 0),
    ];
    let change = |node: &Node, owner: &str| {
        let id = node.types(&["set", "--page", "club", owner, "A", "192.0.2.1", "--as", PEOPLE[0]]);
        node.types(&["vote", "club", &id[..8], "--approve", "--as", PEOPLE[1]]);
    };
    share_page(&nodes, &PEOPLE);
    for (node, person) in nodes.iter().zip(PEOPLE) {
        node.types(&["host", "club", "--as", person]);
    }
    change(&nodes[0], "first");
    nodes[1].types_until(&["explain", "first.club", "--json"], "\"status\":\"sealed\"");
    nodes.iter().for_each(|node| node.set_clock(7200));
    assert_eq!(nodes[1].json(&["peers"])["peers"].as_array().map(Vec::len), Some(1));
    nodes[1].types_until_without(&["page", "show", "club", "--json"], MISSING);
    assert!(!nodes[1].types(&["page", "participants", "club"]).contains(" seen"));

    nodes[2].kill();
    change(&nodes[0], "second");
    nodes[1].resolves("second.club", "192.0.2.1");
    nodes.iter().for_each(|node| node.set_clock(7300));
    nodes[1].types_until(&["page", "show", "club", "--json"], MISSING);
    let shown = nodes[1].types(&["page", "participants", "club"]);
    assert_eq!(shown.matches("2 hours ago").count(), 1, "{shown}");
}
