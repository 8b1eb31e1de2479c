//! A voter is told if a seal counts an approval that she has taken back.

use serde_json::Value;

use super::club::{Club, DAY, items};

const ZONE: &str = "nas A 192.0.2.20\n";

/// Ben approves, and changes his vote on his laptop. The host seals before it hears of that.
fn cross_the_seal(club: &mut Club, id: &str, change_of_vote: &str) {
    club.run(&format!("vote ourclub {id} --as ben"));
    club.add_machine("laptop");
    club.run_on("laptop", &format!("vote ourclub {id} {change_of_vote} --as ben"));

    club.seal();
    club.carry("host", "laptop");
}

fn notices(club: &mut Club, person: &str) -> Vec<Value> {
    let inbox = club.json_on("laptop", &format!("inbox --as {person}"));
    items(&inbox["notices"]).iter().filter(|it| it["kind"] == "overridden").cloned().collect()
}

#[test]
fn the_voter_is_told_until_the_change_is_undone() {
    let mut club = Club::new(3, ZONE, "");
    let id = club.run("set nas.ourclub 192.0.2.66 --as ann");
    cross_the_seal(&mut club, &id, "--withdraw");

    assert_eq!(notices(&mut club, "ben")[0]["id"], id);
    assert!(notices(&mut club, "ann").is_empty());

    let undo = format!("propose ourclub revert {}", &id[..8]);
    for line in ["inbox --as ben", "status"] {
        let output = club.attempt_on("laptop", line).stdout;
        let shown =
            str::from_utf8(&output).unwrap().split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(shown.contains("although you had taken your vote back"), "{shown}");
        assert!(shown.contains(&undo), "{shown}");
    }

    club.run_on("laptop", &format!("{undo} --as ben"));
    club.approve_all("laptop", "ann");
    assert!(club.records("laptop").iter().any(|[.., address]| address == "192.0.2.20"));
    assert!(notices(&mut club, "ben").is_empty());
}

#[test]
fn a_batch_is_one_notice_for_thirty_days() {
    let mut club = Club::new(3, ZONE, "");
    let id = club.run("names rename nas.ourclub disks --as ann");
    cross_the_seal(&mut club, &id, "--reject");

    let told = notices(&mut club, "ben");
    assert!(told.len() == 1 && told[0]["id"] == id, "{told:?}");

    club.wait(31 * DAY, &["laptop"]);
    assert!(notices(&mut club, "ben").is_empty());
}

#[test]
fn a_vote_that_was_not_needed_causes_no_notice() {
    let mut club = Club::new(3, ZONE, "");
    let id = club.run("set nas.ourclub 192.0.2.66 --as ann");
    club.run(&format!("vote ourclub {id} --as cleo"));
    cross_the_seal(&mut club, &id, "--withdraw");

    assert!(notices(&mut club, "ben").is_empty());
}
