//! Attackers with many keys: some surround one node, or most nodes withhold all news (N7).

use serde::Serialize;

use super::{
    figures,
    network::{Network, STARTS},
    page::{HOSTS, Stage},
};
use crate::{key::PublicKey, limits::PEERS_MAX, sync::How};

/// The attacker's keys in other networks, each in its own (choice: rented machines).
const ECLIPSE_SPREAD_KEYS: usize = 16;
/// How long the attacked node runs before its restart, how long it is off, and how long the attack goes on then,
/// in ms (choice).
const ECLIPSE_BEFORE: u64 = 1_800_000;
const ECLIPSE_OFF: u64 = 30_000;
const ECLIPSE_AFTER: u64 = 1_800_000;
/// How long honest nodes look for each other before the change, in ms (choice).
const SYBIL_BEFORE: u64 = 3 * 3_600_000;
/// Nodes of ten that withhold news.
const SYBILS_OF_TEN: usize = 9;
/// The longest time for a change to reach a surrounded node, and all honest ones, in ms (choice: a day; and an hour, which
/// 10,000 nodes take minutes to simulate).
const PATIENCE: u64 = 86_400_000;
const SYBIL_PATIENCE: u64 = 3_600_000;

/// One node that attackers surround, before and after it restarts.
#[derive(Clone, Debug, Serialize)]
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
#[derive(Clone, Debug, Serialize)]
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
    let mut network = Network::new(nodes, seed)?;
    let victim = nodes - 1;
    network.start();
    network.run(STARTS);
    for n in 0..keys {
        let [.., high, low] = (n as u32).to_be_bytes();
        network.add([198, 51, high, low], false)?;
    }
    for n in 0..ECLIPSE_SPREAD_KEYS {
        network.add([150, n as u8, 0, 1], false)?;
    }
    network.make_decoys(nodes);
    network.run(network.now + ECLIPSE_BEFORE);
    attack(&mut network, victim, nodes);
    network.run(network.now + ECLIPSE_BEFORE);
    network.restart(victim, ECLIPSE_OFF);
    network.run(network.now + ECLIPSE_OFF);
    attack(&mut network, victim, nodes);
    network.run(network.now + ECLIPSE_AFTER);
    let begin = network.now;
    let author = network.chance.below(victim as u64) as usize;
    network.change(author, Stage::Voted);
    while network.nodes[victim].arrival.is_none() && network.now < begin + PATIENCE {
        network.run(network.now + 1000);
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
fn attack(network: &mut Network, victim: usize, first: usize) {
    for attacker in first..network.nodes.len() {
        network.announce(attacker, victim, How::Dht);
        network.join(attacker, victim);
    }
}

/// Lets nine of ten nodes withhold a change.
///
/// # Errors
/// Why the network could not be made, as a sentence.
pub fn sybil(nodes: usize, seed: u64) -> Result<Sybil, String> {
    withhold(nodes, seed, SYBIL_BEFORE, Network::run)
}

/// [`sybil`] with a change after `before` ms. `run` advances the network to a time.
pub(super) fn withhold(
    nodes: usize,
    seed: u64,
    before: u64,
    run: impl Fn(&mut Network, u64),
) -> Result<Sybil, String> {
    let honest = (nodes / 10).max(2 * HOSTS);
    let withholding = honest * SYBILS_OF_TEN;
    let mut network = Network::new(honest, seed)?;
    for n in 0..withholding {
        let [.., high, low] = (n as u32).to_be_bytes();
        let group = network.chance.number().to_be_bytes();
        network.add([120 + group[0] % 60, group[1], high, low], false)?;
    }
    network.make_decoys(honest);
    // They take all inbound places before the honest nodes find each other.
    for n in 0..honest {
        for _ in 0..2 * PEERS_MAX {
            let from = honest + network.chance.below(withholding as u64) as usize;
            network.join(from, n);
        }
    }
    network.start();
    run(&mut network, STARTS + before);
    let begin = network.now;
    let author = network.chance.below(honest as u64) as usize;
    network.change(author, Stage::Voted);
    while network.now < begin + SYBIL_PATIENCE && !figures::is_everywhere(&network) {
        let end = network.now + 1000;
        run(&mut network, end);
    }
    let spread = figures::of_change(&network, author, begin);
    Ok(Sybil {
        honest,
        withholding,
        reached: spread.reached,
        seconds: spread.seconds,
        seconds_99: spread.seconds_99,
        seconds_last: spread.seconds_last,
    })
}
