//! A batch is one proposal: in lists, on cards, after a rival or a correction, and in `retry`.

use super::club::{Club, items, text};

const NAS: &str = "nas A 192.0.2.20\n";
const RENAME: &str = "names rename nas.ourclub storage --as ann";
const RIVAL: &str = "set --page ourclub storage A 192.0.2.77 --as cleo";

/// The id of the operation of a batch that changes this name.
fn part(club: &mut Club, batch: &str, name: &str) -> String {
    let list = club.json_on("host", &format!("proposals ourclub --batch {batch}"));
    let operation = items(&list["operations"]).iter().find(|it| it["owner"] == name);
    text(&operation.unwrap()["id"])
}

/// Imports so many names with addresses in one network.
fn import(club: &mut Club, author: &str, network: u8, names: usize) -> String {
    let zone: String = (0..names).map(|n| format!("host{n} A 10.0.{network}.{n}\n")).collect();
    club.write("zone", &format!("{NAS}{zone}"));
    club.run(&format!("names ourclub import zone --as {author}"))
}

#[test]
fn lists_show_a_rename_as_one_proposal() {
    let mut club = Club::new(3, NAS, "");
    let rename = club.run(RENAME);
    let halves = ["nas", "storage"].map(|name| part(&mut club, &rename, name));

    for (line, rows) in [("status", 1), ("status --details", 1), ("names ourclub", 2)] {
        let shown = String::from_utf8(club.attempt_on("host", line).stdout).unwrap();
        assert_eq!(shown.matches(&rename[..8]).count(), rows, "{shown}");
        assert!(halves.iter().all(|half| !shown.contains(&half[..8])), "{shown}");
    }
    club.says("status", 0, "1 open proposal");
    for line in ["status --details", "page show ourclub"] {
        let shown = club.run(line);
        let row = shown.lines().find(|row| row.starts_with("proposals ")).unwrap();
        assert!(row.ends_with(" 1"), "{shown}");
    }
    let list = club.run("page list");
    let row = Vec::from_iter(list.lines().last().unwrap().split_whitespace());
    assert_eq!(row[..5], ["ourclub", "1", "0", "1", "3"]);
    assert_eq!(club.json_on("host", "page show ourclub")["open_operations"], 2);
    club.says(
        "explain nas.ourclub",
        0,
        "wants to rename nas.ourclub to storage.ourclub, with the address 192.0.2.20",
    );

    let status = club.json_on("host", "status");
    let mut rows: Vec<String> =
        items(&status["waiting"]).iter().map(|it| text(&it["id"])).collect();
    rows.retain(|id| halves.contains(id));
    assert_eq!(rows.len(), 2, "{status}");
}

#[test]
fn a_large_batch_hides_no_other_proposal() {
    let mut club = Club::new(3, NAS, "");
    let batch = import(&mut club, "ann", 1, 30);
    let single = club.run("set --page ourclub www A 192.0.2.1 --as ben");

    let status = club.run("status");
    assert!(status.contains(&batch[..8]) && status.contains(&single[..8]), "{status}");
    assert!(!status.contains("more wait"), "{status}");

    let status = club.json_on("host", "status");
    assert_eq!(items(&status["waiting"]).len(), 5);
    assert_eq!(status["waiting_more"][0]["count"], 26);
}

#[test]
fn a_rename_that_lost_its_new_name_is_one_setback() {
    for is_sealed in [false, true] {
        let mut club = Club::new(3, NAS, "--param seal_interval=60");
        let rename = club.run(RENAME);
        let rival = club.run(RIVAL);
        club.says("inbox --as ben", 0, &format!("conflicts with ann's proposal {}", &rename[..8]));
        club.says("inbox --as ben", 0, &format!("conflicts with cleo's proposal {}", &rival[..8]));

        club.run(&format!("vote ourclub {rival} --as ben"));
        if is_sealed {
            club.seal();
        }
        assert_eq!(club.inbox("host", "ben"), (vec![], vec![]));
        assert_eq!(club.inbox("host", "ann"), (vec![], vec![rename.clone()]));
        for line in ["proposals ourclub", "explain nas.ourclub"] {
            club.says(line, 0, &format!("{} is no longer offered", &rename[..8]));
        }
        club.says(&format!("vote ourclub {rename} --as ben"), 1, "got no vote");
        assert_eq!(club.zone(), format!("{NAS}storage A 192.0.2.77\n"));

        club.run(&format!("retry {rename} --yes --as ann"));
        assert_eq!(club.inbox("host", "ann"), (vec![], vec![]));
        assert_eq!(club.approve_all("host", "ben"), 1);
        club.seal();
        assert_eq!(club.zone(), "storage A 192.0.2.20\n");
        assert_eq!(club.inbox("host", "ann"), (vec![], vec![]));
    }
}

#[test]
fn a_rename_that_lost_offline_is_not_offered() {
    let mut club = Club::new(3, NAS, "");
    club.add_machine("laptop");
    let rename = club.run_on("laptop", RENAME);
    club.run(RIVAL);
    club.approve_all("host", "ben");
    club.seal();

    club.carry("host", "laptop");
    club.carry("laptop", "host");
    assert_eq!(club.approve_all("host", "ben"), 0);
    assert_eq!(club.inbox("laptop", "ann").1, [rename]);
}

#[test]
fn a_correction_takes_the_rest_of_its_batch_along() {
    let mut club = Club::new(5, NAS, "--param min_voters=3");
    let rename = club.run(RENAME);
    club.run(&format!("vote ourclub {rename} --as ben"));
    club.says("set storage.ourclub 192.0.2.22 --as ann", 0, "is the batch with this change");

    // Ben's vote on the first version must not help the removal alone.
    assert_eq!(club.approve_all("host", "cleo"), 1);
    club.says(&format!("vote ourclub {rename} --as dan"), 1, "got no vote");
    assert_eq!(club.zone(), NAS);

    assert_eq!(club.approve_all("host", "ben"), 1);
    club.seal();
    assert_eq!(club.zone(), "storage A 192.0.2.22\n");
    assert_eq!(club.inbox("host", "ann"), (vec![], vec![]));
}

#[test]
fn the_undo_of_a_correction_leaves_no_half() {
    let mut club = Club::new(3, NAS, "");
    club.run(RENAME);
    club.run("set storage.ourclub 192.0.2.22 --as ann");
    club.run("undo --yes --as ann");

    assert_eq!(club.approve_all("host", "ben"), 0);
    assert_eq!(club.inbox("host", "ann"), (vec![], vec![]));
}

#[test]
fn a_withdrawn_new_name_leaves_no_half() {
    let mut club = Club::new(3, NAS, "");
    let rename = club.run(RENAME);
    let half = part(&mut club, &rename, "storage");
    club.run(&format!("vote ourclub {half} --withdraw --as ann"));

    assert_eq!(club.approve_all("host", "ben"), 0);
    club.says("inbox --as ann", 0, "One of its changes was withdrawn");

    // The notice offers the rename again, and not the removal alone.
    club.run("retry --as ann");
    assert_eq!(club.approve_all("host", "ben"), 1);
    assert_eq!(club.zone(), "storage A 192.0.2.20\n");
}

#[test]
fn a_retry_after_a_withdrawn_correction_is_whole() {
    let mut club = Club::new(3, NAS, "");
    let rename = club.run(RENAME);
    let rival = club.run(RIVAL);
    club.run(&format!("vote ourclub {rival} --as ben"));
    let correction = club.run("set --page ourclub storage A 192.0.2.22 --as ann");
    club.run(&format!("vote ourclub {correction} --withdraw --as ann"));

    club.run(&format!("retry {rename} --yes --as ann"));
    assert_eq!(club.approve_all("host", "ben"), 1);
    assert_eq!(club.zone(), "storage A 192.0.2.20\n");
}

#[test]
fn a_name_that_is_changed_back_leaves_the_rest_open() {
    let mut club = Club::new(3, NAS, "");
    import(&mut club, "ann", 1, 2);
    club.run("delete host0.ourclub --as ann");

    assert_eq!(club.approve_all("host", "ben"), 1);
    assert_eq!(club.zone(), format!("host1 A 10.0.1.1\n{NAS}"));
}

#[test]
fn two_approved_imports_are_not_mixed() {
    let mut club = Club::new(3, NAS, "");
    let first = import(&mut club, "ann", 1, 30);
    let second = import(&mut club, "ben", 2, 30);
    club.says("inbox --as cleo", 0, &format!("conflicts with ann's proposal {}", &first[..8]));

    club.says(&format!("vote ourclub {first} {second} --as cleo"), 1, "got no vote");
    let (loser, lost) = if first < second { ("ben", second) } else { ("ann", first) };
    club.says(&format!("vote ourclub {lost} --as cleo"), 1, "got no vote");
    club.seal();
    let zone = club.zone();
    assert!(
        zone.matches("10.0.1.").count() == 30 || zone.matches("10.0.2.").count() == 30,
        "{zone}"
    );

    assert_eq!(club.inbox("host", loser).1, [lost.as_str()]);
    club.run(&format!("retry {lost} --yes --as {loser}"));
    assert_eq!(club.approve_all("host", "cleo"), 1);
    assert_eq!(club.zone().matches(if loser == "ann" { "10.0.1." } else { "10.0.2." }).count(), 30);
    assert_eq!(club.zone().matches("10.0.").count(), 30);
    assert_eq!(club.inbox("host", loser), (vec![], vec![]));
}

#[test]
fn a_rival_takes_no_name_from_a_served_rename() {
    let mut club = Club::new(5, NAS, "--param seal_interval=3600");
    let rename = club.run(RENAME);
    let rival = club.run(RIVAL);
    club.run(&format!("vote ourclub {rename} --as ben"));

    for voter in ["dan", "eve"] {
        assert_eq!(club.approve_all("host", voter), 0);
        club.says(
            &format!("vote ourclub {rival} --as {voter}"),
            1,
            "a batch has changed the same name",
        );
    }
    assert_eq!(club.zone(), "storage A 192.0.2.20\n");
    assert_eq!(club.inbox("host", "cleo").1, [rival]);
}

#[test]
fn two_renames_of_one_name_share_no_removal() {
    let mut club = Club::new(3, NAS, "");
    club.run(RENAME);
    club.run("names rename nas.ourclub box --as ben");
    club.run("delete nas.ourclub --as cleo");
    assert_eq!(club.zone(), NAS);
}

#[test]
fn a_coauthor_who_votes_again_is_still_told() {
    let mut club = Club::new(5, NAS, "--param min_voters=3");
    let rename = club.run(RENAME);
    club.run("names rename nas.ourclub storage --as ben");
    club.run(&format!("vote ourclub {rename} --as ben"));

    let rival = club.run("set nas.ourclub 192.0.2.22 --as cleo");
    for voter in ["dan", "eve"] {
        club.run(&format!("vote ourclub {rival} --as {voter}"));
    }
    club.seal();
    assert_eq!(club.inbox("host", "ben").1, [rename]);

    club.run("retry --as ben");
    for voter in ["cleo", "eve"] {
        club.approve_all("host", voter);
    }
    assert_eq!(club.zone(), "storage A 192.0.2.22\n");
}

#[test]
fn a_vote_on_one_half_warns_and_the_author_is_told() {
    let mut club = Club::new(3, NAS, "");
    let rename = club.run(RENAME);
    let half = part(&mut club, &rename, "nas");
    let command = format!("vote ourclub {}", &rename[..8]);

    club.says(&format!("vote ourclub {half} --as ben"), 0, &command);
    club.seal();
    club.says("inbox --as ann", 0, "Only 1 of the 2 changes");
    club.says("inbox --as ann", 0, &command);

    club.run(&format!("{command} --as cleo"));
    assert_eq!(club.zone(), "storage A 192.0.2.20\n");
    assert!(!club.run("inbox --as ann").contains("Only 1"));
}

#[test]
fn a_retry_completes_a_split_batch() {
    let mut club = Club::new(5, NAS, "");
    let rename = club.run(RENAME);
    let rival = club.run(RIVAL);
    club.add_machine("laptop");
    club.run_on("laptop", &format!("vote ourclub {rename} --as ben"));
    club.run(&format!("vote ourclub {rival} --as dan"));
    club.run(&format!("vote ourclub {rival} --as eve"));
    club.carry("laptop", "host");
    club.seal();
    assert_eq!(club.zone(), "storage A 192.0.2.77\n");

    club.says("inbox --as ann", 0, &format!("To complete it: `djdns retry {}`", &rename[..8]));
    club.run("retry --yes --as ann");
    assert_eq!(club.approve_all("host", "ben"), 1);
    assert_eq!(club.zone(), "storage A 192.0.2.20\n");
}

#[test]
fn a_retry_merges_only_additions_and_deletions() {
    let check = |lost: &str, winner: &str, expect: &str| {
        let mut club = Club::new(3, "www A 192.0.2.1\nwww A 192.0.2.2\n", "");
        club.run(&format!("{lost} --as ann"));
        let winner = club.run(&format!("{winner} --as ben"));
        club.run(&format!("vote ourclub {winner} --as cleo"));
        club.seal();

        club.run("retry --yes --as ann");
        assert_eq!(club.inbox("host", "ann"), (vec![], vec![]));
        assert_eq!(club.approve_all("host", "cleo"), 1);
        assert_eq!(club.zone(), expect);
    };
    let winner = "set www.ourclub 192.0.2.1 192.0.2.4";
    check("set www.ourclub 192.0.2.3", winner, "www A 192.0.2.3\n");
    check(
        "add www.ourclub 192.0.2.3",
        winner,
        "www A 192.0.2.1\nwww A 192.0.2.3\nwww A 192.0.2.4\n",
    );
    check("delete www.ourclub 192.0.2.1", winner, "www A 192.0.2.4\n");
}

/// Cleo changes a name, and her change becomes final.
fn let_cleo_win(club: &mut Club, line: &str) {
    let winner = club.run(&format!("{line} --as cleo"));
    club.run(&format!("vote ourclub {winner} --as ben"));
    club.seal();
}

#[test]
fn a_retry_merges_a_first_record_only_after_add() {
    let check = |lost: &[&str], expect: &[u8]| {
        let mut club = Club::new(3, "", "");
        for line in lost {
            club.run(&format!("{line} --as ann"));
        }
        let_cleo_win(&mut club, "add www.ourclub 192.0.2.9");

        club.run("retry --yes --as ann");
        assert_eq!(club.inbox("host", "ann"), (vec![], vec![]));
        assert_eq!(club.approve_all("host", "ben"), 1);
        let expect: String = expect.iter().map(|last| format!("www A 192.0.2.{last}\n")).collect();
        assert_eq!(club.zone(), expect, "{lost:?}");
    };
    let (add, set) = ("add www.ourclub 192.0.2.1", "set www.ourclub 192.0.2.2");
    check(&[add], &[1, 9]);
    check(&["add --page ourclub www A 192.0.2.1"], &[1, 9]);
    check(&[add, "add www.ourclub 192.0.2.3"], &[1, 3, 9]);
    check(&[set], &[2]);
    check(&[add, set], &[2]);
    check(&[set, add], &[1, 2]);
    check(&[add, "set www.ourclub 192.0.2.1"], &[1]);
    check(&[add, "add www.ourclub 192.0.2.3", "set www.ourclub 192.0.2.3"], &[3]);
    check(&[add, "add www.ourclub 192.0.2.3", "delete www.ourclub 192.0.2.3"], &[1, 9]);
}

#[test]
fn an_addition_stays_one_if_it_loses_twice() {
    let mut club = Club::new(3, "", "");
    club.run("add www.ourclub 192.0.2.1 --as ann");
    let_cleo_win(&mut club, "set www.ourclub TXT hello");
    let again = club.run("retry --as ann");
    let_cleo_win(&mut club, "add www.ourclub 192.0.2.9");

    club.run(&format!("retry {again} --as ann"));
    club.approve_all("host", "ben");
    assert_eq!(club.zone(), "www A 192.0.2.1\nwww A 192.0.2.9\nwww TXT \"hello\"\n");
}

#[test]
fn an_addition_stays_one_if_its_author_votes() {
    let mut club = Club::new(3, "", "");
    let addition = club.run("add www.ourclub 192.0.2.1 --as ann");
    club.run(&format!("vote ourclub {addition} --as ann"));
    let_cleo_win(&mut club, "add www.ourclub 192.0.2.9");

    club.run("retry --as ann");
    club.approve_all("host", "ben");
    assert_eq!(club.zone(), "www A 192.0.2.1\nwww A 192.0.2.9\n");
}

#[test]
fn voters_do_not_see_the_mark_of_an_addition() {
    let mut club = Club::new(3, "", "");
    club.run("add --page ourclub www A 192.0.2.1 --reason spare --as ann");

    for line in ["inbox --as ben", "proposals ourclub --json"] {
        let shown = club.run(line);
        assert!(shown.contains("spare") && !shown.contains("(adds"), "{shown}");
    }
}

#[test]
fn a_retry_needs_consent_to_replace_the_winner() {
    let mut club = Club::new(3, NAS, "");
    let alias = club.run("set --page ourclub storage CNAME nas.ourclub --as ann");
    let deletion = club.run("delete nas.ourclub --as ann");
    for line in ["set storage.ourclub www.example.com", "set nas.ourclub 192.0.2.21"] {
        let winner = club.run(&format!("{line} --as cleo"));
        club.run(&format!("vote ourclub {winner} --as ben"));
    }
    club.seal();

    club.says(
        &format!("retry {alias} --as ann"),
        1,
        "replaces newer records: storage CNAME www.example.com.",
    );
    club.run(&format!("retry {alias} --yes --as ann"));
    club.says(&format!("retry {deletion} --as ann"), 1, "nothing left to change");
}
