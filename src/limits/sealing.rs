//! Limits for seals whose signers are not online together (S3, S8, S9).
//!
//! [`LADDER_MEMORY_MAX`] is where the growth of a page ends. A new reader needs the seats of all members once, and the seats of the
//! former members in her proof. A proof shows all seats again whenever about 30 % of the power has changed, and each member who joins or
//! changes her settings adds about one seat. Beyond the limit, `status` reports that the page does not catch up, and the log has the
//! reason.

use std::time::Duration;

use super::MIB;

const DAY: Duration = Duration::from_secs(24 * 3600);

/// How long a step of the first round waits while no quorum is online (choice: longer than the pause between two
/// meetings of laptops; `djdns simulate --laptops` shows the effect).
pub(crate) const ROUND_NO_QUORUM_TIMEOUT: Duration = DAY.saturating_mul(7);
/// By how much each round waits longer than the round before, up to a limit (choice).
pub(crate) const ROUND_NO_QUORUM_INCREMENT: Duration = DAY;
pub(crate) const ROUND_NO_QUORUM_TIMEOUT_MAX: Duration = DAY.saturating_mul(21);
/// How much longer a node waits for the proposer of a large page, for each open statement (choice: twice the time in which a
/// slow processor applies a presence).
pub(crate) const ROUND_TIMEOUT_PER_STATEMENT: Duration = Duration::from_micros(300);
/// How long a node waits for a proposer that is most likely off (choice).
pub(crate) const ROUND_ABSENT_PROPOSER_TIMEOUT: Duration = Duration::from_millis(250);
/// How long a node without a quorum waits for statements that would make it agree with a proposal (choice: shorter
/// than a brief meeting).
pub(crate) const ROUND_DISPUTE_TIMEOUT: Duration = Duration::from_secs(10);
/// Earlier rounds in which a node looks for a turn that the proposer has missed (choice).
pub(crate) const ROUNDS_MISSED_CHECKED: u32 = 16;

/// How long a node that meets a peer syncs with it before it proposes or gives up waiting (choice: a few round
/// trips through a relay).
pub(crate) const MEETING_SETTLE_TIME: Duration = Duration::from_secs(2);
/// Peers that connect within this time count as one meeting (choice: a peer that keeps reconnecting delays nothing).
pub(crate) const MEETING_MIN_INTERVAL: Duration = Duration::from_secs(30);
/// How long a proposal or a prevote waits for the open statements of peers (S4, choice: two comparisons through a relay).
pub(crate) const SYNC_WAIT_TIME: Duration = Duration::from_secs(5);
/// The least time between the starts of two such waits at one height (choice: peers that take turns delay little).
pub(crate) const SYNC_WAIT_INTERVAL: Duration = Duration::from_secs(30);
/// The first and the longest pause between the attestations by which a waiting node shows that it is online (choice).
pub(crate) const ONLINE_SIGNAL_INTERVAL_FIRST: Duration = Duration::from_millis(500);
pub(crate) const ONLINE_SIGNAL_INTERVAL_MAX: Duration = Duration::from_secs(300);
/// How long such an attestation counts (choice: the longest pause, and a minute for clocks that differ).
pub(crate) const ONLINE_SIGNAL_LIFETIME: Duration = Duration::from_secs(360);

/// The age of the newest seal from which an author causes a new seal before she proposes (choice: one day of her thirty).
pub(crate) const BASE_SEAL_AGE_MAX: Duration = Duration::from_secs(24 * 3600);
/// How long she waits for that seal (choice: a few rounds between homes).
pub(crate) const BASE_SEAL_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause between her checks for that seal (choice).
pub(crate) const BASE_SEAL_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The newest seals whose recent operations are kept from expiring (choice: a batch of 64 newcomers takes a seal for each addition
/// and each presence, and as many seals remain for other changes).
pub(crate) const RECENT_SEALS: usize = 256;

/// Proposed seals and their statements that a node stores of an open height (choice: eight of the largest that fit
/// into a response).
pub(crate) const RELAYED_PROPOSAL_BYTES_MAX: usize = 16 * MIB;
/// The rate at which that file is written at most, in bytes a second (choice: a flood of votes does not wear out a disk).
pub(crate) const RELAYED_FILE_BYTES_PER_SECOND: usize = 64 * 1024;
/// Votes that a node stores of an open height (choice: 4 MiB).
pub(crate) const RELAYED_VOTES_MAX: usize = 30_000;

/// A newer attestation of a node replaces the stored one after this time, and peers are asked for one after twice
/// this time (choice: few writes, and exact enough for a week).
pub(crate) const LAST_SEEN_RENEW_AFTER: Duration = Duration::from_secs(6 * 3600);
/// Nodes of a page whose last attestation is stored (choice: 256 KiB).
pub(crate) const LAST_SEEN_NODES_MAX: usize = 1024;
/// Nodes in one request for last attestations, and pages for which one peer is asked (choice).
pub(crate) const LAST_SEEN_REQUEST_ITEMS_MAX: usize = 64;
/// When a new peer is asked for last attestations, and how often after that (choice: once pages are compared).
pub(crate) const LAST_SEEN_REQUEST_DELAY: Duration = Duration::from_secs(2);
pub(crate) const LAST_SEEN_REQUEST_INTERVAL: Duration = Duration::from_secs(3600);
/// How long a node has had a peer of a page before it calls other nodes lost (choice: the peer has responded).
pub(crate) const LAST_SEEN_CONNECTED_TIME_MIN: Duration = Duration::from_secs(5);
/// How long a node without peers runs before it calls other nodes lost (choice: every way to find them was tried).
pub(crate) const LAST_SEEN_UPTIME_MIN: Duration = Duration::from_secs(600);

/// How long the nodes with seats try to seal among themselves, before other nodes get their votes (S9, choice: two rounds).
pub(crate) const ROUND_RELAY_DELAY: Duration = Duration::from_secs(10);
/// The longest pause between requests without news, if neither node has a seat (choice).
pub(crate) const ROUND_RELAY_INTERVAL_MAX: Duration = Duration::from_secs(1800);

/// The size of an incremental bundle (S10, choice: half a message of the control socket).
pub(crate) const INCREMENTAL_BUNDLE_BYTES_MAX: usize = 32 * MIB;
/// For how long after reading an incremental bundle a node may sign when it writes the next one (choice: a member may take
/// the evening to vote).
pub(crate) const FILE_VISIT_SIGNING_WINDOW: Duration = DAY;
/// The machines whose last visits a file lists (choice: 42 bytes each, and more than one stick visits).
pub(crate) const FILE_VISITS_MAX: usize = 64;
/// The machines that are named for the next visit (choice: one line).
pub(crate) const ROUTE_STOPS_MAX: usize = 6;
/// The rounds that a file may end without a pause (choice: a bound on the work for one file).
pub(crate) const ROUNDS_ENDED_BY_FILE_MAX: u32 = 48;

/// How long a seal may be due with a quorum online before that is a problem (choice: dozens of rounds).
pub(crate) const SEAL_OVERDUE_TIME: Duration = Duration::from_secs(300);
/// How long fetching what a node with a seat has shown may make no progress before that is a problem (choice: several timeouts).
pub(crate) const SYNC_STALL_TIMEOUT: Duration = Duration::from_secs(120);

/// The statements that a proposer lists in one seal (S4): their ids have to fit into one response, beside the votes.
pub(crate) const SEAL_IDS_MAX: usize = 120_000;
/// The bytes of an id or a key in a list.
pub(crate) const LISTED_ID_BYTES: usize = 34;
const _: () = assert!(SEAL_IDS_MAX * LISTED_ID_BYTES + 100_000 <= super::ANSWER_BYTES_MAX);

/// The bytes of a ladder up to which it is sent whole in the encoding of T1 (N20, choice: the proofs of a club).
pub(crate) const PLAIN_LADDER_BYTES_MAX: usize = 32 * 1024;
/// The memory for the seats of a ladder that is being fetched (N20, choice: about 300,000 different seats).
pub(crate) const LADDER_MEMORY_MAX: usize = 256 * MIB;
/// The seats that all proofs of a ladder may show together (N20, choice: forty proofs with 100,000 participants).
pub(crate) const LADDER_SEATS_MAX: usize = 8_000_000;
