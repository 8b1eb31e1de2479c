//! The limits and intervals of this crate, each with its unit and the source of its number (P5).
//!
//! The compiler checks relations that must hold between numbers.

use std::time::Duration;

use djdns_base::limits::{KIB, MIB};

mod delegations;
mod dnssec;
mod upstreams;

pub(crate) use self::dnssec::*;
pub use self::{delegations::*, upstreams::*};

/// Bytes of a UDP answer to a query without EDNS (RFC 1035 section 4.2.1).
pub(crate) const UDP_ANSWER_BYTES_PLAIN: u16 = 512;
/// CNAMEs that one answer follows (as Unbound's max-query-restarts, 11; guess in between).
pub const CNAME_CHAIN_MAX: usize = 10;
/// TTL of names in the configuration and the hosts file, in seconds (choice: a file may change at any time).
pub const OWN_NAME_TTL: u32 = 10;
/// The longest an answer from a page that is not fresh may be cached (RFC 8767 section 5).
pub(crate) const STALE_TTL: Duration = Duration::from_secs(30);
/// Queries that the query log keeps (choice: a few days of a household, in about 7 MB).
pub const QUERY_LOG_QUERIES_MAX: u64 = 100_000;
/// Queries in one chunk of the query log (choice: a chunk, and the list of all chunks, are copied in microseconds).
pub(crate) const QUERY_LOG_CHUNK_QUERIES: usize = 512;
/// Bytes of the text in one extended DNS error (choice: a sentence and a name).
pub(crate) const EDE_TEXT_BYTES_MAX: usize = 200;
/// Record sets in the additional section of one answer, with addresses of its targets (choice).
pub(crate) const ADDITIONAL_SETS_MAX: usize = 32;
/// The longest time from a forwarded query to its answer: a stub resolver asks twice, and waits 5 s each time
/// (resolv.conf(5)).
pub const FORWARD_DEADLINE: Duration = Duration::from_secs(10);
/// The part of that time reserved for writing and sending the answer (choice).
pub(crate) const FORWARD_FAREWELL: Duration = Duration::from_millis(200);
/// How long a client waits for a new answer when a stale one is cached (RFC 8767 section 5).
pub(crate) const FORWARD_STALE_AFTER: Duration = Duration::from_millis(1800);
/// How long an expired answer may still be used when no upstream answers (RFC 8767 section 5: one
/// to three days).
pub(crate) const FORWARD_STALE_MAX: Duration = Duration::from_hours(3 * 24);
/// Seconds that a stale answer may be cached (RFC 8767 section 4).
pub(crate) const FORWARD_STALE_TTL: u32 = 30;
/// The longest an answer is cached (RFC 8767 section 4: a week at most; choice: a day).
pub(crate) const FORWARD_TTL_MAX: Duration = Duration::from_hours(24);
/// The longest a negative answer is cached (RFC 2308 section 5: one to three hours).
pub(crate) const FORWARD_NEGATIVE_TTL_MAX: Duration = Duration::from_hours(3);
/// How long a query that got only error responses is not forwarded again (RFC 9520 section 3.2: one
/// second to five minutes).
pub(crate) const FORWARD_FAILURE_TTL: Duration = Duration::from_secs(5);
/// Failed queries that are remembered (choice).
pub(crate) const FORWARD_FAILURES_MAX: usize = 10_000;
/// Approximate size of the cache of answers, in bytes (choice).
pub(crate) const FORWARD_CACHE_BYTES: usize = 64 * MIB;
/// The shortest and longest wait for the fastest upstream before another is asked as well (choice). They are also the shortest pause
/// before a resend, and the pause of a server that has not answered yet.
pub(crate) const FORWARD_HEDGE_MIN: Duration = Duration::from_millis(50);
pub(crate) const FORWARD_HEDGE_MAX: Duration = Duration::from_millis(400);
/// How long a query waits for an upstream that sends nothing at all, before that counts as a failure (choice: resolvers answer within
/// a second, even when they have to look up the name). A slow link gets longer, and a later answer is still used.
pub(crate) const FORWARD_ATTEMPT: Duration = Duration::from_millis(1500);
/// Answers of other upstreams after which an upstream is asked first for once, to measure it again
/// (choice: one query in fifty waits a little longer, if it is still slow).
pub(crate) const FORWARD_UNMEASURED_MAX: u32 = 50;
/// Consecutive failures of an upstream before users are warned (choice: one failed query, which counts
/// twice).
pub const FORWARD_FAILURES_TOLD: u32 = 2;
/// Consecutive failures of every upstream after which names outside the pages count as unavailable
/// (choice: three queries, which count twice each). Failures of only one or two domains stay below it.
pub const FORWARD_FAILURES_OUTAGE: u32 = 6;
/// Pause after a failure of an upstream, times its consecutive failures (choice).
pub(crate) const FORWARD_REST: Duration = Duration::from_secs(2);
/// Questions that go out by one port, one after the other (choice: the cost of a socket is shared by enough of them).
pub(crate) const FORWARD_PORT_QUESTIONS_MAX: u32 = 16;
/// How long a port is used (choice: finding it from outside takes longer).
pub(crate) const FORWARD_PORT_TIME: Duration = Duration::from_secs(1);
/// Idle sockets that are kept for each upstream (choice: more questions than that are rarely open).
pub(crate) const FORWARD_PORTS_KEPT: usize = 64;
/// Pause between the copies of queries that find out whether a replaced upstream is back (choice: a person who has just restarted it
/// hardly notices).
pub(crate) const FORWARD_PROBE_EVERY: Duration = Duration::from_secs(1);
/// Datagrams that do not match a query before it is repeated over TCP (choice): so many mean that
/// an attacker is guessing.
pub(crate) const FORWARD_MISMATCHES_MAX: usize = 8;
/// Queries that are sent at a time on one connection to an upstream by TLS or HTTPS (RFC 9113 section 6.5.2: at
/// least 100 streams).
pub(crate) const SECURE_WAITING_MAX: usize = 100;
/// Unanswered queries that are remembered on one TLS connection, to recognise a late answer
/// (choice: ten times as many as can wait).
pub(crate) const SECURE_GIVEN_UP_MAX: usize = 1000;
/// The longest time to open a connection to such an upstream (choice: less than
/// [`FORWARD_DEADLINE`], so that waiting queries can still be answered).
pub const SECURE_CONNECT: Duration = Duration::from_secs(9);
/// How long such a connection stays open unused (choice: public resolvers close after 10 s to 60
/// s).
pub(crate) const SECURE_IDLE: Duration = Duration::from_secs(30);
/// Queries over TLS or HTTPS are padded to a multiple of this many octets (RFC 8467 section 4.1).
pub(crate) const SECURE_PADDING_BYTES: usize = 128;
/// Bytes of the headers of one HTTP response (choice: a dozen short lines).
pub(crate) const SECURE_HEADERS_BYTES_MAX: u32 = 16 * 1024;
/// Forwarded queries of clients that wait at a time, over all UDP sockets, and as many over all of
/// TCP, so that neither delays the other (choice: twice the 2,000 queries of a thousand names at once).
pub const FORWARD_WAITING_MAX: usize = 4096;
/// How long a TCP client may stay silent (RFC 7766 section 6.2.3: in the order of seconds).
pub const DNS_TCP_IDLE: Duration = Duration::from_secs(10);
/// The longest time for a message over TCP to arrive, and for a client to read its answer (choice:
/// a second, and slow lines).
pub const DNS_TCP_MESSAGE: Duration = Duration::from_secs(5);
/// TCP connections at a time, over all sockets (choice: about ten per program of a busy machine);
/// half of the process's open files, if that is less.
pub const DNS_TCP_CONNECTIONS_MAX: usize = 1024;
/// Forwarded queries in flight on one TCP connection; beyond them the answer is SERVFAIL (choice: a
/// whole house behind one forwarder).
pub const DNS_TCP_IN_FLIGHT_MAX: usize = 128;
/// Bytes of unread answers on a TCP connection beyond which no more of its queries are read
/// (choice: one of the longest answers; the system buffers more of them).
pub(crate) const DNS_TCP_UNREAD_BYTES: usize = 64 * KIB;
/// The longest handshake of TLS or QUIC (choice: as long as a message).
pub(crate) const DNS_TLS_HANDSHAKE: Duration = Duration::from_secs(5);
/// Handshakes at a time, over all encrypted sockets; one more ends the oldest (choice: on a slow
/// processor some 50 ms of work).
pub const DNS_TLS_HANDSHAKES_MAX: usize = 64;
/// Queries in flight on one connection of DoH or DoQ; further ones wait (RFC 9113 section 6.5.2: no
/// fewer than 100).
pub(crate) const DNS_STREAMS_MAX: u32 = 100;
/// Bytes of a query by DoH or DoQ (choice: three times the longest with a name, a cookie and space for extensions).
pub const DNS_STREAM_QUERY_BYTES_MAX: usize = 2048;
/// Bytes of a refused DoH request that are read and discarded, so that its client can read the
/// reason (choice: the size of requests sent by mistake).
pub(crate) const DNS_HTTP_REFUSED_BYTES_MAX: usize = MIB;
/// Answers of one DoQ connection that wait to be sent; later ones are not produced yet (choice:
/// with the longest 256 KiB).
pub(crate) const DNS_QUIC_TURNS: usize = 4;
/// The same for DoH: one, so that each is sent whole before the next (choice: otherwise h2 sends a
/// frame of each in turn, which some clients cannot reassemble, dnsperf 2.10 among them).
pub(crate) const DNS_HTTP_TURNS: usize = 1;
/// Bytes of DoQ answers that the client has not acknowledged (choice: as many).
pub(crate) const DNS_QUIC_UNREAD_BYTES: u64 = 256 * KIB as u64;
/// Silence after which a QUIC connection is dropped (choice: twice as long as a client may stay
/// silent, which closes it with a reason).
pub(crate) const DNS_QUIC_IDLE: Duration = Duration::from_secs(20);
/// Answers by DoT, DoH and DoQ are padded to a multiple of this many octets, if the query is padded
/// (RFC 8467 section 4.1).
pub(crate) const DNS_PADDING_BLOCK: usize = 468;
/// The longest wait for queries in flight when the program ends (choice: most upstreams answer
/// within it, and a restart waits for it).
pub(crate) const DNS_FAREWELL: Duration = Duration::from_secs(1);
/// The longest time to send the last answers after that (choice: a client that reads takes none).
pub(crate) const DNS_FAREWELL_SENDING: Duration = Duration::from_millis(200);
/// Pause after the system could not accept a connection (choice: short for a client, long for a
/// processor).
pub(crate) const DNS_TCP_ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// Validity of a server cookie (RFC 9018 section 4.3).
pub const COOKIE_LIFE: Duration = Duration::from_secs(3600);
/// Age from which a server cookie is replaced (RFC 9018 section 4.3).
pub const COOKIE_RENEWED_AFTER: Duration = Duration::from_secs(1800);
/// How far in the future a server cookie may be dated (RFC 9018 section 4.3).
pub(crate) const COOKIE_AHEAD_MAX: Duration = Duration::from_secs(300);
/// Lifetime of the secret for cookies (RFC 7873 section 7.1: at most 36 days; choice).
pub(crate) const COOKIE_SECRET_LIFE: Duration = Duration::from_secs(86_400);
/// Receive buffer of a UDP socket, bytes: answered 1.8 times as much under overload (measured).
pub(crate) const DNS_UDP_BUFFER_BYTES: usize = MIB;
/// Send buffer of a UDP socket, bytes. Answers to unreachable addresses wait in it for seconds;
/// when it is full, answers to other clients are lost (choice: as in other servers).
pub(crate) const DNS_UDP_SEND_BYTES: usize = 4 * MIB;
/// The longest that a worker repeats an answer from the forwarder's cache before it reads the cache again; also at most
/// a tenth of its TTL (choice: the cache learns in time which names to refresh).
pub(crate) const DNS_REPLIES_HELD: Duration = Duration::from_secs(10);
/// Such answers kept by a worker (choice: more names than a busy house asks for in that time; at most 16 MB).
pub(crate) const DNS_REPLIES_PER_WORKER: usize = 32 * 1024;
/// Bytes of such an answer; longer ones are written each time (choice: most have under 200).
pub(crate) const DNS_REPLY_BYTES_MAX: usize = 512;
/// Threads that answer over UDP; one for each processor, if that is less (choice).
pub const DNS_WORKERS_MAX: usize = 64;

// Transfers to secondaries.
/// Places of the state that a transfer reads at a time (choice: some messages need two such
/// batches).
pub(crate) const TRANSFER_BATCH: usize = 256;
/// Sealed states of a page kept for incremental transfers (choice: an hour of a page that changes
/// every minute).
pub(crate) const TRANSFER_PAST_MAX: usize = 64;
/// Approximate size of these states, beside the newest, in bytes (choice: 65,000 changed names).
pub(crate) const TRANSFER_PAST_BYTES_MAX: usize = 64 * MIB;
/// Bytes of the inner nodes of a state that one change replaces (calculated: five levels of up to
/// sixteen children, and a hash each).
pub(crate) const TRANSFER_PATH_BYTES: usize = KIB;
/// The largest difference of two clocks for a signed message (RFC 8945 section 10).
pub const TSIG_FUDGE: Duration = Duration::from_secs(300);
/// Octets of its secret, at least and at most (choice: half of the algorithm's output, although RFC
/// 2104 section 3 advises all of it; and four times the longest block).
pub(crate) const TSIG_SECRET_BYTES_MIN: usize = 16;
pub(crate) const TSIG_SECRET_BYTES_MAX: usize = 512;
/// The first wait for the answer to a NOTIFY, doubled each time (choice: loopback answers in a
/// millisecond; RFC 1996 section 3.6 has a minute, for the Internet).
pub const NOTIFY_FIRST_WAIT: Duration = Duration::from_secs(1);
/// NOTIFY messages to a secondary for one change in the first minute (RFC 1996 section 3.6: five, after the first).
pub(crate) const NOTIFY_TRIES_MAX: u32 = 6;
/// The wait for later ones, until the secondary answers (choice: a message in five minutes is no load, and a secondary that
/// starts late has the page soon).
pub(crate) const NOTIFY_LATER_WAIT: Duration = Duration::from_secs(300);
/// Pending notifications, one for each page and secondary (choice: a thousand pages, and some
/// secondaries of each).
pub(crate) const NOTIFY_PENDING_MAX: usize = 4096;
/// Unsigned answers "no such page" of a secondary before they are believed (choice: a secondary
/// with the page has signed its answer by then).
pub(crate) const NOTIFY_UNSIGNED_TAKEN: u32 = 2;
/// Silence of a secondary before it is reported (choice: it was notified four times by then).
pub(crate) const NOTIFY_SILENCE: Duration = Duration::from_secs(15);
/// Time without open notifications before a secondary's state is reported (choice: after a start
/// the pages follow one another).
pub(crate) const NOTIFY_CALM: Duration = Duration::from_secs(1);
/// Interval at which the same refusal to the same address is logged again (choice: so that a log
/// stays readable).
pub const REFUSAL_LOG_INTERVAL: Duration = Duration::from_secs(60);
/// Refusals that are logged in that time (choice: the newest thousand lines of the log last for
/// half an hour).
pub(crate) const REFUSALS_LOGGED_MAX: usize = 32;
/// How long a refusal to a secondary is reported (choice: it asks again each hour, by the SOA).
pub(crate) const MIRROR_REFUSED_TOLD: Duration = Duration::from_secs(3600);
/// How long a secondary may keep an old serial before it is reported (choice: it was asked five times by then).
pub(crate) const SECONDARY_LAG_MAX: Duration = Duration::from_secs(10);
/// Interval at which a secondary that is up to date is asked for its serial (choice: the SOA's default refresh).
pub(crate) const SERIAL_CHECK_INTERVAL: Duration = Duration::from_secs(3600);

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

/// How long a query waits for that file (choice: a stub resolver retries after 5 s).
pub(crate) const HOSTS_LOAD_TIMEOUT: Duration = Duration::from_secs(3);
/// Interval at which such a query checks whether the file is loaded (choice).
pub(crate) const HOSTS_POLL_INTERVAL: Duration = Duration::from_millis(25);
/// Records of one name and type in the hosts file or `[overrides]` (choice: more than fit into a UDP response).
pub const LOCAL_RECORDS_PER_SET_MAX: usize = 256;
/// Host names of one address in reverse lookups (choice: blocklists give one address to millions of names).
pub(crate) const LOCAL_REVERSE_NAMES_MAX: usize = 10;

/// Bytes of the text of all blocklists together (choice: several times the largest public lists).
pub const BLOCK_LIST_BYTES_MAX: u64 = 256 * MIB as u64;
/// Blocks and exceptions of all blocklists together (choice: they take 157 MiB of memory).
pub const BLOCK_LIST_NAMES_MAX: u64 = 20_000_000;
/// Blocklists (each rule has one byte for the number of its list).
pub const BLOCK_LISTS_MAX: usize = 256;
/// Bytes of a line in a blocklist. A longer line is counted as not applied (choice: 256 of the longest names).
pub(crate) const BLOCK_LINE_BYTES_MAX: usize = 64 * KIB;

/// Connections to an upstream with HTTP/1.1, which carries one query at a time (choice).
pub(crate) const SECURE_HTTP1_CONNECTIONS_MAX: usize = 16;
/// Seconds for which a time server's address is cached if the certificate's dates were not checked (choice).
pub(crate) const TIME_SERVER_TTL_MAX: u32 = 60;

/// How long a query waits for pages that are not here (choice: a stub resolver waits 5 s,
/// resolv.conf(5), and an alias may need more pages).
pub const MISS_PATIENCE: Duration = Duration::from_secs(3);
/// Missing pages that one query waits for, one linked from the other (choice: deeper than names
/// are; an endless chain ends with [`MISS_PATIENCE`] anyway).
pub const MISS_PAGES_ON_THE_WAY_MAX: usize = 16;
/// Queries that wait for pages at a time, and for one page (choice: less than
/// `FORWARD_WAITING_MAX`, so that names outside the pages always find space).
pub const MISS_WAITING_MAX: usize = 256;

/// Domains with forged addresses, and no valid address between them, from which an upstream is blamed (choice: one or two
/// domains may have broken signatures).
pub(crate) const FORGED_DOMAINS_MIN: usize = 3;
/// How long a forged answer counts against its upstream (choice: broken domains that are visited hours apart do not add up).
pub(crate) const FORGERY_LIFETIME: Duration = Duration::from_mins(10);
