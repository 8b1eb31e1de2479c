//! Tests of snapshots that are false although their hashes and certificates are valid (N5).

use std::assert_matches;

use djdns_page::{Changes, entry::Rdata};

use super::{
    sealing::{hosted, node, presence, sealed},
    *,
};
use crate::{
    chain::{ChainProof, TrustedSeal},
    seal::{Contents, Seal, Step},
    snapshot::{JumpRefusal, Snapshot, Window, WindowRefusal},
};

/// A snapshot at height 1, in which a dishonest quorum has signed these changes of the state.
fn signed(page: &Governance, changes: &Changes) -> Snapshot {
    let changed = page.page().changed(changes);
    let mut record = page.with_seats(&sealed(page, 100).1).into_owned();
    record.seal.state_root = changed.state_root();
    let signature = record.seal.sign(&node(), record.certificate.round, Step::Precommit);
    record.certificate.commits[0].signature = signature;
    Snapshot {
        genesis: page.page().genesis().encode(),
        proofs: vec![ChainProof::new(&record, page.page(), None)],
        state: changed.state().clone(),
        window: Window { seals: vec![(record.seal, record.contents)], ..Window::default() },
    }
}

/// Checks a window of three seals that are chained by their ids, after a change of the middle seal.
fn check_window(change: fn(&mut Seal)) -> Result<(), WindowRefusal> {
    let page = Id::hash(&[b"page"]);
    let contents = Contents::default().root();
    let mut window = Window::default();
    let mut previous = page;
    for height in 1..=3 {
        let time = height * 100;
        let mut seal = Seal { page, height, previous, time, state_root: Id::ZERO, contents };
        if height == 2 {
            change(&mut seal);
        }
        previous = seal.id();
        window.seals.insert(0, (seal, Contents::default()));
    }
    window.check(&TrustedSeal::seal(&window.seals[0].0))
}

/// N5 refuses: a window with a seal of another page.
#[test]
fn a_window_has_only_seals_of_its_page() {
    assert_eq!(check_window(|_| {}), Ok(()));
    let foreign = check_window(|seal| seal.page = Id::ZERO);
    assert_matches!(foreign, Err(WindowRefusal::OtherPage(_)));
}

/// N5 refuses: a window with a wrong height, or with two seals of one time.
#[test]
fn heights_and_times_of_a_window_are_in_order() {
    for checked in [check_window(|seal| seal.height = 7), check_window(|seal| seal.time = 300)] {
        assert_matches!(checked, Err(WindowRefusal::NotPrevious(_)));
    }
}

/// N5 refuses: roster changes that are older than the window needs.
#[test]
fn a_window_has_no_surplus_roster_changes() {
    let page = hosted(2, 2);
    let order = |parent| {
        let change = RosterChange::SetParameters(Parameters::default());
        operation(&page, 0, 0, Change::SetRoster(SetRoster { parent, change }))
    };
    let older = order(page.page().roster_version());
    let newer = order(older.id());
    let roster = Some((newer.id(), page.page().roster().clone(), Parameters::default()));
    let mut snapshot = signed(&page, &Changes { roster, ..Changes::default() });

    snapshot.window.orders.push(Rdata(newer.bytes().into()));
    assert_eq!(page.jumped(&snapshot).err(), None);
    snapshot.window.orders.push(Rdata(older.bytes().into()));
    assert_eq!(page.jumped(&snapshot).err(), Some(WindowRefusal::TooLong(2).into()));
}

/// N5 refuses: a snapshot with the genesis of another page.
#[test]
fn a_snapshot_needs_the_genesis_of_its_page() {
    let other = page(3);
    let page = hosted(2, 2);
    let mut snapshot = signed(&page, &Changes::default());
    assert_eq!(page.jumped(&snapshot).err(), None);
    snapshot.genesis = other.page().genesis().encode();
    assert_eq!(page.jumped(&snapshot).err(), Some(JumpRefusal::OtherPage(other.page().id())));
}

/// N5 refuses: a seat with a presence that its participant has not signed for this page and membership.
#[test]
fn a_seat_in_a_snapshot_needs_its_own_presence() {
    let other = page(3);
    let page = hosted(2, 2);
    let seat = key(0).public();
    let refusal = |bytes: &[u8]| {
        let changes = Changes { presences: vec![(seat, bytes.into())], ..Changes::default() };
        Governance::from_snapshot(&signed(&page, &changes)).err()
    };
    let own = presence(&page, 0, |_| {});
    assert_eq!(refusal(own.bytes()), None);

    let mut forged = own.bytes().to_vec();
    *forged.last_mut().unwrap() ^= 1;
    assert_eq!(refusal(&forged), Some(JumpRefusal::Presence(seat)));
    for (what, statement) in [
        ("another author", presence(&page, 1, |_| {})),
        ("another page", presence(&other, 0, |_| {})),
        ("another membership", presence(&page, 0, |presence| presence.joined_by = vec![own.id()])),
        ("no presence", ballot(&page, 0, 1, &[(own.id(), Approve)])),
    ] {
        assert_eq!(refusal(statement.bytes()), Some(JumpRefusal::Presence(seat)), "{what}");
    }
}
