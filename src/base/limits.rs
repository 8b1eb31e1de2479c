//! The limits and intervals that several crates share, each with its unit and the source of its number (P5).
//!
//! The compiler checks relations that must hold between numbers.

use std::time::Duration;

pub const KIB: usize = 1024;
pub const MIB: usize = 1024 * KIB;

/// Participants' keys kept ready to verify signatures (choice): 0.25 kB each, 16 MB.
pub(crate) const KNOWN_KEYS_MAX: usize = 65_536;
/// Names up to which a name without a namesake is shown without its key (choice: the members of a large club's pages).
pub(crate) const PEOPLE_TOLD_MAX: usize = 2000;
/// Bytes of one beacon in a presence (choice: a long beacon with a few addresses).
pub const PRESENCE_BEACON_BYTES_MAX: usize = 400;

/// Bytes of the proof of one seal for a peer that knows an earlier one: the certificate of a
/// hundred thousand seats, and each of them twice, with a presence (T1).
pub const CHAIN_PROOF_BYTES_MAX: usize = 128 * MIB;

/// Bytes of disk that a record with an id takes beside its content, mostly in the index (choice: 250 to 330 were measured).
pub const RECORD_OVERHEAD_BYTES: u64 = 512;

/// A wall clock that goes back by more than this was wrong, and timers set by it end (choice: NTP corrects less).
pub const CLOCK_SET_BACK_MIN: Duration = Duration::from_secs(3600);

/// How long a caller keeps its router open for the call back, and the interval of its packets (choice: routers forget an
/// unanswered packet after 30 s).
pub const MEETING_PUNCH_DURATION: Duration = Duration::from_secs(60);
/// How long the socket of a probe waits for the response (choice: 75 sockets at a time).
pub const PORT_SEARCH_PROBE_TIMEOUT: Duration = Duration::from_millis(1500);

/// Bytes of memory for all pages of a node together; none on 64 bits.
///
/// A 32-bit process has 2 to 3 GiB of addresses, and aborts when they run out. Verifying, exporting or importing a page
/// holds a second copy of it, and caches, buffers and stacks take up to 512 MiB (choice: all of that fits in 2 GiB).
pub const PAGES_MEMORY_MAX: Option<u64> =
    if usize::BITS < 64 { Some(768 * MIB as u64) } else { None };
/// The words of every refusal for this limit.
pub const TOO_LARGE_MESSAGE: &str = "too large for a 32-bit machine";

/// Bytes of one request: 1024 ids of 34 bytes, or a petition, and the rest.
pub const REQUEST_BYTES_MAX: usize = 64 * KIB;

/// Bytes of a file of this kind (choice: the address book, and a margin).
pub const NOTE_BYTES_MAX: usize = 4 * MIB;

pub const DAY: Duration = Duration::from_hours(24);

/// Open requests to one peer (choice).
pub const ASKS_PER_PEER_MAX: usize = 8;
/// The least rate of a connection on which a transfer continues (N6, choice: an eighth of a throttled mobile plan).
pub(crate) const TRANSFER_BYTES_PER_SECOND_MIN: u64 = 1000;

/// The UDP port of this node for its peers (N1).
pub const PEERS_PORT: u16 = 31415;
/// UDP port of the DHT (choice: beside those for peers and for the broadcast).
pub const DHT_PORT: u16 = 31417;
