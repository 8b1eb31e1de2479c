//! Limits of the DHT (D3, D4).

use std::time::Duration;

/// UDP port of the DHT (choice: beside those for peers and for the broadcast).
pub(crate) const DHT_PORT: u16 = 31417;
/// Length of a slot, in which every node announces once (D4).
pub const DHT_SLOT: Duration = Duration::from_secs(900);
/// The share of its phase after which a node announces itself when it starts (choice: half a minute at most).
pub(crate) const DHT_START_SHARE: u64 = 30;
/// Nodes of the DHT that are remembered between runs, and asked for it at a start (choice: each gets a packet every two
/// seconds until one answers).
pub(crate) const DHT_REMEMBERED_MAX: usize = 16;
/// Nodes of the DHT that a peer is sent, and peers that are asked for some (choice: one that answers is enough).
pub(crate) const DHT_HANDED_MAX: usize = 8;
pub(crate) const DHT_PEERS_ASKED: usize = 4;
/// The longest time for the first answer from the DHT (choice: several rounds of requests that time out after 2 s).
pub(crate) const DHT_JOIN_TIME: Duration = Duration::from_secs(10);
/// Pause after a start without an answer, at first and at most (choice): it doubles each time.
pub(crate) const DHT_REST: Duration = Duration::from_secs(5);
pub(crate) const DHT_REST_MAX: Duration = Duration::from_secs(30);
/// The longest time for one lookup or announcement (choice: ten rounds of requests that time out).
pub(crate) const DHT_TASK_TIME: Duration = Duration::from_secs(20);
/// Lookups and announcements at a time (choice: each sends some 50 packets).
pub(crate) const DHT_TASKS_MAX: usize = 8;
/// Pause before the same thing is looked for again, at first and at most (choice): it doubles each time.
pub(crate) const DHT_SEARCH_PAUSE: Duration = Duration::from_secs(3);
pub(crate) const DHT_SEARCH_PAUSE_MAX: Duration = DHT_SLOT;
/// Pages that are announced (choice: one a second in each slot).
pub(crate) const DHT_PAGES_MAX: usize = 900;
/// Nodes of a page whose new addresses are looked for at a time (choice: as many as a petition goes to).
pub(crate) const DHT_NODES_SOUGHT: usize = 8;
/// Addresses of one lookup that are tried (choice: TLS proves who is there, and anyone can announce an address).
pub(crate) const DHT_TRIED_MAX: usize = 16;
/// Addresses that are tried, so many at a time, for one short beacon (choice: a thousand nodes may claim it, and each answer
/// has ten of them by chance).
pub(crate) const DHT_CLAIMS_MAX: usize = 256;
/// The interval at which the service looks whether there is something to do (choice), and the least one.
pub(crate) const DHT_LOOK: Duration = Duration::from_secs(60);
pub(crate) const DHT_LOOK_LEAST: Duration = Duration::from_millis(250);
/// Interval at which nodes of the DHT are remembered (choice).
pub(crate) const DHT_SAVED_EVERY: Duration = Duration::from_secs(3600);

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
pub(crate) const DHT_BUCKET_SIZE: usize = 8;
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
pub(crate) const DHT_TIMER_RESOLUTION: Duration = Duration::from_millis(100);
/// Queries to one node in a burst, and the interval after that (libtorrent bans 50 packets in 10 s; these allow 40).
pub(crate) const DHT_QUERY_BURST: u64 = 20;
pub(crate) const DHT_QUERY_INTERVAL: Duration = Duration::from_millis(500);
/// Lookup results and rate limits that are cached (choice: 300 KB).
pub(crate) const DHT_CACHED_MAX: usize = 1024;
/// Interval at which a node in a DHT of fewer than [`DHT_BUCKET_SIZE`] nodes looks for more (choice).
pub(crate) const DHT_REJOIN_INTERVAL: Duration = Duration::from_secs(300);
/// Interval at which a page is looked up that is not announced and lacks peers, and the number of such pages (choice: a
/// member that comes online is met within a minute, for 10 MB a day and page).
pub(crate) const DHT_WATCH_INTERVAL: Duration = Duration::from_secs(30);
pub(crate) const DHT_WATCHED_PAGES_MAX: usize = 4;
/// The longest time that the first attempt to join takes (choice: known nodes, the entries' names, and the entries).
pub(crate) const DHT_BOOTSTRAP_TIMEOUT: Duration = Duration::from_secs(25);
/// Slots after which items are published again (choice: they are stored for eight).
pub(crate) const DHT_REPUBLISH_SLOTS: u64 = 3;
/// Pause before a failed announcement is repeated (choice).
pub(crate) const DHT_ANNOUNCE_RETRY_DELAY: Duration = Duration::from_secs(20);
/// How long a silent address from a slot is not probed again (choice).
pub(crate) const DHT_SILENT_ADDRESS_BACKOFF: Duration = Duration::from_secs(3600);

/// The public nodes through which the DHT is entered if too few known nodes respond. They are trusted for nothing.
pub(crate) const DHT_BOOTSTRAP_HOSTS: [(&str, u16); 4] = [
    ("dht.transmissionbt.com", 6881),
    ("dht.libtorrent.org", 25401),
    // qBittorrent ships the first three, and the crate `mainline` the first two and the last.
    ("router.bt.ouinet.work", 6881),
    ("relay.pkarr.org", 6881),
];
/// Addresses of each of them that are used (choice).
pub(crate) const DHT_ADDRESSES_PER_BOOTSTRAP_HOST: usize = 2;
