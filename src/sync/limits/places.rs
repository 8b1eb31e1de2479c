//! Limits of the connection places that strangers cannot take (N7).

use std::time::Duration;

use super::{DHT_TRIED_MAX, OUTBOUND_WANTED};

/// Inbound peers of one address that may stay (choice: a class on a campus, and less than half of all places).
pub(crate) const INBOUND_PEERS_PER_ADDRESS: usize = 48;
/// Inbound peers beyond the lasting places (choice: both together stay below the network's limit).
pub(crate) const VISITORS_MAX: usize = 48;
/// Connections with one address. The engine ends a visit for a new visitor before the network has to refuse the visitor.
pub const CONNECTIONS_PER_ADDRESS: usize = INBOUND_PEERS_PER_ADDRESS + VISITORS_MAX + 8;
/// The length of an idle visit (choice: enough to compare pages and to be introduced, and so short that a node of
/// 0.6 backs off).
pub(crate) const IDLE_VISIT_DURATION: Duration = Duration::from_secs(8);
/// The time after which a visitor gives way to the next visitor (choice: a few round trips).
pub(crate) const VISIT_DURATION_MIN: Duration = Duration::from_millis(1500);
/// The rate of visits above which a node asks for longer pauses, and the longest such pause (choice: a fifth of the handshakes
/// that it accepts).
pub(crate) const VISITS_PER_MINUTE: u32 = 400;
pub(crate) const REQUESTED_VISIT_PAUSE_MAX: Duration = Duration::from_hours(2);
/// A node with enough other peers backs off from a stranger whose connection ended sooner (choice: two newcomers do not
/// keep replacing each other).
pub(crate) const STRANGER_CONNECTION_TIME_MIN: Duration = Duration::from_secs(120);
/// Outbound strangers in different address groups that stay without news (choice: one may fail, and one may lie).
pub(crate) const RETAINED_STRANGER_PEERS: usize = 3;
/// Outbound peers that neither a page nor the user names (choice: the default number and one DHT lookup).
pub(crate) const OUTBOUND_STRANGERS_MAX: usize = OUTBOUND_WANTED + DHT_TRIED_MAX;
/// Connection attempts beyond [`CONNECTING_MAX`](super::CONNECTING_MAX), only to named and recommended nodes (choice).
pub(crate) const RESERVED_CONNECT_ATTEMPTS: usize = 16;
/// Outbound connections with nodes that the user named, which are opened even if all places are taken (choice).
pub(crate) const USER_PEERS_WANTED: usize = 4;
/// Remembered node keys and addresses that the user named, and IP addresses of named peers (choice).
pub(crate) const USER_NAMED_NODES_MAX: usize = 256;

/// Outbound connections of a node with a seat to other nodes with seats on that page (choice: a random graph of this
/// degree stays connected when a node fails).
pub(crate) const SEAT_PEERS_WANTED: usize = 3;
/// Outbound peers with seats above which a node starts no more visits (choice).
pub(crate) const OUTBOUND_SEAT_PEERS_MAX: usize = 24;
/// Pauses between the visits of a node with a seat: the first, which doubles, and the longest (choice: 10,000 followers
/// make 11 visits a second). A pause of 45 s would defeat attackers that keep calling, but means 20 times as many visits.
pub(crate) const VISIT_PAUSE_FIRST: Duration = Duration::from_secs(4);
pub(crate) const VISIT_PAUSE_MAX: Duration = Duration::from_mins(15);
/// Time after which a visited node is asked for peers (choice: a refusal has arrived by then).
pub(crate) const VISIT_PEER_REQUEST_DELAY: Duration = Duration::from_secs(2);
/// Outbound peers that nodes with seats recommended: for one page, and for all pages (choice: as [`SEAT_PEERS_WANTED`]).
/// More of them help little against attackers that keep calling, because these attackers are then most of the recommended peers.
pub(crate) const RECOMMENDED_PEERS_PER_PAGE: usize = 3;
pub(crate) const RECOMMENDED_PEERS_MAX: usize = 12;
/// Calls and requests for all these purposes: in a burst, and then one in each interval (choice).
pub(crate) const SEAT_CALLS_BURST: u64 = 32;
pub(crate) const SEAT_CALLS_INTERVAL: Duration = Duration::from_secs(30);
/// The part of the burst that is reserved for pages on which this node has a seat (choice: half).
pub(crate) const SEAT_CALLS_RESERVED: u64 = SEAT_CALLS_BURST / 2;
/// Requests for more peers of pages that have few: in a burst, and then one in each interval (choice: a node with 100 pages
/// asks for each page every hour).
pub(crate) const PEER_REQUESTS_BURST: u64 = 64;
pub(crate) const PEER_REQUESTS_INTERVAL: Duration = Duration::from_secs(30);
/// Time after a change of a page until its beacons are read again (choice: large pages change often).
pub(crate) const BEACON_REREAD_DELAY: Duration = Duration::from_secs(30);

/// The delay from an event to the review of all sources, and the interval without events (choice).
pub(crate) const SOURCE_REVIEW_DELAY: Duration = Duration::from_millis(200);
pub(crate) const SOURCE_REVIEW_INTERVAL: Duration = Duration::from_secs(300);
/// How long a new peer's first report is awaited (choice: a few round trips).
pub(crate) const FIRST_REPORT_TIMEOUT: Duration = Duration::from_secs(2);
/// Visits in a row that reach no host, after which a reader searches for the hosts whatever its peers claim (choice).
pub(crate) const VISITS_FAILED_MAX: u32 = 2;
/// The shortest pause between two referrals for one peer (choice).
pub(crate) const REFERRAL_PAUSE: Duration = Duration::from_secs(5);
/// The longest way to a host, in connections (choice: a million readers need five).
pub(crate) const HOST_DISTANCE_MAX: u8 = 8;
/// How long a reader tries to replace a lost source by referrals alone (choice: several failed calls).
pub(crate) const SOURCE_REPLACEMENT_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a spare connection stays after a transfer (choice: the next song or page of a site follows soon).
pub(crate) const SPARE_PEER_IDLE_TIMEOUT: Duration = Duration::from_secs(120);
/// How long a light node does not call a peer that it has left as spare (choice).
pub(crate) const SPARE_PEER_PAUSE: Duration = Duration::from_secs(3600);
/// The interval at which a page in use is compared with another host (choice: one host cannot hide a seal for longer).
pub(crate) const HOST_CROSS_CHECK_INTERVAL: Duration = Duration::from_secs(3600);
/// The first pause between such checks of a stale page, which doubles (choice: two looks at the queried pages).
pub(crate) const STALE_CHECK_PAUSE: Duration = Duration::from_secs(120);
/// The hosts that one check calls in turn, until one of them responds (choice: most members' laptops may be off).
pub(crate) const HOST_CHECK_CALLS_MAX: usize = 4;

/// Pages in one report, and the shortest pause between two reports to a peer (N19, choice).
pub(crate) const REPORTED_PAGES_MAX: usize = 16;
pub(crate) const REPORT_PAUSE: Duration = Duration::from_millis(500);
pub(crate) const READERS_PER_REFERRAL: usize = 8;
/// How long the nodes of a referral are called (choice).
pub(crate) const REFERRAL_LIFETIME: Duration = Duration::from_secs(600);
/// The shortest time between two replacements of a recommended peer (choice: each takes a handshake of 18 kB).
pub(crate) const PEER_ROTATION_INTERVAL_MIN: Duration = Duration::from_secs(3600);
/// Pauses between the requests for referrals: the first, which doubles, and the longest (choice).
pub(crate) const REFERRALS_PAUSE_FIRST: Duration = Duration::from_secs(15);
pub(crate) const REFERRALS_PAUSE_MAX: Duration = Duration::from_secs(3600);
/// Remembered reachable callers, and for how long (choice: two pauses between visits).
pub(crate) const RECENT_READERS_MAX: usize = 512;
pub(crate) const RECENT_READER_RETENTION: Duration = Duration::from_secs(1800);
