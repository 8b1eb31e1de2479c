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
    path::Path,
    sync::{Arc, atomic::Ordering::Relaxed},
};

use serde_json::{Value, json};

use djdns::{
    control::request::{Answer, Request},
    id::Id,
    node::env::Environment,
    page::name::Name,
    store::{disk::RealDisk, fake::FakeDisk},
    sync::{self, Input, LookupTerms, Moment, Output, SyncEngine},
};
use support::{
    daemon::{Home, program},
    grown::{Grown, author},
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
    Grown::open(Arc::new(FakeDisk::new()), Path::new("/data"), 1_795_132_800)
}

fn ask(grown: &Grown, request: Request) -> Answer {
    djdns::daemon::session(&grown.node).handle(request, &mut |_, _, _| {}).unwrap()
}

/// An excerpt of the page `bench.`, as commands request it.
fn excerpt(grown: &Grown, subject: &Value) -> Value {
    let of =
        json!({"page": "bench", "find": "", "names": 0, "participants": 0, "subject": subject});
    let answer = ask(grown, serde_json::from_value(json!({ "Excerpt": of })).unwrap());
    serde_json::to_value(answer).unwrap()["Excerpt"].take()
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
                    Output::Tell { notice, .. } => {
                        inputs.push_back((1 - n, Input::Told { peer, notice }));
                    }
                    Output::Ask { ask, request, .. } => {
                        let from = ([127, 0, 0, 1], 1).into();
                        let answer = sync::answer(&peer, from, &request, there, &handed).unwrap();
                        inputs.push_back((n, Input::Answered { ask, answer: Ok(answer) }));
                    }
                    _ => {}
                }
            }
        }
        let seal = |n: usize| self.nodes[n].node.page(&self.page).map(|page| page.page().seal());
        assert_eq!(seal(0), seal(1));
    }

    /// The requests of `djdns propose`, the seal, and the sync with the peer.
    fn change(&mut self, n: u32) -> [u64; 2] {
        let (host, page) = (&self.nodes[0], "bench".to_owned());
        let [operation, ballot] = host.change(&self.page, n);
        let before = cost(host, || {
            let (author, owners) = (author().public().raw(), Vec::new());
            ask(host, Request::Draft { page: page.clone(), author, owners, slots: 1 });
            host.clock.fetch_add(1, Relaxed);
            ask(host, submission(&[&operation, &ballot]));
            ask(host, Request::Proposal { page, prefix: operation.id().to_string() });
            assert_eq!(excerpt(host, &json!("People"))["people"][0][1], "bench");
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
            change[0].id().to_string()
        });
        let history = |diff: bool| {
            let subject = json!({"History": {"count": 30, "diff": diff}});
            let events = &excerpt(&grown, &subject)["history"]["events"];
            assert_eq!(events[2]["id"], last.as_str());
            assert_eq!(events[2]["diff"].as_array().map(Vec::len), diff.then_some(2));
        };
        let (page, prefix) = ("bench".to_owned(), undone[..12].to_owned());
        let shown = Request::Proposal { page: page.clone(), prefix: prefix.clone() };
        [
            cost(&grown, || history(false)),
            cost(&grown, || history(true)),
            cost(&grown, || drop(ask(&grown, shown))),
            cost(&grown, || drop(ask(&grown, Request::Effect { page, prefix, after: 0 }))),
        ]
    };
    let (small, large) = (costs(300), costs(1200));
    for (n, what) in ["history", "history --diff", "proposal", "revert"].iter().enumerate() {
        assert_same(what, small[n], large[n]);
    }
}

/// All events, newest first, from the requests that read the whole log.
fn whole_history(grown: &Grown, diff: bool) -> Value {
    let page = "bench".to_owned();
    let request =
        if diff { Request::HistoryDiff { page, after: 0 } } else { Request::History { page } };
    match ask(grown, request) {
        Answer::History(events) => json!(events),
        Answer::HistoryDiff { events, more: false } => json!(Vec::from_iter(events.iter().rev())),
        other => panic!("{other:?}"),
    }
}

/// Parts of any size add up to the whole history, also while the page changes.
fn check_parts(grown: &Grown, meanwhile: &dyn Fn(u32)) {
    for (count, diff) in [(1, false), (7, true), (50, false), (100_000, true)] {
        let (whole, mut events, mut from) = (whole_history(grown, diff), Vec::new(), Value::Null);
        for n in 0.. {
            let subject = json!({"History": {"from": from, "count": count, "diff": diff}});
            let mut part = excerpt(grown, &subject)["history"].take();
            events.append(part["events"].as_array_mut().unwrap());
            from = part["next"].take();
            if from.is_null() {
                break;
            }
            (n == 0).then(|| meanwhile(count));
        }
        assert!(json!(events) == whole, "parts of {count} events");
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
    let grown = Grown::open(Arc::new(RealDisk), &home.data_dir(), Environment::real().now() - 600);
    grown.grow(1, seals);
    let whole = [false, true].map(|diff| whole_history(&grown, diff));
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
    let events = |arguments: &[&str]| serde_json::from_str::<Value>(&run(arguments)).unwrap();
    let without_daemon = run(&[]);
    let _daemon = home.start();
    assert!(events(&["--json"]) == whole[0] && events(&["--json", "--diff"]) == whole[1]);
    for limit in [0, 1, 201] {
        let newest = &whole[0].as_array().unwrap()[..limit];
        assert!(events(&["--json", "--limit", &limit.to_string()]) == json!(newest), "{limit}");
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
    let people = || excerpt(&grown, &json!("People"))["people"].take();
    assert_eq!(people(), json!([[key, "bench"]]));
    grown.found("alice", &author(), 1);
    assert_eq!(people(), json!([[key, "alice"]]));
    ask(&grown, Request::Forget { page: "alice".to_owned(), untrust: true });
    assert_eq!(people(), json!([[key, "bench"]]));
    assert!(grown.node.select(&"alice".to_owned()).is_err());
}
