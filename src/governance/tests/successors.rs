//! Tests of endorsements, and of the comparison of a successor with the old page (G16).

use super::{
    sealing::{hosted, pass, presence, sealed},
    *,
};
use crate::successors::comparison::{SuccessorComparison, missed_changes, missed_removals};

fn endorse(page: &mut Governance, who: u8, successor: Id, node: u8) {
    let endorsed = presence(page, who, |presence| {
        presence.node = vec![key(node).public().raw()];
        presence.set_successor(Some(successor));
    });
    page.admit(&endorsed).unwrap();
}

/// A page with these participants and powers, and with `brick` at this address.
fn successor(members: &[(u8, u32)], parameters: Parameters, address: u8) -> Governance {
    let roster = roster_rows(members.iter().map(|(n, power)| (key(*n).public(), *power)));
    let raw = RawGenesis::new(name(), roster, parameters, 2, Id::ZERO);
    let contents = [(owner("brick"), a(address)), (owner("sub"), link(1))];

    Governance::new(Page::found(raw, contents).unwrap().0)
}

/// Proposes an address at `brick`, with the approval of these participants.
fn change_brick(page: &mut Governance, address: u8, voters: &[u8]) {
    let change = set(page, 0, 0, "brick", brick(page), a(address));
    page.admit(&change).unwrap();

    for voter in voters {
        let approval = ballot(page, *voter, 1, &[(change.id(), Approve)]);
        page.admit(&approval).unwrap();
    }
}

/// G16 accepts: endorsements without a seal, for rival pages.
/// G16 refuses: a page as its own successor, and the end of attestations while another seat on the node has not endorsed.
#[test]
fn endorsements_are_added_up_for_each_page() {
    let [first, second] = [b"a", b"b"].map(|text| Id::hash(&[text]));
    let mut old = page(5);
    let own_id = old.page().id();

    endorse(&mut old, 0, second, 100);
    endorse(&mut old, 1, first, 100);
    endorse(&mut old, 2, first, 101);
    endorse(&mut old, 3, own_id, 102);

    let powers: Vec<(Id, u64)> =
        old.endorsed_successors().iter().map(|endorsed| (endorsed.page, endorsed.power)).collect();
    assert_eq!(powers, [(first, 2), (second, 1)]);
    assert_eq!(old.endorsed_by_seats_of(&key(101).public()), Some(first));
    assert_eq!(old.endorsed_by_seats_of(&key(100).public()), None);
}

#[test]
fn a_faithful_successor_only_leaves_members_out() {
    let new = successor(&[(0, 1), (1, 1), (2, 1)], Parameters::default(), 1);
    let comparison = SuccessorComparison::new(&page(5), &new, 1);

    assert!(!comparison.has_changes());
    assert_eq!(comparison.same_names, 2);
    assert_eq!((comparison.left_out.count, comparison.left_out.omitted_count()), (2, 1));
}

#[test]
fn every_difference_of_a_successor_is_found() {
    let parameters = Parameters { min_voters: 1, ..Parameters::default() };
    let new = successor(&[(0, 5), (1, 1), (9, 1)], parameters, 66);
    let comparison = SuccessorComparison::new(&page(5), &new, 10);

    assert_eq!(comparison.added.first, [(key(9).public(), 1)]);
    assert_eq!(comparison.changed_power.first, [(key(0).public(), 1, 5)]);
    assert_eq!(comparison.parameters, [("min_voters".to_owned(), 2, 1)]);

    let [record] = &comparison.records.first[..] else { panic!("{:?}", comparison.records) };
    assert_eq!(record.owner, owner("brick"));
    assert!(!record.is_voted);
}

#[test]
fn a_late_change_is_offered_until_it_is_proposed() {
    let mut old = page(5);
    let mut new = successor(&[(0, 1), (1, 1), (2, 1)], Parameters::default(), 1);
    assert_eq!(missed_changes(&old, &new, 10).count, 0);

    change_brick(&mut old, 7, &[3, 4]);
    assert_eq!(missed_changes(&old, &new, 10).first[0].old, a(7).into_vec());

    change_brick(&mut new, 7, &[]);
    assert_eq!(missed_changes(&old, &new, 10).count, 0);
}

/// G16 refuses: a clean comparison of a page whose founder has given up her power only after the founding.
#[test]
fn the_genesis_of_a_successor_is_compared() {
    let mut new = hosted(3, 3);
    let parent = new.page().roster_version();
    let change = RosterChange::SetPower(Power { key: key(0).public().raw(), power: 2 });
    let change = operation(&new, 0, 0, Change::SetRoster(SetRoster { parent, change }));
    pass(&mut new, &change, &[0, 1, 2]);
    let (new, _) = sealed(&new, 100);

    let old = successor(&[(0, 2), (1, 1), (2, 1)], Parameters::default(), 1);
    let comparison = SuccessorComparison::new(&old, &new, 10);

    assert_eq!(comparison.changed_power.count, 0);
    assert!(comparison.has_changes());
    assert_eq!(comparison.founding.unwrap().powers.first, [(key(0).public(), 1)]);
}

#[test]
fn a_late_removal_is_offered_until_it_is_proposed() {
    let mut new = successor(&[(0, 1), (1, 1), (2, 1)], Parameters::default(), 1);
    assert!(missed_removals(&page(5), &new).is_empty());
    assert_eq!(missed_removals(&page(2), &new), [key(2).public()]);

    let parent = new.page().roster_version();
    let change = RosterChange::Remove(key(2).public().raw());
    let removal = operation(&new, 0, 0, Change::SetRoster(SetRoster { parent, change }));
    new.admit(&removal).unwrap();
    assert!(missed_removals(&page(2), &new).is_empty());
}
