//! Asks a peer when the silent nodes of the common pages were last online (S8).

use std::sync::{Arc, Weak};

use djdns_base::key::PublicKey;
use djdns_os::runtime::spawn_blocking;
use djdns_sync::{
    last_heard::{LastSeenRequest, RESPONSE_BYTES_MAX},
    limits::*,
};
use tokio::time::sleep;

use super::PeersContext;
use crate::limits::*;

/// Asks the connected peers at long intervals. New peers are asked when they connect.
pub(super) async fn poll_last_seen_periodically(shared: Weak<PeersContext>) {
    loop {
        sleep(LAST_SEEN_REQUEST_INTERVAL).await;
        let Some(shared) = shared.upgrade() else { return };
        for peer in shared.connected_keys() {
            shared.request_last_seen(peer).await;
            shared.request_light_copy_endorsements(peer).await;
        }
    }
}

impl PeersContext {
    /// Asks a peer that has just connected, once it has said which pages it holds.
    pub(super) async fn request_last_seen_from_new_peer(self: Arc<Self>, peer: PublicKey) {
        sleep(LAST_SEEN_REQUEST_DELAY).await;
        self.request_last_seen(peer).await;
        self.request_light_copy_endorsements(peer).await;
    }

    pub(super) async fn request_last_seen(self: &Arc<Self>, peer: PublicKey) {
        let shared = self.clone();
        let requests = spawn_blocking(move || shared.build_last_seen_requests(peer)).await;
        for request in requests.unwrap_or_default() {
            let bytes = request.encode();
            let asked = self.ask_peer(&peer, bytes, RESPONSE_BYTES_MAX, INTRODUCTION_PATIENCE);
            let Some(response) = asked.await else { return };
            let node = self.node.clone();
            // Fails only while the daemon stops.
            let _ =
                spawn_blocking(move || node.on_last_seen_response(&request.page, &response)).await;
        }
    }

    fn build_last_seen_requests(&self, peer: PublicKey) -> Vec<LastSeenRequest> {
        let pages = self.query_engine(PEERS_LOOK_PATIENCE, move |engine| {
            engine.peers().into_iter().find(|report| report.key == peer).map(|report| report.pages)
        });
        let pages = pages.flatten().into_iter().flatten();
        pages
            .filter_map(|page| self.node.build_last_seen_request(&page, &peer))
            .take(LAST_SEEN_REQUEST_ITEMS_MAX)
            .collect()
    }
}
