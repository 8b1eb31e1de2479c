//! Limits of dynamic updates and their credentials.

use std::time::Duration;

/// Updates that wait for the disk; the next gets SERVFAIL (choice: a fraction of a second of work).
pub(crate) const UPDATES_WAITING_MAX: usize = 1024;
/// Changed names after which further updates wait for the next write (choice: bounds the time under the node's lock).
pub(crate) const UPDATE_BATCH_NAMES_MAX: usize = 256;
/// Unsealed operations at which a name key's page is sealed early (choice: a seal of so many takes a tenth of a second).
pub(crate) const UPDATE_UNSEALED_TARGET: usize = 1024;
/// Unsealed operations at which updates wait for a seal (choice: bounds the time that the seal takes).
pub(crate) const UPDATE_UNSEALED_MAX: usize = 16 * UPDATE_UNSEALED_TARGET;
/// How far ahead of the clock an early seal may be dated (choice: half of what other nodes accept, S4).
pub(crate) const UPDATE_SEAL_LEAD_MAX: Duration = Duration::from_secs(300);
/// Seconds that an update waits for a seal before it fails (choice: clients retry after 3 to 10 s).
pub(crate) const UPDATE_SEAL_WAIT_SECONDS_MAX: u32 = 3;
/// Credentials of one node (choice: a few for each claimed name).
pub(crate) const CREDENTIALS_MAX: usize = 1024;
/// Record types that one credential lists (choice: more than have a mnemonic).
pub(crate) const CREDENTIAL_TYPES_MAX: usize = 64;
/// Bytes of a credential's secret (choice: 32 characters in base64, which fit the forms of routers. dnsperf 2.10 refuses
/// base64 without padding, so not 24).
pub(crate) const CREDENTIAL_SECRET_BYTES: usize = 23;
/// Host names in one dyndns2 request (the protocol's limit).
pub(crate) const DYNDNS_HOSTS_MAX: usize = 20;
/// Addresses in one dyndns2 request (choice: routers send two).
pub(crate) const DYNDNS_ADDRESSES_MAX: usize = 16;
/// TTL of the addresses that dyndns2 sets, in seconds (choice: as dynamic DNS providers).
pub(crate) const DYNDNS_TTL: u32 = 60;
/// How much older than its credential's newest update an update may be (choice: parallel requests overtake each other,
/// and nsupdate retransmits for nine seconds. RFC 8945 section 5.2.3 allows no difference).
pub(crate) const UPDATE_REORDERING_WINDOW: Duration = Duration::from_secs(10);
/// How long a repeated UDP update gets the first response again (choice: longer than clients retry).
pub(crate) const UPDATE_RETRANSMISSION_WINDOW: Duration = Duration::from_secs(30);
/// Signatures that are remembered against replays, for all credentials together (choice: more than the updates of a
/// second, in a few megabytes).
pub(crate) const UPDATE_SIGNATURES_MAX: usize = 32_768;
/// Credentials that have sent an update in the last ten minutes (choice: 64 KiB on disk).
pub(crate) const UPDATE_KEYS_MAX: usize = 4096;
/// For how long after the start an update waits for a peer, on a node that may be behind (choice: clients wait five seconds).
pub(crate) const UPDATE_STARTUP_PEER_TIMEOUT: Duration = Duration::from_secs(3);
