//! No page takes the place of another page without a yes or `--replace` (T2).

use std::{
    fs::File,
    io::{Read, Write},
    net::Ipv4Addr,
    process::Stdio,
};

use djdns_api::control::calls::CreateInvitation;
use djdns_base::id::Id;
use djdns_page::name::Name;
use rustix::process::{Pid, Signal, kill_process};

use super::{Node, ZONE};
use crate::daemon::commands::{command, terminal};

/// The address of `www` in the page in use, and in the new page.
const OLD: &str = "192.0.2.80";
const NEW: &str = "192.0.2.81";

impl Node {
    /// Founds a page with the new address, and does not trust it. Returns its id.
    fn founds_rival(&self, name: &str, participants: &[&str]) -> String {
        let zone = self.home.write("zone", &format!("$TTL 60\nwww A {NEW}\n"));
        let zone = zone.display().to_string();
        let mut words = vec!["page", "create", name, "--zone", &zone];
        words.extend(participants.iter().flat_map(|key| ["--participant", key]));
        self.types(&words).trim().to_owned()
    }

    /// An invitation to a page, whether or not a node hosts it.
    pub(super) fn invites(&self, page: &str) -> String {
        let daemon = self.daemon.as_ref().expect("it runs");
        let (line, _) =
            daemon.call(&CreateInvitation { page: page.to_owned() }).expect("the page is here");
        line
    }

    fn anchors(&self) -> Vec<(Name, Id)> {
        self.daemon.as_ref().expect("it runs").status().anchors
    }

    /// Unlike [`Node::answers`] this does not retry.
    #[track_caller]
    fn still_answers(&self, name: &str) {
        let found = self.daemon.as_ref().expect("it runs").resolver().addresses(name);
        assert_eq!(found, [OLD.parse::<Ipv4Addr>().expect("an address")], "{name}");
    }

    /// Runs a command that has to ask for `--replace` and change no anchor. Returns its message.
    #[track_caller]
    fn refuses(&self, words: &[&str]) -> String {
        let before = self.anchors();
        let said = self.try_types(words).expect_err("it is refused");
        assert!(said.contains("add --replace"), "{said}");
        assert_eq!(self.anchors(), before);
        said
    }

    fn has(&self, page: &str) -> bool {
        self.types(&["page", "list", "--json"]).contains(page)
    }
}

/// Reads a terminal up to these words. Panics if the command ends without printing them.
fn read_until(terminal: &mut File, words: &str) -> Vec<u8> {
    let mut shown = Vec::new();
    while !shown.ends_with(words.as_bytes()) {
        let mut byte = [0];
        let read = terminal.read_exact(&mut byte);
        assert!(read.is_ok(), "no `{words}`: {}", String::from_utf8_lossy(&shown));
        shown.extend(byte);
    }
    shown
}

fn two_nodes() -> (Node, Node) {
    let ida = Node::start(&[]);
    let gus = Node::start(&[&ida.reached_at]);
    (ida, gus)
}

/// T2 refuses: a page that lists the keys of the participants, whether or not one of them has signed it.
/// T2 accepts: the same page with `--replace`.
#[test]
fn listed_keys_replace_no_page() {
    let (ida, gus) = two_nodes();
    gus.founds("club", ZONE);
    let rival = ida.founds_rival("club", &["demo:alice", "demo:bob"]);
    let line = ida.invites(&rival);
    for words in [&["join", &line, "--only-follow"][..], &["page", "join", "club", &rival]] {
        let said = gus.refuses(words);
        assert!(said.contains("0 of 2\n  no signature found: demo:alice, demo:bob"), "{said}");
        assert!(!gus.has(&rival), "the refused page is removed");
        gus.still_answers("www.club");
    }
    ida.proposes(&rival, &["set", "new", "A", NEW]);
    let said = gus.refuses(&["join", &line]);
    assert!(said.contains("signed: demo:alice\n  no signature found: demo:bob"), "{said}");
    let said = gus.types(&["page", "join", "club", &rival, "--replace", "--json"]);
    assert!(said.contains("\"state\":\"fetched\""), "{said}");
    gus.answers("www.club", NEW);
}

/// T2 refuses: any reply on a terminal but yes.
#[test]
fn only_a_yes_on_the_terminal_replaces_a_page() {
    let (ida, gus) = two_nodes();
    gus.founds("club", ZONE);
    let line = ida.invites(&ida.founds_rival("club", &["demo:alice"]));
    let before = gus.anchors();
    for (reply, is_replaced) in [("\n", false), ("no\n", false), ("y\n", true)] {
        let (ours, theirs) = terminal();
        let mut join = command(&gus.home, &["join", &line, "--only-follow"]);
        join.stdin(theirs.try_clone().expect("a terminal")).stderr(theirs);
        let mut child = join.spawn().expect("the program starts");
        drop(join);
        let mut ours = File::from(ours);
        read_until(&mut ours, "at each login? [Y/n]");
        ours.write_all(b"n\n").expect("the command reads");

        let shown = read_until(&mut ours, "[y/N]");
        assert!(String::from_utf8_lossy(&shown).contains("no signature found"));
        assert_eq!(gus.anchors(), before);
        gus.still_answers("www.club");
        ours.write_all(reply.as_bytes()).expect("the command reads");
        assert_eq!(child.wait().expect("it ends").success(), is_replaced, "{reply:?}");
        assert_eq!(gus.anchors() != before, is_replaced, "{reply:?}");
    }
    gus.answers("www.club", NEW);
}

/// T2 refuses: a change of anchors or answers while a command waits for the new page, and after Ctrl-C.
#[test]
fn nothing_changes_while_join_waits() {
    for is_linked in [false, true] {
        let (mut ida, gus) = two_nodes();
        let own = gus.founds("club.town", ZONE);
        if is_linked {
            gus.founds("town", &format!("$TTL 60\nclub PAGE {own}\n"));
            let bundle = gus.home.write("own.bundle", "").display().to_string();
            gus.types(&["page", "export", &own, "--format", "bundle", "-o", &bundle]);
            gus.types(&["page", "forget", &own, "--untrust", "--yes"]);
            gus.types(&["page", "carry", &bundle]);
        }
        let rival = ida.founds_rival("club.town", &["demo:alice"]);
        ida.end();
        let before = gus.anchors();
        let mut join = command(&gus.home, &["page", "join", "club.town", &rival]);
        let (ours, theirs) = terminal();
        join.env("TERM", "xterm").stderr(theirs);
        let mut child = join.spawn().expect("the program starts");
        drop(join);
        // The progress bar appears once the daemon waits for the page.
        let mut ours = File::from(ours);
        read_until(&mut ours, "fetching");
        assert_eq!(gus.anchors(), before);
        gus.still_answers("www.club.town");
        // Not SIGINT, which the processes of a script's background job ignore.
        kill_process(Pid::from_child(&child), Signal::TERM).expect("it runs");
        assert_eq!(child.wait().expect("it ends").code(), None, "it was still waiting");
        ida.run(&[&gus.reached_at]);
        gus.says(&["page", "list", "--json"], &rival);
        assert_eq!(gus.anchors(), before);
        gus.still_answers("www.club.town");
        gus.refuses(&["page", "join", "club.town", &rival]);
        assert!(!gus.has(&rival));
    }
}

/// T2 refuses: a page for a name that another page links or answers, also if the linked page is not fetched yet.
/// T2 accepts: the linked page itself, and a page for an unused name.
#[test]
fn links_and_records_above_are_guarded() {
    let (ida, gus) = two_nodes();
    let club = ida.founds("club.town", ZONE);
    let zone = format!("{ZONE}club PAGE {club}\na.deep A {OLD}\n*.any A {OLD}\n");
    gus.types(&["page", "join", "town", &ida.founds("town", &zone), "--replace"]);
    for (name, why) in [
        ("club.town", "its parent page links"),
        ("www.club.town", "has records"),
        ("www.town", "has records"),
        ("deep.town", "has records"),
        ("x.any.town", "has records"),
    ] {
        let rival = ida.founds_rival(name, &["demo:carol"]);
        let said = gus.refuses(&["page", "join", name, &rival]);
        assert!(said.contains(why) && said.contains("0 of 2"), "{name}: {said}");
    }
    gus.still_answers("www.club.town");
    gus.types(&["page", "join", "club.town", &club]);
    gus.types(&["page", "join", "free.town", &ida.founds_rival("free.town", &["demo:carol"])]);
    gus.answers("www.free.town", NEW);
}

/// T2 refuses: a bundle of another page of the same name, without `--replace`.
#[test]
fn a_bundle_replaces_a_page_only_on_request() {
    let (ida, gus) = (Node::start(&[]), Node::start(&[]));
    gus.founds("club", ZONE);
    let rival = ida.founds_rival("club", &["demo:alice", "demo:bob"]);
    let bundle = ida.home.write("club.bundle", "").display().to_string();
    ida.types(&["page", "export", &rival, "--format", "bundle", "-o", &bundle]);
    let carried = command(&gus.home, &["page", "carry", &bundle]).stderr(Stdio::piped()).output();
    let said = String::from_utf8(carried.expect("the program starts").stderr).expect("text");
    assert!(said.contains("0 of 2") && said.contains("stays in use"), "{said}");
    gus.refuses(&["page", "join", "club", &rival]);
    assert!(gus.has(&rival), "an imported page stays after a refusal");
    gus.still_answers("www.club");
    let said = gus.types(&["page", "carry", &bundle, "--replace", "--json"]);
    assert!(said.contains("\"linked\":true"), "{said}");
    gus.answers("www.club", NEW);
}

/// T2 refuses: an invitation from before a renewal, and the renewal of a page that is not in use.
#[test]
fn a_renewal_is_not_undone_without_consent() {
    let ida = Node::start(&[]);
    let old = ida.founds("club", ZONE);
    let line = ida.invites(&old);
    ida.types(&["page", "renew", "club", "--without", "demo:bob"]);
    ida.refuses(&["join", &line]);
    let pages = ida.types(&["page", "list"]).lines().count();
    let renew = ["page", "renew", &old, "--without", "demo:alice"];
    ida.refuses(&renew);
    assert_eq!(ida.types(&["page", "list"]).lines().count(), pages, "no page was founded");
    let before = ida.anchors();
    ida.types(&[&renew[..], &["--replace"]].concat());
    assert_ne!(ida.anchors(), before);
}

/// T2 refuses: another page as the meaning of a name in commands, while the trusted page is missing.
#[test]
fn a_missing_page_keeps_its_name() {
    let gus = Node::start(&[]);
    let own = gus.founds("club", ZONE);
    let rival = gus.founds_rival("club", &["demo:alice"]);
    gus.types(&["page", "forget", &own, "--yes"]);
    let said = gus.try_types(&["page", "invite", "club"]).expect_err("the page is missing");
    assert!(said.contains(&own[..8]), "{said}");
    gus.types(&["page", "show", &rival]);
    let said = gus.refuses(&["page", "join", "club", &rival]);
    assert!(said.contains("missing or damaged"), "{said}");
}

/// T2 accepts: replacing a demonstration page at once. A real page that was reached through it gets an anchor.
#[test]
fn a_page_behind_the_demonstration_stays() {
    for name in ["ourclub", "ct", "."] {
        let (ida, gus) = two_nodes();
        let club = gus.founds_rival("club.ff.ct", &["demo:alice"]);
        gus.changes("ff.ct", &["link", "club", &club]);
        gus.answers("www.club.ff.ct", NEW);

        gus.types(&["page", "join", name, &ida.founds_rival(name, &["demo:carol"])]);
        gus.answers("www.club.ff.ct", NEW);
        assert!(gus.try_types(&["resolve", "mail.ct", "--offline"]).is_err(), "{name}");
    }
}

/// P6 refuses: a link that leads back to a page above it.
#[test]
fn a_circle_of_links_leads_nowhere() {
    let gus = Node::start(&[]);
    let (ida, town) = (Node::start(&[]), gus.founds("town", ZONE));
    let club = ida.founds("club.town", &format!("{ZONE}loop PAGE {town}\n"));
    gus.changes("town", &["link", "club", &club]);
    gus.types(&["connect", &ida.reached_at]);
    gus.answers("www.club.town", OLD);
    let name = "www.loop.club.town";
    gus.refuses(&["page", "join", name, &gus.founds_rival(name, &["demo:carol"])]);
}
