//! One node without a process: its pages, the changes on them, and its answers.
//!
//! Every call goes through a client's session and every question through the DNS server's code, with a
//! data directory of its own.

mod health;
mod home;
mod import;
mod inbox;
mod scripted_page;
mod signing;
mod snapshot;

use djdns_api::{
    control::calls,
    failure::{Failure, FailureKind},
    lookup::{
        AnswerStatus,
        AnswerStatus::{Contested, Final, NotFinal, NotFound},
    },
    page::ImportOutcome,
    proposal::ProposalState,
};
use djdns_base::{id::Id, key::SecretKey};
use djdns_governance::{
    ballot::Choice::{Approve, Reject, Withdraw},
    limits::SOFT_CHAIN_MAX,
};
use djdns_page::{Page, RawPage};

use self::home::{Home, found, key, name};

const ZONE: &str = "\
$TTL 3600
@     A     192.0.2.1
brick 600 A 192.0.2.10
www   CNAME brick
*.any A     192.0.2.99
";

fn demo(who: &str) -> SecretKey {
    djdns_demo::key(who).unwrap()
}

fn page() -> (Page, RawPage) {
    found("new.ff.ct", ZONE, "a salt")
}

/// Proposes the link and ratifies it, as alice and bob of the demonstration.
fn link(home: &mut Home, label: &str, page: &Id) {
    let record = format!("3600 PAGE {page}");
    let link = home.propose("ff.ct", &demo("alice"), label, &[&record]);
    home.vote("ff.ct", &demo("bob"), link, Approve);
}

/// A node that holds `new.ff.ct.`, linked.
fn home() -> Home {
    let mut home = Home::new();
    let (page, raw) = page();
    home.admit(raw, vec![]).unwrap();
    link(&mut home, "new", &page.id());
    home
}

/// T2 accepts: a page that the pages above link, from the anchored root down.
/// T2 refuses: to answer from a page that no page links.
#[test]
fn a_page_answers_once_it_is_linked() {
    let mut home = Home::new();
    let (page, raw) = page();
    let summary = home.admit(raw, vec![]).unwrap();
    assert_eq!((summary.page_id, summary.linked), (page.id(), false));
    assert_eq!(home.resolve("brick.new.ff.ct"), ["NXDomain"]);
    let record = format!("3600 PAGE {}", page.id());
    let link = home.propose("ff.ct", &demo("alice"), "new", &[&record]);
    assert_eq!(home.resolve("brick.new.ff.ct"), ["NXDomain"]);
    home.vote("ff.ct", &demo("bob"), link, Approve);
    assert!(home.page("new.ff.ct").linked);
    assert_eq!(home.resolve("brick.new.ff.ct"), ["NoError", "300 192.0.2.10"]);
    assert_eq!(home.resolve("new.ff.ct"), ["NoError", "300 192.0.2.1"]);
    let alias = ["NoError", "300 brick.new.ff.ct.", "300 192.0.2.10"];
    assert_eq!(home.resolve("WWW.new.ff.ct"), alias);
}

#[test]
fn a_change_is_served_while_two_approve() {
    let mut home = home();
    let brick = "brick.new.ff.ct";
    let (before, after) = (["NoError", "300 192.0.2.10"], ["NoError", "300 192.0.2.20"]);
    let change = home.propose("new.ff.ct", &key(1), "brick", &["600 A 192.0.2.20"]);
    assert_eq!(home.operation("new.ff.ct", change).state, ProposalState::Open);
    assert_eq!(home.resolve(brick), before);
    home.vote("new.ff.ct", &key(2), change, Approve);
    assert_eq!(home.operation("new.ff.ct", change).state, ProposalState::Ratified);
    assert_eq!(home.resolve(brick), after, "soft answers are cached for 300 s at most");
    let mut home = home.reopened();
    assert_eq!(home.resolve(brick), after);
    assert_eq!(home.operation("new.ff.ct", change).approvers, 2);
    home.vote("new.ff.ct", &key(2), change, Withdraw);
    assert_eq!(home.resolve(brick), before);
    let mut home = home.reopened();
    assert_eq!(home.resolve(brick), before);
    assert_eq!(home.operation("new.ff.ct", change).state, ProposalState::Open);
}

/// P5 accepts: as many ratified changes of one name as a chain takes.
/// P5 refuses: one more before the next seal, from the key that would sign it here.
#[test]
fn changes_that_cannot_count_are_refused() {
    let mut home = home();
    for n in 0..SOFT_CHAIN_MAX {
        let change = home.propose("new.ff.ct", &key(1), "brick", &[&format!("60 A 192.0.3.{n}")]);
        home.vote("new.ff.ct", &key(2), change, Approve);
    }
    let change = home.change("new.ff.ct", &key(1), "brick", &["60 A 192.0.2.20"]);
    let approval = home.ballot("new.ff.ct", &key(1), change.id(), Approve);
    let link = format!("60 PAGE {}", Id::ZERO);
    let relinked = home.change("ff.ct", &demo("alice"), "new", &[&link]);
    let log = home.bundle("new.ff.ct").0;
    let mut check = |said: &[_], expect: &str| {
        let failure = home.submit(said).unwrap_err();
        assert_eq!(failure.kind, FailureKind::Refused);
        assert!(failure.to_string().contains(expect), "{failure}");
    };
    check(
        &[&change],
        "64 changes of this entry are already waiting to become final: propose this again after",
    );
    check(&[&change, &approval], "64 changes of this entry");
    check(
        &[&relinked],
        "this proposed change can never take effect: it would unlink or relink subpage",
    );
    assert!(home.bundle("new.ff.ct").0 == log);
    assert_eq!(home.resolve("brick.new.ff.ct"), ["NoError", "60 192.0.3.63"]);
}

#[test]
fn a_long_list_of_operations_comes_in_parts() {
    let mut home = home();
    let all =
        ["a", "b", "c"].map(|at| home.propose("new.ff.ct", &key(1), at, &["60 A 192.0.2.20"]));
    let mut part = |after: usize| {
        let list = home
            .call(calls::ListProposals { page: "new.ff.ct".to_owned(), all: true, after })
            .unwrap();
        assert_eq!(list.more, 0);
        list.proposals.into_iter().map(|operation| operation.id).collect::<Vec<_>>()
    };
    let listed = part(0);
    assert!(listed.len() == 3 && all.iter().all(|id| listed.contains(id)));
    assert_eq!(part(2), listed[2..]);
    assert!(part(3).is_empty() && part(9).is_empty());
}

#[test]
fn a_deleted_name_is_gone_and_a_new_one_there() {
    let mut home = home();
    for (at, lines) in [("brick", &[][..]), ("deep.er", &["60 A 192.0.2.30"])] {
        let change = home.propose("new.ff.ct", &key(1), at, lines);
        home.vote("new.ff.ct", &key(3), change, Approve);
    }
    for _ in 0..2 {
        assert_eq!(home.resolve("brick.new.ff.ct"), ["NXDomain"]);
        assert_eq!(home.resolve("deep.er.new.ff.ct"), ["NoError", "60 192.0.2.30"]);
        assert_eq!(home.resolve("er.new.ff.ct"), ["NoError"]);
        home = home.reopened();
    }
}

#[test]
fn missing_things_are_reported_as_not_found() {
    let mut home = home();
    let check = |failure: Failure, expect: &str| {
        assert_eq!(failure.kind, FailureKind::NotFound);
        assert!(failure.to_string().contains(expect), "{failure}");
    };
    check(home.failure(calls::ReadPage { page: "nowhere.ct".to_owned() }), "no page `nowhere.ct`");
    let find = calls::FindProposal { page: "new.ff.ct".to_owned(), prefix: "00000000".to_owned() };
    check(home.failure(find), "no operation of new.ff.ct starts with `00000000`");
    check(home.failure(calls::TrustPage { name: name("x."), page: Id::ZERO }), "is not here");
    let ballot = home.ballot("new.ff.ct", &key(1), Id::ZERO, Approve);
    let failure = home.submit(&[&ballot]).unwrap_err();
    assert_eq!(failure.kind, FailureKind::NotFound);
    assert!(failure.to_string().contains("there is no operation 0000"), "{failure}");
    let foreign = found("other.ct", ZONE, "").0;
    let mut other = Home::new();
    other.admit(found("other.ct", ZONE, "").1, vec![]).unwrap();
    let change = other.change("other.ct", &key(1), "brick", &[]);
    let failure = home.submit(&[&change]).unwrap_err();
    assert_eq!(failure.kind, FailureKind::NotFound);
    assert!(failure.to_string().contains(&foreign.id().to_string()), "{failure}");
}

#[test]
fn a_shared_name_means_the_linked_page() {
    let mut home = Home::new();
    let pages = ["one", "two"].map(|salt| found("new.ff.ct", ZONE, salt));
    let ids = pages.each_ref().map(|(page, _)| page.id());
    for (_, raw) in pages {
        home.admit(raw, vec![]).unwrap();
    }
    let failure = home.failure(calls::ReadPage { page: "new.ff.ct".to_owned() });
    assert_eq!(failure.kind, FailureKind::Refused);
    assert!(ids.iter().all(|id| failure.to_string().contains(&id.short())), "{failure}");
    for id in ids {
        assert_eq!(home.page(&id.to_string()[..12]).page_id, id);
    }
    link(&mut home, "new", &ids[1]);
    assert_eq!(home.page("new.ff.ct").page_id, ids[1]);
}

#[test]
fn a_submission_is_admitted_whole_or_not_at_all() {
    let mut home = home();
    let good = home.change("new.ff.ct", &key(1), "brick", &["60 A 192.0.2.20"]);
    let elsewhere = home.change("ff.ct", &demo("alice"), "brickwindows", &[]);
    let approval = home.ballot("new.ff.ct", &key(1), good.id(), Approve);
    let second = home.ballot("new.ff.ct", &key(2), good.id(), Approve);
    let stranger = home.ballot("new.ff.ct", &key(9), good.id(), Approve);
    let mut check = |said: &[_], expect: &str| {
        let failure = home.submit(said).unwrap_err();
        assert!(failure.to_string().contains(expect), "{failure}");
        assert_eq!(home.resolve("brick.new.ff.ct"), ["NoError", "300 192.0.2.10"]);
        let verified = home.verify("new.ff.ct", true).unwrap();
        assert_eq!((verified.statements, home.page("new.ff.ct").open_operations), (0, 0));
    };
    check(&[&good, &elsewhere], "must be for the same page");
    check(&[&elsewhere, &good], "must be for the same page");
    check(&[&good, &approval, &second, &stranger], "is not a participant");
    check(&[&good, &approval, &second, &approval], "already known");
    check(&[&good, &good], "already known");
    home.submit(&[&good, &approval, &second]).unwrap();
    assert_eq!(home.resolve("brick.new.ff.ct"), ["NoError", "60 192.0.2.20"]);
    let failure = home.submit(&[&stranger]).unwrap_err();
    assert!(failure.to_string().contains("is not a participant of this page"), "{failure}");
}

/// P6 accepts: a page at the name it is bound to.
/// P6 refuses: the same page joined or linked under another name.
#[test]
fn a_page_is_bound_to_its_name() {
    let mut home = home();
    let (page, _) = page();
    let join = |at: &str| calls::TrustPage { name: name(at), page: page.id() };
    let failure = home.failure(join("old.ff.ct"));
    assert!(
        failure.to_string().contains("bound to the name new.ff.ct, not old.ff.ct"),
        "{failure}"
    );
    link(&mut home, "wrong", &page.id());
    for _ in 0..2 {
        assert_eq!(home.resolve("brick.wrong.ff.ct"), ["ServFail"]);
        assert_eq!(home.resolve("brick.new.ff.ct"), ["NoError", "300 192.0.2.10"]);
        home = home.reopened();
    }
    home.call(join("new.ff.ct")).unwrap();
    let anchored = home.reopened();
    assert_eq!(anchored.resolve("brick.new.ff.ct"), ["NoError", "600 192.0.2.10"]);
}

/// P6 refuses: a demonstration page from any source but the program itself.
#[test]
fn demonstration_pages_cannot_be_imported() {
    let mut home = Home::new();
    let (file, _) = home.bundle("ff.ct");
    let failure = Home::new().carry(&file).unwrap_err();
    assert!(failure.to_string().contains("never imported"), "{failure}");
}

#[test]
fn an_imported_page_has_the_same_soft_state() {
    let mut here = home();
    let change = here.propose("new.ff.ct", &key(1), "brick", &["60 A 192.0.2.20"]);
    here.vote("new.ff.ct", &key(2), change, Approve);
    here.vote("new.ff.ct", &key(3), change, Reject);
    let (file, _) = here.bundle("new.ff.ct");
    let mut there = Home::new();
    let summary = there.carry(&file).unwrap().page;
    assert_eq!((summary.page_id, summary.soft_entries), (page().0.id(), 1));
    assert_eq!(there.contents("new.ff.ct"), here.contents("new.ff.ct"));
    let reports = [&mut here, &mut there].map(|home| home.operation("new.ff.ct", change));
    let [ours, theirs] = reports.map(|report| serde_json::to_string(&report).unwrap());
    assert_eq!(ours, theirs);
    assert_eq!(there.bundle("new.ff.ct").0, file);
    assert_eq!(there.carry(&file).unwrap().outcome, ImportOutcome::Nothing);
    link(&mut there, "new", &page().0.id());
    assert_eq!(there.resolve("brick.new.ff.ct"), ["NoError", "60 192.0.2.20"]);
}

/// More than one part of [`crate::limits::CONTROL_PART_BYTES`].
#[test]
#[ignore = "computes for long: tests/run heavy"]
fn a_large_page_comes_in_parts_and_verifies() {
    let data = "ab".repeat(60_000);
    let line = |n: u32| format!("n{n} 60 TYPE65400 \\# 60000 {data}\n");
    let zone: String = (0..200).map(line).collect();
    let (page, raw) = found("large.ct", &zone, "");
    let mut home = Home::new();
    home.admit(raw, vec![]).unwrap();
    let (mut contents, parts) = home.contents("large.ct");
    assert_eq!((contents.len(), parts), (200, 2));
    // The parts come in canonical order.
    contents.sort_by(|a, b| a.0.cmp(&b.0));
    let mut sealed: Vec<_> = page.entries().map(|entry| (entry.owner, entry.sets)).collect();
    sealed.sort_by(|a, b| a.0.cmp(&b.0));
    assert!(contents == sealed, "the parts are the page");
    let (file, parts) = home.bundle("large.ct");
    assert_eq!(parts, 2);
    assert_eq!(Home::new().carry(&file).unwrap().page.page_id, page.id());
    for full in [false, true] {
        let verified = home.verify("large.ct", full).unwrap();
        assert_eq!((verified.entries, verified.statements), (200, 0));
    }
}

#[test]
fn every_page_verifies_with_all_statements() {
    let mut home = home();
    let change = home.propose("new.ff.ct", &key(1), "brick", &[]);
    home.vote("new.ff.ct", &key(2), change, Approve);
    let mut check = |page: &str, said: usize| {
        let verified = home.verify(page, true).unwrap();
        assert_eq!((verified.statements, verified.signatures), (said, said), "{page}");
    };
    check("new.ff.ct", 3);
    check("ff.ct", 3);
    check("ct", 0);
    check(".", 0);
}

#[test]
fn a_name_is_sealed_soft_contested_or_not_there() {
    let mut home = home();
    let brick = "brick.new.ff.ct";
    let check = |home: &mut Home, at: &str, expect: AnswerStatus, owner: Option<&str>| {
        let (explanation, reasons) = (home.explain(at), home.reasons(at));
        assert_eq!(explanation.status, expect, "{at}: {reasons:?}");
        assert_eq!(explanation.owner.map(|owner| owner.to_string()).as_deref(), owner, "{at}");
        assert!(!reasons.is_empty());
    };
    check(&mut home, "brickwindows.ff.ct", Final, Some("brickwindows"));
    check(&mut home, "x.grace.ff.ct", Final, Some("*.grace"));
    // The link to the page is soft itself.
    check(&mut home, brick, NotFinal, Some("brick"));
    check(&mut home, "x.any.new.ff.ct", NotFinal, Some("*.any"));
    // A page that is trusted by itself needs no link.
    let anchor = calls::TrustPage { name: name("new.ff.ct"), page: page().0.id() };
    home.call(anchor).unwrap();
    check(&mut home, brick, Final, Some("brick"));
    check(&mut home, "x.any.new.ff.ct", Final, Some("*.any"));
    check(&mut home, "gone.new.ff.ct", NotFound, Some("gone"));
    check(&mut home, "new.ff.ct", Final, Some("@"));
    let one = home.change("new.ff.ct", &key(1), "brick", &["60 A 192.0.2.1"]);
    let two = home.change("new.ff.ct", &key(2), "brick", &["60 A 192.0.2.2"]);
    home.submit(&[&one, &two]).unwrap();
    home.vote("new.ff.ct", &key(1), one.id(), Approve);
    check(&mut home, brick, Final, Some("brick"));
    home.vote("new.ff.ct", &key(2), one.id(), Approve);
    check(&mut home, brick, NotFinal, Some("brick"));
    for n in [3, 4, 5] {
        home.vote("new.ff.ct", &key(n), two.id(), Approve);
    }
    check(&mut home, brick, Contested, Some("brick"));
    assert_eq!(home.resolve(brick), ["NoError", "60 192.0.2.2"]);
    assert_eq!(home.operation("new.ff.ct", one.id()).state, ProposalState::Outvoted);
    assert_eq!(home.explain(brick).operations.len(), 2);
}
