//! Shows the network to the engine's dialling, resolves the host names that it asks for, and carries its reports (N19).

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use djdns_base::{key::PublicKey, time::Tick};
use djdns_beacon::PeerSource;
use djdns_page::{codec, name::Name};
use djdns_sync::{
    Input, NetworkFacts, SourceReport, SyncEngine,
    limits::{ASK_PATIENCE, NETWORK_SILENT, UNTOLD_AGAIN},
};
use tokio::time::sleep;

use super::{PeersContext, web};

/// The shortest pause between observations, after an event (choice).
const OBSERVATION_PAUSE_MIN: Duration = Duration::from_millis(250);

#[derive(Default)]
pub(super) struct ConnectionObserver {
    pub due_at: Tick,
    observed_at: Tick,
    /// The traffic of each peer at that time.
    bytes: BTreeMap<PublicKey, u64>,
}

impl ConnectionObserver {
    /// Notes that a peer has joined, or that the user may have trusted a page.
    pub(crate) fn schedule_soon(&mut self) {
        self.due_at = self.due_at.min(self.observed_at + OBSERVATION_PAUSE_MIN);
    }

    pub(crate) fn report_connections_to_engine(
        &mut self,
        shared: &PeersContext,
        engine: &mut SyncEngine,
        now: Tick,
    ) {
        let Some(network) = shared.network() else { return };
        let peers = network.peers();
        self.observed_at = now;
        self.due_at = if peers.is_empty() { Tick::NEVER } else { now + NetworkFacts::INTERVAL };

        let mut facts = NetworkFacts {
            is_reachable: !peers.is_empty() && shared.reachability().is_likely_reachable(),
            is_dht_silent: shared.dht.join_failure_reason().is_some(),
            trusted: shared.node.anchors().into_values().collect(),
            web_address: web::own_web_address(shared),
            ..NetworkFacts::default()
        };
        let before = std::mem::take(&mut self.bytes);
        for peer in &peers {
            let bytes = peer.bytes_in + peer.bytes_out;
            self.bytes.insert(peer.key, bytes);
            if before
                .get(&peer.key)
                .is_some_and(|before| bytes >= before + NetworkFacts::BUSY_BYTES)
            {
                facts.busy.insert(peer.key);
            }
            if peer.silent >= NETWORK_SILENT {
                facts.silent.insert(peer.key);
            }
            facts.relays.extend(network.relay_of(&peer.key).map(|relay| (peer.key, relay)));
        }
        engine.set_network_facts(facts);

        network.set_relaxed_keep_alive_peers(&engine.slow_keepalive_peers());
        shared.dht.set_settled(engine.is_passive_reader() && !peers.is_empty());
    }
}

pub(super) async fn resolve_peer_name(shared: Arc<PeersContext>, name: Name, port: u16) {
    let found = shared.resolve_host_addresses(&name, port).await;
    let found = found
        .inspect_err(|why| tracing::debug!(why, "the name of a host does not resolve"))
        .unwrap_or_default();

    let first_of_each_family =
        [true, false].map(|is_ipv4| found.iter().find(|address| address.is_ipv4() == is_ipv4));
    for address in first_of_each_family.into_iter().flatten() {
        shared.queue.push_input(Input::FoundAt { address: *address, how: PeerSource::Page });
    }
}

pub(super) async fn send_report(shared: Arc<PeersContext>, peer: PublicKey, report: Vec<u8>) {
    let accepted = codec::encode(&true);
    for _ in 0..SourceReport::ATTEMPTS {
        let response = shared.ask_peer(&peer, report.clone(), accepted.len(), ASK_PATIENCE).await;
        if response.as_ref() == Some(&accepted) || !shared.is_connected_with(&peer) {
            return;
        }
        sleep(UNTOLD_AGAIN).await;
    }
}

/// Responds with whether the report was queued. `None` if it is malformed.
pub(super) fn receive_report(
    shared: &PeersContext,
    peer: PublicKey,
    request: &[u8],
) -> Option<Vec<u8>> {
    let is_queued = shared.queue.push_report(peer, SourceReport::decode(request)?, request.len());
    Some(codec::encode(&is_queued))
}
