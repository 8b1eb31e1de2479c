//! Checks the peers that claim to hold a linked page, searches for lost pages, and stores the results (D11).
//!
//! [`djdns_sync::LinkedPageHosts`] decides what is checked, remembered and searched for.

use std::sync::Arc;

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::chain::ChainProof;
use djdns_os::{clock, runtime::spawn_blocking};
use djdns_page::entry::Rdata;
use djdns_store::files;
use djdns_sync::{
    HeadsOutcome, HeadsRequest, HostlessPage, LadderFetch, LadderRequest, PARTS_BYTES, SealSigners,
    limits::ASK_PATIENCE, message::Request,
};
use tokio::time::sleep;

use super::PeersContext;
use crate::limits::{CLAIM_CHECK_BYTES_MAX, CLAIM_CHECK_PAUSE};

impl PeersContext {
    /// Starts the checks and searches that are due.
    pub(super) fn run_link_tasks(self: &Arc<Self>) {
        let handed = self.handed.load();

        let unchecked = handed.link_hosts().take_unchecked_peers();
        for peer in unchecked {
            self.runtime.spawn(self.clone().check_hosting_claims(peer));
        }

        let lost = handed.link_hosts().take_hostless_pages();
        for page in lost {
            self.search_for_lost_page(page);
        }
    }

    /// Searches for a linked page if a peer requests its hosts, and none is connected.
    pub(super) fn on_hosts_request(self: &Arc<Self>, request: &[u8]) {
        if let Some(page) = Request::peek_peers_request_page(request) {
            self.handed.load().link_hosts().on_page_wanted(&page, clock::monotonic_now());
            self.run_link_tasks();
        }
    }

    pub(super) fn save_link_hosts(&self) {
        let Some(bytes) = self.handed.load().link_hosts().take_changes() else { return };
        if let Err(error) = self.node.store.save(files::LINK_HOSTS, &bytes) {
            tracing::warn!(
                "cannot save the hosts of linked pages: {:#}",
                anyhow::Error::from(error)
            );
            self.node.store.save_later(files::LINK_HOSTS, &bytes);
        }
    }

    async fn check_hosting_claims(self: Arc<Self>, peer: PublicKey) {
        let handed = self.handed.load_full();
        loop {
            let Some(page) = handed.link_hosts().next_check(&peer, clock::monotonic_now()) else {
                return;
            };
            let seal = self.check_hosting_claim(peer, page).await;
            tracing::debug!(%peer, page = %page.short(), has_served = seal.is_some(), "checked a claim to hold a linked page");

            handed.link_hosts().on_checked(&peer, &page, seal, self.node.timestamp());
            sleep(CLAIM_CHECK_PAUSE).await;
        }
    }

    async fn check_hosting_claim(&self, peer: PublicKey, page: Id) -> Option<SealSigners> {
        let proofs = self.request_ladder(&peer, page).await?;

        // A request for the genesis tells the peer that this node lacks the page (S5).
        let node = self.node.clone();
        let stored = spawn_blocking(move || Some(node.page(&page)?.page().genesis().encode()));
        let genesis = match stored.await.ok()?.filter(|_| !proofs.is_empty()) {
            Some(genesis) => genesis,
            None => self.request_items(&peer, Request::Genesis(page)).await?.pop()?.0.into_vec(),
        };

        spawn_blocking(move || SealSigners::verify(&page, &genesis, &proofs, &peer)).await.ok()?
    }

    /// The ladder of a page. It is empty if it is too large for a check, and the peer then counts as a host without a seat.
    async fn request_ladder(&self, peer: &PublicKey, page: Id) -> Option<Vec<ChainProof>> {
        let ask = |request| self.ask_peer(peer, request, CLAIM_CHECK_BYTES_MAX, ASK_PATIENCE);

        let heads = HeadsRequest { page, above: 0, through: Vec::new(), has_seats: false };
        let response = ask(LadderRequest::Heads(heads).encode()).await?;

        let begun = spawn_blocking(move || LadderFetch::begin(page, &response, Vec::new()));
        let mut fetch = match begun.await.ok()?.ok()? {
            HeadsOutcome::Whole(proofs) => return Some(proofs),
            HeadsOutcome::Parts(fetch) => fetch,
        };

        for _ in 0..CLAIM_CHECK_BYTES_MAX / PARTS_BYTES {
            let Some(request) = fetch.next_request() else { break };
            let response = ask(request).await?;
            fetch = spawn_blocking(move || fetch.on_response(&response).map(|()| fetch))
                .await
                .ok()?
                .ok()?;
        }
        if !fetch.is_complete() {
            return Some(Vec::new());
        }
        spawn_blocking(move || fetch.proofs().ok()).await.ok()?
    }

    async fn request_items(&self, peer: &PublicKey, request: Request) -> Option<Vec<Rdata>> {
        let response =
            self.network()?.ask(peer, request.encode(), CLAIM_CHECK_BYTES_MAX, ASK_PATIENCE);
        request.read_items(&response.await.ok()?).ok()
    }

    /// Connects to the hosts of a page, so that readers get their new addresses and can be introduced to them (N9).
    fn search_for_lost_page(self: &Arc<Self>, HostlessPage { page, beacons }: HostlessPage) {
        tracing::debug!(page = %page.short(), remembered = beacons.len(), "searching for the hosts of a linked page");
        self.search_dht_for_page(page, &beacons);

        self.queue.try_push_closure(move |engine| engine.on_lost_hosts(&beacons));
    }
}
