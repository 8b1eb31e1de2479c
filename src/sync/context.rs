//! The state that all parts of the sync of one page share: standings of this node and its peers, and requests (N2, N3, N8).
//!
//! Requests pass through here, so that the page's limits on bytes and rate hold for each of them, and so that
//! a peer that was of no use is left alone for a while.

use std::{collections::BTreeMap, time::Duration};

use djdns_base::{
    id::Id,
    key::PublicKey,
    time::{Moment, Tick},
    util::sort::CompactSort,
};
use djdns_governance::known_seal::KnownSeal;
use djdns_page::limits::*;

use super::{
    Event, FollowPolicy, HeldSeal, HistoryRefusal, Pace, Replica,
    error::SyncError,
    ladder::{HeadsRequest, LadderRequest},
    message::{CertificatesRequest, Request, Standing},
    page_lookup::PageLookup,
    page_rate::PageRateLimiter,
    peer_manager::{OpenRequest, PeerManager, RequestEncoding},
    peer_state::{FutureSeal, LocalPageState, PeerState, is_seal_due},
};
use crate::limits::*;

/// The shared state of one page.
pub(crate) struct PageContext {
    pub id: Id,
    pub policy: FollowPolicy,
    /// Whether the page names this node, so that the person's size limit does not stop it (N8).
    pub is_sealed_here: bool,
    /// None while the page is not held.
    pub local: Option<LocalPageState>,
    /// Why the page is wanted, while it is not held.
    pub lookup: Option<PageLookup>,
    /// The seal from which the page has to be proved, while it is not held whole (T9).
    pub known_seal: Option<KnownSeal>,
    pub ladder: LadderRequestParams,
    /// Connected peers that hold the page.
    pub peers: BTreeMap<PublicKey, PeerState>,
    /// When the page is looked at again without any event.
    pub look_at: Tick,
    /// The newest seal when the votes on the next seal began, and that time.
    pub rounds_opened: Option<(Id, Tick)>,
    /// Peers wait only for the responses to requests from this time on (N6).
    pub awaitable_from: Tick,
    /// Until when a peer may have to wait for one response after another (N6).
    pub wait_series_until: Option<Tick>,
    /// None: the rate is not limited (N8).
    rate_limiter: Option<PageRateLimiter>,
    /// Whether requests to all peers are paused because of a problem on this machine, such as a full disk.
    is_paused_here: bool,
}

/// What a request for the page's ladder depends on (N20).
#[derive(Default)]
pub(crate) struct LadderRequestParams {
    /// Whether this node has seats that the ladder may repeat.
    pub has_seats: bool,
    /// The height from which the seal of the light copy is proved.
    pub foot: Option<u64>,
    /// Whether a transfer is running. No other peer is asked until it ends.
    pub is_busy: bool,
}

impl PageContext {
    pub(crate) fn new(id: Id) -> PageContext {
        PageContext {
            id,
            policy: FollowPolicy { pace: Pace::Live, bytes_max: None, bytes_per_second_max: None },
            is_sealed_here: false,
            local: None,
            lookup: None,
            known_seal: None,
            ladder: LadderRequestParams::default(),
            peers: BTreeMap::new(),
            look_at: Tick::START,
            rounds_opened: None,
            awaitable_from: Tick::START,
            wait_series_until: None,
            rate_limiter: None,
            is_paused_here: false,
        }
    }

    /// This node's standing; none while the page is not held.
    pub(crate) fn local_standing(&self) -> Option<Standing> {
        self.local.as_ref().map(|local| local.standing)
    }

    /// Looks at the page again at this time at the latest.
    pub(crate) fn schedule_wakeup(&mut self, at: Tick) {
        self.look_at = self.look_at.min(at);
    }

    /// Bytes that the state may have: the person's limit, or that of a page that no person has chosen.
    pub(crate) fn bytes_max(&self) -> Option<u64> {
        let chosen = self.policy.bytes_max.filter(|_| !self.is_sealed_here);
        chosen.or_else(|| self.lookup.as_ref()?.terms.bytes_max)
    }

    /// Why a state that is larger than this is not fetched, and what to do.
    pub(crate) fn too_large_message(&self, max: u64) -> String {
        let lookup = self.lookup.as_ref().filter(|_| self.policy.bytes_max.is_none());
        match lookup {
            Some(PageLookup { terms, .. }) => {
                SyncError::OverLimitOnDemand { name: &terms.name, page: self.id, max }.to_string()
            }
            None => SyncError::OverLimit { max }.to_string(),
        }
    }

    /// Asks a few peers for their standing, first the peers that are known to hold the page.
    pub(crate) fn request_standings(&mut self, manager: &mut PeerManager) {
        let mut known: Vec<PublicKey> = manager.peers.keys().copied().collect();
        known.sort_compact_by_cached_key(|key| !self.peers.contains_key(key));
        for peer in known.into_iter().take(STANDINGS_ASKED_MAX) {
            self.send_request(&peer, Request::Standings(vec![self.id]), manager);
        }
    }

    /// Sends a request, if the peer and the page's rate have capacity for it. Returns whether it was sent.
    pub(crate) fn send_request(
        &mut self,
        peer: &PublicKey,
        request: Request,
        manager: &mut PeerManager,
    ) -> bool {
        let Request::Chain(above) = request else {
            return self.send_rate_limited(peer, request, None, manager);
        };

        if self.ladder.is_busy {
            return false;
        }

        let through = match above.height {
            0 => self.known_seal.filter(|_| self.local.is_none()).map(|known| known.height),
            _ => self.ladder.foot,
        };
        let heads = LadderRequest::Heads(HeadsRequest {
            page: self.id,
            above: above.height,
            through: through.into_iter().collect(),
            has_seats: self.ladder.has_seats,
        });
        self.send_rate_limited(
            peer,
            request,
            Some((RequestEncoding::Heads, heads.encode())),
            manager,
        )
    }

    /// [`PageContext::send_request`] for the next parts of a ladder.
    pub(crate) fn request_ladder_parts(
        &mut self,
        peer: &PublicKey,
        above: CertificatesRequest,
        form: RequestEncoding,
        bytes: Vec<u8>,
        manager: &mut PeerManager,
    ) -> bool {
        self.send_rate_limited(peer, Request::Chain(above), Some((form, bytes)), manager)
    }

    /// `instead` is sent in place of the request's own encoding.
    fn send_rate_limited(
        &mut self,
        peer: &PublicKey,
        request: Request,
        instead: Option<(RequestEncoding, Vec<u8>)>,
        manager: &mut PeerManager,
    ) -> bool {
        let (form, bytes) = instead.unwrap_or_else(|| (RequestEncoding::Plain, request.encode()));
        let limit = self.bytes_max().map_or(usize::MAX, |max| max.try_into().unwrap_or(usize::MAX));
        let bytes_max = match form {
            RequestEncoding::Parts(_) => ANSWER_BYTES_MAX,
            _ => request.answer_bytes_max().min(limit.max(ANSWER_BYTES_MAX)),
        };
        if let Some(at) = self.rate_limited_until(manager.now.tick()) {
            self.schedule_wakeup(at);
            return false;
        }

        let likely = self.rate_limiter.map_or(0, |limiter| limiter.estimate_wire_bytes(&request));
        let Some(ask) = manager.send_encoded_request(peer, request, form, bytes, bytes_max) else {
            return false;
        };
        manager.record_expected_bytes(ask, likely);
        self.rate_limiter.iter_mut().for_each(|limiter| limiter.reserve_bytes(likely));
        true
    }

    /// When the rate limit allows the next request; none: now.
    pub(crate) fn rate_limited_until(&mut self, now: Tick) -> Option<Tick> {
        let rate = self.policy.bytes_per_second_max;
        if self.rate_limiter.map(|limiter| limiter.rate()) != rate.map(|rate| rate.max(1)) {
            self.rate_limiter = rate.map(|rate| PageRateLimiter::new(rate, now));
        }
        self.rate_limiter.as_mut()?.next_allowed_at(now)
    }

    /// [`PageContext::rows_max`] for parts of the state that show this many bytes each.
    pub(crate) fn parts_max(&self, bytes: u32) -> usize {
        let bytes =
            self.rate_limiter.map_or(1, |limiter| limiter.estimate_compressed_bytes(bytes.into()));
        self.rows_max(bytes, PARTS_ASKED_MAX)
    }

    /// Rows of this many bytes that one request may ask for: at least one, at most `most`.
    pub(crate) fn rows_max(&self, bytes: u64, most: usize) -> usize {
        let rows = self.rate_limiter.map(|limiter| limiter.rows_per_request(bytes));
        rows.map_or(most, |rows| rows.clamp(1, most as u64) as usize)
    }

    /// Bytes that one part of the state may have. With a limited rate they are limited to one step, so that
    /// answers leave bandwidth for other traffic on the line.
    pub(crate) fn part_bytes_max(&self) -> u32 {
        let bytes =
            self.rate_limiter.map(|limiter| u32::try_from(limiter.uncompressed_bytes_per_step()));
        let bytes = bytes.map(|bytes| bytes.unwrap_or(u32::MAX));
        bytes.map_or(PIECE_BYTES_MAX, |bytes| bytes.clamp(PART_BYTES_SLOW_MIN, PIECE_BYTES_MAX))
    }

    /// Corrects the rate limit by the bytes that an answer really had, and ends the peer's series of timeouts.
    pub(crate) fn on_response(&mut self, asked: &OpenRequest, bytes: usize) {
        self.peers.get_mut(&asked.peer).into_iter().for_each(PeerState::on_response);
        if let Some(limiter) = &mut self.rate_limiter {
            limiter.record_actual_bytes(&asked.request, asked.counted, bytes as u64);
        }
    }

    /// Leaves a peer alone after a useless answer, for longer each time.
    pub(crate) fn back_off_peer(&mut self, peer: &PublicKey, manager: &mut PeerManager) {
        let until = self.peers.get_mut(peer).map(|state| state.back_off(manager));
        until.into_iter().for_each(|at| self.schedule_wakeup(at));
    }

    /// Leaves a peer alone for this long.
    pub(crate) fn pause_peer(
        &mut self,
        peer: &PublicKey,
        pause: Duration,
        manager: &mut PeerManager,
    ) {
        let until = manager.jittered_deadline(pause);
        self.peers.get_mut(peer).into_iter().for_each(|state| state.not_before = until);
        self.schedule_wakeup(until);
    }

    /// Leaves a peer alone after a timeout, for longer each time.
    pub(crate) fn on_peer_timeout(&mut self, peer: &PublicKey, manager: &mut PeerManager) {
        let until = self.peers.get_mut(peer).map(|state| state.on_timeout(manager));
        until.into_iter().for_each(|at| self.schedule_wakeup(at));
    }

    /// Credits a peer with a useful answer.
    pub(crate) fn reward_peer(&mut self, peer: &PublicKey, manager: &mut PeerManager) {
        manager.reward(peer);
        self.peers.get_mut(peer).into_iter().for_each(PeerState::on_useful_response);

        // The waits for this response have served their purpose (N6).
        for state in self.peers.values_mut() {
            state.wait.take_if(|wait| manager.open_request(wait.ask).is_none());
        }

        // The answer was stored, so that problem is over.
        if std::mem::take(&mut self.is_paused_here) {
            self.peers.values_mut().for_each(PeerState::on_useful_response);
        }
    }

    /// Peers that fit and can be asked now. Peers that fit and are left alone wake the page when that ends.
    pub(crate) fn available_peers(
        &mut self,
        now: Tick,
        fits: impl Fn(&PeerState) -> bool,
    ) -> Vec<PublicKey> {
        let mut available = Vec::new();
        let mut next = Tick::NEVER;
        for (peer, state) in self.peers.iter().filter(|(_, state)| fits(state)) {
            match state.ready_at() > now {
                true => next = next.min(state.ready_at()),
                false => available.push(*peer),
            }
        }
        self.schedule_wakeup(next);
        available
    }

    /// Whether a peer gets no requests until a long response has ended (N6).
    pub(crate) fn is_peer_awaiting_response(&self, peer: &PublicKey) -> bool {
        self.peers.get(peer).is_some_and(|state| state.wait.is_some())
    }

    /// Leaves a peer alone that has not proved the known seal. It may be behind or lack the proof, so that is no fault (T9).
    pub(crate) fn on_known_seal_unproved(
        &mut self,
        peer: &PublicKey,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        if let Some((lookup, known)) = self.lookup.as_ref().zip(self.known_seal) {
            replica.note_unproved(&self.id, &lookup.terms.name, known);
        }
        if let Some(state) = self.peers.get_mut(peer) {
            state.lacks_proof = true;
        }
        self.back_off_peer(peer, manager);
        self.schedule_wakeup(manager.now.tick());
    }

    /// The peers from which the page can come. Peers with another history must not end the search for more peers.
    pub(crate) fn source_peers(&self) -> impl Iterator<Item = PublicKey> {
        let useful =
            self.peers.iter().filter(|(_, state)| !state.lacks_proof || self.lookup.is_none());
        useful.map(|(peer, _)| *peer)
    }

    /// Handles the refusal of something that a peer gave.
    pub(crate) fn on_peer_data_refused(
        &mut self,
        peer: &PublicKey,
        refused: HistoryRefusal,
        manager: &mut PeerManager,
    ) {
        match refused {
            HistoryRefusal::Fault(what) => manager.ban_for_false_data(peer, what),
            HistoryRefusal::NotNow(_) => {
                self.back_off_peer(peer, manager);
                self.schedule_wakeup(manager.now.tick());
            }
            HistoryRefusal::Here(why) => self.report_problem_and_pause(why, manager),
        }
    }

    /// Reports a problem that a person can solve, and sends no requests for a while.
    fn report_problem_and_pause(&mut self, why: String, manager: &mut PeerManager) {
        manager.emit_event(Event::Stuck { page: self.id, why: why.into() });
        self.is_paused_here = true;
        let until = manager.jittered_deadline(PAUSE_MAX);
        self.peers.values_mut().for_each(|state| state.not_before = until);
        self.schedule_wakeup(until);
    }

    /// Ends the lookup: the page is not available.
    pub(crate) fn abandon_lookup(&mut self, why: String, manager: &mut PeerManager) {
        self.lookup = None;
        manager.emit_event(Event::GaveUp { page: self.id, why });
    }

    /// Ends the download of a state that is no use: a page that is held stays at its seal, a lookup ends.
    pub(crate) fn abort_download(&mut self, why: String, manager: &mut PeerManager) {
        match self.local {
            None => self.abandon_lookup(why, manager),
            Some(_) => self.report_problem_and_pause(why, manager),
        }
    }

    /// Ends a download that this node cannot store. A page that a person wants is fetched again later, with
    /// longer pauses each time, unless it is too large for this machine.
    pub(crate) fn on_store_failure(
        &mut self,
        why: String,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        let may_fit = !replica.exceeds_memory(&self.id);
        let lookup = self.lookup.as_mut().filter(|lookup| may_fit && lookup.terms.is_lasting);
        let Some(lookup) = lookup else { return self.abort_download(why, manager) };
        let until = lookup.pause_downloads(manager);
        self.schedule_wakeup(until);
        manager.emit_event(Event::Stuck { page: self.id, why: why.into() });
    }

    /// Whether statements pass between this node and a peer (N3, N4): at the same seal, if either side holds
    /// back the other's seal until it is due, or if the peer is behind for long.
    pub(crate) fn exchanges_statements_with(&self, state: &PeerState, now: Moment) -> bool {
        let Some(local) = &self.local else { return false };
        if state.standing.seal == local.standing.seal {
            return true;
        }
        if local.is_forked {
            return false;
        }
        if state.standing.height > local.standing.height {
            return state.has_future_seal(now.unix);
        }
        let is_held = !is_seal_due(local.time, now.unix);
        state.is_at_ancestor_seal(local, &self.id)
            && (is_held || now.tick() >= state.counts_as_behind_at())
    }

    /// When statements begin to pass with the next peer that is behind, if it stays there.
    pub(crate) fn next_exchange_at(&self, now: Moment) -> Option<Tick> {
        let local = self.local.as_ref().filter(|local| !local.is_forked)?;
        let below = self.peers.values().filter(|state| state.is_at_ancestor_seal(local, &self.id));
        below.map(PeerState::counts_as_behind_at).filter(|at| *at > now.tick()).min()
    }

    /// The seal that keeps the page out of sync, because it is not due (T7): a peer's next seal, or the newest
    /// one here while peers hold it back.
    pub(crate) fn postponed_seal(&self, unix: u64) -> Option<HeldSeal> {
        let early = self.peers.values().filter(|state| state.has_future_seal(unix));
        let early = early.filter_map(|state| state.future_seal).min_by_key(|seal| seal.height);
        let theirs =
            early.map(|FutureSeal { height, time, .. }| HeldSeal { height, time, is_here: false });
        theirs.or_else(|| {
            let local = self.local.as_ref().filter(|local| !is_seal_due(local.time, unix))?;
            let height = local.standing.height;
            let is_held = self.peers.values().any(|state| state.standing.height < height);
            is_held.then_some(HeldSeal { height, time: local.time, is_here: true })
        })
    }

    /// Whether a peer has nothing that is to be fetched.
    pub(crate) fn has_nothing_to_fetch_from(&self, state: &PeerState, unix: u64) -> bool {
        let Some(local) = &self.local else { return false };
        let theirs = &state.standing;
        let ours = &local.standing;
        // A peer that is behind comes here by itself, but not before the seal is due (T7).
        (theirs.height < ours.height && is_seal_due(local.time, unix))
            || state.has_nothing_beyond(ours)
    }

    /// Whether a peer's seal is no higher than the newest here, and known to be of another history.
    pub(crate) fn is_on_other_history(&self, state: &PeerState) -> bool {
        let theirs = state.standing.height;
        let seal = Some(state.standing.seal);
        let is_asked = state.evidence == seal && state.below != seal;
        let ours = self.local_standing();
        is_asked && ours.is_some_and(|ours| theirs <= ours.height && Some(ours.seal) != seal)
    }
}
