//! Limits of light copies (N12).

use djdns_base::limits::MIB;

/// Bytes of all buckets of all light copies (choice: some 350,000 short names).
pub(crate) const LIGHT_BYTES_MAX: usize = 32 * MIB;
/// Buckets of all light copies (choice: each is a file, and is compared after every seal).
pub(crate) const LIGHT_BUCKETS_MAX: usize = 2048;
/// Public keys of this machine's users that are looked up in light copies (choice: each costs a bucket in each copy).
pub(crate) const LIGHT_OWN_KEYS_MAX: usize = 16;
/// The memory for the seats of all light copies (choice: three pages with 100,000 participants).
pub(crate) const LIGHT_SEATS_MEMORY_MAX: usize = 256 * MIB;
