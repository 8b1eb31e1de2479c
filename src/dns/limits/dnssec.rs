//! Limits of DNSSEC validation.

use std::time::Duration;

/// Names whose keys, or whose lack of keys, are cached (choice: a household uses some hundred zones a day).
pub(crate) const DNSSEC_ZONES_MAX: usize = 4096;
/// Octets of the keys of one zone (choice: twice as much as six RSA keys of 4096 bits).
pub(crate) const DNSSEC_KEY_BYTES_MAX: usize = 8192;
/// Keys of one zone, and its DS records (choice: a rollover between two providers needs eight).
pub(crate) const DNSSEC_KEYS_MAX: usize = 32;
/// Keys with the tag of a signature that are tried (as in hickory, against CVE-2023-50387).
pub(crate) const DNSSEC_TAG_COLLISIONS_MAX: usize = 2;
/// Octets of the shortest RSA modulus that ring verifies: 1024 bits.
pub(crate) const DNSSEC_RSA_BYTES_MIN: usize = 128;
/// The fewest and most seconds by which the dates of a signature may miss the clock (as in Unbound: an hour and a day).
pub(crate) const DNSSEC_SKEW_MIN: i64 = 3600;
pub(crate) const DNSSEC_SKEW_MAX: i64 = 24 * 3600;
/// Labels of one name whose keys are asked for at once (choice: only reverse names are deeper).
pub(crate) const DNSSEC_PARALLEL_LABELS_MAX: usize = 8;
/// Record sets of one answer whose chains are fetched at once (choice: three aliases and an address. Their 64 queries at most
/// fit into one encrypted connection).
pub(crate) const DNSSEC_PARALLEL_CHAINS_MAX: usize = 4;
/// How long a validation continues after its client's timeout (choice: six more round trips on a link that takes 2 s for each).
pub(crate) const DNSSEC_BACKGROUND_TIMEOUT: Duration = Duration::from_secs(12);
/// Validations that continue so at a time (choice: a browser that restores its tabs asks for some hundred names).
pub(crate) const DNSSEC_BACKGROUND_MAX: usize = 256;
/// Signatures of one record set that are tried (as in hickory, against CVE-2023-50387).
pub(crate) const DNSSEC_SIGNATURES_MAX: usize = 8;
/// NSEC and NSEC3 record sets of one zone that are verified for an answer (choice: a proof needs three, and an alias one more).
pub(crate) const DNSSEC_PROOFS_MAX: usize = 8;
/// Record sets of an answer that are verified (choice: Unbound follows 11 aliases, and ANY may have a dozen types).
pub(crate) const DNSSEC_SETS_MAX: usize = 32;
/// NSEC3 iterations above which a proof counts as unsigned (as in Unbound; RFC 9276 section 3.2).
pub(crate) const DNSSEC_ITERATIONS_MAX: u16 = 150;
/// Age from which the cached keys of a zone are fetched again for a signature by an unknown key (choice).
pub(crate) const DNSSEC_KEYS_REFETCH_AGE: Duration = Duration::from_secs(1);
/// Checks of a signature for one question (choice: a reverse name of IPv6 can take 140 with an empty cache).
pub(crate) const DNSSEC_SIGNATURE_CHECKS_MAX: usize = 192;
/// Rounds of an NSEC3 hash, and records of a signed set, that count as one more check (choice: about as much processor time).
pub(crate) const DNSSEC_HASHES_PER_CHECK: usize = 1000;
pub(crate) const DNSSEC_RECORDS_PER_CHECK: usize = 128;
