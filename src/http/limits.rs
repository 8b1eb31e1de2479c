//! The limits and intervals of this crate, each with its unit and the source of its number (P5).
//!
//! The compiler checks relations that must hold between numbers.

use std::time::Duration;

use djdns_base::limits::KIB;

/// Connections of the HTTP server at one time (choice: a monitoring program, a probe and a few
/// people).
pub const HTTP_CONNECTIONS_MAX: usize = 32;
/// Connections that wait in the kernel until the HTTP server takes them (choice: as the standard library).
pub(crate) const HTTP_BACKLOG: i32 = 128;
/// The longest time for a client to send the head of its request (choice).
pub const HTTP_HEAD_TIME: Duration = Duration::from_secs(5);
/// The longest life of a connection, until its answer is read (choice).
pub const HTTP_CONNECTION_TIME: Duration = Duration::from_secs(15);
/// Headers of one request (choice: browsers send about fifteen, and a proxy may send each cookie in its own).
pub const HTTP_HEADERS_MAX: usize = 256;
/// Bytes of the head of a request (choice: 32 KiB of cookies, which browsers send to every port of a host, and the rest).
pub const HTTP_REQUEST_BYTES_MAX: usize = 48 * KIB;
/// Bytes of the body of a request to the console (choice: a form with a long text).
pub const HTTP_BODY_BYTES_MAX: usize = 64 * KIB;
/// Pause after the system could not accept a connection (choice).
pub(crate) const HTTP_RETRY: Duration = Duration::from_millis(100);

/// Addresses of a server that are tried (choice).
pub(crate) const CONNECT_ADDRESSES_MAX: u32 = 8;
/// Delay before the next of them is tried (RFC 8305 section 5).
pub(crate) const CONNECT_NEXT_ADDRESS: Duration = Duration::from_millis(250);
/// The head start of a proxy (choice). A laptop keeps its setting where the proxy does not exist.
pub(crate) const PROXY_HEAD_START: Duration = Duration::from_secs(3);
