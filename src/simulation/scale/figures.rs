//! The figures of a change that has spread, and those of plain flooding over the same connections.

use std::{cmp::Reverse, collections::BinaryHeap};

use djdns_base::util::sort::CompactSort;
use schemars::JsonSchema;
use serde::Serialize;

use super::network::{ChangeArrival, NodeTraffic, ScaleNetwork, ScaleNode, size_on_wire};

/// How a change reached the nodes.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Spread {
    /// Nodes that have it.
    pub reached: usize,
    /// Nodes on the way to a node: the median, and the most.
    pub hops: u32,
    pub hops_max: u32,
    /// Seconds until half of the nodes have it, 99 % of them, and all.
    pub seconds: f64,
    pub seconds_99: f64,
    pub seconds_last: f64,
    /// Bytes that a node sends, with packet headers: on average, and at most.
    pub bytes: f64,
    pub bytes_max: u64,
    /// Announcements for each node of what it has already.
    pub announced_again: f64,
    /// Copies of the change that reached nodes which had it.
    pub received_again: u64,
    pub flooding: Flood,
}

/// Plain flooding: each node sends the whole change to all its neighbours, except the one that sent it first.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Flood {
    pub seconds_last: f64,
    pub bytes: f64,
    pub received_again: u64,
}

/// The traffic of all nodes.
pub(crate) fn total_traffic(network: &ScaleNetwork) -> NodeTraffic {
    let mut total = NodeTraffic::default();
    for node in &network.nodes {
        total.messages += node.all.messages;
        total.sent += node.all.sent;
        total.received += node.all.received;
    }
    total
}

/// Whether all honest nodes have the change that spreads.
pub(crate) fn has_change_reached_all(network: &ScaleNetwork) -> bool {
    let mut honest = network.nodes.iter().filter(|node| node.engine.is_some());
    honest.all(|node| node.replica.stage() >= network.spreading)
}

/// The figures of a change that began at `begin`, in ms, at one node.
pub(crate) fn compute_spread_figures(network: &ScaleNetwork, from: usize, begin: u64) -> Spread {
    let honest = network.nodes.iter().filter(|node| node.engine.is_some());
    let count = honest.clone().count().max(1) as f64;
    let arrivals: Vec<ChangeArrival> = honest.clone().filter_map(|node| node.arrival).collect();
    let mut hops: Vec<u32> = arrivals.iter().map(|arrival| arrival.hops).collect();
    let mut times: Vec<u64> = arrivals.iter().map(|arrival| arrival.at - begin).collect();
    hops.sort_compact();
    times.sort_compact();
    let seconds = |share| percentile(&times, share) as f64 / 1000.0;
    let sent = honest.clone().map(|node| node.changes.sent);
    let sum = |of: fn(&ScaleNode) -> u64| honest.clone().map(of).sum::<u64>();
    Spread {
        reached: arrivals.len(),
        hops: percentile(&hops, 50),
        hops_max: percentile(&hops, 100),
        seconds: seconds(50),
        seconds_99: seconds(99),
        seconds_last: seconds(100),
        bytes: sent.clone().sum::<u64>() as f64 / count,
        bytes_max: sent.max().unwrap_or(0),
        announced_again: sum(|node| node.repeated) as f64 / count,
        received_again: sum(|node| node.replica.duplicate_count()),
        flooding: simulate_flooding(network, from),
    }
}

/// The element below which this percentage of a sorted list lies.
pub(crate) fn percentile<T: Copy + Default>(sorted: &[T], percent: usize) -> T {
    let at = (sorted.len() * percent).div_ceil(100).saturating_sub(1);
    sorted.get(at).copied().unwrap_or_default()
}

/// Floods the change over the connections as they are.
fn simulate_flooding(network: &ScaleNetwork, from: usize) -> Flood {
    let mut arrived: Vec<Option<u64>> = vec![None; network.nodes.len()];
    let mut queue = BinaryHeap::from([Reverse((0, from))]);
    let mut copies = 0;
    let mut last = 0;
    while let Some(Reverse((at, n))) = queue.pop() {
        if arrived[n].is_some() {
            continue;
        }
        (arrived[n], last) = (Some(at), at);
        let others = network.nodes[n].links.len() as u64;
        copies += others - u64::from(n != from);
        let sent = network.nodes[n].links.keys();
        queue.extend(sent.map(|to| Reverse((at + network.latency(n, *to), *to))));
    }
    let reached = arrived.iter().flatten().count() as u64;
    let bytes = size_on_wire(network.page.change_bytes(network.spreading) as usize);
    Flood {
        seconds_last: last as f64 / 1000.0,
        bytes: (copies * bytes) as f64 / network.nodes.len().max(1) as f64,
        received_again: copies.saturating_sub(reached.saturating_sub(1)),
    }
}
