//! State transfer: fetches the state at the newest seal, for a page that is new here or far behind (N5).
//!
//! Certificates prove the seal. The state comes in parts from several peers in parallel, and is installed once all
//! parts are here. Each part is requested by its hash, so that any peer that has the part can send it, even a peer
//! at another seal. The replica stores the parts, so that a download continues after a restart.

mod hedged;
mod small_page;

use std::{collections::BTreeSet, iter::repeat_with, time::Duration};

use djdns_base::key::PublicKey;
use djdns_governance::{
    chain::{
        ChainProof, ChainRefusal, TrustedSeal,
        certificate_chain::{climb, verify_from_genesis},
        compact::reusable_seats,
    },
    forks::Decision,
    limits::*,
    seal::Seal,
    snapshot::{Snapshot, Window},
};
use djdns_page::{
    entry::Rdata,
    genesis::Genesis,
    trie::{Builder, Excerpt, Fetch, Trie, WHOLE},
    trie_codec::PartReader,
};

use self::hedged::HedgedRequest;
use super::{
    FetchedParts, HistoryRefusal, LocalPage, Replica, StashedParts,
    context::PageContext,
    error::SyncError,
    fork_search::{back_off_forked_peer, request_evidence},
    future_seals::postpone_peer_seal,
    in_flight::InFlightRequests,
    light::SnapshotOffer,
    message::{CertificatesRequest, Part, Parts, Request, WindowRequest},
    page_lookup::{PageLookup, read_genesis},
    peer_manager::{PeerManager, Penalty},
    peer_state::{PeerState, is_seal_due},
};
use crate::limits::*;

/// The state transfer of one page.
#[derive(Default)]
pub(crate) struct SnapshotSync {
    download: Option<SnapshotDownload>,
}

/// A download that is under way.
#[derive(Default)]
struct SnapshotDownload {
    /// The height that is held; 0 also for a page that is new here.
    from: u64,
    genesis: Option<Genesis>,
    genesis_asked: HedgedRequest,
    target: Option<SnapshotTarget>,
    target_asked: HedgedRequest,
    fetch: Option<Fetch>,
    /// Leaves from an earlier download.
    stashed: Trie,
    state: Option<Trie>,
    window: Option<(Window, PublicKey)>,
    window_asked: HedgedRequest,
    in_flight: InFlightRequests,
    /// Peers that are missing parts of the state.
    peers_without: BTreeSet<PublicKey>,
    /// Peers whose history is known to continue the one that is held.
    same_history: BTreeSet<PublicKey>,
}

/// The seal whose state is fetched.
struct SnapshotTarget {
    known: TrustedSeal,
    proofs: Vec<ChainProof>,
    /// The seats in the proofs, if they are many. The state has most of them too.
    seats: Option<Excerpt>,
    /// The peer that sent the proofs.
    source: PublicKey,
}

impl SnapshotSync {
    /// Begins a download above the height that is held, with what is stored of an earlier one.
    pub(crate) fn begin(&mut self, from: u64, stashed: StashedParts) {
        let genesis = stashed.genesis.and_then(|bytes| Genesis::decode(&bytes).ok());
        let stashed = stashed.leaves;
        self.download =
            Some(SnapshotDownload { from, genesis, stashed, ..SnapshotDownload::default() });
    }

    pub(crate) fn is_active(&self) -> bool {
        self.download.is_some()
    }

    pub(crate) fn stop(&mut self) {
        self.download = None;
    }

    /// Whether the genesis is here.
    pub(crate) fn has_genesis(&self) -> bool {
        self.download.as_ref().is_some_and(|download| download.genesis.is_some())
    }

    /// Whether the seal whose state is fetched is known.
    pub(crate) fn has_target(&self) -> bool {
        self.download.as_ref().is_some_and(|download| download.target.is_some())
    }

    /// The seal whose state is fetched, once it is known.
    pub(crate) fn target_offer(&self) -> Option<SnapshotOffer<'_>> {
        let download = self.download.as_ref()?;
        let genesis = download.genesis.as_ref()?;
        let target = download.target.as_ref()?;

        let in_proofs = target.seats.as_ref().map_or(0, Excerpt::value_bytes) as u64;
        let fetched_bytes = in_proofs + download.fetch.as_ref().map_or(0, Fetch::done_bytes);
        Some(SnapshotOffer { genesis, proofs: &target.proofs, giver: target.source, fetched_bytes })
    }

    /// The received bytes, and their approximate share of the state in thousandths.
    pub(crate) fn progress(&self) -> (u64, u32) {
        let fetch = self.download.as_ref().and_then(|download| download.fetch.as_ref());
        let share = fetch.map_or(0, |fetch| fetch.share() / (WHOLE / 1000));
        (fetch.map_or(0, Fetch::done_bytes), share as u32)
    }

    /// Requests what is missing, and installs the state once it is complete. Returns its source if it was installed.
    pub(crate) fn run(
        &mut self,
        held: Option<&LocalPage>,
        page: &mut PageContext,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) -> Option<PublicKey> {
        let height = held.map(|held| held.governance.page().height());
        let download = self.download.as_mut()?;
        if height.is_some_and(|height| height != download.from) {
            self.download = None;
            page.schedule_wakeup(manager.now.tick());
            return None;
        }

        // Each step needs the one before: the genesis, the target seal, its history, and the state.
        if let Some(held) = held {
            download.genesis = Some(held.governance.page().genesis().clone());
        }
        if download.genesis.is_none() {
            download.request_genesis(page, manager);
            return None;
        }
        if download.target.is_none() {
            self.request_target_proofs(held.is_some(), page, manager, replica);
            return None;
        }
        if !self.continues_history(held, page, manager) {
            return None;
        }

        let download = self.download.as_mut()?;
        download.begin_fetch(held);
        download.request_parts(page, manager);
        // If a query is waiting, the window is requested early, which saves a round trip.
        let is_awaited = page.lookup.as_ref().is_some_and(PageLookup::is_on_demand);
        download.request_window(is_awaited, page, manager);

        self.install(page, manager, replica)
    }

    /// Handles a response with the genesis. `items` is `None` if the request failed.
    pub(crate) fn on_genesis(
        &mut self,
        peer: &PublicKey,
        items: Option<Vec<Rdata>>,
        page: &mut PageContext,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        let Some(download) = self.download.as_mut().filter(|download| download.genesis.is_none())
        else {
            return;
        };
        download.genesis_asked.on_response();

        let Some(items) = items else { return page.on_peer_timeout(peer, manager) };
        let Some(Rdata(bytes)) = items.into_iter().next() else {
            manager.penalize(peer, Penalty::Withheld);
            return page.back_off_peer(peer, manager);
        };

        let genesis = match read_genesis(&page.id, &bytes) {
            Ok(genesis) => genesis,
            Err(what) => return manager.ban_for_false_data(peer, what),
        };
        if let Some(why) =
            page.lookup.as_ref().and_then(|lookup| lookup.genesis_refusal_reason(&genesis))
        {
            self.download = None;
            return page.abandon_lookup(why, manager);
        }

        if let Err(why) = replica.stash(&page.id, Some(&bytes), &[]) {
            self.download = None;
            return page.on_store_failure(why, manager, replica);
        }
        download.genesis = Some(genesis);
        page.reward_peer(peer, manager);
    }

    /// Requests the certificates that lead to the newest seal, from one of the peers that are furthest ahead.
    fn request_target_proofs(
        &mut self,
        is_held: bool,
        page: &mut PageContext,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        let Some(download) = &mut self.download else { return };
        let from = download.from;
        let hedged = download.target_asked;
        if !hedged.may_send(page, manager) {
            return;
        }

        let now = manager.now.tick();
        let unix = manager.now.unix;
        let is_candidate = |state: &PeerState| {
            (state.standing.height > from || !is_held)
                && !state.has_future_seal(unix)
                && state.avoided_until <= now
        };
        let peers = page.available_peers(now, is_candidate);

        let height =
            |peer: &PublicKey| page.peers.get(peer).map_or(0, |state| state.standing.height);
        let top = peers.iter().map(height).max().unwrap_or(0);
        // A peer that claims a height far above all other peers may lie. It is asked first, and only once.
        let highest = peers
            .iter()
            .filter(|peer| height(peer).saturating_add(SEALS_REPLAYED_MAX as u64) >= top);
        let highest = hedged.exclude_late_peers(highest.copied().collect(), manager);
        let Some(peer) = manager.choose_best_peer(highest) else {
            let is_ahead = |state: &PeerState| state.standing.height > from;
            if is_held && peers.is_empty() && !page.peers.values().any(is_ahead) {
                self.download = None;
            }
            return;
        };

        if height(&peer) == 0 {
            return download.set_genesis_as_target(&peer, page, manager, replica);
        }

        let above = CertificatesRequest { page: page.id, height: from };
        let late_at = manager.late_at(&peer);
        if page.send_request(&peer, Request::Chain(above), manager) {
            download.target_asked.on_sent(late_at, page);
        }
    }

    /// Handles the proofs of a ladder. `None` if the request failed.
    pub(crate) fn on_chain(
        &mut self,
        peer: &PublicKey,
        above: CertificatesRequest,
        proofs: Option<Vec<ChainProof>>,
        page: &mut PageContext,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        let held = replica.held(&page.id);
        let Some(download) = &mut self.download else { return };
        download.target_asked.on_response();
        if download.target.is_some() {
            // The other peer of this hedged request was faster.
            return;
        }
        let Some(proofs) = proofs else { return page.on_peer_timeout(peer, manager) };

        let height = held.as_ref().map_or(0, |held| held.governance.page().height());
        let is_current = download.from == height && above.height == height;
        let Some(genesis) = download.genesis.clone().filter(|_| is_current) else {
            self.download = None;
            return;
        };

        if proofs.is_empty() {
            manager.penalize(peer, Penalty::Withheld);
            return page.back_off_peer(peer, manager);
        }

        // The installation repeats this check. A fault that it found first would be blamed on the window's source.
        let verified = match &held {
            Some(held) => climb(held.governance.page(), &proofs),
            None => verify_from_genesis(&genesis, &proofs),
        };
        match verified {
            Ok(_)
                if held.is_none()
                    && page.known_seal.is_some_and(|known| !known.proves(&proofs)) =>
            {
                page.on_known_seal_unproved(peer, manager, replica);
            }
            // The seal is held back until it is due (T7). Peers at lower seals may be useful until then.
            Ok(known)
                if known.head.height > height
                    && !is_seal_due(known.head.time, manager.now.unix) =>
            {
                if held.is_some() {
                    self.download = None;
                }
                postpone_peer_seal(peer, known.head.height, known.head.time, page, manager);
            }
            Ok(known) if known.head.height > height => {
                // A copy that is held has most of the seats already.
                let newest = proofs.last().filter(|_| held.is_none());
                let seats = newest.and_then(|proof| reusable_seats(proof).pop());
                download.set_target(SnapshotTarget { known, proofs, seats, source: *peer });
                page.reward_peer(peer, manager);
            }
            Ok(_) => {
                manager.penalize(peer, Penalty::Withheld);
                page.back_off_peer(peer, manager);
            }
            // A peer on another history has no certificates that lead on from the seal that is held.
            Err(why) if held.is_some() => {
                if !matches!(why, ChainRefusal::TooFewKnown { .. }) {
                    manager.penalize(peer, Penalty::Withheld);
                }
                if let Some(state) = page.peers.get(peer) {
                    request_evidence(peer, height, state.standing.seal, page, manager);
                }
                page.back_off_peer(peer, manager);
                // Other peers may have the next seals, which then are replayed.
                self.download = None;
                page.schedule_wakeup(manager.now.tick());
            }
            Err(why) => manager.ban_for_false_data(peer, format!("invalid certificates: {why}")),
        }
    }

    /// Whether the target continues the history that is held, and agrees with the operator's decisions on forks
    /// (T4). The window of seals below it shows that before the state is fetched, once for each peer that gives a
    /// target.
    fn continues_history(
        &mut self,
        held: Option<&LocalPage>,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) -> bool {
        let Some(download) = &mut self.download else { return false };
        let Some(target) = &download.target else { return false };
        let to = target.known.head.height;
        let source = target.source;

        // Without a held page there is no history to continue.
        let Some(held) = held else { return true };
        if to == 0 || download.same_history.contains(&source) {
            return true;
        }

        let Some((window, window_source)) = &download.window else {
            download.request_window(true, page, manager);
            return false;
        };
        if let Err(why) = window.check(&target.known) {
            let what = format!("the snapshot's list of recent seals is invalid: {why}");
            manager.ban_for_false_data(window_source, what);
            download.window = None;
            return false;
        }

        let fork = held.governance.check_history(window).err();
        let shown = window.shown(&target.proofs).map(Seal::id);
        let missing = || held.forks.missing(download.from, to, &shown.collect());
        let why = fork.map(|fork| fork.to_string()).or_else(|| {
            let Decision { height, seal, .. } = missing()?;
            let seal = seal.short();
            Some(format!(
                "the operator chose seal {seal} at height {height}, but the peer's seals do not include it\n\
                 If they only start above that height, import a bundle from a node that has held the page since then"
            ))
        });
        if let Some(why) = why {
            self.download = None;
            back_off_forked_peer(&source, &why, page, manager);
            return false;
        }

        download.same_history.insert(source);
        true
    }

    /// Handles a response with parts of the state. `items` is `None` if the request failed.
    pub(crate) fn on_parts(
        &mut self,
        peer: &PublicKey,
        asked: &Parts,
        items: Option<Vec<Rdata>>,
        page: &mut PageContext,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        let Some(download) = &mut self.download else { return };
        let is_answer = items.is_some();
        download.in_flight.on_request_ended(peer, asked, is_answer, manager.now.tick());
        let Some(fetch) = &mut download.fetch else { return };

        // Rows that are missing at the end of an answer count as empty.
        let items =
            items.unwrap_or_default().into_iter().chain(repeat_with(|| Rdata(Box::default())));
        let mut fetched = FetchedParts::default();
        let mut fault = None;
        let mut received = 0;
        for (part, Rdata(bytes)) in asked.parts.iter().zip(items) {
            if !fetch.lacks(&part.path, &part.hash) {
                // Another peer was faster, or the request was for an earlier root.
                received += usize::from(!bytes.is_empty());
                continue;
            }
            if bytes.is_empty() {
                if !download.in_flight.is_part_requested(&part.path) {
                    fetch.failed(&part.path);
                }
                continue;
            }

            let mut nodes = PartReader::new(&bytes, PIECE_SHOWN_BYTES_MAX);
            match fetch.take_nodes(&part.path, &mut nodes) {
                Ok(leaves) => {
                    received += 1;
                    if !leaves.is_empty() {
                        fetched.leaves.extend(leaves);
                        fetched.encoded.push(Rdata(bytes));
                    }
                }
                Err(why) => {
                    fetch.failed(&part.path);
                    fault = Some(format!("a part of the page's snapshot is invalid: {why}"));
                }
            }
        }

        let fetched_bytes = fetch.done_bytes();
        if received == 0 && !page.is_peer_awaiting_response(peer) {
            download.peers_without.insert(*peer);
        }
        let stored = if fetched.leaves.is_empty() {
            Ok(())
        } else {
            replica.stash_fetched(&page.id, fetched)
        };
        match fault {
            Some(what) => manager.ban_for_false_data(peer, what),
            None if received > 0 => page.reward_peer(peer, manager),
            None if is_answer => download.on_no_parts(peer, page, manager),
            None => page.on_peer_timeout(peer, manager),
        }

        if let Err(why) = stored {
            self.download = None;
            return page.on_store_failure(why, manager, replica);
        }
        if let Some(max) = page.bytes_max().filter(|max| fetched_bytes > *max) {
            self.download = None;
            manager.too_large = Some((page.id, max));
            page.abort_download(page.too_large_message(max), manager);
        }
    }

    /// Handles a response with the window of seals. `items` is `None` if the request failed.
    pub(crate) fn on_window(
        &mut self,
        peer: &PublicKey,
        asked: WindowRequest,
        items: Option<Vec<Rdata>>,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) {
        let Some(download) = &mut self.download else { return };
        download.window_asked.on_response();
        if download.window.is_some() {
            return;
        }
        let Some(target) = &download.target else { return };
        if target.known.head.seal != asked.seal {
            return;
        }
        let Some(items) = items else { return page.on_peer_timeout(peer, manager) };
        let Some(item) = items.first() else {
            // The peer has moved to a higher seal, for which it can be asked again.
            if target.source == *peer {
                download.target = None;
            }
            return page.back_off_peer(peer, manager);
        };

        match Window::decode(&item.0) {
            Ok(window) => download.window = Some((window, *peer)),
            Err(why) => {
                let what = format!("the snapshot's list of recent seals is invalid: {why}");
                manager.ban_for_false_data(peer, what);
            }
        }
    }

    /// Installs the state if nothing is missing. Returns its source if it was installed.
    fn install(
        &mut self,
        page: &mut PageContext,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) -> Option<PublicKey> {
        let download = self.download.as_mut()?;
        let target = download.target.as_ref()?;
        if download.state.is_none() {
            let fetch = download.fetch.take_if(|fetch| fetch.is_complete())?;
            let Ok(state) = fetch.finish() else {
                self.download = None;
                page.abort_download(SyncError::MalformedSnapshot.to_string(), manager);
                return None;
            };
            download.state = Some(state);
        }

        if target.known.head.height > 0 && download.window.is_none() {
            download.request_window(false, page, manager);
            return None;
        }

        let state = download.state.clone()?;
        let genesis = download.genesis.as_ref()?;
        let (window, source) =
            download.window.take().unwrap_or_else(|| (Window::default(), target.source));
        let proofs = target.proofs.clone();
        let snapshot = Snapshot { genesis: genesis.encode(), proofs, state, window };

        match replica.adopt(snapshot) {
            Ok(()) => {
                self.download = None;
                page.reward_peer(&source, manager);
                return Some(source);
            }
            Err(HistoryRefusal::Fault(what)) => manager.ban_for_false_data(&source, what),
            Err(HistoryRefusal::NotNow(_)) => {
                self.download = None;
                page.back_off_peer(&source, manager);
            }
            Err(HistoryRefusal::Here(why)) => {
                self.download = None;
                page.on_store_failure(why, manager, replica);
            }
        }
        None
    }
}

impl SnapshotDownload {
    fn request_genesis(&mut self, page: &mut PageContext, manager: &mut PeerManager) {
        if !self.genesis_asked.may_send(page, manager) {
            return;
        }

        let peers = page.available_peers(manager.now.tick(), |_| true);
        let Some(peer) =
            manager.choose_best_peer(self.genesis_asked.exclude_late_peers(peers, manager))
        else {
            return;
        };
        let late_at = manager.late_at(&peer);
        if page.send_request(&peer, Request::Genesis(page.id), manager) {
            self.genesis_asked.on_sent(late_at, page);
        }
    }

    /// Targets the state of a page that was never sealed, which its genesis describes.
    fn set_genesis_as_target(
        &mut self,
        source: &PublicKey,
        page: &mut PageContext,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        if page.known_seal.is_some() {
            return page.on_known_seal_unproved(source, manager, replica);
        }

        let Some(genesis) = &self.genesis else { return };
        let known = TrustedSeal::genesis(genesis);
        self.set_target(SnapshotTarget { known, proofs: Vec::new(), seats: None, source: *source });
        page.schedule_wakeup(manager.now.tick());
    }

    /// Targets another seal. The parts that were received for the previous target are kept.
    fn set_target(&mut self, target: SnapshotTarget) {
        self.peers_without.clear();
        self.window = None;
        if let Some(state) = self.state.take() {
            self.stashed = state;
        }
        self.fetch = self.fetch.take().map(|fetch| fetch.retarget(target.known.state_root));
        self.target = Some(target);
    }

    fn begin_fetch(&mut self, held: Option<&LocalPage>) {
        let Some(target) = &self.target else { return };
        if self.fetch.is_none() && self.state.is_none() {
            let local = match held {
                Some(held) => held.governance.page().state().clone(),
                None => target.seats.as_ref().map_or_default(excerpt_to_trie),
            };
            let stashed = std::mem::take(&mut self.stashed);
            self.fetch = Some(Fetch::resumed(target.known.state_root, local, stashed));
        }
    }

    /// Requests different parts from several peers in parallel.
    fn request_parts(&mut self, page: &mut PageContext, manager: &mut PeerManager) {
        let mut share = usize::MAX;
        loop {
            let Some(fetch) = &mut self.fetch else { return };
            if fetch.is_complete() {
                return;
            }
            if fetch.waiting() == 0 || self.in_flight.is_full(fetch) {
                return self.hedge_parts(page, manager);
            }
            if let Some(at) = page.rate_limited_until(manager.now.tick()) {
                return page.schedule_wakeup(at);
            }

            let from = self.from;
            let mut peers =
                page.available_peers(manager.now.tick(), |state| state.standing.height >= from);
            peers.retain(|peer| !self.peers_without.contains(peer));
            let Some(peer) = manager.choose_best_peer(peers.iter().copied()) else {
                // No peer has this state any more: another seal is the newest.
                if peers.is_empty() && self.in_flight.count() == 0 {
                    self.target = None;
                    self.peers_without.clear();
                    page.schedule_wakeup(manager.now.tick() + Duration::from_secs(1));
                }
                return self.hedge_parts(page, manager);
            };

            // Even a small page is spread over all peers, so that a late peer holds up only its own parts.
            if share == usize::MAX && fetch.is_new_copy() {
                share = fetch.waiting().div_ceil(peers.len());
            }
            let bytes_max = page.part_bytes_max();
            let wants = fetch.next(page.parts_max(bytes_max).min(share));
            let paths: Vec<_> = wants.iter().map(|want| want.path.clone()).collect();
            let parts: Vec<Part> = wants
                .into_iter()
                .map(|want| Part {
                    path: want.path,
                    hash: want.hash,
                    bytes_max: want.bytes_max.min(bytes_max),
                })
                .collect();
            let late_at = manager.late_at(&peer);
            let parts = Parts { page: page.id, parts };
            if !page.send_request(&peer, Request::Subtrees(parts.clone()), manager) {
                for path in &paths {
                    fetch.failed(path);
                }
                return page.schedule_wakeup(manager.now.tick() + Duration::from_secs(1));
            }
            self.in_flight.record_request(&peer, parts, late_at, manager.now.tick());
        }
    }

    /// Requests late parts from a second peer.
    fn hedge_parts(&mut self, page: &mut PageContext, manager: &mut PeerManager) {
        let now = manager.now.tick();
        loop {
            let blocked_until = page.rate_limited_until(now);
            let Some(fetch) = &self.fetch else { return };
            if let Some(at) = self.in_flight.next_late_at(now) {
                page.schedule_wakeup(at);
            }
            let Some((late_peer, parts)) = self.in_flight.find_late_request(now, fetch) else {
                return;
            };
            if let Some(at) = blocked_until {
                return page.schedule_wakeup(at);
            }

            let from = self.from;
            let late = manager.late_peers();
            let mut peers = page.available_peers(now, |state| state.standing.height >= from);
            peers.retain(|peer| {
                *peer != late_peer && !self.peers_without.contains(peer) && !late.contains_key(peer)
            });
            let Some(peer) = manager.choose_best_peer(peers) else { return };
            let parts = Parts { page: page.id, parts };
            let late_at = manager.late_at(&peer);
            if !page.send_request(&peer, Request::Subtrees(parts.clone()), manager) {
                return page.schedule_wakeup(now + Duration::from_secs(1));
            }
            self.in_flight.record_hedge_request(&late_peer, &peer, parts, late_at, now);
        }
    }

    /// Handles a peer that has none of the parts. If it is still known to stand at the target, news of its move is
    /// under way or was lost, so it is asked for its standing.
    fn on_no_parts(&self, peer: &PublicKey, page: &mut PageContext, manager: &mut PeerManager) {
        let seal = self.target.as_ref().map(|target| target.known.head.seal);
        if page.peers.get(peer).is_some_and(|state| Some(state.standing.seal) == seal) {
            page.send_request(peer, Request::Standings(vec![page.id]), manager);
            page.back_off_peer(peer, manager);
        }
    }

    /// Requests the window of seals that operations may name (N5): after the state, or first if `is_first`.
    fn request_window(
        &mut self,
        is_first: bool,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) {
        let Some(target) = &self.target else { return };
        let head = target.known.head;
        let source = target.source;
        let is_fetched =
            self.state.is_some() || self.fetch.as_ref().is_some_and(Fetch::is_complete);
        if head.height == 0 || self.window.is_some() || !(is_fetched || is_first) {
            return;
        }
        if !self.window_asked.may_send(page, manager) {
            return;
        }

        // The first request goes to the target's source, if possible.
        let mut peers =
            page.available_peers(manager.now.tick(), |state| state.standing.height >= head.height);
        let is_late = manager.late_peers().contains_key(&source);
        if self.window_asked.asked == 0 && peers.contains(&source) && !is_late {
            peers = vec![source];
        }

        let candidates = self.window_asked.exclude_late_peers(peers.clone(), manager);
        let Some(peer) = manager.choose_best_peer(candidates) else {
            // If no peer is at the target any more, another seal is the newest.
            let has_target = |state: &PeerState| state.standing.height >= head.height;
            if peers.is_empty() && !page.peers.values().any(has_target) {
                self.target = None;
                // Peers send no news of a page that is only wanted here, so the source's standing may be out of date.
                if page.lookup.is_some() {
                    page.send_request(&source, Request::Standings(vec![page.id]), manager);
                    page.back_off_peer(&source, manager);
                }
            }
            return;
        };

        let request = Request::Window(WindowRequest { page: page.id, seal: head.seal });
        let late_at = manager.late_at(&peer);
        if page.send_request(&peer, request, manager) {
            self.window_asked.on_sent(late_at, page);
        }
    }
}

/// The trie of the leaves that an excerpt shows.
fn excerpt_to_trie(excerpt: &Excerpt) -> Trie {
    let mut leaves = Builder::default();
    for (key, value) in excerpt.leaves() {
        leaves.push(*key, &[value]);
    }
    leaves.finish()
}
