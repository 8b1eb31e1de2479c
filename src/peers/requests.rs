//! Sends the requests that do not come from the sync engine.
//!
//! Every peer that passes the handshake understands all of them (N4).

use std::time::Duration;

use djdns_base::key::PublicKey;
use djdns_network::ProgressCallback;

use super::PeersContext;

impl PeersContext {
    /// The keys of the connected peers.
    pub fn connected_keys(&self) -> Vec<PublicKey> {
        self.connected_peers().iter().map(|peer| peer.key).collect()
    }

    pub(crate) fn is_connected_with(&self, key: &PublicKey) -> bool {
        self.connected_peers().iter().any(|peer| peer.key == *key)
    }

    /// Sends a request to a connected peer. `None` if there is no answer.
    pub async fn ask_peer(
        &self,
        peer: &PublicKey,
        request: Vec<u8>,
        answer_bytes_max: usize,
        time_limit: Duration,
    ) -> Option<Vec<u8>> {
        self.ask_peer_with_progress(peer, request, answer_bytes_max, time_limit, &|_| {}).await
    }

    /// [`PeersContext::ask_peer`] that reports each part of the answer.
    pub(crate) async fn ask_peer_with_progress(
        &self,
        peer: &PublicKey,
        request: Vec<u8>,
        answer_bytes_max: usize,
        time_limit: Duration,
        on_progress: ProgressCallback<'_>,
    ) -> Option<Vec<u8>> {
        let tag = request.get(1).copied();
        let network = self.network()?;
        let answer = network
            .request_with_progress(peer, request, answer_bytes_max, time_limit, on_progress)
            .await;
        answer.inspect_err(|error| tracing::debug!(%peer, tag, %error, "a request failed")).ok()
    }
}
