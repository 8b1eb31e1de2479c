//! The JSON of `peers`.

use std::net::SocketAddr;

use djdns_api::{
    peers::PeerList,
    report::{
        connections::ConnectionsReport,
        peers::{Liar, Peer},
    },
};
use djdns_base::{key::PublicKey, util::plural::to_strings};
use djdns_client::Result;
use schemars::JsonSchema;
use serde::Serialize;

use crate::output::print_json;

#[derive(Serialize, JsonSchema)]
pub(crate) struct PeersJson<'r> {
    node: PublicKey,
    beacon: Option<&'r str>,
    listening: &'r [SocketAddr],
    router: Option<String>,
    /// Whether nodes on this network find each other.
    finds_peers: bool,
    dht: Option<String>,
    peers: &'r [Peer],
    known: usize,
    liars: &'r [Liar],
    remarks: Vec<String>,
    #[serde(flatten)]
    connections: Option<&'r ConnectionsReport>,
}

pub(crate) fn print(list: &PeerList, connections: Option<&ConnectionsReport>) -> Result<()> {
    print_json(&PeersJson {
        node: list.node,
        beacon: list.beacon.as_deref(),
        listening: &list.network.listening,
        router: list.network.router.as_ref().map(ToString::to_string),
        finds_peers: list.network.is_on_lan,
        dht: list.network.dht.as_ref().map(ToString::to_string),
        peers: &list.peers,
        known: list.known,
        liars: &list.liars,
        remarks: to_strings(&list.problems),
        connections,
    })
}
