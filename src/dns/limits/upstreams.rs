//! Limits for upstream resolvers: retries, outages, their order, their extended errors, and their host names.

use std::time::Duration;

use super::{MISS_WAITING_MAX, SECURE_CONNECT};

/// How long a query is sent again (choice: just below the 10 s that glibc waits).
pub const UPSTREAM_QUERY_TIMEOUT: Duration = Duration::from_millis(9500);
/// The longest pause between two sends (choice: a person hardly notices that much after a gap).
pub(crate) const RETRY_PAUSE_MAX: Duration = Duration::from_secs(1);
/// How long a server that has never answered a query with EDNS may take, before it is also asked without (choice: resolvers answer
/// within a second).
pub(crate) const EDNS_TIMEOUT: Duration = Duration::from_secs(1);
/// Forwarded queries that may wait however low the limit of open files is (choice: a browser that restores its tabs asks for some
/// hundred names).
pub const FORWARD_WAITING_MIN: usize = 1024;
/// Sockets that one upstream may have however many upstreams there are (choice: a web page asks for fewer names).
pub(crate) const UPSTREAM_SOCKETS_MIN: usize = 128;
/// Further places among the waiting queries, which only page names and updates get (choice: all queries that may wait for missing pages).
pub const PAGE_QUERIES_RESERVED: usize = MISS_WAITING_MAX;
/// Queries that continue after their clients have an expired answer or an error, and refreshes (choice: as many as a burst of clients
/// leaves behind). Further queries end with their clients.
pub(crate) const FORWARD_BACKGROUND_MAX: usize = 2048;
/// How long a command that only checks or explains a name waits for upstreams (choice: a person waits for the output).
pub(crate) const FORWARD_CHECK_TIMEOUT: Duration = Duration::from_millis(3700);

/// How long glibc waits before it sends a query again (resolv.conf(5)).
pub(crate) const STUB_RESEND_AFTER: Duration = Duration::from_secs(5);
/// How long dnsmasq surely merges the copies of a query, less a margin: it compares whole seconds, and allows a difference of one.
pub(crate) const RESEND_MERGE_TIME: Duration = Duration::from_millis(950);
/// When a nearby upstream gets the last copy of a query that it still merges (choice: a late timer does no harm).
pub(crate) const LAST_EARLY_SEND_AFTER: Duration = Duration::from_millis(800);
/// When such an upstream gets a ping, if it is silent (choice: two pings fit before that copy).
pub(crate) const FIRST_PING_AFTER: Duration = Duration::from_millis(400);
pub(crate) const PING_INTERVAL: Duration = Duration::from_millis(200);
/// Ids that one query to a nearby upstream may have (choice: the first second has up to seven sends).
pub(crate) const QUERY_IDS_MAX: usize = 8;
/// Sends of one query without longer pauses, on a link with heavy loss (choice: if it loses half, one query in 4,000 needs more).
pub(crate) const QUICK_SENDS_MAX: usize = 12;
/// Open queries up to which a lossy link gets quick resends (choice: a burst loses datagrams because the upstream is full).
pub(crate) const QUICK_RESEND_QUERIES_MAX: usize = 16;
/// TCP connections for the queries that a filter leaves unanswered (choice: dnsmasq has 20 places, and Unbound ten).
pub(crate) const ADDED_TCP_CONNECTIONS_MAX: usize = 4;
/// How long a server is asked in a simpler way after it has failed at the usual one (RFC 6891 section 6.2.2: a brief period).
pub(crate) const SERVER_QUIRK_MEMORY: Duration = Duration::from_secs(600);

/// Older open queries at which a refusal means that the upstream is full (choice: dnsmasq has 150 places, also for other clients).
pub(crate) const OVERLOAD_OPEN_QUERIES_MIN: usize = 32;
/// How often a query looks whether a busy upstream has room (choice).
pub(crate) const OVERLOAD_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// The pause before the next try of a refused query (choice: the burst of another client, or a restart, may be over).
pub(crate) const REFUSAL_PAUSE: Duration = Duration::from_millis(250);
/// Refusals in a row that show a ban (choice: more than the two tries of one query).
pub(crate) const BAN_REFUSALS_MIN: u32 = 3;
/// How long a refusal is cached (RFC 9520 section 3.2: at least a second).
pub(crate) const REFUSAL_TTL: Duration = Duration::from_secs(1);
/// The longest pause that an upstream over HTTPS can ask for (RFC 9520 section 3.2: five minutes).
pub(crate) const UPSTREAM_PAUSE_MAX: Duration = Duration::from_secs(300);

/// Connections to one encrypted upstream, with those in their handshake (choice: each silent handshake gets at least 4.8 s).
pub(crate) const SECURE_CONNECTIONS_MAX: usize = 8;
/// Those of them that are established (choice: 400 queries at a time, in fewer than half of Unbound's ten places).
pub(crate) const SECURE_ESTABLISHED_MAX: usize = 4;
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

/// How long a question waits for an equal one at a rule's server, before a probe looks for a circle (choice: a router answers the names
/// that it knows sooner, also after a loss).
pub(crate) const CIRCLE_CHECK_AFTER: Duration = Duration::from_millis(200);
/// How long the result of that probe counts (choice: a query gets one probe, whatever its resends).
pub(crate) const CIRCLE_CHECK_LIFETIME: Duration = UPSTREAM_QUERY_TIMEOUT;
/// Such probes that are remembered (choice: the reverse lookups of a home network's 254 addresses).
pub(crate) const CIRCLE_CHECKS_MAX: usize = 256;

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
