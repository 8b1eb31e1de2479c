//! A script that runs at a terminal is asked no question.

use super::club::Club;

#[test]
fn a_script_approves_a_withdrawn_proposal_unasked() {
    for option in ["--json", "-q"] {
        let mut club = Club::new(3, "", "");
        let id = club.run("set nas.ourclub 192.0.2.66 --as ann");
        club.run("undo --yes --as ann");

        let shown = club.at_terminal(&format!("vote ourclub {id} {option} --as ben"));
        assert!(!shown.contains("[y/N]"), "{shown}");
    }
}

#[test]
fn found_with_json_asks_nothing() {
    let mut club = Club::new(1, "", "");
    let shown = club.at_terminal("found home.lan --alone --json --as ann");
    assert!(shown.contains("page_id") && !shown.to_lowercase().contains("[y/n]"), "{shown}");
}

#[test]
fn an_import_with_json_asks_before_it_deletes() {
    let mut club = Club::new(3, "nas A 192.0.2.1\ntv A 192.0.2.2\nwww A 192.0.2.3\n", "");
    club.write("less.zone", "www A 192.0.2.3\n");

    let (_, shown) = club.replying("names ourclub import less.zone --json --as ann", "n\n");
    assert!(shown.contains("[y/N]"), "{shown}");
}

#[test]
fn consent_is_asked_for_with_any_output() {
    let mut club = Club::new(3, "", "");
    for option in ["--json", "-q"] {
        club.run("set nas.ourclub 192.0.2.66 --as ann");

        let (is_success, shown) = club.replying(&format!("undo {option} --as ann"), "y\n");
        assert!(is_success && shown.contains("[y/N]"), "{shown}");
    }
}
