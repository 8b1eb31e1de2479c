//! A page that names a node from another machine is sealed there, and hosted only once that node's user chooses it.

use std::assert_matches;

use super::{Node, ZONE};

/// N2 accepts: seals for a page that only a query brought.
/// N2 refuses: petitions and a place in the user's list for such a page.
#[test]
fn an_always_on_node_seals_a_page_before_it_hosts_it() {
    let ann = Node::start(&[]);
    let parent = ann.founds("far", ZONE);
    let page = ann.founds_with("ours.far", ZONE, &["--param", "seal_interval=1"]);
    ann.changes("far", &["link", "ours", &page]);
    let server = Node::start(&[&ann.reached_at]);
    server.types(&["page", "join", "far", &parent]);
    server.answers("www.ours.far", "192.0.2.80");
    let beacon: serde_json::Value =
        serde_json::from_str(&server.types(&["beacon", "--json"])).expect("JSON");
    let key = beacon["key"].as_str().expect("a key");
    for who in ["demo:alice", "demo:bob"] {
        ann.types(&["host", "ours.far", "--node", key, "--as", who]);
    }
    ann.changes("ours.far", &["set", "new", "A", "192.0.2.81"]);
    ann.says(&["page", "show", "ours.far", "--json"], "\"soft_entries\":0");
    let status = server.types(&["status"]);
    let lines: Vec<&str> = status.lines().filter(|line| line.contains("ours.far")).collect();
    assert_matches!(
        lines[..],
        [line] if line.contains("page follow ours.far. --announce"),
        "{status}"
    );
    ann.types(&["key", "new", "zoe"]);
    let requests = |name| {
        let said =
            ann.types(&["request", "ours.far", "set", name, "A", "192.0.2.7", "--as", "zoe"]);
        said.trim().to_owned()
    };
    ann.says(&["request", "status", &requests("first")], "only seals the page");
    server.types(&["page", "follow", "ours.far.", "--announce"]);
    server.says(&["requests", "ours.far"], &requests("second")[..8]);
    assert!(!server.types(&["status"]).contains("only seals"));
}
