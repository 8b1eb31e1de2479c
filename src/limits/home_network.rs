//! Limits of the queries to the network's own resolver, and of DNS64.

use std::time::Duration;

/// Timeout of one group of resolvers for a name of the home (choice: they are near, and three groups fit in the time of
/// one query).
pub(crate) const HOME_RESOLVER_TIMEOUT: Duration = Duration::from_millis(1200);
/// Consecutive queries without a response before `status` reports the network's resolver (choice: a program asks for up to
/// three types of one name).
pub(crate) const HOME_FAILURES_BEFORE_REPORT: u32 = 4;

/// NAT64 prefixes that are used (choice: networks have one or two).
pub(crate) const DNS64_PREFIXES_MAX: usize = 4;
/// The longest TTL of an address that DNS64 makes, in seconds (RFC 6147 section 5.1.7).
pub(crate) const DNS64_TTL_MAX: u32 = 600;
/// The shortest and longest time until a prefix is discovered again. Between them its TTL applies (choice).
pub(crate) const DNS64_REFRESH_MIN: Duration = Duration::from_secs(5);
pub(crate) const DNS64_REFRESH_MAX: Duration = Duration::from_secs(600);
/// The same after the resolvers have responded without a prefix (choice).
pub(crate) const DNS64_REFRESH_WITHOUT_PREFIX: Duration = Duration::from_secs(60);
