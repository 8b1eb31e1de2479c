//! The limits and intervals of this crate, each with its unit and the source of its number (P5).

use std::time::Duration;

use djdns_base::limits::{KIB, MIB};

/// People whom a user has named (choice).
pub(crate) const PEOPLE_MAX: usize = 10_000;

/// Bytes of a zone file or a bundle that a command reads (choice: a page with ten million names needs less than half).
pub const PAGE_FILE_BYTES_MAX: u64 = 2048 * MIB as u64;
/// Bytes by which an audit file may exceed the export of the whole log and is still compared row by row (choice).
pub(crate) const AUDIT_EXCESS_BYTES_MAX: u64 = 16 * MIB as u64;

/// Names in one call or response (choice: it stays well below the limit of a message).
pub(crate) const NAMES_PER_REQUEST: usize = 2000;
/// Bytes of a hosts file whose names are listed (choice: some two thousand lines; a longer file is a blocklist).
pub(crate) const LISTED_HOSTS_BYTES_MAX: u64 = 64 * KIB as u64;
/// Bytes of the name of a network interface (Windows allows 256 characters, and other systems fewer).
pub(crate) const INTERFACE_NAME_BYTES_MAX: usize = 256;

// Stored files and history.
/// Bytes of a file that `djdns repair` takes from a backup (choice: only a log of messages comes close).
pub(crate) const REPAIRED_FILE_BYTES_MAX: u64 = 256 * MIB as u64;

/// Bytes that are read, checked and written at a time (choice: larger ones save no time).
pub const BACKUP_CHUNK_BYTES: usize = 256 * KIB;
/// Bytes of the first and of the last file of a backup, which describe and check it (choice: they have a tenth).
pub(crate) const BACKUP_HEAD_BYTES_MAX: usize = 4 * KIB;
/// Identity keys of a backup (choice: a person has a few).
pub(crate) const BACKUP_KEYS_MAX: usize = 1000;
/// Bytes of the names of other people: a key, a name of 64 letters, and two more for each.
pub(crate) const BACKUP_PEOPLE_BYTES_MAX: usize = PEOPLE_MAX * 128;

/// The pause between her checks for that seal (choice).
pub(crate) const BASE_SEAL_POLL_INTERVAL: Duration = Duration::from_millis(50);
