//! Limits of backups: what a restore reads into memory.

use djdns_base::limits::KIB;

use super::PEOPLE_MAX;

/// Bytes that are read, checked and written at a time (choice: larger ones save no time).
pub(crate) const BACKUP_CHUNK_BYTES: usize = 256 * KIB;
/// Bytes of the first and of the last file of a backup, which describe and check it (choice: they have a tenth).
pub(crate) const BACKUP_HEAD_BYTES_MAX: usize = 4 * KIB;
/// Identity keys of a backup (choice: a person has a few).
pub(crate) const BACKUP_KEYS_MAX: usize = 1000;
/// Bytes of the names of other people: a key, a name of 64 letters, and two more for each.
pub(crate) const BACKUP_PEOPLE_BYTES_MAX: usize = PEOPLE_MAX * 128;
