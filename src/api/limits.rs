//! The limits and intervals of this crate, each with its unit and the source of its number (P5).

use std::time::Duration;

use djdns_base::limits::MIB;

/// Bytes of a scenario, the list of people, or a file of the system's resolver (choice: a thousand times the typical size).
pub const TEXT_FILE_BYTES_MAX: u64 = 16 * MIB as u64;

/// Bytes of one request or answer on the control socket.
pub const CONTROL_MESSAGE_BYTES_MAX: usize = 64 * MIB;
/// Silence after which a client of the control socket is disconnected (choice).
pub const CONTROL_IDLE: Duration = Duration::from_secs(60);
/// The same during an upload or a download in parts (choice: longer than a slow disk or a program in a pipe pauses).
pub(crate) const CONTROL_TRANSFER_IDLE: Duration = Duration::from_hours(24);
/// Interval at which a node confirms on the control socket that it still works on a request
/// (choice: so short that a busy machine does not reach [`CONTROL_SILENCE`]).
pub const CONTROL_ALIVE: Duration = Duration::from_secs(2);
/// Silence after which a command stops waiting: the node is stopped, or hangs (choice: seven
/// confirmations missed).
pub const CONTROL_SILENCE: Duration = Duration::from_secs(15);
/// Clients of the control socket at one time (choice).
pub(crate) const CONTROL_CLIENTS_MAX: usize = 64;

/// The followed trees (choice: a tree covers a whole hierarchy).
pub const TREES_MAX: usize = 64;
/// The links in the pages of one tree (choice: several times the largest registry that was tried).
pub const TREE_LINKS_MAX: u64 = 100_000;

/// Name keys of one node (choice: a home has a few names; each costs a page and its seals).
pub const NAME_KEYS_MAX: usize = 256;

/// Pages with their own sync settings (choice).
pub const FOLLOW_POLICIES_MAX: usize = 10_000;

/// How long portal mode lasts by default (choice: enough to type a room number and accept the terms).
pub const PORTAL_DURATION_DEFAULT: Duration = Duration::from_mins(5);
/// The longest portal mode (choice: enough for a payment or a code by text message, too short to be forgotten).
pub const PORTAL_DURATION_MAX: Duration = Duration::from_mins(30);

/// How long a pause of blocking lasts by default (choice: enough to finish a purchase).
pub const BLOCK_PAUSE_DEFAULT: Duration = Duration::from_mins(5);
/// The longest pause (choice: a holiday with guests. For longer, the lists can be removed).
pub const BLOCK_PAUSE_MAX: Duration = Duration::from_hours(7 * 24);

/// Changes of a batch that are described one by one (choice: half a screen).
pub const REVIEW_PARTS_MAX: usize = 10;
/// Names that are listed with one side effect of a change (choice: a short paragraph).
pub const SIDE_EFFECT_NAMES_MAX: usize = 20;
/// Records of one type that a sentence names (choice: a line or two).
pub const REVIEW_VALUES_MAX: usize = 6;
/// Characters of one text in a sentence (choice: a DKIM key of 2048 bits fits).
pub(crate) const REVIEW_TEXT_CHARS_MAX: usize = 450;
/// People that a vote count names in each group (choice: a line or two).
pub const REVIEW_PEOPLE_MAX: usize = 8;
/// The members, or proposals, in such a list (choice: one screen).
pub const SHORT_LIST_ROWS: usize = 20;

/// People, circles and faults of one kind that a report on loans names (choice: a line or two).
pub const LOAN_NAMES_MAX: usize = 8;
/// Time after which an absence is not taken for a holiday (choice).
pub const ABSENCE_LONG_AFTER: Duration = Duration::from_hours(30 * 24);
/// Absent members whom a warning lists (choice: a list that a reader can check).
pub const ABSENT_REMOVED_MAX: usize = 50;

/// How long `djdns page join` waits for a page, and the interval of its progress reports (choice: a
/// user waits).
pub const JOIN_PATIENCE: Duration = Duration::from_secs(10);
pub const JOIN_LOOKED_EVERY: Duration = Duration::from_millis(200);
/// How long a page is searched and kept for a comparison with the page that it would replace (choice: a search in
/// the DHT takes some minutes).
pub const CANDIDATE_PAGE_RETENTION: Duration = Duration::from_secs(600);

/// A page is small if it needs at most this part of the memory for all pages (choice: 12 MiB, some 30,000 names).
pub(crate) const PAGES_MEMORY_SMALL_DIVISOR: u64 = 64;
/// This part of that memory is reserved for small pages that a user chose (choice: they still take votes when large
/// pages, or pages that queries brought, have used up the rest).
pub(crate) const PAGES_MEMORY_RESERVE_DIVISOR: u64 = 8;

// The estimate of a page's peak memory. It is calibrated on 64 bits, where pointers are larger.
// The x86-64 program founded or imported each of these pages, and then served it:
//
//   page                              estimate   measured peak
//   500,000 names with one address    193 MiB    181 MiB
//   1000 names with 50 kB of text     240 MiB    252 MiB, with the zone file
//   100,000 participants              142 MiB    158 MiB

/// Bytes for each leaf of the state: its key, and its share of the trie and of the DNS view.
pub(crate) const MEMORY_PER_LEAF: u64 = 100;
/// Bytes for each byte of the state: in the trie, in the DNS view, and while either is built.
pub(crate) const MEMORY_PER_STATE_BYTE: u64 = 3;
/// Bytes for each byte of the log, which is replayed from memory: encoded and decoded.
pub const MEMORY_PER_LOG_BYTE: u64 = 2;
/// Bytes for each participant, in addition to its leaf: its key, its power and its rows in reports.
pub const MEMORY_PER_PARTICIPANT: u64 = 1200;
