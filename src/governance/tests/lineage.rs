//! Where a new change of the roster belongs, and what holds an operation up.

use super::*;
use crate::governance::lineage::Hindrance;

fn remove(who: u8) -> RosterChange {
    RosterChange::Remove(key(who).public().raw())
}

/// Proposes a change where a client would, with these approvals.
fn propose(page: &mut Governance, author: u8, change: RosterChange, voters: &[u8]) -> Id {
    let parent = page.roster_parent(&key(author).public(), &change, false);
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
        page.roster_parent(&key(author).public(), &change, is_independent)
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
    let of =
        |page: &Governance| [first, second].map(|id| page.hindrance(page.proposal(&id).unwrap()));
    assert_eq!(of(&page), [None, Some(Hindrance::OpenParent(first))]);
    let mut rejected = page.clone();
    vote(&mut rejected, first, &[3, 4], Reject);
    assert_eq!(of(&rejected), [None, Some(Hindrance::FailedParent(first))]);
    let rival = propose(&mut page, 1, remove(2), &[1, 2, 3, 4]);
    assert_eq!(of(&page), [Some(Hindrance::Rival(rival)), Some(Hindrance::FailedParent(first))]);
}
