//! `kill -9` at any moment: under load, at a start, and at the first start.

#![expect(clippy::disallowed_methods, reason = "a kill comes at a moment, not at an event")]

use std::{sync::mpsc, thread, time::Duration};

use djdns_api::control::calls::ListPages;
use djdns_base::id::Id;
use djdns_page::name::Name;

use super::load::{Founder, Moderator, Worker};
use crate::support::daemon::{Daemon, Home};

/// Kills for each data directory. The moderators have slots for more.
const KILLS: u64 = 50;
/// Data directories with `DJDNS_FULL=1`.
const FULL_WORLDS: u64 = 10;

#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn acknowledged_changes_survive_fifty_kills() {
    let is_full = std::env::var_os("DJDNS_FULL").is_some();
    for world in 0..if is_full { FULL_WORLDS } else { 1 } {
        fifty_kills(world);
    }
}

fn fifty_kills(world: u64) {
    let home = Home::new();
    let pages = pages(&home.start());
    let mut workers: Vec<Box<dyn Worker>> = vec![
        Box::new(Moderator::new(pages.clone(), ["alice", "bob"])),
        Box::new(Moderator::new(pages, ["carol", "dave"])),
        Box::new(Founder::new()),
    ];
    let mut acknowledged = 0;
    for kill in 0..KILLS {
        let chance = chance(world, kill);
        if kill % 4 == 3 {
            start_and_kill(&home, Duration::from_micros(chance % 20_000));
        }
        let daemon = home.start();
        workers.iter_mut().for_each(|worker| worker.check(&daemon));
        let (count, delay) = (1 + chance % 24, Duration::from_micros(chance >> 8 & 0x7ff));
        acknowledged += kill_under_load(daemon, &mut workers, count as usize, delay);
    }
    let daemon = home.start();
    workers.iter_mut().for_each(|worker| worker.check(&daemon));
    println!("{KILLS} kills, {acknowledged} acknowledgements, nothing missing");
    assert!(acknowledged as u64 > KILLS);
}

/// Lets all workers run until `count` changes are acknowledged, waits for `delay`, and kills the daemon.
/// Returns the number of acknowledged changes.
fn kill_under_load(
    daemon: Daemon,
    workers: &mut [Box<dyn Worker>],
    count: usize,
    delay: Duration,
) -> usize {
    let (done, acknowledgements) = mpsc::channel();
    thread::scope(|scope| {
        for worker in workers {
            let (mut client, done) = (daemon.client(), done.clone());
            scope.spawn(move || {
                while let Ok(count @ 1..) = worker.work(&mut client) {
                    let _ = done.send(count);
                }
            });
        }
        drop(done);
        let mut heard = 0;
        while heard < count {
            heard += acknowledgements.recv().expect("a worker runs");
        }
        // The delay moves the kill away from the moment right after an acknowledgement.
        thread::sleep(delay);
        daemon.kill();
        heard + acknowledgements.iter().sum::<usize>()
    })
}

fn start_and_kill(home: &Home, delay: Duration) {
    let mut child = home.serve().spawn().expect("the program starts");
    thread::sleep(delay);
    child.kill().expect("it is not waited for yet");
    child.wait().expect("it has ended");
}

#[test]
fn a_killed_first_start_is_finished_by_the_next() {
    for moment in 0..24u64 {
        let home = Home::new();
        start_and_kill(&home, Duration::from_micros(moment * 1000));
        let daemon = home.start();
        let found = daemon.resolver().addresses("brickwindows.ff.ct.");
        assert_eq!(found.len(), 2, "killed after {moment} ms: {found:?} {:?}", daemon.said);
        assert_eq!(pages(&daemon).len(), 4, "killed after {moment} ms");
    }
}

/// The demonstration's root and the pages that it links.
fn pages(daemon: &Daemon) -> Vec<(Name, Id)> {
    let pages = daemon.call(&ListPages).expect("it lists its pages");
    pages.into_iter().filter(|page| page.linked).map(|page| (page.name, page.page_id)).collect()
}

/// A pseudo-random number that is the same on every run (splitmix64).
fn chance(world: u64, n: u64) -> u64 {
    let mut x = (world << 32 | n).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    x = (x ^ x >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    x = (x ^ x >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    x ^ x >> 31
}
