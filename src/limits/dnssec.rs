//! Limits of DNSSEC validation.

/// Octets of a file with trust anchors (choice: the root's two keys take one kilobyte).
pub(crate) const TRUST_ANCHOR_BYTES_MAX: u64 = 64 * 1024;
