//! Plays many random stories side by side.

use std::{
    panic::catch_unwind,
    sync::atomic::{AtomicU64, Ordering},
    thread,
};

use crate::support::random::Random;

/// Plays the seeds that `DJDNS_SEED` and `DJDNS_SEEDS` choose, so many at a time on each core.
pub fn play_seeds(default_count: u64, per_core: usize, play_story: fn(u64)) {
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

            let result = catch_unwind(|| play_story(seed));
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
