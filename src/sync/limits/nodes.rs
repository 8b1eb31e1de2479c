//! Limits of peers: messages, discovery, and the data kept for them (N2 to N8, D1, D2).

use std::time::Duration;

use djdns_base::limits::{KIB, MIB};
use djdns_page::limits::{ENTRY_BYTES_MAX, PIECE_BYTES_MAX};

// The driver that keeps this node in sync with its peers (peers).

/// How long a page is searched for a query, when no peer has it (choice).
pub const MISS_SOUGHT: Duration = Duration::from_secs(60);

/// Bytes of the state of one, as fetched (choice: a million names have less, and four that large
/// have space).
pub const ASKED_PAGE_BYTES_MAX: u64 = 256 * MIB as u64;
/// How long a light copy keeps a bucket up to date without a query (choice: a month, for names used with each bill).
pub(crate) const ASKED_IDLE: Duration = Duration::from_hours(30 * 24);

/// Pauses between two requests about votes to one peer: with votes of this node, with those of
/// others, which the peer may get from them, and with none. The last grows up to a limit (choice).
pub(crate) const ROUNDS_PAUSE: Duration = Duration::from_millis(20);
pub(crate) const ROUNDS_RELAYED_AFTER: Duration = Duration::from_millis(300);
pub(crate) const ROUNDS_ASKED_AGAIN: Duration = Duration::from_secs(1);
pub(crate) const ROUNDS_ASKED_EVERY: Duration = Duration::from_secs(60);

// Sync: the messages between peers, and their rates (N3 to N6).

/// Bytes of one notice (choice: the ids of a busy second, 34 bytes each, and the newest seal).
pub const NOTICE_BYTES_MAX: usize = 32 * KIB;
/// Bytes of the name of a peer's program (choice).
pub(crate) const PROGRAM_BYTES_MAX: usize = 64;
/// Bytes of the state that a peer announces for a page: three ids of 34 bytes, a height of 9 and
/// the array.
pub const STANDING_BYTES_MAX: usize = 3 * 34 + 9 + 1;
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
/// Batches that are listed in a request for seals (N4: a bit each in an octet).
pub(crate) const SEALS_BATCHES_MAX: usize = 8;
/// Operations of a batch from which on they are sent with its signature alone (S1; choice: fewer save a datagram at
/// most).
pub const COVERED_OPERATIONS_MIN: usize = 32;
/// Bytes of a decompressed piece of a state: the size that its sender chose by [`PIECE_BYTES_MAX`],
/// the parts which that does not count, and an entry.
pub const PIECE_SHOWN_BYTES_MAX: usize = 2 * PIECE_BYTES_MAX as usize + ENTRY_BYTES_MAX;
/// Statements in one request (choice: 35 kB of ids).
pub const STATEMENTS_IDS_MAX: usize = 1024;
/// Parts of a trie in one request (choice: with long paths 7 kB).
pub const SUBTREES_ROWS_MAX: usize = 64;
/// Bytes of an answer with many items (choice: the largest statement, 3 MiB, and more).
pub const ANSWER_BYTES_MAX: usize = 4 * MIB;
/// Bytes of one part of an open set (choice: 400 ids, or three levels of hashes).
pub(crate) const OPEN_PIECE_BYTES: usize = 16 * KIB;
/// Bytes of an answer about an open set: 64 parts.
pub(crate) const OPEN_ANSWER_BYTES_MAX: usize = SUBTREES_ROWS_MAX * (OPEN_PIECE_BYTES + KIB) + 64;
/// Beacons of a page's peers in one answer (choice).
pub const PEERS_ANSWER_MAX: usize = 16;
/// Connections that a node opens without being asked (choice: as in similar networks).
pub const OUTBOUND_WANTED: usize = 8;
/// Interval at which an outbound peer is replaced by another node, and the age from which on peers without news may be
/// replaced (choice: within two hours all of them, for four handshakes an hour).
pub(crate) const TURNOVER_EVERY: Duration = Duration::from_mins(15);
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
/// Open requests to a peer that repeatedly did not answer (choice).
pub(crate) const ASKS_PER_PEER_MIN: usize = 2;
/// Consecutive timeouts of a peer before others may take its place (choice: more than a minute and
/// a half without an answer).
pub(crate) const SILENCES_MAX: u32 = 8;
/// How long a request waits while its connection carries nothing (choice).
pub const ASK_PATIENCE: Duration = Duration::from_secs(10);
/// The least rate at which a peer prepares a long answer. Its time is added to the patience (choice).
pub(crate) const ASK_BYTES_PER_SECOND_MIN: usize = MIB;
/// Extra time before a request without any result is given up (choice).
pub(crate) const ASK_GRACE: Duration = Duration::from_secs(5);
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
pub const PARTS_ASKED_MAX: usize = 48;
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
pub const PACKET_BYTES: u64 = 1200;
pub const PACKET_BESIDE_BYTES: u64 = 100;
/// Bytes of a row in a request: an id, or a hash and a path.
pub(crate) const ROW_NAMED_BYTES: u64 = 48;
/// The least size of a part of a state that a page with a limited rate requests (choice: with less,
/// hashes take more than leaves).
pub(crate) const PART_BYTES_SLOW_MIN: u32 = 4 * 1024;
/// Peers that are asked at one time for their newest seal of a page (choice).
pub const STANDINGS_ASKED_MAX: usize = 16;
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
pub const CLOCK_STEP: Duration = Duration::from_secs(60);
/// Interval at which this machine's clock is compared with its ticks while a peer is connected
/// (choice: a clock that was set is noticed before the next round of seals,
/// [`SEAL_LOOK_INTERVAL`](super::SEAL_LOOK_INTERVAL)).
pub(crate) const CLOCK_LOOK: Duration = Duration::from_secs(10);
/// Pause before a notice is repeated for a peer that had no space for it (choice).
pub const UNTOLD_AGAIN: Duration = Duration::from_secs(5);
/// How long two open sets may differ before they are compared: statements in transit arrive within
/// it (choice).
pub(crate) const SETTLE_TIME: Duration = Duration::from_secs(2);
/// Passes over all pages within one event (choice: more than ever needed).
pub(crate) const SETTLE_ROUNDS_MAX: usize = 16;
/// Statements of one page that are announced and missing: in all, and from one peer (choice).
pub const DUE_MAX: usize = 4096;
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
pub const ROOM_WAIT: Duration = Duration::from_secs(60);
pub const ROOM_WAIT_MAX: Duration = Duration::from_secs(3600);
/// Pages that are searched at one time (choice).
pub const WANTS_MAX: usize = 256;
/// How long a page is searched for a query alone (choice: no client waits longer for an answer).
pub(crate) const WANT_RESOLVE_TIME: Duration = Duration::from_secs(60);
/// The pause before a page tries again, after its peers had no capacity for a request (choice: about a round trip).
pub(crate) const BUSY_PEER_RETRY: Duration = Duration::from_millis(200);
/// The first pause before all peers are asked again for a missing page (choice).
pub(crate) const LOOKUP_FIRST_PAUSE: Duration = Duration::from_secs(5);
/// Duration of each sync of a page that is followed at intervals (choice).
pub(crate) const PULL_TIME: Duration = Duration::from_secs(300);
/// The difference to the clocks of most peers above which the user is warned (choice: as far as
/// attestations may be ahead, T7).
pub(crate) const CLOCK_OFF_MAX: Duration = Duration::from_secs(3600);
/// Bytes of a host's answer about a petition: one signed refusal and its envelope.
pub const PETITION_ANSWER_BYTES_MAX: usize = 4 * KIB;

/// Remembered nodes that were reached at least once (choice: 150 KiB).
pub const BOOK_MET_MAX: usize = 512;
/// Remembered nodes that were never reached, for each discovery method (choice).
pub const BOOK_HEARD_MAX: usize = 128;
/// Those of them that one peer may have sent (choice: a quarter of these).
pub(crate) const BOOK_HEARD_PER_TELLER_MAX: usize = 32;
/// Addresses without a key that the operator added (choice).
pub(crate) const BOOK_PLACES_MAX: usize = 64;
/// Remembered nodes that provably lied (choice: keys cost nothing, addresses do).
pub const BOOK_LIARS_MAX: usize = 1024;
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

// Petitions to pages that other nodes host (G13).
/// Hosts of a page that receive a petition (choice: those with the most seats).
pub const PETITION_HOSTS_MAX: usize = 8;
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
pub const PETITION_FATE_INTERVAL: Duration = Duration::from_secs(600);
