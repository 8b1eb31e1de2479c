//! Limits of peers: messages, discovery, and the data kept for them (N2 to N8, D1, D2).

use std::time::Duration;

use djdns_base::limits::MIB;

pub(crate) const MISS_WAITING_PER_PAGE_MAX: usize = 64;
/// Time after the first query for a missing page in which further queries wait too (choice: later
/// ones are answered at once, until the page is here).
pub(crate) const MISS_HOPE: Duration = Duration::from_secs(10);
/// Pause before a query starts another search for a page that no peer had, first and at most
/// (choice: doubled each time).
pub(crate) const MISS_RETRY_FIRST: Duration = Duration::from_secs(15);
pub(crate) const MISS_RETRY_MAX: Duration = Duration::from_secs(2 * 60);
/// Bytes of notices that wait for the sync engine (N6, choice): four full ones from each of many
/// peers.
pub const JOBS_NOTICES_BYTES_MAX: usize = 8 * MIB;
/// Waiting requests for the engine's state (choice: as many as commands at a time, and more).
pub(crate) const JOBS_LOOKS_MAX: usize = 128;
/// How long such a request waits (choice: a user is waiting).
pub(crate) const PEERS_LOOK_PATIENCE: Duration = Duration::from_secs(2);
/// The longest pause of the engine without an event (choice: it then checks for overdue work).
pub(crate) const MACHINE_REST: Duration = Duration::from_secs(5);
/// The longest pause of background work that has nothing to do, and is notified of new work (choice: a missed notification
/// does not last).
pub(crate) const IDLE_POLL_INTERVAL: Duration = Duration::from_secs(300);
/// Recently discovered nodes, for short beacons (choice: those of a large office).
pub(crate) const SIGHTINGS_MAX: usize = 256;
/// Pages with a remembered reason why they are missing or not in sync (choice).
pub(crate) const PEERS_FACTS_MAX: usize = 256;
/// Interval at which a changed address book is saved (choice: a killed node loses ten seconds).
pub(crate) const BOOK_SAVED_EVERY: Duration = Duration::from_secs(10);
/// The longest time for the engine to stop (choice: a second or two of work on a large page).
pub(crate) const PEERS_FAREWELL: Duration = Duration::from_secs(3);
/// Interval at which this node's own addresses are checked, besides when the kernel reports a change
/// (choice).
pub(crate) const BEACON_LOOKED_EVERY: Duration = Duration::from_secs(30);
/// How long the network is searched for a short beacon (choice: both methods of D2 answer within a
/// second or two).
pub(crate) const CONNECT_LOOKED_FOR: Duration = Duration::from_secs(6);
/// Interval at which host names of nodes are resolved again, and absent contacts are rung (choice).
pub(crate) const CONTACTS_NAMED_EVERY: Duration = Duration::from_secs(300);
/// How long `djdns page join` waits for a page, and the interval of its progress reports (choice: a
/// user waits).
pub(crate) const JOIN_PATIENCE: Duration = Duration::from_secs(10);
pub(crate) const JOIN_LOOKED_EVERY: Duration = Duration::from_millis(200);
/// How long a page is searched and kept for a comparison with the page that it would replace (choice: a search in
/// the DHT takes some minutes).
pub(crate) const CANDIDATE_PAGE_RETENTION: Duration = Duration::from_secs(600);
/// Missing pages that queries asked for, searched and remembered (choice).
pub(crate) const MISS_SOUGHT_MAX: usize = 64;
pub(crate) const MISS_REMEMBERED_MAX: usize = 1024;

// Pages that are here only because of questions (N2).
/// How many (choice: more than a user visits in a month; each is followed, which costs a line of a
/// notice to every peer, and the memory of a small page).
pub(crate) const ASKED_PAGES_MAX: usize = 1000;
/// Bytes of their logs together (choice: no burden for a laptop).
pub(crate) const ASKED_BYTES_MAX: u64 = 1024 * MIB as u64;
/// Interval at which the node checks whether some must be removed, besides each time that one
/// arrives (choice).
pub(crate) const EVICTION_LOOKED_EVERY: Duration = Duration::from_secs(60);
/// Interval at which the times of their last queries are saved (choice: an hour does not matter in
/// a month).
pub(crate) const EVICTION_SAVED_EVERY: Duration = Duration::from_secs(3600);

/// Interval at which the sync engine learns how much of a response has arrived (choice: [`LATE_MIN`]).
pub(crate) const REQUEST_PROGRESS_INTERVAL: Duration = Duration::from_millis(500);
/// Attempts to verify a page that changes in the meantime (choice).
pub(crate) const VERIFY_TRIES: usize = 3;

// Discovery on the local network, the address book, settings for pages.

/// UDP port of the broadcast on the local network (D2; choice: the one after the nodes' own, 31415).
pub const LAN_BROADCAST_PORT: u16 = 31_416;
/// Pages with their own sync settings (choice).
pub(crate) const WISHES_MAX: usize = 10_000;
/// The least interval of a page that is not followed live (choice: a shorter one is as good as
/// live).
pub(crate) const FOLLOW_EVERY_MIN: Duration = Duration::from_secs(10);
/// The greatest interval (choice: a year).
pub(crate) const FOLLOW_EVERY_MAX: Duration = Duration::from_secs(365 * 86_400);

/// The longest time for a host's answer about one (choice: it writes a file).
pub(crate) const PETITION_ANSWER_PATIENCE: Duration = Duration::from_secs(10);
/// The greatest and the least interval at which the node checks for requests to hosts (choice:
/// pages and their hosts change; frequent events must leave processor time to the rest of the
/// machine).
pub(crate) const PETITIONS_LOOKED_EVERY: Duration = Duration::from_secs(60);
pub(crate) const PETITIONS_REST: Duration = Duration::from_millis(200);
/// The same while a request to a host is open (choice).
pub(crate) const PETITIONS_ASKING_REST: Duration = Duration::from_secs(1);
/// Time before its end at which users are reminded of a beacon in a page (choice: the vote takes
/// some days).
pub(crate) const BEACON_REMINDED: Duration = Duration::from_secs(14 * 24 * 3600);

/// Complaints about peers that are logged one by one, for each kind (choice: enough to see how it
/// began); later ones only when their number is a power of two. And the number of kinds.
pub(crate) const COMPLAINTS_SAID: u64 = 20;
pub(crate) const COMPLAINTS_KINDS_MAX: usize = 64;

/// Time for which the other nodes of a new page are not reported as missing (choice: a search in the DHT).
pub(crate) const NODES_SOUGHT_FOR: Duration = Duration::from_secs(60);

// Two nodes with one key.
/// How long the signs of it count, and are reported (choice: the two disconnect each other twice a
/// minute).
pub(crate) const DOUBLE_REMEMBERED: Duration = Duration::from_secs(600);
/// Returns of a node to an earlier address, each replacing a connection from another one, before it
/// counts as two (choice: a node that moves returns once).
pub(crate) const DOUBLE_RETURNS: usize = 3;
/// Disconnects of this node in favour of another with its key before it counts as two (choice: one
/// peer may lie).
pub(crate) const DOUBLE_PUSHES: usize = 2;
/// Addresses of one node that are remembered (choice: two nodes, each in IPv4 and IPv6).
pub(crate) const DOUBLE_PLACES_MAX: usize = 4;
/// Nodes whose addresses are remembered (choice: usually more than are connected).
pub(crate) const DOUBLES_WATCHED_MAX: usize = 64;
/// Those of them that are reported (choice: a few lines).
pub(crate) const DOUBLES_TOLD: usize = 3;
/// Remembered addresses that this node announced itself (choice: eight beacons, all different).
pub(crate) const DOUBLE_ADDRESSES_MAX: usize = 64;
