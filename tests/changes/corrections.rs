//! An author corrects herself, changes her claimed name, or proposes on a quiet page.

use super::club::{Club, DAY};

const WWW: &str = "www A 192.0.2.1\n";

#[test]
fn a_correction_replaces_a_contradicting_change() {
    let mut club = Club::new(3, WWW, "");
    club.run("set --page ourclub nas A 192.0.2.2 --as ann");
    club.says(
        "set --page ourclub nas CNAME www.ourclub --as ann",
        0,
        "takes the place of your proposal",
    );

    assert_eq!(club.approve_all("host", "ben"), 1);
    club.seal();
    assert_eq!(club.zone(), format!("nas CNAME www.ourclub.\n{WWW}"));
    assert_eq!(club.inbox("host", "ann"), (vec![], vec![]));
}

#[test]
fn a_correction_keeps_the_reason() {
    let mut club = Club::new(3, WWW, "");
    club.run("set nas.ourclub 192.0.2.2 --reason photos --as ann");
    club.run("add nas.ourclub TXT cellar --as ann");
    club.says("inbox --as ben", 0, "“photos”");

    club.run("set nas.ourclub 192.0.2.3 --reason films --as ann");
    club.run("names rename nas.ourclub box --as ann");
    club.says("inbox --as ben", 0, "“films”");

    club.run("delete www.ourclub --reason gone --as ann");
    club.run("set www.ourclub 192.0.2.66 --as ann");
    assert!(!club.run("inbox --as ben").contains("gone"));
}

#[test]
fn a_change_back_only_withdraws() {
    let mut club = Club::new(2, "www 300 A 192.0.2.1\n", "");
    let deletion = club.run("delete --page ourclub www --as ann");
    assert_eq!(club.run("delete --page ourclub www --as ann"), deletion);
    assert_eq!(club.run("set --page ourclub www A 192.0.2.1 --as ann"), "");

    club.write("site/index.html", "hello");
    club.run("site publish site blog.ourclub --as ann");
    club.run("site unpublish blog.ourclub --as ann");
    club.run("share 8096 --at films.ourclub --as ann");
    club.run("unshare films.ourclub --as ann");
    assert_eq!(club.approve_all("host", "ben"), 0);
}

#[test]
fn a_rename_spares_the_proposal_of_its_new_name() {
    let mut club = Club::new(2, WWW, "");
    club.run("set nas.ourclub 192.0.2.2 --as ann");
    club.says("names rename www.ourclub nas --as ann", 1, "`nas` exists already");

    assert_eq!(club.approve_all("host", "ben"), 1);
    assert_eq!(club.zone(), format!("nas A 192.0.2.2\n{WWW}"));
}

#[test]
fn a_second_deletion_keeps_the_open_change() {
    let mut club = Club::new(2, "www A 192.0.2.1\nwww A 192.0.2.2\n", "");
    club.run("set www.ourclub 192.0.2.3 --as ann");
    club.run("delete www.ourclub 192.0.2.1 --as ann");

    assert_eq!(club.approve_all("host", "ben"), 1);
    assert_eq!(club.zone(), "www A 192.0.2.3\n");
}

#[test]
fn a_proposal_without_a_vote_withdraws_nothing() {
    let mut club = Club::new(2, WWW, "");
    club.run("set --page ourclub www A 192.0.2.2 --as ann");
    club.run("set --page ourclub www A 192.0.2.3 --no-vote --as ann");
    assert_eq!(club.inbox("host", "ben").0.len(), 2);
}

#[test]
fn earlier_voters_are_shown_and_asked_again() {
    let mut club = Club::new(5, WWW, "--param min_voters=3");
    let typo = club.run("set --page ourclub www A 192.0.2.2 --as ann");
    club.run(&format!("vote ourclub {typo} --as ben"));
    club.run(&format!("vote ourclub {typo} --reject --as cleo"));
    let correction = club.run("set --page ourclub www A 192.0.2.3 --as ann");

    club.says(&format!("vote ourclub {typo} --as eve"), 1, "a later change has replaced it");
    for voter in ["ben", "cleo", "dan"] {
        assert_eq!(club.inbox("host", voter).0, [correction.as_str()]);
    }
    club.says("inbox --as dan", 0, "It replaces a proposal that cleo rejected.");
    club.says("inbox --as dan", 0, "It replaces a proposal that ben approved.");
}

#[test]
fn a_correction_that_came_too_late_is_retried() {
    let mut club = Club::new(3, WWW, "");
    club.run("set --page ourclub www A 192.0.2.2 --as ann");
    club.add_machine("laptop");
    let correction = club.run_on("laptop", "set --page ourclub www A 192.0.2.3 --as ann");
    club.approve_all("host", "ben");
    club.seal();
    club.carry("host", "laptop");
    assert_eq!(club.inbox("laptop", "ann").1, [correction]);

    club.run_on("laptop", "retry --as ann");
    assert_eq!(club.inbox("laptop", "ann"), (vec![], vec![]));
    club.carry("laptop", "host");
    club.approve_all("host", "ben");
    assert_eq!(club.zone(), "www A 192.0.2.3\n");
}

#[test]
fn a_correction_without_a_slot_says_what_is_left() {
    let mut club = Club::new(2, WWW, "--param open_operations_max=2 --param seal_interval=3600");
    let correction = "set --page ourclub www A 192.0.2.3 --as ann";
    club.run("set --page ourclub www A 192.0.2.2 --as ann");
    club.says(correction, 1, "+ www 3600 A 192.0.2.3");
    assert_eq!(club.approve_all("host", "ben"), 0);

    club.wait(3600, &[]);
    club.run(correction);
    assert_eq!(club.approve_all("host", "ben"), 1);
}

#[test]
fn an_owner_changes_her_claimed_name() {
    let mut club = Club::new(1, WWW, "");
    club.run("name claim server.ourclub");
    club.says("set --page ourclub git.server A 192.0.2.2", 1, "`--page server.ourclub`");
    club.says("set --page server.ourclub git A 192.0.2.2 --no-vote", 1, "no votes to wait for");

    club.run("set --page server.ourclub git A 192.0.2.2");
    club.says("resolve git.server.ourclub", 0, "192.0.2.2");
    club.run("share 8096 --at films.server.ourclub");
    club.write("zone", "git CNAME www.ourclub.\n");
    club.run("names server.ourclub import zone");
    club.says("resolve git.server.ourclub", 0, "192.0.2.1");
    club.says("page export server.ourclub", 0, "films");
}

#[test]
fn a_proposal_on_a_quiet_page_has_thirty_days() {
    let mut club = Club::new(3, WWW, "");
    club.run("delegate ourclub --to ben=100 --until 370d --as cleo");
    club.seal();
    club.wait(365 * DAY, &["host"]);
    club.run("set --page ourclub www A 192.0.2.2 --as ann");

    for days in [6, 23] {
        club.wait(days * DAY, &["host"]);
        club.seal();
    }
    assert_eq!(club.approve_all("host", "ben"), 1);
    assert_eq!(club.zone(), "www A 192.0.2.2\n");
}

#[test]
fn a_proposal_made_offline_outlives_many_seals() {
    let mut club = Club::new(2, WWW, "");
    club.add_machine("laptop");
    club.wait(365 * DAY, &["host", "laptop"]);
    club.run_on("laptop", "set --page ourclub www A 192.0.2.2 --as ann");
    club.carry("laptop", "host");

    for _ in 0..30 {
        club.seal();
    }
    assert!(club.json_on("host", "page show ourclub")["height"].as_u64() > Some(30));
    assert_eq!(club.approve_all("host", "ben"), 1);
    assert_eq!(club.zone(), "www A 192.0.2.2\n");
}

#[test]
fn a_new_owners_request_is_dated_after_the_handover() {
    let mut club = Club::new(1, WWW, "");
    club.run("key new zoe");
    club.run("key new max");

    for (change, seconds) in [
        ("set shop A 192.0.2.7 --as zoe", 0),
        ("hand-over shop max --as zoe", 120),
        ("give-up shop --as max", -60),
    ] {
        club.wait(seconds, &[]);
        let request = club.run(&format!("request ourclub {change}"));
        club.run(&format!("propose ourclub --from-request {request}"));
    }
    assert_eq!(club.zone(), WWW);
}

#[test]
fn an_added_record_does_not_hide_a_lost_record() {
    let mut club = Club::new(3, WWW, "");
    let lost = club.run("set --page ourclub nas A 192.0.2.2 --as ann");
    let rival = club.run("set --page ourclub nas TXT hello --as ben");
    club.run(&format!("vote ourclub {rival} --as cleo"));

    club.run("add --page ourclub nas A 192.0.2.3 --as ann");
    assert_eq!(club.inbox("host", "ann").1, [lost]);

    club.run("set --page ourclub nas A 192.0.2.4 --as ann");
    assert_eq!(club.inbox("host", "ann"), (vec![], vec![]));
}

#[test]
fn a_coauthor_keeps_and_extends_an_equal_change() {
    let mut club = Club::new(5, WWW, "--param min_voters=3");
    club.write("zone", &format!("{WWW}nas A 192.0.2.2\ngit A 192.0.2.3\n"));
    for author in ["ann", "ben", "ben"] {
        club.run(&format!("names ourclub import zone --as {author}"));
    }

    club.write("zone", WWW);
    club.run("names ourclub import zone --as ann");
    club.run("set --page ourclub nas AAAA 2001:db8::2 --as ben");
    assert_eq!(club.approve_all("host", "cleo"), 2);
    assert_eq!(club.approve_all("host", "dan"), 2);
    assert_eq!(
        club.zone(),
        format!("git A 192.0.2.3\nnas A 192.0.2.2\nnas AAAA 2001:db8::2\n{WWW}")
    );
}

#[test]
fn a_coauthor_is_told_of_a_loss_and_retries() {
    let mut club = Club::new(5, WWW, "--param min_voters=3");
    let lost = club.run("set --page ourclub nas A 192.0.2.2 --as ann");
    assert_eq!(club.run("set --page ourclub nas A 192.0.2.2 --as ben"), lost);

    let rival = club.run("set --page ourclub nas TXT hello --as cleo");
    for voter in ["dan", "eve"] {
        club.run(&format!("vote ourclub {rival} --as {voter}"));
    }
    assert_eq!(club.inbox("host", "ben").1, [lost.as_str()]);
    club.seal();
    assert_eq!(club.inbox("host", "ben").1, [lost.as_str()]);
    assert_eq!(club.inbox("host", "dan"), (vec![], vec![]));

    club.run(&format!("retry {lost} --as ben"));
    assert_eq!(club.inbox("host", "ben"), (vec![], vec![]));
    assert_eq!(club.approve_all("host", "ann"), 1);
}
