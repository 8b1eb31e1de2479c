//! The released reports about peers.

use crate::{
    api::{
        peers::{NetworkState, PeerList, PeerSummary},
        report::{
            connections::{Connections, Reachability, Route},
            peers::{Neighbourhood, Peers},
        },
    },
    util::plural::texts,
};

pub fn list(PeerList { node, beacon, network, peers, known, liars, problems }: PeerList) -> Peers {
    Peers {
        node: node.to_string(),
        beacon,
        listening: texts(&network.listening),
        router: network.router.map(|router| router.to_string()),
        finds_peers: network.is_on_lan,
        dht: network.dht.map(|dht| dht.to_string()),
        peers,
        known,
        liars,
        remarks: texts(&problems),
    }
}

pub(super) fn neighbourhood(summary: &PeerSummary, troubles: Vec<String>) -> Neighbourhood {
    Neighbourhood {
        listening: texts(&summary.network.listening),
        router: summary.router(),
        connected: summary.connected,
        pages: summary.pages,
        pages_in_step: summary.pages_in_step,
        words: summary.line(),
        troubles,
        dht: summary.dht(),
        strangers: summary.seen_by_strangers(),
    }
}

pub fn connections(network: &NetworkState, routes: Vec<Route>) -> Connections {
    let outside = network.reachability;
    let address = outside.address.map(|address| address.to_string());
    let reachability =
        Reachability { address, reachable: outside.is_reachable, words: outside.to_string() };
    Connections { reachability, in_dht: network.is_in_dht(), routes }
}
