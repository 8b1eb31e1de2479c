//! Limits for meeting nodes behind routers (D8 to D10).

use std::time::Duration;

/// The period of a doorbell's key, and how far a ring reaches into the past and the future (choice: clocks may differ by
/// half a minute and more, and a ring needs two keys at most).
pub(crate) const DOORBELL_WINDOW: Duration = Duration::from_secs(120);
pub(crate) const DOORBELL_RING_PAST_MARGIN: Duration = Duration::from_secs(45);
pub(crate) const DOORBELL_RING_FUTURE_MARGIN: Duration = Duration::from_secs(75);
/// Interval at which the doorbell is polled, and DHT nodes that are queried each time (choice: 5 MB a day).
pub(crate) const DOORBELL_POLL_INTERVAL: Duration = Duration::from_secs(15);
pub(crate) const DOORBELL_NODES_PER_POLL: usize = 2;
/// The interval while callers are expected, and how long that is after an invitation or a start (choice).
pub(crate) const DOORBELL_EAGER_POLL_INTERVAL: Duration = Duration::from_secs(4);
pub(crate) const DOORBELL_EAGER_TIME: Duration = Duration::from_secs(120);

/// How long a caller keeps its router open for the call back, and the interval of its packets (choice: routers forget an
/// unanswered packet after 30 s).
pub(crate) const MEETING_PUNCH_DURATION: Duration = Duration::from_secs(60);
pub(crate) const MEETING_PUNCH_INTERVAL: Duration = Duration::from_secs(10);
/// When a caller that was not called back sends ordinary packets (choice: two polls).
pub(crate) const MEETING_CALL_AFTER: Duration = Duration::from_secs(30);
/// How long a node has to be unreachable before background meetings do that too (choice).
pub(crate) const MEETING_CALL_AFTER_UNREACHABLE: Duration = Duration::from_secs(300);
/// How long meetings fail until there is only one in a slot (choice: announcements of a stopped node have expired by then).
pub(crate) const MEETING_BACKOFF_AFTER: Duration = Duration::from_secs(3600);
/// Unanswered calls back to one address in that time, after which there is only one in a slot (choice: an old ring is
/// heard 16 times at most).
pub(crate) const CALLBACKS_BEFORE_BACKOFF: usize = 20;
/// How long `djdns connect` waits for a call back (choice: one poll and a lookup).
pub(crate) const MEETING_CALLBACK_TIMEOUT: Duration = Duration::from_secs(25);
/// Meetings at a time with nodes of a known key, and as many with bare addresses (choice).
pub(crate) const MEETINGS_MAX: usize = 16;
/// Addresses of one short beacon whose doorbells are rung (choice: the present one and the one before).
pub(crate) const SHORT_BEACON_DOORBELLS_MAX: usize = 2;
/// Addresses whose meetings are remembered (choice).
pub(crate) const MEETINGS_REMEMBERED_MAX: usize = 256;
/// Reachable peers that a node keeps and names, so that they introduce it (choice).
pub(crate) const INTRODUCERS_WANTED: usize = 3;
/// DHT nodes in an invitation (choice: it has to fit a QR code).
pub(crate) const INVITATION_DHT_NODES: usize = 2;
/// How long an invitation waits for the public address after the node began to enter the DHT (choice).
pub(crate) const INVITATION_ADDRESS_TIMEOUT: Duration = Duration::from_secs(15);
/// How long it waits for a first introducer, counted from the same moment (choice: a lookup and a probe).
pub(crate) const INVITATION_INTRODUCER_TIMEOUT: Duration = Duration::from_secs(5);

/// Interval at which the public address is checked (choice: 1 MB a day; it also keeps the router's port).
pub(crate) const ADDRESS_CHECK_INTERVAL: Duration = Duration::from_secs(15);
/// DHT nodes that are asked for it when it may have changed, and the timeout (choice).
pub(crate) const ADDRESS_CHECK_NODES: usize = 5;
pub(crate) const ADDRESS_CHECK_TIMEOUT: Duration = Duration::from_secs(2);
/// Interval at which peers are asked whether they reach this node (choice).
pub(crate) const REACHABILITY_CHECK_INTERVAL: Duration = Duration::from_secs(1800);
/// Pause between opening the own router and calling an introduced node (choice: the neighbour's message may take longer
/// to one side).
pub(crate) const INTRODUCTION_HEAD_START: Duration = Duration::from_millis(300);
/// The shortest pause between calls that ends at a moment shared with the callee (choice: routers remember a call for
/// 30 s, which bridges shorter pauses).
pub(crate) const SYNCHRONIZED_CALL_PAUSE_MIN: Duration = Duration::from_secs(32);
/// Packets of a probe, and the timeout of each (choice).
pub(crate) const PROBE_TRIES: usize = 2;
pub(crate) const PROBE_TIMEOUT: Duration = Duration::from_millis(750);
/// Routers that may lie between a home and the internet, and the timeout for each of them (choice).
pub(crate) const PRIVATE_HOPS_MAX: u8 = 6;
pub(crate) const HOP_TIMEOUT: Duration = Duration::from_millis(250);

/// Ports of a symmetric router for which a port search opens the other router, and probes that the search then sends (choice:
/// all probes miss in 0.2 % of searches).
pub(crate) const PORT_SEARCH_PORTS: usize = 1000;
pub(crate) const PORT_SEARCH_PROBES: usize = 400;
/// The interval of a node's packets in all searches, and the openings or probes each time (choice: 100 and 50 a second).
pub(crate) const PORT_SEARCH_BATCH_INTERVAL: Duration = Duration::from_millis(100);
pub(crate) const PORT_SEARCH_PORTS_PER_BATCH: usize = 10;
pub(crate) const PORT_SEARCH_PROBES_PER_BATCH: usize = 5;
/// How long the socket of a probe waits for the response (choice: 75 sockets at a time).
pub(crate) const PORT_SEARCH_PROBE_TIMEOUT: Duration = Duration::from_millis(1500);
/// When the ports are opened a second and last time (choice: routers forget an unanswered packet after 30 s).
pub(crate) const PORT_SEARCH_REOPEN_AFTER: Duration = Duration::from_secs(25);
/// The longest time of a search, from the other node's first note (choice: two openings, and their lifetime).
pub(crate) const PORT_SEARCH_TIMEOUT: Duration = Duration::from_secs(75);
/// Interval at which a search looks for the note that the ports are open (choice).
pub(crate) const PORT_SEARCH_READ_INTERVAL: Duration = Duration::from_secs(2);
/// How far the date of a note that begins a search may be from this node's clock (choice: as long as a ring is heard).
pub(crate) const PORT_SEARCH_NOTE_SKEW_MAX: Duration = Duration::from_secs(240);
/// Searches in an hour: in all, with nodes that have only a ticket, and with one node (choice: a founding, and a few
/// reconnections of each friend).
pub(crate) const PORT_SEARCH_BUDGET_PERIOD: Duration = Duration::from_secs(3600);
pub(crate) const PORT_SEARCHES_MAX: usize = 24;
pub(crate) const PORT_SEARCHES_OF_GUESTS_MAX: usize = 12;
pub(crate) const PORT_SEARCHES_PER_NODE_MAX: usize = 6;
/// Nonces of other nodes that are remembered, so that a note begins only one search (choice).
pub(crate) const PORT_SEARCH_NONCES_MAX: usize = 256;

const _: () = assert!(
    DOORBELL_RING_PAST_MARGIN.as_secs() + DOORBELL_RING_FUTURE_MARGIN.as_secs()
        <= DOORBELL_WINDOW.as_secs()
        && 3600_u64.is_multiple_of(DOORBELL_WINDOW.as_secs())
);
