//! A proposal's id is enough to show it, vote on it, take it back or revert it, in every state.

use super::club::{Club, DAY, items, text};

const NAS: &str = "nas A 192.0.2.20\n";
const SET: &str = "set nas.ourclub 192.0.2.66 --as ann";

/// The id as a card prints it.
fn propose(club: &mut Club, line: &str) -> String {
    club.run(line)[..8].to_owned()
}

/// Ann's change, which ben has approved and a seal has made final.
fn final_change(club: &mut Club) -> String {
    let id = propose(club, SET);
    club.run(&format!("vote {id} --as ben"));
    club.seal();
    id
}

/// Checks that every command shows the card with these words.
fn check_card(club: &mut Club, id: &str, words: &[&str]) {
    for command in ["inbox", "proposals", "proposals ourclub", "page history"] {
        let card = club.run(&format!("{command} {id}"));
        for word in words {
            assert!(card.contains(word), "{command}: {word}: {card}");
        }
    }
}

#[test]
fn an_open_proposal_has_one_card() {
    let mut club = Club::new(3, NAS, "");
    let id = propose(&mut club, SET);
    club.run("set tv.ourclub 192.0.2.30 --as ben");
    club.run(&format!("vote {id} --reject --reason boiler --as ben"));

    let state = format!("{id} is open");
    check_card(&mut club, &id, &["192.0.2.66", "ben: “boiler”", &state, "Not voted yet: cleo."]);
    assert!(!club.run(&format!("inbox {id} --as cleo")).contains("tv.ourclub"));
    assert_eq!(club.zone(), NAS);

    let json = club.json_on("host", &format!("proposals {id}"));
    assert_eq!(json["state"], "open");
    assert_eq!(json["id"], json["operations"][0]["id"]);
    assert_eq!(items(&json["not_voted"]).len(), 1);
    club.says(&format!("proposals {id} --details"), 0, "TRACK");
}

#[test]
fn a_final_change_keeps_its_votes() {
    let mut club = Club::new(4, NAS, "");
    let id = propose(&mut club, SET);
    club.run(&format!("vote {id} --reject --reason boiler --as cleo"));
    club.run(&format!("vote {id} --as ben"));
    club.seal();

    // A later member could not vote.
    club.run("key new eve");
    let code = club.run("page accept ourclub --as eve");
    club.run(&format!("propose ourclub participant add eve --acceptance {code} --as ann"));
    club.approve_all("host", "ben");
    club.approve_all("host", "cleo");
    club.seal();
    club.says("people ourclub", 0, "eve");

    let undo = format!("`djdns undo {id}`");
    let words = ["ann made nas", "cleo: “boiler”", "is final since", "Did not vote: dan.", &undo];
    check_card(&mut club, &id, &words);
    assert_eq!(club.json_on("host", &format!("inbox {id}"))["state"], "sealed");
}

#[test]
fn a_batch_and_its_changes_have_cards() {
    let mut club = Club::new(3, NAS, "");
    let batch = propose(&mut club, "names rename nas.ourclub disks --as ann");
    check_card(&mut club, &batch, &["disks.ourclub", "is open", "Not voted yet: "]);

    let part = text(&club.json_on("host", &format!("proposals {batch}"))["operations"][0]["id"]);
    check_card(&mut club, &part, &[&format!("`djdns proposals {batch}`")]);

    club.run(&format!("vote {batch} --as ben"));
    club.seal();
    check_card(&mut club, &batch, &["disks.ourclub", "is final since", "Did not vote: cleo."]);
    let revert = format!("`djdns propose ourclub revert {batch}`");
    club.says(&format!("vote {batch} --reject --as cleo"), 1, &revert);

    club.run(&format!("undo {batch} --yes --as cleo"));
    club.approve_all("host", "ben");
    assert_eq!(club.zone(), NAS);
}

#[test]
fn a_withdrawn_or_replaced_proposal_says_so() {
    let mut club = Club::new(3, NAS, "");
    let replaced = propose(&mut club, SET);
    let withdrawn = propose(&mut club, "set nas.ourclub 192.0.2.67 --as ann");
    check_card(&mut club, &replaced, &["192.0.2.66", "was withdrawn"]);
    club.says(&format!("undo {replaced} --yes --as ann"), 1, "replaced it by a correction");

    club.run(&format!("undo {withdrawn} --yes --as ann"));
    check_card(&mut club, &withdrawn, &["192.0.2.67", "took it back"]);
    for id in [&replaced, &withdrawn] {
        assert!(!club.run(&format!("inbox {id}")).contains("Not voted"));
    }
    club.says(&format!("undo {withdrawn} --yes --as ann"), 1, "You have already taken it back");

    let (_, question) = club.replying(&format!("vote {withdrawn} --as ben"), "n\n");
    let aim = question.find("It is to make nas.ourclub point to 192.0.2.67");
    assert!(aim.is_some() && aim < question.find("anyway? [y/N]"), "{question}");
}

#[test]
fn a_lost_request_keeps_its_id() {
    let mut club = Club::new(4, NAS, "");
    club.run("key new zoe");
    let request = propose(&mut club, "request ourclub set shop A 192.0.2.4 --as zoe");
    club.run(&format!("vote ourclub {request} --as ann"));
    let winner = propose(&mut club, "set shop.ourclub 192.0.2.9 --as ben");
    club.run(&format!("vote ourclub {winner} --as cleo"));

    // The seal ends the change of the name, and leaves the record of its owner open.
    club.seal();
    club.says("inbox --as ann", 0, &format!("`djdns retry {request}`"));
    club.says("page history ourclub --name shop", 0, &format!("(proposal {request})"));

    club.run(&format!("retry {request} --yes --as ann"));
    club.approve_all("host", "dan");
    assert!(club.zone().contains("shop A 192.0.2.4\n"));
}

#[test]
fn a_lost_or_expired_proposal_says_so() {
    let mut club = Club::new(3, NAS, "");
    let lost = propose(&mut club, "set nas.ourclub 192.0.2.77 --as cleo");
    let expired = propose(&mut club, "set tv.ourclub 192.0.2.30 --as cleo");
    final_change(&mut club);
    for _ in 0..2 {
        club.wait(20 * DAY, &["host"]);
        club.seal();
    }

    check_card(&mut club, &lost, &["192.0.2.77", "cleo agreed", "replaced by another change"]);
    check_card(&mut club, &expired, &["tv.ourclub", "cleo agreed", "has expired", "Did not vote"]);
    for id in [lost, expired] {
        club.says(&format!("vote {id} --as ben"), 1, "`djdns retry`");
        club.says(&format!("vote {id} --reject --as ben"), 1, "nothing to undo");
        club.says(&format!("undo {id} --yes --as cleo"), 1, "It did not pass");
    }
}

#[test]
fn undo_takes_back_only_an_own_open_proposal() {
    let mut club = Club::new(3, NAS, "");
    let earlier = propose(&mut club, SET);
    let latest = club.run("set tv.ourclub 192.0.2.30 --as ann");

    let reject = format!("`djdns vote {earlier} --reject`");
    club.says(&format!("undo {earlier} --yes --as ben"), 1, &reject);
    club.says(&format!("undo {earlier} --as ann"), 1, "add --yes");
    club.says(&format!("undo {earlier} --yes --reason --dry-run"), 2, "a value is required");
    assert_eq!(club.inbox("host", "ben").0.len(), 2);

    club.says(&format!("undo ourclub {earlier} --yes"), 0, "You took the proposal back");
    assert_eq!(club.inbox("host", "ben").0, [latest]);
}

#[test]
fn undo_reverts_the_final_change_of_anyone() {
    let mut club = Club::new(3, NAS, "");
    let id = final_change(&mut club);
    let own = propose(&mut club, "set tv.ourclub 192.0.2.30 --as cleo");

    club.says(&format!("undo {id} --dry-run --as cleo"), 0, &format!("ann's proposal {id}"));
    let revert = club.run(&format!("undo {id} --yes --reason boiler --as cleo"));
    check_card(&mut club, &revert, &["cleo wants nas.ourclub to point to 192.0.2.20", "“boiler”"]);
    club.run(&format!("undo {revert} --yes --as cleo"));

    // The revert of another change does not count as the undo of her latest proposal.
    let revert = club.run(&format!("undo {id} --yes --as ben"));
    assert_eq!(text(&club.json_on("host", "undo --dry-run --as ben")["proposal"]), revert);
    assert!(text(&club.json_on("host", "undo --dry-run --as cleo")["proposal"]).starts_with(&own));

    club.run(&format!("vote {revert} --as ann"));
    assert_eq!(club.zone(), NAS);
}

#[test]
fn a_late_objection_offers_the_revert() {
    let mut club = Club::new(3, NAS, "");
    let id = final_change(&mut club);

    let revert = format!("propose ourclub revert {id} --reason 'boiler!'");
    club.says(&format!("vote {id} --reject --reason boiler! --as cleo"), 1, &revert);
    club.says(&format!("vote {id} --withdraw --as ben"), 1, &format!("revert {id}`"));

    club.run(&format!("{} --as cleo", revert.replace('\'', "")));
    club.says("inbox --as ann", 0, "cleo: “boiler!”");
}

#[test]
fn an_id_is_found_in_any_club() {
    let mut club = Club::new(3, NAS, "");
    let other =
        club.run("page create chess --participant ann --participant ben --participant cleo");
    club.run(&format!("page join chess {other}"));
    let first = club.run("set board.chess 192.0.2.1 --as ann");
    let second = club.run("set clock.chess 192.0.2.2 --as ann");

    club.says(&format!("inbox {}", &first[..6]), 0, "board.chess");
    club.says(&format!("proposals ourclub {first}"), 3, "no operation or batch of ourclub");
    club.says(&format!("vote {first} {second} --as ben"), 0, "clock.chess");
    assert!(club.inbox("host", "ben").0.is_empty());
}

#[test]
fn a_page_keeps_its_precedence() {
    let mut club = Club::new(3, NAS, "");
    let id = propose(&mut club, SET);
    let page = club.run(&format!("page create {id} --participant ann"));
    club.run(&format!("page join {id} {page}"));

    club.says(&format!("proposals {id}"), 0, "has no proposals");
    club.says(&format!("proposals ourclub {id}"), 0, "192.0.2.66");
}

#[test]
fn an_unknown_id_is_not_taken_for_a_page() {
    let mut club = Club::new(3, NAS, "");
    for command in ["inbox", "proposals", "page history", "undo", "vote"] {
        club.says(&format!("{command} 0123abcd"), 3, "no proposal in your pages starts with");
    }
    let id = propose(&mut club, SET);
    club.says(&format!("vote 0123abcd {id} --as ben"), 3, "there is no page `0123abcd` here");
    club.says("page show 0123abcd", 3, "`djdns proposals 0123abcd`");

    club.run("key new eve");
    let request = propose(&mut club, "request ourclub set eve A 192.0.2.5 --as eve");
    for command in ["inbox", "proposals", "page history", "requests ourclub"] {
        club.says(&format!("{command} {request}"), 0, "192.0.2.5");
    }
}

#[test]
fn the_id_of_a_request_stands_for_its_proposal() {
    let mut club = Club::new(3, NAS, "");
    club.run("key new eve");
    club.write("zone", &format!("{NAS}a A 192.0.2.1\nb A 192.0.2.2\nc A 192.0.2.3\n"));
    let ask = |club: &mut Club| propose(club, "request ourclub apply zone --whole --as eve");

    let withdrawn = ask(&mut club);
    club.says(&format!("undo {withdrawn} --yes --as eve"), 0, "withdrawn");

    let request = ask(&mut club);
    club.run(&format!("vote {request} --as ann"));
    club.says(&format!("inbox {request}"), 0, "ann agreed");
    club.run(&format!("vote {request} --as ben"));
    assert_eq!(club.zone().lines().count(), 4);

    club.wait(DAY, &["host"]);
    club.seal();
    club.run(&format!("undo {request} --yes --as cleo"));
    assert_eq!(club.approve_all("host", "ann"), 1);
    assert_eq!(club.zone(), NAS);
}

#[test]
fn a_request_stands_for_its_partly_final_batch() {
    let mut club = Club::new(3, NAS, "");
    club.run("key new eve");
    club.write("zone", "a A 192.0.2.1\nb A 192.0.2.2\nc A 192.0.2.3\n");
    let apply = "request ourclub apply zone --whole --as eve";
    club.says(apply, 0, "- nas");
    let request = propose(&mut club, apply);
    club.says(&format!("undo {request} --as ben"), 1, "only its author");

    let batch = propose(&mut club, &format!("vote {request} --as ann"));
    for voter in ["ben", "cleo"] {
        club.run(&format!("vote {request} --reject --as {voter}"));
    }
    club.says(apply, 1, &format!("djdns vote ourclub {}", &batch[..8]));

    let shown: serde_json::Value =
        serde_json::from_str(&club.run(&format!("inbox {request} --json --as ben"))).unwrap();
    club.run(&format!("vote {} --as ben", shown["operations"][1]["id"].as_str().unwrap()));
    club.wait(DAY, &["host"]);
    club.seal();
    club.says(&format!("inbox {request}"), 0, &batch[..8]);
    club.run(&format!("vote {request} --as ben"));
    club.says(&format!("{apply} --exit-code"), 0, "equals the file");
}

#[test]
fn a_wrong_guess_names_the_right_command() {
    let mut club = Club::new(3, "nas A 192.0.2.20\ntv A 192.0.2.30\n", "");
    club.says("show 0123abcd", 2, "`djdns proposals PROPOSAL`");
    club.says("revert 0123abcd", 2, "`djdns undo PROPOSAL`");
    club.says("inbox ourclub", 2, "`djdns proposals CLUB`");
    club.says("page history nas.ourclub", 3, "`djdns explain nas.ourclub`");
    club.says("delete nas.ourclub tv.ourclub --as ann", 3, "takes one name");
}
