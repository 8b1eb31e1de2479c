//! Limits of web names, and of the gateway's connections to services and origins (W5).

use std::time::Duration;

use djdns_base::limits::KIB;

/// Seconds that an answer with the gateway's address may be cached (choice: `system https --off` takes effect soon).
pub(crate) const GATEWAY_ANSWER_TTL: u32 = 10;

/// Addresses of an origin that are tried (choice: four of each family).
pub(crate) const ORIGIN_ADDRESSES_MAX: usize = 8;
/// Time after which the next address of an origin is tried too (RFC 8305 section 5).
pub(crate) const ORIGIN_ATTEMPT_DELAY: Duration = Duration::from_millis(250);
/// Time for connecting to an origin, with the TLS handshake (choice: three lost packets in a row).
pub(crate) const ORIGIN_CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Time from the end of a request to the head of its response (Firefox's limit; long polls are shorter).
pub(crate) const PROXY_RESPONSE_TIMEOUT: Duration = Duration::from_secs(300);
/// Idle connections to servers that one connection of a visitor keeps (choice: as many as a browser with HTTP/1.1).
pub(crate) const PROXY_IDLE_CONNECTIONS_MAX: usize = 6;
/// Requests of one connection that are sent to a server together (choice: a small device survives that).
pub(crate) const PROXY_BURST_MAX: usize = 16;
/// Time after which a request without a response no longer counts as part of a burst (choice: long polls block nothing).
pub(crate) const PROXY_BURST_WINDOW: Duration = Duration::from_millis(500);
/// How long a response waits for the list of a service's allowed origins (choice: it was requested first, and is short).
pub(crate) const PROXY_ORIGINS_TIMEOUT: Duration = Duration::from_millis(500);
/// Bytes buffered for each direction of a WebSocket (choice: four TLS records).
pub(crate) const PROXY_TUNNEL_BUFFER_BYTES: usize = 64 * KIB;
