//! The limits and intervals of the core, each with its unit and the source of its number (P5). Features have their own.
//!
//! The compiler checks relations that must hold between numbers.

use std::time::Duration;

mod backup;
mod content;
mod delegations;
mod dht;
mod dnssec;
mod hierarchy;
mod home_network;
mod light;
mod machines;
mod mcp;
mod meeting;
mod memory;
mod names;
mod network;
mod nodes;
mod os;
mod places;
mod portal;
mod relay;
mod reviews;
mod routers;
mod sealing;
mod streams;
mod upstreams;
mod vote_flow;

pub(crate) use backup::*;
pub(crate) use content::*;
pub(crate) use delegations::*;
pub use dht::*;
pub(crate) use dnssec::*;
pub(crate) use hierarchy::*;
pub(crate) use home_network::*;
pub(crate) use light::*;
pub(crate) use machines::*;
pub(crate) use mcp::*;
pub(crate) use meeting::*;
pub(crate) use memory::*;
pub(crate) use names::*;
pub use network::*;
pub use nodes::*;
pub(crate) use os::*;
pub(crate) use places::*;
pub(crate) use portal::*;
pub(crate) use relay::*;
pub(crate) use reviews::*;
pub(crate) use routers::*;
pub(crate) use sealing::*;
pub(crate) use streams::*;
pub(crate) use upstreams::*;
pub(crate) use vote_flow::*;

pub(crate) const KIB: usize = 1024;
pub(crate) const MIB: usize = 1024 * KIB;

/// Nested arrays in an encoded value. The deepest statement has 6; guess with a margin.
pub const CODEC_DEPTH_MAX: usize = 12;

/// Octets of a domain name in wire form, the root's zero included (RFC 1035 section 2.3.4).
pub(crate) const NAME_BYTES_MAX: usize = 255;
/// Octets of one label (RFC 1035 section 2.3.4).
pub(crate) const LABEL_BYTES_MAX: usize = 63;
/// Seconds a record set may be cached: one week (P8).
pub(crate) const TTL_SECONDS_MAX: u32 = 604_800;
/// Bytes of one record's data: a 16 bit length (RFC 1035 section 3.2.1).
pub const RDATA_BYTES_MAX: usize = 65_535;

/// Bytes of one encoded entry (P5).
pub const ENTRY_BYTES_MAX: usize = 64 * KIB;
/// Bytes of one operation, without its envelope (P5). An entry that fills it can only be an initial
/// one.
pub const OPERATION_BYTES_MAX: usize = 64 * KIB;
/// Operations and batches one ballot may name (P5).
pub const BALLOT_ROWS_MAX: usize = 256;
/// Bytes of one ballot, without its envelope: 256 rows of 36 bytes and a reason.
pub const BALLOT_BYTES_MAX: usize = 16 * KIB;
/// Bytes of the reason that a voter may add to a ballot (choice: a short paragraph).
pub const REASON_BYTES_MAX: usize = 1000;
/// Participants' keys kept ready to verify signatures (choice): 0.25 kB each, 16 MB.
pub(crate) const KNOWN_KEYS_MAX: usize = 65_536;
/// Operations one batch may name (G5b).
pub const BATCH_ROWS_MAX: usize = 65_536;
/// Bytes of one signed batch, and so of any statement: 65536 ids of 34 bytes and the envelope.
pub const BATCH_BYTES_MAX: usize = 3 * MIB;
/// Batches of one author on a page at a time (choice: a year of weekly ones).
pub const BATCH_SLOTS: u32 = 64;
/// Ballots of one voter that wait for unknown operations (choice).
pub(crate) const WAITING_BALLOTS_PER_VOTER_MAX: usize = 256;
/// All of a participant's power, in basis points.
pub(crate) const BASIS_POINTS: u16 = 10_000;
/// Bytes of one presence, without its envelope: 16 rows of 38 bytes, 8 beacons and the rest.
pub(crate) const PRESENCE_BYTES_MAX: usize = 4 * KIB;
/// Characters of the name that a participant gives itself (choice: the first and the last name of most people).
pub(crate) const PERSON_NAME_CHARS_MAX: usize = 40;
/// Names up to which a name without a namesake is shown without its key (choice: the members of a large club's pages).
pub(crate) const PEOPLE_TOLD_MAX: usize = 2000;
/// People whom a user has named (choice).
pub(crate) const PEOPLE_MAX: usize = 10_000;
/// Letters of an invitation: the longest name, a page id and the longest beacon.
pub(crate) const INVITATION_BYTES_MAX: usize = 800;
/// Beacons in one presence (choice: as in a PAGE record).
pub(crate) const PRESENCE_BEACONS_MAX: usize = 8;
/// Bytes of one beacon in a presence (choice: a long beacon with a few addresses).
pub(crate) const PRESENCE_BEACON_BYTES_MAX: usize = 400;
/// Ratified changes of one entry, each based on the one before, that wait for a seal (P5).
pub(crate) const SOFT_CHAIN_MAX: usize = 64;
/// Slots of an author, unless the page's parameters set another number (P5).
pub const OPEN_OPERATIONS_DEFAULT: u32 = 256;
/// The most slots a page may give an author (P5): a registrar's hundred thousand names at once, in
/// two batches.
pub(crate) const OPEN_OPERATIONS_MAX: u32 = 131_072;

/// Bytes of the statements that one seal applies (P5, choice).
pub(crate) const SEAL_STATEMENTS_BYTES_MAX: usize = 64 * MIB;
/// Bytes of one stored seal: the ids it applies, and its certificate with up to a million seats of 34
/// bytes.
pub(crate) const SEAL_BYTES_MAX: usize = 56 * MIB;
/// Bytes of the proof of one seal for a peer that knows an earlier one: the certificate of a
/// hundred thousand seats, and each of them twice, with a presence (T1).
pub(crate) const CHAIN_PROOF_BYTES_MAX: usize = 128 * MIB;
/// Seals that are checked from the same earlier one while a page is replayed, before the newest is
/// checked and they are freed (choice: few enough to keep in memory).
pub(crate) const CHAIN_WINDOW_SEALS: usize = 256;
/// Undecided seals of one page that contradict the ones held here, kept as evidence; and as many of
/// each height that the operator decided (choice: one is proof enough).
pub(crate) const FORKS_KEPT_MAX: usize = 8;
/// A decision between two seals, encoded: two heights and two ids with a margin.
pub(crate) const DECISION_BYTES_MAX: usize = 128;
/// Keys of this node in the vote journal of a page, each with its last votes (choice: a new key is
/// made by hand, by removing the old one, so this number is out of reach).
pub const JOURNAL_KEYS_MAX: usize = 64;
/// Interval at which a host checks whether a page has something to seal, when no statement arrives
/// (choice: windows close at most this late).
pub(crate) const SEAL_LOOK_INTERVAL: Duration = Duration::from_secs(60);
/// How far a seal's time may be ahead of a voter's clock (S4).
pub(crate) const SEAL_AHEAD: Duration = Duration::from_secs(600);
/// How far a clock may leap from the newest seal before a seal that ends something waits (choice).
pub(crate) const SEAL_LEAP: Duration = Duration::from_secs(30 * 24 * 3600);
/// How long a node must have run before it seals after such a leap (choice): time enough to set the
/// clock over the network.
pub(crate) const SEAL_LEAP_WAIT: Duration = Duration::from_secs(600);
/// The least sudden change of a clock that counts as a leap (choice: a clock set over the network
/// never moves so far).
pub(crate) const SEAL_CLOCK_LEAP: Duration = Duration::from_secs(3600);
/// The longest gap in a node's clock that is believed without confirmation (S6, choice: a machine
/// that is off overnight, and the longest `seal_interval`).
pub(crate) const SEAL_CLOCK_GAP_MAX: Duration = Duration::from_secs(24 * 3600);
/// Interval at which the seal clock is stored (choice: little of [`SEAL_CLOCK_GAP_MAX`], and few
/// writes to a memory card).
pub(crate) const SEAL_CLOCK_SAVE_INTERVAL: Duration = Duration::from_secs(3600);
/// How long a node does not seal while its clock is ahead of most peers' clocks (choice): a seal
/// dated ahead stops its page on other nodes until then (T7). The peers may be wrong, or lie, so
/// after this time it seals anyway.
pub(crate) const SEAL_CLOCK_WAIT: Duration = Duration::from_secs(3600);

/// How long a node with known peers waits after its start for one that is in sync, before it seals
/// (choice: all reachable peers are connected by then, and a user still waits for it).
pub const SEAL_HEARING: Duration = Duration::from_secs(30);

// Attestations and freshness.
/// Bytes of one attestation, without its envelope: two ids of 34 bytes and two numbers of 9.
pub const ATTESTATION_BYTES_MAX: usize = 128;
/// How long an attestation is valid (T6, choice: a node that attests four times a day may miss
/// two).
pub(crate) const ATTESTATION_LIFE: Duration = Duration::from_secs(24 * 3600);
/// Age at which a node renews its attestation of the newest seal (T6, choice).
pub(crate) const ATTESTATION_RENEWED_AFTER: Duration = Duration::from_secs(6 * 3600);
/// How far ahead of this machine's clock an attestation may be dated; it is held until it is due
/// (T7).
pub(crate) const ATTESTATION_AHEAD_MAX: Duration = Duration::from_secs(3600);
/// Interval at which a node checks whether pages are fresh, and whether it should attest (choice:
/// hours, reported at most a minute late).
pub(crate) const FRESHNESS_LOOK_INTERVAL: Duration = Duration::from_secs(60);
/// Candidates, and nodes for each, that `djdns attestations` lists (choice: a few dozen nodes seal a page
/// of a hundred thousand seats).
pub(crate) const FIELD_ROWS_MAX: usize = 1000;
/// Participants listed for one node (choice: a line).
pub(crate) const FIELD_SEATS_NAMED_MAX: usize = 5;

/// Bytes of a signed envelope without its body: kind, page id, signature and the heads of each.
pub const ENVELOPE_BYTES: usize = 128;
/// Bytes of one petition, without its envelope (G13, choice: a petition asks for a few records).
pub const PETITION_BYTES_MAX: usize = 16 * KIB;
/// Bytes of one refusal of a petition, without its envelope: two ids and a reason.
pub const REFUSAL_BYTES_MAX: usize = 2 * KIB;
/// Requests of one key that wait on one page at a time (G13, choice: their author gets answers
/// before sending more).
pub(crate) const PETITIONS_PER_KEY_MAX: usize = 4;
/// Places that one address (for IPv6: one /64, as a customer gets) may take in an inbox, however few are
/// free (G13, choice: a household behind one address).
pub(crate) const PETITIONS_PER_ADDRESS_MAX: usize = 16;
/// Petitions of strangers in the inbox of one page, including decided and expired ones (G13, choice: more than
/// moderators read in 14 days).
pub(crate) const PETITIONS_MAX: usize = 2000;
/// The further petitions in an inbox by which owners ask about their own names, and one owner's waiting petitions (G13,
/// choice: four requests of the greatest size).
pub(crate) const OWNERS_PETITIONS_MAX: usize = 1000;
pub(crate) const PETITIONS_PER_OWNER_MAX: usize = 64;
/// Bytes of a waiting petition that take one place (G13, choice: the waiting petitions to a page then take 24 MiB at most).
pub(crate) const PETITION_SLOT_BYTES: usize = 8 * KIB;
/// How long a petition waits after its arrival, by the node's own clock (G13).
pub(crate) const PETITION_LIFE: Duration = Duration::from_secs(14 * 24 * 3600);
/// How far ahead of the node's clock a petition may be dated: one hour, as for attestations (T7).
pub(crate) const PETITION_AHEAD_MAX: Duration = Duration::from_secs(3600);
/// Open operations of one page that one answer to `djdns inbox` lists (choice).
pub(crate) const INBOX_OPERATIONS_MAX: usize = 1000;
/// How long authors are notified that another operation was sealed in place of theirs (choice: enough
/// for a look once a week).
pub(crate) const SUPERSEDED_TOLD: Duration = Duration::from_secs(8 * 24 * 3600);
/// Superseded operations that one author is notified of at once on one page, newest first (choice: some
/// lines).
pub(crate) const SUPERSEDED_TOLD_MAX: usize = 20;
/// Newest closed operations of a page among which the removal of a participant is looked for (choice: some days of most
/// pages).
pub(crate) const REMOVALS_SOUGHT_MAX: usize = 256;

// Beacons (D1, D6).
/// Addresses in one beacon (choice: IPv4 and IPv6, inside and outside the house, twice).
pub(crate) const BEACON_ADDRESSES_MAX: usize = 8;
/// Characters of a long code before its signed part: `DMCT:0.5428:65535:a3f2c8b9/`.
pub(crate) const BEACON_HEAD_BYTES: usize = 27;
/// Bytes of one signed beacon, so that its code, five bits a character (RFC 4648 section 6), fits a
/// presence.
pub(crate) const BEACON_BYTES_MAX: usize = (PRESENCE_BEACON_BYTES_MAX - BEACON_HEAD_BYTES) * 5 / 8;
/// Phases of a day's slots in a short code: four decimals (D1).
pub const BEACON_PHASES: u32 = 10_000;
/// The longest validity of a beacon (choice: 90 days; addresses change hands).
pub(crate) const BEACON_LIFE_MAX: Duration = Duration::from_secs(90 * 24 * 3600);
/// Beacons of one page that are used (choice: more than a node ever asks).
pub(crate) const BEACONS_OF_PAGE_MAX: usize = 256;
/// Texts of one page that are read as beacons (choice: each costs a signature check, 50 ms in all).
pub(crate) const BEACON_TEXTS_READ_MAX: usize = 1024;
/// Texts whose beacons are cached (choice: those of four pages with the most texts; 2 MB).
pub(crate) const BEACON_TEXTS_KEPT_MAX: usize = 4 * BEACON_TEXTS_READ_MAX;
/// Entries of one page that are searched for beacons (choice: 10 ms).
pub(crate) const BEACON_ENTRIES_READ_MAX: usize = 10_000;

/// Participants of one page (choice: ten times the hundred thousand that it is designed for).
pub const PARTICIPANTS_MAX: usize = 1_000_000;
/// The largest total of power, T < 2^31, so that a consensus engine's 64 bit products hold (S3).
pub(crate) const TOTAL_POWER_MAX: u64 = (1 << 31) - 1;
/// Bytes of a genesis: a million participants of 44 bytes.
pub const GENESIS_BYTES_MAX: usize = 64 * MIB;
/// Initial entries of a page (choice: ten times the largest measured).
pub const FOUNDING_ENTRIES_MAX: usize = 10_000_000;
/// Seconds that a link to a subpage may be cached, unless its TTL is given (choice: an hour).
pub(crate) const PAGE_LINK_TTL: u32 = 3600;
/// Beacons in one PAGE record (choice: enough to survive the loss of most).
pub const PAGE_BEACONS_MAX: usize = 8;

/// Track 1 threshold, basis points: "a little over 30 %" (G1).
pub(crate) const TRACK1_BP_DEFAULT: u16 = 3001;
/// Track 2 threshold, basis points: 70 % (G1).
pub(crate) const TRACK2_BP_DEFAULT: u16 = 7000;
/// The lowest Track 2 threshold, basis points: two thirds (G1).
pub(crate) const TRACK2_BP_MIN: u16 = 6666;
/// The least number of distinct keys that must approve an operation (G1).
pub(crate) const MIN_VOTERS_DEFAULT: u32 = 2;
/// Time between two seals of a page (G1, choice).
pub(crate) const SEAL_INTERVAL_DEFAULT: Duration = Duration::from_secs(60);
/// The longest time between two seals (G1, choice: a mistake in the interval itself can only be
/// corrected by a seal, so after a day at most).
pub(crate) const SEAL_INTERVAL_MAX: Duration = Duration::from_secs(86_400);
/// The longest that an answer which is not final may be cached (G1).
pub(crate) const SOFT_TTL_MAX_DEFAULT: Duration = Duration::from_secs(300);
/// How long an operation stays open after its base, in seal time: 30 days (G10, choice).
pub(crate) const OPERATION_LIFE: Duration = Duration::from_secs(30 * 24 * 3600);
/// Ended operations of a page with outcomes in memory (choice: a registrar's largest change); older
/// ones are in the log.
pub(crate) const CLOSED_KEPT_MAX: usize = 131_072;
/// Used slots under older seals that one page remembers (choice: a day's changes while a seal dated
/// ahead is held; 0.5 MB).
pub(crate) const USED_SLOTS_KEPT_MAX: usize = 4096;
/// Units of one power, so that small powers split fairly (G7).
pub(crate) const POWER_UNITS: u128 = 1_000_000;
/// Rows by which one participant lends its power (P5, G6).
pub(crate) const LENDING_ROWS_MAX: usize = 16;
/// Hops of lent power, cycles included, before it abstains (G7).
pub(crate) const LENDING_HOPS_MAX: usize = 8;

/// Bytes of a UDP answer over which TC is set (DNS flag day 2020; fits any IPv6 path).
pub const UDP_ANSWER_BYTES_MAX: u16 = 1232;
/// Bytes of a UDP answer to a query without EDNS (RFC 1035 section 4.2.1).
pub(crate) const UDP_ANSWER_BYTES_PLAIN: u16 = 512;
/// CNAMEs that one answer follows (as Unbound's max-query-restarts, 11; guess in between).
pub const CNAME_CHAIN_MAX: usize = 10;
/// SOA MINIMUM of every page: how long a negative answer may be cached (RFC 2308 section 5).
pub(crate) const NEGATIVE_TTL: Duration = Duration::from_secs(60);
/// TTL of names in the configuration and the hosts file, in seconds (choice: a file may change at any time).
pub(crate) const OWN_NAME_TTL: u32 = 10;
/// The longest an answer from a page that is not fresh may be cached (RFC 8767 section 5).
pub(crate) const STALE_TTL: Duration = Duration::from_secs(30);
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
pub(crate) const FORWARD_STALE_MAX: Duration = Duration::from_secs(3 * 24 * 3600);
/// Seconds that a stale answer may be cached (RFC 8767 section 4).
pub(crate) const FORWARD_STALE_TTL: u32 = 30;
/// The longest an answer is cached (RFC 8767 section 4: a week at most; choice: a day).
pub(crate) const FORWARD_TTL_MAX: Duration = Duration::from_secs(24 * 3600);
/// The longest a negative answer is cached (RFC 2308 section 5: one to three hours).
pub(crate) const FORWARD_NEGATIVE_TTL_MAX: Duration = Duration::from_secs(3 * 3600);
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
pub(crate) const FORWARD_FAILURES_TOLD: u32 = 2;
/// Further probes of a silent resolver on this machine, and the pause before each (choice: it starts within two minutes of a boot).
pub(crate) const LOCAL_UPSTREAM_PROBES: u32 = 40;
pub(crate) const LOCAL_UPSTREAM_PAUSE: Duration = Duration::from_secs(3);
/// Consecutive failures of every upstream after which names outside the pages count as unavailable
/// (choice: three queries, which count twice each). Failures of only one or two domains stay below it.
pub(crate) const FORWARD_FAILURES_OUTAGE: u32 = 6;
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
pub(crate) const SECURE_CONNECT: Duration = Duration::from_secs(9);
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
/// Bytes of the configuration, and of each system file that lists servers (choice: ten thousand
/// lines).
pub(crate) const CONFIG_BYTES_MAX: u64 = MIB as u64;
/// Bytes of the hosts file (choice: the largest blocklists have some five million lines).
pub(crate) const HOSTS_BYTES_MAX: u64 = 256 * MIB as u64;
/// Open files of the process, if the hard limit allows as many (choice: thirty times what all
/// sockets together need).
pub const OPEN_FILES_MAX: u64 = 65_536;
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
/// Validity of the generated certificate for them, from its beginning (choice: the longest that
/// Apple's systems accept).
pub(crate) const DNS_CERTIFICATE_LIFE: Duration = Duration::from_secs(825 * 86_400);
/// Time before its end at which it is generated again (choice: a machine may sleep for weeks).
pub(crate) const DNS_CERTIFICATE_AHEAD: Duration = Duration::from_secs(60 * 86_400);
/// Time before its end at which users are warned about their own certificate (choice: automatic
/// renewal has tried for weeks by then).
pub(crate) const DNS_CERTIFICATE_TOLD: Duration = Duration::from_secs(14 * 86_400);
/// Interval of these checks (choice).
pub(crate) const DNS_CERTIFICATE_LOOK: Duration = Duration::from_secs(86_400);
/// Checks of the date after a start (choice: for ten minutes, in which a machine has found its network and the time).
pub(crate) const DNS_CERTIFICATE_EARLY_CHECKS: u32 = 200;
/// The pause before each of these checks (choice: clients retry after a few seconds).
pub(crate) const DNS_CERTIFICATE_EARLY_PAUSE: Duration = Duration::from_secs(3);
/// How far in the past its validity begins, for clients with slow clocks (choice).
pub(crate) const DNS_CERTIFICATE_BEFORE: Duration = Duration::from_secs(86_400);
/// Bytes of a file with certificates or a key (choice: some thirty long certificates).
pub(crate) const DNS_CERTIFICATE_FILE_BYTES_MAX: usize = 64 * KIB;
/// The longest wait for queries in flight when the program ends (choice: most upstreams answer
/// within it, and a restart waits for it).
pub(crate) const DNS_FAREWELL: Duration = Duration::from_secs(1);
/// The longest time to send the last answers after that (choice: a client that reads takes none).
pub(crate) const DNS_FAREWELL_SENDING: Duration = Duration::from_millis(200);
/// Pause after the system could not accept a connection (choice: short for a client, long for a
/// processor).
pub(crate) const DNS_TCP_ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// Validity of a server cookie (RFC 9018 section 4.3).
pub(crate) const COOKIE_LIFE: Duration = Duration::from_secs(3600);
/// Age from which a server cookie is replaced (RFC 9018 section 4.3).
pub(crate) const COOKIE_RENEWED_AFTER: Duration = Duration::from_secs(1800);
/// How far in the future a server cookie may be dated (RFC 9018 section 4.3).
pub(crate) const COOKIE_AHEAD_MAX: Duration = Duration::from_secs(300);
/// Lifetime of the secret for cookies (RFC 7873 section 7.1: at most 36 days; choice).
pub(crate) const COOKIE_SECRET_LIFE: Duration = Duration::from_secs(86_400);
/// Receive buffer of a UDP socket, bytes: answered 1.8 times as much under overload (measured).
pub(crate) const DNS_UDP_BUFFER_BYTES: usize = MIB;
/// Send buffer of a UDP socket, bytes. Answers to unreachable addresses wait in it for seconds;
/// when it is full, answers to other clients are lost (choice: as in other servers).
pub(crate) const DNS_UDP_SEND_BYTES: usize = 4 * MIB;
/// Datagrams that are received and answered together (choice: more give no measurable gain, and the
/// first waits for the last).
pub(crate) const DNS_UDP_BATCH: usize = 64;
/// Bytes of a UDP message. A longer query is malformed, and a longer update is sent back to TCP (choice: the largest
/// payload size that clients commonly use, RFC 6891 section 6.2.5).
pub(crate) const DNS_UDP_QUERY_BYTES_MAX: usize = 4096;
/// The longest that a worker repeats an answer from the forwarder's cache before it reads the cache again; also at most
/// a tenth of its TTL (choice: the cache learns in time which names to refresh).
pub(crate) const DNS_REPLIES_HELD: Duration = Duration::from_secs(10);
/// Such answers kept by a worker (choice: more names than a busy house asks for in that time; at most 16 MB).
pub(crate) const DNS_REPLIES_PER_WORKER: usize = 32 * 1024;
/// Bytes of such an answer; longer ones are written each time (choice: most have under 200).
pub(crate) const DNS_REPLY_BYTES_MAX: usize = 512;
/// Threads that answer over UDP; one for each processor, if that is less (choice).
pub const DNS_WORKERS_MAX: usize = 64;
/// The time slice that such a thread requests (choice: the least that Linux accepts; hundreds of
/// answers, shorter than any change of a page).
pub(crate) const DNS_WORKER_TURN: Duration = Duration::from_micros(100);

// Transfers to secondaries.
/// Transfers at a time; the next secondary is asked to try again (choice: each may keep an old state
/// in memory, and a message).
pub(crate) const TRANSFERS_MAX: usize = 16;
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
pub(crate) const TSIG_FUDGE: Duration = Duration::from_secs(300);
/// Octets of its secret, at least and at most (choice: half of the algorithm's output, although RFC
/// 2104 section 3 advises all of it; and four times the longest block).
pub(crate) const TSIG_SECRET_BYTES_MIN: usize = 16;
pub(crate) const TSIG_SECRET_BYTES_MAX: usize = 512;
/// Bytes of the file with the secret (choice: the longest in base64, and a few words).
pub(crate) const TSIG_FILE_BYTES_MAX: u64 = 4 * KIB as u64;
/// Secondaries that are notified of new seals (choice).
pub(crate) const NOTIFY_MIRRORS_MAX: usize = 64;
/// The first wait for the answer to a NOTIFY, doubled each time (choice: loopback answers in a
/// millisecond; RFC 1996 section 3.6 has a minute, for the Internet).
pub(crate) const NOTIFY_FIRST_WAIT: Duration = Duration::from_secs(1);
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
pub(crate) const REFUSAL_SAID_EVERY: Duration = Duration::from_secs(60);
/// Refusals that are logged in that time (choice: the newest thousand lines of the log last for
/// half an hour).
pub(crate) const REFUSALS_SAID_MAX: usize = 32;
/// How long a refusal to a secondary is reported (choice: it asks again each hour, by the SOA).
pub(crate) const MIRROR_REFUSED_TOLD: Duration = Duration::from_secs(3600);
/// How long a secondary may keep an old serial before it is reported (choice: it was asked five times by then).
pub(crate) const SECONDARY_LAG_MAX: Duration = Duration::from_secs(10);
/// Interval at which a secondary that is up to date is asked for its serial (choice: the SOA's default refresh).
pub(crate) const SERIAL_CHECK_INTERVAL: Duration = Duration::from_secs(3600);
/// Bytes of all subpages that the zone of a public domain takes (choice: as many as a host keeps, about 150,000 names).
pub(crate) const PUBLIC_SUBPAGES_BYTES_MAX: usize = 16 * MIB;
/// Bytes of the subpages' names that are kept for the next start (choice: they fit a small file, about 35,000 names).
pub(crate) const PUBLIC_SAVED_NAMES_BYTES_MAX: usize = 3 * MIB;
/// Missing subpages of public domains that are requested at a time (choice: most searches stay free for queries).
pub(crate) const PUBLIC_SUBPAGE_FETCHES_MAX: usize = 4;
/// The longest pause before a public domain looks again for a missing page (choice: as long as a TTL of a moving address).
pub(crate) const PUBLIC_SUBPAGE_RETRY_MAX: Duration = Duration::from_secs(60);

/// Bytes of one frame of a page's log: the largest genesis and space for the heads of records.
/// Larger changes are refused before they are written.
pub const LOG_FRAME_BYTES_MAX: usize = 64 * MIB + 64 * KIB;
/// Damaged logs of one page that are kept after their repair (choice: a failing disk must not fill
/// itself).
pub(crate) const DAMAGED_LOGS_KEPT: usize = 3;
/// Records of large frames whose place is remembered, 40 bytes each (choice: more than a seal can list).
pub(crate) const LOG_EXTENTS_MAX: usize = 1 << 19;
/// Bytes of payload in a frame of a new page (choice: few enough for memory, enough for sequential
/// writes).
pub(crate) const LOG_FOUNDING_FRAME_BYTES: usize = 2 * MIB;

/// Bytes of a zone file or a bundle that a command reads (choice: a page with ten million names needs less than half).
pub(crate) const PAGE_FILE_BYTES_MAX: u64 = 2048 * MIB as u64;
/// Bytes of the operation ids that `vote` reads from standard input: all open operations, with as much white space.
pub(crate) const VOTE_INPUT_BYTES_MAX: u64 = OPEN_OPERATIONS_MAX as u64 * 128;
/// Bytes of a scenario, the list of people, or a file of the system's resolver (choice: a thousand times the typical size).
pub(crate) const TEXT_FILE_BYTES_MAX: u64 = 16 * MIB as u64;
/// Bytes by which an audit file may exceed the export of the whole log and is still compared row by row (choice).
pub(crate) const AUDIT_EXCESS_BYTES_MAX: u64 = 16 * MIB as u64;
/// Bytes of a line that is typed at a prompt (choice: sixteen times the line buffer of a terminal).
pub(crate) const PROMPT_BYTES_MAX: u64 = 64 * KIB as u64;
/// Bytes of a file of the data directory that is replaced as a whole. A longer file is damaged (choice: far more than
/// the largest, a journal with seals).
pub(crate) const ATOMIC_FILE_BYTES_MAX: u64 = 1024 * MIB as u64;

/// How long Windows may refuse an operation on a file that is in use (choice: a virus scanner needs milliseconds, or a
/// second for a large file, and other changes wait meanwhile).
pub(crate) const BUSY_FILE_TIMEOUT: Duration = Duration::from_secs(2);
/// The longest pause between two attempts during [`BUSY_FILE_TIMEOUT`] (choice: too short for a person to notice).
pub(crate) const BUSY_FILE_PAUSE_MAX: Duration = Duration::from_millis(50);

/// Bytes of one record of a bundle file: the largest genesis.
pub(crate) const BUNDLE_RECORD_BYTES_MAX: usize = GENESIS_BYTES_MAX;

/// Bytes of a log that take about as long to read and decode as one lookup by the index (choice: it only decides
/// between two ways to the same result).
pub(crate) const LOG_LOOKUP_BYTES: u64 = 4096;
/// Bytes of one record with a part of a page's initial entries (choice).
pub(crate) const LOG_ENTRIES_CHUNK_BYTES: usize = MIB;
/// Bytes of one request or answer on the control socket.
pub(crate) const CONTROL_MESSAGE_BYTES_MAX: usize = 64 * MIB;
/// Silence after which a client of the control socket is disconnected (choice).
pub const CONTROL_IDLE: Duration = Duration::from_secs(60);
/// The same during an upload or a download in parts (choice: longer than a slow disk or a program in a pipe pauses).
pub(crate) const CONTROL_TRANSFER_IDLE: Duration = Duration::from_hours(24);
/// Interval at which a node confirms on the control socket that it still works on a request
/// (choice: so short that a busy machine does not reach [`CONTROL_SILENCE`]).
pub(crate) const CONTROL_ALIVE: Duration = Duration::from_secs(2);
/// Silence after which a command stops waiting: the node is stopped, or hangs (choice: seven
/// confirmations missed).
pub(crate) const CONTROL_SILENCE: Duration = Duration::from_secs(15);
/// Bytes of one part of a long answer on the control socket (choice).
pub(crate) const CONTROL_PART_BYTES: usize = 8 * MIB;
/// Nice value of a thread that imports a page (choice: half way; with a higher one the user would
/// wait for ever on a busy machine).
pub(crate) const NICE_OF_IMPORTS: i32 = 10;
/// Clients of the control socket at one time (choice).
pub(crate) const CONTROL_CLIENTS_MAX: usize = 64;

/// Log lines that a daemon keeps in memory (choice: a day without complaints).
pub(crate) const LOG_LINES_MAX: usize = 1000;
/// Characters of one such line (choice): with [`LOG_LINES_MAX`] at most a few megabytes.
pub(crate) const LOG_LINE_CHARACTERS_MAX: usize = 1000;
/// How long a node waits for the next log line before it notifies a follower that there is none
/// (choice: this also detects a follower that left).
pub(crate) const LOG_WAIT: Duration = Duration::from_secs(5);
/// Pages with metrics of their own (choice): a monitoring system stores a series for each.
pub(crate) const METRICS_PAGES_MAX: usize = 1000;
/// Connections of the HTTP server at one time (choice: a monitoring program, a probe and a few
/// people).
pub const HTTP_CONNECTIONS_MAX: usize = 32;
/// Connections that wait in the kernel until the HTTP server takes them (choice: as the standard library).
pub(crate) const HTTP_BACKLOG: i32 = 128;
/// The longest time for a client to send the head of its request (choice).
pub(crate) const HTTP_HEAD_TIME: Duration = Duration::from_secs(5);
/// The longest life of a connection, until its answer is read (choice).
pub(crate) const HTTP_CONNECTION_TIME: Duration = Duration::from_secs(15);
/// Headers of one request (choice: browsers send about fifteen, and a proxy may send each cookie in its own).
pub(crate) const HTTP_HEADERS_MAX: usize = 256;
/// Bytes of the head of a request (choice: 32 KiB of cookies, which browsers send to every port of a host, and the rest).
pub const HTTP_REQUEST_BYTES_MAX: usize = 48 * KIB;
/// How long a form of the console may take (choice: a slow disk stores the largest upload).
pub(crate) const CONSOLE_REQUEST_TIME: Duration = Duration::from_secs(900);
/// How long after the last look `djdns open` ends (choice: a long break).
pub(crate) const CONSOLE_IDLE: Duration = Duration::from_secs(1800);
/// Bytes of the body of a request to the console (choice: a form with a long text).
pub(crate) const HTTP_BODY_BYTES_MAX: usize = 64 * KIB;
/// Pause after the system could not accept a connection (choice).
pub(crate) const HTTP_RETRY: Duration = Duration::from_millis(100);

// The image of a page.
/// The least number of names of a page with an image (choice: reading fewer from the log takes no
/// noticeable time).
pub const IMAGE_NAMES_MIN: usize = 10_000;
/// Bytes of an image (choice: a million names have 60 MB).
pub(crate) const IMAGE_BYTES_MAX: usize = 1024 * MIB;
/// Bytes of an image that are written at once (choice: few enough system calls).
pub(crate) const IMAGE_WRITE_BYTES: usize = MIB;
/// Bytes of free disk space that an image leaves, so that a change finds space while one is written
/// (choice).
pub const IMAGE_SPARES: u64 = 64 * MIB as u64;
/// Bytes of free space below which the disk counts as full (choice: a change and its seal write a few blocks).
pub(crate) const DISK_FREE_BYTES_MIN: u64 = 16 * KIB as u64;

/// Bytes of a log that an opening has to hash before it records how far the log is verified (choice: they take about as long as
/// writing that file).
pub(crate) const LOG_VERIFY_MARK_INTERVAL_BYTES: u64 = MIB as u64;

// Stored files and history.
/// Bytes of a file that `djdns repair` takes from a backup (choice: only a log of messages comes close).
pub(crate) const REPAIRED_FILE_BYTES_MAX: u64 = 256 * MIB as u64;
/// Peers that are remembered to have fetched a page from a node that may be behind (choice). After more, only a node that the
/// page names can end the wait.
pub(crate) const BEHIND_NEWCOMERS_MAX: usize = 64;
/// Copies of one damaged file that are set aside (choice: more only come from a failing disk). The last copy is replaced.
pub(crate) const DAMAGED_FILES_KEPT: usize = 9;

/// Bytes of skipped history that are fetched for one page (choice: some 200,000 seals. They are in memory during their replay).
pub(crate) const BACKFILL_BYTES_MAX: u64 = 256 * MIB as u64;
/// Bytes of disk that a record with an id takes beside its content, mostly in the index (choice: 250 to 330 were measured).
pub(crate) const RECORD_OVERHEAD_BYTES: u64 = 512;
/// The least growth of a log before it is shortened (choice: some 800 updates). A larger log grows by a quarter, so that
/// the old and the new log of a claimed name together stay below 30 MB.
pub(crate) const HISTORY_GROWTH_BYTES_MIN: u64 = MIB as u64;
/// How long a shortened log still has the seals after its snapshot (choice: connected peers have fetched the earlier seals).
pub(crate) const HISTORY_CUT_DELAY: Duration = Duration::from_secs(5);
/// Ids in the window of a snapshot for each record that a checkpoint has to save (choice: reading them takes as long).
pub(crate) const CHECKPOINT_WINDOW_IDS_PER_RECORD: usize = 8;
/// Bytes of the operations that a page keeps because they arrived after they had ended (choice: some 2,000 operations).
pub(crate) const LATE_OPERATIONS_BYTES_MAX: usize = 512 * KIB;
/// Missing parents of operations that are requested at a time (choice: one request).
pub(crate) const MISSING_PARENTS_MAX: usize = 256;

// The checkpoint of a page.
/// The least number of statements and seals that a new checkpoint has to save the next start from replaying (choice: fewer
/// take some hundredths of a second).
pub(crate) const CHECKPOINT_RECORDS_MIN: usize = 1000;
/// One record more is needed for so many leaves of the state (choice: writing them takes as long as replaying it).
pub(crate) const CHECKPOINT_LEAVES_PER_RECORD: usize = 32;
/// A seal counts as one record more for so many members (choice: each seal is checked against all seats, in about 3 µs a seat).
pub(crate) const CHECKPOINT_MEMBERS_PER_RECORD: usize = 32;
/// Bytes of a checkpoint, which is built in memory (choice: some two million names).
pub(crate) const CHECKPOINT_BYTES_MAX: u64 = 256 * MIB as u64;
/// Interval at which a daemon renews checkpoints (choice: an hour of seals is replayed in a moment).
pub(crate) const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(3600);
/// Bytes by which a log has to grow before that is tried (choice: about [`CHECKPOINT_RECORDS_MIN`] records).
pub(crate) const CHECKPOINT_GROWTH_BYTES: u64 = 256 * KIB as u64;
/// Leaves of a page whose checkpoint a daemon renews (choice: the page is in memory twice meanwhile). A larger page gets a new
/// checkpoint at the start.
pub(crate) const CHECKPOINT_RENEWED_LEAVES_MAX: usize = 100_000;

const _: () = {
    assert!(BATCH_BYTES_MAX + MIB <= NETWORK_ANSWER_BYTES_MAX);
    assert!(MISS_SOUGHT_MAX < MISS_REMEMBERED_MAX);
    assert!(MISS_PATIENCE.as_secs() < DELEGATION_TOTAL_TIMEOUT.as_secs());
    assert!(UPSTREAM_QUERY_TIMEOUT.as_secs() < FORWARD_DEADLINE.as_secs());
    assert!(SECURE_CONNECT.as_millis() < UPSTREAM_QUERY_TIMEOUT.as_millis());
    assert!(MISS_WAITING_PER_PAGE_MAX < MISS_WAITING_MAX);
    assert!(MISS_WAITING_MAX * 2 <= FORWARD_WAITING_MIN);
    assert!(BEACON_LIFE.as_secs() < BEACON_LIFE_MAX.as_secs());
    assert!(BEACON_REMINDED.as_secs() < BEACON_LIFE.as_secs());
    assert!(HTTP_HEAD_TIME.as_secs() < HTTP_CONNECTION_TIME.as_secs());
    assert!(TRACK1_BP_DEFAULT <= TRACK2_BP_DEFAULT);
    assert!(TRACK2_BP_DEFAULT >= TRACK2_BP_MIN);
    assert!(TRACK1_BP_DEFAULT as u32 + TRACK2_BP_DEFAULT as u32 > 10_000);
    assert!(OPEN_OPERATIONS_DEFAULT <= OPEN_OPERATIONS_MAX);
    assert!(BALLOT_ROWS_MAX * 36 + REASON_BYTES_MAX + 512 <= BALLOT_BYTES_MAX);
    assert!(
        LENDING_ROWS_MAX * 38 + PRESENCE_BEACONS_MAX * (PRESENCE_BEACON_BYTES_MAX + 3) + 128
            <= PRESENCE_BYTES_MAX
    );
    assert!(BEACON_HEAD_BYTES + (BEACON_BYTES_MAX * 8).div_ceil(5) <= PRESENCE_BEACON_BYTES_MAX);
    assert!(REASON_BYTES_MAX + 512 <= REFUSAL_BYTES_MAX);
    assert!(PETITION_BYTES_MAX <= OPERATION_BYTES_MAX - 1024);
    assert!(PETITIONS_PER_KEY_MAX <= PETITIONS_PER_ADDRESS_MAX);
    assert!(PETITIONS_PER_ADDRESS_MAX < PETITIONS_MAX);
    assert!(BATCH_ROWS_MAX * 34 + 512 <= BATCH_BYTES_MAX);
    assert!(PARTICIPANTS_MAX * 44 + 4096 <= GENESIS_BYTES_MAX);
    assert!(PARTICIPANTS_MAX * 34 + MIB <= SEAL_BYTES_MAX);
    assert!(SEAL_BYTES_MAX < LOG_FRAME_BYTES_MAX);
    assert!(GENESIS_BYTES_MAX < LOG_FRAME_BYTES_MAX);
    assert!(ENTRY_BYTES_MAX < PIECE_BYTES_MAX as usize);
    assert!(CONTROL_ALIVE.as_secs() * 2 < CONTROL_SILENCE.as_secs());
    assert!(LOG_FOUNDING_FRAME_BYTES <= LOG_FRAME_BYTES_MAX);
    assert!(FORWARD_FAILURES_TOLD < FORWARD_FAILURES_OUTAGE);
    assert!(DNS_TCP_IN_FLIGHT_MAX <= FORWARD_WAITING_MAX);
    assert!(JOIN_PATIENCE.as_secs() < CONTROL_SILENCE.as_secs());
    assert!(COOKIE_RENEWED_AFTER.as_secs() < COOKIE_LIFE.as_secs());
    assert!(ANSWER_BYTES_MAX <= NETWORK_ANSWER_BYTES_USUAL);
    assert!(CONTENT_PIECES_MAX * 33 + 64 <= NETWORK_ANSWER_BYTES_USUAL);
    assert!(NETWORK_ANSWER_BYTES_USUAL > CONTENT_PIECE_BYTES * CONTENT_RUN_MAX as usize);
    assert!(CONTENT_INVENTORY_MAX * 8 + 64 <= REQUEST_BYTES_MAX);
    assert!(GENESIS_BYTES_MAX + 16 <= NETWORK_ANSWER_BYTES_MAX);
    assert!(CHAIN_PROOF_BYTES_MAX + 16 <= NETWORK_ANSWER_BYTES_MAX);
    assert!(WINDOW_BYTES_MAX + SEAL_BYTES_MAX + 16 <= NETWORK_ANSWER_BYTES_MAX);
    assert!(SEAL_BYTES_MAX + 1024 <= NETWORK_ANSWER_BYTES_MAX);
    assert!(NETWORK_HALF_OPEN_EASY < NETWORK_HALF_OPEN_MAX);
    assert!(NETWORK_PER_ADDRESS_MAX < NETWORK_INBOUND_MAX);
    assert!(NETWORK_KEEP_ALIVE.as_secs() * 3 <= NETWORK_IDLE.as_secs());
    assert!(NETWORK_ASK_RATE < NETWORK_REQUEST_RATE && NETWORK_ASK_BURST < NETWORK_REQUEST_BURST);
    assert!(NETWORK_NOTICE_BYTES_MAX <= NETWORK_NOTICES_TAKEN_BYTES);
    assert!(NETWORK_NOTICE_BYTES_MAX <= NETWORK_NOTICES_QUEUED_BYTES);
    assert!(NETWORK_ANSWER_BYTES_USUAL <= NETWORK_ANSWERS_BYTES_PER_PEER);
    assert!(MAPPING_RENEWED_AFTER.as_secs() * 2 <= MAPPING_LEASE.as_secs());
    assert!(NETWORK_ANSWERS_BYTES_PER_PEER * 2 <= NETWORK_ANSWERS_BYTES);

    assert!(FOLLOW_ROWS_MAX * STANDING_BYTES_MAX + 64 <= NOTICE_BYTES_MAX);
    assert!(NEWS_IDS_MAX * 34 + STANDING_BYTES_MAX + 64 <= NOTICE_BYTES_MAX);
    assert!(STATEMENTS_IDS_MAX * 34 + 64 <= REQUEST_BYTES_MAX);
    assert!(PETITION_BYTES_MAX + 512 <= REQUEST_BYTES_MAX);
    assert!(SUBTREES_ROWS_MAX * (66 + 34 + 6) + 64 <= REQUEST_BYTES_MAX);
    assert!(PARTS_ASKED_MAX * (PIECE_BYTES_MAX as usize + KIB) + 64 <= ANSWER_BYTES_MAX);
    assert!(PARTS_ASKED_MAX <= SUBTREES_ROWS_MAX);
    assert!(BATCH_BYTES_MAX + 64 <= ANSWER_BYTES_MAX);
    assert!(REFUSAL_BYTES_MAX + 512 <= PETITION_ANSWER_BYTES_MAX);
};
