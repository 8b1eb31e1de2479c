//! Limits for machines as they are: stalled logs, large hosts files, and upstreams with HTTP/1.1.

use std::time::Duration;

use super::MIB;

/// Bytes that wait for a stream that is not read, such as standard error (choice: some 30,000 lines of the query log).
pub(crate) const OUTPUT_QUEUE_BYTES_MAX: usize = 4 * MIB;
/// How long an ending daemon waits for such a stream (choice: a working reader needs milliseconds).
pub(crate) const OUTPUT_FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// A larger hosts file is read while pages are answered (choice: reading takes a few hundredths of a second up to here).
pub(crate) const HOSTS_BLOCKING_READ_BYTES_MAX: u64 = MIB as u64;
/// How long a query waits for that file (choice: a stub resolver retries after 5 s).
pub(crate) const HOSTS_LOAD_TIMEOUT: Duration = Duration::from_secs(3);
/// Interval at which such a query checks whether the file is loaded (choice).
pub(crate) const HOSTS_POLL_INTERVAL: Duration = Duration::from_millis(25);
/// Faults of a hosts file that are listed one by one (choice: a file in another format has millions).
pub(crate) const HOSTS_FAULTS_LISTED: usize = 100;
/// Addresses of one name in the hosts file or `[overrides]` (choice: more than fit into a UDP response).
pub(crate) const OVERRIDE_ADDRESSES_MAX: usize = 256;
/// Host names of one address in reverse lookups (choice: blocklists give one address to millions of names).
pub(crate) const OVERRIDE_REVERSE_NAMES_MAX: usize = 10;

/// Connections to an upstream with HTTP/1.1, which carries one query at a time (choice).
pub(crate) const SECURE_HTTP1_CONNECTIONS_MAX: usize = 16;
/// Seconds for which a time server's address is cached if the certificate's dates were not checked (choice).
pub(crate) const TIME_SERVER_TTL_MAX: u32 = 60;
/// A wall clock that goes back by more than this was wrong, and timers set by it end (choice: NTP corrects less).
pub(crate) const CLOCK_SET_BACK_MIN: Duration = Duration::from_secs(3600);
