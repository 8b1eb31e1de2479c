//! Limits of DNSSEC validation.

use std::time::Duration;

/// Names whose keys, or whose lack of keys, are cached (choice: a household uses some hundred zones a day).
pub(crate) const DNSSEC_ZONES_MAX: usize = 4096;
/// Octets of the keys of one zone (choice: twice as much as six RSA keys of 4096 bits).
pub(crate) const DNSSEC_KEY_BYTES_MAX: usize = 8192;
/// Signatures of one record set that are tried (as in hickory, against CVE-2023-50387).
pub(crate) const DNSSEC_SIGNATURES_MAX: usize = 8;
/// NSEC and NSEC3 record sets of one zone that are verified for an answer (choice: a proof needs three, and an alias one more).
pub(crate) const DNSSEC_PROOFS_MAX: usize = 8;
/// Record sets of an answer that are verified (choice: Unbound follows 11 aliases, and ANY may have a dozen types).
pub(crate) const DNSSEC_SETS_MAX: usize = 32;
/// NSEC3 iterations above which a proof counts as unsigned (as in Unbound; RFC 9276 section 3.2).
pub(crate) const DNSSEC_ITERATIONS_MAX: u16 = 150;
/// Age from which the cached keys of a zone are fetched again for a signature by an unknown key (choice).
pub(crate) const DNSSEC_KEYS_REFETCH: Duration = Duration::from_secs(1);
/// Octets of a file with trust anchors (choice: the root's two keys take one kilobyte).
pub(crate) const TRUST_ANCHOR_BYTES_MAX: u64 = 64 * 1024;
