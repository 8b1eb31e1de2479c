//! The main job from end to end, as the logs of `djdns -v serve` show it.

use std::path::PathBuf;

use djdns_os::clock;

use super::{Node, ZONE};
use crate::support::daemon::{PATIENCE, back_off};

/// Waits for a line of the log that has all these words.
#[track_caller]
fn logged(node: &Node, words: &[&str]) -> String {
    let begun = clock::ticks();
    loop {
        let log = std::fs::read_to_string(log_file(node)).expect("the daemon has a log");
        if let Some(line) = log.lines().find(|line| words.iter().all(|word| line.contains(word))) {
            return line.to_owned();
        }

        assert!(clock::ticks() - begun < PATIENCE.as_millis() as u64, "no {words:?} in {log}");
        back_off(begun);
    }
}

fn log_file(node: &Node) -> PathBuf {
    node.home.data_dir().with_file_name("log")
}

/// Starts a node whose log no later command overwrites.
fn start(peers: &[&str]) -> Node {
    let node = Node::start(peers);
    let log = log_file(&node);
    std::fs::rename(log.with_file_name("stderr"), &log).expect("the daemon has a log");
    node
}

#[test]
fn a_vote_is_followed_to_the_seal_of_another_node() {
    let sealer = start(&[]);
    let page = sealer.founds_with("club", ZONE, &["--param", "seal_interval=1"]);
    for member in ["demo:alice", "demo:bob"] {
        sealer.types(&["host", "club", "--as", member]);
    }
    sealer.says(&["page", "show", "club"], "height 1, ");
    let voter = start(&[&sealer.reached_at]);
    voter.types(&["page", "join", "club", &page, "--replace"]);

    let operation = sealer.proposes("club", &["set", "new", "A", "192.0.2.81"]);
    let operation = &operation[..8];
    voter.hears_of("club", operation);
    voter.types(&["vote", "club", operation, "--as", "demo:bob"]);

    let bob = djdns_demo::key("bob").expect("a key").public().stub();
    let line = logged(&voter, &["statement stored", &page[..8], &bob, operation]);
    let ballot = &line.split_once(" id=").expect("an id").1[..8];
    logged(&sealer, &["peer{key=", "statement stored", ballot]);
    logged(&sealer, &["seal stored", "is_decided_here=true", ballot]);
    logged(&voter, &["seal stored", &page[..8], ballot]);

    for node in [&sealer, &voter] {
        node.answers("new.club.", "192.0.2.81");
        let log = std::fs::read_to_string(log_file(node)).expect("the daemon has a log");
        assert!(!log.contains("new.club"), "a query was logged: {log}");
    }
}

#[test]
fn a_missing_page_names_the_peers_that_were_asked() {
    let peer = start(&[]);
    let reader = start(&[&peer.reached_at]);
    let missing = "ab".repeat(32);
    let above = peer.founds("above", &format!("$TTL 60\nsub PAGE {missing}\n"));
    reader.types(&["page", "join", "above", &above]);

    let resolver = reader.daemon.as_ref().expect("it runs").resolver();
    assert!(resolver.addresses("www.sub.above.").is_empty());

    logged(&reader, &["peer{key=", &missing[..8], "asking for the page"]);
}
