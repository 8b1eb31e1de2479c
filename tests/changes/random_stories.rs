//! Members, a requester and a job change names at random. In the end the records have to agree with the model.

mod actions;
mod bundles;
mod daemons;
mod machines;
mod model;
mod old_commands;
mod story;

use std::{
    panic::catch_unwind,
    sync::atomic::{AtomicU64, Ordering},
    thread,
};

use self::{bundles::Bundles, daemons::Daemons, machines::Machines, story::Story};
use crate::support::random::Random;

/// Plays the seeds that `DJDNS_SEED` and `DJDNS_SEEDS` choose, so many at a time on each core.
fn play_seeds<M: Machines + 'static>(default_count: u64, per_core: usize) {
    let first = Random::seed(1);
    let count = std::env::var("DJDNS_SEEDS").map_or(default_count, |count| count.parse().unwrap());
    let next = AtomicU64::new(first);

    let play = || {
        let mut failed = Vec::new();
        loop {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            if seed >= first + count {
                return failed;
            }

            let result = catch_unwind(|| {
                let mut story = Story::new::<M>(seed);
                story.play();
                story.finish();
            });
            if result.is_err() {
                println!("# That was DJDNS_SEED={seed} DJDNS_SEEDS=1\n");
                failed.push(seed);
            }
        }
    };

    let cores = thread::available_parallelism().map_or(1, usize::from);
    let mut failed = Vec::new();
    thread::scope(|scope| {
        let threads: Vec<_> = (0..cores * per_core).map(|_| scope.spawn(play)).collect();
        failed.extend(threads.into_iter().flat_map(|thread| thread.join().unwrap()));
    });
    failed.sort_unstable();
    assert!(failed.is_empty(), "these seeds failed: {failed:?}");
}

#[test]
fn an_a_and_then_an_aaaa_record_both_arrive() {
    let mut story = Story::new::<Bundles>(0);
    story.set_record(0, "www", "A");
    story.set_record(0, "www", "AAAA");
    story.finish();
}

#[test]
fn each_fate_is_known_without_daemons() {
    play_seeds::<Bundles>(4, 1);
}

/// These stories mostly wait for timers, so several share a core.
#[test]
#[ignore = "runs many daemons: tests/run slow"]
fn each_fate_is_known_with_daemons() {
    play_seeds::<Daemons>(4, 2);
}
