//! A removal ends the member's grants, unless its author keeps them.

use super::club::Club;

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

/// Passes a removal, and then what follows from it.
fn finish(club: &mut Club) {
    pass_all(club);
    club.attempt_on("host", "status");
    pass_all(club);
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
