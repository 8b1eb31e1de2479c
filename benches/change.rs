//! Measures the processor time of one ratified change by part: signatures, and the tally with the DNS view.
//!
//! ```sh
//! cargo bench --bench change                            # 10 / 10,000 / 1,000,000 names
//! ```
//! The cost must not depend on the number of names. A change is one submission of an operation and two
//! ballots, as the control socket receives it.

use std::{sync::Arc, time::Duration};

use arc_swap::ArcSwap;
use criterion::{BatchSize, Criterion};
use djdns_base::id::Id;
use djdns_dns::view::{PageMeta, View};
use djdns_governance::{Governance, statement::Statement};
use djdns_page::{
    Page,
    name::{Name, Owner},
    origin_version,
};

#[path = "../tests/support/people.rs"]
mod people;

const NAMES: [usize; 3] = [10, 10_000, 1_000_000];

/// Encoded submissions that change these names, each with an operation and two ballots.
fn changes(page: &Id, slots: std::ops::Range<u32>) -> Vec<Vec<Vec<u8>>> {
    let bench = Name::parse("bench.").expect("a name");
    let change = |slot: u32| {
        let owner = Owner::parse(&format!("n{:07}", slot % 10), &bench).expect("a name");
        let parent = origin_version(page, &owner);
        let statement =
            people::proposal(page, "alice", slot, &owner, parent, people::address(slot));
        let sequence = u64::from(slot) + 1;
        let ballot = |person| people::approval(page, person, sequence, &statement.id());
        let ballots = ["alice", "bob"].map(ballot);
        [&statement, &ballots[0], &ballots[1]].map(|s| s.bytes().to_vec()).to_vec()
    };
    slots.map(change).collect()
}

fn part_signatures(change: &[Vec<u8>]) -> Vec<Statement> {
    let admit = |bytes: &Vec<u8>| Statement::admit(bytes).expect("it was signed");
    change.iter().map(admit).collect()
}

fn part_governance(page: &mut Governance, statements: &[Statement]) -> Vec<Owner> {
    let mut copy = page.clone();
    let admit = |statement| copy.admit(statement).expect("it is admitted");
    let owners = statements.iter().flat_map(admit).collect();
    *page = copy;
    owners
}

fn part_view(view: &ArcSwap<View>, page: &Governance, owners: &[Owner]) {
    let values: Vec<_> = owners.iter().map(|owner| page.ratified(owner).0).collect();
    let rows = owners.iter().zip(&values).map(|(owner, sets)| (owner, sets, Some(300)));
    view.store(Arc::new(view.load().with_entries(&page.page().id(), rows)));
}

fn main() {
    let mut criterion = Criterion::default()
        .sample_size(20)
        .measurement_time(Duration::from_secs(3))
        .configure_from_args();
    for names in NAMES {
        let bench = Name::parse("bench.").expect("a name");
        let contents = (0..names).map(|n| {
            let owner = Owner::parse(&format!("n{n:07}"), &bench).expect("a name");
            (owner, people::address(n as u32))
        });
        let (page, _) = people::found("bench.", contents);
        measure_memory(&mut criterion, names, &page);
    }
    criterion.final_summary();
}

/// Measures all parts except the disk.
fn measure_memory(criterion: &mut Criterion, names: usize, page: &Page) {
    let changes = changes(&page.id(), 0..1);
    let statements = part_signatures(&changes[0]);
    let meta = PageMeta {
        name: page.name().clone(),
        id: page.id(),
        serial: 0,
        fresh: true,
        absence_ttl: u32::MAX,
    };
    let entries = page.entries().map(|entry| (entry.owner, entry.sets));
    let view = ArcSwap::from_pointee(View::new().with_page(meta, entries));
    let governance = Governance::new(page.clone());
    criterion.bench_function(&format!("{names} names: signatures"), |bencher| {
        bencher.iter(|| part_signatures(&changes[0]));
    });
    criterion.bench_function(&format!("{names} names: governance and view"), |bencher| {
        bencher.iter_batched(
            || governance.clone(),
            |mut governance| {
                let owners = part_governance(&mut governance, &statements);
                part_view(&view, &governance, &owners);
            },
            BatchSize::SmallInput,
        );
    });
}
