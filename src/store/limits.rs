//! The limits and intervals of this crate, each with its unit and the source of its number (P5).
//!
//! The compiler checks relations that must hold between numbers.

use std::time::Duration;

use djdns_base::limits::{KIB, MIB, PAGES_MEMORY_MAX};

/// Keys of this node in the vote journal of a page, each with its last votes (choice: a new key is
/// made by hand, by removing the old one, so this number is out of reach).
pub const JOURNAL_KEYS_MAX: usize = 64;

/// Bytes of one frame of a page's log: the largest genesis and space for the heads of records.
/// Larger changes are refused before they are written.
pub const LOG_FRAME_BYTES_MAX: usize = 64 * MIB + 64 * KIB;
/// Damaged logs of one page that are kept after their repair (choice: a failing disk must not fill
/// itself).
pub(crate) const DAMAGED_LOGS_KEPT: usize = 3;
/// Records of large frames whose place is remembered, 40 bytes each (choice: more than a seal can list).
pub(crate) const LOG_EXTENTS_MAX: usize = 1 << 19;
/// Bytes of payload in a frame of a new page (choice: few enough for memory, enough for sequential
/// writes).
pub const LOG_FOUNDING_FRAME_BYTES: usize = 2 * MIB;

/// Bytes of a file of the data directory that is replaced as a whole. A longer file is damaged (choice: far more than
/// the largest, a journal with seals).
pub(crate) const ATOMIC_FILE_BYTES_MAX: u64 = 1024 * MIB as u64;

/// Bytes of an image (choice: a million names have 60 MB).
pub(crate) const IMAGE_BYTES_MAX: usize = 1024 * MIB;
/// Bytes of an image that are written at once (choice: few enough system calls).
pub(crate) const IMAGE_WRITE_BYTES: usize = MIB;
/// Bytes of free disk space that an image leaves, so that a change finds space while one is written
/// (choice).
pub const IMAGE_SPARES: u64 = 64 * MIB as u64;
/// Bytes of free space below which the disk counts as full (choice: a change and its seal write a few blocks).
pub(crate) const DISK_FREE_BYTES_MIN: u64 = 16 * KIB as u64;

/// Bytes of a log that an opening has to hash before it records how far the log is verified (choice: they take about as long as
/// writing that file).
pub(crate) const LOG_VERIFY_MARK_INTERVAL_BYTES: u64 = MIB as u64;

/// Copies of one damaged file that are set aside (choice: more only come from a failing disk). The last copy is replaced.
pub(crate) const DAMAGED_FILES_KEPT: usize = 9;

/// How long an unfinished content stays after its last piece (choice: a holiday).
pub(crate) const CONTENT_UNFINISHED_KEPT: Duration = Duration::from_hours(30 * 24);
/// Added files that are synced together (choice: four for each of the store's 256 folders, which are synced too).
pub(crate) const CONTENT_BATCH_FILES_MAX: usize = 1024;
/// Bytes of added files that are synced together (choice: a few seconds of an SD card).
pub(crate) const CONTENT_BATCH_BYTES_MAX: u64 = 64 * MIB as u64;
/// Syncs that a batch requests at the same time (choice: the length of a SATA disk's queue).
pub(crate) const CONTENT_SYNCS_MAX: usize = 32;

/// Bytes of a damaged log that can be repaired. A repair holds the log three times, and replays it.
pub(crate) const REPAIRABLE_LOG_BYTES_MAX: u64 = match PAGES_MEMORY_MAX {
    Some(max) => max / 6,
    None => u64::MAX,
};
