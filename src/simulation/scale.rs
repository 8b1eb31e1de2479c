//! How the cost of the network grows with the number of nodes, and how it withstands attackers (N4, N7).
//!
//! Each node runs the sync engine of `djdns serve`. Disks and signatures are left out: all nodes share one page,
//! whose states are computed once. A seed determines the overlay, the latencies and all choices.

use std::thread;

use serde::Serialize;

mod attacks;
mod figures;
mod network;
mod page;
#[cfg(test)]
mod tests;

pub use attacks::{Eclipse, Sybil, eclipse, sybil};
pub use figures::{Flood, Spread};
use network::{Network, STARTS};
use page::{HOSTS, Stage};

use crate::text::simulation::repeat_scale;

/// The smallest and the largest number of nodes (choice: the hosts with some others, and what 8 GB hold).
pub const NODES_MIN: usize = 20;
pub const NODES_MAX: usize = 20_000;
/// Time after the last start in which nodes find their peers, in ms (choice: several rounds of connecting).
const SETTLES: u64 = 600_000;
/// The longest time for a change to reach all nodes, in ms (choice).
const SPREADS: u64 = 3_600_000;
/// Time after that in which late announcements still arrive, in ms (choice).
const ECHOES: u64 = 30_000;
const HOUR: u64 = 3_600_000;
/// Keys of the attacker that surrounds a node, and honest nodes around it, at most (choice: more change nothing for it).
const ECLIPSE_KEYS: usize = 1000;
const ECLIPSE_NODES_MAX: usize = 1000;

/// The result of a run.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    pub nodes: usize,
    pub seed: u64,
    pub costs: Costs,
    pub eclipse: Eclipse,
    pub sybil: Sybil,
    /// The command that repeats the run.
    pub again: String,
}

/// The costs of the network for its nodes while all are honest.
#[derive(Clone, Debug, Serialize)]
pub struct Costs {
    /// Connections of a node: on average, and at most.
    pub connections: f64,
    pub connections_max: usize,
    /// A ballot of a participant, and the seal that makes it final.
    pub ballot: Spread,
    pub seal: Spread,
    /// An hour without changes, for each node on average.
    pub idle_messages: f64,
    pub idle_bytes: f64,
}

/// Runs the simulation. Its parts do not depend on each other, so each has a thread.
///
/// # Errors
/// The failure, as a sentence.
pub fn run(nodes: usize, seed: u64) -> Result<Report, String> {
    let (costs, eclipse, sybil) = thread::scope(|scope| {
        let costs = scope.spawn(|| costs(nodes, seed));
        let sybil = scope.spawn(|| sybil(nodes, seed));
        let eclipse = eclipse(nodes.min(ECLIPSE_NODES_MAX), ECLIPSE_KEYS, seed);
        (ended(costs.join()), eclipse, ended(sybil.join()))
    });
    Ok(Report {
        nodes,
        seed,
        costs: costs?,
        eclipse: eclipse?,
        sybil: sybil?,
        again: repeat_scale(nodes, seed),
    })
}

/// The result of a thread. Its panic goes on in this one.
fn ended<T>(joined: thread::Result<T>) -> T {
    joined.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Measures a network of honest nodes.
///
/// # Errors
/// The failure, as a sentence.
pub fn costs(nodes: usize, seed: u64) -> Result<Costs, String> {
    let mut network = Network::new(nodes, seed)?;
    network.start();
    network.run(STARTS + SETTLES);
    let links = network.nodes.iter().map(|node| node.links.len());
    let (all, connections_max) = (links.clone().sum::<usize>(), links.max().unwrap_or(0));
    let author = HOSTS + network.chance.below((nodes - HOSTS) as u64) as usize;
    let ballot = spread(&mut network, author, Stage::Voted)?;
    let seal = spread(&mut network, 0, Stage::Sealed)?;
    let before = figures::total(&network);
    network.run(network.now + HOUR);
    let after = figures::total(&network);
    let each = |before: u64, after: u64| (after - before) as f64 / nodes as f64;
    Ok(Costs {
        connections: all as f64 / nodes as f64,
        connections_max,
        ballot,
        seal,
        idle_messages: each(before.messages, after.messages),
        idle_bytes: each(before.sent, after.sent),
    })
}

/// Lets a change spread from a node to all others.
fn spread(network: &mut Network, from: usize, stage: Stage) -> Result<Spread, String> {
    let begin = network.now;
    network.change(from, stage);
    while network.now < begin + SPREADS && !figures::is_everywhere(network) {
        network.run(network.now + 1000);
    }
    network.run(network.now + ECHOES);
    if network.accused > 0 {
        return Err(format!("{} honest nodes were wrongly treated as dishonest", network.accused));
    }
    Ok(figures::of_change(network, from, begin))
}
