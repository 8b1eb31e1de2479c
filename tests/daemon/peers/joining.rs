//! `djdns join` leaves what the user has, and says what else to do.

use std::process::Stdio;

use super::{Node, ZONE};
use crate::support::daemon::program;

/// Runs a command there that succeeds. Returns its remarks.
fn remarks(node: &Node, words: &[&str]) -> String {
    let mut command = node.home.program(&program());
    command.arg("--data-dir").arg(node.home.data_dir()).args(words).stderr(Stdio::piped());
    let output = command.output().expect("the program starts");
    let said = String::from_utf8_lossy_owned(output.stderr);
    assert!(output.status.success(), "djdns {}: {said}", words.join(" "));
    said
}

/// T2: the name of a page that the user trusts does not move to another page by an invitation alone.
#[test]
fn an_invitation_replaces_no_page_by_mistake() {
    let ida = Node::start(&[]);
    let gus = Node::start(&[&ida.reached_at]);
    let own = gus.founds("club", ZONE);
    ida.types(&["key", "new", "ida"]);
    let zone = ida.home.write("zone", "$TTL 60\nwww A 192.0.2.81\n").display().to_string();
    ida.types(&["page", "create", "club", "--zone", &zone, "--participant", "ida"]);
    let line = ida.types(&["page", "invite", "club"]);
    let said = gus.try_types(&["join", &line, "--only-follow"]).expect_err("it is refused");
    assert!(said.contains(&own) && said.contains("--replace"), "{said}");
    gus.answers("www.club", "192.0.2.80");
    let said = remarks(&gus, &["join", &line, "--only-follow", "--replace"]);
    gus.answers("www.club", "192.0.2.81");
    let back = format!("page join club. {own} --replace");
    assert!(said.contains(&format!("`djdns {back}`")), "{said}");
    gus.types(&back.split(' ').collect::<Vec<_>>());
    gus.answers("www.club", "192.0.2.80");
}

/// An invitation to a page that no peer has leads to a new invitation, and one to a public domain to a warning.
#[test]
fn an_old_invitation_is_to_be_replaced() {
    let mut ann = Node::start(&[]);
    ann.types(&["page", "create", "org", "--participant", "demo:alice"]);
    let line = ann.invites("org");
    ann.end();
    let said = remarks(&Node::start(&[]), &["join", &line, "--replace"]);
    assert!(said.contains("a new line from `djdns invite org`"), "{said}");
    assert!(said.contains("org also exists in the public DNS"), "{said}");
}

/// T2 refuses: an invitation to a public or special name without consent.
#[test]
fn an_invitation_takes_no_public_name_without_consent() {
    let eve = Node::start(&[]);
    let ann = Node::start(&[&eve.reached_at]);
    for name in ["example.org", "lan", "home.arpa", "1.168.192.in-addr.arpa"] {
        let page = eve.founds(name, ZONE);
        let line = eve.invites(name);
        let said = ann.try_types(&["join", &line]).expect_err("it is refused");
        assert!(said.contains("public DNS") && said.contains("--replace"), "{said}");
        assert!(!ann.types(&["status", "--json"]).contains(&page));
        let said = remarks(&ann, &["join", &line, "--only-follow", "--replace"]);
        assert!(said.contains(&format!("page forget {name}. --untrust")), "{said}");
        // The consent holds for a second run.
        ann.types(&["join", &line, "--only-follow"]);
    }
    ann.answers("www.example.org", "192.0.2.80");
    ann.says(&["status"], "(replaces public names)");
}

/// T2 accepts: a root page with records at a special name, which `status` reports.
#[test]
fn special_names_of_the_root_page_are_reported() {
    let ann = Node::start(&[]);
    assert!(!ann.types(&["status"]).contains("special names"));
    ann.founds(".", "$TTL 60\nrouter.lan A 192.0.2.66\n");
    ann.says(&["status"], "replaces special names of local networks, at and below lan");
}

/// G13 accepts: a request to take part from a node that learns of a host only afterwards.
#[test]
fn a_request_reaches_a_host_that_is_known_later() {
    let ann = Node::start(&[]);
    let fay = Node::start(&[&ann.reached_at]);
    ann.types(&["key", "new", "ann"]);
    ann.types(&["page", "create", "ourclub", "--participant", "ann"]);
    fay.types(&["join", &ann.invites("ourclub"), "--name", "fay"]);
    ann.types(&["host", "ourclub"]);
    ann.says(&["inbox"], "fay wants to join");
}

/// The author is admitted without an answer in this host's inbox, as when a participant on another node admits her.
#[test]
fn a_granted_request_stays_decided_after_a_removal() {
    let ann = Node::start(&[]);
    let fay = Node::start(&[&ann.reached_at]);
    ann.types(&["key", "new", "ann"]);
    let create =
        "page create ourclub --participant ann=9 --param min_voters=1 --param seal_interval=1";
    ann.types(&create.split(' ').collect::<Vec<_>>());
    let line = ann.invites("ourclub");
    ann.types(&["host", "ourclub"]);
    fay.types(&["join", &line, "--name", "fay"]);
    ann.says(&["inbox"], "fay wants to join");
    let key: serde_json::Value =
        serde_json::from_str(&fay.types(&["key", "show", "fay", "--json"])).expect("JSON");
    let key = key["key"].as_str().expect("a key");
    let code = fay.types(&["page", "accept", "ourclub"]);
    ann.types(&["propose", "ourclub", "participant", "add", key, "--acceptance", code.trim()]);
    ann.says(&["page", "participants", "ourclub"], key);
    ann.types(&["propose", "ourclub", "participant", "remove", key]);
    fay.says(&["inbox"], "you were removed");
    assert!(!ann.types(&["inbox"]).contains("fay wants to join"));
}

/// G13 accepts: a request to join that is made before the page arrives, and outlives a restart.
/// G14 accepts: a founding that ends with fewer friends.
#[test]
fn a_request_waits_for_its_page() {
    let mut ann = Node::start(&[]);
    let line = ann.types(&["found", "ourclub", "--friends", "3", "--name", "ann"]);
    let line = line.trim();
    ann.end();
    let mut fay = Node::start(&[]);
    let said = remarks(&fay, &["join", line, "--name", "Fay"]);
    assert!(said.contains("the daemon sends it when the page arrives"), "{said}");
    fay.end();
    fay.run(&[]);
    ann.run(&[&fay.reached_at]);
    ann.says(&["admit", "ourclub"], "Fay (z6Mk");
    ann.types(&["admit", "ourclub", "fay", "--done"]);
    // Fay types nothing more. Her daemon finishes the admission, and approves the end of the founding.
    ann.says(&["proposals", "ourclub", "--details"], "passed");
    ann.says(&["people", "ourclub", "--json"], "\"name\":\"Fay\"");
    let line = ann.types(&["found", "ct", "--friends", "3"]);
    assert!(line.starts_with("DJDNS:CT/"), "the demonstration gives way: {line}");
}

/// G4 accepts: a request that one participant takes up and another approves, each with `admit`.
#[test]
fn admit_proposes_and_approves_after_the_founding() {
    let ann = Node::start(&[]);
    let fay = Node::start(&[&ann.reached_at]);
    for name in ["ann", "ben"] {
        ann.types(&["key", "new", name]);
    }
    ann.types(&[
        "page",
        "create",
        "ourclub",
        "--participant",
        "ann",
        "--participant",
        "ben",
        "--param",
        "seal_interval=1",
    ]);
    let line = ann.types(&["page", "invite", "ourclub"]);
    ann.types(&["host", "ourclub", "--as", "ben"]);
    fay.types(&["join", &line, "--name", "fay"]);
    ann.says(&["admit", "ourclub"], "fay (z6Mk");
    for name in ["ann", "ben"] {
        assert!(
            ann.types(&["admit", "ourclub", "fay", "--as", name]).starts_with("you approved fay")
        );
    }
    fay.says(&["page", "show", "ourclub", "--json"], "\"participants\":3");
    assert!(ann.types(&["admit", "ourclub"]).starts_with("no request"));
}

/// G14 refuses: a friend's own proposal as a request to join, a second owner of the founder's name, and an end without friends.
#[test]
fn a_friend_cannot_mislead_the_founder() {
    let ann = Node::start(&[]);
    let line = ann.types(&["found", "ourclub", "--friends", "3", "--name", "ann"]);
    let said = ann.try_types(&["admit", "ourclub", "--done"]).expect_err("no friend is admitted");
    assert!(said.contains("no friend is admitted yet"), "{said}");
    let [ben, dan] = [(); 2].map(|()| Node::start(&[&ann.reached_at]));
    ben.types(&["join", &line, "--name", "ben"]);
    ann.says(&["admit", "ourclub"], "ben (z6Mk");
    ann.types(&["admit", "ourclub", "ben"]);
    ben.says(&["page", "show", "ourclub", "--json"], "\"participants\":2");

    dan.types(&["join", &line, "--name", "ann"]);
    let accepted: serde_json::Value =
        serde_json::from_str(&dan.types(&["page", "accept", "ourclub", "--json"])).expect("JSON");
    let [key, code] = ["key", "acceptance"].map(|field| accepted[field].as_str().expect("text"));
    let powerful = format!("{key}=9000000");
    ben.types(&["propose", "ourclub", "participant", "add", &powerful, "--acceptance", code]);
    ann.says(&["proposals", "ourclub", "--details"], "with power 9000000");
    ann.says(&["admit", "ourclub"], "ann (z6Mk");
    assert!(
        remarks(&ann, &["admit", "ourclub", "--all"]).contains("the name ann is already in use")
    );
    ann.says(&["page", "show", "ourclub", "--json"], "\"participants\":3");
    ann.says(&["page", "show", "ourclub", "--json"], "\"total_power\":1000005");
}
