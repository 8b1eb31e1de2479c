//! Measures the counting of lent power on pages of 3,000, 30,000 and 300,000 participants.
//!
//! ```sh
//! cargo bench --bench flow
//! ```
//! A third of the participants lend. A full count must be linear in their number. Another ballot or presence
//! must cost only what it affects, apart from the depth of the trees. Each iteration uses a copy that shares
//! its data with the original, as a page does for each new statement.

use std::{hint::black_box, sync::Arc, time::Duration};

use criterion::{BatchSize, BenchmarkId, Criterion, Throughput};
use djdns_governance::{
    ballot::Choice,
    lending::{Flow, Lending, Row, Rows},
};

const PARTICIPANTS: [u32; 3] = [3_000, 30_000, 300_000];

/// The delegates of the third that lends. Participants at lower positions lend, the others vote.
#[derive(Clone, Copy, Debug)]
enum Shape {
    /// Chains of five, the last of whom lends to a voter.
    Chains,
    /// Rings of three: 60 % to the next one, 40 % to a voter.
    Cycles,
    /// Everything to two of ten voters, 70 % and 30 %.
    Popular,
    /// Sixteen arbitrary delegates each. A change spreads until its shares are below one unit, which is the
    /// worst case.
    Web,
}

fn main() {
    let mut criterion = Criterion::default()
        .sample_size(20)
        .warm_up_time(Duration::from_millis(500))
        .measurement_time(Duration::from_secs(1))
        .configure_from_args();
    for shape in [Shape::Chains, Shape::Cycles, Shape::Popular, Shape::Web] {
        for participants in PARTICIPANTS {
            measure(&mut criterion, shape, participants);
        }
    }
    criterion.final_summary();
}

fn measure(criterion: &mut Criterion, shape: Shape, participants: u32) {
    let page = Page::new(shape, participants);
    let id = |what| BenchmarkId::new(format!("{shape:?} {what}"), participants);
    let mut group = criterion.benchmark_group("flow");
    group.throughput(Throughput::Elements(participants.into()));
    group.bench_function(id("count everything"), |bencher| {
        bencher.iter(|| {
            let lending = page.lending();
            let flow = page.flow(&lending);
            black_box((lending, flow))
        });
    });
    group.throughput(Throughput::Elements(1));
    let lending = page.lending();
    let flow = page.flow(&lending);
    let mut turn = 0;
    let mut next = || {
        turn += 1;
        (turn, flow.clone(), lending.clone())
    };
    group.bench_function(id("ballot of one who does not lend"), |bencher| {
        bencher.iter_batched(
            &mut next,
            |(turn, mut flow, lending)| {
                flow.cast(&lending, page.voter(turn), Some(Choice::Reject));
                (flow, lending)
            },
            BatchSize::SmallInput,
        );
    });
    group.bench_function(id("ballot of one who lends"), |bencher| {
        bencher.iter_batched(
            &mut next,
            |(turn, mut flow, lending)| {
                flow.cast(&lending, page.lender(turn), Some(Choice::Reject));
                (flow, lending)
            },
            BatchSize::SmallInput,
        );
    });
    group.bench_function(id("presence"), |bencher| {
        bencher.iter_batched(
            &mut next,
            |(turn, mut flow, mut lending)| {
                let rows = page.rows(page.lender(turn + 1));
                let change = lending.set_rows(page.lender(turn), Some(rows));
                flow.follow(&lending, &change);
                (flow, lending)
            },
            BatchSize::SmallInput,
        );
    });
    group.finish();
}

struct Page {
    shape: Shape,
    powers: Arc<[u32]>,
}

impl Page {
    fn new(shape: Shape, participants: u32) -> Page {
        Page { shape, powers: vec![1; participants as usize].into() }
    }

    fn participants(&self) -> u32 {
        self.powers.len() as u32
    }

    fn lenders(&self) -> u32 {
        self.participants() / 3
    }

    /// A lender, another one at each turn.
    fn lender(&self, turn: u32) -> u32 {
        scattered(turn) % self.lenders()
    }

    /// A participant that does not lend.
    fn voter(&self, turn: u32) -> u32 {
        self.lenders() + scattered(turn) % (self.participants() - self.lenders())
    }

    fn rows(&self, who: u32) -> Rows {
        let rows: Vec<(u32, u16)> = match self.shape {
            Shape::Chains if who % 5 < 4 && who + 1 < self.lenders() => vec![(who + 1, 10_000)],
            Shape::Chains => vec![(self.voter(who), 10_000)],
            Shape::Cycles => {
                let ring = who - who % 3;
                vec![(ring + (who + 1 - ring) % 3, 6000), (self.voter(who), 4000)]
            }
            Shape::Popular => {
                let popular = |n: u32| self.lenders() + n % 10;
                vec![(popular(who), 7000), (popular(who / 10 + 5), 3000)]
            }
            Shape::Web => (0..16)
                .map(|n| (scattered(who.wrapping_mul(16) + n) % self.participants(), 625))
                .collect(),
        };
        Rows::new(rows.into_iter().map(|(to, bp)| Row { to: Some(to), bp })).expect("it is whole")
    }

    fn lending(&self) -> Lending {
        let rows = (0..self.lenders()).map(|who| (who, self.rows(who)));
        Lending::from_rows(self.powers.clone(), rows)
    }

    /// An operation that all voters approved.
    fn flow(&self, lending: &Lending) -> Flow {
        let casts = (self.lenders()..self.participants()).map(|who| (who, Choice::Approve));
        Flow::count(lending, casts)
    }
}

/// A deterministic number without visible order (the finalizer of MurmurHash3).
fn scattered(n: u32) -> u32 {
    let n = (n ^ (n >> 16)).wrapping_mul(0x85eb_ca6b);
    let n = (n ^ (n >> 13)).wrapping_mul(0xc2b2_ae35);
    n ^ (n >> 16)
}
