//! The released reports about peers.

use crate::{
    api::{
        peers::{PeerList, PeerSummary},
        report::peers::{Neighbourhood, Peers},
    },
    util::plural::to_strings,
};

pub(crate) fn list(
    PeerList { node, beacon, network, peers, known, liars, problems }: PeerList,
) -> Peers {
    Peers {
        node: node.to_string(),
        beacon,
        listening: to_strings(&network.listening),
        router: network.router.map(|router| router.to_string()),
        finds_peers: network.is_on_lan,
        dht: network.dht.map(|dht| dht.to_string()),
        peers,
        known,
        liars,
        remarks: to_strings(&problems),
    }
}

pub(super) fn neighbourhood(summary: &PeerSummary, troubles: Vec<String>) -> Neighbourhood {
    Neighbourhood {
        listening: to_strings(&summary.network.listening),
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
