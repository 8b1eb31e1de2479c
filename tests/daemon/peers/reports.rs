//! What commands and the console say about peers, and about a page that has not arrived.

use std::{
    io::{Read, Write},
    net::TcpStream,
};

use serde_json::Value;

use super::Node;

fn json(node: &Node, command: &str) -> Value {
    serde_json::from_str(&node.types(&[command, "--json"])).expect("it prints JSON")
}

/// The page `peers` of the daemon's own console.
fn console(node: &Node) -> String {
    let status = json(node, "status");
    let address = status["http"].as_str().expect("HTTP is on");
    let mut stream = TcpStream::connect(address).expect("it listens");
    write!(stream, "GET /peers HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n")
        .expect("loopback");
    let mut page = String::new();
    stream.read_to_string(&mut page).expect("a response");
    page
}

#[test]
fn a_peer_has_the_name_of_its_participant() {
    let ann = Node::start(&[]);
    let ben = Node::start(&[&ann.reached_at]);
    ben.says(&["status", "--details"], ": direct");
    let made = ann.types(&["key", "new", "ann"]);
    let key = made.split_whitespace().find(|word| word.starts_with("did:key:")).expect("a key");
    let page = ann.types(&["page", "create", "club", "--participant", "ann", "-q"]);
    ann.types(&["page", "join", "club", page.trim(), "--replace"]);
    ann.types(&["host", "club", "--name", "Annie"]);
    ben.types(&["page", "join", "club", page.trim(), "--replace"]);
    // A name that people give themselves comes with their key.
    ben.says(&["peers"], "  Annie (z6Mk");
    let shown = console(&ben);
    assert!(shown.contains("The machine of <bdi>Annie</bdi>"), "{shown}");
    assert!(shown.contains("<bdi>Annie</bdi> <code>z6Mk"), "{shown}");
    assert!(shown.contains(">Direct connection"), "{shown}");
    ben.types(&["key", "name", "sister", key]);
    ben.says(&["peers"], "  sister  direct  to 127.0.0.1");
    ben.says(&["status", "--details"], "sister: direct");
    for command in ["peers", "status"] {
        let route = &json(&ben, command)["routes"][0];
        assert_eq!(route["key"], json(&ann, "peers")["node"]);
        assert_eq!((&route["name"], &route["relay"]), (&"sister".into(), &Value::Null));
        assert_eq!(route["participants"][0], key);
    }
}

#[test]
fn a_page_that_has_not_arrived_is_not_joined_twice() {
    let node = Node::start(&[]);
    let page = "11".repeat(32);
    let said = node.types(&["page", "join", "club", &page, "--replace"]);
    assert!(said.starts_with("the page club. has not arrived yet"), "{said}");
    let later: [&[&str]; 6] = [
        &["host", "club", "--as", "demo:alice"],
        &["set", "--page", "club", "www", "A", "192.0.2.1", "--as", "demo:alice"],
        &["page", "show", "club"],
        &["page", "show", &page[..8]],
        &["page", "invite", "club"],
        &["proposals", "club"],
    ];
    for words in later {
        let said = node.try_types(words).expect_err("the page is not here");
        assert!(said.contains("has not arrived") && !said.contains("page join"), "{said}");
    }
    let looks: [&[&str]; 4] =
        [&["status"], &["inbox"], &["resolve", "www.club"], &["explain", "www.club"]];
    for words in looks {
        let said = node.try_types(words).unwrap_or_else(|said| said);
        assert!(!said.contains("page join"), "{said}");
    }
    node.says(&["status"], "trusted for club, is missing: no peer is connected");
}
