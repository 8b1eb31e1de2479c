//! Tests of the fold and its queries. [`Club::records`] also checks that the rows do not depend on when the log was folded.

mod club;

use std::collections::{BTreeMap, BTreeSet};

use club::{Club, member, owner};
use djdns_base::id::Id;
use djdns_governance::{
    State,
    ballot::Choice,
    history::Outcome,
    limits::OPERATION_LIFE,
    operation::{Change, Register, RosterChange, SetRoster},
    petition::citation::RequestCitation,
    reason::{Purpose, Reason},
};

use crate::{Fate, ProposalRecord, Records, Rows};

const HOUR: u64 = 3600;

fn ids(rows: Rows<ProposalRecord>) -> Vec<Id> {
    rows.map(|record| record.unwrap().id()).collect()
}

fn record(records: &Records, id: Id) -> ProposalRecord {
    records.proposal(&id).unwrap().unwrap()
}

#[test]
fn a_loser_keeps_its_votes_and_names_the_winner() {
    let mut club = Club::new();
    let loser = club.propose(1, "www");
    club.vote(1, loser, Choice::Approve, &Reason::new("the new server"));
    club.vote(4, loser, Choice::Reject, &Reason::new("not yet"));
    assert_eq!(record(&club.records(), loser).fate(&club.page), Fate::Pending(State::Open));

    let winner = club.propose(2, "www");
    club.approve(&[2, 3], winner);
    club.seal_after(HOUR);

    let records = club.records();
    let lost = record(&records, loser);
    assert_eq!(lost.fate(&club.page), Fate::Ended(Outcome::Superseded { height: 2, by: winner }));
    assert_eq!(records.replacement(&lost), Ok(Some(winner)));
    assert_eq!(lost.author_vote.unwrap().reason.words, "the new server");
    assert_eq!(records.vote(&loser, &member(4)).unwrap().unwrap().reason.words, "not yet");
    assert_eq!(records.votes(&loser).unwrap().len(), 2);
    assert_eq!(records.outcome(&winner), Ok(Some(Outcome::Sealed(2))));

    assert_eq!(ids(records.on_register(&Register::Entry(owner("www")))), [winner, loser]);
    assert_eq!(ids(records.failures_of(&member(1), 1)), [loser]);
    assert!(ids(records.failures_of(&member(4), 1)).is_empty());
    assert!(ids(records.failures_of(&member(1), 2)).is_empty());
}

#[test]
fn the_highest_sequence_counts_in_any_order() {
    let mut club = Club::new();
    let operation = club.draft_address(1, "www");
    let early = club.draft_vote(2, operation.id(), Choice::Approve, &Reason::default());
    let late = club.draft_vote(2, operation.id(), Choice::Withdraw, &Reason::default());
    for statement in [&late, &operation, &early] {
        club.append(statement);
    }

    let records = club.records();
    assert_eq!(records.vote(&operation.id(), &member(2)).unwrap().unwrap().ballot, late.id());
    for list in [records.votes_by(&member(2)), records.dissents_by(&member(2))] {
        assert_eq!(Vec::from_iter(list.map(|vote| vote.unwrap().ballot)), [late.id()]);
    }
}

#[test]
fn a_batch_stands_for_the_operations_of_its_author() {
    let mut club = Club::new();
    let first = club.propose(1, "a");
    let second = club.draft_address(1, "b.a");
    let batch = club.batch(1, &[first, second.id()]);
    let second = club.append(&second);
    let foreign = club.batch(5, &[first]);
    club.vote(5, foreign, Choice::Reject, &Reason::default());
    club.approve(&[1, 2], batch);
    club.seal_after(HOUR);

    let records = club.records();
    assert_eq!(ids(records.proposals()), [foreign, batch]);
    assert_eq!(ids(records.proposals_by(&member(1))), [batch]);
    assert_eq!(record(&records, first).batches, [batch]);
    assert_eq!(record(&records, batch).outcome, Some(Outcome::Sealed(2)));
    assert_eq!(records.vote(&second, &member(2)).unwrap().unwrap().target, batch);
    assert_eq!(records.vote(&first, &member(5)), Ok(None));

    let sealed = records.contents(&records.seal(2).unwrap().unwrap()).unwrap().operations;
    assert_eq!(records.group_by_batch(&sealed).unwrap()[0].0, batch);
    assert_eq!(records.group_by_batch(&[first]).unwrap(), [(first, vec![first])]);
    let below = |name| Vec::from_iter(records.at_or_below(&owner(name)).map(|row| row.unwrap().0));
    assert_eq!(below("a"), [first, second]);
    assert_eq!(below("b.a"), [second]);
}

#[test]
fn a_batch_fails_with_one_of_its_operations() {
    let mut club = Club::new();
    let operations = ["a", "b"].map(|name| club.propose(1, name));
    let batch = club.batch(1, &operations);
    club.approve(&[1], batch);
    let rival = club.propose(2, "a");
    club.approve(&[2, 3], rival);
    club.seal_after(HOUR);
    assert_eq!(record(&club.records(), batch).outcome, None);

    club.approve(&[2], operations[1]);
    club.seal_after(HOUR);
    let outcome = Outcome::Superseded { height: 2, by: rival };
    assert_eq!(record(&club.records(), batch).outcome, Some(outcome));
}

#[test]
fn a_correction_replaces_and_is_no_failure_of_its_author() {
    let mut club = Club::new();
    let mistake = club.propose(1, "www");
    club.approve(&[1], mistake);
    club.vote(1, mistake, Choice::Withdraw, &Reason::for_purpose(Purpose::Replacement));
    let correction = club.propose(1, "www");
    club.approve(&[1], correction);

    let records = club.records();
    assert_eq!(record(&records, mistake).fate(&club.page), Fate::Withdrawn);
    assert_eq!(records.replacement(&record(&records, mistake)), Ok(Some(correction)));

    club.approve(&[2], correction);
    club.seal_after(HOUR);
    assert!(record(&club.records(), mistake).outcome.is_some());
    assert!(ids(club.records().failures_of(&member(1), 0)).is_empty());
}

#[test]
fn the_requester_is_known_after_a_withdrawal() {
    let mut club = Club::new();
    let request = Id::hash(&[b"a request"]);
    let mut reason = Reason::default();
    reason.marks.citation = Some(RequestCitation {
        request,
        requester: member(50),
        from_owner: None,
        by_rule: false,
        is_zone_file: false,
        words: String::new(),
    });
    let operation = club.propose(1, "www");
    club.vote(1, operation, Choice::Approve, &reason);
    club.vote(1, operation, Choice::Withdraw, &Reason::default());

    let records = club.records();
    assert_eq!(record(&records, operation).requester(), Some(member(50)));
    assert_eq!(ids(records.for_request(&request)), [operation]);
    assert_eq!(records.requests_with_prefix(&request.short()).next(), Some(Ok(request)));
}

#[test]
fn a_coauthor_hears_of_an_expiry_and_retries() {
    let mut club = Club::new();
    let operation = club.propose(1, "www");
    let mut reason = Reason::default();
    reason.marks.is_coauthor = true;
    club.vote(2, operation, Choice::Approve, &reason);
    club.seal_after(2 * OPERATION_LIFE.as_secs());

    let retry = club.propose(2, "www");
    let mut reason = Reason::default();
    reason.marks.retry_of = Some(operation);
    club.vote(2, retry, Choice::Approve, &reason);

    let records = club.records();
    assert_eq!(records.outcome(&operation), Ok(Some(Outcome::Expired(2))));
    assert_eq!(ids(records.failures_of(&member(2), 0)), [operation]);
    assert_eq!(record(&records, operation).retried_by, [member(2)]);
}

#[test]
fn a_former_member_keeps_her_votes_and_presences() {
    let mut club = Club::new();
    let operation = club.propose(1, "www");
    club.vote(5, operation, Choice::Reject, &Reason::default());
    let parent = club.page.page().roster_version();
    let change = RosterChange::Remove(member(5).raw());
    let removal = club.draft(1, Change::SetRoster(SetRoster { parent, change }));
    let removal = club.append(&removal);
    club.approve(&[1, 2, 3, 4], removal);
    club.seal_after(HOUR);

    let records = club.records();
    assert_eq!(club.page.page().roster().power(&member(5)), None);
    assert_eq!(ids(records.about_member(&member(5))), [removal]);
    assert_eq!(records.vote(&operation, &member(5)).unwrap().unwrap().choice, Choice::Reject);
    assert_eq!(records.presences_of(&member(5)).count(), 1);
}

/// Twenty seals, each of one change that has beaten a rival. Returns the rivals.
fn club_with_losses() -> (Club, Vec<Id>) {
    let mut club = Club::new();
    let mut losers = Vec::new();
    for _ in 0..20 {
        losers.push(club.propose(1, "www"));
        let winner = club.propose(2, "www");
        club.approve(&[2, 3], winner);
        club.seal_after(HOUR);
    }
    (club, losers)
}

#[test]
fn long_lists_have_each_row_once() {
    let (club, mut losers) = club_with_losses();
    let records = club.records();
    losers.reverse();
    assert_eq!(ids(records.failures_of(&member(1), 0)), losers);
    assert_eq!(ids(records.failures_of(&member(1), 19)), losers[..2]);
    assert_eq!(records.ids_with_prefix("").count(), 40);
    assert_eq!(Vec::from_iter(records.ids_with_prefix(&losers[0].short())), [Ok(losers[0])]);
    assert_eq!(records.ids_with_prefix("no digits").count(), 0);

    let heights = records.seals(20).map(|seal| seal.unwrap().height);
    assert!(heights.eq((1..20).rev()));
}

#[test]
fn a_crash_at_any_write_loses_no_row() {
    let (club, _) = club_with_losses();
    let end = club.log_length();
    let whole = club.empty_table();
    club.fold_to(&whole, end).unwrap();

    for writes in 0.. {
        let table = club.empty_table();
        club.fold_to(&table, 12).unwrap();
        table.writes_left.set(writes);
        let has_crashed = club.fold_to(&table, end).is_err();

        table.writes_left.set(usize::MAX);
        club.fold_to(&table, end).unwrap();
        assert_eq!(table.rows, whole.rows, "{writes}");
        if !has_crashed {
            assert!(writes > 2);
            break;
        }
    }
}

#[test]
fn outcomes_wait_for_the_page_at_the_end_of_the_log() {
    let (club, losers) = club_with_losses();
    let end = club.log_length();
    let table = club.empty_table();
    let replay = |_: &BTreeSet<Id>| Ok(BTreeMap::new());
    let fold = club.fold_records(&table, end).unwrap();
    fold.finish(Some(&Club::new().page), end.to_be_bytes().to_vec(), &replay).unwrap();
    assert!(!club.fold_records(&table, end).unwrap().has_outcomes_of(&club.page));

    club.fold_to(&table, end).unwrap();
    let records = Records::new(Box::new(table));
    assert_eq!(records.failures_of(&member(1), 0).count(), losers.len());
}
