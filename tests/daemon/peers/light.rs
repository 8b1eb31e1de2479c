//! Light copies between two daemons (N12).

use djdns_base::key::PublicKey;

use super::{Node, ZONE};

/// N12 accepts: a light copy that follows seals, answers offline, and becomes whole.
#[test]
fn a_light_copy_answers_follows_and_becomes_whole() {
    let mut one = Node::start(&[]);
    let page = one.founds_with("club", ZONE, &["--param", "seal_interval=1"]);
    for who in ["demo:alice", "demo:bob"] {
        one.types(&["host", "club", "--as", who]);
    }
    one.says(&["page", "show", "club"], "height 1, ");
    let mut two = Node::start(&[&one.reached_at]);
    two.types(&["page", "join", "club", &page, "--light", "--replace"]);
    two.answers("www.club.", "192.0.2.80");
    assert!(two.types(&["page", "list"]).contains("light copy"));
    one.changes("club", &["set", "www", "A", "192.0.2.81"]);
    one.says(&["page", "show", "club"], "height 2, ");
    // A new interval begins with a check for seals. The next check of a live copy is a minute away.
    two.types(&["page", "follow", "club", "--every", "1h"]);
    two.answers("www.club.", "192.0.2.81");
    assert_eq!(two.seal_of("club"), one.seal_of("club"));
    one.end();
    two.answers("www.club.", "192.0.2.81");
    two.end();
    two.run(&[]);
    two.answers("www.club.", "192.0.2.81");
    let said = two.try_types(&["page", "follow", "club", "--announce"]).expect_err("it is light");
    assert!(said.contains("Add --whole"), "{said}");
    one.run(&[&two.reached_at]);
    two.says(&["status", "--details"], "in sync with 1 peer");
    let said = two.types(&["page", "follow", "club", "--whole", "--announce", "--live"]);
    assert!(said.contains("keeps the whole page\n") && said.contains("announced"), "{said}");
    assert!(!two.types(&["page", "list"]).contains("light copy"));
    assert!(two.types(&["page", "export", "club"]).contains("192.0.2.81"));
}

/// N12 refuses: the claim that an absent name exists.
#[test]
fn a_light_copy_says_only_what_it_knows() {
    let one = Node::start(&[]);
    let names: String = (0..3000).map(|n| format!("host{n} A 192.0.2.1\n")).collect();
    let page = one.founds("club", &format!("{ZONE}{names}*.wild A 192.0.2.2\n"));
    let two = Node::start(&[&one.reached_at]);
    two.types(&["page", "join", "club", &page, "--light", "--replace"]);
    let json = |name: &str, rtype: &str| two.types(&["resolve", name, rtype, "--json"]);
    assert!(two.types(&["explain", "absent.club"]).contains("there are no records"));
    assert!(json("absent.club", "A").contains("cannot tell whether there are names below"));
    assert!(!json("host7.club", "TXT").contains("cannot tell"));
    assert!(!json("a.wild.club", "A").contains("cannot tell"));
    assert!(json("a.b.wild.club", "A").contains("a wildcard further up"));
    assert!(two.types(&["explain", "a.b.wild.club"]).contains("a wildcard further up"));
}

/// T2 accepts: an anchor above a light copy that the demonstration links. The copy gets an anchor of its own.
#[test]
fn an_anchor_hides_no_light_copy_by_mistake() {
    let one = Node::start(&[]);
    let page = one.founds("club.ff.ct", ZONE);
    let two = Node::start(&[&one.reached_at]);
    two.types(&["page", "follow", &page, "--light"]);
    let link = two.proposes("ff.ct", &["link", "club", &page]);
    two.types(&["vote", "ff.ct", &link[..8], "--approve", "--as", "demo:bob"]);
    two.answers("www.club.ff.ct.", "192.0.2.80");
    assert!(two.types(&["page", "list"]).contains("light copy"));
    let rival = one.types(&["page", "create", "ct", "--participant", "demo:alice", "-q"]);
    two.types(&["page", "join", "ct", rival.trim()]);
    two.answers("www.club.ff.ct.", "192.0.2.80");
}

/// The daemon needs the user's keys to fetch the user's pages whole.
#[test]
fn a_new_key_is_reported_to_the_daemon() {
    let node = Node::start(&[]);
    for name in ["ann", "ben"] {
        let said = node.types(&["key", "new", name]);
        let key = said.split_whitespace().find_map(|word| PublicKey::parse(word).ok());
        let key = key.expect("the command prints the public key");
        let stored = std::fs::read(node.home.data_dir().join("light/users"));
        let stored = stored.expect("the daemon has stored the keys");
        assert!(stored.windows(32).any(|bytes| bytes == key.as_bytes()), "{name}");
    }
}
