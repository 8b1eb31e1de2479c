//! What members are told before and after decisions about people and names.

use super::club::Club;

const WWW: &str = "www A 192.0.2.1\n";

#[test]
fn a_rejection_lasts_while_its_proposal_is_open() {
    let mut club = Club::new(5, WWW, "");
    let change = "set --page ourclub www A 192.0.2.2";
    let rejected = club.run(&format!("{change} --as dan"));
    for voter in ["ann", "ben", "cleo"] {
        club.run(&format!("vote ourclub {rejected} --reject --as {voter}"));
    }
    assert!(!club.run("inbox --as dan").contains("djdns retry"));
    assert_eq!(club.run(&format!("retry {rejected} --as dan")), rejected);

    club.run(&format!("vote ourclub {rejected} --withdraw --as dan"));
    for author in ["dan", "eve"] {
        assert_eq!(club.run(&format!("{change} --as {author}")), rejected);
    }
    assert_eq!(club.zone(), WWW);
}

#[test]
fn a_loan_names_the_proposal_that_it_completes() {
    let mut club = Club::new(5, WWW, "");
    let removal = club.run("propose ourclub participant remove eve --as ann");
    for voter in ["ben", "cleo"] {
        club.run(&format!("vote ourclub {removal} --as {voter}"));
    }
    club.says("delegate ourclub --to ann --as dan", 1, "1 open proposal would pass at once");
}

#[test]
fn a_circle_of_loans_casts_no_votes() {
    let mut club = Club::new(4, WWW, "");
    club.run("delegate ourclub --to ann --as ben");
    club.says("delegate ourclub --to ben --as ann", 1, "50 % of the votes");
}

#[test]
fn a_delegates_new_key_has_a_preview() {
    let mut club = Club::new(4, WWW, "");
    club.run("delegate ourclub --to ann --as ben");

    for line in ["key replace ann --yes", "inbox --as cleo"] {
        club.says(line, 0, "Loans end with the old key");
    }
}

#[test]
fn a_second_replacement_of_a_key_is_an_alarm() {
    let mut club = Club::new(4, WWW, "");
    let replace = |club: &mut Club, key: &str| {
        club.run(&format!("key new {key}"));
        let accepted = club.run(&format!("page accept {} --as {key}", club.id));
        let code = accepted.split_whitespace().find(|word| word.starts_with("accept:")).unwrap();
        club.run(&format!(
            "propose ourclub participant replace ann {key} --acceptance {code} --as ann"
        ))
    };
    let own = replace(&mut club, "fresh");
    club.run(&format!("vote ourclub {own} --withdraw --as ann"));
    assert!(club.inbox("host", "ben").0.is_empty());

    replace(&mut club, "thief");
    assert!(club.inbox("host", "ben").0.contains(&own));
    club.says("inbox --as ben", 0, "Another new key is proposed");
    assert!(club.run("watch --once --no-desktop").contains("thief"));
    assert!(club.json_on("host", "status").to_string().contains("two different keys"));
}

#[test]
fn equal_renewals_that_were_founded_apart_become_one() {
    let mut club = Club::new(4, WWW, "");
    let old = club.id.clone();
    let people = ["ann", "ben"];

    let mut renewals = Vec::new();
    for person in people {
        club.add_machine(person);
        let line = format!("page renew ourclub --without cleo --without dan --as {person}");
        renewals.push(club.run_on(person, &line)[..64].to_owned());
    }
    for (from, to) in [(0, 1), (1, 0)] {
        for page in [&old, &renewals[from]] {
            club.run_on(
                people[from],
                &format!("page export {page} --format bundle --output {page}{from}"),
            );
            club.run_on(people[to], &format!("page carry {page}{from}"));
        }
    }

    let first = renewals.iter().min().unwrap();
    for (person, own) in people.iter().zip(&renewals) {
        let status = club.json_on(person, "status").to_string();
        assert_eq!(status.contains("in the same way"), own != first, "{status}");
    }
}

#[test]
fn an_equal_change_revives_no_withdrawn_batch() {
    let mut club = Club::new(5, WWW, "");
    club.write("zone", "www A 192.0.2.9\nnas A 192.0.2.2\n");
    let batch = club.run("names ourclub import zone --as ann");
    club.run(&format!("vote ourclub {batch} --reject --as ben"));
    club.run(&format!("vote ourclub {batch} --withdraw --as ann"));

    club.run("set --page ourclub nas A 192.0.2.2 --as cleo");
    for voter in ["dan", "eve"] {
        club.approve_all("host", voter);
    }
    assert_eq!(club.zone(), format!("nas A 192.0.2.2\n{WWW}"));
}
