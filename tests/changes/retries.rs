//! A retry repeats what its author meant, on what is served now. A correction is a new vote.

use super::club::{Club, items, song_file, text};

const NAS: &str = "films CNAME nas.ourclub.\nnas A 192.0.2.20\n";
const RENAME: &str = "names rename nas.ourclub storage --as ann";

/// Ben makes a change, and Cleo approves it.
fn let_ben_win(club: &mut Club, line: &str) {
    let winner = club.run(&format!("{line} --as ben"));
    club.run(&format!("vote ourclub {winner} --as cleo"));
}

/// The member retries her only failed proposal without consent, and it passes.
fn retry_and_pass(club: &mut Club, member: &str) {
    let again = club.run(&format!("retry --as {member}"));
    assert_eq!(club.inbox("host", member).1, [""; 0]);
    club.run(&format!("vote ourclub {again} --as cleo"));
    club.seal();
    assert_eq!(club.inbox("host", member).1, [""; 0]);
}

#[test]
fn a_retried_rename_moves_the_name_as_it_is_now() {
    for is_sealed in [false, true] {
        let mut club = Club::new(3, NAS, "");
        club.run(RENAME);
        let_ben_win(&mut club, "set nas.ourclub 192.0.2.30");
        let_ben_win(&mut club, "set --page ourclub post MX 10 nas.ourclub");
        if is_sealed {
            club.seal();
        }

        retry_and_pass(&mut club, "ann");
        assert_eq!(
            club.zone(),
            "films CNAME storage.ourclub.\npost MX 10 storage.ourclub.\nstorage A 192.0.2.30\n"
        );
    }
}

#[test]
fn a_retried_rename_leaves_no_record_that_points_to_the_old_name() {
    let zone = "nas A 192.0.2.20\nnas MX 10 nas.ourclub.\n_smb._tcp.nas SRV 0 0 445 nas.ourclub.\n";
    let mut club = Club::new(3, zone, "");
    club.run(RENAME);
    let_ben_win(&mut club, "set nas.ourclub 192.0.2.30");

    retry_and_pass(&mut club, "ann");
    let zone = club.zone();
    assert!(!zone.contains("nas"), "{zone}");
    assert!(zone.contains("storage MX 10 storage.ourclub.\n"), "{zone}");
    assert!(zone.contains("_smb._tcp.storage SRV 0 0 445 storage.ourclub.\n"), "{zone}");
}

#[test]
fn the_author_of_a_retried_batch_is_no_other_member_who_approves_it() {
    let mut club = Club::new(3, NAS, "");
    club.run(RENAME);
    let_ben_win(&mut club, "set nas.ourclub 192.0.2.30");
    club.seal();
    retry_and_pass(&mut club, "ann");

    let history = club.run("page history ourclub --name nas");
    assert!(history.contains("ann proposed this and replaced it by a later change."), "{history}");
}

#[test]
fn a_retry_follows_a_rename() {
    let check = |lost: &str, expected: &str| {
        for is_sealed in [false, true] {
            let mut club = Club::new(3, "wiki A 192.0.2.1\nwiki TXT old\n", "");
            club.run(&format!("{lost} --as ann"));
            let_ben_win(&mut club, "names rename wiki.ourclub docs");
            if is_sealed {
                club.seal();
            }

            club.says("inbox --as ann", 0, "ben's proposal to rename wiki.ourclub to docs.ourclub");
            retry_and_pass(&mut club, "ann");
            assert_eq!(club.zone(), expected);
        }
    };
    check("set wiki.ourclub 192.0.2.2", "docs A 192.0.2.2\ndocs TXT \"old\"\n");
    check("delete wiki.ourclub TXT", "docs A 192.0.2.1\n");
    check("names rename wiki.ourclub help", "help A 192.0.2.1\nhelp TXT \"old\"\n");
}

#[test]
fn a_retry_follows_no_zone_file_to_another_name() {
    let mut club = Club::new(3, "wiki A 192.0.2.1\n", "");
    club.run("set wiki.ourclub 192.0.2.2 --as ann");
    club.write("zone", "printer A 192.0.2.9\n");
    let_ben_win(&mut club, "names ourclub import zone --yes");

    retry_and_pass(&mut club, "ann");
    assert_eq!(club.zone(), "printer A 192.0.2.9\nwiki A 192.0.2.2\n");
}

#[test]
fn a_retried_removal_of_a_song_leaves_the_title() {
    let mut club = Club::new(3, NAS, "");
    for (file, audio) in (1..=3).map(|number| song_file("Blue", number)) {
        club.write(&file, &audio);
    }
    let_ben_win(&mut club, "track add Blue");
    let title = club.run("track edit Blue --title Red --as ann");
    club.run("track edit Blue --remove song2 --as ben");
    for voter in ["ben", "cleo"] {
        club.run(&format!("vote ourclub {title} --reject --as {voter}"));
    }

    retry_and_pass(&mut club, "ben");
    let list = club.json_on("host", "track list");
    let [album] = items(&list["albums"]) else { panic!("{list}") };
    let songs = Vec::from_iter(items(&album["tracks"]).iter().map(|track| text(&track["title"])));
    assert_eq!(album["title"], "Blue");
    assert_eq!(songs, ["song1", "song3"]);
}

#[test]
fn a_corrected_rename_is_a_new_vote() {
    let check = |objectors: &[&str], correction: &str, expected: &str| {
        let mut club = Club::new(3, NAS, "");
        let rename = club.run(RENAME);
        for objector in objectors {
            club.run(&format!("vote ourclub {rename} --reject --as {objector}"));
        }
        club.run(&format!("{correction} --as ann"));

        let inbox = club.run("inbox --as ben");
        assert!(inbox.contains("ann agreed") && !inbox.contains("voted against"), "{inbox}");
        assert_eq!(club.approve_all("host", "ben"), 1);
        assert_eq!(club.zone(), expected);
    };
    let renamed = "box A 192.0.2.20\nfilms CNAME box.ourclub.\n";
    check(&["ben"], "names rename nas.ourclub box", renamed);
    check(&["ben", "cleo"], "names rename nas.ourclub box", renamed);
    check(
        &["ben"],
        "set storage.ourclub 192.0.2.22",
        "films CNAME storage.ourclub.\nstorage A 192.0.2.22\n",
    );
}

#[test]
fn a_retry_of_a_rejected_rename_keeps_the_rejections() {
    let mut club = Club::new(3, NAS, "");
    let rename = club.run(RENAME);
    for voter in ["ben", "cleo"] {
        club.run(&format!("vote ourclub {rename} --reject --as {voter}"));
    }

    assert_eq!(club.run("retry --as ann"), rename);
    assert_eq!(club.inbox("host", "ann").1, [rename]);
    assert_eq!(club.approve_all("host", "ben"), 0);
}

#[test]
fn a_retried_alias_follows_its_target() {
    let mut club = Club::new(3, NAS, "");
    club.run("set tv.ourclub nas.ourclub --as ann");
    let_ben_win(&mut club, "set tv.ourclub 192.0.2.9");
    let_ben_win(&mut club, "names rename nas.ourclub box");

    club.run("retry --yes --as ann");
    assert_eq!(club.approve_all("host", "cleo"), 1);
    assert!(club.zone().ends_with("tv CNAME box.ourclub.\n"));
}

#[test]
fn a_retried_rename_says_that_its_name_is_gone() {
    let mut club = Club::new(3, "nas A 192.0.2.20\n", "");
    club.run(RENAME);
    let_ben_win(&mut club, "delete nas.ourclub");
    club.says("retry --as ann", 1, "`nas` has been removed since");
}

#[test]
fn a_retry_approves_its_request_again() {
    for (is_sealed, is_retry) in [(false, true), (true, true), (true, false)] {
        let mut club = Club::new(3, NAS, "");
        club.run("key new zoe");
        let request = club.run("request ourclub set shop A 192.0.2.7 --as zoe");
        let grant = format!("propose ourclub --from-request {request} --as ann");
        club.run(&grant);
        let_ben_win(&mut club, "set shop.ourclub TXT mine");
        if is_sealed {
            club.seal();
        }

        club.run(if is_retry { "retry --as ann" } else { &grant });
        assert_eq!(club.inbox("host", "ann").1, [""; 0]);
        club.says("inbox --as cleo", 0, "zoe");
        assert_eq!(club.approve_all("host", "cleo"), 1);
        assert_eq!(club.zone(), format!("{NAS}shop A 192.0.2.7\nshop TXT \"mine\"\n"));
    }
}
