//! The limits and intervals of this crate, each with its unit and the source of its number (P5).

use std::time::Duration;

use djdns_page::limits::OPEN_OPERATIONS_MAX;

/// Bytes of the operation ids that `vote` reads from standard input: all open operations, with as much white space.
pub(crate) const VOTE_INPUT_BYTES_MAX: u64 = OPEN_OPERATIONS_MAX as u64 * 128;

/// How long a form of the console may take (choice: a slow disk stores the largest upload).
pub(crate) const CONSOLE_REQUEST_TIME: Duration = Duration::from_secs(900);
/// How long after the last look `djdns open` ends (choice: a long break).
pub(crate) const CONSOLE_IDLE: Duration = Duration::from_secs(1800);

/// Queries that `djdns queries` shows by default (choice: a screen), and rows in each list of its `--top`.
pub(crate) const QUERIES_SHOWN: usize = 50;
pub(crate) const TOP_QUERIES_SHOWN: usize = 10;
/// The pause between two reads of a follower of the query log (choice: too short to notice, or for the log to overflow).
pub(crate) const QUERIES_FOLLOW_PAUSE: Duration = Duration::from_millis(100);
/// The pause between its attempts to reach a daemon that has stopped (choice).
pub(crate) const QUERIES_RECONNECT_PAUSE: Duration = Duration::from_secs(1);
