//! A member who moderates a subpage keeps the defaults of her club, and has one name in both pages.

use super::club::{Club, items, text};

/// Ann and Ben are the members of `ourclub` and of `games.ourclub`.
fn with_subpage() -> Club {
    let mut club = Club::new(2, "www A 192.0.2.1\n", "");
    let games = club.run("page create games.ourclub --participant ann --participant ben");
    club.run(&format!("propose ourclub link games {games} --as ann"));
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
