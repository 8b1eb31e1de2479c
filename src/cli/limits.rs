//! The limits and intervals of this crate, each with its unit and the source of its number (P5).

use std::time::Duration;

use djdns_page::limits::OPEN_OPERATIONS_MAX;

/// Bytes of the operation ids that `vote` reads from standard input: all open operations, with as much white space.
pub(crate) const VOTE_INPUT_BYTES_MAX: u64 = OPEN_OPERATIONS_MAX as u64 * 128;

/// How long a form of the console may take (choice: a slow disk stores the largest upload).
pub(crate) const CONSOLE_REQUEST_TIME: Duration = Duration::from_secs(900);
/// How long after the last look `djdns open` ends (choice: a long break).
pub(crate) const CONSOLE_IDLE: Duration = Duration::from_secs(1800);
