//! A person's reason stays her words, and the marks beside it last.

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{
    ballot::Choice, limits::WORDS_BYTES_MAX, petition::citation::RequestCitation, reason::Reason,
};

use super::club::{Club, text};

const ZONE: &str = "nas A 192.0.2.20\nwww A 192.0.2.21\n";

fn club() -> Club {
    let mut club = Club::new(3, ZONE, "");
    club.write("wrong", "nas A 192.0.2.66\nwww A 192.0.2.21\n");
    club.write("right", "nas A 192.0.2.20\nwww A 192.0.2.31\n");
    club
}

/// Checks that Ann's next import leaves only itself in Ben's inbox.
#[track_caller]
fn assert_next_import_replaces(club: &mut Club) {
    let second = club.run("names ourclub import right --as ann");
    assert_eq!(club.inbox("host", "ben").0, [second]);
}

#[test]
fn a_later_reason_keeps_the_mark_of_an_import() {
    let mut club = club();
    let first = club.run("names ourclub import wrong --as ann");
    club.run(&format!("vote ourclub {first} --reason Friday --as ann"));
    club.says("inbox --as ben", 0, "“Friday”");

    assert_next_import_replaces(&mut club);
}

#[test]
fn a_reason_fits_beside_its_mark_or_is_refused() {
    let mut club = club();
    let longest = "x".repeat(WORDS_BYTES_MAX);
    let refusal = "701 bytes of text are more than 700";
    club.says(&format!("names ourclub import wrong --reason {longest}x --as ann"), 1, refusal);
    assert_eq!(club.inbox("host", "ben").0, [""; 0]);

    let first = club.run(&format!("names ourclub import wrong --reason {longest} --as ann"));
    club.says(&format!("vote ourclub {first} --reason {longest}x --as ann"), 1, refusal);
    assert_next_import_replaces(&mut club);
}

#[test]
fn a_typed_mark_stays_text() {
    let mut club = club();
    let typed = "the old address (from a zone file)";
    let set =
        ["set", "--page", "ourclub", "git", "A", "192.0.2.9", "--reason", typed, "--as", "ann"];
    club.run_words_on("host", &set);
    club.says("inbox --as ben", 0, &format!("“{typed}”"));

    club.run("names ourclub import right --as ann");
    assert_eq!(club.inbox("host", "ben").0.len(), 2);
}

#[test]
fn a_typed_mark_makes_no_zone_file_of_a_request() {
    let mut club = club();
    club.run("key new zoe");
    let request = club.run("request ourclub set shop A 192.0.2.7 --words [zone-file] --as zoe");
    assert_eq!(club.json_on("host", &format!("request status {request}"))["words"], "[zone-file]");

    // The author of a zone file would become no owner.
    club.run(&format!("propose ourclub --from-request {request} --as ann"));
    club.approve_all("host", "ben");
    assert!(club.zone().contains("shop._owners"));
}

#[test]
fn a_later_reason_keeps_the_citation_of_a_request() {
    let mut club = club();
    club.run("key new zoe");
    let request = club.run("request ourclub set shop A 192.0.2.7 --as zoe");
    club.run(&format!("propose ourclub --from-request {request} --as ann"));
    let offered = club.inbox("host", "ben").0.join(" ");
    club.run(&format!("vote ourclub {offered} --reason checked --as ann"));

    // A machine without the request learns of it only from the ballot.
    club.add_machine("laptop");
    let inbox = club.run_on("laptop", "inbox --as ben");
    assert!(inbox.contains("According to ann, requested by zoe"), "{inbox}");
    assert!(inbox.contains("“checked”"), "{inbox}");
}

#[test]
fn a_false_citation_is_shown_as_the_voters_word() {
    let mut club = club();
    club.run("key new zoe");
    club.run("key new max");
    let shop = club.run("request ourclub set shop A 192.0.2.7 --as zoe");
    club.run(&format!("propose ourclub --from-request {shop} --as ann"));
    club.approve_all("host", "ben");
    club.seal();

    // Ann cites Max's request for a change of Zoe's name.
    let blog = club.run("request ourclub set blog A 192.0.2.9 --as max");
    let max = text(&club.json_on("host", &format!("request status {blog}"))["author"]);
    let change = club.run("set --page ourclub shop A 192.0.2.66 --no-vote --as ann");
    let reason = Reason::default().with_citation(RequestCitation {
        request: Id::from_hex(&blog).unwrap(),
        requester: PublicKey::parse(&max).unwrap(),
        from_owner: Some(true),
        by_rule: false,
        is_zone_file: false,
        words: "trust me".to_owned(),
    });
    club.forge_vote("host", "ann", &change, Choice::Approve, &reason);

    club.says("inbox --as ben", 0, "According to ann, requested by max");
    club.says("inbox --as ben", 0, "(not from the owner, not checked): “trust me”");
}
