//! Tests of records on a real disk, where they outlast the node.

use std::{
    fs,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use djdns_base::features::FeatureList;
use djdns_governance::{
    ballot::{Ballot, Choice},
    operation::{Change, Operation, SetEntry},
    statement::{Body, Statement},
};
use djdns_page::{
    entry::{Rdata, RecordSet},
    name::Owner,
    record::RecordType,
};
use djdns_store::disk::RealDisk;

use super::*;
use crate::{
    env::Environment,
    testing::{self, BEGIN, person},
};

fn open(dir: &Path, clock: &Arc<AtomicU64>) -> Arc<Node> {
    let [seconds, ticks] = [clock.clone(), clock.clone()];
    let env = Environment {
        disk: Arc::new(RealDisk),
        milliseconds: Arc::new(move || seconds.load(Ordering::Relaxed) * 1000),
        ticks: Arc::new(move || ticks.load(Ordering::Relaxed) * 1000),
        random: Arc::new(|| [9; 32]),
        demonstration: false,
        ends_with_process: false,
        features: FeatureList::EMPTY,
    };
    Node::open_in(env, dir, "a test", &mut |_, _, _| {}).unwrap()
}

/// A page of one participant that a node in memory seals.
struct SealedPage {
    sealer: Arc<Node>,
    id: Id,
    clock: Arc<AtomicU64>,
}

impl SealedPage {
    fn new() -> SealedPage {
        let (sealer, id, clock) = testing::home();
        testing::host(&sealer, &id, &sealer.key());
        testing::at(&sealer, &clock, BEGIN + 3600);
        SealedPage { sealer, id, clock }
    }

    /// Seals a change of `www`. Returns its rival, which has no vote.
    fn seal_against_rival(&self) -> Id {
        let page = self.sealer.page(&self.id).unwrap();
        let author = person().public();
        let base = page.page().seal();
        let owner = Owner::parse("www", page.page().name()).unwrap();
        let slots = page.free_slots_at(&author, &author, &base, [2, 0]);

        let [winner, rival] = [0, 1].map(|nth| {
            let rdata = vec![Rdata([192, 0, nth as u8, page.page().height() as u8].into())];
            let sets = vec![RecordSet { rtype: RecordType::A, ttl: 60, rdata }];
            let parent = page.page().version(&owner);
            let change = Change::SetEntry(SetEntry { owner: owner.clone(), parent, sets });
            let operation = Operation { author: author.raw(), slot: slots[0][nth], base, change };
            Statement::sign(&self.id, Body::Operation(operation), &person()).unwrap()
        });
        let ballot = Ballot {
            voter: author.raw(),
            sequence: page.next_sequence(&author),
            rows: vec![(winner.id(), Choice::Approve)],
            reason: String::new(),
        };
        let ballot = Statement::sign(&self.id, Body::Ballot(ballot), &person()).unwrap();

        self.sealer.submit(&[rival.clone(), winner, ballot]).unwrap();
        testing::at(&self.sealer, &self.clock, self.sealer.now() + 3600);
        rival.id()
    }

    /// Brings the page to a node on a real disk.
    fn copy_to(&self, node: &Node) {
        let log = self.sealer.read_whole(&self.id).unwrap();
        crate::import::import_bundle(node, log, &mut |_, _, _| {}).unwrap();
    }
}

#[track_caller]
fn check_failures(node: &Node, page: &Id, count: usize) {
    compare_with_replay(node, page).unwrap();
    assert_eq!(node.records(page).unwrap().failures_of(&person().public(), 0).count(), count);
}

/// How far the rows of a page are folded.
fn folded_mark(node: &Node, page: &Id) -> Option<Mark> {
    let table = PageTable::open(&node.store, page).unwrap();
    let fold = Fold::resume(&table).unwrap()?;
    Mark::from_bytes(fold.mark())
}

#[test]
fn records_outlast_the_node_and_follow_their_log() {
    let dir = tempfile::tempdir().unwrap();
    let page = SealedPage::new();
    page.seal_against_rival();
    let node = open(dir.path(), &page.clock);
    page.copy_to(&node);
    check_failures(&node, &page.id, 1);
    let mark = node.store.mark(&page.id).unwrap();

    // The rows are behind the log, as after a crash.
    page.seal_against_rival();
    page.copy_to(&node);
    drop(node);
    let node = open(dir.path(), &page.clock);
    assert_eq!(folded_mark(&node, &page.id), Some(mark));
    check_failures(&node, &page.id, 2);

    drop(node);
    fs::remove_dir_all(dir.path().join("index")).unwrap();
    check_failures(&open(dir.path(), &page.clock), &page.id, 2);
}

/// Version 0.10 replaces a log, and leaves its rows.
#[test]
fn rows_of_another_log_are_dropped() {
    let dir = tempfile::tempdir().unwrap();
    let page = SealedPage::new();
    let node = open(dir.path(), &page.clock);
    page.copy_to(&node);

    let other = SealedPage::new();
    other.seal_against_rival();
    check_failures(&other.sealer, &other.id, 1);
    let rows = other.sealer.store.derived_rows(&other.id).unwrap();
    let rows = rows.scan(&[], &[u8::MAX], false, usize::MAX).unwrap();
    let rows = rows.into_iter().map(|(key, value)| (key, Some(value))).collect();
    node.store.derived_rows(&page.id).unwrap().write(&rows).unwrap();

    check_failures(&node, &page.id, 0);
}

#[test]
fn the_background_folds_only_a_backlog_on_disk() {
    let dir = tempfile::tempdir().unwrap();
    let page = SealedPage::new();
    let node = open(dir.path(), &page.clock);
    page.copy_to(&node);
    node.extend_changed_records();
    assert_eq!(folded_mark(&node, &page.id), None);
    assert!(!node.has_changed_records());

    while page.sealer.store.bytes(&page.id).unwrap() < 2 * RECORDS_BACKLOG_BYTES {
        page.seal_against_rival();
    }
    page.copy_to(&node);
    node.extend_changed_records();
    assert_eq!(folded_mark(&node, &page.id), Some(node.store.mark(&page.id).unwrap()));

    page.sealer.extend_changed_records();
    assert_eq!(folded_mark(&page.sealer, &page.id), None);
}

#[test]
fn a_replay_finds_the_outcomes_of_the_page() {
    let page = SealedPage::new();
    let rivals = BTreeSet::from([page.seal_against_rival(), page.seal_against_rival()]);

    let served = page.sealer.page(&page.id).unwrap();
    let expected = BTreeMap::from_iter(rivals.iter().map(|id| (*id, served.outcome(id).unwrap())));
    assert_eq!(page.sealer.replay_outcomes(&page.id, &rivals).unwrap(), expected);
}

#[test]
fn a_page_without_a_log_has_no_records() {
    let (node, ..) = testing::home();
    assert_eq!(node.records(&Id::ZERO).unwrap().proposals().count(), 0);
}
