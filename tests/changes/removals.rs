//! A removal ends the member's grants, unless its author keeps them.

use djdns_base::key::PublicKey;
use djdns_governance::{
    ballot::Choice,
    reason::{Purpose, Reason},
};

use super::club::{Club, items, text};

/// A club in which Eve has linked a page of her own as `eve.ourclub`.
fn club_with_grant() -> Club {
    let mut club = Club::new(5, "www A 192.0.2.1\n", "");
    let page = club.run("page create eve.ourclub --participant eve");
    club.run(&format!("propose ourclub link eve {page} --as eve"));
    pass_all(&mut club);
    assert!(has_grant(&mut club));
    club
}

fn pass_all(club: &mut Club) {
    for voter in ["ben", "cleo", "dan"] {
        club.approve_all("host", voter);
    }
    club.seal();
    club.seal();
}

/// Passes a removal. No further vote follows.
fn finish(club: &mut Club) {
    pass_all(club);
    assert_eq!(club.inbox("host", "ben").0, [""; 0]);
}

fn has_grant(club: &mut Club) -> bool {
    club.zone().lines().any(|line| line.starts_with("eve "))
}

#[test]
fn each_removal_ends_grants_unless_they_are_kept() {
    for way in [
        "people ourclub remove eve",
        "people ourclub remove --file leavers",
        "propose ourclub participant remove eve",
    ] {
        for option in ["", "--keep-grants"] {
            let mut club = club_with_grant();
            club.write("leavers", "eve\n");
            club.run(&format!("{way} {option} --as ann"));
            club.attempt_on("host", "status");
            assert_eq!(club.inbox("host", "ben").0.len(), 1);

            finish(&mut club);
            assert_eq!(has_grant(&mut club), !option.is_empty(), "{way} {option}");
        }
    }
}

#[test]
fn a_failed_removal_ends_nothing() {
    let mut club = club_with_grant();
    let removal = club.run("people ourclub remove eve --as ann");
    club.says("inbox --as ben", 0, "The removal also ends what");
    club.run(&format!("vote ourclub {removal} --as ben"));
    let rival = club.run("propose ourclub params soft_ttl_max=30 --as eve");
    for voter in ["ann", "cleo", "dan"] {
        club.run(&format!("vote ourclub {rival} --as {voter}"));
    }

    club.seal();
    finish(&mut club);
    assert!(has_grant(&mut club));

    // The votes for the failed removal do not count for a later one.
    club.run("people ourclub remove eve --keep-grants --as cleo");
    club.approve_all("host", "ann");
    finish(&mut club);
    assert!(has_grant(&mut club));
}

#[test]
fn the_author_can_change_her_choice() {
    for (first, second) in [("", "--keep-grants"), ("--keep-grants", "")] {
        let mut club = club_with_grant();
        club.run(&format!("people ourclub remove eve {first} --as ann"));
        club.run(&format!("people ourclub remove eve {second} --as ann"));

        finish(&mut club);
        assert_eq!(has_grant(&mut club), !second.is_empty(), "{second}");
    }
}

#[test]
fn an_owned_name_ends_with_the_names_below_it() {
    let mut club = Club::new(5, "shop A 192.0.2.1\nwww.shop A 192.0.2.1\nwww A 192.0.2.2\n", "");
    let keys = club.json_on("host", "key list");
    let eve = items(&keys).iter().find(|key| key["name"] == "eve").unwrap();
    club.run(&format!("set --page ourclub shop._owners TXT {} --as ann", text(&eve["key"])));
    pass_all(&mut club);

    // Two votes would be enough for the names, but not for the removal.
    let removal = club.run("people ourclub remove eve --as ann");
    club.run(&format!("vote ourclub {removal} --as ben"));
    club.seal();
    assert_eq!(club.zone().lines().count(), 4);

    finish(&mut club);
    assert_eq!(club.zone(), "www A 192.0.2.2\n");
}

#[test]
fn a_mark_gets_no_other_change_approved() {
    let mut club = club_with_grant();
    let keys = club.json_on("host", "key list");
    let eve = items(&keys).iter().find(|key| key["name"] == "eve").unwrap();
    let other = club.run("delete --page ourclub www --as ann");
    let eve = PublicKey::parse(&text(&eve["key"])).unwrap();
    let mark = Reason::for_purpose(Purpose::AwaitRemoval(eve.raw()));
    club.forge_vote("host", "ann", &other, Choice::Withdraw, &mark);

    club.run("people ourclub remove eve --as ann");
    finish(&mut club);
    assert_eq!(club.zone(), "www A 192.0.2.1\n");
}

#[test]
fn a_repeated_removal_keeps_its_authors_choice() {
    for way in ["people ourclub remove eve", "people ourclub remove --file leavers"] {
        let mut club = club_with_grant();
        club.write("leavers", "eve\n");
        club.run(&format!("{way} --keep-grants --as ann"));
        club.run(&format!("{way} --as ben"));

        finish(&mut club);
        assert!(has_grant(&mut club), "{way}");
    }
}

#[test]
fn a_retried_removal_keeps_its_authors_choice() {
    for option in ["", "--keep-grants"] {
        let mut club = club_with_grant();
        let removal = club.run(&format!("people ourclub remove eve {option} --as ann"));
        let rival = club.run("propose ourclub params soft_ttl_max=30 --as eve");
        for voter in ["ben", "cleo", "dan"] {
            club.run(&format!("vote ourclub {rival} --as {voter}"));
        }
        club.seal();
        club.attempt_on("host", "status");
        club.run(&format!("retry {removal} --as ann"));

        finish(&mut club);
        assert_eq!(has_grant(&mut club), !option.is_empty(), "{option}");
    }
}
