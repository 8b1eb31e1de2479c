//! How the cost of the network grows with the number of nodes, and how it withstands attackers (N4, N7).
//!
//! Each node runs the sync engine of `djdns serve`. Disks and signatures are left out: all nodes share one page,
//! whose states are computed once. A seed determines the overlay, the latencies and all choices.

use std::{thread, time::Duration};

use djdns_base::util::sort::CompactSort;
use schemars::JsonSchema;
use serde::Serialize;

mod attacks;
mod figures;
mod network;
mod page;
#[cfg(test)]
mod tests;
mod upkeep;
mod votes;

pub use attacks::eclipse;
pub(crate) use attacks::{Eclipse, Sybil, sybil};
use djdns_api::text::simulation::scale_replay_command;
pub use figures::Spread;
use network::{START_WINDOW_MS, ScaleNetwork};
use page::{ChangeStage, HOST_COUNT};

/// The smallest and the largest number of nodes (choice: the hosts with some others, and what 8 GB hold).
pub const NODES_MIN: usize = 20;
pub const NODES_MAX: usize = 20_000;
/// Time after the last start in which nodes find their peers, in ms (choice: several rounds of connecting).
const SETTLE_TIME_MS: u64 = 600_000;
/// The longest time for a change to reach all nodes, in ms (choice).
const SPREAD_TIMEOUT_MS: u64 = 3_600_000;
/// Time after that in which late announcements still arrive, in ms (choice).
const LATE_ANNOUNCEMENT_TIME_MS: u64 = 30_000;
const HOUR: u64 = 3_600_000;
/// Keys of the attacker that surrounds a node, and honest nodes around it, at most (choice: more change nothing for it).
const ECLIPSE_KEYS: usize = 1000;
const ECLIPSE_NODES_MAX: usize = 1000;

/// The result of a run.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Report {
    pub nodes: usize,
    pub seed: u64,
    pub costs: Costs,
    pub eclipse: Eclipse,
    pub sybil: Sybil,
    /// The command that repeats the run.
    pub again: String,
    pub loads: LoadByNodeKind,
}

/// The costs of the network for its nodes while all are honest.
#[derive(Clone, Debug, Serialize, JsonSchema)]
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

/// All bytes of a node in both directions, with handshakes, keep-alives and discovery.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct NodeTrafficLoad {
    pub peers: u64,
    pub idle_bytes_per_day: u64,
    /// A proposal, a second ballot and the seal. The proposal counts as a ballot.
    pub change_bytes: u64,
}

/// The median load of each kind of node.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct LoadByNodeKind {
    pub reader: NodeTrafficLoad,
    pub reachable_reader: NodeTrafficLoad,
    pub host: NodeTrafficLoad,
}

/// Runs the simulation. Its parts do not depend on each other, so each has a thread.
///
/// # Errors
/// The failure, as a sentence.
pub fn run(nodes: usize, seed: u64) -> Result<Report, String> {
    let (costs, eclipse, sybil) = thread::scope(|scope| {
        let costs = scope.spawn(|| measure_costs(nodes, seed));
        let sybil = scope.spawn(|| sybil(nodes, seed));
        let eclipse = eclipse(nodes.min(ECLIPSE_NODES_MAX), ECLIPSE_KEYS, seed);
        (unwrap_thread_result(costs.join()), eclipse, unwrap_thread_result(sybil.join()))
    });
    let (costs, loads) = costs?;
    Ok(Report {
        nodes,
        seed,
        costs,
        eclipse: eclipse?,
        sybil: sybil?,
        again: scale_replay_command(nodes, seed),
        loads,
    })
}

/// The result of a thread. Its panic goes on in this one.
fn unwrap_thread_result<T>(joined: thread::Result<T>) -> T {
    joined.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Measures a network of honest nodes.
///
/// # Errors
/// The failure, as a sentence.
pub fn measure_costs(nodes: usize, seed: u64) -> Result<(Costs, LoadByNodeKind), String> {
    let mut network = ScaleNetwork::new(nodes, seed)?;
    network.put_readers_behind_routers();
    network.start_honest_nodes();
    network.run_until(START_WINDOW_MS + SETTLE_TIME_MS);
    let links = network.nodes.iter().map(|node| node.links.len());
    let all = links.clone().sum::<usize>();
    let connections_max = links.max().unwrap_or(0);
    let author = HOST_COUNT + network.chance.next_below((nodes - HOST_COUNT) as u64) as usize;
    let ballot = measure_change_spread(&mut network, author, ChangeStage::Voted)?;
    let ballot_bytes = last_change_bytes_per_node(&network);
    let seal = measure_change_spread(&mut network, 0, ChangeStage::Sealed)?;
    let seal_bytes = last_change_bytes_per_node(&network);

    let before = figures::total_traffic(&network);
    let idle_bytes = measure_idle_hour(&mut network);
    let after = figures::total_traffic(&network);
    let each = |before: u64, after: u64| (after - before) as f64 / nodes as f64;
    let costs = Costs {
        connections: all as f64 / nodes as f64,
        connections_max,
        ballot,
        seal,
        idle_messages: each(before.messages, after.messages),
        idle_bytes: each(before.sent, after.sent),
    };

    let load = |group: Vec<usize>| NodeTrafficLoad {
        peers: median(&group, |n| network.nodes[n].links.len() as u64),
        idle_bytes_per_day: median(&group, |n| 24 * idle_bytes[n]),
        change_bytes: median(&group, |n| 2 * ballot_bytes[n] + seal_bytes[n]),
    };
    let (reachable, behind_routers) =
        (HOST_COUNT..nodes).partition(|n| network.nodes[*n].is_reachable);
    Ok((
        costs,
        LoadByNodeKind {
            reader: load(behind_routers),
            reachable_reader: load(reachable),
            host: load((0..HOST_COUNT).collect()),
        },
    ))
}

/// The bytes of each node for the last change.
fn last_change_bytes_per_node(network: &ScaleNetwork) -> Vec<u64> {
    network.nodes.iter().map(|node| node.changes.sent + node.changes.received).collect()
}

/// Lets an hour pass. Returns the bytes of each node.
fn measure_idle_hour(network: &mut ScaleNetwork) -> Vec<u64> {
    const MINUTE: u64 = HOUR / 60;
    let bytes = |node: &network::ScaleNode| node.all.sent + node.all.received + node.upkeep;
    let before: Vec<u64> = network.nodes.iter().map(bytes).collect();

    for _ in 0..60 {
        network.run_until(network.now + MINUTE);
        upkeep::add_upkeep_traffic(network, Duration::from_millis(MINUTE));
    }
    network.nodes.iter().zip(before).map(|(node, before)| bytes(node) - before).collect()
}

fn median(nodes: &[usize], value: impl Fn(usize) -> u64) -> u64 {
    let mut values: Vec<u64> = nodes.iter().map(|n| value(*n)).collect();
    values.sort_compact();
    figures::percentile(&values, 50)
}

/// Lets a change spread from a node to all others.
fn measure_change_spread(
    network: &mut ScaleNetwork,
    from: usize,
    stage: ChangeStage,
) -> Result<Spread, String> {
    let begin = network.now;
    network.inject_change(from, stage);
    while network.now < begin + SPREAD_TIMEOUT_MS && !figures::has_change_reached_all(network) {
        network.run_until(network.now + 1000);
    }
    network.run_until(network.now + LATE_ANNOUNCEMENT_TIME_MS);
    if network.accused > 0 {
        return Err(format!("{} honest nodes were wrongly treated as dishonest", network.accused));
    }
    Ok(figures::compute_spread_figures(network, from, begin))
}
