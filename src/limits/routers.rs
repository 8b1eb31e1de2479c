//! Limits of port mapping and of this node's own addresses (D7).

use std::time::Duration;

/// The longest pause after the host name of `public-address` could not be resolved (choice).
pub(crate) const PUBLIC_ADDRESS_RETRY_DELAY_MAX: Duration = Duration::from_secs(30);
