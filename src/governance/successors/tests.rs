//! Tests of the endorsement as an entry of a presence.

use djdns_base::key::SecretKey;

use super::*;

fn key(n: u8) -> SecretKey {
    SecretKey::from_seed(&[n; 32])
}

fn id(n: u8) -> Id {
    Id::hash(&[&[n]])
}

fn presence(sequence: u64, successor: Option<Id>) -> Presence {
    let mut presence = Presence::new(key(1).public().raw(), sequence);
    presence.set_successor(successor);
    presence
}

/// G16 accepts: an endorsement that another machine has lost is restored, and a withdrawn endorsement is not.
#[test]
fn the_later_endorsement_wins_a_merge() {
    let endorsed = presence(5, Some(id(1)));
    assert_eq!(presence(9, None).merge_with_older(&endorsed).successor(), Some(id(1)));
    assert_eq!(presence(9, Some(id(2))).merge_with_older(&endorsed).successor(), Some(id(2)));

    let mut withdrawn = Presence { sequence: 7, ..endorsed.clone() };
    withdrawn.set_successor(None);
    let unaware = Presence { sequence: 9, ..endorsed.clone() };
    assert_eq!(withdrawn.merge_with_older(&endorsed).successor(), None);
    assert_eq!(unaware.merge_with_older(&withdrawn).successor(), None);
}

/// G16 refuses: an endorsement that would take the place of another entry.
#[test]
fn an_endorsement_displaces_no_entry() {
    let beacons = vec!["other".to_owned(); PRESENCE_BEACONS_MAX];
    let mut full = Presence { beacons: beacons.clone(), ..presence(1, None) };
    full.set_successor(Some(id(1)));

    assert_eq!(full.beacons, beacons);
}
