//! The limits that the gateway and services share.

use std::time::Duration;

use djdns_base::limits::KIB;

/// The read buffer of a connection, and so the size of a request's head (choice: long cookies fit, and uploads are quick).
pub const WEB_BUFFER_BYTES: usize = 128 * KIB;

/// Silence after which TCP checks that an origin is still there (Chromium's interval).
pub const ORIGIN_KEEPALIVE: Duration = Duration::from_secs(45);
