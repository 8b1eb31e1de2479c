//! Chooses the peers for requests that would disclose a page or its files, and that the sync engine does not send (N21).

use std::time::Duration;

use djdns_base::{id::Id, key::PublicKey};
use djdns_os::{random, runtime::spawn_blocking};
use djdns_sync::{Direction, message::Request};

use super::{PeersContext, hooks};

impl PeersContext {
    /// Whether a peer knows one of these pages, or can read its link.
    pub fn may_know_any(&self, peer: &PublicKey, pages: &[Id]) -> bool {
        let handed = self.handed.load();
        pages.iter().any(|page| handed.audience().may_know(peer, page))
    }

    /// Whether a page may be named to a peer. If the peer has not shown the id yet, it gets a masked request for its standing.
    pub(super) async fn find_out_if_known(
        &self,
        peer: &PublicKey,
        page: Id,
        time_limit: Duration,
    ) -> bool {
        if self.may_know_any(peer, &[page]) {
            return true;
        }

        let direction = Direction { sender: self.node.key(), receiver: *peer };
        let masked = direction.mask_pages(&[page], u64::from_be_bytes(random::bytes()));
        let request = Request::MaskedStandings(masked);
        let response =
            self.ask_peer(peer, request.encode(), request.answer_bytes_max(), time_limit);
        let standings = response.await.and_then(|bytes| request.read_standings(&bytes).ok());
        standings.is_some_and(|standings| standings.iter().any(|standing| standing.page == page))
    }

    /// The stored pages that list a file.
    pub(super) async fn find_listing_pages(&self, content: Id) -> Vec<Id> {
        let node = self.node.clone();
        let pages = spawn_blocking(move || hooks::pages_listing_content(&node, &content)).await;
        pages.unwrap_or_default().iter().map(|held| held.page().id()).collect()
    }

    /// Whether a peer may be asked for a file that these pages list. The request has the file's root, which is all that the peer needs
    /// to fetch the file from any holder. A file without a page, such as a task's encrypted input, may be anywhere.
    pub fn may_request_content(&self, peer: &PublicKey, listing: &[Id]) -> bool {
        listing.is_empty() || self.may_know_any(peer, listing)
    }

    /// The connected peers that may be asked for a file that these pages list.
    pub fn content_peers(&self, listing: &[Id]) -> Vec<PublicKey> {
        let mut peers = self.connected_keys();
        peers.retain(|peer| self.may_request_content(peer, listing));
        peers
    }
}
