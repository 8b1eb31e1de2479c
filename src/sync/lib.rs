//! The state machine that chooses peers, and exchanges pages with them (N2 to N6, N8, T5, D5).
//!
//! It has no socket, clock or disk: a driver gives it inputs, and executes its outputs.
//!
//! [`SyncEngine`] takes an [`Input`] and returns the [`Output`]s for its driver, which owns the sockets and clocks. The
//! results depend only on the seed, the inputs, and the [`Replica`], which gives access to local storage. The replica
//! validates data from peers with the same code as data from local users.
//!
//! Peers send data only in answers to requests. Notices are short: a greeting, the standing of the peer on each of its
//! pages, and ids of new statements. So all received data was requested, has a size limit, and has one peer that is
//! accountable for it. A page is named only to peers that know it already (N21).

#![warn(clippy::unwrap_used, unreachable_pub)]

use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use djdns_base::{id::Id, key::PublicKey, util::message::Message};
use djdns_beacon::{Beacon, PeerSource, web_address::WebAddress};
use djdns_governance::{
    Governance,
    chain::certificate_chain::CertificateChain,
    forks::Forks,
    height::{News, OpenRounds},
    known_seal::KnownSeal,
    rounds::messages::RoundMessages,
    seal::SealRecord,
    snapshot::{Snapshot, Window},
};
use djdns_page::{
    entry::Rdata,
    name::Name,
    trie::{FetchedLeaves, Trie},
};
use serde::{Deserialize, Serialize};

mod announce;
mod arrival;
mod audience;
mod book;
mod catch_up;
mod context;
mod deferred;
pub mod delta_codec;
mod dialling;
pub mod endorsements;
mod engine;
pub mod error;
mod failure_log;
mod fork_search;
mod future_seals;
mod host_search;
mod in_flight;
pub mod introduction;
mod ladder;
pub mod last_heard;
mod light;
pub mod light_copy;
pub mod limits;
mod link_hosts;
mod long_responses;
mod masking;
pub mod membership;
pub mod message;
mod named_nodes;
mod page;
mod page_lookup;
mod page_rate;
pub mod parent_report;
mod peer_exchange;
mod peer_manager;
pub mod peer_rates;
mod peer_state;
mod proof_request;
pub mod proofs;
mod reconcile;
mod response_meter;
mod rounds;
mod seal_delta;
mod seals;
mod serve;
mod small_page;
mod snapshot;
mod stall;
mod timers;
mod want_list;

pub use book::{
    Book, Candidate, KnownNode, NetworkGroup, Source, WebAddressBook, WebAddressSource,
};
pub use dialling::{NetworkFacts, SourceReport};
pub use engine::SyncEngine;
pub use failure_log::FLOW_TARGET;
pub use ladder::{
    HeadsOutcome, HeadsRequest, LadderFetch, LadderRequest, PARTS_BYTES, decode_underlying_request,
    local_seat_excerpts,
};
pub use link_hosts::{HostlessPage, LinkedPageHosts, SealSigners};
pub use masking::Direction;
pub use page_lookup::LookupTerms;
pub use peer_state::is_seal_due;
pub use reconcile::{open_set, open_set_with};
pub use serve::{SharedPeerData, answer};
pub use small_page::{
    RESPONSE_BYTES_MAX as SMALL_PAGE_RESPONSE_BYTES_MAX, SmallPage, respond as small_page_response,
};
pub use stall::Stall;

pub mod outbox;
pub mod petition_stages;

use message::PetitionAnswer;

/// Identifies a request that is under way.
pub type RequestId = u64;

/// An event for the [`SyncEngine`].
#[derive(Clone, Debug)]
pub enum Input {
    /// A peer has connected.
    Joined { peer: PublicKey, address: SocketAddr, outbound: bool },
    /// A peer has disconnected. Its requests have failed.
    Left { peer: PublicKey },
    /// A notice has arrived.
    Notice { peer: PublicKey, notice: Vec<u8> },
    /// A notice to this peer was dropped, because its queue was full. The standings of this node are sent again later.
    Untold { peer: PublicKey },
    /// Notices of this peer were dropped, because there were too many. The peer is asked for its standings.
    Unheard { peer: PublicKey },
    /// The result of an [`Output::SendRequest`]. Each one gets a result, unless its peer disconnects.
    Answered { ask: RequestId, answer: Result<Vec<u8>, AskFailed> },
    /// A peer has violated the connection protocol.
    Misbehaved { peer: PublicKey, what: String },
    /// A local statement or seal has changed a page, or a page was added or removed. Peers have to be notified.
    Changed { page: Id },
    /// A page is wanted that is not held (N2). The search ends with the page, a failure, or [`Input::Unwant`].
    Want { page: Id, terms: LookupTerms, beacons: Vec<Beacon> },
    /// A page is not wanted any more. A held page stays.
    Unwant { page: Id },
    /// The operator chose how to follow a page (N8).
    FollowPolicy { page: Id, wish: FollowPolicy },
    /// Discovery found a node.
    Found { beacon: Beacon, how: PeerSource },
    /// Discovery received the beacon of a node from these addresses, which are not signed. On a link that has only
    /// link-local addresses, the node is reachable only at these (D2).
    HeardAt { key: PublicKey, addresses: Vec<SocketAddr> },
    /// An address of a node whose key is unknown.
    FoundAt { address: SocketAddr, how: PeerSource },
    /// An [`Output::Connect`] got no answer, or one from another node.
    ConnectFailed { key: Option<PublicKey>, addresses: Vec<SocketAddr>, why: String },
    /// The time of [`SyncEngine::wake_at`] is reached.
    Wake,
}

/// Why a request failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AskFailed {
    #[error("it cannot be reached")]
    Unreachable,
    #[error("it did not respond in time")]
    TimedOut,
    #[error("its response was too long")]
    Oversize,
    #[error("it does not understand the request")]
    NotUnderstood,
}

/// How a page is followed (N8).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FollowPolicy {
    pub pace: Pace,
    /// The maximum size of the state. A larger page is neither fetched nor updated. None: only the protocol's limits
    /// apply.
    pub bytes_max: Option<u64>,
    /// The average rate of requested data. None: no limit.
    pub bytes_per_second_max: Option<u64>,
}

/// When changes of a page are fetched (N8).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Pace {
    /// Immediately.
    Live,
    /// At this interval.
    Every(Duration),
    /// Never. Peers still get the held state, and local changes.
    Paused,
}

/// An action for the driver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Send a notice. It may be dropped if the queue is full.
    SendNotice { peer: PublicKey, notice: Vec<u8> },
    /// Send a request. The result comes back as [`Input::Answered`].
    SendRequest {
        ask: RequestId,
        peer: PublicKey,
        request: Vec<u8>,
        answer_bytes_max: usize,
        /// The longest time in which nothing may arrive.
        time_limit: Duration,
    },
    /// Connect to one of these addresses, best first. With a key, accept only the node with that key.
    Connect { addresses: Vec<SocketAddr>, key: Option<PublicKey> },
    /// Meet a node through its doorbell (D8).
    Ring(Candidate),
    /// Open a stream (N17). A follower comes with the IP address at which it was seen.
    Stream { address: WebAddress, source: WebAddressSource, ip: Option<IpAddr> },
    /// Try to replace the relay or the stream of a peer by UDP.
    Upgrade { peer: PublicKey, addresses: Vec<SocketAddr> },
    /// Find the addresses of a host name in a page (D6). They come back as [`Input::FoundAt`].
    Resolve { name: Name, port: u16 },
    /// Send an encoded report, and repeat it if it is lost (N19).
    Report { peer: PublicKey, report: Vec<u8> },
    /// Close a connection, and send the reason.
    Close { peer: PublicKey, why: String },
    /// Report an event.
    Event(Event),
}

/// An event for the operator and other parts of the program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A wanted page is available.
    Ready { page: Id },
    /// A wanted page was not found or is not acceptable. The search has ended.
    GaveUp { page: Id, why: String },
    /// A page is in sync with all peers that follow it.
    InStep { page: Id },
    /// A fork of a page was proved (T4).
    Forked { page: Id },
    /// A page cannot be synchronised, for a reason that the operator can fix.
    Stuck { page: Id, why: Message },
    /// A peer sent provably false data (T5).
    Lied { peer: PublicKey, what: String },
    /// A peer lost all its credit and is disconnected for a while. `why` is its last fault (N6).
    LetGo { peer: PublicKey, why: String },
    /// This machine's clock differs from the clocks of most peers by this number of seconds. Positive: it is behind. 0:
    /// it agrees again.
    ClockOff {
        seconds: i64,
        /// The same, counting only peers that this node connected to or that a seat of its pages names. Sealing waits
        /// for this one.
        known: i64,
    },
}

/// A page that this node holds. Cheap to clone.
#[derive(Clone)]
pub struct LocalPage {
    pub governance: Governance,
    /// The certificates up to its newest seal.
    pub ladder: CertificateChain,
    /// The known forks, and the operator's decisions on them (T4).
    pub forks: Arc<Forks>,
    /// The ids of the open set, including attestations and evidence of forks (N3). Values are empty.
    pub open: Arc<Trie>,
}

/// A seal, with statements that it lists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FetchedSeal {
    pub record: Vec<u8>,
    /// The listed statements that were missing here.
    pub statements: Vec<Vec<u8>>,
}

/// Verified parts of a page's state.
#[derive(Clone, Default)]
pub struct FetchedParts {
    /// Their leaves.
    pub leaves: FetchedLeaves,
    /// The same parts as peers sent them ([`trie_codec`](djdns_page::trie_codec)).
    pub encoded: Vec<Rdata>,
}

impl FetchedParts {
    /// Adds other parts.
    pub fn extend(&mut self, later: FetchedParts) {
        self.leaves.extend(later.leaves);
        self.encoded.extend(later.encoded);
    }
}

/// The stored parts of a page that is being fetched.
#[derive(Clone, Default)]
pub struct StashedParts {
    pub genesis: Option<Vec<u8>>,
    pub leaves: Trie,
}

/// A connected peer, for the operator.
#[derive(Clone, Debug)]
pub struct PeerReport {
    pub key: PublicKey,
    pub address: SocketAddr,
    pub outbound: bool,
    pub how: PeerSource,
    /// Seconds since 1970 (UTC).
    pub since: u64,
    /// The name and version of its program, empty before its greeting.
    pub program: String,
    pub beacon: Option<Beacon>,
    /// This node's address as the peer sees it.
    pub seen_as: Option<SocketAddr>,
    /// Pages that it holds, and that are held or wanted here.
    pub pages: Vec<Id>,
    /// 0 to 100. Peers with more credit are asked first.
    pub credit: u32,
    /// Its faults, with their counts.
    pub faults: Vec<(String, u32)>,
    /// Its clock minus this machine's, in seconds.
    pub clock_off: Option<i64>,
    /// Requests to it without an answer so far.
    pub asked: usize,
    /// The age of its oldest late answer, in milliseconds.
    pub owes: Option<u64>,
}

/// A seal that is held back until it is due (T7).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HeldSeal {
    pub height: u64,
    /// The time of the seal, in seconds since 1970 (UTC).
    pub time: u64,
    /// True: it is the newest seal here, and peers hold it back. False: it is held back here.
    pub is_here: bool,
}

/// The sync state of a page, for the operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Progress {
    /// The held height; none: the page is not held.
    pub height: Option<u64>,
    /// Connected peers that hold it.
    pub peers: Vec<Beside>,
    pub is_in_step: bool,
    /// Whether its state is being fetched as a snapshot.
    pub is_snapshot: bool,
    pub fetched_bytes: u64,
    /// The approximate share of the state.
    pub fetched_thousandths: u32,
    /// Announced statements that are missing here.
    pub lacking: usize,
    /// The seal that keeps it out of sync, because it is not due.
    pub postponed: Option<HeldSeal>,
}

/// The last known standing of a peer on a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Beside {
    pub key: PublicKey,
    pub height: u64,
    /// Whether it has nothing to fetch.
    pub is_matched: bool,
    /// Whether it follows another history.
    pub is_elsewhere: bool,
    /// Whether it has not answered requests for long.
    pub is_silent: bool,
}

/// The verdict on one statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    New,
    Known,
    /// It does not count at the current state, perhaps because of the order of arrival. No fault of the peer.
    NotNow(String),
    /// Malformed, or with a wrong signature. A fault of the peer.
    Fault(String),
}

/// Why seals or a snapshot were refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HistoryRefusal {
    /// They do not fit the current state, because the page has changed or another fork is held. No fault of the peer.
    NotNow(String),
    /// They are invalid. A fault of the peer.
    Fault(String),
    /// This node cannot store them: a disk error, or a limit of the operator.
    Here(String),
}

/// Local storage, as the engine needs it. Every call may block on the disk.
pub trait Replica {
    /// The node key.
    fn me(&self) -> PublicKey;

    /// The pages to synchronise, without demonstrations and damaged pages.
    fn pages(&self) -> Vec<Id>;

    /// One of these pages.
    fn held(&self, page: &Id) -> Option<LocalPage>;

    /// Whether the user chose a page (N2).
    fn is_chosen(&self, _page: &Id) -> bool {
        true
    }

    /// The beacons in a page (D6).
    fn beacons(&self, page: &Id) -> Vec<Beacon>;

    /// A statement or a seal record by its id, from the open set or the log. A sealed operation may be missing its
    /// signature (S1).
    fn stored(&self, page: &Id, id: &Id) -> Option<Vec<u8>>;

    /// The newest seals of a page that operations may name (N5), from the log or the installed snapshot.
    fn window(&self, page: &Id) -> Option<Window>;

    /// Adds operations, ballots, batches, presences and attestations. Returns one verdict each.
    fn admit(&self, page: &Id, from: &PublicKey, statements: Vec<Vec<u8>>) -> Vec<Verdict>;

    /// Applies the next seals in order, up to the first that is refused. Returns their number.
    ///
    /// # Errors
    /// [`HistoryRefusal`], if the first one was refused.
    fn follow(
        &self,
        page: &Id,
        from: &PublicKey,
        seals: Vec<FetchedSeal>,
    ) -> Result<usize, HistoryRefusal>;

    /// Installs a snapshot, of a page that is new here or far behind (N5). Without proofs it is the page at height 0.
    ///
    /// # Errors
    /// [`HistoryRefusal`].
    fn adopt(&self, snapshot: Snapshot) -> Result<(), HistoryRefusal>;

    /// Stores verified parts of a page that is being fetched: its genesis, and leaves of its state.
    ///
    /// # Errors
    /// The reason. All stored parts of a page that is not held are then deleted, to free space for other pages.
    fn stash(
        &self,
        page: &Id,
        genesis: Option<&[u8]>,
        leaves: &[(Id, Vec<u8>)],
    ) -> Result<(), String>;

    /// [`Replica::stash`] for parts whose leaves share their memory with the fetch. The last of them may be stored later,
    /// and are fetched again if the process ends before.
    ///
    /// # Errors
    /// As for [`Replica::stash`].
    fn stash_fetched(&self, page: &Id, fetched: FetchedParts) -> Result<(), String> {
        let leaves = fetched.leaves.iter().map(|(key, value)| (*key, value.to_vec()));
        self.stash(page, None, &leaves.collect::<Vec<_>>())
    }

    /// Whether the last parts or snapshot of this page were refused because the page does not fit in this machine's memory.
    fn exceeds_memory(&self, _page: &Id) -> bool {
        false
    }

    /// The parts stored by [`Replica::stash`].
    fn stashed(&self, page: &Id) -> StashedParts;

    /// Adds evidence of a fork (T4). Returns one verdict for each record.
    fn forks(&self, page: &Id, from: &PublicKey, evidence: Vec<SealRecord>) -> Vec<Verdict>;

    /// Submits a petition from this address (G13).
    fn petition(&self, from: SocketAddr, bytes: &[u8]) -> PetitionAnswer;

    /// The state of a petition.
    fn fate(&self, page: &Id, petition: &Id) -> PetitionAnswer;

    /// Notes the time by the clocks of the peers, in seconds since 1970 (UTC). It may confirm this machine's clock (S6).
    fn note_peer_time(&self, _time: u64) {}

    /// Notes the connected peers that hold a page, on which the timers of its next seal depend (S3).
    fn note_page_peers(&self, _page: &Id, _peers: &[PublicKey]) {}

    /// Notes for each peer of a page whether its open statements are here (S4). Returns whether the next seal waits for them.
    fn note_synced_peers(&self, _page: &Id, _peers: &[(PublicKey, bool)]) -> bool {
        false
    }

    /// Runs the timers of a page's next seal (S3). None: no seal is being decided.
    fn run_rounds(&self, _page: &Id) -> Option<OpenRounds> {
        None
    }

    /// Whether a peer is missing something about the next seal of a page.
    fn round_news(&self, _page: &Id, _peer: &PublicKey) -> News {
        News::None
    }

    /// The messages that a peer is missing about the next seal of a page. The messages count as sent from now on.
    fn round_request(&self, _page: &Id, _peer: &PublicKey) -> Option<RoundMessages> {
        None
    }

    /// Notes that a peer may not have got that.
    fn rounds_untold(&self, _page: &Id, _peer: &PublicKey) {}

    /// Statements that proposed seals of a page list and that are not here.
    fn round_lacking(&self, _page: &Id) -> Vec<Id> {
        Vec::new()
    }

    /// The bytes that a page takes on the disk, with its history.
    fn disk_bytes(&self, _page: &Id) -> u64 {
        0
    }

    /// Statements that stored seals of a page list and that are missing from its log (T3), and the unknown parents of open
    /// operations (G10). [`Replica::admit`] takes them.
    fn missing_statements(&self, _page: &Id) -> Vec<Id> {
        Vec::new()
    }

    /// The light copies (N12). None: this storage has only whole pages.
    fn light_store(&self) -> Option<&dyn light_copy::LightStore> {
        None
    }

    /// The seal from which a missing page or a light copy has to be proved (T9).
    fn known_seal(&self, _page: &Id, _name: &Name) -> Option<KnownSeal> {
        None
    }

    /// Notes that a peer has a missing page, and has not proved that seal.
    fn note_unproved(&self, _page: &Id, _name: &Name, _known: KnownSeal) {}

    /// Notes that a peer has asked for a ladder through the seal at this height (T9).
    fn note_wanted_seal(&self, _page: &Id, _height: u64) {}

    /// Notes that no peer has anything more for a page.
    fn note_in_step(&self, _page: &Id) {}

    /// Notes the peers that have nothing more for a page, whenever that holds for all of its peers (S5).
    fn note_peers_in_step(&self, _page: &Id, _peers: &mut dyn Iterator<Item = &PublicKey>) {}

    /// Notes that a peer did not have a page, and fetches it from here (S5).
    fn note_fetched_by(&self, _page: &Id, _peer: &PublicKey) {}

    /// Takes what a peer says about the next seal of a page. For a request, returns what the peer is missing.
    ///
    /// # Errors
    /// The peer lies.
    fn take_round_messages(
        &self,
        _page: &Id,
        _peer: &PublicKey,
        _messages: &RoundMessages,
        _is_answer: bool,
    ) -> Result<Option<RoundMessages>, String> {
        Ok(None)
    }
}

#[cfg(test)]
mod tests;
