//! Limits of the connection places that strangers cannot take (N7).

use std::time::Duration;

use super::{DHT_TRIED_MAX, NETWORK_OUTBOUND_MAX, OUTBOUND_WANTED, PEERS_MAX};

/// Inbound places that rotate among newcomers while all places are taken (choice: a quarter).
pub(crate) const NEWCOMER_PLACES: usize = PEERS_MAX / 4;
/// Time for which a newcomer keeps such a place (choice: enough to compare pages and ask for peers).
pub(crate) const NEWCOMER_TIME: Duration = Duration::from_secs(10);
/// A node with enough other peers backs off from a stranger whose connection ended sooner (choice: two newcomers do not
/// keep replacing each other).
pub(crate) const STRANGER_LASTED: Duration = Duration::from_secs(120);
/// Outbound strangers in different address groups that stay without news (choice: one may fail, and one may lie).
pub(crate) const HELPERS_KEPT: usize = 3;
/// Outbound peers that neither a page nor the user names (choice: the default number and one DHT lookup).
pub(crate) const OUTBOUND_STRANGERS_MAX: usize = OUTBOUND_WANTED + DHT_TRIED_MAX;
/// Connection attempts beyond [`CONNECTING_MAX`](super::CONNECTING_MAX), only to named and recommended nodes (choice).
pub(crate) const CONNECTING_RESERVED: usize = 16;
/// Outbound connections with nodes that the user named, which are opened even if all places are taken (choice).
pub(crate) const USER_PEERS_WANTED: usize = 4;
/// Remembered node keys and addresses that the user named, and IP addresses of named peers (choice).
pub(crate) const NAMED_REMEMBERED_MAX: usize = 256;

/// Outbound connections of a node with a seat to other nodes with seats on that page (choice: a random graph of this
/// degree stays connected when a node fails).
pub(crate) const SEAT_PEERS_WANTED: usize = 3;
/// Outbound peers with seats above which a node starts no more visits (choice).
pub(crate) const VISITED_MAX: usize = 24;
/// Pauses between the visits of a node with a seat: the first, which doubles, and the longest (choice: 10,000 followers
/// make 11 visits a second). A pause of 45 s would defeat attackers that keep calling, but means 20 times as many visits.
pub(crate) const VISIT_PAUSE_FIRST: Duration = Duration::from_secs(4);
pub(crate) const VISIT_PAUSE_MAX: Duration = Duration::from_secs(15 * 60);
/// Time after which a visited node is asked for peers (choice: a refusal has arrived by then).
pub(crate) const VISIT_ASK_AFTER: Duration = Duration::from_secs(2);
/// Outbound peers that nodes with seats recommended: for one page, and for all pages (choice: as [`SEAT_PEERS_WANTED`]).
/// More of them help little against attackers that keep calling, because these attackers are then most of the recommended peers.
pub(crate) const RECOMMENDED_WANTED: usize = 3;
pub(crate) const RECOMMENDED_MAX: usize = 12;
/// Calls and requests for all these purposes: in a burst, and then one in each interval (choice).
pub(crate) const SEAT_CALLS_BURST: u64 = 32;
pub(crate) const SEAT_CALLS_EVERY: Duration = Duration::from_secs(30);
/// The part of the burst that is reserved for pages on which this node has a seat (choice: half).
pub(crate) const SEAT_CALLS_RESERVED: u64 = SEAT_CALLS_BURST / 2;
/// Requests for more peers of pages that have few: in a burst, and then one in each interval (choice: a node with 100 pages
/// asks for each page every hour).
pub(crate) const PEER_REQUESTS_BURST: u64 = 64;
pub(crate) const PEER_REQUESTS_EVERY: Duration = Duration::from_secs(30);
/// Time after a change of a page until its beacons are read again (choice: large pages change often).
pub(crate) const BEACONS_READ_AFTER: Duration = Duration::from_secs(30);

/// Connections in each direction beyond the limits of the network, only for named nodes (choice).
pub(crate) const NETWORK_RESERVED_PLACES: usize = NETWORK_OUTBOUND_MAX / 2;
/// Unfinished handshakes beyond the limit, only from the IP addresses of named nodes (choice).
pub(crate) const NETWORK_RESERVED_HALF_OPEN: usize = 32;
