//! A member who moderates a subpage keeps the defaults of her club, and has one name in both pages.

use super::club::{Club, items, text};

/// Ann and Ben are the members of `ourclub` and of `games.ourclub`.
fn with_subpage() -> Club {
    let mut club = Club::new(2, "www A 192.0.2.1\n", "");
    club.run("page create games.ourclub --participant ann --participant ben");
    club.run("propose ourclub link games games.ourclub --as ann");
    club.approve_all("host", "ben");
    club.run("host games.ourclub --as ann");
    club
}

#[test]
fn the_club_stays_the_default() {
    let mut club = with_subpage();
    assert_eq!(club.run("invite"), club.run("invite ourclub"));
    assert_eq!(club.run("people"), club.run("people ourclub"));

    for name in ["nas.ourclub", "chess.games.ourclub"] {
        let proposal = club.run(&format!("set {name} 10.0.0.1 --as ann"));
        club.says(&format!("inbox {}", &proposal[..8]), 0, name);
        club.run(&format!("vote {} --as ben", &proposal[..8]));
        club.says(&format!("resolve {name}"), 0, "10.0.0.1");
    }

    club.run("found choir --alone --as ann");
    club.says("invite", 2, "you are in several clubs");
}

#[test]
fn a_new_name_holds_for_subpages() {
    let mut club = with_subpage();
    club.run("host games.ourclub --name Referee --as ben");
    club.run("host ourclub --name Annie --as ann");
    club.run("host ourclub --name Benny --as ben");

    let page = club.json_on("host", "page show games.ourclub");
    let mut names: Vec<String> =
        items(&page["roster"]).iter().map(|it| text(&it["name"])).collect();
    names.sort();
    assert_eq!(names, ["Annie", "Referee"]);
}

#[test]
fn a_link_takes_a_name_that_only_one_page_has() {
    let mut club = Club::new(2, "www A 192.0.2.1\n", "");
    let link = "propose ourclub link games games.ourclub --as ann";
    club.says(link, 3, "no page named games.ourclub");

    club.run("page create games.ourclub --participant ann");
    club.says("propose ourclub link games chess.ourclub --as ann", 2, "or its name: games.ourclub");

    club.run("page create games.ourclub --participant ben");
    club.says(link, 1, "several pages named games.ourclub");
}

#[test]
fn found_asks_about_a_name_without_https() {
    let mut club = Club::new(1, "www A 192.0.2.1\n", "");

    let (is_founded, shown) = club.replying("found home --alone --as ann", "n\n");
    assert!(!is_founded && shown.contains("can never give https"), "{shown}");
    assert!(!club.run("page list").contains("home"));

    club.run("found home --alone --yes --as ann");
    club.write("site/index.html", "hello");
    club.run("site publish site www.home --as ann");
    club.says("resolve www.home", 0, "djdns makes no certificates below `home`");
}

#[test]
fn no_change_guesses_between_a_club_and_its_subpage() {
    let mut club = with_subpage();
    club.write("plain", "printer A 192.0.2.9\n");
    club.says("names import plain --yes --as ann", 2, "you are in several clubs");
    club.says("people remove ben --as ann", 2, "you are in several clubs");
    club.says("delegate --to ben --as ann", 2, "<PAGE>");
}

#[test]
fn a_zone_file_names_its_page() {
    let mut club = with_subpage();
    for head in ["games.ourclub. SOA a. b. 1 2 3 4 5", "$ORIGIN games.ourclub."] {
        club.write("zone", &format!("{head}\nchess A 192.0.2.9\n"));
        club.says("names ourclub import zone --yes --as ann", 1, "is the zone of games.ourclub");
        club.says("names import zone --as ann", 0, "vote");
        club.says("inbox --as ben", 0, "chess.games.ourclub");
    }
}

#[test]
fn an_import_leaves_out_a_name_below_a_link() {
    let mut club = with_subpage();
    club.write("hosts", "192.0.2.9 chess.games.ourclub\n192.0.2.8 printer\n");
    club.says("names ourclub import hosts --as ann", 1, "are left out: chess.games");

    club.approve_all("host", "ben");
    let zone = club.zone();
    assert!(zone.contains("printer A") && !zone.contains("chess"), "{zone}");
}
