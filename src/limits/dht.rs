//! Limits of the DHT (D3, D4).

use std::time::Duration;

/// Nodes of the DHT that are remembered between runs, and asked for it at a start (choice: each gets a packet every two
/// seconds until one answers).
pub(crate) const DHT_REMEMBERED_MAX: usize = 16;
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
/// Addresses that are tried, so many at a time, for one short beacon (choice: a thousand nodes may claim it, and each answer
/// has ten of them by chance).
pub(crate) const DHT_CLAIMS_MAX: usize = 256;
/// The interval at which the service looks whether there is something to do (choice), and the least one.
pub(crate) const DHT_LOOK: Duration = Duration::from_secs(60);
pub(crate) const DHT_LOOK_LEAST: Duration = Duration::from_millis(250);
/// Interval at which nodes of the DHT are remembered (choice).
pub(crate) const DHT_SAVED_EVERY: Duration = Duration::from_secs(3600);

/// Interval at which a node in a DHT of fewer than [`DHT_BUCKET_SIZE`] nodes looks for more (choice).
pub(crate) const DHT_REJOIN_INTERVAL: Duration = Duration::from_secs(300);
/// The longest time that the first attempt to join takes (choice: known nodes, the entries' names, and the entries).
pub(crate) const DHT_BOOTSTRAP_TIMEOUT: Duration = Duration::from_secs(25);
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
