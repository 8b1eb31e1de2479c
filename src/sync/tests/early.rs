//! Seals dated ahead: they are held back until they are due, and statements pass in both directions (T7, N3, N4).

use djdns_base::id::Id;
use djdns_governance::{Governance, limits::SEAL_AHEAD, statement::Statement};

use super::{people::*, town::*};
use crate::{
    HeldSeal, Input,
    limits::{BEHIND_TIME, CLOCK_LOOK},
};

/// Seconds by which the clock of the host was ahead.
const AHEAD: u64 = 24 * 3600;

fn say(town: &mut Town, at: usize, statement: &Statement) {
    town.houses[at].shelf.say(statement);
    town.input(at, Input::Changed { page: statement.page() });
}

fn seal(town: &mut Town, id: &Id, clock: u64) {
    town.houses[0].shelf.seal(id, &node_key(0), clock);
    town.input(0, Input::Changed { page: *id });
}

/// With a correct clock, the next seal is dated one second after the last (S6).
fn sealed_again(town: &mut Town, id: &Id) {
    let now = town.unix();
    seal(town, id, now);
}

/// Checks that no peer was charged with a fault.
fn no_faults(town: &Town) {
    for (n, house) in town.houses.iter().enumerate() {
        assert_eq!(town.named(n), []);
        let faults = house.sync.peers().into_iter().flat_map(|peer| peer.faults);
        assert_eq!(faults.collect::<Vec<_>>(), []);
    }
}

fn height(town: &Town, at: usize, id: &Id) -> u64 {
    town.houses[at].shelf.page(id).page().height()
}

fn serves(town: &Town, at: usize, id: &Id, owner_text: &str, last: u8) -> bool {
    town.houses[at].shelf.page(id).ratified(&owner(owner_text)).0 == a(last)
}

/// Two participants approve a change.
fn pass(town: &mut Town, at: usize, page: &Governance, slot: u32, name: &str, last: u8) {
    let proposed = proposal(page, 1, slot, name, last);
    say(town, at, &proposed);
    for voter in 1..=2 {
        say(town, at, &approval(page, voter, 10 + u64::from(slot), &[proposed.id()]));
    }
}

/// Three houses in a line. The first one has a seal that is dated a day ahead.
fn split() -> (Town, Governance) {
    let page = page(3);
    let id = page.page().id();
    let mut town = Town::new(3, 7);
    town.houses.iter().for_each(|house| house.shelf.put(&page));
    town.line();
    hosting(&page).iter().for_each(|said| say(&mut town, 0, said));
    let now = town.unix();
    seal(&mut town, &id, now);
    town.until(20_000, |town| (0..3).all(|n| height(town, n, &id) == 1));
    let sealed = town.houses[0].shelf.page(&id);
    pass(&mut town, 0, &sealed, 0, "ahead", 1);
    let ahead = town.unix() + AHEAD;
    seal(&mut town, &id, ahead);
    (town, sealed)
}

/// T7 accepts: a seal once it is due. Until then its statements, and new ones, pass in both directions.
/// T7 refuses: the seal before that.
/// N3 accepts: statements in the open set of a peer at another height.
/// N4 accepts: the same as news.
#[test]
fn statements_pass_while_a_seal_is_held_back() {
    let (mut town, page) = split();
    let id = page.page().id();
    // Nodes that hold the seal back serve its changes as not final.
    town.until(20_000, |town| (0..3).all(|n| serves(town, n, &id, "ahead", 1)));
    let date = town.houses[0].shelf.page(&id).page().head().time;
    let held = |is_here| Some(HeldSeal { height: 2, time: date, is_here });
    let postponed = |town: &Town, n: usize| town.houses[n].sync.progress(&id).unwrap().postponed;
    assert_eq!(postponed(&town, 0), held(true));
    assert_eq!(postponed(&town, 1), held(false));
    // Statements from these nodes reach the host, which seals them.
    pass(&mut town, 2, &page, 1, "held", 2);
    town.until(20_000, |town| (0..3).all(|n| serves(town, n, &id, "held", 2)));
    sealed_again(&mut town, &id);
    // Statements that the host seals reach these nodes without news.
    let proposed = proposal(&page, 1, 2, "host", 3);
    town.houses[0].shelf.say(&proposed);
    for voter in 1..=2 {
        town.houses[0].shelf.say(&approval(&page, voter, 20, &[proposed.id()]));
    }
    sealed_again(&mut town, &id);
    town.until(20_000, |town| (0..3).all(|n| serves(town, n, &id, "host", 3)));
    town.run(60_000);
    let heights: Vec<u64> = (0..3).map(|n| height(&town, n, &id)).collect();
    assert_eq!(heights, [4, 1, 1]);
    assert!((0..3).all(|n| !town.houses[n].sync.progress(&id).unwrap().is_in_step));
    let asked: Vec<usize> = town.houses.iter().map(|house| house.asked).collect();
    town.run(3_600_000);
    let since: Vec<usize> = town.houses.iter().map(|house| house.asked).collect();
    assert!(since.iter().zip(&asked).all(|(now, then)| now - then < 40), "{asked:?}, {since:?}");
    // When the seal is due, all nodes have the same state.
    town.run((AHEAD - SEAL_AHEAD.as_secs()) * 1000 - 3_600_000);
    town.until(1_300_000, |town| (0..3).all(|n| height(town, n, &id) == 4));
    let root = |n: usize| town.houses[n].shelf.page(&id).page().state_root();
    assert_eq!([root(1), root(2)], [root(0); 2]);
    for n in 0..3 {
        for (name, last) in [("ahead", 1), ("held", 2), ("host", 3)] {
            assert!(serves(&town, n, &id, name, last), "{name} at {n}");
        }
        assert_eq!(postponed(&town, n), None);
    }
    no_faults(&town);
}

/// N3 accepts: statements that count at the height of a peer that is behind for long.
/// N3 refuses: statements that do not count at the own height. That is no fault.
#[test]
fn statements_for_one_height_stay_there() {
    let (mut town, page) = split();
    let id = page.page().id();
    town.run(30_000);
    // Based on the seal that is held back, it counts only at the host.
    let newer = town.houses[0].shelf.page(&id);
    pass(&mut town, 0, &newer, 5, "only", 9);
    // Based on the seal before it, it counts on both sides.
    pass(&mut town, 2, &page, 7, "held", 2);
    // Based on a version that is outdated at the host.
    pass(&mut town, 2, &page, 6, "ahead", 8);
    town.run(10 * BEHIND_TIME.as_millis() as u64);
    assert!(serves(&town, 0, &id, "only", 9) && serves(&town, 0, &id, "ahead", 1));
    assert!((1..3).all(|n| !serves(&town, n, &id, "only", 9)));
    assert!((0..3).all(|n| serves(&town, n, &id, "held", 2)));
    no_faults(&town);
}

/// T7 accepts: a seal that was held back because of a clock two days behind, once the clock is correct.
#[test]
fn a_corrected_clock_releases_seals() {
    let page = page(3);
    let id = page.page().id();
    let mut town = Town::new(2, 7);
    town.houses.iter().for_each(|house| house.shelf.put(&page));
    town.line();
    hosting(&page).iter().for_each(|said| say(&mut town, 0, said));
    town.houses[1].clock_off = -2 * 24 * 3600;
    let now = town.unix();
    seal(&mut town, &id, now);
    town.run(300_000);
    assert_eq!([0, 1].map(|n| height(&town, n, &id)), [1, 0]);
    town.houses[1].clock_off = 0;
    town.until(CLOCK_LOOK.as_millis() as u64 + 2000, |town| height(town, 1, &id) == 1);
    no_faults(&town);
}

/// N5 accepts: more due seals than can be replayed, so the state is fetched. Statements lost by the snapshot are no
/// fault.
#[test]
#[ignore = "computes for long: tests/run heavy"]
fn many_due_seals_are_replaced_by_a_snapshot() {
    let (mut town, page) = split();
    let id = page.page().id();
    town.run(30_000);
    for n in 0..70 {
        let now = town.houses[0].shelf.page(&id);
        pass(&mut town, 0, &now, 100 + n, "often", n as u8);
        sealed_again(&mut town, &id);
        town.run(1_000);
    }
    // Another node has a new statement by then.
    pass(&mut town, 2, &page, 1, "held", 2);
    // By this clock they are due a little later, after the host has sealed again.
    town.houses[2].clock_off = -20;
    let left =
        town.houses[0].shelf.page(&id).page().head().time - town.unix() - SEAL_AHEAD.as_secs();
    town.run(left * 1000 - 30_000);
    for n in 0..5 {
        let now = town.houses[0].shelf.page(&id);
        pass(&mut town, 0, &now, 200 + n, "often", n as u8);
        seal(&mut town, &id, now.page().head().time + 60);
        town.run(5_000);
    }
    town.until(3_000_000, |town| {
        let height = height(town, 0, &id);
        (1..3).all(|n| self::height(town, n, &id) == height)
    });
    town.run(600_000);
    no_faults(&town);
}
