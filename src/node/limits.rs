//! The limits and intervals of this crate, each with its unit and the source of its number (P5).
//!
//! The compiler checks relations that must hold between numbers.

use std::time::Duration;

use djdns_base::limits::{KIB, MIB};
use djdns_sync::limits::WANTS_MAX;

/// Seals that are checked from the same earlier one while a page is replayed, before the newest is
/// checked and they are freed (choice: few enough to keep in memory).
pub const CHAIN_WINDOW_SEALS: usize = 256;
/// Bytes of a log that are read at once for the seals of a window (choice: a few hundred seals).
pub(crate) const WINDOW_READ_BYTES: u64 = 256 * KIB as u64;
/// Interval at which a host checks whether a page has something to seal, when no statement arrives
/// (choice: windows close at most this late).
pub const SEAL_LOOK_INTERVAL: Duration = Duration::from_secs(60);
/// How far a clock may leap from the newest seal before a seal that ends something waits (choice).
pub(crate) const SEAL_LEAP: Duration = Duration::from_hours(30 * 24);
/// How long a node must have run before it seals after such a leap (choice): time enough to set the
/// clock over the network.
pub(crate) const SEAL_LEAP_WAIT: Duration = Duration::from_secs(600);
/// The least sudden change of a clock that counts as a leap (choice: a clock set over the network
/// never moves so far).
pub(crate) const SEAL_CLOCK_LEAP: Duration = Duration::from_secs(3600);
/// Interval at which the seal clock is stored (choice: little of [`SEAL_CLOCK_GAP_MAX`], and few
/// writes to a memory card).
pub(crate) const SEAL_CLOCK_SAVE_INTERVAL: Duration = Duration::from_secs(3600);
/// How long a node does not seal while its clock is ahead of most peers' clocks (choice): a seal
/// dated ahead stops its page on other nodes until then (T7). The peers may be wrong, or lie, so
/// after this time it seals anyway.
pub(crate) const SEAL_CLOCK_WAIT: Duration = Duration::from_secs(3600);

/// How long a node with known peers waits after its start for one that is in sync, before it seals
/// (choice: all reachable peers are connected by then, and a user still waits for it).
pub const SEAL_HEARING: Duration = Duration::from_secs(30);

/// Interval at which a node checks whether pages are fresh, and whether it should attest (choice:
/// hours, reported at most a minute late).
pub(crate) const FRESHNESS_LOOK_INTERVAL: Duration = Duration::from_secs(60);

/// How long authors are notified that another operation was sealed in place of theirs (choice: enough
/// for a look once a week).
pub const SUPERSEDED_TOLD: Duration = Duration::from_hours(8 * 24);
/// Newest closed operations of a page among which a removal is looked for (choice: some days of most pages).
pub const REMOVALS_SOUGHT_MAX: usize = 256;

/// Rows of a page's history between two waypoints (choice: a millisecond to read, and two bytes on disk for each row).
pub(crate) const LOG_WAYPOINT_ROWS: u64 = 128;
/// Bytes of a log after which a waypoint is due, however few rows they have (choice: a millisecond to read).
pub(crate) const LOG_WAYPOINT_BYTES: u64 = 256 * KIB as u64;
/// Bytes of one record with a part of a page's initial entries (choice).
pub(crate) const LOG_ENTRIES_CHUNK_BYTES: usize = MIB;

// The image of a page.
/// The least number of names of a page with an image (choice: reading fewer from the log takes no
/// noticeable time).
pub const IMAGE_NAMES_MIN: usize = 10_000;

/// Peers that are remembered to have fetched a page from a node that may be behind (choice). After more, only a node that the
/// page names can end the wait.
pub(crate) const BEHIND_NEWCOMERS_MAX: usize = 64;

/// Bytes of skipped history that are fetched for one page (choice: some 200,000 seals. They are in memory during their replay).
pub(crate) const BACKFILL_BYTES_MAX: u64 = 256 * MIB as u64;
/// The least growth of a log before it is shortened (choice: some 800 updates). A larger log grows by a quarter, so that
/// the old and the new log of a claimed name together stay below 30 MB.
pub(crate) const HISTORY_GROWTH_BYTES_MIN: u64 = MIB as u64;
/// How long a shortened log still has the seals after its snapshot (choice: connected peers have fetched the earlier seals).
pub(crate) const HISTORY_CUT_DELAY: Duration = Duration::from_secs(5);
/// Ids in the window of a snapshot for each record that a checkpoint has to save (choice: reading them takes as long).
pub(crate) const CHECKPOINT_WINDOW_IDS_PER_RECORD: usize = 8;
/// Bytes of the operations that a page keeps because they arrived after they had ended (choice: some 2,000 operations).
pub(crate) const LATE_OPERATIONS_BYTES_MAX: usize = 512 * KIB;
/// Missing parents of operations that are requested at a time (choice: one request).
pub(crate) const MISSING_PARENTS_MAX: usize = 256;

// The checkpoint of a page.
/// The least number of statements and seals that a new checkpoint has to save the next start from replaying (choice: fewer
/// take some hundredths of a second).
pub const CHECKPOINT_RECORDS_MIN: usize = 1000;
/// One record more is needed for so many leaves of the state (choice: writing them takes as long as replaying it).
pub(crate) const CHECKPOINT_LEAVES_PER_RECORD: usize = 32;
/// A seal counts as one record more for so many members (choice: each seal is checked against all seats, in about 3 µs a seat).
pub(crate) const CHECKPOINT_MEMBERS_PER_RECORD: usize = 32;
/// The bytes by which a log grows before the daemon extends its records (choice: about 40 changes, which a query folds in a
/// millisecond or two).
pub(crate) const RECORDS_BACKLOG_BYTES: u64 = 32 * 1024;
/// Bytes of a checkpoint, which is built in memory (choice: some two million names).
pub(crate) const CHECKPOINT_BYTES_MAX: u64 = 256 * MIB as u64;
/// Bytes by which a log has to grow before that is tried (choice: about [`CHECKPOINT_RECORDS_MIN`] records).
pub(crate) const CHECKPOINT_GROWTH_BYTES: u64 = 256 * KIB as u64;
/// Leaves of a page whose checkpoint a daemon renews (choice: the page is in memory twice meanwhile). A larger page gets a new
/// checkpoint at the start.
pub(crate) const CHECKPOINT_RENEWED_LEAVES_MAX: usize = 100_000;

/// The pages of one tree (choice: several times the largest registry that was tried).
pub(crate) const TREE_PAGES_MAX: u64 = 10_000;

/// Bytes of all buckets of all light copies (choice: some 350,000 short names).
pub(crate) const LIGHT_BYTES_MAX: usize = 32 * MIB;
/// Buckets of all light copies (choice: each is a file, and is compared after every seal).
pub const LIGHT_BUCKETS_MAX: usize = 2048;
/// Public keys of this machine's users that are looked up in light copies (choice: each costs a bucket in each copy).
pub(crate) const LIGHT_OWN_KEYS_MAX: usize = 16;
/// The memory for the seats of all light copies (choice: three pages with 100,000 participants).
pub(crate) const LIGHT_SEATS_MEMORY_MAX: usize = 256 * MIB;

/// On 32 bits, the status warns of a page that can grow by less than this part of its size (choice: time to act).
pub(crate) const PAGES_MEMORY_WARNING_DIVISOR: u64 = 16;

/// Names of one page that follow this machine's addresses (choice: more names are aliases).
pub(crate) const FOLLOWED_NAMES_MAX: usize = 16;
/// Seconds between two seals of a name key's page (choice: its node seals alone, and may be switched off soon after a change).
pub const NAME_SEAL_INTERVAL_SECONDS: u32 = 1;
/// The TTL of followed addresses, and of negative answers of a name key's page (choice: as at providers of dynamic DNS).
pub const FOLLOW_TTL_SECONDS: u32 = 60;
/// How long an address family is missing before its record is removed (choice: DHCP and router advertisements take seconds).
pub const FOLLOW_REMOVAL_DELAY: Duration = Duration::from_secs(30);
/// The pause before a failed change of a followed name is retried (choice).
pub(crate) const FOLLOW_RETRY_DELAY: Duration = Duration::from_secs(30);

/// Addresses that this machine has lost, and how long each is remembered (choice: a month of daily changes).
pub(crate) const LOST_ADDRESSES_MAX: usize = 64;
pub(crate) const LOST_ADDRESS_RETENTION: Duration = Duration::from_hours(30 * 24);
/// Names with a lost address that the status lists (choice: a screen).
pub(crate) const LOST_NAMES_LISTED: usize = 8;

/// Missing subpages that a host searches for at one time (choice: a quarter of all pages that are searched).
pub const SUBPAGE_SEARCHES_MAX: usize = WANTS_MAX / 4;
/// Bytes of a kept subpage's state (choice: about 2,000 names).
pub const KEPT_SUBPAGE_BYTES_MAX: u64 = 256 * KIB as u64;
/// Bytes of its log (choice: about three times what a log with the shortest window reaches before it is shortened).
pub(crate) const KEPT_SUBPAGE_LOG_BYTES_MAX: u64 = 32 * MIB as u64;
/// Bytes of the logs of all kept subpages (choice: half of the space for fetched pages).
pub const KEPT_SUBPAGE_LOGS_BYTES_MAX: u64 = ASKED_BYTES_MAX / 2;
/// The least that a kept subpage counts towards these bytes (choice: it also takes memory and messages, and a third of the
/// fetched pages remains for queries).
pub const KEPT_SUBPAGE_BYTES_MIN: u64 = 768 * KIB as u64;
/// The links of one page that are read for kept subpages and trees (choice: several times the largest registry that was tried).
pub const SUBPAGE_LINKS_MAX: usize = 16_384;

const _: () =
    assert!(KEPT_SUBPAGE_LOGS_BYTES_MAX / KEPT_SUBPAGE_BYTES_MIN < ASKED_PAGES_MAX as u64);

// Pages that are here only because of questions (N2).
/// How many (choice: more than a user visits in a month; each is followed, which costs a line of a
/// notice to every peer, and the memory of a small page).
pub(crate) const ASKED_PAGES_MAX: usize = 1000;
/// Bytes of their logs together (choice: no burden for a laptop).
pub(crate) const ASKED_BYTES_MAX: u64 = 1024 * MIB as u64;
/// Interval at which the times of their last queries are saved (choice: an hour does not matter in
/// a month).
pub(crate) const EVICTION_SAVED_EVERY: Duration = Duration::from_secs(3600);

/// Attempts to verify a page that changes in the meantime (choice).
pub(crate) const VERIFY_TRIES: usize = 3;

/// The least interval of a page that is not followed live (choice: a shorter one is as good as
/// live).
pub(crate) const FOLLOW_EVERY_MIN: Duration = Duration::from_secs(10);
/// The greatest interval (choice: a year).
pub(crate) const FOLLOW_EVERY_MAX: Duration = Duration::from_hours(365 * 24);

/// Time for which the other nodes of a new page are not reported as missing (choice: a search in the DHT).
pub(crate) const NODES_SOUGHT_FOR: Duration = Duration::from_secs(60);

/// Earlier changes of participants that are followed to find the previous rules (choice: a lookup each).
pub const REVIEW_ROSTER_STEPS_MAX: usize = 256;
/// Memory for cached entries of foundings and snapshots (choice: some thousand names).
pub(crate) const LOG_CACHED_VERSIONS_BYTES_MAX: usize = 4 * 1024 * KIB;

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

/// The rate at which that file is written at most, in bytes a second (choice: a flood of votes does not wear out a disk).
pub(crate) const RELAYED_FILE_BYTES_PER_SECOND: usize = 64 * 1024;

/// How long a node has had a peer of a page before it calls other nodes lost (choice: the peer has responded).
pub(crate) const LAST_SEEN_CONNECTED_TIME_MIN: Duration = Duration::from_secs(5);

/// How long a seal may be due with a quorum online before that is a problem (choice: dozens of rounds).
pub(crate) const SEAL_OVERDUE_TIME: Duration = Duration::from_secs(300);
