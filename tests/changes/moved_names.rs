//! A claim or a link takes the names below it along, with one vote and without an outage.

use super::club::{Club, items};

const ZONE: &str =
    "ben A 192.0.2.11\n*.ben A 192.0.2.11\nmedia.ben A 192.0.2.12\nwww CNAME media.ben\n";

fn check_answers(club: &mut Club) {
    for (name, address) in [("ben", 11), ("any.ben", 11), ("media.ben", 12), ("www", 12)] {
        club.says(&format!("resolve {name}.ourclub"), 0, &format!("192.0.2.{address}"));
    }
}

/// Checks the card of the link, and that Ann's vote hands all names over.
fn approve_link(club: &mut Club) {
    check_answers(club);
    let card = club.run("inbox --as ann");
    assert!(card.contains("keep their records") && !card.contains("lose"), "{card}");

    assert_eq!(club.approve_all("host", "ann"), 1);
    check_answers(club);
    assert!(club.run("names ben.ourclub").contains("media.ben.ourclub"));
    assert_eq!(items(&club.json_on("host", "names ourclub")[0]["names"]).len(), 2);
}

fn count_pages(club: &mut Club) -> usize {
    club.run("page list").matches("ben.ourclub").count()
}

#[test]
fn a_claim_takes_the_names_along() {
    let mut club = Club::new(2, ZONE, "");
    club.run("name claim ben.ourclub --as ben");
    approve_link(&mut club);

    club.run("set media.ben.ourclub 192.0.2.99");
    club.says("resolve www.ourclub", 0, "192.0.2.99");
    club.seal();
    club.says("propose ourclub unlink ben --as ann", 0, "get back the records that the link");
}

#[test]
fn a_claim_keeps_the_answers_of_a_wildcard() {
    let mut club = Club::new(1, "* A 192.0.2.40\n", "");
    club.run("name claim git.ourclub");
    club.says("resolve git.ourclub", 0, "192.0.2.40");
    club.says("resolve any.git.ourclub", 0, "192.0.2.40");
}

#[test]
fn a_new_page_starts_with_the_names() {
    for line in [
        "found ben.ourclub --alone --request-link --as ben",
        "found ben.ourclub --friends 3 --zone own --request-link --as ben",
        "page create ben.ourclub --participant ann --participant ben --parent ourclub --as ben",
    ] {
        let mut club = Club::new(2, ZONE, "");
        club.write("own", "@ TXT hello\nnew A 192.0.2.1\n");
        club.run(line);
        approve_link(&mut club);
    }
}

#[test]
fn an_existing_page_gets_the_names() {
    let mut club = Club::new(2, ZONE, "");
    club.run("page create ben.ourclub --participant ben");
    club.says("propose ourclub link ben ben.ourclub --as ben", 0, "copied 3 names");
    approve_link(&mut club);
}

#[test]
fn a_request_takes_the_names_along() {
    let mut club = Club::new(1, ZONE, "");
    club.run("key new zoe");
    club.run("page create ben.ourclub --participant zoe");
    let request = club.run("request ourclub link ben ben.ourclub --as zoe");
    club.says("requests ourclub", 0, "keep their records");
    club.run(&format!("requests ourclub {request} --approve --as ann"));
    check_answers(&mut club);
    club.says("explain media.ben.ourclub --details", 0, "`media` of ben.ourclub");
}

#[test]
fn a_link_waits_for_the_votes_of_its_subpage() {
    let mut club = Club::new(2, ZONE, "");
    club.run("page create ben.ourclub --participant ann --participant ben");
    let link = "propose ourclub link ben ben.ourclub --as ben";
    club.says(link, 1, "is not linked yet");
    assert!(!club.zone().contains("TYPE65280"));

    let batch = &club.json_on("host", "proposals ben.ourclub")["batches"][0]["id"];
    club.run(&format!("vote ben.ourclub {} --as ann", batch.as_str().unwrap()));
    club.run(link);
    approve_link(&mut club);
}

#[test]
fn a_link_to_a_strangers_page_names_the_loss() {
    let stranger = "did:key:z6Mkv9SoKp5iiV3MFfpbD9V87UUfyeJWMfZEhGLof1Y8wdgD";
    let mut club = Club::new(2, "media.ben A 192.0.2.12\ncleo A 192.0.2.13\n", "");
    for name in ["ben", "cleo"] {
        club.run(&format!("page create {name}.ourclub --participant {stranger}"));
    }

    let loss = "media.ben.ourclub loses records that the linked page ben.ourclub does not have";
    club.says("propose ourclub link ben ben.ourclub --as ben", 0, loss);
    club.says("inbox --as ann", 0, loss);
    club.says(
        "propose ourclub link cleo cleo.ourclub --as ben",
        1,
        "Add them to the subpage first",
    );
}

#[test]
fn nothing_is_founded_if_the_link_must_fail() {
    let mut club = Club::new(1, "ben CNAME www.example.org.\n", "");
    for line in ["found ben.ourclub --alone --request-link --replace", "name claim ben.ourclub"] {
        club.says(line, 1, "cannot move into the page ben.ourclub");
        assert_eq!(count_pages(&mut club), 0);
    }

    club.run("delete ben.ourclub");
    club.run(&format!("propose ourclub link ben {}", "5".repeat(64)));
    club.says("found ben.ourclub --alone --request-link --replace", 1, "Nothing was founded");
    assert_eq!(count_pages(&mut club), 0);
}
