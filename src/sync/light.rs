//! Fetches the buckets of a light copy, and keeps them current by seals (N12, T5).
//!
//! A node does not announce a light copy, so it gets no news of the page and no requests for it. It asks peers for
//! their standing, for the proof of a newer seal, and for subtrees. The snapshot fetches the genesis and the first
//! proof, and [`LightSync::choose_light_or_full`] then chooses between the whole page and a light copy.
//!
//! The root page is always whole, because queries for names outside the pages pass through it. A light copy does not request
//! the window (N5), which lists the statements of up to 30 days. It looks for attestations only in the first piece of a
//! peer's open set, so it can be stale if that set is large.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use djdns_base::{
    id::Id,
    key::PublicKey,
    time::{Tick, Timestamp},
    util::sort::CompactSort,
};
use djdns_governance::{
    attest::Attestation,
    chain::ChainProof,
    light_seal::{LightProofError, deciding_excerpt},
    limits::*,
};
use djdns_page::{
    entry::Rdata,
    genesis::Genesis,
    owner_key,
    trie::{
        Path, Want,
        partial::{BucketUpdate, KeyPrefix, PartialTrie},
    },
    trie_codec,
};

use super::{
    Event, Pace,
    context::PageContext,
    error::SyncError,
    light_copy::{APEX_WILDCARD, CopyPolicy, LightCopy, LightStore},
    message::{CertificatesRequest, OpenAnswer, Part, Parts, Request, StatementsRequest},
    page_lookup::PageLookup,
    peer_manager::{PeerManager, Penalty},
    peer_state::is_seal_due,
};
use crate::limits::*;

mod participants;

/// Chooses the peers of a poll. The first has reported the newest seal, because stuck peers could fill a poll. The others are
/// random, because that peer could withhold the next seal.
fn choose_polled_peers(page: &PageContext, manager: &mut PeerManager) -> Vec<PublicKey> {
    let mut peers: Vec<PublicKey> = page.peers.keys().copied().collect();
    let first = manager.random_index(peers.len());
    peers.rotate_left(first);

    let newest = (0..peers.len()).max_by_key(|&at| page.peers[&peers[at]].standing.height);
    if let Some(at) = newest {
        peers[..=at].rotate_right(1);
    }

    peers.truncate(LIGHT_POLLED_PEERS);
    peers
}

/// The seal that a snapshot is about to fetch.
pub(crate) struct SnapshotOffer<'s> {
    pub genesis: &'s Genesis,
    /// From the genesis. Empty for a page that was never sealed.
    pub proofs: &'s [ChainProof],
    pub giver: PublicKey,
    /// Bytes of the state that the snapshot has fetched, or has from its proofs.
    pub fetched_bytes: u64,
}

/// The next step of the snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SnapshotNextStep {
    Continue,
    /// The page's size is being sampled.
    Wait,
    /// There is a light copy now, or the snapshot has to begin again.
    Stop,
}

/// The sync of one page's light copy.
#[derive(Default)]
pub(crate) struct LightSync {
    is_held: bool,
    /// The height of the copy's seal.
    pub height: u64,
    /// Whether all buckets are current, and no peer reports a newer seal.
    pub is_in_step: bool,
    /// The seal whose whole state may be fetched.
    approved: Option<Id>,
    trie: Option<PartialTrie>,
    /// Keys whose buckets are wanted.
    wanted: BTreeMap<Id, WantedBucket>,
    pending: Vec<PendingLightRequest>,
    /// Peers that did not send a requested subtree. They are asked for a newer seal.
    missed: BTreeSet<PublicKey>,
    /// Peers whose proofs did not start at a known seal. They are asked for the proofs from the genesis.
    from_genesis: BTreeSet<PublicKey>,
    /// Whether the next request for subtrees goes together with a request for a newer seal.
    checks_seal: bool,
    /// In ticks: until when the seal counts as checked, and when standings and attestations are requested next.
    checked_until: Tick,
    poll_at: Tick,
    attest_at: Tick,
    /// The leaves of participants under the newest seal, while they are being fetched. None for an absent leaf.
    seats: Option<BTreeMap<Id, Option<Vec<u8>>>>,
    /// The number of the user's keys that were looked up since the last poll.
    own_keys_checked: usize,
    /// When the whole page may be fetched for a participant.
    whole_at: Tick,
}

struct WantedBucket {
    /// In ticks.
    until: Tick,
    /// Chosen once, so that a better estimate of the page's size does not restart the fetch.
    prefix: Option<KeyPrefix>,
}

/// A request without a response so far.
struct PendingLightRequest {
    peer: PublicKey,
    request: Request,
    /// When another peer may be asked for the same data.
    late_at: Tick,
}

impl LightSync {
    /// Whether the page has a light copy.
    pub(crate) fn has_light_copy(&self) -> bool {
        self.is_held
    }

    /// Whether the page has a light copy that still lacks something.
    pub(crate) fn is_behind(&self) -> bool {
        self.is_held && !self.is_in_step
    }

    /// Requests the bucket of a key.
    pub(crate) fn want_bucket(&mut self, key: Id, now: Tick) {
        if self.wanted.len() <= LIGHT_PENDING_NAMES_MAX {
            let until = now + MISS_SOUGHT;
            self.wanted.entry(key).or_insert(WantedBucket { until, prefix: None }).until = until;
            self.checks_seal |= self.checked_until <= now;
        }
    }

    pub(crate) fn on_peer_left(&mut self, peer: &PublicKey) {
        self.missed.remove(peer);
        self.from_genesis.remove(peer);
    }

    /// Chooses between the whole page and a light copy, before and while the snapshot fetches the state.
    pub(crate) fn choose_light_or_full(
        &mut self,
        offer: &SnapshotOffer,
        page: &mut PageContext,
        manager: &mut PeerManager,
        store: &dyn LightStore,
    ) -> SnapshotNextStep {
        let seal = offer.proofs.last().map_or(page.id, |proof| proof.seal.id());
        if let Some(copy) = store.light_copy(&page.id) {
            // The whole page must not take the names back to an older seal, or to another history (T3).
            let is_later = || matches!(copy.seal.follow(offer.proofs), Ok(Some(_)));
            if self.approved != Some(seal) && seal != copy.seal.newest.id && !is_later() {
                page.back_off_peer(&offer.giver, manager);
                return SnapshotNextStep::Stop;
            }
            self.approved = Some(seal);
            return SnapshotNextStep::Continue;
        }
        let is_on_demand = page.lookup.as_ref().is_some_and(PageLookup::is_on_demand);
        let is_light = match store.copy_policy(&page.id) {
            _ if offer.genesis.raw().name.is_root() => false,
            CopyPolicy::Light => true,
            CopyPolicy::BySize
                if is_on_demand && offer.fetched_bytes > LIGHT_COPY_THRESHOLD_BYTES =>
            {
                true
            }
            CopyPolicy::BySize if is_on_demand && self.approved != Some(seal) => {
                match self.has_many_names(offer, page, manager) {
                    Ok(has_many) => has_many,
                    Err(step) => return step,
                }
            }
            CopyPolicy::BySize | CopyPolicy::Whole => false,
        };
        if !is_light {
            (self.approved, self.trie) = (Some(seal), None);
            return SnapshotNextStep::Continue;
        }
        let now = manager.now;
        match LightCopy::new(offer.genesis, offer.proofs, manager.next_random(), now.timestamp()) {
            Err(why) => manager.ban_for_false_data(&offer.giver, why.to_string()),
            Ok(copy) => {
                if store.add_light_copy(copy) {
                    (page.lookup, self.approved, self.is_held) = (None, None, true);
                    self.checked_until = now.tick() + LIGHT_SEAL_CHECK_VALIDITY;
                    self.poll_at = manager.jittered_deadline(LIGHT_POLL_INTERVAL);
                    self.want_bucket(owner_key(APEX_WILDCARD), now.tick());
                    manager.emit_event(Event::Ready { page: page.id });
                }
            }
        }
        SnapshotNextStep::Stop
    }

    /// Whether the page has too many names to be small. A page that was never sealed has no proof to show that, and
    /// is sampled.
    fn has_many_names(
        &mut self,
        offer: &SnapshotOffer,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) -> Result<bool, SnapshotNextStep> {
        if let Some(proof) = offer.proofs.last() {
            return Ok(
                deciding_excerpt(proof).sample_paths().leaves() >= LIGHT_COPY_THRESHOLD_NAMES
            );
        }
        // Such a peer has probably sealed the page by now.
        if let Some(peer) = self.missed.pop_first() {
            page.send_request(&peer, Request::Standings(vec![page.id]), manager);
            page.back_off_peer(&peer, manager);
            return Err(SnapshotNextStep::Stop);
        }
        let trie = self.partial_trie_for_root(offer.genesis.raw().state_root);
        match trie.sample() {
            _ if trie.is_dense() => Ok(true),
            Ok(sample) => Ok(sample.leaves() >= LIGHT_COPY_THRESHOLD_NAMES),
            Err(want) => {
                self.request_subtrees(vec![want], 0, page, manager);
                Err(SnapshotNextStep::Wait)
            }
        }
    }

    fn partial_trie_for_root(&mut self, root: Id) -> &mut PartialTrie {
        if self.trie.take_if(|trie| trie.root() != root).is_some() {
            self.seats.iter_mut().for_each(BTreeMap::clear);
        }
        self.trie.get_or_insert_with(|| PartialTrie::new(root))
    }

    /// Stores the buckets that are complete, and requests what is missing. `pulls`: changes may be fetched now (N8).
    pub(crate) fn advance(
        &mut self,
        pulls: bool,
        page: &mut PageContext,
        manager: &mut PeerManager,
        store: &dyn LightStore,
    ) {
        let Some(mut copy) = store.light_copy(&page.id) else {
            if self.is_held {
                *self = LightSync { pending: std::mem::take(&mut self.pending), ..Self::default() };
            }
            return;
        };
        self.is_held = true;
        self.height = copy.seal.newest.height;
        let now = manager.now;
        if page.policy.pace != Pace::Paused {
            self.poll_standings(&copy, page, manager);
            let (mut wants, mut is_changed) =
                self.update_buckets(&mut copy, pulls, now.tick(), now.timestamp());
            let follows = pulls && copy.forked.is_none();
            // Queries come first.
            if follows && wants.is_empty() {
                match self.update_seats(&mut copy, page) {
                    Ok(has_seats) => is_changed |= has_seats,
                    Err(missing) => wants = missing,
                }
                self.check_user_membership(&copy, page, manager, store);
            }
            if is_changed {
                store.replace_light_copy(copy.clone());
            }
            self.checks_seal &= !wants.is_empty();
            self.request_newer_seal(&copy, follows, page, manager);
            self.request_subtrees(wants, copy.salt, page, manager);
            if follows {
                self.request_attestations(&copy, page, manager);
            }
        }
        self.is_in_step = !page.peers.is_empty()
            && page.peers.values().all(|state| state.standing.height <= copy.seal.newest.height)
            && copy.buckets.outdated().next().is_none();
        store.update_light_freshness();
        let fresh_seconds = copy.stale_at().0.since(now.timestamp()).as_secs();
        if fresh_seconds > 0 {
            page.schedule_wakeup(
                now.tick() + Duration::from_secs(fresh_seconds).min(ATTESTATION_LIFE),
            );
        }
    }

    /// Asks some peers for their standing, on a page that is followed live.
    fn poll_standings(
        &mut self,
        copy: &LightCopy,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) {
        let now = manager.now.tick();
        let is_live = page.policy.pace == Pace::Live;
        if self.poll_at <= now {
            self.poll_at = manager.jittered_deadline(LIGHT_POLL_INTERVAL);
            self.own_keys_checked = 0;
            let age = manager.now.unix.saturating_sub(copy.seal.newest.time);
            if age >= LIGHT_SEATS_FETCH_AGE.as_secs() {
                self.seats.get_or_insert_default();
            }
            self.wanted
                .entry(owner_key(APEX_WILDCARD))
                .or_insert(WantedBucket { until: self.poll_at, prefix: None });
            for peer in choose_polled_peers(page, manager).into_iter().filter(|_| is_live) {
                page.send_request(&peer, Request::Standings(vec![page.id]), manager);
            }
            if page.peers.is_empty() && is_live {
                page.request_standings(manager);
            }
        }
        if is_live {
            page.schedule_wakeup(self.poll_at);
        }
    }

    /// Moves complete buckets into the copy. Returns the missing subtrees, and whether the copy has changed.
    fn update_buckets(
        &mut self,
        copy: &mut LightCopy,
        pulls: bool,
        ticks: Tick,
        unix: Timestamp,
    ) -> (Vec<Want>, bool) {
        self.partial_trie_for_root(copy.seal.newest.state_root);
        let LightSync { trie: Some(trie), wanted, .. } = self else { return Default::default() };
        let mut is_changed = false;
        wanted.retain(|key, wanted| wanted.until > ticks && !copy.buckets.covers(key));
        if copy.names().is_none() {
            match trie.sample() {
                Ok(sample) => (copy.sampled, is_changed) = (Some(sample.leaves()), true),
                Err(want) => {
                    let keys =
                        wanted.keys().filter(|_| trie.is_dense()).take(LIGHT_FETCH_BUCKETS_MAX);
                    let upper = keys.filter_map(|key| trie.upper_levels(key));
                    return (upper.chain([want]).collect(), false);
                }
            }
        }
        let names = copy.names().unwrap_or_default();
        // Each pass finishes a bucket or is the last one. A finished bucket lets the next bucket begin.
        loop {
            let mut wants = Vec::new();
            let mut is_finished = false;
            let mut keys: Vec<(Tick, Id)> =
                wanted.iter().map(|(key, bucket)| (bucket.until, *key)).collect();
            keys.sort_compact();
            for (_, key) in keys.into_iter().take(LIGHT_FETCH_BUCKETS_MAX) {
                let Some(one) = wanted.get_mut(&key) else { continue };
                let prefix = *one.prefix.get_or_insert_with(|| KeyPrefix::among(&key, names));
                let update = match copy.buckets.covers(&key) {
                    true => BucketUpdate::Done,
                    false => Arc::make_mut(&mut copy.buckets).update(prefix, trie, unix),
                };
                match update {
                    BucketUpdate::Missing(missing) => {
                        wants.extend(missing);
                        continue;
                    }
                    BucketUpdate::TooLarge => one.prefix = prefix.narrowed(&key),
                    BucketUpdate::Done => one.prefix = None,
                }
                if one.prefix.is_none() {
                    wanted.remove(&key);
                }
                is_finished = true;
            }
            let outdated =
                copy.buckets.outdated().filter(|_| pulls).take(LIGHT_COMPARE_BUCKETS_MAX);
            for prefix in outdated.collect::<Vec<_>>() {
                let buckets = Arc::make_mut(&mut copy.buckets);
                match buckets.update(prefix, trie, unix) {
                    BucketUpdate::Missing(missing) => wants.extend(missing),
                    BucketUpdate::Done => is_finished = true,
                    BucketUpdate::TooLarge => {
                        buckets.remove(prefix);
                        is_finished = true;
                    }
                }
            }
            let bytes_max = match is_finished {
                true => Some(LIGHT_UNFINISHED_BYTES_MAX),
                false => wants.is_empty().then_some(LIGHT_UPPER_LEVELS_BYTES_MAX),
            };
            if bytes_max.is_some_and(|max| trie.bytes() > max) {
                *trie = PartialTrie::new(trie.root());
            }
            if !is_finished {
                return (wants, is_changed);
            }
            is_changed = true;
        }
    }

    /// Requests the proof of a newer seal: from a peer that reports one, or that may have one. Also requests the proof
    /// of each reported seal that contradicts this history (T4).
    fn request_newer_seal(
        &mut self,
        copy: &LightCopy,
        pulls: bool,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) {
        let now = manager.now.tick();
        let held = copy.seal.newest.height;
        for (peer, state) in page.peers.iter_mut().filter(|_| pulls) {
            let seal = state.standing.seal;
            if copy.seal.contradicts(state.standing.height, &seal)
                && state.evidence.replace(seal) != Some(seal)
            {
                self.from_genesis.insert(*peer);
            }
        }
        if self
            .requests_not_yet_late(now, page)
            .any(|pending| matches!(pending.request, Request::Chain(_)))
        {
            return;
        }
        let is_asked = |peer: &PublicKey| {
            let mut pending = self.pending.iter();
            pending.any(|pending| {
                pending.peer == *peer && matches!(pending.request, Request::Chain(_))
            })
        };
        let mut available = page.available_peers(now, |_| true);
        available.retain(|peer| !is_asked(peer));
        let is_ahead = |peer: &PublicKey| {
            self.missed.contains(peer)
                || self.from_genesis.contains(peer)
                || pulls && page.peers.get(peer).is_some_and(|state| state.standing.height > held)
        };
        let ahead: Vec<PublicKey> = available.iter().copied().filter(is_ahead).collect();
        let peers = if ahead.is_empty() && self.checks_seal { available } else { ahead };
        let Some(peer) = manager.choose_best_peer(peers.iter().copied()) else { return };
        let height = if self.from_genesis.contains(&peer) { 0 } else { held };
        if self.send_request(
            peer,
            Request::Chain(CertificatesRequest { page: page.id, height }),
            page,
            manager,
        ) {
            self.checks_seal = false;
        }
    }

    /// The requests that are not late. The page wakes when the next one is late.
    fn requests_not_yet_late(
        &self,
        now: Tick,
        page: &mut PageContext,
    ) -> impl Iterator<Item = &PendingLightRequest> + use<'_> {
        let in_time = self.pending.iter().filter(move |pending| pending.late_at > now);
        in_time.clone().for_each(|pending| page.schedule_wakeup(pending.late_at));
        in_time
    }

    fn send_request(
        &mut self,
        peer: PublicKey,
        request: Request,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) -> bool {
        let late_at = manager.late_at(&peer);
        let is_sent = page.send_request(&peer, request.clone(), manager);
        if is_sent {
            self.pending.push(PendingLightRequest { peer, request, late_at });
        }
        page.schedule_wakeup(if is_sent { late_at } else { manager.now.tick() + BUSY_PEER_RETRY });
        is_sent
    }

    /// Requests subtrees. Each sixteenth of the trie has its own order of peers, so that a peer sees only a share of
    /// the buckets, and always the same share.
    fn request_subtrees(
        &mut self,
        wants: Vec<Want>,
        salt: u64,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) {
        let now = manager.now.tick();
        let mut parts: BTreeMap<Path, Part> = BTreeMap::new();
        for Want { path, hash, bytes_max } in wants {
            let part = parts.entry(path.clone()).or_insert(Part { path, hash, bytes_max });
            part.bytes_max = part.bytes_max.max(bytes_max).min(page.part_bytes_max());
        }
        for one in self.requests_not_yet_late(now, page) {
            match &one.request {
                // The seal is probably outdated. Other peers would only learn the prefixes.
                Request::Chain(_) if self.missed.contains(&one.peer) => return,
                Request::Subtrees(asked) => parts.retain(|_, part| {
                    !asked
                        .parts
                        .iter()
                        .any(|requested| requested.hash == part.hash && requested.path == part.path)
                }),
                _ => {}
            }
        }
        if parts.is_empty() {
            return;
        }
        let is_late = |peer: &PublicKey| {
            let is_subtrees =
                |pending: &PendingLightRequest| matches!(pending.request, Request::Subtrees(_));
            self.pending.iter().any(|pending| {
                pending.peer == *peer && pending.late_at <= now && is_subtrees(pending)
            })
        };
        let mut peers = page.available_peers(now, |_| true);
        peers.retain(|peer| !self.missed.contains(peer) && !is_late(peer));
        let mut by_peer: BTreeMap<PublicKey, Vec<Part>> = BTreeMap::new();
        let mut chosen: BTreeMap<u8, Option<PublicKey>> = BTreeMap::new();
        for (path, part) in parts {
            let nibble = path.first_nibble().unwrap_or(16);
            let rank =
                |peer: &PublicKey| Id::hash(&[&salt.to_be_bytes(), &[nibble], peer.as_bytes()]);
            let first = || peers.iter().copied().max_by_key(rank);
            let Some(peer) = *chosen.entry(nibble).or_insert_with(first) else { return };
            by_peer.entry(peer).or_default().push(part);
        }
        for (peer, parts) in by_peer {
            for parts in parts.chunks(PARTS_ASKED_MAX) {
                let request = Request::Subtrees(Parts { page: page.id, parts: parts.to_vec() });
                if !self.send_request(peer, request, page, manager) {
                    break;
                }
            }
        }
    }

    /// Requests the ids of a peer's open set, if the seal is about to become stale (T6).
    fn request_attestations(
        &mut self,
        copy: &LightCopy,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) {
        let now = manager.now;
        let is_due = copy.attested_until < now.timestamp() + LIGHT_ATTEST_RENEW_MARGIN;
        if !is_due || self.attest_at > now.tick() {
            return;
        }
        let peers =
            page.available_peers(now.tick(), |state| state.standing.seal == copy.seal.newest.id);
        let Some(peer) = manager.choose_best_peer(peers) else { return };
        let Some(hash) = page.peers.get(&peer).map(|state| state.standing.open) else { return };
        let root = Part { path: Path::ROOT, hash, bytes_max: OPEN_PIECE_BYTES as u32 };
        if self.send_request(
            peer,
            Request::Open(Parts { page: page.id, parts: vec![root] }),
            page,
            manager,
        ) {
            self.attest_at = manager.jittered_deadline(LIGHT_POLL_INTERVAL);
        }
    }

    /// Whether a response is for the light copy. Its request has then ended.
    pub(crate) fn take_pending_request(&mut self, peer: &PublicKey, request: &Request) -> bool {
        let at = self
            .pending
            .iter()
            .position(|pending| pending.peer == *peer && pending.request == *request);
        at.map(|at| self.pending.swap_remove(at)).is_some()
    }

    /// Takes the upper part of an open set, and requests the statements in it. Attestations have no place of their own.
    pub(crate) fn on_open_set_response(
        &mut self,
        peer: &PublicKey,
        asked: &Parts,
        answer: Option<OpenAnswer>,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) {
        let Some(answer) = answer else { return page.on_peer_timeout(peer, manager) };
        let (Some(part), Some(Rdata(bytes))) = (asked.parts.first(), answer.parts.first()) else {
            return;
        };
        if bytes.is_empty() {
            // The open set has changed. The next attempt needs its root.
            page.send_request(peer, Request::Standings(vec![page.id]), manager);
            return;
        }
        let piece = trie_codec::read(bytes, PIECE_SHOWN_BYTES_MAX).map_err(|why| why.to_string());
        let read = piece
            .and_then(|piece| piece.read(&part.path, &part.hash).map_err(|why| why.to_string()));
        let ids: Vec<Id> = match read {
            Ok(read) => read.leaves.iter().map(|(id, _)| *id).take(STATEMENTS_IDS_MAX).collect(),
            Err(why) => {
                return manager
                    .ban_for_false_data(peer, format!("invalid part of the open set: {why}"));
            }
        };
        if ids.is_empty()
            || self.send_request(
                *peer,
                Request::Statements(StatementsRequest { page: page.id, ids }),
                page,
                manager,
            )
        {
            self.attest_at = manager.jittered_deadline(LIGHT_ATTEST_PAUSE);
        }
    }

    /// Takes a response that is a list; `items` is none after a failure.
    pub(crate) fn on_items(
        &mut self,
        peer: &PublicKey,
        request: &Request,
        items: Option<Vec<Rdata>>,
        page: &mut PageContext,
        manager: &mut PeerManager,
        store: &dyn LightStore,
    ) {
        let Some(items) = items else {
            self.missed.remove(peer);
            return page.on_peer_timeout(peer, manager);
        };
        match request {
            Request::Subtrees(parts) => self.on_parts(peer, parts, &items, page, manager),
            _ => {
                let Some(mut copy) = store.light_copy(&page.id) else { return };
                let attestations: Vec<Attestation> =
                    items.iter().filter_map(|item| Attestation::admit(&item.0).ok()).collect();
                let until = copy.seal.attested_until(&attestations, manager.now.timestamp());
                if until > copy.attested_until {
                    copy.attested_until = until;
                    store.replace_light_copy(copy);
                }
            }
        }
    }

    fn on_parts(
        &mut self,
        peer: &PublicKey,
        asked: &Parts,
        items: &[Rdata],
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) {
        let Some(trie) = &mut self.trie else { return };
        let mut has_come = false;
        for (n, part) in asked.parts.iter().enumerate() {
            // Another peer was faster, or the request was for an earlier root.
            if !trie.lacks(&part.path, &part.hash) {
                continue;
            }
            let Some(Rdata(bytes)) = items.get(n).filter(|item| !item.0.is_empty()) else {
                self.missed.insert(*peer);
                continue;
            };
            let piece =
                trie_codec::read(bytes, PIECE_SHOWN_BYTES_MAX).map_err(|error| error.to_string());
            let taken = piece
                .and_then(|piece| trie.take(&part.path, &piece).map_err(|error| error.to_string()));
            if let Err(why) = taken {
                return manager.ban_for_false_data(
                    peer,
                    format!("a part of the page's snapshot is invalid: {why}"),
                );
            }
            has_come = true;
        }
        if has_come && !self.missed.contains(peer) {
            page.reward_peer(peer, manager);
            manager.record_news_from(peer);
        }
    }

    /// Takes the proofs of a ladder. `None` after a failure.
    pub(crate) fn on_chain(
        &mut self,
        peer: &PublicKey,
        above: CertificatesRequest,
        proofs: Option<Vec<ChainProof>>,
        page: &mut PageContext,
        manager: &mut PeerManager,
        store: &dyn LightStore,
    ) {
        let Some(proofs) = proofs else {
            self.missed.remove(peer);
            return page.on_peer_timeout(peer, manager);
        };
        let Some(mut copy) = store.light_copy(&page.id) else { return };

        let now = manager.now;
        self.from_genesis.remove(peer);
        let followed = if copy.forked.is_some() {
            Ok(None)
        } else {
            copy.seal.verify_ladder_from_known_seal(page.known_seal, &proofs, now.timestamp())
        };
        let trouble = match followed {
            Err(LightProofError::Forked(height)) => {
                copy.forked = Some(height);
                store.replace_light_copy(copy);
                return manager.emit_event(Event::Forked { page: page.id });
            }
            Err(LightProofError::Chain(_)) if above.height > 0 => {
                self.from_genesis.insert(*peer);
                return;
            }
            Err(why @ LightProofError::Chain(_)) => {
                return manager.ban_for_false_data(peer, why.to_string());
            }
            Err(why) => Some(SyncError::LightCopyStuck(why).message()),
            Ok(Some(seal)) if !is_seal_due(seal.newest.time, now.unix) => {
                Some(SyncError::SealAhead.message())
            }
            Ok(Some(seal)) => {
                copy.move_to(seal, &proofs, now.timestamp());
                store.replace_light_copy(copy);
                self.missed.clear();
                (self.attest_at, self.seats) = (Tick::START, None);
                self.checked_until = now.tick() + LIGHT_SEAL_CHECK_VALIDITY;
                page.reward_peer(peer, manager);
                manager.record_news_from(peer);
                return manager.emit_event(Event::InStep { page: page.id });
            }
            Ok(None) => None,
        };
        let has_missed = self.missed.remove(peer);
        let reported = page.peers.get(peer).map_or(0, |state| state.standing.height);
        let has_withheld =
            trouble.is_none() && copy.forked.is_none() && reported > copy.seal.newest.height;
        if has_withheld {
            manager.penalize(peer, Penalty::Withheld);
        }
        match has_missed || has_withheld || trouble.is_some() {
            true => page.back_off_peer(peer, manager),
            false => self.checked_until = now.tick() + LIGHT_SEAL_CHECK_VALIDITY,
        }
        if let Some(why) = trouble {
            manager.emit_event(Event::Stuck { page: page.id, why });
        }
    }
}
