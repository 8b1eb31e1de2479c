//! The limits and intervals of this crate, each with its unit and the source of its number (P5).
//!
//! The compiler checks relations that must hold between numbers.

use std::time::Duration;

use djdns_base::limits::{KIB, MIB};

/// Nested arrays in an encoded value. The deepest statement has 6; guess with a margin.
pub const CODEC_DEPTH_MAX: usize = 12;

/// Octets of a domain name in wire form, the root's zero included (RFC 1035 section 2.3.4).
pub const NAME_BYTES_MAX: usize = 255;
/// Octets of one label (RFC 1035 section 2.3.4).
pub const LABEL_BYTES_MAX: usize = 63;
/// Seconds a record set may be cached: one week (P8).
pub const TTL_SECONDS_MAX: u32 = 604_800;
/// Bytes of one record's data: a 16 bit length (RFC 1035 section 3.2.1).
pub const RDATA_BYTES_MAX: usize = 65_535;

/// Bytes of one encoded entry (P5).
pub const ENTRY_BYTES_MAX: usize = 64 * KIB;
/// Slots of an author, unless the page's parameters set another number (P5).
pub const OPEN_OPERATIONS_DEFAULT: u32 = 256;
/// The most slots a page may give an author (P5): a registrar's hundred thousand names at once, in
/// two batches.
pub const OPEN_OPERATIONS_MAX: u32 = 131_072;

/// Participants of one page (choice: ten times the hundred thousand that it is designed for).
pub const PARTICIPANTS_MAX: usize = 1_000_000;
/// The largest total of power, T < 2^31, so that a consensus engine's 64 bit products hold (S3).
pub const TOTAL_POWER_MAX: u64 = (1 << 31) - 1;
/// Bytes of a genesis: a million participants of 44 bytes.
pub const GENESIS_BYTES_MAX: usize = 64 * MIB;
/// Initial entries of a page (choice: ten times the largest measured).
pub const FOUNDING_ENTRIES_MAX: usize = 10_000_000;
/// Seconds that a link to a subpage may be cached, unless its TTL is given (choice: an hour).
pub(crate) const PAGE_LINK_TTL: u32 = 3600;
/// Beacons in one PAGE record (choice: enough to survive the loss of most).
pub const PAGE_BEACONS_MAX: usize = 8;

/// Track 1 threshold, basis points: "a little over 30 %" (G1).
pub const TRACK1_BP_DEFAULT: u16 = 3001;
/// Track 2 threshold, basis points: 70 % (G1).
pub const TRACK2_BP_DEFAULT: u16 = 7000;
/// The lowest Track 2 threshold, basis points: two thirds (G1).
pub const TRACK2_BP_MIN: u16 = 6666;
/// The least number of distinct keys that must approve an operation (G1).
pub(crate) const MIN_VOTERS_DEFAULT: u32 = 2;
/// Time between two seals of a page (G1, choice).
pub const SEAL_INTERVAL_DEFAULT: Duration = Duration::from_secs(60);
/// The longest time between two seals (G1, choice: a mistake in the interval itself can only be
/// corrected by a seal, so after a day at most).
pub(crate) const SEAL_INTERVAL_MAX: Duration = Duration::from_secs(86_400);
/// The longest that an answer which is not final may be cached (G1).
pub(crate) const SOFT_TTL_MAX_DEFAULT: Duration = Duration::from_secs(300);

/// SOA MINIMUM of every page: how long a negative answer may be cached (RFC 2308 section 5).
pub const NEGATIVE_TTL: Duration = Duration::from_secs(60);

/// Bytes of one record of a bundle file: the largest genesis.
pub(crate) const BUNDLE_RECORD_BYTES_MAX: usize = GENESIS_BYTES_MAX;

/// A bucket has about 2 to the power of this many names (choice: 256 links are some 20 KB).
pub(crate) const BUCKET_NAMES_LOG2: u32 = 8;
/// Bits of a bucket's prefix (choice: enough for more names than a machine can hold).
pub(crate) const BUCKET_BITS_MAX: u8 = 40;
/// Bytes of one bucket, above which it is split (choice: 256 names of 8 KiB, or 32 of the largest entries).
pub const BUCKET_BYTES_MAX: usize = 2 * MIB;

// Snapshots (N5, T1).

/// Bytes of one piece of a page's state (choice): two thousand hashes, or an entry of the largest
/// size with a margin.
pub const PIECE_BYTES_MAX: u32 = 80 * 1024;

// Renames.

/// Pairs of a removed and a new name in one batch that are compared (choice: only a zone file has more).
pub(crate) const RENAME_PAIRS_MAX: usize = 256;
