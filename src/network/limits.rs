//! The limits and intervals of this crate, each with its unit and the source of its number (P5).
//!
//! The compiler checks relations that must hold between numbers.

use std::time::Duration;

use djdns_base::limits::{CHAIN_PROOF_BYTES_MAX, KIB, MIB};
use djdns_beacon::limits::{NETWORK_HANDSHAKE_TIME, NETWORK_OUTBOUND_MAX};

/// Packets of a probe, and the timeout of each (choice).
pub(crate) const PROBE_TRIES: usize = 2;
pub const PROBE_TIMEOUT: Duration = Duration::from_millis(750);
/// Routers that may lie between a home and the internet, and the timeout for each of them (choice).
pub const PRIVATE_HOPS_MAX: u8 = 6;
pub(crate) const HOP_TIMEOUT: Duration = Duration::from_millis(250);

/// Bytes of one request to a peer (N6, choice: two thousand ids).
pub const NETWORK_REQUEST_BYTES_MAX: usize = 64 * KIB;
/// Bytes of one notice to a peer (N6, choice: as a request).
pub const NETWORK_NOTICE_BYTES_MAX: usize = 64 * KIB;
/// Bytes of one answer, even if the requester would accept more (N6): the proof of a seal of the
/// largest page.
pub const NETWORK_ANSWER_BYTES_MAX: usize = CHAIN_PROOF_BYTES_MAX + MIB;
/// Bytes up to which an answer needs no special place (choice: the longest statement, 3 MiB, and
/// more).
pub const NETWORK_ANSWER_BYTES_USUAL: usize = 8 * MIB;
/// Longer answers that wait to be sent, at a time, to all peers (N6, choice: 260 MB, and only with
/// such large pages).
pub(crate) const NETWORK_LONG_ANSWERS_MAX: usize = 2;
/// Bytes read or written at once on a stream (choice).
pub(crate) const NETWORK_BUFFER_BYTES: usize = 64 * KIB;
/// Connections opened by peers, at a time (N6, choice: with [`NETWORK_WINDOW_BYTES`] at most 400 MB
/// of unread data, if every peer tries).
pub const NETWORK_INBOUND_MAX: usize = 192;
/// Unfinished handshakes and streams of one address (for IPv6: one /64, as a customer gets), and the default limit of its
/// connections (N6, choice). This machine counts only for the total.
pub const NETWORK_PER_ADDRESS_MAX: usize = 16;
/// Unfinished handshakes begun by peers, at a time (N6, choice: with [`NETWORK_HANDSHAKE_RATE`] two
/// seconds each).
pub const NETWORK_HALF_OPEN_MAX: usize = 64;
/// Unfinished handshakes from which on a new peer must first prove its source address (RFC 9000
/// section 8.1.2; choice: a quarter of [`NETWORK_HALF_OPEN_MAX`]).
pub const NETWORK_HALF_OPEN_EASY: usize = 16;
/// Handshakes that peers may begin in a second: all together, and from one address (choice: one
/// takes about half a millisecond of a processor).
pub(crate) const NETWORK_HANDSHAKE_RATE: u32 = 32;
pub(crate) const NETWORK_HANDSHAKE_BURST: u32 = 128;
pub(crate) const NETWORK_ADDRESS_HANDSHAKE_RATE: u32 = 2;
pub(crate) const NETWORK_ADDRESS_HANDSHAKE_BURST: u32 = 48;
/// Addresses whose handshakes are counted (choice: the least recent ones are forgotten).
pub(crate) const NETWORK_ADDRESSES_COUNTED_MAX: usize = 4096;
/// First packets that wait for a decision, and bytes that their senders sent in the meantime, for
/// each and for all (choice: the decision takes no time).
pub(crate) const NETWORK_WAITING_MAX: usize = 256;
pub(crate) const NETWORK_WAITING_BYTES: u64 = 16 * KIB as u64;
pub(crate) const NETWORK_WAITING_BYTES_ALL: u64 = MIB as u64;
/// Addresses for which a socket remembers that the system refused a send (choice: enough for two peers).
pub(crate) const REFUSED_ADDRESSES_MAX: usize = 16;
/// How long it remembers them (choice: longer than the longest pause between calls of a peer).
pub(crate) const REFUSED_ADDRESS_RETENTION: Duration = Duration::from_mins(20);
/// Time before the next address of a peer is tried in parallel (RFC 8305 section 5).
pub(crate) const NETWORK_NEXT_ADDRESS: Duration = Duration::from_millis(250);
/// Addresses of one peer that are tried (as in a beacon).
pub const NETWORK_ADDRESSES_TRIED_MAX: usize = 8;
/// Interval of keep-alives on a quiet connection (choice: routers forget a mapping after 30 s and
/// more, RFC 9308 section 3.2; this often, because a killed node closes no connection. 12 bytes a
/// second).
pub const NETWORK_KEEP_ALIVE: Duration = Duration::from_secs(5);
/// Silence after which a connection counts as lost (choice: three keep-alives missed).
pub const NETWORK_IDLE: Duration = Duration::from_secs(15);
/// Added to both times on a relaxed connection (choice: keep-alives still come within 30 s).
pub const RELAXED_KEEP_ALIVE_EXTRA: Duration = Duration::from_secs(20);
/// Two migrations so far apart show a router that has forgotten its mapping twice (choice: later than a repeated path
/// challenge, and within two keep-alives). The addition then shrinks by a step (choice: the first step fits 20 s).
pub(crate) const NETWORK_REBINDING_GAP: std::ops::Range<Duration> =
    Duration::from_secs(8)..Duration::from_secs(60);
pub(crate) const RELAXED_KEEP_ALIVE_STEP: Duration = Duration::from_secs(8);
/// Interval at which connections are checked for silence (choice).
pub(crate) const NETWORK_HEARD_EVERY: Duration = Duration::from_secs(2);
/// The least age of a connection at which its replacement by the peer means that another node has
/// this node's key. Below it, both sides may have called at once (choice: as long as a handshake takes).
pub(crate) const NETWORK_CROSSING: Duration = NETWORK_HANDSHAKE_TIME;
/// Unfinished requests of one peer at a time (N6; RFC 9000 section 4.6).
pub const NETWORK_STREAMS_MAX: u32 = 64;
/// Bytes that a peer may have in flight to this node, on one stream and in all (choice: 40 MB/s at
/// a round trip of 50 ms).
pub(crate) const NETWORK_STREAM_WINDOW_BYTES: u32 = MIB as u32;
pub const NETWORK_WINDOW_BYTES: u32 = 2 * MIB as u32;
/// Bytes sent to a peer that it has not yet acknowledged (choice: as [`NETWORK_WINDOW_BYTES`]).
pub(crate) const NETWORK_UNACKNOWLEDGED_BYTES: u64 = 2 * MIB as u64;
/// Requests of a peer that are answered in a second, and in a burst (N6, choice: 256 MiB/s in parts
/// of 1 MiB).
pub const NETWORK_REQUEST_RATE: u32 = 256;
pub const NETWORK_REQUEST_BURST: u32 = 512;
/// Requests beyond that rate, answered "busy", after which the peer is disconnected (choice: an
/// honest peer waits after a "busy").
pub(crate) const NETWORK_REQUESTS_OVERDRAWN_MAX: u64 = 512;
/// Requests sent to a peer in a second, and in a burst: fewer than it answers.
pub const NETWORK_ASK_RATE: u32 = 192;
pub const NETWORK_ASK_BURST: u32 = 384;
/// Unknown requests of a peer after which it is disconnected (choice: a newer version may try a few).
pub(crate) const NETWORK_NOT_UNDERSTOOD_MAX: u32 = 16;
/// Requests processed at a time: of one peer and of all (choice: they read the disk).
pub const NETWORK_WORKED_ON_PER_PEER_MAX: usize = 4;
pub(crate) const NETWORK_WORKED_ON_MAX: usize = 16;
/// Bytes of unsent answers to one peer, and to all (N6, choice: two of the longest typical answers,
/// and fifteen peers that do not read them).
pub const NETWORK_ANSWERS_BYTES_PER_PEER: usize = 2 * NETWORK_ANSWER_BYTES_USUAL;
pub const NETWORK_ANSWERS_BYTES: usize = 256 * MIB;
/// Interval at which a transfer measures its connection (choice).
pub(crate) const TRANSFER_MEASURE_INTERVAL: Duration = Duration::from_secs(1);
/// The longest time without traffic while a request arrives (choice).
pub(crate) const NETWORK_REQUEST_TIME: Duration = Duration::from_secs(20);
/// The longest wait of a request before it is answered "busy" (choice).
pub(crate) const NETWORK_TURN_TIME: Duration = Duration::from_secs(5);
/// The longest time without traffic while a peer has something to read (choice).
pub(crate) const NETWORK_UNREAD_TIME: Duration = Duration::from_secs(30);
/// Time without reading after which a peer can be disconnected while others wait for space for their
/// answers, and the interval between two such disconnects (N6, choice: a peer that reads at all
/// does so within a second, and the others, which wait [`NETWORK_TURN_TIME`], all get space).
pub(crate) const NETWORK_UNREAD_PRESSED: Duration = Duration::from_secs(1);
pub(crate) const NETWORK_UNREAD_LOOK: Duration = Duration::from_millis(100);
/// Unsent notices to a peer, and their bytes (N6, choice).
pub(crate) const NETWORK_NOTICES_QUEUED_MAX: usize = 256;
pub const NETWORK_NOTICES_QUEUED_BYTES: usize = 512 * KIB;
/// Bytes of a peer's notices that wait to be processed (N6, choice).
pub const NETWORK_NOTICES_TAKEN_BYTES: usize = 256 * KIB;
/// Bytes of the reason sent when a connection closes (choice: a sentence).
pub(crate) const NETWORK_REASON_BYTES_MAX: usize = 200;
/// The longest time to send the last messages when the program ends (choice).
pub(crate) const NETWORK_FAREWELL: Duration = Duration::from_secs(1);
/// Receive and send buffers of a socket for nodes, bytes (choice: 20 ms at 1 Gbit/s).
pub const NETWORK_UDP_BUFFER_BYTES: usize = 2 * MIB;

/// Lifetime of a port mapping at the router (choice: an hour, so that one left behind soon ends).
pub const MAPPING_LEASE: Duration = Duration::from_secs(3600);
/// Interval at which it is renewed (RFC 6886 section 3.3: half of the lifetime).
pub const MAPPING_RENEWED_AFTER: Duration = Duration::from_secs(1800);
/// The longest pause after a failed request for a mapping (choice: routers are restarted, and replaced).
pub(crate) const MAPPING_RETRY: Duration = Duration::from_secs(900);
/// The longest time for each step with a router (choice: it may answer a search after 3 s).
pub(crate) const MAPPING_STEP_TIME: Duration = Duration::from_secs(10);
/// The longest time to remove the mapping when the program ends (choice).
pub(crate) const MAPPING_FAREWELL: Duration = Duration::from_secs(1);
/// The shortest pause between two regular requests for a mapping (choice).
pub(crate) const MAPPING_LOOK: Duration = Duration::from_secs(10);

/// Connections in each direction beyond the limits of the network, only for named nodes (choice).
pub(crate) const NETWORK_RESERVED_CONNECTIONS: usize = NETWORK_OUTBOUND_MAX / 2;
/// Unfinished handshakes beyond the limit, only from the IP addresses of named nodes (choice).
pub(crate) const NETWORK_RESERVED_HALF_OPEN: usize = 32;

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
pub const RELAY_PACKET_BYTES: usize = 1200;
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

/// Interval at which a mapping by PCP or NAT-PMP is renewed (choice: a router's restart is noticed
/// within a minute, for 0.4 MB a day).
pub(crate) const MAPPING_RENEW_INTERVAL: Duration = Duration::from_secs(45);
/// Time without a response after which a mapping no longer counts (choice: the rest of that minute).
pub(crate) const MAPPING_SILENCE_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeouts of the transmissions of one PCP or NAT-PMP request (RFC 6886 section 3.1, cut short so
/// that UPnP is tried soon).
pub(crate) const MAPPING_RETRANSMIT_TIMEOUTS: [Duration; 3] =
    [Duration::from_millis(250), Duration::from_millis(500), Duration::from_secs(1)];
/// The longest lifetime of a PCP error that is obeyed (RFC 6887 section 7.4 recommends it for long errors).
pub(crate) const PCP_ERROR_LIFETIME_MAX: Duration = Duration::from_mins(30);
/// Retries without backoff after a mapping was lost (choice: a router starts within some minutes).
pub(crate) const MAPPING_QUICK_RETRIES: u32 = 20;
/// The longest pause after a failed request for an IPv6 pinhole (choice: few routers offer one).
pub(crate) const PINHOLE_RETRY_DELAY_MAX: Duration = Duration::from_hours(2);
/// Bytes of a router's response to a request for a pinhole (choice: they have about 500).
pub(crate) const PINHOLE_RESPONSE_BYTES_MAX: usize = 16 * 1024;

/// Renewals that the announcements of SSDP, and of PCP, may cause: in a burst, and then one in each interval (choice: a
/// renewal by UPnP takes 4 kB, so 0.2 MB a day).
pub(crate) const ANNOUNCEMENT_RENEWALS_BURST: u64 = 12;
pub(crate) const ANNOUNCEMENT_RENEWALS_INTERVAL: Duration = Duration::from_secs(1800);
/// Remembered announcements (choice: a router has up to three root devices).
pub(crate) const ANNOUNCEMENTS_KEPT_MAX: usize = 8;
/// Announcements within this time are one burst, and intervals that differ by less are equal (choice).
pub(crate) const ANNOUNCEMENT_BURST_WINDOW: Duration = Duration::from_secs(5);
/// Pause after an announcement caused a renewal (choice).
pub(crate) const ANNOUNCEMENT_PAUSE: Duration = Duration::from_secs(1);

/// The longest message (choice: more than any packet of QUIC on an Ethernet).
pub(crate) const STREAM_PACKET_BYTES_MAX: usize = 2048;
/// The packets that wait to be written to one stream (choice: 50 ms of 100 Mbit/s).
pub(crate) const STREAM_QUEUE_PACKETS: usize = 512;
/// The packets of all streams that wait for QUIC (choice: a few batches).
pub(crate) const STREAM_INBOX_PACKETS: usize = 256;
/// The packets of a stream before it has a connection (choice: several handshakes).
pub(crate) const STREAM_EARLY_PACKETS_MAX: usize = 64;
/// Inbound streams without a connection (choice: two thirds of the inbound connections).
pub const UNCONNECTED_STREAMS_MAX: usize = 128;
/// The time for TCP, the proxy, TLS and the upgrade (choice: a web server may first get its certificate).
pub const STREAM_OPEN_TIMEOUT: Duration = Duration::from_secs(10);
