//! The limits and intervals of this crate, each with its unit and the source of its number (P5).
//!
//! The compiler checks relations that must hold between numbers.

use std::time::Duration;

use djdns_base::limits::KIB;

/// Bytes of a UDP answer over which TC is set (DNS flag day 2020; fits any IPv6 path).
pub const UDP_ANSWER_BYTES_MAX: u16 = 1232;
/// Open files of the process, if the hard limit allows as many (choice: thirty times what all
/// sockets together need).
pub const OPEN_FILES_MAX: u64 = 65_536;
/// Datagrams that are received and answered together (choice: more give no measurable gain, and the
/// first waits for the last).
pub const DNS_UDP_BATCH: usize = 64;
/// Bytes of a UDP message. A longer query is malformed, and a longer update is sent back to TCP (choice: the largest
/// payload size that clients commonly use, RFC 6891 section 6.2.5).
pub const DNS_UDP_QUERY_BYTES_MAX: usize = 4096;

/// Bytes of a line that is typed at a prompt (choice: sixteen times the line buffer of a terminal).
pub const PROMPT_BYTES_MAX: u64 = 64 * KIB as u64;

/// How long Windows may refuse an operation on a file that is in use (choice: a virus scanner needs milliseconds, or a
/// second for a large file, and other changes wait meanwhile).
pub(crate) const BUSY_FILE_TIMEOUT: Duration = Duration::from_secs(2);
/// The longest pause between two attempts during [`BUSY_FILE_TIMEOUT`] (choice: too short for a person to notice).
pub(crate) const BUSY_FILE_PAUSE_MAX: Duration = Duration::from_millis(50);

/// Worker threads of the shared runtime; one for each processor, if that is less (choice: a browser cannot keep more busy).
pub(crate) const SHARED_WORKERS_MAX: usize = 4;
/// Time after which an unused thread for blocking work ends (choice: sealing keeps its thread from one second to the next).
pub(crate) const BLOCKING_THREAD_KEEP_ALIVE: Duration = Duration::from_secs(2);

/// Interval at which the cache of multicast DNS is measured while it grows (choice).
pub const LAN_LOOK_INTERVAL: Duration = Duration::from_secs(2);

/// Time for a service to start or stop (choice: the start reads all pages, perhaps while a virus scanner does too).
pub const SERVICE_CHANGE_TIMEOUT: Duration = Duration::from_secs(120);
/// Timeout of a request to the port helper (choice: it only binds two sockets).
pub(crate) const HTTPS_HELPER_TIMEOUT: Duration = Duration::from_secs(5);

/// Time from a change of the interfaces until they are read (choice: addresses and routes arrive one
/// by one).
pub const INTERFACES_SETTLE_DELAY: Duration = Duration::from_millis(200);
