//! Limits of the certificates and listeners of `djdns system https` (W3).

use std::time::Duration;

const HOUR: u64 = 3600;
const DAY: u64 = 24 * HOUR;

/// Validity of a root and its intermediate (choice: longer than most machines live, because renewing needs root).
pub(crate) const HTTPS_ROOT_LIFETIME: Duration = Duration::from_secs(3650 * DAY);
/// Time before a root expires in which `status` warns and `system https` replaces it (choice).
pub(crate) const HTTPS_ROOT_RENEWAL_WINDOW: Duration = Duration::from_secs(60 * DAY);
/// Validity of a leaf. It is replaced after half of this time (choice: a leaf costs one signature).
pub(crate) const HTTPS_LEAF_LIFETIME: Duration = Duration::from_secs(DAY);
/// How far a leaf is backdated (choice: the clock is corrected in smaller steps).
pub(crate) const HTTPS_LEAF_BACKDATING: Duration = Duration::from_secs(HOUR);
/// How far a root is backdated (choice: a clock that was set to the wrong time zone).
pub(crate) const HTTPS_ROOT_BACKDATING: Duration = Duration::from_secs(DAY);
/// Cached leaves of one label (choice: a wildcard has unlimited names, and a leaf takes about 2 KiB).
pub(crate) const HTTPS_LEAVES_MAX: usize = 256;
/// Enabled labels of one machine (choice: a person is in a few clubs).
pub const HTTPS_LABELS_MAX: usize = 64;
/// Concurrent TLS handshakes (choice: a browser opens six connections to a name).
pub(crate) const HTTPS_HANDSHAKES_MAX: usize = 256;
/// Timeout of a TLS handshake (choice: the client is on this machine).
pub(crate) const HTTPS_HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause after a failed accept (choice: without a free file descriptor the loop would spin).
pub(crate) const HTTPS_ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);
/// How often a daemon that started without the gateway's address looks for it (choice: a look costs one system call).
pub(crate) const HTTPS_ADDRESS_POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Timeout of the connection that checks the gateway's ports (choice: without a firewall the kernel answers at once).
pub(crate) const HTTPS_PROBE_TIMEOUT: Duration = Duration::from_millis(300);

/// Open streams of one HTTP/2 connection (RFC 9113 section 6.5.2 recommends no fewer).
pub(crate) const HTTP2_STREAMS_MAX: u32 = 100;
/// Open streams of all HTTP/2 connections (choice: each may hold a connection to a server, or a part of a file).
pub(crate) const HTTP2_ALL_STREAMS_MAX: usize = 1024;
/// Unread bytes of one upload (choice: the client is on this machine).
pub(crate) const HTTP2_STREAM_WINDOW_BYTES: u32 = 256 * 1024;
/// Unread bytes of all uploads of a connection (choice: fifteen stalled uploads block no other).
pub(crate) const HTTP2_CONNECTION_WINDOW_BYTES: u32 = 16 * HTTP2_STREAM_WINDOW_BYTES;
/// Bytes of frames that are encrypted and sent together (choice: seven frames, which stay in the processor's cache).
pub(crate) const HTTP2_BATCH_BYTES: usize = 128 * 1024;
/// The head that the protocol accepts (choice: more than a browser's longest URL and all its cookies). A longer head gets
/// h2's own response, which has no content security policy. The gateway refuses much shorter heads with an error page.
pub(crate) const HTTP2_HEAD_BYTES_MAX: u32 = 4 * 1024 * 1024;
