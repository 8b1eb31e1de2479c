//! The state of dialling, and what it exchanges with the driver.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    net::SocketAddr,
    time::Duration,
};

use djdns_base::{
    id::Id,
    key::PublicKey,
    time::Tick,
    util::rate_limiter::{Rate, RateLimiter},
};
use djdns_beacon::{limits::PEERS_MAX, web_address::WebAddress};

use super::{policy::PeerDemand, referrals::RecentReaders, report::SourceStatus};
use crate::limits::*;

/// What only the driver can see.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NetworkFacts {
    /// Whether other nodes can call this node without help (D9).
    pub is_reachable: bool,
    /// A campus may have peers with public addresses inside, but then the DHT is silent.
    pub is_dht_silent: bool,
    /// The peers whose keep-alives are overdue.
    pub silent: BTreeSet<PublicKey>,
    /// The peers with a running transfer.
    pub busy: BTreeSet<PublicKey>,
    /// The relay of each relayed peer.
    pub relays: BTreeMap<PublicKey, PublicKey>,
    /// The pages that the user trusts.
    pub trusted: BTreeSet<Id>,
    /// This node's own web address.
    pub web_address: Option<WebAddress>,
}

impl NetworkFacts {
    /// The interval at which the driver observes the network while there are peers (choice).
    pub const INTERVAL: Duration = Duration::from_secs(3);
    /// The bytes between two observations that show a transfer (choice: more than a handshake or a change takes).
    pub const BUSY_BYTES: u64 = 24 * 1024;
}

pub(crate) struct DiallerState {
    pub(super) demand: PeerDemand,
    pub(super) facts: NetworkFacts,
    /// When the sources of all pages are assessed next.
    pub review_at: Tick,
    /// Connection attempts, by their first address, with their timeouts.
    pub connecting: BTreeMap<SocketAddr, (Option<PublicKey>, Tick)>,
    pub connect_at: Tick,
    /// Whether a connection was attempted since the start.
    pub(super) has_called: bool,
    /// Limits the attempts to connect to nodes that were never reached.
    pub trials: RateLimiter,
    /// Limits the calls of nodes with seats and of the nodes that they recommend.
    pub(super) seat_tokens: RateLimiter,
    /// When an outbound peer is replaced next, and the replacement under way.
    pub(super) turnover_at: Tick,
    pub(super) replacement: Option<PeerReplacement>,
    /// The number of inbound peers that may stay.
    pub(super) places: usize,
    pub(super) is_crowded: bool,
    /// When the visits of the last minute began.
    pub(super) visits: VecDeque<Tick>,
    pub(super) recent_readers: RecentReaders,
}

/// An outbound peer that leaves its place once the new peer is connected.
pub(crate) struct PeerReplacement {
    pub new: PublicKey,
    pub old: PublicKey,
}

/// What this node and a peer want of their connection.
#[derive(Default)]
pub(crate) struct PeerLinkState {
    /// Whether the engine has called the peer. Through two routers, either side's handshake may win.
    pub(super) is_called: bool,
    /// Whether this node relies on the connection.
    pub(super) is_needed: bool,
    /// The pause that this node asks for, if the peer only visits it.
    pub(super) visitor_pause: Option<Duration>,
    pub(super) busy_at: Option<Tick>,
    /// The peer's newest status, and its number.
    pub(super) received: Option<SourceStatus>,
    pub(super) received_sequence: u64,
    pub(super) sent: Option<SourceStatus>,

    /// The earliest time for the next report.
    pub(super) report_at: Tick,
    pub(super) referrals: ReferralRequest,
    pub(super) owes_referrals: bool,
    /// The earliest time for the next referrals.
    pub(super) refer_at: Tick,
    pub(super) upgrade: Option<UpgradeRetry>,
}

/// This node's request for a peer's referrals.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum ReferralRequest {
    #[default]
    Never,
    Due,
    Sent,
    Answered,
}

/// The last attempt to reach a peer by UDP.
pub(crate) struct UpgradeRetry {
    /// The addresses of both nodes at that time.
    pub addresses: BTreeSet<SocketAddr>,
    pub tried_at: Tick,
    pub attempts: u32,
}

impl PeerLinkState {
    /// Whether the peer has no lasting place for this node.
    pub(super) fn is_short_term_connection(&self) -> bool {
        self.received.as_ref().is_some_and(|status| status.visit_pause > 0)
    }

    pub(super) fn is_crowded(&self) -> bool {
        self.received.as_ref().is_some_and(|status| status.is_crowded)
    }
}

impl DiallerState {
    pub(crate) fn new() -> DiallerState {
        DiallerState {
            demand: PeerDemand::default(),
            facts: NetworkFacts::default(),
            review_at: Tick::START,
            connecting: BTreeMap::new(),
            connect_at: Tick::START,
            has_called: false,
            trials: RateLimiter::new(Rate::one_per(TRIALS_AT_ONCE, TRIAL_EVERY), Tick::START),
            seat_tokens: RateLimiter::new(
                Rate::one_per(SEAT_CALLS_BURST, SEAT_CALLS_INTERVAL),
                Tick::START,
            ),
            turnover_at: Tick::START,
            replacement: None,
            places: PEERS_MAX,
            is_crowded: false,
            visits: VecDeque::new(),
            recent_readers: RecentReaders::default(),
        }
    }

    /// Whether a time has come. Otherwise there is a review at that time.
    pub(super) fn check_due_or_schedule(&mut self, at: Tick, now: Tick) -> bool {
        if at > now {
            self.review_at = self.review_at.min(at);
        }
        at <= now
    }
}
