//! Limits of claimed names, of names that follow an address, and of subpages that hosts keep.

use std::time::Duration;

use djdns_base::limits::{KIB, MIB};
use djdns_sync::limits::WANTS_MAX;

use super::{ASKED_BYTES_MAX, ASKED_PAGES_MAX};

/// Name keys of one node (choice: a home has a few names; each costs a page and its seals).
pub(crate) const NAME_KEYS_MAX: usize = 256;
/// Names of one page that follow this machine's addresses (choice: more names are aliases).
pub(crate) const FOLLOWED_NAMES_MAX: usize = 16;
/// Seconds between two seals of a name key's page (choice: its node seals alone, and may be switched off soon after a change).
pub(crate) const NAME_SEAL_INTERVAL_SECONDS: u32 = 1;
/// The TTL of followed addresses, and of negative answers of a name key's page (choice: as at providers of dynamic DNS).
pub(crate) const FOLLOW_TTL_SECONDS: u32 = 60;
/// How long an address family is missing before its record is removed (choice: DHCP and router advertisements take seconds).
pub(crate) const FOLLOW_REMOVAL_DELAY: Duration = Duration::from_secs(30);
/// The pause before a failed change of a followed name is retried (choice).
pub(crate) const FOLLOW_RETRY_DELAY: Duration = Duration::from_secs(30);

/// Addresses that this machine has lost, and how long each is remembered (choice: a month of daily changes).
pub(crate) const LOST_ADDRESSES_MAX: usize = 64;
pub(crate) const LOST_ADDRESS_RETENTION: Duration = Duration::from_secs(30 * 86_400);
/// Names with a lost address that the status lists (choice: a screen).
pub(crate) const LOST_NAMES_LISTED: usize = 8;

/// Missing subpages that a host searches for at one time (choice: a quarter of all pages that are searched).
pub(crate) const SUBPAGE_SEARCHES_MAX: usize = WANTS_MAX / 4;
/// How long they are searched while more subpages are missing (choice: all rounds of one search).
pub(crate) const SUBPAGE_SEARCH_TURN: Duration = Duration::from_secs(60);
/// The subpages without space that the status names (choice: a line).
pub(crate) const LEFT_OUT_SUBPAGES_NAMED: usize = 4;
/// Bytes of a kept subpage's state (choice: about 2,000 names).
pub(crate) const KEPT_SUBPAGE_BYTES_MAX: u64 = 256 * KIB as u64;
/// Bytes of its log (choice: about three times what a log with the shortest window reaches before it is shortened).
pub(crate) const KEPT_SUBPAGE_LOG_BYTES_MAX: u64 = 32 * MIB as u64;
/// Bytes of the logs of all kept subpages (choice: half of the space for fetched pages).
pub(crate) const KEPT_SUBPAGE_LOGS_BYTES_MAX: u64 = ASKED_BYTES_MAX / 2;
/// The least that a kept subpage counts towards these bytes (choice: it also takes memory and messages, and a third of the
/// fetched pages remains for queries).
pub(crate) const KEPT_SUBPAGE_BYTES_MIN: u64 = 768 * KIB as u64;
/// The links of one page that are read for kept subpages and trees (choice: several times the largest registry that was tried).
pub(crate) const SUBPAGE_LINKS_MAX: usize = 16_384;
/// The pause before a subpage that was too large or invalid is requested again (choice).
pub(crate) const SUBPAGE_RETRY_DELAY: Duration = Duration::from_secs(3600);
/// The least time between two choices of kept subpages (choice: a busy page changes many times a second).
pub(crate) const SUBPAGE_SELECTION_INTERVAL_MIN: Duration = Duration::from_secs(1);

const _: () =
    assert!(KEPT_SUBPAGE_LOGS_BYTES_MAX / KEPT_SUBPAGE_BYTES_MIN < ASKED_PAGES_MAX as u64);
