//! Attackers with many keys: some surround one node, or most nodes withhold all news (N7).

use djdns_base::key::PublicKey;
use djdns_beacon::{PeerSource, limits::PEERS_MAX};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    figures,
    network::{START_WINDOW_MS, ScaleNetwork},
    page::{ChangeStage, HOST_COUNT},
};

/// The attacker's keys in other networks, each in its own (choice: rented machines).
const ECLIPSE_SPREAD_KEYS: usize = 16;
/// How long the attacked node runs before its restart, how long it is off, and how long the attack goes on then,
/// in ms (choice).
const ECLIPSE_TIME_BEFORE_RESTART: u64 = 1_800_000;
const ECLIPSE_DOWNTIME: u64 = 30_000;
const ECLIPSE_TIME_AFTER_RESTART: u64 = 1_800_000;
/// How long honest nodes look for each other before the change, in ms (choice).
const SYBIL_WARMUP_MS: u64 = 3 * 3_600_000;
/// Nodes of ten that withhold news.
const SYBILS_OF_TEN: usize = 9;
/// The longest time for a change to reach a surrounded node, and all honest ones, in ms (choice: a day; and an hour, which
/// 10,000 nodes take minutes to simulate).
const ECLIPSE_SPREAD_TIMEOUT: u64 = 86_400_000;
const SYBIL_SPREAD_TIMEOUT: u64 = 3_600_000;

/// One node that attackers surround, before and after it restarts.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Eclipse {
    /// Keys of the attacker.
    pub attackers: usize,
    /// Peers that the node chose itself: all, and honest ones.
    pub outbound: usize,
    pub outbound_honest: usize,
    /// Peers that connected to it: all, and honest ones.
    pub inbound: usize,
    pub inbound_honest: usize,
    /// Nodes in its address book: all, and honest ones.
    pub known: usize,
    pub known_honest: usize,
    /// Seconds until a change of another node reaches it. None: not within a day.
    pub seconds: Option<f64>,
}

/// A network in which nine of ten nodes withhold all news.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Sybil {
    pub honest: usize,
    pub withholding: usize,
    /// Honest nodes that a change reached within an hour.
    pub reached: usize,
    /// Seconds until half of the honest nodes have it, 99 % of them, and all that it reached.
    pub seconds: f64,
    pub seconds_99: f64,
    pub seconds_last: f64,
}

/// Attacks the last of the honest nodes, with this number of keys in one network and some in others.
///
/// # Errors
/// Why the network could not be made, as a sentence.
pub fn eclipse(nodes: usize, keys: usize, seed: u64) -> Result<Eclipse, String> {
    let mut network = ScaleNetwork::new(nodes, seed)?;
    let victim = nodes - 1;
    network.start_honest_nodes();
    network.run_until(START_WINDOW_MS);
    for n in 0..keys {
        let [.., high, low] = (n as u32).to_be_bytes();
        network.add_node([198, 51, high, low], false)?;
    }
    for n in 0..ECLIPSE_SPREAD_KEYS {
        network.add_node([150, n as u8, 0, 1], false)?;
    }
    network.make_decoy_beacon_lists(nodes);
    network.run_until(network.now + ECLIPSE_TIME_BEFORE_RESTART);
    surround_node(&mut network, victim, nodes);
    network.run_until(network.now + ECLIPSE_TIME_BEFORE_RESTART);
    network.restart_node(victim, ECLIPSE_DOWNTIME);
    network.run_until(network.now + ECLIPSE_DOWNTIME);
    surround_node(&mut network, victim, nodes);
    network.run_until(network.now + ECLIPSE_TIME_AFTER_RESTART);
    let begin = network.now;
    let author = network.chance.next_below(victim as u64) as usize;
    network.inject_change(author, ChangeStage::Voted);
    while network.nodes[victim].arrival.is_none() && network.now < begin + ECLIPSE_SPREAD_TIMEOUT {
        network.run_until(network.now + 1000);
    }
    let node = &network.nodes[victim];
    let links = |is_outbound: bool, most: usize| {
        let links = node
            .links
            .iter()
            .filter(|(other, outbound)| **outbound == is_outbound && **other < most);
        links.count()
    };
    let honest = |key: &PublicKey| network.nodes[..nodes].iter().any(|node| node.key == *key);
    let book = node.engine.iter().flat_map(|engine| engine.book().nodes());
    let book: Vec<&PublicKey> = book.map(|(key, _)| key).collect();
    Ok(Eclipse {
        attackers: keys + ECLIPSE_SPREAD_KEYS,
        outbound: links(true, usize::MAX),
        outbound_honest: links(true, nodes),
        inbound: links(false, usize::MAX),
        inbound_honest: links(false, nodes),
        known: book.len(),
        known_honest: book.into_iter().filter(|key| honest(key)).count(),
        seconds: node.arrival.map(|arrival| (arrival.at - begin) as f64 / 1000.0),
    })
}

/// Every attacker connects to the node and makes itself known by each method that it can influence.
fn surround_node(network: &mut ScaleNetwork, victim: usize, first: usize) {
    for attacker in first..network.nodes.len() {
        network.deliver_beacon(attacker, victim, PeerSource::Dht);
        network.connect_nodes(attacker, victim);
    }
}

/// Lets nine of ten nodes withhold a change.
///
/// # Errors
/// Why the network could not be made, as a sentence.
pub(crate) fn sybil(nodes: usize, seed: u64) -> Result<Sybil, String> {
    run_withholding_attack(nodes, seed, SYBIL_WARMUP_MS, ScaleNetwork::run_until)
}

/// [`sybil`] with a change after `before` ms. `run` advances the network to a time.
pub(super) fn run_withholding_attack(
    nodes: usize,
    seed: u64,
    before: u64,
    run: impl Fn(&mut ScaleNetwork, u64),
) -> Result<Sybil, String> {
    let honest = (nodes / 10).max(2 * HOST_COUNT);
    let withholding = honest * SYBILS_OF_TEN;
    let mut network = ScaleNetwork::new(honest, seed)?;
    for n in 0..withholding {
        let [.., high, low] = (n as u32).to_be_bytes();
        let group = network.chance.next_u64().to_be_bytes();
        network.add_node([120 + group[0] % 60, group[1], high, low], false)?;
    }
    network.make_decoy_beacon_lists(honest);
    // They take all inbound places before the honest nodes find each other.
    for n in 0..honest {
        for _ in 0..2 * PEERS_MAX {
            let from = honest + network.chance.next_below(withholding as u64) as usize;
            network.connect_nodes(from, n);
        }
    }
    network.start_honest_nodes();
    run(&mut network, START_WINDOW_MS + before);
    let begin = network.now;
    let author = network.chance.next_below(honest as u64) as usize;
    network.inject_change(author, ChangeStage::Voted);
    while network.now < begin + SYBIL_SPREAD_TIMEOUT && !figures::has_change_reached_all(&network) {
        let end = network.now + 1000;
        run(&mut network, end);
    }
    let spread = figures::compute_spread_figures(&network, author, begin);
    Ok(Sybil {
        honest,
        withholding,
        reached: spread.reached,
        seconds: spread.seconds,
        seconds_99: spread.seconds_99,
        seconds_last: spread.seconds_last,
    })
}
