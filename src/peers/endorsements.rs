//! Asks peers for the endorsements on pages of which this node has a light copy, or no copy yet (G17).

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, mpsc},
    time::Duration,
};

use djdns_api::limits::JOIN_LOOKED_EVERY;
use djdns_base::{id::Id, key::PublicKey, time::Tick, util::sort::CompactSort};
use djdns_dns::{Fetch as _, MissingPage};
use djdns_os::{clock, runtime::spawn_blocking};
use djdns_sync::{
    endorsements::{EndorsementsRequest, RESPONSE_BYTES_MAX},
    limits::ASK_PATIENCE,
};
use futures_util::future::join_all;
use tokio::time::timeout;

use super::{PeersContext, PeersService, lock};
use crate::limits::PEERS_LOOK_PATIENCE;

/// The pause between two rounds of requests that commands cause (choice: one command asks several times).
const COMMAND_ROUND_INTERVAL: Duration = Duration::from_secs(5);
/// The pause for `status` once an endorsement is known (choice: monitoring calls it all day, and a report can have megabytes).
const STATUS_ROUND_INTERVAL: Duration = Duration::from_secs(600);
/// The pause between two rounds of requests for last attestations (choice).
const LAST_SEEN_ROUND_INTERVAL: Duration = Duration::from_secs(60);
/// The peers that one round asks (choice: one honest peer is enough).
const PEERS_PER_ROUND_MAX: usize = 4;
/// For how long a search waits for its slowest peer (choice: 1 MB at 64 kbit/s).
const SEARCH_TIMEOUT: Duration = Duration::from_secs(150);
/// The peers that a search asks (choice: some of them may withhold attestations).
const SEARCHED_PEERS_MAX: usize = 16;
/// How long a person waits for a page or a response (choice: a few round trips).
const USER_WAIT_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct EndorsementRequestRounds {
    /// When commands last caused requests, by page and by whether the requests were unconditional.
    started: Mutex<BTreeMap<(Id, bool), Tick>>,
    /// The pages with a running search.
    searching: Mutex<BTreeSet<Id>>,
}

impl EndorsementRequestRounds {
    fn try_start_round(&self, round: (Id, bool), pause: Duration, now: Tick) -> bool {
        let mut rounds = lock(&self.started);
        rounds.retain(|_, started| now.since(*started) < STATUS_ROUND_INTERVAL);

        let is_due = rounds.get(&round).is_none_or(|started| now.since(*started) >= pause);
        if is_due {
            rounds.insert(round, now);
        }
        is_due
    }
}

impl PeersService {
    /// Asks for the endorsements on the trusted light copies, without waiting for the responses.
    pub fn refresh_endorsements(&self) {
        for page in self.shared.node.anchored_light_copies() {
            let request = self.shared.node.endorsements_request(page);
            let pause = if request.is_unconditional {
                STATUS_ROUND_INTERVAL
            } else {
                COMMAND_ROUND_INTERVAL
            };
            self.start_request_round(request, pause);
        }
    }

    /// Asks for all endorsements on a light copy, and waits a moment for the responses.
    pub fn fetch_endorsements(&self, page: Id) {
        let ended = self.start_request_round(
            EndorsementsRequest { page, is_unconditional: true },
            COMMAND_ROUND_INTERVAL,
        );
        let _ = ended.recv_timeout(USER_WAIT_TIMEOUT);
    }

    /// Asks when the silent nodes of a whole page were last online, without waiting. The page may have arrived after its peers.
    pub fn refresh_last_seen(&self, page: Id) {
        for peer in self.peers_for_round((page, true), LAST_SEEN_ROUND_INTERVAL) {
            let shared = self.shared.clone();
            self.shared.runtime.spawn(async move { shared.request_last_seen(peer).await });
        }
    }

    /// The channel closes when the last request ends.
    fn start_request_round(
        &self,
        request: EndorsementsRequest,
        pause: Duration,
    ) -> mpsc::Receiver<()> {
        let (running, ended) = mpsc::channel();
        for peer in self.peers_for_round((request.page, request.is_unconditional), pause) {
            let shared = self.shared.clone();
            let running = running.clone();
            self.shared.runtime.spawn(async move {
                shared.request_and_fan_out(peer, request).await;
                drop(running);
            });
        }
        ended
    }

    /// Some peers of a page, for a light copy first its signers. Empty if the last round is too recent.
    fn peers_for_round(&self, round: (Id, bool), pause: Duration) -> Vec<PublicKey> {
        if !self.shared.endorsement_rounds.try_start_round(round, pause, clock::monotonic_now()) {
            return Vec::new();
        }

        let (page, _) = round;
        let copy = self.shared.node.light_copy(&page);
        let signers: Vec<PublicKey> =
            copy.iter().flat_map(|copy| copy.seal.signing_nodes()).collect();
        let progress = self.progress(&page).into_iter();

        let mut peers: Vec<PublicKey> =
            progress.flat_map(|progress| progress.peers).map(|peer| peer.key).collect();
        peers.sort_compact_by_key(|peer| !signers.contains(peer));
        peers.truncate(PEERS_PER_ROUND_MAX);
        peers
    }

    /// Fetches a page as a query does, and waits a moment for it and for its open statements.
    pub fn fetch_page_for_review(&self, lacking: &MissingPage) {
        let is_here = || {
            let view = self.shared.view.load();
            view.page(&lacking.page).is_some() && !view.is_page_held_back(&lacking.page)
        };
        if is_here() || !self.is_worth_waiting(lacking) {
            return;
        }

        let deadline = clock::monotonic_now() + USER_WAIT_TIMEOUT;
        while !is_here() && clock::monotonic_now() < deadline {
            self.shared.wait_for_change(JOIN_LOOKED_EVERY);
        }
    }
}

impl PeersContext {
    /// Asks a peer about each trusted light copy whose page it has.
    pub(super) async fn request_light_copy_endorsements(self: &Arc<Self>, peer: PublicKey) {
        let shared = self.clone();
        let requests = spawn_blocking(move || shared.build_endorsement_requests(peer)).await;

        for request in requests.unwrap_or_default() {
            self.request_and_fan_out(peer, request).await;
        }
    }

    fn build_endorsement_requests(&self, peer: PublicKey) -> Vec<EndorsementsRequest> {
        let mut pages = self.node.anchored_light_copies();
        if pages.is_empty() {
            return Vec::new();
        }

        let pages = self.query_engine(PEERS_LOOK_PATIENCE, move |engine| {
            pages.retain(|page| {
                engine.progress(page).is_some_and(|progress| {
                    progress.peers.iter().any(|page_peer| page_peer.key == peer)
                })
            });
            pages
        });
        pages.into_iter().flatten().map(|page| self.node.endorsements_request(page)).collect()
    }

    /// Asks one peer. If it is the first to report an endorsement, the other peers are asked too.
    async fn request_and_fan_out(self: &Arc<Self>, peer: PublicKey, request: EndorsementsRequest) {
        self.request_endorsements(peer, request).await;

        let page = request.page;
        let is_started = self.node.needs_endorsement_search(&page)
            && lock(&self.endorsement_rounds.searching).insert(page);
        if is_started {
            self.search_endorsements(page).await;
            lock(&self.endorsement_rounds.searching).remove(&page);
        }
    }

    /// Asks the peers of a light copy unconditionally, and waits for their responses.
    async fn search_endorsements(self: &Arc<Self>, page: Id) {
        let shared = self.clone();
        let peers = spawn_blocking(move || shared.peers_to_search(page)).await.unwrap_or_default();
        if peers.is_empty() {
            return;
        }

        let request = EndorsementsRequest { page, is_unconditional: true };
        let mut tasks = Vec::new();
        for peer in peers {
            let shared = self.clone();
            let ask = async move { shared.request_endorsements(peer, request).await };
            tasks.push(self.runtime.spawn(ask));
        }
        // A peer can keep its request open for hours. Its response still counts if it comes later.
        let _ = timeout(SEARCH_TIMEOUT, join_all(tasks)).await;

        self.node.end_endorsement_search(&page);
    }

    /// The peers of a light copy, first its signers.
    fn peers_to_search(&self, page: Id) -> Vec<PublicKey> {
        let copy = self.node.light_copy(&page);
        let signers: Vec<PublicKey> =
            copy.iter().flat_map(|copy| copy.seal.signing_nodes()).collect();
        let peers = self.query_engine(PEERS_LOOK_PATIENCE, move |engine| {
            let progress = engine.progress(&page).into_iter();
            progress
                .flat_map(|progress| progress.peers)
                .map(|peer| peer.key)
                .collect::<Vec<PublicKey>>()
        });

        let mut peers = peers.unwrap_or_default();
        peers.sort_compact_by_key(|peer| !signers.contains(peer));
        peers.truncate(SEARCHED_PEERS_MAX);
        peers
    }

    async fn request_endorsements(&self, peer: PublicKey, request: EndorsementsRequest) {
        let asked = self.ask_peer(&peer, request.encode(), RESPONSE_BYTES_MAX, ASK_PATIENCE);
        let Some(response) = asked.await else { return };

        let node = self.node.clone();
        // Fails only while the daemon stops.
        let _ =
            spawn_blocking(move || node.on_endorsements_response(&request.page, &response)).await;
    }
}
