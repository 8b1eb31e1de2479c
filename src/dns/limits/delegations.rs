//! Limits for names below NS delegations. They bound what one query can cost this machine and other servers (NXNS).

use std::time::Duration;

/// The longest time for all steps below a page's delegation (choice: less than the 5 s after which a stub resolver asks again).
pub const DELEGATION_TOTAL_TIMEOUT: Duration = Duration::from_secs(4);
/// The longest time for one query to the servers of a zone (choice: just below that deadline, so that their errors are reported).
pub(crate) const DELEGATED_QUERY_TIMEOUT: Duration = Duration::from_millis(3600);
/// Sends of one query to one delegated server (RFC 9520 section 3.1).
pub(crate) const DELEGATED_SENDS_MAX: u32 = 3;
/// Name servers of one zone that are used (choice: the largest public zones have 13).
pub(crate) const ZONE_SERVERS_MAX: usize = 20;
/// Addresses of one zone's servers that are used, and the attempts that they share (choice: two for each of 13 servers).
pub(crate) const ZONE_ADDRESSES_MAX: usize = 32;
/// Addresses of one name server that are used, in each family (choice: it must leave room for other servers).
pub(crate) const SERVER_ADDRESSES_MAX: usize = 8;
/// Sets of name servers whose round trips and failures are remembered (choice: most of a large registry, in 2 MB).
pub(crate) const ZONE_SERVER_SETS_MAX: usize = 2048;
/// Referrals that are followed below a page's delegation (choice: reverse zones, the deepest, have three or four).
pub(crate) const REFERRALS_MAX: usize = 10;
/// Zones that wait for the address of a name server in the next zone (choice: real chains have two or three).
pub(crate) const SERVER_LOOKUP_DEPTH_MAX: usize = 6;
/// Lookups of name servers' addresses for one client's query (choice: both families of a dozen names).
pub(crate) const SERVER_LOOKUPS_MAX: usize = 24;
/// Queries to delegated servers for one client's query (choice: two zones may use all their attempts).
pub(crate) const DELEGATED_QUERIES_MAX: usize = 2 * ZONE_ADDRESSES_MAX;
/// Time without an answer until one more name server is looked up (choice: 13 of them within the query's deadline).
pub(crate) const SERVER_LOOKUP_DELAY: Duration = Duration::from_millis(250);
