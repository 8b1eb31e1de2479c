//! A `vote` command that was printed earlier does no harm.

use serde_json::Value;

use super::club::{Club, text};

const NAS: &str = "nas A 192.0.2.20\n";
const RENAME: &str = "names rename nas.ourclub storage --as ann";

fn pass(club: &mut Club, line: &str) {
    let id = club.run(&format!("{line} --as cleo"));
    club.run(&format!("vote ourclub {id} --as ben"));
}

#[test]
fn the_rest_of_an_import_gets_the_vote() {
    for is_sealed in [false, true] {
        let mut club = Club::new(3, NAS, "--param seal_interval=60");
        club.write(
            "zone",
            &format!("{NAS}tv A 192.0.2.1\nradio A 192.0.2.2\nprinter A 192.0.2.3\n"),
        );
        let import = club.run("names ourclub import zone --as ann");
        pass(&mut club, "set printer.ourclub 192.0.2.9");
        if is_sealed {
            club.seal();
        }

        club.says(&format!("vote ourclub {import} --as ben"), 1, "covers only 2 changes");
        assert_eq!(
            club.zone(),
            format!("{NAS}printer A 192.0.2.9\nradio A 192.0.2.2\ntv A 192.0.2.1\n")
        );
        club.says("inbox --as ann", 0, "Only 2 of the 3 changes");

        club.seal();
        let history = club.run("page history ourclub");
        assert_eq!(history.matches("radio.ourclub").count(), 1, "{history}");
        assert!(history.contains("ann wanted printer.ourclub to point to 192.0.2.3"), "{history}");
        assert!(history.contains("It was replaced by another change"), "{history}");
    }
}

/// Ann's import adds three names, and removes `nas`.
fn import_three(club: &mut Club) -> String {
    club.write("zone", "printer A 192.0.2.3\nradio A 192.0.2.2\ntv A 192.0.2.1\n");
    club.run("names ourclub import zone --yes --as ann")
}

#[test]
fn an_import_keeps_its_id_if_a_name_is_dropped() {
    let mut club = Club::new(3, NAS, "");
    let import = import_three(&mut club);
    club.run("delete tv.ourclub --as ann");
    assert_eq!(club.inbox("host", "ben").0, [import.as_str()]);

    club.run(&format!("vote ourclub {import} --as ben"));
    assert_eq!(club.zone(), "printer A 192.0.2.3\nradio A 192.0.2.2\n");
}

#[test]
fn a_withdrawn_import_does_not_pass() {
    for corrections in
        [&["delete tv.ourclub"][..], &["set tv.ourclub 192.0.2.7", "set radio.ourclub 192.0.2.8"]]
    {
        let mut club = Club::new(3, NAS, "");
        let import = import_three(&mut club);
        for line in corrections {
            club.run(&format!("{line} --as ann"));
        }

        // A script may repeat its command.
        for _ in 0..2 {
            club.run(&format!("vote ourclub {import} --withdraw --as ann"));
        }
        assert_eq!(club.approve_all("host", "ben"), 0);
        club.says(&format!("vote ourclub {import} --as ben"), 1, &import[..8]);
        assert_eq!(club.zone(), NAS);
    }
}

#[test]
fn a_dropped_name_stays_dropped_after_a_withdrawal() {
    for choice in ["--withdraw", "--reject"] {
        let mut club = Club::new(3, NAS, "");
        let import = import_three(&mut club);
        club.run("delete tv.ourclub --as ann");
        club.run(&format!("vote ourclub {import} {choice} --as ann"));

        for voter in ["ann", "ben"] {
            club.run(&format!("vote ourclub {import} --yes --as {voter}"));
        }
        let zone = club.zone();
        assert!(zone != NAS && !zone.contains("tv "), "{choice}: {zone}");
    }
}

#[test]
fn a_withdrawal_covers_a_vote_on_the_correction() {
    let mut club = Club::new(5, NAS, "--param min_voters=3");
    let rename = club.run(RENAME);
    club.run("set storage.ourclub 192.0.2.22 --as ann");
    assert_eq!(club.approve_all("host", "ben"), 1);

    club.says(&format!("vote ourclub {rename} --withdraw --as ben"), 0, "which has replaced");
    assert_eq!(club.approve_all("host", "cleo"), 1);
    assert_eq!(club.zone(), NAS);
}

#[test]
fn an_approval_of_a_part_exits_with_1() {
    let mut club = Club::new(3, NAS, "");
    let import = import_three(&mut club);
    club.run("set tv.ourclub 192.0.2.7 --as ann");

    let output = club.attempt_on("host", &format!("vote ourclub {import} --json --as ben"));
    let tally: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((output.status.code(), text(&tally["id"])), (Some(1), import));
    assert_eq!(club.zone(), format!("{NAS}printer A 192.0.2.3\nradio A 192.0.2.2\n"));
}

#[test]
fn a_corrected_rename_without_its_name_is_replaced() {
    let mut club = Club::new(3, NAS, "");
    club.run(RENAME);
    club.run("set storage.ourclub 192.0.2.22 --as ann");
    let correction = club.inbox("host", "ben").0.remove(0);
    club.run("delete storage.ourclub --as ann");

    club.says(&format!("vote ourclub {correction} --as ben"), 1, "got no vote");
    assert_eq!(club.zone(), NAS);
}

#[test]
fn a_rest_with_a_removal_gets_no_vote() {
    let mut club = Club::new(3, NAS, "");
    club.write("zone", "tv A 192.0.2.1\nprinter A 192.0.2.3\n");
    let import = club.run("names ourclub import zone --yes --as ann");
    pass(&mut club, "set printer.ourclub 192.0.2.9");

    club.says(&format!("vote ourclub {import} --as ben"), 1, "got no vote");
    assert_eq!(club.zone(), format!("{NAS}printer A 192.0.2.9\n"));
}

#[test]
fn the_new_name_alone_gets_no_vote() {
    let mut club = Club::new(3, NAS, "");
    let rename = club.run(RENAME);
    pass(&mut club, "set nas.ourclub 192.0.2.21");
    club.seal();

    club.says(&format!("vote ourclub {rename} --as ben"), 1, "got no vote");
    assert_eq!(club.zone(), "nas A 192.0.2.21\n");
}

#[test]
fn a_rename_in_an_import_stays_whole() {
    let mut club = Club::new(3, NAS, "");
    club.write("zone", "storage A 192.0.2.20\nradio A 192.0.2.2\n");
    let import = club.run("names ourclub import zone --yes --as ann");
    pass(&mut club, "set nas.ourclub 192.0.2.21");

    club.says(&format!("vote ourclub {import} --as ben"), 1, "got no vote");
    assert_eq!(club.zone(), "nas A 192.0.2.21\n");
}

#[test]
fn a_rename_whose_old_name_stays_is_taken_back() {
    let mut club = Club::new(3, NAS, "");
    let rename = club.run(RENAME);
    club.run("set nas.ourclub 192.0.2.20 --as ann");

    club.says(&format!("vote ourclub {rename} --as ben"), 1, "got no vote");
    assert_eq!(club.zone(), NAS);

    assert_eq!(club.approve_all("host", "ben"), 0);
}

#[test]
fn a_withdrawn_correction_reopens_no_earlier_batch() {
    let mut club = Club::new(3, NAS, "");
    let rename = club.run(RENAME);
    club.run(&format!("vote ourclub {rename} --reject --as ben"));
    club.run("set storage.ourclub 192.0.2.22 --as ann");
    club.run("undo --yes --as ann");

    club.says(&format!("vote ourclub {rename} --as cleo"), 1, "a later change has replaced it");
}

#[test]
fn a_rejected_and_corrected_rename_gets_no_vote() {
    let mut club = Club::new(3, NAS, "");
    let rename = club.run(RENAME);
    club.run(&format!("vote ourclub {rename} --reject --as ben"));
    club.run("set storage.ourclub 192.0.2.22 --as ann");

    club.says(&format!("vote ourclub {rename} --as cleo"), 1, "a later change has replaced it");
    club.says(&format!("vote ourclub {rename} --reject --as ann"), 0, "nothing has changed");
    assert_eq!(club.zone(), NAS);

    let history = club.run("page history ourclub");
    assert!(history.contains("ann wanted to rename nas.ourclub"), "{history}");
    assert_eq!(history.matches("ann wants").count(), 1, "{history}");

    assert_eq!(club.approve_all("host", "cleo"), 1);
    assert_eq!(club.zone(), "storage A 192.0.2.22\n");
}

#[test]
fn a_rename_without_its_new_name_is_taken_back() {
    let mut club = Club::new(3, NAS, "");
    let rename = club.run(RENAME);
    club.says("delete storage.ourclub --as ann", 0, "your proposal to rename nas to storage");

    club.says(&format!("vote ourclub {rename} --as ben"), 1, "got no vote");
    assert_eq!(club.approve_all("host", "ben"), 0);
    assert_eq!(club.zone(), NAS);
}

#[test]
fn a_withdrawn_rename_that_lost_stays_closed() {
    let mut club = Club::new(3, NAS, "--param seal_interval=3600");
    let rename = club.run(RENAME);
    club.run("undo --yes --as ann");
    pass(&mut club, "set storage.ourclub 192.0.2.77");

    for voter in ["ben", "cleo"] {
        club.says(&format!("vote ourclub {rename} --as {voter}"), 1, "got no vote");
    }
    assert_eq!(club.zone(), format!("{NAS}storage A 192.0.2.77\n"));
}

#[test]
fn a_reopened_proposal_is_the_wish_of_its_voter() {
    let mut club = Club::new(3, NAS, "");
    let id = club.run("set nas.ourclub 192.0.2.66 --as ann");
    club.run("undo --yes --as ann");
    club.says("page history ourclub", 0, "ann wanted nas.ourclub to point to 192.0.2.66");
    club.says("page history ourclub", 0, "ann proposed this and took it back.");

    club.says(&format!("vote ourclub {id} --yes --as ben"), 0, "ann has taken the proposal");
    for line in ["inbox --as cleo", "status", "proposals ourclub", "page history ourclub"] {
        let shown = club.run(line);
        assert!(shown.contains("ben wants nas.ourclub") && !shown.contains("ann want"), "{shown}");
        assert!(
            shown.contains("ann proposed this and took it back, but ben approved it."),
            "{shown}"
        );
    }

    club.run("watch --once --no-desktop");
    club.run(&format!("vote ourclub {id} --as cleo"));
    club.says("watch --once --no-desktop", 0, "Your withdrawn proposal to make nas.ourclub");
    club.seal();
    for line in ["page history ourclub", "explain nas.ourclub"] {
        let shown = club.run(line);
        assert!(shown.contains("ann proposed this and took it back, but "), "{shown}");
        assert!(!shown.contains("ann made"), "{shown}");
    }
}

#[test]
fn a_terminal_asks_before_it_reopens_a_proposal() {
    let mut club = Club::new(4, NAS, "--param min_voters=3");
    let id = club.run("set nas.ourclub 192.0.2.66 --as ann");
    club.run("undo --yes --as ann");
    let state = |club: &mut Club| {
        text(&club.json_on("host", "proposals ourclub --all")["operations"][0]["state"])
    };

    let (is_success, shown) = club.replying(&format!("vote ourclub {id} --as ben"), "n\n");
    assert!(!is_success && shown.contains("anyway? [y/N]"), "{shown}");
    assert_eq!(state(&mut club), "withdrawn");

    assert!(club.replying(&format!("vote ourclub {id} --as ben"), "y\n").0);
    assert_eq!(state(&mut club), "open");

    let shown = club.at_terminal(&format!("vote ourclub {id} --as cleo"));
    assert!(!shown.contains("anyway?"), "{shown}");
}
