//! A node whose inbound places are all taken by strangers still admits the nodes of its pages.

use std::{net::SocketAddr, sync::Arc};

use djdns_base::{id::Id, key::PublicKey};
use djdns_beacon::limits::PEERS_MAX;
use djdns_network::{ConnectionHandler, Misbehaviour, Network, Options, Peer};

use super::*;

/// A node that holds no page.
struct Stranger;

impl ConnectionHandler for Stranger {
    fn admits(&self, _: &PublicKey, _: SocketAddr) -> bool {
        true
    }

    fn joined(&self, _: &Peer) {}

    fn told(&self, _: &PublicKey, _: Vec<u8>) {}

    fn asked(&self, _: &Peer, _: Vec<u8>) -> Option<Vec<u8>> {
        None
    }

    fn misbehaved(&self, _: &PublicKey, _: Misbehaviour) {}
}

async fn stranger(n: usize, to: SocketAddr) -> Network {
    let key = SecretKey::from_seed(Id::hash(&[&n.to_be_bytes()]).as_bytes());
    let options = Options {
        key,
        listen: vec!["127.0.0.1:0".parse().unwrap()],
        sockets: Vec::new(),
        features: djdns_base::features::FeatureList::EMPTY,
        ticks: clock::ticks,
        bounds: Default::default(),
    };
    let network = Network::open(options, Arc::new(Stranger)).unwrap();
    // The last stranger may be refused before its call returns.
    let called = network.connect(&[to], None).await;
    assert!(called.is_ok() || n == PEERS_MAX, "{n}: {called:?}");
    network
}

/// N7 accepts: a node with a seat at a new address, while strangers hold all inbound places.
/// N7 refuses: one more stranger.
#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn a_host_gets_into_a_node_full_of_strangers() {
    let full = Node::start(&[]);
    let mut host = Node::start(&[&full.reached_at]);
    let page = host.founds("club", ZONE);
    for participant in ["demo:alice", "demo:bob"] {
        host.types(&["host", "club", "--as", participant]);
    }
    full.types(&["page", "join", "club", &page, "--replace"]);
    full.answers("www.club.", "192.0.2.80");
    let operation = host.proposes("club", &["set", "old", "A", "192.0.2.79"]);
    full.hears_of("club", &operation);
    host.end();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let address = full.reached_at.parse().unwrap();
    let strangers: Vec<Network> =
        (0..=PEERS_MAX).map(|n| runtime.block_on(stranger(n, address))).collect();
    let begun = clock::ticks();
    while !strangers[PEERS_MAX].peers().is_empty() {
        let waited = Duration::from_millis(clock::ticks() - begun);
        assert!(waited < PATIENCE, "the last stranger is not refused");
        clock::pause(Duration::from_millis(10));
    }
    // The full node does not know the new port, so the connection is an inbound one.
    host.reached_at = "127.0.0.1:0".to_owned();
    host.run(&[&full.reached_at]);
    host.changes("club", &["set", "new", "A", "192.0.2.81"]);
    full.answers("new.club.", "192.0.2.81");
    let connected = strangers.iter().filter(|stranger| !stranger.peers().is_empty());
    assert!(connected.count() >= PEERS_MAX - 1);
}
