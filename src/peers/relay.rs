//! Notifies the network which nodes belong to this node's pages (N11).
//!
//! [`djdns_network::relay`] carries the packets, and replaces relays that fail.

use std::sync::Arc;

use djdns_base::wire::RelayLimits;
use djdns_network::{Network, relay::RelayStats};
use djdns_os::runtime::spawn_blocking;
use tokio::time::{sleep, timeout};

use super::{PeersContext, PeersService};
use crate::limits::*;

impl PeersService {
    /// Sets how much this node relays for its peers. `None`: nothing.
    pub fn set_relay_limits(&self, limits: Option<RelayLimits>) {
        self.shared.network().inspect(|network| network.set_relay_limits(limits));
    }

    /// The traffic that this node has relayed, and how many of its own peers are relayed.
    pub fn relay_stats(&self) -> (RelayStats, usize) {
        let of = |network: &Network| {
            (network.relay_stats(), network.peers().iter().filter(|look| look.is_relayed()).count())
        };
        self.shared.network().map_or_default(of)
    }
}

impl PeersContext {
    /// Runs for as long as the node does.
    pub(super) async fn maintain_relaying(self: Arc<Self>) {
        loop {
            let shared = self.clone();
            // The node may be busy.
            let _ = spawn_blocking(move || shared.refresh_own_nodes()).await;
            let was_alone = self.has_no_peers();
            sleep(RELAY_REFRESH_INTERVAL).await;
            if was_alone && self.has_no_peers() {
                let _ = timeout(IDLE_POLL_INTERVAL, self.peer_joined.notified()).await;
            }
        }
    }

    fn refresh_own_nodes(&self) {
        self.network()
            .inspect(|network| network.set_own_node_predicate(self.node.own_node_predicate()));
    }
}
