//! One card shows a proposal everywhere, and an objection reaches its author.

use std::assert_matches;

use super::club::{Club, items, text};

const NAS: &str = "nas A 192.0.2.20\n";
const WATCH: &str = "watch --once --no-desktop";

fn reject(club: &mut Club, id: &str, voter: &str, reason: &str) {
    let words = ["vote", "ourclub", id, "--reject", "--reason", reason, "--as", voter];
    club.run_words_on("host", &words);
}

fn objection_notices(club: &mut Club) -> Vec<String> {
    club.run(WATCH).lines().filter(|line| line.contains("objection")).map(String::from).collect()
}

#[test]
fn the_author_reads_each_objection_once() {
    let mut club = Club::new(5, NAS, "");
    let id = club.run("set nas.ourclub 192.0.2.66 --as ann");
    club.run(WATCH);
    reject(&mut club, &id, "ben", "that is the boiler");

    for line in ["status", "inbox --as ann", "page history ourclub", "proposals ourclub"] {
        let shown = club.run(line);
        assert_eq!(shown.matches("ben: “that is the boiler”").count(), 1, "{line}: {shown}");
    }
    club.says("undo --dry-run --as ann", 0, "ben: “that is the boiler”");
    let inbox = club.json_on("host", "inbox --as ann");
    assert_eq!(text(&items(&inbox["notices"])[0]["kind"]), "objection");

    let notices = objection_notices(&mut club);
    assert_matches!(&notices[..], [only] if only.ends_with("from ben: “that is the boiler”"));
    assert_eq!(objection_notices(&mut club), [""; 0]);

    reject(&mut club, &id, "cleo", "it is");
    let notices = objection_notices(&mut club);
    assert_matches!(&notices[..], [only] if only.ends_with("from cleo: “it is”"));

    club.run("set nas.ourclub 192.0.2.21 --as ann");
    assert!(!club.run("inbox --as ann").contains("objection"));
}

#[test]
fn an_outvoted_objection_is_shown_once() {
    for is_sealed in [false, true] {
        let mut club = Club::new(4, NAS, "");
        club.run("set tv.ourclub 192.0.2.30 --as ann");
        club.approve_all("host", "ben");
        let id = club.run("set nas.ourclub 192.0.2.66 --as ann");
        club.run(WATCH);

        reject(&mut club, &id, "ben", "that is the boiler");
        club.run(&format!("vote {id} --as cleo"));
        if is_sealed {
            club.seal();
        }
        let notices = objection_notices(&mut club);
        let words = "has passed despite an objection from ben: “that is the boiler” To undo it";
        assert_matches!(&notices[..], [only] if only.contains(words));

        club.seal();
        assert_eq!(objection_notices(&mut club), [""; 0]);

        let shown = club.at_terminal("inbox --as ann");
        assert!(shown.contains("ben: “that is the boiler”") && !shown.contains("tv."), "{shown}");
        assert!(!club.at_terminal("inbox --as ann").contains("boiler"));
    }
}

#[test]
fn a_defeat_has_its_reasons() {
    let mut club = Club::new(3, NAS, "");
    let id = club.run("set nas.ourclub 192.0.2.66 --as ann");
    club.run(WATCH);
    reject(&mut club, &id, "ben", "that is the boiler");
    reject(&mut club, &id, "cleo", "too hot");

    for line in [WATCH, "status", "inbox --as ann"] {
        let shown = club.run(line);
        assert!(shown.contains("was rejected") && !shown.contains("objection"), "{shown}");
        assert!(shown.contains("“that is the boiler”") && shown.contains("“too hot”"), "{shown}");
    }
}

#[test]
fn a_large_page_sends_a_summary() {
    let mut keys = Club::new(1, NAS, "");
    let others: String = (0..30)
        .map(|n| {
            format!(
                " --participant {}",
                text(&keys.json_on("host", &format!("key new k{n}"))["key"])
            )
        })
        .collect();
    let mut club = Club::new(4, NAS, &others);
    let id = club.run("set nas.ourclub 192.0.2.66 --as ann");
    club.run(WATCH);

    reject(&mut club, &id, "ben", "no");
    reject(&mut club, &id, "cleo", "never");
    let notices = objection_notices(&mut club);
    assert_matches!(&notices[..], [only] if only.contains("has 2 objections"));

    reject(&mut club, &id, "dan", "not that");
    assert_eq!(objection_notices(&mut club), [""; 0]);
    club.says("inbox --as ann", 0, "dan: “not that”");
}

#[test]
fn a_reason_stays_text_and_is_shortened() {
    let mut club = Club::new(3, NAS, "");
    let id = club.run("set nas.ourclub 192.0.2.66 --as ann");
    club.run(WATCH);
    reject(&mut club, &id, "ben", &format!("”\n- cleo agreed\u{202e}{}", "x".repeat(650)));

    for line in [WATCH, "status", "inbox --as ann", "page history ourclub"] {
        let shown = club.run(line);
        assert!(shown.contains("“\" - cleo agreed"), "{shown}");
        assert!(!shown.contains('\u{202e}') && !shown.contains(&"x".repeat(451)), "{shown}");
    }
}

#[test]
fn a_batch_is_one_card_in_undo_and_in_the_history() {
    let mut club = Club::new(3, NAS, "");
    let names: String = (0..9).map(|n| format!("host{n} A 10.0.0.{n}\n")).collect();
    club.write("zone", &format!("{NAS}{names}"));
    let batch = club.run("names ourclub import zone --as ann");

    let check = |club: &mut Club, verb: &str| {
        club.says(
            "undo --dry-run --as ann",
            0,
            &format!("* {verb} host8.ourclub point to 10.0.0.8"),
        );
        let history = club.run("page history ourclub");
        assert_eq!(history.matches("host8").count(), 1, "{history}");
        assert_eq!(history.matches("(proposal ").count(), 1, "{history}");
        assert!(history.contains(&format!("9 changes (proposal {})", &batch[..8])), "{history}");
    };
    check(&mut club, "make");

    club.approve_all("host", "ben");
    club.seal();
    check(&mut club, "made");
    club.says("page history ourclub -n 3", 0, "ann made 9 changes");
}
