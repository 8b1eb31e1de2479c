//! Pages that are installed from a snapshot: interrupted, restarted, handed on, and continued.

use std::{path::Path, sync::Arc};

use djdns_api::{control::calls, page::ImportOutcome, report::history::RowKind};
use djdns_base::{id::Id, key::SecretKey, util::people::DisplayNames};
use djdns_governance::snapshot::Snapshot;
use djdns_node::{Node, env::Environment};
use djdns_page::trie::Trie;
use djdns_store::fake::{FakeDisk, Survival};

use super::{
    home::{Home, name},
    scripted_page::ScriptedPage,
};

fn sealer() -> SecretKey {
    SecretKey::from_seed(&[77; 32])
}

/// A page with so many seals, each of which changes something.
fn scripted(seals: u8) -> ScriptedPage {
    let mut scripted = ScriptedPage::of("jumped.ct", &sealer());
    (0..seals).for_each(|n| go_on(&mut scripted, n));
    scripted
}

fn go_on(scripted: &mut ScriptedPage, n: u8) {
    scripted.pass(&format!("n{}", n % 4), n);
    scripted.seal();
}

/// The snapshot that a node gives a peer at this height.
fn snapshot(node: &Node, page: &Id, above: u64) -> Snapshot {
    let held = node.page(page).unwrap();
    Snapshot {
        genesis: held.page().genesis().encode(),
        proofs: node.ladder(page).unwrap().above(above),
        state: held.page().state().clone(),
        window: node.window(page).unwrap(),
    }
}

fn leaves(snapshot: &Snapshot) -> Vec<(Id, Vec<u8>)> {
    snapshot.state.iter().map(|(key, value)| (*key, value.to_vec())).collect()
}

fn height(node: &Node, page: &Id) -> Option<u64> {
    node.page(page).map(|page| page.page().height())
}

/// N5 accepts: a state that is downloaded in two parts, across a restart, and served when it is complete.
/// N5 refuses: to serve an incomplete state.
/// T3 refuses: to install a state that is not above the present one.
#[test]
fn a_snapshot_download_continues_after_a_restart() {
    let scripted = scripted(6);
    let id = scripted.id();
    let mut giver = Home::new();
    giver.carry(&scripted.bundle()).unwrap();
    let given = snapshot(&giver.node, &id, 0);
    assert_eq!(given.proofs.len(), 1);
    let all = leaves(&given);
    let home = Home::new();
    let (first, rest) = all.split_at(all.len() / 2);
    assert!(home.node.stash(&id, None, first).is_err(), "a page needs a genesis");
    home.node.stash(&id, Some(&given.genesis), first).unwrap();
    let mut home = home.reopened();
    assert_eq!(height(&home.node, &id), None);
    let stashed = home.node.stashed(&id);
    assert_eq!(stashed.genesis.as_ref(), Some(&given.genesis));
    assert_eq!(stashed.leaves.len(), first.len());
    home.node.stash(&id, None, rest).unwrap();
    home.node.adopt(&given).unwrap();
    for _ in 0..2 {
        assert_eq!(height(&home.node, &id), Some(6));
        assert!(home.node.stashed(&id).leaves.is_empty());
        let again = home.node.adopt(&given).unwrap_err().to_string();
        assert!(again.contains("(T3)"), "{again}");
        let verified = home.verify(id, false).unwrap();
        assert_eq!((verified.held_from, verified.height, verified.certificates), (6, 6, 1));
        home.verify(id, true).unwrap();
        let newest = home.history(&id).remove(0);
        assert_eq!(newest.kind, RowKind::Jump);
        let summary = newest.summary(&DisplayNames::unnamed());
        assert!(summary.starts_with("height 6: "), "{summary}");
        home = home.reopened();
    }
    home.call(calls::TrustPage { name: name("jumped.ct"), page: id }).unwrap();
    // The node that sealed it is unknown here, so the page counts as stale (T6).
    assert_eq!(home.resolve("n1.jumped.ct"), ["NoError", "30 192.0.2.5"]);
}

/// N5, N8 accept: an installed page is handed on, as a snapshot and as a bundle, and continues.
#[test]
fn an_installed_page_is_handed_on_and_continues() {
    let mut scripted = scripted(3);
    let id = scripted.id();
    let (mut giver, mut behind) = (Home::new(), Home::new());
    behind.carry(&scripted.bundle()).unwrap();
    (3..7).for_each(|n| go_on(&mut scripted, n));
    giver.carry(&scripted.bundle()).unwrap();
    let mut home = Home::new();
    home.node.adopt(&snapshot(&giver.node, &id, 0)).unwrap();
    let state_alone = home.bundle(&id.to_string()).0;
    Home::new().node.adopt(&snapshot(&home.node, &id, 0)).unwrap();
    // The page continues by itself, and the bundle fills its hole (N18).
    (7..9).for_each(|n| go_on(&mut scripted, n));
    let carried = home.carry(&scripted.bundle()).unwrap();
    assert_eq!((carried.outcome, carried.seals, carried.page.height), (ImportOutcome::Newer, 9, 9));
    let mut home = home.reopened();
    home.verify(id, true).unwrap();
    // To a third node without the page, and to one that is far behind.
    let third = Home::new();
    third.node.adopt(&snapshot(&home.node, &id, 0)).unwrap();
    assert_eq!(height(&third.node, &id), Some(9));
    behind.node.adopt(&snapshot(&home.node, &id, 3)).unwrap();
    let mut behind = behind.reopened();
    assert_eq!(height(&behind.node, &id), Some(9));
    let verified = behind.verify(id, false).unwrap();
    assert_eq!((verified.held_from, verified.seals), (9, 3));
    assert_eq!(behind.verify(id, false).unwrap().certificates, 2);
    // And as bundles, of a state alone and of a history with a gap.
    for (bundle, top) in [(state_alone.clone(), 7), (behind.bundle(&id.to_string()).0, 9)] {
        let mut new = Home::new();
        let carried = new.carry(&bundle).unwrap();
        assert_eq!((carried.outcome, carried.page.height), (ImportOutcome::New, top));
        let mut new = new.reopened();
        assert_eq!(height(&new.node, &id), Some(top));
        // A gap after stored seals fails the full check.
        assert_eq!(new.verify(id, true).is_ok(), top == 7);
    }
    let mut old = Home::new();
    old.carry(&self::scripted(2).bundle()).unwrap();
    let carried = old.carry(&state_alone).unwrap();
    assert_eq!(carried.page.height, 7);
}

/// N5 accepts: a page that was not sealed yet.
#[test]
fn a_page_without_seals_can_be_installed() {
    let scripted = scripted(0);
    let id = scripted.id();
    let mut giver = Home::new();
    giver.carry(&scripted.bundle()).unwrap();
    let given = snapshot(&giver.node, &id, 0);
    let home = Home::new();
    let mut other = given.clone();
    other.state = part_of_state(&other, 1);
    assert!(home.node.adopt(&other).unwrap_err().is_fault());
    home.node.stash(&id, Some(&given.genesis), &leaves(&given)[..1]).unwrap();
    home.node.adopt(&given).unwrap();
    let home = home.reopened();
    assert_eq!(height(&home.node, &id), Some(0));
    assert_eq!(home.node.page(&id).unwrap().page().state_root(), given.state.root());
}

/// The state of a snapshot with only `len` of its leaves.
fn part_of_state(snapshot: &Snapshot, len: usize) -> Trie {
    let leaves = snapshot.state.iter().take(len);
    Trie::from_pairs(leaves.map(|(key, value)| (*key, value.into())))
}

/// A node on a disk that may crash.
fn open(disk: &FakeDisk) -> Arc<Node> {
    let surroundings = Environment {
        disk: Arc::new(disk.clone()),
        milliseconds: Arc::new(|| 1_800_000_000_000),
        ticks: Arc::new(|| 0),
        random: Arc::new(|| [7; 32]),
        demonstration: false,
        ends_with_process: false,
        features: djdns_base::features::FeatureList::EMPTY,
    };
    Node::open_in(surroundings, Path::new("/data"), "a test", &mut |_, _, _| {}).unwrap()
}

/// After a crash at any operation the page is the old or the new one, and can be installed again.
#[test]
fn a_crash_leaves_the_old_or_the_new_page() {
    let mut scripted = scripted(3);
    let id = scripted.id();
    let mut giver = Home::new();
    giver.carry(&scripted.bundle()).unwrap();
    let first = snapshot(&giver.node, &id, 0);
    (3..6).for_each(|n| go_on(&mut scripted, n));
    giver.carry(&scripted.bundle()).unwrap();
    let second = snapshot(&giver.node, &id, 3);
    let check = |before: Option<&Snapshot>, jump: &Snapshot, heights: [Option<u64>; 2]| {
        let begun = || {
            let disk = FakeDisk::new();
            let node = open(&disk);
            before.iter().for_each(|before| node.adopt(before).unwrap());
            (disk, node)
        };
        let (disk, node) = begun();
        let from = disk.operations().len();
        node.adopt(jump).unwrap();
        let to = disk.operations().len();
        drop(node);
        for operation in from..to {
            let (disk, node) = begun();
            disk.crash_at(operation, 7);
            let is_done = node.adopt(jump).is_ok();
            drop(node);
            for survival in Survival::all().step_by(3) {
                let node = open(&disk.reboot(survival));
                let found = height(&node, &id);
                assert!(heights.contains(&found), "{operation}: {found:?}");
                assert!(!is_done || found == heights[1], "{operation}");
                if found == heights[0] {
                    node.adopt(jump).unwrap();
                }
                assert_eq!(height(&node, &id), heights[1], "{operation}");
            }
        }
    };
    check(None, &first, [None, Some(3)]);
    check(Some(&first), &second, [Some(3), Some(6)]);
}
