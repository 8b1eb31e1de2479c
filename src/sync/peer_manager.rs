//! Connected peers with their credit, the requests under way, and the address book (T5, N6).
//!
//! All pages share this state and its queue of outputs.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    time::Duration,
};

use djdns_base::{
    id::Id,
    key::PublicKey,
    limits::ASKS_PER_PEER_MAX,
    time::{Moment, Tick, to_millis},
    util::{
        backoff::Backoff,
        rate_limiter::{Rate, RateLimiter},
    },
    wire::ResponseProgress,
};
use djdns_beacon::Beacon;
use rand_xoshiro::{
    SplitMix64,
    rand_core::{Rng as _, SeedableRng as _},
};

use super::{
    AskFailed, Event, Output, RequestId,
    audience::Audience,
    book::Book,
    dialling::PeerLinkState,
    message::{Notice, Request},
    named_nodes::{NamedBy, NamedNodes},
    response_meter::ResponseMeter,
};
use crate::limits::*;

mod discretion;

/// The bytes of notices that one peer may send.
const NOTICE_RATE: Rate = Rate::per_second(NOTICE_BUDGET_BYTES, NOTICE_BYTES_PER_SECOND);

/// A connected peer.
pub(crate) struct ConnectedPeer {
    pub address: SocketAddr,
    pub outbound: bool,
    pub since: Moment,
    pub program: String,
    pub beacon: Option<Beacon>,
    /// Whether it sent its greeting.
    pub greeted: bool,
    /// This node's address as the peer sees it.
    pub seen_as: Option<SocketAddr>,
    /// Its clock at tick 0 of this machine, in seconds since 1970 (UTC).
    pub clock: Option<i64>,
    /// Whether a seat of a held page named it at its first greeting; none: there was no greeting so far.
    pub is_named: Option<bool>,
    /// Who names it at present; none: it is a stranger (N7).
    pub named_by: Option<NamedBy>,
    /// 0 to [`CREDIT_MAX`]. Peers with more are asked first, and one without any is disconnected.
    pub credit: u32,
    /// Its faults, with their counts.
    pub faults: BTreeMap<&'static str, u32>,
    pub in_flight: usize,
    /// When it last gave something new.
    pub gave_news_at: Option<Tick>,
    /// The maximum of concurrent requests: halved after each timeout, one more after each answer.
    share: usize,
    /// Consecutive timeouts.
    silences: u32,
    /// The average time of its answers; none before the first.
    round_trip: Option<Duration>,
    /// The last timeout. Requests from before do not count again.
    silent_at: Tick,
    /// Bytes of notices that it may still send.
    notice_bytes: RateLimiter,
    /// The same limit for the notices that it gets from this node.
    sent_notice_bytes: RateLimiter,
    /// When it gets the standings and the greeting of this node again.
    pub standings_again: Tick,
    pub greet_again: Tick,
    pub ties: PeerLinkState,
}

/// The message by which a request is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequestEncoding {
    /// The request itself.
    Plain,
    /// In place of a request for a ladder: a request for its heads, or for the parts of the transfer with this number (N20).
    Heads,
    Parts(u64),
}

/// A request under way.
pub(crate) struct OpenRequest {
    pub peer: PublicKey,
    pub request: Request,
    pub form: RequestEncoding,
    pub bytes_max: usize,
    /// Expected bytes of the answer, which the rate limit has counted (N8).
    pub counted: u64,
    pub(super) meter: ResponseMeter,
    /// Whether this node has cancelled it, so that its failure is not the peer's.
    pub is_cancelled: bool,
    /// When it was sent, and when its answer is late.
    pub at: Tick,
    late_at: Tick,
    deadline: Tick,
}

/// The credit of a peer that broke a rule, kept so that reconnecting does not restore it.
struct RememberedCredit {
    credit: u32,
    /// Until when.
    until: Tick,
}

/// A fault that costs credit. Honest peers commit some of them from time to time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Penalty {
    /// No answer in time.
    Silent,
    /// The connection failed under a request.
    Unreachable,
    /// It does not have what it announced.
    Withheld,
    /// It sent too many notices.
    Flood,
    /// It violated the connection protocol.
    Misbehaved,
}

/// The order in which peers are asked: late answers, recent consecutive timeouts, credit in steps of ten, requests
/// under way.
type PeerRank = (bool, u32, Reverse<u32>, usize);

/// The connected peers, and all that pages share.
pub(crate) struct PeerManager {
    pub me: PublicKey,
    pub now: Moment,
    pub peers: BTreeMap<PublicKey, ConnectedPeer>,
    pub book: Book,
    pub named: NamedNodes,
    pub audience: Audience,
    /// The number of masked messages so far.
    nonces: u64,
    chance: SplitMix64,
    asks: BTreeMap<RequestId, OpenRequest>,
    /// In the time of [`PeerManager::idle_clock`].
    deadlines: BTreeSet<(Tick, RequestId)>,
    /// How long the engine's thread has worked in all.
    pub busy_time: Duration,
    next_ask: RequestId,
    /// The credit of peers that broke a rule, for when they reconnect.
    records: BTreeMap<PublicKey, RememberedCredit>,
    outputs: Vec<Output>,
    /// Requests that ended with their peers.
    pub orphaned: Vec<OpenRequest>,
    /// Disconnected peers that pages do not know of yet.
    pub gone: Vec<PublicKey>,
    /// The last page that has exceeded its size limit, with that limit.
    pub too_large: Option<(Id, u64)>,
    /// The transfers of ladders so far, of all pages.
    pub ladder_transfers: u64,
    /// Whether a request has found no peer with capacity, since the engine has last cleared this.
    pub were_peers_busy: bool,
}

impl Penalty {
    fn description(self) -> &'static str {
        match self {
            Penalty::Silent => "no response in time",
            Penalty::Unreachable => "disconnected during a request",
            Penalty::Withheld => "does not send data that it announced",
            Penalty::Flood => "sends more notices than are accepted",
            Penalty::Misbehaved => "breaks the rules of the connection",
        }
    }

    /// Whether no honest node does this, however bad its line.
    fn is_protocol_violation(self) -> bool {
        matches!(self, Penalty::Flood | Penalty::Misbehaved)
    }

    /// Credit that it costs. Timeouts cost none, because packets get lost.
    fn cost(self) -> u32 {
        match self {
            Penalty::Unreachable | Penalty::Silent => 0,
            Penalty::Withheld => 4,
            Penalty::Flood => 10,
            Penalty::Misbehaved => 25,
        }
    }
}

impl ConnectedPeer {
    /// The time after which an answer of it is late.
    fn late_response_threshold(&self) -> Duration {
        self.round_trip.map_or(LATE_FIRST, |round_trip| {
            (round_trip * LATE_USUAL_TIMES as u32).clamp(LATE_MIN, LATE_MAX)
        })
    }

    /// Records an answer.
    fn record_response(&mut self) {
        self.silences = 0;
        self.share = (self.share + 1).min(ASKS_PER_PEER_MAX);
    }

    /// Records a timeout (additive increase, multiplicative decrease: Chiu, Jain 1989).
    fn record_timeout(&mut self, now: Tick) {
        self.silent_at = now;
        self.silences = self.silences.saturating_add(1);
        self.share = (self.share / 2).max(ASKS_PER_PEER_MIN);
    }

    /// Consecutive timeouts, or 0 if the last one is long ago.
    fn recent_timeout_count(&self, now: Tick) -> u32 {
        let span = Backoff::new(ASK_PATIENCE, PAUSE_MAX).nth_delay(self.silences);
        let is_past = now >= self.silent_at + span;
        if is_past { 0 } else { self.silences }
    }

    fn has_capacity(&self) -> bool {
        self.in_flight < self.share
    }

    /// Records the time until an answer or a timeout.
    fn record_response_time(&mut self, span: Duration) {
        let span = span.min(LATE_MAX);
        self.round_trip =
            Some(self.round_trip.map_or(span, |round_trip| (round_trip * 3 + span) / 4));
    }
}

impl PeerManager {
    pub(crate) fn new(me: PublicKey, seed: u64, book: Book) -> PeerManager {
        let now = Moment { unix: 0, ticks: 0 };
        let audience = Audience::default();
        PeerManager {
            me,
            now,
            peers: BTreeMap::new(),
            book,
            named: audience.named_nodes().clone(),
            audience,
            nonces: 0,
            chance: SplitMix64::seed_from_u64(seed),
            asks: BTreeMap::new(),
            deadlines: BTreeSet::new(),
            busy_time: Duration::ZERO,
            next_ask: 1,
            records: BTreeMap::new(),
            outputs: Vec::new(),
            orphaned: Vec::new(),
            gone: Vec::new(),
            too_large: None,
            ladder_transfers: 0,
            were_peers_busy: false,
        }
    }

    /// The next pseudorandom number.
    pub(crate) fn next_random(&mut self) -> u64 {
        self.chance.next_u64()
    }

    /// A pseudorandom index below `count`, or 0. It is the same on 32 and 64 bits.
    pub(crate) fn random_index(&mut self, count: usize) -> usize {
        (self.next_random() % count.max(1) as u64) as usize
    }

    /// A time after this span, with a random jitter of a quarter, so that nodes do not act at the same time.
    pub(crate) fn jittered_deadline(&mut self, span: Duration) -> Tick {
        let jitter = Duration::from_millis(self.next_random() % (to_millis(span) / 2 + 1));
        self.now.tick() + span - span / 4 + jitter
    }

    /// This machine's clock at tick 0, in seconds since 1970. It changes when the clock is set.
    pub(crate) fn wall_clock_at_start(&self) -> i64 {
        self.now.unix as i64 - (self.now.ticks / 1000) as i64
    }

    pub(crate) fn push_output(&mut self, output: Output) {
        self.outputs.push(output);
    }

    pub(crate) fn emit_event(&mut self, event: Event) {
        self.push_output(Output::Event(event));
    }

    pub(crate) fn has_outputs(&self) -> bool {
        !self.outputs.is_empty()
    }

    pub(crate) fn take_outputs(&mut self) -> Vec<Output> {
        std::mem::take(&mut self.outputs)
    }

    pub(crate) fn send_notice(&mut self, peer: &PublicKey, notice: &Notice) {
        for notice in self.screen_notice(peer, notice) {
            let Some(found) = self.peers.get_mut(peer) else { return };
            let notice = notice.encode();
            if found.sent_notice_bytes.has(notice.len() as u64, self.now.tick()) {
                found.sent_notice_bytes.spend(notice.len() as u64);
            }
            self.push_output(Output::SendNotice { peer: *peer, notice });
        }
    }

    /// Whether this node has used half of the bytes of notices that a peer accepts.
    pub(crate) fn has_sent_many_notices(&mut self, peer: &PublicKey) -> bool {
        let now = self.now.tick();
        self.peers.get_mut(peer).is_some_and(|peer| !peer.sent_notice_bytes.is_over_half_full(now))
    }

    pub(crate) fn broadcast_notice(&mut self, notice: &Notice) {
        let peers: Vec<PublicKey> = self.peers.keys().copied().collect();
        peers.iter().for_each(|peer| self.send_notice(peer, notice));
    }

    /// Sends a peer the standings of this node soon.
    pub(crate) fn send_standings_soon(&mut self, peer: &PublicKey) {
        let at = self.jittered_deadline(UNTOLD_AGAIN);
        if let Some(peer) = self.peers.get_mut(peer) {
            peer.standings_again = peer.standings_again.min(at);
        }
    }

    /// Sends a request to a peer; none: it is not connected, has too many requests already, or may not know the page.
    pub(crate) fn send_request(
        &mut self,
        peer: &PublicKey,
        request: Request,
        answer_bytes_max: usize,
    ) -> Option<RequestId> {
        let bytes = request.encode();
        self.send_encoded_request(peer, request, RequestEncoding::Plain, bytes, answer_bytes_max)
    }

    /// [`PeerManager::send_request`] that sends these bytes.
    pub(crate) fn send_encoded_request(
        &mut self,
        peer: &PublicKey,
        request: Request,
        form: RequestEncoding,
        bytes: Vec<u8>,
        answer_bytes_max: usize,
    ) -> Option<RequestId> {
        let (request, bytes) = self.screen_request(peer, request, bytes)?;
        let found = self.peers.get_mut(peer)?;
        if !found.has_capacity() {
            self.were_peers_busy = true;
            return None;
        }

        found.in_flight += 1;
        let at = self.now.tick();
        let late_at = at + found.late_response_threshold();
        let ask = self.next_ask;
        self.next_ask += 1;
        let time_limit = idle_timeout(answer_bytes_max);
        // The driver enforces the timeout. This is a second line of defence.
        let deadline = self.idle_clock() + (time_limit + ASK_GRACE);
        self.deadlines.insert((deadline, ask));
        let peer = *peer;
        let asked = OpenRequest {
            peer,
            request,
            form,
            bytes_max: answer_bytes_max,
            counted: 0,
            meter: ResponseMeter::new(time_limit, answer_bytes_max, at),
            is_cancelled: false,
            at,
            late_at,
            deadline,
        };
        self.asks.insert(ask, asked);
        self.push_output(Output::SendRequest {
            ask,
            peer,
            request: bytes,
            answer_bytes_max,
            time_limit,
        });
        Some(ask)
    }

    /// Records the expected bytes that the rate limit has counted for a request.
    pub(crate) fn record_expected_bytes(&mut self, ask: RequestId, bytes: u64) {
        self.asks.get_mut(&ask).into_iter().for_each(|asked| asked.counted = bytes);
    }

    /// Records how much of a response has arrived. The report also shows that the driver still watches the request.
    pub(crate) fn on_progress(&mut self, ask: RequestId, progress: ResponseProgress) {
        let deadline = self.idle_clock() + REQUEST_PROGRESS_TIMEOUT;
        let Some(asked) = self.asks.get_mut(&ask) else { return };
        let now = self.now.tick();
        let new_bytes = progress.received_bytes.saturating_sub(asked.meter.received_bytes());
        asked.meter.record_progress(progress, now);

        self.deadlines.remove(&(asked.deadline, ask));
        asked.deadline = deadline;
        self.deadlines.insert((asked.deadline, ask));

        let peer = asked.peer;
        for asked in self.asks.values_mut().filter(|asked| asked.peer == peer) {
            asked.meter.on_peer_bytes(new_bytes, now);
        }
    }

    /// Marks a request that the driver is told to end.
    pub(crate) fn cancel_request(&mut self, ask: RequestId) {
        if let Some(asked) = self.asks.get_mut(&ask) {
            asked.is_cancelled = true;
        }
    }

    /// A request that is under way.
    pub(crate) fn open_request(&self, ask: RequestId) -> Option<&OpenRequest> {
        self.asks.get(&ask)
    }

    /// The requests for a page that are under way, oldest first.
    pub(crate) fn open_requests_for_page(
        &self,
        page: &Id,
    ) -> impl Iterator<Item = (RequestId, &OpenRequest)> {
        let page = Some(*page);
        let asks = self.asks.iter().map(|(ask, asked)| (*ask, asked));
        asks.filter(move |(_, asked)| asked.request.page() == page)
    }

    /// The received bytes of a page's responses that are still arriving.
    pub(crate) fn arriving_bytes(&self, page: &Id) -> u64 {
        self.open_requests_for_page(page).map(|(_, asked)| asked.meter.received_bytes()).sum()
    }

    /// Removes a request that has ended.
    pub(crate) fn remove_request(&mut self, ask: RequestId) -> Option<OpenRequest> {
        let asked = self.asks.remove(&ask)?;
        self.deadlines.remove(&(asked.deadline, ask));
        if let Some(peer) = self.peers.get_mut(&asked.peer) {
            peer.in_flight -= 1;
            peer.record_response_time(self.now.tick().since(asked.at));
        }
        Some(asked)
    }

    /// When the answer to a request sent now would be late.
    pub(crate) fn late_at(&self, peer: &PublicKey) -> Tick {
        let after =
            self.peers.get(peer).map_or(Duration::ZERO, ConnectedPeer::late_response_threshold);
        self.now.tick() + after
    }

    /// The usual time of a peer's responses.
    pub(crate) fn round_trip_time(&self, peer: &PublicKey) -> Duration {
        self.peers.get(peer).and_then(|peer| peer.round_trip).unwrap_or_default()
    }

    /// Peers with late answers, and when the oldest of these requests was sent.
    pub(crate) fn late_peers(&self) -> BTreeMap<PublicKey, Tick> {
        let mut late: BTreeMap<PublicKey, Tick> = BTreeMap::new();
        for asked in self.asks.values().filter(|asked| asked.late_at <= self.now.tick()) {
            let since = late.entry(asked.peer).or_insert(asked.at);
            *since = asked.at.min(*since);
        }
        late
    }

    /// [`PeerManager::late_peers`] without the peers from which a response is arriving.
    pub(crate) fn late_peers_without_progress(&self) -> BTreeMap<PublicKey, Tick> {
        let mut owing = self.late_peers();
        for asked in self.asks.values() {
            if asked
                .meter
                .last_progress_at()
                .is_some_and(|at| self.now.tick() < at + NETWORK_SILENT)
            {
                owing.remove(&asked.peer);
            }
        }
        owing
    }

    /// Peers that have owed an answer for long, or whose last request timed out.
    pub(crate) fn unresponsive_peers(&self) -> BTreeSet<PublicKey> {
        let owing = self
            .late_peers_without_progress()
            .into_iter()
            .filter(|(_, since)| self.now.tick().since(*since) >= NETWORK_SILENT);
        let failed =
            self.peers.iter().filter(|(_, peer)| peer.recent_timeout_count(self.now.tick()) > 0);
        owing.map(|(key, _)| key).chain(failed.map(|(key, _)| *key)).collect()
    }

    /// A clock that stands still while the engine works. Meanwhile its requests have not left, and the driver's reports wait in the queue.
    fn idle_clock(&self) -> Tick {
        self.now.tick() - self.busy_time
    }

    /// Requests whose timeout the driver has not reported.
    pub(crate) fn overdue_requests(&mut self) -> Vec<RequestId> {
        let due = self.deadlines.iter().take_while(|(at, _)| *at <= self.idle_clock());
        due.map(|(_, ask)| *ask).collect()
    }

    /// When the next request is overdue.
    pub(crate) fn next_deadline(&self) -> Option<Tick> {
        self.deadlines.first().map(|(at, _)| *at + self.busy_time)
    }

    /// Adds a connected peer.
    pub(crate) fn add_peer(
        &mut self,
        key: PublicKey,
        address: SocketAddr,
        outbound: bool,
        ties: PeerLinkState,
    ) {
        let named_by = self.named.named_by(Some(&key), &address);

        let now = self.now;
        let standings_again = self.jittered_deadline(TELL_AGAIN);
        let greet_again = self.jittered_deadline(GREET_AGAIN);
        let peer = ConnectedPeer {
            address,
            outbound,
            since: now,
            program: String::new(),
            beacon: None,
            greeted: false,
            seen_as: None,
            clock: None,
            is_named: None,
            named_by,
            credit: self.initial_credit(&key),
            faults: BTreeMap::new(),
            in_flight: 0,
            gave_news_at: None,
            share: ASKS_PER_PEER_MAX,
            silences: 0,
            round_trip: None,
            silent_at: Tick::START,
            notice_bytes: RateLimiter::new(NOTICE_RATE, now.tick()),
            sent_notice_bytes: RateLimiter::new(NOTICE_RATE, now.tick()),
            standings_again,
            greet_again,
            ties,
        };
        self.peers.insert(key, peer);
        self.audience.add_peer(key);
        match named_by {
            Some(NamedBy::User) => self.named.add_user_node(Some(key), &[address]),
            Some(NamedBy::Page(_)) => self.named.record_peer_ip(address.ip()),
            None => {}
        }
        self.book.joined(key, address, outbound, now);
    }

    /// Why a node may not connect; none: it may.
    pub(crate) fn connection_refusal_reason(&self, key: &PublicKey) -> Option<String> {
        if *key == self.me {
            return Some("this is the node itself".to_owned());
        }
        if let Some(lie) = self.book.lie(key) {
            return Some(format!("it sent false data before: {}", lie.what));
        }
        (self.initial_credit(key) == 0)
            .then(|| "it made too many protocol errors recently".to_owned())
    }

    /// The initial credit of a peer.
    fn initial_credit(&self, key: &PublicKey) -> u32 {
        let record = self.records.get(key).filter(|record| record.until > self.now.tick());
        record.map_or(CREDIT_FIRST, |record| record.credit)
    }

    /// Removes a peer, with its requests.
    pub(crate) fn remove_peer(&mut self, key: &PublicKey) {
        if self.peers.remove(key).is_none() {
            return;
        }
        self.audience.remove_peer(key);
        let asks: Vec<RequestId> =
            self.asks.iter().filter(|(_, asked)| asked.peer == *key).map(|(ask, _)| *ask).collect();
        let orphaned: Vec<OpenRequest> =
            asks.into_iter().filter_map(|ask| self.remove_request(ask)).collect();
        self.orphaned.extend(orphaned);
        self.gone.push(*key);
    }

    /// Disconnects a peer that sent provably false data, reports it, and never connects to it again (T5).
    pub(crate) fn ban_for_false_data(&mut self, key: &PublicKey, what: impl Into<String>) {
        // One answer may contain several faults.
        if self.book.lie(key).is_some() && !self.peers.contains_key(key) {
            return;
        }
        let what = what.into();
        let now = self.now;
        self.book.lied(*key, &what, now);
        if self.peers.contains_key(key) {
            self.push_output(Output::Close { peer: *key, why: what.clone() });
            self.remove_peer(key);
        }
        self.emit_event(Event::Lied { peer: *key, what });
    }

    /// Takes credit from a peer. One without any is disconnected for a while.
    pub(crate) fn penalize(&mut self, key: &PublicKey, charge: Penalty) {
        let before =
            self.peers.get(key).map_or_else(|| self.initial_credit(key), |peer| peer.credit);
        let credit = before.saturating_sub(charge.cost());
        if credit == 0 || charge.is_protocol_violation() {
            self.remember_credit(key, credit);
        }
        let Some(peer) = self.peers.get_mut(key) else { return };
        *peer.faults.entry(charge.description()).or_default() += 1;
        peer.credit = credit;
        if credit == 0 {
            let why = charge.description().to_owned();
            self.push_output(Output::Close { peer: *key, why: why.clone() });
            self.remove_peer(key);
            self.emit_event(Event::LetGo { peer: *key, why });
        }
    }

    /// Remembers the credit of a peer. If there are too many, the record that expires first is dropped.
    fn remember_credit(&mut self, key: &PublicKey, credit: u32) {
        self.records.retain(|_, record| record.until > self.now.tick());
        let until = self.now.tick() + SHUNNED_TIME;
        self.records.insert(*key, RememberedCredit { credit, until });
        if self.records.len() > SHUNNED_MAX {
            let oldest = self.records.iter().min_by_key(|(_, record)| record.until);
            let oldest = oldest.map(|(key, _)| *key);
            oldest.and_then(|oldest| self.records.remove(&oldest));
        }
    }

    /// Adds credit for a useful answer.
    pub(crate) fn reward(&mut self, key: &PublicKey) {
        if let Some(peer) = self.peers.get_mut(key) {
            peer.credit = (peer.credit + 1).min(CREDIT_MAX);
        }
    }

    /// Records an answer of any kind.
    pub(crate) fn record_response(&mut self, key: &PublicKey) {
        self.peers.get_mut(key).into_iter().for_each(ConnectedPeer::record_response);
    }

    /// Records a failed request. Requests that were under way together and timed out count once, because a short outage
    /// affects all of them.
    pub(crate) fn on_request_failed(&mut self, asked: &OpenRequest, failed: AskFailed) {
        match failed {
            AskFailed::TimedOut => {
                let Some(peer) = self.peers.get_mut(&asked.peer) else { return };
                if asked.at >= peer.silent_at {
                    peer.record_timeout(self.now.tick());
                    self.penalize(&asked.peer, Penalty::Silent);
                    self.disconnect_if_unresponsive(&asked.peer);
                }
            }
            AskFailed::Unreachable => self.penalize(&asked.peer, Penalty::Unreachable),
            AskFailed::Oversize | AskFailed::NotUnderstood => {}
        }
    }

    /// Disconnects a peer after too many timeouts, if another peer answers. It may reconnect immediately, and is tried
    /// again later.
    fn disconnect_if_unresponsive(&mut self, key: &PublicKey) {
        let is_silent = |peer: &ConnectedPeer| peer.silences >= SILENCES_MAX;
        let answers = |peer: &ConnectedPeer| peer.silences == 0 && peer.round_trip.is_some();
        let is_alone = !self.peers.iter().any(|(other, peer)| other != key && answers(peer));
        if is_alone || !self.peers.get(key).is_some_and(is_silent) {
            return;
        }
        self.push_output(Output::Close {
            peer: *key,
            why: Penalty::Silent.description().to_owned(),
        });
        self.remove_peer(key);
        let now = self.now;
        self.book.failed(Some(key), &[], now);
    }

    /// Whether a notice of this length is within the rate limit of the peer.
    pub(crate) fn accept_notice_within_rate(&mut self, key: &PublicKey, bytes: usize) -> bool {
        let Some(peer) = self.peers.get_mut(key) else { return false };
        let is_allowed = peer.notice_bytes.has(bytes as u64, self.now.tick());
        if is_allowed {
            peer.notice_bytes.spend(bytes as u64);
        } else {
            self.penalize(key, Penalty::Flood);
        }
        is_allowed
    }

    /// The best peer to ask, by [`PeerRank`]. Equal ones are chosen at random.
    pub(crate) fn choose_best_peer(
        &mut self,
        of: impl IntoIterator<Item = PublicKey>,
    ) -> Option<PublicKey> {
        let late = self.late_peers();
        let mut rows: Vec<(PublicKey, PeerRank)> = Vec::new();
        let mut has_peer = false;
        for key in of {
            let Some(peer) = self.peers.get(&key) else { continue };
            has_peer = true;
            if peer.has_capacity() {
                let silences = peer.recent_timeout_count(self.now.tick());
                let credit = Reverse(peer.credit / 10);
                rows.push((key, (late.contains_key(&key), silences, credit, peer.in_flight)));
            }
        }
        self.were_peers_busy |= has_peer && rows.is_empty();

        let best = rows.iter().map(|(_, rank)| *rank).min()?;
        let equal = rows.iter().filter(|(_, rank)| *rank == best);
        let equal: Vec<PublicKey> = equal.map(|(key, _)| *key).collect();
        Some(equal[self.random_index(equal.len())])
    }
}

/// The longest time in which nothing may arrive for a request. A long answer takes time to prepare.
fn idle_timeout(answer_bytes_max: usize) -> Duration {
    ASK_PATIENCE + Duration::from_secs((answer_bytes_max / ASK_BYTES_PER_SECOND_MIN) as u64)
}

#[cfg(test)]
mod tests;
