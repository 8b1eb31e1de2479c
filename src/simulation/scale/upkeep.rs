//! The traffic that the sync engine causes and does not send itself: keep-alives and discovery.
//!
//! The intervals are the daemon's. The sizes are IP packets in both directions, as captured in `benches/readers.py`.

use std::time::Duration;

use djdns_discovery::limits::*;
use djdns_network::limits::*;
use djdns_peers::limits::*;
use djdns_sync::SyncEngine;

use super::network::ScaleNetwork;

const KEEP_ALIVE_BYTES: u64 = 125;
/// One beacon to two broadcast addresses and one multicast group.
const BROADCAST_BYTES: u64 = 520;
const DHT_QUERY_BYTES: u64 = 450;
const ADDRESS_CHECK_BYTES: u64 = 190;
/// Two announcements, and three items in every third slot. Each takes a lookup and a store at the nearest nodes.
const DHT_QUERIES_PER_SLOT: u64 = 3 * 2 * DHT_BUCKET_SIZE as u64;

/// Adds the traffic of a span, in which connections and needs stay as they are now.
pub(crate) fn add_upkeep_traffic(network: &mut ScaleNetwork, span: Duration) {
    let every = |interval: Duration, bytes: u64| bytes * span.as_secs() / interval.as_secs();
    let relaxed: Vec<_> = network
        .nodes
        .iter()
        .map(|node| node.engine.as_ref().map_or_default(SyncEngine::slow_keepalive_peers))
        .collect();

    for n in 0..network.nodes.len() {
        let node = &network.nodes[n];
        let mut bytes = every(LAN_TELL_INTERVAL, BROADCAST_BYTES)
            + every(DHT_SLOT, DHT_QUERIES_PER_SLOT * DHT_QUERY_BYTES);

        if !node.is_settled() {
            bytes += every(ADDRESS_CHECK_INTERVAL, ADDRESS_CHECK_BYTES);
        }
        if !node.is_settled() && !node.is_reachable {
            bytes +=
                every(DOORBELL_POLL_INTERVAL, DOORBELL_NODES_PER_POLL as u64 * DHT_QUERY_BYTES);
        }
        for other in node.links.keys() {
            let is_relaxed = relaxed[n].contains(&network.nodes[*other].key)
                && relaxed[*other].contains(&node.key);
            bytes += every(
                NETWORK_KEEP_ALIVE + RELAXED_KEEP_ALIVE_EXTRA * u32::from(is_relaxed),
                KEEP_ALIVE_BYTES,
            );
        }
        network.nodes[n].upkeep += bytes;
    }
}
