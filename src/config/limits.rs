//! The limits and intervals of this crate, each with its unit and the source of its number (P5).

use djdns_base::limits::{KIB, MIB};

/// Bytes of the configuration, and of each system file that lists servers (choice: ten thousand
/// lines).
pub const CONFIG_BYTES_MAX: u64 = MIB as u64;
/// Bytes of the hosts file (choice: the largest blocklists have some five million lines).
pub(crate) const HOSTS_BYTES_MAX: u64 = 256 * MIB as u64;

/// Bytes of the file with the secret (choice: the longest in base64, and a few words).
pub(crate) const TSIG_FILE_BYTES_MAX: u64 = 4 * KIB as u64;
/// Secondaries that are notified of new seals (choice).
pub(crate) const NOTIFY_MIRRORS_MAX: usize = 64;

/// The space for content, unless the configuration says otherwise: 20 GiB (choice: two thousand songs).
pub const CONTENT_STORE_BYTES: u64 = 20 * 1024 * MIB as u64;

/// Octets of a file with trust anchors (choice: the root's two keys take one kilobyte).
pub(crate) const TRUST_ANCHOR_BYTES_MAX: u64 = 64 * 1024;

/// Faults of a hosts file that are listed one by one (choice: a file in another format has millions).
pub(crate) const HOSTS_FAULTS_LISTED: usize = 100;
