//! Limits of light copies (N12).

use std::time::Duration;

use djdns_base::limits::MIB;
use djdns_page::limits::BUCKET_BYTES_MAX;

/// Bytes of state above which a page that only a query wants becomes a light copy (choice: some 190,000 short names).
pub const LIGHT_COPY_THRESHOLD_BYTES: u64 = 16 * MIB as u64;
/// The estimated number of names at which a page is taken to be larger than that, before any of it is fetched (choice:
/// four times as many as fit. An estimate is rarely twice too high).
pub(crate) const LIGHT_COPY_THRESHOLD_NAMES: u64 = 750_000;
/// New buckets of one page that are fetched together (choice: with their limit, 32 MiB).
pub(crate) const LIGHT_FETCH_BUCKETS_MAX: usize = 16;
/// Stored buckets of one page that are compared together (choice: about one request for each level).
pub(crate) const LIGHT_COMPARE_BUCKETS_MAX: usize = 48;
/// Bytes of the upper levels that are kept for one page between fetches (choice: some 80 descents).
pub(crate) const LIGHT_UPPER_LEVELS_BYTES_MAX: usize = 2 * MIB;
/// The same with unfinished buckets, at the moment when a bucket is finished (choice: all new buckets at their limit).
pub(crate) const LIGHT_UNFINISHED_BYTES_MAX: usize =
    LIGHT_UPPER_LEVELS_BYTES_MAX + LIGHT_FETCH_BUCKETS_MAX * BUCKET_BYTES_MAX;
/// Names whose buckets queries wait for (choice: as many as may wait for pages).
pub const LIGHT_PENDING_NAMES_MAX: usize = 256;
/// How often peers are asked for their newest seal (choice: the default interval of seals).
pub(crate) const LIGHT_POLL_INTERVAL: Duration = Duration::from_secs(60);
/// Peers that are asked each time (choice: one peer alone could withhold seals).
pub(crate) const LIGHT_POLLED_PEERS: usize = 2;
/// For how long after a check of the seal a new bucket is requested without another check (choice: one query's fetches).
pub(crate) const LIGHT_SEAL_CHECK_VALIDITY: Duration = Duration::from_secs(3);
/// For how long buckets may lag behind the newest seal before answers are marked as stale (choice: many round trips).
pub(crate) const LIGHT_STALE_AFTER: Duration = Duration::from_secs(60);
/// Attestations are requested when the known attestations expire within this time (choice: hosts renew them after 6 h).
pub(crate) const LIGHT_ATTEST_RENEW_MARGIN: Duration = Duration::from_hours(12);
/// The pause after such a request (choice: the response may have a megabyte).
pub(crate) const LIGHT_ATTEST_PAUSE: Duration = Duration::from_secs(3600);
/// The age of a seal at which these seats are fetched (choice: two checks, so a page that seals every minute never pays).
pub(crate) const LIGHT_SEATS_FETCH_AGE: Duration = Duration::from_secs(120);
/// The pause before a participant's page is fetched whole again after a failure (choice: it is usually too large).
pub(crate) const LIGHT_FULL_FETCH_RETRY_DELAY: Duration = Duration::from_hours(24);
