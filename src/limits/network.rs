//! Limits of connections between nodes (N1, N6).

use std::time::Duration;

use super::{CHAIN_PROOF_BYTES_MAX, KIB, MIB, NAME_BYTES_MAX};

/// Bytes of one request to a peer (N6, choice: two thousand ids).
pub const NETWORK_REQUEST_BYTES_MAX: usize = 64 * KIB;
/// Bytes of one notice to a peer (N6, choice: as a request).
pub(crate) const NETWORK_NOTICE_BYTES_MAX: usize = 64 * KIB;
/// Bytes of one answer, even if the requester would accept more (N6): the proof of a seal of the
/// largest page.
pub(crate) const NETWORK_ANSWER_BYTES_MAX: usize = CHAIN_PROOF_BYTES_MAX + MIB;
/// Bytes up to which an answer needs no special place (choice: the longest statement, 3 MiB, and
/// more).
pub(crate) const NETWORK_ANSWER_BYTES_USUAL: usize = 8 * MIB;
/// Longer answers that wait to be sent, at a time, to all peers (N6, choice: 260 MB, and only with
/// such large pages).
pub(crate) const NETWORK_LONG_ANSWERS_MAX: usize = 2;
/// Bytes read or written at once on a stream (choice).
pub(crate) const NETWORK_BUFFER_BYTES: usize = 64 * KIB;
/// Connections opened by peers, at a time (N6, choice: with [`NETWORK_WINDOW_BYTES`] at most 400 MB
/// of unread data, if every peer tries).
pub(crate) const NETWORK_INBOUND_MAX: usize = 192;
/// Connections opened by this node, at a time: a share that peers cannot fill (N7).
pub(crate) const NETWORK_OUTBOUND_MAX: usize = 64;
/// Unfinished handshakes and streams of one address (for IPv6: one /64, as a customer gets), and the default limit of its
/// connections (N6, choice). This machine counts only for the total.
pub(crate) const NETWORK_PER_ADDRESS_MAX: usize = 16;
/// Unfinished handshakes begun by peers, at a time (N6, choice: with [`NETWORK_HANDSHAKE_RATE`] two
/// seconds each).
pub(crate) const NETWORK_HALF_OPEN_MAX: usize = 64;
/// Unfinished handshakes from which on a new peer must first prove its source address (RFC 9000
/// section 8.1.2; choice: a quarter of [`NETWORK_HALF_OPEN_MAX`]).
pub(crate) const NETWORK_HALF_OPEN_EASY: usize = 16;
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
/// The longest time for a handshake with the first messages after it (choice: three losses of a
/// packet, RFC 9002 section 6.2).
pub(crate) const NETWORK_HANDSHAKE_TIME: Duration = Duration::from_secs(10);
/// Addresses for which a socket remembers that the system refused a send (choice: enough for two peers).
pub(crate) const REFUSED_ADDRESSES_MAX: usize = 16;
/// How long it remembers them (choice: longer than the longest pause between calls of a peer).
pub(crate) const REFUSED_ADDRESS_RETENTION: Duration = Duration::from_secs(20 * 60);
/// Time before the next address of a peer is tried in parallel (RFC 8305 section 5).
pub(crate) const NETWORK_NEXT_ADDRESS: Duration = Duration::from_millis(250);
/// Addresses of one peer that are tried (as in a beacon).
pub(crate) const NETWORK_ADDRESSES_TRIED_MAX: usize = 8;
/// Interval of keep-alives on a quiet connection (choice: routers forget a mapping after 30 s and
/// more, RFC 9308 section 3.2; this often, because a killed node closes no connection. 12 bytes a
/// second).
pub(crate) const NETWORK_KEEP_ALIVE: Duration = Duration::from_secs(5);
/// Silence after which a connection counts as lost (choice: three keep-alives missed).
pub(crate) const NETWORK_IDLE: Duration = Duration::from_secs(15);
/// Added to both times on a relaxed connection (choice: keep-alives still come within 30 s).
pub(crate) const RELAXED_KEEP_ALIVE_EXTRA: Duration = Duration::from_secs(20);
/// Two migrations so far apart show a router that has forgotten its mapping twice (choice: later than a repeated path
/// challenge, and within two keep-alives). The addition then shrinks by a step (choice: the first step fits 20 s).
pub(crate) const NETWORK_REBINDING_GAP: std::ops::Range<Duration> =
    Duration::from_secs(8)..Duration::from_secs(60);
pub(crate) const RELAXED_KEEP_ALIVE_STEP: Duration = Duration::from_secs(8);
/// Interval at which connections are checked for silence (choice).
pub(crate) const NETWORK_HEARD_EVERY: Duration = Duration::from_secs(2);
/// Silence after which a peer is shown as silent (choice: one keep-alive and one check missed).
pub(crate) const NETWORK_SILENT: Duration = Duration::from_secs(8);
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
pub(crate) const NETWORK_REQUEST_RATE: u32 = 256;
pub(crate) const NETWORK_REQUEST_BURST: u32 = 512;
/// Requests beyond that rate, answered "busy", after which the peer is disconnected (choice: an
/// honest peer waits after a "busy").
pub(crate) const NETWORK_REQUESTS_OVERDRAWN_MAX: u64 = 512;
/// Requests sent to a peer in a second, and in a burst: fewer than it answers.
pub(crate) const NETWORK_ASK_RATE: u32 = 192;
pub(crate) const NETWORK_ASK_BURST: u32 = 384;
/// Unknown requests of a peer after which it is disconnected (choice: a newer version may know more
/// requests, and notices).
pub(crate) const NETWORK_NOT_UNDERSTOOD_MAX: u32 = 16;
/// Requests processed at a time: of one peer and of all (choice: they read the disk).
pub const NETWORK_WORKED_ON_PER_PEER_MAX: usize = 4;
pub(crate) const NETWORK_WORKED_ON_MAX: usize = 16;
/// Bytes of unsent answers to one peer, and to all (N6, choice: two of the longest typical answers,
/// and fifteen peers that do not read them).
pub const NETWORK_ANSWERS_BYTES_PER_PEER: usize = 2 * NETWORK_ANSWER_BYTES_USUAL;
pub(crate) const NETWORK_ANSWERS_BYTES: usize = 256 * MIB;
/// The least rate of a connection on which a transfer continues (N6, choice: an eighth of a throttled mobile plan).
pub(crate) const TRANSFER_BYTES_PER_SECOND_MIN: u64 = 1000;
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
pub(crate) const NETWORK_UDP_BUFFER_BYTES: usize = 2 * MIB;

/// Lifetime of a port mapping at the router (choice: an hour, so that one left behind soon ends).
pub(crate) const MAPPING_LEASE: Duration = Duration::from_secs(3600);
/// Interval at which it is renewed (RFC 6886 section 3.3: half of the lifetime).
pub(crate) const MAPPING_RENEWED_AFTER: Duration = Duration::from_secs(1800);
/// The longest pause after a failed request for a mapping (choice: routers are restarted, and replaced).
pub(crate) const MAPPING_RETRY: Duration = Duration::from_secs(900);
/// The longest time for each step with a router (choice: it may answer a search after 3 s).
pub(crate) const MAPPING_STEP_TIME: Duration = Duration::from_secs(10);
/// The longest time to remove the mapping when the program ends (choice).
pub(crate) const MAPPING_FAREWELL: Duration = Duration::from_secs(1);
/// The shortest pause between two regular requests for a mapping (choice).
pub(crate) const MAPPING_LOOK: Duration = Duration::from_secs(10);

/// Pauses before a page with few or no peers looks for more: after a new peer, then, and at most
/// (choice).
pub(crate) const MEET_FIRST: Duration = Duration::from_secs(4);
pub(crate) const MEET_INTERVAL_MAX: Duration = Duration::from_secs(3600);

/// Introductions for one peer: at once, and then one in each interval (N9, choice: a few a minute).
pub(crate) const INTRODUCTIONS_PER_PEER: u64 = 12;
pub(crate) const INTRODUCTIONS_PER_PEER_EVERY: Duration = Duration::from_secs(5);
/// Introductions for all peers together (N9, choice: four busy peers).
pub(crate) const INTRODUCTIONS_ALL: u64 = 48;
pub(crate) const INTRODUCTIONS_ALL_EVERY: Duration = Duration::from_secs(1);
/// Of its introductions, those that a node keeps for its users and does not use by itself (choice: half).
pub(crate) const INTRODUCTIONS_KEPT: u64 = INTRODUCTIONS_PER_PEER / 2;
/// When each of two introduced nodes calls the other, from the introduction on (N9, choice: the second call makes good for
/// one lost packet before QUIC does after a second, the third for a slow neighbour).
pub(crate) const INTRODUCTION_CALLS: [Duration; 3] =
    [Duration::ZERO, Duration::from_millis(250), Duration::from_millis(1500)];
/// The longest time until two introduced nodes are connected (choice: the last call, with a lost packet).
pub(crate) const INTRODUCTION_TIME: Duration = Duration::from_secs(4);
/// Time for a direct connection before peers are asked for an introduction (choice: a slow handshake).
pub(crate) const INTRODUCTION_AFTER: Duration = Duration::from_secs(1);
/// Time for both before the introducers of a node are looked up in the DHT (choice: most introductions have worked by then).
pub(crate) const INTRODUCER_LOOKUP_DELAY: Duration = Duration::from_secs(2);
/// The longest wait for a peer that is asked for an introduction (choice: its sync engine may be busy for 2 s).
pub(crate) const INTRODUCTION_PATIENCE: Duration = Duration::from_secs(3);
/// Peers asked for one introduction at a time (choice: each that knows the node asks it to call).
pub(crate) const INTRODUCTION_ASKED: usize = 3;
/// Addresses at which one node is called, if neighbours see several (choice: one neighbour may lie).
pub(crate) const INTRODUCTION_ADDRESSES: usize = 2;
/// The lowest port at which an introduced node is called (RFC 4787 section 4.2.2: routers choose no port of well-known
/// services for others).
pub(crate) const INTRODUCTION_PORT_MIN: u16 = 1024;

/// Octets of the salt in a question for the pages of keys (N10, choice: 128 bits never repeat by chance).
pub(crate) const MEMBERSHIP_SALT_BYTES: usize = 16;
/// Keys in one such question (N10, choice: people have a few).
pub(crate) const MEMBERSHIP_KEYS_MAX: usize = 16;
/// Memberships in one answer (N10, choice: more pages than most people take part in).
pub(crate) const MEMBERSHIPS_MAX: usize = 32;
/// Bytes of one answer: a page id, the longest name, and their heads, for each membership.
pub(crate) const MEMBERSHIP_ANSWER_BYTES_MAX: usize = MEMBERSHIPS_MAX * (NAME_BYTES_MAX + 40) + 4;
/// Participants that are compared for one question (N10, choice: some hundredths of a second).
pub(crate) const MEMBERSHIP_COMPARED_MAX: usize = 65_536;
/// Questions that one peer may ask: at once, and then one in each interval (N10, choice: `watch djdns inbox`).
pub(crate) const MEMBERSHIP_QUESTIONS_PER_PEER: u64 = 30;
pub(crate) const MEMBERSHIP_QUESTIONS_PER_PEER_EVERY: Duration = Duration::from_secs(2);
/// Questions of all peers together (N10, choice: a few hundredths of one processor).
pub(crate) const MEMBERSHIP_QUESTIONS_ALL: u64 = 60;
pub(crate) const MEMBERSHIP_QUESTIONS_ALL_EVERY: Duration = Duration::from_millis(500);
/// The longest wait of a user for the answers (choice: most peers answer in a tenth of it).
pub(crate) const MEMBERSHIP_PATIENCE: Duration = Duration::from_secs(1);
/// The longest wait for the answer of one peer (choice: a late one still shows that the peer understands the question).
pub(crate) const MEMBERSHIP_ANSWER_PATIENCE: Duration = Duration::from_secs(5);
/// Pages of peers that a user is offered at once, those that most peers have first (choice: some lines).
pub(crate) const MEMBERSHIPS_OFFERED_MAX: usize = 32;
