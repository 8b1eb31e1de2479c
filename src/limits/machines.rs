//! Limits for machines as they are: stalled logs, large hosts files, and upstreams with HTTP/1.1.

use std::time::Duration;

use djdns_base::limits::MIB;

/// Bytes that wait for a stream that is not read, such as standard error (choice: some 30,000 lines of the query log).
pub(crate) const OUTPUT_QUEUE_BYTES_MAX: usize = 4 * MIB;
/// How long an ending daemon waits for such a stream (choice: a working reader needs milliseconds).
pub(crate) const OUTPUT_FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// A larger hosts file is read while pages are answered (choice: reading takes a few hundredths of a second up to here).
pub(crate) const HOSTS_BLOCKING_READ_BYTES_MAX: u64 = MIB as u64;
/// Faults of a hosts file that are listed one by one (choice: a file in another format has millions).
pub(crate) const HOSTS_FAULTS_LISTED: usize = 100;
