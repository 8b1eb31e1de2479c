//! The limits and intervals of this crate, each with its unit and the source of its number (P5).
//!
//! The compiler checks relations that must hold between numbers.

use std::time::Duration;

use djdns_base::limits::{
    CHAIN_PROOF_BYTES_MAX, KIB, MIB, PRESENCE_BEACON_BYTES_MAX, REQUEST_BYTES_MAX,
};
use djdns_beacon::limits::{BEACON_BYTES_MAX, BEACON_HEAD_BYTES, BEACON_LIFE, BEACON_LIFE_MAX};
use djdns_content::limits::{
    CONTENT_INVENTORY_MAX, CONTENT_PIECE_BYTES, CONTENT_PIECES_MAX, CONTENT_RUN_MAX,
};
use djdns_dns::limits::{
    COOKIE_LIFE, COOKIE_RENEWED_AFTER, DELEGATION_TOTAL_TIMEOUT, DNS_TCP_IN_FLIGHT_MAX,
    FORWARD_DEADLINE, FORWARD_FAILURES_OUTAGE, FORWARD_FAILURES_TOLD, FORWARD_WAITING_MAX,
    FORWARD_WAITING_MIN, MISS_PATIENCE, MISS_WAITING_MAX, SECURE_CONNECT, UPSTREAM_QUERY_TIMEOUT,
};
use djdns_governance::limits::{
    BALLOT_BYTES_MAX, BALLOT_ROWS_MAX, BATCH_BYTES_MAX, BATCH_ROWS_MAX, LENDING_ROWS_MAX,
    OPERATION_BYTES_MAX, PETITION_BYTES_MAX, PETITIONS_MAX, PETITIONS_PER_ADDRESS_MAX,
    PETITIONS_PER_KEY_MAX, PRESENCE_BEACONS_MAX, PRESENCE_BYTES_MAX, REASON_BYTES_MAX,
    REFUSAL_BYTES_MAX, SEAL_BYTES_MAX, WINDOW_BYTES_MAX,
};
use djdns_http::limits::{HTTP_CONNECTION_TIME, HTTP_HEAD_TIME};
use djdns_network::limits::{
    MAPPING_LEASE, MAPPING_RENEWED_AFTER, NETWORK_ANSWER_BYTES_MAX, NETWORK_ANSWER_BYTES_USUAL,
    NETWORK_ANSWERS_BYTES, NETWORK_ANSWERS_BYTES_PER_PEER, NETWORK_ASK_BURST, NETWORK_ASK_RATE,
    NETWORK_HALF_OPEN_EASY, NETWORK_HALF_OPEN_MAX, NETWORK_IDLE, NETWORK_INBOUND_MAX,
    NETWORK_KEEP_ALIVE, NETWORK_NOTICE_BYTES_MAX, NETWORK_NOTICES_QUEUED_BYTES,
    NETWORK_NOTICES_TAKEN_BYTES, NETWORK_PER_ADDRESS_MAX, NETWORK_REQUEST_BURST,
    NETWORK_REQUEST_RATE,
};
use djdns_page::limits::{
    ENTRY_BYTES_MAX, GENESIS_BYTES_MAX, OPEN_OPERATIONS_DEFAULT, OPEN_OPERATIONS_MAX,
    PARTICIPANTS_MAX, PIECE_BYTES_MAX, TRACK1_BP_DEFAULT, TRACK2_BP_DEFAULT, TRACK2_BP_MIN,
};
use djdns_store::limits::{LOG_FOUNDING_FRAME_BYTES, LOG_FRAME_BYTES_MAX};
use djdns_sync::limits::{
    ANSWER_BYTES_MAX, FOLLOW_ROWS_MAX, NEWS_IDS_MAX, NOTICE_BYTES_MAX, PARTS_ASKED_MAX,
    PETITION_ANSWER_BYTES_MAX, STANDING_BYTES_MAX, STATEMENTS_IDS_MAX, SUBTREES_ROWS_MAX,
};

mod backup;
mod content;
mod dht;
mod dnssec;
mod hierarchy;
mod light;
mod machines;
mod mcp;
mod meeting;
mod memory;
mod names;
mod network;
mod nodes;
mod os;
mod portal;
mod relay;
mod reviews;
mod routers;
mod sealing;
mod vote_flow;

pub use self::nodes::*;
pub(crate) use self::{
    backup::*, content::*, dht::*, dnssec::*, hierarchy::*, light::*, machines::*, mcp::*,
    meeting::*, memory::*, names::*, network::*, os::*, portal::*, relay::*, reviews::*,
    routers::*, sealing::*, vote_flow::*,
};

/// People whom a user has named (choice).
pub(crate) const PEOPLE_MAX: usize = 10_000;

/// Seals that are checked from the same earlier one while a page is replayed, before the newest is
/// checked and they are freed (choice: few enough to keep in memory).
pub(crate) const CHAIN_WINDOW_SEALS: usize = 256;
/// Interval at which a host checks whether a page has something to seal, when no statement arrives
/// (choice: windows close at most this late).
pub(crate) const SEAL_LOOK_INTERVAL: Duration = Duration::from_secs(60);
/// How far a clock may leap from the newest seal before a seal that ends something waits (choice).
pub(crate) const SEAL_LEAP: Duration = Duration::from_secs(30 * 24 * 3600);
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
/// Candidates, and nodes for each, that `djdns attestations` lists (choice: a few dozen nodes seal a page
/// of a hundred thousand seats).
pub(crate) const FIELD_ROWS_MAX: usize = 1000;
/// Participants listed for one node (choice: a line).
pub(crate) const FIELD_SEATS_NAMED_MAX: usize = 5;

/// Open operations of one page that one answer to `djdns inbox` lists (choice).
pub(crate) const INBOX_OPERATIONS_MAX: usize = 1000;
/// How long authors are notified that another operation was sealed in place of theirs (choice: enough
/// for a look once a week).
pub(crate) const SUPERSEDED_TOLD: Duration = Duration::from_secs(8 * 24 * 3600);
/// Superseded operations that one author is notified of at once on one page, newest first (choice: some
/// lines).
pub(crate) const SUPERSEDED_TOLD_MAX: usize = 20;
/// Newest closed operations of a page among which the removal of a participant is looked for (choice: some days of most
/// pages).
pub(crate) const REMOVALS_SOUGHT_MAX: usize = 256;

/// Further probes of a silent resolver on this machine, and the pause before each (choice: it starts within two minutes of a boot).
pub(crate) const LOCAL_UPSTREAM_PROBES: u32 = 40;
pub(crate) const LOCAL_UPSTREAM_PAUSE: Duration = Duration::from_secs(3);
/// Bytes of the configuration, and of each system file that lists servers (choice: ten thousand
/// lines).
pub(crate) const CONFIG_BYTES_MAX: u64 = MIB as u64;
/// Bytes of the hosts file (choice: the largest blocklists have some five million lines).
pub(crate) const HOSTS_BYTES_MAX: u64 = 256 * MIB as u64;
/// Validity of the generated certificate for them, from its beginning (choice: the longest that
/// Apple's systems accept).
pub(crate) const DNS_CERTIFICATE_LIFE: Duration = Duration::from_secs(825 * 86_400);
/// Time before its end at which it is generated again (choice: a machine may sleep for weeks).
pub(crate) const DNS_CERTIFICATE_AHEAD: Duration = Duration::from_secs(60 * 86_400);
/// Time before its end at which users are warned about their own certificate (choice: automatic
/// renewal has tried for weeks by then).
pub(crate) const DNS_CERTIFICATE_TOLD: Duration = Duration::from_secs(14 * 86_400);
/// Interval of these checks (choice).
pub(crate) const DNS_CERTIFICATE_LOOK: Duration = Duration::from_secs(86_400);
/// Checks of the date after a start (choice: for ten minutes, in which a machine has found its network and the time).
pub(crate) const DNS_CERTIFICATE_EARLY_CHECKS: u32 = 200;
/// The pause before each of these checks (choice: clients retry after a few seconds).
pub(crate) const DNS_CERTIFICATE_EARLY_PAUSE: Duration = Duration::from_secs(3);
/// How far in the past its validity begins, for clients with slow clocks (choice).
pub(crate) const DNS_CERTIFICATE_BEFORE: Duration = Duration::from_secs(86_400);
/// Bytes of a file with certificates or a key (choice: some thirty long certificates).
pub(crate) const DNS_CERTIFICATE_FILE_BYTES_MAX: usize = 64 * KIB;

/// Bytes of the file with the secret (choice: the longest in base64, and a few words).
pub(crate) const TSIG_FILE_BYTES_MAX: u64 = 4 * KIB as u64;
/// Secondaries that are notified of new seals (choice).
pub(crate) const NOTIFY_MIRRORS_MAX: usize = 64;
/// Bytes of the subpages' names that are kept for the next start (choice: they fit a small file, about 35,000 names).
pub(crate) const PUBLIC_SAVED_NAMES_BYTES_MAX: usize = 3 * MIB;
/// Missing subpages of public domains that are requested at a time (choice: most searches stay free for queries).
pub(crate) const PUBLIC_SUBPAGE_FETCHES_MAX: usize = 4;
/// The longest pause before a public domain looks again for a missing page (choice: as long as a TTL of a moving address).
pub(crate) const PUBLIC_SUBPAGE_RETRY_MAX: Duration = Duration::from_secs(60);

/// Bytes of a zone file or a bundle that a command reads (choice: a page with ten million names needs less than half).
pub(crate) const PAGE_FILE_BYTES_MAX: u64 = 2048 * MIB as u64;
/// Bytes of the operation ids that `vote` reads from standard input: all open operations, with as much white space.
pub(crate) const VOTE_INPUT_BYTES_MAX: u64 = OPEN_OPERATIONS_MAX as u64 * 128;
/// Bytes of a scenario, the list of people, or a file of the system's resolver (choice: a thousand times the typical size).
pub(crate) const TEXT_FILE_BYTES_MAX: u64 = 16 * MIB as u64;
/// Bytes by which an audit file may exceed the export of the whole log and is still compared row by row (choice).
pub(crate) const AUDIT_EXCESS_BYTES_MAX: u64 = 16 * MIB as u64;

/// Bytes of a log that take about as long to read and decode as one lookup by the index (choice: it only decides
/// between two ways to the same result).
pub(crate) const LOG_LOOKUP_BYTES: u64 = 4096;
/// Bytes of one record with a part of a page's initial entries (choice).
pub(crate) const LOG_ENTRIES_CHUNK_BYTES: usize = MIB;
/// Bytes of one request or answer on the control socket.
pub(crate) const CONTROL_MESSAGE_BYTES_MAX: usize = 64 * MIB;
/// Silence after which a client of the control socket is disconnected (choice).
pub const CONTROL_IDLE: Duration = Duration::from_secs(60);
/// The same during an upload or a download in parts (choice: longer than a slow disk or a program in a pipe pauses).
pub(crate) const CONTROL_TRANSFER_IDLE: Duration = Duration::from_hours(24);
/// Interval at which a node confirms on the control socket that it still works on a request
/// (choice: so short that a busy machine does not reach [`CONTROL_SILENCE`]).
pub(crate) const CONTROL_ALIVE: Duration = Duration::from_secs(2);
/// Silence after which a command stops waiting: the node is stopped, or hangs (choice: seven
/// confirmations missed).
pub(crate) const CONTROL_SILENCE: Duration = Duration::from_secs(15);
/// Bytes of one part of a long answer on the control socket (choice).
pub(crate) const CONTROL_PART_BYTES: usize = 8 * MIB;
/// Clients of the control socket at one time (choice).
pub(crate) const CONTROL_CLIENTS_MAX: usize = 64;

/// Log lines that a daemon keeps in memory (choice: a day without complaints).
pub(crate) const LOG_LINES_MAX: usize = 1000;
/// Characters of one such line (choice): with [`LOG_LINES_MAX`] at most a few megabytes.
pub(crate) const LOG_LINE_CHARACTERS_MAX: usize = 1000;
/// How long a node waits for the next log line before it notifies a follower that there is none
/// (choice: this also detects a follower that left).
pub(crate) const LOG_WAIT: Duration = Duration::from_secs(5);
/// Pages with metrics of their own (choice): a monitoring system stores a series for each.
pub(crate) const METRICS_PAGES_MAX: usize = 1000;
/// How long a form of the console may take (choice: a slow disk stores the largest upload).
pub(crate) const CONSOLE_REQUEST_TIME: Duration = Duration::from_secs(900);
/// How long after the last look `djdns open` ends (choice: a long break).
pub(crate) const CONSOLE_IDLE: Duration = Duration::from_secs(1800);

// The image of a page.
/// The least number of names of a page with an image (choice: reading fewer from the log takes no
/// noticeable time).
pub const IMAGE_NAMES_MIN: usize = 10_000;

// Stored files and history.
/// Bytes of a file that `djdns repair` takes from a backup (choice: only a log of messages comes close).
pub(crate) const REPAIRED_FILE_BYTES_MAX: u64 = 256 * MIB as u64;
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
pub(crate) const CHECKPOINT_RECORDS_MIN: usize = 1000;
/// One record more is needed for so many leaves of the state (choice: writing them takes as long as replaying it).
pub(crate) const CHECKPOINT_LEAVES_PER_RECORD: usize = 32;
/// A seal counts as one record more for so many members (choice: each seal is checked against all seats, in about 3 µs a seat).
pub(crate) const CHECKPOINT_MEMBERS_PER_RECORD: usize = 32;
/// Bytes of a checkpoint, which is built in memory (choice: some two million names).
pub(crate) const CHECKPOINT_BYTES_MAX: u64 = 256 * MIB as u64;
/// Interval at which a daemon renews checkpoints (choice: an hour of seals is replayed in a moment).
pub(crate) const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(3600);
/// Bytes by which a log has to grow before that is tried (choice: about [`CHECKPOINT_RECORDS_MIN`] records).
pub(crate) const CHECKPOINT_GROWTH_BYTES: u64 = 256 * KIB as u64;
/// Leaves of a page whose checkpoint a daemon renews (choice: the page is in memory twice meanwhile). A larger page gets a new
/// checkpoint at the start.
pub(crate) const CHECKPOINT_RENEWED_LEAVES_MAX: usize = 100_000;

const _: () = {
    assert!(BATCH_BYTES_MAX + MIB <= NETWORK_ANSWER_BYTES_MAX);
    assert!(MISS_SOUGHT_MAX < MISS_REMEMBERED_MAX);
    assert!(MISS_PATIENCE.as_secs() < DELEGATION_TOTAL_TIMEOUT.as_secs());
    assert!(UPSTREAM_QUERY_TIMEOUT.as_secs() < FORWARD_DEADLINE.as_secs());
    assert!(SECURE_CONNECT.as_millis() < UPSTREAM_QUERY_TIMEOUT.as_millis());
    assert!(MISS_WAITING_PER_PAGE_MAX < MISS_WAITING_MAX);
    assert!(MISS_WAITING_MAX * 2 <= FORWARD_WAITING_MIN);
    assert!(BEACON_LIFE.as_secs() < BEACON_LIFE_MAX.as_secs());
    assert!(BEACON_REMINDED.as_secs() < BEACON_LIFE.as_secs());
    assert!(HTTP_HEAD_TIME.as_secs() < HTTP_CONNECTION_TIME.as_secs());
    assert!(TRACK1_BP_DEFAULT <= TRACK2_BP_DEFAULT);
    assert!(TRACK2_BP_DEFAULT >= TRACK2_BP_MIN);
    assert!(TRACK1_BP_DEFAULT as u32 + TRACK2_BP_DEFAULT as u32 > 10_000);
    assert!(OPEN_OPERATIONS_DEFAULT <= OPEN_OPERATIONS_MAX);
    assert!(BALLOT_ROWS_MAX * 36 + REASON_BYTES_MAX + 512 <= BALLOT_BYTES_MAX);
    assert!(
        LENDING_ROWS_MAX * 38 + PRESENCE_BEACONS_MAX * (PRESENCE_BEACON_BYTES_MAX + 3) + 128
            <= PRESENCE_BYTES_MAX
    );
    assert!(BEACON_HEAD_BYTES + (BEACON_BYTES_MAX * 8).div_ceil(5) <= PRESENCE_BEACON_BYTES_MAX);
    assert!(REASON_BYTES_MAX + 512 <= REFUSAL_BYTES_MAX);
    assert!(PETITION_BYTES_MAX <= OPERATION_BYTES_MAX - 1024);
    assert!(PETITIONS_PER_KEY_MAX <= PETITIONS_PER_ADDRESS_MAX);
    assert!(PETITIONS_PER_ADDRESS_MAX < PETITIONS_MAX);
    assert!(BATCH_ROWS_MAX * 34 + 512 <= BATCH_BYTES_MAX);
    assert!(PARTICIPANTS_MAX * 44 + 4096 <= GENESIS_BYTES_MAX);
    assert!(PARTICIPANTS_MAX * 34 + MIB <= SEAL_BYTES_MAX);
    assert!(SEAL_BYTES_MAX < LOG_FRAME_BYTES_MAX);
    assert!(GENESIS_BYTES_MAX < LOG_FRAME_BYTES_MAX);
    assert!(ENTRY_BYTES_MAX < PIECE_BYTES_MAX as usize);
    assert!(CONTROL_ALIVE.as_secs() * 2 < CONTROL_SILENCE.as_secs());
    assert!(LOG_FOUNDING_FRAME_BYTES <= LOG_FRAME_BYTES_MAX);
    assert!(FORWARD_FAILURES_TOLD < FORWARD_FAILURES_OUTAGE);
    assert!(DNS_TCP_IN_FLIGHT_MAX <= FORWARD_WAITING_MAX);
    assert!(JOIN_PATIENCE.as_secs() < CONTROL_SILENCE.as_secs());
    assert!(COOKIE_RENEWED_AFTER.as_secs() < COOKIE_LIFE.as_secs());
    assert!(ANSWER_BYTES_MAX <= NETWORK_ANSWER_BYTES_USUAL);
    assert!(CONTENT_PIECES_MAX * 33 + 64 <= NETWORK_ANSWER_BYTES_USUAL);
    assert!(NETWORK_ANSWER_BYTES_USUAL > CONTENT_PIECE_BYTES * CONTENT_RUN_MAX as usize);
    assert!(CONTENT_INVENTORY_MAX * 8 + 64 <= REQUEST_BYTES_MAX);
    assert!(GENESIS_BYTES_MAX + 16 <= NETWORK_ANSWER_BYTES_MAX);
    assert!(CHAIN_PROOF_BYTES_MAX + 16 <= NETWORK_ANSWER_BYTES_MAX);
    assert!(WINDOW_BYTES_MAX + SEAL_BYTES_MAX + 16 <= NETWORK_ANSWER_BYTES_MAX);
    assert!(SEAL_BYTES_MAX + 1024 <= NETWORK_ANSWER_BYTES_MAX);
    assert!(NETWORK_HALF_OPEN_EASY < NETWORK_HALF_OPEN_MAX);
    assert!(NETWORK_PER_ADDRESS_MAX < NETWORK_INBOUND_MAX);
    assert!(NETWORK_KEEP_ALIVE.as_secs() * 3 <= NETWORK_IDLE.as_secs());
    assert!(NETWORK_ASK_RATE < NETWORK_REQUEST_RATE && NETWORK_ASK_BURST < NETWORK_REQUEST_BURST);
    assert!(NETWORK_NOTICE_BYTES_MAX <= NETWORK_NOTICES_TAKEN_BYTES);
    assert!(NETWORK_NOTICE_BYTES_MAX <= NETWORK_NOTICES_QUEUED_BYTES);
    assert!(NETWORK_ANSWER_BYTES_USUAL <= NETWORK_ANSWERS_BYTES_PER_PEER);
    assert!(MAPPING_RENEWED_AFTER.as_secs() * 2 <= MAPPING_LEASE.as_secs());
    assert!(NETWORK_ANSWERS_BYTES_PER_PEER * 2 <= NETWORK_ANSWERS_BYTES);

    assert!(FOLLOW_ROWS_MAX * STANDING_BYTES_MAX + 64 <= NOTICE_BYTES_MAX);
    assert!(NEWS_IDS_MAX * 34 + STANDING_BYTES_MAX + 64 <= NOTICE_BYTES_MAX);
    assert!(STATEMENTS_IDS_MAX * 34 + 64 <= REQUEST_BYTES_MAX);
    assert!(PETITION_BYTES_MAX + 512 <= REQUEST_BYTES_MAX);
    assert!(SUBTREES_ROWS_MAX * (66 + 34 + 6) + 64 <= REQUEST_BYTES_MAX);
    assert!(PARTS_ASKED_MAX * (PIECE_BYTES_MAX as usize + KIB) + 64 <= ANSWER_BYTES_MAX);
    assert!(PARTS_ASKED_MAX <= SUBTREES_ROWS_MAX);
    assert!(BATCH_BYTES_MAX + 64 <= ANSWER_BYTES_MAX);
    assert!(REFUSAL_BYTES_MAX + 512 <= PETITION_ANSWER_BYTES_MAX);
};
