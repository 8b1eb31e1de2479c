//! Connects to a node by its key: the one way of services, agents, requests and downloads (N9, N11, N19).

use std::{net::SocketAddr, pin::pin, sync::Arc};

use djdns_base::key::PublicKey;
use djdns_beacon::Beacon;
use djdns_network::Peer;
use djdns_os::runtime::spawn_blocking;
use djdns_sync::{KnownNode, introduction::IntroductionTarget, limits::INTRODUCTIONS_KEPT};
use futures_util::future::{Either, select};
use tokio::time::timeout;

use super::{PeersContext, lock};
use crate::limits::{INTRODUCER_LOOKUP_DELAY, PEERS_LOOK_PATIENCE};

impl PeersContext {
    /// Connects to a node, unless it is connected. `kept`: the introductions that are not used for it.
    pub async fn connect_by_key(
        self: Arc<Self>,
        key: PublicKey,
        beacon: Option<Beacon>,
        kept: u64,
    ) -> Option<Peer> {
        if let Some(peer) = self.find_direct_or_relayed_peer(&IntroductionTarget::Key(key)) {
            self.queue.try_push_closure(move |engine| engine.mark_connection_used(&key));
            return Some(peer);
        }

        let shared = self.clone();
        let addresses = spawn_blocking(move || shared.known_addresses(&key, beacon)).await.ok()?;
        let peer = self.dial_or_use_introducers(key, &addresses, kept).await;
        if peer.is_none() {
            lock(&self.failed_calls).record_disconnect(key, self.node.timestamp());
        }
        peer
    }

    /// [`PeersContext::connect_by_key`] for work that no person waits for.
    pub async fn try_connect_in_background(
        self: Arc<Self>,
        key: PublicKey,
        beacon: Option<Beacon>,
    ) -> bool {
        self.connect_by_key(key, beacon, INTRODUCTIONS_KEPT).await.is_some()
    }

    async fn dial_or_use_introducers(
        &self,
        key: PublicKey,
        addresses: &[SocketAddr],
        kept: u64,
    ) -> Option<Peer> {
        let mut dialled = pin!(async {
            let result = self.dial(addresses, Some(key), kept).await;
            result.inspect_err(|error| tracing::debug!(node = %key, %error, "cannot dial")).ok()
        });

        // The members' machines ring each other, and such a meeting asks the introducers (D8).
        if self.network()?.is_own_node(&key) {
            return dialled.await;
        }

        // Two readers may have no peer in common. But a lookup in the DHT costs more than a call, so it waits a moment.
        match timeout(INTRODUCER_LOOKUP_DELAY, &mut dialled).await {
            Ok(Some(peer)) => Some(peer),
            Ok(None) => self.connect_via_published_introducers(key).await,
            Err(_) => {
                match select(dialled, Box::pin(self.connect_via_published_introducers(key))).await {
                    Either::Left((Some(peer), _)) | Either::Right((Some(peer), _)) => Some(peer),
                    Either::Left((None, introduced)) => introduced.await,
                    Either::Right((None, dialled)) => dialled.await,
                }
            }
        }
    }

    /// The addresses of a node: from its beacon, from discovery, and from the address book. Blocks.
    fn known_addresses(&self, key: &PublicKey, beacon: Option<Beacon>) -> Vec<SocketAddr> {
        let now = self.node.now();
        let current = beacon.filter(|beacon| !beacon.is_expired(now));
        let signed = current.map_or_default(|beacon| beacon.addresses().to_vec());
        let found = lock(&self.sightings).addresses_for_key(key).unwrap_or_default();
        let key = *key;
        let known = self.query_engine(PEERS_LOOK_PATIENCE, move |engine| {
            engine.book().get(&key).map(KnownNode::addresses)
        });

        let mut addresses: Vec<SocketAddr> = Vec::new();
        for address in signed.into_iter().chain(found).chain(known.flatten().unwrap_or_default()) {
            if !addresses.contains(&address) {
                addresses.push(address);
            }
        }
        addresses
    }
}
