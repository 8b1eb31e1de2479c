//! Notifies the network which nodes belong to this node's pages, and retries direct connections with relayed peers (N11).
//!
//! [`crate::network::relay`] carries the packets, and replaces relays that fail.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    sync::Arc,
    time::Duration,
};

use tokio::time::{sleep, timeout};

use super::{Peers, Shared, lock};
use crate::{
    beacon::Beacon,
    clock,
    key::PublicKey,
    limits::*,
    network::{
        Network,
        relay::{RelayLimits, RelayStats},
    },
    runtime::spawn_blocking,
    sync::{Input, SyncEngine},
    time::Tick,
    util::{backoff::Backoff, collect::CollectTree as _},
};

impl Peers {
    /// Sets how much this node relays for its peers. `None`: nothing.
    pub(crate) fn set_relay_limits(&self, limits: Option<RelayLimits>) {
        self.shared.network().inspect(|network| network.set_relay_limits(limits));
    }

    /// The traffic that this node has relayed, and how many of its own peers are relayed.
    pub(crate) fn relay_stats(&self) -> (RelayStats, usize) {
        let of = |network: &Network| {
            (network.relay_stats(), network.peers().iter().filter(|look| look.is_relayed()).count())
        };
        self.shared.network().map(of).unwrap_or_default()
    }
}

/// When a direct connection with a relayed peer is tried again. Times are in ticks.
struct Retry {
    /// The addresses of both nodes at the last attempt.
    addresses: BTreeSet<SocketAddr>,
    tried_at: Tick,
    pause: Duration,
}

impl Retry {
    fn new(addresses: BTreeSet<SocketAddr>, now: Tick) -> Retry {
        Retry { addresses, tried_at: now, pause: RELAY_DIRECT_FIRST }
    }

    /// A new address shortens the pause.
    fn is_due(&self, addresses: &BTreeSet<SocketAddr>, now: Tick) -> bool {
        let pause =
            if addresses.is_subset(&self.addresses) { self.pause } else { RELAY_DIRECT_FIRST };
        now >= self.tried_at + pause
    }

    fn tried(&mut self, addresses: BTreeSet<SocketAddr>, now: Tick) {
        let is_known = addresses.is_subset(&self.addresses);
        let pause = if is_known { self.pause } else { RELAY_DIRECT_FIRST };
        *self = Retry {
            addresses,
            tried_at: now,
            pause: Backoff::new(RELAY_DIRECT_FIRST, RELAY_DIRECT_MAX).after(pause),
        };
    }
}

/// The state of [`Shared::maintain_relaying`].
#[derive(Default)]
struct Upgrades {
    retries: BTreeMap<PublicKey, Retry>,
    /// The addresses of this node's beacon, as relayed peers know them.
    announced: Vec<SocketAddr>,
}

impl Shared {
    /// Runs for as long as the node does.
    pub(super) async fn maintain_relaying(self: Arc<Self>) {
        let mut upgrades = Upgrades::default();
        loop {
            let shared = self.clone();
            // The node and the sync engine may be busy.
            let step = spawn_blocking(move || {
                shared.refresh_own_nodes();
                shared.retry_direct(&mut upgrades);
                upgrades
            });
            upgrades = step.await.unwrap_or_default();
            let was_alone = self.is_alone();
            sleep(RELAY_REFRESHED_EVERY).await;
            if was_alone && self.is_alone() {
                let _ = timeout(IDLE_LOOK_INTERVAL, self.peer_joined.notified()).await;
            }
        }
    }

    fn refresh_own_nodes(&self) {
        self.network().inspect(|network| network.set_own_nodes(self.node.own_nodes()));
    }

    fn retry_direct(self: &Arc<Self>, upgrades: &mut Upgrades) {
        let Some(network) = self.network() else { return };
        let peers = network.peers().into_iter();
        let relayed: BTreeMap<PublicKey, PublicKey> =
            peers.filter_map(|look| Some((look.key, network.relay_of(&look.key)?))).collect_tree();
        upgrades.retries.retain(|key, _| relayed.contains_key(key));
        if relayed.is_empty() {
            return;
        }
        let addresses_in =
            |beacon: Option<&Beacon>| beacon.map_or(&[][..], Beacon::addresses).to_vec();
        let own = addresses_in(self.own_beacon().as_ref());
        if own != upgrades.announced && self.queue.run(SyncEngine::greet_relayed) {
            upgrades.announced.clone_from(&own);
            self.queue.push(Input::Wake);
        }
        let Some(reports) = self.query_engine(PEERS_LOOK_PATIENCE, |engine| engine.peers()) else {
            return;
        };
        let report = |key: &PublicKey| reports.iter().find(|report| report.key == *key);
        let now = clock::tick();
        for (key, relay) in &relayed {
            if network.is_own_node(key) {
                let relay = *relay;
                self.queue.run(move |engine| engine.note_relay(&relay));
            }
            let beacon = report(key).and_then(|report| report.beacon.clone());
            let mut addresses: BTreeSet<SocketAddr> = own.iter().copied().collect_tree();
            addresses.extend(report(relay).and_then(|report| report.seen_as));
            addresses.extend(addresses_in(beacon.as_ref()));
            addresses.extend(lock(&self.sightings).of(key).unwrap_or_default());
            let first = || Retry::new(addresses.clone(), now);
            let retry = upgrades.retries.entry(*key).or_insert_with(first);
            if retry.is_due(&addresses, now)
                && self.clone().try_direct(*key, self.host_addresses(key, beacon))
            {
                retry.tried(addresses, now);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// N11 accepts: a direct attempt soon after an address has changed, and otherwise about one an hour.
    #[test]
    fn direct_attempts_back_off_until_a_new_address() {
        let at = |port| BTreeSet::from([SocketAddr::from(([192, 0, 2, 1], port))]);
        let mut retry = Retry::new(at(1), Tick(0));
        let mut attempts = |seconds: std::ops::Range<u64>, port| {
            let is_tried = |second: &u64| {
                let is_due = retry.is_due(&at(port), Tick(second * 1000));
                is_due.then(|| retry.tried(at(port), Tick(second * 1000))).is_some()
            };
            seconds.filter(is_tried).collect::<Vec<u64>>()
        };
        assert_eq!(attempts(0..200, 1), [10, 30, 70, 150]);
        assert_eq!(attempts(200..86_400, 1).len(), 27);
        assert_eq!(attempts(86_400..86_430, 2), [86_400, 86_420]);
    }
}
