//! Limits for upstream resolvers: retries, outages, their order, their extended errors, and their host names.

use std::time::Duration;

use super::{MISS_WAITING_MAX, SECURE_CONNECT};

/// How long a query is sent again (choice: just below the 10 s that glibc waits).
pub(crate) const UPSTREAM_QUERY_TIMEOUT: Duration = Duration::from_millis(9500);
/// The longest pause between two sends (choice: a person hardly notices that much after a gap).
pub(crate) const RETRY_PAUSE_MAX: Duration = Duration::from_secs(1);
/// How long a server that has never answered a query with EDNS may take, before it is also asked without (choice: resolvers answer
/// within a second).
pub(crate) const EDNS_TIMEOUT: Duration = Duration::from_secs(1);
/// Forwarded queries that may wait however low the limit of open files is (choice: a browser that restores its tabs asks for some
/// hundred names).
pub(crate) const FORWARD_WAITING_MIN: usize = 1024;
/// Sockets that one upstream may have however many upstreams there are (choice: a web page asks for fewer names).
pub(crate) const UPSTREAM_SOCKETS_MIN: usize = 128;
/// Further places among the waiting queries, which only page names and updates get (choice: all queries that may wait for missing pages).
pub(crate) const PAGE_QUERIES_RESERVED: usize = MISS_WAITING_MAX;
/// Queries that continue after their clients have an expired answer or an error, and refreshes (choice: as many as a burst of clients
/// leaves behind). Further queries end with their clients.
pub(crate) const FORWARD_BACKGROUND_MAX: usize = 2048;
/// How long a command that only checks or explains a name waits for upstreams (choice: a person waits for the output).
pub(crate) const FORWARD_CHECK_TIMEOUT: Duration = Duration::from_millis(3700);

/// Connections to one encrypted upstream (choice: 800 queries at a time, and each silent handshake gets at least 4.8 s).
pub(crate) const SECURE_CONNECTIONS_MAX: usize = 8;
/// The shortest silence after which another connection is opened (choice: Linux's TCP waits that long before it repairs a loss).
pub(crate) const CONNECTION_SILENCE_MIN: Duration = Duration::from_millis(200);
/// How long a query waits on a connection that answers other queries, before it is sent again (choice: longer than most slow names take).
pub(crate) const CONNECTION_RESEND_AFTER: Duration = Duration::from_secs(3);

/// How long an upstream has to send nothing before clients stop waiting for it (choice: longer than a tunnel, or a change of the access
/// point).
pub(crate) const LASTING_OUTAGE_AFTER: Duration = Duration::from_secs(30);
/// How long a client waits then (choice: most links answer in that time once they are back).
pub(crate) const LASTING_OUTAGE_WAIT: Duration = Duration::from_millis(400);
/// For how long clients get an expired answer at once, after one client has waited in vain (RFC 8767 section 5).
pub(crate) const STALE_RECHECK_AFTER: Duration = Duration::from_secs(30);
/// Different domains that must fail in a row before an upstream counts as down (choice: one web page can refer to two
/// domains whose own servers are gone).
pub(crate) const OUTAGE_DOMAINS_MIN: usize = 3;

/// How long a listed upstream has a query alone, before a spare gets it too (choice: resolvers answer within a second).
pub(crate) const SPARE_UPSTREAM_DELAY: Duration = Duration::from_secs(1);
/// Seconds for which a spare upstream's answer is cached (choice: the first upstream may block the name when it is back).
pub(crate) const SPARE_UPSTREAM_TTL_MAX: u32 = 60;

/// Extended errors of one upstream response that are passed on (choice: resolvers send one or two).
pub(crate) const UPSTREAM_ERRORS_MAX: usize = 3;

/// How long the last working address of an upstream is tried alone, before its host name is looked up again (choice: a
/// handshake on an ordinary link takes less).
pub(crate) const BOOTSTRAP_HEAD_START: Duration = Duration::from_millis(500);
/// Time for that lookup (choice: it leaves a slow link the time for the handshake).
pub(crate) const BOOTSTRAP_LOOKUP_TIMEOUT: Duration = Duration::from_millis(3500);
/// Time for that lookup and the connection (choice: just below [`SECURE_CONNECT`], so that the cause of a failure is reported).
pub(crate) const BOOTSTRAP_TIMEOUT: Duration =
    SECURE_CONNECT.saturating_sub(Duration::from_millis(100));
/// Resolvers that get the lookup (choice: glibc uses three, and a machine may have two networks).
pub(crate) const BOOTSTRAP_RESOLVERS_MAX: usize = 6;
/// Addresses of one response that are tried (choice: providers publish two of each family).
pub(crate) const BOOTSTRAP_ADDRESSES_PER_RESPONSE: usize = 2;
/// Addresses that are tried for one connection (choice: both families from two resolvers that disagree).
pub(crate) const BOOTSTRAP_ADDRESSES_MAX: usize = 8;
