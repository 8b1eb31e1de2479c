//! Limits of peers: messages, discovery, and the data kept for them (N2 to N8, D1, D2).

use std::time::Duration;

use super::{CHAIN_PROOF_BYTES_MAX, ENTRY_BYTES_MAX, KIB, MIB, SEAL_BYTES_MAX};

// The driver that keeps this node in sync with its peers (peers).

/// The UDP port of this node for its peers (N1).
pub(crate) const PEERS_PORT: u16 = 31415;
/// How long a query waits for pages that are not here (choice: a stub resolver waits 5 s,
/// resolv.conf(5), and an alias may need more pages).
pub const MISS_PATIENCE: Duration = Duration::from_secs(3);
/// Missing pages that one query waits for, one linked from the other (choice: deeper than names
/// are; an endless chain ends with [`MISS_PATIENCE`] anyway).
pub(crate) const MISS_PAGES_ON_THE_WAY_MAX: usize = 16;
/// Queries that wait for pages at a time, and for one page (choice: less than
/// `FORWARD_WAITING_MAX`, so that names outside the pages always find space).
pub(crate) const MISS_WAITING_MAX: usize = 256;
pub(crate) const MISS_WAITING_PER_PAGE_MAX: usize = 64;
/// Time after the first query for a missing page in which further queries wait too (choice: later
/// ones are answered at once, until the page is here).
pub(crate) const MISS_HOPE: Duration = Duration::from_secs(10);
/// How long a page is searched for a query, when no peer has it (choice).
pub(crate) const MISS_SOUGHT: Duration = Duration::from_secs(60);
/// Pause before a query starts another search for a page that no peer had, first and at most
/// (choice: doubled each time).
pub(crate) const MISS_RETRY_FIRST: Duration = Duration::from_secs(15);
pub(crate) const MISS_RETRY_MAX: Duration = Duration::from_secs(2 * 60);
/// Bytes of notices that wait for the sync engine (N6, choice): four full ones from each of many
/// peers.
pub const JOBS_NOTICES_BYTES_MAX: usize = 8 * MIB;
/// Waiting requests for the engine's state (choice: as many as commands at a time, and more).
pub(crate) const JOBS_LOOKS_MAX: usize = 128;
/// How long such a request waits (choice: a user is waiting).
pub(crate) const PEERS_LOOK_PATIENCE: Duration = Duration::from_secs(2);
/// The longest pause of the engine without an event (choice: it then checks for overdue work).
pub(crate) const MACHINE_REST: Duration = Duration::from_secs(5);
/// The longest pause of background work that has nothing to do, and is notified of new work (choice: a missed notification
/// does not last).
pub(crate) const IDLE_POLL_INTERVAL: Duration = Duration::from_secs(300);
/// Worker threads of the shared runtime; one for each processor, if that is less (choice: a browser cannot keep more busy).
pub(crate) const SHARED_WORKERS_MAX: usize = 4;
/// Time after which an unused thread for blocking work ends (choice: sealing keeps its thread from one second to the next).
pub(crate) const BLOCKING_THREAD_KEEP_ALIVE: Duration = Duration::from_secs(2);
/// Recently discovered nodes, for short beacons (choice: those of a large office).
pub(crate) const SIGHTINGS_MAX: usize = 256;
/// Pages with a remembered reason why they are missing or not in sync (choice).
pub(crate) const PEERS_FACTS_MAX: usize = 256;
/// Interval at which a changed address book is saved (choice: a killed node loses ten seconds).
pub(crate) const BOOK_SAVED_EVERY: Duration = Duration::from_secs(10);
/// The longest time for the engine to stop (choice: a second or two of work on a large page).
pub(crate) const PEERS_FAREWELL: Duration = Duration::from_secs(3);
/// Interval at which this node's own addresses are checked, besides when the kernel reports a change
/// (choice).
pub(crate) const BEACON_LOOKED_EVERY: Duration = Duration::from_secs(30);
/// How long the network is searched for a short beacon (choice: both methods of D2 answer within a
/// second or two).
pub(crate) const CONNECT_LOOKED_FOR: Duration = Duration::from_secs(6);
/// Interval at which host names of nodes are resolved again, and absent contacts are rung (choice).
pub(crate) const CONTACTS_NAMED_EVERY: Duration = Duration::from_secs(300);
/// How long `djdns page join` waits for a page, and the interval of its progress reports (choice: a
/// user waits).
pub(crate) const JOIN_PATIENCE: Duration = Duration::from_secs(10);
pub(crate) const JOIN_LOOKED_EVERY: Duration = Duration::from_millis(200);
/// How long a page is searched and kept for a comparison with the page that it would replace (choice: a search in
/// the DHT takes some minutes).
pub(crate) const CANDIDATE_PAGE_RETENTION: Duration = Duration::from_secs(600);
/// Missing pages that queries asked for, searched and remembered (choice).
pub(crate) const MISS_SOUGHT_MAX: usize = 64;
pub(crate) const MISS_REMEMBERED_MAX: usize = 1024;

// Pages that are here only because of questions (N2).
/// How many (choice: more than a user visits in a month; each is followed, which costs a line of a
/// notice to every peer, and the memory of a small page).
pub(crate) const ASKED_PAGES_MAX: usize = 1000;
/// Bytes of their logs together (choice: no burden for a laptop).
pub(crate) const ASKED_BYTES_MAX: u64 = 1024 * MIB as u64;
/// Bytes of the state of one, as fetched (choice: a million names have less, and four that large
/// have space).
pub(crate) const ASKED_PAGE_BYTES_MAX: u64 = 256 * MIB as u64;
/// How long a light copy keeps a bucket up to date without a query (choice: a month, for names used with each bill).
pub(crate) const ASKED_IDLE: Duration = Duration::from_secs(30 * 86_400);
/// Interval at which the node checks whether some must be removed, besides each time that one
/// arrives (choice).
pub(crate) const EVICTION_LOOKED_EVERY: Duration = Duration::from_secs(60);
/// Interval at which the times of their last queries are saved (choice: an hour does not matter in
/// a month).
pub(crate) const EVICTION_SAVED_EVERY: Duration = Duration::from_secs(3600);

// Rounds of consensus (S3).

/// How long a node waits for a proposal, and for the last votes once a quorum has voted (choice: the
/// statements that a seal lists may have to be fetched first).
pub(crate) const ROUND_PROPOSE_TIME: Duration = Duration::from_secs(3);
pub(crate) const ROUND_VOTE_TIME: Duration = Duration::from_secs(1);
/// By how much each round is longer than the one before, up to a limit (choice).
pub(crate) const ROUND_EXTRA: Duration = Duration::from_millis(500);
pub(crate) const ROUND_TIME_MAX: Duration = Duration::from_secs(60);
/// Seals for which the votes of one node count in one step (choice: an honest node votes for one).
pub(crate) const ROUND_VOTES_MAX: usize = 4;
/// Pauses between two requests about votes to one peer: with votes of this node, with those of
/// others, which the peer may get from them, and with none. The last grows up to a limit (choice).
pub(crate) const ROUNDS_PAUSE: Duration = Duration::from_millis(20);
pub(crate) const ROUNDS_RELAYED_AFTER: Duration = Duration::from_millis(300);
pub(crate) const ROUNDS_ASKED_AGAIN: Duration = Duration::from_secs(1);
pub(crate) const ROUNDS_ASKED_EVERY: Duration = Duration::from_secs(60);
/// Rounds below the present one whose votes are kept (choice: those that slow nodes are in).
pub(crate) const ROUNDS_KEPT: u32 = 3;

// Snapshots (N5, T1).

/// Bytes of one piece of a page's state (choice): two thousand hashes, or an entry of the largest
/// size with a margin.
pub const PIECE_BYTES_MAX: u32 = 80 * 1024;
/// Proofs in a chain of certificates (choice): a page that replaces its participants once a week
/// can be proved from its genesis for eighty years.
pub(crate) const LADDER_RUNGS_MAX: usize = 4096;
/// The newest of them, which a later one can still make unnecessary (choice): participants rarely
/// return.
pub(crate) const LADDER_OPEN_RUNGS: usize = 4;
/// Rosters between two of them that are distinguished (choice): when there are more, the lowest are
/// merged.
pub(crate) const LADDER_ORDERS_MAX: usize = 8;
/// Seals in the window of a snapshot: as many as operations may be based on, one a minute for 30
/// days.
pub(crate) const WINDOW_SEALS_MAX: usize = 43_201;
/// Bytes of a window, seals and orders together (choice): half a million operations in 30 days.
pub(crate) const WINDOW_BYTES_MAX: usize = 64 * MIB;
/// Changes of a page's participants and parameters in a window: all of 30 days, and those back to
/// the last change of the parameters (choice).
pub(crate) const WINDOW_ORDERS_MAX: usize = 65_536;
/// Bytes of a snapshot's proofs and window together (choice): each at its largest.
pub(crate) const PASSAGE_BYTES_MAX: usize =
    CHAIN_PROOF_BYTES_MAX + WINDOW_BYTES_MAX + SEAL_BYTES_MAX;

// Sync: the messages between peers, and their rates (N3 to N6).

/// Bytes of one notice (choice: the ids of a busy second, 34 bytes each, and the newest seal).
pub(crate) const NOTICE_BYTES_MAX: usize = 32 * KIB;
/// Bytes of one request: 1024 ids of 34 bytes, or a petition, and the rest.
pub(crate) const REQUEST_BYTES_MAX: usize = 64 * KIB;
/// Bytes of the name of a peer's program (choice).
pub(crate) const PROGRAM_BYTES_MAX: usize = 64;
/// Bytes of the state that a peer announces for a page: three ids of 34 bytes, a height of 9 and
/// the array.
pub(crate) const STANDING_BYTES_MAX: usize = 3 * 34 + 9 + 1;
/// Pages in one notice (choice: 14 kB).
pub const FOLLOW_ROWS_MAX: usize = 128;
/// Ids of new statements in one notice (choice: 9 kB; comparing sets finds the others).
pub const NEWS_IDS_MAX: usize = 256;
/// Ids of new statements that are examined for a notice (choice: those of a few full batches;
/// comparing sets finds the others).
pub(crate) const NEWS_LOOKED_AT: usize = 4096;
/// Peers that get news at once, first those that this node connected to (choice: as many as it wants of these). The
/// others get them after this pause, unless they have them by then (choice: a change reaches 10,000 nodes within it).
pub(crate) const NEWS_AT_ONCE: usize = OUTBOUND_WANTED;
pub(crate) const NEWS_PAUSE: Duration = Duration::from_millis(500);
/// Seats that a certificate lists; with more, it leaves out those that presences show (S1, choice: 34 kB).
pub(crate) const SEATS_LISTED_MAX: usize = 1000;
/// Batches that are listed in a request for seals (N4: a bit each in an octet).
pub(crate) const SEALS_BATCHES_MAX: usize = 8;
/// Operations of a batch from which on they are sent with its signature alone (S1; choice: fewer save a datagram at
/// most).
pub(crate) const COVERED_OPERATIONS_MIN: usize = 32;
/// Bytes of a decompressed piece of a state: the size that its sender chose by [`PIECE_BYTES_MAX`],
/// the parts which that does not count, and an entry.
pub const PIECE_SHOWN_BYTES_MAX: usize = 2 * PIECE_BYTES_MAX as usize + ENTRY_BYTES_MAX;
/// Statements in one request (choice: 35 kB of ids).
pub const STATEMENTS_IDS_MAX: usize = 1024;
/// Parts of a trie in one request (choice: with long paths 7 kB).
pub(crate) const SUBTREES_ROWS_MAX: usize = 64;
/// Bytes of an answer with many items (choice: the largest statement, 3 MiB, and more).
pub const ANSWER_BYTES_MAX: usize = 4 * MIB;
/// Bytes of one part of an open set (choice: 400 ids, or three levels of hashes).
pub(crate) const OPEN_PIECE_BYTES: usize = 16 * KIB;
/// Bytes of an answer about an open set: 64 parts.
pub(crate) const OPEN_ANSWER_BYTES_MAX: usize = SUBTREES_ROWS_MAX * (OPEN_PIECE_BYTES + KIB) + 64;
/// Seals that are replayed one by one; a page that is further behind fetches the state instead
/// (choice: an hour of a busy page).
pub(crate) const SEALS_REPLAYED_MAX: usize = 64;
/// Beacons of a page's peers in one answer (choice).
pub(crate) const PEERS_ANSWER_MAX: usize = 16;
/// Peers that connected to this node (choice: many). Those that this node connects to come on top:
/// at most [`NETWORK_OUTBOUND_MAX`](super::NETWORK_OUTBOUND_MAX).
pub const PEERS_MAX: usize = 128;
/// Connections that a node opens without being asked (choice: as in similar networks).
pub(crate) const OUTBOUND_WANTED: usize = 8;
/// Interval at which an outbound peer is replaced by another node, and the age from which on peers without news may be
/// replaced (choice: within two hours all of them, for four handshakes an hour).
pub(crate) const TURNOVER_EVERY: Duration = Duration::from_secs(15 * 60);
/// How often the chance of a node to be such a replacement halves, once for each failure (choice: a node that is always
/// full is tried once in 16 hours).
pub(crate) const TURNOVER_DOUBLINGS_MAX: u32 = 6;
/// Unfinished connection attempts, and attempts started at one time (choice).
pub(crate) const CONNECTING_MAX: usize = 16;
pub(crate) const CONNECTS_AT_ONCE: usize = 4;
/// Time after which an unfinished connection attempt is forgotten (choice: longer than QUIC tries).
pub(crate) const CONNECT_PATIENCE: Duration = Duration::from_secs(30);
/// Pause between two rounds of connecting, with too few peers, and otherwise (choice).
pub(crate) const CONNECT_PAUSE: Duration = Duration::from_secs(2);
pub(crate) const CONNECT_REST: Duration = Duration::from_secs(60);
/// Peers that a page should have; with fewer, it looks for more (choice).
pub(crate) const PAGE_SOURCES_WANTED: usize = 4;
/// Interval at which a page with few or no peers looks for more (choice).
pub(crate) const MEET_INTERVAL: Duration = Duration::from_secs(120);
/// Nodes listed by a page to which it connects at one time (choice).
pub(crate) const KNOWN_TRIED_MAX: usize = 4;
/// Open requests to one peer, and to one that repeatedly did not answer (choice).
pub(crate) const ASKS_PER_PEER_MAX: usize = 8;
pub(crate) const ASKS_PER_PEER_MIN: usize = 2;
/// Consecutive timeouts of a peer before others may take its place (choice: more than a minute and
/// a half without an answer).
pub(crate) const SILENCES_MAX: u32 = 8;
/// How long a request waits while its connection carries nothing (choice).
pub(crate) const ASK_PATIENCE: Duration = Duration::from_secs(10);
/// The least rate at which a peer prepares a long answer. Its time is added to the patience (choice).
pub(crate) const ASK_BYTES_PER_SECOND_MIN: usize = MIB;
/// Extra time before a request without any result is given up (choice).
pub(crate) const ASK_GRACE: Duration = Duration::from_secs(5);
/// Interval at which the sync engine learns how much of a response has arrived (choice: [`LATE_MIN`]).
pub(crate) const REQUEST_PROGRESS_INTERVAL: Duration = Duration::from_millis(500);
/// Time after such a report before the request is given up without another (choice: the engine's own thread may be busy).
pub(crate) const REQUEST_PROGRESS_TIMEOUT: Duration = Duration::from_secs(60);
/// A request is late after so many of the peer's typical response times, and is then sent to another
/// peer as well (choice); with the least and the greatest delay, and that for a peer without any
/// answer yet.
pub(crate) const LATE_USUAL_TIMES: u64 = 4;
pub(crate) const LATE_MIN: Duration = Duration::from_millis(500);
pub(crate) const LATE_MAX: Duration = Duration::from_secs(3);
pub(crate) const LATE_FIRST: Duration = Duration::from_secs(1);
/// Comparisons of one page's open set at a time, of which all but the newest are late (choice).
pub(crate) const COMPARES_MAX: usize = 3;
/// Open requests for parts of one page's state (choice: four peers, two each).
pub(crate) const FAR_ASKS_MAX: usize = 8;
/// Open requests for parts of one page's state that were late at another peer (choice: on a slow
/// line this repeats half of the data at most).
pub(crate) const FAR_HEDGES_MAX: usize = 4;
/// Parts of a state in one request (choice: with the largest pieces 4 MiB).
pub(crate) const PARTS_ASKED_MAX: usize = 48;
/// Bytes that an expected answer counts for, on a page with a limited rate (N8): a level of a trie
/// with 16 hashes, a statement (usually a ballot), and any answer of unknown size (choice).
pub(crate) const PART_BYTES_LEAST: u32 = 600;
pub(crate) const STATEMENT_BYTES_LIKELY: u64 = 400;
pub(crate) const OTHER_BYTES_LIKELY: u64 = 1024;
/// Steps in which the allowed bytes of a second are requested (choice: any two seconds then exceed
/// the limit by a tenth at most).
pub(crate) const RATE_STEPS: u64 = 10;
/// Approximate payload of a packet in bytes (RFC 9000, 14.1: every path carries datagrams of 1200
/// bytes), and its overhead in both directions: IP and UDP (28), the header, frame and tag of QUIC
/// (some 30), and its acknowledgement, or a part of one (choice, as measured).
pub(crate) const PACKET_BYTES: u64 = 1200;
pub(crate) const PACKET_BESIDE_BYTES: u64 = 100;
/// Bytes of a row in a request: an id, or a hash and a path.
pub(crate) const ROW_NAMED_BYTES: u64 = 48;
/// The least size of a part of a state that a page with a limited rate requests (choice: with less,
/// hashes take more than leaves).
pub(crate) const PART_BYTES_SLOW_MIN: u32 = 4 * 1024;
/// Peers that are asked at one time for their newest seal of a page (choice).
pub(crate) const STANDINGS_ASKED_MAX: usize = 16;
/// A peer's credit at first, and at most (choice; the costs of faults are listed with them).
pub(crate) const CREDIT_FIRST: u32 = 50;
pub(crate) const CREDIT_MAX: u32 = 100;
/// How long a peer without credit is refused, and how long a broken rule counts against a peer that
/// reconnects; and the number of such peers that are remembered (choice).
pub(crate) const SHUNNED_TIME: Duration = Duration::from_secs(3600);
pub(crate) const SHUNNED_MAX: usize = 1024;
/// Bytes of notices accepted from a peer at once, and in an average second (choice: a thousand
/// pages at the beginning, and a hundred statements a second after it).
pub(crate) const NOTICE_BUDGET_BYTES: u64 = 512 * 1024;
pub(crate) const NOTICE_BYTES_PER_SECOND: u64 = 16 * 1024;
/// Pages announced to one peer, for each frequency (choice: 110 kB).
pub(crate) const PAGES_TOLD_MAX: usize = 1024;
/// Interval at which a page's newest seal is announced again (choice: 7 bytes a minute for each
/// page).
pub(crate) const TELL_AGAIN: Duration = Duration::from_secs(900);
/// Interval at which a peer gets this node's time again (choice: 7 bytes a minute).
pub(crate) const GREET_AGAIN: Duration = Duration::from_secs(300);
/// The least change of a clock before it is compared or sent again (choice).
pub(crate) const CLOCK_STEP: Duration = Duration::from_secs(60);
/// Interval at which this machine's clock is compared with its ticks while a peer is connected
/// (choice: a clock that was set is noticed before the next round of seals,
/// [`SEAL_LOOK_INTERVAL`](super::SEAL_LOOK_INTERVAL)).
pub(crate) const CLOCK_LOOK: Duration = Duration::from_secs(10);
/// Pause before a notice is repeated for a peer that had no space for it (choice).
pub(crate) const UNTOLD_AGAIN: Duration = Duration::from_secs(5);
/// Attempts to verify a page that changes in the meantime (choice).
pub(crate) const VERIFY_TRIES: usize = 3;
/// How long two open sets may differ before they are compared: statements in transit arrive within
/// it (choice).
pub(crate) const SETTLE_TIME: Duration = Duration::from_secs(2);
/// Passes over all pages within one event (choice: more than ever needed).
pub(crate) const SETTLE_ROUNDS_MAX: usize = 16;
/// Refused statements of one participant that wait for one that they contradict (choice: 512 KiB of
/// operations).
pub(crate) const UNCOUNTED_MAX: usize = 8;
/// Operations and batches with ballots that are searched for contradictions of a ballot that is not
/// its voter's newest (choice: a tenth of a millisecond; when there are more, only the ballot's own
/// rows and its voter's newest ballot are compared).
pub(crate) const EVIDENCE_ROWS_MAX: usize = 1024;
/// Statements of one page that are announced and missing: in all, and from one peer (choice).
pub const DUE_MAX: usize = 4096;
pub const DUE_PER_PEER_MAX: usize = 1024;
/// Announced statements that a peer may fail to deliver at one seal, each once, before that costs
/// it credit (choice: attestations are replaced while they are requested; more than that at one
/// time is no accident).
pub(crate) const DENIED_MAX: usize = 64;
/// Peers remembered for one missing statement (choice).
pub(crate) const ANNOUNCERS_MAX: usize = 4;
/// Statements of a page that are deferred until its next seal (choice).
pub(crate) const LATER_MAX: usize = 4096;
/// How long a refused statement is deferred without a new seal, at first and at most (choice).
pub(crate) const LATER_FIRST: Duration = Duration::from_secs(60);
pub(crate) const LATER_RETRY_MAX: Duration = Duration::from_secs(3600);
/// Pause for a peer that could not help with a page, at first and at most (choice).
pub(crate) const PAUSE_FIRST: Duration = Duration::from_secs(2);
pub(crate) const PAUSE_MAX: Duration = Duration::from_secs(600);
/// The longest pause after a timeout (choice: a request a minute costs next to nothing).
pub(crate) const PAUSE_SILENT_MAX: Duration = Duration::from_secs(60);
/// How long a peer counts as behind before statements are exchanged with it anyway (choice: a peer
/// that can follow a seal has done so by then).
pub(crate) const BEHIND_TIME: Duration = Duration::from_secs(10);
/// Interval at which a peer is asked again for the contents of its future seals (choice).
pub(crate) const EARLY_AGAIN: Duration = Duration::from_secs(2);
/// Pause before a page that did not fit is fetched again, at first and at most (choice: the
/// operator has to free space, and the existing pages need it meanwhile).
pub(crate) const ROOM_WAIT: Duration = Duration::from_secs(60);
pub(crate) const ROOM_WAIT_MAX: Duration = Duration::from_secs(3600);
/// Pages that are searched at one time (choice).
pub(crate) const WANTS_MAX: usize = 256;
/// How long a page is searched for a query alone (choice: no client waits longer for an answer).
pub(crate) const WANT_RESOLVE_TIME: Duration = Duration::from_secs(60);
/// The pause before a page tries again, after its peers had no capacity for a request (choice: about a round trip).
pub(crate) const BUSY_PEER_RETRY: Duration = Duration::from_millis(200);
/// The first pause before all peers are asked again for a missing page (choice).
pub(crate) const WANT_ASK_FIRST: Duration = Duration::from_secs(5);
/// Duration of each sync of a page that is followed at intervals (choice).
pub(crate) const PULL_TIME: Duration = Duration::from_secs(300);
/// The difference to the clocks of most peers above which the user is warned (choice: as far as
/// attestations may be ahead, T7).
pub(crate) const CLOCK_OFF_MAX: Duration = Duration::from_secs(3600);
/// Bytes of a host's answer about a petition: one signed refusal and its envelope.
pub(crate) const PETITION_ANSWER_BYTES_MAX: usize = 4 * KIB;

// Discovery on the local network, the address book, settings for pages.

/// UDP port of the broadcast on the local network (D2; choice: the one after the nodes' own, 31415).
pub const LAN_BROADCAST_PORT: u16 = 31_416;
/// Pauses after each of a node's first broadcasts, when it starts and asks for others (choice:
/// three in two seconds, since a datagram may be lost).
pub(crate) const LAN_ASKS: [Duration; 3] =
    [Duration::from_millis(400), Duration::from_millis(800), Duration::from_millis(1600)];
/// Approximate interval of its later broadcasts (choice: 20 bytes in a second).
pub(crate) const LAN_TELL_INTERVAL: Duration = Duration::from_secs(30);
/// Pause after a broadcast that the system refused (choice: a user who has changed the setting waits).
pub(crate) const LAN_REFUSED_RETRY_DELAY: Duration = Duration::from_secs(5);
/// The least pause between two of its broadcasts (choice: endless questions get no more answers).
pub(crate) const LAN_SPEAK_GAP: Duration = Duration::from_millis(400);
/// The greatest extra delay of an answer for each known node, so that they do not all answer at
/// once (choice).
pub(crate) const LAN_ANSWER_SPREAD: Duration = Duration::from_millis(5);
/// The greatest sum of these delays (choice: two nodes find each other within two seconds).
pub(crate) const LAN_ANSWER_SPREAD_MAX: Duration = Duration::from_millis(500);
/// Interval at which the cache of multicast DNS is measured while it grows (choice).
pub(crate) const LAN_LOOK_INTERVAL: Duration = Duration::from_secs(2);
/// Otherwise only the memory of the process is read, at this interval (choice: that takes one wake-up instead of three).
pub(crate) const LAN_MEMORY_CHECK_INTERVAL: Duration = Duration::from_secs(4);
/// The cache is measured when the memory has grown by so many bytes (choice: a small part of a full cache).
pub(crate) const LAN_MEMORY_GROWTH_BYTES: u64 = 256 * 1024;
/// The longest time without a measurement (choice: a flood may fill free memory of the process).
pub(crate) const LAN_CACHE_CHECK_INTERVAL_MAX: Duration = Duration::from_secs(60);
/// Interval at which the interfaces are listed although the system has reported no change (choice: as for the beacon).
pub(crate) const LAN_INTERFACES_INTERVAL: Duration = Duration::from_secs(30);
/// Pause after an error of a socket (choice: a lasting one takes no processor time).
pub(crate) const LAN_ERROR_PAUSE: Duration = Duration::from_millis(100);
/// Nodes of the local network that are remembered, for each discovery method (choice: a large
/// office).
pub(crate) const LAN_NEIGHBOURS_MAX: usize = 256;
/// Signatures of beacons from the local network that are checked in a second, for each method
/// (choice: about one hundredth of a processor).
pub(crate) const LAN_CHECKED_PER_SECOND_MAX: u64 = 100;
/// The same for one address (choice: a machine has one node, seldom two).
pub(crate) const LAN_CHECKED_PER_SOURCE_MAX: u64 = 10;
/// Addresses that are counted separately (choice: as many as there are remembered nodes).
pub(crate) const LAN_SOURCES_MAX: usize = 256;
/// Time after which a known node is reported again when it is heard (choice: it may have been
/// unreachable for a moment).
pub(crate) const LAN_TOLD_AGAIN: Duration = Duration::from_secs(20);
/// Bytes of a beacon in one string of a TXT record: 255 with its name (RFC 6763 section 6.1).
pub(crate) const LAN_TXT_PART_BYTES: usize = 250;
/// Records in the cache of multicast DNS (choice: six for each of several hundred nodes, and other
/// services).
pub(crate) const LAN_CACHED_RECORDS_MAX: i64 = 8192;
/// The longest time for multicast DNS to report their number (choice).
pub(crate) const LAN_ANSWER_PATIENCE: Duration = Duration::from_secs(5);
/// Pause of DNS-SD after a flood (choice).
pub(crate) const LAN_FLOOD_REST: Duration = Duration::from_secs(60);
/// Remembered nodes that were reached at least once (choice: 150 KiB).
pub(crate) const BOOK_MET_MAX: usize = 512;
/// Remembered nodes that were never reached, for each discovery method (choice).
pub(crate) const BOOK_HEARD_MAX: usize = 128;
/// Those of them that one peer may have sent (choice: a quarter of these).
pub(crate) const BOOK_HEARD_PER_TELLER_MAX: usize = 32;
/// Addresses without a key that the operator added (choice).
pub(crate) const BOOK_PLACES_MAX: usize = 64;
/// Remembered nodes that provably lied (choice: keys cost nothing, addresses do).
pub(crate) const BOOK_LIARS_MAX: usize = 1024;
/// Characters of the description of such a lie (choice: a sentence).
pub(crate) const BOOK_LIE_CHARACTERS_MAX: usize = 200;
/// Observed addresses of a node, besides those that it signs (choice: two networks of each family).
pub(crate) const BOOK_HINTS_MAX: usize = 4;
/// Consecutive failures after which a node that was never reached is forgotten (choice: half a
/// minute, and each of its addresses was tried twice; a live node is discovered again).
pub(crate) const BOOK_FAILURES_MAX: u32 = 4;
/// Addresses at which a node that was never reached is tried at a time (choice: two of each
/// family).
pub(crate) const BOOK_ADDRESSES_TRIED_MAX: usize = 4;
/// Nodes that were never reached and are tried at once, and the interval for each further one
/// (choice). An attacker can sign beacons with the addresses of machines that are no nodes: this
/// limits the packets that such a machine gets.
pub(crate) const TRIALS_AT_ONCE: u64 = 16;
pub(crate) const TRIAL_EVERY: Duration = Duration::from_secs(5);
/// The first pause after a failed connection to a node, doubled each time (choice).
pub(crate) const BOOK_RETRY_FIRST: Duration = Duration::from_secs(2);
/// A connection that ended sooner was refused, and counts as a failed one (choice).
pub(crate) const BOOK_LASTED: Duration = Duration::from_secs(10);
/// The longest of these pauses (choice: a laptop that wakes up connects by itself within minutes).
pub(crate) const BOOK_RETRY_MAX: Duration = Duration::from_secs(900);
/// For a node that seals may wait for, the pause is at most this part of the outage so far, and at
/// least this long (choice: 2 s after five minutes, 24 s after an hour, 10 min after a day).
pub(crate) const SIGNER_RETRY_OUTAGE_DIVISOR: u32 = 150;
pub(crate) const SIGNER_RETRY_DELAY_MIN: Duration = Duration::from_secs(1);
/// Forgotten nodes whose failed attempts are remembered (choice: several times those that are known).
pub(crate) const BOOK_GIVEN_UP_MAX: usize = 1024;
/// Bytes of the stored address book (choice: all of the above, each with the largest beacon).
pub(crate) const BOOK_BYTES_MAX: usize = 2 * MIB;
/// Pages with their own sync settings (choice).
pub(crate) const WISHES_MAX: usize = 10_000;
/// The least interval of a page that is not followed live (choice: a shorter one is as good as
/// live).
pub(crate) const FOLLOW_EVERY_MIN: Duration = Duration::from_secs(10);
/// The greatest interval (choice: a year).
pub(crate) const FOLLOW_EVERY_MAX: Duration = Duration::from_secs(365 * 86_400);
/// Bytes of a file of this kind (choice: the address book, and a margin).
pub(crate) const NOTE_BYTES_MAX: usize = 4 * MIB;

// Petitions to pages that other nodes host (G13).
/// Hosts of a page that receive a petition (choice: those with the most seats).
pub(crate) const PETITION_HOSTS_MAX: usize = 8;
/// Petitions to one page that this node keeps for delivery, including decided and expired ones
/// (choice).
pub(crate) const PETITIONS_SENT_MAX: usize = 2000;
/// Requests that one host gets in a row (choice: a new petition waits for no more of them).
pub(crate) const PETITION_REQUESTS_IN_ROW_MAX: usize = 16;
/// Pause after a host did not answer, at first and at most (choice): it doubles each time.
pub(crate) const PETITION_RETRY: Duration = Duration::from_secs(60);
pub(crate) const PETITION_RETRY_MAX: Duration = Duration::from_secs(3600);
/// Interval at which each host is asked for the state of each delivered petition, even without a connection (choice:
/// connected hosts report a decision within seconds).
pub(crate) const PETITION_FATE_INTERVAL: Duration = Duration::from_secs(600);
/// The longest time for a host's answer about one (choice: it writes a file).
pub(crate) const PETITION_ANSWER_PATIENCE: Duration = Duration::from_secs(10);
/// The greatest and the least interval at which the node checks for requests to hosts (choice:
/// pages and their hosts change; frequent events must leave processor time to the rest of the
/// machine).
pub(crate) const PETITIONS_LOOKED_EVERY: Duration = Duration::from_secs(60);
pub(crate) const PETITIONS_REST: Duration = Duration::from_millis(200);
/// The same while a request to a host is open (choice).
pub(crate) const PETITIONS_ASKING_REST: Duration = Duration::from_secs(1);
/// Validity of a beacon that a user creates or proposes (choice: long enough for paper, and short
/// enough that one proposal a month suffices).
pub(crate) const BEACON_LIFE: Duration = Duration::from_secs(60 * 24 * 3600);
/// Time before its end at which users are reminded of a beacon in a page (choice: the vote takes
/// some days).
pub(crate) const BEACON_REMINDED: Duration = Duration::from_secs(14 * 24 * 3600);
/// Characters of a code that fits a character-string of DNS (RFC 1035 section 3.3).
pub(crate) const BEACON_RECORD_LETTERS: usize = 255;

/// Complaints about peers that are logged one by one, for each kind (choice: enough to see how it
/// began); later ones only when their number is a power of two. And the number of kinds.
pub(crate) const COMPLAINTS_SAID: u64 = 20;
pub(crate) const COMPLAINTS_KINDS_MAX: usize = 64;

/// Time for which the other nodes of a new page are not reported as missing (choice: a search in the DHT).
pub(crate) const NODES_SOUGHT_FOR: Duration = Duration::from_secs(60);

/// Time after which a participant's node counts as lost, if it was not met (choice: longer than most laptops stay off).
pub(crate) const NODE_LOST_AFTER: Duration = Duration::from_secs(7 * 24 * 3600);

// Two nodes with one key.
/// How long the signs of it count, and are reported (choice: the two disconnect each other twice a
/// minute).
pub(crate) const DOUBLE_REMEMBERED: Duration = Duration::from_secs(600);
/// Returns of a node to an earlier address, each replacing a connection from another one, before it
/// counts as two (choice: a node that moves returns once).
pub(crate) const DOUBLE_RETURNS: usize = 3;
/// Disconnects of this node in favour of another with its key before it counts as two (choice: one
/// peer may lie).
pub(crate) const DOUBLE_PUSHES: usize = 2;
/// Addresses of one node that are remembered (choice: two nodes, each in IPv4 and IPv6).
pub(crate) const DOUBLE_PLACES_MAX: usize = 4;
/// Nodes whose addresses are remembered (choice: usually more than are connected).
pub(crate) const DOUBLES_WATCHED_MAX: usize = 64;
/// Those of them that are reported (choice: a few lines).
pub(crate) const DOUBLES_TOLD: usize = 3;
/// Remembered addresses that this node announced itself (choice: eight beacons, all different).
pub(crate) const DOUBLE_ADDRESSES_MAX: usize = 64;
