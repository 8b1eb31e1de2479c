//! Asks the peers of a page, one after another, for the proof of a known seal (T9) or for skipped history (N18).
//!
//! All functions block, and must not run on a thread of a runtime.

use std::{
    cmp::Reverse,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
        mpsc::{self, RecvTimeoutError},
    },
    time::Duration,
};

use djdns_api::report::history::Cause;
use djdns_base::{
    id::Id,
    key::PublicKey,
    time::Tick,
    util::sort::CompactSort,
    wire::{ResponseProgress, transfer_timeout::time_at_minimum_rate},
};
use djdns_dns::MissingPage;
use djdns_governance::{
    chain::TrustedSeal,
    known_seal::{KnownSeal, KnownSealAgreement},
};
use djdns_node::{
    Node,
    history::{backfill, backfill::Backfill, holes},
    known_seals,
    known_seals::recall,
    retention::choice::PageChooser,
};
use djdns_os::clock;
use djdns_sync::{
    Pace, Replica, local_seat_excerpts,
    proofs::{PeerRequestFn, known_seal},
};

use crate::{PeersContext, PeersService, limits::PEERS_LOOK_PATIENCE, wanted::FetchReason};

/// The peers that one attempt asks (choice). Nodes with seats come first, and the other peers in random order.
const PEERS_MAX: usize = 8;
/// The time that a peer gets in the background before it has sent anything (choice).
const BACKGROUND_TIMEOUT: Duration = Duration::from_secs(30);
/// The longest turn of one peer, as a multiple of its first timeout (choice: half an hour in the background).
const PEER_TIME_LIMIT_FACTOR: u32 = 60;

/// What a page needs from its peers.
#[derive(PartialEq, Eq)]
pub(super) struct PendingProofWork {
    pub is_chosen: bool,
    /// The known seal of a missing page, which no peer's ladder has proved.
    unproved: Option<KnownSeal>,
    /// The known seals with which the stored copy is not known to agree.
    to_compare: Vec<KnownSeal>,
    /// The seal of the last snapshot, if the page is to have its whole history.
    hole: Option<Id>,
    /// The height of a dropped milestone that a peer has asked for.
    to_recall: Option<u64>,
}

impl PendingProofWork {
    pub(crate) fn for_page(node: &Node, page: &Id) -> Option<PendingProofWork> {
        let unproved =
            known_seals::find_unproved_seal(&node.lock_state(), page).map(|(_, known)| known);
        let unproved = unproved.filter(|_| node.light_choice(page) != Some(true));

        let mut to_compare = known_seals::seals_to_compare(node, page);
        to_compare.retain(|seal| {
            known_seals::compare_with_stored_copy(node, page, *seal)
                != Some(KnownSealAgreement::Agrees)
        });

        let hole = holes::last_snapshot_seal(node, page).filter(|_| {
            node.backfills_skipped_seals(page) && backfill::find_false_seal(node, page).is_none()
        });

        let to_recall = recall::requested_height(node, page);
        if unproved.is_none() && to_compare.is_empty() && hole.is_none() && to_recall.is_none() {
            return None;
        }

        let is_chosen = node.who_chose_page(page) == PageChooser::User;
        Some(PendingProofWork { is_chosen, unproved, to_compare, hole, to_recall })
    }
}

/// Returns whether the page needs nothing more.
pub(super) fn attempt_pending_work(shared: &Arc<PeersContext>, page: &Id) -> bool {
    let node = &shared.node;
    recall::rebuild_requested_milestone(node, page);

    let Some(work) = PendingProofWork::for_page(node, page) else { return true };
    if shared.effective_sync_policy(page).pace == Pace::Paused {
        return false;
    }

    let peers = PagePeers { shared, page: *page, timeout: BACKGROUND_TIMEOUT };
    if let Some(known) = work.unproved {
        peers.fetch_history_up_to(known);
    }
    if work.hole.is_some() {
        peers.fetch_skipped_history();
    }
    for known in work.to_compare {
        let before = known_seals::compare_with_stored_copy(node, page, known);
        let is_other = match peers.compare_with_known_seal(known) {
            KnownSealAgreement::Contradicts => true,
            // A copy of the same history would have caught up since the last attempt.
            KnownSealAgreement::Behind => {
                before == Some(KnownSealAgreement::Behind) && !peers.is_downloading()
            }
            KnownSealAgreement::Agrees | KnownSealAgreement::Unproved => false,
        };
        if is_other {
            replace_copy_contradicting_link(shared, page, known);
        }
    }
    PendingProofWork::for_page(node, page).is_none()
}

/// Replaces a copy that contradicts its link, unless the user has chosen it.
fn replace_copy_contradicting_link(shared: &PeersContext, page: &Id, known: KnownSeal) {
    let node = &shared.node;
    let state = node.lock_state();
    let Some(name) = state.page_name(page).cloned() else { return };
    if !node.is_history_decided_by_link(&state, page)
        || known_seals::required_seal(&state, page, &name) != Some(known)
    {
        return;
    }

    // The user may have no other copy of what a file has brought.
    let is_from_file = node.was_imported_with_tree(page);
    if is_from_file {
        match node.store.back_up_contradicted_log(page) {
            Ok(copy) => tracing::warn!(page = %name, "the log is kept as {}", copy.display()),
            Err(error) => {
                return tracing::warn!(page = %name, %error, "the log could not be set aside");
            }
        }
    }

    tracing::warn!(page = %name, %known, "the stored copy contradicts its link, and is fetched again");
    match node.remove_page_locked(state, page) {
        Ok(_) => {
            // A repair must not return to a seal of the removed history.
            if is_from_file && let Err(failure) = known_seals::reset_to_last_user_seal(node, page) {
                tracing::warn!(page = %name, %failure, "the known seal of the removed copy stays");
            }
            shared.clear_fetch_failure(page);
            shared.request_page_urgently(FetchReason::Query, MissingPage { page: *page, name });
        }
        Err(error) => tracing::warn!(page = %name, %error, "the copy could not be removed"),
    }
}

/// The connected peers that have a page.
pub struct PagePeers<'s> {
    shared: &'s Arc<PeersContext>,
    page: Id,
    /// The time that each peer gets before it has sent anything.
    timeout: Duration,
}

impl PeersService {
    pub fn page_peers(&self, page: Id, timeout: Duration) -> PagePeers<'_> {
        PagePeers { shared: &self.shared, page, timeout }
    }
}

impl PagePeers<'_> {
    /// Compares the stored copy with a known seal, and remembers the result.
    pub fn compare_with_known_seal(&self, known: KnownSeal) -> KnownSealAgreement {
        let node = &*self.shared.node;
        let before = known_seals::compare_with_stored_copy(node, &self.page, known);
        if before == Some(KnownSealAgreement::Agrees) {
            return KnownSealAgreement::Agrees;
        }

        let mut result = None;
        self.try_each_peer(&mut |source| {
            let found = match (Replica::held(node, &self.page), node.light_copy(&self.page)) {
                (Some(held), _) => known_seal::compare_full_copy(&held, known, source),
                (_, Some(copy)) => known_seal::compare_light_copy(&copy, known, source),
                _ => None,
            };
            // A contradiction stays proved when its source has gone.
            let proved = before.filter(|before| *before == KnownSealAgreement::Contradicts);
            result = found.or(proved).or(Some(KnownSealAgreement::Unproved));
            found.is_some()
        });

        if let Some(agreement) = result {
            known_seals::cache_agreement(&mut node.lock_state(), &self.page, known, agreement);
        }
        result.or(before).unwrap_or(KnownSealAgreement::Unproved)
    }

    /// Whether a peer proves these seals of a stored page in one ladder.
    pub fn prove_seals(&self, seals: &[KnownSeal]) -> bool {
        let node = &self.shared.node;
        let (genesis, seats) =
            match (Replica::held(&**node, &self.page), node.light_copy(&self.page)) {
                (Some(held), _) => (
                    TrustedSeal::genesis(held.governance.page().genesis()),
                    local_seat_excerpts(&held),
                ),
                (_, Some(copy)) => (copy.seal.known_genesis(), copy.seats.excerpts().to_vec()),
                _ => return false,
            };

        self.try_each_peer(&mut |source| {
            known_seal::fetch_ladder(genesis, seals, &seats, source).is_some()
        })
    }

    pub fn fetch_skipped_history(&self) {
        let node = &self.shared.node;
        let Some(page) = node.page(&self.page) else { return };
        let mut backfill = match Backfill::new(node, page) {
            Ok(backfill) => backfill,
            Err(failure) => return tracing::debug!(%failure, "cannot read the page's holes"),
        };

        let mut has_asked = false;
        self.try_each_peer(&mut |source| {
            has_asked = true;
            backfill.fill_from_peer(source);
            !backfill.needs_source()
        });
        if !has_asked {
            backfill.fill_from_snapshots();
        }
        backfill.record_remaining_holes(has_asked);
    }

    /// Fetches a missing page by its history. The sync engine continues from the known seal.
    fn fetch_history_up_to(&self, known: KnownSeal) {
        let page = self.page;
        if self.is_downloading() {
            return;
        }

        self.try_each_peer(&mut |source| {
            let node = self.shared.node.clone();
            let Some((replayed, log)) = backfill::fetch_history_up_to(&node, &page, known, source)
            else {
                return false;
            };

            // The engine's thread writes the downloads of this page, so it also writes this log.
            self.shared.query_engine(BACKGROUND_TIMEOUT, move |_| {
                let awaited = known_seals::find_unproved_seal(&node.lock_state(), &page);
                if awaited.is_some_and(|(_, awaited)| awaited == known)
                    && let Err(failure) =
                        node.store_and_serve_page(replayed, log, Cause::Fetched, &mut |_, _, _| {})
                {
                    tracing::warn!(%page, %failure, "the replayed page was not stored");
                }
            });
            true
        });
    }

    fn is_downloading(&self) -> bool {
        let page = self.page;
        let bytes = self
            .shared
            .query_engine(PEERS_LOOK_PATIENCE, move |engine| engine.fetched_bytes(&page));
        bytes.is_none_or(|bytes| bytes > Some(0))
    }

    /// Runs `exchange` with each peer until it returns true.
    fn try_each_peer(&self, exchange: &mut dyn FnMut(PeerRequestFn) -> bool) -> bool {
        let rate = self.shared.node.follow_policies.for_page(&self.page).bytes_per_second_max;

        for peer in self.best_peers() {
            let mut deadline = clock::monotonic_now() + self.timeout;
            let mut latest = clock::monotonic_now() + self.timeout * PEER_TIME_LIMIT_FACTOR;
            let mut source = |request: Vec<u8>, bytes_max: usize| {
                let time_limit =
                    deadline.min(latest).since(clock::monotonic_now()).min(self.timeout * 4);
                let response = self.send_request(peer, request, bytes_max, time_limit, latest)?;
                let millis_at = |rate: u64| response.len() as u64 * 1000 / rate.max(1);

                // The user's bandwidth limit (N8) does not count against the peer.
                let pause = Duration::from_millis(rate.map_or(0, millis_at));
                clock::pause(pause);
                latest += pause;
                deadline += pause + time_at_minimum_rate(response.len() as u64);
                Some(response)
            };

            if exchange(&mut source) {
                return true;
            }
        }
        false
    }

    fn best_peers(&self) -> Vec<PublicKey> {
        let page = self.page;
        let progress =
            self.shared.query_engine(PEERS_LOOK_PATIENCE, move |engine| engine.progress(&page));
        let peers = progress.flatten().map_or_default(|progress| progress.peers);
        let mut peers: Vec<PublicKey> = peers.iter().map(|peer| peer.key).collect();

        let stored = self.shared.node.page(&page);
        let has_seat = |peer: &PublicKey| stored.as_ref().is_some_and(|page| page.is_named(peer));
        let salt = self.shared.node.random();
        peers.sort_compact_by_cached_key(|peer| {
            (Reverse(has_seat(peer)), Id::hash(&[&salt, peer.as_bytes()]))
        });

        // Some places are left for readers, who may have what the seats withhold.
        let seats = peers.iter().filter(|peer| has_seat(peer)).count();
        peers.drain(seats.min(PEERS_MAX - 2)..seats);
        peers.truncate(PEERS_MAX);
        peers
    }

    fn send_request(
        &self,
        peer: PublicKey,
        request: Vec<u8>,
        bytes_max: usize,
        time_limit: Duration,
        until: Tick,
    ) -> Option<Vec<u8>> {
        if time_limit.is_zero() {
            return None;
        }

        let shared = self.shared.clone();
        let received_bytes = Arc::new(AtomicU64::new(0));
        let counted = received_bytes.clone();
        let asking = async move {
            let on_progress = |progress: ResponseProgress| {
                counted.store(progress.received_bytes, Ordering::Relaxed);
            };
            shared.ask_peer_with_progress(&peer, request, bytes_max, time_limit, &on_progress).await
        };

        let (sender, receiver) = mpsc::sync_channel(1);
        let task = self.shared.runtime.spawn(async move { sender.send(asking.await) });

        // Other peers wait for their turn, so only the response itself earns time.
        let began = clock::monotonic_now();
        let remaining = || {
            let earned = time_at_minimum_rate(received_bytes.load(Ordering::Relaxed));
            until.min(began + time_limit + earned).since(clock::monotonic_now())
        };
        let response = loop {
            match receiver.recv_timeout(remaining()) {
                Err(RecvTimeoutError::Timeout) if !remaining().is_zero() => {}
                response => break response,
            }
        };
        task.abort();
        response.ok()?
    }
}
