//! A share ends with its name, and no vote opens it again.

use super::club::{Club, items, text};

const WWW: &str = "www A 192.0.2.1\n";
const SHARE: &str = "share 8096 --at films.ourclub --no-check --as ann";

/// The first labels of the names that a machine shares.
fn shared(club: &mut Club, machine: &str) -> String {
    let services = club.json_on(machine, "share list");
    let names = items(&services).iter().map(|service| text(&service["name"]));
    names.map(|name| name.replace(".ourclub.", "")).collect::<Vec<_>>().join(" ")
}

/// Proposes a change on the host, and lets Cleo make it final. Returns its id.
fn pass(club: &mut Club, line: &str) -> String {
    let id = club.run(line);
    assert_eq!(club.approve_all("host", "cleo"), 1);
    club.seal();
    id
}

/// Ann's machine `server` shares `films`, and has seen the name become final.
fn club_with_server() -> Club {
    let mut club = Club::new(3, WWW, "");
    club.add_machine("server");
    club.run_on("server", SHARE);
    club.carry("server", "host");
    club.approve_all("host", "cleo");
    club.seal();
    club.carry("host", "server");
    club
}

fn carry_snapshot(club: &mut Club, to: &str) {
    let snapshot = club.attempt_on("host", "page export ourclub --format snapshot").stdout;
    std::fs::write(club.path("snapshot"), snapshot).unwrap();
    club.run_on(to, "page carry snapshot");
}

#[test]
fn a_withdrawal_ends_a_share() {
    for way in ["undo ID --yes", "vote ourclub ID --withdraw", "vote ourclub ID --reject"] {
        let mut club = Club::new(5, WWW, "");
        let id = club.run(SHARE);
        club.run(&format!("vote ourclub {id} --reject --as eve"));
        assert_eq!(shared(&mut club, "host"), "films");

        club.run(&format!("{} --as ann", way.replace("ID", &id)));
        assert_eq!(shared(&mut club, "host"), "", "{way}");

        for voter in ["ben", "cleo", "dan"] {
            club.run(&format!("vote ourclub {id} --yes --as {voter}"));
        }
        assert_eq!(shared(&mut club, "host"), "", "{way}");

        club.run(SHARE);
        assert_eq!(shared(&mut club, "host"), "films", "{way}");
    }
}

#[test]
fn an_undo_ends_a_share_before_its_vote() {
    let mut club = Club::new(3, WWW, "");
    let id = pass(&mut club, SHARE);
    club.says(&format!("undo {id} --yes --as ann"), 0, "it is no longer shared");
    assert_eq!(shared(&mut club, "host"), "");

    club.run(SHARE);
    club.seal();
    assert_eq!(shared(&mut club, "host"), "films");
}

#[test]
fn an_undo_on_another_machine_ends_a_share() {
    let mut club = club_with_server();
    club.run("undo --yes --as ann");
    club.carry("host", "server");
    assert_eq!(shared(&mut club, "server"), "");
}

#[test]
fn a_removal_ends_a_share_once_it_is_final() {
    let mut club = Club::new(3, WWW, "");
    pass(&mut club, SHARE);
    let removal = club.run("delete films.ourclub --as ben");
    assert_eq!(shared(&mut club, "host"), "films");

    club.approve_all("host", "cleo");
    club.seal();
    assert_eq!(shared(&mut club, "host"), "");

    club.says(&format!("undo {removal} --yes --as ben"), 0, "It shares nothing again");
    club.says("inbox --as cleo", 0, "The name alone shares nothing");
    club.approve_all("host", "cleo");
    club.seal();
    assert_eq!(shared(&mut club, "host"), "");
    let status = String::from_utf8(club.attempt_on("host", "status").stdout).unwrap();
    assert!(status.contains("films.ourclub is no longer shared"), "{status}");
}

#[test]
fn an_absent_owner_misses_no_removal() {
    for is_snapshot in [false, true] {
        let mut club = club_with_server();
        let removal = pass(&mut club, "delete films.ourclub --as ben");
        pass(&mut club, &format!("undo {removal} --yes --as ben"));
        assert_eq!(shared(&mut club, "server"), "films");

        if is_snapshot {
            carry_snapshot(&mut club, "server");
        } else {
            club.carry("host", "server");
        }
        assert_eq!(shared(&mut club, "server"), "", "snapshot: {is_snapshot}");
    }
}

#[test]
fn a_share_survives_the_snapshot_that_has_its_name() {
    let mut club = Club::new(3, WWW, "");
    club.add_machine("server");
    club.run_on("server", SHARE);
    club.carry("server", "host");
    club.approve_all("host", "cleo");

    for last in 2..4 {
        pass(&mut club, &format!("set www.ourclub 192.0.2.{last} --as ben"));
        carry_snapshot(&mut club, "server");
        assert_eq!(shared(&mut club, "server"), "films");
    }
}

#[test]
fn a_correction_keeps_a_share() {
    // With two slots, the withdrawal comes a seal before the correction.
    for options in ["", "--param open_operations_max=2"] {
        let mut club = Club::new(3, WWW, options);
        club.run(SHARE);
        club.wait(61, &[]);
        pass(&mut club, "add --page ourclub films TXT hello --as ann");
        assert_eq!(shared(&mut club, "host"), "films", "{options}");

        pass(&mut club, "delete --page ourclub films TXT --as ben");
        assert_eq!(shared(&mut club, "host"), "films", "{options}");
    }
}

#[test]
fn a_failed_proposal_pauses_a_share_until_its_retry() {
    let mut club = Club::new(3, WWW, "");
    let id = club.run(SHARE);
    let rival = club.run("set --page ourclub films TXT hello --as ben");
    club.run(&format!("vote ourclub {rival} --as cleo"));
    club.seal();
    assert_eq!(shared(&mut club, "host"), "");

    club.run(&format!("retry {id} --as ann"));
    assert_eq!(shared(&mut club, "host"), "films");
}

#[test]
fn a_share_follows_its_owners_rename() {
    let mut club = Club::new(3, WWW, "");
    pass(&mut club, SHARE);
    let rename = "names rename films.ourclub movies --as ann";
    club.run(rename);
    assert_eq!(shared(&mut club, "host"), "films movies");

    club.run("undo --yes --as ann");
    assert_eq!(shared(&mut club, "host"), "films");

    club.seal();
    pass(&mut club, rename);
    assert_eq!(shared(&mut club, "host"), "movies");

    pass(&mut club, "undo --yes --as ann");
    assert_eq!(shared(&mut club, "host"), "films");
}

#[test]
fn a_service_that_moves_stays_until_the_move_is_final() {
    let mut club = club_with_server();
    club.run(SHARE);
    club.carry("host", "server");
    assert_eq!(shared(&mut club, "server"), "films");

    club.approve_all("host", "cleo");
    club.seal();
    club.carry("host", "server");
    assert_eq!([shared(&mut club, "server"), shared(&mut club, "host")], ["", "films"]);
}
