//! The limits and intervals of this crate, each with its unit and the source of its number (P5).
//!
//! The compiler checks relations that must hold between numbers.

use std::time::Duration;

use djdns_base::limits::{KIB, MIB, PRESENCE_BEACON_BYTES_MAX};

/// Letters of an invitation: the longest name, a page id and the longest beacon.
pub(crate) const INVITATION_BYTES_MAX: usize = 800;

// Beacons (D1, D6).
/// Addresses in one beacon (choice: IPv4 and IPv6, inside and outside the house, twice).
pub const BEACON_ADDRESSES_MAX: usize = 8;
/// Characters of a long code before its signed part: `DMCT:0.5428:65535:a3f2c8b9/`.
pub const BEACON_HEAD_BYTES: usize = 27;
/// Bytes of one signed beacon, so that its code, five bits a character (RFC 4648 section 6), fits a
/// presence.
pub const BEACON_BYTES_MAX: usize = (PRESENCE_BEACON_BYTES_MAX - BEACON_HEAD_BYTES) * 5 / 8;
/// Phases of a day's slots in a short code: four decimals (D1).
pub const BEACON_PHASES: u32 = 10_000;
/// The longest validity of a beacon (choice: 90 days; addresses change hands).
pub const BEACON_LIFE_MAX: Duration = Duration::from_hours(90 * 24);
/// Beacons of one page that are used (choice: more than a node ever asks).
pub const BEACONS_OF_PAGE_MAX: usize = 256;
/// Texts of one page that are read as beacons (choice: each costs a signature check, 50 ms in all).
pub const BEACON_TEXTS_READ_MAX: usize = 1024;
/// Texts whose beacons are cached (choice: those of four pages with the most texts; 2 MB).
pub(crate) const BEACON_TEXTS_KEPT_MAX: usize = 4 * BEACON_TEXTS_READ_MAX;
/// Entries of one page that are searched for beacons (choice: 10 ms).
pub(crate) const BEACON_ENTRIES_READ_MAX: usize = 10_000;

/// Reachable peers that a node keeps and names, so that they introduce it (choice).
pub const INTRODUCERS_WANTED: usize = 3;
/// DHT nodes in an invitation (choice: it has to fit a QR code).
pub const INVITATION_DHT_NODES: usize = 2;

/// The lowest port at which an introduced node is called (RFC 4787 section 4.2.2: routers choose no port of well-known
/// services for others).
pub const INTRODUCTION_PORT_MIN: u16 = 1024;

/// Validity of a beacon that a user creates or proposes (choice: long enough for paper, and short
/// enough that one proposal a month suffices).
pub const BEACON_LIFE: Duration = Duration::from_hours(60 * 24);
/// Characters of a code that fits a character-string of DNS (RFC 1035 section 3.3).
pub const BEACON_RECORD_LETTERS: usize = 255;

/// The hosts and readers of one page in a referral (choice: some of them are full or have left).
pub const HOSTS_PER_REFERRAL: usize = 4;

/// The length of a web address, and how many are stored, sent in one response, and in use for one page (choice).
pub(crate) const WEB_ADDRESS_BYTES_MAX: usize = 200;
pub const WEB_ADDRESSES_SENT_MAX: usize = 4;

// Connections between nodes (N1, N6).
/// Connections opened by this node, at a time: a share that peers cannot fill (N7).
pub const NETWORK_OUTBOUND_MAX: usize = 64;
/// The longest time for a handshake with the first messages after it (choice: three losses of a
/// packet, RFC 9002 section 6.2).
pub const NETWORK_HANDSHAKE_TIME: Duration = Duration::from_secs(10);
/// A stream ends if no packet is read or written for this long (choice: more than the longest pause between keep-alives).
pub const STREAM_IDLE_TIMEOUT: Duration = Duration::from_secs(45);
/// Peers that connected to this node (choice: many). Those that this node connects to come on top:
/// at most [`NETWORK_OUTBOUND_MAX`].
pub const PEERS_MAX: usize = 128;

// The default limits of a relay (N11).
/// Bytes per second that a relay forwards between nodes of its own pages: in total, and for one pair (choice: 64 Mbit/s,
/// and a song in a second).
pub const RELAY_RATE: u64 = 8 * MIB as u64;
pub const RELAY_PAIR_RATE: u64 = 4 * MIB as u64;
/// The same for all other pairs (choice: a tenth of a home's uplink, and a song faster than it plays).
pub const RELAY_STRANGER_RATE: u64 = 512 * KIB as u64;
pub const RELAY_STRANGER_PAIR_RATE: u64 = 256 * KIB as u64;
/// Bytes per day that a relay forwards for strangers, on average (choice: some hundred songs).
pub const RELAY_STRANGER_DAILY_BYTES: u64 = 2048 * MIB as u64;

/// How long a node polls its doorbell often, while a caller is likely (choice).
pub const DOORBELL_EAGER_TIME: Duration = Duration::from_secs(120);
