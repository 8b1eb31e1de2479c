//! The history says who changed a name and why, and an older file or folder names the work that it would undo.

use super::club::{Club, DAY};

const WWW: &str = "www A 192.0.2.1\n";

/// Runs a command that proposes, and makes the change final with the voter's approval.
fn pass(club: &mut Club, line: &str, voter: &str) -> String {
    let id = club.run(line);
    club.run(&format!("vote ourclub {id} --as {voter}"));
    club.seal();
    id
}

/// All output of a command.
fn said(club: &mut Club, line: &str) -> String {
    let output = club.attempt_on("host", line);
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part:?} in:\n{text}");
    }
}

#[track_caller]
fn assert_lacks(text: &str, part: &str) {
    assert!(!text.contains(part), "{part:?} in:\n{text}");
}

fn publish(club: &mut Club, folder: &str, files: &[(&str, &str)], author: &str) -> String {
    for (path, text) in files {
        club.write(&format!("{folder}/{path}"), text);
    }
    format!("site publish {folder} blog.ourclub --as {author}")
}

#[test]
fn explain_keeps_voters_and_reasons_of_a_final_change() {
    let mut club = Club::new(3, WWW, "");
    club.says("explain www.ourclub", 0, "unchanged since ourclub was founded");

    let id = club.run("set --page ourclub www A 192.0.2.2 --reason moved --as ann");
    club.run(&format!("vote ourclub {id} --reject --reason slow --as cleo"));
    club.run(&format!("vote ourclub {id} --as ben"));
    club.seal();

    // The row stays when the page has forgotten the seal.
    for _ in 0..2 {
        club.wait(31 * DAY, &["host"]);
        pass(&mut club, "add --page ourclub other TXT a --as ann", "ben");
        pass(&mut club, "delete --page ourclub other --as ann", "ben");
    }
    assert_has(
        &said(&mut club, "explain www.ourclub"),
        &[
            "ann made www.ourclub point to 192.0.2.2 instead of 192.0.2.1",
            "ann and ben agreed. cleo voted against.",
            "ann: “moved”",
            "cleo: “slow”",
            &format!("{} is final since", &id[..8]),
        ],
    );
}

#[test]
fn a_replaced_key_is_named_after_its_member() {
    let mut club = Club::new(4, WWW, "");
    pass(&mut club, "set --page ourclub www A 192.0.2.2 --as dan", "ben");

    for (old, new) in [("dan", "danny"), ("danny", "daniel")] {
        club.run(&format!("key new {new}"));
        let accepted = club.run(&format!("page accept {} --as {new}", club.id));
        let code = accepted.split_whitespace().find(|word| word.starts_with("accept:")).unwrap();
        let id = club.run(&format!(
            "propose ourclub participant replace {old} {new} --acceptance {code} --as ben"
        ));
        club.run(&format!("vote ourclub {id} --as cleo"));
        club.run(&format!("vote ourclub {id} --as ann"));
        club.seal();

        // A key file would give the old key a name of its own.
        let key = club.json_on("host", &format!("key show {old}"));
        std::fs::remove_file(key["file"].as_str().unwrap()).unwrap();

        let explained = said(&mut club, "explain www.ourclub");
        assert_has(&explained, &[&format!("{new} (old key) made www.ourclub point to")]);
        assert_lacks(&explained, "z6Mk");

        let history = said(&mut club, "page history ourclub");
        assert_has(&history, &[&format!("{new} (old key) made www.ourclub point to")]);
    }
}

#[test]
fn explain_says_who_removed_a_name() {
    let mut club = Club::new(2, &format!("{WWW}*.lab A 192.0.2.7\nnas.lab A 192.0.2.8\n"), "");
    let id = club.run("delete --page ourclub www --reason unused --as ben");
    club.run(&format!("vote ourclub {id} --as ann"));
    club.says("explain www.ourclub", 3, "ben removed www.ourclub");

    club.seal();
    let text = said(&mut club, "explain www.ourclub");
    assert_has(&text, &["ben removed www.ourclub", "ben and ann agreed.", "ben: “unused”"]);
    assert_lacks(&said(&mut club, "explain never.ourclub"), "removed");

    // A wildcard now answers for the first name, and has answered for the second name.
    pass(&mut club, "delete --page ourclub nas.lab --as ben", "ann");
    club.says("explain nas.lab.ourclub", 0, "ben removed nas.lab.ourclub");
    pass(&mut club, "delete --page ourclub *.lab --as ann", "ben");
    assert_has(&said(&mut club, "explain any.lab.ourclub"), &["ann removed", "*.lab.ourclub"]);
}

#[test]
fn explain_finds_a_name_in_a_batch() {
    for count in [3, 30] {
        let mut club = Club::new(2, WWW, "");
        let hosts: String = (0..count).map(|n| format!("h{n} A 10.0.0.{n}\n")).collect();
        club.write("zone", &(hosts + WWW));
        pass(&mut club, "names ourclub import zone --reason import --as ann", "ben");

        let text = said(&mut club, &format!("explain h{}.ourclub", count - 1));
        let change = format!("h{0}.ourclub point to 10.0.0.{0}", count - 1);
        assert_has(&text, &[&change, "ann and ben agreed.", "ann: “import”"]);
    }
}

#[test]
fn the_history_of_either_name_shows_a_rename() {
    let mut club = Club::new(3, "nas A 192.0.2.20\ntv CNAME nas\n", "");
    let id = club.run("names rename nas.ourclub disks --as ann");
    let proposal = format!("(proposal {})", &id[..8]);
    let read = |club: &mut Club, name| said(club, &format!("page history ourclub --name {name}"));

    for name in ["nas", "disks"] {
        let open = "ann wants to rename nas.ourclub to disks.ourclub";
        assert_has(&read(&mut club, name), &[open, &proposal]);
    }

    club.run(&format!("vote ourclub {id} --as ben"));
    club.seal();
    for name in ["nas", "disks"] {
        let history = read(&mut club, name);
        assert_has(&history, &["ann renamed nas.ourclub to disks.ourclub", &proposal]);
        assert_lacks(&history, "tv.ourclub");
    }

    // A name that only points to the renamed name has its own change.
    let history = read(&mut club, "tv");
    assert_has(&history, &["ann made tv.ourclub point to disks.ourclub"]);
    assert_lacks(&history, "renamed");
}

#[test]
fn the_inbox_lists_each_unseen_change_once() {
    let mut club = Club::new(3, WWW, "");
    pass(&mut club, "set --page ourclub own A 192.0.2.5 --as cleo", "ben");
    let id = pass(&mut club, "set --page ourclub www A 192.0.2.2 --reason moved --as ann", "ben");
    club.wait(40 * DAY, &["host"]);
    for n in 0..6 {
        pass(&mut club, &format!("set --page ourclub h{n} A 10.0.0.1 --as ben"), "ann");
    }

    // A script neither gets the changes, nor uses them up.
    assert_lacks(&said(&mut club, "inbox --as cleo"), "www.ourclub");
    let text = club.at_terminal("inbox --as cleo");
    let undo = format!("To undo it: `djdns propose ourclub revert {}`", &id[..8]);
    assert_has(&text, &["ann made www.ourclub point to", "ann: “moved”", &undo, "h5.ourclub"]);
    assert_lacks(&text, "own.ourclub");

    assert_lacks(&club.at_terminal("inbox --as cleo"), "Changed in");
    assert_has(&club.at_terminal("inbox --as ben"), &["ann made www.ourclub"]);

    pass(&mut club, "delete --page ourclub www --as ann", "ben");
    let text = club.at_terminal("inbox --as cleo");
    assert_has(&text, &["ann removed www.ourclub"]);
    assert_lacks(&text, "h5.ourclub");
}

#[test]
fn a_newcomer_gets_no_earlier_change_and_no_command() {
    let mut club = Club::new(2, WWW, "");
    pass(&mut club, "set --page ourclub early A 192.0.2.2 --as ann", "ben");
    club.run("key new dan");
    let code = club.run("page accept ourclub --as dan");
    let add = format!("propose ourclub participant add dan --acceptance {code} --as ann");
    pass(&mut club, &add, "ben");
    club.run("host ourclub --as dan");
    club.seal();

    let id = club.run("propose ourclub params soft_ttl_max=100 --as ann");
    club.run(&format!("vote ourclub {id} --as ben"));
    club.run(&format!("vote ourclub {id} --as dan"));
    club.seal();

    let text = club.at_terminal("inbox --as dan");
    assert_has(&text, &[&format!("{} is final since", &id[..8])]);
    for earlier_or_harmful in ["early.ourclub", "admitted", "To undo", "djdns propose"] {
        assert_lacks(&text, earlier_or_harmful);
    }
}

#[test]
fn an_older_export_names_the_changes_that_it_undoes() {
    let mut club = Club::new(3, &format!("{WWW}old A 192.0.2.9\n"), "");
    let export = club.run("page export ourclub") + "\nnew 300 IN A 192.0.2.4\n";
    pass(&mut club, "set --page ourclub www A 192.0.2.2 --as ben", "cleo");
    pass(&mut club, "set --page ourclub wiki A 192.0.2.3 --as ben", "cleo");
    pass(&mut club, "delete --page ourclub old --as cleo", "ben");
    pass(&mut club, "set --page ourclub mine A 192.0.2.5 --as ann", "ben");

    club.write("zone", &export);
    for option in ["--dry-run", "", "--yes"] {
        let text = said(&mut club, &format!("names ourclub import zone {option} --as ann"));
        let bens = "undoes ben's changes of wiki.ourclub and www.ourclub";
        assert_has(&text, &["this file would undo", bens, "cleo's change of old.ourclub"]);
        assert_lacks(&text, "ann's");
    }

    let card = said(&mut club, "inbox --as cleo");
    assert_has(&card, &["Warning: This undoes ben's changes of", "This undoes cleo's change of"]);
}

#[test]
fn a_new_change_undoes_no_work() {
    let mut club = Club::new(2, WWW, "");
    pass(&mut club, "set --page ourclub www A 192.0.2.2 --as ben", "ann");
    pass(&mut club, "set --page ourclub nas A 192.0.2.3 --as ben", "ann");

    club.write("zone", "www A 192.0.2.4\nstorage A 192.0.2.3\n");
    assert_lacks(&said(&mut club, "names ourclub import zone --yes --as ann"), "undo");
    assert_lacks(&said(&mut club, "inbox --as ben"), "undo");
    club.approve_all("host", "ben");
    club.seal();

    assert_lacks(&said(&mut club, "delete --page ourclub storage --as ben"), "undo");
    club.says("set --page ourclub www A 192.0.2.2 --as ben", 0, "undoes ann's change of www");
}

#[test]
fn a_job_names_a_members_change_but_not_its_own() {
    let mut club = Club::new(2, WWW, "");
    club.run("key new job");
    let request = "request ourclub apply zone --whole --as job";
    for zone in ["www A 192.0.2.2\nnas A 192.0.2.3\n", WWW] {
        club.write("zone", zone);
        assert_lacks(&said(&mut club, request), "undo");
        assert_lacks(&said(&mut club, "inbox --as ann"), "undo");

        let id = club.run(request);
        club.run(&format!("requests ourclub {id} --approve --as ann"));
        assert_lacks(&said(&mut club, "inbox --as ben"), "undo");
        club.approve_all("host", "ben");
        club.seal();
    }

    pass(&mut club, "set --page ourclub www A 192.0.2.7 --as ann", "ben");
    club.says(request, 0, "It undoes ann's change of www.ourclub");
    club.says("inbox --as ben", 0, "This undoes ann's change of www.ourclub.");

    // The warning stays when she grants the request herself.
    let id = club.run(request);
    club.run(&format!("requests ourclub {id} --approve --as ann"));
    club.says("inbox --as ben", 0, "This undoes ann's change of www.ourclub.");
}

#[test]
fn an_older_folder_names_the_files_that_it_undoes() {
    let mut club = Club::new(3, WWW, "");
    let first = [("index.html", "Friday"), ("style.css", "red")];
    let line = publish(&mut club, "anns", &first, "ann");
    pass(&mut club, &line, "ben");
    let second = [("index.html", "Sunday"), ("style.css", "red"), ("map.html", "here")];
    let line = publish(&mut club, "bens", &second, "ben");
    pass(&mut club, &line, "ann");

    // A folder with his work undoes nothing.
    let fresh = [("index.html", "Sunday"), ("style.css", "blue"), ("map.html", "there")];
    let line = publish(&mut club, "fresh", &fresh, "ann");
    assert_lacks(&said(&mut club, &line), "undo");
    assert_lacks(&said(&mut club, "inbox --as cleo"), "undo");

    let line = publish(&mut club, "anns", &[("style.css", "green")], "ann");
    let work = "ben's change of “/index.html” and “/map.html” at blog.ourclub";
    club.says(&format!("{line} --dry-run"), 0, &format!("It undoes {work}"));
    club.says(&line, 1, &format!("It undoes {work}"));
    club.run(&format!("{line} --yes"));
    club.says("inbox --as cleo", 0, &format!("This undoes {work}."));
}

/// Runs a command of Ann on her laptop, and makes the change final on the host.
fn pass_from_laptop(club: &mut Club, line: &str) {
    club.add_machine("laptop");
    let id = club.run_on("laptop", line);
    club.carry("laptop", "host");
    club.run(&format!("vote ourclub {id} --as ben"));
    club.seal();
    club.carry("host", "laptop");
}

#[test]
fn an_older_export_names_work_from_another_machine() {
    let mut club = Club::new(2, &format!("{WWW}nas A 192.0.2.5\n"), "");
    let export = club.run("page export ourclub") + "\n";
    club.write("zone", &export);
    pass(&mut club, "set --page ourclub nas A 192.0.2.6 --as ann", "ben");
    pass_from_laptop(&mut club, "set --page ourclub www A 192.0.2.2 --as ann");

    // Each machine names only what was done on the other.
    let line = "names ourclub import zone --as ann";
    club.says(line, 1, "this file would undo changes that you made on another machine");
    club.says(line, 1, "It undoes your change of www.ourclub\n");
    let refusal = String::from_utf8(club.attempt_on("laptop", line).stderr).unwrap();
    assert_has(&refusal, &["It undoes your change of nas.ourclub\n"]);

    club.run(&format!("{line} --yes"));
    assert_lacks(&said(&mut club, "inbox --as ben"), "undoes");
}

#[test]
fn an_older_folder_names_work_from_another_machine() {
    let mut club = Club::new(2, WWW, "");
    let line = publish(&mut club, "site", &[("index.html", "Friday")], "ann");
    pass(&mut club, &line, "ben");
    let later = publish(&mut club, "later", &[("index.html", "Sunday")], "ann");
    pass_from_laptop(&mut club, &later);

    club.says(&line, 1, "It undoes your change of blog.ourclub");
    club.run(&format!("{line} --yes"));
}

#[test]
fn revert_takes_the_version_of_a_site() {
    let mut club = Club::new(2, WWW, "");
    let served = |club: &mut Club| club.run("site versions blog.ourclub")[..8].to_owned();
    let mut versions = Vec::new();
    for text in ["one", "two", "three"] {
        let line = publish(&mut club, "site", &[("index.html", text)], "ann");
        pass(&mut club, &line, "ben");
        versions.push(served(&mut club));
    }
    pass(&mut club, "set --page ourclub blog TXT kept --as ben", "ann");

    // An earlier version comes back, and the served version is undone.
    pass(&mut club, &format!("propose ourclub revert {} --as ben", versions[0]), "ann");
    assert_eq!(served(&mut club), versions[0]);
    pass(&mut club, &format!("propose ourclub revert {} --as ben", versions[0]), "ann");
    assert_eq!(served(&mut club), versions[2]);
    assert_has(&club.zone(), &["blog TXT"]);

    pass(&mut club, "site unpublish blog.ourclub --as ann", "ben");
    pass(&mut club, &format!("propose ourclub revert {} --as ben", versions[1]), "ann");
    assert_eq!(served(&mut club), versions[1]);
}
