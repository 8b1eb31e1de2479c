//! Lanes, and the merge of presences that machines signed while they were apart.

use std::collections::BTreeSet;

use djdns_base::key::SecretKey;
use proptest::prelude::*;

use super::*;

fn key(n: u8) -> RawKey {
    SecretKey::from_seed(&[n; 32]).public().raw()
}

/// The successor of a presence, as a client makes it.
fn changed(before: &Presence, sequence: u64, change: impl FnOnce(&mut Presence)) -> Presence {
    let mut presence = before.clone();
    MachineList::from_presence(before).write_to_presence(&mut presence);
    presence.sequence = sequence;
    change(&mut presence);
    presence.stamp_changes(before);
    assert_eq!(presence.check(), Ok(()));
    presence
}

fn add(presence: &mut Presence, n: u8) {
    let mut list = MachineList::from_presence(presence);
    let stamp = presence.sequence;
    list.insert(ListedMachine {
        node: key(n),
        lane: MachineLane(0),
        added: stamp,
        named: stamp,
        name: "mac".to_owned(),
    });
    list.write_to_presence(presence);
}

fn remove(presence: &mut Presence, n: u8) {
    let mut list = MachineList::from_presence(presence);
    list.remove(&key(n), presence.sequence);
    list.write_to_presence(presence);
}

fn names(presence: &Presence) -> Vec<String> {
    MachineList::from_presence(presence).machines.into_iter().map(|machine| machine.name).collect()
}

/// Machine 1 seals, and machine 2 is a further machine.
fn two_machines() -> Presence {
    let first = changed(&Presence::new(key(0), 0), 10, |presence| {
        presence.node = vec![key(1)];
        add(presence, 1);
    });
    changed(&first, 20, |presence| add(presence, 2))
}

proptest! {
    /// P5, G11: five machines have different sequences, and two machines have 95 of 256 slots each.
    #[test]
    fn listed_machines_share_no_sequence_or_slot(hashes: [u16; MACHINES_MAX], least in 0..1_u64 << 50) {
        let mut lanes: Vec<MachineLane> = Vec::new();
        for hash in hashes {
            lanes.push(MachineLane(hash).pick_in_widest_gap(&lanes));
        }
        let residues: BTreeSet<u64> = lanes.iter().map(|lane| lane.next_sequence(least) % SEQUENCE_STEP).collect();
        prop_assert_eq!(residues.len(), MACHINES_MAX);
        prop_assert!(lanes.iter().all(|lane| (least..least + SEQUENCE_STEP).contains(&lane.next_sequence(least))));
        let slots = |lanes: &[MachineLane], each: u32| -> BTreeSet<u32> {
            lanes.iter().flat_map(|lane| (0..each).map(move |n| (lane.first_slot(256) + n) % 256)).collect()
        };
        prop_assert_eq!(slots(&lanes[..2], 95).len(), 2 * 95);
        prop_assert_eq!(slots(&lanes, 23).len(), MACHINES_MAX * 23);
    }
}

/// G6 accepts: a merged presence with the changes of two machines.
#[test]
fn a_merge_keeps_the_changes_of_both_machines() {
    let base = two_machines();
    let one = changed(&base, 30, |presence| {
        presence.node = vec![key(9)];
        presence.away = vec![(key(8), 10_000)];
        presence.set_name(Some("Ann"));
        add(presence, 3);
    });
    let other = changed(&base, 40, |presence| {
        presence.set_name(Some("Annie"));
        add(presence, 4);
    });
    let merged = other.merge_with_older(&one);
    assert_eq!((&merged.node, &merged.away, merged.name()), (&one.node, &one.away, Some("Annie")));
    assert_eq!(names(&merged), ["mac", "mac-2", "mac-3", "mac-3-2"]);
    let machines = MachineList::from_presence(&merged).machines;
    assert_eq!(
        machines
            .iter()
            .map(|machine| machine.lane.sequence_residue())
            .collect::<BTreeSet<_>>()
            .len(),
        4
    );
    for known in [&base, &one, &other, &merged] {
        assert!(
            merged.merge_with_older(known).has_same_settings(&merged),
            "nothing is signed twice"
        );
    }
}

#[test]
fn a_merge_does_not_undo_a_later_change() {
    let lent = changed(&two_machines(), 30, |presence| presence.away = vec![(key(8), 10_000)]);
    let back = changed(&lent, 40, |presence| presence.away.clear());
    assert!(back.merge_with_older(&lent).has_same_settings(&back));
    // Version 0.3 changes a part without its stamp, and `unhost` drops all entries.
    let unstamped = Presence { sequence: 40, away: Vec::new(), ..lent.clone() };
    assert_eq!(unstamped.merge_with_older(&lent).away, []);
    assert_eq!(Presence::new(key(0), 40).merge_with_older(&lent).node, []);
}

/// G6 refuses: a removed machine that comes back by a merge.
#[test]
fn a_removed_machine_stays_removed() {
    let base = two_machines();
    let removal = changed(&base, 30, |presence| remove(presence, 2));
    let takeover = changed(&base, 40, |presence| presence.node = vec![key(2)]);
    let merged = takeover.merge_with_older(&removal);
    assert_eq!((names(&merged), &merged.node), (vec!["mac".to_owned()], &vec![key(1)]));
    let later = changed(&base, 50, |presence| remove(presence, 2));
    assert!(later.merge_with_older(&takeover).has_same_settings(&removal));
    let again = changed(&merged, 60, |presence| add(presence, 2));
    assert_eq!(again.merge_with_older(&removal).further_machines(), [key(2)]);
}

#[test]
fn a_removal_outlasts_its_entry() {
    let base = two_machines();
    let mut presence = changed(&base, u64::MAX - 100, |presence| remove(presence, 2));
    for n in 10..30 {
        presence = changed(&presence, presence.sequence + 1, |presence| remove(presence, n));
    }
    assert_eq!(MachineList::from_presence(&presence).stamps.removal_stamp(&key(2)), None);
    let stale = changed(&base, u64::MAX, |presence| presence.set_name(Some("Ann")));
    assert_eq!(names(&stale.merge_with_older(&presence)), ["mac"]);
}

#[test]
fn a_full_list_fits_into_a_presence() {
    let full = changed(&two_machines(), 30, |presence| {
        presence.set_name(Some("Ann"));
        presence.set_old_node_lost(true);
        (3..9).for_each(|n| add(presence, n));
    });
    assert_eq!(names(&full).len(), MACHINES_MAX);
    assert!(full.replaces_lost_node() && full.name() == Some("Ann"));
}

#[test]
fn malformed_entries_list_nothing() {
    let node = Id::from_bytes(key(2).0);
    let listed = |entry: String| {
        Presence { beacons: vec![entry], ..Presence::new(key(0), 1) }.further_machines()
    };
    assert_eq!(listed(format!("machine:{node} 1 2 3 my mac")), [key(2)]);
    for rest in ["", " 1 2 3", " 65536 2 3 mac", " 1 -2 3 mac", " 1 2 3 <b>", " 1 2 3 a\u{202e}b"] {
        assert_eq!(listed(format!("machine:{node}{rest}")), [], "{rest}");
    }
}
