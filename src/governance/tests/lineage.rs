//! Where a new change of the roster belongs, and what holds an operation up.

use std::{collections::BTreeSet, ops::Range};

use super::*;

fn remove(who: u8) -> RosterChange {
    RosterChange::Remove(key(who).public().raw())
}

/// Proposes a change where a client would, with these approvals.
fn propose(page: &mut Governance, author: u8, change: RosterChange, voters: &[u8]) -> Id {
    let parent = page.choose_roster_parent(&key(author).public(), &change, false);
    let slot = page.free_slots(&key(author).public(), 1)[0];
    let statement = operation(page, author, slot, Change::SetRoster(SetRoster { parent, change }));
    page.admit(&statement).unwrap();
    vote(page, statement.id(), voters, Approve);
    statement.id()
}

fn vote(page: &mut Governance, id: Id, voters: &[u8], choice: Choice) {
    for voter in voters {
        let cast = ballot(page, *voter, page.next_sequence(&key(*voter).public()), &[(id, choice)]);
        page.admit(&cast).unwrap();
    }
}

#[test]
fn a_change_follows_the_changes_that_it_expects() {
    let mut page = page(5);
    let sealed = page.page().roster_version();
    let parent = |page: &Governance, author: u8, change: RosterChange, is_independent: bool| {
        page.choose_roster_parent(&key(author).public(), &change, is_independent)
    };
    let rules = || RosterChange::SetParameters(Parameters::default());
    let first = propose(&mut page, 0, remove(4), &[0, 4]);
    assert_eq!(parent(&page, 0, remove(3), false), first);
    assert_eq!(parent(&page, 0, remove(3), true), sealed);
    assert_eq!(parent(&page, 0, rules(), false), sealed);
    assert_eq!(parent(&page, 1, remove(3), false), sealed, "1 has not approved it");
    vote(&mut page, first, &[1, 2], Approve);
    assert_eq!(parent(&page, 3, remove(3), true), first);
    assert_eq!(parent(&page, 3, rules(), false), first);
    assert_eq!(parent(&page, 4, remove(3), false), sealed, "its author would be gone");
    assert_eq!(parent(&page, 0, remove(4), false), sealed, "it would be impossible");
    assert_eq!(parent(&page, 0, remove(9), false), sealed, "it has to be refused");
}

#[test]
fn a_change_shares_the_fate_of_its_parent() {
    let mut page = page(5);
    let first = propose(&mut page, 0, remove(4), &[0]);
    let second = propose(&mut page, 0, remove(3), &[0, 1, 2, 3]);
    let of = |page: &Governance| {
        [first, second].map(|id| page.find_blocking_operation(page.proposal(&id).unwrap()))
    };
    assert_eq!(of(&page), [None, Some(BlockingOperation::OpenParent(first))]);
    let mut rejected = page.clone();
    vote(&mut rejected, first, &[3, 4], Reject);
    assert_eq!(of(&rejected), [None, Some(BlockingOperation::FailedParent(first))]);
    let rival = propose(&mut page, 1, remove(2), &[1, 2, 3, 4]);
    assert_eq!(
        of(&page),
        [Some(BlockingOperation::Rival(rival)), Some(BlockingOperation::FailedParent(first))]
    );
}

/// Proposes a chain of removals as one batch.
fn propose_removals(page: &mut Governance, author: u8, members: Range<u8>) -> (Id, Vec<Id>) {
    let mut parent =
        page.choose_roster_parent(&key(author).public(), &remove(members.start), false);
    let slots = page.free_slots(&key(author).public(), members.len());

    let mut ids = Vec::new();
    for (member, slot) in members.zip(slots) {
        let change = Change::SetRoster(SetRoster { parent, change: remove(member) });
        let statement = operation(page, author, slot, change);
        page.admit(&statement).unwrap();
        parent = statement.id();
        ids.push(parent);
    }

    let slot = page.free_batch_slots(&key(author).public(), 1)[0];
    let statement = batch(page, author, slot, &ids);
    page.admit(&statement).unwrap();
    vote(page, statement.id(), &[author], Approve);
    (statement.id(), ids)
}

#[test]
fn a_roster_chain_is_longer_than_an_entry_chain() {
    let mut page = page(100);
    let (batch, ids) = propose_removals(&mut page, 0, 10..90);
    let last = *ids.last().unwrap();
    let hindrance = |page: &Governance| page.find_blocking_operation(page.proposal(&last).unwrap());
    assert!(ids.len() > SOFT_CHAIN_MAX + 1);

    assert_eq!(state(&page, &last), State::Open);
    assert_eq!(hindrance(&page), Some(BlockingOperation::OpenParent(ids[0])));
    assert_eq!(page.rivals(page.proposal(&last).unwrap()).count(), 0);
    assert_eq!(page.choose_roster_parent(&key(0).public(), &remove(90), false), last);
    assert_eq!(page.pending_removals().count(), ids.len());

    let mut rejected = page.clone();
    vote(&mut rejected, ids[0], &Vec::from_iter(1..40), Reject);
    assert_eq!(hindrance(&rejected), Some(BlockingOperation::FailedParent(ids[0])));
    assert_eq!(rejected.pending_removals().count(), 0);

    vote(&mut page, batch, &Vec::from_iter(1..70), Approve);
    assert_eq!(state(&page, &last), State::Passed);
    assert_eq!(hindrance(&page), None);
    assert_eq!(page.find_sealable_chain(&Register::Roster), [ids[0]]);
}

#[test]
fn the_rivals_of_a_change_are_on_other_branches() {
    let mut page = page(20);
    let (_, first) = propose_removals(&mut page, 0, 10..13);
    let (_, second) = propose_removals(&mut page, 1, 13..15);
    let change = Change::SetRoster(SetRoster { parent: first[0], change: remove(15) });
    let branch = operation(&page, 2, 0, change);
    page.admit(&branch).unwrap();

    let rivals = |id: &Id| -> BTreeSet<Id> {
        page.rivals(page.proposal(id).unwrap()).map(|rival| rival.statement().id()).collect()
    };
    assert_eq!(rivals(&first[0]), BTreeSet::from([second[0], second[1]]));
    assert_eq!(rivals(&first[2]), BTreeSet::from([second[0], second[1], branch.id()]));
    assert_eq!(rivals(&branch.id()), BTreeSet::from([first[1], first[2], second[0], second[1]]));
    assert_eq!(rivals(&second[1]), BTreeSet::from([first[0], first[1], first[2], branch.id()]));
}
