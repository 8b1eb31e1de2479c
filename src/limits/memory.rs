//! Limits of the memory for pages, which only a 32-bit process has.
//!
//! Music and sites do not count. One page can have about 1,700,000 names with one address each, or 450,000 members, or 130 MiB of large
//! records, or a log of 330 MiB. A machine with 512 MiB runs out of memory earlier.
//!
//! A larger page cannot be founded, imported or fetched, and its names get SERVFAIL if its log was copied from a 64-bit machine. A page
//! that grows beyond the limit still resolves, but takes no further changes. Forgetting another page frees memory at the next start. If
//! only the history is too long, the user can forget the page and join it again, because it then arrives as a snapshot.

/// A page is small if it needs at most this part of that memory (choice: 12 MiB, some 30,000 names).
pub(crate) const PAGES_MEMORY_SMALL_DIVISOR: u64 = 64;
/// This part of that memory is reserved for small pages that a user chose (choice: they still take votes when large
/// pages, or pages that queries brought, have used up the rest).
pub(crate) const PAGES_MEMORY_RESERVE_DIVISOR: u64 = 8;
/// The status warns of a page that can grow by less than this part of its size (choice: time to act).
pub(crate) const PAGES_MEMORY_WARNING_DIVISOR: u64 = 16;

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
pub(crate) const MEMORY_PER_LOG_BYTE: u64 = 2;
/// Bytes for each participant, in addition to its leaf: its key, its power and its rows in reports.
pub(crate) const MEMORY_PER_PARTICIPANT: u64 = 1200;
