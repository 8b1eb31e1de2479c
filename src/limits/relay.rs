//! Limits of relays, and of connections through them (N11).

use std::time::Duration;

use super::{KIB, MIB};

/// Bytes per second that a relay forwards between nodes of its own pages: in total, and for one pair (choice: 64 Mbit/s,
/// and a song in a second).
pub(crate) const RELAY_RATE: u64 = 8 * MIB as u64;
pub(crate) const RELAY_PAIR_RATE: u64 = 4 * MIB as u64;
/// The same for all other pairs (choice: a tenth of a home's uplink, and a song faster than it plays).
pub(crate) const RELAY_STRANGER_RATE: u64 = 512 * KIB as u64;
pub(crate) const RELAY_STRANGER_PAIR_RATE: u64 = 256 * KIB as u64;
/// Bytes per day that a relay forwards for strangers, on average (choice: some hundred songs).
pub(crate) const RELAY_STRANGER_DAILY_BYTES: u64 = 2048 * MIB as u64;
/// The least burst of a rate limit, which is otherwise one second of the rate (choice: a few handshakes).
pub(crate) const RELAY_BURST_MIN: u64 = 16 * KIB as u64;
/// Traffic of a pair that counts as light: bytes per second, and in a burst (choice: votes, seals and a small page).
pub(crate) const RELAY_LIGHT_RATE: u64 = 2 * KIB as u64;
pub(crate) const RELAY_LIGHT_BURST: u64 = 64 * KIB as u64;
/// One part in so many of each total is reserved for light traffic (choice).
pub(crate) const RELAY_LIGHT_RESERVE_DIVISOR: u64 = 8;
/// Pairs that one node may open at a relay: with a stranger in them, and in total (choice: twice the outbound peers that
/// a node wants, and all that it can have).
pub(crate) const RELAY_STRANGER_PAIRS_MAX: usize = 16;
pub(crate) const RELAY_PAIRS_MAX: usize = 64;
/// Nodes from which a node accepts packets through one relay: strangers, and in total (choice: strangers count for the
/// relay's address, and leave the relay some of its 16 connections).
pub(crate) const RELAY_STRANGER_CALLERS_MAX: usize = 12;
pub(crate) const RELAY_CALLERS_MAX: usize = 64;

/// Bytes of a relayed packet (RFC 9000 section 14: the least that QUIC needs).
pub(crate) const RELAY_PACKET_BYTES: usize = 1200;
/// Bytes of datagrams that wait on one connection, to be sent and to be read (choice: a second at 1 Mbit/s, and twice that).
pub(crate) const RELAY_SEND_BUFFER_BYTES: usize = 128 * KIB;
pub(crate) const RELAY_RECEIVE_BUFFER_BYTES: usize = 256 * KIB;
/// Received packets that wait for the endpoint of relayed connections (choice: a megabyte).
pub(crate) const RELAY_INBOX_PACKETS: usize = 1024;

/// Interval of keep-alives on a relayed connection (choice: the relay reports a node that leaves, and the connections with
/// the relay keep the routers open).
pub(crate) const RELAY_KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(15);
/// Silence after which a relayed connection counts as lost (choice: four keep-alives).
pub(crate) const RELAY_IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// Time without packets after which a pair or a route is forgotten (choice: longer than [`RELAY_IDLE_TIMEOUT`]).
pub(crate) const RELAY_ROUTE_EXPIRY: Duration = Duration::from_secs(75);
/// Peers that are asked at a time whether they relay, and the longest wait for each (choice).
pub(crate) const RELAY_PARALLEL_REQUESTS: usize = 8;
pub(crate) const RELAY_REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// Relays through which one handshake is tried, and the longest time for each (choice: two lost packets).
pub(crate) const RELAY_HANDSHAKE_ATTEMPTS: usize = 3;
pub(crate) const RELAY_HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);

/// Interval at which a relayed connection is checked (choice).
pub(crate) const RELAY_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Time without an acknowledgement after which a relay is replaced, and the pause between two attempts (choice).
pub(crate) const RELAY_STALL_TIMEOUT: Duration = Duration::from_secs(4);
/// Time without a working relay after which the connection is closed (choice: the other side notices at its next keep-alive).
pub(crate) const RELAY_OUTAGE_TIMEOUT: Duration = Duration::from_secs(20);
/// A relay delays if the round trip exceeds twice the shortest direct one by this much, in so many checks in a row (choice: more
/// than any detour on earth).
pub(crate) const RELAY_EXCESS_DELAY_MAX: Duration = Duration::from_secs(1);
pub(crate) const RELAY_DELAY_CHECKS: u32 = 3;
/// A relay drops if so many percent are lost of at least so many packets, in at least this time (choice: longer than the
/// losses at the start of a transfer last).
pub(crate) const RELAY_LOSS_PERCENT: u64 = 20;
pub(crate) const RELAY_LOSS_SAMPLE_PACKETS: u64 = 20;
pub(crate) const RELAY_LOSS_SAMPLE_TIME: Duration = Duration::from_secs(5);
/// Pause between two searches for a better relay, and how long a relay that failed does not count as better (choice).
pub(crate) const RELAY_BETTER_SEARCH_PAUSE: Duration = Duration::from_secs(30);
pub(crate) const RELAY_FAILURE_BACKOFF: Duration = Duration::from_secs(600);

/// How long a relayed connection stays open for its unfinished requests after a direct one replaced it (choice: the longest
/// wait for a piece of content).
pub(crate) const RELAY_DRAIN_TIMEOUT: Duration = Duration::from_secs(60);
/// Time for relayed connections to close before their relays' connections do (choice: the packets only have to be queued).
pub(crate) const RELAY_CLOSE_TIMEOUT: Duration = Duration::from_millis(50);
/// Pause before a direct connection is retried: the first, and the longest (choice: an attempt sends some 60 KB).
pub(crate) const RELAY_DIRECT_RETRY_FIRST: Duration = Duration::from_secs(10);
pub(crate) const RELAY_DIRECT_RETRY_MAX: Duration = Duration::from_secs(3600);
/// Interval at which the nodes of the own pages, and the addresses of relayed peers, are read (choice).
pub(crate) const RELAY_REFRESH_INTERVAL: Duration = Duration::from_secs(3);

/// Nodes that are called at a time for a content that no peer has (C3, choice: most of a small page's nodes).
pub(crate) const HOLDER_PARALLEL_CALLS: usize = 4;
/// Pages of such a content, and peers of each, that are used to find these nodes (choice).
pub(crate) const HOLDER_SEARCH_SOURCES: usize = 4;
/// The longest pause between two such searches (choice).
pub(crate) const HOLDER_SEARCH_PAUSE_MAX: Duration = Duration::from_secs(900);
