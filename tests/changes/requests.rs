//! A person without a vote corrects her requests and learns their fate, and a rejection binds a job.

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{ballot::Choice, petition::citation::RequestCitation, reason::Reason};

use super::club::{Club, items, text};

const WWW: &str = "www A 192.0.2.1\n";

/// A club with the keys `zoe` and `job`, which have no vote.
fn club(members: usize) -> Club {
    let mut club = Club::new(members, WWW, "");
    club.run("key new zoe");
    club.run("key new job");
    club
}

fn ask(club: &mut Club, change: &str) -> String {
    club.run(&format!("request ourclub {change} --as zoe"))
}

fn commit(club: &mut Club, zone: &str) -> String {
    club.write("zone", zone);
    club.run("request ourclub apply zone --whole --as job")
}

/// Returns the id on which the other members vote.
fn approve(club: &mut Club, request: &str, member: &str) -> String {
    club.run(&format!("requests ourclub {request} --approve --as {member}"))
}

fn waiting(club: &mut Club) -> Vec<String> {
    let list = club.json_on("host", "requests ourclub");
    items(&list["petitions"]).iter().map(|request| text(&request["id"])).collect()
}

/// The served records, without the owners of names.
fn names(club: &mut Club) -> String {
    let zone = club.zone();
    zone.lines().filter(|line| !line.contains("_owners")).map(|line| format!("{line}\n")).collect()
}

#[test]
fn a_later_change_includes_the_waiting_request() {
    let mut club = club(2);
    let first = club.run("set shop.ourclub 192.0.2.66 --reason bakery --as zoe");
    club.says("set shop.ourclub 192.0.2.7 --as zoe", 0, "takes the place of your request");
    let last = club.run("add shop.ourclub 2001:db8::7 --as zoe");

    assert_eq!(waiting(&mut club), [last.as_str()]);
    club.says(&format!("request status {first}"), 0, "replaced by a later change");
    club.says(&format!("request status {last}"), 0, "zoe: bakery");

    approve(&mut club, &last, "ann");
    assert_eq!(club.approve_all("host", "ben"), 1);
    assert_eq!(names(&mut club), format!("shop A 192.0.2.7\nshop AAAA 2001:db8::7\n{WWW}"));
}

#[test]
fn a_correction_replaces_a_proposed_request() {
    let mut club = club(3);
    club.write("shop", "shop A 192.0.2.66\nwww.shop CNAME shop\n");
    let first = ask(&mut club, "apply shop");
    let outdated = approve(&mut club, &first, "ann");

    let last = ask(&mut club, "set shop A 192.0.2.7");
    assert_eq!(club.approve_all("host", "ben"), 0);
    club.says(&format!("vote ourclub {outdated} --as ben"), 1, "a later change has replaced it");

    approve(&mut club, &last, "ben");
    assert_eq!(club.approve_all("host", "cleo"), 1);
    club.seal();
    assert_eq!(names(&mut club), format!("shop A 192.0.2.7\n{WWW}www.shop CNAME shop.ourclub.\n"));
    club.says(&format!("request status {first}"), 0, "replaced by a later change");
    assert_eq!(
        club.json_on("host", &format!("request status {last}"))["operation_state"],
        "sealed"
    );
}

#[test]
fn a_correction_leaves_the_rest_of_a_batch() {
    let mut club = club(2);
    let shop = ask(&mut club, "set shop A 192.0.2.66");
    let blog = ask(&mut club, "set blog A 192.0.2.8");
    approve(&mut club, &format!("{shop} {blog}"), "ann");

    ask(&mut club, "set shop A 192.0.2.7");
    assert_eq!(club.approve_all("host", "ben"), 1);
    assert_eq!(names(&mut club), format!("blog A 192.0.2.8\n{WWW}"));
}

#[test]
fn a_request_is_repeated_or_withdrawn() {
    let mut club = club(2);
    let first = ask(&mut club, "set shop A 192.0.2.7");
    assert_eq!(ask(&mut club, "set shop A 192.0.2.7"), first);

    // A correction that cannot be sent withdraws nothing.
    let words = "x".repeat(1001);
    club.says(&format!("request ourclub add shop TXT a --words {words} --as zoe"), 1, "shorten it");
    assert_eq!(waiting(&mut club), [first]);

    assert_eq!(club.run("delete shop.ourclub --as zoe"), "");
    assert_eq!(waiting(&mut club), [""; 0]);
}

#[test]
fn additions_add_up_without_a_refused_change() {
    let mut club = club(1);
    let refused = ask(&mut club, "add www TXT refused");
    club.run(&format!("requests ourclub {refused} --refuse --reason no --as ann"));

    ask(&mut club, "add www A 192.0.2.2");
    let last = ask(&mut club, "add www A 192.0.2.3");
    club.run("set www.ourclub 192.0.2.9 --as ann");
    approve(&mut club, &last, "ann");
    assert_eq!(names(&mut club), "www A 192.0.2.2\nwww A 192.0.2.3\nwww A 192.0.2.9\n");
}

#[test]
fn names_beyond_a_correction_stay_requested() {
    let mut club = club(1);
    let hosts = |range: std::ops::Range<u8>, last: u8| -> String {
        range.map(|n| format!("n{n:02} A 10.0.0.{last}\n")).collect()
    };
    for (range, last) in [(0..10, 1), (9..20, 2)] {
        club.write("hosts", &hosts(range, last));
        ask(&mut club, "apply hosts");
    }

    let requests = waiting(&mut club);
    assert_eq!(requests.len(), 2);
    approve(&mut club, &requests.join(" "), "ann");
    assert_eq!(names(&mut club), hosts(0..9, 1) + &hosts(9..20, 2) + WWW);
}

#[test]
fn a_requested_link_can_be_corrected_and_taken_back() {
    let mut club = club(1);
    let (wrong, right) = ("1".repeat(64), "2".repeat(64));
    ask(&mut club, &format!("link town {wrong}"));
    let last = ask(&mut club, &format!("link town {right}"));
    assert_eq!(waiting(&mut club), [last]);

    assert_eq!(ask(&mut club, "unlink town"), "");
    assert_eq!(waiting(&mut club), [""; 0]);
    club.says("request ourclub unlink town --as zoe", 3, "no subpage is linked");
}

#[test]
fn the_rule_approves_an_owners_correction() {
    let mut club = club(2);
    club.write("shop", "shop A 192.0.2.1\nwww.shop A 192.0.2.1\n");
    let first = ask(&mut club, "apply shop");
    approve(&mut club, &first, "ann");
    club.approve_all("host", "ben");

    let watch = "watch --once --no-desktop --approve-owners ourclub --as";
    club.write("shop", "shop A 192.0.2.66\nwww.shop A 192.0.2.2\n");
    ask(&mut club, "apply shop");
    club.run(&format!("{watch} ann"));
    ask(&mut club, "set shop A 192.0.2.7");
    club.run(&format!("{watch} ann"));
    club.run(&format!("{watch} ben"));
    assert_eq!(names(&mut club), format!("shop A 192.0.2.7\n{WWW}www.shop A 192.0.2.2\n"));
}

#[test]
fn a_member_hears_of_a_loss_to_her_own_approval() {
    let mut club = club(3);
    let request = ask(&mut club, "delete www");
    let lost = club.run("set www.ourclub 2001:db8::1 --as ann");
    let deletion = approve(&mut club, &request, "ann");

    club.run(&format!("vote ourclub {deletion} --as ben"));
    assert_eq!(club.inbox("host", "ann").1, [lost.as_str()]);
    club.seal();
    assert_eq!(club.inbox("host", "ann").1, [lost.as_str()]);
}

#[test]
fn an_earlier_proposal_grants_an_equal_request() {
    let mut club = club(2);
    let proposal = club.run("set shop.ourclub 192.0.2.7 --as ann");
    club.wait(10, &[]);
    let request = ask(&mut club, "set shop A 192.0.2.7");

    club.wait(10, &[]);
    club.run(&format!("vote ourclub {proposal} --as ben"));
    assert_eq!(club.json_on("host", &format!("request status {request}"))["state"], "taken up");
}

#[test]
fn a_request_that_has_lost_is_not_called_final() {
    let mut club = club(2);
    let lost = ask(&mut club, "set www A 192.0.2.66");
    let won = club.run("request ourclub set www A 192.0.2.7 --as job");

    // The host gets both proposals in one bundle, as a returning laptop does.
    club.add_machine("laptop");
    let mut proposals = Vec::new();
    for (request, address) in [(&lost, "192.0.2.66"), (&won, "192.0.2.7")] {
        let author = text(&club.json_on("host", &format!("request status {request}"))["author"]);
        let change = format!("set --page ourclub www A {address} --no-vote --as ann");
        let proposal = club.run_on("laptop", &change);

        let reason = Reason::default().with_citation(RequestCitation {
            request: Id::from_hex(request).unwrap(),
            requester: PublicKey::parse(&author).unwrap(),
            from_owner: None,
            by_rule: false,
            is_zone_file: false,
            words: String::new(),
        });
        club.forge_vote("laptop", "ann", &proposal, Choice::Approve, &reason);
        proposals.push(proposal);
    }
    club.run_on("laptop", &format!("vote ourclub {} --as ben", proposals[1]));
    club.carry("laptop", "host");
    club.seal();

    let mut state = |request: &str| {
        club.json_on("host", &format!("request status {request}"))["operation_state"].clone()
    };
    assert_eq!(state(&won), "sealed");
    assert_ne!(state(&lost), "sealed");
}

#[test]
fn a_request_that_passes_in_part_says_so() {
    let mut club = club(3);
    club.write("both", "a A 192.0.2.2\nwww A 192.0.2.2\n");
    let request = ask(&mut club, "apply both");
    let batch = approve(&mut club, &request, "ann");

    // Cleo has voted before she saw the rival.
    club.add_machine("laptop");
    club.run_on("laptop", &format!("vote ourclub {batch} --as cleo"));
    let rival = club.run("set www.ourclub 192.0.2.9 --as ben");
    club.run(&format!("vote ourclub {rival} --as cleo"));
    club.seal();
    club.carry("laptop", "host");

    club.says(&format!("request status {request}"), 0, "granted for a, but not for www");
}

#[test]
fn a_rejected_commit_makes_the_job_fail() {
    let mut club = club(4);
    let rejected = "www A 192.0.2.66\n";
    let request = commit(&mut club, rejected);
    let proposal = approve(&mut club, &request, "ann");
    club.run(&format!("vote ourclub {proposal} --reject --reason typo --as cleo"));
    club.run(&format!("vote ourclub {proposal} --reject --as dan"));

    let hourly = "request ourclub apply zone --whole --as job";
    club.says(hourly, 1, "Rejected by cleo: typo");
    club.write("zone", &format!("nas A 192.0.2.2\n{rejected}"));
    club.says(hourly, 1, "the members have rejected this change of `www`");
    assert_eq!(waiting(&mut club), [""; 0]);

    // Another key does not get a clean card either.
    let again = ask(&mut club, "set www A 192.0.2.66");
    club.says("inbox --as ann", 0, "The members have rejected the same change");
    club.says(&format!("requests ourclub {again} --approve --as ben"), 1, "have rejected");
    assert_eq!(club.zone(), WWW);

    // The remedy in the message works.
    club.run(&format!("vote ourclub {proposal} --as dan"));
    club.approve_all("host", "ben");
    assert_eq!(club.zone(), rejected);
    assert_ne!(club.run(hourly), "");
}

#[test]
fn a_single_rejection_counts_for_the_next_commit() {
    let mut club = club(4);
    let first = commit(&mut club, "old A 192.0.2.2\nwww A 192.0.2.66\n");
    let batch = approve(&mut club, &first, "ann");
    club.run(&format!("vote ourclub {batch} --reject --as cleo"));

    let second = commit(&mut club, "www A 192.0.2.66\n");
    let proposal = approve(&mut club, &second, "ben");
    club.says(&format!("request status {second}"), 0, "granted");
    club.run(&format!("vote ourclub {proposal} --reject --as dan"));

    assert_eq!(club.zone(), WWW);
    club.says("request ourclub apply zone --whole --as job", 1, "Rejected by cleo");
}

#[test]
fn a_refused_commit_makes_the_job_fail() {
    let mut club = club(2);
    let request = commit(&mut club, "www A 192.0.2.66\n");
    club.run(&format!("requests ourclub {request} --refuse --reason typo --as ben"));

    club.says("request ourclub apply zone --whole --as job", 1, "Refused by ben: typo");
    assert_ne!(commit(&mut club, "www A 192.0.2.6\n"), "");
}

#[test]
fn a_strangers_zone_file_gets_a_warning() {
    let mut club = club(2);
    let first = commit(&mut club, "www A 192.0.2.2\n");
    club.says("inbox --as ann", 0, "knows no granted zone file from this key");
    approve(&mut club, &first, "ann");
    club.approve_all("host", "ben");

    let second = commit(&mut club, "www A 192.0.2.3\n");
    club.says("inbox --as ann", 0, "came from the same key");
    club.run(&format!("request withdraw {second}"));

    let forged = ask(&mut club, "apply zone --whole");
    club.says("inbox --as ann", 0, "from another key than the last granted zone file");
    approve(&mut club, &forged, "ann");
    club.says("inbox --as ben", 0, "from another key than the last granted zone file");
}
