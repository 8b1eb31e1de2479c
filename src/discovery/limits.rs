//! The limits and intervals of this crate, each with its unit and the source of its number (P5).
//!
//! The compiler checks relations that must hold between numbers.

use std::time::Duration;

/// Length of a slot, in which every node announces once (D4).
pub const DHT_SLOT: Duration = Duration::from_secs(900);
/// The share of its phase after which a node announces itself when it starts (choice: half a minute at most).
pub(crate) const DHT_START_SHARE: u64 = 30;
/// Nodes of the DHT that a peer is sent, and peers that are asked for some (choice: one that answers is enough).
pub const DHT_HANDED_MAX: usize = 8;
/// Pause before the same thing is looked for again, at first and at most (choice): it doubles each time.
pub const DHT_SEARCH_PAUSE: Duration = Duration::from_secs(3);
pub const DHT_SEARCH_PAUSE_MAX: Duration = DHT_SLOT;
/// Pages that are announced (choice: one a second in each slot).
pub(crate) const DHT_PAGES_MAX: usize = 900;
/// Nodes of a page whose new addresses are looked for at a time (choice: as many as a petition goes to).
pub(crate) const DHT_NODES_SOUGHT: usize = 8;

/// The values that this node stores for other nodes, if it can be reached: keys, addresses for each, and items of up to 1000 bytes
/// (choice: 5 MB in all).
pub(crate) const DHT_SERVED_KEYS_MAX: usize = 500;
pub(crate) const DHT_SERVED_ADDRESSES_MAX: usize = 100;
pub(crate) const DHT_SERVED_ITEMS_MAX: usize = 500;
/// Requests of others that are answered in a second (choice: a typical node of the DHT gets some ten).
pub(crate) const DHT_SERVED_PER_SECOND: u64 = 200;
/// Ports of one IP address that are stored under one key (choice: the nodes of a household).
pub(crate) const DHT_SERVED_PORTS_MAX: usize = 8;
/// How long an announcement is stored (choice: two slots), and an item (BEP 44).
pub(crate) const DHT_ANNOUNCEMENT_LIFETIME: Duration = Duration::from_secs(1800);
pub(crate) const DHT_ITEM_LIFETIME: Duration = Duration::from_secs(7200);
/// Bytes of the value and of the salt of an item (BEP 44).
pub(crate) const DHT_ITEM_BYTES_MAX: usize = 1000;
pub(crate) const DHT_SALT_BYTES_MAX: usize = 64;
/// Bytes of a transaction id that is echoed (choice: clients use 2 to 8).
pub(crate) const DHT_TRANSACTION_BYTES_MAX: usize = 32;
/// A token is valid in its period and in the next one (BEP 5).
pub(crate) const DHT_TOKEN_PERIOD: Duration = Duration::from_secs(300);
/// Interval at which a serving node pings one stale node of its routing table (choice).
pub(crate) const DHT_PING_INTERVAL: Duration = Duration::from_secs(10);

/// Nodes in a bucket of the routing table, and nodes that store one key (BEP 5).
pub const DHT_BUCKET_SIZE: usize = 8;
/// Nodes at one IP address in the routing table and in a lookup (choice: ids cost nothing, addresses do).
pub(crate) const DHT_NODES_PER_IP: usize = 2;
/// Queries of one lookup at a time, and in all; and nodes that it remembers (choice: a lookup among ten million nodes
/// takes some 40 queries).
pub(crate) const DHT_LOOKUP_PARALLEL: usize = 4;
pub(crate) const DHT_LOOKUP_QUERIES_MAX: usize = 120;
pub(crate) const DHT_LOOKUP_CANDIDATES_MAX: usize = 200;
/// The least time after which a lookup continues without a response, and the timeout of a query (choice).
pub(crate) const DHT_OVERDUE_AFTER_MIN: Duration = Duration::from_millis(500);
pub(crate) const DHT_QUERY_TIMEOUT: Duration = Duration::from_secs(3);
/// Resolution of these timers (choice).
pub const DHT_TIMER_RESOLUTION: Duration = Duration::from_millis(100);
/// Queries to one node in a burst, and the interval after that (libtorrent bans 50 packets in 10 s; these allow 40).
pub(crate) const DHT_QUERY_BURST: u64 = 20;
pub(crate) const DHT_QUERY_INTERVAL: Duration = Duration::from_millis(500);
/// Lookup results and rate limits that are cached (choice: 300 KB).
pub const DHT_CACHED_MAX: usize = 1024;
/// Interval at which a page is looked up that is not announced and lacks peers, and the number of such pages (choice: a
/// member that comes online is met within a minute, for 10 MB a day and page).
pub(crate) const DHT_WATCH_INTERVAL: Duration = Duration::from_secs(30);
pub(crate) const DHT_WATCHED_PAGES_MAX: usize = 4;
/// Slots after which items are published again (choice: they are stored for eight).
pub(crate) const DHT_REPUBLISH_SLOTS: u64 = 3;
/// Pause before a failed announcement is repeated (choice).
pub(crate) const DHT_ANNOUNCE_RETRY_DELAY: Duration = Duration::from_secs(20);

/// The period of a doorbell's key, and how far a ring reaches into the past and the future (choice: clocks may differ by
/// half a minute and more, and a ring needs two keys at most).
pub(crate) const DOORBELL_WINDOW: Duration = Duration::from_secs(120);
pub(crate) const DOORBELL_RING_PAST_MARGIN: Duration = Duration::from_secs(45);
pub(crate) const DOORBELL_RING_FUTURE_MARGIN: Duration = Duration::from_secs(75);
/// Interval at which the doorbell is polled, and DHT nodes that are queried each time (choice: 5 MB a day).
pub const DOORBELL_POLL_INTERVAL: Duration = Duration::from_secs(15);
pub const DOORBELL_NODES_PER_POLL: usize = 2;

/// Meetings at a time with nodes of a known key, and as many with bare addresses (choice).
pub const MEETINGS_MAX: usize = 16;

/// Ports of a symmetric router for which a port search opens the other router, and probes that the search then sends (choice:
/// all probes miss in 0.2 % of searches).
pub(crate) const PORT_SEARCH_PORTS: usize = 1000;
pub(crate) const PORT_SEARCH_PROBES: usize = 400;
/// The interval of a node's packets in all searches, and the openings or probes each time (choice: 100 and 50 a second).
pub(crate) const PORT_SEARCH_BATCH_INTERVAL: Duration = Duration::from_millis(100);
pub(crate) const PORT_SEARCH_PORTS_PER_BATCH: usize = 10;
pub(crate) const PORT_SEARCH_PROBES_PER_BATCH: usize = 5;
/// When the ports are opened a second and last time (choice: routers forget an unanswered packet after 30 s).
pub(crate) const PORT_SEARCH_REOPEN_AFTER: Duration = Duration::from_secs(25);
/// The longest time of a search, from the other node's first note (choice: two openings, and their lifetime).
pub const PORT_SEARCH_TIMEOUT: Duration = Duration::from_secs(75);
/// Interval at which a search looks for the note that the ports are open (choice).
pub const PORT_SEARCH_READ_INTERVAL: Duration = Duration::from_secs(2);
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

/// Pauses after each of a node's first broadcasts, when it starts and asks for others (choice:
/// three in two seconds, since a datagram may be lost).
pub(crate) const LAN_ASKS: [Duration; 3] =
    [Duration::from_millis(400), Duration::from_millis(800), Duration::from_millis(1600)];
/// Approximate interval of its later broadcasts (choice: 20 bytes in a second).
pub const LAN_TELL_INTERVAL: Duration = Duration::from_secs(30);
/// Pause after a broadcast that the system refused (choice: a user who has changed the setting waits).
pub(crate) const LAN_REFUSED_RETRY_DELAY: Duration = Duration::from_secs(5);
/// The least pause between two of its broadcasts (choice: endless questions get no more answers).
pub(crate) const LAN_SPEAK_GAP: Duration = Duration::from_millis(400);
/// The greatest extra delay of an answer for each known node, so that they do not all answer at
/// once (choice).
pub(crate) const LAN_ANSWER_SPREAD: Duration = Duration::from_millis(5);
/// The greatest sum of these delays (choice: two nodes find each other within two seconds).
pub(crate) const LAN_ANSWER_SPREAD_MAX: Duration = Duration::from_millis(500);
/// Otherwise only the memory of the process is read, at this interval (choice: that takes one wake-up instead of three).
pub(crate) const LAN_MEMORY_CHECK_INTERVAL: Duration = Duration::from_secs(4);
/// The cache is measured when the memory has grown by so many bytes (choice: a small part of a full cache).
pub(crate) const LAN_MEMORY_GROWTH_BYTES: u64 = 256 * 1024;
/// The longest time without a measurement (choice: a flood may fill free memory of the process).
pub(crate) const LAN_CACHE_CHECK_INTERVAL_MAX: Duration = Duration::from_secs(60);
/// Interval at which the interfaces are listed although the system has reported no change (choice: as for the beacon).
pub(crate) const LAN_INTERFACES_INTERVAL: Duration = Duration::from_secs(30);
/// Pause after an error of a socket (choice: a lasting one takes no processor time).
pub(crate) const LAN_ERROR_PAUSE: Duration = Duration::from_millis(100);
/// Nodes of the local network that are remembered, for each discovery method (choice: a large
/// office).
pub(crate) const LAN_NEIGHBOURS_MAX: usize = 256;
/// Signatures of beacons from the local network that are checked in a second, for each method
/// (choice: about one hundredth of a processor).
pub(crate) const LAN_CHECKED_PER_SECOND_MAX: u64 = 100;
/// The same for one address (choice: a machine has one node, seldom two).
pub(crate) const LAN_CHECKED_PER_SOURCE_MAX: u64 = 10;
/// Addresses that are counted separately (choice: as many as there are remembered nodes).
pub(crate) const LAN_SOURCES_MAX: usize = 256;
/// Time after which a known node is reported again when it is heard (choice: it may have been
/// unreachable for a moment).
pub(crate) const LAN_TOLD_AGAIN: Duration = Duration::from_secs(20);
/// Bytes of a beacon in one string of a TXT record: 255 with its name (RFC 6763 section 6.1).
pub(crate) const LAN_TXT_PART_BYTES: usize = 250;
/// Records in the cache of multicast DNS (choice: six for each of several hundred nodes, and other
/// services).
pub(crate) const LAN_CACHED_RECORDS_MAX: i64 = 8192;
/// The longest time for multicast DNS to report their number (choice).
pub(crate) const LAN_ANSWER_PATIENCE: Duration = Duration::from_secs(5);
/// Pause of DNS-SD after a flood (choice).
pub(crate) const LAN_FLOOD_REST: Duration = Duration::from_secs(60);

/// Addresses that fit a beacon even if all are IPv6 (D1).
pub(crate) const BEACON_ADDRESSES_ALWAYS_FITTING: usize = 5;
