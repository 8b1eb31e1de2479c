//! A change and the newest history cost the same after many seals and beside many pages.
//!
//! The tests count allocations, and bytes that are read from files. `benches/change_cost.sh` measures the time.

#![cfg(target_os = "linux")]
#![expect(unsafe_code, reason = "an allocator that counts is one")]

use std::{
    alloc::{GlobalAlloc, Layout, System},
    cell::Cell,
    collections::VecDeque,
    io::{BufRead, BufReader},
    ops::Range,
    path::Path,
    sync::{Arc, atomic::Ordering::Relaxed},
};

use djdns_api::{
    control::{
        call::Call,
        calls::{
            FindProposal, ForgetPage, IsValidating, PrepareDraft, ReadAuditLog, ReadEffect,
            ReadExcerpt, ReadHistory,
        },
    },
    excerpt::{ExcerptQuery, ExcerptSubject, HistoryCursor, HistoryFilter, HistoryQuery},
    history::HistoryRow,
};
use djdns_base::{id::Id, time::Moment};
use djdns_handlers::session::NodeSession;
use djdns_node::env::Environment;
use djdns_page::name::{Name, Owner};
use djdns_store::{disk::RealDisk, fake::FakeDisk};
use djdns_sync::{Input, LookupTerms, Output, SyncEngine};
use serde_json::{Value, json};
use support::{
    daemon::{Home, program},
    grown::{Grown, NAMES, author},
    people::submission,
};

mod support;

struct Counting;

thread_local! {
    static ALLOCATIONS: Cell<u64> = const { Cell::new(0) };
}

// SAFETY: the system's allocator does all of it.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        ALLOCATIONS.set(ALLOCATIONS.get() + 1);
        // SAFETY: as the caller promises.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, place: *mut u8, layout: Layout) {
        // SAFETY: as the caller promises.
        unsafe { System.dealloc(place, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

fn in_memory() -> Grown {
    let grown = Grown::open(Arc::new(FakeDisk::new()), Path::new("/data"), 1_795_132_800);
    // The first call builds the table of handlers, which would make the first node look costly.
    call(&grown, IsValidating);
    grown
}

fn call<C: Call>(grown: &Grown, call: C) -> C::Reply {
    NodeSession::offline(grown.node.clone()).call(call, &mut |_, _, _| {}).unwrap()
}

/// The keys of the page `bench.` with their names, as commands request them.
fn people(grown: &Grown) -> Value {
    let query = ExcerptQuery::only("bench", ExcerptSubject::People);
    json!(call(grown, ReadExcerpt { query }).people)
}

fn history(from: Option<HistoryCursor>, count: usize, diff: bool) -> ReadHistory {
    let query = HistoryQuery { from, count, diff, ..HistoryQuery::default() };
    ReadHistory { page: "bench".to_owned(), query }
}

/// The allocations of some work, and the bytes that it reads at a node.
fn cost(grown: &Grown, work: impl FnOnce()) -> [u64; 2] {
    let before = [ALLOCATIONS.get(), grown.read.load(Relaxed)];
    work();
    [ALLOCATIONS.get() - before[0], grown.read.load(Relaxed) - before[1]]
}

/// Trees get a level deeper, which may cost a tenth.
#[track_caller]
fn assert_same(what: &str, small: [u64; 2], large: [u64; 2]) {
    println!("{what}: allocations and bytes read are {small:?}, and {large:?} on the large node");
    assert!(small[0] > 0 && (0..2).all(|n| large[n] <= small[n] + small[n] / 10), "{what}");
}

/// A host and a peer that follows its page `bench.`, each with a sync engine.
struct Pair {
    nodes: [Grown; 2],
    engines: [SyncEngine; 2],
    page: Id,
}

impl Pair {
    fn new(pages: u32, seals: u32) -> Pair {
        let nodes = [in_memory(), in_memory()];
        let page = nodes[0].grow(pages, seals);
        nodes[0].node.view();
        let engines = [0, 1].map(|n| SyncEngine::new(nodes[n].node.key(), 1, None));
        let joined = |n: usize| {
            let (peer, address) = (nodes[1 - n].node.key(), ([127, 0, 0, 1], 1).into());
            (n, Input::Joined { peer, address, outbound: n == 1 })
        };
        let name = Name::parse("bench").unwrap();
        let want =
            Input::Want { page, terms: LookupTerms::for_chosen_page(name), beacons: Vec::new() };
        let inputs = [joined(0), joined(1), (1, want)];
        let mut pair = Pair { nodes, engines, page };
        pair.sync(inputs);
        pair
    }

    /// Passes messages until there are none. The peer has the newest seal then.
    fn sync(&mut self, inputs: impl Into<VecDeque<(usize, Input)>>) {
        let (mut inputs, unix) = (inputs.into(), self.nodes[0].node.now());
        self.nodes[1].clock.store(unix, Relaxed);
        while let Some((n, input)) = inputs.pop_front() {
            let (here, there) = (&*self.nodes[n].node, &*self.nodes[1 - n].node);
            let (peer, handed) = (here.key(), self.engines[1 - n].handed());
            for output in self.engines[n].handle(Moment { unix, ticks: unix * 1000 }, input, here) {
                match output {
                    Output::SendNotice { notice, .. } => {
                        inputs.push_back((1 - n, Input::Notice { peer, notice }));
                    }
                    Output::SendRequest { ask, request, .. } => {
                        let from = ([127, 0, 0, 1], 1).into();
                        let answer =
                            djdns_sync::answer(&peer, from, &request, there, &handed).unwrap();
                        inputs.push_back((n, Input::Answered { ask, answer: Ok(answer) }));
                    }
                    _ => {}
                }
            }
        }
        let seal = |n: usize| self.nodes[n].node.page(&self.page).map(|page| page.page().seal());
        assert_eq!(seal(0), seal(1));
    }

    /// The calls of `djdns set`, the seal, and the sync with the peer.
    fn change(&mut self, n: u32) -> [u64; 2] {
        let (host, page) = (&self.nodes[0], "bench".to_owned());
        let [operation, ballot] = host.change(&self.page, n);
        let before = cost(host, || {
            let (author, owners) = (author().public().raw(), Vec::new());
            call(host, PrepareDraft { page: page.clone(), author, owners, slots: 1 });
            host.clock.fetch_add(1, Relaxed);
            call(host, submission(&[&operation, &ballot])).unwrap();
            call(host, FindProposal { page, prefix: operation.id().to_string() });
            assert_eq!(people(host)[0][1], "bench");
            host.node.seal_due();
        });
        let read = |pair: &Pair| pair.nodes.iter().map(|it| it.read.load(Relaxed)).sum::<u64>();
        let start = [ALLOCATIONS.get(), read(self)];
        self.sync([(0, Input::Changed { page: self.page })]);
        [before[0] + ALLOCATIONS.get() - start[0], before[1] + read(self) - start[1]]
    }
}

#[test]
#[ignore = "computes for long: tests/run heavy"]
fn a_change_costs_the_same_on_a_large_node() {
    let median = |pages, seals| {
        let mut pair = Pair::new(pages, seals);
        let mut costs: Vec<[u64; 2]> = (0..9).map(|n| pair.change(seals + n)).collect();
        costs.sort_unstable();
        costs[4]
    };
    let small = median(2, 120);
    assert_same("many seals", small, median(2, 1200));
    assert_same("many pages", small, median(200, 120));
}

#[test]
#[ignore = "computes for long: tests/run heavy"]
fn recent_changes_are_read_without_the_whole_log() {
    let costs = |seals| {
        let grown = in_memory();
        let page = grown.grow(1, seals);
        let [undone, last] = [0, 1].map(|n| {
            let change = grown.change(&page, seals + n);
            grown.seal(&change);
            change[0].id()
        });
        let newest = |diff: bool| {
            let rows = call(&grown, history(None, 30, diff)).rows;
            assert_eq!((rows[2].id, rows[2].diff.len()), (last, if diff { 2 } else { 0 }));
        };
        let (page, prefix) = ("bench".to_owned(), undone.to_string()[..12].to_owned());
        let shown = FindProposal { page: page.clone(), prefix: prefix.clone() };
        // Without a daemon, the first reader folds the log.
        newest(false);
        let audit = |times| ReadAuditLog { page: "bench".to_owned(), first: 1, times };
        let newest_time = call(&grown, history(None, 1, false)).rows[0].seconds();
        [
            cost(&grown, || assert!(!call(&grown, audit(newest_time..u64::MAX)).0.is_empty())),
            cost(&grown, || newest(false)),
            cost(&grown, || newest(true)),
            cost(&grown, || drop(call(&grown, shown))),
            cost(&grown, || drop(call(&grown, ReadEffect { page, prefix, after: 0 }))),
        ]
    };
    // Both logs end equally far behind a waypoint, of which there is one every 128 rows.
    let (small, large) = (costs(300), costs(300 + 7 * 128));
    for (n, what) in
        ["audit --from", "history", "history --diff", "proposal", "revert"].iter().enumerate()
    {
        assert_same(what, small[n], large[n]);
    }
}

/// All rows, newest first, in one part. They are the rows of the audit log.
fn whole_history(grown: &Grown, diff: bool) -> Vec<HistoryRow> {
    let whole = call(grown, history(None, usize::MAX, diff));
    let (audited, rest) =
        call(grown, ReadAuditLog { page: "bench".to_owned(), first: 1, times: 0..u64::MAX });
    assert!(whole.next.is_none() && rest.is_none());

    assert_eq!(whole.rows.len(), audited.len());
    for (row, audited) in whole.rows.iter().rev().zip(&audited) {
        assert_eq!(
            json!([row.id, row.time, row.cause, Vec::from_iter(row.signers())]),
            json!([audited.id, audited.time, audited.cause, audited.by])
        );
    }
    whole.rows
}

#[test]
fn a_part_of_the_audit_log_equals_the_whole() {
    let grown = in_memory();
    let page = grown.grow(1, 50);
    let audit = |times: Range<u64>| {
        call(&grown, ReadAuditLog { page: "bench".to_owned(), first: 1, times }).0
    };

    // The waypoints are extended in two steps, and the hash chain runs through both.
    let young = audit(0..u64::MAX);
    (50..100).for_each(|n| grown.seal(&grown.change(&page, n)));
    let whole = audit(0..u64::MAX);
    assert!(whole.starts_with(&young) && whole.len() > 2 * 128, "{} rows", whole.len());

    let times = Vec::from_iter(whole.iter().map(|row| row.time.unwrap()));
    let mut before = None;
    for (number, row) in (1..).zip(&whole) {
        assert_eq!((row.number, row.chained_to(before)), (number, row.chain.clone()));
        before = Some(row);
    }

    for (first, last) in [(0, 5), (120, 140), (128, 129), (200, 280), (270, whole.len() - 1)] {
        let during = times[first]..times[last] + 1;
        let expected = whole.iter().filter(|row| during.contains(&row.time.unwrap()));
        assert_eq!(audit(during.clone()), Vec::from_iter(expected.cloned()), "{first}..={last}");
    }
    assert_eq!(audit(times[whole.len() - 1] + 1..u64::MAX), []);
}

#[test]
fn the_history_of_a_name_comes_in_parts() {
    let grown = in_memory();
    let page = grown.grow(1, 2);
    let changes = [7, 8, 7 + NAMES].map(|n| {
        let change = grown.change(&page, n);
        grown.seal(&change);
        (change[0].id(), grown.node.page(&page).unwrap().page().seal())
    });

    let owner = Owner::parse("n7", &Name::parse("bench").unwrap()).unwrap();
    let mut read = history(None, 3, false);
    read.query.filter = HistoryFilter::Name(owner);
    let mut query = read.query.clone();
    let newest = call(&grown, read);
    query.from = newest.next;
    let oldest = call(&grown, ReadHistory { page: "bench".to_owned(), query });

    let ids = Vec::from_iter(newest.rows.iter().chain(&oldest.rows).map(|row| row.id));
    assert_eq!(ids, [changes[2].1, changes[2].0, changes[0].1, changes[0].0]);
    assert!(oldest.next.is_none());
}

/// Parts of any size add up to the whole history, also while the page changes.
fn check_parts(grown: &Grown, meanwhile: &dyn Fn(u32)) {
    for (count, diff) in [(1, false), (7, true), (50, false), (100_000, true)] {
        let (whole, mut rows, mut from) = (whole_history(grown, diff), Vec::new(), None);
        for n in 0.. {
            let part = call(grown, history(from, count, diff));
            rows.extend(part.rows);
            from = part.next;
            if from.is_none() {
                break;
            }
            (n == 0).then(|| meanwhile(count as u32));
        }
        assert!(json!(rows) == json!(whole), "parts of {count} rows");
    }
}

#[test]
#[ignore = "computes for long: tests/run heavy"]
fn parts_of_the_history_equal_the_whole() {
    let mut pair = Pair::new(1, 110);
    let (host, page) = (&pair.nodes[0], pair.page);
    check_parts(host, &|n| host.seal(&host.change(&page, 1000 + n)));
    // The log of the peer begins with a snapshot.
    pair.sync([(0, Input::Changed { page })]);
    (0..60).for_each(|n| _ = pair.change(2000 + n));
    check_parts(&pair.nodes[1], &|_| {});
}

#[test]
#[ignore = "computes for long: tests/run heavy"]
fn the_command_prints_a_long_history_in_order() {
    let (home, seals) = (Home::new(), 500);
    let grown = Grown::open(
        Arc::new(RealDisk),
        &home.data_dir(),
        Environment::real(djdns::FEATURES).now() - 600,
    );
    grown.grow(1, seals);
    let whole = [false, true].map(|diff| {
        let fields = |row: &HistoryRow| {
            let lines = Vec::from_iter(row.diff.iter().map(ToString::to_string));
            let lines = Some(lines).filter(|lines| !lines.is_empty());
            json!([row.id, row.author, row.time, row.seal.as_ref().map(|seal| seal.height), lines])
        };
        Vec::from_iter(whole_history(&grown, diff).iter().map(fields))
    });
    drop(grown);
    let command = |arguments: &[&str]| {
        let mut command = home.program(&program());
        command
            .args(["page", "history", "bench", "--details", "--data-dir"])
            .arg(home.data_dir())
            .args(arguments);
        command
    };
    let run = |arguments: &[&str]| {
        let output = command(arguments).output().unwrap();
        assert!(output.status.success(), "{arguments:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    let events = |arguments: &[&str]| {
        let fields = |row: &Value| {
            json!([row["id"], row["author"], row["time"], row["seal"]["height"], row["diff"]])
        };
        let rows: Vec<Value> = serde_json::from_str(&run(arguments)).unwrap();
        Vec::from_iter(rows.iter().map(fields))
    };
    let without_daemon = run(&[]);
    let _daemon = home.start();
    assert!(events(&["--json"]) == whole[0] && events(&["--json", "--diff"]) == whole[1]);
    for limit in [0, 1, 201] {
        let newest = &whole[0][..limit];
        assert!(events(&["--json", "--limit", &limit.to_string()]) == newest, "{limit}");
    }
    assert!(run(&[]) == without_daemon);
    // A reader that has seen enough ends the command.
    let mut child = command(&[]).spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    assert!(lines.nth(1).unwrap().unwrap().contains(&format!("height {seals}:")));
    drop(lines);
    assert!(child.wait().unwrap().success());
}

#[test]
fn names_from_other_pages_are_known_until_removed() {
    let grown = in_memory();
    grown.grow(2, 1);
    let key = author().public().to_string();
    assert_eq!(people(&grown), json!([[key, "bench"]]));
    grown.found("alice", &author(), 1);
    assert_eq!(people(&grown), json!([[key, "alice"]]));
    call(&grown, ForgetPage { page: "alice".to_owned(), untrust: true });
    assert_eq!(people(&grown), json!([[key, "bench"]]));
    assert!(grown.node.select(&"alice".to_owned()).is_err());
}
