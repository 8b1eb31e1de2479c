//! Many additions in a row: holding back, and the votes of the newcomers.

use super::{
    sealing::{hosted, node, presence, sealed},
    *,
};

fn addition(page: &Governance, who: u8) -> RosterChange {
    let acceptance = accept(&page.page().id(), &key(who));
    RosterChange::Add(NewParticipant { key: key(who).public().raw(), power: 1, acceptance })
}

/// Participant 0 proposes a chain of changes as one batch. Returns the batch, and its operations in order.
fn propose(page: &mut Governance, changes: Vec<RosterChange>) -> (Id, Vec<Id>) {
    let mut parent = page.choose_roster_parent(&key(0).public(), &changes[0], false);
    let mut ids = Vec::new();
    for change in changes {
        let slot = page.free_slots(&key(0).public(), 1)[0];
        let statement = operation(page, 0, slot, Change::SetRoster(SetRoster { parent, change }));
        page.admit(&statement).unwrap();
        parent = statement.id();
        ids.push(parent);
    }

    let slot = page.batches().count() as u32;
    let statement = batch(page, 0, slot, &ids);
    page.admit(&statement).unwrap();
    (statement.id(), ids)
}

fn approve(page: &mut Governance, id: Id, voters: std::ops::Range<u8>) {
    for voter in voters {
        let sequence = page.next_sequence(&key(voter).public());
        page.admit(&ballot(page, voter, sequence, &[(id, Approve)])).unwrap();
    }
}

fn seal(page: &mut Governance) {
    *page = sealed(page, page.page().head().time + 60).0;
}

fn host(page: &mut Governance, who: u8) {
    let statement = presence(page, who, |presence| presence.node = vec![node().public().raw()]);
    page.admit(&statement).unwrap();
}

/// Five founders have approved five additions, of which two are sealed.
fn with_two_newcomers() -> (Governance, Id, Vec<Id>) {
    let mut page = hosted(5, 5);
    let changes = (5..10).map(|who| addition(&page, who)).collect();
    let (batch, ids) = propose(&mut page, changes);
    approve(&mut page, batch, 0..5);

    seal(&mut page);
    assert!(!page.holds_back_addition(), "five nodes are a quorum of seven");
    seal(&mut page);
    (page, batch, ids)
}

#[test]
fn an_addition_waits_for_an_earlier_newcomer() {
    let (mut page, _, ids) = with_two_newcomers();
    assert_eq!(state(&page, &ids[2]), State::Passed);
    assert!(page.holds_back_addition());
    assert!(page.find_sealable_chain(&Register::Roster).is_empty());
    assert_eq!(page.newcomers_without_node().count(), 2);

    host(&mut page, 5);
    assert!(!page.holds_back_addition());
    seal(&mut page);
    assert_eq!(page.page().roster().len(), 8);
}

#[test]
fn a_member_who_chose_no_node_holds_nothing_back() {
    let (mut page, ..) = with_two_newcomers();
    for who in [5, 6] {
        let statement = presence(&page, who, |presence| presence.node.clear());
        page.admit(&statement).unwrap();
    }

    assert!(!page.holds_back_addition());
}

#[test]
fn only_the_proposer_holds_an_addition_back() {
    let (page, _, ids) = with_two_newcomers();
    let contents = seal::Contents { operations: vec![ids[2]], ..Default::default() };
    assert!(page.find_disputed_registers(&contents, &|_| None).is_empty());
}

#[test]
fn the_first_newcomer_never_waits() {
    let mut page = hosted(2, 2);
    let changes = vec![addition(&page, 2)];
    let (batch, _) = propose(&mut page, changes);
    approve(&mut page, batch, 0..2);

    seal(&mut page);
    assert_eq!(page.page().roster().len(), 3);
}

#[test]
fn a_removal_does_not_wait_for_a_held_addition() {
    let (page, _, ids) = with_two_newcomers();
    let parent = |change: RosterChange| page.choose_roster_parent(&key(0).public(), &change, false);

    assert_eq!(parent(RosterChange::Remove(key(5).public().raw())), ids[1]);
    assert_eq!(parent(addition(&page, 10)), ids[4]);
}

#[test]
fn a_newcomer_approves_the_rest_of_her_batch_once() {
    let (mut page, batch, _) = with_two_newcomers();
    assert_eq!(page.batch_to_approve(&key(0).public()), None);
    assert_eq!(page.batch_to_approve(&key(5).public()), Some(batch));

    approve(&mut page, batch, 5..6);
    assert_eq!(page.batch_to_approve(&key(5).public()), None);
    assert_eq!(page.batch_to_approve(&key(6).public()), Some(batch));
}

#[test]
fn a_newcomer_approves_only_accepted_additions() {
    let asks_newcomer = |second: fn(&Governance) -> RosterChange, voters| {
        let mut page = hosted(5, 5);
        let changes = vec![addition(&page, 5), second(&page)];
        let (_, ids) = propose(&mut page, changes);
        approve(&mut page, ids[0], 0..4);
        approve(&mut page, ids[1], 0..voters);

        seal(&mut page);
        page.batch_to_approve(&key(5).public()).is_some()
    };

    assert!(asks_newcomer(|page| addition(page, 6), 4));
    assert!(!asks_newcomer(|page| addition(page, 6), 3));
    assert!(!asks_newcomer(|page| addition(page, 6), 5), "her vote is not needed");
    assert!(!asks_newcomer(|_| RosterChange::Remove(key(4).public().raw()), 4));
}
