//! The limits and intervals of this crate, each with its unit and the source of its number (P5).
//!
//! The compiler checks relations that must hold between numbers.

use std::time::Duration;

use djdns_base::limits::MIB;
use djdns_governance::limits::{LISTED_ID_BYTES, SEAL_IDS_MAX};

mod hierarchy;
mod light;
mod network;
mod nodes;
mod places;

pub(crate) use self::hierarchy::*;
pub use self::{light::*, network::*, nodes::*, places::*};

/// Addresses of one lookup that are tried (choice: TLS proves who is there, and anyone can announce an address).
pub const DHT_TRIED_MAX: usize = 16;

/// The shortest pause between calls that ends at a moment shared with the callee (choice: routers remember a call for
/// 30 s, which bridges shorter pauses).
pub(crate) const SYNCHRONIZED_CALL_PAUSE_MIN: Duration = Duration::from_secs(32);

/// Pause before a direct connection is retried: the first, and the longest (choice: an attempt sends some 60 KB).
pub(crate) const RELAY_DIRECT_RETRY_FIRST: Duration = Duration::from_secs(10);
pub(crate) const RELAY_DIRECT_RETRY_MAX: Duration = Duration::from_secs(3600);

/// A newer attestation of a node replaces the stored one after this time, and peers are asked for one after twice
/// this time (choice: few writes, and exact enough for a week).
pub(crate) const LAST_SEEN_RENEW_AFTER: Duration = Duration::from_hours(6);
/// Nodes of a page whose last attestation is stored (choice: 256 KiB).
pub(crate) const LAST_SEEN_NODES_MAX: usize = 1024;
/// Nodes in one request for last attestations, and pages for which one peer is asked (choice).
pub const LAST_SEEN_REQUEST_ITEMS_MAX: usize = 64;

/// How long the nodes with seats try to seal among themselves, before other nodes get their votes (S9, choice: two rounds).
pub(crate) const ROUND_RELAY_DELAY: Duration = Duration::from_secs(10);
/// The longest pause between requests without news, if neither node has a seat (choice).
pub(crate) const ROUND_RELAY_INTERVAL_MAX: Duration = Duration::from_secs(1800);

/// How long fetching what a node with a seat has shown may make no progress before that is a problem (choice: several timeouts).
pub(crate) const SYNC_STALL_TIMEOUT: Duration = Duration::from_secs(120);

const _: () = assert!(SEAL_IDS_MAX * LISTED_ID_BYTES + 100_000 <= ANSWER_BYTES_MAX);

/// The memory for the seats of a ladder that is being fetched (N20, choice: about 300,000 different seats).
pub(crate) const LADDER_MEMORY_MAX: usize = 256 * MIB;

pub(crate) const WEB_ADDRESSES_MAX: usize = 32;
pub(crate) const PAGE_STREAMS_MAX: usize = 2;
/// How long UDP is tried alone (choice: two handshakes on a slow line).
pub(crate) const WEB_DIAL_AFTER: Duration = Duration::from_secs(3);
