//! The limits and intervals of this crate, each with its unit and the source of its number (P5).

use std::time::Duration;

use djdns_base::limits::MIB;
use djdns_sync::limits::WANTS_MAX;

/// Interval at which peers are asked what they have of a content that is being fetched (choice).
pub const CONTENT_ASKED_EVERY: Duration = Duration::from_secs(5);
/// Interval at which it is noted which pieces of a content are here (choice: so much is fetched again after a crash).
pub(crate) const CONTENT_SAVED_EVERY: Duration = Duration::from_secs(1);
/// Peers that are asked for the tree of a content at a time (choice: a few may be silent).
pub(crate) const CONTENT_TREE_PEERS_MAX: usize = 4;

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

/// The pause between two checks of one peer (choice: half of the requests that a peer accepts).
pub(crate) const CLAIM_CHECK_PAUSE: Duration = Duration::from_millis(20);
/// The bytes of a genesis or of certificates in such a check (choice: thousands of participants).
pub(crate) const CLAIM_CHECK_BYTES_MAX: usize = 4 * MIB;

/// When a call for a missing page asks for an introduction (choice: a query waits three seconds for several pages).
pub(crate) const HOST_INTRODUCTION_AFTER: Duration = Duration::from_millis(250);
/// The pause before the parent of a page is reported to a peer again, first and at most (choice: doubled each time).
pub(crate) const PARENT_REPORT_RETRY: Duration = Duration::from_secs(2);
pub(crate) const PARENT_REPORT_RETRY_MAX: Duration = Duration::from_secs(3600);

/// The pages of trees that are requested at once, and that are downloaded at once (choice: queries come first).
pub(crate) const TREE_LOOKUPS_MAX: usize = WANTS_MAX / 4;
pub(crate) const TREE_DOWNLOADS_MAX: usize = 4;
/// After this long without a source, a page leaves its download's place to the next page (choice: some round trips).
pub(crate) const TREE_SOURCE_TIMEOUT: Duration = Duration::from_secs(1);
/// The pause before a page of a tree is requested again, first and at most (choice: doubled each time).
pub(crate) const TREE_RETRY_DELAY: Duration = Duration::from_secs(15);
pub(crate) const TREE_RETRY_DELAY_MAX: Duration = Duration::from_secs(3600);
/// The least pause between two passes over the trees (choice: a small page arrives in that time).
pub(crate) const TREE_PASS_PAUSE: Duration = Duration::from_millis(100);

/// The interval while callers are expected, and how long that is after an invitation or a start (choice).
pub(crate) const DOORBELL_EAGER_POLL_INTERVAL: Duration = Duration::from_secs(4);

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
/// Addresses of one short beacon whose doorbells are rung (choice: the present one and the one before).
pub(crate) const SHORT_BEACON_DOORBELLS_MAX: usize = 2;
/// Addresses whose meetings are remembered (choice).
pub(crate) const MEETINGS_REMEMBERED_MAX: usize = 256;
/// How long an invitation waits for the public address after the node began to enter the DHT (choice).
pub(crate) const INVITATION_ADDRESS_TIMEOUT: Duration = Duration::from_secs(15);
/// How long it waits for a first introducer, counted from the same moment (choice: a lookup and a probe).
pub(crate) const INVITATION_INTRODUCER_TIMEOUT: Duration = Duration::from_secs(5);

/// Interval at which the public address is checked (choice: 1 MB a day; it also keeps the router's port).
pub const ADDRESS_CHECK_INTERVAL: Duration = Duration::from_secs(15);
/// DHT nodes that are asked for it when it may have changed, and the timeout (choice).
pub(crate) const ADDRESS_CHECK_NODES: usize = 5;
pub(crate) const ADDRESS_CHECK_TIMEOUT: Duration = Duration::from_secs(2);
/// Interval at which peers are asked whether they reach this node (choice).
pub(crate) const REACHABILITY_CHECK_INTERVAL: Duration = Duration::from_secs(1800);
/// Pause between opening the own router and calling an introduced node (choice: the neighbour's message may take longer
/// to one side).
pub(crate) const INTRODUCTION_HEAD_START: Duration = Duration::from_millis(300);

/// How long they are searched while more subpages are missing (choice: all rounds of one search).
pub(crate) const SUBPAGE_SEARCH_TURN: Duration = Duration::from_secs(60);
/// The pause before a subpage that was too large or invalid is requested again (choice).
pub(crate) const SUBPAGE_RETRY_DELAY: Duration = Duration::from_secs(3600);
/// The least time between two choices of kept subpages (choice: a busy page changes many times a second).
pub(crate) const SUBPAGE_SELECTION_INTERVAL_MIN: Duration = Duration::from_secs(1);

/// Time for a direct connection before peers are asked for an introduction (choice: a slow handshake).
pub(crate) const INTRODUCTION_AFTER: Duration = Duration::from_secs(1);
/// Time for both before the introducers of a node are looked up in the DHT (choice: most introductions have worked by then).
pub(crate) const INTRODUCER_LOOKUP_DELAY: Duration = Duration::from_secs(2);
/// The longest wait for a peer that is asked for an introduction (choice: its sync engine may be busy for 2 s).
pub(crate) const INTRODUCTION_PATIENCE: Duration = Duration::from_secs(3);
/// Peers asked for one introduction at a time (choice: each that knows the node asks it to call).
pub(crate) const INTRODUCTION_ASKED: usize = 3;
/// Addresses at which one node is called, if neighbours see several (choice: one neighbour may lie).
pub(crate) const INTRODUCTION_ADDRESSES: usize = 2;

/// The longest wait of a user for the answers (choice: most peers answer in a tenth of it).
pub(crate) const MEMBERSHIP_PATIENCE: Duration = Duration::from_secs(1);
/// Pages of peers that a user is offered at once, those that most peers have first (choice: some lines).
pub(crate) const MEMBERSHIPS_OFFERED_MAX: usize = 32;

pub const MISS_WAITING_PER_PAGE_MAX: usize = 64;
/// Time after the first query for a missing page in which further queries wait too (choice: later
/// ones are answered at once, until the page is here).
pub(crate) const MISS_HOPE: Duration = Duration::from_secs(10);
/// Pause before a query starts another search for a page that no peer had, first and at most
/// (choice: doubled each time).
pub(crate) const MISS_RETRY_FIRST: Duration = Duration::from_secs(15);
pub(crate) const MISS_RETRY_MAX: Duration = Duration::from_mins(2);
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
pub const IDLE_POLL_INTERVAL: Duration = Duration::from_secs(300);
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
/// Missing pages that queries asked for, searched and remembered (choice).
pub const MISS_SOUGHT_MAX: usize = 64;
pub const MISS_REMEMBERED_MAX: usize = 1024;

/// Interval at which the node checks whether some must be removed, besides each time that one
/// arrives (choice).
pub(crate) const EVICTION_LOOKED_EVERY: Duration = Duration::from_secs(60);

/// Interval at which the sync engine learns how much of a response has arrived (choice: `LATE_MIN`).
pub const REQUEST_PROGRESS_INTERVAL: Duration = Duration::from_millis(500);

// Discovery on the local network, the address book, settings for pages.

/// UDP port of the broadcast on the local network (D2; choice: the one after the nodes' own, 31415).
pub const LAN_BROADCAST_PORT: u16 = 31_416;

/// The longest time for a host's answer about one (choice: it writes a file).
pub(crate) const PETITION_ANSWER_PATIENCE: Duration = Duration::from_secs(10);
/// The greatest and the least interval at which the node checks for requests to hosts (choice:
/// pages and their hosts change; frequent events must leave processor time to the rest of the
/// machine).
pub(crate) const PETITIONS_LOOKED_EVERY: Duration = Duration::from_secs(60);
pub(crate) const PETITIONS_REST: Duration = Duration::from_millis(200);
/// The same while a request to a host is open (choice).
pub(crate) const PETITIONS_ASKING_REST: Duration = Duration::from_secs(1);

/// Complaints about peers that are logged one by one, for each kind (choice: enough to see how it
/// began); later ones only when their number is a power of two.
pub(crate) const COMPLAINTS_SAID: u64 = 20;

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

/// Interval at which the nodes of the own pages, and the addresses of relayed peers, are read (choice).
pub(crate) const RELAY_REFRESH_INTERVAL: Duration = Duration::from_secs(3);

/// Nodes that are called at a time for a content that no peer has (C3, choice: most of a small page's nodes).
pub(crate) const HOLDER_PARALLEL_CALLS: usize = 4;
/// Pages of such a content, and peers of each, that are used to find these nodes (choice).
pub(crate) const HOLDER_SEARCH_SOURCES: usize = 4;
/// The longest pause between two such searches (choice).
pub(crate) const HOLDER_SEARCH_PAUSE_MAX: Duration = Duration::from_secs(900);

/// The longest pause after the host name of `public-address` could not be resolved (choice).
pub(crate) const PUBLIC_ADDRESS_RETRY_DELAY_MAX: Duration = Duration::from_secs(30);

/// When a new peer is asked for last attestations, and how often after that (choice: once pages are compared).
pub(crate) const LAST_SEEN_REQUEST_DELAY: Duration = Duration::from_secs(2);
pub(crate) const LAST_SEEN_REQUEST_INTERVAL: Duration = Duration::from_secs(3600);
