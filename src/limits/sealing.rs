//! Limits for seals whose signers are not online together (S3, S8, S9).
//!
//! [`LADDER_MEMORY_MAX`] is where the growth of a page ends. A new reader needs the seats of all members once, and the seats of the
//! former members in her proof. A proof shows all seats again whenever about 30 % of the power has changed, and each member who joins or
//! changes her settings adds about one seat. Beyond the limit, `status` reports that the page does not catch up, and the log has the
//! reason.

use std::time::Duration;

/// How long a node that meets a peer syncs with it before it proposes or gives up waiting (choice: a few round
/// trips through a relay).
pub(crate) const MEETING_SETTLE_TIME: Duration = Duration::from_secs(2);
/// Peers that connect within this time count as one meeting (choice: a peer that keeps reconnecting delays nothing).
pub(crate) const MEETING_MIN_INTERVAL: Duration = Duration::from_secs(30);
/// How long a proposal or a prevote waits for the open statements of peers (S4, choice: two comparisons through a relay).
pub(crate) const SYNC_WAIT_TIME: Duration = Duration::from_secs(5);
/// The least time between the starts of two such waits at one height (choice: peers that take turns delay little).
pub(crate) const SYNC_WAIT_INTERVAL: Duration = Duration::from_secs(30);
/// The first and the longest pause between the attestations by which a waiting node shows that it is online (choice).
pub(crate) const ONLINE_SIGNAL_INTERVAL_FIRST: Duration = Duration::from_millis(500);
pub(crate) const ONLINE_SIGNAL_INTERVAL_MAX: Duration = Duration::from_secs(300);
/// How long such an attestation counts (choice: the longest pause, and a minute for clocks that differ).
pub(crate) const ONLINE_SIGNAL_LIFETIME: Duration = Duration::from_secs(360);

/// How long she waits for that seal (choice: a few rounds between homes).
pub(crate) const BASE_SEAL_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause between her checks for that seal (choice).
pub(crate) const BASE_SEAL_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The rate at which that file is written at most, in bytes a second (choice: a flood of votes does not wear out a disk).
pub(crate) const RELAYED_FILE_BYTES_PER_SECOND: usize = 64 * 1024;

/// When a new peer is asked for last attestations, and how often after that (choice: once pages are compared).
pub(crate) const LAST_SEEN_REQUEST_DELAY: Duration = Duration::from_secs(2);
pub(crate) const LAST_SEEN_REQUEST_INTERVAL: Duration = Duration::from_secs(3600);
/// How long a node has had a peer of a page before it calls other nodes lost (choice: the peer has responded).
pub(crate) const LAST_SEEN_CONNECTED_TIME_MIN: Duration = Duration::from_secs(5);

/// How long a seal may be due with a quorum online before that is a problem (choice: dozens of rounds).
pub(crate) const SEAL_OVERDUE_TIME: Duration = Duration::from_secs(300);
