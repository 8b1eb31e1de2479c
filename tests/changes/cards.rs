//! Cards, histories and results say what happens, with the change that matters first.

use super::club::Club;

fn said(club: &mut Club, line: &str) -> String {
    let output = club.attempt_on("host", line);
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

/// Ann proposes, and Ben approves. Returns the proposal's id.
fn pass(club: &mut Club, change: &str) -> String {
    let id = club.run(&format!("{change} --as ann"));
    club.run(&format!("vote ourclub {id} --as ben"));
    id
}

#[test]
fn a_new_address_comes_before_texts_and_cache_times() {
    let zone = |ttl: u32, text: &str, last: u8| {
        let hosts = (0..30).map(|n| format!("host{n} A 192.0.2.{n}\n"));
        let notes = (0..12).map(|n| format!("a{n} TXT {text}\n"));
        format!("$TTL {ttl}\n{}www A 192.0.2.{last}\n", String::from_iter(hosts.chain(notes)))
    };
    let mut club = Club::new(2, &zone(3600, "old", 80), "");
    club.write("moved", &zone(300, "new", 66));
    club.run("names ourclub import moved --as ann");

    let card = said(&mut club, "inbox --as ben");
    let changes: Vec<&str> = card.lines().filter(|line| line.contains("* ")).collect();
    assert!(changes[0].contains("192.0.2.66"), "{card}");
    assert!(changes.last().unwrap().contains("cache time of 43 names to 5 minutes"), "{card}");
    assert_eq!(card.matches("cache time").count(), 1, "{card}");
    assert!(card.contains("Not listed here: 3 changed names"), "{card}");
}

#[test]
fn a_departure_that_another_member_wants_is_a_removal() {
    let mut club = Club::new(5, "", "");
    let leaving = club.run("people leave --yes --as eve");
    club.run(&format!("vote ourclub {leaving} --withdraw --as eve"));
    club.run("people remove eve --yes --as dan");
    club.says("inbox --as ann", 0, "dan wants to remove eve from ourclub");

    for voter in ["ann", "ben", "cleo"] {
        let (offered, _) = club.inbox("host", voter);
        club.run(&format!("vote ourclub {} --yes --as {voter}", offered[0]));
    }
    club.seal();
    club.says("page history ourclub", 0, "removed eve from ourclub");
}

#[test]
fn a_refused_undo_names_the_change_that_blocks_it() {
    let mut club = Club::new(2, "www A 192.0.2.1\n", "");
    let first = pass(&mut club, "set www.ourclub 192.0.2.2");
    let blocking = pass(&mut club, "set www.ourclub 192.0.2.3");
    let unrelated = ["MX 10 mail.example.org", "TXT one", "TXT two", "192.0.2.4"]
        .map(|value| pass(&mut club, &format!("add www.ourclub {value}")));
    club.seal();

    let refusal = said(&mut club, &format!("propose ourclub revert {first} --as ann"));
    assert!(refusal.contains(&format!("revert {}", &blocking[..8])), "{refusal}");
    assert!(unrelated.iter().all(|id| !refusal.contains(&id[..8])), "{refusal}");
    club.says(&format!("undo {first} --yes --as ann"), 1, &blocking[..8]);
}

#[test]
fn an_undo_quotes_only_what_its_author_wrote() {
    let mut club = Club::new(2, "www A 192.0.2.1\n", "");
    let change = pass(&mut club, "set www.ourclub 192.0.2.2");
    club.seal();

    for undo in ["undo --yes".to_owned(), format!("propose ourclub revert {change}")] {
        club.run(&format!("{undo} --as ann"));
        let card = said(&mut club, "inbox --as ben");
        assert!(card.contains("192.0.2.1") && !card.contains('“'), "{card}");
        club.run("set www.ourclub 192.0.2.2 --as ann");
    }

    club.run(&format!("undo {change} --yes --reason wrong --as ann"));
    club.says("inbox --as ben", 0, "“wrong”");
}

#[test]
fn an_ended_request_keeps_its_words() {
    let mut club = Club::new(1, "", "");
    club.run("key new zoe");
    let replaced = club.run("set shop.ourclub 192.0.2.66 --as zoe");
    let granted = club.run("set shop.ourclub 192.0.2.7 --as zoe");
    club.run(&format!("requests ourclub {granted} --approve --as ann"));
    club.seal();

    let status = said(&mut club, &format!("request status {replaced}"));
    assert!(status.contains("192.0.2.66") && !status.contains("192.0.2.7"), "{status}");
}

#[test]
fn a_vain_approval_says_so_first() {
    let mut club = Club::new(4, "", "");
    let lost = club.run("set www.ourclub 192.0.2.1 --as dan");
    let won = pass(&mut club, "set www.ourclub 192.0.2.2");
    club.run(&format!("vote ourclub {won} --as cleo"));

    let result = club.run(&format!("vote ourclub {lost} --as ben"));
    assert!(result.starts_with("Your vote is cast, but the proposal has lost"), "{result}");
}

#[test]
fn a_request_that_is_taken_back_is_not_replaced() {
    let mut club = Club::new(1, "", "");
    club.run("key new zoe");
    let request = club.run("set shop.ourclub 192.0.2.66 --as zoe");
    club.run("delete shop.ourclub --as zoe");

    let status = said(&mut club, &format!("request status {request}"));
    assert!(status.contains("withdrawn") && !status.contains("replaced"), "{status}");
}
