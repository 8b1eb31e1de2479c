//! Authors and voters read what a change does to the answers of other names, and a person can keep a wildcard's records.

use super::{
    club::{Club, items},
    form_stories::browser::Browser,
};

const WILDCARD: &str = "* A 192.0.2.40\n";
const CHALLENGE: &str = "set _acme-challenge.git.ourclub TXT token";
const LOSS: &str = "git.ourclub loses the A records of the wildcard *.ourclub";
const KEPT: &str = "* A 192.0.2.40\n_acme-challenge.git TXT \"token\"\ngit A 192.0.2.40\n";

#[test]
fn author_and_voters_read_of_a_lost_wildcard() {
    let mut club = Club::new(2, &format!("{WILDCARD}code CNAME git\n"), "");
    club.says(&format!("{CHALLENGE} --as ann"), 0, LOSS);
    club.says("inbox --as ben", 0, &format!("Warning: {LOSS}"));
    club.says("inbox --as ben", 0, "code.ourclub still points to git.ourclub");

    let inbox = club.json_on("host", "inbox --as ben");
    let effect = &inbox["pages"][0]["operations"][0]["side_effects"][0];
    assert!(effect["kind"] == "wildcard_lost" && effect["names"][0] == "git.ourclub.", "{inbox}");

    club.approve_all("host", "ben");
    club.says("explain git.ourclub", 0, "because _acme-challenge.git.ourclub is below that name");
    club.says("explain x.git.ourclub", 3, "*.ourclub does not answer at or below git.ourclub");
    club.says("delete _acme-challenge.git.ourclub --as ann", 0, "get the records of the wildcard");
}

#[test]
fn a_change_without_votes_names_the_loss() {
    let mut club = Club::new(1, WILDCARD, "");
    assert_eq!(club.json_on("host", CHALLENGE)["side_effects"][0]["is_loss"], true);

    club.run("name claim --page lab");
    club.run("set *.lab 192.0.2.1");
    club.says("set git.lab TXT note", 0, "git.lab loses the A records of the wildcard *.lab");
}

#[test]
fn a_terminal_offers_to_keep_the_records() {
    let mut club = Club::new(2, WILDCARD, "");
    let (is_success, shown) = club.replying(&format!("{CHALLENGE} --as ann"), "y\n");
    assert!(is_success && shown.contains("git.ourclub A 192.0.2.40"), "{shown}");
    assert!(shown.contains("is the batch with this change") && !shown.contains(LOSS), "{shown}");
    assert_eq!(club.approve_all("host", "ben"), 1);
    assert_eq!(club.zone(), KEPT);

    let (is_success, shown) = club.replying("set wiki.ourclub TXT note --as ann", "n\n");
    assert!(is_success && shown.matches("wiki.ourclub loses").count() == 1, "{shown}");
    club.replying("set blog.ourclub TXT note --as ann", "y\n");
    club.approve_all("host", "ben");
    assert!(club.zone().contains("blog A 192.0.2.40") && !club.zone().contains("wiki A"));
}

#[test]
fn records_that_cannot_coexist_are_not_offered() {
    let zone = "*.alias CNAME www.example.org.\n*.both A 192.0.2.40\n*.both AAAA 2001:db8::40\n";
    let mut club = Club::new(1, zone, "");
    for (line, loss) in [
        ("set git.alias.ourclub TXT note", "loses the CNAME records"),
        ("set git.both.ourclub 192.0.2.1", "loses the AAAA records"),
        ("set wiki.alias.ourclub 192.0.2.1", "no longer get the records of the wildcard"),
    ] {
        let shown = club.at_terminal(line);
        assert!(shown.contains(loss) && !shown.contains("[y/N]"), "{shown}");
    }
}

#[test]
fn the_console_offers_to_keep_the_records() {
    let lost = "* A 192.0.2.40\n_acme-challenge.git TXT \"token\"\n";
    for (answer, zone) in [("consent", KEPT), ("declined", lost)] {
        let mut club = Club::new(2, WILDCARD, "");
        let console = Browser::open(&mut club, "ann");
        let mut form = console.load_form("page?id=ourclub&show=add", "revise-name");
        form.set("owner", "_acme-challenge.git");
        form.set("n0.kind", "text");
        form.set("n0.text.text", "token");

        let question = console.submit(&form).unwrap_err();
        assert!(question.contains("192.0.2.40") && question.contains("No, go on without"));
        form.set(answer, "Keep these records, as part of this change?");
        let result = console.submit(&form).unwrap();
        assert_eq!(result.contains("loses the A records"), answer == "declined", "{result}");

        assert_eq!(club.approve_all("host", "ben"), 1);
        assert_eq!(club.zone(), zone);
    }
}

#[test]
fn imports_and_requests_only_report_the_loss() {
    let mut club = Club::new(2, WILDCARD, "");
    club.write("zone", &format!("{WILDCARD}_acme-challenge.git TXT token\nnas TXT note\n"));
    let preview = club.json_on("host", "names ourclub import zone --dry-run --as ann");
    assert_eq!(items(&preview["side_effects"][0]["names"]).len(), 2, "{preview}");

    let both = "git.ourclub and nas.ourclub lose the A records";
    let shown = club.at_terminal("names ourclub import zone --as ann");
    assert!(shown.contains(both) && !shown.contains("[y/N]"), "{shown}");
    club.says("inbox --as ben", 0, both);

    club.run("key new zoe");
    let shown = club.at_terminal("set wiki.ourclub TXT note --as zoe");
    assert!(shown.contains("wiki.ourclub loses") && !shown.contains("[y/N]"), "{shown}");
    club.says("inbox --as ben", 0, "wiki.ourclub loses");
    club.says("requests ourclub", 0, "wiki.ourclub loses");
}

#[test]
fn a_rename_and_a_delegation_name_their_effects() {
    let zone = format!("{WILDCARD}nas TXT note\nlab A 192.0.2.1\npc.lab A 192.0.2.2\n");
    let mut club = Club::new(2, &zone, "");
    club.says("names rename nas.ourclub disks --as ann", 0, "disks.ourclub loses the A records");
    club.says("inbox --as ben", 0, "nas.ourclub and the names below it get the records");

    let hidden = "lab.ourclub and pc.lab.ourclub lose their records, which the NS record";
    club.says(
        "add lab.ourclub NS ns.example.org --as ann",
        0,
        "which the NS record at lab.ourclub hides",
    );
    club.says("inbox --as ben", 0, hidden);
}
