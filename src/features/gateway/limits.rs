//! Limits of the web gateway (W2).

use std::time::Duration;

pub mod https;
pub(crate) mod origins;
pub(crate) mod passes;
pub(crate) mod public;

const KIB: usize = 1024;

/// Connections to the gateway (choice: twice as many as Chromium opens in all).
pub(crate) const WEB_CONNECTIONS_MAX: usize = 512;
/// Connections that wait in the kernel until the gateway accepts them (choice: a burst of all public connections fits).
pub(crate) const WEB_BACKLOG: i32 = public::PUBLIC_CONNECTIONS_MAX as i32;
/// The longest wait for the head of a request, also between the requests of a connection (choice).
pub(crate) const WEB_REQUEST_HEAD_TIMEOUT: Duration = Duration::from_secs(30);
/// The longest time for which a client may read nothing of a response (choice: nginx's `send_timeout`).
pub(crate) const WEB_STALL_TIMEOUT: Duration = Duration::from_secs(60);
/// The longest time for which the rest of a request is read and discarded after the last response (choice: nginx's
/// `lingering_time`).
pub(crate) const WEB_LINGER_TIME: Duration = Duration::from_secs(30);
/// How often the gateway checks that the visitor of a server is still there (choice: two checks and the sharing node's
/// `SERVICE_LINGER` take less than 30 s).
pub(crate) const WEB_VISITOR_CHECK_INTERVAL: Duration = Duration::from_secs(4);
/// Verified parts of files that are kept in memory (choice: the files of a large site, on a machine with 512 MB).
pub(crate) const WEB_CACHE_BYTES: usize = 64 * 1024 * KIB;
/// Longer responses are sent from their files (choice: about here, copying begins to cost more than opening a file).
pub(crate) const WEB_COPIED_BYTES_MAX: u64 = 128 * 1024;
/// Unsent bytes in the kernel at which a response waits (choice: with a longer queue, the kernel transmits during the reads of
/// a client on this machine, which makes that client slower).
pub(crate) const WEB_UNSENT_BYTES_MAX: u32 = 16 * 1024;
/// Visited hosts whose page is remembered (choice: the file stays below 1 MB).
pub(crate) const WEB_HOSTS_REMEMBERED_MAX: usize = 2048;
/// Browsers that are remembered for a host that another page has taken (choice: a machine has a few).
pub(crate) const WEB_BROWSERS_REMEMBERED_MAX: usize = 16;
/// Bytes of the `Set-Cookie` lines that expire shared cookies, in one response (choice: about 200 lines, which fit into a
/// browser's limit for headers).
pub(crate) const WEB_COOKIE_EXPIRY_BYTES_MAX: usize = 16 * KIB;
/// The same behind a reverse proxy (choice: nginx answers 502 to a head above 4 KiB, and the other headers need a part).
pub(crate) const WEB_PROXIED_EXPIRY_BYTES_MAX: usize = 2 * KIB;
/// The longest path for which shared cookies are expired (choice: a line stays short).
pub(crate) const WEB_COOKIE_PATH_BYTES_MAX: usize = 256;
