//! The limits and intervals of this crate, each with its unit and the source of its number (P5).
//!
//! The compiler checks relations that must hold between numbers.

use std::time::Duration;

use djdns_api::limits::{CONTROL_ALIVE, CONTROL_SILENCE, JOIN_PATIENCE};
use djdns_base::limits::{
    CHAIN_PROOF_BYTES_MAX, KIB, MIB, PRESENCE_BEACON_BYTES_MAX, REQUEST_BYTES_MAX,
};
use djdns_base::util::backoff::Backoff;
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
use djdns_peers::limits::{MISS_REMEMBERED_MAX, MISS_SOUGHT_MAX, MISS_WAITING_PER_PAGE_MAX};
use djdns_store::limits::{LOG_FOUNDING_FRAME_BYTES, LOG_FRAME_BYTES_MAX};
use djdns_sync::limits::{
    ANSWER_BYTES_MAX, FOLLOW_ROWS_MAX, NEWS_IDS_MAX, NOTICE_BYTES_MAX, PARTS_ASKED_MAX,
    PETITION_ANSWER_BYTES_MAX, STANDING_BYTES_MAX, STATEMENTS_IDS_MAX, SUBTREES_ROWS_MAX,
};

/// The interval at which the URL of a blocklist is checked (choice: most public lists change daily).
pub(crate) const BLOCK_URL_INTERVAL: Duration = Duration::from_hours(24);
/// The same for a file (choice: the check reads only its metadata).
pub(crate) const BLOCK_FILE_INTERVAL: Duration = Duration::from_hours(1);
/// The delays after failed updates (choice: a network is up soon after a start, and a broken server gets six requests a day).
pub(crate) const BLOCK_LIST_RETRY: Backoff =
    Backoff::new(Duration::from_secs(30), Duration::from_hours(4));
/// The age of a list from which a server that cannot be reached is a problem (choice: a weekend without a network).
pub(crate) const BLOCK_LIST_STALE_AFTER: Duration = Duration::from_hours(3 * 24);
/// How far the clock may be set back before the dates of lists and of a pause count as wrong (choice: more than a step of NTP).
pub(crate) const BLOCK_CLOCK_SLACK: Duration = Duration::from_mins(1);
/// Bytes of a changed file for which a start or a reload waits (choice: two million lines, which take less than a second).
pub(crate) const BLOCK_FILE_WAITED_BYTES_MAX: u64 = 64 * MIB as u64;
/// An update is refused if it makes a list smaller by more than this factor (choice: no clean-up by a publisher goes that far).
pub(crate) const BLOCK_LIST_SHRINK_FACTOR: u64 = 10;
/// The names from which a list has that protection (choice: a smaller list may be the user's own, on her own server).
pub(crate) const BLOCK_LIST_SHRINK_NAMES_MIN: u64 = 100;
/// How long a fetched list waits for the settings to name it (choice: a command waits 30 s for the lock of the settings).
pub(crate) const BLOCK_LIST_RESERVED_TIME: Duration = Duration::from_mins(5);
/// Bytes of a list that are parsed at a time (choice).
pub(crate) const BLOCK_LIST_PIECE_BYTES: usize = 64 * KIB;
/// Bytes of an `ETag` or a `Last-Modified` that is kept (choice: ten times the usual length).
pub(crate) const BLOCK_LIST_VERSION_BYTES_MAX: usize = KIB;
/// How long a download waits for a response, and for its next bytes (choice).
pub(crate) const BLOCK_DOWNLOAD_SILENCE: Duration = Duration::from_secs(20);
/// Bytes per second that a download needs on average after that time (choice: half the rate of a throttled mobile link).
pub(crate) const BLOCK_DOWNLOAD_RATE_MIN: u64 = 4 * KIB as u64;
/// The longest download (choice: 70 MiB at one megabit per second).
pub(crate) const BLOCK_DOWNLOAD_TIME_MAX: Duration = Duration::from_mins(10);
/// Redirects that a download follows (choice: a short link, a release and a mirror take four).
pub(crate) const BLOCK_DOWNLOAD_REDIRECTS_MAX: usize = 10;

/// Further probes of a silent resolver on this machine, and the pause before each (choice: it starts within two minutes of a boot).
pub(crate) const LOCAL_UPSTREAM_PROBES: u32 = 40;
pub(crate) const LOCAL_UPSTREAM_PAUSE: Duration = Duration::from_secs(3);
/// Validity of the generated certificate for them, from its beginning (choice: the longest that
/// Apple's systems accept).
pub(crate) const DNS_CERTIFICATE_LIFE: Duration = Duration::from_hours(825 * 24);
/// Time before its end at which it is generated again (choice: a machine may sleep for weeks).
pub(crate) const DNS_CERTIFICATE_AHEAD: Duration = Duration::from_hours(60 * 24);
/// Time before its end at which users are warned about their own certificate (choice: automatic
/// renewal has tried for weeks by then).
pub(crate) const DNS_CERTIFICATE_TOLD: Duration = Duration::from_hours(14 * 24);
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

/// Bytes of the subpages' names that are kept for the next start (choice: they fit a small file, about 35,000 names).
pub(crate) const PUBLIC_SAVED_NAMES_BYTES_MAX: usize = 3 * MIB;
/// Missing subpages of public domains that are requested at a time (choice: most searches stay free for queries).
pub(crate) const PUBLIC_SUBPAGE_FETCHES_MAX: usize = 4;
/// The longest pause before a public domain looks again for a missing page (choice: as long as a TTL of a moving address).
pub(crate) const PUBLIC_SUBPAGE_RETRY_MAX: Duration = Duration::from_secs(60);

/// Log lines that a daemon keeps in memory (choice: a day without complaints).
pub(crate) const LOG_LINES_MAX: usize = 1000;
/// Characters of one such line (choice): with [`LOG_LINES_MAX`] at most a few megabytes.
pub(crate) const LOG_LINE_CHARACTERS_MAX: usize = 1000;

/// Interval at which a daemon renews checkpoints (choice: an hour of seals is replayed in a moment).
pub(crate) const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(3600);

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

/// Bytes that wait for a stream that is not read, such as standard error (choice: some 30,000 lines).
pub(crate) const OUTPUT_QUEUE_BYTES_MAX: usize = 4 * MIB;
/// How long an ending daemon waits for such a stream (choice: a working reader needs milliseconds).
pub(crate) const OUTPUT_FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// A larger hosts file is read while pages are answered (choice: reading takes a few hundredths of a second up to here).
pub(crate) const HOSTS_BLOCKING_READ_BYTES_MAX: u64 = MIB as u64;

/// Time before its end at which users are reminded of a beacon in a page (choice: the vote takes
/// some days).
pub const BEACON_REMINDED: Duration = Duration::from_hours(14 * 24);

/// Size of a service's log file. One older file is kept (choice: about ten thousand lines each).
pub const SERVICE_LOG_BYTES_MAX: u64 = 1 << 20;

/// How often portal mode checks its deadline and the default routes (choice: joining another network takes longer).
pub(crate) const PORTAL_CHECK_INTERVAL: Duration = Duration::from_secs(1);
