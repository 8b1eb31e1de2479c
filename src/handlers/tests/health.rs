//! What a node reports of its pages: waiting changes, missing votes, and why a page is not sealed.

use djdns_api::{control::calls, lookup::AnswerStatus, problem::ProblemArea, report::PageCount};
use djdns_base::{id::Id, key::SecretKey, time::Timestamp, util::people::DisplayNames};
use djdns_governance::{
    ballot::Choice::Approve,
    operation::{Change, Operation, Power, RosterChange, SetRoster},
    petition::{Petition, PetitionBody},
    statement::{Body, Statement},
};
use djdns_page::entry::Rdata;

use super::home::{Home, found, key, owner, sets};

const PAGE: &str = "new.ff.ct";

fn home() -> (Home, Id) {
    let mut home = Home::new();
    let (page, raw) = found(PAGE, "brick 600 A 192.0.2.10\n", "a salt");
    home.admit(raw, vec![]).unwrap();
    (home, page.id())
}

fn unsealed(home: &mut Home) -> Vec<String> {
    home.problems(&[ProblemArea::Sealing])
}

fn host(home: &mut Home, who: &[u8]) {
    let node = home.node.key();
    let hosts: Vec<_> = who.iter().map(|who| home.presence(PAGE, &key(*who), &node)).collect();
    home.submit(&hosts.iter().collect::<Vec<_>>()).unwrap();
}

/// Proposes another power for a participant. Its author approves.
fn power(home: &mut Home, by: &SecretKey, of: u8, power: u32) -> Id {
    let draft = home.draft(PAGE, by, &[]);
    let change = RosterChange::SetPower(Power { key: key(of).public().raw(), power });
    let change = Change::SetRoster(SetRoster { parent: draft.roster_version, change });
    let (author, slot, base) = (by.public().raw(), draft.slots[0], draft.seal);
    let operation = Body::Operation(Operation { author, slot, base, change });
    let operation = Statement::sign(&draft.page, operation, by).unwrap();
    let approval = home.ballot(PAGE, by, operation.id(), Approve);
    home.submit(&[&operation, &approval]).unwrap();
    operation.id()
}

/// S8 accepts: a page without a named node goes on in soft state, and the report says so.
#[test]
fn an_unsealed_page_names_the_missing_seats() {
    let (mut home, _) = home();
    assert_eq!(home.health(), "no daemon is running, so DNS is not served: `djdns serve`");
    let change = home.propose(PAGE, &key(1), "brick", &["60 A 192.0.2.20"]);
    home.vote(PAGE, &key(2), change, Approve);
    let named = "changes of new.ff.ct do not become final, though names can still be changed, until 4 of 5 \
                 participants have named a node (so far 0): have ";
    let (health, found) = (home.health(), unsealed(&mut home));
    assert!(health.contains("; changes to a page cannot become final"), "{health}");
    assert!(found[0].starts_with(named), "{found:?}");
    let report = home.operation(PAGE, change);
    let reason = "served, not final until 4 of 5 participants have named a node (so far 0)";
    assert_eq!((&*report.cause.to_string(), report.seal_due), (reason, None));
    assert!(report.delay.is_some_and(|why| why.to_string().starts_with(named)));
    host(&mut home, &[1, 2, 3]);
    let found = unsealed(&mut home).remove(0);
    assert!(found.contains("have named a node (so far 3): have "), "{found}");
    let missing = |who: u8| found.contains(&key(who).public().to_string());
    assert_eq!([1, 2, 3, 4, 5].map(missing), [false, false, false, true, true]);
    host(&mut home, &[4]);
    assert_eq!((home.page(PAGE).height, unsealed(&mut home).len()), (1, 0));
    // The next change waits for the interval, and the report says until when.
    let change = home.propose(PAGE, &key(1), "brick", &["60 A 192.0.2.30"]);
    home.vote(PAGE, &key(2), change, Approve);
    let Timestamp(sealed) = home.report(PAGE).sealed;
    assert_eq!(home.operation(PAGE, change).seal_due, Some(Timestamp(sealed + 60)));
}

#[test]
fn a_change_that_stops_sealing_is_warned_of() {
    let (mut home, _) = home();
    host(&mut home, &[1, 2, 3, 4]);
    let [more, less] = [(5, 3), (4, 2)].map(|(of, much)| power(&mut home, &key(of), of, much));
    let mut warning_of = |id| home.operation(PAGE, id).warning_text(&DisplayNames::unnamed());
    let warning = warning_of(more).unwrap();
    let expect = format!(
        "until participants with 5 of 7 power have named a node (so far 4): have {} run",
        key(5).public()
    );
    assert!(warning.contains(&expect), "{warning}");
    assert_eq!(warning_of(less), None, "5 of 6 still seal");
}

#[test]
fn waiting_changes_and_petitions_are_counted() {
    let (mut home, page) = home();
    for n in 0..7 {
        home.propose(PAGE, &key(1), &format!("n{n}"), &["60 A 192.0.2.20"]);
    }
    let zoe = key(9);
    let now = djdns_os::clock::now();
    let sets = sets("friend", PAGE, &["60 A 192.0.2.7"]).into_vec();
    let (author, owner, words) = (zoe.public().raw(), owner("friend", PAGE), String::new());
    let asking = PetitionBody { author, owner, sets, created: now, words };
    let petition = Petition::sign(&page, &asking, &zoe).unwrap();
    home.call(calls::SendRequest { parts: vec![Rdata(petition.bytes().into())] }).unwrap();
    let (status, health) = (home.status(), home.health());
    let counted = |count| [PageCount { page: "new.ff.ct.".to_owned(), count }];
    assert_eq!(status.waiting_more, counted(2));
    assert_eq!(status.petitions, counted(1));
    assert!(health.contains("changes are waiting for members"), "{health}");
    assert_eq!(status.waiting[0].cause.to_string(), "1 more vote is needed");
}

/// A waiting Track 2 change is shown for every name of its page.
#[test]
fn explain_shows_waiting_changes_of_participants() {
    let (mut home, page) = home();
    let join = calls::TrustPage { name: super::home::name(PAGE), page };
    home.call(join).unwrap();
    let id = power(&mut home, &key(1), 5, 3);
    let (explained, reasons) = (home.explain("brick.new.ff.ct"), home.reasons("brick.new.ff.ct"));
    assert_eq!(explained.status, AnswerStatus::Final);
    let expected = format!("proposed change to the participants of new.ff.ct.: {}", id.short());
    assert!(reasons.iter().any(|why| why.starts_with(&expected)), "{reasons:?}");
    assert_eq!(explained.operations[0].id, id);
    assert_eq!(explained.operations[0].awaited.len(), 4);
}
