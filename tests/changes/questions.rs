//! A step that can lose something needs consent, and a command that leaves something out fails.

use super::club::Club;

#[test]
fn approving_a_withdrawn_proposal_needs_consent() {
    for option in ["--json", "-q"] {
        let mut club = Club::new(3, "", "");
        let id = club.run("set nas.ourclub 192.0.2.66 --as ann");
        club.run("undo --yes --as ann");

        let vote = format!("vote ourclub {id} {option} --as ben");
        club.says(&vote, 1, "add --yes");
        let (is_success, shown) = club.replying(&vote, "n\n");
        assert!(!is_success && shown.contains("[y/N]"), "{shown}");
        club.run(&format!("{vote} --yes"));
    }
}

#[test]
fn hiding_public_names_needs_consent() {
    let mut club = Club::new(1, "", "");
    let stranger = "did:key:z6Mkv9SoKp5iiV3MFfpbD9V87UUfyeJWMfZEhGLof1Y8wdgD";
    let page = club.run(&format!("page create org --participant {stranger}"));
    for (line, option) in [
        ("found com --alone --as ann", "--yes"),
        ("found home.lan --alone --json --as ann", "--yes"),
        ("name claim --page net -q", "--replace"),
        (&format!("page join org {page}"), "--replace"),
        ("page renew ourclub --rename info --as ann", "--replace"),
    ] {
        let before = club.json_on("host", "status")["anchors"].clone();
        club.says(line, 1, &format!("add {option}"));
        assert_eq!(club.json_on("host", "status")["anchors"], before);
        club.run(&format!("{line} {option}"));
        assert_ne!(club.json_on("host", "status")["anchors"], before);
    }
}

#[test]
fn a_safe_name_needs_no_consent() {
    let mut club = Club::new(1, "", "");
    for name in ["mylab", "2.0.192.in-addr.arpa"] {
        club.at_terminal(&format!("found {name} --alone --json --as ann"));
    }
}

/// Proposes a change, and makes it final.
fn decide(club: &mut Club, line: &str) {
    club.run(line);
    club.approve_all("host", "cleo");
    club.seal();
}

#[test]
fn an_older_export_needs_consent() {
    let mut club = Club::new(3, "nas A 192.0.2.1\n", "");
    let export = club.run("page export ourclub");
    club.write("old.zone", &format!("{export}\ntv A 192.0.2.9\n"));
    decide(&mut club, "set nas.ourclub 192.0.2.2 --as ben");

    let import = "names ourclub import old.zone -q --as ann";
    club.says(import, 1, "djdns page export ourclub");
    assert_eq!(club.approve_all("host", "cleo"), 0);
    decide(&mut club, &format!("{import} --yes"));
    assert_eq!(club.zone(), "nas A 192.0.2.1\ntv A 192.0.2.9\n");
}

#[test]
fn an_older_folder_needs_consent() {
    let mut club = Club::new(3, "", "");
    club.write("anns/index.html", "Friday");
    decide(&mut club, "site publish anns www.ourclub --as ann");
    club.write("bens/index.html", "Sunday");
    decide(&mut club, "site publish bens www.ourclub --as ben");

    club.write("anns/style.css", "green");
    club.says("site publish anns www.ourclub --json --as ann", 1, "djdns site get www.ourclub");
    assert_eq!(club.approve_all("host", "cleo"), 0);
    club.run("site publish anns www.ourclub --yes --as ann");
}

#[test]
fn a_file_that_both_have_edited_needs_consent() {
    let mut club = Club::new(3, "", "");
    club.write("anns/index.html", "Friday");
    decide(&mut club, "site publish anns www.ourclub --as ann");
    club.run("site get www.ourclub bens");
    club.run("site get www.ourclub cleos");
    club.write("cleos/style.css", "green");
    club.run("site publish cleos www.ourclub --as cleo");
    club.run("undo --yes --as cleo");
    club.write("bens/index.html", "Sunday");
    decide(&mut club, "site publish bens www.ourclub --as ben");

    for (folder, author) in [("anns", "ann"), ("cleos", "cleo")] {
        club.write(&format!("{folder}/index.html"), "Friday at 8");
        club.says(&format!("site publish {folder} www.ourclub --as {author}"), 1, "/index.html");
    }
    club.run("site get www.ourclub fresh");
    club.write("fresh/index.html", "Sunday at 8");
    club.run("site publish fresh www.ourclub --as ann");
}

#[test]
fn a_script_deletes_no_name_unasked() {
    let mut club = Club::new(3, "nas A 192.0.2.1\nwww A 192.0.2.3\n", "");
    club.write("less.zone", "www A 192.0.2.3\n");
    club.says("names ourclub import less.zone --as ann", 1, "missing from the file: nas");
    assert_eq!(club.approve_all("host", "cleo"), 0);
}

#[test]
fn a_partial_import_fails_and_names_the_rest() {
    let mut club = Club::new(3, "", "--param open_operations_max=3");
    club.write("all.zone", "a A 192.0.2.1\nb A 192.0.2.2\nc A 192.0.2.3\n");
    club.says("names ourclub import all.zone --dry-run --as ann", 0, "Left out: c");
    club.says("names ourclub import all.zone -q --json --as ann", 1, "Left out: c");

    club.approve_all("host", "cleo");
    club.seal();
    decide(&mut club, "names ourclub import all.zone --as ann");
    assert_eq!(club.records("host").len(), 3);
}

#[test]
fn names_outside_of_the_page_are_a_failure() {
    let mut club = Club::new(1, "", "");
    club.write("hosts", "192.0.2.1 nas\n192.0.2.2 tv.example.com\n");
    club.says("names ourclub import hosts -q --as ann", 1, "tv.example.com");
    club.write("zone", "nas A 192.0.2.1\ntv.example.com. A 192.0.2.2\n");
    club.says("names ourclub import zone -q --as ann", 1, "left out 1 line");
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
